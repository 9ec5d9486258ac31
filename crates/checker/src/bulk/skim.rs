//! Passes over the stretches of a long stream in which nothing is wrong with its registers or queues.
//!
//! ```text
//! w(1) r→1 w(2) r→2 …     nothing is wrong: only what may still be read is remembered
//! … r→1                   something may be: a judge is told the last lines
//! ```
//!
//! [`Online`](crate::stream::Online) knows each operation, and tells exactly when a stream went wrong and why. That takes ten times as
//! long as to read a line. Here only a few numbers of each value are kept, by the rules that `stream::clusters` and `stream::elements`
//! prove, and looked at now and then. Whatever is not plainly right ends it. [`Skim::into_rest`] then has what a judge needs to go on as if it had heard every line: the
//! text since the last look but one, and of the lines before it those that show what each object may hold.
//!
//! So nothing is missed, and a false alarm costs no more than time.

mod elements;
mod zones;

use std::collections::VecDeque;
use std::io::BufRead as _;

use anachron_history::{Plain, PlainEffect, PlainReader};
use anachron_vocabulary::Value;

use crate::{CheckOptions, Model};
use elements::Elements;
use zones::Zones;

/// How much text is read at a time.
const PIECE: usize = 1 << 16;
/// A line that is longer is not plain.
const LONGEST_LINE: usize = 1 << 16;
/// How much text comes between two looks, at least. It is no less than the lines that matter, so that looks take no more than reading.
const STRETCH: usize = 1 << 18;
/// Clients, keys and texts are numbered anew once there are so many more of them than lines that matter.
const NAMES: usize = 1 << 16;

/// What is known of the objects.
#[derive(Debug)]
enum Known {
    Registers(Zones),
    Queues(Elements),
}

impl Known {
    /// Takes an operation; false if it can't be judged here.
    #[inline]
    fn add(&mut self, line: u64, plain: &Plain) -> bool {
        match self {
            Self::Registers(zones) => zones.add(line, plain),
            Self::Queues(elements) => elements.add(line, plain),
        }
    }

    /// True if nothing that was over before the watermark is wrong.
    fn is_fine(&self, watermark: i64) -> bool {
        match self {
            Self::Registers(zones) => zones.are_fine(watermark),
            Self::Queues(elements) => elements.are_fine(watermark),
        }
    }

    /// Forgets what no later operation can see. True if there was any.
    fn forget(&mut self, watermark: i64) -> bool {
        match self {
            Self::Registers(zones) => zones.forget(watermark),
            Self::Queues(elements) => elements.forget(watermark),
        }
    }

    /// The lines that show what is left, in their order.
    fn lines(&self) -> Vec<u64> {
        match self {
            Self::Registers(zones) => zones.lines(),
            Self::Queues(elements) => elements.lines(),
        }
    }
}

/// A stream of registers or queues in which nothing was wrong so far.
#[derive(Debug)]
pub struct Skim {
    model: Model,
    initial: Value,
    memory: usize,
    /// [`STRETCH`] and [`NAMES`], or less in tests.
    stretch: usize,
    names: usize,
    /// How much text comes before the next look.
    due: usize,
    reader: PlainReader,
    known: Known,
    progress: Progress,
    /// The last two looks at which nothing was wrong, and the text that came after each.
    looks: VecDeque<Look>,
    /// How many lines there were at the last look, and the watermark then.
    sound: (u64, i64),
}

/// Up to when all was told: no operation comes more than so many lines late.
#[derive(Clone, Debug)]
pub struct Progress {
    lag: usize,
    /// The latest call up to each of the last lines, as many as may come late.
    pub calls: VecDeque<i64>,
    /// The latest call.
    pub latest_call: i64,
    /// Whatever is not told yet was called at this time or later.
    pub watermark: i64,
}

/// A moment at which nothing was wrong, and what came after it.
#[derive(Debug)]
pub struct Look {
    /// How many lines had been read.
    pub line: u64,
    /// The numbers of the lines that show what each object may hold…
    pub numbers: Vec<u64>,
    /// …and these lines; none yet of the last look, as they stand in the one before it.
    pub shown: Lines,
    /// All else that was written had been overwritten by operations that returned before this time.
    pub forgotten_before: Option<i64>,
    /// Up to when all was told.
    pub progress: Progress,
    /// All that came since; the last line may not have ended.
    pub text: Lines,
}

/// Lines one after another, each with its line feed.
#[derive(Clone, Debug, Default)]
pub struct Lines {
    /// Their text, and the beginning of the next one.
    pub text: Vec<u8>,
    ends: Vec<usize>,
}

