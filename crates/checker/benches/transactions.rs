//! Measures the CPU time to parse a history of transactions and compute its verdict, isolation levels and
//! certificate.
//!
//! `cargo bench -p anachron-checker --bench transactions [-- LARGEST [lists|registers]]` prints a table for
//! histories of 1,000 to LARGEST transactions (default 100,000). Twenty clients use a strictly serializable
//! store with ten active registers. A few extra transactions inject an anomaly in the middle.

#![allow(clippy::disallowed_types, clippy::disallowed_methods)] // benchmarks measure wall-clock time

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::fmt::Write as _;
use std::time::Instant;

use anachron_checker::testing::TestRng;
use anachron_checker::transactions::check_and_classify;
use anachron_checker::{Budget, CheckOptions, Model, VerdictKind};
use anachron_formats::parse;

const CLIENTS: u64 = 20;
/// The number of writes after which a register is replaced by a new one.
const WRITES_PER_REGISTER: i64 = 32;

/// The steps of a transaction: a register and the value to write, or `None` for a read.
type Steps = Vec<(i64, Option<i64>)>;

/// The next event of a client's transaction.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Event {
    Call,
    TakeEffect(Steps),
    Return(String),
}

struct Store {
    is_list: bool,
    values: BTreeMap<i64, Vec<i64>>,
    /// The registers in use, each with its number of writes.
    active: Vec<(i64, i64)>,
    last_register: i64,
}

impl Store {
    fn random_steps(&mut self, rng: &mut TestRng) -> Steps {
        let last = rng.index(4);
        let step = |_| {
            // Skew the accesses towards the first registers.
            let slot = rng.index(10).min(rng.index(10));
            if rng.permille(500) {
                return (self.active[slot].0, None);
            }
            if self.active[slot].1 == WRITES_PER_REGISTER {
                self.last_register += 1;
                self.active[slot] = (self.last_register, 0);
            }
            self.active[slot].1 += 1;
            (self.active[slot].0, Some(self.active[slot].1))
        };
        (0..=last).map(step).collect()
    }

    fn write_op(&self) -> &'static str {
        if self.is_list { ":append" } else { ":w" }
    }

    /// Formats a transaction as EDN. With `apply`, executes it and includes the results of its reads.
    fn render(&mut self, steps: &Steps, apply: bool) -> String {
        let mut text = "[".to_owned();
        for &(register, written) in steps {
            let stored = self.values.entry(register).or_default();
            let _ = match written {
                Some(value) => {
                    if apply {
                        if !self.is_list {
                            stored.clear();
                        }
                        stored.push(value);
                    }
                    write!(text, "[{} {register} {value}]", self.write_op())
                }
                None if !apply || stored.is_empty() => write!(text, "[:r {register} nil]"),
                None if self.is_list => {
                    let elements: Vec<String> = stored.iter().map(i64::to_string).collect();
                    write!(text, "[:r {register} [{}]]", elements.join(" "))
                }
                None => write!(text, "[:r {register} {}]", stored[0]),
            };
        }
        text + "]"
    }
}

/// Generates a history in EDN. The `injected` transactions run concurrently with each other, in the middle of
/// the history.
fn history(is_list: bool, length: usize, injected: &[&str]) -> String {
    let mut rng = TestRng::new(27);
    let active = (0..10).map(|register| (register, 0)).collect();
    let mut store = Store { is_list, values: BTreeMap::new(), active, last_register: 9 };
    let mut queue: BinaryHeap<Reverse<(u64, u64, Event)>> =
        (0..CLIENTS).map(|client| Reverse((client, client, Event::Call))).collect();
    let (mut out, mut called) = (String::new(), 0);
    let event = |out: &mut String, process: u64, kind: &str, value: &str| {
        let _ = writeln!(out, "{{:type :{kind}, :f :txn, :process {process}, :value {value}}}");
    };
    while let Some(Reverse((time, client, next))) = queue.pop() {
        let next_time = |rng: &mut TestRng| time + 1 + rng.below(100);
        match next {
            Event::Call if called < length => {
                called += 1;
                if called == length / 2 {
                    for kind in ["invoke", "ok"] {
                        for (process, value) in (1_000_000..).zip(injected) {
                            event(&mut out, process, kind, value);
                        }
                    }
                }
                let steps = store.random_steps(&mut rng);
                event(&mut out, client, "invoke", &store.render(&steps, false));
                queue.push(Reverse((next_time(&mut rng), client, Event::TakeEffect(steps))));
            }
            Event::Call => {}
            Event::TakeEffect(steps) => {
                let result = store.render(&steps, true);
                queue.push(Reverse((next_time(&mut rng), client, Event::Return(result))));
            }
            Event::Return(result) => {
                event(&mut out, client, "ok", &result);
                queue.push(Reverse((time + 1, client, Event::Call)));
            }
        }
    }
    out
}

