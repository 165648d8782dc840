//! Records a large tree as one resource for each directory, instead of one for each file.
//!
//! A *file group* replaces consecutive claims on ordinary files of one directory. It loses nothing:
//! unfolding it gives the same claims and entries again. No other record in the ledger refers to a
//! file in a group.
//!
//! A group stays folded while runs leave it alone or find it unchanged, and is then merged like any
//! other resource. It is unfolded before anything examines or changes the record of a single file.

use super::access::is_grant_list;
use super::encoding::{MASK, file_stamp, to_path};
use super::ids::{file_group_id, is_file_group};
use super::model::{
    Claim, Deployment, EntryCursor, FileGroup, FoundFile, Ledger, ManagedProperties, Permissions,
    RecordedContent, RecordedFile, RemovalPolicy, ResourceRecord, TaskRecord, TaskStatus,
};
use super::tracker::{Declaration, Finding};
use protocol::kind::Kind;
use protocol::ledger::TaskOwner;
use protocol::model::resource::ResourceId;
use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;

pub(super) trait Member {
    fn name(&self) -> &str;
}

impl Member for RecordedFile {
    fn name(&self) -> &str {
        &self.0
    }
}

impl Member for FoundFile {
    fn name(&self) -> &str {
        &self.0
    }
}

/// What the files of a group have in common.
#[derive(PartialEq)]
struct GroupKey<'a> {
    directory: &'a str,
    prefix: &'a str,
    is_incidental: bool,
    properties: ManagedProperties,
}

impl<'a> GroupKey<'a> {
    /// Returns the key and the name of a claimed file. `written` is the path that the task has used.
    fn of(claim: &'a Claim, written: &'a str) -> Option<(GroupKey<'a>, String)> {
        let (path, properties) = (&claim.id.name, claim.managed_properties);
        let (directory, name) = path.split_at(path.rfind('/')? + 1);
        let prefix = written.strip_suffix(name)?;
        let key = GroupKey { directory, prefix, is_incidental: claim.incidental, properties };
        (claim.id.is_path() && properties.context == [false; 4]).then(|| (key, name.to_owned()))
    }
}

/// Returns `items`, with each run of files that have the same key replaced by what `build` returns.
fn fold_runs<'a, T: Clone, F: Member>(
    items: &'a [T],
    mut as_file: impl FnMut(&'a T) -> Option<(GroupKey<'a>, F)>,
    mut build: impl FnMut(Claim, Arc<FileGroup<F>>) -> T,
) -> Vec<T> {
    let mut items = items.iter().map(|item| as_file(item).ok_or(item)).peekable();
    let mut folded = Vec::new();
    while let Some(item) = items.next() {
        let (key, first) = match item {
            Ok(file) => file,
            Err(other) => {
                folded.push(other.clone());
                continue;
            }
        };
        let mut files = vec![first];
        while let Some(Ok((_, file))) =
            items.next_if(|next| next.as_ref().is_ok_and(|(next, _)| *next == key))
        {
            files.push(file);
        }
        let names = [key.directory, key.prefix].into_iter().chain(files.iter().map(F::name));
        let claim = Claim {
            id: file_group_id(names),
            incidental: key.is_incidental,
            managed_properties: key.properties,
        };
        let (directory, prefix) = (key.directory.to_owned(), key.prefix.to_owned());
        folded.push(build(claim, Arc::new(FileGroup { directory, prefix, files })));
    }
    folded
}

impl<F: Member> FileGroup<F> {
    pub(super) fn directory(&self) -> &str {
        &self.directory
    }

    pub(super) fn file_count(&self) -> usize {
        self.files.len()
    }

    fn id_of(&self, file: &F) -> ResourceId {
        ResourceId::new(Kind::File, [&self.directory, file.name()].concat())
    }

    fn written_path(&self, file: &F) -> String {
        [&self.prefix, file.name()].concat()
    }

    /// Returns the claim on one file, given the claim on the group.
    fn claim_on(&self, file: &F, claim: &Claim) -> Claim {
        Claim { id: self.id_of(file), ..*claim }
    }
}

