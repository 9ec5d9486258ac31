//! Checks each statement of a cause against what the protocols of [`relay`](super::relay) have really done.

use std::sync::atomic::AtomicBool;

use anachron::runs::{Report, Runner};
use anachron::scenarios::Source;
use anachron::strategy::{NodeId, StrategyEntry, Value, entry};
use serde_json::{Value as Json, json};

use super::relay::{DEEDS, Deed, Design, PROTOCOL, Relay, Reports};

static STRATEGIES: [StrategyEntry; 1] = [entry::<Relay>("relay")];

/// The clauses about the network and the faults, which the protocols cannot see. Other tests compare them with the trace.
const OTHER_CLAUSES: [&str; 10] = [
    "a message f* was *",
    "messages from * were *",
    "* crashed at *",
    "* restarted at *",
    "fault: *",
    "since * was called, *",
    "the last was sent by *",
    "it had not been sent again by *",
    "that update had not completed",
    "* received `*` from *",
];

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 40) % bound
    }

    fn node(&mut self) -> String {
        format!("n{}", 1 + self.below(3))
    }

    fn design(&mut self) -> Design {
        let [forwards_reads, has_stale_cache, confirms, applies_late, syncs_rarely] = bits(self.below(32));
        Design { forwards_reads, has_stale_cache, confirms, applies_late, syncs_rarely }
    }

    /// Returns a scenario that alternates writes of distinct values with reads, and has up to one fault.
    fn scenario(&mut self) -> Json {
        let (mut writes, mut reads) = (Vec::new(), Vec::new());
        for round in 1..=4 {
            writes.push(json!({"at": millis(100 * round), "f": "write", "arg": round, "node": self.node()}));
            reads.push(
                json!({"at": millis(100 * round + 30 + self.below(50)), "f": "read", "node": self.node()}),
            );
        }

        let at = 100 * (1 + self.below(4));
        let fault = match self.below(4) {
            0 => None,
            1 => Some(
                json!({"at": millis(at), "until": millis(at + 20), "cut": {"from": "n1", "to": ["n2", "n3"]}}),
            ),
            _ => Some(
                json!({"at": millis(at + 22), "crash": {"nodes": self.node(), "restart": millis(at + 25)}}),
            ),
        };
        json!({
            "strategy": {"name": "relay"}, "cluster": {"nodes": 3}, "duration": "600ms", "faults": Vec::from_iter(fault),
            "clients": [{"name": "A", "operations": writes}, {"name": "B", "operations": reads}],
        })
    }
}

fn millis(count: u64) -> String {
    format!("{count}ms")
}

fn bits(number: u64) -> [bool; 5] {
    [0, 1, 2, 3, 4].map(|bit| number >> bit & 1 == 1)
}

/// Returns the parts of a text that the asterisks of a pattern stand for.
fn parts<'t>(text: &'t str, pattern: &str) -> Option<Vec<&'t str>> {
    let mut literals = pattern.split('*');
    let mut rest = text.strip_prefix(literals.next()?)?;
    let mut found = Vec::new();
    for literal in literals {
        let (part, after) = if literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
        found.push(part);
        rest = after;
    }
    rest.is_empty().then_some(found)
}

fn node(name: &str) -> NodeId {
    NodeId(name[1..2].parse::<u16>().unwrap() - 1)
}

/// What had really happened by the time of one line of a cause.
struct Truth<'a> {
    deeds: &'a [(i64, NodeId, Deed)],
    /// The text of the whole cause, which says once what each labelled operation writes.
    cause: &'a str,
    now: i64,
    /// The node that the line starts with, if it starts with one.
    subject: Option<NodeId>,
}

