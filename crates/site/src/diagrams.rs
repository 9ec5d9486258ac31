//! The SVG diagrams in `docs/course/figures/`, which chapters include as Markdown images.

use super::Document;
use super::markdown::escape_attribute;

/// Every diagram, as listed by `build.rs`.
pub(super) const DIAGRAMS: &[Document] = include!(concat!(env!("OUT_DIR"), "/diagrams.rs"));

/// Renders a diagram. `root` is the relative link to the root of the site.
pub(super) fn render((path, svg): Document, description: &str, root: &str) -> String {
    // A diagram with no colours for dark mode needs a light background.
    let class = if svg.contains("prefers-color-scheme") { "diagram" } else { "diagram light-only" };
    // The size reserves space for the image, so that the text does not move when it loads.
    let size =
        view_box_size(svg).map(|(width, height)| format!(" width=\"{width:.0}\" height=\"{height:.0}\""));
    format!(
        "<span class=\"{class}\"><img src=\"{root}{}\" alt=\"{}\"{}></span>",
        escape_attribute(path),
        escape_attribute(description),
        size.unwrap_or_default()
    )
}

fn view_box_size(svg: &str) -> Option<(f64, f64)> {
    let (_, rest) = svg.split_once("viewBox=")?;
    let mut numbers = rest.split(['"', '\'']).nth(1)?.split([' ', ',']).filter(|number| !number.is_empty());
    Some((numbers.nth(2)?.parse().ok()?, numbers.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_has_a_size_and_an_escaped_description() {
        assert_eq!(
            render(("course/figures/a.svg", "<svg viewBox='0, 0, 640 200.2'/>"), "A \"log\"", "../"),
            "<span class=\"diagram light-only\">\
             <img src=\"../course/figures/a.svg\" alt=\"A &quot;log&quot;\" width=\"640\" height=\"200\"></span>"
        );
    }

    #[test]
    fn diagram_with_dark_colours_has_no_light_background() {
        let svg = "<svg><style>@media (prefers-color-scheme: dark) {}</style></svg>";
        assert_eq!(
            render(("a.svg", svg), "A", ""),
            "<span class=\"diagram\"><img src=\"a.svg\" alt=\"A\"></span>"
        );
    }
}
