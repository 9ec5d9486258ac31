//! Defines the families of generated histories. Each family is benchmarked at several sizes and concurrency levels.

use std::sync::LazyLock;

use anachron_checker::Model;
use anachron_checker::testing::{Shape, inject_false_failure, inject_violation, jepsen, linearizable};
use anachron_history::History;

/// The violation that is injected into a generated history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InjectedViolation {
    /// No violation: the history is linearizable by construction.
    None,
    /// This many operations return the result of another operation, which may be earlier or later.
    StaleResults(u64),
    /// False failures: this many updates take effect but are recorded as failed. No acknowledged write is lost.
    LostWrites(u64),
    /// Some clients read from an isolated replica for a while. Only the grid has this fault.
    StaleReplica,
}

/// When the operations of a grid family time out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Timeouts {
    /// At any time.
    Even,
    /// During four partitions.
    Bursts,
}

/// A family of histories.
#[derive(Clone, Debug)]
pub struct Family {
    /// The name used on the command line.
    pub name: &'static str,
    /// The heading used in the report.
    pub title: &'static str,
    /// The data type.
    pub model: Model,
    /// The number of distinct values written, or 0 if every write has a unique value.
    pub values: u64,
    /// The number of keys.
    pub keys: u64,
    /// The number of operations per thousand whose outcome is unknown.
    pub unknown_permille: u64,
    /// The injected violation.
    pub violation: InjectedViolation,
    /// The pattern of timeouts, if the family belongs to the grid of Jepsen's workloads.
    pub grid: Option<Timeouts>,
    /// The default numbers of concurrent clients.
    pub concurrencies: &'static [usize],
    /// The default history sizes, in operations.
    pub sizes: &'static [usize],
}

const ALL_CONCURRENCIES: &[usize] = &[5, 10, 20, 50];
const ALL_SIZES: &[usize] = &[1_000, 10_000, 100_000, 1_000_000];
/// Families with violations use fewer combinations, which suffice to show which checkers find them.
const VIOLATION_CONCURRENCIES: &[usize] = &[5, 20];
const VIOLATION_SIZES: &[usize] = &[1_000, 10_000, 100_000];

impl Family {
    const fn new(name: &'static str, title: &'static str, model: Model, values: u64, keys: u64) -> Self {
        Self {
            name,
            title,
            model,
            values,
            keys,
            unknown_permille: 0,
            violation: InjectedViolation::None,
            grid: None,
            concurrencies: ALL_CONCURRENCIES,
            sizes: ALL_SIZES,
        }
    }

    const fn with_unknown_outcomes(
        self,
        name: &'static str,
        title: &'static str,
        unknown_permille: u64,
    ) -> Self {
        Self { name, title, unknown_permille, ..self }
    }

    const fn with_violation(
        self,
        name: &'static str,
        title: &'static str,
        violation: InjectedViolation,
    ) -> Self {
        let (concurrencies, sizes) = (VIOLATION_CONCURRENCIES, VIOLATION_SIZES);
        Self { name, title, violation, concurrencies, sizes, ..self }
    }
}

const REGISTER: Family = Family::new("register", "Register, unique values", Model::Register, 0, 1);
const CAS: Family = Family::new("cas", "CAS register, five values", Model::CasRegister, 5, 1);
const KEY_VALUE: Family = Family::new("key-value", "Key-value, 1,000 keys", Model::KeyValue, 0, 1_000);
const ONE_KEY: Family = Family::new("key-value-1", "Key-value, one key, with appends", Model::KeyValue, 0, 1);
const MUTEX: Family = Family::new("mutex", "Mutex", Model::Mutex, 0, 1);
const QUEUE: Family = Family::new("queue", "Queue, unique values", Model::Queue, 0, 1);
const CAS_30: Family = Family { values: 30, ..CAS };

