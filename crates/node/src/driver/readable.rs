//! Formats requests, responses and objects for transcripts.

use anachron_vocabulary::{Key, Value};

use crate::{Answer, Names, Naming, Refusal, RequestId};

/// Formats a request ID, such as `c1#1`.
pub(super) fn request(id: RequestId) -> String {
    format!("{}#{}", id.client, id.serial)
}

/// Formats a response, such as `ok 5`, `rejected: not the leader, try n2` or `unknown`.
pub(super) fn answer(answer: &Answer) -> String {
    use anachron_vocabulary::Reply;
    match answer {
        Answer::Ok(Reply::Done) => "ok".to_owned(),
        Answer::Ok(Reply::Value(value)) => format!("ok {value}"),
        Answer::Ok(Reply::Answer(true)) => "ok, swapped".to_owned(),
        Answer::Ok(Reply::Answer(false)) => "ok, not swapped".to_owned(),
        Answer::Refused(Refusal::NotLeader { leader: Some(leader) }) => {
            format!("rejected: not the leader, try {leader}")
        }
        Answer::Refused(Refusal::NotLeader { leader: None }) => "rejected: not the leader".to_owned(),
        Answer::Refused(reason @ Refusal::Conflict) => format!("rejected: {reason}"),
        Answer::Refused(Refusal::LockState) => "rejected: invalid lock state".to_owned(),
        Answer::Refused(Refusal::NoQuorum) => "rejected: no quorum".to_owned(),
        Answer::Refused(Refusal::Unsupported) => "rejected: unsupported".to_owned(),
        Answer::Unknown => "unknown".to_owned(),
    }
}

/// Formats objects as `x=5 y="a b"`, or as `nothing` if there are none.
pub(super) fn contents(objects: &[(Key, Value)], names: &Names) -> String {
    let pairs: Vec<String> =
        objects.iter().map(|(key, value)| format!("{}={value}", names.key(*key))).collect();
    if pairs.is_empty() { "nothing".to_owned() } else { pairs.join(" ") }
}
