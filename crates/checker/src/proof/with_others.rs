//! Verifies that a counterexample has no linearization under any behaviour of the omitted operations.
//!
//! ```text
//! w(1) ├──┤
//! w(2)       ├──┤
//! w(3)       ├──┤
//! r→1              ├──┤     counterexample: w(2) and r
//! ```
//!
//! `w(2)` must take effect, and the only omitted write that can follow it is `w(3)`. Whether or not `w(3)`
//! takes effect, `r` cannot return 1. Only certificates written by earlier releases use this rule.
//!
//! The verifier sweeps over all calls and returns, up to the counterexample's last return. It maintains every
//! possible [`Configuration`]: the included operations that have taken effect, and the object's state.
//! - Between its call and its return, an omitted operation takes effect any number of times, including zero.
//!   An operation included as unknown takes effect at most once, and any other included operation exactly
//!   once.
//! - When an operation that must take effect returns, the configurations in which it has not taken effect are
//!   dropped.
//!
//! The counterexample is valid if no configuration remains.
//!
//! # Proof
//!
//! Take a linearization of the history. Let each operation take effect at the latest call among itself and
//! its predecessors. That time is not before its own call. It is not after its return either, because no
//! predecessor was called after it returned. The sweep allows each operation to take effect at that time and
//! in that order, so it has a configuration for every step of the linearization, and one remains at the end.
//! States are abstracted to the distinctions that the counterexample can make (see `values`), but every
//! transition between concrete values has a counterpart between their abstractions.

mod values;

use std::collections::BTreeMap;

use anachron_sorted::SortedMap;
use anachron_vocabulary::{Outcome, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, Flaw, OperationForm, unobserved};
use crate::{CheckOptions, Model};
use values::{State, Step, TrackedValues};

/// A bitmask of included operations.
type Bits = u128;

/// An operation that the counterexample includes.
struct Included<'h> {
    step: Step<'h>,
    /// False if the operation is included as unknown.
    is_required: bool,
}

/// An operation that takes part in the sweep.
#[derive(Clone, Copy)]
enum Participant<'h> {
    /// An included operation, by index.
    Included(usize),
    /// An omitted operation.
    Omitted(Step<'h>),
}

/// One possible state of the sweep.
#[derive(Clone, Copy)]
struct Configuration<'h> {
    /// The required operations that have taken effect.
    linearized: Bits,
    /// The operations that are included as unknown, have taken effect and have not yet returned.
    used: Bits,
    /// The object's abstract state.
    state: State<'h>,
}

/// Verifies that the counterexample has no linearization under any behaviour of the omitted operations.
pub(super) fn verify(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
    effort: usize,
) -> Result<(), Flaw> {
    let initial = match options.model {
        Model::Register | Model::CasRegister | Model::KeyValue => &options.initial,
        Model::LeaderRegister => &Value::Null,
        _ => return Err(Flaw::NoWindow),
    };
    if operations.len() > Bits::BITS as usize {
        return Err(Flaw::TooBig);
    }
    let required = operations.iter().filter(|entry| entry.kept != OperationForm::AsUnknown);
    let Some(end) = required.filter_map(|entry| object.record(entry.id).returned()).max() else {
        return Err(Flaw::Excused);
    };
    let values = TrackedValues::new(object, operations, end);
    let mut included = Vec::new();
    let mut position_of = SortedMap::new();
    for entry in operations {
        if let Some(step) = values.step(object.record(entry.id), entry.kept) {
            position_of.insert(entry.id, included.len());
            included.push(Included { step, is_required: entry.kept != OperationForm::AsUnknown });
        }
    }
    // Sort calls before returns, because equal timestamps are concurrent.
    let mut events = Vec::new();
    for (id, record) in object.iter().filter(|(_, record)| record.call <= end) {
        let participant = match position_of.get(&id) {
            Some(&position) => Some(Participant::Included(position)),
            None if record.outcome == Outcome::Failed || !unobserved::may_mutate(record) => None,
            None => values.step(record, OperationForm::AsUnknown).map(Participant::Omitted),
        };
        let Some(participant) = participant else { continue };
        events.push((record.call, false, id, participant));
        if let Some(returned) = record.returned() {
            events.push((returned, true, id, participant));
        }
    }
    anachron_sorted::by_key(&mut events, |&(time, returns, id, _)| (time, returns, id));
    let start = Configuration { linearized: 0, used: 0, state: values.state(initial) };
    let mut sweep = Sweep {
        values: &values,
        included,
        active: Vec::new(),
        omitted: SortedMap::new(),
        configs: anachron_sorted::insert_all([((0, start.state), vec![0])]),
        effort,
    };
    for (_, has_returned, _, participant) in events {
        match (participant, has_returned) {
            (Participant::Omitted(step), false) => sweep.on_omitted_call(step)?,
            (Participant::Omitted(step), true) => sweep.on_omitted_return(step),
            (Participant::Included(position), false) => sweep.on_included_call(position)?,
            (Participant::Included(position), true) => sweep.on_included_return(position)?,
        }
        if sweep.configs.is_empty() {
            return Ok(());
        }
    }
    Err(Flaw::Excused)
}

