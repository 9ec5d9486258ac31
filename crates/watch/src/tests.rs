//! Each invariant is broken once, by the least that breaks it, and stands where a correct run comes close.

use anachron_node::{AuditedLog, Voters};
use anachron_vocabulary::{ClientId, Key};

use super::*;

const AT: VirtualTime = VirtualTime(1_000_000);

fn look(watch: &mut Watch, what: Happening) {
    watch.observe(Event { time: AT, step: 1, what });
}

fn watched(happenings: Vec<Happening>) -> Watch {
    let mut watch = Watch::default();
    for what in happenings {
        look(&mut watch, what);
    }
    watch
}

fn shown(node: u16, role: &'static str, term: u64, commit: u64) -> Happening {
    Happening::Role { node: NodeId(node), role, term, commit, leads: role == "leader" }
}

/// The names of what is broken once these nodes have said these things.
fn said(claims: &[(u16, Claim)]) -> Vec<&'static str> {
    let mut watch = Watch::default();
    for &(node, claim) in claims {
        watch.hear(AT, NodeId(node), claim);
    }
    broken(watch)
}

fn broken(watch: Watch) -> Vec<&'static str> {
    watch.breaches(true).iter().map(|breach| breach.invariant).collect()
}

/// A log in a test: the terms of its entries.
#[derive(Clone, Default)]
struct Log {
    terms: Vec<u64>,
    /// What entries do, where it is not the same everywhere.
    digest: u64,
    durable: u64,
    committed: u64,
    matched: Vec<u64>,
    /// The place of an entry that changes the members, and who decides then.
    change: Option<(u64, Voters)>,
    reads_alone: bool,
}

fn voters(numbers: &[u16]) -> Voters {
    vec![numbers.iter().copied().map(NodeId).collect()]
}

impl AuditedLog for Log {
    fn base(&self) -> u64 {
        0
    }

    fn last(&self) -> u64 {
        self.terms.len() as u64
    }

    fn term(&self, place: u64) -> u64 {
        place.checked_sub(1).map_or(0, |row| self.terms[usize::try_from(row).expect("a row")])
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

    fn voters(&self, place: u64) -> Option<Voters> {
        match &self.change {
            Some((at, voters)) if *at == place => Some(voters.clone()),
            _ => (place == 0).then(|| voters(&[0, 1, 2])),
        }
    }

    fn voters_in_force(&self) -> Voters {
        self.change.as_ref().map_or_else(|| voters(&[0, 1, 2]), |(_, voters)| voters.clone())
    }

    fn matched(&self, node: NodeId) -> Option<u64> {
        self.matched.get(node.index()).copied()
    }

    fn reads_alone(&self, _: VirtualTime, _: i64) -> bool {
        self.reads_alone
    }
}

fn step(watch: &mut Watch, node: u16, term: u64, log: &Log) {
    let (node, clock) = (NodeId(node), AT);
    let outline = log.outline();
    watch.audit(&Audit { time: AT, node, clock, wall_clock: 0, term, is_durable: false, outline, log });
}

#[test]
fn names_are_unique_and_everything_is_said() {
    let all: Vec<&Invariant> = INVARIANTS.iter().copied().flatten().collect();
    let mut names: Vec<&str> = all.iter().map(|invariant| invariant.name).collect();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), all.len());
    assert!(all.iter().all(|invariant| invariant.says.ends_with('.') && !invariant.source.is_empty()));
}

#[test]
fn two_leaders_of_one_term_are_seen() {
    let of = |second| watched(vec![shown(0, "leader", 3, 0), shown(1, "leader", second, 0)]).broken;
    assert!(of(4).is_empty());
    assert_eq!(
        of(3),
        ["Invariant violated at 1 ms: n1 and n2 both became leader in term 3 (Election Safety)"]
    );
    assert!(watched(vec![shown(0, "follower", 3, 0), shown(1, "follower", 3, 0)]).broken.is_empty());
}

