//! Tests the text that describes evidence.

use anachron_checker::levels::Level;

use crate::notation::parse_and_classify;

fn describe(text: &str, level: Level) -> String {
    let (history, results) = parse_and_classify(text);
    results.evidence(level).expect("decided").describe(&history).to_string()
}

#[test]
fn describes_causality_violation_at_each_level() {
    let text = "A: w x 1 @0-5; B: r x 1 @6-7; B: w y 1 @8-12; C: r y 1 @15-16; C: r x 0 @17-18";
    assert_eq!(
        describe(text, Level::WritesFollowReads),
        "cyclic ordering constraints from the perspective of C\n  \
         the initial value precedes A write x 1 @0-5: the initial value precedes all writes\n  \
         A write x 1 @0-5 precedes the initial value: \
         C read x 0 @17-18 observed the second write after C read y 1 @15-16 had made the first visible to the session"
    );
    assert_eq!(
        describe(text, Level::CausalMemory),
        "read of the initial value after a write\n  \
         A write x 1 @0-5 precedes B read x 1 @6-7: reads-from\n  \
         B read x 1 @6-7 precedes B write y 1 @8-12: session order\n  \
         B write y 1 @8-12 precedes C read y 1 @15-16: reads-from\n  \
         C read y 1 @15-16 precedes C read x 0 @17-18: session order"
    );
    assert_eq!(
        describe(text, Level::Pram),
        "valid order as seen by B: A write x 1 @0-5; B read x 1 @6-7\n\
         valid order as seen by C: B write y 1 @8-12; C read y 1 @15-16; C read x 0 @17-18"
    );
    assert_eq!(
        describe(text, Level::Regular),
        "C read x 0 @17-18 observed the initial value, but A write x 1 @0-5 overwrote that value before the \
         read started"
    );
}

#[test]
fn describes_each_link_of_a_cycle() {
    let text = "A: w x 1 @0-5; A: r y 0 @6-8; B: w y 1 @0-5; B: r x 0 @6-8";
    assert_eq!(
        describe(text, Level::Sequential),
        "cyclic ordering constraints\n  \
         A write x 1 @0-5 precedes A read y 0 @6-8: session order\n  \
         A read y 0 @6-8 precedes B write y 1 @0-5: the write overwrote the value read\n  \
         B write y 1 @0-5 precedes B read x 0 @6-8: session order\n  \
         B read x 0 @6-8 precedes A write x 1 @0-5: the write overwrote the value read"
    );
}

#[test]
fn level_names_round_trip() {
    for level in Level::ALL {
        assert_eq!(Level::from_name(level.name()), Some(level));
    }
    assert_eq!(Level::from_name("serialisable"), None);
}
