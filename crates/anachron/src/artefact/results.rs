//! Extracts the results from a command's output, so that releases with different wording can be compared.
//!
//! | Output | Compared |
//! |-|-|
//! | JSON and JSON Lines | every recorded field, except prose and metadata |
//! | `sweep`, `merge`, `compare`, `campaign`, `matrix` | table rows, anomaly counts and fingerprints |
//! | `run` | the fingerprint, metrics and consistency levels |
//! | `check` | the verdict of each file, and consistency levels |
//! | `explore` | the length of the counterexample, or the number of states |
//! | `mutants` | the seed counts and smallest case of each bug |
//! | Markdown and JUnit reports | table cells and test counts |
//!
//! The same rules apply to the recorded and the reproduced output, so they must recognize the text of every release.

use anachron_report::number::significant_digits;
use anachron_scenario::Scenario;
use serde_json::{Deserializer, Value as Json};

/// JSON fields that hold prose, describe the checker's work, or depend on the release.
const IGNORED_FIELDS: [&str; 16] = [
    "title",
    "theme",
    "story",
    "setup",
    "notice",
    "source",
    "sentences",
    "said",
    "text",
    "version",
    "build",
    "metric_version",
    "checksum",
    "check_ms",
    "road",
    "configurations",
];
/// The symbols that represent a verdict, in Unicode and ASCII.
const MARKS: [&str; 10] = ["✓", "✗", "◐", "?", "!", "ok", "OK", "X", "+", "~"];
/// Words in table cells that are neither labels nor numbers.
const UNITS: [&str; 9] = ["ms", "%", "point", "points", "(?", "to", "?)", "–", "-"];
/// The headings of the first column of each table.
const HEADINGS: [&str; 5] = ["variant", "measure", "metric", "mode", "strategy"];

/// Returns whether two JSON or JSON Lines texts have the same results, or `None` if the recorded text is not JSON.
pub(super) fn is_same_json(recorded: &str, reproduced: &str) -> Option<bool> {
    let parse = |text| {
        let mut values: Vec<Json> =
            Deserializer::from_str(text).into_iter().collect::<Result<_, _>>().ok()?;
        // Ignore the steps of a walkthrough, which are prose.
        values.retain(|value| value["kind"] != "moment");
        Some(Json::Array(values))
    };
    let recorded = parse(recorded)?;
    Some(parse(reproduced).is_some_and(|reproduced| is_same_value(&recorded, &reproduced)))
}

fn is_same_value(recorded: &Json, reproduced: &Json) -> bool {
    match (recorded, reproduced) {
        (Json::Object(_), Json::Object(_)) => {
            match normalize_scenario(recorded).zip(normalize_scenario(reproduced)) {
                // A scenario omits default values, so an added field is a difference too.
                Some((mut old, mut new)) => {
                    // A case of an earlier release had an ID that implied its checks, and did not always record its failure.
                    if old["checks"]["against"].is_null() && !new["checks"]["against"].is_null() {
                        for field in ["id", "checks", "known_failures"] {
                            old[field] = Json::Null;
                            new[field] = Json::Null;
                        }
                    }
                    has_same_fields(&old, &new) && has_same_fields(&new, &old)
                }
                None => has_same_fields(recorded, reproduced),
            }
        }
        (Json::Array(old), Json::Array(new)) => {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_same_value(old, new))
        }
        // Strings with spaces are prose, which may be reworded. Names and enumerated values have no spaces.
        (Json::String(old), Json::String(new)) => old == new || old.contains(' ') && new.contains(' '),
        _ => recorded == reproduced,
    }
}

