//! The result of a workload's checker.

use anachron_checker::explain::Explanation;
use anachron_report::verdict;
use anachron_vocabulary::{OperationId, Value};

use crate::ConsistencyModel;

/// The result of the workload's checker.
pub enum Verdict {
    /// The history has the required property.
    Pass,
    /// The responses that the workload's dedicated checker rejected, or a dirty write in a transactional workload.
    Incorrect(Vec<Finding>),
    /// A violation of a transactional consistency model or, with `None`, of linearizability.
    ConsistencyViolation(Option<ViolatedModel>),
    /// The checker ran out of time or memory.
    Undecided,
    /// The history is incomplete, or a required model cannot be decided for it, for the given reason.
    Inconclusive(String),
    /// A protocol error ended the run early, so its history was not checked.
    Aborted,
    /// No operation succeeded.
    Empty,
    /// No final read succeeded, so lost updates cannot be detected.
    NoFinalRead,
}

impl Verdict {
    /// Returns the responses that the checker rejected.
    pub fn findings(&self) -> &[Finding] {
        if let Self::Incorrect(findings) = self { findings } else { &[] }
    }

    /// Returns the model of transactions that the history violates, if there is one.
    pub fn violated_model(&self) -> Option<&ViolatedModel> {
        if let Self::ConsistencyViolation(violated) = self { violated.as_ref() } else { None }
    }

    /// Returns the words that open the verdict on an inconsistent history.
    pub fn violation_badge(&self) -> String {
        match self {
            Self::ConsistencyViolation(Some(violated)) => {
                format!("violates {}", violated.model).to_uppercase()
            }
            _ => verdict::NOT_LINEARIZABLE.to_owned(),
        }
    }
}

/// A consistency model that a history of transactions violates.
pub struct ViolatedModel {
    /// The model.
    pub model: ConsistencyModel,
    /// The anomaly that the model forbids, if one was found.
    pub explanation: Option<Box<Explanation>>,
}

/// A violation of a workload's guarantee.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The name of the violated property, such as `Durability`.
    pub rule: &'static str,
    /// A description of the violation.
    pub text: String,
    /// The operations that demonstrate it.
    pub operations: Vec<OperationId>,
    /// The value that the violation concerns, if any. It is used to find the messages that carried that value.
    pub about: Option<Value>,
}
