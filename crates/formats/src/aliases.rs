//! Recognizes the names that other tools use for the fields of an operation, and interprets the values of
//! their outcome fields.
//!
//! ```text
//! clientId, process, worker  → client        status, ok, error → outcome
//! object, register           → key           start_ns, begin   → call
//! ```
//!
//! Comparisons ignore case, spaces, `_` and `-`.

use anachron_syntax::node::Node;

use super::json_fields::{Field, ReportedOutcome};

/// The aliases of a field, in order of precedence.
struct FieldAliases {
    field: Field,
    /// Aliases that rarely mean anything unrelated to the field, although some, such as `value`, are listed
    /// under several fields. If a line has one that cannot be used, for example a second key, the line may be
    /// rejected.
    strong: &'static str,
    /// Aliases with other common meanings. They rank below the strong ones, and one that cannot be used is
    /// ignored.
    weak: &'static str,
}

/// The aliases of each field, in lower case, without `_` or `-`, and separated by spaces.
const FIELD_ALIASES: [FieldAliases; Field::COUNT] = [
    FieldAliases {
        field: Field::Client,
        strong: "client clientid clientname",
        weak: "process processid proc worker workerid session sessionid thread threadid actor",
    },
    FieldAliases {
        field: Field::Key,
        strong: "key keyname object objectid register resource",
        weak: "lock lockid lockname mutex queue queuename topic k",
    },
    FieldAliases {
        field: Field::F,
        strong: "f op operation optype opname operationtype",
        weak: "function func fn method action command cmd verb type kind name",
    },
    FieldAliases {
        field: Field::Arg,
        strong: "arg args argument arguments value val input",
        weak: "param params payload element item amount delta token v",
    },
    FieldAliases {
        field: Field::Ret,
        strong: "ret returnvalue retval readvalue value val result",
        weak: "returned output response reply answer element item token v",
    },
    FieldAliases {
        field: Field::Call,
        strong: "call",
        weak: "called start started begin began invoke invoked invocation tstart",
    },
    FieldAliases {
        field: Field::Return,
        strong: "return",
        weak: "end ended finish finished complete completed completion stop stopped tend",
    },
    FieldAliases {
        field: Field::Outcome,
        strong: "outcome status",
        weak: "ok success succeeded successful failed failure error err exception timeout timedout unknown \
                indeterminate uncertain ambiguous found exists exist present hit missing notfound absent empty isempty type \
                result state statuscode responsecode httpstatus httpcode",
    },
    FieldAliases { field: Field::Event, strong: "event", weak: "" },
    FieldAliases {
        field: Field::Expected,
        strong: "expected expect old oldvalue",
        weak: "expectedvalue from prev previous compare",
    },
    FieldAliases {
        field: Field::New,
        strong: "new newvalue",
        weak: "to desired update swap set value val v",
    },
];

/// Names that denote a time only if they are followed by one of [`TIME_SUFFIXES`]: `response` is a result,
/// but `response_time` is a time.
const TIMES_WITH_SUFFIX: [(Field, &str); 4] = [
    (Field::Call, "request"),
    (Field::Call, "sent"),
    (Field::Return, "response"),
    (Field::Return, "returned"),
];

/// Suffixes that are stripped from the name of a time field, so that `start_time_ns` matches `start`.
const TIME_SUFFIXES: [&str; 14] = [
    "timestamp",
    "time",
    "nanoseconds",
    "microseconds",
    "milliseconds",
    "seconds",
    "nanos",
    "micros",
    "millis",
    "ts",
    "at",
    "ns",
    "us",
    "ms",
];

/// How well a name matches a field. Lower is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Rank {
    /// Whether the name has other common meanings.
    pub(super) is_weak: bool,
    position: usize,
}

/// How well a name matches each field.
pub(super) type Ranks = [Option<Rank>; Field::COUNT];

