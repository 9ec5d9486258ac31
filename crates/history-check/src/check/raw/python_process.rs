//! Exchanges messages with the process that runs a Python model. `python/anachron/_model.py` describes them.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;
use std::{env, fs, thread};

use anachron_vocabulary::Diagnostic;
use serde_json::Value as Json;

use crate::check::Error;
use crate::check::analysis::Deadline;

const SERVER: &str =
    include_str!(concat!("../../../", env!("ANACHRON_PYTHON_SOURCES"), "/anachron/_model.py"));

/// How often the deadline is tested while the model is busy.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The reason why a request has no reply.
pub(super) enum Failure {
    /// Time ran out, or the check was interrupted.
    Stopped,
    /// The model's process reached a limit such as `ulimit -v`, which it inherits.
    OutOfMemory,
    Model(String),
}

pub(super) struct ModelProcess {
    child: Option<Child>,
    requests: Box<dyn Write>,
    replies: Replies,
}

type Replies = Arc<Mutex<Receiver<String>>>;

/// The replies of the parent process. Connections share them, because an earlier one's reader would take a later one's
/// first reply.
static PARENT_REPLIES: LazyLock<Replies> = LazyLock::new(|| read_replies(io::stdin()));

/// Reads on another thread, which lets the check give up on a model that never replies.
fn read_replies(source: impl Read + Send + 'static) -> Replies {
    let (sender, replies) = mpsc::channel();
    thread::spawn(move || {
        BufReader::new(source).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
    });
    Arc::new(Mutex::new(replies))
}

impl ModelProcess {
    /// Runs a model file. If `path` is `-`, the parent process has the model: it reads requests from this process's
    /// standard error, and replies on its standard input.
    pub(super) fn start(path: &Path) -> Result<Self, Error> {
        if path.as_os_str() == "-" {
            return Ok(Self {
                child: None,
                requests: Box::new(io::stderr()),
                replies: PARENT_REPLIES.clone(),
            });
        }
        fs::File::open(path).map_err(|source| Error::Read { path: path.to_owned(), source })?;
        let default = if cfg!(windows) { "python" } else { "python3" };
        let python = env::var_os("ANACHRON_PYTHON").unwrap_or_else(|| default.into());
        // `-c` puts the working directory first on the module path, where files next to a history could replace
        // standard modules.
        let launcher = "import sys; sys.path = [p for p in sys.path if p]; exec(sys.argv.pop(1))";
        let mut command = Command::new(&python);
        command.args(["-c", launcher, SERVER]).arg(path).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().map_err(|error| {
            let hint = "set `ANACHRON_PYTHON` to Python 3.10 or later";
            Error::Model(
                Diagnostic::new(format!("cannot run `{}` for the model: {error}", python.display()))
                    .with_hint(hint),
            )
        })?;
        let (requests, replies) =
            child.stdin.take().zip(child.stdout.take()).expect("both streams are pipes");
        Ok(Self { child: Some(child), requests: Box::new(requests), replies: read_replies(replies) })
    }

    /// Sends a request, which is a JSON array, and waits for its reply.
    pub(super) fn call(&mut self, request: &str, deadline: &Deadline<'_>) -> Result<Json, Failure> {
        // If this fails, the process has exited, which the loop below reports.
        let _ = self.requests.write_all(format!("\x1e{request}\n").as_bytes());
        let replies = self.replies.lock().unwrap_or_else(PoisonError::into_inner);
        let line = loop {
            match replies.recv_timeout(POLL_INTERVAL) {
                _ if deadline.has_passed() => return Err(Failure::Stopped),
                Ok(line) => break line,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(Failure::Model("its process exited".to_owned()));
                }
            }
        };
        let mut reply: Json = serde_json::from_str(&line).unwrap_or_default();
        if reply.get("out_of_memory").is_some() {
            return Err(Failure::OutOfMemory);
        }
        match reply.get_mut("ok") {
            Some(result) => Ok(result.take()),
            None => Err(Failure::Model(
                reply["error"].as_str().map_or_else(|| format!("unexpected output {line:?}"), str::to_owned),
            )),
        }
    }
}

impl Drop for ModelProcess {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
