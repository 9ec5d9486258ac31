//! The scenario catalogue: one card per scenario, grouped by theme.

use std::sync::atomic::AtomicBool;

use anachron_loader::{Source, built_in_sources};
use anachron_report::number::count;
use anachron_sweep::grouping::group;
use pulldown_cmark::html;

use super::layout::Content;
use super::markdown::{escape, escape_attribute};
use super::thumbnail::thumbnail;
use super::{Error, Site, names, title, with_run};

/// The themes of the built-in scenarios in display order, each with a description.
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
    ("Transactions", "Transactions that are each correct on their own interfere when they run concurrently."),
];

/// The search field, which stays hidden unless the script runs.
const SEARCH: &str = "<div class=\"find\" role=\"search\" hidden>\
    <input type=\"search\" data-filter placeholder=\"Search: raft, redis, clock, lock…\" aria-label=\"Search scenarios\">\
    <span role=\"status\"></span></div>";

/// The cards of a site's scenarios by theme, with the custom scenarios first.
pub(super) struct Catalogue<'a> {
    themes: Vec<(&'a str, Vec<Card<'a>>)>,
    /// The built-in scenarios that have no page, and therefore no card.
    others: Vec<Source>,
}

struct Card<'a> {
    source: &'a Source,
    is_custom: bool,
    thumbnail: String,
}

impl<'a> Catalogue<'a> {
    /// Runs the first variant of every scenario to draw its thumbnail.
    pub(super) fn new(site: &'a Site, interrupted: &AtomicBool) -> Result<Self, Error> {
        let mut cards = Vec::new();
        for (index, source) in site.scenarios().enumerate() {
            let is_custom = index < site.custom.len();
            let default_theme = if is_custom { "Scenarios for this class" } else { "Other scenarios" };
            let thumbnail =
                with_run(source, None, interrupted, |report| Ok(thumbnail(&report.report_input())))?;
            let theme = source.scenario.theme.as_deref().unwrap_or(default_theme);
            cards.push((theme, Card { source, is_custom, thumbnail }));
        }
        anachron_sorted::by_key(&mut cards[site.custom.len()..], |(theme, _)| theme_index(theme));

        let mut others = built_in_sources()?;
        others.retain(|source| site.scenario(&source.scenario.id).is_none());
        Ok(Self { themes: group(cards), others })
    }

    /// Renders the page that lists every scenario.
    pub(super) fn index_page(&self) -> Content {
        let (mut links, mut sections) = (Vec::new(), Vec::new());
        for (index, (theme, cards)) in self.themes.iter().enumerate() {
            let (id, name, colour) = (format!("theme-{}", index + 1), escape(theme), theme_index(theme));
            links.push(format!("<li><a href=\"#{id}\" data-colour=\"{colour}\">{name}</a></li>"));
            let description = THEMES.get(colour).map(|(_, text)| format!("<p class=\"dim\">{text}</p>"));
            sections.push(format!(
                "<section class=\"theme\"><h2 id=\"{id}\">{name}</h2>{}<ul class=\"gallery\">\n{}</ul></section>\n",
                description.unwrap_or_default(),
                cards.iter().map(|card| card.render(theme, "")).collect::<String>()
            ));
        }
        let command = |other: &Source| {
            format!("<li><code>anachron run {}</code>: {}</li>\n", other.scenario.id, escape(title(other)))
        };
        let others: String = self.others.iter().map(command).collect();
        let total: usize = self.themes.iter().map(|(_, cards)| cards.len()).sum();
        let body = format!(
            "<h1>{}</h1>\n<p class=\"intro\">Each scenario shows a failure and how to fix it, with a simulation that you can edit. \
             In the thumbnails, time runs from left to right. The <b class=\"got\">orange</b> operation is the one that goes wrong, \
             and the <b class=\"want\">blue</b> one is what it should have seen.</p>\n{SEARCH}\n\
             <nav class=\"theme-links\" aria-label=\"Themes\"><ul>{}</ul></nav>\n{}\
             <details><summary>Further built-in scenarios</summary><ul>\n{others}</ul></details>\n",
            count(total as u64, "failure scenario"),
            links.concat(),
            sections.concat()
        );
        Content { title: "Scenarios".to_owned(), body }
    }

    /// Renders the cards for the home page: every custom scenario, and the first scenario of each theme.
    pub(super) fn featured(&self) -> String {
        let cards = self.themes.iter().flat_map(|(theme, cards)| {
            let featured = cards.iter().enumerate().filter(|(index, card)| *index == 0 || card.is_custom);
            featured.map(|(_, card)| card.render(theme, "stories/"))
        });
        format!("<ul class=\"gallery\">\n{}</ul>\n", cards.collect::<String>())
    }
}

/// Returns a theme's index in [`THEMES`], which also selects its colour. Other themes come last.
fn theme_index(theme: &str) -> usize {
    THEMES.iter().position(|(name, _)| *name == theme).unwrap_or(THEMES.len())
}

impl Card<'_> {
    /// Renders the card, with hidden keywords for the search. Its link is prefixed with `directory`.
    fn render(&self, theme: &str, directory: &str) -> String {
        let scenario = &self.source.scenario;
        let lesson = scenario.lesson.as_deref().unwrap_or(&scenario.setup);
        let clause = lesson.split("; ").next().unwrap_or_default().trim_end_matches('.');
        let mut summary = String::new();
        if !clause.is_empty() {
            html::push_html(&mut summary, names::mark_up(&format!("{clause}."), &|_| None).into_iter());
        }
        let mut keywords = vec![scenario.id.as_str(), scenario.model.name(), theme];
        keywords.extend(scenario.fix.as_deref());
        for variant in &scenario.variants {
            keywords.extend([variant.name.as_str(), variant.title.as_str()]);
            keywords.extend(variant.expect.anomaly.as_deref());
        }
        keywords.extend(scenario.in_practice.iter().map(|incident| incident.system.as_str()));
        format!(
            "<li data-colour=\"{}\" data-words=\"{}\">{}<a href=\"{directory}{}.html\">{}</a><p>{summary}</p></li>\n",
            theme_index(theme),
            escape_attribute(&keywords.join(" ")),
            self.thumbnail,
            scenario.id,
            escape(title(self.source))
        )
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn themes_match_the_catalogue() {
        let site = Site::new().expect("valid scenarios");
        let used: BTreeSet<&str> =
            site.scenarios().map(|source| source.scenario.theme.as_deref().unwrap_or_default()).collect();
        assert_eq!(used, THEMES.map(|(theme, _)| theme).into());
    }
}
