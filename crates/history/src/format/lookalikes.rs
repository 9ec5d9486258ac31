//! The words by which other tools call the fields and outcomes of an operation.
//!
//! ```text
//! clientId, process, worker  → client        status, ok, error → outcome
//! object, register           → key           start_ns, begin   → call
//! ```
//!
//! Names are compared without capitals, `_` and `-`.

use super::json::Json;
use super::json_fields::{Field, OutcomeWord};

/// What a field may be called, the best first: where two names could be meant, the earlier is.
struct Words {
    field: Field,
    /// Names that hardly mean anything else: beside the known field they would say it twice.
    clear: &'static str,
    /// Names that mean many things. They count only where the known field is missing.
    vague: &'static str,
}

/// Names in small letters and without `_` and `-`, with spaces between them.
const NAMES: [Words; Field::COUNT] = [
    Words {
        field: Field::Client,
        clear: "client clientid clientname",
        vague: "process processid proc worker workerid session sessionid thread threadid actor",
    },
    Words {
        field: Field::Key,
        clear: "key keyname object objectid register resource",
        vague: "lock lockid lockname mutex queue queuename topic k",
    },
    Words {
        field: Field::F,
        clear: "f op operation optype opname operationtype",
        vague: "function func fn method action command cmd verb type kind name",
    },
    Words {
        field: Field::Arg,
        clear: "arg args argument arguments value val input",
        vague: "param params payload element item amount delta token v",
    },
    Words {
        field: Field::Ret,
        clear: "ret returnvalue retval readvalue value val result",
        vague: "returned output response reply answer element item token v",
    },
    Words {
        field: Field::Call,
        clear: "call",
        vague: "called start started begin began invoke invoked invocation tstart",
    },
    Words {
        field: Field::Return,
        clear: "return",
        vague: "end ended finish finished complete completed completion stop stopped tend",
    },
    Words {
        field: Field::Outcome,
        clear: "outcome status",
        vague: "ok success succeeded successful failed failure error err exception timeout timedout unknown \
                indeterminate uncertain ambiguous found exists exist present missing notfound absent empty isempty type \
                result state",
    },
    Words { field: Field::Event, clear: "event", vague: "" },
    Words {
        field: Field::Expected,
        clear: "expected expect old oldvalue",
        vague: "from prev previous compare",
    },
    Words { field: Field::New, clear: "new newvalue", vague: "to desired update swap set value val v" },
];

/// Names that tell a time only with one of [`OF_TIME`] behind them: `response` is an answer, `response_time` is not.
const ONLY_WITH_UNIT: [(Field, &str); 4] = [
    (Field::Call, "request"),
    (Field::Call, "sent"),
    (Field::Return, "response"),
    (Field::Return, "returned"),
];

/// What may follow the name of a time: `start_time_ns` is `start`.
const OF_TIME: [&str; 14] = [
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

/// How well a name fits a field.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Rank {
    /// True if the name may mean something else.
    pub(super) is_vague: bool,
    position: usize,
}

/// How well a name fits each field.
pub(super) type Ranks = [Option<Rank>; Field::COUNT];

/// How well a name fits each field, or nothing if it fits none.
pub(super) fn ranks(name: &str) -> Option<Ranks> {
    let name = simplified(name);
    if name.is_empty() {
        return None;
    }
    let mut ranks = [None; Field::COUNT];
    for Words { field, clear, vague } in NAMES {
        let is_time = matches!(field, Field::Call | Field::Return);
        let name = if is_time { without_unit(&name) } else { &name };
        let position = |names: &str| names.split(' ').position(|known| known == name);
        let clear = position(clear).map(|position| Rank { is_vague: false, position });
        let vague = || position(vague).map(|position| Rank { is_vague: true, position });
        ranks[field as usize] = clear.or_else(vague);
    }
    let stem = without_unit(&name);
    if let Some((field, _)) = ONLY_WITH_UNIT.iter().find(|(_, known)| *known == stem && stem != name) {
        ranks[*field as usize] = Some(Rank { is_vague: true, position: 0 });
    }
    ranks.iter().any(Option::is_some).then_some(ranks)
}

