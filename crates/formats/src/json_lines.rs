//! Reads the native format: JSON Lines with one operation per line. See `docs/history-formats.md`.
//!
//! ```json
//! {"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}
//! ```
//!
//! That page lists the fields. See [`verb`](super::verb) for the names of operations, [`operands`](super::operands) for their
//! arguments and results, and [`updates`](super::updates) for the results of writes.
//!
//! A call and its return may be on separate lines, so that a streaming reader knows which operations are
//! pending:
//!
//! ```json
//! {"event":"call","client":0,"key":"x","f":"write","arg":1,"call":120}
//! {"event":"return","client":0,"ret":null,"return":180}
//! ```
//!
//! A return completes its client's pending operation. Operations that are still pending at the end have an
//! unknown outcome. A line with both `call` and `return` is a complete operation, even if its `event` is
//! `call` or `return`.
//!
//! If no operation has `call` or `return`, the history has no clock: see [`clockless`](super::clockless).
//!
//! Blank lines and metadata are ignored. Duplicate fields are errors. A missing `return` is also an
//! error, unless the line states that the operation did not succeed. If it were accepted, a misspelled
//! `return` would make the outcome unknown and could turn a violation into a pass.

pub(super) mod omitted;
mod plan;

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use anachron_history::record::{ClientOrder, OrderCheck};
use anachron_history::{History, Malformed, Names, Record, Servers, TimeUnit, Timestamp};
use anachron_sorted::SortedSet;
use anachron_syntax::error::{ParseResult, RawError, count_newlines, quoted};
use anachron_syntax::node::Row;
use anachron_syntax::template::{Captures, Slot, Templates};
use anachron_syntax::timestamp::TimeFormat;
use anachron_vocabulary::command::{Guard, Returns};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};
use plan::{Call, NeedsInterpretation, Part, Plan, Return};

use super::ambiguity::{Ambiguity, Effect, Interpretation};
use super::bank::Span;
use super::dialect::{Dialect, Timing};
use super::guesses::times::has_real_result;
use super::interpreter::{Interpreter, TIMESTAMPS};
use super::json_fields::Fields;
use super::json_operation::{Calls, Invocation, Line, Response, parse_fields};
use super::naming::{names_option, quote_path};
use super::nemesis::FaultEvent;
use super::pairer::Caller;
use super::source::Source;
use super::updates::empty_strings_to_null;
use super::values::{read_zeros_as_absent, reports_misses};
use super::verb::Verb;
use super::{Note, Parsed, ReadOptions, Reading};

/// The approximate length in bytes of the shortest line that holds a timestamped operation. It keeps the
/// preallocated memory proportional to the file size.
const MIN_LINE_LENGTH: usize = 45;

