//! Verifies the verdict on a history from the evidence for each of its objects.
//!
//! ```
//! use anachron_checker::certificate::Claim;
//! use anachron_checker::{CheckOptions, Model, check};
//!
//! let line = br#"{"client": "A", "operation": "write", "argument": 1, "call": 0, "return": 10}"#;
//! let history = anachron_formats::parse(line, None)?.history;
//! let options = CheckOptions::new(Model::Register);
//! let claim = Claim::new(&history, &options, &check(&history, &options)?);
//! assert_eq!(claim.verify(&history)?.linearizations, 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A pass needs a linearization for every object, and a violation needs one counterexample. Each is verified
//! by [`proof`](crate::proof), which is independent of the algorithms that find them.

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Key, Value};

use crate::proof::{Flaw, Verifier, with_chosen_initial};
use crate::{
    CheckOptions, Counterexample, HistoryVerdict, Linearization, SubhistoryVerdict, Verdict, VerdictKind,
    partition,
};

/// A verdict with its evidence. Nothing in it is trusted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Claim {
    /// The model and the initial state.
    pub options: CheckOptions,
    /// The verdict on the entire history.
    pub verdict: VerdictKind,
    /// The name of each object, and its evidence.
    pub objects: Vec<(String, Evidence)>,
}

/// The evidence for one object. It includes initial values only if `CheckOptions::any_initial` is set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// A linearization, and the initial value that it starts from.
    Linearization(Linearization, Option<Value>),
    /// One counterexample, or one for each candidate initial value.
    Counterexamples(Vec<(Option<Value>, Counterexample)>),
    /// No evidence, because the object is undecided.
    Undecided,
}

/// The evidence that was verified.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Verified {
    /// The number of objects with a valid linearization.
    pub linearizations: usize,
    /// The name of each object with a valid counterexample, and the number of operations in that counterexample.
    pub counterexamples: Vec<(String, usize)>,
    /// Whether the evidence assumes that each compare-and-set that failed with no stated reason observed a value
    /// other than the expected one, although the history was not parsed with that assumption.
    /// [`Claim::verify`] always leaves this `false`.
    pub assumes_failed_cas_observed: bool,
}

/// The reason why a certificate does not prove its verdict.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum VerifyError {
    /// The certificate is wrong, or is for another history.
    #[error("{0}")]
    Rejected(String),
    /// Nothing in the certificate is wrong, but the verdict or an object is undecided, or a counterexample is
    /// too large to verify.
    #[error("{reason}")]
    Inconclusive {
        /// The reason that verification is incomplete.
        reason: String,
        /// The evidence that was verified successfully.
        verified: Verified,
    },
}

impl Claim {
    /// Collects the evidence from a verdict.
    pub fn new(history: &History, options: &CheckOptions, verdict: &HistoryVerdict) -> Self {
        let evidence = |result: &SubhistoryVerdict| {
            let initial = result.initial.as_ref().map(|inferred| inferred.value.clone());
            match &result.verdict {
                Verdict::Linearizable(linearization) => {
                    Evidence::Linearization(linearization.clone(), initial)
                }
                Verdict::NotLinearizable(first) => {
                    let others = result.initial.iter().flat_map(|inferred| &inferred.others);
                    let others = others.map(|(value, other)| (Some(value.clone()), other.clone()));
                    Evidence::Counterexamples(
                        std::iter::once((initial, first.clone())).chain(others).collect(),
                    )
                }
                Verdict::Undecided(_) => Evidence::Undecided,
            }
        };
        let objects =
            verdict.parts.iter().map(|result| (history.key_name(result.key).to_owned(), evidence(result)));
        Self { options: options.clone(), verdict: verdict.kind(), objects: objects.collect() }
    }

    /// Verifies all of the evidence against a well-formed, normalized history.
    ///
    /// # Errors
    /// Fails unless the evidence proves the verdict.
    pub fn verify(&self, history: &History) -> Result<Verified, VerifyError> {
        let reject = |reason: String| Err(VerifyError::Rejected(reason));
        let subhistories =
            partition(history, &self.options).map_err(|error| VerifyError::Rejected(error.to_string()))?;
        let mut missing: SortedMap<&str, Key> = subhistories
            .iter()
            .map(|subhistory| (history.key_name(subhistory.key()), subhistory.key()))
            .collect();
        let verifier = Verifier::new(history);
        let (mut summary, mut unverified) = (Verified::default(), None);
        for (name, evidence) in &self.objects {
            let Some(key) = missing.remove(name.as_str()) else {
                return reject(format!("object {name:?} is not in the history or is listed twice"));
            };
            match (self.verify_object(&verifier, key, evidence), evidence) {
                (Ok(()), Evidence::Counterexamples(counterexamples)) => {
                    summary.counterexamples.push((name.clone(), counterexamples[0].1.operations.len()));
                }
                (Ok(()), _) => summary.linearizations += 1,
                // Evidence that is absent or too large is neither confirmed nor refuted.
                (Err(flaw @ (Flaw::Undecided | Flaw::TooBig)), _) => {
                    unverified.get_or_insert_with(|| format!("{}: {flaw}", describe(name)));
                }
                (Err(flaw), _) => return reject(format!("{}: {flaw}", describe(name))),
            }
        }
        match (self.verdict, summary.counterexamples.first(), missing.first_key_value(), unverified) {
            (VerdictKind::NotLinearizable, Some(_), ..) | (VerdictKind::Linearizable, None, None, None) => {
                Ok(summary)
            }
            (VerdictKind::Linearizable, Some((name, _)), ..) => {
                reject(format!("the certificate claims a pass, but {} is not linearizable", describe(name)))
            }
            (VerdictKind::Linearizable, None, Some((name, _)), _) => {
                reject(format!("the certificate has no linearization for {}", describe(name)))
            }
            (.., Some(reason)) => Err(VerifyError::Inconclusive { reason, verified: summary }),
            (VerdictKind::NotLinearizable, None, _, None) => {
                reject("the certificate claims a violation but has no counterexample".to_owned())
            }
            (VerdictKind::Undecided, .., None) => {
                let reason = "an undecided verdict cannot be verified".to_owned();
                Err(VerifyError::Inconclusive { reason, verified: summary })
            }
        }
    }

    fn verify_object(&self, verifier: &Verifier<'_>, key: Key, evidence: &Evidence) -> Result<(), Flaw> {
        let options = &self.options;
        match evidence {
            Evidence::Linearization(linearization, Some(initial)) if options.any_initial => {
                verifier.verify_linearization(&with_chosen_initial(options, initial)?, key, linearization)
            }
            Evidence::Linearization(linearization, _) => {
                verifier.verify_linearization(options, key, linearization)
            }
            Evidence::Counterexamples(counterexamples) => match counterexamples.first() {
                None => Err(Flaw::Undecided),
                Some((_, counterexample)) if !options.any_initial => {
                    verifier.verify_counterexample(options, key, counterexample)
                }
                Some(_) => {
                    let by_value: Vec<(&Value, &Counterexample)> = counterexamples
                        .iter()
                        .filter_map(|(value, counterexample)| Some((value.as_ref()?, counterexample)))
                        .collect();
                    verifier.verify_counterexamples(options, key, &by_value)
                }
            },
            Evidence::Undecided => Err(Flaw::Undecided),
        }
    }
}

/// Names an object in a message. In a history without keys, the single object has an empty name.
fn describe(name: &str) -> String {
    if name.is_empty() { "the object".to_owned() } else { format!("object {name:?}") }
}
