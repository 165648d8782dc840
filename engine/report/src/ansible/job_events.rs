//! Emits a run's events to listeners, in the format of Ansible callbacks and ansible-runner.

use super::job_files::JobFiles;
use language::locks::lock;
use plan::event::{Counts, Event, Notice, Status, TaskInfo, TaskResult};
use playbook::short_name;
use serde_json::{Map, Value as Json, json};
use sha2::{Digest, Sha256};
use std::collections::{HashMap, HashSet};
use std::sync::Mutex;

/// The field of an event that only Python callbacks receive.
pub(super) const DETAILS_FIELD: &str = "details";

/// An event in ansible-runner's format.
#[derive(Debug)]
pub struct JobEvent {
    /// The event's name in ansible-runner, such as `runner_on_ok`.
    pub name: String,
    /// The event's fields.
    pub data: Map<String, Json>,
}

/// A receiver of job events.
pub trait Listener: Send + Sync {
    /// Handles an event. Calling `print_output` prints the event's normal output, at most once.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut());
}

/// Dispatches job events to listeners.
pub struct JobEvents {
    /// The first listener wraps the others.
    listeners: Vec<Box<dyn Listener>>,
    playbook: String,
    state: Mutex<State>,
    /// Keeps the output of different events from interleaving.
    output_lock: Mutex<()>,
}

#[derive(Default)]
struct State {
    /// The random seed for UUIDs, and the number generated from it.
    seed: [u8; 16],
    uuid_count: u64,
    playbook_uuid: String,
    /// The host patterns of plays, by play name.
    patterns: HashMap<String, String>,
    /// The variables and files of the current play.
    play_details: Json,
    /// The fields added to every event of the current play.
    play_fields: Map<String, Json>,
    /// The UUIDs of the current play's tasks, and the tasks that have started.
    task_uuids: HashMap<u32, String>,
    started_tasks: HashSet<u32>,
    /// The tags of each task, including the inherited ones.
    task_tags: HashMap<u32, Vec<String>>,
    /// The start time of each host's current task.
    task_start_times: HashMap<String, String>,
}

pub(super) fn now() -> String {
    language::template::format_current_time("%Y-%m-%dT%H:%M:%S.%f%z")
}

impl JobEvents {
    /// Returns the listener that writes events for ansible-runner, if that started this program.
    pub fn runner_listener() -> Option<Box<dyn Listener>> {
        JobFiles::from_environment().map(|files| Box::new(files) as Box<dyn Listener>)
    }

    /// Starts job events for this playbook and emits `playbook_on_start`. Returns `None` without
    /// listeners, or if the system has no random bytes.
    pub fn start_with_listeners(
        playbook: &str,
        listeners: Vec<Box<dyn Listener>>,
    ) -> Option<JobEvents> {
        if listeners.is_empty() {
            return None;
        }
        let state = State { seed: formats::random::bytes().ok()?, ..State::default() };
        let events = JobEvents {
            listeners,
            playbook: playbook.to_owned(),
            state: Mutex::new(state),
            output_lock: Mutex::default(),
        };
        let playbook_uuid = events.new_uuid();
        lock(&events.state).playbook_uuid.clone_from(&playbook_uuid);
        events.emit_event("playbook_on_start", json!({"uuid": playbook_uuid}), || {});
        Some(events)
    }

    /// Stores the host pattern of each play, keyed by play name, for the `play_pattern` field of
    /// events.
    pub(crate) fn set_play_patterns(&self, patterns: HashMap<String, String>) {
        lock(&self.state).patterns = patterns;
    }

    /// Stores the description of the play that starts next.
    pub(crate) fn set_play_details(&self, details: Json) {
        lock(&self.state).play_details = details;
    }

    /// Stores the tags of a task that is about to start.
    pub(crate) fn set_task_tags(&self, id: u32, tags: &[String]) {
        lock(&self.state).task_tags.entry(id).or_insert_with(|| tags.to_vec());
    }

