//! A script that is being searched for, in a form that is easy to edit, and its text.

use anachron_scenario::{Model, Strategy, script_word};
use anachron_sim::script::{MessageChoice, Reach};
use anachron_vocabulary::{NodeId, Operation, Value, VirtualDuration};

use super::wording::{Names, operation_text, strategy_lines};

/// A script without its title and statements.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Draft {
    pub(super) strategy: Strategy,
    pub(super) nodes: usize,
    /// The data type, unless it is left to follow from the operations.
    pub(super) model: Option<Model>,
    /// The initial value of each key that has one.
    pub(super) initial: Vec<(String, Value)>,
    pub(super) is_fifo: bool,
    pub(super) skips_election: bool,
    pub(super) steps: Vec<Step>,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Step {
    pub(super) action: Action,
    pub(super) reach: Reach,
}

/// The messages in flight between two nodes, or one of them. `None` stands for all messages.
pub(super) type Messages = Option<(NodeId, NodeId, Option<MessageChoice>)>;

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Action {
    Call {
        client: usize,
        key: String,
        operation: Operation,
        node: Option<NodeId>,
    },
    Retry {
        client: usize,
        node: Option<NodeId>,
    },
    Promote(NodeId),
    Timeout(NodeId),
    Fire(NodeId, String),
    Sync(NodeId),
    Deliver(Messages),
    /// A node's response to a client arrives.
    Respond(NodeId, usize),
    Drop(Messages),
    Duplicate(Messages),
    Wait(VirtualDuration),
    Begin(Outage, NodeId),
    End(Outage, NodeId),
    /// A wall clock jumps by a number of nanoseconds.
    Clock(NodeId, i64),
    /// These nodes are separated from the others.
    Isolate(Vec<NodeId>),
    /// The links from one node to others fail.
    Cut(NodeId, Vec<NodeId>),
    Heal,
}

/// A fault of one node that a later step can end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outage {
    Crash,
    /// A crash that loses the disk.
    Wipe,
    Pause,
    Freeze,
}

impl From<Action> for Step {
    fn from(action: Action) -> Self {
        Self { action, reach: Reach::default() }
    }
}

impl Action {
    /// Returns the node at which the step starts, if it names one.
    pub(super) fn origin(&self) -> Option<NodeId> {
        match self {
            Self::Call { node, .. } | Self::Retry { node, .. } => *node,
            Self::Promote(node) | Self::Timeout(node) | Self::Fire(node, _) | Self::Sync(node) => Some(*node),
            Self::Deliver(Some((_, to, _))) => Some(*to),
            _ => None,
        }
    }

    fn nodes_mut(&mut self) -> Vec<&mut NodeId> {
        match self {
            Self::Call { node, .. } | Self::Retry { node, .. } => node.iter_mut().collect(),
            Self::Promote(node)
            | Self::Timeout(node)
            | Self::Fire(node, _)
            | Self::Sync(node)
            | Self::Respond(node, _)
            | Self::Begin(_, node)
            | Self::End(_, node)
            | Self::Clock(node, _) => vec![node],
            Self::Deliver(messages) | Self::Drop(messages) | Self::Duplicate(messages) => {
                messages.iter_mut().flat_map(|(from, to, _)| [from, to]).collect()
            }
            Self::Isolate(nodes) => nodes.iter_mut().collect(),
            Self::Cut(from, to) => to.iter_mut().chain([from]).collect(),
            Self::Wait(_) | Self::Heal => Vec::new(),
        }
    }
}

impl Step {
    /// Removes the clauses that this kind of step cannot have, and those that limit nothing.
    fn tidy(&mut self, nodes: usize) {
        let (action, reach) = (&self.action, &mut self.reach);
        let is_call = matches!(action, Action::Call { .. } | Action::Retry { .. });
        let is_election = matches!(action, Action::Promote(_) | Action::Timeout(_));
        let is_input = matches!(action, Action::Deliver(_) | Action::Sync(_) | Action::Fire(..));
        reach.without_reply &= is_call || is_input;
        reach.until_elected &= is_election || is_input;
        reach.once &= matches!(action, Action::Deliver(Some(_)));

        // Among the faults, only the end of an outage makes a node act.
        if !(is_call || is_election || is_input || matches!(action, Action::Wait(_) | Action::End(..))) {
            *reach = Reach::default();
        }
        if let Some(reached) = &mut reach.nodes {
            let is_reached = |node: &NodeId| reached.contains(node) || action.origin() == Some(*node);
            *reached = (0..nodes).map(NodeId::from_index).filter(is_reached).collect();
            if reached.len() == nodes {
                reach.nodes = None;
            }
        }
    }

