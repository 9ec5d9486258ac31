//! Tests the reason that the account of a step gives for an open or refused operation, by replaying the script.
//!
//! For `n1 waits for n2 or n3`, both replays stop after that step and end every fault. The *control* then cuts n1 off from n2 and n3, and the
//! operation must not succeed. The *treatment* differs only in one of those links, and the operation must complete.

use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::AtomicBool;

use anachron::runs::Runner;
use anachron::scenarios::Source;
use anachron_report::Style;
use anachron_report::script::StepAccount;
use anachron_strategies::built_in_strategies;

use super::random::{self, Random};
use super::{FAILOVER, SCRIPTS, assert_has, run};
use crate::harness::cases;

/// Options under which a strategy of the menu waits for something else than by default.
const VARIANTS: [&str; 9] = [
    "single-leader replication=synchronous",
    "single-leader replication=semi-synchronous failover=automatic",
    "in-sync-replicas reads=confirmed",
    "lamport r=2 w=2",
    "leaderless r=2 w=3 read_repair=blocking",
    "raft pipelining=true",
    "raft reads=follower-read-index",
    "raft reads=log",
    "total-order protocol=raft",
];

/// Long enough for a node to resend a lost message, and too short for the nodes to replace one.
const RESEND: &str = "wait 120ms";

const EARLIER_ATTEMPT: &str = "an earlier attempt succeeds";

/// A script without its comments and stated outcomes.
#[derive(Clone)]
struct Case {
    header: Vec<String>,
    steps: Vec<String>,
}

impl Case {
    fn new(text: &str, strategy: &str) -> Self {
        let mut case = Self { header: vec![format!("strategy {strategy}")], steps: Vec::new() };
        let mut nodes = "nodes 3";
        for line in text.lines().filter_map(|line| line.split([':', '#']).next()).map(str::trim) {
            match line.split(' ').next() {
                Some("" | "strategy" | "expect") => {}
                Some("nodes") => nodes = line,
                Some("initially" | "links" | "log" | "model") => case.header.push(line.to_owned()),
                _ => case.steps.push(line.to_owned()),
            }
        }

        // A lock service also needs a resource and workers.
        let is_lock = matches!(strategy, "lease-lock" | "redlock");
        case.header.push(match nodes {
            _ if !is_lock => nodes.to_owned(),
            _ if nodes.ends_with(char::is_numeric) => "nodes 6".to_owned(),
            _ => format!("{nodes} L3 storage w1 w2"),
        });
        case
    }

    fn text(&self) -> String {
        [self.header.join("\n"), self.steps.join("\n")].join("\n")
    }

    /// Returns the account of each step, or `None` if the strategy cannot run the script.
    fn accounts(&self) -> Option<Vec<StepAccount>> {
        let source = Source::parse(&*self.text()).and_then(|source| source.with_changes(&[], &[]));
        let source = source.unwrap_or_else(|error| panic!("{error}\n{}", self.text()));
        let runner = Runner::new(&source, &source.scenario.variants[0]).ok()?;
        let interrupt = AtomicBool::new(false);
        let report = runner.run(&interrupt).expect("nothing interrupts the run");
        Some(report.step_accounts(&source.scenario.script().expect("a script"), Style::default()))
    }

    fn and(&self, steps: &[&str]) -> Self {
        let mut longer = self.clone();
        longer.steps.extend(steps.iter().map(|&step| step.to_owned()));
        longer
    }

    /// Continues the script so that the only faults are the `cuts`, and the outages of the nodes that are `left`.
    fn repaired(&self, cuts: &[String], left: &[&str]) -> Self {
        let mut repairs = BTreeMap::new();
        for (verb, name) in self.steps.iter().filter_map(|step| step.split_once(' ')) {
            match verb {
                "crash" => _ = repairs.insert(name, format!("restart {name}")),
                "pause" => _ = repairs.insert(name, format!("resume {name}")),
                "restart" | "resume" => _ = repairs.remove(name),
                _ => {}
            }
        }
        repairs.retain(|name, _| !left.contains(name));

        let mut repaired = self.and(&["heal"]);
        repaired.steps.extend(cuts.iter().cloned().chain(repairs.into_values()));
        repaired.and(&["deliver all"])
    }

    /// Returns the result that the operation of a step has by the end of the script.
    fn result(&self, index: usize) -> String {
        self.accounts().expect("the script has run before").swap_remove(index).result
    }

