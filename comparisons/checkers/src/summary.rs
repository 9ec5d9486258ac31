//! Renders the report's summary: how often Anachron is the fastest checker, and the exceptions.
//!
//! The exceptions are computed from the measurements. Their explanations come from `reasons.txt`.

use std::fmt::Write;
use std::time::Duration;

use crate::checkers::Checker;
use crate::format;
use crate::runner::Row;

/// Lines of the form `PREFIX: reason`, for the families with that prefix. Lines that start with `#` are comments.
const REASONS: &str = include_str!("../reasons.txt");

/// A row in which another checker was at least as fast as Anachron, or decided a history that Anachron did not.
struct Loss<'r> {
    row: &'r Row,
    rival: Checker,
    rival_time: Duration,
    anachron_time: Option<Duration>,
}

/// Looks up the explanation for a family.
fn find_reason<'t>(reasons: &'t str, family: &str) -> Option<&'t str> {
    let lines = reasons.lines().filter(|line| !line.starts_with('#'));
    lines
        .filter_map(|line| line.split_once(':'))
        .find(|(name, _)| family.starts_with(name))
        .map(|(_, reason)| reason.trim())
}

/// Returns a loss if the fastest other checker in the row matched or beat Anachron, and `None` otherwise.
fn find_loss(row: &Row) -> Option<Loss<'_>> {
    let anachron_time = row.anachron_time();
    let others = row.outcomes.iter().filter(|(checker, _)| **checker != Checker::Anachron);
    let (rival, rival_time) = others
        .filter_map(|(rival, outcome)| Some((*rival, outcome.time()?)))
        .min_by_key(|(_, time)| *time)?;
    anachron_time.is_none_or(|time| time >= rival_time).then_some(Loss {
        row,
        rival,
        rival_time,
        anachron_time,
    })
}

/// Renders the summary section. `rows` must include Anachron's results.
pub(crate) fn render(rows: &[Row]) -> String {
    render_with_reasons(rows, REASONS)
}

fn render_with_reasons(rows: &[Row], reasons: &str) -> String {
    let anachron_time = Row::anachron_time;
    let decided = rows.iter().filter(|row| anachron_time(row).is_some()).count();
    let decided_only_by_anachron = rows
        .iter()
        .filter(|row| anachron_time(row).is_some())
        .filter(|row| row.outcomes.values().filter(|outcome| outcome.time().is_some()).count() == 1)
        .count();
    let losses: Vec<Loss<'_>> = rows.iter().filter_map(find_loss).collect();
    let undecided: Vec<&Row> =
        rows.iter().filter(|row| row.outcomes.values().all(|outcome| outcome.time().is_none())).collect();
    let wins = rows.len() - losses.len() - undecided.len();
    let mut text = format!(
        "## Summary\n\n\
         Anachron decided {decided} of {} histories within the limits. It was the fastest checker on \
         {wins}, including {decided_only_by_anachron} that no other checker decided.\n",
        rows.len()
    );
    if losses.is_empty() {
        text.push_str("\nNo other checker matched or beat Anachron on any history.\n");
    } else {
        text.push_str(
            "\n\
             Another checker matched or beat Anachron on these histories:\n\n\
             | family | concurrency | operations | Anachron | fastest other checker | time ratio |\n\
             |---|---|---|---|---|---|\n",
        );
        for Loss { row, rival, rival_time, anachron_time } in &losses {
            let _ = writeln!(
                text,
                "| {} | {} | {} | {} | {rival} {} | {} |",
                row.family.name,
                row.concurrency,
                format::count(row.operations),
                anachron_time.map_or("no verdict".to_owned(), format::time),
                format::time(*rival_time),
                anachron_time.map_or("–".to_owned(), |time| format::ratio(time, *rival_time)),
            );
        }
        text.push_str("\nReasons:\n\n");
        let missing = "No reason recorded. Add one to `comparisons/checkers/reasons.txt`.";
        let mut listed = Vec::new();
        for reason in losses.iter().map(|loss| find_reason(reasons, loss.row.family.name).unwrap_or(missing))
        {
            if !listed.contains(&reason) {
                listed.push(reason);
                let _ = writeln!(text, "- {reason}");
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::checkers::Verdict;
    use crate::family::{all_families, find_family};
    use crate::runner::{NoVerdict, Outcome};

    fn decided(milliseconds: u64) -> Outcome {
        let time = Duration::from_millis(milliseconds);
        Outcome::Decided { verdict: Verdict::Linearizable, time, peak_kib: 1 }
    }

    fn row(operations: usize, anachron: Outcome, porcupine: Outcome) -> Row {
        let outcomes = BTreeMap::from([(Checker::Anachron, anachron), (Checker::PorcupineRs, porcupine)]);
        Row { family: find_family("cas").expect("the family exists"), concurrency: 5, operations, outcomes }
    }

    #[test]
    fn lists_losses_with_their_reasons() {
        let rows = [
            row(1, decided(1), decided(2)),
            row(2, decided(4), decided(2)),
            row(3, decided(2), Outcome::NoVerdict(NoVerdict::Timeout)),
            row(4, Outcome::NoVerdict(NoVerdict::Timeout), decided(3)),
            row(5, Outcome::NoVerdict(NoVerdict::Timeout), Outcome::Skipped),
        ];
        let text = render_with_reasons(&rows, "");
        assert!(text.contains("Anachron decided 3 of 5 histories"), "{text}");
        assert!(text.contains("fastest checker on 2, including 1 that no other checker decided."), "{text}");
        assert!(text.contains("| 5 | 2 | 4.0 ms | porcupine-rs 2.0 ms | ×2.0 |"), "{text}");
        assert!(text.contains("| 5 | 4 | no verdict | porcupine-rs 3.0 ms | – |"), "{text}");
        assert!(text.contains("No reason recorded"), "{text}");
        let explained = render_with_reasons(&rows, "# comment\ncas: example reason\n");
        assert!(explained.contains("- example reason\n"), "{explained}");
        assert!(!explained.contains("No reason recorded"));
    }

    #[test]
    fn reports_when_there_are_no_losses() {
        let text = render_with_reasons(&[row(1, decided(1), decided(2))], "");
        assert!(text.contains("No other checker matched or beat Anachron on any history."), "{text}");
        assert!(!text.contains("Another checker"));
    }

    #[test]
    fn reasons_name_known_families() {
        for line in REASONS.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty()) {
            let (name, reason) =
                line.split_once(':').unwrap_or_else(|| panic!("expected `FAMILY: reason`, found `{line}`"));
            assert!(all_families().any(|family| family.name.starts_with(name)), "no family {name}");
            assert!(!reason.trim().is_empty(), "{name} has no reason");
        }
    }
}
