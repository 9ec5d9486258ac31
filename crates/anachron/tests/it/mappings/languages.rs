//! Random histories, as other languages serialize them, get the naive checker's verdict or name their ambiguity.

use std::collections::{BTreeMap, VecDeque};

use anachron::check::{Model, Report, Verdict};
use anachron_checker::{CheckOptions, naive};
use serde_json::{Value, json};

use super::checker;
use super::serializers::{Call, Kind, OPAQUE_ERROR, Serializer, UNLISTED_ERRORS, UNRELATED_ERRORS, choose};
use crate::results::stores::Rng;

const SEEDS: u64 = 3_000;

/// A model, and the operations from which a history is drawn.
const WORKLOADS: [(Model, &[Kind]); 5] = [
    (Model::KeyValue, &[Kind::Put, Kind::Get]),
    (Model::KeyValue, &[Kind::Put, Kind::Put, Kind::Get, Kind::Get, Kind::Delete]),
    (Model::KeyValue, &[Kind::Put, Kind::Get, Kind::Cas]),
    (Model::Queue, &[Kind::Enqueue, Kind::Dequeue]),
    (Model::Counter, &[Kind::Increment, Kind::Get]),
];

/// The state of every model. A history uses one part.
#[derive(Clone, Default)]
struct Store {
    register: Value,
    queue: VecDeque<Value>,
}

impl Store {
    fn apply(&mut self, call: &Call) -> Value {
        match call.kind {
            Kind::Get => return self.register.clone(),
            Kind::Dequeue => return self.queue.pop_front().unwrap_or_default(),
            Kind::Cas if self.register != call.expected => return json!(false),
            Kind::Put | Kind::Delete | Kind::Cas => self.register = call.argument.clone(),
            Kind::Enqueue => self.queue.push_back(call.argument.clone()),
            Kind::Increment => self.register = json!(self.register.as_i64().unwrap() + 1),
        }
        json!((call.kind == Kind::Cas).then_some(true))
    }
}

/// Draws a history of a store that sometimes falls back to an earlier state, and may serve no lookups at first.
fn draw_calls(rng: &mut Rng, model: Model, kinds: &[Kind], serializer: &Serializer) -> Vec<Call> {
    let mut values = if serializer.zero == 0 {
        vec![json!(1), json!(2), json!(3)]
    } else {
        vec![json!("a"), json!("b"), json!(choose(rng, &["c", "ok", "done", "pending", "failed", "timeout"]))]
    };
    values.extend(serializer.can_store_zero().then(|| serializer.zero.clone()));

    let register = json!((model == Model::Counter).then_some(0));
    let mut states = vec![Store { register, ..Store::default() }];
    let outage_steps = if serializer.can_time_out() && rng.below(4) == 0 { 2 + rng.below(4) } else { 0 };
    let outage_error = choose(rng, &UNLISTED_ERRORS);
    let mut calls = Vec::new();
    for step in 1..=3 + rng.below(22) {
        let kind = choose(rng, kinds);
        let argument = match kind {
            Kind::Put | Kind::Cas | Kind::Enqueue => choose(rng, &values),
            Kind::Increment => json!(1),
            _ => Value::Null,
        };
        let mut call = Call {
            kind,
            argument,
            expected: if kind == Kind::Cas { choose(rng, &values) } else { Value::Null },
            result: Value::Null,
            start: 10 * step + 10 - rng.below(9),
            end: 10 * step + 11 + rng.below(9),
            timed_out: serializer.can_time_out() && rng.below(8) == 0,
            error: choose(rng, &UNRELATED_ERRORS),
        };

        if step <= outage_steps && call.is_lookup() {
            (call.timed_out, call.error) = (true, outage_error);
        }

        let is_faulty = rng.below(6) == 0;
        let mut store = if is_faulty { choose(rng, &states) } else { states[states.len() - 1].clone() };
        if !call.timed_out {
            call.result = store.apply(&call);
        } else if rng.below(2) == 0 {
            store.apply(&call);
        }
        states.push(store);
        calls.push(call);
    }
    calls
}

/// Returns whether the lookups that `have_error` all ended before the first one found a value, which was written by then.
fn is_outage(calls: &[Call], have_error: impl Fn(&Call) -> bool) -> bool {
    let end = calls.iter().filter(|call| have_error(call)).map(|call| call.end).max().unwrap_or(0);
    let Some(first) = calls.iter().filter(|call| call.found()).min_by_key(|call| call.end) else {
        return false;
    };
    first.end >= end && calls.iter().any(|call| call.start < end && call.argument == first.result)
}

/// Returns whether the misses of a history have a pattern: one follows a removal directly, or precedes every success.
fn misses_have_pattern(calls: &[Call]) -> bool {
    let has_nothing_to_find = |miss: &Call| {
        let successes =
            calls.iter().filter(|call| !call.timed_out && !call.is_miss() && call.result != false);
        let previous = successes.filter(|call| call.end < miss.start).max_by_key(|call| call.end);
        previous.is_none_or(|call| matches!(call.kind, Kind::Delete | Kind::Dequeue))
    };
    calls.iter().filter(|call| call.is_miss()).any(has_nothing_to_find) && !is_outage(calls, Call::is_miss)
}

/// Returns whether a history's opaque errors could be how a store that has lost a write reports a missing key.
fn outage_resembles_misses(calls: &[Call], serializer: &Serializer) -> bool {
    let has_error = |call: &Call| call.is_lookup() && serializer.has_opaque_error(call);
    // A false flag is not clearly a miss, because it may be a timeout too.
    let has_clear_miss = calls.iter().any(Call::is_miss) && !serializer.is_flag_an_answer();
    calls.iter().any(has_error) && !has_clear_miss && !is_outage(calls, has_error)
}