    /// Returns whether a node answers the operation of a step, or a retry of it.
    fn completes(&self, index: usize) -> bool {
        let accounts = self.accounts().expect("the script has run before");
        // The refusal of one attempt leaves the outcome of the earlier ones open.
        accounts[index].result != "stays open"
            || accounts[index + 1..].iter().any(|later| later.result == "is refused")
    }

    fn succeeds(&self, index: usize) -> bool {
        let result = self.result(index);
        result != "stays open" && !result.starts_with("is refused")
    }
}

/// Tests the obstacle of a script's last step. Returns what has let the step complete, or the replay that refutes the obstacle.
fn replay(case: &Case, obstacle: &str) -> Result<&'static str, String> {
    let index = case.steps.len() - 1;
    let client = case.steps[index].split(' ').next().expect("a client");
    let (node, predicate) = obstacle.split_once(' ').expect("a sentence");
    let healthy = case.repaired(&[], &[]);
    let retry = format!("{client} retries");

    let (control, treatment) = if let Some((awaited, _)) =
        predicate.strip_prefix("waits for ").and_then(|rest| rest.split_once(", as "))
    {
        return replay_wait(case, node, awaited, &retry);
    } else if predicate == "is down" || predicate == "is paused" {
        let retry = format!("{retry} at {node}");
        (case.repaired(&[], &[node]), healthy.and(&["wait 2s", &retry, "wait 2s"]))
    } else if predicate == "has replied" {
        (case.clone(), case.and(&[&format!("deliver {node} to {client}")]))
    } else if obstacle.starts_with("the partition separates") || predicate.starts_with("has replied") {
        (case.clone(), healthy.and(&["wait 2s", &retry, "wait 2s"]))
    } else if predicate.starts_with("waits, as ") {
        // Only time ends a worker's work, or the lease of a client that has crashed.
        let others = ["A", "B", "C", "Alice", "Bob"].into_iter().filter(|&other| other != client);
        let holders = others
            .filter(|other| case.steps.iter().any(|step| step.starts_with(&format!("{other} acquires"))));
        let mut treatment = healthy.clone();
        treatment.steps.extend(holders.map(|holder| format!("crash {holder}")));
        (case.clone(), treatment.and(&["wait 5s"]))
    } else if predicate == "answers \"it is not the leader\"" {
        return replay_at_leader(case);
    } else {
        return Ok("not replayed");
    };

    if control.succeeds(index) {
        despite_obstacle(&control, index, &retry)
    } else if treatment.completes(index) {
        Ok("the end of an outage or a delay")
    } else {
        Err(format!("it stays open without the obstacle:\n{}", treatment.text()))
    }
}

/// Checks a control in which the operation has succeeded.
fn despite_obstacle(control: &Case, index: usize, retry: &str) -> Result<&'static str, String> {
    // A reason is about one attempt, and another node may still be working on an earlier one.
    if control.steps[index].starts_with(retry) {
        return Ok(EARLIER_ATTEMPT);
    }
    Err(format!("it succeeds despite the obstacle:\n{}", control.text()))
}

/// Returns as few nodes as leave too few of the `awaited`, such as `2 of n2, n3 (down) and n4`.
fn blocking_nodes(awaited: &str) -> Vec<String> {
    let awaited = awaited.replace(" (down)", "").replace(" (paused)", "");
    let (count, list) = awaited.split_once(" of ").unwrap_or(("", &awaited));
    let names: Vec<&str> = list.split([' ', ',']).filter(|word| !["", "and", "or"].contains(word)).collect();
    let needed = count.parse().unwrap_or(if list.contains(" or ") { 1 } else { names.len() });
    names[needed - 1..].iter().map(|&name| name.to_owned()).collect()
}

