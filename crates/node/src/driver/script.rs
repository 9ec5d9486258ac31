//! The parser for script commands.

use std::sync::Arc;

use anachron_vocabulary::{ClientId, Diagnostic, Interactive, NodeId, Operation, Step, Value};

use crate::{Names, OperatorCommand, Request, RequestId};

const COMMANDS: &str = "boot, request, deliver, drop, duplicate, hold, resume, timer, sync, autosync, crash, \
                        operator, clock, wall, view, contents, links, timers, show";
const OPERATIONS: &str = "read x, write x 5, delete x, cas x 1 2, append x a, add x a, remove x a, contains x a, \
                          increment x 1, enqueue x a, dequeue x, push x a, pop x, insert x a, extract-min x, \
                          claim x a, resign x a, acquire l, release l, release l 7, snapshot x y or \
                          commit 3 r x w y 1";

const OPERATOR_COMMANDS: &str =
    "promote, transfer n2, add-learner n4, add-voter n4, remove n3 or voters n1 n2 n4";

/// One node or all of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Nodes {
    All,
    One(NodeId),
}

/// A selection of the messages on a link. Index 0 is the oldest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Selection {
    At(usize),
    All,
}

/// The effect of a crash on the journal. Only `Wiped` affects more than the unsynced tail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Tail {
    /// All unsynced records are lost.
    Lost,
    /// All unsynced records survive.
    Kept,
    /// Only this many of the oldest unsynced records survive.
    KeptFirst(usize),
    /// The entire disk is erased, including synced records.
    Wiped,
    /// The unsynced records, if any, are replaced by one unreadable record.
    Torn,
}

/// The level of detail in the transcript.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verbosity {
    Everything,
    Answers,
}

/// A line of a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Command {
    Boot(Nodes),
    Request { node: NodeId, request: Request },
    Deliver { from: NodeId, to: NodeId, selection: Selection },
    DeliverAll,
    Drop { from: NodeId, to: NodeId, selection: Selection },
    DropAll,
    Duplicate { from: NodeId, to: NodeId, selection: Selection },
    Hold { from: NodeId, to: Option<NodeId>, on: bool },
    ResumeAll,
    Timer { node: NodeId, name: String },
    Sync(Nodes),
    AutoSync(bool),
    Crash { node: NodeId, tail: Tail },
    Operator { node: NodeId, command: OperatorCommand },
    Clock { nodes: Nodes, by: i64 },
    Wall { nodes: Nodes, by: i64 },
    View(Nodes),
    Contents(Nodes),
    Links,
    Timers,
    Show(Verbosity),
}

