//! `anachron campaign`: what a strategy promises, under everything that its fault model allows.

use std::ffi::OsString;
use std::io::Write as _;
use std::num::NonZeroUsize;
use std::time::Instant;

use anachron_checker::Decision;
use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::State;
use anachron_experiment::ENGINE;
use anachron_experiment::campaign::{Campaign, Finding, Tally, find, report, story_of};
use anachron_experiment::judge::{Limits, cores};
use anachron_experiment::strategy::{Mode, STRATEGIES, StrategyEntry, modes};
use anachron_experiment::sweep::over_seeds;
use anachron_report::number::{count, thousands, took};
use anachron_report::{Style, jsonl, text};
use serde_json::json;

use super::paragraph;
use crate::args::{CampaignArgs, Seeds};
use crate::exit::{Exit, Failure};
use crate::interrupt::{INTERRUPTED, interrupted, stop};
use crate::output::{Output, note};
use crate::progress::Progress;
use crate::source::quoted;
use crate::target::Target;

pub(super) type Row = (&'static StrategyEntry, &'static Mode);

/// Runs the campaigns that were asked for.
pub(crate) fn campaign(args: &CampaignArgs, output: &mut Output) -> Result<Exit, Failure> {
    let rows = rows(args, output)?;
    let Seeds { first, end } = args.seeds;
    if first >= end {
        return Err(super::sweep::empty_range(first, end));
    }
    let target = args.report.as_deref().map(|path| Target::open(path, &[])).transpose()?;
    let start = Instant::now();
    let mut tallies = Vec::new();
    for row in &rows {
        if interrupted() {
            break;
        }
        tallies.push(one(*row, args, output)?);
    }
    output.line(&verdict(&tallies, output.style))?;
    if let Some(bug) = &args.weakening {
        output.line(&format!("Injected bug: {bug}"))?;
    }
    output.line("")?;
    table(&tallies, output)?;
    for tally in &tallies {
        remarks(tally, args.weakening.as_deref(), output)?;
    }
    output.finish()?;
    let seeds: u64 = tallies.iter().map(|tally| tally.seeds).sum();
    note(&format!("{} in {}", count(seeds, "run"), took(start.elapsed())));
    if seeds < (end - first) * rows.len() as u64 {
        note("interrupted: the results are incomplete, so no report was written");
        return Ok(Exit::Interrupted);
    }
    if let Some(target) = target {
        target.sum_up(|file| file.write_all(report(&tallies).as_bytes()))?;
    }
    let undecided = tallies.iter().any(|tally| tally.undecided > 0);
    Ok(match () {
        () if tallies
            .iter()
            .any(|tally| tally.first_unclean.as_ref().is_some_and(|found| is_wrong(tally, found))) =>
        {
            Exit::Violation
        }
        () if undecided => Exit::Undecided,
        () => Exit::Fine,
    })
}

/// Returns the overall result in one line.
fn verdict(tallies: &[Tally], style: Style) -> String {
    let (pass, fail) = if style.ascii { ("ok", "X") } else { ("✓", "✗") };
    let has_failed =
        |tally: &&Tally| tally.first_unclean.as_ref().is_some_and(|found| is_wrong(tally, found));
    let failed = tallies.iter().filter(has_failed).count();
    let undecided: u64 = tallies.iter().map(|tally| tally.undecided).sum();
    let modes = count(tallies.len() as u64, "mode");
    let runs = count(tallies.iter().map(|tally| tally.seeds).sum(), "run");
    if failed > 0 {
        format!("{fail} Guarantees violated in {failed} of {modes} ({runs})")
    } else if undecided > 0 {
        format!("? Undecided in {} of {runs}", thousands(undecided))
    } else {
        format!("{pass} No guarantee violated in {runs} ({modes})")
    }
}

/// True if the finding is more than a verdict that is missing.
fn is_wrong(tally: &Tally, finding: &Finding) -> bool {
    let open = finding.decision == Decision::Undecided && finding.fingerprint.is_some();
    !open
        || tally.broken + tally.diverged + tally.stuck + tally.graded - tally.holds > 0
        || tally.mode.is_linearizable() && tally.violations > 0
}

