//! Writes the old and new states of a request's resources to the undo log.

pub(super) mod last_rules;
mod new_directory;

use crate::Host;
use crate::records::ledger::encoding::to_path;
use crate::records::ledger::secret_names::TaskSecrets;
use crate::records::ledger::storage;
use crate::records::ledger::undo::model::{
    CONTENT_FIELD, ContentOrigin, CopySource, Fields, KeyEdit, OVER_LIMIT_REASON, Record, State,
    UnrecordedPath, field, fields,
};
use crate::records::ledger::undo::observe::{MAX_FILE_BYTES, Observation, ObserveOptions, observe};
use crate::records::ledger::undo::resource::{Resource, ServiceManager};
use crate::records::ledger::undo::secrecy::has_private_key;
use crate::records::ledger::undo::store::{Storage, UndoLogWriter};
use crate::records::secret_files::original_of_backup;
use crate::services::systemd::full_unit_name;
use new_directory::NewDirectory;
use protocol::change::{Action, Change};
use protocol::kind::{Kind, Mechanism};
use protocol::model::resource::ResourceId;
use protocol::name_service::{self, GroupEntry};
use protocol::outcome::ModuleError;
use protocol::protection::removed_home;
use protocol::value::Value;
use protocol::wire::Encoded;
use std::path::{Path, PathBuf};

/// A larger directory tree is not recorded when it is removed, or created by a program.
const MAX_TREE_ENTRIES: usize = 10_000;

const MAX_EDITED_BYTES: usize = 64 << 10;

const PASSWORD_FILES: [&str; 4] = ["/etc/shadow", "/etc/shadow-", "/etc/gshadow", "/etc/gshadow-"];

/// The files in which ufw keeps its state.
const UFW_FILES: [&str; 8] = [
    "/etc/default/ufw",
    "/etc/ufw/ufw.conf",
    "/etc/ufw/user.rules",
    "/etc/ufw/user6.rules",
    "/etc/ufw/before.rules",
    "/etc/ufw/before6.rules",
    "/etc/ufw/after.rules",
    "/etc/ufw/after6.rules",
];

const UNSUPPORTED_REASON: &str = "undo does not support this kind of change";

const GENERATED_KEY_REASON: &str = "a generated key cannot be created again";

const SECRET_REASON: &str =
    "the previous content may be secret, and the controller could not store a key";

/// The recording of one request.
pub(super) struct Capture {
    /// The encoded [`UndoRecording`], which is decoded at the first change.
    pub(super) recording: Encoded,
    /// True once the cached writer has been given that recording.
    pub(super) has_writer: bool,
    pub(super) secrets: TaskSecrets,
    /// True if the task's files come from the playbook, which can write them again.
    pub(super) owns_files: bool,
    /// The handlers that the task notifies.
    pub(super) handlers: Vec<String>,
    /// True for a task, as opposed to a handler.
    pub(super) is_task: bool,
    /// The files from which the next file is copied.
    pub(super) sources: Vec<CopySource>,
    /// The paths of the data that will depend on the next file.
    pub(super) dependent_data: Vec<Resource>,
    /// The keys in which the next file will differ.
    pub(super) key_edit: Option<KeyEdit>,
    /// True if a file that is too large for the undo data is kept by a link.
    pub(super) keeps_large_predecessor: bool,
    /// The last file that the request has copied from, even in a dry run.
    pub(super) last_source: Option<PathBuf>,
    /// The manager of the units that the module works on; `None` for global units.
    pub(super) manager: Option<ServiceManager>,
    /// The resources whose new state has yet to be recorded.
    pub(super) watched: Vec<Watched>,
    pub(super) new_directory: NewDirectory,
    /// The kind and name of a change that has been recorded in more detail.
    pub(super) detailed_change: Option<(String, String)>,
    pub(super) failure: Option<String>,
    pub(super) warnings: Vec<String>,
}

