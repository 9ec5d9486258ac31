//! A validator for the subset of JSON Schema (draft 2020-12) that the scenario schema uses. It panics on
//! unknown keywords, so that no part of the schema is silently ignored.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::Fraction;
use crate::quantity::{DurationText, RatioText, SignedDurationText};

/// Validates values and records which schema properties they use.
pub(super) struct Validator<'s> {
    schema: &'s Value,
    used: BTreeSet<String>,
}

impl<'s> Validator<'s> {
    pub(super) fn new(schema: &'s Value) -> Self {
        Self { schema, used: BTreeSet::new() }
    }

    pub(super) fn accepts(&mut self, value: &Value) -> bool {
        match self.validate(self.schema, "#", value) {
            Some(used) => {
                self.used.extend(used);
                true
            }
            None => false,
        }
    }

    /// Returns the JSON pointers of the properties that accepted values used.
    pub(super) fn into_used(self) -> BTreeSet<String> {
        self.used
    }

    /// Validates `value` and returns the properties that it uses, or `None` if it is invalid.
    fn validate(&self, schema: &Value, location: &str, value: &Value) -> Option<BTreeSet<String>> {
        if let Value::Bool(accepts_all) = schema {
            return accepts_all.then(BTreeSet::new);
        }
        let schema = schema.as_object().expect("a schema is an object or a boolean");
        let mut used = BTreeSet::new();
        for (keyword, rule) in schema {
            let holds = match keyword.as_str() {
                "$schema" | "$defs" | "title" | "description" | "examples" | "doNotSuggest" | "then"
                | "else" => true,
                "$ref" => {
                    let pointer = rule.as_str().expect("a reference").trim_start_matches('#');
                    let target = self.schema.pointer(pointer).expect("a definition");
                    self.validate(target, &format!("#{pointer}"), value).is_some_and(|nested| {
                        used.extend(nested);
                        true
                    })
                }
                "anyOf" => {
                    let rules = rule.as_array().expect("a list of schemas").iter().enumerate();
                    let mut matching = rules.filter_map(|(index, rule)| {
                        self.validate(rule, &format!("{location}/anyOf/{index}"), value)
                    });
                    matching.next().is_some_and(|nested| {
                        used.extend(nested);
                        true
                    })
                }
                "allOf" => {
                    rule.as_array().expect("a list of schemas").iter().all(|rule| self.satisfies(rule, value))
                }
                "oneOf" => {
                    let rules = rule.as_array().expect("a list of schemas").iter();
                    rules.filter(|rule| self.satisfies(rule, value)).count() == 1
                }
                "not" => !self.satisfies(rule, value),
                "if" => {
                    let next = if self.satisfies(rule, value) { "then" } else { "else" };
                    schema.get(next).is_none_or(|rule| self.satisfies(rule, value))
                }
                "const" => value == rule,
                "type" => {
                    let types = rule.as_array().map_or(std::slice::from_ref(rule), Vec::as_slice);
                    types.iter().any(|name| is_of_type(value, name.as_str().expect("a type name")))
                }
                "enum" => rule.as_array().expect("a list").contains(value),
                "pattern" => {
                    value.as_str().is_none_or(|text| matches_pattern(text, rule.as_str().expect("a pattern")))
                }
                "maxLength" => {
                    value.as_str().is_none_or(|text| text.chars().count() as u64 <= as_count(rule))
                }
                "minimum" => compare(value, rule).is_none_or(Ordering::is_ge),
                "exclusiveMinimum" => compare(value, rule).is_none_or(Ordering::is_gt),
                "maximum" => compare(value, rule).is_none_or(Ordering::is_le),
                "minItems" => value.as_array().is_none_or(|items| items.len() as u64 >= as_count(rule)),
                "maxItems" => value.as_array().is_none_or(|items| items.len() as u64 <= as_count(rule)),
                "uniqueItems" => value.as_array().is_none_or(|items| {
                    (1..items.len()).all(|index| !items[..index].contains(&items[index]))
                }),
                "minProperties" => {
                    value.as_object().is_none_or(|fields| fields.len() as u64 >= as_count(rule))
                }
                "maxProperties" => {
                    value.as_object().is_none_or(|fields| fields.len() as u64 <= as_count(rule))
                }
                "required" => value.as_object().is_none_or(|fields| {
                    let names = rule.as_array().expect("a list of names");
                    names.iter().all(|name| fields.contains_key(name.as_str().expect("a name")))
                }),
                "items" => value.as_array().is_none_or(|items| {
                    items.iter().all(|item| {
                        self.validate(rule, &format!("{location}/items"), item).is_some_and(|nested| {
                            used.extend(nested);
                            true
                        })
                    })
                }),
                "propertyNames" => value.as_object().is_none_or(|fields| {
                    fields.keys().all(|name| self.satisfies(rule, &Value::String(name.clone())))
                }),
                "properties" if schema.contains_key("additionalProperties") => true,
                "properties" | "additionalProperties" => {
                    let additional = schema.get("additionalProperties").unwrap_or(&Value::Bool(true));
                    value.as_object().is_none_or(|fields| {
                        self.validate_fields(schema, additional, location, fields, &mut used)
                    })
                }
                other => panic!("the schema uses `{other}`, which this validator does not know"),
            };
            if !holds {
                return None;
            }
        }
        Some(used)
    }

