//! Embeds the exercises of `docs/course/exercises/` as JSON, which the WebAssembly module grades in the browser.
//!
//! A chapter includes an exercise with a marker such as `<!-- exercise 1.1 -->`.

use anachron_loader::built_in;
use serde_json::Value as Json;

use super::Document;
use super::layout::Content;
use super::markdown::escape;

const EXERCISES: &str = embedded!("docs/course/exercises/exercises.json");
/// The exercises that are solved in the playground.
const CHALLENGES: &str = embedded!("docs/course/exercises/challenges.json");

/// The scenarios that only exercises use.
const SCENARIOS: &[(&str, &str)] = &[
    ("followers", embedded!("docs/course/exercises/followers.json")),
    ("quorum", embedded!("docs/course/exercises/quorum.json")),
    ("siblings", embedded!("docs/course/exercises/siblings.json")),
    ("majority", embedded!("docs/course/exercises/majority.json")),
];

/// The exercises of a site.
pub(super) struct Exercises(Vec<Json>);

impl Exercises {
    /// Loads the exercises that these chapters include, and replaces each scenario ID with the scenario's text.
    pub(super) fn for_chapters(chapters: &[Document]) -> Self {
        let mut exercises = all_exercises();
        exercises.retain(|exercise| chapters.iter().any(|(_, text)| text.contains(&marker(exercise))));
        for exercise in &mut exercises {
            let Some(id) = exercise["scenario"].as_str() else { continue };
            let local = SCENARIOS.iter().find(|(name, _)| *name == id).map(|(_, text)| *text);
            exercise["scenario"] =
                local.or_else(|| Some(built_in(id)?.text)).expect("the scenario exists").into();
        }
        Self(exercises)
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// Returns the IDs of the exercises that a chapter includes.
    pub(super) fn ids_in(&self, chapter: &str) -> Vec<&str> {
        self.0.iter().filter(|exercise| chapter.contains(&marker(exercise))).map(id).collect()
    }

    /// Returns the ID and question of each challenge that a chapter includes.
    pub(super) fn challenges_in(&self, chapter: &str) -> impl Iterator<Item = (&str, &str)> {
        let challenges = self.0.iter().filter(|exercise| exercise["kind"] == "challenge");
        challenges
            .filter(move |challenge| chapter.contains(&marker(challenge)))
            .map(|challenge| (id(challenge), challenge["ask"].as_str().unwrap_or_default()))
    }

    /// Returns the HTML that replaces an exercise's marker, or `None` if `comment` is not such a marker.
    pub(super) fn render(&self, comment: &str) -> Option<String> {
        let exercise = self.0.iter().find(|exercise| comment.trim() == marker(exercise))?;
        let (id, question) = (id(exercise), escape(exercise["ask"].as_str().unwrap_or_default()));
        let note = exercise["note"]
            .as_str()
            .map(|note| format!("<p class=\"note\">{}</p>", escape(note)))
            .unwrap_or_default();
        Some(format!(
            "<section class=\"exercise\" id=\"exercise-{id}\" aria-labelledby=\"ask-{id}\">\
             <p class=\"number\">Exercise {id}</p><h3 id=\"ask-{id}\">{question}</h3>{note}\
             <p class=\"needs\">This exercise requires JavaScript.</p>{}</section>\n",
            json_script(exercise)
        ))
    }

    /// Returns the page that grades the answers encoded in its URL.
    pub(super) fn answers_page(&self) -> Content {
        let script = json_script(&Json::Array(self.0.clone()));
        let body = format!(
            "<div class=\"judged\" data-answers><h1>Answers</h1><p>This page requires JavaScript.</p>{script}</div>\n"
        );
        Content { title: "Answers".to_owned(), body }
    }
}

/// Returns the exercises and challenges of the entire course, by chapter.
fn all_exercises() -> Vec<Json> {
    let parse = |text| serde_json::from_str::<Vec<Json>>(text).expect("the exercises are JSON");
    let mut exercises = [EXERCISES, CHALLENGES].map(parse).concat();
    anachron_sorted::by(&mut exercises, |a, b| id(a).cmp(id(b)));
    exercises
}

fn id(exercise: &Json) -> &str {
    exercise["id"].as_str().unwrap_or_default()
}

fn marker(exercise: &Json) -> String {
    format!("<!-- exercise {} -->", id(exercise))
}

fn json_script(json: &Json) -> String {
    format!("<script type=\"application/json\">{}</script>", json.to_string().replace('<', "\\u003c"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CHAPTERS;

    #[test]
    fn exercises_and_markers_correspond() {
        let exercises = all_exercises();
        for exercise in &exercises {
            let (chapter, _) = id(exercise).split_once('.').expect("CHAPTER.NUMBER");
            let (path, text) = CHAPTERS[chapter.parse::<usize>().expect("a number") - 1];
            assert!(text.contains(&marker(exercise)), "{path} lacks exercise {}", id(exercise));
        }
        let markers: usize = CHAPTERS.iter().map(|(_, text)| text.matches("<!-- exercise ").count()).sum();
        assert_eq!(markers, exercises.len(), "a chapter includes an unknown exercise");
    }

    #[test]
    fn embedded_json_cannot_close_its_script() {
        assert_eq!(
            json_script(&Json::from("</script>")),
            "<script type=\"application/json\">\"\\u003c/script>\"</script>"
        );
    }
}