/// Reads all the records of `source`, which come from `texts`.
///
/// Adds to `settled` the rules that the file establishes. If there are any, the result is void, and the file must be read with them.
pub(super) fn parse(
    source: Source<'_>,
    texts: &[(usize, &str)],
    options: &ReadOptions,
    settled: &mut Vec<Interpretation>,
) -> ParseResult<Reading> {
    let mut reader = Reader::default();
    let result = reader.read_with_hindsight(source, texts, options);
    let (guesses, history) = (&mut reader.dialect.guesses, &reader.out.history);

    let declared = source.mapping.unwrap_or(&options.names);
    let return_path = declared.source_of("return").or(guesses.times.end.as_ref().map(|end| &*end.path));
    guesses.times.return_path = return_path.filter(|path| !declared.tests(path)).map(str::to_owned);
    // A client that goes on after an operation with the greatest return time has given up on it.
    if (result.is_err() || reader.needs_validation && !reader.dialect.is_porcupine)
        && let Some(times) = guesses.times.infinite_return(history, |_| true)
        && (result.is_err() || history.validate().is_err())
    {
        settled.push(times.other);
    }

    // An operation that never returned has no answer to omit. Only the user may decide that if it would discard another's result.
    let (mut answered, mut never) = (None, None);
    if !reader.omitted_answers.is_empty() {
        answered = guesses.times.infinite_return(history, has_real_result);
        if answered.is_none() {
            never = guesses.times.infinite_return(history, |_| true);
        }
    }

    let omissions = std::mem::take(&mut reader.dialect.omissions);
    let notes = result
        .and_then(|notes| omissions.confirm(history, guesses).map(|()| notes))
        // A stored word such as `ok` contradicts the other fields of its line if it is taken for an outcome.
        .inspect_err(|_| settled.extend(guesses.explain_error(source)))?;
    let mut decisions = guesses.decide(Some(history), &options.names);
    settled.append(&mut decisions.settled);
    if settled.iter().any(|field| !options.settled.contains(&field.rules)) {
        return Err(RawError::expected(0, "the rules with which the file is read again"));
    }

    if let Some(advice) = reader.dialect.return_advice.take().flatten()
        && reader.out.history.records.iter().all(|record| record.end.is_none())
    {
        return Err(RawError::expected(0, "a return time").found("only operations without one").note(advice));
    }
    if reader.out.history.records.is_empty() && reader.transfers.is_empty() {
        let no_operation = || RawError::expected(texts[0].1.len(), "at least one operation");
        return Err(reader.first_annotation.unwrap_or_else(no_operation));
    }
    let omitted = reader.resolve_omitted_answers().map_err(|error| match &answered {
        Some(Ambiguity { other, .. }) => {
            error.note(format!("if {}, pass {}", other.premise, names_option(&other.rules)))
        }
        None => error,
    });
    let mut reading = omitted
        .and_then(|omitted| reader.finish(decisions.open.into_iter().chain(omitted).collect(), options))
        .inspect_err(|_| settled.extend(never.map(|times| times.other)))?;
    reading.parsed.notes.extend(notes);
    Ok(reading)
}

#[derive(Default)]
struct Reader {
    out: Interpreter,
    dialect: Dialect,
    /// The incremental check that no client has overlapping operations. It identifies operations by their
    /// offsets in the text.
    order: ClientOrder,
    /// Whether the incremental order check was inconclusive, so that the entire history must be validated at
    /// the end.
    needs_validation: bool,
    calls: Calls,
    /// The error for the first line that is not an operation. It is reported if the file has no operations.
    first_annotation: Option<RawError>,
    /// The times at which transfers were called or returned, and whether each is a return.
    transfers: Vec<(i64, bool)>,
    faults: Vec<FaultEvent>,
    servers: Servers,
    /// The records that lack their boolean result, each with an error unless another field implies the result.
    omitted_answers: Vec<(usize, ParseResult<()>)>,
}

impl Reader {
    /// Reads the file, and again if its later lines show the precision of its times, or what its successes look like.
    fn read_with_hindsight(
        &mut self,
        source: Source<'_>,
        texts: &[(usize, &str)],
        options: &ReadOptions,
    ) -> ParseResult<Vec<Note>> {
        let (mut format, mut is_http, mut blanks) = (TimeFormat::default(), false, Vec::new());
        loop {
            *self = Self { dialect: Dialect::new(options), calls: Calls::for_clients(), ..Self::default() };
            self.dialect.time_format = format;
            self.dialect.guesses.is_http = is_http;
            self.dialect.guesses.blanks.clone_from(&blanks);
            let result = self.read_all(source, texts);

            let Dialect { guesses, time_format, has_time_overflow, .. } = &self.dialect;
            let found = guesses.declared_blanks(&self.out.history, &options.names);
            match *time_format {
                TimeFormat::Decimals(places @ 3..) if result.is_err() && *has_time_overflow => {
                    format = TimeFormat::Decimals(places - 3);
                }
                _ if time_format.scale() != format.scale() => format = *time_format,
                _ if !is_http && guesses.is_http_later(source) => is_http = true,
                _ if result.is_ok() && blanks.is_empty() && !found.is_empty() => blanks = found,
                _ => return result,
            }
        }
    }

    /// Reads every record from the start. Returns notes on what was left out.
    fn read_all(&mut self, source: Source<'_>, texts: &[(usize, &str)]) -> ParseResult<Vec<Note>> {
        let lines = texts.iter().map(|(_, text)| count_newlines(text).min(text.len() / MIN_LINE_LENGTH) + 1);
        self.out.history.records.reserve_exact(lines.sum());
        self.dialect.timing = Timing::Undetermined;
        self.dialect.takes_details = true;

        let mut templates = Templates::new(source.rest.map(|rest| rest.lookahead));
        source.for_each(&mut |row| {
            self.read_row(row, &mut templates)?;
            templates.read_following(row, |plan, captures| self.read_planned(plan, captures))
        })
    }

