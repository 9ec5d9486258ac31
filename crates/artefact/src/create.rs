//! Creates an artefact from a list of figures.

use std::collections::BTreeMap;
use std::env::consts::{ARCH, OS};
use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use anachron_experiment::ENGINE;
use anachron_files as output;
use anachron_files::Outputs;
use anachron_files::sha256::sha256;

use super::command::Command;
use super::sandbox::{Sandbox, read_inside};
use super::{Artefact, Error, Executable, Figure, MANIFEST, Manifest, TEXT_FORMAT, checksum};

const BINARY: &str = if cfg!(windows) { "bin/anachron.exe" } else { "bin/anachron" };
/// Whether a container can run this platform's executable.
const RUNS_IN_CONTAINER: bool = cfg!(target_os = "linux");
const CHECKSUMS: &str = "SHA256SUMS";

/// What an artefact has in order to run its commands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Bundle {
    /// The executable and, on Linux, a container definition that runs it. An executable has the paths of the machine that built
    /// it, and with them a user's name, unless the build has remapped them.
    Binary,
    /// A container definition that builds the recorded commit.
    #[default]
    Source,
    /// Nothing, so its reader has to install Anachron.
    Nothing,
}

/// The options for creating an artefact.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The SPDX identifier of the data's licence. By default, the artefact grants none.
    pub license: Option<String>,
    /// What the artefact has in order to run its commands.
    pub bundle: Bundle,
    /// The Git commit from which the executable was built.
    pub commit: Option<String>,
}

/// A step in the creation of an artefact.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Progress<'a> {
    /// A command is about to run.
    Started {
        /// Its position in the list, from 1.
        number: usize,
        /// The number of commands.
        total: usize,
        /// The command line.
        command: &'a str,
    },
    /// A command has run.
    Finished(&'a Figure),
}

impl Artefact {
    /// Runs the commands in the file `figure_list`, and packages them with their inputs and results in a new directory.
    ///
    /// The list has one command per line, optionally preceded by a `#` line with its title. Its paths are relative to the
    /// working directory. The manifest is written last, so an incomplete directory is never an artefact.
    ///
    /// # Errors
    /// Fails if the directory is not empty, a file cannot be read or written, the list has no commands, a command is not
    /// allowed or fails, or `interrupted` is set.
    pub fn create(
        directory: &Path,
        figure_list: &Path,
        executable: &Executable,
        options: &Options,
        interrupted: &AtomicBool,
        mut observer: impl FnMut(Progress<'_>),
    ) -> Result<Self, Error> {
        let text = anachron_files::text_file::read(figure_list).map_err(Error::reading(figure_list))?;
        let list = parse_list(&text, executable)
            .map_err(|reason| Error::Invalid { path: figure_list.to_owned(), reason })?;
        if directory.is_file() || fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(Error::AlreadyExists(directory.to_owned()));
        }
        output::check_directory(directory)?;
        let (sandbox, root) = (Sandbox::new(None)?, Path::new("."));
        let mut inputs = BTreeMap::new();
        for entry in &list {
            for name in entry.command.inputs(root)? {
                let bytes = read_inside(root, &name)?;
                sandbox.write(&name, &bytes)?;
                inputs.insert(name, sha256(&bytes));
            }
        }
        let mut figures = Vec::new();
        for (Entry { title, line, command }, number) in list.iter().zip(1..) {
            observer(Progress::Started { number, total: list.len(), command: line });
            let run = command.run(executable, &sandbox, number, interrupted)?;
            let (title, command) = (title.map(str::to_owned), (*line).to_owned());
            if let Some(stderr) = run.stderr {
                return Err(Error::CommandFailed { number, command, code: run.code, stderr });
            }
            let figure = Figure { title, command, code: run.code, files: run.files };
            observer(Progress::Finished(&figure));
            figures.push(figure);
        }
        let manifest = Manifest {
            anachron: env!("CARGO_PKG_VERSION").to_owned(),
            engine: ENGINE,
            text_format: TEXT_FORMAT,
            commit: options.commit.clone(),
            inputs,
            figures,
        };
        add_metadata(&sandbox, &manifest, executable, options)?;
        install(sandbox.path(), directory)?;
        Ok(Self { directory: directory.to_owned(), manifest })
    }
}

struct Entry<'a> {
    title: Option<&'a str>,
    line: &'a str,
    command: Command,
}

fn parse_list<'a>(text: &'a str, executable: &Executable) -> Result<Vec<Entry<'a>>, String> {
    let (mut entries, mut title) = (Vec::new(), None);
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        if let Some(comment) = line.strip_prefix('#') {
            title = Some(comment.trim());
        } else if !line.is_empty() {
            let command =
                Command::parse(line, executable).map_err(|reason| format!("line {number}: {reason}"))?;
            entries.push(Entry { title: title.take(), line, command });
        }
    }
    if entries.is_empty() {
        return Err("no commands found\nhint: write one `anachron` command per line".to_owned());
    }
    Ok(entries)
}

