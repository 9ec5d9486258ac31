//! Studies of custom strategies.

#![cfg(feature = "simulation")]

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use anachron::check::Style;
use anachron::scenarios::Source;
use anachron::strategy::*;
use anachron::studies::list::{Modes, StrategyDetails};
use anachron::studies::{Error, Evaluator, Render, Status, strategy_table};

/// A register that is not replicated. With `PANICS`, it panics on a request; with `NONDETERMINISTIC`, its
/// reads differ between runs.
struct Local<const PANICS: bool, const NONDETERMINISTIC: bool>(Value);

impl<const PANICS: bool, const NONDETERMINISTIC: bool> Replica for Local<PANICS, NONDETERMINISTIC> {
    type Config = ();
    type Message = ();
    type Timer = ();
    type Record = ();

    fn boot((): &(), _: Disk<'_, ()>, _: &mut Context<'_, Self>) -> Self {
        Self(Value::Null)
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        static READS: AtomicI64 = AtomicI64::new(0);
        assert!(!PANICS, "deliberate panic");
        let reply = match request.operation {
            Operation::Write(value) => {
                self.0 = value;
                Reply::Done
            }
            _ if NONDETERMINISTIC => Reply::Value(Value::Integer(READS.fetch_add(1, Ordering::Relaxed))),
            _ => Reply::Value(self.0.clone()),
        };
        cx.reply(request.id, Answer::Ok(reply));
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}

const LOCAL: StrategyEntry = entry::<Local<false, false>>("local");

fn evaluator(custom: StrategyEntry) -> Evaluator<'static> {
    let mut evaluator = Evaluator::default();
    evaluator.strategies = strategy_table(&[custom]).unwrap().leak();
    evaluator.executable = "my-tool";
    evaluator
}

#[test]
fn duplicate_names_are_rejected() {
    let named = |name| StrategyEntry { name, ..LOCAL };
    for (custom, message) in [
        (vec![named("raft")], "duplicate strategy name `raft`"),
        (vec![named("program")], "duplicate strategy name `program`"),
        (vec![LOCAL, LOCAL], "duplicate strategy name `local`"),
        (vec![named("raft-lease")], "duplicate mode name `raft-lease`"),
    ] {
        let error = strategy_table(&custom).err().expect(message).to_string();
        assert!(error.starts_with(message), "{error}");
    }
}

#[test]
fn strategy_name_used_as_mode_suggests_its_modes() {
    let error = Evaluator::default().modes_named(&["raft"]).err().unwrap().to_string();
    assert!(
        error.starts_with(
            "unknown mode `raft`\nhint: `raft` is a strategy; choose from its modes: raft-log, "
        ),
        "{error}"
    );
}

#[test]
fn the_matrix_finds_a_custom_violation_and_its_replay_shows_it() {
    let evaluator = evaluator(LOCAL);
    let matrix = evaluator.matrix(&evaluator.modes_named(&["local"]).unwrap(), 1).unwrap();
    assert_eq!(matrix.status(), Status::Violation);
    let text = matrix.text(Style::default());
    assert!(text.contains("my-tool run matrix-faults --variant local --seed 0\n"), "{text}");

    let run = |source: &Source, variant| {
        let experiment = source.experiment(source.variant(Some(variant)).unwrap()).unwrap();
        experiment.run(0, evaluator.limits, evaluator.interrupted)
    };
    let extended = Source::load_with("matrix-faults", evaluator.strategies).unwrap();
    assert_eq!(run(&extended, "local").verdict_kind(), anachron::check::VerdictKind::NotLinearizable);
    let original = Source::load("matrix-faults").unwrap();
    assert_eq!(run(&extended, "abd").run.fingerprint, run(&original, "abd").run.fingerprint);
}

#[test]
fn the_matrix_rejects_a_mode_that_does_not_tolerate_its_faults() {
    const MODES: &[Mode] = &[Mode { name: "exact-clocks", clocks: Clocks::DriftWithin(1), ..Mode::BASE }];
    let evaluator = evaluator(StrategyEntry { modes: MODES, ..LOCAL });
    let result = evaluator.matrix(&evaluator.modes_named(&["exact-clocks"]).unwrap(), 1);
    assert!(matches!(result, Err(Error::UnsupportedMode { mode: "exact-clocks", .. })));
}

#[test]
fn a_panic_is_never_a_pass_and_does_not_break_the_lists() {
    let evaluator = evaluator(entry::<Local<true, false>>("panics"));
    let modes = evaluator.modes_named(&["panics"]).unwrap();
    assert_eq!(evaluator.campaign(&modes, None, 0..1).unwrap().status(), Status::Violation);
    let error = evaluator.matrix(&modes, 1).err().unwrap();
    assert!(
        matches!(error, Error::Panicked { .. }) && error.to_string().contains("deliberate panic"),
        "{error}"
    );

    let text = StrategyDetails::named(evaluator.strategies, &["panics"]).unwrap().text(Style::default());
    assert!(text.contains("guarantee  linearizable") && !text.contains("messages: "), "{text}");
    let records = Modes::measure(std::slice::from_ref(modes[0].0)).json_lines();
    assert!(records[0].contains(r#""write":null"#), "{records:?}");
}

#[test]
fn a_campaign_reports_nondeterminism() {
    let evaluator = evaluator(entry::<Local<false, true>>("drifts"));
    let result = evaluator.campaign(&evaluator.modes_named(&["drifts"]).unwrap(), None, 0..2);
    assert!(matches!(result, Err(Error::Nondeterministic { mode: "drifts", .. })));
}

#[test]
fn a_campaign_without_runs_is_not_a_pass() {
    let mut evaluator = Evaluator::default();
    let (modes, interrupted) = (evaluator.modes(), AtomicBool::new(true));
    assert_eq!(evaluator.campaign(&modes[..1], None, 0..0).unwrap().status(), Status::Empty);
    evaluator.interrupted = &interrupted;
    assert_eq!(evaluator.campaign(&modes, None, 0..1).unwrap().status(), Status::Interrupted);
}
