//! Turns a page of `docs/` into HTML whose links work on the site.
//!
//! ```text
//! [chapter 7](7-consensus.md#raft)   ─▶ <a href="7-consensus.html#raft">
//! `lamport-1-5-1`                    ─▶ <a href="../stories/lamport-1-5-1.html"><code>…
//! [the code](../../crates/sim)       ─▶ the code (<code>crates/sim</code> in the repository)
//! ```
//!
//! The repository shows what a terminal prints, and the site a picture. Where a sentence has to name what is seen, each has its own:
//!
//! ```text
//! <!-- terminal -->
//! The last row is the leader's log.       only in the repository
//! <!-- /terminal -->
//! <!-- site
//! Press a fault to switch it off.         only on the site
//! -->
//! <!-- exercise 1.1 -->                   an exercise, on the site
//! ```

use pulldown_cmark::{CodeBlockKind, CowStr, Event, HeadingLevel, Options, Parser, Tag, TagEnd, html};

use super::exercises::Exercises;
use super::{CHAPTERS, DATA, Shelf, address};
use crate::exit::Failure;

/// A page without what stands around it on the site.
pub(super) struct Rendered {
    pub(super) title: String,
    pub(super) body: String,
}

impl Rendered {
    pub(super) fn new(title: String, body: String) -> Self {
        Self { title, body }
    }
}

/// With fewer headings a page needs no contents.
const FEWEST_HEADINGS: usize = 4;

/// What may stand in place of a block of code, by its language.
type Replace<'r> = &'r mut dyn FnMut(&str, &str) -> Result<Option<String>, Failure>;

/// The text as the site has it: without what speaks of a terminal's drawing, and with what speaks of the page's picture.
fn for_site(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    let (mut of_terminal, mut of_site) = (false, false);
    for line in text.lines() {
        match line {
            "<!-- terminal -->" => of_terminal = true,
            "<!-- /terminal -->" => of_terminal = false,
            "<!-- site" => of_site = true,
            "-->" if of_site => of_site = false,
            _ if of_terminal => continue,
            // The site has its own way from chapter to chapter.
            _ if line.starts_with("Next: [") => {}
            line => kept += line,
        }
        kept.push('\n');
    }
    kept
}

/// Renders a page; `name` is its place below `docs/`.
pub(super) fn render(
    text: &str,
    name: &str,
    shelf: &Shelf,
    exercises: &Exercises,
    replace: Replace<'_>,
) -> Result<Rendered, Failure> {
    let text = &for_site(text);
    let options = Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH;
    let mut events: Vec<Event<'_>> = Vec::new();
    let mut parser = Parser::new_ext(text, options);
    let mut title = String::new();
    // What closes each open link.
    let mut links: Vec<Option<Event<'_>>> = Vec::new();
    let mut contents: Vec<(String, String)> = Vec::new();
    while let Some(event) = parser.next() {
        match event {
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))) => {
                let mut code = String::new();
                for inner in
                    parser.by_ref().take_while(|inner| !matches!(inner, Event::End(TagEnd::CodeBlock)))
                {
                    if let Event::Text(part) = inner {
                        code += &part;
                    }
                }
                let plain = || format!("<pre><code>{}</code></pre>\n", escaped(&code));
                let shown = replace(&language, &code)?.unwrap_or_else(plain);
                events.push(Event::Html(shown.into()));
            }
            Event::Start(Tag::Heading { level, .. }) => {
                let inner: Vec<Event<'_>> = parser
                    .by_ref()
                    .take_while(|inner| !matches!(inner, Event::End(TagEnd::Heading(_))))
                    .collect();
                let said = words(&inner);
                events.push(Event::Html(format!("<{level} id=\"{}\">", anchor(&said)).into()));
                if level == HeadingLevel::H2 {
                    contents.push((anchor(&said), said.clone()));
                }
                events.extend(inner);
                events.push(Event::Html(format!("</{level}>\n").into()));
                if title.is_empty() {
                    title = said;
                }
            }
            Event::Start(Tag::Link { link_type, dest_url, title, id }) => {
                if let Some(target) = target(&dest_url, name, shelf) {
                    events.push(Event::Start(Tag::Link { link_type, dest_url: target.into(), title, id }));
                    links.push(Some(Event::End(TagEnd::Link)));
                } else {
                    links.push(repository_note(&dest_url, name).map(|note| Event::InlineHtml(note.into())));
                }
            }
            Event::End(TagEnd::Link) => events.extend(links.pop().flatten()),
            Event::Code(word) if links.is_empty() && shelf.has_story(&word) => {
                let top = if address(name).contains('/') { "../" } else { "" };
                events.push(Event::Html(
                    format!("<a href=\"{top}stories/{word}.html\"><code>{word}</code></a>").into(),
                ));
            }
            // Pictures of `docs/` show what the site has live.
            Event::Start(Tag::Image { .. }) => {
                parser
                    .by_ref()
                    .take_while(|inner| !matches!(inner, Event::End(TagEnd::Image)))
                    .for_each(drop);
            }
            Event::Html(comment) if comment.starts_with("<!-- exercise ") => {
                events.extend(exercises.shown(&comment).map(|exercise| Event::Html(exercise.into())));
            }
            other => events.push(other),
        }
    }
    let mut body = String::new();
    html::push_html(&mut body, events.into_iter());
    if contents.len() >= FEWEST_HEADINGS && name.starts_with("course/") {
        // Behind the words that say what the page is about.
        let place = body.find("</p>\n").map_or(0, |end| end + "</p>\n".len());
        body.insert_str(place, &listed(&contents));
    }
    Ok(Rendered { title, body })
}

