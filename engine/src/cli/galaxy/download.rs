//! `collection download`: downloads archives for offline installation.

use super::install::read_requirements;
use super::requirements::{InstallerOptions, ServerOptions};
use crate::cli::exit::CommandResult;
use galaxy::requirements::Kind;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use std::path::PathBuf;
use terminal::escape::escape_single_line;
use terminal::output::print;

/// `ansible-galaxy collection download`.
#[derive(Debug, clap::Args)]
pub(super) struct Download {
    /// Collections, each given as `namespace.name[:VERSION_RANGE]`, a URL, an archive or a
    /// directory
    #[arg(value_name = "COLLECTION", conflicts_with = "file")]
    names: Vec<String>,
    /// Read the list from a requirements file
    #[arg(short = 'r', long = "requirements-file", value_name = "FILE")]
    file: Option<PathBuf>,
    /// Output directory for the archives and a `requirements.yml` that installs them
    #[arg(short = 'p', long, value_name = "DIR", default_value = "./collections")]
    download_path: PathBuf,
    /// Skip dependencies
    #[arg(short = 'n', long)]
    no_deps: bool,
    /// Allow pre-release versions
    #[arg(long)]
    pre: bool,
    /// Accepted for compatibility with Ansible; server responses are never cached
    #[arg(long)]
    no_cache: bool,
    /// Accepted for compatibility with Ansible; has no effect
    #[arg(long)]
    clear_response_cache: bool,
    #[command(flatten)]
    servers: ServerOptions,
}

impl Download {
    pub(super) fn run(&self) -> CommandResult {
        let (mut requirements, _) =
            read_requirements(Kind::Collection, &self.names, self.file.as_deref())?;
        requirements.retain(|requirement| requirement.kind == Kind::Collection);
        // Download everything, even collections that are already installed.
        let installer_options = InstallerOptions {
            servers: self.servers.clone(),
            force: true,
            no_dependencies: self.no_deps,
            allow_prereleases: self.pre,
            ..InstallerOptions::default()
        };
        installer_options.with_installer(|installer| {
            let mut packages = installer.resolve(&requirements)?;
            installer.fetch_missing(&mut packages, &requirements)?;
            let write_error = |error: std::io::Error| {
                vec![Diagnostic::input(format!(
                    "`{}` cannot be written: {error}",
                    self.download_path.display()
                ))]
            };
            std::fs::create_dir_all(&self.download_path).map_err(write_error)?;
            let mut list = String::from("collections:\n");
            for package in &packages {
                let version = package.locked.version.as_deref().unwrap_or("0.0.0");
                let file = format!(
                    "{}-{}.tar.gz",
                    package.locked.name.replace('.', "-"),
                    version.replace('/', "_")
                );
                let bytes =
                    package.content.as_ref().map(|content| &*content.bytes).unwrap_or_default();
                language::files::write::write_public(&self.download_path.join(&file), bytes)
                    .map_err(write_error)?;
                list.push_str(&format!("- name: {file}\n  type: file\n"));
                print(&format!(
                    "Collection '{}:{}' was downloaded successfully\n",
                    escape_single_line(&package.locked.name),
                    escape_single_line(version)
                ));
            }
            language::files::write::write_public(
                &self.download_path.join("requirements.yml"),
                list.as_bytes(),
            )
            .map_err(write_error)?;
            Ok(EXIT_DONE)
        })
    }
}
