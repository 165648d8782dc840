//! The step that installs a project's roles and collections.

use super::deployment::lines;
use super::{git, run_engine};
use crate::cli::exit::CommandResult;
use galaxy::requirements::DEFAULT_FILES;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use language::source::Source;
use language::yaml::Node;
use std::path::Path;
use std::process::Stdio;
use terminal::output::eprint;
use terminal::paint::Paint;

/// The requirements in these directories are not those of the project.
const FOREIGN_DIRECTORIES: [&str; 8] =
    ["ansible_collections", "docs", "example", "examples", "molecule", "tasks", "test", "tests"];

#[derive(Debug, clap::Args)]
pub(super) struct Install {
    /// Requirements files, one per line, or `auto` to find them
    #[arg(value_name = "LINES")]
    requirements: String,
    /// Install for a diff, which can do without some requirements
    #[arg(long)]
    for_diff: bool,
}

impl Install {
    pub(super) fn run(&self) -> CommandResult {
        let (mut files, mut others) = (Vec::from_iter(lines(&self.requirements)), Vec::new());
        if files == ["auto"] {
            let existing = DEFAULT_FILES.into_iter().filter(|file| Path::new(file).is_file());
            (files, others) = (existing.map(str::to_owned).collect(), find_other_files());
        }
        let install = |files: &[String]| {
            let options = files.iter().map(|file| format!("--requirements={file}"));
            run_engine(|engine| engine.arg("install").args(options))
        };
        if self.for_diff {
            files.iter().try_for_each(|file| try_install(file, Path::new("")).map(drop))?;
        } else if !files.is_empty() {
            let code = install(&files)?;
            if code != EXIT_DONE {
                return Ok(code);
            }
        } else if !others.is_empty() && install(&others)? == EXIT_DONE {
            others.clear();
        }
        for file in &others {
            // A diff uses each playbook's nearest `ansible.cfg`, which can set where roles are installed.
            let mut parents = Path::new(file).ancestors().skip(1).filter(|_| self.for_diff);
            let project = parents.find(|parent| parent.join("ansible.cfg").is_file());
            try_install(file, project.unwrap_or(Path::new("")))?;
        }
        Ok(EXIT_DONE)
    }
}

/// One private role must not prevent the report. Unlike `engine install`, this adds no lock file, and
/// keeps the installed versions.
fn try_install(file: &str, project: &Path) -> CommandResult {
    let relative = Path::new(file).strip_prefix(project).unwrap_or(Path::new(file));
    let code = run_engine(|engine| {
        if !project.as_os_str().is_empty() {
            // A runner may make the directory world-writable, and the file is then read only if it is named.
            engine.current_dir(project).env("ANSIBLE_CONFIG", "./ansible.cfg");
        }
        engine
            .args(["galaxy", "install", "--ignore-errors", "-r"])
            .arg(Path::new(".").join(relative));
        engine.stdin(Stdio::null())
    })?;
    if code != EXIT_DONE {
        let warning = Diagnostic::input(format!("some requirements of `{file}` are not installed"));
        eprint(&warning.render_warning(Paint::stderr().colour));
    }
    Ok(code)
}

/// Returns the tracked requirements files besides the default ones, except those of roles, collections and tests.
fn find_other_files() -> Vec<String> {
    let tracked = git(&["ls-files", "-z", "*requirements*.yml", "*requirements*.yaml"]);
    let is_own = |file: &&str| {
        let parts: Vec<&str> = file.split('/').collect();
        let Some((name, parents)) = parts.split_last() else { return false };
        name.contains("requirements")
            && !DEFAULT_FILES.contains(file)
            && !parents.iter().any(|it| it.starts_with('.') || FOREIGN_DIRECTORIES.contains(it))
            && !parents.windows(2).any(|pair| pair[0] == "roles")
            && lists_requirements(Path::new(file))
    };
    tracked.split('\0').filter(is_own).map(str::to_owned).collect()
}

/// Playbooks and the files of other tools can have such a name too.
fn lists_requirements(path: &Path) -> bool {
    let text = formats::text::read(path).unwrap_or_default();
    let Ok(documents) = language::yaml::parse(&Source::new(path, text.as_str())) else {
        return false;
    };
    let has = |node: &Node, keys: [&str; 2]| keys.iter().any(|key| node.get(key).is_some());
    documents.nodes.first().is_some_and(|root| match root.as_list() {
        Some(items) => {
            items.iter().any(|item| has(item, ["src", "name"]))
                && !items.iter().any(playbook::walk::is_playbook_entry)
        }
        None => has(root, ["roles", "collections"]),
    })
}
