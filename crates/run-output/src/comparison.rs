//! Says which steps of a script turn out differently under another strategy, with the obstacles that the nodes have stated.

use anachron_report::Style;
use anachron_report::script::StepAccount;
use anachron_report::text::paragraph;
use anachron_scenario::Strategy;

/// The number of differing steps that are described.
const MAX_DIFFERENCES: usize = 3;

/// The runs of one script under two strategies.
#[derive(Debug)]
pub struct Comparison<'a> {
    /// The strategy that has replaced the script's own.
    pub strategy: &'a Strategy,
    /// What each step did under it.
    pub steps: Vec<StepAccount>,
    /// The script's own strategy.
    pub original_strategy: &'a Strategy,
    /// What each step did under that.
    pub original_steps: Vec<StepAccount>,
}

impl Comparison<'_> {
    /// Renders the first few steps whose results differ.
    pub fn text(&self, style: Style) -> String {
        let name = describe(self.original_strategy, self.strategy);
        let pairs = || (1..).zip(self.steps.iter().zip(&self.original_steps));
        let differences: Vec<_> =
            pairs().filter(|(_, (ours, theirs))| ours.result != theirs.result).collect();

        let mut sentences = Vec::new();
        for (number, (ours, theirs)) in differences.iter().take(MAX_DIFFERENCES) {
            sentences.push(format!("Step {number} {}; {name}, it {}.", outcome(ours), outcome(theirs)));
        }
        if let Some(more @ 1..) = differences.len().checked_sub(MAX_DIFFERENCES) {
            sentences.push(format!("The result also differs in {more} of the later steps."));
        }

        if differences.is_empty() && self.strategy.name == self.original_strategy.name {
            // One protocol has comparable states, so the first difference between the nodes is of interest too.
            sentences.extend(pairs().find_map(|(number, (ours, theirs))| {
                let clause = ours.clauses.iter().find(|clause| !theirs.clauses.contains(clause))?;
                Some(format!("The first difference is in step {number}, which {name} lacks this: {clause}."))
            }));
        }

        if sentences.is_empty() {
            sentences.push(format!("Every operation and election ends as it does {name}."));
        }
        sentences.iter().map(|sentence| paragraph("", sentence, style)).collect()
    }
}

/// Describes the result of a step, with its obstacle if one is known.
fn outcome(account: &StepAccount) -> String {
    match &account.obstacle {
        Some(obstacle) => format!("{}, because {obstacle}", account.result),
        None => account.result.clone(),
    }
}

/// Names the `original` strategy by what distinguishes it from `changed`: `under raft`, or `without the injected bug`.
fn describe(original: &Strategy, changed: &Strategy) -> String {
    if original.name != changed.name {
        return format!("under {}", original.name);
    }
    if original.options == changed.options {
        return if original.weakenings.is_empty() {
            "without the injected bug"
        } else {
            "with the script's own bugs"
        }
        .to_owned();
    }

    let mut names: Vec<&str> =
        original.options.keys().chain(changed.options.keys()).map(String::as_str).collect();
    names.retain(|&name| original.options.get(name) != changed.options.get(name));
    anachron_sorted::by(&mut names, Ord::cmp);
    names.dedup();
    format!("with the script's own `{}`", names.join("` and `"))
}
