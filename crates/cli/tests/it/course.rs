//! Runs the commands shown in the README, the manual and the course, and checks their links.
//!
//! A ```` ```console ```` block holds commands, each starting with `$ ` and followed by its output (stdout,
//! then stderr). A line `…` matches any number of lines. Timings and fingerprints are ignored (see
//! [`mask_volatile`]). Commands that need a browser, a server or minutes of CPU time belong in a
//! ```` ```sh ```` block, which is not run. In the manual, `<!-- not run: REASON -->` must precede such a block.
//!
//! The commands of a page run in order, in a temporary copy of `docs/`, `examples/` and `scenarios/`, so a command can read what an
//! earlier one wrote. A page can supply input files in two more ways:
//!
//! - The files in `docs/examples/` are also copied to the working directory.
//! - `<!-- file: PATH -->` on the line before a code block saves that block as `PATH`.
//!
//! There is no shell. The supported commands are `anachron ARGUMENTS`, optionally followed by `< PATH`,
//! `cat PATH`, `grep -v 'TEXT' PATH` and `echo $?`. Double quotes group words, and a trailing `\` continues a line.
//!
//! `ANACHRON_PAGE=TEXT` selects the pages whose path contains `TEXT`. `UPDATE_EXPECT=1` rewrites the output and the plots. For an excerpt
//! between two `…` it picks the most similar lines, so review the diff together with the text around it.

mod claims;
mod fields;
mod names;
mod released;
mod structure;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::harness::{TestCommand, TestDir, is_progress, mask_volatile, report_skip};

const ELLIPSIS: &str = "…";

/// A page that is skipped here, because the tests of `examples/own-strategy` run its commands.
const TESTED_ELSEWHERE: &str = "docs/custom-strategies.md";

/// A report that a benchmark writes, and that is not committed.
const UNCOMMITTED_REPORT: &str = "reports/checker-benchmarks.md";

/// The directories whose files are built, copied, or kept as an earlier release wrote them.
const NOT_SOURCES: [&str; 7] = ["target", "node_modules", "dist", "embedded", "data", "__pycache__", ".venv"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn is_blessing() -> bool {
    std::env::var_os("UPDATE_EXPECT").is_some()
}

/// Returns the Markdown files directly in these directories, relative to the repository root.
fn markdown_files(directories: &[&str]) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for directory in directories {
        for entry in fs::read_dir(root().join(directory)).expect("a documentation directory") {
            let path = Path::new(directory).join(entry.expect("a directory entry").file_name());
            if path.extension().is_some_and(|extension| extension == "md") {
                files.push(path);
            }
        }
    }
    files.sort();
    files
}

/// Returns the source files in a directory and below it, relative to the repository root.
fn files_below(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(root().join(&directory)).expect("a directory") {
        let name = entry.expect("a directory entry").file_name();
        let path = directory.as_ref().join(&name);
        if root().join(&path).is_file() {
            files.push(path);
        } else if !NOT_SOURCES.iter().any(|skipped| name == *skipped) {
            files.extend(files_below(path));
        }
    }
    files
}

/// Returns the files that may refer to a page, apart from those in the root.
fn sources() -> impl Iterator<Item = PathBuf> {
    ["assignments", "comparisons", "crates", "docs", "examples", "python", "reports", "scenarios"]
        .into_iter()
        .flat_map(files_below)
}

/// Replaces the rows of the table that follows the line `<!-- generated: NAME -->`.
fn replace_table(page: &str, name: &str, rows: &str) -> String {
    let marker = page.find(&format!("<!-- generated: {name} -->")).expect("the page has the table's marker");
    let rule = "---|\n";
    let start = marker + page[marker..].find(rule).expect("a table") + rule.len();
    let old_rows = page[start..].split_inclusive('\n').take_while(|line| line.starts_with('|'));
    let end = start + old_rows.map(str::len).sum::<usize>();
    [&page[..start], rows, &page[end..]].concat()
}

/// Returns the README and every page of the manual and the course.
fn pages() -> Vec<PathBuf> {
    let mut pages = markdown_files(&["docs", "docs/course"]);
    pages.push("README.md".into());
    pages
}

