//! The settings shared by all nodes of a cluster with locks.

use std::collections::BTreeMap;

use anachron_vocabulary::{Diagnostic, Key, Value, VirtualDuration};

use super::{InjectedBug, InjectedBugs};

/// The locking algorithm.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum LockAlgorithm {
    /// A lease record in a register that the lock nodes replicate (see the `lease` module).
    Lease,
    /// A key with a time to live on a majority of independent lock nodes (see the `redlock` module).
    Redlock,
}

/// The settings of a cluster whose lock nodes run a strategy configured by `S`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config<S> {
    /// The settings of the workers and the resource.
    pub settings: Settings,
    /// The settings of the lock nodes.
    pub lock_service: S,
}

/// The settings of the workers and the resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The number of lock nodes. They have the lowest IDs, followed by the resource and then the workers.
    pub lock_nodes: u16,
    /// The locking algorithm.
    pub method: LockAlgorithm,
    /// How long a lock lasts without renewal.
    pub ttl: VirtualDuration,
    /// How long a worker works between reading the resource and writing to it.
    pub work_time: VirtualDuration,
    /// How long a worker waits before it retries a failed acquisition. With Redlock, this is the maximum of a
    /// random delay.
    pub retry_delay: VirtualDuration,
    /// How long a worker waits for a response before it resends a request. With Redlock, this is also the
    /// timeout for a round of acquisition.
    pub resend_interval: VirtualDuration,
    /// Whether the resource rejects fencing tokens below the highest that it has seen.
    pub checks_token: bool,
    /// The value of an object before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

/// The default has three lock nodes, 500 ms leases, a resource that checks tokens, and no injected bugs.
impl Default for Settings {
    fn default() -> Self {
        Self {
            lock_nodes: 3,
            method: LockAlgorithm::Lease,
            ttl: VirtualDuration::millis(500),
            work_time: VirtualDuration::millis(5),
            retry_delay: VirtualDuration::millis(20),
            resend_interval: VirtualDuration::millis(50),
            checks_token: true,
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            weakenings: InjectedBugs::NONE,
        }
    }
}

impl Settings {
    /// Validates the settings for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Returns the name of the first invalid setting and a message that describes the problem.
    pub fn check(&self, nodes: usize) -> Result<(), (&'static str, Diagnostic)> {
        if self.lock_nodes == 0 {
            return Err((
                "lock_nodes",
                Diagnostic::new("the cluster is too small: it needs at least one lock server in addition to the resource and the workers").with_hint("use `nodes 6` in a script, or `\"cluster\": {\"nodes\": 6}` in JSON, for three lock servers, the resource and two workers"),
            ));
        }
        if nodes < usize::from(self.lock_nodes) + 2 {
            return Err((
                "lock_nodes",
                "too many lock servers: the cluster also needs a node for the resource and at least one worker".into(),
            ));
        }
        if self.ttl <= self.drift_allowance() {
            return Err((
                "ttl",
                "the lock's time to live must exceed the clock drift allowance (1% plus 2 ms)".into(),
            ));
        }
        if self.ttl - self.drift_allowance() <= self.work_time {
            return Err((
                "work_time",
                "`work_time` must be shorter than `ttl` minus the clock drift allowance".into(),
            ));
        }
        if self.resend_interval == VirtualDuration::ZERO {
            return Err(("resend_interval", "`resend_interval` must be greater than zero".into()));
        }
        if self.retry_delay == VirtualDuration::ZERO {
            return Err(("retry_delay", "`retry_delay` must be greater than zero".into()));
        }
        if self.method == LockAlgorithm::Redlock && self.checks_token {
            return Err((
                "resource",
                "Redlock does not issue fencing tokens for the resource to check".into(),
            ));
        }
        Ok(())
    }

    /// Returns the amount by which a holder shortens its lease, so that the lease expires for the holder
    /// first despite clock drift. The amount is 1% of `ttl` plus 2 ms, as in the published Redlock libraries.
    pub(super) fn drift_allowance(&self) -> VirtualDuration {
        VirtualDuration(self.ttl.0 / 100) + VirtualDuration::millis(2)
    }

    pub(super) fn has_bug(&self, bug: InjectedBug) -> bool {
        self.weakenings.contains(bug)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        let valid = Settings::default();
        let invalid_setting = |settings: Settings| settings.check(6).expect_err("the settings are invalid").0;
        assert_eq!(valid.check(5), Ok(()));
        assert_eq!(valid.check(4).expect_err("no worker").0, "lock_nodes");
        assert_eq!(invalid_setting(Settings { lock_nodes: 0, ..valid.clone() }), "lock_nodes");
        assert_eq!(invalid_setting(Settings { ttl: VirtualDuration::millis(2), ..valid.clone() }), "ttl");
        let work_time = valid.ttl;
        assert_eq!(invalid_setting(Settings { work_time, ..valid.clone() }), "work_time");
        assert_eq!(
            invalid_setting(Settings { retry_delay: VirtualDuration::ZERO, ..valid.clone() }),
            "retry_delay"
        );
        assert_eq!(invalid_setting(Settings { method: LockAlgorithm::Redlock, ..valid }), "resource");
    }
}
