//! Finds the labels of a plot in its SVG, to test that each is whole, inside the image and clear of the others.

use super::figures::{attribute, content, numbers};

/// The widths of the printable ASCII characters in DejaVu Sans, the widest font of the style sheet, in hundredths of its size.
const ADVANCES: [u8; 95] = [
    32, 40, 46, 84, 64, 95, 78, 27, 39, 39, 50, 84, 32, 36, 32, 34, 64, 64, 64, 64, 64, 64, 64, 64, 64, 64,
    34, 34, 84, 84, 84, 53, 100, 68, 69, 70, 77, 63, 58, 77, 75, 29, 29, 66, 56, 86, 75, 79, 60, 79, 69, 63,
    61, 73, 68, 99, 69, 61, 69, 39, 34, 39, 84, 50, 50, 61, 63, 55, 63, 62, 35, 63, 63, 28, 28, 58, 28, 97,
    63, 61, 63, 63, 41, 52, 39, 63, 59, 82, 59, 59, 52, 64, 34, 64, 84,
];

/// A line of text, and the ranges of x and y that it covers.
#[derive(Debug)]
struct Label<'a> {
    text: &'a str,
    extent: [(f64, f64); 2],
}

impl<'a> Label<'a> {
    /// Reads a `text` element in a group whose origin is at a point.
    fn new(element: &'a str, origin: [f64; 2]) -> Self {
        // Bold letters are about an eighth wider.
        let (size, weight) = match attribute(element, "class").split(' ').nth(1) {
            Some("title") => (17.0, 1.125),
            Some("head") => (13.0, 1.125),
            Some("small") => (10.5, 1.0),
            _ => (11.5, 1.0),
        };
        let text = content(element);
        let advances =
            text.chars().map(|character| ADVANCES.get(character as usize - 32).copied().unwrap_or(64));
        let width = advances.map(f64::from).sum::<f64>() / 100.0 * size * weight;
        let before = match attribute(element, "text-anchor") {
            "start" => 0.0,
            "middle" => width / 2.0,
            _ => width,
        };

        let along = (-before, width - before);
        let across = (-0.76 * size, 0.22 * size);
        let (position, extent) = match numbers(attribute(element, "transform"))[..] {
            [x, y, _] => ([x, y], [across, along]),
            _ => (["x", "y"].map(|name| numbers(attribute(element, name))[0]), [along, across]),
        };
        let extent = [0, 1].map(|axis| {
            let offset = origin[axis] + position[axis];
            (offset + extent[axis].0, offset + extent[axis].1)
        });
        Self { text, extent }
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.extent.iter().zip(other.extent).all(|(own, other)| own.0 < other.1 && other.0 < own.1)
    }
}

fn labels(svg: &str) -> Vec<Label<'_>> {
    let mut origins = vec![[0.0, 0.0]];
    let mut labels = Vec::new();
    for element in svg.lines().map(str::trim_start) {
        let [x, y] = *origins.last().expect("the groups are balanced");
        if element.starts_with("<g ") {
            let shift = numbers(attribute(element, "transform"));
            origins.push(if shift.is_empty() { [x, y] } else { [x + shift[0], y + shift[1]] });
        } else if element.starts_with("</g>") {
            origins.pop();
        } else if element.starts_with("<text ") {
            labels.push(Label::new(element, [x, y]));
        }
    }
    labels
}

/// Describes a label that leaves the image, overlaps another or has been shortened, or one of `expected` that is missing.
pub(super) fn find_defect(svg: &str, expected: &[&str]) -> Option<String> {
    let size = numbers(attribute(svg, "viewBox"));
    let labels = labels(svg);
    for (index, label) in labels.iter().enumerate() {
        let is_inside =
            label.extent.iter().zip(&size[2..]).all(|((low, high), end)| *low >= 0.0 && high <= end);
        if !is_inside || label.text.contains('…') {
            return Some(format!("{label:?} is cut"));
        }
        if let Some(other) = labels[..index].iter().find(|other| other.overlaps(label)) {
            return Some(format!("{label:?} overlaps {other:?}"));
        }
    }

    // A label may take several lines.
    let all = labels.iter().map(|label| label.text).collect::<String>().replace(' ', "");
    let missing = expected.iter().find(|text| !all.contains(&text.replace(' ', "")))?;
    Some(format!("`{missing}` is missing"))
}

#[test]
fn defects_are_found() {
    for (x, text, is_sound) in [
        (60, "second", true),
        (20, "second", false),
        (90, "second", false),
        (60, "se…nd", false),
        (60, "other", false),
    ] {
        let svg = format!(
            "<svg viewBox=\"0 0 110 20\">\n<text x=\"1\" y=\"12\" text-anchor=\"start\">first</text>\n\
             <text x=\"{x}\" y=\"12\" text-anchor=\"start\">{text}</text>"
        );
        assert_eq!(find_defect(&svg, &["first", "second"]).is_none(), is_sound, "{svg}");
    }
}
