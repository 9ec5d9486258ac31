//! Searches one window of a stream, from the frontier at one watermark to the frontier at the next.
//!
//! States and classes are renumbered in each window, so values that can no longer be observed use no memory.

use std::sync::Arc;

use anachron_vocabulary::{Operation, OperationId, Reply, Value};

use super::pruning::PrunedObject;
use super::{StreamOperation, is_before, size};
use crate::machine::{Class, GenericMachine, ILLEGAL, Machine, RegisterMachine, TextClass, TextMachine};
use crate::memory::bytes;
use crate::search::instance::{Instance, TimedOperation};
use crate::search::{Configuration, WindowResult, advance};
use crate::table::{Interner, to_u32};
use crate::{Budget, CheckOptions, Limit, Model, ObjectState, Specification};

/// A configuration of the frontier, in a form that does not depend on a window's numbering.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FrontierEntry {
    pub(super) state: ObjectState,
    /// The state before the last operation, if that operation has an unknown outcome.
    before_unknown: Option<ObjectState>,
    /// The indices of the operations that span the watermark and are already linearized.
    linearized: Vec<u32>,
    /// The number of operations used from each [`UnknownGroup`], as (group index, count).
    used: Vec<(u32, u32)>,
}

impl FrontierEntry {
    pub(super) fn new(state: ObjectState) -> Self {
        Self { state, before_unknown: None, linearized: Vec::new(), used: Vec::new() }
    }

    /// Combines this entry with one for another element of the same set. The two `offsets` are added to the
    /// operation indices and the group indices of `other`, respectively.
    pub(super) fn combine(self, other: &Self, offsets: (u32, u32)) -> Self {
        let mut combined = Self { before_unknown: None, ..self };
        let (ObjectState::Bag(elements), ObjectState::Bag(more)) = (&mut combined.state, &other.state) else {
            unreachable!("only sets are split into elements");
        };
        elements.extend(more.iter().map(|(element, &count)| (element.clone(), count)));
        combined.linearized.extend(other.linearized.iter().map(|&position| position + offsets.0));
        combined.used.extend(other.used.iter().map(|&(group, count)| (group + offsets.1, count)));
        combined
    }

    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>()
            + self.state.bytes()
            + self.before_unknown.as_ref().map_or(0, ObjectState::bytes)
            + bytes(&self.linearized)
            + bytes(&self.used)
    }
}

/// Identical operations of unknown outcome. They are used in call order.
#[derive(Clone, Debug)]
pub(super) struct UnknownGroup {
    operation: Operation,
    /// The call time, ID and client of each operation, sorted.
    calls: Vec<(i64, u64, Arc<str>)>,
}

impl UnknownGroup {
    /// Adds an operation to its group, creating the group if necessary.
    pub(super) fn add(groups: &mut Vec<Self>, op: &StreamOperation) {
        let call = (op.call, op.mark, Arc::clone(&op.client));
        match groups.iter_mut().find(|group| group.operation == op.operation) {
            Some(group) => {
                let position = group.calls.partition_point(|other| *other < call);
                group.calls.insert(position, call);
            }
            None => groups.push(Self { operation: op.operation.clone(), calls: vec![call] }),
        }
    }

    /// Discards the operations that every configuration has used.
    pub(super) fn discard_used(groups: &mut Vec<Self>, frontier: &mut [FrontierEntry]) {
        let mut min_used = vec![u32::MAX; groups.len()];
        for entry in frontier.iter() {
            let mut used = vec![0; groups.len()];
            for &(group, count) in &entry.used {
                used[group as usize] = count;
            }
            min_used.iter_mut().zip(used).for_each(|(min_used, used)| *min_used = (*min_used).min(used));
        }
        let mut renumbered = Vec::with_capacity(groups.len());
        let mut next = 0;
        for (group, &used) in groups.iter_mut().zip(&min_used) {
            group.calls.drain(..used as usize);
            renumbered.push(next);
            next += u32::from(!group.calls.is_empty());
        }
        groups.retain(|group| !group.calls.is_empty());
        for entry in frontier {
            for (group, count) in &mut entry.used {
                *count -= min_used[*group as usize];
                *group = renumbered[*group as usize];
            }
            entry.used.retain(|&(_, count)| count > 0);
        }
    }

