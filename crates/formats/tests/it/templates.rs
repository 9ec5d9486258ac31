//! Tests that a record means the same whether it is read by the template of an earlier one or by the general reader, and
//! whether its file is read in blocks or at once.

use std::fmt::{Debug, Write as _};
use std::io::Read as _;

use anachron_formats::{Blocks, Format, ReadOptions, Reading, SharedTrie, read_in_blocks, read_merged};

/// A header, and the lines of a write, of a read and of any other operations. `$` marks the values that vary: the client, the
/// key, a value, the start, the end, and a serial number, which `$z` pads with zeros.
const LAYOUTS: [(&str, &[&str]); 25] = [
    (
        "",
        &[
            "{:type :invoke, :process $c, :f :write, :value $x}\n{:type :ok, :process $c, :f :write, :value $x}",
            "{:type :invoke, :process $c, :f :read, :value nil}\n{:type :ok, :process $c, :f :read, :value $x}",
            "{:type :invoke, :process $c, :f :write, :value $k}\n{:type :fail, :process $c, :f :write, :value $k}",
        ],
    ),
    (
        "",
        &[
            "{\"event\":\"call\",\"client\":$c,\"key\":\"k$k\",\"f\":\"write\",\"arg\":$v,\"call\":$s}\n{\"event\":\"return\",\"client\":$c,\"ret\":null,\"return\":$e}",
            "{\"event\":\"call\",\"client\":$c,\"key\":\"k$k\",\"f\":\"read\",\"arg\":null,\"call\":$s}\n{\"event\":\"return\",\"client\":$c,\"ret\":$v,\"return\":$e}",
            "{\"event\":\"call\",\"client\":$c,\"key\":\"k$k\",\"f\":\"cas\",\"arg\":[$v,$v],\"call\":$s}\n{\"event\":\"return\",\"client\":$c,\"ret\":true,\"return\":$e}",
            "{\"event\":\"call\",\"client\":$c,\"key\":\"k$k\",\"f\":\"write\",\"arg\":$v,\"call\":$s}\n{\"event\":\"return\",\"client\":$c,\"outcome\":\"unknown\",\"return\":$e}",
        ],
    ),
    (
        "",
        &[
            "{\"call\":$s,\"client\":\"c$c\",\"event\":\"call\",\"f\":\"increment\",\"arg\":$k}\n{\"client\":\"c$c\",\"event\":\"return\",\"ret\":$n,\"return\":$e,\"node\":\"n$k\"}",
            "{\"call\":$s,\"client\":\"c$c\",\"event\":\"call\",\"f\":\"read\"}\n{\"client\":\"c$c\",\"event\":\"return\",\"ret\":$v,\"return\":$e,\"node\":\"n$k\"}",
            "{\"call\":$s,\"client\":\"c$c\",\"event\":\"call\",\"f\":\"get-and-add\",\"arg\":$k}\n{\"client\":\"c$c\",\"event\":\"return\",\"ret\":$n,\"return\":$e,\"node\":\"n$k\"}",
        ],
    ),
    (
        "",
        &[
            r#"{"client":$c,"op":"put","key":"k$k","value":$v,"call":$s,"return":$e,"result":"ok"}"#,
            r#"{"client":$c,"op":"get","key":"k$k","value":$v,"call":$s,"return":$e,"result":"ok"}"#,
            r#"{"client":$c,"op":"get","key":"k$k","call":$s,"return":$e,"result":"timeout"}"#,
            r#"{"client":$c,"op":"put","key":"k$k","value":$v,"call":$s,"return":$e,"status":503}"#,
        ],
    ),
    (
        "",
        &[
            r#"{"f":"write","arg":$v,"ret":"OK","call":$s,"return":$e}"#,
            r#"{"f":"read","ret":$v,"call":$s,"return":$e}"#,
            r#"{"f":"cas","arg":[$v,$v],"ret":1,"call":$s,"return":$e}"#,
        ],
    ),
    (
        "client,key,f,arg,ret,call,return\n",
        &[
            "$c,$w,write,$w,,2024-02-28T23:59:59.$zZ,2024-02-29T00:59:59.$z+01:00",
            "$c,$w,read,,$w,2024-02-28 23:59:59.$z,2024-02-28 23:59:59.$z",
        ],
    ),
    (
        "client f value call return\n",
        &[
            "$c write $w 2024-05-01T10:00:00.$z 2024-05-01T10:00:00.$z",
            "$c read $w 2024-05-01T10:00:00.$z 2024-05-01T10:00:00.$z",
        ],
    ),
    ("client,f,arg,ret,call,return\n", &["$c,write,a$k,,$s,$e", "$c,write,$w,,$s,$e", "$c,read,,$w,$s,$e"]),
    (
        "",
        &[
            "{:type :invoke, :f :txn, :value [[:append $k $x] [:r 1 nil]], :process $c}\n{:type :ok, :f :txn, :value [[:append $k $x] [:r 1 [1 $x]]], :process $c}",
            "{:type :invoke :f :txn :value [[:r $k nil]] :process $c}\n{:type :ok :f :txn :value [[:r $k []]] :process $c}",
            "{:type :invoke, :process $c, :f :txn, :value [[:w $k $x]]}\n{:type :fail, :process $c, :f :txn, :value [[:w $k $x]]}",
        ],
    ),
    (
        "",
        &[
            "{:index $n, :type :invoke, :process $c, :f :add, :value $k}\n{:index $n, :type :ok, :process $c, :f :add, :value $k}",
            "{:index $n, :type :invoke, :process $c, :f :read, :value nil}\n{:index $n, :type :ok, :process $c, :f :read, :value #{$k}}",
            "{:index $n, :type :info, :process :nemesis, :f :start, :value nil}",
        ],
    ),
    (
        "",
        &[
            r#"{"client":$c,"key":"k$k","f":"write","arg":$v,"ret":null,"call":$s,"return":$e}"#,
            r#"{"client":$c,"key":"k$k","f":"read","arg":null,"ret":$v,"call":$s,"return":$e}"#,
            r#"{"client":$c,"key":"k$k","f":"cas","arg":[$v,$v],"ret":true,"call":$s,"return":$e}"#,
            r#"{"client":$c,"key":"k$k","f":"delete","arg":null,"ret":null,"call":$s,"return":null}"#,
            r#"{"v":1,"client":$c,"f":"write","arg":$v,"call":$s,"return":$e,"outcome":"fail","node":"n$k"}"#,
        ],
    ),
    (
        "",
        &[
            r#"{"process":"p$c","key":$k,"op":"put","value":$v,"result":null,"start":$s,"end":$e}"#,
            r#"{"process":"p$c","key":$k,"op":"get","value":null,"result":$v,"start":$s,"end":$e}"#,
            r#"{"process":"p$c","key":$k,"op":"get","value":0,"result":$v,"start":$s,"end":$e}"#,
        ],
    ),
    (
        "",
        &[
            r#"{"start": $s.5, "end": $e.25, "value": $v, "thread": $c, "op": "set", "ok": true, "host": "h$k"}"#,
            r#"{"start": $s, "end": $e.25, "value": $v, "thread": $c, "op": "get", "status": "ok", "host": "h$k"}"#,
            r#"{"start": $s, "end": $e, "expect": $v, "value": $v, "thread": $c, "op": "cas", "swapped": false}"#,
        ],
    ),
    (
        "",
        &[
            r#"{"ClientId":$c,"Input":{"Op":"put","Key":"k$k","Value":$v},"Call":$s,"Output":{"Value":""},"Return":$e}"#,
            r#"{"ClientId":$c,"Input":{"Op":"get","Key":"k$k","Value":""},"Call":$s,"Output":{"Value":$v},"Return":$e}"#,
        ],
    ),
    (
        "",
        &[
            r#"{"client":$c,"f":"enqueue","arg":$v,"call":$s,"return":$e}"#,
            r#"{"client":$c,"f":"dequeue","ret":$v,"call":$s,"return":$e}"#,
        ],
    ),
    (
        "",
        &[
            r#"{"client":$c,"f":"add","arg":$v,"ret":false,"call":$s,"return":$e}"#,
            r#"{"client":$c,"f":"contains","arg":$v,"found":true,"call":$s,"return":$e}"#,
            r#"{"client":$c,"f":"remove","arg":$v,"ret":null,"call":$s,"return":$e}"#,
        ],
    ),
    (
        "client,key,f,arg,ret,call,return\n",
        &["$c,k$k,write,$w,,$s,$e", "$c,$k,read,,$w,$s,$e", "$c,k$k,write,$w,,$s,"],
    ),
    ("start;end;op;value;client\n", &["$s;$e;put;$w;c$c", "$s;$e;get;$w;c$c", "$s;$e,5;get;$w;c$c"]),
    (
        "client,f,arg,result,call,return\n",
        &[r#""$c","write","$w",,$s.5,$e.5"#, r#""$c","read",,"$w",$s,$e"#, r#"$c,cas,"[$k,$n]",true,$s,$e"#],
    ),
    ("client f value call return\n", &["$c write $w $s $e", "$c  read  $w  $s  $e"]),
    (
        "",
        &[
            "{:index $n, :time $s, :type :invoke, :process $c, :f :write, :value [$k $x]}\n{:index $n, :time $e, :type :ok, :process $c, :f :write, :value [$k $x]}",
            "{:index $n, :time $s, :type :invoke, :process $c, :f :read, :value [$k nil]}\n{:index $n, :time $e, :type :ok, :process $c, :f :read, :value [$k $x]}",
            "{:index $n, :time $s, :type :invoke, :process $c, :f :cas, :value [$k [$x $k]]}\n{:index $n, :time $e, :type :fail, :process $c, :f :cas, :value [$k [$x $k]]}",
        ],
    ),
    (
        "",
        &[
            "{:type :invoke, :f :write, :value $x, :process $c}\n{:type :info, :f :write, :value $x, :process $c, :error :timeout}",
            "{:type :invoke, :f :read, :value nil, :process $c}\n{:type :ok, :f :read, :value $x, :process $c}",
            "{:type :invoke, :f :cas, :value [$k $x], :process $c}\n{:type :ok, :f :cas, :value [$k $x], :process $c}",
        ],
    ),
    (
        "",
        &["[$c :invoke :enqueue $x] [$c :ok :enqueue $x]", "[$c :invoke :dequeue nil] [$c :ok :dequeue $x]"],
    ),
    (
        "",
        &[
            "{\"type\":\"invoke\",\"process\":\"p$c\",\"f\":\"put\",\"key\":\"k$k\",\"value\":$y,\"time\":$s}\n{\"type\":\"ok\",\"process\":\"p$c\",\"f\":\"put\",\"key\":\"k$k\",\"value\":$y,\"time\":$e}",
            "{\"type\":\"invoke\",\"process\":\"p$c\",\"f\":\"get\",\"key\":\"k$k\",\"time\":$s}\n{\"type\":\"return\",\"process\":\"p$c\",\"f\":\"get\",\"result\":$y,\"time\":$e}",
        ],
    ),
    (
        "time,process,type,f,value\n",
        &["$s,$c,invoke,write,$k\n$e,$c,ok,write,$k", "$s,$c,invoke,read,\n$e,$c,ok,read,$w"],
    ),
];

/// Values that are rare in each syntax, and that a template could mistake for ordinary ones.
const JSON_VALUES: [&str; 14] = [
    "0",
    "-0",
    "-3",
    "null",
    "true",
    "1.0",
    "1e2",
    "1E2",
    "9223372036854775808",
    "\"\"",
    "\"a\\n\"",
    "\"timeout\"",
    "\"not found\"",
    "[1]",
];
const EDN_VALUES: [&str; 10] = ["0", "-3", "nil", "false", "3N", "1/2", "1.5", ":a", "\"\"", "[1 2]"];
const CELLS: [&str; 13] =
    ["0", "-3", "007", "1e3", "1a", "nil", "NaN", "true", "1.50", "timeout", "a.b", "é", "[1]"];

/// What may replace one character of a file.
const EDITS: [&str; 12] = ["", " ", "\n", "\r", "0", "9", "-", ".", ",", "\"", "e", "}"];

struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).expect("31 bits") % bound
    }

    fn value(&mut self, is_text: bool, quote: &str, rare: &[&str]) -> String {
        match 1 + self.below(30) {
            1 | 2 => rare[self.below(rare.len())].to_owned(),
            number if is_text => format!("{quote}v{number}{quote}"),
            number => number.to_string(),
        }
    }
}

