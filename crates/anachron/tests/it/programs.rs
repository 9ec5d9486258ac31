//! Testing node programs from Rust.
#![cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64"))]

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron::programs::{Error, Nemesis, Program, Test, Workload};
use anachron::runs::Severity;

static NEVER_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// A node that acknowledges `init` and returns `$1` as the generated ID for all other requests. If `$1` is
/// `unique`, it returns a new ID each time.
const NODE: &str = r#"
while read -r line; do
    src=${line#*'"src":"'}; src=${src%%'"'*}
    me=${line#*'"dest":"'}; me=${me%%'"'*}
    request=${line#*'"msg_id":'}; request=${request%%[!0-9]*}
    id=$1; [ "$id" = unique ] && id=$src-$request
    case $line in *'"init"'*) type=init_ok ;; *) type=generate_ok ;; esac
    echo "{\"src\":\"$me\",\"dest\":\"$src\",\"body\":{\"type\":\"$type\",\"id\":\"$id\",\"in_reply_to\":$request}}"
done
"#;

fn unique_ids_test(id: &str) -> Test {
    let program = Program::new("sh").unwrap().args(["-c", NODE, "node", id]);
    Test::new(program, Workload::UniqueIds).nodes(2).rate(10.0).duration(Duration::from_secs(1))
}

fn panic_message(test: &Test) -> String {
    *catch_unwind(AssertUnwindSafe(|| test.assert(3..9))).expect_err("the test fails").downcast().unwrap()
}

#[test]
fn a_correct_program_passes_every_seed() {
    let test = unique_ids_test("unique");
    test.assert(0..3);
    let (last, runs) = test.run_until_failure(5..9, &NEVER_INTERRUPTED, &|| {}).unwrap();
    assert_eq!((last.status(), last.seed(), runs), (Severity::Pass, 8, 4));
    assert_eq!(test.run(8, &NEVER_INTERRUPTED).unwrap().fingerprint(), last.fingerprint());
}

#[test]
fn a_failed_assertion_names_the_first_seed_and_the_report() {
    let message = panic_message(&unique_ids_test("same"));
    for expected in ["seed 3 failed\n✗ ", "HTML report: ", "ANACHRON_SEED=3 cargo test"] {
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn a_test_without_operations_fails() {
    assert!(panic_message(&unique_ids_test("unique").rate(0.0)).contains("No operation succeeded"));
}

#[test]
fn a_test_whose_faults_never_occur_fails() {
    let test = unique_ids_test("unique").duration(Duration::from_secs(4)).nemesis(Nemesis::Duplicate);
    assert!(panic_message(&test.nodes(1)).contains("none of the listed faults occurred"));
}

#[test]
fn shrunk_scenario_fails_only_with_the_buggy_program() {
    let buggy = unique_ids_test("same");
    let shrunk = buggy.run(0, &NEVER_INTERRUPTED).unwrap().shrink(&|_| {}).unwrap();
    assert_eq!(shrunk.after.operations, 2);
    for (id, expected) in [("same", Severity::Violation), ("unique", Severity::Pass)] {
        let test = unique_ids_test(id).scenario(shrunk.scenario.clone()).unwrap();
        assert_eq!(test.run(test.default_seed(), &NEVER_INTERRUPTED).unwrap().status(), expected);
    }
}

#[test]
fn invalid_settings_are_errors() {
    let valid = unique_ids_test("unique");
    for test in [valid.clone().nodes(0), valid.clone().clients(0), valid.clone().rate(f64::NAN)] {
        assert!(matches!(test.run(0, &NEVER_INTERRUPTED), Err(Error::Invalid(_))));
    }
    assert!(matches!(valid.run_until_failure(4..4, &NEVER_INTERRUPTED, &|| {}), Err(Error::NoSeeds)));
    assert!(matches!(
        valid.live(true).nemesis(Nemesis::Pause).run(0, &NEVER_INTERRUPTED),
        Err(Error::NeedsVirtualTime)
    ));
}
