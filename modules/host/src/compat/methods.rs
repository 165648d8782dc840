//! Methods under the names that released versions had. Do not use them here.

use crate::Assumption;
use crate::clients::docker::{Answer, Call, Engine};
use crate::clients::http::{Request, Response};
use crate::files::symlink_safety::ForeignLink;
use crate::files::{Desired, Files, Stat};
use crate::large_content::LargeContent;
use crate::ledger::journal::Steps;
use crate::overlay::Overlay;
use crate::overlay::makers::{HostObject, PossibleEffects};
use crate::packages::Packages;
use crate::processes::background::Job;
use crate::processes::effects::CommandEffects;
use crate::processes::prompts::{Dialogue, Ended};
use crate::services::systemd::{Unit, Units};
use crate::state_files::journal_files::Beginning;
use crate::system::mounts::{Line, Mounts};
use crate::{Command, Host};
use protocol::change::Change;
use protocol::listing::Listing;
use protocol::messages::RollbackTimer;
use protocol::messages::Step;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[doc(hidden)]
impl Host {
    /// Alias for `is_unchanged_by_plan`.
    pub fn is_settled(&mut self, kind: &str, name: &str) -> bool {
        self.is_unchanged_by_plan(kind, name)
    }

    /// Alias for `record_unpredictable`.
    pub fn unpredicted(&mut self, change: Change) {
        self.record_unpredictable(change);
    }

    /// Alias for `is_drift_check`.
    pub fn is_remembering(&self) -> bool {
        self.is_drift_check()
    }

    /// Alias for `mark_as_drift_check`.
    pub fn remember(&mut self) {
        self.mark_as_drift_check();
    }

    /// Alias for `planned_state`.
    pub fn remembered(&mut self, kind: &str, name: &str) -> Option<Value> {
        self.planned_state(kind, name)
    }

    /// Alias for `failure_or_unknown`.
    pub fn unless_prevented(&mut self, failure: Failure) -> ModuleError {
        self.failure_or_unknown(failure)
    }

    /// Alias for `docker_get`.
    pub fn ask_engine(&mut self, engine: &Engine, path: &str) -> Result<Option<Json>, ModuleError> {
        self.docker_get(engine, path)
    }

    /// Alias for `docker_read`.
    pub fn question_engine(&mut self, engine: &Engine, call: &Call) -> Result<Answer, ModuleError> {
        self.docker_read(engine, call)
    }

    /// Alias for `docker_modify`.
    pub fn tell_engine(
        &mut self,
        engine: &Engine,
        call: &Call,
    ) -> Result<Option<Answer>, ModuleError> {
        self.docker_modify(engine, call)
    }

    /// Alias for `perform_change`.
    pub fn make_so(
        &mut self,
        change: Change,
        becomes: Value,
        work: impl FnOnce(&mut Host) -> Result<(), ModuleError>,
    ) -> Result<(), ModuleError> {
        self.perform_change(change, becomes, work)
    }

    /// Alias for `set_planned_state`.
    pub fn foresee(&mut self, kind: &str, name: &str, becomes: Value) {
        self.set_planned_state(kind, name, becomes);
    }

    /// Alias for `planned_resources`.
    pub fn foreseen(&mut self, kind: &str) -> Vec<(String, Value)> {
        self.planned_resources(kind)
    }

    /// Alias for `http_modify`.
    pub fn tell(&mut self, request: &Request) -> Result<Option<Response>, ModuleError> {
        self.http_modify(request)
    }

    /// Alias for `defer_failure`.
    pub fn premature(&self, failure: Failure) -> ModuleError {
        self.defer_failure(failure)
    }

    /// Alias for `defer_failure_in_plan`.
    pub fn premature_in_plan(&self, failure: Failure) -> ModuleError {
        self.defer_failure_in_plan(failure)
    }

    /// Alias for `mark_uncertain_values`.
    pub fn veil_uncertain(&mut self, path: &Path, result: &mut Map) {
        self.mark_uncertain_values(path, result);
    }

    /// Alias for `set_redacted_content`.
    pub fn show_covered(&mut self, text: String) {
        self.set_redacted_content(text);
    }

    /// Alias for `write_generated`.
    pub fn edit_made(
        &mut self,
        path: &Path,
        desired: Desired,
        backup: bool,
        by: &str,
        make: impl FnOnce(&mut Host) -> Result<Vec<u8>, ModuleError>,
    ) -> Result<Option<PathBuf>, ModuleError> {
        self.write_generated(path, desired, backup, by, make)
    }

    /// Alias for `roll_back_file`.
    pub fn put_back(
        &mut self,
        path: &Path,
        before: Option<LargeContent>,
    ) -> Result<(), ModuleError> {
        self.roll_back_file(path, before)
    }

    /// Alias for `is_generated_during_apply`.
    pub fn is_to_be_made(&mut self, path: &Path) -> bool {
        self.is_generated_during_apply(path)
    }

