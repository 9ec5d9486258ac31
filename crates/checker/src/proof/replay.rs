//! Replays operations on one object.
//!
//! This is a second definition of what the models mean, apart from [`Object`](crate::Object). Tests hold the two together.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use anachron_history::Record;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{End, Operation, Outcome, Reply, Step, Value};

use crate::{CheckOptions, Model};

/// An object that operations are replayed on.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Replay {
    /// A value that is not being appended to.
    Plain(Value),
    /// A text that is; the same as `Plain` of that text, so every text is kept this way.
    Text(String),
    /// A lock: held or not.
    Lock { held: bool },
    /// A lock with tokens: the next grant's token is at least `floor`.
    Fenced { floor: i128, held: Hold },
    /// Who leads.
    Leader(Option<Value>),
    /// Registers, each written at least once, and what the others hold.
    Registers { written: BTreeMap<Arc<str>, Value>, others: Value },
    /// A queue: next out at the front.
    Queue(VecDeque<Value>),
    /// A stack: next out at the end.
    Stack(Vec<Value>),
    /// A deque: front first.
    Deque(VecDeque<Value>),
    /// A list.
    List(Vec<Value>),
    /// Elements in ascending order, as often as they are there: a set, a multiset, a priority queue.
    Sorted { elements: Vec<Value>, repeats: bool },
    /// A counter.
    Count(i64),
    /// A lock: who holds it, and how often it was taken.
    Owned { holder: Option<Value>, times: u64, reentrant: bool },
    /// A semaphore: how many permits are free, of how many.
    Permits { free: i64, all: i64 },
    /// The registers and lists of transactions that were changed, and what the others hold.
    Store { changed: BTreeMap<Arc<str>, Value>, others: Value },
}

/// Whether a lock with tokens is held.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Hold {
    Free,
    /// Held with this token.
    Token(i64),
    /// Held with a token that is not known; at the least, the one below the floor.
    Untold,
}

impl Replay {
    pub(super) fn new(options: &CheckOptions) -> Self {
        match options.model {
            Model::Mutex => Self::Lock { held: false },
            Model::Register | Model::CasRegister | Model::KeyValue => Self::holding(&options.initial),
            Model::FencingLock => Self::Fenced { floor: i128::from(i64::MIN), held: Hold::Free },
            Model::LeaderRegister => Self::Leader(None),
            Model::MultiRegister => {
                Self::Registers { written: BTreeMap::new(), others: options.initial.clone() }
            }
            Model::OwnedLock | Model::ReentrantLock => {
                Self::Owned { holder: None, times: 0, reentrant: options.model == Model::ReentrantLock }
            }
            Model::Semaphore => {
                let all = if let Value::Integer(all) = options.initial { all } else { 0 };
                Self::Permits { free: all, all }
            }
            Model::Transactions => Self::Store { changed: BTreeMap::new(), others: options.initial.clone() },
            Model::Queue => Self::Queue(VecDeque::new()),
            Model::Stack => Self::Stack(Vec::new()),
            Model::Deque => Self::Deque(VecDeque::new()),
            Model::Set => Self::Sorted { elements: Vec::new(), repeats: false },
            Model::Multiset | Model::PriorityQueue => Self::Sorted { elements: Vec::new(), repeats: true },
            Model::Counter => {
                Self::Count(if let Value::Integer(count) = options.initial { count } else { 0 })
            }
            Model::List => match &options.initial {
                Value::List(elements) => Self::List(elements.to_vec()),
                _ => Self::List(Vec::new()),
            },
        }
    }

    fn holding(value: &Value) -> Self {
        match value {
            Value::Text(text) => Self::Text(String::from(&**text)),
            other => Self::Plain(other.clone()),
        }
    }

