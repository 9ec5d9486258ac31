//! Keeps an artefact's commands inside a scratch directory.
//!
//! Inputs are copied into the scratch directory as regular files, and no allowed command creates a link. A relative path
//! without `..` therefore cannot lead out of it.

use std::ffi::OsString;
use std::fs;
use std::path::{Component, Path, PathBuf};

use crate::exit::Failure;
use crate::source::measured;
use crate::target::shown;

/// The environment variables that a command inherits. Each holds a path or a list of paths.
const INHERITED: [&str; 15] = [
    "PATH",
    "LD_LIBRARY_PATH",
    "DYLD_LIBRARY_PATH",
    "DYLD_FALLBACK_LIBRARY_PATH",
    "TMPDIR",
    "TEMP",
    "TMP",
    "SYSTEMROOT",
    // The SVG converter needs the rest to find fonts.
    "HOME",
    "FONTCONFIG_FILE",
    "FONTCONFIG_PATH",
    "XDG_CACHE_HOME",
    "XDG_CONFIG_HOME",
    "XDG_DATA_DIRS",
    "XDG_DATA_HOME",
];

/// Checks that a path is relative and has no `..`, on every platform.
pub(super) fn check_path(path: &str) -> Result<(), String> {
    let descends = |part| matches!(part, Component::Normal(_) | Component::CurDir);
    if Path::new(path).components().all(descends) && !path.contains('\\') {
        return Ok(());
    }
    Err(format!(
        "the path `{}` may lead outside the artefact\nhint: use a relative path without `..` or backslashes",
        shown(path.as_ref())
    ))
}

/// Reads a regular file under `root`. Fails if the path or a symbolic link leads elsewhere.
pub(super) fn read_inside(root: &Path, name: &str) -> Result<Vec<u8>, Failure> {
    check_path(name).map_err(Failure::usage)?;
    let path = root.join(name);
    let unreadable = |error| Failure::unreadable(&path, &error);
    let target = path.canonicalize().map_err(unreadable)?;
    if !target.starts_with(root.canonicalize().map_err(unreadable)?) {
        return Err(Failure::usage(format!("`{}` links to a file outside the artefact", shown(&path)))
            .with_hint("replace the symbolic link with a copy of its target"));
    }
    if !target.is_file() {
        return Err(Failure::usage(format!("`{}` is not a regular file", shown(&path))));
    }
    fs::read(&target).map_err(unreadable)
}

/// Returns the latency files that a scenario refers to, relative to `root`. A built-in scenario has none.
pub(super) fn referenced_files(root: &Path, scenario: &str) -> Result<Vec<String>, Failure> {
    if !root.join(scenario).is_file() {
        return Ok(Vec::new());
    }
    let bytes = read_inside(root, scenario)?;
    let resolve = |name: &&str| {
        check_path(name).map_err(|why| Failure::usage(format!("{}: {why}", shown(scenario.as_ref()))))?;
        Ok(Path::new(scenario).with_file_name(name).to_string_lossy().replace('\\', "/"))
    };
    measured::files(&anachron_scenario::strip_comments(&String::from_utf8_lossy(&bytes)))
        .iter()
        .map(resolve)
        .collect()
}

/// A private temporary directory in which commands run. It is removed when dropped.
pub(super) struct Sandbox {
    directory: PathBuf,
    /// The artefact being reproduced, from which no program or library may be loaded.
    untrusted: Option<PathBuf>,
}

impl Sandbox {
    pub(super) fn new(untrusted: Option<&Path>) -> Result<Self, Failure> {
        let resolve = |path: &Path| path.canonicalize().map_err(|error| Failure::unreadable(path, &error));
        let untrusted = untrusted.map(resolve).transpose()?;
        let directory = std::env::temp_dir().join(format!("anachron-artefact-{}", std::process::id()));
        // An earlier process with the same ID may have left it behind.
        let _ = fs::remove_dir_all(&directory);
        #[cfg_attr(not(unix), allow(unused_mut))]
        let mut builder = fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        // This fails if the directory exists, so another user cannot have prepared it.
        builder
            .create(&directory)
            .map_err(|error| Failure::internal(format!("cannot create `{}`: {error}", shown(&directory))))?;
        Ok(Self { directory, untrusted })
    }

    pub(super) fn path(&self) -> &Path {
        &self.directory
    }

    /// Writes a file, creating its parent directories.
    pub(super) fn write(&self, name: &str, bytes: &[u8]) -> Result<(), Failure> {
        check_path(name).map_err(Failure::usage)?;
        let path = self.directory.join(name);
        let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(&path, bytes));
        written.map_err(|error| Failure::internal(format!("cannot write `{}`: {error}", shown(&path))))
    }

    /// Returns the environment for a command.
    ///
    /// A relative or empty entry in `PATH` or `LD_LIBRARY_PATH` would be resolved against the sandbox, whose files come from
    /// the artefact, so only absolute entries outside the artefact are kept.
    pub(super) fn environment(&self) -> impl Iterator<Item = (&'static str, OsString)> {
        let is_untrusted = |entry: &Path| {
            let root = self.untrusted.as_ref();
            root.is_some_and(|root| entry.canonicalize().is_ok_and(|entry| entry.starts_with(root)))
        };
        let inherited = INHERITED.into_iter().filter_map(move |name| {
            let value = std::env::var_os(name)?;
            let entries =
                std::env::split_paths(&value).filter(|entry| entry.is_absolute() && !is_untrusted(entry));
            // An empty list would mean the working directory.
            Some((name, std::env::join_paths(entries).ok().filter(|list| !list.is_empty())?))
        });
        inherited.chain([("LC_ALL", "C.UTF-8".into())])
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        // The system cleans up temporary files eventually, so a failure is harmless.
        let _ = fs::remove_dir_all(&self.directory);
    }
}
