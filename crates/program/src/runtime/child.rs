//! An ordinary child process whose standard streams are pipes. Threads serve the pipes, because Windows cannot poll them.

use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{Sender, channel};
use std::thread;

use anachron_vocabulary::Diagnostic;

/// The maximum number of unread lines that a channel should buffer.
pub(crate) const MAX_BUFFERED_LINES: usize = 10_000;

/// The maximum length of a line. Longer lines are split.
const MAX_LINE_BYTES: u64 = 64 << 20;

/// The stack size of a thread that serves a pipe.
const STACK_BYTES: usize = 128 << 10;

/// A process that is killed when this is dropped. On Unix, so are its descendants.
pub(crate) struct PipedChild {
    child: Child,
    stdin: Sender<Vec<u8>>,
}

impl PipedChild {
    /// Starts a process that writes to the given pipes.
    pub(crate) fn spawn(
        mut command: Command,
        stdout: io::PipeWriter,
        stderr: io::PipeWriter,
    ) -> io::Result<Self> {
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let (reader, writer) = io::pipe()?;
        let stdin = spawn_writer(writer)?;
        let child = command.stdin(reader).stdout(stdout).stderr(stderr).spawn()?;
        Ok(Self { child, stdin })
    }

    /// Queues bytes for standard input. They are discarded if the process has closed it.
    pub(crate) fn send(&self, bytes: Vec<u8>) {
        let _ = self.stdin.send(bytes);
    }

    /// Returns the exit status if the process has exited.
    pub(crate) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    pub(crate) fn kill(&mut self) {
        #[cfg(unix)]
        if let Ok(id) = i32::try_from(self.child.id()) {
            use nix::sys::signal::{Signal, killpg};
            let _ = killpg(nix::unistd::Pid::from_raw(id), Signal::SIGKILL);
        }
        let _ = self.child.kill();
    }
}

impl Drop for PipedChild {
    fn drop(&mut self) {
        self.kill();
        let _ = self.child.wait();
    }
}

/// Makes room for the four files and four threads that each node needs. The default limit on macOS is 256 files.
pub(crate) fn adapt_to_limits() {
    #[cfg(unix)]
    {
        use nix::sys::resource::{Resource, getrlimit, setrlimit};
        /// The highest limit that macOS accepts.
        const MAX_OPEN_FILES: u16 = 10_240;
        if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
            let _ = setrlimit(Resource::RLIMIT_NOFILE, hard.min(MAX_OPEN_FILES.into()).max(soft), hard);
        }
        #[cfg(target_os = "linux")]
        if getrlimit(Resource::RLIMIT_AS).is_ok_and(|(soft, _)| soft != nix::sys::resource::RLIM_INFINITY) {
            anachron_supervisor::share_heaps();
        }
    }
}

/// Returns whether an error is due to a limit on open files, rather than to the program.
pub(crate) fn is_out_of_files(error: &io::Error) -> bool {
    // `ENFILE` and `EMFILE` have these values on every Unix.
    cfg!(unix) && matches!(error.raw_os_error(), Some(23 | 24))
}

/// Spawns a thread that serves a pipe.
pub(crate) fn spawn_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> io::Result<()> {
    thread::Builder::new().stack_size(STACK_BYTES).spawn(work).map(drop).map_err(|error| {
        let hint = "raise `ulimit -v` and `ulimit -u`, or lower `--threads`";
        io::Error::new(
            io::ErrorKind::OutOfMemory,
            Diagnostic::new(format!("cannot start a thread: {error}")).with_hint(hint),
        )
    })
}

/// Spawns a thread that writes to `stream`, so that a full pipe cannot block the run.
pub(crate) fn spawn_writer(mut stream: impl Write + Send + 'static) -> io::Result<Sender<Vec<u8>>> {
    let (sender, receiver) = channel::<Vec<u8>>();
    spawn_thread(move || receiver.into_iter().try_for_each(|bytes| stream.write_all(&bytes)))?;
    Ok(sender)
}

/// Returns the lines of `stream`, without their line endings. Invalid UTF-8 is replaced.
pub(crate) fn lines(stream: impl Read) -> impl Iterator<Item = String> {
    let mut stream = BufReader::new(stream);
    std::iter::from_fn(move || {
        let mut line = Vec::new();
        stream
            .by_ref()
            .take(MAX_LINE_BYTES)
            .read_until(b'\n', &mut line)
            .ok()
            .filter(|length| *length > 0)?;
        Some(String::from_utf8_lossy(&line).trim_end_matches(['\r', '\n']).to_owned())
    })
}
