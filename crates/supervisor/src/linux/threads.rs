//! The threads of a program, in order of registration. Unlike the kernel's thread IDs, this order is the same
//! in every run.

use std::os::fd::{AsFd as _, OwnedFd};
use std::path::{Path, PathBuf};

use anachron_sorted::SortedMap;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use rustix::process::{PidfdFlags, PidfdGetfdFlags, WaitOptions, pidfd_getfd, pidfd_open, waitpid};

use crate::STALL_LIMIT_SECS;
use crate::linux::host::Limits;
use crate::linux::kernel::{Response, Syscall};
use crate::linux::patches::Patches;
use crate::linux::signals::Signal;
use crate::linux::spin_loops::{SpinLoop, SpinTime};
use crate::linux::wait::{Condition, Wait};

/// A supervised thread.
#[derive(Default)]
pub(crate) struct Thread {
    /// The kernel's thread ID.
    pub(crate) id: u32,
    /// The kernel's ID of the thread's process.
    pub(crate) process: u32,
    /// The ID that the thread sees. For a main thread, this is the virtual PID of its process.
    pub(crate) virtual_id: u32,
    pub(crate) state: State,
    /// The number of short sleeps since the thread last blocked in any other way.
    pub(crate) short_sleeps: u32,
    /// On a host, the number of intercepted calls since the thread last waited for anything but a [delay](Condition::Delay).
    pub(crate) busy_calls: u64,
    /// Whether this is Go's monitor thread, in a sleep that was extended because it has nothing to monitor.
    pub(crate) is_idle_monitor: bool,
    /// The number of bytes that an unfinished read or write has transferred.
    pub(crate) transferred: u64,
    /// The signals that are delivered when the current call returns.
    pub(crate) deferred_signals: Vec<Signal>,
    /// Whether this is a main thread that has called `exit` before the others. It is kept blocked, because the files of a
    /// process are accessible only through its main thread.
    pub(crate) has_exited: bool,
    /// The spin loop that the thread has been taken out of.
    pub(crate) spin_loop: Option<Box<SpinLoop>>,
    pub(crate) spin_time: SpinTime,
}

impl Thread {
    /// Returns the result of an unfinished read or write that ends early, unless it has transferred nothing.
    pub(crate) fn take_partial_count(&mut self) -> Option<Response> {
        (self.transferred > 0).then(|| Response::Value(std::mem::take(&mut self.transferred).cast_signed()))
    }
}

/// The scheduling state of a thread. Virtual time advances only when no thread is [running](State::Running).
#[derive(Default)]
pub(crate) enum State {
    /// Resumed, and not yet stopped at its next intercepted call.
    #[default]
    Running,
    /// Stopped at a system call that has not been handled yet.
    InSyscall(Syscall),
    /// Blocked in an intercepted system call.
    Blocked(Wait),
    /// Waiting to be scheduled. The call then returns `response`.
    Ready { call: Syscall, response: Response },
    /// Asleep in a system call that is not intercepted, such as a write to a full pipe.
    Sleeping,
    /// Suspended in `vfork` until the child execs or exits.
    InVfork,
}

impl State {
    /// Returns the intercepted call at which the thread is stopped.
    pub(crate) fn call(&self) -> Option<Syscall> {
        match self {
            Self::InSyscall(call) | Self::Blocked(Wait { call, .. }) | Self::Ready { call, .. } => {
                Some(*call)
            }
            Self::Running | Self::Sleeping | Self::InVfork => None,
        }
    }

    pub(crate) fn call_mut(&mut self) -> Option<&mut Syscall> {
        match self {
            Self::InSyscall(call) | Self::Blocked(Wait { call, .. }) | Self::Ready { call, .. } => Some(call),
            Self::Running | Self::Sleeping | Self::InVfork => None,
        }
    }
}

