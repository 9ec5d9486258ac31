//! Puts a [`Statement`] into words.

use anachron_node::Datum;
use anachron_vocabulary::{NodeId, OperationId};

use super::{Claim, Progress, Spread, Statement};
use crate::cause::chain::Chain;

impl Chain<'_> {
    pub(in crate::cause) fn say(&self, statement: &Statement<'_>) -> String {
        let &Statement { node, operation, step, ref claim } = statement;
        let (name, label) = (self.name(node), self.short_label(operation));
        let step_taken = &self.trace.steps[step];

        match *claim {
            Claim::Acknowledged(ref spread) => self.response(operation, node, step) + &self.spread(spread),
            Claim::Responded { ref copies, origin, is_unwritten } => {
                self.response(operation, node, step)
                    + &self.source(node, copies)
                    + &self.origin(origin, is_unwritten)
            }
            Claim::OwnCopy(None) => "its own copy held no written value".to_owned(),
            Claim::OwnCopy(stored) => format!("its own copy held {}", self.stored(stored)),
            Claim::Answered(message) => {
                let (kind, receiver) =
                    (self.phrases.quoted(&message.summary.kind), self.phrases.endpoint(message.to));
                format!("{name} sent {kind} about {label} to {receiver}")
            }
            Claim::LastChange(before, after) => {
                let key = self.phrases.object(self.trace.history.record(operation).key, "register");
                format!(
                    "{name} last changed {key} here, from {} to {}",
                    self.stored(before),
                    self.stored(after)
                )
            }
            Claim::Unreached => {
                let age = step_taken.at.since(self.trace.steps[self.called(operation)].at);
                format!("{label} had not reached {name} yet, {} after it was called", self.duration(age.0))
            }
            Claim::Unlogged => format!("{label} was not in {name}'s log"),
            Claim::NeverHeld => format!("{name}'s copy had not held the value of {label}"),
            Claim::NotHeld => format!("{name}'s copy did not hold the value of {label}"),
            Claim::Logged(index, ref progress) => {
                format!("{name} had {label} at index {index} of its log{}", progress_clause(progress))
            }
            Claim::UnloggedAtRestart => format!("{name} restarted, and {label} was no longer in its log"),
            Claim::NotHeldAtRestart => {
                format!("{name} restarted, and its copy did not hold the value of {label}")
            }
            Claim::CommitRolledBack => format!(
                "{name} restarted, which rolled its copy back from commit index {} to {}",
                step_taken.before.commit_index, step_taken.after.commit_index
            ),
            Claim::CopyRolledBack(before, after) => {
                format!(
                    "{name} restarted, which changed its copy from {} to {}",
                    self.stored(before),
                    self.stored(after)
                )
            }
        }
    }

    fn spread(&self, spread: &Spread) -> String {
        match spread {
            Spread::Reached(nodes) => format!(" after it had reached {}", self.phrases.nodes(nodes)),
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
