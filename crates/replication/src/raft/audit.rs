//! The state that a Raft node exposes to the invariant monitor: its log, voters, replication progress and
//! lease, and the claims that its messages make.

use anachron_node::{AuditedLog, Claim, LogOutline, Voters};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::config::Reads;
use super::log::{Command, Index};
use super::membership::Configuration;
use super::messages::Message;
use super::{Raft, Role};
use crate::common::digest;

impl Message {
    /// Reports the candidacy or vote that this message represents.
    #[inline]
    pub(super) fn claims(&self, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        match self {
            Self::RequestVote(candidate) | Self::RequestVoteInTransfer(candidate) => {
                claim(Claim::Stands { term: candidate.term.0 });
            }
            Self::Vote { term, granted: true } => claim(Claim::Votes { term: term.0, candidate: to }),
            _ => {}
        }
    }
}

impl Configuration {
    /// Returns the voter sets that must each reach a majority.
    fn voter_sets(&self) -> Voters {
        let sets = [self.voters(), self.outgoing()];
        sets.into_iter().filter(|voters| !voters.is_empty()).map(<[NodeId]>::to_vec).collect()
    }
}

impl AuditedLog for Raft {
    fn base(&self) -> u64 {
        self.log.base().0
    }

    fn last(&self) -> u64 {
        self.log.last_index().0
    }

    fn term(&self, index: u64) -> u64 {
        self.log.term_at(Index(index)).map_or(0, |term| term.0)
    }

    fn digest(&self, index: u64) -> u64 {
        self.log.get(Index(index)).map_or(0, |entry| digest(&entry.command))
    }

    fn durable(&self) -> u64 {
        self.log.durable().0
    }

    fn committed(&self) -> u64 {
        self.commit_index.0
    }

    fn voters(&self, index: u64) -> Option<Voters> {
        if index == self.log.base().0 {
            return Some(self.configurations.at(Index(index)).voter_sets());
        }
        match &self.log.get(Index(index))?.command {
            Command::Configuration(configuration) => Some(configuration.voter_sets()),
            _ => None,
        }
    }

    fn voters_in_force(&self) -> Voters {
        self.configuration().voter_sets()
    }

    fn matched(&self, node: NodeId) -> Option<u64> {
        let Role::Leader(leader_state) = &self.role else { return None };
        leader_state.progress.get(node.index()).map(|progress| progress.match_index.0)
    }

    fn all_matched(&self, indices: &mut Vec<u64>) {
        indices.clear();
        if let Role::Leader(leader_state) = &self.role {
            indices.extend(leader_state.progress.iter().map(|progress| progress.match_index.0));
        }
    }

    #[inline]
    fn outline(&self) -> LogOutline {
        LogOutline {
            base: self.log.base().0,
            last: self.log.last_index().0,
            last_term: self.log.last_term().0,
            durable: self.log.durable().0,
            committed: self.commit_index.0,
            matched: if let Role::Leader(leader_state) = &self.role { leader_state.match_version } else { 0 },
        }
    }

    fn reads_alone(&self, now: VirtualTime, wall_clock: i64) -> bool {
        self.config.effective_reads() == Reads::Lease && self.would_read_by_lease(now, wall_clock)
    }
}
