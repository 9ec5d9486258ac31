//! Finds a story by name or by file, and says what is wrong with it.

pub(crate) mod measured;

use std::ffi::OsStr;
use std::hash::Hasher as _;
use std::path::Path;
use std::string::FromUtf8Error;
use std::sync::{Mutex, PoisonError};

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::memory::most_memory;
use anachron_experiment::strategy::{STRATEGIES, doubt};
use anachron_experiment::{ENGINE, Experiment, campaign, matrix};
use anachron_report::number::count;
use anachron_report::{Style, text};
use anachron_scenario::{
    Change, Piece, Scenario, ScenarioError, ScenarioErrors, Variant, canonical_json, nearest,
};
use anachron_trace::{Fingerprint, FingerprintHasher};

use crate::diagnostic::scenario_errors;
use crate::exit::Failure;
use crate::interrupt::at_the_mercy_of;
use crate::library;
use crate::output::note;
use crate::program;

/// A story, and what the reader called it.
pub(crate) struct Source {
    /// The scenario.
    pub scenario: Scenario,
    /// The file that it was read from; of the catalogue's stories: where it lies in the repository.
    pub file: String,
    /// How to name it on a command line, quoted for a shell where that is needed.
    pub name: String,
    /// The story of the catalogue that this is a changed copy of.
    pub original: Option<Scenario>,
    /// The text that it was read from.
    pub text: String,
    /// The options that change it so, each with a space before it.
    options: String,
    /// What stands behind all options: the arguments of a program, with a space before them.
    behind: String,
    /// The bugs that `--inject-bug` added, which do not appear in the text.
    injected: Vec<String>,
}

impl Source {
    /// Names the program that runs it, and that program's arguments.
    pub(crate) fn run_by(&mut self, [option, arguments]: &[String; 2]) {
        self.options.push_str(option);
        self.behind.clone_from(arguments);
    }

    /// Names what the file says, whatever its spaces and line feeds: two with one digest are one scenario.
    pub(crate) fn digest(&self) -> Fingerprint {
        let content: serde_json::Value =
            serde_json::from_str(&canonical_json(&self.text)).expect("a scenario is JSON");
        let mut hasher = FingerprintHasher::default();
        hasher.write(content.to_string().as_bytes());
        hasher.fingerprint()
    }

    /// This story with some of its fields changed, and with known bugs switched on in every variant.
    pub(crate) fn changed(&self, changes: &[Change], weakenings: &[String]) -> Result<Self, Failure> {
        let mut text = self.text.clone();
        let mut options = self.options.clone();
        for change in changes {
            let wrong = |why: &str| {
                // Hints keep their own lines; any other line feed comes from the input and is escaped.
                let message = format!("cannot set {}: {why}", backticked(change.to_string().as_ref()));
                let lines = message.split("\nhint: ").map(|line| text::sentence(line, Style::default()));
                Failure::usage(lines.collect::<Vec<_>>().join("\nhint: "))
            };
            text = change.text_of(&text).map_err(|why| wrong(&why))?;
            if let Err(errors) = Scenario::parse(&text) {
                let ScenarioError { path, message, .. } = errors.first();
                return Err(wrong(&format!("{path}: {message}")));
            }
            options = format!("{options} --set {}", quoted(change.to_string().as_ref(), Style::default()));
        }
        let mut scenario =
            Scenario::parse_named(&text, &self.scenario.id).map_err(|errors| wrong(&self.name, &errors))?;
        for weakening in weakenings {
            for variant in &mut scenario.variants {
                if !variant.strategy.weakenings.contains(weakening) {
                    variant.strategy.weakenings.push(weakening.clone());
                    // The story's own words are about the strategy without it.
                    variant.title = format!("{}, with injected bug {weakening}", variant.title);
                    variant.notice = Some(format!(
                        "This run has the injected bug {weakening}, so it may differ from the scenario's description."
                    ));
                }
            }
            options = format!("{options} --inject-bug {}", quoted(weakening.as_ref(), Style::default()));
        }
        let original = original(&scenario, &text);
        Ok(Self {
            scenario,
            file: self.file.clone(),
            name: self.name.clone(),
            original,
            text,
            options,
            behind: String::new(),
            injected: weakenings.to_vec(),
        })
    }

    /// The text that it was read from.
    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// What the captions say outright though only a run can say it, each as `FILE:LINE:COLUMN …`.
    pub(crate) fn literals(&self) -> Vec<String> {
        let said = |ScenarioError { line, column, path, message, .. }| {
            format!("{}:{line}:{column} {path}: {message}", self.file)
        };
        self.scenario.literals(&self.text).into_iter().map(said).collect()
    }

