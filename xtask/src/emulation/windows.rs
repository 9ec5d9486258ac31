//! Links the Windows binary without Visual C++, and tests it under Wine.

use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use super::comparison::expect_output;
use super::{Comparison, Runner, build, prerequisites};
use crate::portability::WINDOWS;
use crate::skips::record_skip;
use crate::step::{command_output, run_command};
use crate::tools::Tool;
use crate::{dist, fingerprints, target_dir, tools};

const COMPILER: &str = "x86_64-w64-mingw32-gcc";
const TOOLS: [Tool; 2] = [(&["wine"], "wine wine64"), (&[COMPILER], "gcc-mingw-w64-x86-64-win32")];

/// Starts Wine without address randomization, which can occupy the fixed addresses that it needs.
const WINE: [&str; 3] = ["setarch", "--addr-no-randomize", "wine"];

/// The import libraries that the linker asks for, all of which MinGW has.
const LIBRARIES: [&str; 6] = ["dbghelp", "kernel32", "ntdll", "user32", "userenv", "ws2_32"];

/// The functions that MinGW's import libraries omit, because it has its own, by the DLL that exports them.
const EXTRA_IMPORTS: [(&str, &str); 2] =
    [("ucrtbase", "ceil floor fmod fmodf log pow"), ("ntdll", "__chkstk")];

const PYTHON_SWEEP: &str =
    "import anachron; print(ascii(str(anachron.sweep('reading.json', seeds=range(60), variant='lease'))))";

pub(crate) fn check(root: &Path) -> Result<(), String> {
    let Some(sysroot) = prerequisites(root, WINDOWS, &TOOLS)? else { return Ok(()) };
    let Some(python) = tools::conda_environment_for(root, "win-64", &["python=3.12"])? else {
        record_skip(&format!("{WINDOWS}: installing Python for Windows requires `micromamba`"));
        return Ok(());
    };
    let dir = target_dir(root).join("wine");
    let flags = prepare_linker(root, &sysroot, &dir)?;
    let binaries = build(root, &sysroot, WINDOWS, |command| {
        command.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
    })?;
    let mut library = Command::new(COMPILER);
    library.arg("-shared").arg(root.join("xtask/wine/bcryptprimitives.c")).args(["-ladvapi32", "-o"]);
    run_command(library.arg(binaries.join("bcryptprimitives.dll")))?;
    let binary = binaries.join("anachron.exe");
    let variables = vec![
        ("WINEPREFIX", dir.join("prefix").into()),
        ("WINEDEBUG", "-all".into()),
        // Keep Wine from offering to download Mono and Gecko.
        ("WINEDLLOVERRIDES", "mscoree=;mshtml=".into()),
        // A copy of the binary must find the library above.
        ("WINEPATH", windows_path(&binaries)),
        ("ANACHRON_PROGRAM", windows_path(&binary)),
        ("PYTHONPATH", windows_path(&root.join("python"))),
        ("PYTHONDONTWRITEBYTECODE", "1".into()),
    ];
    let python = windows_path(&python.join("python.exe"));
    let runner = Runner {
        words: WINE.into_iter().map(OsString::from).chain([binary.into()]).collect(),
        variables,
        python,
    };
    // Without a server that stays, every command would start Wine's services again.
    let server =
        |option: &str| Command::new("wineserver").arg(option).envs(runner.variables.clone()).status();
    fs::create_dir_all(dir.join("prefix"))
        .map_err(|error| format!("cannot create Wine's directory: {error}"))?;
    let _ = server("--persistent=60");
    let result = run_tests(root, &runner);
    let _ = server("--kill");
    result
}