    fn holds(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::Text(mine), Value::Text(text)) => **mine == **text,
            (Self::Plain(mine), value) => mine == value,
            _ => false,
        }
    }

    /// Lets an operation take effect, and says whether it could have, with that reply if one is known.
    /// The object is of no further use after a refusal.
    pub(super) fn apply(&mut self, operation: &Operation, reply: Option<&Reply>) -> bool {
        match self {
            Self::Plain(_) | Self::Text(_) => self.apply_to_value(operation, reply),
            Self::Lock { held } => match operation {
                Operation::Acquire => !std::mem::replace(held, true),
                Operation::Release | Operation::ReleaseToken(_) => std::mem::replace(held, false),
                _ => false,
            },
            Self::Fenced { floor, held } => apply_to_fenced(floor, held, operation, reply),
            Self::Leader(leader) => apply_to_leader(leader, operation, reply),
            Self::Registers { written, others } => match operation {
                Operation::MultiRead(names) => {
                    let Some(Reply::Value(Value::List(seen))) = reply else { return reply.is_none() };
                    seen.len() == names.len()
                        && names
                            .iter()
                            .zip(seen.iter())
                            .all(|(name, seen)| written.get(name).unwrap_or(others) == seen)
                }
                Operation::MultiWrite(pairs) => {
                    written.extend(pairs.iter().cloned());
                    matches!(reply, None | Some(Reply::Done))
                }
                _ => false,
            },
            Self::Queue(elements) => match operation {
                Operation::Enqueue(element) => {
                    elements.push_back(element.clone());
                    true
                }
                Operation::Dequeue => took(elements.pop_front(), reply),
                Operation::Peek => took(elements.front().cloned(), reply),
                Operation::Drain => {
                    let taken = std::mem::take(elements);
                    match reply {
                        None => true,
                        Some(Reply::Value(Value::Null)) => taken.is_empty(),
                        Some(Reply::Value(Value::List(shown))) => taken.iter().eq(shown.iter()),
                        Some(_) => false,
                    }
                }
                _ => false,
            },
            Self::Stack(elements) => match operation {
                Operation::Push(element) => {
                    elements.push(element.clone());
                    true
                }
                Operation::Pop => took(elements.pop(), reply),
                Operation::Peek => took(elements.last().cloned(), reply),
                _ => false,
            },
            Self::Deque(elements) => apply_to_deque(elements, operation, reply),
            Self::List(elements) => match operation {
                Operation::Append(element) => {
                    elements.push(element.clone());
                    true
                }
                Operation::Read => match reply {
                    None => true,
                    Some(Reply::Value(Value::Null)) => elements.is_empty(),
                    Some(Reply::Value(Value::List(seen))) => *elements == **seen,
                    Some(_) => false,
                },
                _ => false,
            },
            Self::Sorted { elements, repeats } => apply_to_sorted(elements, *repeats, operation, reply),
            Self::Owned { holder, times, reentrant } => apply_to_owned(holder, times, *reentrant, operation),
            Self::Permits { free, all } => {
                let after = match operation {
                    Operation::AcquirePermits(number) => free.checked_sub(*number),
                    Operation::ReleasePermits(number) => free.checked_add(*number),
                    _ => None,
                };
                let Some(after) = after else { return false };
                *free = after;
                0 <= *free && (free <= all || *all == 0)
            }
            Self::Store { changed, others } => apply_steps(changed, others, operation, reply),
            Self::Count(count) => match (operation, reply) {
                (Operation::Increment(amount), reply) => {
                    let Some(after) = count.checked_add(*amount) else { return false };
                    *count = after;
                    matches!(reply, None | Some(Reply::Done))
                        || reply == Some(&Reply::Value(Value::Integer(after)))
                }
                (Operation::Read, None) => true,
                (Operation::Read, Some(Reply::Value(Value::Integer(seen)))) => seen == count,
                _ => false,
            },
        }
    }

    fn apply_to_value(&mut self, operation: &Operation, reply: Option<&Reply>) -> bool {
        match operation {
            Operation::Read => match reply {
                None => true,
                Some(Reply::Value(seen)) => self.holds(seen),
                Some(_) => false,
            },
            Operation::Write(_) | Operation::Delete => {
                *self = match operation {
                    Operation::Write(value) => Self::holding(value),
                    _ => Self::Plain(Value::Null),
                };
                matches!(reply, None | Some(Reply::Done))
            }
            Operation::CompareAndSet { expected, new } => {
                let equal = self.holds(expected);
                if equal {
                    *self = Self::holding(new);
                }
                reply.is_none_or(|reply| *reply == Reply::Answer(equal))
            }
            Operation::Append(Value::Text(suffix)) => match self {
                Self::Plain(Value::Null) => {
                    *self = Self::Text(String::from(&**suffix));
                    true
                }
                Self::Text(text) => {
                    text.push_str(suffix);
                    true
                }
                _ => false,
            },
            _ => false,
        }
    }

    /// Lets each register of transactions start with what its first read shows in this order, without what was appended before.
    pub(super) fn start_with<'h>(&mut self, order: impl Iterator<Item = &'h Record>) {
        let Self::Store { changed, .. } = self else { return };
        let mut appended: BTreeMap<&str, Option<usize>> = BTreeMap::new();
        for record in order {
            let Operation::Transaction(steps) = &record.operation else { continue };
            let answers = match &record.outcome {
                Outcome::Ok(Reply::Value(Value::List(answers))) => &**answers,
                _ => &[],
            };
            for (place, step) in steps.iter().enumerate() {
                let appended = appended.entry(&**step.register()).or_insert(Some(0));
                let Some(number) = *appended else { continue };
                let start = match (step, answers.get(place)) {
                    (Step::Append(..), _) => {
                        *appended = Some(number + 1);
                        continue;
                    }
                    (Step::Read(_), None) => continue,
                    (Step::Read(_), Some(Value::List(shown))) => {
                        shown[..shown.len().saturating_sub(number)].iter().cloned().collect()
                    }
                    (Step::Read(_), Some(shown)) if number == 0 => shown.clone(),
                    _ => Value::Null,
                };
                *appended = None;
                if start != Value::from_iter([]) {
                    changed.insert(Arc::clone(step.register()), start);
                }
            }
        }
    }

    /// Puts in place what an operation leaves behind, whatever was there; false if that depends on what was there. Only operations that
    /// `has_allowed_form` lets stand as writes come here.
    pub(super) fn overwrite(&mut self, operation: &Operation) -> bool {
        if let (
            Self::Sorted { elements, repeats: false },
            Operation::Add(element) | Operation::Remove(element),
        ) = (&mut *self, operation)
        {
            elements.retain(|other| other != element);
            if matches!(operation, Operation::Add(_)) {
                elements.insert(elements.partition_point(|other| other < element), element.clone());
            }
            return true;
        }
        *self = match operation {
            Operation::Claim(candidate) => Self::Leader(Some(candidate.clone())),
            Operation::Resign(_) => Self::Leader(None),
            Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => Self::holding(value),
            Operation::Delete => Self::Plain(Value::Null),
            Operation::AcquireAs(owner) => {
                Self::Owned { holder: Some(owner.clone()), times: 1, reentrant: false }
            }
            Operation::ReleaseAs(_) => Self::Owned { holder: None, times: 0, reentrant: false },
            Operation::Acquire => Self::Lock { held: true },
            Operation::Release => Self::Lock { held: false },
            _ => return false,
        };
        true
    }

    /// Takes out of a list whatever is none of these.
    pub(super) fn restrict(&mut self, judged: &SortedSet<Value>) {
        if let Self::List(elements) = self {
            elements.retain(|element| judged.contains(element));
        }
    }

    /// True if this is a text or a list that appends can't turn into `value`.
    pub(super) fn is_past(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::Text(mine), Value::Text(text)) => !text.starts_with(&**mine),
            (Self::List(mine), Value::List(elements)) => !elements.starts_with(mine),
            (Self::List(mine), _) => !mine.is_empty(),
            (Self::Text(_), _) => true,
            _ => false,
        }
    }
}

