//! Emits a run's events to listeners, in the format of Ansible callbacks and ansible-runner.

use super::job_files::JobFiles;
use language::locks::lock;
use plan::event::{Counts, Event, Notice, Status, TaskName, TaskResult};
use playbook::short_name;
use serde_json::{Map, Value as Json, json};
use sha2::{Digest, Sha256};
use std::collections::{HashMap, HashSet};
use std::sync::Mutex;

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
    /// Handles an event. Calling `say` prints the event's normal output, at most once.
    fn hear(&self, event: &JobEvent, say: &mut dyn FnMut());
}

/// Dispatches job events to listeners.
pub struct JobEvents {
    /// The first listener wraps the others.
    listeners: Vec<Box<dyn Listener>>,
    playbook: String,
    state: Mutex<State>,
    /// Keeps the output of different events from interleaving.
    turn: Mutex<()>,
}

#[derive(Default)]
struct State {
    /// The random seed for UUIDs, and the number generated from it.
    seed: [u8; 16],
    names: u64,
    playbook: String,
    /// The host patterns of plays, by play name.
    patterns: HashMap<String, String>,
    /// The fields added to every event of the current play.
    play: Map<String, Json>,
    /// The UUIDs of the current play's tasks, and the tasks that have started.
    tasks: HashMap<u32, String>,
    begun: HashSet<u32>,
    /// The start time of each host's current task.
    began: HashMap<String, String>,
}

pub(super) fn now() -> String {
    language::template::local_time("%Y-%m-%dT%H:%M:%S.%f%z")
}

impl JobEvents {
    /// Starts job events for this playbook if ansible-runner started the program, else returns
    /// `None`.
    pub fn wanted(playbook: &str) -> Option<JobEvents> {
        JobEvents::heard_by(playbook, JobEvents::runner().into_iter().collect())
    }

    /// Returns the listener that writes events for ansible-runner, if that started this program.
    pub fn runner() -> Option<Box<dyn Listener>> {
        JobFiles::wanted().map(|files| Box::new(files) as Box<dyn Listener>)
    }

    /// Starts job events for this playbook and emits `playbook_on_start`. Returns `None` without
    /// listeners, or if `/dev/urandom` is unreadable.
    pub fn heard_by(playbook: &str, listeners: Vec<Box<dyn Listener>>) -> Option<JobEvents> {
        if listeners.is_empty() {
            return None;
        }
        let mut state = State::default();
        std::fs::File::open("/dev/urandom")
            .and_then(|mut file| std::io::Read::read_exact(&mut file, &mut state.seed))
            .ok()?;
        let events = JobEvents {
            listeners,
            playbook: playbook.to_owned(),
            state: Mutex::new(state),
            turn: Mutex::default(),
        };
        let name = events.name();
        lock(&events.state).playbook.clone_from(&name);
        events.emit_event("playbook_on_start", json!({"uuid": name}), || {});
        Some(events)
    }

    /// Stores the host pattern of each play, keyed by play name, for the `play_pattern` field of
    /// events.
    pub(super) fn know_patterns(&self, patterns: HashMap<String, String>) {
        lock(&self.state).patterns = patterns;
    }

