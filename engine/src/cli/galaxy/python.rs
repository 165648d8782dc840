//! The part of `engine install` that fetches ansible-core for Python modules and plugins.

use crate::cli::setup::config::Config;
use galaxy::Installer;
use galaxy::python::{self, Wheel};
use galaxy::requirements::Kind;
use language::core_version;
use language::diagnostic::{Diagnostic, Kind as ErrorKind, Result};
use std::path::PathBuf;
use terminal::escape::escape_single_line;
use terminal::paint::Paint;

/// The Python packages of one `engine install`.
pub(super) struct PythonPackages {
    /// The wheels in the lock file.
    pub(super) locked: Vec<Wheel>,
    /// True with `--locked`.
    pub(super) only_locked: bool,
}

/// The result of installing them.
pub(super) struct InstalledPackages {
    /// The wheels to record in the lock file.
    pub(super) wheels: Vec<Wheel>,
    /// One line for each package that was installed.
    pub(super) report: String,
    /// The reason why the packages are missing, if `engine install` succeeds without them.
    pub(super) warning: Option<Box<Diagnostic>>,
}

impl PythonPackages {
    /// Returns the wheels that the project should have. `is_needed` is true if it has modules or
    /// plugins that import Ansible's library.
    fn required_wheels(&self, installer: &Installer<'_>, is_needed: bool) -> Result<Vec<Wheel>> {
        if let Some(version) = core_version::configured()
            && let Some(core) = self.locked.iter().find(|wheel| wheel.name == "ansible-core")
            && !version.has_series_of(&core.version)
        {
            if !self.only_locked {
                return Ok(Wheel::defaults());
            }
            let error = Diagnostic::input(format!(
                "the lock file has ansible-core {}, but `ansible_core_version` selects {version}",
                core.version
            ));
            return Err(Box::new(error.hint("to update it, run `engine install`")));
        }
        Ok(if self.only_locked || !installer.upgrade && !self.locked.is_empty() {
            self.locked.clone()
        } else if is_needed {
            Wheel::defaults()
        } else {
            Vec::new()
        })
    }

    /// Returns one line for each package that `install` would install.
    pub(super) fn preview(&self, installer: &Installer<'_>, is_needed: bool) -> Result<String> {
        let wheels = self.required_wheels(installer, is_needed)?;
        let is_current = wheels.is_empty()
            || package_index().is_none()
            || python::is_installed(&wheels, &collections_root(installer)?);
        Ok(if is_current { String::new() } else { format_added_wheels(&wheels) })
    }

    /// Installs the packages. Many modules work without them, so it is only a warning if they are
    /// unavailable, except with `--locked`.
    pub(super) fn install(
        &self,
        installer: &Installer<'_>,
        is_needed: bool,
    ) -> Result<InstalledPackages> {
        let unchanged = |wheels: Vec<Wheel>, warning: Option<Box<Diagnostic>>| InstalledPackages {
            wheels,
            report: String::new(),
            warning,
        };
        let Some(index) = package_index() else { return Ok(unchanged(self.locked.clone(), None)) };
        let wheels = self.required_wheels(installer, is_needed)?;
        if wheels.is_empty() {
            return Ok(unchanged(wheels, None));
        }
        let target = match collections_root(installer) {
            Err(error) if !self.only_locked => {
                return Ok(unchanged(self.locked.clone(), Some(error)));
            }
            target => target?,
        };
        if !installer.force && python::is_installed(&wheels, &target) {
            return Ok(unchanged(wheels, None));
        }
        let progress = |name: &str| (installer.progress)(name);
        match python::install(&wheels, &target, &index, &installer.cache, &progress) {
            Ok(()) => Ok(InstalledPackages {
                report: format_added_wheels(&wheels),
                wheels,
                warning: None,
            }),
            Err(error) if error.kind == ErrorKind::System && !self.only_locked => {
                Ok(unchanged(self.locked.clone(), Some(error)))
            }
            Err(error) => Err(error),
        }
    }
}

/// Returns the directory that contains the `ansible_collections` into which collections are
/// installed.
fn collections_root(installer: &Installer<'_>) -> Result<PathBuf> {
    let mut directory = installer.places.writable_dir(Kind::Collection)?;
    directory.pop();
    Ok(directory)
}

/// Returns the configured package index or directory of wheels; `None` if fetching is off.
fn package_index() -> Option<String> {
    let configured = Config::read().text("ENGINE_PYTHON_INDEX", "engine", "python_index");
    let index = configured
        .or_else(|| std::env::var("PIP_INDEX_URL").ok())
        .filter(|index| !index.is_empty())
        .unwrap_or_else(|| python::DEFAULT_INDEX.to_owned());
    (index != "off").then_some(index)
}

fn format_added_wheels(wheels: &[Wheel]) -> String {
    let added = Paint::stdout().green("+");
    let lines = wheels.iter().map(|wheel| {
        format!(
            "{added} Python package {} {}\n",
            escape_single_line(&wheel.name),
            escape_single_line(&wheel.version)
        )
    });
    lines.collect()
}
