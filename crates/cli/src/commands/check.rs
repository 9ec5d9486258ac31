//! `anachron check`: checks histories from files or standard input.

mod clients;
mod evidence;
mod input;
mod large_file;
pub(super) mod refusal;
mod store;
mod tally;

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use anachron::check::analysis::Wording;
use anachron::check::{
    Checker, Detail, Error, Expected, Guarantee, Input, Model, Pace, Phase, Report, Syntax,
    describe_unsupported,
};
use anachron::stream::Summary;
use anachron_report::notice::{Account, Notice};
use anachron_report::{Style, jsonl, text, verdict};

use super::stream;
use crate::args::{self, CheckArgs, Initial};
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::{Ci, Output};
use crate::output_target::{Kind, OutputTarget};
use crate::progress::Progress;
use crate::source::{quote, quote_path};
use clients::ClientFiles;
use evidence::EvidenceFiles;
pub(super) use input::read_history;
use refusal::{Refusal, print_note_records};
use tally::Tally;

/// Formats the checker's settings as command-line flags, for use in messages.
pub(crate) const FLAGS: Syntax = Syntax::new(|setting, value| {
    let flag = setting.flag();
    match value {
        "" => flag.to_owned(),
        // A placeholder is not meant to be pasted.
        _ if value.starts_with('<')
            && value.ends_with('>')
            && value[1..value.len() - 1].bytes().all(|byte| byte.is_ascii_uppercase()) =>
        {
            format!("{flag} {value}")
        }
        _ => format!("{flag} {}", quote(value.as_ref(), Style::default())),
    }
});

/// The HTML report counts anomalous transactions only if the history has at most this many transactions. In a
/// larger history, counting takes much longer than the check. The limit does not apply to other data types.
const MAX_COUNTED_TRANSACTIONS: usize = 500;

/// A longer file name does not widen the column of names.
const MAX_NAME_WIDTH: usize = 60;

/// Returns the options for rendering a verdict on the command line.
pub(crate) fn wording(style: Style) -> Wording {
    Wording { style, syntax: FLAGS, interrupted: interrupted() }
}

/// Checks every file.
pub(crate) fn check(args: &CheckArgs, output: &mut Output) -> Result<Exit, CliError> {
    validate(args)?;
    // Building a checker asks the system for its free memory, which takes as long as checking a small file.
    let checker = checker(args, output.format);
    if args.print_mapping {
        return input::print_mapping(&args.files[0], &checker, output);
    }
    let mut reserved = args.inputs();
    reserved.extend(args.report.iter().chain(&args.certificate).map(PathBuf::as_path));
    let junit =
        args.junit.as_deref().map(|path| OutputTarget::open(path, Kind::Junit, &reserved)).transpose()?;

    let result = Command::new(args, checker, output).check_all();
    // CI must not take the results of some files for those of all.
    if interrupted() || result.is_err() && args.histories() > 1 {
        return result.map(|()| Exit::Interrupted);
    }
    let exit = output.finish(junit.is_some().then_some(Ci { command: "check", junit }));
    result.and(exit)
}

/// The state of the command while it goes through the histories.
struct Command<'a> {
    args: &'a CheckArgs,
    checker: Checker,
    output: &'a mut Output,
    /// The width of the column of file names.
    name_width: usize,
    tally: Tally,
    client_files: ClientFiles,
}

impl<'a> Command<'a> {
    fn new(args: &'a CheckArgs, checker: Checker, output: &'a mut Output) -> Self {
        let widths = args.files.iter().map(|path| text::width(&quote_path(path, output.style)));
        let name_width = widths.max().unwrap_or(0).min(MAX_NAME_WIDTH);
        Self {
            args,
            checker,
            output,
            name_width,
            tally: Tally::default(),
            client_files: ClientFiles::default(),
        }
    }

    /// Adds each history to the account, and prints it. Fails only after an interrupt, or if stdout cannot be written.
    fn check_all(&mut self) -> Result<(), CliError> {
        let args = self.args;
        let guarantee = args.expect.and_then(|expected| expected.level);
        if let Some(guarantee) = guarantee.filter(|_| args.verify || args.certificate.is_some()) {
            let text = format!(
                "a certificate proves only the verdict on linearizability, not the one on `{guarantee}`"
            );
            self.output.notify(Notice::note("certificate-scope", text));
        }

        for path in args.files[..args.histories()].iter().take_while(|_| !interrupted()) {
            // Show each result before starting on the next file. The last one waits for the notices about all files.
            self.output.release()?;
            if let Err(refusal) = self.check_one(path) {
                // After any other error, such as a lack of memory, the next file would fare no better.
                let Exit::Usage = refusal.report(path, self.output)? else { break };
                self.tally.unreadable += 1;
            }
        }
        if args.histories() > 1 { self.print_totals(guarantee) } else { Ok(()) }
    }

