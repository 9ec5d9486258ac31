//! Reads the steps of a transaction without building the nested lists that they would form as a [`Value`].

use anachron_vocabulary::Value;

use super::{Edn, Pool};
use crate::literals::{RawStep, StepKind};

impl<'a> Edn<'a> {
    /// Reads a vector of steps as Clojure prints them, such as `[[:r 1 nil] [:append 2 3]]`, and appends them to `steps`.
    ///
    /// Returns `None` for anything else, including invalid text, and then leaves the position and `steps` unspecified.
    #[inline]
    pub fn steps(&mut self, pool: &mut Pool<'a>, steps: &mut Vec<RawStep>) -> Option<()> {
        self.take("[").then_some(())?;
        loop {
            steps.push(self.step(pool)?);
            if !self.take(" ") {
                return self.take("]").then_some(());
            }
        }
    }

    #[inline]
    fn step(&mut self, pool: &mut Pool<'a>) -> Option<RawStep> {
        const DEPTH: usize = 2;
        let kind = if self.take("[:r ") {
            StepKind::Read
        } else if self.take("[:append ") {
            StepKind::Append
        } else {
            self.take("[:w ").then_some(StepKind::Write)?
        };
        let register = self.pooled_value(pool, DEPTH).ok()?;
        if self.take(" nil]") {
            return Some(RawStep { kind, register, value: Value::Null });
        }
        self.take(" ").then_some(())?;
        let value = match register {
            Value::Integer(register) if self.peek() == Some(b'[') => pool.list_in(register, self, DEPTH),
            _ => self.pooled_value(pool, DEPTH),
        };
        let value = value.ok()?;
        self.take("]").then_some(RawStep { kind, register, value })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::literals::parse_steps;

    /// Generates steps whose lists often repeat or extend each other, with occasional mistakes.
    fn transaction() -> impl Strategy<Value = String> {
        let name = prop::sample::select(&[":r", ":r", ":r", ":w", ":append", ":send"][..]);
        let register = prop::sample::select(&["1", "1", "2", "3", "-1", ":x", "[1]", "#_1", ""][..]);
        let value = prop::sample::select(
            &[
                "nil",
                "7",
                "[]",
                "[1]",
                "[1 ]",
                "[1 2]",
                "[12]",
                "[1 2 3]",
                "[1, 2]",
                "[1 23]",
                "[1 [2]]",
                "[1 #_2]",
                "[1 #_2 3]",
                "[1 ;]\n]",
                "[\"]\"]",
                "[\"]\" 1]",
                "[\\]]",
                "[\\] 1]",
                "(1 2)",
                "#{1}",
                "[1 2)",
                "1 2",
                "",
            ][..],
        );
        let step = (name, register, value)
            .prop_map(|(name, register, value)| format!("[{name} {register} {value}]"));
        prop::collection::vec(step, 0..3).prop_map(|steps| format!("[{}]", steps.join(" ")))
    }

    proptest! {
        #[test]
        fn steps_are_those_of_the_value(texts in prop::collection::vec(transaction(), 1..200), has_one_slot: bool) {
            let mut pool = Pool::for_text(&" ".repeat(if has_one_slot { 0 } else { 1 << 16 }));
            for text in &texts {
                let (mut direct, mut general) = (Edn::new(text, 0), Edn::new(text, 0));
                let mut read = Vec::new();
                if direct.steps(&mut pool, &mut read).is_some() {
                    let value = general.value().expect("the text is valid");
                    let read = read.iter().map(|RawStep { kind, register, value }| RawStep { kind: *kind, register, value });
                    prop_assert_eq!(Some(read.collect()), parse_steps(&value), "{}", text);
                    prop_assert_eq!(direct.at, general.at);
                }
            }
        }
    }

    #[test]
    fn reads_the_steps_that_jepsen_writes() {
        let text = "[[:append 1 3] [:r 1 [1 2]] [:r 1 [1 2 3]] [:r 2 nil]]";
        let mut steps = Vec::new();
        assert_eq!(Edn::new(text, 0).steps(&mut Pool::for_text(text), &mut steps), Some(()));
        let list = |length| (1..=length).map(Value::Integer).collect::<Value>();
        let values: Vec<Value> = steps.into_iter().map(|step| step.value).collect();
        assert_eq!(values, [Value::Integer(3), list(2), list(3), Value::Null]);
    }
}
