//! Rejects comparisons with a string that a field can never have, which would silently count nothing.

use anachron_sim::OperationKind;
use anachron_strategies::did_you_mean;
use anachron_vocabulary::Diagnostic;

use super::{CustomMetric, EVENT_FIELDS, OPERATION_FIELDS};
use crate::Experiment;
use crate::measurement::expression::{Expression, Operator};
use crate::metrics::clients::OUTCOMES;

const EVENTS: &str = "call return sent delivered lost timer appended synced crashed booted paused resumed role applied \
                      facts step-fact note broken fault-begins fault-ends operator";

/// The number of values that an error lists.
const MAX_LISTED: usize = 20;

/// Returns the values of a field, or `None` if the strategy chooses them.
fn values<'e>(field: &str, experiment: &'e Experiment) -> Option<Vec<&'e str>> {
    let nodes = experiment.nodes.iter().map(String::as_str);
    let clients = experiment.world.clients.iter().map(|client| &*client.name);
    Some(match field {
        "f" => OperationKind::ALL.map(OperationKind::name).into(),
        "outcome" => OUTCOMES.into(),
        "what" => EVENTS.split(' ').collect(),
        "key" => experiment.world.keys.iter().map(String::as_str).collect(),
        "region" => experiment.regions.keys().map(String::as_str).collect(),
        "node" => nodes.collect(),
        "client" => clients.collect(),
        "from" | "to" => nodes.chain(clients).collect(),
        _ => return None,
    })
}

impl CustomMetric {
    /// Returns an error if the definition compares a field with a string that it has in none of the experiments.
    pub fn literal_error(&self, experiments: &[&Experiment]) -> Option<Diagnostic> {
        let problem =
            self.condition.iter().chain([&self.value]).find_map(|part| self.problem(part, experiments))?;
        Some(problem.within(format_args!("invalid metric `{}`", self.name)))
    }

    fn problem(&self, expression: &Expression, experiments: &[&Experiment]) -> Option<Diagnostic> {
        let (operator, left, right) = match expression {
            Expression::Not(operand) => return self.problem(operand, experiments),
            Expression::Binary(operator, left, right) => (operator, &**left, &**right),
            _ => return None,
        };
        let fields = if self.of_events { &EVENT_FIELDS[..] } else { &OPERATION_FIELDS };
        match (operator, left, right) {
            (_, Expression::Text(word), Expression::Text(_)) => {
                Some(unknown("field", word, &fields.iter().map(|(name, _)| *name).collect::<Vec<_>>()))
            }
            // The clients that probe for liveness have an empty name.
            (Operator::Equal | Operator::NotEqual, Expression::Field(index), Expression::Text(word))
                if !word.is_empty() =>
            {
                let (field, _) = fields[*index];
                let mut valid = Vec::new();
                for experiment in experiments {
                    valid = values(field, experiment).filter(|valid| !valid.contains(&&**word))?;
                }
                Some(unknown(&format!("`{field}` value"), word, &valid))
            }
            _ => self.problem(left, experiments).or_else(|| self.problem(right, experiments)),
        }
    }
}

fn unknown(noun: &str, word: &str, valid: &[&str]) -> Diagnostic {
    let choices = match valid.len() {
        0 => "the scenario has none".to_owned(),
        1..=MAX_LISTED => format!("the valid ones are {}", valid.join(", ")),
        count => {
            format!("the valid ones are {} and {} more", valid[..MAX_LISTED].join(", "), count - MAX_LISTED)
        }
    };
    Diagnostic::new(format!("unknown {noun} `{word}`"))
        .with_hints(did_you_mean(word, valid.iter().copied()))
        .with_hint(choices)
}
