//! Restricts a module run to the changes that a user has reviewed. Every change is checked before
//! it is made.
//!
//! A change that the request's [`Permission`] covers is approved on the spot. The controller decides
//! about any other one, because only it has the whole plan, and can ask the user. A change that would
//! destroy a protected resource is always refused. After a refusal, the module run can change
//! nothing more.
//!
//! Most modules record a change and then make it. A module that starts to act before it has
//! recorded anything is stopped and dry-run: it runs as a plan, the changes of that plan are
//! checked, and then it runs again.

mod fingerprints;
pub(crate) mod job;

use crate::{Host, protection};
use fingerprints::FingerprintCache;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::protection::Protection;
use protocol::value::Value;
use protocol::wire::Permission;
use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

/// The length of a fingerprint in bytes.
pub const FINGERPRINT_BYTES: usize = 16;

/// The kind of the placeholder change for a task whose dry run could not predict its changes.
pub(crate) const UNPREDICTABLE_TASK: &str = Kind::Task.name();

/// Returns the truncated HMAC-SHA256 of a value, in hex.
pub fn fingerprint(key: &str, value: &Value) -> String {
    fingerprints::fingerprint_of_text(key, &fingerprints::canonical_text(value))
}

/// The state of a module run that may make only the changes in a reviewed plan.
pub(crate) struct ReviewRestriction {
    request_id: u64,
    permission: Permission,
    fingerprints: FingerprintCache,
    protection: Protection,
    stage: ApprovalStage,
    /// Why a change was refused, if it would have destroyed a protected resource.
    protection_failure: Option<Failure>,
    /// Digests of the changes that the controller has approved, so that it is not asked twice.
    approved: HashSet<blake3::Hash>,
    /// What plans show in place of the file content that is being written.
    content_placeholder: Option<String>,
    /// Maps the real names of resources to the names that the plan uses.
    aliases: HashMap<String, String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ApprovalStage {
    /// No change has been checked, so nothing has been changed.
    Unchecked,
    /// The module tried to act without recording a change first.
    NeedsDryRun,
    Approved,
    Refused,
}

impl ReviewRestriction {
    /// Returns a change as it appears in a plan.
    fn as_planned<'c>(&self, change: &'c Change) -> Cow<'c, Change> {
        let mut change = match &self.content_placeholder {
            Some(placeholder) => {
                Cow::Owned(crate::record::with_content_placeholder(change, placeholder))
            }
            None => Cow::Borrowed(change),
        };
        if let Some(alias) = self.aliases.get(&change.name) {
            change.to_mut().name.clone_from(alias);
        } else if let Some(name) = self.name_below_alias(&change.name) {
            change.to_mut().name = name;
        }
        change
    }

    /// Returns the plan's name for a path in a directory that has an alias.
    fn name_below_alias(&self, path: &str) -> Option<String> {
        path.rmatch_indices('/').find_map(|(at, _)| {
            self.aliases.get(&path[..at]).map(|alias| format!("{alias}{}", &path[at..]))
        })
    }

    /// Returns true if a change needs no decision from the controller: the permission covers it, or
    /// the controller has already approved it.
    fn permits(&self, change: &Change) -> bool {
        is_permitted(&self.permission, &self.fingerprints, change)
            || digest(change).is_some_and(|digest| self.approved.contains(&digest))
    }

    fn require_unprotected(&mut self, change: &Change) -> Result<(), ModuleError> {
        let Some(failure) = protection::protection_failure(&self.protection, change) else {
            return Ok(());
        };
        self.stage = ApprovalStage::Refused;
        self.protection_failure = Some(failure.clone());
        Err(failure.into())
    }

    fn is_read_only(&self) -> bool {
        matches!(self.permission, Permission::ReadOnly)
    }
}

fn is_permitted(permission: &Permission, fingerprints: &FingerprintCache, change: &Change) -> bool {
    match permission {
        Permission::Any => true,
        Permission::ReadOnly => false,
        Permission::Reviewed { key, permit } => {
            !permit.is_empty() && permit.permits(&fingerprints.with_fingerprints(change, key))
        }
    }
}

fn digest(change: &Change) -> Option<blake3::Hash> {
    rmp_serde::to_vec(change).ok().map(|bytes| blake3::hash(&bytes))
}

fn unreviewed_change_error() -> ModuleError {
    Failure::new("refused: the change is not in the reviewed plan").into()
}

