//! `anachron mutants`: after how many seeds is each known bug found, and what is the smallest run that shows it?

use std::fmt::Write as _;
use std::fs;
use std::io::Write as _;
use std::time::Instant;

use anachron_experiment::ENGINE;
use anachron_experiment::judge::cores;
use anachron_experiment::mutants::{Caught, Missed, Mutant, Oracle, is_as_told, needs, until_found};
use anachron_experiment::shrink::{Settings, Size};
use anachron_report::jsonl;
use anachron_report::number::{count, took};
use anachron_scenario::Scenario;
use serde_json::json;

use crate::args::MutantsArgs;
use crate::exit::{Exit, Failure, why};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::{Output, note};
use crate::progress::Progress;
use crate::source::quoted;
use crate::target::{Target, shown, takes_files};

/// What became of one bug.
struct Row {
    mutant: Mutant,
    caught: Option<Caught>,
    /// Why it was not found, if it was not.
    missed: Option<Missed>,
    /// The smallest case, and its size.
    smallest: Option<(Scenario, Size)>,
}

/// What stands above the rows of the report.
const HEAD: &str = "\
# How quickly a campaign finds injected bugs

A fault-injection campaign that finds nothing is convincing only if it can find real bugs. This report injects known bugs into the
strategies, one at a time, and runs the same scenarios as `anachron campaign`. The fault plan is not tailored to any bug.

| Column | Meaning |
|-|-|
| mode | The mode of the strategy in which the most seeds expose the bug |
| history | Seeds needed until a history violates the mode's consistency guarantee |
| invariants | Seeds needed until a protocol invariant is violated |
| convergence | Seeds needed until the replicas fail to converge as guaranteed after healing |
| liveness | Seeds needed until operations fail to complete after healing |
| any | Seeds needed until any of these four checks fails |
| smallest case | The size of the first failing run after shrinking |
| required faults | The faults and operator actions in the smallest case |

Seed counts are given as median / 90th percentile, estimated from the fraction of seeds that expose the bug. `anachron run <BUG>` replays
the smallest case, and `anachron catalogue` checks that it fails with the bug and passes without it.

";

/// Plants every bug that was asked for.
pub(crate) fn mutants(args: &MutantsArgs, output: &mut Output) -> Result<Exit, Failure> {
    let chosen = chosen(args, output)?;
    let target = args.report.as_deref().map(|path| Target::open(path, &[])).transpose()?;
    args.cases.as_deref().map_or(Ok(()), takes_files)?;
    let start = Instant::now();
    let threads = args.budget.threads.unwrap_or_else(cores);
    let limits = args.budget.limits();
    let settings = Settings { threads, limits, most_runs: args.most_runs };
    let mut rows = Vec::new();
    let wanted = chosen.len();
    for mutant in chosen {
        let id = mutant.id();
        let progress = Progress::start(&id, output.style);
        let caught = mutant.caught(args.seeds, threads, limits, &INTERRUPTED, &|| progress.one_more());
        let missed = caught.is_none().then(|| {
            let most = args.most_seeds.max(args.seeds);
            mutant.missed(args.seeds, most, threads, limits, &INTERRUPTED, &|| progress.one_more())
        });
        let observe = |_, size: Size| progress.say(&size.to_string());
        let file = args.cases.as_ref().map(|folder| folder.join(format!("{id}.json")));
        // A case that is there and still holds is kept.
        let known = file.as_ref().and_then(|path| Scenario::parse(&fs::read_to_string(path).ok()?).ok());
        let known = known.filter(|case| is_as_told(case, limits, &INTERRUPTED)).map(|case| {
            let size = Size::of(&case);
            (case, size)
        });
        let look = |caught: &Caught| mutant.smallest(caught, settings, &INTERRUPTED, &observe);
        let smallest = known.or_else(|| {
            let shrunk = look(caught.as_ref()?)?;
            Some((shrunk.scenario, shrunk.after))
        });
        drop(progress);
        if interrupted() {
            break;
        }
        let row = Row { mutant, caught, missed, smallest };
        if let (Some(path), Some((case, _))) = (file, &row.smallest) {
            let text = case.to_json().map_err(Failure::internal)?;
            fs::create_dir_all(path.parent().expect("it is in a folder")).map_err(|error| {
                Failure::usage(format!("cannot write `{}`: {}", shown(&path), why(&error)))
            })?;
            Target::open(&path, &[])?.sum_up(|file| file.write_all(text.as_bytes()))?;
        }
        output.object(|| object(&row))?;
        output.line(&line(&row))?;
        output.finish()?;
        rows.push(row);
    }
    note(&format!("{} in {}", count(rows.len() as u64, "injected bug"), took(start.elapsed())));
    if rows.len() < wanted {
        note("interrupted: the results are incomplete, so no report was written");
        return Ok(Exit::Interrupted);
    }
    if let Some(target) = target {
        target.sum_up(|file| file.write_all(report(&rows, args.seeds).as_bytes()))?;
    }
    Ok(Exit::Fine)
}

