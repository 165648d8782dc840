//! Compares paths, and managed parts of files such as lines and blocks, with their recorded state.
//! In a plan, the planned changes count as made.

use super::encoding::{MASK, digest, size_and_mtime};
use super::ids::locate_part;
use super::membership;
use super::model::{
    Deployment, MEMBERSHIP_KIND, ManagedProperties, RecordedContent, ResourceRecord, TaskRecord,
    UserProfile,
};
use super::parts::{Location, PartIndex};
use crate::Host;
use crate::accounts::{GroupEntry, PasswdEntry};
use crate::files::attributes::path_info::format_mode;
use crate::files::content::desired::{AS_DECLARED, display_content};
use crate::files::edit::crontabs::Crontab;
use crate::files::metadata::context::{PART_NAMES, SecurityContext};
use crate::files::private_text::TextSource;
use crate::files::{FileKind, Stat, encoding};
use crate::overlay::OverlayEntry;
use formats::digest as file_digest;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::collections::HashMap;
use std::path::Path;

/// Returns the metadata of a path. `None` if it is missing, which includes the case that a parent
/// is no longer a directory.
pub(super) fn stat(host: &mut Host, path: &Path) -> Result<Option<Stat>, ModuleError> {
    host.files().stat_resolved(path).or_else(|error| {
        let is_below_file = path
            .ancestors()
            .skip(1)
            .any(|parent| std::fs::metadata(parent).is_ok_and(|parent| !parent.is_dir()));
        if is_below_file { Ok(None) } else { Err(error) }
    })
}

/// Returns the target of a symlink; empty for any other kind of file.
pub(super) fn link_target(stat: &Stat) -> String {
    stat.target
        .as_ref()
        .map(|target| encoding::decode_lossless(target.as_os_str().as_encoded_bytes()))
        .unwrap_or_default()
}

/// Returns true if a file or link still has the recorded content. If the record has no digest,
/// compares the file's size and modification time (`file_stamp`).
pub(super) fn has_content(
    host: &mut Host,
    path: &Path,
    stat: &Stat,
    content: &RecordedContent,
) -> Result<bool, ModuleError> {
    if stat.kind == FileKind::Link {
        return Ok(content.matches_text(&link_target(stat)));
    }
    match &content.digest {
        Some(recorded) => {
            Ok(host.files().digest(path, file_digest::CONTENT_ALGORITHM)?.as_ref()
                == Some(recorded))
        }
        None => Ok(content.file_stamp.is_some()
            && content.file_stamp == size_and_mtime(path)
            && matches!(host.overlay.lookup(path), OverlayEntry::Untracked)),
    }
}

/// Returns the real name of an account or a crontab's owner, even if the ledger has masked it.
/// `None` if the account is gone.
pub(super) fn account_name(
    host: &mut Host,
    id: &ResourceId,
    recorded_name: &str,
) -> Result<Option<String>, ModuleError> {
    let Some(kind) = id.named_kind() else { return Ok(None) };
    let is_group = kind == Kind::Group;
    let name = if digest(recorded_name) == id.name {
        Some(recorded_name.to_owned())
    } else {
        let names: Vec<String> = if is_group {
            host.local_accounts::<GroupEntry>()?.into_iter().map(|group| group.name).collect()
        } else {
            host.local_accounts::<PasswdEntry>()?.into_iter().map(|user| user.name).collect()
        };
        names.into_iter().find(|name| digest(name) == id.name)
    };
    let Some(name) = name else { return Ok(None) };
    // The crontab of a removed user remains.
    let exists = if is_group {
        host.accounts().group(&name)?.is_some()
    } else {
        host.accounts().user(&name)?.is_some()
    };
    Ok(exists.then_some(name))
}

/// Returns digests of a user's account fields and groups; `None` if the user does not exist.
pub(super) fn user_profile(
    host: &mut Host,
    user: &str,
) -> Result<Option<UserProfile>, ModuleError> {
    Ok(host.accounts().user(user)?.map(|user| {
        let entry = &user.entry;
        let fields =
            digest(format!("{}:{}:{}:{}", entry.uid, entry.home, entry.shell, entry.comment));
        UserProfile { fields, groups: user.groups.iter().map(digest).collect() }
    }))
}

/// Returns the crontab with this resource ID, addressed as in its task. `None` if its user no
/// longer exists.
pub(super) fn resolve_crontab(
    host: &mut Host,
    id: &ResourceId,
    recorded_name: &str,
) -> Result<Option<Crontab>, ModuleError> {
    if recorded_name == Crontab::resource_name(None) {
        return Ok(Some(Crontab::User(None)));
    }
    Ok(account_name(host, id, recorded_name)?.map(|user| Crontab::User(Some(user))))
}