/// Returns how well `name` matches each field, or `None` if it matches none.
pub(super) fn ranks(name: &str) -> Option<Ranks> {
    let name = normalize_name(name);
    if name.is_empty() {
        return None;
    }
    let mut ranks = [None; Field::COUNT];
    for FieldAliases { field, strong, weak } in FIELD_ALIASES {
        let is_time = matches!(field, Field::Call | Field::Return);
        let name = if is_time { strip_time_suffixes(&name) } else { &name };
        // The substring search is vectorized, and rules out most names.
        let position =
            |names: &str| names.contains(name).then(|| names.split(' ').position(|alias| alias == name))?;
        let strong = position(strong).map(|position| Rank { is_weak: false, position });
        let weak = || position(weak).map(|position| Rank { is_weak: true, position });
        ranks[field as usize] = strong.or_else(weak);
    }
    let stem = strip_time_suffixes(&name);
    if let Some((field, _)) = TIMES_WITH_SUFFIX.iter().find(|(_, alias)| *alias == stem && stem != name) {
        ranks[*field as usize] = Some(Rank { is_weak: true, position: 0 });
    }
    ranks.iter().any(Option::is_some).then_some(ranks)
}

/// Returns whether the readers interpret or validate a field with this name, even if another field takes precedence.
pub(super) fn is_operation_field(name: &str) -> bool {
    let Some(ranks) = ranks(name) else { return false };
    let has_rank = |field: Field| ranks[field as usize].is_some();
    [Field::Client, Field::Key, Field::Call, Field::Return, Field::Outcome].into_iter().any(has_rank)
        || [Field::F, Field::Arg, Field::Ret, Field::Event]
            .into_iter()
            .any(|field| ranks[field as usize].is_some_and(|rank| !rank.is_weak))
}

/// Returns whether `name` is an alias of the call time or the return time.
pub(super) fn is_call_or_return(name: &str) -> bool {
    let times =
        ranks(name).map_or([None; 2], |ranks| [ranks[Field::Call as usize], ranks[Field::Return as usize]]);
    times.iter().any(Option::is_some)
}

/// Converts a name to lower case and removes word separators.
pub(super) fn normalize_name(name: &str) -> String {
    name.chars().filter(|c| !matches!(c, '_' | '-' | ' ')).flat_map(char::to_lowercase).collect()
}

pub(super) fn strip_time_suffixes(mut name: &str) -> &str {
    while let Some(shorter) =
        TIME_SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix)).filter(|rest| !rest.is_empty())
    {
        name = shorter;
    }
    name
}

/// Returns how well `name` matches the timestamp of an event, as `time`, `time_ns`, `ts` and `event_time` do.
/// Lower is better, and `None` is no match.
pub(super) fn timestamp_rank(name: &str) -> Option<usize> {
    const STANDALONE: [&str; 6] = ["time", "timestamp", "ts", "t", "at", "@"];
    const WITH_SUFFIX: [&str; 6] = ["event", "wall", "clock", "wallclock", "mono", "monotonic"];
    let name = normalize_name(name);
    let stem = strip_time_suffixes(&name);
    let position = |names: &[&str]| names.iter().position(|alias| *alias == stem);
    position(&STANDALONE)
        .or_else(|| Some(STANDALONE.len() + position(&WITH_SUFFIX).filter(|_| stem != name)?))
}

/// The words for each outcome, in the form that [`normalize_name`] returns.
const OUTCOMES: [(ReportedOutcome, &str); 3] = [
    (
        ReportedOutcome::Ok,
        "ok okay success succeeded successful done complete completed committed acknowledged acked ack granted acquired \
         applied passed",
    ),
    (
        ReportedOutcome::Fail,
        "fail failed failure aborted abort rejected reject refused denied declined conflict busy notacquired notgranted \
         notapplied notexecuted notdone skipped rolledback preconditionfailed",
    ),
    (
        ReportedOutcome::Unknown,
        "unknown info timeout timedout indeterminate pending lost error crashed crash ambiguous uncertain undetermined \
         unclear incomplete interrupted cancelled canceled disconnected unavailable deadlineexceeded connectionlost \
         connectionreset connectionclosed noreply noresponse noanswer inflight",
    ),
];

/// Words that mean that the stored value or version was not the expected one.
const MISMATCH_WORDS: [&str; 9] = [
    "version",
    "versionmismatch",
    "versionconflict",
    "badversion",
    "wrongversion",
    "staleversion",
    "valuemismatch",
    "mismatch",
    "comparefailed",
];