    /// Alias for `mark_partial_fields`.
    pub fn leave_gaps(&mut self, changes: &mut [Change], what: &str) {
        self.mark_partial_fields(changes, what);
    }

    /// Alias for `mark_content_unknown`.
    pub fn leave_open(&mut self, path: Option<&str>, what: &str) {
        self.mark_content_unknown(path, what);
    }

    /// Alias for `plan_unknown_file`.
    pub fn foresee_file(
        &mut self,
        path: &Path,
        desired: Desired,
        why: &str,
    ) -> Result<(), ModuleError> {
        self.plan_unknown_file(path, desired, why)
    }

    /// Alias for `plan_recursive_change`.
    pub fn foresee_below(&mut self, path: &Path, what: &str) -> Result<(), ModuleError> {
        self.plan_recursive_change(path, what)
    }

    /// Alias for `is_guessing`.
    pub fn supposes(&self) -> bool {
        self.is_guessing()
    }

    /// Alias for `assume_nothing_exists`.
    pub fn suppose_blank(&mut self) {
        self.assume_nothing_exists();
    }

    /// Alias for `assume_file_exists`.
    pub fn suppose_there(&mut self) {
        self.assume_file_exists();
    }

    /// Alias for `assume_directory`.
    pub fn suppose_directory(&mut self, path: &Path) {
        self.assume_directory(path);
    }

    /// Alias for `describe_edit`.
    pub fn in_words(&mut self, what: impl FnOnce() -> String) {
        self.describe_edit(what);
    }

    /// Alias for `pending_creator`.
    pub fn may_still_come(&mut self, thing: HostObject<'_>) -> Option<String> {
        self.pending_creator(thing)
    }

    /// Alias for `activate_zone`.
    pub fn bring_zone(&mut self, zone: &str) -> Result<(), ModuleError> {
        self.activate_zone(zone)
    }

    /// Alias for `begin_recheck`.
    pub fn look_again(&mut self, time: Duration) {
        self.begin_recheck(time);
    }

    /// Alias for `restore_plan`.
    pub fn go_on_with_plan(&mut self, plan: Overlay) {
        self.restore_plan(plan);
    }

    /// Alias for `enter_check_mode`.
    pub fn only_look(&mut self) {
        self.enter_check_mode();
    }

    /// Alias for `announce_listing`.
    pub fn read_along(&mut self, listing: &Listing, left: usize) {
        self.announce_listing(listing, left);
    }

    /// Alias for `is_job_intact`.
    pub fn job_goes_on(&self, began: &Map) -> bool {
        self.is_job_intact(began)
    }

    /// Alias for `apply_with_commands`.
    pub fn carry_out(&mut self, change: Change, steps: &[Command]) -> Result<(), ModuleError> {
        self.apply_with_commands(change, steps)
    }

    /// Alias for `run_unrecorded`.
    pub fn carry_out_quietly(&mut self, steps: &[Command]) -> Result<(), ModuleError> {
        self.run_unrecorded(steps)
    }

    /// Alias for `run_interactive`.
    pub fn converse(
        &mut self,
        command: &Command,
        dialogue: &Dialogue,
    ) -> Result<Option<Ended>, ModuleError> {
        self.run_interactive(command, dialogue)
    }

    /// Alias for `read_tcp_banner`.
    pub fn hear(
        &mut self,
        address: &str,
        port: u16,
        timeout: Duration,
        enough: impl FnMut(&[u8]) -> bool,
    ) -> Option<Vec<u8>> {
        self.read_tcp_banner(address, port, timeout, enough)
    }

    /// Alias for `query_socket`.
    pub fn ask_socket(
        &mut self,
        socket: &Path,
        line: &str,
        timeout: Duration,
    ) -> std::io::Result<String> {
        self.query_socket(socket, line, timeout)
    }

    /// Alias for `on_streamed_changes`.
    pub fn tell_changes_early(
        &mut self,
        outlet: impl FnMut(u64, usize, Vec<Change>) + Send + 'static,
    ) {
        self.on_streamed_changes(outlet);
    }

    /// Alias for `allow_streaming`.
    pub fn may_tell_early(&mut self, request: u64) {
        self.allow_streaming(request);
    }

    /// Alias for `stream_changes`.
    pub fn tell_many(&mut self) {
        self.stream_changes();
    }

    /// Alias for `discard_last_change`.
    pub fn take_back(&mut self) {
        self.discard_last_change();
    }

    /// Alias for `redact_content_from`.
    pub fn veil(&mut self, from: usize, what: &str) {
        self.redact_content_from(from, what);
    }

    /// Alias for `enable_lockout_protection`.
    pub fn keep_who_gets_in(&mut self, run: String) {
        self.enable_lockout_protection(run);
    }

