//! The messages of a run, and their counts.

use std::fmt;
use std::sync::Arc;

use anachron_history::History;
use anachron_trace::{Fingerprint, Loss, MessageId};
use anachron_vocabulary::{OperationId, VirtualTime};

/// The fields of a body that belong to the protocol.
pub const PROTOCOL_FIELDS: [&str; 3] = ["type", "msg_id", "in_reply_to"];

/// A message that was sent during a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JournalEntry {
    /// The `src` field, such as `n1`, `c2` or `lin-kv`. The client `c0` sends `init` and `topology`.
    pub src: Arc<str>,
    /// The `dest` field.
    pub dest: Arc<str>,
    /// The actual sender, which differs from `src` if a node forwards a client's request.
    pub sender: Arc<str>,
    /// The `type` field of the body.
    pub kind: Arc<str>,
    /// The body, as compact JSON.
    pub body: Arc<str>,
    /// The time at which it was sent.
    pub sent: VirtualTime,
    /// The time at which it was received, if it was.
    pub received: Option<VirtualTime>,
    /// The reason that it was lost, if it was.
    pub loss: Option<Loss>,
    /// The indices of the messages that the sender had just read. Empty if a timer caused this message, or if
    /// it starts an operation.
    pub causes: Vec<usize>,
    /// The operation, for a message from or to a client.
    pub operation: Option<OperationId>,
    /// The ID in the trace, for a message between nodes.
    pub trace_id: Option<MessageId>,
    /// The simulation steps in which it was sent and received.
    pub steps: (u64, u64),
}

/// Prints `n1 → n2  {"type":"gossip"}`.
impl fmt::Display for JournalEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} → {}  {}", self.sender, self.dest, self.body)
    }
}

/// The numbers of messages in a run, grouped as in Maelstrom's results.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct NetStats {
    /// All messages.
    pub all: MessageCounts,
    /// The messages whose `src` or `dest` is a client, including `init` and `topology`.
    pub clients: MessageCounts,
    /// The messages among nodes and services.
    pub servers: MessageCounts,
}

/// The numbers of messages in one group of [`NetStats`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MessageCounts {
    /// The messages sent, which Maelstrom reports as both `:send-count` and `:msg-count`.
    pub sent: u64,
    /// The messages received.
    pub received: u64,
}

impl MessageCounts {
    /// Returns the number of messages sent per operation, or `None` if there are no operations.
    pub fn per_operation(&self, history: &History) -> Option<f64> {
        #[allow(clippy::cast_precision_loss)] // far fewer than 2^52 messages
        (!history.records.is_empty()).then(|| self.sent as f64 / history.records.len() as f64)
    }
}

/// Two runs of one seed that differ.
pub struct Divergence<'a> {
    /// The hash of the second run.
    pub second_fingerprint: Fingerprint,
    /// The first message that differs, in each run. A run has `None` if it sent no further message. The
    /// field is `None` if the recorded messages agree.
    pub messages: Option<(Option<&'a JournalEntry>, Option<&'a JournalEntry>)>,
}