/// Returns the outcome that `word` denotes, if any.
pub(super) fn parse_outcome_word(word: &str) -> Option<ReportedOutcome> {
    match word {
        "ok" => return Some(ReportedOutcome::Ok),
        "fail" => return Some(ReportedOutcome::Fail),
        "unknown" => return Some(ReportedOutcome::Unknown),
        _ => {}
    }
    let word = normalize_name(word);
    let bare = without_error_prefix(&word);
    if bare == "maybe" {
        return Some(ReportedOutcome::Maybe);
    }
    if MISMATCH_WORDS.contains(&bare) && (bare != "version" || bare != word) {
        return Some(ReportedOutcome::Mismatch);
    }
    let listed = OUTCOMES.into_iter().find(|(_, words)| words.split(' ').any(|alias| alias == word));
    // An operation that ended with an unrecognized error, such as `ErrTimeout` or `socketTimeoutException`,
    // may still have taken effect.
    let is_error = || {
        word.starts_with("err")
            || ["error", "exception", "timeout", "timedout"].iter().any(|end| word.ends_with(end))
    };
    listed.map(|(outcome, _)| outcome).or_else(|| is_error().then_some(ReportedOutcome::Unknown))
}

/// Removes a leading `error` or `err` from a normalized name.
fn without_error_prefix(name: &str) -> &str {
    name.strip_prefix("error").or_else(|| name.strip_prefix("err")).unwrap_or(name)
}

/// Returns whether `text` means that a key or element was not found.
pub(super) fn means_not_found(text: &str) -> bool {
    let text = normalize_name(text);
    matches!(
        without_error_prefix(&text),
        "notfound"
            | "nokey"
            | "keynotfound"
            | "nosuchkey"
            | "nosuchelement"
            | "keydoesnotexist"
            | "doesnotexist"
    )
}

/// The meaning of a field whose name is an alias of [`Field::Outcome`].
pub(super) enum OutcomeHint {
    /// The field states an outcome.
    Outcome(ReportedOutcome),
    /// The field states only that the outcome is known, as in `"unknown":false`.
    Known,
    /// The field states whether the key or element existed, as in `"found":false`.
    Found(bool),
    /// The field has no information, as in `"error":null`.
    Empty,
    /// The value is not an outcome.
    Unrecognized,
}

/// Interprets an HTTP status (RFC 9110, section 15). A request may still take effect after 202, a timeout or a
/// server error.
pub(super) fn http_outcome(status: &str) -> Option<OutcomeHint> {
    Some(OutcomeHint::Outcome(match status.parse::<u16>().ok()? {
        202 | 408 | 499..=599 => ReportedOutcome::Unknown,
        200..=299 => ReportedOutcome::Ok,
        404 => return Some(OutcomeHint::Found(false)),
        412 => ReportedOutcome::Mismatch,
        400..=498 => ReportedOutcome::Fail,
        _ => return None,
    }))
}

/// What `true` means in a field whose name is an alias of [`Field::Outcome`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum FlagMeaning {
    Success,
    Error,
    Unknown,
    Found,
    NotFound,
    /// The field normally holds a word rather than a boolean.
    Word,
}

impl FlagMeaning {
    fn from_name(name: &str) -> Self {
        match name {
            "ok" | "success" | "succeeded" | "successful" => Self::Success,
            "failed" | "failure" | "error" | "err" | "exception" => Self::Error,
            "timeout" | "timedout" | "unknown" | "indeterminate" | "uncertain" | "ambiguous" => Self::Unknown,
            "found" | "exists" | "exist" | "present" | "hit" => Self::Found,
            "missing" | "notfound" | "absent" | "empty" | "isempty" => Self::NotFound,
            _ => Self::Word,
        }
    }

