//! Finds the messages that lead to a counterexample, by following which input caused which output.
//!
//! ```text
//! c1 ─read─▶ n1 ─read─▶ seq-kv ─read_ok─▶ n1 ─read_ok─▶ c1     selected
//!            n1 ─gossip─▶ n2                                    sent by a timer; not selected
//! ```

use std::collections::BTreeSet;

use anachron_vocabulary::{OperationId, Value};

use crate::runtime::propagation::carriers;
use crate::runtime::service::Services;
use crate::runtime::{JournalEntry, awaited_messages};

/// The number of messages at which the search for an operation's causes stops, working back from its responses.
/// The direct effects of its request have a separate limit of the same size.
const MAX_MESSAGES_PER_OPERATION: usize = 40;
/// Returns the indices of the messages that lead to the results of `operations`, in the order sent.
///
/// These are each operation's requests and responses, and the messages that caused its responses or that those waited for. If the
/// counterexample is about a `value`, the messages that spread it are added. If there is no value, or no message
/// carried it, the messages that each request caused directly are added instead. A request to a service always
/// comes with its response.
pub(crate) fn causal_messages(
    journal: &[JournalEntry],
    operations: &[OperationId],
    value: Option<&Value>,
) -> Vec<usize> {
    let mut selected: BTreeSet<usize> =
        value.into_iter().flat_map(|value| carriers(journal, value)).collect();
    let has_carriers = !selected.is_empty();
    for &id in operations {
        let client_messages: Vec<usize> =
            (0..journal.len()).filter(|&index| journal[index].operation == Some(id)).collect();
        let Some(&first) = client_messages.first() else { continue };
        // All inputs that a node reads together count as causes, so skip client messages of other operations.
        let is_relevant = |index: usize| index > first && journal[index].operation.is_none();
        let mut chain = client_messages.clone();
        let mut next = 0;
        while next < chain.len() && chain.len() < MAX_MESSAGES_PER_OPERATION {
            for &cause in &journal[chain[next]].causes {
                if is_relevant(cause) && !chain.contains(&cause) {
                    chain.push(cause);
                }
            }
            next += 1;
        }
        selected.extend(chain.into_iter().chain(awaited_messages(journal, id)));
        if !has_carriers {
            let is_effect = |&index: &usize| is_relevant(index) && journal[index].causes.contains(&first);
            selected.extend((first..journal.len()).filter(is_effect).take(MAX_MESSAGES_PER_OPERATION));
        }
    }
    // Add the services' responses to the selected requests. The chain of causes can miss them, because a node that
    // is preempted writes its output in a later step than it reads its input.
    let responses: Vec<usize> = (0..journal.len())
        .filter(|&index| {
            let entry = &journal[index];
            Services::NAMES.contains(&&*entry.sender)
                && entry.causes.iter().any(|cause| selected.contains(cause))
        })
        .collect();
    selected.extend(responses);
    selected.into_iter().collect()
}
