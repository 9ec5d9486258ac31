//! Runs a script that was typed on the site.
//!
//! ```text
//! {"do":"script","text":"A writes X=5\n…","strategy":"raft"}  ─▶  {"verdict":"✓ LINEARIZABLE","text":"1  A writes X=5 …","figure":"…"}
//! ```

use anachron_checker::VerdictKind;
use anachron_checker::explain::Explanation;
use anachron_experiment::assess::AssessedRun;
use anachron_experiment::strategy::{Declared, built_in_strategies};
use anachron_experiment::{Coverage, Experiment, RunResult};
use anachron_report::Style;
use anachron_report::notice::{Account, Level};
use anachron_report::script::{add_findings, qualification, steps_text};
use anachron_report::text::paragraph;
use anachron_scenario::{Scenario, ScenarioError, Script, Strategy, Variant};
use anachron_trace::{Event, StepProblem};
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

#[derive(Deserialize)]
pub(crate) struct OffersParams {
    /// The script with each of the offered lines.
    texts: Vec<String>,
    strategy: String,
    /// The number of the step that each line adds.
    step: usize,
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
            let at_step = Declared::locate_string_list(scenario, text).filter(|_| error.fields().is_empty());
            describe(
                &at_step
                    .unwrap_or_else(|| ScenarioError::in_variant(text, 0, &error.fields(), error.message())),
            )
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

fn variant_named(strategy: &str) -> Variant {
    Variant::new(strategy, Strategy::named(strategy))
}

fn parse(text: &str) -> Result<(Scenario, Script), String> {
    // A text without a word would be taken for an empty JSON file.
    let is_empty = text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with("//"));
    let scenario = Scenario::parse(if is_empty { "#" } else { text })
        .map_err(|errors| errors.iter().map(describe).collect::<Vec<_>>().join("\n"))?;
    let script = scenario.script().ok_or("this is a timed scenario\nhint: open it on the Check page")?;
    if scenario.cluster.nodes.len() > MAX_NODES {
        return Err(format!("the browser runs at most {MAX_NODES} nodes\nhint: use `anachron run`"));
    }
    Ok((scenario, script))
}

/// Returns for each text whether it runs, and whether its new step has an effect.
pub(crate) fn try_offers(OffersParams { texts, strategy, step }: &OffersParams) -> Json {
    texts.iter().map(|text| has_effect(text, strategy, *step) == Ok(true)).collect()
}

fn has_effect(text: &str, strategy: &str, step: usize) -> Result<bool, String> {
    let (scenario, script) = parse(text)?;
    let variant = if strategy.is_empty() { scenario.variants[0].clone() } else { variant_named(strategy) };
    let run = FinishedRun::new(&scenario, variant, text)?;

    // A fault that no later step notices yet is still of use, because the user may add such a step next.
    let added = script.steps.get(step.wrapping_sub(1)).ok_or("the script has no such step")?;
    let starts_fault = scenario.faults.iter().any(|fault| fault.at == added.at);
    let is_idle = run.account.step_findings().iter().any(|finding| {
        finding.step == step && matches!(finding.problem, StepProblem::Unstated { is_idle: true, .. })
    });
    Ok(starts_fault || !is_idle)
}

/// Returns a strategy under which a replay of a failing run passes.
fn find_fix(run: &ScenarioRun<'_>, text: &str) -> Option<&'static str> {
    run.explanation?;
    ScenarioRun::SUGGESTED_STRATEGIES.into_iter().find(|name| {
        FinishedRun::new(run.scenario, variant_named(name), text).is_ok_and(|other| {
            other.result.verdict_kind() == VerdictKind::Linearizable
                && other.result.failures().is_empty()
                && run.is_served_by(&other.result.run.history)
        })
    })
}

/// Returns the built-in strategies that accept the script's nodes and operations.
fn usable_strategies(scenario: &Scenario) -> Vec<&'static str> {
    let names = built_in_strategies().iter().map(|entry| entry.name);
    names.filter(|name| Experiment::new(scenario, &variant_named(name)).is_ok()).collect()
}

/// Returns what each step did, and the run's report.
pub(crate) fn run(ScriptParams { text, strategy, width }: &ScriptParams) -> Result<Json, String> {
    let (scenario, script) = &parse(text)?;
    let original = FinishedRun::new(scenario, scenario.variants[0].clone(), text)?;
    let other = (!strategy.is_empty())
        .then(|| FinishedRun::new(scenario, variant_named(strategy), text))
        .transpose()?;
    let shown = other.as_ref().unwrap_or(&original);

    let (run, nodes) = (shown.scenario_run(scenario), node_names(&scenario.cluster));
    let style = Style { width: width.unwrap_or(80).clamp(Style::MIN_WIDTH, 100), ..Style::default() };
    let view = View { summary: String::new(), ..run.view(&nodes, String::new()) };
    let mut coverage = run.coverage_without_captions();
    coverage.cause = run.cause(&view.telling, &shown.experiment, true, Style::default());
    let mut accounts = run.step_accounts(&shown.experiment, script, style);
    add_findings(&mut accounts, script, shown.account.step_findings(), None, style);
    let mut script_figure = run.script_figure(script, &accounts);
    script_figure.withdraw_captions(shown.account.step_findings());
    coverage.script = Some(script_figure);

    let mut sections =
        vec![steps_text(&accounts, style) + &run.cause_text(script, coverage.cause.as_ref(), style)];
    let mut remarks = String::new();
    if shown.variant.strategy != original.variant.strategy {
        let original = (&original.scenario_run(scenario), &original.experiment);
        remarks += &run.comparison_text(&shown.experiment, original, script, style);
        let entry = built_in_strategies().iter().find(|entry| entry.name == shown.variant.strategy.name);
        remarks.extend(entry.map(|entry| {
            paragraph("", &format!("The strategy is now {} ({}).", entry.name, entry.summary), style)
        }));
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
    let mut account = Account::default();
    account.notices = notices;
    if has_passed {
        verdict += &account.warning_clause();
    }
    coverage.text = format!("{verdict}\n  {finding} {}\n", remarks.replace('\n', " "));
    coverage.account = account;
    sections.extend((!remarks.is_empty()).then_some(remarks));

    let mut figure = Vec::new();
    let page = Page { title: scenario.title.clone(), views: vec![view], open: 0, source: None };
    page.write_figure_with(&[coverage], &mut figure).map_err(|error| error.to_string())?;
    Ok(json!({
        "verdict": verdict,
        "text": sections.join("\n"),
        "figure": String::from_utf8_lossy(&figure),
        "fix": find_fix(&run, text),
        "strategies": usable_strategies(scenario),
    }))
}

/// Returns the verdict, and a sentence that says what is wrong, if anything is. `doubt` qualifies a pass.
fn verdict(run: &ScenarioRun<'_>, view: &View<'_>, script: &Script, doubt: Option<&str>) -> (String, String) {
    let history = &run.trial.run.history;
    if let Some(explanation) = run.explanation {
        let later = view.telling.later_back_in_time(Style::default()).unwrap_or_default();
        let finding = format!("{} {later}", view.telling.violation_sentence());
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
