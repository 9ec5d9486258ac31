//! Renders the runs and histories that a page mentions as interactive figures.

use std::sync::atomic::AtomicBool;

use anachron_checker::explain::explain_first;
use anachron_checker::{CheckOptions, Model};
use anachron_experiment::check::{Limits, check_history};
use anachron_formats::{Format, parse};
use anachron_loader::{Change, Source};
use anachron_page::{Page, View};
use anachron_report::ReportInput;
use anachron_sorted::SortedMap;
use anachron_vocabulary::Value;

use super::markdown::{escape, escape_attribute};
use super::{DOWNLOADS, Error, Site, title, with_run};

/// Renders figures, and caches them by scenario and selected variant.
pub(super) struct Figures<'a> {
    site: &'a Site,
    interrupted: &'a AtomicBool,
    cache: SortedMap<(String, Option<String>), String>,
}

impl<'a> Figures<'a> {
    pub(super) fn new(site: &'a Site, interrupted: &'a AtomicBool) -> Self {
        Self { site, interrupted, cache: SortedMap::new() }
    }

    /// Returns the figures for a console block's commands, followed by the block's text in a collapsed section.
    /// Returns `None` if no command has a figure.
    pub(super) fn for_console(&mut self, console: &str) -> Result<Option<String>, Error> {
        let (site, interrupted) = (self.site, self.interrupted);
        let mut run =
            |id, variant| site.scenario(id).map(|source| self.for_scenario(source, variant)).transpose();
        let mut html = String::new();
        for command in console.lines().filter_map(|line| line.strip_prefix("$ anachron ")) {
            let arguments: Vec<&str> =
                command.split_whitespace().filter(|&argument| argument != "-v").collect();
            html.extend(match arguments[..] {
                ["run", id] => run(id, None)?,
                ["run", id, "--variant", variant] => run(id, Some(variant))?,
                ["run", id, "--set", assignment] => {
                    let run = site.scenario(id).zip(assignment.split_once('='));
                    run.map(|(source, (path, value))| changed_figure(source, path, value, interrupted))
                        .transpose()?
                }
                ["check", file, "--model", model] => history_figure(file, model, None),
                ["check", file, "--model", model, "--initial", initial] => {
                    history_figure(file, model, Some(initial))
                }
                _ => None,
            });
        }
        let text = escape(console);
        Ok((!html.is_empty()).then(|| {
            format!(
                "<div class=\"figure\">{html}<details><summary>Terminal output</summary><pre><code>{text}</code></pre></details></div>\n"
            )
        }))
    }

    /// Returns a scenario's figure, wrapped in an element that identifies the scenario.
    pub(super) fn for_scenario(&mut self, source: &Source, variant: Option<&str>) -> Result<String, Error> {
        let id = &source.scenario.id;
        let key = (id.clone(), variant.map(str::to_owned));
        if let Some(html) = self.cache.get(&key) {
            return Ok(html.clone());
        }
        let (title, figure) =
            (escape_attribute(title(source)), scenario_figure(source, variant, self.interrupted)?);
        let html = format!("<div class=\"told\" data-story=\"{id}\" data-title=\"{title}\">{figure}</div>\n");
        self.cache.insert(key, html.clone());
        Ok(html)
    }
}

/// Renders a run of every variant, with `variant` selected.
pub(super) fn scenario_figure(
    source: &Source,
    variant: Option<&str>,
    interrupted: &AtomicBool,
) -> Result<String, Error> {
    with_run(source, variant, interrupted, |report| {
        let html = report.html()?;
        Ok(capture(|out| html.write_figure(out)))
    })
    .map_err(Error::from)
}

/// Renders a scenario with one setting changed. The first variant's own title and result do not describe that run.
fn changed_figure(
    source: &Source,
    path: &str,
    value: &str,
    interrupted: &AtomicBool,
) -> Result<String, Error> {
    let mut source = source.with_changes(&[Change::new(path, value)], &[])?;
    let (variant, setting) = (&mut source.scenario.variants[0], path.rsplit('.').next().unwrap_or(path));
    variant.title = format!("The previous run with {setting} = {value}");
    variant.result = Some(format!("This run differs from the previous one only in the setting {setting}."));
    Ok(format!("<div class=\"told\">{}</div>\n", scenario_figure(&source, None, interrupted)?))
}

/// Checks and renders a history file. Returns `None` if it is not one of the course's downloads, or if the model is
/// unknown.
fn history_figure(file: &str, model: &str, initial: Option<&str>) -> Option<String> {
    let initial_value =
        initial.map_or(Value::Null, |text| text.parse().map_or_else(|_| Value::from(text), Value::Integer));
    let (_, text) = DOWNLOADS.iter().find(|(path, _)| file.strip_prefix("docs/") == Some(path))?;
    let model = Model::from_name(model)?;
    let (history, options) = (
        &parse(text.as_bytes(), Some(Format::JsonLines)).expect(file).history,
        &CheckOptions::new(model).initial(initial_value),
    );
    let verdict = &check_history(history, options, Limits::default(), &AtomicBool::new(false)).expect(file);
    let explanation = explain_first(history, options, verdict);
    let name = file.rsplit('/').next().unwrap_or(file);
    let view = View {
        name: name.to_owned(),
        title: name.to_owned(),
        summary: String::new(),
        telling: ReportInput {
            history,
            events: &[],
            nodes: &[],
            judgement: verdict,
            options,
            explanation: explanation.as_ref(),
            responses: None,
            run_failures: &[],
        },
        unanswered: Vec::new(),
        command: check_command(name, model, initial),
        run: None,
        ruling: None,
        invariant_titles: &[],
    };
    let source = Some(anachron_page::Source::History { history, options });
    let page = Page { title: name.to_owned(), views: vec![view], open: 0, source };
    Some(format!("<div class=\"told\">{}</div>\n", capture(|out| page.write_figure(&[], out))))
}

/// Returns the command that reproduces a history figure's verdict.
fn check_command(file: &str, model: Model, initial: Option<&str>) -> String {
    let initial = initial.map(|text| format!(" --initial {text}")).unwrap_or_default();
    format!("anachron check {file} --model {model}{initial}")
}

fn capture(write: impl FnOnce(&mut Vec<u8>) -> std::io::Result<()>) -> String {
    let mut html = Vec::new();
    write(&mut html).expect("writing to a Vec cannot fail");
    String::from_utf8(html).expect("HTML is UTF-8")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn run_with_a_changed_setting_has_a_figure() {
        let (site, interrupted) = (Site::new().expect("valid scenarios"), AtomicBool::new(false));
        let console =
            "$ anachron run deposed-leader-reads --set variants.0.strategy.options.reads=read-index";
        let html = Figures::new(&site, &interrupted).for_console(console).expect("the scenario runs");
        assert!(html.is_some_and(|html| html.contains("class=\"told\"")));
    }

    #[test]
    fn command_includes_the_initial_value() {
        let command = |initial| check_command("h.jsonl", Model::Register, initial);
        assert_eq!(command(Some("0")), "anachron check h.jsonl --model register --initial 0");
        assert_eq!(command(None), "anachron check h.jsonl --model register");
    }
}