    /// Alias for `plan_signatures`.
    pub fn foresee_signatures(&mut self, device: &str, signatures: &[&str]) {
        self.plan_signatures(device, signatures);
    }

    /// Alias for `finish_lockout_tracking`.
    pub fn take_access(&mut self) -> bool {
        self.finish_lockout_tracking()
    }

    /// Alias for `require_revertible`.
    pub fn may_guard(
        &mut self,
        guard: &RollbackTimer,
        module: &str,
        changes: &[Change],
    ) -> Result<(), ModuleError> {
        self.require_revertible(guard, module, changes)
    }

    /// Alias for `assumption_count`.
    pub fn taken(&self) -> Option<usize> {
        self.assumption_count()
    }

    /// Alias for `with_assumption`.
    pub fn guess<T>(
        &mut self,
        assumption: Assumption,
        work: impl FnOnce(&mut Host) -> Result<T, ModuleError>,
    ) -> Result<T, ModuleError> {
        self.with_assumption(assumption, work)
    }

    /// Alias for `send_read_only`.
    pub fn question(&mut self, request: &Request) -> Result<Response, ModuleError> {
        self.send_read_only(request)
    }
}

#[doc(hidden)]
impl Files<'_> {
    /// Alias for `read_large`.
    pub fn bulk(&mut self, path: &Path) -> Result<Option<LargeContent>, ModuleError> {
        self.read_large(path)
    }

    /// Alias for `attribute_letters`.
    pub fn letters(&mut self, path: &Path, stat: &Stat) -> Option<String> {
        self.attribute_letters(path, stat)
    }

    /// Alias for `mime_type_and_charset`.
    pub fn nature(
        &mut self,
        path: &Path,
        stat: &Stat,
    ) -> Result<Option<(&'static str, &'static str)>, ModuleError> {
        self.mime_type_and_charset(path, stat)
    }

    /// Alias for `find_unsafe_symlink`.
    pub fn lure(&self, path: &Path, follow: bool) -> Result<Option<ForeignLink>, ModuleError> {
        self.find_unsafe_symlink(path, follow)
    }

    /// Alias for `refuse_unsafe_symlink`.
    pub fn refuse_lure(&mut self, path: &Path) -> Result<(), ModuleError> {
        self.refuse_unsafe_symlink(path)
    }
}

#[doc(hidden)]
impl Steps {
    /// Alias for `mark_failure_final`.
    pub fn stand(&mut self, step: &Step) {
        self.mark_failure_final(step);
    }

    /// Alias for `was_interrupted_mid_change`.
    pub fn had_begun(&mut self, step: &Step) -> bool {
        self.was_interrupted_mid_change(step)
    }

    /// Alias for `prepare_start_entry`.
    pub fn beginning(&mut self, step: &Step) -> Option<Beginning> {
        self.prepare_start_entry(step)
    }

    /// Alias for `corruption_reason`.
    pub fn damage(&mut self, step: &Step) -> Option<String> {
        self.corruption_reason(step)
    }
}

#[doc(hidden)]
impl Overlay {
    /// Alias for `add_possible_creator`.
    pub fn add_maker(&mut self, what: impl Into<String>, makes: PossibleEffects) {
        self.add_possible_creator(what, makes);
    }

    /// Alias for `possible_creator_of`.
    pub fn maker_of(&self, thing: HostObject<'_>) -> Option<&str> {
        self.possible_creator_of(thing)
    }

    /// Alias for `merge_uncertain`.
    pub fn may_become(&mut self, after: Overlay, changes: &[Change], what: &str) {
        self.merge_uncertain(after, changes, what)
    }
}

#[doc(hidden)]
impl Packages<'_> {
    /// Alias for `mark_libraries_unavailable`.
    pub fn lose_libraries(&mut self, names: Vec<String>) {
        self.mark_libraries_unavailable(names);
    }
}

#[doc(hidden)]
impl Job {
    /// Alias for `from_request`.
    pub fn asked(
        host: &mut Host,
        request: protocol::messages::Request,
    ) -> Result<Job, ModuleError> {
        Self::from_request(host, request)
    }

    /// Alias for `mark_timed_out`.
    pub fn give_up(&self) -> io::Result<()> {
        self.mark_timed_out()
    }
}

#[doc(hidden)]
impl Units<'_> {
    /// Alias for `query_manager`.
    pub fn ask_manager(&mut self) -> Result<Option<Unit>, ModuleError> {
        self.query_manager()
    }
}

#[doc(hidden)]
impl Mounts<'_> {
    /// Alias for `mount_without_fstab`.
    pub fn mount_for_now(&mut self, line: &Line) -> Result<(), ModuleError> {
        self.mount_without_fstab(line)
    }
}

#[doc(hidden)]
impl CommandEffects {
    /// Alias for `creates_nothing`.
    pub fn is_nothing(&self) -> bool {
        self.creates_nothing()
    }
}
