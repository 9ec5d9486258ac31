//! Combines the files of a sweep's shards.

use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use super::file::{Format, StoredSweep, SweepFile};
use super::header::Header;
use super::report::SeedMap;
use super::results::Progress;
use super::saved::{CONFIRMATION_TIME, Loaded, describe_build};
use super::{Criterion, Error, MergeProblem, Mismatch, Results, Sweep};
use crate::output::Outputs;
use crate::scenarios::Source;
use crate::studies::Evaluator;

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
    /// Fails if a file is invalid or unfinished, if the files differ in more than their seeds, or if seeds are missing or repeated.
    /// Also fails if `output` cannot be written, must not be overwritten, or is JSON Lines although the inputs are CSV.
    pub fn new(inputs: &[impl AsRef<Path>], output: &Path, replace: bool) -> Result<Self, Error> {
        let mut merge = Self::open(inputs)?;
        merge.set_output(output, replace)?;
        Ok(merge)
    }

    /// Like [`new`](Self::new), without an output file.
    ///
    /// # Errors
    /// See [`new`](Self::new).
    #[doc(hidden)]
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
    #[doc(hidden)]
    pub fn select(&mut self, variants: &[String], baseline: &[String]) -> Result<(), Error> {
        self.results = self.results.select(variants, baseline)?;
        Ok(())
    }

    /// Accepts warnings by their names, in the results and in the file that is written.
    #[doc(hidden)]
    pub fn accept_warnings(&mut self, names: Vec<String>) {
        self.results.header.accepted_warnings.extend(names);
    }

    /// Sets the file to write.
    ///
    /// # Errors
    /// See [`new`](Self::new).
    #[doc(hidden)]
    pub fn set_output(&mut self, output: &Path, replace: bool) -> Result<(), Error> {
        if !replace {
            ensure_superseded(output, &self.results.header).map_err(Error::occupied)?;
        }
        let format = self.shards[0].format;
        let file = SweepFile::open(output, &mut self.outputs)?.with_format_for_device(output, format);
        // A CSV file lacks the details of the runs.
        if format == Format::Csv && file.format != format {
            return Err(Error::OutputFormat(output.to_owned()));
        }
        self.file = Some(file);
        Ok(())
    }

    /// Runs some seeds of the files again, to confirm that they belong together. `source` is the scenario, if there is one and it is
    /// available. Returns a warning if the files are from several builds, or from one whose runs differ from this build's.
    ///
    /// # Errors
    /// Fails if the runs of some files differ from those of the others, or may differ and cannot be compared.
    #[doc(hidden)]
    pub fn confirm(
        &self,
        source: Option<&Source>,
        evaluator: &Evaluator<'_>,
    ) -> Result<Option<String>, Error> {
        let [first, _, ..] = &self.shards[..] else { return Ok(None) };
        let other_build = self.shards.iter().find(|shard| shard.header.build != first.header.build);
        let sweep = if first.header.host.is_none() {
            Sweep::of_saved(&first.header, source, evaluator)
        } else {
            None
        };
        let Some(sweep) = sweep else {
            return Ok(other_build.map(|_| {
                "warning: the files are from different builds, and their runs could not be repeated here to compare them".to_owned()
            }));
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
            let run = |row, seed| sweep.run_seed(row, seed, evaluator.interrupted);
            match loaded.confirm(&run, evaluator.limits, evaluator.interrupted) {
                Err(Error::ResumeMismatch { mismatch, .. }) => checked.push((shard, Some(mismatch))),
                other => checked.extend(other?.then_some((shard, None))),
            }
        }

        let Some((stale, Some(mismatch))) = checked.iter().find(|(_, mismatch)| mismatch.is_some()) else {
            return Ok(other_build.map(|_| {
                "warning: the files are from different builds, which agree on a sample of the seeds"
                    .to_owned()
            }));
        };
        let build = describe_build(stale.header.build.as_deref());
        let problem = match checked.iter().find(|(_, mismatch)| mismatch.is_none()) {
            Some(_) => MergeProblem::Mismatch(mismatch.clone()),
            None if other_build.is_some() => MergeProblem::Build(build),
            None => {
                return Ok(Some(format!(
                    "warning: the files are from {build}, whose runs differ from this build's, so they may not replay"
                )));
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
    /// Fails if a file cannot be read.
    #[doc(hidden)]
    pub fn map_seeds(&mut self) -> Result<(), Error> {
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
    let seeds = first.header.all_seeds().start..last.header.all_seeds().end;
    // Files from earlier builds do not have this hash.
    let behavior_hash = shards.iter().find_map(|shard| shard.header.behavior_hash.clone());
    let header = Header {
        shard: None,
        first_seed: seeds.start,
        end_seed: seeds.end,
        behavior_hash,
        replay: shards.iter().find_map(|shard| shard.header.replay.clone()),
        titles: shards.iter().flat_map(|shard| shard.header.titles.clone()).collect(),
        criterion: shards.iter().find_map(|shard| shard.header.criterion),
        build: first
            .header
            .build
            .clone()
            .filter(|_| shards.iter().all(|shard| shard.header.build == first.header.build)),
        accepted_warnings: shards.iter().flat_map(|shard| shard.header.accepted_warnings.clone()).collect(),
        is_unpaired: shards.iter().any(|shard| shard.header.is_unpaired),
        ..first.header.clone()
    };
    let mut results = Results::new(header, None)?;
    let Results { header, progress: total, .. } = &mut results;
    for shard in shards {
        let error = |problem| Error::Merge { path: shard.path.clone(), first: first.path.clone(), problem };
        let progress = validate(shard, first).map_err(error)?;
        if let Some(criterion) = shard.header.criterion.filter(|&criterion| criterion != header.criterion()) {
            let is_campaign = criterion == Criterion::Guarantees;
            return Err(error(MergeProblem::Mismatch(Mismatch::Command { is_campaign })));
        }
        if shard.header.first_seed < total.next_seed {
            return Err(error(MergeProblem::Overlap(shard.header.first_seed)));
        }
        if shard.header.first_seed > total.next_seed {
            return Err(Error::MissingSeeds(total.next_seed..shard.header.first_seed));
        }
        let mut tallies = progress.tallies.iter().zip(&total.tallies);
        if let Some(file) = tallies.find_map(|(tally, sum)| tally.binaries.conflict(&sum.binaries)) {
            return Err(error(MergeProblem::Mismatch(Mismatch::Program(file))));
        }
        total.next_seed = shard.header.end_seed;
        total.tallies.iter_mut().zip(&progress.tallies).for_each(|(sum, tally)| sum.merge(tally, header));
    }
    if total.next_seed < seeds.end {
        return Err(Error::MissingSeeds(total.next_seed..seeds.end));
    }
    total.is_complete = true;
    Ok(results)
}

/// Checks that a file is complete and from the same sweep as `first`, and returns its totals.
fn validate<'a>(shard: &'a StoredSweep, first: &StoredSweep) -> Result<&'a Progress, MergeProblem> {
    if let Some(reason) = &shard.corruption {
        return Err(MergeProblem::Corrupted(reason.clone()));
    }
    if let Some(mismatch) = first.header.mismatch(&shard.header) {
        return Err(MergeProblem::Mismatch(mismatch));
    }
    // Unlike resuming, merging cannot run a program to confirm a file from an earlier build.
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
    let progress =
        shard.progress.as_ref().filter(|progress| progress.is_complete).ok_or(MergeProblem::Unfinished)?;
    if progress.next_seed == shard.header.end_seed { Ok(progress) } else { Err(MergeProblem::StoppedEarly) }
}

/// Checks that overwriting `path` with the merged sweep loses nothing.
fn ensure_superseded(path: &Path, merged: &Header) -> Result<(), Error> {
    let Some(StoredSweep { header: old, .. }) = StoredSweep::read_existing_output(path)? else {
        return Ok(());
    };
    let is_covered = merged.first_seed <= old.first_seed && old.end_seed <= merged.end_seed;
    match merged.mismatch(&old).or((!is_covered).then(|| Mismatch::Seeds(old.seeds()))) {
        Some(mismatch) => Err(Error::DifferentSweep { path: path.to_owned(), mismatch }),
        None => Ok(()),
    }
}
