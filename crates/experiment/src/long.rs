//! Judges histories that are too long to be kept: piece by piece, from a few numbers an operation.
//!
//! One thread reads and parses, the other judges. If two values show that there is no order, the text is read once more for the
//! operations on them: those prove it to [`judge`](crate::judge::judge()). What can't be told this way is read whole.

use std::io::{self, Read};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::sync_channel;
use std::thread;

use anachron_checker::CheckOptions;
use anachron_checker::bulk::{Bulk, Conclusion};
use anachron_history::{Plain, PlainEffect, PlainReader};

/// How much text is read at a time.
const PIECE: usize = 1 << 20;
/// A line that is longer is not plain.
const LONGEST_LINE: usize = 1 << 16;
/// Size in bytes above which the excerpt of a violation is thinned out.
const EXCERPT_BYTES: usize = 1 << 20;
/// Number of leading operations of each kind that survive thinning.
const EXCERPT_OPERATIONS: usize = 200;

/// What a long history has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Counted {
    /// How many operations.
    pub operations: u64,
    /// How many of them are of unknown outcome.
    pub unknown: u64,
    /// How many clients.
    pub clients: usize,
    /// How many objects.
    pub objects: usize,
}

/// What is known of a long history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Long {
    /// It is linearizable.
    Linearizable(Counted),
    /// It is not, as these of its lines show.
    Shown(Counted, Vec<u8>),
}

/// Judges native JSON Lines. `text` opens them, once more if there is something to prove. Nothing if they can't be judged this way, or
/// after an interrupt.
///
/// # Errors
/// When the text can't be read.
pub fn judge_long<T: Read + Send>(
    text: impl Fn() -> io::Result<T>,
    options: &CheckOptions,
    memory: usize,
    interrupted: &AtomicBool,
) -> io::Result<Option<Long>> {
    let mut reader = PlainReader::default();
    let bulk = reader.number(&options.initial).and_then(|initial| Bulk::new(options.model, initial, memory));
    let Some(bulk) = bulk.filter(|_| !options.any_initial) else { return Ok(None) };
    let Some((bulk, reader)) = read_all(text()?, bulk, reader, interrupted)? else { return Ok(None) };
    let counted = Counted {
        operations: reader.operations(),
        unknown: reader.unknown(),
        clients: reader.clients().len(),
        objects: reader.keys().len(),
    };
    drop(reader);
    Ok(match bulk.conclude() {
        Conclusion::Linearizable => Some(Long::Linearizable(counted)),
        Conclusion::Clash { object, values } => {
            let lines = lines_about(text()?, options, object, &values, interrupted)?;
            lines.map(|lines| Long::Shown(counted, lines))
        }
        Conclusion::Unsaid => None,
    })
}

/// Tells the judge all operations; nothing if a line is not plain, or no operation has an answer.
fn read_all(
    text: impl Read + Send,
    mut bulk: Bulk,
    mut reader: PlainReader,
    interrupted: &AtomicBool,
) -> io::Result<Option<(Bulk, PlainReader)>> {
    let (sender, pieces) = sync_channel::<Vec<Plain>>(2);
    thread::scope(|scope| {
        let reading = thread::Builder::new().spawn_scoped(scope, move || {
            let is_plain = for_each_piece(text, |lines| match reader.read(lines) {
                Some(read) => sender.send(read.to_vec()).is_ok(),
                None => false,
            })?;
            Ok::<_, io::Error>(is_plain.then_some(reader))
        })?;
        for piece in &pieces {
            if !bulk.add(&piece) || interrupted.load(Ordering::Relaxed) {
                break;
            }
        }
        // The other thread stops at the next piece.
        drop(pieces);
        let reader = reading.join().expect("reading does not panic")?;
        // After an interrupt, the reader may have reached the end although the last pieces were not checked.
        let reader = reader.filter(|reader| reader.is_answered() && !interrupted.load(Ordering::Relaxed));
        Ok(reader.map(|reader| (bulk, reader)))
    })
}

/// The lines that tell of these values of an object.
fn lines_about(
    text: impl Read,
    options: &CheckOptions,
    object: u32,
    values: &[u64],
    interrupted: &AtomicBool,
) -> io::Result<Option<Vec<u8>>> {
    let mut reader = PlainReader::default();
    // Values get the same numbers as before.
    reader.number(&options.initial);
    let mut found = Vec::new();
    let mut limit = EXCERPT_BYTES;
    let is_whole = for_each_piece(text, |lines| {
        let is_plain = reader.find(lines, object, values, &mut found).is_some();
        if found.len() > limit
            && let Some(thinned) = thin_out(&found)
        {
            limit = EXCERPT_BYTES.max(2 * thinned.len());
            found = thinned;
        }
        is_plain && !interrupted.load(Ordering::Relaxed)
    })?;
    Ok(is_whole.then_some(found))
}

