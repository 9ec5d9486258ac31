//! Builds the successor state for one step of one node, and checks it for violations.

use anachron_node::Answer;

use super::{Event, LOST, StateSpace, Successor, encode_action, hash_word};
use crate::cached_checker::VIOLATED;
use crate::report::Violation;
use crate::sleep::SleepSet;

impl StateSpace<'_> {
    /// Appends the state that results from `event` to [`successors`](Self::successors).
    pub(super) fn add_successor(&mut self, state: &[u32], event: &Event) {
        let action = encode_action(event.node, event.input);
        let mut words = std::mem::take(&mut self.successor_words);
        let start = words.len();
        words.extend_from_slice(state);
        let (header, messages) = state.split_at(self.header_len());
        let new_header = &mut words[start..start + header.len()];
        if let Some(violation) =
            self.update_header(new_header, event).or_else(|| self.check_promises(messages, event))
        {
            self.violation.get_or_insert((action, violation));
        }
        // The hash is a sum, so only the changed words need to be updated.
        let mut hash = self.current_hash;
        for (position, (&old, &new)) in (1..).zip(header[..self.monitor_index()].iter().zip(&*new_header)) {
            if old != new {
                hash = hash.wrapping_sub(hash_word(position, old)).wrapping_add(hash_word(position, new));
            }
        }
        let tried_before =
            self.find_removed(new_header, messages, event, new_header[event.node] != header[event.node]);
        for &index in self.removed.iter().rev() {
            hash = hash.wrapping_sub(hash_word(0, words.remove(start + header.len() + index)));
        }
        if event.step != LOST {
            let step = self.steps.get(event.step);
            for index in 0..self.steps.sends(step).len() {
                let message = self.steps.sends(step)[index];
                if self.is_live(&words[start..], message) {
                    words.push(message);
                    hash = hash.wrapping_add(hash_word(0, message));
                }
            }
        }
        if self.plan.links_keep_order {
            hash = self.hash_state(&words[start..]);
        }
        // Advancing time affects all nodes, so it does not commute with any delivery. Sleep sets are also
        // disabled for FIFO links, where dropping a dead message can unblock one that was never tried.
        let use_sleep_set = self.use_sleep_sets && !event.advances_time;
        let sleep_set =
            if use_sleep_set { SleepSet::after(event.node, tried_before) } else { SleepSet::default() };
        self.successors.push(Successor {
            end: words.len(),
            parent: self.current_index,
            sleep_set,
            action,
            hash,
        });
        self.successor_words = words;
    }

    /// Applies the event to the header. Returns the resulting violation, if any.
    #[inline]
    fn update_header(
        &mut self,
        header: &mut [u32],
        &Event { node, step, counter_increment: increment, call, .. }: &Event,
    ) -> Option<Violation> {
        let checker_index = self.checker_index();
        header[self.counters_index()] += increment;
        if let Some(call) = call {
            header[self.client_index(self.plan.calls[usize::from(call)].client)] |= 1;
            header[checker_index] = self.checker.transition(header[checker_index], call, None);
        }
        let mut violation = None;
        if step != LOST {
            self.record_step(header[node], step);
            let compact = self.steps.get(step);
            header[node] = compact.next;
            violation = self.advance_monitor(header, step);
            if compact.commits && self.plan.invariants && self.has_forked_log(&header[..checker_index], node)
            {
                violation = Some(Violation::Invariant { name: "State Machine Safety", text: String::new() });
            }
            if compact.is_observable {
                violation = self.apply_outputs(header, step).or(violation);
            }
        }
        if header[checker_index] == VIOLATED { Some(Violation::Answers) } else { violation }
    }

    /// Fills [`removed`](Self::removed) with the delivered message and those that are dead in `states`.
    /// Returns the number of remaining messages whose delivery was tried before this event.
    #[inline]
    fn find_removed(&mut self, states: &[u32], messages: &[u32], event: &Event, node_changed: bool) -> usize {
        self.removed.clear();
        if let Some(dead_messages) =
            self.dead_messages.as_mut().filter(|_| node_changed || event.advances_time)
        {
            let changed = (!event.advances_time).then_some(event.node);
            dead_messages.find_dead(
                &mut self.steps,
                states,
                messages,
                (changed, event.delivered),
                &mut self.removed,
            );
        }
        let position = event.delivered.unwrap_or(messages.len());
        let earlier = self.removed.partition_point(|&index| index < position);
        if event.delivered.is_some() {
            self.removed.insert(earlier, position);
        }
        position - earlier
    }

    /// Delivers a step's responses to the clients. Returns the invariant violation that the step reported, if
    /// any. If invariant checking is disabled, only a panic is returned.
    fn apply_outputs(&mut self, state: &mut [u32], step: usize) -> Option<Violation> {
        for index in 0..self.steps.details(step).answers.len() {
            let (call, response) = self.steps.details(step).answers[index];
            self.deliver_response(state, call, response);
        }
        self.reported_violation(step)
    }

    /// Returns the violation that the replica itself has reported in a step, if it counts.
    pub(crate) fn reported_violation(&self, step: usize) -> Option<Violation> {
        // The states after a panic are unknown, so a search that ignored it would not be exhaustive.
        let is_reported = |name: &str| self.plan.invariants || name == anachron_trace::PANIC_INVARIANT;
        let violation = self.steps.details(step).broken.as_ref().filter(|(name, _)| is_reported(name));
        violation.map(|(name, text)| Violation::Invariant { name, text: text.clone() })
    }

    /// Passes a response to the checker and advances the client to its next call. Does nothing if the client
    /// is not waiting for that call, or if the checker has already found a violation.
    fn deliver_response(&mut self, state: &mut [u32], call: u16, response: u16) {
        let (client, checker_index) = (self.plan.calls[usize::from(call)].client, self.checker_index());
        let client_index = self.client_index(client);
        let pending_call = self.calls_by_client[client].get((state[client_index] >> 1) as usize);
        if state[client_index] & 1 == 0 || pending_call != Some(&call) || state[checker_index] == VIOLATED {
            return;
        }
        let value = self.steps.nodes.answer(response);
        self.any_succeeded |= matches!(value, Answer::Ok(_));
        state[checker_index] = self.checker.transition(state[checker_index], call, Some((response, value)));
        state[client_index] += 1;
    }

    /// Checks that a node upholds the messages that its step sends, and those of its messages that are in flight.
    #[inline]
    fn check_promises(&mut self, in_flight: &[u32], event: &Event) -> Option<Violation> {
        if !self.plan.invariants || !self.steps.monitors.has_obligations || event.step == LOST {
            return None;
        }
        let step = self.steps.get(event.step);
        let is_unknown = |&message: &u32| {
            self.steps.endpoints(message).0 == event.node
                && !self.steps.is_known_to_uphold(step.next, message)
        };
        // This is nearly always empty, and then allocates nothing.
        let unknown: Vec<u32> =
            in_flight.iter().chain(self.steps.sends(step)).copied().filter(is_unknown).collect();
        unknown.into_iter().find_map(|message| self.steps.broken_promise(step.next, message))
    }

    /// Returns whether node `changed` has committed another entry than some other node. The monitor notices that only once both
    /// have applied an update there, because comparing whole logs would be too slow for a long run.
    fn has_forked_log(&self, nodes: &[u32], changed: usize) -> bool {
        let ours = &self.steps.summary(nodes[changed]).committed;
        nodes.iter().any(|&state| {
            ours.iter().zip(&self.steps.summary(state).committed).any(|(ours, theirs)| ours != theirs)
        })
    }
}
