//! Decides which kind of line some words are, and reads a step's subject and verb.
//!
//! ```text
//! line    = ["and"] ["then"] (setup | "expect" claim ["under" strategy] | step [":" outcome])
//! step    = keyword arguments clause*          crash n1
//!         | arguments phrase arguments clause* server n1 goes down
//!         | client verb operation clause*      Client B reads X from n2
//! ```
//!
//! Every word is read by a rule that has a place for it, and a line with a word left over is refused.

use anachron_vocabulary::NodeId;

use super::alternatives::clause_position;
use super::expectations::run_claim;
use super::names::{TITLES, find_node};
use super::operations::{Operation, verb_of};
use super::setup;
use super::words::{LineError, Word, Words, quote};

/// The keywords of the lines that are neither operations nor [setup](setup::KEYWORDS), each with an example.
pub(super) const KEYWORDS: [(&str, &str); 21] = [
    ("initially", "initially X=0"),
    ("log", "log n2 1 1 4"),
    ("term", "term 7"),
    ("crash", "crash n1"),
    ("restart", "restart n1"),
    ("pause", "pause n1"),
    ("resume", "resume n1"),
    ("partition", "partition n1 | n2 n3"),
    ("isolate", "isolate n1"),
    ("cut", "cut n1 to n2"),
    ("heal", "heal"),
    ("clock", "clock n2 -5s"),
    ("promote", "promote n2"),
    ("timeout", "timeout n2"),
    ("deliver", "deliver n1 to n2"),
    ("drop", "drop all"),
    ("duplicate", "duplicate n1 to n2"),
    ("sync", "sync n2"),
    ("fire", "fire Heartbeat at n1"),
    ("wait", "wait 2s"),
    ("show", "show"),
];

/// The keywords that may also be the name of a client or a node, as in `nodes primary sync async`.
const UNRESERVED: [&str; 3] = ["duplicate", "sync", "fire"];

/// The keywords that may also follow their nodes, each with the other ways to say it.
const PHRASES: [(&str, &[&str]); 13] = [
    ("crash", &["crashes", "fail", "fails", "dies", "kill", "goes down", "is down"]),
    ("restart", &["restarts", "recover", "recovers", "reboots", "comes back up", "comes back"]),
    ("pause", &["pauses", "is paused", "freezes"]),
    ("resume", &["resumes", "unpause", "wakes up"]),
    ("promote", &["elect", "is promoted", "is elected", "becomes leader", "becomes primary", "takes over"]),
    ("timeout", &["times out", "starts an election", "becomes candidate", "prepares"]),
    ("heal", &["partition heals", "network heals", "heal partition", "heal network", "heal all"]),
    ("isolate", &["disconnect", "is isolated", "is partitioned", "is cut off"]),
    ("cut", &["cut link between", "cut link"]),
    ("wait", &["wait for", "sleep"]),
    ("drop", &["lose"]),
    ("show", &["show logs", "show state", "show all"]),
    ("initially", &["initial", "init"]),
];

/// The words that make an `expect` line one about the state, and not about the verdict.
const STATE_WORDS: [&str; 12] = [
    "=",
    "leads",
    "leader",
    "reads",
    "returns",
    "stays",
    "is",
    "has",
    "stores",
    "acknowledged",
    "granted",
    "refused",
];

/// The words that refer to somebody without naming a client.
const PRONOUNS: [&str; 7] = ["he", "she", "they", "another", "other", "others", "each"];

const APOSTROPHES: [char; 2] = ['\'', '’'];

/// The start of a line.
pub(super) enum Sentence<'l> {
    Empty,
    /// A line that stands for a field of the scenario.
    Setup(&'static str, Word<'l>),
    /// An `expect` line, unless it has the verdict of the script's own strategy.
    Expectation,
    /// One of [`KEYWORDS`], and the first word that stands for it. Any subject has become its first argument.
    Keyword(&'static str, Word<'l>),
    Call(Caller<'l>, Operation<'l>),
    Retry(Caller<'l>),
}

/// The subject of an operation.
#[derive(Clone, Copy)]
pub(super) struct Caller<'l> {
    pub(super) name: Word<'l>,
    /// The node that a title makes of the name, as in `Replica 2 reads X`.
    pub(super) node: Option<NodeId>,
}