impl RecordedFile {
    /// Returns `None` if the entry has anything that a group cannot hold.
    fn of(name: String, entry: &ResourceRecord) -> Option<RecordedFile> {
        let Permissions { mode, uid, gid } = entry.permissions?;
        let (stamp, digest) = (entry.file_stamp.clone()?, entry.content.as_ref()?.digest.clone()?);
        let file = RecordedFile(name, stamp, digest, mode, uid, gid, entry.origin);
        (file.to_entry(entry.name.clone()) == *entry).then_some(file)
    }

    fn to_entry(&self, written_path: String) -> ResourceRecord {
        let &RecordedFile(_, ref stamp, ref digest, mode, uid, gid, origin) = self;
        let (digest, file_stamp) = (Some(digest.clone()), Some(stamp.clone()));
        ResourceRecord {
            kind: Kind::File.name().to_owned(),
            name: written_path,
            origin,
            removal: RemovalPolicy::IfUnchanged,
            content: Some(RecordedContent { digest, text: None, file_stamp: file_stamp.clone() }),
            file_stamp,
            permissions: Some(Permissions { mode, uid, gid }),
            ..ResourceRecord::default()
        }
    }
}

impl FileGroup<RecordedFile> {
    /// Returns true if each file had its recorded stamp when the task found it, and still has that
    /// stamp and its recorded permissions.
    pub(super) fn is_current(&self, found: &FileGroup<FoundFile>) -> bool {
        self.files.iter().zip(&found.files).all(|(file, FoundFile(_, found_stamp))| {
            let &RecordedFile(ref name, ref stamp, _, mode, uid, gid, _) = file;
            let path = to_path(&[self.directory.as_str(), name].concat());
            found_stamp.as_ref() == Some(stamp)
                && path.symlink_metadata().is_ok_and(|now| {
                    file_stamp(&now) == *found_stamp
                        && (now.mode() & 0o7777, now.uid(), now.gid()) == (mode, uid, gid)
                })
        })
    }
}

impl ResourceRecord {
    /// Returns the name of the resource, or those of the files in a group.
    pub(super) fn names(&self) -> Vec<Cow<'_, str>> {
        match &self.files {
            Some(group) => group.files.iter().map(|file| group.written_path(file).into()).collect(),
            None => vec![Cow::Borrowed(&self.name)],
        }
    }

    /// Returns the number of resources that the entry stands for.
    pub(super) fn resource_count(&self) -> usize {
        self.files.as_ref().map_or(1, |group| group.file_count())
    }
}

impl Finding {
    /// Returns true for a file that has its declared content, and that the task has left alone.
    fn is_unchanged_file(&self) -> bool {
        let Finding {
            claim: _,
            kind,
            name: _,
            existed: true,
            absent: false,
            changed: false,
            secret: false,
            sets_content: true,
            removal: RemovalPolicy::IfUnchanged,
            file_stamps: (before, after),
            replaces: None,
            secret_components: None,
            files: None,
        } = self
        else {
            return false;
        };
        kind == Kind::File.name() && before == after
    }
}

impl Declaration {
    /// Groups the unchanged files of a task with at least `min_files` resources.
    pub(super) fn fold(&mut self, min_files: usize) {
        if self.findings.len() < min_files || self.task.hides_diff {
            return;
        }
        self.findings = fold_runs(
            &self.findings,
            |finding| {
                let finding = Some(finding).filter(|finding| finding.is_unchanged_file())?;
                let (key, name) = GroupKey::of(&finding.claim, &finding.name)?;
                Some((key, FoundFile(name, finding.file_stamps.0.clone())))
            },
            |claim, group| {
                let id = &claim.id;
                let finding = Finding::new(id.clone(), id.kind_name(), group.prefix.clone(), true);
                Finding { claim, files: Some(group), ..finding }
            },
        );
    }

    fn groups(&self) -> impl Iterator<Item = (&ResourceId, &FileGroup<FoundFile>)> {
        let findings = self.findings.iter();
        findings.filter_map(|finding| Some((&finding.claim.id, finding.files.as_deref()?)))
    }

    /// Replaces the selected groups with a finding for each file.
    pub(super) fn unfold(&mut self, selects: impl Fn(&ResourceId) -> bool) {
        for finding in std::mem::take(&mut self.findings) {
            let Some(group) = finding.files.as_ref().filter(|_| selects(&finding.claim.id)) else {
                self.findings.push(finding);
                continue;
            };
            self.findings.extend(group.files.iter().map(|file| {
                let (id, name) = (group.id_of(file), group.written_path(file));
                Finding {
                    claim: group.claim_on(file, &finding.claim),
                    sets_content: true,
                    removal: RemovalPolicy::IfUnchanged,
                    file_stamps: (file.1.clone(), file.1.clone()),
                    ..Finding::new(id, Kind::File.name(), name, true)
                }
            }));
        }
    }
}

