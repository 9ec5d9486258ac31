//! Encodes a [`StepFact`] as changes of state, because the released trace events have no case for it.
//!
//! Only the `compat` module of `anachron-trace` uses this encoding.

use anachron_vocabulary::{ClientId, NodeId, Value, VirtualDuration, VirtualTime};

use crate::{Change, Datum, Property, RequestId, StepFact};

impl StepFact {
    /// Returns the fact as it appears in a trace: a property that is set and at once removed, so that it is no part of the state.
    #[doc(hidden)]
    pub fn into_changes(self) -> Vec<Change> {
        let (property, datum) = self.into_property();
        vec![(property, Some(datum)), (property, None)]
    }

    /// Returns the fact's name and data.
    #[doc(hidden)]
    pub fn into_property(self) -> (Property, Datum) {
        let pair = |value: Value, number: i64| Datum::Value([value, number.into()].into_iter().collect());
        let (name, datum) = match self {
            Self::ReadQuorum(nodes) => ("read quorum", Datum::Nodes(nodes)),
            Self::LeaseRead(left) => ("lease read", Datum::Time(VirtualTime(left.0))),
            Self::LockRequested(client, record) => ("lock requested", pair(record, client.0.into())),
            Self::LockExpired(record, ttl) => ("lock expired", pair(record, ttl.0.cast_signed())),
            Self::Validated { reads, writes } => ("validated", pair(i64::from(reads).into(), writes.into())),
            Self::TermName(name) => ("term name", Datum::Text(name)),
            Self::VoteRefused(reason) => ("vote refused", Datum::Text(reason)),
            Self::Waits { request, nodes, needed, reason } => {
                let numbers = [request.client.0.into(), request.serial.cast_signed(), needed.into()];
                let numbers = numbers.into_iter().chain(nodes.iter().map(|node| node.0.into()));
                let fields = std::iter::once(Value::from(&*reason)).chain(numbers.map(Value::Integer));
                ("waits", Datum::Value(fields.collect()))
            }
            Self::OutdatedTerm => ("outdated term", Datum::Flag(true)),
            Self::LogMismatch => ("log mismatch", Datum::Flag(true)),
            Self::OlderVersion => ("older version", Datum::Flag(true)),
            Self::CommandIgnored(reason) => ("command ignored", Datum::Text(reason)),
            Self::ScriptSteps(starts) => (
                "script steps",
                Datum::Value(starts.iter().map(|at| Value::Integer(at.0.cast_signed())).collect()),
            ),
            Self::ScriptClients(names) => {
                ("script clients", Datum::Value(names.iter().map(|name| Value::from(&**name)).collect()))
            }
            Self::Ballots(proposers) => ("ballots", Datum::Number(proposers)),
        };
        (name.into(), datum)
    }

    /// Reverses [`into_changes`](Self::into_changes). Returns `None` for changes to the state.
    #[doc(hidden)]
    pub fn from_changes(changes: &[Change]) -> Option<Self> {
        let [(Property::Own(name), Some(datum)), (Property::Own(removed), None)] = changes else {
            return None;
        };
        Some(match (*name, datum) {
            _ if name != removed => return None,
            ("read quorum", Datum::Nodes(nodes)) => Self::ReadQuorum(nodes.clone()),
            ("lease read", Datum::Time(left)) => Self::LeaseRead(VirtualDuration(left.0)),
            ("term name", Datum::Text(name)) => Self::TermName(name.clone()),
            ("vote refused", Datum::Text(reason)) => Self::VoteRefused(reason.clone()),
            ("waits", Datum::Value(Value::List(fields))) => Self::wait_from(fields)?,
            ("outdated term", Datum::Flag(true)) => Self::OutdatedTerm,
            ("log mismatch", Datum::Flag(true)) => Self::LogMismatch,
            ("older version", Datum::Flag(true)) => Self::OlderVersion,
            ("command ignored", Datum::Text(reason)) => Self::CommandIgnored(reason.clone()),
            ("script steps", Datum::Value(Value::List(starts))) => {
                let time = |start: &Value| match start {
                    Value::Integer(at) => Some(VirtualTime(at.cast_unsigned())),
                    _ => None,
                };
                Self::ScriptSteps(starts.iter().map(time).collect::<Option<_>>()?)
            }
            ("script clients", Datum::Value(Value::List(names))) => {
                let text =
                    |name: &Value| if let Value::Text(text) = name { Some(text.to_string()) } else { None };
                Self::ScriptClients(names.iter().map(text).collect::<Option<_>>()?)
            }
            ("ballots", Datum::Number(proposers)) => Self::Ballots(*proposers),
            (_, Datum::Value(Value::List(pair))) => match (*name, &**pair) {
                ("lock requested", [record, Value::Integer(client)]) => {
                    Self::LockRequested(ClientId((*client).try_into().ok()?), record.clone())
                }
                ("lock expired", [record, Value::Integer(ttl)]) => {
                    Self::LockExpired(record.clone(), VirtualDuration(ttl.cast_unsigned()))
                }
                ("validated", [Value::Integer(reads), Value::Integer(writes)]) => {
                    Self::Validated { reads: *reads != 0, writes: *writes != 0 }
                }
                _ => return None,
            },
            _ => return None,
        })
    }

    fn wait_from(fields: &[Value]) -> Option<Self> {
        fn number<T: TryFrom<i64>>(field: &Value) -> Option<T> {
            if let Value::Integer(number) = field { (*number).try_into().ok() } else { None }
        }

        let [Value::Text(reason), client, serial, needed, nodes @ ..] = fields else { return None };
        Some(Self::Waits {
            request: RequestId { client: ClientId(number(client)?), serial: number(serial)? },
            nodes: nodes.iter().map(|node| number(node).map(NodeId)).collect::<Option<_>>()?,
            needed: number(needed)?,
            reason: reason.to_string(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::State;

    #[test]
    fn fact_survives_a_trace_and_leaves_no_state() {
        for fact in [
            StepFact::ReadQuorum(vec![NodeId(2), NodeId(0)]),
            StepFact::LeaseRead(VirtualDuration::millis(3)),
            StepFact::LockRequested(ClientId(4), 7.into()),
            StepFact::LockExpired(7.into(), VirtualDuration::millis(300)),
            StepFact::Validated { reads: false, writes: true },
            StepFact::TermName("view".to_owned()),
            StepFact::Ballots(5),
            StepFact::Waits {
                request: RequestId { client: ClientId(4), serial: 7 },
                nodes: vec![NodeId(2), NodeId(0)],
                needed: 1,
                reason: "a majority must log the operation first".to_owned(),
            },
            StepFact::OutdatedTerm,
            StepFact::LogMismatch,
            StepFact::OlderVersion,
            StepFact::ScriptSteps(vec![VirtualTime(1), VirtualTime(5)]),
            StepFact::ScriptClients(vec!["A".to_owned(), "client-A".to_owned()]),
            StepFact::CommandIgnored("the node is not a voter".to_owned()),
            StepFact::VoteRefused("its log is newer".to_owned()),
        ] {
            let (changes, mut state) = (fact.clone().into_changes(), State::default());
            state.apply(&changes);
            assert_eq!((StepFact::from_changes(&changes), state), (Some(fact), State::default()));
        }
    }
}
