//! Name resolution for nodes, clients and groups.

use std::collections::{BTreeMap, BTreeSet};

use anachron_vocabulary::{ClientId, Diagnostic, Endpoint, NodeId};

use super::context::Context;
use crate::cluster::defaults;
use crate::json::excerpt;
use crate::path::Path;
use crate::raw::{self, CountOrNames};
use crate::suggest::choice_hint;

/// Names with a built-in meaning: node selection policies, and the groups of all nodes and all clients.
const RESERVED: [&str; 6] = [LEADER, "nearest", "sticky", "round-robin", "nodes", "clients"];

/// The name of the current leader, in a client's node selection or as the target of a fault.
pub(crate) const LEADER: &str = "leader";

/// The target of a fault that means every node but the leader, unless the file defines that name.
pub(crate) const FOLLOWERS: &str = "followers";

/// The member of a partition's group that means the nodes in no other group, unless the file defines that name.
pub(crate) const REST: &str = "rest";

const MAX_NODES: usize = 1_000;
const MAX_CLIENTS: usize = 10_000;

/// The symbol table for nodes, clients and groups.
#[derive(Clone, Default)]
pub(crate) struct Names {
    /// The endpoints for each name. The name of a node or client has one. The name of a group, a region or a
    /// client with streams, and the names `nodes` and `clients`, can have several.
    members: BTreeMap<String, Vec<Endpoint>>,
    nodes: Vec<NodeId>,
    node_name_by_id: Vec<String>,
    client_name_by_id: Vec<String>,
}

impl Names {
    /// Assigns IDs to the nodes and returns their names.
    pub(crate) fn add_nodes(
        &mut self,
        cx: &mut Context<'_>,
        path: &Path,
        raw: Option<&CountOrNames>,
    ) -> Vec<String> {
        let default = CountOrNames::Count(defaults::NODES.into());
        let names = expand(cx, path, raw.unwrap_or(&default), "n", MAX_NODES, "nodes");
        let is_array = matches!(raw, Some(CountOrNames::Named(_)));
        for (index, name) in names.iter().enumerate() {
            let path = if is_array { path.index(index) } else { path.clone() };
            let node = NodeId::from_index(index);
            self.nodes.push(node);
            self.add(cx, &path, name, vec![Endpoint::Node(node)]);
        }
        self.node_name_by_id.clone_from(&names);
        self.members.insert("nodes".into(), self.nodes.iter().copied().map(Endpoint::Node).collect());
        names
    }

    /// Assigns IDs to the clients. The members of a group get numbered names, and the group's name refers to
    /// all of them.
    pub(crate) fn add_clients(&mut self, cx: &mut Context<'_>, path: &Path, raw: &[raw::Client]) {
        for (index, client) in raw.iter().enumerate() {
            let path = path.index(index);
            let remaining = MAX_CLIENTS - self.client_name_by_id.len().min(MAX_CLIENTS);
            let count_or_one = |number: Option<u32>| {
                number.map_or(1, |number| usize::try_from(number).unwrap_or(usize::MAX))
            };
            let (count, streams) = (count_or_one(client.count), count_or_one(client.streams));
            let is_single = client.count.is_none() && client.streams.is_none();
            if !is_single && !(1..=remaining).contains(&count.saturating_mul(streams)) {
                let is_count_invalid = client.streams.is_none() || !(1..=remaining).contains(&count);
                let (field, value) = if is_count_invalid { ("count", count) } else { ("streams", streams) };
                let message = Diagnostic::new(format!("invalid `{field}`: {value}")).with_hint(format!(
                    "it must be at least 1, and a scenario can have at most {MAX_CLIENTS} clients"
                ));
                cx.error(&path.field(field), message);
                continue;
            }
            let path = path.field("name");
            let mut group = Vec::new();
            for number in 1..=count {
                let name =
                    client.count.map_or_else(|| client.name.clone(), |_| format!("{}{number}", client.name));
                group.extend(self.add_client(cx, &path, &name, client.streams.map(|_| streams)));
            }
            if client.count.is_some() {
                self.add(cx, &path, &client.name, group);
            }
        }
        let all_clients = (0..self.client_name_by_id.len()).map(ClientId::from_index).map(Endpoint::Client);
        self.members.insert("clients".into(), all_clients.collect());
    }

