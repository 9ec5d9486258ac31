//! Measures how time and memory scale with history size: `cargo bench -p anachron-cli --bench growth [--
//! [--max N] [--polylin FILE] [FAMILY ...]]`.
//!
//! Prints one row per history, from 10⁵ operations up to `--max` (10⁶ by default), with the CPU time (user
//! and system) and peak resident memory of `anachron check FILE` and `anachron check - < FILE`. `x` is the
//! ratio to the time in the previous row, which has a tenth of the operations. Commands run one at a time,
//! and times include reading the file.
//!
//! `--polylin` is the path of a PolyLin executable (Lee and Mathur 2025, github.com/solarrabbit99/PolyLin),
//! the fastest published algorithm for queues. It is given the same history in its native text format.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)] // the benchmark starts processes and writes files

mod cpu;
mod usage;

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use anachron_checker::Model;
use anachron_checker::testing::{Shape, initial, linearizable};
use anachron_formats::write_json_lines;
use anachron_history::{History, Names};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};
use usage::{Usage, measure};

struct Family {
    name: &'static str,
    title: &'static str,
    model: Model,
    /// The number of distinct values written, or 0 to make every value unique.
    values: u64,
    keys: u64,
}

const FAMILIES: [Family; 4] = [
    Family { name: "register", title: "register", model: Model::Register, values: 0, keys: 1 },
    Family { name: "keys", title: "1,000 keys", model: Model::Register, values: 0, keys: 1_000 },
    Family { name: "cas", title: "CAS, five values", model: Model::CasRegister, values: 5, keys: 1 },
    Family { name: "queue", title: "queue", model: Model::Queue, values: 0, keys: 1 },
];

/// The number of concurrent clients.
const CONCURRENCY: usize = 10;

fn main() {
    let mut arguments = std::env::args().skip(1).filter(|argument| argument != "--bench");
    let (mut max_operations, mut polylin, mut names) = (1_000_000, None, Vec::new());
    while let Some(argument) = arguments.next() {
        let mut value = || arguments.next().expect("an option has a value");
        match argument.as_str() {
            "--max" => max_operations = value().replace('_', "").parse().expect("a number of operations"),
            "--polylin" => polylin = Some(PathBuf::from(value())),
            _ => names.push(argument),
        }
    }
    println!("| history | operations | file | `check FILE` | `check - < FILE` | PolyLin |");
    println!("|---|---|---|---|---|---|");
    for family in
        FAMILIES.iter().filter(|family| names.is_empty() || names.iter().any(|name| name == family.name))
    {
        let mut previous_seconds = [None; 3];
        let sizes = [100_000, 1_000_000, 10_000_000];
        for operations in sizes.into_iter().take_while(|&operations| operations <= max_operations) {
            print_row(family, operations, polylin.as_deref(), &mut previous_seconds)
                .expect("a temporary file");
        }
    }
}

/// Measures one history and prints its row. `previous_seconds` holds the CPU times of the previous row and is
/// updated.
fn print_row(
    family: &Family,
    operations: usize,
    polylin: Option<&Path>,
    previous_seconds: &mut [Option<f64>; 3],
) -> io::Result<()> {
    let dir = std::env::temp_dir();
    let file = dir.join(format!("anachron-growth-{}.jsonl", std::process::id()));
    let polylin_input = file.with_extension("log");
    let Family { model, values, keys, .. } = *family;
    let shape =
        Shape { model, operations, concurrency: CONCURRENCY, values, keys, unknown_permille: 0, seed: 1 };
    let history = linearizable(&shape);
    write_json_lines(&history, File::create(&file)?)?;
    let polylin = polylin.filter(|_| model == Model::Queue);
    if polylin.is_some() {
        write_for_polylin(&history, &polylin_input)?;
    }
    drop(history);
    let check = |input: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_anachron"));
        command.args(["check", input, "--model", model.name(), "--budget", "1h"]);
        if model.has_initial() {
            command.args(["--initial", &initial(model).to_string()]);
        }
        command
    };
    let from_file = measure(&mut check(&file.display().to_string()))?;
    let from_stdin = measure(check("-").stdin(File::open(&file)?))?;
    let polylin_usage =
        polylin.map(|program| measure(Command::new(program).arg(&polylin_input))).transpose()?;
    let format_cell = |index: usize, usage: Option<Usage>, previous_seconds: &mut [Option<f64>; 3]| {
        let Some(Usage { code, cpu_seconds, peak_megabytes }) = usage else { return String::new() };
        let ratio = previous_seconds[index]
            .map_or(String::new(), |before| format!(", x{:.1}", cpu_seconds / f64::max(before, 0.01)));
        previous_seconds[index] = Some(cpu_seconds);
        let verdict = match code {
            Some(0) => "",
            Some(3) => ", undecided",
            _ => ", failed",
        };
        format!("{cpu_seconds:.2} s{ratio}, {peak_megabytes:.0} MB{verdict}")
    };
    println!(
        "| {} | {operations} | {} MB | {} | {} | {} |",
        family.title,
        fs::metadata(&file)?.len() >> 20,
        format_cell(0, Some(from_file), previous_seconds),
        format_cell(1, Some(from_stdin), previous_seconds),
        format_cell(2, polylin_usage, previous_seconds),
    );
    fs::remove_file(&file)?;
    if polylin.is_some() {
        fs::remove_file(&polylin_input)?;
    }
    Ok(())
}

/// Writes a queue history in PolyLin's format, one operation per line: method, element, call time and return
/// time. Elements are mapped to small integers.
fn write_for_polylin(history: &History, file: &Path) -> io::Result<()> {
    let mut out = BufWriter::new(File::create(file)?);
    let mut elements = Names::default();
    let mut number = |element: &Value| elements.intern(&element.to_string()).to_string();
    writeln!(out, "# queue")?;
    for record in &history.records {
        let (method, element) = match (&record.operation, &record.outcome) {
            (Operation::Enqueue(element), _) => ("enq", number(element)),
            (_, Outcome::Ok(Reply::Value(Value::Null))) => ("deq", "-1".to_owned()),
            (_, Outcome::Ok(Reply::Value(element))) => ("deq", number(element)),
            _ => continue,
        };
        let end = record.end.map_or(i64::MAX, |end| end.0);
        writeln!(out, "{method} {element} {} {end}", record.call.0)?;
    }
    out.flush()
}
