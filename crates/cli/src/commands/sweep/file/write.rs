//! Writes the file of a sweep while it goes.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anachron_experiment::measure::Measures;
use anachron_experiment::sweep::Outcome;

use super::super::lines;
use super::super::tally::Arm;
use super::read::copy_runs;
use super::{Earlier, Format, Header, Lines, State, Sum};
use crate::exit::Failure;
use crate::target::{Outputs, Sink, Target, Written, state_of};

/// How much work a kill can cost.
const BETWEEN_CHECKPOINTS: Duration = Duration::from_secs(1);
/// Where the disk is slow, checkpoints may take this part of the time.
const PART_OF_TIME: u32 = 50;

/// Where the results of a sweep go: a file, and what lies beside a table.
pub(in super::super::super) struct Places {
    pub(super) path: PathBuf,
    pub(super) format: Format,
    file: Target,
    beside: Option<Target>,
}

impl Places {
    /// Makes sure that both can be written.
    pub(in super::super::super) fn open(path: &Path, outputs: &mut Outputs) -> Result<Self, Failure> {
        let format = Format::of(path)?;
        let file = outputs.open_whatever_it_has(path)?;
        let has_state = format == Format::Csv && file.is_file();
        let beside = has_state.then(|| outputs.open_whatever_it_has(&state_of(path))).transpose()?;
        Ok(Self { path: path.to_owned(), format, file, beside })
    }

    /// Writes everything at once: what it is of, the runs, and what became of them. With `stops`, an interrupt ends that.
    pub(super) fn write(
        &self,
        header: &Header,
        state: &State,
        stops: bool,
        runs: impl FnOnce(&mut Lines<&mut Sink>) -> io::Result<()>,
    ) -> Result<(), Failure> {
        let mut sum = Sum::default();
        let file = self.file.written(stops, |out| {
            let mut out = Lines::new(out);
            out.begin(self.format, header)?;
            runs(&mut out)?;
            out.summaries(self.format, header, state)?;
            if self.format == Format::JsonLines {
                out.state("end", state, None)?;
            }
            sum = out.sum;
            Ok(())
        })?;
        let beside = self.beside.as_ref().map(|target| {
            target.written(stops, |out| {
                let mut out = Lines::new(out);
                out.begin(Format::JsonLines, header)?;
                out.state("end", state, Some(&sum))
            })
        });
        let beside = beside.transpose()?;
        file.settle()?;
        beside.map_or(Ok(()), Written::settle)
    }

    /// Begins a file, or goes on behind what an earlier call has left.
    pub(in super::super) fn grow(
        self,
        header: Header,
        earlier: Option<&Earlier>,
    ) -> Result<Results, Failure> {
        let started = |target: &Target, format: Format| {
            let mut sum = Sum::default();
            let sink = target.begin(|out| {
                let mut out = Lines::new(out);
                out.begin(format, &header)?;
                sum = out.sum;
                Ok(())
            })?;
            Ok::<_, Failure>(Lines { out: sink, sum })
        };
        let (file, beside) = match earlier {
            // The state comes first: rows without one are a stranger's.
            None => {
                let beside =
                    self.beside.as_ref().map(|target| started(target, Format::JsonLines)).transpose()?;
                (started(&self.file, self.format)?, beside)
            }
            Some(earlier) => match (&self.beside, &earlier.table) {
                (Some(beside), None) => self.parted(beside, &header, earlier)?,
                (beside, table) => {
                    let beside =
                        beside.as_ref().map(|target| behind(target, &state_of(&self.path), &earlier.log));
                    (
                        behind(&self.file, &self.path, table.as_ref().unwrap_or(&earlier.log))?,
                        beside.transpose()?,
                    )
                }
            },
        };
        let (last_checkpoint, pause) = (Instant::now(), BETWEEN_CHECKPOINTS);
        Ok(Results { places: self, header, file, beside, last_checkpoint, pause, is_cut_off: false })
    }

