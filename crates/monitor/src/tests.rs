//! Tests each invariant with a minimal violation and with a similar correct run.

use anachron_node::{AuditedLog, Voters};
use anachron_vocabulary::{ClientId, Key};

use super::*;

const AT: VirtualTime = VirtualTime(1_000_000);

fn observe(monitor: &mut InvariantMonitor, kind: EventKind) {
    monitor.observe(Event { time: AT, step: 1, what: kind });
}

fn monitor_events(events: Vec<EventKind>) -> InvariantMonitor {
    let mut monitor = InvariantMonitor::default();
    for kind in events {
        observe(&mut monitor, kind);
    }
    monitor
}

fn role_event(node: u16, role: &'static str, term: u64, commit: u64) -> EventKind {
    EventKind::Role { node: NodeId(node), role, term, commit, leads: role == "leader" }
}

/// Returns the names of the invariants that these claims violate. Each claim is paired with its sender.
fn check_claims(claims: &[(u16, Claim)]) -> Vec<&'static str> {
    let mut monitor = InvariantMonitor::default();
    for &(node, claim) in claims {
        monitor.hear(AT, NodeId(node), claim);
    }
    violated(monitor)
}

fn violated(monitor: InvariantMonitor) -> Vec<&'static str> {
    monitor.into_violations(true).iter().map(|violation| violation.invariant).collect()
}

/// A mock log.
#[derive(Clone, Default)]
struct Log {
    base: u64,
    terms: Vec<u64>,
    /// The digest that is reported for each entry. All entries share it.
    digest: u64,
    durable: u64,
    committed: u64,
    matched: Vec<u64>,
    /// The index and voters of a configuration entry.
    configuration_entry: Option<(u64, Voters)>,
    holds_lease: bool,
}

fn voters(ids: &[u16]) -> Voters {
    vec![ids.iter().copied().map(NodeId).collect()]
}

impl AuditedLog for Log {
    fn base(&self) -> u64 {
        self.base
    }

    fn last(&self) -> u64 {
        self.terms.len() as u64
    }

    fn term(&self, index: u64) -> u64 {
        index.checked_sub(1).map_or(0, |offset| self.terms[usize::try_from(offset).expect("a small index")])
    }

    fn digest(&self, _: u64) -> u64 {
        self.digest
    }

    fn durable(&self) -> u64 {
        self.durable
    }

    fn committed(&self) -> u64 {
        self.committed
    }

    fn voters(&self, index: u64) -> Option<Voters> {
        match &self.configuration_entry {
            Some((change_index, voters)) if *change_index == index => Some(voters.clone()),
            _ => (index == self.base).then(|| voters(&[0, 1, 2])),
        }
    }

    fn voters_in_force(&self) -> Voters {
        self.configuration_entry.as_ref().map_or_else(|| voters(&[0, 1, 2]), |(_, voters)| voters.clone())
    }

    fn matched(&self, node: NodeId) -> Option<u64> {
        self.matched.get(node.index()).copied()
    }

    fn reads_alone(&self, _: VirtualTime, _: i64) -> bool {
        self.holds_lease
    }
}

fn audit_log(monitor: &mut InvariantMonitor, node: u16, term: u64, log: &Log) {
    let (node, clock) = (NodeId(node), AT);
    let outline = log.outline();
    monitor.audit(&Audit { time: AT, node, clock, wall_clock: 0, term, is_durable: false, outline, log });
}

#[test]
fn invariants_have_a_unique_name_a_statement_and_a_source() {
    let all: Vec<&Invariant> = INVARIANTS.iter().copied().flatten().collect();
    let mut names: Vec<&str> = all.iter().map(|invariant| invariant.name).collect();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), all.len());
    assert!(all.iter().all(|invariant| invariant.says.ends_with('.') && !invariant.source.is_empty()));
}

