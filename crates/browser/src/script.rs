//! Runs a script that was typed on the site.
//!
//! ```text
//! {"do":"script","text":"A writes X=5\n…","strategy":"raft"}  ─▶  {"verdict":"✓ LINEARIZABLE","text":"1  A writes X=5 …","figure":"…"}
//! ```

use std::sync::atomic::AtomicBool;

use anachron_analysis::fix::Fix;
use anachron_analysis::suggestion::Suggester;
use anachron_analysis::views::{self, MAX_NODES, MAX_STEPS};
use anachron_analysis::{ScenarioRun, node_names, tested_cause};
use anachron_checker::VerdictKind;
use anachron_experiment::check::Limits;
use anachron_experiment::{Coverage, Experiment};
use anachron_page::data::violation_headline;
use anachron_page::{Page, View};
use anachron_report::Style;
use anachron_report::notice::{Account, Level};
use anachron_report::script::{add_findings, qualification, steps_text};
use anachron_report::text::paragraph;
use anachron_run_output::{Comparison, notices, script_cause_text};
use anachron_scenario::{Scenario, ScenarioError, Script, Strategy, Variant};
use anachron_strategies::{Declared, built_in_strategies};
use anachron_trace::StepProblem;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::requests::{Detail, FinishedRun, PreparedRun};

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

/// Runs the script that `text` contains under the strategy of a `strategy` line, or under its own if that is empty.
fn run_under(strategy: &str, scenario: &Scenario, text: &str) -> Result<FinishedRun, String> {
    let own = &scenario.variants[0];
    let mut variant = if strategy.is_empty() { own.clone() } else { variant_named(strategy) };
    let mut own = own.strategy.clone();
    for written in [&mut variant.strategy, &mut own] {
        if let Some(resolved) = Experiment::resolve_strategy(built_in_strategies(), written, scenario) {
            *written = resolved;
        }
    }
    let mut experiment = Experiment::new(scenario, &variant).map_err(|error| {
        let at_step = Declared::locate_string_list(scenario, text).filter(|_| error.fields().is_empty());
        describe(
            &at_step.unwrap_or_else(|| ScenarioError::in_variant(text, 0, &error.fields(), error.problem())),
        )
    })?;
    experiment.world.step_limit = MAX_STEPS;
    experiment.select_statements(built_in_strategies(), scenario, [&variant.strategy, &own]);
    PreparedRun { scenario: scenario.clone(), seed: variant.seed, variant, experiment }.finish(Detail::Trace)
}

fn describe(error: &ScenarioError) -> String {
    format!("line {}, column {}: {}", error.line, error.column, error.diagnostic)
}

fn variant_named(strategy: &str) -> Variant {
    let strategy = Strategy::from_line(strategy).unwrap_or_else(|| Strategy::named(strategy));
    Variant::new(&strategy.name.clone(), strategy)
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
    let account = run_under(strategy, &scenario, text)?.assessed.observed.account;

    // A fault that no later step notices yet is still of use, because the user may add such a step next.
    let added = script.steps.get(step.wrapping_sub(1)).ok_or("the script has no such step")?;
    let starts_fault = scenario.faults.iter().any(|fault| fault.at == added.at);
    let is_idle = account.step_findings().iter().any(|finding| {
        finding.step == step && matches!(finding.problem, StepProblem::Unstated { is_idle: true, .. })
    });
    Ok(starts_fault || !is_idle)
}

/// Returns a strategy under which a replay of a failing run passes.
fn find_fix(run: &ScenarioRun<'_>) -> Option<String> {
    run.explanation?;
    let (strategies, interrupted) = (built_in_strategies(), &AtomicBool::new(false));
    let fix = Suggester { run, strategies, limits: Limits::default(), interrupted }.fix()?;
    Some(anachron_analysis::strategy_line(&fix.strategy))
}

/// Returns the built-in strategies that accept the script's nodes and operations.
fn usable_strategies(scenario: &Scenario) -> Vec<&'static str> {
    let names = built_in_strategies().iter().map(|entry| entry.name);
    names.filter(|name| Experiment::new(scenario, &variant_named(name)).is_ok()).collect()
}

