//! Converts between the released messages and those of [`crate::wire`].
//!
//! The released types could not be extended, so they carry newer data in reserved arguments and
//! return values, and in requests for blobs with reserved names.

use crate::change::Action;
use crate::ledger::Run;
use crate::messages::{self, FULL_AGENT_BLOB_PREFIX, LATER_PACKAGES_REQUEST, Response};
use crate::model::format1::read_text;
use crate::model::planned::{Attribute, Certainty, Fingerprint, PlannedValue, ResourceChange};
use crate::model::resource::ResourceId;
use crate::model::task_permit::TaskPermit;
use crate::review::{Review, ReviewedField};
use crate::value::Value;
use crate::wire::{
    Completion, Encoded, FromAgent, Hello, LedgerQuery, LockoutProtection, Mode, Notifications,
    Operation, Permission, Planning, ProcessSettings, Recording, Request, Secrecy, Secrets,
    ToAgent,
};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
pub(crate) use review_names::{
    APPROVAL_REQUEST, APPROVED, OUTDATED_PROBES_ARGUMENT, REVIEW_ARGUMENT,
};

/// The reserved argument that carries a ledger query.
pub const QUERY_ARGUMENT: &str = "_ledger";
/// Present if that query may run any module.
pub const FULL_AGENT_ARGUMENT: &str = "_ledger_runs_modules";
/// The reserved argument that lists a task's secrets.
pub const SECRETS_ARGUMENT: &str = "_secrets";
/// The reserved argument that names the run under which undo data is kept.
pub const UNDO_ARGUMENT: &str = "_undo";
/// The reserved return value with the answer to a ledger query.
pub const ANSWER_RETURN: &str = "ledger";
/// The reserved return value that explains why a request's changes were not recorded.
pub const UNDO_FAILURE_RETURN: &str = "_undo_failure";

/// Re-exported by [`crate::review`].
pub(crate) mod review_names {
    /// The name that an agent requests in place of a digest to have the controller approve the
    /// changes that it has just sent. The response is a single chunk: [`APPROVED`], or anything
    /// else for a refusal.
    pub const APPROVAL_REQUEST: &str = "approval";
    /// The controller's response if it approves.
    pub const APPROVED: &[u8] = b"approved";
    /// The reserved argument that carries a [`Review`](crate::review::Review).
    pub const REVIEW_ARGUMENT: &str = "_review";
    /// The reserved argument with which a resumed run reports that an earlier step has changed
    /// something. The results of probes that the interrupted run had sent ahead are outdated then.
    pub const OUTDATED_PROBES_ARGUMENT: &str = "_outdated_probes";
}

impl Review {
    /// Returns true if a request is a probe.
    pub fn is_probe(request: &messages::Request) -> bool {
        request.args.get(REVIEW_ARGUMENT).and_then(|review| review.get("is_read_only"))
            == Some(&Value::Bool(true))
    }

    /// Restricts a request to the reviewed changes.
    pub fn attach_to(&self, request: &mut messages::Request) {
        // Should this ever fail, the agent reads null as a review that permits nothing.
        let json = serde_json::to_value(self).unwrap_or_default();
        request.args.insert(REVIEW_ARGUMENT.into(), Value::from_json(&json));
    }

    /// Removes the review from a request. Returns `None` if the request is unrestricted.
    pub fn take_from(request: &mut messages::Request) -> Option<Review> {
        let value = request.args.shift_remove(REVIEW_ARGUMENT)?;
        // An unreadable review permits nothing.
        Some(serde_json::from_value(value.to_json()).unwrap_or_default())
    }
}

/// Converts a review, apart from its protection.
pub fn permission(review: &Review) -> Permission {
    if review.allows_unreviewed {
        return Permission::Any;
    }
    if review.is_read_only {
        return Permission::ReadOnly;
    }
    let value = |hash: &Option<String>| match hash.clone() {
        Some(exact) => PlannedValue::Known {
            value: Value::Null,
            fingerprint: Some(Fingerprint { exact, portable: None }),
        },
        None => PlannedValue::Unknown { cause: None },
    };
    let attribute = |field: &ReviewedField| Attribute {
        name: field.name.clone(),
        before: value(&field.before),
        after: value(&field.after),
        diff: None,
    };
    let changes = review.changes.iter().map(|change| {
        let resource = ResourceId::named(&change.kind, &*change.name);
        let (action, certainty) = match change.action {
            Some(action) => (action, Certainty::Observed),
            None => (Action::Update, Certainty::UnknownBefore),
        };
        ResourceChange {
            attributes: change.fields.iter().map(attribute).collect(),
            has_unbounded_versions: true,
            ..ResourceChange::new(action, resource, certainty)
        }
    });
    Permission::Reviewed { key: review.key.clone(), permit: TaskPermit::new(changes) }
}

