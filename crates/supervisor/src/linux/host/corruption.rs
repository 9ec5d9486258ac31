//! Damages a file on a host's disk, as failing hardware or a faulty file system would.
//!
//! Only data is damaged: a page of zeros is likely to be preallocated space, whose corruption would test nothing.
//!
//! The disk is synced first. A stale block reverts to its contents at the start of the workload, or to zeros if it is newer.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

use super::disk::Disk;
use super::real_files::{PAGE, force_open, read, read_data, relock_directories, unlock_directories};
use super::root::{SOURCE_TIME, under};
use super::unsynced::WHOLE_FILE;
use super::{Host, HostState};
use crate::Damage;

/// The pages of each file that are not all zeros, by offset and without their trailing zeros. A path is relative to `$DATA`, or
/// else absolute and in the host's root.
pub(super) type Pages = BTreeMap<PathBuf, BTreeMap<u64, Vec<u8>>>;

/// Reads the files that programs have written under the real directory `root`, and whose paths contain `filter`. Those paths start
/// with `top`.
fn read_pages(disk: &Disk, root: &Path, top: &str, filter: &str) -> io::Result<Pages> {
    let unlocked = unlock_directories(root)?;
    let (mut files, mut pending) = (Pages::new(), vec![PathBuf::from(top)]);
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(under(root, &directory))? {
            let entry = entry?;
            let (path, file_type) = (directory.join(entry.file_name()), entry.file_type()?);
            if file_type.is_dir() {
                pending.push(path);
            } else if file_type.is_file()
                && path.to_string_lossy().contains(filter)
                && (top.is_empty() || disk.modification_time(entry.metadata()?.ino()) != Some(SOURCE_TIME))
            {
                let pages = files.entry(path).or_default();
                read_data(&force_open(&entry.path(), false)?, WHOLE_FILE, |offset, bytes| {
                    for (offset, page) in (offset..).step_by(PAGE as usize).zip(bytes.chunks(PAGE as usize)) {
                        pages.extend(
                            page.iter()
                                .rposition(|&byte| byte != 0)
                                .map(|last| (offset, page[..=last].to_vec())),
                        );
                    }
                })?;
            }
        }
    }
    relock_directories(unlocked)?;
    Ok(files)
}

impl HostState {
    fn read_pages(&self, filter: &str) -> io::Result<Pages> {
        let mut files = read_pages(&self.disk, self.disk.root(), "", filter)?;
        if let Some(root) = &self.root {
            files.extend(read_pages(&self.disk, &root.changes, "/", filter)?);
        }
        Ok(files)
    }
}

impl Host {
    /// Remembers the contents of the disk, to which [`Damage::StaleBlock`] reverts.
    ///
    /// # Errors
    /// Fails if the real files cannot be read.
    pub fn remember_disk(&self) -> io::Result<()> {
        let host = &mut *self.lock();
        host.old_pages = host.read_pages("")?;
        Ok(())
    }

    /// Syncs the disk, and damages one of the files whose paths contain `filter`. The seed chooses the file and the place. Returns a
    /// description, or `None` if there is no suitable data. No program may be running.
    ///
    /// # Errors
    /// Fails if the real files cannot be read or changed.
    pub fn corrupt_file(&self, damage: Damage, filter: &str, seed: u64) -> io::Result<Option<String>> {
        self.sync_disk();
        let (host, mut random) = (self.lock(), ChaCha8Rng::seed_from_u64(seed));
        let mut below = |bound: usize| (random.next_u64() % bound as u64) as usize;
        let old_page =
            |path: &Path, offset: u64| host.old_pages.get(path).and_then(|pages| pages.get(&offset));
        let mut files = host.read_pages(filter)?;
        files.retain(|path, pages| {
            pages
                .retain(|&offset, page| damage != Damage::StaleBlock || old_page(path, offset) != Some(page));
            !pages.is_empty()
        });
        // Small files hold metadata and large ones most of the data, so half of the choices go by size.
        let is_by_size = below(2) == 0;
        let tickets = files
            .iter()
            .flat_map(|file| std::iter::repeat_n(file, if is_by_size { file.1.len() } else { 1 }));
        let tickets: Vec<_> = tickets.collect();
        let Some(&(path, pages)) = tickets.get(below(tickets.len().max(1))) else { return Ok(None) };
        let (&start, page) = pages.iter().nth(below(pages.len())).expect("the index is in range");
        let index = below(page.len());
        let (offset, name) = (start + index as u64, path.display());
        let top =
            host.root.as_ref().filter(|_| path.is_absolute()).map_or(host.disk.root(), |root| &root.changes);
        let unlocked = unlock_directories(top)?;
        let file = force_open(&under(top, path), true)?;
        relock_directories(unlocked)?;
        Ok(Some(match damage {
            Damage::BitFlip => {
                let bit = below(8);
                file.write_all_at(&[page[index] ^ (1 << bit)], offset)?;
                format!("bit {bit} of byte {offset} of {name} is flipped")
            }
            Damage::Truncation => {
                let length = file.metadata()?.len();
                file.set_len(offset)?;
                format!("{name} is truncated from {length} to {offset} bytes")
            }
            Damage::StaleBlock => {
                let mut bytes = old_page(path, start).cloned().unwrap_or_default();
                bytes.resize(read(&file, start..start + PAGE)?.len(), 0);
                file.write_all_at(&bytes, start)?;
                format!(
                    "bytes {start}..{} of {name} revert to their old contents",
                    start + bytes.len() as u64
                )
            }
        }))
    }
}