/// Reads and indexes a file or crontab that contains managed parts, such as lines or blocks. `None`
/// if it does not exist.
pub(super) fn read_container(
    host: &mut Host,
    id: &ResourceId,
    recorded_name: &str,
) -> Result<Option<PartIndex>, ModuleError> {
    let text = match id.path() {
        Some(path) if stat(host, &path)?.is_some_and(|stat| stat.kind != FileKind::Directory) => {
            host.files().read_if_exists(&path)?.map(|bytes| encoding::decode_lossless(&bytes))
        }
        Some(_) => None,
        None => resolve_crontab(host, id, recorded_name)?
            .map(|crontab| host.read_crontab(&crontab))
            .transpose()?
            .filter(|text| !text.is_empty()),
    };
    Ok(text.as_deref().map(PartIndex::new))
}

/// A cache of containers (files and crontabs with managed parts, such as lines), so that each is
/// read once for all of its parts.
#[derive(Default)]
pub(super) struct PartIndexCache(HashMap<ResourceId, Option<PartIndex>>);

/// The current state of a part.
pub(super) struct FoundPart<'c> {
    pub(super) container: &'c PartIndex,
    pub(super) location: Location,
}

impl FoundPart<'_> {
    pub(super) fn text(&self) -> Option<String> {
        (!self.location.is_empty()).then(|| self.container.text_of(&self.location))
    }
}

impl PartIndexCache {
    /// Looks for a managed part, such as a line. Returns `None` if its file or crontab does not
    /// exist.
    pub(super) fn find(
        &mut self,
        host: &mut Host,
        deployment: &Deployment,
        id: &ResourceId,
    ) -> Result<Option<FoundPart<'_>>, ModuleError> {
        let Some((container, kind, key)) = locate_part(id) else { return Ok(None) };
        if !self.0.contains_key(&container) {
            let name = deployment.resources.get(&container).map_or("", |entry| &entry.name);
            self.0.insert(container.clone(), read_container(host, &container, name)?);
        }
        Ok(self
            .0
            .get_mut(&container)
            .and_then(Option::as_mut)
            .map(|index| FoundPart { location: index.find(kind, key), container: index }))
    }

    /// Returns false if a resource is certainly gone.
    pub(super) fn may_exist(
        &mut self,
        host: &mut Host,
        deployment: &Deployment,
        id: &ResourceId,
        entry: &ResourceRecord,
    ) -> bool {
        let exists = match (id.path(), id.named_kind()) {
            (Some(path), _) => stat(host, &path).map(|stat| stat.is_some()),
            (None, None) => self
                .find(host, deployment, id)
                .map(|found| found.is_some_and(|found| !found.location.is_empty())),
            (None, Some(Kind::User | Kind::Group)) => {
                account_name(host, id, &entry.name).map(|name| name.is_some())
            }
            (None, Some(Kind::Crontab)) => {
                read_container(host, id, &entry.name).map(|text| text.is_some())
            }
            (None, Some(_)) if entry.kind == MEMBERSHIP_KIND => {
                membership::exists(host, &entry.name)
            }
            (None, Some(_)) => Ok(true),
        };
        exists.unwrap_or(true)
    }

    /// Returns the change to a file or crontab that would restore a part of it, such as a line, if
    /// the part differs from its record.
    pub(super) fn part_difference(
        &mut self,
        host: &mut Host,
        deployment: &Deployment,
        id: &ResourceId,
    ) -> Result<Option<Change>, ModuleError> {
        let Some((container_id, entry)) = id.container().zip(deployment.resources.get(id)) else {
            return Ok(None);
        };
        let Some((container, recorded)) =
            deployment.resources.get(&container_id).zip(entry.content.as_ref())
        else {
            return Ok(None);
        };
        let is_secret = entry.secret
            || container.secret
            || container_id.path().is_some_and(|path| host.holds_secret(&path));
        let Some(found) = self.find(host, deployment, id)? else {
            return Ok(Some(
                Change::new(Action::Create, &*container.kind, &*container.name).field(
                    "state",
                    "absent",
                    &*container.kind,
                ),
            ));
        };
        let text = found.text();
        if text.as_ref().is_some_and(|text| recorded.matches_text(text)) {
            return Ok(None);
        }
        let change = Change::new(Action::Update, &*container.kind, &*container.name);
        Ok(Some(match recorded.text.as_ref().filter(|_| !is_secret) {
            Some(text) => {
                let display = |text: String| display_content(&encoding::to_raw_bytes(&text), false);
                let mut change = change.field(
                    "content",
                    display(found.container.to_text()),
                    display(found.container.with_part(&found.location, Some(text))),
                );
                let is_private = container_id.path().is_none_or(|path| host.is_private_file(&path));
                host.set_text_source(entry.text_source(), entry.hides_diff);
                host.withhold_private_text(&mut change, is_private);
                change
            }
            None => change.field(
                &entry.kind,
                if text.is_some() { "(changed)" } else { "(missing)" },
                AS_DECLARED,
            ),
        }))
    }
}

