//! Compares the error messages for malformed inputs with `golden/errors.txt`.

use std::fmt::Write as _;

use anachron_formats::{Format, parse};

use crate::golden;

const JSON: Option<Format> = Some(Format::JsonLines);
const EDN: Option<Format> = Some(Format::Edn);
const LOG: Option<Format> = Some(Format::JepsenLog);

/// Returns a valid JSON line with the value of one field replaced.
fn line_with(field: &str, value: &str) -> Vec<u8> {
    let fields = [
        ("client", "0"),
        ("key", "\"x\""),
        ("f", "\"write\""),
        ("arg", "1"),
        ("ret", "null"),
        ("call", "10"),
        ("return", "20"),
        ("outcome", "\"ok\""),
    ];
    let fields =
        fields.map(|(name, default)| format!("\"{name}\":{}", if name == field { value } else { default }));
    format!("{{{}}}\n", fields.join(",")).into_bytes()
}

/// Returns a JSON line for the given operation.
fn operation_line(f: &str, arg: &str, ret: &str) -> Vec<u8> {
    format!("{{\"client\":0,\"f\":\"{f}\",\"arg\":{arg},\"ret\":{ret},\"call\":1,\"return\":2}}\n")
        .into_bytes()
}

/// Renders the parse error for `input`, with an excerpt and a caret under the error's position.
fn render_error(input: &[u8], format: Option<Format>) -> String {
    let error = match parse(input, format) {
        Err(error) => error,
        Ok(parsed) => {
            panic!("unexpectedly parsed as {:?}: {}", parsed.history.records, String::from_utf8_lossy(input))
        }
    };
    assert!(!error.to_string().contains('\n'), "{error}");
    format!("{error}\n    {}\n    {}^\n", error.excerpt, " ".repeat(error.caret))
}

