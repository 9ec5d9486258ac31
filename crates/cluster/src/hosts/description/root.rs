//! The `root` of a host: a directory, or a bundle that a container image has been unpacked to.

use std::fs;
use std::path::{Path, PathBuf};

use anachron_vocabulary::Diagnostic;
use serde::Deserialize;

/// Where hosts see the test's directory, unless their root has it already.
const TEST_DIRECTORY: &str = "/anachron/test";

/// The `PATH` of an image that sets none, as in Docker.
const IMAGE_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The variables of an image that describe a container, and that a host replaces or lacks.
const CONTAINER_VARIABLES: [&str; 4] = ["HOME", "HOSTNAME", "PWD", "TERM"];

/// The `config.json` of an OCI runtime bundle.
#[derive(Deserialize)]
struct Bundle {
    root: BundleRoot,
    #[serde(default)]
    process: BundleProcess,
}

#[derive(Deserialize)]
struct BundleRoot {
    path: PathBuf,
}

#[derive(Default, Deserialize)]
struct BundleProcess {
    #[serde(default)]
    env: Vec<String>,
}

#[derive(Clone, Debug)]
pub(super) struct RootSource {
    pub(super) directory: PathBuf,
    /// The environment that an image's programs expect.
    pub(super) variables: Vec<(String, String)>,
}

impl RootSource {
    pub(super) fn resolve(path: &Path) -> Result<Self, Diagnostic> {
        let open = |path: &Path| {
            let readable = fs::read_dir(path).and_then(|_| path.canonicalize());
            readable.map_err(|error| {
                Diagnostic::new(format!("cannot open the directory `{}`: {error}", path.display()))
                    .with_hint("a root is an unpacked container image, or \"/\"")
            })
        };
        let (mut directory, mut variables) = (open(path)?, vec![("PATH".to_owned(), IMAGE_PATH.to_owned())]);
        if directory.join("oci-layout").exists() {
            return Err(Diagnostic::new(format!(
                "`{0}` is an OCI layout, whose layers are still packed",
                directory.display()
            ))
            .with_hint(format!(
                "run `umoci unpack --rootless --image {0}:TAG DIRECTORY`, and use that directory",
                directory.display()
            )));
        }
        let config = fs::read(directory.join("config.json")).unwrap_or_default();
        if let Ok(Bundle { root, process }) = serde_json::from_slice(&config) {
            directory = open(&directory.join(root.path))?;
            let pairs = process.env.iter().filter_map(|variable| variable.split_once('='));
            let kept = pairs.filter(|(name, _)| !CONTAINER_VARIABLES.contains(name));
            variables.extend(kept.map(|(name, value)| (name.to_owned(), value.to_owned())));
        }
        Ok(Self { directory, variables })
    }

    /// Returns whether this is the machine's own root, in which the user's programs and environment work as they are.
    pub(super) fn is_machine(&self) -> bool {
        self.directory.parent().is_none()
    }

    /// Returns the path at which a host sees the test's directory.
    pub(super) fn test_directory(&self, real: &Path) -> PathBuf {
        let is_visible = self.is_machine() && !real.starts_with("/run") && !real.starts_with("/dev");
        if is_visible { real.to_owned() } else { TEST_DIRECTORY.into() }
    }
}
