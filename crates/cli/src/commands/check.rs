//! `anachron check`: checks histories from files or standard input.

mod clients;
mod input;
pub(super) mod junit;
mod large_file;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anachron::check::analysis::{Verification, Wording};
use anachron::check::{
    Checker, Detail, Error, Guarantee, Input, Model, Naming, Pace, Phase, Report, Syntax, Verdict,
    VerdictKind,
};
use anachron::stream::Summary;
use anachron::studies::Severity;
use anachron_report::number::{count, format_elapsed, thousands};
use anachron_report::{Style, jsonl, text, verdict};
use serde_json::json;

use super::{VerdictCounts, stream};
use crate::args::{self, CheckArgs, Initial};
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal, interrupted};
use crate::output::{Output, note};
use crate::output_target::{OutputTarget, Outputs};
use crate::progress::Progress;
use crate::report_target::ReportTarget;
use crate::source::{quote, quote_path};
pub(super) use input::read_history;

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

/// The results of the files checked so far.
#[derive(Default)]
struct Tally {
    verdicts: VerdictCounts,
    /// The number of files that failed with a usage error, such as a parse error or an unsupported operation.
    unreadable: u64,
    /// The number of banks that passed, which `verdicts` counts as linearizable.
    constant_totals: u64,
    /// The number of sequentially consistent histories without times, which `verdicts` counts as undecided.
    sequential: u64,
    client_files: clients::ClientFiles,
    check_time: Duration,
    /// The width of the column of file names.
    name_width: usize,
    /// The results for `--junit`.
    cases: junit::Cases,
}

/// Checks every file.
pub(crate) fn check(args: &CheckArgs, output: &mut Output) -> Result<Exit, CliError> {
    validate(args)?;
    if args.print_mapping {
        return input::print_mapping(&args.files[0], &checker(args, output.format), output)
            .map(|()| Exit::Success);
    }
    let mut reserved = args.inputs();
    reserved.extend(args.report.iter().chain(&args.certificate).map(PathBuf::as_path));
    let junit = args.junit.as_deref().map(|path| OutputTarget::open(path, &reserved)).transpose()?;
    let widths = args.files.iter().map(|path| text::width(&quote_path(path, output.style)));
    let name_width = widths.max().unwrap_or(0).min(MAX_NAME_WIDTH);
    let mut tally = Tally { cases: junit::Cases::expecting(args.expect), name_width, ..Tally::default() };
    let result = check_files(args, &mut tally, output);
    if let Err(CliError::Message(exit, message)) = &result
        && let Some(path) = args.files.get(tally.cases.count()).or(args.files.last())
    {
        tally.cases.push(path, *exit, message, &[]);
    }
    let is_cut_short = interrupted() || matches!(result, Err(CliError::BrokenPipe)) && args.histories() > 1;
    if let Some(target) = junit
        && !is_cut_short
    {
        output.flush()?;
        tally.cases.write("anachron check", target)?;
    }
    result
}

fn check_files(args: &CheckArgs, tally: &mut Tally, output: &mut Output) -> Result<Exit, CliError> {
    let guarantee = args.expect.and_then(|expected| expected.level);
    if let Some(guarantee) = guarantee.filter(|_| args.verify || args.certificate.is_some()) {
        note(&format!(
            "note: a certificate proves only the verdict on linearizability, not the one on `{guarantee}`"
        ));
    }
    // Building a checker asks the system for its free memory, which takes as long as checking a small file.
    let checker = checker(args, output.format);
    let mut buffered_stdin = None;
    if args.files.len() == 1 && is_stdin(&args.files[0]) && args.can_stream() {
        let path = &args.files[0];
        let (checker, progress) = with_progress(&checker, path, output);
        match stream::follow(&checker, args.lag, output)?.into_buffered() {
            Ok(bytes) => buffered_stdin = Some(bytes),
            Err(stream) => {
                let summary = stream.finish();
                drop(progress);
                return print_stream(path, summary, args, tally, output);
            }
        }
    }
    for path in args.files[..args.histories()].iter().take_while(|_| !interrupted()) {
        if buffered_stdin.is_none()
            && !args.merge
            && large_file::check_if_large(&checker, path, args, tally, output)?
        {
            output.flush()?;
            continue;
        }
        if interrupted() {
            break;
        }
        let result = check_file(&checker, path, buffered_stdin.take(), args, tally, output);
        // Show each verdict before starting on the next file.
        output.flush()?;
        match result {
            Err(CliError::Message(Exit::Usage, message)) => {
                tally.unreadable += 1;
                tally.cases.push(path, Exit::Usage, &message, &[]);
                crate::output::error(&message);
            }
            result => result?,
        }
    }
    if args.histories() > 1 {
        output.text(&verdict::footer(&tally.summary(args.histories() as u64, guarantee), output.style))?;
        if tally.client_files.look_like_one_history(args.files.len()) {
            note(
                "hint: each file has a different client, and their times overlap; pass `--merge` to check them as one history",
            );
        }
    }
    Ok(if interrupted() {
        Exit::Interrupted
    } else if tally.unreadable > 0 {
        Exit::Usage
    } else {
        tally.verdicts.exit_code()
    })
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
        args::Format::Human if !args.exhaustive && !needs_evidence => {
            if args.histories() == 1 {
                Pace::VerdictFirst
            } else {
                Pace::Brief
            }
        }
        _ => Pace::Exhaustive,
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
        .read_options(args.input.options(args.input.input_format.format()))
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
    if let Some(level) = args.expect.and_then(|expected| expected.level) {
        checker = checker.expect(level);
    }
    match &args.initial {
        Some(Initial::Value(value)) => checker.initial(value.clone()),
        Some(Initial::Any) => checker.any_initial(),
        None => checker,
    }
}

