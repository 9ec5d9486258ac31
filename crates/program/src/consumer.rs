//! A client of logs with offsets, as Maelstrom's `kafka` has them.
//!
//! | operation | asked | answered |
//! |---|---|---|
//! | `enqueue [3, 17]` | `send` the message 17 to the log 3 | its offset |
//! | `dequeue` | `poll` the logs in use from where the client is, then `commit_offsets` of what came | `[[3, 5, [[5, 17], [6, 20]]]]`: of the log 3, from 5 on |
//! | `peek` | `list_committed_offsets` of the logs in use, to go on from there | `[[3, 6], [4, null]]`: nothing is committed of the log 4 |
//! | `drain` | `poll` all logs from the beginning, until nothing new comes | as `dequeue` |
//!
//! The logs *in use* are the few that got the latest messages. A long test has hundreds of others, which are full.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use anachron_node::{Answer, Refusal};
use anachron_vocabulary::{ClientId, Operation, Reply, Value};
use serde_json::{Map, Value as Json, json};

use crate::message::{Body, from_json, kind, to_json};

/// What a client does when it has heard an answer.
#[derive(PartialEq, Debug)]
pub(crate) enum Next {
    /// Asks for something else, as a part of the same operation.
    Ask(Body),
    /// Is done.
    End(Answer),
}

/// All clients of a run.
#[derive(Default)]
pub(crate) struct Consumers {
    /// The logs that anything was sent to.
    logs: BTreeSet<String>,
    /// The logs in use; the last one got the latest message.
    in_use: VecDeque<String>,
    of: BTreeMap<ClientId, Consumer>,
}

/// So many logs are in use.
const IN_USE: usize = 4;

/// Where one client is.
#[derive(Default)]
struct Consumer {
    /// The next offset of each log that it wants.
    wants: BTreeMap<String, i64>,
    /// What it was shown in the operation that is open: of each log, from which offset on, and the entries.
    shown: BTreeMap<String, (i64, Vec<Value>)>,
    /// The kind of its last request.
    asked: String,
    /// The logs whose committed offsets it has asked for last.
    listed: Vec<String>,
}

impl Consumers {
    /// The first request of an operation; `None` if the workload has no such request.
    pub(crate) fn ask(&mut self, client: ClientId, operation: &Operation) -> Option<Body> {
        let consumer = self.of.entry(client).or_default();
        consumer.shown.clear();
        Some(match operation {
            Operation::Enqueue(Value::List(sent)) if sent.len() == 2 => {
                let log = name(&sent[0]);
                self.logs.insert(log.clone());
                self.in_use.retain(|other| *other != log);
                self.in_use.push_back(log.clone());
                if self.in_use.len() > IN_USE {
                    self.in_use.pop_front();
                }
                consumer.request(json!({"type": "send", "key": log, "msg": to_json(&sent[1])}))
            }
            Operation::Dequeue => consumer.poll(&self.in_use),
            Operation::Peek => {
                consumer.listed = self.in_use.iter().cloned().collect();
                consumer.request(json!({"type": "list_committed_offsets", "keys": self.in_use}))
            }
            Operation::Drain => {
                consumer.wants.clear();
                consumer.poll(&self.logs)
            }
            _ => return None,
        })
    }

    /// What comes of an answer.
    ///
    /// # Errors
    /// Says what is wrong with it, to follow the word "answered".
    pub(crate) fn hear(
        &mut self,
        client: ClientId,
        operation: &Operation,
        body: &Body,
    ) -> Result<Next, String> {
        let consumer = self.of.entry(client).or_default();
        let asked = consumer.asked.clone();
        if kind(body) == "error" {
            let code = body.get("code").and_then(Json::as_i64).unwrap_or_default();
            // A commit may have taken effect for some of the logs.
            let is_certain =
                asked != "commit_offsets" && (asked != "send" || super::workload::is_definite(code));
            let answer = if is_certain { Answer::Refused(Refusal::Unsupported) } else { Answer::Unknown };
            return Ok(Next::End(answer));
        }
        if kind(body) != format!("{asked}_ok") {
            return Err(format!("`{asked}` with `{}` instead of `{asked}_ok`", kind(body)));
        }
        let done = |value: Value| Ok(Next::End(Answer::Ok(Reply::Value(value))));
        match &*asked {
            "send" => match body.get("offset").and_then(Json::as_i64) {
                Some(offset) => done(offset.into()),
                None => Err("`send` without the `offset` field".to_owned()),
            },
            "poll" => {
                let has_news = consumer.take(body.get("msgs"))?;
                match operation {
                    Operation::Drain if has_news => Ok(Next::Ask(consumer.poll(&self.logs))),
                    Operation::Dequeue if has_news => Ok(Next::Ask(consumer.commit())),
                    _ => done(consumer.shown()),
                }
            }
            "commit_offsets" => done(consumer.shown()),
            _ => done(consumer.go_to(body.get("offsets"))?),
        }
    }
}

