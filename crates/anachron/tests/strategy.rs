//! Campaigns for custom strategies, tested with a centralized register that has injected bugs.

#![cfg(feature = "simulation")]

// The files that `anachron new --crate` writes. The replica has a test of its own.
#[path = "../../cli/src/commands/new"]
mod starter {
    pub(crate) mod description;
    pub(crate) mod replica;
}

#[path = "strategy/declarations.rs"]
mod declarations;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anachron::check::VerdictKind;
use anachron::runs::{Runner, Severity};
use anachron::scenarios::Source;
use anachron::strategy::*;
use anachron::sweeps;
use anachron_experiment::campaign as campaigns;
use anachron_experiment::check::Limits;
use anachron_experiment::determinism;
use anachron_experiment::explore::{self, Outcome, Violation};
use anachron_experiment::{Experiment, PANIC_INVARIANT, RunResult, shrink};

static NEVER_INTERRUPTED: AtomicBool = AtomicBool::new(false);

#[derive(Clone, Copy, PartialEq, Debug, Default)]
enum Bug {
    #[default]
    None,
    ReplyBeforeSync,
    ReadBeforeSync,
    NoDeduplication,
    PanicOnSecondWrite,
    PanicAtBoot,
    SharedCounter,
    NeverReply,
    StopAfterRestart,
    ReportInvariant,
    ExposeNodeId,
}

/// The first node stores the data, and the others forward requests to it.
struct Central {
    bug: Bug,
    has_restarted: bool,
    writes: Vec<Request>,
    node: NodeId,
}

impl Central {
    fn values(&self) -> BTreeMap<Key, Value> {
        let value = |write: &Request| write.operation.arguments().remove(0);
        self.writes.iter().map(|write| (write.key, value(write))).collect()
    }
}

impl Replica for Central {
    type Config = Bug;
    type Message = Request;
    type Timer = ();
    type Record = Vec<u8>;

    fn boot(&bug: &Bug, disk: Disk<'_, Vec<u8>>, cx: &mut Context<'_, Self>) -> Self {
        assert!(bug != Bug::PanicAtBoot, "cannot boot");
        cx.sync();
        let writes = disk.records.iter().map(|bytes| Request::from_bytes(bytes).unwrap()).collect();
        Self { bug, has_restarted: !disk.records.is_empty(), writes, node: cx.me() }
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        static COUNTER: AtomicU64 = AtomicU64::new(0);
        if cx.me() != NodeId(0) {
            return cx.send(NodeId(0), request);
        }
        match self.bug {
            Bug::NeverReply => return,
            Bug::StopAfterRestart if self.has_restarted => return,
            Bug::SharedCounter => {
                cx.set_timer((), VirtualDuration(1 + COUNTER.fetch_add(1, Ordering::Relaxed)));
            }
            Bug::ReportInvariant if self.writes.len() == 2 => {
                cx.report_violation("Short Log", "has two entries");
            }
            _ => {}
        }
        let reply = if request.operation == Operation::Read {
            Reply::Value(self.values().remove(&request.key).unwrap_or_default())
        } else {
            if self.bug == Bug::NoDeduplication || self.writes.iter().all(|write| write.id != request.id) {
                assert!(self.bug != Bug::PanicOnSecondWrite || self.writes.is_empty(), "the log is full");
                cx.append(request.to_bytes());
                cx.sync();
                self.writes.push(request.clone());
            }
            Reply::Done
        };
        let is_early =
            self.bug == Bug::ReplyBeforeSync || self.bug == Bug::ReadBeforeSync && reply != Reply::Done;
        let position = if is_early { Position(0) } else { cx.appended() };
        cx.reply_after_sync(position, request.id, Answer::Ok(reply));
    }

    fn on_message(&mut self, _: NodeId, request: Request, cx: &mut Context<'_, Self>) {
        self.on_client(request, cx);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        match self.bug {
            Bug::ExposeNodeId => vec![(Key(0), i64::from(self.node.0).into())],
            _ => self.values().into_iter().collect(),
        }
    }

