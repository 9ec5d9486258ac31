//! Words the names, operations and settings of a run as a script has them.

use anachron_scenario::{Cluster, Scenario, Strategy, script_value};
use anachron_vocabulary::{Clause, Interactive, NodeId, Operation, Step, Value};
use serde_json::Value as Json;

/// The names of the first keys.
const KEYS: [&str; 4] = ["X", "Y", "Z", "W"];

/// The names in one script. Clients and keys are named in the order in which they appear.
#[derive(Clone)]
pub(super) struct Names {
    nodes: Vec<String>,
    /// The clients' own names, if the run is that of a script. Its keys then keep their names too.
    own_clients: Option<Vec<String>>,
    clients: Vec<usize>,
    keys: Vec<String>,
}

impl Names {
    pub(super) fn new(scenario: &Scenario, strategy: &Strategy) -> Self {
        let own = &scenario.cluster.nodes;
        let is_node = |value: &Json| value.as_str().is_some_and(|text| own.iter().any(|node| node == text));
        let names_node =
            |value: &Json| is_node(value) || value.as_array().is_some_and(|items| items.iter().any(is_node));
        let has_roles =
            own.iter().all(|node| node.len() > 1 && node.chars().all(|c| c.is_ascii_alphanumeric()));
        let keeps_nodes = scenario.has_steps() || has_roles || strategy.options.values().any(names_node);
        Self {
            nodes: if keeps_nodes { own.clone() } else { Cluster::with_nodes(own.len()).nodes },
            own_clients: scenario.script().map(|script| script.clients),
            clients: Vec::new(),
            keys: Vec::new(),
        }
    }

    pub(super) fn node(&self, node: NodeId) -> &str {
        &self.nodes[node.index()]
    }

    pub(super) fn nodes(&self, nodes: &[NodeId]) -> String {
        nodes.iter().map(|&node| self.node(node)).collect::<Vec<_>>().join(" ")
    }

    pub(super) fn client(&mut self, client: usize) -> String {
        let own = self.own_clients.as_deref().unwrap_or_default();
        if let Some(name) = own.get(client) {
            return name.clone();
        }
        let position = position_in(&mut self.clients, &client);
        let letters = ('A'..='V').map(String::from).chain((1..=u32::MAX).map(|number| format!("C{number}")));
        let is_free =
            |name: &String| self.nodes.iter().chain(own).all(|taken| !taken.eq_ignore_ascii_case(name));
        letters.filter(is_free).nth(position).unwrap_or_default()
    }

    fn key(&mut self, key: &str) -> String {
        let position = position_in(&mut self.keys, &key.to_owned());
        if self.own_clients.is_some() {
            return script_value(&Value::Text(key.into())).unwrap_or_default();
        }
        KEYS.get(position).map_or_else(|| format!("\"K{}\"", position + 1), |&name| name.to_owned())
    }

    /// Returns the line for the first nodes, unless they are the default ones.
    pub(super) fn nodes_line(&self, count: usize) -> Option<String> {
        let nodes = &self.nodes[..count];
        if *nodes == Cluster::with_nodes(count).nodes {
            (count != 3).then(|| format!("nodes {count}"))
        } else {
            Some(format!("nodes {}", nodes.join(" ")))
        }
    }

    /// Returns the line for the initial values of the keys that have appeared.
    pub(super) fn initial_line(&mut self, initial: &[(String, Value)]) -> Option<String> {
        let mut values = Vec::new();
        for (key, value) in initial {
            if self.keys.contains(key) {
                values.push(format!("{}={}", self.key(key), script_value(value)?));
            }
        }
        (!values.is_empty()).then(|| format!("initially {}", values.join(" ")))
    }
}

/// Returns the position of an item, which is appended if it is new.
fn position_in<T: PartialEq + Clone>(items: &mut Vec<T>, item: &T) -> usize {
    items.iter().position(|other| other == item).unwrap_or_else(|| {
        items.push(item.clone());
        items.len() - 1
    })
}

/// Returns the words after a client's name, or `None` if scripts lack the operation.
pub(super) fn operation_text(operation: &Operation, key: &str, names: &mut Names) -> Option<String> {
    match operation {
        Operation::Transaction(steps) => return transaction_text(steps.iter().map(Some), names),
        Operation::Interactive(Interactive::Plan(clauses)) => {
            let steps =
                clauses.iter().map(|clause| if let Clause::Take(step) = clause { Some(step) } else { None });
            return transaction_text(steps, names);
        }
        _ => {}
    }

    let key = names.key(key);
    Some(match operation {
        Operation::Read => format!("reads {key}"),
        Operation::Write(value) => format!("writes {key}={}", script_value(value)?),
        Operation::CompareAndSet { expected, new } => {
            format!("changes {key} from {} to {}", script_value(expected)?, script_value(new)?)
        }
        Operation::Delete => format!("deletes {key}"),
        Operation::Append(value) => format!("appends {} to {key}", script_value(value)?),
        Operation::Increment(by) if *by < 0 => format!("decrements {key} by {}", by.unsigned_abs()),
        Operation::Increment(by) => format!("increments {key} by {by}"),
        Operation::Acquire => format!("acquires {key}"),
        Operation::Release | Operation::ReleaseToken(_) => format!("releases {key}"),
        Operation::Enqueue(value) => format!("enqueues {} to {key}", script_value(value)?),
        Operation::Dequeue => format!("dequeues from {key}"),
        Operation::Add(value) => format!("adds {} to {key}", script_value(value)?),
        Operation::Remove(value) => format!("removes {} from {key}", script_value(value)?),
        Operation::Contains(value) => format!("checks {} in {key}", script_value(value)?),
        Operation::Claim(value) => format!("claims {key}={}", script_value(value)?),
        Operation::Resign(value) => format!("resigns {key}={}", script_value(value)?),
        _ => return None,
    })
}

/// Words a transaction. `None` stands for a clause that is not a plain step.
fn transaction_text<'a>(steps: impl Iterator<Item = Option<&'a Step>>, names: &mut Names) -> Option<String> {
    let text = |step: Option<&Step>| match step? {
        Step::Read(key) => Some(format!("read {}", names.key(key))),
        Step::Write(key, value) => Some(format!("write {}={}", names.key(key), script_value(value)?)),
        Step::Append(..) => None,
    };
    Some(format!("transacts {}", steps.map(text).collect::<Option<Vec<_>>>()?.join(", ")))
}

/// Returns the `strategy` line, and the `inject` line if there are bugs.
pub(super) fn strategy_lines(strategy: &Strategy) -> Vec<String> {
    let options = strategy.options.iter().map(|(name, value)| format!(" {name}={}", option_text(value)));
    let mut lines = vec![format!("strategy {}{}", strategy.name, options.collect::<String>())];
    if !strategy.weakenings.is_empty() {
        lines.push(format!("inject {}", strategy.weakenings.join(" ")));
    }
    lines
}

fn option_text(value: &Json) -> String {
    let is_bare = |text: &str| {
        text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
            && text.chars().any(|c| c.is_ascii_lowercase())
            && serde_json::from_str::<Json>(text).is_err()
    };
    match value {
        Json::String(text) if is_bare(text) => text.clone(),
        Json::Array(items) => format!("[{}]", items.iter().map(option_text).collect::<Vec<_>>().join(" ")),
        other => other.to_string(),
    }
}
