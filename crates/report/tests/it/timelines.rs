//! Tests of timelines for hand-written runs.

use anachron_history::{History, TimeUnit, Timestamp};
use anachron_node::{Datum, Property};
use anachron_report::{Marks, NodeName, Style, TimelineInput, Window, detailed_timeline, timeline};
use anachron_trace::EventKind;
use anachron_vocabulary::{
    Key, NodeId, Operation, OperationId, OperatorCommand, Outcome, Reply, Step, Value,
};

use crate::build::{MS, Run};
use crate::golden;

const UNICODE: Style = Style { width: 80, ascii: false, colour: false };
const ASCII: Style = Style { width: 80, ascii: true, colour: false };

/// Returns a run in which a partitioned leader serves a stale read after a new leader is elected, and its
/// counterexample.
pub(crate) fn stale_read() -> (Run, Vec<OperationId>) {
    let mut run = Run::new();
    let w1 = run.write("c1", 1, 70.0, 80.0);
    run.read("c2", 1, 86.0, 92.0);
    let w2 = run.write("c1", 2, 138.3, 145.2);
    let r1 = run.read("c3", 1, 152.0, 158.0);
    run.read("c2", 2, 168.0, 174.0);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    run.fault(0, "partition n1 | n2 n3", &[0, 1, 2], 110.0, 190.0);
    run.role(131.4, 1, "leader", 2).role(133.0, 2, "follower", 2);
    run.sort_events();
    (run, vec![w1, w2, r1])
}

fn draw(
    run: &Run,
    counterexample: &[OperationId],
    nodes: &[NodeName],
    window: Window,
    style: Style,
) -> String {
    let marks = Marks { numbered: counterexample, wrong: counterexample.last().copied() };
    let text =
        timeline(&TimelineInput { history: &run.history, events: &run.events, nodes, marks, window, style });
    for line in text.lines() {
        assert!(line.chars().count() <= style.width, "wider than {}: {line}", style.width);
        assert!(!style.ascii || line.is_ascii(), "not ASCII: {line}");
    }
    text
}

fn three_nodes() -> Vec<NodeName> {
    NodeName::numbered(3)
}

#[test]
fn stale_read_with_two_leaders() {
    let (run, counterexample) = stale_read();
    let mut nodes = three_nodes();
    nodes[0].note = Some("-25 ms".to_owned());
    golden::check("timeline-stale-read", &draw(&run, &counterexample, &nodes, Window::Whole, UNICODE));
    golden::check("timeline-stale-read-ascii", &draw(&run, &counterexample, &nodes, Window::Whole, ASCII));
    let wide = Style { width: 140, ..UNICODE };
    golden::check("timeline-stale-read-wide", &draw(&run, &counterexample, &nodes, Window::Whole, wide));
    let narrow = Style { width: 40, ..UNICODE };
    golden::check("timeline-stale-read-narrow", &draw(&run, &counterexample, &nodes, Window::Whole, narrow));
}

#[test]
fn outcomes_have_distinct_shapes() {
    let mut run = Run::new();
    let write = |value: i64| Operation::Write(value.into());
    run.write("c1", 1, 0.0, 20.0);
    run.operation("c1", "x", write(2), (30.0, Some(50.0)), Outcome::Unknown);
    run.operation("c1", "x", write(3), (50.0, Some(70.0)), Outcome::Failed);
    run.read("c1", 1, 70.0, 80.0);
    run.operation("c2", "x", write(4), (10.0, None), Outcome::Unknown);
    let cas = Operation::CompareAndSet { expected: 1.into(), new: 5.into() };
    run.operation("c3", "x", cas.clone(), (0.0, Some(30.0)), Outcome::Ok(Reply::Answer(true)));
    run.operation("c3", "x", cas, (40.0, Some(70.0)), Outcome::Ok(Reply::Answer(false)));
    run.operation("c4", "x", Operation::Append("abc".into()), (0.0, Some(30.0)), Outcome::Ok(Reply::Done));
    run.operation("c4", "lock", Operation::Acquire, (40.0, Some(50.0)), Outcome::Ok(Reply::Done));
    run.operation("c4", "lock", Operation::Release, (60.0, Some(70.0)), Outcome::Ok(Reply::Done));
    golden::check("timeline-outcomes", &draw(&run, &[], &[], Window::Auto, UNICODE));
    golden::check("timeline-outcomes-ascii", &draw(&run, &[], &[], Window::Auto, ASCII));
}