/// The bugs that were asked for; without any, all.
fn chosen(args: &MutantsArgs, output: &Output) -> Result<Vec<Mutant>, Failure> {
    let all = Mutant::all();
    for name in &args.weakening {
        if all.iter().all(|mutant| mutant.weakening.name != name && mutant.entry.name != name) {
            let known = all.iter().map(|mutant| mutant.weakening.name);
            let failure =
                Failure::usage(format!("unknown bug or strategy `{}`", quoted(name.as_ref(), output.style)));
            return Err(super::campaign::suggest(failure, name, known).with_hint(
                "run `anachron list --strategies <STRATEGY>` to see a strategy's injectable bugs",
            ));
        }
    }
    let is_meant = |mutant: &Mutant| {
        let is_named = |name: &String| name == mutant.weakening.name || name == mutant.entry.name;
        args.weakening.is_empty() || args.weakening.iter().any(is_named)
    };
    Ok(all.into_iter().filter(is_meant).collect())
}

/// `3 / 9`, or a dash.
fn seeds_until(times: u64, seeds: u64) -> String {
    until_found(times, seeds).map_or("–".to_owned(), |(half, most)| format!("{half} / {most}"))
}

fn line(row: &Row) -> String {
    let id = row.mutant.id();
    let Some(caught) = &row.caught else {
        let why = row.missed.map_or(String::new(), |missed| format!(". {missed}"));
        return format!("{id}: not found{why}");
    };
    let (half, most) = until_found(caught.times, caught.seeds).expect("it was found");
    let smallest =
        row.smallest.as_ref().map_or("it could not be reduced to a scenario".to_owned(), |(_, size)| {
            format!("smallest case: {size}")
        });
    format!("{id}: found in mode {} (seeds needed: median {half}, p90 {most}); {smallest}", caught.mode.name)
}

fn object(row: &Row) -> String {
    let until = |times: u64, seeds: u64| {
        until_found(times, seeds).map(|(half, most)| json!({"p50": half, "p90": most}))
    };
    let by = row.caught.as_ref().map(|caught| {
        let each = Oracle::ALL
            .iter()
            .zip(caught.by)
            .map(|(oracle, times)| (oracle.name().to_owned(), json!(until(times, caught.seeds))));
        serde_json::Value::Object(each.collect())
    });
    jsonl::line(
        "mutant",
        json!({
            "weakening": row.mutant.weakening.name,
            "strategy": row.mutant.entry.name,
            "mode": row.caught.as_ref().map(|caught| caught.mode.name),
            "seeds": row.caught.as_ref().map(|caught| caught.seeds),
            "found": row.caught.as_ref().map_or(0, |caught| caught.times),
            "until_found": row.caught.as_ref().and_then(|caught| until(caught.times, caught.seeds)),
            "by": by,
            "missed": row.missed.map(|missed| missed.to_string()),
            "operations": row.smallest.as_ref().map(|(_, size)| size.operations),
            "faults": row.smallest.as_ref().map(|(_, size)| size.faults),
            "needs": row.smallest.as_ref().and_then(|(case, _)| needs(case).ok()),
            "engine": ENGINE,
        }),
    )
}

fn report(rows: &[Row], seeds: u64) -> String {
    let mut out = HEAD.to_owned();
    let mut put = |line: String| writeln!(out, "{line}").expect("a string takes everything");
    let found = rows.iter().filter(|row| row.caught.is_some()).count();
    put(format!(
        "Generated by `anachron mutants --seeds {seeds} --cases scenarios/weakenings --report reports/mutants.md` with engine version \
         {ENGINE}. The campaign finds {found} of {} bugs within {seeds} seeds.\n",
        rows.len()
    ));
    put("| injected bug | mode | history | invariants | convergence | liveness | any | smallest case | required faults |".to_owned());
    put("|-|-|-|-|-|-|-|-|-|".to_owned());
    for row in rows {
        let Some(caught) = &row.caught else { continue };
        let by: Vec<String> = caught.by.iter().map(|&times| seeds_until(times, caught.seeds)).collect();
        let (size, needs) =
            row.smallest.as_ref().map_or(("–".to_owned(), String::new()), |(case, after)| {
                let operations = count(after.operations as u64, "operation");
                let needs = needs(case).unwrap_or_default();
                let needs = if needs.is_empty() { "none".to_owned() } else { needs.join(", ") };
                (format!("{operations}, {}", count(after.faults as u64, "fault")), needs)
            });
        put(format!(
            "| {} | {} | {} | {} | {size} | {needs} |",
            row.mutant.id(),
            caught.mode.name,
            by.join(" | "),
            seeds_until(caught.times, caught.seeds)
        ));
    }
    put(format!("\n## Not found within {seeds} seeds\n"));
    put("Each of these bugs has a targeted test in `crates/replication`.\n".to_owned());
    put("| injected bug | strategy | description | campaign result |".to_owned());
    put("|-|-|-|-|".to_owned());
    for row in rows.iter().filter(|row| row.caught.is_none()) {
        let Mutant { entry, weakening } = &row.mutant;
        put(format!(
            "| {} | {} | {} | {} |",
            weakening.name,
            entry.name,
            weakening.summary,
            row.missed.map_or(String::new(), |missed| missed.to_string())
        ));
    }
    out
}
