//! A common interface to the checkers: prepare a history, then run the check once.
//!
//! Preparation converts the history to the checker's input format and is not timed. The check itself is timed, from
//! that input to the verdict.

mod anachron;
mod porcupine_rs;
mod stateright;
mod todc_utils;

use std::fmt;
use std::time::Duration;

use anachron_checker::Model;
use anachron_checker::testing::initial;
use anachron_history::History;
use rustix::time::{ClockId, clock_gettime};

use crate::calls::{Call, convert_history, split_by_key};
use crate::sequential::{Lock, Queue, Register, SequentialModel, Text, ThreeRegisters};

/// A linearizability checker for recorded histories.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Checker {
    /// Anachron, as `anachron check` runs it: with one thread per core, and a certificate for every verdict.
    Anachron,
    /// The crate `porcupine-rs`, a port of Go's Porcupine.
    PorcupineRs,
    /// `LinearizabilityTester` of the crate `stateright`.
    Stateright,
    /// `WGLChecker` of the crate `todc-utils`.
    TodcUtils,
}

impl Checker {
    /// All checkers, starting with Anachron.
    pub const ALL: [Self; 4] = [Self::Anachron, Self::PorcupineRs, Self::Stateright, Self::TodcUtils];

    /// Returns the checker's crate name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Anachron => "anachron",
            Self::PorcupineRs => "porcupine-rs",
            Self::Stateright => "stateright",
            Self::TodcUtils => "todc-utils",
        }
    }

    /// Returns the checker's version. For a third-party checker, this must match the version that `Cargo.toml` pins.
    pub fn version(self) -> &'static str {
        match self {
            Self::Anachron => env!("CARGO_PKG_VERSION"),
            Self::PorcupineRs => "0.3.0",
            Self::Stateright => "0.31.0",
            Self::TodcUtils => "0.1.1",
        }
    }

    /// Looks up a checker by name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|checker| checker.name() == name)
    }

    /// Describes the checker's algorithm and how it is called, for the report.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Anachron => {
                "This project, called through the same function as `anachron check`. Checks each key \
                 separately, with one thread per core. The time includes producing a certificate: a \
                 linearization or a counterexample."
            }
            Self::PorcupineRs => {
                "A port of Go's Porcupine, which uses the Wing-Gong search with Lowe's memoization. Called \
                 through `check_operations` with no internal time limit. Splits keys with \
                 `partition_operations` and uses one thread per key. Returns only a verdict. As in \
                 Porcupine's models, an operation with an unknown outcome returns after all others and is \
                 valid in any state."
            }
            Self::Stateright => {
                "`LinearizabilityTester::is_consistent`, a depth-first search over client threads that has \
                 no memoization and copies the remaining history at each step. Recording the events is not \
                 timed. Has no support for keys, so the history is split beforehand. Returns a \
                 linearization. Operations with unknown outcomes are left in flight, which it supports. \
                 Recurses once per operation, so it runs with a 2 GiB stack."
            }
            Self::TodcUtils => {
                "`WGLChecker`, the same algorithm as Porcupine, with the history in a vector and a list of \
                 flags as the cache key. Has no support for keys, so the history is split beforehand. \
                 Returns only a verdict. Requires a response to every call, so operations with unknown \
                 outcomes return at the end of the history, as in its etcd example."
            }
        }
    }
}

impl fmt::Display for Checker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The result of a check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// A linearization exists.
    Linearizable,
    /// No linearization exists.
    NotLinearizable,
    /// The checker stopped without deciding.
    Undecided,
}

impl Verdict {
    pub(crate) fn from_bool(linearizable: bool) -> Self {
        if linearizable { Self::Linearizable } else { Self::NotLinearizable }
    }

    /// Returns `linearizable`, `not-linearizable` or `undecided`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::NotLinearizable => "not-linearizable",
            Self::Undecided => "undecided",
        }
    }

    /// Parses the output of [`name`](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Linearizable, Self::NotLinearizable, Self::Undecided]
            .into_iter()
            .find(|verdict| verdict.name() == name)
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLinearizable => "not linearizable",
            other => other.name(),
        })
    }
}

/// The resource limits of one check. The parent process enforces them, and Anachron also applies the memory limit itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum CPU time.
    pub time: Duration,
    /// The maximum resident memory, in bytes.
    pub memory: u64,
}

/// A check whose input has already been converted. Calling it returns the CPU time and the verdict.
pub type PreparedCheck = Box<dyn FnOnce() -> (Duration, Verdict)>;

/// Converts a history to the checker's input format. Returns `None` if the checker does not support the history.
pub fn prepare(checker: Checker, model: Model, history: History, limits: Limits) -> Option<PreparedCheck> {
    if checker == Checker::Anachron {
        return Some(anachron::prepare(model, history, limits));
    }
    match model {
        Model::Register | Model::CasRegister => prepare_third_party::<Register>(checker, model, &history),
        Model::KeyValue => prepare_third_party::<Text>(checker, model, &history),
        Model::Queue => prepare_third_party::<Queue>(checker, model, &history),
        Model::Mutex => prepare_third_party::<Lock>(checker, model, &history),
        Model::Transactions => prepare_third_party::<ThreeRegisters>(checker, model, &history),
        _ => None,
    }
}

fn prepare_third_party<S: SequentialModel>(
    checker: Checker,
    model: Model,
    history: &History,
) -> Option<PreparedCheck> {
    let calls: Vec<Call<S>> = convert_history(history, &initial(model))?;
    Some(match checker {
        Checker::Anachron => unreachable!("Anachron takes the history without conversion"),
        Checker::PorcupineRs => porcupine_rs::prepare(calls),
        Checker::Stateright => stateright::prepare(split_by_key(calls)),
        Checker::TodcUtils => todc_utils::prepare(split_by_key(calls)),
    })
}

/// Returns the CPU time that all threads of this process have used.
pub(crate) fn cpu_time() -> Duration {
    clock_gettime(ClockId::ProcessCPUTime).try_into().expect("CPU time is not negative")
}

/// Runs a check and measures its CPU time.
fn timed(check: impl FnOnce() -> Verdict) -> (Duration, Verdict) {
    let started = cpu_time();
    let verdict = check();
    (cpu_time().saturating_sub(started), verdict)
}
