//! Finds the messages that the response to an operation waited for.
//!
//! ```text
//! c1 ─read─▶ n1 ─query─▶ n2 ─query_ok─▶ n1                     selected: part of the quorum
//!            n1 ─query─▶ n3 ─query_ok─▶ n1 ─read_ok─▶ c1       selected: completes the quorum
//!            n1 ─query─▶ n4 ─query_ok─▶ n1                     not selected: arrives too late
//! ```
//!
//! The journal records only which inputs a node had just read when it sent a message. That gives one chain of causes, but not the
//! earlier members of a quorum, which cause no output, nor the origin of a retransmission. This module infers both from the
//! messages' contents, without knowing the protocol.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use anachron_sorted::SortedSet;
use anachron_vocabulary::OperationId;

use crate::runtime::JournalEntry;
use crate::runtime::json::Raw;

/// The maximum number of messages that are examined after a request that got no response.
const MAX_UNANSWERED_SPAN: usize = 2_000;

/// Returns the indices of an operation's request and response, of the messages that the response waited for, and of the
/// operation's first lost message on each link, in the order sent. Without a response, returns its first message of each
/// type on each link.
pub(crate) fn awaited_messages(journal: &[JournalEntry], operation: OperationId) -> Vec<usize> {
    let belongs = |entry: &JournalEntry| entry.operation == Some(operation);
    let Some(request) = journal.iter().position(belongs) else { return Vec::new() };
    let response = journal.iter().rposition(|entry| belongs(entry) && entry.dest == journal[request].src);
    let last = response.unwrap_or((request + MAX_UNANSWERED_SPAN).min(journal.len() - 1));
    let flow = Flow::new(journal, request, last);
    let mut links = SortedSet::new();
    let mut selected: BTreeSet<usize> = flow.effects.clone();
    selected.retain(|&index| {
        let JournalEntry { sender, dest, kind, loss, .. } = &journal[index];
        index == request || (response.is_none() || loss.is_some()) && links.insert((sender, dest, kind))
    });
    let mut next = response;
    while let Some(index) = next {
        selected.insert(index);
        next = flow.cause(index);
        for member in next.into_iter().flat_map(|cause| flow.quorum(cause, index)) {
            selected.insert(member);
            selected.extend(flow.cause(member));
        }
    }
    selected.into_iter().collect()
}

/// The messages between a request and its response.
struct Flow<'a> {
    journal: &'a [JournalEntry],
    /// The most likely causes of each message.
    causes: BTreeMap<usize, Vec<usize>>,
    /// The request, and the messages that it led to.
    effects: BTreeSet<usize>,
}

impl<'a> Flow<'a> {
    fn new(journal: &'a [JournalEntry], request: usize, last: usize) -> Self {
        let operation = journal[request].operation;
        let mut flow = Self { journal, causes: BTreeMap::new(), effects: BTreeSet::from([request]) };
        let mut originals = BTreeMap::new();
        for (index, entry) in journal.iter().enumerate().take(last + 1).skip(request + 1) {
            if entry.operation.is_some() && entry.operation != operation {
                continue;
            }
            let content: Vec<_> = fields(entry).filter(|(name, _)| name != "msg_id").collect();
            let original = *originals.entry((&entry.sender, &entry.dest, content)).or_insert(index);
            let score = |cause: &usize| similarity(&journal[*cause], entry);
            let best = entry.causes.iter().map(score).max().unwrap_or(0);
            // A reply repeats an ID from its request, which singles that out among the inputs that the node read together.
            let is_copy = |other: &JournalEntry| (other.steps.0, &other.body) == (entry.steps.0, &entry.body);
            let is_broadcast = is_copy(&journal[index - 1]) || journal.get(index + 1).is_some_and(is_copy);
            let may_be_reply = best > 0 && !is_broadcast;
            let is_answered =
                |cause: &usize| may_be_reply && journal[*cause].sender == entry.dest && score(cause) == best;
            let mut causes: Vec<usize> = entry.causes.iter().copied().filter(is_answered).collect();
            if causes.is_empty() {
                causes.clone_from(if original == index { &entry.causes } else { &flow.causes[&original] });
            }
            causes.retain(|cause| flow.causes.contains_key(cause) || *cause == request);
            if causes.iter().any(|cause| flow.effects.contains(cause)) {
                causes.retain(|cause| flow.effects.contains(cause));
                flow.effects.insert(index);
            }
            flow.causes.insert(index, causes);
        }
        flow
    }

    fn cause(&self, index: usize) -> Option<usize> {
        self.causes.get(&index)?.last().copied()
    }

    /// Returns the first message from each sender that plays the same part as `trigger`, and that arrived before `output` was sent.
    fn quorum(&self, trigger: usize, output: usize) -> Vec<usize> {
        let journal = self.journal;
        let part = |index: usize| {
            (&journal[index].dest, &journal[index].kind, self.cause(index).map(|cause| &journal[cause].kind))
        };
        // For a retransmission, the quorum was complete when the original was sent.
        let is_direct = journal[output].causes.contains(&trigger);
        let deadline = if is_direct { journal[output].steps.0 } else { journal[trigger].steps.1 };
        let mut senders = SortedSet::from([&journal[trigger].sender]);
        let is_member = |&index: &usize| {
            let entry = &journal[index];
            let is_in_time = entry.received.is_some() && entry.steps.1 <= deadline;
            is_in_time && part(index) == part(trigger) && senders.insert(&entry.sender)
        };
        self.effects.iter().copied().filter(is_member).collect()
    }
}

fn fields(entry: &JournalEntry) -> impl Iterator<Item = (Cow<'_, str>, &str)> {
    Raw(&entry.body).fields().map(|(name, value)| (name, value.0))
}

/// Rates how likely `input` is to have caused `output`, if the node read several inputs together.
fn similarity(input: &JournalEntry, output: &JournalEntry) -> usize {
    let is_repeated = |(name, value): &(Cow<'_, str>, &str)| {
        let name = if name == "msg_id" { "in_reply_to" } else { &**name };
        fields(output).any(|(other, repeated)| other == name && repeated == *value)
    };
    fields(input).filter(is_repeated).count()
}