    fn keeps(&self, _: Key) -> bool {
        self.node == NodeId(0) || self.bug == Bug::ExposeNodeId
    }
}

static CUSTOM_STRATEGIES: [StrategyEntry; 3] = [
    entry::<Central>("central"),
    StrategyEntry {
        weakenings: || {
            ["panic", "panic-at-boot", "counter"]
                .map(|name| BugDoc { name, summary: name, source: "test" })
                .to_vec()
        },
        ..StrategyEntry::new("buggy", |options| {
            Ok(Box::new(Configured::<Central>(match options.injected_bugs().next() {
                Some("panic") => Bug::PanicOnSecondWrite,
                Some("panic-at-boot") => Bug::PanicAtBoot,
                Some(_) => Bug::SharedCounter,
                None => Bug::None,
            })))
        })
    },
    StrategyEntry::new("pair", |options| match options.nodes() {
        2 => Ok(Box::new(Configured::<Central>(Bug::None))),
        _ => Err(options.error("name", "requires two nodes")),
    }),
];

fn two_writes(bug: &str) -> Scenario {
    let text = r#"{
        "model": "register", "cluster": {"nodes": 2}, "duration": "1s",
        "clients": [{"name": "A", "node": "n2", "operations": [
            {"at": "10ms", "f": "write", "arg": 1}, {"at": "100ms", "f": "write", "arg": 2}, {"at": "200ms", "f": "read"}
        ]}],
        "variants": [{"name": "only", "strategy": {"name": "buggy", "weakenings": ["BUG"]}}]
    }"#;
    Scenario::parse(&text.replace("BUG", bug)).unwrap()
}

fn assertion_message(campaign: &Campaign) -> String {
    *catch_unwind(AssertUnwindSafe(|| campaign.assert())).unwrap_err().downcast::<String>().unwrap()
}

fn read_saved_file(message: &str, label: &str) -> String {
    std::fs::read_to_string(message.lines().find_map(|line| line.strip_prefix(label)).expect(message))
        .unwrap()
}

#[test]
fn a_correct_replica_passes() {
    campaign::<Central>(Bug::None).seeds(0..30).assert();
    for nodes in [1, 2, 7] {
        campaign::<Central>(Bug::None).nodes(nodes).seeds(0..5).assert();
    }
    campaign::<Central>(Bug::ExposeNodeId).without_convergence().seeds(0..3).assert();
}

#[test]
fn each_bug_has_its_kind_of_failure() {
    for (bug, kind) in [
        (Bug::ReplyBeforeSync, FailureKind::NotLinearizable),
        (Bug::NoDeduplication, FailureKind::NotLinearizable),
        (Bug::PanicOnSecondWrite, FailureKind::Panic),
        (Bug::PanicAtBoot, FailureKind::Panic),
        (Bug::SharedCounter, FailureKind::Nondeterminism),
        (Bug::NeverReply, FailureKind::Liveness),
        (Bug::StopAfterRestart, FailureKind::Liveness),
        (Bug::ReportInvariant, FailureKind::Invariant),
        (Bug::ExposeNodeId, FailureKind::Divergence),
    ] {
        let campaign = campaign::<Central>(bug).seeds(0..20);
        let findings = campaign.run().unwrap();
        assert_eq!(findings.runs, 20, "{bug:?}");
        assert!(
            !findings.passed() && findings.failures.iter().all(|failure| failure.kind == kind),
            "{bug:?}: {findings:?}"
        );
        let message = assertion_message(&campaign);
        let seed = findings.failures[0].seed;
        assert!(
            message.ends_with(&format!("ANACHRON_SEED={seed} cargo test each_bug_has_its_kind_of_failure")),
            "{message}"
        );
        println!("{message}\n\n=====");
    }
}