/// The state of the sweep over calls and returns.
struct Sweep<'a, 'h> {
    values: &'a TrackedValues<'h>,
    included: Vec<Included<'h>>,
    /// The included operations that have been called and have not returned.
    active: Vec<usize>,
    /// The steps of the active omitted operations, each with the number of operations that provide it.
    omitted: SortedMap<Step<'h>, usize>,
    /// The possible configurations, as the `used` sets for each pair of `linearized` and state. A subset
    /// dominates its supersets, so only the minimal sets are stored.
    configs: BTreeMap<(Bits, State<'h>), Vec<Bits>>,
    /// The number of steps that may still be tried.
    effort: usize,
}

impl<'h> Sweep<'_, 'h> {
    fn configurations(&self) -> Vec<Configuration<'h>> {
        let expand = |(&(linearized, state), used): (&(Bits, State<'h>), &Vec<Bits>)| {
            used.iter().map(move |&used| Configuration { linearized, used, state }).collect::<Vec<_>>()
        };
        self.configs.iter().flat_map(expand).collect()
    }

    fn apply(&mut self, step: Step<'h>, state: State<'h>) -> Result<Option<State<'h>>, Flaw> {
        self.effort = self.effort.checked_sub(1).ok_or(Flaw::TooBig)?;
        Ok(self.values.apply(step, state))
    }

    /// Adds a configuration unless it is dominated, and queues it in `worklist` for expansion.
    fn insert(
        &mut self,
        mut config: Configuration<'h>,
        worklist: &mut Vec<Configuration<'h>>,
    ) -> Result<(), Flaw> {
        // Linearize observers as early as possible. This does not restrict what can follow.
        for index in 0..self.active.len() {
            let position = self.active[index];
            let bit = 1 << position;
            let operation = &self.included[position];
            let is_observer =
                operation.is_required && operation.step.is_observer() && config.linearized & bit == 0;
            if is_observer && self.apply(operation.step, config.state)?.is_some() {
                config.linearized |= bit;
            }
        }
        let used = self.configs.entry((config.linearized, config.state)).or_default();
        if used.iter().all(|used| used & !config.used != 0) {
            used.retain(|used| config.used & !used != 0);
            used.push(config.used);
            worklist.push(config);
        }
        Ok(())
    }

    /// Adds all configurations that are reachable from those in `worklist`.
    fn saturate(&mut self, mut worklist: Vec<Configuration<'h>>) -> Result<(), Flaw> {
        while let Some(config) = worklist.pop() {
            let omitted: Vec<Step<'h>> = self.omitted.keys().copied().collect();
            for step in omitted {
                if let Some(state) = self.apply(step, config.state)? {
                    self.insert(Configuration { state, ..config }, &mut worklist)?;
                }
            }
            for position in self.active.clone() {
                let bit = 1 << position;
                let operation = &self.included[position];
                let (step, is_required) = (operation.step, operation.is_required);
                if (config.linearized | config.used) & bit != 0 {
                    continue;
                }
                if let Some(state) = self.apply(step, config.state)? {
                    let mut config = Configuration { state, ..config };
                    *if is_required { &mut config.linearized } else { &mut config.used } |= bit;
                    self.insert(config, &mut worklist)?;
                }
            }
        }
        Ok(())
    }

    fn on_omitted_call(&mut self, step: Step<'h>) -> Result<(), Flaw> {
        let count = self.omitted.entry(step).or_insert(0);
        *count += 1;
        if *count > 1 {
            return Ok(());
        }
        let mut worklist = Vec::new();
        for config in self.configurations() {
            if let Some(state) = self.apply(step, config.state)? {
                self.insert(Configuration { state, ..config }, &mut worklist)?;
            }
        }
        self.saturate(worklist)
    }

    fn on_omitted_return(&mut self, step: Step<'h>) {
        let count = self.omitted.get_mut(&step).expect("a call precedes its return");
        *count -= 1;
        if *count == 0 {
            self.omitted.remove(&step);
        }
    }

    fn on_included_call(&mut self, position: usize) -> Result<(), Flaw> {
        self.active.push(position);
        let mut worklist = Vec::new();
        for config in self.take_configurations() {
            self.insert(config, &mut worklist)?;
        }
        self.saturate(worklist)
    }

    fn on_included_return(&mut self, position: usize) -> Result<(), Flaw> {
        self.active.retain(|&other| other != position);
        let bit = 1 << position;
        if self.included[position].is_required {
            self.configs.retain(|(linearized, _), _| linearized & bit != 0);
            return Ok(());
        }
        // The operation can no longer take effect, so it does not matter whether it did.
        for config in self.take_configurations() {
            self.insert(Configuration { used: config.used & !bit, ..config }, &mut Vec::new())?;
        }
        Ok(())
    }

    fn take_configurations(&mut self) -> Vec<Configuration<'h>> {
        let configs = self.configurations();
        self.configs.clear();
        configs
    }
}
