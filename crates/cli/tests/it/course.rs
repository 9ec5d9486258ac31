//! The course in `docs/course/` keeps its word: each command that it shows is run, and says what it shows.
//!
//! A block that starts with ```` ```console ```` holds command lines as a reader types them in the repository's root, or, for the pages of
//! `docs/questions/`, beside the page, each with what it prints. A line `…` stands for any lines that the page leaves out. What differs from run to run may differ
//! (see [`super::harness::steady`]). `BLESS=1` rewrites what a page shows. Of a part between two `…` it takes the lines that are
//! most like it: read the difference, for the text around it may speak of what has changed.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use crate::harness::{Call, Folder, is_progress, steady};

const LEFT_OUT: &str = "…";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The questions of a researcher, each a page.
const QUESTIONS: &str = "docs/questions";

/// The pages, by name: those of the course, those of questions, and the one on sweeps.
fn pages() -> Vec<PathBuf> {
    let files = |folder: &str| fs::read_dir(root().join(folder)).expect("the pages are in their folder");
    let mut pages: Vec<PathBuf> = files("docs/course")
        .chain(files(QUESTIONS))
        .map(|entry| entry.expect("a file beside the pages").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "md"))
        .collect();
    pages.push(root().join("docs/guides/measure-and-plot.md"));
    pages.sort();
    pages
}

/// Where the commands of a page are typed, and where its pictures lie.
struct Place {
    typed: PathBuf,
    pictures: PathBuf,
    _copy: Option<Folder>,
}

impl Place {
    /// What a question's commands write goes into a copy of its folder.
    fn of(page: &Path) -> Self {
        let beside = page.parent().expect("a page lies in a folder");
        if !beside.ends_with(QUESTIONS) {
            return Self { typed: root(), pictures: root(), _copy: None };
        }
        let copy = Folder::new();
        for entry in fs::read_dir(beside).expect("the page's folder") {
            let path = entry.expect("a file beside the page").path();
            if path.extension().is_some_and(|ending| ending == "json" || ending == "txt") {
                fs::copy(&path, copy.path().join(path.file_name().expect("a name")))
                    .expect("it can be copied");
            }
        }
        Self { typed: copy.path().to_owned(), pictures: beside.to_owned(), _copy: Some(copy) }
    }
}

/// A command with `--plot` draws the picture that the page shows: it is held against that, and rewritten with it.
struct Picture {
    shown: PathBuf,
    drawn: Folder,
}

impl Picture {
    fn of(place: &Place, arguments: &str) -> Option<(Self, String)> {
        let (before, after) = arguments.split_once("--plot ")?;
        let (path, rest) = after.split_once(' ').unwrap_or((after, ""));
        let drawn = Folder::new();
        let arguments = format!("{before}--plot {}/drawn.svg {rest}", drawn.path().display());
        Some((Self { shown: place.pictures.join(path), drawn }, arguments))
    }

    fn compare(&self) {
        let drawn = self.drawn.read("drawn.svg");
        if std::env::var_os("BLESS").is_some() {
            fs::write(&self.shown, &drawn).expect("the picture can be written");
        }
        let shown = fs::read_to_string(&self.shown).unwrap_or_default();
        assert!(shown == drawn, "{} is stale (BLESS=1 rewrites it)", self.shown.display());
    }
}

/// What a command line prints: results, then notes.
fn printed(place: &Place, command: &str) -> String {
    let arguments = command.strip_prefix("$ anachron ").unwrap_or_else(|| panic!("not ours: {command}"));
    let picture = Picture::of(place, arguments);
    let arguments = picture.as_ref().map_or(arguments, |(_, arguments)| arguments);
    let ran = Call::as_typed(&place.typed, arguments).run();
    if let Some((picture, _)) = &picture {
        picture.compare();
    }
    let notes = ran.stderr.lines().filter(|line| !is_progress(line)).map(|line| line.to_owned() + "\n");
    ran.stdout + &notes.collect::<String>()
}

/// True if `shown` is `printed` but for the lines that it leaves out and for what differs from run to run.
fn agrees(shown: &[&str], printed: &str) -> bool {
    let printed: Vec<String> = printed.lines().map(|line| steady(line.trim_end())).collect();
    let mut at = 0;
    let mut free = false;
    for segment in shown.split(|line| *line == LEFT_OUT) {
        let segment: Vec<String> = segment.iter().map(|line| steady(line)).collect();
        let fits = |from: &usize| printed[*from..].starts_with(&segment);
        let candidates = if free { at..=printed.len() } else { at..=at };
        let Some(from) = candidates.into_iter().find(fits) else { return false };
        at = from + segment.len();
        free = true;
    }
    at == printed.len() || shown.last() == Some(&LEFT_OUT)
}

/// How much of two lines is the same at the same place, from 0 to 100.
fn likeness(one: &str, other: &str) -> usize {
    let same = one.chars().zip(other.chars()).filter(|(one, other)| one == other).count();
    let longer = one.chars().count().max(other.chars().count());
    (same * 100).checked_div(longer).unwrap_or(100)
}

