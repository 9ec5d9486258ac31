//! Reads the clauses with which a step ends, such as `at n2` and `reaching n1`.

use anachron_environment::script::{Attempt, Reach, StepAction};

use super::compile::Compiler;
use super::words::{LineError, Mark, Word, Words, quote};
use crate::suggest::join_or;

/// The words that may stand for `at`.
const PREPOSITIONS: [&str; 5] = ["at", "on", "via", "from", "to"];

/// What decides how the clauses of an operation are read.
#[derive(Clone, Copy, Default)]
pub(super) struct CallContext {
    pub(super) is_read: bool,
    pub(super) is_write: bool,
    /// Whether the caller has the name of a node.
    pub(super) is_at_node: bool,
}

fn clauses_of(action: &StepAction) -> &'static [&'static str] {
    match action {
        StepAction::Call(_) | StepAction::Retry(_) => &["at", "reaching", "without reply", "without sync"],
        StepAction::Promote(_) | StepAction::Timeout(_) => &["reaching", "until elected", "without sync"],
        StepAction::Deliver(links) if !links.to.is_empty() => {
            &["reaching", "until elected", "without reply", "without sync", "once"]
        }
        StepAction::Deliver(_) | StepAction::Sync(_) | StepAction::Fire(..) => {
            &["reaching", "until elected", "without reply", "without sync"]
        }
        StepAction::Fault | StepAction::Wait(_) => &["reaching", "without sync"],
        StepAction::Drop(_) | StepAction::Duplicate(_) | StepAction::Show => &[],
    }
}

impl Compiler<'_> {
    /// Reads the clauses of a step, up to its outcome. Returns its limits, and the echo of the clauses.
    pub(super) fn read_clauses(
        &self,
        action: &mut StepAction,
        call: CallContext,
        words: &mut Words<'_>,
    ) -> Result<(Reach, String), LineError> {
        let allowed = clauses_of(action);
        let mut reach = Reach::default();
        let mut seen = Vec::new();

        while let Some(word) = words.peek(0).filter(|_| !words.is_at_outcome()) {
            if word.is("only") && words.peek(1).is_some_and(|next| next.is_any(&["reaching", "once"])) {
                words.take();
            }
            let is_location = word.is_any(&PREPOSITIONS) && allowed.contains(&"at");
            let clause = if is_location {
                words.take().map(|_| "at")
            } else {
                allowed.iter().copied().find(|clause| words.accept_phrase(clause))
            };
            let Some(clause) = clause else {
                // After a colon, the error lists the valid outcomes instead.
                if words.last_mark() == Mark::Colon && as_result(word, call, words).is_none() {
                    break;
                }
                return Err(unexpected(word, allowed, call, words));
            };
            if seen.contains(&clause) {
                let message = format!("`{}` repeats the step's `{clause}` clause", word.excerpt());
                return Err(word.error(message).with_repairs(as_result(word, call, words)));
            }

            match (clause, &mut *action) {
                ("at", StepAction::Call(attempt) | StepAction::Retry(attempt)) => {
                    self.read_location(word, attempt, call, seen.last() == Some(&"reaching"), words)?;
                }
                ("reaching", _) => reach.nodes = Some(self.read_reached_nodes(words)?),
                ("without reply", _) => reach.without_reply = true,
                ("without sync", _) => reach.without_sync = true,
                ("until elected", _) => reach.until_elected = true,
                _ => reach.once = true,
            }
            seen.push(clause);
        }

        let location = match action {
            StepAction::Call(attempt) | StepAction::Retry(attempt) => match attempt.node {
                Some(node) => format!(" at {}", self.nodes[node.index()]),
                None if seen.contains(&"at") && call.is_at_node => format!(" at {}", self.leader_noun()),
                None => String::new(),
            },
            _ => String::new(),
        };
        let reached = reach.nodes.as_ref().map(|nodes| self.echo_reach(nodes, action)).unwrap_or_default();
        let flags =
            allowed.iter().filter(|clause| seen.contains(clause) && !["at", "reaching"].contains(clause));
        Ok((reach, flags.fold(location + &reached, |echo, flag| echo + " " + flag)))
    }

    /// Reads the node after a preposition, unless the two are more likely to mean something else.
    fn read_location(
        &self,
        preposition: Word<'_>,
        attempt: &mut Attempt,
        call: CallContext,
        follows_reaching: bool,
        words: &mut Words<'_>,
    ) -> Result<(), LineError> {
        let is_arrow = !preposition.typed.eq_ignore_ascii_case(preposition.text);
        let takes_number = match preposition {
            _ if preposition.is("to") => call.is_write && !is_arrow,
            _ if preposition.is("from") => call.is_read,
            _ => true,
        };
        let is_value = words.peek(0).is_some_and(|next| next.value().is_number()) && !takes_number;
        if is_value || preposition.is("to") && (call.is_read || follows_reaching) {
            return Err(unexpected(preposition, &["at", "reaching", "without reply"], call, words));
        }

        let name = self.read_name(words, false)?;
        let node = if self.is_leader(name.word) { None } else { Some(self.node(name.word)?) };
        // Such a sentence is usually about replication.
        if preposition.is("to") && call.is_at_node && node != attempt.node {
            let message = format!(
                "`{}` does not say whether that node gets the request or a copy",
                words.excerpt(preposition, name.word)
            );
            let repair = words.replaced(preposition, preposition, "reaching");
            return Err(preposition
                .error(message)
                .with_hint(
                    "`at` names the node that gets the request, and `reaching` those that it can contact",
                )
                .with_repairs([repair]));
        }
        attempt.node = node;
        Ok(())
    }
}

