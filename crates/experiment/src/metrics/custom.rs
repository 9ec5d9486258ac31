//! Custom metrics, each defined in one line: `slow-reads = took > 50ms where f = read`.
//!
//! ```text
//! NAME = VALUE                   per operation; a boolean gives a proportion, a time or number a distribution
//! NAME = VALUE of events         per event, as written by `--trace`
//! NAME = VALUE where CONDITION   only for the items that satisfy the condition
//! NAME = count where CONDITION   one value per run; also `sum VALUE`, `first VALUE` and `last VALUE`
//! ```

pub(super) mod events;
mod literals;

use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{Diagnostic, Endpoint, NodeId};

use super::clients::{OperationSet, outcome_name};
use super::observed::{MeasuredOperation, Observed};
use super::{MetricValue, table};
use crate::Experiment;
use crate::measurement::expression::{Expression, Field, Kind, Parser, Value, tokenize};
use crate::measurement::{Aggregation, CustomMetric};

const AGGREGATIONS: [(&str, Aggregation); 4] = [
    ("count", Aggregation::Count),
    ("sum", Aggregation::Sum),
    ("first", Aggregation::First),
    ("last", Aggregation::Last),
];

/// The fields of an operation, in the order that [`operation_fields`] returns them.
const OPERATION_FIELDS: [Field; 14] = [
    ("f", Kind::Text),
    ("key", Kind::Text),
    ("client", Kind::Text),
    ("node", Kind::Text),
    ("region", Kind::Text),
    ("outcome", Kind::Text),
    ("call", Kind::Time),
    ("end", Kind::Time),
    ("took", Kind::Time),
    ("stale", Kind::Bool),
    ("versions-behind", Kind::Number),
    ("time-behind", Kind::Time),
    ("place", Kind::Number),
    ("arrival", Kind::Time),
];

/// The fields of an event, in the order that [`event_fields`] returns them.
const EVENT_FIELDS: [Field; 10] = [
    ("what", Kind::Text),
    ("at", Kind::Time),
    ("node", Kind::Text),
    ("client", Kind::Text),
    ("from", Kind::Text),
    ("to", Kind::Text),
    ("type", Kind::Text),
    ("role", Kind::Text),
    ("term", Kind::Number),
    ("leads", Kind::Bool),
];

impl CustomMetric {
    /// Parses a definition.
    ///
    /// # Errors
    /// Returns a message if the name is invalid or already in use, or if the expression has a syntax or type
    /// error.
    pub fn parse(text: &str) -> Result<Self, Diagnostic> {
        let (name, rest) =
            text.split_once('=').ok_or("expected `NAME = EXPRESSION`, for example `slow = took > 50ms`")?;
        let name = name.trim();
        let is_name_char = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if name.is_empty() || !name.chars().all(is_name_char) {
            return Err(Diagnostic::new(format!("invalid metric name `{name}`"))
                .with_hint("use only letters, digits, `-` and `_`"));
        }
        if table::is_reserved(name) {
            return Err(format!("metric `{name}` already exists").into());
        }
        let tokens = tokenize(rest)?;
        let uses_events = tokens.windows(2).any(|pair| pair == ["of", "events"]);
        let fields: &[Field] = if uses_events { &EVENT_FIELDS } else { &OPERATION_FIELDS };
        let mut parser = Parser { tokens: &tokens, fields };
        let aggregation = AGGREGATIONS
            .iter()
            .find(|(keyword, _)| parser.eat(keyword))
            .map_or(Aggregation::None, |(_, aggregation)| *aggregation);
        let (value, kind) = if aggregation == Aggregation::Count {
            (Expression::Number(1), Kind::Number)
        } else {
            parser.expression()?
        };
        if kind == Kind::Text || aggregation == Aggregation::Sum && kind == Kind::Bool {
            let field_names: Vec<&str> = fields.iter().map(|(name, _)| *name).collect();
            return Err(Diagnostic::new("the expression is not numeric")
                .with_hint(format!("the available fields are {}", field_names.join(", "))));
        }
        if parser.eat("of") && !parser.eat("events") {
            return Err(
                Diagnostic::new("expected `events` after `of`").with_hint("omit `of` to measure operations")
            );
        }
        let condition = parser.eat("where").then(|| parser.condition()).transpose()?;
        match parser.tokens.first() {
            Some(token) => Err(format!("unexpected `{token}` after the expression").into()),
            None => Ok(Self {
                text: text.to_owned(),
                name: name.to_owned(),
                of_events: uses_events,
                aggregation,
                value,
                kind,
                condition,
            }),
        }
    }

    /// Returns the name of the statistic to report by default. For a numeric metric with one value per run, this
    /// is `NAME.mean`. Otherwise it is `NAME`, which selects all of the metric's statistics.
    pub fn default_statistic(&self) -> String {
        let is_single_value = self.aggregation != Aggregation::None && self.kind != Kind::Bool;
        if is_single_value { format!("{}.mean", self.name) } else { self.name.clone() }
    }

    pub(super) fn is_distribution(&self) -> bool {
        self.kind != Kind::Bool
    }

