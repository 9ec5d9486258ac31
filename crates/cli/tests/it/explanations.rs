//! Checks the statements in the explanation of a failure against the run's trace file and the source code.

use std::collections::BTreeMap;
use std::path::Path;

use anachron_experiment::mutants::Mutant;
use serde_json::Value as Json;

use crate::harness::{TestDir, anachron, runs_all_cases};

/// A run that has a `failure` record.
struct Explained {
    failure: Json,
    trace: Vec<Json>,
}

impl Explained {
    fn of(arguments: &str) -> Option<Self> {
        let dir = TestDir::new();
        let output = dir.anachron(&format!("run {arguments} --output jsonl --trace trace.jsonl")).run();
        let failure = output.json_objects().into_iter().find(|record| record["kind"] == "failure")?;
        let end = failure["state_at_ns"].as_u64().unwrap();
        let file = dir.read("trace.jsonl");
        let events = file.lines().map(|line| serde_json::from_str::<Json>(line).unwrap());
        let trace = events.take_while(|event| event["at_ns"].as_u64().unwrap() <= end).collect();
        Some(Self { failure, trace })
    }

    fn message(&self, id: &Json) -> &Json {
        self.trace.iter().find(|event| event["what"] == "sent" && event["message"] == *id).unwrap()
    }

    /// Returns a node's role, term and commit index before the event at `position`.
    fn role(&self, node: &Json, position: usize) -> Option<&Json> {
        self.trace[..position].iter().rfind(|event| event["what"] == "role" && event["node"] == *node)
    }

    /// Returns the last change to a log entry since a node's last boot.
    fn last_entry(&self, node: &Json, index: u64) -> Option<&Json> {
        let own = self.trace.iter().rev().filter(|event| event["node"] == *node);
        let since_boot = own.take_while(|event| event["what"] != "booted");
        let mut changes = since_boot.filter_map(|event| event["state"].as_array()).flatten();
        changes.find(|change| change["property"] == "entry" && change["index"] == index)
    }

    /// Returns the first statement that the trace contradicts, and counts the kinds of statement that were checked.
    fn check(&self, checked: &mut BTreeMap<&'static str, u32>) -> Result<(), String> {
        let events = self.failure["events"].as_array().unwrap();
        if events.is_empty() || events.len() > 15 || !events.is_sorted_by_key(|event| event["at_ns"].as_u64())
        {
            return Err(format!("{} events", events.len()));
        }
        for event in events {
            for (kind, is_true) in self.statements(event) {
                *checked.entry(kind).or_default() += 1;
                if !is_true {
                    return Err(format!("{kind}: {event}"));
                }
            }
        }
        for state in self.failure["states"].as_array().unwrap() {
            let (node, text) = (&state["node"], state["text"].as_str().unwrap());
            let commit = self.role(node, self.trace.len()).map_or(0, |role| role["commit"].as_u64().unwrap());
            let has_entry = |part: &str| {
                let index =
                    part.strip_prefix("entry ").and_then(|rest| rest.split_once(" = ")?.0.parse().ok());
                index.is_none_or(|index| {
                    self.last_entry(node, index).is_some_and(|change| change["gone"] != true)
                })
            };
            *checked.entry("state").or_default() += 1;
            if number_after(text, ", commit index ").unwrap_or(0) != commit
                || !text.split("; ").all(has_entry)
            {
                return Err(format!("state: {state}"));
            }
        }
        Ok(())
    }