#[test]
fn crashes_pauses_elections_and_commands() {
    let mut run = Run::new();
    let a = run.write("c1", 5, 2.0, 6.0);
    let b = run.write("c1", 10, 20.0, 24.0);
    let c = run.read("c2", 5, 60.0, 65.0);
    let n = |node| NodeId(node);
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    run.at(25.0, EventKind::Crashed { node: n(0), lost_records: 1 });
    run.fault(0, "crash n1", &[0], 25.0, 80.0);
    run.at(
        30.0,
        EventKind::Operator { node: n(1), label: "promote".to_owned(), command: OperatorCommand::Promote },
    );
    run.role(30.0, 1, "leader", 2).role(33.0, 2, "follower", 2);
    run.at(40.0, EventKind::Paused { node: n(2) });
    run.fault(1, "pause n3", &[2], 40.0, 55.0);
    run.at(55.0, EventKind::Resumed { node: n(2) });
    run.role(57.0, 2, "candidate", 3).role(58.0, 2, "follower", 3);
    run.at(65.0, EventKind::Booted { node: n(0), boot: 2 });
    run.role(65.0, 0, "follower", 2);
    run.sort_events();
    golden::check("timeline-crash", &draw(&run, &[a, b, c], &three_nodes(), Window::Auto, UNICODE));
    golden::check("timeline-crash-ascii", &draw(&run, &[a, b, c], &three_nodes(), Window::Auto, ASCII));
}

/// Returns a run with many short back-to-back operations, like a generated workload.
fn busy(clients: i64, operations: i64) -> Run {
    let mut run = Run::new();
    for client in 0..clients {
        let mut now = client * 37;
        for number in 0..operations {
            // An arbitrary formula that makes the durations uneven.
            let length = 150 + (number * 7919 + client * 104_729) % 400;
            #[allow(clippy::cast_precision_loss)] // small test times
            let (call, end) = (now as f64 / 10.0, (now + length) as f64 / 10.0);
            let name = format!("c{}", client + 1);
            if (number + client) % 3 == 0 {
                run.write(&name, client * 1000 + number, call, end);
            } else {
                run.read(&name, number, call, end);
            }
            now += length;
        }
    }
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(0.0, 2, "follower", 1);
    run
}

#[test]
fn dense_operations_are_grouped_and_counted() {
    let run = busy(5, 40);
    golden::check("timeline-busy", &draw(&run, &[], &three_nodes(), Window::Whole, UNICODE));
    golden::check("timeline-busy-start", &draw(&run, &[], &three_nodes(), Window::Auto, UNICODE));
}

#[test]
fn zooms_to_counterexample_in_large_history() {
    let mut run = busy(5, 40);
    let w1 = run.write("c6", 9001, 700.0, 704.0);
    let w2 = run.write("c6", 9002, 710.0, 715.0);
    let r1 = run.read("c7", 9001, 721.0, 724.0);
    let counterexample = [w1, w2, r1];
    golden::check("timeline-zoom", &draw(&run, &counterexample, &three_nodes(), Window::Auto, UNICODE));
    golden::check("timeline-zoom-ascii", &draw(&run, &counterexample, &three_nodes(), Window::Auto, ASCII));
    golden::check(
        "timeline-zoom-whole",
        &draw(&run, &counterexample, &three_nodes(), Window::Whole, UNICODE),
    );
    let window = Window::Between(690 * MS, 700 * MS);
    golden::check("timeline-zoom-chosen", &draw(&run, &counterexample, &three_nodes(), window, UNICODE));
}

#[test]
fn timeouts_add_lanes_up_to_limit() {
    let mut run = Run::new();
    for number in 0..6_i32 {
        let call = f64::from(number) * 20.0;
        let write = Operation::Write(i64::from(number).into());
        run.operation("c1", "x", write, (call, Some(call + 15.0)), Outcome::Unknown);
    }
    run.read("c1", 3, 130.0, 140.0);
    golden::check("timeline-timeouts", &draw(&run, &[], &[], Window::Auto, UNICODE));
}

