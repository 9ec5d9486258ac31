//! Histories of a correct multi-version store that are too large for the oracle. Their levels follow from the
//! store's design.

use anachron_checker::levels::State;
use anachron_checker::testing::Mvcc;
use anachron_checker::transactions::{IsolationChecker, IsolationLevel};
use anachron_checker::{Budget, CheckOptions, Limit, Model};
use anachron_history::History;

/// Returns the number of transactions, which `ANACHRON_LARGE` overrides.
fn size() -> usize {
    std::env::var("ANACHRON_LARGE").map_or(3_000, |size| size.parse().expect("a number"))
}

/// Decides a level with bounded work. The checker polls after a fixed amount of work, so limiting the polls
/// needs no clock.
fn decide(history: &History, level: IsolationLevel) -> State {
    let options = CheckOptions::new(Model::Transactions);
    let mut polls = 0;
    let mut stop = || {
        polls += 1;
        polls > 20_000
    };
    let mut checker = IsolationChecker::new(history, &options).unwrap();
    checker.decide(level, &mut Budget::with_stop(&mut stop))
}

fn mvcc_history(configure: impl FnOnce(&mut Mvcc)) -> History {
    let mut store = Mvcc::new(size());
    configure(&mut store);
    store.history(1)
}

#[test]
fn blind_writes_satisfy_strong_snapshot_isolation() {
    for (unknown_permille, clients, keys) in [(0, 10, 100), (50, 10, 100), (50, 50, 20)] {
        let history = mvcc_history(|store| {
            (store.unknown_permille, store.clients, store.keys) = (unknown_permille, clients, keys);
        });
        for &level in IsolationLevel::STANDARD
            .iter()
            .filter(|&&level| IsolationLevel::STRONG_SNAPSHOT_ISOLATION.implies(level))
        {
            assert_eq!(decide(&history, level), State::Holds, "{level}");
        }
    }
}

#[test]
fn stale_snapshots_violate_only_session_levels() {
    let history = mvcc_history(|store| (store.lag, store.unknown_permille) = (30, 20));
    for level in [
        IsolationLevel::SNAPSHOT_ISOLATION,
        IsolationLevel::PARALLEL_SNAPSHOT_ISOLATION,
        IsolationLevel::READ_ATOMIC,
    ] {
        assert_eq!(decide(&history, level), State::Holds, "{level}");
    }
    for level in [
        IsolationLevel::SESSION_SNAPSHOT_ISOLATION,
        IsolationLevel::PREFIX,
        IsolationLevel::CAUSAL,
        IsolationLevel::SESSION_READ_ATOMIC,
    ] {
        assert_eq!(decide(&history, level), State::Violated, "{level}");
    }
}

#[test]
fn distinguishes_si_from_serializability_without_clock() {
    let history = mvcc_history(|store| store.has_clock = false);
    assert_eq!(decide(&history, IsolationLevel::SESSION_SERIALIZABLE), State::Violated);
    assert_eq!(decide(&history, IsolationLevel::SNAPSHOT_ISOLATION), State::Holds);
}

#[test]
fn levels_hold_with_repeated_values() {
    for values in [100, 5] {
        let history = mvcc_history(|store| store.values = values);
        for level in [
            IsolationLevel::READ_COMMITTED,
            IsolationLevel::READ_ATOMIC,
            IsolationLevel::CAUSAL,
            IsolationLevel::SNAPSHOT_ISOLATION,
        ] {
            assert_eq!(decide(&history, level), State::Holds, "{level}");
        }
    }
}

#[test]
fn stopped_check_is_undecided_and_reports_limit() {
    let history = mvcc_history(|store| (store.validates_reads, store.has_clock) = (true, false));
    let options = CheckOptions::new(Model::Transactions);
    for allowed in [0, 1, 5] {
        let mut polls = 0;
        let mut stop = || {
            polls += 1;
            polls > allowed
        };
        let mut checker = IsolationChecker::new(&history, &options).unwrap();
        assert_eq!(
            checker.decide(IsolationLevel::SERIALIZABLE, &mut Budget::with_stop(&mut stop)),
            State::Undecided
        );
        assert_eq!(checker.results().limit(IsolationLevel::SERIALIZABLE), Some(Limit::Stopped));
        assert_eq!(polls, allowed + 1);
    }
}

mod slow {
    use super::*;

    #[test]
    fn serializable_histories_are_decided_with_and_without_a_clock() {
        for (has_clock, clients, keys) in
            [(true, 10, 100), (false, 10, 100), (false, 25, 1_000), (false, 50, 100)]
        {
            let history = mvcc_history(|store| {
                (store.validates_reads, store.has_clock, store.clients, store.keys) =
                    (true, has_clock, clients, keys);
            });
            for level in [
                IsolationLevel::SERIALIZABLE,
                IsolationLevel::STRICT_SERIALIZABLE,
                IsolationLevel::SNAPSHOT_ISOLATION,
                IsolationLevel::CAUSAL,
            ] {
                assert_eq!(decide(&history, level), State::Holds, "{level}");
            }
        }
    }
}
