//! Writes JUnit XML reports for CI systems.
//!
//! ```
//! use anachron_report::junit::{Case, Outcome, Suite, document};
//!
//! let case = Case { name: "raft".into(), file: "a.json".into(), outcome: Outcome::Passed };
//! let xml = document("scenarios", &[Suite { name: "a".into(), cases: vec![case] }]);
//! assert!(xml.contains("<testcase name=\"raft\" classname=\"a\" time=\"0\"/>"));
//! ```
//!
//! The format has no standard. The strictest definition in use is the schema of the Jenkins xUnit plugin
//! (`junit-10.xsd`), which rejects unknown attributes. GitLab and other systems accept whatever that schema
//! allows.
//!
//! Every duration is zero: cases share threads, so the time of a single case is meaningless, but some viewers require one.

use crate::xml::Document;
use crate::{Style, text};

const ZERO_TIME: (&str, &str) = ("time", "0");

/// A group of test cases.
#[derive(Clone, Debug)]
pub struct Suite {
    /// The suite's name.
    pub name: String,
    /// The cases.
    pub cases: Vec<Case>,
}

/// A test case.
#[derive(Clone, Debug)]
pub struct Case {
    /// The case's name, which is unique within its suite.
    pub name: String,
    /// The file that defines the expectation, or an empty string if there is none. A suite reports the file of its first case.
    pub file: String,
    /// The result.
    pub outcome: Outcome,
}

/// The result of a test case.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// The expectation was met.
    Passed,
    /// The expectation was not met. Holds a one-line message and the details.
    Failed(String, String),
    /// There was no result to compare. Holds a one-line message and the details.
    Error(String, String),
    /// The case did not run to completion, for the given reason.
    Skipped(String),
}

impl Outcome {
    /// Returns the name of the XML element that reports this outcome, if any.
    fn element(&self) -> Option<&'static str> {
        match self {
            Self::Passed => None,
            Self::Failed(..) => Some("failure"),
            Self::Error(..) => Some("error"),
            Self::Skipped(_) => Some("skipped"),
        }
    }
}

/// Returns a JUnit XML document with the given suites.
pub fn document(name: &str, suites: &[Suite]) -> String {
    document_with_outputs(name, suites, &[])
}

/// Like [`document`], with the standard output of each case, in the order of the suites. An empty one is omitted.
pub(crate) fn document_with_outputs(name: &str, suites: &[Suite], outputs: &[String]) -> String {
    let mut xml = Document::new(2);
    let all: Vec<&Case> = suites.iter().flat_map(|suite| &suite.cases).collect();
    // The schema allows `skipped` on `testsuite`, but not on `testsuites`.
    begin_group(&mut xml, "testsuites", name, "", &counts(&all)[..3]);
    let mut outputs = outputs.iter();
    for Suite { name, cases } in suites {
        let file = cases.first().map_or("", |case| &case.file);
        begin_group(&mut xml, "testsuite", name, file, &counts(&Vec::from_iter(cases)));
        for case in cases {
            write_case(&mut xml, name, case, outputs.next().map_or("", String::as_str));
        }
        xml.end("testsuite");
    }
    xml.end("testsuites");
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}", xml.finish())
}

/// Opens an element that contains suites or cases. An empty `file` is omitted.
fn begin_group(xml: &mut Document, element: &str, name: &str, file: &str, counts: &[(&str, String)]) {
    let [name, file] = [name, file].map(escape_controls);
    let mut attributes = vec![("name", &*name)];
    attributes.extend((!file.is_empty()).then_some(("file", &*file)));
    attributes.extend(counts.iter().map(|(attribute, number)| (*attribute, &**number)));
    attributes.push(ZERO_TIME);
    xml.begin(element, &attributes);
}

fn write_case(xml: &mut Document, suite: &str, case: &Case, output: &str) {
    let [name, suite] = [&*case.name, suite].map(escape_controls);
    // Jenkins takes what follows the last dot for the class, which would be `jsonl` for every history.
    let class = suite.replace('.', "_");
    let attributes = [("name", &*name), ("classname", &*class), ZERO_TIME];
    let element = case.outcome.element().unwrap_or_default();
    if element.is_empty() && output.is_empty() {
        return xml.empty("testcase", &attributes);
    }
    xml.begin("testcase", &attributes);
    match &case.outcome {
        Outcome::Failed(message, detail) | Outcome::Error(message, detail) => {
            xml.text(element, &[("message", &escape_controls(message))], &escape_lines(detail));
        }
        Outcome::Skipped(reason) => xml.empty(element, &[("message", &escape_controls(reason))]),
        Outcome::Passed => {}
    }
    if !output.is_empty() {
        xml.text("system-out", &[], &escape_lines(output));
    }
    xml.end("testcase");
}

