//! CI integration: GitHub annotations and step summaries, and escaping of workflow commands.
//!
//! ```text
//! ::error file=/repo/a.json,line=7,col=3,title=…::expected …
//! ```
//!
//! CI systems execute commands such as this one when they appear in a program's output. Only this module
//! emits them. All other output goes through [`escape_commands`], so untrusted text such as `::error::x` is
//! displayed instead of executed.

use std::borrow::Cow;
use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use anachron_report::notice::{Account, Level, Location, Notice};
use anachron_report::{Style, text};

/// The maximum number of annotations of one level that GitHub shows per step. It silently drops the rest.
const MAX_ANNOTATIONS: usize = 10;

/// The length at which GitHub's runner cuts the message of an annotation, in UTF-16 code units.
const MAX_MESSAGE_LENGTH: usize = 4_096;

/// What replaces the middle of a longer message.
const OMISSION: &str = "\n[… shortened: the log has the rest …]\n";

/// The size above which GitHub discards the summary of a step, to which all of its commands add.
const MAX_SUMMARY_BYTES: usize = 1 << 20;

/// What ends a summary that did not fit.
const SUMMARY_OMISSION: &str = "\nThe rest is in the log.\n\n";

/// Returns whether this process is running in GitHub Actions.
pub(crate) fn is_github() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

/// Prints the annotations and writes the step summary, if this process is running in GitHub Actions.
pub(crate) fn publish_to_github(account: &Account) -> io::Result<()> {
    if !is_github() {
        return Ok(());
    }
    annotate(account);
    append_step_summary(&account.markdown_parts())
}

/// Prints the notices as workflow commands (see "Workflow commands for GitHub Actions"). If there are more of a level
/// than GitHub shows, the last one printed reports how many were omitted.
fn annotate(account: &Account) {
    let mut commands = Vec::new();
    for same in
        account.annotations().chunk_by(|a, b| command_name(account, a.1) == command_name(account, b.1))
    {
        let name = command_name(account, same[0].1);
        let shown = if same.len() > MAX_ANNOTATIONS { MAX_ANNOTATIONS - 1 } else { same.len() };
        commands.extend(same[..shown].iter().map(|(title, notice)| command(name, title, notice)));
        if shown < same.len() {
            commands.push(format!("::{name}::{} more {name}s are listed in the log", same.len() - shown));
        }
    }
    let mut stderr = io::stderr().lock();
    for command in commands {
        // Annotations only repeat what is in the log, so a failure to write them is ignored.
        let _ = writeln!(stderr, "{}", text::sanitize(&command, Style::default()));
    }
}

fn command_name(account: &Account, notice: &Notice) -> &'static str {
    match notice.level {
        Level::Note => "notice",
        level if account.failure_at(level).is_none() => "warning",
        _ => "error",
    }
}

fn command(name: &str, title: &str, notice: &Notice) -> String {
    let escape_data = |value: &str| value.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A");
    let escape_property = |value: &str| escape_data(value).replace(':', "%3A").replace(',', "%2C");
    let location = notice.location.as_ref().and_then(|Location { file, line, column, .. }| {
        let file = path_in_workspace(file)?;
        Some(format!("file={},line={line},col={column},", escape_property(&file.to_string_lossy())))
    });
    let (title, message) = (escape_property(title), escape_data(&shorten(&notice.in_full())));
    format!("::{name} {}title={title}::{message}", location.unwrap_or_default())
}

/// Returns an absolute path that starts with the workspace, if the file is in it. The runner compares their text to find the
/// file in the repository, and follows no symbolic link.
fn path_in_workspace(file: &Path) -> Option<PathBuf> {
    let real = file.canonicalize().ok()?;
    if let Some(workspace) = std::env::var_os("GITHUB_WORKSPACE").map(PathBuf::from)
        && let Ok(real_workspace) = workspace.canonicalize()
        && let Ok(relative) = real.strip_prefix(real_workspace)
    {
        return Some(workspace.join(relative));
    }
    // On Windows, a canonical path starts with `\\?\`, which the runner does not convert.
    if cfg!(windows) { std::path::absolute(file).ok() } else { Some(real) }
}

