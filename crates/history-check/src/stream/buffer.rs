//! Retains a stream's text in case it has to be checked in full, as a file is.

use std::borrow::Cow;
use std::fs::File;
use std::io;

/// All text received so far.
pub(super) enum Buffer {
    Memory(Vec<u8>),
    /// The input is a regular file, so its text can be read again instead of being copied.
    File {
        file: File,
        start: u64,
        len: usize,
    },
}

impl Default for Buffer {
    fn default() -> Self {
        Self::Memory(Vec::new())
    }
}

impl Buffer {
    /// Creates a buffer for standard input, which must not have been read yet.
    pub(super) fn for_stdin() -> Self {
        stdin_file().map_or_else(Self::default, |(file, start)| Self::File { file, start, len: 0 })
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Self::Memory(text) => text.len(),
            Self::File { len, .. } => *len,
        }
    }

    /// Appends the `text` that was decoded from the next `bytes` of the input.
    pub(super) fn push(&mut self, bytes: &[u8], text: &[u8]) -> io::Result<()> {
        match self {
            Self::Memory(buffered) => buffered.extend_from_slice(text),
            Self::File { len, .. } if bytes == text => *len += bytes.len(),
            // The file is compressed or needs decoding, so rereading it would not give the text.
            Self::File { .. } => *self = Self::Memory([&self.read(0, usize::MAX)?, text].concat()),
        }
        Ok(())
    }

    /// Returns up to `max_len` bytes from `offset` onwards.
    pub(super) fn read(&self, offset: usize, max_len: usize) -> io::Result<Cow<'_, [u8]>> {
        let end = self.len().min(offset.saturating_add(max_len));
        match self {
            Self::Memory(text) => Ok(Cow::Borrowed(&text[offset..end])),
            Self::File { file, start, .. } => {
                read_at(file, start + offset as u64, end - offset).map(Cow::Owned)
            }
        }
    }

    pub(super) fn into_text(self) -> io::Result<Vec<u8>> {
        match self {
            Self::Memory(text) => Ok(text),
            Self::File { .. } => self.read(0, usize::MAX).map(Cow::into_owned),
        }
    }
}

/// Reads without moving the file's cursor, which the input thread shares.
#[cfg(unix)]
fn read_at(file: &File, offset: u64, len: usize) -> io::Result<Vec<u8>> {
    let mut text = vec![0; len];
    match std::os::unix::fs::FileExt::read_exact_at(file, &mut text, offset) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
            Err(io::Error::other("the file was truncated while it was being read"))
        }
        result => result.map(|()| text),
    }
}

#[cfg(not(unix))]
fn read_at(_file: &File, _offset: u64, _len: usize) -> io::Result<Vec<u8>> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Returns standard input and its position, if it is a regular file.
#[cfg(unix)]
fn stdin_file() -> Option<(File, u64)> {
    use std::io::Seek as _;
    use std::os::fd::AsFd as _;
    let mut file = File::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    let is_file = file.metadata().is_ok_and(|metadata| metadata.is_file());
    let start = file.stream_position().ok().filter(|_| is_file)?;
    Some((file, start))
}

#[cfg(not(unix))]
fn stdin_file() -> Option<(File, u64)> {
    None
}
