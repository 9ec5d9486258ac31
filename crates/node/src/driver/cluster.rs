//! The state of a scripted cluster: its nodes and the messages in flight between them.

mod inspect;
mod links;

use std::collections::VecDeque;

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::readable;
use super::script::{Nodes, Tail, Verbosity};
use crate::machine::{Machine, Output};
use crate::{Answer, Context, Effect, Names, OperatorCommand, Random, Replica, Request, RequestId};

/// A message that has been sent but not delivered.
pub(super) struct InFlight<M> {
    /// The global send order, which `deliver all` follows.
    sequence: u64,
    message: M,
}

/// The cluster and its transcript so far.
pub(super) struct Cluster<R: Replica> {
    pub(super) names: Names,
    pub(super) machines: Vec<Machine<R>>,
    pub(super) links: SortedMap<(NodeId, NodeId), VecDeque<InFlight<R::Message>>>,
    /// The links that `deliver all` skips.
    pub(super) held: SortedSet<(NodeId, NodeId)>,
    pub(super) answers: Vec<(NodeId, RequestId, Answer)>,
    pub(super) verbosity: Verbosity,
    /// The number of times each node has booted.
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
            verbosity: Verbosity::Everything,
            boots: vec![0; usize::from(nodes)],
            config,
            seed,
            sent: 0,
            autosync: false,
            output: String::new(),
        }
    }

    // --- output ---

    pub(super) fn print(&mut self, line: &str) {
        self.output.push_str(line);
        self.output.push('\n');
    }

    /// Prints an indented line at every verbosity.
    fn print_event(&mut self, text: &str) {
        self.print(&format!("  {text}"));
    }

    /// Prints an indented line unless `show answers` is in effect.
    fn print_detail(&mut self, text: impl FnOnce(&Names) -> String) {
        if self.verbosity == Verbosity::Everything {
            let text = text(&self.names);
            self.print_event(&text);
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

    pub(super) fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<R> {
        (0..self.size()).map(NodeId)
    }

    fn size(&self) -> u16 {
        u16::try_from(self.machines.len()).expect("the number of nodes fits in u16")
    }

    pub(super) fn for_nodes(&mut self, nodes: Nodes, action: impl Fn(&mut Self, NodeId)) {
        match nodes {
            Nodes::All => self.node_ids().for_each(|node| action(self, node)),
            Nodes::One(node) => action(self, node),
        }
    }

    pub(super) fn boot(&mut self, node: NodeId) {
        let boots = &mut self.boots[node.index()];
        *boots += 1;
        // Use a new stream for each boot, so that adding or removing a crash does not affect other boots.
        let random = Random::new(self.seed, u64::from(node.0) << 32 | *boots);
        let machine = &mut self.machines[node.index()];
        machine.random = random;
        let effects = machine.boot(&self.config);
        self.apply_effects(node, effects);
        self.run_autosync(node);
    }

    /// Runs one handler on a node that is up, and applies its effects.
    fn step(&mut self, node: NodeId, handler: impl FnOnce(&mut R, &mut Context<'_, R>)) {
        let effects = self.machine_mut(node).step(handler);
        self.apply_effects(node, effects);
    }

    /// Runs one handler, then completes any syncs if `autosync` is on.
    fn step_and_autosync(&mut self, node: NodeId, handler: impl FnOnce(&mut R, &mut Context<'_, R>)) {
        self.step(node, handler);
        self.run_autosync(node);
    }

    fn run_autosync(&mut self, node: NodeId) {
        while self.autosync && !self.machine(node).syncing.is_empty() {
            self.complete_sync(node);
        }
    }

    fn apply_effects(&mut self, node: NodeId, effects: Vec<Effect<R>>) {
        for effect in effects {
            self.print_effect(node, &effect);
            if let Some(output) = self.machine_mut(node).apply_effect(effect) {
                self.route_output(node, output);
            }
        }
    }

    /// Prints a timer or journal effect, or a message or response that must wait for a sync.
    fn print_effect(&mut self, node: NodeId, effect: &Effect<R>) {
        let (synced, written) = (self.machine(node).synced, self.machine(node).written);
        match effect {
            Effect::SendAfterSync { position, to, message } if *position > synced => {
                self.print_detail(|names| {
                    let message = names.readable(&format!("{message:?}"));
                    format!("{node} waits for sync {} → {to} {message}", position.0)
                });
            }
            Effect::ReplyAfterSync { position, to, answer } if *position > synced => {
                self.print_detail(|_| {
                    let (request, answer) = (readable::request(*to), readable::answer(answer));
                    format!("{node} waits for sync {} to answer {request} {answer}", position.0)
                });
            }
            Effect::SetTimer { timer, after } => {
                self.print_detail(|names| {
                    format!("{node} sets {} {after}", names.readable(&format!("{timer:?}")))
                });
            }
            Effect::CancelTimer { timer } => {
                self.print_detail(|names| {
                    format!("{node} cancels {}", names.readable(&format!("{timer:?}")))
                });
            }
            Effect::Append(record) => {
                self.print_detail(|names| {
                    format!("{node} appends {}", names.readable(&format!("{record:?}")))
                });
            }
            Effect::Sync => self.print_detail(|_| format!("{node} syncs to {}", written.0)),
            _ => {}
        }
    }

    fn route_output(&mut self, node: NodeId, output: Output<R::Message>) {
        match output {
            Output::Send { to, message } => self.send(node, to, message),
            Output::Multicast { message } => {
                for to in self.node_ids().filter(|&to| to != node) {
                    self.send(node, to, message.clone());
                }
            }
            Output::Reply { to, answer } => {
                self.print_event(&format!(
                    "{node} answers {} {}",
                    readable::request(to),
                    readable::answer(&answer)
                ));
                self.answers.push((node, to, answer));
            }
            Output::Note(text) => {
                let text = self.names.readable(&text);
                self.print_event(&format!("{node} notes: {text}"));
            }
            Output::Broken { invariant, text } => {
                let text = self.names.readable(&text);
                self.print_event(&format!("{node} reports a violation of {invariant}: {text}"));
            }
        }
    }

    // --- inputs other than messages ---

    /// Returns whether a node is up. If it is down, reports that in the transcript.
    fn require_up(&mut self, node: NodeId) -> bool {
        let up = self.is_up(node);
        if !up {
            self.print_event(&format!("{node} is down"));
        }
        up
    }

    pub(super) fn request(&mut self, node: NodeId, request: Request) {
        if self.require_up(node) {
            self.step_and_autosync(node, |replica, cx| replica.on_client(request, cx));
        }
    }

    pub(super) fn operator(&mut self, node: NodeId, command: OperatorCommand) {
        if self.require_up(node) {
            self.step_and_autosync(node, |replica, cx| replica.on_operator(command, cx));
        }
    }

    /// Fires the pending timer whose transcript or `Debug` form is `name`. If there is none, `name` is
    /// matched against the timers' variant names, without their fields. Fails if more than one timer matches.
    pub(super) fn fire_timer(&mut self, node: NodeId, name: &str) -> Result<(), String> {
        if !self.require_up(node) {
            return Ok(());
        }
        let pending: Vec<(R::Timer, String)> = self
            .machine(node)
            .timers
            .iter()
            .map(|&(timer, _)| (timer, self.names.readable(&format!("{timer:?}"))))
            .collect();
        let exact = pending.iter().filter(|(timer, full)| full == name || format!("{timer:?}") == name);
        let short = pending.iter().filter(|(_, full)| full.split(['(', ' ']).next() == Some(name));
        let mut matches: Vec<_> = exact.collect();
        if matches.is_empty() {
            matches = short.collect();
        }
        match *matches.as_slice() {
            [] => self.print_event(&format!("{node} has not set {name}")),
            [&(timer, _)] => {
                let effects = self.machine_mut(node).fire(timer);
                self.apply_effects(node, effects);
                self.run_autosync(node);
            }
            _ => {
                let candidates: Vec<&str> = matches.iter().map(|(_, full)| full.as_str()).collect();
                return Err(format!("more than one timer on {node} matches: {}", candidates.join(", ")));
            }
        }
        Ok(())
    }

    pub(super) fn advance_clock(&mut self, node: NodeId, by: i64) {
        let by = u64::try_from(by).expect("the parser rejects negative durations");
        self.machine_mut(node).now += VirtualDuration(by);
    }

    pub(super) fn step_wall_clock(&mut self, node: NodeId, by: i64) {
        let machine = self.machine_mut(node);
        machine.wall_offset = machine.wall_offset.saturating_add(by);
    }

    // --- disk ---

    pub(super) fn set_autosync(&mut self, on: bool) {
        self.autosync = on;
        for node in self.node_ids() {
            if self.is_up(node) {
                self.run_autosync(node);
            }
        }
    }

    pub(super) fn sync(&mut self, node: NodeId) {
        if !self.require_up(node) {
            return;
        }
        if self.machine(node).syncing.is_empty() {
            self.print_event(&format!("{node} has no sync in progress"));
            return;
        }
        self.complete_sync(node);
        self.run_autosync(node);
    }

    /// Completes all syncs in progress.
    fn complete_sync(&mut self, node: NodeId) {
        let machine = self.machine_mut(node);
        let synced = *machine.syncing.last().expect("a sync is in progress");
        let ready = machine.complete_sync(synced);
        self.print_detail(|_| format!("{node} synced to {}", synced.0));
        for output in ready {
            self.route_output(node, output);
        }
        self.step(node, |replica, cx| replica.on_synced(synced, cx));
    }

    pub(super) fn crash(&mut self, node: NodeId, tail: Tail) {
        if !self.require_up(node) {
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
            _ if tail == Tail::Wiped => self.print_event(&format!("{node} crashes and loses its disk")),
            0 => self.print_event(&format!("{node} crashes")),
            _ => self.print_event(&format!("{node} crashes and loses {lost} unsynced {records}")),
        }
    }
}
