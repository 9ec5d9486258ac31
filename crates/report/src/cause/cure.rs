//! What a correct run refused, and when: requests that a node did not answer, answers that it had to look for elsewhere,
//! entries that it dropped.

use anachron_node::Property;
use anachron_sorted::SortedSet;
use anachron_trace::{Endpoint, Happening, Loss};
use anachron_vocabulary::{Key, NodeId, OperationId, Outcome, Reply, VirtualTime};

use super::journeys::{Fate, Journeys, Service};
use super::log::Log;
use super::teller::Teller;
use super::{CauseLine, Detail, Weight};
use crate::knowledge::held;
use crate::text::value;
use crate::timeline::Picture;

/// In a larger history no single operation is the story.
const MOST_OPERATIONS: usize = 40;

/// The chain of a linearizable run, in order of time. Empty if nothing was refused.
pub(super) fn chain(picture: &Picture<'_>, detail: Detail) -> Vec<CauseLine> {
    let history = picture.history;
    if history.records.len() > MOST_OPERATIONS || picture.events.is_empty() {
        return Vec::new();
    }
    let journeys = Journeys::new(picture.events);
    let end = history.records.iter().filter_map(|record| record.end).map(|end| end.0).max().unwrap_or(0);
    let until = VirtualTime(u64::try_from(end).unwrap_or(0));
    let mut teller = Teller { picture, since: VirtualTime::ZERO, until, detail, lines: Vec::new() };
    for (id, _) in history.iter() {
        teller.refusals(&journeys, id);
        teller.asked_elsewhere(&journeys, id);
    }
    teller.late_writes(&journeys);
    teller.dropped_entries();
    let unanswered = history.records.iter().any(|record| record.outcome == Outcome::Unknown);
    if unanswered || !teller.lines.is_empty() {
        let all: Vec<NodeId> = teller.nodes().collect();
        teller.leadership(&all);
    }
    teller.told()
}