impl Command {
    /// Parses one line, adding new object names to `names`.
    pub(super) fn parse(line: &str, names: &mut Names) -> Result<Self, Diagnostic> {
        let words = split_words(line)?;
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        Ok(match *words.as_slice() {
            ["boot", nodes] => Self::Boot(parse_nodes(nodes)?),
            ["request", target, id, ref operation @ ..] => {
                let (name, operation) = parse_operation(operation)?;
                if let Operation::Interactive(interactive) = &operation
                    && let Operation::Transaction(steps) = interactive.in_history()
                {
                    for step in steps.iter() {
                        names.key_named(step.register());
                    }
                }
                let request = Request { id: parse_request_id(id)?, key: names.key_named(name), operation };
                Self::Request { node: parse_node(target)?, request }
            }
            ["deliver", "all"] => Self::DeliverAll,
            ["deliver", from, to, ref rest @ ..] => Self::Deliver {
                from: parse_node(from)?,
                to: parse_node(to)?,
                selection: parse_selection(rest)?,
            },
            ["drop", "all"] => Self::DropAll,
            ["drop", from, to, ref rest @ ..] => {
                Self::Drop { from: parse_node(from)?, to: parse_node(to)?, selection: parse_selection(rest)? }
            }
            ["duplicate", from, to, ref rest @ ..] => Self::Duplicate {
                from: parse_node(from)?,
                to: parse_node(to)?,
                selection: parse_selection(rest)?,
            },
            ["hold", from] => Self::Hold { from: parse_node(from)?, to: None, on: true },
            ["hold", from, to] => Self::Hold { from: parse_node(from)?, to: Some(parse_node(to)?), on: true },
            ["resume", "all"] => Self::ResumeAll,
            ["resume", from] => Self::Hold { from: parse_node(from)?, to: None, on: false },
            ["resume", from, to] => {
                Self::Hold { from: parse_node(from)?, to: Some(parse_node(to)?), on: false }
            }
            ["timer", target, ref name @ ..] if !name.is_empty() => {
                Self::Timer { node: parse_node(target)?, name: name.join(" ") }
            }
            ["sync", nodes] => Self::Sync(parse_nodes(nodes)?),
            ["autosync", "on"] => Self::AutoSync(true),
            ["autosync", "off"] => Self::AutoSync(false),
            ["crash", target] => Self::Crash { node: parse_node(target)?, tail: Tail::Lost },
            ["crash", target, "keep"] => Self::Crash { node: parse_node(target)?, tail: Tail::Kept },
            ["crash", target, "keep", count] => {
                let count = count.parse().map_err(|_| format!("invalid record count `{count}`"))?;
                Self::Crash { node: parse_node(target)?, tail: Tail::KeptFirst(count) }
            }
            ["crash", target, "wipe"] => Self::Crash { node: parse_node(target)?, tail: Tail::Wiped },
            ["crash", target, "torn"] => Self::Crash { node: parse_node(target)?, tail: Tail::Torn },
            ["operator", target, ref words @ ..] => {
                Self::Operator { node: parse_node(target)?, command: parse_operator_command(words)? }
            }
            ["clock", nodes, by] => Self::Clock { nodes: parse_nodes(nodes)?, by: parse_clock_advance(by)? },
            ["wall", nodes, by] => Self::Wall { nodes: parse_nodes(nodes)?, by: parse_duration(by)? },
            ["view"] => Self::View(Nodes::All),
            ["view", nodes] => Self::View(parse_nodes(nodes)?),
            ["contents"] => Self::Contents(Nodes::All),
            ["contents", nodes] => Self::Contents(parse_nodes(nodes)?),
            ["links"] => Self::Links,
            ["timers"] => Self::Timers,
            ["show", "everything"] => Self::Show(Verbosity::Everything),
            ["show", "answers"] => Self::Show(Verbosity::Answers),
            [first, ..] if COMMANDS.split(", ").any(|known| known == first) => {
                return Err(Diagnostic::new(format!("invalid arguments for `{first}`")).with_hint(
                    "see the command table in the documentation of \
                     `crate::driver`",
                ));
            }
            _ => {
                return Err(
                    Diagnostic::new("unknown command").with_hint(format!("valid commands are {COMMANDS}"))
                );
            }
        })
    }

    /// Returns every node that the command refers to, so that the caller can validate the IDs.
    pub(super) fn nodes(&self) -> Vec<NodeId> {
        match *self {
            Self::Boot(nodes)
            | Self::Sync(nodes)
            | Self::View(nodes)
            | Self::Contents(nodes)
            | Self::Clock { nodes, .. }
            | Self::Wall { nodes, .. } => match nodes {
                Nodes::All => Vec::new(),
                Nodes::One(node) => vec![node],
            },
            Self::Request { node, .. } | Self::Timer { node, .. } | Self::Crash { node, .. } => vec![node],
            Self::Operator { node, ref command } => [&[node], command.nodes()].concat(),
            Self::Deliver { from, to, .. }
            | Self::Drop { from, to, .. }
            | Self::Duplicate { from, to, .. } => vec![from, to],
            Self::Hold { from, to, .. } => [Some(from), to].into_iter().flatten().collect(),
            Self::DeliverAll
            | Self::DropAll
            | Self::ResumeAll
            | Self::AutoSync(_)
            | Self::Links
            | Self::Timers
            | Self::Show(_) => Vec::new(),
        }
    }
}

