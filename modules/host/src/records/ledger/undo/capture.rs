//! Records what a live request changes. Nothing here fails a task, and nothing touches the disk
//! before the first change.

mod recorder;

use super::messages::UndoRecording;
use super::model::CopySource;
use super::model::KeyEdit;
use super::observe::ObserveOptions;
use super::resource::{Resource, ServiceManager};
use super::store::UndoLogWriter;
use crate::firewall::{Backend, OpenPorts};
use crate::records::ledger::encoding::size_and_mtime;
use crate::records::ledger::model::is_path_kind;
use crate::records::ledger::secret_names::TaskSecrets;
use crate::services::systemd::Scope;
use crate::system::settings::Setting;
use crate::traits::ModuleTraits;
use crate::{Command, Host, ModuleRun};
use formats::key_document::{Document, Format, KeyPath};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::model::resource::ResourceId;
use protocol::wire::{Encoded, Request, Response};
use recorder::{Capture, Recorder};
use std::path::Path;

/// Records the changes of a request until [`end_undo_recording`]. `recording` is the request's
/// [`UndoRecording`].
pub fn begin_undo_recording(
    host: &mut Host,
    recording: Encoded,
    secrets: &TaskSecrets,
    traits: &ModuleTraits,
) {
    host.memory.agent.set(Capture {
        recording,
        has_writer: false,
        secrets: secrets.clone(),
        owns_files: traits.owns_files,
        handlers: Vec::new(),
        is_task: false,
        sources: Vec::new(),
        dependent_data: Vec::new(),
        key_edit: None,
        keeps_large_predecessor: traits.keeps_large_predecessor,
        last_source: None,
        manager: Some(ServiceManager::System),
        watched: Vec::new(),
        new_directory: Default::default(),
        detailed_change: None,
        failure: None,
        warnings: Vec::new(),
    });
}

/// Records which services a task's files feed, and which backups hold its secrets. Call it
/// after [`begin_undo_recording`].
pub fn record_task_context(host: &mut Host, request: &Request) {
    let place =
        request.recording.task.as_ref().map(|task| format!("{} {}", task.place, request.module));
    recorder::last_rules::begin_task(host, place.as_deref());
    let Some(capture) = host.memory.agent.get_mut::<Capture>() else { return };
    let handlers = request.notifications.handlers.iter();
    capture.handlers =
        handlers.map(|pending| capture.secrets.mask_name(&pending.handler)).collect();
    capture.is_task = request.recording.task.is_some();
    if request.secrecy.has_secrets {
        let secrets = capture.secrets.clone();
        protect_earlier_backups(host, request, &secrets);
    }
}

/// Protects the backups that earlier tasks have made of the files that a request names. Those tasks
/// could not know that a file already held this request's secrets.
fn protect_earlier_backups(host: &mut Host, request: &Request, secrets: &TaskSecrets) {
    let Some(mut writer) = host.memory.agent.take::<UndoLogWriter>() else { return };
    for argument in
        ["path", "dest", "name"].iter().filter_map(|name| request.args.get(*name)?.as_str())
    {
        let Ok(path) = host.expand_home(argument).canonicalize() else { continue };
        if let Err(why) =
            writer.protect_if_secret(&Resource::of_path(&path), |text| secrets.mask(text) != text)
        {
            crate::state_files::store::queue_notice(format!(
                "a backup with a secret was not encrypted: {why}"
            ));
        }
    }
    host.memory.agent.set(writer);
}

/// Records the state in which a request has left its resources, and adds to its result what could
/// not be recorded.
pub fn end_undo_recording(host: &mut Host, response: &mut Response) {
    let is_unfinished = |capture: &Capture| {
        !capture.watched.is_empty() || capture.new_directory.has_unwritten_files()
    };
    if host.memory.agent.get().is_some_and(is_unfinished) {
        // Switch back to live mode: a module that failed may have been run again as a plan, with a
        // timeout.
        host.begin_module_run(ModuleRun::new(true, Vec::new()));
        host.after_path_change(0);
        host.with_recorder(&mut |recorder| recorder.end_new_directory());
    }
    let Some(capture) = host.memory.agent.take::<Capture>() else { return };
    response.warnings.extend(capture.warnings);
    response.undo_failure = capture.failure;
}

