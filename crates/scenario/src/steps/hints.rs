//! Names the keyword that a refused line needs. The words here only select a hint, and no line is accepted because of them.

use super::sentence::{KEYWORDS, example_of};
use super::words::Word;

/// Something that a line may try to say.
struct Topic {
    keyword: &'static str,
    purpose: &'static str,
    /// The words that people use in place of the keyword, separated by spaces.
    signs: &'static str,
    /// Further words of which the line must have one, unless this is empty.
    context: &'static str,
}

impl Topic {
    const fn new(keyword: &'static str, purpose: &'static str, signs: &'static str) -> Self {
        Self { keyword, purpose, signs, context: "" }
    }

    const fn beside(self, context: &'static str) -> Self {
        Self { context, ..self }
    }

    fn matches(&self, words: &[Word<'_>]) -> bool {
        has_any(words, self.signs) && (self.context.is_empty() || has_any(words, self.context))
    }
}

fn has_any(words: &[Word<'_>], list: &str) -> bool {
    list.split(' ').any(|listed| words.iter().any(|word| word.is(listed)))
}

/// The first topic that matches wins, so those with common words, such as `nodes`, come last.
const TOPICS: [Topic; 19] = [
    Topic::new("expect", "state what holds", "assert verify ensure should must"),
    Topic::new("timeout", "start an election", "candidate election campaigns ballot prepare timer"),
    Topic::new("promote", "change the leader", "failover switch appoint make leads"),
    Topic::new("crash", "stop a node, which keeps only what it has synced", "disk power memory"),
    Topic::new("drop", "lose messages in flight", "lost loses dropped drops discard misses"),
    Topic::new("deliver", "let messages in flight arrive", "arrives arrive delivered flush propagate"),
    Topic::new("restart", "start a crashed node", "reboot revive restarted online"),
    Topic::new("crash", "stop a node", "crashed failed killed dead stop stops offline shutdown"),
    Topic::new("pause", "suspend a node or a client", "freeze hangs stalls sleeps suspend gc"),
    Topic::new("heal", "repair all links", "restore restored")
        .beside("network link links connection connectivity partition"),
    Topic::new("heal", "repair all links", "healed repair fix"),
    Topic::new("partition", "split the network", "split splits separate separated unreachable"),
    Topic::new("clock", "move a node's clock", "skew drift drifts"),
    Topic::new("wait", "let time pass", "pass passes later seconds tick expires expire"),
    Topic::new("show", "print the nodes' state", "print display dump status"),
    Topic::new("initially", "give a key its first value", "starts start begins let default")
        .beside("= at as with be to is"),
    Topic::new("restart", "start a crashed node", "start starts restore restored"),
    Topic::new("strategy", "choose the protocol", "use using protocol algorithm mode replication"),
    Topic::new("nodes", "set the number of nodes", "nodes servers replicas cluster"),
];

/// The keywords that describe the start, and so are not steps.
const START_KEYWORDS: [&str; 3] = ["initially", "log", "term"];

/// Returns the hints for a line that has neither a keyword nor a verb.
pub(super) fn for_unknown_step(words: &[Word<'_>]) -> Vec<String> {
    let keywords = KEYWORDS.into_iter().map(|(keyword, _)| keyword);
    let steps: Vec<&str> = keywords.filter(|keyword| !START_KEYWORDS.contains(keyword)).collect();
    let mut hints = Vec::from_iter(topic_hint(words));
    hints.extend([
        "an operation looks like `A writes X=5` or `B reads X`".to_owned(),
        format!("the other steps are {}", steps.join(", ")),
        "`strategy`, `nodes` and `initially` describe the start, and `expect` states what holds".to_owned(),
    ]);
    hints
}

fn topic_hint(words: &[Word<'_>]) -> Option<String> {
    let Topic { keyword, purpose, .. } = TOPICS.into_iter().find(|topic| topic.matches(words))?;
    Some(format!("to {purpose}, use `{keyword}`, as in `{}`", example_of(keyword)))
}
