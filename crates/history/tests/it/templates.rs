//! Tests that a record means the same whether it is read by the template of an earlier one or by the general reader, and
//! whether its file is read in blocks or at once.

use std::fmt::{Debug, Write as _};
use std::io::Read as _;

use anachron_history::format::{Blocks, SharedTrie, read_in_blocks, read_merged};
use anachron_history::{Format, ReadOptions, Reading};

/// A header, and the lines of a write, of a read and of any other operations. `$` marks the values that vary: the client, the
/// key, a value, the start, the end, and a serial number.
const LAYOUTS: [(&str, &[&str]); 17] = [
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
            if let Some(reading) = read_blocks(&text, 150 + random.below(500), random.below(2) == 0, &options)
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
