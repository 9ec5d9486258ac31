//! Classifies a field as a condition, a result or metadata, by its name and its position.

use crate::aliases::{is_operation_field, means_not_found, normalize_name, parse_outcome_word};
use crate::conditions::Condition;
use crate::json_fields::ReportedOutcome;
use crate::naming::Naming;
use crate::verb::Verb;

/// The part of a record that contains a field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Side {
    /// An invocation or a request object, which has no results.
    Request,
    /// The top level of a line that describes both the request and the response.
    Line,
    /// The top level of a completion, or the headers of a response.
    Completion,
    /// A response object, in which every field is a result unless its name is typical of metadata.
    Response,
    /// Any other object, in which only unmistakable names count.
    Metadata,
}

impl Side {
    /// Returns the side of the members of the object at `path`.
    pub(super) fn inside(self, path: &str) -> Self {
        let name = last_name(path);
        match self {
            Self::Response if name.starts_with("header") => Self::Completion,
            Self::Response if is_metadata(path) => Self::Metadata,
            Self::Response => Self::Response,
            _ if name == "responseheaders" => Self::Completion,
            _ if name == "body" => self,
            _ if holds_options(path) || is_one_of(&name, "input request req args params query") => {
                if self == Self::Completion { self } else { Self::Request }
            }
            _ => Self::Metadata,
        }
    }
}

/// What a field says about an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Role {
    IfAbsent,
    IfPresent,
    IfMatch,
    IfNoneMatch,
    IfValue,
    /// A condition that no model checks, or a field that could be either a condition or a result.
    Unsupported(Condition),
    /// A result whose meaning must be inferred.
    Result,
    Previous,
    Current,
    Size,
    Tag,
    Version,
    /// An HTTP status or an outcome word.
    Status,
    Error,
    Flag(Flag),
    /// The reported outcome means that the update's condition, if it has one, did not hold.
    Rejected,
    /// A result such as `timeout`, which is the outcome unless the history stores that word.
    OutcomeWord,
    /// A result that no model checks.
    Other,
}

/// The meaning of a boolean result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Flag {
    Succeeded,
    Applied,
    Swapped,
    Created,
    Existed,
    Removed,
    Acquired,
}

impl Flag {
    /// Returns whether the flag is the boolean result of `verb`.
    pub(crate) fn answers(self, verb: Verb) -> bool {
        let is_general = matches!(self, Self::Succeeded | Self::Applied);
        match verb {
            Verb::CompareAndSet | Verb::WriteIfVersion => is_general || self == Self::Swapped,
            Verb::Claim | Verb::Acquire | Verb::AcquireAs | Verb::AcquirePermits => {
                is_general || self == Self::Acquired
            }
            Verb::Resign => is_general,
            Verb::Add => matches!(self, Self::Created | Self::Swapped),
            Verb::Remove => matches!(self, Self::Removed | Self::Existed | Self::Swapped),
            Verb::Contains => self == Self::Existed,
            _ => false,
        }
    }
}

/// The roles that `--names` can assign to a field.
pub(crate) const ROLES: [(&str, Role); 10] = [
    ("if-absent", Role::IfAbsent),
    ("if-value", Role::IfValue),
    ("if-match", Role::IfMatch),
    ("previous", Role::Previous),
    ("current", Role::Current),
    ("length", Role::Size),
    ("etag", Role::Tag),
    ("applied", Role::Flag(Flag::Applied)),
    ("existed", Role::Flag(Flag::Existed)),
    ("status", Role::Status),
];

const CONDITIONS: [(Role, &str); 5] = [
    (
        Role::IfAbsent,
        "ifabsent ifnotexist ifnotexists ifmissing onlyifabsent nx createonly mustnotexist mustcreate exclusive oexcl",
    ),
    (Role::IfPresent, "ifpresent ifexist ifexists onlyifpresent onlyifexists xx mustexist"),
    (Role::IfMatch, "ifmatch ifetag expectedetag"),
    (Role::IfNoneMatch, "ifnonematch"),
    (Role::IfValue, "ifvalue ifequal ifequals ifeq expectedvalue"),
];

