//! A built-in strategy that is compiled in another crate and registered under another name gives the same text.

/// The source of the built-in strategies, which can use only the public API here.
#[path = "../../../../strategies/src/built_in/mod.rs"]
mod copies;

use std::sync::atomic::AtomicBool;

use anachron::runs::{Runner, Severity};
use anachron::scenarios::{Change, Flags, Source};
use anachron::strategy::{Configure, Mode, OptionDoc, StrategyEntry, built_in_strategies};
use anachron::studies::strategy_table;
use anachron::sweeps::{Options, Sweep, text};
use anachron_report::Style;
use anachron_strategies as strategy;
use anachron_strategies::OptionType;
use anachron_strategies::mode::Cluster;

use crate::harness::{TestDir, cases, runs_all_cases};

static NEVER: AtomicBool = AtomicBool::new(false);

/// Changes the first letter, so that lines still wrap at the same words.
fn other_name(name: &str) -> &'static str {
    format!("q{}", &name[1..]).leak()
}

/// Copies an entry under other names. It shares only its replica with the original, and has no help texts.
fn copy_of(original: &StrategyEntry) -> StrategyEntry {
    let entry = copies::ENTRIES.iter().find(|entry| entry.name == original.name).unwrap();
    let modes = entry.modes.iter().map(|mode| Mode { name: other_name(mode.name), ..*mode });
    let options = entry.options.iter().map(|option| OptionDoc { values: "", meaning: "", ..*option });
    StrategyEntry {
        name: other_name(entry.name),
        modes: modes.collect::<Vec<_>>().leak(),
        options: options.collect::<Vec<_>>().leak(),
        configure: Configure::Function(|options| {
            let is_original = |entry: &&StrategyEntry| entry.name[1..] == options.entry().name[1..];
            copies::ENTRIES.iter().find(is_original).unwrap().configure.call(options)
        }),
        ..*entry
    }
}

/// Asserts that `render` gives the same text for each strategy and its copy, and returns the texts.
fn assert_same_text(render: impl Fn(&StrategyEntry, &'static [StrategyEntry]) -> String) -> Vec<String> {
    let mut texts = Vec::new();
    for entry in built_in_strategies() {
        let copy = copy_of(entry);
        let table = &*strategy_table(&[copy]).unwrap().leak();
        let original = render(entry, table);
        let names = entry.modes.iter().map(|mode| mode.name).chain([entry.name]);
        let renamed = names.fold(render(&copy, table), |text, name| text.replace(other_name(name), name));
        assert_eq!(original, renamed, "{}", entry.name);
        texts.push(original);
    }
    texts
}

fn from_flags(name: &str, table: &'static [StrategyEntry]) -> Source {
    let mut flags = Flags::default();
    flags.strategies = vec![name.to_owned()];
    flags.to_source(table).unwrap()
}

fn runner(source: &Source) -> Runner<'_> {
    Runner::new(source, source.variant(None).unwrap()).unwrap()
}

/// Returns a source with the strategy's last mode, which is usually weak, and its first bug.
fn faulty(entry: &StrategyEntry, table: &'static [StrategyEntry]) -> Source {
    let bugs = Vec::from_iter(entry.injectable_bugs().first().map(|bug| bug.name.to_owned()));
    from_flags(entry.modes.last().unwrap().name, table).with_changes(&[], &bugs).unwrap()
}

#[test]
fn a_script_is_the_same() {
    let dir = TestDir::new();
    let texts = assert_same_text(|entry, table| {
        let (nodes, [first, second]) = match entry.modes[0].cluster {
            Cluster::Alike => ("n1 n2 n3", ["n1", "n2"]),
            Cluster::Locks => ("l1 l2 l3 resource w1 w2", ["w1", "w2"]),
        };
        let steps =
            format!("A writes x=1 at {first}\nB reads x at {second}\ncrash {first}\nB reads x at {second}\n");
        dir.write("s.steps", format!("strategy {}\nnodes {nodes}\n{steps}", entry.name));
        let source = Source::load_with(dir.path().join("s.steps"), table).unwrap();
        runner(&source).run(&NEVER).unwrap().to_string()
    });
    assert!(texts.iter().any(|text| text.contains("does not promise")));
}

#[test]
fn a_chaos_sweep_is_the_same() {
    let mut options = Options::default();
    options.chaos = true;
    options.seeds = Some(0..if runs_all_cases() { 100 } else { 6 });
    let texts = assert_same_text(|entry, table| {
        // The last value of a choice is often one that no mode has.
        let choices = entry.options.iter().filter_map(|option| match entry.option_type(option.name)? {
            OptionType::Choice(names) => {
                Some(Change::new(&format!("strategy.options.{}", option.name), names.last()?))
            }
            _ => None,
        });
        let plain = from_flags(entry.name, table);
        let mut changed = choices.filter_map(|choice| plain.with_changes(&[choice], &[]).ok());
        let is_valid = |source: &Source| source.experiment(&source.scenario.variants[0]).is_ok();
        let source = changed.find(is_valid).unwrap_or_else(|| plain.clone());
        let results = Sweep::new(&source, &options).unwrap().run().unwrap();

        let style = Style::default();
        let account = results.account(false);
        let sections = [
            text::verdict(&results, &account, style),
            text::exercised(&results, style),
            account.all_remarks(),
        ];
        sections.concat()
    });
    assert!(texts.iter().all(|text| !text.is_empty()));
}

#[test]
fn the_help_text_of_a_choice_lists_the_values_that_it_accepts() {
    for entry in built_in_strategies() {
        for option in entry.options {
            let documented: Vec<&str> = option.values.split('"').skip(1).step_by(2).collect();
            let option_type = entry.option_type(option.name).expect(option.name);
            assert_eq!(option_type.words(), documented, "{} of {}", option.name, entry.name);
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn a_run_is_the_same() {
        let seeds = if runs_all_cases() { 10 } else { 1 };
        let texts = assert_same_text(|entry, table| {
            let sources = [from_flags(entry.name, table), faulty(entry, table)];
            let runs =
                sources.iter().flat_map(|source| (0..seeds).map(move |seed| runner(source).seed(seed)));
            runs.map(|runner| runner.run(&NEVER).unwrap().to_string()).collect()
        });
        assert!(texts.iter().any(|text| text.contains("NOT LINEARIZABLE")));
        assert!(texts.iter().any(|text| text.contains("has no effect")));
    }

    #[test]
    fn a_shrunk_scenario_is_the_same() {
        let max_runs = cases(20, 3_000);
        let texts = assert_same_text(|entry, table| {
            let source = faulty(entry, table);
            let fails =
                |&seed: &u64| runner(&source).seed(seed).run(&NEVER).unwrap().status() == Severity::Violation;
            let Some(seed) = (0..4).find(fails) else { return String::new() };
            let shrunk = runner(&source).seed(seed).shrink(Some(max_runs), &NEVER, &|_| ()).unwrap();
            shrunk.scenario.to_json().unwrap()
        });
        assert!(texts.iter().filter(|text| !text.is_empty()).count() >= 6);
    }
}
