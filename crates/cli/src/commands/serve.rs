//! `anachron serve`: serves the saved results of `anachron test` over HTTP.

use std::io;

use anachron::programs::Server;
use anachron_report::jsonl;
use anachron_report::notice::Notice;
use serde_json::json;

use crate::args::ServeArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::{exit_on_signal, interrupted};
use crate::output::Output;
use crate::output_target::display_path;

/// Serves the `--store` directory until a signal arrives.
pub(crate) fn serve(args: &ServeArgs, output: &mut Output) -> Result<Exit, CliError> {
    let ServeArgs { store, host, port } = args;
    let name = display_path(store);
    if store.exists() && !store.is_dir() {
        return Err(CliError::usage(format!("cannot serve `{name}`: it is not a directory")));
    }
    let server = Server::bind(store, (&**host, *port)).map_err(|error| {
        let option = match error.kind() {
            io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied => "port with `--port`",
            _ => "address with `--host`",
        };
        CliError::usage(format!("cannot listen on `{host}:{port}`: {error}"))
            .with_hint(format_args!("choose another {option}"))
    })?;
    if !store.exists() {
        let text = format!("`{name}` does not exist yet");
        output.notify(Notice::note("no-store", text).with_hint("`anachron test` creates it"));
    }
    let url = format!("http://{}/", server.address());
    output.verbatim(&format!("Serving {name} at {url} (press Ctrl-C to stop)\n"))?;
    output.json_line(|| jsonl::line("serve", json!({ "url": url })))?;
    output.flush()?;
    exit_on_signal(|| if interrupted() { Ok(Exit::Interrupted) } else { server.run() })
}
