//! `anachron catalogue`: does every story still come out as it says?

use std::io::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};

use anachron_experiment::catalogue::{Case, Missed, Plan, Verification, Warning, verify};
use anachron_experiment::judge::cores;
use anachron_experiment::soundness::Trouble;
use anachron_report::number::{count, thousands};
use anachron_report::{Style, jsonl, junit, text};
use anachron_scenario::Variant;
use serde_json::json;

use super::{paragraph, speed};
use crate::args::CatalogueArgs;
use crate::ci::{Annotation, annotate, cell, is_github, summarise};
use crate::exit::{Exit, Failure};
use crate::interrupt::{INTERRUPTED, stop};
use crate::library::{STORIES, WEAKENINGS};
use crate::output::{Output, note};
use crate::progress::Progress;
use crate::source::{self, Source};
use crate::target::Target;

/// A story, and those of its variants that were asked for.
struct Chosen {
    source: Source,
    variants: Vec<usize>,
}

impl Chosen {
    fn variants(&self) -> impl Iterator<Item = &Variant> {
        self.variants.iter().map(|&variant| &self.source.scenario.variants[variant])
    }
}

/// Verifies every variant that was asked for.
pub(crate) fn catalogue(args: &CatalogueArgs, output: &mut Output) -> Result<Exit, Failure> {
    let chosen = choose(&args.filter, output.style)?;
    let owners: Vec<(&Chosen, &Variant)> =
        chosen.iter().flat_map(|story| story.variants().map(move |variant| (story, variant))).collect();
    let mut cases = Vec::with_capacity(owners.len());
    for (story, variant) in &owners {
        cases.push(Case { variant, experiment: source::experiment(&story.source, variant)? });
    }
    let sources: Vec<&Path> = chosen.iter().map(|story| Path::new(&story.source.file)).collect();
    let junit = args.junit.as_deref().map(|path| Target::open(path, &sources)).transpose()?;
    announce(&chosen, cases.len(), output)?;
    let literals = literals(&chosen, output)?;
    let start = Instant::now();
    let threads = args.budget.threads.unwrap_or_else(cores);
    let plan = Plan { threads, limits: args.budget.limits(), most_seeds: args.most_seeds };
    let progress = Progress::of_seeds("checking scenarios", plan.most_runs(&cases), output.style);
    let mut verifications: Vec<Verification> = Vec::with_capacity(cases.len());
    let mut missed: Vec<Annotation> = Vec::new();
    let mut lost: Option<Failure> = None;
    verify(&cases, plan, &INTERRUPTED, &|| progress.one_more(), &mut |case, verification| {
        let (story, variant) = owners[case];
        if !verification.is_met() {
            progress.one_found();
        }
        let mut verification = verification.clone();
        verification.look_for_answers(&story.source.scenario, &cases[case]);
        verifications.push(verification.clone());
        let last_of_story = owners.get(case + 1).is_none_or(|(next, _)| !std::ptr::eq(*next, story));
        let mut tell = || -> Result<(), Failure> {
            output.object(|| object(&story.source, variant, &verification))?;
            missed.extend(annotations(&story.source, variant, &verification));
            if last_of_story {
                let first = case + 1 - story.variants.len();
                output.text(&told(story, &verifications[first..=case], output.style))?;
                output.finish()?;
            }
            Ok(())
        };
        if lost.is_none()
            && let Err(error) = tell()
        {
            lost = Some(error);
            stop();
        }
    });
    drop(progress);
    if let Some(error) = lost {
        return Err(error);
    }
    let exit = match exit(&verifications, cases.len()) {
        Exit::Interrupted => Exit::Interrupted,
        _ if literals > 0 => Exit::Violation,
        exit => exit,
    };
    sum_up(&chosen, &verifications, exit, start.elapsed(), output)?;
    if literals > 0 {
        output.line(&format!(
            "Found {} in scenario text; use placeholders so that the values come from the run",
            count(literals as u64, "hard-coded result")
        ))?;
        output.finish()?;
    }
    if is_github() {
        annotate(&missed);
        if let Err(error) = summarise(&summary(&chosen, &verifications)) {
            note(&format!("warning: cannot write the GitHub step summary: {error}"));
        }
    }
    if let Some(junit) = junit.filter(|_| exit != Exit::Interrupted) {
        let xml = junit::document("anachron catalogue", &suites(&chosen, &verifications));
        junit.sum_up(|file| file.write_all(xml.as_bytes()))?;
    }
    Ok(exit)
}

