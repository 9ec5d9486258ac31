//! Keeps an artefact's commands inside a scratch directory.
//!
//! Inputs are copied into the scratch directory as regular files, and no allowed command creates a link. A relative path
//! without `..` therefore cannot lead out of it.

use std::ffi::OsString;
use std::fs;
use std::path::{Component, Path, PathBuf};

use tempfile::TempDir;

use super::Error;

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
    // The SVG converter needs the remaining variables to find fonts.
    "HOME",
    "FONTCONFIG_FILE",
    "FONTCONFIG_PATH",
    "XDG_CACHE_HOME",
    "XDG_CONFIG_HOME",
    "XDG_DATA_DIRS",
    "XDG_DATA_HOME",
];

/// Checks that a path is relative and has no `..`. Backslashes are rejected too, because they are separators on Windows.
pub(super) fn check_path(path: &str) -> Result<(), Error> {
    let descends = |component| matches!(component, Component::Normal(_) | Component::CurDir);
    let stays_inside = Path::new(path).components().all(descends) && !path.contains('\\');
    if stays_inside { Ok(()) } else { Err(Error::PathEscapes(path.into())) }
}

/// Reads a regular file under `root`. Fails if the path or a symbolic link leads elsewhere.
pub(super) fn read_inside(root: &Path, name: &str) -> Result<Vec<u8>, Error> {
    check_path(name)?;
    let path = root.join(name);
    let read_error = Error::reading(&path);
    let target = path.canonicalize().map_err(read_error)?;
    if !target.starts_with(root.canonicalize().map_err(read_error)?) {
        return Err(Error::LinkEscapes(path.clone()));
    }
    if !target.is_file() {
        return Err(Error::NotRegular(path.clone()));
    }
    fs::read(&target).map_err(read_error)
}

/// Returns the files of measured delays that a scenario refers to, relative to `root`. A built-in scenario has none.
pub(super) fn delay_files(root: &Path, scenario: &str) -> Result<Vec<String>, Error> {
    if !root.join(scenario).is_file() {
        return Ok(Vec::new());
    }
    let bytes = anachron_files::text_file::decode(read_inside(root, scenario)?);
    let text = anachron_scenario::strip_comments(&String::from_utf8_lossy(&bytes));
    let resolve = |name: &str| {
        check_path(name)
            .map_err(|error| Error::Invalid { path: scenario.into(), reason: error.to_string() })?;
        Ok(Path::new(scenario).with_file_name(name).to_string_lossy().replace('\\', "/"))
    };
    anachron_loader::delay_files(&text).into_iter().map(resolve).collect()
}

/// A private temporary directory in which commands run. It is removed when dropped.
pub(super) struct Sandbox {
    directory: TempDir,
    /// The artefact being reproduced, from which no program or library may be loaded.
    untrusted: Option<PathBuf>,
}

impl Sandbox {
    pub(super) fn new(untrusted: Option<&Path>) -> Result<Self, Error> {
        let untrusted =
            untrusted.map(|path| path.canonicalize().map_err(Error::reading(path))).transpose()?;
        let mut builder = tempfile::Builder::new();
        #[cfg(unix)]
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
        let directory = builder.prefix("anachron-artefact-").tempdir();
        Ok(Self { directory: directory.map_err(Error::writing(&std::env::temp_dir()))?, untrusted })
    }

    pub(super) fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Writes a file, creating its parent directories.
    pub(super) fn write(&self, name: &str, bytes: &[u8]) -> Result<(), Error> {
        check_path(name)?;
        let path = self.path().join(name);
        let result = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(&path, bytes));
        result.map_err(Error::writing(&path))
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
        // With `SHELL`, replay commands are quoted in the same way on every platform.
        inherited.chain([("LC_ALL", "C.UTF-8".into()), ("SHELL", "/bin/sh".into())])
    }
}
