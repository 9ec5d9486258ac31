//! Names the keyword that a refused line needs. The words here only select a hint, and no line is accepted because of them.

use super::sentence::KEYWORDS;
use super::setup;
use super::words::Word;

/// A keyword, its purpose, and the words that people use in its place.
type Topic = (&'static str, &'static str, &'static [&'static str]);

/// The first topic that matches wins, so those with common words, such as `nodes`, come last.
const TOPICS: [Topic; 16] = [
    ("expect", "state what holds", &["assert", "verify", "ensure", "should", "must"]),
    ("timeout", "start an election", &["candidate", "election", "campaigns", "ballot", "prepare", "timer"]),
    ("promote", "change the leader", &["failover", "switch", "appoint", "make", "leads"]),
    ("drop", "lose messages in flight", &["lost", "loses", "dropped", "drops", "discard", "misses"]),
    (
        "deliver",
        "let messages in flight arrive",
        &["arrives", "arrive", "delivered", "flush", "sync", "propagate"],
    ),
    ("restart", "start a crashed node", &["reboot", "revive", "restarted", "online"]),
    (
        "crash",
        "stop a node",
        &["crashed", "failed", "killed", "dead", "stop", "stops", "offline", "shutdown"],
    ),
    ("pause", "suspend a node or a client", &["freeze", "hangs", "stalls", "sleeps", "suspend", "gc"]),
    ("heal", "repair all links", &["healed", "repair", "restore", "restored", "fix"]),
    ("partition", "split the network", &["split", "splits", "separate", "separated", "unreachable"]),
    ("clock", "move a node's clock", &["skew", "drift", "drifts"]),
    ("wait", "let time pass", &["pass", "passes", "later", "seconds", "tick", "expires", "expire"]),
    ("show", "print the nodes' state", &["print", "display", "dump", "status"]),
    ("initially", "give a key its first value", &["starts", "start", "begins", "let", "default"]),
    ("strategy", "choose the protocol", &["use", "using", "protocol", "algorithm", "mode", "replication"]),
    ("nodes", "set the number of nodes", &["nodes", "servers", "replicas", "cluster"]),
];

/// Returns the hints for a line that has neither a keyword nor a verb.
pub(super) fn for_unknown_step(words: &[Word<'_>]) -> String {
    let steps: Vec<&str> = KEYWORDS[3..].iter().map(|(keyword, _)| *keyword).collect();
    format!(
        "{}hint: an operation looks like `A writes X=5` or `B reads X`\n\
         hint: the other steps are {}\n\
         hint: `strategy`, `nodes` and `initially` describe the start, and `expect` states what holds",
        topic_hint(words).unwrap_or_default(),
        steps.join(", ")
    )
}

fn topic_hint(words: &[Word<'_>]) -> Option<String> {
    let (keyword, purpose, _) =
        TOPICS.into_iter().find(|(_, _, signs)| words.iter().any(|word| word.is_any(signs)))?;
    let (_, example) = setup::KEYWORDS.into_iter().chain(KEYWORDS).find(|(other, _)| *other == keyword)?;
    Some(format!("hint: to {purpose}, use `{keyword}`, as in `{example}`\n"))
}
