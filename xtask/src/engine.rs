//! `cargo xtask engine`: builds the simulator and checker as the WebAssembly module that HTML reports embed.
//!
//! `crates/page/engine/engine.bin` is gzipped and committed. Building it in `build.rs` would make every `cargo install` need a
//! second Rust target and compile the workspace twice. The module has no imports, so it cannot access the network, the
//! surrounding web page or any file. With `--quick`, the build takes half as long and the compressed module is larger.
//!
//! Two tests detect a stale module. `cargo test -p anachron-browser manifest` recomputes the hashes of runs and verdicts that
//! `engine.txt` recorded when the module was built. `cargo xtask test pages` replays the catalogue and checks histories of every
//! format in the module itself, and compares the results with the native ones. Only the release tier compares the wording.
//!
//! To verify a module that someone else built, rebuild it and compare the two files. Only the same build of the compiler
//! produces the same bytes.

use std::path::Path;
use std::process::Command;

use crate::step::run_command;
use crate::{cargo, remap_flags, target_dir};

pub(crate) const TARGET: &str = "wasm32-unknown-unknown";

/// Builds the `wasm/` workspace and packs the module into `crates/page/engine/`.
pub(crate) fn build(root: &Path, quick: bool) -> Result<(), String> {
    let profile = if quick { "quick" } else { "release" };
    let build_dir = target_dir(root).join("wasm");
    let mut compile = cargo(root);
    compile.args([
        "build",
        "--locked",
        "--manifest-path",
        "wasm/Cargo.toml",
        "--target",
        TARGET,
        "--profile",
        profile,
    ]);
    // Some searches recurse, so the module gets the same 8 MiB of stack as a native check.
    let flags = remap_flags(root) + "\x1f-Clink-arg=-zstack-size=8388608";
    compile.env("CARGO_TARGET_DIR", &build_dir).env("CARGO_ENCODED_RUSTFLAGS", flags);
    let module = build_dir.join(TARGET).join(profile).join("anachron_wasm.wasm");
    // With `--workspace`, Cargo selects the same features as for the tests, and reuses their build.
    let mut build_packer = cargo(root);
    build_packer.args([
        "build",
        "--quiet",
        "--locked",
        "--profile",
        "ci",
        "--workspace",
        "--example",
        "pack",
    ]);
    // `RUSTC` may select a different compiler for the WebAssembly target, so unset it for the native build.
    build_packer.env_remove("RUSTC");
    run_command(&mut compile).map_err(|error| {
        format!("{error}\nhint: if the target is not installed, run `rustup target add {TARGET}`")
    })?;
    run_command(&mut build_packer)?;
    let mut pack = Command::new(target_dir(root).join("ci/examples/pack"));
    run_command(pack.current_dir(root).arg(module).arg("crates/page/engine"))?;
    println!("updated crates/page/engine/; commit the result");
    Ok(())
}
