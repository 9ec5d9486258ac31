//! Configures glibc's allocator. It reads its settings from the environment at startup, so the process must execute itself again.
//!
//! Some Linux systems grant huge pages only on request. If there is no memory limit, `check` requests them for a file of 8 MiB or
//! more, through `GLIBC_TUNABLES`. A user prevents the restart by setting that variable, even to an empty value.

use std::ffi::{CString, OsString};
use std::os::unix::ffi::OsStringExt as _;
use std::{env, fs};

use anachron::check::Limits;
use anachron::memory::{ARENA_MAX_VAR, memory_allowance, should_share_arena};

/// The number of non-worker threads: the main thread, and one each for signals, memory, progress, input and analysis.
const AUXILIARY_THREADS: usize = 6;

const TUNABLES_VAR: &str = "GLIBC_TUNABLES";

/// Requests transparent huge pages. Large vectors then grow by remapping, and the heap keeps its pages.
const HUGE_PAGES: &str =
    "glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=0x200000:glibc.malloc.trim_threshold=0x4000000";

/// The size of a history from which page faults cost much more than starting again.
const LARGE_FILE_BYTES: u64 = 8 << 20;

/// Starts again with a single arena if the address space is too small for one per thread, or with huge pages for a large
/// history. Returns if neither applies, or if that fails. Speed alone is no reason to repeat a custom executable's `main`.
pub(crate) fn configure(is_custom: bool) {
    let threads = Limits::default().threads.get() + AUXILIARY_THREADS;
    if should_share_arena(threads) {
        restart_with(ARENA_MAX_VAR, "1");
    } else if !is_custom
        && checks_large_file()
        && memory_allowance() == usize::MAX
        && has_huge_pages_on_request()
    {
        restart_with(TUNABLES_VAR, HUGE_PAGES);
    }
}

/// Looks at the raw arguments, because parsing them may consume a pipe that holds a mapping.
fn checks_large_file() -> bool {
    let arguments: Vec<OsString> = env::args_os().skip(1).collect();
    let is_large = |path: &OsString| fs::metadata(path).is_ok_and(|file| file.len() >= LARGE_FILE_BYTES);
    let limits_memory = |argument: &OsString| argument.as_encoded_bytes().starts_with(b"--memory");
    arguments.first().is_some_and(|command| command == "check")
        && !arguments.iter().any(limits_memory)
        && arguments.iter().any(is_large)
}

fn has_huge_pages_on_request() -> bool {
    cfg!(target_env = "gnu")
        && fs::read_to_string("/sys/kernel/mm/transparent_hugepage/enabled")
            .is_ok_and(|modes| modes.contains("[madvise]"))
}

/// Replaces the process, unless the variable is already set.
fn restart_with(name: &str, value: &str) {
    let Ok(program) = env::current_exe() else { return };
    // If the dynamic loader was run explicitly, it counts as the executable.
    let is_loader = program.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"ld-"));
    if is_loader || env::var_os(name).is_some() {
        return;
    }

    let to_c = |text: OsString| CString::new(text.into_vec()).expect("the kernel passes no NUL bytes");
    let arguments: Vec<CString> = env::args_os().map(to_c).collect();
    let variables = env::vars_os().chain([(name.into(), value.into())]);
    let environment: Vec<CString> =
        variables.map(|(name, value)| to_c(OsString::from_iter([name, "=".into(), value]))).collect();
    // `Command::exec` would hand the binary to a shell if the kernel cannot run it, as under an emulator.
    let _ = nix::unistd::execve(&to_c(program.into()), &arguments, &environment);
}
