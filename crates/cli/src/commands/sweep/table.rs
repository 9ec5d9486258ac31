//! What a sweep says to people: a row for each variant and point, and what the columns have no room for.

use anachron_experiment::measure::Statistic;
use anachron_experiment::sweep::Summary;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text;

use super::super::{measures, paragraph, table as columns};
use super::file::Header;
use super::{Row, Tally, lines};
use crate::exit::Failure;
use crate::output::Output;

/// Prints the overall result in one line, followed by the injected bugs.
pub(in super::super) fn verdict(
    header: &Header,
    rows: &[Row<'_>],
    output: &mut Output,
) -> Result<(), Failure> {
    let sum = |of: fn(&Tally) -> u64| rows.iter().map(|(_, tally)| of(tally)).sum::<u64>();
    let total = sum(|tally| tally.summary.seeds);
    let runs = count(total, "run");
    let (pass, fail) = if output.style.ascii { ("ok", "X") } else { ("✓", "✗") };
    // The first problem that occurred is reported. A violation is no problem if `--expect` asked for it.
    let violations = if header.expect.is_some() { 0 } else { sum(|tally| tally.summary.violations) };
    let problems = [
        (fail, "Unexpected verdict", sum(|tally| tally.missed)),
        (fail, "NOT LINEARIZABLE", violations),
        (fail, "Invariant, liveness or convergence failure", sum(|tally| tally.summary.unsound)),
        ("?", "Undecided", sum(|tally| tally.summary.undecided)),
        ("?", "No successful operations", sum(|tally| tally.summary.nothing_observed)),
    ];
    let line = match problems.into_iter().find(|(_, _, times)| *times > 0) {
        Some((mark, problem, times)) => format!("{mark} {problem} in {} of {runs}", thousands(times)),
        None if total == 0 => "? No runs completed".to_owned(),
        None if header.expect.is_some() => {
            format!("{pass} Expected verdict in {} of {runs}", thousands(total))
        }
        None => format!("{pass} No violations in {runs}"),
    };
    output.line(&line)?;
    if !header.weakened.is_empty() {
        let label = if header.weakened.len() == 1 { "Injected bug: " } else { "Injected bugs: " };
        output.text(&paragraph(label, &header.weakened.join(", "), output.style))?;
    }
    Ok(output.line("")?)
}

/// One line a row, the columns aligned.
pub(in super::super) fn table(rows: &[Row<'_>], output: &mut Output) -> Result<(), Failure> {
    let dash = if output.style.ascii { "-" } else { "–" };
    let (wrong, missing) = (if output.style.ascii { "X" } else { "✗" }, dash.to_owned());
    let seed = |seed: Option<u64>| seed.map_or(missing.clone(), |seed| seed.to_string());
    let header = ["variant", "seeds", wrong, "per 1,000 (95%)", "?", "first", "size", "diverged", "stuck"];
    let mut cells = vec![header.map(str::to_owned)];
    for (arm, tally) in rows {
        let summary = &tally.summary;
        let decided = summary.seeds - summary.undecided;
        cells.push([
            arm.label(),
            thousands(summary.seeds),
            thousands(summary.violations),
            // The interval of a rate is about chance; runs that are all the same have none.
            if decided == 0 || summary.is_one_run() {
                missing.clone()
            } else {
                wilson(summary.violations, decided).per_thousand(dash)
            },
            thousands(summary.undecided),
            seed(summary.first_violation),
            summary.smallest_core.map_or(missing.clone(), |core| core.to_string()),
            thousands(summary.diverged),
            thousands(summary.stuck),
        ]);
    }
    output.text(&columns::table(&cells, output.style))?;
    let legend = format!(
        "({wrong} violations, ? undecided, first: first {wrong} seed, size: smallest counterexample)"
    );
    Ok(output.text(&paragraph("", &legend, output.style))?)
}

/// What the table has no column for.
pub(in super::super) fn remarks(
    rows: &[Row<'_>],
    seeds: (u64, u64),
    output: &mut Output,
) -> Result<(), Failure> {
    let mut remarks = String::new();
    for (arm, tally) in rows {
        let Summary { kinds, cut_off, nothing_observed, troubles, .. } = &tally.summary;
        let name = arm.label();
        let kinds: Vec<String> = kinds
            .iter()
            .map(|(kind, (times, first))| format!("{kind} {} (first at seed {first})", thousands(*times)))
            .collect();
        if !kinds.is_empty() {
            remarks += &paragraph("", &format!("Anomalies in {name}: {}", kinds.join(", ")), output.style);
        }
        let mut remark = |text: String| remarks += &paragraph("", &format!("{name}: {text}"), output.style);
        if tally.summary.is_one_run() {
            remark("every seed produced the same run, so no rate is estimated".to_owned());
        }
        if *cut_off > 0 {
            remark(format!("{} reached the step limit", count(*cut_off, "run")));
        }
        if *nothing_observed > 0 {
            remark(format!("{} had no successful operations to check", count(*nothing_observed, "run")));
        }
        for (times, first, text) in troubles.values() {
            remark(format!("{text} ({}, starting with seed {first})", count(*times, "run")));
        }
        if let Some(first) = tally.worth_seeing[0] {
            let missed = count(tally.missed + tally.open, "run");
            remark(format!("{missed} did not have the expected verdict, starting with seed {}", first.seed));
        }
        if tally.summary.interrupted {
            remark(format!(
                "interrupted after {} of {}; the results cover only those seeds",
                thousands(tally.summary.seeds),
                count(seeds.1 - seeds.0, "seed")
            ));
        }
    }
    if !remarks.is_empty() {
        output.text(&format!("\n{remarks}"))?;
    }
    Ok(())
}

/// A line for each number that was measured, of each row; beside it by how much it is above that of the first row, compared
/// seed by seed.
pub(in super::super) fn measured(
    header: &Header,
    rows: &[Row<'_>],
    output: &mut Output,
) -> Result<(), Failure> {
    if header.measures.is_empty() {
        return Ok(());
    }
    let dash = if output.style.ascii { "-" } else { "–" };
    let all: Vec<Vec<Statistic>> = rows.iter().map(|(_, tally)| tally.statistics(&header.measures)).collect();
    let rivals = header.rivals().map_err(Failure::usage)?;
    let against = if header.against.is_empty() {
        rows.first().map(|(arm, _)| arm.label()).unwrap_or_default()
    } else {
        // The last part of a path is enough.
        let short = |said: &String| {
            let path = said.split('=').next().unwrap_or_default();
            path.rfind('.').map_or(said.as_str(), |dot| &said[dot + 1..]).to_owned()
        };
        header.against.iter().map(short).collect::<Vec<_>>().join(" ")
    };
    let against = text::sentence(&format!("difference from {against}"), output.style);
    let mut cells = vec![
        ["metric", "variant", "value (95% CI)", if rows.len() > 1 { &against } else { "" }]
            .map(str::to_owned),
    ];
    for name in &header.numbers {
        for (place, ((arm, tally), statistics)) in rows.iter().zip(&all).enumerate() {
            let Some(one) = statistics.iter().find(|one| one.name == *name) else { continue };
            let rival = rows[rivals[place]].1;
            let is_rival = rivals[place] == place;
            let above = (!is_rival).then(|| tally.pairs.difference(name, &tally.measures, &rival.measures));
            // Intervals are about chance, which has no part in runs that are all the same.
            let above = above.flatten().map(|above| {
                let is_certain = tally.summary.is_one_run() && rival.summary.is_one_run();
                if is_certain { above.without_interval() } else { above }
            });
            cells.push([
                text::sentence(name, output.style),
                arm.label(),
                measures::shown(one.unit, one.estimate, dash),
                above.map_or(String::new(), |above| measures::difference(one.unit, above, dash)),
            ]);
        }
    }
    output.line("")?;
    output.text(&columns::table(&cells, output.style))?;
    few_runs(rows, &rivals, &all, output)
}

/// Chance draws runs, not reads: where few runs have a stale read at all, its share can hide a difference that the runs show.
fn few_runs(
    rows: &[Row<'_>],
    rivals: &[usize],
    all: &[Vec<Statistic>],
    output: &mut Output,
) -> Result<(), Failure> {
    let has = |name: &str| all.iter().flatten().any(|one| one.name.ends_with(name));
    if !has("stale-reads") || has("violations") {
        return Ok(());
    }
    for (place, (arm, tally)) in rows.iter().enumerate() {
        let (rival, other) = rows[rivals[place]];
        let found = tally.pairs.difference("stale-reads", &tally.measures, &other.measures);
        let is_hidden =
            found.and_then(|found| found.interval).is_some_and(|(low, high)| low <= 0.0 && high >= 0.0);
        let rate = |tally: &Tally| {
            let summary = &tally.summary;
            (summary.violations, summary.seeds - summary.undecided)
        };
        let (own, theirs) = (rate(tally), rate(other));
        let (one, two) = (wilson(own.0, own.1), wilson(theirs.0, theirs.1));
        if is_hidden && (one.low > two.high || two.low > one.high) {
            let said = format!(
                "{}: {} of {} runs have a violation, compared with {} of {} for {}. Too few runs have stale reads \
                 for `stale-reads` to show this difference; use `--metric violations` instead.",
                arm.label(),
                thousands(own.0),
                thousands(own.1),
                thousands(theirs.0),
                thousands(theirs.1),
                rival.label()
            );
            output.text(&paragraph("", &said, output.style))?;
        }
    }
    Ok(())
}

/// An object a row, for programs.
pub(in super::super) fn objects(
    header: &Header,
    rows: &[Row<'_>],
    output: &mut Output,
) -> Result<(), Failure> {
    for (arm, tally) in rows {
        output.object(|| lines::summary(header, arm, tally))?;
    }
    Ok(())
}
