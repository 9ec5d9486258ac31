//! Bugs that can be injected into Raft, most of them from real implementations. Each breaks one rule. All are
//! off by default.
//!
//! Each bug is injected next to the rule that it breaks. "Dissertation" is Ongaro 2014.
//!
//! Most of the bugs violate safety. The last three violate only liveness, so they can delay or block
//! operations but do not make the history non-linearizable.
//!
//! Serving reads before the log has been replayed is not listed, because this implementation applies entries
//! in the same step in which it learns that they are committed. The remaining case, a leader that does not
//! yet know the commit index, is `raft-readindex-without-noop`. Revocation of a lock's lease by a deposed
//! leader is not listed either, because that is a bug in the lock service, not in Raft.

use crate::common::injected_bugs;

injected_bugs! {
    VoteNotPersisted: "raft-vote-not-persisted",
        "tikv#1610, sofa-jraft#96; Raft §5.2",
        "A node does not persist its vote, so it can vote again in the same term after a restart.";
    VoteWrittenApart: "raft-vote-written-apart",
        "hashicorp/raft#661; Raft Figure 2",
        "The term and the vote are persisted separately, and the vote is granted as soon as the first write is durable.";
    OwnVoteNotPersisted: "raft-own-vote-not-persisted",
        "nebula#3415; Raft §5.2",
        "A candidate does not persist its vote for itself.";
    TermNotPersisted: "raft-term-not-persisted",
        "ongardie/raft.tla PR#5",
        "After a restart, a node uses the term of its last log entry as its current term.";
    VoteClearedOnStepdown: "raft-vote-cleared-on-stepdown",
        "microsoft/CCF#8094, akka-raft#56",
        "A node clears its vote when it steps down within the same term or rejects an AppendEntries request.";
    DuplicateVoteCounted: "raft-duplicate-vote-counted",
        "xraft#27, akka-raft#45",
        "A candidate counts vote messages instead of distinct voters, so a duplicated vote counts twice.";
    StaleVoteCounted: "raft-stale-vote-counted",
        "little-raft#44, eatonphil/raft-rs#3",
        "A vote from an earlier term is counted in the current election.";
    NoUptodateCheck: "raft-no-uptodate-check",
        "simpleRaft#10; Raft §5.4.1",
        "A node grants its vote without checking that the candidate's log is up to date.";
    UptodateIndexOnly: "raft-uptodate-index-only",
        "noraft#22; Raft §5.4.1",
        "A voter compares logs by length only and ignores the term of the last entry.";
    CommitOldTerm: "raft-commit-old-term",
        "logcabin#44, async-raft#108, canonical/raft#220; Raft §5.4.2, Figure 8",
        "A leader commits entries from earlier terms by counting replicas.";
    MatchIndexKept: "raft-match-index-kept",
        "atomix/copycat#29; Raft Figure 2",
        "A re-elected leader keeps the match indices from its previous term instead of resetting them.";
    HalfIsMajority: "raft-half-is-majority",
        "RedisLabs/raft#34 (for reads), ai-memory-mcp#1888; Raft §5.2",
        "With an even number of voters, half of them (such as two of four) count as a majority.";
    TruncateOnAnyAppend: "raft-truncate-on-any-append",
        "hashicorp/raft#113, old-raft-rs#113; Raft §5.3",
        "A follower truncates its log after the previous index of every AppendEntries request, even if there is no conflict.";
    KeepConflictingTail: "raft-keep-conflicting-tail",
        "mofa#1151; Raft §5.3",
        "A follower overwrites a conflicting entry but keeps the entries that follow it.";
    CommitBeyondVerifiedPrefix: "raft-commit-beyond-verified-prefix",
        "atomix/copycat#265, scylla#9965, scylla#10578; Raft Figure 2",
        "A follower advances its commit index over entries that it has not matched against the leader's log.";
    AckOwnLastIndex: "raft-ack-own-last-index",
        "RATIS-2605, RavenDB#9325; Raft Figure 2",
        "A follower acknowledges its entire log instead of only the prefix that matches the leader's.";
    AckBeforeFsync: "raft-ack-before-fsync",
        "Jepsen NATS 2.12.1, etcd#14143; Raft Figure 2",
        "A follower acknowledges entries before syncing them to disk.";
    ApplyOnAppend: "raft-apply-on-append",
        "Jepsen MongoDB 2.6.7, VoltDB 6.3; Raft §5.3",
        "Entries are applied and acknowledged before they are committed.";
    OldWaiterAckedInNewTerm: "raft-old-waiter-acked-in-new-term",
        "MongoDB SERVER-27053, redpanda#3003",
        "A write pending from an earlier term is acknowledged when a different entry commits at its index.";
    ReadLeaderMemory: "raft-read-leader-memory",
        "etcd#741, consul#54, d-engine#381; Raft §8",
        "The leader serves reads from local state without confirming that it is still the leader.";
    ReadIndexWithoutNoop: "raft-readindex-without-noop",
        "etcd#7331, tikv#6340, redisraft#19; Ongaro's dissertation §6.4",
        "A new leader serves reads before it has committed an entry in its own term.";
    ReadIndexReusedContext: "raft-readindex-reused-context",
        "etcd#20418, etcd-io/raft#397, antfly#599; dissertation §6.4",
        "A read is confirmed by a heartbeat round that started before the read arrived.";
    StaleReplyCounts: "raft-stale-reply-counts",
        "Found in Anachron's own implementation; dissertation §6.4",
        "A leader counts the rejection of a message from one of its earlier terms as an acknowledgement of \
         a current heartbeat round.";
    FollowerReadNoApplyWait: "raft-follower-read-no-apply-wait",
        "sofa-jraft#364 (related); dissertation §6.4",
        "A follower serves a read before it has applied the log up to the read index.";
    LeaseNoDriftBound: "raft-lease-no-drift-bound",
        "tikv#964, etcd#6005, Paxos Made Live; dissertation §6.4.1",
        "A lease lasts for the full election timeout, with no margin for clock drift.";
    LeaseWallClock: "raft-lease-wall-clock",
        "d-engine#390, sofa-jraft#24; dissertation §6.4.1",
        "A lease is measured with the wall clock, which can jump backwards.";
    LeaseFromAckTime: "raft-lease-from-ack-time",
        "yugabyte#16 (describes the correct behaviour); dissertation §6.4.1",
        "A lease is measured from when the acknowledgements arrive instead of when the heartbeat was sent.";
    LeaseUntilStepDown: "raft-lease-until-step-down",
        "sofa-jraft#34, etcd-io/raft#166; dissertation §6.4.1",
        "A lease remains valid until the periodic quorum check makes the leader step down.";
    VoteAgainstLease: "raft-vote-against-lease",
        "sofa-jraft#25, Paxos Made Live §5.2; dissertation §4.2.3, §6.4.1",
        "A node grants a vote although it has just heard from the leader, which undermines that leader's lease.";
    LeaseSurvivesTransfer: "raft-lease-survives-transfer",
        "tikv#1593, raft-rs#234, openraft#1747; dissertation §6.4.1",
        "A leader keeps using its lease after it has sent TimeoutNow to transfer leadership.";
    RestartedVoterIgnoresLease: "raft-restarted-voter-ignores-lease",
        "nebula#5352; dissertation §6.4.1",
        "A node votes immediately after a restart, although a lease that it acknowledged before the crash may still be valid.";
    ConfChangeBeforeNoop: "raft-conf-change-before-noop",
        "Ongaro on raft-dev, 2015 (via sorock#60), braft#182; dissertation §4.1",
        "A leader starts a membership change before it has committed an entry in its own term.";
    TwoChangesInFlight: "raft-two-changes-in-flight",
        "valkey#3926; dissertation §4.1",
        "A second membership change starts before the first is committed.";
    RemovalNotPending: "raft-removal-not-pending",
        "dissertation §4.1: only one change at a time, including removals",
        "A membership change can start while a removal is still uncommitted.";
    JointNewMajorityOnly: "raft-joint-new-majority-only",
        "async-raft#62, camunda#60086; Raft §6",
        "During joint consensus, only a majority of the new configuration is required.";
    TruncatedConfigurationStays: "raft-truncated-configuration-stays",
        "canonical/raft#250, camunda#57393, nats-server#8332; dissertation §4.1",
        "A configuration remains in effect after its entry has been truncated from the log.";
    ConfAtApplyUnguarded: "raft-conf-at-apply-unguarded",
        "etcd#7280, etcd#12133, etcd#7625, tikv#1573; dissertation §4.1",
        "A configuration takes effect only when it is applied, and a node may start an election before applying it.";
    LearnerInQuorum: "raft-learner-in-quorum",
        "NuRaft#92; dissertation §4.2.1",
        "Learners count towards the majority that commits an entry.";
    LearnerConfirmsReads: "raft-learner-confirms-reads",
        "NuRaft#92 (for commits); dissertation §4.2.1, §6.4",
        "Learners count towards the majority that confirms leadership for a read.";
    OldSnapshotTruncates: "raft-old-snapshot-truncates",
        "camunda#6092, etcd#1837; Raft §7, Figure 13",
        "A follower replaces its log with a snapshot that is older than the log.";
    SnapshotWithoutSessions: "raft-snapshot-without-sessions",
        "redisraft#568 (feature), atomix#1101; dissertation §6.3",
        "Snapshots omit client sessions, so a retry is executed again after a snapshot is restored.";
    AppliedIndexNotAtomic: "raft-applied-index-not-atomic",
        "etcd 3.5 post-mortem: etcd#13766, etcd#13967; dissertation §5.1",
        "A snapshot's state and its applied index are not written atomically, so a crash between the two \
         writes causes entries to be applied twice.";
    NoDedup: "smr-no-dedup",
        "khepri#250, old-raft-rs#106; Raft §8",
        "Requests are not deduplicated, so a retry is executed again.";
    UnknownReportedAsFail: "smr-unknown-reported-as-fail",
        "redisraft#23, Jepsen Aerospike 3.99, hashicorp/raft#561",
        "A deposed leader reports pending requests as failed, although their entries may still be committed.";
    NoNoOp: "raft-no-no-op",
        "redisraft#22, dledger#305, PikaLabs/floyd#17; Raft §8",
        "A new leader does not append a no-op entry, so reads block until a client writes.";
    NoPreVoteNoCheckQuorum: "raft-no-prevote-no-checkquorum",
        "Cloudflare 2020, Howard and Abraham 2020; dissertation §9.6, §6.2",
        "PreVote and CheckQuorum are disabled regardless of the options, so a partially connected node \
         deposes one leader after another. Leader stickiness remains enabled for lease reads.";
    FollowerLeaseDeadlock: "raft-follower-lease-deadlock",
        "openraft#2080, OmniPaxos; dissertation §6.2",
        "Followers ignore candidates while they hear from the leader, but a leader that has lost its \
         majority never steps down.";
}