    /// Reads one history, checks it, and prints and saves the result. The stages are those of ARCHITECTURE.md.
    fn check_one(&mut self, path: &Path) -> Result<(), Refusal> {
        let args = self.args;
        // A stream or a large file is checked while it is read, unless that turns out to be impossible.
        let mut buffered_stdin = None;
        if args.files.len() == 1 && is_stdin(path) && args.can_stream() {
            match self.check_stream(path)? {
                ControlFlow::Break(summary) => return Ok(self.print_stream(summary)?),
                ControlFlow::Continue(bytes) => buffered_stdin = Some(bytes),
            }
        } else if let Some(report) = large_file::check_if_large(&self.checker, path, args, self.output.style)
        {
            return Ok(self.print_and_save(path, report, EvidenceFiles::open(args)?)?);
        }
        if interrupted() {
            return Ok(());
        }

        let input = self.read(path, buffered_stdin)?;
        let notices = input.notices();
        let (report, files) =
            self.check_input(path, input).map_err(|refusal| Refusal { notices, ..refusal })?;
        Ok(self.print_and_save(path, report, files)?)
    }

    /// Checks standard input incrementally. Continues with its bytes if it has to be checked like a file.
    fn check_stream(&mut self, path: &Path) -> Result<ControlFlow<Summary, Vec<u8>>, Refusal> {
        let (checker, _progress) = with_progress(&self.checker, path, self.output.style);
        Ok(match stream::follow(&checker, self.args.lag, self.output)?.into_buffered() {
            Ok(bytes) => ControlFlow::Continue(bytes),
            Err(rest) => ControlFlow::Break(rest.finish().map_err(stream::refuse)?),
        })
    }

    /// Reads a history into memory. `buffered_stdin` holds it if standard input has already been read.
    fn read(&self, path: &Path, buffered_stdin: Option<Vec<u8>>) -> Result<Input, Refusal> {
        let (args, options, style) = (self.args, self.checker.input_options(), self.output.style);
        if args.merge && args.files.len() > 1 {
            input::read_merged(&args.files, options, style)
        } else if is_stdin(path) || args.merge {
            read_history(path, buffered_stdin, options, style)
        } else {
            large_file::load(path, options, args, style)
        }
    }

    fn check_input(&mut self, path: &Path, input: Input) -> Result<(Report, EvidenceFiles), Refusal> {
        let (args, style) = (self.args, self.output.style);
        self.client_files.add(input.history());
        large_file::ensure_memory(path, input.history(), args, style)?;
        if args.certificate.is_some() && self.checker.has_initial_per_key(&input) {
            let error = CliError::usage("a certificate cannot record an initial value for each key");
            return Err(error
                .with_hint("pass `--verify` to verify the verdict without writing a certificate")
                .into());
        }
        // Open the files first, so that a bad path does not waste a long check.
        let files = EvidenceFiles::open(args)?;
        Ok((run_checker(&self.checker, path, args, style, input)?, files))
    }

    /// Adds the account of one history to the command's, and returns the index of its subject. `text` renders the result.
    fn add(&mut self, mut account: Account, text: impl FnOnce() -> String) -> usize {
        // Whoever reads a failure in CI needs the counterexample. Rendering it takes time, so it is skipped otherwise.
        if account.failure().is_some() && self.args.junit.is_some() {
            account.subjects[0].notices[0].details = text();
        }
        self.output.add(account)
    }

    fn print_and_save(
        &mut self,
        path: &Path,
        mut report: Report,
        files: EvidenceFiles,
    ) -> Result<(), CliError> {
        let account = report.account(&path.display().to_string());
        self.tally.add(&report, &account);
        let subject = self.add(account, || report.text(Style::default()));
        self.print_report(path, &mut report, subject)?;
        if let Err(error) = files.save(path, &report, self.args, self.output) {
            self.output.continue_after(Err(error))?;
        }
        if self.args.histories() == 1 {
            // The process is about to exit, and freeing a large history would take a tenth of its run time.
            std::mem::forget(report);
        }
        Ok(())
    }

