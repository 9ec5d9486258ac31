//! Builds the course and the scenario catalogue as a static website.
//!
//! ```no_run
//! use std::sync::atomic::AtomicBool;
//!
//! let mut site = anachron::site::Site::new()?;
//! site.retain_chapters(&[1, 2]);
//! let files = site.build(&AtomicBool::new(false))?;
//! assert!(files.contains_key("course/2-single-leader.html"));
//! # Ok::<(), anachron::site::Error>(())
//! ```
//!
//! | Path | Content |
//! |-|-|
//! | `index.html` | An introduction with an animated run, the chapters, and a few scenarios |
//! | `course/*.html` | The chapters, with interactive runs and exercises |
//! | `course/figures/*.svg` | The chapters' diagrams |
//! | `stories/index.html` | The searchable catalogue, with a thumbnail of each scenario's run |
//! | `stories/ID.html` | A scenario's description |
//! | `frames/ID.html` | The scenario's run alone, for embedding in other pages |
//! | `scenarios/ID.json`, `scenarios/ID.steps` | The scenario file |
//! | `script.html` | The page that runs a visitor's script of steps |
//! | `check.html` | The page that checks a visitor's own history, or opens their scenario |
//! | `answers.html` | The page that grades the answers encoded in its URL |
//! | `site.js`, `site.css`, `engine.js` | Assets shared by all pages |
//!
//! [`Topic`] and [`ScenarioPage`] provide the glossary and the scenario descriptions outside the site.

pub use anachron_site::{
    CHAPTER_COUNT, DIRECTORIES, Error, PageError, ScenarioPage, Site, Topic, TopicIndex, catalogue_markdown,
};
