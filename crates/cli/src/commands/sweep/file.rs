//! The file of a sweep: written as it goes, gone on with after a kill, and merged from parts.
//!
//! ```text
//! {"v":1,"kind":"header","engine":2,"scenario":"…","digest":"…","first_seed":0,"end_seed":1000,…}
//! {"v":1,"kind":"seed",…}          a run: each, or each that is no pass
//! {"v":1,"kind":"sweep",…}         a variant at a point, summed up
//! {"v":1,"kind":"end","complete":true,"next_seed":1000,"sums":[…],"checksum":"…"}
//! ```
//!
//! While the sweep goes, a line `checkpoint` every second says what an `end` would: how far it is, and the sums. What stands
//! behind the last of them after a kill is not counted anywhere, and [`Places::grow`] drops it. A whole file has no checkpoints:
//! the same seeds give the same bytes, however the work was done.
//!
//! A table (`all.csv`) has rows only. Header, checkpoints and end lie beside it, in `all.csv.state`, and say how much of the
//! table they count.
//!
//! A `checksum` is that of all lines before it and of its own up to there. Files of the first builds have none, and their tables have
//! the other lines among the rows, behind `# `; [`Earlier`] reads both.

mod merge;
mod read;
mod write;

use std::hash::Hasher as _;
use std::io::{self, Write};
use std::path::Path;

use anachron_report::jsonl;
use anachron_scenario::Change;
use anachron_trace::FingerprintHasher;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::lines;
use super::tally::{Arm, Sums, Tally};
use crate::exit::Failure;
use crate::target::{Sink, shown};

pub(in super::super) use merge::Merged;
pub(in super::super) use read::Earlier;
pub(in super::super) use write::{Places, Results};

/// What a file is about. Two parts of one sweep differ in their seeds alone.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(in super::super) struct Header {
    pub engine: u32,
    pub scenario: String,
    /// Names the scenario's content.
    pub digest: String,
    pub first_seed: u64,
    pub end_seed: u64,
    /// The whole that this is a part of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Whole>,
    /// True if every run is written, not only those that are no pass.
    pub every_run: bool,
    pub expect: Option<String>,
    /// At which first seed it ends, if it does.
    pub until: Option<String>,
    pub weakened: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub measures: Vec<String>,
    /// The reader's own measures, as they were defined.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub defined: Vec<String>,
    /// With what each row is compared, as it was asked for; if not, with the first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub against: Vec<String>,
    /// The names of the numbers that can come of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub numbers: Vec<String>,
    pub arms: Vec<Arm>,
}

/// Which part of which range.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(in super::super) struct Whole {
    pub number: u64,
    pub of: u64,
    pub first_seed: u64,
    pub end_seed: u64,
}

impl Header {
    /// For each row, the place of the one that it is compared with: what `against` doesn't say of that is as in the row itself.
    pub(in super::super) fn rivals(&self) -> Result<Vec<usize>, String> {
        if self.against.is_empty() {
            return Ok(vec![0; self.arms.len()]);
        }
        let rival = |arm: &Arm| {
            let mut rival = arm.clone();
            for said in &self.against {
                match said.split_once('=') {
                    None => rival.variant.clone_from(said),
                    Some((path, value)) if rival.point.contains_key(path) => {
                        rival.point.insert(path.to_owned(), Change::new(path, value).value);
                    }
                    Some((path, _)) => {
                        return Err(format!(
                            "`--against {said}` refers to a field that is not varied\nhint: add `--vary {path}=VALUE,VALUE`"
                        ));
                    }
                }
            }
            let place = self.arms.iter().position(|arm| *arm == rival);
            place.ok_or_else(|| format!("the baseline `{}` is not part of this sweep\nhint: set `--against` to a variant or PATH=VALUE that the sweep includes", rival.label()))
        };
        self.arms.iter().map(rival).collect()
    }

    /// In what way another file is of something else.
    pub(super) fn differs(&self, other: &Self) -> Option<String> {
        let is_same_scenario = self.scenario == other.scenario && self.digest == other.digest;
        [
            (
                self.engine == other.engine,
                format!("it was created by engine version {}, not {}", other.engine, self.engine),
            ),
            (
                is_same_scenario,
                format!(
                    "it was created from a different scenario (`{}`, hash {})",
                    other.scenario, other.digest
                ),
            ),
            (self.arms == other.arms, "it has different variants or `--vary` values".to_owned()),
            (
                self.weakened == other.weakened,
                format!("it has different injected bugs ([{}])", other.weakened.join(", ")),
            ),
            (self.defined == other.defined, "it has different custom metrics (`--define`)".to_owned()),
            (self.measures == other.measures, "it has different metrics (`--metric`)".to_owned()),
            (self.against == other.against, "it has a different baseline (`--against`)".to_owned()),
            (self.expect == other.expect, "it has a different expected verdict (`--expect`)".to_owned()),
            (
                self.until == other.until,
                "it has a different stop condition (`--until-violation` or `--fail-fast`)".to_owned(),
            ),
            (self.every_run == other.every_run, "only one of the sweeps uses `--every-run`".to_owned()),
        ]
        .into_iter()
        .find_map(|(is_same, why)| (!is_same).then_some(why))
    }