    /// True if some caption leaves something to the run.
    pub(crate) fn has_blanks(&self) -> bool {
        let scenario = &self.scenario;
        let notices = scenario.variants.iter().filter_map(|variant| variant.notice.as_ref());
        let mut captions = notices.chain([&scenario.story, &scenario.notice]);
        captions.any(|text| scenario.caption(text).iter().any(|piece| matches!(piece, Piece::Blank(_))))
    }

    /// A message about a variant, with its place in the text: the value that `below` leads to.
    pub(crate) fn place(&self, variant: &Variant, below: &[&str], message: String) -> ScenarioError {
        let number = self.scenario.variants.iter().position(|other| other.name == variant.name);
        ScenarioError::of_variant(&self.text, number.unwrap_or(0), below, message)
    }
}

/// The story that a reader names, or what is wrong with the name or the story.
pub(crate) fn load(named: &OsStr, style: Style) -> Result<Source, Failure> {
    find(named, style)?.ok_or_else(|| not_found(named))
}

/// Reports an unknown scenario, with a hint about what the user probably meant.
fn not_found(named: &OsStr) -> Failure {
    let name = named.to_string_lossy();
    let file = Path::new(named).with_extension("json");
    let hint = if file.is_file() {
        format!("\nhint: did you mean the file {}?", backticked(file.as_os_str()))
    } else if AnomalyKind::from_name(&name).is_some() {
        format!("\nhint: `{name}` is an anomaly; try `anachron explain {name}`")
    } else if STRATEGIES.iter().any(|entry| entry.name == name) {
        format!("\nhint: `{name}` is a strategy; try `anachron list --strategies {name}`")
    } else {
        suggestion(named, &story_ids())
    };
    Failure::usage(format!("scenario {} not found{hint}", backticked(named)))
        .with_hint("run `anachron list` to see all scenarios")
}

/// Reads the story that a reader names: a file if there is one or the name looks like one, else one of the catalogue,
/// a strategy's campaign, or a world of the matrix. Nothing if there is neither.
pub(crate) fn find(named: &OsStr, style: Style) -> Result<Option<Source>, Failure> {
    let path = Path::new(named);
    let file = looks_like_a_file(path);
    if let Some(story) = named.to_str().and_then(library::find).filter(|_| !file) {
        let scenario = story.scenario().map_err(|errors| {
            Failure::internal(format_args!("invalid built-in scenario `{}`: {errors}", story.id))
        })?;
        return Ok(Some(Source {
            scenario,
            file: format!("scenarios/{}.json", story.id),
            name: story.id.to_owned(),
            original: None,
            text: story.text.to_owned(),
            options: String::new(),
            behind: String::new(),
            injected: Vec::new(),
        }));
    }
    let made = |id| campaign::story(id).or_else(|| matrix::World::parse(id).map(matrix::World::text));
    if let Some(text) = named.to_str().and_then(made).filter(|_| !file) {
        return built_in(text).map(Some);
    }
    if !file && !path.exists() {
        return Ok(None);
    }
    let bytes = at_the_mercy_of(|| std::fs::read(path)).map_err(|error| Failure::unreadable(path, &error))?;
    let name = quoted_file(path, style);
    let mut text = String::from_utf8(bytes).map_err(|error| not_text(&name, &error))?;
    if text.starts_with('\u{feff}') {
        // A byte-order mark is no content.
        text.remove(0);
    }
    text = measured::taken_in(&text, path)?;
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let scenario = Scenario::parse_named(&text, &stem).map_err(|errors| wrong(&name, &errors))?;
    if let Some(engine) = scenario.engine.filter(|&engine| engine != ENGINE) {
        note(&format!(
            "warning: {name} was written for engine version {engine}, but this build has version {ENGINE}; the same seed may \
             produce a different run"
        ));
    }
    let original = original(&scenario, &text);
    Ok(Some(Source {
        scenario,
        file: path.display().to_string(),
        name,
        original,
        text,
        options: String::new(),
        behind: String::new(),
        injected: Vec::new(),
    }))
}

/// A story that the program itself has or makes, outside the catalogue.
pub(crate) fn built_in(text: String) -> Result<Source, Failure> {
    let scenario = Scenario::parse(&text)
        .map_err(|errors| Failure::internal(format_args!("invalid built-in scenario: {errors}")))?;
    let name = scenario.id.clone();
    let (options, behind) = (String::new(), String::new());
    Ok(Source {
        scenario,
        file: name.clone(),
        name,
        original: None,
        text,
        options,
        behind,
        injected: Vec::new(),
    })
}

