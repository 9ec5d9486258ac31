//! Builds the data of the animated walkthrough: its steps, its messages and the nodes' states over time.
//!
//! `web/src/animation/` renders it. Messages and operations are indices into the view's data.

use anachron_report::walkthrough::{
    CandidateOrder, NamedStep, NodeSnapshot, Walkthrough, WalkthroughStep, named_walkthrough, node_snapshots,
};
use anachron_report::{ReportContent, ReportInput, Style};
use anachron_trace::EventKind;
use anachron_vocabulary::{OperationId, VirtualTime};
use serde_json::{Value as Json, json};

use crate::data::{Timebase, escape_name, object, spans_json};
use crate::operations::Operations;
use crate::trace::TraceData;

/// The captioned walkthrough steps that a scenario specifies for one run, and the signals that they mention.
#[derive(Clone, Debug, Default)]
pub struct Captions {
    /// The steps, in order.
    pub steps: Vec<NamedStep>,
    /// The signals that the steps mention.
    pub signals: Vec<Signal>,
}

/// Communication between two clients outside the simulation, such as a job in a queue, that prompts a call.
#[derive(Clone, Debug)]
pub struct Signal {
    /// The index of the step in which the receiver calls its operation.
    pub step: usize,
    /// The name of the sender.
    pub from: String,
    /// The text on the signal's arrow.
    pub label: String,
}

impl Captions {
    /// Returns whether the last step is a caption for the verdict.
    pub(crate) fn has_verdict(&self) -> bool {
        self.steps.last().is_some_and(|step| step.event == "verdict")
    }

    /// Replaces `walkthrough` with the captioned steps and returns the data of the signals. If the captions
    /// do not match the run, leaves `walkthrough` unchanged and returns the reason.
    pub(crate) fn apply(
        &self,
        input: &ReportInput<'_>,
        walkthrough: &mut Walkthrough,
    ) -> Result<Vec<Json>, String> {
        let named =
            named_walkthrough(input, &self.steps, Style::default()).map_err(|error| error.to_string())?;
        let history = input.history;
        let signal = |Signal { step, from, label }: &Signal| {
            let called = named.all[*step].operations.first().map(|&id| history.record(id));
            let pair = called.and_then(|called| {
                let mut earlier = history.records.iter().filter(|record| record.precedes(called));
                Some((
                    earlier.find(|record| history.client_name(record.client) == from)?.client,
                    called.client,
                ))
            });
            let (sender, receiver) = pair.ok_or_else(|| {
                format!(
                    "step {} has a signal from client `{}`, which completes no operation before that step",
                    step + 1,
                    escape_name(from)
                )
            })?;
            Ok(json!({ "step": step, "from": sender.0, "to": receiver.0, "label": escape_name(label) }))
        };
        let signals = self.signals.iter().map(signal).collect::<Result<_, String>>()?;
        *walkthrough = named;
        Ok(signals)
    }
}

/// Returns the operations that the walkthrough refers to, with repetitions.
pub(crate) fn operations(walkthrough: &Walkthrough) -> impl Iterator<Item = OperationId> {
    let in_steps = walkthrough.all.iter().flat_map(|step| step.operations.iter().chain(&step.missing));
    let in_orders = walkthrough.orders.rows.iter().flat_map(|order| &order.steps).map(|step| &step.operation);
    walkthrough.operations.iter().chain(in_steps).chain(in_orders).copied()
}

/// Returns the walkthrough's data, or `null` if it has no steps, as for a history without a trace.
pub(crate) fn walkthrough_json(
    input: &ReportInput<'_>,
    timebase: Timebase,
    content: &ReportContent,
    trace: &TraceData,
    operations: &Operations<'_>,
    clock_drifts: &[Option<i32>],
) -> Json {
    let (walkthrough, message_indices) = (&content.moments, &trace.message_indices);
    if walkthrough.all.is_empty() {
        return Json::Null;
    }
    let at = |time: VirtualTime| timebase.virtual_offset(time);
    // The report of a long run omits some messages.
    let view_index = |drawn: usize| message_indices.get(&walkthrough.drawn[drawn].message);
    let ids = |ids: &[OperationId]| operations.indices(ids);
    let step = |step: &WalkthroughStep| {
        json!({
            "kind": step.kind,
            "from": at(step.from),
            "to": at(step.to),
            "say": spans_json(&step.sentence),
            "operations": ids(&step.operations),
            "nodes": step.nodes.iter().map(|node| node.0).collect::<Vec<_>>(),
            "votes": step.votes.iter().map(|node| node.0).collect::<Vec<_>>(),
            "messages": step.messages.iter().filter_map(|&drawn| view_index(drawn)).collect::<Vec<_>>(),
            "missing": ids(&step.missing),
        })
    };
    let state = |snapshot: &NodeSnapshot, drift: Option<i32>| {
        let state = &snapshot.state;
        json!([
            at(state.at),
            state.role,
            state.term,
            u8::from(state.leads) | u8::from(state.down) << 1 | u8::from(state.paused) << 2,
            state
                .holds
                .iter()
                .map(|(key, value, timestamp)| json!([key.map(|key| key.0), value, timestamp]))
                .collect::<Vec<_>>(),
            state.log,
            state.committed,
            {
                "terms": snapshot.terms,
                "unsynced": snapshot.unsynced,
                "facts": snapshot.facts,
                "lease": snapshot.lease.map(|expiry| json!({ "expiry": expiry.0, "drift": drift })),
            },
        ])
    };
    let order = |order: &CandidateOrder| {
        let steps =
            order.steps.iter().map(|step| json!([operations.index(step.operation), step.text, step.state]));
        json!({ "steps": steps.collect::<Vec<_>>(), "breaks": order.breaks, "fits": order.fits })
    };
    let drawn = walkthrough
        .drawn
        .iter()
        .filter_map(|drawn| Some(json!([message_indices.get(&drawn.message)?, drawn.text])));
    let states = node_snapshots(input, walkthrough, Style::default());
    let servers = states.iter().enumerate().map(|(node, snapshots)| {
        // A restart resets the clock to a reading that the trace does not record.
        let restart = input.events.iter().find(
            |event| matches!(event.what, EventKind::Booted { node: booted, boot: 2.. } if booted.index() == node),
        );
        let drift = |time| clock_drifts.get(node).copied()?.filter(|_| restart.is_none_or(|event| time < event.time));
        let shown = (0..snapshots.len()).filter(|&index| is_shown(snapshots, index, walkthrough, trace));
        shown.map(|index| state(&snapshots[index], drift(snapshots[index].state.at))).collect::<Json>()
    });
    object([
        ("moments", walkthrough.all.iter().map(step).collect()),
        ("messages", drawn.collect()),
        ("operations", ids(&walkthrough.operations)),
        ("servers", servers.collect()),
        ("orders", walkthrough.orders.rows.iter().map(order).collect()),
    ])
}

/// Returns whether a snapshot is needed. Outside the detailed part of a long trace, a snapshot is needed only
/// if it is current at the end of a step.
fn is_shown(snapshots: &[NodeSnapshot], index: usize, walkthrough: &Walkthrough, trace: &TraceData) -> bool {
    let Some((from, until)) = trace.detail_interval else { return true };
    let lifetime =
        snapshots[index].state.at..snapshots.get(index + 1).map_or(VirtualTime::MAX, |next| next.state.at);
    lifetime.start <= until && from < lifetime.end
        || walkthrough.all.iter().any(|step| lifetime.contains(&step.to))
}
