//! Errors that prevent a check.

use std::io;
use std::path::PathBuf;

use anachron_checker::proof::Flaw;
use anachron_checker::{InvalidOperation, Problem};
use anachron_history::Malformed;
use anachron_vocabulary::Diagnostic;

use super::{Ambiguous, IsolationLevel, Model, OperationId, ParseError};

/// The reason why a history has no verdict. A violation is not an error.
///
/// A message may continue with lines that start with `hint:`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The file cannot be read.
    #[error("cannot read `{}`: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The input does not fit in memory.
    #[error("not enough memory to read the history")]
    TooLarge,
    /// The input is not a history in any supported format.
    #[error(transparent)]
    Parse(Box<ParseError>),
    /// The calls and returns are inconsistent.
    #[error(transparent)]
    Malformed(#[from] Malformed),
    /// An operation refers to a client or key that is missing from the history's name tables.
    #[error("operation {} refers to a client or key that has no name in the history", .0.0)]
    Unnamed(OperationId),
    /// Two readings of the file have different verdicts, so the mapping must declare one.
    #[error("{0}")]
    Ambiguous(Ambiguous),
    /// No model was given, and the operations match none or several.
    #[error("cannot infer the model: {0}")]
    UnknownModel(Diagnostic),
    /// The initial value is missing or does not suit the model.
    #[error("{0}")]
    InvalidInitial(Diagnostic),
    /// The model does not support an operation, its argument or its result.
    #[error(transparent)]
    Unsupported(#[from] InvalidOperation),
    /// An isolation level was requested for a history that does not consist of transactions.
    #[error("the isolation level `{level}` requires transactions, but the model is `{model}`")]
    NotTransactions {
        /// The requested level.
        level: IsolationLevel,
        /// The history's model.
        model: Model,
    },
    /// The expected guarantee is not defined for the model or for this history.
    #[error("{0}")]
    Guarantee(Diagnostic),
    /// The verifier rejected a certificate that the checker produced. This is a bug in Anachron.
    #[error("the certificate for {key:?} is invalid: {flaw}")]
    InvalidCertificate {
        /// The name of the object.
        key: String,
        /// The flaw that the verifier found.
        flaw: Flaw,
    },
    /// The history has no violation of its model, but it has a result that the model does not check and that may be wrong.
    #[error("{0}")]
    Unchecked(Diagnostic),
    /// A custom model failed, or the `etcd`, `watch` or custom model cannot check this history with these settings.
    #[error("{0}")]
    Model(Diagnostic),
}

impl From<ParseError> for Error {
    fn from(error: ParseError) -> Self {
        Self::Parse(Box::new(error))
    }
}

/// Describes an operation that the model rejects by its name in the file. `words` comes from [`Input::operation_words`](super::Input::operation_words).
#[doc(hidden)] // internal, but `anachron` re-exports the module
pub fn describe_unsupported(error: &InvalidOperation, words: &[(String, String)]) -> Diagnostic {
    let InvalidOperation { id, name, model, problem: Problem::Unknown } = error else {
        return error.to_string().into();
    };
    let word = words.iter().find(|(standard, _)| standard == name).map_or(*name, |(_, word)| word);
    Diagnostic::new(format!("the `{model}` model does not support `{word}` (operation {})", id.0)).with_hint(
        format!(
            "supported operations are `{}`; if `{word}` is one of them, map it with `--names`",
            model.operations().join("`, `")
        ),
    )
}
