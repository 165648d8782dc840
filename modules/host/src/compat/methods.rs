//! Methods under the names that released versions had. Do not use them here.

use crate::clients::docker::dry_run::InterceptedRequest;
use crate::clients::docker::{DockerRequest, DockerResponse, Engine};
use crate::clients::http::{Request, Response};
use crate::clients::zookeeper::{Session, Stream};
use crate::command::ChildProcesses;
use crate::facts::{FactSelection, Subset};
use crate::files::attributes::ownership::IdLookup;
use crate::files::content::staging::StagedFiles;
use crate::files::edit::crontabs::Crontab;
use crate::files::edit::lines::Lines;
use crate::files::symlink_safety::ForeignLink;
use crate::files::{ChattrFlags, Content, DesiredPath, FileKind, Files, Mode, Stat};
use crate::firewall::OpenPorts;
use crate::large_content::LargeContent;
use crate::overlay::Overlay;
use crate::overlay::creators::{HostObject, PossibleEffects};
use crate::packages::{
    AptOptions, PackageManager, PackageManagerCli, PackageState, Packages, RetryPolicy,
};
use crate::processes::background::{Job, JobStatus};
use crate::processes::effects::CommandEffects;
use crate::processes::external_program::ExternalModule;
use crate::processes::prompts::{InteractiveResult, InteractiveSettings};
use crate::records::ledger::journal::{JournalledResult, RunJournals};
use crate::replacement::HostHandover;
use crate::services::systemd::{DesiredUnit, Unit, Units};
use crate::state_files::journal_files::PendingJournalEntry;
use crate::system::mounts::{ActiveMount, FstabEntry, Mounts};
use crate::system::settings::{ConvergedSetting, Setting};
use crate::test_support::{Server, TestHost};
use crate::{AccountResolver, Assumption, Command, Host, Output};
use protocol::arguments::PathExpansionContext;
use protocol::change::Change;
use protocol::ledger::{ExecutedTask, Resource, Run};
use protocol::listing::Listing;
use protocol::messages::{JournalStep, RollbackTimer};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[doc(hidden)]
impl Host {
    /// Alias for `pack_build_context`.
    pub fn build_context(
        &mut self,
        directory: &Path,
        dockerfile: &str,
    ) -> Result<Vec<u8>, ModuleError> {
        self.pack_build_context(directory, dockerfile)
    }

    /// Alias for `run_if_live`.
    pub fn attempt(
        &mut self,
        work: impl FnOnce(&mut Host) -> Result<(), ModuleError>,
    ) -> Result<bool, ModuleError> {
        self.run_if_live(work)
    }

    /// Alias for `resolve_docker_context`.
    pub fn engine_of_context(&self, default_engine: Engine) -> Result<Engine, ModuleError> {
        self.resolve_docker_context(default_engine)
    }

    /// Alias for `dry_run_docker_cli`.
    pub fn rehearse(
        &mut self,
        engine: &Engine,
        build_command: impl FnOnce(&str) -> Command,
    ) -> Result<(Output, Vec<InterceptedRequest>), ModuleError> {
        self.dry_run_docker_cli(engine, build_command)
    }

    /// Alias for `download_with_tls_option`.
    pub fn download_from(
        &mut self,
        url: &str,
        validate_certs: bool,
    ) -> Result<LargeContent, ModuleError> {
        self.download_with_tls_option(url, validate_certs)
    }

    /// Alias for `gather_facts`.
    pub fn facts(&mut self, subsets: &[Subset], fact_path: &Path) -> Result<Map, ModuleError> {
        self.gather_facts(subsets, fact_path)
    }

    /// Alias for `with_path_info`.
    pub fn describe(&mut self, path: &Path, outcome: Outcome) -> Result<Outcome, ModuleError> {
        self.with_path_info(path, outcome)
    }

    /// Alias for `backup_file_value`.
    pub fn copy_name(&self, backup: &Path) -> Value {
        self.backup_file_value(backup)
    }

    /// Alias for `with_backup_file`.
    pub fn with_copy(&self, outcome: Outcome, backup: Option<PathBuf>) -> Outcome {
        self.with_backup_file(outcome, backup)
    }

    /// Alias for `read_crontab`.
    pub fn crontab(&mut self, table: &Crontab) -> Result<String, ModuleError> {
        self.read_crontab(table)
    }