/// The stories that were asked for. A filter is a part of `STORY/VARIANT`, or a scenario file.
fn choose(filters: &[std::ffi::OsString], style: Style) -> Result<Vec<Chosen>, Failure> {
    let nothing = |filter: &std::ffi::OsStr| {
        let message = format!("no scenario or variant matches `{}`", source::quoted(filter, style));
        super::campaign::suggest(
            Failure::Told(Exit::Nothing, message),
            &filter.to_string_lossy(),
            source::story_ids(),
        )
        .with_hint("run `anachron list` to see all scenarios")
    };
    let mut chosen = Vec::new();
    let mut fits = vec![filters.is_empty(); filters.len().max(1)];
    for story in STORIES.iter().chain(WEAKENINGS) {
        let source = source::load(story.id.as_ref(), style)?;
        let wanted = |variant: &Variant, fits: &mut [bool]| {
            let name = format!("{}/{}", story.id, variant.name);
            let mut is_wanted = filters.is_empty();
            for (filter, fits) in filters.iter().zip(fits) {
                let is_part = filter.to_str().is_some_and(|filter| name.contains(filter));
                *fits |= is_part;
                is_wanted |= is_part;
            }
            is_wanted
        };
        let all = source.scenario.variants.iter().enumerate();
        let variants: Vec<usize> =
            all.filter(|(_, variant)| wanted(variant, &mut fits)).map(|(number, _)| number).collect();
        if !variants.is_empty() {
            chosen.push(Chosen { source, variants });
        }
    }
    for (filter, _) in filters.iter().zip(fits).filter(|(_, fits)| !fits) {
        let source = source::find(filter, style)?.ok_or_else(|| nothing(filter))?;
        let variants = (0..source.scenario.variants.len()).collect();
        chosen.push(Chosen { source, variants });
    }
    Ok(chosen)
}

/// Refuses captions that say outright what only a run can say; returns how many. Of a story without a single placeholder, as
/// those from before there were any, it only warns, once.
fn literals(chosen: &[Chosen], output: &mut Output) -> Result<usize, Failure> {
    let mut refused = 0;
    for Chosen { source, .. } in chosen {
        let found = source.literals();
        if !source.has_blanks() {
            if let Some(first) = found.first() {
                let more = match found.len() - 1 {
                    0 => String::new(),
                    more => format!(" (and {more} more like this)"),
                };
                note(&format!("warning: {first}{more}"));
            }
            continue;
        }
        for said in &found {
            output.text(&paragraph("", said, output.style))?;
            output
                .object(|| jsonl::line("literal", json!({ "scenario": source.scenario.id, "text": said })))?;
        }
        refused += found.len();
    }
    Ok(refused)
}

/// `1 scenario`, `8 scenarios`.
fn stories(chosen: &[Chosen]) -> String {
    count(chosen.len() as u64, "scenario")
}

fn announce(chosen: &[Chosen], variants: usize, output: &mut Output) -> Result<(), Failure> {
    let version = env!("CARGO_PKG_VERSION");
    output.object(|| {
        jsonl::start(&jsonl::Start {
            command: "catalogue",
            version,
            scenario: None,
            variant: None,
            seed: None,
        })
    })?;
    let parts = [stories(chosen), count(variants as u64, "variant"), format!("anachron {version}")];
    output.text(&anachron_report::verdict::footer(&parts, output.style))?;
    output.finish()?;
    Ok(())
}

/// How a story came out, as a sign.
fn mark(verifications: &[Verification], style: Style) -> &'static str {
    let met = verifications.iter().all(Verification::is_met);
    let cut_short = verifications.iter().any(|verification| verification.interrupted);
    let open = verifications.iter().all(|verification| verification.is_met() || verification.is_open());
    let mut warnings = verifications.iter().flat_map(|verification| &verification.warnings).peekable();
    if met && warnings.peek().is_some() {
        let is_silent = warnings.all(|warning| matches!(warning.trouble, Trouble::Unanswered(_)));
        return if is_silent { style.no_answer() } else { "!" };
    }
    match (met, open || cut_short, style.ascii) {
        (true, _, false) => "✓",
        (true, _, true) => "ok",
        (false, true, _) => "?",
        (false, false, false) => "✗",
        (false, false, true) => "X",
    }
}

