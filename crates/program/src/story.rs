//! A test as a story in a file, and a story as a test.
//!
//! Stories know queues, and no logs with offsets. So the operations of `kafka` stand there under other names:
//!
//! | in a test | in a story |
//! |---|---|
//! | send 17 to the log 3 | `"f": "enqueue", "key": "3", "arg": 17` |
//! | poll, and commit | `"f": "dequeue", "key": "new"` |
//! | go on from what is committed | `"f": "dequeue", "key": "committed"` |
//! | read all logs | `"f": "dequeue", "key": "all"` |

use std::collections::BTreeSet;

use anachron_history::History;
use anachron_scenario::{AfterTimeout, ClientPlan, Scenario, ScriptedOperation};
use anachron_vocabulary::{Key, Operation, Value, VirtualTime};
use anachron_world::{Fault, Workload as Asked};

use crate::Workload;
use crate::test::{QUIET, QUIET_AT_LEAST, acknowledged_change, is_change};

/// What a client of logs reads, and the key that says so in a story.
const READS: [(Operation, &str); 3] =
    [(Operation::Dequeue, "new"), (Operation::Peek, "committed"), (Operation::Drain, "all")];

/// The scenario of a test, in the words that a file has.
pub fn as_story(workload: Workload, mut scenario: Scenario) -> Scenario {
    if workload != Workload::Kafka {
        return scenario;
    }
    let mut keys: Vec<String> = Vec::new();
    for scripted in scripted(&mut scenario) {
        let (key, operation) = match &scripted.operation {
            Operation::Enqueue(Value::List(sent)) if sent.len() == 2 => {
                (crate::consumer::name(&sent[0]), Operation::Enqueue(sent[1].clone()))
            }
            read => {
                let (_, key) =
                    READS.iter().find(|(known, _)| known == read).expect("clients of logs send or read");
                ((*key).to_owned(), Operation::Dequeue)
            }
        };
        let place = keys.iter().position(|known| *known == key).unwrap_or_else(|| {
            keys.push(key);
            keys.len() - 1
        });
        (scripted.key, scripted.operation) = (Key::from_index(place), operation);
    }
    Scenario { keys, ..scenario }
}

/// The scenario of a test that plays this story.
///
/// # Errors
/// Says what the story asks that the workload doesn't know, or that would mislead its judge.
pub fn as_test(workload: Workload, mut story: Scenario) -> Result<Scenario, String> {
    if story.model != workload.model() && Workload::of(story.model) != Some(workload) {
        return Err(format!(
            "it uses the `{}` model, but the `{workload}` workload uses `{}`\nhint: select a matching workload with `-w`",
            story.model,
            workload.model()
        ));
    }
    if workload.has_own_judge() {
        story.clients.iter().try_for_each(|client| fits_the_judge(workload, client))?;
    }
    let keys = story.keys.clone();
    if workload == Workload::Kafka {
        story.keys = vec![workload.name().to_owned()];
        return as_logs(&keys, story);
    }
    let (mut first_key, mut room) = (None, i64::MAX);
    for ScriptedOperation { key, operation, .. } in scripted(&mut story) {
        let (first, key) = (&keys[first_key.get_or_insert(*key).index()], &keys[key.index()]);
        if workload.ask(operation, key).is_none() {
            let asked = operation.name();
            return Err(format!(
                "the `{workload}` workload does not support `{asked}`\nhint: select a matching workload with `-w`"
            ));
        }
        if workload.reads_last() && first != key {
            return Err(format!(
                "the `{workload}` workload supports one key, but the scenario uses `{first}` and `{key}`"
            ));
        }
        if let Operation::Increment(delta) = operation {
            room = room.saturating_sub_unsigned(delta.unsigned_abs());
            if room < 0 {
                return Err("the sum of its increments may overflow a 64-bit integer".to_owned());
            }
        }
        if workload == Workload::GCounter && matches!(operation, Operation::Increment(..0)) {
            return Err(
                "the `g-counter` workload does not support decrements\nhint: use `-w pn-counter`".to_owned()
            );
        }
    }
    Ok(story)
}

/// Says why the judge of a workload could not go by what this client sees.
fn fits_the_judge(workload: Workload, client: &ClientPlan) -> Result<(), String> {
    let name = &client.name;
    if let Asked::Generated(_) = client.workload {
        return Err(format!(
            "client `{name}` generates random operations, which the `{workload}` workload does not support\n\
             hint: list the client's operations explicitly"
        ));
    }
    let asks_twice = client.retry.attempts > 1 && client.retry.after_timeout != AfterTimeout::GiveUp;
    if asks_twice && matches!(workload, Workload::GCounter | Workload::PnCounter | Workload::Kafka) {
        return Err(format!(
            "client `{name}` retries after a timeout, but `{workload}` nodes are not required to deduplicate requests\n\
             hint: set `\"attempts\": 1` for this client"
        ));
    }
    Ok(())
}

/// The story with the operations of logs in the place of those of queues. `keys` are the names that it has for them.
fn as_logs(keys: &[String], mut story: Scenario) -> Result<Scenario, String> {
    let mut sent = BTreeSet::new();
    for scripted in scripted(&mut story) {
        let key = &*keys[scripted.key.index()];
        scripted.operation = if let Operation::Enqueue(message) = &scripted.operation {
            if !sent.insert((key, message.clone())) {
                return Err(format!(
                    "the message {message} is sent to log `{key}` twice\n\
                     hint: use distinct values, because the checker identifies messages by value"
                ));
            }
            Operation::Enqueue(Value::from_iter([Value::from(key), message.clone()]))
        } else {
            let read = READS.iter().find(|(_, known)| *known == key).map(|(read, _)| read.clone());
            read.ok_or_else(|| {
                format!("invalid key `{key}` for `dequeue` in the `kafka` workload\nhint: use `new`, `committed` or `all`")
            })?
        };
        scripted.key = Key(0);
    }
    Ok(story)
}

