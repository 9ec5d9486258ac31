//! Evaluates strategies: fault-injection campaigns, model checking, the guarantee matrix, injected bugs and the scenario catalogue.
//!
//! ```
//! use anachron::studies::{Evaluator, Status};
//!
//! let evaluator = Evaluator::default();
//! let modes = evaluator.modes_named(&["abd"])?;
//! assert_eq!(evaluator.campaign(&modes, None, 0..3)?.status(), Status::Pass);
//!
//! let buggy = evaluator.campaign(&modes, Some("abd-writer-skips-query"), 0..10)?;
//! assert_eq!(buggy.status(), Status::Violation);
//! # Ok::<(), anachron::studies::Error>(())
//! ```
//!
//! An [`Evaluator`] holds the settings that all studies share, including the table of built-in and custom
//! strategies. Each study returns a result that implements [`Render`], and reports progress and partial results
//! as [`Event`]s. Unless a time or memory limit is reached, results do not depend on the number of threads.
//! Except for [`Evaluator::test_mutant`], a study's result has a [`Status`], and after an interrupt it contains
//! the work that was completed.

pub use anachron_studies::{
    Baseline, CampaignOptions, CampaignResults, CatalogueResults, ClockModel, Coverage, Error, Evaluator,
    Event, Expectation, Exploration, ExploreSettings, Generator, MATRIX_SEEDS, Matrix, Mutant, MutantBudget,
    MutantResult, OwnRuns, Render, ScenarioOutcomes, Selection, Severity, Status, StrategyMode,
    UnmetExpectation, find_anomaly, is_custom, list, mutants_markdown, strategy_table,
};
