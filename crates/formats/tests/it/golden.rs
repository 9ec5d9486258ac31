//! Parses a small file for each format and layout, and compares the history with a golden file in native JSON
//! Lines.

use std::fmt::Write as _;
use std::path::PathBuf;

use anachron_formats::{Format, Parsed, parse, write_json_lines};

/// Compares `text` with the golden file `name`, or updates the file if `UPDATE_EXPECT=1` is set.
pub(crate) fn check(name: &str, text: &str) {
    expect_test::expect_file![path(name)].assert_eq(text);
}

fn path(name: &str) -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/golden")).join(name)
}

fn render(parsed: &Parsed) -> String {
    let Parsed { history, format, initial_hint, .. } = parsed;
    history.validate().expect("a well-formed history");
    let mut text = format!("format {format}, times {:?}", history.time_unit);
    if let Some(initial) = initial_hint {
        write!(text, ", every object starts as {initial}").expect("writing to a String");
    }
    text.push('\n');
    let mut lines = Vec::new();
    write_json_lines(history, &mut lines).expect("writing to a Vec");
    text + std::str::from_utf8(&lines).expect("JSON is UTF-8")
}

#[test]
fn every_format_matches_its_golden_file() {
    for (name, format) in [
        ("native.jsonl", Format::JsonLines),
        ("literals.jsonl", Format::JsonLines),
        ("etcd.log", Format::JepsenLog),
        ("newer.log", Format::JepsenLog),
        ("history.txt", Format::JepsenLog),
        ("vector.edn", Format::Edn),
        ("list.edn", Format::Edn),
        ("lines.edn", Format::Edn),
        ("values.edn", Format::Edn),
        ("porcupine-kv.txt", Format::Edn),
    ] {
        let input = std::fs::read_to_string(path(name)).expect(name);
        let parsed = parse(input.as_bytes(), None).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(parsed.format, format, "{name}");
        let explicit = parse(input.as_bytes(), Some(format)).expect("parsing with an explicit format");
        assert_eq!(render(&explicit), render(&parsed), "{name}");
        check(&format!("{name}.out"), &render(&parsed));
        // CRLF line endings and a byte order mark make no difference.
        let windows = format!("\u{feff}{}", input.replace('\n', "\r\n"));
        let windows = parse(windows.as_bytes(), None).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(render(&windows), render(&parsed), "{name} with CRLF");
    }
}

#[test]
fn format_names_round_trip() {
    for format in Format::ALL {
        assert_eq!(format.to_string().parse::<Format>(), Ok(format));
    }
    let error = "xml".parse::<Format>().expect_err("an unknown format").to_string();
    assert_eq!(error, "unknown format `xml`; expected `jsonl`, `jepsen-log` or `edn`");
}