    /// Returns a new version 4 UUID.
    fn new_uuid(&self) -> String {
        let mut state = lock(&self.state);
        state.uuid_count += 1;
        let digest = Sha256::new()
            .chain_update(state.seed)
            .chain_update(state.uuid_count.to_le_bytes())
            .finalize();
        let mut bytes: [u8; 16] = std::array::from_fn(|at| digest[at]);
        bytes[6] = bytes[6] & 0x0f | 0x40;
        bytes[8] = bytes[8] & 0x3f | 0x80;
        let hex = data_encoding::HEXLOWER.encode(&bytes);
        format!("{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    }

    /// Emits an event to all listeners, adding the playbook's and play's fields and a UUID.
    /// `print_output` prints the event's output and runs at most once.
    fn emit_event(&self, event: &str, data: Json, print_output: impl FnOnce()) {
        let Json::Object(event_fields) = data else { return };
        let uuid = event_fields
            .get("uuid")
            .and_then(Json::as_str)
            .map_or_else(|| self.new_uuid(), str::to_owned);
        let mut data = Map::from_iter([
            ("playbook".to_owned(), json!(self.playbook)),
            ("playbook_uuid".into(), json!(lock(&self.state).playbook_uuid)),
        ]);
        if event != "playbook_on_stats" {
            data.extend(lock(&self.state).play_fields.clone());
        }
        data.extend(event_fields);
        data.insert("uuid".into(), json!(uuid));
        let mut print_output = Some(print_output);
        let mut print_once = || {
            if let Some(print_output) = print_output.take() {
                print_output();
            }
        };
        dispatch_nested(
            &self.listeners,
            &JobEvent { name: event.to_owned(), data },
            &mut print_once,
        );
    }

    /// Returns the event fields that describe a task (name, UUID, action, arguments, path, role),
    /// assigning its UUID on first use.
    fn task_fields(&self, task: &TaskInfo) -> Map<String, Json> {
        let existing_uuid = lock(&self.state).task_uuids.get(&task.id).cloned();
        let uuid = existing_uuid.unwrap_or_else(|| {
            let uuid = self.new_uuid();
            lock(&self.state).task_uuids.insert(task.id, uuid.clone());
            uuid
        });
        let (role, task_name) = (task.role.as_deref(), task.own_name());
        let location = task.at.as_ref().map(|at| {
            let path = std::path::absolute(at.source.path())
                .unwrap_or_else(|_| at.source.path().to_path_buf());
            format!("{}:{}", path.display(), at.line)
        });
        let mut data = Map::from_iter([
            ("task".to_owned(), json!(task_name)),
            ("task_uuid".into(), json!(uuid)),
            ("task_action".into(), json!(task.module)),
            ("resolved_action".into(), json!(qualified_module_name(&task.module))),
            ("task_args".into(), json!(task.arguments())),
            ("task_path".into(), json!(location.unwrap_or_else(|| task.place.clone()))),
        ]);
        data.extend(role.map(|role| ("role".to_owned(), json!(role))));
        data
    }

    /// Emits `playbook_on_task_start`; `print_output` prints the task's heading.
    pub(crate) fn begin_task(&self, task: &TaskInfo, print_output: impl FnOnce()) {
        let mut data = self.task_fields(task);
        // Under the `free` strategy, a task can start more than once.
        let is_first = lock(&self.state).started_tasks.insert(task.id);
        let uuid = if is_first { data["task_uuid"].clone() } else { json!(self.new_uuid()) };
        data.insert("uuid".into(), uuid);
        data.insert("name".into(), json!(task.name));
        let tags = lock(&self.state).task_tags.get(&task.id).cloned().unwrap_or_default();
        data.insert(DETAILS_FIELD.into(), json!({"tags": tags}));
        data.insert("is_conditional".into(), json!(task.handler));
        self.emit_event("playbook_on_task_start", Json::Object(data), print_output);
    }

    /// Emits `playbook_on_include` for a file; `print_output` prints its line.
    pub(super) fn emit_include(&self, file: &str, print_output: impl FnOnce()) {
        self.emit_event("playbook_on_include", json!({"included_file": file}), print_output);
    }

    /// Resets the per-play state and emits `playbook_on_play_start`, also for a play that matches
    /// no hosts.
    fn begin_play(&self, play: &str, print_output: impl FnOnce()) {
        let uuid = self.new_uuid();
        // An unnamed play uses its host pattern as its name.
        let pattern = lock(&self.state).patterns.get(play).map_or(play, String::as_str).to_owned();
        {
            let mut state = lock(&self.state);
            state.task_uuids.clear();
            state.started_tasks.clear();
            let play = [
                ("play", json!(play)),
                ("play_uuid", json!(uuid)),
                ("play_pattern", json!(pattern)),
            ];
            state.play_fields =
                play.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        }
        let details = lock(&self.state).play_details.clone();
        self.emit_event(
            "playbook_on_play_start",
            json!({"uuid": uuid, "name": play, "pattern": pattern, DETAILS_FIELD: details}),
            print_output,
        );
    }

    /// Translates an event of the run into job events and emits them around `print_output`, which
    /// prints its output. `print_heading` prints the heading of its task, if that is still to come.
    pub(crate) fn emit_around(
        &self,
        event: &Event,
        print_heading: impl FnOnce(&TaskInfo),
        print_output: impl FnOnce(),
    ) {
        let _output_guard = lock(&self.output_lock);
        match event {
            Event::PlayStarted { play, .. } => self.begin_play(play, print_output),
            Event::PlayEmpty { play, .. } => {
                self.begin_play(play, || {});
                self.emit_event("playbook_on_no_hosts_matched", json!({}), print_output);
            }
            Event::TaskStarted { task, host } if short_name(&task.module) != "meta" => {
                print_heading(task);
                lock(&self.state).task_start_times.insert(host.clone(), now());
                self.emit_host_event("runner_on_start", task, host, Map::new(), print_output);
            }
            Event::ItemDone { task, host, result } => {
                print_heading(task);
                self.emit_diff(task, host, result);
                self.emit_host_event(
                    &format!("runner_item_on_{}", status_suffix(result)),
                    task,
                    host,
                    result_fields(result),
                    print_output,
                );
            }
            Event::Retry { task, host, .. } => {
                self.emit_host_event("runner_retry", task, host, Map::new(), print_output)
            }
            Event::TaskDone { task, host, result } if short_name(&task.module) != "meta" => {
                print_heading(task);
                if result.status == Status::Failed
                    && short_name(&task.module).starts_with("include")
                    && result.value.get("reason").is_some()
                {
                    // Ansible reports the include task as ok, and then a failure for the file or
                    // role that it names.
                    self.emit_host_event(
                        "runner_on_ok",
                        task,
                        host,
                        Map::from_iter([("res".to_owned(), json!({"changed": false}))]),
                        || {},
                    );
                }
                self.emit_diff(task, host, result);
                let mut data = result_fields(result);
                data.insert("remote_addr".into(), json!(host));
                data.insert("start".into(), json!(lock(&self.state).task_start_times.remove(host)));
                data.insert("end".into(), json!(now()));
                data.insert("event_loop".into(), Json::Null);
                data.insert("duration".into(), json!(result.elapsed.as_secs_f64()));
                if result.status == Status::Failed {
                    data.insert("ignore_errors".into(), json!(result.ignored));
                }
                self.emit_host_event(
                    &format!("runner_on_{}", status_suffix(result)),
                    task,
                    host,
                    data,
                    print_output,
                );
            }
            // Anything else is plain output without a job event.
            _ => print_output(),
        }
    }

    /// Emits `runner_on_file_diff` if a result has a diff.
    fn emit_diff(&self, task: &TaskInfo, host: &str, result: &TaskResult) {
        if let Some(diff) = result.value.get("diff").filter(|_| result.status == Status::Ok) {
            let data = Map::from_iter([("diff".to_owned(), diff.to_json())]);
            self.emit_host_event("runner_on_file_diff", task, host, data, || {});
        }
    }

    /// Emits the job event for a notice (handler notified, prompt, async poll, no hosts left);
    /// `print_output` prints its output.
    pub(crate) fn emit_notice(&self, notice: &Notice, print_output: impl FnOnce()) {
        let _output_guard = lock(&self.output_lock);
        match notice {
            Notice::Notified { handler, host } => self.emit_event(
                "playbook_on_notify",
                json!({"handler": handler, "host": host}),
                print_output,
            ),
            Notice::Asked { variable, question, private } => {
                self.emit_event(
                    "playbook_on_vars_prompt",
                    json!({"varname": variable, "prompt": question, "private": private}),
                    print_output,
                );
            }
            Notice::Background { task, host, job, status } => {
                let (suffix, finished) = match status {
                    None => ("poll", false),
                    Some(Status::Failed | Status::Unreachable) => ("failed", true),
                    Some(_) => ("ok", true),
                };
                let result = json!({"ansible_job_id": job, "started": true, "finished": finished});
                self.emit_host_event(
                    &format!("runner_on_async_{suffix}"),
                    task,
                    host,
                    Map::from_iter([("res".to_owned(), result)]),
                    print_output,
                );
            }
            Notice::TooManyFailed => {
                self.emit_event("playbook_on_no_hosts_remaining", json!({}), print_output)
            }
            _ => {}
        }
    }

    /// Emits an event with the fields of the task and the host added to `data`.
    fn emit_host_event(
        &self,
        event: &str,
        task: &TaskInfo,
        host: &str,
        data: Map<String, Json>,
        print_output: impl FnOnce(),
    ) {
        let mut fields = self.task_fields(task);
        fields.insert("host".into(), json!(host));
        fields.extend(data);
        self.emit_event(event, Json::Object(fields), print_output);
    }

    /// Emits `playbook_on_stats` with the counts per host; `artifacts` is the data of `set_stats`,
    /// and `print_output` prints the recap.
    pub(crate) fn emit_stats(
        &self,
        counts: &[(String, Counts)],
        artifacts: &Json,
        print_output: impl FnOnce(),
    ) {
        let _output_guard = lock(&self.output_lock);
        let counts_by_host = |count: fn(&Counts) -> usize| -> Json {
            let nonzero_counts = counts.iter().filter(|(_, counts)| count(counts) > 0);
            Json::Object(
                nonzero_counts.map(|(host, counts)| (host.clone(), json!(count(counts)))).collect(),
            )
        };
        let data = json!({
            "changed": counts_by_host(|c| c.changed), "dark": counts_by_host(|c| c.unreachable), "failures": counts_by_host(|c| c.failed), "ignored": counts_by_host(|c| c.ignored),
            "ok": counts_by_host(|c| c.ok), "processed": counts_by_host(|c| usize::from(*c != Counts::default())), "rescued": counts_by_host(|c| c.rescued),
            "skipped": counts_by_host(|c| c.skipped), "artifact_data": artifacts,
        });
        self.emit_event("playbook_on_stats", data, print_output);
    }
}

/// Adds the collection to the short name of a built-in module.
fn qualified_module_name(name: &str) -> String {
    if name.contains('.') || !playbook::is_builtin_module(name) {
        return name.to_owned();
    }
    let module = modules::registry::find(name);
    format!("{}.{name}", module.map_or("ansible.builtin", |module| module.collection))
}

/// Returns the suffix of the event name for a result's status, such as `failed` in
/// `runner_on_failed`.
fn status_suffix(result: &TaskResult) -> &'static str {
    match result.status {
        Status::Failed => "failed",
        Status::Unreachable => "unreachable",
        Status::Skipped => "skipped",
        Status::Ok | Status::Unknown => "ok",
    }
}

/// Returns event data with the task's return value, which holds no secrets, under `res`.
fn result_fields(result: &TaskResult) -> Map<String, Json> {
    Map::from_iter([
        ("res".to_owned(), result.value.to_json()),
        (DETAILS_FIELD.to_owned(), json!({"delegate": result.delegate})),
    ])
}

/// Passes an event to all listeners, nested so that the first wraps the others and `print_output`
/// runs innermost.
fn dispatch_nested(
    listeners: &[Box<dyn Listener>],
    event: &JobEvent,
    print_output: &mut dyn FnMut(),
) {
    match listeners.split_first() {
        Some((first, inner_listeners)) => {
            first.hear(event, &mut || dispatch_nested(inner_listeners, event, print_output))
        }
        None => print_output(),
    }
}