    pub(super) fn operations(&self) -> impl Iterator<Item = StreamOperation> {
        self.calls.iter().map(|(call, id, client)| StreamOperation {
            mark: *id,
            client: Arc::clone(client),
            operation: self.operation.clone(),
            call: *call,
            answer: None,
        })
    }

    pub(super) fn heap_bytes(&self) -> usize {
        let clients: usize = self.calls.iter().map(|(.., client)| size::text(client)).sum();
        size::operation(&self.operation) + bytes(&self.calls) + clients
    }
}

/// The input to the search of one window.
pub(super) struct Window<'w> {
    pub(super) options: &'w CheckOptions,
    /// The frontier at the start of the window.
    pub(super) from: &'w [FrontierEntry],
    /// The operations that have a result.
    pub(super) operations: &'w [StreamOperation],
    pub(super) unknown: &'w [UnknownGroup],
    pub(super) watermark: i64,
}

/// The result of searching a window.
pub(super) enum WindowVerdict {
    /// The new frontier, and the indices of the window's operations that return at or after the watermark.
    Advanced {
        frontier: Vec<FrontierEntry>,
        spanning: Vec<usize>,
    },
    /// No configuration survives the return of the operation with this index.
    Violation(usize),
    LimitReached(Limit),
}

impl Window<'_> {
    pub(super) fn search(&self, budget: &mut Budget<'_>) -> WindowVerdict {
        let model = self.options.model;
        let has_append = || {
            let appends = |operation: &Operation| matches!(operation, Operation::Append(_));
            self.operations.iter().any(|op| appends(&op.operation))
                || self.unknown.iter().any(|group| appends(&group.operation))
        };
        match model {
            Model::Register | Model::CasRegister | Model::Mutex => {
                self.run(RegisterBuilder::default(), budget)
            }
            Model::KeyValue if !has_append() => self.run(RegisterBuilder::default(), budget),
            Model::KeyValue => self.run(TextBuilder::new(), budget),
            _ => {
                let unknown = self.unknown.iter().map(|group| &group.operation);
                let linearized = anachron_sorted::insert_all(
                    self.from.iter().flat_map(|entry| entry.linearized.iter().copied()),
                );
                let object = PrunedObject::new(
                    self.options.object(),
                    self.operations,
                    &linearized,
                    unknown,
                    self.watermark,
                );
                let machine = GenericMachine::new(object.clone());
                self.run(GenericBuilder { object, machine }, budget)
            }
        }
    }

    fn run(&self, mut builder: impl MachineBuilder, budget: &mut Budget<'_>) -> WindowVerdict {
        let mut operations = Vec::with_capacity(self.operations.len());
        for op in self.operations {
            let (end, reply) = op.answer.as_ref().expect("required operations have a result");
            let class = builder.class(&op.operation, Some(reply));
            let class = class.expect("an operation with a result has a class");
            let id = OperationId::from_index(operations.len());
            operations.push(TimedOperation { id, class, call: op.call, returned: Some(*end) });
        }
        // A group that cannot change the state has no class.
        let mut classes: Vec<Option<u32>> = Vec::with_capacity(self.unknown.len());
        for group in self.unknown {
            let class = builder.class(&group.operation, None);
            classes.push(class);
            let Some(class) = class else { continue };
            for &(call, ..) in &group.calls {
                let id = OperationId::from_index(operations.len());
                operations.push(TimedOperation { id, class, call, returned: None });
            }
        }
        let states: Vec<(u32, u32)> = self
            .from
            .iter()
            .map(|entry| {
                let before = entry.before_unknown.as_ref();
                (
                    builder.encode_state(&entry.state),
                    before.map_or(ILLEGAL, |state| builder.encode_state(state)),
                )
            })
            .collect();
        let machine = builder.build();
        let instance = Instance::new(machine, &operations);
        let mut required_indices = vec![0; self.operations.len()];
        for (index, required) in instance.required.iter().enumerate() {
            required_indices[required.id.index()] = to_u32(index);
        }
        let groups = GroupMap::new(&classes, &instance);
        let from: Vec<Configuration> = self
            .from
            .iter()
            .zip(&states)
            .map(|(entry, &(state, before_pending))| Configuration {
                state,
                before_pending,
                linearized: entry.linearized.iter().map(|&index| required_indices[index as usize]).collect(),
                used: entry.used.iter().map(|&(group, count)| (groups.pending(group), count)).collect(),
            })
            .collect();
        let has_returned = |required: &crate::search::instance::Required| {
            operations[required.id.index()].returned.is_some_and(|end| is_before(end, self.watermark))
        };
        let until = to_u32(instance.required.partition_point(has_returned));
        match advance(&instance, machine, &from, until, budget) {
            WindowResult::Violation(number) => {
                WindowVerdict::Violation(instance.required[number as usize].id.index())
            }
            WindowResult::LimitReached(limit) => WindowVerdict::LimitReached(limit),
            WindowResult::Frontier(frontier) => {
                let mut available = budget.memory.saturating_sub(machine.bytes());
                let entry = |configuration: Configuration| FrontierEntry {
                    state: builder.decode_state(configuration.state),
                    before_unknown: (configuration.before_pending != ILLEGAL)
                        .then(|| builder.decode_state(configuration.before_pending)),
                    linearized: configuration.linearized.iter().map(|&number| number - until).collect(),
                    used: configuration
                        .used
                        .iter()
                        .map(|&(pending, count)| (groups.group(pending), count))
                        .collect(),
                };
                // Entries store full states instead of IDs, so they may exceed the memory limit.
                let mut entries = Vec::with_capacity(frontier.len());
                for entry in frontier.into_iter().map(entry) {
                    let Some(rest) = available.checked_sub(entry.bytes()) else {
                        return WindowVerdict::LimitReached(Limit::Memory);
                    };
                    available = rest;
                    entries.push(entry);
                }
                let spanning = instance.required[until as usize..].iter().map(|required| required.id.index());
                WindowVerdict::Advanced { frontier: entries, spanning: spanning.collect() }
            }
        }
    }
}