fn generate(header: &str, lines: &[&str], random: &mut Random) -> String {
    let is_text = random.below(2) == 0;
    let mut text = header.to_owned();
    let mut serial = 0;
    for step in 1..25 {
        let (client, key) = (random.below(3), random.below(3));
        let (edn, json) =
            (random.value(is_text, "\"", &EDN_VALUES), random.value(is_text, "\"", &JSON_VALUES));
        let mut parts = lines[random.below(lines.len())].split('$');
        text.extend(parts.next());
        for part in parts {
            let (name, rest) = part.split_at(1);
            serial += 1;
            let value = match name {
                "c" => client.to_string(),
                "k" => key.to_string(),
                "s" => (10 * step).to_string(),
                "e" => (10 * step + 5).to_string(),
                "n" => serial.to_string(),
                "z" => format!("{serial:04}"),
                "v" => random.value(is_text, "\"", &JSON_VALUES),
                "w" => random.value(is_text, "", &CELLS),
                "x" => edn.clone(),
                _ => json.clone(),
            };
            write!(text, "{value}{rest}").expect("writing to a String cannot fail");
        }
        text.push('\n');
    }

    if random.below(4) == 0 {
        text = text.replace('\n', "\r\n");
    }
    if random.below(2) == 0 {
        let at = text.floor_char_boundary(text.len() / 2 + random.below(text.len() / 2));
        text.replace_range(at..text.ceil_char_boundary(at + 1), EDITS[random.below(EDITS.len())]);
    }
    text
}

