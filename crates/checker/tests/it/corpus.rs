//! Tests on recorded histories with known verdicts.

use std::path::{Path, PathBuf};

use anachron_checker::explain::{AnomalyKind, Subject, explain};
use anachron_checker::{Budget, CheckOptions, Model, Start, VerdictKind, check, combine, partition, proof};
use anachron_formats::parse;

use crate::notation::shared_dir;

fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).unwrap_or_else(|error| panic!("{}: {error}", dir.display()));
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension != "csv"));
    files.sort();
    assert!(!files.is_empty(), "{} contains no histories", dir.display());
    files
}

/// Checks a file and verifies the certificates. The budget counts configurations rather than time, so an
/// inefficient algorithm fails the test however fast the machine is.
fn check_file(file: &Path, model: Model) -> VerdictKind {
    let bytes = std::fs::read(file).expect("a readable file");
    let parsed = parse(&bytes, None).unwrap_or_else(|error| panic!("{}: {error:?}", file.display()));
    let initial = parsed.initial_hint.unwrap_or(model.default_initial());
    let options = CheckOptions::new(model).initial(initial);
    let subhistories = partition(&parsed.history, &options).expect("supported operations");
    let mut budget = Budget::default().configurations(50_000);
    let verdict = combine(subhistories.iter().map(|subhistory| subhistory.check(&mut budget)).collect());
    for result in &verdict.parts {
        if let Err(flaw) = proof::verify(&parsed.history, &options, result) {
            panic!("{}: {flaw}: {result:?}", file.display());
        }
    }
    let size = verdict.violation().map_or(0, |(_, counterexample)| counterexample.operations.len());
    let name = file.file_name().expect("a name").to_string_lossy();
    let configurations = verdict.configurations();
    println!("{name}: {}, {configurations} configurations, counterexample of size {size}", verdict.kind());
    verdict.kind()
}

#[test]
fn jepsen_etcd() {
    let Some(shared) = shared_dir() else { return };
    let dir = shared.join("corpus/jepsen-etcd");
    let verdicts = std::fs::read_to_string(dir.join("verdicts.csv")).expect("the verdicts");
    let mut checked = 0;
    for line in verdicts.lines().skip(1) {
        let (file, verdict) = line.split_once(',').expect("file,verdict");
        assert_eq!(check_file(&dir.join(file), Model::CasRegister).name(), verdict, "{file}");
        checked += 1;
    }
    assert!(checked >= 20);
}

#[test]
fn porcupine_key_value() {
    let Some(shared) = shared_dir() else { return };
    for file in files(&shared.join("corpus/porcupine-kv")) {
        let bad = file.to_string_lossy().ends_with("-bad.txt");
        assert_eq!(
            check_file(&file, Model::KeyValue) == VerdictKind::NotLinearizable,
            bad,
            "{}",
            file.display()
        );
    }
}

#[test]
fn knossos_registers_and_mutex() {
    let Some(shared) = shared_dir() else { return };
    for (dir, model, expected) in [
        ("cas-register/good", Model::CasRegister, VerdictKind::Linearizable),
        ("cas-register/bad", Model::CasRegister, VerdictKind::NotLinearizable),
        ("mutex/bad", Model::Mutex, VerdictKind::NotLinearizable),
    ] {
        for file in files(&shared.join("corpus/knossos").join(dir)) {
            assert_eq!(check_file(&file, model), expected, "{}", file.display());
        }
    }
}

/// At its first violation, this lock has 131 grants and 129 possible releases. No interval that ends there
/// shows the violation with fewer operations, so the counterexample is large, and the explanation counts the
/// operations instead of listing them.
#[test]
fn large_lock_violation_is_explained_by_counting() {
    let Some(shared) = shared_dir() else { return };
    let bytes = std::fs::read(shared.join("corpus/knossos/mutex/bad/etcd.edn")).expect("a readable file");
    let parsed = parse(&bytes, None).expect("a history");
    let options = CheckOptions::new(Model::Mutex);
    let verdict = check(&parsed.history, &options).expect("supported operations");
    let (result, counterexample) = verdict.violation().expect("it is not linearizable");
    assert_eq!((counterexample.operations.len(), counterexample.start), (131 + 129, Start::Any));
    assert_eq!(proof::verify(&parsed.history, &options, result), Ok(()));
    let subject = Subject::new(&parsed.history, result.key, options.model, options.initial.clone());
    let explanation = explain(&subject, counterexample).expect("an explanation");
    println!("{explanation}");
    assert_eq!(explanation.kind, AnomalyKind::TwoHolders);
    assert_eq!(explanation.sentences.len(), 3);
    assert!(explanation.holds(&subject));
}