    fn read_row(&mut self, row: &Row<'_>, templates: &mut Templates<'_, Plan>) -> ParseResult<()> {
        let scale = self.dialect.time_format.scale();
        let conventions = self.dialect.conventions();
        let index = self.out.history.records.len();
        let mut fields = Fields::default();
        fields.locate(row, &mut self.dialect)?;
        let line = parse_fields(row, &fields, index, &mut self.dialect, &mut self.calls)?;

        if self.dialect.time_format.scale() != scale {
            return Err(RawError::expected(row.at, "the precision with which the file is read again"));
        }
        let is_settled = self.dialect.conventions() == conventions;
        if !is_settled {
            templates.clear();
        }
        let learned = templates.learn(row, |draft| {
            if is_settled { Plan::new(draft, row, &fields, &line, &self.dialect) } else { None }
        });
        if let Some((known, new)) = learned {
            known.merge(new);
        }

        match line {
            Line::Operation {
                invocation: Invocation { verb: Verb::Transfer, call, .. }, response, ..
            } => {
                self.transfers.push((call, false));
                self.transfers.extend(response.and_then(|response| response.end).map(|end| (end, true)));
            }
            Line::Return { invocation: Invocation { verb: Verb::Transfer, .. }, response, .. } => {
                self.transfers.extend(response.end.map(|end| (end, true)));
            }
            Line::Operation {
                client,
                invocation: Invocation { key, verb, operation, call, call_offset },
                response,
            } => {
                // If the file has no clients, each operation gets a separate one.
                let name = if self.dialect.has_clients == Some(false) && response.is_some() {
                    (index + 1).to_string().into()
                } else {
                    client
                };
                let client = ClientId(self.out.history.clients.intern(&name));
                let key = Key(self.out.history.keys.intern(&key));
                let (end, outcome) =
                    response.map_or((None, Outcome::Unknown), |response| self.complete(index, response));
                let record = Record { client, key, operation, call: Timestamp(call), end, outcome };
                self.out.history.records.push(record);
                self.accept(verb, row.at, call_offset)?;
            }
            Line::Return { mark, invocation, response } => {
                let completion = self.complete(mark, response);
                self.close(mark, completion, invocation.verb, row.at);
            }
            Line::Fault(fault) => self.faults.push(fault),
            Line::Annotation(error) => {
                self.dialect.annotation_count += 1;
                self.first_annotation.get_or_insert(error);
            }
        }
        Ok(())
    }

    /// Reads a line that fits a template. Returns `false` if it needs the general reader after all.
    #[inline]
    fn read_planned(&mut self, plan: &Plan, captures: &Captures<'_>) -> ParseResult<bool> {
        let at = captures.offset(plan.start);
        let is_read = match &plan.part {
            Part::Operation(call, response) => self.read_planned_call(call, Some(response), captures, at)?,
            Part::Call(call) => self.read_planned_call(call, None, captures, at)?,
            Part::Return(responses) => self.read_planned_return(responses, captures, at),
        };
        if is_read {
            self.dialect.repeat_aliases(&plan.aliases);
        }
        Ok(is_read)
    }

