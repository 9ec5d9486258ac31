//! Image files. PDF and PNG are converted from SVG by librsvg's `rsvg-convert`, which embeds the fonts.

use std::io::{self, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use anachron_files::marks::ImageFormat;
use anachron_files::{Checksum, Kind, OutputFile, Outputs};

use crate::Error;

const CONVERTER: &str = "rsvg-convert";

/// An `.svg`, `.pdf` or `.png` file that is ready to be written.
#[derive(Debug)]
pub struct ImageFile {
    file: OutputFile,
    format: ImageFormat,
    kind: Kind,
}

impl ImageFile {
    /// Checks that a plot or a timeline can be converted and written.
    ///
    /// # Errors
    /// Fails if the path or its extension is unusable, or if the format needs `rsvg-convert` and that is not installed.
    pub fn open(path: &Path, kind: Kind, outputs: &mut Outputs) -> Result<Self, Error> {
        let format = match path.extension().unwrap_or_default().to_ascii_lowercase().to_str() {
            Some("svg") => ImageFormat::Svg,
            Some("pdf") => ImageFormat::Pdf,
            Some("png") => ImageFormat::Png,
            _ => return Err(Error::ImageFormat(path.to_owned())),
        };
        let is_installed =
            || Command::new(CONVERTER).arg("--version").output().is_ok_and(|output| output.status.success());
        if format != ImageFormat::Svg && !is_installed() {
            return Err(Error::ConverterMissing(path.to_owned()));
        }
        Ok(Self { file: outputs.open(path, kind)?, format, kind })
    }

    /// Converts an SVG document to the file's format and writes it.
    ///
    /// # Errors
    /// Fails if the converter fails or the file cannot be written.
    pub fn write(self, svg: &str) -> Result<(), Error> {
        self.write_with_data(svg, &[])
    }

    /// Like [`write`](Self::write), and records the checksums of the image's data files in it.
    pub(super) fn write_with_data(self, svg: &str, data: &[Checksum]) -> Result<(), Error> {
        let converted = match self.format {
            ImageFormat::Svg => Ok(svg.as_bytes().to_vec()),
            ImageFormat::Pdf => convert(svg, &["--format", "pdf"]),
            // A zoom of 3 is enough for print.
            ImageFormat::Png => convert(svg, &["--format", "png", "--zoom", "3"]),
        };
        let mut image = converted.map_err(|error| Error::Converter(error.to_string()))?;
        self.format.mark(&mut image, self.kind, data);
        Ok(self.file.write(|file| file.write_all(&image))?)
    }
}

fn convert(svg: &str, arguments: &[&str]) -> io::Result<Vec<u8>> {
    let mut child = Command::new(CONVERTER)
        .args(arguments)
        // A PDF records its creation time, which would make the output differ between runs.
        .env("SOURCE_DATE_EPOCH", "0")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    // This cannot deadlock, because the converter reads all of its input before it writes.
    let write_result = child.stdin.take().map_or(Ok(()), |mut stdin| stdin.write_all(svg.as_bytes()));
    let output = child.wait_with_output()?;
    if !output.status.success() {
        return Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim()));
    }
    write_result.map(|()| output.stdout)
}
