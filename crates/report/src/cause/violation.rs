//! The way from a fault to a wrong answer, walked backwards from that answer.
//!
//! The node that gave it, and what it held then; the operation that it should have known of, and the node that acknowledged
//! that; what became of the messages between the two; what was carried out twice; who took the lead, who crashed, which
//! faults were in force.

use anachron_node::{Clock, Datum, Property};
use anachron_sorted::SortedMap;
use anachron_trace::Happening;
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use super::journeys::{Fate, Journeys, Service};
use super::log::Log;
use super::teller::Teller;
use super::{CauseLine, Detail, Involved, Weight};
use crate::knowledge::{clock_of, ever_held, held, is_greater};
use crate::number::count;
use crate::text::{cut, sentence, value};
use crate::timeline::{Picture, State};
use crate::words::{self, Named, rounded, true_time};

/// Which operations and nodes explain the wrong answer, with the times.
pub(super) struct Found {
    wrong: OperationId,
    service: Service,
    answered: VirtualTime,
    missed: Option<(OperationId, Service)>,
    /// The read whose value is asked about: the wrong one, or an earlier one that it contradicts.
    reader: (OperationId, Service),
    origin: Option<(OperationId, Service)>,
}

impl Found {
    pub(super) fn new(picture: &Picture<'_>, journeys: &Journeys<'_>) -> Option<Self> {
        let wrong = picture.marks.wrong?;
        let service = journeys.service(picture.history, wrong)?;
        let answered = service.answered?;
        let missed = missed(picture, wrong).and_then(|id| {
            Some((id, journeys.service(picture.history, id).filter(|service| service.answered.is_some())?))
        });
        // Of two reads that contradict each other, the odd one may be the earlier: where did its value come from?
        let contradicted = missed.filter(|(id, _)| picture.history.record(*id).operation.is_read());
        let reader = contradicted.unwrap_or((wrong, service));
        let origin =
            origin(picture, reader.0).and_then(|id| Some((id, journeys.service(picture.history, id)?)));
        Some(Self { wrong, service, answered, missed, reader, origin })
    }

    pub(super) fn involved(&self) -> Involved {
        let with_node = |(id, service): (OperationId, Service)| (id, service.node);
        Involved {
            wrong: self.wrong,
            node: self.service.node,
            missed: self.missed.map(with_node),
            origin: self.origin.map(with_node),
        }
    }
}

/// The chain that ends in the picture's wrong operation, in order of time. Empty if the trace does not show who
/// answered it.
pub(super) fn chain(picture: &Picture<'_>, detail: Detail) -> Vec<CauseLine> {
    let journeys = Journeys::new(picture.events);
    let Some(found) = Found::new(picture, &journeys) else { return Vec::new() };
    let Found { wrong, service, answered, missed, reader, origin } = found;
    let since = [missed, origin].iter().flatten().map(|(_, s)| s.asked).min().unwrap_or(service.asked);
    let mut teller = Teller { picture, since, until: answered, detail, lines: Vec::new() };
    // Whoever was asked may have passed on what another node held.
    let source = source(picture, &journeys, wrong, service);
    let mut involved = vec![service.node, source];
    involved.extend([missed, origin].iter().flatten().map(|(_, service)| service.node));
    // Of a lock, the nodes that give it are the story.
    let key = picture.history.record(wrong).key;
    involved.extend(picture.events.iter().filter_map(|event| match &event.what {
        Happening::Facts { node, changed } if changed.iter().any(|(of, _)| *of == Property::Grant(key)) => {
            Some(*node)
        }
        _ => None,
    }));
    involved.sort();
    involved.dedup();

    teller.answer(wrong, service, source, missed.map(|(id, _)| id));
    if let Some((id, from)) = missed {
        teller.acknowledgement(id, from);
        if reader.0 == wrong {
            teller.messages(&journeys, (id, from.node, from.asked), source);
        }
    }
    teller.replacement(wrong, source, missed.map(|(id, _)| id));
    if let Some((id, from)) = origin {
        teller.origin(&journeys, id, from, reader.1);
    }
    teller.late_writes(&journeys);
    teller.repetitions(&journeys);
    teller.leadership(&involved);
    teller.crashes(&involved);
    if detail == Detail::Full {
        teller.faults(&involved);
    }
    teller.told()
}

/// The node that the returned value came from: the one that answered, or one that had told it so.
fn source(picture: &Picture<'_>, journeys: &Journeys<'_>, wrong: OperationId, service: Service) -> NodeId {
    let answered = service.answered.unwrap_or(service.asked);
    let key = picture.history.record(wrong).key;
    let Some(got) = returned_value(picture, wrong) else { return service.node };
    let own = held(picture.events, service.node, key, answered);
    if own.is_some_and(|own| own.values().contains(&got)) {
        return service.node;
    }
    let told = journeys.told(service.node, wrong, answered).find(|(_, journey)| journey.carries(got));
    told.map_or(service.node, |(node, _)| node)
}

