//! The parser rewrites versioned keys and logs with offsets as registers. These tests compare the resulting
//! verdicts with a search against direct specifications.

use anachron_checker::testing::TestRng;
use anachron_checker::{
    Budget, CheckOptions, Event, Model, Specification, Verdict, VerdictKind, check, check_specification,
};
use anachron_formats::parse;

/// The times at which an operation is called, takes effect and returns.
struct Timing {
    call: i64,
    effect: i64,
    end: i64,
    /// Whether the client receives the response.
    returns: bool,
}

/// Generates clients and timings for operations from three clients, sorted by the time at which they take
/// effect.
fn random_timings(rng: &mut TestRng, operations: usize) -> Vec<(usize, Timing)> {
    let mut idle_since = [0; 3];
    let mut timings: Vec<(usize, Timing)> = (0..operations)
        .map(|_| {
            let client = rng.index(idle_since.len());
            let call = idle_since[client] + 1 + rng.below_i64(6);
            let effect = call + rng.below_i64(10);
            let end = effect + rng.below_i64(10);
            idle_since[client] = end;
            (client, Timing { call: 2 * call, effect, end: 2 * end + 1, returns: rng.permille(850) })
        })
        .collect();
    timings.sort_by_key(|(_, timing)| timing.effect);
    timings
}

/// Asserts that the parsed history and the direct specification give the same verdict. Returns whether the
/// history is linearizable.
fn assert_same_verdict<S: Specification>(specification: &S, events: &[Event<S>], text: &str) -> bool {
    let verdict = check_specification(specification, events, &mut Budget::default());
    let history = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}")).history;
    let actual = check(&history, &CheckOptions::new(Model::CasRegister))
        .expect("the rewritten history has only register operations");
    let is_linearizable = matches!(verdict, Verdict::Linearizable(_));
    let expected = if is_linearizable { VerdictKind::Linearizable } else { VerdictKind::NotLinearizable };
    assert_eq!(actual.kind(), expected, "{text}{:?}", history.records);
    is_linearizable
}

/// Formats an operation as a JSON line. Each operation has its own client ID, because a client cannot
/// continue after a pending operation.
fn json_line(number: usize, client: usize, timing: &Timing, fields: &str) -> String {
    let (call, end) = (timing.call, timing.end);
    if timing.returns {
        format!("{{\"client\":\"{client}.{number}\",\"call\":{call},\"return\":{end},{fields}}}\n")
    } else {
        format!("{{\"client\":\"{client}.{number}\",\"call\":{call},\"return\":null,{fields}}}\n")
    }
}

/// A key whose version is incremented by each successful put.
#[derive(Clone, Copy)]
struct VersionedKey;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum KeyOperation {
    Get,
    Put(i64, i64),
    /// Tests whether the key has this version.
    HasVersion(i64),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum KeyReply {
    Value(i64, i64),
    Bool(bool),
    /// The put either was applied or found a different version.
    Maybe,
}

impl Specification for VersionedKey {
    type State = (i64, i64);
    type Operation = KeyOperation;
    type Reply = KeyReply;

    fn initial(&self) -> (i64, i64) {
        (0, 0)
    }

    fn step(
        &self,
        state: &(i64, i64),
        operation: &KeyOperation,
        reply: Option<&KeyReply>,
    ) -> Option<(i64, i64)> {
        match operation {
            KeyOperation::Get => {
                reply.is_none_or(|reply| *reply == KeyReply::Value(state.0, state.1)).then_some(*state)
            }
            KeyOperation::Put(value, version) => {
                let version_matches = *version == state.1;
                let is_valid = reply.is_none_or(|reply| {
                    *reply == KeyReply::Bool(version_matches) || *reply == KeyReply::Maybe
                });
                is_valid.then_some(if version_matches { (*value, version + 1) } else { *state })
            }
            KeyOperation::HasVersion(version) => {
                let expected = KeyReply::Bool(*version == state.1);
                reply.is_none_or(|reply| *reply == expected).then_some(*state)
            }
        }
    }
}

/// A log whose entries have increasing offsets, possibly with gaps.
#[derive(Clone, Copy)]
struct Log;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum LogOperation {
    /// A message and its offset, which the client may never learn.
    Send(i64, i64),
    /// The polled entries.
    Poll(Vec<(i64, i64)>),
}

impl Specification for Log {
    type State = Vec<(i64, i64)>;
    type Operation = LogOperation;
    type Reply = ();

