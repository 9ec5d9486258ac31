//! Puts a clause into words, and has the wording of a [`Statement`].

use anachron_node::Datum;
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Reply};

use super::{Claim, Progress, Spread, Statement};
use crate::cause::chain::{Chain, Clause};

/// The words for a statement.
pub(in crate::cause) trait Wording {
    fn say(&self, chain: &Chain<'_>) -> String;
}

impl Wording for Statement<'_> {
    fn say(&self, chain: &Chain<'_>) -> String {
        let &Statement { node, operation, step, ref claim } = self;
        let name = chain.name(node);
        let label = || chain.mention(operation);
        let step_taken = &chain.trace.steps[step];

        match *claim {
            Claim::Acknowledged(ref spread) => chain.response(operation, node, step) + &chain.spread(spread),
            Claim::Responded { ref copies, origin, is_unwritten } => {
                chain.response(operation, node, step)
                    + &chain.source(node, copies)
                    + &chain.origin(origin, is_unwritten)
            }
            Claim::OwnCopy(None) => "its own copy held no written value".to_owned(),
            Claim::OwnCopy(stored) => format!("its own copy held {}", chain.stored(stored)),
            Claim::Answered(message) => {
                let (kind, receiver) =
                    (chain.phrases.quoted(&message.summary.kind), chain.phrases.endpoint(message.to));
                format!("{name} sent {kind} about {} to {receiver}", label())
            }
            Claim::LastChange(before, after) => {
                let key = chain.phrases.object(chain.trace.history.record(operation).key, "register");
                format!(
                    "{name} last changed {key} here, from {} to {}",
                    chain.stored(before),
                    chain.stored(after)
                )
            }
            Claim::Unreached => {
                let age = step_taken.at.since(chain.trace.steps[chain.called(operation)].at);
                format!(
                    "{} had not reached {name} yet, {} after it was called",
                    label(),
                    chain.duration(age.0)
                )
            }
            Claim::Unsent => format!("no node had sent {} to {name}", label()),
            Claim::Unlogged => format!("{} was not in {name}'s log", label()),
            Claim::NeverHeld => format!("{name}'s copy had not held the value of {}", label()),
            Claim::NotHeld => format!("{name}'s copy did not hold the value of {}", label()),
            Claim::Logged(index, ref progress) => {
                format!("{name} had {} at index {index} of its log{}", label(), progress_clause(progress))
            }
            Claim::UnloggedAtRestart => format!("{name} restarted, and {} was no longer in its log", label()),
            Claim::NotHeldAtRestart => {
                format!("{name} restarted, and its copy did not hold the value of {}", label())
            }
            Claim::CommitRolledBack => format!(
                "{name} restarted, which rolled its copy back from commit index {} to {}",
                step_taken.before.commit_index, step_taken.after.commit_index
            ),
            Claim::CopyRolledBack(before, after) => {
                format!(
                    "{name} restarted, which changed its copy from {} to {}",
                    chain.stored(before),
                    chain.stored(after)
                )
            }
        }
    }
}

impl Chain<'_> {
    /// Joins the statements of a clause, and appends its citations.
    pub(in crate::cause) fn text(&self, clause: &Clause<'_>) -> String {
        let parts: Vec<String> = clause.parts.iter().map(|(statement, _)| statement.say(self)).collect();
        clause.citations.iter().fold(parts.join("; "), |text, citation| format!("{text} [{citation}]"))
    }

    /// Describes a response without its source: `n1 served op3 (read x=5) as leader in term 2`.
    fn response(&self, id: OperationId, node: NodeId, step: usize) -> String {
        let record = self.input.history.record(id);
        let verb = match (&record.operation, &record.outcome) {
            (_, Outcome::Failed) => "rejected",
            (operation, _) if operation.is_read() => "served",
            (_, Outcome::Ok(Reply::Answer(false))) => "returned false for",
            (Operation::Acquire, _) => "granted",
            (Operation::Transaction(_), _) => "committed",
            _ => "acknowledged",
        };
        let role = self.role(self.trace.steps[step].after);
        format!("{} {verb} {}{role}", self.name(node), self.mention(id))
    }

    fn spread(&self, spread: &Spread) -> String {
        match spread {
            Spread::Holders(nodes) => {
                let verb = if self.trace.has_log { "logged" } else { "stored" };
                format!(" after {} had {verb} it", self.phrases.nodes(nodes))
            }
            Spread::Nowhere => " before it had reached another node".to_owned(),
            Spread::InNoLog => " when it was in no other node's log".to_owned(),
            Spread::Unknown => String::new(),
        }
    }

    fn source(&self, responder: NodeId, copies: &[NodeId]) -> String {
        match *copies {
            [] => String::new(),
            [only] if only == responder => " from its own copy".to_owned(),
            [only] => format!(" from the copy on {}", self.name(only)),
            _ => format!(" from the copies on {}", self.phrases.nodes(copies)),
        }
    }

    fn origin(&self, origin: Option<OperationId>, is_unwritten: bool) -> String {
        match origin {
            Some(origin) => format!(", with the value from {}", self.passing_label(origin)),
            None if is_unwritten => ", which held no written value".to_owned(),
            None => String::new(),
        }
    }

    fn stored(&self, stored: Option<&Datum>) -> String {
        match stored {
            None => "nothing".to_owned(),
            Some(Datum::Value(value)) => self.value(value),
            Some(Datum::Versions(versions)) if versions.len() == 1 => self.version(&versions[0]),
            Some(other) => self.phrases.datum(other),
        }
    }
}

fn progress_clause(progress: &Progress) -> String {
    match progress {
        Progress::Uncommitted(commit_index) => format!(", but its commit index was only {commit_index}"),
        Progress::Unapplied => ", but had not applied it".to_owned(),
        Progress::NotHeld => ", but its copy did not hold that value".to_owned(),
        Progress::Unknown => String::new(),
    }
}
