//! `anachron check`: judges histories from files.

mod equal_timestamps;
mod long;
mod said;
mod taken;

use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anachron_checker::explain::{AnomalyKind, Explanation, explain_first_within};
use anachron_checker::levels::Grades;
use anachron_checker::transactions::IsolationLevel;
use anachron_checker::{CheckOptions, Decision, Judgement, Model, fit};
use anachron_experiment::judge::{Limits, judge};
use anachron_experiment::memory::is_enough_to_read;
use anachron_history::{Format, Note, ParseError, Parsed, parse_with};
use anachron_report::number::{count, thousands, took};
use anachron_report::{Account, Style, Telling, jsonl, text, verdict};
use anachron_vocabulary::Value;
use serde_json::json;

use super::deadline::Deadline;
use super::guess::guess;
use super::hints::{Assumed, Refuted};
use super::isolation::{Isolation, Request};
use super::levels::grade;
use super::proof::recheck;
use super::stream::{Followed, Wanted, follow};
use super::{Count, Met, nemesis, paragraph};
use crate::args::{CheckArgs, Initial, Reading};
use crate::exit::{Exit, Failure, why};
use crate::interrupt::{INTERRUPTED, at_the_mercy_of, interrupted};
use crate::output::{Output, note};
use crate::progress::Progress;
use crate::source::quoted_file;
use crate::target::{Outputs, Target};
use anachron_report::certificate::Certificate;

/// How the files came out.
#[derive(Default)]
struct Tally {
    verdicts: Count,
    unreadable: u64,
    checking: Duration,
}

/// Judges every file.
pub(crate) fn check(args: &CheckArgs, output: &mut Output) -> Result<Exit, Failure> {
    if args.files.len() > 1 {
        let wrong = match (&args.certificate, &args.report) {
            (Some(_), _) => "a certificate is for one history: `--certificate` takes one FILE at a time",
            (_, Some(_)) => "a page is for one history: `--report` takes one FILE at a time",
            _ => "",
        };
        if !wrong.is_empty() {
            return Err(Failure::usage(wrong));
        }
    }
    let mut tally = Tally::default();
    let mut streamed = None;
    if args.files.len() == 1 && args.files[0].as_os_str() == "-" && args.may_be_a_stream() {
        match follow(&wanted(args), output)? {
            Followed::AsFile(bytes) => streamed = Some(bytes),
            Followed::Shown(parsed, options, limits) => {
                told(&args.files[0], &parsed, &options, Some(limits), args, &mut tally, output)?;
                return Ok(tally.verdicts.exit(args.expect));
            }
            Followed::Told(decision) => {
                tally.verdicts.add(decision, None, args.expect);
                return Ok(tally.verdicts.exit(args.expect));
            }
            Followed::Vacuous => return Ok(Count { nothing: 1, ..Count::default() }.exit(args.expect)),
            Followed::Interrupted => return Ok(Exit::Interrupted),
        }
    }
    for file in &args.files {
        if interrupted() {
            break;
        }
        if streamed.is_none() && long::is_told(file, args, &mut tally, output)? {
            output.finish()?;
            continue;
        }
        if interrupted() {
            break;
        }
        match one(file, streamed.take(), args, &mut tally, output) {
            Err(Failure::Told(Exit::Usage, message)) => {
                tally.unreadable += 1;
                output.finish()?;
                note(&format!("error: {message}"));
            }
            result => result?,
        }
        // One file's verdict is not kept back until the next is decided.
        output.finish()?;
    }
    if args.files.len() > 1 {
        output.text(&verdict::footer(&tally.parts(args.files.len() as u64), output.style))?;
    }
    Ok(if interrupted() {
        Exit::Interrupted
    } else if tally.unreadable > 0 {
        Exit::Usage
    } else {
        tally.verdicts.exit(args.expect)
    })
}

impl Tally {
    fn parts(&self, files: u64) -> Vec<String> {
        let Count { linearizable, violations, undecided, nothing, missed, open, unsound: _ } = self.verdicts;
        let some = |number: u64, what: &str| {
            if number > 0 { format!("{} {what}", thousands(number)) } else { String::new() }
        };
        let judged = linearizable + violations + undecided + nothing + self.unreadable;
        vec![
            count(files, "file"),
            format!("{} linearizable", thousands(linearizable)),
            format!("{} not linearizable", thousands(violations)),
            some(undecided, "not decided"),
            some(nothing, "without an observation"),
            some(self.unreadable, "unreadable"),
            some(files - judged, "not begun"),
            some(missed + open, "not as expected"),
            format!("checking took {}", took(self.checking)),
        ]
    }
}

