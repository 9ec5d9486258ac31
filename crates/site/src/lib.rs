//! Builds the course website.
//!
//! The module `anachron::site` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.

/// Includes a text file, given its path from the top of the repository (see `build.rs`).
macro_rules! embedded {
    ($path:expr) => {
        include_str!(concat!(env!("ANACHRON_EMBEDDED"), "/", $path))
    };
}

mod catalogue;
mod check_page;
mod diagrams;
mod exercises;
mod figures;
mod home;
mod layout;
mod markdown;
mod names;
mod script_page;
mod thumbnail;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

pub use anachron_explain::{Error as PageError, ScenarioPage, Topic, TopicIndex, catalogue_markdown};
use anachron_explain::{title, with_run};
use anachron_loader as scenarios;
use anachron_loader::{CATALOGUE, SCHEMA, Source, built_in};
use anachron_page::{ASSETS, engine_script};
use anachron_scenario::strip_comments;
use catalogue::Catalogue;
use diagrams::DIAGRAMS;
use exercises::Exercises;
use figures::Figures;
use layout::{Content, Kind};

/// A file's path below `docs/`, and its text.
type Document = (&'static str, &'static str);

macro_rules! documents {
    ($($path:literal)*) => { &[$(($path, embedded!(concat!("docs/", $path)))),*] };
}

const CHAPTERS: &[Document] = documents! {
    "course/1-linearizability.md" "course/2-single-leader.md" "course/3-multi-leader-and-leaderless.md"
    "course/4-version-vectors-and-lamport-clocks.md" "course/5-why-clocks-are-not-enough.md"
    "course/6-total-order-broadcast.md" "course/7-consensus.md" "course/8-testing-real-systems.md"
    "course/9-several-objects.md"
};

const OTHER_PAGES: &[Document] = documents! {
    "course/README.md" "course/glossary.md" "teaching.md" "scripts.md" "scenarios.md" "models.md"
};

/// The input files of the chapters' commands.
const DOWNLOADS: &[Document] = documents! {
    "course/called-failed.jsonl" "course/leader.jsonl" "course/new-then-old.jsonl" "course/one-five-one.jsonl"
    "course/overlap.jsonl" "course/proof.json" "course/store.jsonl" "course/timed-out.jsonl"
};

/// The number of chapters in the course.
pub const CHAPTER_COUNT: usize = CHAPTERS.len();

/// The directories that contain the site's files, relative to its root.
pub const DIRECTORIES: [&str; 6] = ["", "course", "course/figures", "stories", "frames", "scenarios"];

/// The scenario IDs that would overwrite `stories/index.html` or `scenarios/schema.json`.
const RESERVED_IDS: [&str; 2] = ["index", "schema"];

/// An error from building the site.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// A scenario's ID is the name of one of the site's own files.
    #[error("{file}: the scenario ID `{id}` is reserved by the site\nhint: set `id` to another value")]
    ReservedId { file: String, id: String },
    /// Another scenario has the same ID.
    #[error(
        "{file}: duplicate scenario ID `{id}`\nhint: set `id` to a value that no other scenario uses, including the built-in ones"
    )]
    DuplicateId { file: String, id: String },
    /// A scenario is invalid or cannot be read.
    #[error(transparent)]
    Scenario(#[from] scenarios::Error),
    /// The interrupt flag was set.
    #[error("interrupted")]
    Interrupted,
}

impl From<PageError> for Error {
    fn from(error: PageError) -> Self {
        match error {
            PageError::Scenario(error) => Self::Scenario(error),
            PageError::Interrupted => Self::Interrupted,
        }
    }
}

/// The chapters and scenarios of a site.
pub struct Site {
    chapters: Vec<Document>,
    custom: Vec<Source>,
    catalogue: Vec<Source>,
}

impl Site {
    /// Creates a site with every chapter and every scenario of the catalogue.
    ///
    /// # Errors
    /// Fails only if the library was built with an invalid scenario.
    pub fn new() -> Result<Self, Error> {
        let catalogue =
            CATALOGUE.iter().map(|scenario| Source::load(scenario.id)).collect::<Result<_, _>>()?;
        Ok(Self { chapters: CHAPTERS.to_vec(), custom: Vec::new(), catalogue })
    }

    /// Keeps only the chapters with these numbers, which start at 1. Links to omitted chapters become plain text.
    pub fn retain_chapters(&mut self, numbers: &[usize]) {
        let selected: Vec<&Document> =
            numbers.iter().filter_map(|number| CHAPTERS.get(number.checked_sub(1)?)).collect();
        self.chapters.retain(|chapter| selected.contains(&chapter));
    }

