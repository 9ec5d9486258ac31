//! What a script lets a driven cluster show: nodes, their contents and timers, and what is in flight.

use std::fmt::Write as _;

use anachron_vocabulary::NodeId;

use super::super::readable;
use super::Cluster;
use crate::{Replica, State};

impl<R: Replica> Cluster<R> {
    pub(in crate::driver) fn view(&mut self, node: NodeId) {
        let text = match &self.machine(node).replica {
            None => format!("{node} down"),
            Some(replica) => {
                let view = replica.view();
                let mut text = format!("{node} {} term {} commit {}", view.role, view.term, view.commit);
                let mut tell = |name: &str, value: &str| {
                    write!(text, " {name}={value}").expect("writing to a string");
                };
                view.facts.iter().for_each(|(name, value)| tell(name, value));
                let mut state = State::default();
                state.update(|state| replica.state(state));
                for (property, datum) in state.facts() {
                    tell(&property.label(&self.names), &datum.shown(&self.names));
                }
                if let Some((index, entry)) = state.entries().next_back() {
                    tell("last entry", &format!("{index}: {}", entry.shown(&self.names)));
                }
                text
            }
        };
        self.tell(&text);
    }

    pub(in crate::driver) fn contents(&mut self, node: NodeId) {
        let text = match &self.machine(node).replica {
            None => format!("{node} down"),
            Some(replica) => {
                format!("{node} holds {}", readable::contents(&replica.contents(), &self.names))
            }
        };
        self.tell(&text);
    }

    pub(in crate::driver) fn show_links(&mut self) {
        let mut lines = Vec::new();
        for (&(from, to), link) in &self.links {
            for (index, flying) in link.iter().enumerate() {
                let message = self.names.readable(&format!("{:?}", flying.message));
                lines.push(format!("{from} → {to} {}. {message}", index + 1));
            }
        }
        if lines.is_empty() {
            lines.push("no messages in flight".to_owned());
        }
        for line in &lines {
            self.tell(line);
        }
    }

    pub(in crate::driver) fn show_timers(&mut self, node: NodeId) {
        let set = &self.machine(node).timers;
        let all: Vec<String> = set
            .iter()
            .map(|(timer, due)| format!("{} at {due}", self.names.readable(&format!("{timer:?}"))))
            .collect();
        let text = if all.is_empty() { "none".to_owned() } else { all.join(", ") };
        self.tell(&format!("{node} timers: {text}"));
    }
}
