//! The faults and operator actions that a cluster file asks for.

use std::collections::BTreeMap;

use anachron_experiment::swarm::Kind;
use anachron_vocabulary::{Diagnostic, VirtualDuration};
use serde::Deserialize;
use toml::Spanned;

use super::errors::{Diagnostics, choose};
use super::plan::PlannedFault;
use crate::hosts::{Damage, Effect, ServerState};

/// Everything but the seed that determines a run's network, clocks and faults.
#[derive(Clone, Debug)]
pub(super) struct FaultSettings {
    /// The names of the servers.
    pub(super) servers: Vec<String>,
    /// The number of consecutive servers that each table defines.
    pub(super) group_sizes: Vec<usize>,
    pub(super) duration: VirtualDuration,
    /// The servers' failure-detection timeout. It only scales the durations of random faults.
    pub(super) timeout: VirtualDuration,
    pub(super) latency: VirtualDuration,
    pub(super) clock_skew: VirtualDuration,
    pub(super) types: Vec<FaultType>,
    pub(super) max_down: Option<u16>,
    /// The actions that are listed among the fault types.
    pub(super) actions: Vec<Effect>,
    pub(super) schedule: Vec<PlannedFault>,
    pub(super) background: Vec<Background>,
    /// The names in `faults`.
    pub(super) listed: Vec<String>,
}

/// A disturbance that Linux may cause at any time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Background {
    Stall,
    ShortSends,
    SplitSends,
}

impl Background {
    pub(super) const ALL: [(&'static str, Self); 3] =
        [("stall", Self::Stall), ("short-sends", Self::ShortSends), ("split-sends", Self::SplitSends)];
}

impl FaultSettings {
    pub(super) fn has_random_faults(&self) -> bool {
        !self.types.is_empty() || !self.actions.is_empty()
    }

    /// Returns the actions that run at random times, and during which the server has `state`.
    pub(super) fn random_actions(&self, state: ServerState) -> impl Iterator<Item = &Effect> {
        self.actions
            .iter()
            .filter(move |action| matches!(action, Effect::Action { server, .. } if *server == state))
    }
}

/// A type of fault that a cluster file can ask for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum FaultType {
    /// A crash of the server's processes.
    Kill,
    /// A crash of the host.
    PowerLoss,
    DiskFull,
    /// A graceful stop of the server.
    Stop,
    Stall,
    Corruption(Damage),
    /// Not a fault of its own: it makes some of the others target the leader.
    Leader,
    /// A fault that is used exactly as the swarm generator produces it.
    Other(Kind),
}

impl FaultType {
    /// The fault names that a cluster file accepts, and the types that each one enables.
    pub(super) const ALL: [(&'static str, &'static [Self]); 23] = {
        use Damage::{BitFlip, StaleBlock, Truncation};
        use FaultType::{Corruption, DiskFull, Kill, Leader, Other, PowerLoss, Stall, Stop};
        [
            ("partition", &[Other(Kind::Partition), Other(Kind::Isolate), Other(Kind::Cut)]),
            ("isolate", &[Other(Kind::Isolate)]),
            ("cut", &[Other(Kind::Cut)]),
            ("flapping", &[Other(Kind::Flapping)]),
            ("slow-link", &[Other(Kind::SlowLink)]),
            ("lossy", &[Other(Kind::Lossy)]),
            ("crash", &[Kill, PowerLoss]),
            ("kill", &[Kill]),
            ("power-loss", &[PowerLoss]),
            ("stop", &[Stop]),
            ("pause", &[Other(Kind::Pause)]),
            ("stall", &[Stall]),
            ("clock", &[Other(Kind::ClockStep), Other(Kind::ClockDrift)]),
            ("clock-step", &[Other(Kind::ClockStep)]),
            ("clock-drift", &[Other(Kind::ClockDrift)]),
            ("slow-disk", &[Other(Kind::SlowDisk)]),
            ("disk-full", &[DiskFull]),
            ("failing-write", &[Other(Kind::FailingWrite)]),
            ("corruption", &[Corruption(BitFlip), Corruption(Truncation), Corruption(StaleBlock)]),
            ("bit-flip", &[Corruption(BitFlip)]),
            ("truncation", &[Corruption(Truncation)]),
            ("stale-block", &[Corruption(StaleBlock)]),
            ("leader", &[Leader]),
        ]
    };

    pub(super) fn kinds(&self) -> &[Kind] {
        match self {
            Self::Kill | Self::PowerLoss | Self::Stop => &[Kind::Crash, Kind::Restart, Kind::CrashAll],
            Self::Stall | Self::Corruption(_) | Self::Leader => &[],
            Self::DiskFull => &[Kind::FailingWrite],
            Self::Other(kind) => std::slice::from_ref(kind),
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawAction {
    run: String,
    server: Option<Spanned<String>>,
}

/// Validates the `[actions]` tables.
pub(super) fn resolve_actions(
    raw: &BTreeMap<Spanned<String>, RawAction>,
    errors: &mut Diagnostics<'_>,
) -> BTreeMap<String, Effect> {
    let states = [
        ("running", ServerState::Running),
        ("stopped", ServerState::Stopped),
        ("removed", ServerState::Removed),
    ];
    let mut actions = BTreeMap::new();
    for (name, RawAction { run, server }) in raw {
        // An action may replace a type of corruption, as in files from before those existed.
        let mut reserved =
            FaultType::ALL.iter().filter(|(_, types)| !matches!(types[0], FaultType::Corruption(_)));
        if reserved.any(|(other, _)| other == name.get_ref()) {
            errors.add(
                name.span(),
                Diagnostic::new(format!("`{name}` is the name of a fault type"))
                    .with_hint("rename the action"),
            );
        }
        let server = errors
            .convert(server.as_ref(), |state| choose("server state", state, states))
            .unwrap_or_default();
        actions.insert(
            name.to_string(),
            Effect::Action { name: name.to_string(), command: run.clone(), server },
        );
    }
    actions
}

/// Splits the names in `faults` into fault types and actions.
pub(super) fn resolve_fault_names(
    names: &[Spanned<String>],
    defined: &BTreeMap<String, Effect>,
    errors: &mut Diagnostics<'_>,
) -> (Vec<FaultType>, Vec<Effect>) {
    let (mut types, mut actions) = (Vec::new(), Vec::new());
    for name in names {
        match defined.get(name.get_ref()) {
            Some(Effect::Action { server: ServerState::Removed, .. }) => errors.add(
                name.span(),
                Diagnostic::new(format!("`{name}` removes a server for good, so it cannot run at random"))
                    .with_hint("add it to `schedule`"),
            ),
            Some(action) => actions.push(action.clone()),
            None => {
                let choices =
                    || FaultType::ALL.into_iter().chain(defined.keys().map(|name| (&**name, &[][..])));
                types.extend(
                    errors.convert(Some(name), |name| choose("fault", name, choices())).into_iter().flatten(),
                );
            }
        }
    }
    (types, actions)
}
