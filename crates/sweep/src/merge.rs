//! Combines the files of a sweep's shards.
//!
//! A file may be unfinished. A seed is saved only once every row has run it, so even then all rows have the same seeds.

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anachron_files::Outputs;
use anachron_loader::Source;
use anachron_report::notice::Notice;
use anachron_sweep_output::criterion::Severities;
use anachron_sweep_output::file::{Format, StoredSweep, SweepFile};
use anachron_sweep_output::header::Header;
use anachron_sweep_output::report::SeedMap;

use super::plan::finished_seeds;
use super::saved::{CONFIRMATION_TIME, Loaded, describe_build};
use super::{Criterion, Error, MergeProblem, Mismatch, Results, Sweep, Tally};
use crate::context::Context;

/// A set of sweep files that have been validated and are ready to be merged into one.
pub struct Merge {
    shards: Vec<StoredSweep>,
    results: Results,
    outputs: Outputs,
    file: Option<SweepFile>,
}

impl Merge {
    /// Reads the shards of one sweep, or sweeps of adjacent seed ranges, in any order.
    ///
    /// Unless `replace` is true, an existing `output` must be from the same sweep and contain only seeds that
    /// the inputs also cover.
    ///
    /// # Errors
    /// Fails if a file is invalid, if one of several is unfinished, if the files differ in more than their seeds, or if seeds are
    /// missing or repeated.
    /// Also fails if `output` cannot be written, must not be overwritten, or is JSON Lines although the inputs are CSV.
    pub fn new(inputs: &[impl AsRef<Path>], output: &Path, replace: bool) -> Result<Self, Error> {
        let mut merge = Self::open(inputs)?;
        merge.set_output(output, replace)?;
        Ok(merge)
    }

    /// Like [`new`](Self::new), without an output file. Any of the files may then be unfinished.
    ///
    /// # Errors
    /// See [`new`](Self::new).
    pub fn open(inputs: &[impl AsRef<Path>]) -> Result<Self, Error> {
        let inputs: Vec<&Path> = inputs.iter().map(AsRef::as_ref).collect();
        let mut shards = inputs.iter().map(|path| StoredSweep::open(path)).collect::<Result<Vec<_>, _>>()?;
        anachron_sorted::by_key(&mut shards, |shard| (shard.header.first_seed, shard.header.end_seed));
        Ok(Self { results: merge_totals(&shards)?, shards, outputs: Outputs::new(&inputs), file: None })
    }

    /// Applies [`Results::select`] to the results and to the file that is written.
    ///
    /// # Errors
    /// See [`Results::select`].
    pub fn select(&mut self, variants: &[String], baseline: &[String]) -> Result<(), Error> {
        self.results = self.results.select(variants, baseline)?;
        Ok(())
    }

    /// Accepts warnings by their names, in the results and in the file that is written.
    pub fn accept_warnings(&mut self, names: Vec<String>) {
        self.results.header.accepted_warnings.extend(names);
    }

    /// Sets the file to write.
    ///
    /// # Errors
    /// See [`new`](Self::new).
    pub fn set_output(&mut self, output: &Path, replace: bool) -> Result<(), Error> {
        self.ensure_no_gaps()?;
        let format = self.shards[0].format;
        let file = SweepFile::open(output, &mut self.outputs)?.with_format_for_device(output, format);
        if !replace {
            ensure_superseded(output, &self.results).map_err(Error::occupied)?;
        }
        // A CSV file lacks the details of the runs.
        if format == Format::Csv && file.format != format {
            return Err(Error::OutputFormat(output.to_owned()));
        }
        self.file = Some(file);
        Ok(())
    }

    /// Fails if one of several files is unfinished. A sweep file or a report cannot have gaps between its seeds.
    fn ensure_no_gaps(&self) -> Result<(), Error> {
        match self.shards.iter().find(|shard| !shard.is_complete()) {
            Some(shard) if self.shards.len() > 1 => Err(Error::Merge {
                path: shard.path.clone(),
                first: self.shards[0].path.clone(),
                problem: MergeProblem::Unfinished,
            }),
            _ => Ok(()),
        }
    }