/// Unfolds the groups that `selects` accepts. It receives the owner of the declaration.
pub(super) fn unfold_declarations(
    declarations: &mut Cow<'_, [Declaration]>,
    selects: impl Fn(Option<&TaskOwner>, &ResourceId, &FileGroup<FoundFile>) -> bool,
) {
    for index in 0..declarations.len() {
        let declaration = &declarations[index];
        let selected: HashSet<ResourceId> = declaration
            .groups()
            .filter(|(id, group)| selects(declaration.owner.as_ref(), id, group))
            .map(|(id, _)| id.clone())
            .collect();
        if !selected.is_empty() {
            declarations.to_mut()[index].unfold(|id| selected.contains(id));
        }
    }
}

impl Deployment {
    pub(super) fn groups(
        &self,
    ) -> impl Iterator<Item = (&ResourceId, &Arc<FileGroup<RecordedFile>>)> {
        self.resources.iter().filter_map(|(id, entry)| Some((id, entry.files.as_ref()?)))
    }

    /// Replaces the selected groups with the claims and entries of their files. Returns true if
    /// there were any.
    pub(super) fn unfold(
        &mut self,
        selects: impl Fn(&ResourceId, &FileGroup<RecordedFile>) -> bool,
    ) -> bool {
        let selected: HashMap<ResourceId, Arc<FileGroup<RecordedFile>>> = self
            .groups()
            .filter(|(id, group)| selects(id, group))
            .map(|(id, group)| (id.clone(), Arc::clone(group)))
            .collect();
        if selected.is_empty() {
            return false;
        }
        let group_of = |id: &ResourceId| is_file_group(id).then(|| selected.get(id)).flatten();
        for task in &mut self.tasks {
            for claim in std::mem::take(&mut task.claims) {
                match group_of(&claim.id) {
                    Some(group) => task
                        .claims
                        .extend(group.files.iter().map(|file| group.claim_on(file, &claim))),
                    None => task.claims.push(claim),
                }
            }
        }
        let folded = std::mem::take(&mut self.resources);
        let file_count: usize = selected.values().map(|group| group.file_count()).sum();
        self.resources.reserve(folded.len() + file_count);
        for (id, entry) in folded {
            match group_of(&id) {
                Some(group) => self.resources.extend(
                    group
                        .files
                        .iter()
                        .map(|file| (group.id_of(file), file.to_entry(group.written_path(file)))),
                ),
                None => _ = self.resources.insert(id, entry),
            }
        }
        true
    }

    /// Unfolds the groups of skipped and dropped tasks, whose files are judged one by one. Returns
    /// true if there were any.
    pub(super) fn unfold_undeclared(&mut self) -> bool {
        let undeclared = self.tasks.iter().filter(|task| task.status != TaskStatus::Declared);
        let ids: HashSet<ResourceId> = undeclared
            .flat_map(|task| &task.claims)
            .filter(|claim| is_file_group(&claim.id))
            .map(|claim| claim.id.clone())
            .collect();
        !ids.is_empty() && self.unfold(|id, _| ids.contains(id))
    }

    /// Returns true for a current task with at least `min_files` resources.
    fn is_tree(&self, task: &TaskRecord, min_files: usize) -> bool {
        let groups = task.claims.iter().filter(|claim| is_file_group(&claim.id));
        let entries = groups.filter_map(|claim| self.resources.get(&claim.id));
        let uncounted: usize = entries.map(|entry| entry.resource_count().saturating_sub(1)).sum();
        task.status == TaskStatus::Declared && task.claims.len() + uncounted >= min_files
    }

