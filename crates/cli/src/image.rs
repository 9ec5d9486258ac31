//! Pictures as files. SVG is written as it is; PDF and PNG are made of it by `rsvg-convert`, which belongs to librsvg and is there for
//! every system: fonts are embedded, and the program stays small.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::exit::Failure;
use crate::target::{Outputs, Target, shown};

const CONVERTER: &str = "rsvg-convert";

/// A picture's file.
pub(crate) struct Image {
    target: Target,
    format: Format,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Svg,
    Pdf,
    Png,
}

impl Format {
    fn of(path: &Path) -> Option<Self> {
        let ending = path.extension()?.to_str()?.to_ascii_lowercase();
        let known = [("svg", Self::Svg), ("pdf", Self::Pdf), ("png", Self::Png)];
        known.into_iter().find(|(name, _)| *name == ending).map(|(_, format)| format)
    }

    /// What the converter is told. A PNG has three pixels for each of the picture's, enough for a printed page.
    fn options(self) -> &'static [&'static str] {
        match self {
            Self::Svg => &[],
            Self::Pdf => &["--format", "pdf"],
            Self::Png => &["--format", "png", "--zoom", "3"],
        }
    }
}

impl Image {
    /// Makes sure that it can be written, and made.
    pub(crate) fn open(path: &Path, outputs: &mut Outputs) -> Result<Self, Failure> {
        let Some(format) = Format::of(path) else {
            let message = format!("unsupported image format for `{}`", shown(path));
            return Err(Failure::usage(message).with_hint("use the extension .svg, .pdf or .png"));
        };
        let is_there = || {
            let asked =
                Command::new(CONVERTER).arg("--version").stdout(Stdio::null()).stderr(Stdio::null()).status();
            asked.is_ok_and(|status| status.success())
        };
        if format != Format::Svg && !is_there() {
            let message =
                format!("cannot write `{}`: PDF and PNG output requires `{CONVERTER}`", shown(path));
            return Err(Failure::usage(message)
                .with_hint("install librsvg2-bin (Debian) or librsvg (Homebrew, conda-forge)")
                .with_hint("SVG output needs no other tools; use the extension .svg"));
        }
        Ok(Self { target: outputs.open(path)?, format })
    }

    /// Writes the picture.
    pub(crate) fn write(self, svg: &str) -> Result<(), Failure> {
        let bytes = if self.format == Format::Svg { svg.as_bytes().to_vec() } else { self.converted(svg)? };
        self.target.sum_up(|file| file.write_all(&bytes))
    }

    fn converted(&self, svg: &str) -> Result<Vec<u8>, Failure> {
        let convert = || -> std::io::Result<_> {
            let mut command = Command::new(CONVERTER);
            // A PDF names the time at which it was made; the same numbers are to give the same bytes.
            let command = command.args(self.format.options()).env("SOURCE_DATE_EPOCH", "0");
            let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
            let mut child = piped.spawn()?;
            // It reads everything before it writes.
            let fed = child.stdin.take().map_or(Ok(()), |mut input| input.write_all(svg.as_bytes()));
            let output = child.wait_with_output()?;
            fed.map(|()| output)
        };
        match convert() {
            Ok(output) if output.status.success() => Ok(output.stdout),
            Ok(output) => {
                let said = String::from_utf8_lossy(&output.stderr).trim().to_owned();
                Err(Failure::internal(format!("`{CONVERTER}` failed: {said}")))
            }
            Err(error) => Err(Failure::internal(format!("cannot run `{CONVERTER}`: {error}"))),
        }
    }
}