#[test]
fn untrusted_text_is_escaped() {
    let mut run = Run::new();
    let controls = "\u{1b}[2J\u{202e}\r\n";
    let done = Outcome::Ok(Reply::Done);
    let long = Value::Text("0123456789".repeat(1000).into());
    run.operation(controls, controls, Operation::Write(controls.into()), (0.0, Some(30.0)), done.clone());
    run.operation(
        "a client with a long name",
        "日本語",
        Operation::Write(long),
        (10.0, Some(40.0)),
        done.clone(),
    );
    run.operation(
        "日本",
        "日本語",
        Operation::Read,
        (5.0, Some(60.0)),
        Outcome::Ok(Reply::Value("値".into())),
    );
    run.fault(0, controls, &[0], 5.0, 20.0);
    run.fault(1, &"a very long fault ".repeat(20), &[0], 30.0, 40.0);
    run.role(0.0, 0, "leader", 1);
    let nodes = [NodeName { name: controls.to_owned(), note: Some(controls.to_owned()) }];
    for (name, style) in [("timeline-hostile", UNICODE), ("timeline-hostile-ascii", ASCII)] {
        let text = draw(&run, &[OperationId(0)], &nodes, Window::Auto, style);
        assert!(text.chars().all(|c| c == '\n' || !c.is_control()), "{text:?}");
        golden::check(name, &text);
    }
}

#[test]
fn draws_degenerate_histories() {
    assert_eq!(draw(&Run::new(), &[], &[], Window::Auto, UNICODE), "no operations\n");
    let mut run = Run::new();
    let w = run.write("0", 1, 0.0, 0.0);
    let r = run.read("1", 2, 0.0, 0.0);
    for (index, id) in [w, r].into_iter().enumerate() {
        let record = &mut run.history.records[id.index()];
        record.call = Timestamp(i64::try_from(index).expect("the index fits in i64") * 2);
        record.end = Some(Timestamp(record.call.0 + 1));
    }
    run.history.time_unit = TimeUnit::EventIndex;
    golden::check("timeline-event-index", &draw(&run, &[w, r], &[], Window::Auto, UNICODE));
    // Zero-length operations and extreme timestamps.
    for (call, end) in [(0, 0), (i64::MIN, i64::MAX), (i64::MAX, i64::MAX), (i64::MIN, i64::MIN)] {
        for record in &mut run.history.records {
            (record.call, record.end) = (Timestamp(call), Some(Timestamp(end)));
        }
        for unit in [TimeUnit::EventIndex, TimeUnit::Unstated, TimeUnit::Nanoseconds] {
            run.history.time_unit = unit;
            for window in [Window::Auto, Window::Whole, Window::Between(call, call)] {
                assert!(draw(&run, &[w, r], &[], window, UNICODE).lines().count() >= 3);
            }
        }
    }
    let empty = History { time_unit: TimeUnit::Unstated, ..History::default() };
    let marks = Marks::default();
    let input =
        TimelineInput { history: &empty, events: &[], nodes: &[], marks, window: Window::Auto, style: ASCII };
    assert_eq!(timeline(&input), "no operations\n");
}

#[test]
fn colour_does_not_change_layout() {
    let (run, counterexample) = stale_read();
    let plain = draw(&run, &counterexample, &three_nodes(), Window::Auto, UNICODE);
    let marks = Marks { numbered: &counterexample, wrong: counterexample.last().copied() };
    let style = Style { colour: true, ..UNICODE };
    let nodes = three_nodes();
    let input = TimelineInput {
        history: &run.history,
        events: &run.events,
        nodes: &nodes,
        marks,
        window: Window::Auto,
        style,
    };
    let coloured = timeline(&input);
    let mut stripped = String::new();
    let mut rest = coloured.as_str();
    while let Some((before, after)) = rest.split_once('\u{1b}') {
        stripped.push_str(before);
        rest = after.split_once('m').expect("every sequence ends").1;
    }
    stripped.push_str(rest);
    assert_ne!(coloured, plain);
    let trim = |text: &str| text.lines().map(|line| line.trim_end().to_owned()).collect::<Vec<_>>();
    assert_eq!(trim(&stripped), trim(&plain));
}