    /// Returns whether `value` satisfies `rule`, without recording the properties that it uses.
    fn satisfies(&self, rule: &Value, value: &Value) -> bool {
        self.validate(rule, "", value).is_some()
    }

    /// Validates an object's fields against `properties`, or against `additional` if they are not listed
    /// there.
    fn validate_fields(
        &self,
        schema: &Map<String, Value>,
        additional: &Value,
        location: &str,
        fields: &Map<String, Value>,
        used: &mut BTreeSet<String>,
    ) -> bool {
        let named = schema.get("properties").and_then(Value::as_object);
        fields.iter().all(|(name, field)| {
            let (rule, pointer) = match named.and_then(|named| named.get(name)) {
                Some(rule) => (rule, format!("{location}/properties/{name}")),
                None if additional == &Value::Bool(false) => return false,
                None => (additional, format!("{location}/additionalProperties")),
            };
            let Some(nested) = self.validate(rule, &pointer, field) else { return false };
            used.extend(nested);
            used.insert(pointer);
            true
        })
    }
}

fn is_of_type(value: &Value, name: &str) -> bool {
    match name {
        "null" => value.is_null(),
        "boolean" => value.is_boolean(),
        "string" => value.is_string(),
        "integer" => as_integer(value).is_some(),
        "number" => value.is_number(),
        "array" => value.is_array(),
        "object" => value.is_object(),
        other => panic!("the schema uses the type `{other}`"),
    }
}

fn as_integer(value: &Value) -> Option<i128> {
    let integral = value.as_f64().filter(|number| number.fract() == 0.0 && value.is_f64());
    #[allow(clippy::cast_possible_truncation)] // test values are small
    let integral = integral.map(|number| number as i128);
    value.as_i64().map(i128::from).or_else(|| value.as_u64().map(i128::from)).or(integral)
}

/// Compares a value with a bound, exactly if both are integers. Returns `None` if the value is not a number.
fn compare(value: &Value, bound: &Value) -> Option<Ordering> {
    match as_integer(value).zip(as_integer(bound)) {
        Some((value, bound)) => Some(value.cmp(&bound)),
        None => value.as_f64()?.partial_cmp(&bound.as_f64().expect("a number")),
    }
}

fn as_count(rule: &Value) -> u64 {
    rule.as_u64().expect("a count")
}

/// Emulates each regular expression in the schema, mostly with the corresponding parser. The parsers also
/// check range and precision, which a pattern cannot, but the test inputs stay within those limits.
fn matches_pattern(text: &str, pattern: &str) -> bool {
    match pattern {
        r"^[0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|min|h)$" => text.parse::<DurationText>().is_ok(),
        r"^[+-]?[0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|min|h)$" => text.parse::<SignedDurationText>().is_ok(),
        r"^(0*[01]|0*1\.0+|0*\.[0-9]+|[0-9.]+[eE]-[0-9]+|[0-9]+/[0-9]*[1-9][0-9]*)$" => {
            text.parse::<RatioText>().is_ok() || text.parse::<Fraction>().is_ok_and(|_| text.contains('/'))
        }
        r"^([0-9]*[1-9][0-9]*(/[0-9]*[1-9][0-9]*|\.[0-9]+)?|0+\.[0-9]*[1-9][0-9]*)$" => {
            text.parse::<Fraction>().is_ok()
        }
        r"^[0-9]+(\.[0-9]{1,4}0{0,2})?%$" => {
            text.ends_with('%') && text.parse::<crate::raw::QuantityText>().is_ok()
        }
        "[1-9]" => text.contains(|c| ('1'..='9').contains(&c)),
        "^[0.]*[1-9]" => text.trim_start_matches(['0', '.']).starts_with(|c: char| c.is_ascii_digit()),
        r"\S" => !text.trim().is_empty(),
        "^[a-z0-9]+(-[a-z0-9]+)*$" => text.split('-').all(|word| {
            !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit())
        }),
        r"^[^\s!-,/:-@\[-^`{-~]+$" => {
            let is_forbidden =
                |c: char| c.is_whitespace() || (c.is_ascii_punctuation() && !"-_.".contains(c));
            !text.is_empty() && !text.contains(is_forbidden)
        }
        other => panic!("the schema uses the pattern `{other}`"),
    }
}

/// Collects the JSON pointers of all properties in a schema.
pub(super) fn collect_properties(schema: &Value, location: &str, out: &mut BTreeSet<String>) {
    match schema {
        Value::Object(members) => {
            // These keywords only constrain fields that are defined elsewhere.
            let constraint_keywords = ["allOf", "oneOf", "not", "if", "then", "else"];
            for (name, member) in
                members.iter().filter(|(name, _)| !constraint_keywords.contains(&name.as_str()))
            {
                let pointer = format!("{location}/{name}");
                // This assumes that no field is itself named `properties`.
                if location.ends_with("/properties") {
                    out.insert(pointer.clone());
                }
                collect_properties(member, &pointer, out);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                collect_properties(item, &format!("{location}/{index}"), out);
            }
        }
        _ => {}
    }
}
