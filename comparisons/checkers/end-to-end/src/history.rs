//! Generates the history of an atomic object, as JSON Lines.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io::{self, Write};

use fastrand::Rng;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::model::{Operation, REGISTERS, State};
use crate::stores;

/// The number of operations whose effects a faulty object loses.
pub const FORGOTTEN: i64 = 21;

/// The share of reads that a lagging replica answers.
pub const STALE_PERCENT: u8 = 2;

/// One line of a history, whose argument and result have the type `V`.
#[derive(Serialize, Deserialize)]
pub struct Line<'a, V = Value> {
    pub client: u32,
    pub key: usize,
    pub f: &'a str,
    pub arg: V,
    pub ret: V,
    pub call: i64,
    #[serde(rename = "return")]
    pub returned: Option<i64>,
}

/// What a faulty object does wrong.
#[derive(Clone, Copy, PartialEq)]
pub enum Fault {
    /// It forgets its last [`FORGOTTEN`] operations, once, three quarters of the way through.
    Rollback,
    /// It applies one update twice.
    Retry,
    /// [`STALE_PERCENT`] of its reads miss the last update of their key, so most keys fail.
    Lag,
    /// One read misses the last update of its key, three quarters of the way through.
    StaleRead,
}

#[derive(Clone, Copy)]
pub struct Workload {
    pub model: &'static str,
    /// The operations to choose from.
    pub names: &'static [&'static str],
    pub operations: i64,
    pub clients: u32,
    pub keys: usize,
    /// The number of distinct values, or `None` if each value is new.
    pub values: Option<i64>,
    /// The share of operations that time out. Half of them take effect.
    pub timeout_percent: u8,
    /// The resolution of the clock. An operation takes about 1,000 units, and a client pauses for 5.
    pub tick: i64,
    pub fault: Fault,
}

/// Returns a roughly exponential delay.
fn delay(rng: &mut Rng) -> i64 {
    rng.i64(1..350) + 350 * i64::from(rng.u32(..).trailing_zeros())
}

impl Workload {
    fn argument(&self, name: &str, state: &State, step: i64, rng: &mut Rng) -> Value {
        let [value, other] = [(); 2].map(|()| self.values.map_or(step, |values| rng.i64(1..=values)));
        let mut registers = REGISTERS;
        rng.shuffle(&mut registers);
        let [a, b, ..] = registers;
        match (name, self.model) {
            ("read" | "dequeue" | "pop" | "pop-front" | "pop-back" | "extract-min", _)
            | (_, "mutex" | "semaphore")
            | ("acquire", "fencing-lock") => Value::Null,
            ("release", _) => json!(state.scalar.value),
            (_, "key-value") => json!(format!("{value},")),
            ("cas", _) => json!([other, value]),
            ("multi-read", _) => json!([a, b]),
            ("multi-write", _) => json!({ a: value, b: other }),
            ("txn", _) => json!([["r", a, null], ["w", b, value]]),
            _ => json!(value),
        }
    }

    /// Decides whether a lagging replica answers the read at `step`.
    fn lags(&self, step: i64, has_lagged: bool, rng: &mut Rng) -> bool {
        if self.fault == Fault::Lag {
            rng.u8(..100) < STALE_PERCENT
        } else {
            !has_lagged && step >= self.operations * 3 / 4
        }
    }

    /// Writes a history.
    pub fn write(&self, seed: u64, is_faulty: bool, out: impl Write) -> io::Result<()> {
        let rng = &mut Rng::with_seed(seed);
        let mut ready: BinaryHeap<_> =
            (0..self.clients).map(|client| Reverse((delay(rng), 0, client))).collect();
        let (mut states, mut saved, mut lines) = (vec![State::default(); self.keys], Vec::new(), Vec::new());
        let mut lost = 0..0;
        let mut replica =
            (is_faulty && matches!(self.fault, Fault::Lag | Fault::StaleRead)).then(|| states.clone());
        let rolls_back = is_faulty && self.fault == Fault::Rollback;
        let mut will_retry = is_faulty && self.fault == Fault::Retry;
        let mut has_lagged = false;
        for step in 1..=self.operations {
            match self.operations * 3 / 4 - step {
                FORGOTTEN if rolls_back => {
                    saved.clone_from(&states);
                    lost.start = lines.len();
                }
                0 if rolls_back => {
                    states.clone_from(&saved);
                    lost.end = lines.len();
                }
                _ => {}
            }
            let Reverse((now, call, client)) = ready.pop().expect("every client is queued");
            let key = rng.usize(..self.keys);
            let mut state = states[key].clone();
            let (f, arg, mut reply) = loop {
                let name = self.names[rng.usize(..self.names.len())];
                let argument = self.argument(name, &state, step, rng);
                if let Some(reply) = state.apply(
                    self.model,
                    &Operation::parse(self.model, name, &argument),
                    state.scalar.value + 1,
                ) {
                    break (name, argument, reply);
                }
            };
            if will_retry && step >= self.operations * 3 / 4 && state != states[key] {
                state.apply(self.model, &Operation::parse(self.model, f, &arg), 0);
                will_retry = false;
            }
            if let Some(replica) = &mut replica {
                if f != "read" {
                    replica[key].clone_from(&states[key]);
                } else if self.lags(step, has_lagged, rng) {
                    has_lagged = true;
                    reply = replica[key]
                        .apply(self.model, &Operation::parse(self.model, f, &arg), 0)
                        .unwrap_or(reply);
                }
            }
            let (end, returns) = (now + delay(rng), rng.u8(..100) >= self.timeout_percent);
            if returns || rng.bool() {
                states[key] = state;
            }
            let ret = if returns { reply.into_json() } else { Value::Null };
            lines.push(Line { client, key, f, arg, ret, call, returned: returns.then_some(end) });
            let client = if returns { client } else { client + self.clients };
            ready.push(Reverse((end + 5 + delay(rng), end + 5, client)));
        }
        match self.model {
            "etcd" => write_lines(&stores::etcd(&lines, &lost), out),
            "watch" => write_lines(&stores::watch(&lines, &lost), out),
            _ => {
                lines.sort_by_key(|line| line.call);
                for line in &mut lines {
                    line.call /= self.tick;
                    line.returned = line.returned.map(|time| time / self.tick);
                }
                write_lines(&lines, out)
            }
        }
    }
}

fn write_lines(lines: &[impl Serialize], mut out: impl Write) -> io::Result<()> {
    for line in lines {
        serde_json::to_writer(&mut out, line)?;
        out.write_all(b"\n")?;
    }
    out.flush()
}
