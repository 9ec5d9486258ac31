//! Converts a trace into report data: the nodes' state bars, messages, faults and events.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_node::{Clock as LogicalClock, Command, Datum, Holder, Naming, Property, State, Version};
use anachron_report::script::without_dot;
use anachron_report::walkthrough::{Walkthrough, summary};
use anachron_report::{Contradiction, FailureTrace, ReportInput, Terms, with_node_names};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, Event, EventKind, MessageId};
use anachron_vocabulary::{
    ClientId, Key, NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime,
};
use serde_json::{Value as Json, json};

use crate::data::{Timebase, escape_name, object};
use crate::label::format_value;
use crate::message_log::{MessageKey, format_body, relevant_keys};
use crate::{Coverage, View};

mod bars;
mod relevance;
mod selection;

use bars::Bar;
use selection::Selection;

/// The index of each message in the report's columns.
pub(crate) type MessageIndices = BTreeMap<MessageId, usize>;

/// A trace in the report's data format.
#[derive(Default)]
pub(crate) struct TraceData {
    /// The name of each term, such as `view 2`, if the protocol has its own word.
    pub(crate) term_names: serde_json::Map<String, Json>,
    pub(crate) bars: Vec<Json>,
    pub(crate) faults: Vec<Json>,
    pub(crate) messages: Json,
    pub(crate) message_indices: MessageIndices,
    pub(crate) texts: Vec<String>,
    pub(crate) changes: Vec<Json>,
    pub(crate) events: Vec<Json>,
    /// A note on any omitted events.
    pub(crate) omitted: String,
    /// The interval in which no event is omitted, or `None` if that is the entire run.
    pub(crate) detail_interval: Option<(VirtualTime, VirtualTime)>,
    pub(crate) has_all_faults: bool,
    /// A one-sentence summary of what the nodes did.
    pub(crate) summary: String,
    /// An explanation of the timestamps that are shown after values.
    pub(crate) legend: String,
}

impl TraceData {
    /// Converts the trace or, if it is long, the part that leads up to the `numbered` operations.
    pub(crate) fn new(
        view: &View<'_>,
        timebase: Timebase,
        contradiction: &Contradiction<'_>,
        walkthrough: &Walkthrough,
        numbered: &[OperationId],
        coverage: &Coverage,
        failure: Option<&FailureTrace>,
    ) -> Self {
        let input = &view.telling;
        let leading = failure.filter(|_| input.explanation.is_none());
        let focus = leading.map_or_else(|| focus(input, numbered), |failure| failure.at);
        let selection = Selection::new(input.events, coverage.traced, focus);
        let mut builder = Builder::new(view, timebase, contradiction, walkthrough);
        builder.failure_messages = failure.map(|failure| &*failure.messages);
        if !coverage.messages.is_empty() {
            builder.causal_keys = Some(relevant_keys(&coverage.messages, input.nodes));
        }
        builder.add_events(&selection, numbered);
        if !coverage.state_changes.is_empty() {
            builder.data.changes.clear();
            for (time, node, name, value) in &coverage.state_changes {
                let value = value.as_ref().map(|value| format_body(value, false));
                builder.push_change(*time, *node, &escape_name(name), value);
            }
        }
        Self {
            omitted: selection.note(),
            detail_interval: selection.detail_interval,
            has_all_faults: selection.context_from.is_none() && selection.context_until.is_none(),
            ..builder.finish(numbered, selection.context_until)
        }
    }
}

/// Returns the time on which the report of a long trace focuses: the last return of a numbered operation or,
/// failing that, the first invariant violation or the start of the run.
fn focus(input: &ReportInput<'_>, numbered: &[OperationId]) -> VirtualTime {
    let end = numbered.iter().filter_map(|&id| input.history.record(id).returned()).max();
    let violation = || input.events.iter().find(|event| matches!(event.what, EventKind::Broken { .. }));
    let end = end.and_then(|end| u64::try_from(end.0).ok()).map(VirtualTime);
    end.or_else(|| Some(violation()?.time)).unwrap_or(VirtualTime::ZERO)
}