    /// Returns each statement of an event, by kind, and whether the trace confirms it.
    fn statements(&self, event: &Json) -> Vec<(&'static str, bool)> {
        let (text, node) = (event["text"].as_str().unwrap(), &event["node"]);
        let first = self.trace.partition_point(|other| other["at_ns"].as_u64() < event["at_ns"].as_u64());
        let now = self.trace[first..].iter().take_while(|other| other["at_ns"] == event["at_ns"]);
        if let Some(fault) = text.strip_prefix("fault: ") {
            let mut labels = now.filter(|other| other["what"] == "fault-begins").map(|other| &other["label"]);
            return vec![(
                "fault",
                labels.any(|label| quotes(fault.split(" (until").next().unwrap(), label)),
            )];
        }
        let step: Vec<&Json> = now.filter(|other| other["step"] == event["step"]).collect();
        let own = |what: &str| {
            let is_own =
                |other: &&Json| other["what"] == what && (other["node"] == *node || other["from"] == *node);
            step.iter().copied().filter(is_own).collect::<Vec<_>>()
        };
        let has = |what: &str, field: &str, value: u64| own(what).iter().any(|other| other[field] == value);
        let changes = || own("facts").into_iter().flat_map(|facts| facts["state"].as_array().unwrap());
        let is_boot = !own("booted").is_empty();
        let changes_entry = |index: u64, is_present: bool| {
            changes().any(|change| change["index"] == index && (!is_present || change["gone"] != true))
        };
        // The texts of the strategy itself may contain any words.
        let prose: String = text.split('`').step_by(2).collect::<Vec<_>>().join("``");
        let quoted = |lead: &str| Some(text.split_once(lead)?.1.split_once('`')?.0);

        let mut statements = Vec::new();
        let mut state =
            |kind, is_true: Option<bool>| statements.extend(is_true.map(|is_true| (kind, is_true)));
        let says = |phrase: &str| prose.contains(phrase).then_some(());
        state("step", event["step"].is_u64().then_some(!step.is_empty()));
        if !event["message"].is_null() {
            let message = self.message(&event["message"]);
            let fate = if prose.contains(" is lost because") { "lost" } else { "delivered" };
            let has_fate =
                step.iter().any(|other| other["what"] == fate && other["message"] == event["message"]);
            let names_sender = !message["from"].as_str().unwrap().starts_with('n')
                || prose.contains(&format!("from {}", message["from"].as_str().unwrap()));
            state(fate, Some(has_fate && names_sender && quotes(quoted("`").unwrap(), &message["label"])));
        }
        state(
            "timer",
            quoted("'s timer `").map(|label| own("timer").iter().any(|timer| quotes(label, &timer["label"]))),
        );
        state("crash", says(" crashes").map(|()| !own("crashed").is_empty()));
        state("restart", says(" restarts").map(|()| is_boot));
        state(
            "note",
            quoted(" logs `").map(|note| own("note").iter().any(|other| quotes(note, &other["text"]))),
        );
        let is_sent = |label: &str| {
            own("sent").iter().any(|sent| sent["type"] == label || quotes(label, &sent["label"]))
        };
        state("send", quoted(" sends `").map(is_sent));
        state("role", says(" becomes leader").map(|()| own("role").iter().any(|role| role["leads"] == true)));
        state("term", number_after(&prose, " moves to term ").map(|term| has("role", "term", term)));
        state("commit", number_after(&prose, " commits entry ").map(|index| has("role", "commit", index)));
        state("append", number_after(&prose, " appends entry ").map(|index| changes_entry(index, true)));
        state(
            "removal",
            number_after(&prose, " removes entry ").map(|index| is_boot || changes_entry(index, false)),
        );
        state("value", says(" stores ").map(|()| changes().any(|change| change["property"] == "value")));
        let is_silent = ["sent", "facts", "role", "appended", "note"].iter().all(|what| own(what).is_empty());
        state("no reaction", says("no visible reaction").map(|()| is_silent));
        let later =
            || self.trace[first..].iter().filter(|other| other["step"].as_u64() > event["step"].as_u64());
        let advances = |(position, other): (usize, &Json)| {
            let is_own = other["what"] == "role"
                && other["node"] == *node
                && other["step"].as_u64() > event["step"].as_u64();
            let is_restart = || {
                self.trace[..position]
                    .iter()
                    .any(|boot| boot["what"] == "booted" && boot["step"] == other["step"])
            };
            is_own
                && other["commit"].as_u64()
                    > self.role(node, position).and_then(|role| role["commit"].as_u64())
                && !is_restart()
        };
        state(
            "last progress",
            says("applies no further update").map(|()| !self.trace.iter().enumerate().any(advances)),
        );
        state("repeats", repeats(&prose, event, later()));
        for call in event["calls"].as_array().unwrap() {
            state("call", Some(is_in_source(call)));
        }
        statements
    }
}

/// Returns whether at least as many inputs of an event's type follow it as its remark claims, if it has one.
fn repeats<'a>(prose: &str, event: &Json, later: impl Iterator<Item = &'a Json>) -> Option<bool> {
    let claimed = prose.split_once(" similar event")?.0.rsplit(' ').next()?.replace(',', "");
    let inputs = if event["message"].is_null() { ["timer", "operator"] } else { ["delivered", "lost"] };
    Some(
        later.filter(|other| inputs.iter().any(|what| other["what"] == *what)).count()
            >= claimed.parse().unwrap(),
    )
}