    /// Returns how much of a reader's attention the step takes.
    fn weight(&self) -> usize {
        let Reach { nodes, until_elected, once, without_reply, without_sync } = &self.reach;
        let clauses = [nodes.is_some(), *until_elected, *once, *without_reply, *without_sync];
        let details = match &self.action {
            Action::Deliver(messages) | Action::Drop(messages) | Action::Duplicate(messages) => {
                match messages {
                    Some((_, _, Some(choice))) => 3 + usize::from(choice.older > 0),
                    Some(_) => 1,
                    None => 0,
                }
            }
            Action::Fire(..) => 4,
            Action::Call { node, operation, .. } => usize::from(node.is_some() && !operation.is_read()),
            Action::Clock(_, by) => usize::from(by % 1_000_000_000 != 0),
            Action::Wait(duration) => usize::from(duration.0 % 1_000_000_000 != 0),
            Action::Cut(..) => 1,
            _ => 0,
        };
        20 + details + 2 * clauses.into_iter().filter(|&has_clause| has_clause).count()
    }
}

impl Draft {
    /// Returns a measure of length, in which a step outweighs any of its details.
    pub(super) fn weight(&self) -> usize {
        let lines = [self.model.is_some(), !self.initial.is_empty(), self.is_fifo, self.skips_election];
        let header =
            4 * lines.into_iter().filter(|&has_line| has_line).count() + self.strategy.weakenings.len();
        header + 2 * self.nodes.abs_diff(3) + self.steps.iter().map(Step::weight).sum::<usize>()
    }

    /// Exchanges two nodes in every step.
    pub(super) fn swap_nodes(&mut self, first: NodeId, second: NodeId) {
        for Step { action, reach } in &mut self.steps {
            for node in action.nodes_mut().into_iter().chain(reach.nodes.iter_mut().flatten()) {
                if *node == first {
                    *node = second;
                } else if *node == second {
                    *node = first;
                }
            }
        }
    }

    /// Removes the steps that an edit has made invalid, such as a restart without its crash.
    pub(super) fn tidy(&mut self) {
        let nodes = self.nodes;
        let mut outages: Vec<(Outage, NodeId)> = Vec::new();
        let mut callers = Vec::new();
        let mut is_cut = false;

        self.steps.retain_mut(|step| {
            step.tidy(nodes);
            if step.action.nodes_mut().iter().any(|node| node.index() >= nodes) {
                return false;
            }
            let kind = |outage| if outage == Outage::Wipe { Outage::Crash } else { outage };
            match step.action {
                Action::Call { client, .. } => callers.push(client),
                Action::Retry { client, .. } | Action::Respond(_, client) => {
                    return callers.contains(&client);
                }
                Action::Begin(outage, node) => {
                    let is_down = outages.contains(&(Outage::Crash, node)) && outage != Outage::Freeze;
                    if is_down || outages.contains(&(outage, node)) {
                        return false;
                    }
                    outages.retain(|&other| kind(outage) != Outage::Crash || other != (Outage::Pause, node));
                    outages.push((kind(outage), node));
                }
                Action::End(outage, node) => {
                    return outages.extract_if(.., |other| *other == (kind(outage), node)).count() > 0;
                }
                Action::Isolate(_) | Action::Cut(..) => is_cut = true,
                Action::Heal => return std::mem::take(&mut is_cut),
                _ => {}
            }
            true
        });
    }

    /// Returns the lines before the first step, and the steps. Returns `None` if no script has one of the operations.
    pub(super) fn lines(&self, names: &Names) -> Option<(Vec<String>, Vec<String>)> {
        let mut names = names.clone();
        let steps = self
            .steps
            .iter()
            .map(|step| Some(action_text(&step.action, &mut names)? + &clauses(step, &names)));
        let steps: Vec<String> = steps.collect::<Option<_>>()?;

        let mut header = strategy_lines(&self.strategy);
        header.extend(names.nodes_line(self.nodes));
        header.extend(self.model.map(|model| format!("model {}", model.name())));
        header.extend(self.is_fifo.then(|| "links fifo".to_owned()));
        header.extend(names.initial_line(&self.initial));
        header.extend(self.skips_election.then(|| "initially nobody leads".to_owned()));
        Some((header, steps))
    }
}

