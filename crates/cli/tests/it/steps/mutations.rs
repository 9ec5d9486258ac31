//! Inserts, deletes, swaps and replaces the words of valid lines, and checks the laws of the grammar on whatever is accepted.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron::Scenario;
use anachron::runs::{Fingerprint, Runner};
use anachron::scenarios::Source;

use super::random::Random;
use crate::harness::runs_all_cases;

const GUIDE: &str = include_str!("../../../../../docs/scripts.md");

/// The lines before a mutated line, and the valid lines that may follow them.
const CASES: [(&str, &[&str]); 7] = [
    (
        "strategy lamport\nA writes X=1 reaching n1",
        &[
            "Then client B reads key X from replica 2",
            "B writes X=5 at n2 reaching only n2 and n3 without reply: stays open",
            "B sets X to 5 on the leader",
            "a client writes 7 to X via n3 reaching all except n1",
            "n2 gets X: returns 1",
            "A retries at n2",
            "deliver all messages from n1 to n2 once",
            "drop n1 to n2: has no effect",
            "server n1 and n2 crash without disk",
            "partition A n1 | n2 n3",
            "n1 is cut off from the others",
            "cut the link between n1 and n2",
            "cut n1 to n2 n3",
            "clock n2 -5s",
            "wait for 2 seconds reaching n2",
            "expect X=1 [1, 0, 0] and X=2 (1@n2) at n1 n2",
            "expect client A is acknowledged",
        ],
    ),
    (
        "strategy raft\ninitially X=0 Y=0\nA writes X=1\ncrash n1",
        &[
            "B changes X from 1 to 2 at n2",
            "B reads Y",
            "n2 becomes the leader reaching n3 until elected",
            "promote n2 to primary: is not elected",
            "timeout follower n3",
            "n1 comes back up",
            "pause all nodes",
            "heal the partition",
            "show logs",
            "expect n2 leads",
            "expect log n2 1 1",
        ],
    ),
    ("A acquires L", &["A releases the lock L", "B acquires L at n1: is refused", "client A crashes"]),
    ("A adds milk to cart", &["B removes milk from the cart", "B checks eggs in cart: returns false"]),
    ("A enqueues 1 to Q", &["B dequeues from Q at n1", "B enqueues \"a b\" into Q"]),
    ("A increments X", &["B decrements X by 2 at n1"]),
    ("strategy transactions\nA transacts write X=1", &["B transacts read X and write Y=2 at n1"]),
];

/// Words that students add, and that no valid line above has.
const STRANGERS: [&str; 24] = [
    "not",
    "never",
    "only",
    "it",
    "again",
    "then",
    "the",
    "value",
    "twice",
    "before",
    "or",
    "slowly",
    "back",
    "5",
    "Z",
    "->",
    "=",
    ":",
    "n3",
    "leader",
    "none",
    "except",
    "partitioned",
    "of",
];

/// Returns the words in the first column of the guide's table of fillers.
fn fillers() -> BTreeSet<&'static str> {
    let table = GUIDE.split_once("| Filler | Where |").expect("the guide lists the fillers").1;
    let rows = table.lines().skip(2).take_while(|row| row.starts_with('|'));
    rows.flat_map(|row| row.split('|').nth(1).expect("a first column").split('`').skip(1).step_by(2))
        .collect()
}

fn mutate(line: &str, vocabulary: &[&str], random: &mut Random) -> String {
    let mut words: Vec<&str> = line.split(' ').collect();
    for _ in 0..=random.below(3) / 2 {
        let (index, other) = (random.below(words.len()), random.below(words.len()));
        let choices = if random.below(2) == 0 { vocabulary } else { &STRANGERS };
        let new = random.choose(choices);
        match random.below(4) {
            0 => words.insert(random.below(words.len() + 1), new),
            1 if words.len() > 1 => _ = words.remove(index),
            2 => words.swap(index, other),
            _ => words[index] = new,
        }
    }
    words.join(" ")
}

/// An accepted line, with everything that it means.
#[derive(PartialEq, Debug)]
struct Reading {
    /// The line as it is printed. Empty if it is neither a step nor an `expect` line about the state.
    echo: String,
    meaning: String,
}

fn read(context: &str, line: &str) -> Option<Reading> {
    let scenario = Scenario::parse(&format!("{context}\n{line}")).ok()?;
    let script = scenario.script().expect("a script");
    let index = context.lines().count();
    let step = script.steps.iter().find(|step| step.line == index).map(|step| &step.text);
    let stated = script.expectations.iter().find(|stated| stated.line == index).map(|stated| &stated.text);
    let echo = match (step, stated) {
        (Some(step), Some(outcome)) => format!("{step}: {outcome}"),
        (Some(step), None) => step.clone(),
        (None, Some(claim)) => format!("expect {claim}"),
        (None, None) => String::new(),
    };

    let Scenario { clients, faults, operator, keys, cluster, variants, .. } = scenario;
    Some(Reading {
        echo,
        meaning: format!("{script:?} {clients:?} {faults:?} {operator:?} {keys:?} {cluster:?} {variants:?}"),
    })
}

