//! Finds which top-level modules of a crate depend on which, by reading its source files.
//!
//! A module depends on another if it names an item of that module, either by its path or through a re-export in `lib.rs`. It also
//! depends on it if it calls a method that the other module adds to a type from elsewhere, because such a call needs no import.
//! Unit tests, comments and the imports of a migration do not count.

use std::collections::{BTreeMap, BTreeSet};

use super::Edges;

/// The text of each file, by its path under `src/`.
pub(crate) type Sources = BTreeMap<String, String>;

/// The path of a migration within its module. Whatever reads stored data may call it, even from a lower layer.
const MIGRATION: [&str; 3] = [":", ":", "migrate"];

/// The keywords that are followed by the name of a new item.
const ITEM_KEYWORDS: [&str; 6] = ["struct", "enum", "type", "fn", "const", "trait"];

struct File<'a> {
    /// The names of the modules from the crate's root to this file.
    path: Vec<&'a str>,
    tokens: Vec<&'a str>,
}

impl<'a> File<'a> {
    fn new(name: &'a str, text: &'a str) -> Self {
        let path = name.trim_end_matches(".rs").split('/').filter(|part| *part != "mod").collect();
        let production = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(text);
        let lines = production.lines().filter(|line| !line.trim_start().starts_with("//"));
        Self { path, tokens: lines.flat_map(tokenize).collect() }
    }

    fn module(&self) -> &'a str {
        self.path[0]
    }

    /// Returns the names that follow one of these keywords.
    fn names_after(&self, keywords: &[&str]) -> Vec<&'a str> {
        self.tokens.windows(2).filter(|pair| keywords.contains(&pair[0])).map(|pair| pair[1]).collect()
    }

    /// Returns the first name of each path that starts at the crate's root.
    fn root_names(&self) -> Vec<&'a str> {
        let through_parents = ["super", ":", ":"].repeat(self.path.len());
        let mut names = Vec::new();
        for start in 0..self.tokens.len() {
            let tail = &self.tokens[start..];
            if let Some(path) =
                tail.strip_prefix(&["crate", ":", ":"]).or(tail.strip_prefix(&through_parents[..]))
                && !path[1..].starts_with(&MIGRATION)
            {
                names.extend(first_names(path));
            }
        }
        names
    }

    /// Returns the type and the name of each method in an inherent `impl` block.
    fn methods(&self) -> Vec<(&'a str, &'a str)> {
        let mut methods = Vec::new();
        for start in (0..self.tokens.len()).filter(|&index| self.tokens[index] == "impl") {
            let tail = &self.tokens[start..];
            let Some(brace) = tail.iter().position(|token| *token == "{") else { continue };
            let (header, body) = tail.split_at(brace);
            let owner = header.iter().find(|token| token.len() > 1 && token.starts_with(char::is_uppercase));
            let is_inherent = !header.contains(&"for") && !header.contains(&")");
            if let Some(owner) = owner.filter(|_| is_inherent) {
                methods.extend(in_braces_after(body, &["fn"]).into_iter().map(|name| (*owner, name)));
            }
        }
        methods
    }

    fn calls(&self, method: &str) -> bool {
        self.tokens.windows(3).any(|call| matches!(call, ["." | ":", name, "("] if *name == method))
    }
}

/// Splits a line into words and single punctuation marks.
fn tokenize(line: &str) -> Vec<&str> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let mut tokens = Vec::new();
    let mut rest = line.trim_start();
    while let Some(first) = rest.chars().next() {
        let length =
            if is_word(first) { rest.find(|c| !is_word(c)).unwrap_or(rest.len()) } else { first.len_utf8() };
        tokens.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    tokens
}

/// Returns `a` for `a::b`, and `a` and `c` for `{a::b, c::{d, e}}`.
fn first_names<'a>(path: &[&'a str]) -> Vec<&'a str> {
    if path[0] == "{" { in_braces_after(path, &["{", ","]) } else { vec![path[0]] }
}

/// Returns the tokens that follow one of `markers` directly inside the braces with which `tokens` start.
fn in_braces_after<'a>(tokens: &[&'a str], markers: &[&str]) -> Vec<&'a str> {
    let mut found = Vec::new();
    let mut depth = 0;
    for pair in tokens.windows(2) {
        depth += i32::from(pair[0] == "{") - i32::from(pair[0] == "}");
        if depth == 0 {
            break;
        }
        if depth == 1 && markers.contains(&pair[0]) {
            found.push(pair[1]);
        }
    }
    found
}

/// Returns the module behind each name at the crate's root: a module itself, or an item that `lib.rs` re-exports.
fn root_modules<'a>(root: &File<'a>, files: &[File<'a>]) -> BTreeMap<&'a str, &'a str> {
    let mut modules = BTreeMap::new();
    for statement in root.tokens.split(|token| *token == ";") {
        let Some(start) = statement.iter().position(|token| *token == "use") else { continue };
        let [module, names @ ..] = &statement[start + 1..] else { continue };
        let Some(file) = files.iter().find(|file| file.path == [*module]) else { continue };
        let names = if names.contains(&"*") { file.names_after(&ITEM_KEYWORDS) } else { names.to_vec() };
        modules.extend(names.into_iter().map(|name| (name, *module)));
    }
    modules.extend(files.iter().map(|file| (file.module(), file.module())));
    modules
}

/// Returns the methods that a module adds to a type of another module, each with the module that adds it.
///
/// A method whose name is ambiguous without the receiver's type is left out.
fn added_methods<'a>(files: &[File<'a>]) -> Vec<(&'a str, &'a str)> {
    let mut definitions: BTreeMap<&str, usize> = BTreeMap::new();
    let mut types = BTreeSet::new();
    for file in files {
        for name in file.names_after(&["fn"]) {
            *definitions.entry(name).or_default() += 1;
        }
        types.extend(file.names_after(&["struct", "enum"]).into_iter().map(|name| (file.module(), name)));
    }

    let mut added = Vec::new();
    for file in files {
        for (owner, name) in file.methods() {
            if definitions.get(name) == Some(&1) && !types.contains(&(file.module(), owner)) {
                added.push((name, file.module()));
            }
        }
    }
    added
}

/// Returns the modules on which each top-level module depends.
pub(crate) fn dependencies(sources: &Sources) -> Edges {
    let root = File::new("lib.rs", &sources["lib.rs"]);
    let files = sources.iter().map(|(name, text)| File::new(name, text));
    let files: Vec<File<'_>> =
        files.filter(|file| file.path != ["lib"] && !file.path.contains(&"tests")).collect();
    let modules = root_modules(&root, &files);
    let added = added_methods(&files);

    let mut edges = Edges::new();
    for file in &files {
        let targets = edges.entry(file.module().to_owned()).or_default();
        let imported = file.root_names().into_iter().filter_map(|name| modules.get(name).copied());
        let called = added.iter().filter(|(method, _)| file.calls(method)).map(|&(_, module)| module);
        targets.extend(imported.chain(called).filter(|module| *module != file.module()).map(str::to_owned));
    }
    edges
}
