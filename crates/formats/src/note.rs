//! Notes for the user on how a file was interpreted.

use std::fmt;

use anachron_syntax::error::quoted;
use anachron_vocabulary::Value;

/// Something that was inferred, ignored, rewritten or detected while reading a history.
///
/// `Display` formats it as one sentence without a full stop.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Note {
    /// The values are Jepsen's independent keys, `[key value]`.
    IndependentKeys,
    /// Fields that were recognized as aliases. Each pair is the alias and the standard field name.
    Understood(Vec<(String, &'static str)>),
    /// Fields that were neither used nor declared as ignored.
    NotRead(Vec<String>),
    /// The last line was truncated, as can happen when a test is killed, and was ignored.
    LastLineCut {
        /// The line number, starting from 1.
        line: usize,
    },
    /// Operations, objects or lines that are not represented in the history.
    LeftOut {
        /// The number of items.
        count: usize,
        /// A plural description of the items.
        what: &'static str,
    },
    /// A compressed file is truncated. Only the intact part was read.
    PackedFileCut,
    /// Register values have versions, which are checked separately.
    Versions,
    /// No event specifies a process, so all were assigned to one.
    OneProcess,
    /// The file contains this many test runs, each with separate objects.
    Runs(usize),
    /// The file ends before the bracket that closes the history.
    Unclosed,
    /// An analysis report in a Jepsen log, which repeats the history, was ignored.
    Report,
    /// No operation specifies a client, so each was assigned to a separate one.
    NoClients,
    /// This many lines or events are not client operations, and were ignored.
    Remarks(usize),
    /// Results that no model checks.
    NotJudged {
        /// The name of the operation that returned them.
        operation: String,
        /// The number of results.
        answers: usize,
        /// The first such result.
        example: String,
    },
    /// This many lock operations were rejected. They count as failed.
    Refused(usize),
    /// Lock results 1 and 0 were interpreted as success and failure.
    OneAndZero,
    /// An operation returned this value, which was never inserted, so it was interpreted as "the collection
    /// is empty".
    Empty(String),
    /// This many multi-key operations are checked separately on each key.
    KeyByKey(usize),
    /// The store's revision decreased between two non-overlapping operations.
    RevisionBack {
        /// The revision that the earlier operation returned.
        from: i64,
        /// The lower revision that the later operation returned.
        to: i64,
    },
    /// Puts are conditional on the key's version.
    PutIfVersion,
    /// The file describes logs with offsets.
    Log,
    /// The file is a table with these columns.
    Table(Vec<String>),
    /// The file describes a bank workload. Reads are checked by the total of all accounts.
    Bank,
    /// The file has `r(key,value,session,transaction)` lines, the format of Plume and related checkers.
    Plume,
    /// The file is dbcop's JSON.
    Dbcop,
    /// The history has no timestamps, so only the order of each client's operations is known.
    NoClock,
    /// Reads, writes and appends without timestamps were converted to single-step transactions.
    SingleStepTransactions,
    /// A description of the first poll that skipped messages or went backwards.
    PollAnomaly(String),
    /// The meaning that was inferred for the results of an update.
    ResultsAs {
        /// The name of the operation.
        operation: String,
        /// What each result is, such as "the previous value".
        meaning: &'static str,
    },
    /// The fields that the mapping declares as ignored.
    DeclaredIgnored(Vec<String>),
    /// A description of a rule of the mapping that matches nothing in the file.
    UnmatchedRule(String),
    /// Generated IDs were rewritten as insertions into a set.
    UniqueIds,
    /// The words that a rule such as `unknown = *` matched.
    OtherOutcomes(Vec<String>),
    /// The kinds of operation that were called but never succeeded, so that a pass says nothing about them.
    NeverSucceeded(Vec<String>),
    /// A field that is 0 or `false` in every delete. It is read as unset, but may say that the key did not exist.
    UnsetResult {
        /// The path of the field.
        field: String,
        /// The rule of a mapping that has the field checked.
        rule: String,
    },
    /// The text lists each process's operations without times.
    ProgramOrder,
    /// The text lists each process's operations with their intervals.
    Intervals,
    /// The text lists invocations and responses, whose order is taken as real time.
    EventOrder,
    /// The text draws each operation between two bars, whose columns are taken as real time.
    Drawing,
    /// A clause that states the meaning of a field, which only the entire file shows.
    Settled(String),
    /// The distinct errors that were read as unknown outcomes.
    UnknownErrors(Vec<String>),
    /// Lookups returned this 0 or `""`, which nothing writes, so it was replaced with `null`.
    ZeroIsAbsent(Value),
    /// Each put whose result was "maybe" became two operations, so the history has more operations and clients than the file.
    SplitPuts {
        /// The number of operations that were added.
        puts: usize,
        /// The number of clients that were added.
        clients: usize,
    },
}

impl Note {
    /// Returns the fields that the note lists as neither read nor declared.
    pub(super) fn unread_fields(&self) -> &[String] {
        if let Self::NotRead(paths) = self { paths } else { &[] }
    }

    /// Returns whether the note says that the end of the file is missing.
    pub fn is_truncation(&self) -> bool {
        matches!(self, Self::LastLineCut { .. } | Self::Unclosed | Self::PackedFileCut)
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::IndependentKeys => {
                f.write_str("values are read as Jepsen `[key value]` tuples; `--keys none` disables this")
            }
            Self::Understood(names) => {
                let names: Vec<String> =
                    names.iter().map(|(name, known)| format!("{} as `{known}`", quoted(name))).collect();
                write!(f, "interpreted {}", format_list(&names))
            }
            Self::NotRead(names) => write!(f, "ignored fields: {}", quote_list(names)),
            Self::LastLineCut { line } => write!(f, "ignored the truncated last line (line {line})"),
            Self::LeftOut { count, what } => write!(f, "ignored {what}: {count}"),
            Self::PackedFileCut => f.write_str("the compressed file is truncated; only the intact part was read"),
            Self::Versions => f.write_str("values are read as `[version value]`"),
            Self::OneProcess => f.write_str("no event specifies a process, so all are assigned to one process"),
            Self::Runs(runs) => write!(f, "the file contains {runs} test runs, each with separate objects"),
            Self::Unclosed => f.write_str("the file ends before the history's closing bracket"),
            Self::Report => f.write_str("ignored the analysis after the history, which repeats its operations"),
            Self::NoClients => f.write_str("no operation specifies a client, so each is assigned to a separate client"),
            Self::Remarks(1) => f.write_str("ignored 1 line that is not an operation"),
            Self::Remarks(lines) => write!(f, "ignored {lines} lines that are not operations"),
            Self::NotJudged { operation, answers: count, example } => {
                write!(f, "the results of `{operation}` are not checked ({count} in total, starting with {example})")
            }
            Self::Refused(1) => f.write_str("1 lock operation was rejected, and counts as failed"),
            Self::Refused(count) => write!(f, "{count} lock operations were rejected, and count as failed"),
            Self::OneAndZero => f.write_str("lock results 1 and 0 are read as success and failure"),
            Self::Empty(word) => {
                write!(f, "{} was returned but never inserted, so it is read as \"empty\"", quoted(word))
            }
            Self::KeyByKey(1) => f.write_str("1 multi-key operation is checked per key; its atomicity is not checked"),
            Self::KeyByKey(count) => {
                write!(f, "{count} multi-key operations are checked per key; their atomicity is not checked")
            }
            Self::RevisionBack { from, to } => write!(
                f,
                "the store's revision decreased from {from} to {to}, which a linearizable store does not \
                 allow; only values are checked, not revisions"
            ),
            Self::PutIfVersion => f.write_str(
                "a versioned key is checked as a register of `[value, version]`; a put succeeds only if the \
                 key has the expected version",
            ),
            Self::Log => f.write_str(
                "a log with offsets is checked as a register that stores its last entry, `[offset, \
                 message]`; a poll may return any message sent before the poll returned",
            ),
            Self::Bank => f.write_str("transfers preserve the sum of all balances, so reads are checked by their total"),
            Self::Table(columns) => write!(f, "the file is read as a table with columns {}", format_list(columns)),
            Self::Plume => f.write_str("lines are read as `r(key,value,session,transaction)`, with initial value 0"),
            Self::Dbcop => f.write_str("the file is read as a dbcop history, with sessions numbered from 1"),
            Self::NoClock => f.write_str("the history has no timestamps, so real-time order is not checked"),
            Self::SingleStepTransactions => f.write_str(
                "each client's operations are ordered as in the file, which tests sequential consistency rather than \
                 linearizability",
            ),
            Self::ProgramOrder => f.write_str(
                "spacing is not read as time, so only each process's own order counts; to state real time, give every \
                 operation an interval, as in `W(x)1 @0-5`",
            ),
            Self::Intervals => f.write_str("real time is read from the intervals, not from spacing; intervals that touch are concurrent"),
            Self::Drawing => f.write_str("the columns of the bars are read as real time; operations that share a column are concurrent, and one without a closing bar never returns"),
            Self::EventOrder => f.write_str("the order of the events is read as real time; an invocation without a response is pending"),
            Self::ResultsAs { operation, meaning } => write!(f, "the result of `{operation}` is read as {meaning}"),
            Self::PollAnomaly(description) | Self::UnmatchedRule(description) => f.write_str(description),
            Self::DeclaredIgnored(names) => write!(f, "fields declared as ignored: {}", quote_list(names)),
            Self::Settled(premise) => write!(f, "inferred from the entire file that {premise}"),
            Self::UnknownErrors(texts) => {
                let texts: Vec<String> = texts.iter().map(|text| format!("{text:?}")).collect();
                write!(f, "errors that count as unknown outcomes: {}", format_list(&texts))
            }
            Self::ZeroIsAbsent(zero) => write!(f, "{zero} was returned for a key to which nothing writes it, so it is read as \"no value\""),
            Self::SplitPuts { puts, .. } => write!(f, "each put with the result \"maybe\" is checked as two operations ({puts} in the file)"),
            Self::UniqueIds => f.write_str("generating an ID is checked as adding it to a set that must not contain it"),
            Self::OtherOutcomes(words) => write!(f, "`*` in the mapping matched {}", quote_list(words)),
            Self::NeverSucceeded(kinds) => write!(f, "no `{}` succeeded", kinds.join("` or `")),
            Self::UnsetResult { field, rule } => write!(
                f,
                "{} is 0 or `false` in every delete, so it is read as unset; pass `--names {rule}` if it says \
                 whether the key existed",
                quoted(field)
            ),
        }
    }
}

/// Like [`format_list`], but quotes the names.
pub(super) fn quote_list(names: &[String]) -> String {
    format_list(&names.iter().map(|name| quoted(name)).collect::<Vec<_>>())
}

/// Joins names with commas, and abbreviates a long list.
pub(super) fn format_list(names: &[String]) -> String {
    const MAX_SHOWN: usize = 12;
    let shown = names[..names.len().min(MAX_SHOWN)].join(", ");
    if names.len() > MAX_SHOWN { format!("{shown} and {} more", names.len() - MAX_SHOWN) } else { shown }
}
