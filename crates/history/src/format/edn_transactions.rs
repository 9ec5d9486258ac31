//! Reads transactions in EDN as Jepsen writes them, in a tenth of the time: for histories of a million of them.
//!
//! ```clojure
//! {:type :invoke, :f :txn, :process 2, :value [[:append 7 1] [:r 8 nil]]}
//! {:type :ok, :f :txn, :process 2, :value [[:append 7 1] [:r 8 [3 4]]]}
//! ```
//!
//! One pass makes operations out of the text, without a tree of values in between. Reads of a list that show the same, one after
//! another, share it.
//!
//! Only the usual spelling is known here. Where a file has anything else, [`edn_history`](super::edn_history) reads it from the
//! beginning, and also says what is wrong with it. Both make the same history of the same file.

use std::sync::Arc;

use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Step, Value};

use super::ReadOptions;
use super::edn::Edn;
use super::keys::{self, Keys};
use super::lookalikes::moment;
use super::nemesis::FaultEvent;
use super::order::Clock;
use super::pairing::{Kind, Paired};
use super::registers::IntegerIds;
use crate::{History, Names, Record, TimeUnit, Timestamp};

/// Reads a file that has only transactions, and events of a nemesis. `None` if anything in it is unusual.
pub(super) fn parse(text: &str, options: &ReadOptions) -> Option<Paired> {
    if !options.names.is_empty() || options.keys == Keys::Tuples {
        return None;
    }
    let mut reader = Reader::new(text);
    reader.blank();
    let is_vector = reader.take(b"[");
    loop {
        reader.blank();
        match reader.peek() {
            Some(b'{' | b'#') => reader.event()?,
            Some(b']') if is_vector => {
                reader.at += 1;
                reader.blank();
                return if reader.peek().is_none() { reader.finish() } else { None };
            }
            None if !is_vector => return reader.finish(),
            _ => return None,
        }
    }
}

/// Fields that tell nothing of a transaction: an event with more of them is none of the usual ones.
const MOST_OTHERS: usize = 16;

/// What counts of an event, beside its steps.
#[derive(Default)]
struct Event<'a> {
    process: Option<Process<'a>>,
    kind: Option<Kind>,
    f: Option<&'a str>,
    /// Where the value stands.
    value: Option<usize>,
    has_steps: bool,
    time: Option<i64>,
    index: Option<i64>,
    /// The names of everything else.
    others: Vec<&'a str>,
}

/// Whose event it is.
#[derive(Clone, Copy)]
enum Process<'a> {
    /// A client's: its name is a number.
    Client(i64, &'a str),
    Nemesis,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Does {
    Read,
    Write,
    Append,
}

/// A step as it stands in the text, with the number of its register.
struct WrittenStep {
    does: Does,
    register: u32,
    value: Value,
}

/// A register, and what its last read showed.
struct Register<'a> {
    name: Arc<str>,
    shown: &'a [u8],
    value: Value,
}

