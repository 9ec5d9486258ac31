//! Accounts for a field such as `output` that is empty although the read took a result from another field.
//!
//! ```text
//! {"op":"get","value":2,"output":null}     either the read returned 2, or it expected 2 and found nothing
//! ```
//!
//! Such a field is listed as ignored. It is an error unless the file shows that it serves other operations than reads.

use anachron_sorted::SortedMap;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::Node;

use super::Note;
use super::details::is_zero_value;
use super::naming::advise_or_ignore;

#[derive(Default, Debug)]
struct Uses {
    is_set_on_reads: bool,
    is_set_elsewhere: bool,
    is_ignored: bool,
    /// The offset of the first empty value beside a result that is not empty, and the field of that result.
    conflict: Option<(usize, String)>,
}

/// The uses of the fields that are named like a result, by path.
#[derive(Default, Debug)]
pub(super) struct SecondResults(SortedMap<String, Uses>);

impl SecondResults {
    /// Records a field, and the member that was taken for the operation's result. The caller leaves out writes, whose
    /// acknowledgements a field for all results would also hold.
    pub(super) fn add(
        &mut self,
        path: &str,
        field: &Node<'_>,
        result: Option<&Node<'_>>,
        is_guessed_read: bool,
    ) -> ParseResult<()> {
        let uses = match self.0.get_mut(path) {
            Some(uses) => uses,
            None => self.0.entry(path.to_owned()).or_default(),
        };
        let value = field.value()?;
        let taken =
            if field.is(result) { Some(value.clone()) } else { result.map(Node::value).transpose()? };
        match result.zip(taken) {
            Some((_, taken)) if taken == value && is_guessed_read => {
                uses.is_set_on_reads |= !is_zero_value(&value);
            }
            Some((result, taken)) if taken != value && is_zero_value(&value) => {
                uses.is_ignored = true;
                if is_guessed_read && !is_zero_value(&taken) {
                    uses.conflict.get_or_insert_with(|| (field.name_at, result.name.to_string()));
                }
            }
            _ => uses.is_set_elsewhere |= !is_zero_value(&value) || field.flag().is_some(),
        }
        Ok(())
    }

    /// Records a field that contradicts the declared result.
    pub(super) fn ignore(&mut self, path: &str) {
        self.0.entry(path.to_owned()).or_default().is_ignored = true;
    }

    /// Rejects a field that may be the true result. With `is_conventional`, the format says which field that normally is.
    pub(super) fn require_unambiguous(&self, is_conventional: bool) -> ParseResult<()> {
        for (path, uses) in &self.0 {
            if let Some((at, other)) = &uses.conflict
                && (uses.is_set_on_reads || !uses.is_set_elsewhere && !is_conventional)
            {
                return Err(RawError::expected(*at, "a single field for the result")
                    .found(format!("an empty {} beside a value in {}", quoted(path), quoted(other)))
                    .note(advise_or_ignore("is the result", "ret", path)));
            }
        }
        Ok(())
    }

    pub(super) fn note(&self) -> Option<Note> {
        let paths: Vec<String> =
            self.0.iter().filter(|(_, uses)| uses.is_ignored).map(|(path, _)| path.clone()).collect();
        (!paths.is_empty()).then_some(Note::NotRead(paths))
    }
}
