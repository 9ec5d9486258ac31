//! What stands around the text of each page: its head, the way to other pages, and landmarks.

use std::fmt::Write as _;

use super::markdown::{Rendered, escaped};

/// A page's place on the site.
pub(super) struct Place<'p> {
    pub(super) at: &'p str,
    /// `chapter`, `story`, `front`, `frame`, or nothing.
    pub(super) kind: &'p str,
    /// How many exercises the site has.
    pub(super) exercises: usize,
}

const LINKS: [(&str, &str); 4] = [
    ("index.html", "Home"),
    ("course/index.html", "Course"),
    ("stories/index.html", "Scenarios"),
    ("course/glossary.html", "Glossary"),
];

/// A whole page; `after` stands behind its text.
pub(super) fn page(place: &Place<'_>, rendered: &Rendered, after: &str) -> Vec<u8> {
    let Place { at, kind, exercises } = place;
    let top = if at.contains('/') { "../" } else { "" };
    let title = escaped(&rendered.title);
    let mut out = format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; \
         style-src 'self'; worker-src blob:; font-src data:; img-src data:; base-uri 'none'; \
         form-action 'none'\">\n\
         <meta name=\"top\" content=\"{top}\">\n<meta name=\"engine\" content=\"{top}engine.js\">\n\
         <link rel=\"icon\" href=\"data:,\">\n<title>{title} · Anachron</title>\n\
         <link rel=\"stylesheet\" href=\"{top}site.css\">\n<script src=\"{top}site.js\" defer></script>\n"
    );
    if *kind == "frame" {
        let story = at.replace("frames/", "../stories/");
        writeln!(
            out,
            "<main class=\"text frame\">\n<h1 class=\"unseen\">{title}</h1>\n{}\
             <p class=\"share\"><a href=\"{story}\" target=\"_blank\" rel=\"noopener\">About this scenario</a></p>\n</main>\n</html>",
            rendered.body
        )
        .expect("a string takes everything");
        return out.into_bytes();
    }
    out += "<a class=\"skip\" href=\"#main\">Skip to content</a>\n<header><b>Anachron</b><nav aria-label=\"Site\">";
    for (link, name) in LINKS {
        let here = if link == *at { " aria-current=\"page\"" } else { "" };
        write!(out, "<a href=\"{top}{link}\"{here}>{name}</a>").expect("a string takes everything");
    }
    out += "</nav>";
    if *exercises > 0 {
        write!(out, "<a href=\"{top}answers.html\" data-solved=\"{exercises}\">{exercises} exercises</a>")
            .expect("a string takes everything");
    }
    writeln!(out, "</header>\n<main id=\"main\" class=\"text {kind}\">").expect("a string takes everything");
    out += &rendered.body;
    if *kind == "chapter" {
        writeln!(out, "<div data-report=\"{top}answers.html\"></div>").expect("a string takes everything");
    }
    writeln!(out, "{after}</main>\n</html>").expect("a string takes everything");
    out.into_bytes()
}