/// Counts a report's verdict, as far as it matches `--expect`.
fn record(verdicts: &mut VerdictCounts, report: &Report, args: &CheckArgs) {
    let verdict_kind =
        if report.has_constant_total() { VerdictKind::Linearizable } else { report.linearizability() };
    let expects_level = args.expect.is_some_and(|expected| expected.level.is_some());
    let expects_kind = args.expect.is_some_and(|expected| expected.kind.is_some());
    match report.verdict() {
        Verdict::Empty => verdicts.record_empty(),
        verdict if expects_level || report.is_only_sequential() => {
            verdicts.record_result(verdict_kind, guarantee_severity(verdict), args.expect);
        }
        Verdict::Violation if expects_kind && report.anomaly().is_none() => {
            verdicts.record_result(verdict_kind, Severity::Undecided, args.expect);
        }
        _ => verdicts.record(verdict_kind, report.anomaly(), args.expect),
    }
}

impl Tally {
    fn add(&mut self, path: &Path, report: &Report, args: &CheckArgs) {
        self.check_time += report.elapsed();
        self.constant_totals += u64::from(report.has_constant_total());
        self.sequential += u64::from(report.is_only_sequential());
        record(&mut self.verdicts, report, args);
        if args.junit.is_some() {
            let mut own = VerdictCounts::default();
            record(&mut own, report, args);
            self.cases.push(path, own.exit_code(), &report.to_string(), report.ignored_fields());
        }
    }

    fn summary(&self, files: u64, guarantee: Option<Guarantee>) -> Vec<String> {
        let VerdictCounts { linearizable, violations, undecided, vacuous, unexpected, .. } = self.verdicts;
        let unless_zero = |number: u64, label: &str| {
            if number > 0 { format!("{} {label}", thousands(number)) } else { String::new() }
        };
        let finished = linearizable + violations + undecided + vacuous + self.unreadable;
        vec![
            count(files, "file"),
            guarantee.map_or(String::new(), |guarantee| {
                format!("{} {guarantee}", thousands(linearizable + violations + undecided - unexpected))
            }),
            format!("{} linearizable", thousands(linearizable - self.constant_totals)),
            unless_zero(self.constant_totals, "with a constant total"),
            format!("{} not linearizable", thousands(violations)),
            unless_zero(self.sequential, "sequentially consistent"),
            unless_zero(undecided - self.sequential, "undecided"),
            unless_zero(vacuous, "with no successful operations"),
            unless_zero(self.unreadable, "unreadable"),
            unless_zero(files - finished, "skipped"),
            unless_zero(unexpected, "not as expected"),
            format!("checking took {}", format_elapsed(self.check_time)),
        ]
    }
}

/// Converts the verdict on the guarantee in `--expect`.
fn guarantee_severity(verdict: Verdict) -> Severity {
    match verdict {
        Verdict::Pass => Severity::Pass,
        Verdict::Violation => Severity::Violation,
        _ => Severity::Undecided,
    }
}

/// Prints the result of a stream that was checked incrementally, and returns the exit code.
fn print_stream(
    path: &Path,
    summary: Result<Summary, anachron::stream::Error>,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let summary = stream::print_summary(summary, output)?;
    let plain = summary.report.is_none().then(|| (summary.to_string(), summary.ignored_fields().to_vec()));
    match (summary.report, summary.verdict) {
        _ if summary.interrupted => return Ok(Exit::Interrupted),
        (Some(report), _) => tally_and_print(path, report, args, tally, output)?,
        (None, Verdict::Empty) => tally.verdicts.record_empty(),
        (None, verdict) => tally.verdicts.record(stream::verdict_kind(verdict), None, args.expect),
    }
    if let Some((text, ignored_fields)) = plain {
        tally.cases.push(path, tally.verdicts.exit_code(), &text, &ignored_fields);
    }
    Ok(tally.verdicts.exit_code())
}