impl Lines {
    /// Each line that has ended.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, &end)| &self.text[start..end])
    }

    fn end(&self) -> usize {
        self.ends.last().copied().unwrap_or(0)
    }

    fn push(&mut self, line: &[u8]) {
        self.text.extend_from_slice(line);
        self.ends.push(self.text.len());
    }

    /// Notes where lines end that have ended since this was last asked. Returns how many, and their text.
    fn ended(&mut self) -> (usize, &[u8]) {
        let (start, before) = (self.end(), self.ends.len());
        let mut left = &self.text[start..];
        // Looks at many bytes at a time.
        while let Ok(length @ 1..) = { left }.skip_until(b'\n')
            && left[length - 1] == b'\n'
        {
            left = &left[length..];
            self.ends.push(self.text.len() - left.len());
        }
        (self.ends.len() - before, &self.text[start..self.end()])
    }
}

impl<'a> FromIterator<&'a [u8]> for Lines {
    fn from_iter<I: IntoIterator<Item = &'a [u8]>>(lines: I) -> Self {
        let mut all = Self::default();
        lines.into_iter().for_each(|line| all.push(line));
        all
    }
}

impl Look {
    /// The lines of these numbers: some mattered before, some came since.
    fn pick(&self, numbers: &[u64]) -> impl Iterator<Item = &[u8]> {
        let before = self.numbers.iter().copied().zip(self.shown.iter());
        let since = (self.line + 1..).zip(self.text.iter());
        let mut numbers = numbers.iter().peekable();
        let lines = before.chain(since).filter(move |(number, _)| numbers.next_if_eq(&number).is_some());
        lines.map(|(_, line)| line)
    }
}

impl Progress {
    /// Takes note of an operation; false if it came too late.
    fn hear(&mut self, plain: &Plain) -> bool {
        if plain.effect == PlainEffect::Nothing {
            return true;
        }
        if plain.returned.is_some() {
            self.latest_call = self.latest_call.max(plain.call);
        }
        let is_in_time = plain.call >= self.watermark;
        self.calls.push_back(self.latest_call);
        if self.calls.len() > self.lag {
            self.watermark = self.watermark.max(self.calls.pop_front().unwrap_or(i64::MIN));
        }
        is_in_time
    }
}

impl Skim {
    /// Begins at the start of a stream whose operations come at most `lag` lines late. Nothing for other models than registers and queues.
    pub fn new(options: &CheckOptions, lag: usize, memory: usize) -> Option<Self> {
        if options.any_initial {
            return None;
        }
        let (model, initial) = (options.model, options.initial.clone());
        let (reader, known) = begin(model, &initial, memory)?;
        let progress = Progress { lag, calls: VecDeque::new(), latest_call: i64::MIN, watermark: i64::MIN };
        let start = Look {
            line: 0,
            numbers: Vec::new(),
            shown: Lines::default(),
            forgotten_before: None,
            progress: progress.clone(),
            text: Lines::default(),
        };
        Some(Self {
            model,
            initial,
            memory,
            stretch: STRETCH,
            names: NAMES,
            due: STRETCH,
            reader,
            known,
            progress,
            looks: VecDeque::from([start]),
            sound: (0, i64::MIN),
        })
    }

    fn last(&mut self) -> &mut Look {
        self.looks.back_mut().expect("there is always one")
    }

    /// Takes more of the stream. False if something may be wrong with it, or can't be told here: nothing more should be taken then.
    pub fn take(&mut self, text: &[u8]) -> bool {
        let mut left = text;
        while !left.is_empty() {
            let (piece, later) = left.split_at(left.len().min(PIECE));
            self.last().text.text.extend_from_slice(piece);
            if !self.read() {
                self.last().text.text.extend_from_slice(later);
                return false;
            }
            left = later;
        }
        true
    }

    /// Reads the lines that have ended.
    fn read(&mut self) -> bool {
        let Self { memory, due, reader, known, progress, looks, .. } = self;
        let Some(Look { line, text, .. }) = looks.back_mut() else { return false };
        let first = *line + text.ends.len() as u64 + 1;
        let (count, lines) = text.ended();
        // A blank line has a number, too.
        let Some(read) = reader.read(lines).filter(|read| read.len() == count) else { return false };
        let is_fine = (first..).zip(read).all(|(line, plain)| progress.hear(plain) && known.add(line, plain));
        let length = text.text.len();
        if !is_fine || length - text.end() > LONGEST_LINE || length > *memory / 8 {
            return false;
        }
        length < *due || text.ends.len() <= progress.lag || self.go_on()
    }

