//! Tests on recorded histories in `../shared/corpus`. Every file must parse and match an independent count of
//! its operations. A truncated or corrupted file must give an error or a valid history.
//!
//! The third-party test data in `../shared` consists of:
//!
//! - `corpus/jepsen-etcd/` and `corpus/porcupine-kv/`: recordings of etcd under Jepsen (Horn and
//!   Kroening 2015) and of key-value stores, with verdicts. From Porcupine's test data (MIT).
//! - `corpus/knossos/`: recordings of MongoDB, RethinkDB and etcd's lock, with verdicts. From Knossos's test
//!   data (EPL).
//! - `transactions/`: transactions and the isolation levels that they satisfy. From Elle's tests and two
//!   public recordings, which its README names.

use std::path::PathBuf;

use anachron_formats::{FailedCas, Format, ReadOptions, parse, parse_with};
use anachron_history::History;
use anachron_vocabulary::{Outcome, Reply, Value};

struct File {
    name: String,
    bytes: Vec<u8>,
}

/// Loads the histories in the given corpus directories. Reports a skip and returns none if the corpus is
/// absent.
fn corpus(dirs: &[&str]) -> Vec<File> {
    let Some(shared) = test_support::shared_dir() else { return Vec::new() };
    let mut paths: Vec<PathBuf> = dirs
        .iter()
        .flat_map(|dir| {
            let dir = shared.join("corpus").join(dir);
            std::fs::read_dir(&dir).unwrap_or_else(|error| panic!("{}: {error}", dir.display()))
        })
        .map(|entry| entry.expect("a readable directory").path())
        .filter(|path| path.extension().is_some_and(|extension| extension != "csv"))
        .collect();
    paths.sort();
    assert!(paths.len() >= dirs.len(), "too few files in {dirs:?}");
    let read = |path: PathBuf| File {
        bytes: std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display())),
        name: path.display().to_string(),
    };
    paths.into_iter().map(read).collect()
}

const LOG: &[&str] = &["jepsen-etcd"];
const KEY_VALUE: &[&str] = &["porcupine-kv"];
const KNOSSOS: &[&str] = &["knossos/cas-register/good", "knossos/cas-register/bad", "knossos/mutex/bad"];

fn history(file: &File, format: Format) -> History {
    let parsed = parse(&file.bytes, None).unwrap_or_else(|error| panic!("{}: {error}", file.name));
    assert_eq!(parsed.format, format, "{}", file.name);
    assert_eq!(parsed.history.validate(), Ok(()), "{}", file.name);
    parsed.history
}

/// Returns the numbers of all, ok, failed and unknown operations.
fn counts(history: &History) -> [usize; 4] {
    let count = |predicate: fn(&Outcome) -> bool| {
        history.records.iter().filter(|record| predicate(&record.outcome)).count()
    };
    [
        history.records.len(),
        count(|outcome| matches!(outcome, Outcome::Ok(_))),
        count(|outcome| matches!(outcome, Outcome::Failed)),
        count(|outcome| matches!(outcome, Outcome::Unknown)),
    ]
}

#[test]
fn logs_have_as_many_operations_as_invocations() {
    let mut total = [0; 4];
    for file in corpus(LOG) {
        let text = String::from_utf8(file.bytes.clone()).expect("the file is UTF-8");
        let count_lines = |tokens: &[&str]| {
            text.lines()
                .filter(|line| {
                    let words: Vec<&str> = line.split_whitespace().collect();
                    tokens.iter().all(|token| words.contains(token))
                })
                .count()
        };
        let failed_cas = count_lines(&[":fail", ":cas"]);
        let (called, ok, failed) =
            (count_lines(&[":invoke"]), count_lines(&[":ok"]), count_lines(&[":fail"]));
        let counted = counts(&history(&file, Format::JepsenLog));
        assert_eq!(counted, [called, ok, failed, called - ok - failed], "{}", file.name);
        let mut options = ReadOptions::default();
        options.failed_cas = FailedCas::Observed;
        let observed = parse_with(&file.bytes, &options).expect("a history").history;
        let observed = observed.records.iter().filter(|r| r.outcome == Outcome::Ok(Reply::Answer(false)));
        assert_eq!(observed.count(), failed_cas, "{}", file.name);
        total.iter_mut().zip(counted).for_each(|(total, count)| *total += count);
    }
    println!("logs: {total:?} operations, ok, failed, unknown");
}

