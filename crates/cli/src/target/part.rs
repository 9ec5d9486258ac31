//! A file that is written beside its place, and moved there when it is whole.
//!
//! ```text
//! let mut part = Part::beside(path, None)?;   // the folder shows nothing new
//! part.write_all(b"…")?;
//! part.settle(path)?;                         // readers see the old file, then the new one, and nothing between
//! ```
//!
//! Linux gives such a file no name until it is whole, so that even SIGKILL leaves no half of it behind. Only to replace an
//! old file it needs a name of its own, from one system call to the next: a kill between them leaves both files, each whole. Elsewhere,
//! and on file systems that can't do without a name, it has one all the time, which goes when the part is dropped.

use std::fs::{self, File, Metadata, TryLockError};
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A file that is not whole yet.
pub(super) struct Part {
    file: File,
    /// What it is called, where it can't be without a name.
    name: Option<PathBuf>,
}

impl Part {
    /// Begins a file in the folder of `path`, for the same people to read and write as the old one.
    pub(super) fn beside(path: &Path, old: Option<&Metadata>) -> io::Result<Self> {
        let part = unnamed(path).map_or_else(|| Self::named(path), |file| Ok(Self { file, name: None }))?;
        if let Some(old) = old {
            give_to_owner(&part.file, old);
            part.file.set_permissions(old.permissions())?;
        }
        Ok(part)
    }

    fn named(path: &Path) -> io::Result<Self> {
        let name = new_name(path);
        Ok(Self { file: File::create_new(&name)?, name: Some(name) })
    }

    /// Makes sure that all of it is on the disk. Some file systems find out only now that they are full; and after a power cut
    /// the new name must not lead to nothing.
    pub(super) fn sync(&self) -> io::Result<()> {
        self.file.sync_all()
    }

    /// Keeps the file for this process, from before others can see it.
    pub(super) fn lock(&self) -> io::Result<()> {
        match self.file.try_lock() {
            Err(TryLockError::WouldBlock) => Err(io::ErrorKind::ResourceBusy.into()),
            // Some file systems know no locks.
            _ => Ok(()),
        }
    }

    /// Puts the file into its place, in one step, where nothing may be yet.
    ///
    /// # Errors
    /// `AlreadyExists`, and those of the file system.
    pub(super) fn create(self, path: &Path) -> io::Result<File> {
        let linked = match &self.name {
            None => link(&self.file, path),
            Some(name) => fs::hard_link(name, path),
        };
        match linked {
            // On some disks a file has one name only.
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists && !path.exists() => self.settle(path),
            linked => linked.and_then(|()| self.file.try_clone()),
        }
    }

    /// Puts the file into its place, in one step, whatever is there.
    ///
    /// # Errors
    /// Those of the file system. The old file is as it was.
    pub(super) fn settle(mut self, path: &Path) -> io::Result<File> {
        if self.name.is_none() {
            // Where nothing is, no other name is needed, which a kill could leave behind.
            if !path.exists() && link(&self.file, path).is_ok() {
                return self.file.try_clone();
            }
            let name = new_name(path);
            link(&self.file, &name)?;
            self.name = Some(name);
        }
        let name = self.name.as_ref().expect("it has one by now");
        fs::rename(name, path)?;
        self.name = None;
        self.file.try_clone()
    }
}

impl Drop for Part {
    fn drop(&mut self) {
        if let Some(name) = &self.name {
            // What can't be removed is litter, and no harm.
            let _ = fs::remove_file(name);
        }
    }
}

impl Write for Part {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// A name in the same folder that nothing has.
fn new_name(path: &Path) -> PathBuf {
    path.with_file_name(format!(".anachron-{:016x}.part", RandomState::new().hash_one(path)))
}

/// A file without a name, if the system knows such files and can name them later.
#[cfg(target_os = "linux")]
fn unnamed(path: &Path) -> Option<File> {
    use std::os::unix::fs::OpenOptionsExt as _;
    let folder = path.parent()?;
    let flags = nix::fcntl::OFlag::O_TMPFILE.bits();
    let file = fs::OpenOptions::new().write(true).custom_flags(flags).open(folder).ok()?;
    place_of(&file).exists().then_some(file)
}

/// Gives a file without a name one.
#[cfg(target_os = "linux")]
fn link(file: &File, name: &Path) -> io::Result<()> {
    use nix::fcntl::{AT_FDCWD, AtFlags};
    nix::unistd::linkat(AT_FDCWD, &place_of(file), AT_FDCWD, name, AtFlags::AT_SYMLINK_FOLLOW)?;
    Ok(())
}

/// Where Linux shows an open file.
#[cfg(target_os = "linux")]
fn place_of(file: &File) -> PathBuf {
    use std::os::fd::AsRawFd as _;
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

#[cfg(not(target_os = "linux"))]
fn unnamed(_: &Path) -> Option<File> {
    None
}

#[cfg(not(target_os = "linux"))]
fn link(_: &File, _: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// The old file's owner and group stay, as far as the system lets us.
#[cfg(unix)]
fn give_to_owner(file: &File, old: &Metadata) {
    use std::os::unix::fs::{MetadataExt as _, fchown};
    let _ = fchown(file, Some(old.uid()), Some(old.gid())).or_else(|_| fchown(file, None, Some(old.gid())));
}

#[cfg(not(unix))]
fn give_to_owner(_: &File, _: &Metadata) {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn with_a_name_or_without_one_the_old_file_stays_until_the_new_one_is_whole() {
        let folder = std::env::temp_dir().join(format!("anachron-part-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a folder");
        let path = folder.join("report");
        for begin in [|path: &Path| Part::beside(path, None), Part::named] {
            fs::write(&path, "old").expect("a file");
            let mut dropped = begin(&path).expect("a part");
            dropped.write_all(b"half").expect("it is written");
            drop(dropped);
            let mut whole = begin(&path).expect("a part");
            whole.write_all(b"new").expect("it is written");
            assert_eq!(fs::read(&path).expect("it is there"), b"old");
            whole.settle(&path).expect("it is replaced");
            assert_eq!(fs::read(&path).expect("it is there"), b"new");
            let refused = begin(&path).expect("a part").create(&path).expect_err("something is there");
            assert_eq!(refused.kind(), io::ErrorKind::AlreadyExists);
            assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 1);
        }
        fs::remove_dir_all(&folder).expect("it can be removed");
    }
}
