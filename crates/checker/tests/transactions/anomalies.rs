//! Checks which levels known anomalies violate and satisfy, both alone and among many unrelated transactions.

use anachron_checker::levels::State;
use anachron_checker::proof::verify;
use anachron_checker::testing::events;
use anachron_checker::transactions::Level::{
    Causal, ParallelSnapshotIsolation, ReadAtomic, ReadCommitted, ReadUncommitted, Serializable,
    SessionSerializable, SnapshotIsolation, StrictSerializable,
};
use anachron_checker::transactions::{Level, classify};
use anachron_checker::{Budget, CheckOptions, Model, partition};
use anachron_formats::parse;
use anachron_history::History;
use anachron_vocabulary::{Operation, Outcome, Reply};

/// A description, the transactions, the weakest violated level and the strongest level that holds.
type Case = (&'static str, &'static str, Level, Option<Level>);

const CASES: [Case; 16] = [
    (
        "the read-only transaction of Fekete, O'Neil and O'Neil (2004)",
        "1 0 4 :ok [[:r savings nil] [:w savings 20]]
         2 1 9 :ok [[:r checking nil] [:r savings nil] [:w checking -11]]
         3 5 6 :ok [[:r checking nil] [:r savings 20]]",
        Serializable,
        Some(SnapshotIsolation),
    ),
    (
        "write skew of five",
        "1 0 9 :ok [[:r a nil] [:append b 1]]
         2 0 9 :ok [[:r b nil] [:append c 1]]
         3 0 9 :ok [[:r c nil] [:append d 1]]
         4 0 9 :ok [[:r d nil] [:append e 1]]
         5 0 9 :ok [[:r e nil] [:append a 1]]",
        Serializable,
        Some(SnapshotIsolation),
    ),
    (
        "a lost update of a list that keeps both elements",
        "1 0 9 :ok [[:r x nil] [:append x 1]]
         2 0 9 :ok [[:r x nil] [:append x 2]]
         3 10 12 :ok [[:r x [1 2]]]",
        ParallelSnapshotIsolation,
        Some(Causal),
    ),
    (
        "a lost update of a counter",
        "1 0 9 :ok [[:r x nil] [:w x 1]]
         2 0 9 :ok [[:r x nil] [:w x 2]]",
        ParallelSnapshotIsolation,
        Some(Causal),
    ),
    (
        "a long fork with an update between",
        "1 0 9 :ok [[:append x 1]]
         2 0 9 :ok [[:append y 1]]
         3 0 9 :ok [[:r x [1]] [:r y nil] [:append z 1]]
         4 0 9 :ok [[:r x nil] [:r y [1]] [:r z nil]]",
        SnapshotIsolation,
        Some(ParallelSnapshotIsolation),
    ),
    (
        "a causality violation",
        "1 0 2 :ok [[:w question 1]]
         2 3 5 :ok [[:r question 1] [:w answer 1]]
         3 0 9 :ok [[:r answer 1] [:r question nil]]",
        Causal,
        Some(ReadAtomic),
    ),
    (
        "a fractured read of a transfer",
        "1 0 9 :ok [[:append from 1] [:append to 1]]
         2 0 9 :ok [[:r to [1]] [:r from nil]]",
        ReadAtomic,
        Some(ReadCommitted),
    ),
    (
        "a cycle of three reads",
        "1 0 9 :ok [[:w x 1] [:r z 1]]
         2 0 9 :ok [[:w y 1] [:r x 1]]
         3 0 9 :ok [[:w z 1] [:r y 1]]",
        ReadCommitted,
        Some(ReadUncommitted),
    ),
    (
        "an aborted append in the middle of a list",
        "1 0 1 :ok [[:append x 1]]
         2 2 3 :fail [[:append x 2]]
         1 4 5 :ok [[:append x 3]]
         3 6 7 :ok [[:r x [1 2 3]]]",
        ReadCommitted,
        Some(ReadUncommitted),
    ),
    (
        "two lists in opposite orders",
        "1 0 9 :ok [[:append x 1] [:append y 1]]
         2 0 9 :ok [[:append x 2] [:append y 2]]
         3 0 9 :ok [[:r x [1 2]]]
         4 0 9 :ok [[:r y [2 1]]]",
        ReadUncommitted,
        None,
    ),
    (
        "a timed-out write that is read and then missed",
        "1 0 1 :info [[:w x 1]]
         2 2 3 :ok [[:r x 1]]
         3 4 5 :ok [[:r x nil]]",
        StrictSerializable,
        Some(SessionSerializable),
    ),
    (
        "non-monotonic reads",
        "1 0 1 :ok [[:w x 1]]
         2 2 3 :ok [[:r x 1]]
         2 4 5 :ok [[:r x nil]]",
        Causal,
        Some(Serializable),
    ),
    (
        "a stale read of an overwritten value",
        "1 0 1 :ok [[:w x 1]]
         1 2 3 :ok [[:r x 1] [:w x 2]]
         2 4 5 :ok [[:r x 2]]
         3 6 7 :ok [[:r x 1]]",
        StrictSerializable,
        Some(SessionSerializable),
    ),
    ("a missed own append", "1 0 9 :ok [[:append x 1] [:r x nil]]", ReadAtomic, Some(ReadCommitted)),
    (
        "an own append that is read before a concurrent one commits",
        "1 0 8 :ok [[:append x 1]]
         2 0 9 :ok [[:append x 2] [:r x [2]]]
         3 10 11 :ok [[:r x [1 2]]]",
        ParallelSnapshotIsolation,
        Some(Causal),
    ),
    (
        "a write cycle through a transaction that may have aborted",
        "1 0 9 :info [[:append x 1] [:append y 1]]
         2 0 9 :ok [[:append x 2] [:append y 2]]
         3 10 11 :ok [[:r x [1 2]] [:r y [2 1]]]",
        ReadCommitted,
        Some(ReadUncommitted),
    ),
];

