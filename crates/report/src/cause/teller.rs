//! Collects facts of the trace as sentences, and keeps those that help most.

use anachron_trace::Happening;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::{BRIEF_LINES, CauseLine, Detail, MOST_LINES, Weight};
use crate::number::count;
use crate::text::{cut, safe};
use crate::timeline::{Picture, State, Stretch, stretches};
use crate::words::{phrase, rounded, true_time};

pub(super) struct Teller<'a> {
    pub(super) picture: &'a Picture<'a>,
    /// From when on things may have to do with the story.
    pub(super) since: VirtualTime,
    /// Until when.
    pub(super) until: VirtualTime,
    pub(super) detail: Detail,
    pub(super) lines: Vec<(Weight, CauseLine)>,
}

impl Teller<'_> {
    pub(super) fn tell(&mut self, weight: Weight, at: VirtualTime, text: String) {
        self.lines.push((weight, CauseLine { at, text }));
    }

    pub(super) fn told(mut self) -> Vec<CauseLine> {
        self.lines.retain(|(weight, _)| self.detail == Detail::Full || *weight != Weight::Aside);
        anachron_sorted::by_key(&mut self.lines, |(weight, line)| (*weight, line.at));
        self.lines.truncate(if self.detail == Detail::Brief { BRIEF_LINES } else { MOST_LINES });
        // In order of time; of facts at one moment, the answer comes last.
        anachron_sorted::by_key(&mut self.lines, |(weight, line)| (line.at, *weight == Weight::Answer));
        self.lines.into_iter().map(|(_, line)| line).collect()
    }

    pub(super) fn name(&self, node: NodeId) -> String {
        let style = self.picture.style;
        self.picture
            .nodes
            .get(node.index())
            .map_or_else(|| node.to_string(), |node| cut(&safe(&node.name, style), 20, style))
    }

    /// Returns `op2 (write x=2)`; in a brief chain, `op2`.
    pub(super) fn operation(&self, id: OperationId) -> String {
        let said = phrase(self.picture.history, id, self.picture.style);
        if let Some(place) = self.picture.marks.numbered.iter().position(|&numbered| numbered == id) {
            let label = self.picture.style.mark(place + 1);
            return if self.detail == Detail::Brief { label } else { format!("{label} ({said})") };
        }
        let name = self.picture.history.client_name(self.picture.history.record(id).client);
        format!("{}'s `{said}`", cut(&safe(name, self.picture.style), 20, self.picture.style))
    }

    /// `op2`, or the operation in words if it has no number.
    pub(super) fn short(&self, id: OperationId) -> String {
        let place = self.picture.marks.numbered.iter().position(|&numbered| numbered == id);
        place.map_or_else(|| self.operation(id), |place| self.picture.style.mark(place + 1))
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.picture.nodes.len()).map(NodeId::from_index)
    }

    fn stretches(&self, node: NodeId) -> Vec<Stretch> {
        stretches(self.picture.events, node)
    }

    pub(super) fn state_at(&self, node: NodeId, time: VirtualTime) -> State {
        let time = i64::try_from(time.0).unwrap_or(i64::MAX);
        let found = self.stretches(node).into_iter().rfind(|stretch| stretch.from <= time);
        found.map_or(State::Up, |stretch| stretch.state)
    }

    /// Who of these nodes took the lead after the first leader, and at whose word.
    pub(super) fn leadership(&mut self, involved: &[NodeId]) {
        let limit = i64::try_from(self.until.0).unwrap_or(i64::MAX);
        let leaders: Vec<(i64, u64)> = self
            .nodes()
            .flat_map(|node| self.stretches(node))
            .filter_map(|stretch| match stretch.state {
                State::Role(_, term, true) => Some((stretch.from, term)),
                _ => None,
            })
            .collect();
        let first_leader = leaders.iter().map(|&(from, _)| from).min();
        for &node in involved {
            let latest = self
                .stretches(node)
                .into_iter()
                .rfind(|stretch| stretch.state.is_leader() && stretch.from <= limit);
            let Some(stretch) = latest.filter(|stretch| Some(stretch.from) > first_leader) else { continue };
            let State::Role(role, term, _) = stretch.state else { continue };
            let at = VirtualTime(u64::try_from(stretch.from).unwrap_or(0));
            let commanded = self.picture.events.iter().any(|event| {
                event.time == at && matches!(&event.what, Happening::Operator { node: of, .. } if *of == node)
            });
            let own_term = term;
            let shows_term = term > 0 && self.detail == Detail::Full;
            let term = if shows_term { format!(" in term {term}") } else { String::new() };
            let text = if commanded {
                format!("an operator promoted {} to {role}{term}", self.name(node))
            } else {
                format!("{} became {role}{term}", self.name(node))
            };
            // A leader that comes back into a time that has moved on explains less than the new one.
            let outdated = leaders.iter().any(|&(from, of)| from < stretch.from && of > own_term);
            self.tell(if outdated { Weight::Aside } else { Weight::Leadership }, at, text);
        }
    }

    /// Crashes of nodes involved, and when they came back.
    pub(super) fn crashes(&mut self, involved: &[NodeId]) {
        let (picture, times) = (self.picture, self.since..=self.until);
        for (index, event) in picture.events.iter().enumerate() {
            let Happening::Crashed { node, lost_records } = &event.what else { continue };
            if !involved.contains(node) || !times.contains(&event.time) {
                continue;
            }
            let lost = self.lost(index, *node, *lost_records);
            let back = picture.events[index..].iter().find_map(|later| match &later.what {
                Happening::Booted { node: of, .. } if of == node && times.contains(&later.time) => {
                    Some(later.time)
                }
                _ => None,
            });
            let back = back
                .map_or_else(String::new, |at| format!("; it restarted at {}", true_time(at, picture.style)));
            self.tell(Weight::Crash, event.time, format!("{} crashed{lost}{back}", self.name(*node)));
        }
    }

    /// What a crash took from a node's disk: ` and lost 2 unsynced records`.
    fn lost(&self, crash: usize, node: NodeId, lost: u64) -> String {
        let (mut appended, mut synced, mut lost_before) = (0, 0, 0);
        for event in &self.picture.events[..crash] {
            match event.what {
                Happening::Appended { node: of, .. } if of == node => appended += 1,
                // What was written before the trace begins is known from what was synced.
                Happening::Synced { node: of, records } if of == node => {
                    (appended, synced) = (records.max(appended), records);
                }
                Happening::Crashed { node: of, lost_records } if of == node => lost_before += lost_records,
                _ => {}
            }
        }
        let records = count(lost, "record");
        match lost {
            0 => String::new(),
            // A disk that was lost takes synced records with it, and one that lies loses them.
            _ if synced > 0 && lost > appended.max(synced) - synced => {
                if lost + lost_before == appended {
                    format!(" and lost its disk ({records})")
                } else {
                    format!(" and lost {records}, including synced data")
                }
            }
            _ => format!(" and lost {}", count(lost, "unsynced record")),
        }
    }

    /// Faults that touch a node involved and were in force at some time in between.
    pub(super) fn faults(&mut self, involved: &[NodeId]) {
        let (events, until) = (self.picture.events, self.until);
        for (index, event) in events.iter().enumerate().filter(|(_, event)| event.time <= until) {
            let Happening::FaultBegins { fault, label, nodes, separates, .. } = &event.what else { continue };
            let touches =
                nodes.is_empty() || !separates.is_empty() || nodes.iter().any(|node| involved.contains(node));
            // A crash is told as what it is.
            let is_crash = events[events.partition_point(|other| other.time < event.time)..]
                .iter()
                .take_while(|other| other.time == event.time)
                .any(|other| matches!(&other.what, Happening::Crashed { node, .. } if nodes.contains(node)));
            let end = events[index..].iter().find_map(|other| match other.what {
                Happening::FaultEnds { fault: of } if of == *fault && other.time >= event.time => {
                    Some(other.time)
                }
                _ => None,
            });
            if !touches || is_crash || end.is_some_and(|end| end < self.since) {
                continue;
            }
            let lasts = match end {
                Some(end) if end == event.time => String::new(),
                Some(end) => {
                    format!(" (until {})", true_time(VirtualTime(rounded(end.0)), self.picture.style))
                }
                None => " (until the end of the run)".to_owned(),
            };
            let text =
                format!("fault: {}{lasts}", cut(&safe(label, self.picture.style), 60, self.picture.style));
            self.tell(Weight::Fault, event.time, text);
        }
    }

    /// Returns ` as leader in term 2`. A brief chain omits roles, and so does a node without terms unless it leads.
    pub(super) fn role(&self, node: NodeId, at: VirtualTime) -> String {
        match (self.detail, self.state_at(node, at)) {
            (Detail::Full, State::Role(role, 0, true)) => format!(" as {role}"),
            (Detail::Full, State::Role(role, term @ 1.., _)) => format!(" as {role} in term {term}"),
            _ => String::new(),
        }
    }
}