impl Host {
    /// Restricts the following module runs, which belong to `request_id`, to the changes that
    /// `permission` and `protection` allow.
    pub fn restrict(&mut self, request_id: u64, permission: Permission, protection: Protection) {
        let is_restricted = !(matches!(permission, Permission::Any) && protection.is_empty());
        self.restriction = is_restricted.then(|| ReviewRestriction {
            request_id,
            permission,
            fingerprints: FingerprintCache::default(),
            protection,
            stage: ApprovalStage::Unchecked,
            protection_failure: None,
            approved: HashSet::new(),
            content_placeholder: None,
            aliases: HashMap::new(),
        });
    }

    /// Ends the restriction of the current request.
    pub fn lift_restriction(&mut self) {
        self.restriction = None;
    }

    /// Returns true if this is an apply that is restricted to reviewed changes.
    pub fn is_restricted_to_review(&self) -> bool {
        self.live && self.restriction.is_some()
    }

    /// Returns true if the current request is read-only (a probe) and has tried to change
    /// something.
    pub fn is_refused_probe(&self) -> bool {
        self.restriction.as_ref().is_some_and(|restriction| {
            restriction.is_read_only() && restriction.stage == ApprovalStage::Refused
        })
    }

    /// Returns true if only the controller can approve a change.
    pub(crate) fn needs_approval(&self, change: &Change) -> bool {
        self.live
            && self.restriction.as_ref().is_some_and(|restriction| !restriction.permits(change))
    }

    /// Returns true if this is the apply of a reviewed plan that may not list a change.
    pub(crate) fn is_unlisted(&self, change: &Change) -> bool {
        let permission = self.restriction.as_ref().map(|restriction| &restriction.permission);
        matches!(permission, Some(Permission::Reviewed { .. })) && self.needs_approval(change)
    }

    /// Fails if a change that the module makes later would destroy a protected resource. Call it
    /// before the steps that lead up to that change.
    pub fn require_unprotected(&mut self, change: &Change) -> Result<(), ModuleError> {
        match self.restriction.as_mut().filter(|_| self.live) {
            Some(restriction) => restriction.require_unprotected(change),
            None => Ok(()),
        }
    }

    /// Fails if one of these changes would destroy a protected resource of this host.
    pub fn check_protection(
        &self,
        protection: &Protection,
        changes: &[Change],
    ) -> Result<(), ModuleError> {
        let failure =
            changes.iter().find_map(|change| protection::protection_failure(protection, change));
        failure.map_or(Ok(()), |failure| Err(failure.into()))
    }