/// Returns the reserved argument or return value that carries `encoded`.
pub fn to_value(encoded: &Encoded) -> Value {
    STANDARD.encode(&encoded.0).into()
}

/// Reverses [`to_value`]. Any other value yields an empty result, which its reader rejects.
pub fn from_value(value: &Value) -> Encoded {
    Encoded(STANDARD.decode(value.as_str().unwrap_or_default()).unwrap_or_default())
}

/// Removes the list of secrets from a request.
pub fn take_secrets(request: &mut messages::Request) -> Secrets {
    let value = request.args.shift_remove(SECRETS_ARGUMENT).unwrap_or_default();
    let texts = value.get("texts").and_then(Value::as_list);
    Secrets {
        texts: texts.map(|texts| texts.iter().map(Value::to_string).collect()),
        is_no_log: value.get("no_log").is_some_and(Value::truthy),
        in_names: None,
        hides_diff: false,
    }
}

/// Extracts the role from a task name of the form `ROLE : TASK`. Released requests and records have
/// no field for it.
pub fn role_in_name(task_name: &str) -> Option<&str> {
    task_name.split_once(" : ").map(|(role, _)| role)
}

/// Removes from a request whatever selects an operation other than running its module.
fn take_operation(request: &mut messages::Request) -> Operation {
    let query = request.args.shift_remove(QUERY_ARGUMENT);
    let needs_full_agent = request.args.shift_remove(FULL_AGENT_ARGUMENT).is_some();
    match (request.undo.take(), query) {
        (Some(undo), _) if undo.disturbs => Operation::InjectDrift(Box::new(undo.task)),
        (Some(undo), _) => Operation::PruneTask(undo),
        (None, Some(query)) => {
            Operation::QueryLedger(LedgerQuery { query: from_value(&query), needs_full_agent })
        }
        (None, None) => Operation::RunModule,
    }
}

fn mode_of(request: &messages::Request) -> Mode {
    let is_declared_read_only = request.looks;
    match request {
        messages::Request { live: true, aside: true, .. } => Mode::ApplyDuringPlan,
        messages::Request { live: true, .. } => Mode::Apply,
        messages::Request { remembered: true, .. } => Mode::DriftCheck,
        messages::Request { fresh: true, .. } => Mode::Check { is_declared_read_only },
        _ => Mode::Plan { is_declared_read_only },
    }
}

impl From<messages::Request> for Request {
    fn from(mut request: messages::Request) -> Request {
        let review = Review::take_from(&mut request).unwrap_or_else(Review::allow_all);
        let undo_recording = request.args.shift_remove(UNDO_ARGUMENT);
        Request {
            id: request.id,
            needs_no_lock: false,
            operation: take_operation(&mut request),
            mode: mode_of(&request),
            permission: permission(&review),
            protection: review.protection,
            secrecy: Secrecy {
                secrets: take_secrets(&mut request),
                has_secrets: request.secret,
                redacted_content: request.covered.as_deref().map(read_text),
            },
            are_probes_outdated: request.args.shift_remove(OUTDATED_PROBES_ARGUMENT).is_some(),
            reviewed_packages: request.packages,
            module: request.module,
            args: request.args,
            process: ProcessSettings {
                environment: request.environment,
                directory: request.folder,
                timeout_seconds: request.timeout,
                ..ProcessSettings::default()
            },
            recording: Recording {
                task_id: request.declarer,
                role: request
                    .record
                    .as_ref()
                    .and_then(|task| role_in_name(&task.name))
                    .map(str::to_owned),
                task: request.record,
                source: None,
                undo: undo_recording.as_ref().map(from_value),
            },
            notifications: Notifications { handlers: request.owes, ..Notifications::default() },
            planning: Planning {
                placeholder_cause: request.gaps,
                is_before_any_change: request.first,
                ..Planning::default()
            },
            lockout: LockoutProtection {
                access_backup_id: request.access,
                rollback_timer: request.guard,
            },
            announces_change: false,
            precondition: None,
            is_result_unused: request.unseen,
            queue_position: request.turn,
            targets: request.only,
            step: request.step,
        }
    }
}