#[test]
fn edn_files_have_as_many_operations_as_invocations() {
    for file in corpus(KNOSSOS).into_iter().chain(corpus(KEY_VALUE)) {
        let text = String::from_utf8(file.bytes.clone()).expect("the file is UTF-8");
        // Nemesis events in these files are all `:info`, so they do not affect the counts.
        let count = |kind: &str| text.matches(&format!(":type {kind}")).count();
        let (called, ok, failed) = (count(":invoke"), count(":ok"), count(":fail"));
        let counted = counts(&history(&file, Format::Edn));
        assert_eq!(counted, [called, ok, failed, called - ok - failed], "{}", file.name);
        assert!(called > 0, "{}", file.name);
    }
}

#[test]
fn only_key_value_data_starts_as_the_empty_string() {
    for file in corpus(KEY_VALUE) {
        let parsed = parse(&file.bytes, None).expect("a history");
        assert_eq!(parsed.initial_hint, Some(Value::from("")), "{}", file.name);
        assert!(parsed.history.keys.len() > 1, "{}", file.name);
    }
    for file in corpus(KNOSSOS).into_iter().chain(corpus(LOG)) {
        assert_eq!(parse(&file.bytes, None).expect("a history").initial_hint, None, "{}", file.name);
    }
}

mod slow {
    use super::*;

    /// A truncated file gives an error or a prefix of the same history. An unclosed collection is always
    /// reported.
    #[test]
    fn truncated_file_gives_error_or_prefix() {
        let (mut errors, mut prefixes) = (0, 0);
        for file in corpus(LOG).into_iter().chain(corpus(KNOSSOS)).chain(corpus(KEY_VALUE)) {
            let complete = parse(&file.bytes, None).expect("a history");
            let trimmed = file.bytes.trim_ascii_end().len();
            let first = file.bytes.iter().find(|byte| !byte.is_ascii_whitespace());
            let in_brackets = complete.format == Format::Edn && first != Some(&b'{');
            for end in (0..file.bytes.len()).step_by(97) {
                match parse(&file.bytes[..end], Some(complete.format)) {
                    Err(_) => errors += 1,
                    Ok(prefix) => {
                        prefixes += 1;
                        assert!(
                            !in_brackets || end >= trimmed || !prefix.notes.is_empty(),
                            "{} cut at {end}",
                            file.name
                        );
                        assert_eq!(prefix.history.validate(), Ok(()));
                        let records = &prefix.history.records;
                        assert!(records.len() <= complete.history.records.len());
                        for (truncated, full) in records.iter().zip(&complete.history.records) {
                            assert_eq!(
                                (truncated.client, truncated.key, truncated.call),
                                (full.client, full.key, full.call)
                            );
                            assert_eq!(truncated.operation, full.operation, "{} cut at {end}", file.name);
                            assert!(
                                truncated.outcome == full.outcome || truncated.outcome == Outcome::Unknown
                            );
                        }
                    }
                }
            }
        }
        println!("{errors} errors, {prefixes} prefixes");
    }

    /// After flipping bits, replacing bytes or deleting ranges, a file gives a valid history or an error with a
    /// valid location.
    #[test]
    fn corrupted_file_gives_history_or_located_error() {
        let mut rng_state = 42_u64;
        let mut random_below = |bound: usize| {
            rng_state =
                rng_state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            usize::try_from(rng_state >> 33).expect("31 bits fit in usize") % bound
        };
        for file in corpus(LOG).into_iter().chain(corpus(KNOSSOS)).chain(corpus(KEY_VALUE)) {
            let format = parse(&file.bytes, None).expect("a history").format;
            for round in 0..60 {
                let mut bytes = file.bytes.clone();
                for _ in 0..=random_below(3) {
                    let at = random_below(bytes.len());
                    match round % 3 {
                        0 => bytes[at] ^= 1 << random_below(8),
                        1 => bytes[at] = b"{}[]()\"\\#;:, \n\t\0_0-/"[random_below(20)],
                        _ => {
                            let end = (at + random_below(200)).min(bytes.len() - 1);
                            bytes.drain(at..end);
                        }
                    }
                }
                for format in [None, Some(format)] {
                    match parse(&bytes, format) {
                        Ok(parsed) => assert_eq!(parsed.history.validate(), Ok(())),
                        Err(error) => {
                            let lines = bytes.split(|&byte| byte == b'\n').count();
                            assert!((1..=lines).contains(&error.line), "{error}");
                            assert!(
                                error.caret <= error.excerpt.chars().count() && error.column >= 1,
                                "{error}"
                            );
                            assert!(
                                !error.to_string().contains('\n') && error.to_string().len() < 1_000,
                                "{error}"
                            );
                        }
                    }
                }
            }
        }
    }
}
