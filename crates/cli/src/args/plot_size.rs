//! Parses the value of `--plot-size`.

use std::ops::RangeInclusive;

use anachron::sweeps::PlotSize;

/// The units, each with its length in points.
const UNITS: [(&str, f64); 4] = [("pt", 1.0), ("in", 72.0), ("cm", 72.0 / 2.54), ("mm", 72.0 / 25.4)];

/// The accepted lengths in points, from one inch to the size of a poster.
const LENGTHS: RangeInclusive<f64> = 72.0..=3600.0;

/// Parses `WIDTH` or `WIDTHxHEIGHT`. A number without a unit has that of the height, or is in points.
pub(super) fn parse(text: &str) -> Result<PlotSize, String> {
    let unit_of = |text: &str| UNITS.into_iter().find(|(name, _)| text.ends_with(name));
    let points = |length: &str| {
        let (name, factor) = unit_of(length).or(unit_of(text)).unwrap_or(UNITS[0]);
        let number: f64 = length.strip_suffix(name).unwrap_or(length).trim().parse().map_err(
            |_| "expected a width and optionally a height in pt, in, cm or mm, such as `240pt` or `3.3x2in`",
        )?;
        if LENGTHS.contains(&(number * factor)) {
            Ok(number * factor)
        } else {
            Err("a length must be from 1in to 50in")
        }
    };

    let (width, height) = text.split_once('x').map_or((text, None), |(width, height)| (width, Some(height)));
    Ok(PlotSize::new(points(width)?, height.map(points).transpose()?))
}
