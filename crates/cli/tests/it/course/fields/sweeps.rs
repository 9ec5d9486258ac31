//! Generates the part of `docs/output-fields.json` that describes the records of a sweep. `UPDATE_EXPECT=1` rewrites it.

use anachron::sweeps::field_meanings;
use serde_json::Value as Json;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/output-fields.json");

/// Returns the contents of the file, with the meanings that the tables of a sweep's fields have now.
pub(super) fn current_meanings() -> Json {
    let text = std::fs::read_to_string(PATH).expect("the list of fields");
    let mut meanings: Json = serde_json::from_str(&text).expect("JSON");
    for kind in ["seed", "sweep"] {
        let table = field_meanings(kind);

        // A field keeps its place in the file, and a new one comes last.
        let fields = meanings["objects"][kind]["fields"].as_object_mut().expect("a map");
        fields.retain(|name, _| table.iter().any(|(own, meaning)| own == name && meaning.is_some()));
        for (name, meaning) in table {
            if let Some(meaning) = meaning {
                fields.insert(name.to_owned(), meaning.into());
            }
        }
    }
    meanings
}

#[test]
fn the_fields_of_a_sweep_have_the_meanings_of_their_table() {
    let meanings = current_meanings();
    for (name, meaning) in ["seed", "sweep"].into_iter().flat_map(field_meanings) {
        assert!(meaning.is_some() || meanings["common"][name].is_string(), "`{name}` has no common meaning");
    }
    let text = serde_json::to_string_pretty(&meanings).expect("JSON") + "\n";
    expect_test::expect_file![PATH].assert_eq(&text);
}
