//! The nodes of a driven cluster: their disks, timers and clocks, and what is in flight between them.

mod links;
mod shown;

use std::collections::VecDeque;

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::readable;
use super::script::{Nodes, Show, Tail};
use crate::machine::{Machine, Output};
use crate::{Answer, Context, Effect, Names, OperatorCommand, Random, Replica, Request, RequestId};

/// A message on its way.
pub(super) struct InFlight<M> {
    /// Counts every message of the run, so that `deliver all` knows which was sent first.
    sequence: u64,
    message: M,
}

/// The whole cluster and the text it has produced.
pub(super) struct Cluster<R: Replica> {
    pub(super) names: Names,
    pub(super) machines: Vec<Machine<R>>,
    pub(super) links: SortedMap<(NodeId, NodeId), VecDeque<InFlight<R::Message>>>,
    /// The links that `deliver all` passes over.
    pub(super) held: SortedSet<(NodeId, NodeId)>,
    pub(super) answers: Vec<(NodeId, RequestId, Answer)>,
    pub(super) show: Show,
    /// How often each node has booted.
    boots: Vec<u64>,
    config: R::Config,
    seed: u64,
    sent: u64,
    autosync: bool,
    output: String,
}

impl<R: Replica> Cluster<R> {
    pub(super) fn new(config: R::Config, nodes: u16, seed: u64) -> Self {
        let machine = |node| {
            let mut machine = Machine::new(NodeId(node), nodes, Random::new(seed, 0));
            machine.observed = true;
            machine
        };
        Self {
            names: Names::default(),
            machines: (0..nodes).map(machine).collect(),
            links: SortedMap::new(),
            held: SortedSet::new(),
            answers: Vec::new(),
            show: Show::Everything,
            boots: vec![0; usize::from(nodes)],
            config,
            seed,
            sent: 0,
            autosync: false,
            output: String::new(),
        }
    }

    // --- text ---

    pub(super) fn print(&mut self, line: &str) {
        self.output.push_str(line);
        self.output.push('\n');
    }

    /// Prints what must always be seen.
    fn tell(&mut self, text: &str) {
        self.print(&format!("  {text}"));
    }

    /// Prints what `show answers` leaves out.
    fn mention(&mut self, text: impl FnOnce(&Names) -> String) {
        if self.show == Show::Everything {
            let text = text(&self.names);
            self.tell(&text);
        }
    }

    pub(super) fn take_output(&mut self) -> String {
        std::mem::take(&mut self.output)
    }

    // --- nodes ---

    pub(super) fn machine(&self, node: NodeId) -> &Machine<R> {
        &self.machines[usize::from(node.0)]
    }

    fn machine_mut(&mut self, node: NodeId) -> &mut Machine<R> {
        &mut self.machines[usize::from(node.0)]
    }

    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.machine(node).replica.is_some()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = NodeId> + use<R> {
        (0..self.size()).map(NodeId)
    }

    fn size(&self) -> u16 {
        u16::try_from(self.machines.len()).expect("built from a 16-bit count")
    }

    pub(super) fn each(&mut self, nodes: Nodes, act: impl Fn(&mut Self, NodeId)) {
        match nodes {
            Nodes::All => self.all().for_each(|node| act(self, node)),
            Nodes::One(node) => act(self, node),
        }
    }

    pub(super) fn boot(&mut self, node: NodeId) {
        let boots = &mut self.boots[node.index()];
        *boots += 1;
        // A stream of its own for every boot: a crash more or less elsewhere shifts nothing here.
        let random = Random::new(self.seed, u64::from(node.0) << 32 | *boots);
        let machine = &mut self.machines[node.index()];
        machine.random = random;
        let effects = machine.boot(&self.config);
        self.carry_out(node, effects);
        self.settle(node);
    }

