//! The result of bounded model checking, and its text and JSON.

use anachron_checker::explain::AnomalyKind;
use anachron_monitor::invariant_title;
use anachron_report::notice::{Account, Notice, Shown, Subject};
use anachron_report::number::count;
use anachron_report::{Style, jsonl, text};
use anachron_run_output::{notices, script_listing};
use anachron_scenario::{Scenario, Variant};
use anachron_vocabulary::{NodeId, VirtualDuration};
use serde_json::json;

use crate::{Render, Status, mark};

/// The result of `Evaluator::explore`.
#[non_exhaustive]
pub struct Exploration<'s> {
    /// A scenario that replays a shortest counterexample, if there is one and the simulator can reproduce its exact steps.
    pub counterexample: Option<Scenario>,
    /// The lines of a script that shows the violation, or the reason why there is none. `None` without a violation.
    pub script: Option<Result<Vec<String>, String>>,
    /// The bound on timeouts that was used.
    pub timeouts: u8,
    scenario: &'s Scenario,
    variant: &'s Variant,
    scope: Scope,
    search: Search,
}

/// The bounds and assumptions of a search.
#[derive(Default)]
#[allow(clippy::struct_excessive_bools)] // independent switches
pub struct Scope {
    /// The bound on timeouts.
    pub timeouts: u8,
    /// The bound on crashes.
    pub crashes: u8,
    /// Whether all clocks advance together.
    pub has_shared_clocks: bool,
    /// Whether links neither lose nor reorder messages.
    pub links_keep_order: bool,
    /// Whether only the clients' history was checked, and no invariants.
    pub only_clients: bool,
    /// Whether the failure is that of the scenario as it is written.
    pub is_own_run: bool,
    /// Whether the search started after an election.
    pub is_elected: bool,
    /// The settings of the scenario that the search has ignored.
    pub ignored: Vec<&'static str>,
    /// Each set of clock offsets that was tried, in nanoseconds per node.
    pub clock_offsets: Vec<Vec<i64>>,
    /// The sentences about invariants that the search could not check.
    pub unchecked_invariants: Vec<String>,
    /// What the steps have allowed, if the scenario is a script.
    pub steps: Option<Steps>,
}

/// What a search of a script has covered, apart from the operations and their messages.
#[derive(Default)]
pub struct Steps {
    /// The number of `promote` steps.
    pub promotions: usize,
    /// The number of `timeout` steps.
    pub elections: usize,
    /// The number of crashes that end with a restart.
    pub restarts: usize,
    /// The operations that any node could get, because they complete in no order where the script sends them.
    pub rerouted: Vec<String>,
    /// The leader that the script crashes, if nothing in the search can replace it.
    pub irreplaceable_leader: Option<NodeId>,
    /// Whether no operation returns a value.
    pub observes_nothing: bool,
}

/// What a search has found, and how far it got.
#[derive(Default)]
pub struct Search {
    /// How the search ended.
    pub outcome: Outcome,
    /// Whether the user interrupted it.
    pub was_interrupted: bool,
    /// Whether a client received a result on some path.
    pub answered: bool,
    /// The number of the clients' operations.
    pub operations: usize,
    /// The operations that completed on no path.
    pub incomplete: Vec<String>,
    /// A description of each step of the counterexample.
    pub path: Vec<String>,
    /// The anomaly that the simulator showed when it replayed the counterexample.
    pub anomaly: Option<AnomalyKind>,
    /// A description of how that replay failed.
    pub failure: Option<String>,
    /// The number of states.
    pub states: usize,
    /// The greatest number of steps from the initial state.
    pub depth: usize,
    /// The number of final states.
    pub ends: usize,
    /// The number of steps taken.
    pub steps: u64,
    /// The number of distinct states of single nodes.
    pub node_states: usize,
    /// The number of distinct messages.
    pub messages: usize,
}

/// How a search ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Outcome {
    /// No state within the bounds has a violation.
    Sound,
    /// A path leads to a violation.
    Wrong {
        /// The number of its steps.
        length: usize,
        /// The name of the violated invariant, or `None` if the history is not linearizable.
        invariant: Option<&'static str>,
    },
    /// The search reached a limit or was interrupted.
    #[default]
    Stopped,
}

