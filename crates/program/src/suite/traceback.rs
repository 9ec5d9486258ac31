//! Recognizes a traceback that several failures quote, so that it can be printed once.

use std::ops::Range;

/// The indentation of a node's output in a failure's text.
const QUOTE: &str = "    ";

/// A node's output that includes stack frames, as a failure quotes it.
pub(super) struct Traceback {
    /// The position of the quotation in the text.
    pub(super) range: Range<usize>,
    /// The lines that locate the error, and its type if that follows them. Values in the error message may vary.
    signature: Vec<String>,
}

impl Traceback {
    /// Finds the first quotation in `text` that has stack frames, which are the lines with an indentation of their own.
    pub(super) fn find(text: &str) -> Option<Self> {
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        let mut start = 0;
        lines.chunk_by(|a, b| a.starts_with(QUOTE) == b.starts_with(QUOTE)).find_map(|block| {
            let range = start..start + block.iter().map(|line| line.len()).sum::<usize>();
            start = range.end;
            let quoted: Vec<&str> = block.iter().filter_map(|line| line.strip_prefix(QUOTE)).collect();
            let is_frame = |line: &&str| line.starts_with([' ', '\t']) || line.contains(" panicked at ");
            let end = quoted.iter().rposition(is_frame)? + 1;
            let mut signature: Vec<&str> = quoted.iter().copied().filter(is_frame).collect();
            if let Some(innermost) = signature.iter().rposition(|line| line.starts_with("  File \"")) {
                // Python's outer frames differ if several handlers call the faulty function.
                signature = vec![signature[innermost]];
                signature.extend(quoted.get(end).and_then(|error| error.split(':').next()));
            }
            // Rust names the thread, with an ID that varies.
            let location = |line: &str| line.rsplit(" panicked at ").next().unwrap_or(line).to_owned();
            Some(Self { range, signature: signature.into_iter().map(location).collect() })
        })
    }

    pub(super) fn is_like(&self, other: &Self) -> bool {
        self.signature == other.signature
    }
}

#[cfg(test)]
mod tests {
    use super::Traceback;

    fn python(caller: &str, line: u32, error: &str) -> Traceback {
        let quote = format!(
            "    Traceback (most recent call last):\n      File \"a.py\", line 9, in {caller}\n        f()\n      \
             File \"a.py\", line {line}, in f\n        g[k]\n    {error}\n"
        );
        let text = format!("n1 exited:\n{quote}  This happened twice.\n");
        let found = Traceback::find(&text).expect("a traceback");
        assert_eq!(text[found.range.clone()], quote);
        found
    }

    #[test]
    fn tracebacks_are_alike_if_they_have_the_same_location_and_type() {
        let first = python("on_read", 3, "KeyError: 1");
        assert!(first.is_like(&python("on_write", 3, "KeyError: 'x'")));
        assert!(!first.is_like(&python("on_read", 4, "KeyError: 1")));
        assert!(!first.is_like(&python("on_read", 3, "TypeError: 1")));
        assert!(Traceback::find("n1 exited:\n    goodbye\n").is_none());
    }
}
