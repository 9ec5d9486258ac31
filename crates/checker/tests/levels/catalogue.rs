//! Compares levels with those in the reference catalogue, which were computed by exhaustive search.
//! All results are also compared with the brute-force oracle, which covers the levels that the catalogue
//! omits.

use anachron_checker::levels::{Level, LevelResults, StalenessBound, State};

use crate::evidence;
use crate::notation::{options, parse_and_classify};
use crate::oracle::Oracle;
use crate::random::check_against_definitions;

/// The columns of [`COURSE`].
const COLUMNS: [Level; 13] = [
    Level::Linearizable,
    Level::Sequential,
    Level::CausalMemory,
    Level::CausalConvergence,
    Level::Pram,
    Level::ReadYourWrites,
    Level::MonotonicReads,
    Level::MonotonicWrites,
    Level::WritesFollowReads,
    Level::FourSessionGuaranteesOneOrderEach,
    Level::FourSessionGuaranteesOneOrderForAll,
    Level::Regular,
    Level::Safe,
];

/// The histories of the course's eight basic scenarios, each followed by that of its fixed variant.
///
/// The fields are the name, the history, the results in the order of [`COLUMNS`], the minimum k and the
/// minimum Δ. `+` means holds, `-` violated, `0` or `n` not defined, and `?` unspecified.
const COURSE: [(&str, &str, &str, &str, &str); 16] = [
    (
        "leadership-register-stale-leader",
        "P: w leader A @0-10; P: w leader B @20-30; Q: r leader A @40-45; R: r leader B @50-55",
        "-++++++++++--",
        "2",
        "10",
    ),
    (
        "leadership-register-stale-leader",
        "P: w leader A @0-10; P: w leader B @20-30; Q: r leader B @40-110; R: r leader B @50-55",
        "+++++++++++++",
        "1",
        "0",
    ),
    (
        "lock-granted-twice",
        "C1: acq L @0-10; C2: acq L @60-70; C2: rel L @80-90; C1: rel L @100-110",
        "-+00000000000",
        "n",
        "n",
    ),
    (
        "lock-granted-twice",
        "C1: acq L @0-10; C1: rel L @100-110; C2: acq L @60-120; C2: rel L @130-140",
        "++00000000000",
        "n",
        "n",
    ),
    (
        "lost-acked-write-on-failover",
        "A: w x 5 @0-10; A: w x 10 @20-24; B: r x 10 @24-25; B: r x 5 @60-65; C: r x 5 @80-85",
        "-----+-++----",
        "2",
        "56",
    ),
    (
        "lost-acked-write-on-failover",
        "A: w x 5 @0-10; A: w x 10 @20-34; B: r x 10 @35-40; B: r x 10 @60-65; C: r x 10 @80-85",
        "+++++++++++++",
        "1",
        "0",
    ),
    (
        "lamport-1-5-1",
        "WA: w x 1 @0-10; WB: w x 5 @12-20; C: r x 1 @30-35; C: r x 5 @40-45; C: r x 1 @50-55",
        "-----+-++----",
        "2",
        "30",
    ),
    (
        "lamport-1-5-1",
        "WA: w x 1 @0-10; WB: w x 5 @12-20; C: r x 5 @30-38; C: r x 5 @40-48; C: r x 5 @50-58",
        "+++++++++++++",
        "1",
        "0",
    ),
    (
        "version-vector-3-1-siblings",
        "CA: w x a3 @20-25; CB: w x b2 @20-26; CA: r x a3 @30-35; CB: r x b2 @30-36; CA: r x b2 @70-75; CB: r x a3 @70-76",
        "--+-++++++-++",
        "2",
        "44",
    ),
    (
        "version-vector-3-1-siblings",
        "CA: add x a3 @20-25; CB: add x b2 @20-26; CA: sr x a3+b2 @70-75; CB: sr x a3+b2 @76-80",
        "++00000000000",
        "n",
        "n",
    ),
    (
        "back-in-time-two-followers",
        "W: w x 1 @0-10; U: r x 1 @20-25; U: r x 0 @40-45",
        "-????????????",
        "?",
        "?",
    ),
    (
        "back-in-time-two-followers",
        "W: w x 1 @0-10; U: r x 1 @20-25; U: r x 1 @40-45",
        "+????????????",
        "?",
        "?",
    ),
    (
        "tob-local-reads",
        "W: w x 1 @0-10; W: w x 2 @20-30; R1: r x 2 @50-55; R2: r x 1 @60-65; R2: r x 2 @90-95",
        "-++++++++++--",
        "2",
        "30",
    ),
    (
        "tob-local-reads",
        "W: w x 1 @0-10; W: w x 2 @20-30; R1: r x 2 @50-60; R2: r x 2 @60-95",
        "+++++++++++++",
        "1",
        "0",
    ),
    (
        "async-vs-consensus-leader-death",
        "A: w x 1 @0-10; W: w x 2 @20-?; B: w x 3 @50-60; B: r x 3 @70-75; C: r x 2 @100-105; C: r x 3 @110-115",
        "-++++++++++++",
        "2",
        "5",
    ),
    (
        "async-vs-consensus-leader-death",
        "A: w x 1 @0-10; W: w x 2 @20-?; B: r x 2 @45-50; B: w x 3 @50-60; B: r x 3 @70-75; C: r x 3 @100-105",
        "+++++++++++++",
        "1",
        "0",
    ),
];

