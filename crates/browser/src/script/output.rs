//! Renders the run of a saved script: its verdict, its text, its figure and its slides.

use anachron_analysis::{ScenarioRun, node_names, tested_cause, views};
use anachron_checker::VerdictKind;
use anachron_page::data::violation_headline;
use anachron_page::{Coverage, Page, View};
use anachron_report::notice::Level;
use anachron_report::script::{qualification, steps_text};
use anachron_report::text::paragraph;
use anachron_report::{NodeName, Style};
use anachron_run_output::{Comparison, notices, script_cause_text};
use anachron_strategies::built_in_strategies;

use super::runs::ScriptRun;
use super::saved::SavedScript;

/// What the page shows of a run.
pub(super) struct Output<'a> {
    pub(super) verdict: String,
    /// What each step did, the cause of a violation, and the difference that another strategy makes.
    pub(super) text: String,
    /// Whether the script states something that the run has disproved.
    pub(super) has_false_statement: bool,
    run: ScenarioRun<'a>,
    nodes: Vec<NodeName>,
    coverage: Coverage,
}

impl<'a> Output<'a> {
    pub(super) fn new(saved: &'a SavedScript, style: Style) -> Self {
        let shown = &saved.run;
        let run = shown.finished.scenario_run();
        let nodes = node_names(&run.scenario.cluster);
        let view = view(&run, &nodes);
        let mut coverage = views::coverage(&run);
        coverage.cause = tested_cause(&run, &view.telling, shown.experiment(), true, Style::default());

        let accounts = shown.accounts(style);
        let captions = shown.captions();
        let mut figure = views::script_figure(&run, &shown.script, &accounts, &captions);
        figure.source = saved.source.clone();
        coverage.script = Some(figure);

        // The explanation has the false statements, and the account has the other warnings.
        let disproved = false_statements(shown);
        let observed = shown.coverage();
        let mut warnings = observed.warnings();
        for difference in observed.step_warnings().filter(|warning| warning.difference.is_some()) {
            warnings.retain(|warning| *warning != difference.describe());
        }
        let notices = warnings.iter().map(|warning| notices::of_coverage(observed, warning, Level::Warning));
        coverage.account.notices.extend(notices);

        let has_passed = run.trial.verdict_kind() == VerdictKind::Linearizable && !shown.is_violation();
        let (mut verdict, finding) = verdict(shown, &view, !disproved.is_empty());
        if has_passed {
            verdict += &coverage.account.warning_clause();
        }

        // The stage has little room, so the script's own lesson takes the place of the comparison there.
        let comparison = comparison(saved, style);
        let caveat = if has_passed { unkept_promise(shown) } else { String::new() };
        let difference = if saved.has_lesson { String::new() } else { comparison.replace('\n', " ") };
        // The figure takes its caption from the paragraph that starts with the verdict.
        coverage.text = format!("{verdict}\n  {finding} {} {difference} {caveat}\n", disproved.join(" "));

        let mut text =
            steps_text(&accounts, style) + &script_cause_text(&shown.script, coverage.cause.as_ref(), style);
        let sentences = disproved.iter().chain([&caveat]).filter(|sentence| !sentence.is_empty());
        let remarks =
            comparison + &sentences.map(|sentence| paragraph("", sentence, style)).collect::<String>();
        if !remarks.is_empty() {
            text = format!("{text}\n{remarks}");
        }
        Self { verdict, text, has_false_statement: !disproved.is_empty(), run, nodes, coverage }
    }

    fn page(&self) -> Page<'_> {
        let title = self.run.scenario.title.clone();
        Page { title, views: vec![view(&self.run, &self.nodes)], open: 0, source: None }
    }

    /// Returns the HTML fragment that has the data of the stage.
    pub(super) fn figure(&self) -> Result<String, String> {
        let mut figure = Vec::new();
        let coverage = std::slice::from_ref(&self.coverage);
        self.page().write_figure(coverage, &mut figure).map_err(|error| error.to_string())?;
        Ok(String::from_utf8_lossy(&figure).into_owned())
    }

    pub(super) fn slides(&self) -> Vec<String> {
        self.page().slides(std::slice::from_ref(&self.coverage))
    }
}