/// Returns whether `quote` is `original`, or its truncated start.
fn quotes(quote: &str, original: &Json) -> bool {
    let original = original.as_str().unwrap();
    quote.strip_suffix('…').map_or(quote == original, |start| original.starts_with(start))
}

fn number_after(text: &str, phrase: &str) -> Option<u64> {
    let rest = text.split_once(phrase)?.1;
    rest[..rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len())].parse().ok()
}

/// Returns whether the cited line of this repository makes the call.
fn is_in_source(call: &Json) -> bool {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(call["file"].as_str().unwrap());
    let source = std::fs::read_to_string(path).unwrap();
    let line = source.lines().nth(usize::try_from(call["line"].as_u64().unwrap()).unwrap() - 1).unwrap();
    let method = call["method"].as_str().unwrap();
    line.contains(&format!("{method}(")) || method == "reply" && line.contains("refuse(")
}

#[test]
fn explanations_of_injected_bugs_agree_with_their_traces() {
    let recorded = include_str!("../../../experiment/tests/data/injected_bugs.txt");
    let mutants = Mutant::all();
    let mut checked = BTreeMap::new();
    let mut errors = Vec::new();
    let mut runs = 0;
    for row in recorded.lines().step_by(if runs_all_cases() { 1 } else { 4 }) {
        let [id, mode, seed] = row.split(' ').collect::<Vec<_>>()[..] else { panic!("{row}") };
        let bug = mutants.iter().find(|mutant| mutant.id() == id).unwrap().weakening.name;
        let arguments = format!("full-{mode}-{seed}+{bug} --seed {seed}");
        let Some(explained) = Explained::of(&arguments) else { continue };
        runs += 1;
        errors.extend(explained.check(&mut checked).err().map(|error| format!("{arguments}: {error}")));
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
    assert!(runs >= 10 && checked.len() >= 12, "{runs} runs, {checked:?}");
}

#[test]
fn a_stall_is_explained_by_the_last_progress_and_one_cycle() {
    let explained = Explained::of("chaos1-chain-1+chain-sent-list-not-resent --seed 1").unwrap();
    let mut checked = BTreeMap::new();
    explained.check(&mut checked).unwrap();
    assert!(checked["last progress"] > 0 && checked["repeats"] > 0, "{checked:?}");

    // The check can fail: no node crashes in the step that the first event cites.
    let mut forged = explained;
    let event =
        forged.failure["events"].as_array_mut().unwrap().iter_mut().find(|event| event["node"].is_string());
    event.unwrap()["text"] = "n2 crashes".into();
    assert!(forged.check(&mut checked).unwrap_err().starts_with("crash"));
}

#[test]
fn a_slow_run_shows_one_instant_and_the_continuing_loss() {
    let arguments = "--strategy vr --loss 0.4 --chaos=1 --seed 119";
    let explained = Explained::of(arguments).unwrap();
    explained.check(&mut BTreeMap::new()).unwrap();
    assert!(explained.failure["sentences"].to_string().contains("Messages were still being lost"));
    assert!(!explained.failure.to_string().contains("cannot reach"));
}

#[test]
fn the_start_of_a_partial_trace_is_not_an_event() {
    let output = anachron("run full-single-leader-synchronous-0+sl-old-primary-not-fenced --seed 0 --set duration=400s --width 500").run();
    let output = output.assert_stdout_has("are not traced").assert_stdout_has("the full trace starts");
    assert!(!output.stdout.contains("appends entries 1 to"), "{}", output.stdout);
}

#[test]
fn a_broken_guarantee_has_its_own_counterexample() {
    let output = anachron("run chaos1-multi-leader-causal-0+lamport-not-merged-on-receive --seed 0").run();
    let output = output.assert_stdout_has("GUARANTEE VIOLATED: causal").assert_stdout_has("session order");
    assert!(!output.stdout.contains("stale read"), "{}", output.stdout);
}

#[test]
fn built_in_source_is_cited_on_request() {
    for run in ["run chaos1-chain-1+chain-sent-list-not-resent --seed 1", "run lost-acked-write-on-failover"]
    {
        let [brief, verbose] = ["", "-v"].map(|flag| anachron(&format!("{run} {flag}")).run().stdout);
        assert!(!brief.contains(".rs:") && verbose.contains("crates/replication/src/"), "{verbose}");
    }
}