    /// Groups the files of trees, except for the `shared` paths.
    fn fold(&mut self, shared: &HashSet<String>, min_files: usize) {
        let (mut is_grouped, mut cursor) =
            (vec![false; self.resources.len()], EntryCursor::default());
        // Each group takes the place of its first file.
        let mut groups: HashMap<usize, (ResourceId, ResourceRecord)> = HashMap::new();
        for task in 0..self.tasks.len() {
            if !self.is_tree(&self.tasks[task], min_files) {
                continue;
            }
            let resources = &self.resources;
            let claims = fold_runs(
                &self.tasks[task].claims,
                |claim| {
                    let (index, path) = (cursor.find(resources, &claim.id)?, &claim.id.name);
                    let (key, name) = GroupKey::of(claim, &resources[index].name)?;
                    let file = RecordedFile::of(name, &resources[index])?;
                    // Every run looks for hidden names and for access.
                    is_grouped[index] = !shared.contains(path)
                        && !path.contains(MASK)
                        && !is_grant_list(path.as_ref());
                    is_grouped[index].then_some((key, file))
                },
                |claim, group| {
                    let first = resources.get_index_of(&group.id_of(&group.files[0]));
                    let (kind, name) = (claim.id.kind_name().to_owned(), group.prefix.clone());
                    let entry =
                        ResourceRecord { kind, name, files: Some(group), ..Default::default() };
                    groups.extend(first.map(|first| (first, (claim.id.clone(), entry))));
                    claim
                },
            );
            self.tasks[task].claims = claims;
        }
        if groups.is_empty() {
            return;
        }
        let entries = std::mem::take(&mut self.resources).into_iter().enumerate();
        self.resources = entries
            .filter_map(|(at, entry)| if is_grouped[at] { groups.remove(&at) } else { Some(entry) })
            .collect();
    }
}

impl Ledger {
    pub(super) fn has_groups(&self) -> bool {
        self.deployments.iter().any(|deployment| deployment.groups().next().is_some())
    }

    /// Groups the files of the current tasks that have at least `min_files` resources.
    pub(super) fn fold(&mut self, min_files: usize) {
        let has_tree =
            |owner: &Deployment| owner.tasks.iter().any(|task| owner.is_tree(task, min_files));
        if !self.deployments.iter().any(has_tree) {
            return;
        }
        let tasks = self.deployments.iter().flat_map(|deployment| &deployment.tasks);
        let ids = tasks.flat_map(|task| &task.claims).map(|claim| &claim.id);
        let mut claimed = HashSet::new();
        let shared: HashSet<String> = ids
            .filter(|id| id.kind().is_path() && !claimed.insert(&id.name))
            .map(|id| id.name.clone())
            .collect();
        self.deployments.iter_mut().for_each(|deployment| deployment.fold(&shared, min_files));
    }

    /// Replaces all groups with the records of their files.
    pub(super) fn unfold(&mut self) {
        self.deployments.iter_mut().for_each(|deployment| _ = deployment.unfold(|_, _| true));
    }

    fn group(
        &self,
        owner: Option<&TaskOwner>,
        id: &ResourceId,
    ) -> Option<&FileGroup<RecordedFile>> {
        let owner = owner?;
        let deployment = self.deployments.iter().find(|other| other.belongs_to(owner))?;
        deployment.resources.get(id)?.files.as_deref()
    }

    /// Unfolds the groups on which the ledger and a run's declarations differ, in both. A declared
    /// group that its owner has recorded stays folded if `is_current` accepts it.
    pub(super) fn unfold_differences(
        &mut self,
        declarations: &mut Cow<'_, [Declaration]>,
        is_current: impl Fn(&FileGroup<RecordedFile>, &FileGroup<FoundFile>) -> bool,
    ) {
        unfold_declarations(declarations, |owner, id, found| {
            self.group(owner, id).is_none_or(|recorded| !is_current(recorded, found))
        });
        if !self.has_groups() {
            return;
        }
        let findings = declarations.iter().flat_map(|declaration| &declaration.findings);
        let paths = findings.map(|finding| &finding.claim.id).filter(|id| id.kind().is_path());
        let mut names: HashMap<&str, HashSet<&str>> = HashMap::new();
        for path in paths.map(|id| &id.name) {
            let (directory, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
            names.entry(directory).or_default().insert(name);
        }
        for deployment in &mut self.deployments {
            deployment.unfold(|_, group| {
                let names = names.get(group.directory());
                names
                    .is_some_and(|names| group.files.iter().any(|file| names.contains(file.name())))
            });
        }
        unfold_declarations(declarations, |owner, id, _| self.group(owner, id).is_none());
    }
}

#[cfg(test)]
mod tests;
