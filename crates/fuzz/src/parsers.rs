//! Fuzz targets for the parsers, which must return a result or a printable error for any input.
//!
//! A parsed history must be valid and survive a round trip. The streaming parser must agree with the file
//! parser, and the checker must handle any parsed history.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_checker::explain::{Subject, explain};
use anachron_checker::proof::{Flaw, verify_counterexample, verify_linearization};
use anachron_checker::{Budget, CheckOptions, Model, Verdict, VerdictKind, check_within};
use anachron_experiment::Experiment;
use anachron_experiment::check::Limits;
use anachron_formats::{Format, LineReader, ParseError, ParsedLine, parse, write_json_lines};
use anachron_history::{History, Record};
use anachron_report::certificate::Certificate;
use anachron_scenario::Scenario;
use anachron_vocabulary::{Operation, Outcome};

pub(crate) fn json_lines(bytes: &[u8]) {
    parse_and_validate(bytes, Some(Format::JsonLines));
}

pub(crate) fn jepsen_log(bytes: &[u8]) {
    parse_and_validate(bytes, Some(Format::JepsenLog));
}

pub(crate) fn edn(bytes: &[u8]) {
    parse_and_validate(bytes, Some(Format::Edn));
}

/// Parses with format detection, then checks the history against every model that supports its operations.
pub(crate) fn any_format(bytes: &[u8]) {
    if let Some(history) = parse_and_validate(bytes, None) {
        for model in Model::ALL {
            check_and_verify(&history, model);
        }
    }
}

/// Parses a history and asserts that it is valid and round-trips, or that the error is well formed. Returns
/// the history if it parses.
fn parse_and_validate(bytes: &[u8], format: Option<Format>) -> Option<History> {
    match parse(bytes, format) {
        Err(error) => {
            assert_printable(&error, bytes);
            None
        }
        Ok(parsed) => {
            assert_eq!(parsed.history.validate(), Ok(()));
            let mut serialized = Vec::new();
            write_json_lines(&parsed.history, &mut serialized).expect("writing to a Vec cannot fail");
            if !parsed.history.records.is_empty() {
                let reparsed = parse(&serialized, Some(Format::JsonLines))
                    .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&serialized)));
                assert!(
                    named_operations(&reparsed.history).eq(named_operations(&parsed.history)),
                    "the history round-trips"
                );
            }
            Some(parsed.history)
        }
    }
}

/// Returns the operations with their client and object names resolved.
fn named_operations(
    history: &History,
) -> impl Iterator<Item = (&str, &str, &Operation, i64, Option<i64>, &Outcome)> {
    history.records.iter().map(|record| {
        let Record { client, key, operation, call, end, outcome } = record;
        let (client, key) = (history.client_name(*client), history.key_name(*key));
        (client, key, operation, call.0, end.map(|end| end.0), outcome)
    })
}

/// Asserts that an error points into the input, fits on a screen and has no control characters in its
/// excerpt.
fn assert_printable(error: &ParseError, bytes: &[u8]) {
    let lines = bytes.split(|&byte| byte == b'\n').count();
    assert!((1..=lines).contains(&error.line), "{error}: {lines} lines");
    assert!(error.column >= 1 && error.column <= bytes.len() + 1, "{error}");
    assert!(error.caret <= error.excerpt.chars().count(), "{error:?}");
    assert!(error.to_string().len() < 2_000, "{error}");
    assert!(!error.excerpt.contains(char::is_control), "{error:?}");
}

/// Checks a history with a small budget and verifies the evidence for the verdict.
fn check_and_verify(history: &History, model: Model) {
    let options = CheckOptions::new(model);
    let mut budget = Budget::default().configurations(2_000).memory(1 << 24);
    let Ok(verdict) = check_within(history, &options, &mut budget) else { return };
    for result in &verdict.parts {
        match &result.verdict {
            Verdict::Linearizable(order) => {
                assert_eq!(verify_linearization(history, &options, result.key, order), Ok(()), "{model}");
            }
            Verdict::NotLinearizable(counterexample) => {
                let verified = verify_counterexample(history, &options, result.key, counterexample);
                assert!(matches!(verified, Ok(()) | Err(Flaw::TooBig)), "{model}: {verified:?}");
                if counterexample.operations.len() <= 8 {
                    let subject = Subject::new(history, result.key, model, options.initial.clone());
                    let explanation =
                        explain(&subject, counterexample).expect("every violation has an explanation");
                    assert!(explanation.holds(&subject), "{explanation}");
                }
            }
            Verdict::Undecided(_) => {}
        }
    }
}

