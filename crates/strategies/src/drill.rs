//! Short tests that a feature of a strategy does its job.
//!
//! Under random faults, a command that has no effect or a request that stalls always has an excuse. A drill leaves none: it runs on a
//! new cluster with the options that a seed has drawn, a fast network, and no faults but its own.

use anachron_vocabulary::{NodeId, OperatorCommand, VirtualDuration};

/// A sequence of actions, which take almost no time, and checks, which take one period each. All operations use one register.
///
/// ```
/// use anachron_strategies::description::Drill;
/// use anachron_vocabulary::{NodeId, VirtualDuration};
///
/// let standby = NodeId(1);
/// let failover = Drill::new(VirtualDuration::secs(1)).promote(standby).expect_leader(standby).expect_write(standby, 1);
/// ```
#[derive(Clone, Debug)]
#[must_use]
#[allow(missing_docs)] // the names document the fields
pub struct Drill {
    pub period: VirtualDuration,
    pub steps: Vec<DrillStep>,
}

/// A step of a drill. The methods of [`Drill`] describe each kind.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum DrillStep {
    Isolate(NodeId),
    StallDisk(NodeId),
    Heal,
    Restart(NodeId),
    Promote(NodeId),
    Command(OperatorCommand),
    Submit(NodeId, i64),
    /// Loses half of the messages between nodes, until the drill heals.
    LoseMessages,
    /// Sends a write to each node once, and also a read if `reads` is set.
    AskEveryNode {
        reads: bool,
    },
    Wait,
    ExpectWrite(NodeId, i64),
    ExpectRead(NodeId, Option<i64>),
    ExpectResponse,
    /// Like `ExpectResponse`, unless a node has changed its role or its term since the first request.
    ExpectResponseOrNewRole,
    ExpectLeader(NodeId),
    ExpectVoters(Vec<NodeId>),
}

impl DrillStep {
    /// Returns whether the step takes almost no time and checks nothing.
    pub fn is_action(&self) -> bool {
        use DrillStep::{
            ExpectLeader, ExpectRead, ExpectResponse, ExpectResponseOrNewRole, ExpectVoters, ExpectWrite,
            Wait,
        };
        !matches!(
            self,
            Wait | ExpectWrite(..)
                | ExpectRead(..)
                | ExpectResponse
                | ExpectResponseOrNewRole
                | ExpectLeader(_)
                | ExpectVoters(_)
        )
    }
}

impl Drill {
    /// Starts a drill. A correct cluster must be able to start, and to pass any one check, within `period`. A drill whose
    /// period exceeds 30 seconds does not run.
    pub fn new(period: VirtualDuration) -> Self {
        Self { period, steps: Vec::new() }
    }

    fn then(mut self, step: DrillStep) -> Self {
        self.steps.push(step);
        self
    }

    /// Cuts the links between a node and the others. Clients can still reach it.
    pub fn isolate(self, node: NodeId) -> Self {
        self.then(DrillStep::Isolate(node))
    }

    /// Keeps the syncs that a node starts from finishing, so that a restart loses its latest records.
    pub fn stall_disk(self, node: NodeId) -> Self {
        self.then(DrillStep::StallDisk(node))
    }

    /// Restores all links and disks.
    pub fn heal(self) -> Self {
        self.then(DrillStep::Heal)
    }

    /// Crashes a node, and restarts it at once.
    pub fn restart(self, node: NodeId) -> Self {
        self.then(DrillStep::Restart(node))
    }

    /// Tells a node to become the leader.
    pub fn promote(self, node: NodeId) -> Self {
        self.then(DrillStep::Promote(node))
    }

    /// Gives a command to every node, so that it reaches the leader.
    pub fn command(self, command: OperatorCommand) -> Self {
        self.then(DrillStep::Command(command))
    }

    /// Sends a write to a node once, without waiting for its response.
    pub fn submit(self, node: NodeId, value: i64) -> Self {
        self.then(DrillStep::Submit(node, value))
    }

    /// Lets one period pass.
    pub fn wait(self) -> Self {
        self.then(DrillStep::Wait)
    }

    /// Checks that a write succeeds. Its client starts at `node`, follows redirects and retries after a refusal.
    pub fn expect_write(self, node: NodeId, value: i64) -> Self {
        self.then(DrillStep::ExpectWrite(node, value))
    }

    /// Checks likewise that a read succeeds and, if a value is given, returns it.
    pub fn expect_read(self, node: NodeId, value: Option<i64>) -> Self {
        self.then(DrillStep::ExpectRead(node, value))
    }

    /// Checks that each submitted write gets some response, even a refusal.
    pub fn expect_response(self) -> Self {
        self.then(DrillStep::ExpectResponse)
    }

    /// Checks that a node leads at the end of the period.
    pub fn expect_leader(self, node: NodeId) -> Self {
        self.then(DrillStep::ExpectLeader(node))
    }

    /// Checks that one of these nodes leads at the end of the period, and that its `audited_log` has exactly these voters.
    pub fn expect_voters(self, voters: &[NodeId]) -> Self {
        self.then(DrillStep::ExpectVoters(voters.to_vec()))
    }
}
