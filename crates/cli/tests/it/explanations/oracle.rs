//! Checks a `failure` record against the trace file. A statement that the trace does not support is an error, even if its form is unknown.

use std::collections::BTreeSet;
use std::ops::Range;

use anachron::strategy::VirtualTime;
use anachron_report::number::thousands;
use serde_json::Value as Json;

use super::clauses::{self, CUT, count_clauses, counted, label, list};
use super::trace::{NodeState, Trace, number, text};

const INPUTS: [&str; 12] = [
    "delivered",
    "lost",
    "call",
    "timer",
    "operator",
    "synced",
    "crashed",
    "booted",
    "paused",
    "resumed",
    "fault-begins",
    "fault-ends",
];

/// Returns the number of statements, or the first one that is unsupported. The first sentence is the finding itself.
pub(super) fn check(failure: &Json, trace: &Trace) -> Result<usize, String> {
    let events = failure["events"].as_array().unwrap();
    if events.is_empty() || events.len() > 15 || !events.is_sorted_by_key(|event| number(&event["at_ns"])) {
        return Err(format!("{} events", events.len()));
    }

    let mut statements = 0;
    let mut confirm = |prose: &str, readings: Vec<Vec<String>>| {
        let results = readings.iter().map(|clauses| count_clauses(prose, clauses));
        let best = results.min_by_key(|result| result.err().map(str::len)).unwrap_or(Err(prose));
        statements += best.map_err(|rest| format!("unsupported: {rest}\n         in: {prose}"))?;
        Ok::<_, String>(())
    };
    for event in events {
        confirm(text(&event["text"]), readings(trace, event))?;
    }
    for state in failure["states"].as_array().unwrap() {
        confirm(text(&state["text"]), vec![of_state(trace, text(&state["node"]), text(&state["text"]))])?;
    }
    // The sentences of a guarantee are the checker's, which has its own tests.
    if !text(&failure["headline"]).starts_with("Guarantee") {
        for sentence in failure["sentences"].as_array().unwrap().iter().skip(1).map(text) {
            let readings = vec![
                of_evidence(trace, sentence),
                of_checkpoints(trace, sentence),
                of_broken_promise(trace, events),
            ];
            confirm(sentence, readings)?;
        }
    }
    Ok(statements)
}

fn time(nanoseconds: u64) -> String {
    let rounded =
        if nanoseconds < 1_000_000 { nanoseconds } else { (nanoseconds + 50_000) / 100_000 * 100_000 };
    VirtualTime(rounded).to_string()
}

/// Returns the true clauses for each part of the trace that a line may describe.
fn readings(trace: &Trace, line: &Json) -> Vec<Vec<String>> {
    let is_input = |event: &Json| INPUTS.contains(&text(&event["what"]));
    let first = trace.events.partition_point(|event| number(&event["at_ns"]) < number(&line["at_ns"]));
    let now =
        trace.events.iter().enumerate().skip(first).take_while(|(_, event)| event["at_ns"] == line["at_ns"]);

    let mut readings = Vec::new();
    for (start, input) in now.filter(|(_, event)| is_input(event)) {
        if input["what"] == "fault-begins" {
            let mut rest = trace.events[start..].iter().chain(&trace.later);
            let end = rest.find(|end| end["what"] == "fault-ends" && end["fault"] == input["fault"]);
            let fault = format!("fault: {}{CUT}", text(&input["label"]));
            let until = end.map(|end| format!("{fault} (until {})", time(number(&end["at_ns"]))));
            readings.push(until.into_iter().chain([fault]).collect());
        } else if input["step"] == line["step"] {
            let effects = trace.events[start + 1..]
                .iter()
                .take_while(|event| event["step"] == input["step"] && !is_input(event));
            readings.push(of_step(trace, start..start + 1 + effects.count(), text(&line["text"])));
        }
    }
    readings
}