fn json_cases() -> Vec<(&'static str, Vec<u8>)> {
    let write = r#"{"client":0,"f":"write","arg":1,"call":1,"return":2}"#;
    let read = |client, call, end| {
        format!(r#"{{"client":{client},"f":"read","ret":1,"call":{call},"return":{end}}}"#)
    };
    vec![
        ("truncated line", write.as_bytes()[..30].to_vec()),
        ("truncated string", br#"{"client":0,"f":"wri"#.to_vec()),
        ("truncated line in the middle", format!("{write}\n{}\n{write}", &write[..30]).into_bytes()),
        ("two objects on one line", format!("{write} {write}").into_bytes()),
        ("trailing comma after the object", format!("{write},").into_bytes()),
        ("pretty-printed", b"{\n  \"client\": 0\n}".to_vec()),
        ("an array without commas", format!("[{write}\n{write}]").into_bytes()),
        ("text after the array", format!("[{write}]\n{write}").into_bytes()),
        ("number in an array of operations", format!("[{write},\n5]").into_bytes()),
        ("not an object", b"5".to_vec()),
        ("an empty object", b"{}".to_vec()),
        ("no return", br#"{"client":0,"f":"write","arg":1,"call":1}"#.to_vec()),
        ("no arg", br#"{"client":0,"f":"write","call":1,"return":2}"#.to_vec()),
        ("no ret", br#"{"client":0,"f":"read","call":1,"return":2}"#.to_vec()),
        ("trailing comma in an object", br#"{"client":0,}"#.to_vec()),
        ("no colon", br#"{"client" 0}"#.to_vec()),
        ("unquoted field name", b"{client:0}".to_vec()),
        ("duplicate field", br#"{"client":0,"f":"read","client":1}"#.to_vec()),
        ("duplicate nested field", line_with("arg", r#"{"a":1,"b":2,"a":3}"#)),
        ("an unknown operation", line_with("f", "\"teleport\"")),
        ("non-string operation", line_with("f", "7")),
        ("invalid client type", line_with("client", "1.5")),
        ("invalid key type", line_with("key", "[1]")),
        ("non-numeric time", line_with("call", "true")),
        ("a time beyond 64 bits", line_with("call", "9223372036854775808")),
        ("non-numeric return time", line_with("return", "\"later\"")),
        ("a return before the call", line_with("return", "9")),
        ("ok without return", line_with("return", "null")),
        ("an unknown outcome", line_with("outcome", "\"perhaps\"")),
        ("write that returns false", line_with("ret", "false")),
        ("number with a leading zero", line_with("arg", "01")),
        ("truncated number", line_with("arg", "1.")),
        ("number out of range", line_with("arg", "1e999")),
        ("invalid literal", line_with("arg", "nul")),
        ("invalid escape", line_with("arg", r#""a\x""#)),
        ("unpaired surrogate", line_with("arg", r#""\ud800""#)),
        ("invalid hex digit in an escape", line_with("arg", r#""\u00g0""#)),
        ("a control character", line_with("arg", "\"a\tb\"")),
        ("NUL", line_with("arg", "\0")),
        (
            "cas with three arguments",
            br#"{"client":0,"f":"cas","arg":[1,2,3],"ret":true,"call":1,"return":2}"#.to_vec(),
        ),
        (
            "cas with one argument",
            br#"{"client":0,"f":"cas","arg":[1],"ret":true,"call":1,"return":2}"#.to_vec(),
        ),
        (
            "cas without arguments",
            br#"{"client":0,"f":"cas","arg":[],"ret":true,"call":1,"return":2}"#.to_vec(),
        ),
        (
            "cas with a scalar argument",
            br#"{"client":0,"f":"cas","arg":1,"ret":true,"call":1,"return":2}"#.to_vec(),
        ),
        ("cas that returns 2", br#"{"client":0,"f":"cas","arg":[1,2],"ret":2,"call":1,"return":2}"#.to_vec()),
        ("a register read twice", operation_line("multi-read", r#"["x","y","x"]"#, "[1,2,1]")),
        ("no register read", operation_line("multi-read", "[]", "[]")),
        ("too few values returned", operation_line("multi-read", r#"["x","y"]"#, "[1]")),
        ("a register written twice", operation_line("multi-write", r#"{"x":1,"x":2}"#, "null")),
        ("no register written", operation_line("multi-write", "{}", "null")),
        ("registers without values", operation_line("multi-write", r#"["x"]"#, "null")),
        ("fractional amount", operation_line("increment", "0.5", "null")),
        ("amount that overflows when negated", operation_line("decrement", "-9223372036854775808", "null")),
        ("non-numeric count", operation_line("increment", "1", "\"one\"")),
        ("acquire with an unknown result", operation_line("acquire", "null", "\"locked\"")),
        ("contains that returns null", operation_line("contains", "1", "null")),
        ("unclosed list", line_with("arg", "[1,[2,3]")),
        ("a list without commas", line_with("arg", "[1 2]")),
        ("two pending operations", [read(7, 1, 10), String::new(), read(7, 5, 20)].join("\n").into_bytes()),
        (
            "two pending operations, out of order",
            [read(7, 50, 60), String::new(), read(8, 1, 10), read(7, 1, 10), read(7, 5, 20)]
                .join("\n")
                .into_bytes(),
        ),
        ("nested too deep", line_with("arg", &"[".repeat(1_000_000))),
        ("a long line", line_with("arg", &format!("\"{}\" oops \"{}\"", "é".repeat(500), "é".repeat(500)))),
        ("no operations", b" \n\r\n".to_vec()),
    ]
}

fn edn_cases() -> Vec<(&'static str, Vec<u8>)> {
    let event = |kind: &str, process: i64, f: &str, value: &str| {
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let events = |events: &[(&str, i64, &str, &str)]| {
        events
            .iter()
            .map(|&(kind, process, f, value)| event(kind, process, f, value))
            .collect::<String>()
            .into_bytes()
    };
    let value = |value: &str| event("invoke", 0, "write", value).into_bytes();
    vec![
        ("unclosed vector", b"[\n".to_vec()),
        ("unclosed map", b"[{:process 0 :type :invoke :f :read\n".to_vec()),
        ("unclosed map after a key", b"{:process 0 :type".to_vec()),
        ("unclosed string", b"{:process 0 :value \"abc\n\n".to_vec()),
        ("unclosed vector in a value", value("[1 2")),
        ("mismatched bracket", b"[{:process 0 :type :invoke :f :read})".to_vec()),
        ("a key without a value", b"{:process 0 :type}".to_vec()),
        ("nested key without a value", value("{:a 1 :b}")),
        ("duplicate key", b"{:process 0 :type :invoke :process 1}".to_vec()),
        ("duplicate nested key", value("{:a 1, :b 2, :a 3}")),
        ("duplicate set element", value("#{1 2 1}")),
        ("text after the vector", b"[]\n{:process 0}".to_vec()),
        ("not a map", b"[{:process 0 :type :invoke :f :read} 5]".to_vec()),
        ("a set of events", b"#{{:process 0}}".to_vec()),
        ("no process", b"{:type :invoke :f :read}\n{:process 1 :type :invoke :f :read}".to_vec()),
        ("no type", b"{:process 1 :f :read}".to_vec()),
        ("no f", b"{:process 1 :type :invoke}".to_vec()),
        ("keys in quotes", br#"{"process" 1 "type" "invoke"}"#.to_vec()),
        ("non-numeric process", b"{:process :client :type :invoke :f :read}".to_vec()),
        ("a process beyond 64 bits", b"{:process 99999999999999999999 :type :invoke :f :read}".to_vec()),
        ("an unknown type", b"{:process 1 :type :done :f :read}".to_vec()),
        ("an unknown operation", events(&[("invoke", 0, "exchange", "{:from 1 :to 2}")])),
        ("an unknown step", events(&[("invoke", 0, "txn", "[[:swap 1 2]]")])),
        ("no value", b"{:process 1 :type :invoke :f :write}".to_vec()),
        ("a response without a call", events(&[("ok", 3, "read", "1"), ("invoke", 4, "read", "nil")])),
        (
            "a second response",
            events(&[("invoke", 3, "write", "1"), ("ok", 3, "write", "1"), ("ok", 3, "write", "1")]),
        ),
        ("two pending operations", events(&[("invoke", 3, "write", "1"), ("invoke", 3, "read", "nil")])),
        ("mismatched operation", events(&[("invoke", 3, "write", "1"), ("ok", 3, "read", "1")])),
        ("mismatched value", events(&[("invoke", 3, "write", "1"), ("ok", 3, "write", "2")])),
        ("mismatched cas arguments", events(&[("invoke", 3, "cas", "[1 2]"), ("ok", 3, "cas", "[1 3]")])),
        ("cas that returns 2", events(&[("invoke", 3, "cas", "[1 2]"), ("ok", 3, "cas", "2")])),
        (
            "mismatched key",
            b"{:process 0 :type :invoke :f :get :key \"a\"}\n{:process 0 :type :ok :f :get :key \"b\" :value 1}".to_vec(),
        ),
        ("a read without value", b"{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read}".to_vec()),
        ("cas with a scalar argument", events(&[("invoke", 3, "cas", "1")])),
        ("cas with one argument", events(&[("invoke", 3, "cas", "[1]")])),
        ("cas without arguments", events(&[("invoke", 3, "cas", "[]")])),
        ("cas with four arguments", events(&[("invoke", 3, "cas", "[1 2 3 4]")])),
        ("keyed and unkeyed operations", events(&[("invoke", 3, "write", "1"), ("invoke", 4, "read", "[0 nil]")])),
        ("ambiguous key-value pairs", events(&[("invoke", 3, "write", "[0 1]"), ("invoke", 4, "read", "[0 1]")])),
        ("number with a leading zero", value("007")),
        ("zero denominator", value("1/0")),
        ("number out of range", value("1e999")),
        ("invalid escape", value(r#""a\q""#)),
        ("invalid character literal", value("\\ab")),
        ("invalid dispatch character", value("#5")),
        ("unclosed regular expression", value("#\"a+")),
        ("invalid symbolic number", value("##Fun")),
        ("quoting", value("'a")),
        ("NUL", value("\0")),
        ("discard without a value", b"[#_]".to_vec()),
        ("nested too deep", "[".repeat(1_000_000).into_bytes()),
        ("a value nested too deep", value(&"[".repeat(1_000_000))),
        ("tags too deep", value(&"#a ".repeat(1_000_000))),
        ("discards too deep", b"[#_".repeat(1_000_000)),
        ("no operations", b"; nothing here".to_vec()),
    ]
}

fn log_cases() -> Vec<(&'static str, Vec<u8>)> {
    let lines = |lines: &[&str]| {
        lines.iter().map(|line| format!("INFO  jepsen.util - {line}\n")).collect::<String>().into_bytes()
    };
    vec![
        ("truncated after the process", lines(&["0\t:invoke\t:read\tnil", "0"])),
        ("truncated in the type", lines(&["0\t:invoke\t:read\tnil", "0\t:o"])),
        ("truncated after the type", lines(&["0\t:invoke"])),
        ("truncated in the operation", lines(&["0\t:invoke\t:re"])),
        ("truncated before the value", lines(&["0\t:invoke\t:write\t"])),
        ("truncated in the value", lines(&["0\t:invoke\t:cas\t[1 "])),
        ("text after the value", lines(&["0\t:invoke\t:write\t1 2"])),
        ("a damaged process", lines(&["x0\t:invoke\t:write\t1"])),
        ("a damaged logger", b"INFO  jepsen.utol - 0\t:invoke\t:write\t1\n".to_vec()),
        ("a process beyond 64 bits", lines(&["99999999999999999999\t:invoke\t:write\t1"])),
        ("an unknown operation", lines(&["0\t:invoke\t:teleport\t1"])),
        ("a response without a call", lines(&["0\t:ok\t:read\t1", "1\t:invoke\t:read\tnil"])),
        ("a second response", lines(&["0\t:invoke\t:read\tnil", "0\t:ok\t:read\t1", "0\t:fail\t:read\t:x"])),
        ("two pending operations", lines(&["0\t:invoke\t:read\tnil", "noise", "0\t:invoke\t:cas\t[1 2]"])),
        ("mismatched operation", lines(&["0\t:invoke\t:read\tnil", "0\t:ok\t:write\t1"])),
        ("a read without value", lines(&["0\t:invoke\t:read\tnil", "0\t:ok\t:read"])),
        ("truncated failed cas", lines(&["0\t:invoke\t:cas\t[1 2]", "0\t:fail\t:cas\t"])),
        ("only noise", b"INFO  jepsen.core - hello\n".to_vec()),
    ]
}

fn autodetect_cases() -> Vec<(&'static str, Vec<u8>)> {
    let utf16 = "[{:process".encode_utf16().flat_map(u16::to_le_bytes);
    vec![
        ("an empty file", Vec::new()),
        ("only a byte order mark", b"\xef\xbb\xbf".to_vec()),
        ("white space", b"\n\n  \r\n".to_vec()),
        ("prose", "Dear all,\nthis is not a history.".into()),
        ("binary", b"\x7fELF\x02\x01\x01\0".to_vec()),
        ("a byte that is not UTF-8", b"{\"client\":0,\n\"caf\xe9\"}".to_vec()),
        ("truncated in a character", b"{\"client\":\"\xc3".to_vec()),
        ("UTF-16", [0xff, 0xfe].into_iter().chain(utf16).collect()),
        ("a vector of numbers", b"[1 2 3]".to_vec()),
        ("Jepsen's store", b"JEPSEN\0\0\0\x01\xd0\x1f".to_vec()),
        ("table without a header", b"0 1 5 ENQ 10\n1 6 8 DEQ 10\n".to_vec()),
    ]
}

#[test]
fn errors_match_golden_file() {
    let mut text = String::new();
    for (title, format, cases) in [
        ("JSON Lines", JSON, json_cases()),
        ("EDN", EDN, edn_cases()),
        ("Jepsen's log", LOG, log_cases()),
        ("any format", None, autodetect_cases()),
    ] {
        writeln!(text, "# {title}\n").expect("writing to a String");
        for (name, input) in cases {
            writeln!(text, "{name}\n  {}", render_error(&input, format)).expect("writing to a String");
        }
    }
    golden::check("errors.txt", &text);
}

/// An explicit format disables detection. Without one, a log is detected even if its first line resembles
/// another format.
#[test]
fn explicit_format_disables_detection() {
    let log = b"INFO  jepsen.util - 0\t:invoke\t:read\tnil\n";
    assert!(parse(log, JSON).is_err() && parse(log, EDN).is_err() && parse(log, LOG).is_ok());
    let noisy = [b"# setting up\n".as_slice(), log].concat();
    assert_eq!(parse(&noisy, None).expect("a log").format, Format::JepsenLog);
    let bracket = [b"[main] starting\n".as_slice(), log].concat();
    assert_eq!(parse(&bracket, None).expect("a log").format, Format::JepsenLog);
    assert!(parse(b"[]", None).expect("an empty history").history.records.is_empty());
}