    /// Binds the name `leader` to this node, replacing any previous binding.
    pub(crate) fn set_leader(&mut self, leader: NodeId) {
        self.members.insert(LEADER.to_owned(), vec![Endpoint::Node(leader)]);
    }

    /// Binds the name `followers` to every node but `leader`, replacing any previous binding.
    pub(crate) fn set_followers(&mut self, leader: NodeId) {
        let followers = self.nodes.iter().copied().filter(|&node| node != leader);
        self.members.insert(FOLLOWERS.to_owned(), followers.map(Endpoint::Node).collect());
    }

    /// Returns whether `name` is bound.
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.members.contains_key(name)
    }

    /// Assigns an ID to a client, or to each of its streams (`A.1`, `A.2`, …), and binds `name` to all of
    /// them.
    fn add_client(
        &mut self,
        cx: &mut Context<'_>,
        path: &Path,
        name: &str,
        streams: Option<usize>,
    ) -> Vec<Endpoint> {
        let mut members = Vec::new();
        for stream in 1..=streams.unwrap_or(1) {
            let full_name = streams.map_or_else(|| name.to_owned(), |_| format!("{name}.{stream}"));
            let member = Endpoint::Client(self.assign_client_id(full_name.clone()));
            if streams.is_some() {
                self.add(cx, path, &full_name, vec![member]);
            }
            members.push(member);
        }
        self.add(cx, path, name, members.clone());
        members
    }

    fn assign_client_id(&mut self, name: String) -> ClientId {
        let id = ClientId::from_index(self.client_name_by_id.len());
        self.client_name_by_id.push(name);
        id
    }

    /// Validates `name` and binds it to `members`. Records an error instead if it is reserved or already in use.
    pub(crate) fn add(&mut self, cx: &mut Context<'_>, path: &Path, name: &str, members: Vec<Endpoint>) {
        cx.check_name(path, name);
        if RESERVED.contains(&name) {
            cx.error(
                path,
                Diagnostic::new(format!("`{name}` is a reserved name")).with_hint("choose another name"),
            );
        } else if self.members.contains_key(name) {
            cx.error(path, format!("the name `{}` is already in use", excerpt(name)));
        } else {
            self.members.insert(name.to_owned(), members);
        }
    }

    /// Resolves the name of a client or a group to client IDs.
    pub(crate) fn clients(&self, cx: &mut Context<'_>, path: &Path, name: &str) -> Vec<ClientId> {
        let ids: Vec<ClientId> =
            self.members.get(name).into_iter().flatten().copied().filter_map(as_client).collect();
        if ids.is_empty() {
            let known = self.members.iter().filter(|(_, ids)| ids.iter().any(|id| as_client(*id).is_some()));
            let hint = choice_hint(name, known.map(|(name, _)| &**name));
            cx.error(path, Diagnostic::new(format!("unknown client `{}`", excerpt(name))).with_hints(hint));
        }
        ids
    }

    /// Returns the members of `name` if all of them are clients, and otherwise none.
    pub(crate) fn only_clients(&self, name: &str) -> &[Endpoint] {
        match self.members.get(name) {
            Some(members) if members.iter().all(|&member| as_client(member).is_some()) => members,
            _ => &[],
        }
    }

    /// Returns the names of `count` clients, starting at index `first`.
    pub(crate) fn client_names_from(&self, first: usize, count: usize) -> Vec<String> {
        let end = first.saturating_add(count).min(self.client_name_by_id.len());
        self.client_name_by_id.get(first..end).unwrap_or_default().to_vec()
    }

    /// Returns the name of a node or client.
    pub(crate) fn name(&self, endpoint: Endpoint) -> String {
        match endpoint {
            Endpoint::Node(node) => self.node_name_by_id[node.index()].clone(),
            Endpoint::Client(client) => self.client_name_by_id[client.index()].clone(),
        }
    }

    /// Iterates over all nodes and clients.
    pub(crate) fn all_endpoints(&self) -> impl Iterator<Item = Endpoint> + use<'_> {
        let clients = (0..self.client_name_by_id.len()).map(ClientId::from_index).map(Endpoint::Client);
        self.nodes.iter().copied().map(Endpoint::Node).chain(clients)
    }

    /// Returns the IDs of all nodes.
    pub(crate) fn all_nodes(&self) -> Vec<NodeId> {
        self.nodes.clone()
    }

    /// Resolves the name of a single node.
    pub(crate) fn node(&self, cx: &mut Context<'_>, path: &Path, name: &str) -> Option<NodeId> {
        if let Some(node) = self.find_node(name) {
            return Some(node);
        }
        let known = self.members.iter().filter(|(_, ids)| matches!(ids[..], [Endpoint::Node(_)]));
        let hint = choice_hint(name, known.map(|(name, _)| &**name));
        cx.error(path, Diagnostic::new(format!("unknown node `{}`", excerpt(name))).with_hints(hint));
        None
    }

    /// Returns the node called `name`, without reporting an error if there is none.
    pub(crate) fn find_node(&self, name: &str) -> Option<NodeId> {
        if let [Endpoint::Node(node)] = self.members.get(name)?[..] { Some(node) } else { None }
    }

    /// Resolves a list of names to nodes, rejecting duplicates. `nodes` and region names expand to their
    /// nodes.
    pub(crate) fn nodes(&self, cx: &mut Context<'_>, path: &Path, names: &raw::Names) -> Vec<NodeId> {
        let mut nodes = Vec::new();
        let mut seen = BTreeSet::new();
        for (path, name) in with_paths(path, names) {
            let members = self.members.get(name).into_iter().flatten();
            let mut found: Vec<NodeId> = members.copied().filter_map(as_node).collect();
            if found.is_empty() {
                found.extend(self.node(cx, &path, name));
            }
            for node in found {
                if !seen.insert(node) {
                    cx.error(&path, format!("`{}` is listed twice", excerpt(name)));
                    break;
                }
                nodes.push(node);
            }
        }
        if names.names.is_empty() {
            cx.schema_error(path, "expected at least one node");
        }
        nodes
    }

    /// Resolves a list of names to endpoints, rejecting duplicates. Group names, region names, `nodes` and
    /// `clients` expand to their members.
    pub(crate) fn endpoints<'a>(
        &self,
        cx: &mut Context<'_>,
        path: &Path,
        names: impl IntoIterator<Item = (Path, &'a str)>,
    ) -> Vec<Endpoint> {
        let mut endpoints = Vec::new();
        let mut seen = BTreeSet::new();
        let mut has_names = false;
        for (path, name) in names {
            has_names = true;
            let Some(members) = self.members.get(name) else {
                let hint = choice_hint(name, self.members.keys().map(|name| &**name));
                cx.error(
                    &path,
                    Diagnostic::new(format!("unknown node or client `{}`", excerpt(name))).with_hints(hint),
                );
                continue;
            };
            for member in members {
                if !seen.insert(*member) {
                    cx.error(&path, format!("`{}` is listed twice", excerpt(name)));
                    break;
                }
                endpoints.push(*member);
            }
        }
        if !has_names {
            cx.schema_error(path, "expected at least one name");
        }
        endpoints
    }
}

