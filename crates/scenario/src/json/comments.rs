//! Support for comments and trailing commas.

/// Replaces comments (`//` and `/* */`) and trailing commas with spaces, leaving standard JSON.
///
/// Byte offsets and line breaks are preserved. An unterminated `/*` is left in place for the parser to report.
///
/// ```
/// assert_eq!(anachron_scenario::strip_comments("[1, /* 2 */]"), "[1         ]");
/// ```
pub fn strip_comments(text: &str) -> String {
    let bytes = text.as_bytes();
    let mut stripped = bytes.to_vec();
    // The offset of the last token if it is a comma that follows a value.
    let mut comma = None;
    let mut after_value = false;
    let mut position = 0;
    while let Some(&byte) = bytes.get(position) {
        let rest = &bytes[position..];
        if let Some(length) = comment_length(rest) {
            for byte in stripped[position..position + length].iter_mut().filter(|byte| **byte != b'\n') {
                *byte = b' ';
            }
            position += length;
            continue;
        }
        if rest.starts_with(b"/*") {
            break;
        }
        if !byte.is_ascii_whitespace() {
            if let (Some(comma), b']' | b'}') = (comma, byte) {
                stripped[comma] = b' ';
            }
            comma = (byte == b',' && after_value).then_some(position);
            after_value = !matches!(byte, b'[' | b'{' | b',' | b':');
        }
        position += if byte == b'"' { string_length(rest) } else { 1 };
    }
    // Only entire characters were replaced, so the conversion is lossless.
    String::from_utf8_lossy(&stripped).into_owned()
}

/// Returns the length of the complete comment at the start of `text`, if there is one.
fn comment_length(text: &[u8]) -> Option<usize> {
    match text {
        [b'/', b'/', ..] => Some(text.iter().position(|&byte| byte == b'\n').unwrap_or(text.len())),
        [b'/', b'*', body @ ..] => body.windows(2).position(|pair| pair == b"*/").map(|end| end + 4),
        _ => None,
    }
}

/// Returns the length of the string literal at the start of `text`. An unterminated literal ends with its line.
/// If `text` ends first, the result is greater than `text.len()`.
pub(super) fn string_length(text: &[u8]) -> usize {
    let mut end = 1;
    loop {
        match text.get(end) {
            None | Some(b'"' | b'\n') => return end + 1,
            Some(b'\\') => end += 2,
            Some(_) => end += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_trailing_commas_become_spaces() {
        assert_eq!(strip_comments("{\"a\": [1,], // é\"\n}"), "{\"a\": [1 ]        \n}");
        assert_eq!(strip_comments("/* a\nb **/1"), "    \n     1");
    }

    #[test]
    fn strings_and_syntax_errors_are_left_alone() {
        for text in [r#"["https://a/*b*/", "\"//,]"]"#, "[,]", "[1,,]", "{\"a\":,}", "[1 /*/ ,]", "\"\\"] {
            assert_eq!(strip_comments(text), text);
        }
    }
}