fn action_text(action: &Action, names: &mut Names) -> Option<String> {
    let at = |node: &Option<NodeId>, names: &Names| {
        node.map(|node| format!(" at {}", names.node(node))).unwrap_or_default()
    };
    Some(match action {
        Action::Call { client, key, operation, node } => {
            format!("{} {}{}", names.client(*client), operation_text(operation, key, names)?, at(node, names))
        }
        Action::Retry { client, node } => format!("{} retries{}", names.client(*client), at(node, names)),
        Action::Promote(node) => format!("promote {}", names.node(*node)),
        Action::Timeout(node) => format!("timeout {}", names.node(*node)),
        Action::Fire(node, timer) => format!("fire {} at {}", script_word(timer), names.node(*node)),
        Action::Sync(node) => format!("sync {}", names.node(*node)),
        Action::Deliver(messages) => format!("deliver {}", messages_text(messages, names)),
        Action::Respond(node, client) => {
            let client = names.client(*client);
            format!("deliver {} to {client}", names.node(*node))
        }
        Action::Drop(messages) => format!("drop {}", messages_text(messages, names)),
        Action::Duplicate(messages) => format!("duplicate {}", messages_text(messages, names)),
        Action::Wait(duration) => format!("wait {}", duration_text(duration.0)),
        Action::Begin(outage, node) => match (outage, names.node(*node)) {
            (Outage::Crash, node) => format!("crash {node}"),
            (Outage::Wipe, node) => format!("crash {node} without disk"),
            (Outage::Pause, node) => format!("pause {node}"),
            (Outage::Freeze, node) => format!("clock {node} freeze"),
        },
        Action::End(outage, node) => match (outage, names.node(*node)) {
            (Outage::Crash | Outage::Wipe, node) => format!("restart {node}"),
            (Outage::Pause, node) => format!("resume {node}"),
            (Outage::Freeze, node) => format!("clock {node} resume"),
        },
        Action::Clock(node, by) => {
            let sign = if *by < 0 { '-' } else { '+' };
            format!("clock {} {sign}{}", names.node(*node), duration_text(by.unsigned_abs()))
        }
        Action::Isolate(nodes) => format!("isolate {}", names.nodes(nodes)),
        Action::Cut(from, to) => format!("cut {} to {}", names.node(*from), names.nodes(to)),
        Action::Heal => "heal".to_owned(),
    })
}

/// Formats nanoseconds without rounding them.
fn duration_text(nanos: u64) -> String {
    let units = [(1_000_000_000, "s"), (1_000_000, "ms"), (1_000, "us")];
    let (size, unit) = units.into_iter().find(|(size, _)| nanos.is_multiple_of(*size)).unwrap_or((1, "ns"));
    format!("{}{unit}", nanos / size)
}

fn messages_text(messages: &Messages, names: &Names) -> String {
    let Some((from, to, choice)) = messages else { return "all".to_owned() };
    let link = format!("{} to {}", names.node(*from), names.node(*to));
    match choice {
        None => link,
        Some(MessageChoice { kind: None, older }) => format!("message {} from {link}", older + 1),
        Some(MessageChoice { kind: Some(kind), older: 0 }) => format!("{} from {link}", script_word(kind)),
        Some(MessageChoice { kind: Some(kind), older }) => {
            format!("{} {} from {link}", script_word(kind), older + 1)
        }
    }
}

fn clauses(Step { action, reach }: &Step, names: &Names) -> String {
    let reaching = reach.nodes.as_ref().map(|reached| {
        let others: Vec<NodeId> =
            reached.iter().copied().filter(|&node| action.origin() != Some(node)).collect();
        format!(" reaching {}", if others.is_empty() { "nobody".to_owned() } else { names.nodes(&others) })
    });
    let flags = [
        (reach.once, " once"),
        (reach.until_elected, " until elected"),
        (reach.without_reply, " without reply"),
        (reach.without_sync, " without sync"),
    ];
    let flags = flags.into_iter().filter(|&(is_set, _)| is_set).map(|(_, clause)| clause);
    reaching.unwrap_or_default() + &flags.collect::<String>()
}
