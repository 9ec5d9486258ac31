//! The Python interpreter and the compiled programs that tests run.
//!
//! Each test has a process of its own, so results are shared through files in Cargo's temporary directory.

use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::{env, fs, process, thread};

/// The path of the Python interpreter. `python3` on the path may be a wrapper script, which is slow to start.
pub(crate) static PYTHON: LazyLock<String> = LazyLock::new(|| {
    let link = cached("python", env::var_os("PATH"), |link| {
        let output = Command::new("python3").args(["-Sc", "import sys; print(sys.executable)"]).output();
        symlink(String::from_utf8(output.ok()?.stdout).ok()?.trim(), link).ok()
    });
    let interpreter = fs::read_link(link.expect("Python is installed")).expect("a link");
    interpreter.to_string_lossy().into_owned()
});

/// Compiles `source` with a compiler and its flags, and returns the executable. Returns `None` if the compiler is not installed.
pub(crate) fn compile(compiler: &[&str], source: &Path) -> Option<PathBuf> {
    let (name, text) = (source.file_stem()?.to_str()?, fs::read(source).expect("the source"));
    cached(name, (compiler, text), |program| {
        let mut command = Command::new(compiler[0]);
        let status = command.args(&compiler[1..]).arg("-o").arg(program).arg(source).status().ok()?;
        assert!(status.success(), "cannot compile {}", source.display());
        Some(())
    })
}

/// Returns the path of a file that depends only on `key`. If it does not exist, `create` writes it or returns `None`.
pub(super) fn cached(
    name: &str,
    key: impl Hash,
    create: impl FnOnce(&Path) -> Option<()>,
) -> Option<PathBuf> {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("cached/{:016x}", hasher.finish()));
    let file = directory.join(name);
    if !file.exists() {
        // Renaming keeps a concurrent test from using a partial file.
        let partial = directory.join(format!("{}-{:?}", process::id(), thread::current().id()));
        fs::create_dir_all(&directory).expect("the target directory is writable");
        create(&partial)?;
        fs::rename(partial, &file).expect("the file was created");
    }
    Some(file)
}
