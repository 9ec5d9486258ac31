//! Tests parsing of CSV and other delimited tables with a header row.

use anachron_formats::{Note, ReadOptions, parse, parse_with, read};

use crate::jepsen::summarize;

#[test]
fn header_selects_operations_or_events() {
    let operations = ["0 : write 7", "1 : cas 7 8 → true", "2 : read → 8"];
    let events = ["0 car: write blue", "1 car: read → blue"];
    for (text, expected) in [
        (
            "client,op,value,result,start,end\n0,write,7,,1,5\n1,cas,\"[7,8]\",True,6,8\n2,read,,8,9,12\n",
            &operations[..],
        ),
        (
            "client\top\tvalue\tresult\tstart\tend\r\n0\twrite\t7\t\t1\t5\r\n1\tcas\t[7,8]\ttrue\t6\t8\r\n2\tread\tnil\t8\t9\t12\r\n",
            &operations,
        ),
        (
            "# client start end op value result\n# a comment\n0 1 5 w 7\n1 6 8 cas [7,8] true\n\n2 9 12 r nil 8\n",
            &operations,
        ),
        (
            "time;type;process;f;key;value\n10;INV;0;W;car;blue\n14;RES;0;W;car\n20;INV;1;R;car\n27;RES;1;R;car;blue\n",
            &events,
        ),
    ] {
        let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(summarize(&parsed.history), expected, "{text}");
        assert!(parsed.notes.iter().any(|note| matches!(note, Note::Table(_))));
    }
}

