//! Turns the state of a stream into events and a summary.

use anachron_checker::bulk::Prefilter;
use anachron_formats::{Note, parse_with};
use anachron_report::number::thousands;

use super::{End, Session};
use crate::check::account::reader_notices;
use crate::check::ignored::IgnoredFields;
use crate::check::report::Conclusion;
use crate::check::{self, Ambiguous, Verdict};
use crate::stream::buffer::Buffer;
use crate::stream::engine::{Engine, EngineError};
use crate::stream::{Error, Event, LineError, Progress, Summary, json_lines_options};

impl Session {
    /// Queues the events for the latest findings, and returns `Some` if they end the check.
    pub(super) fn poll(&mut self) -> Result<Option<End>, Error> {
        // If another reading may explain a violation, the input needs the check of a file.
        if self.has_final_violation()
            && let Some(ambiguous) = self.untested_readings(true)
            && let Some(violation) = self.engine.as_mut().and_then(|engine| engine.final_violation.take())
        {
            self.engine_error =
                Some(EngineError::NotIncremental(LineError::new(violation.line, ambiguous.diagnostic())));
        }
        if let Some(engine) = &mut self.engine
            && let Some(violation) = engine.final_violation.take()
        {
            self.events.push_back(Event::Violation(engine.describe(&violation)));
            return Ok(Some(End::Violation(Box::new(violation))));
        }
        if self.engine_error.is_some() {
            return self.handle_engine_error();
        }
        self.announce(false);
        if self.is_large() {
            self.discard_buffer()?;
        }
        if let (None, Some(engine)) = (&self.buffer, &mut self.engine)
            && !engine.provisional.needs_replay()
            && engine.undecided.len() > engine.reported_undecided.len()
        {
            for (&key, &reason) in &engine.undecided {
                if engine.reported_undecided.insert(key) {
                    let (name, line) = (engine.object_name(key), thousands(engine.line));
                    let message = format!(
                        "{name} is undecided from line {line} onwards: {}",
                        engine.describe_undecided(reason)
                    );
                    self.events
                        .push_back(Event::Undecided { key: engine.keys.name(key.0).to_owned(), message });
                }
            }
        }
        if let (None, Some(engine)) = (&self.buffer, &mut self.engine)
            && engine
                .keys
                .skipped
                .as_mut()
                .is_some_and(|skipped| !std::mem::replace(&mut skipped.is_reported, true))
            && let Some(skipped) = &engine.keys.skipped
        {
            let (key, message) = (skipped.first_key.clone(), engine.describe_skipped(skipped));
            self.events.push_back(Event::Undecided { key, message });
        }
        let progress = self.progress();
        if std::mem::replace(&mut self.reported_lines, progress.lines) != progress.lines {
            self.events.push_back(Event::Progress(progress));
        }
        Ok(None)
    }

    /// Returns the fields whose other reading may change a verdict that `is_violation`, or else is a pass. A stream is read
    /// only once, so that reading cannot be checked.
    fn untested_readings(&self, is_violation: bool) -> Option<Ambiguous> {
        let mut open = self.parser.reader.ambiguities(&self.options.as_ref()?.initial);
        open.retain(|field| field.effect.may_change(is_violation));
        (!open.is_empty()).then(|| Ambiguous::new(&open, false))
    }

    /// Falls back to buffering the entire input if that can still give a verdict. Otherwise ends the check, either
    /// with the engine's error or with the buffered text, so that the file reader reports the error.
    fn handle_engine_error(&mut self) -> Result<Option<End>, Error> {
        let engine_error = self.engine_error.as_ref().expect("the engine has failed");
        // A file in another format is buffered regardless of its size.
        let is_other_format = matches!(engine_error, EngineError::Syntax(error) if error.line == 1);
        let Some(buffer) = self.buffer.as_ref().filter(|_| is_other_format || !self.is_large()) else {
            return Err(match engine_error {
                EngineError::OutOfMemory(_) => check::Error::TooLarge.into(),
                _ => engine_error.error().clone().into(),
            });
        };
        let is_new = !is_other_format && !self.has_reported_error;
        let fails_as_file = match engine_error {
            // Input that is invalid as a stream may be valid as a file, whose verdict needs the rest of the input.
            EngineError::Syntax(_) | EngineError::NotIncremental(_) => {
                is_new
                    && parse_with(&buffer.read(0, usize::MAX)?, &json_lines_options(&self.checker)).is_err()
            }
            // The entire input may imply a different model than its prefix, and a file may use aliases that a stream cannot.
            EngineError::Unsupported(_) => {
                is_new
                    && self.checker.model.is_some()
                    && self.checker.check_bytes(&buffer.read(0, usize::MAX)?).is_err()
            }
            EngineError::OutOfOrder(_) | EngineError::OutOfMemory(_) => false,
        };
        if fails_as_file {
            // The file reader gives the better error message.
            return Ok(self.buffer.take().map(Buffer::into_text).transpose()?.map(End::Buffered));
        }
        self.has_reported_error |= is_new;
        if is_new && !matches!(engine_error, EngineError::Unsupported(_)) {
            self.events.push_back(Event::Buffering(engine_error.error().clone()));
        }
        Ok(None)
    }

