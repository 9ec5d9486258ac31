//! Checks a recorded history for linearizability or isolation, exactly as `anachron check` does.
//!
//! ```
//! # use anachron_history_check as anachron;
//! use anachron::check::{AnomalyKind, Checker, Verdict};
//!
//! let report = Checker::new().check_str(
//!     r#"{"client": "A", "operation": "write", "argument": 1, "call": 0, "return": 10}
//!        {"client": "A", "operation": "write", "argument": 2, "call": 20, "return": 30}
//!        {"client": "B", "operation": "read", "result": 1, "call": 40, "return": 50}"#,
//! )?;
//! assert_eq!(report.verdict(), Verdict::Violation);
//! assert_eq!(report.anomaly(), Some(AnomalyKind::StaleRead));
//! println!("{report}"); // ✗ NOT LINEARIZABLE: stale read, then a timeline and the counterexample
//! # Ok::<(), anachron::check::Error>(())
//! ```
//!
//! In a test, call [`Report::assert`] on the result.
//!
//! - By default, [`Checker`] detects the file format, infers the model from the operations, and uses the initial value that
//!   the format implies.
//! - A malformed history is an [`Error`], and so is one whose verdict depends on an [ambiguous](Ambiguous) field.
//! - A history without a successful operation or read is [`Verdict::Empty`]. One that exhausts the budget, or is truncated and has no
//!   violation, is [`Verdict::Undecided`]. Neither is a pass.
//! - A check takes at most 110% of its budget, plus the time to read its input. See [`Checker::budget`].
//! - [`verify`] checks a [`Certificate`] without the code that produced it.

pub(crate) mod account;
pub(crate) mod ambiguity;
pub mod analysis;
pub(crate) mod caveats;
mod certificate;
mod checker;
mod client_order;
mod error;
mod faults;
mod grudge;
mod hints;
pub(crate) mod ignored;
pub(crate) mod inference;
mod initial;
pub(crate) mod input;
mod pipeline;
mod raw;
mod readings;
pub(crate) mod report;
mod syntax;
mod textbook;
mod usual_words;

pub use account::{Expected, history_account};
pub use ambiguity::{Ambiguous, Choice};
pub use anachron_budget::check::Limits;
pub use anachron_checker::certificate::{Verified, VerifyError};
pub use anachron_checker::explain::AnomalyKind;
pub use anachron_checker::levels::Level as ConsistencyLevel;
pub use anachron_checker::transactions::IsolationLevel;
pub use anachron_checker::{Guarantee, Model, VerdictKind};
pub use anachron_formats::{FailedCas, Format, Keys, Naming, NamingError, ParseError, ReadOptions};
pub use anachron_history::History;
pub use anachron_report::Style;
pub use anachron_report::certificate::{Certificate, FORMAT as CERTIFICATE_FORMAT};
pub use anachron_vocabulary::{OperationId, Value};
pub use certificate::{CertificateReport, verify};
pub use checker::{Checker, Detail, Pace, Phase};
pub use error::{Error, describe_unsupported};
pub use input::Input;
#[doc(hidden)] // for the command line
pub use input::{read_history_bytes, read_input};
pub use report::{Report, Verdict};
pub use syntax::{Setting, Syntax};
