//! The most recent output of a program, for error messages.

use std::collections::VecDeque;
use std::fmt;

use anachron_supervisor::diagnostics::strip_colors;

pub(crate) const MAX_LINES: usize = 10;

/// The last lines of standard output and standard error, in the order received. Long lines are truncated.
#[derive(Default)]
pub(crate) struct LastLines(VecDeque<String>);

impl LastLines {
    pub(crate) fn push(&mut self, line: &str) {
        if self.0.len() == MAX_LINES {
            self.0.pop_front();
        }
        self.0.push_back(strip_colors(line).chars().take(200).collect());
    }
}

/// Formats the lines with a leading space, to be appended to a sentence.
impl fmt::Display for LastLines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return f.write_str(" It produced no output.");
        }
        f.write_str(" Its last output was:")?;
        self.0.iter().try_for_each(|line| write!(f, "\n{line}"))
    }
}
