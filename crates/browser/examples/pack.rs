//! Compresses the WebAssembly module and writes it with its manifest. `cargo xtask engine` runs this.
//!
//! ```sh
//! cargo run -p anachron-browser --example pack -- engine.wasm crates/page/engine
//! ```

#![allow(clippy::disallowed_methods)] // This build tool reads and writes files.

use std::env;
use std::fs;
use std::io::{self, Write as _};
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;

fn main() -> io::Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [module, directory] = arguments.as_slice() else {
        return Err(io::Error::other("usage: pack <MODULE> <DIR>"));
    };
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(&fs::read(module)?)?;
    fs::write(Path::new(directory).join("engine.bin"), encoder.finish()?)?;
    fs::write(Path::new(directory).join("engine.txt"), anachron_browser::engine_manifest())
}
