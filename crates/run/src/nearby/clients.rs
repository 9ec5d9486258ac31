//! The edits of clients and their operations.

use std::collections::BTreeSet;

use anachron_history::Record;
use anachron_scenario::ClientPlan;
use anachron_strategies::description::Purpose;
use anachron_vocabulary::{Outcome, Reply};
use serde_json::Value as Json;

use super::edit::{Edit, MILLISECOND, SECOND, Script, items, nanos, time_text};

/// The attempts with which a client outlasts an election at the default backoff.
const PERSISTENT_ATTEMPTS: u32 = 200;

/// The number of other keys that are tried for one operation.
const MAX_KEYS: usize = 16;

/// An entry of the file's `clients`, which may stand for a group.
struct Client<'s> {
    name: &'s str,
    path: String,
    fields: &'s Json,
    /// The client, or the first of the group.
    plan: &'s ClientPlan,
    records: Vec<&'s Record>,
}

/// A scripted operation.
struct Call<'s> {
    /// A noun phrase such as `A's write of 5`.
    title: String,
    path: String,
    fields: &'s Json,
    at: u64,
}

impl Client<'_> {
    fn has_outcome(&self, outcome: &Outcome) -> bool {
        self.records.iter().any(|record| record.outcome == *outcome)
    }

    fn calls(&self) -> Vec<Call<'_>> {
        let operations = &self.fields["operations"];
        let mut at = 0;
        let calls = items(operations).map(|(index, fields)| {
            at = nanos(&fields["at"]).unwrap_or(at);
            let is_unique = items(operations).filter(|(_, other)| other["f"] == fields["f"]).count() == 1;
            let which = match &fields["arg"] {
                _ if is_unique => String::new(),
                Json::Number(number) => format!(" of {number}"),
                _ => format!(" at {}", time_text(at)),
            };
            let title = format!("{}'s {}{which}", self.name, fields["f"].as_str().unwrap_or("operation"));
            Call { title, path: format!("{}.operations.{index}", self.path), fields, at }
        });
        calls.collect()
    }
}

