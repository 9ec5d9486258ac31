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

use anachron_scenario::{Scenario, ScriptedOperation};
use anachron_vocabulary::{Key, Operation, Value, VirtualTime};
use anachron_world::{Fault, ScheduledFault, Workload as Asked};

use crate::Workload;
use crate::test::QUIET;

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
/// Says what the story asks that the workload doesn't know.
pub fn as_test(workload: Workload, mut story: Scenario) -> Result<Scenario, String> {
    if story.model != workload.model() && Workload::of(story.model) != Some(workload) {
        return Err(format!(
            "its clients work on a {}, and those of {workload} on a {}; name its workload with -w",
            story.model,
            workload.model()
        ));
    }
    let keys = story.keys.clone();
    for scripted in scripted(&mut story) {
        let key = &*keys[scripted.key.index()];
        if workload != Workload::Kafka {
            if workload.ask(&scripted.operation, key).is_none() && workload.has_own_judge() {
                let asked = scripted.operation.name();
                return Err(format!(
                    "{workload} has no request for `{asked}`; name the story's workload with -w"
                ));
            }
            continue;
        }
        scripted.operation = if let Operation::Enqueue(message) = &scripted.operation {
            Operation::Enqueue(Value::from_iter([Value::from(key), message.clone()]))
        } else {
            let read = READS.iter().find(|(_, known)| *known == key).map(|(read, _)| read.clone());
            read.ok_or_else(|| {
                format!("a `dequeue` of kafka has the key `new`, `committed` or `all`, not `{key}`")
            })?
        };
        scripted.key = Key(0);
    }
    if workload == Workload::Kafka {
        story.keys = vec![workload.name().to_owned()];
    }
    Ok(story)
}

/// From when on the reads of a story have to show everything: 10 s after its last change and its last fault. Never, if a fault lasts
/// to the end or clients draw what they ask.
pub fn last_reads(story: &Scenario) -> VirtualTime {
    const NEVER: VirtualTime = VirtualTime(u64::MAX);
    let changes = |scripted: &&ScriptedOperation| {
        matches!(scripted.operation, Operation::Add(_) | Operation::Increment(_) | Operation::Enqueue(_))
    };
    let last_changes = story.clients.iter().map(|client| match &client.workload {
        Asked::Script(script) => {
            script.iter().filter(changes).map(|scripted| scripted.at).max().unwrap_or_default()
        }
        Asked::Generated(_) => NEVER,
    });
    let end = |fault: &ScheduledFault| match fault.fault {
        Fault::ClockStep { .. } => fault.at,
        _ => fault.until.unwrap_or(NEVER),
    };
    let ends = story.faults.iter().map(end).chain(story.fault_plan.iter().map(|plan| plan.until));
    let last = last_changes.chain(ends).max().unwrap_or_default();
    VirtualTime(last.0.saturating_add(QUIET.0))
}

fn scripted(scenario: &mut Scenario) -> impl Iterator<Item = &mut ScriptedOperation> {
    scenario.clients.iter_mut().flat_map(|client| match &mut client.workload {
        Asked::Script(script) => script.as_mut_slice(),
        Asked::Generated(_) => &mut [],
    })
}

#[cfg(test)]
mod tests {
    use anachron_sim::Distribution;
    use anachron_vocabulary::{NodeId, Ratio, VirtualDuration};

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
        assert!(refusal(Workload::GSet, Workload::GCounter).contains("work on a set"));
        assert!(refusal(Workload::Echo, Workload::Broadcast).contains("no request for `contains`"));
        assert!(refusal(Workload::UniqueIds, Workload::Kafka).contains("not `unique-ids`"));
    }

    #[test]
    fn reads_are_the_last_ones_when_all_has_been_quiet_for_ten_seconds() {
        let test = test(Workload::GSet);
        let mut story = test.scenario(3);
        let seconds = |story: &Scenario| last_reads(story).0 / 1_000_000_000;
        assert!(last_reads(&story) <= test.last_reads() && seconds(&story) >= 11);
        let (at, until) = (VirtualTime::ZERO, Some(VirtualTime::ZERO + VirtualDuration::secs(5)));
        story.faults.push(ScheduledFault {
            at,
            until,
            fault: Fault::Pause { node: NodeId(0) },
            label: String::new(),
        });
        assert_eq!(seconds(&story), 15);
        story.faults[0].until = None;
        assert_eq!(last_reads(&story).0, u64::MAX);
    }
}
