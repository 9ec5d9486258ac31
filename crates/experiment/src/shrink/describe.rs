//! Makes a shrunk scenario readable: tidies its client names, values and duration, and generates its
//! descriptions and expectations.

use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_scenario::{
    Against, Available, Checks, Completes, Endpoint, Expectation, ExpectedVerdict, OperatorAction, Scenario,
    Variant,
};
use anachron_sim::{Fault, ScheduledFault, Workload};
use anachron_strategies::Declared;
use anachron_vocabulary::{ClientId, Operation, OperationId, OperatorCommand, VirtualDuration, VirtualTime};

use super::search::Search;
use super::strategy::without_bug;
use super::values::renumber_values;
use super::{Failure, Prepare, SMALLEST_SUFFIX, Shrinker};
use crate::assess::{Kind, find_unanswered};
use crate::check::Limits;
use crate::events::default_label;
use crate::{Experiment, RunResult};

/// Returns a copy of `variant` that expects a passing run, so that no run failure is suppressed as expected.
pub(crate) fn expecting_success(variant: &Variant) -> Variant {
    let expect = Expectation {
        converges: variant.expect.converges.map(|_| true),
        retains: variant.expect.retains.clone(),
        ..Expectation::new(ExpectedVerdict::Linearizable)
    };
    Variant { expect, ..variant.clone() }
}

/// Turns the result of a search into a readable scenario. `seed` is the seed with which `original` failed.
pub(super) fn finish_scenario(
    shrinker: Shrinker<'_>,
    original: &Scenario,
    seed: u64,
    mut search: Search<'_>,
) -> Scenario {
    let declared = search.declared;
    let remove_options = |scenario: &mut Scenario| remove_inactive_options(declared, scenario);
    let edits: [&dyn Fn(&mut Scenario); 6] =
        [&remove_cues, &rename_clients, &renumber_values, &round_duration, &restore_healing, &remove_options];
    tidy(&mut search, &edits);
    // A weak strategy's long run may fail in any case, although this small one needs the bug.
    let variant = &search.best.variants[0];
    if !search.caused_by_bug && !variant.strategy.weakenings.is_empty() && search.keeps_cause {
        search.caused_by_bug =
            run_variant(shrinker.prepare, &search.best, &without_bug(variant), shrinker.settings.limits)
                .is_some_and(|(_, result)| {
                    result.verdict_kind() == VerdictKind::Linearizable && result.failures().is_empty()
                });
    }
    // A history with no successful operations is vacuous, so extend the run until one succeeds.
    if search.evidence.as_ref().is_some_and(|evidence| evidence.find(Kind::Empty).is_some()) {
        let extend = |millis| Scenario {
            duration: search.best.duration + VirtualDuration::millis(millis),
            ..search.best.clone()
        };
        let longer = [300, 1_000, 3_000].into_iter().map(extend).find(|longer| {
            search
                .reproduce(longer, longer.variants[0].seed)
                .is_some_and(|found| found.find(Kind::Empty).is_none())
        });
        search.best = longer.unwrap_or(search.best);
    }
    if search.caused_by_bug {
        let_fix_respond(shrinker, &mut search);
    }
    let (source, failure) = (provenance(original, seed), Failure::from_symptoms(search.original));
    let Shrinker { prepare, settings, .. } = shrinker;
    let mut shrunk = describe_scenario(prepare, search.best, failure, search.caused_by_bug, settings.limits);
    shrunk.id = format!("{}{SMALLEST_SUFFIX}", original.id);
    shrunk.source = format!("{}{source}", shrunk.source);
    shrunk
}

/// Removes the cues of an ambush from the labels, because a fault that has moved no longer follows its cue.
fn remove_cues(scenario: &mut Scenario) {
    for index in 0..scenario.faults.len() {
        let plain = default_label(&scenario.faults[index].fault, scenario);
        let label = &mut scenario.faults[index].label;
        if label.strip_prefix(&plain).is_some_and(|rest| rest.starts_with(anachron_sim::CUE_SEPARATOR)) {
            *label = plain;
        }
    }
}

/// Applies cosmetic changes, as far as the run still fails with them: all at once, or else one by one.
pub(super) fn tidy(search: &mut Search<'_>, edits: &[&dyn Fn(&mut Scenario)]) {
    let mut apply = |edits: &[&dyn Fn(&mut Scenario)]| {
        let mut changed = search.best.clone();
        for edit in edits {
            edit(&mut changed);
        }
        let still_fails =
            changed == search.best || search.reproduce(&changed, changed.variants[0].seed).is_some();
        if still_fails {
            search.best = changed;
        }
        still_fails
    };
    if !apply(edits) {
        for &edit in edits {
            apply(&[edit]);
        }
    }
}

