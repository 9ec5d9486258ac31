//! Determines how much memory is available.
//!
//! A check that runs out of memory must return *undecided* instead of being killed. The limit for its search
//! tables must therefore stay below every external limit: the machine's free memory, the cgroup limits (v1
//! and v2, at every level up to the root) and the process limits (`ulimit -v` and `ulimit -d`).
//!
//! [`free_memory`] returns the memory that is left under the tightest of these limits. Reclaimable page cache
//! counts as free. On Windows and macOS, only the machine's free memory is known. Elsewhere it returns 4 GiB.

use std::path::Path;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::Duration;

use anachron_sorted::SortedMap;

use crate::clock::Instant;

/// The amount of free memory to assume if the system does not report it.
const FALLBACK_BYTES: usize = u32::MAX as usize;

/// The address space that glibc reserves for each allocating thread's arena, whether or not it is used.
const ARENA_BYTES: usize = 64 << 20;

/// The environment variable that limits the number of glibc arenas.
pub const ARENA_MAX_VAR: &str = "MALLOC_ARENA_MAX";

/// The size of a thread's stack.
const STACK_BYTES: usize = 2 << 20;

/// Returns whether the address space limit (`ulimit -v`) is too low for one arena per thread. If so, set
/// [`ARENA_MAX_VAR`] to 1 before the process starts.
pub fn should_share_arena(threads: usize) -> bool {
    // Allow two arenas per thread: the limit also covers the rest of the process, and a thread may create a
    // new arena.
    let limit = read(LIMITS_FILE).and_then(|limits| process_limit(&limits, "Max address space"));
    limit.is_some_and(|limit| limit / (2 * ARENA_BYTES) < threads)
}

/// Whether the process or its cgroup has a limit. Most have none, and looking for one costs more than a small check.
static HAS_LIMITS: LazyLock<bool> = LazyLock::new(|| remaining_under_limits(&read).is_some());

/// Returns the available memory in bytes.
pub fn free_memory() -> usize {
    ask_system().unwrap_or_else(|| if *HAS_LIMITS { available(&read) } else { machine_memory(&read) })
}

/// Returns the machine's free memory, on a system that has no `/proc`.
#[cfg(windows)]
fn ask_system() -> Option<usize> {
    usize::try_from(winsafe::GlobalMemoryStatusEx().ok()?.ullAvailPhys).ok()
}

/// Returns the machine's free memory, on a system that has no `/proc`. It is read once, because that starts a process.
#[cfg(not(windows))]
fn ask_system() -> Option<usize> {
    static FREE: LazyLock<Option<usize>> = LazyLock::new(|| {
        let mut sysctl = std::process::Command::new("/usr/sbin/sysctl");
        let output = sysctl.args(["-n", "hw.memsize", "kern.memorystatus_level"]).output().ok()?;
        let text = String::from_utf8(output.stdout).ok()?;
        let mut numbers = text.lines().map(|line| line.parse::<usize>().ok());
        // The level is the percentage that `memory_pressure` reports as free.
        let (total, level) = (numbers.next()??, numbers.next()??);
        Some(total / 100 * level).filter(|&bytes| bytes > 0)
    });
    if cfg!(target_os = "macos") { *FREE } else { None }
}

/// Returns how many more bytes the cgroup and process limits allow, or `usize::MAX` if there is no limit.
///
/// This ignores the machine's free memory, which is not a hard limit: the kernel may make room by swapping.
pub fn memory_allowance() -> usize {
    if *HAS_LIMITS { remaining_under_limits(&read).unwrap_or(usize::MAX) } else { usize::MAX }
}

/// Returns the physical memory of this process's data, if the system reports it.
pub fn resident_memory() -> Option<usize> {
    parse_kb_field(&read("/proc/self/status")?, "RssAnon:")
}

/// An upper bound on the memory needed to parse a history, per byte of input.
const PARSE_BYTES_PER_INPUT_BYTE: usize = 4;

/// Smaller files are read without checking the free memory.
const SMALL_FILE_BYTES: usize = 16 << 20;

/// Returns whether there is enough memory to parse a history file of `file_bytes` bytes.
pub fn can_read_history(file_bytes: usize) -> bool {
    file_bytes < SMALL_FILE_BYTES || file_bytes <= max_history_bytes()
}

/// Returns the size of the largest history file that there is enough memory to parse.
pub fn max_history_bytes() -> usize {
    (free_memory() / PARSE_BYTES_PER_INPUT_BYTE).max(SMALL_FILE_BYTES)
}

/// The files that state limits, which are read only once.
const LIMIT_FILES: [&str; 4] = [LIMITS_FILE, "/proc/self/cgroup", "memory.max", "memory.limit_in_bytes"];

