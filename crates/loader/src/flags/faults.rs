//! Turns the names given to `--faults` into a fault plan.

use anachron_environment::{Assumption, FAULTS, Scope, TargetType};
use anachron_scenario::Change;
use anachron_scenario::fault_request::{FaultRequest, FaultRequestError, MESSAGES};
use anachron_strategies::Mode;
use anachron_strategies::mode::{Clocks, Crashes};
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::{change, duration_text, fault_sizes, normalize, timeouts};
use crate::{Error, did_you_mean};

/// The name that removes all faults.
pub(super) const NONE: &str = "none";

/// The name of every fault that the strategies tolerate.
pub(super) const ALL: &str = "all";

/// The factor by which the faults of [`ALL`] are rarer than named ones, so that operations still succeed.
const RARITY_OF_ALL: u64 = 5;

/// Resolves aliases and plurals to the names that a fault plan uses, with a prefix for those at the leader or the clients.
pub(super) fn names(typed: &[String]) -> Result<Vec<String>, Error> {
    let names: Vec<String> = typed.iter().map(|typed| resolve(typed)).collect::<Result<_, _>>()?;
    let requests = requests(&names);
    for request in &requests {
        let fault = request.name();
        let namesakes = || requests.iter().filter(|other| other.name() == fault);
        if namesakes().any(|other| other.messages != request.messages) {
            return Err(Error::Flag(
                Diagnostic::new(format!("`{fault}` can delay only one type of message"))
                    .with_hint("run one sweep for each type"),
            ));
        }
        if namesakes().any(|other| other.sizes != request.sizes) {
            return Err(Error::Flag(
                Diagnostic::new(format!("`{fault}` is given twice, with different sizes"))
                    .with_hint("in a sweep, separate them with `/` to get a row for each"),
            ));
        }
    }
    Ok(names)
}

/// Returns the faults among some names, which excludes [`ALL`] and [`NONE`].
pub(crate) fn requests(names: &[String]) -> Vec<FaultRequest<'_>> {
    names.iter().filter_map(|name| FaultRequest::parse(name).ok()).collect()
}

fn resolve(typed: &str) -> Result<String, Error> {
    let name = normalize(typed);
    match FaultRequest::parse(typed) {
        Ok(request) if request.needs_messages() && request.messages.is_none_or(str::is_empty) => {
            Err(Error::Flag(
                Diagnostic::new(format!("the fault `{name}` needs a type of message"))
                    .with_hint("for example, `slow-messages:AppendEntries` for Raft"),
            ))
        }
        Ok(request) => fault_sizes::validate(&request).map(|()| request.to_string()),
        Err(FaultRequestError::UnknownSize { typed: size, known }) => {
            Err(fault_sizes::unknown(typed, size, &known))
        }
        Err(FaultRequestError::RepeatedSize(size)) => Err(fault_sizes::repeated(typed, size)),
        Err(FaultRequestError::UnknownFault(_)) if name == NONE || name == ALL => Ok(name),
        Err(FaultRequestError::UnknownFault(fault)) => {
            // Neither `all` nor `none` has a size.
            let name = if [ALL, NONE].contains(&fault) { name } else { normalize(fault) };
            let known: Vec<&str> =
                FAULTS.iter().map(|fault_type| fault_type.name).chain([ALL, NONE]).collect();
            Err(Error::Flag(Diagnostic::new(format!("unknown fault `{name}`")).with_hints(did_you_mean(&name, &known)).with_hint(format!("the faults are {}", known.join(", "))).with_hint("some can target the leader or clients, as in `leader-crash` or `client-pause`; see `anachron list faults`")))
        }
    }
}

/// The run to which faults are added.
pub(super) struct Target {
    /// The length of the run in microseconds.
    pub(super) duration: u64,
    /// The factor by which the strategies' timeouts have been stretched.
    pub(super) time_scale: u64,
    /// The number of nodes.
    pub(super) nodes: usize,
    /// The modes whose assumptions [`ALL`] respects.
    pub(super) modes: Vec<&'static Mode>,
    /// The number of distinct nodes that may crash if a mode assumes that only a minority does.
    pub(super) minority: u16,
}

impl Target {
    /// Returns the changes that add faults, as [`names`] returns them.
    pub(super) fn changes(&self, names: &[String]) -> Vec<Change> {
        let mut changes =
            if names.iter().any(|name| name == ALL) { self.all_tolerated(names) } else { Vec::new() };
        for request in requests(names) {
            changes.push(self.entry(&request, 1));
            // By default a majority stays up, which would rule these crashes out.
            if request.fault_type.targets == TargetType::Cluster || self.nodes < 3 {
                changes.push(change("fault_plan.max_down", self.nodes));
            }
        }
        changes
    }

    fn all_tolerated(&self, named: &[String]) -> Vec<Change> {
        let mut changes = Vec::new();
        for request in FAULTS.iter().map(FaultRequest::of).filter(|request| !request.needs_messages()) {
            if !request.fault_type.violates.is_some_and(|assumption| self.assumes(assumption)) {
                changes.push(self.entry(&request, RARITY_OF_ALL));
                let reason = "`--faults all` includes the faults that a strategy is immune to.";
                let is_named = requests(named).iter().any(|other| other.name() == request.name());
                if request.scope == Scope::Any && !is_named {
                    changes.push(change(&format!("allow_idle.{}", request.fault_type.name), reason));
                }
            }
        }
        if self.nodes < 3 {
            changes.push(change("fault_plan.max_down", self.nodes));
        }
        if self.assumes(Assumption::MinorityCrashes) {
            changes.push(change("fault_plan.max_crashed", self.minority));
        }
        changes
    }

    fn assumes(&self, assumption: Assumption) -> bool {
        match assumption {
            Assumption::DurableSyncs => true,
            Assumption::BoundedDrift => self.modes.iter().any(|mode| mode.clocks != Clocks::Anything),
            Assumption::MinorityCrashes => {
                self.modes.iter().any(|mode| mode.crashes == Crashes::MinorityRestarts)
            }
        }
    }

    fn entry(&self, request: &FaultRequest<'_>, rarity: u64) -> Change {
        let FaultRequest { fault_type, messages, .. } = *request;
        // Unless the run is short, most faults outlast an election timeout.
        let every = (self.duration / 2).min(self.time_scale.saturating_mul(1_000_000));
        let mut fields = json!({});
        for &(name, value) in fault_type.typical {
            let value = Change::new(name, value).value;
            let scaled = if self.time_scale > 1 { timeouts::scale(&value, self.time_scale) } else { None };
            fields[name] = scaled.unwrap_or(value);
        }
        if let Some(messages) = messages {
            fields[MESSAGES] = Json::from(messages);
        }
        fields["every"] = duration_text(every * rarity).into();
        if !fault_type.is_instantaneous {
            fields["lasting"] = duration_text(every * 2 / 5).into();
        }
        fault_sizes::apply(&request.sizes, &mut fields);
        change(&request.path(), fields)
    }
}
