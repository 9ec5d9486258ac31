//! Deprecated aliases of released names.

#![allow(deprecated, missing_docs, clippy::pedantic)]

use crate::OperationKind;

#[allow(non_upper_case_globals, missing_docs)]
#[doc(hidden)]
impl OperationKind {
    #[deprecated(since = "0.1.0", note = "use `CompareAndSet` instead")]
    pub const Cas: Self = Self::CompareAndSet;
}

pub(crate) mod root {
    #[deprecated(since = "0.1.0", note = "renamed to `FinalProbes`")]
    #[doc(hidden)]
    pub type Afterwards = crate::FinalProbes;

    #[deprecated(since = "0.1.0", note = "renamed to `LinkOverride`")]
    #[doc(hidden)]
    pub type SpecialLink = crate::LinkOverride;

    #[deprecated(since = "0.1.0", note = "renamed to `FaultDetails`")]
    #[doc(hidden)]
    pub type Told<'a> = crate::FaultDetails<'a>;

    #[deprecated(since = "0.1.0", note = "renamed to `UNIQUE_VALUES_PER_CLIENT`")]
    #[doc(hidden)]
    pub const UNIQUE_VALUES_A_CLIENT: u32 = crate::UNIQUE_VALUES_PER_CLIENT;

    #[deprecated(since = "0.1.0", note = "renamed to `Environment`")]
    #[doc(hidden)]
    pub type World = crate::Environment;
}

impl crate::ClientPlan {
    #[deprecated(since = "0.1.0", note = "renamed to `group_by_process`")]
    #[doc(hidden)]
    pub fn with_streams(clients: &[Self]) -> Vec<Vec<anachron_vocabulary::ClientId>> {
        Self::group_by_process(clients)
    }
}

impl crate::Fault {
    #[deprecated(since = "0.1.0", note = "renamed to `is_instantaneous`")]
    #[doc(hidden)]
    pub fn is_momentary(&self) -> bool {
        self.is_instantaneous()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `map_endpoints`")]
    #[doc(hidden)]
    pub fn with_ends(
        &self,
        map: &dyn Fn(anachron_vocabulary::Endpoint) -> Option<anachron_vocabulary::Endpoint>,
    ) -> Option<Self> {
        self.map_endpoints(map)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `details`")]
    #[doc(hidden)]
    pub fn told(&self) -> Option<crate::FaultDetails<'_>> {
        self.details()
    }
}

impl crate::FaultKind {
    #[deprecated(since = "0.1.0", note = "renamed to `is_instantaneous`")]
    #[doc(hidden)]
    pub fn is_momentary(&self) -> bool {
        self.is_instantaneous()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `CLIENT_ONLY`")]
    #[doc(hidden)]
    pub const OF_CLIENTS: &'static [&'static str] = Self::CLIENT_ONLY;