/// Ends the faults and extends the run, if only that keeps the cluster available without the bug.
fn let_fix_respond(shrinker: Shrinker<'_>, search: &mut Search<'_>) {
    let fixed = without_bug(&search.best.variants[0]);
    let is_available = |scenario: &Scenario| {
        run_variant(shrinker.prepare, scenario, &fixed, shrinker.settings.limits)
            .is_some_and(|(_, result)| result.failures().is_empty())
    };
    if is_available(&search.best) {
        return;
    }
    let mut longer = search.best.clone();
    for scheduled in longer.faults.iter_mut().filter(|scheduled| !scheduled.fault.is_instantaneous()) {
        scheduled.until.get_or_insert(VirtualTime(longer.duration.0));
    }
    longer.duration = longer.duration + VirtualDuration::millis(1_000);
    if is_available(&longer) && search.reproduce(&longer, fixed.seed).is_some() {
        search.best = longer;
    }
}

/// Sets the ID, title and descriptions of a shrunk scenario whose violation a custom checker reported. Unlike
/// [`finish_scenario`], it does not rerun the scenario or generate expectations.
pub(super) fn finish_custom_scenario(original: &Scenario, seed: u64, search: Search<'_>) -> Scenario {
    let (mut shrunk, failure) = (search.best, Failure::from_symptoms(search.original));
    remove_cues(&mut shrunk);
    shrunk.id = format!("{}{SMALLEST_SUFFIX}", original.id);
    shrunk.title = failure.title();
    (shrunk.setup, shrunk.result) = (summarize(&shrunk), failure.description());
    shrunk.source = provenance(original, seed);
    shrunk
}

fn provenance(original: &Scenario, seed: u64) -> String {
    format!("Shrunk from `{}`, seed {seed}.", original.id)
}

/// Generates new descriptions and expectations for a failing single-variant scenario. If an injected bug
/// causes the failure, adds a variant without the bug, provided that it passes.
///
/// The expectations never cover the failure itself, except for the verdict, so the run fails for as long as the bug exists.
pub(crate) fn describe_scenario(
    prepare: Prepare<'_>,
    mut failing: Scenario,
    failure: Failure,
    caused_by_bug: bool,
    limits: Limits,
) -> Scenario {
    let run = |scenario: &Scenario, variant: &Variant| run_variant(prepare, scenario, variant, limits);
    if failing.checked_against() != Against::Expect {
        // The guarantees of a mode would replace the new expectations.
        failing.checks = Some(Checks::of_expect(false));
    }
    failing.setup = summarize(&failing);
    let variant = failing.variants.remove(0);
    let bug_name = if caused_by_bug { variant.strategy.weakenings.first() } else { None };
    let bug = bug_name.and_then(|name| {
        let entry = prepare(&failing, &variant).ok()?.entry?;
        entry.injectable_bugs().into_iter().find(|doc| doc.name == name)
    });
    let name = bug.map_or(variant.name.clone(), |bug| bug.name.to_owned());
    failing.number = None;
    failing.course = false;
    (failing.lesson, failing.why, failing.rule, failing.fix) = (None, None, None, None);
    (failing.question, failing.answer, failing.in_practice) = (None, None, Vec::new());
    failing.source = bug.map_or(String::new(), |bug| format!("{}. ", bug.source.trim_end_matches('.')));
    let title = bug.map_or(variant.title.clone(), |bug| capitalize(bug.summary));
    let failing_run = run(&failing, &variant);
    // An explanation can name a more specific anomaly than its kind, such as a sibling read.
    let explanation = failing_run.as_ref().and_then(|(experiment, result)| experiment.explain(result));
    let specific = explanation
        .filter(|found| failure.anomaly == Some(found.kind) && found.title() != found.kind.title());
    let (anomaly, description) = specific.map_or_else(
        || (failure.title(), failure.description()),
        |found| (found.title().to_owned(), format!("{}.", found.title())),
    );
    failing.title = format!("{anomaly}: {name}");
    failing.result = notice(&failing, description, failing_run.as_ref());
    let expect = match &failing_run {
        Some((experiment, result)) if failure.is_safety_violation() => {
            Expectation { violates: Vec::new(), ..expectation(experiment, result) }
        }
        _ => variant.expect.clone(),
    };
    let mut fixed = expecting_success(&fixed_variant(&variant));
    if caused_by_bug
        && let Some((experiment, result)) = run(&failing, &fixed)
        && result.verdict_kind() == VerdictKind::Linearizable
        && result.invariant_violations().next().is_none()
        && !result.run.history.is_vacuous()
    {
        if failure.is_safety_violation() {
            fixed.expect = Expectation { converges: None, ..expectation(&experiment, &result) };
        }
        failing.variants.push(fixed);
    }
    failing.variants.insert(0, Variant { name, title, result: None, expect, ..variant });
    declare_unanswered(prepare, &mut failing, limits);
    failing
}

