//! Passes the parsed lines of a stream to the online checker.

use anachron_checker::stream::{Online, Refused, Told};
use anachron_history::Heard;
use anachron_vocabulary::{Key, Operation, Outcome};

use super::failed::FailedOperation;
use super::judging::{Stream, Unfit};

/// One input to the online checker, in a form that can be replayed.
#[derive(Clone)]
pub(super) enum Event {
    /// An operation that was logged in a single line.
    Completed(Key, Told),
    Called(Key, Told),
    /// The return of the operation that was called in line `mark`.
    Returned {
        key: Key,
        mark: u64,
        end: i64,
        outcome: Outcome,
    },
}

impl Event {
    pub(super) fn apply(self, online: &mut Online) -> Result<(), Refused> {
        match self {
            Self::Completed(key, told) => online.completed(key, told),
            Self::Called(key, told) => online.called(key, told),
            Self::Returned { key, mark, end, outcome } => online.ended(key, mark, end, outcome),
        }
    }

    /// Returns the operation if it is late: its outcome is unknown, it may have had an effect, and it was called before `watermark`.
    pub(super) fn as_late(&self, watermark: i64) -> Option<(Key, &Told)> {
        match self {
            Self::Completed(key, told) if told.answer.is_none() && told.call < watermark => {
                (!told.operation.is_read()).then_some((*key, told))
            }
            _ => None,
        }
    }
}

impl Stream<'_> {
    /// Passes one line to the checker.
    pub(super) fn tell(&mut self, online: &mut Online, line: u64, heard: Heard) -> Result<(), Unfit> {
        // The file reader splits a drain into single removals, and the algorithms for collections do not support peeks.
        if let Heard::Operation { operation: Operation::Drain | Operation::Peek, .. }
        | Heard::Called { operation: Operation::Drain | Operation::Peek, .. } = &heard
        {
            let why = "`drain` and `peek` cannot be checked incrementally\nhint: save the history to a file and run `anachron check FILE`";
            return Err(Unfit::NoHistory(why.to_owned()));
        }
        let settled = online.watermark();
        let (event, time) = match heard {
            Heard::Nothing => return Ok(()),
            Heard::Operation { client, key, operation, call, end, outcome } => {
                // Only this kind of line can be late, so a stream of calls and returns needs no journal.
                if !std::mem::replace(&mut self.is_whole, true) {
                    self.journal.restart(online);
                }
                self.operations += 1;
                let key = Key(self.keys.number(&key));
                let request = Told { mark: line, client: client.into(), operation, call, answer: None };
                let answer = match outcome {
                    Outcome::Failed => {
                        online.fits(&request.operation, &outcome).map_err(|why| Unfit::Wrong(line, why))?;
                        self.failures.push(FailedOperation { key, request, end });
                        return Ok(());
                    }
                    // It may be logged at any time, so it says nothing about the progress of the stream.
                    Outcome::Unknown => None,
                    Outcome::Ok(reply) => {
                        self.has_success = true;
                        self.latest_call = self.latest_call.max(call);
                        Some((end.unwrap_or(call), reply))
                    }
                };
                (Event::Completed(key, Told { answer, ..request }), call)
            }
            Heard::Called { mark, client, key, operation, call } => {
                let key = Key(self.keys.number(&key));
                let request = Told { mark, client: client.into(), operation, call, answer: None };
                self.failures.called(&request);
                self.latest = self.latest.max(call);
                self.latest_call = self.latest_call.max(call);
                (Event::Called(key, request), call)
            }
            Heard::Ended { mark, key, end, outcome } => {
                self.operations += 1;
                let key = Key(self.keys.number(&key));
                if let (Outcome::Ok(_), Some(end)) = (&outcome, end) {
                    if end < settled {
                        return Err(Unfit::EndsTooEarly { line, end, settled });
                    }
                    self.has_success = true;
                }
                self.failures.returned(key, mark, end, &outcome);
                // Unlike the watermark, `latest` is never before the operation's call.
                let end = end.unwrap_or(self.latest).max(settled);
                self.latest = self.latest.max(end);
                (Event::Returned { key, mark, end, outcome }, end)
            }
        };
        event.clone().apply(online).map_err(|refused| match refused {
            Refused::Late(settled) => Unfit::Late { line, call: time, settled },
            wrong @ Refused::Wrong(_) => Unfit::Wrong(line, wrong),
        })?;
        if let Some((key, late)) = event.as_late(settled) {
            self.late_line(key, late);
        }
        self.journal.record(settled, event);
        self.calls.push_back(self.latest_call);
        if !self.is_whole && self.calls.len() > self.wanted.lag {
            self.calls.pop_front();
        }
        Ok(())
    }
}
