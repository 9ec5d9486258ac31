//! Forks a program from a thread that has its own file descriptor table.
//!
//! Between `fork` and `exec`, a child holds a copy of every file in its parent's table. If that table also had the sockets
//! and pipes of another simulation, closing one of them would take effect only after an unrelated `exec`, at a different
//! point in each run.

use std::io::{self, PipeWriter};
use std::os::fd::{AsRawFd as _, OwnedFd, RawFd};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, JoinHandle};

use nix::errno::Errno;
use rustix::process::{PidfdFlags, PidfdGetfdFlags, getpid, pidfd_getfd, pidfd_open};

use crate::linux::filter::filter;
use crate::linux::kernel::{install_filter, unshare_files};
use crate::linux::policy::Mode;
use crate::linux::threads::to_nix_errno;

/// A handle to the thread that is a program's parent. Dropping it ends the thread, which makes the kernel kill the program.
pub(crate) struct Launcher {
    /// The mutex only keeps `Supervisor` `Sync`, which is part of its public API.
    child: Mutex<Receiver<io::Result<Child>>>,
    _keep_alive: Sender<()>,
}

impl Launcher {
    /// Starts a child with these standard input, output and error streams. It installs the seccomp filter, writes an
    /// [`InstallReport`](super::kernel::InstallReport) to `report`, and then waits for a response to its `exec`.
    pub(crate) fn start(
        mut command: Command,
        streams: [OwnedFd; 3],
        report: PipeWriter,
        mode: Mode,
    ) -> Result<Self, Errno> {
        // Close the command's own files in this thread, because the new thread will not share this descriptor table.
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let [stdin, stdout, stderr] = &streams;
        let fds = [stdin.as_raw_fd(), stdout.as_raw_fd(), stderr.as_raw_fd(), report.as_raw_fd()];
        let (copied_sender, copied) = mpsc::channel();
        let (child_sender, child) = mpsc::channel();
        let (keep_alive, dropped) = mpsc::channel();
        // Sending fails only if the handle has been dropped.
        let launch = move || {
            let files = keep_only(fds);
            let _ = copied_sender.send(files.as_ref().map(drop).map_err(|error| *error));
            let Ok([stdin, stdout, stderr, report]) = files else { return };
            command.stdin(stdin).stdout(stdout).stderr(stderr);
            install_filter(&mut command, filter(mode), report.into());
            let child = command.spawn();
            // This closes the write end of the report pipe, so its reader sees EOF if no child was created.
            drop(command);
            let _ = child_sender.send(child);
            let _ = dropped.recv();
        };
        thread::Builder::new().name("launcher".to_owned()).spawn(launch).map_err(|_| Errno::EAGAIN)?;
        copied.recv().expect("the launcher does not panic")?;
        drop((streams, report));
        Ok(Self { child: Mutex::new(child), _keep_alive: keep_alive })
    }

    /// Waits until the child's `exec` has completed or failed.
    pub(crate) fn wait_for_child(&self) -> io::Result<Child> {
        let child = self.child.lock().expect("the lock is not poisoned");
        child.recv().expect("the launcher does not panic")
    }
}

/// Calls `fork` in a new thread, whose only file apart from the standard streams is the one that it is passed.
pub(crate) fn with_only_file<T: Send + 'static>(
    file: OwnedFd,
    fork: impl FnOnce(OwnedFd) -> io::Result<T> + Send + 'static,
) -> io::Result<JoinHandle<io::Result<T>>> {
    let (fd, (copying, copied)) = (file.as_raw_fd(), mpsc::channel::<()>());
    let thread = thread::Builder::new().name("launcher".to_owned()).spawn(move || {
        let [file] = keep_only([fd])?;
        drop(copying);
        fork(file)
    })?;
    let _ = copied.recv();
    drop(file);
    Ok(thread)
}

/// Gives the calling thread a file descriptor table with only the standard streams and copies of the given descriptors.
/// Returns the copies.
fn keep_only<const N: usize>(fds: [RawFd; N]) -> Result<[OwnedFd; N], Errno> {
    unshare_files()?;
    let process = pidfd_open(getpid(), PidfdFlags::empty()).map_err(to_nix_errno)?;
    let copy = |fd| pidfd_getfd(&process, fd, PidfdGetfdFlags::empty()).map_err(to_nix_errno);
    let copies: Vec<OwnedFd> = fds.into_iter().map(copy).collect::<Result<_, _>>()?;
    Ok(copies.try_into().expect("there is one copy of each descriptor"))
}