const RESULTS: [(Role, &str); 16] = [
    (
        Role::Result,
        "result results ret returnvalue retval returned output out response resp res reply answer",
    ),
    (Role::Previous, "prev previous prevvalue prevval previousvalue old oldvalue oldval prior priorvalue"),
    (Role::Size, "size length len count newsize newlength newlen newcount"),
    (Role::Tag, "etag newetag"),
    (Role::Version, "version ver newversion"),
    (Role::Status, "status statuscode httpstatus httpcode responsecode outcome"),
    (Role::Flag(Flag::Succeeded), "ok success succeeded successful acknowledged"),
    (Role::Flag(Flag::Applied), "applied [applied] wasapplied written stored committed accepted"),
    (
        Role::Flag(Flag::Swapped),
        "swapped exchanged matched updated modified changed casok rowsaffected affectedrows rowcount",
    ),
    (Role::Flag(Flag::Created), "created inserted added isnew wasnew"),
    (Role::Flag(Flag::Existed), "existed exists found present waspresent loaded replaced overwritten"),
    (Role::Flag(Flag::Removed), "deleted removed deletedcount numdeleted"),
    (Role::Flag(Flag::Acquired), "acquired granted won elected"),
    (Role::Other, "revision rev modrevision newrevision prevkv offset position"),
    (Role::Other, "actual actualvalue observed observedvalue current currentvalue existing existingvalue"),
    (Role::Other, "newvalue resourceversion affected was witness got seen conflict rejected aborted"),
];

/// The first or last words of the names of a response's fields that say nothing about the stored data.
const METADATA: &str = "id uuid node server host hostname addr address endpoint url port peer replica leader \
    member shard region zone dc term raft client session seq request req trace span latency duration elapsed \
    took rtt time timestamp ts date at by to ms us ns micros millis nanos attempt attempts retry retries hops \
    timeout key op type kind method msg message note debug meta metadata header headers lease ttl \
    coordinator from source via origin instance pod worker thread cluster consistency cached bytes tries redirects \
    correlation";

/// Words that also mark a field as metadata, unless it is in a response.
const CONTEXT: &str = "\
    index idx line step round run test seed iteration tag tags label labels name level log phase stage \
    schema env pid tid gid conn connection target dest destination rack partition primary follower master \
    role quorum lamport clock hlc wall wait delay cost priority weight user tenant payload checksum hash \
    crc sync fsync synced async durable flush compressed encrypted tls ssl batch batched pipelined retried \
    retriable retryable resent forwarded redirected proxied local remote stale linearizable serializable \
    read readonly idempotent sampled traced verbose slow fast warmup final dry nemesis fault faults \
    partitioned healthy nodes servers hosts peers replicas replication rf shards vnode broker proxy site \
    machine container cpu core goroutine fiber task job threads writer producer consumer publisher sender \
    caller agent db bucket socket fd pool channel lat dur sec secs seconds msec usec nsec micro milli nano \
    deadline jitter lag skew rtts inflight txid xid lsn rid reqid opid msgid nonce nbytes kb acks w dw pw \
    concern wal journal journaled persist persistent durability compress compression keepalive backoff \
    resend resends reconnect reconnects reconnected redirect failover hedge hedged hinted speculative try \
    echo echoed ctx context";

/// Last words of a name that may denote the number of a line or of a request, or the number that it returned.
const NUMBERS: &str = "seq sequence number num no index idx";

/// Last words that describe the effect of an update whatever precedes them, as in `num_removed`.
const EFFECTS: &str = "deleted removed inserted affected matched";

/// Names that suggest a condition or a result without saying which.
const UNCHECKED_DATA: &str = "displaced overwrote evicted saw assume eq equals depth remaining rows";

/// A longer path is data that is used as a name.
pub(super) const MAX_PATH_BYTES: usize = 256;