impl Consumer {
    fn request(&mut self, request: Json) -> Body {
        let Json::Object(body) = request else { unreachable!("all of them are objects") };
        kind(&body).clone_into(&mut self.asked);
        body
    }

    /// Asks for the entries behind those that it has seen.
    fn poll<'l>(&mut self, logs: impl IntoIterator<Item = &'l String>) -> Body {
        let offsets = logs
            .into_iter()
            .map(|log| (log.clone(), self.wants.get(log).copied().unwrap_or_default().into()));
        let offsets: Map<String, Json> = offsets.collect();
        self.request(json!({"type": "poll", "offsets": offsets}))
    }

    /// Takes in the entries that a poll shows. True if there are any that it had not asked for before.
    fn take(&mut self, shown: Option<&Json>) -> Result<bool, String> {
        let logs = match shown {
            Some(Json::Object(logs)) => logs,
            // What Go makes of an empty map that nobody has made.
            Some(Json::Null) => return Ok(false),
            _ => return Err("`poll` without a `msgs` object".to_owned()),
        };
        let mut has_news = false;
        for (log, entries) in logs {
            let wants = self.wants.entry(log.clone()).or_default();
            let (_, shown) = self.shown.entry(log.clone()).or_insert((*wants, Vec::new()));
            for entry in entries.as_array().into_iter().flatten() {
                let offset = entry.get(0).and_then(Json::as_i64).filter(|_| entry.get(1).is_some());
                let Some(offset) = offset else {
                    return Err(format!("`poll` with {entry}, which is not an [offset, message] pair"));
                };
                shown.push(from_json(entry));
                if offset >= *wants {
                    *wants = offset.saturating_add(1);
                    has_news = true;
                }
            }
        }
        Ok(has_news)
    }

    /// Says how far it has come with the logs of which it was just shown something.
    fn commit(&mut self) -> Body {
        let logs = self.shown.iter().filter(|(_, (_, entries))| !entries.is_empty());
        let offsets: Map<String, Json> =
            logs.map(|(log, _)| (log.clone(), (self.wants[log] - 1).into())).collect();
        self.request(json!({"type": "commit_offsets", "offsets": offsets}))
    }

    /// All that it was shown since the operation began.
    fn shown(&mut self) -> Value {
        let logs =
            std::mem::take(&mut self.shown).into_iter().filter(|(_, (_, entries))| !entries.is_empty());
        let told = |(log, (from, entries)): (String, (i64, Vec<Value>))| {
            Value::from_iter([Value::from(&*log), from.into(), entries.into_iter().collect()])
        };
        logs.map(told).collect()
    }

    /// Goes on from the offsets that are committed, as a client does that has just begun.
    fn go_to(&mut self, committed: Option<&Json>) -> Result<Value, String> {
        let committed = match committed {
            Some(Json::Object(committed)) => committed.clone(),
            Some(Json::Null) => Map::new(),
            _ => return Err("`list_committed_offsets` without an `offsets` object".to_owned()),
        };
        let mut told = Vec::new();
        for log in std::mem::take(&mut self.listed) {
            let offset = committed.get(&log).and_then(Json::as_i64);
            told.push(Value::from_iter([Value::from(&*log), offset.map_or(Value::Null, Value::from)]));
            self.wants.insert(log, offset.unwrap_or_default());
        }
        Ok(told.into_iter().collect())
    }
}

