//! Arguments of `site`.

use std::path::PathBuf;
use std::str::FromStr;

use anachron::site::CHAPTER_COUNT;
use clap::Args;

pub(super) const HELP: &str = "\
Examples:
  anachron site public && python3 -m http.server --bind 127.0.0.1 --directory public
  anachron site public --scenarios my-scenarios --course 1-3";

/// Arguments of `site`.
#[derive(Args, Debug)]
pub(crate) struct SiteArgs {
    /// Output directory; only the unedited files of an earlier site are replaced
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,
    /// Also include the scenario files in this directory
    #[arg(long = "scenarios", alias = "stories", value_name = "DIR")]
    pub scenarios: Option<PathBuf>,
    /// Course chapters to include: `1-5`, `1,2,7` or `none` [default: all]
    #[arg(long, value_name = "CHAPTERS")]
    pub course: Option<Chapters>,
}

/// The numbers of the selected chapters.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Chapters(pub(crate) Vec<usize>);

impl FromStr for Chapters {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "none" {
            return Ok(Self(Vec::new()));
        }
        let invalid =
            || format!("expected chapters from 1 to {CHAPTER_COUNT}, such as `1-5`, `1,2,7` or `none`");
        let mut chapters = Vec::new();
        for part in text.split(',') {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            let number =
                |text: &str| text.trim().parse().ok().filter(|number| (1..=CHAPTER_COUNT).contains(number));
            let (first, last) = (number(first).ok_or_else(invalid)?, number(last).ok_or_else(invalid)?);
            if first > last {
                return Err(invalid());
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
    fn parses_numbers_and_ranges() {
        let parse = |text: &str| text.parse::<Chapters>().map(|chapters| chapters.0);
        assert_eq!(parse("1-3,7"), Ok(vec![1, 2, 3, 7]));
        assert_eq!(parse("none"), Ok(vec![]));
        for text in ["", "0", &(CHAPTER_COUNT + 1).to_string(), "3-1", "a", "1-", "-1", "1,,2"] {
            assert!(parse(text).is_err(), "{text:?}");
        }
    }
}