/// Returns whether each field of `recorded` matches in `reproduced`, which may have extra fields from a later release.
fn has_same_fields(recorded: &Json, reproduced: &Json) -> bool {
    recorded.as_object().into_iter().flatten().all(|(name, value)| {
        // A sweep's header hashes the scenario's text, including its descriptions.
        let is_scenario_hash = name == "digest" && recorded["kind"] == "header";
        let is_ignored = IGNORED_FIELDS.contains(&name.as_str()) && !value.is_object();
        // These only qualify the results. The warnings of a coverage object follow from its counts.
        let is_context = name.starts_with('#')
            || ["assumptions", "caveats", "notices", "notes"].contains(&name.as_str())
            || name == "warnings" && recorded.get("random_faults").is_some();
        // A state file has the length and the checksum of its CSV file, which may gain columns and is compared by itself.
        let is_csv_prefix = name == "table" && value.get("checksum").is_some();
        if name == "differences" {
            return is_same_value(&without_bounds_of_shares(value), &reproduced[name]);
        }
        is_scenario_hash
            || is_csv_prefix
            || is_context
            || is_ignored
            || is_same_value(value, &reproduced[name])
    })
}

/// Removes the intervals from differences of shares. Those of earlier releases were too wide if one side was constant.
fn without_bounds_of_shares(differences: &Json) -> Json {
    let mut differences = differences.clone();
    let entries = differences.as_object_mut().into_iter().flat_map(|entries| entries.values_mut());
    for entry in entries.filter(|entry| entry["unit"] == "share").filter_map(Json::as_object_mut) {
        entry.retain(|field, _| field != "low" && field != "high");
    }
    differences
}

/// Rewrites a scenario with this release's field names. Returns `None` for any other value.
fn normalize_scenario(value: &Json) -> Option<Json> {
    value.get("cluster")?;
    serde_json::from_str(&Scenario::parse(&value.to_string()).ok()?.to_json().ok()?).ok()
}

/// Returns the results in the human-readable output of a subcommand.
pub(super) fn extract_from_stdout(subcommand: &str, text: &str) -> Vec<String> {
    let all_words: Vec<&str> = text.split_whitespace().collect();
    let mut results: Vec<&str> = Vec::new();
    match subcommand {
        "sweep" | "merge" | "compare" | "campaign" | "matrix" => {
            // Earlier releases lacked the last columns of the first table, which ends at its legend.
            let mut new_columns = ["violations:", "failed:", "failures:"]
                .iter()
                .filter(|entry| all_words.contains(entry))
                .count();
            for block in split_blocks(text) {
                if block.starts_with('(') || ["campaign", "matrix"].contains(&subcommand) {
                    new_columns = 0;
                }
                let counts = if subcommand == "campaign" { parse_campaign_row(block) } else { None };
                let row = counts.unwrap_or_else(|| parse_row(block, subcommand == "matrix"));
                results.extend(
                    row.iter()
                        .take(row.len().saturating_sub(new_columns))
                        .map(|cell| cell.trim_end_matches('*')),
                );
            }
            for window in all_words.windows(6) {
                if let [anomaly, runs, "(first", "at", "seed", seed] = *window {
                    results.extend([
                        anachron_experiment::find_anomaly(anomaly).map_or(anomaly, |kind| kind.name()),
                        runs,
                        seed.trim_end_matches(','),
                    ]);
                }
            }
        }
        "run" => results
            .extend(text.lines().flat_map(parse_metric).chain(text.lines().filter_map(parse_level_mark))),
        "check" => {
            results.extend(
                text.lines().filter_map(leading_mark).chain(text.lines().filter_map(parse_level_mark)),
            );
        }
        "explore" => {
            for window in all_words.windows(3) {
                if let ["after" | "all", number, unit] = *window
                    && (unit.starts_with("step") || unit.starts_with("state"))
                {
                    results.push(number);
                }
            }
        }
        "mutants" => {
            for block in split_blocks(text) {
                results.extend(block.split_whitespace().next());
                results.extend(numbers_and_fingerprints(block).filter(|_| !block.contains(": not found")));
            }
        }
        _ => {}
    }
    let per_block = match subcommand {
        // A campaign lists one failing run per cause, but early releases listed only one per mode, so compare just the first.
        "campaign" => 1,
        // Earlier releases printed no replay commands.
        "merge" => 0,
        _ => usize::MAX,
    };
    let in_block = |block| words(block).filter(|word| is_fingerprint(word)).take(per_block);
    let mut fingerprints: Vec<&str> = split_blocks(text).into_iter().flat_map(in_block).collect();
    fingerprints.dedup();
    results.into_iter().chain(fingerprints).map(round_decimals).collect()
}