    /// Evaluates the metric over a set of operations.
    pub(super) fn measure(&self, set: &OperationSet<'_>) -> Option<MetricValue> {
        let mut accumulator = Accumulator::new(self);
        for operation in set.operations.iter().filter(|operation| !operation.is_abandoned) {
            accumulator.add(&operation_fields(set.run, operation));
        }
        accumulator.finish()
    }
}

/// The value of a metric over the items so far.
struct Accumulator<'m> {
    metric: &'m CustomMetric,
    /// The aggregate, or the number of true values.
    total: i64,
    count: u64,
    /// Empty unless the metric is a distribution over the items.
    values: Vec<i64>,
}

impl<'m> Accumulator<'m> {
    fn new(metric: &'m CustomMetric) -> Self {
        Self { metric, total: 0, count: 0, values: Vec::new() }
    }

    fn add(&mut self, fields: &[Option<Value<'_>>]) {
        if self.metric.condition.as_ref().is_some_and(|condition| !condition.holds(fields)) {
            return;
        }
        let value = match self.metric.value.evaluate(fields) {
            Some(Value::Bool(flag)) => i64::from(flag),
            Some(Value::Time(number) | Value::Number(number)) => number,
            Some(Value::Text(_)) | None => return,
        };
        match self.metric.aggregation {
            Aggregation::None if self.metric.is_distribution() => self.values.push(value),
            Aggregation::None | Aggregation::Count | Aggregation::Sum => {
                self.total = self.total.saturating_add(value);
            }
            Aggregation::First if self.count > 0 => {}
            Aggregation::First | Aggregation::Last => self.total = value,
        }
        self.count += 1;
    }

    fn finish(mut self) -> Option<MetricValue> {
        if self.count == 0 && !matches!(self.metric.aggregation, Aggregation::Count | Aggregation::Sum) {
            return None;
        }
        if self.metric.aggregation != Aggregation::None {
            self.values.push(self.total);
            self.count = 1;
        }

        let Ok(values) = self.values.into_iter().map(u64::try_from).collect() else {
            return Some(MetricValue::Negative);
        };
        Some(match self.metric.kind {
            Kind::Bool => MetricValue::Share { hits: self.total.unsigned_abs(), of: self.count },
            Kind::Time => MetricValue::Times(values),
            Kind::Number | Kind::Text => MetricValue::Counts(values),
        })
    }
}

fn operation_fields<'r>(
    run: &Observed<'r>,
    operation: &MeasuredOperation<'_>,
) -> [Option<Value<'r>>; OPERATION_FIELDS.len()] {
    let experiment = run.experiment;
    let staleness = run.staleness(operation);
    let record = operation.record;
    let client = Endpoint::Client(record.client);
    let node = operation.node.and_then(|node| experiment.nodes.get(node.index()));
    let region = experiment.regions.iter().find(|(_, members)| members.contains(&client));

    [
        Some(Value::Text(record.operation.name())),
        experiment.world.keys.get(record.key.index()).map(|key| Value::Text(key)),
        Some(Value::Text(experiment.endpoint_name(client))),
        node.map(|node| Value::Text(node)),
        region.map(|(name, _)| Value::Text(name)),
        Some(Value::Text(outcome_name(record))),
        Some(Value::Time(record.call.0)),
        record.end.map(|end| Value::Time(end.0)),
        operation.latency().map(|latency| Value::Time(number(latency))),
        staleness.map(|staleness| Value::Bool(staleness.versions > 0)),
        staleness.map(|staleness| Value::Number(number(staleness.versions))),
        staleness.map(|staleness| Value::Time(number(staleness.time))),
        Some(Value::Number(number(operation.index as u64))),
        Some(Value::Time(number(operation.arrival))),
    ]
}

