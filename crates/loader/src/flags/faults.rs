//! Turns the names given to `--faults` into a fault plan.

use anachron_environment::{Assumption, FAULTS, FaultType, Scope, TargetType};
use anachron_scenario::Change;
use anachron_strategies::Mode;
use anachron_strategies::mode::{Clocks, Crashes};
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::{change, duration_text, normalize, timeouts};
use crate::{Error, did_you_mean};

/// The name that removes all faults.
pub(super) const NONE: &str = "none";

/// The name of every fault that the strategies tolerate.
pub(super) const ALL: &str = "all";

/// The prefixes that aim a fault.
const PREFIXES: [(&str, Scope); 2] = [("leader-", Scope::Leader), ("client-", Scope::Clients)];

/// The parameter that follows a colon, because no value suits every strategy.
const MESSAGES: &str = "messages";

/// The factor by which the faults of [`ALL`] are rarer than named ones, so that operations still succeed.
const RARITY_OF_ALL: u64 = 5;

/// A fault that `--faults` asks for.
#[derive(Clone, Copy)]
struct Request<'a> {
    fault_type: &'static FaultType,
    scope: Scope,
    messages: Option<&'a str>,
}

impl<'a> Request<'a> {
    fn of(fault_type: &'static FaultType) -> Self {
        Self { fault_type, scope: fault_type.scopes[0], messages: None }
    }

    fn parse(typed: &'a str) -> Option<Self> {
        let (name, messages) = typed.split_once(':').map_or((typed, None), |(name, rest)| (name, Some(rest)));
        let name = normalize(name);
        let request = ["", "s", "es"].iter().find_map(|plural| Self::find(name.strip_suffix(plural)?))?;
        (messages.is_none() || request.needs_messages()).then_some(Self { messages, ..request })
    }

    fn find(name: &str) -> Option<Self> {
        let name = if name == "failover" { "leader-crash" } else { name };
        if let Some(fault_type) = find_type(name) {
            return Some(Self::of(fault_type));
        }
        let prefixed = PREFIXES.iter().find_map(|&(prefix, scope)| Some((name.strip_prefix(prefix)?, scope)));
        let (name, scope) = prefixed.or(name.strip_suffix("-leader").map(|name| (name, Scope::Leader)))?;
        let fault_type = find_type(name).filter(|fault_type| fault_type.scopes.contains(&scope))?;
        Some(Self { scope, ..Self::of(fault_type) })
    }

    fn needs_messages(self) -> bool {
        self.fault_type.parameters.contains(&MESSAGES)
    }

    /// Returns the spelling without aliases.
    fn name(self) -> String {
        let is_aimed = self.scope != self.fault_type.scopes[0];
        let prefix = PREFIXES
            .iter()
            .find(|(_, scope)| is_aimed && *scope == self.scope)
            .map_or("", |(prefix, _)| prefix);
        let messages = self.messages.map(|messages| format!(":{messages}")).unwrap_or_default();
        format!("{prefix}{}{messages}", self.fault_type.name)
    }
}

fn find_type(name: &str) -> Option<&'static FaultType> {
    FAULTS.iter().find(|fault_type| fault_type.name == name || fault_type.aliases.contains(&name))
}

/// Resolves aliases and plurals to the names that a fault plan uses, with a prefix for those at the leader or the clients.
pub(super) fn names(typed: &[String]) -> Result<Vec<String>, Error> {
    let names: Vec<String> = typed.iter().map(|typed| resolve(typed)).collect::<Result<_, _>>()?;
    let with_types = || names.iter().filter_map(|name| name.split_once(':'));
    for (fault, messages) in with_types() {
        if with_types().any(|(other, other_messages)| other == fault && other_messages != messages) {
            return Err(Error::Flag(
                Diagnostic::new(format!("`{fault}` can delay only one type of message"))
                    .with_hint("run one sweep for each type"),
            ));
        }
    }
    Ok(names)
}

fn resolve(typed: &str) -> Result<String, Error> {
    let name = normalize(typed);
    match Request::parse(typed) {
        Some(request) if request.needs_messages() && request.messages.is_none_or(str::is_empty) => {
            Err(Error::Flag(
                Diagnostic::new(format!("the fault `{name}` needs a type of message"))
                    .with_hint("for example, `slow-messages:AppendEntries` for Raft"),
            ))
        }
        Some(request) => Ok(request.name()),
        None if name == NONE || name == ALL => Ok(name),
        None => {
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
        for request in names.iter().filter_map(|name| Request::parse(name)) {
            changes.push(self.entry(request, 1));
            // By default a majority stays up, which would rule these crashes out.
            if request.fault_type.targets == TargetType::Cluster || self.nodes < 3 {
                changes.push(change("fault_plan.max_down", self.nodes));
            }
        }
        changes
    }

    fn all_tolerated(&self, named: &[String]) -> Vec<Change> {
        let mut changes = Vec::new();
        for request in FAULTS.iter().map(Request::of).filter(|request| !request.needs_messages()) {
            if !request.fault_type.violates.is_some_and(|assumption| self.assumes(assumption)) {
                changes.push(self.entry(request, RARITY_OF_ALL));
                let reason = "`--faults all` includes the faults that a strategy is immune to.";
                if request.scope == Scope::Any && !named.contains(&request.name()) {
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

    fn entry(&self, Request { fault_type, scope, messages }: Request<'_>, rarity: u64) -> Change {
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
        change(&format!("fault_plan.{}.{}", scope.field(), fault_type.name), fields)
    }
}
