//! Converts a page of `docs/` to HTML whose links work on the site.
//!
//! ```text
//! [chapter 7](7-consensus.md#raft)   ─▶ <a href="7-consensus.html#raft">
//! [ABD](../catalogue.md#x "--variant abd") ─▶ <a href="../stories/x.html#abd">
//! ![A log](figures/log.svg)          ─▶ <img src="../course/figures/log.svg" alt="A log">
//! [the code](../../crates/sim)       ─▶ <a href="#repository-1">, a note at the end that gives the path
//! ```
//!
//! The repository shows terminal output where the site shows a figure, so HTML comments mark the text that
//! belongs in only one of them:
//!
//! ```text
//! <!-- terminal -->
//! The last row is the leader's log.       only in the repository
//! <!-- /terminal -->
//! <!-- site
//! Click a fault to disable it.            only on the site
//! -->
//! ```

use pulldown_cmark::{
    CodeBlockKind, Event, HeadingLevel, Options, Parser, Tag, TagEnd, TextMergeStream, html,
};

use super::diagrams::{self, DIAGRAMS};
use super::exercises::Exercises;
use super::layout::Content;
use super::{CHAPTERS, DOWNLOADS, Document, Error, OTHER_PAGES, Site, names, root_from, site_path};

/// The minimum number of sections for a course page to have a table of contents.
const MIN_SECTIONS: usize = 4;

/// Takes the language and text of a code block, and returns the HTML that replaces it, if any.
type ReplaceCode<'a> = &'a mut dyn FnMut(&str, &str) -> Result<Option<String>, Error>;

/// Renders the page at `path` below `docs/`.
pub(super) fn render(
    markdown: &str,
    path: &str,
    site: &Site,
    exercises: &Exercises,
    replace_code: ReplaceCode<'_>,
) -> Result<Content, Error> {
    let markdown = select_site_text(markdown);
    let parser = Parser::new_ext(&markdown, Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH);
    let mut parser =
        names::resolve(&TextMergeStream::new(parser).collect::<Vec<_>>(), path, site).into_iter();
    let (mut events, mut title, mut sections) = (Vec::new(), None, Vec::new());
    let mut notes = RepositoryNotes::default();
    // The event that closes the open link. Links cannot be nested.
    let mut link_end = None;
    while let Some(event) = parser.next() {
        let mut take_until =
            |end| parser.by_ref().take_while(|event| *event != Event::End(end)).collect::<Vec<_>>();
        match event {
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) => {
                let code = plain_text(&take_until(TagEnd::CodeBlock));
                let html = replace_code(&language, &code)?
                    .unwrap_or_else(|| format!("<pre><code>{}</code></pre>\n", escape(&code)));
                events.push(Event::Html(html.into()));
            }
            Event::Start(Tag::Heading { level, .. }) => {
                let inner = take_until(TagEnd::Heading(level));
                let text = plain_text(&inner);
                events.push(Event::Html(format!("<{level} id=\"{}\">", anchor(&text)).into()));
                events.extend(inner);
                events.push(Event::Html(format!("</{level}>\n").into()));
                if level == HeadingLevel::H2 {
                    sections.push(format!("<li><a href=\"#{}\">{}</a></li>", anchor(&text), escape(&text)));
                }
                title.get_or_insert(text);
            }
            Event::Start(Tag::Link { link_type, dest_url, title, id }) => {
                let label = parser.as_slice().iter().take_while(|event| **event != Event::End(TagEnd::Link));
                let label: Vec<_> = label.cloned().collect();
                if is_screenshot(&label, path) {
                    continue;
                }
                let target = link_target(&dest_url, path, site)
                    .or_else(|| Some(notes.add(repository_target(&dest_url, path)?, plain_text(&label))));
                if let Some(mut target) = target {
                    if let Some(variant) = title.strip_prefix("--variant ").filter(|_| !target.contains('#'))
                    {
                        target = format!("{target}#{variant}");
                    }
                    events.push(Event::Start(Tag::Link { link_type, dest_url: target.into(), title, id }));
                    link_end = Some(Event::End(TagEnd::Link));
                }
            }
            Event::End(TagEnd::Link) => events.extend(link_end.take()),
            Event::Start(Tag::Image { dest_url, .. }) => {
                let (description, root) =
                    (plain_text(&take_until(TagEnd::Image)), root_from(&site_path(path)));
                let html = find_diagram(&dest_url, path).map(|svg| diagrams::render(svg, &description, root));
                events.extend(html.map(|html| Event::InlineHtml(html.into())));
            }
            Event::End(TagEnd::Paragraph) if events.last() == Some(&Event::Start(Tag::Paragraph)) => {
                events.pop();
            }
            Event::Html(comment) if comment.starts_with("<!-- exercise ") => {
                events.extend(exercises.render(&comment).map(|html| Event::Html(html.into())));
            }
            other => events.push(other),
        }
    }
    let mut body = String::new();
    html::push_html(&mut body, events.into_iter());
    if sections.len() >= MIN_SECTIONS && path.starts_with("course/") {
        let after_first_paragraph = body.find("</p>\n").map_or(0, |start| start + "</p>\n".len());
        let contents = format!(
            "<nav class=\"contents\" aria-label=\"On this page\"><p>On this page</p><ol>{}</ol></nav>\n",
            sections.concat()
        );
        body.insert_str(after_first_paragraph, &contents);
    }
    Ok(Content { title: title.unwrap_or_default(), body: body + &notes.render() })
}

