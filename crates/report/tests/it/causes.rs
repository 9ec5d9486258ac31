//! Tests of the cause chain for each anomaly in the course's scenarios, and of the verdict text.

use anachron_report::verdict::{
    ObjectLinearization, Undecided, Violation, footer, linearizable, undecided, violation,
};
use anachron_report::{CauseLine, MAX_CAUSE_LINES, Marks, NodeName, Style, TimelineInput, Window, cause};
use anachron_trace::{EventKind, Loss};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, OperatorCommand, Outcome, Reply};

use crate::build::{Delivery, Run, node};
use crate::golden;

const UNICODE: Style = Style { width: 80, ascii: false, colour: false };
const ASCII: Style = Style { width: 80, ascii: true, colour: false };

fn chain(run: &Run, counterexample: &[OperationId], style: Style) -> Vec<CauseLine> {
    let nodes = NodeName::numbered(3);
    let marks = Marks { numbered: counterexample, wrong: counterexample.last().copied() };
    let (history, events) = (&run.history, run.events.as_slice());
    let lines = cause(&TimelineInput { history, events, nodes: &nodes, marks, window: Window::Auto, style });
    assert!(lines.len() <= MAX_CAUSE_LINES);
    assert!(lines.is_sorted_by_key(|line| line.at));
    lines
}

fn render_cause(run: &Run, counterexample: &[OperationId]) -> String {
    let lines = chain(run, counterexample, UNICODE);
    anachron_report::verdict::format_cause(&lines, UNICODE)
}

/// Sends a message from `sender` to each receiver at each time. It arrives, or is lost, 1 ms later.
fn heartbeats(run: &mut Run, sender: u16, receivers: &[u16], times: &[f64], lost: Option<Loss>) {
    for &at in times {
        for &to in receivers {
            let delivery =
                lost.map_or(Delivery::Arrives(at + 1.0), |reason| Delivery::Lost(at + 1.0, reason));
            run.node_message(sender, to, "append", at, delivery);
        }
    }
}

#[test]
fn acknowledged_write_lost_on_failover() {
    let mut run = Run::new();
    let w5 = run.write("a", 5, 0.0, 10.0);
    let w10 = run.write("a", 10, 20.0, 24.0);
    let r5 = run.read("b", 5, 60.0, 65.0);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    run.serve(w5, 0);
    heartbeats(&mut run, 0, &[1, 2], &[6.0], None);
    run.serve(w10, 0);
    run.at(25.0, EventKind::Crashed { node: NodeId(0), lost_records: 1 });
    run.fault(0, "crash n1", &[0], 25.0, 90.0);
    run.at(
        40.0,
        EventKind::Operator {
            node: NodeId(1),
            label: "Promote".to_owned(),
            command: OperatorCommand::Promote,
        },
    );
    run.role(40.0, 1, "leader", 2);
    run.serve(r5, 1);
    run.sort_events();
    golden::check("cause-failover", &render_cause(&run, &[w5, w10, r5]));
}

#[test]
fn stale_read_from_partitioned_follower() {
    let mut run = Run::new();
    let a = run.write("p", "A", 0.0, 10.0);
    let b = run.write("p", "B", 20.0, 30.0);
    let r = run.read("q", "A", 40.0, 45.0);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    run.serve(a, 0);
    heartbeats(&mut run, 0, &[1, 2], &[6.0], None);
    run.fault(0, "partition n1 n2 | n3", &[0, 1, 2], 15.0, 100.0);
    run.serve(b, 0);
    heartbeats(&mut run, 0, &[1], &[26.0, 36.0], None);
    heartbeats(&mut run, 0, &[2], &[26.0, 36.0], Some(Loss::Cut));
    run.serve(r, 2);
    run.sort_events();
    golden::check("cause-partitioned-follower", &render_cause(&run, &[a, b, r]));
}