/// Adding the header that the error suggests must make the table parse.
#[test]
fn missing_header_error_suggests_a_header() {
    for (rows, expected) in [
        ("10\tINV\tc1\tW\tcar\tblue\n14\tRES\tc1\tW\tcar\n", ["c1 car: write blue"].as_slice()),
        ("0 invoke write 1\n0 ok write 1\n", &["0 : write 1"]),
        ("# queue\n0 1 5 ENQ 10\n1 6 8 DEQ 10\n", &["0 : enqueue 10", "1 : dequeue → 10"]),
        ("0,1,5,put,k,10\n1,6,8,get,k,10\n", &["0 k: write 10", "1 k: read → 10"]),
    ] {
        let error = parse(rows.as_bytes(), None).expect_err("a missing header");
        let note = &error.hints[0];
        let header = note.split('`').nth(1).expect("the note quotes a header");
        let table = format!("{header}\n{rows}");
        let parsed = parse(table.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{table}"));
        assert_eq!(summarize(&parsed.history), expected, "{table}");

        let mut options = ReadOptions::default();
        options.names =
            note.split('\'').nth(1).expect("the note quotes a mapping").parse().expect("a mapping");
        let parsed = parse_with(rows.as_bytes(), &options).unwrap_or_else(|error| panic!("{error}\n{note}"));
        assert_eq!(summarize(&parsed.history), expected, "{note}");
    }
    let wide = "client,f,arg,call,return\n0,write,1,2,3,4\n";
    let error = parse(wide.as_bytes(), None).expect_err("too many cells").to_string();
    assert!(error.starts_with("line 2") && error.contains("at most 5 cells"), "{error}");
}

#[test]
fn spreadsheet_exports_give_the_same_history() {
    let records = |text: &str| match parse(text.as_bytes(), None) {
        Ok(parsed) => parsed.history.records,
        Err(error) => panic!("{error}\n{text}"),
    };
    let expected = records(
        r#"{"client":3,"f":"write","arg":"a \"b\",\nc","call":0.5,"return":999}
           {"client":4,"f":"write","arg":2.5,"call":1000.25,"return":2000}"#,
    );
    let cell = "\"a \"\"b\"\",\nc\"";
    for text in [
        format!("client,op,value,start,end\r3,write,{cell},0.5,999\r4,write,2.5,\"1,000.25\",\"2,000\"\r"),
        format!(
            "\u{feff}sep=;\r\nclient;op;value;start;end;;\r\n3;write;{cell};0,5;999;;\r\n4;write;2,5;1.000,25;2.000;;\r\n;;;;;;\r\n"
        ),
        format!(
            ";;;;;\n;Load test;;;;\n;client;op;value;start;end\n;3;write;{cell};0,5;999\n;4;write;2,5;1\u{a0}000,25;2000\n"
        ),
        format!(
            "\tclient\top\tvalue\tstart\tend\n0\t3\twrite\t{cell}\t0.5\t999\n\t4\twrite\t2.5\t1000.25\t2000"
        ),
    ] {
        assert_eq!(records(&text), expected, "{text}");
    }
}

#[test]
fn errors_name_the_cell() {
    for (row, position, message) in [
        ("1,read,,7,soon,9", (4, 11), "found `soon` in column `start`"),
        ("1,read,,7,8,#N/A", (4, 13), "found `#N/A` in column `end`"),
        ("1,read,,7,,9", (4, 11), "found an empty cell in column `start`"),
        ("1,reed,,7,8,9", (4, 3), "found `reed` in column `op`"),
        ("1,read,,7,8", (4, 1), "a column `return`"),
        ("1,read,,\"7,8,9", (4, 9), "a closing `\"`"),
        ("1,read,,7,8,1.71457E+18", (4, 13), "a spreadsheet has rounded"),
    ] {
        let text = format!("client,op,value,result,start,end\n0,write,\"x\ny\",,1,2\n{row}\n");
        let error = parse(text.as_bytes(), None).expect_err(row);
        assert_eq!(((error.line, error.column), &*error.excerpt), (position, row), "{error}");
        assert!(error.to_string().contains(message), "{error}");
    }
}

#[test]
fn key_that_starts_like_a_comment_is_not_skipped() {
    for (first_column, cell, expected) in [
        ("key", "//b", None),
        ("key", "--b", None),
        ("key", "\"//b\"", Some(2)),
        ("key", "// b", Some(1)),
        ("client", "//0", Some(1)),
    ] {
        let text = format!("{first_column},op,value,start,end\na,write,1,0,1\n{cell},write,2,2,3\n");
        let count = parse(text.as_bytes(), None).ok().map(|parsed| parsed.history.records.len());
        assert_eq!(count, expected, "{text}");
    }
}

#[test]
fn values_have_one_type() {
    for (rows, expected) in [
        ("write,9fc1,|write,0e41,|read,,0e87", [r#"write "9fc1""#, r#"write "0e41""#, r#"read → "0e87""#]),
        ("write,1,|write,2.5,|read,,1.0", ["write 1", "write 2.5", "read → 1"]),
        ("write,1,ok|write,2,OK|read,,2.0", ["write 1", "write 2", "read → 2"]),
        ("write,1,|write,\"1.0\",|read,,1.0", ["write 1", r#"write "1.0""#, r#"read → "1.0""#]),
        ("write,1e999,|write,1e03,|read,,1000", [r#"write "1e999""#, r#"write "1e03""#, "read → 1000"]),
    ] {
        let rows = rows.split('|').zip(0..).map(|(row, time)| format!("0,{row},{time},{time}\n"));
        let text = "client,f,arg,ret,call,return\n".to_owned() + &rows.collect::<String>();
        let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(summarize(&parsed.history), expected.map(|line| format!("0 : {line}")), "{text}");
    }

    for (first, second, as_text) in [
        ("write,1", "write,1.0", Some(r#"0 : write "1.0""#)),
        ("write,0e41", "read,0e87", Some(r#"0 : read → "0e87""#)),
        ("write,1", "read,1.0", None),
    ] {
        let text = format!("client,f,value,call,return\n0,{first},0,1\n0,{second},2,3\n");
        let options = ReadOptions::default();
        let open = read(text.as_bytes(), &options).expect(&text).ambiguities.open;
        let other = open.iter().find(|field| field.other.rules == "digits=text").map(|field| {
            let parsed = parse_with(text.as_bytes(), &field.other.options(&options)).expect(&text);
            summarize(&parsed.history).remove(1)
        });
        assert_eq!(other.as_deref(), as_text, "{text}");
    }
}

#[test]
fn integers_with_a_decimal_point_give_the_same_history() {
    let table = |suffix: &str| {
        let rows = (-30..30).map(|number| {
            let time = 4 * (number + 30);
            let key = format!("{}.5", number & 3);
            let (written, read) = (format!("{number}{suffix}"), format!("{}{suffix}", number * 1_001));
            format!("0,{key},write,{written},,{time},{time}\n1,{key},read,,{read},{time},{time}\n")
        });
        "client,key,f,arg,ret,call,return\n".to_owned()
            + &rows.collect::<String>()
            + "0,0.5,write,7.05,,300,300\n"
    };
    let [plain, decimal] =
        ["", ".0"].map(|suffix| parse(table(suffix).as_bytes(), None).expect(suffix).history);
    assert_eq!(plain.records, decimal.records);
    assert!(decimal.keys.iter().eq(["2.5", "3.5", "0.5", "1.5"]));
}

#[test]
fn digits_are_text_beside_appended_words() {
    let table = "client,f,value,call,return\n0,write,12,0,1\n0,append,ab,2,3\n0,append,3,4,5\n";
    let json = r#"{"client":0,"f":"write","arg":"12","call":0,"return":1}
                  {"client":0,"f":"append","arg":"ab","call":2,"return":3}
                  {"client":0,"f":"append","arg":"3","call":4,"return":5}"#;
    let [table, json] = [table, json].map(|text| parse(text.as_bytes(), None).expect(text).history.records);
    assert_eq!(table, json);
}

#[test]
fn keys_are_their_text() {
    let keys = ["a7f2", "1000", "1e03", "78e51061", "1.0", "1", "nil", "None", "true"];
    for column in ["key", "topic"] {
        let rows = keys.map(|key| format!("{key},{key},write,1,0,1\n")).concat();
        let history = parse(format!("client,{column},f,arg,call,return\n{rows}").as_bytes(), None)
            .expect(column)
            .history;
        assert!(history.keys.iter().eq(keys) && history.clients.iter().eq(keys), "{history:?}");
    }
    let late_word = "client,topic,f,arg,call,return\n0,1000,write,1,0,1\n0,a7f2,write,1,2,3\n";
    let error = parse(late_word.as_bytes(), None).expect_err("two roles").to_string();
    assert!(error.contains("`--names key=topic`"), "{error}");
}

#[test]
fn cells_that_are_no_arguments_do_not_decide_keys_or_the_type_of_values() {
    let events = "process,type,f,value\n0,invoke,write,1\n0,ok,write,1\n";
    let read = "1,invoke,read,\n1,ok,read,1.0\n";
    for text in [
        "client,call,return,op,value,queue\n0,1,2,write,1,3.0\n1,3,4,read,1,2.0\n".to_owned(),
        "client,call,return,op,value,to\n0,1,2,write,1,east\n1,3,4,read,1.0,west\n".to_owned(),
        format!("{events}nemesis,info,start,partition\n{read}"),
        format!("{events}{read}2,invoke,write,2\n2,fail,write,unreachable\n"),
    ] {
        let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(summarize(&parsed.history)[..2], ["0 : write 1", "1 : read → 1"], "{text}");
    }
}

#[test]
fn an_invocation_may_have_its_result_as_a_list_of_one() {
    let text = "process type f value\n0 invoke add 1\n0 ok add 1\n1 invoke read [1]\n1 ok read [1]\n";
    let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(summarize(&parsed.history)[0], "0 : add 1");
}
