//! What produced a result of a node program or a cluster: the simulator, the programs and the run itself.
//!
//! ```text
//! --expect-run 3.1-9f2c41d07ab3-8feae57d1223ac3da27c766000c82569
//!              │ │ │            └ the run's fingerprint
//!              │ │ └ a hash of the scripts and binaries
//!              │ └ the version of the host simulation
//!              └ the engine version
//! ```
//!
//! A sweep file stores the same parts. Its header has the versions and a node program's scripts. The files of a cluster are known
//! only once a run has read them, so they are in its totals.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;
use std::{fmt, fs};

use anachron_environment::ENGINE;
use anachron_files::sha256::sha256;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::Fingerprint;
use serde::{Deserialize, Serialize};

/// The version of the simulation in which node programs and clusters run. It increases whenever a seed may give another run or
/// another result for an unchanged program.
pub const HOST_SIMULATION: u32 = 10;

/// The number of hexadecimal digits that are kept of a hash.
const HASH_DIGITS: usize = 12;

/// The extensions of the files that an interpreter runs.
const SCRIPT_EXTENSIONS: [&str; 15] =
    ["py", "sh", "bash", "js", "mjs", "cjs", "ts", "rb", "pl", "lua", "clj", "exs", "php", "sql", "java"];

/// The words that mark a line as one that loads other files.
const IMPORT_WORDS: [&str; 9] =
    ["import", "from", "require", "require_relative", "use", "source", ".", "exec", "load"];

/// Identifies one run of a node program or a cluster. `Display` and `FromStr` use the value of `--expect-run`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunIdentity {
    /// `None` if only a fingerprint was given.
    origin: Option<Origin>,
    fingerprint: Fingerprint,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Origin {
    engine: u32,
    host: u32,
    programs: String,
}

impl RunIdentity {
    /// Identifies a run by its programs and its fingerprint.
    pub fn new(files: &FileHashes, fingerprint: Fingerprint) -> Self {
        // The paths may differ between machines.
        let hashes: SortedSet<&str> = files.0.values().map(String::as_str).collect();
        let programs = sha256(String::from_iter(hashes).as_bytes())[..HASH_DIGITS].to_owned();
        Self { origin: Some(Origin { engine: ENGINE, host: HOST_SIMULATION, programs }), fingerprint }
    }

    /// Describes the likeliest reason why this is not the run that `expected` identifies. Another version of the simulator makes
    /// no difference if it has produced the same run from the same programs.
    pub fn difference(&self, expected: &Self) -> Option<String> {
        let origins = self.origin.as_ref().zip(expected.origin.as_ref());
        let has_other_programs = origins.is_some_and(|(own, other)| own.programs != other.programs);
        if self.fingerprint == expected.fingerprint && !has_other_programs {
            return None;
        }
        Some(match origins {
            Some((own, other)) if (own.engine, own.host) != (other.engine, other.host) => format!(
                "it comes from engine {} and host simulation {}, but this build has {} and {}",
                other.engine, other.host, own.engine, own.host
            ),
            _ if has_other_programs => "a script or a binary has changed".to_owned(),
            _ => format!("its fingerprint was {}, not {}", expected.fingerprint, self.fingerprint),
        })
    }
}

impl fmt::Display for RunIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Origin { engine, host, programs }) = &self.origin {
            write!(f, "{engine}.{host}-{programs}-")?;
        }
        write!(f, "{}", self.fingerprint)
    }
}

impl FromStr for RunIdentity {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let Some((origin, fingerprint)) = text.rsplit_once('-') else {
                return Some(Self { origin: None, fingerprint: text.parse().ok()? });
            };
            let (versions, programs) = origin.split_once('-')?;
            let (engine, host) = versions.split_once('.')?;
            let is_hash =
                programs.len() == HASH_DIGITS && programs.bytes().all(|byte| byte.is_ascii_hexdigit());
            let origin = Origin {
                engine: engine.parse().ok()?,
                host: host.parse().ok()?,
                programs: programs.to_owned(),
            };
            is_hash.then_some(Self { origin: Some(origin), fingerprint: fingerprint.parse().ok()? })
        };
        parse().ok_or_else(|| "expected the identity in a replay command, or a run's fingerprint".to_owned())
    }
}

/// The hashes of some files, by path. A path is relative to the test's directory if the file is inside it.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct FileHashes(BTreeMap<String, String>);