    /// True if nothing is wrong up to here.
    pub fn look(&mut self) -> bool {
        let Look { line, text, .. } = self.last();
        let lines = *line + text.ends.len() as u64;
        let is_fine = self.known.is_fine(self.progress.watermark);
        if is_fine {
            self.sound = (lines, self.progress.watermark);
        }
        is_fine
    }

    /// True if the stream is linearizable should it end here. Otherwise a judge has to say.
    pub fn ends_well(&mut self) -> bool {
        let text = &self.last().text;
        let (lines, is_whole) = (text.ends.len() as u64, text.end() == text.text.len());
        let is_fine = is_whole && self.known.is_fine(i64::MAX);
        if is_fine {
            self.sound = (self.last().line + lines, i64::MAX);
        }
        is_fine
    }

    /// How many lines there were at the last look, and up to when all was right.
    pub fn sound(&self) -> (u64, i64) {
        self.sound
    }

    /// Returns whether any operation so far succeeded.
    pub fn has_success(&self) -> bool {
        // Operations that are called at `i64::MIN` are never accepted.
        self.progress.latest_call > i64::MIN
    }

    /// Looks, and drops the values that no later operation can return.
    fn go_on(&mut self) -> bool {
        if !self.look() {
            return false;
        }
        let has_forgotten = self.known.forget(self.progress.watermark);
        if self.looks.len() > 1 {
            let first = self.looks.pop_front().expect("there are two");
            let last = self.last();
            last.shown = first.pick(&last.numbers).collect();
        }
        let (numbers, progress, memory) = (self.known.lines(), self.progress.clone(), self.memory);
        let has_many_names = self.reader.names() > 4 * numbers.len() + self.names;
        let last = self.looks.back_mut().expect("there is always one");
        if has_many_names {
            let Some((mut reader, mut known)) = begin(self.model, &self.initial, memory) else {
                return false;
            };
            for (&number, line) in numbers.iter().zip(last.pick(&numbers)) {
                if !reader.read(line).is_some_and(|read| read.iter().all(|plain| known.add(number, plain))) {
                    return false;
                }
            }
            (self.reader, self.known) = (reader, known);
        }
        let line = last.line + last.text.ends.len() as u64;
        let forgotten_before = if has_forgotten { Some(progress.watermark) } else { last.forgotten_before };
        self.due = last.pick(&numbers).map(<[u8]>::len).sum::<usize>().min(memory / 16).max(self.stretch);
        // The next stretch is about as long as this one.
        let mut text = Vec::with_capacity(last.text.end().max(self.due) + PIECE);
        text.extend(last.text.text.drain(last.text.end()..));
        let text = Lines { text, ends: Vec::new() };
        let shown = Lines::default();
        self.looks.push_back(Look { line, numbers, shown, forgotten_before, progress, text });
        true
    }

    /// Where a judge goes on who is told what is shown and then the text.
    pub fn into_rest(mut self) -> Look {
        let mut first = self.looks.pop_front().expect("there is always one");
        for Look { text, .. } in self.looks {
            first.text.text.extend(text.text);
        }
        first
    }
}

/// A reader, and nothing known yet. Nothing for models that are not skimmed.
fn begin(model: Model, initial: &Value, memory: usize) -> Option<(PlainReader, Known)> {
    let mut reader = PlainReader::default();
    let known = match model {
        Model::Register | Model::CasRegister | Model::KeyValue => {
            Known::Registers(Zones::new(reader.number(initial)?, memory))
        }
        Model::Queue => Known::Queues(Elements::new(memory)),
        _ => return None,
    };
    Some((reader, known))
}

#[cfg(test)]
mod tests {
    use anachron_history::{Heard, LineReader, Names, write_json_lines};
    use anachron_vocabulary::{Key, Outcome};

    use super::*;
    use crate::stream::{Finding, Online, Told};
    use crate::testing::{
        Dice, Shape, do_a_change_twice, initial, linearizable, lose_a_change, plant_violation,
    };
    use crate::{Budget, Decision, check};

    /// A judge, and what it needs to hear lines.
    struct Judge {
        online: Online,
        reader: LineReader,
        keys: Names,
    }