impl Teller<'_> {
    /// Nodes that got an operation's request and gave no answer that counts, and who answered in the end.
    fn refusals(&mut self, journeys: &Journeys<'_>, id: OperationId) {
        let record = self.picture.history.record(id);
        let ended = record.end.map_or(self.until, |end| VirtualTime(u64::try_from(end.0).unwrap_or(0)));
        let answers: Vec<_> = journeys.answers(record.client, id).collect();
        if record.outcome == Outcome::Failed {
            if let Some((node, journey)) = answers.iter().rfind(|(_, journey)| !journey.is_answer()) {
                let why = self.outdated_token(*node, id, journey.sent);
                self.tell(
                    Weight::Refusal,
                    journey.sent,
                    format!("{} rejected {}{why}", self.name(*node), self.operation(id)),
                );
            }
            return;
        }
        let service = journeys.service(self.picture.history, id).filter(|service| service.answered.is_some());
        // In a chain the client asks one end, and the other end answers.
        let is_passed_on = service.is_some_and(|service| {
            journeys.requests(record.client, id).all(|(node, _)| node != service.node)
        });
        if is_passed_on {
            return;
        }
        let mut seen = SortedSet::new();
        let mut silent = false;
        for (node, journey) in answers.iter().filter(|(_, journey)| journey.is_answer()) {
            if let Fate::Lost { at, .. } = journey.fate {
                silent = true;
                let text = format!("{}'s response to {} was lost", self.name(*node), self.operation(id));
                self.tell(Weight::Refusal, at, text);
            }
        }
        for (node, asked) in journeys.requests(record.client, id).filter(|&(_, asked)| asked <= ended) {
            let spoke = answers
                .iter()
                .any(|(from, journey)| *from == node && journey.sent >= asked && journey.sent <= ended);
            if spoke || !seen.insert(node) {
                continue;
            }
            silent = true;
            let why = self.why_silent(journeys, node, (asked, ended));
            let text =
                format!("{} received {} but did not respond{why}", self.name(node), self.operation(id));
            self.tell(Weight::Refusal, asked, text);
        }
        let Some(Service { node, answered: Some(answered), .. }) = service else { return };
        let sent_on =
            answers.iter().find(|(from, journey)| *from != node && journey.summary.kind == "refused");
        if silent {
            if self.detail == Detail::Brief {
                return;
            }
            let role = self.role(node, answered);
            self.tell(
                Weight::Answer,
                answered,
                format!("{} responded to {}{role}", self.name(node), self.short(id)),
            );
        } else if let Some((from, journey)) = sent_on
            && record.operation.is_read()
        {
            let text = format!(
                "{} declined to serve {} locally; {} served it",
                self.name(*from),
                self.operation(id),
                self.name(node)
            );
            self.tell(Weight::Detour, journey.sent, text);
        }
    }

    /// Why a node said nothing: it crashed, or nothing that it sent reached another node.
    fn why_silent(
        &self,
        journeys: &Journeys<'_>,
        node: NodeId,
        (asked, ended): (VirtualTime, VirtualTime),
    ) -> String {
        let sent: Vec<_> = journeys
            .all
            .iter()
            .filter(|journey| {
                journey.from == Endpoint::Node(node)
                    && matches!(journey.to, Endpoint::Node(_))
                    && (asked..=ended).contains(&journey.sent)
            })
            .collect();
        let cut = |fate: Fate| matches!(fate, Fate::Lost { why: Loss::Cut, .. });
        if !sent.is_empty() && sent.iter().all(|journey| cut(journey.fate)) {
            return ": it was isolated".to_owned();
        }
        let crashed = self.picture.events.iter().any(|event| {
            (asked..=ended).contains(&event.time)
                && matches!(event.what, Happening::Crashed { node: of, .. } if of == node)
        });
        if crashed { ": it crashed".to_owned() } else { String::new() }
    }

    /// That a resource had seen a greater token than the one that a failed operation came with.
    fn outdated_token(&self, node: NodeId, id: OperationId, at: VirtualTime) -> String {
        let (picture, key) = (self.picture, self.picture.history.record(id).key);
        let mut seen: Option<(NodeId, String)> = None;
        let mut came_with = None;
        for event in picture.events.iter().take_while(|event| event.time <= at) {
            match &event.what {
                Happening::Facts { node, changed } => {
                    for (property, datum) in changed {
                        if let (true, Some(token)) = (*property == Property::Fence(key), datum) {
                            seen = Some((*node, token.to_string()));
                        }
                    }
                }
                Happening::Sent { from, operations, summary, .. }
                    if *from == Endpoint::Node(node) && operations.contains(&id) =>
                {
                    let token =
                        summary.carries.iter().find(|(property, _)| *property == Property::Own("token"));
                    came_with = token.map(|(_, token)| token.to_string()).or(came_with);
                }
                _ => {}
            }
        }
        match (seen, came_with) {
            (Some((resource, token)), Some(own)) if own != token => {
                format!(
                    ": it carried token {own}, but {} had already seen token {token}",
                    self.name(resource)
                )
            }
            _ => String::new(),
        }
    }

    /// That a node learned a read's answer from another node.
    fn asked_elsewhere(&mut self, journeys: &Journeys<'_>, id: OperationId) {
        let record = self.picture.history.record(id);
        let Outcome::Ok(Reply::Value(got)) = &record.outcome else { return };
        if !record.operation.is_read() {
            return;
        }
        let Some(Service { node, asked, answered: Some(answered) }) =
            journeys.service(self.picture.history, id)
        else {
            return;
        };
        let knew = |key: Key| {
            held(self.picture.events, node, key, asked).is_some_and(|own| own.values().contains(&got))
        };
        // That a node asks others what it never keeps itself is no news, nor that nothing was written yet.
        let keeps = self.picture.events.iter().any(|event| match &event.what {
            Happening::Facts { node: of, changed } if *of == node => {
                changed.iter().any(|(property, _)| *property == Property::Value(record.key))
            }
            _ => false,
        });
        let is_written = self
            .picture
            .history
            .records
            .iter()
            .any(|other| other.key == record.key && other.operation.arguments().contains(got));
        if knew(record.key) || !keeps || !is_written {
            return;
        }
        let told = journeys.told(node, id, answered).find(|(_, journey)| journey.carries(got));
        if let Some((other, journey)) = told {
            let got = value(got, self.picture.style);
            let at = journey.arrived().unwrap_or(journey.sent);
            let text = format!(
                "{} queried other nodes before serving {}; {} returned {got}",
                self.name(node),
                self.operation(id),
                self.name(other)
            );
            self.tell(Weight::Detour, at, text);
        }
    }

    /// Entries that gave way to others.
    fn dropped_entries(&mut self) {
        let mut log = Log::new(self.picture);
        let mut seen = SortedSet::new();
        for event in self.picture.events {
            let Happening::Facts { node, changed } = &event.what else { continue };
            for (id, place) in log.apply(*node, changed).dropped {
                let is_known = id.index() < self.picture.history.records.len();
                if !is_known
                    || self.picture.history.record(id).operation.is_read()
                    || !seen.insert((*node, id))
                {
                    continue;
                }
                let text = format!(
                    "{} discarded {} from its log at index {place}",
                    self.name(*node),
                    self.operation(id)
                );
                self.tell(Weight::Dropped, event.time, text);
            }
        }
    }
}
