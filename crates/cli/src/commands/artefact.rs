//! `anachron artefact`: packages a paper's experiments so that others can rerun them.
//!
//! ```text
//! paper/artefact.json      the commands, and a checksum of every file that they read, write or print
//!       README.md          the figures, and how to reproduce them
//!       Containerfile      a container that reproduces them
//!       LICENSE-DATA       the licence of the data
//!       bin/anachron       this executable
//!       …                  scenarios and results, at the paths that the commands use
//! ```
//!
//! Artefacts and figure lists are untrusted input. [`policy`] decides which command lines may run, and [`sandbox`] confines
//! their files and environment. [`again`] implements `anachron reproduce DIR`.

pub(super) mod again;
mod compare;
mod figure;
mod policy;
mod results;
mod sandbox;

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anachron_experiment::ENGINE;
use anachron_report::number::count;
use anachron_report::{jsonl, text};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::args::{ArtefactArgs, COMMIT};
use crate::exit::{Exit, Failure};
use crate::output::{Output, note};
use crate::target::{Target, shown};
use figure::{Command, Files, checksum, checksums};
use sandbox::{Sandbox, read_inside};

/// The manifest, whose presence makes a directory an artefact.
const MANIFEST: &str = "artefact.json";
/// The path of the bundled executable.
const PROGRAM: &str = "bin/anachron";
/// The revision of human-readable output. Increase it when wording or layout changes without a new version number.
const TEXT_FORMAT: u32 = 2;

/// The content of the manifest.
#[derive(Serialize, Deserialize)]
struct Artefact {
    anachron: String,
    engine: u32,
    #[serde(default)]
    text_format: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    commit: Option<String>,
    /// The files that the commands read.
    inputs: Files,
    figures: Vec<Figure>,
}

/// A command and its results.
#[derive(Serialize, Deserialize)]
struct Figure {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    title: Option<String>,
    command: String,
    code: i32,
    /// The files that the command wrote, including its standard output.
    files: Files,
}

/// Creates an artefact from a figure list.
pub(crate) fn artefact(args: &ArtefactArgs, output: &mut Output) -> Result<Exit, Failure> {
    let text =
        fs::read_to_string(&args.figures).map_err(|error| Failure::unreadable(&args.figures, &error))?;
    let commands = Command::parse_list(&text)
        .map_err(|why| Failure::usage(format!("{}: {why}", shown(&args.figures))))?;
    if fs::read_dir(&args.folder).is_ok_and(|mut entries| entries.next().is_some()) || args.folder.is_file() {
        return Err(Failure::usage(format!("`{}` already exists", shown(&args.folder)))
            .with_hint("choose a new directory, or remove this one first"));
    }
    let sandbox = Sandbox::new(None)?;
    let inputs = copy_inputs(&commands, &sandbox)?;
    let mut figures = Vec::new();
    for (command, number) in commands.iter().zip(1..) {
        note(&format!("{number} of {}: {}", commands.len(), command.line));
        let (code, files) = command.run(&sandbox, number)?;
        if code == Exit::Usage as i32 || code == Exit::Internal as i32 {
            return Err(Failure::usage(format!("figure {number} failed with exit code {code}"))
                .with_hint(format!("fix this command in {}: {}", shown(&args.figures), command.line)));
        }
        let names = files.keys().cloned().collect::<Vec<_>>().join(", ");
        output.line(&text::sentence(&format!("{}: {names}", command.name()), output.style))?;
        figures.push(Figure { title: command.title.clone(), command: command.line.clone(), code, files });
    }
    let artefact = Artefact {
        anachron: env!("CARGO_PKG_VERSION").to_owned(),
        engine: ENGINE,
        text_format: TEXT_FORMAT,
        commit: COMMIT.map(str::to_owned),
        inputs,
        figures,
    };
    write_metadata(&sandbox, &artefact, args)?;
    install(sandbox.path(), args)?;
    let folder = shown(&args.folder);
    output.line(&format!(
        "Wrote {} to {folder}. Rerun with `anachron reproduce {folder}`.",
        count(artefact.figures.len() as u64, "figure")
    ))?;
    output
        .object(|| jsonl::line("artefact", json!({ "folder": folder, "figures": artefact.figures.len() })))?;
    Ok(Exit::Fine)
}

fn current_exe() -> Result<PathBuf, Failure> {
    std::env::current_exe()
        .map_err(|error| Failure::internal(format!("cannot locate the `anachron` executable: {error}")))
}

