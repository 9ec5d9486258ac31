//! The text of a stream that may yet be judged as a file.
//!
//! What comes through a pipe is copied. A file that the shell opened (`check - < FILE`) keeps its text itself: what is needed is
//! read from there.

use std::borrow::Cow;
use std::fs::File;
use std::io;

/// All text that came so far.
pub(super) enum Kept {
    Copied(Vec<u8>),
    InFile(Place),
}

/// Where text stands in a file.
pub(super) struct Place {
    file: File,
    start: u64,
    length: usize,
}

impl Kept {
    /// Nothing, before standard input is read.
    pub(super) fn nothing() -> Self {
        place_of_input().map_or(Self::Copied(Vec::new()), Self::InFile)
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Self::Copied(text) => text.len(),
            Self::InFile(place) => place.length,
        }
    }

    /// Takes the next bytes of standard input, and what they say as text.
    pub(super) fn add(&mut self, bytes: &[u8], text: &[u8]) -> io::Result<()> {
        match self {
            Self::Copied(kept) => kept.extend_from_slice(text),
            Self::InFile(place) if bytes == text => place.length += bytes.len(),
            // Packed, or in another encoding.
            Self::InFile(place) => {
                let mut kept = place.read(0, place.length)?;
                kept.extend_from_slice(text);
                *self = Self::Copied(kept);
            }
        }
        Ok(())
    }

    /// The text from here on, so many bytes at most.
    pub(super) fn part(&self, from: usize, most: usize) -> io::Result<Cow<'_, [u8]>> {
        let end = self.len().min(from.saturating_add(most));
        match self {
            Self::Copied(kept) => Ok(Cow::Borrowed(&kept[from..end])),
            Self::InFile(place) => place.read(from, end - from).map(Cow::Owned),
        }
    }

    /// All of it.
    pub(super) fn into_text(self) -> io::Result<Vec<u8>> {
        match self {
            Self::Copied(kept) => Ok(kept),
            Self::InFile(place) => place.read(0, place.length),
        }
    }
}

impl Place {
    #[cfg(unix)]
    fn read(&self, from: usize, length: usize) -> io::Result<Vec<u8>> {
        let mut text = vec![0; length];
        // Leaves the place from which the input is read.
        let read = std::os::unix::fs::FileExt::read_exact_at(&self.file, &mut text, self.start + from as u64);
        match read {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Err(io::Error::other("the file was truncated while it was being read"))
            }
            read => read.map(|()| text),
        }
    }

    #[cfg(not(unix))]
    fn read(&self, _from: usize, _length: usize) -> io::Result<Vec<u8>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// Where standard input begins, if it is a file.
#[cfg(unix)]
fn place_of_input() -> Option<Place> {
    use std::io::Seek as _;
    use std::os::fd::AsFd as _;
    let mut file = File::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    let is_file = file.metadata().is_ok_and(|metadata| metadata.is_file());
    let start = file.stream_position().ok().filter(|_| is_file)?;
    Some(Place { file, start, length: 0 })
}

#[cfg(not(unix))]
fn place_of_input() -> Option<Place> {
    None
}