/// Fits a message into an annotation. It keeps both ends, because an explanation ends with its conclusion.
fn shorten(message: &str) -> String {
    // Escaping a control character lengthens it.
    let lines: Vec<String> = message.lines().map(|line| text::sanitize(line, Style::default())).collect();
    let units: Vec<u16> = lines.join("\n").encode_utf16().collect();
    if units.len() <= MAX_MESSAGE_LENGTH {
        return String::from_utf16_lossy(&units);
    }
    let half = (MAX_MESSAGE_LENGTH - OMISSION.encode_utf16().count()) / 2;
    let start = String::from_utf16_lossy(&units[..half]);
    let end = String::from_utf16_lossy(&units[units.len() - half..]);
    let start = start.rsplit_once('\n').map_or(&*start, |(whole_lines, _)| whole_lines);
    let end = end.split_once('\n').map_or(&*end, |(_, whole_lines)| whole_lines);
    format!("{start}{OMISSION}{end}")
}

/// Appends to the GitHub step summary, if there is one, as many of the parts as still fit.
fn append_step_summary(parts: &[String]) -> io::Result<()> {
    let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|path| !path.is_empty()) else {
        return Ok(());
    };
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    // The commands of a step may run in parallel. If the file system has no locks, they only risk the limit.
    let _ = file.lock();
    let used = usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX);
    file.write_all(fit(parts, MAX_SUMMARY_BYTES.saturating_sub(used)).as_bytes())
}

/// Joins the first parts into a text of at most `room` bytes.
fn fit(parts: &[String], room: usize) -> String {
    let whole = parts.concat();
    if whole.len() <= room {
        return whole;
    }
    let mut text = String::new();
    for part in parts {
        if text.len() + part.len() + SUMMARY_OMISSION.len() > room {
            break;
        }
        text += part;
    }
    if text.is_empty() { text } else { text + SUMMARY_OMISSION }
}

/// Escapes anything in `text` that a CI system would execute as a command. `at_line_start` is whether `text`
/// starts a new line.
///
/// GitHub recognizes `::command::` at the start of a line, ignoring whitespace, and `##[command]` anywhere.
/// Azure and TeamCity recognize `##vso[…]` and `##teamcity[…]`.
pub(crate) fn escape_commands(text: &str, at_line_start: bool) -> Cow<'_, str> {
    if !text.contains("::") && !text.contains("##") {
        return text.into();
    }
    let lines = text.split_inclusive('\n').enumerate().map(|(number, line)| {
        let rest = line.trim_start();
        if (at_line_start || number > 0) && rest.starts_with("::") {
            let indent = &line[..line.len() - rest.len()];
            return format!("{indent}\\u{{3a}}{}", escape_hash_commands(&rest[1..], "\\u{23}"));
        }
        escape_hash_commands(line, "\\u{23}")
    });
    lines.collect::<String>().into()
}

/// Escapes CI commands in a line of JSON without changing the value that it encodes.
pub(crate) fn escape_commands_in_json(line: &str) -> Cow<'_, str> {
    if line.contains("##") { escape_hash_commands(line, "\\u0023").into() } else { line.into() }
}

/// Replaces the second `#` of each `##word[` with `escaped`.
fn escape_hash_commands(line: &str, escaped: &str) -> String {
    let mut parts = line.split("##");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let is_command =
            part.trim_start_matches(|c: char| c == '#' || c.is_ascii_alphanumeric()).starts_with('[');
        out.push('#');
        out.push_str(if is_command { escaped } else { "#" });
        out.push_str(part);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ci_commands_are_escaped() {
        for (input, expected) in [
            ("::error::x", "\\u{3a}:error::x"),
            ("a\n  ::add-mask::b\n", "a\n  \\u{3a}:add-mask::b\n"),
            ("a ##[error]b ##vso[x]", "a #\\u{23}[error]b #\\u{23}vso[x]"),
            ("###[error]", "#\\u{23}#[error]"),
            ("a::b ## c", "a::b ## c"),
        ] {
            assert_eq!(escape_commands(input, true), expected);
        }
        assert_eq!(escape_commands("::b", false), "::b");
        assert_eq!(escape_commands_in_json("{\"a\":\"##[x]\"}"), "{\"a\":\"#\\u0023[x]\"}");
    }
}
