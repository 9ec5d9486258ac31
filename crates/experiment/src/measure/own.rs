//! Measures that a reader defines, in a line: `slow-reads = took > 50ms where f = read`.
//!
//! ```text
//! NAME = VALUE                        of each operation: true or false makes a share, a time or a number its mean and percentiles
//! NAME = VALUE of events              of each event, as `--trace` writes them
//! NAME = VALUE where CONDITION        of those for which it holds
//! NAME = count where CONDITION        how many there are in a run; also `sum VALUE`, `first VALUE`, `last VALUE`
//! ```

mod expression;

use anachron_trace::{Event, Happening};
use anachron_vocabulary::Endpoint;

use super::clients::{Saw, outcome};
use super::{MEASURES, Observed, sums};
use crate::{Experiment, Trial};
use expression::{Expression, Field, Kind, Parser, Value, tokens};

/// A measure that a reader defined.
#[derive(Clone, PartialEq, Debug)]
pub struct Own {
    /// Its definition.
    pub text: String,
    /// Its name.
    pub name: String,
    /// True if it is of events, and not of operations.
    pub of_events: bool,
    /// Which of the values of a run count, if not each for itself.
    taken: Taken,
    value: Expression,
    kind: Kind,
    condition: Option<Expression>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Taken {
    Each,
    Count,
    Sum,
    First,
    Last,
}

const TAKEN: [(&str, Taken); 4] =
    [("count", Taken::Count), ("sum", Taken::Sum), ("first", Taken::First), ("last", Taken::Last)];

/// The fields of an operation, in the order of [`of_operation`].
const OPERATION: [Field; 13] = [
    ("f", Kind::Text),
    ("key", Kind::Text),
    ("client", Kind::Text),
    ("node", Kind::Text),
    ("region", Kind::Text),
    ("outcome", Kind::Text),
    ("call", Kind::Time),
    ("end", Kind::Time),
    ("took", Kind::Time),
    ("stale", Kind::Truth),
    ("versions-behind", Kind::Number),
    ("time-behind", Kind::Time),
    ("place", Kind::Number),
];

/// The fields of an event, in the order of [`of_event`].
const EVENT: [Field; 10] = [
    ("what", Kind::Text),
    ("at", Kind::Time),
    ("node", Kind::Text),
    ("client", Kind::Text),
    ("from", Kind::Text),
    ("to", Kind::Text),
    ("type", Kind::Text),
    ("role", Kind::Text),
    ("term", Kind::Number),
    ("leads", Kind::Truth),
];

impl Own {
    /// Reads a definition.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (name, rest) =
            text.split_once('=').ok_or("expected `NAME = EXPRESSION`, for example `slow = took > 50ms`")?;
        let name = name.trim();
        let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if name.is_empty() || !name.chars().all(is_plain) {
            return Err(format!("invalid metric name `{name}`\nhint: use only letters, digits, `-` and `_`"));
        }
        if MEASURES.iter().any(|doc| doc.name == name) {
            return Err(format!("metric `{name}` already exists"));
        }
        let tokens = tokens(rest)?;
        let of_events = tokens.windows(2).any(|pair| pair == ["of", "events"]);
        let fields: &[Field] = if of_events { &EVENT } else { &OPERATION };
        let mut parser = Parser { tokens: &tokens, fields };
        let taken =
            TAKEN.iter().find(|(word, _)| parser.takes(word)).map_or(Taken::Each, |(_, taken)| *taken);
        let (value, kind) = if taken == Taken::Count {
            (Expression::Number(1), Kind::Number)
        } else {
            parser.expression()?
        };
        if kind == Kind::Text || taken == Taken::Sum && kind == Kind::Truth {
            let known: Vec<&str> = fields.iter().map(|(name, _)| *name).collect();
            return Err(format!(
                "the expression is not numeric\nhint: the available fields are {}",
                known.join(", ")
            ));
        }
        if parser.takes("of") && !parser.takes("events") {
            return Err("expected `events` after `of`\nhint: omit `of` to measure operations".to_owned());
        }
        let condition = parser.takes("where").then(|| parser.condition()).transpose()?;
        match parser.tokens.first() {
            Some(more) => Err(format!("unexpected `{more}` after the expression")),
            None => Ok(Self {
                text: text.to_owned(),
                name: name.to_owned(),
                of_events,
                taken,
                value,
                kind,
                condition,
            }),
        }
    }

    /// What is told of it where nobody asks for more: of one value a run, the mean.
    pub fn usual(&self) -> String {
        let is_one = self.taken != Taken::Each && self.kind != Kind::Truth;
        if is_one { format!("{}.mean", self.name) } else { self.name.clone() }
    }