fn replay_wait(case: &Case, node: &str, awaited: &str, retry: &str) -> Result<&'static str, String> {
    let index = case.steps.len() - 1;
    let blocking = blocking_nodes(awaited);
    let cuts: Vec<String> = blocking.iter().map(|other| format!("cut {node} {other}")).collect();
    let treatment = case.repaired(&cuts[1..], &[]);
    let is_immediate = treatment.completes(index);

    // A cut does not stop the messages that a paused node has already queued.
    let mut paused: Vec<&str> = blocking.iter().map(String::as_str).collect();
    paused.retain(|other| awaited.contains(&format!("{other} (paused)")));
    let control = case.repaired(&cuts, &paused);
    let control = if is_immediate { control } else { control.and(&[RESEND]) };
    if control.succeeds(index) {
        return despite_obstacle(&control, index, retry);
    }

    // A node that has lost its leadership or its memory meanwhile can no longer answer, so the client must ask again.
    let retried = treatment.and(&["wait 2s", retry, "wait 2s"]);
    if is_immediate {
        Ok("one link")
    } else if treatment.and(&[RESEND]).completes(index) {
        Ok("one link and a resend")
    } else if treatment.and(&["wait 2s"]).completes(index) {
        Ok("one link and a longer wait")
    } else if retried.completes(index) {
        Ok("one link and a retry")
    } else if has_moved_on(case, &treatment.and(&["wait 2s", retry]))
        && case.repaired(&[], &[]).and(&["wait 2s", retry]).completes(index)
    {
        Ok("one link, and those of the next phase")
    } else {
        Err(format!("it stays open without the obstacle:\n{}", retried.text()))
    }
}

/// Returns whether the last steps of two scripts both wait, but for different reasons.
fn has_moved_on(before: &Case, after: &Case) -> bool {
    let [before, after] = [before, after].map(|case| {
        let obstacle = case.accounts()?.pop()?.obstacle?;
        Some(obstacle.split_once(", as ")?.1.to_owned())
    });
    after.is_some() && before != after
}

/// Lets the cluster recover before a refused step, and sends its request to the leader.
fn replay_at_leader(case: &Case) -> Result<&'static str, String> {
    let mut earlier = case.clone();
    let step = earlier.steps.pop().expect("a step");
    let operation = [" at ", " reaching ", " without "]
        .iter()
        .fold(&*step, |rest, clause| rest.split(clause).next().expect("a part"));
    let treatment = earlier.repaired(&[], &[]).and(&["wait 2s", operation, "wait 2s"]);

    let account =
        treatment.accounts().expect("the script has run before").swap_remove(treatment.steps.len() - 2);
    if account.obstacle.is_some_and(|obstacle| obstacle.ends_with("it is not the leader")) {
        // Viewstamped Replication never recovers once a majority has lost its memory.
        let last = treatment.and(&["expect nobody leads"]).accounts().and_then(|mut accounts| accounts.pop());
        if last.is_some_and(|last| last.clauses.iter().any(|clause| clause.ends_with("nobody leads"))) {
            return Ok("no leader is left to ask");
        }
        return Err(format!("the leader refuses it too:\n{}", treatment.text()));
    }
    Ok("asking the leader")
}

fn lecture() -> Vec<String> {
    let mut paths: Vec<_> =
        fs::read_dir(SCRIPTS).expect("the scripts").map(|entry| entry.expect("a file").path()).collect();
    paths.retain(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("lecture-")));
    paths.sort();
    paths.iter().map(|path| fs::read_to_string(path).expect("a script")).collect()
}

#[test]
fn replays_refute_a_wrong_obstacle() {
    for (strategy, steps, right, wrong) in [
        ("raft", "A writes X=1 reaching n1", "n1 waits for n2 or n3", "n1 waits for n2 and n3"),
        (
            "raft",
            "nodes 5\nA writes X=1 reaching n1",
            "n1 waits for 2 of n2, n3, n4 and n5",
            "n1 waits for n2",
        ),
        ("total-order", "A writes X=1 at n2 reaching n2", "n2 waits for n1", "n2 waits for n3"),
        (
            "single-leader replication=synchronous",
            "A writes X=1 reaching n1",
            "n1 waits for n2 and n3",
            "n1 waits for n2 or n3",
        ),
    ] {
        let case = Case::new(steps, strategy);
        assert_eq!(replay(&case, &format!("{right}, as it must")), Ok("one link"), "{right}");
        assert!(replay(&case, &format!("{wrong}, as it must")).is_err(), "{wrong}");
    }
}