/// True if taking what was there could have answered this.
fn took(element: Option<Value>, reply: Option<&Reply>) -> bool {
    match reply {
        None => true,
        Some(Reply::Value(shown)) => *shown == element.unwrap_or_default(),
        Some(_) => false,
    }
}

fn apply_to_fenced(floor: &mut i128, held: &mut Hold, operation: &Operation, reply: Option<&Reply>) -> bool {
    match (operation, *held, reply) {
        (Operation::Acquire, Hold::Free, Some(Reply::Value(Value::Integer(token)))) => {
            *held = Hold::Token(*token);
            let fits = i128::from(*token) >= *floor;
            *floor = i128::from(*token) + 1;
            fits
        }
        // The least token it can have had leaves the most to those that follow.
        (Operation::Acquire, Hold::Free, None | Some(Reply::Done)) => {
            *held = Hold::Untold;
            *floor += 1;
            *floor <= i128::from(i64::MAX) + 1
        }
        (Operation::Release, Hold::Token(_) | Hold::Untold, None | Some(Reply::Done)) => {
            *held = Hold::Free;
            true
        }
        (Operation::ReleaseToken(token), granted, None | Some(Reply::Done)) => {
            *held = Hold::Free;
            let fits = match granted {
                Hold::Free => false,
                Hold::Token(granted) => granted == *token,
                Hold::Untold => i128::from(*token) + 1 >= *floor,
            };
            *floor = i128::from(*token) + 1;
            fits
        }
        _ => false,
    }
}

fn apply_to_owned(
    holder: &mut Option<Value>,
    times: &mut u64,
    reentrant: bool,
    operation: &Operation,
) -> bool {
    match operation {
        Operation::AcquireAs(owner) => {
            let may = holder.is_none() || reentrant && holder.as_ref() == Some(owner);
            *holder = Some(owner.clone());
            *times += 1;
            may
        }
        Operation::ReleaseAs(owner) => {
            let may = holder.as_ref() == Some(owner);
            *times = times.saturating_sub(1);
            if *times == 0 {
                *holder = None;
            }
            may
        }
        _ => false,
    }
}

