//! Decides from its words whether an error may mean "the key has no value".
//!
//! ```text
//! rpc error: code = Internal desc = not found     yes: an explicit phrase counts even beside trouble
//! key a: leader not found                         no: its clause is about a part of the cluster
//! redis: nil                                      yes: a vague word counts if nothing else went wrong
//! Empty reply from server                         no: a vague word beside trouble
//! ```
//!
//! URLs are skipped, because a name such as `kv.internal` says nothing about what happened.

use super::details::words;

/// Phrases which state that something is not there.
#[rustfmt::skip]
const EXPLICIT_ABSENCE: &[&str] = &[
    "not found", "notfound", "not be found", "not find", "cannot find", "unable to find", "failed to find",
    "not exist", "nonexistent", "nil reply", "null reply",
    // An apostrophe ends a word, as in "doesn't exist" and "can't find".
    "t exist", "t find",
];

/// Phrases that clients use for a missing key, but also in other errors.
#[rustfmt::skip]
const VAGUE_ABSENCE: &[&str] = &[
    "not present", "not set", "no such", "no key", "unknown key", "key error", "no node", "no row", "no rows",
    "no document", "no documents", "no result", "no results", "no record", "no entry", "no item", "no value", "no data",
    "miss", "missing", "absent", "empty", "nil", "null", "none", "undefined", "enoent", "404",
];

/// Parts of the network or the cluster, which may be missing too.
const COMPONENTS: &[&str] =
    &["connection", "host", "leader", "primary", "quorum", "region", "route", "session", "socket"];

/// Phrases for a request that was not served.
#[rustfmt::skip]
const TROUBLE: &[&str] = &[
    // The client gave up.
    "timeout", "timed", "deadline", "canceled", "cancelled", "interrupted", "etimedout",
    // The network failed.
    "connect", "connected", "disconnect", "disconnected", "refused", "reset", "closed", "dial", "network", "pipe", "eof",
    "hang up", "handshake", "unreachable", "reply", "empty response", "no response", "econnrefused", "econnreset",
    "enotfound",
    // The server was not ready.
    "unavailable", "was available", "node available", "nodes available", "loading", "not ready", "starting", "shutdown",
    "shutting down", "clusterdown", "masterdown", "gateway", "502", "503", "504",
    // The server shed load.
    "overloaded", "busy", "too many", "rate limit", "rate limited", "throttled", "throttling", "exhausted", "try again",
    "tryagain", "retry", "429",
    // A program crashed.
    "internal", "pointer", "null reference", "panic", "500",
];

/// Returns whether an error may say that the key has no value. In its `pattern`, `*` stands for the key.
pub(super) fn suggests_absence(pattern: &str) -> bool {
    // In Python, `str(KeyError("a"))` is `'a'`.
    if pattern == "'*'" {
        return true;
    }

    let has_trouble = suggests_trouble(pattern);
    without_urls(pattern).split([':', ';', ',', '=']).map(split_words).any(|clause| {
        let subject = find_subject(&clause);
        let is_vague = has_phrase(&clause, VAGUE_ABSENCE) && (subject.is_some() || !has_trouble);
        subject.is_none_or(|subject| subject == "key") && (is_vague || has_phrase(&clause, EXPLICIT_ABSENCE))
    })
}

/// Returns whether an error mentions a problem with the connection or the cluster.
pub(super) fn suggests_trouble(pattern: &str) -> bool {
    let words = split_words(&without_urls(pattern));
    has_phrase(&words, TROUBLE) || has_phrase(&words, COMPONENTS)
}

/// Returns `key` or the component that a clause names first: the leader in "leader for key a not found", and the key in "key not
/// found on leader".
fn find_subject(clause: &[String]) -> Option<&str> {
    // What follows is a place, as in "not found in region 5".
    let mut words = clause.iter().map(String::as_str).take_while(|word| !matches!(*word, "in" | "on" | "at"));
    let subject = words.find(|word| *word == "key" || COMPONENTS.contains(word))?;
    // A "primary key" is not a primary.
    Some(if words.next() == Some("key") { "key" } else { subject })
}

fn without_urls(text: &str) -> String {
    text.split([' ', '"']).filter(|part| !part.contains("://")).collect::<Vec<_>>().join(" ")
}

fn split_words(text: &str) -> Vec<String> {
    // `words` takes a path, and would keep only what follows the last dot.
    words(&text.replace('.', " "))
}

fn has_phrase(words: &[String], phrases: &[&str]) -> bool {
    let text = format!(" {} ", words.join(" "));
    phrases.iter().any(|phrase| text.contains(&format!(" {phrase} ")))
}
