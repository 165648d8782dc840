//! Copies two revisions, and has them surveyed, evaluated and compared.

use super::access::SandboxAccess;
use super::git::Repository;
use super::outcome::Outcome;
use super::request::EvaluationRequest;
use super::survey::{Discovery, Plaintext, Revision, Survey, SurveyRequest};
use super::tree::{RevisionTree, contains_dependencies};
use super::workspace::{BASE, HEAD, Workspace};
use super::{accounting, base, decrypted, fallback, role_placeholders, scope};
use formats::paths::normalize;
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Kind};
use plan::document::Base;
use run::declarations::{Comparison, Snapshot};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use terminal::output::eprint;
use terminal::paint::Paint;

/// The number of untracked files that a warning names.
const MAX_NAMED_FILES: usize = 5;

/// What a comparison is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The report of `engine diff`.
    Report,
    /// Separating a plan's drift. The plan has printed the warnings, and assumptions would prove nothing.
    Drift,
}

/// The work tree, and the revision to compare it with.
pub(in crate::cli) struct Revisions {
    pub(super) repository: Repository,
    /// The working directory, relative to the repository.
    pub(super) directory: PathBuf,
    base: Base,
    /// True if the parent of `base` takes its place if no file has changed since `base`.
    may_use_parent: bool,
}

impl Revisions {
    /// Finds the repository of the working directory, and the commit that `revision` names.
    ///
    /// # Errors
    /// Fails outside a git repository, or if it does not have the revision.
    pub(in crate::cli) fn find(revision: &str) -> Result<Revisions, Vec<Diagnostic>> {
        Revisions::find_or_discover(Some(revision))
    }

