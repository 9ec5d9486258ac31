//! Decides whether a lookup that lacks its result found no value. `JSON.stringify` omits `undefined`, but Go may omit a stored zero.

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::Row;

use crate::guesses::Guesses;
use crate::json_fields::Fields;
use crate::naming::{Naming, candidates, names_option, quote_path};
use crate::values::KeyEvidence;
use crate::verb::Verb;

/// The lookups without a result. They are read as having found nothing, until the end of the file confirms or refutes that.
#[derive(Default, Debug)]
pub(crate) struct Omissions {
    /// The first one, with the error that it is otherwise.
    first: Option<(Verb, RawError)>,
    /// Whether a field such as `found` has announced a value that is missing.
    lacks_found_value: bool,
    /// The members that may hold the result of the first one's kind.
    candidates: candidates::Results,
    /// The path of a member that is `true`, and may thus announce a value.
    flag: Option<String>,
    /// For each kind of lookup that has had a result, its path and whether that is another than the standard `ret`.
    pub(crate) results: SortedMap<Verb, (String, bool)>,
}

impl Omissions {
    /// Records a lookup without a result.
    pub(crate) fn add(&mut self, verb: Verb, row: &Row<'_>, fields: &Fields<'_>, naming: &Naming) {
        let (first, _) =
            self.first.get_or_insert_with(|| (verb, row.missing("ret", &format!(" for `{verb}`"))));
        if verb == *first && !self.results.contains_key(&verb) {
            self.candidates.add(row, fields, verb, naming);
        }
        if self.flag.is_none() || fields.found == Some(true) {
            self.flag = candidates::true_flag(row, fields);
        }
        self.lacks_found_value |= fields.found == Some(true);
    }

    /// Requires the file to show that the lookups found nothing. If it has zeros as results, it does not omit those.
    pub(super) fn confirm(self, history: &History, guesses: &Guesses) -> ParseResult<()> {
        let Some((verb, error)) = self.first else { return Ok(()) };
        let result = self.results.get(&verb);

        // A standard field is required. A response object that found nothing would be empty.
        let is_optional = result.is_some_and(|(path, is_alias)| *is_alias && !path.contains('.'));
        if is_optional
            && !self.lacks_found_value
            && (guesses.has_zero_lookup || !KeyEvidence::of(history).explains_any_zero())
        {
            return Ok(());
        }

        let mut advice = Vec::new();
        if result.is_none() {
            advice.extend(
                guesses.field_of_stored_word(history).and_then(|path| candidates::for_result_at(verb, path)),
            );
            advice.extend(self.candidates.propose(verb));
        }
        let (rule, premise) = match result {
            Some((path, _)) => {
                (format!("{verb}.ret={} or ", quote_path(path)), "the operation found no value".to_owned())
            }
            None => (format!("{verb}.ret="), format!("no `{verb}` found a value")),
        };
        if !self.lacks_found_value {
            advice.push(format!("if {premise}, pass {}", names_option(&format!("{rule}null"))));
        }
        if let Some(flag) = self.flag {
            advice.extend(["0", "\"\""].map(|zero| {
                let rules = format!("{rule}{zero},{verb}.ret=null if not {}", quote_path(&flag));
                format!("if the file omits a stored {zero}, pass {}", names_option(&rules))
            }));
        }
        Err(if advice.is_empty() { error } else { error.note(advice.join("; ")) })
    }
}
