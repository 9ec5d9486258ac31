//! Determines by simulation which guarantees each mode provides.
//!
//! Each [`Mode`] has a [`Row`], with a [`Cell`] for each of [`Guarantee::ALL`]. A violation comes with the
//! first seed that shows it. A guarantee that holds in every run is supported by evidence, but not proved.
//! Budgets count work and memory instead of time, so the matrix depends only on the number of seeds. The runs
//! use generated scenarios; see [`MatrixScenario`].

mod scenario;
mod survey;

use anachron_checker::levels::Level;
use anachron_strategies::mode::{Consistency, Convergence};
use anachron_strategies::{Mode, StrategyEntry};
pub use scenario::{FaultPattern, MatrixScenario, Nodes, check_support};
pub use survey::{SEEDS, row};

/// A column of the matrix.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Guarantee {
    /// Every history of `matrix-faults` satisfies this level.
    Level(Level),
    /// In the same runs, all replicas converge after healing.
    Convergence,
    /// Reads succeed at any two of five nodes that are partitioned from the others.
    MinorityReads,
    /// Writes succeed at any two of five nodes that are partitioned from the others.
    MinorityWrites,
    /// After any f of five nodes crash permanently, a write and a read succeed at each remaining node.
    Crashes,
}

impl Guarantee {
    /// Every column, in order.
    pub const ALL: [Self; 12] = [
        Self::Level(Level::Linearizable),
        Self::Level(Level::Sequential),
        Self::Level(Level::CausalMemory),
        Self::Level(Level::CausalConvergence),
        Self::Level(Level::ReadYourWrites),
        Self::Level(Level::MonotonicReads),
        Self::Level(Level::MonotonicWrites),
        Self::Level(Level::WritesFollowReads),
        Self::Convergence,
        Self::MinorityReads,
        Self::MinorityWrites,
        Self::Crashes,
    ];

    /// Returns the column heading.
    pub fn title(self) -> &'static str {
        match self {
            Self::Level(level) => level.title(),
            Self::Convergence => "replicas converge",
            Self::MinorityReads => "reads in a minority",
            Self::MinorityWrites => "writes in a minority",
            Self::Crashes => "tolerates f crashes",
        }
    }

    /// Returns the stable name used in JSON output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Level(level) => level.name(),
            Self::Convergence => "convergence",
            Self::MinorityReads => "minority_reads",
            Self::MinorityWrites => "minority_writes",
            Self::Crashes => "crashes",
        }
    }
}

/// Whether a guarantee holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CellStatus {
    /// The guarantee holds in every run.
    Holds,
    /// Only some of a minority's requests succeed, or the mode tolerates one crash but not every pair of
    /// crashes.
    Partly,
    /// A run violates the guarantee, or no request succeeds.
    Broken,
    /// No run violates the guarantee, but some runs are undecided.
    Undecided,
    /// The guarantee is not defined for the mode's data type.
    NotDefined,
}

impl CellStatus {
    /// Returns the stable name used in JSON output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Partly => "partly",
            Self::Broken => "broken",
            Self::Undecided => "undecided",
            Self::NotDefined => "not-defined",
        }
    }
}

/// A run that demonstrates a result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Witness {
    /// The scenario.
    pub world: MatrixScenario,
    /// The seed.
    pub seed: u64,
}

/// The result for one mode and one guarantee.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cell {
    /// Whether the guarantee holds.
    pub answer: CellStatus,
    /// A short summary: `60 runs`, `seed 3`, `12 of 20`, `f = 2`.
    pub said: String,
    /// The number of runs.
    pub runs: u64,
    /// The run that demonstrates the result, if one run is enough to show it.
    pub shown: Option<Witness>,
}

/// The results for one mode.
#[derive(Clone)]
pub struct Row {
    /// The strategy.
    pub entry: &'static StrategyEntry,
    /// The mode.
    pub mode: &'static Mode,
    /// The result for each guarantee, in the order of [`Guarantee::ALL`].
    pub cells: [Cell; Guarantee::ALL.len()],
}

impl Row {
    /// Returns each guarantee with its result.
    pub fn columns(&self) -> impl Iterator<Item = (Guarantee, &Cell)> {
        Guarantee::ALL.into_iter().zip(&self.cells)
    }

    /// Returns the scenario that tests the mode with these faults.
    pub fn scenario(&self, faults: FaultPattern) -> MatrixScenario {
        MatrixScenario { trouble: faults, cluster: self.mode.cluster }
    }

    /// Returns the result for a guarantee.
    pub fn cell(&self, guarantee: Guarantee) -> &Cell {
        let found = self.columns().find(|(column, _)| *column == guarantee);
        found.expect("every guarantee is a column").1
    }

    /// Returns the guarantees that the mode claims.
    pub fn claimed_guarantees(&self) -> Vec<Guarantee> {
        let strongest = match self.mode.promise {
            Consistency::Linearizable => Some(Level::Linearizable),
            Consistency::Less { level, .. } => level.checker_level(),
        };
        let is_claimed = |guarantee: &Guarantee| match guarantee {
            // A causal mode is assumed to converge, which makes it causally convergent too.
            Guarantee::Level(Level::CausalConvergence) if strongest == Some(Level::CausalMemory) => true,
            Guarantee::Level(level) => strongest.is_some_and(|strongest| implies(strongest, *level)),
            Guarantee::Convergence => self.mode.convergence() == Convergence::AllAgree,
            Guarantee::MinorityReads | Guarantee::MinorityWrites | Guarantee::Crashes => false,
        };
        Guarantee::ALL.into_iter().filter(is_claimed).collect()
    }

    /// Returns the claimed guarantees that are violated or undecided.
    pub fn unmet_guarantees(&self) -> Vec<(Guarantee, &Cell)> {
        let is_met = |cell: &Cell| matches!(cell.answer, CellStatus::Holds | CellStatus::NotDefined);
        let claimed = self.claimed_guarantees();
        self.columns().filter(|(column, cell)| claimed.contains(column) && !is_met(cell)).collect()
    }
}

/// Returns whether every history that satisfies `stronger` satisfies `level`.
fn implies(stronger: Level, level: Level) -> bool {
    level == stronger || level.implied_by().iter().any(|intermediate| implies(stronger, *intermediate))
}