    fn initial(&self) -> Vec<(i64, i64)> {
        Vec::new()
    }

    fn step(
        &self,
        log: &Vec<(i64, i64)>,
        operation: &LogOperation,
        _: Option<&()>,
    ) -> Option<Vec<(i64, i64)>> {
        match operation {
            LogOperation::Send(message, offset) => {
                log.last().is_none_or(|(last, _)| last < offset).then(|| {
                    let mut log = log.clone();
                    log.push((*offset, *message));
                    log
                })
            }
            LogOperation::Poll(polled) => {
                let is_valid =
                    polled.is_empty() || log.windows(polled.len()).any(|window| window == &**polled);
                is_valid.then(|| log.clone())
            }
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn versioned_key_matches_specification() {
        let mut rng = TestRng::new(2601);
        let mut verdict_counts = [0, 0];
        for _ in 0..4_000 {
            // `relaxed` lets a "maybe" put take effect after it has returned, as the rewriting may.
            let (mut state, mut exact, mut relaxed, mut text) =
                ((0, 0), Vec::new(), Vec::new(), String::new());
            let operations = 2 + rng.index(6);
            let corrupt_index = rng.index(2 * operations);
            for (number, (client, timing)) in random_timings(&mut rng, operations).into_iter().enumerate() {
                let version = state.1 - i64::from(state.1 > 0 && rng.permille(300));
                let operation = if rng.permille(400) {
                    KeyOperation::Get
                } else {
                    KeyOperation::Put(1 + rng.below_i64(3), version)
                };
                let mut reply = match operation {
                    KeyOperation::Get => KeyReply::Value(state.0, state.1),
                    KeyOperation::Put(..) if rng.permille(150) => KeyReply::Maybe,
                    KeyOperation::Put(_, version) | KeyOperation::HasVersion(version) => {
                        KeyReply::Bool(version == state.1)
                    }
                };
                if timing.returns || rng.permille(500) {
                    state = VersionedKey
                        .step(&state, &operation, None)
                        .expect("a step without a reply is always valid");
                }
                if number == corrupt_index {
                    reply = match reply {
                        KeyReply::Value(value, version) if version > 1 => KeyReply::Value(value, version - 1),
                        KeyReply::Value(value, version) => KeyReply::Value(value + version, version),
                        KeyReply::Bool(applied) => KeyReply::Bool(!applied),
                        KeyReply::Maybe => KeyReply::Maybe,
                    };
                }
                let fields = match (&operation, &reply) {
                    (KeyOperation::Get, KeyReply::Value(value, version)) => {
                        format!("\"f\":\"read\",\"ret\":[{value},{version}]")
                    }
                    (KeyOperation::Put(value, version), reply) => {
                        let reply = match reply {
                            KeyReply::Bool(applied) => applied.to_string(),
                            _ => "\"maybe\"".to_owned(),
                        };
                        format!("\"f\":\"put-if-version\",\"arg\":[{value},{version}],\"ret\":{reply}")
                    }
                    _ => unreachable!("a get returns a value"),
                };
                text += &json_line(number, client, &timing, &fields);
                let (call, returned) = (timing.call, timing.end);
                exact.push(Event {
                    operation: operation.clone(),
                    reply: timing.returns.then(|| reply.clone()),
                    call,
                    returned,
                });
                let mut push = |operation, reply| relaxed.push(Event { operation, reply, call, returned });
                match (operation, reply) {
                    (KeyOperation::Put(value, version), KeyReply::Maybe) if timing.returns => {
                        push(KeyOperation::Put(value, version), None);
                        push(KeyOperation::HasVersion(version), Some(KeyReply::Bool(false)));
                    }
                    (operation, reply) => push(operation, timing.returns.then_some(reply)),
                }
            }
            let [exactly, at_most] = [&exact, &relaxed].map(|events| {
                matches!(
                    check_specification(&VersionedKey, events, &mut Budget::default()),
                    Verdict::Linearizable(_)
                )
            });
            // Either verdict is allowed for a violation that a late effect would explain.
            if text.contains("put") && (exactly || !at_most) {
                verdict_counts[usize::from(assert_same_verdict(&VersionedKey, &exact, &text))] += 1;
            }
        }
        assert!(
            verdict_counts.iter().all(|&count| count > 400),
            "both verdicts must be common: {verdict_counts:?}"
        );
    }

    #[test]
    fn offset_log_matches_specification() {
        let mut rng = TestRng::new(2602);
        let mut verdict_counts = [0, 0];
        for _ in 0..4_000 {
            let (mut log, mut generated) = (Vec::new(), Vec::new());
            let operations = 2 + rng.index(6);
            let corrupt_index = rng.index(2 * operations);
            let mut next = 0;
            for (number, (client, timing)) in random_timings(&mut rng, operations).into_iter().enumerate() {
                if rng.permille(600) {
                    let message = 10 + i64::try_from(number).expect("a small index");
                    let offset = if number == corrupt_index { (next - 2).max(0) } else { next };
                    next += 1 + i64::from(rng.permille(200));
                    log.push((offset, message));
                    generated.push((client, timing, LogOperation::Send(message, offset)));
                } else {
                    let from = rng.index(log.len() + 1);
                    let to = from + rng.index(log.len() + 1 - from);
                    let mut polled = log[from..to].to_vec();
                    if number == corrupt_index && polled.len() > 2 {
                        polled.remove(1);
                    } else if number == corrupt_index && !polled.is_empty() {
                        polled[0].1 += 1;
                    }
                    // A pending poll has no effect on the verdict, so every poll returns.
                    generated.push((client, Timing { returns: true, ..timing }, LogOperation::Poll(polled)));
                }
            }
            let is_polled = |entry: (i64, i64)| {
                generated.iter().any(|(_, _, operation)| matches!(operation, LogOperation::Poll(polled) if polled.contains(&entry)))
            };
            let (mut events, mut text) = (Vec::new(), String::new());
            for (number, (client, timing, operation)) in generated.iter().enumerate() {
                let fields = match operation {
                    LogOperation::Send(message, offset) => {
                        format!("\"f\":\"send\",\"key\":\"k\",\"arg\":{message},\"ret\":{offset}")
                    }
                    LogOperation::Poll(polled) => {
                        let polled: Vec<String> =
                            polled.iter().map(|(offset, message)| format!("[{offset},{message}]")).collect();
                        format!("\"f\":\"poll\",\"ret\":{{\"k\":[{}]}}", polled.join(","))
                    }
                };
                text += &json_line(number, *client, timing, &fields);
                let is_observed = match operation {
                    LogOperation::Send(message, offset) => timing.returns || is_polled((*offset, *message)),
                    LogOperation::Poll(_) => true,
                };
                if is_observed {
                    let reply = timing.returns.then_some(());
                    let (call, returned) = (timing.call, timing.end);
                    events.push(Event { operation: operation.clone(), reply, call, returned });
                }
            }
            if text.contains("send") {
                verdict_counts[usize::from(assert_same_verdict(&Log, &events, &text))] += 1;
            }
        }
        assert!(
            verdict_counts.iter().all(|&count| count > 300),
            "both verdicts must be common: {verdict_counts:?}"
        );
    }
}
