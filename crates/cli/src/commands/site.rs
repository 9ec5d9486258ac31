//! `anachron site`: the course and the catalogue as a static site, for any web host.
//!
//! ```text
//! FOLDER/index.html              a run with a question, the chapters, the stories by theme
//! FOLDER/course/1-….html         the chapters, in which every run is live, with exercises
//! FOLDER/stories/ID.html         a story, with its question and a folded answer
//! FOLDER/frames/ID.html          its run alone, to be shown within other pages
//! FOLDER/scenarios/ID.json       its file
//! FOLDER/answers.html            judges the answers that a link brings
//! FOLDER/site.js, site.css, engine.js     one copy for all pages
//! ```

mod exercises;
mod front;
mod markdown;
mod runs;
mod whole;

use std::collections::BTreeMap;
use std::fs;
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use anachron_page::{ASSETS, engine_script};
use anachron_report::{Style, jsonl};
use serde_json::json;

use super::explain;
use crate::args::SiteArgs;
use crate::exit::{Exit, Failure};
use crate::interrupt::interrupted;
use crate::library::STORIES;
use crate::output::Output;
use crate::progress::Progress;
use crate::source::{self, Source};
use crate::target::{Outputs, Target, shown, takes_files};
use exercises::Exercises;
use markdown::{Rendered, render};
use runs::Runs;
use whole::Place;

macro_rules! texts {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("../../../../docs/", $name)))),*] };
}

/// The chapters of the course, in their order.
pub(crate) const CHAPTERS: &[(&str, &str)] = texts! {
    "course/1-linearizability.md" "course/2-single-leader.md" "course/3-multi-leader-and-leaderless.md"
    "course/4-version-vectors-and-lamport-clocks.md" "course/5-why-clocks-are-not-enough.md"
    "course/6-total-order-broadcast.md" "course/7-consensus.md" "course/8-testing-real-systems.md"
    "course/9-several-objects.md"
};

/// The other pages of `docs/` that the site has.
const TEXTS: &[(&str, &str)] = texts! {
    "course/README.md" "course/glossary.md" "guides/teach-a-course.md" "guides/write-a-scenario.md"
    "reference/models.md" "reference/scenario-format.md"
};

/// What the chapters' commands read: each can be downloaded.
const DATA: &[(&str, &str)] = texts! {
    "course/called-failed.jsonl" "course/leader.jsonl" "course/new-then-old.jsonl" "course/one-five-one.jsonl"
    "course/overlap.jsonl" "course/proof.json" "course/store.jsonl" "course/timed-out.jsonl"
};

/// Every file, by its place in the folder.
type Files = BTreeMap<String, Vec<u8>>;

/// What may stand in the folder, and can't be written then.
const FOLDERS: [&str; 5] = ["", "course", "stories", "frames", "scenarios"];

/// What this site has: links to anything else would lead nowhere.
struct Shelf {
    chapters: Vec<(&'static str, &'static str)>,
    /// The stories of the reader's own folder, then the catalogue's.
    stories: Vec<Source>,
    /// How many of them are the reader's own.
    own: usize,
}

impl Shelf {
    fn of(args: &SiteArgs) -> Result<Self, Failure> {
        let chosen = |number: usize| args.course.as_ref().is_none_or(|course| course.0.contains(&number));
        let chapters = CHAPTERS.iter().enumerate().filter(|(place, _)| chosen(place + 1));
        let chapters = chapters.map(|(_, chapter)| *chapter).collect();
        let mut stories = args.stories.as_deref().map_or_else(|| Ok(Vec::new()), own_stories)?;
        let own = stories.len();
        for story in STORIES {
            stories.push(source::load(story.id.as_ref(), Style::default())?);
        }
        Ok(Self { chapters, stories, own })
    }

    fn has_story(&self, id: &str) -> bool {
        self.stories.iter().any(|story| story.scenario.id == id)
    }

    fn has_page(&self, name: &str) -> bool {
        self.chapters.iter().chain(TEXTS).any(|(known, _)| *known == name)
    }
}

/// What a story can't be called: the site has pages or files of these names.
const RESERVED: [&str; 2] = ["index", "schema"];

/// The stories of a folder, by the names of their files.
fn own_stories(folder: &Path) -> Result<Vec<Source>, Failure> {
    match fs::metadata(folder) {
        Ok(found) if !found.is_dir() => {
            return Err(Failure::usage(format!("`{}` is not a directory", shown(folder)))
                .with_hint("pass the directory that contains your scenario files"));
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return Err(Failure::usage(format!("directory `{}` not found", shown(folder))));
        }
        _ => {}
    }
    let unreadable = |error| Failure::unreadable(folder, &error);
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        // `anachron new --schema` writes the schema beside the story.
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.ends_with(".json") && !name.ends_with("schema.json") && !path.is_dir() {
            paths.push(path);
        }
    }
    paths.sort();
    if paths.is_empty() {
        return Err(Failure::usage(format!("no scenarios found in `{}`", shown(folder)))
            .with_hint("scenario file names must end in `.json`"));
    }
    let mut stories: Vec<Source> = Vec::new();
    for path in paths {
        let mut source = source::load(path.as_os_str(), Style::default())?;
        let id = source.scenario.id.clone();
        let taken =
            stories.iter().any(|other| other.scenario.id == id) || crate::library::find(&id).is_some();
        if RESERVED.contains(&id.as_str()) {
            return Err(Failure::usage(format!(
                "{}: the scenario ID `{id}` is reserved by the site",
                source.name
            ))
            .with_hint("set `id` to another value"));
        }
        if taken {
            return Err(Failure::usage(format!("{}: duplicate scenario ID `{id}`", source.name))
                .with_hint("set `id` to a value that no other scenario uses, including the built-in ones"));
        }
        // Readers of the site download the file, and have no such folder.
        source.name = format!("{id}.json");
        source.original = None;
        stories.push(source);
    }
    Ok(stories)
}