/// Splits a line into words. A quoted string is one word and keeps its quotes.
fn split_words(line: &str) -> Result<Vec<String>, String> {
    let mut words: Vec<String> = Vec::new();
    let mut in_quotes = false;
    let mut in_word = false;
    for c in line.chars() {
        if c.is_whitespace() && !in_quotes {
            in_word = false;
            continue;
        }
        if !in_word {
            words.push(String::new());
            in_word = true;
        }
        in_quotes ^= c == '"';
        words.last_mut().expect("a word has been started").push(c);
    }
    if in_quotes { Err("unterminated string".to_owned()) } else { Ok(words) }
}

/// Parses a one-based name such as `n1` or `c1` into a zero-based index.
fn parse_id(word: &str, letter: char) -> Option<u32> {
    word.strip_prefix(letter)?.parse::<u32>().ok()?.checked_sub(1)
}

fn parse_node(word: &str) -> Result<NodeId, Diagnostic> {
    parse_id(word, 'n').and_then(|index| u16::try_from(index).ok()).map(NodeId).ok_or_else(|| {
        Diagnostic::new(format!("invalid node `{word}`")).with_hint("nodes are named n1, n2, …")
    })
}

fn parse_nodes(word: &str) -> Result<Nodes, Diagnostic> {
    if word == "all" { Ok(Nodes::All) } else { parse_node(word).map(Nodes::One) }
}

fn parse_request_id(word: &str) -> Result<RequestId, Diagnostic> {
    let parts = word.split_once('#');
    parts
        .and_then(|(client, serial)| {
            Some(RequestId { client: ClientId(parse_id(client, 'c')?), serial: serial.parse().ok()? })
        })
        .ok_or_else(|| {
            Diagnostic::new(format!("invalid request ID `{word}`"))
                .with_hint("give the client and the sequence number, as in c1#1")
        })
}

fn parse_selection(rest: &[&str]) -> Result<Selection, Diagnostic> {
    match rest {
        [] => Ok(Selection::At(0)),
        ["all"] => Ok(Selection::All),
        [index] => {
            index.parse::<usize>().ok().and_then(|index| index.checked_sub(1)).map(Selection::At).ok_or_else(
                || {
                    Diagnostic::new(format!("invalid queue position `{index}`"))
                        .with_hint("the oldest message is at position 1")
                },
            )
        }
        _ => Err("expected at most one queue position".into()),
    }
}

/// Parses an operation and returns it with the name of its object, or of its first object if it has several.
fn parse_operation<'a>(words: &[&'a str]) -> Result<(&'a str, Operation), Diagnostic> {
    match *words {
        ["read", key] => Ok((key, Operation::Read)),
        ["write", key, new] => Ok((key, Operation::Write(parse_value(new)))),
        ["cas", key, expected, new] => {
            Ok((key, Operation::CompareAndSet { expected: parse_value(expected), new: parse_value(new) }))
        }
        ["append", key, tail] => Ok((key, Operation::Append(parse_value(tail)))),
        ["delete", key] => Ok((key, Operation::Delete)),
        ["add", key, element] => Ok((key, Operation::Add(parse_value(element)))),
        ["remove", key, element] => Ok((key, Operation::Remove(parse_value(element)))),
        ["contains", key, element] => Ok((key, Operation::Contains(parse_value(element)))),
        ["acquire", key] => Ok((key, Operation::Acquire)),
        ["release", key] => Ok((key, Operation::Release)),
        ["release", key, token] => Ok((key, Operation::ReleaseToken(parse_integer(token)?))),
        ["increment", key, amount] => Ok((key, Operation::Increment(parse_integer(amount)?))),
        ["enqueue", key, element] => Ok((key, Operation::Enqueue(parse_value(element)))),
        ["dequeue", key] => Ok((key, Operation::Dequeue)),
        ["push", key, element] => Ok((key, Operation::Push(parse_value(element)))),
        ["pop", key] => Ok((key, Operation::Pop)),
        ["insert", key, element] => Ok((key, Operation::Insert(parse_value(element)))),
        ["extract-min", key] => Ok((key, Operation::ExtractMin)),
        ["claim", key, candidate] => Ok((key, Operation::Claim(parse_value(candidate)))),
        ["resign", key, candidate] => Ok((key, Operation::Resign(parse_value(candidate)))),
        ["snapshot", first, ref others @ ..] => {
            let registers = [first].iter().chain(others).map(|name| (*name).into()).collect();
            Ok((first, Operation::Interactive(Interactive::Snapshot(registers))))
        }
        ["commit", snapshot, _, first, ..] => {
            let (snapshot, steps) = (parse_integer(snapshot)?, parse_steps(&words[2..])?);
            Ok((first, Operation::Interactive(Interactive::Commit { snapshot, steps })))
        }
        _ => Err(Diagnostic::new("invalid operation").with_hint(format!("use {OPERATIONS}"))),
    }
}

