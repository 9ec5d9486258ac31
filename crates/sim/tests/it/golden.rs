//! A snapshot of one small run: a primary, a backup, one client, a link failure and a crash.
//!
//! `UPDATE_EXPECT=1 cargo test -p anachron-sim golden` regenerates the file. Explain any change in the commit
//! message.

use std::fmt::Write as _;

use anachron_node::Datum;
use anachron_sim::{Control, Environment, Fault, FinalProbes, Run, ScheduledFault, UnsyncedTail, simulate};
use anachron_trace::{Event, EventKind, Recorder};
use anachron_vocabulary::{NodeId, Operation};

use crate::common::store::{Settings, Store};
use crate::common::{KEY, c, client, cluster, disk, fault, ms, n, script, write};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/golden/tiny_run.txt");

fn tiny_cluster() -> Environment {
    let mut env = Environment { seed: 7, duration: ms(70), ..cluster(2) };
    env.disks = vec![disk(2), disk(2)];
    env.clients = vec![client("alice", script(&[(5, write(1)), (15, write(2)), (36, Operation::Read)]))];
    let labelled = |label: &str, fault| ScheduledFault { label: label.to_owned(), ..fault };
    let cut = Fault::Cut { from: vec![n(0)], to: vec![c(0)] };
    let crash = Fault::Crash { node: NodeId(0), tail: UnsyncedTail::Lose, wipe: false };
    env.faults =
        vec![labelled("responses lost", fault(12, 20, cut)), labelled("n1 down", fault(22, 30, crash))];
    env.recovery = Some(FinalProbes { settle: ms(30), probe: (KEY, Operation::Read), within: ms(20) });
    env
}

fn format_event(event: &Event) -> String {
    let description = match &event.what {
        EventKind::Call { client, id, key, operation } => {
            format!("{client} calls {} on {}: {operation:?}", id.0, key.0)
        }
        EventKind::Return { client, id, outcome } => format!("{client} returns from {}: {outcome:?}", id.0),
        EventKind::Sent { message, from, to, label, .. } => format!("m{} {from} → {to}: {label}", message.0),
        EventKind::Delivered { message } => format!("m{} arrives", message.0),
        EventKind::Lost { message, why } => format!("m{} is lost: {why}", message.0),
        EventKind::Timer { node, label } => format!("{node} timer {label}"),
        EventKind::Appended { node, label } => format!("{node} writes {label}"),
        EventKind::Synced { node, records } => format!("{node} synced up to {records}"),
        EventKind::Crashed { node, lost_records } => format!("{node} crashes, {lost_records} records lost"),
        EventKind::Booted { node, boot } => format!("{node} boots, incarnation {boot}"),
        EventKind::Paused { node } => format!("{node} pauses"),
        EventKind::Resumed { node } => format!("{node} resumes"),
        EventKind::Role { node, role, term, commit, .. } => {
            format!("{node} is {role}, term {term}, commit {commit}")
        }
        EventKind::Applied { node, changes, .. } => format!("{node} has applied {changes} changes"),
        EventKind::Facts { node, changed } => {
            let fact = |datum: &Option<Datum>| datum.as_ref().map_or("removed".to_owned(), Datum::to_string);
            let facts = changed.iter().map(|(property, datum)| format!("{property} {}", fact(datum)));
            format!("{node} shows {}", facts.collect::<Vec<_>>().join(", "))
        }
        EventKind::StepFact { node, fact } => format!("{node} states {fact:?}"),
        EventKind::Note { node, text } => format!("{node} notes: {text}"),
        EventKind::Broken { node, invariant, text, .. } => format!("{node} violates {invariant}: {text}"),
        EventKind::FaultBegins { label, .. } => format!("fault begins: {label}"),
        EventKind::FaultEnds { fault } => format!("fault {fault} ends"),
        EventKind::Operator { node, label, .. } => format!("{node} receives operator command: {label}"),
    };
    format!("{:>10} {:>4}  {description}", event.time.to_string(), event.step)
}

fn format_run(run: &Run, events: &[Event]) -> String {
    let mut text = String::from("      time step  event\n");
    for event in events {
        writeln!(text, "{}", format_event(event)).expect("writing to a string cannot fail");
    }
    text.push_str("\nhistory\n");
    for (id, record) in run.history.iter() {
        let (client, call) = (run.history.client_name(record.client), record.call.0);
        let end = record.end.map_or("never".to_owned(), |end| end.0.to_string());
        let (operation, outcome) = (&record.operation, &record.outcome);
        writeln!(text, "{} {client} {operation:?} {call}..{end} {outcome:?}", id.0)
            .expect("writing to a string cannot fail");
    }
    writeln!(text, "\n{:#?}\n{:#?}\nfingerprint {}", run.statistics, run.rest, run.fingerprint)
        .expect("writing to a string cannot fail");
    text
}

#[test]
fn tiny_run_matches_snapshot() {
    let mut recorder = Recorder::default();
    let run = simulate::<Store>(&tiny_cluster(), &Settings::default(), &mut recorder, Control::default());
    let actual = format_run(&run, &recorder.events);
    expect_test::expect_file![FILE].assert_eq(&actual);
}