    #[inline(always)]
    #[allow(clippy::inline_always)] // each caller needs only some of the branches
    fn read_planned_call(
        &mut self,
        plan: &Call,
        response: Option<&Return>,
        captures: &Captures<'_>,
        at: usize,
    ) -> ParseResult<bool> {
        let format = self.dialect.time_format;
        let Some(call) = format.read_capture(captures, Slot::Time) else { return Ok(false) };
        let end = match response.map(|response| response.end(captures, format, call)) {
            Some(Ok(end)) => end,
            Some(Err(NeedsInterpretation)) => return Ok(false),
            None => None,
        };
        let (verb, index, call_offset) =
            (plan.verb, self.out.history.records.len(), captures.offset(plan.anchor));

        if let Some(response) = response {
            self.record_planned_response(index, response, captures);
        } else {
            let mut operation = Operation::Read;
            plan.store_operation(captures, &mut operation);
            let pending = Invocation {
                key: if plan.has_key { captures.word(Slot::Key) } else { "" }.to_owned().into(),
                verb,
                operation,
                call,
                call_offset,
            };
            let caller = Caller::Client(captures.word(Slot::Client));
            self.calls.call(caller, call_offset, (index, pending))?;
            self.dialect.details.ack = None;
        }

        let history = &mut self.out.history;
        let client = ClientId(if plan.has_client {
            captures.intern(Slot::Client, &mut history.clients)
        } else {
            history.clients.intern(&(index + 1).to_string())
        });
        let key = Key(if plan.has_key {
            captures.intern(Slot::Key, &mut history.keys)
        } else {
            history.keys.intern("")
        });
        let record = self.out.start(client, key, Timestamp(call));
        record.end = end;
        plan.store_operation(captures, &mut record.operation);
        if let Some(response) = response {
            response.store_outcome(captures, &mut record.outcome);
        }
        self.dialect.survey.record(verb, &record.operation, &record.outcome, &mut self.dialect.details);
        self.accept(verb, at, call_offset)?;
        Ok(true)
    }

    fn read_planned_return(
        &mut self,
        responses: &[(Verb, Return)],
        captures: &Captures<'_>,
        at: usize,
    ) -> bool {
        let format = self.dialect.time_format;
        let taken = self.calls.take_with(Caller::Client(captures.word(Slot::Client)), |(_, pending)| {
            let (_, response) = responses.iter().find(|(verb, _)| *verb == pending.verb)?;
            Some((response, response.end(captures, format, pending.call).ok()?))
        });
        let Some(((mark, pending), (response, end))) = taken else { return false };
        let mut outcome = Outcome::Unknown;
        response.store_outcome(captures, &mut outcome);

        self.record_planned_response(mark, response, captures);
        let Dialect { survey, details, .. } = &mut self.dialect;
        survey.record(pending.verb, &pending.operation, &outcome, details);
        self.close(mark, (end, outcome), pending.verb, at);
        true
    }

    #[inline]
    fn record_planned_response(&mut self, index: usize, response: &Return, captures: &Captures<'_>) {
        let ack = &mut self.dialect.details.ack;
        if response.ack.is_some() || ack.is_some() {
            ack.clone_from(&response.ack);
        }
        if response.has_server {
            self.servers.set(OperationId::from_index(index), captures.word(Slot::Server));
        }
    }

    /// Completes the operation at `index`, whose return is on a line of its own at offset `at`.
    #[inline]
    fn close(&mut self, index: usize, completion: (Option<Timestamp>, Outcome), verb: Verb, at: usize) {
        let record = &mut self.out.history.records[index];
        (record.end, record.outcome) = completion;
        self.out.updates.record(index, verb, at, &mut self.dialect.details);
        // The incremental order check has not seen this return.
        self.needs_validation = true;
    }