/// The operation that the wrong one should have known of: of the marked operations that changed the object and had
/// returned before it was called, the last, not counting the one whose value it returned. Failing that, the last
/// marked read that had seen something else.
fn missed(picture: &Picture<'_>, wrong: OperationId) -> Option<OperationId> {
    let history = picture.history;
    let record = history.record(wrong);
    let got = returned_value(picture, wrong);
    let earlier = |id: &OperationId| {
        let other = history.record(*id);
        *id != wrong
            && other.key == record.key
            && other.precedes(record)
            && match &other.outcome {
                Outcome::Ok(Reply::Answer(false)) => false,
                Outcome::Ok(_) => true,
                _ => false,
            }
    };
    let last = |ids: &mut dyn Iterator<Item = OperationId>| {
        ids.max_by_key(|&id| (history.record(id).returned(), history.record(id).call, id))
    };
    let marked = || picture.marks.numbered.iter().copied().filter(earlier);
    let writes = marked().filter(|&id| {
        !history.record(id).operation.is_read() && (got.is_none() || written_value(picture, id) != got)
    });
    last(&mut writes.into_iter()).or_else(|| {
        let reads = marked()
            .filter(|&id| history.record(id).operation.is_read() && returned_value(picture, id) != got);
        last(&mut reads.into_iter())
    })
}

/// The operation that wrote what the wrong one returned, if it can only be one.
fn origin(picture: &Picture<'_>, wrong: OperationId) -> Option<OperationId> {
    let got = returned_value(picture, wrong)?;
    let key = picture.history.record(wrong).key;
    let mut writers = picture.history.iter().filter(|(id, record)| {
        record.key == key && record.outcome != Outcome::Failed && written_value(picture, *id) == Some(got)
    });
    let (id, _) = writers.next()?;
    writers.next().is_none().then_some(id)
}

fn returned_value<'a>(picture: &Picture<'a>, id: OperationId) -> Option<&'a Value> {
    match &picture.history.record(id).outcome {
        Outcome::Ok(Reply::Value(value)) => Some(value),
        _ => None,
    }
}

fn written_value<'a>(picture: &Picture<'a>, id: OperationId) -> Option<&'a Value> {
    let record = picture.history.record(id);
    match (&record.operation, &record.outcome) {
        (_, Outcome::Ok(Reply::Answer(false))) => None,
        (Operation::Write(value) | Operation::CompareAndSet { new: value, .. }, _) => Some(value),
        _ => None,
    }
}