/// Returns an example of the line that starts with a keyword.
pub(super) fn example_of(keyword: &str) -> &'static str {
    let mut keywords = setup::KEYWORDS.into_iter().chain(KEYWORDS);
    keywords.find(|(other, _)| *other == keyword).map_or("", |(_, example)| example)
}

/// Returns whether a word stands for a keyword by itself.
pub(super) fn is_phrase(word: Word<'_>) -> bool {
    PHRASES.iter().any(|(keyword, phrases)| word.is(keyword) || word.is_any(phrases))
}

/// Reads the fillers with which a line may start, and returns the next word.
pub(super) fn first_word<'l>(words: &mut Words<'l>) -> Option<Word<'l>> {
    for filler in ["and", "then", "the"] {
        if words.peek(1).is_some() {
            words.accept(filler);
        }
    }
    words.peek(0)
}

/// Reads the keyword of a setup line, if this is one.
pub(super) fn read_setup_keyword(words: &mut Words<'_>) -> Option<&'static str> {
    let first = first_word(words)?;
    let (keyword, _) = setup::KEYWORDS.into_iter().find(|(keyword, _)| first.is(keyword))?;
    let claim = &words.rest()[1..];
    if keyword == "expect"
        && (is_about_state(claim) || run_claim(claim).is_some() || clause_position(words).is_some())
    {
        return None;
    }
    words.take();
    Some(keyword)
}

/// Returns whether the words after `expect` are about the state after a step.
pub(super) fn is_about_state(claim: &[Word<'_>]) -> bool {
    let [first, rest @ ..] = claim else { return false };
    first.is_any(&["log", "leader"]) || rest.iter().any(|word| word.is_any(&STATE_WORDS))
}

/// Formats the name of a timer or of a type of message, so that a step reads it as that.
pub fn script_word(name: &str) -> String {
    let word = Word::new(name);
    let is_bare = name.starts_with(char::is_uppercase)
        && name.len() > 2
        && word.is_plain()
        && !word.is_any(&["message", "messages"]);
    if is_bare { name.to_owned() } else { quote(name) }
}

impl<'l> Sentence<'l> {
    /// Reads a line up to its arguments or, for an operation, up to its clauses.
    pub(super) fn read(words: &mut Words<'l>, nodes: &[String]) -> Result<Self, LineError> {
        let Some(first) = first_word(words) else { return Ok(Self::Empty) };
        if let Some(keyword) = read_setup_keyword(words) {
            return Ok(Self::Setup(keyword, first));
        }
        if words.accept("expect") {
            return Ok(Self::Expectation);
        }

        for ahead in 0..words.rest().len() {
            let word = words.rest()[ahead];
            if let Some((keyword, length)) =
                keyword_at(words, ahead).filter(|_| !is_subject(words, ahead, nodes))
            {
                words.remove_predicate(ahead, length);
                return Ok(Self::Keyword(keyword, word));
            }
            let verb = verb_of(word);
            if ahead > 0 && (verb.is_some() || word.is_any(&["retries", "retry"])) {
                let caller = read_caller(words, ahead, nodes)?;
                words.take();
                let Some(verb) = verb else { return Ok(Self::Retry(caller)) };
                let operation = Operation::read(verb, word, words);
                return Ok(Self::Call(caller, operation.map_err(|error| error.with_example(verb.example))?));
            }
        }
        Err(unknown_step(words, nodes))
    }
}

/// Returns whether the unread word at an index is one of [`UNRESERVED`] that names the subject of the line.
fn is_subject(words: &Words<'_>, ahead: usize, nodes: &[String]) -> bool {
    let [first, second, rest @ ..] = &words.rest()[ahead..] else { return false };
    if !first.is_any(&UNRESERVED) {
        return false;
    }
    // A type of message or a timer starts with a capital letter, as in `duplicate Append from n1 to n2`.
    let is_verb = verb_of(*second).is_some() || second.is_any(&["retries", "retry", "then"]);
    let is_call = is_verb && !second.text.starts_with(char::is_uppercase);
    let has_predicate = (1..rest.len() + 2).any(|later| keyword_at(words, later).is_some());
    is_call || has_predicate && find_node(nodes, *first).is_some()
}

/// Returns the keyword that starts at an unread word, and the number of words that stand for it.
fn keyword_at(words: &Words<'_>, ahead: usize) -> Option<(&'static str, usize)> {
    for (keyword, phrases) in PHRASES {
        if let Some(length) =
            phrases.iter().chain([&keyword]).find_map(|phrase| words.phrase_at(ahead, phrase))
        {
            return Some((keyword, length));
        }
    }
    if ahead > 0 {
        return None;
    }
    KEYWORDS.into_iter().find_map(|(keyword, _)| Some((keyword, words.phrase_at(0, keyword)?)))
}

/// Reads the `length` words before a verb: `A`, `a client`, `client A` or `node n2`.
fn read_caller<'l>(words: &mut Words<'l>, length: usize, nodes: &[String]) -> Result<Caller<'l>, LineError> {
    let mut subject: Vec<Word<'l>> = (0..length).filter_map(|_| words.take()).collect();
    if length > 1 {
        subject.pop_if(|word| word.is("then"));
    }
    let (title, name) = match subject[..] {
        [name] => (None, name),
        [article, name] if article.is("a") && name.is("client") => (None, name),
        [title, name] if title.is_any(&TITLES) => (Some(title), name),
        _ => {
            let last = subject[subject.len() - 1];
            let message = format!(
                "expected one client before the operation, found `{}`",
                words.excerpt(subject[0], last)
            );
            return Err(subject[0]
                .error(message)
                .with_hint("each operation has a line of its own, such as `A writes X=5`"));
        }
    };

    let is_keyword = setup::KEYWORDS.into_iter().chain(KEYWORDS).any(|(keyword, _)| name.is(keyword))
        && !name.is_any(&UNRESERVED);
    if name.is_reserved()
        || name.is_symbol()
        || name.is_any(&PRONOUNS)
        || name.text.contains(APOSTROPHES)
        || is_keyword
    {
        let message = format!("`{}` cannot be the name of a client", name.excerpt());
        return Err(name.error(message).with_hint("use a name such as `A`"));
    }

    let node = find_node(nodes, name);
    let prefix = |text: &str| text.trim_end_matches(|c: char| c.is_ascii_digit()).to_lowercase();
    let looks_like_node = nodes.iter().any(|node| {
        prefix(node).len() < node.len()
            && prefix(node) == prefix(name.text)
            && prefix(node).len() < name.text.len()
    });
    let must_be_node = title.map_or(looks_like_node, |title| !title.is_any(&["client", "process"]));
    if must_be_node && node.is_none() {
        return Err(super::names::unknown_node(nodes, name));
    }

    let has_node_title = title.is_some_and(|title| !title.is("client"));
    Ok(Caller { name, node: if has_node_title { node } else { None } })
}

