//! Explains the defaults that most often keep a handwritten, timed scenario from doing what its author expects.

use anachron_experiment::strategy::description::Purpose;
use anachron_report::Style;
use anachron_report::notice::Notice;
use anachron_report::text::{format_value, paragraph};
use anachron_scenario::{Endpoint, Variant};
use anachron_trace::{EventKind, Loss};
use anachron_vocabulary::{NodeId, Outcome, VirtualTime};

use super::Report;
use crate::scenarios::built_in;

/// Renders notes as paragraphs of a run's text.
pub(super) fn notes_text(notes: &[Notice], style: Style) -> String {
    let render = |Notice { text, hint, .. }: &Notice| {
        let separator = if hint.is_empty() { "" } else { "; " };
        paragraph("Note: ", &format!("{text}{separator}{hint}"), style)
    };
    notes.iter().map(render).collect()
}

impl Report<'_> {
    /// Returns whether the scenario is the user's own, as opposed to a built-in or generated one, which explains itself.
    pub(super) fn is_own_scenario(&self) -> bool {
        built_in(&self.source().scenario.id).is_none() && self.experiment().requirements.is_none()
    }

    /// Returns the notes that apply to this run.
    pub(super) fn notes(&self, style: Style) -> Vec<Notice> {
        if !self.is_own_scenario() || !self.is_scripted() || self.source().program.is_some() {
            return Vec::new();
        }
        let has_failures =
            self.run.history().records.iter().any(|record| !matches!(record.outcome, Outcome::Ok(_)));
        let mut notes =
            vec![("coordinator", self.coordinator_note()), ("lagging-replica", self.divergence_note(style))];
        if has_failures {
            notes
                .extend([("manual-failover", self.failover_note()), ("stepped-down", self.step_down_note())]);
        }
        notes.into_iter().filter_map(|(code, text)| Some(Notice::note(code, text?))).collect()
    }

    fn node_name(&self, node: NodeId) -> &str {
        self.source().scenario.node_name(node)
    }

    /// Runs this seed with another value of an option.
    fn with_option<T>(&self, name: &str, value: &str, inspect: impl FnOnce(&Report<'_>) -> T) -> Option<T> {
        let mut variant: Variant = self.variant().clone();
        variant.strategy.options.insert(name.to_owned(), value.into());
        self.run_variant(&variant, self.run.trial.seed).map(|other| inspect(&other))
    }

    /// Says that nothing replaced a leader that crashed.
    pub(super) fn failover_note(&self) -> Option<String> {
        let scenario = &self.source().scenario;
        let rules = self.experiment().strategy.declared().rules(scenario, self.variant());
        if self.nodes.len() == 1
            || !rules.is_some_and(|rules| rules.has_manual_failover)
            || !scenario.operator_for(self.variant()).is_empty()
        {
            return None;
        }
        let events = self.run.trace();
        let leader = events.iter().find_map(|event| match event.what {
            EventKind::Role { node, leads: true, .. } => Some(node),
            _ => None,
        })?;
        let crash = events
            .iter()
            .position(|event| matches!(event.what, EventKind::Crashed { node, .. } if node == leader))?;

        let is_lost = |id| {
            events[crash..]
                .iter()
                .any(|event| event.what == EventKind::Lost { message: id, why: Loss::ReceiverDown })
        };
        let overtaken = events[..crash].iter().find_map(|event| match &event.what {
            EventKind::Sent { message, from: Endpoint::Client(_), to, operations, .. }
                if *to == Endpoint::Node(leader) && is_lost(*message) =>
            {
                self.run.history().records.get(operations.first()?.index())
            }
            _ => None,
        });

        let name = self.node_name(leader);
        let request = overtaken.map(|record| {
            format!(
                ", before {}'s {} reached it",
                self.run.history().client_name(record.client),
                record.operation.name()
            )
        });
        Some(format!(
            "{name} crashed{}. No follower took over, because `failover` is manual by default in a file: \
             add `--set strategy.options.failover=automatic`. To crash with a write in flight, use a script of steps: \
             `A writes X=10 reaching {name}`, then `crash {name}`.",
            request.unwrap_or_default()
        ))
    }

    /// Says that a leader gave up its role without learning of another term, and then rejected a request.
    fn step_down_note(&self) -> Option<String> {
        let strategy = &self.variant().strategy;
        let entry = self.source().strategies.iter().find(|entry| entry.name == strategy.name)?;
        let quorum_check = entry.declared().option_for(Purpose::QuorumCheck)?;
        entry.options.iter().find(|option| option.name == quorum_check)?;

        let mut terms: Vec<Option<u64>> = vec![None; self.nodes.len()];
        let mut stepped_down: Vec<Option<VirtualTime>> = vec![None; self.nodes.len()];
        let mut timer_step = None;
        for event in self.run.trace() {
            match &event.what {
                EventKind::Timer { .. } => timer_step = Some(event.step),
                &EventKind::Role { node, term, leads, .. } => {
                    let led = std::mem::replace(&mut terms[node.index()], leads.then_some(term));
                    if leads || led == Some(term) && timer_step == Some(event.step) {
                        stepped_down[node.index()] = (!leads).then_some(event.time);
                    }
                }
                EventKind::Sent {
                    from: Endpoint::Node(node), to: Endpoint::Client(client), summary, ..
                } if summary.kind == "refused" && client.index() < self.source().scenario.clients.len() => {
                    let Some(at) = stepped_down[node.index()] else { continue };
                    return Some(format!(
                        "{} rejected a request after it had stepped down at {} ms, in the same term. To keep a leader in office \
                         without a majority, add `--set strategy.options.check_quorum=false`.",
                        self.node_name(*node),
                        at.0 / 1_000_000
                    ));
                }
                _ => {}
            }
        }
        None
    }

    /// Says why a fault on the link between a client and a replica was idle.
    fn coordinator_note(&self) -> Option<String> {
        let entry =
            self.source().strategies.iter().find(|entry| entry.name == self.variant().strategy.name)?;
        let warnings = self.warnings();
        let mut idle = self
            .source()
            .scenario
            .faults
            .iter()
            .filter(|fault| warnings.iter().any(|warning| warning.name == fault.label));
        let has_client_link = idle.any(|scheduled| {
            let links = scheduled.fault.parts().iter().filter(|part| part.links().is_some());
            links
                .flat_map(anachron_world::Fault::endpoints)
                .any(|endpoint| matches!(endpoint, Endpoint::Client(_)))
        });

        (entry.routing() == anachron_experiment::strategy::description::Routing::Coordinator && has_client_link).then(|| {
            "A client talks to one node, its coordinator, which contacts the other replicas. To name the replicas that an \
             operation reaches, write a script of steps such as `W writes x=1 at n1 reaching n2`."
                .to_owned()
        })
    }

    /// Names a node that lacks a value in the end, and the read repair that would have supplied it.
    fn divergence_note(&self, style: Style) -> Option<String> {
        let state = self.run.trial.run.rest.as_ref().filter(|state| !state.converged)?;
        let replicas = state.contents.as_ref()?;
        let holders = |item| replicas.iter().filter(|contents| contents.contains(item)).count();
        let keys = &self.source().scenario.keys;
        let stored = replicas.iter().flatten().filter(|(key, _)| key.index() < keys.len());
        let item @ (key, value) =
            stored.filter(|item| holders(*item) < replicas.len()).max_by_key(|item| holders(*item))?;
        let lagging = NodeId::from_index(replicas.iter().position(|contents| !contents.contains(item))?);

        let name = self.node_name(lagging);
        let (key_name, value) = (&keys[key.index()], format_value(value, style));
        let mut note = match replicas[lagging.index()].iter().find(|(other, _)| other == key) {
            Some((_, own)) => {
                format!("In the end, {name} has {key_name}={}, not {value}.", format_value(own, style))
            }
            None => format!("In the end, {name} lacks {key_name}={value}."),
        };
        let converges =
            |other: &Report<'_>| other.run.trial.run.rest.as_ref().is_some_and(|state| state.converged);
        if let Some(option) = self.experiment().strategy.declared().option_for(Purpose::ReadRepair)
            && self.with_option(option, "all-replicas", converges) == Some(true)
        {
            let is_repairing =
                self.variant().strategy.options.get(option).is_some_and(|repair| repair != "never");
            let reason = if is_repairing {
                "A read repairs only the replicas in its quorum"
            } else {
                "Reads repair nothing"
            };
            note = format!(
                "{note} {reason}; with `--set strategy.options.{option}=all-replicas`, the replicas converge."
            );
        }
        Some(note)
    }
}
