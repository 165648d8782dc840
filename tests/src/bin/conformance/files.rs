//! The contents of `/conf` on the test hosts: the targets, their environment, and the binary under
//! Ansible's command names.

use crate::{COLLECTIONS, CORE};
use ::tests::Failure;
use ::tests::hosts::cache_dir;
use ::tests::program::binary_path;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use tempfile::TempDir;

/// Debian variables for collection targets that only ship variables for other distributions.
const DEBIAN_VARS: [(&str, &str); 1] = [(
    "setup_postgresql_db/vars/Debian-12-py3.yml",
    "{pg_ver: 15, postgresql_packages: [postgresql, postgresql-common, postgresql-client, python3-psycopg], pip_packages: [],
      pg_conf_location: /etc/postgresql/15/main/postgresql.conf, pg_hba_location: /etc/postgresql/15/main/pg_hba.conf,
      pg_dir: /var/lib/postgresql/15/main, pg_auto_conf: /var/lib/postgresql/15/main/postgresql.auto.conf, postgis: postgresql-15-postgis-3}",
)];

/// The other command names under which engine is installed on the hosts.
const PROGRAMS: [&str; 8] = [
    "ansible",
    "ansible-config",
    "ansible-console",
    "ansible-doc",
    "ansible-galaxy",
    "ansible-inventory",
    "ansible-pull",
    "ansible-vault",
];

/// The variables set by ansible-test that the targets use.
const ENVIRONMENT: &str =
    "export ANSIBLE_CONFIG=/conf/ansible.cfg ANSIBLE_INVENTORY=/dev/null ANSIBLE_LIBRARY=/dev/null ANSIBLE_FORCE_COLOR=false \
ANSIBLE_FORCE_HANDLERS=true ANSIBLE_HOST_PATTERN_MISMATCH=error ANSIBLE_DEPRECATION_WARNINGS=false ANSIBLE_HOST_KEY_CHECKING=false \
ANSIBLE_RETRY_FILES_ENABLED=false ANSIBLE_DEVEL_WARNING=false ANSIBLE_ROLES_PATH=/conf/test/integration/targets \
ANSIBLE_TEST_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_TEST_PYTHON_VERSION=3.11 ANSIBLE_TEST_CI= OUTPUT_DIR=/conf/out \
INVENTORY_PATH=/conf/test/integration/inventory LANG=C.UTF-8 TERM=dumb PAGER=cat HOME=/root USER=root LOGNAME=root SHELL=/bin/bash
# Hosts have no network, so pip must accept the packages that their image has.
export PIP_NO_INDEX=1 PIP_BREAK_SYSTEM_PACKAGES=1
export PATH=/conf/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

const INVENTORY: &str = "[testgroup]\ntesthost ansible_connection=local ansible_pipelining=yes ansible_python_interpreter=/usr/bin/python3\n";

/// The unpacked source distributions.
pub(crate) struct Sources {
    core: PathBuf,
    collections: PathBuf,
}

impl Sources {
    /// Downloads any that are not cached.
    pub(crate) fn fetch() -> Result<Sources, Failure> {
        Ok(Sources { core: fetch_source(CORE)?, collections: fetch_source(COLLECTIONS)? })
    }
}

/// One overlay layer per collection for the hosts' file systems, created on first use. Copying
/// thousands of files and the binary to each fresh host would take longer than most targets.
pub(crate) struct Layers {
    sources: Sources,
    assume_remote: bool,
    directory: Mutex<TempDir>,
}

impl Layers {
    /// If `assume_remote` is set, engine treats its host as a remote machine.
    pub(crate) fn new(sources: Sources, assume_remote: bool) -> Result<Layers, Failure> {
        let directory = tempfile::Builder::new()
            .prefix("layers-")
            .tempdir_in(cache_dir().join("conformance"))?;
        Ok(Layers { sources, assume_remote, directory: Mutex::new(directory) })
    }