/// What a block that leaves lines out shows of what is printed: each stretch of lines in its order, where it is most alike.
fn shown_again(shown: &[&str], printed: &str) -> String {
    let printed: Vec<&str> = printed.lines().map(str::trim_end).collect();
    let (mut out, mut at) = (Vec::new(), 0);
    for (number, stretch) in shown.split(|line| *line == LEFT_OUT).enumerate() {
        if number > 0 {
            out.push(LEFT_OUT);
        }
        let last = (printed.len() - at).saturating_sub(stretch.len()) + at;
        let places = if number == 0 { at..=at } else { at..=last };
        let alike = |from: &usize| {
            let pairs = stretch.iter().zip(&printed[*from..]);
            (pairs.map(|(shown, printed)| likeness(shown, printed)).sum::<usize>(), std::cmp::Reverse(*from))
        };
        let from = places.max_by_key(alike).expect("at least one place");
        at = (from + stretch.len()).min(printed.len());
        out.extend(&printed[from..at]);
    }
    out.iter().flat_map(|line| [line, "\n"]).collect()
}

/// A page with what its commands print now.
fn renewed(place: &Place, page: &str) -> String {
    let mut now = String::new();
    let mut lines = page.lines().peekable();
    while let Some(line) = lines.next() {
        now += line;
        now.push('\n');
        if line != "```console" {
            continue;
        }
        while let Some(command) = lines.next_if(|line| *line != "```") {
            let mut shown = Vec::new();
            while let Some(line) = lines.next_if(|line| *line != "```" && !line.starts_with("$ ")) {
                shown.push(line);
            }
            // The page's last line before the next command may be empty, for the eye.
            let gap = shown.last() == Some(&"") && lines.peek().is_some_and(|line| line.starts_with("$ "));
            let body = if gap { &shown[..shown.len() - 1] } else { &shown[..] };
            let printed = printed(place, command);
            writeln!(now, "{command}").expect("a string");
            if agrees(body, &printed) {
                now.extend(body.iter().flat_map(|line| [line, "\n"]));
            } else if body.contains(&LEFT_OUT) {
                now += &shown_again(body, &printed);
            } else {
                now.extend(printed.lines().flat_map(|line| [line.trim_end(), "\n"]));
            }
            if gap {
                now.push('\n');
            }
        }
    }
    now
}

#[test]
fn every_command_of_the_course_prints_what_the_page_shows() {
    let mut commands = 0;
    for path in pages() {
        let page = fs::read_to_string(&path).expect("a page of the course");
        commands += page.lines().filter(|line| line.starts_with("$ anachron ")).count();
        let now = renewed(&Place::of(&path), &page);
        if std::env::var_os("BLESS").is_some() {
            fs::write(&path, &now).expect("the page can be written");
        } else {
            assert!(now == page, "{} is stale (BLESS=1 rewrites it)\n{now}", path.display());
        }
    }
    assert!(commands >= 16, "the course has lost its commands: {commands}");
}

/// What a link may name within a page: its headings, as GitHub spells them, and the anchors that it sets itself.
fn anchors(page: &str) -> Vec<String> {
    let kept = |letter: &char| letter.is_alphanumeric() || "-_ ".contains(*letter);
    let heading = |line: &str| line.trim_start_matches('#').trim().to_lowercase().replace('`', "");
    let spelled = |line: &str| heading(line).chars().filter(kept).collect::<String>().replace(' ', "-");
    let headings = page.lines().filter(|line| line.starts_with('#')).map(spelled);
    let set = page.split("<a id=\"").skip(1).filter_map(|rest| rest.split('"').next()).map(str::to_owned);
    headings.chain(set).collect()
}

/// A reader who is sent to a page finds it, and the section on it: from the README, the pages of `docs/` and the course.
#[test]
fn every_link_of_the_course_leads_somewhere() {
    let folder = fs::read_dir(root().join("docs")).expect("the pages are in docs");
    let beside = folder.map(|entry| entry.expect("a file in docs").path());
    let beside = beside.filter(|path| path.extension().is_some_and(|extension| extension == "md"));
    let mut links = 0;
    for path in pages().into_iter().chain(beside).chain([root().join("README.md")]) {
        let page = fs::read_to_string(&path).expect("a page");
        for link in page.split("](").skip(1).map(|rest| rest.split(')').next().expect("a split")) {
            if link.starts_with("http") {
                continue;
            }
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { path.clone() } else { path.with_file_name(file) };
            assert!(target.exists(), "{} links to {link}, which is not there", path.display());
            if !anchor.is_empty() {
                let there = anchors(&fs::read_to_string(&target).expect("a page that is linked to"));
                let found = there.iter().any(|known| known == anchor);
                assert!(found, "{} links to {link}, and there is no such section", path.display());
            }
            links += 1;
        }
    }
    assert!(links > 100, "the pages have lost their links: {links}");
}

#[test]
fn what_a_page_leaves_out_is_left_out() {
    assert!(agrees(&["a", LEFT_OUT, "d"], "a\nb\nc\nd\n"));
    assert!(agrees(&[LEFT_OUT, "c", LEFT_OUT], "a\nb\nc\nd\n"));
    assert!(agrees(&["took 3 ms"], "took 3 ms\n"));
    assert!(!agrees(&["a", LEFT_OUT, "c"], "a\nb\nc\nd\n"));
    assert!(!agrees(&["a"], "a\nb\n"));
    assert!(!agrees(&[LEFT_OUT, "c", "b", LEFT_OUT], "a\nb\nc\nd\n"));
}
