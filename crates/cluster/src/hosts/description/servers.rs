//! The `[servers]` tables of a cluster file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anachron_vocabulary::Diagnostic;
use serde::Deserialize;
use toml::Spanned;

use super::errors::Diagnostics;
use super::root::RootSource;
use crate::hosts::SetupCache;

/// The name of the host that runs the client program.
pub(super) const CLIENT_HOST: &str = "client";

const MAX_SERVERS: usize = 64;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawServer {
    count: Option<Spanned<usize>>,
    setup: Option<String>,
    #[serde(default)]
    cache_setup: bool,
    run: String,
    #[serde(default)]
    restart: bool,
    root: Option<Spanned<PathBuf>>,
}

/// One server host.
#[derive(Clone, Debug)]
pub(super) struct Server {
    pub(super) name: String,
    /// The position in its group, starting at 1.
    pub(super) number: usize,
    pub(super) setup: Option<String>,
    pub(super) setup_cache: Option<SetupCache>,
    pub(super) run: String,
    pub(super) restarts: bool,
    pub(super) root: Option<RootSource>,
}

/// Lists the hosts of all groups. Their roots are relative to `directory`, and default to `default_root`.
pub(super) fn resolve(
    groups: &BTreeMap<Spanned<String>, RawServer>,
    directory: &Path,
    default_root: Option<&RootSource>,
    errors: &mut Diagnostics<'_>,
) -> Vec<Server> {
    let mut groups: Vec<_> = groups.iter().collect();
    anachron_sorted::by_key(&mut groups, |(name, _)| name.span().start);
    let mut servers: Vec<Server> = Vec::new();
    for (group, RawServer { count, setup, cache_setup, run, restart, root }) in groups {
        let root = errors.convert(root.as_ref(), |path| RootSource::resolve(&directory.join(path)));
        let in_range = |&count: &usize| {
            let fits = count > 0 && count <= MAX_SERVERS.saturating_sub(servers.len());
            fits.then_some(count).ok_or(
                format!("a group needs at least 1 server, and a cluster can have at most {MAX_SERVERS}")
                    .into(),
            )
        };
        for number in 1..=errors.convert(count.as_ref(), in_range).unwrap_or(1) {
            let name = if count.is_some() { format!("{group}{number}") } else { group.to_string() };
            let is_valid = name.len() < 64
                && name.starts_with(|first: char| first.is_ascii_lowercase())
                && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
            if !is_valid {
                let hint = "use at most 63 lowercase letters, digits and hyphens, and start with a letter";
                errors.add(
                    group.span(),
                    Diagnostic::new(format!("invalid host name `{name}`")).with_hint(hint),
                );
                break;
            } else if [CLIENT_HOST, "clients", "nodes", "leader", "localhost"].contains(&&*name)
                || servers.iter().any(|other| other.name == name)
            {
                errors.add(group.span(), format!("the host name `{name}` is reserved or already in use"));
                break;
            }
            servers.push(Server {
                name,
                number,
                setup: setup.clone(),
                setup_cache: cache_setup.then(SetupCache::default),
                run: run.clone(),
                restarts: *restart,
                root: root.as_ref().or(default_root).cloned(),
            });
        }
    }
    servers
}
