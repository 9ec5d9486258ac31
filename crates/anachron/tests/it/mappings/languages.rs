//! Random histories, as other languages serialize them, get the naive checker's verdict, at once or with an option that is offered.
//!
//! `ANACHRON_SEED` sets the first seed.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;

use anachron::check::{Checker, Model, Naming, Verdict};
use anachron_checker::{CheckOptions, naive};
use serde_json::{Value, json};

use super::serializers::{Call, Kind, Serializer, UNLISTED_ERRORS, UNRELATED_ERRORS, choose};
use super::{offered_rules, twins};
use crate::results::stores::Rng;

const SEEDS: u64 = 3_000;

/// Seeds of rare layouts that the others lack, such as a first record that is a timeout.
const RARE_SEEDS: [u64; 30] = [
    100_066, 100_233, 100_723, 100_799, 101_242, 101_544, 101_687, 101_713, 102_681, 202_772, 202_776,
    301_272, 301_962, 302_164, 302_488, 400_916, 401_449, 401_887, 600_022, 600_581, 600_680, 702_681,
    881_337, 941_965, 950_150, 970_990, 971_326, 972_222, 1_002_790, 1_031_782,
];

/// The length of the longest chain of options that is followed.
const MAX_OPTIONS: usize = 8;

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

fn naive_verdict(calls: &[Call], model: Model) -> Verdict {
    let lines: String =
        calls.iter().enumerate().map(|(client, call)| call.to_native(client).to_string() + "\n").collect();
    let history = anachron_formats::parse(lines.as_bytes(), None).unwrap().history;
    let is_observation = |call: &Call| !call.timed_out && (call.is_lookup() || call.kind == Kind::Cas);
    let has_only_failed_lookups = calls.iter().any(Call::is_lookup) && !calls.iter().any(is_observation);
    match naive::linearization(&history, &CheckOptions::new(model)) {
        _ if calls.iter().all(|call| call.timed_out) || has_only_failed_lookups => Verdict::Empty,
        Some(_) => Verdict::Pass,
        None => Verdict::Violation,
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Answer {
    Right,
    /// The file is refused, and the options that are offered lead to the right verdict.
    RightWithOption,
    /// The file is refused, and no option leads to the right verdict.
    DeadEnd,
    Wrong,
}

fn first_seed() -> u64 {
    std::env::var("ANACHRON_SEED").map_or(0, |text| text.parse().unwrap())
}

/// A file and the model that its user would name.
struct Case {
    text: String,
    model: Option<Model>,
}

impl Case {
    fn checker(&self, mapping: Naming) -> Checker {
        let checker = Checker::new().mapping(mapping);
        self.model.map_or(checker.clone(), |model| checker.model(model))
    }

    /// Follows every offered option to its end, adds each step to `log`, and returns the verdicts that are reached.
    fn follow(&self, options: &[String], log: &mut String) -> Vec<Verdict> {
        let parse =
            |rules: &String| rules.parse::<Naming>().unwrap_or_else(|error| panic!("{rules}: {error}"));
        let mapping = options.iter().fold(Naming::default(), |mapping, rules| mapping.merge(&parse(rules)));
        let error = match self.checker(mapping).check_str(&self.text) {
            Ok(report) => {
                writeln!(log, "{options:?}: {:?}", report.verdict()).unwrap();
                return vec![report.verdict()];
            }
            Err(error) => error,
        };
        writeln!(log, "{options:?}: {error}").unwrap();
        let is_ready = |rules: &String| !["FIELD", "WORD", "upsert"].iter().any(|word| rules.contains(word));
        let offered =
            offered_rules(&error).into_iter().filter(|rules| is_ready(rules) && !options.contains(rules));
        offered
            .filter(|_| options.len() < MAX_OPTIONS)
            .flat_map(|rules| self.follow(&[options, &[rules]].concat(), log))
            .collect()
    }

    /// Returns whether the printed mapping leaves the verdict, or its absence, as it is.
    fn mapping_keeps_result(&self) -> bool {
        let verdict =
            |mapping| self.checker(mapping).check_str(&self.text).ok().map(|report| report.verdict());
        let Ok(mapping) = self.checker(Naming::default()).infer_mapping(self.text.as_bytes()) else {
            return true;
        };
        verdict(mapping.parse().unwrap()) == verdict(Naming::default())
    }
}

/// Logs as real programs write them. Each has a legal and an illegal version.
const PROGRAMS: [&str; 39] = [
    // Whole operations with a status, beside fields that are named like the type of an event
    r#"{"process":0,"status":"ok","f":"write","value":1,"t0":1,"t1":2,"kind":"kv"}
{"process":1,"status":"ok","f":"read","result":«1|null»,"t0":3,"t1":4,"kind":"kv"}
{"event":"shutdown"}"#,
    r#"{"process":0,"status":"ok","type":"write","value":1,"t0":1,"t1":2}
{"process":1,"status":"ok","type":"read","result":«1|null»,"t0":3,"t1":4}"#,
    r#"{"process":0,"Status":"ok","f":"write","value":1,"t0":1,"t1":2}
{"process":1,"Status":"ok","f":"read","result":«1|null»,"t0":3,"t1":4}"#,
    // A compare-and-set over HTTP, with an unfamiliar name for the return time
    r#"{"client":0,"op":"cas","key":"k","expected":«5|null»,"new":1,"start":1,"t_back":2,"status":412}"#,
    // Numbered databases and tenants
    "client,op,db,key,value,start,end\n1,put,2,k,1,1,2\n2,get,3,k,«|1»,3,4\n",
    "client,op,tenant_id,key,value,start,end\n1,put,42,k,1,1,2\n2,get,42,k,1,3,4\n2,get,43,k,«|1»,5,6\n",
    "client,op,ns,key,value,start,end\n1,put,42,k,1,1,2\n2,get,42,k,1,3,4\n2,get,43,k,«|1»,5,6\n",
    // Completions alone, as Elle takes them, and events with other names for their type
    r#"{"process":0,"type":"ok","value":[["append",1,1]]}
{"process":1,"type":"ok","value":[["r",1,[«1|2»]]]}"#,
    r#"{"process":0,"status":"ok","value":[["append",1,1]]}
{"process":1,"status":"ok","value":[["r",1,[«1|2»]]]}"#,
    r#"{"process":0,"event":"ok","f":"write","value":1,"index":1}
{"process":0,"event":"ok","f":"read","result":«1|2»,"index":3}
{"process":0,"event":"invoke","f":"write","value":1,"index":0}
{"process":0,"event":"invoke","f":"read","index":2}"#,
    r#"{"process":"nemesis","status":"info","f":"start","value":null}
{"process":"nemesis","status":"info","f":"stop"}
{"process":0,"status":"invoke","f":"write","value":1}
{"process":0,"status":"ok","f":"write","value":1}
{"process":0,"status":"invoke","f":"read","value":null}
{"process":0,"status":"ok","f":"read","value":«1|2»}"#,
    // A table that is only read, and a latency that is named like a namespace
    "client,op,table,key,value,start,end\n1,put,a,k,1,1,2\n2,get,«b|a»,k,,3,4\n",
    "client,op,key,value,ns,start,end\n1,put,k,1,1234,1,2\n2,get,k,«1|2»,987,3,4\n",
    // Java's bounded queue
    r#"{"thread":1,"op":"offer","value":1,"result":true,"start":1,"end":2}
{"thread":1,"op":"offer","value":2,"result":«true|false»,"start":3,"end":4}
{"thread":2,"op":"poll","result":1,"start":5,"end":6}
{"thread":2,"op":"poll","result":2,"start":7,"end":8}"#,
    // Python, with the class of the exception, or with a word in the place of the value
    "client,op,value,exc_type,start,end\n1,put,1,,1,2\n1,put,2,«TimeoutError|»,3,4\n2,get,1,,5,6\n",
    "client,op,key,value,start,end\n1,put,a,1,1,2\n2,get,a,TIMEOUT,3,4\n2,get,a,«1|2»,5,6\n",
    // A cache
    r#"{"client":1,"op":"put","key":"a","value":0,"start":1,"end":2}
{"client":1,"op":"del","key":"a","start":3,"end":4}
{"client":2,"op":"get","key":"a","value":0,"hit":«false|true»,"start":5,"end":6}"#,
    // Node's `pino`
    r#"{"level":30,"time":1000,"pid":7,"client":1,"op":"set","key":"a","value":1,"durationMs":5}
{"level":30,"time":1100,"pid":7,"client":2,"op":"get","key":"a","value":«1|null»,"durationMs":5}"#,
    // SQL
    r#"{"client":1,"op":"write","key":"a","value":1,"rows_affected":1,"start":1,"end":2}
{"client":1,"op":"write","key":"a","value":2,"rows_affected":0,"start":3,"end":4}
{"client":2,"op":"read","key":"a","value":«1|2»,"start":5,"end":6}"#,
    // Rust, with serde's `Result`
    r#"{"id":1,"op":"put","key":"a","value":1,"result":{"Ok":null},"start":0,"end":5}
{"id":2,"op":"put","key":"a","value":2,"result":{"Err":"Timeout"},"start":6,"end":9}
{"id":3,"op":"get","key":"a","result":{"Ok":1},"start":10,"end":12}
{"id":4,"op":"put","key":"a","value":3,"result":{"Ok":null},"start":13,"end":14}
{"id":5,"op":"get","key":"a","result":{"Ok":«3|1»},"start":15,"end":16}"#,
    r#"{"task":1,"op":"write","key":"a","value":"x","reply":{"Ok":null},"t0":100,"t1":105}
{"task":2,"op":"write","key":"a","value":"y","reply":{"Err":"NotLeader"},"t0":106,"t1":109}
{"task":1,"op":"read","key":"a","reply":{"Ok":«"x"|null»},"t0":110,"t1":112}"#,
    r#"{"op":"write","key":"a","value":"x","res":{"Ok":null},"start":100,"end":105}
{"op":"write","key":"a","value":"y","res":{"Err":"NotLeader"},"start":106,"end":109}
{"op":"read","key":"a","res":{"Ok":"x"},"start":110,"end":112}
{"op":"read","key":"a","res":{"Ok":«"x"|null»},"start":113,"end":114}"#,
    // Go's `slog`
    r#"{"time":"2026-03-04T10:00:00Z","level":"INFO","msg":"op","worker":1,"op":"set","path":"/a","value":"1","start_us":10,"end_us":15}
{"time":"2026-03-04T10:00:00Z","level":"INFO","msg":"op","worker":2,"op":"set","path":"/b","value":"2","start_us":16,"end_us":19}
{"time":"2026-03-04T10:00:01Z","level":"INFO","msg":"op","worker":1,"op":"get","path":"/a","value":"«1|3»","start_us":20,"end_us":25}"#,
    // A shell script around `redis-cli`
    "pid\tcmd\tkey\tval\tout\tbefore\tafter\n7\tGET\tk\t\t(nil)\t1000\t1001\n7\tSET\tk\t5\tOK\t1002\t1003\n8\tGET\tk\t\t«5|(nil)»\t1004\t1005\n8\tGET\tk\t\t5\t1006\t1007\n",
    // Python's `csv`, with `requests`
    "thread,method,key,body,http,started,finished\n0,PUT,k,a,200,0.1,0.2\n1,PUT,k,b,«503|200»,0.3,0.4\n0,GET,k,a,200,0.5,0.6\n",
    // JavaScript, which omits `undefined`
    r#"{"client":"c1","action":"get","key":"k","startedAt":1,"finishedAt":2}
{"client":"c1","action":"set","key":"k","value":4,"startedAt":3,"finishedAt":4}
{"client":"c2","action":"get","key":"k","value":4,"startedAt":5,"finishedAt":6}
{"client":"c2","action":"get","key":"k",«"value":4,|»"startedAt":7,"finishedAt":8}"#,
    // C, with return codes and short names
    r#"{"tid":1,"op":"put","k":1,"v":7,"rc":0,"begin_ns":1,"end_ns":2}
{"tid":1,"op":"put","k":2,"v":8,"rc":0,"begin_ns":3,"end_ns":4}
{"tid":2,"op":"put","k":1,"v":9,"rc":-110,"begin_ns":5,"end_ns":6}
{"tid":1,"op":"get","k":1,"v":«7|8»,"rc":0,"begin_ns":7,"end_ns":8}"#,
    // Java, whose primitives are never `null`
    r#"{"threadId":1,"operation":"PUT","key":"k","value":0,"fetched":0,"found":false,"startNanos":1,"endNanos":2}
{"threadId":1,"operation":"PUT","key":"k","value":«0|4»,"fetched":0,"found":false,"startNanos":3,"endNanos":4}
{"threadId":2,"operation":"GET","key":"k","value":null,"fetched":0,"found":true,"startNanos":5,"endNanos":6}"#,
    // Several tables or accounts
    "client,op,table,key,value,start,end\n1,put,a,k,1,1,2\n1,put,b,k,2,3,4\n2,get,a,k,«1|2»,5,6\n",
    r#"{"client":1,"input":{"op":"put","shelf":"a/b","key":"c","value":1},"output":{},"start":1,"end":2}
{"client":1,"input":{"op":"put","shelf":"a","key":"c","value":2},"output":{},"start":3,"end":4}
{"client":1,"input":{"op":"put","shelf":"a","key":"b/c","value":3},"output":{},"start":5,"end":6}
{"client":2,"input":{"op":"get","shelf":"a/b","key":"c"},"output":{"value":«1|3»},"start":7,"end":8}"#,
    "client,op,account,value,start,end\n1,put,a,1,1,2\n1,put,b,2,3,4\n2,get,a,«1|2»,5,6\n",
    r#"{"process":0,"type":"invoke","f":"write","table":"a","value":[1,5]}
{"process":0,"type":"ok","f":"write","table":"a","value":[1,5]}
{"process":0,"type":"invoke","f":"write","table":"b","value":[1,6]}
{"process":0,"type":"ok","f":"write","table":"b","value":[1,6]}
{"process":1,"type":"invoke","f":"read","table":"a","value":[1,null]}
{"process":1,"type":"ok","f":"read","table":"a","value":[1,«5|6»]}"#,
    // A coarse clock, and an unfamiliar name for the client
    "tid,op,value,start,end\n7,put,1,1,2\n«8|7»,get,,2,3\n",
    // C's `__sync_val_compare_and_swap`
    r#"{"client":1,"op":"write","value":0,"start":1,"end":2}
{"client":1,"op":"cas","expected":0,"new":1,"result":«0|1»,"start":3,"end":4}
{"client":2,"op":"read","result":1,"start":5,"end":6}"#,
    // Go's `atomic.Add`, and Redis's sets
    "client,op,value,result,start,end\n1,add,2,2,1,2\n2,add,3,«5|3»,3,4\n",
    r#"{"client":1,"op":"sadd","member":1,"start":1,"end":2}
{"client":2,"op":"smembers","members":«[1]|[]»,"start":3,"end":4}"#,
    // Rust's enumerations and durations
    r#"{"client":1,"op":{"Put":{"key":"a","value":1}},"start":{"secs":1,"nanos":5},"end":{"secs":1,"nanos":9}}
{"client":2,"op":{"Get":{"key":"a"}},"result":«1|null»,"start":{"secs":2,"nanos":0},"end":{"secs":2,"nanos":9}}"#,
    // Protocol Buffers, which omit the client 0
    r#"{"clientId":1,"op":"put","value":1,"start":1,"end":2}
{"op":"get","value":«1|null»,"start":3,"end":4}"#,
    // A gRPC client
    r#"{"client":1,"rpc":"Put","key":"k","value":"a","grpc_code":"OK","sent_at":1,"end":2}
{"client":2,"rpc":"Put","key":"k","value":"b","grpc_code":"«Unavailable|OK»","sent_at":3,"end":4}
{"client":1,"rpc":"Get","key":"k","value":"a","grpc_code":"OK","sent_at":5,"end":6}"#,
];

#[test]
fn the_logs_of_real_programs_get_their_verdict_at_once_or_with_an_option() {
    let mut failures = String::new();
    for template in PROGRAMS {
        for (text, expected) in twins(template).into_iter().zip([Verdict::Pass, Verdict::Violation]) {
            let (case, mut log) = (Case { text, model: None }, String::new());
            if !case.follow(&[], &mut log).contains(&expected) {
                writeln!(failures, "expected {expected:?}\n{}\n{log}", case.text).unwrap();
            }
        }
    }
    assert!(failures.is_empty(), "{failures}");
}

#[test]
fn an_unanswered_operation_does_not_discard_the_result_of_another() {
    let template = r#"{"client":0,"op":"put","value":1,"start":1,"end":2}
{"client":1,"op":"get","result":«null|7»,"start":3,"end":9223372036854775807}
{"client":2,"op":"get","result":1,"start":3,"end":4}
{"client":3,"op":"cas","expected":5,"new":6,"start":3,"end":9223372036854775807}"#;
    let [unset, answered] = twins(template);

    assert_eq!(Checker::new().check_str(&unset).unwrap().verdict(), Verdict::Pass);
    let error = Checker::new().check_str(&answered).unwrap_err();
    assert!(offered_rules(&error).contains(&"unknown if end is 9223372036854775807".to_owned()), "{error}");
}

#[test]
fn an_outcome_that_cannot_be_an_answer_needs_no_return_time() {
    for text in [
        r#"{"client":0,"f":"write","arg":1,"call":1,"error":"connection refused","port":2379}"#,
        r#"{"client":0,"op":"get","key":"k","start":1,"outcome":"unknown","port":2379}"#,
        r#"{"client":0,"op":"get","key":"k","start":1,"status":"timeout","timeout_ms":5000}"#,
    ] {
        assert_eq!(Checker::new().check_str(text).unwrap().verdict(), Verdict::Empty, "{text}");
    }
}

#[test]
fn transactions_with_a_status_do_not_pass_without_their_times() {
    let text = r#"{"client":0,"status":"ok","value":[["w","x",1]],"t0":1,"t1":2}
{"client":1,"status":"ok","value":[["r","x",null]],"t0":3,"t1":4}"#;
    let error = Checker::new().check_str(text).unwrap_err();
    assert!(error.to_string().contains("expected a field `f`"), "{error}");
}

/// Adds a field to each record of JSON Lines or a table.
fn with_field(text: &str, name: &str, values: &[&str]) -> String {
    let mut lines = text.lines();
    if text.starts_with('{') {
        let add = |(line, value): (&str, &&str)| {
            let value = value.parse().unwrap_or_else(|_| json!(value));
            format!("{{\"{name}\":{value},{}\n", &line[1..])
        };
        return lines.zip(values).map(add).collect();
    }
    let header = format!("{name},{}\n", lines.next().unwrap());
    lines.zip(values).fold(header, |text, (line, value)| format!("{text}{value},{line}\n"))
}

mod slow {
    use super::*;

    #[test]
    fn no_guess_decides_the_verdict_on_a_serialized_history() {
        let mut counts: BTreeMap<Answer, u64> = BTreeMap::new();
        let mut violations = 0;
        let mut changed_by_mapping = Vec::new();
        let first = first_seed();
        let seeds = if test_support::runs_all_cases() || first > 0 { SEEDS } else { SEEDS / 8 };
        for seed in RARE_SEEDS.into_iter().filter(|_| first == 0).chain(first..first + seeds) {
            let rng = &mut Rng(seed);
            let (model, kinds) = choose(rng, &WORKLOADS);
            let zero = if model == Model::Counter { json!(0) } else { choose(rng, &[json!(0), json!("")]) };
            let serializer = Serializer::draw(rng, zero);
            let calls = draw_calls(rng, model, kinds, &serializer);
            if serializer.loses_answers(&calls) || serializer.hides_timeouts(&calls) {
                continue;
            }
            // Reads alone do not show that an object is a counter.
            let case =
                Case { text: serializer.write(&calls), model: (model == Model::Counter).then_some(model) };
            let expected = naive_verdict(&calls, model);

            let mut log = String::new();
            let verdicts = case.follow(&[], &mut log);
            let needs_option = case.checker(Naming::default()).check_str(&case.text).is_err();
            let answer = match (verdicts.contains(&expected), needs_option) {
                (true, false) => Answer::Right,
                (true, true) => Answer::RightWithOption,
                (false, true) => Answer::DeadEnd,
                (false, false) => Answer::Wrong,
            };
            if needs_option && !case.mapping_keeps_result() {
                changed_by_mapping.push(seed);
            }
            if answer >= Answer::DeadEnd {
                println!(
                    "=== {answer:?}: seed {seed}, expected {expected:?}, {serializer:?}\n{}--\n{log}",
                    case.text
                );
            }
            *counts.entry(answer).or_default() += 1;
            violations += u64::from(expected == Verdict::Violation);
        }

        println!("{counts:?}, with {violations} violations");
        assert!(counts.values().sum::<u64>() > seeds * 97 / 100, "{counts:?}");
        assert!(!counts.contains_key(&Answer::Wrong), "{counts:?}");
        assert!(!counts.contains_key(&Answer::DeadEnd), "{counts:?}");
        assert!(
            changed_by_mapping.is_empty(),
            "the printed mapping changes the result of seeds {changed_by_mapping:?}"
        );
        assert!(counts[&Answer::Right] > seeds * 2 / 5 && violations > seeds / 5, "{counts:?}");
    }

    #[test]
    fn tables_with_the_same_keys_are_separate_objects() {
        let mut failures = String::new();
        let mut verdicts = Vec::new();
        let seeds = test_support::cases(SEEDS / 30, SEEDS / 10);
        for seed in first_seed()..first_seed() + seeds {
            let rng = &mut Rng(seed);
            let (model, kinds) = choose(rng, &WORKLOADS[..3]);
            let zero = choose(rng, &[json!(0), json!("")]);
            let serializer = Serializer::draw(rng, zero);
            let tables = [(); 2].map(|()| draw_calls(rng, model, kinds, &serializer));
            let [first, second] = tables.each_ref().map(|calls| naive_verdict(calls, model));
            let is_numbered = rng.below(2) == 0;
            let names: Vec<&str> = tables
                .iter()
                .zip(if is_numbered { ["42", "43"] } else { ["users", "orders"] })
                .flat_map(|(calls, name)| vec![name; calls.len()])
                .collect();
            let later = tables[1].iter().map(|call| Call {
                start: call.start + 400,
                end: call.end + 400,
                ..call.clone()
            });
            let calls: Vec<Call> = tables[0].iter().cloned().chain(later).collect();
            if [first, second].contains(&Verdict::Empty)
                || serializer.loses_answers(&calls)
                || serializer.hides_timeouts(&calls)
            {
                continue;
            }
            let expected = if first == Verdict::Pass { second } else { first };
            verdicts.push(expected);

            // A usual name is recognized, and any other can be declared.
            let usual = (
                choose(
                    rng,
                    &["table", "bucket", "tenantId", "db_name", if is_numbered { "db" } else { "ns" }],
                ),
                None,
            );
            let declared = choose(rng, &["shelf", "zone", "realm"]);
            for (field, rule) in [usual, (declared, Some(format!("namespace={declared}")))] {
                let case = Case { text: with_field(&serializer.write(&calls), field, &names), model: None };
                let mut log = String::new();
                if !case.follow(rule.as_slice(), &mut log).contains(&expected) {
                    writeln!(failures, "=== seed {seed}, expected {expected:?}\n{}--\n{log}", case.text)
                        .unwrap();
                }
            }
        }
        assert!(failures.is_empty(), "{failures}");
        for verdict in [Verdict::Pass, Verdict::Violation] {
            assert!(
                verdicts.iter().filter(|&&other| other == verdict).count() as u64 > seeds / 10,
                "{verdicts:?}"
            );
        }
    }
}