#[test]
fn lock_granted_on_both_sides_of_partition() {
    let mut run = Run::new();
    let done = || Outcome::Ok(Reply::Done);
    let first = run.operation("c1", "lock", Operation::Acquire, (0.0, Some(10.0)), done());
    let second = run.operation("c2", "lock", Operation::Acquire, (60.0, Some(70.0)), done());
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    run.fault(0, "partition n1 | n2 n3", &[0, 1, 2], 4.0, 100.0);
    run.serve(first, 0);
    heartbeats(&mut run, 0, &[1, 2], &[6.0], Some(Loss::Cut));
    run.role(50.0, 1, "leader", 2).role(52.0, 2, "follower", 2);
    run.serve(second, 1);
    run.sort_events();
    golden::check("cause-lock", &render_cause(&run, &[first, second]));
}

#[test]
fn stale_read_despite_lamport_timestamps() {
    let mut run = Run::new();
    let w1 = run.write("wa", 1, 0.0, 10.0);
    let w5 = run.write("wb", 5, 12.0, 20.0);
    run.read("c", 1, 30.0, 35.0);
    let r5 = run.read("c", 5, 40.0, 45.0);
    let r1 = run.read("c", 1, 50.0, 55.0);
    for node in 0..3 {
        run.role(0.0, node, "replica", 0);
    }
    run.serve(w1, 0).serve(w5, 1);
    run.fault(0, "slow n2 to n1", &[1, 0], 0.0, 200.0);
    run.node_message(1, 0, "gossip 5@2", 16.0, Delivery::Arrives(116.0));
    run.serve(OperationId(2), 0).serve(r5, 1).serve(r1, 0);
    run.sort_events();
    golden::check("cause-lamport", &render_cause(&run, &[w1, w5, r5, r1]));
}

#[test]
fn old_leader_restarts_and_merges_log() {
    let mut run = Run::new();
    run.write("a", 1, 0.0, 10.0);
    let timed_out_write = Operation::Write(2.into());
    let w2 = run.operation("w", "x", timed_out_write, (20.0, Some(45.0)), Outcome::Unknown);
    let w3 = run.write("b", 3, 50.0, 60.0);
    let r3 = run.read("b", 3, 70.0, 75.0);
    let r2 = run.read("c", 2, 100.0, 105.0);
    let r3_again = run.read("c", 3, 110.0, 115.0);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    let client = anachron_trace::Endpoint::Client(run.history.record(w2).client);
    run.message(client, node(0), "write 2", 20.0, Delivery::Arrives(22.0));
    run.at(
        45.0,
        EventKind::Return { client: run.history.record(w2).client, id: w2, outcome: Outcome::Unknown },
    );
    run.at(25.0, EventKind::Crashed { node: NodeId(0), lost_records: 0 });
    run.role(40.0, 1, "leader", 2).role(41.0, 2, "follower", 2);
    run.serve(w3, 1).serve(r3, 1);
    run.at(80.0, EventKind::Booted { node: NodeId(0), boot: 2 });
    run.role(80.0, 0, "follower", 2);
    run.at(
        81.0,
        EventKind::Note { node: NodeId(0), text: "merges 1 entry of its own over the leader's".to_owned() },
    );
    run.node_message(1, 0, "append 3", 82.0, Delivery::Arrives(84.0));
    run.serve(r2, 0).serve(r3_again, 1);
    run.sort_events();
    golden::check("cause-rejoin-by-merge", &render_cause(&run, &[w2, w3, r3, r2]));
    // The same run as a flip-flop: the checker marks the second read of 3, but the cause explains the read of
    // 2.
    golden::check("cause-flip-flop", &render_cause(&run, &[w3, r2, r3_again]));
}

