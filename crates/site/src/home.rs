//! The home page, and the links between chapters.

use std::sync::atomic::AtomicBool;

use anachron_loader::Source;
use anachron_report::number::count;

use super::catalogue::Catalogue;
use super::exercises::Exercises;
use super::figures::scenario_figure;
use super::layout::Content;
use super::markdown::escape;
use super::{Document, Error, Site, site_path};

/// The scenario on the home page.
const EXAMPLE: &str = embedded!("docs/course/exercises/first.json");

/// The heading and the description of the product.
const HERO: &str = "<h1>See how distributed databases fail</h1>\
    <p class=\"intro\">Anachron is a deterministic simulator and linearizability checker. It runs a cluster through crashes \
    and partitions, and shows you the moment a client gets a wrong answer.</p>";

/// The question that interrupts the example before its anomalous read.
const QUESTION: &str = "<div class=\"ask\" data-answer=\"5\" data-reveal=\"C reads 5: the acknowledged write is lost.\" hidden>\
    <p role=\"status\">The write of 10 was acknowledged. What will C read?</p>\
    <button type=\"button\" value=\"10\">10</button><button type=\"button\" value=\"5\">5</button>\
    <a href=\"stories/lost-acked-write-on-failover.html\" hidden>See why, and how to fix it</a></div>";

/// The ID in `presets.ts`, the title and a suggestion for each healthy cluster that the home page offers.
const CLUSTERS: [(&str, &str, &str); 4] = [
    ("asynchronous", "Single leader", "Fail over at the worst moment."),
    ("lamport", "Lamport clocks", "Make time run backwards for a reader."),
    ("version-vectors", "Version vectors", "Write on both sides of a partition."),
    ("raft", "Raft", "Crash the leader and watch the election."),
];

/// The course introduction, whose table gives each chapter's learning goal.
const INTRODUCTION: &str = embedded!("docs/course/README.md");

pub(super) fn home_page(
    site: &Site,
    catalogue: &Catalogue<'_>,
    exercises: &Exercises,
    interrupted: &AtomicBool,
) -> Result<Content, Error> {
    // `data-stage` shows the run as an animation instead of a timeline.
    let example = scenario_figure(&Source::parse(EXAMPLE)?, None, interrupted)?.replacen(
        "<div class=\"run\"",
        "<div class=\"run\" data-stage",
        1,
    );
    let (start, start_label) = match site.chapters.first() {
        Some((path, _)) => (site_path(path), "Start the course"),
        None => ("stories/index.html".to_owned(), "Browse the scenarios"),
    };
    let mut course: String = site.chapters.iter().map(|&chapter| chapter_item(chapter, exercises)).collect();
    if !course.is_empty() {
        course = format!(
            "<h2 id=\"course\">Learn it one failure at a time</h2>\n<p class=\"intro\">A course for programmers who are new to \
             distributed systems. Every run can be replayed and edited in your browser.</p>\n<ol class=\"path\">\n{course}</ol>\n"
        );
    }
    let body = format!(
        "<div class=\"hero\"><div class=\"pitch\">{HERO}<p class=\"actions\">\
         <button type=\"button\" class=\"button primary\" data-play>Play a failover</button>\
         <a class=\"button\" href=\"{start}\">{start_label}</a>\
         <button type=\"button\" class=\"button\" data-preset=\"asynchronous\">Open the playground</button></p></div>\n\
         <section class=\"demo\" aria-label=\"Example: a failover\">{example}{QUESTION}</section></div>\n{}{course}\
         <h2 id=\"stories\">Replay a failure</h2>\n<p class=\"intro\">The scenarios range from textbook anomalies to production \
         outages. Move a request or disable a fault, and see whether the verdict changes.</p>\n{}\
         <p class=\"actions\"><a class=\"button\" href=\"stories/index.html\">Search all {} scenarios</a></p>\n\
         <div class=\"columns\"><section><h2 id=\"teachers\">For instructors</h2>\n\
         <p>You can link to any run, or embed it in your own pages and slides. Students submit their answers \
         as links, which you can grade on the <a href=\"answers.html\">answers page</a>. The <a href=\"teaching.html\">teaching guide</a> has a lecture plan \
         and a lab, and explains how to add your own scenarios.</p></section>\n\
         <section><h2 id=\"home\">Run it locally</h2>\n<p>Every scenario also runs from the command line, where you can write your own, \
         or test your own implementation. You can <a href=\"script.html\">run a script</a> or <a href=\"check.html\">check a recorded history</a> without installing anything. To get started, see the <a href=\"course/index.html\">course introduction</a>.</p></section></div>\n",
        playground_section(site, exercises),
        catalogue.featured(),
        site.scenarios().count(),
    );
    Ok(Content { title: "See how distributed databases fail".to_owned(), body })
}

