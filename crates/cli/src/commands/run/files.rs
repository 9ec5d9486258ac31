//! Writes the files of `anachron run`. They are opened before the run, so that a wrong path does not waste it.

use anachron::runs::Report;
use anachron::scenarios::Source;

use super::slides;
use crate::args::RunArgs;
use crate::exit::CliError;
use crate::output::Output;
use crate::output_target::{Kind, OutputTarget, Outputs};
use crate::report_target::ReportTarget;
use crate::single_run::SingleRun;
use crate::source;

/// The requested files, once they are known to be writable.
pub(super) struct Files {
    outputs: Outputs,
    history: Option<OutputTarget>,
    trace: Option<OutputTarget>,
    html: Option<ReportTarget>,
}

impl Files {
    pub(super) fn open(args: &RunArgs, source: &Source) -> Result<Self, CliError> {
        let mut outputs = Outputs::new(&SingleRun::from(args).input_files(source));
        let history = outputs.open_requested(args.history.as_deref(), Kind::History)?;
        let trace = outputs.open_requested(args.trace.as_deref(), Kind::Trace)?;
        let html = ReportTarget::open(args.report.as_deref(), &mut outputs)?;
        args.slides.as_deref().map(|directory| slides::check(directory, source)).transpose()?;
        Ok(Self { outputs, history, trace, html })
    }

    /// Tries to write every file, and returns the first error, if any.
    pub(super) fn write(
        mut self,
        report: &Report<'_>,
        args: &RunArgs,
        output: &mut Output,
    ) -> Result<(), CliError> {
        if self.html.is_some() {
            // The report also runs the other variants.
            output.notify_all(report.source().scenario.variants.iter().filter_map(source::option_notice));
        }
        let printed = (output.transcript.take().unwrap_or_default(), output.account().clone());

        let results = [
            self.history.map(|target| target.write_history(|file| report.write_history(file))),
            self.trace.map(|target| target.write(|file| report.write_trace(file))),
            self.html.map(|target| {
                let html = report.html()?.editable(!args.small).printed(printed.clone());
                target.write(|mut file| html.write(&mut file))
            }),
            args.slides
                .as_deref()
                .map(|directory| slides::write(directory, report, printed, &mut self.outputs, output)),
        ];
        results.into_iter().flatten().collect()
    }
}