impl Host {
    /// Runs `work` if the current module run is live and recorded.
    fn with_recorder(&mut self, work: &mut dyn FnMut(&mut Recorder<'_>)) {
        if !self.live {
            return;
        }
        // Taking it out also disables the hooks while `work` observes the host.
        let Some(mut capture) = self.memory.agent.take::<Capture>() else { return };
        if capture.failure.is_none() {
            match self.take_writer(&mut capture) {
                Ok(Some(mut writer)) => {
                    work(&mut Recorder { host: self, capture: &mut capture, writer: &mut writer });
                    self.memory.agent.set(writer);
                }
                Ok(None) => capture.failure = Some("its user has no home directory".to_owned()),
                Err(why) => capture.fail(why),
            }
        }
        self.memory.agent.set(capture);
    }

    /// Takes the cached undo log writer if it belongs to this run, and otherwise opens the run's
    /// log.
    fn take_writer(&mut self, capture: &mut Capture) -> Result<Option<UndoLogWriter>, String> {
        let is_for_this_request = std::mem::replace(&mut capture.has_writer, true);
        let recording = || capture.recording.decode::<UndoRecording>();
        match self.memory.agent.take::<UndoLogWriter>() {
            Some(writer) if is_for_this_request => Ok(Some(writer)),
            Some(writer) => writer.continue_with(recording()?),
            None => UndoLogWriter::open(recording()?),
        }
    }

    /// Records the state of a resolved path before a change. `content` and `flags` are true if its
    /// content or its `chattr` attributes may change; content includes everything below a
    /// directory. Returns the index to pass to `after_path_change`.
    pub(crate) fn before_path_change(
        &mut self,
        resolved: &Path,
        content: bool,
        flags: bool,
    ) -> usize {
        let first = self.memory.agent.get::<Capture>().map_or(0, |capture| capture.watched.len());
        self.with_recorder(&mut |recorder| {
            recorder.watch_path(resolved, ObserveOptions { content, flags })
        });
        first
    }

    /// Records the new state of the watched resources from index `first_index` on. Without this
    /// call, that happens when the request ends.
    pub(crate) fn after_path_change(&mut self, first_index: usize) {
        self.forget_recent_paths();
        self.with_recorder(&mut |recorder| {
            let watched = &mut recorder.capture.watched;
            let watched = watched.split_off(first_index.min(watched.len()));
            watched.into_iter().for_each(|watched| recorder.record_new_state(watched));
        });
    }

    /// Announces the files that the task will write, in order, into a directory that it has just
    /// created. Each has its name and the digest of content from the playbook.
    pub fn announce_new_files(&mut self, directory: &Path, files: &[(&Path, &str)]) {
        self.with_recorder(&mut |recorder| recorder.begin_new_directory(directory, files));
    }

    /// Records a path that a module is about to change without `Files::converge`.
    pub(crate) fn before_external_path_change(&mut self, change: &Change) {
        if !is_path_kind(&change.kind) || change.action == Action::Run {
            return;
        }
        self.with_recorder(&mut |recorder| {
            let (path, first) = (Path::new(&change.name), recorder.capture.watched.len());
            let Some(resolved) = recorder.resolve(path) else { return };
            let content = change.action == Action::Delete || !resolved.is_dir();
            recorder.watch_path(&resolved, ObserveOptions { content, flags: false });
            if let Some(watched) = recorder.capture.watched.get_mut(first) {
                // A new temporary file is reported under a name pattern, so that path never comes
                // to exist.
                watched.must_differ = change.action != Action::Create || watched.before.is_some();
            }
        });
    }

    /// Notes that the next file that the module writes is copied from `source`.
    pub(crate) fn record_copy_source(&mut self, source: &Path) {
        let Some(capture) = self.memory.agent.get_mut::<Capture>() else { return };
        capture.last_source = Some(source.to_owned());
        if !self.live {
            return;
        }
        let source = source.canonicalize().unwrap_or_else(|_| source.to_owned());
        let name = capture.secrets.mask_name(&Resource::of_path(&source).id.name);
        let (path, stamp) = (Resource::new(Kind::File, name), size_and_mtime(&source));
        capture.sources.push(CopySource { path, stamp });
    }

    /// Notes that a service will create `data` from the next file that the module writes. Once that
    /// data exists, an undo does not restore the file's previous content.
    pub fn record_dependent_data(&mut self, data: &Path) {
        let Some(capture) = self.memory.agent.get_mut::<Capture>() else { return };
        if self.live {
            let data = std::path::absolute(data).unwrap_or_else(|_| data.to_owned());
            let name = capture.secrets.mask_name(&Resource::of_path(&data).id.name);
            capture.dependent_data.push(Resource::new(Kind::File, name));
        }
    }

    /// Notes that the next file that the module writes is `document`, and differs only in these keys. An
    /// undo can then revert them even if other keys have changed since.
    pub fn record_key_edit(&mut self, format: Format, document: &Document, keys: &[&KeyPath]) {
        let Some(capture) = self.memory.agent.get_mut::<Capture>().filter(|_| self.live) else {
            return;
        };
        let keys = keys.iter().map(|path| ((*path).clone(), KeyEdit::digest_of(document, path)));
        let edit = KeyEdit { format, keys: keys.collect() };
        let is_public =
            |path: &KeyPath| capture.secrets.mask_name(&path.to_string()) == path.to_string();
        capture.key_edit = edit.keys.iter().all(|(path, _)| is_public(path)).then_some(edit);
    }

    /// Returns the last file on the host that the current request has copied from.
    pub(in crate::records) fn last_copy_source(&self) -> Option<&Path> {
        self.memory.agent.get::<Capture>()?.last_source.as_deref()
    }

    /// Records a temporary path that has just been created.
    pub(crate) fn record_temporary_path(&mut self, path: &Path) {
        self.with_recorder(&mut |recorder| {
            if let Some(resolved) = recorder.resolve(path) {
                recorder.add_created(&resolved);
            }
        });
    }

    /// Records a change to anything but a path.
    pub(crate) fn before_change(&mut self, change: &Change) {
        // The controller lists commands, because only it evaluates `changed_when`.
        if !is_path_kind(&change.kind) && !change.may_be_no_op() {
            self.with_recorder(&mut |recorder| recorder.add_change(change));
        }
    }

    /// Records a kernel parameter that is about to be set, even if no change reports that.
    pub(crate) fn before_parameter_change(&mut self, name: &str) {
        self.with_recorder(&mut |recorder| {
            recorder
                .watch(Resource::new(Kind::Parameter, name.to_owned()), ObserveOptions::CONTENT);
        });
    }

    /// Notes that a change which is about to be recorded only summarises changes to files and units.
    pub(crate) fn mark_as_recorded_by_files(&mut self, change: &Change) {
        self.with_recorder(&mut |recorder| {
            recorder.capture.detailed_change = Some((change.kind.to_string(), change.name.clone()));
        });
    }

    /// Records the ports of a `port` change that is about to be recorded.
    pub(crate) fn before_port_change(
        &mut self,
        change: &Change,
        ports: &OpenPorts,
        backend: Backend,
        zone: Option<&str>,
    ) {
        self.with_recorder(&mut |recorder| {
            recorder.capture.detailed_change = Some((change.kind.to_string(), change.name.clone()));
            // Tasks of the `ufw` module change the same files.
            if backend == Backend::Ufw {
                return recorder.watch_ufw();
            }
            for changed in &change.fields {
                let (backend, zone) = (backend.name().to_owned(), zone.map(str::to_owned));
                let port = Resource::port(ports.to_string(), backend, zone);
                recorder.add_flag(port, &changed.name, changed.before.truthy());
            }
        });
    }

    /// Lets `engine undo` revert a setting that is about to be turned on or off. The commands query
    /// it by their exit code, turn it on, and turn it off.
    pub fn before_flag_change(
        &mut self,
        setting: Setting<'_>,
        was_on: bool,
        query_on_off: [Command; 3],
    ) {
        let commands = query_on_off.map(|command| command.argv);
        self.with_recorder(&mut |recorder| {
            let (kind, name) = (setting.kind.to_owned(), setting.name.to_owned());
            recorder.capture.detailed_change = Some((kind.clone(), name.clone()));
            let field = setting.field.to_owned();
            let flag = Resource::flag(ResourceId::named(&kind, name), field, commands.clone());
            recorder.add_flag(flag, "on", was_on);
        });
    }

    /// Sets the manager of the units whose changes follow.
    pub(crate) fn set_unit_scope(&mut self, scope: Scope) {
        if let Some(capture) = self.memory.agent.get_mut::<Capture>() {
            capture.manager = match scope {
                Scope::System => Some(ServiceManager::System),
                Scope::User => Some(ServiceManager::User),
                Scope::Global => None,
            };
        }
    }
}