fn event_fields<'r>(experiment: &'r Experiment, event: &'r Event) -> [Option<Value<'r>>; EVENT_FIELDS.len()] {
    let node = |node: &NodeId| Some(Endpoint::Node(*node));
    let (what, subject) = match &event.what {
        EventKind::Call { client, .. } => ("call", Some(Endpoint::Client(*client))),
        EventKind::Return { client, .. } => ("return", Some(Endpoint::Client(*client))),
        EventKind::Sent { .. } => ("sent", None),
        EventKind::Delivered { .. } => ("delivered", None),
        EventKind::Lost { .. } => ("lost", None),
        EventKind::FaultBegins { .. } => ("fault-begins", None),
        EventKind::FaultEnds { .. } => ("fault-ends", None),
        EventKind::Role { node: id, .. } => ("role", node(id)),
        EventKind::Timer { node: id, .. } => ("timer", node(id)),
        EventKind::Appended { node: id, .. } => ("appended", node(id)),
        EventKind::Synced { node: id, .. } => ("synced", node(id)),
        EventKind::Crashed { node: id, .. } => ("crashed", node(id)),
        EventKind::Booted { node: id, .. } => ("booted", node(id)),
        EventKind::Paused { node: id } => ("paused", node(id)),
        EventKind::Resumed { node: id } => ("resumed", node(id)),
        EventKind::Applied { node: id, .. } => ("applied", node(id)),
        EventKind::Facts { node: id, .. } => ("facts", node(id)),
        EventKind::StepFact { node: id, .. } => ("step-fact", node(id)),
        EventKind::Note { node: id, .. } => ("note", node(id)),
        EventKind::Broken { node: id, .. } => ("broken", node(id)),
        EventKind::Operator { node: id, .. } => ("operator", node(id)),
    };
    let name = |endpoint: Endpoint| Value::Text(experiment.endpoint_name(endpoint));
    let [from, to, message_type] = match &event.what {
        EventKind::Sent { from, to, summary, .. } => {
            [name(*from), name(*to), Value::Text(&summary.kind)].map(Some)
        }
        _ => [None, None, None],
    };
    let [role, term, leads] = match event.what {
        EventKind::Role { role, term, leads, .. } => {
            [Value::Text(role), Value::Number(number(term)), Value::Bool(leads)].map(Some)
        }
        _ => [None, None, None],
    };
    let node = subject.filter(|subject| matches!(subject, Endpoint::Node(_))).map(name);
    let client = subject.filter(|subject| matches!(subject, Endpoint::Client(_))).map(name);
    let at = Value::Time(number(event.time.0));
    [Some(Value::Text(what)), Some(at), node, client, from, to, message_type, role, term, leads]
}

fn number(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Evaluates a definition over two reads and a write.
    fn evaluate_definition(definition: &str) -> Result<Option<MetricValue>, String> {
        let metric = CustomMetric::parse(definition).map_err(|error| error.to_string())?;
        let operation = |took: i64, f: &'static str, stale: Option<bool>| {
            let mut fields = [const { None }; OPERATION_FIELDS.len()];
            let mut set = |name: &str, value| {
                let index =
                    OPERATION_FIELDS.iter().position(|(field, _)| *field == name).expect("the field exists");
                fields[index] = Some(value);
            };
            set("took", Value::Time(took * 1_000_000));
            set("f", Value::Text(f));
            if let Some(stale) = stale {
                set("stale", Value::Bool(stale));
            }
            fields
        };
        let items = [
            operation(5, "read", Some(true)),
            operation(70, "read", Some(false)),
            operation(90, "write", None),
        ];
        let mut accumulator = Accumulator::new(&metric);
        for fields in &items {
            accumulator.add(fields);
        }
        Ok(accumulator.finish())
    }

    #[test]
    fn evaluates_definitions() {
        let times =
            |values: &[u64]| Ok(Some(MetricValue::Times(values.iter().map(|ms| ms * 1_000_000).collect())));
        let counts = |values: &[u64]| Ok(Some(MetricValue::Counts(values.to_vec())));
        let proportion = |hits, total| Ok(Some(MetricValue::Share { hits, of: total }));
        assert_eq!(evaluate_definition("slow = took > 50ms"), proportion(2, 3));
        assert_eq!(evaluate_definition("slow=took>50ms where f=read"), proportion(1, 2));
        assert_eq!(evaluate_definition("x=took+5ms"), times(&[10, 75, 95]));
        assert_eq!(evaluate_definition("x = took where not f = read or took < 6ms"), times(&[5, 90]));
        assert_eq!(
            evaluate_definition("x = took - 5ms where stale or took >= 70ms and f != 'write'"),
            times(&[0, 65])
        );
        assert_eq!(evaluate_definition("x = took - 60ms"), Ok(Some(MetricValue::Negative)));
        assert_eq!(evaluate_definition("x = sum took - 60ms"), Ok(Some(MetricValue::Negative)));
        assert_eq!(evaluate_definition("x = sum took - 50ms"), times(&[15]), "a term may be negative");
        assert_eq!(evaluate_definition("x = last took - 60ms"), times(&[30]));
        assert_eq!(evaluate_definition("x = stale"), proportion(1, 2), "a write has no staleness");
        assert_eq!(evaluate_definition("x = took where stale = false"), times(&[70]));
        assert_eq!(evaluate_definition("x = took where true = stale"), times(&[5]));
        assert_eq!(evaluate_definition("x = count where f = true"), counts(&[0]));
        assert_eq!(
            evaluate_definition("x = count where (f = write or f = read) and took > 6ms"),
            counts(&[2])
        );
        assert_eq!(evaluate_definition("x = count where f = cas"), counts(&[0]));
        assert_eq!(evaluate_definition("x = sum took"), times(&[165]));
        assert_eq!(evaluate_definition("x = first took where took > 6ms"), times(&[70]));
        assert_eq!(evaluate_definition("x = last took"), times(&[90]));
        assert_eq!(evaluate_definition("x = took where f = cas"), Ok(None));
        assert_eq!(
            evaluate_definition("x = count where f = took"),
            counts(&[0]),
            "a string is compared with a literal, not a field"
        );
    }

    #[test]
    fn rejects_invalid_definitions() {
        for (definition, expected) in [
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
            let message = evaluate_definition(definition).expect_err(definition);
            assert!(message.contains(expected), "{definition}: {message}");
        }
    }
}
