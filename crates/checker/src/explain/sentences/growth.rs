//! Says what a text or a list can have grown from.

use anachron_vocabulary::OperationId;

use crate::explain::fact::Point;
use crate::explain::growth::{BaseFlaw, GrowthFact, Part, bases, piece};
use crate::explain::words::{Voice, alternatives, times};

impl GrowthFact {
    /// The fact in words.
    pub(crate) fn say(&self, voice: &Voice<'_>) -> String {
        match self {
            Self::NotFrom { read, bases, flaw } => say_flaw(voice, *read, bases, flaw),
            Self::NeitherFrom { one, other } => format!(
                "So neither {} nor {} can follow the other, which is impossible.",
                voice.mark(*one),
                voice.mark(*other)
            ),
            Self::NoBase { read, since } => {
                let (mark, object) = (voice.mark(*read), voice.object());
                let all: Vec<String> = bases(voice.subject, *read, *since)
                    .into_iter()
                    .map(|base| base_value(voice, base))
                    .collect();
                match all.as_slice() {
                    [one] => format!(
                        "But no other operation could have overwritten {object} in between, so the result \
                         of {mark} must extend {one}."
                    ),
                    all => {
                        let between = match since {
                            Some(since) => format!("between {} and {mark}", voice.mark(*since)),
                            None => format!("before {mark}"),
                        };
                        format!(
                            "But no other operation could have overwritten {object} {between}, so the \
                             result of {mark} must extend {}.",
                            alternatives(all)
                        )
                    }
                }
            }
        }
    }
}

/// Names the value that later appends extend.
fn base_value(voice: &Voice<'_>, base: Point) -> String {
    base.map_or_else(|| "the initial value".to_owned(), |id| format!("the value at {}", voice.mark(id)))
}

fn points(voice: &Voice<'_>, bases: &[Point]) -> String {
    alternatives(&bases.iter().map(|&base| voice.point(base)).collect::<Vec<_>>())
}

fn say_flaw(voice: &Voice<'_>, read: OperationId, bases: &[Point], flaw: &BaseFlaw) -> String {
    let (mark, object) = (voice.mark(read), voice.object());
    let from = points(voice, bases);
    let base = alternatives(&bases.iter().map(|&base| base_value(voice, base)).collect::<Vec<_>>());
    let building = format!("Suppose that the result of {mark} extends {base}.");
    match flaw {
        BaseFlaw::OtherBeginning if bases == [None] => {
            format!("The result of {mark} does not start with the initial value of {object}.")
        }
        BaseFlaw::OtherBeginning => format!("The result of {mark} does not start with {base}."),
        BaseFlaw::Replaced(by) => {
            format!("{object} was overwritten by {} after {from} and before {mark} started.", voice.mark(*by))
        }
        BaseFlaw::NoCut => {
            format!("{building} Then the remainder is not a sequence of appended values.")
        }
        BaseFlaw::TooMany { piece, part, times: count, appends } => {
            let piece = voice.piece(piece);
            let (there, between) = say_part(voice, *part, bases, &mark);
            let by = match appends.as_slice() {
                [] => format!("no operation could have appended it {between}"),
                ids => format!("only {} could have appended it {between}", voice.marks(ids)),
            };
            format!("{building} Then {piece} appears {} {there}, but {by}.", times(*count))
        }
        BaseFlaw::TooFew { piece, part, times: count, appends } => {
            let piece = voice.piece(piece);
            let (there, between) = say_part(voice, *part, bases, &mark);
            let how_often = match *count {
                0 => format!("it does not appear {there}"),
                count => format!("it appears only {} {there}", times(count)),
            };
            format!(
                "{building} {} must have appended {piece} {between}, but {how_often}.",
                voice.marks(appends)
            )
        }
    }
}

/// Where a part's pieces stand, and when they were appended.
fn say_part(voice: &Voice<'_>, part: Part, bases: &[Point], read: &str) -> (String, String) {
    let until = |end: &str| match bases {
        [None] => format!("before {end}"),
        _ => format!("between {} and {end}", points(voice, bases)),
    };
    let anchored = |anchor| {
        let piece = piece(voice.subject, anchor).map(|piece| voice.piece(&piece)).unwrap_or_default();
        (piece, voice.mark(anchor))
    };
    match part {
        Part::Whole => ("after that prefix".to_owned(), until(read)),
        Part::Before(anchor) => {
            let (piece, mark) = anchored(anchor);
            (format!("between that prefix and the {piece} from {mark}"), until(&mark))
        }
        Part::After(anchor) => {
            let (piece, mark) = anchored(anchor);
            (format!("after the {piece} from {mark}"), format!("between {mark} and {read}"))
        }
    }
}
