//! Tests the notations of lectures and textbooks.

use anachron_formats::{Note, Parsed, parse};
use anachron_vocabulary::Value;

fn read(text: &str) -> Parsed {
    parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{text}\n{error}"))
}

/// Asserts that each text has the same operations as the rows of a table.
fn assert_spellings(rows: &str, order: &Note, texts: &[&str]) {
    let expected = read(&format!("client,key,f,arg,ret,call,return\n{rows}\n")).history;
    for text in texts {
        let Parsed { history, notes, .. } = read(text);
        assert_eq!(history.records, expected.records, "{text}");
        assert!(history.keys.iter().eq(expected.keys.iter()), "{text}");
        assert!(history.clients.iter().eq(expected.clients.iter()), "{text}");
        assert_eq!(notes, std::slice::from_ref(order), "{text}");
    }
}

#[test]
fn spellings_of_reads_and_writes_agree() {
    assert_spellings(
        "A,x,write,1,,0,0\nB,x,read,,1,0,0\nB,y,read,,0,0,0",
        &Note::ProgramOrder,
        &[
            "A: W(x)1\nB:        R(x)1  R(y)0\n",
            "A:w(x)1\rB:r(x)1r(y)0",
            "\u{feff}\r\n A :\tW ( x ) 1\r\n\r\nB\u{a0}: R (x) 1 R (y) 0 \r\n",
            "A: W(x,1); B: R(x,1), R(y,0).",
            "A: W(x)1. B: R(x)1. R(y)0.",
            "A: W(x:=1)\nB: R(x)=1\nB: R(y) -> 0",
            "A: write(x, 1) ok\nB: READ(x):1 -> read(y)→0",
            "A: x.write(1)\nB: x.read(1) y.read():0",
            "A: W(x)1 # first\u{2028}B: R(x)1 R(y)0",
            "A: Wx1\nB: Rx1 Ry0",
            "A: write x=1\nB: read x=1, read y=0",
            "A: WRITE x := 1 ok; B: Read x -> 1 -> read y returns 0",
            "A: writes 1 to x\nB: reads 1 from x reads 0 from y",
            "A: Wx=1\nB: Rx:1 Ry -> 0",
            "A: set x to 1\nB: r x 1 r y 0",
            "#Exercise 3\nProcess A: --W₁(x)1-----> // first\nProcess B: ── R2(x)1 ── R_2(y)0\nC:",
            "```text\nInitially: x = y = 0\nA: W(x)1\nB: R(x)1 R(y)0\n```",
        ],
    );
    assert_spellings(
        "A,,write,-1,,0,0\nA,,read,,,0,0",
        &Note::ProgramOrder,
        &["A: W(-1) R(⊥)", "A: W(−1) R()NIL"],
    );
    assert_spellings("A,x,write,true,,0,0", &Note::ProgramOrder, &["A: W(x)TRUE", "A: x.write(true)"]);
}

#[test]
fn spellings_of_other_operations_agree() {
    assert_spellings(
        "A,q,enqueue,a,,0,5\nA,q,dequeue,,a,6,7\nB,q,dequeue,,,1,",
        &Note::Intervals,
        &[
            "A: q.enq(a) @0-5 q.deq(a) @6-7\nB: q.deq() @1-?",
            "A: enq(q,a)[0,5] deq(q):a [6, 7]\nB: deq(q) [1,∞]",
            "A: enq q a @0-5 deq q a @6-7\nB: deq q @1-?",
            "A: E(q)a@0..5 D(q,'a')@[6,7]\nB: q.D() @ 1 - ?",
        ],
    );
    let untimed = |rows, text| assert_spellings(rows, &Note::ProgramOrder, &[text]);
    untimed("A,x,cas,\"[0,1]\",true,0,0\nA,x,cas,\"[0,2]\",false,0,0", "A: cas(x,0,1):true x.CAS(0,2) false");
    untimed("A,s,add,1,,0,0\nA,s,read,,\"[1,2]\",0,0", "A: s.add(1) s.read():{1, 2}");
    untimed("A,c,increment,1,,0,0\nA,c,increment,2,3,0,0", "A: inc(c) c.inc(2):3");
    untimed("A,q,dequeue,,,0,0", "A: q.deq():EmptyException");
    untimed("A,m,acquire,,,0,0\nA,m,release,,,0,0", "A: lock(m) m.unlock()");
}

