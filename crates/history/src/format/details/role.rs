//! Classifies a field as a condition, a result or metadata, by its name and its position.

use crate::format::aliases::normalize_name;
use crate::format::conditions::Condition;
use crate::format::naming::Naming;
use crate::format::verb::Verb;

/// The part of a record that contains a field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::format) enum Side {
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
pub(in crate::format) enum Role {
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
pub(in crate::format) enum Flag {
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
    pub(super) fn answers(self, verb: Verb) -> bool {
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
pub(in crate::format) const ROLES: [(&str, Role); 9] = [
    ("if-absent", Role::IfAbsent),
    ("if-value", Role::IfValue),
    ("if-match", Role::IfMatch),
    ("previous", Role::Previous),
    ("current", Role::Current),
    ("length", Role::Size),
    ("etag", Role::Tag),
    ("applied", Role::Flag(Flag::Applied)),
    ("existed", Role::Flag(Flag::Existed)),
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
    coordinator from source via origin instance pod worker thread cluster consistency cached bytes tries redirects";

impl Role {
    /// Returns the role of the field at `path`, or `None` if it is metadata.
    pub(in crate::format) fn classify(path: &str, side: Side, naming: &Naming) -> Option<Self> {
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
        let condition =
            Condition::from_name(&name).or(is_explicit.then_some(Condition::Other)).map(Self::Unsupported);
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

    pub(in crate::format) fn is_condition(self) -> bool {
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

fn is_one_of(name: &str, names: &str) -> bool {
    names.split(' ').any(|other| other == name)
}

fn last_name(path: &str) -> String {
    normalize_name(path.rsplit(['.', '/']).next().unwrap_or(path).trim_end_matches('?'))
}

/// Splits the last name of a path into lower-case words, whether it is in snake, kebab or camel case.
fn words(path: &str) -> Vec<String> {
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
