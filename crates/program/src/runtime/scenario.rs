//! Converts between the scenario that a test runs and the form stored in a scenario file.
//!
//! Scenario files support queues but not logs with offsets, so `kafka` operations are encoded as queue
//! operations:
//!
//! | In a test | In a file |
//! |---|---|
//! | Send 17 to log 3 | `"f": "enqueue", "key": "3", "arg": 17` |
//! | Poll and commit | `"f": "dequeue", "key": "new"` |
//! | Seek to the committed offsets | `"f": "dequeue", "key": "committed"` |
//! | Read all logs | `"f": "dequeue", "key": "all"` |
//!
//! A transaction is sent in one request, and is stored as a plan with the same steps.

use std::collections::BTreeSet;

use anachron_environment::{Fault, Workload as ClientWorkload};
use anachron_history::History;
use anachron_scenario::{AfterTimeout, ClientPlan, Scenario, ScriptedOperation};
use anachron_vocabulary::{Clause, Diagnostic, Interactive, Key, Operation, Step, Value, VirtualTime};

use crate::runtime::Workload;
use crate::runtime::test::{MIN_QUIET_PERIOD, QUIET_PERIOD, is_update, update_ack_time};

/// The `kafka` read operations, and the key that encodes each in a scenario file.
const READS: [(Operation, &str); 3] =
    [(Operation::Dequeue, "new"), (Operation::Peek, "committed"), (Operation::Drain, "all")];

/// Converts a test's scenario to the form stored in a file.
pub(crate) fn to_file_form(workload: Workload, mut scenario: Scenario) -> Scenario {
    if workload != Workload::Kafka {
        return encode_transactions(scenario);
    }
    let mut keys: Vec<String> = Vec::new();
    for scripted in scripted_operations(&mut scenario) {
        let (key, operation) = match &scripted.operation {
            Operation::Enqueue(Value::List(args)) if args.len() == 2 => {
                (crate::runtime::consumer::log_name(&args[0]), Operation::Enqueue(args[1].clone()))
            }
            read => {
                let (_, key) = READS
                    .iter()
                    .find(|(operation, _)| operation == read)
                    .expect("kafka clients only send or read");
                ((*key).to_owned(), Operation::Dequeue)
            }
        };
        let index = keys.iter().position(|name| *name == key).unwrap_or_else(|| {
            keys.push(key);
            keys.len() - 1
        });
        (scripted.key, scripted.operation) = (Key::from_index(index), operation);
    }
    Scenario { keys, ..scenario }
}

/// Replaces each transaction with a plan, and adds its registers to the scenario's keys, as parsing a file does.
fn encode_transactions(mut scenario: Scenario) -> Scenario {
    let mut keys = std::mem::take(&mut scenario.keys);
    for scripted in scripted_operations(&mut scenario) {
        let Operation::Transaction(steps) = &scripted.operation else { continue };
        for register in steps.iter().map(|step| String::from(&step.register()[..])) {
            if !keys.contains(&register) {
                keys.push(register);
            }
        }
        scripted.operation =
            Operation::Interactive(Interactive::Plan(steps.iter().cloned().map(Clause::Take).collect()));
    }
    Scenario { keys, ..scenario }
}

/// Converts a plan to a transaction that is sent in one request.
fn decode_transaction(workload: Workload, plan: &[Clause]) -> Result<Operation, Diagnostic> {
    let update = if workload == Workload::TxnListAppend { "append" } else { "w" };
    let steps = plan.iter().map(|clause| match (workload, clause) {
        (_, Clause::Take(step @ Step::Read(_)))
        | (Workload::TxnListAppend, Clause::Take(step @ Step::Append(..)))
        | (Workload::TxnRwRegister, Clause::Take(step @ Step::Write(..))) => Ok(step.clone()),
        _ => Err(Diagnostic::new(format!(
            "the `{workload}` workload supports only the transaction steps `r` and `{update}`"
        ))
        .with_hint("select a matching workload with `-w`")),
    });
    Ok(Operation::Transaction(steps.collect::<Result<_, _>>()?))
}

