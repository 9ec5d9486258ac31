//! Adds exit codes and command-line hints to the errors of [`anachron::sweeps`].

use std::ops::Range;

use anachron::scenarios;
use anachron::sweeps::{Error, MergeProblem, Mismatch, ResultsError};
use anachron_report::Style;

use crate::exit::{CliError, Exit};
use crate::output_target::display_path;
use crate::source::{option, quote_path};

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        let usage = Self::usage(error.diagnostic().followed_by(differing_option(&error)));
        match error {
            Error::Scenario(error) => error.into(),
            Error::Results(error) => error.into(),
            Error::EmptySeedRange(ref seeds) => Self::Message(Exit::Empty, error.to_string().into())
                .with_hint(if seeds.start > seeds.end {
                    "put the lower seed first; `--seeds 0..100` runs seeds 0 to 99"
                } else {
                    "the end of a range is exclusive; `--seeds 0..100` runs seeds 0 to 99"
                }),
            Error::Occupied(error) => {
                let hint = match &*error {
                    Error::DifferentSweep { mismatch: Mismatch::Seeds(seeds), .. } => {
                        vec!["choose another path for `--out`".to_owned(), adding_seeds(seeds)]
                    }
                    Error::DifferentSweep { .. } => vec!["choose another path for `--out`".to_owned()],
                    Error::Unfinished(path) => {
                        vec![format!("continue it with `--resume {}`", quote_path(path, Style::default()))]
                    }
                    _ => Vec::new(),
                };
                let cli_error = hint.into_iter().fold(Self::from(*error), Self::with_hint);
                cli_error.with_hint("pass `--replace` to overwrite the file and start over")
            }
            Error::ResumeMismatch { mismatch: Mismatch::Seeds(seeds), .. } => usage
                .with_hint("omit `--seeds` and `--shard` to use the range in the file")
                .with_hint(adding_seeds(&seeds)),
            error => hint(&error).into_iter().fold(usage, Self::with_hint),
        }
    }
}

impl From<ResultsError> for CliError {
    fn from(error: ResultsError) -> Self {
        let usage = Self::usage(error.diagnostic());
        match error {
            ResultsError::UnknownVariant { scenario, name, available } => {
                scenarios::Error::UnknownVariant { scenario, name, available }.into()
            }
            ResultsError::Output(error) => error.into(),
            ResultsError::Read { path, error } => Self::unreadable(&path, &error),
            ResultsError::Converter(_) => Self::internal(error),
            ResultsError::Resumable(error) => {
                Self::from(error).with_hint("the results written so far are intact; continue with `--resume`")
            }
            ResultsError::BaselineNotVaried { path, .. } => {
                usage.with_hint(format!("add {}", option("vary", &format!("{path}=VALUE,VALUE"))))
            }
            ResultsError::BaselineNotFound(_) => {
                usage.with_hint("set `--against` to a variant or PATH=VALUE that the sweep includes")
            }
            ResultsError::NotASweep(_) => {
                usage.with_hint("sweep files are written by `anachron sweep --out`")
            }
            _ => usage,
        }
    }
}

fn hint(error: &Error) -> Option<String> {
    let hint = match error {
        Error::DuplicateParameter(_) => "list all values in one `--vary`, separated by commas",
        Error::UnknownSettings { name, .. } => {
            &format!("to vary a field, list its values: {}", option("vary", &format!("{name}=VALUE,VALUE")))
        }
        Error::UnknownMetric { .. } => "run `anachron list --metrics` to see all metrics",
        Error::UnknownMode { .. } => "run `anachron list --modes` to see all modes",
        Error::UnsupportedModel(_) | Error::NoModes { .. } => {
            "use a scenario whose clients read and write registers, such as `lost-acked-write-on-failover`"
        }
        Error::ResumeMismatch { mismatch: Mismatch::Definitions(_), .. } => {
            "finish the sweep with that release, or start over with `--out` and `--replace`"
        }
        Error::ResumeMismatch { mismatch: Mismatch::Command { is_campaign }, path } => &format!(
            "continue it with `anachron {} --resume {}`",
            if *is_campaign { "campaign" } else { "sweep" },
            quote_path(path, Style::default())
        ),
        Error::ResumeMismatch { mismatch: Mismatch::Run(_), .. } => {
            "finish it with the build and the programs that started it, or start over with `--out` and `--replace`"
        }
        Error::ResumeMismatch { .. } => {
            "use the original scenario, programs and options, or start over with `--out` and `--replace`"
        }
        Error::Endless(path) => &format!(
            "add `--time` or `--seeds`, or show the seeds that it has with `anachron merge {}`",
            quote_path(path, Style::default())
        ),
        Error::ResumeCorrupted { .. } => "start over with `--out` and `--replace`",
        Error::Merge { problem, first, .. } => match problem {
            MergeProblem::Corrupted(_) => "rerun its seeds with `anachron sweep`",
            MergeProblem::Mismatch(Mismatch::Definitions(_)) => {
                "rerun the older files with this release, using `--out` and `--replace`"
            }
            MergeProblem::Mismatch(Mismatch::Run(_)) | MergeProblem::Build(_) => {
                "run its seeds again with this build, using `--out` and `--replace`"
            }
            MergeProblem::Mismatch(_) => &format!(
                "all files must use the same scenario, programs and options as `{}`",
                display_path(first)
            ),
            MergeProblem::Shards(_) => "run all shards with the same `--seeds` and shard count",
            MergeProblem::Unfinished => {
                "finish it with `--resume`, or omit `--out` and `--report` to see the results so far"
            }
            MergeProblem::StoppedEarly => "rerun it without `--until-violation` or `--fail-fast`",
            _ => return None,
        },
        _ => return None,
    };
    Some(hint.to_owned())
}

fn adding_seeds(stored: &Range<u64>) -> String {
    format!(
        "`--resume` adds seeds if the range starts at {} and ends after {}, except to a shard or a sweep that a failure has stopped",
        stored.start, stored.end
    )
}

/// Names the option in which two sweeps differ, as a suffix for the error message.
fn differing_option(error: &Error) -> &'static str {
    let (Error::ResumeMismatch { mismatch, .. }
    | Error::DifferentSweep { mismatch, .. }
    | Error::Merge { problem: MergeProblem::Mismatch(mismatch), .. }) = error
    else {
        return "";
    };
    match mismatch {
        Mismatch::Rows => " (`--variant` or `--vary`)",
        Mismatch::CustomMetrics => " (`--define`)",
        Mismatch::Metrics => " (`--metric`)",
        Mismatch::Baseline => " (`--against`)",
        Mismatch::Expectation => " (`--expect`)",
        Mismatch::StopAt => " (`--until-violation` or `--fail-fast`)",
        Mismatch::EveryRun => " (`--every-run`)",
        _ => "",
    }
}
