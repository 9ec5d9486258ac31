//! Replaces the identifiers in a page's prose with what the site displays.
//!
//! | In the text | On the site |
//! |-|-|
//! | A scenario's ID | A link, which shows its title on course and scenario pages |
//! | A variant's name, in a paragraph about variants | On course and scenario pages, its title, as on its tab |
//! | A setting such as `gc_grace_seconds`, in a scenario's plain text | Inline code |

use anachron_loader::Source;
use pulldown_cmark::{Event, Tag, TagEnd};

use super::markdown::{escape, plain_text};
use super::{Site, root_from, site_path, title};

/// Rewrites the events of the page at `path` below `docs/`. Adjacent text events must have been merged.
pub(super) fn resolve<'a>(events: &[Event<'a>], path: &str, site: &Site) -> Vec<Event<'a>> {
    let is_scenario_page = path.starts_with("stories/");
    // The pages of the manual describe the command line, where the ID is what the user types.
    let shows_titles = is_scenario_page || path.starts_with("course/");
    let link = |source: &Source| {
        let id = &source.scenario.id;
        let text = if shows_titles {
            format!("<cite>{}</cite>", escape(title(source)))
        } else {
            format!("<code>{id}</code>")
        };
        let root = root_from(&site_path(path));
        Event::InlineHtml(format!("<a href=\"{root}stories/{id}.html\">{text}</a>").into())
    };
    let mut resolved = Vec::new();
    // The scenario that the page last ran or mentioned. A code block that runs no scenario clears it.
    let mut subject = None;
    // The number of enclosing elements (code blocks, links and images) whose content must not be rewritten.
    let mut verbatim_depth = 0;
    for (index, event) in events.iter().enumerate() {
        match event {
            Event::Start(Tag::CodeBlock(_)) => {
                verbatim_depth += 1;
                subject = events.get(index + 1).and_then(|code| scenario_run_by(code, site));
            }
            Event::Start(Tag::Link { .. } | Tag::Image { .. }) => verbatim_depth += 1,
            Event::End(TagEnd::CodeBlock | TagEnd::Link | TagEnd::Image) => verbatim_depth -= 1,
            Event::Code(name) if verbatim_depth == 0 => {
                if let Some(source) = site.scenario(name) {
                    subject = Some(source);
                    resolved.push(link(source));
                    continue;
                }
                if let Some(title) = variant_title(events, index, subject, site).filter(|_| shows_titles) {
                    resolved.push(Event::Text(format!("“{title}”").into()));
                    continue;
                }
            }
            Event::Text(text) if verbatim_depth == 0 && is_scenario_page => {
                // An ID without a hyphen may be an ordinary word.
                let link_to = |word: &str| site.scenario(word).filter(|_| word.contains('-')).map(link);
                resolved.extend(mark_up(text, &link_to));
                continue;
            }
            _ => {}
        }
        resolved.push(event.clone());
    }
    resolved
}

/// Returns the scenario that a console block runs, if its first command is `anachron run`.
fn scenario_run_by<'s>(code: &Event<'_>, site: &'s Site) -> Option<&'s Source> {
    let Event::Text(code) = code else { return None };
    site.scenario(code.strip_prefix("$ anachron run ")?.split_whitespace().next()?)
}

/// Returns the title of the variant that the code span at `index` names, if the word "variant" occurs earlier in its
/// paragraph or directly after the span. The variant is looked up in `subject`, unless "variant of" and a scenario ID
/// follow.
fn variant_title<'s>(
    events: &[Event<'_>],
    index: usize,
    subject: Option<&'s Source>,
    site: &'s Site,
) -> Option<&'s str> {
    let is_block =
        |event: &Event<'_>| matches!(event, Event::Start(Tag::Paragraph | Tag::Item | Tag::TableCell));
    let start = events[..index].iter().rposition(is_block)?;
    let (name, after) = (plain_text(&events[index..=index]), plain_text(events.get(index + 1..index + 2)?));
    if !plain_text(&events[start..index]).contains("variant") && !after.starts_with(" variant") {
        return None;
    }
    let source = if after.trim() == "variant of" {
        let id = events[index + 1..].iter().find(|event| matches!(event, Event::Code(_)))?;
        site.scenario(&plain_text(std::slice::from_ref(id)))
    } else {
        subject
    };
    let variant = source?.scenario.variant(&name)?;
    (!variant.title.is_empty()).then_some(variant.title.as_str())
}

/// Converts a scenario's plain text to events, with inline code for `snake_case` words and for text in backticks.
/// If `replace` returns an event for a word, that event is used instead.
pub(super) fn mark_up<'a>(text: &str, replace: &dyn Fn(&str) -> Option<Event<'a>>) -> Vec<Event<'a>> {
    let is_in_word = |c: char| c.is_alphanumeric() || c == '_' || c == '-';
    let (mut events, mut rest) = (Vec::new(), text);
    while let Some(first) = rest.chars().next() {
        let quoted = rest.strip_prefix('`').and_then(|rest| rest.split_once('`'));
        let word_length = rest.find(|c| !is_in_word(c)).unwrap_or(rest.len());
        let (word, after) = quoted.unwrap_or_else(|| rest.split_at(word_length.max(first.len_utf8())));
        let is_code = quoted.is_some() || word.trim_matches('_').contains('_');
        events.push(replace(word).unwrap_or_else(|| {
            if is_code { Event::Code(word.to_owned().into()) } else { Event::Text(word.to_owned().into()) }
        }));
        rest = after;
    }
    events
}

#[cfg(test)]
mod tests {
    use pulldown_cmark::{Parser, TextMergeStream, html};

    use super::*;

    const ID: &str = "lamport-1-5-1";

    fn render(markdown: &str, path: &str) -> String {
        let events: Vec<_> = TextMergeStream::new(Parser::new(markdown)).collect();
        let mut out = String::new();
        html::push_html(&mut out, resolve(&events, path, &Site::new().expect("valid scenarios")).into_iter());
        out
    }

    #[test]
    fn scenario_ids_become_titles_except_in_the_manual() {
        let source = Source::load(ID).expect(ID);
        let link = format!("<a href=\"../stories/{ID}.html\"><cite>{}</cite></a>", escape(title(&source)));
        assert_eq!(render(&format!("See `{ID}`."), "course/a.md"), format!("<p>See {link}.</p>\n"));
        assert_eq!(render(&format!("See {ID}."), "stories/story.md"), format!("<p>See {link}.</p>\n"));
        assert!(render(&format!("`{ID}`"), "models.md").contains(&format!("<code>{ID}</code></a>")));
    }

    #[test]
    fn variant_names_become_titles_only_if_the_scenario_is_known() {
        let source = Source::load(ID).expect(ID);
        let title = format!("“{}”", escape(&source.scenario.variant("abd").expect("a variant").title));
        let has_title = |markdown: &str| render(markdown, "course/a.md").contains(&title);
        assert!(has_title(&format!("```console\n$ anachron run {ID}\n```\n\nTry the variant `abd`.")));
        assert!(has_title(&format!("Try the `abd` variant of `{ID}`.")));
        assert!(!has_title(&format!("See `{ID}`. The strategy `abd` has two phases.")));
        assert!(!has_title(&format!("`{ID}`\n\n```console\n$ anachron sweep x\n```\n\nThe variant `abd`.")));
    }

    #[test]
    fn settings_in_plain_text_become_code() {
        assert_eq!(
            render(r"Set gc\_grace\_seconds or \`sticky\` → one \` stays.", "stories/story.md"),
            "<p>Set <code>gc_grace_seconds</code> or <code>sticky</code> → one ` stays.</p>\n"
        );
    }
}