/// The time for which the machine's free memory is remembered. Usage under a hard limit is always read again.
const MEMINFO_LIFETIME: Duration = Duration::from_millis(10);

fn read(path: &str) -> Option<String> {
    static LIMITS: Mutex<SortedMap<String, Option<String>>> = Mutex::new(SortedMap::new());
    static MEMINFO: Mutex<Option<(Instant, String)>> = Mutex::new(None);

    let read_now = || std::fs::read_to_string(path).ok();
    if LIMIT_FILES.iter().any(|name| path.ends_with(name)) {
        let mut limits = LIMITS.lock().unwrap_or_else(PoisonError::into_inner);
        return limits.entry(path.to_owned()).or_insert_with(read_now).clone();
    }
    if path != MEMINFO_FILE {
        return read_now();
    }

    let mut meminfo = MEMINFO.lock().unwrap_or_else(PoisonError::into_inner);
    if meminfo.as_ref().is_none_or(|(time, _)| time.elapsed() > MEMINFO_LIFETIME) {
        *meminfo = read_now().map(|text| (Instant::now(), text));
    }
    meminfo.as_ref().map(|(_, text)| text.clone())
}

/// A function that returns the contents of a file, if it exists. Tests substitute their own files.
type ReadFile<'a> = &'a dyn Fn(&str) -> Option<String>;

fn available(read_file: ReadFile<'_>) -> usize {
    machine_memory(read_file).min(remaining_under_limits(read_file).unwrap_or(usize::MAX))
}

fn machine_memory(read_file: ReadFile<'_>) -> usize {
    read_file(MEMINFO_FILE).and_then(|text| parse_kb_field(&text, "MemAvailable:")).unwrap_or(FALLBACK_BYTES)
}

/// Returns the memory left under the cgroup and process limits, or `None` if there are no limits.
fn remaining_under_limits(read_file: ReadFile<'_>) -> Option<usize> {
    cgroup_remaining(read_file).into_iter().chain(process_remaining(read_file)).min()
}

/// Parses a line such as `VmSize:   12345 kB` and returns the value in bytes.
fn parse_kb_field(text: &str, name: &str) -> Option<usize> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse::<usize>().ok()?.checked_mul(1024)
}

const MEMINFO_FILE: &str = "/proc/meminfo";
const LIMITS_FILE: &str = "/proc/self/limits";

/// Returns a soft limit set with `ulimit`, in bytes, from the text of [`LIMITS_FILE`].
fn process_limit(limits: &str, name: &str) -> Option<usize> {
    let rest = limits.lines().find_map(|line| line.strip_prefix(name))?;
    // `unlimited` fails to parse, which yields `None`.
    rest.split_whitespace().next()?.parse().ok()
}

/// Returns the memory left under the limits on address space and data size.
fn process_remaining(read_file: ReadFile<'_>) -> Option<usize> {
    let limits = read_file(LIMITS_FILE)?;
    let [address_space, data] =
        ["Max address space", "Max data size"].map(|name| process_limit(&limits, name));
    address_space.or(data)?;
    let status = read_file("/proc/self/status").unwrap_or_default();
    let environment = read_file("/proc/self/environ").unwrap_or_default();
    let has_single_arena =
        environment.split('\0').any(|entry| entry.strip_prefix(ARENA_MAX_VAR) == Some("=1"));
    // Leave room for two more threads.
    let reserved = 2 * if has_single_arena { STACK_BYTES } else { ARENA_BYTES };
    [(address_space, "VmSize:", reserved), (data, "VmData:", 0)]
        .into_iter()
        .filter_map(|(limit, usage_field, reserved)| {
            let used = parse_kb_field(&status, usage_field).unwrap_or(0);
            Some(limit?.saturating_sub(used).saturating_sub(reserved))
        })
        .min()
}