/// The path and label of each link target that is in the repository but not on the site.
#[derive(Default)]
struct RepositoryNotes(Vec<(String, String)>);

impl RepositoryNotes {
    /// Adds a note unless the path already has one, and returns the link to it.
    fn add(&mut self, path: String, label: String) -> String {
        let index = self.0.iter().position(|(other, _)| *other == path).unwrap_or(self.0.len());
        if index == self.0.len() {
            self.0.push((path, label));
        }
        format!("#repository-{}", index + 1)
    }

    fn render(&self) -> String {
        if self.0.is_empty() {
            return String::new();
        }
        let items = self.0.iter().zip(1..).map(|((path, label), number)| {
            let label =
                if path.contains(label.trim_matches('/')) { String::new() } else { format!(" ({label})") };
            format!("<li id=\"repository-{number}\"><code>{}</code>{}</li>", escape(path), escape(&label))
        });
        format!(
            "<section class=\"repository\"><h2>In the repository</h2>\
             <p>This page refers to these files in Anachron’s source code:</p><ul>{}</ul></section>\n",
            items.collect::<Vec<_>>().concat()
        )
    }
}

/// Returns the diagram that an image in the page `docs/{page}` refers to.
fn find_diagram(link: &str, page: &str) -> Option<Document> {
    let path = repository_path(link, page);
    DIAGRAMS.iter().copied().find(|(diagram, _)| path.strip_prefix("docs/") == Some(diagram))
}

