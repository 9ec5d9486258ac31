//! The record shapes of public test harnesses.

#[test]
fn public_harnesses_need_at_most_ten_lines() {
    let entries = super::check_table(include_str!("harnesses.txt"));
    assert!(entries.len() >= 20);
    for language in ["(Go)", "(Rust)", "(Java)", "(Python)"] {
        assert!(entries.iter().filter(|(title, _)| title.contains(language)).count() >= 3, "{language}");
    }
    for (title, mapping) in entries {
        assert!(mapping.lines().count() <= 10, "{title}");
    }
}