/// Returns the memory left under the cgroup limits.
///
/// The path in `/proc/self/cgroup` is relative either to this process's cgroup namespace or to the host's
/// root, which may not be visible. All of its ancestors are therefore checked too.
fn cgroup_remaining(read_file: ReadFile<'_>) -> Option<usize> {
    let groups = read_file("/proc/self/cgroup").unwrap_or_default();
    let mut min_remaining: Option<usize> = None;
    for line in groups.lines() {
        let mut parts = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(path)) = (parts.next(), parts.next()) else { continue };
        let (root, limit_file, usage_file) = if controllers.is_empty() {
            ("/sys/fs/cgroup", "memory.max", "memory.current")
        } else if controllers.split(',').any(|controller| controller == "memory") {
            ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes")
        } else {
            continue;
        };
        for dir in Path::new(path).ancestors() {
            let dir = format!("{root}{}", dir.display());
            let dir = dir.trim_end_matches('/');
            let bytes = |name: &str| read_file(&format!("{dir}/{name}"))?.trim().parse::<usize>().ok();
            // Without a limit, v2 reports `max`, which fails to parse, and v1 reports a huge number.
            let Some(limit) = bytes(limit_file).filter(|&limit| (limit as u64) < 1 << 62) else { continue };
            let stat = read_file(&format!("{dir}/memory.stat")).unwrap_or_default();
            let count = |name: &str| {
                stat.lines().find_map(|line| line.strip_prefix(name))?.trim().parse::<usize>().ok()
            };
            // The kernel reclaims both lists of the page cache before it kills a process. In v1, the usage includes child
            // cgroups, so prefer the totals, which include them too.
            let reclaimable = ["inactive_file ", "active_file "]
                .into_iter()
                .filter_map(|name| count(&format!("total_{name}")).or_else(|| count(name)))
                .fold(0, usize::saturating_add);
            let used = bytes(usage_file).unwrap_or(0).saturating_sub(reclaimable);
            let remaining = limit.saturating_sub(used);
            min_remaining = Some(min_remaining.map_or(remaining, |min| min.min(remaining)));
        }
    }
    min_remaining
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEGABYTE: usize = 1 << 20;
    const MEMINFO: (&str, &str) =
        ("/proc/meminfo", "MemTotal: 16777216 kB\nMemFree: 1024 kB\nMemAvailable: 8388608 kB\n");
    const UNLIMITED: (&str, &str) = (
        "/proc/self/limits",
        "Limit  Soft Limit  Hard Limit  Units\nMax data size unlimited unlimited bytes\nMax address space unlimited unlimited bytes\n",
    );

    fn free_megabytes(files: &[(&str, &str)]) -> usize {
        let find =
            |path: &str| files.iter().find(|(name, _)| *name == path).map(|(_, text)| (*text).to_owned());
        available(&find) / MEGABYTE
    }

    #[test]
    fn uses_mem_available_without_limits() {
        assert_eq!(free_megabytes(&[MEMINFO, UNLIMITED, ("/proc/self/cgroup", "0::/\n")]), 8192);
        assert_eq!(free_megabytes(&[]), FALLBACK_BYTES / MEGABYTE);
    }

    #[test]
    fn respects_cgroup_v2_limits() {
        // In a cgroup namespace, the process's cgroup is the root.
        let namespaced = [
            MEMINFO,
            UNLIMITED,
            ("/proc/self/cgroup", "0::/\n"),
            ("/sys/fs/cgroup/memory.max", "536870912\n"),
            ("/sys/fs/cgroup/memory.current", "209715200\n"),
            ("/sys/fs/cgroup/memory.stat", "anon 5\ninactive_file 104857600\n"),
        ];
        assert_eq!(free_megabytes(&namespaced), 512 - 100);
        let mut with_active_cache = namespaced;
        with_active_cache[5].1 = "anon 5\ninactive_file 104857600\nactive_file 52428800\n";
        assert_eq!(free_megabytes(&with_active_cache), 512 - 50);
        // The path is the host's, but only the root is visible.
        let host_path = [MEMINFO, ("/proc/self/cgroup", "0::/docker/abc\n"), namespaced[3], namespaced[4]];
        assert_eq!(free_megabytes(&host_path), 512 - 200);
        // An unlimited cgroup inside a limited one.
        let nested = [
            MEMINFO,
            ("/proc/self/cgroup", "0::/user/shell\n"),
            ("/sys/fs/cgroup/user/shell/memory.max", "max\n"),
            ("/sys/fs/cgroup/user/memory.max", "1073741824\n"),
            ("/sys/fs/cgroup/user/memory.current", "1073741824\n"),
        ];
        assert_eq!(free_megabytes(&nested), 0);
    }

    #[test]
    fn respects_cgroup_v1_limits() {
        let files = [
            MEMINFO,
            ("/proc/self/cgroup", "5:cpu,cpuacct:/a\n4:memory:/a\n"),
            ("/sys/fs/cgroup/memory/a/memory.limit_in_bytes", "268435456\n"),
            ("/sys/fs/cgroup/memory/a/memory.usage_in_bytes", "0\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"),
        ];
        assert_eq!(free_megabytes(&files), 256);
    }

    #[test]
    fn respects_ulimit() {
        let limits = "Max data size             unlimited            unlimited            bytes\n\
                      Max address space         419430400            unlimited            bytes\n";
        let files = [MEMINFO, ("/proc/self/limits", limits), ("/proc/self/status", "VmSize:\t  102400 kB\n")];
        assert_eq!(free_megabytes(&files), 172);
        let shared = ("/proc/self/environ", "LANG=C\0MALLOC_ARENA_MAX=1\0");
        assert_eq!(free_megabytes(&[files[0], files[1], files[2], shared]), 296);
    }
}
