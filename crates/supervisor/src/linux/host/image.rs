//! Copies the contents of a disk, so that other hosts can start with them.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, MetadataExt as _, symlink};
use std::path::{Path, PathBuf};

use nix::sys::stat::{Mode, SFlag, mknod};

use super::disk::{Disk, Inode};
use super::real_files::{force_open, is_whiteout, read_data};
use super::root::{is_opaque, make_opaque, source_inode};
use super::unsynced::WHOLE_FILE;
use super::{Host, Usage, create_private_directory};

/// The files of a host's disk, without their extended attributes, and the host's [`Usage`]. The image is held in memory.
pub struct DiskImage {
    /// Each directory precedes its entries.
    entries: Vec<Entry>,
    /// The changes to the root, if the host has one.
    changes: Option<Vec<Entry>>,
    usage: Usage,
}

struct Entry {
    /// The path from the root of the disk.
    path: PathBuf,
    contents: Contents,
    permissions: Permissions,
    inode: Inode,
}

enum Contents {
    Directory {
        /// Whether it hides the directory of the root's source.
        is_opaque: bool,
    },
    /// `chunks` holds the offset and bytes of each part that is not zero.
    File {
        size: u64,
        chunks: Vec<(u64, Vec<u8>)>,
    },
    /// Another name for the earlier entry with this path.
    HardLink(PathBuf),
    Symlink(PathBuf),
    /// A named pipe, a socket file or a whiteout.
    Special(SFlag),
}

impl Host {
    /// Returns a copy of the disk. No program may be running.
    ///
    /// # Errors
    /// Fails if the real files cannot be read.
    pub fn save_disk(&self) -> io::Result<DiskImage> {
        let host = &mut *self.lock();
        host.disk.confirm();
        let data = host.disk.root().to_owned();
        let entries = save(&data, &mut host.disk)?;
        let changes = host.root.as_ref().map(|root| save(&root.changes, &mut host.disk)).transpose()?;
        let mut usage = host.usage.clone();
        usage.binaries.retain(|path| !path.starts_with(host.disk.root()));
        Ok(DiskImage { entries, changes, usage })
    }

    /// Replaces the contents of the disk with an image. They are durable. No program may be running.
    ///
    /// # Errors
    /// Fails if the real files cannot be written.
    pub fn restore_disk(&self, DiskImage { entries, changes, usage }: &DiskImage) -> io::Result<()> {
        let host = &mut *self.lock();
        host.erase()?;
        host.has_symlinks |= entries.iter().any(|entry| matches!(entry.contents, Contents::Symlink(_)));
        let data = host.disk.root().to_owned();
        restore(&data, entries, |entry, real| {
            let inode = host.disk.inode(real);
            *inode = Inode { number: inode.number, ..entry.inode };
        })?;
        if let (Some(root), Some(changes)) = (&mut host.root, changes) {
            root.is_populated = true;
            restore(&root.changes, changes, |entry, real| {
                let number = source_inode(&Path::new("/").join(&entry.path)).number;
                host.disk.set_inode(real, Inode { number, ..entry.inode });
            })?;
        }
        host.usage.binaries.extend(usage.binaries.iter().cloned());
        host.usage.outside_reads.extend(usage.outside_reads.iter().cloned());
        host.usage.unsupported.extend(&usage.unsupported);
        host.usage.outside_writes.extend(usage.outside_writes.iter().cloned());
        Ok(())
    }
}

/// Reads the files in a real directory.
fn save(root: &Path, disk: &mut Disk) -> io::Result<Vec<Entry>> {
    let (mut entries, mut first_names, mut pending) = (Vec::new(), BTreeMap::new(), vec![PathBuf::new()]);
    while let Some(path) = pending.pop() {
        let real = root.join(&path);
        let metadata = fs::symlink_metadata(&real)?;
        let first_name: &PathBuf = first_names.entry(metadata.ino()).or_insert_with(|| path.clone());
        let contents = if *first_name != path {
            Contents::HardLink(first_name.clone())
        } else if metadata.is_dir() {
            let names = fs::read_dir(&real)?.map(|entry| Ok(path.join(entry?.file_name())));
            let mut children = names.collect::<io::Result<Vec<_>>>()?;
            // The order determines the virtual inode numbers of the copy.
            anachron_sorted::ascending(&mut children);
            pending.extend(children);
            Contents::Directory { is_opaque: is_opaque(&real) }
        } else if metadata.is_symlink() {
            Contents::Symlink(fs::read_link(&real)?)
        } else if metadata.is_file() {
            let mut chunks = Vec::new();
            read_data(&force_open(&real, false)?, WHOLE_FILE, |offset, bytes| {
                if bytes.iter().any(|byte| *byte != 0) {
                    chunks.push((offset, bytes));
                }
            })?;
            Contents::File { size: metadata.len(), chunks }
        } else {
            Contents::Special(if metadata.file_type().is_fifo() {
                SFlag::S_IFIFO
            } else if is_whiteout(&metadata) {
                SFlag::S_IFCHR
            } else {
                SFlag::S_IFSOCK
            })
        };
        let inode = *disk.inode(metadata.ino());
        entries.push(Entry { path, contents, permissions: metadata.permissions(), inode });
    }
    Ok(entries)
}

/// Fills an empty real directory, and passes each entry and its real inode to `on_entry`.
fn restore(root: &Path, entries: &[Entry], mut on_entry: impl FnMut(&Entry, u64)) -> io::Result<()> {
    for entry in entries {
        let real = root.join(&entry.path);
        match &entry.contents {
            Contents::Directory { .. } if real == root => {}
            Contents::Directory { is_opaque } => {
                create_private_directory(&real)?;
                is_opaque.then(|| make_opaque(&real)).transpose()?;
            }
            Contents::File { size, chunks } => {
                let file = File::create_new(&real)?;
                file.set_len(*size)?;
                chunks.iter().try_for_each(|(offset, bytes)| file.write_all_at(bytes, *offset))?;
            }
            Contents::HardLink(original) => fs::hard_link(root.join(original), &real)?,
            Contents::Symlink(target) => symlink(target, &real)?,
            Contents::Special(kind) => mknod(&real, *kind, Mode::S_IRWXU, 0)?,
        }
        on_entry(entry, fs::symlink_metadata(&real)?.ino());
    }
    // A directory may be read-only, so it gets its permissions after its entries.
    for entry in entries.iter().rev() {
        if !matches!(entry.contents, Contents::Symlink(_) | Contents::HardLink(_)) {
            fs::set_permissions(root.join(&entry.path), entry.permissions.clone())?;
        }
    }
    Ok(())
}
