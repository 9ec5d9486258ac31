//! Times histories from the test data of Porcupine and Knossos, which this repository does not contain.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use crate::{CHECK, Result, measure};

/// The environment variable that names a directory with clones of both projects.
const CLONES: &str = "CLONES";

/// A file or a directory of files, the peer's reader for it, and whether it is linearizable.
const RECORDINGS: [(&str, &str, bool); 3] = [
    ("porcupine/test_data/kv/c50-bad.txt", "porcupine", false),
    ("porcupine/test_data/kv/c50-ok.txt", "porcupine", true),
    ("knossos/data/cas-register/good", "knossos", true),
];

/// Returns a section of the report, which is empty without the clones.
pub fn benchmark(anachron: &Path) -> Result<String> {
    let Some(clones) = std::env::var_os(CLONES) else {
        eprintln!(
            "note: skipped the recordings; set {CLONES} to a directory with clones of Porcupine and Knossos"
        );
        return Ok(String::new());
    };

    let mut section = format!(
        "\n## Recordings\n\nThe variable `{CLONES}` names a directory with clones of Porcupine and Knossos. One process checks all \
         the files of a row. The peer only splits their lines, and has a thread for each key.\n\n\
         | path | files | anachron | porcupine-rs |\n|---|---|---|---|\n"
    );
    for (path, reader, passes) in RECORDINGS {
        let files = list_files(&Path::new(&clones).join(path))?;
        let files: Vec<&str> = files.iter().map(String::as_str).collect();
        let (last, others) = files.split_last().ok_or_else(|| format!("`{path}` is empty"))?;

        let ours = measure(anachron, &[&CHECK, others].concat(), last.as_ref(), 10)?;
        let peer =
            measure(&std::env::current_exe()?, &[&["--peer", reader], others].concat(), last.as_ref(), 10)?;
        if [ours.passes, peer.passes].contains(&Some(!passes)) {
            return Err(format!("wrong verdict on `{path}`").into());
        }
        writeln!(section, "| `{path}` | {} | {ours} | {peer} |", files.len())?;
    }
    Ok(section)
}

fn list_files(path: &Path) -> Result<Vec<String>> {
    if !path.is_dir() {
        return Ok(vec![path.display().to_string()]);
    }
    fs::read_dir(path)?.map(|entry| Ok(entry?.path().display().to_string())).collect()
}
