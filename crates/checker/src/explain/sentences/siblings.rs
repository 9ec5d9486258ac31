//! Sentences about a read that returns several concurrent versions (siblings).
//!
//! A store with version vectors returns siblings as a list. No operation writes that list, so the checker finds a
//! garbage read, and this module describes it in terms of the versions.

use anachron_vocabulary::{OperationId, Value};

use crate::Model;
use crate::explain::explanation::Sentence;
use crate::explain::fact::Fact;
use crate::explain::render::{Renderer, format_value, list};
use crate::explain::subject::Subject;

/// A read of a register that returned a list of two or more of the register's values.
pub(crate) struct SiblingRead<'a> {
    read: OperationId,
    versions: &'a [Value],
}

impl<'a> SiblingRead<'a> {
    /// Returns `None` unless each element of the result is distinct, and is the initial value or the value of a write
    /// that started before `read` returned. That write may have failed, because replicas can keep a failed write.
    pub(crate) fn parse(subject: &Subject<'a>, read: OperationId) -> Option<Self> {
        let is_register = matches!(subject.model(), Model::Register | Model::CasRegister | Model::KeyValue);
        let result = subject.observed_value(read).filter(|_| is_register)?;
        let Value::List(versions) = result else { return None };
        let attempts = |value| subject.writers(value).into_iter().chain(subject.failed_writers(value));
        let is_version = |(index, value)| {
            !versions[..index].contains(value)
                && (subject.initial() == value || attempts(value).any(|write| !subject.precedes(read, write)))
        };
        let is_sibling_read = subject.record(read).operation.is_read()
            && versions.len() > 1
            && attempts(result).next().is_none()
            && versions.iter().enumerate().all(is_version);
        is_sibling_read.then_some(Self { read, versions })
    }

    pub(crate) fn summary(&self, renderer: &Renderer<'_>) -> String {
        let (read, count) = (renderer.operation(self.read), self.versions.len());
        let kind = if self.are_concurrent(renderer.subject) { "concurrent " } else { "" };
        format!("{read}, which is {count} {kind}versions instead of one value")
    }

    /// Returns whether each version has a client of its own, which need not have seen the other versions. The initial
    /// value precedes every write, and one client's writes follow each other.
    fn are_concurrent(&self, subject: &Subject<'_>) -> bool {
        let mut earlier_clients = Vec::new();
        self.versions.iter().all(|version| {
            let writes = subject.writers(version).into_iter().chain(subject.failed_writers(version));
            let clients: Vec<_> = writes.map(|write| subject.record(write).client).collect();
            let has_own_client = clients.iter().any(|client| !earlier_clients.contains(client));
            earlier_clients.extend(clients);
            has_own_client
        })
    }

    /// Restates the argument for a garbage read: the read, the absence of a writer, and the conclusion.
    pub(crate) fn sentences(&self, renderer: &Renderer<'_>, steps: Vec<Vec<Fact>>) -> Vec<Sentence> {
        let (object, label) = (renderer.object(), renderer.label(self.read));
        let versions = list(&self.versions.iter().map(format_value).collect::<Vec<_>>());
        let texts = [
            renderer.describe_fact(&Fact::Did(self.read)),
            format!(
                "{versions} are separate versions of {object} (siblings): no operation wrote them together."
            ),
            format!(
                "A linearizable register has one value at a time, so {label} had to return a single version."
            ),
        ];
        steps.into_iter().zip(texts).map(|(facts, text)| Sentence { facts, text }).collect()
    }
}