/// Parses transaction steps such as `r x w y 1`.
fn parse_steps(mut words: &[&str]) -> Result<Arc<[Step]>, Diagnostic> {
    let mut steps = Vec::new();
    while !words.is_empty() {
        let step;
        (step, words) = match *words {
            ["r", name, ref rest @ ..] => (Step::Read(name.into()), rest),
            ["w", name, new, ref rest @ ..] => (Step::Write(name.into(), parse_value(new)), rest),
            _ => {
                return Err(Diagnostic::new(format!("invalid transaction step `{}`", words.join(" ")))
                    .with_hint("use `r x` or `w x 1`"));
            }
        };
        steps.push(step);
    }
    Ok(steps.into())
}

fn parse_operator_command(words: &[&str]) -> Result<OperatorCommand, Diagnostic> {
    Ok(match *words {
        ["promote"] => OperatorCommand::Promote,
        ["transfer", to] => OperatorCommand::TransferLeadership { to: parse_node(to)? },
        ["add-learner", target] => OperatorCommand::AddLearner { node: parse_node(target)? },
        ["add-voter", target] => OperatorCommand::AddVoter { node: parse_node(target)? },
        ["remove", target] => OperatorCommand::RemoveNode { node: parse_node(target)? },
        ["voters", ref voters @ ..] if !voters.is_empty() => {
            let voters = voters.iter().map(|word| parse_node(word)).collect::<Result<_, _>>()?;
            OperatorCommand::SetVoters { voters }
        }
        _ => {
            return Err(
                Diagnostic::new("invalid operator command").with_hint(format!("use {OPERATOR_COMMANDS}"))
            );
        }
    })
}

fn parse_value(word: &str) -> Value {
    if word == "null" {
        Value::Null
    } else if let Ok(number) = word.parse::<i64>() {
        Value::Integer(number)
    } else {
        Value::from(word.trim_matches('"'))
    }
}

fn parse_integer(word: &str) -> Result<i64, Diagnostic> {
    word.parse().map_err(|_| format!("expected an integer, found `{word}`").into())
}

/// Parses a signed duration into nanoseconds.
fn parse_duration(word: &str) -> Result<i64, Diagnostic> {
    let invalid = || {
        Diagnostic::new(format!("invalid duration `{word}`"))
            .with_hint("use a sign and a unit (ns, us, ms or s), as in +5ms or -5ms")
    };
    let digits = word.trim_end_matches(char::is_alphabetic);
    let unit: i64 = match &word[digits.len()..] {
        "ns" => 1,
        "us" => 1_000,
        "ms" => 1_000_000,
        "s" => 1_000_000_000,
        _ => return Err(invalid()),
    };
    digits.parse::<i64>().ok().and_then(|count| count.checked_mul(unit)).ok_or_else(invalid)
}

fn parse_clock_advance(word: &str) -> Result<i64, Diagnostic> {
    match parse_duration(word)? {
        by if by < 0 => Err(Diagnostic::new("a monotonic clock cannot move backwards")
            .with_hint("use `wall` to adjust the wall clock")),
        by => Ok(by),
    }
}