/// A history that was judged.
struct Judged<'a> {
    args: &'a CheckArgs,
    file: &'a Path,
    parsed: &'a Parsed,
    options: &'a CheckOptions,
    telling: Telling<'a>,
    /// What the servers were doing, as far as the file tells it.
    account: Account,
    grades: Option<Grades>,
    /// The isolation levels, for transactions.
    isolation: Option<Isolation>,
    /// What may be wrong with the question, if the answer is no.
    hints: Vec<String>,
    took: Duration,
}

/// What is asked of a stream.
fn wanted(args: &CheckArgs) -> Wanted<'_> {
    let read = args.reading.options(Some(Format::JsonLines));
    let wanted = read.clone();
    let options = move |bytes: &[u8]| {
        let parsed = at_the_mercy_of(|| parse_with(bytes, &read));
        let mut parsed = parsed.map_err(|_| "these lines are no history of this model".to_owned())?;
        let told = parsed.history.records.clone();
        let options = prepare(&mut parsed, args, "-").map_err(|failure| match failure {
            Failure::Told(_, why) => why.strip_prefix("-: ").unwrap_or(&why).to_owned(),
            Failure::NobodyReads => String::new(),
        })?;
        // What has to be rewritten, or tried from several initial values, needs to be known to its end.
        if options.any_initial || parsed.history.records != told {
            return Err(
                "a stream of this length can't be judged so; a file can: `anachron check FILE`".to_owned()
            );
        }
        Ok(options)
    };
    Wanted {
        named: args.model.is_some(),
        options: Box::new(options),
        read: wanted,
        lag: args.lag,
        limits: args.budget.limits(),
    }
}