fn assert_same(first: &impl Debug, second: &impl Debug, text: &str) {
    for (first, second) in format!("{first:?}").split("Record {").zip(format!("{second:?}").split("Record {"))
    {
        assert_eq!(first, second, "{text}");
    }
}

fn read_blocks(
    file: impl AsRef<[u8]>,
    block_bytes: usize,
    scans_ahead: bool,
    options: &ReadOptions,
) -> Option<Reading> {
    let trie = SharedTrie::default();
    let mut blocks = Blocks::new(file.as_ref(), block_bytes);
    let mut refill = |used| {
        let mut block = blocks.refill(used)?;
        if scans_ahead {
            block.scan(&trie);
        }
        Some(block)
    };
    read_in_blocks(&mut refill, &trie, options)
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut compressed = Vec::new();
    let mut encoder = flate2::read::GzEncoder::new(bytes, flate2::Compression::default());
    encoder.read_to_end(&mut compressed).expect("a slice can be read");
    compressed
}

#[test]
fn encoded_files_are_read_in_blocks_unless_they_are_damaged() {
    let mut text = "client,key,f,arg,ret,call,return\n".to_owned();
    for number in 1..3_000 {
        writeln!(text, "Zoë,🔑,write,{number},,{number}1,{number}5").unwrap();
    }
    let options = ReadOptions::default();
    let expected = Some(read_merged(&[text.as_bytes()], &options).expect("a valid history"));

    let marked = format!("\u{feff}{text}");
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let compressed = gzip(text.as_bytes());
    let members: Vec<u8> = text.as_bytes().chunks(10_001).flat_map(gzip).collect();
    for (name, file) in [
        ("byte order mark", marked.as_bytes()),
        ("UTF-16", &utf16),
        ("gzip", &compressed),
        ("UTF-16 in gzip", &gzip(&utf16)),
        ("several members", &members),
    ] {
        for block_bytes in [301, 9_000, 1 << 20] {
            assert_same(&read_blocks(file, block_bytes, true, &options), &expected, name);
        }
    }

    let checksum_start = compressed.len() - 8;
    let mut corrupt = compressed.clone();
    corrupt[checksum_start] ^= 1;
    for file in [&corrupt[..], &compressed[..checksum_start], &compressed[..5_000], &utf16[..utf16.len() - 1]]
    {
        assert!(read_blocks(file, 9_000, false, &options).is_none(), "{} bytes", file.len());
    }
}