/// The story of the catalogue that this one is a changed copy of.
fn original(scenario: &Scenario, text: &str) -> Option<Scenario> {
    library::find(&scenario.id).filter(|story| story.text != text)?.scenario().ok()
}

fn looks_like_a_file(path: &Path) -> bool {
    path.extension().is_some() || path.components().count() > 1
}

/// A file that is no text from some byte on.
fn not_text(file: &str, error: &FromUtf8Error) -> Failure {
    let before = String::from_utf8_lossy(&error.as_bytes()[..error.utf8_error().valid_up_to()]);
    let line = before.matches('\n').count() + 1;
    let column = before.chars().rev().take_while(|&character| character != '\n').count() + 1;
    Failure::usage(format!("{file}:{line}:{column}: invalid UTF-8"))
}

/// Reports every error in a scenario file, each with a source excerpt.
fn wrong(file: &str, errors: &ScenarioErrors) -> Failure {
    Failure::usage(scenario_errors(file, errors.iter()))
}

/// The variant that a reader names, or the story's first.
pub(crate) fn variant<'s>(
    scenario: &'s Scenario,
    named: Option<&str>,
    style: Style,
) -> Result<&'s Variant, Failure> {
    let Some(name) = named else { return Ok(&scenario.variants[0]) };
    scenario.variant(name).ok_or_else(|| {
        let all: Vec<&str> = scenario.variants.iter().map(|variant| variant.name.as_str()).collect();
        let near = suggestion(name.as_ref(), &all);
        let name = text::sentence(name, style);
        Failure::usage(format!("scenario `{}` has no variant `{name}`{near}", scenario.id))
            .with_hint(format_args!("available variants: {}", all.join(", ")))
    })
}

/// Lowers a variant, or says what is wrong with its strategy.
pub(crate) fn experiment(source: &Source, variant: &Variant) -> Result<Experiment, Failure> {
    if variant.strategy.name == program::NAME && !program::is_named() {
        let message = format!("scenario `{}` requires a node program", source.name);
        return Err(Failure::usage(message).with_hint("specify it with `--bin`, for example `--bin ./node`"));
    }
    validate_injected_bugs(source, variant)?;
    let made = Experiment::with_strategies(program::strategies(), &source.scenario, variant);
    let experiment = made.map_err(|error| {
        let placed = source.place(variant, &error.fields(), error.message());
        Failure::usage(scenario_errors(&source.name, [&placed]))
    })?;
    have_room(&experiment, 1)?;
    if let Some(doubt) = doubt(&variant.strategy) {
        // A sweep has many points that are alike in this.
        static SAID: Mutex<Vec<String>> = Mutex::new(Vec::new());
        let mut said = SAID.lock().unwrap_or_else(PoisonError::into_inner);
        if !said.contains(&doubt) {
            note(&doubt);
            said.push(doubt);
        }
    }
    Ok(experiment)
}

/// Rejects an `--inject-bug` that the variant's strategy does not have. The error has no location, unlike one in the file.
fn validate_injected_bugs(source: &Source, variant: &Variant) -> Result<(), Failure> {
    let strategy = &variant.strategy.name;
    let Some(entry) = program::strategies().iter().find(|entry| entry.name == strategy) else {
        return Ok(());
    };
    let known: Vec<&str> = (entry.weakenings)().iter().map(|bug| bug.name).collect();
    let Some(unknown) = source.injected.iter().find(|bug| !known.contains(&bug.as_str())) else {
        return Ok(());
    };
    let (name, near) = (backticked(unknown.as_ref()), suggestion(unknown.as_ref(), &known));
    let failure = Failure::usage(format!("strategy `{strategy}` has no injectable bug named {name}{near}"));
    Err(if known.is_empty() {
        failure
    } else {
        failure.with_hint(format_args!("run `anachron list --strategies {strategy}` to see them all"))
    })
}

/// What a run takes for each operation, judged.
const BYTES_PER_OPERATION: usize = 256;

/// Refuses runs that are longer than the memory has room for, with so many at once.
pub(crate) fn have_room(experiment: &Experiment, at_once: usize) -> Result<(), Failure> {
    let operations: usize = experiment.world.clients.iter().map(|client| client.workload.operations()).sum();
    let needed = operations.saturating_mul(BYTES_PER_OPERATION).saturating_mul(at_once);
    if needed <= most_memory() {
        return Ok(());
    }
    let (runs, hint) = match at_once {
        1 => ("a run".to_owned(), "reduce the number of operations"),
        _ => (format!("{at_once} concurrent runs"), "use `--threads 1` to run one at a time"),
    };
    let (each, needed) = (count(operations as u64, "operation"), needed >> 20);
    Err(Failure::internal(format!("not enough memory for {runs} of {each}: {needed} MiB needed"))
        .with_hint(hint))
}