impl ResourceRecord {
    /// Returns the text that a task has declared for this part of a file.
    pub(super) fn text_source(&self) -> TextSource {
        let text = self.content.as_ref().and_then(|content| content.text.as_deref());
        TextSource::Arguments(text.map(|text| ("text".into(), text.into())).into_iter().collect())
    }
}

/// Returns the change that would restore a path, if its declared `aspects` (such as content
/// or mode) differ from its record. `task` is the last task that declared it.
pub(super) fn path_difference(
    host: &mut Host,
    path: &Path,
    entry: &ResourceRecord,
    aspects: ManagedProperties,
    task: &TaskRecord,
) -> Result<Option<Change>, ModuleError> {
    let change = |action, kind: &str| Change::new(action, kind, &*entry.name);
    let found = match stat(host, path)? {
        None if entry.absent => return Ok(None),
        None => {
            return Ok(Some(change(Action::Create, &entry.kind).field(
                "state",
                "absent",
                &*entry.kind,
            )));
        }
        Some(found) if entry.absent => {
            return Ok(Some(change(Action::Delete, found.kind.as_str()).field(
                "state",
                found.kind.as_str(),
                "absent",
            )));
        }
        Some(found) if found.kind.as_str() != entry.kind => {
            return Ok(Some(change(Action::Update, &entry.kind).field(
                "state",
                found.kind.as_str(),
                &*entry.kind,
            )));
        }
        Some(found) => found,
    };
    let mut change = change(Action::Update, &entry.kind);
    if let Some(content) = entry.content.as_ref().filter(|_| aspects.content)
        && !has_content(host, path, &found, content)?
    {
        change = if found.kind == FileKind::Link {
            let current_target =
                if entry.secret { "(changed)".to_owned() } else { link_target(&found) };
            change.field("target", current_target, content.text.as_deref().unwrap_or(MASK))
        } else {
            let (before, after) = content_diff(host, path, task)?;
            let is_private = after.as_str() != Some(AS_DECLARED) && host.is_private_file(path);
            let mut change = change.field("content", before, after);
            host.set_text_source(TextSource::Task, entry.hides_diff);
            host.withhold_private_text(&mut change, is_private);
            change
        };
    }
    if let Some(recorded) = entry.permissions {
        if aspects.mode && found.mode != recorded.mode {
            change = change.field("mode", format_mode(found.mode), format_mode(recorded.mode));
        }
        if aspects.owner && found.uid != recorded.uid {
            change = change.field(
                "owner",
                host.account_lookup().user_name(found.uid)?,
                host.account_lookup().user_name(recorded.uid)?,
            );
        }
        if aspects.group && found.gid != recorded.gid {
            change = change.field(
                "group",
                host.account_lookup().group_name(found.gid)?,
                host.account_lookup().group_name(recorded.gid)?,
            );
        }
    }
    if let Some(recorded) = entry.context.as_ref().filter(|_| crate::selinux::is_enabled()) {
        let current = host.files().context_of(path, &found).select(aspects.context);
        let parts = current.0.into_iter().zip(SecurityContext::parse(recorded).0);
        for (name, (current, recorded)) in PART_NAMES.into_iter().zip(parts) {
            if current.is_some() && current != recorded {
                change = change.field(name, current, recorded);
            }
        }
    }
    Ok((!change.fields.is_empty()).then_some(change))
}

/// Returns a file's current and recorded content. The ledger has the text only if it is the task's
/// `content` argument.
fn content_diff(
    host: &mut Host,
    path: &Path,
    task: &TaskRecord,
) -> Result<(Value, Value), ModuleError> {
    // If a later task has edited the file, the text is only what this task declares.
    let declared =
        task.argument("content").filter(|_| task.module == "copy").map(encoding::to_raw_bytes);
    let is_small = stat(host, path)?
        .is_some_and(|stat| stat.size <= crate::files::content::desired::MAX_DISPLAYED_BYTES);
    Ok(match declared.filter(|_| is_small && !host.holds_secret(path)) {
        Some(declared)
            if let Some(current) =
                host.files().read_if_exists(path)?.filter(|current| *current != declared) =>
        {
            (display_content(&current, false), display_content(&declared, false))
        }
        _ => ("(changed)".into(), AS_DECLARED.into()),
    })
}
