//! The HTML around the content of each page: its head, navigation and landmarks.

use anachron_page::{ENGINE_SCRIPT_BYTES, LOGO};

use super::markdown::escape;
use super::root_from;

/// A page without its layout.
pub(super) struct Content {
    pub title: String,
    pub body: String,
}

/// The type of a page.
pub(super) enum Kind {
    /// A chapter, with the links to its neighbours.
    Chapter(String),
    Scenario,
    Index,
    /// A run without navigation, for embedding.
    Frame,
    Plain,
}

const NAVIGATION: [(&str, &str); 5] = [
    ("course/index.html", "Course"),
    ("stories/index.html", "Scenarios"),
    ("script.html", "Script"),
    ("check.html", "Check"),
    ("course/glossary.html", "Glossary"),
];

/// Renders the page at `path`. `exercise_count` is the number of exercises on the entire site.
pub(super) fn page(path: &str, kind: Kind, content: &Content, exercise_count: usize) -> String {
    let (root, title, body) = (root_from(path), escape(&content.title), &content.body);
    let head = format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; \
         style-src 'self'; connect-src 'self'; worker-src blob:; font-src data:; img-src 'self' data:; base-uri 'none'; \
         form-action 'none'\">\n\
         <meta name=\"top\" content=\"{root}\">\n<meta name=\"engine\" content=\"{root}engine.js\" data-bytes=\"{ENGINE_SCRIPT_BYTES}\">\n\
         <link rel=\"icon\" href=\"data:,\">\n<title>{title} · Anachron</title>\n\
         <link rel=\"stylesheet\" href=\"{root}site.css\">\n<script src=\"{root}site.js\" defer></script>\n"
    );
    let (class, footer) = match kind {
        Kind::Frame => {
            let description_link = path.replace("frames/", "../stories/");
            return format!(
                "{head}<main class=\"text frame\">\n<h1 class=\"unseen\">{title}</h1>\n{body}<p class=\"share\">\
                 <a href=\"{description_link}\" target=\"_blank\" rel=\"noopener\">About this scenario</a></p>\n</main>\n</html>\n"
            );
        }
        Kind::Chapter(links) => {
            ("chapter", format!("<div data-report=\"{root}answers.html\"></div>\n{links}"))
        }
        Kind::Scenario => ("story", String::new()),
        Kind::Index => ("front", String::new()),
        Kind::Plain => ("", String::new()),
    };
    let links = NAVIGATION.map(|(target, label)| {
        let current = if target == path { " aria-current=\"page\"" } else { "" };
        format!("<a href=\"{root}{target}\"{current}>{label}</a>")
    });
    let exercises_link = (exercise_count > 0).then(|| {
        format!(
            "<a href=\"{root}answers.html\" data-solved=\"{exercise_count}\">{exercise_count} exercises</a>"
        )
    });
    format!(
        "{head}<a class=\"skip\" href=\"#main\">Skip to content</a>\n<header><a class=\"brand\" href=\"{root}index.html\">{LOGO}Anachron</a>\
         <nav aria-label=\"Site\">{}</nav>{}</header>\n\
         <main id=\"main\" class=\"text {class}\">\n{body}{footer}</main>\n</html>\n",
        links.concat(),
        exercises_link.unwrap_or_default()
    )
}
