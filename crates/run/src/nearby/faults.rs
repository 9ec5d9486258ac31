//! The edits of faults and operator commands.

use anachron_strategies::description::Purpose;
use anachron_vocabulary::Outcome;
use serde_json::{Value as Json, json};

use super::edit::{Edit, MILLISECOND, Script, items, nanos, time_text};

/// The fields that any fault or command may have. The remaining one is its type.
const COMMON_FIELDS: [&str; 5] = ["at", "until", "lasting", "label", "send_to"];

/// The parameters of faults that are durations, and those that are probabilities.
const DELAYS: [&str; 3] = ["extra", "by", "each"];
const PROBABILITIES: [&str; 3] = ["drop", "duplicate", "reorder"];

/// An entry of the file's `faults` or `operator`.
struct Event<'s> {
    /// A noun phrase such as `the partition`.
    title: String,
    path: String,
    fields: &'s Json,
    /// The field that has its targets and parameters.
    kind: &'s str,
}

/// The field that ends a fault.
struct End {
    path: String,
    at: u64,
    /// Whether it counts from the fault's start.
    is_relative: bool,
}

impl Event<'_> {
    fn start(&self) -> u64 {
        nanos(&self.fields["at"]).unwrap_or(0)
    }

    fn end(&self) -> Option<End> {
        let Self { path, fields, kind, .. } = self;
        if let Some(length) = nanos(&fields["lasting"]) {
            return Some(End {
                path: format!("{path}.lasting"),
                at: self.start() + length,
                is_relative: true,
            });
        }
        if let Some(at) = nanos(&fields[kind]["restart"]) {
            return Some(End { path: format!("{path}.{kind}.restart"), at, is_relative: false });
        }
        Some(End { path: format!("{path}.until"), at: nanos(&fields["until"])?, is_relative: false })
    }
}

fn events<'s>(path: &str, list: &'s Json) -> Vec<Event<'s>> {
    let events = items(list).filter_map(|(index, fields)| {
        let kind = fields.as_object()?.keys().find(|field| !COMMON_FIELDS.contains(&field.as_str()))?;
        let is_unique = items(list).filter(|(_, other)| other.get(kind).is_some()).count() == 1;
        let title =
            if is_unique { format!("the `{kind}`") } else { format!("the `{kind}` in `{path}.{index}`") };
        Some(Event { title, path: format!("{path}.{index}"), fields, kind })
    });
    events.collect()
}

impl Script {
    /// Returns the path and the value of the operator's commands that apply to the variant.
    fn commands(&self) -> (String, &Json) {
        match self.variant().get("operator") {
            Some(own) => (self.variant_path("operator"), own),
            None => ("operator".to_owned(), &self.file["operator"]),
        }
    }

    pub(super) fn changed_faults(&self) -> Vec<Edit> {
        let (path, commands) = self.commands();
        let all = events("faults", &self.file["faults"]).into_iter().chain(events(&path, commands));
        all.flat_map(|event| [self.stronger(&event), self.moved(&event), self.retargeted(&event)].concat())
            .collect()
    }

    fn moved(&self, event: &Event<'_>) -> Vec<Edit> {
        let Event { title, path, .. } = event;
        let start = event.start();
        let end = event.end();
        let verb = if path.starts_with("faults") { "starts" } else { "is sent" };
        let mut edits = Vec::new();
        for (rank, time) in self.other_times(start).into_iter().enumerate() {
            let text = time_text(time);
            let mut edit = Edit::new(format!("{title} {verb} at {text}"), format!("{path}.at"), text);
            if let Some(end) = end.as_ref().filter(|end| !end.is_relative && end.at <= time) {
                edit = edit.with(&end.path, time_text(time + end.at - start));
            }
            edits.push(edit.ranked(rank));
        }
        let Some(end) = end else {
            let calls = self.history.records.iter().skip(1).map(|record| record.call.0.unsigned_abs());
            let ends = calls.filter(|&call| {
                path.starts_with("faults") && call > start && call < self.scenario.duration.0
            });
            edits.extend(ends.map(time_text).enumerate().map(|(rank, time)| {
                Edit::new(format!("{title} ends at {time}"), format!("{path}.until"), time).ranked(rank)
            }));
            return edits;
        };
        let last = self.scenario.duration.0.saturating_sub(MILLISECOND);
        let mut ends = self.other_times(end.at);
        ends.insert(ends.len().min(2), last);
        for (rank, time) in ends.into_iter().filter(|&time| time > start).enumerate() {
            let text = time_text(if end.is_relative { time - start } else { time });
            let verb = if end.is_relative { "lasts" } else { "ends at" };
            edits.push(Edit::new(format!("{title} {verb} {text}"), &end.path, text).ranked(rank));
        }
        edits
    }