    /// The names of the numbers that come of it.
    pub(super) fn numbers(&self) -> Vec<String> {
        match self.kind {
            Kind::Truth => vec![self.name.clone()],
            _ => sums::PARTS.map(|part| format!("{}.{part}", self.name)).to_vec(),
        }
    }

    /// What it is in these operations.
    pub(super) fn of_operations(
        &self,
        experiment: &Experiment,
        trial: &Trial,
        saw: &[&Saw<'_>],
    ) -> Option<Observed> {
        self.observed(saw.iter().map(|saw| of_operation(experiment, trial, saw)))
    }

    /// What it is in the events of a run.
    pub(super) fn of_trace(&self, experiment: &Experiment, events: &[Event]) -> Option<Observed> {
        self.observed(events.iter().map(|event| of_event(experiment, event)))
    }

    fn observed<'r, const N: usize>(
        &'r self,
        items: impl Iterator<Item = [Option<Value<'r>>; N]>,
    ) -> Option<Observed> {
        let meant =
            items.filter(|fields| self.condition.as_ref().is_none_or(|condition| condition.holds(fields)));
        // Below zero there is nothing to count.
        let number = |value: Value<'_>| match value {
            Value::Truth(is) => Some(u64::from(is)),
            Value::Time(number) | Value::Number(number) => Some(u64::try_from(number).unwrap_or(0)),
            Value::Text(_) => None,
        };
        let mut values: Vec<u64> =
            meant.filter_map(|fields| self.value.value(&fields).and_then(number)).collect();
        match self.taken {
            Taken::Each => {}
            Taken::Count | Taken::Sum => {
                values = vec![values.iter().fold(0, |sum: u64, value| sum.saturating_add(*value))];
            }
            Taken::First => values.truncate(1),
            Taken::Last => values = values.last().copied().into_iter().collect(),
        }
        if values.is_empty() {
            return None;
        }
        Some(match self.kind {
            Kind::Truth => Observed::Share { hits: values.iter().sum(), of: values.len() as u64 },
            Kind::Time => Observed::Times(values),
            Kind::Number | Kind::Text => Observed::Counts(values),
        })
    }
}

fn of_operation<'r>(
    experiment: &'r Experiment,
    trial: &Trial,
    saw: &Saw<'_>,
) -> [Option<Value<'r>>; OPERATION.len()] {
    let record = saw.record;
    let client = Endpoint::Client(record.client);
    let node = trial.seen.asked.get(saw.place).and_then(|node| experiment.nodes.get(node.index()));
    let region = experiment.regions.iter().find(|(_, members)| members.contains(&client));
    let number = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    [
        Some(Value::Text(record.operation.name())),
        experiment.world.keys.get(record.key.index()).map(|key| Value::Text(key)),
        Some(Value::Text(experiment.name(client))),
        node.map(|node| Value::Text(node)),
        region.map(|(name, _)| Value::Text(name)),
        Some(Value::Text(outcome(record))),
        Some(Value::Time(record.call.0)),
        record.end.map(|end| Value::Time(end.0)),
        record.end.map(|end| Value::Time(end.0 - record.call.0)),
        saw.behind.map(|behind| Value::Truth(behind.versions > 0)),
        saw.behind.map(|behind| Value::Number(number(behind.versions))),
        saw.behind.map(|behind| Value::Time(number(behind.time))),
        Some(Value::Number(number(saw.place as u64))),
    ]
}

fn of_event<'r>(experiment: &'r Experiment, event: &'r Event) -> [Option<Value<'r>>; EVENT.len()] {
    let (mut node, mut client, mut ends, mut kind, mut office) = (None, None, None, None, None);
    let what = match &event.what {
        Happening::Call { client: own, .. } => {
            client = Some(*own);
            "call"
        }
        Happening::Return { client: own, .. } => {
            client = Some(*own);
            "return"
        }
        Happening::Sent { from, to, summary, .. } => {
            (ends, kind) = (Some((*from, *to)), Some(&*summary.kind));
            "sent"
        }
        Happening::Role { node: own, role, term, leads, .. } => {
            (node, office) = (Some(*own), Some((*role, *term, *leads)));
            "role"
        }
        Happening::Delivered { .. } => "delivered",
        Happening::Lost { .. } => "lost",
        Happening::FaultBegins { .. } => "fault-begins",
        Happening::FaultEnds { .. } => "fault-ends",
        Happening::Timer { node: own, .. } => of(*own, &mut node, "timer"),
        Happening::Appended { node: own, .. } => of(*own, &mut node, "appended"),
        Happening::Synced { node: own, .. } => of(*own, &mut node, "synced"),
        Happening::Crashed { node: own, .. } => of(*own, &mut node, "crashed"),
        Happening::Booted { node: own, .. } => of(*own, &mut node, "booted"),
        Happening::Paused { node: own } => of(*own, &mut node, "paused"),
        Happening::Resumed { node: own } => of(*own, &mut node, "resumed"),
        Happening::Applied { node: own, .. } => of(*own, &mut node, "applied"),
        Happening::Facts { node: own, .. } => of(*own, &mut node, "facts"),
        Happening::Note { node: own, .. } => of(*own, &mut node, "note"),
        Happening::Broken { node: own, .. } => of(*own, &mut node, "broken"),
        Happening::Operator { node: own, .. } => of(*own, &mut node, "operator"),
    };
    let name = |end: Endpoint| Value::Text(experiment.name(end));
    let number = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    [
        Some(Value::Text(what)),
        Some(Value::Time(number(event.time.0))),
        node.map(|node| name(Endpoint::Node(node))),
        client.map(|client| name(Endpoint::Client(client))),
        ends.map(|(from, _)| name(from)),
        ends.map(|(_, to)| name(to)),
        kind.map(Value::Text),
        office.map(|(role, ..)| Value::Text(role)),
        office.map(|(_, term, _)| Value::Number(number(term))),
        office.map(|(_, _, leads)| Value::Truth(leads)),
    ]
}