    /// Runs some seeds of the files again, to confirm that they belong together. `source` is the scenario, if there is one and it is
    /// available. Returns a note if the files are from several builds, or from one whose runs differ from this build's.
    ///
    /// # Errors
    /// Fails if the runs of some files differ from those of the others, or may differ and cannot be compared.
    pub fn confirm(&self, source: Option<&Source>, context: &Context<'_>) -> Result<Option<Notice>, Error> {
        let [first, _, ..] = &self.shards[..] else { return Ok(None) };
        let other_build = self.shards.iter().find(|shard| shard.header.build != first.header.build);
        let sweep = if first.header.host.is_none() { Sweep::of_saved(first, source, context) } else { None };
        let Some(sweep) = sweep else {
            let text = "the files are from different builds, and their runs could not be repeated here to compare them";
            return Ok(other_build.map(|_| Notice::note("other-build", text)));
        };

        let start = Instant::now();
        let mut checked: Vec<(&StoredSweep, Option<Mismatch>)> = Vec::new();
        for shard in &self.shards {
            let build = shard.header.build.as_deref();
            let is_known = checked.iter().any(|(other, _)| other.header.build.as_deref() == build);
            if is_known && checked.len() > 1 && start.elapsed() > CONFIRMATION_TIME {
                continue;
            }
            // All the samples of a build are repeated only if the files have several.
            let trusted = if other_build.is_none() || is_known { build } else { Some("") };
            let Some(loaded) = Loaded::of_strategies(shard, trusted) else { continue };
            let run = |row, seed| sweep.run_seed(row, seed, context.interrupted);
            match loaded.confirm(&run, context.limits, context.interrupted) {
                Err(Error::ResumeMismatch { mismatch, .. }) => checked.push((shard, Some(mismatch))),
                other => checked.extend(other?.then_some((shard, None))),
            }
        }

        let Some((stale, Some(mismatch))) = checked.iter().find(|(_, mismatch)| mismatch.is_some()) else {
            let text = "the files are from different builds, which agree on a sample of the seeds";
            return Ok(other_build.map(|_| Notice::note("other-build", text)));
        };
        let build = describe_build(stale.header.build.as_deref());
        let problem = match checked.iter().find(|(_, mismatch)| mismatch.is_none()) {
            Some(_) => MergeProblem::Mismatch(mismatch.clone()),
            None if other_build.is_some() => MergeProblem::Build(build),
            None => {
                let text = format!(
                    "the files are from {build}, whose runs differ from this build's, so they may not replay"
                );
                return Ok(Some(Notice::note("other-build", text)));
            }
        };
        Err(Error::Merge { path: stale.path.clone(), first: first.path.clone(), problem })
    }

    /// Returns the merged results.
    pub fn results(&self) -> &Results {
        &self.results
    }

    /// Sets the path of the scenario's file in replay commands, for shards that ran in another directory.
    pub fn set_scenario_path(&mut self, path: &Path) {
        self.results.set_scenario_path(path);
    }

    /// Reads the results by seed, for [`Results::grid`].
    ///
    /// # Errors
    /// Fails if a file cannot be read, or if one of several is unfinished.
    pub fn map_seeds(&mut self) -> Result<(), Error> {
        self.ensure_no_gaps()?;
        self.results.seed_map = Some(SeedMap::new(&self.results.header, &self.shards)?);
        Ok(())
    }

    /// Returns the set of output files. A file opened through it cannot overwrite any of the sweep files.
    pub fn outputs(&mut self) -> &mut Outputs {
        &mut self.outputs
    }

    /// Writes the merged file, which has the same bytes as a single sweep of all the seeds.
    ///
    /// # Errors
    /// Fails if the file cannot be written or `interrupted` is set. Any old file is then unchanged.
    pub fn write(self, interrupted: Option<&AtomicBool>) -> Result<Results, Error> {
        if let Some(file) = &self.file {
            file.write(&self.results, interrupted, |out| {
                self.shards
                    .iter()
                    .try_for_each(|shard| shard.convert_runs(&self.results.header, file.format, out))
            })?;
        }
        Ok(self.results)
    }
}