    /// One step of a node that is up.
    fn step(&mut self, node: NodeId, act: impl FnOnce(&mut R, &mut Context<'_, R>)) {
        let effects = self.machine_mut(node).step(act);
        self.carry_out(node, effects);
    }

    /// A step, and whatever completes at once because of it.
    fn step_and_settle(&mut self, node: NodeId, act: impl FnOnce(&mut R, &mut Context<'_, R>)) {
        self.step(node, act);
        self.settle(node);
    }

    fn settle(&mut self, node: NodeId) {
        while self.autosync && !self.machine(node).syncing.is_empty() {
            self.complete_sync(node);
        }
    }

    fn carry_out(&mut self, node: NodeId, effects: Vec<Effect<R>>) {
        for effect in effects {
            self.mention_effect(node, &effect);
            if let Some(output) = self.machine_mut(node).carry_out(effect) {
                self.leave(node, output);
            }
        }
    }

    /// Prints an effect that does not leave the node, or not yet.
    fn mention_effect(&mut self, node: NodeId, effect: &Effect<R>) {
        let (synced, written) = (self.machine(node).synced, self.machine(node).written);
        match effect {
            Effect::SendAfterSync { position, to, message } if *position > synced => {
                self.mention(|names| {
                    let message = names.readable(&format!("{message:?}"));
                    format!("{node} waits for sync {} → {to} {message}", position.0)
                });
            }
            Effect::ReplyAfterSync { position, to, answer } if *position > synced => {
                self.mention(|_| {
                    let (request, answer) = (readable::request(*to), readable::answer(answer));
                    format!("{node} waits for sync {} to answer {request} {answer}", position.0)
                });
            }
            Effect::SetTimer { timer, after } => {
                self.mention(|names| {
                    format!("{node} sets {} {after}", names.readable(&format!("{timer:?}")))
                });
            }
            Effect::CancelTimer { timer } => {
                self.mention(|names| format!("{node} cancels {}", names.readable(&format!("{timer:?}"))));
            }
            Effect::Append(record) => {
                self.mention(|names| format!("{node} appends {}", names.readable(&format!("{record:?}"))));
            }
            Effect::Sync => self.mention(|_| format!("{node} syncs to {}", written.0)),
            _ => {}
        }
    }

    fn leave(&mut self, node: NodeId, output: Output<R::Message>) {
        match output {
            Output::Send { to, message } => self.send(node, to, message),
            Output::Multicast { message } => {
                for to in self.all().filter(|&to| to != node) {
                    self.send(node, to, message.clone());
                }
            }
            Output::Reply { to, answer } => {
                self.tell(&format!("{node} answers {} {}", readable::request(to), readable::answer(&answer)));
                self.answers.push((node, to, answer));
            }
            Output::Note(text) => {
                let text = self.names.readable(&text);
                self.tell(&format!("{node} notes: {text}"));
            }
            Output::Broken { invariant, text } => {
                let text = self.names.readable(&text);
                self.tell(&format!("{node} reports a violation of {invariant}: {text}"));
            }
        }
    }

    // --- what else reaches a node ---

    /// Says that a node is down if it is.
    fn reaches(&mut self, node: NodeId) -> bool {
        let up = self.is_up(node);
        if !up {
            self.tell(&format!("{node} is down"));
        }
        up
    }

    pub(super) fn request(&mut self, node: NodeId, request: Request) {
        if self.reaches(node) {
            self.step_and_settle(node, |replica, cx| replica.on_client(request, cx));
        }
    }

    pub(super) fn operator(&mut self, node: NodeId, command: OperatorCommand) {
        if self.reaches(node) {
            self.step_and_settle(node, |replica, cx| replica.on_operator(command, cx));
        }
    }

    /// Fires the timer whose readable form (or `Debug` form, for tests) is `name`, or whose name up to its first bracket is, if only one is set.
    pub(super) fn fire(&mut self, node: NodeId, name: &str) -> Result<(), String> {
        if !self.reaches(node) {
            return Ok(());
        }
        let set: Vec<(R::Timer, String)> = self
            .machine(node)
            .timers
            .iter()
            .map(|&(timer, _)| (timer, self.names.readable(&format!("{timer:?}"))))
            .collect();
        let exact = set.iter().filter(|(timer, full)| full == name || format!("{timer:?}") == name);
        let short = set.iter().filter(|(_, full)| full.split(['(', ' ']).next() == Some(name));
        let mut found: Vec<_> = exact.collect();
        if found.is_empty() {
            found = short.collect();
        }
        match *found.as_slice() {
            [] => self.tell(&format!("{node} has not set {name}")),
            [&(timer, _)] => {
                let effects = self.machine_mut(node).fire(timer);
                self.carry_out(node, effects);
                self.settle(node);
            }
            _ => {
                let all: Vec<&str> = found.iter().map(|(_, full)| full.as_str()).collect();
                return Err(format!("more than one timer on {node} matches: {}", all.join(", ")));
            }
        }
        Ok(())
    }

    pub(super) fn clock(&mut self, node: NodeId, by: i64) {
        let by = u64::try_from(by).expect("the parser lets clocks go forward only");
        self.machine_mut(node).now += VirtualDuration(by);
    }

    pub(super) fn wall(&mut self, node: NodeId, by: i64) {
        let machine = self.machine_mut(node);
        machine.wall_offset = machine.wall_offset.saturating_add(by);
    }

    // --- disk ---

    pub(super) fn set_autosync(&mut self, on: bool) {
        self.autosync = on;
        for node in self.all() {
            if self.is_up(node) {
                self.settle(node);
            }
        }
    }

    pub(super) fn sync(&mut self, node: NodeId) {
        if !self.reaches(node) {
            return;
        }
        if self.machine(node).syncing.is_empty() {
            self.tell(&format!("{node} has no sync in progress"));
            return;
        }
        self.complete_sync(node);
        self.settle(node);
    }

    /// Completes all syncs that are under way.
    fn complete_sync(&mut self, node: NodeId) {
        let machine = self.machine_mut(node);
        let synced = *machine.syncing.last().expect("only a sync under way completes");
        let ready = machine.complete_sync(synced);
        self.mention(|_| format!("{node} synced to {}", synced.0));
        for output in ready {
            self.leave(node, output);
        }
        self.step(node, |replica, cx| replica.on_synced(synced, cx));
    }

    pub(super) fn crash(&mut self, node: NodeId, tail: Tail) {
        if !self.reaches(node) {
            return;
        }
        let machine = self.machine_mut(node);
        let unsynced = machine.unsynced();
        let kept = match tail {
            Tail::Lost | Tail::Torn | Tail::Wiped => 0,
            Tail::Kept => unsynced,
            Tail::KeptFirst(count) => count.min(unsynced),
        };
        machine.crash(kept);
        machine.torn_tail = tail == Tail::Torn && unsynced > 0;
        if tail == Tail::Wiped {
            machine.journal.clear();
        }
        let lost = unsynced - kept;
        let records = if lost == 1 { "record" } else { "records" };
        match lost {
            _ if tail == Tail::Wiped => self.tell(&format!("{node} crashes and loses its disk")),
            0 => self.tell(&format!("{node} crashes")),
            _ => self.tell(&format!("{node} crashes and loses {lost} unsynced {records}")),
        }
    }
}
