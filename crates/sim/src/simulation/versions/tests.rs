//! Feeds the audit the facts of a correct node and of a broken one.

use anachron_vocabulary::VirtualDuration;

use super::*;

const NODE: NodeId = NodeId(0);
const KEY: Key = Key(0);

fn rules() -> VersionRules {
    VersionRules {
        replicas: 1,
        tombstone_grace: Some(VirtualDuration::secs(1)),
        ..VersionRules::new(Supersession::Causal(CausalContext::Stored, Precision::Exact), 2)
    }
}

fn version(id: u64, is_tombstone: bool) -> AuditedVersion {
    AuditedVersion { id, content: id, timestamp: None, is_tombstone }
}

fn request(serial: u64, operation: Operation) -> Request {
    Request { id: RequestId { client: ClientId(0), serial }, key: KEY, operation }
}

fn stores(versions: &[AuditedVersion]) -> VersionFact {
    VersionFact::Stores(versions.iter().map(|version| (KEY, None, version.clone())).collect())
}

/// Returns the invariant that a step violates. The step syncs whatever it appends, and any message that it receives is late.
fn violation(
    audit: &mut VersionAudit,
    request: Option<&Request>,
    facts: Vec<VersionFact>,
) -> Option<anachron_trace::Rule> {
    let step = Step {
        node: NODE,
        request: request.map(|request| (request, None)),
        appended: Position(1),
        synced: Position(1),
        has_late_message: true,
    };
    audit.check_step(&step, facts.into_iter()).err().map(|(invariant, _)| invariant)
}

/// Returns the audit of a node that has written version 1, and deleted it with version 2.
fn after_delete() -> VersionAudit {
    let mut audit = VersionAudit::new(rules());
    for (id, operation) in [(1, Operation::Write(1.into())), (2, Operation::Delete)] {
        let versions = vec![version(id, operation == Operation::Delete)];
        let facts = vec![VersionFact::Wrote { versions: versions.clone(), bytes: 0 }, stores(&versions)];
        assert_eq!(violation(&mut audit, Some(&request(id, operation)), facts), None);
    }
    audit
}

#[test]
fn a_reply_must_not_hide_a_tombstone() {
    let read = request(3, Operation::Read);
    let replies = [
        (vec![version(2, true)], None),
        (vec![version(1, false)], Some(REPLY_COMPLETENESS)),
        (Vec::new(), Some(REPLY_COMPLETENESS)),
    ];
    for (reply, expected) in replies {
        let versions = reply.into_iter().map(|version| (None, version)).collect();
        let sent = VersionFact::Sent {
            to: NodeId(1),
            request: None,
            reply_to: Some(read.id),
            after: Position(1),
            versions,
        };
        assert_eq!(
            violation(&mut after_delete(), Some(&read), vec![VersionFact::ReadStarted, sent]),
            expected
        );
    }
}

#[test]
fn a_restart_must_not_undo_a_purged_delete() {
    for (recovered, expected) in [(Vec::new(), None), (vec![version(1, false)], Some(DELETE_DURABILITY))] {
        let mut audit = after_delete();
        assert_eq!(violation(&mut audit, None, vec![stores(&[])]), None);
        audit.on_boot(NODE);
        assert_eq!(violation(&mut audit, None, vec![stores(&recovered)]), expected);
    }
}

#[test]
fn a_late_message_may_undo_a_purged_delete() {
    let mut audit = after_delete();
    assert_eq!(violation(&mut audit, None, vec![stores(&[])]), None);
    let late = VersionFact::Received { from: NodeId(1), reply_to: None, versions: vec![version(1, false)] };
    assert_eq!(violation(&mut audit, None, vec![late, stores(&[version(1, false)])]), None);
    audit.on_boot(NODE);
    assert_eq!(violation(&mut audit, None, vec![stores(&[version(1, false)])]), None);
}

#[test]
fn a_node_that_agrees_to_a_purge_must_withhold_the_value() {
    let send_value = |audit: &mut VersionAudit| {
        let versions = vec![(Some(KEY), version(1, false))];
        let sent =
            VersionFact::Sent { to: NodeId(1), request: None, reply_to: None, after: Position(1), versions };
        violation(audit, None, vec![sent])
    };
    let mut audit = after_delete();
    assert_eq!(send_value(&mut audit), None);

    assert_eq!(violation(&mut audit, None, vec![VersionFact::Expired(KEY, vec![version(2, true)])]), None);
    assert_eq!(send_value(&mut audit), Some(DELETE_DURABILITY));
    audit.on_boot(NODE);
    assert_eq!(violation(&mut audit, None, vec![stores(&[version(2, true)])]), None);
    assert_eq!(send_value(&mut audit), Some(DELETE_DURABILITY));

    // After its own purge, the node cannot tell a delayed copy from a new write.
    assert_eq!(violation(&mut audit, None, vec![stores(&[])]), None);
    assert_eq!(send_value(&mut audit), None);
}

#[test]
fn a_retry_under_client_vectors_must_not_restore_its_value() {
    let supersession = Supersession::Causal(CausalContext::Stored, Precision::OrdersClient);
    for (retried_version, expected) in [(2, None), (3, Some(CAUSAL_SUPERSESSION))] {
        let mut audit = VersionAudit::new(VersionRules { supersession, ..rules() });
        let mut write = |serial, id| {
            let versions = vec![version(id, false)];
            let facts = vec![VersionFact::Wrote { versions: versions.clone(), bytes: 0 }, stores(&versions)];
            violation(&mut audit, Some(&request(serial, Operation::Write(1.into()))), facts)
        };
        assert_eq!([write(1, 1), write(2, 2)], [None, None]);
        assert_eq!(write(1, retried_version), expected);
    }
}