#[test]
fn spellings_of_events_agree() {
    assert_spellings(
        "A,q,enqueue,x,,1,3\nB,q,dequeue,,x,2,4\nA,q,dequeue,,,5,6\nB,q,enqueue,y,,7,",
        &Note::EventOrder,
        &[
            "A q.enq(x)\nB q.deq()\nA q:void\nB q:x\nA q.deq()\nA q:empty()\nB q.enq(y)\n",
            "1. A q.enq(x)\n2. B q.deq()\n3. A q:void\n4. B x\n5. A q.deq()\n6. A q:empty()\n7. B q.enq(y)",
            "(1) q Enq(x) A\n(2) q Deq() B\n(3) q Ok() A\n(5) q Ok(x) B\n6) q Deq() A\n7: q Empty() A\n10 q Enq(y) B",
            "A: q.enq(x)\nB: q.deq()\nA: q: VOID\nB: x\nA: q.deq()\nA: q:null\nB: q.enq(y)",
            "q Enq(x) A\r\nq Deq( ) B\r\nq Ok( ) A\r\nq Ok(x) B\r\nq Deq() A\r\nq Empty() A\r\nq Enq(y) B",
            "⟨q.enq(x) A⟩ ⟨q.deq() B⟩ ⟨q:void A⟩ ⟨q:Ok(x) B⟩, <q.deq() A>; <q:EmptyException A> <q.enq(y) B>",
        ],
    );
}

#[test]
fn the_columns_of_bars_are_times() {
    assert_spellings(
        "C1,x,write,1,,5,13\nC1,x,write,2,,16,\nC2,x,read,,1,7,17\nC2,x,read,,2,17,25",
        &Note::Drawing,
        &[
            "C1: |--Wx1--|  |--Wx2---\nC2:   |---Rx1---|--Rx2--|",
            "\u{feff}C1: |-W(x)1-|  |-W(x)2... # lost\r\nC2:   |read x=1 | r x 2 |\r\n",
            "    |__wx1__|  |--wx2-->\r      |---rx1---|--rx2--|\rtime ------>",
            "C1  |-Wx=1--|  |--Wx2---\nC2    |---Rx1---|--Rx2--|",
            "C1: ├──Wx1──┤──├──Wx2──?\nC2:───├─R(x)→1──┼──Rx2──┤──▶",
        ],
    );
    assert_spellings(
        "C1,x,write,1,,1,9\nC2,x,read,,1,3,15",
        &Note::Drawing,
        &["[--Wx1--]\n  [ R(x) -> 1 ]", "<--Wx1-->\n  <--R(x)->1-->"],
    );
    assert_spellings("A,x,read,,,4,", &Note::Drawing, &["A: |--Rx---", "A: |--Rx?--", "A: |--R(x)--"]);
    // Tabs that move all lines alike leave no doubt.
    assert_spellings(
        "A,x,write,1,,9,15\nB,x,read,,0,16,22",
        &Note::Drawing,
        &["A:\t|-Wx1-|\t# first\nB:\t       |-Rx0-|"],
    );
}