/// True if a field of this name tells the time of a call or a return.
pub(super) fn is_span(name: &str) -> bool {
    let times =
        ranks(name).map_or([None; 2], |ranks| [ranks[Field::Call as usize], ranks[Field::Return as usize]]);
    times.iter().any(Option::is_some)
}

/// A name without what spellings differ in.
pub(super) fn simplified(name: &str) -> String {
    name.chars().filter(|c| !matches!(c, '_' | '-' | ' ')).flat_map(char::to_lowercase).collect()
}

fn without_unit(mut name: &str) -> &str {
    while let Some(shorter) =
        OF_TIME.iter().find_map(|unit| name.strip_suffix(unit)).filter(|rest| !rest.is_empty())
    {
        name = shorter;
    }
    name
}

/// How well a name of one moment fits, the best first; nothing if it names none: `time`, `time_ns`, `ts`, `event_time`.
pub(super) fn moment(name: &str) -> Option<usize> {
    const ALONE: [&str; 6] = ["time", "timestamp", "ts", "t", "at", "@"];
    const ONLY_WITH_UNIT: [&str; 6] = ["event", "wall", "clock", "wallclock", "mono", "monotonic"];
    let name = simplified(name);
    let stem = without_unit(&name);
    let place = |names: &[&str]| names.iter().position(|known| *known == stem);
    place(&ALONE).or_else(|| Some(ALONE.len() + place(&ONLY_WITH_UNIT).filter(|_| stem != name)?))
}

/// Words for an operation's end, as [`simplified`] leaves them.
const OUTCOMES: [(OutcomeWord, &str); 3] = [
    (
        OutcomeWord::Ok,
        "ok okay success succeeded successful done complete completed committed acknowledged acked ack granted acquired \
         applied passed",
    ),
    (
        OutcomeWord::Fail,
        "fail failed failure aborted abort rejected reject refused denied declined conflict busy notacquired notgranted \
         notapplied notexecuted notdone skipped rolledback preconditionfailed",
    ),
    (
        OutcomeWord::Unknown,
        "unknown info timeout timedout indeterminate pending lost error crashed crash ambiguous uncertain undetermined \
         unclear incomplete interrupted cancelled canceled disconnected unavailable deadlineexceeded connectionlost \
         connectionreset connectionclosed noreply noresponse noanswer inflight",
    ),
];

/// Words for a store that holds another value or version than was expected.
const DIFFERS: [&str; 9] = [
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

/// What a word says of an operation's end.
pub(super) fn outcome(word: &str) -> Option<OutcomeWord> {
    match word {
        "ok" => return Some(OutcomeWord::Ok),
        "fail" => return Some(OutcomeWord::Fail),
        "unknown" => return Some(OutcomeWord::Unknown),
        _ => {}
    }
    let word = simplified(word);
    let bare = word.strip_prefix("err").map_or(&*word, |rest| rest.strip_prefix("or").unwrap_or(rest));
    if bare == "maybe" {
        return Some(OutcomeWord::Maybe);
    }
    if DIFFERS.contains(&bare) && (bare != "version" || bare != word) {
        return Some(OutcomeWord::No);
    }
    let told = OUTCOMES.into_iter().find(|(_, words)| words.split(' ').any(|known| known == word));
    // `ErrTimeout`, `socketTimeoutException`: whatever went wrong, it may have happened.
    let is_trouble = || {
        word.starts_with("err")
            || ["error", "exception", "timeout", "timedout"].iter().any(|end| word.ends_with(end))
    };
    told.map(|(told, _)| told).or_else(|| is_trouble().then_some(OutcomeWord::Unknown))
}

/// True if a text says that there is no such key or element.
fn is_nothing_found(text: &str) -> bool {
    let text = simplified(text);
    let text = text.strip_prefix("err").unwrap_or(&text);
    matches!(
        text,
        "notfound"
            | "nokey"
            | "keynotfound"
            | "nosuchkey"
            | "nosuchelement"
            | "keydoesnotexist"
            | "doesnotexist"
    )
}

/// What a field with one of the names of [`Field::Outcome`] says.
pub(super) enum Said {
    /// This.
    OutcomeWord(OutcomeWord),
    /// That it is known how it ended: `"unknown":false`.
    Known,
    /// Whether there was something to be found: `"found":false`.
    Found(bool),
    /// Nothing: `"error":null`.
    Nothing,
    /// Something that is no outcome.
    Else,
}

/// What a name of [`Field::Outcome`] means if it is true.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sense {
    Success,
    Trouble,
    Doubt,
    Found,
    NotFound,
    /// It holds a word.
    Word,
}