    /// Checks changes that are about to be made.
    ///
    /// # Errors
    /// One of them was not reviewed, or an earlier change was refused.
    pub(crate) fn check_changes<'c>(
        &mut self,
        changes: impl IntoIterator<Item = &'c Change>,
    ) -> Result<(), ModuleError> {
        self.require_not_refused()?;
        let Some(restriction) = self.restriction.as_mut().filter(|_| self.live) else {
            return Ok(());
        };
        let (mut unmatched, mut is_empty) = (Vec::new(), true);
        for change in changes {
            is_empty = false;
            restriction.require_unprotected(change)?;
            let change = restriction.as_planned(change);
            if !restriction.permits(&change) {
                unmatched.push(change.into_owned());
            }
        }
        let digests: Vec<blake3::Hash> = unmatched.iter().filter_map(digest).collect();
        if !unmatched.is_empty()
            && (restriction.is_read_only()
                || !self.blobs.request_approval(restriction.request_id, unmatched))
        {
            restriction.stage = ApprovalStage::Refused;
            return Err(unreviewed_change_error());
        }
        restriction.approved.extend(digests);
        if !is_empty {
            restriction.stage = ApprovalStage::Approved;
        }
        Ok(())
    }

    /// Must be called before anything that changes the system and is not checked by `check_changes`
    /// itself.
    ///
    /// # Errors
    /// A change was refused, or none has been approved yet. In the second case, `run_with_review`
    /// dry-runs the module to check its changes, and then runs it again.
    pub(crate) fn require_approval(&mut self) -> Result<(), ModuleError> {
        if let Some(restriction) = self
            .restriction
            .as_mut()
            .filter(|restriction| self.live && restriction.stage == ApprovalStage::Unchecked)
        {
            restriction.stage = if restriction.is_read_only() {
                ApprovalStage::Refused
            } else {
                ApprovalStage::NeedsDryRun
            };
        }
        self.require_not_refused()
    }

    /// Fails if the module run must not change anything more.
    pub(crate) fn require_not_refused(&self) -> Result<(), ModuleError> {
        match self.approval_stage() {
            Some(ApprovalStage::Refused | ApprovalStage::NeedsDryRun) => {
                let protection_failure = self
                    .restriction
                    .as_ref()
                    .and_then(|restriction| restriction.protection_failure.clone());
                Err(protection_failure.map_or_else(unreviewed_change_error, ModuleError::from))
            }
            _ => Ok(()),
        }
    }

    fn approval_stage(&self) -> Option<ApprovalStage> {
        self.restriction.as_ref().filter(|_| self.live).map(|restriction| restriction.stage)
    }

    /// Runs `work` without checking its changes. Use it to undo a change that the same module run
    /// has just made.
    pub(crate) fn without_review<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        let restriction = self.restriction.take();
        let result = work(self);
        self.restriction = restriction;
        result
    }

    /// Sets what plans show in place of the generated content of the files that are written next.
    pub(crate) fn set_content_placeholder(&mut self, placeholder: Option<String>) {
        if let Some(restriction) = &mut self.restriction {
            restriction.content_placeholder = placeholder;
        }
    }

    /// Records that the task's name for a resource is an alias of `target`. A plan cannot resolve
    /// an alias that a package has yet to install, so changes to the target are checked under the
    /// alias if only the alias was reviewed.
    pub(crate) fn record_alias(&mut self, alias: &str, target: &str) {
        let Some(restriction) = &mut self.restriction else { return };
        if let Permission::Reviewed { permit, .. } = &restriction.permission
            && !permit.lists(target)
            && permit.lists(alias)
        {
            restriction.aliases.insert(target.to_owned(), alias.to_owned());
        }
    }

    /// Returns true if the request belongs to the apply of a reviewed plan, even during its dry run.
    pub(crate) fn is_held_to_plan(&self) -> bool {
        let permission = self.restriction.as_ref().map(|restriction| &restriction.permission);
        matches!(permission, Some(Permission::Reviewed { .. }))
    }

    /// Returns true if the reviewed plan has no change of this task to a resource with this name.
    pub(crate) fn plan_omits(&self, name: &str) -> bool {
        let permission = self.restriction.as_ref().map(|restriction| &restriction.permission);
        matches!(permission, Some(Permission::Reviewed { permit, .. }) if permit.omits(name))
    }

    /// Returns true if the reviewed plan changes this path without having seen it.
    pub(crate) fn was_planned_unseen(&self, path: &str) -> bool {
        let permission = self.restriction.as_ref().map(|restriction| &restriction.permission);
        matches!(permission, Some(Permission::Reviewed { permit, .. }) if permit.is_unseen_path(path))
    }

    /// Checks changes at and below `target` under the path `alias`, which leads there.
    pub(crate) fn record_path_alias(&mut self, alias: String, target: String) {
        if let Some(restriction) = &mut self.restriction {
            restriction.aliases.insert(target, alias);
        }
    }

    /// Runs a module. If it tries to act before it has recorded a change, it is first dry-run, and
    /// the predicted changes are checked against the reviewed plan.
    ///
    /// # Errors
    /// The module's errors. A refusal is an error even if the module ignores it.
    pub fn run_with_review(
        &mut self,
        module: &str,
        mut run: impl FnMut(&mut Host) -> Result<Outcome, ModuleError>,
    ) -> Result<Outcome, ModuleError> {
        let mut result = run(self);
        if self.approval_stage() == Some(ApprovalStage::NeedsDryRun) {
            self.check_by_dry_run(module, &mut run)?;
            result = run(self);
        }
        self.require_not_refused().and(result)
    }

    /// Plans a module against the host as it is now, and checks the changes that it would make.
    ///
    /// # Errors
    /// One of them was not reviewed.
    pub fn check_by_dry_run(
        &mut self,
        module: &str,
        run: impl FnOnce(&mut Host) -> Result<Outcome, ModuleError>,
    ) -> Result<(), ModuleError> {
        let declared = self.declared.clone();
        let (warning_count, overlay) =
            (self.task.warnings.len(), std::mem::take(&mut self.overlay));

        self.live = false;
        let result = run(self);
        let mut changes = std::mem::take(&mut self.changes.pending);
        self.live = true;
        self.declared = declared;
        self.task.warnings.truncate(warning_count);
        self.overlay = overlay;
        self.memory.clear_plan_state();
        if result.is_err() {
            changes.push(Change::new(Action::Run, UNPREDICTABLE_TASK, module));
        }
        if let Some(restriction) = &mut self.restriction {
            restriction.stage = ApprovalStage::Approved;
        }
        self.check_changes(&changes)
    }
}