/// A story in one line, and below it what is not as expected.
fn told(story: &Chosen, verifications: &[Verification], style: Style) -> String {
    let runs: u64 = verifications.iter().map(|verification| verification.runs).sum();
    let mark = mark(verifications, style);
    let parts = [count(verifications.len() as u64, "variant"), count(runs, "run")];
    let silent = story.variants().zip(verifications).filter(|(_, of)| !of.unanswered.is_empty());
    let silent: Vec<&str> = silent.map(|(variant, _)| &*variant.name).collect();
    let silent = match &silent[..] {
        [] => String::new(),
        names => format!("  {} unavailable in {}", style.no_answer(), names.join(", ")),
    };
    let said = format!("{}  {}{silent}", story.source.scenario.id, parts.join(", "));
    let mut out = paragraph(&format!("{} ", text::pad(mark, 2)), &said, style);
    for (variant, verification) in story.variants().zip(verifications) {
        for missed in &verification.missed {
            let said = format!("{}: {}", variant.name, in_words(missed));
            out += &paragraph("     ", &said, style);
            out += "       Replay: ";
            out += &replay(&story.source, variant, missed);
            out.push('\n');
        }
        for warning in &verification.warnings {
            out += &paragraph("     ", &format!("{}: warning: {}", variant.name, in_warning(warning)), style);
            out += "       Replay: ";
            out += &source::replay(&story.source, variant, warning.seed, warning.fingerprint);
            out.push('\n');
        }
        if verification.interrupted {
            out += &paragraph("     ", &format!("{}: interrupted", variant.name), style);
        }
    }
    out
}

fn replay(source: &Source, variant: &Variant, missed: &Missed) -> String {
    source::replay(source, variant, missed.seed, missed.fingerprint)
}

/// What is wrong, and how a story says that it is about just that.
fn in_warning(warning: &Warning) -> String {
    let field = match warning.trouble {
        Trouble::Silent { .. } => "falls_silent",
        Trouble::Unanswered(_) => "available",
        _ => "progresses",
    };
    format!("{}; if this is intended, declare it in `expect.{field}`", warning.trouble)
}

fn object(source: &Source, variant: &Variant, verification: &Verification) -> String {
    let warnings: Vec<_> = verification
        .warnings
        .iter()
        .map(|Warning { trouble, seed, fingerprint }| {
            json!({
                "trouble": trouble.name(),
                "text": trouble.to_string(),
                "seed": seed,
                "replay": source::replay(source, variant, *seed, *fingerprint),
            })
        })
        .collect();
    let missed: Vec<_> = verification
        .missed
        .iter()
        .map(|missed| {
            json!({
                "field": missed.field,
                "expected": missed.expected,
                "found": missed.found,
                "undecided": missed.undecided,
                "seed": missed.seed,
                "replay": replay(source, variant, missed),
            })
        })
        .collect();
    jsonl::line(
        "expectation",
        json!({
            "scenario": source.scenario.id,
            "variant": variant.name,
            "result": result(verification),
            "runs": verification.runs,
            "unanswered": verification.unanswered.clients,
            "found_at": verification.found_at,
            "missed": missed,
            "warnings": warnings,
        }),
    )
}

fn result(verification: &Verification) -> &'static str {
    if verification.is_met() {
        "met"
    } else if verification.missed.is_empty() {
        "interrupted"
    } else if verification.is_open() {
        "undecided"
    } else if verification.observes_nothing() {
        "nothing-observed"
    } else {
        "missed"
    }
}

/// A suite a story, a case a variant.
fn suites(chosen: &[Chosen], verifications: &[Verification]) -> Vec<junit::Suite> {
    let mut verifications = verifications.iter();
    let mut suites = Vec::with_capacity(chosen.len());
    for story in chosen {
        let cases = story.variants().zip(verifications.by_ref());
        let case = |(variant, verification): (&Variant, &Verification)| junit::Case {
            name: variant.name.clone(),
            file: story.source.file.clone(),
            outcome: outcome(&story.source, variant, verification),
        };
        suites
            .push(junit::Suite { name: story.source.scenario.id.clone(), cases: cases.map(case).collect() });
    }
    suites
}

fn outcome(source: &Source, variant: &Variant, verification: &Verification) -> junit::Outcome {
    let Some(first) = verification.missed.first() else {
        return if verification.interrupted {
            junit::Outcome::Skipped("interrupted".to_owned())
        } else if verification.unanswered.is_told {
            junit::Outcome::Passed
        } else {
            junit::Outcome::Skipped(format!("unavailable: {}", verification.unanswered))
        };
    };
    let told = verification
        .missed
        .iter()
        .map(|missed| format!("{}\n  Replay: {}\n", in_words(missed), replay(source, variant, missed)));
    let (message, detail) = (in_words(first), told.collect());
    if verification.is_open() {
        junit::Outcome::Error(message, detail)
    } else {
        junit::Outcome::Failed(message, detail)
    }
}