fn of_step(trace: &Trace, step: Range<usize>, prose: &str) -> Vec<String> {
    let events = &trace.events[step.clone()];
    let input = &events[0];
    let node = trace.actor(input);
    let is_boot = input["what"] == "booted";
    let before = trace.state(node, step.start);
    let after = trace.state(node, step.end);

    let mut all = clauses::of_outputs(trace, events);
    all.extend(clauses::of_status(trace, &before, &after, is_boot));
    all.extend(clauses::of_changes(node, &before, &after, is_boot));
    for effect in all.clone() {
        all.push(format!("{node} {effect}"));
        all.push(format!("{}{} {effect}", node[..1].to_uppercase(), &node[1..]));
    }
    all.extend(clauses::of_input(trace, step.start));

    if events[1..].iter().all(|event| event["what"] == "step-fact") {
        all.push("no visible reaction".to_owned());
    }
    let after_append = events.iter().skip_while(|event| event["what"] != "appended");
    let unsynced = after_append.filter(|event| event["what"] == "sent");
    all.extend(
        unsynced
            .map(|sent| format!("`{}` leaves before this step's records are synced", text(&sent["type"]))),
    );
    let mut earlier =
        trace.events[..step.start].iter().rev().take_while(|event| event["step"] == input["step"]);
    if input["what"] == "crashed" && earlier.any(|event| trace.actor(event) == node) {
        all.push("during its last step, whose calls may not all take effect".to_owned());
    }
    if !applies_update(trace, node, step.end) {
        all.push(format!("{node} applies no further update until at least {}", time(trace.end)));
    }
    let is_broken_promise = |event: &&Json| event["node"] == node && event["invariant"] == "Promise Keeping";
    if let Some(broken) = trace.events[step.start..].iter().find(is_broken_promise) {
        all.push("this step breaks the promise".to_owned());
        let is_promise = |event: &Json| {
            event["what"] == "sent"
                && event["from"] == node
                && text(&broken["text"]).contains(&format!("its {} to", text(&event["type"])))
        };
        // The message may first wait for a sync.
        let mut until_broken = trace.events[step.start..].iter().take_while(|&event| event != broken);
        all.extend(until_broken.any(is_promise).then(|| "this step makes the promise".to_owned()));
    }
    all.extend(of_repetitions(trace, step.start, prose));
    if prose.contains("the update is entry") {
        all.extend(of_committed_entries(trace, node, step.start, [&before, &after]));
    }
    all
}

/// Names the entries that a step has committed, and the earlier entries with the same command.
fn of_committed_entries(
    trace: &Trace,
    node: &str,
    position: usize,
    [before, after]: [&NodeState; 2],
) -> Vec<String> {
    let command = |entry: &str| entry.split(", term ").next().unwrap().to_owned();
    let changes = (0..position)
        .filter(|&earlier| trace.events[earlier]["node"] == node && trace.events[earlier]["what"] == "facts");
    let history: Vec<NodeState> = changes.map(|earlier| trace.state(node, earlier + 1)).collect();

    let mut all = Vec::new();
    for index in before.commit + 1..=after.commit {
        let name = format!("entry {index}");
        let Some(entry) = after.facts.get(&name).or(before.facts.get(&name)) else { continue };
        all.push(format!("the update is {name}: `{entry}{CUT}`"));

        let facts = history.iter().flat_map(|state| &state.facts);
        let twins = facts.filter(|&(other, value)| *other != name && command(value) == command(entry));
        all.extend(twins.map(|(other, _)| format!("the same operation was also {other}")));
    }
    all
}

/// Compares two nodes' last states with each commit index that a sentence names.
fn of_checkpoints(trace: &Trace, prose: &str) -> Vec<String> {
    let indices =
        prose.split("commit index ").skip(1).map(|rest| rest.split([',', '.']).next()?.parse::<u64>().ok());
    let indices: Vec<u64> = indices.flatten().collect();
    let Some((&index, &agreed)) = indices.first().zip(indices.last()) else { return Vec::new() };
    let nodes: Vec<&str> = prose.split([' ', ',']).filter(|word| trace.is_node(word)).collect();
    let values = |node: &str, index: u64| {
        let is_own = |&position: &usize| trace.events[position]["node"] == node;
        let mut roles = (0..trace.events.len())
            .filter(is_own)
            .filter(|&position| trace.events[position]["what"] == "role");
        let last = roles.rfind(|&position| trace.events[position]["commit"] == index)?;
        let step = &trace.events[last]["step"];
        let end = (last..trace.events.len()).find(|&position| trace.events[position]["step"] != *step);
        let mut facts = trace.state(node, end.unwrap_or(trace.events.len())).facts;

        let changes = trace.all("facts").flat_map(|facts| facts["state"].as_array().unwrap());
        let keys: BTreeSet<&str> = changes
            .filter(|change| change["property"] == "value")
            .map(|change| text(&change["key"]))
            .collect();
        facts.retain(|name, _| keys.contains(name.as_str()));
        Some(facts)
    };

    let mut all = vec![format!("At commit index {index}")];
    if let [first, second] = nodes[..] {
        let is_same = values(first, agreed).is_some() && values(first, agreed) == values(second, agreed);
        all.extend(is_same.then(|| format!("They agreed at commit index {agreed}")));
        all.push(format!("{first} and {second} have applied different updates"));
    }
    for node in nodes {
        let facts = values(node, index).unwrap_or_default();
        let absent =
            prose.split(&format!("{node} has no ")).nth(1).and_then(|rest| rest.split([',', '.']).next());
        let absent = absent.filter(|key| !facts.contains_key(*key)).map(|key| format!("{node} has no {key}"));
        let stored = facts.iter().map(|(key, value)| format!("{node} has {key} = {value}{CUT}"));
        all.extend(stored.chain(absent).flat_map(|clause| [format!("but {clause}"), clause]));
    }
    all
}

