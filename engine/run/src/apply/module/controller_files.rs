//! In a plan, tracks the files that tasks would write on the controller, so that later lookups and
//! templates see them.

use crate::apply::context::TaskContext;
use crate::apply::run::connection_options::Target;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use host::files::content::desired::parse_displayed_digest;
use host::processes::effects::{CommandEffects, predict_for_task};
use language::files::planned;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::value::{Map, Value};
use protocol::wire::{Response, Status};
use std::io;
use std::path::{Path, PathBuf};
use transport::ConnectionKind;

/// The maximum number of files per task whose content is tracked. The content of any further files
/// is unknown.
const MAX_TRACKED_FILES: usize = 1000;

/// The maximum size of a planned file whose content is tracked. Larger content is unknown.
const MAX_CONTENT_BYTES: i64 = 8 << 20;

pub(crate) fn is_controller(target: &Target) -> bool {
    matches!(target.connection.kind, ConnectionKind::Local)
}

/// Marks the content of a controller path as unknown in the plan, or of any path if `path` is
/// `None`. Does nothing unless `target` is the controller.
pub(crate) fn mark_path_unknown(target: &Target, path: Option<&str>, origin: &str) {
    match path {
        _ if !is_controller(target) => {}
        Some(path) => planned::mark_content_unknown(Path::new(path), origin),
        None => planned::record_possible_writer(origin, ""),
    }
}

/// Makes lookups search the file that a task with secrets writes on the controller, even if the task
/// has nothing to change.
pub(crate) fn record_secret_destination(
    ctx: &TaskContext<'_>,
    target: &Target,
    module: &str,
    args: &Map,
) {
    if is_controller(target)
        && let Some(path) = modules::registry::written_path(module, args)
    {
        ctx.run.templates.vault().record_output(&ctx.batch.instance.dir.join(path), false);
    }
}

/// Marks what a task that may not run would change on the controller as unknown.
pub(crate) fn record_possible_changes(target: &Target, origin: &str, response: &Response) {
    for change in &response.changes {
        let path = change.kind.get().is_path().then_some(change.name.as_str());
        if path.is_some() || change.action == Action::Run {
            mark_path_unknown(target, path, origin);
        } else if is_controller(target) {
            planned::record_possible_creator(origin);
        }
    }
    if matches!(response.status, Status::Unknown(_)) {
        mark_path_unknown(target, None, origin);
    }
}

/// What a task may write on the controller besides the changes that it lists.
pub(crate) struct PossibleWrites {
    footprint: CommandEffects,
    /// The task's arguments, which hold the hash of the content that it sends.
    arguments: String,
}

impl PossibleWrites {
    /// Returns `None` if the task does not run on the controller.
    pub(crate) fn of(target: &Target, module: &str, args: &Map) -> Option<PossibleWrites> {
        if !is_controller(target) {
            return None;
        }
        let traits = playbook::controller_actions::traits(module);
        let footprint = if traits.only_runs_program || traits.runs_external_module {
            predict_for_task(module, args)
        } else {
            let paths = modules::registry::written_path(module, args).map(PathBuf::from);
            CommandEffects {
                others: true,
                paths: paths.into_iter().collect(),
                ..Default::default()
            }
        };
        let arguments = Value::from(args.clone()).to_json().to_string();
        Some(PossibleWrites { footprint, arguments })
    }

    /// Adds the footprint to the overlay. Relative paths start at `directory`.
    fn record(&self, directory: &Path, origin: &str) {
        let paths = self.footprint.paths.iter().map(|path| directory.join(path));
        // A directory may hold the project's sources, which stay certain.
        let (directories, files): (Vec<_>, Vec<_>) = paths.partition(|path| path.is_dir());
        files.iter().for_each(|path| planned::mark_content_unknown(path, origin));
        if self.footprint.anything || !directories.is_empty() {
            planned::record_possible_writer(origin, "");
        } else if !self.footprint.creates_nothing() {
            planned::record_possible_creator(origin);
        }
    }
}