fn run_tests(root: &Path, runner: &Runner) -> Result<(), String> {
    // The first process starts the services, which would keep its pipes open.
    run_command(runner.command().arg("--version"))?;
    fingerprints::replay(root, &|| runner.command(), 1)?;
    let mut comparison = Comparison::new(root, WINDOWS, runner)?;
    comparison.compare("site public --course 1");
    comparison.check_portable_commands();
    comparison.compare("catalogue --max-seeds 1");
    comparison.check_artefacts();
    for (line, code, text) in [
        ("run lamport-1-5-1 --history new.jsonl --trace NEW.JSONL", 2, "already used for another output"),
        ("run lamport-1-5-1 --history new.jsonl --trace new.jsonl.", 2, "already used for another output"),
        ("check history.jsonl --certificate HISTORY.jsonl", 2, "also an input"),
        ("run lamport-1-5-1 --history NUL --trace nul", 1, "NOT LINEARIZABLE"),
        ("sweep reading.json --variant lease --seeds 0..2 --out NUL", 0, "No violations"),
        ("merge shard-*.jsonl --out pattern.jsonl", 0, "from 2 files"),
        ("check missing-*.jsonl", 2, "no file matches"),
        (r"run .\small.json", 1, r"anachron run .\small.json"),
        ("check assignment", 2, "it is a directory"),
        ("artefact paper figures.txt", 0, "omits the binary"),
    ] {
        comparison.expect(line, code, text);
    }
    let has_file = |name: &str| comparison.dir().join("paper").join(name).exists();
    let is_complete = !has_file("bin/anachron.exe") && has_file("Containerfile");
    comparison.record(
        "the artefact's files",
        is_complete.then_some(()).ok_or("it has a binary with local paths, or no Containerfile".to_owned()),
    );
    let mut python = Command::new(WINE[0]);
    python.args(&WINE[1..]).arg(&runner.python).args(["-c", PYTHON_SWEEP]).envs(runner.variables.clone());
    // Under Wine, Python rejects a standard stream that is inherited from Linux and is not a pipe.
    let result = expect_output(python.current_dir(comparison.dir()).stdin(Stdio::null()), 0, "No violations");
    comparison.record("a sweep from Python", result);
    comparison.finish()
}

/// Writes the libraries that the linker needs to `dir`, and returns the flags for `rustc`.
fn prepare_linker(root: &Path, sysroot: &Path, dir: &Path) -> Result<Vec<String>, String> {
    fs::create_dir_all(dir).map_err(|error| format!("cannot create `{}`: {error}", dir.display()))?;
    for (from, to) in LIBRARIES.map(|name| (name, name)).into_iter().chain([("ucrtbase", "msvcrt")]) {
        let path = command_output(Command::new(COMPILER).arg(format!("-print-file-name=lib{from}.a")))?;
        fs::copy(path.trim(), dir.join(format!("{to}.lib")))
            .map_err(|error| format!("cannot copy MinGW's `lib{from}.a`: {error}"))?;
    }
    let linker = sysroot.join("lib/rustlib/x86_64-unknown-linux-gnu/bin/rust-lld");
    let mut arguments =
        vec![format!("-libpath:{}", dir.display()), dir.join("runtime.o").display().to_string()];
    for (dll, functions) in EXTRA_IMPORTS {
        dist::write(&dir.join("extra.def"), &format!("LIBRARY {dll}.dll\nEXPORTS {functions}\n"))?;
        let mut command = Command::new(&linker);
        command.current_dir(dir).args(["-flavor", "link", "-lib", "-machine:x64", "-def:extra.def"]);
        run_command(command.arg(format!("-out:extra-{dll}.lib")))?;
        arguments.push(format!("extra-{dll}.lib"));
    }
    run_command(Command::new(COMPILER).current_dir(dir).arg("-c").arg(root.join("xtask/wine/runtime.c")))?;
    let flags = arguments.iter().map(|argument| format!("-Clink-arg={argument}"));
    Ok(flags.chain([format!("-Clinker={}", linker.display())]).collect())
}

/// Returns the name that an absolute path has under Wine.
fn windows_path(path: &Path) -> OsString {
    format!("Z:{}", path.display()).replace('/', "\\").into()
}