/// From when on the reads of a story have to show everything: 10 s after its last change is due and its last fault is over. Where nodes
/// are slow it is later: they get 5 s after the last change that they acknowledge. `None` if a fault lasts to the end.
pub fn last_reads(story: &Scenario, history: &History) -> Option<VirtualTime> {
    let scripts = story.clients.iter().flat_map(|client| match &client.workload {
        Asked::Script(script) => script.as_slice(),
        Asked::Generated(_) => &[],
    });
    let due = scripts.filter(|scripted| is_change(&scripted.operation)).map(|scripted| scripted.at);
    let mut last = due.chain(story.fault_plan.iter().map(|plan| plan.until)).max().unwrap_or_default();
    for fault in &story.faults {
        last = last.max(if let Fault::ClockStep { .. } = fault.fault { fault.at } else { fault.until? });
    }
    let acknowledged = history.records.iter().filter_map(acknowledged_change).max().unwrap_or_default();
    Some(VirtualTime(last.0.saturating_add(QUIET.0).max(acknowledged.0.saturating_add(QUIET_AT_LEAST.0))))
}

fn scripted(scenario: &mut Scenario) -> impl Iterator<Item = &mut ScriptedOperation> {
    scenario.clients.iter_mut().flat_map(|client| match &mut client.workload {
        Asked::Script(script) => script.as_mut_slice(),
        Asked::Generated(_) => &mut [],
    })
}

#[cfg(test)]
mod tests {
    use anachron_history::{Record, Timestamp};
    use anachron_sim::Distribution;
    use anachron_vocabulary::{ClientId, NodeId, Outcome, Ratio, Reply, VirtualDuration};
    use anachron_world::ScheduledFault;

    use super::*;
    use crate::Test;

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
    fn a_test_that_is_written_and_read_again_asks_the_same() {
        for workload in Workload::ALL.into_iter().filter(|workload| workload.has_own_judge()) {
            let drawn = test(workload).scenario(3);
            let text = as_story(workload, drawn.clone()).to_json().expect("a file can say it");
            let read = Scenario::parse(&text).unwrap_or_else(|errors| panic!("{workload}: {errors}"));
            assert_eq!(as_test(workload, read).expect("it fits").clients, drawn.clients, "{workload}");
        }
    }

    #[test]
    fn a_story_of_another_workload_is_refused() {
        let refusal = |of, by| as_test(by, as_story(of, test(of).scenario(3))).expect_err("it does not fit");
        assert!(refusal(Workload::GSet, Workload::GCounter).contains("uses the `set` model"));
        assert!(refusal(Workload::Echo, Workload::Broadcast).contains("does not support `contains`"));
        assert!(refusal(Workload::UniqueIds, Workload::Kafka).contains("invalid key `unique-ids`"));
    }

    #[test]
    fn a_story_that_would_mislead_the_judge_is_refused() {
        let refusal = |workload, change: &dyn Fn(&mut Scenario)| {
            let mut story = as_story(workload, test(workload).scenario(3));
            change(&mut story);
            as_test(workload, story).expect_err("it does not fit")
        };
        let all = |operation: Operation| {
            move |story: &mut Scenario| scripted(story).for_each(|one| one.operation = operation.clone())
        };
        assert!(refusal(Workload::GCounter, &all(Operation::Increment(-1))).contains("decrements"));
        assert!(refusal(Workload::PnCounter, &all(Operation::Increment(i64::MAX))).contains("64-bit"));
        assert!(refusal(Workload::Kafka, &all(Operation::Enqueue(1.into()))).contains("twice"));
        assert!(refusal(Workload::LinKv, &all(Operation::Dequeue)).contains("does not support `dequeue`"));
        let retries = |story: &mut Scenario| {
            let retry = &mut story.clients[1].retry;
            (retry.attempts, retry.after_timeout) = (3, AfterTimeout::NewRequest);
        };
        assert!(refusal(Workload::PnCounter, &retries).contains("`c2` retries"));
        let two_objects = |story: &mut Scenario| {
            story.keys.push("other".to_owned());
            scripted(story).last().expect("an operation").key = Key(1);
        };
        assert!(refusal(Workload::GSet, &two_objects).contains("`g-set` and `other`"));
    }

    #[test]
    fn reads_are_the_last_ones_when_all_has_been_quiet() {
        const SECOND: u64 = 1_000_000_000;
        let test = test(Workload::GSet);
        let (mut story, mut history) = (test.scenario(3), History::default());
        let last = last_reads(&story, &history).expect("there is no fault");
        assert!((VirtualTime(11 * SECOND)..=test.last_reads()).contains(&last));
        story.faults.push(ScheduledFault {
            at: VirtualTime::ZERO,
            until: Some(VirtualTime(5 * SECOND)),
            fault: Fault::Pause { node: NodeId(0) },
            label: String::new(),
        });
        assert_eq!(last_reads(&story, &history), Some(VirtualTime(15 * SECOND)));
        history.records.push(Record {
            client: ClientId(0),
            key: Key(0),
            operation: Operation::Add(1.into()),
            call: Timestamp(0),
            end: Some(Timestamp(30_000_000_000)),
            outcome: Outcome::Ok(Reply::Done),
        });
        assert_eq!(last_reads(&story, &history), Some(VirtualTime(35 * SECOND)));
        story.faults[0].until = None;
        assert_eq!(last_reads(&story, &history), None);
    }
}