/// Records in the plan's overlay which files a task would change on the controller, so that later
/// lookups and templates see them. Does nothing for other targets.
pub(crate) async fn record_planned_changes(
    ctx: &TaskContext<'_>,
    target: &Target,
    writes: Option<PossibleWrites>,
    secret: bool,
    response: &Response,
) {
    if !is_controller(target) {
        return;
    }
    let origin = format!("the task `{}`", ctx.task_info.name);
    let mut file_count = 0;
    for change in &response.changes {
        file_count += usize::from(change.kind.get() == Kind::File);
        let path = Path::new(&change.name);
        if matches!(change.kind.get(), Kind::Checkout | Kind::Submodules) {
            planned::record_rewritten_tree(path);
        }
        match (change.kind.get(), change.action) {
            (Kind::File | Kind::Directory | Kind::Link, Action::Delete) => {
                planned::mark_removed(path)
            }
            (Kind::Directory, _) => planned::record_directory(path),
            // Only the file's attributes change.
            (Kind::File, Action::Update)
                if !change.fields.iter().any(|field| field.name == "content") => {}
            (Kind::File | Kind::Link, _) if file_count > MAX_TRACKED_FILES => {
                planned::mark_content_unknown(path, &origin)
            }
            (Kind::File, _)
                if let Some(hash) = local_content_hash(ctx, change, writes.as_ref()) =>
            {
                let contents = ctx.run.remotes.contents().clone();
                planned::record_lazy_file(
                    path,
                    move || contents.bytes(&hash).map_err(|error| io::Error::other(error.summary)),
                    secret,
                );
            }
            (Kind::File | Kind::Link, _) => match read_planned_content(ctx, target, path).await {
                Some(content) => planned::record_file(path, content, secret),
                None => planned::mark_content_unknown(path, &origin),
            },
            _ => {}
        }
    }
    let has_unlisted_effects = matches!(response.status, Status::Unknown(_))
        || response.changes.iter().any(may_create_files);
    if let Some(writes) = writes.filter(|_| has_unlisted_effects) {
        writes.record(&ctx.batch.instance.dir, &origin);
    }
}

/// Returns true if a change to some other kind of resource may also create files.
fn may_create_files(change: &Change) -> bool {
    change.action == Action::Run
        || change.starts_service()
        || matches!(change.kind.get(), Kind::Package | Kind::Archive)
}

/// Returns the hash of a file's planned content if the controller already has that content, which
/// avoids fetching it from each agent.
fn local_content_hash(
    ctx: &TaskContext<'_>,
    change: &Change,
    writes: Option<&PossibleWrites>,
) -> Option<String> {
    let after = &change.fields.iter().find(|field| field.name == "content")?.after;
    let (hash, size) = parse_displayed_digest(after.as_str().filter(|_| !after.has_secret())?)?;
    // For an existing file, a change may show only the part that differs.
    let is_whole = change.action == Action::Create
        || writes.is_some_and(|writes| writes.arguments.contains(hash));
    (is_whole
        && size <= MAX_CONTENT_BYTES.unsigned_abs()
        && ctx.run.remotes.contents().contains(hash))
    .then(|| hash.to_owned())
}

/// Reads a file's planned content from the agent's overlay. Returns `None` if it is unknown,
/// unreadable or larger than `MAX_CONTENT_BYTES`.
async fn read_planned_content(
    ctx: &TaskContext<'_>,
    target: &Target,
    path: &Path,
) -> Option<Vec<u8>> {
    let args = Map::from_iter([
        ("src".into(), Value::str(path.to_str()?)),
        ("_most".into(), Value::Int(MAX_CONTENT_BYTES + 1)),
    ]);
    let response = super::inspection::ask(ctx, target, "slurp", args).await.ok()?;
    let content = STANDARD.decode(response.returns.get("content")?.as_str()?).ok()?;
    (content.len() as i64 <= MAX_CONTENT_BYTES).then_some(content)
}
