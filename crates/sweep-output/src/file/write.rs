//! Writes a sweep file, either incrementally or all at once.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use anachron_files::{Kind, OutputFile, Outputs, Staged, Writer, keep_while_replacing, sweep_state_path};

use super::read::for_each_run;
use super::{Format, LineWriter, Prefix, StoredSweep};
use crate::header::Header;
use crate::results::Progress;
use crate::{Error, Results, RunInRow};

/// The minimum time between checkpoints, which is roughly the amount of work that a crash can lose.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// On a slow disk, the interval is this multiple of the time that a checkpoint takes.
const CHECKPOINT_BACKOFF: u32 = 50;

type Log = LineWriter<BufWriter<File>>;

/// A sweep file that is ready to be written, together with its state file if it is a regular CSV file.
pub struct SweepFile {
    /// The format in which it is written.
    pub format: Format,
    main: OutputFile,
    state: Option<OutputFile>,
}

impl SweepFile {
    /// Checks that the file can be written, and has the extension of a sweep file.
    pub fn open(path: &Path, outputs: &mut Outputs) -> Result<Self, Error> {
        let format = Format::from_path(path)?;
        let main = outputs.open(path, Kind::Sweep)?;
        let has_state = format == Format::Csv && main.is_regular();
        let state = has_state.then(|| outputs.open(&sweep_state_path(path), Kind::Sweep)).transpose()?;
        Ok(Self { format, main, state })
    }

    /// Selects `format` for a device or a pipe whose `path` has no extension, such as `/dev/null`.
    #[must_use]
    pub fn with_format_for_device(self, path: &Path, format: Format) -> Self {
        if path.extension().is_none() && !self.main.is_regular() { Self { format, ..self } } else { self }
    }