impl Teller<'_> {
    fn answer(&mut self, wrong: OperationId, service: Service, source: NodeId, missed: Option<OperationId>) {
        let (node, at) = (service.node, self.until);
        let mine = self.state_at(node, at);
        let mut text = format!(
            "{} {} {}{}",
            self.name(node),
            self.verb(wrong),
            self.operation(wrong),
            self.role(node, at)
        );
        let rival = self
            .nodes()
            .filter(|&other| other != node)
            .filter_map(|other| match (self.state_at(other, at), mine) {
                (State::Role(_, term, true), State::Role(_, own, true)) if term > own => {
                    Some((term, self.name(other)))
                }
                _ => None,
            })
            .max();
        let events = self.picture.events;
        let key = self.picture.history.record(wrong).key;
        // Only a read returns a value that the node should have stored. A dequeue returns one that it should have removed.
        let read_value = |id| {
            returned_value(self.picture, id).filter(|_| self.picture.history.record(id).operation.is_read())
        };
        let due = missed.and_then(|id| written_value(self.picture, id).or(read_value(id)));
        let never = due.filter(|due| {
            held(events, source, key, at).is_some() && !ever_held(events, source, key, due, at)
        });
        if let Some((term, other)) = rival {
            text = format!("{text} after {other} had become leader in term {term}");
        } else if source != node {
            text = format!("{text} with the value from {}", self.name(source));
        }
        if let Some(due) = never {
            let who = if source == node { "it".to_owned() } else { self.name(source) };
            let shown = self.value(due);
            text = if self.has_in_log(source, key, due) {
                format!("{text}; {who} had {shown} in its log but had not applied it")
            } else {
                format!("{text}; {who} had never stored {shown}")
            };
        }
        self.tell(Weight::Answer, at, text);
    }

    /// Returns what a node does when it responds to this operation.
    fn verb(&self, id: OperationId) -> &'static str {
        let record = self.picture.history.record(id);
        match (&record.operation, &record.outcome) {
            (operation, _) if operation.is_read() => "served",
            (_, Outcome::Ok(Reply::Answer(false)) | Outcome::Failed) => "rejected",
            (Operation::Acquire, _) => "granted",
            (Operation::Transaction(_), _) => "committed",
            _ => "acknowledged",
        }
    }

    fn value(&self, shown: &Value) -> String {
        cut(&value(shown, self.picture.style), 40, self.picture.style)
    }

    /// Appends a clause to the acknowledgement of a brief chain. Returns false if there is no such line.
    fn extend_acknowledgement(&mut self, clause: &str) -> bool {
        let line = self.lines.iter_mut().find(|(weight, _)| *weight == Weight::Acknowledgement);
        let line = line.filter(|_| self.detail == Detail::Brief);
        line.map(|(_, line)| line.text.push_str(clause)).is_some()
    }

    /// True if a write of this value stands in the node's log when the answer is given.
    fn has_in_log(&self, node: NodeId, key: Key, due: &Value) -> bool {
        let picture = self.picture;
        let mut log = Log::new(picture);
        for event in picture.events.iter().take_while(|event| event.time <= self.until) {
            if let Happening::Facts { node: of, changed } = &event.what
                && *of == node
            {
                log.apply(node, changed);
            }
        }
        picture.history.iter().any(|(id, record)| {
            record.key == key && written_value(picture, id) == Some(due) && !log.places(node, id).is_empty()
        })
    }

    fn acknowledgement(&mut self, id: OperationId, source: Service) {
        let at = source.answered.expect("only answered operations are missed");
        let (verb, role) = (self.verb(id), self.role(source.node, at));
        let kept = self.kept_instead(id, source.node, at);
        let text = format!("{} {verb} {}{role}{kept}", self.name(source.node), self.operation(id));
        self.tell(Weight::Acknowledgement, at, text);
    }

    /// That a node acknowledged a write and kept another value, whose stamp is greater.
    fn kept_instead(&self, id: OperationId, node: NodeId, at: VirtualTime) -> String {
        let (events, record) = (self.picture.events, self.picture.history.record(id));
        let Operation::Write(written) = &record.operation else { return String::new() };
        let holds = held(events, node, record.key, at).map(Datum::values).unwrap_or_default();
        let (Some(&other), false) = (holds.first(), holds.contains(&written)) else { return String::new() };
        let clocks = (clock_of(events, record.key, written), clock_of(events, record.key, other));
        let (Some(small), Some(great)) = clocks else { return String::new() };
        if !is_greater(great, small) {
            return String::new();
        }
        format!(
            " but kept {}, whose timestamp {} is greater than {}",
            self.value(other),
            self.clock(great),
            self.clock(small)
        )
    }

    /// What became of the messages that carried the missed operation to the node that the wrong answer came from.
    fn messages(
        &mut self,
        journeys: &Journeys<'_>,
        missed: (OperationId, NodeId, VirtualTime),
        node: NodeId,
    ) {
        let (id, from, asked) = missed;
        if from == node {
            return;
        }
        let sent: Vec<_> = journeys
            .between(from, node, (asked, self.until))
            .filter(|journey| journey.operations.contains(&id))
            .collect();
        let late = |at: VirtualTime| at > self.until;
        let losses: Vec<_> = sent
            .iter()
            .filter_map(|journey| match journey.fate {
                Fate::Lost { at, why } if !late(at) => Some((at, why)),
                _ => None,
            })
            .collect();
        let (mark, from, to) = (self.short(id), self.name(from), self.name(node));
        let route = format!("carrying {mark} from {from} to {to}");
        if let Some(&(at, _)) = losses.first() {
            let mut reasons: Vec<String> = losses.iter().map(|(_, why)| why.to_string()).collect();
            reasons.sort();
            reasons.dedup();
            let reasons = reasons.join(", ");
            let text = match (losses.len(), sent.len()) {
                (1, 1) => format!("the message {route} was lost ({reasons})"),
                (2, 2) => format!("both messages {route} were lost ({reasons})"),
                (lost, all) if lost == all => {
                    format!("all {} {route} were lost ({reasons})", count(all as u64, "message"))
                }
                (1, all) => format!("1 of {} {route} was lost ({reasons})", count(all as u64, "message")),
                (lost, all) => {
                    format!("{lost} of {} {route} were lost ({reasons})", count(all as u64, "message"))
                }
            };
            let is_all_lost = losses.len() == sent.len();
            if !(is_all_lost && self.extend_acknowledgement(&format!("; it did not reach {to} ({reasons})")))
            {
                self.tell(Weight::Messages, at, text);
            }
        } else if let Some(first) = sent.first()
            && sent.iter().all(|journey| journey.arrived().is_none_or(late))
        {
            let arrives = sent.iter().filter_map(|journey| journey.arrived()).min();
            let delay = match arrives {
                Some(at) => {
                    let at = true_time(VirtualTime(rounded(at.0)), self.picture.style);
                    format!("did not reach {to} until {at}")
                }
                None => format!("did not reach {to} in time"),
            };
            if !self.extend_acknowledgement(&format!("; it {delay}")) {
                self.tell(Weight::Messages, first.sent, format!("{from} sent {mark}, but it {delay}"));
            }
        }
    }

    /// That the node which the wrong answer came from had held the newer value, and gave it up for the older one.
    fn replacement(&mut self, wrong: OperationId, node: NodeId, missed: Option<OperationId>) {
        let (events, key) = (self.picture.events, self.picture.history.record(wrong).key);
        let got = returned_value(self.picture, wrong);
        let due = missed.and_then(|id| written_value(self.picture, id));
        let (Some(got), Some(due)) = (got, due) else { return };
        let mut held_due = false;
        for event in events.iter().take_while(|event| event.time <= self.until) {
            let Happening::Facts { node: of, changed } = &event.what else { continue };
            let holds = changed.iter().find(|(property, _)| *of == node && *property == Property::Value(key));
            let Some((_, Some(holds))) = holds else { continue };
            let holds = holds.values();
            if held_due && holds.contains(&got) && !holds.contains(&due) {
                let clocks = (clock_of(events, key, got), clock_of(events, key, due));
                let show = |held: &Value| self.value(held);
                let why = match clocks {
                    (Some(great), Some(small)) if is_greater(great, small) => {
                        let (great, small) = (self.clock(great), self.clock(small));
                        format!(", whose timestamp {great} is greater than {small}")
                    }
                    _ => ", which arrived later".to_owned(),
                };
                let text = format!("{} overwrote {} with {}{why}", self.name(node), show(due), show(got));
                self.tell(Weight::Messages, event.time, text);
                return;
            }
            held_due = holds.contains(&due);
        }
    }

    fn clock(&self, clock: &Clock) -> String {
        let name = |node: NodeId| self.picture.nodes.get(node.index()).map(|node| &*node.name);
        sentence(&words::clock(clock, &Named::new(self.picture.history, name)), self.picture.style)
    }

    /// Where the returned value came from, if that needs saying.
    fn origin(&mut self, journeys: &Journeys<'_>, id: OperationId, source: Service, read: Service) {
        let unanswered = self.picture.history.record(id).outcome == Outcome::Unknown;
        if source.node == read.node && !unanswered {
            return;
        }
        // The node that answered may have had it from another one, which the client asked.
        let client = self.picture.history.record(id).client;
        let Some((node, at)) = journeys.requests(client, id).min_by_key(|&(_, at)| at) else { return };
        let unheard = if unanswered { " but was never acknowledged" } else { "" };
        let text = format!("{} reached {}{unheard}", self.operation(id), self.name(node));
        let weight = if unanswered { Weight::Unheard } else { Weight::Aside };
        self.tell(weight, at, text);
    }

    /// Requests of this object that a log holds more than once, and answers that were lost before.
    fn repetitions(&mut self, journeys: &Journeys<'_>) {
        let Some(wrong) = self.picture.marks.wrong else { return };
        let history = self.picture.history;
        let key = history.record(wrong).key;
        let mut twice: SortedMap<OperationId, (VirtualTime, NodeId, Vec<u64>)> = SortedMap::new();
        let mut log = Log::new(self.picture);
        for event in self.picture.events.iter().take_while(|event| event.time <= self.until) {
            let Happening::Facts { node, changed } = &event.what else { continue };
            for id in log.apply(*node, changed).added {
                let places = log.places(*node, id);
                let changes = history
                    .records
                    .get(id.index())
                    .is_some_and(|record| record.key == key && !record.operation.is_read());
                if places.len() > 1 && changes {
                    twice.entry(id).or_insert_with(|| (event.time, *node, places.to_vec()));
                }
            }
        }
        for (id, (at, node, places)) in twice {
            let answers = journeys.answers(history.record(id).client, id);
            let lost = answers.into_iter().find_map(|(from, journey)| match journey.fate {
                Fate::Lost { at, .. } if journey.is_answer() => Some((from, at)),
                _ => None,
            });
            if let Some((from, at)) = lost {
                self.tell(
                    Weight::Repetition,
                    at,
                    format!("{}'s response to {} was lost", self.name(from), self.short(id)),
                );
            }
            let places: Vec<String> = places.iter().map(u64::to_string).collect();
            let text = format!(
                "{} was retried, and {} logged it at indices {}",
                self.operation(id),
                self.name(node),
                places.join(" and ")
            );
            self.tell(Weight::Repetition, at, text);
        }
    }
}
