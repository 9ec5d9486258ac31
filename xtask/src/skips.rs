//! Collects the checks that were skipped, and rejects those that CI must not skip.
//!
//! A Rust test reports itself as skipped by calling `test_support::report_skip`. For example, the tests in
//! `large_files::growth` need Valgrind, and those on third-party recordings need the files that
//! `crates/formats/tests/it/corpus.rs` lists. In CI, a skip is a failure unless `xtask/permitted-skips.txt` lists its reason.

use std::env;
use std::sync::Mutex;

use crate::list_entries;

/// Parts of the messages of the skips that CI permits.
const PERMITTED: &str = include_str!("../permitted-skips.txt");

/// The skipped checks, each with its reason.
static SKIPPED: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Announces a skipped check, and records it for [`summarize`].
pub(crate) fn record_skip(message: &str) {
    println!("   skipped: {message}");
    SKIPPED.lock().expect("the lock is not poisoned").push(message.to_owned());
}

/// Lists the skipped checks. If `ANACHRON_STRICT_SKIPS=1`, fails unless all of them are permitted.
pub(crate) fn summarize() -> Result<(), String> {
    let skipped = SKIPPED.lock().expect("the lock is not poisoned");
    if !skipped.is_empty() {
        println!("── skipped checks ({})\n   {}", skipped.len(), skipped.join("\n   "));
    }
    let is_strict = env::var_os("ANACHRON_STRICT_SKIPS").is_some_and(|value| value == "1");
    if is_strict { require_permitted(&skipped) } else { Ok(()) }
}

fn require_permitted(skipped: &[String]) -> Result<(), String> {
    let is_permitted = |message: &str| list_entries(PERMITTED).any(|reason| message.contains(reason));
    let rejected: Vec<&str> = skipped.iter().map(String::as_str).filter(|skip| !is_permitted(skip)).collect();
    if rejected.is_empty() {
        return Ok(());
    }
    Err(format!(
        "these checks must not be skipped:\n  {}\nhint: provide what they need, or add the reason to xtask/permitted-skips.txt",
        rejected.join("\n  ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_skips_are_permitted() {
        let skips = ["9 tests: `../shared` not found", "3 tests: error: can't run in virtual time here"];
        let skips = skips.map(str::to_owned);
        assert_eq!(require_permitted(&skips[..1]), Ok(()));
        let error = require_permitted(&skips).unwrap_err();
        assert!(error.contains(&skips[1]) && !error.contains(&skips[0]), "{error}");
    }
}