/// A message, from when it is sent until it is delivered or lost.
struct Message {
    from: Endpoint,
    to: Endpoint,
    sent: VirtualTime,
    /// The time at which the message was delivered or lost.
    arrived: Option<VirtualTime>,
    /// The reason that the message was lost, as an index into `texts`.
    lost: Option<usize>,
    label: usize,
    /// The message type, as an index into `texts`. Set only for a node program's message that leads to the
    /// counterexample.
    causal_kind: Option<usize>,
    /// The index in `texts` of the value that the message carries, formatted as in the state bars.
    value: Option<usize>,
    operations: Vec<OperationId>,
}

/// Accumulates a [`TraceData`] from the events of a trace.
struct Builder<'a> {
    input: &'a ReportInput<'a>,
    invariant_titles: &'a [(&'a str, &'a str)],
    timebase: Timebase,
    contradiction: &'a Contradiction<'a>,
    /// The walkthrough, which identifies the replicas and the nodes that produced the contradicting results.
    walkthrough: &'a Walkthrough,
    names: Names<'a>,
    terms: Terms,
    /// The object whose value the bars show.
    key: Key,
    /// The registers that the bars show instead, if the counterexample consists of transactions.
    registers: Vec<Key>,
    states: Vec<State>,
    bars: Vec<Vec<(VirtualTime, Bar)>>,
    message_indices: MessageIndices,
    messages: Vec<Message>,
    texts: Vec<String>,
    text_indices: BTreeMap<String, usize>,
    data: TraceData,
    /// The index in `data.faults` of each fault that has not ended, by fault number.
    open_faults: SortedMap<usize, usize>,
    /// Whether the current event is outside the interval in which all events are shown.
    is_outside_detail: bool,
    /// For a node program, the messages between nodes that lead to the counterexample.
    causal_keys: Option<SortedSet<MessageKey<'a>>>,
    /// The messages that explain an invariant, liveness or convergence failure, if there is one.
    failure_messages: Option<&'a [MessageId]>,
}

impl<'a> Builder<'a> {
    fn new(
        view: &'a View<'a>,
        timebase: Timebase,
        contradiction: &'a Contradiction<'a>,
        walkthrough: &'a Walkthrough,
    ) -> Self {
        let input = &view.telling;
        let history = input.history;
        let focus = contradiction.wrong.or_else(|| contradiction.numbered.first().copied());
        Self {
            input,
            invariant_titles: view.invariant_titles,
            timebase,
            contradiction,
            walkthrough,
            names: Names { input },
            terms: Terms::new(input.events),
            key: focus.map_or(Key(0), |id| history.record(id).key),
            registers: registers(input, contradiction),
            states: vec![State::default(); input.nodes.len()],
            bars: vec![Vec::new(); input.nodes.len()],
            message_indices: BTreeMap::new(),
            messages: Vec::new(),
            texts: Vec::new(),
            text_indices: BTreeMap::new(),
            data: TraceData::default(),
            open_faults: SortedMap::new(),
            is_outside_detail: false,
            causal_keys: None,
            failure_messages: None,
        }
    }

    fn add_events(&mut self, selection: &Selection, numbered: &[OperationId]) {
        let events = self.input.events;
        let Some((from, until)) = selection.detail_interval else {
            return events.iter().for_each(|event| self.add_event(event));
        };
        let numbered: SortedSet<OperationId> = numbered.iter().copied().collect();
        let drawn: SortedSet<MessageId> = self.walkthrough.drawn.iter().map(|drawn| drawn.message).collect();
        let add_outside = |builder: &mut Self, index: usize| {
            let event = &events[index];
            match &event.what {
                EventKind::FaultBegins { .. } if selection.context.contains(&index) => {
                    builder.add_event(event);
                }
                // Move an earlier status change to the start of the context, where the bars begin.
                _ if selection.context.contains(&index) => {
                    let time = event.time.max(selection.context_from.unwrap_or(VirtualTime::ZERO));
                    builder.add_event(&Event { time, ..event.clone() });
                }
                EventKind::Sent { message, operations, .. }
                    if drawn.contains(message)
                        || builder.is_causal(event)
                        || operations.iter().any(|id| numbered.contains(id)) =>
                {
                    builder.add_event(event);
                }
                EventKind::Delivered { .. } | EventKind::Lost { .. } | EventKind::FaultEnds { .. } => {
                    builder.add_event(event);
                }
                EventKind::Facts { node, changed } if index < selection.detail.start => {
                    builder.states.get_mut(node.index()).into_iter().for_each(|state| state.apply(changed));
                }
                EventKind::Crashed { node, .. } => builder.reset_state(*node),
                _ => {}
            }
        };
        self.is_outside_detail = true;
        (0..selection.detail.start).for_each(|index| add_outside(self, index));
        self.is_outside_detail = false;
        self.show_states(from);
        events[selection.detail.clone()].iter().for_each(|event| self.add_event(event));
        self.is_outside_detail = true;
        for node in self.started_nodes() {
            self.update_bar(until, node, |bar| {
                (bar.value, bar.expiry, bar.timestamp) = Default::default();
            });
        }
        (selection.detail.end..events.len()).for_each(|index| add_outside(self, index));
    }