/// Drops redundant lines from an excerpt, so that its size does not depend on how often a value was read.
///
/// The violation depends only on each value's write, earliest return and latest call. Those lines are kept.
fn thin_out(excerpt: &[u8]) -> Option<Vec<u8>> {
    let mut reader = PlainReader::default();
    let operations = reader.read(excerpt)?;
    let mut effects: Vec<PlainEffect> = Vec::new();
    let mut is_kept = vec![false; operations.len()];
    for operation in operations {
        if effects.contains(&operation.effect) {
            continue;
        }
        effects.push(operation.effect);
        let alike = || (0..operations.len()).filter(|&index| operations[index].effect == operation.effect);
        let earliest = alike().min_by_key(|&index| operations[index].returned);
        let latest = alike().max_by_key(|&index| operations[index].call);
        for index in alike().take(EXCERPT_OPERATIONS).chain(earliest).chain(latest) {
            is_kept[index] = true;
        }
    }
    let lines = excerpt.split_inclusive(|&byte| byte == b'\n').zip(is_kept);
    Some(lines.filter(|&(_, is_kept)| is_kept).flat_map(|(line, _)| line).copied().collect())
}

/// Hands the text to `take` in pieces of whole lines, until it says no. Returns whether it never did.
fn for_each_piece(mut text: impl Read, mut take: impl FnMut(&[u8]) -> bool) -> io::Result<bool> {
    let mut buffer = vec![0; PIECE + LONGEST_LINE];
    let mut length = 0;
    loop {
        let read = match text.read(&mut buffer[length..]) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            read => read?,
        };
        length += read;
        if read == 0 {
            return Ok(take(&buffer[..length]));
        }
        if length < PIECE {
            continue;
        }
        let Some(end) = buffer[..length].iter().rposition(|&byte| byte == b'\n') else { return Ok(false) };
        if !take(&buffer[..end]) {
            return Ok(false);
        }
        buffer.copy_within(end..length, 0);
        length -= end;
        if length > LONGEST_LINE {
            return Ok(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use anachron_checker::Model;
    use anachron_checker::testing::{Shape, linearizable, plant_violation};
    use anachron_history::{Format, parse, write_json_lines};

    use super::*;
    use crate::judge::{Limits, judge};

    fn text(model: Model, is_violated: bool) -> Vec<u8> {
        let shape = Shape {
            model,
            operations: 30_000,
            concurrency: 8,
            values: 0,
            keys: 3,
            unknown_permille: 0,
            seed: 5,
        };
        let mut history = linearizable(&shape);
        if is_violated {
            plant_violation(&mut history, 5);
        }
        let mut text = Vec::new();
        write_json_lines(&history, &mut text).expect("memory takes everything");
        text
    }

    fn long(text: &[u8], model: Model) -> Option<Long> {
        let options = CheckOptions::new(model).initial(anachron_checker::testing::initial(model));
        judge_long(|| Ok(text), &options, usize::MAX, &AtomicBool::new(false)).expect("it is in memory")
    }

    #[test]
    fn a_long_history_is_judged_without_being_kept() {
        for model in [Model::Register, Model::Queue] {
            let Some(Long::Linearizable(counted)) = long(&text(model, false), model) else {
                panic!("{model} is linearizable")
            };
            assert_eq!((counted.operations, counted.clients, counted.objects), (30_000, 8, 3));
        }
    }

    #[test]
    fn a_few_lines_show_that_there_is_no_order() {
        let whole = text(Model::Register, true);
        let Some(Long::Shown(counted, lines)) = long(&whole, Model::Register) else {
            panic!("a violation was planted")
        };
        let few = parse(&lines, Some(Format::JsonLines)).expect("lines of a history").history;
        assert!(counted.operations == 30_000 && few.records.len() < 100, "{} operations", few.records.len());
        let options =
            CheckOptions::new(Model::Register).initial(anachron_checker::testing::initial(Model::Register));
        let judged = judge(&few, &options, Limits::default(), &AtomicBool::new(false)).expect("a register");
        assert_eq!(judged.decision(), anachron_checker::Decision::NotLinearizable);
    }

    #[test]
    fn what_is_not_plain_is_left_to_others() {
        let mut other = text(Model::Register, false);
        other.extend_from_slice(b"{\"client\":0,\"f\":\"cas\",\"arg\":[1,2],\"ret\":true,\"call\":99999999,\"return\":99999999}\n");
        assert_eq!(long(&other, Model::Register), None);
        assert_eq!(
            long(b"{\"client\":0,\"f\":\"read\",\"ret\":null,\"call\":1,\"return\":null}", Model::Register),
            None
        );
    }
}