/// Carries out a transaction step by step.
fn apply_steps(
    changed: &mut BTreeMap<Arc<str>, Value>,
    others: &Value,
    operation: &Operation,
    reply: Option<&Reply>,
) -> bool {
    let Operation::Transaction(steps) = operation else { return false };
    let mut answers = match reply {
        None => None,
        Some(Reply::Value(Value::List(answers))) if answers.len() == steps.len() => Some(answers.iter()),
        Some(_) => return false,
    };
    steps.iter().all(|step| {
        let answer = answers.as_mut().and_then(Iterator::next);
        let register = changed.entry(Arc::clone(step.register())).or_insert_with(|| others.clone());
        match step {
            Step::Read(_) => match (answer, &*register) {
                (None, _) => true,
                (Some(Value::List(list)), Value::Null) | (Some(Value::Null), Value::List(list)) => {
                    list.is_empty()
                }
                (Some(seen), held) => seen == held,
            },
            Step::Write(_, value) => {
                *register = value.clone();
                true
            }
            Step::Append(_, tail) => {
                *register = match (&*register, tail) {
                    (Value::Null, tail) => Value::List([tail.clone()].into()),
                    (Value::List(list), tail) => {
                        Value::List([&**list, std::slice::from_ref(tail)].concat().into())
                    }
                    (Value::Text(text), Value::Text(tail)) => Value::Text([&**text, &**tail].concat().into()),
                    _ => return false,
                };
                true
            }
        }
    })
}

fn apply_to_leader(leader: &mut Option<Value>, operation: &Operation, reply: Option<&Reply>) -> bool {
    let yes = match operation {
        Operation::Read => {
            return match reply {
                None => true,
                Some(Reply::Value(Value::Null)) => leader.is_none(),
                Some(Reply::Value(seen)) => leader.as_ref() == Some(seen),
                Some(_) => false,
            };
        }
        Operation::Claim(candidate) => *leader.get_or_insert_with(|| candidate.clone()) == *candidate,
        Operation::Resign(candidate) => leader.take_if(|leader| leader == candidate).is_some(),
        _ => return false,
    };
    reply.is_none_or(|reply| *reply == Reply::Answer(yes))
}

fn apply_to_deque(elements: &mut VecDeque<Value>, operation: &Operation, reply: Option<&Reply>) -> bool {
    match operation {
        Operation::PushAt(end, element) => {
            match end {
                End::Front => elements.push_front(element.clone()),
                End::Back => elements.push_back(element.clone()),
            }
            true
        }
        Operation::PopAt(End::Front) => took(elements.pop_front(), reply),
        Operation::PopAt(End::Back) => took(elements.pop_back(), reply),
        Operation::PeekAt(End::Front) => took(elements.front().cloned(), reply),
        Operation::PeekAt(End::Back) => took(elements.back().cloned(), reply),
        _ => false,
    }
}

fn apply_to_sorted(
    elements: &mut Vec<Value>,
    repeats: bool,
    operation: &Operation,
    reply: Option<&Reply>,
) -> bool {
    let place = |elements: &[Value], element: &Value| elements.partition_point(|other| other < element);
    let tells = |yes: bool| match reply {
        None | Some(Reply::Done) => true,
        Some(reply) => *reply == Reply::Answer(yes),
    };
    match operation {
        Operation::Add(element) | Operation::Insert(element) => {
            let at = place(elements, element);
            let there = elements.get(at) == Some(element);
            if repeats || !there {
                elements.insert(at, element.clone());
            }
            tells(repeats || !there)
        }
        Operation::Remove(element) => {
            let at = place(elements, element);
            let there = elements.get(at) == Some(element);
            if there {
                elements.remove(at);
            }
            tells(there)
        }
        Operation::Contains(element) => {
            let there = elements.get(place(elements, element)) == Some(element);
            reply.is_none_or(|reply| *reply == Reply::Answer(there))
        }
        Operation::Read => match reply {
            None => true,
            Some(Reply::Value(Value::Null)) => elements.is_empty(),
            Some(Reply::Value(Value::List(seen))) => {
                let mut seen = seen.to_vec();
                seen.sort();
                seen == *elements
            }
            Some(_) => false,
        },
        Operation::Peek => took(elements.first().cloned(), reply),
        Operation::ExtractMin => {
            let least = (!elements.is_empty()).then(|| elements.remove(0));
            took(least, reply)
        }
        _ => false,
    }
}