/// Declares the clients to which the variant without the bug gives no response, instead of a wrong one.
fn declare_unanswered(prepare: Prepare<'_>, scenario: &mut Scenario, limits: Limits) {
    let Some(fixed) = scenario.variants.get(1) else { return };
    let Some((_, result)) = run_variant(prepare, scenario, fixed, limits) else { return };
    let unanswered = find_unanswered(prepare, scenario, fixed, &result.run.history);
    if unanswered.is_told {
        return;
    }
    let clients = (0..scenario.clients.len())
        .filter(|&client| unanswered.clients.contains(&scenario.clients[client].name))
        .map(ClientId::from_index)
        .collect();
    let by = VirtualTime(scenario.duration.0);
    scenario.variants[1].expect.available.push(Available {
        clients,
        from: VirtualTime::ZERO,
        by,
        completes: Completes::None,
    });
}

/// Returns the variant that shows that a scenario passes without the injected bug of `failing`.
pub(super) fn fixed_variant(failing: &Variant) -> Variant {
    let (name, title) = ("sound".to_owned(), "Without the injected bug".to_owned());
    Variant { name, title, result: Some("The failure does not occur.".to_owned()), ..without_bug(failing) }
}

/// Makes the first variant of a shrunk scenario expect its failure, so that `anachron catalogue` confirms that it still occurs.
pub fn expect_observed(prepare: Prepare<'_>, scenario: &mut Scenario, limits: Limits) {
    if let Some((experiment, result)) =
        run_variant(prepare, scenario, &expecting_success(&scenario.variants[0]), limits)
    {
        scenario.variants[0].expect = expectation(&experiment, &result);
    }
}

fn run_variant(
    prepare: Prepare<'_>,
    scenario: &Scenario,
    variant: &Variant,
    limits: Limits,
) -> Option<(Experiment, RunResult)> {
    let experiment = prepare(scenario, variant).ok()?;
    let result = experiment.run(variant.seed, limits, &AtomicBool::new(false));
    Some((experiment, result))
}

/// Returns the expectation that describes this run.
fn expectation(experiment: &Experiment, result: &RunResult) -> Expectation {
    let is_violated = result.verdict_kind() == VerdictKind::NotLinearizable;
    let has = |name: &str| result.failures().iter().any(|failure| failure.name() == name);
    let verdict = if is_violated { ExpectedVerdict::NotLinearizable } else { ExpectedVerdict::Linearizable };
    Expectation {
        anomaly: experiment.explain(result).map(|explanation| explanation.kind.name().to_owned()),
        converges: has("diverged").then_some(false),
        progresses: (has("stuck") || has("locked-out")).then_some(false),
        stalls: has("silent").then_some(true),
        violates: result.invariant_violations().map(|violation| violation.invariant.to_owned()).collect(),
        ..Expectation::new(verdict)
    }
}

/// Renames all clients to A, B, C, … in the order of their first operations, if any client has a numbered
/// name such as `c1`. Does nothing if there are more than 26 clients, or if a node is named with a single
/// capital letter.
fn rename_clients(scenario: &mut Scenario) {
    let letters: Vec<String> = ('A'..='Z').map(String::from).collect();
    let is_numbered = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_lowercase()) && name.ends_with(|c: char| c.is_ascii_digit())
    };
    if !scenario.clients.iter().any(|client| is_numbered(&client.name))
        || scenario.clients.len() > letters.len()
        || scenario.cluster.nodes.iter().any(|node| letters.contains(node))
    {
        return;
    }
    for (client, letter) in clients_by_first_call(scenario).into_iter().zip(letters) {
        scenario.clients[client].name = letter;
    }
    super::edit::relabel_faults(scenario);
}

fn clients_by_first_call(scenario: &Scenario) -> Vec<usize> {
    let mut order: Vec<usize> = (0..scenario.clients.len()).collect();
    anachron_sorted::by_key(&mut order, |&client| match &scenario.clients[client].workload {
        Workload::Script(operations) => operations.first().map(|operation| operation.at),
        Workload::Generated(_) => None,
    });
    order
}

/// Rounds the duration up to a multiple of 10 ms, or of 100 ms if it exceeds one second.
fn round_duration(scenario: &mut Scenario) {
    let unit = if scenario.duration.0 > 1_000_000_000 { 100_000_000 } else { 10_000_000 };
    scenario.duration.0 = scenario.duration.0.next_multiple_of(unit);
}

/// Restores the default of healing all faults at the end.
fn restore_healing(scenario: &mut Scenario) {
    scenario.recovery = anachron_scenario::Recovery::default();
}