/// The headings of a page, as links.
fn listed(contents: &[(String, String)]) -> String {
    let items =
        contents.iter().map(|(anchor, said)| format!("<li><a href=\"#{anchor}\">{}</a></li>", escaped(said)));
    format!(
        "<nav class=\"contents\" aria-label=\"On this page\"><p>On this page</p><ol>{}</ol></nav>\n",
        items.collect::<String>()
    )
}

fn words(events: &[Event<'_>]) -> String {
    let words = events.iter().filter_map(|event| match event {
        Event::Text(text) | Event::Code(text) => Some(text.as_ref()),
        _ => None,
    });
    words.collect()
}

/// The name that links give a heading: `What a time-out means` is `what-a-time-out-means`.
fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.flat_map(char::to_lowercase).map(|c| if c == ' ' { '-' } else { c }).collect()
}

/// Resolves a relative link in the page `docs/{name}` to a path from the root of the repository.
fn repository_path(path: &str, name: &str) -> String {
    let mut folders: Vec<&str> = std::iter::once("docs").chain(name.split('/')).collect();
    folders.pop();
    for part in path.split('/').filter(|part| !part.is_empty()) {
        match part {
            ".." => drop(folders.pop()),
            part => folders.push(part),
        }
    }
    folders.join("/")
}

/// Returns the HTML that says where to find the target of a link that the site lacks. An omitted chapter needs none.
fn repository_note(link: &str, name: &str) -> Option<String> {
    if link.contains(':') {
        return Some(format!(" (<code>{}</code>)", escaped(link)));
    }
    let path = repository_path(link.split('#').next().unwrap_or_default(), name);
    let is_chapter = CHAPTERS.iter().any(|(chapter, _)| path.strip_prefix("docs/") == Some(chapter));
    (!is_chapter).then(|| format!(" (<code>{}</code> in the repository)", escaped(&path)))
}