#[test]
fn detects_two_leaders_in_one_term() {
    let violations = |second_term| {
        monitor_events(vec![role_event(0, "leader", 3, 0), role_event(1, "leader", second_term, 0)]).broken
    };
    assert!(violations(4).is_empty());
    assert_eq!(
        violations(3),
        ["Invariant violated at 1 ms: n1 and n2 both became leader in term 3 (Election Safety)"]
    );
    assert!(
        monitor_events(vec![role_event(0, "follower", 3, 0), role_event(1, "follower", 3, 0)])
            .broken
            .is_empty()
    );
}

#[test]
fn commit_index_may_decrease_only_after_crash() {
    let crash = EventKind::Crashed { node: NodeId(0), lost_records: 0 };
    let restarted =
        monitor_events(vec![role_event(0, "follower", 1, 5), crash, role_event(0, "follower", 1, 0)]);
    assert!(restarted.went_back.is_empty());
    let regressed = monitor_events(vec![role_event(0, "follower", 1, 5), role_event(0, "follower", 1, 4)]);
    assert_eq!((regressed.went_back.len(), regressed.broken.len()), (1, 0));
    assert_eq!(
        (regressed.clone().into_violations(true).len(), regressed.into_violations(false).len()),
        (1, 0)
    );
}

#[test]
fn detects_divergent_updates() {
    let violations = |digests: [u64; 2]| {
        let applied = |node, digest| EventKind::Applied { node: NodeId(node), changes: 3, digest };
        monitor_events(vec![applied(0, digests[0]), applied(1, digests[1])]).broken.len()
    };
    assert_eq!((violations([7, 7]), violations([7, 8])), (0, 1));
}

#[test]
fn repeated_violation_is_reported_once_with_count() {
    let event = || EventKind::Broken {
        node: NodeId(0),
        invariant: "Election Safety",
        text: "sees a second leader, n2".to_owned(),
        location: None,
    };
    let violations = monitor_events(vec![event(), event(), event()]).into_violations(false);
    let messages: Vec<String> = violations.iter().map(ToString::to_string).collect();
    assert_eq!(
        messages,
        ["Invariant violated at 1 ms: n1 sees a second leader, n2 (Election Safety, 3 violations)"]
    );
}

#[test]
fn detects_second_vote_in_term() {
    let votes = |term, candidate| Claim::Votes { term, candidate: NodeId(candidate) };
    let candidacy = Claim::Stands { term: 2 };
    assert!(check_claims(&[(0, votes(1, 1)), (0, votes(1, 1)), (0, votes(2, 2)), (1, candidacy)]).is_empty());
    assert_eq!(check_claims(&[(0, votes(1, 1)), (0, votes(1, 2))]), ["One vote a term"]);
    assert_eq!(check_claims(&[(0, candidacy), (0, votes(2, 1))]), ["One vote a term"], "its own vote counts");
}

#[test]
fn detects_ballot_violations() {
    let ballot = |round| (round, NodeId(0));
    let promises = |round| Claim::Promises { ballot: ballot(round) };
    let accepts = |round| Claim::Accepts { ballot: ballot(round), place: 1 };
    let proposes = |round, value| Claim::Proposes { ballot: ballot(round), place: 1, value, acceptors: 4 };
    let chosen = |value| Claim::Chosen { place: 1, value, acceptors: 4 };
    assert!(check_claims(&[(1, promises(1)), (1, accepts(1)), (1, promises(3))]).is_empty());
    assert_eq!(check_claims(&[(1, accepts(3)), (1, promises(2))]), ["Ballots only rise"]);
    assert_eq!(check_claims(&[(0, proposes(1, 7)), (0, proposes(1, 8))]), ["One value a ballot"]);
    // Without claims of votes, decisions need only agree.
    assert!(check_claims(&[(0, chosen(7)), (1, chosen(7))]).is_empty());
    assert_eq!(check_claims(&[(0, chosen(7)), (1, chosen(8))]), ["One value a place"]);
    let quorum = [(0, proposes(1, 7)), (1, accepts(1)), (2, accepts(1)), (0, chosen(7))];
    assert!(check_claims(&quorum).is_empty());
    assert_eq!(check_claims(&[&quorum[..], &[(3, chosen(8))]].concat()), ["One value a place"]);
    assert_eq!(
        check_claims(&[quorum[0], quorum[1], quorum[3]]),
        ["One ballot a quorum"],
        "two of four is not a majority"
    );
    let two_ballots = [(0, proposes(1, 7)), (1, accepts(1)), (2, proposes(2, 7)), (3, accepts(2))];
    assert_eq!(check_claims(&[&two_ballots[..], &[(2, chosen(7))]].concat()), ["One ballot a quorum"]);
    let counts =
        |round, acceptor| Claim::Counts { ballot: ballot(round), place: 1, acceptor: NodeId(acceptor) };
    assert!(check_claims(&[&two_ballots[..], &[(2, counts(2, 3))]].concat()).is_empty());
    assert_eq!(check_claims(&[&two_ballots[..], &[(2, counts(2, 1))]].concat()), ["One ballot a quorum"]);
}

