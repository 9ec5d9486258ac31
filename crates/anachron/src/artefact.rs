//! Packages a paper's experiments so that others can verify and rerun them.
//!
//! ```
//! use anachron::artefact::Artefact;
//!
//! # let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../cli/tests/data/artefact-0.1.0");
//! let artefact = Artefact::open(directory)?;
//! assert_eq!(artefact.figures()[1].command, "anachron sweep rare.json --seeds 0..5");
//! assert!(artefact.changed_files().is_empty());
//! # Ok::<(), anachron::artefact::Error>(())
//! ```
//!
//! An artefact is a directory:
//!
//! ```text
//! artefact.json      the commands, and a checksum of every file that they read, write or print
//! SHA256SUMS         a checksum of every other file, for `sha256sum -c`
//! README.md          the figures, and how to reproduce them
//! LICENSE-DATA       the licence of the data (optional)
//! bin/anachron       the executable (optional)
//! Containerfile      a container that runs or builds the executable (optional)
//! …                  scenarios and results, at the paths that the commands use
//! ```
//!
//! An artefact is created from a figure list: a text file with one `anachron` command for each figure of the paper.
//!
//! Artefacts and figure lists are untrusted input. A command runs only if its subcommand and all of its arguments are on
//! an allow-list, which contains no argument that names a program. The only other program that a command can start is
//! `rsvg-convert`, for PDF and PNG plots. The command runs in a temporary directory, with an [`Executable`] that the
//! caller chooses, and its paths cannot lead outside that directory. Reproducing never modifies the artefact.
//!
//! [`published`] reruns the experiments of other papers and compares the results with their numbers.

pub use anachron_artefact::{
    Argument, Artefact, Bundle, Differences, Error, Executable, Figure, Options, ParsedCommand, Progress,
    Reproduction, Role, published, role,
};
