//! Text rendering options: width, character set and colour.
//!
//! The caller chooses a [`Style`] for its terminal, pipe or log file. This crate never inspects the
//! environment.
//!
//! With `ascii`, the output contains only ASCII characters. Without `colour`, it contains no escape
//! sequences. Colour is always redundant: shapes and text carry the same information.

/// Options for rendering text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Style {
    /// The maximum line width in columns. Values below [`Style::MIN_WIDTH`] are treated as that minimum.
    pub width: usize,
    /// Whether to use only ASCII characters.
    pub ascii: bool,
    /// Whether to use ANSI colours.
    pub colour: bool,
}

impl Default for Style {
    /// Returns the style for piped output: 80 columns, Unicode and no colour.
    fn default() -> Self {
        Self { width: 80, ascii: false, colour: false }
    }
}

/// A semantic text colour. Only the 16 basic ANSI colours are used, so that the user's terminal theme
/// controls the contrast.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ink {
    Plain,
    Dim,
    Strong,
    Write,
    Read,
    Unknown,
    Violation,
    Success,
    Leader,
    Fault,
}

impl Ink {
    fn code(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Dim => "2",
            Self::Strong => "1",
            Self::Write => "34",
            Self::Read => "36",
            Self::Unknown => "33",
            Self::Violation => "1;31",
            Self::Success | Self::Leader => "32",
            Self::Fault => "35",
        }
    }
}

/// The characters used to draw timelines and verdicts.
#[derive(Debug)]
pub(crate) struct Glyphs {
    pub(crate) begin: char,
    pub(crate) end: char,
    pub(crate) joint: char,
    pub(crate) instant: char,
    pub(crate) solid: char,
    pub(crate) dashed: char,
    pub(crate) failed_end: char,
    pub(crate) fading: char,
    pub(crate) dense: char,
    pub(crate) leader: char,
    pub(crate) role: char,
    pub(crate) paused: char,
    pub(crate) fault: char,
    pub(crate) tick: char,
    pub(crate) operator: char,
    pub(crate) arrow: &'static str,
    pub(crate) fail: &'static str,
    pub(crate) pass: &'static str,
    pub(crate) no_response: &'static str,
    pub(crate) dash: &'static str,
    pub(crate) dot: &'static str,
    pub(crate) ellipsis: &'static str,
}

const UNICODE: Glyphs = Glyphs {
    begin: '├',
    end: '┤',
    joint: '┼',
    instant: '│',
    solid: '─',
    dashed: '╌',
    failed_end: '╎',
    fading: '·',
    dense: '▒',
    leader: '━',
    role: '─',
    paused: '┄',
    fault: '░',
    tick: '│',
    operator: '▸',
    arrow: "→",
    fail: "✗",
    pass: "✓",
    no_response: "○",
    dash: "–",
    dot: "·",
    ellipsis: "…",
};

const ASCII: Glyphs = Glyphs {
    begin: '|',
    end: '|',
    joint: '+',
    instant: '|',
    solid: '-',
    dashed: '~',
    failed_end: '~',
    fading: '.',
    dense: '#',
    leader: '=',
    role: '-',
    paused: '.',
    fault: ':',
    tick: '|',
    operator: '>',
    arrow: "->",
    fail: "X",
    pass: "OK",
    no_response: "o",
    dash: "-",
    dot: "-",
    ellipsis: "..",
};

impl Style {
    /// The minimum width in columns. A narrower timeline would be unreadable.
    pub const MIN_WIDTH: usize = 40;

    pub(crate) fn glyphs(self) -> &'static Glyphs {
        if self.ascii { &ASCII } else { &UNICODE }
    }

    pub(crate) fn columns(self) -> usize {
        self.width.max(Self::MIN_WIDTH)
    }

    /// Returns `text` in the colour `ink`, if colours are enabled.
    pub(crate) fn paint(self, ink: Ink, text: &str) -> String {
        if !self.colour || ink == Ink::Plain || text.is_empty() {
            return text.to_owned();
        }
        format!("\u{1b}[{}m{text}\u{1b}[0m", ink.code())
    }

    /// Returns the symbol for a verdict: `✓` or `✗`, or `OK` or `X` in ASCII style.
    pub fn verdict(self, passed: bool) -> &'static str {
        if passed { self.glyphs().pass } else { self.glyphs().fail }
    }

    /// Returns the symbol for a run that is linearizable, but in which some clients did not receive an
    /// expected response.
    pub fn no_response(self) -> &'static str {
        self.glyphs().no_response
    }

    /// Returns the label of the operation with the given number, such as `op1`. Numbers start at 1.
    pub fn mark(self, number: usize) -> String {
        format!("op{number}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_the_same_in_every_style() {
        let style = Style::default();
        assert_eq!((style.mark(1), style.mark(51)), ("op1".into(), "op51".into()));
        assert_eq!(Style { ascii: true, ..style }.mark(3), "op3");
    }

    #[test]
    fn no_escape_sequences_without_colour() {
        let plain = Style::default();
        assert_eq!(plain.paint(Ink::Violation, "x"), "x");
        assert_eq!(Style { colour: true, ..plain }.paint(Ink::Violation, "x"), "\u{1b}[1;31mx\u{1b}[0m");
    }
}