    /// Returns whether an event sends a message that is in `causal_keys`.
    fn is_causal(&self, event: &Event) -> bool {
        let (Some(keys), EventKind::Sent { from, to, summary, .. }) = (&self.causal_keys, &event.what) else {
            return false;
        };
        keys.contains(&(*from, *to, event.time, &summary.kind))
    }

    /// Returns the nodes that have a state bar.
    fn started_nodes(&self) -> Vec<NodeId> {
        (0..self.bars.len()).filter(|&node| !self.bars[node].is_empty()).map(NodeId::from_index).collect()
    }

    /// Records each node's accumulated state at `time`, the start of the interval that is shown in detail.
    fn show_states(&mut self, time: VirtualTime) {
        for node in self.started_nodes() {
            let state = &self.states[node.index()];
            let last_entry =
                state.entries().next_back().map(|(index, entry)| (Property::Entry(index), entry));
            let facts =
                state.facts().chain(last_entry).map(|(property, datum)| (property, Some(datum.clone())));
            self.show_changes(time, node, &facts.collect::<Vec<_>>());
        }
    }

    /// Forgets a crashed node's state. After a restart, the trace reports everything that it recovered.
    fn reset_state(&mut self, node: NodeId) {
        if let Some(state) = self.states.get_mut(node.index()) {
            *state = State::default();
        }
    }

    fn time_offset(&self, time: VirtualTime) -> i64 {
        self.timebase.virtual_offset(time)
    }

    fn intern(&mut self, text: String) -> usize {
        let texts = &mut self.texts;
        *self.text_indices.entry(text).or_insert_with_key(|text| {
            texts.push(text.clone());
            texts.len() - 1
        })
    }

    /// Updates a node's state bar from `time` onwards.
    fn update_bar(&mut self, time: VirtualTime, node: NodeId, change: impl FnOnce(&mut Bar)) {
        let Some(bars) = self.bars.get_mut(node.index()) else { return };
        let mut bar = bars.last().map_or_else(Bar::default, |(_, bar)| bar.clone());
        change(&mut bar);
        bar.is_value_omitted = self.is_outside_detail;
        match bars.last_mut() {
            Some((since, last)) if *since == time => *last = bar,
            Some((_, last)) if *last == bar => {}
            _ => bars.push((time, bar)),
        }
    }

    fn push_change(&mut self, time: VirtualTime, node: NodeId, name: &str, value: Option<String>) {
        let at = self.time_offset(time);
        let fields =
            [("at", at.into()), ("node", node.0.into()), ("name", name.into()), ("value", value.into())];
        self.data.changes.push(object(fields));
    }

