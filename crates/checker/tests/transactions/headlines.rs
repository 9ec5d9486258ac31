//! Compares what is said about transactions with the definitions of the anomalies, on random histories.

use anachron_checker::explain::{AnomalyKind, explain_counterexample};
use anachron_checker::levels::State;
use anachron_checker::testing::TestRng;
use anachron_checker::transactions::{IsolationChecker, IsolationCounterexample, IsolationLevel, classify};
use anachron_checker::{Budget, CheckOptions, Model};
use anachron_history::History;

/// A transaction on one register, in which 0 stands for the initial value.
struct Transaction {
    read: Option<u64>,
    write: Option<u64>,
    call: u64,
}

/// The length of every transaction. Each has its own client.
const DURATION: u64 = 2;

fn history_of(transactions: &[Transaction]) -> History {
    let line = |(client, Transaction { read, write, call }): (usize, &Transaction)| {
        let value = |value: u64| if value == 0 { "nil".to_owned() } else { value.to_string() };
        let read = read.map(|read| format!("r:x:{}", value(read))).unwrap_or_default();
        let write = write.map(|write| format!("w:x:{write}")).unwrap_or_default();
        format!("c{client}: txn {read} {write} @{call}-{}\n", call + DURATION)
    };
    let text: String = transactions.iter().enumerate().map(line).collect();
    anachron_formats::parse(text.as_bytes(), None).expect("a valid history").history
}

#[test]
fn a_lost_update_is_told_in_the_order_of_its_steps() {
    let options = CheckOptions::new(Model::Transactions);
    for (steps, result, expected) in [
        ("[:r :x nil] [:append :x N]", "[:r :x []] [:append :x N]", "after reading"),
        ("[:append :x N] [:r :x nil]", "[:append :x N] [:r :x [N]]", "and then read"),
        (
            "[:append :x N] [:r :x nil] [:append :y N]",
            "[:append :x N] [:r :x [N]] [:append :y N]",
            "and then read",
        ),
    ] {
        let event = |kind: &str, steps: &str, process: &str| {
            format!(
                "{{:type :{kind}, :f :txn, :value [{}], :process {process}}}\n",
                steps.replace('N', process)
            )
        };
        let text = event("invoke", steps, "1")
            + &event("invoke", steps, "2")
            + &event("ok", result, "1")
            + &event("ok", result, "2");
        let history = anachron_formats::parse(text.as_bytes(), None).unwrap().history;
        let results = classify(&history, &options, &mut Budget::default()).unwrap();
        let headlines: Vec<String> = results
            .counterexamples()
            .map(|counterexample| explain_counterexample(&history, &options, counterexample).headline)
            .filter(|headline| headline.contains(", but did not see"))
            .collect();
        assert!(
            !headlines.is_empty() && headlines.iter().all(|headline| headline.contains(expected)),
            "{steps}: {headlines:?}"
        );
    }
}

#[test]
fn a_lost_update_violates_cursor_stability_and_update_atomic() {
    let options = CheckOptions::new(Model::Transactions);
    let mut rng = TestRng::new(0x105d);
    let mut counts = [0; 2];
    for _ in 0..300 {
        // Each transaction reads an earlier one's write, so only a lost update can violate these levels.
        let mut transactions: Vec<Transaction> = Vec::new();
        for number in 1..=4 {
            let source = transactions.get(rng.index(transactions.len() + 1)).and_then(|source| source.write);
            let write = rng.permille(600).then_some(number);
            transactions.push(Transaction { read: Some(source.unwrap_or(0)), write, call: 0 });
        }
        let updated: Vec<u64> = transactions.iter().filter_map(|txn| txn.write.and(txn.read)).collect();
        let is_lost = (0..updated.len()).any(|index| updated[..index].contains(&updated[index]));

        let history = history_of(&transactions);
        for name in ["cursor-stability", "update-atomic"] {
            let level = IsolationLevel::from_name(name).unwrap();
            let mut checker = IsolationChecker::new(&history, &options).unwrap();
            let expected = if is_lost { State::Violated } else { State::Holds };
            assert_eq!(
                checker.decide(level, &mut Budget::default()),
                expected,
                "{name}: {:?}",
                history.records
            );
            let kind = checker.results().counterexample(level).map(IsolationCounterexample::kind);
            assert_eq!(kind, is_lost.then_some(AnomalyKind::LostUpdate), "{name}: {:?}", history.records);
        }
        counts[usize::from(is_lost)] += 1;
    }
    assert!(counts.iter().all(|&count| count > 50), "{counts:?}");
}

mod slow {
    use super::*;

    #[test]
    fn a_headline_names_a_writer_only_if_there_is_no_other() {
        let options = CheckOptions::new(Model::Transactions);
        let mut rng = TestRng::new(0x6ead);
        let [mut named, mut early, mut unnamed] = [0; 3];
        for _ in 0..1_500 {
            let transactions = [(); 5].map(|()| {
                let read = rng.permille(600).then(|| rng.below(3));
                let write = (read.is_none() || rng.permille(500)).then(|| 1 + rng.below(2));
                Transaction { read, write, call: rng.below(12) }
            });
            let history = history_of(&transactions);
            let writers =
                |value: u64| transactions.iter().enumerate().filter(move |(_, txn)| txn.write == Some(value));

            for counterexample in
                classify(&history, &options, &mut Budget::default()).unwrap().counterexamples()
            {
                let explanation = explain_counterexample(&history, &options, counterexample);
                let context = format!("{explanation}{:?}", history.records);
                let words: Vec<&str> = explanation.headline.split([' ', ',']).collect();
                let number = |word: &str| word.trim_start_matches(['c', 'x', '=']).parse::<u64>().unwrap();
                for clause in words.windows(6) {
                    match *clause {
                        [reader, "saw", _, "write", "of", value] if reader != "neither" => {
                            let others =
                                writers(number(value)).filter(|&(client, _)| client as u64 != number(reader));
                            assert_eq!(others.count(), 1, "{context}");
                            named += 1;
                        }
                        [reader, "read", value, "before", "any", "write"] => {
                            let returned =
                                transactions[usize::try_from(number(reader)).unwrap()].call + DURATION;
                            assert!(
                                writers(number(value)).all(|(_, writer)| writer.call > returned),
                                "{context}"
                            );
                            early += 1;
                        }
                        _ => {}
                    }
                }
                if explanation.to_string().contains("assume the most plausible") {
                    assert_eq!(explanation.kind, AnomalyKind::NoOrder, "{context}");
                    unnamed += 1;
                }
            }
        }
        assert!(named > 20 && early > 20 && unnamed > 20, "{named} {early} {unnamed}");
    }
}
