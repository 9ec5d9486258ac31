//! Long streams of registers and queues: skimmed while nothing is wrong, and judged from the last lines once something may be.

use anachron_checker::CheckOptions;
use anachron_checker::bulk::{Look, Skim};
use anachron_checker::stream::Online;
use anachron_history::{LineReader, Naming};

use super::failed::RecentFailures;
use super::judging::{PIECE, Stream};

/// How much of a stream tells what its objects are.
const BEGINNING: usize = 1 << 18;

impl Stream<'_> {
    /// What the objects are, as far as the beginning of a long stream tells it. It is asked once.
    pub(super) fn options_of_beginning(&mut self) -> Option<CheckOptions> {
        if std::mem::replace(&mut self.has_asked_beginning, true) {
            return None;
        }
        let beginning = self.kept.as_ref()?.part(0, BEGINNING).ok()?;
        let end = beginning.iter().rposition(|&byte| byte == b'\n')?;
        (self.wanted.options)(&beginning[..end]).ok()
    }

    /// Skims a stream from its start, once it is too long to be kept. False if it has to be judged.
    pub(super) fn begin_to_skim(&mut self) -> bool {
        let is_fine = self.unfit.is_none()
            && self.certain.is_none()
            && self.provisional.is_empty()
            && self.undecided.is_empty();
        if !is_fine || !self.is_long() || self.wanted.read.names != Naming::default() {
            return false;
        }
        self.options = self.options.take().or_else(|| self.options_of_beginning());
        let (Some(kept), Some(options)) = (&self.kept, &self.options) else { return false };
        let Some(mut skim) = Skim::new(options, self.wanted.lag, self.wanted.limits.memory) else {
            return false;
        };
        for from in (0..kept.len()).step_by(PIECE) {
            if !kept.part(from, PIECE).is_ok_and(|piece| skim.take(&piece)) {
                return false;
            }
        }
        (self.kept, self.online, self.skim) = (None, None, Some(skim));
        self.is_whole = true;
        self.journal.clear();
        self.failures = RecentFailures::default();
        true
    }

    /// Tells a judge the last lines, and of those before what matters.
    pub(super) fn look_closely(&mut self) {
        let Some(skim) = self.skim.take() else { return };
        self.has_success = skim.has_success();
        let Look { line, numbers, shown, forgotten_before, progress, text } = skim.into_rest();
        let mut online = Online::new(self.options(), self.wanted.limits.memory);
        let mut reader = LineReader::with(&self.wanted.read);
        for (number, shown) in numbers.into_iter().zip(shown.iter()) {
            let heard = reader.read(shown.trim_ascii_end()).expect("it was read before");
            self.tell(&mut online, number, heard).expect("it was judged before");
        }
        if let Some(moment) = forgotten_before {
            online.forget_before(moment);
        }
        (self.calls, self.latest_call) = (progress.calls, progress.latest_call);
        (self.operations, self.told_line) = (line, line);
        let findings = self.work(|_, budget| online.settle(progress.watermark, budget));
        self.found(findings, online.watermark());
        self.journal.restart(&online);
        self.online = Some(online);
        self.lines.go_on_behind(line);
        for piece in text.text.chunks(PIECE) {
            self.read(piece, false);
        }
    }
}
