//! Computes what the playground shows. `crates/page/web/src/playground/` turns the user's actions into edits of a scenario.
//!
//! ```text
//! scenario, variant, seed ─▶ fork ─▶ scripted scenario ─▶ (edits) ─▶ play ─▶ every state, message and caption
//! ```
//!
//! [`play`] simulates the entire scenario again after each action, so the playground keeps no simulator state, and its
//! run is the one that `anachron run` replays.

mod recording;
mod violation;

use anachron_analysis::{ScenarioRun, node_names, views};
use anachron_experiment::assess::AssessedRun;
use anachron_experiment::shrink::make_explicit;
use anachron_page::{View, data};
use anachron_report::text::sanitize;
use anachron_report::walkthrough::{Caption, DrawnMessage, Narration, Walkthrough, WalkthroughStep};
use anachron_report::{ReportInput, Style, Window, decisions};
use anachron_scenario::{Recovery, Scenario, Variant};
use anachron_trace::{Event, EventKind, MessageId};
use anachron_vocabulary::{NodeId, Outcome, VirtualTime};
use serde_json::{Value as Json, json};

use crate::requests::{Detail, PreparedRun, assess, check_step_limit, limits};
use recording::Recording;

/// The largest number of events in a run. A view omits part of a longer trace.
const MAX_EVENTS: usize = 20_000;

/// Returns a scenario in which the run's operations and faults are all scripted, with the names of its keys and of its
/// model's operations. Descriptions and expectations are removed, because they would not apply after an edit.
pub(crate) fn fork(run: &PreparedRun) -> Result<Json, String> {
    check_length(&Recording::new(run))?;
    let explicit = make_explicit(&run.scenario, &run.variant, run.seed).map_err(|error| error.message())?;
    let Scenario {
        model, initial, initial_by_key, keys, cluster, clients, faults, operator, duration, ..
    } = explicit;
    let Variant { name, title, strategy, .. } = run.variant.clone();
    let scenario = Scenario {
        id: "playground".to_owned(),
        engine: Some(run.scenario.engine_version()),
        presets: run.scenario.presets.clone(),
        title: "An attempt in the playground".to_owned(),
        setup: String::new(),
        result: String::new(),
        source: String::new(),
        initial,
        initial_by_key,
        keys,
        cluster,
        clients,
        faults,
        operator,
        duration,
        recovery: Recovery { heal: false, ..Recovery::default() },
        variants: vec![Variant { title, seed: run.seed, ..Variant::new(&name, strategy) }],
        ..Scenario::new(model, 1, &name)
    };
    Ok(json!({
        "scenario": scenario.to_json().map_err(|error| error.to_string())?,
        "variant": name,
        "seed": run.seed.to_string(),
        "nodes": scenario.cluster.nodes,
        "keys": scenario.keys,
        "operations": model.operations().iter().map(|kind| kind.name()).collect::<Vec<_>>(),
    }))
}

/// Runs a scenario. Returns a view whose walkthrough covers the entire run, a caption for each event, the election
/// timers, and a linearization or else the first moment at which the history is not linearizable.
pub(crate) fn play(prepared: &PreparedRun) -> Result<Json, String> {
    let PreparedRun { scenario, variant, experiment, seed } = prepared;
    let recording = Recording::new(prepared);
    check_length(&recording)?;
    let AssessedRun { result, explanation, .. } = assess(experiment, *seed, Detail::Verdict);
    check_step_limit(result.run.step_limit_reached)?;
    let run = ScenarioRun {
        scenario,
        variant,
        options: &experiment.options,
        trial: &result,
        events: &recording.events,
        explanation: explanation.as_ref(),
        original: None,
    };
    let nodes = node_names(&scenario.cluster);
    // The view has the verdict on the history. Other failures are reported beside it.
    let view = View { ruling: None, ..views::view(&run, &nodes, Vec::new(), String::new()) };
    let mut coverage = views::coverage(&run);
    coverage.failure = None;
    let input = &view.telling;
    let narration = Narration::new(input, Style::default());
    let walkthrough = entire_run(input, &narration, VirtualTime::ZERO + scenario.duration);
    let (data, indices) = data::playground_view(&view, &coverage, walkthrough);
    let message_indices = |messages: &mut dyn Iterator<Item = MessageId>| {
        messages.filter_map(|message| indices.get(&message).copied()).collect::<Vec<_>>()
    };
    let caption = |caption: Caption| {
        json!({
            "at": caption.at.0,
            "kind": caption.kind,
            "routine": caption.is_routine,
            "text": caption.text,
            "becomes": caption.changes_role,
            "received": caption.message.and_then(|message| indices.get(&message)),
            "sent": message_indices(&mut sent_messages(&input.events[caption.events.clone()])),
        })
    };
    let timers =
        recording.election_timers.iter().map(|(at, node, due)| json!([at.0, node.0, due.map(|due| due.0)]));
    let queued =
        recording.queued.iter().filter_map(|(message, at)| Some(json!([indices.get(message)?, at.0])));
    let decisions = decisions(&input.timeline_input(Window::Auto, Style::default()));
    let timeouts = input.events.iter().filter_map(|event| match event.what {
        EventKind::Return { id, outcome: Outcome::Unknown, .. } => Some(json!([id.0, event.time.0])),
        _ => None,
    });
    let failure = run.failure().map(|failure| {
        let text = sanitize(&failure.sentence(), Style::default());
        json!({ "at": failure.time().map(|time| time.0), "title": failure.headline(), "text": text })
    });
    Ok(data::object([
        ("decisions", decisions.into_iter().map(|line| json!([line.at.0, line.text])).collect()),
        ("timeouts", timeouts.collect()),
        ("failure", failure.into()),
        ("orders", violation::orders(input.judgement)),
        ("view", data),
        ("captions", narration.captions(VirtualTime::ZERO).map(caption).collect()),
        ("timers", timers.collect()),
        ("queued", queued.collect()),
        ("violation", violation::first_violation(&run, experiment, &view, limits()).into()),
    ]))
}

