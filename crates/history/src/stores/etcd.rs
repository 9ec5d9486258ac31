//! etcd's requests and responses, and their descriptions in reports.

#![allow(missing_docs)] // the undocumented names are those of etcd's API

use std::fmt;

use anachron_vocabulary::Value;

use super::watch::{Change, Watch};

/// The typed contents of an etcd history.
#[derive(Debug, Default)]
#[allow(missing_docs)] // the names document the fields
pub struct EtcdHistory {
    /// The request of each record, and its response if there was one.
    pub operations: Vec<(Request, Option<Response>)>,
    pub watches: Vec<Watch>,
}

/// A read of one key or of a range of keys.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Range {
    pub start: String,
    /// The exclusive end. It is empty for a single key, and `\0` for no upper bound.
    pub end: String,
    /// The maximum number of keys to return, if positive.
    pub limit: i64,
    pub keys_only: bool,
}

/// A comparison in a transaction. An absent key has revision 0 and version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Condition {
    pub key: String,
    /// Whether the key's version is compared, rather than the revision of its last change.
    pub is_version: bool,
    pub expected: i64,
}

/// One operation in a branch of a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Step {
    Range(Range),
    /// A put, with a lease unless `lease` is 0.
    Put {
        key: String,
        value: Value,
        lease: i64,
    },
    Delete(String),
}

/// A request. Plain puts and deletes are transactions without conditions.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Request {
    /// A read at a revision, or else of the current state.
    Range(Range, Option<i64>),
    /// The first branch runs if all conditions hold, and otherwise the second.
    Txn {
        conditions: Vec<Condition>,
        branches: [Vec<Step>; 2],
    },
    Grant(i64),
    Revoke(i64),
    Compact(i64),
    Defragment,
    /// Waiting for the next response to a watch.
    Watch,
}

/// The state of a key that exists.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Entry {
    pub value: Value,
    /// The revision of the last put.
    pub modified: i64,
    /// The number of puts since the key was absent, or 0 in a report that has no versions.
    pub version: i64,
}

/// The result of a range or of a step of a transaction.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Rows {
    pub entries: Vec<(String, Entry)>,
    /// The number of keys in the range, regardless of its limit.
    pub count: Option<i64>,
    pub deleted: Option<i64>,
}

/// An event of a watch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WatchEvent {
    pub change: Change,
    pub is_create: bool,
    pub previous: Option<Entry>,
}

/// An error that depends only on the state of the store.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rejection {
    Compacted,
    FutureRevision,
    LeaseNotFound,
}

/// The contents of a response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Body {
    Range(Rows),
    Txn {
        has_failed: bool,
        results: Vec<Rows>,
    },
    /// The lease's ID, or 0 if only the request has it.
    Granted(i64),
    Revoked,
    Compacted,
    Defragmented,
    Rejected(Rejection),
    /// The request was executed, but its result is unknown.
    Persisted,
    Events {
        events: Vec<WatchEvent>,
        is_progress: bool,
    },
}

/// A response, with the store's revision if the report has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Response {
    pub body: Body,
    pub revision: Option<i64>,
}

impl Request {
    /// Returns the name of the request's operation in a history.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Range(..) => "range",
            Self::Txn { .. } => "txn",
            Self::Grant(_) => "leaseGrant",
            Self::Revoke(_) => "leaseRevoke",
            Self::Compact(_) => "compact",
            Self::Defragment => "defragment",
            Self::Watch => "watch",
        }
    }

    /// Returns the steps of a transaction's failure or success branch. Other requests have none.
    pub fn branch(&self, has_failed: bool) -> &[Step] {
        if let Self::Txn { branches, .. } = self { &branches[usize::from(has_failed)] } else { &[] }
    }

    /// Iterates over the steps of both branches.
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.branch(false).iter().chain(self.branch(true))
    }

    /// Returns whether the request never changes the store.
    pub fn is_read(&self) -> bool {
        !matches!(self, Self::Grant(_) | Self::Revoke(_) | Self::Compact(_))
            && self.steps().all(|step| matches!(step, Step::Range(_)))
    }
}

