//! Draws a journey from a seed.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anachron::scenarios::CATALOGUE;
use anachron::strategy::{StrategyEntry, built_in_strategies};
use anachron_strategies::modes_in;

use super::options::{COMMANDS, SAMPLES, options_of};
use super::shell::PIPE;

/// What may follow a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    /// Runs the commands that the search has printed.
    PrintedCommands,
    /// Converts the sweep file to the other formats.
    Merge,
    Plot,
    Html,
    /// Opens one run of the sweep file.
    OpenRun,
    /// Shrinks and saves a failure.
    Shrink,
    /// Saves the scenario of the flags with `new`.
    Save,
    /// Deletes the search's inputs, and adds a seed to its file.
    Resume,
    /// Accepts every warning by its name.
    Strict,
    Python,
    /// Edits the scenario's file, and then resumes or merges the sweep file.
    Edit,
    /// Copies the sweep file to another directory, with another name, date and line ends.
    Move,
    /// Repeats the search and one of its runs with every output, and compares those.
    Outputs,
    /// Aims outputs at the user's files, and at an edited output.
    Collide,
}

/// The share of the journeys that take each step, in percent.
const STEP_PERCENT: [(Step, u64); 14] = [
    (Step::PrintedCommands, 60),
    (Step::Merge, 50),
    (Step::Plot, 10),
    (Step::Html, 5),
    (Step::Shrink, 30),
    (Step::Save, 30),
    (Step::Strict, 30),
    (Step::Python, 3),
    (Step::Resume, 20),
    (Step::OpenRun, 50),
    (Step::Edit, 60),
    (Step::Move, 30),
    (Step::Outputs, 50),
    (Step::Collide, 25),
];

/// The share of the searches that print JSON, and of those that use `--chaos` besides drawing it as an option.
const JSON_PERCENT: u64 = 70;
const CHAOS_PERCENT: u64 = 35;

/// The share of the searches that give a number of seeds instead of a range.
const COUNT_PERCENT: u64 = 20;

/// The options that describe the experiment. They are drawn more often, because most faults are where two of them meet.
const EXPERIMENT: &str = "chaos nodes clients operations keys model duration latency jitter loss clock-skew clock-drift faults \
                          inject-bug set vary benchmark";

/// The options that need a node program.
const PROGRAM_OPTIONS: &str = "lockstep clean-env env";

/// The options that a source refuses with any value. They are drawn rarely, so that most journeys get somewhere.
const METRIC_OPTIONS: &str = "metric define versus distribution";
const SCRIPTED_CLIENT_OPTIONS: &str = "clients operations keys model duration nodes benchmark";
const MODE_OPTIONS: &str = "nodes clients operations keys model duration latency jitter loss clock-skew clock-drift faults set vary \
                            variant benchmark";
const UNSUITABLE_PERCENT: u64 = 10;

static DEFINED: LazyLock<BTreeMap<&str, Vec<String>>> =
    LazyLock::new(|| COMMANDS.into_iter().map(|command| (command, options_of(command))).collect());

/// SplitMix64.
#[derive(Clone)]
pub(super) struct Random(u64);

impl Random {
    pub(super) fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(super) fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % limit
    }

    pub(super) fn percent(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    pub(super) fn choose<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[usize::try_from(self.below(items.len() as u64)).unwrap()]
    }
}

/// The start of a search's command, and what its options may refer to.
struct Source {
    command: &'static str,
    arguments: String,
    variant: String,
    bugs: Vec<&'static str>,
    /// The options that this kind of source refuses.
    unsuitable: String,
}

impl Source {
    fn new(arguments: String, variant: &str, strategy: Option<&StrategyEntry>) -> Self {
        let bugs = strategy.iter().flat_map(|entry| entry.injectable_bugs()).map(|bug| bug.name).collect();
        let unsuitable = format!("{PROGRAM_OPTIONS} all generator");
        Self { command: "sweep", arguments, variant: variant.to_owned(), bugs, unsuitable }
    }

    fn refusing(self, options: &str) -> Self {
        Self { unsuitable: format!("{} {options}", self.unsuitable), ..self }
    }

    fn draw(random: &mut Random) -> Self {
        let modes: Vec<_> = modes_in(built_in_strategies()).collect();
        let &(entry, mode) = random.choose(&modes);
        let find = |name: &str| built_in_strategies().iter().find(|entry| entry.name == name);
        match random.below(200) {
            0..70 => {
                let name = *random.choose(&[mode.name, entry.name]);
                Self::new(format!("--strategy {name} --operations 6"), name, Some(entry))
            }
            70..85 => {
                let names =
                    *random.choose(&["lamport,raft", "version-vectors,single-leader", "abd,multi-leader"]);
                Self::new(
                    format!("--strategy {names} --operations 6"),
                    names.split(',').next().unwrap(),
                    None,
                )
            }
            85..115 => {
                let source = Self::new(mode.name.to_owned(), mode.name, Some(entry));
                Self {
                    command: "campaign",
                    unsuitable: format!("{PROGRAM_OPTIONS} all {MODE_OPTIONS}"),
                    ..source
                }
            }
            115..150 => {
                let built_in = random.choose(CATALOGUE);
                let scenario = built_in.scenario().unwrap();
                let variant = random.choose(&scenario.variants);
                let arguments = format!("{} --variant {}", built_in.id, variant.name);
                Self::new(arguments, &variant.name, find(&variant.strategy.name))
                    .refusing(SCRIPTED_CLIENT_OPTIONS)
            }
            150..162 => Self::new("timed.json".to_owned(), "lamport", find("leaderless")),
            162..164 => Self::new("manual.json".to_owned(), "default", find("single-leader")),
            164..170 => Self::new("lossy.json".to_owned(), "raft", find("raft")),
            170..174 => Self::new(PIPE.to_owned(), "lamport", find("leaderless")),
            174..189 => {
                let (file, variant) = *random.choose(&SCRIPTS);
                let (other, variant) =
                    if random.percent(30) { (" --strategy raft", "raft") } else { ("", variant) };
                Self::new(format!("{file}.steps{other}"), variant, None)
                    .refusing(EXPERIMENT)
                    .refusing("cases")
            }
            189..199 => {
                let source = Self::new(format!("--strategy {CUSTOM} --nodes 2 --operations 6"), CUSTOM, None);
                Self { bugs: vec!["pb-answer-at-primary", "pb-read-before-sync"], ..source }
                    .refusing("nodes extra-nodes model")
            }
            _ => {
                let source = Self::new(
                    "--operations 3 --nodes 1 --bin python3 --arg single.py --arg lin-kv".to_owned(),
                    "program",
                    None,
                );
                // Each of these runs the program hundreds of times.
                Self { unsuitable: "all generator chaos cases".to_owned(), ..source }
            }
        }
    }
}