#[test]
fn a_violation_is_shrunk_to_a_regression_test() {
    let message = assertion_message(&campaign::<Central>(Bug::ReplyBeforeSync));
    for expected in ["time (ms)", "NOT LINEARIZABLE", "Counterexample"] {
        assert!(message.contains(expected), "{message}");
    }
    assert!(read_saved_file(&message, "HTML report: ").contains("<html"));
    let shrunk = Scenario::parse(&read_saved_file(&message, "Scenario: ")).unwrap();
    assert!(shrink::Size::of(&shrunk).operations <= 4, "{message}");
    let findings = campaign::<Central>(Bug::ReplyBeforeSync).scenario(shrunk.clone()).run().unwrap();
    assert_eq!(findings.failures[0].seed, shrunk.variants[0].seed);
    campaign::<Central>(Bug::None).scenario(shrunk).assert();
}

#[test]
fn a_panic_is_shrunk_and_keeps_its_location() {
    let message = assertion_message(
        &campaign::<Central>(Bug::PanicOnSecondWrite).generator(Generator::Classic).seeds(116..117),
    );
    assert!(
        message.starts_with("campaign failed at seed 116: n1 panicked at crates/anachron/tests/strategy.rs:"),
        "{message}"
    );
    let unwrapped = message.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(unwrapped.matches("the log is full").count(), 2, "{message}");
    assert!(
        unwrapped.contains("INVARIANT VIOLATED: No Panics") && unwrapped.contains("n1 receives `write x=2"),
        "{message}"
    );
    let shrunk = Scenario::parse(&read_saved_file(&message, "Scenario: ")).unwrap();
    assert_eq!((shrink::Size::of(&shrunk).operations, shrunk.faults.len()), (2, 0));
    assert!(shrunk.source.ends_with("seed 116."), "{}", shrunk.source);
    let findings = campaign::<Central>(Bug::PanicOnSecondWrite).scenario(shrunk).run().unwrap();
    assert_eq!(findings.failures[0].kind, FailureKind::Panic);
}

#[test]
fn nondeterminism_is_reported_with_the_first_different_event() {
    let message = assertion_message(&campaign::<Central>(Bug::SharedCounter).seeds(7..100));
    assert!(message.contains("two runs of seed 7 differ"), "{message}");
    let event = message.lines().find(|line| line.starts_with("  one run:")).expect(&message);
    assert!(event.to_lowercase().contains("timer"), "{message}");
}

#[test]
fn a_campaign_that_tests_nothing_fails() {
    assert!(assertion_message(&campaign::<Central>(Bug::None).seeds(5..5)).contains("5..5 is empty"));
    assert!(assertion_message(&campaign::<Central>(Bug::None).nodes(0)).contains("at least one node"));
    let mut scenario = two_writes("panic");
    let conflict = campaign::<Central>(Bug::None).scenario(scenario.clone()).nodes(3).run();
    assert_eq!(conflict, Err(CampaignError::ConflictsWithScenario("nodes")));
    // Without healing there is no liveness check, so no single run fails.
    scenario.recovery.heal = false;
    let silent = campaign::<Central>(Bug::NeverReply).scenario(scenario).seeds(0..3);
    assert_eq!(assertion_message(&silent), "no operation succeeded in 3 runs, so nothing was tested");
}

#[test]
fn a_campaign_outside_the_fault_model_has_tested_nothing() {
    let with_excess = |excess: Option<&str>| {
        let mut scenario = two_writes("none");
        let mut checks = anachron_scenario::Checks::new("abd", anachron::VirtualTime::ZERO, Vec::new());
        checks.outside_fault_model = excess.map(str::to_owned);
        scenario.checks = Some(checks);
        campaign::<Central>(Bug::None).scenario(scenario).seeds(0..2)
    };
    with_excess(None).assert();
    assert_eq!(
        assertion_message(&with_excess(Some("every disk is wiped"))),
        "the faults exceeded the fault model in 2 runs, so nothing was tested"
    );
}

#[test]
fn an_operation_that_never_succeeds_gets_a_warning() {
    let text = |bug| campaign::<Central>(bug).nodes(1).seeds(0..30).run().unwrap().to_string();
    assert!(text(Bug::NeverReply).contains("warning: `write` was not tested, because none of its"));
    assert!(!text(Bug::None).contains("was not tested"));
}

