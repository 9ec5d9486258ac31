//! Long histories: judged while they are read, and told by what matters of them.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anachron_checker::{CheckOptions, Decision};
use anachron_experiment::long::{Counted, Long, judge_long};
use anachron_history::{Format, Naming, parse_with};
use anachron_report::number::{count, thousands, took};
use anachron_report::{jsonl, verdict};

use super::{Tally, paragraph, told, wanted};
use crate::args::CheckArgs;
use crate::commands::stream::{confirm_violation, size_threshold};
use crate::exit::Failure;
use crate::interrupt::INTERRUPTED;
use crate::output::Output;
use crate::progress::Progress;
use crate::source::quoted_file;

/// Files from this size on are long. Whatever is shorter is kept, and told with an order.
const LONG: usize = 64 << 20;
/// A violation is explained from the entire file if it has at most one operation per this many bytes of [`LONG`].
const BYTES_PER_OPERATION: u64 = 256;
/// What the objects are is told from so much of the beginning.
const BEGINNING: u64 = 1 << 18;

/// Judges a long history and tells of it. False if it can't be judged this way: then it is read whole.
pub(super) fn is_told(
    file: &Path,
    args: &CheckArgs,
    tally: &mut Tally,
    output: &mut Output,
) -> Result<bool, Failure> {
    let threshold = size_threshold(LONG) as u64;
    // What can't be read is said when it is read whole.
    let is_long = std::fs::metadata(file).is_ok_and(|file| file.is_file() && file.len() >= threshold);
    if !is_long {
        return Ok(false);
    }
    let (start, name) = (Instant::now(), quoted_file(file, output.style));
    let progress = Progress::start(&format!("checking {name}"), output.style);
    let judged = judged(file, args);
    drop(progress);
    match judged {
        Some((options, Long::Linearizable(counted))) => {
            tally.checking += start.elapsed();
            tally.verdicts.add(Decision::Linearizable, None, args.expect);
            linearizable(file, &name, args, &options, counted, start.elapsed(), output)?;
            Ok(true)
        }
        Some((options, Long::Shown(counted, lines)))
            if counted.operations > threshold / BYTES_PER_OPERATION =>
        {
            let read = args.reading.options(Some(Format::JsonLines));
            let Ok(parsed) = parse_with(&lines, &read) else { return Ok(false) };
            let Some(limits) = confirm_violation(&parsed.history, &options, args.budget.limits()) else {
                return Ok(false);
            };
            tally.checking += start.elapsed();
            let shown = count(parsed.history.records.len() as u64, "operation");
            let said = format!(
                "{name}: found a violation among {} operations; showing {shown}.",
                thousands(counted.operations)
            );
            output.text(&paragraph("", &said, output.style))?;
            told(file, &Arc::new(parsed), &options, Some(limits), args, tally, output)?;
            Ok(true)
        }
        Some((_, Long::Shown(..))) | None => Ok(false),
    }
}

/// What is known of the file, and what its objects are.
fn judged(file: &Path, args: &CheckArgs) -> Option<(CheckOptions, Long)> {
    if !args.may_be_a_stream() || args.reading.names != Naming::default() {
        return None;
    }
    let mut beginning = Vec::new();
    File::open(file).ok()?.take(BEGINNING).read_to_end(&mut beginning).ok()?;
    let end = beginning.iter().rposition(|&byte| byte == b'\n')?;
    let wanted = wanted(args);
    let options = (wanted.options)(&beginning[..end]).ok()?;
    let long = judge_long(|| File::open(file), &options, wanted.limits.memory, &INTERRUPTED).ok()??;
    Some((options, long))
}

fn linearizable(
    file: &Path,
    name: &str,
    args: &CheckArgs,
    options: &CheckOptions,
    counted: Counted,
    time: Duration,
    output: &mut Output,
) -> Result<(), Failure> {
    let Counted { operations, unknown, clients, objects } = counted;
    let sign = if output.style.ascii { "OK" } else { "✓" };
    if args.files.len() > 1 {
        output.line(&format!(
            "{sign} linearizable  {name}  {}  {}",
            count(operations, "operation"),
            took(time)
        ))?;
    } else {
        let head = [
            name.to_owned(),
            format!("model {}{}", options.model, if args.model.is_none() { " (inferred)" } else { "" }),
            count(operations, "operation"),
            count(clients as u64, "client"),
            count(objects as u64, "object"),
            if unknown > 0 { format!("{} timed out", thousands(unknown)) } else { String::new() },
            "read as jsonl".to_owned(),
        ];
        output.text(&verdict::footer(&head, output.style))?;
        output.line("")?;
        let said = format!("{sign} linearizable. Use `--certificate FILE` to save a linearization.");
        output.text(&paragraph("", &said, output.style))?;
        output.line("")?;
        output.text(&verdict::footer(&[format!("checking took {}", took(time))], output.style))?;
    }
    output.object(|| {
        jsonl::file_verdict(&jsonl::FileVerdict {
            file: &file.display().to_string(),
            model: options.model.name(),
            operations: usize::try_from(operations).unwrap_or(usize::MAX),
            verdict: Decision::Linearizable.name(),
            check_ms: time.as_secs_f64() * 1e3,
        })
    })?;
    Ok(())
}