#[test]
fn late_events_that_change_the_meaning_of_earlier_ones_need_the_entire_file() {
    let increment = |process: i32, time: i32, result: i32| {
        let fields = format!(":process {process}, :time {time}, :f :increment");
        format!("{{:type :invoke, {fields}, :value 1}}\n{{:type :ok, {fields}, :value {result}}}\n")
    };
    let start: String = (10..40).map(|time| increment(0, time, 1)).collect();
    let options = ReadOptions::default();
    for (end, is_alike) in [
        (increment(1, 50, 1), true),
        (increment(1, 50, 1).replace(":time 50, ", ""), true),
        (increment(1, 5, 1), false),
        (increment(1, 50, 31), false),
    ] {
        let text = start.clone() + &end;
        let at_once = read_merged(&[text.as_bytes()], &options).expect("a valid history");
        assert_same(&read_blocks(&text, 300, true, &options), &is_alike.then_some(at_once), &text);
    }
}

#[test]
fn a_late_completion_that_does_not_match_its_call_is_never_paired() {
    let access = |f: &str, argument: &str, result: &str| {
        format!(
            "{{:type :invoke, :process 0, :f {f}, :value {argument}}}\n{{:type :ok, :process 0, :f {f}, :value {result}}}\n"
        )
    };
    let start = (access(":write", "[1 5]", "[1 5]") + &access(":read", "[2 nil]", "[2 5]")).repeat(20);
    let options = ReadOptions::default();
    for (end, is_valid) in [
        (access(":write", "[2 6]", "[2 6]"), true),
        (access(":write", "[2 6]", "[2 7]"), false),
        (access(":write", "[2 6]", "[1 6]"), false),
        (access(":read", "[2 nil]", "[1 5]"), false),
        (access(":write", "[2 6]", "[2 6]").replacen(":write", ":enqueue", 1), false),
        (access(":write", "[2 6]", "[2 6]").replacen(":ok", ":invoke", 1), false),
        (access(":write", "[2 6]", "[2 6]").replacen(":invoke", ":ok", 1), false),
    ] {
        let text = start.clone() + &end;
        let at_once = read_merged(&[text.as_bytes()], &options).ok();
        assert_eq!(at_once.is_some(), is_valid, "{end}");
        assert_same(&read_blocks(&text, 300, true, &options), &at_once, &text);
    }
}