/// Where a link of a page leads on the site; `None` if the site does not have that.
fn target(link: &CowStr<'_>, name: &str, shelf: &Shelf) -> Option<String> {
    if link.starts_with("https://") || link.starts_with('#') {
        return Some(link.to_string());
    }
    let (path, place) =
        link.split_once('#').map_or((link.as_ref(), None), |(path, place)| (path, Some(place)));
    let found = repository_path(path, name);
    let top = if address(name).contains('/') { "../" } else { "" };
    let to = match found.strip_prefix("docs/") {
        Some("catalogue.md") => match place {
            Some(story) => return Some(format!("{top}stories/{story}.html")),
            None => "stories/index.html".to_owned(),
        },
        Some(page) if shelf.has_page(page) => address(page),
        Some(file) if DATA.iter().any(|(name, _)| *name == file) => file.to_owned(),
        Some(page) if page.starts_with("stories/") => page.to_owned(),
        _ if found == "scenarios" => "stories/index.html".to_owned(),
        _ if found == "scenarios/schema.json" => found,
        _ => return None,
    };
    Some(format!("{top}{to}{}", place.map(|place| format!("#{place}")).unwrap_or_default()))
}

/// Text that is only text wherever it stands.
pub(super) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    html::push_html(&mut out, std::iter::once(Event::Text(text.into())));
    out
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::args::SiteArgs;

    fn shelf() -> Shelf {
        let args = SiteArgs {
            folder: PathBuf::new(),
            stories: None,
            course: Some("1-2,7".parse().expect("chapters")),
        };
        Shelf::of(&args).expect("the catalogue")
    }

    fn rendered(text: &str, name: &str) -> Rendered {
        let shelf = shelf();
        render(text, name, &shelf, &Exercises::new(&shelf), &mut |_, _| Ok(None)).expect("plain text")
    }

    #[test]
    fn each_output_has_its_own_words() {
        let text = "# One\n\n<!-- terminal -->\nThe row `log`.\n<!-- /terminal -->\n<!-- site\nThe *bar*.\n-->\n\nBoth.\n\nNext: [x](y.md).\n";
        let Rendered { body, .. } = rendered(text, "course/7-consensus.md");
        assert_eq!(body, "<h1 id=\"one\">One</h1>\n<p>The <em>bar</em>.</p>\n<p>Both.</p>\n");
    }

    #[test]
    fn a_chapter_that_the_site_lacks_is_no_link() {
        let text = "[one](1-linearizability.md), [five](5-why-clocks-are-not-enough.md)";
        let Rendered { body, .. } = rendered(text, "course/7-consensus.md");
        assert_eq!(body, "<p><a href=\"../course/1-linearizability.html\">one</a>, five</p>\n");
    }

    #[test]
    fn a_page_that_the_site_lacks_is_named_by_its_path() {
        let Rendered { body, .. } =
            rendered("See [finding bugs](../guides/find-bugs.md#limits).", "course/7-consensus.md");
        assert_eq!(
            body,
            "<p>See finding bugs (<code>docs/guides/find-bugs.md</code> in the repository).</p>\n"
        );
    }

    #[test]
    fn links_lead_to_the_sites_own_pages_or_nowhere() {
        let shelf = shelf();
        let led = |link: &str| target(&link.into(), "course/2-single-leader.md", &shelf);
        assert_eq!(led("7-consensus.md#raft").as_deref(), Some("../course/7-consensus.html#raft"));
        assert_eq!(led("README.md").as_deref(), Some("../course/index.html"));
        assert_eq!(led("../guides/write-a-scenario.md").as_deref(), Some("../writing-a-story.html"));
        assert_eq!(led("../catalogue.md#lamport-1-5-1").as_deref(), Some("../stories/lamport-1-5-1.html"));
        assert_eq!(led("../../scenarios/").as_deref(), Some("../stories/index.html"));
        assert_eq!(led("../../crates/sim/src/lib.rs"), None);
        assert_eq!(led("https://jepsen.io").as_deref(), Some("https://jepsen.io"));
    }

    #[test]
    fn headings_can_be_linked_to_and_stories_are() {
        let text = "# What a time-out means\n\nSee `lamport-1-5-1` and `x < 1`.\n";
        let Rendered { title, body } = rendered(text, "reference/models.md");
        assert_eq!(title, "What a time-out means");
        assert!(
            body.contains("<h1 id=\"what-a-time-out-means\">") && body.contains("stories/lamport-1-5-1.html")
        );
        assert!(body.contains("x &lt; 1"));
    }
}
