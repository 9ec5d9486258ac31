//! Stops a machine's server gracefully, and runs the commands of its actions.

use anachron_supervisor::RunStatus;
use anachron_vocabulary::VirtualDuration;

use super::{Cx, Machine, Timer, describe_exit, set_deadline, tidy};
use crate::hosts::{ACTION_PREFIX, Command, ServerState};

/// The time between `SIGTERM` and `SIGKILL`, as in `docker stop`.
const STOP_LIMIT: VirtualDuration = VirtualDuration::secs(10);

/// The time after which the command of an action is killed. With [`STOP_LIMIT`], it leaves a server time to start within the minute
/// that a client allows for recovery by default.
const ACTION_LIMIT: VirtualDuration = VirtualDuration::secs(30);

/// The interval at which an action checks whether another host's has finished.
const RETRY_INTERVAL: VirtualDuration = VirtualDuration::millis(100);

impl Machine {
    /// Asks the server to stop if a fault or the next action requires that, and starts the action if it is ready.
    pub(super) fn operate(&mut self, cx: Cx<'_, '_>) {
        let mut faults = self.cluster.faults.borrow_mut();
        if faults.is_down(self.node) {
            return;
        }
        let next = faults.next_action(self.node);
        if next.is_none() && faults.has_actions(self.node) {
            cx.set_timer(Timer::ActionRetry, RETRY_INTERVAL);
        }
        if let Some((supervisor, _)) = self.program.as_mut().filter(|_| faults.must_stop(self.node))
            && !std::mem::replace(&mut self.is_stopping, true)
        {
            supervisor.request_stop();
            cx.set_timer(Timer::Program, VirtualDuration::ZERO);
            cx.set_timer(Timer::StopLimit, STOP_LIMIT);
        }
        let Some((command, server)) = next.filter(|_| self.action.is_none()) else { return };
        let is_running = self.program.as_ref().is_some_and(|(_, command)| *command != Command::Setup);
        let is_ready = match server {
            ServerState::Stopped => self.program.is_none(),
            ServerState::Running | ServerState::Removed => is_running || faults.has_left(self.node),
        };
        if is_ready {
            faults.start_action(self.node);
            drop(faults);
            let result = self.spawn(&command, cx).map(|supervisor| self.action = Some(supervisor));
            self.record_error(result);
            cx.set_timer(Timer::Action, VirtualDuration::ZERO);
            cx.set_timer(Timer::ActionLimit, ACTION_LIMIT);
        }
    }

    /// Runs the action's command until it is idle or exits. Returns whether it has done anything that may wake the server.
    pub(super) fn run_action(&mut self, cx: Cx<'_, '_>) -> bool {
        let (now, Some(supervisor)) = (self.clocks(cx), &mut self.action) else { return false };
        let calls = supervisor.syscall_count();
        let status = supervisor.run(now);
        set_deadline(Timer::Action, supervisor.wakes_at(now), cx);
        for line in supervisor.take_stdout().into_iter().chain(supervisor.take_stderr()) {
            cx.note(|| format!("{ACTION_PREFIX}{}", tidy(&line)));
        }
        let has_run = supervisor.syscall_count() > calls || status != RunStatus::Quiet;
        // Like a setup command, an action reports failure through its exit code.
        self.collect_reports(Command::Setup, cx);
        if let Some((code, description)) = describe_exit(status, false) {
            self.finish_action(code == Some(0), &description, cx);
        }
        has_run
    }

    fn finish_action(&mut self, has_succeeded: bool, description: &str, cx: Cx<'_, '_>) {
        self.end_action(cx);
        self.host.advance(self.clocks(cx));
        let name = self.cluster.faults.borrow_mut().finish_action(self.node);
        cx.note(|| format!("[the action `{name}` {description}]"));
        self.cluster.progress.borrow_mut().actions.push((name, has_succeeded));
        self.apply_faults(cx);
    }

    pub(super) fn on_action_limit(&mut self, cx: Cx<'_, '_>) {
        if self.action.is_some() {
            self.finish_action(false, &format!("was killed after {ACTION_LIMIT}"), cx);
        }
    }

    pub(super) fn on_stop_limit(&mut self, cx: Cx<'_, '_>) {
        if self.is_stopping && self.program.is_some() {
            self.end_program(cx);
            self.allow_exit(&format!("was killed {STOP_LIMIT} after SIGTERM"), false, cx);
            self.host.advance(self.clocks(cx));
            self.apply_faults(cx);
        }
    }
}