#[test]
fn a_commit_point_goes_back_only_in_a_crash() {
    let crash = Happening::Crashed { node: NodeId(0), lost_records: 0 };
    let restarts = watched(vec![shown(0, "follower", 1, 5), crash, shown(0, "follower", 1, 0)]);
    assert!(restarts.went_back.is_empty());
    let forgets = watched(vec![shown(0, "follower", 1, 5), shown(0, "follower", 1, 4)]);
    assert_eq!((forgets.went_back.len(), forgets.broken.len()), (1, 0));
    assert_eq!((forgets.clone().breaches(true).len(), forgets.breaches(false).len()), (1, 0));
}

#[test]
fn nodes_that_apply_different_changes_are_seen() {
    let broken = |digests: [u64; 2]| {
        let of = |node, digest| Happening::Applied { node: NodeId(node), changes: 3, digest };
        watched(vec![of(0, digests[0]), of(1, digests[1])]).broken.len()
    };
    assert_eq!((broken([7, 7]), broken([7, 8])), (0, 1));
}

#[test]
fn what_a_node_finds_broken_is_told_once_and_counted() {
    let found = || Happening::Broken {
        node: NodeId(0),
        invariant: "Election Safety",
        text: "sees a second leader, n2".to_owned(),
    };
    let breaches = watched(vec![found(), found(), found()]).breaches(false);
    let told: Vec<String> = breaches.iter().map(ToString::to_string).collect();
    assert_eq!(
        told,
        ["Invariant violated at 1 ms: n1 sees a second leader, n2 (Election Safety, 3 violations)"]
    );
}

#[test]
fn a_node_votes_once_a_term() {
    let votes = |term, candidate| Claim::Votes { term, candidate: NodeId(candidate) };
    let stands = Claim::Stands { term: 2 };
    assert!(said(&[(0, votes(1, 1)), (0, votes(1, 1)), (0, votes(2, 2)), (1, stands)]).is_empty());
    assert_eq!(said(&[(0, votes(1, 1)), (0, votes(1, 2))]), ["One vote a term"]);
    assert_eq!(said(&[(0, stands), (0, votes(2, 1))]), ["One vote a term"], "its own vote counts");
}

#[test]
fn ballots_rise_and_each_has_one_value_and_one_quorum() {
    let ballot = |round| (round, NodeId(0));
    let promises = |round| Claim::Promises { ballot: ballot(round) };
    let accepts = |round| Claim::Accepts { ballot: ballot(round), place: 1 };
    let proposes = |round, value| Claim::Proposes { ballot: ballot(round), place: 1, value, acceptors: 4 };
    let chosen = |value| Claim::Chosen { place: 1, value, acceptors: 4 };
    assert!(said(&[(1, promises(1)), (1, accepts(1)), (1, promises(3))]).is_empty());
    assert_eq!(said(&[(1, accepts(3)), (1, promises(2))]), ["Ballots only rise"]);
    assert_eq!(said(&[(0, proposes(1, 7)), (0, proposes(1, 8))]), ["One value a ballot"]);
    let quorum = [(0, proposes(1, 7)), (1, accepts(1)), (2, accepts(1)), (0, chosen(7))];
    assert!(said(&quorum).is_empty());
    assert_eq!(said(&[&quorum[..], &[(3, chosen(8))]].concat()), ["One value a place"]);
    assert_eq!(
        said(&[quorum[0], quorum[1], quorum[3]]),
        ["One ballot a quorum"],
        "two of four are no majority"
    );
    let two_ballots = [(0, proposes(1, 7)), (1, accepts(1)), (2, proposes(2, 7)), (3, accepts(2))];
    assert_eq!(said(&[&two_ballots[..], &[(2, chosen(7))]].concat()), ["One ballot a quorum"]);
    let counts =
        |round, acceptor| Claim::Counts { ballot: ballot(round), place: 1, acceptor: NodeId(acceptor) };
    assert!(said(&[&two_ballots[..], &[(2, counts(2, 3))]].concat()).is_empty());
    assert_eq!(said(&[&two_ballots[..], &[(2, counts(2, 1))]].concat()), ["One ballot a quorum"]);
}

