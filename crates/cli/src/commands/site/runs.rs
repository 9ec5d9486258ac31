//! The runs and histories that a page's commands name, as live figures.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron_checker::explain::explain_first;
use anachron_checker::{CheckOptions, Model};
use anachron_experiment::judge::{Limits, judge};
use anachron_history::{Format, parse};
use anachron_page::{Page, Source as Changeable, View};
use anachron_report::{Style, Telling};
use anachron_vocabulary::Value;

use super::super::page;
use super::markdown::escaped;
use super::{DATA, Shelf, scenario_title};
use crate::exit::Failure;
use crate::source::{self, Source};

pub(super) struct Runs<'s> {
    shelf: &'s Shelf,
    known: BTreeMap<(String, String), String>,
}

impl<'s> Runs<'s> {
    pub(super) fn new(shelf: &'s Shelf) -> Self {
        Self { shelf, known: BTreeMap::new() }
    }

    /// What stands in place of a console: its runs, live, and the text folded behind them. Nothing for other commands.
    pub(super) fn of_commands(&mut self, console: &str) -> Result<Option<String>, Failure> {
        let mut figures = String::new();
        for command in console.lines().filter_map(|line| line.strip_prefix("$ anachron ")) {
            let words: Vec<&str> = command.split_whitespace().filter(|&word| word != "-v").collect();
            match words.as_slice() {
                ["run", id] => figures += &self.named(id, None)?,
                ["run", id, "--variant", variant] => figures += &self.named(id, Some(variant))?,
                ["check", file, "--model", model] => figures += &history(file, model, Value::Null)?,
                ["check", file, "--model", model, "--initial", initial] => {
                    let initial = initial.parse().map_or_else(|_| Value::from(*initial), Value::Integer);
                    figures += &history(file, model, initial)?;
                }
                _ => {}
            }
        }
        if figures.is_empty() {
            return Ok(None);
        }
        let text = escaped(console);
        Ok(Some(format!(
            "{figures}<details><summary>Terminal output</summary><pre><code>{text}</code></pre></details>\n"
        )))
    }

    fn named(&mut self, id: &str, variant: Option<&str>) -> Result<String, Failure> {
        let stories = &self.shelf.stories;
        let story = stories.iter().find(|story| story.scenario.id == id);
        story.map_or_else(|| Ok(String::new()), |story| self.story(story, variant))
    }

    /// A story's runs, with one of them open.
    pub(super) fn story(&mut self, source: &Source, variant: Option<&str>) -> Result<String, Failure> {
        let id = &source.scenario.id;
        let key = (id.clone(), variant.unwrap_or_default().to_owned());
        if let Some(known) = self.known.get(&key) {
            return Ok(known.clone());
        }
        let figure = figure(source, variant)?;
        let title = escaped(scenario_title(source));
        let told = format!("<div class=\"told\" data-story=\"{id}\" data-title=\"{title}\">{figure}</div>\n");
        self.known.insert(key, told.clone());
        Ok(told)
    }
}

/// A story's runs alone.
pub(super) fn figure(source: &Source, variant: Option<&str>) -> Result<String, Failure> {
    let open = source::variant(&source.scenario, variant, Style::default())?;
    let mut figure = Vec::new();
    page::figure(source, open, Limits::default(), &mut figure)?;
    Ok(String::from_utf8(figure).expect("a page is text"))
}

/// A history of the course, judged: nothing if it is none of the course's.
fn history(file: &str, model: &str, initial: Value) -> Result<String, Failure> {
    let known = file.strip_prefix("docs/").and_then(|name| DATA.iter().find(|(known, _)| *known == name));
    let (Some((_, text)), Some(model)) = (known, Model::from_name(model)) else { return Ok(String::new()) };
    let wrong = |error: &dyn std::fmt::Display| Failure::internal(format_args!("{file}: {error}"));
    let history = parse(text.as_bytes(), Some(Format::JsonLines)).map_err(|error| wrong(&error))?.history;
    let options = CheckOptions::new(model).initial(initial);
    let judgement = judge(&history, &options, Limits::default(), &AtomicBool::new(false));
    let judgement = judgement.map_err(|error| wrong(&error))?;
    let explanation = explain_first(&history, &options, &judgement);
    let telling = Telling {
        history: &history,
        events: &[],
        nodes: &[],
        judgement: &judgement,
        options: &options,
        explanation: explanation.as_ref(),
        beside: &[],
    };
    let name = file.rsplit('/').next().unwrap_or(file).to_owned();
    let view = View {
        name: name.clone(),
        title: name.clone(),
        summary: String::new(),
        telling,
        unanswered: Vec::new(),
        command: format!("anachron check {name} --model {model}"),
        run: None,
        ruling: None,
    };
    let source = Some(Changeable::History { history: &history, options: &options });
    let mut figure = Vec::new();
    let page = Page { title: name, views: vec![view], open: 0, source };
    page.write_figure(&mut figure).expect("a vector takes everything");
    let figure = String::from_utf8(figure).expect("a page is text");
    Ok(format!("<div class=\"told\">{figure}</div>\n"))
}