    /// Applies an event to the bars, messages and faults, and adds its entry to the event log if it has one.
    #[allow(clippy::too_many_lines)] // A flat match with one arm per event kind.
    fn add_event(&mut self, event: &Event) {
        let time = event.time;
        let at = self.time_offset(time);
        let (endpoint, category, text) = match &event.what {
            EventKind::Call { client, key, operation, .. } => {
                let text = format!("calls {}", self.names.operation(*key, operation));
                (Some(Endpoint::Client(*client)), "operation", text)
            }
            EventKind::Return { client, outcome, .. } => {
                let text = match outcome {
                    Outcome::Ok(Reply::Done) => "receives ok".to_owned(),
                    Outcome::Ok(Reply::Value(value)) => format!("receives {}", format_value(value)),
                    Outcome::Ok(Reply::Answer(flag)) => {
                        format!("receives {}", if *flag { "yes" } else { "no" })
                    }
                    Outcome::Failed => "receives a failure: the operation had no effect".to_owned(),
                    Outcome::Unknown => "gives up: the operation may have taken effect".to_owned(),
                };
                (Some(Endpoint::Client(*client)), "operation", text)
            }
            EventKind::Sent { message, from, to, label, summary, operations } => {
                // The browser derives the send and delivery events from the message itself.
                let causal_kind = self.is_causal(event).then(|| self.intern(escape_name(&summary.kind)));
                let label = match self.causal_keys {
                    Some(_) => format_body(label, false),
                    None => with_node_names(label, &self.names),
                };
                let value = self.carried_value(*from, *to, &summary.carries, operations);
                let value = value.map(|value| self.intern(value));
                let label = self.intern(label);
                self.message_indices.insert(*message, self.messages.len());
                self.messages.push(Message {
                    from: *from,
                    to: *to,
                    sent: time,
                    arrived: None,
                    lost: None,
                    label,
                    causal_kind,
                    value,
                    operations: operations.clone(),
                });
                return;
            }
            EventKind::Delivered { message } => return self.finish_message(time, *message, None),
            EventKind::Lost { message, why: reason } => {
                return self.finish_message(time, *message, Some(reason.to_string()));
            }
            EventKind::Role { node, role, term, commit, leads } => {
                let (noun, number) = (self.terms.noun().to_owned(), self.terms.number(*term, &self.names));
                let name = escape_name(&format!("{noun} {number}"));
                self.update_bar(time, *node, |bar| {
                    (*role).clone_into(&mut bar.role);
                    bar.is_leader = *leads;
                    bar.term = if *leads && *term > 0 { name.clone() } else { String::new() };
                });
                // These roles are placeholders. Any state that a node program reports is in the view's coverage.
                if matches!(*role, "program" | "ended") && (*term, *commit) == (0, 0) {
                    return;
                }
                self.push_change(time, *node, "role", Some((*role).to_owned()));
                self.push_change(time, *node, &noun, Some(escape_name(&number)));
                if noun != "term" {
                    self.data.term_names.insert(term.to_string(), name.clone().into());
                }
                self.push_change(time, *node, "commit index", Some(commit.to_string()));
                (Some(Endpoint::Node(*node)), "state", format!("is {role}, {name}, commit index {commit}"))
            }
            EventKind::Facts { node, changed } => {
                let Some(state) = self.states.get_mut(node.index()) else { return };
                state.apply(changed);
                return self.show_changes(time, *node, changed);
            }
            EventKind::Crashed { node, lost_records } => {
                self.update_bar(time, *node, |bar| *bar = Bar { down: true, ..Bar::default() });
                self.reset_state(*node);
                let loss = (*lost_records > 0).then(|| format!(" (unsynced records lost: {lost_records})"));
                (Some(Endpoint::Node(*node)), "fault", format!("crashes{}", loss.unwrap_or_default()))
            }
            EventKind::Booted { node, boot } => {
                self.update_bar(time, *node, |bar| bar.down = false);
                let text =
                    if *boot == 1 { "starts".into() } else { format!("restarts (incarnation {boot})") };
                (Some(Endpoint::Node(*node)), "fault", text)
            }
            EventKind::Paused { node } => {
                self.update_bar(time, *node, |bar| bar.paused = true);
                (Some(Endpoint::Node(*node)), "fault", "pauses".to_owned())
            }
            EventKind::Resumed { node } => {
                self.update_bar(time, *node, |bar| bar.paused = false);
                (Some(Endpoint::Node(*node)), "fault", "resumes".to_owned())
            }
            EventKind::Timer { node, label } => {
                let text = format!("timer fires: {}", with_node_names(label, &self.names));
                (Some(Endpoint::Node(*node)), "timer", text)
            }
            EventKind::Appended { node, label } => {
                let text = format!("writes to disk: {}", with_node_names(label, &self.names));
                (Some(Endpoint::Node(*node)), "disk", text)
            }
            EventKind::Synced { node, .. } => {
                (Some(Endpoint::Node(*node)), "disk", "finishes syncing to disk".to_owned())
            }
            EventKind::Note { node, text } => {
                (Some(Endpoint::Node(*node)), "log", with_node_names(text, &self.names))
            }
            EventKind::Broken { node, invariant, text, .. } => {
                let titled = self.invariant_titles.iter().find(|(name, _)| name == invariant);
                let invariant = titled.map_or(*invariant, |(_, title)| title);
                (Some(Endpoint::Node(*node)), "failure", format!("invariant violated ({invariant}): {text}"))
            }
            EventKind::FaultBegins { fault, label, nodes, separates, cuts } => {
                self.open_faults.insert(*fault, self.data.faults.len());
                self.data.faults.push(json!({
                    "fault": fault,
                    "from": at,
                    "to": null,
                    "label": label,
                    "nodes": nodes.iter().map(|node| node.0).collect::<Vec<_>>(),
                    "side": separates.iter().map(|node| node.0).collect::<Vec<_>>(),
                    "cuts": cuts.iter().map(|(from, to)| [from.0, to.0]).collect::<Vec<_>>(),
                }));
                (None, "fault", format!("fault begins: {label}"))
            }
            EventKind::FaultEnds { fault } => {
                let Some(index) = self.open_faults.remove(fault) else { return };
                self.data.faults[index]["to"] = at.into();
                let label = self.data.faults[index]["label"].as_str().unwrap_or_default();
                (None, "fault", format!("fault ends: {label}"))
            }
            EventKind::Operator { node, label, .. } => {
                let name = self.names.node(*node).into_owned();
                let label = if label.contains(&name) {
                    label.to_lowercase()
                } else {
                    format!("{} {name}", label.to_lowercase())
                };
                self.data
                    .faults
                    .push(json!({ "from": at, "to": at, "label": label, "nodes": [node.0], "side": [] }));
                (Some(Endpoint::Node(*node)), "fault", format!("receives an operator command: {label}"))
            }
            EventKind::Applied { .. } | EventKind::StepFact { .. } => return,
        };
        self.data.events.push(object([
            ("at", at.into()),
            ("where", endpoint.map(endpoint_number).into()),
            ("kind", category.into()),
            ("text", text.into()),
        ]));
    }

