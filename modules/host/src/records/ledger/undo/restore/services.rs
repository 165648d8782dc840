//! Restores the state of services, and restarts those that the runs have restarted.

use super::{RestoreResult, Restorer, bool_field};
use crate::Command;
use crate::records::ledger::undo::history::ResourceHistory;
use crate::records::ledger::undo::resource::{Resource, ServiceManager};
use crate::records::ledger::undo::rollout::ServiceId;
use crate::services::init_scripts::{DesiredService, InitSystem};
use crate::services::systemd::readiness::Readiness;
use crate::services::systemd::{DesiredUnit, RunState, Scope};
use indexmap::IndexSet;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;

fn scope_of(manager: ServiceManager) -> Option<Scope> {
    match manager {
        ServiceManager::System => Some(Scope::System),
        ServiceManager::User => Some(Scope::User),
        ServiceManager::InitScripts => None,
    }
}

impl Restorer<'_> {
    fn converge_service(
        &mut self,
        manager: ServiceManager,
        name: &str,
        desired: &DesiredUnit,
    ) -> Result<(), ModuleError> {
        match scope_of(manager) {
            Some(scope) => self.host.units(scope).converge(name, desired).map(drop),
            None => {
                let init = InitSystem::detect();
                let runlevels = (init == InitSystem::Openrc).then(|| "default".to_owned());
                self.host.converge_service(&DesiredService {
                    init,
                    name: name.to_owned(),
                    run: desired.run,
                    enabled: desired.enabled,
                    runlevels: runlevels.into_iter().collect(),
                    pattern: None,
                    arguments: Vec::new(),
                    pause: None,
                })
            }
        }
    }

    /// Returns true if the runs have only started a unit that was meant to run: it was installed and
    /// enabled before them.
    fn was_repaired(&mut self, resource: &Resource) -> Result<bool, ModuleError> {
        let history = self.history;
        let flags = history
            .resources
            .get(resource)
            .map(ResourceHistory::flags_to_restore)
            .unwrap_or_default();
        let unit =
            resource.as_service().and_then(|(manager, name)| Some((scope_of(manager)?, name)));
        let is_only_started =
            bool_field(&flags, "running") == Some(false) && !flags.contains_key("enabled");
        let Some((scope, name)) = unit.filter(|_| is_only_started) else { return Ok(false) };
        let mut created =
            history.resources.iter().filter(|(_, changes)| changes.original_state().is_none());
        let may_be_new = created.any(|(created, _)| {
            created.kind() == Some(Kind::Package)
                || created.id.path().is_some_and(|path| path.ends_with(name))
        });
        Ok(!may_be_new && self.host.units(scope).observe(name)?.enabled() == Some(true))
    }

    /// Stops or disables a service that the reverted runs started or enabled.
    pub(super) fn stop_service(
        &mut self,
        resource: &Resource,
        history: &ResourceHistory,
    ) -> RestoreResult {
        let Some((manager, name)) = resource.as_service() else { return Ok(()) };
        if self.was_repaired(resource)? {
            return Err(
                "it keeps running, because it is enabled, and the apply had only repaired it"
                    .into(),
            );
        }
        let wanted = history.flags_to_restore();
        let desired = DesiredUnit {
            run: (bool_field(&wanted, "running") == Some(false)).then_some(RunState::Stopped),
            enabled: bool_field(&wanted, "enabled").filter(|enabled| !enabled),
            ..DesiredUnit::default()
        };
        if desired.run.is_none() && desired.enabled.is_none() {
            return Ok(());
        }
        if let Some(scope) = scope_of(manager) {
            let unit = self.host.units(scope).observe(name)?;
            if !unit.exists() && !unit.is_stoppable() {
                return Ok(());
            }
        }
        Ok(self.converge_service(manager, name, &desired)?)
    }

    /// Starts and enables services as they were before the reverted runs. If `restarts` is true,
    /// also reloads systemd and repeats those runs' restarts, so that the restored configuration
    /// takes effect.
    pub(super) fn start_services(&mut self, restarts: bool) -> Result<(), ModuleError> {
        let history = self.history;
        if restarts {
            let result = self.reload_systemd();
            self.report_result("systemd unit files", result)?;
        }
        for (resource, service_history) in &history.resources {
            let result = self.start_service(resource, service_history);
            self.report_result(&resource.label(), result)?;
            let needs_restart = restarts && self.was_repaired(resource)?;
            if needs_restart {
                let result = self.restart_service(resource, false);
                self.report_result(&resource.label(), result)?;
            }
            if needs_restart
                || bool_field(&service_history.flags_to_restore(), "running") == Some(true)
            {
                self.wait_until_ready(resource)?;
            }
        }
        for (resource, is_reload) in history.restarts.iter().filter(|_| restarts) {
            // A service that is started or stopped by this undo needs no restart.
            let service_history = history.resources.get(resource);
            if service_history.is_none_or(|service_history| {
                !service_history.flags_to_restore().contains_key("running")
            }) {
                let result = self.restart_service(resource, *is_reload);
                let has_restarted = result.is_ok();
                self.report_result(&resource.label(), result)?;
                if has_restarted {
                    self.wait_until_ready(resource)?;
                }
            }
        }
        Ok(())
    }

    /// Fails unless a unit passes the readiness check that its task has declared, if any.
    fn wait_until_ready(&mut self, resource: &Resource) -> Result<(), ModuleError> {
        let unit =
            resource.as_service().and_then(|(manager, name)| Some((scope_of(manager)?, name)));
        let Some((scope, name)) = unit.filter(|_| self.host.is_live()) else { return Ok(()) };
        let unit = self.host.units(scope).observe(name)?;
        let check = Readiness::noted(self.host, scope, name, &unit);
        check.map_or(Ok(()), |check| check.wait(self.host, scope, name))
    }

    /// Finds the running services that the undo restarts, and the services that are down. `others`
    /// are those that it restarts on other hosts.
    pub(super) fn check_services(&mut self, others: &[ServiceId]) -> Result<(), ModuleError> {
        let history = self.history;
        let restarted = history.restarts.iter().filter(|(_, is_reload)| !**is_reload);
        let own: IndexSet<&Resource> = restarted.map(|(resource, _)| resource).collect();
        let others = others.iter().map(|service| &service.0).filter(|other| !own.contains(other));
        for resource in own.iter().copied().chain(others) {
            let Some((manager, name)) = resource.as_service() else { continue };
            let is_own = own.contains(resource);
            let wanted = history.resources.get(resource).map(ResourceHistory::flags_to_restore);
            let should_run = wanted.and_then(|wanted| bool_field(&wanted, "running"));
            let is_down = match scope_of(manager) {
                // Only the system's own manager is certain to answer on another host.
                Some(scope) if is_own || scope == Scope::System && self.host.runs_systemd() => {
                    let unit = self.host.units(scope).observe(name)?;
                    let is_in_use = unit.has_failed()
                        || unit.is_running()
                        || unit.enabled() == Some(true)
                        || should_run.unwrap_or(is_own);

                    unit.exists()
                        && is_in_use
                        && (!unit.is_running()
                            || unit.is_awaiting_restart()
                            || Readiness::noted(self.host, scope, name, &unit)
                                .is_some_and(|check| check.check(self.host, &unit).is_err()))
                }
                _ => false,
            };
            if is_down {
                self.answer.services.down.push(ServiceId(resource.clone()));
            } else if is_own && should_run.is_none() {
                self.answer.services.to_restart.push(ServiceId(resource.clone()));
            }
        }
        Ok(())
    }

    /// Makes systemd read the restored unit files. Plans do not list this.
    fn reload_systemd(&mut self) -> RestoreResult {
        let history = self.history;
        for (directory, scope) in [("systemd/system", Scope::System), ("systemd/user", Scope::User)]
        {
            let is_unit_file = |resource: &Resource| {
                let path = resource.id.path();
                path.is_some_and(|path| path.ancestors().any(|parent| parent.ends_with(directory)))
            };
            let is_own_manager = rustix::process::geteuid().is_root() == (scope == Scope::System);
            if is_own_manager
                && self.host.runs_systemd()
                && history.resources.keys().any(is_unit_file)
            {
                let result =
                    self.host.without_review(|host| host.units(scope).daemon_reload_if_needed());
                // A user's manager runs only while that user is logged in.
                if scope == Scope::System {
                    result?;
                }
            }
        }
        Ok(())
    }

    fn start_service(&mut self, resource: &Resource, history: &ResourceHistory) -> RestoreResult {
        let Some((manager, name)) = resource.as_service() else { return Ok(()) };
        let wanted = history.flags_to_restore();
        let desired = DesiredUnit {
            run: (bool_field(&wanted, "running") == Some(true)).then_some(RunState::Started),
            enabled: bool_field(&wanted, "enabled").filter(|enabled| *enabled),
            masked: bool_field(&wanted, "masked"),
            ..DesiredUnit::default()
        };
        if desired.run.is_some() || desired.enabled.is_some() || desired.masked.is_some() {
            self.converge_service(manager, name, &desired)?;
        }
        Ok(())
    }

    fn restart_service(&mut self, resource: &Resource, is_reload: bool) -> RestoreResult {
        let Some((manager, name)) = resource.as_service() else { return Ok(()) };
        if let Some(scope) = scope_of(manager) {
            let unit = self.host.units(scope).observe(name)?;
            if !unit.exists() {
                return Ok(());
            }
            // A failed service was probably broken by the run, but a stopped one was stopped on
            // purpose.
            if !unit.is_running() && !unit.has_failed() {
                return Err("it is not running, so it is not restarted".into());
            }
            if unit.has_failed() && scope == Scope::System {
                let change = Change::new(Action::Update, Kind::Unit, name);
                self.host.record_change(change.field("state", "failed", "started"));
                // Without the reset, its start limit may still apply.
                let commands = ["reset-failed", "start"]
                    .map(|verb| Command::new(["systemctl", verb, "--", name]));
                return Ok(self.host.run_unrecorded(&commands)?);
            }
            if unit.is_auto_restarted() && !is_reload {
                return Ok(self.host.units(scope).restart_afresh(name, &mut unit.clone())?);
            }
        }
        let run = Some(if is_reload { RunState::Reloaded } else { RunState::Restarted });
        Ok(self.converge_service(manager, name, &DesiredUnit { run, ..DesiredUnit::default() })?)
    }
}
