//! Describes what the threads of an idle program are waiting for.

use crate::Supervisor;
use crate::linux::proc;
use crate::linux::threads::State;
use crate::linux::wait::{Condition, Deadline, Wait};

impl Supervisor {
    /// Returns a clause for each group of threads that have the same name and wait for the same thing, such as
    /// ``2 threads `worker` wait for another thread``.
    pub fn describe_threads(&self) -> Vec<String> {
        let mut groups: Vec<(String, &str, usize)> = Vec::new();
        for thread in self.threads.all.iter().filter(|thread| !thread.has_exited) {
            let name = proc::name(thread.id);
            let awaited = awaited_event(&thread.state);
            match groups.iter_mut().find(|group| group.0 == name && group.1 == awaited) {
                Some((.., count)) => *count += 1,
                None => groups.push((name, awaited, 1)),
            }
        }

        let clauses = groups.into_iter().map(|(name, awaited, count)| match count {
            1 => format!("thread `{name}` waits for {awaited}"),
            _ => format!("{count} threads `{name}` wait for {awaited}"),
        });
        clauses.collect()
    }
}

fn awaited_event(state: &State) -> &'static str {
    let Wait { condition, deadline, .. } = match state {
        State::Blocked(wait) => wait,
        State::Sleeping => return "a system call that is not simulated",
        State::InVfork => return "a child process",
        State::Running | State::InSyscall(_) | State::Ready { .. } => return "its turn to run",
    };
    let has_timeout = !matches!(deadline, Deadline::Never);
    match condition {
        Condition::Input => "more standard input",
        Condition::Futex { .. } | Condition::Memory if has_timeout => "another thread or a timeout",
        Condition::Futex { .. } | Condition::Memory => "another thread",
        Condition::Files(_) if has_timeout => "a file descriptor or a timeout",
        Condition::Files(_) => "a file descriptor",
        Condition::Time if has_timeout => "the end of a sleep",
        Condition::Time => "a signal",
        Condition::Delay => "its turn to run",
        Condition::Disk(_) | Condition::Aio => "the disk",
        Condition::Lock { .. } => "a file lock",
        Condition::Child => "a child process",
    }
}