    impl Judge {
        fn hear(&mut self, mark: u64, line: &[u8]) {
            let heard = self.reader.read(line.trim_ascii()).expect("a line of a history");
            let Heard::Operation { client, key, operation, call, end, outcome } = heard else {
                panic!("{heard:?} is no operation")
            };
            let answer = match outcome {
                Outcome::Ok(reply) => Some((end.expect("it has an answer"), reply)),
                Outcome::Unknown => None,
                Outcome::Failed => return,
            };
            let told = Told { mark, client: client.into(), operation, call, answer };
            self.online.completed(Key(self.keys.number(&key)), told).expect("it comes in time");
        }
    }

    /// Skims a stream, and judges the rest. Returns after how many lines the judge took over, and whether there was no need to.
    fn judge(text: &[u8], options: &CheckOptions, lag: usize) -> (u64, Decision, bool) {
        let mut skim = Skim::new(options, lag, usize::MAX).expect("a model that is skimmed");
        (skim.stretch, skim.due, skim.names) = (2_000, 2_000, 5);
        let mut pieces = text.chunks(700);
        let is_fine = pieces.by_ref().all(|piece| skim.take(piece));
        let ends_well = is_fine && skim.ends_well();
        let Look { line, numbers, shown, forgotten_before, progress, text } = skim.into_rest();
        let (reader, keys) = (LineReader::default(), Names::default());
        let mut judge = Judge { online: Online::new(options, usize::MAX), reader, keys };
        numbers.into_iter().zip(shown.iter()).for_each(|(number, line)| judge.hear(number, line));
        if let Some(moment) = forgotten_before {
            judge.online.forget_before(moment);
        }
        let budget = &mut Budget::default().configurations(20_000);
        assert_eq!(judge.online.settle(progress.watermark, budget), [], "nothing was wrong");
        let rest = [&text.text[..], &pieces.collect::<Vec<_>>().concat()].concat();
        for (number, line) in (line + 1..).zip(rest.trim_ascii_end().split(|&byte| byte == b'\n')) {
            judge.hear(number, line);
        }
        let decision = match judge.online.finish(budget).first() {
            None => Decision::Linearizable,
            Some(Finding::Violation(_)) => Decision::NotLinearizable,
            Some(Finding::Undecided(..)) => Decision::Undecided,
        };
        assert!(!ends_well || decision == Decision::Linearizable, "it said more than the judge");
        (line, decision, ends_well)
    }

    #[test]
    fn skimmed_streams_come_out_as_whole_histories() {
        let mut dice = Dice::new(1);
        let (mut skimmed, mut wrong, mut well) = ([0; 2], [0; 2], 0);
        for seed in 0..800 {
            let model = dice.one_of(&[Model::Register, Model::Queue]);
            let shape = Shape {
                model,
                operations: 50 + dice.index(400),
                concurrency: 2 + dice.index(6),
                // A search of a queue with equal elements may take for ever.
                values: if model == Model::Queue { 0 } else { dice.one_of(&[0, 0, 0, 40]) },
                keys: dice.one_of(&[1, 1, 4]),
                unknown_permille: dice.one_of(&[0, 0, 30]),
                seed,
            };
            let mut history = linearizable(&shape);
            match dice.below(if model == Model::Queue { 6 } else { 2 }) {
                0 => drop(plant_violation(&mut history, seed)),
                1 if model == Model::Queue => drop(lose_a_change(&mut history, seed)),
                2 => drop(do_a_change_twice(&mut history, seed)),
                _ => {}
            }
            // In the order of the calls, or as operations end.
            let lag = dice.one_of(&[0, 100]);
            let mut told = history.clone();
            told.records.sort_by_key(|record| match record.end {
                _ if lag == 0 => record.call.0,
                end => end.map_or(i64::MAX, |end| end.0),
            });
            let mut text = Vec::new();
            write_json_lines(&told, &mut text).expect("memory takes everything");
            let options = CheckOptions::new(model).initial(initial(model));
            let whole = check(&history, &options).expect("operations that the model knows").decision();
            let (lines, found, ends_well) = judge(&text, &options, lag);
            let is_open = model == Model::Queue && found == Decision::Undecided;
            assert!(
                found == whole || is_open,
                "{found} is {whole}: {shape:?}, lag {lag}, skimmed {lines} lines"
            );
            well += u64::from(ends_well);
            let which = usize::from(model == Model::Queue);
            skimmed[which] += u64::from(lines > 0);
            wrong[which] += u64::from(lines > 0 && found == Decision::NotLinearizable);
        }
        let are_tried = skimmed.iter().all(|&skimmed| skimmed > 200) && wrong.iter().all(|&wrong| wrong > 50);
        assert!(are_tried && well > 200, "{skimmed:?} skimmed, {wrong:?} of them wrong, {well} ended well");
    }
}