    /// Alias for `read_lines`.
    pub fn lines(&mut self, path: &Path) -> Result<Lines, ModuleError> {
        self.read_lines(path)
    }

    /// Alias for `create_temporary`.
    pub fn temporary(
        &mut self,
        parent: &Path,
        prefix: &str,
        suffix: &str,
        is_directory: bool,
    ) -> Result<Option<PathBuf>, ModuleError> {
        self.create_temporary(parent, prefix, suffix, is_directory)
    }

    /// Alias for `follow_symlink`.
    pub fn resolve(&mut self, path: &Path) -> Result<PathBuf, ModuleError> {
        self.follow_symlink(path)
    }

    /// Alias for `write_file`.
    pub fn edit(
        &mut self,
        path: &Path,
        content: Content,
        desired: DesiredPath,
        backup: bool,
        validate: Option<&str>,
    ) -> Result<Option<PathBuf>, ModuleError> {
        self.write_file(path, content, desired, backup, validate)
    }

    /// Alias for `append_attributes_message`.
    pub fn with_attributes(&self, message: String) -> String {
        self.append_attributes_message(message)
    }

    /// Alias for `reason_failure_is_uncertain`.
    pub fn may_succeed<T>(
        &mut self,
        work: impl FnOnce(&mut Host) -> Result<T, ModuleError>,
    ) -> Option<String> {
        self.reason_failure_is_uncertain(work)
    }

    /// Alias for `with_traversal_cache`.
    pub fn pass_through<T>(&mut self, work: impl FnOnce(&mut Host) -> T) -> T {
        self.with_traversal_cache(work)
    }

    /// Alias for `first_published_port`.
    pub fn published(&mut self, port_ranges: &[OpenPorts]) -> Result<Option<String>, ModuleError> {
        self.first_published_port(port_ranges)
    }

    /// Alias for `filters_container_traffic`.
    pub fn refuses_for_containers(&mut self) -> Result<bool, ModuleError> {
        self.filters_container_traffic()
    }

    /// Alias for `begin_module_run`.
    pub fn begin(&mut self, live: bool, environment: Vec<(String, String)>) {
        self.begin_module_run(live, environment);
    }

    /// Alias for `clear_overlay`.
    pub fn forget(&mut self) {
        self.clear_overlay();
    }

    /// Alias for `suspend_plan`.
    pub fn set_plan_aside(&mut self) -> Overlay {
        self.suspend_plan()
    }

    /// Alias for `set_timeout`.
    pub fn limit(&mut self, timeout: Duration) {
        self.set_timeout(timeout);
    }

    /// Alias for `sleep`.
    pub fn pause(&mut self, duration: Duration) -> Result<(), ModuleError> {
        self.sleep(duration)
    }