#[test]
fn a_node_says_what_it_waits_for() {
    let cut_off = "strategy raft\npartition n1 | n2 n3\nA writes X=1\nB writes X=2";
    let lock =
        "strategy total-order\nAlice acquires L reaching n1\ncrash n1\npromote n2\nBob acquires L at n2";
    for (script, options, phrase) in [
        (cut_off, "", "B writes X=2 stays open: n1 waits for n2 or n3, as a majority must log the operation"),
        (lock, "", "stays open: n2 waits for n1 (down), as the sequencer orders every operation"),
        (
            FAILOVER,
            "--set strategy.options.replication=synchronous",
            "stays open: n2 waits for n1 (down), as a new leader",
        ),
    ] {
        let output = run(script, options);
        assert_has(&output, phrase);
        assert!(!output.stdout.contains("`wait`"), "{}", output.stdout);
    }
}

#[test]
fn the_option_that_raft_names_sends_a_second_entry() {
    let script = "strategy raft\nA writes X=1 reaching n1\nB writes X=2 reaching n1 n2";
    assert_has(&run(script, ""), "only after acknowledging the earlier entries (unless `pipelining=true`)");
    assert_has(&run(script, "--set strategy.options.pipelining=true"), "reaching n1 n2 acknowledged by n1");
}

#[test]
fn a_lagging_follower_is_not_blamed_if_the_others_make_a_majority() {
    let output = run("strategy raft\ncrash n3\nA writes X=1\nA writes X=2 reaching n1", "");
    assert_has(&output, "a majority must log the operation first");
    assert!(!output.stdout.contains("pipelining"), "{}", output.stdout);
}

#[test]
fn a_sibling_that_arrives_again_is_not_called_older() {
    let script = "strategy leaderless versions=version-vector r=3 w=1 read_repair=all-replicas\n\
        A writes X=1 at n1 reaching n1\nB writes X=2 at n2 reaching n2 n3\ndeliver n1 to n3\nC reads X at n3\ndeliver all";
    let output = run(script, "");
    assert_has(&output, "siblings");
    assert!(!output.stdout.contains("ignores"), "{}", output.stdout);
}

mod slow {
    use super::*;

    #[test]
    fn removing_a_named_obstacle_lets_the_step_complete() {
        let seeds =
            std::env::var("ANACHRON_SCRIPTS").map_or(cases(1, 10), |count| count.parse().expect("a number"));
        let menu = built_in_strategies().iter().map(|entry| entry.name);
        let mut tally: BTreeMap<&str, usize> = BTreeMap::new();
        let mut failures = Vec::new();

        for (number, strategy) in (0..).zip(menu.chain(VARIANTS)) {
            let generated =
                (0..seeds).map(|seed| random::script(strategy, &mut Random(number * 1_000 + seed)));
            let mut scripts = 0;
            // In the sample, the strategies take turns with the scripts of the lecture.
            let stride = cases(3, 1);
            let shipped = lecture().into_iter().zip(number..).filter(|(_, turn)| turn % stride == 0);
            for text in shipped.map(|(text, _)| text).chain(generated) {
                let case = Case::new(&text, strategy);
                let Some(accounts) = case.accounts() else { continue };
                scripts += 1;

                // An election has no operation that a replay could complete.
                for (index, account) in
                    accounts.iter().enumerate().filter(|(_, account)| account.is_read.is_some())
                {
                    let Some(obstacle) = &account.obstacle else {
                        *tally.entry("open without a reason").or_default() +=
                            usize::from(account.clauses[0].contains("stays open"));
                        continue;
                    };
                    let prefix = Case { steps: case.steps[..=index].to_vec(), ..case.clone() };
                    match replay(&prefix, obstacle) {
                        Ok(remedy) => *tally.entry(remedy).or_default() += 1,
                        Err(refutation) => {
                            failures.push(format!("step {}, {obstacle}: {refutation}", index + 1));
                        }
                    }
                }
            }
            assert!(scripts >= cases(0, 4) + seeds, "{strategy} has run only {scripts} scripts");
            *tally.entry("scripts").or_default() += usize::try_from(scripts).expect("a small number");
        }

        println!("{tally:#?}");
        assert!(failures.is_empty(), "{} reasons are refuted:\n\n{}", failures.len(), failures.join("\n\n"));
        assert!(
            tally["one link"] >= cases(30, 100) && tally["asking the leader"] >= cases(10, 30),
            "{tally:#?}"
        );
        let untested = [EARLIER_ATTEMPT, "no leader is left to ask", "not replayed"]
            .map(|key| tally.get(key).unwrap_or(&0));
        assert!(5 * untested.into_iter().sum::<usize>() < tally["one link"], "{tally:#?}");
    }
}