    fn finish_message(&mut self, time: VirtualTime, message: MessageId, reason: Option<String>) {
        let Some(&index) = self.message_indices.get(&message) else { return };
        let lost = reason.map(|reason| self.intern(reason));
        let message = &mut self.messages[index];
        (message.arrived, message.lost) = (Some(time), lost);
    }

    /// Adds a node's state changes to the data and updates its bar. The changes must already have been
    /// applied to `states`.
    fn show_changes(&mut self, time: VirtualTime, node: NodeId, changed: &[(Property, Option<Datum>)]) {
        let state = &self.states[node.index()];
        let stored = state.get(Property::Value(self.key)).cloned();
        let holder = state.get(Property::Holder(self.key)).cloned();
        let mut log_changed = false;
        for (property, datum) in changed {
            if matches!(property, Property::Entry(_)) {
                log_changed = true;
                continue;
            }
            let (name, value) =
                (property.label(&self.names), datum.as_ref().map(|datum| datum.format(&self.names)));
            self.push_change(time, node, &name, value);
        }
        if log_changed {
            let last_entry = self.states[node.index()].entries().next_back();
            let text = last_entry.map(|(index, entry)| format!("{index}: {}", entry.format(&self.names)));
            self.push_change(time, node, "last log entry", text);
        }
        // If the value has a timestamp or version vector, the bar shows that instead of the node's role,
        // which is less informative.
        let clock = match &stored {
            Some(Datum::Versions(versions)) => match versions.as_slice() {
                [Version { clock, .. }] => Some(without_dot(clock)),
                _ => None,
            },
            _ => None,
        };
        let clock = clock
            .as_ref()
            .filter(|clock| !matches!(clock, LogicalClock::Ballot { .. } | LogicalClock::Dotted { .. }));
        let timestamp = clock.map(|clock| clock.format(&self.names)).unwrap_or_default();
        if self.data.legend.is_empty() {
            self.data.legend = clock.map(|clock| self.legend(clock)).unwrap_or_default();
        }
        let mut expiry = None;
        let value = match (holder, stored) {
            _ if !self.registers.is_empty() => {
                let register_text = |&key: &Key| {
                    let value = self.states[node.index()].get(Property::Value(key))?.format(&self.names);
                    Some(format!("{}={value}", self.names.key(key)))
                };
                self.registers.iter().filter_map(register_text).collect::<Vec<_>>().join(", ")
            }
            (Some(Datum::Holder(holder)), _) => {
                expiry = holder.until.map(|until| until.to_string());
                bars::held_by(&Datum::Holder(Holder { until: None, ..holder }).format(&self.names))
            }
            (Some(holder), _) => bars::held_by(&holder.format(&self.names)),
            (None, Some(stored)) => self.format_stored(&stored),
            (None, None) => String::new(),
        };
        self.update_bar(time, node, |bar| {
            (bar.value, bar.expiry, bar.timestamp) = (value, expiry, timestamp);
        });
    }