    /// Alias for `account_lookup`.
    pub fn names(&mut self) -> AccountResolver<'_> {
        self.account_lookup()
    }

    /// Alias for `fetch_content`.
    pub fn content(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        self.fetch_content(hash)
    }

    /// Alias for `export_overlay`.
    pub fn take_overlay(&mut self) -> Vec<u8> {
        self.export_overlay()
    }

    /// Alias for `import_overlay`.
    pub fn put_overlay(&mut self, bytes: &[u8]) -> Result<(), ModuleError> {
        self.import_overlay(bytes)
    }

    /// Alias for `clear_search_cache`.
    pub fn forget_searches(&mut self) {
        self.clear_search_cache();
    }

    /// Alias for `cached_search`.
    pub fn search_once(
        &mut self,
        cache_key: String,
        search: impl FnOnce(&mut Host) -> Result<Outcome, ModuleError>,
    ) -> Result<Outcome, ModuleError> {
        self.cached_search(cache_key, search)
    }

    /// Alias for `job_status`.
    pub fn job(&self, directory: &str, id: &str) -> Result<JobStatus, ModuleError> {
        self.job_status(directory, id)
    }

    /// Alias for `remove_job_results`.
    pub fn forget_job(&mut self, directory: &str, id: &str) -> Result<PathBuf, ModuleError> {
        self.remove_job_results(directory, id)
    }

    /// Alias for `record_job_changes`.
    pub fn adopt(&mut self, changes: Vec<Change>) {
        self.record_job_changes(changes);
    }

    /// Alias for `require_complete_dump`.
    pub fn require_whole_dump(
        &mut self,
        file: &Path,
        unpack: Option<&str>,
    ) -> Result<(), ModuleError> {
        self.require_complete_dump(file, unpack)
    }

    /// Alias for `env_var`.
    pub fn variable(&self, name: &str) -> Option<String> {
        self.env_var(name)
    }

    /// Alias for `path_expansion_context`.
    pub fn path_names(&mut self) -> PathExpansionContext {
        self.path_expansion_context()
    }

    /// Alias for `env_var_paths`.
    pub fn paths_of_variable(&self, name: &str) -> Option<Vec<PathBuf>> {
        self.env_var_paths(name)
    }

    /// Alias for `run_external_module`.
    pub fn run_program(
        &mut self,
        program: &ExternalModule<'_>,
        supports_check_mode: bool,
    ) -> Result<Option<Output>, ModuleError> {
        self.run_external_module(program, supports_check_mode)
    }

    /// Alias for `record_planned_module_run`.
    pub fn would_run(&mut self, module: &str) {
        self.record_planned_module_run(module);
    }

    /// Alias for `query_cached`.
    pub fn query_once(&mut self, command: &Command) -> Result<Output, ModuleError> {
        self.query_cached(command)
    }

    /// Alias for `run_and_record`.
    pub fn execute(&mut self, command: &Command) -> Result<Option<Output>, ModuleError> {
        self.run_and_record(command)
    }

    /// Alias for `run_mutating`.
    pub fn perform(&mut self, command: &Command) -> Result<Option<Output>, ModuleError> {
        self.run_mutating(command)
    }

    /// Alias for `sleep_if_live`.
    pub fn rest(&mut self, time: Duration) -> Result<(), ModuleError> {
        self.sleep_if_live(time)
    }

    /// Alias for `is_port_open`.
    pub fn accepts(&mut self, address: &str, port: u16, timeout: Duration) -> bool {
        self.is_port_open(address, port, timeout)
    }

    /// Alias for `resolve_hostname`.
    pub fn addresses_of(&mut self, name: &str) -> Result<Vec<std::net::IpAddr>, ModuleError> {
        self.resolve_hostname(name)
    }

    /// Alias for `finish_module_run`.
    pub fn finish(&mut self) -> Vec<Change> {
        self.finish_module_run()
    }

    /// Alias for `take_declared_resources`.
    pub fn take_declared(&mut self) -> Vec<Resource> {
        self.take_declared_resources()
    }

    /// Alias for `has_changes`.
    pub fn changed(&self) -> bool {
        self.has_changes()
    }

    /// Alias for `declare_resource`.
    pub fn declare(&mut self, kind: &str, name: impl Into<String>, absent: bool) {
        self.declare_resource(kind, name, absent);
    }

    /// Alias for `record_change`.
    pub fn record(&mut self, change: Change) {
        self.record_change(change);
    }

    /// Alias for `into_handover`.
    pub fn into_memory(self) -> HostHandover {
        self.into_handover()
    }

    /// Alias for `restore_handover`.
    pub fn restore(&mut self, handover: HostHandover) -> io::Result<()> {
        self.restore_handover(handover)
    }

    /// Alias for `arm_rollback_timer`.
    pub fn arm(&mut self, guard: &RollbackTimer, changes: &[Change]) -> Result<(), ModuleError> {
        self.arm_rollback_timer(guard, changes)
    }

    /// Alias for `kernel_device_path`.
    pub fn kernel_name(&self, path: &Path) -> PathBuf {
        self.kernel_device_path(path)
    }

    /// Alias for `device_signatures`.
    pub fn signatures(&mut self, device: &str) -> Result<Vec<String>, ModuleError> {
        self.device_signatures(device)
    }

    /// Alias for `is_planned_physical_volume`.
    pub fn is_planned_physical(&mut self, device: &str) -> bool {
        self.is_planned_physical_volume(device)
    }

    /// Alias for `require_overwritable_device`.
    pub fn claim_device(&mut self, device: &str, force: bool) -> Result<Vec<String>, ModuleError> {
        self.require_overwritable_device(device, force)
    }

    /// Alias for `require_device_unused`.
    pub fn require_unused(&mut self, device: &str) -> Result<(), ModuleError> {
        self.require_device_unused(device)
    }

    /// Alias for `set_sysctl`.
    pub fn set_parameter(
        &mut self,
        name: &str,
        before: &str,
        value: &str,
        record: bool,
    ) -> Result<Option<Output>, ModuleError> {
        self.set_sysctl(name, before, value, record)
    }

    /// Alias for `read_setting`.
    pub fn setting(
        &mut self,
        setting: Setting<'_>,
        observe: impl FnOnce(&mut Host) -> Result<Value, ModuleError>,
    ) -> Result<Value, ModuleError> {
        self.read_setting(setting, observe)
    }

    /// Alias for `converge_setting_with`.
    pub fn settle(
        &mut self,
        setting: Setting<'_>,
        wanted: &Value,
        observe: impl Fn(&mut Host) -> Result<Value, ModuleError>,
        work: impl FnOnce(&mut Host, &Value) -> Result<Vec<Output>, ModuleError>,
    ) -> Result<ConvergedSetting, ModuleError> {
        self.converge_setting_with(setting, wanted, observe, work)
    }

    /// Alias for `converge_batch`.
    pub fn converge_together(
        &mut self,
        kind_and_field: (&str, &str),
        steps: &[(String, Value, Value)],
        command: &Command,
        error_context: &str,
    ) -> Result<Option<Output>, ModuleError> {
        self.converge_batch(kind_and_field, steps, command, error_context)
    }

    /// Alias for `record_batch`.
    pub fn record_together(
        &mut self,
        (kind, field): (&str, &str),
        steps: &[(String, Value, Value)],
    ) {
        self.record_batch((kind, field), steps);
    }

    /// Alias for `missing_program_error`.
    pub fn missing_program(&mut self, program: &str, hint: &str) -> ModuleError {
        self.missing_program_error(program, hint)
    }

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
    pub fn question_engine(
        &mut self,
        engine: &Engine,
        call: &DockerRequest,
    ) -> Result<DockerResponse, ModuleError> {
        self.docker_read(engine, call)
    }

    /// Alias for `docker_modify`.
    pub fn tell_engine(
        &mut self,
        engine: &Engine,
        call: &DockerRequest,
    ) -> Result<Option<DockerResponse>, ModuleError> {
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

    /// Sets the redacted version of the text that this module run writes, to be shown in its diff.
    pub fn set_redacted_content(&mut self, text: String) {
        self.set_redacted_text(protocol::model::format1::read_text(&text));
    }

    /// Alias for `set_redacted_content`.
    pub fn show_covered(&mut self, text: String) {
        self.set_redacted_text(protocol::model::format1::read_text(&text));
    }

    /// Alias for `write_generated`.
    pub fn edit_made(
        &mut self,
        path: &Path,
        desired: DesiredPath,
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
        desired: DesiredPath,
        why: &str,
    ) -> Result<(), ModuleError> {
        self.plan_unknown_file(path, desired, why)
    }

    /// Alias for `plan_recursive_change`.
    pub fn foresee_below(&mut self, path: &Path, what: &str) -> Result<(), ModuleError> {
        self.plan_recursive_change(path, what)
    }

    /// Alias for `allows_assumptions`.
    pub fn supposes(&self) -> bool {
        self.allows_assumptions()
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

    /// Alias for `is_job_running_or_finished`.
    pub fn job_goes_on(&self, began: &Map) -> bool {
        self.is_job_running_or_finished(began)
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
        dialogue: &InteractiveSettings,
    ) -> Result<Option<InteractiveResult>, ModuleError> {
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

    /// Alias for `set_planned_signatures`.
    pub fn foresee_signatures(&mut self, device: &str, signatures: &[&str]) {
        self.set_planned_signatures(device, signatures);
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
    /// Alias for `inode_generation`.
    pub fn generation(&mut self, path: &Path, stat: &Stat) -> Option<u32> {
        self.inode_generation(path, stat)
    }

    /// Alias for `attribute_bits`.
    pub fn flags(&self, resolved: &Path, stat: &Stat) -> Option<u32> {
        self.attribute_bits(resolved, stat)
    }

    /// Alias for `resolve_owner_and_group`.
    pub fn accounts(&mut self, desired: &DesiredPath) -> (Option<IdLookup>, Option<IdLookup>) {
        self.resolve_owner_and_group(desired)
    }

    /// Alias for `check_owner_and_group`.
    pub fn look_up_accounts(&mut self, desired: &DesiredPath) -> Result<(), ModuleError> {
        self.check_owner_and_group(desired)
    }

    /// Alias for `mode_without_acl`.
    pub fn plain_mode(&mut self, path: &Path, stat: &Stat) -> Result<u32, ModuleError> {
        self.mode_without_acl(path, stat)
    }

    /// Alias for `write_unrecorded`.
    pub fn place(&mut self, path: &Path, content: &[u8]) -> Result<(), ModuleError> {
        self.write_unrecorded(path, content)
    }

    /// Alias for `is_inaccessible`.
    pub fn is_closed(&self, path: &Path) -> bool {
        self.is_inaccessible(path)
    }

    /// Alias for `resolve_symlinks`.
    pub fn followed(&mut self, path: &Path) -> Result<PathBuf, ModuleError> {
        self.resolve_symlinks(path)
    }

    /// Alias for `read_range`.
    pub fn part(
        &mut self,
        path: &Path,
        offset: u64,
        max_bytes: u64,
    ) -> Result<Vec<u8>, ModuleError> {
        self.read_range(path, offset, max_bytes)
    }

    /// Alias for `entry_names`.
    pub fn names(&mut self, path: &Path) -> Result<Option<Vec<OsString>>, ModuleError> {
        self.entry_names(path)
    }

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
impl RunJournals {
    /// Alias for `records_from_other_agents`.
    pub fn seen_before(&mut self, run: &Run) -> Vec<ExecutedTask> {
        self.records_from_other_agents(run)
    }

    /// Alias for `journalled_result`.
    pub fn finished(&mut self, step: &JournalStep) -> Option<JournalledResult> {
        self.journalled_result(step)
    }

    /// Alias for `delete_completed`.
    pub fn forget(&mut self) {
        self.delete_completed();
    }

    /// Alias for `mark_failure_final`.
    pub fn stand(&mut self, step: &JournalStep) {
        self.mark_failure_final(step);
    }

    /// Alias for `was_interrupted_mid_change`.
    pub fn had_begun(&mut self, step: &JournalStep) -> bool {
        self.was_interrupted_mid_change(step)
    }

    /// Alias for `prepare_start_entry`.
    pub fn beginning(&mut self, step: &JournalStep) -> Option<PendingJournalEntry> {
        self.prepare_start_entry(step)
    }

    /// Alias for `corruption_reason`.
    pub fn damage(&mut self, step: &JournalStep) -> Option<String> {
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
    /// Alias for `update_apt_cache`.
    pub fn fetch_lists(
        &mut self,
        valid_for: u64,
        retries: RetryPolicy,
        options: &AptOptions,
        report_change: bool,
    ) -> Result<bool, ModuleError> {
        self.update_apt_cache(valid_for, retries, options, report_change)
    }

    /// Alias for `ambiguous_architecture_resources`.
    pub fn of_unclear_architecture<'r>(&mut self, resources: &'r [Resource]) -> Vec<&'r Resource> {
        self.ambiguous_architecture_resources(resources)
    }

    /// Alias for `install_build_dependencies`.
    pub fn build_dependencies(
        &mut self,
        names: &[String],
        options: &AptOptions,
    ) -> Result<Option<Output>, ModuleError> {
        self.install_build_dependencies(names, options)
    }

    /// Alias for `fix_broken_packages`.
    pub fn fix_apt(&mut self, options: &AptOptions) -> Result<Option<Output>, ModuleError> {
        self.fix_broken_packages(options)
    }

    /// Alias for `lists_fetched_at`.
    pub fn lists_fetched(&mut self) -> u64 {
        self.lists_fetched_at()
    }

    /// Alias for `converge_with_manager`.
    pub fn converge_with(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
        wanted: PackageState,
    ) -> Result<Option<Output>, ModuleError> {
        self.converge_with_manager(program, names, wanted)
    }

    /// Alias for `upgrade_with_manager`.
    pub fn upgrade_with(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<Option<Output>, ModuleError> {
        self.upgrade_with_manager(program)
    }

    /// Alias for `zypper_dist_upgrade`.
    pub fn follow_repositories(
        &mut self,
        program: &PackageManagerCli,
    ) -> Result<Option<Output>, ModuleError> {
        self.zypper_dist_upgrade(program)
    }

    /// Alias for `update_package_lists`.
    pub fn fetch_lists_with(&mut self, program: &PackageManagerCli) -> Result<(), ModuleError> {
        self.update_package_lists(program)
    }

    /// Alias for `missing_packages`.
    pub fn missing(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
    ) -> Result<Vec<String>, ModuleError> {
        self.missing_packages(program, names)
    }

    /// Alias for `set_install_reason`.
    pub fn keep_as(
        &mut self,
        program: &PackageManagerCli,
        names: &[String],
        reason: &str,
        explicit_packages: impl Fn(&mut Host) -> Result<Vec<String>, ModuleError>,
        args: &[&str],
    ) -> Result<(), ModuleError> {
        self.set_install_reason(program, names, reason, explicit_packages, args)
    }

    /// Alias for `may_need_install`.
    pub fn may_be_new(&mut self, manager: PackageManager, names: &[String]) -> bool {
        self.may_need_install(manager, names)
    }

    /// Alias for `are_resolved_in_batch`.
    pub fn are_resolved_ahead(&self, names: &[String]) -> bool {
        self.are_resolved_in_batch(names)
    }

    /// Alias for `mark_libraries_unavailable`.
    pub fn lose_libraries(&mut self, names: Vec<String>) {
        self.mark_libraries_unavailable(names);
    }
}

#[doc(hidden)]
impl Job {
    /// Alias for `lock_results_file`.
    pub fn hold(&self) -> io::Result<File> {
        self.lock_results_file()
    }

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
    /// Alias for `is_offline`.
    pub fn offline(&mut self) -> Result<bool, ModuleError> {
        self.is_offline()
    }

    /// Alias for `unload_removed_unit`.
    pub fn forget(&mut self, name: &str) -> Result<(), ModuleError> {
        self.unload_removed_unit(name)
    }

    /// Alias for `file_changed_since_start`.
    pub fn newer_than_start(
        &mut self,
        unit: &Unit,
        files: &[PathBuf],
    ) -> Result<Option<PathBuf>, ModuleError> {
        self.file_changed_since_start(unit, files)
    }

    /// Alias for `daemon_reload_if_needed`.
    pub fn reload_manager(&mut self) -> Result<(), ModuleError> {
        self.daemon_reload_if_needed()
    }

    /// Alias for `daemon_reload_for_unit`.
    pub fn reload_manager_for(
        &mut self,
        name: &str,
        desired: &DesiredUnit,
    ) -> Result<(), ModuleError> {
        self.daemon_reload_for_unit(name, desired)
    }

    /// Alias for `query_manager`.
    pub fn ask_manager(&mut self) -> Result<Option<Unit>, ModuleError> {
        self.query_manager()
    }
}

#[doc(hidden)]
impl Mounts<'_> {
    /// Alias for `active_mount_at`.
    pub fn mounted(&mut self, path: &Path) -> Result<Option<ActiveMount>, ModuleError> {
        self.active_mount_at(path)
    }

    /// Alias for `mount_without_fstab`.
    pub fn mount_for_now(&mut self, line: &FstabEntry) -> Result<(), ModuleError> {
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

#[doc(hidden)]
impl<'a> AccountResolver<'a> {
    /// Alias for `require_uid`.
    pub fn owner(&mut self, user: &str) -> Result<u32, ModuleError> {
        self.require_uid(user)
    }

    /// Alias for `require_gid`.
    pub fn owning_group(&mut self, group: &str) -> Result<u32, ModuleError> {
        self.require_gid(group)
    }
}

#[doc(hidden)]
impl DockerResponse {
    /// Alias for `require_success`.
    pub fn require(self, action: &str) -> Result<DockerResponse, ModuleError> {
        self.require_success(action)
    }
}

#[doc(hidden)]
impl Session {
    /// Alias for `from_stream`.
    pub fn over(stream: impl Stream + 'static) -> Session {
        Self::from_stream(stream)
    }
}

#[doc(hidden)]
impl Command {
    /// Alias for `uninterruptible`.
    #[must_use]
    pub fn whole(self) -> Command {
        self.uninterruptible()
    }

    /// Alias for `command_line`.
    pub fn line(&self) -> String {
        self.command_line()
    }
}

#[doc(hidden)]
impl Output {
    /// Alias for `stdout_text`.
    pub fn text(&self) -> String {
        self.stdout_text()
    }

    /// Alias for `stderr_text`.
    pub fn errors(&self) -> String {
        self.stderr_text()
    }

    /// Alias for `require_success`.
    pub fn require(self, error_context: &str) -> Result<Output, ModuleError> {
        self.require_success(error_context)
    }
}

#[doc(hidden)]
impl ChildProcesses {
    /// Alias for `shut_down`.
    pub fn end(&self) -> bool {
        self.shut_down()
    }

    /// Alias for `begin_file_write`.
    pub fn write(&self) -> Result<std::sync::MutexGuard<'_, ()>, ModuleError> {
        self.begin_file_write()
    }

    /// Alias for `is_shutting_down`.
    pub fn are_ended(&self) -> bool {
        self.is_shutting_down()
    }
}

#[doc(hidden)]
impl Subset {
    /// Alias for `from_gather_subset`.
    pub fn chosen(names: &[String]) -> Result<Vec<Subset>, String> {
        Self::from_gather_subset(names)
    }

    /// Alias for `selected_min_parts`.
    pub fn parts(names: &[String]) -> Option<Vec<&str>> {
        Self::selected_min_parts(names)
    }

    /// Alias for `is_fact_in_part`.
    pub fn is_part(fact: &str, part: &str) -> bool {
        Self::is_fact_in_part(fact, part)
    }
}

#[doc(hidden)]
impl FactSelection {
    /// Alias for `subsets`.
    pub fn groups(&self) -> Vec<Subset> {
        self.subsets()
    }

    /// Alias for `includes`.
    pub fn holds(&self, subset: Subset, fact: &str) -> bool {
        self.includes(subset, fact)
    }
}

#[doc(hidden)]
impl ChattrFlags {
    /// Alias for `apply_to_path`.
    pub fn set(self, path: &Path) -> io::Result<()> {
        self.apply_to_path(path)
    }
}

#[doc(hidden)]
impl StagedFiles {
    /// Alias for `readable_path`.
    pub fn place(&self, file: &Path) -> PathBuf {
        self.readable_path(file)
    }

    /// Alias for `restore_real_paths`.
    pub fn unmasked(&self, message: &str) -> String {
        self.restore_real_paths(message)
    }
}

#[doc(hidden)]
impl Lines {
    /// Alias for `from_bytes`.
    pub fn of(bytes: &[u8]) -> Lines {
        Self::from_bytes(bytes)
    }

    /// Alias for `parse`.
    pub fn read(text: &str) -> Lines {
        Self::parse(text)
    }

    /// Alias for `parse_with_lf_endings`.
    pub fn read_strictly(text: &str) -> Lines {
        Self::parse_with_lf_endings(text)
    }

    /// Alias for `to_text`.
    pub fn whole(&self) -> String {
        self.to_text()
    }

    /// Alias for `to_bytes`.
    pub fn bytes(&self) -> Vec<u8> {
        self.to_bytes()
    }
}

#[doc(hidden)]
impl FileKind {
    /// Alias for `as_str`.
    pub fn word(self) -> &'static str {
        self.as_str()
    }
}

#[doc(hidden)]
impl Mode {
    /// Alias for `to_text`.
    pub fn shown(&self) -> String {
        self.to_text()
    }
}

#[doc(hidden)]
impl LargeContent {
    /// Alias for `slice`.
    pub fn part(&self, range: Range<usize>) -> LargeContent {
        self.slice(range)
    }
}

#[doc(hidden)]
impl Unit {
    /// Alias for `is_masked`.
    pub fn masked(&self) -> bool {
        self.is_masked()
    }

    /// Alias for `is_running`.
    pub fn running(&self) -> bool {
        self.is_running()
    }

    /// Alias for `is_stoppable`.
    pub fn stoppable(&self) -> bool {
        self.is_stoppable()
    }

    /// Alias for `has_failed`.
    pub fn failed(&self) -> bool {
        self.has_failed()
    }

    /// Alias for `exec_paths`.
    pub fn programs(&self) -> Vec<&str> {
        self.exec_paths()
    }
}

#[doc(hidden)]
impl TestHost {
    /// Alias for `add_blob`.
    pub fn blob(&mut self, content: &[u8]) -> String {
        self.add_blob(content)
    }

    /// Alias for `install_program`.
    pub fn program(&mut self, name: &str, script: impl AsRef<[u8]>) {
        self.install_program(name, script);
    }
}

#[doc(hidden)]
impl Server {
    /// Alias for `requests`.
    pub fn seen(&self) -> Vec<String> {
        self.requests()
    }
}
