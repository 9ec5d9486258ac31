//! Seeded property tests over every model and format.

use anachron::check::{Checker, Error, Model, Verdict};
use serde_json::{Value as Json, json};

use super::formats::{FORMATS, json_line, write};
use super::stores::{EXPLICIT, Op, Rng, Store, WORKLOADS};

fn seeds(quick: u64) -> std::ops::Range<u64> {
    0..if test_support::runs_all_cases() { 10 * quick } else { quick }
}

fn checker(model: &str) -> Checker {
    let checker = Checker::new().model(Model::from_name(model).unwrap()).verify(true);
    if model == "semaphore" { checker.initial(2) } else { checker }
}

/// Returns a result that the operation at `index` cannot have if the operations run one at a time.
fn impossible_result(ops: &[Op], index: usize, rng: &mut Rng) -> Option<Json> {
    let (op, result) = (&ops[index], ops[index].ret.as_ref()?);
    let others: Vec<&Json> = ops
        .iter()
        .filter(|other| other.f == op.f)
        .filter_map(|other| other.ret.as_ref())
        .filter(|other| *other != result)
        .collect();
    Some(match (op.f, result) {
        // Tokens and tags are arbitrary, and a contended lock may reject any request.
        ("acquire", Json::Number(_)) if index > 0 => json!(5),
        ("acquire", Json::Bool(true)) if index == 0 => json!(false),
        ("acquire", Json::Bool(false)) => json!(true),
        ("write/if-match", Json::Bool(false)) => json!("fresh"),
        ("write/if-match", _) => json!(false),
        ("acquire" | "write/etag", _) => return None,
        _ if !others.is_empty() && rng.below(3) > 0 => others[rng.below(others.len())].clone(),
        (_, Json::Bool(flag)) => json!(!flag),
        (_, Json::Number(number)) => json!(number.as_i64()? + 1),
        (_, Json::Array(values)) => [json!(999)].into_iter().chain(values.iter().skip(1).cloned()).collect(),
        _ => json!("never"),
    })
}

fn corrupt(ops: &mut [Op], rng: &mut Rng) {
    loop {
        let index = rng.below(ops.len());
        if let Some(result) = impossible_result(ops, index, rng) {
            ops[index].ret = Some(result);
            return;
        }
    }
}

#[test]
fn an_impossible_result_never_passes_in_any_model_or_format() {
    assert!(Model::ALL.iter().all(|model| WORKLOADS.iter().any(|(name, _)| *name == model.name())));
    let (mut failures, mut refusals, mut total) = (Vec::new(), 0, 0);
    for (model, names) in WORKLOADS {
        for seed in seeds(2) {
            let rng = &mut Rng(seed);
            let legal = Store::run(model, names, 10, rng);
            let mut broken = legal.clone();
            corrupt(&mut broken, rng);
            for format in FORMATS {
                for (ops, expected) in [(&legal, Verdict::Pass), (&broken, Verdict::Violation)] {
                    let Some(text) = write(format, ops) else { continue };
                    total += 1;
                    match checker(model).check_str(&text) {
                        Ok(report) if report.verdict() == expected => {}
                        Err(Error::Parse(_) | Error::Unchecked(_) | Error::Unsupported(_))
                            if expected != Verdict::Pass =>
                        {
                            refusals += 1;
                        }
                        other => failures
                            .push(format!("{model} ({names}), {format}, seed {seed}: {other:?}\n{text}")),
                    }
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(refusals * 20 < total, "{refusals} of {total} histories got no verdict");
}

/// An operation, its call time and its return time.
type Timed = (Op, usize, Option<usize>);

/// Decides linearizability by trying every order.
fn has_order(store: &Store, remaining: &[&Timed]) -> bool {
    let Some(first_return) = remaining.iter().filter_map(|(.., end)| *end).min() else { return true };
    (0..remaining.len()).any(|index| {
        let (mut store, mut rest) = (store.clone(), remaining.to_vec());
        let (op, call, end) = rest.remove(index);
        *call <= first_return && (store.apply(op) == op.ret || end.is_none()) && has_order(&store, &rest)
    })
}

#[test]
fn concurrent_store_operations_get_the_verdict_of_brute_force() {
    for (model, names) in &WORKLOADS[EXPLICIT..] {
        let mut counts = [0; 2];
        for seed in seeds(60) {
            let rng = &mut Rng(seed);
            let mut ops = Store::run(model, names, 9, rng);
            if seed % 4 > 0 {
                corrupt(&mut ops, rng);
            }
            let time = |(op, index)| {
                (
                    op,
                    10 * index - rng.below(20),
                    Some(10 * index + rng.below(20)).filter(|_| rng.below(8) > 0),
                )
            };
            let timed: Vec<Timed> = ops.into_iter().zip(2_usize..).map(time).collect();
            let lines: Vec<String> = timed
                .iter()
                .enumerate()
                .map(|(client, (op, call, end))| json_line(op, client, *call, *end))
                .collect();
            let (text, is_legal) =
                (lines.join("\n"), has_order(&Store::new(model), &timed.iter().collect::<Vec<_>>()));
            let report = checker(model)
                .all_levels(seed % 10 == 1)
                .check_str(&text)
                .unwrap_or_else(|error| panic!("{error}\n{text}"));
            assert_eq!(report.verdict(), if is_legal { Verdict::Pass } else { Verdict::Violation }, "{text}");
            assert_eq!(report.anomaly().is_none(), is_legal, "{report}\n{text}");
            counts[usize::from(is_legal)] += 1;
        }
        assert!(counts.iter().all(|count| *count >= 5), "{names}: {counts:?}");
    }
}
