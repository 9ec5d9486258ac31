//! The types of the public fields of histories, verdicts and runs. The parts of a scenario are at the root of the crate.

/// The parts of a [`History`](crate::check::History).
pub mod history {
    pub use anachron_history::{Malformed, Names, Record, ResponseStats, TimeUnit, Timestamp};
    pub use anachron_vocabulary::{Clause, ClientId, Comparison, Interactive, Key, Outcome, Step};
}

/// Verdicts on individual objects, and their evidence.
pub mod verdict {
    pub use anachron_checker::explain::Explanation;
    pub use anachron_checker::proof::Flaw;
    pub use anachron_checker::{
        Algorithm, CheckOptions, Counterexample, CounterexampleOperation, Extent, FoundInitial,
        HistoryVerdict, InvalidOperation, Limit, Linearization, OperationForm, Problem, Progress, Start,
        SubhistoryVerdict, Verdict,
    };
    #[doc(no_inline)]
    pub use anachron_checker::{certificate, explain, levels, transactions};
}

/// The parts of a [`RunResult`](crate::RunResult), and of the results of sweeps and shrinking.
#[cfg(feature = "simulation")]
pub mod run {
    pub use anachron_environment::{Environment, FinalProbes, LinkOverride};
    pub use anachron_experiment::assess::{Assessment, Finding, Unanswered};
    pub use anachron_experiment::metrics::MetricValue;
    pub use anachron_experiment::reproduce::Bound;
    pub use anachron_experiment::shrink::Failure;
    pub use anachron_experiment::watch::InvariantViolation;
    pub use anachron_experiment::watch::metrics::{Side, TraceMetrics};
    pub use anachron_findings::SameRun;
    pub use anachron_sim::{Ending, FinalState, ProbeResults, Run, Statistics};
}

/// The events of a run, and the state that replicas report in them.
#[cfg(feature = "simulation")]
pub mod trace {
    pub use anachron_node::{Change, Clock, Command, Entry, Holder, Version, Writer};
    pub use anachron_trace::{Event, EventKind, Loss, MessageId};
}

/// The parts of a strategy's [`Mode`](crate::strategy::Mode).
#[cfg(feature = "simulation")]
pub mod mode {
    pub use anachron_strategies::mode::{
        Cluster, Consistency, Formula, Level, NodePosition, Object, PaperCost, RequestTargets, RequiredLinks,
        Violation,
    };
}