impl FileHashes {
    /// Hashes those of `paths` that are readable files.
    pub fn new(directory: &Path, paths: impl IntoIterator<Item: AsRef<Path>>) -> Self {
        let real = directory.canonicalize().unwrap_or_default();
        let entry = |path: &Path| {
            let name = path.strip_prefix(directory).or(path.strip_prefix(&real)).unwrap_or(path);
            let name: PathBuf = name.components().collect();
            let hash = hash_file(&directory.join(path))?;
            Some((name.to_string_lossy().into_owned(), hash[..HASH_DIGITS].to_owned()))
        };
        Self(paths.into_iter().filter_map(|path| entry(path.as_ref())).collect())
    }

    /// Hashes `files`, and the scripts that any of them names, directly or through another script.
    ///
    /// The files that a node program opens are not observed, so this searches for names, which finds most imports in any language.
    /// A name that only appears in a comment adds a file, which at worst makes a sweep start over.
    pub fn of_scripts(directory: &Path, files: impl IntoIterator<Item = PathBuf>) -> Self {
        let mut pending: Vec<PathBuf> = files.into_iter().map(|file| directory.join(file)).collect();
        let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
        while let Some(path) = pending.pop() {
            let Some(real) = path.canonicalize().ok().filter(|real| seen.insert(real.clone())) else {
                continue;
            };
            let is_small = fs::metadata(&real).is_ok_and(|file| file.is_file() && file.len() < 1 << 20);
            let text = is_small.then(|| fs::read_to_string(&real).ok()).flatten();
            if let Some(text) = text.filter(|_| is_script(&real) || real.extension().is_none()) {
                let extension = real.extension().and_then(|extension| extension.to_str()).unwrap_or("py");
                for base in [real.parent().unwrap_or(directory), directory] {
                    pending.extend(named_scripts(&text, base, extension));
                }
            }
            found.push(real);
        }
        Self::new(directory, found)
    }

    /// Hashes the files of a node program, which runs in the current directory.
    pub fn of_program(files: &[PathBuf]) -> Self {
        Self::of_scripts(&std::env::current_dir().unwrap_or_default(), files.iter().cloned())
    }

    /// Returns a file that has changed since it was hashed. A missing file counts only if it was inside `directory`, because others
    /// may be installed elsewhere on this machine.
    pub fn changed_file(&self, directory: &Path) -> Option<String> {
        let has_changed = |&(path, hash): &(&String, &String)| {
            hash_file(&directory.join(path))
                .map_or(Path::new(path).is_relative(), |current| !current.starts_with(hash))
        };
        self.0.iter().find(has_changed).map(|(path, _)| path.clone())
    }

    /// Adds the files that are not listed yet.
    pub fn extend(&mut self, other: &Self) {
        for (path, hash) in &other.0 {
            self.0.entry(path.clone()).or_insert_with(|| hash.clone());
        }
    }

    /// Returns a file that both lists have, with different contents. Files of the same name stand in for a path that `other`
    /// lacks, because a program may be installed elsewhere on another machine.
    pub fn conflict(&self, other: &Self) -> Option<String> {
        let differs = |&(path, hash): &(&String, &String)| {
            if let Some(other_hash) = other.0.get(path) {
                return other_hash != hash;
            }
            let is_namesake = |other: &str| Path::new(other).file_name() == Path::new(path).file_name();
            let mut namesakes = other
                .0
                .iter()
                .filter(|(other, _)| is_namesake(other) && !self.0.contains_key(*other))
                .peekable();
            namesakes.peek().is_some() && namesakes.all(|(_, other_hash)| other_hash != hash)
        };
        self.0.iter().find(differs).map(|(path, _)| path.clone())
    }
}

/// Returns whether a path has the extension of a script.
pub fn is_script(path: &Path) -> bool {
    path.extension().is_some_and(|extension| SCRIPT_EXTENSIONS.iter().any(|known| extension == *known))
}