impl Sense {
    fn of(name: &str) -> Self {
        match name {
            "ok" | "success" | "succeeded" | "successful" => Self::Success,
            "failed" | "failure" | "error" | "err" | "exception" => Self::Trouble,
            "timeout" | "timedout" | "unknown" | "indeterminate" | "uncertain" | "ambiguous" => Self::Doubt,
            "found" | "exists" | "exist" | "present" => Self::Found,
            "missing" | "notfound" | "absent" | "empty" | "isempty" => Self::NotFound,
            _ => Self::Word,
        }
    }

    fn said(self, is_true: bool) -> Said {
        match (self, is_true) {
            (Self::Success | Self::Word, true) => Said::OutcomeWord(OutcomeWord::Ok),
            (Self::Success | Self::Word, false) => Said::OutcomeWord(OutcomeWord::NotOk),
            (Self::Trouble, true) => Said::OutcomeWord(OutcomeWord::Error),
            (Self::Trouble, false) => Said::Nothing,
            (Self::Doubt, true) => Said::OutcomeWord(OutcomeWord::Unknown),
            (Self::Doubt, false) => Said::Known,
            (Self::Found, found) => Said::Found(found),
            (Self::NotFound, missing) => Said::Found(!missing),
        }
    }
}

/// Reads what stands in a field of this name. `word` gives the known word for the file's.
pub(super) fn said(name: &str, mut json: Json<'_>, word: impl Fn(&str) -> Option<OutcomeWord>) -> Said {
    let sense = Sense::of(&simplified(name));
    if json.word("null") {
        return Said::Nothing;
    }
    if json.word("true") {
        return sense.said(true);
    }
    if json.word("false") {
        return sense.said(false);
    }
    let text = match json.peek() {
        Some(b'"') => json.string("a string").ok(),
        _ => json.number().ok().map(|number| number.text.into()),
    };
    let Some(text) = text else {
        return if sense == Sense::Trouble { Said::OutcomeWord(OutcomeWord::Error) } else { Said::Else };
    };
    // What was a truth value before it went through a table.
    let truth = match &*text {
        "1" | "true" | "True" | "TRUE" => Some(true),
        "0" | "false" | "False" | "FALSE" => Some(false),
        _ => None,
    };
    match (sense, word(&text), truth) {
        (Sense::Word, Some(told), _) => Said::OutcomeWord(told),
        (Sense::Word | Sense::Success, None, _) if is_nothing_found(&text) => Said::Found(false),
        (Sense::Word, None, _) => Said::Else,
        (_, _, Some(truth)) => sense.said(truth),
        (Sense::Success, Some(told), _) => Said::OutcomeWord(told),
        (Sense::Trouble, told, _) => match told {
            Some(OutcomeWord::Ok) => Said::OutcomeWord(OutcomeWord::Ok),
            _ if matches!(&*text, "" | "nil" | "<nil>" | "none" | "None" | "null" | "no") => Said::Nothing,
            _ if is_nothing_found(&text) => Said::Found(false),
            Some(told @ (OutcomeWord::No | OutcomeWord::Maybe)) => Said::OutcomeWord(told),
            _ => Said::OutcomeWord(OutcomeWord::Error),
        },
        // A reason: `"timeout":"after 5 s"`; or how long was waited: `"timeout":500`.
        _ => Said::Else,
    }
}