/// Lists the changes of the step that is marked as breaking a promise.
fn of_broken_promise(trace: &Trace, lines: &[Json]) -> Vec<String> {
    let Some(line) = lines.iter().find(|line| text(&line["text"]).contains("this step breaks the promise"))
    else {
        return Vec::new();
    };
    let node = text(&line["node"]);
    let is_in_step = |event: &Json| event["step"] == line["step"] && event["node"] == node;
    let start = trace.events.iter().position(is_in_step).unwrap();
    let end = trace.events.iter().rposition(is_in_step).unwrap() + 1;
    let (before, after) = (trace.state(node, start), trace.state(node, end));

    let mut changes = Vec::new();
    changes.extend(
        (before.term != after.term)
            .then(|| format!("{} (was {})", trace.term(after.term), trace.term(before.term))),
    );
    for name in before
        .facts
        .keys()
        .chain(after.facts.keys())
        .filter(|&name| before.facts.get(name) != after.facts.get(name))
    {
        let old = before.facts.get(name).map(|old| format!(" (was {old}{CUT})")).unwrap_or_default();
        changes.push(match after.facts.get(name) {
            Some(new) => format!("{} = {new}{CUT}{old}", label(name)),
            None => format!("no {}{old}", label(name)),
        });
    }

    let opening = if trace.events[start]["what"] == "booted" {
        format!("What {node} recovers differs from what it had")
    } else {
        format!("The step that breaks the promise changes {node}")
    };
    let mut all: Vec<String> = changes.iter().map(|change| format!("{opening}: {change}")).collect();
    let is_unchanged =
        changes.iter().all(|change| change.contains("leader") || change.contains("match index"));
    all.extend(is_unchanged.then(|| {
        format!("The step that breaks the promise changes no term, entry or value that {node} reports")
    }));
    all.extend(changes);
    all
}

/// Returns whether a node commits an entry or changes a value from `position` on, other than by restarting.
fn applies_update(trace: &Trace, node: &str, position: usize) -> bool {
    let mut commit = trace.state(node, position).commit;
    let mut boot = &Json::Null;
    for event in trace.events[position..].iter().filter(|event| event["node"] == node) {
        if event["what"] == "booted" {
            boot = &event["step"];
        }
        let stores =
            event["state"].as_array().into_iter().flatten().any(|change| change["property"] == "value");
        if event["step"] != *boot && (stores || number(&event["commit"]) > commit) {
            return true;
        }
        commit = event["commit"].as_u64().unwrap_or(commit);
    }
    false
}

/// Confirms a remark on repetitions: each named node has an input of the same type, one occurs at the named time, and there are at least as many.
fn of_repetitions(trace: &Trace, position: usize, prose: &str) -> Option<String> {
    let (start, rest) = prose.split_once(" similar event")?;
    let claimed: usize = start.rsplit(' ').next()?.replace(',', "").parse().ok()?;
    let (place, until) = rest.strip_suffix(']')?.split_once(", until ")?;
    let kind = |event: &Json| match text(&event["what"]) {
        "delivered" | "lost" => trace.message(event)["type"].to_string(),
        _ => text(&event["label"]).replace(|c: char| c.is_ascii_digit(), ""),
    };

    let input = &trace.events[position];
    let is_named = |node: &str| node.is_empty() || place.split([' ', ',']).any(|word| word == node);
    let later = trace.events[position + 1..].iter().filter(|event| event["what"] == input["what"]);
    let mut similar: Vec<&Json> =
        later.filter(|event| kind(event) == kind(input) && is_named(trace.actor(event))).collect();
    similar.truncate(similar.iter().rposition(|event| time(number(&event["at_ns"])) == until)? + 1);

    let is_actor = |word: &&str| !word.is_empty() && similar.iter().any(|event| trace.actor(event) == *word);
    let nodes: Vec<String> = place.split([' ', ',']).filter(is_actor).map(str::to_owned).collect();
    let place = if nodes.is_empty() { String::new() } else { format!(" on {}", list(&nodes)) };
    Some(format!("and {}{place}, until {until}", counted(claimed.min(similar.len()), "similar event")))
}

