//! Parses one fault of `--faults`, which is a name and optionally some sizes: `partition:100ms`, `lossy:10%:lasting=1s`.
//!
//! ```
//! use anachron_scenario::fault_request::{FaultRequest, Size};
//!
//! let request = FaultRequest::parse("drops:10%:lasting=1s").unwrap();
//! assert_eq!(request.sizes[0], Size { name: "drop", value: "10%" });
//! assert_eq!(request.to_string(), "lossy:10%:lasting=1s");
//! ```
//!
//! A size without a name is the fault's magnitude if it has one, and otherwise its length.

use std::fmt;

use anachron_environment::{FAULTS, FaultType, Scope};

/// The size that gives every occurrence of a fault the same length.
pub const LASTING: &str = "lasting";

/// The size that is the mean of exponentially distributed lengths.
pub const MEAN_LASTING: &str = "mean_lasting";

/// The parameter that follows the name, because no value suits every strategy.
pub const MESSAGES: &str = "messages";

/// The prefixes that aim a fault.
const PREFIXES: [(&str, Scope); 2] = [("leader-", Scope::Leader), ("client-", Scope::Clients)];

/// A fault that `--faults` asks for.
#[derive(Clone)]
pub struct FaultRequest<'a> {
    /// The fault's row in the table of faults.
    pub fault_type: &'static FaultType,
    /// How the fault finds its targets.
    pub scope: Scope,
    /// The type of message, if the fault [needs one](Self::needs_messages) and it is given.
    pub messages: Option<&'a str>,
    /// The sizes in the order in which they are given.
    pub sizes: Vec<Size<'a>>,
}

/// A length or a magnitude of a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Size<'a> {
    /// One of the fault's [`size_names`].
    pub name: &'static str,
    /// The value as it was typed, which is not validated.
    pub value: &'a str,
}

/// The reason why a text is not a [`FaultRequest`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FaultRequestError<'a> {
    /// No fault has this name.
    UnknownFault(&'a str),
    /// The fault has no such size.
    UnknownSize {
        /// The size as it was typed.
        typed: &'a str,
        /// The names of the sizes that the fault has.
        known: Vec<&'static str>,
    },
    /// This size sets what an earlier one has set.
    RepeatedSize(&'a str),
}

/// Returns the names of a fault's sizes, starting with the one whose name may be omitted.
pub fn size_names(fault_type: &FaultType) -> Vec<&'static str> {
    let mut names: Vec<&str> = fault_type.typical.iter().map(|(name, _)| *name).collect();
    if !fault_type.is_instantaneous {
        names.extend([LASTING, MEAN_LASTING]);
    }
    names
}

impl Size<'_> {
    /// Returns whether this is the length of the fault, or its mean length.
    pub fn is_length(self) -> bool {
        matches!(self.name, LASTING | MEAN_LASTING)
    }
}

impl<'a> FaultRequest<'a> {
    /// Requests a fault with its default targets and sizes.
    pub fn of(fault_type: &'static FaultType) -> Self {
        Self { fault_type, scope: fault_type.scopes[0], messages: None, sizes: Vec::new() }
    }