/// Returns named anomalies, each as concurrent transactions whose calls and returns have the same text.
fn anomalies(is_list: bool) -> [(&'static str, &'static [&'static str]); 3] {
    if is_list {
        [
            ("none", &[]),
            ("write skew", &["[[:r 900001 []] [:append 900002 1]]", "[[:r 900002 []] [:append 900001 1]]"]),
            (
                "circular reads",
                &["[[:append 900001 1] [:r 900002 [1]]]", "[[:append 900002 1] [:r 900001 [1]]]"],
            ),
        ]
    } else {
        [
            ("none", &[]),
            ("write skew", &["[[:r 900001 nil] [:w 900002 1]]", "[[:r 900002 nil] [:w 900001 1]]"]),
            ("circular reads", &["[[:w 900001 1] [:r 900002 1]]", "[[:w 900002 1] [:r 900001 1]]"]),
        ]
    }
}

/// Returns this thread's CPU time in seconds, which other load on the machine does not distort. Falls back to
/// the wall-clock time since `since`.
fn cpu_seconds(since: Instant) -> f64 {
    let schedstat = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let nanos = schedstat.as_deref().and_then(|schedstat| schedstat.split(' ').next()?.parse::<f64>().ok());
    nanos.map_or_else(|| since.elapsed().as_secs_f64(), |nanos| nanos / 1e9)
}

fn main() {
    let largest = std::env::args().find_map(|argument| argument.parse().ok()).unwrap_or(100_000);
    let options = CheckOptions::new(Model::Transactions);
    let start = Instant::now();
    println!("| objects | transactions | injected | parse | check and classify | per transaction | result |");
    println!("|---|---|---|---|---|---|---|");
    let is_selected = |name: &str| {
        std::env::args().all(|other| !["lists", "registers"].contains(&&*other) || other == name)
    };
    for (is_list, name) in
        [(true, "lists"), (false, "registers")].into_iter().filter(|(_, name)| is_selected(name))
    {
        for length in
            [1_000_u32, 10_000, 100_000, 1_000_000].into_iter().take_while(|&length| length <= largest)
        {
            for (anomaly, injected) in anomalies(is_list) {
                let text = history(is_list, length as usize, injected);
                let before = cpu_seconds(start);
                let parsed = parse(text.as_bytes(), None).expect("a history");
                let after_parse = cpu_seconds(start);
                let (result, levels) = check_and_classify(&parsed.history, &options, &mut Budget::default())
                    .expect("every operation is a valid transaction")
                    .expect("the history has one object and no key is both a register and a list");
                let after_check = cpu_seconds(start);
                let summary = match (result.verdict.kind(), levels.weakest_violation()) {
                    (VerdictKind::NotLinearizable, Some((level, violation))) => {
                        format!("not {}: {}", level.title(), violation.kind)
                    }
                    (kind, _) => kind.to_string(),
                };
                let (parse_time, check_time) = (after_parse - before, after_check - after_parse);
                let micros_per_txn = (parse_time + check_time) * 1e6 / f64::from(length);
                println!(
                    "| {name} | {length} | {anomaly} | {parse_time:.3} s | {check_time:.3} s | {micros_per_txn:.1} µs | {summary} |"
                );
            }
        }
    }
}
