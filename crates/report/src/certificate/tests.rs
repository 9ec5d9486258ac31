//! Tests that certificates prove their verdicts and that tampering cannot prove a wrong one.

use anachron_checker::testing::{
    Shape, TestRng, has_small_counterexamples, initial, inject_duplicate, inject_false_failure,
    inject_violation, linearizable, random_history,
};
use anachron_checker::{Budget, check, check_within};
use anachron_vocabulary::Key;

use super::*;

fn serialize(certificate: &Certificate) -> Vec<u8> {
    let mut bytes = Vec::new();
    certificate.write(&mut bytes).expect("writing to a Vec cannot fail");
    bytes
}

fn random_checked_history(model: Model, rng: &mut TestRng) -> (History, CheckOptions, HistoryVerdict) {
    let mut history = random_history(model, rng);
    // Spread half of the histories over two objects.
    if rng.permille(500) {
        history.keys.intern("y");
        for record in &mut history.records {
            record.key = Key(u32::try_from(rng.below(2)).expect("the key fits in u32"));
        }
    }
    let options = CheckOptions::new(model).initial(initial(model));
    let verdict = check(&history, &options).expect("the model supports the operations");
    (history, options, verdict)
}

#[test]
fn certificates_verify_for_every_model() {
    let mut rng = TestRng::new(0xce27);
    for model in Model::ALL {
        let mut counts = [0, 0];
        for _ in 0..300 {
            let (history, options, verdict) = random_checked_history(model, &mut rng);
            let certificate = Certificate::new(&history, &options, &verdict);
            let parsed = Certificate::read(&serialize(&certificate)).expect("it was just written");
            assert_eq!((parsed.verdict(), parsed.model()), (verdict.kind(), model));
            let summary =
                parsed.verify_partial(&history).unwrap_or_else(|reason| panic!("{model}: {reason}"));
            assert_eq!(summary.open, None);
            counts[usize::from(verdict.kind() == VerdictKind::Linearizable)] += 1;
        }
        assert!(counts.iter().all(|&count| count > 20), "{model}: {counts:?}");
    }
}

/// Injects three kinds of violation into histories that are much larger than their counterexamples.
#[test]
fn certificates_of_large_histories_verify() {
    let injectors = [inject_violation, inject_false_failure, inject_duplicate];
    let mut total_small = 0;
    for model in Model::ALL {
        let (mut violations, mut small) = (0, 0);
        // Use fewer operations for models whose counterexamples include every update or are slow to find.
        let operations = if has_small_counterexamples(model) { 80 } else { 30 };
        for seed in 0..12 {
            let values = [0, 4][usize::try_from(seed % 2).expect("the index fits in usize")];
            // A release with an unknown outcome could take effect at any time and mask the injected
            // violation.
            let unknown_permille = if model == Model::Mutex { 0 } else { 10 };
            let shape = Shape { model, operations, concurrency: 3, values, keys: 1, unknown_permille, seed };
            let mut history = linearizable(&shape);
            injectors[usize::try_from(seed % 3).expect("the index fits in usize")](&mut history, seed);
            let options = CheckOptions::new(model).initial(initial(model));
            let mut budget = Budget::default().configurations(50_000);
            let verdict =
                check_within(&history, &options, &mut budget).expect("the model supports the operations");
            let certificate = Certificate::new(&history, &options, &verdict);
            let parsed = Certificate::read(&serialize(&certificate)).expect("it was just written");
            let summary = parsed
                .verify_partial(&history)
                .unwrap_or_else(|reason| panic!("{model}, seed {seed}: {reason}"));
            let Some((subhistory, counterexample)) = verdict.first_violation(&history) else { continue };
            violations += 1;
            small += usize::from(
                summary.open.is_none() && counterexample.operations.len() * 4 < subhistory.operations,
            );
        }
        println!("{model}: {violations} violations, {small} with a small verified counterexample");
        assert!(violations >= 1, "{model}: {violations}");
        total_small += small;
    }
    assert!(total_small > 60, "{total_small} small counterexamples");
}