#[test]
fn who_leads_has_a_majority_behind_it() {
    let elected = |votes: &[u16]| {
        let (mut watch, _) = agreed();
        for &voter in votes {
            watch.hear(AT, NodeId(voter), Claim::Votes { term: 4, candidate: NodeId(0) });
        }
        watch.hear(AT, NodeId(0), Claim::Stands { term: 4 });
        look(&mut watch, shown(0, "leader", 4, 0));
        broken(watch)
    };
    assert!(elected(&[1]).is_empty());
    assert_eq!(elected(&[]), ["Elected by a majority"]);
    assert_eq!(elected(&[3, 4]), ["Elected by a majority"], "they are no voters");

    let ballot = (3, NodeId(0));
    let proposes = Claim::Proposes { ballot, place: 1, value: 7, acceptors: 4 };
    let promises = Claim::Promises { ballot };
    assert!(said(&[(1, promises), (2, promises), (0, proposes)]).is_empty());
    assert_eq!(said(&[(1, promises), (1, promises), (0, proposes)]), ["Elected by a majority"]);
}

#[test]
fn a_later_ballot_proposes_what_is_chosen() {
    let ballot = |round| (round, NodeId(0));
    let proposes = |round, value| Claim::Proposes { ballot: ballot(round), place: 1, value, acceptors: 3 };
    let accepts = Claim::Accepts { ballot: ballot(1), place: 1 };
    let both = [(0, proposes(1, 7)), (1, accepts), (2, accepts)];
    assert!(said(&[&both[..], &[(0, proposes(2, 7))]].concat()).is_empty());
    assert!(said(&[&both[..2], &[(0, proposes(2, 8))]].concat()).is_empty(), "the first may forget its own");
    assert_eq!(said(&[&both[..], &[(0, proposes(2, 8))]].concat()), ["What is chosen is proposed again"]);
}

#[test]
fn a_primary_commits_what_a_majority_holds_in_its_view() {
    let holds = |up_to| Claim::Holds { term: 3, up_to };
    let commits = Claim::Commits { term: 3, up_to: 4, holders: 3 };
    assert!(said(&[(1, holds(4)), (0, commits)]).is_empty());
    assert_eq!(said(&[(1, holds(3)), (0, commits)]), ["Committed means held by enough"]);
    let before = Claim::Holds { term: 2, up_to: 4 };
    assert!(said(&[(1, before), (0, commits)]).is_empty(), "before a view change");
    let (of_five, wide) = ([(1, before), (2, holds(4))], Claim::Commits { term: 3, up_to: 4, holders: 5 });
    assert_eq!(
        said(&[&of_five[..], &[(0, wide)]].concat()),
        ["Committed means held by enough"],
        "in different views"
    );
}

#[test]
fn a_token_has_one_holder() {
    let locks = |token, client| Claim::Locks { lock: Key(0), token, client: ClientId(client) };
    assert!(said(&[(4, locks(1, 0)), (4, locks(1, 0)), (5, locks(2, 1))]).is_empty());
    assert_eq!(said(&[(4, locks(1, 0)), (5, locks(1, 1))]), ["One holder a token"]);
}

/// A leader of term 2 whose log has two entries, and two followers that have them too.
fn agreed() -> (Watch, Log) {
    let log = Log { terms: vec![1, 2], durable: 2, ..Log::default() };
    let mut watch = Watch::default();
    (0..3).for_each(|node| step(&mut watch, node, 2, &log));
    look(&mut watch, shown(0, "leader", 2, 0));
    (watch, Log { matched: vec![0, 2, 0], ..log })
}

#[test]
fn an_entry_on_a_majority_of_disks_is_committed() {
    let (mut watch, leader) = agreed();
    step(&mut watch, 0, 2, &Log { committed: 2, ..leader });
    assert!(broken(watch).is_empty());
}

#[test]
fn an_entry_on_too_few_disks_is_not_committed() {
    let (mut watch, mut leader) = agreed();
    leader.terms.push(2);
    (leader.durable, leader.committed) = (3, 3);
    step(&mut watch, 0, 2, &leader);
    assert_eq!(broken(watch), ["Committed means on enough disks"]);
}

#[test]
fn an_entry_may_be_committed_in_the_step_that_changes_the_members() {
    let (mut watch, mut leader) = agreed();
    leader.terms.push(2);
    leader.committed = 2;
    leader.change = Some((3, voters(&[0, 3, 4])));
    step(&mut watch, 0, 2, &leader);
    assert!(broken(watch).is_empty(), "the old members have it");
}

