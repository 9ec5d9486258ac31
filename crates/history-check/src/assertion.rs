//! Saves the HTML report of a failed assertion.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::{env, thread};

/// The maximum length of a report's file name, without the extension. File systems commonly limit a name to 255 bytes.
const MAX_NAME_CHARS: usize = 120;

/// Returns the path for the current test's HTML report, and creates its directory.
///
/// The directory is `$ANACHRON_REPORT_DIR`, else `anachron` in Cargo's target directory, else `anachron` in the temporary
/// directory. The file is named after the current thread, which the test harness names after the test.
///
/// # Errors
/// Fails if the directory cannot be created.
pub fn report_path() -> io::Result<PathBuf> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let directory = variable("ANACHRON_REPORT_DIR").unwrap_or_else(|| {
        let target = variable("CARGO_TARGET_DIR")
            .or_else(|| variable("CARGO_MANIFEST_DIR").as_deref().map(target_directory));
        target.unwrap_or_else(env::temp_dir).join("anachron")
    });
    fs::create_dir_all(&directory)?;
    Ok(directory.join(file_name(thread::current().name())))
}

/// Returns the `target` directory that contains the running test, so that workspace members share one.
fn target_directory(manifest_directory: &Path) -> PathBuf {
    let executable = env::current_exe().unwrap_or_default();
    let mut candidates = manifest_directory.ancestors().map(|directory| directory.join("target"));
    let found = candidates.find(|target| executable.starts_with(target));
    found.unwrap_or_else(|| manifest_directory.join("target"))
}

fn file_name(thread: Option<&str>) -> String {
    let name = thread.filter(|name| !name.is_empty()).unwrap_or("report").replace("::", "-");
    let portable = |c: char| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' };
    name.chars().take(MAX_NAME_CHARS).map(portable).chain(".html".chars()).collect()
}

/// Writes a report to [`report_path`], and returns a line for the panic message with its path or the error.
pub fn save_report(write: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>) -> String {
    let saved = report_path().and_then(|path| {
        let mut file = BufWriter::new(File::create(&path)?);
        write(&mut file)?;
        file.flush().map(|()| path)
    });
    match saved {
        Ok(path) => format!("HTML report: {}", path.display()),
        Err(error) => format!("cannot write the HTML report: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thread_names_become_portable_file_names() {
        assert_eq!(file_name(Some("tests::map_is_linearizable")), "tests-map_is_linearizable.html");
        assert_eq!(file_name(Some("../a b")), "___a_b.html");
        assert_eq!(file_name(None), "report.html");
    }
}