/// Copies the commands' input files from the working directory into the sandbox.
fn copy_inputs(commands: &[Command], sandbox: &Sandbox) -> Result<Files, Failure> {
    let root = Path::new(".");
    let mut inputs = Files::new();
    for command in commands {
        for name in command.inputs(root)? {
            let bytes = read_inside(root, &name)?;
            sandbox.write(&name, &bytes)?;
            inputs.insert(name, checksum(&bytes));
        }
    }
    Ok(inputs)
}

/// Writes the README, licence, container file and manifest.
fn write_metadata(sandbox: &Sandbox, artefact: &Artefact, args: &ArtefactArgs) -> Result<(), Failure> {
    let (mut program, mut container) = ("Install Anachron to rerun them.", "");
    if !args.without_program {
        program = "`bin/anachron` is the executable that ran them.";
        container = "To use a container: `docker build -t artefact -f Containerfile . && docker run --rm artefact`.\n\n";
        sandbox.write("Containerfile", CONTAINER.as_bytes())?;
    }
    let commit = artefact.commit.as_ref().map_or(String::new(), |commit| format!(", commit {commit}"));
    let rows = artefact.figures.iter().map(|figure| {
        let files: Vec<String> = figure.files.keys().map(|file| format!("[{file}]({file})")).collect();
        let title = figure.title.clone().unwrap_or_default();
        format!("| {title} | `{}` | {} |\n", figure.command.replace('|', "\\|"), files.join(", "))
    });
    let readme = README
        .replace("VERSION", &artefact.anachron)
        .replace("ENGINE", &format!("{}{commit}", artefact.engine))
        .replace("PROGRAM", program)
        .replace("CONTAINER", container)
        .replace("ROWS", &rows.collect::<String>());
    sandbox.write("README.md", readme.as_bytes())?;
    sandbox.write("LICENSE-DATA", LICENCE.replace("LICENCE", &args.licence).as_bytes())?;
    let mut content = serde_json::to_string_pretty(artefact).expect("names and numbers are JSON");
    content.push('\n');
    sandbox.write(MANIFEST, content.as_bytes())
}

/// Copies the results to the destination. The manifest goes last, so an incomplete directory is never an artefact.
fn install(from: &Path, args: &ArtefactArgs) -> Result<(), Failure> {
    let copy = |from: &Path, name: &str| -> Result<(), Failure> {
        let path = args.folder.join(name);
        let folder = path.parent().unwrap_or(&args.folder);
        let made = fs::create_dir_all(folder);
        made.map_err(|error| Failure::usage(format!("cannot create `{}`: {error}", shown(folder))))?;
        let bytes = fs::read(from).map_err(|error| Failure::unreadable(from, &error))?;
        Target::open(&path, &[])?.sum_up(|file| file.write_all(&bytes))
    };
    if !args.without_program {
        copy(&current_exe()?, PROGRAM)?;
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt as _;
            let path = args.folder.join(PROGRAM);
            let allowed = fs::set_permissions(&path, fs::Permissions::from_mode(0o755));
            allowed
                .map_err(|error| Failure::internal(format!("cannot write `{}`: {error}", shown(&path))))?;
        }
    }
    let files = checksums(from)?;
    let others = files.keys().map(String::as_str).filter(|name| *name != MANIFEST);
    others.chain([MANIFEST]).try_for_each(|name| copy(&from.join(name), name))
}

const README: &str = "\
# Experiments

Created with Anachron VERSION (engine ENGINE). Each figure is the result of one command. PROGRAM

    anachron reproduce .          rerun every figure and report any differences
    anachron reproduce . WORD     rerun the figures whose title or command contains WORD

CONTAINERSimulations are deterministic: the same engine version gives the same results on any machine.

| Figure | Command | Files |
|-|-|-|
ROWS
`artefact.json` records a checksum of each file. See `LICENSE-DATA` for the licence.
";

const CONTAINER: &str = "\
FROM docker.io/library/debian:stable-slim
COPY . /artefact
WORKDIR /artefact
ENV PATH=/artefact/bin:$PATH
CMD [\"anachron\", \"reproduce\", \".\"]
";

const LICENCE: &str = "\
SPDX-License-Identifier: LICENCE

The scenarios, tables and figures in this directory are available under this licence: https://spdx.org/licenses/LICENCE.html
";