/// A resource whose old state is recorded, and whose new state is not yet.
pub(super) struct Watched {
    pub(super) resource: Resource,
    options: ObserveOptions,
    pub(super) before: State,
    /// True if a module has reported a change to it.
    pub(super) must_differ: bool,
    /// True if it has content that not every user could read.
    is_private: bool,
}

impl Capture {
    pub(super) fn fail(&mut self, why: String) {
        self.warn(&why);
        self.failure.get_or_insert(why);
    }

    fn warn(&mut self, why: &str) {
        let warning = format!("`engine undo` cannot revert all of this change: {why}");
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }
}

/// Gives a hook access to the host and the store.
pub(super) struct Recorder<'a> {
    pub(super) host: &'a mut Host,
    pub(super) capture: &'a mut Capture,
    pub(super) writer: &'a mut UndoLogWriter,
}

/// Lists everything below a directory, without following links. Returns `None` if that is
/// unreadable, or more than `MAX_TREE_ENTRIES` entries or `max_bytes` bytes.
fn descendants(directory: &Path, max_bytes: u64) -> Option<Vec<PathBuf>> {
    let (mut found, mut pending, mut bytes) = (Vec::new(), vec![directory.to_path_buf()], 0);
    while let Some(directory) = pending.pop() {
        for entry in std::fs::read_dir(directory).ok()? {
            let entry = entry.ok()?;
            let metadata = entry.metadata().ok()?;
            if metadata.is_dir() {
                pending.push(entry.path());
            } else {
                bytes += metadata.len();
            }
            found.push(entry.path());
            if found.len() > MAX_TREE_ENTRIES || bytes > max_bytes {
                return None;
            }
        }
    }
    Some(found)
}