    /// Accepts the last record, which is at offset `at` and has its call time at `call_offset`.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    fn accept(&mut self, verb: Verb, at: usize, call_offset: usize) -> ParseResult<()> {
        let index = self.out.history.records.len() - 1;
        self.out.updates.record(index, verb, at, &mut self.dialect.details);
        self.out.accept(verb, at);
        let record = &self.out.history.records[index];
        match self.order.push(record, at) {
            OrderCheck::InOrder => {}
            OrderCheck::Overlaps(earlier) if !self.dialect.is_porcupine => {
                let name = self.out.history.client_name(record.client);
                return Err(Caller::Client(name).overlap(call_offset, earlier));
            }
            OrderCheck::OutOfOrder | OrderCheck::Overlaps(_) => self.needs_validation = true,
        }
        Ok(())
    }

    /// Reads omitted boolean results as `false` if the file has a field for them that is never `false`, as Go's `omitempty` does.
    ///
    /// Otherwise, the omitted field may be a flag such as `ok`. Returns that ambiguity if another field says that they succeeded.
    fn resolve_omitted_answers(&mut self) -> ParseResult<Option<Ambiguity>> {
        let mut omitted = std::mem::take(&mut self.omitted_answers);
        let Some(&(first, _)) = omitted.first() else { return Ok(None) };
        let name = self.out.history.records[first].operation.name();
        let records = &mut self.out.history.records;
        let count = |answer| {
            records.iter().filter(|record| record.outcome == Outcome::Ok(Reply::Answer(answer))).count()
        };
        let omitted_false = omitted
            .iter()
            .filter(|(id, _)| records[*id].outcome == Outcome::Ok(Reply::Answer(false)))
            .count();
        if count(false) > omitted_false || count(true) == 0 || !self.dialect.has_answer_field {
            let result = omitted.drain(..).try_for_each(|(_, result)| result);
            let guesses = &self.dialect.guesses;
            let Some(flag) = guesses.true_flag() else { return result.map(|()| None) };
            let [assumed, other] = [true, false].map(|answer| {
                let premise = format!("a `{name}` without {} returned `{answer}`", quoted(flag));
                Interpretation::new(premise, format!("{name}.ret={} or {answer}", quote_path(flag)))
            });
            let unknown = names_option(&format!("unknown if not {}", quote_path(flag)));
            let advice = format!(
                "if {}, pass {}; if such operations have an unknown outcome, pass {unknown}",
                other.premise,
                names_option(&other.rules)
            );
            result.map_err(|error| error.note(advice))?;
            let ambiguity = Ambiguity { field: flag.to_owned(), assumed, other, effect: Effect::Either };
            return Ok(guesses.has_flagless_answer.then_some(ambiguity));
        }
        for (id, _) in omitted {
            if let Outcome::Ok(Reply::Answer(answer)) = &mut records[id].outcome {
                *answer = false;
            }
        }
        Ok(None)
    }

    /// Records what the response to operation `id` says besides its return time and outcome, and returns those.
    #[inline]
    fn complete(&mut self, id: usize, response: Response<'_>) -> (Option<Timestamp>, Outcome) {
        if let Some(omitted) = self.dialect.omitted_answer.take() {
            self.omitted_answers.push((id, omitted));
        }
        if let Some(version) = response.version {
            self.out.rewriter.record_version(id, version);
        }
        if let Some(Ok(server)) = response.server.map(|node| node.identifier("a server")) {
            self.servers.set(OperationId::from_index(id), &server);
        }
        (response.end.map(Timestamp), response.outcome)
    }

    fn finish(mut self, mut open: Vec<Ambiguity>, options: &ReadOptions) -> ParseResult<Reading> {
        self.dialect.require_metadata()?;
        let mut has_invented_clients = false;
        if self.needs_validation {
            match self.out.history.validate() {
                Ok(()) => {}
                Err(Malformed::OverlapWithinClient(..)) if self.dialect.is_porcupine => {
                    reassign_clients(&mut self.out.history);
                    has_invented_clients = true;
                }
                Err(Malformed::OverlapWithinClient(earlier, later)) => {
                    let line = |id: OperationId| self.out.starts[id.index()];
                    let client = self.out.history.client_name(self.out.history.record(later).client);
                    return Err(Caller::Client(client).overlap(line(later), line(earlier)));
                }
                Err(Malformed::EndsBeforeCall(id) | Malformed::OkWithoutReturn(id)) => {
                    unreachable!("operation {} was checked when it was read", id.0)
                }
            }
        }
        let Self { mut out, dialect, mut transfers, .. } = self;
        let scale = dialect.time_format.scale();
        out.history.time_unit =
            if dialect.is_in_nanoseconds && scale == 1 { TimeUnit::Nanoseconds } else { TimeUnit::Unstated };
        out.history.set_time_scale(scale);
        out.has_tokens = dialect.has_tokens;
        out.result_field = dialect.result_field();
        out.settles_zeros = dialect.guesses.has_zero_lookup;
        if !transfers.is_empty() {
            anachron_sorted::ascending(&mut transfers);
            for (time, is_return) in transfers {
                out.transfers.push(time, is_return);
            }
            let span = |(record, &at): (&Record, _)| Span {
                call: record.call.0,
                end: record.end.unwrap_or(record.call).0,
                at,
            };
            out.spans = out.history.records.iter().zip(&out.starts).map(span).collect();
        }
        let first = out.starts.first().copied().unwrap_or(0);
        let is_clockless = dialect.timing == Timing::Clockless;
        let notes = dialect.notes();
        let has_registers =
            out.history.records.iter().any(|record| !matches!(record.operation, Operation::Transaction(_)));
        if let Some(ignored) = notes.iter().find(|note| !note.unread_fields().is_empty())
            && is_clockless
            && has_registers
            && out.transfers.is_empty()
        {
            // Register tests almost always have timestamps, so the ignored fields probably contain them.
            let advice = dialect
                .time_advice
                .as_deref()
                .unwrap_or("if these are the timestamps, pass `--names call=FIELD,return=FIELD`");
            return Err(RawError::expected(first, TIMESTAMPS)
                .found("neither")
                .note(format!("{ignored}; {advice}")));
        }
        let mut reading = out.finish(notes, is_clockless, options)?;
        let Parsed { history, initial_hint, facts, .. } = &mut reading.parsed;
        facts.has_invented_clients = has_invented_clients;
        let lacks_order = || dialect.has_clients == Some(false) && has_ties(history);
        open.extend(dialect.survey.ambiguities(
            history.keys.iter().ne([""]),
            false,
            &lacks_order,
            &options.names,
        ));
        // A lookup that may have timed out does not show how the file reports a miss.
        let has_timeouts = open.iter().any(|field| field.effect == Effect::Weaker);
        open.extend(dialect.errors.ambiguities(|| !has_timeouts && reports_misses(history), &options.names));
        reading.ambiguities.open.append(&mut open);
        if dialect.is_porcupine && is_key_value(history) {
            *initial_hint = Some(Value::from(""));
        } else if dialect.is_porcupine {
            empty_strings_to_null(history);
        }
        if dialect.infers_zeros() {
            read_zeros_as_absent(&mut reading.parsed, options);
        }
        reading.parsed.faults = if is_clockless { Vec::new() } else { self.faults };
        reading.parsed.servers = self.servers;
        reading.inferred = dialect.inferred;
        Ok(reading)
    }
}

