//! Copies two revisions, decides what they may read, and has them evaluated and compared.

use super::git::Repository;
use super::request::{EvaluationRequest, ProjectSummary};
use super::tree::{RevisionTree, contains_dependencies};
use language::diagnostic::{Diagnostic, Kind};
use plan::annotations::Base;
use run::declarations::{Comparison, Snapshot, compare};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Seek, SeekFrom, Write};
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};
use terminal::output::eprint;
use terminal::paint::Paint;

/// The environment variables that the evaluation receives. The others may contain secrets.
const SETTING_VARIABLES: [&str; 12] = [
    "ANSIBLE_ALLOW_BROKEN_CONDITIONALS",
    "ANSIBLE_BECOME",
    "ANSIBLE_BECOME_USER",
    "ANSIBLE_GATHERING",
    "ANSIBLE_HASH_BEHAVIOUR",
    "ANSIBLE_INJECT_FACT_VARS",
    "ANSIBLE_PRIVATE_ROLE_VARS",
    "ANSIBLE_RUN_TAGS",
    "ANSIBLE_SKIP_TAGS",
    "ENGINE_LOG",
    "HOME",
    "TZ",
];

/// The environment variables that list paths, with their separator. Those paths may be read.
const PATH_VARIABLES: [(&str, &str); 6] = [
    ("ANSIBLE_COLLECTIONS_PATH", ":"),
    ("ANSIBLE_COLLECTIONS_PATHS", ":"),
    ("ANSIBLE_CONFIG", ":"),
    ("ANSIBLE_INVENTORY", ","),
    ("ANSIBLE_LIBRARY", ":"),
    ("ANSIBLE_ROLES_PATH", ":"),
];

/// Where roles, collections and plugins are installed by default.
const INSTALLED_DIRECTORIES: [&str; 5] = [
    "~/.ansible/roles",
    "~/.ansible/collections",
    "~/.ansible/plugins",
    "/usr/share/ansible",
    "/etc/ansible/roles",
];

/// The number of untracked files that a warning names.
const MAX_NAMED_FILES: usize = 5;

/// The work tree, and the revision to compare it with.
pub(in crate::cli) struct Revisions {
    repository: Repository,
    /// The working directory, relative to the repository.
    directory: PathBuf,
    base: Base,
}

/// What the user has made available to both revisions, besides their own files.
struct SandboxAccess<'a> {
    revisions: &'a Revisions,
    /// The directory in which a revision is evaluated.
    project: &'a Path,
    untracked: Vec<PathBuf>,
    /// The untracked paths that both revisions get, relative to the repository.
    shared_untracked: Vec<PathBuf>,
    external_paths: Vec<PathBuf>,
}

/// The output of an evaluation that has succeeded.
struct Evaluated {
    summary: ProjectSummary,
    declarations: File,
}

impl Revisions {
    /// Finds the repository of the working directory, and the commit that `revision` names.
    ///
    /// # Errors
    /// Fails outside a git repository, or if it does not have the revision.
    pub(in crate::cli) fn find(revision: &str) -> Result<Revisions, Vec<Diagnostic>> {
        let current = std::env::current_dir().map_err(system_error)?;
        let repository = Repository::discover(&current).ok_or_else(|| {
            vec![Diagnostic::input(
                "`--base` needs a git repository, and this directory is not in one",
            )]
        })?;
        let commit = repository.resolve(revision).map_err(|error| {
            let summary = format!("cannot find the revision `{revision}` in this clone");
            let hint = "fetch it first; CI systems often clone only the newest commit";
            vec![Diagnostic::input(summary).note(error.to_string()).hint(hint)]
        })?;
        let directory = current.strip_prefix(&repository.root).unwrap_or(Path::new("")).to_owned();
        Ok(Revisions { repository, directory, base: Base::new(revision.to_owned(), commit) })
    }

    pub(super) fn root(&self) -> &Path {
        &self.repository.root
    }

    pub(in crate::cli) fn base(&self) -> Base {
        self.base.clone()
    }

    /// Returns the ID of the commit that is checked out, unless the branch has none yet.
    pub(super) fn head(&self) -> Option<String> {
        self.repository.resolve("HEAD").ok()
    }

