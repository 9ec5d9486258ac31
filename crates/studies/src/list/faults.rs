//! Lists the table of faults.

use anachron_environment::{FAULTS, FaultType, TargetType};
use anachron_report::text::paragraph;
use anachron_report::{Style, jsonl};
use anachron_scenario::fault_request::size_names;
use serde_json::json;

use crate::Render;

/// The types of fault, with their targets and parameters.
#[derive(Default)]
#[non_exhaustive]
pub struct Faults;

fn targets(fault: &FaultType) -> &'static str {
    match fault.targets {
        TargetType::Groups => "groups",
        TargetType::Links => "links",
        TargetType::Nodes => "nodes",
        TargetType::Clients => "clients",
        TargetType::Endpoints => "nodes or clients",
        TargetType::Cluster => "none",
    }
}

fn plan_groups(fault: &FaultType) -> Vec<&'static str> {
    fault.scopes.iter().map(|scope| scope.field()).collect()
}

impl Render for Faults {
    fn text(&self, style: Style) -> String {
        let mut faults: Vec<&FaultType> = FAULTS.iter().collect();
        anachron_sorted::by_key(&mut faults, |fault| fault.name);
        let mut text = String::new();
        for fault in faults {
            text += fault.name;
            text.push('\n');
            text += &paragraph("    ", fault.meaning, style);
            for (heading, items) in [
                ("targets:   ", &[targets(fault)][..]),
                ("parameters:", fault.parameters),
                ("sizes:     ", &size_names(fault)),
                ("fault_plan:", &plan_groups(fault)),
            ] {
                if !items.is_empty() {
                    text += &paragraph(&format!("    {heading} "), &items.join(", "), style);
                }
            }
        }
        text
    }

    fn json_lines(&self) -> Vec<String> {
        let record = |fault: &FaultType| {
            let fields = json!({
                "name": fault.name, "summary": fault.meaning, "targets": targets(fault), "parameters": fault.parameters,
                "plan_groups": plan_groups(fault), "aliases": fault.aliases, "sizes": size_names(fault),
            });
            jsonl::line("fault-type", fields)
        };
        FAULTS.iter().map(record).collect()
    }
}
