//! Arguments of `check` and `verify`, including the input options that they share.

use std::path::{Path, PathBuf};

use anachron::check::{CERTIFICATE_FORMAT, FailedCas, Format, Keys, Model, Naming, ReadOptions};
use clap::builder::{PathBufValueParser, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};

use super::values::{named_value_parser, parse_expected_or_level, parse_initial};
use super::{Budget, Expected, Initial, parse_expected};
use crate::exit::describe_io_error;

/// Arguments of `check`.
#[allow(clippy::struct_excessive_bools)] // each is a separate command-line flag
#[derive(Args, Debug)]
pub(crate) struct CheckArgs {
    /// History files, or `-` to check standard input as it arrives
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Data type, such as register, key-value, queue or transactions [default: inferred]
    #[arg(
        long,
        value_name = "MODEL",
        value_parser = PossibleValuesParser::new(Model::ALL.map(Model::name)),
        hide_possible_values = true,
        long_help = model_help()
    )]
    pub model: Option<String>,
    /// Initial value as JSON, or `any` if unknown [default: null, unless the format sets one]
    ///
    /// With `any`, each object may start with any value consistent with its history. In a history of transactions, `any` makes
    /// the checker infer each key's initial value from a read that returns a value that no transaction wrote.
    ///
    /// An object such as `{"x":100,"y":50}` gives each key its own value, and its entry `*` applies to all other keys.
    ///
    /// For a semaphore, the initial value is the number of permits. For Jepsen's bank workload, it is the sum of all balances.
    ///
    /// Two formats have their own default: the empty string for Porcupine's key-value histories, and 0 for files in the
    /// `r(key,value,session,transaction)` text format.
    #[arg(long, value_name = "VALUE", value_parser = parse_initial, allow_negative_numbers = true)]
    pub initial: Option<Initial>,
    /// Also check weaker consistency levels
    ///
    /// Reports whether each consistency or isolation level holds, and shows the evidence.
    #[arg(long)]
    pub levels: bool,
    /// Exit with 0 only if every file has this verdict or meets this guarantee
    #[arg(long, value_name = "VERDICT[:KIND]", value_parser = parse_expected_or_level, long_help = EXPECT_HELP)]
    pub expect: Option<Expected>,
    /// Input options.
    #[command(flatten)]
    pub input: InputArgs,
    /// Python file that defines a custom model
    ///
    /// The file defines `initial` and `step(state, op)`, which returns the next state and the correct result. See
    /// docs/models.md#custom-models.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["model", "initial", "certificate", "verify"])]
    pub model_file: Option<PathBuf>,
    /// Print the mapping that the file is read with, and exit
    ///
    /// Save the output, correct it, and pass it with `--mapping`. It declares every ignored field, so it satisfies `--strict`.
    #[arg(long, conflicts_with_all = ["report", "certificate", "junit"], help_heading = "Input")]
    pub print_mapping: bool,
    /// Check the files as one history
    ///
    /// Use this if each client has its own file. All timestamps must come from the same clock.
    #[arg(long, conflicts_with_all = ["print_mapping", "certificate"], help_heading = "Input")]
    pub merge: bool,
    /// Maximum number of lines by which an operation on standard input may be out of order
    ///
    /// Use 0 if the lines are sorted by call time. With a smaller lag, violations are reported sooner.
    #[arg(long, value_name = "LINES", default_value_t = 10_000, help_heading = "Input")]
    pub lag: usize,
    /// Write an HTML report, or an .svg, .pdf or .png timeline
    #[arg(long, value_name = "FILE", help_heading = "Evidence")]
    pub report: Option<PathBuf>,
    /// Do not embed the checker in the HTML report
    ///
    /// This reduces the report to about a twentieth of its size, but you cannot edit the history in the report.
    #[arg(long, requires = "report", help_heading = "Evidence")]
    pub small: bool,
    /// Write a certificate for `anachron verify`
    ///
    /// A certificate contains the evidence for each object's verdict. An object whose verdict is undecided is listed without
    /// evidence.
    #[arg(long, value_name = "FILE", help_heading = "Evidence")]
    pub certificate: Option<PathBuf>,
    /// Write the results as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = "Evidence")]
    pub junit: Option<PathBuf>,
    /// Generate a certificate for each history and verify it
    #[arg(long, help_heading = "Evidence")]
    pub verify: bool,
    /// Explain each violation, even when checking many files
    #[arg(long, help_heading = "Evidence")]
    pub explain: bool,
    /// Count anomalies and search for weaker levels until the time limit
    ///
    /// By default, both take time in proportion to the verdict, and a count that is cut short says "at least". JSON, reports and
    /// certificates get more work, but also stop a count that has become expensive. With this flag, the keys that are undecided
    /// after a violation get up to half of the time, and the count gets half of the rest.
    #[arg(long, help_heading = "Evidence")]
    pub exhaustive: bool,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