/// Returns the fingerprint of a script's run, unless its strategy lacks one of the operations.
fn run(context: &str, line: &str) -> Option<Fingerprint> {
    let source = Source::parse(format!("{context}\n{line}\ndeliver all")).ok()?;
    let interrupt = AtomicBool::new(false);
    let runner = Runner::new(&source, &source.scenario.variants[0]).ok()?;
    Some(runner.run(&interrupt).expect("nothing interrupts the run").run().fingerprint())
}

fn bare(word: &str) -> String {
    word.trim_matches(|c: char| ":,()".contains(c)).to_lowercase()
}

/// Returns the words of an accepted line that its echo lacks, and without which it means the same.
fn dropped_words(line: &str, read: &dyn Fn(&str) -> Option<Reading>) -> Vec<String> {
    let reading = read(line).expect("an accepted line");
    let echoed: Vec<String> = reading.echo.split([' ', '=']).map(bare).collect();
    let words: Vec<&str> = line.split(' ').collect();

    let is_dropped = |&index: &usize| {
        let word = bare(words[index]);
        let shorter = [&words[..index], &words[index + 1..]].concat().join(" ");
        word.contains(char::is_alphanumeric)
            && !echoed.contains(&word)
            && read(&shorter).as_ref() == Some(&reading)
    };
    (0..words.len()).filter(is_dropped).map(|index| bare(words[index])).collect()
}

/// Calls `check` with each mutated line and its context.
fn for_each_mutation(per_line: usize, mut check: impl FnMut(&str, &str)) {
    let lines = || CASES.iter().flat_map(|(context, lines)| lines.iter().map(move |line| (*context, *line)));
    let vocabulary: Vec<&str> = lines().flat_map(|(_, line)| line.split(' ')).collect();
    let per_line =
        std::env::var("ANACHRON_MUTATIONS").map_or(per_line, |count| count.parse().expect("a number"));

    let mut random = Random(1);
    for (context, line) in lines() {
        assert!(read(context, line).is_some(), "{line}");
        check(context, line);
        for _ in 0..per_line {
            check(context, &mutate(line, &vocabulary, &mut random));
        }
    }
}

#[test]
fn accepted_line_equals_its_echo_and_drops_only_fillers() {
    let fillers = fillers();
    let (mut accepted, mut compared_runs) = (0, 0);
    for_each_mutation(if runs_all_cases() { 300 } else { 60 }, |context, line| {
        let Some(reading) = read(context, line) else { return };
        accepted += 1;

        // A line about the start has no echo, and the header of the output shows it.
        if !reading.echo.is_empty() {
            assert_eq!(read(context, &reading.echo).as_ref(), Some(&reading), "`{line}` after:\n{context}");

            // Equal scenarios have equal runs, so a sample confirms that the reading lacks nothing.
            if accepted % 5 == 0 {
                let fingerprint = run(context, line);
                assert_eq!(run(context, &reading.echo), fingerprint, "{line}");
                compared_runs += usize::from(fingerprint.is_some());
            }
        }
        for word in dropped_words(line, &|line| read(context, line)) {
            assert!(fillers.contains(&*word), "`{line}` is read as `{}`, without `{word}`", reading.echo);
        }
    });
    assert!(accepted > 300 && compared_runs > 40, "{accepted} lines were accepted, and {compared_runs} ran");
}

#[test]
fn dropped_word_is_noticed() {
    let context = "A writes X=1";
    let line = "B never reads X";
    assert_eq!(dropped_words(line, &|line| read(context, &line.replace("never ", ""))), ["never"]);
    assert_eq!(dropped_words("B then reads X", &|line| read(context, line)), ["then"]);
    assert!(dropped_words("B reads X", &|line| read(context, line)).is_empty());
}

#[test]
fn suggested_line_is_accepted() {
    let mut suggestions = 0;
    for_each_mutation(if runs_all_cases() { 200 } else { 40 }, |context, line| {
        let Err(errors) = Scenario::parse(&format!("{context}\n{line}")) else { return };
        let own = errors.iter().filter(|error| error.line == context.lines().count() + 1);
        for error in own.filter(|error| !error.diagnostic.message.starts_with("unknown node")) {
            let text = error.diagnostic.to_string();
            let Some((_, rest)) = text.split_once("did you mean `") else { continue };
            let suggestion = rest.split_once("`?").expect("a closing quote").0;
            // A single word replaces one in the line, as for the name of an anomaly.
            if suggestion.contains(' ') {
                assert!(read(context, suggestion).is_some(), "`{line}` gets the suggestion `{suggestion}`");
                suggestions += 1;
            }
        }
    });
    assert!(suggestions > 25, "only {suggestions} lines got a suggestion");
}
