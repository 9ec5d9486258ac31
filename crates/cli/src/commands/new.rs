//! `anachron new`: creates a scenario file, a starter node program or a starter crate.

mod nodes;
mod strategy_crate;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use anachron::output::Outputs;
use anachron::scenarios::{Change, Flags, SCHEMA, Source, overridden_flags};
use anachron::{LATEST_ENGINE, Scenario};
use anachron_report::notice::Notice;
use anachron_report::{Style, jsonl};
use serde_json::json;

use crate::args::{Language, NewArgs};
use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::output_target::{OutputTarget, create_directory};
use crate::{source, study};
use nodes::StarterProgram;

/// The default template. `SCENARIO_ID` and `"ENGINE"` are replaced with the ID and the engine version.
const TEMPLATE: &str = include_str!("new-scenario.json");
/// The template for `--regions`, with nodes and clients in three regions.
const REGIONS_TEMPLATE: &str = include_str!("new-regions.json");
/// The template for a file with the extension `steps`.
const SCRIPT_TEMPLATE: &str = include_str!("new-script.steps");
/// The file name of the schema that `--schema` writes next to the scenario.
const SCHEMA_FILE: &str = "anachron-scenario.schema.json";

/// Creates the file and prints the next steps.
pub(crate) fn new(args: &NewArgs, output: &mut Output) -> Result<Exit, CliError> {
    if let Some(language) = args.node {
        return create_node_program(language, Path::new(&args.name), output);
    }
    if args.is_crate {
        return strategy_crate::create(Path::new(&args.name), args.clone.as_deref(), output);
    }
    let mut path = PathBuf::from(&args.name);
    if path.extension().is_none() {
        path.set_extension("json");
    }
    let id = path.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default();
    let schema = if args.schema { format!("\n  \"$schema\": \"{SCHEMA_FILE}\",") } else { String::new() };
    let (text, notes) = if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("steps")) {
        (script_text(args)?.to_owned(), Vec::new())
    } else {
        let (text, notes) = declare_outcomes(scenario_text(args, &id)?, args)?;
        (text.replacen('{', &format!("{{{schema}"), 1), notes)
    };
    output.notify_all(overridden_flags(&Source::parse(&*text)?, &args.flags.to_flags(), &args.overrides.set));
    create(&path, &text)?;
    output.notify_all(notes);
    let name = source::quote_path(&path, output.style);
    if args.schema {
        let schema_path = path.with_file_name(SCHEMA_FILE);
        if !schema_path.exists() {
            create(&schema_path, SCHEMA)?;
        }
    }
    output.text(&format!("Created {name}. Run it, then edit it and run it again:\n\n"))?;
    output.verbatim(&format!("  {} run {name}\n\n", source::executable(output.style)))?;
    output.text("Use `anachron list --strategies` to see the strategies and their options.\n")?;
    output.json_line(|| jsonl::line("new", json!({ "file": path.display().to_string(), "id": id })))?;
    Ok(Exit::Success)
}

/// Returns the starter script, unless the arguments describe a timed scenario.
fn script_text(args: &NewArgs) -> Result<&'static str, CliError> {
    let has_overrides = !args.overrides.set.is_empty() || !args.overrides.bugs.is_empty();
    if args.schema || args.regions || has_overrides || args.flags.to_flags() != Flags::default() {
        return Err(CliError::usage(
            "these options describe a timed scenario, but a `.steps` file is a script",
        )
        .with_hint("omit the options and edit the script, or use the extension `.json`"));
    }
    Ok(SCRIPT_TEMPLATE)
}

/// Returns the template or, if the arguments describe an experiment, its scenario.
pub(crate) fn scenario_text(args: &NewArgs, id: &str) -> Result<String, CliError> {
    let template = if args.regions { REGIONS_TEMPLATE } else { TEMPLATE };
    let text = template.replace("SCENARIO_ID", id).replace("\"ENGINE\"", &LATEST_ENGINE.to_string());
    if !Scenario::parse(&text).is_ok_and(|scenario| scenario.id == id) {
        let name = source::quote(id.as_ref(), Style::default());
        return Err(CliError::usage(format!("invalid scenario name `{name}`"))
            .with_hint("use up to 80 lowercase letters, digits and single hyphens, such as `my-scenario`"));
    }
    let mut flags = args.flags.to_flags();
    let has_flags = flags != Flags::default();
    let mut changes = args.overrides.set.clone();
    if !args.overrides.bugs.is_empty() {
        changes.push(Change { path: "strategy.injected_bugs".to_owned(), value: json!(args.overrides.bugs) });
    }
    let source = if has_flags && !args.regions {
        if flags.strategies.is_empty() {
            flags.strategies.push("raft".to_owned());
        }
        changes.push(Change { path: "id".to_owned(), value: id.into() });
        flags.to_source(crate::strategies())?.with_changes(&changes, &[])?
    } else if has_flags || !changes.is_empty() {
        let mut template = Source::parse(text)?;
        template.strategies = crate::strategies();
        template.with_flags(&flags, &changes)?
    } else {
        return Ok(text);
    };
    source.scenario.variants.iter().try_for_each(|variant| source.experiment(variant).map(drop))?;
    Ok(source.formatted_text())
}

/// Makes a scenario that the arguments have built or changed state what its runs do, unless they set its expectation themselves.
fn declare_outcomes(text: String, args: &NewArgs) -> Result<(String, Vec<Notice>), CliError> {
    let (set, bugs) = (&args.overrides.set, &args.overrides.bugs);
    let is_template = args.flags.to_flags() == Flags::default() && set.is_empty() && bugs.is_empty();
    let mut fields = set.iter().flat_map(|change| change.path.split('.'));
    if is_template || fields.any(|field| ["expect", "known_failures"].contains(&field)) {
        return Ok((text, Vec::new()));
    }

    let mut source = Source::parse(text)?;
    source.strategies = crate::strategies();
    let (declared, notes) = study::evaluator().declare_outcomes(&source)?;
    Ok((declared.formatted_text(), notes))
}

/// Creates a node program and prints the commands that test it.
fn create_node_program(language: Language, name: &Path, output: &mut Output) -> Result<Exit, CliError> {
    let name = if name.extension().is_some() { name.with_extension("") } else { name.to_owned() };
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_/.".contains(c);
    if !name.to_str().is_some_and(|name| !name.is_empty() && name.chars().all(is_allowed)) {
        return Err(CliError::usage(format!(
            "invalid node program name `{}`",
            source::quote_path(&name, output.style)
        ))
        .with_hint("use letters, digits, hyphens and underscores, such as `my-node`"));
    }
    let StarterProgram { files, commands } = nodes::starter_program(language, &name);
    for (path, text) in &files {
        if let Some(directory) = path.parent().filter(|_| files.len() > 1) {
            create_directory(directory)?;
        }
        create(path, text)?;
    }
    let (file, _) = &files[files.len() - 1];
    let name = source::quote_path(file, output.style);
    output
        .text(&format!("Created {name}, a node program for the `lin-kv` workload. To test it, run:\n\n"))?;
    for command in commands {
        output.verbatim(&format!("  {command}\n"))?;
    }
    output.json_line(|| jsonl::line("new", json!({ "file": file.display().to_string() })))?;
    Ok(Exit::Success)
}

/// Creates a file, failing if it already exists.
fn create(path: &Path, text: &str) -> Result<(), CliError> {
    OutputTarget(Outputs::new(&[]).open_new(path)?).write(|file| file.write_all(text.as_bytes()))
}