#[test]
fn a_match_index_is_held_unless_the_follower_has_gone_on() {
    let lost = Log { terms: vec![1], durable: 1, ..Log::default() };
    for (term, expected) in [(2, vec!["Match index is held"]), (3, vec![])] {
        let (mut watch, leader) = agreed();
        step(&mut watch, 0, 2, &leader);
        step(&mut watch, 1, term, &lost);
        assert_eq!(broken(watch), expected, "a follower of term {term}");
    }
    let (mut watch, mut leader) = agreed();
    leader.terms.push(2);
    leader.matched[2] = 3;
    step(&mut watch, 0, 2, &leader);
    assert_eq!(broken(watch), ["Match index is held"]);
}

#[test]
fn one_place_and_term_means_one_log() {
    let logs = |second: Log| {
        let mut watch = Watch::default();
        step(&mut watch, 0, 3, &Log { terms: vec![1, 3], ..Log::default() });
        step(&mut watch, 1, 3, &second);
        broken(watch)
    };
    assert!(logs(Log { terms: vec![1, 2], ..Log::default() }).is_empty());
    assert_eq!(logs(Log { terms: vec![2, 3], ..Log::default() }), ["Log Matching"]);
    assert_eq!(logs(Log { terms: vec![1, 3], digest: 9, ..Log::default() }), ["Log Matching"]);
}

#[test]
fn a_later_leader_has_what_is_committed() {
    let (mut watch, leader) = agreed();
    step(&mut watch, 0, 2, &Log { committed: 2, ..leader });
    look(&mut watch, shown(2, "leader", 4, 0));
    assert!(watch.clone().breaches(true).is_empty());
    step(&mut watch, 1, 5, &Log { terms: vec![1], durable: 1, ..Log::default() });
    look(&mut watch, shown(1, "leader", 5, 0));
    assert!(broken(watch).contains(&"Leader Completeness"));
}

#[test]
fn members_change_one_step_at_a_time() {
    let changes = |committed, in_force: Option<&[u16]>| {
        let (mut watch, mut leader) = agreed();
        leader.terms.push(2);
        leader.committed = committed;
        leader.change = Some((3, voters(&[0, 1])));
        step(&mut watch, 0, 2, &leader);
        if let Some(in_force) = in_force {
            leader.terms.pop();
            leader.change = Some((9, voters(in_force)));
            step(&mut watch, 0, 2, &leader);
        }
        broken(watch)
    };
    assert!(changes(2, None).is_empty());
    assert_eq!(changes(1, None), ["One configuration change at a time"], "no entry of its term is committed");
    assert!(changes(2, Some(&[0, 1, 2])).is_empty(), "the entry is cut off again");
    assert_eq!(changes(2, Some(&[0, 1])), ["The latest configuration counts"]);
}

#[test]
fn a_lease_ends_before_another_leads() {
    let (mut watch, leader) = agreed();
    let holder = Log { reads_alone: true, ..leader };
    step(&mut watch, 0, 2, &holder);
    assert!(watch.clone().breaches(true).is_empty());
    look(&mut watch, shown(1, "leader", 3, 0));
    step(&mut watch, 0, 2, &holder);
    assert_eq!(broken(watch), ["Leases don't overlap"]);
}

#[test]
fn a_name_names_one_write_and_anybody_may_tell_of_it() {
    let names = |name, what| Claim::Names { name, what };
    assert!(said(&[(0, names(1, 7)), (2, names(1, 7)), (0, names(2, 8))]).is_empty());
    assert_eq!(said(&[(0, names(1, 7)), (0, names(1, 8))]), ["One write a name"]);
}

#[test]
fn a_fence_rises_for_each_object() {
    let admits = |key, token| Claim::Admits { key: Key(key), token };
    assert!(said(&[(3, admits(0, 2)), (3, admits(0, 2)), (3, admits(1, 1)), (3, admits(0, 3))]).is_empty());
    assert_eq!(said(&[(3, admits(0, 2)), (3, admits(0, 1))]), ["Fences only rise"]);
}