    /// Returns the layer for a collection's targets, or for ansible-core's.
    pub(crate) fn for_collection(
        &self,
        collection: Option<(&str, &str)>,
    ) -> Result<PathBuf, Failure> {
        let directory = self.directory.lock().unwrap_or_else(PoisonError::into_inner);
        let (name, source) = match collection {
            None => ("core".to_owned(), self.sources.core.join("test/integration")),
            Some((namespace, name)) => (
                format!("{namespace}.{name}"),
                self.sources
                    .collections
                    .join(format!("ansible_collections/{namespace}/{name}/tests/integration")),
            ),
        };
        let layer = directory.path().join(name);
        if !layer.exists() {
            populate_conf(&layer.join("conf"), &source, self.assume_remote)?;
        }
        Ok(layer)
    }
}

/// Downloads and unpacks a distribution's integration targets on first use.
fn fetch_source(distribution: &str) -> Result<PathBuf, Failure> {
    let directory = cache_dir().join("conformance").join(distribution);
    let source_dir = directory.join("source");
    if source_dir.exists() {
        return Ok(source_dir);
    }
    std::fs::create_dir_all(&directory)?;
    eprintln!("downloading {distribution} (first use only)");
    let archive = directory.join("source.tar.gz");
    let fetched = Command::new("python3")
        .args(["-c", include_str!("../../../tools/fetch.py"), distribution])
        .arg(&archive)
        .status();
    if !fetched.is_ok_and(|status| status.success()) {
        return Err(format!("{distribution} cannot be downloaded from PyPI").into());
    }
    let staging = directory.join("new");
    std::fs::create_dir_all(&staging)?;
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(&archive).arg("-C").arg(&staging).args([
        "--strip-components=1",
        "--wildcards",
        "*/integration/targets",
    ]);
    // Collection targets read their pip constraints from this directory.
    tar.args((distribution == COLLECTIONS).then_some("*/tests/utils"));
    if !tar.status()?.success() {
        return Err(format!("{} cannot be unpacked", archive.display()).into());
    }
    std::fs::remove_file(&archive)?;
    std::fs::rename(&staging, &source_dir)?;
    Ok(source_dir)
}

/// Fills the hosts' `/conf` with a distribution's targets and the executables.
fn populate_conf(conf: &Path, source: &Path, assume_remote: bool) -> Result<(), Failure> {
    std::fs::create_dir_all(conf.join("bin"))?;
    // Some targets expect these directory names in the program's output.
    std::fs::create_dir_all(conf.join("test"))?;
    let copied =
        Command::new("cp").arg("-a").arg(source).arg(conf.join("test/integration")).status()?;
    if !copied.success() {
        return Err("the targets cannot be copied".into());
    }
    if let Some(utils) =
        source.parent().map(|tests| tests.join("utils")).filter(|utils| utils.exists())
        && !Command::new("cp").arg("-a").arg(utils).arg(conf.join("test/utils")).status()?.success()
    {
        return Err("the targets' constraints cannot be copied".into());
    }
    let environment =
        format!("{ENVIRONMENT}{}", if assume_remote { "\nexport ENGINE_ASSUME_FAR=1" } else { "" });
    for (path, text) in [
        ("env", environment.as_str()),
        ("ansible.cfg", ""),
        ("test/integration/inventory", INVENTORY),
    ] {
        std::fs::write(conf.join(path), text)?;
    }
    for (path, text) in DEBIAN_VARS {
        let path = conf.join("test/integration/targets").join(path);
        if path.parent().is_some_and(Path::exists) {
            std::fs::write(path, text)?;
        }
    }
    std::os::unix::fs::symlink("targets", conf.join("test/integration/roles"))?;
    let program = conf.join("bin/ansible-playbook");
    std::fs::copy(binary_path("engine"), &program)?;
    for name in PROGRAMS {
        std::fs::hard_link(&program, conf.join("bin").join(name))?;
    }
    // ansible-test puts this script on `PATH` for targets that install their own Python packages.
    // engine needs none.
    std::fs::write(conf.join("bin/virtualenv.sh"), "")?;
    Ok(())
}