struct Reader<'a> {
    text: &'a str,
    at: usize,
    history: History,
    faults: Vec<FaultEvent>,
    names: Names,
    registers: Vec<Register<'a>>,
    numbered_clients: IntegerIds,
    numbered_registers: IntegerIds,
    /// The steps of the event at hand, and room to read the elements of a list.
    steps: Vec<WrittenStep>,
    elements: Vec<Value>,
    /// The record that each client waits for.
    open: Vec<Option<usize>>,
    /// How many events of clients there were.
    events: i64,
    clock: Clock,
    is_timed: bool,
    index: Option<i64>,
    has_appends: bool,
    /// A read showed an empty list before anything was appended.
    was_empty: bool,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        Self {
            text,
            at: 0,
            history: History { time_unit: TimeUnit::EventIndex, ..History::default() },
            faults: Vec::new(),
            names: Names::default(),
            registers: Vec::new(),
            numbered_clients: IntegerIds::default(),
            numbered_registers: IntegerIds::default(),
            steps: Vec::new(),
            elements: Vec::new(),
            open: Vec::new(),
            events: 0,
            clock: Clock::default(),
            is_timed: false,
            index: None,
            has_appends: false,
            was_empty: false,
        }
    }

    fn finish(self) -> Option<Paired> {
        // An empty list is nothing where lists are appended to, and a value elsewhere.
        let is_clear = !(self.was_empty && self.has_appends);
        (is_clear && !self.history.records.is_empty()).then_some(Paired {
            history: self.history,
            faults: self.faults,
            notes: Vec::new(),
            initial_hint: None,
        })
    }

    fn event(&mut self) -> Option<()> {
        self.take(b"#jepsen.history.Op");
        if !self.take(b"{") {
            return None;
        }
        let mut event = Event::default();
        loop {
            self.blank();
            if self.take(b"}") {
                return self.push(&event);
            }
            let name = self.keyword()?;
            self.blank();
            let is_new = match name {
                "type" => event.kind.replace(self.kind()?).is_none(),
                "f" => event.f.replace(self.keyword()?).is_none(),
                "process" => event.process.replace(self.process()?).is_none(),
                "time" => event.time.replace(self.number()?).is_none(),
                "index" => event.index.replace(self.number()?).is_none(),
                "value" => {
                    let at = self.at;
                    event.has_steps = self.steps().is_some();
                    if !event.has_steps {
                        self.at = at;
                        self.skip()?;
                    }
                    event.value.replace(at).is_none()
                }
                other if other == "key" || moment(other).is_some() => return None,
                _ if event.others.len() == MOST_OTHERS => return None,
                other => {
                    self.skip()?;
                    let is_new = !event.others.contains(&other);
                    event.others.push(other);
                    is_new
                }
            };
            if !is_new {
                return None;
            }
        }
    }

    fn kind(&mut self) -> Option<Kind> {
        Some(match self.keyword()? {
            "invoke" => Kind::Invoke,
            "ok" => Kind::Ok,
            "fail" => Kind::Fail,
            "info" => Kind::Info,
            _ => return None,
        })
    }

    fn process(&mut self) -> Option<Process<'a>> {
        let start = self.at;
        match self.number() {
            Some(number) => Some(Process::Client(number, &self.text[start..self.at])),
            None => (self.keyword()? == "nemesis").then_some(Process::Nemesis),
        }
    }

    /// Takes an event that was read.
    fn push(&mut self, event: &Event<'a>) -> Option<()> {
        let kind = event.kind?;
        let Process::Client(process, name) = event.process? else {
            let value = event.value.map(|at| Edn::new(self.text, at).value());
            let value = value.transpose().ok()?.unwrap_or_default();
            self.faults.push(FaultEvent { at: Timestamp(self.events), name: event.f?.to_owned(), value });
            return Some(());
        };
        let must_have_steps = matches!(kind, Kind::Invoke | Kind::Ok);
        if event.f.is_some_and(|f| f != "txn") || must_have_steps && !event.has_steps {
            return None;
        }
        let client = self.numbered_clients.get(process).unwrap_or_else(|| {
            let client = self.history.clients.number(name);
            self.numbered_clients.insert(process, client);
            client
        });
        let client = ClientId(client);
        self.follows(event, client, kind)?;
        let now = Timestamp(self.events);
        self.events += 1;
        if client.index() >= self.open.len() {
            self.open.resize(client.index() + 1, None);
        }
        let open = &mut self.open[client.index()];
        if kind == Kind::Invoke {
            let is_free = open.replace(self.history.records.len()).is_none();
            self.call(client, now);
            return is_free.then_some(());
        }
        let record = open.take()?;
        let outcome = match kind {
            Kind::Ok => Outcome::Ok(Reply::Value(self.answers(record)?)),
            Kind::Fail => Outcome::Failed,
            Kind::Info | Kind::Invoke => Outcome::Unknown,
        };
        let record = &mut self.history.records[record];
        (record.end, record.outcome) = (Some(now), outcome);
        Some(())
    }

    /// Looks whether the events stand in the order in which they happened.
    fn follows(&mut self, event: &Event<'a>, client: ClientId, kind: Kind) -> Option<()> {
        if let Some(index) = event.index.filter(|index| *index >= 0)
            && self.index.replace(index).is_some_and(|last| last >= index)
        {
            return None;
        }
        if self.events == 0 {
            self.is_timed = event.time.is_some();
        }
        match event.time {
            Some(time) if self.is_timed => {
                let contradiction = self.clock.tell(client, kind, time, 0);
                contradiction.is_none().then_some(())
            }
            None if !self.is_timed => Some(()),
            _ => None,
        }
    }

    fn call(&mut self, client: ClientId, now: Timestamp) {
        let registers = &self.registers;
        let has_appends = &mut self.has_appends;
        let steps = self.steps.drain(..).map(|WrittenStep { does, register, value }| {
            let register = Arc::clone(&registers[register as usize].name);
            match does {
                Does::Read => Step::Read(register),
                Does::Write => Step::Write(register, value),
                Does::Append => {
                    *has_appends = true;
                    Step::Append(register, value)
                }
            }
        });
        let operation = Operation::Transaction(steps.collect());
        // All of them are on one object, which has no name.
        if self.history.keys.is_empty() {
            self.history.keys.number("");
        }
        let key = Key(0);
        let (end, outcome) = (None, Outcome::Unknown);
        self.history.records.push(Record { client, key, operation, call: now, end, outcome });
    }

    /// What the steps answered, which have to be those that were called.
    fn answers(&mut self, record: usize) -> Option<Value> {
        let Operation::Transaction(called) = &self.history.records[record].operation else { return None };
        let registers = &self.registers;
        // A register has one name, which all of its steps share.
        let is_same = |(called, told): (&Step, &WrittenStep)| {
            let does = match called {
                Step::Read(_) => Does::Read,
                Step::Write(_, value) if *value == told.value => Does::Write,
                Step::Append(_, value) if *value == told.value => Does::Append,
                _ => return false,
            };
            does == told.does && Arc::ptr_eq(called.register(), &registers[told.register as usize].name)
        };
        if called.len() != self.steps.len() || !called.iter().zip(&self.steps).all(is_same) {
            return None;
        }
        let (has_appends, was_empty) = (self.has_appends, &mut self.was_empty);
        let answers = self.steps.drain(..).map(|told| match told {
            WrittenStep { does: Does::Read, value, .. } => {
                let is_empty = matches!(&value, Value::List(elements) if elements.is_empty());
                *was_empty |= is_empty && !has_appends;
                if is_empty && has_appends { Value::Null } else { value }
            }
            _ => Value::Null,
        });
        Some(answers.collect())
    }

    /// Reads the steps of a transaction.
    fn steps(&mut self) -> Option<()> {
        self.steps.clear();
        if !self.take(b"[") {
            return None;
        }
        loop {
            self.blank();
            if self.take(b"]") {
                return Some(());
            }
            if !self.take(b"[") {
                return None;
            }
            let does = match self.keyword()? {
                "r" => Does::Read,
                "w" => Does::Write,
                "append" => Does::Append,
                _ => return None,
            };
            self.blank();
            let register = self.register()?;
            self.blank();
            let value = match self.peek()? {
                b'[' => self.list_of(register)?,
                b']' => return None,
                _ => self.plain()?,
            };
            self.blank();
            if !self.take(b"]") {
                return None;
            }
            self.steps.push(WrittenStep { does, register, value });
        }
    }

    fn register(&mut self) -> Option<u32> {
        let start = self.at;
        let number = if let Some(name) = self.number() {
            if let Some(number) = self.numbered_registers.get(name) {
                return Some(number);
            }
            let number = self.names.number(&self.text[start..self.at]);
            self.numbered_registers.insert(name, number);
            number
        } else {
            let name = keys::name(&self.value()?);
            self.names.number(&name)
        };
        if number as usize == self.registers.len() {
            let name = self.names.name(number).into();
            self.registers.push(Register { name, shown: &[], value: Value::Null });
        }
        Some(number)
    }

    /// The list that stands beside a register. Often it is the same as last time.
    fn list_of(&mut self, register: u32) -> Option<Value> {
        let Register { shown, value, .. } = &self.registers[register as usize];
        let start = self.at;
        self.elements.clear();
        let rest = self.rest();
        if let ([before @ .., b']'], Value::List(elements)) = (shown, value)
            && rest.starts_with(before)
        {
            match rest.get(before.len()) {
                Some(b']') => {
                    self.at += shown.len();
                    return Some(value.clone());
                }
                // More was appended to it.
                Some(b' ') if !elements.is_empty() => {
                    self.elements.extend_from_slice(elements);
                    self.at += before.len();
                }
                _ => {}
            }
        }
        let value = self.list(start)?;
        let register = &mut self.registers[register as usize];
        register.shown = &self.text.as_bytes()[start..self.at];
        register.value = value.clone();
        Some(value)
    }

    /// Reads a list that begins at `start`, or the rest of it.
    fn list(&mut self, start: usize) -> Option<Value> {
        self.at = self.at.max(start + 1);
        loop {
            self.blank();
            if self.take(b"]") {
                return Some(self.elements.drain(..).collect());
            }
            let Some(element) = self.number() else {
                self.at = start;
                return self.value();
            };
            self.elements.push(Value::Integer(element));
        }
    }

    fn plain(&mut self) -> Option<Value> {
        match self.number() {
            Some(number) => Some(Value::Integer(number)),
            None => self.value(),
        }
    }

    /// A value of any kind.
    fn value(&mut self) -> Option<Value> {
        let mut edn = Edn::new(self.text, self.at);
        let value = edn.value().ok()?;
        self.at = edn.at;
        Some(value)
    }

    /// Reads past a value of any kind.
    fn skip(&mut self) -> Option<()> {
        let mut edn = Edn::new(self.text, self.at);
        edn.skip().ok()?;
        self.at = edn.at;
        Some(())
    }

    /// A whole number in its usual form, with 18 digits at most. If there is none, nothing is read.
    #[inline]
    fn number(&mut self) -> Option<i64> {
        let rest = self.rest();
        let is_negative = rest.first() == Some(&b'-');
        let digits = if is_negative { &rest[1..] } else { rest };
        let mut length = 0;
        let mut number = 0_i64;
        while let Some(digit @ b'0'..=b'9') = digits.get(length)
            && length < 18
        {
            number = number * 10 + i64::from(digit - b'0');
            length += 1;
        }
        let has_zero_in_front = digits.first() == Some(&b'0') && (length > 1 || is_negative);
        if length == 0 || has_zero_in_front || !digits.get(length).is_some_and(|&byte| ends_token(byte)) {
            return None;
        }
        self.at += length + usize::from(is_negative);
        Some(if is_negative { -number } else { number })
    }

    /// A keyword, without its colon.
    #[inline]
    fn keyword(&mut self) -> Option<&'a str> {
        if !self.take(b":") {
            return None;
        }
        let rest = self.rest();
        let is_part = |byte: &u8| matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'/' | b'.' | b'?' | b'!');
        let length = rest.iter().position(|byte| !is_part(byte))?;
        let word = &self.text[self.at..self.at + length];
        self.at += length;
        (length > 0 && ends_token(rest[length])).then_some(word)
    }

    #[inline]
    fn rest(&self) -> &'a [u8] {
        &self.text.as_bytes()[self.at..]
    }

    #[inline]
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    #[inline]
    fn take(&mut self, token: &[u8]) -> bool {
        let is_there = self.rest().starts_with(token);
        self.at += if is_there { token.len() } else { 0 };
        is_there
    }

    #[inline]
    fn blank(&mut self) {
        while self.peek().is_some_and(is_blank) {
            self.at += 1;
        }
    }
}

#[inline]
fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b',' | b'\n' | b'\r' | b'\t')
}

#[inline]
fn ends_token(byte: u8) -> bool {
    is_blank(byte) || matches!(byte, b']' | b'}')
}

#[cfg(test)]
mod tests;