/// Returns whether a link's label is an image other than a diagram. Such images are screenshots of what the site shows
/// interactively, and are omitted.
fn is_screenshot(label: &[Event<'_>], page: &str) -> bool {
    matches!(label, [Event::Start(Tag::Image { dest_url, .. }), ..] if find_diagram(dest_url, page).is_none())
}

/// Removes the text that is only for the repository, and uncomments the text that is only for the site.
fn select_site_text(markdown: &str) -> String {
    let mut out = String::with_capacity(markdown.len());
    let (mut in_terminal, mut in_site) = (false, false);
    for line in markdown.lines() {
        match line {
            "<!-- terminal -->" => in_terminal = true,
            "<!-- /terminal -->" => in_terminal = false,
            "<!-- site" => in_site = true,
            "-->" if in_site => in_site = false,
            _ if in_terminal => continue,
            // The site has its own links between chapters.
            _ if line.starts_with("Next: [") => {}
            line => out += line,
        }
        out.push('\n');
    }
    out
}

/// Concatenates the text of events, without markup.
pub(super) fn plain_text(events: &[Event<'_>]) -> String {
    let texts = events.iter().filter_map(|event| match event {
        Event::Text(text) | Event::Code(text) => Some(text.as_ref()),
        Event::SoftBreak => Some(" "),
        _ => None,
    });
    texts.collect()
}

/// Returns a heading's anchor as GitHub computes it: "Why do reads fail?" becomes `why-do-reads-fail`.
pub(super) fn anchor(heading: &str) -> String {
    heading.replace(|c: char| !c.is_alphanumeric() && !" -_".contains(c), "").to_lowercase().replace(' ', "-")
}

/// Resolves a relative link in the page `docs/{page}` to a path from the root of the repository.
fn repository_path(link: &str, page: &str) -> String {
    let mut components: Vec<&str> = std::iter::once("docs").chain(page.split('/')).collect();
    components.pop();
    for component in link.split('/').filter(|component| !matches!(*component, "" | ".")) {
        match component {
            ".." => drop(components.pop()),
            name => components.push(name),
        }
    }
    components.join("/")
}

/// Returns the repository path of a link target that is not on the site, or `None` for an omitted chapter.
fn repository_target(link: &str, page: &str) -> Option<String> {
    let path = repository_path(link.split('#').next().unwrap_or_default(), page);
    let is_chapter = CHAPTERS.iter().any(|(chapter, _)| path.strip_prefix("docs/") == Some(chapter));
    (!is_chapter).then_some(path)
}

/// Converts a link in the page `docs/{page}` to one on the site, or returns `None` if its target is not on
/// the site.
fn link_target(link: &str, page: &str, site: &Site) -> Option<String> {
    if ["https://", "http://", "mailto:", "#"].iter().any(|prefix| link.starts_with(prefix)) {
        return Some(link.to_owned());
    }
    let (path, fragment) = link.split_at(link.find('#').unwrap_or(link.len()));
    let (path, root) = (repository_path(path, page), root_from(&site_path(page)));
    let target = match path.strip_prefix("docs/") {
        Some("catalogue.md") => {
            return Some(format!("{root}stories/{}.html", fragment.strip_prefix('#').unwrap_or("index")));
        }
        Some(file) if site.chapters.iter().chain(OTHER_PAGES).any(|(path, _)| *path == file) => {
            site_path(file)
        }
        Some(file)
            if file.starts_with("stories/")
                || DOWNLOADS.iter().chain(DIAGRAMS).any(|(path, _)| *path == file) =>
        {
            file.to_owned()
        }
        _ if path == "scenarios" => "stories/index.html".to_owned(),
        _ if path == "scenarios/schema.json" => path,
        _ => return None,
    };
    Some(format!("{root}{target}{fragment}"))
}

/// Escapes text for an HTML element.
pub(super) fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    html::push_html(&mut out, std::iter::once(Event::Text(text.into())));
    out
}

/// Escapes text for an attribute value in double quotes.
pub(super) fn escape_attribute(text: &str) -> String {
    escape(text).replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn site() -> Site {
        let mut site = Site::new().expect("valid scenarios");
        site.retain_chapters(&[1, 2, 7]);
        site
    }

    fn rendered(markdown: &str, path: &str) -> Content {
        let site = site();
        render(markdown, path, &site, &Exercises::for_chapters(&site.chapters), &mut |_, _| Ok(None))
            .expect("rendering without figures cannot fail")
    }

    #[test]
    fn comments_select_the_text_for_the_site() {
        let text = "# One\n\n<!-- terminal -->\nThe row `log`.\n<!-- /terminal -->\n<!-- site\nThe *bar*.\n-->\n\nBoth.\n\nNext: [x](y.md).\n";
        let Content { body, .. } = rendered(text, "course/7-consensus.md");
        assert_eq!(body, "<h1 id=\"one\">One</h1>\n<p>The <em>bar</em>.</p>\n<p>Both.</p>\n");
    }

    #[test]
    fn a_link_to_an_omitted_chapter_becomes_text() {
        let text = "[one](1-linearizability.md), [five](5-why-clocks-are-not-enough.md)";
        let Content { body, .. } = rendered(text, "course/7-consensus.md");
        assert_eq!(body, "<p><a href=\"../course/1-linearizability.html\">one</a>, five</p>\n");
    }

    #[test]
    fn link_title_selects_a_variant() {
        let text = "[ABD](../catalogue.md#lamport-1-5-1 \"--variant abd\")";
        let Content { body, .. } = rendered(text, "course/7-consensus.md");
        assert!(body.contains("href=\"../stories/lamport-1-5-1.html#abd\""), "{body}");
    }

    #[test]
    fn dot_components_of_a_link_are_ignored() {
        let text = "[one](./1-linearizability.md), [five](../course/./5-why-clocks-are-not-enough.md)";
        let Content { body, .. } = rendered(text, "course/7-consensus.md");
        assert_eq!(body, "<p><a href=\"../course/1-linearizability.html\">one</a>, five</p>\n");
    }

    #[test]
    fn link_outside_the_site_leads_to_a_note_with_its_path() {
        let text = "See [finding bugs](../searches.md#limits), [twice](../searches.md).";
        let Content { body, .. } = rendered(text, "course/7-consensus.md");
        let (prose, notes) = body.split_once('\n').expect("two lines");
        assert_eq!(
            prose,
            "<p>See <a href=\"#repository-1\">finding bugs</a>, <a href=\"#repository-1\">twice</a>.</p>"
        );
        assert!(
            notes.contains(
                "<ul><li id=\"repository-1\"><code>docs/searches.md</code> (finding bugs)</li></ul>"
            )
        );
    }

    #[test]
    fn every_link_is_kept_on_the_full_site() {
        let site = Site::new().expect("valid scenarios");
        let exercises = Exercises::for_chapters(&[]);
        for (path, text) in CHAPTERS.iter().chain(OTHER_PAGES) {
            let page = render(text, path, &site, &exercises, &mut |_, _| Ok(None)).expect(path);
            let body = page.body.replace("</code>", "").replace("</em>", "").replace("</strong>", "");
            let text = select_site_text(text);
            let mut last_text = String::new();
            for event in Parser::new_ext(&text, Options::ENABLE_TABLES) {
                match event {
                    Event::Text(text) | Event::Code(text) => last_text = escape(&text),
                    Event::End(TagEnd::Link) => {
                        assert!(body.contains(&format!("{last_text}</a>")), "{path}: {last_text}");
                    }
                    _ => {}
                }
            }
        }
    }

    #[test]
    fn screenshots_are_omitted_with_their_link_and_paragraph() {
        let text = "![A report](../page.png)\n\n[![A report](../page.png)](glossary.md)\n\nText.";
        assert_eq!(rendered(text, "course/7-consensus.md").body, "<p>Text.</p>\n");
    }

    #[test]
    fn every_svg_image_in_a_chapter_is_shown() {
        for (path, text) in CHAPTERS {
            let images = select_site_text(text).matches(".svg)").count();
            assert_eq!(rendered(text, path).body.matches(".svg\"").count(), images, "{path}");
        }
    }

    #[test]
    fn links_are_converted_to_site_paths() {
        let site = site();
        let convert = |link: &str| link_target(link, "course/2-single-leader.md", &site);
        assert_eq!(convert("7-consensus.md#raft").as_deref(), Some("../course/7-consensus.html#raft"));
        assert_eq!(convert("README.md").as_deref(), Some("../course/index.html"));
        assert_eq!(convert("../scripts.md").as_deref(), Some("../writing-a-story.html"));
        assert_eq!(
            convert("../catalogue.md#lamport-1-5-1").as_deref(),
            Some("../stories/lamport-1-5-1.html")
        );
        assert_eq!(convert("../../scenarios/").as_deref(), Some("../stories/index.html"));
        assert_eq!(convert("../../crates/sim/src/lib.rs"), None);
        assert_eq!(convert("https://jepsen.io").as_deref(), Some("https://jepsen.io"));
    }

    #[test]
    fn headings_have_anchors_and_scenario_ids_become_links() {
        let text = "# What a time-out means\n\nSee `lamport-1-5-1` and `x < 1`.\n";
        let Content { title, body } = rendered(text, "models.md");
        assert_eq!(title, "What a time-out means");
        assert!(
            body.contains("<h1 id=\"what-a-time-out-means\">") && body.contains("stories/lamport-1-5-1.html")
        );
        assert!(body.contains("x &lt; 1"));
    }
}