/// Compares extracted results. A recorded interval may be absent, because earlier releases printed one for a constant.
pub(super) fn are_same(mut recorded: &[String], mut reproduced: &[String]) -> bool {
    loop {
        (recorded, reproduced) = match (recorded, reproduced) {
            ([old, rest @ ..], [new, others @ ..]) if old == new => (rest, others),
            ([range, rest @ ..], _) if range.starts_with('(') && range.ends_with(')') => (rest, reproduced),
            ([low, high, rest @ ..], _) if low.starts_with('(') && high.ends_with(')') => (rest, reproduced),
            _ => return recorded.is_empty() && reproduced.is_empty(),
        };
    }
}

/// Rounds the decimal numbers in a cell to three digits, which is all that earlier releases printed for a narrow interval.
fn round_decimals(cell: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_digit() && c != '.';
    let round = |part: &str| {
        let digits = part.trim_end_matches(is_separator);
        match digits.parse() {
            Ok(number) if digits.contains('.') => significant_digits(number) + &part[digits.len()..],
            _ => part.to_owned(),
        }
    };
    cell.split_inclusive(is_separator).map(round).collect()
}

/// Returns the results in a JUnit or Markdown report.
pub(super) fn extract_from_report(text: &str) -> Vec<String> {
    let mut results = Vec::new();
    for line in text.lines().map(str::trim) {
        if line.starts_with("<test") {
            // An element is empty unless the release adds output to it.
            let attributes = line.trim_end_matches(['/', '>', '"']).split("\" ");
            // Releases also differ in the attributes that are not results.
            let others = ["time=", "file=", "classname=", "<testsuite name="];
            results.extend(attributes.filter(|text| !others.iter().any(|name| text.starts_with(name))));
        } else if let Some(tag) =
            ["<failure", "<error", "<skipped"].iter().find(|tag| line.starts_with(**tag))
        {
            results.push(tag);
        } else if line.starts_with('|') {
            // Longer cells are prose or commands.
            for cell in line.split('|').filter(|cell| cell.split_whitespace().count() <= 4) {
                results.extend(cell.matches(['✓', '✗', '◐']).chain(numbers_and_fingerprints(cell)));
                results.extend(Some(cell.trim()).filter(|cell| ["yes", "no", "linearizable"].contains(cell)));
            }
        }
    }
    results.into_iter().map(str::to_owned).collect()
}

/// Splits a text before each line that is not indented.
fn split_blocks(text: &str) -> Vec<&str> {
    let mut blocks = Vec::new();
    let mut start = 0;
    for (newline, _) in text.match_indices('\n') {
        if !text[newline + 1..].starts_with(' ') {
            blocks.push(&text[start..newline]);
            start = newline + 1;
        }
    }
    blocks.push(&text[start..]);
    blocks
}

