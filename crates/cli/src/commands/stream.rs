//! `anachron check -`: judges a stream while it grows.
//!
//! What the stream promises decides what can be certain before it ends:
//! - *calls told as they happen* (`"event":"call"`, `"event":"return"`; see `history`'s JSON Lines): lines come in the
//!   order of their times. Then all that is open is known, and a violation is told as soon as no answer of the open
//!   operations could explain it;
//! - *whole operations*: an operation is told at most `--lag` lines after the first that was called later. With a lag of
//!   0 the lines come in the order of the calls. So once that many lines have come after one, whatever is not yet told
//!   was called no earlier than it, and what returned before that call is settled. Silence settles nothing: an
//!   operation that is open all the while may still explain everything. An operation of unknown outcome is exempt from
//!   `--lag`, so most violations are provisional until the input ends (`provisional.rs`).
//!
//! A stream is judged when its writer pauses, and about once a second while it does not. What that takes is a part of the
//! time since the start, as long as the stream may yet be judged as a file.
//!
//! A stream that ends within `MOST_KEPT` bytes is judged as a file is, with all that belongs to it. One that breaks its
//! promise within them is read on and judged as a file; beyond, only what the judge needs is kept, so memory is flat,
//! and a broken promise or line ends it. A violation is shown as that of a file is, wherever the operations that are
//! kept show it by themselves (`telling.rs`).

mod events;
mod failed;
mod input;
mod journal;
mod judging;
mod kept;
mod lines;
mod provisional;
mod skimming;
mod telling;

use std::sync::LazyLock;
use std::time::{Duration, Instant};

use anachron_checker::{CheckOptions, Decision};
use anachron_experiment::judge::{Limits, judge};
use anachron_history::{History, Parsed, ReadOptions};

use crate::exit::Failure;
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::Output;
use input::{Arrival, Input, STEP};
use judging::Stream;
use kept::Kept;

/// How long a stream that tells its calls is silent before all of one moment has come.
const MOMENT: Duration = Duration::from_millis(200);
/// How much of the stream is kept to be judged as a file.
const MOST_KEPT: usize = 8 << 20;
/// The same of queues, stacks and priority queues: an element that is delivered twice is told as such only if it is still known
/// who took it first.
const MOST_KEPT_OF_ELEMENTS: usize = 64 << 20;
/// How long lines may wait for the judge while more come in.
const BACKLOG: Duration = Duration::from_secs(1);

/// What became of a stream.
pub(super) enum Followed {
    /// It is to be judged as a file with this content.
    AsFile(Vec<u8>),
    /// It is not linearizable. This excerpt shows why, and has to be explained within these limits.
    Shown(Box<Parsed>, CheckOptions, Limits),
    /// No operation succeeded, which has been reported.
    Vacuous,
    /// All is said.
    Told(Decision),
    /// The reader interrupted, and was told how far it got.
    Interrupted,
}

/// What the objects are, told from bytes of the stream; or why that can't be told, or not of a stream.
type OptionsOf<'a> = Box<dyn Fn(&[u8]) -> Result<CheckOptions, String> + 'a>;

/// What is asked of a stream.
pub(super) struct Wanted<'a> {
    /// The model was named.
    pub(super) named: bool,
    /// What the objects are, once the model is known.
    pub(super) options: OptionsOf<'a>,
    /// How the lines are to be read.
    pub(super) read: ReadOptions,
    /// How many lines late a whole operation may come.
    pub(super) lag: usize,
    /// What the judge may take.
    pub(super) limits: Limits,
}

/// Returns the size in bytes above which an input is not held in memory.
///
/// Tests override it with `ANACHRON_TEST_LARGE_INPUT_BYTES` to send small histories through the code for large ones.
pub(super) fn size_threshold(default: usize) -> usize {
    static OVERRIDE: LazyLock<Option<usize>> =
        LazyLock::new(|| std::env::var("ANACHRON_TEST_LARGE_INPUT_BYTES").ok()?.parse().ok());
    OVERRIDE.unwrap_or(default)
}

/// Checks that an excerpt is a violation on its own. If it is, returns what remains of `limits` for the explanation.
pub(super) fn confirm_violation(excerpt: &History, options: &CheckOptions, limits: Limits) -> Option<Limits> {
    let start = Instant::now();
    // The explanation repeats this check, so it needs the larger share.
    let share = Limits { time: limits.time.map(|time| time / 4), ..limits };
    let decision = judge(excerpt, options, share, &INTERRUPTED).ok()?.decision();
    let time = limits.time.map(|time| time.saturating_sub(start.elapsed()));
    (decision == Decision::NotLinearizable).then_some(Limits { time, ..limits })
}

/// Follows standard input until all is said.
pub(super) fn follow(wanted: &Wanted<'_>, output: &mut Output) -> Result<Followed, Failure> {
    let mut stream = Stream::new(wanted, Kept::nothing());
    let mut input = Input::start();
    loop {
        let arrival = input.next();
        if interrupted() {
            return stream.interrupted(output);
        }
        match arrival {
            Arrival::Piece(piece) => {
                let piece = piece.map_err(|error| Failure::unreadable("-".as_ref(), &error))?;
                stream.take(&piece);
                if stream.is_too_much() {
                    return Err(Failure::internal("not enough memory to read standard input"));
                }
                if stream.may_wait() {
                    continue;
                }
            }
            Arrival::Drained => stream.drained(),
            Arrival::Silence(silence) if (MOMENT..MOMENT + STEP).contains(&silence) => stream.silent(),
            Arrival::Silence(_) => {}
            Arrival::End => return stream.finish(output),
        }
        stream.judge();
        stream.review();
        if let Some(end) = stream.ended(output)? {
            return Ok(end);
        }
    }
}