/// A supervised process.
pub(crate) struct Process {
    /// The kernel's process ID.
    pub(crate) id: u32,
    /// The kernel's ID of the parent process.
    pub(crate) parent: u32,
    /// The PID that the process sees. It is the same in every run, and higher than any real PID.
    pub(crate) virtual_pid: u32,
    /// The virtual ID of the process group.
    pub(crate) group: u32,
    /// Whether the process is on a host and has received `SIGSTOP`, so that its threads are not scheduled.
    pub(crate) is_stopped: bool,
    /// Whether file descriptor 0 is known to be the supervisor's input pipe.
    pub(crate) reads_input_pipe: bool,
    pub(crate) patches: Patches,
    /// The Go runtime's monitor thread, once it has been recognized.
    pub(crate) go_monitor: Option<u32>,
    /// Whether the process is on a host and is LeakSanitizer's helper, which may stop its parent.
    pub(crate) is_leak_checker: bool,
    pub(crate) limits: Limits,
    /// The signal that a process on a host gets when its parent exits, or 0.
    pub(crate) parent_death_signal: u64,
    pidfd: OwnedFd,
}

impl Process {
    pub(crate) fn new(id: u32, parent: u32, virtual_pid: u32) -> Result<Self, Errno> {
        let pid = rustix::process::Pid::from_raw(id.cast_signed()).ok_or(Errno::ESRCH)?;
        let pidfd = pidfd_open(pid, PidfdFlags::empty()).map_err(to_nix_errno)?;
        Ok(Self {
            id,
            parent,
            virtual_pid,
            group: virtual_pid,
            is_stopped: false,
            reads_input_pipe: false,
            patches: Patches::default(),
            go_monitor: None,
            is_leak_checker: false,
            limits: Limits::default(),
            parent_death_signal: 0,
            pidfd,
        })
    }

    /// Waits until all threads of an exiting process have terminated and released their files.
    pub(crate) fn wait_for_exit(&self) {
        let timeout = PollTimeout::try_from(STALL_LIMIT_SECS * 1_000).unwrap_or(PollTimeout::MAX);
        while poll(&mut [PollFd::new(self.pidfd.as_fd(), PollFlags::POLLIN)], timeout) == Err(Errno::EINTR) {}
    }

    /// Waits for an exiting child of the supervisor, and returns its status as `wait4` does.
    pub(crate) fn reap(&self) -> i32 {
        self.wait_for_exit();
        let result = waitpid(rustix::process::Pid::from_raw(self.id.cast_signed()), WaitOptions::NOHANG);
        result.ok().flatten().map_or(libc::SIGKILL, |(_, status)| status.as_raw())
    }

    /// Duplicates one of the process's file descriptors.
    pub(crate) fn duplicate_fd(&self, fd: i32) -> Result<OwnedFd, Errno> {
        if fd < 0 {
            return Err(Errno::EBADF);
        }
        pidfd_getfd(&self.pidfd, fd, PidfdGetfdFlags::empty()).map_err(to_nix_errno)
    }
}

/// Converts a `rustix` error to a `nix` error.
pub(crate) fn to_nix_errno(error: rustix::io::Errno) -> Errno {
    Errno::from_raw(error.raw_os_error())
}

/// All threads and processes of a program.
#[derive(Default)]
pub(crate) struct Threads {
    pub(crate) all: Vec<Thread>,
    pub(crate) processes: Vec<Process>,
    /// The number of threads that have been created but not yet registered.
    pub(crate) unregistered: usize,
    /// Whether no process has been registered since the last `vfork` started.
    pub(crate) awaits_vfork_child: bool,
    /// On a host, the process that the last `vfork` has created.
    pub(crate) vfork_child: Option<u32>,
    /// The virtual ID for each real one, including those of threads that have exited.
    pub(crate) virtual_ids: SortedMap<u32, u32>,
    /// A counter that orders blocked threads.
    sequence: u64,
}

impl Threads {
    pub(crate) fn len(&self) -> usize {
        self.all.len() + self.unregistered
    }

    pub(crate) fn position(&self, id: u32) -> Option<usize> {
        self.all.iter().position(|thread| thread.id == id)
    }

    pub(crate) fn process(&self, id: u32) -> Option<&Process> {
        self.processes.iter().find(|process| process.id == id)
    }

    pub(crate) fn virtual_id(&self, real: u32) -> Option<u32> {
        self.virtual_ids.get(&real).copied()
    }