/// Returns whether an operation is called at the time at which another returns.
fn has_ties(history: &History) -> bool {
    let calls: SortedSet<Timestamp> = history.records.iter().map(|record| record.call).collect();
    history.records.iter().filter_map(Record::returned).any(|end| calls.contains(&end))
}

/// Returns whether the history looks like Porcupine's key-value data, in which every key is initially `""`.
/// Every operation must be a read, write or append on a named key, and every value written or read must be a
/// string.
pub(super) fn is_key_value(history: &History) -> bool {
    let is_text = |value: &Value| matches!(value, Value::Text(_));
    history.records.iter().all(|record| {
        !history.key_name(record.key).is_empty()
            && match (&record.operation, &record.outcome) {
                (Operation::Read, Outcome::Ok(Reply::Value(value)))
                | (Operation::Write(value) | Operation::Append(value), _) => is_text(value),
                (operation, outcome) if let Some(command) = operation.as_command() => {
                    is_text(&command.argument())
                        && matches!(command.base, Operation::Write(_) | Operation::Append(_))
                        && command.guard == Guard::Always
                        && command.returns != Returns::Existed
                        && *outcome != Outcome::Ok(Reply::Value(Value::Null))
                }
                (operation, _) => *operation == Operation::Read,
            }
    })
}

/// Reassigns clients so that concurrent operations have different ones. Porcupine ignores client IDs, so many
/// programs set them all to 0.
pub(super) fn reassign_clients(history: &mut History) {
    let mut by_call: Vec<usize> = (0..history.records.len()).collect();
    anachron_sorted::by_cached_key(&mut by_call, |&index| history.records[index].call);
    history.clients = Names::default();
    // The time at which each client becomes idle.
    let mut idle: BinaryHeap<Reverse<(Timestamp, u32)>> = BinaryHeap::new();
    for index in by_call {
        let record = &mut history.records[index];
        let client = match idle.peek() {
            Some(&Reverse((time, client))) if time <= record.call => {
                idle.pop();
                client
            }
            _ => history.clients.intern(&history.clients.len().to_string()),
        };
        record.client = ClientId(client);
        if let Some(returned) = record.returned() {
            idle.push(Reverse((returned, client)));
        }
    }
}