    fn print_stream(&mut self, summary: Summary) -> Result<(), CliError> {
        let subject = self.add(summary.account("-"), || summary.to_string());
        stream::print_summary(&summary, subject, self.output)?;
        summary
            .report
            .map_or(Ok(()), |report| self.print_report(Path::new("-"), &mut report.named("-"), subject))
    }

    /// Prints a report and its notices, and then checks and prints any levels that it has deferred.
    fn print_report(&mut self, path: &Path, report: &mut Report, subject: usize) -> Result<(), CliError> {
        let (args, output) = (self.args, &mut *self.output);
        let style = output.style;
        match output.format {
            args::Format::Jsonl => print_json(path, report, subject, output)?,
            args::Format::Human if args.histories() == 1 => output.text(&report.text(style))?,
            args::Format::Human => output.text(&report.list_entry(self.name_width, args.explain, style))?,
        }
        // This flushes the verdict, so that it neither waits for the levels nor is lost if a file cannot be written.
        output.print_notices()?;
        if args.levels {
            let levels =
                Progress::during("checking the weaker levels", style, || report.finish_levels(style));
            output.text(&levels)?;
        }
        Ok(())
    }

    fn print_totals(&mut self, guarantee: Option<Guarantee>) -> Result<(), CliError> {
        let files = self.args.histories();
        let totals = self.tally.summary(files as u64, self.args.expect.is_some(), guarantee);
        self.output.text(&verdict::footer(&totals, self.output.style))?;

        let one_line = Style { width: usize::MAX, ..Style::default() };
        let mut account = Account::new("", verdict::footer(&totals, one_line).trim_end(), Vec::new());
        if self.client_files.look_like_one_history(files) {
            let notice =
                Notice::note("split-history", "each file has a different client, and their times overlap");
            account.notices.push(notice.with_hint("pass `--merge` to check them as one history"));
        }
        self.output.add(account);
        Ok(())
    }
}

fn print_json(path: &Path, report: &Report, subject: usize, output: &mut Output) -> Result<(), CliError> {
    let file = path.display().to_string();
    print_note_records(&file, report.notes(), output)?;
    // The last record is the verdict, which gets the notices. So each record is written only when the next one arrives.
    let mut last = None;
    report.json_lines(&file, |line| last.replace(line).map_or(Ok(()), |line| output.json_line(|| line)))?;
    output.json_result(Some(subject), || last.expect("a report has a verdict"));
    Ok(())
}

/// Returns the arguments that name the history which starts in `path`.
fn history_name(path: &Path, args: &CheckArgs, style: Style) -> String {
    if args.merge {
        args.files.iter().map(|path| quote_path(path, style) + " ").collect::<String>() + "--merge"
    } else {
        quote_path(path, style)
    }
}

fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Rejects invalid combinations of arguments that clap cannot detect.
fn validate(args: &CheckArgs) -> Result<(), CliError> {
    let single_file_flag = args
        .certificate
        .as_ref()
        .map(|_| "--certificate")
        .or(args.report.as_ref().map(|_| "--report"))
        .or(args.print_mapping.then_some("--print-mapping"));
    if let (Some(flag), files @ 2..) = (single_file_flag, args.histories()) {
        let message = format!("`{flag}` requires a single history, but {files} files were given");
        return Err(CliError::usage(message).with_hint("run `anachron check` once per file"));
    }
    if let times @ 2.. = args.files.iter().filter(|path| is_stdin(path)).count() {
        let message = format!("standard input can be read only once, but `-` was given {times} times");
        return Err(CliError::usage(message).with_hint("pass `-` once, and the other histories as files"));
    }
    Ok(())
}

/// Limits the work after the verdict, unless an output other than the text needs its results.
fn pace(args: &CheckArgs, format: args::Format) -> Pace {
    let needs_evidence = args.verify || args.certificate.is_some() || args.report.is_some();
    match format {
        _ if args.exhaustive => Pace::Exhaustive,
        args::Format::Human if !needs_evidence => {
            if args.histories() == 1 {
                Pace::VerdictFirst
            } else {
                Pace::Brief
            }
        }
        _ => Pace::Full,
    }
}

