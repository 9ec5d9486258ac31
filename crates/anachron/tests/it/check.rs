//! Tests of `anachron::check`.

use std::fmt::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron::check::{
    AnomalyKind, Certificate, Checker, ConsistencyLevel, Error, Expected, History, Input, IsolationLevel,
    Model, OperationId, ReadOptions, Report, Verdict, VerdictKind, VerifyError, verify,
};
use anachron_history::Timestamp;
use anachron_vocabulary::{ClientId, Outcome, Reply, Value};

const STALE: &str = r#"{"client": "A", "f": "write", "arg": 1, "call": 0, "return": 10}
{"client": "A", "f": "write", "arg": 2, "call": 20, "return": 30}
{"client": "B", "f": "read", "ret": 1, "call": 40, "return": 50}"#;

const READS_SEVEN: &str = r#"{"client": "A", "f": "read", "ret": 7, "call": 0, "return": 10}"#;

const WRITE_SKEW: &str = r#"{"client": 0, "f": "txn", "arg": [["r","x",null],["w","y",1]], "ret": [null,null], "call": 0, "return": 9}
{"client": 1, "f": "txn", "arg": [["r","y",null],["w","x",1]], "ret": [null,null], "call": 1, "return": 8}"#;

fn check(text: &str) -> Report {
    Checker::new().check_str(text).expect("the history is valid")
}

fn input(text: &str) -> Input {
    Input::parse(text.as_bytes(), &ReadOptions::default()).expect("the history is valid")
}

/// Returns concurrent compare-and-sets whose edges have no Eulerian path. Refuting them takes an exponential
/// search.
fn hard_history() -> String {
    let mut edges: Vec<(u32, u32)> =
        (0..8).flat_map(|from| (0..8).map(move |to| (from, to))).filter(|(from, to)| from != to).collect();
    // These edges are unreachable, but counting does not show it: each value is written as often as it is replaced.
    edges.extend([(8, 9), (9, 8), (8, 9), (9, 8)]);
    let mut state = 1_u32;
    edges.sort_by_cached_key(|_| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        state
    });
    let mut text = r#"{"client":99,"f":"write","arg":0,"call":0,"return":1}"#.to_owned();
    for (client, (from, to)) in edges.iter().enumerate() {
        let call = format!(r#""client":{client},"f":"cas","arg":[{from},{to}]"#);
        write!(text, "\n{{{call},\"ret\":true,\"call\":2,\"return\":9}}").unwrap();
    }
    text
}

fn panic_message(report: &Report) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| report.assert())).expect_err("the assertion fails");
    *panic.downcast().expect("the panic has a message")
}

#[test]
fn a_violation_has_a_kind_and_a_counterexample() {
    let report = check(STALE);
    assert_eq!((report.verdict(), report.model()), (Verdict::Violation, Model::Register));
    assert_eq!(report.anomaly(), Some(AnomalyKind::StaleRead));
    assert_eq!(report.counterexample(), Some([0, 1, 2].map(OperationId).to_vec()));
    let message = panic_message(&report);
    assert!(message.starts_with("✗ NOT LINEARIZABLE: stale read") && message.contains("op3"), "{message}");
    #[cfg(feature = "html")]
    {
        let (_, path) = message.split_once("HTML report: ").expect("the message names the report");
        assert!(path.ends_with("a_violation_has_a_kind_and_a_counterexample.html"), "{path}");
        assert!(std::fs::read_to_string(path).unwrap().contains("</html>"));
    }
}

#[test]
fn an_assertion_follows_the_expected_verdict() {
    let checker = Checker::new().expected(Expected::Verdict(VerdictKind::NotLinearizable, None));
    checker.check_str(STALE).unwrap().assert();
    checker.check_stream(std::io::Cursor::new(STALE)).finish().unwrap().assert();

    let checker = checker.initial(7);
    assert!(panic_message(&checker.check_str(READS_SEVEN).unwrap()).contains("not met"));
    let summary = checker.check_stream(std::io::Cursor::new(READS_SEVEN)).finish().unwrap();
    assert!(catch_unwind(AssertUnwindSafe(|| summary.assert())).is_err());
}

#[test]
fn the_format_supplies_the_initial_value() {
    let porcupine = r#"{:process 0, :type :invoke, :f :get, :key "k", :value nil}
{:process 0, :type :ok, :f :get, :key "k", :value ""}"#;
    check(porcupine).assert();
    let from_null = Checker::new().initial(Value::Null).check_str(porcupine).unwrap();
    assert_eq!(from_null.verdict(), Verdict::Violation);
}

#[test]
fn hints_and_errors_name_the_methods_to_call() {
    let report = check(READS_SEVEN);
    assert!(report.hints()[0].contains("`.initial(7)`"), "{report}");
    Checker::new().initial(7).check_str(READS_SEVEN).unwrap().assert();
    Checker::new().any_initial().check_str(READS_SEVEN).unwrap().assert();
    let error = Checker::new().model(Model::Queue).initial(7).check_str(READS_SEVEN).unwrap_err();
    assert!(error.to_string().starts_with("`.initial(..)` cannot be used with the `queue` model"), "{error}");
}

#[test]
fn empty_and_undecided_histories_fail_the_assertion() {
    let empty = Checker::new().level(IsolationLevel::SERIALIZABLE).check(History::default()).unwrap();
    assert_eq!((empty.verdict(), empty.certificate()), (Verdict::Empty, None));
    assert!(panic_message(&empty).contains("no successful operations"));

    let undecided = Checker::new().budget(Duration::from_millis(50)).check_str(&hard_history()).unwrap();
    assert_eq!((undecided.verdict(), undecided.counterexample()), (Verdict::Undecided, None));
    assert!(panic_message(&undecided).contains("stopped by the time limit"));
    let result = verify(&undecided.certificate().unwrap(), input(&hard_history()));
    assert!(matches!(result, Err(VerifyError::Inconclusive { .. })), "{result:?}");
}

