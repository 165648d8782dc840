//! `collection build`: builds an archive from a collection's source directory.

use crate::cli::exit::Done;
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
    pub(super) fn run(&self) -> Done {
        let here = [PathBuf::from(".")];
        for folder in if self.folders.is_empty() { &here[..] } else { &self.folders } {
            let missing = || {
                let error = Diagnostic::input(format!(
                    "there is no `galaxy.yml` in `{}`",
                    folder.display()
                ));
                vec![error.hint("name the folder of a collection; `engine galaxy collection init` makes a new one")]
            };
            let info = manifest::source(folder)?.ok_or_else(missing)?;
            let Some(version) =
                info.version.as_deref().filter(|version| semver::Version::parse(version).is_ok())
            else {
                let error = Diagnostic::input(format!(
                    "the `version` of `{}` in `{}` is not a valid version",
                    info.full_name(),
                    folder.display()
                ));
                return Err(vec![error.hint("versions have three numbers, such as `1.0.0`")]);
            };
            let path =
                self.output_path.join(format!("{}-{}-{version}.tar.gz", info.namespace, info.name));
            if path.exists() && !self.force {
                return Err(vec![
                    Diagnostic::input(format!("`{}` already exists", path.display()))
                        .hint("`--force` replaces it"),
                ]);
            }
            let failed = |error: std::io::Error| {
                vec![Diagnostic::input(format!("`{}` cannot be written: {error}", path.display()))]
            };
            let packed = manifest::build(folder, &info)?;
            std::fs::create_dir_all(&self.output_path).map_err(failed)?;
            language::files::write::shared(&path, &packed).map_err(failed)?;
            let whole = std::path::absolute(&path).unwrap_or(path);
            print(&format!("Created collection for {} at {}\n", info.full_name(), whole.display()));
        }
        Ok(EXIT_DONE)
    }
}
