//! Who is who: the names of nodes, clients and groups of clients.

use std::collections::{BTreeMap, BTreeSet};

use anachron_vocabulary::{ClientId, Endpoint, NodeId};

use super::check::Check;
use crate::cluster::defaults;
use crate::json::shortened;
use crate::nearest::suggestion_or_all;
use crate::path::Path;
use crate::written::{self, NodeList};

/// Words that choose a node or mean everybody; nothing may bear them as a name.
const RESERVED: [&str; 6] = [LEADER, "nearest", "sticky", "round-robin", "nodes", "clients"];

/// The node that leads, for a client that looks for it and for a fault that is aimed at it.
pub(crate) const LEADER: &str = "leader";

const MOST_NODES: usize = 1_000;
const MOST_CLIENTS: usize = 10_000;

/// What each name stands for.
#[derive(Clone, Default)]
pub(crate) struct Names {
    /// A name and its members: one for a node or a client, several for a group, `nodes` and `clients`.
    members: BTreeMap<String, Vec<Endpoint>>,
    nodes: Vec<NodeId>,
    /// Their names.
    nodes_by_number: Vec<String>,
    /// The clients' names by number, whatever group they belong to.
    clients_by_number: Vec<String>,
}

impl Names {
    /// Numbers the nodes and returns their names.
    pub(crate) fn add_nodes(
        &mut self,
        check: &mut Check<'_>,
        path: &Path,
        written: Option<&NodeList>,
    ) -> Vec<String> {
        let numbered = |count: usize| (1..=count).map(|number| format!("n{number}")).collect::<Vec<_>>();
        let (names, listed) = match written {
            None => (numbered(usize::from(defaults::NODES)), false),
            Some(NodeList::Count(count)) => {
                let count = usize::try_from(*count).unwrap_or(usize::MAX);
                if !(1..=MOST_NODES).contains(&count) {
                    check.form(path, format!("expected 1 to {MOST_NODES} nodes, found {count}"));
                }
                (numbered(count.clamp(1, MOST_NODES)), false)
            }
            Some(NodeList::Named(names)) => {
                if !(1..=MOST_NODES).contains(&names.len()) {
                    check.form(path, format!("expected 1 to {MOST_NODES} nodes, found {}", names.len()));
                }
                (names.iter().take(MOST_NODES).cloned().collect(), true)
            }
        };
        for (index, name) in names.iter().enumerate() {
            let path = if listed { path.index(index) } else { path.clone() };
            let node = NodeId::from_index(index);
            self.nodes.push(node);
            self.add(check, &path, name, vec![Endpoint::Node(node)]);
        }
        self.nodes_by_number.clone_from(&names);
        self.members.insert("nodes".into(), self.nodes.iter().copied().map(Endpoint::Node).collect());
        names
    }

    /// Numbers the clients; a group of them gets numbered names and can be named as a whole.
    pub(crate) fn add_clients(&mut self, check: &mut Check<'_>, path: &Path, written: &[written::Client]) {
        for (index, client) in written.iter().enumerate() {
            let path = path.index(index);
            let room = MOST_CLIENTS - self.clients_by_number.len().min(MOST_CLIENTS);
            let number = |number: Option<u32>| {
                number.map_or(1, |number| usize::try_from(number).unwrap_or(usize::MAX))
            };
            let (count, streams) = (number(client.count), number(client.streams));
            let is_one = client.count.is_none() && client.streams.is_none();
            if !is_one && !(1..=room).contains(&count.saturating_mul(streams)) {
                let is_count = client.streams.is_none() || !(1..=room).contains(&count);
                let (field, found) = if is_count { ("count", count) } else { ("streams", streams) };
                let message = format!(
                    "invalid `{field}`: {found}\nhint: it must be at least 1, and a scenario can have at most {MOST_CLIENTS} clients"
                );
                check.error(&path.field(field), message);
                continue;
            }
            let path = path.field("name");
            let mut group = Vec::new();
            for number in 1..=count {
                let name =
                    client.count.map_or_else(|| client.name.clone(), |_| format!("{}{number}", client.name));
                group.extend(self.add_client(check, &path, &name, client.streams.map(|_| streams)));
            }
            if client.count.is_some() {
                self.add(check, &path, &client.name, group);
            }
        }
        let everybody = (0..self.clients_by_number.len()).map(ClientId::from_index).map(Endpoint::Client);
        self.members.insert("clients".into(), everybody.collect());
    }

    /// Lets `leader` mean this node, in place of the one that it meant before.
    pub(crate) fn lead(&mut self, leader: NodeId) {
        self.members.insert(LEADER.to_owned(), vec![Endpoint::Node(leader)]);
    }

    /// Numbers a client, or each of its streams, `A.1`, `A.2`, …, and lets its name stand for all of them.
    fn add_client(
        &mut self,
        check: &mut Check<'_>,
        path: &Path,
        name: &str,
        streams: Option<usize>,
    ) -> Vec<Endpoint> {
        let mut members = Vec::new();
        for stream in 1..=streams.unwrap_or(1) {
            let own = streams.map_or_else(|| name.to_owned(), |_| format!("{name}.{stream}"));
            let member = Endpoint::Client(self.next_client(own.clone()));
            if streams.is_some() {
                self.add(check, path, &own, vec![member]);
            }
            members.push(member);
        }
        self.add(check, path, name, members.clone());
        members
    }

