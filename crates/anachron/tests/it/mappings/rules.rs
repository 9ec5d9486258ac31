//! The rules of a mapping, its errors, and the mapping that is printed.

use anachron::check::{Error, Verdict};

use super::{check_table, checker, verdict};
use crate::results::examples::{TWINS, text, twins};

#[test]
fn every_rule_decides_a_verdict() {
    assert!(check_table(include_str!("rules.txt")).len() > 10);
}

#[test]
fn printed_mappings_keep_the_verdicts_on_conditions_and_results() {
    for line in TWINS.lines() {
        let (names, template) = line.split_once(": ").unwrap_or(("", line));
        let verdicts = twins(template).map(|operations| verdict(names, &text(&operations)));
        assert_eq!(verdicts, [Verdict::Pass, Verdict::Violation], "{line}");
    }
}

#[test]
fn the_printed_mapping_states_what_was_inferred() {
    let text = r#"{"worker":0,"input":{"op":"Set","key":"a","value":1},"status":"ok","start":0,"end":1,"lane":3}
{"worker":0,"input":{"op":"get","key":"b"},"output":{"value":0,"found":false},"status":"ok","start":2,"end":3,"lane":4}"#;
    let expected = "\
# Inferred
client = worker
key = input.key
call = start
return = end
f = input.op
write.arg = input.value
outcome = status
write = Set
read.ret = output.value
read.ret = null if output.found is false
read = get

# Not checked
ignore = lane
";
    assert_eq!(checker("").infer_mapping(text.as_bytes()).unwrap(), expected);
}

#[test]
fn errors_point_into_the_original_file() {
    let text = "{\"c\":[\"put\",1],\"t\":[0,1]}\n{\"c\":[\"put\",2],\"t\":[\"soon\",3]}\n";
    let checker = checker("f = c[0], arg = c[1], call = t[0], return = t[1]");
    let Err(Error::Parse(error)) = checker.check_str(text) else { panic!("the time is invalid") };
    assert_eq!((error.line, error.column, &*error.found), (2, 21, "`\"soon\"`"));
}

#[test]
fn a_rule_that_matches_nothing_is_named_with_its_line() {
    let text = r#"{"op":"get","path":"/a","answer_value":null,"start":0,"end":1}"#;
    let error = checker("key = path\nread.ret = anwser_value\n").check_str(text).unwrap_err().to_string();
    assert!(
        error.contains("on line 2 of the mapping") && error.contains("did you mean `answer_value`?"),
        "{error}"
    );
    let misspelled = checker("read.ret = anwser_value or null");
    assert!(misspelled.infer_mapping(text.as_bytes()).is_err());
    let error = misspelled.strict(true).check_str(text).unwrap_err().to_string();
    assert!(error.contains("did you mean `answer_value`?"), "{error}");
    let report = checker("key = pth, ret = answer_value").check_str(text).unwrap();
    assert!(report.notes().iter().any(|note| note.contains("did you mean `path`?")), "{report}");
}

#[test]
fn the_fields_beside_the_operations_are_accounted_for() {
    let text = r#"{"initial":5,"ops":[{"f":"read","ret":5,"call":0,"return":1}],"meta":{"a":1}}"#;
    for mapping in ["", "operations = ops", "read.ret = ret"] {
        let mut ignored = checker(mapping).check_str(text).unwrap().undeclared_fields().to_vec();
        ignored.sort();
        assert_eq!(ignored, ["$.initial", "$.meta"], "{mapping}");
        assert_eq!(verdict(mapping, text), Verdict::Violation);
    }
}