/// The modes that were asked for, each once; without any, those whose promise the judge can check.
fn rows(args: &CampaignArgs, output: &Output) -> Result<Vec<Row>, Failure> {
    let chosen: Vec<Row> = if args.mode.is_empty() {
        modes().filter(|(_, mode)| args.all || mode.promise.is_judged()).collect()
    } else {
        named(&args.mode, output.style)?
    };
    let Some(weakening) = &args.weakening else { return Ok(chosen) };
    let has = |(entry, _): &Row| (entry.weakenings)().iter().any(|known| known.name == weakening);
    let weak: Vec<Row> = chosen.into_iter().filter(has).collect();
    if weak.is_empty() {
        let known = STRATEGIES.iter().flat_map(|entry| (entry.weakenings)()).map(|known| known.name);
        let name = quoted(weakening.as_ref(), output.style);
        let failure =
            Failure::usage(format!("none of the selected modes has an injectable bug named `{name}`"));
        return Err(suggest(failure, weakening, known)
            .with_hint("run `anachron list --strategies <STRATEGY>` to see a strategy's injectable bugs"));
    }
    Ok(weak)
}

/// The modes of these names, each once.
pub(super) fn named(names: &[OsString], style: Style) -> Result<Vec<Row>, Failure> {
    let mut rows: Vec<Row> = Vec::new();
    for name in names {
        let found = name.to_str().and_then(find).ok_or_else(|| {
            let failure = Failure::usage(format!("unknown mode `{}`", quoted(name, style)));
            suggest(failure, &name.to_string_lossy(), modes().map(|(_, mode)| mode.name))
                .with_hint("run `anachron list --modes` to see all modes")
        })?;
        if rows.iter().all(|(_, before)| before.name != found.1.name) {
            rows.push(found);
        }
    }
    Ok(rows)
}

/// Adds a "did you mean" hint if another name resembles or contains `typed`.
pub(super) fn suggest<'a>(
    failure: Failure,
    typed: &str,
    names: impl IntoIterator<Item = &'a str>,
) -> Failure {
    let names: Vec<&str> = names.into_iter().collect();
    let containing = || names.iter().copied().find(|name| typed.len() > 3 && name.contains(typed));
    match anachron_scenario::nearest(typed, names.iter().copied()).or_else(containing) {
        Some(name) if name != typed => failure.with_hint(format!("did you mean `{name}`?")),
        _ => failure,
    }
}

fn one((entry, mode): Row, args: &CampaignArgs, output: &mut Output) -> Result<Tally, Failure> {
    let mut campaign = Campaign::new(entry, mode).map_err(Failure::internal)?;
    if let Some(weakening) = &args.weakening {
        campaign.weaken(weakening).map_err(Failure::internal)?;
    }
    let Seeds { first, end } = args.seeds;
    let threads = args.budget.threads.unwrap_or_else(cores);
    let limits = args.budget.limits();
    let alone = Limits { threads: NonZeroUsize::MIN, memory: limits.memory / threads.get(), ..limits };
    let progress = Progress::of_seeds(mode.name, end - first, output.style);
    let mut tally = Tally::new(mode);
    let mut lost = None;
    let work = |seed| {
        let finding = campaign.finding(seed, alone, &INTERRUPTED);
        let spoilt = finding.decision == Decision::Undecided && interrupted();
        (!spoilt).then_some(finding)
    };
    over_seeds(first..end, threads, &INTERRUPTED, &work, &mut |finding| {
        progress.one_more();
        if !finding.is_clean(mode) {
            progress.one_found();
        }
        tally.add(finding);
        if lost.is_none()
            && let Err(error) = output.object(|| finding_object(mode, finding))
        {
            lost = Some(error);
            stop();
        }
    });
    drop(progress);
    if let Some(error) = lost {
        return Err(error.into());
    }
    output.object(|| tally_object(&tally))?;
    Ok(tally)
}

