//! Finds spent messages, whose delivery would change nothing, so that the search can drop them.
//!
//! ```text
//! n1 has a majority's answers, and a third one is on its way   → n1 will ignore it: two states of the world are one
//! ```
//!
//! A message is spent if its receiver ignores it in the state in which it is, and in every state that can follow. If the receiver
//! only answers, and the sender will ignore every such answer, it is spent as well.
//!
//! # Contract
//! What can follow is known only at the end. Until then a message counts as spent if nothing that was met speaks against it. When a
//! new step shows that one mattered after all, [`was_wrong`](Spent::was_wrong) says so, and the search begins again with what was
//! learned. A pass without such a mistake has dropped nothing that mattered.

use crate::nodes::{Input, MessageId};
use crate::steps::Steps;
use crate::table::{Marks, Pairs};

/// What messages can still do.
#[derive(Default)]
pub(crate) struct Spent {
    /// By a node's state and a message to it: [`MATTERS`], or the number of its fate.
    numbers: Pairs,
    /// Those of them that have [`MATTERS`]. Most have, and a bit is found sooner.
    mattering: Marks,
    fates: Vec<Fate>,
    /// Whether a message was dropped, by the number of its fate and the state of its sender.
    dropped: Pairs,
    /// By the state of a node.
    around: Vec<Around>,
    was_wrong: bool,
}

/// What becomes of a message that does not change its receiver, in one of its states and in all that follow.
#[derive(Default)]
struct Fate {
    /// What the receiver may say to its sender.
    answers: Vec<u32>,
    /// The states of the sender beside which the message was dropped.
    beside: Vec<u32>,
    /// True if another message was dropped because this one would be ignored.
    is_relied_on: bool,
}

/// What is known around one state of a node.
#[derive(Clone, Default)]
struct Around {
    before: Vec<u32>,
    after: Vec<u32>,
    /// The messages that did not matter here when they were first looked at.
    ignored: Vec<u32>,
}

/// It changes its receiver, or is answered to a client or to a third node.
const MATTERS: u32 = u32::MAX;

impl Spent {
    /// A search begins anew, with what was learned, and has not dropped anything yet.
    pub(crate) fn begin(&mut self) {
        self.was_wrong = false;
        self.dropped = Pairs::default();
        for fate in &mut self.fates {
            fate.beside.clear();
            fate.is_relied_on = false;
        }
    }

    /// True if something was dropped that mattered.
    pub(crate) fn was_wrong(&self) -> bool {
        self.was_wrong
    }

    /// Whether a message on its way can still make a difference. `states` are those of all nodes.
    #[inline]
    pub(crate) fn matters(&mut self, steps: &mut Steps<'_>, states: &[u32], message: u32) -> bool {
        let (from, to) = steps.ends(message);
        self.mattering.has(states[to], message)
            || self.matters_between(steps, states[from], states[to], message)
    }

    /// Lists the places of the messages that are spent once a node has moved, or all have. The one that was `taken` is left out.
    /// What is on its way between other nodes matters as it did.
    #[allow(clippy::needless_bitwise_bool)] // the others are branches
    pub(crate) fn find(
        &mut self,
        steps: &mut Steps<'_>,
        states: &[u32],
        messages: &[u32],
        (moved, taken): (Option<usize>, Option<usize>),
        spent: &mut Vec<usize>,
    ) {
        // Without a branch, for no processor could foresee it: each place is written down, and stays if it needs a closer look.
        spent.resize(messages.len(), 0);
        let mut count = 0;
        for (at, &message) in messages.iter().enumerate() {
            let (from, to) = steps.ends(message);
            let is_touched = moved.is_none_or(|node| (from == node) | (to == node));
            spent[count] = at;
            count += usize::from(is_touched & !self.mattering.has(states[to], message));
        }
        spent.truncate(count);
        spent.retain(|&at| {
            let (from, to) = steps.ends(messages[at]);
            taken != Some(at) && !self.matters_between(steps, states[from], states[to], messages[at])
        });
    }

    #[inline(never)]
    fn matters_between(&mut self, steps: &mut Steps<'_>, sender: u32, receiver: u32, message: u32) -> bool {
        let fate = self.fate(steps, receiver, message);
        if fate == MATTERS {
            return true;
        }
        match self.dropped.get(fate, sender + 1) {
            Some(dropped) => dropped == 0,
            None => self.decide(steps, fate, sender),
        }
    }

    #[cold]
    fn decide(&mut self, steps: &mut Steps<'_>, fate: u32, sender: u32) -> bool {
        let drops = self.ignores_answers(steps, fate, sender);
        self.dropped.set(fate, sender + 1, u32::from(drops));
        if drops {
            self.fates[fate as usize].beside.push(sender);
        }
        !drops
    }