impl Truth<'_> {
    fn deeds_of(&self, node: NodeId) -> impl DoubleEndedIterator<Item = &Deed> {
        let own = self.deeds.iter().filter(move |(at, actor, _)| *at <= self.now && *actor == node);
        own.map(|(.., deed)| deed)
    }

    fn has(&self, name: &str, deed: fn(Value) -> Deed, operation: &str) -> bool {
        self.deeds_of(node(name)).any(|other| *other == deed(self.written(operation)))
    }

    /// Returns the value of `op2`, `op2 (write x=5)` or ``A's `write x=5` ``.
    fn written(&self, operation: &str) -> Value {
        let label = operation.split(' ').next().unwrap();
        let description = self.cause.split_once(&format!("{label} (")).map_or(operation, |(_, rest)| rest);
        let digit = description.split_once("write x=").expect(operation).1;
        Value::Integer(digit[..1].parse().unwrap())
    }

    fn copy(&self, node: NodeId) -> Option<&Value> {
        self.deeds_of(node).rev().find_map(|deed| match deed {
            Deed::Applied(value) => Some(Some(value)),
            Deed::Recovered(_) => Some(None),
            _ => None,
        })?
    }

    fn is_on_disk(&self, name: &str, operation: &str) -> bool {
        let mut deeds = self.deeds_of(node(name)).rev();
        let recovered = deeds.find(|deed| matches!(deed, Deed::Recovered(_)));
        matches!(recovered, Some(Deed::Recovered(values)) if values.contains(&self.written(operation)))
    }

    fn others(name: &str) -> impl Iterator<Item = &'static str> {
        ["n1", "n2", "n3"].into_iter().filter(move |other| *other != name)
    }

    /// Returns whether a clause is true, or `None` if it has an unknown form.
    fn check(&self, clause: &str) -> Option<bool> {
        let about_responses = self.about_read(clause).or_else(|| self.about_acknowledgement(clause));
        about_responses.or_else(|| self.about_arrival(clause)).or_else(|| self.about_copy(clause))
    }

    fn about_read(&self, clause: &str) -> Option<bool> {
        let [name, rest] = parts(clause, "* served *")?[..] else { return None };
        let Some(Deed::Served(source)) = self.deeds_of(node(name)).next_back() else { return Some(false) };
        Some(match rest.split_once(" from the copy on ") {
            Some((_, other)) => *source == Some(node(other)),
            None => !rest.contains(" from its own copy") || *source == Some(node(name)),
        })
    }

    fn about_acknowledgement(&self, clause: &str) -> Option<bool> {
        let [name, rest] = parts(clause, "* acknowledged *")?[..] else { return None };
        Some(match rest.split_once(" after ") {
            Some((_, holders)) => {
                let (names, verb) = holders.split_once(" had ")?;
                let deed = || if verb == "logged it" { Deed::Logged } else { Deed::Received };
                names.split(" and ").all(|other| self.has(other, deed(), rest))
            }
            None if rest.ends_with(" before it had reached another node") => {
                Self::others(name).all(|other| !self.has(other, Deed::Received, rest))
            }
            None if rest.ends_with(" when it was in no other node's log") => {
                Self::others(name).all(|other| !self.has(other, Deed::Logged, rest))
            }
            None => self.has(name, Deed::Received, rest),
        })
    }

    fn about_arrival(&self, clause: &str) -> Option<bool> {
        let denial =
            parts(clause, "* had not reached * yet, *").or_else(|| parts(clause, "no node had sent * to *"));
        if let Some([operation, name, ..]) = denial.as_deref() {
            return Some(!self.has(name, Deed::Received, operation));
        }
        if let Some([operation, name]) = parts(clause, "* was not in *'s log").as_deref() {
            return Some(!self.has(name, Deed::Logged, operation));
        }
        if let Some([name, operation, ..]) = parts(clause, "* sent * to *, but *").as_deref() {
            return Some(self.has(name, Deed::Received, operation.trim_start_matches("a message about ")));
        }
        if let Some([name, operation, _]) = parts(clause, "* had * at index *").as_deref() {
            let is_unapplied = self.copy(node(name)) != Some(&self.written(operation));
            // These protocols commit an entry as they log it.
            return Some(
                self.has(name, Deed::Logged, operation) && is_unapplied && !clause.contains("commit index"),
            );
        }

        let [name, rest] = parts(clause, "* received *")?[..] else { return None };
        let (operation, _) = rest.trim_start_matches("a message about ").split_once("but had not ")?;
        Some(self.has(name, Deed::Received, operation.trim_end_matches([',', ' '])))
    }

    fn about_copy(&self, clause: &str) -> Option<bool> {
        if let Some([value]) = parts(clause, "its own copy held *").as_deref() {
            let held = self.copy(self.subject?).map_or("no written value".to_owned(), ToString::to_string);
            return Some(held == *value);
        }
        if let Some([name, operation]) = parts(clause, "*'s copy had not held the value of *").as_deref() {
            let value = self.written(operation);
            let has_held = |&(now, ..): &(i64, NodeId, Deed)| {
                now <= self.now && Truth { now, ..*self }.copy(node(name)) == Some(&value)
            };
            return Some(!self.deeds.iter().any(has_held));
        }
        let lack = parts(clause, "*'s copy did not hold the value of *")
            .or_else(|| parts(clause, "* restarted, and its copy did not hold the value of *"));
        if let Some([name, operation]) = lack.as_deref() {
            return Some(self.copy(node(name)) != Some(&self.written(operation)));
        }
        if let Some([name, operation, _]) = parts(clause, "* restarted without *, after a crash *").as_deref()
        {
            return Some(!self.is_on_disk(name, operation));
        }
        if let Some([name, operation]) =
            parts(clause, "* restarted, and * was no longer in its log").as_deref()
        {
            return Some(self.has(name, Deed::Logged, operation));
        }
        if let Some([name, _]) = parts(clause, "* restarted, which *").as_deref() {
            return Some(self.copy(node(name)).is_none());
        }
        if let Some([name, old, new]) = parts(clause, "* overwrote * with *").as_deref() {
            return Some(
                self.has(name, Deed::Applied, old) && self.copy(node(name)) == Some(&self.written(new)),
            );
        }
        if let Some([name, _, new]) = parts(clause, "* last changed x here, from * to *").as_deref() {
            return Some(self.copy(node(name)).map_or("nothing".to_owned(), ToString::to_string) == *new);
        }
        parts(clause, "n* sent `*` about * to *").map(|_| true)
    }
}