/// Converts a module request for an async job, whose released type holds a released request. The
/// result is unrestricted: a job cannot reach the controller, so check its changes beforehand.
pub fn job_request(request: Request) -> messages::Request {
    let mode = request.mode;
    messages::Request {
        id: request.id,
        module: request.module,
        args: request.args,
        live: mode.is_live(),
        fresh: matches!(mode, Mode::Check { .. } | Mode::DriftCheck),
        aside: mode == Mode::ApplyDuringPlan,
        looks: matches!(
            mode,
            Mode::Plan { is_declared_read_only: true }
                | Mode::Check { is_declared_read_only: true }
        ),
        remembered: mode == Mode::DriftCheck,
        declarer: request.recording.task_id,
        first: request.planning.is_before_any_change,
        environment: request.process.environment,
        folder: request.process.directory,
        timeout: request.process.timeout_seconds,
        owes: request.notifications.handlers,
        record: request.recording.task,
        secret: request.secrecy.has_secrets,
        unseen: request.is_result_unused,
        undo: None,
        turn: request.queue_position,
        access: request.lockout.access_backup_id,
        guard: request.lockout.rollback_timer,
        only: request.targets,
        step: request.step,
        gaps: request.planning.placeholder_cause,
        covered: request.secrecy.redacted_content.map(|text| text.to_string()),
        packages: request.reviewed_packages,
    }
}

/// Converts a result, adding its answer and its undo failure as reserved return values.
pub fn response(Completion { mut response, answer, undo_failure, .. }: Completion) -> Response {
    response.returns.extend(answer.map(|answer| (ANSWER_RETURN.into(), to_value(&answer))));
    response.returns.extend(undo_failure.map(|why| (UNDO_FAILURE_RETURN.into(), why.into())));
    response
}

impl From<messages::ToAgent> for ToAgent {
    fn from(message: messages::ToAgent) -> ToAgent {
        use messages::ToAgent as Released;
        match message {
            Released::Run(request) => ToAgent::Run(Box::new((*request).into())),
            Released::Blob { hash, data, .. } if hash == APPROVAL_REQUEST => {
                ToAgent::Approval(data == APPROVED)
            }
            Released::Blob { hash, data, .. } if hash == LATER_PACKAGES_REQUEST => {
                let names = String::from_utf8_lossy(&data);
                ToAgent::LaterPackages(names.lines().map(str::to_owned).collect())
            }
            Released::NoBlob { hash, .. } | Released::LargeBlob { hash, .. }
                if hash == APPROVAL_REQUEST =>
            {
                ToAgent::Approval(false)
            }
            Released::NoBlob { hash, .. } | Released::LargeBlob { hash, .. }
                if hash == LATER_PACKAGES_REQUEST =>
            {
                ToAgent::LaterPackages(Vec::new())
            }
            Released::Blob { hash, data, last } => ToAgent::Blob { hash, data, last },
            Released::LargeBlob { hash, size } => ToAgent::LargeBlob { hash, size },
            Released::NoBlob { hash, why } => ToAgent::NoBlob { hash, why },
            Released::SmallBlobs(blobs) => ToAgent::SmallBlobs(blobs),
            // The agent never asks for these.
            Released::PackageFiles(_) => ToAgent::Archive(None),
            Released::FindPackageFiles(names) => ToAgent::FindPackageFiles(names),
            Released::TakeOverlay => ToAgent::TakeOverlay,
            Released::PutOverlay(overlay) => ToAgent::PutOverlay(overlay),
            Released::LeaveOpen { path, why } => ToAgent::MarkUnknown { path, cause: why },
            Released::MayRun { request, what } => ToAgent::PlanConditionalTask {
                request: Box::new((*request).into()),
                description: what,
            },
            Released::Settle(handlers) => ToAgent::ClearHandlers(handlers),
            Released::Lock(run) => ToAgent::Lock(run),
            Released::Close { run, well } => ToAgent::RecordRunEnd { run, has_succeeded: well },
            Released::Forget => ToAgent::DeleteJournal,
            Released::Stand(step) => ToAgent::MarkFailureFinal(step),
            Released::FindBroken(project) => ToAgent::FindInterruptedRuns(project),
            Released::LookAtGuard { id, disarm } => ToAgent::CheckRollbackTimer { id, disarm },
            Released::LetIn(run) => ToAgent::OpenSshPort(run),
            Released::WouldShut => ToAgent::PredictLockout,
            Released::PutBack(run) => ToAgent::RollBackAccess(run),
            Released::FindUndeclared(run) if run == Run::default() => ToAgent::FindTaskOwners,
            Released::FindUndeclared(run) => ToAgent::FindUndeclared(run),
            Released::UsePlan { plan, run, when, by } => {
                ToAgent::RecordPlanUse { plan, run, when, by }
            }
            Released::FindPlan(plan) => ToAgent::FindPlanUse(plan),
            Released::FinishPlan(plan) => ToAgent::MarkPlanApplied(plan),
            Released::RenameProject { project, to } => ToAgent::RenameProject { project, to },
            Released::ReadLedger => ToAgent::ReadLedger,
            Released::Hold => ToAgent::HoldPipelinedRequests,
            Released::Beat => ToAgent::Heartbeat,
            Released::Stop => ToAgent::Stop,
        }
    }
}