/// Converts a scenario from a file to the form that a test runs.
///
/// # Errors
/// Fails if the scenario uses something that the workload does not support, or that would mislead its
/// checker.
pub(crate) fn from_file_form(workload: Workload, mut scenario: Scenario) -> Result<Scenario, Diagnostic> {
    if scenario.model != workload.model() && Workload::for_model(scenario.model) != Some(workload) {
        return Err(Diagnostic::new(format!(
            "the scenario uses the `{}` model, but the `{workload}` workload uses `{}`",
            scenario.model,
            workload.model()
        ))
        .with_hint("select a matching workload with `-w`"));
    }
    if workload.has_dedicated_checker() {
        scenario.clients.iter().try_for_each(|client| validate_client(workload, client))?;
    }
    let keys = scenario.keys.clone();
    if workload == Workload::Kafka {
        scenario.keys = vec![workload.name().to_owned()];
        return decode_log_operations(&keys, scenario);
    }
    let (mut first_key, mut headroom) = (None, i64::MAX);
    for ScriptedOperation { key, operation, .. } in scripted_operations(&mut scenario) {
        let (first, key) = (&keys[first_key.get_or_insert(*key).index()], &keys[key.index()]);
        if let Operation::Interactive(Interactive::Plan(plan)) = operation {
            *operation = decode_transaction(workload, plan)?;
        }
        if workload.encode_request(operation, key).is_none() {
            let name = operation.name();
            return Err(Diagnostic::new(format!("the `{workload}` workload does not support `{name}`"))
                .with_hint("select a matching workload with `-w`"));
        }
        if workload.has_final_reads() && first != key {
            return Err(format!(
                "the `{workload}` workload supports one key, but the scenario uses `{first}` and `{key}`"
            )
            .into());
        }
        if let Operation::Increment(delta) = operation {
            headroom = headroom.saturating_sub_unsigned(delta.unsigned_abs());
            if headroom < 0 {
                return Err("the sum of the scenario's increments may overflow a 64-bit integer".into());
            }
        }
        if workload == Workload::GCounter && matches!(operation, Operation::Increment(..0)) {
            return Err(Diagnostic::new("the `g-counter` workload does not support decrements")
                .with_hint("use `-w pn-counter`"));
        }
    }
    Ok(scenario)
}

/// Rejects a client whose history the workload's checker could not interpret.
fn validate_client(workload: Workload, client: &ClientPlan) -> Result<(), Diagnostic> {
    let name = &client.name;
    if let ClientWorkload::Generated(_) = client.workload {
        return Err(Diagnostic::new(format!(
            "client `{name}` generates random operations, which the `{workload}` workload does not support"
        ))
        .with_hint("list the client's operations explicitly"));
    }
    let resends = client.retry.attempts > 1 && client.retry.after_timeout != AfterTimeout::GiveUp;
    if resends && matches!(workload, Workload::GCounter | Workload::PnCounter | Workload::Kafka) {
        return Err(Diagnostic::new(format!("client `{name}` retries after a timeout, but `{workload}` nodes are not required to deduplicate requests")).with_hint("set `\"attempts\": 1` for this client"));
    }
    Ok(())
}

/// Decodes a scenario's queue operations into `kafka` operations. `keys` holds the key names from the file.
fn decode_log_operations(keys: &[String], mut scenario: Scenario) -> Result<Scenario, Diagnostic> {
    let mut sent = BTreeSet::new();
    for scripted in scripted_operations(&mut scenario) {
        let key = &*keys[scripted.key.index()];
        scripted.operation = if let Operation::Enqueue(message) = &scripted.operation {
            if !sent.insert((key, message.clone())) {
                return Err(Diagnostic::new(format!("the message {message} is sent to log `{key}` twice"))
                    .with_hint("use distinct values, because the checker identifies messages by value"));
            }
            Operation::Enqueue(Value::from_iter([Value::from(key), message.clone()]))
        } else {
            let read = READS.iter().find(|(_, name)| *name == key).map(|(read, _)| read.clone());
            read.ok_or_else(|| {
                Diagnostic::new(format!("invalid key `{key}` for `dequeue` in the `kafka` workload"))
                    .with_hint("use `new`, `committed` or `all`")
            })?
        };
        scripted.key = Key(0);
    }
    Ok(scenario)
}

/// Returns the time from which reads must reflect all writes, or `None` if a fault never ends.
///
/// This is 10 s after the last scheduled write or the end of the last fault, whichever is later. To allow for slow
/// nodes, it is also at least 5 s after the last acknowledged write.
pub(crate) fn final_reads_start(scenario: &Scenario, history: &History) -> Option<VirtualTime> {
    let scripts = scenario.clients.iter().flat_map(|client| match &client.workload {
        ClientWorkload::Script(script) => script.as_slice(),
        ClientWorkload::Generated(_) => &[],
    });
    let write_times = scripts.filter(|scripted| is_update(&scripted.operation)).map(|scripted| scripted.at);
    let mut last = write_times.chain([scenario.fault_plan.until]).max().unwrap_or_default();
    for fault in &scenario.faults {
        let is_step = fault.fault.parts().iter().all(|part| matches!(part, Fault::ClockStep { .. }));
        last = last.max(if is_step { fault.at } else { fault.until? });
    }
    let acknowledged = history.records.iter().filter_map(update_ack_time).max().unwrap_or_default();
    Some(VirtualTime(
        last.0.saturating_add(QUIET_PERIOD.0).max(acknowledged.0.saturating_add(MIN_QUIET_PERIOD.0)),
    ))
}

pub(crate) fn scripted_operations(scenario: &mut Scenario) -> impl Iterator<Item = &mut ScriptedOperation> {
    scenario.clients.iter_mut().flat_map(|client| match &mut client.workload {
        ClientWorkload::Script(script) => script.as_mut_slice(),
        ClientWorkload::Generated(_) => &mut [],
    })
}

#[cfg(test)]
mod tests {
    use anachron_environment::ScheduledFault;
    use anachron_history::{Record, Timestamp};
    use anachron_sim::Distribution;
    use anachron_vocabulary::{ClientId, NodeId, Outcome, Ratio, Reply, VirtualDuration};

