//! Finds keys of a table that differ as text and are equal as numbers.
//!
//! ```text
//! 1, 1.0       two keys, or one that pandas wrote as a decimal because its column has a gap
//! ```

use std::collections::BTreeMap;

use anachron_history::Names;
use anachron_syntax::error::quoted;

use super::Table;
use super::column::Content;
use super::values::read_json;
use crate::ambiguity::{Ambiguity, Effect, Interpretation};
use crate::naming::{AS_NUMBER, AS_TEXT, quote_path};

/// Returns the usual spelling of a number, or `None` for any other text.
pub(super) fn usual_spelling(text: &str) -> Option<String> {
    let node = read_json(0, text);
    node.is_number().then(|| Some(node.value().ok()?.to_string()))?
}

/// Returns two keys that are the same number.
fn find_equal_numbers(keys: &Names) -> Option<[&str; 2]> {
    let is_numeric =
        |key: &str| key.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-'));
    // Beside words such as `a7f2`, the key `1e03` is hexadecimal.
    let marks: &[char] = if keys.iter().all(is_numeric) { &['.', 'e', 'E'] } else { &['.'] };

    let mut spellings: BTreeMap<String, &str> = BTreeMap::new();
    for key in keys.iter().filter(|key| key.contains(marks) && is_numeric(key)) {
        let Some(usual) = usual_spelling(key).filter(|usual| usual != key) else { continue };
        let other = keys.find(&usual).map(|id| keys.name(id));
        if let Some(other) = other.or_else(|| spellings.insert(usual, key)) {
            return Some([other, key]);
        }
    }
    None
}

impl Table<'_> {
    /// Returns an ambiguity if two of the table's `keys` are the same number, unless the mapping declares their type.
    pub(crate) fn key_ambiguity(&self, keys: &Names) -> Option<Ambiguity> {
        let naming = &self.header.naming;
        if naming.field(AS_NUMBER).or(naming.field(AS_TEXT)).is_some() {
            return None;
        }
        let columns = self.header.columns.iter().filter(|column| column.content == Content::Key);
        let column = columns.min_by_key(|column| (!naming.reads(&column.name), column.is_weak))?;
        let [first, second] = find_equal_numbers(keys)?.map(quoted);

        let path = quote_path(&column.name);
        Some(Ambiguity {
            field: column.name.clone(),
            assumed: Interpretation::new(
                format!("{first} and {second} are different keys"),
                format!("{AS_TEXT}={path}"),
            ),
            other: Interpretation::new(
                format!("{first} and {second} are the same key"),
                format!("{AS_NUMBER}={path}"),
            ),
            effect: Effect::Either,
        })
    }
}
