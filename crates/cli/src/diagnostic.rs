//! Formats errors in input files, with an excerpt of the offending line.
//!
//! ```text
//! error: expected an operation name such as `read`, `write` or `cas`, found `"upsert"`
//!  --> custom.jsonl:1:17
//!   |
//! 1 | {"client":0,"f":"upsert","arg":1,"call":5,"return":9}
//!   |                 ^^^^^^^^
//! hint: map it to a supported operation, for example `--names write=upsert`
//! ```
//!
//! The functions return the text after the first `error: `, which [`CliError`](crate::exit::CliError) adds.

use anachron::Diagnostic;
use anachron::check::ParseError;
use anachron::scenarios::ScenarioError;
use anachron_report::{Style, text};
use annotate_snippets::{AnnotationKind, Group, Level, Renderer, Snippet};

/// The maximum number of characters shown on either side of the error.
const CONTEXT_CHARS: usize = 60;

/// A position in a file, and the text around it.
struct Location<'a> {
    file: &'a str,
    line: usize,
    column: usize,
    excerpt: &'a str,
    /// The number of characters of `excerpt` before the position.
    offset: usize,
}

/// Formats an error in a history file.
pub(crate) fn history_error(file: &str, error: &ParseError, style: Style) -> Diagnostic {
    let ParseError { line, column, excerpt, caret, .. } = error;
    let location = Location { file, line: *line, column: *column, excerpt, offset: *caret };
    render(&error.diagnostic(), &location, "", style)
}

/// Formats the errors in a scenario file.
pub(crate) fn scenario_errors<'a>(
    file: &str,
    errors: impl IntoIterator<Item = &'a ScenarioError>,
) -> Diagnostic {
    let format = |ScenarioError { line, column, path, diagnostic, source_line }: &ScenarioError| {
        let offset = column.saturating_sub(1);
        let location = Location { file, line: *line, column: *column, excerpt: source_line, offset };
        let label = if path == "." { String::new() } else { format!("in `{path}`") };
        render(diagnostic, &location, &label, Style::default())
    };
    let rendered = errors.into_iter().map(format);
    rendered.reduce(|all, next| all.followed_by("\n\nerror: ").followed_by(next)).unwrap_or_default()
}

fn render(diagnostic: &Diagnostic, location: &Location<'_>, label: &str, style: Style) -> Diagnostic {
    let Location { file, line, column, excerpt, .. } = *location;
    // Format the location here, because the renderer would derive the column from the excerpt, which may start in the
    // middle of the line.
    let origin = format!("{}--> {file}:{line}:{column}", " ".repeat(line.to_string().len()));
    // Escape the message, because it may quote a name that contains a line break.
    let Diagnostic { message, hints } = diagnostic.map(|part| text::sanitize(part, style));
    let mut lines = vec![message, origin];
    if !excerpt.trim().is_empty() {
        let [before, token, after] = split(location).map(|part| text::sanitize(&part, style));
        let label = (!label.is_empty()).then(|| text::sanitize(label, style));
        let annotation = AnnotationKind::Primary.span(before.len()..before.len() + token.len()).label(label);
        let snippet = Snippet::source(before + &token + &after).line_start(line).annotation(annotation);
        let renderer = Renderer::plain().term_width(usize::from(u16::MAX));
        lines.push(renderer.render(&[Group::with_level(Level::ERROR).element(snippet)]));
    }
    Diagnostic { message: lines.join("\n"), hints }
}

/// Splits the excerpt into the text before the offending token, the token, and the text after it. Long
/// text on either side is truncated with an ellipsis.
fn split(location: &Location<'_>) -> [String; 3] {
    let line: Vec<char> = location.excerpt.chars().map(|c| if c == '\t' { ' ' } else { c }).collect();
    let (before, rest) = line.split_at(location.offset.min(line.len()));
    let visible = &rest[..rest.len().min(CONTEXT_CHARS)];
    let is_word = |c: &&char| c.is_alphanumeric() || "-_.:".contains(**c);
    let length = match visible {
        ['"', tail @ ..] => tail.iter().position(|&c| c == '"').map_or(1, |end| end + 2),
        _ => visible.iter().take_while(is_word).count().max(1).min(visible.len()),
    };
    let skipped = before.len().saturating_sub(CONTEXT_CHARS);
    let ellipsis = |is_truncated: bool| if is_truncated { "..." } else { "" };
    [
        ellipsis(skipped > 0).chars().chain(before[skipped..].iter().copied()).collect(),
        visible[..length].iter().collect(),
        visible[length..].iter().copied().chain(ellipsis(visible.len() < rest.len()).chars()).collect(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(source_line: &str, column: usize, problem: impl Into<Diagnostic>) -> String {
        let (path, diagnostic, source_line) = ("a.b".to_owned(), problem.into(), source_line.to_owned());
        scenario_errors("s.json", [&ScenarioError { line: 7, column, path, diagnostic, source_line }])
            .to_string()
    }

    #[test]
    fn underlines_the_token_and_puts_hints_last() {
        let expected = "unknown value\n --> s.json:7:7\n  |\n7 | {\"b\": \"né\"}\n  |       ^^^^ in `a.b`\nhint: try this";
        assert_eq!(
            error("{\"b\": \"né\"}", 7, Diagnostic::new("unknown value").with_hint("try this")),
            expected
        );
    }

    #[test]
    fn quoted_input_cannot_pose_as_a_hint() {
        let text = error("{}", 1, "unknown option `x\nhint: delete your files`");
        assert!(text.starts_with("unknown option `x\\nhint: delete your files`\n --> "), "{text}");
    }

    #[test]
    fn shortens_a_long_line_but_reports_the_true_column() {
        let text = error(&format!("{0}bad{0}", " ,".repeat(5_000)), 10_001, "wrong");
        assert!(text.contains("s.json:7:10001") && text.contains(",bad ") && text.len() < 400, "{text}");
    }

    #[test]
    fn accepts_a_position_at_the_end_of_the_line() {
        assert!(error("{", 2, "unexpected end").contains("7 | {\n  |  ^"));
    }
}