    /// Formats a stored value: `X=5`, or `X=[2, 3]` for several versions, in the order in which a read
    /// returns them.
    fn format_stored(&self, datum: &Datum) -> String {
        let value = match datum {
            Datum::Value(value) => format_value(value),
            Datum::Versions(versions) => {
                let mut values: Vec<Option<&Value>> =
                    versions.iter().map(|version| version.value.as_ref()).collect();
                anachron_sorted::ascending(&mut values);
                let texts: Vec<String> = values
                    .into_iter()
                    .map(|value| value.map_or("deleted".to_owned(), format_value))
                    .collect();
                match texts.as_slice() {
                    [only] => only.clone(),
                    several => format!("[{}]", several.join(", ")),
                }
            }
            other => other.format(&self.names),
        };
        self.with_key(&value)
    }

    /// Prefixes a value with the name of the displayed object, as in `X=5`.
    fn with_key(&self, value: &str) -> String {
        let name = self.names.key(self.key);
        match &*name {
            "" => value.to_owned(),
            // A bare number would look like a value.
            name if name.chars().all(|c| c.is_ascii_digit()) => format!("key[{name}]={value}"),
            name => format!("{name}={value}"),
        }
    }

    /// Returns the displayed object's value in a message, formatted as in the state bars.
    fn carried_value(
        &self,
        from: Endpoint,
        to: Endpoint,
        carries: &[(Property, Datum)],
        operations: &[OperationId],
    ) -> Option<String> {
        if !self.registers.is_empty() {
            return None;
        }
        let history = self.input.history;
        let records = || {
            operations.iter().filter(|id| id.index() < history.records.len()).map(|&id| history.record(id))
        };
        match (from, to) {
            (Endpoint::Client(_), _) => records()
                .find(|record| record.key == self.key)
                .and_then(|record| written_value(&record.operation))
                .map(|value| self.with_key(&format_value(value))),
            (_, Endpoint::Client(_)) => {
                records().find(|record| record.key == self.key).and_then(|record| match &record.outcome {
                    Outcome::Ok(Reply::Value(value)) => Some(self.with_key(&format_value(value))),
                    _ => None,
                })
            }
            _ => carries.iter().rev().find_map(|(property, datum)| match (property, datum) {
                (Property::Value(key), datum) if *key == self.key => Some(self.format_stored(datum)),
                (Property::Entry(_), Datum::Entry(entry)) => match &entry.command {
                    Command::Request(request) if request.key == self.key => match &request.operation {
                        Operation::Acquire => Some(bars::held_by(&self.names.client(request.id.client))),
                        operation => {
                            written_value(operation).map(|value| self.with_key(&format_value(value)))
                        }
                    },
                    _ => None,
                },
                _ => None,
            }),
        }
    }

