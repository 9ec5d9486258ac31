//! Each obligation is checked in the step that breaks it.

use std::sync::atomic::AtomicBool;

use anachron_node::{Answer, Context, Disk, OperatorCommand, Quorums, Replica, Request, View};
use anachron_sim::{Control, Environment, Fault, OperatorAction, UnsyncedTail, simulate};
use anachron_trace::{Event, EventKind, Observer};
use anachron_vocabulary::{Key, NodeId, Operation, Reply, Value, VirtualTime};

use crate::common::{client, cluster, disk, fault, script, write};

const BACKUP: NodeId = NodeId(1);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Bug {
    ReadsAlone,
    /// Not a bug: the primary lowers its quorum in the step in which it reads alone.
    DropsBackup,
    AcknowledgesBeforeSync,
    CommitsAlone,
    IgnoresDisk,
    ForgetsOnRead,
    /// Like `ReadsAlone`, with quorums that follow the members.
    ReadsAloneAmongMembers,
}

#[derive(Clone, Hash, Debug)]
enum Message {
    Forward(Request),
    Acknowledge { request: Request, length: u64 },
}

/// A primary or its backup, which only count the writes.
struct Pair {
    bug: Option<Bug>,
    length: u64,
    commit: u64,
    members: usize,
}

impl Replica for Pair {
    type Config = Option<Bug>;
    type Message = Message;
    type Timer = ();
    type Record = ();

    fn boot(&bug: &Option<Bug>, disk: Disk<'_, ()>, _: &mut Context<'_, Self>) -> Self {
        let length = if bug == Some(Bug::IgnoresDisk) { 0 } else { disk.records.len() as u64 };
        Self { bug, length, commit: 0, members: 2 }
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        match self.bug {
            Some(Bug::ReadsAlone | Bug::ReadsAloneAmongMembers) if request.operation.is_read() => {
                return respond(&request, cx);
            }
            Some(Bug::DropsBackup) if request.operation.is_read() => {
                self.members = 1;
                return respond(&request, cx);
            }
            Some(Bug::CommitsAlone) => self.commit = 1,
            _ => {}
        }
        cx.send(BACKUP, Message::Forward(request));
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Forward(request) => {
                let before = cx.appended();
                if !request.operation.is_read() {
                    self.length += 1;
                    cx.append(());
                    cx.sync();
                }
                let length = self.length;
                if request.operation.is_read() && self.bug == Some(Bug::ForgetsOnRead) {
                    self.length = 0;
                }
                let position =
                    if self.bug == Some(Bug::AcknowledgesBeforeSync) { before } else { cx.appended() };
                cx.send_after_sync(position, from, Message::Acknowledge { request, length });
            }
            Message::Acknowledge { request, length } => {
                self.commit = length;
                respond(&request, cx);
            }
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn on_operator(&mut self, command: OperatorCommand, _: &mut Context<'_, Self>) {
        if matches!(command, OperatorCommand::RemoveNode { .. }) {
            self.members -= 1;
        }
    }

    fn view(&self) -> View {
        View { commit: self.commit, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        let Message::Acknowledge { length, .. } = *message else { return None };
        Some(self.length >= length)
    }

    fn quorums(&self, _: &Option<Bug>, _: usize) -> Quorums {
        let quorums = Quorums::NONE.with_read(self.members).with_durable(1);
        if self.bug == Some(Bug::ReadsAloneAmongMembers) { quorums.following_members() } else { quorums }
    }

    fn may_promote(&self, node: NodeId) -> bool {
        node == BACKUP
    }

    fn log_length(&self) -> Option<u64> {
        Some(self.length)
    }
}

fn respond(request: &Request, cx: &mut Context<'_, Pair>) {
    let reply = if request.operation.is_read() { Reply::Value(1.into()) } else { Reply::Done };
    cx.reply(request.id, Answer::Ok(reply));
}

struct Violations(Vec<&'static str>);

impl Observer for Violations {
    fn observe(&mut self, event: Event) {
        if let EventKind::Broken { invariant, .. } = event.what {
            self.0.push(invariant);
        }
    }
}

/// Returns a run with a write to a slow disk, a restart of the backup and a read.
fn environment() -> Environment {
    Environment {
        clients: vec![client("c", script(&[(10, write(1)), (300, Operation::Read)]))],
        disks: vec![disk(30); 2],
        faults: vec![fault(150, 200, Fault::Crash { node: BACKUP, tail: UnsyncedTail::Lose, wipe: false })],
        ..cluster(2)
    }
}

#[test]
fn each_bug_breaks_its_obligation_without_changing_the_run() {
    for (bug, expected) in [
        (None, None),
        (Some(Bug::DropsBackup), None),
        (Some(Bug::ReadsAlone), Some("Read Confirmation")),
        (Some(Bug::AcknowledgesBeforeSync), Some("Update Durability")),
        (Some(Bug::CommitsAlone), Some("Successor Completeness")),
        (Some(Bug::IgnoresDisk), Some("Promise Keeping")),
        (Some(Bug::ForgetsOnRead), Some("Promise Keeping")),
    ] {
        let [checked, unchecked] = [true, false].map(|is_checked| {
            let mut environment = environment();
            environment.settings.check_obligations = is_checked;
            let mut violations = Violations(Vec::new());
            let run = simulate::<Pair>(
                &environment,
                &bug,
                &mut violations,
                Control::guarded(&AtomicBool::new(false)),
            );

            assert_eq!(violations.0, Vec::from_iter(if is_checked { expected } else { None }), "{bug:?}");
            run.fingerprint
        });
        assert_eq!(checked, unchecked, "{bug:?}");
    }
}

#[test]
fn quorums_that_follow_the_members_are_checked_while_those_change() {
    let (add, remove) =
        (OperatorCommand::AddVoter { node: BACKUP }, OperatorCommand::RemoveNode { node: BACKUP });
    for (bug, command, node, at_ms, is_caught) in [
        (Bug::ReadsAloneAmongMembers, &add, NodeId(0), 250, true),
        (Bug::ReadsAloneAmongMembers, &remove, NodeId(0), 250, false),
        // Another node already knows of the smaller quorum.
        (Bug::ReadsAloneAmongMembers, &remove, BACKUP, 250, false),
        // Other quorums are checked only until the first change.
        (Bug::ReadsAlone, &add, NodeId(0), 250, false),
        (Bug::ReadsAlone, &add, NodeId(0), 400, true),
    ] {
        let action = OperatorAction { at: VirtualTime(at_ms * 1_000_000), node, command: command.clone() };
        let mut environment = Environment { operator: vec![action], ..environment() };
        environment.settings.check_obligations = true;
        let mut violations = Violations(Vec::new());
        simulate::<Pair>(
            &environment,
            &Some(bug),
            &mut violations,
            Control::guarded(&AtomicBool::new(false)),
        );

        assert_eq!(
            violations.0,
            Vec::from_iter(is_caught.then_some("Read Confirmation")),
            "{bug:?} {command:?}"
        );
    }
}
