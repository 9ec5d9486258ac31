//! Shortens `-h` to the options that most users of a command need. `--help` and the manual pages show all of them.

use clap::{Arg, Command};

/// The options that `-h` shows for each command, in order. A command that is not listed shows all its own options.
const COMMON_OPTIONS: [(&str, &str); 15] = [
    ("run", "variant seed strategy nodes faults chaos set verbose report strict"),
    ("sweep", "strategy seeds chaos nodes faults metric plot out"),
    ("campaign", "chaos seeds time inject-bug cases bin report junit out resume strict"),
    ("compare", "strategy nodes latency loss faults set seeds plot"),
    ("merge", "out variant metric plot label report junit strict"),
    ("shrink", "variant seed strategy chaos set inject-bug out max-runs"),
    ("explore", "variant set inject-bug timeouts crashes out budget"),
    ("mutants", "seeds cases report"),
    ("check", "model initial expect levels strict report budget"),
    ("verify", "expect input-format mapping"),
    ("catalogue", "baseline update-baseline junit report max-seeds bin"),
    ("new", "node crate clone strategy nodes clients model faults set"),
    ("test", "bin workload nodes time-limit nemesis seed seeds report shrink"),
    ("cluster", "seed seeds time guided expect report logs shrink strict"),
    ("grade", "bin case verbose junit gradescope timeout"),
];

/// The only option of all commands that `-h` shows.
const COMMON_GLOBAL_OPTION: &str = "output";

/// The place of that option, which follows those of any command.
const LAST_PLACE: usize = 100;

/// Returns the parser whose `-h` has one short list of options for each command.
pub(super) fn shorten(cli: Command) -> Command {
    let cli = cli.mut_args(|option| keep_if_listed(option, COMMON_GLOBAL_OPTION).display_order(LAST_PLACE));
    COMMON_OPTIONS.into_iter().fold(cli, |cli, (name, common)| {
        cli.mut_subcommand(name, |command| command.mut_args(|option| keep_if_listed(option, common)))
    })
}

/// Hides an option from `-h` unless it is one of `names`, which also give its place.
fn keep_if_listed(option: Arg, names: &str) -> Arg {
    let Some(long) = option.get_long() else { return option };
    match names.split(' ').position(|name| name == long) {
        Some(place) => option.help_heading(None).display_order(place),
        None => option.hide_short_help(true),
    }
}

#[cfg(all(test, feature = "artefacts", feature = "clusters", feature = "programs", feature = "site"))]
mod tests {
    use super::*;

    #[test]
    fn every_common_option_exists() {
        let cli = crate::args::command();
        for (name, common) in COMMON_OPTIONS {
            let options = cli.find_subcommand(name).unwrap().get_arguments();
            let defined: Vec<&str> = options.filter_map(Arg::get_long).collect();
            let missing: Vec<&str> = common.split(' ').filter(|option| !defined.contains(option)).collect();
            assert!(missing.is_empty(), "`{name}` lacks {missing:?}");
        }
    }
}