/// Returns the released messages that have the meaning of `message`.
pub fn from_agent(message: FromAgent) -> Vec<messages::FromAgent> {
    use messages::FromAgent as Released;
    let need_reserved = |name: &str| Released::NeedBlob { hash: name.to_owned(), most: u64::MAX };
    vec![match message {
        FromAgent::NeedApproval { id, changes } => {
            let changes = Released::Changes { id, after: 0, changes };
            return vec![changes, need_reserved(APPROVAL_REQUEST)];
        }
        // No released message asks for this.
        FromAgent::Handlers(_)
        | FromAgent::Output(..)
        | FromAgent::AboutToChange
        | FromAgent::NeedSession
        | FromAgent::Suspended { .. }
        | FromAgent::ClaimArchives(_)
        | FromAgent::ShareArchive(..)
        | FromAgent::CollectedResults(_)
        | FromAgent::NeedArchive(_) => return Vec::new(),
        FromAgent::Hello(Hello {
            version,
            supports_wire: _,
            pid: _,
            user,
            pending_handlers: owed,
            file_system_id: tree,
            lock_response: claimed,
            notices,
        }) => Released::Hello { version, user, owed, tree, claimed, notices },
        FromAgent::Done(completion) => Released::Done(response(completion)),
        FromAgent::Aborting => Released::BreaksOff,
        FromAgent::NeedBlob { hash, max_bytes } => Released::NeedBlob { hash, most: max_bytes },
        FromAgent::NeedSmallBlobs(hashes) => Released::NeedSmallBlobs(hashes),
        FromAgent::NeedFullAgent => need_reserved(FULL_AGENT_BLOB_PREFIX),
        FromAgent::NeedLaterPackages => need_reserved(LATER_PACKAGES_REQUEST),
        FromAgent::PackageFiles(files) => Released::PackageFiles(files),
        FromAgent::Changes { id, after, changes } => Released::Changes { id, after, changes },
        FromAgent::RunEndRecorded(error) => Released::Closed(error),
        FromAgent::InterruptedRuns(runs) => Released::Broken(runs),
        FromAgent::RollbackTimerState(state) | FromAgent::AccessRolledBack(state) => {
            Released::Guard(state)
        }
        FromAgent::SshPortOpened(port) => Released::LetIn(port),
        FromAgent::PredictedLockout(reason) => Released::WouldShut(reason),
        FromAgent::Locked(lock_response, _) => Released::Locked(lock_response),
        FromAgent::Ledger { ledger, root_has_ledger } => Released::Ledger {
            damaged: ledger.as_ref().err().cloned(),
            ledger: ledger.unwrap_or_default(),
            roots: root_has_ledger,
        },
        FromAgent::PlanUseRecorded(result) => Released::PlanUsed(result),
        FromAgent::PlanUse(result) => Released::PlanFound(result),
        FromAgent::ProjectRenamed(result) => Released::ProjectRenamed(result),
        FromAgent::Undeclared(resources) | FromAgent::TaskOwners { names: resources, .. } => {
            Released::Undeclared(resources)
        }
        FromAgent::Overlay(overlay) => Released::Overlay(overlay),
    }]
}
