//! Interprets the varied parameters that size a fault, so that tables and plots can show them as what they are.
//!
//! ```text
//! --faults partition:100ms/partition:1s                ─▶  the numbers 100 and 1,000, on the axis "Partition length"
//! --vary fault_plan.kinds.partition.lasting=100ms,1s   ─▶  the column "mean lasting"
//! ```

use anachron_scenario::fault_request::{FaultRequest, LASTING, MEAN_LASTING, Size};
use serde_json::Value as Json;

use super::header::Header;

/// The name of the parameter that the rows of `--faults` vary.
const FAULTS: &str = "faults";

/// The one size in which the rows of `--faults` differ.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct VariedSize {
    /// The position of the fault in each row.
    fault: usize,
    /// The position among that fault's sizes.
    size: usize,
}

impl VariedSize {
    /// Returns `None` unless `path` stands for `--faults`, and its rows differ in one size and in nothing else.
    pub(crate) fn find(header: &Header, path: &str) -> Option<Self> {
        let list = header.flag_lists.iter().find(|list| path == FAULTS && list.flag == FAULTS)?;
        let first = requests(list.values.first()?)?;
        let mut varied = None;
        for row in &list.values {
            let row = requests(row).filter(|row| row.iter().map(shape).eq(first.iter().map(shape)))?;
            for (fault, (own, other)) in row.iter().zip(&first).enumerate() {
                for size in (0..own.sizes.len()).filter(|&size| own.sizes[size] != other.sizes[size]) {
                    let found = Self { fault, size };
                    if *varied.get_or_insert(found) != found {
                        return None;
                    }
                }
            }
        }
        varied
    }

    /// Returns the size in one row, in a notation that scenario files share.
    pub(crate) fn value(self, row: &Json) -> Option<String> {
        let Size { name, value } = *requests(row)?.get(self.fault)?.sizes.get(self.size)?;
        let ppm = value.trim_end_matches("ppm").parse::<u32>().ok().filter(|_| name.ends_with("_ppm"));
        Some(ppm.map_or_else(|| value.to_owned(), |ppm| format!("{}%", f64::from(ppm) / 1e4)))
    }

    /// Returns a noun phrase such as `partition length`, given any row.
    pub(crate) fn name(self, row: &Json) -> Option<String> {
        let request = requests(row)?.into_iter().nth(self.fault)?;
        let fault = request.name();
        let name = match request.sizes.get(self.size)?.name {
            LASTING => format!("{fault} length"),
            MEAN_LASTING => format!("mean {fault} length"),
            size => format!("{fault}, {}", size.trim_end_matches("_ppm")),
        };
        Some(name.replace(['-', '_'], " "))
    }
}

fn requests(row: &Json) -> Option<Vec<FaultRequest<'_>>> {
    row.as_str()?.split(',').map(|fault| FaultRequest::parse(fault).ok()).collect()
}

/// Returns all of a request but the values of its sizes.
fn shape<'a>(request: &FaultRequest<'a>) -> (String, Option<&'a str>, Vec<&'static str>) {
    (request.name(), request.messages, request.sizes.iter().map(|size| size.name).collect())
}

/// Returns whether the values of a parameter are means, as a plain duration in an entry of a fault plan is.
pub(crate) fn is_mean(header: &Header, path: &str) -> bool {
    let segments: Vec<&str> = path.split('.').collect();
    matches!(segments[..], ["fault_plan", _, _, "every" | "uptime" | "lasting"])
        && header.cases.iter().all(|case| case.parameters[path].is_string())
}
