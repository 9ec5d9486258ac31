//! What is known of a stream: its lines told to the judge, in the order in which they come.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use anachron_checker::bulk::Skim;
use anachron_checker::stream::{Finding, Online, Open, Refused, Violation};
use anachron_checker::{Budget, CheckOptions, Model};
use anachron_experiment::judge::Limits;
use anachron_experiment::memory::is_enough_to_read;
use anachron_history::{Decoder, Names, ParseError};
use anachron_vocabulary::Key;

use super::failed::{FailedOperation, RecentFailures};
use super::journal::Journal;
use super::kept::Kept;
use super::lines::{Lines, Unreadable};
use super::provisional::Provisional;
use super::{BACKLOG, MOST_KEPT, MOST_KEPT_OF_ELEMENTS, Wanted, size_threshold};
use crate::interrupt::interrupted;

/// How much text is cut into lines at a time.
pub(super) const PIECE: usize = 1 << 16;

/// So much more is kept before it is asked again whether there is memory for it.
const ASKED_EVERY: usize = 8 << 20;

/// How many lines are read before the model is guessed from them.
const GUESSED_FROM: u64 = 1_000;

/// Why the stream can't be judged as it comes.
#[derive(Debug)]
pub(super) enum Unfit {
    Unreadable(Unreadable),
    /// The operation in this line can't be judged.
    Wrong(u64, Refused),
    /// The operation in this line was called at a time before what is settled: the promise is broken.
    Late {
        line: u64,
        call: i64,
        settled: i64,
    },
    /// The operation in this line ended before what is settled: so is this one.
    EndsTooEarly {
        line: u64,
        end: i64,
        settled: i64,
    },
    /// The options don't fit, the lines are no history after all, or it takes a file to judge them: what is wrong is said as of a file.
    NoHistory(String),
}

/// A violation, and when it became certain.
#[derive(Debug)]
pub(super) struct Certain {
    pub(super) violation: Violation,
    /// The last line that was told.
    pub(super) line: u64,
    /// All that had returned before this time was settled then.
    pub(super) settled: i64,
    /// Failed operations that tried to write a value involved in the violation.
    pub(super) failed: Vec<FailedOperation>,
}

/// A stream, and what is known of it.
#[allow(clippy::struct_excessive_bools)] // facts that have nothing to do with each other
pub(super) struct Stream<'w> {
    pub(super) wanted: &'w Wanted<'w>,
    /// Everything that came, until it is too much.
    pub(super) kept: Option<Kept>,
    /// How much was kept when it was last asked whether there is memory for it.
    asked: usize,
    /// How much of what is kept was cut into lines. The rest waits as text, which takes less.
    read_until: usize,
    /// The judge may take all its time, although the stream is still kept.
    has_time: bool,
    pub(super) lines: Lines,
    /// Packed text, byte-order marks, other encodings.
    decoder: Decoder,
    pub(super) keys: Names,
    pub(super) options: Option<CheckOptions>,
    pub(super) has_asked_beginning: bool,
    pub(super) online: Option<Online>,
    /// Takes the judge's place while a long stream has nothing wrong.
    pub(super) skim: Option<Skim>,
    /// The latest call up to each of the last lines, as many as may come late.
    pub(super) calls: VecDeque<i64>,
    pub(super) latest_call: i64,
    /// The latest time told.
    pub(super) latest: i64,
    /// Some line told a whole operation, so calls are not told as they happen.
    pub(super) is_whole: bool,
    pub(super) operations: u64,
    /// The last line that was told to the judge.
    pub(super) told_line: u64,
    pub(super) unfit: Option<Unfit>,
    pub(super) certain: Option<Certain>,
    /// Violations that a late line could still explain.
    pub(super) provisional: Provisional,
    pub(super) journal: Journal,
    pub(super) failures: RecentFailures,
    /// Whether any operation succeeded.
    pub(super) has_success: bool,
    /// Whether standard input is a regular file, which ends without waiting for a writer.
    pub(super) is_file: bool,
    pub(super) undecided: BTreeMap<Key, Open>,
    /// The undecided objects that have been reported.
    pub(super) told_undecided: BTreeSet<Key>,
    /// It was said that the promise is broken.
    pub(super) has_warned: bool,
    /// The judge has been asked to look ahead since the last line.
    has_looked: bool,
    started: Instant,
    /// When lines were last told to the judge.
    judged: Instant,
    /// How long the judge has worked.
    worked: Duration,
}

