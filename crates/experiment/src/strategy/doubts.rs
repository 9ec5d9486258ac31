//! Settings that a strategy accepts, and that don't do what they seem to.

use anachron_scenario::parse_duration;
use anachron_vocabulary::VirtualDuration;
use serde_json::Value as Json;

use super::find;

/// How long followers wait for their leader, as strategies call it.
const PATIENCE: [&str; 2] = ["election_timeout", "view_change_timeout"];

/// Why these settings don't do what they seem to: a leader that speaks less often than its followers lose patience can't keep its
/// office, and a read that waits for one answer has nothing to compare.
pub fn doubt(named: &anachron_scenario::Strategy) -> Option<String> {
    let entry = find(&named.name)?;
    let set = |name: &str| {
        named.options.get(name).filter(|_| entry.options.iter().any(|option| option.name == name))
    };
    if set("read_repair").and_then(Json::as_str) == Some("background")
        && set("r").is_none_or(|r| r.as_u64() == Some(1))
    {
        let name = &named.name;
        return Some(format!(
            "{name}: background read repair has no effect with r = 1, because a read has only one response to compare"
        ));
    }
    let shortest = |name: &str| -> Option<VirtualDuration> {
        let doc = entry.options.iter().find(|option| option.name == name)?;
        let usual = || serde_json::from_str(doc.default).unwrap_or_else(|_| Json::from(doc.default));
        let value = named.options.get(name).cloned().unwrap_or_else(usual);
        parse_duration(value.as_str().or_else(|| value.get(0)?.as_str())?).ok()
    };
    let heartbeat = shortest("heartbeat_interval")?;
    let (name, patience) = PATIENCE.iter().find_map(|name| Some((name, shortest(name)?)))?;
    (heartbeat >= patience).then(|| {
        format!(
            "{}: `heartbeat_interval` ({heartbeat}) is not shorter than `{name}` ({patience}), so nodes may \
             try to replace a healthy leader",
            named.name
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn doubt_of(name: &str, options: &str) -> Option<String> {
        let options = serde_json::from_str(options).expect("options");
        doubt(&anachron_scenario::Strategy { name: name.to_owned(), options, weakenings: Vec::new() })
    }

    #[test]
    fn a_leader_has_to_speak_before_its_followers_lose_patience() {
        for (name, options, is_doubtful) in [
            ("raft", r#"{"heartbeat_interval": "500ms"}"#, true),
            ("raft", r#"{"heartbeat_interval": "500ms", "election_timeout": ["600ms", "700ms"]}"#, false),
            ("raft", r#"{"election_timeout": "20ms"}"#, true),
            ("raft", "{}", false),
            ("viewstamped", r#"{"heartbeat_interval": "150ms"}"#, true),
            ("multi-paxos", r#"{"election_timeout": ["10ms", "500ms"]}"#, true),
            ("leaderless", r#"{"read_repair": "background"}"#, true),
            ("leaderless", r#"{"read_repair": "background", "r": 2}"#, false),
            ("abd", "{}", false),
        ] {
            assert_eq!(doubt_of(name, options).is_some(), is_doubtful, "{name} {options}");
        }
    }
}