/// Parses the input line by line and as a file. If both parsers accept it, they must return the same
/// operations.
pub(crate) fn stream(bytes: &[u8]) {
    let mut reader = LineReader::default();
    let mut lines = Some(Vec::new());
    for line in bytes.split(|&byte| byte == b'\n') {
        match reader.read(line) {
            Ok(parsed_line) => lines.iter_mut().for_each(|lines| lines.push(parsed_line.clone())),
            Err(error) => {
                assert_eq!(error.line as u64, reader.lines());
                assert!(error.to_string().len() < 2_000, "{error}");
                lines = None;
                break;
            }
        }
    }
    let (Some(lines), Ok(parsed)) = (lines, parse(bytes, Some(Format::JsonLines))) else { return };
    let mut streamed: Vec<(&Operation, i64, Option<i64>, &Outcome)> = Vec::new();
    let mut index_by_id = std::collections::BTreeMap::new();
    for parsed_line in &lines {
        match parsed_line {
            ParsedLine::Nothing => {}
            ParsedLine::Operation { operation, call, end, outcome, .. } => {
                streamed.push((operation, *call, *end, outcome));
            }
            ParsedLine::Called { mark, operation, call, .. } => {
                index_by_id.insert(*mark, streamed.len());
                streamed.push((operation, *call, None, &Outcome::Unknown));
            }
            ParsedLine::Ended { mark, end, outcome, .. } => {
                let pending = &mut streamed[index_by_id[mark]];
                (pending.2, pending.3) = (*end, outcome);
            }
        }
    }
    let records = parsed.history.records.iter();
    let from_file: Vec<_> = records
        .map(|record| (&record.operation, record.call.0, record.end.map(|end| end.0), &record.outcome))
        .collect();
    assert_eq!(streamed, from_file, "the stream and file parsers agree");
}

/// The step limit of each run, which is enough to exercise clients, faults and restarts.
const STEP_LIMIT: u64 = 2_000;

/// Parses and resolves a scenario, and runs the first steps of each variant.
pub(crate) fn scenario(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    match Scenario::parse(text) {
        Ok(scenario) => {
            for variant in &scenario.variants {
                match Experiment::new(&scenario, variant) {
                    Ok(mut experiment) => {
                        experiment.world.step_limit = STEP_LIMIT;
                        let limits = Limits { time: None, memory: 1 << 26, threads: NonZeroUsize::MIN };
                        experiment.run(1, limits, &AtomicBool::new(false));
                    }
                    Err(error) => assert!(!error.to_string().is_empty()),
                }
            }
        }
        Err(errors) => {
            let lines = text.lines().count().max(1);
            for error in errors.iter() {
                assert!((1..=lines + 1).contains(&error.line), "{error}");
                assert!(error.column >= 1, "{error}");
            }
            assert!(!errors.to_string().is_empty());
        }
    }
}

/// Splits the input at a blank line into a history and a certificate. If the certificate verifies, its
/// verdict must be correct.
pub(crate) fn certificate(bytes: &[u8]) {
    let Some(separator) = bytes.windows(2).position(|pair| pair == b"\n\n") else { return };
    let (history, certificate) = (&bytes[..separator], &bytes[separator + 2..]);
    let Ok(claimed) = Certificate::read(certificate) else { return };
    let mut serialized = Vec::new();
    claimed.write(&mut serialized).expect("writing to a Vec cannot fail");
    assert_eq!(Certificate::read(&serialized).as_ref(), Ok(&claimed), "the certificate round-trips");
    let Ok(parsed) = parse(history, Some(Format::JsonLines)) else { return };
    let Ok(summary) = claimed.verify_partial(&parsed.history) else { return };
    if summary.open.is_some() {
        return;
    }
    let mut budget = Budget::default().configurations(100_000);
    let verdict =
        check_within(&parsed.history, claimed.options(), &mut budget).expect("the certificate was verified");
    if verdict.kind() != VerdictKind::Undecided {
        assert_eq!(verdict.kind(), claimed.verdict());
    }
}