#[test]
fn leader_needs_majority() {
    let violations = |votes: &[u16]| {
        let (mut monitor, _) = synced_cluster();
        for &voter in votes {
            monitor.hear(AT, NodeId(voter), Claim::Votes { term: 4, candidate: NodeId(0) });
        }
        monitor.hear(AT, NodeId(0), Claim::Stands { term: 4 });
        observe(&mut monitor, role_event(0, "leader", 4, 0));
        violated(monitor)
    };
    assert!(violations(&[1]).is_empty());
    assert_eq!(violations(&[]), ["Elected by a majority"]);
    assert_eq!(violations(&[3, 4]), ["Elected by a majority"], "these nodes are not voters");

    let ballot = (3, NodeId(0));
    let proposes = Claim::Proposes { ballot, place: 1, value: 7, acceptors: 4 };
    let promises = Claim::Promises { ballot };
    assert!(check_claims(&[(1, promises), (2, promises), (0, proposes)]).is_empty());
    assert_eq!(check_claims(&[(1, promises), (1, promises), (0, proposes)]), ["Elected by a majority"]);
}

#[test]
fn later_ballot_must_propose_chosen_value() {
    let ballot = |round| (round, NodeId(0));
    let proposes = |round, value| Claim::Proposes { ballot: ballot(round), place: 1, value, acceptors: 3 };
    let accepts = Claim::Accepts { ballot: ballot(1), place: 1 };
    let accepted_by_all = [(0, proposes(1, 7)), (1, accepts), (2, accepts)];
    assert!(check_claims(&[&accepted_by_all[..], &[(0, proposes(2, 7))]].concat()).is_empty());
    assert!(
        check_claims(&[&accepted_by_all[..2], &[(0, proposes(2, 8))]].concat()).is_empty(),
        "the proposer's own acceptance may be lost"
    );
    assert_eq!(
        check_claims(&[&accepted_by_all[..], &[(0, proposes(2, 8))]].concat()),
        ["What is chosen is proposed again"]
    );
}

#[test]
fn commit_needs_majority_in_one_view() {
    let holds = |up_to| Claim::Holds { term: 3, up_to };
    let commits = Claim::Commits { term: 3, up_to: 4, holders: 3 };
    assert!(check_claims(&[(1, holds(4)), (0, commits)]).is_empty());
    assert_eq!(check_claims(&[(1, holds(3)), (0, commits)]), ["Committed means held by enough"]);
    let earlier_view_ack = Claim::Holds { term: 2, up_to: 4 };
    assert!(
        check_claims(&[(1, earlier_view_ack), (0, commits)]).is_empty(),
        "acknowledgements from an earlier view count"
    );
    let (split_acks, commits_of_five) =
        ([(1, earlier_view_ack), (2, holds(4))], Claim::Commits { term: 3, up_to: 4, holders: 5 });
    assert_eq!(
        check_claims(&[&split_acks[..], &[(0, commits_of_five)]].concat()),
        ["Committed means held by enough"],
        "acknowledgements from different views do not add up"
    );
}