/// Runs a scenario under a protocol, and passes on its report with the deeds of that run.
fn with_run<T>(
    scenario: &str,
    protocol: (Design, Reports),
    inspect: impl FnOnce(&Report<'_>, &[(i64, NodeId, Deed)]) -> T,
) -> T {
    PROTOCOL.set(protocol);
    DEEDS.take();
    let mut source = Source::parse(scenario).unwrap();
    source.strategies = &STRATEGIES;
    let interrupt = AtomicBool::new(false);
    let report = Runner::new(&source, source.variant(None).unwrap()).unwrap().run(&interrupt).unwrap();

    // A run may be repeated to record its trace, and time starts again in each repetition.
    let deeds = DEEDS.take();
    inspect(&report, deeds.chunk_by(|earlier, later| earlier.0 <= later.0).next().unwrap())
}

/// Returns each clause of a run's cause, and whether it is true.
fn judge(report: &Report<'_>, deeds: &[(i64, NodeId, Deed)]) -> Vec<(String, Option<bool>)> {
    let records: Vec<Json> = report.json_details().map(|line| serde_json::from_str(&line).unwrap()).collect();
    let lines: Vec<&Json> =
        records.iter().filter_map(|record| record["story"].as_array()).flatten().collect();
    let cause = &lines.iter().map(|line| line["text"].as_str().unwrap()).collect::<Vec<_>>().join("\n");

    let mut verdicts = Vec::new();
    for line in lines {
        let text = line["text"].as_str().unwrap().split(" [").next().unwrap();
        let subject = parts(text, "n* *").filter(|parts| parts[0].len() == 1).map(|_| node(text));
        let truth = Truth { deeds, cause, now: line["at_ns"].as_i64().unwrap(), subject };
        let clauses =
            text.split("; ").filter(|clause| OTHER_CLAUSES.iter().all(|form| parts(clause, form).is_none()));
        verdicts.extend(clauses.map(|clause| (clause.to_owned(), truth.check(clause))));
    }
    verdicts
}

#[test]
fn false_statements_are_noticed() {
    let value = Value::Integer(2);
    let deeds =
        [(1, NodeId(1), Deed::Received(value.clone())), (2, NodeId(1), Deed::Served(Some(NodeId(0))))];
    let truth = Truth { deeds: &deeds, cause: "op2 (write x=2)", now: 2, subject: None };
    for (statement, forgery) in [
        ("n2 served op3 from the copy on n1", "n2 served op3 from its own copy"),
        ("op2 had not reached n3 yet, 1 ms after", "op2 had not reached n2 yet, 1 ms after"),
        ("op2 was not in n2's log", "n1 acknowledged op2 (write x=2) before it had reached another node"),
    ] {
        assert_eq!([truth.check(statement), truth.check(forgery)], [Some(true), Some(false)], "{statement}");
    }
}

#[test]
fn the_step_that_computed_a_relayed_result_is_shown() {
    let scenario = r#"{"strategy": {"name": "relay"}, "cluster": {"nodes": 3}, "duration": "400ms", "clients": [
        {"name": "A", "node": "n2", "operations": [{"at": "0ms", "f": "write", "arg": 1}, {"at": "200ms", "f": "write", "arg": 2}]},
        {"name": "B", "node": "n2", "operations": [{"at": "100ms", "f": "read"}, {"at": "300ms", "f": "read"}]}
    ]}"#;
    for subset in 0..64 {
        let confirms = subset >= 32;
        let design = Design { forwards_reads: true, has_stale_cache: true, confirms, ..Design::default() };
        let [log, commit_index, about, entries, term] = bits(subset);
        let reports = Reports { log, commit_index, about, entries, term };
        let text = with_run(scenario, (design, reports), |report, _| report.to_string());

        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains("send `Result(B's 2nd request"), "{reports:?}\n{text}");
        assert!(
            !words.contains("from its own copy") && !words.contains("had not reached"),
            "{reports:?}\n{text}"
        );
    }
}

mod slow {
    use super::*;

    #[test]
    fn no_statement_of_a_cause_contradicts_what_the_protocol_did() {
        let (mut statements, mut errors) = (0, Vec::new());
        for seed in 0..320 {
            let random = &mut Random(seed);
            let [log, commit_index, about, entries, term] = bits(seed);
            let protocol = (random.design(), Reports { log, commit_index, about, entries, term });
            for (clause, verdict) in with_run(&random.scenario().to_string(), protocol, judge) {
                statements += 1;
                if verdict != Some(true) {
                    errors.push(format!(
                        "seed {seed}, {}: {clause}",
                        verdict.map_or("unknown form", |_| "false")
                    ));
                }
            }
        }

        assert!(errors.is_empty(), "{} of {statements} statements:\n{}", errors.len(), errors.join("\n"));
        assert!(statements >= 500, "{statements} statements");
    }
}