#[test]
fn detailed_timeline_adds_terms_and_faults() {
    let mut run = Run::new();
    let counterexample = [run.write("c1", 5, 2.0, 6.0), run.read("c2", 0, 60.0, 65.0)];
    run.role(0.0, 0, "leader", 1).role(0.0, 1, "follower", 1).role(30.0, 1, "leader", 2);
    run.at(25.0, EventKind::Crashed { node: NodeId(0), lost_records: 0 });
    run.fault(0, "power failure", &[0], 25.0, 80.0);
    run.sort_events();
    let nodes = NodeName::numbered(2);
    let marks = Marks { numbered: &counterexample, wrong: Some(counterexample[1]) };
    let input = TimelineInput {
        history: &run.history,
        events: &run.events,
        nodes: &nodes,
        marks,
        window: Window::Auto,
        style: UNICODE,
    };
    let (brief, detailed) = (timeline(&input), detailed_timeline(&input));
    assert!(brief.contains("crashed") && brief.contains("follower") && brief.contains("leader"), "{brief}");
    for detail in ["leader (term 2)", "follower (term 1)", "power failure"] {
        assert!(detailed.contains(detail) && !brief.contains(detail), "{detail}\n{brief}\n{detailed}");
    }
}

#[test]
fn node_value_is_never_drawn_before_its_time() {
    for (millisecond, width) in (1..=100).flat_map(|millisecond| [(millisecond, 60), (millisecond, 110)]) {
        let mut run = Run::new();
        run.write("c1", 1, 0.0, 100.0);
        let changed = vec![(Property::Value(Key(0)), Some(Datum::Value(Value::Integer(123_456))))];
        run.role(0.0, 0, "leader", 1)
            .at(f64::from(millisecond), EventKind::Facts { node: NodeId(0), changed });
        // The fault's band starts in the column of the change.
        run.fault(0, "", &[], f64::from(millisecond), f64::from(millisecond));
        run.sort_events();
        let text =
            draw(&run, &[], &NodeName::numbered(1), Window::Between(0, 100 * MS), Style { width, ..UNICODE });
        let column =
            |needle: &str| text.lines().find_map(|line| Some(line[..line.find(needle)?].chars().count()));
        let (value, change) =
            (column("x=123456").expect("the value is drawn"), column("░").expect("the fault is drawn"));
        assert!(value >= change || text.contains(&format!("from {millisecond} ms: x=123456│")), "{text}");
    }
}

#[test]
fn node_value_at_the_right_edge_omits_a_repeated_key() {
    let mut run = Run::new();
    run.write("c1", 1, 0.0, 100.0);
    run.role(0.0, 0, "leader", 1);
    for (millisecond, value) in [(50.0, 1000), (93.0, 2000)] {
        let changed = vec![(Property::Value(Key(0)), Some(Datum::Value(Value::Integer(value))))];
        run.at(millisecond, EventKind::Facts { node: NodeId(0), changed });
    }
    run.sort_events();
    let text = draw(&run, &[], &NodeName::numbered(1), Window::Between(0, 100 * MS), UNICODE);
    assert!(text.contains("━x=1000━") && text.contains("━2000━\n"), "{text}");
}

#[test]
fn huge_counterexample_has_bounded_timeline() {
    let mut run = Run::new();
    let write = |n: i32| run.write(&format!("c{}", n % 50), i64::from(n), f64::from(n), f64::from(n) + 0.5);
    let counterexample: Vec<OperationId> = (0..100_000).map(write).collect();
    let text = draw(&run, &counterexample, &[], Window::Auto, UNICODE);
    assert!(text.lines().count() < 80 && text.contains("op100000") && text.contains("100,000"), "{text}");
    assert!(draw(&run, &counterexample, &[], Window::Whole, UNICODE).lines().count() < 80);
}

#[test]
fn long_transaction_is_abbreviated() {
    let mut run = Run::new();
    let steps: Vec<Step> = (0..1500).map(|n| Step::Append("x".into(), Value::Integer(n))).collect();
    let id = run.operation(
        "c1",
        "x",
        Operation::Transaction(steps.into()),
        (0.0, Some(1.0)),
        Outcome::Ok(Reply::Done),
    );
    let text = draw(&run, &[id], &[], Window::Auto, Style { width: 120, ..UNICODE });
    assert!(text.contains("append 3 to x and 1,496 more") && text.lines().count() <= 3, "{text}");
}
