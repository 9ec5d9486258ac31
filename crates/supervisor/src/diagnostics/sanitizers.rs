//! Recognizes the reports of the sanitizers of GCC and LLVM, and of Go's race detector.
//!
//! Such a report fails a test, so a line that only mentions or quotes one must not match.

use super::{Match, ReportKind, find_near, is_indented, skip_while};

/// The length at which a report without a summary is cut off.
const MAX_LENGTH: usize = 1_000;

/// Parts of UndefinedBehaviorSanitizer's messages that other runtimes do not put after `runtime error:`.
const UNDEFINED_BEHAVIOUR: [&str; 25] = [
    "signed integer overflow",
    "cannot be represented in type",
    "outside the range of representable values",
    "shift exponent ",
    "left shift of",
    "implicit conversion from type",
    "null pointer of type",
    "null pointer passed as argument",
    "null pointer returned from function",
    "misaligned address",
    "byte alignment for pointer of type",
    "with insufficient space for an object",
    "does not point to an object of type",
    "out of bounds for type",
    "not a valid value for type",
    "variable length array bound",
    "execution reached an unreachable program point",
    "execution reached the end of a value-returning function",
    "which is not a valid argument",
    "applying zero offset to",
    "applying non-zero offset",
    "of unsigned offset",
    "pointer index expression",
    "incorrect function type",
    "control flow integrity check",
];

/// The extensions of the files that C and C++ are compiled from.
const C_EXTENSIONS: [&str; 20] = [
    "c", "cc", "cpp", "cxx", "c++", "cu", "h", "hh", "hpp", "hxx", "h++", "inc", "inl", "ipp", "tcc", "def",
    "m", "mm", "y", "l",
];

/// Recognizes a report that starts in the first of `lines`.
pub(super) fn recognize(lines: &[&str]) -> Option<Match> {
    with_header(lines).or_else(|| go_race(lines)).or_else(|| undefined_behaviour(lines))
}

/// Returns the length of a report that ends with a summary, or before a line of equals signs.
fn length(lines: &[&str]) -> usize {
    let lines = &lines[..lines.len().min(MAX_LENGTH)];
    let end = skip_while(lines, 1, |line| !line.contains("SUMMARY: ") && !line.ends_with("=========="));
    end + usize::from(lines.get(end).is_some_and(|line| line.contains("SUMMARY: ")))
}

/// Recognizes `==7==ERROR: AddressSanitizer: …` and `WARNING: ThreadSanitizer: … (pid=7)`.
fn with_header(lines: &[&str]) -> Option<Match> {
    let (before, problem) = lines[0].rsplit_once("Sanitizer: ")?;
    let severity = before.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let prefix = severity.strip_suffix("ERROR: ").or_else(|| severity.strip_suffix("WARNING: "))?;
    let is_number = |text: &str| text.parse::<u32>().is_ok();
    // The option `log_exe_name` puts the program's name before the process ID.
    let has_prefix = prefix.starts_with("==")
        && prefix.strip_suffix("==").and_then(|rest| rest.rsplit("==").next()).is_some_and(is_number);
    let suffix = problem.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (pid="));
    let is_exact = has_prefix || prefix.is_empty() && suffix.is_some_and(|(_, pid)| is_number(pid));
    // If other text precedes the header, a stack must confirm it.
    if !is_exact {
        find_near(lines, 1, |line| line.contains("    #0 "))?;
    }
    let is_race = before.ends_with("Thread") && problem.starts_with("data race");
    let kind = if is_race { ReportKind::DataRace } else { ReportKind::Sanitizer };
    Some(Match::new(kind, if is_exact { 0 } else { prefix.len() }, length(lines)))
}

fn go_race(lines: &[&str]) -> Option<Match> {
    let prefix = lines[0].strip_suffix("WARNING: DATA RACE")?;
    if !prefix.is_empty() {
        lines.get(1).filter(|access| access.contains(" at 0x") && access.contains("goroutine"))?;
    }
    Some(Match::new(ReportKind::DataRace, prefix.len(), length(lines)))
}

/// Recognizes `node.c:12:7: runtime error: …`.
fn undefined_behaviour(lines: &[&str]) -> Option<Match> {
    let (location, message) = lines[0].rsplit_once(": runtime error: ")?;
    let (file, numbers) = strip_position(location);
    let extension = file.rsplit_once('.').map_or("", |(_, extension)| extension);
    let is_time = file.ends_with(|c: char| c.is_ascii_digit())
        && !(extension.starts_with(char::is_alphabetic) && extension.chars().all(char::is_alphanumeric));
    // Without debug information, the location is `<unknown>` or `(node+0x1f)`.
    let is_location =
        numbers > 0 && !is_time || file.ends_with("<unknown>") || file.ends_with(')') && file.contains("+0x");
    // Interpreters report a division by zero in the same words. A file without an extension is a C++ header, or `<stdin>`.
    let is_in_c = !file.contains('.')
        || extension.contains(['/', '<'])
        || C_EXTENSIONS.contains(&&*extension.to_lowercase());
    let is_report = UNDEFINED_BEHAVIOUR.iter().any(|phrase| message.contains(phrase))
        || numbers == 2 && is_in_c && message == "division by zero";
    // The sanitizer uses only single quotes, so any other ends a quotation.
    if !is_location || !is_report || message.contains(['"', '`']) {
        return None;
    }
    let is_detail = |line: &str| is_indented(line) || line.contains(": note: ");
    let mut end = skip_while(lines, 1, is_detail);
    let summary = skip_while(lines, end, str::is_empty);
    if lines.get(summary).is_some_and(|line| line.starts_with("SUMMARY: ")) {
        end = summary + 1;
    }
    // A path may contain spaces, so only a word that ends a phrase shows where the location starts.
    let column = ["... ", ": ", ", "].iter().filter_map(|end| Some(file.rfind(end)? + end.len())).max();
    Some(Match::new(ReportKind::Sanitizer, column.unwrap_or(0), end))
}

/// Removes a line and a column from the end of a location. Also returns how many of the two it has.
fn strip_position(mut location: &str) -> (&str, usize) {
    let mut numbers = 0;
    while numbers < 2
        && let Some((rest, number)) = location.rsplit_once(':')
        && number.parse::<u32>().is_ok()
    {
        (location, numbers) = (rest, numbers + 1);
    }
    (location, numbers)
}