    use super::*;
    use crate::runtime::Test;

    fn test(workload: Workload) -> Test {
        Test {
            workload,
            nodes: vec!["n0".to_owned(), "n1".to_owned()],
            clients: 2,
            pause: Some(VirtualDuration::millis(10)),
            time: VirtualDuration::secs(2),
            latency: Distribution::ZERO,
            loss: Ratio::ZERO,
            nemeses: Vec::new(),
            nemesis_interval: VirtualDuration::secs(1),
            keys: 2,
            steps: 4,
            writes: 16,
        }
    }

    #[test]
    fn scenario_round_trips_through_file() {
        for workload in Workload::ALL {
            let generated = test(workload).scenario(3);
            let text =
                to_file_form(workload, generated.clone()).to_json().expect("the scenario is serializable");
            let read = Scenario::parse(&text).unwrap_or_else(|errors| panic!("{workload}: {errors}"));
            assert_eq!(
                from_file_form(workload, read).expect("the scenario is valid").clients,
                generated.clients,
                "{workload}"
            );
        }
    }

    #[test]
    fn rejects_scenario_of_another_workload() {
        let error = |source, target| {
            from_file_form(target, to_file_form(source, test(source).scenario(3)))
                .expect_err("the scenario is invalid")
                .to_string()
        };
        assert!(error(Workload::GSet, Workload::GCounter).contains("uses the `set` model"));
        assert!(error(Workload::Echo, Workload::Broadcast).contains("does not support `contains`"));
        assert!(error(Workload::UniqueIds, Workload::Kafka).contains("invalid key `unique-ids`"));
    }

    #[test]
    fn rejects_scenario_that_would_mislead_checker() {
        let error = |workload, change: &dyn Fn(&mut Scenario)| {
            let mut scenario = to_file_form(workload, test(workload).scenario(3));
            change(&mut scenario);
            from_file_form(workload, scenario).expect_err("the scenario is invalid").to_string()
        };
        let replace_all = |operation: Operation| {
            move |scenario: &mut Scenario| {
                scripted_operations(scenario).for_each(|scripted| scripted.operation = operation.clone());
            }
        };
        assert!(error(Workload::GCounter, &replace_all(Operation::Increment(-1))).contains("decrements"));
        assert!(error(Workload::PnCounter, &replace_all(Operation::Increment(i64::MAX))).contains("64-bit"));
        assert!(error(Workload::Kafka, &replace_all(Operation::Enqueue(1.into()))).contains("twice"));
        assert!(
            error(Workload::LinKv, &replace_all(Operation::Dequeue)).contains("does not support `dequeue`")
        );
        let retries = |scenario: &mut Scenario| {
            let retry = &mut scenario.clients[1].retry;
            (retry.attempts, retry.after_timeout) = (3, AfterTimeout::NewRequest);
        };
        assert!(error(Workload::PnCounter, &retries).contains("`c2` retries"));
        let two_keys = |scenario: &mut Scenario| {
            scenario.keys.push("other".to_owned());
            scripted_operations(scenario).last().expect("an operation").key = Key(1);
        };
        assert!(error(Workload::GSet, &two_keys).contains("`g-set` and `other`"));
    }

    #[test]
    fn final_reads_start_after_quiet_period() {
        const SECOND: u64 = 1_000_000_000;
        let test = test(Workload::GSet);
        let (mut scenario, mut history) = (test.scenario(3), History::default());
        let start = final_reads_start(&scenario, &history).expect("there is no fault");
        assert!((VirtualTime(11 * SECOND)..=test.final_reads_start()).contains(&start));
        scenario.faults.push(ScheduledFault {
            at: VirtualTime::ZERO,
            until: Some(VirtualTime(5 * SECOND)),
            fault: Fault::Pause { node: NodeId(0) },
            label: String::new(),
        });
        assert_eq!(final_reads_start(&scenario, &history), Some(VirtualTime(15 * SECOND)));
        history.records.push(Record {
            client: ClientId(0),
            key: Key(0),
            operation: Operation::Add(1.into()),
            call: Timestamp(0),
            end: Some(Timestamp(30_000_000_000)),
            outcome: Outcome::Ok(Reply::Done),
        });
        assert_eq!(final_reads_start(&scenario, &history), Some(VirtualTime(35 * SECOND)));
        scenario.faults[0].until = None;
        assert_eq!(final_reads_start(&scenario, &history), None);
    }

    #[test]
    fn clock_steps_on_several_nodes_need_no_end() {
        let mut scenario = test(Workload::GSet).scenario(3);
        scenario.faults.push(ScheduledFault {
            at: VirtualTime(5_000_000_000),
            until: None,
            fault: Fault::Together([0, 1].map(|node| Fault::ClockStep { node: NodeId(node), by: 1 }).into()),
            label: String::new(),
        });
        assert_eq!(final_reads_start(&scenario, &History::default()), Some(VirtualTime(15_000_000_000)));
    }
}
