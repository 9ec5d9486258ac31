//! Writes the files whose names Anachron chooses.
//!
//! A single file, such as a shrunk case, gets a number if its name is taken. The files of a directory, such as slides, need
//! their names. The directory therefore has a *ledger* of the checksums of what Anachron has written there, by which a later
//! command tells those files from edited ones.

use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use super::{Checksum, Error, OutputFile, Outputs, Rejection, Replaces};

/// The name of a directory's ledger. It has a checksum and a file's name on each line.
pub const LEDGER: &str = ".anachron-files";

/// Writes `content(path)` to `path`, or to the first of `NAME-2.EXT`, `NAME-3.EXT` and so on that is free or already has that
/// content. Creates the directory if necessary, and returns the path.
///
/// # Errors
/// Fails if `content` or the file system fails.
pub fn write_numbered(path: &Path, content: impl Fn(&Path) -> io::Result<String>) -> Result<PathBuf, Error> {
    create_parent(path)?;
    let mut candidate = path.to_owned();
    for number in 2_u64.. {
        let text = content(&candidate).map_err(|error| Error::Io { path: candidate.clone(), error })?;
        let replaces = Replaces::Unedited(vec![Checksum::of(text.as_bytes())]);
        let file = Outputs::new(&[]).open_replacing(&candidate, replaces);
        match file.and_then(|file| file.write(|out| out.write_all(text.as_bytes()))) {
            Ok(()) => break,
            Err(Error::Rejected { reason, .. }) if is_taken(&reason) => candidate = numbered(path, number),
            Err(error) => return Err(error),
        }
    }
    Ok(candidate)
}

fn is_taken(reason: &Rejection) -> bool {
    match reason {
        // Another process has created the file since it was checked.
        Rejection::Inaccessible(error) => error.kind() == io::ErrorKind::AlreadyExists,
        _ => true,
    }
}

fn numbered(path: &Path, number: u64) -> PathBuf {
    let mut stem = path.file_stem().unwrap_or_default().to_owned();
    stem.push(format!("-{number}"));
    path.with_file_name(stem).with_added_extension(path.extension().unwrap_or_default())
}

fn create_parent(path: &Path) -> Result<(), Error> {
    let parent = path.parent().unwrap_or(path);
    fs::create_dir_all(parent).map_err(|error| {
        // What exists is a file in place of the directory.
        let is_blocked = error.kind() == io::ErrorKind::AlreadyExists;
        Error::from_open_error(path, if is_blocked { io::ErrorKind::NotADirectory.into() } else { error })
    })
}

impl Outputs {
    /// Writes `files`, each a relative path and its content, below `directory`, which is created if necessary. Other files in
    /// the directory are left alone.
    ///
    /// # Errors
    /// Fails, before it replaces any file, if one cannot be written, is not Anachron's or has been edited. Also fails if the file
    /// system does, or if `interrupted` is set.
    pub fn write_directory(
        &mut self,
        directory: &Path,
        files: &[(String, Vec<u8>)],
        interrupted: Option<&AtomicBool>,
    ) -> Result<(), Error> {
        let ledger_path = directory.join(LEDGER);
        let ledger = fs::read_to_string(&ledger_path).unwrap_or_default();
        let entries: Vec<(&str, &str)> = ledger.lines().filter_map(|line| line.split_once("  ")).collect();

        let mut additions = Vec::new();
        let mut planned = Vec::new();
        for (name, content) in files {
            let own = entries.iter().filter(|(_, other)| other == name);
            let mut checksums: Vec<Checksum> = own.map(|(hex, _)| Checksum::from_hex(hex)).collect();
            let checksum = Checksum::of(content);
            if !checksums.contains(&checksum) {
                additions.push(format!("{}  {name}\n", checksum.as_str()));
                checksums.push(checksum);
            }
            let (path, replaces) = (directory.join(name), Replaces::Unedited(checksums));
            // A refusal must not leave new subdirectories behind.
            if path.is_file() {
                replaces.check(&path).map_err(|reason| Error::Rejected { path: path.clone(), reason })?;
            }
            planned.push((path, replaces));
        }

        let mut targets: Vec<OutputFile> = Vec::new();
        for (path, replaces) in planned {
            create_parent(&path)?;
            targets.push(self.open_replacing(&path, replaces)?);
        }

        // The ledger comes first and only grows, so it covers every file after a crash, and with several writers.
        append(&ledger_path, &additions.concat()).map_err(|error| Error::Io { path: ledger_path, error })?;
        for (target, (_, content)) in targets.into_iter().zip(files) {
            target.stage(interrupted, |file| file.write_all(content))?.commit()?;
        }
        Ok(())
    }
}

fn append(path: &Path, lines: &str) -> io::Result<()> {
    if lines.is_empty() {
        return Ok(());
    }
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    file.write_all(lines.as_bytes())?;
    file.sync_all()
}
