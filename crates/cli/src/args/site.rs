//! The arguments of `site`.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;

use crate::commands::site::CHAPTERS;

pub(super) const HELP: &str = "\
Examples:
  anachron site public && python3 -m http.server --directory public
  anachron site public --scenarios my-scenarios --course 1-3";

/// Arguments of `site`.
#[derive(Args, Debug)]
pub(crate) struct SiteArgs {
    /// Output directory; existing files with the same names are overwritten
    #[arg(value_name = "DIR")]
    pub folder: PathBuf,
    /// Also include the scenario files in this directory
    #[arg(long = "scenarios", alias = "stories", value_name = "DIR")]
    pub stories: Option<PathBuf>,
    /// Course chapters to include: `1-5`, `1,2,7` or `none` [default: all]
    #[arg(long, value_name = "CHAPTERS")]
    pub course: Option<Chapters>,
}

/// Chapters of the course, by their numbers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Chapters(pub(crate) Vec<usize>);

/// The number of the last chapter.
const LAST: usize = CHAPTERS.len();

impl FromStr for Chapters {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "none" {
            return Ok(Self(Vec::new()));
        }
        let wrong = || format!("expected chapters from 1 to {LAST}, such as `1-5`, `1,2,7` or `none`");
        let mut chapters = Vec::new();
        for part in text.split(',') {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            let number = |text: &str| text.trim().parse().ok().filter(|number| (1..=LAST).contains(number));
            let (first, last) = (number(first).ok_or_else(wrong)?, number(last).ok_or_else(wrong)?);
            if first > last {
                return Err(wrong());
            }
            chapters.extend(first..=last);
        }
        Ok(Self(chapters))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chapters_are_numbers_and_ranges() {
        let read = |text: &str| text.parse::<Chapters>().map(|chapters| chapters.0);
        assert_eq!(read("1-3,7"), Ok(vec![1, 2, 3, 7]));
        assert_eq!(read("none"), Ok(vec![]));
        for text in ["", "0", &(LAST + 1).to_string(), "3-1", "a", "1-", "-1", "1,,2"] {
            assert!(read(text).is_err(), "{text:?}");
        }
    }
}