fn model_help() -> String {
    format!(
        "Data type of the objects [default: inferred from the operations]\n\nModels: {}",
        Model::ALL.map(Model::name).join(", ")
    )
}

const EXPECT_HELP: &str = "\
Exit with 0 only if every file has this verdict or meets this guarantee

The verdict is `linearizable`, `not-linearizable` or `undecided`. To require a specific anomaly, append its name, as in \
`not-linearizable:stale-read`. A guarantee is an isolation level such as `snapshot-isolation`, a consistency level such as \
`sequential` or `causal`, `at-least-once` for queues, or `eventual` for sets; docs/models.md lists them.";

/// The text that follows the options in `check -h`.
pub(super) const CHECK_HELP: &str = "\
Examples:
  anachron check history.jsonl --model register --initial 0
  anachron check jepsen-etcd/*.log --model cas-register
  anachron check history.edn --expect snapshot-isolation
  tail -n +1 -f history.jsonl | anachron check - --model key-value

Exit codes: 0 linearizable, 1 violation, 2 invalid or ambiguous input,
3 undecided, 5 no successful operations or reads";

const STREAM_HELP: &str = "\
Streams:
`anachron check -` checks JSON Lines as they arrive. How soon it reports a violation depends on how operations are logged:
  - If calls and returns are separate lines ({\"event\":\"call\",…}, {\"event\":\"return\",…}), they must be in time order. A violation \
is reported once the offending operation has returned, an event with a later timestamp has arrived, and no pending operation \
could explain the result.
  - If each line is an entire operation, the lines must be sorted by call time, except that an operation may be up to `--lag` \
lines late. A violation is therefore reported `--lag` lines after it appears. If you log each operation when it returns, set \
`--lag` to the number of lines that can be logged while the slowest operation is running. An operation with an unknown outcome may \
appear anywhere in the input, so a violation is provisional until the input ends. With `--lag 0`, all lines must be sorted by \
call time, so a reported violation is final.

The command buffers the first 8 MiB (64 MiB for queues, stacks and priority queues). If a line breaks these rules before a \
violation is final, and the stream fits in the buffer, the command reads the entire stream and checks it like a file. In a longer \
stream, such a line is an error, and the command exits with code 2. The buffer grows to a quarter of `--memory` if its lines break \
these rules, have other than the standard names, or need a finer clock to order a client's operations.

If written values are unique, the checker needs little memory. For a register or key, it keeps only the values that can still be \
read. For a queue, stack or priority queue, it keeps only the current contents. A value may be reused, and still counts as unique, \
once its earlier write has become unobservable to all clients. All other objects are checked one window of operations at a time, and \
their verdict is undecided if they have too many possible states.

Without `--model`, the model is inferred from the first 1,000 lines or from the lines received before the input first pauses.

The command reads the entire stream before checking it if it contains transactions or is not JSON Lines, if you use `--levels`, \
`--verify`, `--certificate` or `--report`, or if `--expect` specifies a guarantee.";

pub(super) fn check_long_help() -> String {
    format!("{STREAM_HELP}\n\n{CHECK_HELP}")
}

/// Arguments of `verify`.
#[derive(Args, Debug)]
pub(crate) struct VerifyArgs {
    /// Certificate written by `anachron check --certificate`
    #[arg(value_name = "CERT")]
    pub certificate: PathBuf,
    /// History to verify the certificate against, or `-` for standard input
    #[arg(value_name = "HISTORY")]
    pub history: PathBuf,
    /// Exit with 0 only if the certificate proves this verdict
    #[arg(long, value_name = "VERDICT", value_parser = parse_expected)]
    pub expect: Option<Expected>,
    /// Input options.
    #[command(flatten)]
    pub input: InputArgs,
}

/// The text that follows the options in `verify -h`.
pub(super) const VERIFY_HELP: &str = "\
Examples:
  anachron check history.jsonl --certificate cert.json
  anachron verify cert.json history.jsonl
  anachron verify cert.json history.jsonl --expect not-linearizable

Exit codes:
  0  the certificate proves its verdict for this history
  1  the certificate is invalid, is for another history or fails `--expect`
  2  a file cannot be read or parsed, or an option is invalid
  3  an object is undecided, or a counterexample is too large to verify";

pub(super) fn verify_long_help() -> String {
    format!("{CERTIFICATE_FORMAT}\n\n{VERIFY_HELP}")
}

impl CheckArgs {
    /// Returns the number of histories.
    pub(crate) fn histories(&self) -> usize {
        if self.merge { 1 } else { self.files.len() }
    }

    /// Returns the files that an output must not replace.
    pub(crate) fn inputs(&self) -> Vec<&Path> {
        let mapping = self.input.mapping.iter().map(|(path, _)| path);
        self.files.iter().chain(&self.model_file).chain(mapping).map(PathBuf::as_path).collect()
    }

    /// Returns whether standard input can be checked as it arrives: the input format allows JSON Lines, and no
    /// option needs the entire history.
    pub(crate) fn can_stream(&self) -> bool {
        let expects_level = self.expect.is_some_and(|expected| expected.level.is_some());
        let needs_all = self.levels
            || expects_level
            || self.verify
            || self.certificate.is_some()
            || self.report.is_some();
        !needs_all && matches!(self.input.input_format, InputFormat::Auto | InputFormat::Jsonl)
    }
}

/// Options for reading histories.
#[derive(Args, Debug, Clone)]
pub(crate) struct InputArgs {
    /// Input format: auto, jsonl, jepsen-log or edn
    ///
    /// `auto` detects the format from the content. It also recognizes CSV, textbook notation such as `P1: W(x)1 R(x)0`,
    /// intervals drawn as bars, the JSON format of the dbcop checker, and the
    /// `r(key,value,session,transaction)` text format used by the Plume and AWDIT checkers. Any format may be compressed with
    /// gzip.
    #[arg(
        long,
        value_enum,
        default_value_t = InputFormat::Auto,
        value_name = "FORMAT",
        hide_possible_values = true,
        help_heading = "Input"
    )]
    pub input_format: InputFormat,
    /// Map fields and operations, e.g. f=op,write=Set
    ///
    /// In each rule, put the name that Anachron expects on the left, and what your file has on the right:
    /// `key=args[0]`, `arg=input.value`, `read=0`, `fail=409`, `cas.ret=output.swapped or false`, `unknown if error`.
    ///
    /// A condition or result that cannot be checked is an error. Declare what its field holds, as in `previous=old`, or pass
    /// `ignore=FIELD`. docs/history-formats.md#mappings lists all rules. These rules override those of `--mapping`.
    #[arg(long, value_name = "NAMES", help_heading = "Input")]
    pub names: Vec<Naming>,
    /// File with the rules of `--names`, one per line
    #[arg(long, value_name = "FILE", value_parser = PathBufValueParser::new().try_map(read_mapping), help_heading = "Input")]
    pub mapping: Option<(PathBuf, Naming)>,
    /// Reject unused fields, and rules of the mapping that match nothing
    #[arg(long, help_heading = "Input")]
    pub strict: bool,
    /// Whether Jepsen values are `[key value]` pairs: auto, tuples or none
    ///
    /// Jepsen tests with independent keys record each value as such a pair. `auto` detects this, `tuples` always reads values
    /// as pairs, and `none` never does.
    #[arg(
        long,
        value_name = "MODE",
        default_value = "auto",
        value_parser = named_value_parser(Keys::ALL.map(|keys| (keys.name(), keys))),
        hide_possible_values = true,
        help_heading = "Input"
    )]
    pub keys: Keys,
    /// Meaning of a failed compare-and-set: did-not-happen or observed
    ///
    /// This applies to Jepsen `:fail :cas` events that have no error. With `did-not-happen`, the operation is ignored. With
    /// `observed`, it is evidence that the register did not hold the expected value.
    #[arg(
        long,
        value_name = "MODE",
        default_value = FailedCas::default().name(),
        value_parser = named_value_parser(FailedCas::ALL.map(|choice| (choice.name(), choice))),
        hide_possible_values = true,
        help_heading = "Input"
    )]
    pub failed_cas: FailedCas,
    /// Allow negative balances in histories of Jepsen's bank workload
    #[arg(long, help_heading = "Input")]
    pub negative_balances: bool,
}

fn read_mapping(path: PathBuf) -> Result<(PathBuf, Naming), String> {
    let bytes = anachron::text_file::read_bytes(&path).map_err(|error| describe_io_error(&path, &error))?;
    Ok((path, Naming::from_file_contents(&bytes).map_err(|error| error.to_string())?))
}

impl InputArgs {
    /// Converts the arguments to options for the history parser.
    pub(crate) fn options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.format = match self.input_format {
            InputFormat::Auto => None,
            InputFormat::Jsonl => Some(Format::JsonLines),
            InputFormat::JepsenLog => Some(Format::JepsenLog),
            InputFormat::Edn => Some(Format::Edn),
        };

        options.keys = self.keys;
        options.names = self
            .mapping
            .iter()
            .map(|(_, naming)| naming)
            .chain(&self.names)
            .fold(Naming::default(), Naming::merge);
        options.strict = self.strict;
        options.failed_cas = self.failed_cas;
        options.negative_balances = self.negative_balances;
        options
    }
}

/// The values of `--input-format`.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InputFormat {
    /// Detected from the content.
    Auto,
    /// One JSON object per operation or event.
    Jsonl,
    /// Jepsen's console log.
    JepsenLog,
    /// Events in EDN, including Porcupine's key-value data.
    Edn,
}