    /// Atomically writes a complete sweep, whose run records come from `runs`.
    pub fn write(
        &self,
        results: &Results,
        interrupted: Option<&AtomicBool>,
        runs: impl FnOnce(&mut LineWriter<&mut Writer<'_>>) -> io::Result<()>,
    ) -> Result<(), Error> {
        let staged = self.stage_complete(results, interrupted, runs)?;
        let _lock = self.main.lock_existing()?;
        let _state_lock = self.state.as_ref().map(OutputFile::lock_existing).transpose()?;
        commit(staged)
    }

    /// Stages the file and the state file of a complete sweep.
    fn stage_complete(
        &self,
        results: &Results,
        interrupted: Option<&AtomicBool>,
        runs: impl FnOnce(&mut LineWriter<&mut Writer<'_>>) -> io::Result<()>,
    ) -> Result<(Staged, Option<Staged>), Error> {
        let Results { header, progress, .. } = results;
        let (main, written) = stage(&self.main, self.format, header, interrupted, |out| {
            runs(out)?;
            out.write_summaries(self.format, results)?;
            if self.format == Format::JsonLines {
                out.write_checkpoint("end", progress, None)
            } else {
                Ok(())
            }
        })?;
        let state = self.state.as_ref().map(|state| {
            stage(state, Format::JsonLines, header, interrupted, |out| {
                out.write_checkpoint("end", progress, Some(&written))
            })
        });
        Ok((main, state.transpose()?.map(|(state, _)| state)))
    }

    /// Starts a new file, or continues after the intact part of `stored`.
    pub fn append(self, header: &Header, stored: Option<&StoredSweep>) -> Result<Appender, Error> {
        let (main, state) = match (stored, &self.state) {
            (None, state) => {
                // The state file comes first, because a CSV file without one is not recognized as a sweep.
                let state =
                    state.as_ref().map(|state| start(state, Format::JsonLines, header)).transpose()?;
                (start(&self.main, self.format, header)?, state)
            }
            (Some(stored), None) => (resume_with_header(&self.main, header, stored)?, None),
            (Some(stored), Some(state)) => {
                let csv = stored.csv.as_ref().ok_or_else(|| Error::StateMissing(stored.path.clone()))?;
                (resume(&self.main, csv)?, Some(resume_with_header(state, header, stored)?))
            }
        };
        Ok(Appender { file: self, main, state, next_checkpoint: Instant::now() + CHECKPOINT_INTERVAL })
    }
}

fn commit((main, state): (Staged, Option<Staged>)) -> Result<(), Error> {
    main.commit()?;
    Ok(state.map_or(Ok(()), Staged::commit)?)
}

/// Stages a file that consists of its first line and `rest`.
fn stage(
    file: &OutputFile,
    format: Format,
    header: &Header,
    interrupted: Option<&AtomicBool>,
    rest: impl FnOnce(&mut LineWriter<&mut Writer<'_>>) -> io::Result<()>,
) -> Result<(Staged, Prefix), Error> {
    let mut written = Prefix::default();
    let staged = file.stage(interrupted, |out| {
        let mut out = LineWriter { out, written: Prefix::default() };
        out.write_line(format.first_line(header))?;
        rest(&mut out)?;
        written = out.written;
        Ok(())
    })?;
    Ok((staged, written))
}

fn start(file: &OutputFile, format: Format, header: &Header) -> Result<Log, Error> {
    let line = format.first_line(header);
    let out = BufWriter::new(file.start_log(format!("{line}\n").as_bytes())?);
    Ok(LineWriter { out, written: Prefix::default().with_line(line.as_bytes()) })
}

fn resume(file: &OutputFile, intact: &Prefix) -> Result<Log, Error> {
    // An editor may have removed the last line feed.
    let length = intact.length_in_file();
    let lacks_line_feed = fs::metadata(file.path()).is_ok_and(|metadata| metadata.len() < length);
    let mut out = BufWriter::new(file.resume_log(length - u64::from(lacks_line_feed))?);
    if lacks_line_feed {
        out.write_all(b"\n").map_err(|error| file.io_error(error))?;
    }
    Ok(LineWriter { out, written: intact.clone() })
}

/// Continues the file that holds the header and the checkpoints. If seeds have been added, first replaces it atomically.
fn resume_with_header(file: &OutputFile, header: &Header, stored: &StoredSweep) -> Result<Log, Error> {
    let log = resume(file, &stored.log)?;
    if header.end_seed == stored.header.end_seed {
        return Ok(log);
    }
    let _lock = keep_while_replacing(log);
    let (staged, written) = stage(file, Format::JsonLines, header, None, |out| {
        if stored.csv.is_none() {
            stored.copy_runs(out)?;
        }
        stored
            .progress
            .iter()
            .try_for_each(|progress| out.write_checkpoint("checkpoint", progress, stored.csv.as_ref()))
    })?;
    staged.commit()?;
    resume(file, &written)
}

fn sync(log: &mut Log, is_regular: bool) -> io::Result<()> {
    log.out.flush()?;
    match log.out.get_ref().sync_data() {
        // Pipes and devices cannot be synced.
        Err(error) if error.kind() == io::ErrorKind::InvalidInput || !is_regular => Ok(()),
        result => result,
    }
}

/// Appends to the file of a running sweep. After an error, it must not be used again.
pub struct Appender {
    file: SweepFile,
    main: Log,
    state: Option<Log>,
    next_checkpoint: Instant,
}

impl Appender {
    /// Records the runs of one seed, and writes a checkpoint if one is due.
    pub fn add(&mut self, runs: &[RunInRow<'_>], progress: &Progress) -> Result<(), Error> {
        let mut write = || {
            for run in runs {
                match self.file.format {
                    Format::JsonLines if run.header.every_run || run.is_notable() => {
                        self.main.write_line(run.to_json())?;
                    }
                    Format::Csv if run.header.every_run => self.main.write_line(run.to_csv())?,
                    _ => {}
                }
            }
            let start = Instant::now();
            let mut causes = progress.tallies.iter().flat_map(|tally| tally.causes.values());
            let has_new_cause = causes.any(|&(_, first_seed)| first_seed + 1 == progress.next_seed);
            if (has_new_cause || start >= self.next_checkpoint) && self.file.main.is_regular() {
                self.checkpoint("checkpoint", progress)?;
                self.next_checkpoint =
                    Instant::now() + CHECKPOINT_INTERVAL.max(start.elapsed() * CHECKPOINT_BACKOFF);
            }
            Ok(())
        };
        write().map_err(|error| self.error(error))
    }

    /// Writes the summaries and the `end` line. If the sweep is complete, a regular file is rewritten without its
    /// checkpoints.
    pub fn finish(mut self, results: &Results) -> Result<(), Error> {
        let format = self.file.format;
        if !self.file.main.is_regular() || !results.is_complete() {
            let result = self.main.write_summaries(format, results);
            return result
                .and_then(|()| self.checkpoint("end", &results.progress))
                .map_err(|error| self.error(error));
        }
        // Rewriting may take a while or run out of space, so save the last seeds first.
        self.checkpoint("checkpoint", &results.progress).map_err(|error| self.error(error))?;
        let (path, written) = (self.file.main.path(), &self.main.written);
        let staged = self.file.stage_complete(results, None, |out| {
            for_each_run(path, written, format, &results.header, &mut |line| out.write_line(line))
        })?;
        self.ensure_current().map_err(|error| self.error(error))?;
        let _locks = keep_while_replacing((self.main, self.state));
        commit(staged)
    }

    /// Writes a checkpoint durably. CSV records reach the disk before the checkpoint that covers them.
    fn checkpoint(&mut self, kind: &str, progress: &Progress) -> io::Result<()> {
        self.ensure_current()?;
        if self.file.format == Format::JsonLines {
            self.main.write_checkpoint(kind, progress, None)?;
        }
        sync(&mut self.main, self.file.main.is_regular())?;
        let Some(state) = &mut self.state else { return Ok(()) };
        state.write_checkpoint(kind, progress, Some(&self.main.written))?;
        sync(state, true)
    }

    /// Fails if another program has replaced one of the files, which a lock cannot prevent.
    fn ensure_current(&self) -> io::Result<()> {
        self.file.main.ensure_current(self.main.out.get_ref())?;
        match (&self.file.state, &self.state) {
            (Some(file), Some(log)) => file.ensure_current(log.out.get_ref()),
            _ => Ok(()),
        }
    }

    fn error(&self, error: io::Error) -> Error {
        let error = self.file.main.io_error(error);
        if self.file.main.is_regular() && self.ensure_current().is_ok() {
            Error::Resumable(error)
        } else {
            Error::Output(error)
        }
    }
}