    /// Returns the edits with which a slow link holds up an update, but not the operations that follow it.
    pub(super) fn delays_of_one_update(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        for event in events("faults", &self.file["faults"]).iter().filter(|event| event.kind == "slow-link") {
            let start = event.start();
            let later = self.history.records.iter().filter(|record| record.call.0.unsigned_abs() >= start);
            let Some(next) = later.skip_while(|record| record.operation.is_read()).nth(1) else { continue };
            let call = next.call.0.unsigned_abs();
            let clause = format!("{} delays only what is sent before {}", event.title, time_text(call));
            let edit = match event.end() {
                Some(end) if end.is_relative => Edit::new(clause, end.path, time_text(call - start)),
                _ => Edit::new(clause, format!("{}.until", event.path), time_text(call)),
            };
            edits.push(edit.with("cluster.network.fifo", false));
        }
        edits
    }

    fn stronger(&self, Event { title, path, fields, kind }: &Event<'_>) -> Vec<Edit> {
        let mut edits = Vec::new();
        for (name, current) in fields[kind].as_object().into_iter().flatten() {
            let values: Vec<Json> = match name.as_str() {
                name if DELAYS.contains(&name) => longer(current),
                name if PROBABILITIES.contains(&name) => vec![json!(0.5), json!(1)],
                "messages" => self.strategy.message_types.iter().map(|name| json!(name)).collect(),
                _ => continue,
            };
            edits.extend(values.into_iter().filter(|value| value != current).enumerate().map(
                |(rank, value)| {
                    let clause = format!("{title} has {name}={}", value.to_string().trim_matches('"'));
                    Edit::new(clause, format!("{path}.{kind}.{name}"), value).ranked(rank)
                },
            ));
        }
        edits
    }

    fn retargeted(&self, Event { title, path, fields, kind }: &Event<'_>) -> Vec<Edit> {
        let nodes = || self.scenario.cluster.nodes.iter().map(String::as_str);
        let targets = &fields[kind];
        let is_named = |name: &str| swapped(targets, name, "") != *targets;
        let mut edits = Vec::new();
        for old in nodes().chain(["leader"]).filter(|old| is_named(old)) {
            for new in nodes().filter(|&new| new != old) {
                let clause = if is_named(new) {
                    format!("{old} and {new} swap places in {title}")
                } else {
                    format!("{title} targets {new} instead of {old}")
                };
                edits.push(Edit::new(clause, format!("{path}.{kind}"), swapped(targets, old, new)).ranked(4));
            }
        }
        edits
    }

    /// Returns the edits that give the cluster a first leader, or a new one after a fault.
    pub(super) fn promotions(&self) -> Vec<Edit> {
        let nodes = &self.scenario.cluster.nodes;
        let mut edits =
            Vec::from_iter(self.set_option("failover is automatic", Purpose::Failover, "automatic"));
        edits.extend(self.set_option(
            &format!("{} leads from the start", nodes[0]),
            Purpose::InitialLeader,
            &nodes[0],
        ));
        if self.strategy.elections.is_empty() {
            return edits;
        }
        let (path, commands) = self.commands();
        let faults = self.scenario.faults.iter().map(|fault| fault.at.0 + 10 * MILLISECOND);
        for (rank, time) in faults.chain(self.updates().map(|update| update.after)).map(time_text).enumerate()
        {
            edits.extend(nodes.iter().map(|node| {
                let command = json!({"at": time, "promote": node});
                append(format!("{node} is promoted at {time}"), &path, commands, command).ranked(2 * rank + 1)
            }));
        }
        edits
    }