impl Recorder<'_> {
    pub(super) fn append(&mut self, record: &Record) {
        if let Err(why) = self.writer.append(record) {
            self.capture.fail(why);
        }
    }

    fn add_irreversible(&mut self, label: &str, reason: &str) {
        let secrets = &self.capture.secrets;
        let (label, reason) = (secrets.mask_name(label), secrets.mask(reason));
        self.append(&Record::Irreversible { label, reason });
    }

    fn add_unrecorded_path(&mut self, label: &str, reason: &str) {
        self.append(&Record::UnrecordedPath(UnrecordedPath {
            label: self.capture.secrets.mask_name(label),
            reason: reason.to_owned(),
            handlers: self.capture.handlers.clone(),
        }));
    }

    fn add_error(&mut self, label: &str, error: &ModuleError) {
        let reason = match error {
            ModuleError::Failed(failure) => &failure.message,
            ModuleError::Unknown(why) => why,
        };
        self.add_irreversible(label, &format!("its state was not recorded: {reason}"));
    }

    /// Returns false, and records the resource as irreversible, if its name or state would put one
    /// of the task's secrets into the log.
    fn check_no_secrets(&mut self, resource: &Resource, state: &State) -> bool {
        let label = resource.label();
        let secrets = &self.capture.secrets;
        // Digests and numbers match a short secret only by chance.
        let is_secret = |(name, text): (&String, &String)| match name.as_str() {
            "target" | "comment" | "home" | "source" | "options" => {
                secrets.mask_name(text) != *text
            }
            "value" => secrets.mask(text) != *text,
            _ => false,
        };
        let is_public =
            secrets.mask_name(&label) == label && !state.iter().flatten().any(is_secret);
        if !is_public {
            self.add_irreversible(&label, "its name or value contains a secret");
        }
        is_public
    }

    pub(super) fn resolve(&mut self, path: &Path) -> Option<PathBuf> {
        let resolved = self.host.files().resolve_recording_links(path, false, &mut Vec::new());
        resolved.inspect_err(|error| self.add_error(&path.display().to_string(), error)).ok()
    }

    /// Logs a change whose old and new states are both known already.
    fn add_transition(&mut self, resource: Resource, before: State, after: State) {
        if self.check_no_secrets(&resource, &after) {
            let (is_secret, unsaved_reason) = (false, None);
            let owned_resource = resource.clone();
            self.append(&Record::Before {
                resource: owned_resource,
                state: before,
                is_secret,
                hides_diff: self.host.hides_diff(),
                unsaved_reason,
                handlers: Vec::new(),
                is_dangling: false,
            });
            self.append(&Record::After { resource, state: after, origin: None });
        }
    }

    /// Logs that the boolean attribute `name` is toggled.
    pub(super) fn add_flag(&mut self, resource: Resource, name: &str, was_on: bool) {
        let state = |is_on: bool| Some(fields([(name, is_on.to_string())]));
        self.add_transition(resource, state(was_on), state(!was_on));
    }

    fn add_restart(&mut self, resource: &Resource, is_reload: bool) {
        if self.check_no_secrets(resource, &None) {
            self.append(&Record::Restart {
                resource: resource.clone(),
                is_reload,
                is_task: self.capture.is_task,
            });
        }
    }

    /// Records a path's state before a change, with everything below it if the content may change.
    pub(super) fn watch_path(&mut self, resolved: &Path, options: ObserveOptions) {
        let resource = Resource::of_path(resolved);
        if options.content
            && matches!(self.host.files().metadata_on_disk(resolved), Ok(Some(found)) if found.is_dir())
        {
            let Some(descendant_paths) = descendants(resolved, self.writer.bytes_left()) else {
                return self.add_unrecorded_path(&resource.label(), OVER_LIMIT_REASON);
            };
            self.watch(resource, options);
            descendant_paths
                .iter()
                .for_each(|path| self.watch(Resource::of_path(path), ObserveOptions::CONTENT));
        } else {
            self.watch(resource, options);
        }
    }

    /// Records a resource's current state and keeps its content.
    pub(super) fn watch(&mut self, resource: Resource, options: ObserveOptions) {
        let known = last_rules::take(self.host, &resource);
        let observed = known.map_or_else(|| observe(self.host, &resource, options), Ok);
        let Observation { state, content } = match observed {
            Ok(observation) => observation,
            Err(error) => return self.add_error(&resource.label(), &error),
        };
        if !self.check_no_secrets(&resource, &state) {
            return;
        }
        if state.is_none() && self.capture.new_directory.is_logged(&resource) {
            self.writer.backed_up.entry(resource.clone()).or_default();
            let watched =
                Watched { resource, options, before: None, must_differ: false, is_private: false };
            return self.capture.watched.push(watched);
        }
        let hash = state.as_ref().and_then(|state| state.get(CONTENT_FIELD));
        let is_secret = hash.is_some()
            && (self.is_secret(&resource, content.as_deref())
                || content.as_ref().is_some_and(|content| !content.is_empty())
                    && self.is_known_secret(&resource, &state));
        // An undo needs only the content that the resource had before the run.
        let is_first =
            (hash.is_some() || state.is_none()) && !self.writer.backed_up.contains_key(&resource);
        if is_first {
            self.writer.backed_up.insert(resource.clone(), hash.cloned());
        }
        let is_private = hash.is_some() && self.is_private(&resource);
        let has_key = !self.writer.recording.keys.0.is_empty();
        let storage = match (is_secret || is_private, has_key) {
            (false, _) => Storage::Public,
            (true, false) => Storage::Private,
            (true, true) => Storage::Encrypted,
        };
        if let Some(hash) = hash.filter(|_| is_secret && is_first) {
            self.writer.mark_secret(hash);
        }
        let unsaved_reason = match (hash.filter(|_| is_first), content) {
            (None, _) => None,
            _ if is_secret && !has_key => Some(SECRET_REASON.to_owned()),
            (Some(hash), content)
                if self.capture.keeps_large_predecessor
                    && !is_secret
                    && content
                        .as_ref()
                        .is_none_or(|it| it.len() as u64 > self.writer.bytes_left()) =>
            {
                let kept = self.writer.keep_program(&to_path(&resource.id.name), hash);
                kept.err().inspect(|why| self.capture.warn(why))
            }
            (Some(_), None) => Some(format!(
                "the previous content was unreadable or larger than {} MiB",
                MAX_FILE_BYTES >> 20
            )),
            (Some(_), Some(content)) if content.len() as u64 > self.writer.bytes_left() => {
                Some(OVER_LIMIT_REASON.to_owned())
            }
            (Some(hash), Some(content)) => {
                self.writer.save(hash, content, storage).err().inspect(|why| self.capture.warn(why))
            }
        };
        // An undo must not keep or show the new content either.
        let is_secret = is_secret || self.host.writes_secret;
        let before = state.clone();
        let is_link = state.as_ref().is_some_and(|state| state.contains_key("target"));
        self.append(&Record::Before {
            resource: resource.clone(),
            state,
            is_secret,
            hides_diff: self.host.hides_diff(),
            unsaved_reason,
            handlers: self.capture.handlers.clone(),
            is_dangling: is_link && !to_path(&resource.id.name).exists(),
        });
        self.capture.watched.push(Watched {
            resource,
            options,
            before,
            must_differ: false,
            is_private,
        });
    }

    fn is_private(&mut self, resource: &Resource) -> bool {
        let path = resource.id.path();
        path.map_or(resource.kind() == Some(Kind::Crontab), |path| self.host.is_private_file(&path))
    }

    /// Returns true if a resource's content may be secret. A user's content is the password hash.
    fn is_secret(&mut self, resource: &Resource, content: Option<&[u8]>) -> bool {
        match resource.kind() {
            // An empty hash or `*` only means that there is no password.
            Some(Kind::User) => content.is_none_or(|hash| hash.len() > 1),
            Some(Kind::IptablesRule) => false,
            _ if content.is_some_and(<[u8]>::is_empty) => false,
            Some(Kind::File) => {
                let path = &resource.id.name;
                self.host.writes_secret
                    || PASSWORD_FILES.contains(&path.as_str())
                    || self.host.holds_secret(&to_path(path))
                    || content.is_some_and(has_private_key)
            }
            _ => {
                self.host.writes_secret
                    || self.writer.has_secret_cron_entry
                    || storage::has_secret_cron_entries()
            }
        }
    }

    fn is_known_secret(&mut self, resource: &Resource, state: &State) -> bool {
        let Some((path, state)) = resource.id.path().zip(state.as_ref()) else { return false };
        field(state, "uid").parse().is_ok_and(|uid| {
            self.writer.secrets.contains(self.host, &path, uid, field(state, CONTENT_FIELD))
        })
    }

    /// Returns where the content that was just written to a file comes from.
    fn take_origin(
        &mut self,
        resource: &Resource,
        state: &State,
        content: Option<&[u8]>,
    ) -> Option<ContentOrigin> {
        let (path, digest) = resource.id.path().zip(state.as_ref()?.get(CONTENT_FIELD))?;
        if self.host.writes_secret {
            self.writer.secrets.add_digest(digest);
        }
        // Modules build such text from their arguments, unlike an archive or a large dump.
        let is_short_text =
            content.is_some_and(|bytes| bytes.len() <= MAX_EDITED_BYTES && !bytes.contains(&0));
        original_of_backup(&path).is_none().then(|| ContentOrigin {
            is_declared: self.capture.owns_files || is_short_text || self.writer.recording.is_undo,
            sources: std::mem::take(&mut self.capture.sources),
            dependent_data: std::mem::take(&mut self.capture.dependent_data),
            key_edit: self.capture.key_edit.take(),
        })
    }

    /// Records the new state of a watched resource.
    pub(super) fn record_new_state(
        &mut self,
        Watched { resource, options: detail, before, must_differ, is_private }: Watched,
    ) {
        let label = resource.label();
        let Observation { mut state, content } = match observe(self.host, &resource, detail) {
            Ok(observation) => observation,
            Err(error) => return self.add_error(&label, &error),
        };
        if resource.kind() == Some(Kind::IptablesRule) {
            let observation = Observation { state: state.clone(), content: content.clone() };
            last_rules::keep(self.host, &resource, observation);
        }
        if is_private
            && let Err(why) = self.writer.settle_private_backup(&resource, content.as_deref())
        {
            self.capture.warn(&why);
        }
        if self.capture.new_directory.confirm(&resource, &state) {
            return;
        }
        if must_differ && state == before {
            self.add_irreversible(&label, "a program changed it before its state was recorded");
        }
        if !self.check_no_secrets(&resource, &state) {
            return;
        }
        let origin = self.take_origin(&resource, &state, content.as_deref());
        let mut is_new_directory = false;
        match (resource.kind(), &before, &mut state) {
            (Some(Kind::File), None, Some(after)) => {
                is_new_directory = Kind::of(field(after, "kind")) == Kind::Directory;
                let is_generated = !self.capture.owns_files && !self.writer.recording.is_undo;
                if is_generated && content.is_some_and(|new| has_private_key(&new)) {
                    // Without the record of its new state, an undo leaves it alone.
                    return self.add_irreversible(&label, GENERATED_KEY_REASON);
                }
                self.log_following_files(&resource, after);
            }
            (Some(Kind::User), Some(before), Some(after)) if has_moved_home(before, after) => {
                self.add_irreversible(&format!("the home of {label}"), "it was moved");
                after.insert("home".into(), field(before, "home").to_owned());
            }
            _ => {}
        }
        self.append(&Record::After { resource: resource.clone(), state, origin });
        if let Some(path) = resource.id.path().filter(|_| is_new_directory) {
            // If the tree is too large, an undo finds the directory not empty and reports that.
            let descendant_paths = descendants(&path, MAX_FILE_BYTES).unwrap_or_default();
            descendant_paths.iter().for_each(|path| self.add_created(path));
        }
    }

    /// Records a path that did not exist before this request.
    pub(super) fn add_created(&mut self, resolved: &Path) {
        let resource = Resource::of_path(resolved);
        match observe(self.host, &resource, ObserveOptions::CONTENT) {
            Ok(Observation { content: Some(content), .. }) if has_private_key(&content) => {
                self.add_irreversible(&resource.label(), GENERATED_KEY_REASON);
            }
            Ok(observation) => self.add_transition(resource, None, observation.state),
            Err(error) => self.add_error(&resource.label(), &error),
        }
    }

    /// Records what an undo needs to revert a change, or logs the change as irreversible.
    pub(super) fn add_change(&mut self, change: &Change) {
        let Change { kind, name, .. } = change;
        if self.capture.detailed_change.take().is_some_and(|detailed_change| {
            (&*detailed_change.0, &detailed_change.1) == (kind.name(), name)
        }) {
            return;
        }
        let label = ResourceId::of_change(change).label();
        match Kind::of(kind).mechanism() {
            Mechanism::Systemd => match self.capture.manager {
                Some(manager) => {
                    self.add_service(Resource::service(manager, full_unit_name(name)), change)
                }
                None => self.add_irreversible(&label, UNSUPPORTED_REASON),
            },
            // On macOS, this is the kind of launchd's services.
            Mechanism::InitScript if cfg!(target_os = "linux") => {
                self.add_service(
                    Resource::service(ServiceManager::InitScripts, name.clone()),
                    change,
                );
            }
            Mechanism::User => self.watch_user(change),
            Mechanism::Group => self.watch_group(change),
            Mechanism::Crontab => {
                // Tasks may name the agent's user or leave it out.
                let current_user =
                    self.host.account_lookup().user_name(rustix::process::geteuid().as_raw());
                let is_current_user = name.starts_with("uid ")
                    || current_user.is_ok_and(|current_user| current_user == *name);
                let user = if is_current_user { "" } else { name };
                self.watch(Resource::new(Kind::Crontab, user), ObserveOptions::CONTENT);
                self.writer.has_secret_cron_entry |= self.host.writes_secret;
            }
            // `before_parameter_change` records it.
            Mechanism::Sysctl => {}
            Mechanism::Mount => {
                self.watch(Resource::new(Kind::Mount, name.clone()), ObserveOptions::CONTENT)
            }
            Mechanism::Package => {
                match change.fields.iter().find(|field| field.name == "version") {
                    Some(version) => {
                        let state = |value: &Value| {
                            (*value != Value::Null)
                                .then(|| fields([("version", value.to_string())]))
                        };
                        let (before, after) = (state(&version.before), state(&version.after));
                        self.add_transition(
                            Resource::new(Kind::Package, name.clone()),
                            before,
                            after,
                        );
                    }
                    None => {
                        self.add_irreversible(&format!("the mark of {label}"), UNSUPPORTED_REASON)
                    }
                }
            }
            Mechanism::Iptables => {
                let program = if name.starts_with("ip6tables ") { "ip6tables" } else { "iptables" };
                self.watch(Resource::new(Kind::IptablesRule, program), ObserveOptions::CONTENT);
            }
            Mechanism::Ufw => self.watch_ufw(),
            _ => self.add_irreversible(&label, UNSUPPORTED_REASON),
        }
    }

    /// Logs a service's restarts, and changes to whether it is running, enabled or masked.
    fn add_service(&mut self, service: Resource, change: &Change) {
        for changed in &change.fields {
            let was_running = matches!(
                changed.before.as_str(),
                Some("active" | "activating" | "reloading" | "running")
            );
            // If this counted as a start, an undo would bring the outage back.
            let is_recovery = changed.before.as_str() == Some("failed");
            match (changed.name.as_str(), changed.after.as_str()) {
                (name @ ("enabled" | "masked"), _) => {
                    self.add_flag(service.clone(), name, changed.before.truthy());
                }
                ("state", Some("restarted")) if was_running => self.add_restart(&service, false),
                ("state", Some("reloaded")) if was_running => self.add_restart(&service, true),
                ("state", Some("started" | "restarted")) if is_recovery => {
                    self.add_restart(&service, false)
                }
                ("state", Some("stopped")) if !was_running => {}
                ("state", _) => self.add_flag(service.clone(), "running", was_running),
                _ => self.add_irreversible(&service.label(), UNSUPPORTED_REASON),
            }
        }
    }

    pub(super) fn watch_ufw(&mut self) {
        UFW_FILES.iter().for_each(|file| self.watch_path(Path::new(file), ObserveOptions::CONTENT));
        self.add_restart(&Resource::ufw(), true);
    }

    /// Records a user's state before a change. For a creation or removal, this includes the user's
    /// group, home directory and mailbox.
    fn watch_user(&mut self, change: &Change) {
        self.watch(Resource::new(Kind::User, change.name.clone()), ObserveOptions::CONTENT);
        if change.action == Action::Update {
            return;
        }
        // The account tools create and remove these along with the user.
        self.watch(Resource::new(Kind::Group, change.name.clone()), ObserveOptions::CONTENT);
        let new_home = change.fields.iter().find(|field| field.name == "home");
        let home = removed_home(change).or_else(|| new_home?.after.as_str());
        let mailbox = Path::new("/var/mail").join(&change.name);
        for path in home.map(PathBuf::from).into_iter().chain(home.map(|_| mailbox)) {
            let may_change = change.action == Action::Delete || path.symlink_metadata().is_err();
            if may_change && let Some(resolved) = self.resolve(&path) {
                self.watch_path(&resolved, ObserveOptions::CONTENT);
            }
        }
    }

    /// Records a group's state before a change and, for a removal, the state of its members.
    fn watch_group(&mut self, change: &Change) {
        self.watch(Resource::new(Kind::Group, change.name.clone()), ObserveOptions::CONTENT);
        if change.action == Action::Delete {
            // Only local groups can be removed.
            let groups = name_service::local_accounts::<GroupEntry>();
            let matching = groups.into_iter().filter(|group| group.name == change.name);
            for member in matching.flat_map(|group| group.members) {
                self.watch(Resource::new(Kind::User, member), ObserveOptions::CONTENT);
            }
        }
    }
}

fn has_moved_home(before: &Fields, after: &Fields) -> bool {
    let (old, new) = (Path::new(field(before, "home")), Path::new(field(after, "home")));
    old != new && !old.exists() && new.exists()
}
