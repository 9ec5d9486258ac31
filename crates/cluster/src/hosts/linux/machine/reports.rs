//! Passes on what a host's programs report outside the lines of their logs: SDK output, unfinished lines and crashed child
//! processes.

use anachron_supervisor::Supervisor;
use anachron_vocabulary::VirtualTime;

use super::{Cx, DISK_ERROR_GRACE, Machine, tidy};
use crate::hosts::{ACTION_PREFIX, Command, SDK_PREFIX, Termination, UNFINISHED_SDK_PREFIX};

/// The start of a message that Antithesis's Python SDK prints to standard output, followed by an empty line.
const SDK_BANNER: &str = "Assertion output will be sent to: ";

/// Removes the SDK's banner from a program's output, where it would start the workload and corrupt the history.
pub(super) fn without_banner(mut lines: Vec<String>) -> Vec<String> {
    let mut follows_banner = false;
    lines.retain(|line| {
        let is_banner = line.starts_with(SDK_BANNER);
        !(std::mem::replace(&mut follows_banner, is_banner) && line.is_empty() || is_banner)
    });
    lines
}

/// Returns a line of the history without the digits of memory addresses, as in `<Connection at 0x7f3a5c0>`. Libraries put them in
/// their exceptions, and they depend on the lengths of paths. A string that consists of such a number is a value, and stays.
pub(super) fn without_addresses(line: &str) -> String {
    let mut parts = line.split("0x");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_hexdigit());
        let is_value = text.ends_with('"') && rest.starts_with('"');
        text.extend([
            "0x",
            if is_value || !(6..=16).contains(&(part.len() - rest.len())) { part } else { rest },
        ]);
    }
    text
}

impl Machine {
    /// Takes the lines that the program has started in its log and in the SDK's file.
    pub(super) fn unfinished_program_lines(&mut self) -> Vec<String> {
        let lines = self.program.iter_mut().flat_map(|(supervisor, _)| supervisor.take_unfinished_lines());
        let record =
            self.host.take_unfinished_sdk_output().map(|line| format!("{UNFINISHED_SDK_PREFIX}{line}"));
        lines.flatten().map(|line| tidy(&line)).chain(record).collect()
    }

    /// Takes the lines that the action's command has started.
    pub(super) fn unfinished_action_lines(&mut self) -> Vec<String> {
        let lines = self.action.iter_mut().flat_map(Supervisor::take_unfinished_lines).flatten();
        lines.map(|line| format!("{ACTION_PREFIX}{}", tidy(&line))).collect()
    }

    /// Logs the program's unfinished lines, and kills it if it is still running.
    pub(super) fn end_program(&mut self, cx: Cx<'_, '_>) {
        for line in self.unfinished_program_lines() {
            cx.note(|| line);
        }
        self.program = None;
    }

    /// Like [`end_program`](Self::end_program), for the action's command.
    pub(super) fn end_action(&mut self, cx: Cx<'_, '_>) {
        for line in self.unfinished_action_lines() {
            cx.note(|| line);
        }
        self.action = None;
    }

    /// Adds the SDK's output and redirected reports to the log, and ends the run if a child process of a server has crashed.
    pub(super) fn collect_reports(&self, command: Command, cx: Cx<'_, '_>) {
        let mut lines = Vec::new();
        self.record_error(self.host.take_sdk_output().map(|output| lines = output));
        for line in lines {
            if Self::is_client(cx) && line.starts_with(r#"{"antithesis_setup""#) {
                self.cluster.start_workload(cx.now());
            }
            cx.note(|| format!("{SDK_PREFIX}{line}"));
        }
        // A test may capture the reports of its own child processes on purpose.
        for line in self.host.take_redirected_reports() {
            if !Self::is_client(cx) {
                cx.note(|| tidy(&line));
            }
        }
        for crash in self.host.take_child_crashes() {
            let description = format!("lost its child process `{}` to {}", crash.name, crash.signal);
            // The same exceptions apply as for the server itself. Other commands have an exit code to speak for them.
            let is_allowed = self.cluster.specs[cx.me().index()].restarts
                || crash
                    .last_disk_error
                    .is_some_and(|time| self.clocks(cx).monotonic < time + DISK_ERROR_GRACE.0)
                || !matches!(command, Command::FirstStart | Command::Restart)
                || self.cluster.faults.borrow().has_left(self.node)
                || self.cluster.faults.borrow().is_damaged(self.node)
                || Self::is_client(cx);
            cx.note(|| format!("[the host {description}]"));
            if !is_allowed {
                cx.report_violation("no process crashes", description.clone());
                self.cluster.progress.borrow_mut().termination.get_or_insert(Termination {
                    node: cx.me(),
                    command: Command::Child,
                    time: VirtualTime::ZERO,
                    code: None,
                    exceeded_limit: false,
                    description,
                    stack: None,
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::without_addresses;

    #[test]
    fn only_addresses_are_removed() {
        let line = r#"{"value":"0xdeadbeef","error":"<A at 0x7f3a5c012345> &{0xc000123456} code 0x1f"}"#;
        assert_eq!(without_addresses(line), r#"{"value":"0xdeadbeef","error":"<A at 0x> &{0x} code 0x1f"}"#);
    }
}