fn copy_directory(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("the directory can be created");
    for entry in fs::read_dir(from).expect("a directory to copy") {
        let entry = entry.expect("a directory entry");
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_directory(&from, &to);
        } else {
            fs::copy(&from, &to).expect("the file can be copied");
        }
    }
}

/// Returns the name and content of each code block that follows a `<!-- file: PATH -->` line.
fn embedded_files(page: &str) -> Vec<(&str, String)> {
    let mut files = Vec::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        if let Some(name) = line.strip_prefix("<!-- file: ").and_then(|rest| rest.strip_suffix(" -->")) {
            assert!(lines.next().is_some_and(|line| line.starts_with("```")), "no code block for {name}");
            let content = lines.by_ref().take_while(|line| *line != "```");
            files.push((name, content.flat_map(|line| [line, "\n"]).collect()));
        }
    }
    files
}

/// Returns the directory of the Python interpreter. `python3` on the path may be a wrapper script, which
/// cannot run as a node program.
fn python_directory() -> Option<String> {
    let script = "import os, sys; print(os.path.dirname(sys.executable))";
    let output = Command::new("python3").args(["-c", script]).output().ok()?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}

/// The terminal session in which the commands of one page run.
struct Session<'a> {
    path: &'a Path,
    page: &'a str,
    temp_dir: TestDir,
    last_exit_code: i32,
    /// The plots in the repository that differ from those that the commands drew.
    stale_plots: Vec<PathBuf>,
}

impl<'a> Session<'a> {
    fn new(path: &'a Path, page: &'a str) -> Self {
        let temp_dir = TestDir::new();
        for directory in ["docs", "examples", "scenarios"] {
            copy_directory(&root().join(directory), &temp_dir.path().join(directory));
        }
        Self::in_directory(temp_dir, path, page)
    }

    /// Starts a session in a directory that already holds the files which the page does not supply.
    fn in_directory(temp_dir: TestDir, path: &'a Path, page: &'a str) -> Self {
        let session = Self { path, page, temp_dir, last_exit_code: 0, stale_plots: Vec::new() };
        let examples = session.working_directory().join("docs/examples");
        if examples.is_dir() {
            copy_directory(&examples, &session.working_directory());
        }
        for (name, content) in embedded_files(page) {
            let file = session.working_directory().join(name);
            fs::create_dir_all(file.parent().expect("a directory")).expect("the directory can be created");
            fs::write(file, content).expect("the embedded file can be written");
        }
        session
    }

    fn working_directory(&self) -> PathBuf {
        self.temp_dir.path().to_owned()
    }

    fn read(&self, file: &str) -> String {
        let path = self.working_directory().join(file);
        fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {file}: {error}"))
    }

    /// Runs a command and returns its output, or `None` if this machine cannot run it.
    fn run(&mut self, command: &str) -> Option<String> {
        if let Some(arguments) = command.strip_prefix("$ anachron ") {
            self.run_anachron(arguments)
        } else if let Some(file) = command.strip_prefix("$ cat ") {
            Some(self.read(file))
        } else if let Some((text, file)) =
            command.strip_prefix("$ grep -v '").and_then(|rest| rest.split_once("' "))
        {
            Some(self.read(file).split_inclusive('\n').filter(|line| !line.contains(text)).collect())
        } else if command == "$ echo $?" {
            Some(format!("{}\n", self.last_exit_code))
        } else {
            panic!("unsupported command in a `console` block (use an `sh` block instead): {command}")
        }
    }