fn finding_object(mode: &Mode, finding: &Finding) -> String {
    jsonl::line(
        "finding",
        json!({
            "mode": mode.name,
            "seed": finding.seed,
            "verdict": finding.decision.name(),
            "promised": finding.level.map(State::name),
            "anomaly": finding.kind.map(AnomalyKind::name),
            "broken": finding.broken,
            "at_rest": finding.at_rest,
            "stuck": finding.stuck,
            "called": finding.called,
            "answered": finding.answered,
            "faults": finding.faults,
            "fingerprint": finding.fingerprint.map(|print| print.to_string()),
            "engine": ENGINE,
            "clean": finding.is_clean(mode),
        }),
    )
}

fn tally_object(tally: &Tally) -> String {
    jsonl::line(
        "campaign",
        json!({
            "mode": tally.mode.name,
            "promise": tally.mode.promise.name(),
            "seeds": tally.seeds,
            "called": tally.called,
            "answered": tally.answered,
            "faults": tally.faults,
            "violations": tally.violations,
            "undecided": tally.undecided,
            "graded": tally.graded,
            "holds": tally.holds,
            "broken": tally.broken,
            "diverged": tally.diverged,
            "stuck": tally.stuck,
            "digest": tally.digest().to_string(),
            "engine": ENGINE,
        }),
    )
}

/// One line a mode, the columns aligned.
fn table(tallies: &[Tally], output: &mut Output) -> Result<(), Failure> {
    let wrong = if output.style.ascii { "X" } else { "✗" };
    let header = ["mode", "seeds", "ok", wrong, "?", "invariants", "diverged", "stuck"];
    let mut rows = vec![header.map(str::to_owned)];
    for tally in tallies {
        rows.push([
            tally.mode.name.to_owned(),
            thousands(tally.seeds),
            format!("{}%", tally.answered * 100 / tally.called.max(1)),
            thousands(tally.violations),
            thousands(tally.undecided),
            thousands(tally.broken),
            thousands(tally.diverged),
            thousands(tally.stuck),
        ]);
    }
    output.text(&super::table::table(&rows, output.style))?;
    let legend = format!("(ok: successful operations, {wrong} non-linearizable runs, ? undecided runs)");
    Ok(output.text(&paragraph("", &legend, output.style))?)
}

/// What the table has no column for.
fn remarks(tally: &Tally, weakening: Option<&str>, output: &mut Output) -> Result<(), Failure> {
    let kinds: Vec<String> = tally
        .kinds
        .iter()
        .map(|(kind, (times, first))| format!("{kind} {} (first at seed {first})", thousands(*times)))
        .collect();
    if tally.graded > 0 {
        let (promise, holds, graded) =
            (tally.mode.promise.label(), thousands(tally.holds), thousands(tally.graded));
        output.line(&format!(
            "{}: its guarantee ({promise}) holds in {holds} of {graded} runs",
            tally.mode.name
        ))?;
    }
    if !kinds.is_empty() {
        let anomalies = format!("Anomalies in {}: {}", tally.mode.name, kinds.join(", "));
        output.text(&paragraph("", &anomalies, output.style))?;
    }
    let Some(finding) = &tally.first_unclean else { return Ok(()) };
    let mut said = Vec::new();
    if tally.mode.is_linearizable() && finding.decision != Decision::Linearizable {
        said.push(finding.decision.to_string());
    }
    if let Some(state) = finding.level.filter(|state| *state != State::Holds) {
        said.push(format!("its guarantee ({}) is {}", tally.mode.promise.label(), state.name()));
    }
    said.extend(finding.broken.iter().cloned());
    if !finding.at_rest {
        said.push("the replicas did not converge as guaranteed after healing".to_owned());
    }
    said.extend(finding.stuck.iter().map(|what| format!("{what} did not complete")));
    let lead = format!("{}, seed {}: ", tally.mode.name, finding.seed);
    output.text(&paragraph(&lead, &text::sentence(&said.join("; "), output.style), output.style))?;
    let print = finding.fingerprint.map_or(String::new(), |print| format!(" --expect-run {print}"));
    output.line(&format!(
        "Replay: anachron run {}{} --seed {} --engine {ENGINE}{print}",
        story_of(tally.mode, finding.seed),
        weakening.map_or(String::new(), |weakening| format!("+{weakening}")),
        finding.seed
    ))?;
    Ok(())
}
