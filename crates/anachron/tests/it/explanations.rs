//! Explanations for a custom protocol whose optional methods say little.

#![cfg(feature = "simulation")]

mod ground_truth;
mod relay;

use std::sync::atomic::AtomicBool;

use anachron::runs::Runner;
use anachron::scenarios::Source;
use anachron::strategy::*;

#[derive(Clone, Hash, Debug)]
enum Message {
    Ask(Request),
    Tell,
    Holds(Value),
}

/// A node that keeps its writes to itself. A read asks the other node, ignores the answer, and makes that node forget its first write.
struct Careless {
    writes: Vec<(Key, Value)>,
    read: Option<Request>,
}

impl Replica for Careless {
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Record = ();

    fn boot((): &(), _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer((), VirtualDuration::millis(7));
        Self { writes: Vec::new(), read: None }
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let other = NodeId(1 - cx.me().0);
        if let Operation::Write(value) = request.operation {
            self.writes.push((request.key, value.clone()));
            cx.append(());
            cx.sync();
            cx.send_after_sync(cx.appended(), other, Message::Holds(value));
            cx.reply(request.id, Answer::Ok(Reply::Done));
        } else {
            cx.send(other, Message::Ask(request.clone()));
            self.read = Some(request);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Ask(_) => {
                self.writes.remove(0);
                cx.send(from, Message::Tell);
            }
            Message::Tell => {
                let read = self.read.take().unwrap();
                cx.reply(read.id, Answer::Ok(Reply::Value(Value::Null)));
            }
            Message::Holds(_) => {}
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.set_timer((), VirtualDuration::millis(7));
    }

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.writes.last().cloned().into_iter().collect()
    }

    fn summary(message: &Message) -> Summary {
        match message {
            Message::Ask(request) => Summary::from_debug(message).about(request.id),
            _ => Summary::from_debug(message),
        }
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        let Message::Holds(promised) = message else { return None };
        Some(self.writes.iter().any(|(_, value)| value == promised))
    }
}

static STRATEGIES: [StrategyEntry; 1] = [entry::<Careless>("careless")];

/// Returns the output of a run with further top-level fields.
fn output(fields: &str) -> String {
    let text = r#"{FIELDS
        "strategy": {"name": "careless"}, "cluster": {"nodes": 2}, "duration": "2s",
        "clients": [
            {"name": "A", "node": "n1", "operations": [
                {"at": "10ms", "f": "write", "arg": 1}, {"at": "50ms", "f": "write", "arg": 2}, {"at": "90ms", "f": "write", "arg": 3}
            ]},
            {"name": "B", "node": "n2", "operations": [{"at": "200ms", "f": "read"}]}
        ]
    }"#;
    let mut source = Source::parse(text.replace("FIELDS", fields)).unwrap();
    source.strategies = &STRATEGIES;
    let interrupt = AtomicBool::new(false);
    let report = Runner::new(&source, source.variant(None).unwrap()).unwrap().run(&interrupt).unwrap();
    let text = report.to_string();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn an_answer_that_names_no_request_is_not_taken_for_silence() {
    let text = output("");
    assert!(text.contains("n2 received `Tell` from n1, which had"), "{text}");
    assert!(text.contains("explanations.rs:"), "{text}");
    assert!(!text.contains("did not answer") && !text.contains("consulted no node"), "{text}");
}

#[test]
fn the_steps_that_make_and_break_a_promise_are_marked() {
    let checks = r#""checks": {"mode": "careless", "faults_end": "1s", "require": ["promises"]},"#;
    // With the slow disk, the promise is broken while it waits for the sync.
    for faults in [
        "",
        r#""faults": [{"at": "1ms", "until": "900ms", "slow-disk": {"nodes": ["n1"], "extra": "300ms"}}],"#,
    ] {
        let text = output(&format!("{checks}{faults}"));
        let step_before = |remark| text.split_once(remark).expect(&text).0.rsplit(" ms ").next().unwrap();
        assert!(step_before("[this step makes the promise]").contains("write"), "{text}");
        assert!(step_before("[this step breaks the promise]").contains("Ask"), "{text}");
    }
}