/// Builds a checker from the arguments.
fn checker(args: &CheckArgs, format: args::Format) -> Checker {
    let detail = match format {
        args::Format::Jsonl => Detail::Full,
        args::Format::Human if args.histories() > 1 => Detail::Verdict,
        args::Format::Human => Detail::Summary,
    };
    let mut checker = Checker::new()
        .read_options(args.input.options())
        .limits(args.budget.limits())
        .interrupt(&INTERRUPTED)
        .all_levels(args.levels)
        .certify(args.certificate.is_some() || args.report.is_some())
        .verify(args.verify)
        .detail(detail)
        .pace(pace(args, format))
        .syntax(FLAGS);
    if let Some(model) = args.model.as_deref().and_then(Model::from_name) {
        checker = checker.model(model);
    }
    if let Some(path) = &args.model_file {
        checker = checker.model_file(path);
    }
    if let Some(args::Expected { verdict, kind, level }) = args.expect {
        checker = checker.expected(level.map_or(Expected::Verdict(verdict, kind), Expected::Guarantee));
    }
    match &args.initial {
        Some(Initial::Value(value)) => checker.initial(value.clone()),
        Some(Initial::Any) => checker.any_initial(),
        None => checker,
    }
}

/// Returns a copy of a checker, and a guard. The copy displays its progress until the guard is dropped.
fn with_progress(checker: &Checker, path: &Path, style: Style) -> (Checker, impl Sized + use<>) {
    let name = quote_path(path, style);
    let progress = Arc::new(Mutex::new(None));
    // The reference is weak because an abandoned check can outlive the display.
    let (display, label) = (Arc::downgrade(&progress), format!("checking {name}"));
    let checker = checker.clone().on_phase(move |phase| {
        let Some(display) = display.upgrade() else { return };
        let mut display = display.lock().unwrap_or_else(PoisonError::into_inner);
        *display = None;
        *display = match phase {
            Phase::Verdict => Some(Progress::start(&label, style)),
            Phase::Level(level) => Some(Progress::start(&format!("{label}: {}", level.title()), style)),
            _ => None,
        };
    });
    (checker, progress)
}

/// Runs a check with a progress display.
fn run_checker(
    checker: &Checker,
    path: &Path,
    args: &CheckArgs,
    style: Style,
    input: Input,
) -> Result<Report, Refusal> {
    let name = history_name(path, args, style);
    let (checker, progress) = with_progress(checker, path, style);
    // Without its guard, the checker starts no thread for the display.
    let needs_progress = !input.is_trivial() || args.model_file.is_some();
    let progress = needs_progress.then_some(progress);
    let is_small = input.history().records.len() <= MAX_COUNTED_TRANSACTIONS;
    let checker = if args.report.is_some() && is_small { checker.detail(Detail::Full) } else { checker };
    let words = input.operation_words();
    let result = checker.check_input(input).and_then(|report| {
        if args.verify || args.certificate.is_some() {
            report.require_certifiable()?;
        }
        Ok(report)
    });
    drop(progress);
    result.map(|report| report.named(&name)).map_err(|error| refuse(error, path, &name, &words, args))
}

/// Converts an error in checking the history that starts in `path`, and is called `name`. `words` has its names of operations.
fn refuse(error: Error, path: &Path, name: &str, words: &[(String, String)], args: &CheckArgs) -> Refusal {
    let (file, message) = (path.display().to_string(), format!("{name}: {error}"));
    match error {
        Error::InvalidCertificate { .. } => CliError::internal(message).into(),
        Error::NotTransactions { level, model } => CliError::usage(format!(
            "{name}: {} requires transactions, but the model is `{model}`",
            level.title()
        ))
        .with_hint(format_args!("for this model, `--expect` accepts {}", guarantees_of(model).join(", ")))
        .into(),
        Error::Unsupported(error) => {
            let problem = describe_unsupported(&error, words);
            let hint = match args.model {
                Some(_) => "if the objects have another type, choose it with `--model`",
                None => "the model was inferred; choose another with `--model`",
            };
            Refusal::new(
                CliError::usage(problem.clone().within(name)).with_hint(hint),
                jsonl::error(&file, None, &problem.to_string()),
            )
        }
        Error::Ambiguous(ambiguous) => Refusal::ambiguous(&ambiguous, &file, name),
        _ => CliError::usage(message).into(),
    }
}

/// Returns the names of the guarantees that apply to a model.
fn guarantees_of(model: Model) -> Vec<String> {
    let guarantees = Guarantee::standard().filter(|guarantee| guarantee.applies_to(model));
    guarantees.map(|guarantee| guarantee.to_string()).collect()
}