#[test]
fn an_undecided_run_fails() {
    // Many overlapping writes of few values force a search.
    let text = r#"{
        "model": "register", "cluster": {"nodes": 2, "network": {"latency": {"uniform": {"low": "1ms", "high": "40ms"}}}},
        "clients": [{"name": "c", "count": 30, "workload": {"operations": 80, "values": 20, "think_time": "1ms"}}],
        "duration": "10s", "variants": [{"name": "only", "strategy": {"name": "central"}}]
    }"#;
    let campaign = campaign::<Central>(Bug::None).scenario(Scenario::parse(text).unwrap()).seeds(0..1);
    assert!(assertion_message(&campaign.time_limit(Duration::ZERO)).contains("seed 0: undecided"));
}

/// `the_replay_command_runs_one_seed` runs this test in a subprocess, to inspect its output.
#[test]
#[should_panic(expected = "campaign failed at seed")]
fn failing_campaign() {
    campaign::<Central>(Bug::PanicOnSecondWrite).seeds(0..50).assert();
}

#[test]
fn the_replay_command_runs_one_seed() {
    let stderr = |seed: &str| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        let output = command
            .args(["failing_campaign", "--exact", "--nocapture"])
            .env("ANACHRON_SEED", seed)
            .output()
            .unwrap();
        assert_eq!(output.status.success(), seed != "abc", "only an invalid seed gives another panic");
        String::from_utf8(output.stderr).unwrap()
    };
    let printed_panics = |text: &str| text.lines().filter(|line| line.starts_with("thread '")).count();
    let (all, replayed) = (stderr(""), stderr("161"));
    assert_eq!(printed_panics(&all), 1, "only the assertion reaches the panic hook:\n{all}");
    assert!(replayed.contains("campaign failed at seed 161"), "{replayed}");
    assert_eq!(printed_panics(&replayed), 2, "a replay also shows the replica's panic:\n{replayed}");
    assert!(stderr("abc").contains("ANACHRON_SEED must be a seed"));
}

#[test]
fn built_in_strategies_pass_campaigns_for_scenario_models() {
    use Model::{
        CasRegister, Counter, KeyValue, LeaderRegister, List, Mutex, Queue, Register, Set, Transactions,
    };
    for model in
        [Register, CasRegister, KeyValue, Mutex, List, Queue, Set, Counter, LeaderRegister, Transactions]
    {
        let name = if model == Transactions { "transactions" } else { "raft" };
        let scenario = campaigns::scenarios(&Mode { name, ..Mode::BASE }, model, Some(3)).unwrap().remove(0);
        let result = anachron::run(&scenario, name, 1).unwrap().trial;
        let incomplete = campaigns::incomplete_after_healing(&result.run.history);
        assert!(result.responses.answered > 0 && incomplete.is_empty(), "{model}: {incomplete:?}");
        assert_eq!(result.verdict_kind().name(), "linearizable", "{model}");
    }
}

/// Runs a seed of a custom strategy's default campaign twice. Returns the first result, and how the second run differs.
fn run_twice(name: &str, bug: Option<&str>, seed: u64) -> (RunResult, Option<determinism::Nondeterminism>) {
    let (entry, mode) = campaigns::find_mode(&CUSTOM_STRATEGIES, name).unwrap();
    let runner = campaigns::Runner::new(entry, mode, bug, Generator::Classic).unwrap();
    let case = runner.case(seed);
    let result = runner.assess(&case, Limits::default(), &NEVER_INTERRUPTED).unwrap().result;
    let difference = determinism::check(&case.experiment, seed, result.run.fingerprint, &NEVER_INTERRUPTED);
    (result, difference)
}

/// Returns the summary of a sweep of a scenario's only variant.
fn sweep_summary(source: &Source, seeds: u64) -> sweeps::Summary {
    let mut options = sweeps::Options::default();
    options.seeds = Some(0..seeds);
    let results = sweeps::Sweep::new(source, &options).unwrap().run().unwrap();
    results.rows().next().unwrap().summary().clone()
}

