//! Derives the cause of a violation from the trace, and tests it by replay.
//!
//! A counterexample shows that no linearization exists, using only what clients saw. This module adds what the nodes did.
//! For a [`violation`], it follows the data: where a result came from, and what became of the [`update`] that it should have
//! reflected. Each line has the [`faults`] that acted on its messages or nodes, and [`replay`] decides which of those are cited.
//! The analysis returns each [`statement`] as a typed value with its evidence, and never as text. For a correct run, the module lists the [`rejections`].
//!
//! `python/tests/cause_oracle.py` checks each form of sentence against the trace, and rejects any form that it does not know.

mod absence;
mod chain;
mod decisions;
mod expiry;
mod faults;
mod kind;
mod leaders;
mod locks;
mod mechanism;
mod ranking;
mod rejections;
mod replay;
mod responses;
mod retries;
mod settings;
mod statement;
mod tenure;
mod transactions;
mod update;
mod violation;

use anachron_checker::{HistoryVerdict, VerdictKind};
use anachron_environment::Environment;
use anachron_history::History;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};
use chain::Chain;
pub use decisions::decisions;
pub use kind::CauseKind;
use mechanism::Mechanism;
use replay::Topic;

use crate::text::paragraph;
use crate::timeline::TimelineInput;
use crate::{ReportInput, Style, Window, verdict};

/// The maximum number of lines in a cause.
pub const MAX_CAUSE_LINES: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Detail {
    /// Lists fewer events of a correct run, and omits what the timeline already shows, such as roles and what each numbered
    /// operation does.
    Brief,
    Full,
}

/// One line of a cause: a trace event and its description.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CauseLine {
    /// The virtual time of the event.
    pub at: VirtualTime,
    /// A description of the event.
    pub text: String,
}

/// Repeats a run in an edited environment, and checks its history. Returns `None` if that would take too long.
type Rerun<'a> = &'a mut dyn FnMut(&dyn Fn(&mut Environment)) -> Option<(History, HistoryVerdict)>;

/// An injected bug, and what a replay without it showed.
pub struct BugReplay {
    /// The bug's name.
    pub name: &'static str,
    /// A sentence that says what it does.
    pub summary: &'static str,
    /// When and where the replay first differs from the run, if that is known.
    pub first_effect: Option<(VirtualTime, NodeId)>,
    /// The replay's history and verdict, or `None` if it would take too long.
    pub result: Option<(History, HistoryVerdict)>,
}

/// The cause of a violation. Every view of a run renders this one chain.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Cause {
    /// The events, in order of time.
    pub lines: Vec<CauseLine>,
    /// The labels of the cited faults, in order of time.
    pub faults: Vec<String>,
    /// The indices of those faults in the run's schedule.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fault_numbers: Vec<usize>,
    /// Sentences that report what happened when the run was repeated without some faults, settings or injected bugs.
    pub replays: Vec<String>,
    /// The topic of each of the first `replays`. A caller may add further sentences.
    topics: Vec<Topic>,
    /// The times of the lines that cite a fault, a setting or a bug.
    citing_times: Vec<VirtualTime>,
    mechanism: Mechanism,
}

