//! `collection build`: builds an archive from a collection's source directory.

use crate::cli::exit::CommandResult;
use galaxy::manifest;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use std::path::PathBuf;
use terminal::output::print;

/// `ansible-galaxy collection build`.
#[derive(Debug, clap::Args)]
pub(super) struct Build {
    /// Collection source directories [default: the current directory]
    #[arg(value_name = "DIR")]
    folders: Vec<PathBuf>,
    /// Output directory for the archives
    #[arg(long, value_name = "DIR", default_value = ".")]
    output_path: PathBuf,
    /// Overwrite an existing archive
    #[arg(short = 'f', long)]
    force: bool,
}

impl Build {
    pub(super) fn run(&self) -> CommandResult {
        let current_dir = [PathBuf::from(".")];
        for directory in if self.folders.is_empty() { &current_dir[..] } else { &self.folders } {
            let no_galaxy_file_error = || {
                let error = Diagnostic::input(format!(
                    "there is no `galaxy.yml` in `{}`",
                    directory.display()
                ));
                vec![error.hint("pass a collection's source directory, or create one with `engine galaxy collection init`")]
            };
            let info =
                manifest::read_galaxy_metadata(directory)?.ok_or_else(no_galaxy_file_error)?;
            let Some(version) =
                info.version.as_deref().filter(|version| semver::Version::parse(version).is_ok())
            else {
                let error = Diagnostic::input(format!(
                    "the `version` of `{}` in `{}` is not a valid version",
                    info.full_name(),
                    directory.display()
                ));
                return Err(vec![error.hint("versions have three numbers, such as `1.0.0`")]);
            };
            let path =
                self.output_path.join(format!("{}-{}-{version}.tar.gz", info.namespace, info.name));
            if path.exists() && !self.force {
                return Err(vec![
                    Diagnostic::input(format!("`{}` already exists", path.display()))
                        .hint("to overwrite it, pass `--force`"),
                ]);
            }
            let write_error = |error: std::io::Error| {
                vec![Diagnostic::input(format!("`{}` cannot be written: {error}", path.display()))]
            };
            let archive = manifest::build(directory, &info)?;
            std::fs::create_dir_all(&self.output_path).map_err(write_error)?;
            language::files::write::write_public(&path, &archive).map_err(write_error)?;
            let absolute_path = std::path::absolute(&path).unwrap_or(path);
            print(&format!(
                "Created collection for {} at {}\n",
                info.full_name(),
                absolute_path.display()
            ));
        }
        Ok(EXIT_DONE)
    }
}
