//! Starts a program under the seccomp filter, and handles its system calls until its `exec` succeeds.

use std::env;
use std::ffi::OsString;
use std::fs;
use std::io::{self, PipeReader, Read as _};
use std::os::fd::OwnedFd;
use std::process::{Child, Command};

use anachron_vocabulary::Diagnostic;
use nix::errno::Errno;
use nix::poll::PollTimeout;
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use rand_chacha::ChaCha8Rng;

use crate::StartError;
use crate::linux::clock::Clock;
use crate::linux::exec::{ExecResult, exec};
use crate::linux::kernel::{InstallReport, Listener, ListenerEvent, Response};
use crate::linux::launcher::Launcher;
use crate::linux::policy::Mode;
use crate::linux::threads::Process;

/// Starts a program with these standard input, output and error streams. Returns it with the listener for its system calls
/// and the thread that keeps it alive.
pub(crate) fn spawn(
    mut command: Command,
    streams: [OwnedFd; 3],
    mode: Mode,
    clock: &mut Clock,
    random: &mut ChaCha8Rng,
) -> Result<(Child, Listener, Launcher), StartError> {
    configure_runtimes(&mut command);
    let (report_reader, report_writer) =
        io::pipe().map_err(|error| StartError::NoCell(error.to_string().into()))?;
    let launcher = Launcher::start(command, streams, report_writer, mode)
        .map_err(|error| StartError::NoCell(describe_start_error(error)))?;
    let startup = handle_startup(report_reader, clock, random);
    let child = launcher.wait_for_child();
    let listener = match (startup, &child) {
        (Ok(Some(listener)), Ok(_)) => listener,
        (Err(error), _) => {
            let _ = child.map(|mut child| child.wait());
            return Err(match error {
                Errno::ENOEXEC => StartError::Clocks,
                _ => StartError::NoCell(describe_start_error(error)),
            });
        }
        (Ok(_), Err(_)) => {
            return Err(StartError::Program(child.expect_err("this arm matches only a failed spawn")));
        }
        (Ok(None), Ok(_)) => {
            let _ = child.map(|mut child| child.wait());
            return Err(StartError::NoCell(
                "the child process exited before it could execute the program".into(),
            ));
        }
    };
    Ok((child.map_err(StartError::Program)?, listener, launcher))
}

/// Sets the environment variables that make language runtimes deterministic.
fn configure_runtimes(command: &mut Command) {
    let with_existing = |command: &Command, name: &str, options: &str| {
        let explicit =
            command.get_envs().find(|(key, _)| *key == name).map(|(_, value)| value.map(OsString::from));
        let mut options = OsString::from(options);
        options.extend(explicit.unwrap_or_else(|| env::var_os(name)));
        options
    };
    // A run that fills Python's bytecode cache executes different code from the runs that use it.
    command.env("PYTHONDONTWRITEBYTECODE", "1");
    // The JVM names its statistics file after its PID, so concurrent runs of a seed would collide, and it
    // would print a warning to standard output.
    let java_options = with_existing(command, "JAVA_TOOL_OPTIONS", "-XX:-UsePerfData ");
    command.env("JAVA_TOOL_OPTIONS", java_options);
    // .NET leaves diagnostic sockets in the temporary directory, which the next run with this PID would find.
    command.env("DOTNET_EnableDiagnostics", "0");
    // Erlang's schedulers spin before they sleep, which gains nothing when one thread runs at a time.
    let erlang_flags = with_existing(command, "ERL_AFLAGS", "+sbwt none +sbwtdcpu none +sbwtdio none ");
    command.env("ERL_AFLAGS", erlang_flags);
}

/// Handles a new process's system calls until its `exec` succeeds. Returns `None` if it exits first.
fn handle_startup(
    mut report: PipeReader,
    clock: &mut Clock,
    random: &mut ChaCha8Rng,
) -> Result<Option<Listener>, Errno> {
    let mut bytes = [0; InstallReport::SIZE];
    if report.read_exact(&mut bytes).is_err() {
        return Ok(None);
    }
    let InstallReport { process, listener } = InstallReport::from_bytes(bytes);
    let listener_fd = listener?;
    let mut serve = || {
        let child = Process::new(process.cast_unsigned(), 0, 0)?;
        let listener = Listener::new(child.duplicate_fd(listener_fd)?);
        loop {
            match listener.receive(PollTimeout::from(100_u8)) {
                ListenerEvent::Syscall(call)
                    if matches!(call.number, libc::SYS_execve | libc::SYS_execveat) =>
                {
                    if exec(&listener, clock, random, process.cast_unsigned(), &call, &mut Vec::new())?
                        == ExecResult::Succeeded
                    {
                        return Ok(Some(listener));
                    }
                }
                ListenerEvent::Syscall(call) => drop(listener.respond(&call, Response::Continue)),
                ListenerEvent::Timeout => {}
                ListenerEvent::Closed => return Ok(None),
            }
        }
    };
    let result = serve();
    if result.is_err() {
        // Otherwise the process would wait for a response forever.
        let _ = nix::sys::signal::kill(Pid::from_raw(process), Signal::SIGKILL);
    }
    result
}

fn describe_start_error(error: Errno) -> Diagnostic {
    explain_error(error, fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default().trim())
}

/// Returns the cause of a failure to supervise a process under this release of the kernel, and a hint.
fn explain_error(error: Errno, release: &str) -> Diagnostic {
    let version = release.split(['.', '-']).map_while(|number| number.parse::<u32>().ok());
    let is_old = !release.is_empty() && version.lt([5, 9]);
    match error {
        Errno::EPERM | Errno::EACCES => Diagnostic::new("permission to intercept system calls was denied").with_hint("in Docker, start the container with `--cap-add SYS_PTRACE`"),
        // The kernel allows one seccomp listener for each process, including those that it has inherited.
        Errno::EBUSY => Diagnostic::new("another program already intercepts this process's system calls, as WSL2 does with mirrored networking").with_hint("in WSL2, set `networkingMode=NAT` under `[wsl2]` in `%UserProfile%\\.wslconfig`, and run `wsl --shutdown`; \
             elsewhere, run Anachron outside the sandbox"),
        Errno::ENOSYS | Errno::EINVAL if is_old => Diagnostic::new(format!("seccomp user notification requires Linux 5.9 or later, and this is {release}")).with_hint("use a newer kernel; WSL1 and gVisor lack the feature"),
        Errno::ENOSYS | Errno::EINVAL => Diagnostic::new(format!("seccomp user notification is missing ({error}), as it is under emulation, such as QEMU or Rosetta running an amd64 \
             container on an Arm machine")).with_hint("use an x86-64 machine, or a virtual machine that runs its own x86-64 Linux kernel"),
        _ => error.to_string().into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_old_kernel_is_blamed() {
        for (release, is_old) in
            [("4.19.0-27", true), ("5.8.18", true), ("5.9-rc1", false), ("5.15.0", false), ("6.1.0", false)]
        {
            let text = explain_error(Errno::ENOSYS, release);
            assert_eq!(
                (text.message.contains("5.9 or later"), text.message.contains("emulation")),
                (is_old, !is_old),
                "{release}"
            );
        }
    }
}
