//! `cargo xtask engine`: the simulator and the judge as WebAssembly, for the page of a run.

use std::path::Path;

use crate::step::program;
use crate::{cargo, target};

const TARGET: &str = "wasm32-unknown-unknown";

/// Builds the workspace `wasm/` and packs what comes out into `crates/page/engine/`.
pub(crate) fn build(root: &Path, quick: bool) -> Result<(), String> {
    let profile = if quick { "quick" } else { "release" };
    let folder = target(root).join("wasm");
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
    compile.env("CARGO_TARGET_DIR", &folder);
    let module = folder.join(TARGET).join(profile).join("anachron_wasm.wasm");
    let mut pack = cargo(root);
    pack.args(["run", "--quiet", "--locked", "-p", "anachron-page", "--example", "pack", "--"]);
    // The compiler may be another one for this target: RUSTC names it.
    pack.env_remove("RUSTC").arg(module).arg("crates/page/engine");
    program(&mut compile).map_err(|why| {
        format!("{why}\nhint: if the target is not installed, run `rustup target add {TARGET}`")
    })?;
    program(&mut pack)?;
    println!("updated crates/page/engine/; commit the result");
    Ok(())
}
