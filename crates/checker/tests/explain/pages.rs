//! Tests the titles, sections and line widths of the pages that `anachron explain KIND` prints.

use std::collections::BTreeSet;

use anachron_checker::explain::AnomalyKind;

#[test]
fn names_are_unique_and_round_trip() {
    let names: BTreeSet<&str> = AnomalyKind::ALL.iter().map(|kind| kind.name()).collect();
    assert_eq!(names.len(), AnomalyKind::ALL.len());
    for kind in AnomalyKind::ALL {
        assert_eq!(AnomalyKind::from_name(kind.name()), Some(kind));
        assert!(kind.name().chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{kind}");
    }
    assert_eq!(AnomalyKind::from_name("no-such-thing"), None);
}

#[test]
fn pages_have_all_sections_and_fit_80_columns() {
    for kind in AnomalyKind::ALL {
        let page = kind.page();
        assert!(page.starts_with(&format!("# {}", kind.title())), "{kind}: wrong title");
        for heading in
            ["## Example", "## Why it is a violation", "## Common causes", "## Fixes", "## References"]
        {
            assert!(page.contains(heading), "{kind}: {heading} is missing");
        }
        for line in page.lines() {
            assert!(line.chars().count() <= 80, "{kind}: too wide: {line}");
            assert!(!line.ends_with(' '), "{kind}: trailing space: {line}");
        }
        assert!(page.ends_with('\n') && !page.ends_with("\n\n"), "{kind}: must end with one newline");
    }
}