#[test]
fn custom_strategies_get_a_default_campaign() {
    for (name, id, environment_count) in
        [("central", "campaign-central-of-three", 3), ("pair", "campaign-pair-of-two", 1)]
    {
        let (entry, mode) = campaigns::find_mode(&CUSTOM_STRATEGIES, name).unwrap();
        let runner = campaigns::Runner::new(entry, mode, None, Generator::Classic).unwrap();
        assert_eq!(
            (campaigns::scenario_id(entry, mode, 1).as_str(), campaigns::cluster_configs(entry).len()),
            (id, environment_count)
        );
        let replayed = Scenario::parse(&campaigns::scenario_text(&CUSTOM_STRATEGIES, id).unwrap()).unwrap();
        let stated = campaigns::with_stated_checks(Some(entry), &replayed, &replayed.variants[0]);
        assert_eq!(*stated, runner.case(1).scenario);
        let (result, difference) = run_twice(name, None, 1);
        assert_eq!(result.assessment.findings(), []);
        assert_eq!(difference, None);
    }
}

#[test]
fn default_campaigns_report_panics_and_nondeterminism() {
    let (result, difference) = run_twice("buggy", Some("panic"), 0);
    let [failure] = result.failures() else { panic!("{:?}", result.failures()) };
    assert!(failure.is_panic() && failure.to_string().contains("the log is full"), "{failure}");
    assert_eq!(difference, None);

    let (_, difference) = run_twice("buggy", Some("counter"), 0);
    assert!(difference.unwrap().events.is_some());
}

#[test]
fn an_entry_without_options_starts_registers_from_their_initial_values() {
    let text = r#"{"strategy": "central", "initial": 7, "clients": [{"name": "A", "operations": [
        {"at": "10ms", "f": "read"}, {"at": "50ms", "f": "write", "arg": 1}, {"at": "100ms", "f": "read"},
        {"at": "150ms", "f": "write", "arg": 7}, {"at": "200ms", "f": "read"}]}]}"#;
    let mut scenario = Scenario::parse(text).unwrap();
    let experiment =
        Experiment::with_strategies(&CUSTOM_STRATEGIES, &scenario, &scenario.variants[0]).unwrap();
    let history = experiment.strategy.run(&experiment.environment(0)).history;
    let reads: Vec<_> = history.records.into_iter().step_by(2).map(|record| record.outcome).collect();
    assert_eq!(reads, [7, 1, 7].map(|value| anachron_vocabulary::Outcome::Ok(Reply::Value(value.into()))));

    scenario.model = Model::KeyValue;
    let error =
        Experiment::with_strategies(&CUSTOM_STRATEGIES, &scenario, &scenario.variants[0]).err().unwrap();
    assert!(error.to_string().contains("initial values"), "{error}");
}

#[test]
fn a_sweep_continues_after_a_panic() {
    let scenario = two_writes("panic");
    let experiment =
        Experiment::with_strategies(&CUSTOM_STRATEGIES, &scenario, &scenario.variants[0]).unwrap();
    let mut source = Source::parse(scenario.to_json().unwrap()).unwrap();
    source.strategies = &CUSTOM_STRATEGIES;
    let summary = sweep_summary(&source, 10);
    assert_eq!((summary.seeds, summary.unsound), (10, 10));
    assert_eq!(summary.troubles.keys().collect::<Vec<_>>(), [&PANIC_INVARIANT]);
    // A run without an observer has no way to report the panic, so it must not swallow it.
    assert!(catch_unwind(AssertUnwindSafe(|| experiment.strategy.run(&experiment.environment(0)))).is_err());
}

