//! Bounded model checking of a scenario.

use std::time::Instant;

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::explore::{self, Outcome, Progress, Report, Scope, Start, Violation};
use anachron_loader::Source;
use anachron_monitor::invariant_title;
use anachron_report::notice::{Account, Notice, Shown, Subject};
use anachron_report::number::count;
use anachron_report::{Style, jsonl, text};
use anachron_run_output::notices;
use anachron_scenario::{Scenario, Variant};
use anachron_vocabulary::VirtualDuration;
use serde_json::json;

use super::{ClockModel, Error, Evaluator, Event, ExploreSettings, Render, Status, mark};

/// The result of [`Evaluator::explore`].
#[non_exhaustive]
pub struct Exploration<'s> {
    /// A scenario that replays a shortest counterexample, if there is one and the simulator can reproduce its exact steps.
    pub counterexample: Option<Scenario>,
    /// The bound on timeouts that was used.
    pub timeouts: u8,
    /// The clock model that was used.
    pub clocks: ClockModel,
    scenario: &'s Scenario,
    variant: &'s Variant,
    settings: ExploreSettings,
    search: explore::Exploration,
    scope: Scope,
    origin: Start,
    was_interrupted: bool,
}

impl Evaluator<'_> {
    /// Explores every interleaving of a variant's operations, messages, timeouts and crashes, within the bounds in `settings`.
    ///
    /// The evaluator's time and memory limits apply to the entire search.
    ///
    /// # Errors
    /// Fails if the variant is invalid or has a random or transactional workload, or if its strategy does not support model
    /// checking.
    pub fn explore<'s>(
        &self,
        source: &'s Source,
        variant: &'s Variant,
        settings: ExploreSettings,
    ) -> Result<Exploration<'s>, Error> {
        self.explore_from(source, variant, settings, Start::Boot)
    }

    /// Like [`explore`](Self::explore), but starts from a cluster that has elected a leader without faults. The timers of that
    /// election do not count towards the bound.
    ///
    /// # Errors
    /// Also fails if the nodes elect no leader.
    pub fn explore_elected<'s>(
        &self,
        source: &'s Source,
        variant: &'s Variant,
        settings: ExploreSettings,
    ) -> Result<Exploration<'s>, Error> {
        self.explore_from(source, variant, settings, Start::Elected)
    }

    fn explore_from<'s>(
        &self,
        source: &'s Source,
        variant: &'s Variant,
        settings: ExploreSettings,
        origin: Start,
    ) -> Result<Exploration<'s>, Error> {
        source.refuse_steps("`explore`", "it chooses the order of events itself")?;
        source.experiment(variant)?;
        let (scenario, start) = (&source.scenario, Instant::now());
        let should_continue = &mut |Progress { states, depth, bytes }| {
            self.emit(Event::Message(&format!(
                "{}, {}",
                count(states as u64, "state"),
                count(depth as u64, "step")
            )));
            let has_time = self.limits.time.is_none_or(|limit| start.elapsed() < limit);
            has_time && bytes < self.limits.memory && !self.is_interrupted()
        };
        let search = || {
            explore::explore_with_scope(
                source.strategies,
                scenario,
                variant,
                (settings, origin),
                should_continue,
            )
        };
        let (mut search, scope) =
            self.task(&format!("exploring {}", scenario.id), None, search).map_err(|error| {
                Error::NotExplorable { scenario: source.name.clone(), reason: error.to_string() }
            })?;
        Ok(Exploration {
            counterexample: search.story.take(),
            timeouts: search.timeouts,
            clocks: search.clocks,
            scenario,
            variant,
            settings,
            search,
            scope,
            origin,
            was_interrupted: self.is_interrupted(),
        })
    }
}

