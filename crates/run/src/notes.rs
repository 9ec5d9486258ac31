//! Explains the defaults that most often keep a handwritten, timed scenario from doing what its author expects.

use anachron_loader::built_in;
use anachron_report::Style;
use anachron_report::notice::Notice;
use anachron_report::text::format_value;
use anachron_scenario::Endpoint;
use anachron_strategies::description::Purpose;
use anachron_trace::{EventKind, Loss};
use anachron_vocabulary::{NodeId, Outcome, VirtualTime};

use super::Report;

/// Returns whether the scenario is the user's own, as opposed to a built-in or generated one, which explains itself.
pub(super) fn is_own_scenario(report: &Report<'_>) -> bool {
    built_in(&report.source().scenario.id).is_none() && report.experiment().requirements.is_none()
}

/// Returns the notes that apply to this run.
pub(super) fn notes(report: &Report<'_>, style: Style) -> Vec<Notice> {
    if !is_own_scenario(report) || !report.is_scripted() || report.source().program.is_some() {
        return Vec::new();
    }
    let has_failures =
        report.run.history().records.iter().any(|record| !matches!(record.outcome, Outcome::Ok(_)));
    let mut notes =
        vec![("coordinator", coordinator_note(report)), ("lagging-replica", divergence_note(report, style))];
    if has_failures {
        notes.extend([("manual-failover", failover_note(report)), ("stepped-down", step_down_note(report))]);
    }
    notes.into_iter().filter_map(|(code, text)| Some(Notice::note(code, text?))).collect()
}

/// Says that nothing replaced a leader that crashed.
pub(super) fn failover_note(report: &Report<'_>) -> Option<String> {
    let scenario = &report.source().scenario;
    let rules = report.experiment().strategy.declared().rules(scenario, report.variant());
    if report.nodes.len() == 1
        || !rules.is_some_and(|rules| rules.has_manual_failover)
        || !scenario.operator_for(report.variant()).is_empty()
    {
        return None;
    }
    let events = report.run.trace();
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
            report.run.history().records.get(operations.first()?.index())
        }
        _ => None,
    });

    let name = report.source().scenario.node_name(leader);
    let request = overtaken.map(|record| {
        format!(
            ", before {}'s {} reached it",
            report.run.history().client_name(record.client),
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
fn step_down_note(report: &Report<'_>) -> Option<String> {
    let strategy = &report.variant().strategy;
    let entry = report.source().strategies.iter().find(|entry| entry.name == strategy.name)?;
    let quorum_check = entry.declared().option_for(Purpose::QuorumCheck)?;
    entry.options.iter().find(|option| option.name == quorum_check)?;

    let mut terms: Vec<Option<u64>> = vec![None; report.nodes.len()];
    let mut stepped_down: Vec<Option<VirtualTime>> = vec![None; report.nodes.len()];
    let mut timer_step = None;
    for event in report.run.trace() {
        match &event.what {
            EventKind::Timer { .. } => timer_step = Some(event.step),
            &EventKind::Role { node, term, leads, .. } => {
                let led = std::mem::replace(&mut terms[node.index()], leads.then_some(term));
                if leads || led == Some(term) && timer_step == Some(event.step) {
                    stepped_down[node.index()] = (!leads).then_some(event.time);
                }
            }
            EventKind::Sent { from: Endpoint::Node(node), to: Endpoint::Client(client), summary, .. }
                if summary.kind == "refused" && client.index() < report.source().scenario.clients.len() =>
            {
                let Some(at) = stepped_down[node.index()] else { continue };
                return Some(format!(
                    "{} rejected a request after it had stepped down at {} ms, in the same term. To keep a leader in office \
                     without a majority, add `--set strategy.options.check_quorum=false`.",
                    report.source().scenario.node_name(*node),
                    at.0 / 1_000_000
                ));
            }
            _ => {}
        }
    }
    None
}

/// Says why a fault on the link between a client and a replica was idle.
fn coordinator_note(report: &Report<'_>) -> Option<String> {
    let entry =
        report.source().strategies.iter().find(|entry| entry.name == report.variant().strategy.name)?;
    let warnings = report.warnings();
    let mut idle = report
        .source()
        .scenario
        .faults
        .iter()
        .filter(|fault| warnings.iter().any(|warning| warning.name == fault.label));
    let has_client_link = idle.any(|scheduled| {
        let links = scheduled.fault.parts().iter().filter(|part| part.links().is_some());
        links
            .flat_map(anachron_environment::Fault::endpoints)
            .any(|endpoint| matches!(endpoint, Endpoint::Client(_)))
    });

    (entry.routing() == anachron_strategies::description::Routing::Coordinator && has_client_link).then(|| {
        "A client talks to one node, its coordinator, which contacts the other replicas. To name the replicas that an \
         operation reaches, write a script of steps such as `W writes x=1 at n1 reaching n2`."
            .to_owned()
    })
}

/// Names a node that lacks a value in the end, and the read repair that would have supplied it.
fn divergence_note(report: &Report<'_>, style: Style) -> Option<String> {
    let state = report.run.trial.run.rest.as_ref().filter(|state| !state.converged)?;
    let replicas = state.contents.as_ref()?;
    let holders = |item| replicas.iter().filter(|contents| contents.contains(item)).count();
    let keys = &report.source().scenario.keys;
    let stored = replicas.iter().flatten().filter(|(key, _)| key.index() < keys.len());
    let item @ (key, value) =
        stored.filter(|item| holders(*item) < replicas.len()).max_by_key(|item| holders(*item))?;
    let lagging = NodeId::from_index(replicas.iter().position(|contents| !contents.contains(item))?);

    let name = report.source().scenario.node_name(lagging);
    let (key_name, value) = (&keys[key.index()], format_value(value, style));
    let mut note = match replicas[lagging.index()].iter().find(|(other, _)| other == key) {
        Some((_, own)) => {
            format!("In the end, {name} has {key_name}={}, not {value}.", format_value(own, style))
        }
        None => format!("In the end, {name} lacks {key_name}={value}."),
    };
    if let Some(option) = report.experiment().strategy.declared().option_for(Purpose::ReadRepair)
        && converges_with_repair(report, option)
    {
        let is_repairing =
            report.variant().strategy.options.get(option).is_some_and(|repair| repair != "never");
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

/// Returns whether this seed converges if `option` makes a read repair all replicas.
fn converges_with_repair(report: &Report<'_>, option: &str) -> bool {
    *report.cache.converges_with_repair.get_or_init(|| {
        let mut variant = report.variant().clone();
        variant.strategy.options.insert(option.to_owned(), "all-replicas".into());
        let other = report.run_variant(&variant, report.run.trial.seed);
        other.is_some_and(|other| other.run.trial.run.rest.as_ref().is_some_and(|state| state.converged))
    })
}