/// What the judge may take from the start, while the stream may yet be judged as a file…
const HEAD_START: Duration = Duration::from_millis(500);
/// …and this part of the time since then.
const SHARE: u32 = 4;

impl<'w> Stream<'w> {
    pub(super) fn new(wanted: &'w Wanted<'w>, kept: Kept) -> Self {
        Self {
            wanted,
            is_file: matches!(kept, Kept::InFile(_)),
            kept: Some(kept),
            asked: 0,
            read_until: 0,
            has_time: false,
            lines: Lines::new(&wanted.read),
            decoder: Decoder::default(),
            keys: Names::default(),
            options: None,
            has_asked_beginning: false,
            online: None,
            skim: None,
            calls: VecDeque::new(),
            latest_call: i64::MIN,
            latest: i64::MIN,
            is_whole: false,
            operations: 0,
            told_line: 0,
            unfit: None,
            certain: None,
            provisional: Provisional::default(),
            journal: Journal::new(wanted.limits.memory),
            failures: RecentFailures::default(),
            has_success: false,
            undecided: BTreeMap::new(),
            told_undecided: BTreeSet::new(),
            has_warned: false,
            has_looked: true,
            started: Instant::now(),
            judged: Instant::now(),
            worked: Duration::ZERO,
        }
    }

    /// True if the lines that came need not be judged yet: more are coming, and all may still be judged as a file.
    pub(super) fn may_wait(&mut self) -> bool {
        if self.options.is_none() && self.kept.as_ref().is_some_and(|kept| kept.len() > MOST_KEPT) {
            // How much is kept depends on them.
            self.options = self.options_of_beginning();
        }
        self.unfit.is_none() && !self.is_long() && self.judged.elapsed() < BACKLOG
    }

    /// True if the stream is too long to be kept.
    pub(super) fn is_long(&self) -> bool {
        let most = size_threshold(match self.options.as_ref().map(|options| options.model) {
            // The checker retains every transaction anyway.
            Some(Model::Transactions) => usize::MAX,
            Some(Model::Queue | Model::Stack | Model::PriorityQueue) => MOST_KEPT_OF_ELEMENTS,
            // If the input ends soon, checking it as a file gives the best explanation.
            _ if !self.provisional.is_empty() => MOST_KEPT_OF_ELEMENTS,
            _ => MOST_KEPT,
        });
        // To judge it as a file takes several times as much.
        let most = most.min(self.wanted.limits.memory / 4);
        self.kept.as_ref().is_none_or(|kept| kept.len() > most)
    }

    /// True if there is too little memory to read what is kept as a file.
    pub(super) fn is_too_much(&mut self) -> bool {
        let kept = self.kept.as_ref().map_or(0, Kept::len);
        if kept < self.asked + ASKED_EVERY {
            return false;
        }
        self.asked = kept;
        !is_enough_to_read(kept)
    }