#[test]
fn detects_shared_fencing_token() {
    let locks = |token, client| Claim::Locks { lock: Key(0), token, client: ClientId(client) };
    assert!(check_claims(&[(4, locks(1, 0)), (4, locks(1, 0)), (5, locks(2, 1))]).is_empty());
    assert_eq!(check_claims(&[(4, locks(1, 0)), (5, locks(1, 1))]), ["One holder a token"]);
}

/// Sets up a leader of term 2 and two followers, all with the same two entries. Returns the monitor and the
/// leader's log.
fn synced_cluster() -> (InvariantMonitor, Log) {
    let log = Log { terms: vec![1, 2], durable: 2, ..Log::default() };
    let mut monitor = InvariantMonitor::default();
    (0..3).for_each(|node| audit_log(&mut monitor, node, 2, &log));
    observe(&mut monitor, role_event(0, "leader", 2, 0));
    (monitor, Log { matched: vec![0, 2, 0], ..log })
}

#[test]
fn allows_commit_durable_on_majority() {
    let (mut monitor, leader) = synced_cluster();
    audit_log(&mut monitor, 0, 2, &Log { committed: 2, ..leader });
    assert!(violated(monitor).is_empty());
}

#[test]
fn detects_commit_durable_on_minority() {
    let (mut monitor, mut leader) = synced_cluster();
    leader.terms.push(2);
    (leader.durable, leader.committed) = (3, 3);
    audit_log(&mut monitor, 0, 2, &leader);
    assert_eq!(violated(monitor), ["Committed means on enough disks"]);
}

#[test]
fn allows_commit_in_same_step_as_membership_change() {
    let (mut monitor, mut leader) = synced_cluster();
    leader.terms.push(2);
    leader.committed = 2;
    leader.configuration_entry = Some((3, voters(&[0, 3, 4])));
    audit_log(&mut monitor, 0, 2, &leader);
    assert!(violated(monitor).is_empty(), "the committed entry is durable on the old configuration");
}

#[test]
fn follower_must_store_matched_entries_within_term() {
    let truncated = Log { terms: vec![1], durable: 1, ..Log::default() };
    for (term, expected) in [(2, vec!["Match index is held"]), (3, vec![])] {
        let (mut monitor, leader) = synced_cluster();
        audit_log(&mut monitor, 0, 2, &leader);
        audit_log(&mut monitor, 1, term, &truncated);
        assert_eq!(violated(monitor), expected, "a follower of term {term}");
    }
    let (mut monitor, mut leader) = synced_cluster();
    leader.terms.push(2);
    leader.matched[2] = 3;
    audit_log(&mut monitor, 0, 2, &leader);
    assert_eq!(violated(monitor), ["Match index is held"]);
}

#[test]
fn detects_log_matching_violation() {
    let violations = |second: Log| {
        let mut monitor = InvariantMonitor::default();
        audit_log(&mut monitor, 0, 3, &Log { terms: vec![1, 3], ..Log::default() });
        audit_log(&mut monitor, 1, 3, &second);
        violated(monitor)
    };
    assert!(violations(Log { terms: vec![1, 2], ..Log::default() }).is_empty());
    assert_eq!(violations(Log { terms: vec![2, 3], ..Log::default() }), ["Log Matching"]);
    assert_eq!(violations(Log { terms: vec![1, 3], digest: 9, ..Log::default() }), ["Log Matching"]);
}

