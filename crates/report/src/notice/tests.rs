use super::*;
use crate::Style;

const LEVELS: [Level; 4] =
    [Level::Note, Level::Warning, Level::Failure(Failure::Undecided), Level::Failure(Failure::Violation)];

fn account(notices: Vec<Notice>) -> Account {
    let subjects = vec![Subject::new("raft", "9 runs", notices), Subject::new("abd", "9 runs", [])];
    Account::new("failover", "18 runs", subjects)
}

#[test]
fn every_renderer_shows_a_notice_of_each_level_with_an_unknown_code() {
    for (level, is_general) in LEVELS.into_iter().flat_map(|level| [(level, true), (level, false)]) {
        let notice = Notice::new(level, "never-seen", "the moon is full").with_hint("wait a week");
        let mut account = account(Vec::new());
        if is_general { &mut account.notices } else { &mut account.subjects[0].notices }.push(notice);

        let outputs = [
            ("terminal", account.remarks(&[Shown::Always]).concat()),
            ("JSON", account.to_json(None).to_string()),
            ("JSON of the subject", account.to_json(Some(0)).to_string()),
            ("JUnit", account.junit("anachron")),
            ("annotations", account.annotations().iter().map(|(_, notice)| notice.in_full()).collect()),
            ("Markdown", account.markdown()),
            ("text of a page", account.all_remarks()),
        ];
        for (name, text) in outputs {
            assert!(
                text.contains("the moon is full") && text.contains("wait a week"),
                "{name}, {level:?}: {text}"
            );
        }
        assert_eq!(account.to_json(None)[0]["code"], "never-seen");
        assert_eq!(account.to_json(Some(1)) != json!([]), is_general);
    }
}

#[test]
fn the_headline_the_exit_code_and_ci_agree_on_each_level() {
    let expected = [
        (None, "✓ 18 runs", "note: text</system-out>"),
        (None, "✓ 18 runs, with 1 warning", "warning: text</system-out>"),
        (Some(Failure::Undecided), "? 18 runs", "<error"),
        (Some(Failure::Violation), "✗ 18 runs", "<failure"),
    ];
    for (level, (failure, headline, element)) in LEVELS.into_iter().zip(expected) {
        let account = account(vec![Notice::new(level, "never-seen", "text")]);
        assert_eq!(account.failure(), failure);
        assert_eq!(account.headline(Style::default()), headline);
        assert_eq!(account.junit("anachron").matches(element).count(), 1, "{level:?}");
        assert_eq!(account.qualify("✓ FINE\n", Style::default()).starts_with('✓'), failure.is_none());
    }
}

#[test]
fn strict_rejects_warnings_in_every_output_and_accepts_notes() {
    let strict = |notice| Account { strict: Some(Failure::Empty), ..account(vec![notice]) };
    assert_eq!(strict(Notice::note("never-seen", "text")).failure(), None);

    let account = strict(Notice::warning("never-seen", "text"));
    assert_eq!(account.failure(), Some(Failure::Empty));
    assert_eq!(account.headline(Style::default()), "? 18 runs, with 1 warning, which `--strict` rejects");
    assert_eq!(
        account.qualify("✓ FINE\n", Style::default()),
        "? REJECTED BY `--strict`\n✓ FINE, with 1 warning\n"
    );
    assert_eq!(account.failure_at(account.annotations()[0].1.level), Some(Failure::Empty));
    assert_eq!(account.junit("anachron").matches("<error").count(), 1);
}

#[test]
fn a_remark_names_its_subjects_unless_all_have_it() {
    let mut account = account(vec![Notice::note("a", "first"), Notice::note("b", "second")]);
    account.subjects[1].notices.push(Notice::note("b", "second"));
    assert_eq!(account.remarks(&[Shown::Always]), ["note: raft: first", "note: second"]);
}