    /// Lets the judge work as long as it may, with the memory that it may take.
    pub(super) fn work<T>(&mut self, work: impl FnOnce(&mut Self, &mut Budget<'_>) -> T) -> T {
        let limits = self.wanted.limits;
        let mut time = limits.time.map_or(Duration::MAX, |time| time.saturating_sub(self.worked));
        if self.kept.is_some() && !self.has_time {
            // Checking the input as a file has the full budget, so this work may only add a fraction of it.
            let head_start = limits.time.map_or(HEAD_START, |time| HEAD_START.min(time / 10));
            time = time.min((head_start + self.started.elapsed() / SHARE).saturating_sub(self.worked));
        }
        let start = Instant::now();
        let mut stop = || interrupted() || start.elapsed() >= time;
        let done = work(self, &mut Budget::with_stop(&mut stop).memory(limits.memory));
        self.worked += start.elapsed();
        done
    }

    /// Returns the limits for explaining a violation: the unused time, but at least a twentieth of the budget.
    pub(super) fn remaining_limits(&self) -> Limits {
        let limits = self.wanted.limits;
        Limits { time: limits.time.map(|time| time.saturating_sub(self.worked).max(time / 20)), ..limits }
    }

    /// Forgets the text. What was given up for want of time while it was kept is judged once more.
    pub(super) fn keep_no_more(&mut self) {
        let Some(kept) = self.kept.take() else { return };
        if self.undecided.is_empty() {
            return;
        }
        let mut again = Self { has_time: true, worked: self.worked, ..Self::new(self.wanted, kept) };
        again.decoder = std::mem::take(&mut self.decoder);
        again.judge_from(true);
        again.kept = None;
        again.is_file = self.is_file;
        *self = again;
    }

    /// What the objects are; known once anything is judged.
    pub(super) fn options(&self) -> &CheckOptions {
        self.options.as_ref().expect("the judge has begun")
    }

    /// Takes what came in, and reads its lines.
    pub(super) fn take(&mut self, piece: &[u8]) {
        let text = self.decoder.decode(piece).map(<[u8]>::to_vec);
        self.take_text(piece, text);
    }

    /// Takes the text that waited for more when the stream ended.
    pub(super) fn take_rest(&mut self) {
        let text = self.decoder.finish().map(<[u8]>::to_vec);
        self.take_text(&[], text);
    }

    /// Nothing more can be read.
    fn break_off(&mut self, why: String) {
        let line = self.lines.read_lines() + 1;
        self.unfit = self.unfit.take().or(Some(Unfit::Unreadable(Unreadable { line, column: 1, why })));
    }

    fn take_text(&mut self, bytes: &[u8], text: Result<Vec<u8>, ParseError>) {
        let piece = match text {
            Ok(text) => text,
            Err(error) => {
                let hint = error.note.as_ref().map_or(String::new(), |note| format!("\nhint: {note}"));
                return self.break_off(format!("expected {}, found {}{hint}", error.expected, error.found));
            }
        };
        self.has_looked = false;
        if let Some(kept) = &mut self.kept {
            if let Err(error) = kept.add(bytes, &piece) {
                self.break_off(error.to_string());
            }
        } else if let Some(skim) = &mut self.skim {
            if !skim.take(&piece) {
                self.look_closely();
            }
        } else {
            self.read(&piece, false);
        }
    }

    /// Cuts text into lines, and tells them to the judge.
    pub(super) fn read(&mut self, piece: &[u8], is_time: bool) {
        if self.unfit.is_some() {
            return;
        }
        self.journal.count_text(piece.len());
        let read = self.lines.take(piece);
        // What is kept has a limit of its own.
        let longest = if self.kept.is_none() { self.wanted.limits.memory / 8 } else { usize::MAX };
        let read = read.and_then(|()| self.lines.endless(longest));
        // What was told before an unreadable line is judged first: it may be all that is needed.
        self.tell_all(is_time);
        if let Err(unreadable) = read {
            self.unfit = self.unfit.take().or(Some(Unfit::Unreadable(unreadable)));
        }
    }

    /// Begins to judge, once the model is known.
    fn begin(&mut self, is_time: bool) {
        let enough = self.wanted.named || is_time || self.lines.read_lines() >= GUESSED_FROM;
        if self.online.is_some() || !enough || !self.lines.is_ahead() {
            return;
        }
        let kept = self.kept.as_ref().expect("all is kept until the judge begins");
        let read = kept.part(0, self.read_until - self.lines.rest()).map_err(|error| error.to_string());
        match read.and_then(|text| (self.wanted.options)(&text)) {
            Ok(options) => {
                self.online = Some(Online::new(&options, self.wanted.limits.memory));
                self.options = Some(options);
            }
            Err(why) => self.unfit = Some(Unfit::NoHistory(why)),
        }
    }

    /// Judges all that came.
    pub(super) fn judge(&mut self) {
        if !self.begin_to_skim() {
            self.judge_from(false);
        }
    }

    fn judge_from(&mut self, is_time: bool) {
        loop {
            let part = self.kept.as_ref().map(|kept| kept.part(self.read_until, PIECE).map(Cow::into_owned));
            let piece = match part.transpose() {
                Ok(part) => part.unwrap_or_default(),
                Err(error) => return self.break_off(error.to_string()),
            };
            let is_last = self.kept.as_ref().is_none_or(|kept| self.read_until + piece.len() == kept.len());
            self.read_until += piece.len();
            self.read(&piece, is_time && is_last);
            if is_last || self.unfit.is_some() || self.certain.is_some() || interrupted() {
                break;
            }
        }
        self.judged = Instant::now();
    }

    /// Tells the judge what was heard.
    fn tell_all(&mut self, is_time: bool) {
        self.begin(is_time);
        let Some(mut online) = self.online.take() else { return };
        while self.certain.is_none()
            && self.unfit.is_none()
            && !interrupted()
            && let Some((line, heard)) = self.lines.next()
        {
            match self.tell(&mut online, line, heard) {
                Ok(()) => {
                    self.told_line = line;
                    let watermark = if self.is_whole { self.settled_by_lag() } else { self.latest };
                    let findings = self.work(|_, budget| online.settle(watermark, budget));
                    self.found(findings, online.watermark());
                    self.update_checkpoints(&mut online);
                }
                Err(unfit) => self.unfit = Some(unfit),
            }
        }
        self.online = Some(online);
    }

    /// The latest call told when the last line came that is as many lines ago as one may be late.
    fn settled_by_lag(&mut self) -> i64 {
        if self.calls.len() > self.wanted.lag { self.calls.pop_front().unwrap_or(i64::MIN) } else { i64::MIN }
    }

    /// All that was written is read: a good moment to say what is certain.
    pub(super) fn drained(&mut self) {
        if self.unfit.is_some() || self.has_looked {
            return;
        }
        if let Some(skim) = &mut self.skim {
            self.has_looked = skim.look();
            if self.has_looked {
                return;
            }
            self.look_closely();
        }
        self.judge();
        let Some(mut online) = self.online.take() else { return };
        self.has_looked = true;
        let settled = online.watermark();
        let findings = self.work(|stream, budget| {
            let mut findings = online.settle_now(settled, budget);
            if findings.is_empty() && !stream.is_whole {
                findings.extend(online.look_ahead(budget).map(Finding::Violation));
            }
            findings
        });
        self.online = Some(online);
        self.found(findings, settled);
    }

    /// Nothing came for a while.
    pub(super) fn silent(&mut self) {
        self.judge_from(true);
        if self.is_whole || self.unfit.is_some() || self.certain.is_some() {
            return;
        }
        let Some(online) = &self.online else { return };
        // On a copy: should more come after all, nothing is lost.
        let mut copy = online.clone();
        let mut findings = self.work(|stream, budget| {
            let mut findings = copy.settle_now(stream.latest.saturating_add(1), budget);
            findings.extend(copy.look_ahead(budget).map(Finding::Violation));
            findings
        });
        findings.retain(|finding| matches!(finding, Finding::Violation(_)));
        self.found(findings, copy.watermark());
    }

    /// Tells the judge of the end.
    pub(super) fn close(&mut self) {
        if let Some(skim) = &mut self.skim
            && skim.ends_well()
        {
            // A line is an operation to the skim.
            (self.operations, self.told_line) = (skim.sound().0, skim.sound().0);
            self.has_success = skim.has_success();
            return;
        }
        self.look_closely();
        if let Err(unreadable) = self.lines.end() {
            self.unfit = Some(Unfit::Unreadable(unreadable));
        }
        self.judge();
        if self.unfit.is_some() || self.certain.is_some() {
            return;
        }
        self.conclude();
    }
}