/// The families outside the grid, in the order of the report.
pub const FAMILIES: &[Family] = &[
    REGISTER,
    REGISTER.with_unknown_outcomes("register-pending-1", "Register, unique values, 1% unknown outcomes", 10),
    REGISTER.with_unknown_outcomes("register-pending-5", "Register, unique values, 5% unknown outcomes", 50),
    CAS,
    CAS.with_unknown_outcomes("cas-pending-1", "CAS register, five values, 1% unknown outcomes", 10),
    CAS.with_unknown_outcomes("cas-pending-5", "CAS register, five values, 5% unknown outcomes", 50),
    KEY_VALUE,
    ONE_KEY,
    QUEUE,
    MUTEX,
    REGISTER.with_violation(
        "register-stale",
        "Register, unique values, with a stale read",
        InjectedViolation::StaleResults(1),
    ),
    // With only five values, an overlapping write often makes a single stale read legal, especially at high concurrency.
    CAS.with_violation(
        "cas-stale",
        "CAS register, five values, with 30 stale reads",
        InjectedViolation::StaleResults(30),
    ),
    CAS_30.with_unknown_outcomes("", "", 50).with_violation(
        "cas-30-lost",
        "CAS register, 30 values, 5% unknown outcomes, with three lost writes",
        InjectedViolation::LostWrites(3),
    ),
    Family {
        // With 1,000 operations on 1,000 keys, there are too few per key to inject a violation.
        sizes: &[10_000, 100_000, 1_000_000],
        ..KEY_VALUE.with_violation(
            "key-value-lost",
            "Key-value, 1,000 keys, with a lost write",
            InjectedViolation::LostWrites(1),
        )
    },
    QUEUE.with_violation(
        "queue-stale",
        "Queue, unique values, with an incorrect dequeue result",
        InjectedViolation::StaleResults(1),
    ),
    MUTEX.with_violation(
        "mutex-lost",
        "Mutex, with a lost acquire or release",
        InjectedViolation::LostWrites(1),
    ),
];

/// The grid of Jepsen's workloads. Families that differ only in their timeouts share a title.
static GRID: LazyLock<Vec<Family>> = LazyLock::new(|| {
    let mut families = Vec::new();
    for (kind, noun, model) in
        [("cas", "CAS register", Model::CasRegister), ("multi", "Three registers", Model::Transactions)]
    {
        for (values, is_stale) in [(5, false), (5, true), (30, false), (30, true)] {
            let title =
                &*format!("{noun}, {values} values{}", if is_stale { ", isolated replica" } else { "" })
                    .leak();
            for (percent, pattern) in [(0, "even"), (5, "even"), (5, "bursts"), (20, "even"), (20, "bursts")]
            {
                let name = format!(
                    "jepsen-{kind}-{values}-{pattern}-{percent}{}",
                    if is_stale { "-stale" } else { "" }
                );
                families.push(Family {
                    unknown_permille: 10 * percent,
                    violation: if is_stale {
                        InjectedViolation::StaleReplica
                    } else {
                        InjectedViolation::None
                    },
                    grid: Some(if pattern == "even" { Timeouts::Even } else { Timeouts::Bursts }),
                    sizes: &[2_000, 20_000],
                    ..Family::new(name.leak(), title, model, values, 1)
                });
            }
        }
    }
    families
});

/// Returns the grid and then the other families.
pub fn all_families() -> impl Iterator<Item = &'static Family> {
    GRID.iter().chain(FAMILIES)
}

/// Looks up a family by name.
pub fn find_family(name: &str) -> Option<&'static Family> {
    all_families().find(|family| family.name == name)
}

impl Family {
    /// Generates a history. The result depends only on the family and the arguments.
    ///
    /// # Panics
    /// Panics if the history has too few suitable operations to inject the family's violation.
    pub fn history(&self, concurrency: usize, operations: usize, seed: u64) -> History {
        let shape = Shape {
            model: self.model,
            operations,
            concurrency,
            values: self.values,
            keys: self.keys,
            unknown_permille: self.unknown_permille,
            seed,
        };
        if let Some(timeouts) = self.grid {
            return jepsen(
                &shape,
                timeouts == Timeouts::Bursts,
                self.violation == InjectedViolation::StaleReplica,
            );
        }
        let mut history = linearizable(&shape);
        let injected = match self.violation {
            InjectedViolation::None => true,
            InjectedViolation::StaleReplica => false,
            InjectedViolation::StaleResults(count) => {
                (0..count).all(|index| inject_violation(&mut history, seed + index).is_some())
            }
            InjectedViolation::LostWrites(count) => {
                (0..count).all(|index| inject_false_failure(&mut history, seed + index).is_some())
            }
        };
        assert!(
            injected,
            "cannot inject a violation into a `{}` history of {operations} operations",
            self.name
        );
        history
    }
}