/// The name of the strategy in `examples/own-strategy`.
pub(super) const CUSTOM: &str = "primary-backup";

/// Some scripts, each with the name of its variant.
const SCRIPTS: [(&str, &str); 6] = [
    ("false-statement", "default"),
    ("false-state", "default"),
    ("lecture-7-failover", "single-leader"),
    ("lecture-6-one-five-one", "lamport"),
    ("abd", "abd"),
    ("raft-figure-8", "raft"),
];

pub(super) struct Journey {
    /// The arguments of the search, without its outputs.
    pub search: String,
    pub steps: Vec<Step>,
    /// The source of the choices that depend on the results.
    pub random: Random,
}

impl Journey {
    pub(super) fn fixed(search: &str, steps: &[Step]) -> Self {
        Self { search: search.to_owned(), steps: steps.to_vec(), random: Random(0) }
    }

    pub(super) fn draw(seed: u64) -> Self {
        let mut random = Random(seed);
        let mut source = Source::draw(&mut random);
        let mut options = Vec::new();
        if !has_word(&source.unsuitable, "chaos") && random.percent(CHAOS_PERCENT) {
            options.push("--chaos".to_owned());
            source = source.refusing(METRIC_OPTIONS).refusing("generator benchmark");
            if random.percent(30) {
                source.command = "campaign";
            }
        }
        if source.bugs.is_empty() {
            source = source.refusing("inject-bug");
        }

        for _ in 0..random.below(4) {
            let is_experiment = random.percent(60);
            let allows_unsuitable = random.percent(UNSUITABLE_PERCENT);
            let is_candidate = |name: &str| {
                let is_suitable = !has_word(&source.unsuitable, name)
                    || allows_unsuitable && !source.arguments.contains("--bin");
                is_suitable && (!is_experiment || has_word(EXPERIMENT, name))
            };
            let Some(sample) = draw_sample(&mut random, source.command, &is_candidate) else { continue };
            let bug = if source.bugs.is_empty() { "raft-no-no-op" } else { random.choose(&source.bugs) };
            options.push(sample.replace("VARIANT", &source.variant).replace("BUG", bug));
        }

        let first = random.below(500);
        let seeds =
            if random.percent(COUNT_PERCENT) { "2".to_owned() } else { format!("{first}..{}", first + 2) };
        let mut search = format!("{} {} --seeds {seeds}", source.command, source.arguments);
        for option in &options {
            search = with_options(&search, option);
        }
        if random.percent(JSON_PERCENT) {
            search += " --output jsonl";
        }
        let steps = STEP_PERCENT.into_iter().filter(|&(_, percent)| random.percent(percent));
        Self { search, steps: steps.map(|(step, _)| step).collect(), random }
    }
}

fn has_word(words: &str, word: &str) -> bool {
    words.split_whitespace().any(|other| other == word)
}

/// Returns a sample of one of a command's options that `is_candidate` accepts, if there is one.
pub(super) fn draw_sample(
    random: &mut Random,
    command: &str,
    is_candidate: &dyn Fn(&str) -> bool,
) -> Option<&'static str> {
    let is_defined = |name: &str| DEFINED[command].iter().any(|defined| defined == name);
    let candidates: Vec<_> =
        SAMPLES.iter().filter(|(name, _)| is_defined(name) && is_candidate(name)).collect();
    if candidates.is_empty() {
        return None;
    }
    let (_, samples) = **random.choose(&candidates);
    Some(*random.choose(samples))
}

/// Like [`draw_sample`], for an option that does not change the run.
pub(super) fn draw_presentation(random: &mut Random, command: &str) -> &'static str {
    let changes_run =
        |name: &str| has_word(EXPERIMENT, name) || has_word(PROGRAM_OPTIONS, name) || name == "variant";
    draw_sample(random, command, &|name| !changes_run(name)).unwrap()
}

/// Appends options to a command. An earlier use of an option that cannot be repeated is removed.
pub(super) fn with_options(command: &str, options: &str) -> String {
    let name = |option: &str| {
        let name = option.split([' ', '=']).next().unwrap().to_owned();
        if name == "seed-count" { "seeds".to_owned() } else { name }
    };
    let added: Vec<String> = format!(" {options}").split(" --").skip(1).map(name).collect();
    let mut parts = command.split(" --");
    let start = parts.next().unwrap().to_owned();
    let kept =
        parts.filter(|option| ["set", "arg"].contains(&&*name(option)) || !added.contains(&name(option)));
    kept.fold(start, |command, option| format!("{command} --{option}")) + " " + options
}