    #[deprecated(since = "0.1.0", note = "renamed to `details`")]
    #[doc(hidden)]
    pub fn told(&self) -> Option<(&'static str, Vec<(&'static str, crate::Field<'_>)>)> {
        self.details()
    }
}

impl crate::FaultPlan {
    #[deprecated(since = "0.1.0", note = "renamed to `generate`")]
    #[doc(hidden)]
    pub fn draw(&self, seed: u64, nodes: u16) -> Vec<crate::ScheduledFault> {
        self.generate(seed, nodes)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `generate_with_names`")]
    #[doc(hidden)]
    pub fn draw_named(
        &self,
        seed: u64,
        nodes: u16,
        name: &dyn Fn(anachron_vocabulary::Endpoint) -> String,
    ) -> Vec<crate::ScheduledFault> {
        self.generate_with_names(seed, nodes, name)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `generate_with_clients`")]
    #[doc(hidden)]
    pub fn draw_for(
        &self,
        seed: u64,
        nodes: u16,
        clients: usize,
        name: &dyn Fn(anachron_vocabulary::Endpoint) -> String,
    ) -> Vec<crate::ScheduledFault> {
        self.generate_with_clients(seed, nodes, clients, name)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `generate_with_processes`")]
    #[doc(hidden)]
    pub fn draw_among(
        &self,
        seed: u64,
        nodes: u16,
        clients: &[Vec<anachron_vocabulary::ClientId>],
        name: &dyn Fn(anachron_vocabulary::Endpoint) -> String,
    ) -> Vec<crate::ScheduledFault> {
        self.generate_with_processes(seed, nodes, clients, name)
    }
}

impl crate::ScheduledFault {
    #[deprecated(since = "0.1.0", note = "renamed to `try_trigger`")]
    #[doc(hidden)]
    pub fn acknowledged(
        &self,
        count: u32,
        now: anachron_vocabulary::VirtualTime,
        words: [u64; 2],
    ) -> Option<Self> {
        self.try_trigger(count, now, words)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `sample_times`")]
    #[doc(hidden)]
    pub fn timed(&self, words: [u64; 4]) -> Self {
        self.sample_times(words)
    }
}

impl crate::Environment {
    #[deprecated(since = "0.1.0", note = "renamed to `validate`")]
    #[doc(hidden)]
    pub fn check(&self) -> Result<(), String> {
        self.validate()
    }
}

/// Lists the names of some rows of `FAULTS`, each with a parser.
macro_rules! parsers {
    ($parser:ident: $($row:literal)*) => { &[$((crate::FAULTS[$row].name, $parser::<$row>)),*] };
}

fn parse_scheduled<const ROW: usize>(fields: &mut dyn crate::Fields) -> crate::Fault {
    (crate::FAULTS[ROW].scheduled)(fields)
}

fn parse_random<const ROW: usize>(fields: &mut dyn crate::Fields) -> crate::FaultKind {
    match (crate::FAULTS[ROW].random)(fields) {
        crate::RandomKind::Plain(kind) => kind,
        // A `FaultKind` has neither `wipe` nor `unnoticed`.
        crate::RandomKind::Wipe => crate::FaultKind::Crash(None),
        crate::RandomKind::UnnoticedRot => crate::FaultKind::Rot,
        other => unreachable!("`FaultKind::KINDS` does not list {other:?}"),
    }
}

impl crate::Fault {
    #[deprecated(since = "0.1.0", note = "this list is incomplete; `anachron list faults` has every fault")]
    #[doc(hidden)]
    pub const KINDS: &'static [(&'static str, crate::table::Parser<Self>)] =
        parsers!(parse_scheduled: 0 1 2 4 29 24 5 6 23 7 8 9 16 17 10 25 26 27 11 12 13 14 15 19 20 21 28);

    #[deprecated(since = "0.1.0", note = "match on `views` instead")]
    #[doc(hidden)]
    pub fn is_kill(&self) -> bool {
        matches!(self.views().next(), Some(crate::FaultView::Kill(_)))
    }

    #[deprecated(since = "0.1.0", note = "match on `views` instead")]
    #[doc(hidden)]
    pub fn paused_client(&self) -> Option<&anachron_vocabulary::ClientId> {
        if let crate::FaultView::PauseClient(client) = self.part_view() { Some(client) } else { None }
    }
}

impl crate::PlannedFault {
    #[deprecated(since = "0.1.0", note = "use `Scenario::random_faults` instead")]
    #[doc(hidden)]
    pub fn as_clock_skew(&self) -> Option<anachron_vocabulary::VirtualDuration> {
        if let crate::RandomEntry::ClockSkew(max) = self.view() { Some(max) } else { None }
    }
}

impl crate::FaultKind {
    #[deprecated(since = "0.1.0", note = "this list is incomplete; `anachron list faults` has every fault")]
    #[doc(hidden)]
    pub const KINDS: &'static [(&'static str, crate::table::Parser<Self>)] =
        parsers!(parse_random: 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27);

    #[deprecated(since = "0.1.0", note = "this list is incomplete; `anachron list faults` has every fault")]
    #[doc(hidden)]
    pub const CLIENT_ONLY: &'static [&'static str] = &["client-crash", "session-expiry"];

    #[deprecated(since = "0.1.0", note = "this list is incomplete; `anachron list faults` has every fault")]
    #[doc(hidden)]
    pub const AT_LEADER: &'static [&'static str] = &[
        "cut",
        "isolate",
        "deaf",
        "slow-link",
        "flapping",
        "crash",
        "crash-writing",
        "crash-syncing",
        "disk-full",
        "failing-write",
        "pause",
        "clock-step",
        "clock-drift",
        "clock-freeze",
        "slow-disk",
        "narrow-link",
        "busy",
    ];

    #[deprecated(since = "0.1.0", note = "this list is incomplete; `anachron list faults` has every fault")]
    #[doc(hidden)]
    pub const AT_CLIENTS: &'static [&'static str] = &[
        "partition",
        "cut",
        "isolate",
        "slow-link",
        "lossy",
        "reordering",
        "flapping",
        "narrow-link",
        "client-crash",
        "session-expiry",
    ];
}