/// Removes the options that have no effect in what is left of the scenario.
fn remove_inactive_options(declared: Declared, scenario: &mut Scenario) {
    let inactive = declared.inactive_names(scenario, &scenario.variants[0]);
    scenario.variants[0].strategy.options.retain(|name, _| !inactive.contains(name));
}

/// Summarizes the operations and faults: `A writes 1. B reads. Faults: n1 down.`
fn summarize(scenario: &Scenario) -> String {
    let is_valid_caption = scenario.caption_validator();
    let mut sentences = Vec::new();
    for client in clients_by_first_call(scenario).into_iter().map(|client| &scenario.clients[client]) {
        let Workload::Script(operations) = &client.workload else { continue };
        let each: Vec<String> =
            operations.iter().map(|scripted| describe_operation(&scripted.operation)).collect();
        let actions: Vec<String> = each
            .chunk_by(|first, second| first == second)
            .map(|same| match same.len() {
                1 => same[0].clone(),
                2 => format!("{} twice", same[0]),
                _ => format!("{} repeatedly", same[0]),
            })
            .collect();
        let sentence = format!("{} {}.", client.name, actions.join(", then "));
        sentences.push(if is_valid_caption(&sentence) {
            sentence
        } else {
            format!("{} runs its operations.", client.name)
        });
    }
    let mut commands: Vec<String> =
        scenario.operator.iter().map(|action| describe_action(scenario, action)).collect();
    commands.dedup();
    if !commands.is_empty() {
        sentences.push(format!("The operator {}.", commands.join(", then ")));
    }
    let mut faults = Vec::new();
    for ScheduledFault { fault, label, .. } in &scenario.faults {
        // A label with a rounded time is no valid caption.
        faults.push(if is_valid_caption(label) { label.clone() } else { describe_fault(scenario, fault) });
    }
    if !faults.is_empty() {
        sentences.push(format!("Faults: {}.", faults.join("; ")));
    }
    sentences.join(" ")
}

fn describe_action(scenario: &Scenario, action: &OperatorAction) -> String {
    let names = &scenario.cluster.nodes;
    let verb = match action.command {
        OperatorCommand::Promote => return format!("promotes {}", names[action.node.index()]),
        OperatorCommand::TransferLeadership { .. } => "transfers leadership to",
        OperatorCommand::AddLearner { .. } => "adds the learner",
        OperatorCommand::AddVoter { .. } => "adds the voter",
        OperatorCommand::RemoveNode { .. } => "removes",
        OperatorCommand::SetVoters { .. } => "sets the voters to",
    };
    action.command.nodes().iter().fold(verb.to_owned(), |text, node| text + " " + &names[node.index()])
}

fn describe_fault(scenario: &Scenario, fault: &Fault) -> String {
    let names: Vec<&str> =
        fault.endpoints().into_iter().map(|endpoint| scenario.endpoint_name(endpoint)).collect();
    format!("{} of {}", fault.parts().iter().find_map(Fault::name).unwrap_or("fault"), names.join(" "))
}

fn describe_operation(operation: &Operation) -> String {
    match operation {
        Operation::Read => "reads".to_owned(),
        Operation::CompareAndSet { expected, new } => {
            format!("attempts a compare-and-set from {expected} to {new}")
        }
        Operation::Contains(value) => format!("checks for {value}"),
        Operation::Acquire => "acquires the lock".to_owned(),
        Operation::Release => "releases the lock".to_owned(),
        Operation::Interactive(transaction) => format!("runs a transaction ({transaction})"),
        Operation::Transaction(_) => "runs a transaction".to_owned(),
        other => format!("{}s{}", other.name(), other.format_arguments(ToString::to_string)),
    }
}

/// Describes the failure and the counterexample's reads. Each result is a placeholder such as `{A#2}`, which
/// stands for the result of client A's second operation.
fn notice(scenario: &Scenario, description: String, failing_run: Option<&(Experiment, RunResult)>) -> String {
    let mut sentences = vec![description];
    if let Some((_, result)) = failing_run
        && let Some((_, counterexample)) = result.verdict.first_violation(&result.run.history)
    {
        let records = &result.run.history.records;
        for id in counterexample.operations.iter().map(|operation| operation.id) {
            let record = &records[id.index()];
            // A placeholder cannot refer to a final read.
            if record.operation.is_read() && record.client.index() < scenario.clients.len() {
                let number = 1 + index_in_client(records, id);
                let client = scenario.endpoint_name(Endpoint::Client(record.client));
                sentences.push(format!("{client} reads {{{client}#{number}}}."));
            }
        }
    }
    sentences.join(" ")
}

/// Returns the number of earlier operations by the same client.
fn index_in_client(records: &[anachron_history::Record], id: OperationId) -> usize {
    records[..id.index()].iter().filter(|other| other.client == records[id.index()].client).count()
}

/// Capitalizes the first letter.
pub(super) fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}
