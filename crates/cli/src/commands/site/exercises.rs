//! The exercises of `docs/course/exercises/`: where a page names one, it stands there, and the browser's engine judges it.
//!
//! ```text
//! <!-- exercise 1.1 -->  ─▶  <section class="exercise" …> the question, and its definition as JSON
//! ```

use std::fmt::Write as _;

use serde_json::Value as Json;

use super::Shelf;
use super::markdown::{Rendered, escaped};
use crate::library;

const EXERCISES: &str = include_str!("../../../../../docs/course/exercises/exercises.json");

/// Stories that only exercises run.
const STORIES: &[(&str, &str)] = &[
    ("followers", include_str!("../../../../../docs/course/exercises/followers.json")),
    ("quorum", include_str!("../../../../../docs/course/exercises/quorum.json")),
    ("siblings", include_str!("../../../../../docs/course/exercises/siblings.json")),
    ("majority", include_str!("../../../../../docs/course/exercises/majority.json")),
];

/// The exercises of the chapters that a site has.
pub(super) struct Exercises {
    all: Vec<Json>,
}

fn id(exercise: &Json) -> &str {
    exercise["id"].as_str().unwrap_or_default()
}

impl Exercises {
    pub(super) fn new(shelf: &Shelf) -> Self {
        let mut all: Vec<Json> = serde_json::from_str(EXERCISES).expect("the exercises are JSON");
        all.retain(|exercise| {
            let marker = marker(id(exercise));
            shelf.chapters.iter().any(|(_, text)| text.contains(&marker))
        });
        for exercise in &mut all {
            let Some(name) = exercise["story"].as_str() else { continue };
            let own = STORIES.iter().find(|(known, _)| *known == name).map(|(_, text)| *text);
            let text =
                own.or_else(|| library::find(name).map(|story| story.text)).expect("a story of the course");
            exercise["story"] = text.into();
        }
        Self { all }
    }

    pub(super) fn count(&self) -> usize {
        self.all.len()
    }

    /// The ids of the exercises that a text names.
    pub(super) fn within(&self, text: &str) -> Vec<&str> {
        self.all.iter().map(id).filter(|id| text.contains(&marker(id))).collect()
    }

    /// What stands in the place of a marker: `<!-- exercise 1.1 -->`.
    pub(super) fn shown(&self, comment: &str) -> Option<String> {
        let exercise = self.all.iter().find(|exercise| comment.trim() == marker(id(exercise)))?;
        let (id, ask) = (id(exercise), escaped(exercise["ask"].as_str().unwrap_or_default()));
        let note = exercise["note"]
            .as_str()
            .map(|note| format!("<p class=\"note\">{}</p>", escaped(note)))
            .unwrap_or_default();
        Some(format!(
            "<section class=\"exercise\" id=\"exercise-{id}\" aria-labelledby=\"ask-{id}\"><h3 id=\"ask-{id}\">{ask}</h3>{note}\
             <p class=\"needs\">This exercise requires JavaScript.</p>{}</section>\n",
            data(exercise)
        ))
    }

    /// The page that judges the answers of a link.
    pub(super) fn answers(&self) -> Rendered {
        let mut body = String::from(
            "<div class=\"judged\" data-answers><h1>Answers</h1><p>This page requires JavaScript.</p>",
        );
        writeln!(body, "{}</div>", data(&Json::Array(self.all.clone()))).expect("a string takes everything");
        Rendered::new("Answers".to_owned(), body)
    }
}

fn marker(id: &str) -> String {
    format!("<!-- exercise {id} -->")
}

/// JSON that can stand within a page.
fn data(json: &Json) -> String {
    format!("<script type=\"application/json\">{}</script>", json.to_string().replace('<', "\\u003c"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_exercise_stands_in_the_chapter_that_its_number_names() {
        let all: Vec<Json> = serde_json::from_str(EXERCISES).expect("the exercises are JSON");
        for exercise in &all {
            let (chapter, _) = id(exercise).split_once('.').expect("a chapter and a place");
            let place: usize = chapter.parse().expect("a number");
            let (name, text) = super::super::CHAPTERS[place - 1];
            assert!(text.contains(&marker(id(exercise))), "{name} lacks exercise {}", id(exercise));
        }
        let named: usize =
            super::super::CHAPTERS.iter().map(|(_, text)| text.matches("<!-- exercise ").count()).sum();
        assert_eq!(named, all.len(), "a chapter names an exercise that is not there");
    }

    #[test]
    fn no_text_ends_the_script_that_it_stands_in() {
        assert_eq!(
            data(&Json::from("</script>")),
            "<script type=\"application/json\">\"\\u003c/script>\"</script>"
        );
    }
}
