//! Makes one file of the parts of a sweep.

use super::write::Places;
use super::{Earlier, Header, State, Tally, Whole};
use crate::exit::Failure;
use crate::target::shown;

/// Several files of one sweep that follow each other, and what they come to.
pub(in super::super::super) struct Merged {
    parts: Vec<Earlier>,
    pub header: Header,
    pub state: State,
}

impl Merged {
    /// Makes sure that the parts belong together, and that none is missing.
    pub(in super::super::super) fn new(mut parts: Vec<Earlier>) -> Result<Self, Failure> {
        let refused = |part: &Earlier, why: &str| {
            Failure::usage(format!("cannot merge `{}`: {why}", shown(&part.path)))
        };
        anachron_sorted::by_key(&mut parts, |part| (part.header.first_seed, part.header.end_seed));
        let first = parts.first().ok_or_else(|| Failure::internal("no files to merge"))?;
        let whole = first.header.shard;
        let mut header = Header { shard: None, ..first.header.clone() };
        if let Some(Whole { first_seed, end_seed, .. }) = whole {
            (header.first_seed, header.end_seed) = (first_seed, end_seed);
        }
        let mut state = State {
            complete: true,
            next_seed: header.first_seed,
            tallies: vec![Tally::default(); header.arms.len()],
        };
        for part in &parts {
            if let Some(damage) = &part.damage {
                return Err(refused(part, damage).with_hint("rerun its seeds with `anachron sweep`"));
            }
            if let Some(why) = first.header.differs(&part.header) {
                return Err(refused(part, &why).with_hint(format!(
                    "all files must use the same scenario and options as `{}`",
                    shown(&first.path)
                )));
            }
            if part.format != first.format {
                return Err(refused(
                    part,
                    &format!("its format differs from that of `{}`", shown(&first.path)),
                )
                .with_hint("the files must be all JSON Lines or all CSV"));
            }
            let range =
                |whole: Option<Whole>| whole.map(|whole| (whole.of, whole.first_seed, whole.end_seed));
            if range(part.header.shard) != range(whole) {
                let why = format!("it is not a shard of the same sweep as `{}`", shown(&first.path));
                return Err(
                    refused(part, &why).with_hint("run all shards with the same `--seeds` and shard count")
                );
            }
            let Some(found) = part.state.as_ref().filter(|state| state.complete) else {
                return Err(refused(part, "the sweep is unfinished")
                    .with_hint("finish it with `anachron sweep <SCENARIO> --resume <FILE>`"));
            };
            let Header { first_seed, end_seed, .. } = part.header;
            if found.next_seed != end_seed {
                return Err(refused(part, "the sweep stopped before its last seed")
                    .with_hint("rerun it without `--until-violation` or `--fail-fast`"));
            }
            if first_seed < state.next_seed {
                return Err(refused(
                    part,
                    &format!("its seeds overlap those of another file, starting at seed {first_seed}"),
                ));
            }
            if first_seed > state.next_seed {
                return Err(missing(state.next_seed, first_seed));
            }
            state.next_seed = end_seed;
            state.tallies.iter_mut().zip(&found.tallies).for_each(|(sum, tally)| sum.merge(tally));
        }
        match whole {
            Some(whole) if state.next_seed < whole.end_seed => {
                return Err(missing(state.next_seed, whole.end_seed));
            }
            Some(_) => {}
            None => header.end_seed = state.next_seed,
        }
        Ok(Self { parts, header, state })
    }

    /// Writes the whole: the same bytes as one sweep of the whole range.
    pub(in super::super::super) fn write(&self, places: &Places) -> Result<(), Failure> {
        if self.parts.iter().any(|part| part.format != places.format) {
            return Err(Failure::usage(format!(
                "the output file `{}` has a different format from the input files",
                shown(&places.path)
            ))
            .with_hint("give it the same extension as the input files"));
        }
        places.write(&self.header, &self.state, true, |out| {
            self.parts.iter().try_for_each(|part| part.copy_runs(out))
        })
    }
}

fn missing(from: u64, to: u64) -> Failure {
    Failure::usage(format!("seeds {from}..{to} are missing")).with_hint("add the file that covers them")
}