/// The mapping between groups and the pending classes of an instance.
struct GroupMap {
    /// The pending class of each group.
    pending: Vec<Option<u32>>,
    /// The group of each pending class.
    groups: Vec<u32>,
}

impl GroupMap {
    fn new(classes: &[Option<u32>], instance: &Instance) -> Self {
        let mut by_class: Vec<(u32, u32)> =
            classes.iter().enumerate().filter_map(|(group, &class)| Some((class?, to_u32(group)))).collect();
        by_class.sort_unstable();
        assert!(by_class.windows(2).all(|pair| pair[0].0 < pair[1].0), "each group has a distinct class");
        let mut pending = vec![None; classes.len()];
        let mut groups = Vec::with_capacity(instance.pending.len());
        for (index, class) in instance.pending.iter().enumerate() {
            let position = by_class.partition_point(|&(other, _)| other < class.class);
            let group = by_class[position].1;
            pending[group as usize] = Some(to_u32(index));
            groups.push(group);
        }
        Self { pending, groups }
    }

    fn pending(&self, group: u32) -> u32 {
        self.pending[group as usize].expect("a used group has a pending class")
    }

    fn group(&self, pending: u32) -> u32 {
        self.groups[pending as usize]
    }
}

/// Assigns IDs to states and operation classes, and builds the machine that uses them.
trait MachineBuilder {
    /// Returns the class of an operation with this reply, or `None` if its outcome is unknown and it cannot
    /// change the state.
    fn class(&mut self, operation: &Operation, reply: Option<&Reply>) -> Option<u32>;
    fn encode_state(&mut self, state: &ObjectState) -> u32;
    /// Finishes the machine. Call it once, after assigning all classes.
    fn build(&mut self) -> &mut dyn Machine;
    fn decode_state(&self, state: u32) -> ObjectState;
}

/// The builder for registers, mutexes, and key-value objects whose window has no appends.
#[derive(Default)]
struct RegisterBuilder {
    states: Interner<ObjectState>,
    /// The operation classes, each with a flag that is set for a delete of unknown outcome. The flag
    /// distinguishes it from a write of `null`, because each group needs a distinct class.
    classes: Interner<(Class, bool)>,
    machine: Option<RegisterMachine>,
}

