//! The reasons for which a node refuses its vote.

use anachron_node::StepFact;

#[derive(Clone, Copy)]
pub(crate) enum VoteRefusal {
    Outdated,
    AlreadyVoted,
    NewerLog,
    IsLeader,
    LiveLeader,
    /// The node knows of no leader, but its last contact with one, or its restart, is too recent.
    RecentContact,
}

impl VoteRefusal {
    /// Returns the refusal of a node that protects a leader.
    pub(crate) fn for_leader(is_leader: bool, knows_leader: bool) -> Self {
        match (is_leader, knows_leader) {
            (true, _) => Self::IsLeader,
            (false, true) => Self::LiveLeader,
            (false, false) => Self::RecentContact,
        }
    }

    pub(crate) fn fact(self) -> StepFact {
        let reason = match self {
            Self::Outdated => "the request is outdated",
            Self::AlreadyVoted => "it has already voted in this election",
            Self::NewerLog => "its log is newer",
            Self::LiveLeader => "it still has a leader",
            Self::IsLeader => "it is the leader",
            Self::RecentContact => "a leader may have contacted it recently",
        };
        StepFact::VoteRefused(reason.to_owned())
    }
}
