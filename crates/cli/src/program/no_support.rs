//! The twin of `support.rs` for a build without the feature `programs`. It refuses `--bin`, so no [`Program`] ever exists.

#![allow(clippy::unnecessary_wraps, clippy::needless_pass_by_value)] // the signatures are those of the twin

use std::ffi::OsString;
use std::{fmt, io};

use anachron::Diagnostic;
use anachron::runs::Report;
use anachron::scenarios::Source;
use anachron::studies::Evaluator;
use anachron::sweeps::Criterion;
use anachron::{Scenario, Variant};
use anachron_report::Style;
use anachron_report::notice::Notice;

use super::{Loaded, Request};
use crate::args::{Command, ProgramArgs};
use crate::exit::{CliError, Exit};
use crate::features;
use crate::output::Output;

/// The error for `--bin`.
#[derive(Debug)]
pub(crate) struct Error;

impl Error {
    pub(crate) fn diagnostic(&self) -> Diagnostic {
        features::describe_missing("`--bin`", "programs")
    }
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.diagnostic().fmt(formatter)
    }
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        Self::usage(error.diagnostic())
    }
}

impl ProgramArgs {
    pub(crate) fn to_program(&self) -> Result<Option<Program>, Error> {
        if self.bin.is_some() { Err(Error) } else { Ok(None) }
    }
}

pub(crate) enum Program {}

impl Program {
    pub(crate) fn clock_notes(_: &Source) -> Vec<Notice> {
        Vec::new()
    }

    pub(crate) fn inapplicability(_: &Scenario) -> Option<String> {
        None
    }

    pub(crate) fn protected_value(_: &[OsString], _: &str, _: &str) -> Option<String> {
        None
    }

    pub(crate) fn command_line(&self, _: Style) -> [String; 2] {
        match *self {}
    }

    pub(crate) fn configure(&self, _: &mut Source, _: Style) -> Result<(), Error> {
        match *self {}
    }

    pub(crate) fn diagnose(&self, _: &Report<'_>) -> Option<Notice> {
        match *self {}
    }

    pub(crate) fn ensure_started(&self, _: &Report<'_>) -> Result<(), Error> {
        match *self {}
    }

    pub(crate) fn evaluator<'a>(&self, _: &Evaluator<'a>, _: Style) -> Result<Evaluator<'a>, Error> {
        match *self {}
    }

    pub(crate) fn lockstep_notice(&self) -> Option<Notice> {
        match *self {}
    }

    pub(crate) fn with_values_of(&self, _: &Variant) -> &Self {
        self
    }
}

pub(super) fn load(_: Request<'_>, program: Program, _: &Output) -> Result<Loaded, CliError> {
    match program {}
}

pub(crate) fn campaign_evaluator<'a>(
    program: Program,
    _: &Evaluator<'a>,
    _: Style,
) -> Result<Evaluator<'a>, Error> {
    match program {}
}

pub(crate) fn ensure_start_succeeded(_: Criterion, _: Style) -> Result<(), CliError> {
    Ok(())
}

pub(crate) fn print_first_exit(_: Option<&Command>, _: Option<Exit>, _: &mut Output) -> io::Result<()> {
    Ok(())
}

pub(crate) fn observations() -> Option<Notice> {
    None
}

pub(crate) fn progress() -> Option<String> {
    None
}