impl Role {
    /// Returns the role of the field at `path`, or `None` if it is metadata.
    pub(crate) fn classify(path: &str, side: Side, naming: &Naming) -> Option<Self> {
        let name = last_name(path);
        let find = |table: &[(Self, &str)]| {
            table.iter().find(|(_, names)| is_one_of(&name, names)).map(|(role, _)| *role)
        };
        if let Some(role) = naming.role(path).or_else(|| find(&CONDITIONS)) {
            return Some(role);
        }
        let words = words(path);
        let is_explicit = words.iter().rev().skip(1).any(|word| is_one_of(word, "if unless precondition"))
            || is_one_of(
                &name,
                "if onlyif unless precondition preconditions cond condition conditions conditionexpression guard predicate",
            );
        // Unlike a flag, a required sequence number is a condition even if it is 0.
        let is_numbered = words.last().is_some_and(|word| is_one_of(word, "no number seq sequence term"));
        let explicit = is_explicit.then_some(if is_numbered { Condition::Version } else { Condition::Other });
        let condition = Condition::from_name(&name).or(explicit).map(Self::Unsupported);
        let names_result = words
            .iter()
            .any(|word| is_one_of(word, "prev previous old prior before result returned replaced"))
            && !words.last().is_some_and(|word| is_one_of(word, METADATA));
        let result = find(&RESULTS).or(names_result.then_some(Self::Other));
        match side {
            Side::Request => condition,
            Side::Line if matches!(result, Some(Self::Tag | Self::Version)) => result,
            Side::Line => condition.or(result),
            Side::Completion => result.or(condition.filter(|_| is_explicit)),
            Side::Response if is_one_of(&name, "value val v") => Some(Self::Result),
            Side::Response if is_one_of(&name, "error err exception") => Some(Self::Error),
            Side::Response if name == "code" => Some(Self::Status),
            Side::Response => result.or_else(|| (!is_metadata(path)).then_some(Self::Other)),
            Side::Metadata if is_explicit || name.starts_with("expected") => condition,
            Side::Metadata if is_one_of(&name, "prevvalue previousvalue oldvalue") => condition,
            Side::Metadata => {
                result.filter(|_| is_one_of(&name, "resourceversion applied swapped statuscode httpstatus"))
            }
        }
    }

    pub(crate) fn is_stored_value(self) -> bool {
        matches!(self, Self::Previous | Self::Current)
    }

    pub(crate) fn is_condition(self) -> bool {
        matches!(self, Self::Unsupported(_)) || CONDITIONS.iter().any(|(role, _)| *role == self)
    }
}

/// Returns whether the field at `path` holds the options of a request.
pub(super) fn holds_options(path: &str) -> bool {
    is_one_of(
        &last_name(path),
        "options option opts flags flag mode headers header requestheaders optype url",
    )
}

fn is_metadata(path: &str) -> bool {
    let words = words(path);
    !words.iter().any(|word| is_one_of(word, "value version revision prev previous old exists existed"))
        && words.first().into_iter().chain(words.last()).any(|word| is_one_of(word, METADATA))
}

/// Returns whether a name outside a response is typical of metadata.
fn is_context(name: &str) -> bool {
    let words = words(name);
    let is_typical = |word: &String| is_one_of(word, CONTEXT);
    // Next to a write, `from` may be the value that it replaces.
    (is_metadata(name) && name != "from" || words.first().into_iter().chain(words.last()).any(is_typical))
        && !words.last().is_some_and(|word| is_one_of(word, EFFECTS) || word == "token")
}

/// Returns whether any part of a path is named like metadata.
pub(crate) fn is_typical_of_metadata(path: &str) -> bool {
    path.split('.').any(is_context)
}

/// Returns whether a field is named like the server, the client or the request that an operation came from.
pub(crate) fn names_origin(path: &str) -> bool {
    let words = words(path);
    let is_origin = |word: &String| word != "key" && is_one_of(word, METADATA);
    words.first().is_some_and(is_origin) || words.last().is_some_and(|word| word != "id" && is_origin(word))
}

/// Returns whether a field is named like a set of keys.
pub(super) fn names_namespace(path: &str) -> bool {
    let names = "table bucket namespace ns collection keyspace database db tenant account";
    matches!(&words(path)[..], [first, rest @ ..] if is_one_of(first, names) && rest.iter().all(|word| is_one_of(word, "id name")))
}

/// Returns whether a field is named like a sequence number.
pub(super) fn names_number(path: &str) -> bool {
    words(path).last().is_some_and(|word| is_one_of(word, NUMBERS))
}