fn of<N>(own: N, node: &mut Option<N>, what: &'static str) -> &'static str {
    *node = Some(own);
    what
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of items with one field of each kind: a time, a number, a text, and one that is true or false.
    fn found(definition: &str) -> Result<Option<Observed>, String> {
        let own = Own::parse(definition)?;
        let of_operation = |took: i64, f: &'static str, stale: Option<bool>| {
            let mut fields = [const { None }; OPERATION.len()];
            let mut set = |name: &str, value| {
                let place = OPERATION.iter().position(|(known, _)| *known == name).expect("a field");
                fields[place] = Some(value);
            };
            set("took", Value::Time(took * 1_000_000));
            set("f", Value::Text(f));
            if let Some(stale) = stale {
                set("stale", Value::Truth(stale));
            }
            fields
        };
        let items = [
            of_operation(5, "read", Some(true)),
            of_operation(70, "read", Some(false)),
            of_operation(90, "write", None),
        ];
        Ok(own.observed(items.into_iter()))
    }

    #[test]
    fn a_line_makes_a_measure() {
        let times = |all: &[u64]| Ok(Some(Observed::Times(all.iter().map(|ms| ms * 1_000_000).collect())));
        let counts = |all: &[u64]| Ok(Some(Observed::Counts(all.to_vec())));
        let share = |hits, of| Ok(Some(Observed::Share { hits, of }));
        assert_eq!(found("slow = took > 50ms"), share(2, 3));
        assert_eq!(found("slow=took>50ms where f=read"), share(1, 2));
        assert_eq!(found("x = took where not f = read or took < 6ms"), times(&[5, 90]));
        assert_eq!(found("x = took - 60ms where stale or took >= 70ms and f != 'write'"), times(&[0, 10]));
        assert_eq!(found("x = stale"), share(1, 2), "a write is neither");
        assert_eq!(found("x = count where (f = write or f = read) and took > 6ms"), counts(&[2]));
        assert_eq!(found("x = count where f = cas"), counts(&[0]));
        assert_eq!(found("x = sum took"), times(&[165]));
        assert_eq!(found("x = first took where took > 6ms"), times(&[70]));
        assert_eq!(found("x = last took"), times(&[90]));
        assert_eq!(found("x = took where f = cas"), Ok(None));
        assert_eq!(found("x = count where f = took"), counts(&[0]), "behind `=` stands a word, not a field");
    }

    #[test]
    fn a_slip_is_told_at_once() {
        for (definition, why) in [
            ("slow", "expected `NAME = EXPRESSION`"),
            ("a b = took", "invalid metric name"),
            ("latency = took", "already"),
            ("x = ", "unexpected end of expression"),
            ("x = tok > 50ms", "cannot apply `>` to a string and a time\nhint: did you mean `took`?"),
            ("x = tokyo", "not numeric\nhint: the available fields are f, key"),
            ("x = took > 50ms and f", "cannot apply `and` to a boolean and a string"),
            ("x = took of reads", "expected `events` after `of`"),
            ("x = took where took", "expected a condition, found a time"),
            ("x = (took", "unclosed parenthesis"),
            ("x = took took", "unexpected `took` after the expression"),
            ("x = f = 'read", "unterminated string"),
            ("x = f = 5", "cannot compare a string with a number"),
            ("x = count of events where took > 1ms", "cannot apply `>` to a string and a time"),
        ] {
            let said = found(definition).expect_err(definition);
            assert!(said.contains(why), "{definition}: {said}");
        }
    }
}