/// Reads a log with templates, and without them because of a mapping that has no effect.
fn assert_templates_keep_log(text: &str) -> bool {
    #[allow(clippy::result_large_err)] // that is the reader's own error
    let parse = |options| read_merged(&[text.as_bytes()], options).map(|reading| reading.parsed);
    let plain = ReadOptions::default();
    let mut mapped = ReadOptions::default();
    mapped.names = "read=unused".parse().expect("a mapping");
    let [alone, general] = [&plain, &mapped].map(parse);
    assert_same(&alone, &general, text);
    alone.is_ok()
}

#[test]
fn templates_change_no_log() {
    let mut random = Random(7);
    let workloads = [
        &[
            "$c\t:invoke\t:write\t[$k $x]\n$c\t:ok\t:write\t[$k $x]",
            "$c\t:invoke\t:read\t[$k nil]\n$c\t:ok\t:read\t[$k $x]",
            "$c\t:invoke\t:cas\t[$k [$x $k]]\n$c\t:fail\t:cas\t[$k [$x $k]]",
            "$c\t:invoke\t:write\t[$k $x]\n$c\t:info\t:write\t[$k $x]\t:timed-out",
            ":nemesis\t:info\t:start\t$x",
        ][..],
        &[
            "$c   :invoke :cas [$k $x]\n$c   :fail :cas [$k $x]  no quorum",
            "$c   :invoke :read nil\n$c   :ok :read $x",
            "$c   :invoke :write $x\n$c   :info :write :timed-out",
            "Worker $k starting",
        ],
        &[
            "$c\t:invoke\t:txn\t[[:append $k $x] [:r 1 nil]]\n$c\t:ok\t:txn\t[[:append $k $x] [:r 1 [1 $x]]]",
            "$c\t:invoke\t:txn\t[[:w $k $x]]\n$c\t:fail\t:txn\t[[:w $k $x]]",
        ],
    ];
    for prefix in
        ["", "INFO [2020-06-02 15:33:51,$z] jepsen worker $c - jepsen.util ", "jepsen.util: [ $s ] "]
    {
        for lines in workloads {
            let lines: Vec<String> = lines
                .iter()
                .map(|line| prefix.to_owned() + &line.replace('\n', &format!("\n{prefix}")))
                .collect();
            let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
            let valid =
                (0..100).filter(|_| assert_templates_keep_log(&generate("", &lines, &mut random))).count();
            assert!((10..=90).contains(&valid), "{valid} valid logs for {lines:?}");
        }
    }
}

