//! Tests the benchmark runner: worker processes, time and memory limits, and the skipping of larger histories.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_checker::testing::initial;
use anachron_checker::{CheckOptions, VerdictKind};
use anachron_experiment::check::{self, check_history};
use checker_benchmarks::checkers::{Checker, Limits, Verdict};
use checker_benchmarks::family::{FAMILIES, InjectedViolation, find_family};
use checker_benchmarks::runner::{Benchmark, NoVerdict, Outcome};

fn benchmark(
    checkers: &[Checker],
    name: &str,
    concurrency: usize,
    sizes: &[usize],
    limits: Limits,
) -> Benchmark {
    Benchmark {
        executable: Path::new(env!("CARGO_BIN_EXE_checker-benchmarks")).to_owned(),
        checkers: checkers.to_vec(),
        families: vec![find_family(name).expect("the family exists")],
        concurrencies: vec![concurrency],
        sizes: sizes.to_vec(),
        max_size: usize::MAX,
        seed: 1,
        limits,
    }
}

#[test]
fn all_checkers_decide_a_small_history() {
    let limits = Limits { time: Duration::from_mins(1), memory: 1 << 30 };
    let mut results = 0;
    let rows = benchmark(&Checker::ALL, "mutex", 3, &[60], limits)
        .run(|_, _| results += 1)
        .expect("the verdicts agree");
    assert_eq!((rows.len(), results), (1, Checker::ALL.len()));
    assert_eq!(rows[0].verdict(), Some(Verdict::Linearizable));
    for (checker, outcome) in &rows[0].outcomes {
        let Outcome::Decided { time, peak_kib, .. } = outcome else { panic!("{checker}: {outcome:?}") };
        assert!(*time > Duration::ZERO && (500..200_000).contains(peak_kib), "{checker}: {outcome:?}");
    }
}

#[test]
fn timeout_skips_larger_histories() {
    let limits = Limits { time: Duration::from_millis(300), memory: 4 << 30 };
    let benchmark =
        benchmark(&[Checker::Anachron, Checker::TodcUtils], "register", 20, &[10_000, 1_000], limits);
    let rows = benchmark.run(|_, _| ()).expect("the verdicts agree");
    let outcomes = |index: usize| -> &BTreeMap<Checker, Outcome> { &rows[index].outcomes };
    assert_eq!([rows[0].operations, rows[1].operations], [1_000, 10_000], "smallest first");
    assert_eq!(outcomes(0)[&Checker::TodcUtils], Outcome::NoVerdict(NoVerdict::Timeout));
    assert_eq!(outcomes(1)[&Checker::TodcUtils], Outcome::Skipped);
    assert!(outcomes(1)[&Checker::Anachron].time().is_some(), "{:?}", outcomes(1));
}

#[test]
fn memory_limit_is_enforced() {
    let limits = Limits { time: Duration::from_mins(1), memory: 100 << 20 };
    let benchmark = benchmark(&[Checker::PorcupineRs], "register", 20, &[1_000], limits);
    let rows = benchmark.run(|_, _| ()).expect("the benchmark runs");
    assert_eq!(rows[0].outcomes[&Checker::PorcupineRs], Outcome::NoVerdict(NoVerdict::OutOfMemory));
}

#[test]
fn injected_violations_are_detected() {
    let limits = check::Limits { time: Some(Duration::from_secs(5)), ..check::Limits::default() };
    let mut detected = 0;
    let families = FAMILIES.iter().filter(|family| family.violation != InjectedViolation::None);
    for family in families.clone() {
        // Use the smallest configuration. At higher concurrency, overlapping operations can make the injected result legal.
        let history = family.history(family.concurrencies[0], family.sizes[0], 1);
        let options = CheckOptions::new(family.model).initial(initial(family.model));
        let result = check_history(&history, &options, limits, &AtomicBool::new(false)).expect("well-formed");
        let kind = result.kind();
        // An undecided verdict is allowed here, because the report shows which families are too hard.
        assert_ne!(kind, VerdictKind::Linearizable, "{}", family.name);
        detected += usize::from(kind == VerdictKind::NotLinearizable);
    }
    assert!(detected + 1 >= families.count(), "only {detected} violations were detected");
}