    fn hint(self, is_true: bool) -> OutcomeHint {
        match (self, is_true) {
            (Self::Success | Self::Word, true) => OutcomeHint::Outcome(ReportedOutcome::Ok),
            (Self::Success | Self::Word, false) => OutcomeHint::Outcome(ReportedOutcome::NotOk),
            (Self::Error, true) => OutcomeHint::Outcome(ReportedOutcome::Error),
            (Self::Error, false) => OutcomeHint::Empty,
            (Self::Unknown, true) => OutcomeHint::Outcome(ReportedOutcome::Unknown),
            (Self::Unknown, false) => OutcomeHint::Known,
            (Self::Found, found) => OutcomeHint::Found(found),
            (Self::NotFound, missing) => OutcomeHint::Found(!missing),
        }
    }
}

/// Returns the name under which [`parse_outcome_hint`] interprets a declared outcome field. Unless its own name says
/// otherwise, as `failed` does, the field holds a word, an HTTP status, or `true` for success.
pub(super) fn declared_outcome_name(path: &str) -> &str {
    let name = path.rsplit('.').next().unwrap_or(path);
    if FlagMeaning::from_name(&normalize_name(name)) == FlagMeaning::Word { "status" } else { name }
}

/// Returns whether a field with this name is set only if an operation did not succeed.
pub(super) fn names_failure(name: &str) -> bool {
    matches!(FlagMeaning::from_name(&normalize_name(name)), FlagMeaning::Error | FlagMeaning::Unknown)
}

/// Returns whether a field with this name may hold an HTTP status.
pub(super) fn names_status(name: &str) -> bool {
    ["status", "http", "responsecode"].iter().any(|prefix| normalize_name(name).starts_with(prefix))
}

/// Interprets the value of the outcome field `name`. `parse_word` maps a string value, such as `"aborted"`,
/// to an outcome.
pub(super) fn parse_outcome_hint(
    name: &str,
    node: &Node<'_>,
    parse_word: impl Fn(&str) -> Option<ReportedOutcome>,
) -> OutcomeHint {
    let meaning = FlagMeaning::from_name(&normalize_name(name));
    if node.is_null() {
        return OutcomeHint::Empty;
    }
    if let Some(flag) = node.flag() {
        return meaning.hint(flag);
    }
    if node.is_container() {
        return if meaning == FlagMeaning::Error {
            OutcomeHint::Outcome(ReportedOutcome::Error)
        } else {
            OutcomeHint::Unrecognized
        };
    }
    let text = node.word();
    // In a tabular format such as CSV, a boolean may appear as a number or a string.
    let flag = match &*text {
        "1" | "true" | "True" | "TRUE" | "yes" | "Yes" | "YES" => Some(true),
        "0" | "false" | "False" | "FALSE" | "no" | "No" | "NO" => Some(false),
        _ => None,
    };
    match (meaning, parse_word(&text), flag) {
        (FlagMeaning::Word, Some(outcome), _) => OutcomeHint::Outcome(outcome),
        (FlagMeaning::Word | FlagMeaning::Success, None, _) if means_not_found(&text) => {
            OutcomeHint::Found(false)
        }
        (FlagMeaning::Word, None, _) if text.is_empty() => OutcomeHint::Empty,

        (FlagMeaning::Word, None, _) => {
            http_outcome(&text).filter(|_| names_status(name)).unwrap_or(OutcomeHint::Unrecognized)
        }
        (_, _, Some(flag)) => meaning.hint(flag),
        (FlagMeaning::Success, Some(outcome), _) => OutcomeHint::Outcome(outcome),
        (FlagMeaning::Error, outcome, _) => match outcome {
            Some(ReportedOutcome::Ok) => OutcomeHint::Outcome(ReportedOutcome::Ok),
            _ if matches!(&*text, "" | "nil" | "<nil>" | "none" | "None" | "null" | "no") => {
                OutcomeHint::Empty
            }
            _ if means_not_found(&text) => OutcomeHint::Found(false),
            Some(outcome @ (ReportedOutcome::Mismatch | ReportedOutcome::Maybe)) => {
                OutcomeHint::Outcome(outcome)
            }
            _ => OutcomeHint::Outcome(ReportedOutcome::Error),
        },
        // Either a reason (`"timeout":"after 5 s"`) or a duration (`"timeout":500`).
        _ => OutcomeHint::Unrecognized,
    }
}
