//! Delays that were measured, taken from files into a scenario.
//!
//! ```text
//! "latency": { "empirical": { "file": "delays.txt" } }        0.42
//!                                                             1.3ms
//! ```
//!
//! A file has one delay a line, with its unit or in milliseconds; empty lines and what stands behind a `#` don't count. It lies
//! beside the scenario. The list takes the place of the file's name on the same line, so places in the text stay right.

use std::fs;
use std::path::Path;

use anachron_scenario::{parse_duration, strip_comments};

use crate::exit::Failure;
use crate::target::shown;

/// The text with every named file's delays in the place of its name.
pub(super) fn taken_in(text: &str, scenario: &Path) -> Result<String, Failure> {
    // Offsets are the same in both texts.
    let stripped = strip_comments(text);
    let (mut out, mut rest, mut copied) = (String::with_capacity(text.len()), stripped.as_str(), 0);
    while let Some((_, after)) = rest.split_once("\"empirical\"") {
        rest = after;
        if let Some((name, behind)) = file(after) {
            let path = scenario.with_file_name(name);
            let delays = fs::read_to_string(&path).map_err(|error| Failure::unreadable(&path, &error))?;
            out += &text[copied..text.len() - after.len()];
            out += ": [";
            out += &list(&delays, &path)?;
            out.push(']');
            (rest, copied) = (behind, text.len() - behind.len());
        }
    }
    Ok(out + &text[copied..])
}

/// The files that a text names so.
pub(crate) fn files(text: &str) -> Vec<&str> {
    text.split("\"empirical\"").skip(1).filter_map(|after| file(after).map(|(name, _)| name)).collect()
}

/// The name in `: { "file": "NAME" }`, and what follows that.
fn file(text: &str) -> Option<(&str, &str)> {
    let inside = text.trim_start().strip_prefix(':')?.trim_start().strip_prefix('{')?;
    let name = inside.trim_start().strip_prefix("\"file\"")?.trim_start().strip_prefix(':')?;
    let (name, behind) = name.trim_start().strip_prefix('"')?.split_once('"')?;
    Some((name, behind.trim_start().strip_prefix('}')?))
}

fn list(delays: &str, path: &Path) -> Result<String, Failure> {
    let mut all = Vec::new();
    for (number, line) in delays.lines().enumerate() {
        let delay = line.split('#').next().unwrap_or_default().trim();
        if delay.is_empty() {
            continue;
        }
        let with_unit = if delay.ends_with(|c: char| c.is_ascii_digit()) {
            format!("{delay}ms")
        } else {
            delay.to_owned()
        };
        if let Err(why) = parse_duration(&with_unit) {
            return Err(Failure::usage(format!("{}:{}: {why}", shown(path), number + 1)));
        }
        all.push(format!("\"{with_unit}\""));
    }
    Ok(all.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_takes_the_place_of_a_file() {
        let folder = std::env::temp_dir().join(format!("anachron-delays-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a folder");
        fs::write(folder.join("delays.txt"), "# one way\n0.42\n\n1.3ms # slow\n").expect("a file");
        let taken =
            |text: &str| taken_in(text, &folder.join("story.json")).map_err(|failure| format!("{failure:?}"));
        let story = r#"{"latency": {"empirical" : { "file": "delays.txt" }}, "title": "x"}"#;
        let expected = r#"{"latency": {"empirical": ["0.42ms", "1.3ms"]}, "title": "x"}"#;
        assert_eq!(taken(story), Ok(expected.to_owned()));
        assert_eq!(taken(expected), Ok(expected.to_owned()));
        assert_eq!((files(story), files(expected)), (vec!["delays.txt"], vec![]));
        fs::write(folder.join("delays.txt"), "1\nsoon\n").expect("a file");
        assert!(taken(story).is_err_and(|why| why.contains("delays.txt:2: ")));
        assert!(taken(&story.replace("delays", "gone")).is_err());
        fs::remove_dir_all(&folder).expect("it can be removed");
    }
}
