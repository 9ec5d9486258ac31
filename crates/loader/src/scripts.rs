//! The scripts in `scenarios/steps/`, which are compiled into the library.

use std::path::Path;

use super::BuiltIn;

macro_rules! scripts {
    ($($id:literal)*) => {
        &[$(BuiltIn { id: $id, text: embedded!(concat!("scenarios/steps/", $id, ".steps")) }),*]
    };
}

/// The lecture's examples, in its order.
pub(crate) const LECTURE_SCRIPTS: &[BuiltIn] = scripts! {
    "lecture-2-lock" "lecture-3-leadership" "lecture-4-log" "lecture-4-concurrent-writes" "lecture-5-clock-skew"
    "lecture-5-version-vectors" "lecture-5-siblings" "lecture-5-lamport-clocks" "lecture-6-one-five-one" "lecture-7-failover"
    "lecture-8-total-order"
};

pub(super) const OTHER_SCRIPTS: &[BuiltIn] = scripts! {
    "quorums" "abd" "chain" "fencing" "paxos" "raft-figure-7" "raft-figure-8"
};

pub(crate) fn all() -> impl Iterator<Item = &'static BuiltIn> {
    LECTURE_SCRIPTS.iter().chain(OTHER_SCRIPTS)
}

/// Returns the script with this ID, unless the working directory has a file of the user's own that the ID may stand for.
pub(super) fn find(id: &str) -> Option<&'static BuiltIn> {
    let script = all().find(|script| script.id == id)?;
    let has_file =
        ["steps", "json"].iter().any(|extension| Path::new(id).with_extension(extension).is_file());
    if has_file { None } else { Some(script) }
}
