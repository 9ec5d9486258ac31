//! Checks that whatever a step or `show` says about a node holds when it is added to the script as an `expect` line.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron::runs::Runner;
use anachron::scenarios::Source;
use anachron_report::Style;
use anachron_report::script::steps_text;

use super::{LINEARIZABLE, Random, WEAKER, script};
use crate::harness::runs_all_cases;

/// Returns the index of each step's line, and the lines that describe the step.
fn descriptions(text: &str) -> Vec<(usize, Vec<String>)> {
    let source = Source::parse(text).and_then(|source| source.with_changes(&[], &[]));
    let source = source.unwrap_or_else(|error| panic!("{error}\n{text}"));
    let interrupt = AtomicBool::new(false);
    let runner =
        Runner::new(&source, &source.scenario.variants[0]).unwrap_or_else(|error| panic!("{error}\n{text}"));
    let report = runner.run(&interrupt).expect("nothing interrupts the run");

    let script = source.scenario.script().expect("a script");
    let style = Style { width: 2000, ..Style::default() };
    let accounts = report.step_accounts(&script, style);
    let described = script.steps.iter().zip(accounts).map(|(step, account)| {
        let rows = steps_text(std::slice::from_ref(&account), style);
        let details = rows.lines().skip(1).map(|row| row.trim().to_owned());
        (step.line, account.clauses.iter().cloned().chain(details).collect())
    });
    described.collect()
}

fn node_list(nodes: &str) -> String {
    if nodes == "all nodes" { "all".to_owned() } else { nodes.replace(" and ", " ").replace(',', "") }
}

/// Converts stored versions, such as `siblings X=1 [1, 0] and X=2 [0, 1]`, and drops the clocks that a script cannot state.
fn versions(text: &str) -> String {
    let stated =
        text.trim_start_matches("siblings ").split(" and ").map(|version| match version.split_once(" (") {
            Some((value, clock))
                if clock.split_once('@').is_none_or(|(counter, _)| counter.parse::<u64>().is_err()) =>
            {
                value
            }
            _ => version,
        });
    stated.collect::<Vec<_>>().join(" and ")
}

/// Returns what a clause says about some nodes. `write` is the assignment that the step's client last asked for.
fn claim_of_clause(clause: &str, write: Option<&str>) -> Option<String> {
    if let Some(nodes) = clause.strip_prefix("stored on ") {
        return Some(format!("{} at {}", write?, node_list(nodes.split(" with ").next()?)));
    }
    if let Some((nodes, stored)) = clause.split_once(" stores ").or_else(|| clause.split_once(" store ")) {
        return stored.contains('=').then(|| format!("{} at {}", versions(stored), node_list(nodes)));
    }

    let (node, predicate) = clause.split_once(' ').filter(|(node, _)| node.starts_with('n'))?;
    match predicate {
        "is down" => Some(clause.to_owned()),
        _ => predicate.starts_with("becomes ").then(|| format!("{node} leads")),
    }
}

/// Returns what a row of `show` says about its node.
fn claims_of_row(row: &str, has_terms: bool) -> Vec<String> {
    let values = |node: &str, values: &str| -> Vec<String> {
        let objects = values.split("; ").filter(|part| part.contains('='));
        objects.map(|object| format!("{} at {node}", versions(object))).collect()
    };
    if let Some((node, stored)) = row.split_once(" has ") {
        return values(node, stored);
    }

    let mut columns = row.split("  ").map(str::trim).filter(|column| !column.is_empty());
    let (Some(node), Some(role)) = (columns.next().filter(|node| node.starts_with('n')), columns.next())
    else {
        return Vec::new();
    };
    let data = columns.collect::<Vec<_>>().join(" ");
    let mut claims = Vec::from_iter((role == "down").then(|| format!("{node} is down")));
    if data == "no data" {
        let is_replica = !["controller", "master", "down"].iter().any(|other| role.starts_with(other));
        claims.extend(is_replica.then(|| format!("X=nothing at {node}")));
    } else if has_terms && data.starts_with(|c: char| c.is_ascii_digit()) {
        let terms = data
            .split(' ')
            .filter_map(|cell| cell.split(':').next().filter(|term| term.parse::<u64>().is_ok()));
        claims.push(format!("log {node} {}", terms.collect::<Vec<_>>().join(" ")));
    } else if data.contains('(') || data.contains('[') {
        claims.extend(values(node, &data));
    }
    claims
}

