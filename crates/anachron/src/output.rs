//! Atomic output files: a complete new file replaces the old one, or the old one is left unchanged.
//!
//! ```
//! use std::io::Write as _;
//!
//! use anachron::output::{Error, Kind, Outputs, Rejection};
//!
//! # let directory = tempfile::tempdir()?;
//! # let path = directory.path().join("report.md");
//! let mut outputs = Outputs::new(&[]);
//! let report = outputs.open(&path, Kind::Markdown)?;
//! assert!(!path.exists());
//! assert!(matches!(outputs.open(&path, Kind::Markdown), Err(Error::Rejected { reason: Rejection::OtherOutput, .. })));
//!
//! report.write(|file| file.write_all(b"no violations"))?;
//! assert_eq!(std::fs::read_to_string(&path)?, "no violations");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Open a file before the work starts, so that a bad path is reported early, and write it afterwards.
//!
//! - An interrupt, SIGKILL or full disk leaves the old file intact. Symbolic links are followed, and the new file keeps the old
//!   file's permissions and, where the system allows it, its owner. Other hard links keep the old content.
//! - No two outputs may be the same file, and no output may be an input, however the paths are spelled. Files that are
//!   redirected to or from the standard streams count too.
//! - An output replaces only a file that Anachron has written: see `crates/files/src/ownership.rs`.
//! - Pipes and devices are written directly. `/dev/stdout` is appended to.

pub use anachron_files::{
    Error, IMAGE_EXTENSIONS, Kind, LEDGER, OutputFile, Outputs, Rejection, Staged, Writer, check_directory,
    display_path, write_numbered,
};