fn check_length(recording: &Recording) -> Result<(), String> {
    if recording.events.len() > MAX_EVENTS {
        let limit = anachron_report::number::thousands(MAX_EVENTS as u64);
        return Err(format!("Too long for the playground: this run has more than {limit} events."));
    }
    Ok(())
}

fn sent_messages(events: &[Event]) -> impl Iterator<Item = MessageId> {
    events.iter().filter_map(|event| match event.what {
        EventKind::Sent { message, .. } => Some(message),
        _ => None,
    })
}

/// Returns a walkthrough with a single step, which ends at `end` and has every operation and message.
fn entire_run(input: &ReportInput<'_>, narration: &Narration<'_>, end: VirtualTime) -> Walkthrough {
    let coordinates = |node: &NodeId| {
        input.events.iter().any(|event| {
            matches!(event.what, EventKind::Role { node: other, role: "master" | "controller", .. } if other == *node)
        })
    };
    let step = WalkthroughStep {
        kind: "event",
        at: end,
        from: VirtualTime::ZERO,
        to: end,
        sentence: Vec::new(),
        operations: Vec::new(),
        nodes: Vec::new(),
        votes: Vec::new(),
        messages: Vec::new(),
        missing: Vec::new(),
    };
    let drawn =
        sent_messages(input.events).map(|message| DrawnMessage { message, text: narration.label(message) });
    Walkthrough {
        all: vec![step],
        drawn: drawn.collect(),
        operations: input.history.iter().map(|(id, _)| id).collect(),
        keepers: (0..input.nodes.len()).map(NodeId::from_index).filter(|node| !coordinates(node)).collect(),
        ..Walkthrough::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAILOVER: &str = include_str!("../../../scenarios/lost-acked-write-on-failover.json");

    fn send(action: &str, scenario: &str, variant: &str) -> Json {
        let request = json!({ "do": action, "story": scenario, "variant": variant, "seed": "1" });
        let response = crate::handle_request(request.to_string().as_bytes()).expect("the scenario runs");
        serde_json::from_slice(&response).expect("valid JSON")
    }

    fn fork_and_play(variant: &str) -> Json {
        send("play", send("fork", FAILOVER, variant)["scenario"].as_str().expect("a scenario file"), variant)
    }

    #[test]
    fn fork_keeps_the_history() {
        for variant in ["asynchronous", "raft"] {
            let original = send("run", FAILOVER, variant);
            assert_eq!(fork_and_play(variant)["view"]["operations"], original["view"]["operations"]);
        }
    }

    #[test]
    fn violation_is_dated_to_the_first_stale_response() {
        // B calls the first stale read at 60 ms and C the second at 80 ms. A round trip to a node takes 2 ms.
        assert_eq!(fork_and_play("asynchronous")["violation"]["at"], 62_000_000);
        assert_eq!(fork_and_play("raft")["violation"], Json::Null);
    }

    #[test]
    fn election_starts_when_its_timer_is_due() {
        let played = fork_and_play("raft");
        let timers = played["timers"].as_array().expect("a list");
        let states = played["view"]["stage"]["servers"].as_array().expect("a list");
        // The followers stop receiving heartbeats at 18 ms.
        let candidacies = (1..3).filter_map(|node| {
            let is_candidate = |state: &&Json| state[1] == "pre-candidate";
            Some((states[node].as_array()?.iter().find(is_candidate)?[0].as_u64()?, node))
        });
        let (start, node) = candidacies.min().expect("a follower starts an election");
        let timer = timers.iter().rfind(|timer| timer[1] == node && timer[0].as_u64() < Some(start));
        assert_eq!(timer.expect("the follower set a timer")[2], start);
    }
}
