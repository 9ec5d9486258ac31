//! The file that `--report` names: an HTML report or, depending on its extension, a figure of the report's timeline.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use anachron::output::IMAGE_EXTENSIONS;
use anachron::sweeps::ImageFile;

use crate::exit::CliError;
use crate::interrupt::exit_on_signal;
use crate::output_target::{Kind, OutputTarget, Outputs};
use crate::stale_results;

pub(crate) enum ReportTarget {
    Html(OutputTarget),
    Figure(ImageFile, PathBuf),
}

impl ReportTarget {
    /// Returns the kind of file that the extension of `path` asks for. [`ImageFile`] refuses the formats that it cannot write.
    pub(crate) fn kind(path: &Path) -> Kind {
        let extension = path.extension().unwrap_or_default();
        if IMAGE_EXTENSIONS.iter().any(|image| extension.eq_ignore_ascii_case(image)) {
            Kind::Timeline
        } else {
            Kind::Html
        }
    }

    /// Opens the file, if one was requested.
    pub(crate) fn open(path: Option<&Path>, outputs: &mut Outputs) -> Result<Option<Self>, CliError> {
        let Some(path) = path else { return Ok(None) };
        Ok(Some(if Self::kind(path) == Kind::Timeline {
            Self::Figure(
                exit_on_signal(|| ImageFile::open(path, Kind::Timeline, &mut outputs.0))?,
                path.to_owned(),
            )
        } else {
            Self::Html(outputs.open(path, Kind::Html)?)
        }))
    }

    /// Writes the report that `html` produces, or its figure.
    pub(crate) fn write(self, html: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<(), CliError> {
        match self {
            Self::Html(target) => target.write(|file| html(file)),
            Self::Figure(image, path) => {
                let mut report = Vec::new();
                let svg = html(&mut report).and_then(|()| anachron::timeline_svg(&report));
                image.write(
                    &svg.map_err(|error| CliError::internal(format!("cannot draw the timeline: {error}")))?,
                )?;
                stale_results::mark_current(&path);
                Ok(())
            }
        }
    }
}
