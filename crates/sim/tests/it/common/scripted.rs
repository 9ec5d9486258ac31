//! A replica that follows test-defined rules from inputs to actions, and logs every input as a note.

use anachron_node::{Answer, Context, Disk, OperatorCommand, Position, Replica, Request, RequestId, View};
use anachron_sim::{Control, Environment, Run, simulate};
use anachron_trace::Recorder;
use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration};

use super::trace::Trace;

/// The input that triggers a rule.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum On {
    /// Any boot of the node.
    Boot,
    /// A boot at a positive wall-clock time, which normally means a restart.
    Restart,
    Timer(&'static str),
    Message(&'static str),
    /// The n-th request of this incarnation, starting at 1.
    Request(usize),
    EveryRequest,
    Synced(u64),
    Operator,
}

/// An action of a rule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Do {
    Send(u16, &'static str),
    Multicast(&'static str),
    Timer(&'static str, VirtualDuration),
    Cancel(&'static str),
    Append(u64),
    Sync,
    SendAfterSync(u64, u16, &'static str),
    /// Responds to the n-th request of this incarnation, starting at 1.
    Reply(usize, Answer),
    /// Responds to the latest request.
    ReplyToLast(Answer),
    ReplyAfterSync(u64, usize, Answer),
    /// Sets the role and term that the node reports.
    SetRole(&'static str, u64),
}

/// The rules of all nodes, as `(node, input, actions)`. All matching rules run, in order.
#[derive(Clone, Default)]
pub(crate) struct Rules(pub(crate) Vec<(u16, On, Vec<Do>)>);

pub(crate) struct ScriptedReplica {
    rules: Rules,
    requests: Vec<RequestId>,
    role: (&'static str, u64),
}

impl ScriptedReplica {
    fn log_input(cx: &mut Context<'_, Self>, input: &str) {
        let (now, wall) = (cx.now(), cx.wall_clock());
        cx.note(|| format!("{input} @{} wall {wall}", now.0));
    }

    fn apply_rules(&mut self, input: On, cx: &mut Context<'_, Self>) {
        let me = cx.me().0;
        let matching: Vec<Do> = self
            .rules
            .0
            .iter()
            .filter(|(node, on, _)| *node == me && *on == input)
            .flat_map(|(_, _, actions)| actions.clone())
            .collect();
        for action in matching {
            match action {
                Do::Send(to, text) => cx.send(NodeId(to), text),
                Do::Multicast(text) => cx.multicast(text),
                Do::Timer(name, after) => cx.set_timer(name, after),
                Do::Cancel(name) => cx.cancel_timer(name),
                Do::Append(record) => {
                    cx.append(record);
                }
                Do::Sync => cx.sync(),
                Do::SendAfterSync(position, to, text) => {
                    cx.send_after_sync(Position(position), NodeId(to), text);
                }
                Do::Reply(number, response) => cx.reply(self.requests[number - 1], response),
                Do::ReplyToLast(response) => {
                    cx.reply(*self.requests.last().expect("a request has arrived"), response);
                }
                Do::ReplyAfterSync(position, number, response) => {
                    cx.reply_after_sync(Position(position), self.requests[number - 1], response);
                }
                Do::SetRole(role, term) => self.role = (role, term),
            }
        }
    }
}

impl Replica for ScriptedReplica {
    type Config = Rules;
    type Message = &'static str;
    type Timer = &'static str;
    type Record = u64;

    const RECORDS_STAND_ALONE: bool = true;

    fn boot(config: &Rules, disk: Disk<'_, u64>, cx: &mut Context<'_, Self>) -> Self {
        let mut replica = Self { rules: config.clone(), requests: Vec::new(), role: ("scripted", 0) };
        let torn = if disk.torn_tail { " torn" } else { "" };
        let appended = match cx.appended().0 {
            0 => String::new(),
            appended => format!(" appended {appended}"),
        };
        Self::log_input(cx, &format!("boot {:?}{torn}{appended}", disk.records));
        replica.apply_rules(On::Boot, cx);
        if cx.wall_clock() > 0 {
            replica.apply_rules(On::Restart, cx);
        }
        replica
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        Self::log_input(cx, &format!("request {}.{}", request.id.client.0, request.id.serial));
        self.requests.push(request.id);
        self.apply_rules(On::Request(self.requests.len()), cx);
        self.apply_rules(On::EveryRequest, cx);
    }

    fn on_message(&mut self, from: NodeId, message: &'static str, cx: &mut Context<'_, Self>) {
        Self::log_input(cx, &format!("message {message} from {from}"));
        self.apply_rules(On::Message(message), cx);
    }

    fn on_timer(&mut self, timer: &'static str, cx: &mut Context<'_, Self>) {
        Self::log_input(cx, &format!("timer {timer}"));
        self.apply_rules(On::Timer(timer), cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        Self::log_input(cx, &format!("synced {}", synced.0));
        self.apply_rules(On::Synced(synced.0), cx);
    }

    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        Self::log_input(cx, &format!("operator {command:?}"));
        self.apply_rules(On::Operator, cx);
    }

    fn view(&self) -> View {
        View { role: self.role.0, term: self.role.1, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}

/// Runs a cluster of [`ScriptedReplica`]s and records the trace.
pub(crate) fn run_rules(env: &Environment, rules: &[(u16, On, Vec<Do>)]) -> (Run, Trace) {
    let mut recorder = Recorder::default();
    let run = simulate::<ScriptedReplica>(env, &Rules(rules.to_vec()), &mut recorder, Control::default());
    run.history.validate().expect("a well-formed history");
    (run, Trace::new(recorder.events))
}