/// Surrounds `case` with `others` sequential transactions that use different clients and keys.
fn with_background(others: usize, case: &str) -> String {
    let background = |from: usize| -> String {
        let transaction = |number: usize| {
            let (client, key, call) = (100 + number % 9, number / 20, number * 20);
            let elements: Vec<String> = (number / 20 * 20..number).map(|value| value.to_string()).collect();
            format!(
                "{client} {call} {} :ok [[:r o{key} [{}]] [:append o{key} {number}]]\n",
                call + 15,
                elements.join(" ")
            )
        };
        (from..from + others / 2).map(transaction).collect()
    };
    let shift = others * 10;
    let shift_line = |line: &str| {
        let fields: Vec<&str> = line.trim().splitn(4, ' ').collect();
        let time = |field: &str| field.parse::<usize>().expect("a time") + shift;
        format!("{} {} {} {}\n", fields[0], time(fields[1]), time(fields[2]), fields[3])
    };
    background(0) + &case.lines().map(shift_line).collect::<String>() + &background(others / 2 + 20)
}

/// An invalid read is detected wherever it appears in its transaction, for both registers and lists.
#[test]
fn detects_invalid_reads_at_any_position() {
    let options = CheckOptions::new(Model::Transactions);
    for (transactions, level, name) in [
        ("1 0 1 :fail [[:w k 3]]\n2 2 3 :ok [[:w k 4] [:r k 3]]", "read-committed", "aborted read (G1a)"),
        (
            "1 0 9 :ok [[:w k 3] [:w k 4]]\n2 1 8 :ok [[:r k nil] [:r k 3]]",
            "read-committed",
            "intermediate read (G1b)",
        ),
        ("1 0 9 :ok [[:append k 3] [:r k [8 3]]]", "read-uncommitted", "garbage read"),
        ("1 0 9 :ok [[:w k 3]]\n2 1 8 :ok [[:r k nil] [:r k 3]]", "read-atomic", "non-repeatable read (P2)"),
        (
            "1 0 9 :ok [[:append a 1] [:append b 1]]\n2 0 9 :ok [[:append a 2]]\n3 0 9 :ok [[:append a 3]]
             4 0 9 :ok [[:r b nil] [:r a [1 2 3]]]",
            "read-atomic",
            "fractured read (read skew, G-single)",
        ),
        (
            "1 0 1 :ok [[:w a 7] [:w b 7]]\n2 2 9 :ok [[:r a 7] [:w a 8] [:w b 8]]\n3 2 9 :ok [[:r a 8] [:r b 7]]",
            "monotonic-atomic-view",
            "fractured read (read skew, G-single)",
        ),
    ] {
        let history = parse(events(transactions).as_bytes(), None).expect("a history").history;
        let results = classify(&history, &options, &mut Budget::default())
            .expect("no key is both a register and a list");
        let weakest = results.counterexamples().next().expect(transactions);
        assert_eq!((weakest.level().name(), weakest.name().as_str()), (level, name), "{transactions}");
    }
}

#[test]
fn malformed_history_has_no_defined_level() {
    let options = CheckOptions::new(Model::Transactions);
    let valid = parse(events("1 0 1 :ok [[:w k 3] [:r k 3]]").as_bytes(), None).expect("a history").history;
    let corruptions: [fn(&mut History); 5] = [
        |history| history.records[0].outcome = Outcome::Ok(Reply::Value(3.into())),
        |history| history.records[0].outcome = Outcome::Ok(Reply::Value([3.into()].into_iter().collect())),
        |history| history.records[0].operation = Operation::Read,
        |history| history.records[0].call.0 = 5,
        |history| history.records.clear(),
    ];
    for corrupt in corruptions {
        let mut history = valid.clone();
        corrupt(&mut history);
        let results = classify(&history, &options, &mut Budget::default()).expect("no key is a list");
        assert!(Level::ALL.iter().all(|&level| results.state(level) == State::NotDefined), "{history:?}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn each_anomaly_violates_expected_level() {
        let options = CheckOptions::new(Model::Transactions);
        for (name, case, violated, satisfied) in CASES {
            for others in [0, 40, 2_000] {
                let history = parse(events(&with_background(others, case)).as_bytes(), None)
                    .expect("a history")
                    .history;
                let results = classify(&history, &options, &mut Budget::default())
                    .expect("no key is both a register and a list");
                let weakest_violated =
                    Level::ALL.into_iter().rev().find(|&level| results.state(level) == State::Violated);
                let strongest_satisfied =
                    Level::ALL.into_iter().find(|&level| results.state(level) == State::Holds);
                assert_eq!(
                    (weakest_violated, strongest_satisfied),
                    (Some(violated), satisfied),
                    "{name}, background transactions: {others}"
                );
                let subhistory =
                    partition(&history, &options).expect("the history consists of transactions").remove(0);
                let verdict = subhistory.check(&mut Budget::default());
                assert_eq!(
                    verify(&history, &options, &verdict),
                    Ok(()),
                    "{name}, background transactions: {others}"
                );
            }
        }
    }
}