    /// True if a sender in this state, and in all that follow, ignores what its message may be answered.
    fn ignores_answers(&mut self, steps: &mut Steps<'_>, fate: u32, sender: u32) -> bool {
        for at in 0..self.fates[fate as usize].answers.len() {
            let answer = self.fate(steps, sender, self.fates[fate as usize].answers[at]);
            let Some(answer) = self.fates.get_mut(answer as usize).filter(|fate| fate.answers.is_empty())
            else {
                return false;
            };
            answer.is_relied_on = true;
        }
        true
    }

    /// A node went from one state to another for the first time: what the later one does not ignore, the earlier one does not
    /// either.
    pub(crate) fn follows(&mut self, steps: &mut Steps<'_>, before: u32, after: u32) {
        if before == after || self.around(before).after.contains(&after) {
            return;
        }
        self.around(before).after.push(after);
        self.around(after).before.push(before);
        for at in 0..self.around(before).ignored.len() {
            let message = self.around(before).ignored[at];
            if !self.mattering.has(before, message) {
                let later = self.fate(steps, after, message);
                self.widen(steps, before, message, later);
            }
        }
    }

    fn around(&mut self, state: u32) -> &mut Around {
        let at = state as usize;
        if self.around.len() <= at {
            self.around.resize(at + 1, Around::default());
        }
        &mut self.around[at]
    }

    #[inline]
    fn fate(&mut self, steps: &mut Steps<'_>, state: u32, message: u32) -> u32 {
        match self.numbers.get(state, message + 1) {
            Some(known) => known,
            None => self.learn(steps, state, message),
        }
    }

    /// Looks at what a message does in a state, and in those that are known to follow.
    #[cold]
    fn learn(&mut self, steps: &mut Steps<'_>, state: u32, message: u32) -> u32 {
        let Some(answers) = answers(steps, state, message) else {
            self.note_that_it_matters(state, message);
            return MATTERS;
        };
        let fate = u32::try_from(self.fates.len()).expect("fewer than 2^32 of anything");
        self.fates.push(Fate { answers, ..Fate::default() });
        self.numbers.set(state, message + 1, fate);
        self.around(state).ignored.push(message);
        for at in 0..self.around(state).after.len() {
            let after = self.around(state).after[at];
            let later = self.fate(steps, after, message);
            self.widen(steps, state, message, later);
            if later == MATTERS {
                return MATTERS;
            }
        }
        self.numbers.get(state, message + 1).expect("it was set just now")
    }

    fn note_that_it_matters(&mut self, state: u32, message: u32) {
        self.numbers.set(state, message + 1, MATTERS);
        self.mattering.mark(state, message);
    }

    /// In this state a message can do what it can do later; and so it can in every state before.
    fn widen(&mut self, steps: &mut Steps<'_>, state: u32, message: u32, later: u32) {
        let Some(known) = self.numbers.get(state, message + 1).filter(|known| *known != MATTERS) else {
            return;
        };
        let at = known as usize;
        if later == MATTERS {
            self.was_wrong |= self.fates[at].is_relied_on || !self.fates[at].beside.is_empty();
            self.note_that_it_matters(state, message);
        } else {
            let mut more = self.fates[later as usize].answers.clone();
            more.retain(|answer| !self.fates[at].answers.contains(answer));
            if more.is_empty() {
                return;
            }
            self.fates[at].answers.extend(more);
            let senders = self.fates[at].beside.clone();
            self.was_wrong |= self.fates[at].is_relied_on
                || !senders.into_iter().all(|sender| self.ignores_answers(steps, known, sender));
        }
        let now = if later == MATTERS { MATTERS } else { known };
        for at in 0..self.around(state).before.len() {
            let before = self.around(state).before[at];
            self.widen(steps, before, message, now);
        }
    }
}

/// What a node in this state answers to a message that it does not heed otherwise. `None` if it does.
fn answers(steps: &mut Steps<'_>, state: u32, message: u32) -> Option<Vec<u32>> {
    if !steps.life(state).is_up {
        return Some(Vec::new());
    }
    let number = steps.number(state, Input::Message(MessageId(message)));
    let known = steps.get(number);
    let (from, to) = steps.ends(message);
    let is_answer = |&sent: &u32| steps.ends(sent) == (to, from);
    (known.next == state && !known.tells && steps.sends(known).iter().all(is_answer)).then(|| {
        let mut answers = steps.sends(known).to_vec();
        answers.sort_unstable();
        answers.dedup();
        answers
    })
}