    /// Parts a table of the first builds into rows and state.
    fn parted(
        &self,
        beside: &Target,
        header: &Header,
        earlier: &Earlier,
    ) -> Result<(Lines<Sink>, Option<Lines<Sink>>), Failure> {
        let (mut rows, mut log) = (Sum::default(), Sum::default());
        let table = self.file.written(false, |out| {
            let mut out = Lines::new(out);
            out.begin(self.format, header)?;
            earlier.copy_runs(&mut out)?;
            rows = out.sum;
            Ok(())
        })?;
        let state = beside.written(false, |out| {
            let mut out = Lines::new(out);
            out.begin(Format::JsonLines, header)?;
            earlier.state.as_ref().map_or(Ok(()), |state| out.state("checkpoint", state, Some(&rows)))?;
            log = out.sum;
            Ok(())
        })?;
        // Until the table is replaced, it has its own state.
        state.settle()?;
        table.settle()?;
        let beside = behind(beside, &state_of(&self.path), &log)?;
        Ok((behind(&self.file, &self.path, &rows)?, Some(beside)))
    }
}

/// Goes on behind what is certain of a file.
fn behind(target: &Target, path: &Path, certain: &Sum) -> Result<Lines<Sink>, Failure> {
    // An editor may have taken the last line feed.
    let is_short = fs::metadata(path).is_ok_and(|file| file.len() < certain.bytes);
    let mut out = target.grow(certain.bytes - u64::from(is_short))?;
    if is_short {
        out.write_all(b"\n")?;
    }
    Ok(Lines { out, sum: certain.clone() })
}

/// Results on their way to a file.
pub(in super::super::super) struct Results {
    places: Places,
    header: Header,
    /// Runs, and the state, if that does not lie beside them.
    file: Lines<Sink>,
    beside: Option<Lines<Sink>>,
    last_checkpoint: Instant,
    pause: Duration,
    /// True once something could not be written: then nothing behind it counts.
    is_cut_off: bool,
}

impl Results {
    /// Writes a run, if it belongs to what is written.
    pub(in super::super) fn run(
        &mut self,
        arm: &Arm,
        outcome: &Outcome,
        measures: &Measures,
        is_pass: bool,
    ) -> Result<(), Failure> {
        let header = &self.header;
        let line = match self.places.format {
            Format::JsonLines if header.every_run || !is_pass => lines::run(header, arm, outcome, measures),
            Format::Csv if header.every_run => lines::csv_run(header, arm, outcome, measures),
            _ => return Ok(()),
        };
        self.file.line(line.as_bytes()).map_err(|error| self.lost(&error))
    }

    /// Says how far the sweep is, if it is time to.
    pub(in super::super) fn checkpoint(&mut self, state: impl FnOnce() -> State) -> Result<(), Failure> {
        if self.last_checkpoint.elapsed() < self.pause || !self.places.file.is_file() {
            return Ok(());
        }
        let start = Instant::now();
        self.save("checkpoint", &state()).map_err(|error| self.lost(&error))?;
        self.last_checkpoint = Instant::now();
        self.pause = BETWEEN_CHECKPOINTS.max(start.elapsed() * PART_OF_TIME);
        Ok(())
    }

    /// Writes down how far the sweep is. Rows are on the disk before what counts them.
    fn save(&mut self, kind: &str, state: &State) -> io::Result<()> {
        if self.places.format == Format::JsonLines {
            self.file.state(kind, state, None)?;
        }
        self.file.sync()?;
        let Some(beside) = &mut self.beside else { return Ok(()) };
        beside.state(kind, state, Some(&self.file.sum))?;
        beside.sync()
    }

    /// Sums up. A file that is complete is left without a trace of how it came about.
    pub(in super::super) fn finish(mut self, state: &State) -> Result<(), Failure> {
        if self.is_cut_off {
            return Ok(());
        }
        let is_file = self.places.file.is_file();
        if !is_file || !state.complete {
            let written = self.file.summaries(self.places.format, &self.header, state);
            return written.and_then(|()| self.save("end", state)).map_err(|error| self.lost(&error));
        }
        // To write it all anew may take a while, or more room than there is.
        self.save("checkpoint", state).map_err(|error| self.lost(&error))?;
        let Self { places, header, file, .. } = self;
        places.write(&header, state, false, |out| {
            copy_runs(&places.path, file.sum.bytes, places.format, &header, out)
        })
    }

    /// Says that the file can't be written, and that it is still good for something.
    fn lost(&mut self, error: &io::Error) -> Failure {
        self.is_cut_off = true;
        match self.places.file.lost(error) {
            Failure::Told(exit, why) if self.places.file.is_file() => Failure::Told(
                exit,
                format!("{why}\nhint: the results written so far are intact; continue with `--resume`"),
            ),
            failure => failure,
        }
    }
}
