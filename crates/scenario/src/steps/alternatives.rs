//! Reads what a script states about other strategies than its own, and makes a variant of each.
//!
//! ```
//! let script = "A writes X=1 reaching n1\nexpect A stays open under raft\nexpect linearizable under raft";
//! let scenario = anachron_scenario::Scenario::parse(script)?;
//! let alternatives = scenario.alternatives(&scenario.variants[0].strategy);
//! assert_eq!(alternatives[0].variant.name, "raft");
//! # Ok::<(), anachron_scenario::ScenarioErrors>(())
//! ```

use anachron_environment::script::{Expectation, Script};
use serde_json::Value as Json;

use super::compile::Compiler;
use super::names::restore_case;
use super::setup;
use super::words::{LineError, Words};
use crate::{ExpectedVerdict, Scenario, Strategy, Variant};

/// The ways to end a statement about the script's own strategy without its injected bugs.
const WITHOUT_BUGS: [&str; 4] =
    ["without bug", "without bugs", "without injected bug", "without injected bugs"];

/// Another strategy about which a script makes statements.
#[derive(Clone, PartialEq, Debug)]
pub struct Alternative {
    /// The variant that runs it, with the stated verdict. No variant of the scenario has its name.
    pub variant: Variant,
    /// The script with the statements about this strategy, in addition to its own.
    pub script: Script,
    /// The index of the line that states the verdict or, without one, of the first line that names the strategy.
    pub line: usize,
}

/// The lines about one other strategy.
pub(super) struct Statements {
    /// `None` stands for the script's own strategy without its bugs.
    strategy: Option<Strategy>,
    pub(super) lines: Vec<usize>,
    /// The expected verdict, with the index of its line.
    pub(super) verdict: Option<(usize, crate::Expectation)>,
    pub(super) expectations: Vec<Expectation>,
}

/// Returns the position among the unread words at which `under STRATEGY` or `without the bug` starts.
pub(super) fn clause_position(words: &Words<'_>) -> Option<usize> {
    let rest = words.rest();
    (1..rest.len().saturating_sub(1)).find(|&position| {
        // The word may also be a name or a value, as in `returns under`.
        let count = |symbol| rest[..position].iter().filter(|word| word.is(symbol)).count();
        let is_value = rest[position - 1].is_any(&["=", "returns", "expect"])
            || rest[position + 1].is("=")
            || count("[") > count("]");
        let ends_line = |phrase: &&str| words.phrase_at(position, phrase) == Some(rest.len() - position);
        rest[position].is("under") && !is_value || WITHOUT_BUGS.iter().any(ends_line)
    })
}

impl Strategy {
    /// Reads what follows the keyword of a script's `strategy` line, such as `lamport r=2 w=2`.
    pub fn from_line(text: &str) -> Option<Self> {
        read_strategy(&mut Words::new(text).ok()?, &[]).ok()
    }
}

fn read_strategy(words: &mut Words<'_>, nodes: &[String]) -> Result<Strategy, LineError> {
    let mut fields = setup::read("strategy", words)?.into_iter();
    let name = fields.next().map(|field| field.value).unwrap_or_default();
    let mut strategy = Strategy::named(name.as_str().unwrap_or_default());
    for mut field in fields {
        let values = match &mut field.value {
            Json::Array(items) => &mut items[..],
            single => std::slice::from_mut(single),
        };
        for value in values {
            if let Json::String(text) = value {
                restore_case(text, nodes);
            }
        }
        strategy.options.insert(field.path.pop().unwrap_or_default(), field.value);
    }
    Ok(strategy)
}

impl Compiler<'_> {
    /// Removes the clause that names another strategy from the end of an `expect` line. Returns that strategy's index in
    /// `alternatives`, if there is such a clause.
    pub(super) fn read_alternative(&mut self, words: &mut Words<'_>) -> Result<Option<usize>, LineError> {
        let Some(position) = clause_position(words) else { return Ok(None) };
        let mut clause = words.split_off(position);
        let strategy = if clause.accept("under") {
            Some(read_strategy(&mut clause, self.nodes)?)
        } else if self.injects_bugs {
            None
        } else {
            return Err(clause.rest()[0]
                .error("the script injects no bug")
                .with_hint("add an `inject` line, or name a strategy with `under`"));
        };

        let index =
            self.alternatives.iter().position(|other| other.strategy == strategy).unwrap_or_else(|| {
                self.alternatives.push(Statements {
                    strategy,
                    lines: Vec::new(),
                    verdict: None,
                    expectations: Vec::new(),
                });
                self.alternatives.len() - 1
            });
        self.alternatives[index].lines.push(self.line);
        Ok(Some(index))
    }

    /// Reads the verdict or the anomaly that the alternative at an index has.
    pub(super) fn read_verdict(&mut self, index: usize, words: &mut Words<'_>) -> Result<(), LineError> {
        if self.alternatives[index].verdict.is_some() {
            return Err(words.rest()[0]
                .error("the script already has a verdict for that strategy")
                .with_hint("merge the two"));
        }
        let stated = setup::read("expect", words)?.remove(0).value;
        let verdict = if stated["verdict"] == ExpectedVerdict::Linearizable.name() {
            ExpectedVerdict::Linearizable
        } else {
            ExpectedVerdict::NotLinearizable
        };
        let anomaly = stated["anomaly"].as_str().map(str::to_owned);
        self.alternatives[index].verdict =
            Some((self.line, crate::Expectation { anomaly, ..crate::Expectation::new(verdict) }));
        Ok(())
    }
}

impl Statements {
    /// Returns the script with these statements. An outcome that they give a step replaces the one on its line.
    fn add_to(&self, own: &Script) -> Script {
        let mut script =
            Script { is_alternative: true, states_verdict: self.verdict.is_some(), ..own.clone() };
        for stated in self.expectations.iter().filter(|stated| stated.is_outcome()) {
            script.expectations.retain(|other| !(other.is_outcome() && other.step == stated.step));
        }
        script.expectations.extend(self.expectations.iter().cloned());
        super::expectations::sort(&mut script);
        script
    }
}

impl Scenario {
    /// Returns the other strategies about which a script makes statements. `own` is the strategy of its own lines.
    pub fn alternatives(&self, own: &Strategy) -> Vec<Alternative> {
        let Some(lines) = &self.steps else { return Vec::new() };
        let compiler = Compiler::run(lines.iter().map(String::as_str), &self.cluster.nodes);

        let mut alternatives: Vec<Alternative> = Vec::new();
        for statements in &compiler.alternatives {
            let (base, strategy) = match &statements.strategy {
                Some(strategy) => (&*strategy.name, strategy.clone()),
                None => ("without-bug", Strategy { weakenings: Vec::new(), ..own.clone() }),
            };
            let is_free = |name: &String| {
                let mut variants =
                    self.variants.iter().chain(alternatives.iter().map(|other| &other.variant));
                variants.all(|variant| variant.name != *name)
            };
            let mut name = base.to_owned();
            for number in 2.. {
                if is_free(&name) {
                    break;
                }
                name = format!("{base}-{number}");
            }

            let mut variant = Variant { seed: self.variants[0].seed, ..Variant::new(&name, strategy) };
            let mut line = statements.lines[0];
            if let Some(verdict) = statements.verdict.clone() {
                (line, variant.expect) = verdict;
            }
            alternatives.push(Alternative { variant, script: statements.add_to(&compiler.script), line });
        }
        alternatives
    }
}
