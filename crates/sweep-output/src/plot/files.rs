//! Writes a plot: the image, and its data as `.csv` (one value per line) and `.dat` (in columns).
//!
//! The user names only the image. It records the checksums of its data files, so that the next plot of that name can tell
//! whether they have been edited.

use std::io::Write as _;
use std::path::Path;

use anachron_files::{Checksum, Kind, OutputFile, Outputs, Replaces, marks};

use super::{Figure, ImageFile, PlotStyle, data};
use crate::{Error, Results};

/// The files of a plot, once they are known to be writable.
#[derive(Debug)]
pub struct PlotFiles {
    image: ImageFile,
    csv: OutputFile,
    dat: OutputFile,
    /// The checksums that the earlier images of this name have recorded, in any format.
    recorded: Vec<Checksum>,
}

/// The text of a plot's files.
struct Contents {
    svg: String,
    csv: String,
    dat: String,
}

impl Contents {
    fn new(results: &Results, style: &PlotStyle) -> Result<Self, Error> {
        style.validate(results)?;
        let Figure { image, distributions } = Figure::new(results, style);
        Ok(Self {
            svg: image.svg,
            csv: data::csv(results, &distributions),
            dat: data::tsv(results, &distributions),
        })
    }
}

impl PlotFiles {
    /// Checks that the image at `path` and the data files next to it can be written.
    ///
    /// # Errors
    /// See [`ImageFile::open`]. Also fails if a data file would replace anything but the unedited data of a plot.
    pub fn open(path: &Path, outputs: &mut Outputs) -> Result<Self, Error> {
        let image = ImageFile::open(path, Kind::Plot, outputs)?;
        let siblings = Kind::Plot.extensions().iter().map(|extension| path.with_extension(extension));
        let images = siblings.chain([path.to_owned()]);
        let recorded: Vec<Checksum> =
            images.filter_map(|image| marks::data_checksums(&image, Kind::Plot)).flatten().collect();

        // Without a record, a data file can only be replaced by the same data, which is not known yet.
        let replaces = if recorded.is_empty() {
            Replaces::Kind(Kind::PlotData)
        } else {
            Replaces::Unedited(recorded.clone())
        };
        let csv = outputs.open_replacing(&path.with_extension("csv"), replaces.clone())?;
        let dat = outputs.open_replacing(&path.with_extension("dat"), replaces)?;
        Ok(Self { image, csv, dat, recorded })
    }

    /// Plots the results, and writes the image and both data files.
    ///
    /// # Errors
    /// Fails if the style is [invalid](PlotStyle::validate), or if a file cannot be converted or written.
    pub fn write(self, results: &Results, style: &PlotStyle) -> Result<(), Error> {
        let contents = Contents::new(results, style)?;
        let checksums = [&contents.csv, &contents.dat].map(|text| Checksum::of(text.as_bytes()));
        let replaces = Replaces::Unedited([&*self.recorded, &checksums].concat());

        // A full disk must not leave an image whose record does not match the data.
        let csv = self
            .csv
            .replacing(replaces.clone())?
            .stage(None, |file| file.write_all(contents.csv.as_bytes()))?;
        let dat =
            self.dat.replacing(replaces)?.stage(None, |file| file.write_all(contents.dat.as_bytes()))?;
        self.image.write_with_data(&contents.svg, &checksums)?;
        dat.commit()?;
        Ok(csv.commit()?)
    }

    /// Writes `NAME.svg` and its data files to a directory, for a plot whose name the user has not given.
    pub fn write_in(directory: &Path, name: &str, results: &Results, style: &PlotStyle) -> Result<(), Error> {
        let Contents { svg, csv, dat } = Contents::new(results, style)?;
        let files = [("svg", svg), ("csv", csv), ("dat", dat)];
        let files = files.map(|(extension, text)| (format!("{name}.{extension}"), text.into_bytes()));
        Ok(Outputs::new(&[]).write_directory(directory, &files, None)?)
    }
}
