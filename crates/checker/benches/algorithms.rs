//! Times the checking algorithms on families of generated histories: `cargo bench -p anachron-checker --bench
//! algorithms [-- [--seeds N] [--timeout SECONDS] [--each] [FAMILY ...]]`.
//!
//! Each row is one family at one size and concurrency, over several seeds. Each seed generates one history
//! (see `anachron_checker::testing`), which is checked once. Parsing is not included. The `seed` column names
//! the slowest seed. `x` is the ratio of the worst time to that of the row with a tenth of the operations, so
//! O(n log n) appears as slightly over 10. Every certificate is verified, outside the timed section. `--each`
//! prints one line per seed.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // benchmarks measure wall-clock time

use std::time::{Duration, Instant};

use anachron_checker::testing::{
    Shape, TestRng, execute, initial, inject_duplicate, inject_false_failure, inject_violation, linearizable,
};
use anachron_checker::{
    Budget, CheckOptions, Model, ObjectState, Specification, Verdict, VerdictKind, partition, proof,
};
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::command::{Command, Returns};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

/// The anomaly to inject into a history.
#[derive(Clone, Copy)]
enum Injection {
    None,
    IncorrectResult,
    FalseFailure,
    /// A write that is applied twice. If values are otherwise unique, its value is the only repeated one.
    DuplicateWrite,
}

struct Family {
    name: &'static str,
    model: Model,
    generate: fn(&Shape) -> History,
    values: u64,
    keys: u64,
    unknown_permille: u64,
    injection: Injection,
    sizes: &'static [usize],
    concurrencies: &'static [usize],
}

/// Unique values, one key, no unknown outcomes and no anomaly.
const DEFAULTS: Family = Family {
    name: "",
    model: Model::Register,
    generate: linearizable,
    values: 0,
    keys: 1,
    unknown_permille: 0,
    injection: Injection::None,
    sizes: &[],
    concurrencies: &[],
};