#[test]
fn operations_on_several_registers_agree_with_json() {
    for (text, line) in [
        ("A: mw . a 1 b 2 @0-1", r#""f":"multi-write","arg":{"a":1,"b":2}"#),
        ("A: mr a=1 b=nil @0-1", r#""f":"multi-read","arg":["a","b"],"ret":[1,null]"#),
        (
            "A: txn . r:x:1 a:x:2, r:x:1,2 r:y:3 w:y:4 r:z @0-1",
            r#""f":"txn","arg":[["r","x",[1]],["append","x",2],["r","x",[1,2]],["r","y",3],["w","y",4],["r","z",null]],"ret":[[1],null,[1,2],3,null,null]"#,
        ),
        ("A: txn a:x:1 @0-1!", r#""f":"txn","arg":[["append","x",1]],"outcome":"fail""#),
    ] {
        let expected = read(&format!(r#"{{"client":"A",{line},"call":0,"return":1}}"#));
        assert_eq!(read(text).history.records, expected.history.records, "{text}");
    }
}

#[test]
fn registers_start_with_zero_unless_the_text_says_otherwise() {
    for (text, initial) in [
        ("P: R(x)0", Some(0.into())),
        ("P: cas(x,0,1):true", Some(0.into())),
        ("P: R(x)NIL W(x)0 R(x)0", None),
        ("initially x=5, y=5\nP: R(x)0 R(y)5", Some(5.into())),
        ("initially NIL\nP: R(x)0", Some(Value::Null)),
    ] {
        assert_eq!(read(text).initial_hint, initial, "{text}");
    }
}

const MISTAKES: [(&str, &str); 37] = [
    ("H: w1(x,1) r2(x,0)", "the same subscript"),
    ("init: W(x)0\nP1: W(x)1 R(x)0", "an initial value"),
    ("P1: W(x)1 R(x)0\nInit: W(x)0", "on the first line"),
    ("P1: W(x)1\nP_1: R(x)0", "one spelling of each process"),
    ("P1: W(x)1\nP2: R(X)1", "`x` and `X`, which differ only in case"),
    ("P1: W(x)a\nP2: R(x)A", "one spelling of each value"),
    ("P1: W(x)1\np1: R(x)1", "one spelling of each process"),
    ("A q.enq(x)\na q:void", "one spelling of each process"),
    ("T1: R(x) W(x)", "an object and a value"),
    ("P1: W(x)1 R(1)", "an object in every operation or in none"),
    ("P1: W(x)1 2", "an operation such as"),
    ("P1: W(x)1 Q(x)1", "an operation such as"),
    ("P1: W(x)1\n    R(x)1", "a process and a colon"),
    ("P1 W(x)1\nP2 R(x)1", "after a colon"),
    ("Exercise 3\nP1: W(x)1", "start a title or a comment with `#`"),
    ("C1: |--Wx1--|\nC2:\t\t|--Rx0--|", "found a tab"),
    ("C1: |--Wx1--|\nC2: Rx0 @1-2", "bars around every operation"),
    ("C1: |--Wx1--| Wx2", "a closing bar"),
    ("C1: |--Wx1 Wx2--|", "one operation between two bars"),
    ("C1: |--Wx1--|\n      |--Rx0--|", "a process and a colon"),
    ("C1: |--Rx1----", "never returns"),
    ("A: lock unlock", "a comma before the next operation"),
    ("A: read x", "an object and a value"),
    ("A: txn r:x w:x:1", "an interval for `txn`"),
    ("A: txn w:x:1 @0-1 txn r:X:1 @2-3", "one spelling"),
    ("2. A q.enq(x)\n1. A q:void", "an increasing number"),
    ("P1: W(x)1 @0-1 R(x)1", "an interval on every operation or on none"),
    ("P1: W(x)1 @5-6 R(x)0 @1-2", "from left to right"),
    ("P1: W(x)1 @5-2", "no earlier than the call"),
    ("P1: R(x)1 @5-?", "never returns"),
    ("A: q.enq(x)\nB: q.deq()", "the result of `dequeue`"),
    ("A q.enq(x)\nA p:void", "the object that was invoked"),
    ("A q.enq(x)\nA q:full", "`void` or `ok`"),
    ("A q.enq(x)\nB q.enq(y)", "at least one response"),
    ("initially x=1, y=2\nP: R(x)1", "one initial value for all objects"),
    ("initially x=1\nP: R(y)1", "an object with an initial value"),
    ("r1[x] w2[x] c1 c2", "not schedules"),
];

#[test]
fn ambiguities_and_mistakes_are_named() {
    let unicode =
        [("P1: W(x)1\nP₁: R(x)0", "one spelling of each process"), ("P: W(x)₁ R(x)1", "plain digits")];
    for (text, expected) in MISTAKES.into_iter().chain(unicode) {
        let error = parse(text.as_bytes(), None).expect_err(text).to_string();
        assert!(error.contains(expected), "{text}\n{error}");
    }
}

#[test]
fn any_edit_gives_a_valid_history_or_an_error() {
    let mut accepted = 0;
    let mut replacements =
        ["", " ", "\n", ":", "(", ")", "é", "-", "@", "\"", "{", "0", ".", "#", "|"].iter().cycle();
    for (text, _) in MISTAKES {
        for (at, replacement) in (0..text.len()).zip(&mut replacements) {
            let edited = [&text[..at], replacement, &text[at + 1..]].concat();
            if let Ok(parsed) = parse(edited.as_bytes(), None) {
                assert_eq!(parsed.history.validate(), Ok(()), "{edited}");
                accepted += 1;
            }
        }
    }
    assert!(accepted > 10, "{accepted}");
}

#[test]
fn a_table_with_bars_is_not_a_drawing() {
    assert_eq!(read("client|f|arg|call|return\nA|write|1|0|1\n").format_name(), "table");
}

#[test]
fn a_title_that_mentions_an_operation_does_not_hide_a_table() {
    assert_eq!(read("Test: write(x)\nclient,f,arg,call,return\n0,write,1,0,1\n").format_name(), "table");
}