#[test]
fn a_panic_fails_a_run_whose_violation_is_expected() {
    // The first write is lost with the disk, so the read is stale. The third write panics.
    let text = r#"{
        "model": "register", "cluster": {"nodes": 1}, "duration": "1s",
        "clients": [{"name": "A", "operations": [
            {"at": "10ms", "f": "write", "arg": 1}, {"at": "200ms", "f": "read"},
            {"at": "300ms", "f": "write", "arg": 2}, {"at": "400ms", "f": "write", "arg": 3}
        ]}],
        "faults": [{"at": "100ms", "crash": {"nodes": "n1", "restart": "110ms", "wipe": true}}],
        "variants": [{
            "name": "only", "strategy": {"name": "buggy", "weakenings": ["panic"]}, "expect": {"verdict": "not-linearizable"}
        }]
    }"#;
    let mut source = Source::parse(text).unwrap();
    source.strategies = &CUSTOM_STRATEGIES;
    let variant = source.variant(None).unwrap();
    let report = Runner::new(&source, variant).unwrap().run(&NEVER_INTERRUPTED).unwrap();
    assert_eq!(report.status_expecting(VerdictKind::NotLinearizable, None), Severity::Failure);
    report.self_check().unwrap();

    let summary = sweep_summary(&source, 3);
    assert_eq!((summary.violations, summary.unsound), (3, 3));
}

#[test]
fn a_panic_fails_a_run_outside_the_fault_model() {
    for (bugs, status) in [(r#"["panic"]"#, Severity::Failure), ("[]", Severity::Pass)] {
        let text = r#"{
            "strategy": {"name": "buggy", "weakenings": BUGS}, "cluster": {"nodes": 1}, "duration": "1s",
            "clients": [{"name": "A", "operations": [{"at": "10ms", "f": "write", "arg": 1}, {"at": "90ms", "f": "write", "arg": 2}]}],
            "checks": {"mode": "buggy", "faults_end": "1s", "outside_fault_model": "a disk loses synced data"}
        }"#;
        let mut source = Source::parse(text.replace("BUGS", bugs)).unwrap();
        source.strategies = &CUSTOM_STRATEGIES;
        let report =
            Runner::new(&source, source.variant(None).unwrap()).unwrap().run(&NEVER_INTERRUPTED).unwrap();
        assert_eq!(report.status(), status);
    }
}

#[test]
fn model_checking_reports_a_panic() {
    for (bug, is_replayable, only_clients) in
        [("panic", true, false), ("panic", true, true), ("panic-at-boot", false, false)]
    {
        let scenario = two_writes(bug);
        let settings = explore::Settings { only_clients, ..explore::Settings::default() };
        let result =
            explore::explore(&CUSTOM_STRATEGIES, &scenario, &scenario.variants[0], settings, &mut |_| true)
                .unwrap();
        let Outcome::Wrong(_, Violation::Invariant { name: PANIC_INVARIANT, text }) = &result.report.outcome
        else {
            panic!("{result:?}");
        };
        assert!(text.contains("tests/strategy.rs"), "{text}");
        assert_eq!(result.story.is_some(), is_replayable);
    }
}

#[test]
#[cfg(feature = "serde")]
fn requests_round_trip_through_serde() {
    let id = RequestId { client: ClientId(2), serial: 7 };
    let operation = Operation::Write(Value::from_iter(["a".into(), 1.into()]));
    let request = Request { id, key: Key(1), operation };
    let json = serde_json::to_string(&request).unwrap();
    assert_eq!(serde_json::from_str::<Request>(&json).unwrap(), request);
}

