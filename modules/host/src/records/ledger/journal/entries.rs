//! The stored form of a journal's entries.

use super::encryption::{self, RecordKeys};
use super::secret_results;
use crate::records::ledger::Declaration;
use crate::records::ledger::version1::{self, ExecutedTask};
use protocol::change::Action;
use protocol::ledger::Resource;
use protocol::value::Map;
use protocol::wire::{self, JournalStep, Response, RunIdentity, Status};
use serde::{Deserialize, Serialize};

/// Of a larger response, the journal keeps only the status.
const MAX_RESPONSE_BYTES: usize = 4 << 20;

/// A journal entry.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum JournalEntry {
    /// A run starts or resumes. Includes the host's boot ID.
    #[serde(rename = "Begun")]
    RunStarted(RunIdentity, String),
    /// A step is about to make a change.
    #[serde(rename = "Began")]
    StepStarted(String),
    /// A step has finished.
    #[serde(rename = "Done")]
    StepFinished(Box<FinishedStep>),
    /// A step failed, or its task did not accept its result as a success, and the run continued
    /// anyway.
    #[serde(rename = "Stands")]
    FailureFinal(String),
    /// The current fingerprints of paths that have changed since this run last recorded them.
    #[serde(rename = "Left")]
    PathFingerprints(Vec<(String, String)>),
    /// The resumed run diverges from the interrupted one. Only these earlier steps remain valid.
    #[serde(rename = "Only")]
    RetainSteps(Vec<String>),
    /// All preceding entries are recorded in the ledger.
    Closed,
}

/// A finished step.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct FinishedStep {
    pub(super) id: String,
    /// The response as a protocol frame, encrypted if it is secret.
    #[serde(with = "wire::bytes")]
    #[serde(rename = "answer")]
    pub(super) response_frame: Vec<u8>,
    /// True if `answer` is encrypted.
    #[serde(rename = "sealed")]
    pub(super) is_encrypted: bool,
    /// True if values were removed from `answer`: secrets for lack of a key, or all for their size.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_redacted: bool,
    pub(super) failed: bool,
    pub(super) changed: bool,
    /// True if the step ran a command, whose effects are unpredictable.
    #[serde(rename = "ran")]
    pub(super) ran_command: bool,
    /// `JournalStep::command`, unless the step was skipped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) command: Option<String>,
    pub(super) resources: Vec<Resource>,
    /// The step's ledger record, in journals of earlier releases, until `migrate` converts it.
    #[serde(rename = "seen")]
    pub(super) legacy_record: Option<ExecutedTask>,
    /// The step's ledger record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) declaration: Option<Declaration>,
    /// The inventory host. Journals of earlier releases have it in `seen`.
    #[serde(default)]
    pub(super) host: Option<String>,
    /// True for the result of a probe, which the run may never have used. Reading a later entry
    /// that is not a probe resets it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_unconfirmed: bool,
    /// The last run that executed or reached the step. In the file, only a copy of an earlier entry
    /// has it, which marks that entry. Earlier releases would reject a new kind of entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reached_by: Option<String>,
    // The remaining fields are derived when a journal is read, and stored only in such copies.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "stands")]
    pub(super) is_failure_final: bool,
    /// True if the step is recorded in the ledger.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "closed")]
    pub(super) is_in_ledger: bool,
    /// True if the run was resumed after this step.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "resumed")]
    pub(super) precedes_resume: bool,
    /// True if the resumed run has reached this step.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "met")]
    pub(super) is_reached: bool,
}

/// The part of a response that a resumed run needs.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredResponse {
    pub(super) status: Status,
    pub(super) returns: Map,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    #[serde(rename = "access", default, skip_serializing_if = "std::ops::Not::not")]
    affects_access: bool,
    #[serde(rename = "guarded", default, skip_serializing_if = "std::ops::Not::not")]
    is_guarded: bool,
}

impl FinishedStep {
    /// Builds the journal entry for a finished step; `None` if the response cannot be encrypted.
    pub(super) fn of(
        step: &JournalStep,
        response: &Response,
        resources: Vec<Resource>,
    ) -> Option<FinishedStep> {
        let mut stored_response = StoredResponse {
            status: response.status.clone(),
            returns: response.returns.clone(),
            warnings: response.warnings.clone(),
            affects_access: response.affects_access,
            is_guarded: response.is_guarded,
        };
        let mut is_redacted = step.key.is_empty()
            && secret_results::redact(&mut stored_response.returns, &mut stored_response.status);
        let encode = |stored: &StoredResponse| {
            wire::frames::encode(stored).ok().filter(|answer| answer.len() <= MAX_RESPONSE_BYTES)
        };
        let answer = encode(&stored_response).or_else(|| {
            is_redacted = true;
            encode(&StoredResponse { returns: Map::default(), ..stored_response })
        });
        // Without its response, the entry still preserves the step's declaration across a reboot.
        let answer = answer.unwrap_or_default();
        let is_encrypted = !step.key.is_empty() && !answer.is_empty();
        Some(FinishedStep {
            id: step.id.clone(),
            response_frame: if is_encrypted {
                RecordKeys(step.key.clone()).encrypt(answer)?
            } else {
                answer
            },
            is_encrypted,
            is_redacted,
            failed: matches!(response.status, Status::Failed(_)),
            changed: !response.changes.is_empty(),
            ran_command: response.changes.iter().any(|change| change.action == Action::Run),
            command: step.command.clone().filter(|_| !matches!(response.status, Status::Skipped)),
            resources,
            legacy_record: None,
            declaration: None,
            host: Some(step.host.clone()),
            is_unconfirmed: false,
            reached_by: None,
            is_failure_final: false,
            is_in_ledger: false,
            precedes_resume: false,
            is_reached: false,
        })
    }

    /// Returns the step's ID and command if that has completed: it has succeeded, or the run has
    /// accepted its failure.
    pub(super) fn completed_command(&self) -> Option<(String, String)> {
        let command = self.command.as_ref().filter(|_| !self.failed || self.is_failure_final)?;
        Some((self.id.clone(), command.clone()))
    }

    /// Converts an entry that was just read to today's form.
    pub(super) fn migrate(&mut self) {
        if let Some(executed) = self.legacy_record.take() {
            self.host.get_or_insert_with(|| executed.record.host.clone());
            self.declaration.get_or_insert_with(|| version1::declaration_from_version1(executed));
        }
        self.declaration.iter_mut().for_each(|declaration| declaration.task.migrate_role());
    }

    /// Decodes the stored response, decrypting it with the step's key if it is secret.
    pub(super) fn response(&self, step: &JournalStep) -> Option<Response> {
        let answer = if self.is_encrypted {
            // Earlier releases encrypted the response with the step's key itself.
            RecordKeys(step.key.clone())
                .decrypt(&self.response_frame)
                .or_else(|| encryption::decrypt(&step.key, &self.response_frame))?
        } else {
            self.response_frame.clone()
        };
        let StoredResponse { status, returns, warnings, affects_access, is_guarded } =
            wire::frames::read_frame(&mut answer.as_slice()).ok()??;
        Some(Response {
            status,
            returns,
            warnings,
            affects_access,
            is_guarded,
            ..Response::default()
        })
    }
}