impl<'s> Exploration<'s> {
    /// Creates the result of searching a variant.
    #[doc(hidden)] // only for `anachron-studies`
    pub fn new(
        scenario: &'s Scenario,
        variant: &'s Variant,
        scope: Scope,
        search: Search,
        counterexample: Option<Scenario>,
    ) -> Self {
        Self { counterexample, script: None, timeouts: scope.timeouts, scenario, variant, scope, search }
    }
}

impl Exploration<'_> {
    /// Returns the overall result. [`Status::Pass`] implies that every operation completed on some path.
    pub fn status(&self) -> Status {
        match self.search.outcome {
            Outcome::Sound if self.search.answered && self.search.incomplete.is_empty() => Status::Pass,
            Outcome::Sound => Status::Empty,
            Outcome::Stopped if self.search.was_interrupted => Status::Interrupted,
            Outcome::Stopped => Status::Undecided,
            Outcome::Wrong { invariant: None, .. } => Status::Violation,
            Outcome::Wrong { .. } => Status::Failure,
        }
    }

    /// Returns the number of states explored.
    pub fn states(&self) -> u64 {
        self.search.states as u64
    }

    /// Returns the account of the search, all of which its text shows.
    pub fn account(&self) -> Account {
        let summary = self.summary();
        let failure = self.status().severity().and_then(notices::failure);
        let failure = failure.map(|failure| Notice::failure(failure, "exploration", &*summary));
        let notices = failure.into_iter().chain(self.remarks()).map(|notice| notice.shown(Shown::InResult));
        Account::of(&self.scenario.id, Subject::new(&self.variant.name, &summary, notices))
    }

    /// Returns the sentences that qualify the verdict.
    fn remarks(&self) -> Vec<Notice> {
        let Scope { ignored, clock_offsets, .. } = &self.scope;
        let Search { outcome, incomplete, .. } = &self.search;
        let is_violation = matches!(outcome, Outcome::Wrong { .. });
        let mut remarks = Vec::new();
        if self.scope.is_elected {
            remarks.push(Notice::note(
                "elected",
                "Started after one election without faults, whose timeouts do not count.",
            ));
        }
        if !incomplete.is_empty() {
            let condition = if *outcome == Outcome::Stopped { "without a timeout" } else { "on any path" };
            remarks.push(Notice::note(
                "incomplete-operations",
                format!("Cannot complete {condition}: {}.", incomplete.join(", ")),
            ));
        }
        if clock_offsets.len() > 1 && !is_violation {
            let text = format!("Tried {} sets of clock offsets within `clock_skew`.", clock_offsets.len());
            remarks.push(Notice::note("clock-offsets", text));
        } else if let Some(offsets) =
            clock_offsets.last().filter(|offsets| offsets.iter().any(|&offset| offset != 0))
        {
            let nodes = self.scenario.cluster.nodes.iter().zip(offsets).filter(|(_, offset)| **offset != 0);
            let nodes = nodes.map(|(node, &offset)| {
                format!(
                    "{node} {}{}",
                    if offset < 0 { '-' } else { '+' },
                    VirtualDuration(offset.unsigned_abs())
                )
            });
            let text = format!("Clock offsets: {}.", nodes.collect::<Vec<_>>().join(", "));
            remarks.push(Notice::note("clock-offsets", text));
        }
        if let Some(steps) = self.scope.steps.as_ref().filter(|_| !is_violation) {
            remarks.extend(self.limits_of(steps).into_iter().map(|text| Notice::note("assumption", text)));
        } else if !is_violation {
            remarks.push(Notice::note(
                "ignored-settings",
                format!("Ignored in the scenario: {}.", ignored.join(", ")),
            ));
        }
        if self.status() == Status::Pass {
            remarks.extend(self.assumptions().map(|text| Notice::note("assumption", text)));
        }
        remarks
    }

    /// Returns the sentences about what the steps of a script have kept the search from trying.
    fn limits_of(&self, steps: &Steps) -> Vec<String> {
        let mut sentences = Vec::new();
        if !steps.rerouted.is_empty() {
            sentences.push(format!(
                "Also sent to every other node, because the script's node never serves it: {}.",
                steps.rerouted.join(", ")
            ));
        }
        sentences.extend(steps.irreplaceable_leader.map(|node| {
            let name = &self.scenario.cluster.nodes[node.index()];
            format!(
                "No order replaces the leader {name}; add a `promote` or `timeout` step to test a failover."
            )
        }));
        if steps.observes_nothing {
            sentences.push("The script reads nothing, so no order could show a lost write.".to_owned());
        }
        sentences
    }

    /// Names what a search of a script has tried in every order.
    fn contents(&self, steps: &Steps) -> String {
        let counts = [
            (self.search.operations, "operation"),
            (steps.promotions, "promotion"),
            (steps.elections, "`timeout` step"),
            (steps.restarts, "restart"),
        ];
        let parts = counts
            .into_iter()
            .filter(|&(number, _)| number > 0)
            .map(|(number, noun)| count(number as u64, noun));
        format!("{} and their messages", parts.collect::<Vec<_>>().join(", "))
    }

    /// Returns what the search has assumed about the network and the clocks, and what it has not checked.
    fn assumptions(&self) -> impl Iterator<Item = String> {
        let network = if self.scope.links_keep_order {
            "No message loss, reordering or duplication; omit `--in-order` to allow loss and reordering."
        } else {
            "Messages may be delayed, reordered or lost, but not duplicated."
        };
        let clocks = self
            .scope
            .has_shared_clocks
            .then_some("Clocks do not drift; use `--clocks independent` to allow drift.");
        let invariants = if self.scope.only_clients {
            vec!["Invariants were not checked; omit `--only-clients` to check them.".to_owned()]
        } else {
            self.scope.unchecked_invariants.clone()
        };
        [Some(network), clocks].into_iter().flatten().map(str::to_owned).chain(invariants)
    }

    /// States the result in one line, with the bounds of the search.
    fn summary(&self) -> String {
        let search = &self.search;
        let states = count(self.states(), "state");
        let steps = self.scope.steps.as_ref();
        let other = |has_own: bool| if has_own { "other " } else { "" };
        let timeout =
            format!("{}timeout", other(steps.is_some_and(|steps| steps.promotions + steps.elections > 0)));
        let crash = format!("{}crash", other(steps.is_some_and(|steps| steps.restarts > 0)));
        let bounds = [
            at_most(self.timeouts, &timeout, &format!("{timeout}s")),
            at_most(self.scope.crashes, &crash, &format!("{crash}es")),
        ]
        .join(", ");
        match &search.outcome {
            Outcome::Sound if self.status() == Status::Pass => match steps {
                Some(steps) => {
                    format!("no violation in any order of {} ({states}, {bounds})", self.contents(steps))
                }
                None => format!("no violation after exploring all {states} ({bounds})"),
            },
            Outcome::Sound if search.answered => {
                let operations = count(self.search.incomplete.len() as u64, "operation");
                format!("inconclusive: {operations} never completed in {states} ({bounds})")
            }
            Outcome::Sound => {
                format!("no successful operations in {states} ({bounds})")
            }
            Outcome::Stopped => {
                format!("undecided: no violation within {} ({bounds})", count(search.depth as u64, "step"))
            }
            Outcome::Wrong { length, invariant } => {
                let violation = match (&search.failure, invariant) {
                    (Some(failure), _) => failure.clone(),
                    (None, None) => "linearizability violation".to_owned(),
                    (None, Some(name)) => format!("violation of {}", invariant_title(name)),
                };
                match steps {
                    Some(_) if self.scope.is_own_run => format!("{violation} in the written order"),
                    None if self.scope.is_own_run => {
                        format!("{violation} in the scenario's own run, with its timings and faults")
                    }
                    Some(_) => format!("{violation} in another order than the written one ({bounds})"),
                    None => format!("{violation} after {} ({bounds})", count(*length as u64, "step")),
                }
            }
        }
    }
}