/// Returns the name and values of a table row, or nothing if the block is a heading or prose.
///
/// In a narrow table, a row is a name followed by indented lines of headings and values. If `has_marks` is set, the
/// symbols in [`MARKS`] count as values too.
fn parse_row(block: &str, has_marks: bool) -> Vec<&str> {
    let is_value = |word: &str| is_number(word.trim_start_matches('(')) || has_marks && MARKS.contains(&word);
    let mut words = block.split_whitespace();
    let Some(name) = words.next().filter(|name| !HEADINGS.contains(name) && !name.ends_with([':', ',']))
    else {
        return Vec::new();
    };
    let mut values = Vec::new();
    let mut previous = name;
    for word in words {
        // The headings `per 1,000` and `(95% CI)` contain numbers.
        if is_value(word) && previous != "per" && !word.starts_with("(95%") {
            values.push(word);
        }
        previous = word;
    }
    if anachron_experiment::metrics::distribution_name(name).is_some() && name.strip_suffix(".mean").is_none()
    {
        // For a percentile, early releases showed the value and its interval, but not the difference from the baseline.
        values.truncate(if values.get(1).is_some_and(|value| value.starts_with('(')) { 2 } else { 1 });
    }
    let first_line = block.lines().next().unwrap_or_default();
    let is_label = |word: &&str| !is_value(word) && !UNITS.contains(word) && !word.contains('=');
    let labels = first_line.split_whitespace().skip(1).filter(is_label).count();
    let is_row = if block.contains('\n') {
        labels == 0
    } else {
        let is_metric = anachron_experiment::metrics::distribution_name(name).is_some()
            || block.contains(" %")
            || block.contains('=');
        labels <= 1 && (is_metric || block.contains("  ") || values.len() > 3)
    };
    if !is_row || values.is_empty() {
        return Vec::new();
    }
    values.insert(0, name);
    values
}

/// Returns the columns of a campaign's row that every release has printed: its keys, the seeds, the violations and the undecided runs.
fn parse_campaign_row(block: &str) -> Option<Vec<&str>> {
    let cells = block.split("  ").map(str::trim).filter(|cell| !cell.is_empty() && !cell.ends_with('%'));
    let mut row: Vec<&str> = cells.collect();
    let last_number = row.iter().rposition(|cell| is_number(cell))?;

    // A row ends with the number of broken guarantees and a remark. In earlier releases, it had one key and ended with other counts.
    let has_remark = last_number + 1 < row.len();
    row.truncate(if has_remark { last_number } else { 4 });
    let [_, .., seeds, violations, undecided] = row[..] else { return None };
    [seeds, violations, undecided].into_iter().all(is_number).then_some(row)
}

/// Returns the name and value from a line such as `latency.read.ok.p50  2 ms`.
fn parse_metric(line: &str) -> Vec<&str> {
    let Some((name, rest)) = line.split_once("  ") else { return Vec::new() };
    match rest.split_whitespace().collect::<Vec<_>>()[..] {
        [value] | [value, "ms" | "%"] if is_number(value) && !name.is_empty() && !name.contains(' ') => {
            vec![name, value]
        }
        _ => Vec::new(),
    }
}

/// Returns the verdict symbol from a consistency level's line, such as `✗ sequential  violated`.
fn parse_level_mark(line: &str) -> Option<&str> {
    let has_state = line.split("  ").any(|cell| ["holds", "broken", "violated"].contains(&cell.trim()));
    leading_mark(line.trim_start()).filter(|_| has_state)
}

fn leading_mark(line: &str) -> Option<&str> {
    line.split(' ').next().filter(|word| MARKS.contains(word))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && !".-".contains(c))
        .map(|word| word.trim_end_matches('.'))
}

/// Returns the numbers and fingerprints in a text.
fn numbers_and_fingerprints(text: &str) -> impl Iterator<Item = &str> {
    words(text).filter(|word| is_number(word) || is_fingerprint(word))
}

/// Returns whether a word starts with a digit, after any minus signs. This includes ranges and numbers with a suffix.
fn is_number(word: &str) -> bool {
    word.trim_start_matches('-').starts_with(|c: char| c.is_ascii_digit())
}

