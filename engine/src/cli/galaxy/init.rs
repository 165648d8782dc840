//! `init`: creates the directory structure for a new role or collection.

use super::skeleton::{self, Skeleton, Variables};
use crate::cli::exit::CommandResult;
use galaxy::requirements::{is_collection_name, is_valid_role_name};
use language::diagnostic::{Diagnostic, EXIT_DONE, Result};
use std::path::{Path, PathBuf};
use terminal::output::print;

/// `ansible-galaxy role init`.
#[derive(Debug, clap::Args)]
pub(super) struct Role {
    /// Name of the role, also used as its directory name
    #[arg(value_name = "NAME")]
    name: String,
    /// Template directory to copy; its `*.j2` files are rendered
    #[arg(long, value_name = "DIR")]
    role_skeleton: Option<PathBuf>,
    /// Value of the `role_type` variable in skeleton templates
    #[arg(long = "type", value_name = "TYPE", default_value = "default")]
    kind: String,
    #[command(flatten)]
    options: InitOptions,
}

/// `ansible-galaxy collection init`.
#[derive(Debug, clap::Args)]
pub(super) struct Collection {
    /// Name of the collection, as `namespace.name`
    #[arg(value_name = "NAME")]
    name: String,
    /// Template directory to copy; its `*.j2` files are rendered
    #[arg(long, value_name = "DIR")]
    collection_skeleton: Option<PathBuf>,
    #[command(flatten)]
    options: InitOptions,
}

/// Options shared by `role init` and `collection init`.
#[derive(Debug, clap::Args)]
struct InitOptions {
    /// Parent directory of the new role or collection
    #[arg(long, value_name = "DIR", default_value = ".")]
    init_path: PathBuf,
    /// Write into an existing directory, overwriting files with the same names
    #[arg(short = 'f', long)]
    force: bool,
    /// Accepted for compatibility with Ansible; this command never contacts a server
    #[arg(long)]
    offline: bool,
    /// Variables for skeleton templates: `name=value` pairs, inline YAML or JSON, or `@FILE`
    /// (repeatable)
    #[arg(short = 'e', long = "extra-vars", value_name = "VARS")]
    extra_vars: Vec<String>,
}

/// The files of a new role. `NAME` is a placeholder for its name.
const ROLE_FILES: [(&str, &str); 8] = [
    (
        "README.md",
        "# NAME\n\nWhat the role does, and on which systems.\n\n## Variables\n\n| variable | default | meaning |\n|---|---|---|\n\n## Example\n\n```yaml\n- hosts: all\n  roles:\n    - NAME\n```\n",
    ),
    ("defaults/main.yml", "---\n# Variables that users of the role may set.\n"),
    ("handlers/main.yml", "---\n# Handlers, which run when a task notifies them.\n"),
    (
        "meta/main.yml",
        "---\ngalaxy_info:\n  role_name: NAME\n  author: your name\n  description: what the role does\n  license: MIT\n  min_ansible_version: \"2.15\"\n  galaxy_tags: []\ndependencies: []\n",
    ),
    ("tasks/main.yml", "---\n# What the role does.\n"),
    ("tests/inventory", "localhost ansible_connection=local\n"),
    ("tests/test.yml", "---\n- hosts: localhost\n  roles:\n    - NAME\n"),
    ("vars/main.yml", "---\n# Variables that users of the role should not override.\n"),
];
/// The empty directories of a new role.
const ROLE_DIRECTORIES: [&str; 2] = ["files", "templates"];

/// The files of a new collection. `SPACE` is a placeholder for its namespace.
const COLLECTION_FILES: [(&str, &str); 4] = [
    ("README.md", "# SPACE.NAME\n\nWhat the collection is for.\n"),
    (
        "galaxy.yml",
        "namespace: SPACE\nname: NAME\nversion: 1.0.0\nreadme: README.md\nauthors:\n  - your name <you@example.org>\ndescription: what the collection is for\n\
         license:\n  - MIT\ntags: []\n\n# Collections that this one needs, with ranges of versions.\ndependencies: {}\nrepository: https://example.org/repository\n\n\
         # Patterns of files to exclude from the archive.\nbuild_ignore: []\n",
    ),
    ("meta/runtime.yml", "---\nrequires_ansible: \">=2.15.0\"\n"),
    (
        "plugins/README.md",
        "# Plugins\n\nEach plugin type has its own directory: `modules`, `filter`, `lookup`, `module_utils` and others.\n",
    ),
];
/// The empty directories of a new collection.
const COLLECTION_DIRECTORIES: [&str; 3] = ["docs", "plugins", "roles"];