    fn run_anachron(&mut self, arguments: &str) -> Option<String> {
        // A `<` inside quotes is part of an argument.
        let redirect = arguments.rsplit_once(" < ").filter(|(_, file)| !file.contains('"'));
        let (arguments, input) =
            redirect.map_or((arguments, String::new()), |(rest, file)| (rest, self.read(file)));
        let mut command = TestCommand::parse(&self.working_directory(), arguments).stdin(input);
        let needs_simulated_python = arguments.contains("--bin python3") || arguments.starts_with("cluster ");
        if needs_simulated_python || arguments.contains("--model-file") {
            let is_supported = cfg!(all(target_os = "linux", target_arch = "x86_64"));
            let Some(directory) = python_directory().filter(|_| is_supported) else {
                report_skip("node programs in the manual need Python 3 on x86-64 Linux");
                return None;
            };
            command = command.env("PATH", &directory);
        }
        let plot = self.displayed_plot(arguments);
        if let Some((plot, _)) = &plot {
            // Otherwise the copied file would pass for the output of a command that draws nothing.
            fs::write(self.working_directory().join(plot), "").expect("the copied plot can be emptied");
        }
        let output = command.run();
        if output.stderr.contains("can't run in virtual time here") {
            report_skip(output.stderr.trim());
            return None;
        }
        if let Some((plot, stored)) = plot {
            self.compare_plot(plot, stored);
        }
        self.last_exit_code = output.code;
        let stderr =
            output.stderr.lines().filter(|line| !is_progress(line)).map(|line| line.to_owned() + "\n");
        Some(output.stdout + &stderr.collect::<String>())
    }

    /// Returns the argument of `--plot`, and the file of the same name that the page displays, if there is one.
    fn displayed_plot<'b>(&self, arguments: &'b str) -> Option<(&'b str, PathBuf)> {
        let plot = arguments.split_once("--plot ")?.1.split_whitespace().next()?;
        let link = links(self.page).find(|link| link.rsplit('/').next() == Some(plot))?;
        Some((plot, root().join(self.path).with_file_name(link)))
    }

    fn compare_plot(&mut self, plot: &str, stored: PathBuf) {
        let generated = self.read(plot);
        if is_blessing() {
            fs::write(&stored, &generated).expect("the plot is writable");
        } else if fs::read_to_string(&stored).ok() != Some(generated) {
            self.stale_plots.push(stored);
        }
    }
}

/// Returns whether `expected` matches `printed`, ignoring omitted lines, timings and fingerprints.
fn output_matches(expected: &[&str], printed: &str) -> bool {
    let printed: Vec<String> = printed.lines().map(|line| mask_volatile(line.trim_end())).collect();
    let mut position = 0;
    let mut after_ellipsis = false;
    for segment in expected.split(|line| *line == ELLIPSIS) {
        let segment: Vec<String> = segment.iter().map(|line| mask_volatile(line)).collect();
        let matches_at = |from: &usize| printed[*from..].starts_with(&segment);
        let candidates = if after_ellipsis { position..=printed.len() } else { position..=position };
        let Some(from) = candidates.into_iter().find(matches_at) else { return false };
        position = from + segment.len();
        after_ellipsis = true;
    }
    position == printed.len() || expected.last() == Some(&ELLIPSIS)
}

/// Returns the percentage of positions at which two lines have the same character.
fn similarity(left: &str, right: &str) -> usize {
    let same = left.chars().zip(right.chars()).filter(|(left, right)| left == right).count();
    let longer = left.chars().count().max(right.chars().count());
    (same * 100).checked_div(longer).unwrap_or(100)
}

/// Updates an abridged block: replaces each excerpt, in order, with the most similar lines of `printed`.
fn update_excerpts(expected: &[&str], printed: &str) -> String {
    let printed: Vec<&str> = printed.lines().map(str::trim_end).collect();
    let (mut out, mut position) = (Vec::new(), 0);
    for (number, excerpt) in expected.split(|line| *line == ELLIPSIS).enumerate() {
        if number > 0 {
            out.push(ELLIPSIS);
        }
        let last = (printed.len() - position).saturating_sub(excerpt.len()) + position;
        let candidates = if number == 0 { position..=position } else { position..=last };
        let score = |from: &usize| {
            let pairs = excerpt.iter().zip(&printed[*from..]);
            (
                pairs.map(|(expected, printed)| similarity(expected, printed)).sum::<usize>(),
                std::cmp::Reverse(*from),
            )
        };
        let from = candidates.max_by_key(score).expect("at least one candidate");
        position = (from + excerpt.len()).min(printed.len());
        out.extend(&printed[from..position]);
    }
    out.iter().flat_map(|line| [line, "\n"]).collect()
}