/// Returns the script with an `expect` line for each claim of its output, and the number of those.
fn with_expectations(text: &str, has_terms: bool) -> (String, usize) {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    let mut writes: BTreeMap<&str, Option<&str>> = BTreeMap::new();
    let mut count = 0;
    for (line, parts) in descriptions(text) {
        let words: Vec<&str> = text.lines().nth(line).expect("a line").split(' ').collect();
        if let [client, verb @ ("writes" | "reads"), argument, ..] = words[..] {
            writes.insert(client, (verb == "writes").then_some(argument));
        }

        let claims: Vec<String> = if words == ["show"] {
            parts.iter().flat_map(|row| claims_of_row(row, has_terms)).collect()
        } else {
            parts
                .iter()
                .filter_map(|clause| claim_of_clause(clause, writes.get(words[0]).copied().flatten()))
                .collect()
        };
        count += claims.len();
        lines[line].extend(claims.iter().flat_map(|claim| ["\nexpect ", claim]));
    }
    (lines.join("\n"), count)
}

#[test]
fn a_cut_off_follower_is_not_told_to_wait() {
    let script = "strategy raft\nA writes X=1\npartition n1 | n2 n3\nwait 50ms\nexpect X=1 at n2";
    let text = descriptions(script).remove(2).1.join(" ");
    assert!(text.contains("has not learned of its commit") && !text.contains("`wait`"), "{text}");
}

#[test]
fn a_logged_write_is_not_called_stored() {
    let parts = descriptions("strategy raft\nA writes X=1\nexpect X=1 at all").remove(0).1;
    assert_eq!(parts[..3], ["acknowledged by n1", "logged on all nodes", "stored on n1"]);
    assert!(
        parts[3..]
            .join(" ")
            .contains("n2 has X=nothing: it has logged the write, but has not learned of its commit"),
        "{parts:?}"
    );
}

#[test]
fn a_wait_in_which_followers_apply_a_write_says_so() {
    let parts = descriptions("strategy raft\nA writes X=1\nwait 1s").remove(1).1;
    assert_eq!(parts, ["n2 and n3 store X=1"]);
}

#[test]
fn a_lost_reply_is_named_as_the_obstacle() {
    for header in ["abd\ncrash n3", "lamport r=2 w=2\ncrash n3", "single-leader replication=synchronous"] {
        let parts = descriptions(&format!("strategy {header}\ncut n2 to n1\nA writes X=2")).pop().unwrap().1;
        assert!(parts[0].starts_with("stays open: n1 waits for n2"), "{header}: {parts:?}");
        assert!(parts.iter().any(|part| part == "n1 lacks a message from n2"), "{header}: {parts:?}");
    }
}

#[test]
fn an_open_write_is_not_blamed_on_a_minority() {
    for (strategy, explanation) in [
        ("multi-paxos", "a majority has yet to accept an earlier slot"),
        ("total-order", "its log has no entry 1"),
    ] {
        let steps = "A writes X=1 reaching nobody: stays open\ndrop all\ncrash n3\nB writes X=2";
        let output = crate::steps::run(format!("strategy {strategy}\n{steps}"), "");
        crate::steps::assert_has(&output, explanation);
    }
}

mod slow {
    use super::*;

    #[test]
    fn what_a_step_says_about_a_node_can_be_expected() {
        let (mut claims, mut errors) = (0, Vec::new());
        for (number, strategy) in (0..).zip(LINEARIZABLE.into_iter().chain(WEAKER)) {
            for seed in 0..if runs_all_cases() { 20 } else { 4 } {
                let mut text = script(strategy, &mut Random(number * 100 + seed));
                text = text.replace("A writes X=0\n", "show\nA writes X=0\n").replace("\nB ", "\nshow\nB ")
                    + "show\n";
                if seed % 2 == 1 {
                    text = text.replacen("\nnodes ", "\ninitially X=77\nnodes ", 1);
                }

                let (extended, count) = with_expectations(
                    &text,
                    strategy.starts_with("raft") || strategy.starts_with("single-leader"),
                );
                claims += count;
                let differences = descriptions(&extended).into_iter().flat_map(|(_, parts)| parts);
                let differences = differences.filter(|part| part.contains("the script states"));
                errors.extend(differences.map(|difference| format!("{strategy}, seed {seed}: {difference}")));
            }
        }

        assert!(errors.is_empty(), "{} of {claims} claims:\n{}", errors.len(), errors.join("\n"));
        assert!(claims >= 1000, "{claims} claims");
    }
}