/// Renders the ways into the playground: a few healthy clusters, and the chapters' challenges.
fn playground_section(site: &Site, exercises: &Exercises) -> String {
    let clusters = CLUSTERS.map(|(preset, title, suggestion)| {
        format!(
            "<li><button type=\"button\" data-preset=\"{preset}\"><b>{title}</b> {suggestion}</button></li>\n"
        )
    });
    let challenges = site.chapters.iter().flat_map(|(path, text)| {
        exercises.challenges_in(text).map(|(id, question)| {
            let goal = escape(question.trim_start_matches("Challenge: "));
            format!("<li><a href=\"{}#exercise-{id}&amp;play\">{goal}</a></li>", site_path(path))
        })
    });
    let mut challenges = challenges.collect::<Vec<_>>().concat();
    if !challenges.is_empty() {
        challenges = format!("<ul class=\"challenges\" aria-label=\"Challenges\">{challenges}</ul>\n");
    }
    format!(
        "<h2 id=\"playground\">Break a cluster by hand</h2>\n<p class=\"intro\">Send requests, crash nodes, cut links and drop \
         messages. The checker tells you the moment a client gets a wrong answer.</p>\n<ul class=\"clusters\">\n{}</ul>\n{challenges}",
        clusters.concat()
    )
}

fn chapter_item((path, text): Document, exercises: &Exercises) -> String {
    let (number, title) = heading(text).split_once(". ").unwrap_or(("", heading(text)));
    let ids = exercises.ids_in(text);
    format!(
        "<li><span class=\"place\" aria-hidden=\"true\">{number}</span><a href=\"{}\">{}</a><p>{}</p>\
         <p class=\"side\">{} min · <span data-exercises=\"{}\">{}</span></p></li>\n",
        site_path(path),
        escape(title),
        escape(learning_goal(path)),
        estimate_minutes(text, ids.len()),
        ids.join(" "),
        count(ids.len() as u64, "exercise")
    )
}

fn heading(markdown: &str) -> &str {
    markdown.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default()
}

/// Returns a chapter's learning goal: the last cell of its row in the introduction's table.
fn learning_goal(path: &str) -> &'static str {
    let link = format!("]({})", path.trim_start_matches("course/"));
    let row = INTRODUCTION.lines().find(|line| line.starts_with("| ") && line.contains(&link));
    row.and_then(|row| row.trim_end_matches(" |").rsplit(" | ").next()).unwrap_or_default()
}

/// Estimates a chapter's duration to the nearest five minutes: 180 words per minute, 2 minutes per console block and 3 per
/// exercise.
fn estimate_minutes(chapter: &str, exercises: usize) -> usize {
    let words: usize = chapter.split("```").step_by(2).map(|prose| prose.split_whitespace().count()).sum();
    let console_blocks =
        chapter.split("```").skip(1).step_by(2).filter(|code| code.starts_with("console")).count();
    (words / 180 + 2 * console_blocks + 3 * exercises + 2) / 5 * 5
}

/// Renders the links to the previous and next chapters.
pub(super) fn chapter_links(site: &Site, index: usize) -> String {
    let link = |index: Option<usize>, before: &str, after: &str| match index
        .and_then(|index| site.chapters.get(index))
    {
        Some((path, text)) => {
            format!("<a href=\"../{}\">{before}{}{after}</a>", site_path(path), escape(heading(text)))
        }
        None => "<span></span>".to_owned(),
    };
    let (previous, next) = (link(index.checked_sub(1), "← ", ""), link(Some(index + 1), "", " →"));
    format!("<nav class=\"onward\" aria-label=\"Chapters\">{previous}{next}</nav>\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_chapter_has_a_learning_goal_and_a_plausible_duration() {
        for (path, text) in crate::CHAPTERS {
            assert!(learning_goal(path).ends_with('.'), "{path}: {}", learning_goal(path));
            assert!(
                (10..=90).contains(&estimate_minutes(text, 3)),
                "{path}: {} minutes",
                estimate_minutes(text, 3)
            );
        }
    }
}
