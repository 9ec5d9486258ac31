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

use anachron_report::notice::{Account, Level, Location, Notice};
use anachron_report::{Style, text};

/// The maximum number of annotations of one level that GitHub shows per step. It silently drops the rest.
const MAX_ANNOTATIONS: usize = 10;

/// The most that a command adds to the step summary. GitHub accepts 1 MiB from all commands of a step.
const MAX_SUMMARY_BYTES: usize = 500_000;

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
    append_step_summary(&account.markdown())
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
    // GitHub converts an absolute path to one relative to the repository.
    let location = notice.location.as_ref().and_then(|Location { file, line, column, .. }| {
        // On Windows, a canonical path starts with `\\?\`, which the runner does not convert.
        let file = if cfg!(windows) { std::path::absolute(file) } else { file.canonicalize() }.ok()?;
        Some(format!("file={},line={line},col={column},", escape_property(&file.to_string_lossy())))
    });
    let (title, message) = (escape_property(title), escape_data(&notice.in_full()));
    format!("::{name} {}title={title}::{message}", location.unwrap_or_default())
}

/// Appends to the GitHub step summary, if there is one. GitHub rejects a long one, so its last lines may be left out.
fn append_step_summary(markdown: &str) -> io::Result<()> {
    let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|path| !path.is_empty()) else {
        return Ok(());
    };
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    if markdown.len() <= MAX_SUMMARY_BYTES {
        return file.write_all(markdown.as_bytes());
    }
    let kept = markdown.as_bytes()[..MAX_SUMMARY_BYTES].iter().rposition(|&byte| byte == b'\n').unwrap_or(0);
    write!(file, "{}\n\nThe rest is in the log.\n\n", &markdown[..kept])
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