/// Returns the count attributes: the total, and the number of cases with each outcome other than a pass.
fn counts(cases: &[&Case]) -> [(&'static str, String); 4] {
    let count_of = |element: &str| {
        cases.iter().filter(|case| case.outcome.element() == Some(element)).count().to_string()
    };
    [
        ("tests", cases.len().to_string()),
        ("failures", count_of("failure")),
        ("errors", count_of("error")),
        ("skipped", count_of("skipped")),
    ]
}

/// Escapes control characters as for a terminal, because XML 1.0 cannot represent most of them.
fn escape_controls(content: &str) -> String {
    text::sanitize(content, Style::default())
}

fn escape_lines(content: &str) -> String {
    content.lines().map(escape_controls).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_every_outcome_and_escapes_markup() {
        let case = |name: &str, outcome| Case { name: name.to_owned(), file: "s.json".to_owned(), outcome };
        let cases = vec![
            case("fine", Outcome::Passed),
            case("<&\"'>\u{1}", Outcome::Failed("expected a < b".into(), "line 1\nline 2 ]]> &".into())),
            case("open", Outcome::Error("undecided".into(), "why".into())),
            case("late", Outcome::Skipped("interrupted".into())),
        ];
        let xml = document("all", &[Suite { name: "s".into(), cases }]);
        let expected = r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="all" tests="4" failures="1" errors="1" time="0">
  <testsuite name="s" file="s.json" tests="4" failures="1" errors="1" skipped="1" time="0">
    <testcase name="fine" classname="s" time="0"/>
    <testcase name="&lt;&amp;&quot;&apos;&gt;\u{1}" classname="s" time="0">
      <failure message="expected a &lt; b">line 1
line 2 ]]&gt; &amp;</failure>
    </testcase>
    <testcase name="open" classname="s" time="0">
      <error message="undecided">why</error>
    </testcase>
    <testcase name="late" classname="s" time="0">
      <skipped message="interrupted"/>
    </testcase>
  </testsuite>
</testsuites>
"#;
        assert_eq!(xml, expected);
        assert_eq!(schema_errors(&xml), [""; 0]);
        assert_eq!(
            schema_errors("<testcase file='a'/>"),
            ["testcase: file", "testcase: no name", "testcase: invalid parent"]
        );
    }

    /// The relevant part of the Jenkins schema: each element with its allowed attributes (`!` marks required
    /// ones) and children.
    const SCHEMA: [(&str, &str, &str); 6] = [
        ("testsuites", "name time tests failures errors", "testsuite"),
        (
            "testsuite",
            "name! tests! failures! errors! skipped file time timestamp hostname id package",
            "testcase properties",
        ),
        ("testcase", "name! classname time group", "skipped error failure system-out system-err"),
        ("failure", "type message", ""),
        ("error", "type message", ""),
        ("skipped", "type message", ""),
    ];

    /// Returns all violations of the schema in a document.
    fn schema_errors(xml: &str) -> Vec<String> {
        use quick_xml::events::Event;
        let mut reader = quick_xml::Reader::from_str(xml);
        reader.config_mut().expand_empty_elements = true;
        let (mut stack, mut errors): (Vec<usize>, Vec<String>) = (Vec::new(), Vec::new());
        loop {
            match reader.read_event().expect("well-formed") {
                Event::Start(element) => {
                    let name = element.name().as_ref().to_owned();
                    let rule =
                        SCHEMA.iter().position(|rule| rule.0 == name).unwrap_or_else(|| panic!("{name}"));
                    let attributes: Vec<String> = element
                        .attributes()
                        .map(|attribute| attribute.expect("an attribute").key.as_ref().to_owned())
                        .collect();
                    let known = || SCHEMA[rule].1.split(' ');
                    let unknown = attributes
                        .iter()
                        .filter(|attribute| known().all(|known| known.trim_end_matches('!') != **attribute));
                    errors.extend(unknown.map(|attribute| format!("{name}: {attribute}")));
                    let required = known().filter_map(|known| known.strip_suffix('!'));
                    let missing =
                        required.filter(|required| attributes.iter().all(|attribute| attribute != required));
                    errors.extend(missing.map(|missing| format!("{name}: no {missing}")));
                    let has_valid_parent = match stack.last() {
                        Some(&parent) => SCHEMA[parent].2.split(' ').any(|child| child == name),
                        None => name.starts_with("testsuite"),
                    };
                    if !has_valid_parent {
                        errors.push(format!("{name}: invalid parent"));
                    }
                    stack.push(rule);
                }
                Event::End(_) => drop(stack.pop()),
                Event::Eof => return errors,
                _ => {}
            }
        }
    }
}