const FAMILIES: &[Family] = &[
    Family {
        name: "register-unique",
        model: Model::Register,
        sizes: &[1_000, 10_000, 100_000, 1_000_000],
        concurrencies: &[5, 10, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "register-unique-pending",
        model: Model::Register,
        unknown_permille: 50,
        sizes: &[100_000, 1_000_000],
        concurrencies: &[50],
        ..DEFAULTS
    },
    Family {
        name: "register-unique-stale",
        model: Model::Register,
        injection: Injection::IncorrectResult,
        sizes: &[100_000, 1_000_000],
        concurrencies: &[50],
        ..DEFAULTS
    },
    Family {
        name: "cas-5",
        model: Model::CasRegister,
        values: 5,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-5-wide",
        model: Model::CasRegister,
        values: 5,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[50],
        ..DEFAULTS
    },
    Family {
        name: "cas-5-pending-1",
        model: Model::CasRegister,
        values: 5,
        unknown_permille: 10,
        sizes: &[1_000, 10_000],
        concurrencies: &[10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-5-pending-5",
        model: Model::CasRegister,
        values: 5,
        unknown_permille: 50,
        sizes: &[1_000, 10_000],
        concurrencies: &[10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-5-wide-pending-1",
        model: Model::CasRegister,
        values: 5,
        unknown_permille: 10,
        sizes: &[1_000, 10_000],
        concurrencies: &[50],
        ..DEFAULTS
    },
    Family {
        name: "cas-5-pending-1-stale",
        model: Model::CasRegister,
        values: 5,
        unknown_permille: 10,
        injection: Injection::IncorrectResult,
        sizes: &[1_000, 10_000],
        concurrencies: &[10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-30-pending-5",
        model: Model::CasRegister,
        values: 30,
        unknown_permille: 50,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-5-stale",
        model: Model::CasRegister,
        values: 5,
        injection: Injection::IncorrectResult,
        sizes: &[1_000, 10_000],
        concurrencies: &[10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-30-pending-5-stale",
        model: Model::CasRegister,
        values: 30,
        unknown_permille: 50,
        injection: Injection::IncorrectResult,
        sizes: &[100, 1_000, 10_000],
        concurrencies: &[5, 10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-5-lost",
        model: Model::CasRegister,
        values: 5,
        injection: Injection::FalseFailure,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 10, 20],
        ..DEFAULTS
    },
    Family {
        name: "cas-30-pending-5-lost",
        model: Model::CasRegister,
        values: 30,
        unknown_permille: 50,
        injection: Injection::FalseFailure,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 10, 20],
        ..DEFAULTS
    },
    Family {
        name: "key-value-lost",
        model: Model::KeyValue,
        keys: 100,
        unknown_permille: 10,
        injection: Injection::FalseFailure,
        sizes: &[10_000, 100_000],
        concurrencies: &[20],
        ..DEFAULTS
    },
    Family {
        name: "mutex-lost",
        model: Model::Mutex,
        values: 1,
        injection: Injection::FalseFailure,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 20],
        ..DEFAULTS
    },
    Family {
        name: "key-value",
        model: Model::KeyValue,
        keys: 1_000,
        sizes: &[10_000, 100_000, 1_000_000],
        concurrencies: &[50],
        ..DEFAULTS
    },
    Family {
        name: "register-duplicate",
        model: Model::Register,
        injection: Injection::DuplicateWrite,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "register-1000",
        model: Model::Register,
        values: 1_000,
        unknown_permille: 10,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "register-1000-stale",
        model: Model::Register,
        values: 1_000,
        unknown_permille: 10,
        injection: Injection::IncorrectResult,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "register-100",
        model: Model::Register,
        values: 100,
        unknown_permille: 10,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "register-100-stale",
        model: Model::Register,
        values: 100,
        unknown_permille: 10,
        injection: Injection::IncorrectResult,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "chains-duplicate",
        model: Model::CasRegister,
        injection: Injection::DuplicateWrite,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "chains-1000",
        model: Model::CasRegister,
        values: 1_000,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "queue-duplicate",
        model: Model::Queue,
        injection: Injection::DuplicateWrite,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "queue-1000",
        model: Model::Queue,
        values: 1_000,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "stack-duplicate",
        model: Model::Stack,
        injection: Injection::DuplicateWrite,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "priority-queue-duplicate",
        model: Model::PriorityQueue,
        injection: Injection::DuplicateWrite,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "key-value-1",
        model: Model::KeyValue,
        sizes: &[10_000, 100_000, 1_000_000],
        concurrencies: &[5, 20, 50],
        ..DEFAULTS
    },
    Family {
        name: "mutex",
        model: Model::Mutex,
        values: 1,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[5, 20],
        ..DEFAULTS
    },
    Family {
        name: "mutex-pending-5",
        model: Model::Mutex,
        values: 1,
        unknown_permille: 50,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 20],
        ..DEFAULTS
    },
    Family {
        name: "deletes",
        model: Model::KeyValue,
        generate: with_deletes,
        sizes: &[1_000, 10_000, 100_000],
        concurrencies: &[32],
        ..DEFAULTS
    },
    Family {
        name: "deletes-pending-3",
        model: Model::KeyValue,
        generate: with_deletes,
        unknown_permille: 30,
        sizes: &[3_000, 30_000],
        concurrencies: &[20, 32],
        ..DEFAULTS
    },
    Family {
        name: "deletes-5-pending-3",
        model: Model::KeyValue,
        generate: with_deletes,
        values: 5,
        unknown_permille: 30,
        sizes: &[3_000, 30_000],
        concurrencies: &[32],
        ..DEFAULTS
    },
    Family {
        name: "queue-10-peeks",
        model: Model::Queue,
        generate: with_peeks,
        values: 10,
        sizes: &[1_000, 10_000],
        concurrencies: &[5, 10],
        ..DEFAULTS
    },
    Family {
        name: "reentrant-lock-pending-20",
        model: Model::ReentrantLock,
        values: 5,
        unknown_permille: 200,
        sizes: &[1_000, 10_000],
        concurrencies: &[5],
        ..DEFAULTS
    },
];

/// Generates a key whose operations are 50% reads, 30% writes and 20% deletes that say whether the key existed.
fn with_deletes(shape: &Shape) -> History {
    busy_clients(shape, |tenth, value| match tenth {
        0..5 => Operation::Read,
        5..8 => Operation::Write(value),
        _ => Command { returns: Returns::Existed, ..Command::new(Operation::Delete) }.into(),
    })
}

/// Generates a queue whose operations are 40% enqueues, 40% dequeues and 20% peeks.
fn with_peeks(shape: &Shape) -> History {
    busy_clients(shape, |tenth, value| match tenth {
        0..4 => Operation::Enqueue(value),
        4..8 => Operation::Dequeue,
        _ => Operation::Peek,
    })
}

/// Records one atomic object, each of whose operations takes effect at a random time between its call and its return.
/// `choose` makes an operation from a random number below 10 and a value.
fn busy_clients(shape: &Shape, choose: fn(u64, Value) -> Operation) -> History {
    let mut rng = TestRng::new(shape.seed);
    let mut free_at: Vec<i64> = (0..shape.concurrency).map(|_| rng.below_i64(1_000)).collect();
    let mut records = Vec::new();
    let mut effects = Vec::new();
    for (index, serial) in (0..shape.operations).zip(0_i64..) {
        let client = (0..free_at.len()).min_by_key(|&client| free_at[client]).expect("a client");
        let call = free_at[client];
        let duration = 200 + rng.below_i64(1_800);
        free_at[client] = call + duration + 1 + rng.below_i64(499);
        let value = if shape.values == 0 { serial } else { rng.below_i64(shape.values) };
        effects.push((call + rng.below_i64(duration.unsigned_abs()), index));
        records.push(Record {
            client: ClientId::from_index(client),
            key: Key(0),
            operation: choose(rng.below(10), value.into()),
            call: Timestamp(call),
            end: Some(Timestamp(call + duration)),
            outcome: Outcome::Unknown,
        });
    }

    effects.sort_unstable();
    let object = CheckOptions::new(shape.model).initial(initial(shape.model)).object();
    let mut state = object.initial();
    for (_, index) in effects {
        let record = &mut records[index];
        let reply = match (&record.operation, &state) {
            (Operation::Peek, ObjectState::Sequence(queue)) => {
                Reply::Value(queue.first().cloned().unwrap_or_default())
            }
            (delete, ObjectState::Holds(value)) if delete.is_command() => {
                Reply::Answer(*value != Value::Null)
            }
            (operation, _) => execute(&object, &state, operation).expect("no operation blocks").1,
        };
        let times_out = rng.permille(shape.unknown_permille);
        if !times_out || rng.permille(500) {
            state = object.step(&state, &record.operation, Some(&reply)).expect("the reply is correct");
        }
        if times_out {
            record.end = None;
        } else {
            record.outcome = Outcome::Ok(reply);
        }
    }
    let clients = (0..shape.concurrency).map(|client| format!("c{client}")).collect();
    History { records, clients, keys: ["k0"].into_iter().collect(), ..History::default() }
}

/// Command-line arguments.
struct Args {
    /// The number of seeds per row. The default is twenty for `deletes`, three for the `cas` families, whose times
    /// vary widely, and otherwise one.
    seeds: Option<u64>,
    /// The time after which a check is stopped as undecided.
    timeout: Duration,
    per_seed: bool,
    families: Vec<String>,
}

fn parse_args() -> Args {
    let mut args =
        Args { seeds: None, timeout: Duration::from_mins(1), per_seed: false, families: Vec::new() };
    let mut words = std::env::args().skip(1);
    while let Some(argument) = words.next() {
        let mut number = || words.next().and_then(|number| number.parse().ok()).expect("a number");
        match argument.as_str() {
            "--seeds" => args.seeds = Some(number()),
            "--timeout" => args.timeout = Duration::from_secs(number()),
            "--each" => args.per_seed = true,
            // Cargo passes this flag to every benchmark.
            "--bench" => {}
            _ => args.families.push(argument),
        }
    }
    args
}

fn main() {
    let args = parse_args();
    println!(
        "{:26} {:>4} {:>9} {:>5} {:>12} {:>12} {:>6} {:>5} {:>11} {:>11}  certificates",
        "family", "conc", "ops", "seeds", "median", "worst", "x", "seed", "configs", "worst"
    );
    for family in FAMILIES {
        if !args.families.is_empty() && !args.families.iter().any(|name| family.name == name) {
            continue;
        }
        let seeds = args.seeds.unwrap_or(match family.name {
            "deletes" => 20,
            name if name.starts_with("cas") => 3,
            _ => 1,
        });
        for &concurrency in family.concurrencies {
            let mut previous_worst = None;
            for &operations in family.sizes {
                let mut runs: Vec<Run> = (1..=seeds)
                    .map(|seed| measure(family, concurrency, operations, seed, args.timeout))
                    .inspect(|run| {
                        if args.per_seed {
                            println!("{:26} {concurrency:>4} {operations:>9} {run:?}", family.name);
                        }
                    })
                    .collect();
                let worst = print_row(family, concurrency, operations, &mut runs, previous_worst);
                previous_worst = Some(worst);
            }
        }
    }
}

/// The result of checking one history.
#[derive(Debug)]
struct Run {
    seed: u64,
    elapsed: Duration,
    configurations: u64,
    verdict: VerdictKind,
    /// The number of operations in the counterexample, and whether it is minimal.
    counterexample: Option<(usize, bool)>,
    flaw: Option<String>,
}

fn measure(family: &Family, concurrency: usize, operations: usize, seed: u64, timeout: Duration) -> Run {
    let shape = Shape {
        model: family.model,
        operations,
        concurrency,
        values: family.values,
        keys: family.keys,
        unknown_permille: family.unknown_permille,
        seed,
    };
    let mut history = (family.generate)(&shape);
    match family.injection {
        Injection::None => None,
        Injection::IncorrectResult => inject_violation(&mut history, seed),
        Injection::FalseFailure => inject_false_failure(&mut history, seed),
        Injection::DuplicateWrite => inject_duplicate(&mut history, seed),
    };
    let options = CheckOptions::new(family.model).initial(initial(family.model));
    let start = Instant::now();
    let mut stop = || start.elapsed() > timeout;
    let mut budget = Budget::with_stop(&mut stop);
    let subhistories = partition(&history, &options).expect("the model supports every operation");
    let verdicts: Vec<_> = subhistories.iter().map(|subhistory| subhistory.check(&mut budget)).collect();
    let elapsed = start.elapsed();
    let combined = anachron_checker::combine(verdicts);
    let flaw = combined
        .parts
        .iter()
        .filter(|result| result.verdict.kind() != VerdictKind::Undecided)
        .find_map(|result| proof::verify(&history, &options, result).err());
    let counterexample = match combined.violation().map(|(result, _)| &result.verdict) {
        Some(Verdict::NotLinearizable(counterexample)) => {
            Some((counterexample.operations.len(), counterexample.minimal))
        }
        _ => None,
    };
    Run {
        seed,
        elapsed,
        configurations: combined.configurations(),
        verdict: combined.kind(),
        counterexample,
        flaw: flaw.map(|flaw| flaw.to_string()),
    }
}

/// Prints one row and returns its worst time.
fn print_row(
    family: &Family,
    concurrency: usize,
    operations: usize,
    runs: &mut [Run],
    previous_worst: Option<Duration>,
) -> Duration {
    let format_ms = |duration: Duration| format!("{:.2} ms", duration.as_secs_f64() * 1e3);
    let mut configurations: Vec<u64> = runs.iter().map(|run| run.configurations).collect();
    configurations.sort_unstable();
    runs.sort_by_key(|run| run.elapsed);
    let (median, worst) = (runs[runs.len() / 2].elapsed, runs.last().expect("a seed"));
    let count = |kind| runs.iter().filter(|run| run.verdict == kind).count();
    let mut notes = Vec::new();
    for kind in [VerdictKind::Linearizable, VerdictKind::NotLinearizable, VerdictKind::Undecided] {
        if count(kind) > 0 {
            notes.push(format!("{} {kind}", count(kind)));
        }
    }
    let mut counterexamples: Vec<(usize, bool)> = runs.iter().filter_map(|run| run.counterexample).collect();
    counterexamples.sort_unstable();
    if let Some(&(largest, _)) = counterexamples.last() {
        notes.push(format!(
            "counterexample size: median {}, max {largest}",
            counterexamples[counterexamples.len() / 2].0
        ));
        match counterexamples.iter().filter(|(_, minimal)| !minimal).count() {
            0 => {}
            number => notes.push(format!("{number} not minimal")),
        }
    }
    match runs.iter().find_map(|run| run.flaw.as_ref().map(|flaw| (run.seed, flaw))) {
        Some((seed, flaw)) => notes.push(format!("seed {seed}: {flaw}")),
        None => notes.push("verified".into()),
    }
    println!(
        "{:26} {:>4} {:>9} {:>5} {:>12} {:>12} {:>6} {:>5} {:>11} {:>11}  {}",
        family.name,
        concurrency,
        operations,
        runs.len(),
        format_ms(median),
        format_ms(worst.elapsed),
        previous_worst.map_or(String::new(), |previous_worst| format!(
            "{:.1}",
            worst.elapsed.as_secs_f64() / previous_worst.as_secs_f64()
        )),
        worst.seed,
        configurations[configurations.len() / 2],
        configurations.last().expect("a seed"),
        notes.join(", "),
    );
    worst.elapsed
}
