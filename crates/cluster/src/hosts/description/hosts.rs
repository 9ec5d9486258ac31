//! Builds the commands and the environment of each host.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use anachron_supervisor::environment::{CONSTANTS, padded, search_paths};
use anachron_vocabulary::VirtualDuration;

use super::file::{ClientProgram, ClusterFile};
use super::root::RootSource;
use super::servers::CLIENT_HOST;
use crate::hosts::{HostSpec, Root};

fn variable(name: &str, value: &dyn AsRef<OsStr>) -> (OsString, OsString) {
    (name.into(), value.as_ref().to_owned())
}

impl ClusterFile {
    /// Returns the path of the test's directory on a host with this root.
    fn directory_in(&self, root: Option<&RootSource>) -> PathBuf {
        root.map_or_else(|| self.directory.clone(), |root| root.test_directory(&self.directory))
    }

    /// Returns the variables that every host with this root has. Later ones override earlier ones.
    fn common_environment(&self, root: Option<&RootSource>) -> Vec<(OsString, OsString)> {
        let mut common = Vec::from(CONSTANTS.map(|(name, value)| variable(name, &value)));
        if let Some(image) = root.filter(|root| !root.is_machine()) {
            common.extend(image.variables.iter().map(|(name, value)| variable(name, value)));
        } else {
            common.extend(search_paths());
        }
        common.push(variable("CLUSTER_DIR", &padded(self.directory_in(root))));
        common.extend(self.variables.iter().map(|(name, value)| variable(name, value)));
        common
    }

    /// Returns the specification of each server's host, followed by that of the client's host. A Python client runs with the
    /// interpreter `python`, on a disk that starts with the files in `package`.
    pub(crate) fn hosts(
        &self,
        python: Option<&Path>,
        package: &'static [(&'static str, &'static str)],
        duration: VirtualDuration,
        seed: u64,
    ) -> Vec<HostSpec> {
        let host =
            |name: &str, run: &str, root: Option<&RootSource>, extra: &[(OsString, OsString)]| HostSpec {
                name: name.to_owned(),
                run: run.to_owned(),
                environment: [&self.common_environment(root), extra].concat(),
                root: root.map(|root| Root {
                    source: root.directory.clone(),
                    test_directory: self.directory.clone(),
                    test_mount: root.test_directory(&self.directory),
                }),
                ..HostSpec::default()
            };
        let mut specs = Vec::new();
        for server in &self.servers {
            let mut spec = host(
                &server.name,
                &server.run,
                server.root.as_ref(),
                &[variable("INDEX", &server.number.to_string())],
            );
            (spec.setup, spec.restarts) = (server.setup.clone(), server.restarts);
            spec.setup_cache.clone_from(&server.setup_cache);
            spec.has_writeback_journal = self.has_writeback_journal;
            spec.preempts = self.preempts[usize::from(seed % 2 == 1)];
            specs.push(spec);
        }
        let names: Vec<&str> = self.servers.iter().map(|server| &*server.name).collect();
        let mut client_variables = vec![
            variable("ANACHRON_SEED", &seed.to_string()),
            // A fixed width keeps the addresses on the stack unchanged when shrinking shortens a run.
            variable(
                "ANACHRON_DURATION",
                &format!("{:015.9}", std::time::Duration::from_nanos(duration.0).as_secs_f64()),
            ),
            variable("ANACHRON_CLIENTS", &self.clients.to_string()),
            variable("ANACHRON_RATE", &self.rate.to_string()),
            variable("ANACHRON_SERVERS", &names.join(" ")),
        ];
        client_variables.extend(self.workload.variables().map(|(name, value)| variable(name, &value)));
        for (field, name, timeout) in [
            ("boot_timeout", "ANACHRON_BOOT_TIMEOUT", self.times.boot_timeout),
            ("recovery_timeout", "ANACHRON_RECOVERY_TIMEOUT", self.times.recovery_timeout),
        ] {
            let seconds = std::time::Duration::from_nanos(timeout.0).as_secs_f64().to_string();
            client_variables.extend(self.table.contains_key(field).then(|| variable(name, &seconds)));
        }
        let root = self.client_root.as_ref();
        specs.push(match &self.client {
            ClientProgram::Shell(command) => host(CLIENT_HOST, command, root, &client_variables),
            ClientProgram::Python(class) => {
                let class = Path::new(class);
                let class = class
                    .strip_prefix(&self.directory)
                    .map_or(class.to_owned(), |rest| self.directory_in(root).join(rest));
                client_variables.extend([
                    variable("ANACHRON_PYTHON", &python.map_or("python3".into(), padded)),
                    variable("ANACHRON_CLASS", &padded(class)),
                ]);
                // Python finds the package in the working directory.
                let run = r#"exec "$ANACHRON_PYTHON" -m anachron._lab.simulated "$ANACHRON_CLASS""#;
                HostSpec { files: package, ..host(CLIENT_HOST, run, root, &client_variables) }
            }
        });
        specs
    }
}
