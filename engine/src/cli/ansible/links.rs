//! `engine links`: creates and removes the symlinks that have the names of Ansible's commands.

use super::program_name::NAMES;
use crate::cli::exit::CommandResult;
use language::diagnostic::{Diagnostic, EXIT_DONE, Kind};
use std::fs;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use terminal::output::print;

/// Create or remove links that replace Ansible's commands.
///
/// Under a name such as `ansible-playbook`, `engine` has that command's options and output. This
/// command lists the programs on `PATH` that the links shadow. It never replaces or removes a file
/// other than a link to `engine`.
#[derive(Debug, clap::Args)]
pub(crate) struct Links {
    /// Directory for the links
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Remove the links
    #[arg(long)]
    remove: bool,
    /// Print what would happen without changing anything
    #[arg(long)]
    dry_run: bool,
}

impl Links {
    pub(crate) fn run(&self) -> CommandResult {
        let search_path: Vec<PathBuf> =
            std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
        let program = std::env::current_exe().map_err(|error| self.io_error(&error))?;
        // Unlike the real path, a package manager's link on `PATH` stays valid after an upgrade.
        let mut on_path = search_path.iter().map(|directory| directory.join("engine"));
        let stable = on_path.find(|path| path.is_absolute() && is_same_file(path, &program));
        let program = stable.unwrap_or(program);
        let outcome = if self.remove {
            self.remove_links(&program)
        } else {
            self.require_free_names(&program)?;
            self.create_links(&program, &search_path)
        };
        outcome.map(|()| EXIT_DONE).map_err(|error| self.io_error(&error))
    }

    fn require_free_names(&self, program: &Path) -> Result<(), Vec<Diagnostic>> {
        for path in NAMES.map(|name| self.directory.join(name)) {
            if path.symlink_metadata().is_ok() && !is_link_to_engine(&path, program) {
                let summary = format!("`{}` exists, and is not a link to engine", path.display());
                let hint = "choose another directory, and put it first on `PATH`";
                return Err(vec![Diagnostic::input(summary).hint(hint)]);
            }
        }
        Ok(())
    }

    fn create_links(&self, program: &Path, search_path: &[PathBuf]) -> std::io::Result<()> {
        if !self.dry_run {
            fs::create_dir_all(&self.directory)?;
        }
        let own_position = search_path.iter().position(|path| is_same_file(path, &self.directory));
        for name in NAMES {
            let link = self.directory.join(name);
            let verb = if is_same_file(&link, program) {
                "Kept"
            } else if self.dry_run {
                "Would create"
            } else {
                if link.is_symlink() {
                    fs::remove_file(&link)?;
                }
                symlink(program, &link)?;
                "Created"
            };
            let mut candidates = search_path.iter().map(|path| path.join(name)).enumerate();
            let other =
                candidates.find(|(_, path)| path.is_file() && !is_link_to_engine(path, program));
            let effect = other.map_or_else(String::new, |(position, path)| {
                let relation = match own_position {
                    Some(own) if own < position => "shadows",
                    Some(_) => "is shadowed by",
                    None => "will shadow",
                };
                format!(", which {relation} {}", path.display())
            });
            print(&format!("{verb} {}{effect}\n", link.display()));
        }
        if own_position.is_none() {
            print(&format!("To use the links, put {} first on PATH.\n", self.directory.display()));
        }
        Ok(())
    }

    fn remove_links(&self, program: &Path) -> std::io::Result<()> {
        let mut links = NAMES.map(|name| self.directory.join(name)).to_vec();
        links.retain(|path| is_link_to_engine(path, program));
        if links.is_empty() {
            print(&format!("{} has no links to engine.\n", self.directory.display()));
        }
        for link in links {
            if self.dry_run {
                print(&format!("Would remove {}\n", link.display()));
            } else {
                fs::remove_file(&link)?;
                print(&format!("Removed {}\n", link.display()));
            }
        }
        Ok(())
    }

    fn io_error(&self, error: &std::io::Error) -> Vec<Diagnostic> {
        let summary = format!("cannot change the links in `{}`", self.directory.display());
        vec![Diagnostic::new(Kind::System, summary).note(error.to_string())]
    }
}

/// Returns true for a link to this program, or to another installation, which may no longer exist.
fn is_link_to_engine(path: &Path, program: &Path) -> bool {
    path.read_link().is_ok_and(|target| target.ends_with("engine") || is_same_file(path, program))
}

fn is_same_file(left: &Path, right: &Path) -> bool {
    let identity = |path: &Path| path.metadata().ok().map(|file| (file.dev(), file.ino()));
    left == right || identity(left).is_some_and(|file| Some(file) == identity(right))
}