    /// Evaluates and compares both revisions. `shows_warnings` is false if a plan has already
    /// printed the warnings about the work tree.
    ///
    /// # Errors
    /// Fails if the work tree cannot be evaluated. If the base cannot, everything counts as new.
    pub(in crate::cli) fn compare(
        &self,
        mut request: EvaluationRequest,
        snapshot: Option<&Snapshot>,
        shows_warnings: bool,
    ) -> Result<(Comparison, ProjectSummary), Vec<Diagnostic>> {
        let temporary =
            tempfile::Builder::new().prefix("engine-diff-").tempdir().map_err(system_error)?;
        let scratch = temporary.path().canonicalize().map_err(system_error)?;
        // Both revisions are evaluated at the same path, because variables such as `role_path` hold
        // it.
        let project = scratch.join("project");
        if let Some(snapshot) = snapshot {
            let path = scratch.join("snapshot.json");
            snapshot.write(&path)?;
            request.snapshot = Some(path);
        }
        let mut access = SandboxAccess::new(self, &project).map_err(system_error)?;
        let environment = access.grant_named_paths(&mut request);
        let (base, head) = self.export(&scratch, &access.shared_untracked).map_err(system_error)?;
        self.warn_about_untracked_files().map_err(system_error)?;
        request.readable = access.into_readable();
        request.group_names = base.group_names.union(&head.group_names).cloned().collect();

        let evaluate = |tree: &RevisionTree| self.evaluate(tree, &project, &request, &environment);
        let (new, messages) = evaluate(&head).map_err(system_error)?;
        if shows_warnings || new.is_none() {
            eprint(&messages);
        }
        let new =
            new.ok_or_else(|| vec![Diagnostic::input("the work tree cannot be evaluated")])?;
        let (old, messages) = evaluate(&base).map_err(system_error)?;
        let is_base_valid = old.is_some();
        let old = old
            .map_or_else(tempfile::tempfile, |old| Ok(old.declarations))
            .map_err(system_error)?;
        let directories = (&*project.to_string_lossy(), &*self.root().to_string_lossy());
        let mut comparison =
            compare(old, new.declarations, directories, |_| false).map_err(system_error)?;
        if !is_base_valid {
            let why = "it cannot be evaluated, so everything is shown as new";
            let warning = Diagnostic::input(format!("the base revision is not compared: {why}"));
            eprint(&(warning.render_warning(Paint::stderr().colour) + &messages));
            comparison.add_unknown("base revision", &self.base.revision, why);
        }
        for (path, file) in head.changed_opaque_files(&base) {
            comparison.add_unknown(file.kind, &path.display().to_string(), file.reason);
        }
        Ok((comparison, new.summary))
    }

    /// Copies the base revision and the work tree into the directory `scratch`.
    fn export(
        &self,
        scratch: &Path,
        shared: &[PathBuf],
    ) -> io::Result<(RevisionTree, RevisionTree)> {
        let (mut base, mut head) =
            (RevisionTree::new(scratch.join("base")), RevisionTree::new(scratch.join("head")));
        self.repository.export_commit(&self.base.commit, Path::new(""), &mut base)?;
        self.repository.export_work_tree(Path::new(""), &mut head)?;
        base.finish(self.root(), shared)?;
        head.finish(self.root(), shared)?;
        Ok((base, head))
    }

    /// Warns about new files that may belong to the project, but that have not been added to git.
    fn warn_about_untracked_files(&self) -> io::Result<()> {
        let mut files = self.repository.untracked(false)?;
        // Jobs write their reports to the top directory.
        let may_be_input = |path: &PathBuf| {
            path.components().count() > 1
                || self.root().join(path).is_dir()
                || path.extension().is_some_and(|extension| {
                    ["yml", "yaml", "j2"]
                        .iter()
                        .any(|input_extension| extension == *input_extension)
                })
        };
        files.retain(|path| may_be_input(path) && !contains_dependencies(&self.root().join(path)));
        if !files.is_empty() {
            let suffix = if files.len() > MAX_NAMED_FILES { ", and more" } else { "" };
            let named =
                language::files::format_path_list(&files[..files.len().min(MAX_NAMED_FILES)]);
            let warning =
                Diagnostic::input(format!("untracked files are not compared: {named}{suffix}"));
            eprint(
                &warning
                    .hint("to include them, run `git add`")
                    .render_warning(Paint::stderr().colour),
            );
        }
        Ok(())
    }

    /// Moves a revision to `project` and evaluates it there. Returns the output, which is `None` if
    /// the revision has errors, and the messages.
    fn evaluate(
        &self,
        tree: &RevisionTree,
        project: &Path,
        request: &EvaluationRequest,
        environment: &[(&str, OsString)],
    ) -> io::Result<(Option<Evaluated>, String)> {
        fs::rename(&tree.root, project)?;
        let directory = project.join(&self.directory);
        fs::create_dir_all(&directory)?;
        let mut declarations = tempfile::tempfile()?;
        let mut child = Command::new(std::env::current_exe()?)
            .arg("evaluate")
            .current_dir(directory)
            .env_clear()
            .envs(environment.iter().cloned())
            .stdin(Stdio::piped())
            .stdout(declarations.try_clone()?)
            .stderr(Stdio::piped())
            .spawn()?;
        if let Some(mut input) = child.stdin.take() {
            input.write_all(&serde_json::to_vec(request)?)?;
        }
        let output = child.wait_with_output()?;
        fs::rename(project, &tree.root)?;
        let messages = String::from_utf8_lossy(&output.stderr)
            .replace(&*project.to_string_lossy(), &self.root().to_string_lossy());
        if output.status.code().is_none() {
            return Err(io::Error::other(format!(
                "the evaluation ended with {}: {messages}",
                output.status
            )));
        }
        if !output.status.success() {
            return Ok((None, messages));
        }
        declarations.rewind()?;
        let mut line = String::new();
        BufReader::new(&declarations).read_line(&mut line)?;
        declarations.seek(SeekFrom::Start(line.len() as u64))?;
        let mut summary: ProjectSummary = serde_json::from_str(&line)?;
        let relative_to_project =
            |path: &Path| path.strip_prefix(project).unwrap_or(path).to_owned();
        summary.playbooks =
            summary.playbooks.iter().map(|path| relative_to_project(path)).collect();
        summary.sources = summary
            .sources
            .iter()
            .map(|path| relative_to_project(Path::new(path)).display().to_string())
            .collect();
        Ok((Some(Evaluated { summary, declarations }), messages))
    }
}

