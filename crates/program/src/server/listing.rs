//! The server's HTML pages: the table of runs, and directory listings.

use std::fs::{self, File};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::Path;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::store::{REPORT_FILE, RESULTS_FILE};

/// The characters to encode in the path of a URL.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'/');

const STYLE: &str = ":root{color-scheme:light dark}body{font:16px/1.5 system-ui,sans-serif;margin:2rem}\
                     td,th{padding:.2rem 1.5rem .2rem 0;text-align:left}.invalid{color:#d33;font-weight:600}";

/// Renders the table of runs, newest first.
pub(super) fn runs(store: &Path) -> String {
    let subdirectories = |parent: &Path| {
        let mut names = visible_entries(parent);
        names.retain(|name| fs::symlink_metadata(parent.join(name)).is_ok_and(|entry| entry.is_dir()));
        names
    };
    let mut runs = Vec::new();
    for workload in subdirectories(store) {
        runs.extend(subdirectories(&store.join(&workload)).into_iter().map(|time| (time, workload.clone())));
    }
    if runs.is_empty() {
        return page("Test runs", "<p>No runs have been saved yet. Run <code>anachron test</code>.</p>");
    }
    anachron_sorted::ascending(&mut runs);
    let row = |(time, workload): &(String, String)| {
        let path = format!("{workload}/{time}/");
        let verdict = read_verdict(&store.join(&path).join(RESULTS_FILE)).unwrap_or("incomplete");
        let mut files = vec![REPORT_FILE, RESULTS_FILE, "history.edn", "node-logs/"];
        files.retain(|file| store.join(&path).join(file).exists());
        let links: Vec<String> = files.iter().map(|file| link(&format!("{path}{file}"), file)).collect();
        format!(
            "<tr><td>{}<td>{}<td class=\"{verdict}\">{verdict}<td>{}\n",
            link(&path, time),
            escape(workload),
            links.join(" · ")
        )
    };
    let rows: String = runs.iter().rev().map(row).collect();
    page("Test runs", &format!("<table>\n<tr><th>Time<th>Workload<th>Result<th>Files\n{rows}</table>"))
}

/// Renders the entries of a directory.
pub(super) fn directory(directory: &Path, title: &str) -> String {
    let item = |name: String| {
        let name = if directory.join(&name).is_dir() { name + "/" } else { name };
        format!("<li>{}\n", link(&name, &name))
    };
    let items: String = visible_entries(directory).into_iter().map(item).collect();
    page(title, &format!("<p>{}</p>\n<ul>\n{items}</ul>", link("/", "All runs")))
}

fn visible_entries(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.retain(|name| !name.starts_with('.'));
    anachron_sorted::ascending(&mut names);
    names
}

/// Reads the overall `:valid?`, which is the last entry of a results file. Returns `valid`, `invalid` or
/// `unknown`, or `None` if the file cannot be read.
fn read_verdict(results: &Path) -> Option<&'static str> {
    // Opening a named pipe would block, and a symbolic link could point outside the store.
    let length = fs::symlink_metadata(results).ok().filter(fs::Metadata::is_file)?.len();
    let (mut file, mut tail) = (File::open(results).ok()?, Vec::new());
    file.seek(SeekFrom::Start(length.saturating_sub(64))).ok()?;
    file.read_to_end(&mut tail).ok()?;
    Some(match String::from_utf8_lossy(&tail).trim_end().rsplit_once(":valid? ") {
        Some((_, "true}")) => "valid",
        Some((_, "false}")) => "invalid",
        _ => "unknown",
    })
}

fn page(title: &str, body: &str) -> String {
    let title = escape(title);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{title}</title>\n<style>{STYLE}</style>\n<h1>{title}</h1>\n{body}\n"
    )
}

fn link(path: &str, text: &str) -> String {
    format!("<a href=\"{}\">{}</a>", utf8_percent_encode(path, ENCODED), escape(text))
}

/// Escapes the text of an element.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
