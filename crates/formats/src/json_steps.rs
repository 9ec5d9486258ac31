//! Reads the steps and results of a transaction from JSON: `"arg":[["r","x",null],["w","y",1]],"ret":[7,null]`.

use std::sync::Arc;

use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::json::Json;
use anachron_syntax::literals::parse_steps;
use anachron_syntax::node::{Data, Node};
use anachron_vocabulary::{Step, Value};

use super::registers::Registers;
use super::steps;

/// The description of valid steps in error messages.
const STEPS: &str = "transaction steps such as `[[\"r\",\"x\",null],[\"w\",\"y\",1],[\"append\",\"z\",2]]`";

/// A parser for transactions, which interns register names and reuses its buffers.
#[derive(Default, Debug)]
pub(super) struct StepReader {
    registers: Registers,
    steps: Vec<Step>,
    values: Vec<Value>,
}

impl StepReader {
    /// Returns the steps in a field of any syntax.
    pub(super) fn steps_of(&mut self, node: &Node<'_>) -> ParseResult<Arc<[Step]>> {
        match &node.data {
            Data::Steps(steps) => Ok(Arc::clone(steps)),
            _ if !node.source.is_empty() => node.parse(|json| self.steps(json)),
            _ => {
                let value = node.value()?;
                let raw = parse_steps(&value).ok_or_else(|| RawError::expected(node.at, STEPS))?;
                Ok(steps::convert(&raw, None, &mut self.registers))
            }
        }
    }

    /// Reads an array of steps.
    pub(super) fn steps(&mut self, json: &mut Json<'_>) -> ParseResult<Arc<[Step]>> {
        self.steps.clear();
        json.elements(STEPS, |json| {
            let (step, _) = self.step(json)?;
            self.steps.push(step);
            Ok(())
        })?;
        Ok(self.steps.drain(..).collect())
    }

    /// Reads an array of results.
    pub(super) fn results(&mut self, json: &mut Json<'_>) -> ParseResult<Arc<[Value]>> {
        self.values.clear();
        json.elements("an array with one value per step", |json| {
            // The reads of a large set are mostly integers, which cost less to read than to return as a result.
            match json.short_integer() {
                Some(number) => self.values.push(Value::Integer(number)),
                None => self.values.push(json.nested_value(1)?),
            }
            Ok(())
        })?;
        Ok(self.values.drain(..).collect())
    }

    /// Reads the results from an array of steps in which each read includes its value: `["r","x",7]`.
    pub(super) fn inline_results(&mut self, node: &Node<'_>) -> ParseResult<Value> {
        let missing =
            |at| RawError::expected(at, "a read with its result, or a field `ret`").found("neither");
        if node.source.is_empty() {
            if let Some(step) = node.children().iter().find(|step| step.children().len() == 2) {
                return Err(missing(step.at));
            }
            return Ok(Value::List(steps::results(&parse_steps(&node.value()?).unwrap_or_default()).values));
        }
        self.values.clear();
        node.parse(|json| {
            json.elements(STEPS, |json| {
                let start = json.at;
                let (_, result) = self.step(json)?;
                self.values.push(result.ok_or_else(|| missing(start))?);
                Ok(())
            })
        })?;
        Ok(self.values.drain(..).collect())
    }

    /// Reads a step and its result, which is `null` for a write or an append and `None` for a read without a
    /// value.
    #[inline]
    fn step(&mut self, json: &mut Json<'_>) -> ParseResult<(Step, Option<Value>)> {
        let start = json.at;
        json.expect_byte(b'[', STEPS)?;
        json.skip_space();
        let name = json.string(STEPS)?;
        json.skip_space();
        json.expect_byte(b',', STEPS)?;
        json.skip_space();
        let register = if json.peek() == Some(b'"') {
            self.registers.intern(&json.string(STEPS)?)
        } else {
            self.registers.intern_integer(json.integer("a key (an integer or a string)")?)
        };
        json.skip_space();
        let mut value = None;
        if json.token(",") {
            json.skip_space();
            value = Some(json.nested_value(2)?);
            json.skip_space();
        }
        json.expect_byte(b']', "`]` at the end of the step")?;
        match (&*name, value) {
            ("r" | "read", result) => Ok((Step::Read(register), result)),
            ("w" | "write", Some(value)) => Ok((Step::Write(register, value), Some(Value::Null))),
            ("append", Some(value)) => Ok((Step::Append(register, value), Some(Value::Null))),
            _ => Err(RawError::expected(start, STEPS).found("an incomplete or unknown step")),
        }
    }
}
