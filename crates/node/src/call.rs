//! The calls that a replica makes to its [`Context`](crate::Context), with their places in the source code.

use std::fmt::Debug;
use std::panic::Location;
use std::sync::{Mutex, PoisonError};

use anachron_vocabulary::{NodeId, VirtualDuration};

use crate::{Effect, Replica};

/// The buffer in which the contexts of one step collect their calls.
#[derive(Debug, Default)]
pub struct CallLog {
    /// A `RefCell` would make a `Context` neither `Send` nor `Sync`.
    calls: Mutex<Vec<Call>>,
}

impl CallLog {
    pub(crate) fn extend(&self, call: Option<Call>) {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner).extend(call);
    }

    /// Removes and returns the calls so far.
    pub fn take(&self) -> Vec<Call> {
        std::mem::take(&mut *self.calls.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// One call that requests an [`Effect`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Call {
    /// The name of the method, such as `send_after_sync`.
    pub method: &'static str,
    /// The node to which a message is sent.
    pub receiver: Option<NodeId>,
    /// The delay of a timer.
    pub delay: Option<VirtualDuration>,
    /// The message, response, record, timer or note, as text.
    pub subject: String,
    /// Where the method was called.
    pub location: &'static Location<'static>,
}

impl Call {
    pub(crate) fn new<R: Replica>(effect: &Effect<R>, location: &'static Location<'static>) -> Self {
        let call = |method, subject| Self { method, receiver: None, delay: None, subject, location };
        match effect {
            Effect::Send { to, message } => Self { receiver: Some(*to), ..call("send", text(message)) },
            Effect::SendAfterSync { to, message, .. } => {
                Self { receiver: Some(*to), ..call("send_after_sync", text(message)) }
            }
            Effect::Multicast { message } => call("multicast", text(message)),
            Effect::Reply { to, answer } => call("reply", reply_text(answer, to)),
            Effect::ReplyAfterSync { to, answer, .. } => call("reply_after_sync", reply_text(answer, to)),
            Effect::SetTimer { timer, after } => {
                Self { delay: Some(*after), ..call("set_timer", text(timer)) }
            }
            Effect::CancelTimer { timer } => call("cancel_timer", text(timer)),
            Effect::Append(record) => call("append", text(record)),
            Effect::Sync => call("sync", String::new()),
            Effect::Note(note) => call("note", note.clone()),
            Effect::Broken { invariant, .. } => call("report_violation", (*invariant).to_owned()),
        }
    }
}

fn text(subject: &dyn Debug) -> String {
    format!("{subject:?}")
}

fn reply_text(answer: &dyn Debug, to: &dyn Debug) -> String {
    format!("{answer:?} for {to:?}")
}