    /// Returns a new version 4 UUID.
    fn name(&self) -> String {
        let mut state = lock(&self.state);
        state.names += 1;
        let digest = Sha256::new()
            .chain_update(state.seed)
            .chain_update(state.names.to_le_bytes())
            .finalize();
        let mut bytes: [u8; 16] = std::array::from_fn(|at| digest[at]);
        bytes[6] = bytes[6] & 0x0f | 0x40;
        bytes[8] = bytes[8] & 0x3f | 0x80;
        let hex = data_encoding::HEXLOWER.encode(&bytes);
        format!("{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    }

    /// Emits an event to all listeners, adding the playbook's and play's fields and a UUID. `say`
    /// prints the event's output and runs at most once.
    fn emit_event(&self, event: &str, data: Json, say: impl FnOnce()) {
        let Json::Object(own) = data else { return };
        let uuid =
            own.get("uuid").and_then(Json::as_str).map_or_else(|| self.name(), str::to_owned);
        let mut data = Map::from_iter([
            ("playbook".to_owned(), json!(self.playbook)),
            ("playbook_uuid".into(), json!(lock(&self.state).playbook)),
        ]);
        if event != "playbook_on_stats" {
            data.extend(lock(&self.state).play.clone());
        }
        data.extend(own);
        data.insert("uuid".into(), json!(uuid));
        let mut say = Some(say);
        let mut once = || {
            if let Some(say) = say.take() {
                say();
            }
        };
        around(&self.listeners, &JobEvent { name: event.to_owned(), data }, &mut once);
    }

    /// Returns the event fields that describe a task (name, UUID, action, arguments, path, role),
    /// assigning its UUID on first use.
    fn task_fields(&self, task: &TaskName) -> Map<String, Json> {
        let known = lock(&self.state).tasks.get(&task.id).cloned();
        let uuid = known.unwrap_or_else(|| {
            let uuid = self.name();
            lock(&self.state).tasks.insert(task.id, uuid.clone());
            uuid
        });
        let (role, own) = task
            .name
            .split_once(" : ")
            .map_or((None, task.name.as_str()), |(role, own)| (Some(role), own));
        let place = task.at.as_ref().map(|at| {
            let path = std::path::absolute(at.source.path())
                .unwrap_or_else(|_| at.source.path().to_path_buf());
            format!("{}:{}", path.display(), at.line)
        });
        let mut data = Map::from_iter([
            ("task".to_owned(), json!(own)),
            ("task_uuid".into(), json!(uuid)),
            ("task_action".into(), json!(task.module)),
            ("resolved_action".into(), json!(task.module)),
            ("task_args".into(), json!(task.arguments())),
            ("task_path".into(), json!(place.unwrap_or_else(|| task.place.clone()))),
        ]);
        data.extend(role.map(|role| ("role".to_owned(), json!(role))));
        data
    }

    /// Emits `playbook_on_task_start`; `say` prints the task's heading.
    pub(crate) fn begin_task(&self, task: &TaskName, say: impl FnOnce()) {
        let mut data = self.task_fields(task);
        // Under the `free` strategy, a task can start more than once.
        let is_first = lock(&self.state).begun.insert(task.id);
        let uuid = if is_first { data["task_uuid"].clone() } else { json!(self.name()) };
        data.insert("uuid".into(), uuid);
        data.insert("name".into(), json!(task.name));
        data.insert("is_conditional".into(), json!(task.handler));
        self.emit_event("playbook_on_task_start", Json::Object(data), say);
    }

    /// Emits `playbook_on_include` for a file; `say` prints its line.
    pub(super) fn include(&self, file: &str, say: impl FnOnce()) {
        self.emit_event("playbook_on_include", json!({"included_file": file}), say);
    }

    /// Resets the per-play state and emits `playbook_on_play_start`, also for a play that matches
    /// no hosts.
    fn begin_play(&self, play: &str, say: impl FnOnce()) {
        let uuid = self.name();
        // An unnamed play uses its host pattern as its name.
        let pattern = lock(&self.state).patterns.get(play).map_or(play, String::as_str).to_owned();
        {
            let mut state = lock(&self.state);
            state.tasks.clear();
            state.begun.clear();
            let play = [
                ("play", json!(play)),
                ("play_uuid", json!(uuid)),
                ("play_pattern", json!(pattern)),
            ];
            state.play = play.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        }
        self.emit_event(
            "playbook_on_play_start",
            json!({"uuid": uuid, "name": play, "pattern": pattern}),
            say,
        );
    }

    /// Translates an event of the run into job events and emits them around `say`, which prints its
    /// output. `head` prints the heading of its task, if that is still to come.
    pub(crate) fn around(&self, event: &Event, head: impl FnOnce(&TaskName), say: impl FnOnce()) {
        let _turn = lock(&self.turn);
        match event {
            Event::PlayStarted { play, .. } => self.begin_play(play, say),
            Event::PlayEmpty { play, .. } => {
                self.begin_play(play, || {});
                self.emit_event("playbook_on_no_hosts_matched", json!({}), say);
            }
            Event::TaskStarted { task, host } if short_name(&task.module) != "meta" => {
                head(task);
                lock(&self.state).began.insert(host.clone(), now());
                self.emit_host_event("runner_on_start", task, host, Map::new(), say);
            }
            Event::ItemDone { task, host, result } => {
                head(task);
                self.emit_host_event(
                    &format!("runner_item_on_{}", ending(result)),
                    task,
                    host,
                    result_fields(result),
                    say,
                );
            }
            Event::Retry { task, host, .. } => {
                self.emit_host_event("runner_retry", task, host, Map::new(), say)
            }
            Event::TaskDone { task, host, result } if short_name(&task.module) != "meta" => {
                head(task);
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
                let mut data = result_fields(result);
                data.insert("remote_addr".into(), json!(host));
                data.insert("start".into(), json!(lock(&self.state).began.remove(host)));
                data.insert("end".into(), json!(now()));
                data.insert("event_loop".into(), Json::Null);
                data.insert("duration".into(), json!(result.elapsed.as_secs_f64()));
                if result.status == Status::Failed {
                    data.insert("ignore_errors".into(), json!(result.ignored));
                }
                self.emit_host_event(
                    &format!("runner_on_{}", ending(result)),
                    task,
                    host,
                    data,
                    say,
                );
            }
            // Anything else is plain output without a job event.
            _ => say(),
        }
    }

    /// Emits the job event for a notice (handler notified, prompt, async poll, no hosts left);
    /// `say` prints its output.
    pub(crate) fn notice(&self, notice: &Notice, say: impl FnOnce()) {
        let _turn = lock(&self.turn);
        match notice {
            Notice::Notified { handler, host } => self.emit_event(
                "playbook_on_notify",
                json!({"handler": handler, "host": host}),
                say,
            ),
            Notice::Asked { variable, question, private } => {
                self.emit_event(
                    "playbook_on_vars_prompt",
                    json!({"varname": variable, "prompt": question, "private": private}),
                    say,
                );
            }
            Notice::Background { task, host, job, status } => {
                let (ending, finished) = match status {
                    None => ("poll", false),
                    Some(Status::Failed | Status::Unreachable) => ("failed", true),
                    Some(_) => ("ok", true),
                };
                let result = json!({"ansible_job_id": job, "started": true, "finished": finished});
                self.emit_host_event(
                    &format!("runner_on_async_{ending}"),
                    task,
                    host,
                    Map::from_iter([("res".to_owned(), result)]),
                    say,
                );
            }
            Notice::TooManyFailed => {
                self.emit_event("playbook_on_no_hosts_remaining", json!({}), say)
            }
            _ => {}
        }
    }

    /// Emits an event with the fields of the task and the host added to `data`.
    fn emit_host_event(
        &self,
        event: &str,
        task: &TaskName,
        host: &str,
        data: Map<String, Json>,
        say: impl FnOnce(),
    ) {
        let mut all = self.task_fields(task);
        all.insert("host".into(), json!(host));
        all.extend(data);
        self.emit_event(event, Json::Object(all), say);
    }

    /// Emits `playbook_on_stats` with the counts per host; `artifacts` is the data of `set_stats`,
    /// and `say` prints the recap.
    pub(crate) fn end(&self, counts: &[(String, Counts)], artifacts: &Json, say: impl FnOnce()) {
        let _turn = lock(&self.turn);
        let of = |count: fn(&Counts) -> usize| -> Json {
            let counted = counts.iter().filter(|(_, counts)| count(counts) > 0);
            Json::Object(
                counted.map(|(host, counts)| (host.clone(), json!(count(counts)))).collect(),
            )
        };
        let data = json!({
            "changed": of(|c| c.changed), "dark": of(|c| c.unreachable), "failures": of(|c| c.failed), "ignored": of(|c| c.ignored),
            "ok": of(|c| c.ok), "processed": of(|c| usize::from(*c != Counts::default())), "rescued": of(|c| c.rescued),
            "skipped": of(|c| c.skipped), "artifact_data": artifacts,
        });
        self.emit_event("playbook_on_stats", data, say);
    }
}

/// Returns the suffix of the event name for a result's status, such as `failed` in
/// `runner_on_failed`.
fn ending(result: &TaskResult) -> &'static str {
    match result.status {
        Status::Failed => "failed",
        Status::Unreachable => "unreachable",
        Status::Skipped => "skipped",
        Status::Ok | Status::Unknown => "ok",
    }
}

/// Returns event data with the task's return value, which holds no secrets, under `res`.
fn result_fields(result: &TaskResult) -> Map<String, Json> {
    Map::from_iter([("res".to_owned(), result.value.to_json())])
}

/// Passes an event to all listeners, nested so that the first wraps the others and `say` runs
/// innermost.
fn around(listeners: &[Box<dyn Listener>], event: &JobEvent, say: &mut dyn FnMut()) {
    match listeners.split_first() {
        Some((first, others)) => first.hear(event, &mut || around(others, event, say)),
        None => say(),
    }
}