/// Writes the README and the manifest to the sandbox, with the licence and the bundle that the options ask for.
fn add_metadata(
    sandbox: &Sandbox,
    manifest: &Manifest,
    executable: &Executable,
    options: &Options,
) -> Result<(), Error> {
    if options.bundle == Bundle::Binary {
        sandbox.write(BINARY, &fs::read(&executable.path).map_err(Error::reading(&executable.path))?)?;
    }
    if let Some(text) = containerfile(options) {
        sandbox.write("Containerfile", text.as_bytes())?;
    }
    sandbox.write("README.md", readme(manifest, options).as_bytes())?;
    if let Some(id) = &options.license {
        let license = format!(
            "SPDX-License-Identifier: {id}\n\nThe scenarios, tables and figures in this directory are available under this licence: \
             https://spdx.org/licenses/{id}.html\n"
        );
        sandbox.write("LICENSE-DATA", license.as_bytes())?;
    }
    let json = serde_json::to_string_pretty(manifest).expect("a manifest is serializable");
    sandbox.write(MANIFEST, format!("{json}\n").as_bytes())
}

/// Copies the files to their destination and adds their checksums. The manifest is written last.
fn install(source: &Path, destination: &Path) -> Result<(), Error> {
    let write = |name: &str, bytes: &[u8]| {
        let path = destination.join(name);
        let directory = path.parent().unwrap_or(destination);
        fs::create_dir_all(directory).map_err(Error::writing(directory))?;
        Outputs::new(&[]).open_new(&path)?.write(|file| file.write_all(bytes))?;
        #[cfg(unix)]
        if name == BINARY {
            use std::os::unix::fs::PermissionsExt as _;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).map_err(Error::writing(&path))?;
        }
        Ok::<_, Error>(())
    };
    let mut sums = checksum::hash_directory(source)?;
    sums.remove(CHECKSUMS);
    let lines: Vec<String> = sums.iter().map(|(name, sum)| format!("{sum}  {name}\n")).collect();
    write(CHECKSUMS, lines.concat().as_bytes())?;
    let others = sums.keys().map(String::as_str).filter(|name| *name != MANIFEST);
    others.chain([MANIFEST]).try_for_each(|name| write(name, &read_inside(source, name)?))
}

fn readme(manifest: &Manifest, options: &Options) -> String {
    let Manifest { anachron: version, engine, .. } = manifest;
    let commit = manifest.commit.as_ref().map_or(String::new(), |commit| format!(", commit {commit}"));
    let binary = if options.bundle == Bundle::Binary {
        format!("`{BINARY}` is the executable that ran them, on {OS} ({ARCH}).")
    } else {
        "Install Anachron to rerun them.".to_owned()
    };
    let container = match options.bundle {
        Bundle::Binary if RUNS_IN_CONTAINER => {
            "To use a container: `docker build -t artefact -f Containerfile . && docker run --rm artefact`.\n\n"
        }
        Bundle::Source => {
            "To build Anachron in a container, replace `URL` with its Git repository:\n\
             `docker build -t artefact -f Containerfile --build-arg REPOSITORY=URL . && docker run --rm artefact`.\n\n"
        }
        _ => "",
    };
    let license = if options.license.is_some() { "\nSee `LICENSE-DATA` for the licence.\n" } else { "" };
    let rows = manifest.figures.iter().map(|figure| {
        let files: Vec<String> = figure.files.keys().map(|file| format!("[{file}]({file})")).collect();
        let title = figure.title.as_deref().unwrap_or_default();
        format!("| {title} | `{}` | {} |\n", figure.command.replace('|', "\\|"), files.join(", "))
    });
    let rows = rows.collect::<Vec<_>>().concat();
    format!(
        "\
# Experiments

Created with Anachron {version} (engine {engine}{commit}). Each figure is the result of one command. {binary}

    sha256sum -c SHA256SUMS       verify that no file has changed
    anachron reproduce .          rerun every figure and report any differences
    anachron reproduce . WORD     rerun the figures whose title or command contains WORD

{container}Simulations are deterministic: the same engine version gives the same results in every run.

| Figure | Command | Files |
|-|-|-|
{rows}{license}"
    )
}

fn containerfile(options: &Options) -> Option<String> {
    let base = match options.bundle {
        Bundle::Binary if RUNS_IN_CONTAINER => {
            "FROM docker.io/library/debian:stable-slim\nENV PATH=/artefact/bin:$PATH\n".to_owned()
        }
        Bundle::Source => format!(
            "FROM docker.io/library/rust:{rust}-slim\nARG REPOSITORY\nARG COMMIT={commit}\n\
             RUN cargo install --locked --git \"$REPOSITORY\" --rev \"$COMMIT\" anachron-cli\n",
            rust = env!("CARGO_PKG_RUST_VERSION"),
            commit = options.commit.as_deref().unwrap_or("HEAD"),
        ),
        _ => return None,
    };
    Some(base + "COPY . /artefact\nWORKDIR /artefact\nCMD [\"anachron\", \"reproduce\", \".\"]\n")
}