/// Returns the files in `directory` that `text` loads, and any other scripts that it names. A module has the given `extension`.
fn named_scripts(text: &str, directory: &Path, extension: &str) -> BTreeSet<PathBuf> {
    let mut candidates = BTreeSet::new();
    for line in text.lines() {
        let words =
            line.split(|c: char| !c.is_alphanumeric() && !"._-/".contains(c)).filter(|word| !word.is_empty());
        let is_import = words.clone().any(|word| IMPORT_WORDS.contains(&word));
        // In `from package import module`, the first word that names a directory also applies to the later ones.
        let mut package = None;
        for word in words {
            // A leading slash may follow a variable that holds the directory.
            let paths = [word, word.trim_start_matches('/')].map(|path| directory.join(path));
            let is_loaded = |path: &PathBuf| is_script(path) || is_import && path.extension().is_none();
            candidates.extend(paths.into_iter().filter(is_loaded));
            let module = word.trim_start_matches(['.', '/']).replace('.', "/");
            if is_import && !module.is_empty() {
                let nested = package.as_ref().map(|package| format!("{package}/{module}"));
                let stems = [word.to_owned(), format!("{module}/__init__"), module.clone()];
                candidates.extend(
                    stems.into_iter().chain(nested).map(|stem| directory.join(format!("{stem}.{extension}"))),
                );
                package = package.or(directory.join(&module).is_dir().then_some(module));
            }
        }
    }
    candidates.retain(|path| path.is_file() && (is_script(path) || path.starts_with(directory)));
    candidates
}

/// Returns the SHA-256 hash of a regular file. A large file is read again only if it has been modified.
fn hash_file(path: &Path) -> Option<String> {
    const LARGE: u64 = 100_000;
    type Key = (PathBuf, u64, SystemTime);
    static CACHE: Mutex<SortedMap<Key, String>> = Mutex::new(SortedMap::new());
    let cache = || CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    let metadata = fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
    let modified = metadata.modified().ok().filter(|_| metadata.len() >= LARGE);
    let key = modified.map(|time| (path.to_owned(), metadata.len(), time));
    if let Some(hash) = key.as_ref().and_then(|key| cache().get(key).cloned()) {
        return Some(hash);
    }
    let hash = sha256(&fs::read(path).ok()?);
    cache().extend(key.map(|key| (key, hash.clone())));
    Some(hash)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(entries: &[(&str, &str)]) -> FileHashes {
        FileHashes(entries.iter().map(|&(path, hash)| (path.to_owned(), hash.to_owned())).collect())
    }

    #[test]
    fn an_identity_names_the_part_that_differs() {
        let own = RunIdentity::new(&files(&[("a", "1")]), Fingerprint(7));
        assert_eq!(own.to_string().parse(), Ok(own.clone()));
        let difference = |text: &str| own.difference(&text.parse().unwrap()).unwrap_or_default();
        let older =
            |identity: &RunIdentity| identity.to_string().replacen(&format!(".{HOST_SIMULATION}-"), ".0-", 1);
        let other_run = RunIdentity { fingerprint: Fingerprint(8), ..own.clone() };
        assert_eq!(difference(&Fingerprint(7).to_string()), "");
        assert_eq!(difference(&older(&own)), "");
        assert!(difference(&older(&other_run)).contains("host simulation 0"));
        assert!(difference(&other_run.to_string()).contains("fingerprint"));
        assert!(
            difference(&RunIdentity::new(&files(&[("a", "2")]), Fingerprint(7)).to_string())
                .contains("changed")
        );
        assert!("3.1-7".parse::<RunIdentity>().is_err());
    }

    #[test]
    fn only_different_contents_of_one_program_conflict() {
        let saved = files(&[("/old/etcd", "1"), ("/new/etcd", "2"), ("/lib/libc.so", "3")]);
        let conflict = |entries| files(entries).conflict(&saved);
        assert_eq!(conflict(&[("/new/etcd", "2"), ("/bin/sh", "4"), ("/lib64/libc.so", "3")]), None);
        assert_eq!(conflict(&[("/new/etcd", "1")]).as_deref(), Some("/new/etcd"));
        assert_eq!(conflict(&[("/lib64/libc.so", "5")]).as_deref(), Some("/lib64/libc.so"));
    }

    #[test]
    fn scripts_include_their_imports_but_no_data() {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("lib")).unwrap();
        for (name, text) in [
            ("start.sh", ". ./functions\npython3 \"$(dirname $0)\"/client.py > out.jsonl"),
            ("client.py", "from lib import retry\nfrom helper import x"),
            ("helper.py", "import client\nunrelated = 1"),
            ("lib/retry.py", "import settings"),
            ("settings.py", ""),
            ("functions", ""),
            ("unrelated.py", ""),
            ("out.jsonl", ""),
        ] {
            fs::write(directory.path().join(name), text).unwrap();
        }
        let found = FileHashes::of_scripts(directory.path(), ["start.sh".into()]).0;
        let names: Vec<String> = found.keys().map(|name| name.replace('\\', "/")).collect();
        assert_eq!(names, ["client.py", "functions", "helper.py", "lib/retry.py", "settings.py", "start.sh"]);
    }
}