    fn next_client(&mut self, name: String) -> ClientId {
        let id = ClientId::from_index(self.clients_by_number.len());
        self.clients_by_number.push(name);
        id
    }

    /// Lets a name stand for these.
    pub(crate) fn add(&mut self, check: &mut Check<'_>, path: &Path, name: &str, members: Vec<Endpoint>) {
        check.plain_name(path, name);
        if RESERVED.contains(&name) {
            check.error(path, format!("`{name}` is a reserved name\nhint: choose another name"));
        } else if self.members.contains_key(name) {
            check.error(path, format!("the name `{}` is already in use", shortened(name)));
        } else {
            self.members.insert(name.to_owned(), members);
        }
    }

    /// The clients that a client's or a group's name stands for; a group's own name gives all of them.
    pub(crate) fn clients(&self, check: &mut Check<'_>, path: &Path, name: &str) -> Vec<ClientId> {
        let ids: Vec<ClientId> =
            self.members.get(name).into_iter().flatten().copied().filter_map(client_of).collect();
        if ids.is_empty() {
            let known = self.members.iter().filter(|(_, ids)| ids.iter().any(|id| client_of(*id).is_some()));
            let near = suggestion_or_all(name, known.map(|(name, _)| &**name));
            check.error(path, format!("unknown client `{}`{near}", shortened(name)));
        }
        ids
    }

    /// The names of so many clients from this number on.
    pub(crate) fn clients_of_entry(&self, first: usize, count: usize) -> Vec<String> {
        let end = first.saturating_add(count).min(self.clients_by_number.len());
        self.clients_by_number.get(first..end).unwrap_or_default().to_vec()
    }

    /// What a node or a client is called.
    pub(crate) fn name(&self, end: Endpoint) -> String {
        match end {
            Endpoint::Node(node) => self.nodes_by_number[node.index()].clone(),
            Endpoint::Client(client) => self.clients_by_number[client.index()].clone(),
        }
    }

    /// Every node and every client.
    pub(crate) fn everybody(&self) -> impl Iterator<Item = Endpoint> + use<'_> {
        let clients = (0..self.clients_by_number.len()).map(ClientId::from_index).map(Endpoint::Client);
        self.nodes.iter().copied().map(Endpoint::Node).chain(clients)
    }

    /// Every node.
    pub(crate) fn all_nodes(&self) -> Vec<NodeId> {
        self.nodes.clone()
    }

    /// The node of this name.
    pub(crate) fn node(&self, check: &mut Check<'_>, path: &Path, name: &str) -> Option<NodeId> {
        if let Some([Endpoint::Node(node)]) = self.members.get(name).map(Vec::as_slice) {
            return Some(*node);
        }
        let known = self.members.iter().filter(|(_, ids)| matches!(ids[..], [Endpoint::Node(_)]));
        let near = suggestion_or_all(name, known.map(|(name, _)| &**name));
        check.error(path, format!("unknown node `{}`{near}", shortened(name)));
        None
    }

    /// The nodes of a list of names, none twice. `nodes` means all, and a region's name those that are there.
    pub(crate) fn nodes(&self, check: &mut Check<'_>, path: &Path, names: &written::Names) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        let mut seen = BTreeSet::new();
        for (path, name) in each(path, names) {
            let members = self.members.get(name).into_iter().flatten();
            let mut found: Vec<NodeId> = members.copied().filter_map(node_of).collect();
            if found.is_empty() {
                found.extend(self.node(check, &path, name));
            }
            for node in found {
                if !seen.insert(node) {
                    check.error(&path, format!("`{}` is listed twice", shortened(name)));
                    break;
                }
                nodes.push(node);
            }
        }
        if names.names.is_empty() {
            check.form(path, "expected at least one node");
        }
        nodes
    }

    /// The nodes and clients of a list of names, none twice. A group's name, `nodes` and `clients` mean all members.
    pub(crate) fn endpoints<'a>(
        &self,
        check: &mut Check<'_>,
        path: &Path,
        names: impl IntoIterator<Item = (Path, &'a str)>,
    ) -> Vec<Endpoint> {
        let mut endpoints = Vec::new();
        let mut seen = BTreeSet::new();
        let mut any = false;
        for (path, name) in names {
            any = true;
            let Some(members) = self.members.get(name) else {
                let near = suggestion_or_all(name, self.members.keys().map(|name| &**name));
                check.error(&path, format!("unknown node or client `{}`{near}", shortened(name)));
                continue;
            };
            for member in members {
                if !seen.insert(*member) {
                    check.error(&path, format!("`{}` is listed twice", shortened(name)));
                    break;
                }
                endpoints.push(*member);
            }
        }
        if !any {
            check.form(path, "expected at least one name");
        }
        endpoints
    }
}

fn node_of(endpoint: Endpoint) -> Option<NodeId> {
    match endpoint {
        Endpoint::Node(node) => Some(node),
        Endpoint::Client(_) => None,
    }
}

fn client_of(endpoint: Endpoint) -> Option<ClientId> {
    match endpoint {
        Endpoint::Client(client) => Some(client),
        Endpoint::Node(_) => None,
    }
}

/// Each name with its own path.
pub(crate) fn each<'a>(path: &Path, names: &'a written::Names) -> Vec<(Path, &'a str)> {
    let place = |index| if names.listed { path.index(index) } else { path.clone() };
    names.names.iter().enumerate().map(|(index, name)| (place(index), &**name)).collect()
}
