//! Writes `history.edn`: an invocation for each operation and a completion for each one that ended, with the
//! values that Maelstrom's clients record.
//!
//! ```text
//! {:index 0, :time 100000000, :type :invoke, :process 1, :f :write, :value [0 3]}
//! {:index 1, :time 100412000, :type :ok, :process 1, :f :write, :value [0 3]}
//! ```

use std::io::{self, Write};

use anachron_history::{History, Record};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use super::edn::{Edn, map};
use crate::{TestRun, Workload};

pub(super) fn write(run: &TestRun<'_>, out: &mut impl Write) -> io::Result<()> {
    let (workload, history) = (run.test.workload, run.history());
    let mut events = Vec::new();
    for record in &history.records {
        events.push((record.call, false, record));
        events.extend(record.end.map(|end| (end, true, record)));
    }
    // Operations that share an instant are concurrent, so at equal timestamps invocations precede completions.
    anachron_sorted::by_key(&mut events, |&(time, is_completion, _)| (time, is_completion));
    let clients = history.records.iter().map(|record| record.client.index() + 1).max().unwrap_or(0);
    let mut processes = SortedMap::new();
    for (index, (time, is_completion, record)) in events.into_iter().enumerate() {
        let process = processes.entry(record.client).or_insert(record.client.index());
        // A `kafka` client that seeks becomes a new process, because its polls need not resume at the previous offset.
        if !is_completion && matches!(record.operation, Operation::Peek | Operation::Drain) {
            *process += clients;
        }
        let (kind, result) = match &record.outcome {
            _ if !is_completion => ("invoke", None),
            Outcome::Ok(Reply::Value(value)) => ("ok", Some(value)),
            Outcome::Ok(Reply::Answer(false)) | Outcome::Failed => ("fail", None),
            Outcome::Ok(_) => ("ok", None),
            // A read has no effect, whatever its outcome.
            Outcome::Unknown if record.operation == Operation::Read => ("fail", None),
            Outcome::Unknown => ("info", None),
        };
        let line = map! {
            "index" => index,
            "time" => time.0,
            "type" => Edn::Keyword(kind),
            "process" => *process,
            "f" => Edn::Keyword(workload.operation_name(&record.operation)),
            "value" => value(workload, history, record, result),
        };
        // Maelstrom's counter checker examines only the reads that are marked as final.
        let is_final =
            matches!(workload, Workload::GCounter | Workload::PnCounter) && run.is_final_read(record);
        let line = if is_final { line.merge(map! { "final?" => true }) } else { line };
        writeln!(out, "{line}")?;
        // In Jepsen, a process whose operation is indefinite is replaced by a new one.
        if kind == "info" {
            *process += clients;
        }
    }
    Ok(())
}

/// Returns the `:value` of an operation, including its `result` if it has one.
fn value(workload: Workload, history: &History, record: &Record, result: Option<&Value>) -> Edn {
    let with_key = |value: Edn| Edn::Vector(vec![key(history.key_name(record.key)), value]);
    match (workload, &record.operation) {
        (Workload::LinKv, Operation::Read) => with_key(result.into()),
        (_, Operation::Write(value)) => with_key(value.into()),
        (_, Operation::CompareAndSet { expected, new }) => with_key(Edn::vector([expected, new])),
        (_, Operation::Contains(sent)) => result.map_or(sent.into(), |echo| map! { "echo" => echo }),
        (_, Operation::Add(value)) => value.into(),
        (_, Operation::Increment(delta)) => (*delta).into(),
        (_, Operation::Transaction(steps)) => {
            let step = |(index, step): (usize, &Step)| {
                let value = step.value().or_else(|| elements(result?).get(index));
                Edn::Vector(vec![Edn::Keyword(step.name()), key(step.register()), value.into()])
            };
            Edn::vector(steps.iter().enumerate().map(step))
        }
        (Workload::Kafka, operation) => kafka_value(operation, result),
        _ => result.into(),
    }
}

fn kafka_value(operation: &Operation, result: Option<&Value>) -> Edn {
    let single_micro_op = |name, arguments: Vec<Edn>| {
        Edn::vector([Edn::Vector([vec![Edn::Keyword(name)], arguments].concat())])
    };
    // The result has one list per log, which starts with the log's name.
    let logs = || result.map_or(&[][..], elements).iter().map(elements).filter(|log| !log.is_empty());
    match operation {
        Operation::Enqueue(sent) => {
            let (log, message) = (elements(sent).first(), elements(sent).get(1));
            let message = result.map_or(message.into(), |offset| Edn::vector([Some(offset), message]));
            single_micro_op("send", vec![log.into(), message])
        }
        Operation::Dequeue | Operation::Drain => {
            let polled = logs().map(|log| (log.first().into(), log.get(2).into())).collect();
            single_micro_op("poll", result.map(|_| Edn::Map(polled)).into_iter().collect())
        }
        _ => Edn::vector(logs().map(<[Value]>::first)),
    }
}

/// Returns a key as the nodes receive it: a number if possible.
fn key(name: &str) -> Edn {
    name.parse::<i64>().map_or_else(|_| name.into(), Edn::from)
}

fn elements(value: &Value) -> &[Value] {
    if let Value::List(elements) = value { elements } else { &[] }
}