fn join(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for Range {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.end {
            "" => write!(f, "get({}", self.start)?,
            "\0" => write!(f, "range({}..", self.start)?,
            end => write!(f, "range({}..{end}", self.start)?,
        }
        if self.limit > 0 {
            write!(f, ", limit {}", self.limit)?;
        }
        f.write_str(if self.keys_only { ", keys only)" } else { ")" })
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({})={}", if self.is_version { "version" } else { "mod" }, self.key, self.expected)
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(range) => range.fmt(f),
            Self::Put { key, value, lease: 0 } => write!(f, "put({key}, {value})"),
            Self::Put { key, value, lease } => write!(f, "put({key}, {value}, lease {lease})"),
            Self::Delete(key) => write!(f, "delete({key})"),
        }
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(range, None) => range.fmt(f),
            Self::Range(range, Some(revision)) => write!(f, "{range} at revision {revision}"),
            Self::Txn { conditions, branches: [success, failure] } => {
                match (&**conditions, &**success, &**failure) {
                    ([], [step], []) => step.fmt(f),
                    ([], _, []) => write!(f, "txn({})", join(success)),
                    (_, _, []) => write!(f, "if({}) then({})", join(conditions), join(success)),
                    _ => {
                        write!(f, "if({}) then({}) else({})", join(conditions), join(success), join(failure))
                    }
                }
            }
            Self::Grant(number) | Self::Revoke(number) | Self::Compact(number) => {
                write!(f, "{}({number})", self.name())
            }
            Self::Defragment | Self::Watch => write!(f, "{}()", self.name()),
        }
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (mod {}, version {})", self.value, self.modified, self.version)
    }
}

impl fmt::Display for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}]", join(self.entries.iter().map(|(key, entry)| format!("{key}={entry}"))))?;
        if let Some(count) = self.count.filter(|&count| usize::try_from(count) != Ok(self.entries.len())) {
            write!(f, " of {count}")?;
        }
        self.deleted
            .filter(|&deleted| deleted != 0)
            .map_or(Ok(()), |deleted| write!(f, " and {deleted} deleted"))
    }
}

impl fmt::Display for WatchEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_create { "new " } else { "" }, self.change)?;
        self.previous.as_ref().map_or(Ok(()), |previous| write!(f, " replacing {previous}"))
    }
}

impl Response {
    /// Describes the response to `request`.
    pub fn describe(&self, request: &Request) -> String {
        let body = match &self.body {
            Body::Range(rows) => rows.to_string(),
            Body::Txn { has_failed, results } => {
                let results = join(results.iter().enumerate().map(|(index, rows)| {
                    let is_blank = rows.entries.is_empty() && rows.count.unwrap_or(0) == 0;
                    match (request.branch(*has_failed).get(index), rows.deleted) {
                        (Some(Step::Delete(_)), Some(deleted)) if is_blank => format!("{deleted} deleted"),
                        (Some(Step::Put { .. } | Step::Delete(_)), None | Some(0)) if is_blank => {
                            "ok".to_owned()
                        }
                        _ => rows.to_string(),
                    }
                }));
                match request {
                    _ if *has_failed => format!("else({results})"),
                    Request::Txn { conditions, .. } if conditions.is_empty() && !results.is_empty() => {
                        results
                    }
                    _ => format!("then({results})"),
                }
            }
            Body::Granted(0) => "granted".to_owned(),
            Body::Granted(lease) => format!("granted {lease}"),
            Body::Revoked => "revoked".to_owned(),
            Body::Compacted => "compacted".to_owned(),
            Body::Defragmented => "defragmented".to_owned(),
            Body::Rejected(Rejection::Compacted) => "error (revision compacted)".to_owned(),
            Body::Rejected(Rejection::FutureRevision) => "error (future revision)".to_owned(),
            Body::Rejected(Rejection::LeaseNotFound) => "error (lease not found)".to_owned(),
            Body::Persisted => "persisted".to_owned(),
            Body::Events { events, is_progress: true } if events.is_empty() => "progress".to_owned(),
            Body::Events { events, .. } => format!("[{}]", join(events)),
        };
        match self.revision {
            Some(revision) => format!("{body}, rev {revision}"),
            None => body,
        }
    }
}