/// Runs the commands of a page, and returns the page with their current output.
fn rerun_page(session: &mut Session<'_>) -> String {
    let mut updated = String::new();
    let mut lines = session.page.lines().peekable();
    while let Some(line) = lines.next() {
        updated += line;
        updated.push('\n');
        if line != "```console" {
            continue;
        }
        while let Some(first) = lines.next_if(|line| *line != "```") {
            let mut command = first.to_owned();
            while command.ends_with('\\') {
                write!(command, "\n{}", lines.next().expect("a continuation line"))
                    .expect("writing to a String cannot fail");
            }
            let mut expected = Vec::new();
            while let Some(line) = lines.next_if(|line| *line != "```" && !line.starts_with("$ ")) {
                expected.push(line);
            }
            // A blank line may separate two commands.
            let gap = expected.last() == Some(&"") && lines.peek().is_some_and(|line| line.starts_with("$ "));
            let body = if gap { &expected[..expected.len() - 1] } else { &expected[..] };
            writeln!(updated, "{command}").expect("writing to a String cannot fail");
            match session.run(&command.replace("\\\n", " ")).filter(|printed| !output_matches(body, printed))
            {
                None => updated.extend(body.iter().flat_map(|line| [line, "\n"])),
                Some(printed) if body.contains(&ELLIPSIS) => updated += &update_excerpts(body, &printed),
                Some(printed) => updated.extend(printed.lines().flat_map(|line| [line.trim_end(), "\n"])),
            }
            if gap {
                updated.push('\n');
            }
        }
    }
    updated
}

/// Returns the targets of the links and images on a page.
fn links(page: &str) -> impl Iterator<Item = &str> {
    let prose = page.split("\n```").step_by(2);
    prose.flat_map(|text| text.split("](").skip(1)).filter_map(|rest| rest.split([')', ' ']).next())
}

/// Returns the anchors of a page: its headings, as GitHub spells them, and its explicit `<a id>` tags.
fn anchors(page: &str) -> Vec<String> {
    let is_slug_char = |c: &char| c.is_alphanumeric() || "-_ ".contains(*c);
    let heading = |line: &str| line.trim_start_matches('#').trim().to_lowercase().replace('`', "");
    let slug = |line: &str| heading(line).chars().filter(is_slug_char).collect::<String>().replace(' ', "-");
    let headings = page.lines().filter(|line| line.starts_with('#')).map(slug);
    let explicit =
        page.split("<a id=\"").skip(1).filter_map(|rest| rest.split('"').next()).map(str::to_owned);
    headings.chain(explicit).collect()
}

/// Returns whether a file exists and, unless `anchor` is empty, has that anchor.
fn resolves(target: &Path, anchor: &str) -> bool {
    let has_anchor = |text: String| anchors(&text).iter().any(|known| known == anchor);
    target.exists() && (anchor.is_empty() || fs::read_to_string(target).is_ok_and(has_anchor))
}

