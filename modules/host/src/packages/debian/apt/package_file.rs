//! Installs packages from `.deb` files.

use super::AptOptions;
use crate::clients::http::without_credentials;
use crate::packages::spec::PackageSpec;
use crate::packages::{PackageState, Packages, not_converged_error};
use crate::processes::environment::PrivateDirectory;
use crate::{Command, Output};
use protocol::outcome::{Failure, ModuleError};
use std::path::{Path, PathBuf};

impl Packages<'_> {
    /// Installs a package file from a path on the host or from a URL.
    pub fn converge_deb_from(
        &mut self,
        location: &str,
        options: &AptOptions,
    ) -> Result<Option<Output>, ModuleError> {
        if !location.contains("://") {
            return self.converge_deb(Path::new(location), options);
        }
        if !self.host.is_live() {
            return Err(ModuleError::Unknown(format!(
                "the contents of the package file {}",
                without_credentials(location)
            )));
        }
        let content = self.host.download(location)?;
        let directory = PrivateDirectory::new()?;
        let name = location
            .split(['?', '#'])
            .next()
            .and_then(|p| p.rsplit('/').next())
            .filter(|n| n.ends_with(".deb"));
        let file = directory.path().join(name.unwrap_or("package.deb"));
        std::fs::write(&file, content)
            .map_err(|e| ModuleError::failed(format!("cannot write {}: {e}", file.display())))?;
        self.converge_deb(&file, options)
    }

    /// Installs a `.deb` file on the host. Returns `None` if that version is installed. Fails if a
    /// newer one is, unless downgrades are allowed.
    pub(crate) fn converge_deb(
        &mut self,
        file: &Path,
        options: &AptOptions,
    ) -> Result<Option<Output>, ModuleError> {
        if self.host.files().stat_followed(file)?.is_none() {
            return Err(Failure::new(format!(
                "Unable to install package: there is no file {}",
                file.display()
            ))
            .hint("`deb` is a path on the host; fetch it first with `copy` or `get_url`")
            .into());
        }
        if !self.host.is_live() && self.host.overlay().nodes.contains_key(file) {
            return Err(ModuleError::Unknown(format!(
                "the contents of the package file {}",
                file.display()
            )));
        }
        self.repair_dpkg(&options.dpkg_options, options.lock_timeout)?;
        let path = file.to_string_lossy().into_owned();
        let fields = self.host.query(&Command::new([
            "dpkg-deb",
            "--show",
            "--showformat=${Package}:${Architecture} ${Version}",
            &path,
        ]))?;
        let text =
            fields.require_success(&format!("cannot read the package file {path}"))?.stdout_text();
        let (name, version) = text.trim().split_once(' ').unwrap_or((text.trim(), ""));
        let name = self.dpkg_database()?.canonical_name(name);
        let installed = match self.planned_version(name) {
            Some(planned) => planned,
            None => self.dpkg_database()?.versions.get(name).cloned(),
        };
        let downgrade = options.flags.iter().any(|f| f == "--allow-downgrades");
        if installed.as_deref() == Some(version) {
            return Ok(None);
        }
        if let Some(newer) = installed.filter(|installed_version| {
            !downgrade
                && protocol::model::version::compare_debian_versions(installed_version, version)
                    .is_gt()
        }) {
            let hint = format!(
                "{name} {newer} is installed and the file has {version}; to downgrade, set `allow_downgrade: true`"
            );
            return Err(self.host.failure_or_unknown(
                Failure::new("A later version is already installed").hint(hint),
            ));
        }
        let absolute = std::path::absolute(file).unwrap_or_else(|_| PathBuf::from(file));
        let args = ["install".to_string(), "--".into(), absolute.to_string_lossy().into_owned()];
        // As in Ansible, the host's default does not apply to what a file recommends.
        let install_recommends = options.install_recommends.or(Some(false));
        let output = self.run_apt_transaction(
            &args,
            &AptOptions { install_recommends, ..options.clone() },
            &[PackageSpec::parse(name)],
            &[format!("{name}={version}")],
            false,
        )?;
        if self.host.is_live()
            && self
                .dpkg_database()?
                .versions
                .get(name)
                .is_none_or(|installed_version| installed_version != version)
        {
            return Err(not_converged_error(&[name.to_string()], PackageState::Present));
        }
        Ok(output)
    }
}