#[test]
fn stale_read_from_deposed_leader() {
    let mut run = Run::new();
    let w1 = run.write("c1", 1, 70.0, 80.0);
    let w2 = run.write("c1", 2, 138.3, 145.2);
    let r1 = run.read("c3", 1, 152.0, 158.0);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    run.serve(w1, 0);
    run.fault(0, "partition n1 | n2 n3", &[0, 1, 2], 110.0, 190.0);
    run.role(131.4, 1, "leader", 2).role(133.0, 2, "follower", 2);
    run.serve(w2, 1);
    heartbeats(&mut run, 1, &[0], &[140.0, 145.0, 150.0], Some(Loss::Cut));
    run.serve(r1, 0);
    run.sort_events();
    let counterexample = [w1, w2, r1];
    golden::check("cause-deposed-leader", &render_cause(&run, &counterexample));
    let sentences = [
        "c1 wrote x=1 (op1), the only write of 1.".to_owned(),
        "c1 wrote x=2 (op2). It started at 138.3 ms, after op1 returned at 80 ms, so it overwrote op1."
            .to_owned(),
        "op3 started at 152 ms, after op2 returned at 145.2 ms.".to_owned(),
        "So op3 must read 2, but it read 1.".to_owned(),
    ];
    for (name, style) in [("verdict-violation", UNICODE), ("verdict-violation-ascii", ASCII)] {
        let cause = chain(&run, &counterexample, style);
        let details = Violation {
            title: Some("Stale read"),
            summary: "c3 read x=1 after x=2 had been written",
            sentences: &sentences,
            core: 3,
            operations: 5,
            minimal: true,
            cause: &cause,
        };
        let mut text = violation(&details, style);
        text.push_str(&footer(
            &["5 ops".to_owned(), "19 messages, 2 lost".to_owned(), String::new(), "run 6f1c9e20".to_owned()],
            style,
        ));
        assert!(!style.ascii || text.is_ascii(), "{text}");
        golden::check(name, &text);
    }
}

#[test]
fn cause_needs_trace_and_violation() {
    let mut run = Run::new();
    let w = run.write("c1", 1, 0.0, 10.0);
    let r = run.read("c2", 2, 20.0, 30.0);
    assert_eq!(chain(&run, &[w, r], UNICODE), []);
    run.serve(r, 0);
    assert_eq!(chain(&run, &[], UNICODE), []);
    assert_eq!(chain(&run, &[w, r], UNICODE).len(), 1);
}

#[test]
fn pass_shows_linearization_and_timeouts() {
    let mut run = Run::new();
    let w1 = run.write("c1", 1, 0.0, 10.0);
    let w2 = run.operation("c2", "x", Operation::Write(2.into()), (5.0, Some(20.0)), Outcome::Unknown);
    run.operation("c3", "x", Operation::Write(3.into()), (5.0, None), Outcome::Unknown);
    let r = run.read("a long name for a client", 2, 30.0, 40.0);
    let order = [w1, w2, r];
    let linearizations = [ObjectLinearization { key: Key(0), order: &order }];
    golden::check("verdict-pass", &linearizable(&run.history, &linearizations, UNICODE));
    let ascii = linearizable(&run.history, &linearizations, ASCII);
    assert!(ascii.is_ascii());
    golden::check("verdict-pass-ascii", &ascii);

    let mut large = Run::new();
    let ids: Vec<OperationId> =
        (0..1234_i32).map(|n| large.write("c1", i64::from(n), f64::from(n), f64::from(n) + 0.5)).collect();
    golden::check(
        "verdict-pass-long",
        &linearizable(&large.history, &[ObjectLinearization { key: Key(0), order: &ids }], UNICODE),
    );
}

#[test]
fn formats_undecided_verdict() {
    let progress = Undecided {
        limit: "the caller's limit on time",
        configurations: 1_200_000,
        placed: 812,
        required: 900,
        advice: "`--budget 10m`",
    };
    golden::check("verdict-undecided", &undecided(&progress, UNICODE));
}

#[test]
fn huge_value_is_truncated() {
    let huge = "x".repeat(1 << 20);
    let sentences = [format!("c1 wrote {huge}\u{1b}[2J")];
    let details = Violation {
        title: Some("Phantom"),
        summary: &format!("c1 read {huge}"),
        sentences: &sentences,
        core: 1,
        operations: 1,
        minimal: false,
        cause: &[],
    };
    let text = violation(&details, UNICODE);
    assert!(text.len() < 4000 && !text.contains('\u{1b}') && text.contains('…'));
}
