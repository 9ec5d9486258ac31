//! Runs a script that was typed on the site.
//!
//! ```text
//! {"do":"script","text":"A writes X=5\n…","strategy":"raft"}  ─▶  {"verdict":"✓ LINEARIZABLE","text":"1  A writes X=5 …","figure":"…"}
//! ```

use anachron_checker::VerdictKind;
use anachron_checker::explain::Explanation;
use anachron_experiment::assess::AssessedRun;
use anachron_experiment::strategy::built_in_strategies;
use anachron_experiment::{Coverage, Experiment, RunResult};
use anachron_report::Style;
use anachron_report::notice::{Account, Level};
use anachron_report::script::{add_findings, qualification, steps_text};
use anachron_report::text::paragraph;
use anachron_scenario::{Scenario, ScenarioError, Script, Strategy, Variant};
use anachron_trace::Event;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::data::violation_headline;
use crate::requests::{Detail, MAX_NODES, MAX_STEPS, assess, check_step_limit};
use crate::{Page, ScenarioRun, View, node_names, notices};

#[derive(Deserialize)]
pub(crate) struct ScriptParams {
    text: String,
    /// The name of a strategy that replaces the script's own, or an empty string.
    #[serde(default)]
    strategy: String,
    /// The number of columns that the text may take.
    width: Option<usize>,
}

/// A script's run under one strategy.
struct FinishedRun {
    variant: Variant,
    experiment: Experiment,
    result: RunResult,
    events: Vec<Event>,
    account: Coverage,
    explanation: Option<Explanation>,
}

impl FinishedRun {
    /// Runs a variant of the scenario that `text` contains.
    fn new(scenario: &Scenario, mut variant: Variant, text: &str) -> Result<Self, String> {
        let has_own_strategy = variant.strategy == scenario.variants[0].strategy;
        if let Some(resolved) =
            Experiment::resolve_strategy(built_in_strategies(), &variant.strategy, scenario)
        {
            variant.strategy = resolved;
        }
        let mut experiment = Experiment::new(scenario, &variant).map_err(|error| {
            describe(&ScenarioError::in_variant(text, 0, &error.fields(), error.message()))
        })?;
        experiment.world.step_limit = MAX_STEPS;
        if !has_own_strategy {
            experiment.waive_stated_outcomes();
        }

        let AssessedRun { result, explanation, observed, .. } =
            assess(&experiment, variant.seed, Detail::Trace);
        check_step_limit(result.run.step_limit_reached)?;
        Ok(Self {
            variant,
            experiment,
            result,
            events: observed.trace.events,
            account: observed.account,
            explanation,
        })
    }

    fn scenario_run<'a>(&'a self, scenario: &'a Scenario) -> ScenarioRun<'a> {
        ScenarioRun {
            scenario,
            variant: &self.variant,
            options: &self.experiment.options,
            trial: &self.result,
            events: &self.events,
            explanation: self.explanation.as_ref(),
            original: None,
        }
    }
}

fn describe(error: &ScenarioError) -> String {
    format!("line {}, column {}: {}", error.line, error.column, error.message)
}

/// Returns what each step did, and the run's report.
pub(crate) fn run(ScriptParams { text, strategy, width }: &ScriptParams) -> Result<Json, String> {
    let scenario = &Scenario::parse(text)
        .map_err(|errors| errors.iter().map(describe).collect::<Vec<_>>().join("\n"))?;
    let script = &scenario.script().ok_or("this is a timed scenario\nhint: open it on the Check page")?;
    if scenario.cluster.nodes.len() > MAX_NODES {
        return Err(format!("the browser runs at most {MAX_NODES} nodes\nhint: use `anachron run`"));
    }

    let original = FinishedRun::new(scenario, scenario.variants[0].clone(), text)?;
    let variant = Variant::new(strategy, Strategy::named(strategy));
    let other = (!strategy.is_empty()).then(|| FinishedRun::new(scenario, variant, text)).transpose()?;
    let shown = other.as_ref().unwrap_or(&original);

    let (run, nodes) = (shown.scenario_run(scenario), node_names(&scenario.cluster));
    let style = Style { width: width.unwrap_or(80).clamp(Style::MIN_WIDTH, 100), ..Style::default() };
    let view = View { summary: String::new(), ..run.view(&nodes, String::new()) };
    let mut coverage = run.coverage_without_captions();
    coverage.cause = run.cause(&view.telling, &shown.experiment, true, Style::default());
    let mut accounts = run.step_accounts(&shown.experiment, script, style);
    add_findings(&mut accounts, script, shown.account.step_findings(), None, style);
    coverage.script = Some(run.script_figure(script, &accounts));

    let mut sections =
        vec![steps_text(&accounts, style) + &run.cause_text(script, coverage.cause.as_ref(), style)];
    let mut remarks = String::new();
    if shown.variant.strategy != original.variant.strategy {
        let original = (&original.scenario_run(scenario), &original.experiment);
        remarks += &run.comparison_text(&shown.experiment, original, script, style);
    }
    let has_passed = shown.result.verdict_kind() == VerdictKind::Linearizable && coverage.failure.is_none();
    let declared = shown.experiment.strategy.declared();
    if has_passed && declared.promises_linearizability(scenario, &shown.variant) == Some(false) {
        let name = &shown.variant.strategy.name;
        remarks +=
            &paragraph("", &format!("With these options, {name} does not promise linearizability."), style);
    }

    // The figure takes its caption from the paragraph that starts with the verdict.
    let doubt = qualification(&shown.account.warned_steps());
    let (mut verdict, finding) = verdict(&run, &view, script, doubt.as_deref());
    let warnings = shown.account.warnings();
    let notices = warnings
        .iter()
        .map(|warning| notices::of_coverage(&shown.account, warning, Level::Warning))
        .collect();
    let account = Account { notices, ..Account::default() };
    if has_passed {
        verdict += &account.warning_clause();
    }
    coverage.text =
        format!("{verdict}\n  {finding} {}\n{}", remarks.replace('\n', " "), account.all_remarks());
    sections.extend((!remarks.is_empty()).then_some(remarks));

    let mut figure = Vec::new();
    let page = Page { title: scenario.title.clone(), views: vec![view], open: 0, source: None };
    page.write_figure_with(&[coverage], &mut figure).map_err(|error| error.to_string())?;
    Ok(json!({ "verdict": verdict, "text": sections.join("\n"), "figure": String::from_utf8_lossy(&figure) }))
}

/// Returns the verdict, and a sentence that says what is wrong, if anything is. `doubt` qualifies a pass.
fn verdict(run: &ScenarioRun<'_>, view: &View<'_>, script: &Script, doubt: Option<&str>) -> (String, String) {
    let history = &run.trial.run.history;
    if let Some(explanation) = run.explanation {
        let finding = view.telling.violation_sentence();
        return (violation_headline(explanation), finding);
    }
    if let Some(failure) = run.failure() {
        return (format!("✗ {}", failure.headline()), failure.in_script(script).sentence());
    }

    let but = doubt.map(|doubt| format!(", BUT {}", doubt.to_uppercase())).unwrap_or_default();
    let verdict = match run.trial.verdict_kind() {
        _ if run.scenario.clients.is_empty() => format!("✓ NO INVARIANT VIOLATED{but}"),
        _ if history.is_vacuous() => "? NO SUCCESSFUL OPERATIONS".to_owned(),
        VerdictKind::Linearizable => format!("✓ LINEARIZABLE{but}"),
        other => format!("? The history is {}", other.name().replace('-', " ")),
    };
    (verdict, String::new())
}