impl InitOptions {
    /// Returns `path` below `--init-path`. Fails if it exists, unless `--force` is given.
    fn checked_destination(&self, path: &Path) -> Result<PathBuf> {
        let destination = self.init_path.join(path);
        if destination.exists() && !self.force {
            let error = Diagnostic::input(format!("`{}` already exists", destination.display()));
            return Err(Box::new(error.hint(
                "to write into it and overwrite files with the same names, pass `--force`",
            )));
        }
        Ok(destination)
    }

    /// Creates these directories and files in `path` below `--init-path`, passing each file's
    /// content through `fill`.
    fn create_files(
        &self,
        path: &Path,
        files: &[(&str, &str)],
        directories: &[&str],
        fill: impl Fn(&str) -> String,
    ) -> Result<()> {
        let destination = self.checked_destination(path)?;
        let write = || -> std::io::Result<()> {
            directories
                .iter()
                .try_for_each(|directory| std::fs::create_dir_all(destination.join(directory)))?;
            files.iter().try_for_each(|(name, text)| {
                let file = destination.join(name);
                std::fs::create_dir_all(file.parent().unwrap_or(&destination))?;
                std::fs::write(file, fill(text))
            })
        };
        write().map_err(|error| {
            Box::new(Diagnostic::input(format!(
                "`{}` cannot be written: {error}",
                destination.display()
            )))
        })
    }
}

impl Role {
    pub(super) fn run(&self) -> CommandResult {
        if !is_valid_role_name(&self.name) {
            return Err(vec![
                Diagnostic::input(format!("`{}` is not a valid role name", self.name))
                    .hint("use letters, digits, `_` and `-`"),
            ]);
        }
        match Skeleton::find("role", self.role_skeleton.as_deref())? {
            Some(skeleton) => {
                let variables = Variables::new(
                    &skeleton::role_variables(&self.name, &self.kind),
                    &self.options.extra_vars,
                )?;
                skeleton
                    .copy(&self.options.checked_destination(Path::new(&self.name))?, variables)?;
            }
            None => self.options.create_files(
                Path::new(&self.name),
                &ROLE_FILES,
                &ROLE_DIRECTORIES,
                |text| text.replace("NAME", &self.name),
            )?,
        }
        print(&format!("- Role {} was created successfully\n", self.name));
        Ok(EXIT_DONE)
    }
}

impl Collection {
    pub(super) fn run(&self) -> CommandResult {
        let Some((namespace, name)) =
            self.name.split_once('.').filter(|_| is_collection_name(&self.name))
        else {
            let error =
                Diagnostic::input(format!("`{}` is not a valid collection name", self.name));
            return Err(vec![
                error.hint("use the form `namespace.name`, with only letters, digits and `_`"),
            ]);
        };
        let path = Path::new(namespace).join(name);
        match Skeleton::find("collection", self.collection_skeleton.as_deref())? {
            Some(skeleton) => {
                let variables = Variables::new(
                    &skeleton::collection_variables(namespace, name),
                    &self.options.extra_vars,
                )?;
                skeleton.copy(&self.options.checked_destination(&path)?, variables)?;
            }
            None => {
                let fill = |text: &str| text.replace("SPACE", namespace).replace("NAME", name);
                self.options.create_files(
                    &path,
                    &COLLECTION_FILES,
                    &COLLECTION_DIRECTORIES,
                    fill,
                )?;
            }
        }
        print(&format!("- Collection {} was created successfully\n", self.name));
        Ok(EXIT_DONE)
    }
}
