//! `anachron check`: checks histories from files or standard input.

mod analysis;
mod equal_timestamps;
mod input;
mod long;
mod said;
mod taken;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anachron_checker::levels::Grades;
use anachron_checker::transactions::IsolationLevel;
use anachron_checker::{CheckOptions, Decision, Model};
use anachron_experiment::judge::Limits;
use anachron_history::{Format, Parsed, parse_with};
use anachron_report::certificate::Certificate;
use anachron_report::number::{count, thousands, took};
use anachron_report::{Account, Telling, jsonl, verdict};
use serde_json::json;

use super::deadline::Deadline;
use super::hints::Assumed;
use super::isolation::{Isolation, Request};
use super::stream::{Followed, Wanted, follow};
use super::{Count, Met, nemesis, paragraph};
use crate::args::CheckArgs;
use crate::exit::{Exit, Failure};
use crate::interrupt::{at_the_mercy_of, interrupted};
use crate::output::{Output, note};
use crate::source::quoted_file;
use crate::target::{Outputs, Target};
use analysis::{Analysis, Findings};
use input::prepare;
pub(super) use input::read;

/// How the files came out.
#[derive(Default)]
struct Tally {
    verdicts: Count,
    unreadable: u64,
    checking: Duration,
}

/// Judges every file.
pub(crate) fn check(args: &CheckArgs, output: &mut Output) -> Result<Exit, Failure> {
    let single_file_flag =
        args.certificate.as_ref().map(|_| "--certificate").or(args.report.as_ref().map(|_| "--report"));
    if let (Some(flag), files @ 2..) = (single_file_flag, args.files.len()) {
        let message = format!("`{flag}` requires a single history, but {files} files were given");
        return Err(Failure::usage(message).with_hint("run `anachron check` once per file"));
    }
    let mut tally = Tally::default();
    let mut streamed = None;
    if args.files.len() == 1 && args.files[0].as_os_str() == "-" && args.may_be_a_stream() {
        match follow(&wanted(args), output)? {
            Followed::AsFile(bytes) => streamed = Some(bytes),
            Followed::Shown(parsed, options, limits) => {
                told(&args.files[0], &Arc::from(parsed), &options, Some(limits), args, &mut tally, output)?;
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
            some(undecided, "undecided"),
            some(nothing, "with no successful operations"),
            some(self.unreadable, "unreadable"),
            some(files - judged, "skipped"),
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
    isolation: Option<Arc<Isolation>>,
    /// What may be wrong with the question, if the answer is no.
    hints: Vec<String>,
    deadline: &'a Deadline,
    took: Duration,
}

/// What is asked of a stream.
fn wanted(args: &CheckArgs) -> Wanted<'_> {
    let read = args.reading.options(Some(Format::JsonLines));
    let wanted = read.clone();
    let options = move |bytes: &[u8]| {
        let parsed = at_the_mercy_of(|| parse_with(bytes, &read));
        let mut parsed = parsed.map_err(|_| "the input is not a valid history for this model".to_owned())?;
        let told = parsed.history.records.clone();
        let options = prepare(&mut parsed, args, "-").map_err(|failure| match failure {
            Failure::Told(_, why) => why.strip_prefix("-: ").unwrap_or(&why).to_owned(),
            Failure::NobodyReads => String::new(),
        })?;
        // What has to be rewritten, or tried from several initial values, needs to be known to its end.
        if options.any_initial || parsed.history.records != told {
            return Err(
                "this history cannot be checked incrementally\nhint: save it to a file and run `anachron check FILE`".to_owned()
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
    let mut parsed = read(file, &name, streamed, &args.reading, output)?;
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
    let parsed = Arc::new(parsed);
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
        0 => "the history contains no client operations".to_owned(),
        1 => "the only operation did not succeed".to_owned(),
        all => format!("none of the {} succeeded", count(all, "operation")),
    };
    let lead = if args.files.len() > 1 {
        format!("? no successful operations  {name}: ")
    } else {
        "? no successful operations: ".to_owned()
    };
    output.text(&paragraph("", &format!("{lead}{said}, so there is nothing to check."), output.style))?;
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

/// Judges what was read, and tells of it.
///
/// If `parsed` is only an excerpt of the input, `excerpt` is the remaining budget. Hints and the extent of a violation are
/// claims about the entire history, so they are omitted in that case.
fn told(
    file: &Path,
    parsed: &Arc<Parsed>,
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

    let deadline =
        Arc::new(Deadline::for_history(excerpt.unwrap_or_else(|| args.budget.limits()), &parsed.history));
    let expected = args.expect.and_then(|expected| expected.level);
    let is_jsonl = matches!(output.format, crate::args::Format::Jsonl);
    let needs_verdict =
        is_jsonl || args.verify || args.files.len() > 1 || certificate.is_some() || report.is_some();
    let initial = args.initial.is_none() && parsed.initial_hint.is_none();
    let analysis = Analysis {
        name: name.clone(),
        parsed: Arc::clone(parsed),
        options: options.clone(),
        deadline: Arc::clone(&deadline),
        request: Request { expected, all_levels: args.levels, needs_verdict },
        verify: args.verify,
        shows_extent: is_jsonl || report.is_some(),
        assumed: excerpt.is_none().then_some(Assumed { model: args.model.is_none(), initial }),
        style,
    };
    let Findings { verdict, isolation, caveats, explanation, is_named, hints, grades, .. } =
        match analysis.run() {
            Ok(findings) => findings,
            Err(analysis::Error::Rejected(failure)) => return Err(failure),
            Err(analysis::Error::Unsupported(error)) => {
                output.object(|| jsonl::error(&file.display().to_string(), None, &error.to_string()))?;
                let hint = match args.model {
                    Some(_) => "omit `--model` to infer the model from the history",
                    None => "the model was inferred; choose another with `--model`",
                };
                return Err(Failure::usage(format!("{name}: {error}")).with_hint(hint));
            }
        };
    let Some(judgement) = verdict else {
        let isolation = isolation.expect("a check yields a verdict or isolation levels");
        tally
            .verdicts
            .count(Decision::Undecided, expected.map_or(Met::NotDecided, |level| isolation.met(level)));
        return said::level_only(&name, parsed, &isolation, deadline.elapsed(), output);
    };
    for message in caveats {
        tell(file, &name, &message, output)?;
    }
    let decision = judgement.decision();
    let expects_kind = args.expect.is_some_and(|expected| expected.kind.is_some());
    match expected {
        None if expects_kind && !is_named && decision == Decision::NotLinearizable => {
            tally.verdicts.count(decision, Met::NotDecided)
        }
        None => tally.verdicts.add(decision, explanation.as_ref().map(|one| one.kind), args.expect),
        Some(level) => tally
            .verdicts
            .count(decision, level_met(level, isolation.as_deref(), decision, options.model, &name)?),
    };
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
    let deadline = &*deadline;
    let judged =
        Judged { args, file, parsed, options, telling, account, grades, isolation, hints, deadline, took };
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

/// Returns whether the expected isolation level holds. Without `isolation`, only the verdict can settle it.
fn level_met(
    level: IsolationLevel,
    isolation: Option<&Isolation>,
    verdict: Decision,
    model: Model,
    name: &str,
) -> Result<Met, Failure> {
    if model != Model::Transactions {
        let message = format!("{name}: `--expect {level}` requires transactions, but the model is `{model}`");
        return Err(Failure::usage(message)
            .with_hint("use `--expect linearizable`, or `--levels` to check weaker levels"));
    }
    Ok(match (isolation, verdict) {
        (Some(isolation), _) => isolation.met(level),
        (None, Decision::Linearizable) => Met::Yes,
        (None, Decision::NotLinearizable) if level == IsolationLevel::STRICT_SERIALIZABLE => Met::No,
        (None, Decision::NotLinearizable | Decision::Undecided) => Met::NotDecided,
    })
}
