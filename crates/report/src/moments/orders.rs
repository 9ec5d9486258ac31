//! The orders that time allows, each up to its first contradiction: what a reader would try by hand.
//!
//! ```text
//! A writes 5 → A writes 10 → C reads 5 ✗      5 would fit only behind the first
//! ```
//!
//! Reads that fit are placed at once, since they change nothing; only changes are tried in every order.

use anachron_checker::{Core, Kept, Object, ObjectState, Specification as _, Start, Verdict};
use anachron_history::{Record, Timestamp};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::words::{LONGEST_PART, Words};
use crate::Telling;
use crate::text::{cut, sentence};

/// Longer orders are not drawn.
const LONGEST: usize = 10;
/// So many orders are looked for at most.
const MOST: usize = 24;
/// So many steps may the search take.
const PATIENCE: usize = 5_000;
/// So many orders are counted, to say how many there are.
const COUNTED: usize = 200;

/// Orders of a run's operations: one that works, for each object, or those that break.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Orders {
    /// The orders.
    pub rows: Vec<Row>,
    /// How many orders time allows, where that is known.
    pub(super) all: Option<usize>,
    /// The same of the operations that change something.
    pub(super) of_changes: Option<usize>,
}

/// One order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Row {
    /// Its operations, as far as it goes.
    pub steps: Vec<Step>,
    /// True if the last operation can't have answered what it did.
    pub breaks: bool,
    /// Behind which steps its answer would fit, counted from 1; 0 is before the first.
    pub fits: Vec<usize>,
}

/// An operation in its place.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// Which.
    pub operation: OperationId,
    /// What it did: `A writes 5`.
    pub text: String,
    /// What the object holds then: `X = 5`. Where the order breaks, what it held before.
    pub state: String,
}

/// An operation as the core keeps it.
#[derive(Clone)]
struct Piece {
    id: OperationId,
    call: Timestamp,
    /// `None` if it need not have happened.
    returned: Option<Timestamp>,
    operation: Operation,
    reply: Option<Reply>,
}

impl Piece {
    fn precedes(&self, other: &Self) -> bool {
        self.returned.is_some_and(|end| end < other.call)
    }
}

pub(super) fn orders(telling: &Telling<'_>, words: &Words<'_>) -> Orders {
    match telling.violation() {
        Some((part, core)) => breaking(telling, words, part.key, core).unwrap_or_default(),
        None => working(telling, words),
    }
}

/// The order that explains each object.
fn working(telling: &Telling<'_>, words: &Words<'_>) -> Orders {
    let parts = telling.judgement.parts.iter().filter_map(|part| {
        let Verdict::Linearizable(order) = &part.verdict else { return None };
        let initial =
            part.initial.as_ref().map_or(telling.options.initial_of(part.key), |found| &found.value);
        (!order.0.is_empty() && order.0.len() <= LONGEST).then_some((part.key, &order.0, initial))
    });
    let rows = parts.filter_map(|(key, order, initial)| {
        let object = Object { model: telling.options.model, initial: initial.clone() };
        let mut state = object.initial();
        let steps = order.iter().map(|&id| {
            let piece = piece(telling, id, Kept::AsItWas);
            state = object.step(&state, &piece.operation, piece.reply.as_ref())?;
            Some(words.step(id, key, &state))
        });
        Some(Row { steps: steps.collect::<Option<_>>()?, breaks: false, fits: Vec::new() })
    });
    Orders { rows: rows.collect(), all: None, of_changes: None }
}

/// An operation of an order. One that a core keeps as a plain write stays what it was: that breaks as well, and is what clients saw.
fn piece(telling: &Telling<'_>, id: OperationId, kept: Kept) -> Piece {
    let record = telling.history.record(id);
    let reply = if let Outcome::Ok(reply) = &record.outcome { Some(reply.clone()) } else { None };
    let returned = record.returned().filter(|_| kept != Kept::AsUnknown);
    Piece { id, call: record.call, returned, operation: record.operation.clone(), reply }
}

/// What a core is judged by: its operations; or, where others might have helped, all of the object up to the core's last answer.
fn pieces(telling: &Telling<'_>, key: Key, core: &Core) -> Vec<Piece> {
    if core.start == Start::Initial {
        return core.operations.iter().map(|kept| piece(telling, kept.id, kept.kept)).collect();
    }
    let history = telling.history;
    let last = core.operations.iter().filter_map(|kept| history.record(kept.id).returned()).max();
    let in_time = |record: &Record| last.is_some_and(|last| record.call <= last);
    let known = |record: &Record| record.returned().is_some_and(|end| Some(end) <= last);
    let told = history
        .iter()
        .filter(|(_, record)| record.key == key && record.outcome != Outcome::Failed && in_time(record));
    told.map(|(id, record)| piece(telling, id, if known(record) { Kept::AsItWas } else { Kept::AsUnknown }))
        .collect()
}

/// The orders of a core, each up to the operation at which it breaks. `None` if there are too many.
fn breaking(telling: &Telling<'_>, words: &Words<'_>, key: Key, core: &Core) -> Option<Orders> {
    let mut pieces = pieces(telling, key, core);
    if pieces.len() > LONGEST {
        return None;
    }
    let part = telling.judgement.parts.iter().find(|part| part.key == key)?;
    let initial =
        part.initial.as_ref().map_or(telling.options.initial_of(part.key), |found| &found.value).clone();
    let object = Object { model: telling.options.model, initial };
    // What need not have happened and changes nothing can be left out.
    pieces.retain(|piece| piece.returned.is_some() || !is_observer(&object, piece));
    let mut search = Search { object: &object, words, key, rows: Vec::new(), patience: PATIENCE };
    let start = object.initial();
    search.go(&[], &start, &pieces)?;
    let certain = pieces.iter().all(|piece| piece.returned.is_some());
    let all = if certain { extensions(&pieces) } else { None };
    let of_changes = all.as_ref().map(|all| {
        let change = |&&place: &&usize| !is_observer(&object, &pieces[place]);
        let mut orders: Vec<Vec<usize>> =
            all.iter().map(|order| order.iter().filter(change).copied().collect()).collect();
        orders.sort_unstable();
        orders.dedup();
        orders.len()
    });
    Some(Orders { rows: search.rows, all: all.map(|all| all.len()), of_changes })
}