fn in_words(missed: &Missed) -> String {
    format!("{}: expected {}, found {}", missed.field, missed.expected, missed.found)
}

/// What is missed, each beside the line that states it.
fn annotations(source: &Source, variant: &Variant, verification: &Verification) -> Vec<Annotation> {
    let annotation = |missed: &Missed| {
        let place = source.place(variant, &["expect", missed.field], String::new());
        Annotation {
            file: source.file.clone().into(),
            line: place.line,
            column: place.column,
            title: format!("{} {}", source.scenario.id, variant.name),
            message: format!("{}\n{}", in_words(missed), replay(source, variant, missed)),
        }
    };
    verification.missed.iter().map(annotation).collect()
}

/// A table in Markdown with a row for each story, and one of all that was missed.
fn summary(chosen: &[Chosen], verifications: &[Verification]) -> String {
    let mut stories = "| | Scenario | Variants | Runs |\n|-|-|-|-|\n".to_owned();
    let mut missed = String::new();
    let mut rest = verifications;
    for story in chosen {
        let (own, others) = rest.split_at(story.variants.len().min(rest.len()));
        rest = others;
        if own.is_empty() {
            break;
        }
        let runs: u64 = own.iter().map(|verification| verification.runs).sum();
        let (mark, name) = (mark(own, Style::default()), cell(&story.source.scenario.id));
        let variants = own.len().to_string();
        stories += &["|", mark, "|", &name, "|", &variants, "|", &thousands(runs), "|\n"].join(" ");
        for (variant, verification) in story.variants().zip(own) {
            for one in &verification.missed {
                let again = replay(&story.source, variant, one);
                let row = [&variant.name, &in_words(one), &again].map(|said| cell(said));
                missed += &["|", &name, "|", &row.join(" | "), "|\n"].join(" ");
            }
        }
    }
    if !missed.is_empty() {
        missed = format!("\n| Scenario | Variant | Failed expectation | Replay |\n|-|-|-|-|\n{missed}");
    }
    format!("### anachron catalogue\n\n{stories}{missed}\n")
}

/// What is missed settles it; an open question comes next, then runs in which nothing was observed.
fn exit(verifications: &[Verification], cases: usize) -> Exit {
    let worst = |verification: &Verification| match result(verification) {
        "met" if verification.warnings.is_empty() => Exit::Fine,
        "met" => Exit::Unsound,
        "nothing-observed" => Exit::Nothing,
        "undecided" | "interrupted" => Exit::Undecided,
        _ => Exit::Violation,
    };
    let found: Vec<Exit> = verifications.iter().map(worst).collect();
    let order = [Exit::Violation, Exit::Undecided, Exit::Nothing, Exit::Unsound];
    if verifications.len() < cases || verifications.iter().any(|one| one.interrupted) {
        return Exit::Interrupted;
    }
    order.into_iter().find(|exit| found.contains(exit)).unwrap_or(Exit::Fine)
}

fn sum_up(
    chosen: &[Chosen],
    verifications: &[Verification],
    exit: Exit,
    elapsed: Duration,
    output: &mut Output,
) -> Result<(), Failure> {
    let of = |result_: &str| verifications.iter().filter(|one| result(one) == result_).count() as u64;
    let runs: u64 = verifications.iter().map(|verification| verification.runs).sum();
    let warnings = verifications.iter().map(|verification| verification.warnings.len() as u64).sum();
    let (met, missed, undecided) = (of("met"), of("missed") + of("nothing-observed"), of("undecided"));
    let verdict = match exit {
        Exit::Fine => "all passed".to_owned(),
        Exit::Unsound => format!("all passed, with {}", count(warnings, "warning")),
        Exit::Interrupted => format!("interrupted; {met} passed, {missed} failed"),
        _ if undecided > 0 => format!("{met} passed, {missed} failed, {undecided} undecided"),
        _ => format!("{met} passed, {missed} failed"),
    };
    let stories = stories(chosen);
    let variants = count(verifications.len() as u64, "variant");
    output.line(&format!("{stories}, {variants}: {verdict}"))?;
    output.object(|| {
        jsonl::line(
            "catalogue",
            json!({
                "stories": chosen.len(),
                "variants": verifications.len(),
                "met": met,
                "missed": missed,
                "undecided": undecided,
                "warnings": warnings,
                "runs": runs,
            }),
        )
    })?;
    output.finish()?;
    note(&speed(runs, elapsed));
    Ok(())
}