    /// Like `find`, but without a `revision`, chooses the one that the branch is based on.
    pub(super) fn find_or_discover(revision: Option<&str>) -> Result<Revisions, Vec<Diagnostic>> {
        let current = std::env::current_dir().map_err(system_error)?;
        let repository = Repository::discover(&current).ok_or_else(|| {
            vec![Diagnostic::input(
                "comparing revisions needs a git repository, and this directory is not in one",
            )]
        })?;
        let (base, may_use_parent) = match revision {
            Some(revision) => (base::named(&repository, revision)?, false),
            None => base::discover(&repository)?,
        };
        let directory = current.strip_prefix(&repository.root).unwrap_or(Path::new("")).to_owned();
        Ok(Revisions { repository, directory, base, may_use_parent })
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

    /// Returns the comparison that tells a plan's drift from the changes of its commit.
    ///
    /// # Errors
    /// Also fails if a changed file was not evaluated in full, since it may explain any change.
    pub(in crate::cli) fn compare_for_drift(
        &self,
        request: EvaluationRequest,
        snapshot: Option<&Snapshot>,
    ) -> Result<Comparison, Vec<Diagnostic>> {
        let Outcome { comparison, review, .. } = self.compare(request, snapshot, Purpose::Drift)?;
        let Some(file) = review.unevaluated_files().next() else { return Ok(comparison) };
        let reason = file.reason.as_deref().unwrap_or_default();
        Err(vec![Diagnostic::input(format!(
            "the effects of `{}` are unknown: {reason}",
            file.path
        ))])
    }

    /// Evaluates and compares both revisions.
    ///
    /// # Errors
    /// Fails if the options are invalid for the work tree. Mistakes in a revision are reported instead.
    pub(super) fn compare(
        &self,
        mut request: EvaluationRequest,
        snapshot: Option<&Snapshot>,
        purpose: Purpose,
    ) -> Result<Outcome, Vec<Diagnostic>> {
        let temporary = tempfile::Builder::new()
            .prefix("engine-diff-")
            .permissions(std::fs::Permissions::from_mode(0o700))
            .tempdir()
            .map_err(system_error)?;
        let scratch = temporary.path().canonicalize().map_err(system_error)?;
        let project = scratch.join("project");
        if let Some(snapshot) = snapshot {
            let path = scratch.join("snapshot.json");
            snapshot.write(&path)?;
            request.snapshot = Some(path);
        }
        let mut access = SandboxAccess::new(self, &project).map_err(system_error)?;
        let environment = access.grant_named_paths(&mut request);
        let (base, trees) = self.export(&scratch, &access.shared_untracked)?;
        self.warn_about_untracked_files().map_err(system_error)?;
        // A plan has already run the work tree's code.
        request.is_trusted |= purpose == Purpose::Drift;
        request.readable = access.into_readable();
        request.group_names =
            trees[BASE].group_names.union(&trees[HEAD].group_names).cloned().collect();
        request.checkout = (self.root().to_owned(), project.clone());
        let mut workspace =
            Workspace { checkout: self.root(), project: &project, trees, request, environment };

        let run_survey = || workspace.survey(self.survey_request(&workspace)).map_err(system_error);
        let mut survey = run_survey()?;
        let plaintexts = std::mem::take(&mut survey.plaintexts);
        for file in &plaintexts {
            let tree = &workspace.trees[file.side];
            tree.replace_content(&file.path, &file.masked).map_err(system_error)?;
        }
        if !plaintexts.is_empty() {
            survey = run_survey()?;
        }
        let is_report = purpose == Purpose::Report;
        let mut outcome =
            self.evaluate(&mut workspace, &mut survey, &base, &plaintexts, is_report)?;
        outcome.add_syntax_errors(&survey);
        if is_report {
            fallback::evaluate(&mut outcome, &mut workspace, &mut survey, |workspace, survey| {
                self.evaluate(workspace, survey, &base, &plaintexts, false)
            });
        }
        decrypted::add_to_review(&plaintexts, &mut outcome.review);
        Ok(outcome)
    }

    /// Evaluates the survey's scopes, or its standalone roles if it has any.
    fn evaluate(
        &self,
        workspace: &mut Workspace<'_>,
        survey: &mut Survey,
        base: &Base,
        plaintexts: &[Plaintext],
        shows_warnings: bool,
    ) -> Result<Outcome, Vec<Diagnostic>> {
        let mut role_platforms = Default::default();
        if !survey.standalone_roles.is_empty() {
            let placeholders = role_placeholders::add(workspace, survey).map_err(system_error)?;
            let path = workspace.project.with_file_name("placeholders.json");
            placeholders.snapshot.write(&path)?;
            (workspace.request.snapshot, role_platforms) = (Some(path), placeholders.families);
        }
        workspace.request.changed_variables = survey.changed_variables(workspace.project);
        let (mut scopes, left_out) =
            scope::compare_all(workspace, survey, &base.revision).map_err(system_error)?;
        if scopes.is_empty() {
            let error =
                Diagnostic::input("found no playbook or role among the files that git tracks");
            let error = error.hint("pass a playbook, or add it with `git add`");
            return Err(decrypted::errors_before(plaintexts, error));
        }
        let printed = scopes.iter().filter(|scope| shows_warnings || !scope.is_opened);
        printed
            .map(|scope| scope.messages.as_str())
            .collect::<IndexSet<_>>()
            .into_iter()
            .for_each(eprint);
        if scopes.iter().all(|scope| !scope.is_opened) {
            let error = Diagnostic::input("the work tree cannot be evaluated");
            return Err(decrypted::errors_before(plaintexts, error));
        }
        for (path, file) in workspace.trees[HEAD].changed_opaque_files(&workspace.trees[BASE]) {
            for scope in scopes.iter_mut().filter(|compared| compared.scope.targets.is_none()) {
                scope.comparison.add_unknown(file.kind, &path.display().to_string(), file.reason);
            }
        }
        let accounts = accounting::account(workspace, survey, &scopes);
        let mut outcome =
            Outcome::combine(base.clone(), self.root(), scopes, accounts, survey.is_discovered);
        if !left_out.is_empty() {
            let count = left_out.len();
            for reason in outcome
                .review
                .files
                .iter_mut()
                .filter(|it| it.is_incomplete())
                .flat_map(|it| &mut it.reason)
            {
                *reason += &format!(
                    "; inventories without its group or host were left out ({count}), so name them with `-i`"
                );
            }
            left_out.iter().rev().for_each(|index| _ = survey.scopes.remove(*index));
        }
        if !survey.standalone_roles.is_empty() {
            role_placeholders::remove_repeats(&mut outcome);
        }
        outcome.project.role_platforms = role_platforms;
        Ok(outcome)
    }

    fn survey_request(&self, workspace: &Workspace<'_>) -> SurveyRequest {
        let Workspace { project, trees, request, .. } = workspace;
        let revision = |tree: &RevisionTree| Revision {
            root: tree.root.clone(),
            evaluated_at: project.to_path_buf(),
            files: tree.files(),
        };
        let variables_file = |option: &String| {
            Some(normalize(Path::new(option.strip_prefix('@')?).strip_prefix(project).ok()?))
        };
        let is_complete = !request.inventory.is_empty() && !request.playbooks.is_empty();
        SurveyRequest {
            revisions: trees.each_ref().map(revision),
            changed: trees[HEAD].changed_files(&trees[BASE]),
            missing_submodules: trees
                .iter()
                .flat_map(|tree| tree.missing_submodules.clone())
                .collect(),
            directory: self.directory.clone(),
            has_installed_roles: request.readable.iter().any(|path| contains_dependencies(path)),
            discovery: if is_complete { Discovery::Never } else { request.discovery },
            inventory: request.inventory.clone(),
            playbooks: request.playbooks.clone(),
            global_files: request.extra_vars.iter().filter_map(variables_file).collect(),
        }
    }

    /// Copies the base revision and the work tree into the directory `scratch`.
    fn export(
        &self,
        scratch: &Path,
        shared: &[PathBuf],
    ) -> Result<(Base, [RevisionTree; 2]), Vec<Diagnostic>> {
        let mut head = RevisionTree::new(scratch.join("head"));
        self.repository.export_work_tree(Path::new(""), &mut head).map_err(system_error)?;
        head.finish(self.root(), shared).map_err(system_error)?;
        let export = |base: &Base| {
            let mut tree = RevisionTree::new(scratch.join(&base.commit));
            self.repository.export_commit(&base.commit, Path::new(""), &head, &mut tree)?;
            tree.finish(self.root(), shared).map(|()| tree)
        };
        let (mut base, mut tree) = (self.base(), export(&self.base).map_err(system_error)?);
        if self.may_use_parent
            && head.changed_files(&tree).is_empty()
            && self.repository.has_parent().map_err(system_error)?
        {
            base = base::named(&self.repository, "HEAD~1")?;
            tree = export(&base).map_err(system_error)?;
        }
        Ok((base, [tree, head]))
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
}

fn system_error(error: io::Error) -> Vec<Diagnostic> {
    vec![Diagnostic::new(Kind::System, "cannot compare the revisions").note(error.to_string())]
}
