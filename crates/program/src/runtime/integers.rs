//! Replaces a scenario's keys and values with small integers, which are all that Maelstrom sends to a key-value store or a set.
//!
//! ```text
//! write x="a"   →   {"type":"write","key":0,"value":100}
//! ```
//!
//! Both mappings are injective, so a history is linearizable with the integers exactly if it is with the originals.

use std::collections::BTreeSet;

use anachron_node::Answer;
use anachron_vocabulary::{Operation, Reply, Value};

/// The first integer that stands for another value. Large integers are replaced too, because a program may not preserve them: Go
/// formats a JSON number of seven digits as `1.000001e+06`.
const FIRST_SUBSTITUTE: i64 = 100;

/// Returns the integer that a key spells. `01` and `+1` spell none, because they are not the key `1`.
pub(crate) fn key_number(key: &str) -> Option<i64> {
    key.parse().ok().filter(|number: &i64| number.to_string() == key)
}

/// Returns the non-negative integers that are not among `keys`, in ascending order.
pub(crate) fn unused_keys(keys: &[String]) -> impl Iterator<Item = i64> + use<> {
    let used: BTreeSet<i64> = keys.iter().filter_map(|key| key_number(key)).collect();
    (0..i64::MAX).filter(move |number| !used.contains(number))
}

/// Returns a different integer for each key. A key that is an integer already stays as it is.
pub(crate) fn integer_keys(keys: &[String]) -> Vec<String> {
    let mut unused = unused_keys(keys);
    let number = |key: &String| key_number(key).or_else(|| unused.next());
    keys.iter().filter_map(number).map(|number: i64| number.to_string()).collect()
}

/// The values that integers have replaced in one run, in the order of their first use.
#[derive(Clone, Default)]
pub(crate) struct Substitutes(Vec<Value>);

impl Substitutes {
    /// Returns the value that the program has received in place of a scenario's.
    pub(crate) fn as_sent(&self, value: &Value) -> Value {
        let mut substitutes = (FIRST_SUBSTITUTE..).zip(&self.0);
        substitutes
            .find(|(_, known)| *known == value)
            .map_or_else(|| value.clone(), |(number, _)| number.into())
    }

    pub(crate) fn encode(&mut self, value: &Value) -> Value {
        if !matches!(value, Value::Integer(0..FIRST_SUBSTITUTE)) && !self.0.contains(value) {
            self.0.push(value.clone());
        }
        self.as_sent(value)
    }

    pub(crate) fn encode_operation(&mut self, operation: Operation) -> Operation {
        match &operation {
            Operation::Write(value) => Operation::Write(self.encode(value)),
            Operation::Add(value) => Operation::Add(self.encode(value)),
            Operation::CompareAndSet { expected, new } => {
                Operation::CompareAndSet { expected: self.encode(expected), new: self.encode(new) }
            }
            _ => operation,
        }
    }

    pub(crate) fn decode(&self, value: Value) -> Value {
        match &value {
            _ if self.0.is_empty() => value,
            Value::Integer(number) if *number >= FIRST_SUBSTITUTE => {
                let index = usize::try_from(number - FIRST_SUBSTITUTE).unwrap_or(usize::MAX);
                self.0.get(index).cloned().unwrap_or(value)
            }
            Value::List(elements) => elements.iter().map(|element| self.decode(element.clone())).collect(),
            _ => value,
        }
    }

    pub(crate) fn decode_answer(&self, answer: Answer) -> Answer {
        match answer {
            Answer::Ok(Reply::Value(value)) => Answer::Ok(Reply::Value(self.decode(value))),
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_stay_distinct_and_integers_stay_the_same() {
        let keys = ["x", "0", "x2", "2", "-1", "y"].map(str::to_owned);
        assert_eq!(integer_keys(&keys), ["1", "0", "3", "2", "-1", "4"]);
        assert_eq!(integer_keys(&["1", "01", "+1"].map(str::to_owned)), ["1", "0", "2"]);
    }

    #[test]
    fn every_value_returns_from_its_integer() {
        let list = Value::from_iter([1.into()]);
        let values = ["a".into(), FIRST_SUBSTITUTE.into(), 5.into(), Value::Null, list, i64::MIN.into()];
        let mut substitutes = Substitutes::default();
        let encoded = values.clone().map(|value| substitutes.encode(&value));
        assert!(encoded.iter().all(|value| matches!(value, Value::Integer(0..110))));
        assert_eq!(encoded.map(|value| substitutes.decode(value)), values);
    }
}