/// Returns the listed names, or as many numbered ones as are counted. Records an error unless there are 1 to `max`.
pub(super) fn expand(
    cx: &mut Context<'_>,
    path: &Path,
    raw: &CountOrNames,
    prefix: &str,
    max: usize,
    noun: &str,
) -> Vec<String> {
    let count = match raw {
        CountOrNames::Count(count) => usize::try_from(*count).unwrap_or(usize::MAX),
        CountOrNames::Named(names) => names.len(),
    };
    if !(1..=max).contains(&count) {
        cx.schema_error(path, format!("expected 1 to {max} {noun}, found {count}"));
    }
    match raw {
        CountOrNames::Count(_) => {
            (1..=count.clamp(1, max)).map(|number| format!("{prefix}{number}")).collect()
        }
        CountOrNames::Named(names) => names[..count.min(max)].to_vec(),
    }
}

fn as_node(endpoint: Endpoint) -> Option<NodeId> {
    match endpoint {
        Endpoint::Node(node) => Some(node),
        Endpoint::Client(_) => None,
    }
}

fn as_client(endpoint: Endpoint) -> Option<ClientId> {
    match endpoint {
        Endpoint::Client(client) => Some(client),
        Endpoint::Node(_) => None,
    }
}

/// Pairs each name with its path.
pub(crate) fn with_paths<'a>(path: &Path, names: &'a raw::Names) -> Vec<(Path, &'a str)> {
    let path_of = |index| if names.is_array { path.index(index) } else { path.clone() };
    names.names.iter().enumerate().map(|(index, name)| (path_of(index), &**name)).collect()
}