/// Applies one mutation that often leaves the certificate parseable.
fn tamper(bytes: &mut Vec<u8>, rng: &mut TestRng) {
    let text = String::from_utf8_lossy(bytes).into_owned();
    let swaps = [
        ("\"not-linearizable\"", "\"linearizable\""),
        ("\"linearizable\"", "\"not-linearizable\""),
        ("\"linearizable\"", "\"undecided\""),
        ("\"order\"", "\"core\""),
        ("as-it-was", "as-unknown"),
        ("as-unknown", "as-it-was"),
        ("as-it-was", "as-write"),
        ("\"initial\"}", "\"any\"}"),
        ("\"key\":\"x\"", "\"key\":\"y\""),
        ("\"initial\":0", "\"initial\":1"),
        ("\"initial\":null", "\"initial\":7"),
        ("\"set\"", "\"multiset\""),
        ("\"register\"", "\"cas-register\""),
        ("\"queue\"", "\"stack\""),
        ("mutex", "fencing-lock"),
    ];
    match rng.below(4) {
        0 => {
            let digits: Vec<usize> = (0..bytes.len()).filter(|&at| bytes[at].is_ascii_digit()).collect();
            let at = digits[rng.index(digits.len())];
            bytes[at] = b'0' + u8::try_from(rng.below(10)).expect("a digit");
        }
        1 => {
            let (from, to) = rng.choose(&swaps);
            // Replace only one occurrence, so that the overall verdict and an object's verdict can disagree.
            let offsets: Vec<usize> = text.match_indices(from).map(|(at, _)| at).collect();
            if !offsets.is_empty() {
                let at = rng.choose(&offsets);
                *bytes = format!("{}{to}{}", &text[..at], &text[at + from.len()..]).into_bytes();
            }
        }
        2 => {
            // Remove, duplicate or swap list entries.
            let Ok(mut json) = serde_json::from_str::<Json>(&text) else { return };
            let Some(objects) = json["objects"].as_array_mut().filter(|objects| !objects.is_empty()) else {
                return;
            };
            let at = rng.index(objects.len());
            if rng.permille(200) {
                objects.remove(at);
            } else {
                let field = if objects[at].get("order").is_some() { "order" } else { "core" };
                if let Some(list) = objects[at].get_mut(field).and_then(Json::as_array_mut)
                    && !list.is_empty()
                {
                    let (first, second) = (rng.index(list.len()), rng.index(list.len()));
                    match rng.below(3) {
                        0 => list.swap(first, second),
                        1 => drop(list.remove(first)),
                        _ => list.push(list[first].clone()),
                    }
                }
            }
            *bytes = json.to_string().into_bytes();
        }
        _ => {
            let at = rng.index(bytes.len());
            bytes[at] = u8::try_from(rng.below(128)).expect("ASCII");
        }
    }
}

#[test]
fn rejects_different_history() {
    let mut rng = TestRng::new(5);
    let (history, options, verdict) = random_checked_history(Model::Register, &mut rng);
    let certificate = Certificate::new(&history, &options, &verdict);
    let mut other = history.clone();
    other.records[0].call.0 -= 1;
    assert_eq!(certificate.verify_partial(&other).unwrap_err(), "the certificate is for a different history");
}

#[test]
fn undecided_certificate_is_inconclusive() {
    let mut rng = TestRng::new(8);
    let mut inconclusive = 0;
    for _ in 0..500 {
        let (history, options, _) = random_checked_history(Model::Counter, &mut rng);
        let mut stop = || true;
        let mut budget = Budget::with_stop(&mut stop).configurations(1);
        let verdict =
            check_within(&history, &options, &mut budget).expect("the model supports the operations");
        let certificate = Certificate::new(&history, &options, &verdict);
        let parsed = Certificate::read(&serialize(&certificate)).expect("it was just written");
        let summary = parsed.verify_partial(&history).expect("the certificate is not rejected");
        assert_eq!(summary.open.is_some(), verdict.kind() == VerdictKind::Undecided);
        inconclusive += u64::from(summary.open.is_some());
    }
    assert!(inconclusive > 10, "{inconclusive}");
}

#[test]
fn rejects_malformed_input_with_reason() {
    let deep = "[".repeat(100_000);
    for (text, reason) in [
        ("", "invalid JSON"),
        (deep.as_str(), "invalid JSON"),
        ("[]", "not a certificate"),
        ("{\"kind\":\"certificate\"}", "missing field `v`"),
        ("{\"kind\":\"certificate\",\"v\":2}", "this build reads version 1"),
        ("{\"kind\":\"certificate\",\"v\":1}", "field `model` is missing"),
        ("{\"kind\":\"certificate\",\"v\":1,\"model\":\"zebra\"}", "unknown model \"zebra\""),
    ] {
        let message = Certificate::read(text.as_bytes()).unwrap_err();
        assert!(message.contains(reason), "{message}");
    }
}

mod slow {
    use super::*;

    /// Changes bytes, swaps field values and reorders operations. A certificate that still verifies must have the
    /// correct verdict.
    #[test]
    fn tampering_never_proves_wrong_verdict() {
        let mut rng = TestRng::new(0x7a3b);
        let (mut rejected, mut unreadable, mut still_valid) = (0, 0, 0);
        for round in 0..12_000 {
            let model = Model::ALL[round % Model::ALL.len()];
            let (history, options, verdict) = random_checked_history(model, &mut rng);
            let mut bytes = serialize(&Certificate::new(&history, &options, &verdict));
            for _ in 0..=rng.below(3) {
                tamper(&mut bytes, &mut rng);
            }
            let Ok(parsed) = Certificate::read(&bytes) else {
                unreadable += 1;
                continue;
            };
            let Ok(summary) = parsed.verify_partial(&history) else {
                rejected += 1;
                continue;
            };
            if summary.open.is_none() {
                let expected =
                    check(&history, parsed.options()).expect("the certificate was verified with this model");
                assert_eq!(parsed.verdict(), expected.kind(), "{}", String::from_utf8_lossy(&bytes));
                still_valid += 1;
            }
        }
        println!("{rejected} rejected, {unreadable} unreadable, {still_valid} still valid");
        assert!(rejected > 3_000 && unreadable > 500 && still_valid > 100);
    }
}