/// Sums the totals of files that are sorted by seed, after validating each file and checking that their seeds have
/// no gaps or overlaps.
fn merge_totals(shards: &[StoredSweep]) -> Result<Results, Error> {
    let (first, last) = shards.first().zip(shards.last()).ok_or(Error::NothingToMerge)?;
    let end_seed = last.header.shard.map_or(end_of(last), |sharding| sharding.end_seed);
    let seeds = first.header.all_seeds().start..end_seed;
    let behavior_hash = shards.iter().find_map(|shard| shard.header.behavior_hash.clone());
    let stated_criterion = shards.iter().find_map(|shard| shard.header.stated_criterion);
    let header = Header {
        shard: None,
        first_seed: seeds.start,
        end_seed: seeds.end,
        behavior_hash,
        replay: shards.iter().find_map(|shard| shard.header.replay.clone()),
        titles: shards.iter().flat_map(|shard| shard.header.titles.clone()).collect(),
        criterion: stated_criterion.unwrap_or(first.header.criterion),
        stated_criterion,
        build: first
            .header
            .build
            .clone()
            .filter(|_| shards.iter().all(|shard| shard.header.build == first.header.build)),
        accepted_warnings: shards.iter().flat_map(|shard| shard.header.accepted_warnings.clone()).collect(),
        is_unpaired: shards.iter().any(|shard| shard.header.is_unpaired),
        is_partial: !shards.iter().all(StoredSweep::is_complete),
        ..first.header.clone()
    };
    let mut results = Results::new(header, None)?;
    let Results { header, progress: total, .. } = &mut results;
    let mut covered_until = seeds.start;
    for shard in shards {
        let error = |problem| Error::Merge { path: shard.path.clone(), first: first.path.clone(), problem };
        validate(shard, first).map_err(error)?;
        if shards.len() > 1 && shard.is_complete() && finished_seeds(shard).end < end_of(shard) {
            return Err(error(MergeProblem::StoppedEarly));
        }
        if let Some(criterion) =
            shard.header.stated_criterion.filter(|&criterion| criterion != header.criterion)
        {
            let is_campaign = criterion == Criterion::Guarantees;
            return Err(error(MergeProblem::Mismatch(Mismatch::Command { is_campaign })));
        }
        if shard.header.first_seed < covered_until {
            return Err(error(MergeProblem::Overlap(shard.header.first_seed)));
        }
        if shard.header.first_seed > covered_until {
            return Err(Error::MissingSeeds(covered_until..shard.header.first_seed));
        }
        covered_until = end_of(shard);

        let Some(progress) = &shard.progress else { continue };
        let mut tallies = progress.tallies.iter().zip(&total.tallies);
        if let Some(file) = tallies.find_map(|(tally, sum)| tally.binaries.conflict(&sum.binaries)) {
            return Err(error(MergeProblem::Mismatch(Mismatch::Program(file))));
        }
        total.next_seed = progress.next_seed;
        for (sum, tally) in total.tallies.iter_mut().zip(&progress.tallies) {
            // A file that states no criterion takes that of the others.
            if shard.header.criterion == header.criterion {
                sum.merge(tally);
            } else {
                sum.merge(&Tally { severities: Severities::of_totals(tally, header), ..tally.clone() });
            }
        }
    }
    if covered_until < seeds.end {
        return Err(Error::MissingSeeds(covered_until..seeds.end));
    }
    total.is_complete = !header.is_partial;
    Ok(results)
}

/// Returns the end of the seeds that a file is meant to have. A search that was given only a time has those that it reached.
fn end_of(file: &StoredSweep) -> u64 {
    if file.header.is_unlimited() && file.is_complete() {
        finished_seeds(file).end
    } else {
        file.header.end_seed
    }
}

/// Checks that a file is intact and from the same sweep as `first`.
fn validate(shard: &StoredSweep, first: &StoredSweep) -> Result<(), MergeProblem> {
    if let Some(reason) = &shard.corruption {
        return Err(MergeProblem::Corrupted(reason.clone()));
    }
    if let Some(mismatch) = first.header.mismatch(&shard.header) {
        return Err(MergeProblem::Mismatch(mismatch));
    }
    // Unlike resuming, merging cannot run a program to confirm a file without this version.
    if let (found, expected) = (shard.header.host, first.header.host)
        && found != expected
    {
        return Err(MergeProblem::Mismatch(Mismatch::HostSimulation { found, expected }));
    }
    if shard.format != first.format {
        return Err(MergeProblem::Format(first.path.clone()));
    }
    let sharding = |file: &StoredSweep| {
        file.header.shard.map(|sharding| (sharding.shard.total, sharding.first_seed, sharding.end_seed))
    };
    if sharding(shard) != sharding(first) {
        return Err(MergeProblem::Shards(first.path.clone()));
    }
    Ok(())
}

/// Checks that overwriting `path` with the merged sweep loses nothing.
fn ensure_superseded(path: &Path, merged: &Results) -> Result<(), Error> {
    let Some(old) = StoredSweep::read_existing_output(path)? else { return Ok(()) };
    let Range { start, end } =
        if merged.is_complete() { merged.seeds() } else { merged.seeds().start..merged.progress.next_seed };
    // An unfinished file may replace an earlier state of itself.
    let old_seeds = if merged.is_complete() && !old.header.is_unlimited() {
        old.header.seeds()
    } else {
        finished_seeds(&old)
    };
    let is_covered = start <= old_seeds.start && old_seeds.end <= end;
    match merged.header.mismatch(&old.header).or((!is_covered).then_some(Mismatch::Seeds(old_seeds))) {
        Some(mismatch) => Err(Error::DifferentSweep { path: path.to_owned(), mismatch }),
        None => Ok(()),
    }
}