impl Exploration<'_> {
    /// Returns the overall result. [`Status::Pass`] implies that every operation completed on some path.
    pub fn status(&self) -> Status {
        match self.search.report.outcome {
            Outcome::Sound if self.search.report.answered && self.scope.incomplete.is_empty() => Status::Pass,
            Outcome::Sound => Status::Empty,
            Outcome::Stopped if self.was_interrupted => Status::Interrupted,
            Outcome::Stopped => Status::Undecided,
            Outcome::Wrong(_, Violation::Answers) => Status::Violation,
            Outcome::Wrong(_, Violation::Invariant { .. }) => Status::Failure,
        }
    }

    /// Returns the number of states explored.
    pub fn states(&self) -> u64 {
        self.search.report.progress.states as u64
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
        let Scope { incomplete, ignored, clock_offsets, .. } = &self.scope;
        let outcome = &self.search.report.outcome;
        let is_violation = matches!(outcome, Outcome::Wrong(..));
        let mut remarks = Vec::new();
        if self.origin == Start::Elected {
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
        if !is_violation {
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

    /// Returns what the search has assumed about the network and the clocks, and what it has not checked.
    fn assumptions(&self) -> impl Iterator<Item = String> {
        let network = if self.settings.links_keep_order {
            "No message loss, reordering or duplication; omit `--in-order` to allow loss and reordering."
        } else {
            "Messages may be delayed, reordered or lost, but not duplicated."
        };
        let clocks = (self.clocks == ClockModel::Shared)
            .then_some("Clocks do not drift; use `--clocks independent` to allow drift.");
        let invariants = if self.settings.only_clients {
            vec!["Invariants were not checked; omit `--only-clients` to check them.".to_owned()]
        } else {
            self.scope.unchecked_invariants()
        };
        [Some(network), clocks].into_iter().flatten().map(str::to_owned).chain(invariants)
    }

    /// States the result in one line, with the bounds of the search.
    fn summary(&self) -> String {
        let search = &self.search;
        let states = count(self.states(), "state");
        let bounds = [
            at_most(self.timeouts, "timeout", "timeouts"),
            at_most(self.settings.crashes, "crash", "crashes"),
        ]
        .join(", ");
        match &search.report.outcome {
            Outcome::Sound if self.status() == Status::Pass => {
                format!("no violation after exploring all {states} ({bounds})")
            }
            Outcome::Sound if search.report.answered => {
                let operations = count(self.scope.incomplete.len() as u64, "operation");
                format!("inconclusive: {operations} never completed in {states} ({bounds})")
            }
            Outcome::Sound => {
                format!("no successful operations in {states} ({bounds})")
            }
            Outcome::Stopped => format!(
                "undecided: no violation within {} ({bounds})",
                count(search.report.progress.depth as u64, "step")
            ),
            Outcome::Wrong(steps, kind) => {
                let violation = match (&search.failure, kind) {
                    (Some(failure), _) => self
                        .counterexample
                        .as_ref()
                        .map_or_else(|| failure.to_string(), |found| failure.describe_for(found)),
                    (None, Violation::Answers) => "linearizability violation".to_owned(),
                    (None, Violation::Invariant { name, .. }) => {
                        format!("violation of {}", invariant_title(name))
                    }
                };
                format!("{violation} after {} ({bounds})", count(steps.len() as u64, "step"))
            }
        }
    }
}

impl Render for Exploration<'_> {
    fn text(&self, style: Style) -> String {
        let Self { scenario, variant, search, .. } = self;
        let separator = if variant.title.is_empty() { "" } else { ": " };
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
        let remark = match search.report.outcome {
            Outcome::Sound if !search.report.answered => {
                "\n  No client received a result, so nothing was checked."
            }
            Outcome::Stopped => {
                &format!("\n  The search is incomplete: it stopped after {}.", count(self.states(), "state"))
            }
            _ => "",
        };
        let verdict = format!("{sign} {}{remark}", self.summary());
        let mut lines = vec![
            text::sanitize(&format!("{}{separator}{}", variant.name, variant.title), style),
            sizes.join(", "),
            verdict,
        ];
        lines.extend(
            search
                .steps
                .iter()
                .zip(1..)
                .map(|(step, number)| format!("{number:>4}. {}", text::sanitize(step, style))),
        );
        let remarks: String =
            self.remarks().iter().map(|remark| text::paragraph("  ", &remark.text, style)).collect();
        lines.join("\n") + "\n" + &remarks
    }

    fn json_lines(&self) -> Vec<String> {
        let Report { progress, reached, steps, nodes, outcome, answered, .. } = &self.search.report;
        let (outcome, length, invariant) = match outcome {
            Outcome::Sound if self.status() == Status::Pass => ("sound", None, None),
            Outcome::Sound if *answered => ("incomplete", None, None),
            Outcome::Sound => ("nothing-observed", None, None),
            Outcome::Stopped => ("stopped", None, None),
            Outcome::Wrong(path, Violation::Answers) => ("wrong-answers", Some(path.len()), None),
            Outcome::Wrong(path, Violation::Invariant { name, .. }) => {
                ("broken-invariant", Some(path.len()), Some(*name))
            }
        };
        let counterexample = self.counterexample.as_ref().and_then(|scenario| scenario.to_json().ok());
        let counterexample =
            counterexample.and_then(|text| serde_json::from_str::<serde_json::Value>(&text).ok());
        let anomaly = self.search.failure.and_then(|failure| failure.anomaly).map(AnomalyKind::name);
        let is_unordered = !self.settings.links_keep_order;
        let fields = json!({
            "scenario": self.scenario.id, "variant": self.variant.name, "outcome": outcome,
            "states": progress.states, "depth": progress.depth, "ends": reached.ends, "steps": steps,
            "node_states": reached.nodes, "messages": nodes.messages, "answered": answered,
            "length": length, "anomaly": anomaly, "breaks": invariant, "way": self.search.steps, "story": counterexample,
            "bounds": {
                "timeouts": self.timeouts, "crashes": self.settings.crashes,
                "clocks": if self.clocks == ClockModel::Shared { "shared" } else { "own" },
                "message_loss": is_unordered, "message_reordering": is_unordered, "message_duplication": false,
                "invariants": !self.settings.only_clients, "elected": self.origin == Start::Elected,
            },
            "incomplete": self.scope.incomplete, "ignored": self.scope.ignored, "clock_offsets_ns": self.scope.clock_offsets,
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
