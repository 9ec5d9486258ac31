//! Which messages carried a value to nodes that did not have it, and which of them were lost.
//!
//! ```text
//! 120 ms    n1 → n2  broadcast, arrived at 120.2 ms
//! 120 ms    n1 → n4  broadcast, lost: link cut
//! ```

use std::collections::{BTreeMap, BTreeSet};

use anachron_trace::{Endpoint, Event, Happening, MessageId};
use anachron_vocabulary::{NodeId, Value};

use crate::message::to_json;

/// The messages that carried this value to nodes that did not have it yet, in the order in which they left.
pub fn ways(events: &[Event], value: &Value, name: &dyn Fn(Endpoint) -> String) -> Vec<String> {
    let value = to_json(value).to_string();
    // Who has sent or got it, and has not crashed since.
    let mut knows: BTreeSet<NodeId> = BTreeSet::new();
    let mut on_their_way: BTreeMap<MessageId, (usize, NodeId)> = BTreeMap::new();
    let mut told: Vec<Option<String>> = Vec::new();
    for Event { time, what, .. } in events {
        match what {
            Happening::Sent {
                message,
                from: Endpoint::Node(from),
                to: Endpoint::Node(to),
                label,
                summary,
                ..
            } if has_word(label, &value) => {
                knows.insert(*from);
                if !knows.contains(to) {
                    on_their_way.insert(*message, (told.len(), *to));
                    let [from, to] = [from, to].map(|node| name(Endpoint::Node(*node)));
                    told.push(Some(format!("{time}  {from} → {to}  {}", summary.kind)));
                }
            }
            Happening::Delivered { message } => {
                let Some((at, to)) = on_their_way.remove(message) else { continue };
                let is_news = knows.insert(to);
                told[at] =
                    told[at].take().filter(|_| is_news).map(|said| format!("{said}, delivered at {time}"));
            }
            Happening::Lost { message, why } => {
                let Some((at, _)) = on_their_way.remove(message) else { continue };
                told[at] = told[at].take().map(|said| format!("{said}, dropped: {why}"));
            }
            Happening::Crashed { node, .. } => {
                knows.remove(node);
            }
            _ => {}
        }
    }
    for (at, _) in on_their_way.into_values() {
        told[at] = told[at].take().map(|said| format!("{said}, still in flight when the run ended"));
    }
    told.into_iter().flatten().collect()
}

/// True if the text has this word, and not only as a part of a longer one: 17 is not in 170.
fn has_word(text: &str, word: &str) -> bool {
    let is_part = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '.' || c == '-');
    text.match_indices(word).any(|(at, _)| {
        !is_part(text[..at].chars().next_back()) && !is_part(text[at + word.len()..].chars().next())
    })
}

#[cfg(test)]
mod tests {
    use super::has_word;

    #[test]
    fn a_number_is_a_word_of_its_own() {
        assert!(has_word(r#"{"message":17}"#, "17") && has_word("[3,17]", "17"));
        assert!(!has_word("[170,117,1.17,-17]", "17"));
    }
}