/// Returns the error for a line that has neither a keyword nor a verb.
fn unknown_step(words: &Words<'_>, nodes: &[String]) -> LineError {
    let first = words.rest()[0];
    let overview = super::hints::for_unknown_step(words.rest());
    let is_keyword = |word: Word<'_>| super::repairs::nearest_keyword(word).is_some();

    let culprit = words.rest().iter().copied().take(3).find(|&word| is_keyword(word));
    let Some(second) = words.peek(1).filter(|_| !is_keyword(first)) else {
        return first.error(format!("unknown step `{}`", first.excerpt())).with_hints(overview);
    };
    let protocol_verbs = ["sends", "receives", "replicates", "broadcasts", "votes", "accepts", "commits"];
    if let Some(verb) = words.rest().iter().find(|word| word.is_any(&protocol_verbs)) {
        let hint = "the strategy sends the messages; a step holds them back with `reaching`, and `deliver` releases them";
        return verb.error(format!("unknown operation `{}`", verb.excerpt())).with_hint(hint);
    }

    if first.is_any(&["reconnect", "rejoin", "unisolate"]) || second.is_any(&["reconnects", "rejoins"]) {
        return first
            .error("no step repairs the links of only one node")
            .with_hint("`heal` repairs all links");
    }

    let is_predicate = |word: &Word<'_>| !word.is_reserved() && find_node(nodes, *word).is_none();
    let culprit = culprit.or_else(|| words.rest()[1..].iter().copied().find(is_predicate)).unwrap_or(second);
    if let Some((keyword, example)) = KEYWORDS.into_iter().find(|(keyword, _)| culprit.is(keyword)) {
        return culprit.error(format!("`{keyword}` must start its line")).with_example(example);
    }
    culprit.error(format!("unknown operation `{}`", culprit.excerpt())).with_hints(overview)
}