fn naive_verdict(calls: &[Call], model: Model) -> Verdict {
    let lines: String =
        calls.iter().enumerate().map(|(client, call)| call.to_native(client).to_string() + "\n").collect();
    let history = anachron_formats::parse(lines.as_bytes(), None).unwrap().history;
    match naive::linearization(&history, &CheckOptions::new(model)) {
        _ if calls.iter().all(|call| call.timed_out) => Verdict::Empty,
        Some(_) => Verdict::Pass,
        None => Verdict::Violation,
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Answer {
    Right,
    /// The headline says that the verdict depends on a reading.
    Qualified,
    /// The output quotes an error whose meaning nothing in the file suggests.
    Quoted,
    /// An error asks for a mapping.
    Refused,
    Wrong,
}

/// Returns the rules of each `--names` in the warnings about readings.
pub(super) fn offered_rules(report: &Report) -> Vec<String> {
    let warnings = report.notes().iter().filter(|note| note.starts_with("the verdict depends on"));
    let options = warnings.flat_map(|warning| warning.split("`--names ").skip(1));
    options.map(|rest| rest.split('`').next().unwrap().trim_matches('\'').replace(r"'\''", "'")).collect()
}

/// Checks a file, and returns the answer with the output that it is based on.
fn answer(text: &str, model: Model, expected: Verdict) -> (Answer, String) {
    // Reads alone do not show that an object is a counter.
    let checker =
        |rules: &str| if model == Model::Counter { checker(rules).model(model) } else { checker(rules) };
    let report = match checker("").check_str(text) {
        Ok(report) => report,
        Err(error) if error.to_string().contains("--names") => return (Answer::Refused, error.to_string()),
        Err(error) => return (Answer::Wrong, error.to_string()),
    };
    let output = report.to_string();
    if !output.lines().next().unwrap().contains("assuming") {
        let answer = match report.verdict() {
            verdict if verdict == expected => Answer::Right,
            _ if report.notes().iter().any(|note| note.contains(OPAQUE_ERROR)) => Answer::Quoted,
            _ => Answer::Wrong,
        };
        return (answer, output);
    }

    // The first flag of each warning keeps the verdict, and the second changes it. Neither is offered again.
    let offered = offered_rules(&report);
    let works = |(index, rules): (usize, &String)| {
        checker(rules).check_str(text).is_ok_and(|declared| {
            (declared.verdict() == report.verdict()) == (index % 2 == 0)
                && !offered_rules(&declared).contains(rules)
        })
    };
    let flags_work = !offered.is_empty() && offered.iter().enumerate().all(works);
    let passes_strictly =
        checker("").strict(true).check_str(text).is_ok_and(|report| report.verdict() == Verdict::Pass);
    (if flags_work && !passes_strictly { Answer::Qualified } else { Answer::Wrong }, output)
}

/// Returns whether the printed mapping leaves the verdict and the doubts as they are.
fn mapping_keeps_doubts(text: &str) -> bool {
    let Ok(report) = checker("").check_str(text) else { return true };
    let mapping = checker("").infer_mapping(text.as_bytes()).unwrap();
    checker(&mapping).check_str(text).is_ok_and(|mapped| {
        (mapped.verdict(), offered_rules(&mapped).len()) == (report.verdict(), offered_rules(&report).len())
    })
}

#[test]
fn no_guess_decides_the_verdict_on_a_serialized_history() {
    let mut counts: BTreeMap<Answer, u64> = BTreeMap::new();
    let mut violations = 0;
    let mut lost_doubts = Vec::new();
    for seed in 0..SEEDS {
        let rng = &mut Rng(seed);
        let (model, kinds) = choose(rng, &WORKLOADS);
        let zero = if model == Model::Counter { json!(0) } else { choose(rng, &[json!(0), json!("")]) };
        let serializer = Serializer::draw(rng, zero);
        let calls = draw_calls(rng, model, kinds, &serializer);
        if serializer.loses_answers(&calls) || serializer.hides_timeouts(&calls) {
            continue;
        }
        let (text, expected) = (serializer.write(&calls), naive_verdict(&calls, model));

        let (mut answer, output) = answer(&text, model, expected);
        let may_have_miss = serializer.miss.is_some() || outage_resembles_misses(&calls, &serializer);
        let doubts_unrelated_error = !may_have_miss && output.contains("not-found=");
        let overlooks_pattern = answer == Answer::Quoted && misses_have_pattern(&calls);
        if doubts_unrelated_error || overlooks_pattern {
            answer = Answer::Wrong;
        }
        if answer == Answer::Qualified && !mapping_keeps_doubts(&text) {
            lost_doubts.push(seed);
        }
        if answer >= Answer::Refused {
            println!(
                "=== {answer:?}: seed {seed}, expected {expected:?}, {serializer:?}\n{text}--\n{output}"
            );
        }
        *counts.entry(answer).or_default() += 1;
        violations += u64::from(expected == Verdict::Violation);
    }

    println!("{counts:?}, with {violations} violations and {} lost doubts", lost_doubts.len());
    assert!(counts.values().sum::<u64>() > SEEDS * 97 / 100, "{counts:?}");
    assert!(!counts.contains_key(&Answer::Wrong), "{counts:?}");
    assert!(lost_doubts.is_empty(), "the printed mapping changes the result of seeds {lost_doubts:?}");
    assert!(counts[&Answer::Right] > SEEDS * 2 / 3 && violations > SEEDS / 5, "{counts:?}");
}