    /// Why this sweep can't take the place of another one without a loss.
    pub(in super::super) fn lacks(&self, other: &Self) -> Option<String> {
        let (first, end) = (other.first_seed, other.end_seed);
        let has_all = self.first_seed <= first && end <= self.end_seed;
        self.differs(other).or_else(|| (!has_all).then(|| format!("it covers seeds {first}..{end}")))
    }
}

/// How far a sweep is, and what is known so far.
#[derive(Clone, PartialEq, Debug)]
pub(in super::super) struct State {
    /// True if nothing is left to do.
    pub complete: bool,
    pub next_seed: u64,
    /// For each variant and point, in the header's order.
    pub tallies: Vec<Tally>,
}

/// A line `checkpoint` or `end`. A field that it does not know has been damaged.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenState {
    #[serde(rename = "v")]
    _version: u64,
    kind: String,
    complete: bool,
    next_seed: u64,
    sums: Vec<Sums>,
    table: Option<WrittenTable>,
    checksum: Option<String>,
}

/// How much of the table beside it a state counts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct WrittenTable {
    bytes: u64,
    checksum: String,
}

/// How a file is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Format {
    JsonLines,
    Csv,
}

impl Format {
    /// By the ending of a file's name.
    fn of(path: &Path) -> Result<Self, Failure> {
        let ending = path.extension().map(|ending| ending.to_string_lossy().to_ascii_lowercase());
        match ending.as_deref() {
            Some("csv") => Ok(Self::Csv),
            None | Some("jsonl" | "ndjson" | "json") => Ok(Self::JsonLines),
            Some(_) => {
                Err(Failure::usage(format!("unsupported extension for the sweep file `{}`", shown(path)))
                    .with_hint("use a name that ends in .jsonl or .csv"))
            }
        }
    }
}

/// What the lines of a file come to.
#[derive(Clone, Default)]
struct Sum {
    bytes: u64,
    hasher: FingerprintHasher,
}

impl Sum {
    /// Takes in a line, without its line feed.
    fn line(&mut self, line: &[u8]) {
        self.hasher.write(line);
        self.bytes += line.len() as u64 + 1;
    }

    fn checksum(&self) -> String {
        self.hasher.fingerprint().to_string()
    }

    /// The checksum that a line gets which begins so.
    fn sealed(&self, open: &[u8]) -> String {
        let mut all = self.clone();
        all.line(open);
        all.checksum()
    }
}

/// What stands before the checksum of a line, which is its last field.
const CHECKSUM: &str = ",\"checksum\":\"";

/// Lines on their way into a file, added up.
struct Lines<W> {
    out: W,
    sum: Sum,
}

impl<W: Write> Lines<W> {
    fn new(out: W) -> Self {
        Self { out, sum: Sum::default() }
    }

    fn line(&mut self, line: &[u8]) -> io::Result<()> {
        self.sum.line(line);
        self.out.write_all(line)?;
        self.out.write_all(b"\n")
    }

    /// What stands before the runs: what they are of, or the names of the columns.
    fn begin(&mut self, format: Format, header: &Header) -> io::Result<()> {
        self.line(
            match format {
                Format::JsonLines => jsonl::line("header", json(header)),
                Format::Csv => lines::csv_columns(header),
            }
            .as_bytes(),
        )
    }

    /// What became of each variant and point.
    fn summaries(&mut self, format: Format, header: &Header, state: &State) -> io::Result<()> {
        for (arm, tally) in header.arms.iter().zip(&state.tallies) {
            match format {
                Format::JsonLines => self.line(lines::summary(header, arm, tally).as_bytes())?,
                Format::Csv if header.every_run => {}
                Format::Csv => self.line(lines::csv_summary(header, arm, tally).as_bytes())?,
            }
        }
        Ok(())
    }

    /// A checkpoint, or an end: how far the sweep is, and how much of a table that counts.
    fn state(&mut self, kind: &str, state: &State, table: Option<&Sum>) -> io::Result<()> {
        let sums: Vec<Sums> = state.tallies.iter().map(Sums::from).collect();
        let mut fields = json!({ "complete": state.complete, "next_seed": state.next_seed, "sums": sums });
        if let Some(sum) = table {
            fields["table"] = json(WrittenTable { bytes: sum.bytes, checksum: sum.checksum() });
        }
        let line = jsonl::line(kind, fields);
        let open = line.strip_suffix('}').expect("it is an object");
        self.line(format!("{open}{CHECKSUM}{}\"}}", self.sum.sealed(open.as_bytes())).as_bytes())
    }
}

impl Lines<Sink> {
    /// Makes sure that all lines so far are on the disk.
    fn sync(&mut self) -> io::Result<()> {
        self.out.flush()?;
        self.out.get_ref().sync()
    }
}

fn json(fields: impl Serialize) -> Json {
    serde_json::to_value(fields).expect("names, numbers and texts are JSON")
}