/// Returns what each step did, and the run's report.
pub(crate) fn run(ScriptParams { text, strategy, width }: &ScriptParams) -> Result<Json, String> {
    let (scenario, script) = &parse(text)?;
    let original = run_under("", scenario, text)?;
    let other = (!strategy.is_empty()).then(|| run_under(strategy, scenario, text)).transpose()?;
    let shown = other.as_ref().unwrap_or(&original);

    let run = shown.scenario_run();
    let experiment = &shown.prepared.experiment;
    let script = experiment.simulation_settings().script.as_ref().unwrap_or(script);
    let observed = &shown.assessed.observed.account;
    let nodes = node_names(&scenario.cluster);
    let style = Style { width: width.unwrap_or(80).clamp(Style::MIN_WIDTH, 100), ..Style::default() };
    let view =
        View { summary: String::new(), ..views::view(&run, &nodes, run.unanswered().clients, String::new()) };
    let mut coverage = views::coverage(&run);
    coverage.cause = tested_cause(&run, &view.telling, experiment, true, Style::default());
    let mut accounts = run.step_accounts(experiment, script, style);
    add_findings(&mut accounts, script, observed.step_findings(), &observed.false_statements(), None, style);
    let fix = Fix::new(&original.scenario_run(), &shown.assessed, script, &accounts);
    let mut script_figure = views::script_figure(&run, script, &accounts);
    script_figure.withdraw_captions(observed.step_findings());
    if let Some(fix) = &fix {
        // The script's comments do not describe a fix, so the verdict's caption is the only one.
        script_figure.captions = vec![String::new(); script.steps.len() + 1];
        script_figure.captions.push(fix.takeaway.clone());
    }
    coverage.script = Some(script_figure);

    let mut sections =
        vec![steps_text(&accounts, style) + &script_cause_text(script, coverage.cause.as_ref(), style)];
    let mut remarks = String::new();
    let (mut sentences, ignored_clocks) =
        fix.map(|fix| (fix.details, fix.ignored_clocks)).unwrap_or_default();
    let name = &run.variant.strategy.name;
    if run.variant.strategy != original.prepared.variant.strategy {
        let comparison = Comparison {
            strategy: &run.variant.strategy,
            steps: run.step_accounts(experiment, script, style),
            original_strategy: &original.prepared.variant.strategy,
            original_steps: original.scenario_run().step_accounts(
                &original.prepared.experiment,
                script,
                style,
            ),
        };
        remarks = comparison.text(style);
        let entry = built_in_strategies().iter().find(|entry| entry.name == name);
        sentences.extend(entry.map(|entry| format!("The strategy is now {name} ({}).", entry.summary)));
    }
    let has_passed = run.trial.verdict_kind() == VerdictKind::Linearizable && coverage.failure.is_none();
    if has_passed
        && experiment.strategy.declared().promises_linearizability(scenario, run.variant) == Some(false)
    {
        sentences.push(format!(
            "This run is linearizable, but {name} with these options does not guarantee that every run is."
        ));
    }
    remarks.extend(sentences.iter().map(|sentence| paragraph("", sentence, style)));

    // The figure takes its caption from the paragraph that starts with the verdict.
    let (doubt, account) = doubts(observed, &ignored_clocks);
    let (mut verdict, finding) = verdict(&run, &view, script, doubt.as_deref());
    if has_passed {
        verdict += &account.warning_clause();
    }
    coverage.text = format!("{verdict}\n  {finding} {}\n", remarks.replace('\n', " "));
    coverage.account = account;
    sections.extend((!remarks.is_empty()).then_some(remarks));

    let mut figure = Vec::new();
    let page = Page { title: scenario.title.clone(), views: vec![view], open: 0, source: None };
    page.write_figure(&[coverage], &mut figure).map_err(|error| error.to_string())?;
    Ok(json!({
        "verdict": verdict,
        "text": sections.join("\n"),
        "figure": String::from_utf8_lossy(&figure),
        "fix": find_fix(&run),
        "strategies": usable_strategies(scenario),
    }))
}

/// Returns the remark that qualifies a pass, and the run's warnings. Both omit the steps that are `intended` to have no effect.
fn doubts(observed: &Coverage, intended: &[usize]) -> (Option<String>, Account) {
    let mut steps = observed.warned_steps();
    steps.retain(|step| !intended.contains(step));
    let mut warnings = observed.warnings();
    for omitted in observed.step_warnings().filter(|warning| intended.contains(&warning.step)) {
        warnings.retain(|warning| *warning != omitted.describe());
    }

    let mut account = Account::default();
    account
        .notices
        .extend(warnings.iter().map(|warning| notices::of_coverage(observed, warning, Level::Warning)));
    (qualification(&steps), account)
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