fn is_observer(object: &Object, piece: &Piece) -> bool {
    object.is_observer(&piece.operation, piece.reply.as_ref())
}

/// All orders that time allows, if they are few.
fn extensions(pieces: &[Piece]) -> Option<Vec<Vec<usize>>> {
    let mut orders: Vec<Vec<usize>> = vec![Vec::new()];
    for _ in pieces {
        orders = orders
            .iter()
            .flat_map(|order| {
                let left = || (0..pieces.len()).filter(|place| !order.contains(place));
                let is_next = move |next: &usize| !left().any(|other| pieces[other].precedes(&pieces[*next]));
                let grown = |next| order.iter().copied().chain([next]).collect::<Vec<_>>();
                left().filter(is_next).map(grown).collect::<Vec<_>>()
            })
            .collect();
        if orders.len() > COUNTED {
            return None;
        }
    }
    Some(orders)
}

struct Search<'a> {
    object: &'a Object,
    words: &'a Words<'a>,
    key: Key,
    rows: Vec<Row>,
    patience: usize,
}

impl Search<'_> {
    fn step(&self, state: &ObjectState, piece: &Piece) -> Option<ObjectState> {
        self.object.step(state, &piece.operation, piece.reply.as_ref())
    }

    /// Tries what may come next. `None` if the search is too long, or if an order works after all.
    fn go(&mut self, done: &[(Piece, ObjectState)], state: &ObjectState, left: &[Piece]) -> Option<()> {
        self.patience = self.patience.checked_sub(1)?;
        if left.iter().all(|piece| piece.returned.is_none()) || self.rows.len() > MOST {
            return None;
        }
        let next: Vec<&Piece> =
            left.iter().filter(|piece| !left.iter().any(|other| other.precedes(piece))).collect();
        let place = |search: &mut Self, piece: &Piece, after: &ObjectState| {
            let mut done = done.to_vec();
            done.push((piece.clone(), after.clone()));
            let left: Vec<Piece> = left.iter().filter(|other| other.id != piece.id).cloned().collect();
            search.go(&done, after, &left)
        };
        let fitting =
            next.iter().find(|piece| is_observer(self.object, piece) && self.step(state, piece).is_some());
        if let Some(piece) = fitting {
            return place(self, piece, state);
        }
        // An answer that does not fit, and that nothing which is left can still change.
        let changes = |before: &Piece, piece: &Piece| {
            before.id != piece.id && !is_observer(self.object, before) && !piece.precedes(before)
        };
        let stuck = left.iter().filter(|piece| piece.returned.is_some()).find(|piece| {
            self.step(state, piece).is_none() && !left.iter().any(|other| changes(other, piece))
        });
        let legal: Vec<(&Piece, ObjectState)> =
            next.iter().filter_map(|&piece| Some((piece, self.step(state, piece)?))).collect();
        if stuck.is_some() || legal.is_empty() {
            let piece = stuck.or(next.iter().copied().find(|piece| piece.returned.is_some()))?;
            self.end(done, state, piece);
            return Some(());
        }
        for (piece, after) in legal {
            place(self, piece, &after)?;
        }
        Some(())
    }

    fn end(&mut self, done: &[(Piece, ObjectState)], state: &ObjectState, wrong: &Piece) {
        let start = self.object.initial();
        let states = std::iter::once(&start).chain(done.iter().map(|(_, state)| state));
        let fits = states.enumerate().filter(|(_, state)| self.step(state, wrong).is_some());
        let fits = fits.map(|(place, _)| place).collect();
        let steps = done.iter().map(|(piece, state)| (piece.id, state)).chain([(wrong.id, state)]);
        let steps = steps.map(|(id, state)| self.words.step(id, self.key, state)).collect();
        self.rows.push(Row { steps, breaks: true, fits });
    }
}

impl Words<'_> {
    fn step(&self, operation: OperationId, key: Key, state: &ObjectState) -> Step {
        Step { operation, text: self.did(operation, ""), state: self.state(key, state) }
    }

    /// What an object holds: `X = 5`, `held`, `queue = [1]`.
    pub(super) fn state(&self, key: Key, state: &ObjectState) -> String {
        let shown = match state {
            ObjectState::Holds(Value::Null) => "nothing".to_owned(),
            ObjectState::Holds(value) => self.value(value),
            ObjectState::Sequence(elements) if elements.is_empty() => "empty".to_owned(),
            ObjectState::Bag(elements) if elements.is_empty() => "empty".to_owned(),
            other => cut(&sentence(&other.to_string(), self.style), LONGEST_PART, self.style),
        };
        match state {
            ObjectState::Free | ObjectState::Held | ObjectState::Fenced(_) | ObjectState::Registers(_) => {
                shown
            }
            ObjectState::HeldBy(..) => shown,
            _ => match self.history.key_name(key) {
                "" => shown,
                _ => format!("{} = {shown}", self.object(key, "register")),
            },
        }
    }
}