#[test]
fn a_campaign_names_the_remedy_for_retries_only_if_it_works() {
    use anachron::studies::{Evaluator, Render as _, strategy_table};
    let text = |entry: StrategyEntry| {
        let mut evaluator = Evaluator::default();
        evaluator.strategies = strategy_table(&[entry]).unwrap().leak();
        let results = evaluator.campaign(&evaluator.modes_named(&["mine"]).unwrap(), None, 0..60).unwrap();
        results.text(anachron_report::Style::default())
    };
    // With more nodes, the network could also duplicate a forwarded request.
    let repeats = StrategyEntry::new("mine", |options| match options.nodes() {
        1 => Ok(Box::new(Configured::<Central>(Bug::NoDeduplication))),
        _ => Err(options.error("name", "requires one node")),
    });
    assert!(
        text(repeats).contains(r#"modes: &[Mode { name: "mine", retries: Retries::GiveUp, ..Mode::BASE }]"#)
    );
    let advised =
        StrategyEntry { modes: &[Mode { name: "mine", retries: Retries::GiveUp, ..Mode::BASE }], ..repeats };
    assert!(text(advised).contains("No guarantee violated"));
    let forgets =
        text(StrategyEntry::new("mine", |_| Ok(Box::new(Configured::<Central>(Bug::ReplyBeforeSync)))));
    assert!(forgets.contains("Guarantees violated") && !forgets.contains("GiveUp"), "{forgets}");
    // After a crash, a retry rightly repeats a write that a read has already seen.
    let reveals =
        text(StrategyEntry::new("mine", |_| Ok(Box::new(Configured::<Central>(Bug::ReadBeforeSync)))));
    assert!(reveals.contains("Guarantees violated") && !reveals.contains("GiveUp"), "{reveals}");
}

#[test]
fn the_starter_keeps_the_promises_of_its_description() {
    let entry = starter::description::ENTRY;
    let runner = campaigns::Runner::new(&entry, &entry.modes[0], None, Generator::Chaos).unwrap();
    let mut seeds_with_option = 0;
    for seed in 0..50 {
        let case = runner.generated_case(seed).unwrap();
        seeds_with_option += usize::from(case.variant().strategy.options.contains_key("poll_interval"));
        let run = runner.assess(&case, Limits::default(), &NEVER_INTERRUPTED).unwrap();
        assert_eq!(Cause::of(&run.result.assessment), None, "seed {seed}");
    }
    assert!(seeds_with_option > 0);
}

mod slow {
    use super::*;

    #[test]
    fn a_seed_a_range_the_replay_and_the_shrunk_file_have_one_finding() {
        let bugs = [Bug::ReplyBeforeSync, Bug::ReportInvariant, Bug::StopAfterRestart, Bug::ExposeNodeId];
        if let Ok(index) = std::env::var("REPLAYED_BUG") {
            return campaign::<Central>(bugs[index.parse::<usize>().unwrap()]).assert();
        }
        for (index, bug) in bugs.into_iter().enumerate() {
            let failure = campaign::<Central>(bug).seeds(0..20).run().unwrap().failures.remove(0);
            let message = assertion_message(&campaign::<Central>(bug).seeds(failure.seed..failure.seed + 1));
            assert!(message.contains(&failure.to_string()), "{message}");

            let mut shrunk = Scenario::parse(&read_saved_file(&message, "Scenario: ")).unwrap();
            assert!(shrunk.checks.clone().is_some() && !shrunk.known_failures.is_empty(), "{message}");
            "my-regression".clone_into(&mut shrunk.id);
            assert!(shrink::Size::of(&shrunk).operations <= 4 && shrunk.operator.is_empty(), "{message}");
            let seed = shrunk.variants[0].seed;
            let rerun =
                |bug| campaign::<Central>(bug).scenario(shrunk.clone()).seeds(seed..seed + 20).run().unwrap();
            let again = rerun(bug).failures.remove(0);
            assert_eq!((again.seed, &again.cause), (seed, &failure.cause));
            assert!(rerun(Bug::None).passed(), "{message}");

            let (variables, test) =
                message.rsplit_once("Replay: ").unwrap().1.split_once(" cargo test ").unwrap();
            let mut replay = Command::new(std::env::current_exe().unwrap());
            replay.args([test, "--nocapture"]).env("REPLAYED_BUG", index.to_string());
            let output =
                replay.envs(variables.split(' ').filter_map(|word| word.split_once('='))).output().unwrap();
            assert!(String::from_utf8_lossy(&output.stderr).contains(&failure.to_string()), "{output:?}");
        }
    }
}