#[test]
fn late_lines_of_a_log_change_the_meaning_of_earlier_ones() {
    let start = "0\t:invoke\t:increment\t1\n0\t:ok\t:increment\t1\n".repeat(3_000);
    let first_outcome = |end: &str| {
        let reading =
            read_merged(&[(start.clone() + end).as_bytes()], &ReadOptions::default()).expect("a valid log");
        (format!("{:?}", reading.history().records[0].outcome), reading.history().keys.len())
    };
    assert_eq!(first_outcome(""), ("Ok(Done)".to_owned(), 1));
    assert_eq!(
        first_outcome("0\t:invoke\t:increment\t1\n0\t:ok\t:increment\t7\n"),
        ("Ok(Value(Integer(1)))".to_owned(), 1)
    );
    assert_eq!(first_outcome(&format!("Worker 0 starting\n{start}")), ("Ok(Done)".to_owned(), 2));
}

#[test]
fn byte_order_marks_between_concatenated_files_are_ignored() {
    let options = ReadOptions::default();
    let line =
        |time: i32| format!("{{\"client\":0,\"f\":\"write\",\"arg\":1,\"call\":{time},\"return\":{time}}}\n");
    let expected = read_merged(&[(0..40).map(line).collect::<String>().as_bytes()], &options).ok();
    let marked: String = (0..40).map(|time| format!("\u{feff}{}", line(time))).collect();
    assert!(expected.is_some());
    assert_same(&read_merged(&[marked.as_bytes()], &options).ok(), &expected, "at once");
    assert_same(&read_blocks(&marked, 300, true, &options), &expected, "in blocks");
    let mut stream = anachron_formats::LineReader::default();
    assert!(marked.lines().all(|line| stream.read(line.as_bytes()).is_ok()));
}

/// Wherever a compressed file is cut, what is read must be the start of what the entire file says.
#[test]
fn a_truncated_file_has_no_shortened_value() {
    for (header, line) in [
        ("client,call,return,f,value\n", "0,$,$,read,$\n"),
        ("", "0\t:invoke\t:read\tnil\n0\t:ok\t:read\t$\n"),
        ("", "{\"client\":0,\"f\":\"read\",\"call\":$,\"return\":$,\"ret\":$}\n"),
        ("", "[0 :invoke :read nil] [0 :ok :read $] "),
    ] {
        let text = header.to_owned()
            + &(1_000..1_020).map(|value| line.replace('$', &value.to_string())).collect::<String>();
        let mut stored = Vec::new();
        flate2::read::GzEncoder::new(text.as_bytes(), flate2::Compression::none())
            .read_to_end(&mut stored)
            .unwrap();
        let read = |bytes: &[u8]| read_merged(&[bytes], &ReadOptions::default()).expect(line).parsed;
        let whole = read(&stored).history.records;
        for length in stored.len() / 2..stored.len() {
            let mut cut = read(&stored[..length]);
            assert!(cut.notes.contains(&anachron_formats::Note::PackedFileCut));
            cut.history.records.retain(|record| record.end.is_some());
            assert!(
                cut.history.records.len() > 5 && whole.starts_with(&cut.history.records),
                "{line}: {length}"
            );
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn templates_and_blocks_change_no_history_note_or_error() {
        let mut random = Random(113);
        let mut read_in_parts = 0;
        for (header, lines) in LAYOUTS {
            let mut options = ReadOptions::default();
            options.format = lines[0].contains(":invoke").then_some(Format::Edn);
            let mut counts = [0; 2];
            for _ in 0..150 {
                let text = generate(header, lines, &mut random);
                let alone = read_merged(&[text.as_bytes()], &options);
                // Files that are merged have no templates.
                let merged = read_merged(&[text.as_bytes(), b""], &options);
                assert_same(&alone, &merged, &text);
                if let Some(reading) =
                    read_blocks(&text, 150 + random.below(500), random.below(2) == 0, &options)
                {
                    assert_same(&Ok::<_, ()>(reading), &merged, &text);
                    read_in_parts += 1;
                }
                counts[usize::from(alone.is_ok())] += 1;
            }
            assert!(counts.iter().all(|&count| count >= 10), "{counts:?} errors and histories for {lines:?}");
        }
        assert!(read_in_parts > 500, "{read_in_parts}");
    }
}