#[test]
fn detects_leader_missing_committed_entry() {
    let (mut monitor, leader) = synced_cluster();
    audit_log(&mut monitor, 0, 2, &Log { committed: 2, ..leader });
    observe(&mut monitor, role_event(2, "leader", 4, 0));
    assert!(monitor.clone().into_violations(true).is_empty());
    audit_log(&mut monitor, 1, 5, &Log { terms: vec![1], durable: 1, ..Log::default() });
    observe(&mut monitor, role_event(1, "leader", 5, 0));
    assert!(violated(monitor).contains(&"Leader Completeness"));
}

#[test]
fn detects_membership_change_violations() {
    let violations = |committed, in_use: Option<&[u16]>| {
        let (mut monitor, mut leader) = synced_cluster();
        leader.terms.push(2);
        leader.committed = committed;
        leader.configuration_entry = Some((3, voters(&[0, 1])));
        audit_log(&mut monitor, 0, 2, &leader);
        if let Some(in_use) = in_use {
            leader.terms.pop();
            leader.configuration_entry = Some((9, voters(in_use)));
            audit_log(&mut monitor, 0, 2, &leader);
        }
        violated(monitor)
    };
    assert!(violations(2, None).is_empty());
    assert_eq!(
        violations(1, None),
        ["One configuration change at a time"],
        "no entry of its term is committed"
    );
    assert!(violations(2, Some(&[0, 1, 2])).is_empty(), "the entry was truncated");
    assert_eq!(violations(2, Some(&[0, 1])), ["The latest configuration counts"]);
}

#[test]
fn detects_lease_held_under_newer_leader() {
    let (mut monitor, leader) = synced_cluster();
    let holder = Log { holds_lease: true, ..leader };
    audit_log(&mut monitor, 0, 2, &holder);
    assert!(monitor.clone().into_violations(true).is_empty());
    observe(&mut monitor, role_event(1, "leader", 3, 0));
    audit_log(&mut monitor, 0, 2, &holder);
    assert_eq!(violated(monitor), ["Leases don't overlap"]);
}

#[test]
fn detects_two_writes_with_one_version() {
    let claim = |version, digest| Claim::Names { name: version, what: digest };
    assert!(check_claims(&[(0, claim(1, 7)), (2, claim(1, 7)), (0, claim(2, 8))]).is_empty());
    assert_eq!(check_claims(&[(0, claim(1, 7)), (0, claim(1, 8))]), ["One write a name"]);
}

#[test]
fn detects_decreasing_fencing_token_per_key() {
    let admits = |key, token| Claim::Admits { key: Key(key), token };
    assert!(
        check_claims(&[(3, admits(0, 2)), (3, admits(0, 2)), (3, admits(1, 1)), (3, admits(0, 3))])
            .is_empty()
    );
    assert_eq!(check_claims(&[(3, admits(0, 2)), (3, admits(0, 1))]), ["Fences only rise"]);
}

#[test]
fn snapshot_must_match_the_committed_log() {
    let violations = |base, term, members: &[u16]| {
        let configuration_entry = Some((2, voters(&[0, 1])));
        let log = Log { terms: vec![1, 1, 2, 2, 4, 4, 4], durable: 7, configuration_entry, ..Log::default() };
        let mut monitor = InvariantMonitor::default();
        audit_log(&mut monitor, 1, 4, &log);
        audit_log(&mut monitor, 0, 4, &Log { committed: 6, ..log });
        let (terms, configuration_entry) = ((0..base).map(|_| term).collect(), Some((base, voters(members))));
        audit_log(&mut monitor, 2, 4, &Log { base, terms, configuration_entry, ..Log::default() });
        violated(monitor)
    };
    for (base, term) in [(2, 1), (3, 2), (4, 2), (6, 4)] {
        assert!(violations(base, term, &[1, 0]).is_empty());
        assert_eq!(violations(base, term + 1, &[0, 1]), ["Snapshot Validity"]);
        assert_eq!(violations(base, term, &[0, 1, 2]), ["Snapshot Validity"]);
    }
    assert_eq!(violations(7, 4, &[0, 1]), ["Snapshot Validity"], "the entry is not committed");
}
