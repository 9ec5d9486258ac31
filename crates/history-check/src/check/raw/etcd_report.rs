//! Reads the directory in which etcd's robustness tests save one run.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anachron_formats::raw::{RawModel, raw_model};
use anachron_vocabulary::Diagnostic;

use crate::check::input::read_history_bytes;
use crate::check::{Error, Input, ReadOptions};

/// The number of bytes to decode at a time. Compressed data can expand a thousandfold.
const PIECE_BYTES: usize = 4096;

impl Input {
    /// Returns the files of all clients in the directory of an etcd report, sorted.
    pub(crate) fn etcd_files(directory: &Path) -> io::Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            if entry.file_name().to_string_lossy().starts_with("client-") && entry.path().is_dir() {
                for file in fs::read_dir(entry.path())? {
                    files.extend(Some(file?.path()).filter(|file| is_client_file(file)));
                }
            }
        }
        anachron_sorted::by(&mut files, Ord::cmp);
        Ok(files)
    }
}

fn is_client_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    matches!(name.trim_end_matches(".gz"), "operations.json" | "watch.json")
}

/// Reads the operations and watches of all clients. Returns `None` if `path` is not a report's directory.
///
/// One client's file is refused if the report has others, because their revisions would look like violations.
pub(in crate::check) fn read_etcd_report(path: &Path, options: &ReadOptions) -> Result<Option<Input>, Error> {
    if !path.is_dir() {
        let file = is_client_file(path).then(|| path.canonicalize().ok()).flatten().unwrap_or_default();
        if let Some(report) = file.parent().and_then(Path::parent)
            && let Ok(files) = Input::etcd_files(report)
            && files.contains(&file)
            && files.iter().any(|other| *other != file && other.ends_with("operations.json"))
            && raw_model(Input::parse(&read_history_bytes(Some(path))?, options)?.history())
                == Some(RawModel::Etcd)
        {
            let hint = format!("check the directory `{}`", report.display());
            return Err(Error::Model(
                Diagnostic::new("this file is only a part of an etcd report").with_hint(hint),
            ));
        }
        return Ok(None);
    }
    let files = Input::etcd_files(path).map_err(|source| Error::Read { path: path.to_owned(), source })?;
    if files.is_empty() {
        return Ok(None);
    }
    // The number of lines before each file.
    let (mut text, mut starts, mut lines) = (Vec::new(), Vec::new(), 0);
    for file in &files {
        let bytes = read_history_bytes(Some(file))?;
        let failed = |error: &dyn ToString| Error::Read {
            path: file.clone(),
            source: io::Error::new(ErrorKind::InvalidData, error.to_string()),
        };
        let (start, mut decoder) = (text.len(), anachron_formats::Decoder::default());
        for piece in bytes.chunks(PIECE_BYTES) {
            let part = decoder.decode(piece).map_err(|error| failed(&error))?;
            text.try_reserve(part.len() + 1).map_err(|_| Error::TooLarge)?;
            text.extend_from_slice(part);
        }
        text.extend_from_slice(decoder.finish().map_err(|error| failed(&error))?);
        starts.push(lines);
        lines += text[start..].split(|&byte| byte == b'\n').count();
        text.push(b'\n');
    }
    text.shrink_to_fit();
    Input::parse(&text, options).map(Some).map_err(|error| match error {
        Error::Parse(mut error) => {
            let index = starts.partition_point(|&start| start < error.line).saturating_sub(1);
            error.line -= starts[index];
            Error::Model(
                format!("{}: {error}", files[index].strip_prefix(path).unwrap_or(&files[index]).display())
                    .into(),
            )
        }
        other => other,
    })
}
