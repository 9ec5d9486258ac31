//! Refuses the commands whose Cargo feature is off. They stay in the parser, so that a user learns how to get them.

use std::ffi::OsString;

use clap::error::ErrorKind;

/// Each optional command, its feature, and whether this build has that feature.
const OPTIONAL_COMMANDS: [(&str, &str, bool); 9] = [
    ("artefact", "artefacts", cfg!(feature = "artefacts")),
    ("cluster", "clusters", cfg!(feature = "clusters")),
    ("completions", "shell", cfg!(feature = "shell")),
    ("grade", "programs", cfg!(feature = "programs")),
    ("man", "shell", cfg!(feature = "shell")),
    ("reproduce", "artefacts", cfg!(feature = "artefacts")),
    ("serve", "programs", cfg!(feature = "programs")),
    ("site", "site", cfg!(feature = "site")),
    ("test", "programs", cfg!(feature = "programs")),
];

/// Fails if a command line selects a command that this build lacks, whatever its other arguments are.
pub(crate) fn refuse_missing_command(arguments: &[OsString]) -> Result<(), clap::Error> {
    for (name, feature, is_enabled) in OPTIONAL_COMMANDS {
        if !is_enabled && selects(arguments, name) {
            let message = describe_missing(&format!("the command `{name}`"), feature);
            return Err(clap::Error::raw(ErrorKind::InvalidSubcommand, format!("{message}\n")));
        }
    }
    Ok(())
}

fn selects(arguments: &[OsString], command: &str) -> bool {
    let Some(position) = arguments.iter().skip(1).position(|word| word == command) else { return false };
    // The word may also be the value of an option, or an argument of another command.
    let matches = crate::args::command().ignore_errors(true).try_get_matches_from(&arguments[..position + 2]);
    matches.is_ok_and(|matches| matches.subcommand_name() == Some(command))
}

/// Says that `subject` needs a feature that this build lacks, and how to get it.
pub(crate) fn describe_missing(subject: &str, feature: &str) -> anachron::Diagnostic {
    let hint = if crate::CUSTOM_NAME.get().is_some() {
        format!("in Cargo.toml, add `features = [\"{feature}\"]` to the dependency `anachron-cli`")
    } else {
        "omit `--no-default-features` from the cargo command".to_owned()
    };
    anachron::Diagnostic::new(format!("{subject} needs the feature `{feature}`, which this build lacks"))
        .with_hint(hint)
}

/// Stands in for the arguments of `site` and `test`, whose definitions need their features.
#[cfg(not(all(feature = "programs", feature = "site")))]
pub(crate) mod placeholder {
    pub(crate) const HELP: &str = "This build lacks the command. Run it to see how to get it.";

    #[derive(clap::Args, Debug)]
    pub(crate) struct NoArgs {}

    pub(crate) type SiteArgs = NoArgs;
    pub(crate) type TestArgs = NoArgs;
}