fn view<'a>(run: &ScenarioRun<'a>, nodes: &'a [NodeName]) -> View<'a> {
    View { summary: String::new(), ..views::view(run, nodes, run.unanswered().clients, String::new()) }
}

/// Returns a sentence for each statement of the script that does not hold.
fn false_statements(shown: &ScriptRun) -> Vec<String> {
    let run = shown.finished.scenario_run();
    let differences = shown.coverage().step_warnings().filter(|warning| warning.difference.is_some());
    let mut sentences: Vec<String> = differences.map(|warning| format!("False: {}.", warning.text)).collect();
    if let Some(mismatch) = views::false_verdict(&run, run.variant, shown.experiment(), &shown.script) {
        let expected = run.variant.expect.anomaly.as_ref().unwrap_or(&mismatch.expected);
        sentences
            .push(format!("False: the script expects `{expected}`, but the result is `{}`.", mismatch.found));
    }
    sentences
}

/// Describes how the run differs from that of the editor's own strategy. Empty if it has that strategy.
fn comparison(SavedScript { run, original, fix, .. }: &SavedScript, style: Style) -> String {
    let Some(original) = original else { return String::new() };
    let comparison = Comparison {
        strategy: run.strategy(),
        steps: run.plain_accounts(style),
        original_strategy: original.strategy(),
        original_steps: original.plain_accounts(style),
    };

    let name = &run.strategy().name;
    let entry = built_in_strategies().iter().find(|entry| entry.name == name);
    let mut sentences = fix.as_ref().map(|fix| fix.details.clone()).unwrap_or_default();
    sentences.extend(entry.map(|entry| format!("The strategy is now {name} ({}).", entry.summary)));
    comparison.text(style)
        + &sentences.iter().map(|sentence| paragraph("", sentence, style)).collect::<String>()
}

/// Returns a sentence if the strategy may violate linearizability in other runs, and otherwise an empty string.
fn unkept_promise(shown: &ScriptRun) -> String {
    let declared = shown.experiment().strategy.declared();
    if declared.promises_linearizability(shown.scenario(), &shown.finished.prepared.variant) != Some(false) {
        return String::new();
    }
    let name = &shown.strategy().name;
    format!("This run is linearizable, but {name} with these options does not guarantee that every run is.")
}

/// Returns the verdict, and a sentence that says what is wrong, if anything is.
fn verdict(shown: &ScriptRun, view: &View<'_>, has_false_statement: bool) -> (String, String) {
    let run = shown.finished.scenario_run();
    if let Some(explanation) = run.explanation {
        let later = view.telling.later_back_in_time(Style::default()).unwrap_or_default();
        let finding = format!("{} {later}", view.telling.violation_sentence());
        return (violation_headline(explanation), finding);
    }
    if let Some(failure) = run.failure() {
        return (format!("✗ {}", failure.headline()), failure.in_script(&shown.script).sentence());
    }

    let (sign, doubt) = if has_false_statement {
        ("✗", Some("an expectation is false".to_owned()))
    } else {
        ("✓", qualification(&shown.coverage().warned_steps()))
    };
    let but = doubt.map(|doubt| format!(", BUT {}", doubt.to_uppercase())).unwrap_or_default();
    let verdict = match run.trial.verdict_kind() {
        _ if run.scenario.clients.is_empty() => format!("{sign} NO INVARIANT VIOLATED{but}"),
        _ if run.trial.run.history.is_vacuous() => "? NO SUCCESSFUL OPERATIONS".to_owned(),
        VerdictKind::Linearizable => format!("{sign} LINEARIZABLE{but}"),
        other => format!("? The history is {}", other.name().replace('-', " ")),
    };
    (verdict, String::new())
}
