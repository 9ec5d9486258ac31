//! Searches every mode of the built-in strategies under every generator. They are correct, so a failure is a false alarm or a
//! bug in one of them.
//!
//! A rule may accuse a correct protocol in one of several thousand runs. Seeds that have passed once would miss such a rule for
//! ever, so each commit has its own:
//!
//! ```text
//! anachron campaign --all --generator=full --seeds 5622400000..5622420000
//! ```

use std::path::Path;
use std::process::Command;

use crate::binary;
use crate::step::{command_output, run_command};

const MAIN_SEEDS: u64 = 20_000;
const OTHER_SEEDS: u64 = 2_000;

/// The option that selects each generator, and the number of seeds in each mode.
const GENERATORS: [(&str, u64); 4] = [
    ("--generator=full", MAIN_SEEDS),
    ("--chaos", MAIN_SEEDS),
    ("--generator=swarm", OTHER_SEEDS),
    ("--generator=classic", OTHER_SEEDS),
];

pub(crate) fn check(root: &Path) -> Result<(), String> {
    let binary = binary::find_or_build_optimized(root)?;
    let first = first_seed(root)?;

    let mut failures = Vec::new();
    for (generator, count) in GENERATORS {
        let seeds = format!("{first}..{}", first + count);
        println!("anachron campaign --all {generator} --seeds {seeds}");
        let result =
            run_command(Command::new(&binary).args(["campaign", "--all", generator, "--seeds", &seeds]));
        failures.extend(result.err());
    }

    if failures.is_empty() { Ok(()) } else { Err(failures.join("\n")) }
}

/// Derives a range of seeds from the hash of the last commit, so that a second run of the step repeats the search.
fn first_seed(root: &Path) -> Result<u64, String> {
    let hash = command_output(Command::new("git").current_dir(root).args(["rev-parse", "HEAD"]))?;
    let block = hash.get(..5).and_then(|digits| u64::from_str_radix(digits, 16).ok());
    block.map(|block| (block + 1) * MAIN_SEEDS).ok_or_else(|| format!("`{}` is not a commit", hash.trim()))
}