/// Writes the site.
pub(crate) fn site(args: &SiteArgs, output: &mut Output) -> Result<Exit, Failure> {
    FOLDERS.iter().try_for_each(|folder| takes_files(&args.folder.join(folder)))?;
    let shelf = Shelf::of(args)?;
    let progress = Progress::start("building the site", output.style);
    let files = written(&shelf)?;
    drop(progress);
    write(&args.folder, &files)?;
    let folder = source::quoted_file(&args.folder, output.style);
    output.text(&format!("Wrote {} files to {folder}. Upload them to any static web host, or preview them with:\n\n  python3 -m http.server --directory {folder}\n", files.len()))?;
    output.object(|| {
        jsonl::line("site", json!({ "folder": args.folder.display().to_string(), "files": files.len() }))
    })?;
    Ok(Exit::Fine)
}

fn written(shelf: &Shelf) -> Result<Files, Failure> {
    let mut files: Files = ASSETS.iter().map(|(name, bytes)| ((*name).to_owned(), bytes.to_vec())).collect();
    files.insert("engine.js".to_owned(), engine_script());
    files.insert("scenarios/schema.json".to_owned(), super::new::SCHEMA.into());
    files.extend(DATA.iter().map(|(name, text)| ((*name).to_owned(), text.as_bytes().to_vec())));
    let exercises = Exercises::new(shelf);
    let total = exercises.count();
    let mut runs = Runs::new(shelf);
    let mut add = |place: &str, kind: &str, rendered: &Rendered, after: &str| {
        let page = whole::page(&Place { at: place, kind, exercises: total }, rendered, after);
        files.insert(place.to_owned(), page);
    };
    for (number, (name, text)) in shelf.chapters.iter().chain(TEXTS).enumerate() {
        let rendered = render(text, name, shelf, &exercises, &mut |language, code| match language {
            "console" => runs.of_commands(code),
            _ => Ok(None),
        })?;
        let is_chapter = number < shelf.chapters.len();
        let after = if is_chapter { front::onward(shelf, number) } else { String::new() };
        add(&address(name), if is_chapter { "chapter" } else { "" }, &rendered, &after);
        go_on()?;
    }
    for source in &shelf.stories {
        let id = &source.scenario.id;
        let run = runs.story(source, None)?;
        // In the catalogue a story is one section of many.
        let text = explain::markdown(source)?.replacen("## ", "# ", 1);
        let rendered = render(&text, "stories/story.md", shelf, &exercises, &mut |language, _| {
            Ok((language == "text").then(|| run.clone()))
        })?;
        add(&format!("stories/{id}.html"), "story", &rendered, "");
        let title = scenario_title(source).to_owned();
        add(&format!("frames/{id}.html"), "frame", &Rendered::new(title, run), "");
        go_on()?;
    }
    add("stories/index.html", "front", &front::stories(shelf), "");
    add("answers.html", "", &exercises.answers(), "");
    let first = front::first(shelf, &exercises)?;
    add("index.html", "front", &first, "");
    for source in &shelf.stories {
        files.insert(format!("scenarios/{}.json", source.scenario.id), source.text().into());
    }
    Ok(files)
}

/// Returns a scenario's title, or its ID if it has none.
fn scenario_title(source: &Source) -> &str {
    let scenario = &source.scenario;
    if scenario.title.is_empty() { &scenario.id } else { &scenario.title }
}

/// Where a page of `docs/` stands on the site.
fn address(name: &str) -> String {
    match name {
        "course/README.md" => "course/index.html".to_owned(),
        // Published sites link to these addresses.
        "guides/teach-a-course.md" => "teaching.html".to_owned(),
        "guides/write-a-scenario.md" => "writing-a-story.html".to_owned(),
        other => other.trim_start_matches("reference/").replace(".md", ".html"),
    }
}

/// An interrupt ends the work: a run that it cut short is none to show.
fn go_on() -> Result<(), Failure> {
    if interrupted() {
        return Err(Failure::Told(Exit::Interrupted, "interrupted: no files were written".to_owned()));
    }
    Ok(())
}

fn write(folder: &Path, files: &Files) -> Result<(), Failure> {
    let mut outputs = Outputs::apart_from(&[]);
    let open = |(name, bytes)| {
        let path = folder.join(name);
        let within = path.parent().unwrap_or(folder);
        fs::create_dir_all(within).map_err(|error| {
            Failure::usage(format!("cannot create directory `{}`: {error}", shown(within)))
        })?;
        Ok((outputs.open(&path)?, bytes))
    };
    // All or none can be written.
    let targets = files.iter().map(open).collect::<Result<Vec<(Target, &Vec<u8>)>, Failure>>()?;
    for (number, (target, bytes)) in targets.into_iter().enumerate() {
        if interrupted() {
            let why = format!("interrupted: {number} of {} files were written", files.len());
            return Err(Failure::Told(Exit::Interrupted, why));
        }
        target.sum_up(|file| file.write_all(bytes))?;
    }
    Ok(())
}