    /// Returns the data. The state bars end at `until`, if it is given.
    fn finish(mut self, numbered: &[OperationId], until: Option<VirtualTime>) -> TraceData {
        self.fill_initial();
        let summary = summary(self.input, self.walkthrough, &self.names, &|id| self.state_label(id));
        self.data.bars = self.highlighted_bars(&summary.anomalies, until);
        self.data.summary = summary.sentence;
        let expected = self.contradiction.due.filter(|_| self.contradiction.parted.is_none());
        let expected = expected.map(|value| self.with_key(&format_value(value)));
        let mut relevance = match self.failure_messages {
            Some(_) if self.input.explanation.is_none() && numbered.is_empty() => BTreeMap::new(),
            _ if self.causal_keys.is_some() => self.causal_relevance(numbered),
            _ => self.relevance(),
        };
        let failure_messages = self.failure_messages.into_iter().flatten();
        relevance.extend(failure_messages.filter_map(|id| Some((*self.message_indices.get(id)?, 1))));
        let belongs_to = |message: &Message, id: Option<OperationId>| {
            id.is_some_and(|id| message.operations.contains(&id))
        };
        let tone = |message: &Message| match message.value.map(|value| &self.texts[value]) {
            _ if matches!(message.to, Endpoint::Client(_))
                && belongs_to(message, self.contradiction.wrong) =>
            {
                "got"
            }
            Some(value) if expected.as_ref() == Some(value) => "want",
            _ if !belongs_to(message, self.contradiction.missed) => "",
            _ if self.contradiction.parted.is_none() => "want",
            _ if matches!(message.to, Endpoint::Client(_)) => "got",
            _ => "",
        };
        let column = |field: &dyn Fn(&Message) -> Json| self.messages.iter().map(field).collect();
        self.data.messages = object([
            ("from", column(&|message| endpoint_number(message.from).into())),
            ("to", column(&|message| endpoint_number(message.to).into())),
            ("sent", column(&|message| self.time_offset(message.sent).into())),
            ("arrived", column(&|message| message.arrived.map(|at| self.time_offset(at)).into())),
            ("lost", column(&|message| message.lost.is_some().into())),
            ("why", column(&|message| message.lost.map_or(json!(-1), Into::into))),
            ("label", column(&|message| message.label.into())),
            ("value", column(&|message| message.value.map_or(json!(-1), Into::into))),
            ("tone", column(&|message| tone(message).into())),
            (
                "matters",
                (0..self.messages.len()).map(|index| relevance.get(&index).copied().unwrap_or(0)).collect(),
            ),
        ]);
        if self.causal_keys.is_some() {
            self.data.messages["kind"] = column(&|message| message.causal_kind.map_or(json!(-1), Into::into));
        }
        let mut data = std::mem::take(&mut self.data);
        (data.texts, data.message_indices) = (self.texts, self.message_indices);
        data
    }
}

/// Resolves names from the history and the scenario.
struct Names<'a> {
    input: &'a ReportInput<'a>,
}

impl Naming for Names<'_> {
    fn nodes(&self) -> usize {
        self.input.nodes.len()
    }

    fn key(&self, key: Key) -> Cow<'_, str> {
        let keys = &self.input.history.keys;
        if key.index() < keys.len() { keys.name(key.0).into() } else { format!("key {}", key.0).into() }
    }

    fn client(&self, client: ClientId) -> Cow<'_, str> {
        let clients = &self.input.history.clients;
        if client.index() < clients.len() { clients.name(client.0).into() } else { "liveness probe".into() }
    }

    fn node(&self, node: NodeId) -> Cow<'_, str> {
        let known = self.input.nodes.get(node.index());
        known.map_or_else(|| node.to_string().into(), |node| node.name.as_str().into())
    }
}

/// Returns the registers that the counterexample's transactions access.
fn registers(input: &ReportInput<'_>, contradiction: &Contradiction<'_>) -> Vec<Key> {
    let history = input.history;
    let steps = contradiction.numbered.iter().flat_map(|&id| match &history.record(id).operation {
        Operation::Transaction(steps) => &**steps,
        _ => &[],
    });
    let names: SortedSet<&str> = steps.map(|step| &**step.register()).collect();
    let keys = history.keys.iter().enumerate().filter(|(_, name)| names.contains(name));
    keys.map(|(index, _)| Key::from_index(index)).collect()
}

/// Encodes an endpoint as a number: clients count up from 0, and nodes count down from -1.
fn endpoint_number(endpoint: Endpoint) -> i64 {
    match endpoint {
        Endpoint::Client(client) => i64::from(client.0),
        Endpoint::Node(node) => -1 - i64::from(node.0),
    }
}

fn written_value(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => Some(value),
        _ => None,
    }
}