    /// Replaces the real IDs in a path in `/proc`.
    pub(crate) fn hide_ids(&self, path: &Path) -> PathBuf {
        let mut result = PathBuf::new();
        for name in path.components() {
            let is_id =
                result == Path::new("/proc") || result.starts_with("/proc") && result.ends_with("task");
            match name
                .as_os_str()
                .to_str()
                .filter(|_| is_id)
                .and_then(|name| self.virtual_id(name.parse().ok()?))
            {
                Some(id) => result.push(id.to_string()),
                None => result.push(name),
            }
        }
        // Any other path keeps its spelling.
        if result == path { path.to_owned() } else { result }
    }

    /// Returns whether any thread may be running.
    pub(crate) fn any_running(&self) -> bool {
        self.unregistered > 0 || self.all.iter().any(|thread| matches!(thread.state, State::Running))
    }

    pub(crate) fn next_sequence(&mut self) -> u64 {
        self.sequence += 1;
        self.sequence
    }

    /// Returns the process that a thread belongs to.
    pub(crate) fn process_of(&mut self, thread: u32) -> Result<&mut Process, Errno> {
        let id = self.all[self.position(thread).ok_or(Errno::ESRCH)?].process;
        self.processes.iter_mut().find(|process| process.id == id).ok_or(Errno::ESRCH)
    }

    /// Returns whether two processes are the same, or one is the other's [leak checker](Process::is_leak_checker).
    pub(crate) fn share_memory(&self, first: u32, second: u32) -> bool {
        let owner = |id| {
            self.process(id).filter(|process| process.is_leak_checker).map_or(id, |process| process.parent)
        };
        first == second || owner(first) == owner(second)
    }

    /// Returns whether a thread's process has other threads.
    pub(crate) fn has_siblings(&self, id: u32) -> bool {
        let process = self.position(id).map(|index| self.all[index].process);
        self.all.iter().any(|other| Some(other.process) == process && other.id != id)
    }

    pub(crate) fn has_children(&self, process: u32) -> bool {
        self.processes.iter().any(|child| child.parent == process)
    }

    pub(crate) fn is_stopped(&self, process: u32) -> bool {
        self.processes.iter().any(|other| other.is_stopped && other.id == process)
    }

    /// Returns the threads that may be scheduled, with their indexes.
    pub(crate) fn schedulable(&self) -> impl Iterator<Item = (usize, &Thread)> {
        let is_any_stopped = self.processes.iter().any(|process| process.is_stopped);
        self.all
            .iter()
            .enumerate()
            .filter(move |(_, thread)| !(is_any_stopped && self.is_stopped(thread.process)))
    }

    /// Returns the waits of the blocked threads that may be scheduled.
    pub(crate) fn waits(&self) -> impl Iterator<Item = &Wait> {
        self.schedulable().filter_map(|(_, thread)| match &thread.state {
            State::Blocked(wait) => Some(wait),
            _ => None,
        })
    }

    /// Removes an exited process and its threads, and resumes its `vfork` parent if it has one.
    pub(crate) fn remove_process(&mut self, id: u32) -> Option<Process> {
        self.all.retain(|thread| thread.process != id);
        self.resume_vfork_parent(id);
        self.processes.extract_if(.., |process| process.id == id).next()
    }

    /// Makes the threads of a process that wait for a child repeat their calls.
    pub(crate) fn wake_parent(&mut self, parent: u32) {
        for thread in self.all.iter_mut().filter(|thread| thread.process == parent) {
            if let State::Blocked(Wait { call, condition: Condition::Child, .. }) = thread.state {
                thread.state = State::InSyscall(call);
            }
        }
    }

    /// Suspends the thread at `index`, which is calling `vfork`.
    pub(crate) fn start_vfork(&mut self, index: usize) {
        self.all[index].state = State::InVfork;
        self.awaits_vfork_child = true;
    }

    /// Resumes the thread that created `process` with `vfork`, if any.
    pub(crate) fn resume_vfork_parent(&mut self, process: u32) {
        if self.vfork_child.is_some_and(|child| child != process) {
            return;
        }
        let parent = self.process(process).map(|process| process.parent);
        let is_suspended =
            |thread: &&mut Thread| Some(thread.process) == parent && matches!(thread.state, State::InVfork);
        if let Some(thread) = self.all.iter_mut().find(is_suspended) {
            thread.state = State::Running;
        }
    }
}