fn system_error(error: io::Error) -> Vec<Diagnostic> {
    vec![Diagnostic::new(Kind::System, "cannot compare the revisions").note(error.to_string())]
}

fn expand_home(path: &Path) -> PathBuf {
    match (path.strip_prefix("~"), std::env::var_os("HOME")) {
        (Ok(rest), Some(home)) => Path::new(&home).join(rest),
        _ => path.to_owned(),
    }
}

/// Removes `..` without following links, which an untrusted revision could point anywhere.
fn normalize(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        if part == Component::ParentDir {
            normal.pop();
        } else {
            normal.push(part);
        }
    }
    normal
}

impl<'a> SandboxAccess<'a> {
    /// Starts with the installed roles and collections.
    fn new(revisions: &'a Revisions, project: &'a Path) -> io::Result<SandboxAccess<'a>> {
        let untracked = revisions.repository.untracked(true)?;
        let is_installed = |path: &&PathBuf| contains_dependencies(&revisions.root().join(path));
        let shared_untracked = untracked.iter().filter(is_installed).cloned().collect();
        let external_paths =
            INSTALLED_DIRECTORIES.iter().map(|path| expand_home(Path::new(path))).collect();
        Ok(SandboxAccess { revisions, project, untracked, shared_untracked, external_paths })
    }

    /// Makes the files specified in the options and the environment readable, and rewrites their
    /// paths for the sandbox. Returns the environment variables for the evaluation.
    fn grant_named_paths(
        &mut self,
        request: &mut EvaluationRequest,
    ) -> Vec<(&'static str, OsString)> {
        for source in request.inventory.iter_mut().filter(|source| !inventory::is_host_list(source))
        {
            *source = self.grant_with_variables(source);
        }
        for playbook in &mut request.playbooks {
            *playbook = self.grant(playbook);
        }
        for option in request.extra_vars.iter_mut().chain(&mut request.limit) {
            if let Some(file) = option.strip_prefix('@') {
                *option = format!("@{}", self.grant(Path::new(file)).display());
            }
        }
        let settings =
            SETTING_VARIABLES.iter().filter_map(|name| Some((*name, std::env::var_os(name)?)));
        let mut environment: Vec<(&str, OsString)> = settings.collect();
        for (name, separator) in PATH_VARIABLES {
            let Ok(value) = std::env::var(name) else { continue };
            let paths = value.split(separator).filter(|path| !path.is_empty());
            let paths: Vec<String> = paths.map(|path| self.grant_with_variables(path)).collect();
            environment.push((name, paths.join(separator).into()));
        }
        environment
    }

    /// Like `grant`, but also makes the adjacent `group_vars` and `host_vars` readable.
    fn grant_with_variables(&mut self, path: &str) -> String {
        for name in ["group_vars", "host_vars"] {
            self.grant(&Path::new(path).with_file_name(name));
        }
        self.grant(Path::new(path)).display().to_string()
    }

    /// Makes a path readable, and returns the path by which the evaluation reaches it.
    fn grant(&mut self, raw_path: &Path) -> PathBuf {
        let (root, expanded) = (self.revisions.root(), expand_home(raw_path));
        let absolute = normalize(&root.join(&self.revisions.directory).join(&expanded));
        let Ok(relative) = absolute.strip_prefix(root) else {
            self.external_paths.push(absolute.clone());
            return absolute;
        };
        let is_untracked = self.untracked.iter().any(|path| relative.starts_with(path));
        let is_shared = self.shared_untracked.iter().any(|path| relative.starts_with(path));
        if is_untracked && !is_shared && absolute.exists() {
            self.shared_untracked.push(relative.to_owned());
        }
        if expanded.is_relative() && !expanded.starts_with("..") {
            expanded
        } else {
            self.project.join(relative)
        }
    }

    /// Returns all paths that the sandboxed evaluation may read.
    fn into_readable(self) -> Vec<PathBuf> {
        let root = self.revisions.root();
        let shared = self.shared_untracked.iter().map(|path| root.join(path));
        // A directory above the repository would expose `.git`, which may contain the job's token.
        let outside = self.external_paths.iter().filter(|path| !root.starts_with(path)).cloned();
        shared.chain(outside).chain([self.project.to_owned()]).collect()
    }
}
