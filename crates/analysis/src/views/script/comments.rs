//! Reads a script's comments as captions, because the simulator's account says what a step did, but not what it means.
//!
//! ```text
//! # A failover               the title
//! strategy raft
//! # The leader crashes.      the caption of step 1
//! crash n1
//! # Nothing is lost.         the caption of the verdict
//! ```

use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_scenario::{SAVED_SCRIPT, Script};

fn comment(line: &str) -> Option<&str> {
    let line = line.trim();
    if line == SAVED_SCRIPT {
        return None;
    }
    Some(line.strip_prefix('#').or(line.strip_prefix("//"))?.trim_start_matches('#').trim())
}

/// Returns the index of the first of the comments directly above a line, or else of that line. The title is not among them.
pub(super) fn start_above(lines: &[String], line: usize) -> usize {
    line - (1..line).rev().take_while(|&index| comment(&lines[index]).is_some()).count()
}

/// Returns a caption for the start, for each step and for the verdict. It is empty where the script has no comment.
pub(super) fn captions(lines: &[String], script: &Script) -> Vec<String> {
    let mut captions = vec![String::new()];
    captions.extend(script.steps.iter().map(|step| join(&lines[start_above(lines, step.line)..step.line])));
    captions.push(join(&lines[script.steps.last().map_or(lines.len(), |step| step.line)..]));
    captions
}

fn join(lines: &[String]) -> String {
    let comments: Vec<&str> = lines.iter().filter_map(|line| comment(line)).collect();
    sanitize(comments.join(" ").trim(), Style::default())
}
