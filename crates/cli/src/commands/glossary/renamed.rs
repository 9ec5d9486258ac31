//! Deprecated glossary terms that `anachron explain` accepts but does not list.

/// Each deprecated term, with the term that replaces it.
pub(super) const ALIASES: &[(&str, &str)] = &[
    ("at rest", "quiescence"),
    ("core", "counterexample"),
    ("counter", "Lamport clock"),
    ("cure", "fix"),
    ("database leadership", "leader election"),
    ("judge", "checker"),
    ("one vote a term", "one vote per term"),
    ("order", "linearization"),
    ("several leaders", "multi-leader replication"),
    ("stamp", "timestamp"),
    ("story", "scenario"),
    ("time-out", "timeout"),
    ("weakening", "injected bug"),
];