/// The line that runs this again.
pub(crate) fn replay(source: &Source, variant: &Variant, seed: u64, fingerprint: Fingerprint) -> String {
    format!(
        "anachron run {} --variant {}{} --seed {seed} --engine {ENGINE} --expect-run {fingerprint}{}",
        source.name, variant.name, source.options, source.behind
    )
}

/// What the stories of the catalogue are called.
pub(crate) fn story_ids() -> Vec<&'static str> {
    library::STORIES.iter().map(|story| story.id).collect()
}

/// Returns the candidate that `named` is a misspelling or a substring of.
pub(crate) fn closest<'a>(named: &OsStr, candidates: &[&'a str]) -> Option<&'a str> {
    let typed = named.to_string_lossy();
    let containing = || candidates.iter().copied().find(|all| typed.len() > 3 && all.contains(&*typed));
    nearest(&typed, candidates.iter().copied()).or_else(containing)
}

/// Returns a "did you mean" hint to append to an error message, including its leading line feed, or an empty string.
pub(crate) fn suggestion(named: &OsStr, candidates: &[&str]) -> String {
    closest(named, candidates).map_or_else(String::new, |near| format!("\nhint: did you mean `{near}`?"))
}

/// Formats user input for an error message: in backticks, with control characters escaped.
pub(crate) fn backticked(input: &OsStr) -> String {
    format!("`{}`", text::sentence(&input.to_string_lossy(), Style::default()))
}

/// As a shell takes it for one word, and as a terminal shows it without obeying it.
pub(crate) fn quoted(word: &OsStr, style: Style) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./,:=+@%".contains(c);
    // What `escape_debug` leaves alone is printable and stands for itself.
    let shown = |c: char| {
        c == ' ' || c.is_ascii_graphic() || !style.ascii && !c.is_ascii() && c.escape_debug().count() == 1
    };
    match word.to_str() {
        Some(word) if !word.is_empty() && word.chars().all(plain) => word.to_owned(),
        Some(word) if word.chars().all(shown) => format!("'{}'", word.replace('\'', r"'\''")),
        // POSIX.1-2024, section 2.2.4: dollar-single-quotes take any byte.
        _ => {
            let escaped = word.as_encoded_bytes().iter().map(|&byte| match byte {
                b'\'' | b'\\' => format!("\\{}", char::from(byte)),
                b' '..=b'~' => char::from(byte).to_string(),
                // Three digits always, so that a digit behind them is not taken for one of theirs.
                _ => format!("\\{byte:03o}"),
            });
            format!("$'{}'", escaped.collect::<String>())
        }
    }
}

/// A file as a shell takes it for one word, and as no option.
pub(crate) fn quoted_file(path: &Path, style: Style) -> String {
    if path.as_os_str() != "-" && path.as_os_str().as_encoded_bytes().starts_with(b"-") {
        return quoted(Path::new(".").join(path).as_os_str(), style);
    }
    quoted(path.as_os_str(), style)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn near(typed: &str) -> String {
        suggestion(typed.as_ref(), &story_ids())
    }

    #[test]
    fn a_typing_error_finds_the_story_that_was_meant() {
        assert_eq!(near("lamport-151"), "\nhint: did you mean `lamport-1-5-1`?");
        assert_eq!(near("lost-acked-write"), "\nhint: did you mean `lost-acked-write-on-failover`?");
        assert_eq!(near("zebra"), "");
    }

    #[test]
    fn a_replay_line_survives_a_shell() {
        for (word, line) in [
            ("a/b-c.json", "a/b-c.json"),
            ("it's.json", r"'it'\''s.json'"),
            ("", "''"),
            ("a b", "'a b'"),
            ("bell\u{7}\n1'", r"$'bell\007\0121\''"),
            ("naïve", "'naïve'"),
        ] {
            assert_eq!(quoted(word.as_ref(), Style::default()), line);
        }
        let ascii = Style { ascii: true, ..Style::default() };
        assert_eq!(quoted("naïve".as_ref(), ascii), r"$'na\303\257ve'");
        assert_eq!(quoted_file(Path::new("--help.json"), ascii), "./--help.json");
        assert_eq!(quoted_file(Path::new("-"), ascii), "-");
    }
}