    /// Parses a fault, whose name may be an alias or a plural.
    ///
    /// # Errors
    /// Fails if the fault or a size is unknown, or if a size is repeated.
    pub fn parse(typed: &'a str) -> Result<Self, FaultRequestError<'a>> {
        let (name, mut rest) = typed.split_once(':').map_or((typed, None), |(name, rest)| (name, Some(rest)));
        let normal = normalize(name);
        let found = ["", "s", "es"].iter().find_map(|plural| Self::find(normal.strip_suffix(plural)?));
        let mut request = found.ok_or(FaultRequestError::UnknownFault(name))?;

        if let Some(text) = rest.filter(|_| request.needs_messages()) {
            // A type of message may have colons of its own.
            let is_size = |part: &str| part.starts_with(|c: char| c.is_ascii_digit()) || part.contains('=');
            let count = text.split(':').take_while(|part| !is_size(part)).count();
            let end = text.split(':').take(count).map(|part| part.len() + 1).sum::<usize>();
            request.messages = end.checked_sub(1).map(|end| &text[..end]);
            rest = text.get(end..);
        }
        for size in rest.into_iter().flat_map(|rest| rest.split(':')) {
            request.add_size(size)?;
        }
        Ok(request)
    }

    fn find(name: &str) -> Option<Self> {
        let name = if name == "failover" { "leader-crash" } else { name };
        if let Some(fault_type) = find_type(name) {
            return Some(Self::of(fault_type));
        }
        let prefixed = PREFIXES.iter().find_map(|&(prefix, scope)| Some((name.strip_prefix(prefix)?, scope)));
        let (name, scope) = prefixed.or(name.strip_suffix("-leader").map(|name| (name, Scope::Leader)))?;
        let fault_type = find_type(name).filter(|fault_type| fault_type.scopes.contains(&scope))?;
        Some(Self { scope, ..Self::of(fault_type) })
    }

    fn add_size(&mut self, typed: &'a str) -> Result<(), FaultRequestError<'a>> {
        let known = size_names(self.fault_type);
        let (name, value) = match typed.split_once('=') {
            Some((name, value)) => (known.iter().find(|known| normalize(known) == normalize(name)), value),
            None => (known.first(), typed),
        };
        let Some(&name) = name else { return Err(FaultRequestError::UnknownSize { typed, known }) };

        let size = Size { name, value: value.trim() };
        if self.sizes.iter().any(|other| other.name == name || other.is_length() && size.is_length()) {
            return Err(FaultRequestError::RepeatedSize(typed));
        }
        self.sizes.push(size);
        Ok(())
    }

    /// Returns whether the fault applies to one type of message.
    pub fn needs_messages(&self) -> bool {
        self.fault_type.parameters.contains(&MESSAGES)
    }

    /// Returns the name without aliases, with a prefix if the fault is aimed at the leader or the clients.
    pub fn name(&self) -> String {
        let is_aimed = self.scope != self.fault_type.scopes[0];
        let prefix = PREFIXES.iter().find(|(_, scope)| is_aimed && *scope == self.scope);
        format!("{}{}", prefix.map_or("", |(prefix, _)| prefix), self.fault_type.name)
    }

    /// Returns the path of the fault's entry in a scenario.
    pub fn path(&self) -> String {
        format!("fault_plan.{}.{}", self.scope.field(), self.fault_type.name)
    }
}

/// Formats the request without aliases.
impl fmt::Display for FaultRequest<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())?;
        if let Some(messages) = self.messages {
            write!(f, ":{messages}")?;
        }
        for Size { name, value } in &self.sizes {
            if size_names(self.fault_type).first() == Some(name) {
                write!(f, ":{value}")?;
            } else {
                write!(f, ":{name}={value}")?;
            }
        }
        Ok(())
    }
}

/// Splits a value of `--faults` into its rows. A slash separates them, except in a ratio such as `lossy:1/5` or in a type of message.
pub fn split_rows(text: &str) -> Vec<String> {
    let mut rows: Vec<String> = Vec::new();
    for part in text.split('/') {
        match rows.last_mut() {
            Some(row) if continues(row, part) => *row = format!("{row}/{part}"),
            _ => rows.push(part.to_owned()),
        }
    }
    rows
}

/// Returns whether the text after a slash belongs to the last fault before it.
fn continues(before: &str, after: &str) -> bool {
    let Some(Ok(last)) = before.rsplit(',').next().map(FaultRequest::parse) else { return false };
    if !last.sizes.is_empty() {
        return after.starts_with(|c: char| c.is_ascii_digit());
    }
    let name = after.split([',', ':']).next().unwrap_or_default();
    let is_fault = matches!(name, "none" | "all") || FaultRequest::parse(name).is_ok();
    last.messages.is_some() && !is_fault
}

fn find_type(name: &str) -> Option<&'static FaultType> {
    FAULTS.iter().find(|fault_type| fault_type.name == name || fault_type.aliases.contains(&name))
}

/// Converts a name to kebab-case.
fn normalize(name: &str) -> String {
    name.trim().to_lowercase().replace(['_', ' '], "-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slash_separates_rows_unless_it_is_part_of_a_value() {
        for (text, rows) in [
            ("partition:100ms/partition:1s", &["partition:100ms", "partition:1s"][..]),
            ("lossy:1/5/lossy:1/2,crash/none", &["lossy:1/5", "lossy:1/2,crash", "none"]),
            ("slow-messages:raft/Vote:5ms/pause", &["slow-messages:raft/Vote:5ms", "pause"]),
            ("slow-messages:Vote/none", &["slow-messages:Vote", "none"]),
            ("crash:1s/dorps", &["crash:1s", "dorps"]),
        ] {
            assert_eq!(split_rows(text), rows);
        }
    }

    #[test]
    fn a_type_of_message_ends_at_the_first_size() {
        for (typed, messages, sizes) in [
            ("slow-messages", None, 0),
            ("slow-messages:5ms", None, 1),
            ("slow-messages:raft::Vote", Some("raft::Vote"), 0),
            ("slow-messages:raft::Vote:5ms:lasting=1s", Some("raft::Vote"), 2),
        ] {
            let request = FaultRequest::parse(typed).expect("a fault");
            assert_eq!((request.messages, request.sizes.len()), (messages, sizes), "{typed}");
            assert_eq!(request.to_string(), typed);
        }
    }
}