/// A log's name as text: Maelstrom's are, though they look like numbers.
pub(crate) fn name(log: &Value) -> String {
    match log {
        Value::Text(name) => (**name).to_owned(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn body(json: Json) -> Body {
        let Json::Object(body) = json else { panic!("{json}") };
        body
    }

    fn ended(next: Result<Next, String>) -> String {
        match next {
            Ok(Next::End(Answer::Ok(Reply::Value(value)))) => value.to_string(),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_client_commits_what_it_was_shown_and_goes_on_behind_it() {
        let (mut all, client) = (Consumers::default(), ClientId(0));
        let send = Operation::Enqueue(Value::from_iter(["3".into(), 17.into()]));
        assert_eq!(all.ask(client, &send), Some(body(json!({"type": "send", "key": "3", "msg": 17}))));
        assert_eq!(ended(all.hear(client, &send, &body(json!({"type": "send_ok", "offset": 5})))), "5");
        let poll = |from: i64| body(json!({"type": "poll", "offsets": {"3": from}}));
        assert_eq!(all.ask(client, &Operation::Dequeue), Some(poll(0)));
        let shown = body(json!({"type": "poll_ok", "msgs": {"3": [[5, 17]]}}));
        let commit = body(json!({"type": "commit_offsets", "offsets": {"3": 5}}));
        assert_eq!(all.hear(client, &Operation::Dequeue, &shown), Ok(Next::Ask(commit)));
        let committed = body(json!({"type": "commit_offsets_ok"}));
        assert_eq!(ended(all.hear(client, &Operation::Dequeue, &committed)), r#"[["3", 0, [[5, 17]]]]"#);
        assert_eq!(all.ask(client, &Operation::Dequeue), Some(poll(6)));
        // One that has just begun goes on from what is committed, and one that reads all begins at the beginning.
        let list = body(json!({"type": "list_committed_offsets", "keys": ["3"]}));
        assert_eq!(all.ask(ClientId(1), &Operation::Peek), Some(list));
        let listed = body(json!({"type": "list_committed_offsets_ok", "offsets": {"3": 5}}));
        assert_eq!(ended(all.hear(ClientId(1), &Operation::Peek, &listed)), r#"[["3", 5]]"#);
        assert_eq!(all.ask(ClientId(1), &Operation::Dequeue), Some(poll(5)));
        assert_eq!(all.ask(ClientId(1), &Operation::Drain), Some(poll(0)));
        assert_eq!(all.hear(ClientId(1), &Operation::Drain, &shown), Ok(Next::Ask(poll(6))));
        let nothing = body(json!({"type": "poll_ok", "msgs": {}}));
        assert_eq!(ended(all.hear(ClientId(1), &Operation::Drain, &nothing)), r#"[["3", 0, [[5, 17]]]]"#);
    }

    #[test]
    fn only_the_last_read_asks_for_all_logs() {
        let (mut all, client) = (Consumers::default(), ClientId(0));
        for log in ["0", "1", "2", "3", "0", "4", "5"] {
            all.ask(client, &Operation::Enqueue(Value::from_iter([log.into(), 17.into()])));
        }
        let mut polled = |operation| {
            let poll = all.ask(client, &operation).expect("a poll");
            poll["offsets"].as_object().expect("a map").keys().cloned().collect::<String>()
        };
        assert_eq!([polled(Operation::Dequeue), polled(Operation::Drain)], ["3045", "012345"]);
        all.ask(client, &Operation::Peek);
        let listed = body(json!({"type": "list_committed_offsets_ok", "offsets": {"0": 1, "1": 7}}));
        let told = ended(all.hear(client, &Operation::Peek, &listed));
        assert_eq!(told, r#"[["3", null], ["0", 1], ["4", null], ["5", null]]"#);
    }

    #[test]
    fn an_answer_that_does_not_fit_is_told() {
        let (mut all, client) = (Consumers::default(), ClientId(0));
        all.ask(client, &Operation::Dequeue);
        let mut hear = |answer| all.hear(client, &Operation::Dequeue, &body(answer));
        assert_eq!(
            hear(json!({"type": "send_ok"})),
            Err("`poll` with `send_ok` instead of `poll_ok`".to_owned())
        );
        assert_eq!(hear(json!({"type": "poll_ok"})), Err("`poll` without a `msgs` object".to_owned()));
        assert_eq!(
            hear(json!({"type": "poll_ok", "msgs": {"1": [5]}})),
            Err("`poll` with 5, which is not an [offset, message] pair".to_owned())
        );
    }
}
