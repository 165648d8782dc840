//! The copies of both revisions, and the sandboxed processes that read them.

use super::request::{EvaluationRequest, ProjectSummary};
use super::survey::{Scope, Survey, SurveyRequest, Target};
use super::tree::RevisionTree;
use serde::de::DeserializeOwned;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

/// The indexes of the revisions in pairs.
pub(super) const BASE: usize = 0;
pub(super) const HEAD: usize = 1;

pub(super) struct Workspace<'a> {
    /// The root of the real work tree.
    pub(super) checkout: &'a Path,
    /// Both revisions are evaluated at this path, because variables such as `role_path` hold it.
    pub(super) project: &'a Path,
    pub(super) trees: [RevisionTree; 2],
    pub(super) request: EvaluationRequest,
    pub(super) environment: Vec<(&'static str, OsString)>,
}

/// The output of a process, with the checkout's path in place of the copy's.
pub(super) struct Output<T> {
    /// `None` if the process has failed.
    pub(super) summary: Option<T>,
    pub(super) declarations: File,
    pub(super) messages: String,
    pub(super) status: ExitStatus,
}

impl<T> Output<T> {
    pub(super) fn has_crashed(&self) -> bool {
        !matches!(self.status.code(), Some(0 | 1))
    }
}

impl Workspace<'_> {
    pub(super) fn survey(&self, survey: SurveyRequest) -> io::Result<Survey> {
        let mut request = self.request.clone();
        request.survey = Some(survey);
        request.readable.extend(self.trees.iter().map(|tree| tree.root.clone()));
        let Output { summary, messages, status, .. } =
            self.run(&self.trees[HEAD].root, &request)?;
        summary.ok_or_else(|| {
            io::Error::other(format!("indexing the files ended with {status}: {messages}"))
        })
    }

    /// Evaluates one revision of a scope, with these targets.
    pub(super) fn evaluate(
        &self,
        side: usize,
        scope: &Scope,
        targets: Option<&[Target]>,
    ) -> io::Result<Output<ProjectSummary>> {
        let exists = |side: usize, path: &Path| {
            let path = self.project.join(&scope.directory).join(path);
            path.strip_prefix(self.project)
                .is_ok_and(|path| self.trees[side].root.join(path).exists())
        };
        // A path that neither revision has is an error, which the evaluation reports.
        let is_in_other_only = |path: &Path| !exists(side, path) && exists(HEAD - side, path);
        let mut request = self.request.clone();
        request.inventory = scope.inventory[side].clone().unwrap_or_default();
        request.idle_roles.clone_from(&scope.idle_roles);
        request.assumes_variables = scope.has_detached_variables;
        if let Some(targets) = targets {
            request.targets =
                targets.iter().filter(|target| exists(side, &target.playbook)).cloned().collect();
            request.playbooks =
                request.targets.iter().map(|target| target.playbook.clone()).collect();
        } else if side == BASE {
            request.playbooks.retain(|path| !is_in_other_only(path));
            request.inventory.retain(|source| !is_in_other_only(Path::new(source)));
        }
        let uses_default_playbook = targets.is_none() && self.request.playbooks.is_empty();
        request.reads_only_inventory = request.playbooks.is_empty() && !uses_default_playbook;
        let has_no_inventory = scope.inventory[side].is_none();
        if has_no_inventory || request.reads_only_inventory && !scope.is_inventory_changed {
            let hosts = has_no_inventory.then(Vec::new);
            return Ok(Output {
                summary: Some(ProjectSummary { hosts, ..ProjectSummary::default() }),
                declarations: tempfile::tempfile()?,
                messages: String::new(),
                status: ExitStatus::default(),
            });
        }
        fs::rename(&self.trees[side].root, self.project)?;
        let directory = self.project.join(&scope.directory);
        fs::create_dir_all(&directory)?;
        let output = self.run(&directory, &request)?;
        fs::rename(self.project, &self.trees[side].root)?;
        Ok(output)
    }

    fn run<T: DeserializeOwned>(
        &self,
        directory: &Path,
        request: &EvaluationRequest,
    ) -> io::Result<Output<T>> {
        let mut declarations = tempfile::tempfile()?;
        let mut child = Command::new(std::env::current_exe()?)
            .arg("evaluate")
            .current_dir(directory)
            .env_clear()
            .envs(self.environment.iter().cloned())
            // Paths in `ansible.cfg` may refer to it.
            .env("PWD", directory)
            .stdin(Stdio::piped())
            .stdout(declarations.try_clone()?)
            .stderr(Stdio::piped())
            .spawn()?;
        if let Some(mut input) = child.stdin.take() {
            input.write_all(&serde_json::to_vec(request)?)?;
        }
        let output = child.wait_with_output()?;
        let [copy, checkout] = [self.project, self.checkout].map(Path::to_string_lossy);
        let messages = String::from_utf8_lossy(&output.stderr).replace(&*copy, &checkout);
        let mut summary = None;
        if output.status.success() {
            let mut json = take_summary(&mut declarations)?;
            // The paths in a survey are passed on to evaluations.
            if request.survey.is_none() {
                let [copy, checkout] =
                    [serde_json::to_string(&copy)?, serde_json::to_string(&checkout)?];
                json = json.replace(&copy[1..copy.len() - 1], &checkout[1..checkout.len() - 1]);
            }
            summary = Some(serde_json::from_str(&json)?);
        } else {
            declarations.set_len(0)?;
        }
        declarations.rewind()?;
        Ok(Output { summary, declarations, messages, status: output.status })
    }

    /// Converts a path that an evaluation in `directory` has printed to one relative to the repository,
    /// with its links resolved. A path outside the repository stays absolute.
    pub(super) fn repository_path(&self, directory: &Path, path: &Path) -> PathBuf {
        let absolute = self.checkout.join(directory).join(path);
        let Ok(relative) = absolute.strip_prefix(self.checkout) else { return absolute };
        let resolve = |tree: &RevisionTree| {
            let resolved = tree.root.join(relative).canonicalize().ok()?;
            Some(resolved.strip_prefix(&tree.root).ok()?.to_owned())
        };
        self.trees.iter().rev().find_map(resolve).unwrap_or_else(|| relative.to_owned())
    }
}

/// Appends a process's summary to its output, followed by its length.
pub(super) fn write_summary(out: &mut File, summary: &impl serde::Serialize) -> io::Result<()> {
    let json = serde_json::to_vec(summary)?;
    out.write_all(&json)?;
    out.write_all(&(json.len() as u64).to_le_bytes())
}

/// Removes and returns what `write_summary` has written.
fn take_summary(file: &mut File) -> io::Result<String> {
    let (mut length, mut json) = ([0; 8], String::new());
    let end = file.seek(SeekFrom::End(-8))?;
    file.read_exact(&mut length)?;
    let start = file.seek(SeekFrom::Start(end.saturating_sub(u64::from_le_bytes(length))))?;
    (&*file).take(end - start).read_to_string(&mut json)?;
    file.set_len(start)?;
    Ok(json)
}