impl Script {
    fn clients(&self) -> impl Iterator<Item = Client<'_>> {
        items(&self.file["clients"]).filter_map(|(index, fields)| {
            let name = fields["name"].as_str()?;
            let is_group = self.scenario.clients.iter().all(|client| client.name != name);
            let is_member = |other: &str| {
                other == name
                    || is_group
                        && other
                            .strip_prefix(name)
                            .is_some_and(|number| !number.contains(char::is_alphabetic))
            };
            let selector =
                if name.contains(['.', '[', ']', '=', '*']) { index.to_string() } else { name.to_owned() };
            let records = self.history.records.iter();
            Some(Client {
                name,
                path: format!("clients.{selector}"),
                fields,
                plan: self.scenario.clients.iter().find(|client| is_member(&client.name))?,
                records: records
                    .filter(|record| is_member(self.history.client_name(record.client)))
                    .collect(),
            })
        })
    }

    pub(super) fn retries(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        for client in self.clients() {
            let Client { name, path, .. } = &client;
            let is_safe = self.strategy.tolerates_retries
                || client.records.iter().all(|record| record.operation.is_read());
            let has_timed_out = client.has_outcome(&Outcome::Unknown);
            let attempts = format!("{path}.retry.attempts");
            let persistent = Edit::new(format!("{name} keeps trying"), attempts, PERSISTENT_ATTEMPTS);
            if has_timed_out && is_safe {
                let after_timeout = format!("{path}.retry.after_timeout");
                edits.push(Edit::new(format!("{name} retries"), &after_timeout, "same-request"));
                edits.push(persistent.clone().with(after_timeout, "same-request").ranked(2));
            }
            if has_timed_out || client.has_outcome(&Outcome::Failed) {
                edits.push(persistent.ranked(1));
            }
        }
        edits
    }

    pub(super) fn timeouts(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        for client in self.clients() {
            let timeout = client.plan.timeout.0;
            let latencies =
                client.records.iter().filter_map(|record| Some(record.end?.0.abs_diff(record.call.0)));
            let slowest = latencies.max().unwrap_or(0);
            let mut timeouts = Vec::new();
            if slowest >= timeout {
                timeouts.extend([timeout.saturating_mul(5).max(2 * SECOND), 100 * MILLISECOND]);
            }
            // A client that gives up sooner gets to its next attempt or operation while the fault lasts.
            if slowest > 20 * MILLISECOND {
                timeouts
                    .extend([4, 20].map(|divisor| {
                        (slowest / divisor).max(10 * MILLISECOND) / MILLISECOND * MILLISECOND
                    }));
            }
            for (rank, other) in timeouts.into_iter().filter(|&other| other != timeout).enumerate() {
                let text = time_text(other);
                let clause = format!("{}'s timeout is {text}", client.name);
                edits.push(Edit::new(clause, format!("{}.timeout", client.path), text).ranked(rank));
            }
        }
        edits
    }

    pub(super) fn other_targets(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        for client in self.clients() {
            let name = client.name;
            let (path, current) = match self.variant()["client_nodes"].get(name) {
                Some(current) => (self.variant_path(&format!("client_nodes.{name}")), current),
                None => (format!("{}.node", client.path), &client.fields["node"]),
            };
            if !current.is_null() && current != "leader" {
                edits.push(Edit::new(format!("{name} looks for the leader"), &path, "leader"));
            }
            let calls = client.calls();
            for node in self.scenario.cluster.nodes.iter().map(String::as_str) {
                if current != node {
                    edits.push(Edit::new(format!("{name} uses {node}"), &path, node));
                }
                for call in calls.iter().filter(|call| calls.len() > 1 || call.fields.get("node").is_some()) {
                    if call.fields.get("node").unwrap_or(current) != node {
                        let clause = format!("{} goes to {node}", call.title);
                        edits.push(Edit::new(clause, format!("{}.node", call.path), node).ranked(1));
                    }
                }
            }
        }
        edits
    }

    /// Returns the edits that let operations meet: on the same key, or at the value that a compare-and-set expects.
    pub(super) fn other_data(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        // A read that picks one sibling hides a conflict.
        if self.strategy.hides_siblings {
            edits.extend(self.set_option("reads return all siblings", Purpose::Siblings, "all"));
        }
        let mut keys: BTreeSet<&str> = self.scenario.keys.iter().map(String::as_str).collect();
        if keys.len() > MAX_KEYS {
            // Operations can meet only on a key that one of them uses.
            let own = self
                .history
                .records
                .iter()
                .filter(|record| record.client.index() < self.scenario.clients.len());
            keys = own
                .filter_map(|record| self.scenario.keys.get(record.key.index()))
                .map(String::as_str)
                .collect();
        }
        for client in self.clients() {
            let has_mismatch = client.has_outcome(&Outcome::Ok(Reply::Answer(false)));
            if has_mismatch && client.fields.get("workload").is_some() {
                edits.push(Edit::new(
                    "there are only two values",
                    format!("{}.workload.values", client.path),
                    2,
                ));
            }
            for Call { title, path, fields, .. } in client.calls() {
                if fields["f"] == "cas" && has_mismatch {
                    let expected = &fields["arg"][0];
                    edits.push(Edit::new(
                        format!("the initial value is {expected}"),
                        "initial",
                        expected.clone(),
                    ));
                }
                if keys.len() > 1 && fields["f"] != "txn" {
                    let own = fields["key"].as_str().unwrap_or(self.scenario.model.default_key());
                    let others = keys.iter().filter(|&&key| key != own).take(MAX_KEYS).enumerate();
                    edits.extend(others.map(|(rank, &key)| {
                        Edit::new(format!("{title} uses the key {key}"), format!("{path}.key"), key)
                            .ranked(rank)
                    }));
                }
            }
        }
        edits
    }

    pub(super) fn moved_calls(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        for client in self.clients() {
            let calls = client.calls();
            for (index, call) in calls.iter().enumerate() {
                // A client's operations must stay in order.
                let earliest = calls[..index].last().map_or(0, |previous| previous.at);
                let latest =
                    calls[index + 1..].iter().find_map(|next| nanos(&next.fields["at"])).unwrap_or(u64::MAX);
                let times =
                    self.other_times(call.at).into_iter().filter(|time| (earliest..=latest).contains(time));
                edits.extend(times.map(time_text).enumerate().map(|(rank, time)| {
                    Edit::new(format!("{} moves to {time}", call.title), format!("{}.at", call.path), time)
                        .ranked(rank)
                }));
            }
        }
        edits
    }
}