#[test]
fn every_link_has_a_target() {
    let mut count = 0;
    let mut broken = Vec::new();
    let others = sources().filter(|path| path.extension().is_some_and(|it| it == "md" || it == "ipynb"));
    for path in markdown_files(&[""]).into_iter().chain(others) {
        let source = root().join(&path);
        let page = fs::read_to_string(&source).expect("a page");
        for link in links(&page).filter(|link| !link.starts_with("http")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { source.clone() } else { source.with_file_name(file) };
            if !resolves(&target, anchor) {
                broken.push(format!("{}: {link}", path.display()));
            }
            count += 1;
        }
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
    assert!(count > 100, "only {count} links were found");
}

#[test]
fn index_lists_every_manual_page() {
    let index = fs::read_to_string(root().join("docs/README.md")).expect("the index");
    let listed: Vec<PathBuf> = links(&index).map(|link| Path::new("docs").join(link)).collect();
    for page in markdown_files(&["docs"]) {
        let is_listed = listed.contains(&page) || page == Path::new("docs/README.md");
        assert!(is_listed, "docs/README.md does not link to {}", page.display());
    }
}

#[test]
fn manual_gives_a_reason_for_each_block_that_is_not_run() {
    let mut count = 0;
    for path in markdown_files(&["docs"]) {
        let page = fs::read_to_string(root().join(&path)).expect("a page");
        for (previous, _) in page.lines().zip(page.lines().skip(1)).filter(|(_, line)| *line == "```sh") {
            assert!(
                previous.starts_with("<!-- not run: "),
                "{}: use a `console` block, or give a reason",
                path.display()
            );
            count += 1;
        }
    }
    assert!(count > 0, "no `sh` block was found");
}

#[test]
fn page_can_embed_its_input() {
    let history = r#"{"client":0,"f":"read","ret":7,"call":0,"return":1}"#;
    let page = |code: u8| {
        format!(
            "<!-- file: h.jsonl -->\n```json\n{history}\n```\n```console\n$ cat h.jsonl\n{history}\n\n\
             $ anachron check - --model register \\\n    --initial 0 < h.jsonl\n…\n$ echo $?\n{code}\n```\n"
        )
    };
    assert_eq!(rerun_page(&mut Session::new(Path::new("page.md"), &page(0))), page(1));
}

#[test]
fn ellipsis_matches_any_lines() {
    assert!(output_matches(&["a", ELLIPSIS, "d"], "a\nb\nc\nd\n"));
    assert!(output_matches(&[ELLIPSIS, "c", ELLIPSIS], "a\nb\nc\nd\n"));
    assert!(output_matches(&["took 3 ms"], "took 3 ms\n"));
    assert!(!output_matches(&["a", ELLIPSIS, "c"], "a\nb\nc\nd\n"));
    assert!(!output_matches(&["a"], "a\nb\n"));
    assert!(!output_matches(&[ELLIPSIS, "c", "b", ELLIPSIS], "a\nb\nc\nd\n"));
}

mod slow {
    use super::*;

    #[test]
    fn documented_output_is_current() {
        let filter = std::env::var("ANACHRON_PAGE").ok();
        let mut commands = 0;
        let mut failures = String::new();
        for path in pages() {
            let page = fs::read_to_string(root().join(&path)).expect("a page");
            let is_selected = filter.as_ref().is_none_or(|text| path.to_string_lossy().contains(text));
            if !is_selected || path == Path::new(TESTED_ELSEWHERE) || !page.contains("```console") {
                continue;
            }
            println!("running {}", path.display());
            commands += page.lines().filter(|line| line.starts_with("$ anachron ")).count();
            let mut session = Session::new(&path, &page);
            let updated = rerun_page(&mut session);
            if updated != page && is_blessing() {
                fs::write(root().join(&path), &updated).expect("the page is writable");
            } else if updated != page {
                let line = page.lines().zip(updated.lines()).take_while(|(old, new)| old == new).count();
                let current: Vec<&str> = updated.lines().skip(line).take(20).collect();
                writeln!(failures, "{}:{} should read:\n{}\n", path.display(), line + 1, current.join("\n"))
                    .expect("writing to a String cannot fail");
            }
            for plot in &session.stale_plots {
                writeln!(failures, "{} differs\n", plot.display()).expect("writing to a String cannot fail");
            }
        }
        assert!(failures.is_empty(), "stale documentation (UPDATE_EXPECT=1 rewrites it):\n{failures}");
        assert!(commands >= if filter.is_some() { 1 } else { 40 }, "only {commands} commands were found");
    }

    /// Covers the help, the hints of errors, the files that `new` writes, and comments.
    #[test]
    fn every_page_that_the_source_names_exists() {
        let is_path_char = |c: char| c.is_ascii_alphanumeric() || "-_/.#".contains(c);
        let mut count = 0;
        let mut broken = Vec::new();
        for path in sources() {
            // A binary file names no page.
            let text = fs::read_to_string(root().join(&path)).unwrap_or_default();
            for word in text.split(|c| !is_path_char(c)).map(|word| word.trim_matches(['.', '/'])) {
                let (file, anchor) = word.split_once('#').unwrap_or((word, ""));
                let is_markdown = Path::new(file).extension().is_some_and(|extension| extension == "md");
                if !is_markdown || !(file.starts_with("docs/") || file.starts_with("reports/")) {
                    continue;
                }
                if file != UNCOMMITTED_REPORT && !resolves(&root().join(file), anchor) {
                    broken.push(format!("{}: {word}", path.display()));
                }
                count += 1;
            }
        }
        assert!(broken.is_empty(), "these pages do not exist:\n{}", broken.join("\n"));
        assert!(count > 50, "only {count} references were found");
    }
}
