//! Describes the stack of a thread that is about to be killed. `gdb` unwinds it and finds the symbols.

use std::process::{Command, Stdio};

use crate::linux::kernel::{Response, unshare_files};
use crate::linux::proc::{self, mappings};
use crate::linux::spin_loops::find_stub;
use crate::linux::threads::Thread;
use crate::linux::trace::StoppedThread;

const GDB_SETTINGS: [&str; 5] = [
    "debuginfod enabled off",
    "auto-load python-scripts off",
    "print frame-arguments presence",
    "print address off",
    "width 0",
];

const MAX_FRAMES: usize = 20;

/// Returns a line that names the thread, followed by its frames.
pub(crate) fn describe(thread: &mut Thread) -> String {
    let (id, address) = (thread.id, prepare(thread));
    let frames = backtrace(id).unwrap_or_else(|| {
        let place = address.and_then(|address| locate(id, address)).map(|place| format!("  {place}\n"));
        place.unwrap_or_default() + "note: the rest of the stack needs `gdb` in `PATH`\n"
    });
    format!("Thread {} (`{}`) was at:\n{frames}", thread.virtual_id, proc::name(id))
}

/// Returns the file and the offset of an address in a thread's code.
pub(crate) fn locate(thread: u32, address: u64) -> Option<String> {
    let code =
        mappings(thread).into_iter().find(|mapping| (mapping.start..mapping.end).contains(&address))?;
    Some(format!("offset {:#x} of `{}`", address - code.start + code.offset, code.path.rsplit('/').next()?))
}

/// Puts a thread back into its own code, and lets this process's children trace it under Yama. Returns its instruction pointer.
fn prepare(thread: &mut Thread) -> Option<u64> {
    let mut stopped = match thread.state.call().filter(|_| thread.spin_loop.is_none()) {
        Some(call) => StoppedThread::new(&call, Response::Continue),
        None => thread.return_to_spin_loop(),
    }
    .ok()?;
    let registers = stopped.registers;
    // A thread that has just entered a call must be left to restart it.
    if let Some(stub) = find_stub(thread.process).filter(|_| registers.orig_rax.cast_signed() < 0) {
        // The stub's `syscall` follows a `mov`. Without Yama, the call fails.
        stopped.registers.rip = stub + 5;
        let _ = stopped
            .execute(libc::SYS_prctl, [libc::PR_SET_PTRACER as u64, std::process::id().into(), 0, 0, 0, 0]);
        stopped.registers = registers;
    }
    Some(registers.rip)
}

fn backtrace(thread: u32) -> Option<String> {
    let run = move || {
        // The child must not hold the files of other simulations (see `launcher.rs`).
        unshare_files().ok()?;
        let mut gdb = Command::new("gdb");
        gdb.args(["-batch", "-nx"]).args(GDB_SETTINGS.map(|setting| format!("-iex=set {setting}")));
        gdb.args([format!("--pid={thread}"), format!("-ex=backtrace {MAX_FRAMES}")])
            .stdin(Stdio::null())
            .output()
            .ok()
    };
    let output = std::thread::spawn(run).join().ok()??;
    let text = String::from_utf8_lossy(&output.stdout);
    let frames: Vec<_> =
        text.lines().filter(|line| line.starts_with('#')).flat_map(|line| ["  ", line, "\n"]).collect();
    (!frames.is_empty()).then(|| frames.concat())
}
