//! Writes the certificate and the HTML report of a check.
//!
//! The files are opened before the check, so that a bad path is found at once, and written after its verdict is printed:
//!
//! ```text
//! let files = EvidenceFiles::open(args)?;
//! let report = checker.check_input(input)?;
//! files.save(path, &report, args, output)?;
//! ```

use std::path::Path;

use anachron::check::{Model, Naming, Report};
use anachron_report::notice::Notice;
use anachron_report::{Style, text};

use super::{history_name, is_stdin};
use crate::args::CheckArgs;
use crate::exit::CliError;
use crate::interrupt::exit_on_signal;
use crate::output::Output;
use crate::output_target::{Kind, OutputTarget, Outputs};
use crate::report_target::ReportTarget;
use crate::source::{quote, quote_path};

/// The files that were requested.
#[derive(Default)]
pub(super) struct EvidenceFiles {
    certificate: Option<OutputTarget>,
    html: Option<ReportTarget>,
}

impl EvidenceFiles {
    pub(super) fn open(args: &CheckArgs) -> Result<Self, CliError> {
        // Listing the inputs again for each of many files would take quadratic time.
        if args.certificate.is_none() && args.report.is_none() {
            return Ok(Self::default());
        }
        let mut outputs = Outputs::new(&args.inputs());
        let certificate = outputs.open_requested(args.certificate.as_deref(), Kind::Certificate)?;
        Ok(Self { certificate, html: ReportTarget::open(args.report.as_deref(), &mut outputs)? })
    }

    /// Writes the files. If one cannot be written, the other is still attempted.
    pub(super) fn save(
        mut self,
        path: &Path,
        report: &Report,
        args: &CheckArgs,
        output: &mut Output,
    ) -> Result<(), CliError> {
        let style = output.style;
        let name = history_name(path, args, style);
        if !report.has_evidence() && self.certificate.take().is_some() {
            output.notify(Notice::note(
                "no-certificate",
                "no certificate was written, because the result has no evidence to save",
            ));
        }
        let certificate_result = self.certificate.map(|target| {
            let certificate = exit_on_signal(|| report.certificate()).ok_or_else(|| {
                CliError::usage(format!("cannot write a certificate for {name}: etcd histories, watches, custom specifications and histories without times have none"))
            })?;
            target.write(|file| certificate.write(file))
        });
        let html_result = self.html.map_or(Ok(()), |target| {
            let command = repeat_command(&name, report, args, style);
            target.write(|file| report.write_html_with(path, &command, !args.small, file))
        });
        if let (Some(()), Some(certificate)) = (certificate_result.transpose()?, &args.certificate) {
            let command = format!("Verify: anachron verify {} {name}", quote_path(certificate, style));
            output.line("")?;
            output.line(&text::sanitize(&command, style))?;
        }
        html_result
    }
}

/// Returns the command that repeats the check. It is empty if the model came from standard input.
fn repeat_command(name: &str, report: &Report, args: &CheckArgs, style: Style) -> String {
    let command = match (&args.model_file, Model::from_name(report.model_name())) {
        (Some(file), _) if is_stdin(file) => return String::new(),
        (Some(file), _) => format!("anachron check {name} --model-file {}", quote_path(file, style)),
        (None, Some(model)) => format!("anachron check {name} --model {model}"),
        (None, None) => format!("anachron check {name}"),
    };
    let expect = args.expect.and_then(|expected| expected.level).map(|level| format!(" --expect {level}"));
    let mapping =
        args.input.mapping.iter().map(|(file, _)| format!(" --mapping {}", quote_path(file, style)));
    let rules = |names: &Naming| names.to_string().trim_end().replace('\n', ", ");
    let names =
        args.input.names.iter().map(|names| format!(" --names {}", quote(rules(names).as_ref(), style)));
    command + &expect.into_iter().chain(mapping).chain(names).collect::<String>()
}
