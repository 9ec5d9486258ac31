//! Tells which commands have more to do than to print.

use std::path::PathBuf;

use super::Command;

impl Command {
    /// Returns whether the command will write files that the user has asked for.
    pub(crate) fn writes_files(&self) -> bool {
        match self {
            Self::Run(args) => any([&args.report, &args.history, &args.trace, &args.slides]),
            Self::Check(args) => any([&args.report, &args.junit, &args.certificate]),
            Self::Sweep(args) => {
                args.search.file().is_some() || any([&args.report, &args.junit, &args.plot, &args.cases])
            }
            // A campaign with a time limit saves its failures without being asked.
            Self::Campaign(args) => {
                args.search.file().is_some()
                    || args.search.time.is_some()
                    || any([&args.report, &args.junit, &args.plot, &args.cases])
            }
            Self::Compare(args) => args.plot.is_some(),
            Self::Merge(args) => any([&args.out, &args.report, &args.junit, &args.plot]),
            Self::Catalogue(args) => args.update_baseline || any([&args.report, &args.junit]),
            #[cfg(feature = "programs")]
            Self::Test(args) => {
                args.search.file().is_some()
                    || any([&args.report, &args.history, &args.shrink, &args.log, &args.logs])
            }
            #[cfg(not(feature = "programs"))]
            #[allow(clippy::match_same_arms)] // the arm depends on a feature
            Self::Test(_) => false,
            Self::Cluster(args) => {
                args.search.file().is_some()
                    || args.guided
                    || any([&args.report, &args.history, &args.shrink, &args.log, &args.logs])
                    || any([&args.strace, &args.pcap, &args.save, &args.data])
            }
            Self::Grade(args) => any([&args.junit, &args.gradescope]),
            Self::Mutants(args) => any([&args.report, &args.cases]),
            Self::Reproduce(args) => any([&args.report, &args.plots]),
            Self::Matrix(args) => args.report.is_some(),
            Self::Shrink(args) => args.out.is_some(),
            Self::Man(args) => args.dir.is_some(),
            Self::Explore(_) | Self::Artefact(_) | Self::Site(_) | Self::New(_) => true,
            Self::Serve(_) | Self::Verify(_) | Self::List(_) | Self::Explain(_) | Self::Completions(_) => {
                false
            }
        }
    }
}

fn any<const N: usize>(paths: [&Option<PathBuf>; N]) -> bool {
    paths.into_iter().any(Option::is_some)
}
