//! `anachron explain`: explains an anomaly, glossary term, invariant or scenario.

use std::ffi::OsStr;

use anachron::Diagnostic;
use anachron::scenarios::{self, built_in_ids, built_in_sources, did_you_mean};
use anachron::strategy::StrategyEntry;
use anachron_explain::{Error, ScenarioPage, Topic, TopicIndex, catalogue_markdown};

use crate::args::{ExplainArgs, Format};
use crate::exit::{CliError, Exit};
use crate::interrupt::INTERRUPTED;
use crate::output::Output;
use crate::source::{self, backticked};

/// Explains a topic, which may consist of several arguments.
pub(crate) fn explain(args: &ExplainArgs, output: &mut Output) -> Result<Exit, CliError> {
    let name = &args.topic.join(OsStr::new(" "));
    if args.topic.is_empty() && args.markdown {
        let sources = built_in_sources()?;
        let pages = sources.iter().map(|source| ScenarioPage::for_markdown(source, &INTERRUPTED));
        let pages = pages.collect::<Result<Vec<_>, _>>()?;
        match output.format {
            Format::Human => output.verbatim(&catalogue_markdown(&pages))?,
            Format::Jsonl => pages.iter().try_for_each(|page| output.print(page))?,
        }
    } else if args.topic.is_empty() {
        output.print(&TopicIndex)?;
        output.advice(
            "Run `anachron explain <TOPIC>` for any of these, or for a scenario from `anachron list`.",
        )?;
    } else if let Some(topic) = name.to_str().and_then(Topic::find) {
        output.print(&topic)?;
    } else {
        let source = match source::open(name, output) {
            Err(scenarios::Error::NotFound { .. }) => return Err(unknown_topic(name)),
            source => source?,
        };
        output.notify_all(source::option_notice(source.variant(None)?));
        match (args.markdown, output.format) {
            (true, Format::Human) => {
                output.verbatim(&ScenarioPage::for_markdown(&source, &INTERRUPTED)?.markdown())?;
            }
            _ => output.print(&ScenarioPage::new(&source, output.style, &INTERRUPTED)?)?,
        }
    }
    Ok(Exit::Success)
}

fn unknown_topic(name: &OsStr) -> CliError {
    let has_mode = |entry: &&StrategyEntry| entry.modes.iter().any(|mode| name == mode.name);
    let strategies = crate::strategies();
    let hint = match strategies.iter().find(|entry| name == entry.name).or(strategies.iter().find(has_mode)) {
        Some(entry) if name != entry.name => {
            Some(format!("that is a mode of `{0}`; try `anachron list --strategies {0}`", entry.name))
        }
        Some(entry) => Some(format!("`{0}` is a strategy; try `anachron list --strategies {0}`", entry.name)),
        None => did_you_mean(&name.to_string_lossy(), &[built_in_ids(), Topic::names().collect()].concat()),
    };
    CliError::usage(Diagnostic::new(format!("unknown topic {}", backticked(name))).with_hints(hint))
        .with_hint("run `anachron explain` to list terms, or `anachron list` for scenarios")
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Scenario(error) => error.into(),
            Error::Interrupted => {
                Self::Message(Exit::Interrupted, "interrupted: no files were written".into())
            }
        }
    }
}