fn state_symbol(state: State) -> char {
    match state {
        State::Holds => '+',
        State::Violated => '-',
        State::NotDefined => '0',
        State::Undecided => '!',
    }
}

fn format_bound(bound: &StalenessBound) -> String {
    match bound {
        StalenessBound::Least { value, .. } => value.to_string(),
        StalenessBound::Never(_) => "Infinity".to_owned(),
        StalenessBound::NotDefined(_) => "n".to_owned(),
        StalenessBound::Undecided { .. } => "undecided".to_owned(),
    }
}

/// Formats the results as in [`COURSE`].
fn row(results: &LevelResults) -> (String, String, String) {
    let states = COLUMNS.iter().map(|&level| state_symbol(results.state(level))).collect();
    (states, format_bound(&results.k_atomicity), format_bound(&results.delta))
}

/// Asserts that a history has the expected results, where `?` matches anything, and that they agree with the
/// oracle.
fn assert_levels(name: &str, history: &str, expected: (&str, &str, &str)) {
    let (parsed, results) = parse_and_classify(history);
    let (states, k, delta) = row(&results);
    for (level, (actual, wanted)) in COLUMNS.iter().zip(states.chars().zip(expected.0.chars())) {
        assert!(wanted == '?' || actual == wanted, "{name}: {level} is {actual}, not {wanted}: {history}");
    }
    for (level, actual, wanted) in
        [(Level::KAtomicity, k, expected.1), (Level::DeltaAtomicity, delta, expected.2)]
    {
        assert!(wanted == "?" || actual == wanted, "{name}: {level} is {actual}, not {wanted}: {history}");
    }
    let options = options(&parsed);
    let oracle = Oracle::new(&parsed, &options.initial);
    let context = || format!("{name}: {history}");
    let state = |holds| if holds { State::Holds } else { State::Violated };
    assert_eq!(
        results.state(Level::Linearizable),
        state(oracle.linearizable(options.model)),
        "{}",
        context()
    );
    assert_eq!(results.state(Level::Sequential), state(oracle.sequential(options.model)), "{}", context());
    if oracle.has_unique_values(options.model) {
        check_against_definitions(&oracle, &results, &context);
    } else {
        assert!(
            Level::ALL[2..].iter().all(|&level| results.state(level) == State::NotDefined),
            "{}",
            context()
        );
    }
    evidence::validate(&parsed, &options, &results);
}

#[test]
fn course_levels_match() {
    for (name, history, states, k, delta) in COURSE {
        assert_levels(name, history, (states, k, delta));
    }
}

#[test]
fn catalogue_levels_match() {
    let entries: serde_json::Value = serde_json::from_str(test_support::REFERENCE_CATALOGUE).expect("JSON");
    let entries = entries.as_array().expect("a list");
    assert_eq!(entries.len(), 61, "number of catalogue entries");
    let (mut histories, mut compared) = (0, 0);
    for entry in entries {
        let name = entry["id"].as_str().expect("a name");
        for (history_field, verdict_field) in [("history", "verdict"), ("cure_history", "cure_verdict")] {
            let history = entry[history_field].as_str().expect("a history");
            let verdict = &entry[verdict_field];
            let state = |level: &Level| match verdict.get(level.name()) {
                None => '?',
                Some(serde_json::Value::Null) => '0',
                Some(value) => {
                    if value.as_bool().expect("a boolean") {
                        '+'
                    } else {
                        '-'
                    }
                }
            };
            let number = |level: Level| match verdict.get(level.name()) {
                None => "?".to_owned(),
                Some(serde_json::Value::Null) => "n".to_owned(),
                Some(serde_json::Value::String(text)) => text.clone(),
                Some(value) => format!("{}", value.as_f64().expect("a number")),
            };
            let states: String = COLUMNS.iter().map(state).collect();
            let (k, delta) = (number(Level::KAtomicity), number(Level::DeltaAtomicity));
            assert_levels(name, history, (&states, &k, &delta));
            histories += 1;
            compared += states.chars().filter(|&symbol| symbol != '?').count();
            compared += usize::from(k != "?") + usize::from(delta != "?");
        }
    }
    println!("{histories} histories classified, {compared} results compared with the catalogue");
    assert_eq!(histories, 122);
    assert!(compared > 1300, "{compared}");
}