fn of_state(trace: &Trace, node: &str, prose: &str) -> Vec<String> {
    let state = trace.state(node, trace.events.len());
    let role = if state.role.is_empty() { "running" } else { &state.role };
    let mut all = vec![
        if state.is_down { "crashed" } else { role }.to_owned(),
        trace.term(state.term),
        format!("commit index {}", state.commit),
    ];
    all.extend(state.is_paused.then(|| "paused".to_owned()));
    all.extend(state.facts.iter().map(|(name, value)| format!("{} = {value}{CUT}", label(name))));

    let absent = prose.split("; ").filter_map(|part| part.strip_prefix("no ")).filter(|&name| name != "term");
    all.extend(
        absent
            .filter(|&absent| state.facts.keys().all(|name| label(name) != absent))
            .map(|name| format!("no {name}")),
    );

    let changes = trace.all("facts").flat_map(|facts| facts["state"].as_array().unwrap());
    let mut keys: BTreeSet<&str> =
        changes.filter(|change| change["property"] == "value").map(|change| text(&change["key"])).collect();
    keys.retain(|&key| state.facts.contains_key(key) && !prose.contains(&format!("; {key} = ")));
    all.push(counted(keys.len(), "more key"));
    all
}

/// Returns the true clauses of the kind that a sentence of evidence has.
fn of_evidence(trace: &Trace, prose: &str) -> Vec<String> {
    let nodes: BTreeSet<&str> = trace.all("booted").map(|boot| text(&boot["node"])).collect();
    let mut all = Vec::new();
    if prose.starts_with("When the replicas are compared") {
        let states: Vec<_> = nodes.iter().map(|node| trace.state(node, trace.events.len())).collect();
        for key in states.iter().flat_map(|state| state.facts.keys()) {
            for (node, state) in nodes.iter().zip(&states) {
                let has = match state.facts.get(key) {
                    Some(value) => format!("{node} has {key} = {}{CUT}", value.split(" at ").next().unwrap()),
                    None => format!("{node} has no {key}"),
                };
                all.extend([format!("When the replicas are compared, {has}"), format!("but {has}")]);
            }
        }
    }
    let last_entry = |node: &&str| {
        let names = trace.state(node, trace.events.len()).facts.into_keys();
        names.filter_map(|name| name.strip_prefix("entry ")?.parse::<u64>().ok()).max()
    };
    let longest = nodes.iter().filter_map(last_entry).max();
    for node in &nodes {
        if let Some(last) = last_entry(node).filter(|&last| Some(last) < longest) {
            all.push(format!("The log of {node} ends at entry {last}, but another node's is longer"));
        }
    }
    all.extend(of_conflict(trace, prose));
    all.extend(of_losses(trace, prose));
    all
}

/// Finds the first entry that differs between the logs that a sentence names.
fn of_conflict(trace: &Trace, prose: &str) -> Option<String> {
    let mut logs = Vec::new();
    for side in prose.split("as of ").skip(1) {
        let (at, rest) = side.split_once(", ")?;
        let node = rest.split(' ').next()?;
        let last = trace.events.iter().rposition(|event| time(number(&event["at_ns"])) == at)?;
        logs.push((format!("as of {at}, {node} has"), trace.state(node, last + 1).facts));
    }
    let [(first, ours), (second, theirs)] = &logs[..] else { return None };

    let indices: BTreeSet<u64> =
        ours.keys().filter_map(|name| name.strip_prefix("entry ")?.parse().ok()).collect();
    indices.into_iter().find_map(|index| {
        let entry = format!("entry {index}");
        let (ours, theirs) = ours.get(&entry).zip(theirs.get(&entry))?;
        let differs = ours.split(", term ").next() != theirs.split(", term ").next();
        differs.then(|| format!("The first entry whose command differs is {entry}: {first} `{ours}{CUT}`; {second} `{theirs}{CUT}`"))
    })
}

/// Counts the dropped messages among as many of the last ones as a sentence names.
fn of_losses(trace: &Trace, prose: &str) -> Option<String> {
    let (total, period) = prose.split_once(" of the ")?.1.split_once(" that the nodes exchanged from ")?;
    let since = period.split_once(" to ")?.0;
    let (amount, unit) = since.split_once(' ')?;
    let since_ms = amount.parse::<f64>().ok()? * if unit == "s" { 1e3 } else { 1.0 };

    let nodes: BTreeSet<&str> = trace.all("booted").map(|boot| text(&boot["node"])).collect();
    let is_internal = |sent: &Json| ["from", "to"].iter().all(|end| nodes.contains(text(&sent[end])));
    let mut sends = trace.all("sent").rev().filter(|sent| is_internal(sent));
    let first = sends.nth(total.replace(',', "").parse::<usize>().ok()? - 1)?;
    let [start, previous] = [first, sends.next()?].map(|sent| sent["at_ns"].as_f64().unwrap() / 1e6);
    let dropped = trace.all("lost").filter(|lost| {
        lost["why"] == "dropped"
            && is_internal(trace.message(lost))
            && number(&lost["message"]) >= number(&first["message"])
    });
    // The sentence rounds its times.
    (previous - 1.0..start + 1.0).contains(&since_ms).then(|| {
        format!(
            "Messages were still being lost: the network dropped {} of the {total} that the nodes exchanged from {since} to {}",
            thousands(dropped.count() as u64),
            time(trace.end)
        )
    })
}