    /// Adds a custom scenario, which is listed before the built-in ones.
    ///
    /// # Errors
    /// Fails if the scenario's ID is reserved or already in use.
    pub fn add_scenario(&mut self, mut source: Source) -> Result<(), Error> {
        let id = source.scenario.id.clone();
        if RESERVED_IDS.contains(&id.as_str()) {
            return Err(Error::ReservedId { file: source.name, id });
        }
        if self.scenario(&id).is_some() || built_in(&id).is_some() {
            return Err(Error::DuplicateId { file: source.name, id });
        }
        // Commands must use the name of the downloaded file.
        source.name = file_name(&source);
        source.original = None;
        self.custom.push(source);
        Ok(())
    }

    /// Runs every scenario and returns the site's files, by path.
    ///
    /// # Errors
    /// Fails if a custom scenario is invalid, or if `interrupted` is set.
    pub fn build(&self, interrupted: &AtomicBool) -> Result<BTreeMap<String, Vec<u8>>, Error> {
        let mut files: BTreeMap<String, Vec<u8>> =
            ASSETS.iter().map(|&(path, bytes)| (path.into(), bytes.into())).collect();
        files.insert("engine.js".into(), engine_script());
        files.insert("scenarios/schema.json".into(), SCHEMA.into());
        files.extend(DOWNLOADS.iter().chain(DIAGRAMS).map(|&(path, text)| (path.into(), text.into())));
        for source in self.scenarios() {
            files.insert(format!("scenarios/{}", file_name(source)), source.text().to_owned().into());
        }

        let exercises = Exercises::for_chapters(&self.chapters);
        let mut figures = Figures::new(self, interrupted);
        let mut add = |path: &str, kind: Kind, content: &Content| {
            files.insert(path.into(), layout::page(path, kind, content, exercises.count()).into());
        };
        for (index, (path, text)) in self.chapters.iter().chain(OTHER_PAGES).enumerate() {
            let content =
                markdown::render(text, path, self, &exercises, &mut |language, code| match language {
                    "console" => figures.for_console(code),
                    _ => Ok(None),
                })?;
            let kind = if index < self.chapters.len() {
                Kind::Chapter(home::chapter_links(self, index))
            } else {
                Kind::Plain
            };
            add(&site_path(path), kind, &content);
        }
        for source in self.scenarios() {
            let (id, figure) = (&source.scenario.id, figures.for_scenario(source, None)?);
            let text = ScenarioPage::for_markdown(source, interrupted)?.site_markdown();
            let content =
                markdown::render(&text, "stories/story.md", self, &exercises, &mut |language, _| {
                    Ok((language == "text").then(|| figure.clone()))
                })?;
            add(&format!("stories/{id}.html"), Kind::Scenario, &content);
            add(
                &format!("frames/{id}.html"),
                Kind::Frame,
                &Content { title: title(source).to_owned(), body: figure },
            );
        }
        let catalogue = Catalogue::new(self, interrupted)?;
        add("stories/index.html", Kind::Index, &catalogue.index_page());
        add("script.html", Kind::Index, &script_page::script_page());
        add("check.html", Kind::Index, &check_page::check_page());
        add("answers.html", Kind::Plain, &exercises.answers_page());
        add("index.html", Kind::Index, &home::home_page(self, &catalogue, &exercises, interrupted)?);
        Ok(files)
    }

    fn scenarios(&self) -> impl Iterator<Item = &Source> {
        self.custom.iter().chain(&self.catalogue)
    }

    fn scenario(&self, id: &str) -> Option<&Source> {
        self.scenarios().find(|source| source.scenario.id == id)
    }
}

/// Returns the name under which a scenario can be downloaded.
fn file_name(source: &Source) -> String {
    let extension =
        if strip_comments(source.text()).trim_start().starts_with('{') { "json" } else { "steps" };
    format!("{}.{extension}", source.scenario.id)
}

/// Converts a path below `docs/` to a path on the site.
fn site_path(path: &str) -> String {
    match path {
        "course/README.md" => "course/index.html".to_owned(),
        // These paths must not change, because existing links refer to them.
        "scripts.md" => "writing-a-story.html".to_owned(),
        "scenarios.md" => "scenario-format.html".to_owned(),
        other => other.replace(".md", ".html"),
    }
}

/// Returns the relative link from a page to the root of the site.
fn root_from(site_path: &str) -> &'static str {
    if site_path.contains('/') { "../" } else { "" }
}