fn one(
    file: &Path,
    streamed: Option<Vec<u8>>,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<(), Failure> {
    let style = output.style;
    let name = quoted_file(file, style);
    let mut parsed = understand(file, &name, streamed, &args.reading, output)?;
    if parsed.history.observes_nothing() {
        tally.verdicts.nothing += 1;
        return nothing(file, &name, &parsed, args, output);
    }
    let tokens = taken::tokens(&parsed.history);
    let options = match prepare(&mut parsed, args, &name) {
        Ok(options) => options,
        Err(failure) => {
            if let Failure::Told(_, said) = &failure {
                output.object(|| jsonl::error(&file.display().to_string(), None, said))?;
            }
            return Err(failure);
        }
    };
    if let Some(said) = taken::unjudged_tokens(tokens, options.model) {
        tell(file, &name, &said, output)?;
    }
    let done = told(file, &parsed, &options, None, args, tally, output);
    if args.files.len() == 1 {
        // The program ends now. To give back the memory of a long history piece by piece takes a tenth of its time.
        std::mem::forget(parsed);
    }
    done
}

/// Tells what has to be known of a file, beside its verdict.
fn tell(file: &Path, name: &str, said: &str, output: &mut Output) -> Result<(), Failure> {
    note(&format!("{name}: {said}"));
    output.object(|| jsonl::line("note", json!({ "file": file.display().to_string(), "said": said })))?;
    Ok(())
}

/// Says that there is nothing to judge.
fn nothing(
    file: &Path,
    name: &str,
    parsed: &Parsed,
    args: &CheckArgs,
    output: &mut Output,
) -> Result<(), Failure> {
    let records = &parsed.history.records;
    let said = match records.len() as u64 {
        0 => "it has no operation of a client".to_owned(),
        1 => "its one operation has no answer".to_owned(),
        all => format!("none of its {} has an answer", count(all, "operation")),
    };
    let lead = if args.files.len() > 1 {
        format!("? nothing observed  {name}: ")
    } else {
        "? nothing was observed: ".to_owned()
    };
    output.text(&paragraph(
        "",
        &format!("{lead}{said}. That is neither a pass nor a violation."),
        output.style,
    ))?;
    output.object(|| {
        jsonl::file_verdict(&jsonl::FileVerdict {
            file: &file.display().to_string(),
            model: args.model.as_deref().unwrap_or_default(),
            operations: records.len(),
            verdict: "nothing-observed",
            check_ms: 0.0,
        })
    })?;
    Ok(())
}

/// What a history is judged against. Its operations are put in the terms of the model.
fn prepare(parsed: &mut Parsed, args: &CheckArgs, name: &str) -> Result<CheckOptions, Failure> {
    let model = match args.model.as_deref().and_then(Model::from_name) {
        Some(model) => model,
        None => guess(parsed, args.initial.is_some())
            .map_err(|why| Failure::usage(format!("{name}: the model is not clear: {why}")))?,
    };
    fit(&mut parsed.history, model);
    options(model, args, parsed, name)
}

/// Judges what was read, and tells of it.
///
/// If `parsed` is only an excerpt of the input, `excerpt` is the remaining budget. Hints and the extent of a violation are
/// claims about the entire history, so they are omitted in that case.
fn told(
    file: &Path,
    parsed: &Parsed,
    options: &CheckOptions,
    excerpt: Option<Limits>,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<(), Failure> {
    let style = output.style;
    let name = quoted_file(file, style);
    let mut outputs = Outputs::apart_from(&[file]);
    let mut open = |path: &Option<PathBuf>| path.as_deref().map(|path| outputs.open(path)).transpose();
    let (certificate, report) = (open(&args.certificate)?, open(&args.report)?);

    let progress = Progress::start(&format!("checking {name}"), style);
    let limits = excerpt.unwrap_or_else(|| args.budget.limits());
    let deadline = Deadline::start(limits);
    let verdict_limits = deadline.verdict_limits(args.levels);
    let expected = args.expect.and_then(|expected| expected.level);
    let is_jsonl = matches!(output.format, crate::args::Format::Jsonl);
    let needs_verdict =
        is_jsonl || args.verify || args.files.len() > 1 || certificate.is_some() || report.is_some();
    let request = Request { expected, all_levels: args.levels, needs_verdict };
    let (judged, isolation) = match Isolation::check(&parsed.history, options, request, &deadline) {
        Some((Some(judgement), isolation)) => (Ok(judgement), Some(isolation)),
        Some((None, isolation)) => {
            drop(progress);
            tally
                .verdicts
                .count(Decision::Undecided, expected.map_or(Met::NotDecided, |level| isolation.met(level)));
            return said::level_only(&name, parsed, &isolation, deadline.elapsed(), output);
        }
        None => (judge(&parsed.history, options, verdict_limits, &INTERRUPTED), None),
    };
    drop(progress);
    let judgement = match judged {
        Ok(judgement) => judgement,
        Err(wrong) => {
            output.object(|| jsonl::error(&file.display().to_string(), None, &wrong.to_string()))?;
            return Err(Failure::usage(format!("{name}: {wrong}; `--model` names another")));
        }
    };
    deadline.record_minimization(&parsed.history, &judgement, verdict_limits);
    if args.verify {
        recheck(&name, &parsed.history, options, &judgement, &deadline)?;
    }
    for message in caveats(parsed, options, &judgement, &deadline) {
        tell(file, &name, &message, output)?;
    }
    // The text output for transactions does not show the extent.
    let with_extent = (isolation.is_none() || is_jsonl || args.report.is_some()) && excerpt.is_none();
    let (explanation, is_unnamed) =
        explain(parsed, options, &judgement, isolation.as_ref(), with_extent, &deadline);
    let kind = explanation.as_ref().map(|explanation| explanation.kind);
    let is_broken = judgement.decision() == Decision::NotLinearizable;
    match expected {
        None if is_unnamed && args.expect.is_some_and(|expected| expected.kind.is_some()) => {
            tally.verdicts.count(judgement.decision(), Met::NotDecided)
        }
        None => tally.verdicts.add(judgement.decision(), kind, args.expect),
        Some(level) => {
            let met = level_met(level, isolation.as_ref(), judgement.decision(), options.model, &name)?;
            tally.verdicts.count(judgement.decision(), met)
        }
    };
    let hints = if is_broken && excerpt.is_none() && isolation.as_ref().is_none_or(Isolation::deserves_hints)
    {
        hints(parsed, options, &judgement, args, &deadline)
    } else {
        Vec::new()
    };
    // Transactions have levels of their own.
    let grades = (args.levels && options.model != Model::Transactions)
        .then(|| grade(&name, &parsed.history, options, &judgement, &deadline, style));
    if let Some(message) = deadline.note() {
        tell(file, &name, &message, output)?;
    }
    let nodes = nemesis::servers(parsed);
    let telling = Telling {
        history: &parsed.history,
        events: &[],
        nodes: &nodes,
        options,
        judgement: &judgement,
        explanation: explanation.as_ref(),
        beside: &[],
    };
    // The page lists everything that happened; the text tells of the proof.
    let events = match &report {
        Some(_) => nemesis::events(parsed, &nodes, parsed.history.iter().map(|(id, _)| id)),
        None => nemesis::events(parsed, &nodes, telling.marks().numbered.iter().copied()),
    };
    let telling = Telling { events: &events, ..telling };
    let account = telling.account(style);
    let took = deadline.elapsed();
    tally.checking += took;
    let judged = Judged { args, file, parsed, options, telling, account, grades, isolation, hints, took };
    if args.files.len() == 1 {
        judged.page(&name, output)?;
    } else {
        judged.entry(&name, output)?;
    }
    judged.objects(output)?;
    // The verdict is told first: it is not lost if a file can't be written.
    output.finish()?;
    judged.save(&name, certificate, report)
}

impl Judged<'_> {
    /// Writes the certificate and the HTML report. A failure of one does not prevent the other.
    fn save(&self, name: &str, certificate: Option<Target>, report: Option<Target>) -> Result<(), Failure> {
        let Telling { history, options, judgement, .. } = self.telling;
        let proof = certificate.map(|target| {
            let certificate = at_the_mercy_of(|| Certificate::new(history, options, judgement));
            target.write(|file| certificate.write(file))
        });
        let page = report.map(|target| {
            let command = format!("anachron check {name} --model {}", options.model);
            super::page::history(self.file, command, self.telling, options, self.args.small, target)
        });
        proof.unwrap_or(Ok(())).and(page.unwrap_or(Ok(())))
    }
}

/// Returns notes on how the verdict depends on the interpretation of the input.
fn caveats(
    parsed: &Parsed,
    options: &CheckOptions,
    judgement: &Judgement,
    deadline: &Deadline,
) -> Vec<String> {
    let failed_cas = taken::failed_cas(parsed, options, judgement, deadline);
    let reordering = equal_timestamps::note(&parsed.history, options, judgement, deadline);
    failed_cas.into_iter().chain(reordering).collect()
}

/// Explains the first violation. Also returns whether time ran out before the anomaly was identified.
fn explain(
    parsed: &Parsed,
    options: &CheckOptions,
    judgement: &Judgement,
    isolation: Option<&Isolation>,
    with_extent: bool,
    deadline: &Deadline,
) -> (Option<Explanation>, bool) {
    let history = &parsed.history;
    let (mut explanation, is_unnamed) = deadline.explain(|budget| {
        let known = isolation.and_then(Isolation::explanation).filter(|one| one.kind != AnomalyKind::NoOrder);
        known.or_else(|| explain_first_within(&parsed.history, options, judgement, budget))
    });
    if with_extent {
        explanation = explanation.map(|found| deadline.add_extent(found, history, options, judgement));
    }
    (explanation, is_unnamed)
}

/// Returns whether the expected isolation level holds. Without `isolation`, only the verdict can settle it.
fn level_met(
    level: IsolationLevel,
    isolation: Option<&Isolation>,
    verdict: Decision,
    model: Model,
    name: &str,
) -> Result<Met, Failure> {
    if model != Model::Transactions {
        return Err(Failure::usage(format!(
            "{name}: `--expect {level}` is for transactions, but the model is {model}"
        )));
    }
    Ok(match (isolation, verdict) {
        (Some(isolation), _) => isolation.met(level),
        (None, Decision::Linearizable) => Met::Yes,
        (None, Decision::NotLinearizable) if level == IsolationLevel::STRICT_SERIALIZABLE => Met::No,
        (None, Decision::NotLinearizable | Decision::Undecided) => Met::NotDecided,
    })
}

/// What may be wrong with the question, rather than with the history.
fn hints(
    parsed: &Parsed,
    options: &CheckOptions,
    judgement: &Judgement,
    args: &CheckArgs,
    deadline: &Deadline,
) -> Vec<String> {
    let assumed = Assumed {
        model: args.model.is_none(),
        initial: args.initial.is_none() && parsed.initial_hint.is_none(),
    };
    let checks = deadline.optional_checks("looking for hints");
    Refuted { history: &parsed.history, options, judgement, assumed, checks }.hints()
}

/// The model, and what its objects hold at first.
fn options(model: Model, args: &CheckArgs, parsed: &Parsed, name: &str) -> Result<CheckOptions, Failure> {
    if model == Model::Semaphore && args.initial.is_none() {
        return Err(Failure::usage(format!(
            "{name}: how many permits has the semaphore? `--initial 2` says two"
        )));
    }
    if let Some(initial) = &args.initial {
        let wrong = match (model, initial) {
            (Model::Transactions, Initial::Any) => "",
            (_, Initial::Any) if args.levels => {
                "is graded from one initial value: `--levels` needs `--initial VALUE`"
            }
            _ if !model.has_initial() => {
                "starts empty and free, whatever anybody says; `--initial` is for objects that hold a value"
            }
            (Model::MultiRegister, Initial::Any) => {
                "has several registers; `--initial VALUE` names what each of them holds"
            }
            (_, Initial::Any)
            | (Model::Counter, Initial::Value(Value::Integer(_)))
            | (Model::List, Initial::Value(Value::List(_))) => "",
            (Model::Semaphore, Initial::Value(Value::Integer(permits))) if *permits >= 0 => "",
            (Model::Semaphore, _) => "starts with its permits, such as `--initial 2`",
            (Model::Counter, _) => "starts as an integer, such as `--initial 0`",
            (Model::List, _) => "starts as a list, such as `--initial '[]'`",
            _ => "",
        };
        if !wrong.is_empty() {
            return Err(Failure::usage(format!("{name}: an object of model {model} {wrong}")));
        }
    }
    let options = CheckOptions::new(model);
    // What the file's format says of registers is nothing to other objects.
    let hint = parsed.initial_hint.clone().filter(|hint| {
        model.has_initial() && !matches!((model, hint), (Model::Counter | Model::List, Value::Text(_)))
    });
    Ok(match (&args.initial, hint) {
        (Some(Initial::Any), _) => options.any_initial(),
        (Some(Initial::Value(initial)), _) => options.initial(initial.clone()),
        (None, Some(hint)) => options.initial(hint),
        (None, None) => options,
    })
}

/// Reads a history. What is wrong with it is said with its place and a caret, and to programs as well.
pub(super) fn read(
    file: &Path,
    name: &str,
    reading: &Reading,
    output: &mut Output,
) -> Result<Parsed, Failure> {
    understand(file, name, None, reading, output)
}

/// The same, of bytes that have been read already if there are any.
fn understand(
    file: &Path,
    name: &str,
    streamed: Option<Vec<u8>>,
    reading: &Reading,
    output: &mut Output,
) -> Result<Parsed, Failure> {
    let options = reading.options(reading.input_format.format());
    let progress = Progress::start(&format!("reading {name}"), output.style);
    let bytes = at_the_mercy_of(|| {
        if let Some(bytes) = streamed {
            return Ok(bytes);
        }
        if file.as_os_str() != "-" {
            return std::fs::read(file);
        }
        let mut bytes = Vec::new();
        std::io::stdin().lock().read_to_end(&mut bytes).map(|_| bytes)
    });
    let is_too_much = match &bytes {
        Ok(bytes) => !is_enough_to_read(bytes.len()),
        Err(error) => error.kind() == ErrorKind::OutOfMemory,
    };
    if is_too_much {
        return Err(Failure::internal(format_args!("{name}: there is too little memory to read it")));
    }
    let parsed = bytes.map(|bytes| at_the_mercy_of(|| parse_with(&bytes, &options)));
    drop(progress);
    let shown = file.display().to_string();
    match parsed {
        Ok(Ok(parsed)) => {
            // Whether a failed cas matters, the verdict tells.
            for said in parsed.notes.iter().filter(|said| !matches!(said, Note::FailedCas(_))) {
                tell(file, name, &said.to_string(), output)?;
            }
            Ok(parsed)
        }
        Ok(Err(error)) => {
            let place = Some((error.line as u64, error.column as u64));
            output.object(|| jsonl::error(&shown, place, &error.to_string()))?;
            Err(Failure::usage(malformed(name, &error, output.style)))
        }
        Err(error) => {
            output.object(|| jsonl::error(&shown, None, &why(&error)))?;
            Err(Failure::unreadable(file, &error))
        }
    }
}

/// What is wrong with a file, with the line and a caret.
fn malformed(name: &str, error: &ParseError, style: Style) -> String {
    let ParseError { line, column, expected, found, note, excerpt, caret } = error;
    let said = format!("{name}:{line}:{column}: expected {expected}, found {found}");
    if excerpt.trim().is_empty() && note.is_none() {
        return said;
    }
    let before: String = excerpt.chars().take(*caret).collect();
    let pad = " ".repeat(text::width(&text::sentence(&before, style)));
    let note = note.as_ref().map_or(String::new(), |note| format!("\n  {note}"));
    format!("{said}\n  {excerpt}\n  {pad}^{note}")
}