    /// Returns one more fault around each update, of the kinds that the strategy claims to tolerate.
    pub(super) fn new_faults(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        for (rank, Update { client, before, after }) in self.updates().enumerate() {
            let [before, after] = [before, after].map(time_text);
            let mut add = |clause: String, fault: Json| {
                edits.push(append(clause, "faults", &self.file["faults"], fault).ranked(rank));
            };
            for node in &self.scenario.cluster.nodes {
                add(
                    format!("{node} is cut off at {before}"),
                    json!({"at": before, "partition": [[node], ["rest"]]}),
                );
                if self.strategy.tolerates_crashes {
                    add(
                        format!("{node} restarts at {after}"),
                        json!({"at": after, "lasting": "1ms", "crash": node}),
                    );
                    add(format!("{node} crashes at {after}"), json!({"at": after, "crash": node}));
                }
                if self.strategy.tolerates_delays && rank == 0 {
                    let fault = json!({"at": "0ms", "clock-step": {"nodes": node, "by": "10s"}});
                    add(format!("{node}'s clock is 10s ahead"), fault);
                }
            }
            if self.strategy.tolerates_delays && self.scenario.model.is_lock() {
                add(format!("{client} pauses at {after}"), json!({"at": after, "pause": client}));
            }
        }
        // Some faults of a disk show only when its node restarts.
        for scheduled in &self.scenario.faults {
            if self.strategy.tolerates_crashes
                && let [node] = scheduled.fault.nodes()[..]
            {
                let node = self.scenario.node_name(node);
                let at = time_text(scheduled.at.0 + MILLISECOND);
                let fault = json!({"at": at, "lasting": "1ms", "crash": node});
                edits.push(append(format!("{node} restarts at {at}"), "faults", &self.file["faults"], fault));
            }
        }
        edits.extend(self.slow_links());
        edits
    }

    /// Returns the edits that delay all messages to or from one node, or on one link.
    fn slow_links(&self) -> Vec<Edit> {
        const ALL: &str = "nodes";
        let ends = || self.scenario.cluster.nodes.iter().map(String::as_str).chain([ALL]);
        let mut edits = Vec::new();
        if !self.strategy.tolerates_delays {
            return edits;
        }
        for from in ends() {
            for to in ends().filter(|&to| to != from) {
                let (links, rank) = match (from, to) {
                    (ALL, _) => (format!("to {to}"), 1),
                    (_, ALL) => (format!("from {from}"), 1),
                    _ => (format!("from {from} to {to}"), 2),
                };
                let fault = json!({"at": "0ms", "slow-link": {"from": from, "to": to, "extra": "80ms"}});
                let clause = format!("messages {links} take 80ms longer");
                edits.push(append(clause, "faults", &self.file["faults"], fault).ranked(rank));
            }
        }
        edits
    }

    fn updates(&self) -> impl Iterator<Item = Update<'_>> {
        let records = self.history.records.iter();
        let updates =
            records.filter(|record| !record.operation.is_read() && matches!(record.outcome, Outcome::Ok(_)));
        updates.map(|record| Update {
            client: self.history.client_name(record.client),
            before: record.call.0.unsigned_abs() / MILLISECOND * MILLISECOND,
            after: (record.end.unwrap_or(record.call).0.unsigned_abs() / MILLISECOND + 1) * MILLISECOND,
        })
    }
}

/// The whole milliseconds around an acknowledged update.
struct Update<'s> {
    client: &'s str,
    before: u64,
    after: u64,
}

fn append(clause: String, path: &str, list: &Json, item: Json) -> Edit {
    match list.as_array() {
        Some(items) => Edit::new(clause, format!("{path}.{}", items.len()), item),
        None => Edit::new(clause, path, vec![item]),
    }
}

/// Returns multiples of a duration, which may have a sign.
pub(super) fn longer(duration: &Json) -> Vec<Json> {
    let text = duration.as_str().unwrap_or_default();
    let sign = if text.starts_with('-') { "-" } else { "" };
    let Some(length) = nanos(&text.trim_start_matches(['-', '+']).into()) else { return Vec::new() };
    let multiples = [2, 4, 10, 100].map(|factor| length.max(MILLISECOND).saturating_mul(factor));
    multiples.map(|multiple| format!("{sign}{}", time_text(multiple)).into()).into()
}

/// Exchanges two names wherever they occur as values.
fn swapped(value: &Json, first: &str, second: &str) -> Json {
    match value {
        Json::String(name) if name == first => second.into(),
        Json::String(name) if name == second => first.into(),
        Json::Array(items) => items.iter().map(|item| swapped(item, first, second)).collect(),
        Json::Object(fields) => {
            fields.iter().map(|(name, field)| (name, swapped(field, first, second))).collect()
        }
        other => other.clone(),
    }
}
