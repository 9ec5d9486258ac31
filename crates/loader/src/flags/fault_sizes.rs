//! Validates the sizes in `--faults`, such as that of `partition:100ms`, and writes them into an entry of a fault plan.

use anachron_scenario::fault_request::{FaultRequest, LASTING, MEAN_LASTING, Size, size_names};
use anachron_scenario::{Change, parse_duration};
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::{drift_ppm, without_percent};
use crate::{Error, Number};

/// Checks that each size is a duration or a number, as its field requires. The scenario checks the ranges.
pub(super) fn validate(request: &FaultRequest<'_>) -> Result<(), Error> {
    for &size in &request.sizes {
        let typical = request.fault_type.typical.iter().find(|(name, _)| *name == size.name);
        let example = typical.map_or("100ms", |(_, value)| value);
        let is_duration = parse_duration(example).is_ok();
        let is_valid = if is_duration {
            parse_duration(size.value).is_ok()
        } else if is_drift(size) {
            drift(size.value).is_some()
        } else {
            Number::parse(size.value).is_some_and(|number| !number.is_duration)
        };
        if is_valid {
            continue;
        }

        let Size { name, value } = size;
        let fault = request.name();
        let kind = if is_duration { "a duration" } else { "a number" };
        let advice = if value.contains('/') && is_duration {
            "name the fault in each row, as in `partition:100ms/partition:1s`".to_owned()
        } else if parse_duration(value).is_ok() && size_names(request.fault_type).contains(&LASTING) {
            format!("to set its length, write `{fault}:{LASTING}={value}`")
        } else {
            format!("expected {kind}, such as `{example}`")
        };
        return Err(Error::Flag(
            Diagnostic::new(format!(
                "invalid value `{}` for `{name}` of the fault `{fault}`",
                value.escape_debug()
            ))
            .with_hint(advice),
        ));
    }
    Ok(())
}

/// Returns the error for a `size` that is not among the `known` ones of a fault.
pub(super) fn unknown(fault: &str, size: &str, known: &[&str]) -> Error {
    let advice = if known.is_empty() {
        "this fault has no size".to_owned()
    } else {
        format!("its sizes are {}", known.join(", "))
    };
    Error::Flag(
        Diagnostic::new(format!("unknown size `{}` in `{}`", size.escape_debug(), fault.escape_debug()))
            .with_hint(advice),
    )
}

/// Returns the error for a `size` that a fault already has.
pub(super) fn repeated(fault: &str, size: &str) -> Error {
    Error::Flag(
        Diagnostic::new(format!("`{}` repeats a size in `{}`", size.escape_debug(), fault.escape_debug()))
            .with_hint("give each size once, and name all but the first, as in `slow-link:50ms:lasting=1s`"),
    )
}

/// Replaces the defaults of an entry with valid sizes.
pub(super) fn apply(sizes: &[Size<'_>], entry: &mut Json) {
    for &size in sizes {
        let Size { name, value } = size;
        match name {
            LASTING => entry[LASTING] = json!({"constant": value}),
            MEAN_LASTING => entry[LASTING] = value.into(),
            _ if is_drift(size) => entry[name] = drift(value).into(),
            _ => entry[name] = Change::new(name, &without_percent(value)).value,
        }

        // Under `every`, long faults would follow each other without a break, and so merge into longer ones.
        if size.is_length()
            && let Some(fields) = entry.as_object_mut()
            && let Some(interval) = fields.remove("every")
        {
            fields.insert("uptime".to_owned(), interval);
        }
    }
}

fn is_drift(size: Size<'_>) -> bool {
    size.name.ends_with("_ppm")
}

/// Parses a number of parts per million, or a rate such as `30%`.
fn drift(text: &str) -> Option<u32> {
    text.parse().ok().or_else(|| drift_ppm(text).ok())
}