/// Adds the report on a stream or a large file to the tally, prints it, and writes the HTML report if requested.
fn tally_and_print(
    path: &Path,
    report: Report,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<(), CliError> {
    let report = report.named(quote_path(path, output.style));
    tally.add(path, &report, args);
    print_report(path, &report, 0, tally.name_width, args, output)?;
    output.flush()?;
    let html = ReportTarget::open(args.report.as_deref(), &mut Outputs::new(&args.inputs()))?;
    save(path, &report, None, html, args, output)
}

/// Reads one history, checks it, prints the result and writes the requested files.
///
/// `buffered_stdin` holds the input if standard input has already been read.
fn check_file(
    reader: &Checker,
    path: &Path,
    buffered_stdin: Option<Vec<u8>>,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<(), CliError> {
    let input = if args.merge && args.files.len() > 1 {
        input::read_merged(&args.files, reader.input_options(), output)?
    } else if is_stdin(path) || args.merge {
        read_history(path, buffered_stdin, reader.input_options(), output)?
    } else {
        large_file::load(path, reader.input_options(), args, output)?
    };
    tally.client_files.add(input.history());
    large_file::ensure_memory(path, input.history(), args, output)?;
    if args.certificate.is_some() && reader.has_initial_per_key(&input) {
        return Err(CliError::usage("a certificate cannot record an initial value for each key")
            .with_hint("pass `--verify` to verify the verdict without writing a certificate"));
    }
    let printed_notes = input.notes().len();
    // Open the outputs first, so that a bad path does not waste a long check.
    let (mut certificate, mut html) = (None, None);
    if (args.certificate.is_some() || args.report.is_some()) && !input.history().is_vacuous() {
        let mut outputs = Outputs::new(&args.inputs());
        certificate = args.certificate.as_deref().map(|path| outputs.open(path)).transpose()?;
        html = ReportTarget::open(args.report.as_deref(), &mut outputs)?;
    }

    let mut report = run_checker(reader, path, args, output, input)?;
    let printed = print_in_stages(path, &mut report, printed_notes, tally.name_width, args, output);
    tally.add(path, &report, args);
    printed?;
    let saved = save(path, &report, certificate, html, args, output);
    if args.histories() == 1 {
        // The process is about to exit, and freeing a large history would take a tenth of its run time.
        std::mem::forget(report);
    }
    saved
}

/// Prints a report, and then checks and prints any levels that it has deferred.
fn print_in_stages(
    path: &Path,
    report: &mut Report,
    printed_notes: usize,
    name_width: usize,
    args: &CheckArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    print_report(path, report, printed_notes, name_width, args, output)?;
    // Flush the verdict first, so that it neither waits for the levels nor is lost if a file cannot be written.
    output.flush()?;
    if args.levels {
        let progress = Progress::start("checking the weaker levels", output.style);
        let levels = report.finish_levels(output.style);
        drop(progress);
        output.text(&levels)?;
    }
    Ok(())
}

/// Returns a copy of a checker, and a guard. The copy displays its progress until the guard is dropped.
fn with_progress(checker: &Checker, path: &Path, output: &Output) -> (Checker, impl Sized + use<>) {
    let (style, name) = (output.style, quote_path(path, output.style));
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

/// Runs a check with a progress display, and converts any error to a [`CliError`].
fn run_checker(
    checker: &Checker,
    path: &Path,
    args: &CheckArgs,
    output: &mut Output,
    input: Input,
) -> Result<Report, CliError> {
    let name = history_name(path, args, output.style);
    let (checker, progress) = with_progress(checker, path, output);
    // Without its guard, the checker starts no thread for the display.
    let needs_progress = !input.is_trivial() || args.model_file.is_some();
    let progress = needs_progress.then_some(progress);
    let is_small = input.history().records.len() <= MAX_COUNTED_TRANSACTIONS;
    let checker = if args.report.is_some() && is_small { checker.detail(Detail::Full) } else { checker };
    let result = checker.check_input(input).and_then(|report| {
        if args.expect.is_some() {
            report.require_more_than_total()?;
        }
        // The checker refuses only a pass, but an expected violation is a success too.
        if args.expect.is_some() && args.input.strict {
            report.require_one_reading()?;
        }
        if args.expect.is_some_and(|expected| expected.level.is_none()) {
            report.require_linearizability_verdict()?;
        }
        if args.verify || args.certificate.is_some() {
            report.require_certifiable()?;
        }
        Ok(report)
    });
    drop(progress);
    let error = match result {
        Ok(report) => return Ok(report.named(name)),
        Err(error) => error,
    };
    let (file, message) = (path.display().to_string(), format!("{name}: {error}"));
    Err(match error {
        Error::InvalidCertificate { .. } => CliError::internal(message),
        Error::NotTransactions { level, model } => CliError::usage(format!(
            "{name}: {} requires transactions, but the model is `{model}`",
            level.title()
        ))
        .with_hint(format_args!("for this model, `--expect` accepts {}", guarantees_of(model).join(", "))),
        Error::Unsupported(error) => {
            output.json_line(|| jsonl::error(&file, None, &error.to_string()))?;
            CliError::usage(message).with_hint(match args.model {
                Some(_) => "omit `--model` to infer the model from the history",
                None => "the model was inferred; choose another with `--model`",
            })
        }
        _ => {
            output.json_line(|| jsonl::error(&file, None, &message))?;
            CliError::usage(message)
        }
    })
}

/// Returns the names of the guarantees that apply to a model.
fn guarantees_of(model: Model) -> Vec<String> {
    let guarantees = Guarantee::standard().filter(|guarantee| guarantee.applies_to(model));
    guarantees.map(|guarantee| guarantee.to_string()).collect()
}

/// Prints a report, except for the first `printed_notes` of its notes.
fn print_report(
    path: &Path,
    report: &Report,
    printed_notes: usize,
    name_width: usize,
    args: &CheckArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let style = output.style;
    for message in report.verification().map(Verification::messages).unwrap_or_default() {
        note(&format!("{}: {message}", quote_path(path, style)));
    }
    for message in &report.notes()[printed_notes..] {
        print_note(path, message, output)?;
    }
    match output.format {
        args::Format::Jsonl => {
            report.json_lines(&path.display().to_string(), |line| output.json_line(|| line))?;
        }
        args::Format::Human if args.histories() == 1 => output.text(&report.text(style))?,
        args::Format::Human => output.text(&report.list_entry(name_width, args.explain, style))?,
    }
    Ok(())
}

/// Prints a note about a file to stderr and, with `--output jsonl`, as a `note` record.
fn print_note(path: &Path, message: &str, output: &mut Output) -> Result<(), CliError> {
    note(&format!("{}: {message}", quote_path(path, output.style)));
    let file = path.display().to_string();
    Ok(output.json_line(|| jsonl::line("note", json!({ "file": file, "said": message })))?)
}

/// Writes the certificate and the HTML report, if requested. If one cannot be written, the other is still attempted.
fn save(
    path: &Path,
    report: &Report,
    certificate: Option<OutputTarget>,
    html: Option<ReportTarget>,
    args: &CheckArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let style = output.style;
    let name = history_name(path, args, style);
    let certificate_result = certificate.map(|target| {
        let certificate = exit_on_signal(|| report.certificate()).ok_or_else(|| {
            CliError::usage(format!("cannot write a certificate for {name}: etcd histories, watches and custom specifications have none, and its first operation uses an encoding that is reserved for them"))
        })?;
        target.write(|file| certificate.write(file))
    });
    let html_result = html.map_or(Ok(()), |target| {
        let command = match (&args.model_file, Model::from_name(report.model_name())) {
            (Some(file), _) if is_stdin(file) => String::new(),
            (Some(file), _) => format!("anachron check {name} --model-file {}", quote_path(file, style)),
            (None, Some(model)) => format!("anachron check {name} --model {model}"),
            (None, None) => format!("anachron check {name}"),
        };
        let expect =
            args.expect.and_then(|expected| expected.level).map(|level| format!(" --expect {level}"));
        let mapping =
            args.input.mapping.iter().map(|(file, _)| format!(" --mapping {}", quote_path(file, style)));
        let rules = |names: &Naming| names.to_string().trim_end().replace('\n', ", ");
        let names =
            args.input.names.iter().map(|names| format!(" --names {}", quote(rules(names).as_ref(), style)));
        let options: String = expect.into_iter().chain(mapping).chain(names).collect();
        let command = if command.is_empty() { command } else { command + &options };
        target.write(|file| report.write_html_with(path, &command, !args.small, file))
    });
    if let (Some(()), Some(certificate)) = (certificate_result.transpose()?, &args.certificate) {
        let command = format!("Verify: anachron verify {} {name}", quote_path(certificate, style));
        output.line("")?;
        output.line(&text::sanitize(&command, style))?;
    }
    html_result
}