#[test]
fn an_interrupt_stops_the_search() {
    static INTERRUPT: AtomicBool = AtomicBool::new(true);
    let report =
        Checker::new().budget(Duration::MAX).interrupt(&INTERRUPT).check_str(&hard_history()).unwrap();
    assert!(report.to_string().contains("stopped by an interrupt"), "{report}");
}

#[test]
fn malformed_histories_are_errors() {
    let error = |text: &str, checker: Checker, corrupt: fn(&mut History)| {
        let mut history = input(text).history().clone();
        corrupt(&mut history);
        checker.check(history).unwrap_err()
    };
    let backwards = error(STALE, Checker::new(), |history| history.records[1].end = Some(Timestamp(0)));
    assert!(matches!(backwards, Error::Malformed(_)), "{backwards}");
    let unnamed = error(STALE, Checker::new(), |history| history.records[1].client = ClientId(9));
    assert!(matches!(unnamed, Error::Unnamed(OperationId(1))), "{unnamed}");
    let missing_result = error(WRITE_SKEW, Checker::new().level(IsolationLevel::READ_COMMITTED), |history| {
        history.records[0].outcome = Outcome::Ok(Reply::Value(Value::from_iter([Value::Null])));
    });
    assert!(matches!(missing_result, Error::Unsupported(_)), "{missing_result}");
    let register = error(STALE, Checker::new().level(IsolationLevel::SERIALIZABLE), |_| {});
    assert!(matches!(register, Error::NotTransactions { .. }), "{register}");
    assert!(matches!(Checker::new().check_str("{\"client\": 0, \"f\": ]\n{}"), Err(Error::Parse(_))));
    assert!(matches!(Checker::new().check_file("no/such/file"), Err(Error::Read { .. })));
}

#[test]
fn the_verdict_applies_to_the_requested_isolation_level() {
    let at = |level| Checker::new().level(level).check_str(WRITE_SKEW).unwrap();
    let snapshot = at(IsolationLevel::SNAPSHOT_ISOLATION);
    snapshot.assert();
    assert_eq!((snapshot.linearizability(), snapshot.anomaly()), (VerdictKind::NotLinearizable, None));
    let serializable = at(IsolationLevel::SERIALIZABLE);
    assert_eq!(serializable.verdict(), Verdict::Violation);
    assert_eq!(serializable.counterexample().map(|operations| operations.len()), Some(2));
    assert!(serializable.to_string().contains("write skew"), "{serializable}");
}

#[test]
fn weaker_levels_are_checked_on_request() {
    assert_eq!(check(STALE).consistency_level(ConsistencyLevel::Sequential), Verdict::Undecided);
    let report = Checker::new().all_levels(true).check_str(STALE).unwrap();
    assert_eq!(report.consistency_level(ConsistencyLevel::Sequential), Verdict::Pass);
    assert!(report.to_string().contains("Consistency levels:"), "{report}");
}

#[test]
fn an_undecided_level_is_stated_with_its_reason() {
    for budget in [1, 30, 100].map(Duration::from_millis) {
        let report = Checker::new().all_levels(true).budget(budget).check_str(&hard_history()).unwrap();
        let text = report.to_string();
        let (_, levels) = text.split_once("checking took").expect("the levels follow the footer");
        assert!(levels.contains("undecided") && levels.contains("stopped by the time limit"), "{text}");
    }
}

#[test]
fn a_certificate_is_verified_only_for_its_own_history() {
    let report = Checker::new().verify(true).check_str(STALE).unwrap();
    assert!(report.verification().unwrap().is_complete());
    let mut bytes = Vec::new();
    report.certificate().unwrap().write(&mut bytes).unwrap();
    let certificate = Certificate::read(&bytes).unwrap();
    assert_eq!(verify(&certificate, input(STALE)).unwrap().counterexamples, [(String::new(), 3)]);
    assert!(matches!(verify(&certificate, input(READS_SEVEN)), Err(VerifyError::Rejected(_))));
}

#[test]
fn a_large_file_is_checked_without_holding_its_history() {
    // Padding takes the file past the 64 MiB threshold with few operations.
    let padding = " ".repeat(4_000);
    let mut text = String::new();
    for value in 0..17_000 {
        let times = format!(r#""call":{},"return":{}"#, 2 * value, 2 * value + 1);
        writeln!(text, r#"{{"client":0,"f":"write","arg":{value},{times}}}{padding}"#).unwrap();
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    let report = Checker::new().check_file(&file).unwrap();
    report.assert();
    assert!(report.history().records.is_empty() && report.certificate().is_none());
    let text = report.to_string();
    assert!(text.contains("17,000 operations") && text.contains("`.certify(true)`"), "{text}");
}

#[test]
fn a_fault_may_name_a_node_beyond_the_last_node_id() {
    let mut text =
        r#"{"event":"fault","name":"start-kill n65536","value":null,"at":0,"time_unit":"ns"}"#.to_owned();
    for node in 0..=65_536 {
        let (call, end) = (2 * node, 2 * node + 1);
        write!(text, "\n{{\"client\":0,\"f\":\"write\",\"arg\":{node},\"call\":{call},\"return\":{end},\"node\":\"n{node}\"}}").unwrap();
    }
    text += "\n{\"client\":0,\"f\":\"read\",\"ret\":0,\"call\":200000,\"return\":200001}";
    assert!(check(&text).to_string().contains("stale read"));
}