fn is_fingerprint(word: &str) -> bool {
    word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_match_in_the_tables_of_earlier_releases() {
        let constant = "stale-reads  b  20 % (0.622–90.9)  0 points (-73 to 73)\n";
        let list = "election.p99\n  variant a t=2   value (95% CI) 353 ms (331–?)\n  difference from a t=1 -291 ms (? to ?)\n";
        for (old, new, is_same) in [
            (constant, "stale-reads b 20 % 0 points\n", true),
            (constant, "stale-reads  b  21 %  0 points\n", false),
            (constant, "stale-reads  b  20 % (1–90.9)  0 points\n", false),
            (list, "election.p99 t=2 353 ms (331–?) -291 ms (? to ?)\n", true),
            (list, "election.p99 t=2 354 ms (331–?) -291 ms (? to ?)\n", false),
        ] {
            let [old, new] = [old, new].map(|text| extract_from_stdout("sweep", text));
            assert_eq!(are_same(&old, &new), is_same, "{new:?}");
        }
    }

    #[test]
    fn anomalies_match_their_names_in_earlier_releases() {
        for kind in anachron_checker::explain::AnomalyKind::ALL {
            let line = format!("Anomalies in raft: {}", crate::sweeps::text::describe_anomaly(kind, 3, 7));
            assert_eq!(extract_from_stdout("campaign", &line), [kind.name(), "3", "7)"]);
        }
    }

    #[test]
    fn numbers_ignore_wording_but_keep_signs_and_order() {
        let actual: Vec<_> = numbers_and_fingerprints("op1 took -1.5 ms (2–3); seed 7.").collect();
        assert_eq!(actual, ["-1.5", "2", "3", "7"]);
    }

    #[test]
    fn campaign_counts_do_not_depend_on_the_heading_or_the_remark() {
        for (heading, remark) in [("mode", "passed"), ("variant", "not linearizable, as expected")] {
            let text = format!("{heading}  seeds  ✗  ?  broken  result\nabd  20  2  1  0  {remark}\n");
            assert_eq!(extract_from_stdout("campaign", &text), ["abd", "20", "2", "1"]);
        }
        assert_eq!(extract_from_stdout("campaign", "abd  20  77%  2  1  2  0  0"), ["abd", "20", "2", "1"]);
        let varied = extract_from_stdout("campaign", "abd  3  5  20  2  1  0  undecided");
        assert_eq!(varied, ["abd", "3", "5", "20", "2", "1"]);
    }

    #[test]
    fn row_is_parsed_in_every_layout() {
        let expected = ["raft", "20", "1", "50", "(9–236)"];
        for text in [
            "✗ NOT LINEARIZABLE in 1 of 20 runs\nvariant  seeds  ✗  per 1,000 (95%)\nraft n=3  20     1  50 (9–236)\n",
            "variant seeds ✗ per 1,000\n                (95%)\nraft n=3 20 1 50 (9–236)\nraft: 2 runs reached the step limit\n",
            "raft n=3\n  seeds 20   ✗ 1\n  per 1,000 (95%) 50\n  (9–236)\n",
        ] {
            assert_eq!(extract_from_stdout("sweep", text), expected, "{text}");
        }
    }

    #[test]
    fn explore_output_of_the_first_release_is_recognized() {
        assert_eq!(extract_from_stdout("explore", "✗ stale read after 7 steps: 744 states in 9 ms"), ["7"]);
        assert_eq!(extract_from_stdout("explore", "✓ no violation in all 6,960 states in 2 s"), ["6,960"]);
    }

    #[test]
    fn a_state_file_may_cover_a_longer_table() {
        let state =
            |bytes, seed| format!(r#"{{"next_seed":{seed},"table":{{"bytes":{bytes},"checksum":"a"}}}}"#);
        assert_eq!(is_same_json(&state(10, 4), &state(20, 4)), Some(true));
        assert_eq!(is_same_json(&state(10, 4), &state(10, 5)), Some(false));
    }

    #[test]
    fn json_comparison_ignores_prose() {
        let recorded = r#"{"verdict":"linearizable","seed":1,"headline":"all is well"}"#;
        for (from, to, is_same) in [
            ("all is well", "no violations found", true),
            ("\"seed\"", "\"added\":2,\"seed\"", true),
            ("linearizable", "undecided", false),
            (":1", ":2", false),
            ("\"seed\":1,", "", false),
            ("}", "}{}", false),
        ] {
            assert_eq!(is_same_json(recorded, &recorded.replace(from, to)), Some(is_same), "{to}");
        }
        assert_eq!(is_same_json("variant  seeds", recorded), None);
    }
}
