//! The first page: a run that asks a question, the chapters as a path, the stories by theme.

use std::fmt::Write as _;

use super::exercises::Exercises;
use super::markdown::{Rendered, escaped};
use super::runs::figure;
use super::{Shelf, address, scenario_title};
use crate::exit::Failure;
use crate::source::{self, Source};

/// The groups of stories, in the order in which the first page has them, each with a sentence.
const THEMES: [(&str, &str); 9] = [
    ("Failover and lost writes", "An acknowledged write disappears when the leader changes."),
    ("Replication lag and stale reads", "A replica serves a value that has already been overwritten."),
    ("Concurrent writes", "Without a common order, one write is lost or both versions are kept."),
    ("The limits of quorums", "Quorum reads and writes alone do not guarantee linearizability."),
    ("Locks and leases", "Two clients each believe that they hold the lock."),
    (
        "Leader election and availability",
        "Elections, terms, and when a new leader can safely serve requests.",
    ),
    ("Causality violations", "A client observes an effect before its cause."),
    ("Retries and duplicates", "A retried request needs an ID, or it may be applied twice."),
    ("Transactions", "Transactions that are each correct in isolation interfere when they run concurrently."),
];

/// The run of the first page: it stands at the moment when the "ok" has been said and one server has the 10.
const FIRST: &str = include_str!("../../../../../docs/course/exercises/first.json");
const MOMENT: &str = "<div class=\"run\" data-stage data-moment=\"4\"";

/// What one can do after each chapter, as the course's contents say it.
const CONTENTS: &str = include_str!("../../../../../docs/course/README.md");

pub(super) fn first(shelf: &Shelf, exercises: &Exercises) -> Result<Rendered, Failure> {
    let run = figure(&source::built_in(FIRST.to_owned())?, None)?.replacen("<div class=\"run\"", MOMENT, 1);
    let then =
        shelf.chapters.first().map_or_else(|| "stories/index.html".to_owned(), |(name, _)| address(name));
    let mut out = format!(
        "<p class=\"lead\">Learn how replicated databases go wrong, with simulations that you can pause, break and fix.</p>\n\
         <section aria-label=\"Interactive example\" data-answer=\"5\" data-next=\"Is that allowed?\">\n\
         <div class=\"ask\"><h1>The write of 10 was acknowledged. What will C read?</h1>\
         <div class=\"guesses\"><button type=\"button\" value=\"10\">10</button><button type=\"button\" value=\"5\">5</button>\
         <a href=\"{then}\" hidden>Find out</a></div></div>\n{run}</section>\n"
    );
    if !shelf.chapters.is_empty() {
        out += &path(shelf, exercises);
    }
    let count = shelf.stories.len();
    write!(
        out,
        "<div class=\"find\"><h2 id=\"stories\">{count} failure scenarios</h2>{FILTER}</div>\n{}",
        themes(shelf, "stories/")
    )
    .expect("a string takes everything");
    out += "<h2 id=\"teachers\">For instructors</h2>\n<p>You can link to any run, or embed it in your own pages and slides. Students submit their answers \
            as links, which you can grade on the <a href=\"answers.html\">answers page</a>. The <a href=\"teaching.html\">teaching guide</a> has a lecture plan \
            and a lab, and explains how to add your own scenarios.</p>\n\
            <h2 id=\"home\">Run it locally</h2>\n<p>Every scenario also runs from the command line, where you can write your own. To get started, see the \
            <a href=\"course/index.html\">course introduction</a>.</p>\n";
    Ok(Rendered::new("Linearizable storage".to_owned(), out))
}

const FILTER: &str = "<input type=\"search\" data-filter placeholder=\"raft, redis, clock, lock…\" aria-label=\"Filter scenarios\">";

/// The chapters, each with what one can do afterwards, how long it takes, and its exercises.
fn path(shelf: &Shelf, exercises: &Exercises) -> String {
    let mut out = String::from(
        "<h2 id=\"course\">The course</h2>\n<p class=\"dim\">For programmers who are new to distributed systems. Read the chapters in order.</p>\n<ol class=\"path\">\n",
    );
    for (name, text) in &shelf.chapters {
        let title = title(text);
        let (number, title) = title.split_once(". ").unwrap_or(("", title));
        let ids = exercises.within(text);
        let many = if ids.len() == 1 { "1 exercise".to_owned() } else { format!("{} exercises", ids.len()) };
        writeln!(
            out,
            "<li><span class=\"place\" aria-hidden=\"true\">{number}</span><div><a href=\"{}\">{}</a><p>{}</p></div>\
             <span class=\"side\">{} min</span><span class=\"side\" data-exercises=\"{}\">{many}</span></li>",
            address(name),
            escaped(title),
            escaped(afterwards(name)),
            minutes(text, ids.len()),
            ids.join(" ")
        )
        .expect("a string takes everything");
    }
    out + "</ol>\n"
}

/// The heading of a page.
fn title(text: &str) -> &str {
    text.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default()
}

/// `| 1. [What linearizability is](1-linearizability.md) | Say of any list … |`
fn afterwards(chapter: &str) -> &'static str {
    let file = chapter.trim_start_matches("course/");
    let row = CONTENTS.lines().find(|line| line.starts_with("| ") && line.contains(&format!("]({file})")));
    row.and_then(|row| row.trim_end_matches(" |").rsplit(" | ").next()).unwrap_or_default()
}