impl Render for Exploration<'_> {
    fn text(&self, style: Style) -> String {
        let Self { scenario, variant, search, .. } = self;
        let title = if variant.title == variant.name { "" } else { &variant.title };
        let separator = if title.is_empty() { "" } else { ": " };
        let sizes = [
            count(scenario.clients_for(variant).len() as u64, "client"),
            count(search.operations as u64, "operation"),
            count(scenario.cluster.nodes.len() as u64, "node"),
        ];
        let sign = match self.status() {
            Status::Pass => mark(true, style),
            Status::Violation | Status::Failure => mark(false, style),
            _ => "?",
        };
        let remark = match search.outcome {
            Outcome::Sound if !search.answered => "\n  No client received a result, so nothing was checked.",
            Outcome::Stopped => {
                &format!("\n  The search is incomplete: it stopped after {}.", count(self.states(), "state"))
            }
            _ => "",
        };
        let verdict = if self.scope.steps.is_some() {
            text::paragraph(&format!("{sign} "), &self.summary(), style).trim_end().to_owned() + remark
        } else {
            format!("{sign} {}{remark}", self.summary())
        };
        let mut lines = vec![
            text::sanitize(&format!("{}{separator}{title}", variant.name), style),
            sizes.join(", "),
            verdict,
        ];
        if let Some(Ok(script)) = &self.script {
            if self.scope.is_own_run {
                lines.push("Reduced to what the failure needs:".to_owned());
            }
            lines.extend(script_listing(script, style).lines().map(str::to_owned));
        } else {
            let steps = search.path.iter().zip(1..);
            lines.extend(steps.map(|(step, number)| format!("{number:>4}. {}", text::sanitize(step, style))));
        }
        let remarks: String =
            self.remarks().iter().map(|remark| text::paragraph("  ", &remark.text, style)).collect();
        lines.join("\n") + "\n" + &remarks
    }

    fn json_lines(&self) -> Vec<String> {
        let Search { states, depth, ends, steps, node_states, messages, outcome, answered, .. } =
            &self.search;
        let (outcome, length, invariant) = match outcome {
            Outcome::Sound if self.status() == Status::Pass => ("sound", None, None),
            Outcome::Sound if *answered => ("incomplete", None, None),
            Outcome::Sound => ("nothing-observed", None, None),
            Outcome::Stopped => ("stopped", None, None),
            Outcome::Wrong { length, invariant: None } => ("wrong-answers", Some(*length), None),
            Outcome::Wrong { length, invariant } => ("broken-invariant", Some(*length), *invariant),
        };
        let counterexample = self.counterexample.as_ref().and_then(|scenario| scenario.to_json().ok());
        let counterexample =
            counterexample.and_then(|text| serde_json::from_str::<serde_json::Value>(&text).ok());
        let anomaly = self.search.anomaly.map(AnomalyKind::name);
        let is_unordered = !self.scope.links_keep_order;
        let fields = json!({
            "scenario": self.scenario.id, "variant": self.variant.name, "outcome": outcome,
            "states": states, "depth": depth, "ends": ends, "steps": steps,
            "node_states": node_states, "messages": messages, "answered": answered,
            "length": length, "anomaly": anomaly, "breaks": invariant, "way": self.search.path, "story": counterexample,
            "script": self.script.as_ref().and_then(|script| script.as_ref().ok()),
            "bounds": {
                "timeouts": self.timeouts, "crashes": self.scope.crashes,
                "clocks": if self.scope.has_shared_clocks { "shared" } else { "own" },
                "message_loss": is_unordered, "message_reordering": is_unordered, "message_duplication": false,
                "invariants": !self.scope.only_clients, "elected": self.scope.is_elected,
            },
            "incomplete": self.search.incomplete, "ignored": self.scope.ignored, "clock_offsets_ns": self.scope.clock_offsets,
        });
        vec![jsonl::line("explored", fields)]
    }
}

fn at_most(bound: u8, singular: &str, plural: &str) -> String {
    match bound {
        0 => format!("no {plural}"),
        1 => format!("at most 1 {singular}"),
        _ => format!("at most {bound} {plural}"),
    }
}