impl Cause {
    /// Derives the cause of a run's violation, and tests it with `rerun`. `environment` has the faults as they were applied.
    /// Only a built-in strategy is known to list in its summaries all that its messages carry.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn tested(
        input: &ReportInput<'_>,
        environment: &Environment,
        rerun: Rerun<'_>,
        bugs: &[BugReplay],
        is_built_in: bool,
        style: Style,
    ) -> Self {
        Self::derive(
            &input.timeline_input(Window::Auto, style),
            Some((environment, rerun)),
            bugs,
            is_built_in,
        )
    }

    /// Removes the replays that confirm the cited faults, and the events after `end` that cite nothing.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn shorten(&mut self, end: VirtualTime) {
        if !self.faults.is_empty() {
            self.retain_replays(|topic| topic != Topic::Fault);
        }
        self.lines.retain(|line| line.at <= end || self.citing_times.contains(&line.at));
    }

    /// Removes all replays but those without an injected bug.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn retain_bug_replays(&mut self) {
        self.retain_replays(|topic| topic == Topic::Bug);
    }

    /// Removes the claim that the run had no fault.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn omit_absence_of_faults(&mut self) {
        self.retain_replays(|topic| topic != Topic::Faultless);
    }

    fn retain_replays(&mut self, is_kept: impl Fn(Topic) -> bool) {
        let mut topics = self.topics.iter();
        self.replays.retain(|_| topics.next().is_none_or(|&topic| is_kept(topic)));
        self.topics.retain(|&topic| is_kept(topic));
    }

    /// Summarizes the cause, as in `an expired lease, due to a pause`. Empty if nothing is known.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn mechanism(&self) -> String {
        self.mechanism.to_string()
    }

    /// Returns the kinds that the [summary](Self::mechanism) names.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn kinds(&self) -> impl Iterator<Item = CauseKind> {
        self.mechanism.kinds()
    }

    /// Returns whether this cause of a smaller run shows the same thing as the original's.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn keeps_mechanism_of(&self, original: &Self) -> bool {
        self.mechanism.is_part_of(&original.mechanism)
    }

    /// Returns whether this cause of a script's violation shows the same thing as that of a timed run.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn retells_mechanism_of(&self, original: &Self) -> bool {
        self.mechanism.is_scripted_part_of(&original.mechanism)
    }

    /// Returns whether replays can still show that this untested cause keeps the original's mechanism.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn may_keep_mechanism_of(&self, original: &Self) -> bool {
        self.mechanism.has_effects_of(&original.mechanism)
    }

    fn derive(
        input: &TimelineInput<'_>,
        simulation: Option<(&Environment, Rerun<'_>)>,
        bugs: &[BugReplay],
        trusts_summaries: bool,
    ) -> Self {
        let Some(mut trace) = violation::index(input) else { return Self::default() };
        trace.trusts_summaries = trusts_summaries;
        let trace = &trace;
        let mut chain = Chain::new(input, trace, Detail::Full);
        chain.environment = simulation.as_ref().map(|(environment, _)| *environment);
        chain.settings = chain.environment.map(settings::Setting::all_in).unwrap_or_default();
        chain.add_violation();
        if chain.lines.is_empty() {
            return Self::default();
        }
        let (cited, replays) = match simulation {
            Some((environment, rerun)) => replay::test(&mut chain, environment, rerun, bugs),
            None => (chain.faults_on_path(), Vec::new()),
        };
        let faults =
            cited.iter().filter_map(|&fault| Some(trace.faults.get(fault)?.label.to_owned())).collect();
        let fault_numbers = cited.iter().filter_map(|&fault| trace.faults.get(fault)?.number).collect();
        let mechanism = Mechanism::new(&chain, &cited);
        chain.cite(&cited);
        let citing_times = chain.citing_times();
        chain.unmentioned.replace(chain.input.marks.numbered.iter().copied().collect());
        let lines = chain.finish(MAX_CAUSE_LINES);
        let (topics, replays) = replays.into_iter().unzip();
        Self { lines, faults, fault_numbers, replays, topics, citing_times, mechanism }
    }

    /// Renders the cause for a terminal. Empty if it has no lines.
    pub fn text(&self, style: Style) -> String {
        if self.lines.is_empty() {
            return String::new();
        }
        let replays = self.replays.iter().map(|sentence| paragraph("  ", sentence, style));
        verdict::format_events(verdict::CAUSE_HEADING, &self.lines, style) + &replays.collect::<String>()
    }
}

/// The kinds of line, from most to least important.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Priority {
    Response,
    InjectedBug,
    Acknowledgement,
    Rejection,
    /// The clock that an update was given.
    Stamp,
    /// A comparison of clocks on arrival.
    Contest,
    Replication,
    Leadership,
    Discarded,
    Fault,
    /// A read that was redirected to another node, or whose result came from another node.
    Forwarding,
    /// Shown only if the cause is short.
    Background,
}

/// The operations that explain an anomalous result, and the nodes that served them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Involved {
    /// The anomalous operation, which cannot be linearized.
    pub wrong: OperationId,
    /// The node that responded to it.
    pub node: NodeId,
    /// The operation that `wrong` should have observed, and the node that acknowledged that operation.
    pub missed: Option<(OperationId, NodeId)>,
    /// The write whose value `wrong` returned, and the node that received that write. If `missed` is a read,
    /// this is the write whose value `missed` returned instead.
    pub origin: Option<(OperationId, NodeId)>,
}

/// Returns the operations and nodes behind the anomalous result, if the trace shows which node responded.
pub fn involved(input: &TimelineInput<'_>) -> Option<Involved> {
    Chain::new(input, &violation::index(input)?, Detail::Full).involved()
}

/// Returns the events that led to the anomalous result, in order of time. Empty if the trace does not show which node
/// responded.
pub fn cause(input: &TimelineInput<'_>) -> Vec<CauseLine> {
    // The strategy is unknown here, so its summaries may be incomplete.
    Cause::derive(input, None, &[], false).lines
}

/// Returns the cause of a violation, or what the nodes did to keep a run linearizable, in order of time.
/// Empty for an undecided verdict.
pub(crate) fn cause_lines(input: &TimelineInput<'_>, verdict: VerdictKind, detail: Detail) -> Vec<CauseLine> {
    match verdict {
        VerdictKind::NotLinearizable => cause(input),
        VerdictKind::Linearizable => rejections::lines(input, detail),
        VerdictKind::Undecided => Vec::new(),
    }
}
