//! Measures `anachron check FILE` end to end, including process startup and parsing.
//!
//! The other tables time only the check, because the other checkers do not read files.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::BufWriter;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anachron_checker::testing::initial;
use anachron_history::write_json_lines;

use crate::family::{Family, family};
use crate::figures;

/// A history to time.
struct Case {
    family: &'static str,
    concurrency: usize,
    operations: usize,
}

const fn case(family: &'static str, concurrency: usize, operations: usize) -> Case {
    Case { family, concurrency, operations }
}

const CASES: &[Case] = &[
    case("register", 5, 1_000_000),
    case("register", 10, 1_000_000),
    case("register", 20, 1_000_000),
    case("register", 50, 1_000_000),
    case("cas", 20, 100_000),
    case("cas", 50, 10_000),
    case("cas-pending-1", 20, 10_000),
    case("cas-30-lost", 10, 1_000),
    case("queue", 20, 100_000),
    case("key-value", 50, 1_000_000),
];

/// How often each is run, for the fastest.
const RUNS: usize = 3;

/// What became of one history.
#[derive(Clone, Debug)]
pub struct Whole {
    family: &'static Family,
    concurrency: usize,
    operations: usize,
    /// In bytes.
    size: u64,
    verdict: &'static str,
    time: Duration,
}

/// The program as the repository builds it.
pub fn usual_program(root: &Path) -> PathBuf {
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    target.join("release").join(format!("anachron{}", std::env::consts::EXE_SUFFIX))
}

/// Runs the program on a file of each history whose family is asked for, one after the other.
///
/// # Errors
/// When a file can't be written, or the program can't be run or answers with anything but a verdict.
pub fn measure(program: &Path, families: &[&'static Family], seed: u64) -> Result<Vec<Whole>, String> {
    let file = std::env::temp_dir().join(format!("anachron-peers-{}.jsonl", std::process::id()));
    let cases = CASES.iter().filter(|case| families.iter().any(|family| family.name == case.family));
    let found = cases.map(|case| one(case, program, seed, &file)).collect();
    // What was written is of no more use, whatever came of it.
    let _ = fs::remove_file(&file);
    found
}

fn one(case: &Case, program: &Path, seed: u64, file: &Path) -> Result<Whole, String> {
    let &Case { family: name, concurrency, operations } = case;
    let family = family(name).expect("every case names a known family");
    let at = |error: std::io::Error| format!("cannot write `{}`: {error}", file.display());
    let history = family.history(concurrency, operations, seed);
    write_json_lines(&history, BufWriter::new(File::create(file).map_err(at)?)).map_err(at)?;
    let mut arguments = vec!["check".to_owned(), "--model".to_owned(), family.model.name().to_owned()];
    if family.model.has_initial() {
        arguments.extend(["--initial".to_owned(), initial(family.model).to_string()]);
    }
    let size = fs::metadata(file).map_err(at)?.len();
    let mut fastest: Option<(Duration, &'static str)> = None;
    for _ in 0..RUNS {
        let started = Instant::now();
        let status = Command::new(program)
            .args(&arguments)
            .arg(file)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status()
            .map_err(|error| format!("cannot run `{}`: {error}", program.display()))?;
        let time = started.elapsed();
        let verdict = match status.code() {
            Some(0) => "linearizable",
            Some(1) => "not linearizable",
            Some(3) => "undecided",
            _ => return Err(format!("`{}` failed on family `{name}` ({status})", program.display())),
        };
        if fastest.is_none_or(|(before, _)| time < before) {
            fastest = Some((time, verdict));
        }
    }
    let (time, verdict) = fastest.expect("`RUNS` is not zero");
    Ok(Whole { family, concurrency, operations, size, verdict, time })
}

/// The report's section.
pub fn table(rows: &[Whole]) -> String {
    let mut text = format!(
        "## End-to-end time\n\n\
         Wall-clock time of `anachron check --model MODEL FILE` on a JSON Lines file, including process \
         startup and parsing. Each figure is the fastest of {RUNS} runs.\n\n\
         | family | concurrency | operations | file size | verdict | time |\n\
         |---|---|---|---|---|---|\n"
    );
    for row in rows {
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} | {} | {} |",
            row.family.title,
            row.concurrency,
            figures::count(row.operations),
            figures::memory(row.size >> 10),
            row.verdict,
            figures::time(row.time),
        );
    }
    text.push('\n');
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_shows_file_size_verdict_and_time() {
        let row = |verdict, milliseconds| Whole {
            family: family("register").expect("the family exists"),
            concurrency: 5,
            operations: 1_000_000,
            size: 30 << 20,
            verdict,
            time: Duration::from_millis(milliseconds),
        };
        assert!(
            table(&[row("linearizable", 640)])
                .ends_with("| Register, unique values | 5 | 1,000,000 | 30 MB | linearizable | 640 ms |\n\n")
        );
    }

    #[test]
    fn every_case_names_a_known_family() {
        for case in CASES {
            assert!(family(case.family).is_some(), "{}", case.family);
        }
    }
}