impl RegisterBuilder {
    fn intern_value(&mut self, value: &Value) -> u32 {
        self.states.intern(ObjectState::Holds(value.clone()))
    }
}

impl MachineBuilder for RegisterBuilder {
    fn class(&mut self, operation: &Operation, reply: Option<&Reply>) -> Option<u32> {
        let swap_class =
            |expected, new| if expected == new { Class::Read(new) } else { Class::Swap(expected, new) };
        let class = match (operation, reply) {
            (Operation::Read, Some(Reply::Value(value))) => Class::Read(self.intern_value(value)),
            (Operation::Write(value), _) => Class::Write(self.intern_value(value)),
            (Operation::Delete, _) => Class::Write(self.intern_value(&Value::Null)),
            (Operation::CompareAndSet { expected, .. }, Some(Reply::Answer(false))) => {
                Class::FailedSwap(self.intern_value(expected))
            }
            (Operation::CompareAndSet { expected, new }, _) => {
                swap_class(self.intern_value(expected), self.intern_value(new))
            }
            (Operation::Acquire | Operation::Release, _) => {
                let free = self.states.intern(ObjectState::Free);
                let held = self.states.intern(ObjectState::Held);
                if *operation == Operation::Acquire { swap_class(free, held) } else { swap_class(held, free) }
            }
            (Operation::Read, None) => return None,
            _ => unreachable!("the operation was validated"),
        };
        let observes = matches!(class, Class::Read(_) | Class::FailedSwap(_));
        let is_unknown_delete = reply.is_none() && *operation == Operation::Delete;
        (reply.is_some() || !observes).then(|| self.classes.intern((class, is_unknown_delete)))
    }

    fn encode_state(&mut self, state: &ObjectState) -> u32 {
        self.states.intern(state.clone())
    }

    fn build(&mut self) -> &mut dyn Machine {
        let classes = (0..self.classes.len()).map(|number| self.classes.get(to_u32(number)).0).collect();
        self.machine.insert(RegisterMachine { initial: 0, classes, writes: Vec::new() })
    }

    fn decode_state(&self, state: u32) -> ObjectState {
        self.states.get(state).clone()
    }
}

/// The builder for key-value objects whose window has appends.
struct TextBuilder {
    machine: TextMachine,
    /// The operation classes, with the same flag as in [`RegisterBuilder`].
    classes: Interner<(TextClass, bool)>,
}

impl TextBuilder {
    fn new() -> Self {
        Self { machine: TextMachine::new(&Value::Null), classes: Interner::default() }
    }
}

impl MachineBuilder for TextBuilder {
    fn class(&mut self, operation: &Operation, reply: Option<&Reply>) -> Option<u32> {
        let class = self.machine.classify(operation, reply)?;
        let is_unknown_delete = reply.is_none() && *operation == Operation::Delete;
        Some(self.classes.intern((class, is_unknown_delete)))
    }

    fn encode_state(&mut self, state: &ObjectState) -> u32 {
        let ObjectState::Holds(value) = state else { unreachable!("a key holds a value") };
        self.machine.intern(value)
    }

    fn build(&mut self) -> &mut dyn Machine {
        for number in 0..self.classes.len() {
            self.machine.add_class(self.classes.get(to_u32(number)).0.clone());
        }
        &mut self.machine
    }

    fn decode_state(&self, state: u32) -> ObjectState {
        ObjectState::Holds(self.machine.value(state))
    }
}

/// The builder for any other object, based on its sequential specification.
struct GenericBuilder {
    object: PrunedObject,
    machine: GenericMachine<PrunedObject>,
}

impl MachineBuilder for GenericBuilder {
    fn class(&mut self, operation: &Operation, reply: Option<&Reply>) -> Option<u32> {
        let is_relevant = reply.is_some() || !self.object.is_observer(operation, reply);
        is_relevant.then(|| self.machine.class(operation, reply))
    }

    fn encode_state(&mut self, state: &ObjectState) -> u32 {
        self.machine.intern(state)
    }

    fn build(&mut self) -> &mut dyn Machine {
        &mut self.machine
    }

    fn decode_state(&self, state: u32) -> ObjectState {
        self.machine.state(state).clone()
    }
}