/// Returns whether the last word of a name is one that outcomes have, as in `grpc_code`.
pub(super) fn names_status(path: &str) -> bool {
    words(path)
        .last()
        .is_some_and(|word| word == "code" || matches!(result_role(word), Some(Role::Status | Role::Result)))
}

/// Returns whether a field is named like the code that a call returned, as in `grpc_code`, `returncode` or `rc`.
pub(super) fn names_code(path: &str) -> bool {
    let name = last_name(path);
    names_status(path) || name.ends_with("code") || is_one_of(&name, "rc http")
}

/// Returns whether a value, or one of its words, says that an operation did not succeed.
pub(crate) fn is_failure_word(text: &str) -> bool {
    let is_failure =
        |word: &str| parse_outcome_word(word).is_some_and(|outcome| outcome != ReportedOutcome::Ok);
    text.len() <= MAX_PATH_BYTES
        && (is_failure(text) || means_not_found(text) || words(text).iter().any(|word| is_failure(word)))
}

/// Returns the role that the last name of `path` would have in a response.
fn result_role(path: &str) -> Option<Role> {
    let name = last_name(path);
    RESULTS.iter().find(|(_, names)| is_one_of(&name, names)).map(|(role, _)| *role)
}

/// Returns whether the name of a field without a [`Role`] leaves open whether it is metadata.
pub(crate) fn is_unfamiliar(path: &str, side: Side) -> bool {
    match side {
        _ if path.len() > MAX_PATH_BYTES => false,
        Side::Response => false,
        Side::Metadata => {
            matches!(result_role(path), Some(Role::Previous | Role::Flag(Flag::Removed | Flag::Existed)))
                || !path.split('.').any(is_context)
        }
        _ => {
            let name = path.rsplit('.').next().unwrap_or(path);
            !is_operation_field(name) && (names_error(name) || !is_context(name))
        }
    }
}

/// Returns whether a field is named like the description of an error, such as `error_code`.
pub(super) fn names_error(path: &str) -> bool {
    is_one_of(
        &last_name(path),
        "errno errcode errorcode errmsg errormsg errormessage errortype errorkind exctype exceptiontype failurereason sqlstate",
    )
}

/// Returns whether a field describes an error, or is a number in `code`.
pub(crate) fn is_error_detail(path: &str, is_number: bool) -> bool {
    names_error(path) || is_number && last_name(path) == "code"
}

/// Returns whether the name of an unfamiliar field suggests stored data, whatever values it holds.
pub(super) fn names_unchecked_data(path: &str) -> bool {
    // Inside an object such as `raft`, `prev` may be a log index.
    is_one_of(&last_name(path), UNCHECKED_DATA)
        || result_role(path) == Some(Role::Previous) && !path.split('.').any(is_context)
}

/// Returns whether a field is named like the size of a value, such as `value_len`.
pub(super) fn names_value_size(path: &str) -> bool {
    matches!(&words(path)[..], [subject, measure]
        if is_one_of(subject, "value val arg data item element body") && is_one_of(measure, "size len length bytes"))
}

/// Returns whether a string, such as a policy or the text of a command, makes a write conditional.
pub(super) fn states_condition(text: &str) -> bool {
    let name = normalize_name(text);
    is_one_of(&name, "create insert insertonly")
        || CONDITIONS.iter().any(|(_, names)| is_one_of(&name, names))
        || text.split(' ').skip(1).any(|word| is_one_of(word, "NX XX nx xx IF IFEQ"))
}

fn is_one_of(name: &str, names: &str) -> bool {
    // The substring search is vectorized, and rules out most names.
    names.contains(name) && names.split(' ').any(|other| other == name)
}

fn last_name(path: &str) -> String {
    normalize_name(path.rsplit(['.', '/']).next().unwrap_or(path).trim_end_matches('?'))
}

/// Splits the last name of a path into lower-case words, whether it is in snake, kebab or camel case.
pub(crate) fn words(path: &str) -> Vec<String> {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for c in path.rsplit('.').next().unwrap_or(path).chars() {
        if c.is_uppercase() && previous.is_lowercase() {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
        previous = c;
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}
