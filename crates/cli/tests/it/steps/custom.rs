//! Runs a script under a strategy that is not built in.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron::runs::{Runner, Severity, ShrinkOptions};
use anachron::scenarios::{Flags, Source};
use anachron::strategy::{
    Answer, Configured, Context, Disk, Key, NodeId, Operation, Replica, Reply, Request, StrategyEntry, Value,
    View,
};

/// Acknowledges a write at once, and sends it to the other nodes.
struct Broadcast(BTreeMap<Key, Value>);

impl Replica for Broadcast {
    type Config = ();
    type Message = (Key, Value);
    type Timer = ();
    type Record = ();

    fn boot((): &(), _: Disk<'_, ()>, _: &mut Context<'_, Self>) -> Self {
        Self(BTreeMap::new())
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let reply = if let Operation::Write(value) = request.operation {
            self.0.insert(request.key, value.clone());
            cx.multicast((request.key, value));
            Reply::Done
        } else {
            Reply::Value(self.0.get(&request.key).cloned().unwrap_or(Value::Null))
        };
        cx.reply(request.id, Answer::Ok(reply));
    }

    fn on_message(&mut self, _: NodeId, (key, value): (Key, Value), _: &mut Context<'_, Self>) {
        self.0.insert(key, value);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn view(&self) -> View {
        View { role: "replica", ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.0.clone().into_iter().collect()
    }
}

static STRATEGIES: [StrategyEntry; 1] =
    [StrategyEntry::new("broadcast", |_| Ok(Box::new(Configured::<Broadcast>(()))))];

#[test]
fn custom_strategy_follows_the_steps() {
    for (reach, status, phrase) in
        [("n2", Severity::Violation, "in flight to n3"), ("n3", Severity::Pass, "n3 returns 1")]
    {
        let script = format!("strategy broadcast\nA writes X=1 reaching {reach}\nB reads X at n3");
        let mut source = Source::parse(script).expect("a valid script");
        source.strategies = &STRATEGIES;

        let interrupt = AtomicBool::new(false);
        let runner = Runner::new(&source, &source.scenario.variants[0]).expect("a known strategy");
        let report = runner.run(&interrupt).expect("nothing interrupts the run");

        assert_eq!(report.status(), status);
        let words: Vec<String> = report.to_string().split_whitespace().map(str::to_owned).collect();
        assert!(words.join(" ").contains(phrase), "{report}");
    }
}

#[test]
fn custom_strategy_is_compared_by_its_results_and_gets_a_fix() {
    let mut source = Source::parse("strategy broadcast\nA writes X=1 reaching n2\nB reads X at n3")
        .expect("a valid script");
    source.strategies = anachron::studies::strategy_table(&STRATEGIES).expect("a new name").leak();
    let interrupt = AtomicBool::new(false);
    let run = |variant| {
        Runner::new(&source, variant).expect("a known strategy").run(&interrupt).expect("no interrupt")
    };
    assert_eq!(run(&source.scenario.variants[0]).strategy_to_try().expect("a fix").strategy.name, "abd");

    let abd = anachron::Variant::new("abd", anachron::Strategy::named("abd"));
    let text = run(&abd).to_string().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("Step 2 returns 1; under broadcast, it returns nothing."), "{text}");
}

#[test]
fn failure_of_a_custom_strategy_becomes_a_script() {
    let strategies = anachron::studies::strategy_table(&STRATEGIES).expect("a new name").leak();
    let mut flags = Flags::default();
    (flags.strategies, flags.operations) = (vec!["broadcast".into()], Some(10));
    let source = flags.to_source(strategies).expect("valid flags");
    let interrupt = AtomicBool::new(false);
    let runner =
        |seed| Runner::new(&source, &source.scenario.variants[0]).expect("a known strategy").seed(seed);

    let shrink = |seed| runner(seed).shrink_with(ShrinkOptions::default(), &interrupt, &|_| {}).ok();
    let reduction = (0..100).find_map(shrink).expect("some seed has a stale read");
    let script = runner(0).write_script(&reduction, &interrupt).expect("a script");
    assert!(script.steps <= 6, "{:?}", script.lines);

    let mut written = Source::parse(script.lines.join("\n")).expect("a valid script");
    written.strategies = strategies;
    let runner = Runner::new(&written, &written.scenario.variants[0]).expect("a known strategy");
    let report = runner.run(&interrupt).expect("nothing interrupts the run");
    assert_eq!(report.anomaly(), reduction.shrunk.failure.anomaly);
    assert_eq!(report.warnings().len(), 0, "{report}");
}