fn unexpected(word: Word<'_>, allowed: &[&str], call: CallContext, words: &Words<'_>) -> LineError {
    let mut repairs = vec![format!("{}: {} {}", words.before(word), word.typed, words.after(word))];
    repairs.extend(as_result(word, call, words));
    if word.is("but") {
        repairs.push(words.replaced(word, word, "except"));
    }
    if let Some(&disk) = words.rest().iter().find(|other| word.is("with") && other.is("disk")) {
        repairs.push(words.replaced(word, disk, "without disk"));
    }
    if word.is("only") {
        // In `only on n1` and `on n1 only`, no other node takes part.
        let without = words.replaced(word, word, "");
        repairs.push(format!("{without} reaching nobody"));
    }

    if word.is_any(&["locally", "local", "alone"]) {
        repairs.push(words.replaced(word, word, "reaching nobody"));
    }

    let clauses = (!allowed.is_empty()).then(|| {
        format!("this step can go on with {}, or with `:` and its outcome", join_or(allowed.iter().copied()))
    });
    word.error(format!("unexpected `{}`", word.excerpt()))
        .with_hints(quoting_hint(word, words))
        .with_hints(clauses)
        .with_repairs(repairs)
}

/// Returns a hint if `word` follows a value that is one bare word, as `A` does in `X=Node A`.
fn quoting_hint(word: Word<'_>, words: &Words<'_>) -> Option<String> {
    let (target, value) = words.before(word).rsplit_once('=')?;
    let key = target.split_whitespace().next_back()?;
    let value = Word::new(value.trim());
    if !value.is_plain() {
        return None;
    }

    let rest = words.rest().iter().skip_while(|other| other.offset < word.offset);
    let mut parts = vec![value.text];
    for part in rest.take_while(|other| !other.is_any(&["at", "reaching", "without"])) {
        parts.push(part.typed);
        if part.mark == Mark::Colon {
            break;
        }
    }
    Some(format!("a value with spaces needs quotes, as in `{key}={}`", quote(&parts.join(" "))))
}

/// Rewrites a line such as `B reads X -> 5` with an outcome. `word` is the first that cannot be read.
fn as_result(word: Word<'_>, call: CallContext, words: &Words<'_>) -> Option<String> {
    let mut later = words.rest().iter().filter(|other| other.offset >= word.offset);
    let value = if word.is("=") || word.is("to") && word.typed != word.text {
        later.find(|other| other.offset > word.offset && !other.is_symbol())?
    } else {
        later.find(|other| other.value().is_number())?
    };
    (!call.is_write)
        .then(|| format!("{} {}: returns {}", words.before(word), words.after(*value), value.typed))
}