/// How long a chapter takes, to the nearest five minutes: reading at 180 words a minute, 2 for each run, 3 for each exercise.
fn minutes(text: &str, exercises: usize) -> usize {
    let blocks: Vec<&str> = text.split("```").collect();
    let words: usize = blocks.iter().step_by(2).map(|text| text.split_whitespace().count()).sum();
    let runs = blocks.iter().skip(1).step_by(2).filter(|block| block.starts_with("console")).count();
    let all = words / 180 + 2 * runs + 3 * exercises;
    (all + 2) / 5 * 5
}

/// The way from a chapter to those beside it.
pub(super) fn onward(shelf: &Shelf, number: usize) -> String {
    let link = |place: Option<usize>, before: &str, after: &str| {
        let chapter = place.and_then(|place| shelf.chapters.get(place));
        chapter.map_or_else(
            || "<span></span>".to_owned(),
            |(name, text)| {
                format!("<a href=\"../{}\">{before}{}{after}</a>", address(name), escaped(title(text)))
            },
        )
    };
    let (before, next) = (link(number.checked_sub(1), "← ", ""), link(Some(number + 1), "", " →"));
    format!("<nav class=\"onward\" aria-label=\"Chapters\">{before}{next}</nav>\n")
}

/// The page of all stories.
pub(super) fn stories(shelf: &Shelf) -> Rendered {
    let body = format!(
        "<h1>{} scenarios</h1>\n<p>Each scenario shows a failure and how to fix it, with a simulation that you can edit.</p>\n<p class=\"find\">{FILTER}</p>\n{}",
        shelf.stories.len(),
        themes(shelf, "")
    );
    Rendered::new("Scenarios".to_owned(), body)
}

/// The stories in their groups: those of the reader's own folder first.
fn themes(shelf: &Shelf, folder: &str) -> String {
    const OTHERS: &str = "Other scenarios";
    let (own, catalogue) = shelf.stories.split_at(shelf.own);
    let theme =
        |story: &Source, without: &str| story.scenario.theme.clone().unwrap_or_else(|| without.to_owned());
    let mut groups: Vec<(String, Vec<&Source>)> = Vec::new();
    let mut add = |theme: String, story| match groups.iter_mut().find(|(known, _)| *known == theme) {
        Some((_, stories)) => stories.push(story),
        None => groups.push((theme, vec![story])),
    };
    for story in own {
        add(theme(story, "Scenarios for this class"), story);
    }
    for (known, _) in THEMES {
        catalogue
            .iter()
            .filter(|story| theme(story, OTHERS) == known)
            .for_each(|story| add(known.to_owned(), story));
    }
    for story in catalogue {
        let theme = theme(story, OTHERS);
        if THEMES.iter().all(|(known, _)| *known != theme) {
            add(theme, story);
        }
    }
    let mut out = String::from("<div class=\"themes\">\n");
    for (theme, stories) in groups {
        let said = THEMES.iter().find(|(known, _)| *known == theme).map_or("", |(_, said)| said);
        write!(out, "<section class=\"theme\"><h3>{} <span>{}</span></h3>", escaped(&theme), stories.len())
            .expect("a string takes everything");
        if !said.is_empty() {
            write!(out, "<p class=\"dim small\">{}</p>", escaped(said)).expect("a string takes everything");
        }
        out += "<ul>\n";
        for story in stories {
            out += &entry(story, folder);
        }
        out += "</ul></section>\n";
    }
    out + "</div>\n<p class=\"none\" hidden>No scenarios match this filter.</p>\n"
}

/// A story, with the words that the filter knows beside those that are seen.
fn entry(story: &Source, folder: &str) -> String {
    let scenario = &story.scenario;
    let lesson = scenario.lesson.as_deref().unwrap_or(&scenario.story);
    let said = lesson.split("; ").next().unwrap_or_default().trim_end_matches('.');
    let summary = if said.is_empty() { String::new() } else { format!("<span>{}.</span>", escaped(said)) };
    let mut words = vec![scenario.id.as_str(), scenario.model.name()];
    words.extend(scenario.cure.as_deref());
    words
        .extend(scenario.variants.iter().flat_map(|variant| [variant.name.as_str(), variant.title.as_str()]));
    words.extend(scenario.in_practice.iter().map(|met| met.system.as_str()));
    format!(
        "<li data-words=\"{}\"><a href=\"{folder}{}.html\">{}</a>{summary}</li>\n",
        escaped(&words.join(" ")).replace('"', "&quot;"),
        scenario.id,
        escaped(scenario_title(story))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_story_has_one_of_the_themes_and_no_theme_is_empty() {
        let themes = THEMES.map(|(theme, _)| theme);
        let mut used = Vec::new();
        for story in crate::library::STORIES {
            let source = source::load(story.id.as_ref(), anachron_report::Style::default())
                .expect("a story of the catalogue");
            let theme = source.scenario.theme.unwrap_or_default();
            assert!(themes.contains(&theme.as_str()), "{}: {theme:?}", story.id);
            used.push(theme);
        }
        assert!(themes.iter().all(|theme| used.iter().any(|used| used == theme)));
    }

    #[test]
    fn each_chapter_says_what_one_can_do_after_it() {
        for (name, text) in super::super::CHAPTERS {
            assert!(afterwards(name).ends_with('.'), "{name}: {}", afterwards(name));
            assert!((10..=90).contains(&minutes(text, 3)), "{name}: {} minutes", minutes(text, 3));
        }
    }
}