    /// Queues retractions and new provisional violations. With `is_last`, skips the grace period for new ones.
    fn announce(&mut self, is_last: bool) {
        let Some(engine) = &mut self.engine else { return };
        for (key, line) in engine.provisional.take_retractions() {
            self.events.push_back(Event::Retracted { key: engine.keys.name(key.0).to_owned(), line });
        }
        for key in engine.provisional.take_unannounced(is_last) {
            self.events.push_back(Event::Provisional(engine.describe(engine.provisional.get(key))));
        }
    }

    pub(super) fn interrupt(&mut self) -> End {
        self.announce(true);
        End::Interrupted
    }

    fn progress(&self) -> Progress {
        let (lines, operations, watermark) =
            match (&self.engine, self.prefilter.as_ref().map(Prefilter::last_checked)) {
                (Some(engine), _) => (engine.line, engine.operations, engine.online.watermark()),
                // The prefilter accepts only lines with exactly one operation.
                (None, Some((lines, watermark))) => (lines, lines, watermark),
                (None, None) => (0, 0, i64::MIN),
            };
        Progress { lines, operations, checked_until: (watermark > i64::MIN).then_some(watermark) }
    }

    pub(in crate::stream) fn summarize(self, end: End) -> Result<Summary, Error> {
        let (mut notes, expected) = (self.notes(), self.checker.expected);
        let is_streamed = !matches!(end, End::Buffered(_));
        if !matches!(end, End::Checked) {
            // The lines that were not read may have a success.
            notes.retain(|note| !matches!(note, Note::NeverSucceeded(_)));
        }

        let mut summary = self.summarize_verdict(end)?;
        let (ignored, notes) = (IgnoredFields::from_notes(&notes), reader_notices(&notes));
        match &mut summary.report {
            Some(report) if is_streamed => {
                report.ignored = ignored;
                report.notes.splice(..0, notes);
            }
            Some(_) => {}
            None => (summary.ignored, summary.notes, summary.expected) = (ignored, notes, expected),
        }
        Ok(summary)
    }

    fn summarize_verdict(mut self, end: End) -> Result<Summary, Error> {
        let progress = self.progress();
        let untested = self.untested_readings(false);
        let is_truncated = self.is_truncated() || self.parser.reader.is_truncated();
        // Make room for the explanation.
        self.engine.iter_mut().for_each(Engine::clear_objects);
        let engine = self.engine.as_ref();
        Ok(match end {
            End::Buffered(text) => Summary::from_file_report(self.checker.check_bytes(&text)?, &text),
            End::Violation(violation) => {
                let text = self.buffer.and_then(|buffer| buffer.into_text().ok());
                engine.expect("only the engine finds violations").summarize_violation(
                    &self.checker,
                    &violation,
                    text,
                    progress,
                )?
            }
            End::Checked => {
                let has_success = engine.is_some_and(|engine| engine.has_success)
                    || self.prefilter.as_ref().is_some_and(Prefilter::has_success);
                let undecided = engine.map(Engine::undecided_objects).unwrap_or_default();
                let verdict = match (has_success, undecided.is_empty()) {
                    (false, _) => Verdict::Empty,
                    (true, true) => Verdict::Pass,
                    (true, false) => Verdict::Undecided,
                };
                if let Some(ambiguous) = untested.filter(|_| verdict != Verdict::Undecided) {
                    return Err(check::Error::Ambiguous(ambiguous).into());
                }

                let lacks_read = self.parser.reader.successes().lacks_observation()
                    && !engine.is_some_and(|engine| engine.has_observation);
                match verdict {
                    Verdict::Pass if lacks_read => Summary::concluded(&Conclusion::no_read(), progress),
                    Verdict::Pass if is_truncated => Summary::concluded(&Conclusion::truncated(), progress),
                    Verdict::Pass if let Some(line) = self.hidden_order() => {
                        Summary::concluded(&Conclusion::streamed_client_order(line), progress)
                    }
                    _ => Summary::without_violation(verdict, progress, undecided),
                }
            }
            End::Interrupted => {
                let status = match progress.checked_until {
                    _ if self.has_provisional_violation() => {
                        "a provisional violation has not been retracted".to_owned()
                    }
                    _ if engine.is_some_and(Engine::has_undecided) => {
                        "at least one object is undecided".to_owned()
                    }
                    Some(time) => format!("no violation before time {time}"),
                    None if engine.is_none() && self.prefilter.is_none() => {
                        "no operations have been checked".to_owned()
                    }
                    None => "no operations have been fully checked".to_owned(),
                };
                let mut summary = Summary::interrupted(progress, &status);
                summary.undecided = engine.map(Engine::undecided_objects).unwrap_or_default();
                summary
            }
        })
    }
}
