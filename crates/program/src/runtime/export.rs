//! Exports a test's history for `anachron check`.

use std::io;

use anachron_formats::write_json_lines;
use anachron_history::{History, Record};
use anachron_vocabulary::{Operation, Outcome, Value};
use serde_json::{Map, Value as Json, json};

use crate::runtime::Workload;
use crate::runtime::check::returned_value;
use crate::runtime::message::to_json;

/// Writes a history as JSON Lines. A `kafka` history is written as the `send` and `poll` operations that
/// other tools use.
///
/// # Errors
/// Fails if writing to `out` fails.
pub(crate) fn write_history(
    workload: Workload,
    history: &History,
    mut out: impl io::Write,
) -> io::Result<()> {
    if workload != Workload::Kafka {
        return write_json_lines(history, out);
    }
    let mut header = Map::from_iter([("v".to_owned(), 1.into()), ("time_unit".to_owned(), "ns".into())]);
    for record in &history.records {
        let Some((function, argument, result)) = to_kafka_fields(record) else { continue };
        let mut line = std::mem::take(&mut header);
        line.insert("client".to_owned(), history.client_name(record.client).into());
        line.insert("f".to_owned(), function.into());
        line.insert("arg".to_owned(), argument);
        line.insert("ret".to_owned(), result);
        line.insert("call".to_owned(), record.call.0.into());
        line.insert("return".to_owned(), record.end.map(|end| end.0).into());
        let outcome = match record.outcome {
            Outcome::Ok(_) => None,
            Outcome::Failed => Some("fail"),
            Outcome::Unknown => record.end.map(|_| "unknown"),
        };
        line.extend(outcome.map(|outcome| ("outcome".to_owned(), outcome.into())));
        writeln!(out, "{}", Json::Object(line))?;
    }
    out.flush()
}

/// Returns the function name, argument and result of a `kafka` operation, or `None` if it reveals nothing
/// about the logs' contents.
fn to_kafka_fields(record: &Record) -> Option<(&'static str, Json, Json)> {
    let result = returned_value(record);
    match &record.operation {
        Operation::Enqueue(sent) => Some(("send", to_json(sent), result.map_or(Json::Null, to_json))),
        Operation::Dequeue | Operation::Drain => {
            let Value::List(polls) = result? else { return None };
            let log_entries = |poll: &Value| match poll {
                Value::List(parts) => Some((parts.first()?.clone(), to_json(parts.get(2)?))),
                _ => None,
            };
            let logs: Map<String, Json> = polls
                .iter()
                .filter_map(log_entries)
                .map(|(log, entries)| {
                    (to_json(&log).as_str().map_or_else(|| log.to_string(), str::to_owned), entries)
                })
                .collect();
            Some(("poll", Json::Null, json!(logs)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use anachron_formats::{ReadOptions, parse_with};
    use anachron_history::Timestamp;
    use anachron_vocabulary::{ClientId, Key, Reply};

    use super::*;

    #[test]
    fn exported_kafka_history_can_be_parsed() {
        let record = |client, operation, call, result: &str| Record {
            client: ClientId(client),
            key: Key(0),
            operation,
            call: Timestamp(call),
            end: Some(Timestamp(call + 5)),
            outcome: Outcome::Ok(Reply::Value(crate::runtime::json::Raw(result).to_value())),
        };
        let send = Operation::Enqueue(Value::from_iter(["3".into(), 17.into()]));
        let records = vec![
            record(0, send, 0, "0"),
            record(1, Operation::Dequeue, 10, r#"[["3",0,[[0,17]]]]"#),
            record(1, Operation::Peek, 20, r#"[["3",0]]"#),
        ];
        let names = ["c1", "c2"].into_iter().collect();
        let history =
            History { records, clients: names, keys: ["logs"].into_iter().collect(), ..History::default() };
        let mut written = Vec::new();
        write_history(Workload::Kafka, &history, &mut written).expect("writing to a vector cannot fail");
        let read =
            parse_with(&written, &ReadOptions::default()).expect("the output is a valid history").history;
        let names: Vec<String> =
            read.records.iter().map(|record| format!("{:?}", record.operation.name())).collect();
        assert_eq!(names, ["\"cas\"", "\"read\""], "a log is a register that holds its last entry");
        assert_eq!(read.key_name(read.records[0].key), "3");
    }
}
