//! A temporary file in the directory of its destination, which is renamed once it is complete.
//!
//! `tempfile` removes a named file when it is dropped, which SIGKILL prevents, and cannot persist an unnamed one. On Linux the
//! file is therefore created with `O_TMPFILE` and linked when it is complete. Replacing an old file takes two system calls, a
//! link and a rename; a kill between them leaves both files, each complete. Other platforms and file systems use a named file.

use std::fs::{File, Metadata};
use std::io;
use std::path::Path;
use std::thread;
use std::time::Duration;

use tempfile::{NamedTempFile, TempPath};

use super::lock;

#[derive(Debug)]
pub(super) struct TempFile {
    file: File,
    /// `None` while the file has no name.
    name: Option<TempPath>,
}

impl TempFile {
    /// Creates a file in the directory of `path`, with the permissions and, if possible, the owner of `old`.
    pub(super) fn next_to(path: &Path, old: Option<&Metadata>) -> io::Result<Self> {
        let temp = match unnamed::create(parent(path)) {
            Some(file) => Self { file, name: None },
            None => Self::named(path)?,
        };
        if let Some(old) = old {
            #[cfg(unix)]
            {
                use std::os::unix::fs::{MetadataExt as _, fchown};
                // Only root can change the owner. Other users may still be able to keep the group.
                let _ = fchown(&temp.file, Some(old.uid()), Some(old.gid()))
                    .or_else(|_| fchown(&temp.file, None, Some(old.gid())));
            }
            temp.file.set_permissions(old.permissions())?;
        }
        Ok(temp)
    }

    fn named(path: &Path) -> io::Result<Self> {
        let (file, name) =
            with_unique_name(path, |name| lock::options().create_new(true).open(name))?.into_parts();
        Ok(Self { file, name: Some(name) })
    }

    pub(super) fn file(&self) -> &File {
        &self.file
    }

    /// Returns whether the file's directory ignores the case of names, as those of Windows and macOS usually do.
    pub(super) fn ignores_case(&self) -> bool {
        let in_capitals = |path: &TempPath| Some(path.with_file_name(path.file_name()?.to_ascii_uppercase()));
        self.name.as_ref().and_then(in_capitals).is_some_and(|path| path.exists())
    }

    /// Atomically moves the file to `path`, replacing any old file.
    pub(super) fn persist(self, path: &Path) -> io::Result<File> {
        let name = match self.name {
            Some(name) => name,
            // If `path` does not exist, link to it directly. A temporary name could be left behind by SIGKILL.
            None if unnamed::link(&self.file, path).is_ok() => return Ok(self.file),
            None => with_unique_name(path, |name| unnamed::link(&self.file, name))?.into_temp_path(),
        };
        replace(name, path).map(|()| self.file)
    }

    /// Atomically moves the file to `path`, or fails with `AlreadyExists`.
    pub(super) fn persist_new(self, path: &Path) -> io::Result<File> {
        let Some(name) = self.name else { return unnamed::link(&self.file, path).map(|()| self.file) };
        match name.persist_noclobber(path) {
            // Some file systems have neither hard links nor an exclusive rename.
            Err(failed) if failed.error.kind() != io::ErrorKind::AlreadyExists && !path.exists() => {
                failed.path.persist(path)?;
            }
            result => result?,
        }
        Ok(self.file)
    }
}

/// Moves a file over another. Windows refuses while the old file is open, so wait for a reader, such as a virus scanner, to
/// close it.
fn replace(mut name: TempPath, path: &Path) -> io::Result<()> {
    const RETRIES: u32 = if cfg!(windows) { 40 } else { 0 };
    const PAUSE: Duration = Duration::from_millis(50);
    let mut retries_left = RETRIES;
    loop {
        let Err(failed) = name.persist(path) else { return Ok(()) };
        if failed.error.kind() != io::ErrorKind::PermissionDenied
            && !lock::is_sharing_violation(&failed.error)
        {
            return Err(failed.error);
        }
        if retries_left == 0 {
            let is_in_use = cfg!(windows) && path.is_file();
            return Err(if is_in_use {
                io::Error::other("another program has it open")
            } else {
                failed.error
            });
        }
        (name, retries_left) = (failed.path, retries_left - 1);
        thread::sleep(PAUSE);
    }
}

/// Returns the directory that contains `path`.
pub(super) fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn with_unique_name<T>(
    path: &Path,
    create: impl FnMut(&Path) -> io::Result<T>,
) -> io::Result<NamedTempFile<T>> {
    tempfile::Builder::new().prefix(".anachron-").suffix(".part").make_in(parent(path), create)
}

#[cfg(target_os = "linux")]
mod unnamed {
    use std::fs::File;
    use std::io;
    use std::os::fd::AsRawFd as _;
    use std::path::{Path, PathBuf};

    use rustix::fs::{AtFlags, CWD, Mode, OFlags};

    /// Returns `None` unless the file can be created and linked later, which requires `/proc`.
    pub(super) fn create(directory: &Path) -> Option<File> {
        let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
        let file = File::from(rustix::fs::open(directory, flags, Mode::from_raw_mode(0o666)).ok()?);
        proc_path(&file).exists().then_some(file)
    }

    pub(super) fn link(file: &File, name: &Path) -> io::Result<()> {
        Ok(rustix::fs::linkat(CWD, proc_path(file), CWD, name, AtFlags::SYMLINK_FOLLOW)?)
    }

    fn proc_path(file: &File) -> PathBuf {
        format!("/proc/self/fd/{}", file.as_raw_fd()).into()
    }
}

#[cfg(not(target_os = "linux"))]
mod unnamed {
    use super::{File, Path, io};

    pub(super) fn create(_: &Path) -> Option<File> {
        None
    }

    pub(super) fn link(_: &File, _: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write as _;

    use super::*;

    #[test]
    fn old_file_remains_until_new_one_is_persisted() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("report");
        for create in [|path: &Path| TempFile::next_to(path, None), TempFile::named] {
            let with_content = |content: &[u8]| {
                let temp = create(&path).expect("a temporary file");
                temp.file().write_all(content).expect("a write");
                temp
            };
            with_content(b"old").persist_new(&path).expect("the path is free");
            drop(with_content(b"abandoned"));
            let complete = with_content(b"new");
            assert_eq!(fs::read(&path).expect("the old file"), b"old");
            complete.persist(&path).expect("the file is replaced");
            let error = with_content(b"late").persist_new(&path).expect_err("the file exists");
            assert_eq!(error.kind(), io::ErrorKind::AlreadyExists);
            assert_eq!(fs::read(&path).expect("the new file"), b"new");
            assert_eq!(fs::read_dir(directory.path()).expect("a directory").count(), 1);
            fs::remove_file(&path).expect("the file is removed");
        }
    }
}
