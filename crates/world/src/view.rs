//! One effect of a fault, independent of how [`Fault`] stores it.

use anachron_vocabulary::{ClientId, Endpoint, NodeId};

use crate::{Fault, FaultDetails};

/// An item of [`Fault::views`].
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum FaultView<'a> {
    /// See [`Fault::kill`].
    Kill(NodeId),
    /// See [`Fault::pause`].
    PauseClient(&'a ClientId),
    /// A fault that does what its variant says.
    Plain(&'a Fault),
}

impl<'a> FaultView<'a> {
    /// Returns a fault that has only this effect.
    pub fn to_fault(self) -> Fault {
        match self {
            Self::Kill(node) => Fault::kill(node),
            Self::PauseClient(client) => Fault::pause(Endpoint::Client(*client)),
            Self::Plain(fault) => fault.clone(),
        }
    }

    /// Like [`Fault::details`].
    pub fn details(self) -> Option<FaultDetails<'a>> {
        match self {
            Self::Kill(_) => Some(FaultDetails { kind: "kill", fields: Vec::new(), shown: "killed".into() }),
            Self::PauseClient(_) => {
                Some(FaultDetails { kind: "pause", fields: Vec::new(), shown: "paused".into() })
            }
            Self::Plain(fault) => fault.plain_details(),
        }
    }

    /// Returns the name in [`FAULTS`](crate::FAULTS), or `None` for a fault that only wraps others.
    pub fn name(self) -> Option<&'static str> {
        self.details().map(|details| details.kind)
    }

    /// Like [`Fault::endpoints`].
    pub fn endpoints(self) -> Vec<Endpoint> {
        match self {
            Self::Kill(node) => vec![Endpoint::Node(node)],
            Self::PauseClient(client) => vec![Endpoint::Client(*client)],
            Self::Plain(fault) => fault.endpoints(),
        }
    }

    /// Returns the node that goes down as soon as the fault starts.
    pub fn downed_node(self) -> Option<NodeId> {
        match self {
            Self::Kill(node) | Self::Plain(&Fault::Crash { node, .. }) => Some(node),
            Self::PauseClient(_) | Self::Plain(_) => None,
        }
    }

    /// Returns the node that may go down during the fault.
    pub fn crash_target(self) -> Option<NodeId> {
        match self {
            Self::Plain(
                Fault::CrashWriting { node, .. }
                | Fault::CrashSyncing { node, .. }
                | Fault::DiskFull { node }
                | Fault::FailingWrite { node },
            ) => Some(*node),
            _ => self.downed_node(),
        }
    }
}

impl Fault {
    /// Returns whether any effect that the fault may have, under any leader or trigger, satisfies `is_match`.
    #[doc(hidden)]
    pub fn any_view(&self, is_match: &dyn Fn(FaultView<'_>) -> bool) -> bool {
        self.views().any(|view| match view {
            FaultView::Plain(Self::AtLeader(faults)) => faults.iter().any(|fault| fault.any_view(is_match)),
            FaultView::Plain(Self::AtRandom { fault, .. } | Self::Acknowledged { fault, .. }) => {
                fault.any_view(is_match)
            }
            _ => is_match(view),
        })
    }
}
