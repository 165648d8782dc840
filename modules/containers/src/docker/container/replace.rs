//! Replaces an existing container. The old container is kept under another name until the new one
//! is running, and is restored if the new one cannot be created or started.

use super::super::json_at;
use super::inherited::{CarriedOver, endpoint_settings, is_anonymous_volume};
use super::operations::CreationInputs;
use super::references::container_name;
use super::run::ContainerTask;
use super::status::Status;
use super::{State, networks};
use host::Host;
use host::clients::docker::{DockerRequest, url_encode};
use protocol::outcome::{Failure, ModuleError};
use serde_json::{Value as Json, json};
use std::time::{Duration, Instant};

/// How long to watch the replacement of a running container. A container that cannot read its
/// configuration or data exits immediately.
const STARTUP_WATCH_TIME: Duration = Duration::from_secs(2);

/// Returns the temporary name of the old container during a replacement: `NAME.replaced`.
pub(super) fn old_container_name(name: &str) -> String {
    format!("{name}.replaced")
}

/// Returns the temporary name of the new container until it takes over: `NAME.successor`.
fn new_container_name(name: &str) -> String {
    format!("{name}.successor")
}

impl ContainerTask<'_> {
    /// Replaces the old container with a new one, rolling back on failure. Returns the new ID, and
    /// whether it was started.
    pub(super) fn replace(
        &self,
        old: &Json,
        creation: &CreationInputs<'_>,
        target_status: Status,
        host: &mut Host,
    ) -> Result<(String, bool), ModuleError> {
        let new_name = new_container_name(&self.args.name);
        self.remove_leftover(&new_name, host)?;
        // Create the new container first, so that the old one keeps running if creation fails.
        let result = self.create(&new_name, creation, host).and_then(|id| {
            let started = self.switch_to_new(old, &id, target_status, host)?;
            Ok((id, started))
        });
        match result {
            Ok(result) => {
                self.remove_replaced(old, host);
                Ok(result)
            }
            Err(why) => Err(self.roll_back_after_error(old, why, host)),
        }
    }

    /// Stops the old container and gives it a temporary name. Then gives the new container (`id`)
    /// the real name, moves it to `target_status` and checks that it works. Returns true if it was
    /// started.
    fn switch_to_new(
        &self,
        old: &Json,
        id: &str,
        target_status: Status,
        host: &mut Host,
    ) -> Result<bool, ModuleError> {
        let (name, status, old_id) =
            (self.args.name.as_str(), Status::of(old), old["Id"].as_str().unwrap_or_default());
        if status.is_running_or_paused() {
            self.stop(old_id, status, host)?;
        }
        let backup_name = old_container_name(name);
        // An interrupted run may have left a container under either name.
        self.remove_leftover(
            if container_name(old) == backup_name { name } else { &backup_name },
            host,
        )?;
        if container_name(old) != backup_name {
            self.rename(old_id, &backup_name, host)?;
        }
        self.rename(id, name, host)?;
        let started = self.transition(id, Status::Created, target_status, false, host)?;
        if started && status.is_running_or_paused() && self.args.detach != Some(false) {
            self.watch_startup(id, host)?;
        }
        if self.args.state == State::Healthy {
            self.wait_until_healthy(host)?;
        }
        Ok(started)
    }

    /// Renames a container. Succeeds too if it is gone or being removed, as with `auto_remove`.
    fn rename(&self, id: &str, name: &str, host: &mut Host) -> Result<(), ModuleError> {
        let call = DockerRequest::new(
            "POST",
            format!("/containers/{id}/rename?name={}", url_encode(name)),
        );
        let response = host.docker_modify(&self.engine, &call)?.unwrap_or_default();
        let is_being_removed =
            response.status == 404 || response.message().contains("marked for removal");
        if is_being_removed {
            Ok(())
        } else {
            response.require_success(&format!("Error renaming a container to {name}")).map(|_| ())
        }
    }

    /// Restores the old container's name after a run was interrupted before the new one started.
    pub(super) fn restore_old_name(&self, id: &str, host: &mut Host) -> Result<(), ModuleError> {
        self.remove_leftover(&self.args.name, host)?;
        self.rename(id, &self.args.name, host)
    }

    /// Fails if a newly started container exits with an error or enters a restart loop.
    fn watch_startup(&self, id: &str, host: &mut Host) -> Result<(), ModuleError> {
        let deadline = Instant::now() + STARTUP_WATCH_TIME;
        while Instant::now() < deadline {
            let Some(container) =
                host.docker_get(&self.engine, &format!("/containers/{id}/json"))?
            else {
                return Ok(());
            };
            let state = &container["State"];
            let has_restarted =
                state["Restarting"] == true || container["RestartCount"].as_i64().unwrap_or(0) > 0;
            let exit_code = state["ExitCode"].as_i64().unwrap_or(0);
            if has_restarted || state["Running"] != true && exit_code != 0 {
                let logs = self.read_logs(&container, "&tail=10", host).unwrap_or_default();
                let message = format!(
                    "the new container {} exited immediately with status {exit_code}: {}",
                    self.args.name,
                    logs.trim()
                );
                return Err(Failure::new(message).with("status", exit_code).into());
            }
            if state["Running"] != true {
                return Ok(());
            }
            host.sleep(Duration::from_millis(100))?;
        }
        Ok(())
    }

    /// Removes the container with exactly this name, if any, as a leftover of a killed run. Fails
    /// if it is running.
    pub(super) fn remove_leftover(&self, name: &str, host: &mut Host) -> Result<(), ModuleError> {
        let Some(existing) =
            host.docker_get(&self.engine, &format!("/containers/{}/json", url_encode(name)))?
        else {
            return Ok(());
        };
        if container_name(&existing) != name {
            return Ok(());
        }
        if Status::of(&existing).is_running_or_paused() {
            return Err(ModuleError::failed(format!(
                "a container named {name} is running, but that name is needed to replace {}",
                self.args.name
            )));
        }
        self.force_remove(existing["Id"].as_str().unwrap_or_default(), false, host)
    }

    /// Removes any containers that an interrupted replacement left behind.
    pub(super) fn remove_leftovers(&self, host: &mut Host) -> Result<(), ModuleError> {
        let name = self.args.name.as_str();
        [name, &old_container_name(name), &new_container_name(name)]
            .into_iter()
            .try_for_each(|name| self.remove_leftover(name, host))
    }

    /// Force-removes a container, if it exists; `volumes` removes its anonymous volumes too.
    fn force_remove(&self, id: &str, volumes: bool, host: &mut Host) -> Result<(), ModuleError> {
        let call = DockerRequest::new(
            "DELETE",
            format!("/containers/{}?force=1&v={}", url_encode(id), u8::from(volumes)),
        );
        let response = host.docker_modify(&self.engine, &call)?.unwrap_or_default();
        if response.status == 404 {
            Ok(())
        } else {
            response.require_success("Error removing container").map(|_| ())
        }
    }

    /// Removes the old container after a successful replacement. A failure to do so is only a
    /// warning.
    fn remove_replaced(&self, old: &Json, host: &mut Host) {
        let mut stopped = old.clone();
        stopped["State"] = json!({"Status": "exited"});
        if let Err(ModuleError::Failed(why)) = self.remove(&stopped, host) {
            let backup_name = old_container_name(&self.args.name);
            host.warn(format!(
                "cannot remove the old container, which remains as {backup_name}: {}",
                why.message
            ));
        }
    }

    /// Rolls back a failed replacement, and returns `error` with a note on whether the rollback
    /// worked.
    fn roll_back_after_error(
        &self,
        old: &Json,
        error: ModuleError,
        host: &mut Host,
    ) -> ModuleError {
        let ModuleError::Failed(mut failure) = error else { return error };
        let name = &self.args.name;
        match self.roll_back(old, host) {
            Ok(()) => {
                host.discard_last_change();
                failure.message += &format!("; the container {name} was restored");
            }
            Err(rollback_error) => {
                let rollback_error = if let ModuleError::Failed(rollback_error) = rollback_error {
                    rollback_error.message
                } else {
                    String::new()
                };
                failure.message += &format!(
                    "; the old container, now called {}, could not be restored: {rollback_error}",
                    old_container_name(name)
                );
            }
        }
        ModuleError::Failed(failure)
    }

    /// Removes the new container and gives the old one its name and running state back, recreating
    /// it if it is gone.
    fn roll_back(&self, old: &Json, host: &mut Host) -> Result<(), ModuleError> {
        let (name, status) = (self.args.name.as_str(), Status::of(old));
        self.force_remove(&new_container_name(name), true, host)?;
        let id = old["Id"].as_str().unwrap_or_default();
        let inspection = host.docker_get(&self.engine, &format!("/containers/{id}/json"))?;
        if inspection.as_ref().is_none_or(|inspection| container_name(inspection) != name) {
            self.force_remove(name, true, host)?;
        }
        let id = match &inspection {
            None => self.recreate_old(old, host)?,
            Some(inspection) => {
                if container_name(inspection) != name {
                    self.rename(id, name, host)?;
                }
                id.to_string()
            }
        };
        let is_running =
            inspection.is_some_and(|inspection| Status::of(&inspection).is_running_or_paused());
        if status.is_running_or_paused() && !is_running {
            self.transition(&id, Status::Stopped, status, false, host)?;
        }
        Ok(())
    }

    /// Recreates the old container from its inspection data after `auto_remove` deleted it. Returns
    /// the new ID.
    fn recreate_old(&self, old: &Json, host: &mut Host) -> Result<String, ModuleError> {
        let id = old["Id"].as_str().unwrap_or_default();
        let mut body = old["Config"].clone();
        body["Image"] = old["Image"].clone();
        body["HostConfig"] = old["HostConfig"].clone();
        let is_anonymous = |mount: &&Json| {
            mount["Type"] == "volume" && mount["Name"].as_str().is_some_and(is_anonymous_volume)
        };
        let mounts = json_at(old, "Mounts").as_array().into_iter().flatten().filter(is_anonymous);
        let mounts =
            mounts.map(|m| json!({"Type": "volume", "Source": m["Name"], "Target": m["Destination"], "ReadOnly": m["RW"] == false}));
        CarriedOver { mounts: mounts.collect(), ..CarriedOver::default() }.add_mounts_to(&mut body);
        let mode = json_at(old, "HostConfig.NetworkMode").as_str().unwrap_or_default();
        let existing =
            json_at(old, "NetworkSettings.Networks").as_object().cloned().unwrap_or_default();
        let mut networks: Vec<networks::WantedNetwork> = existing
            .iter()
            .map(|(name, endpoint)| networks::WantedNetwork {
                name: name.clone(),
                endpoint: endpoint_settings(endpoint, id),
            })
            .collect();
        if let Some(first) = networks.iter().position(|network| network.name == mode) {
            let first = networks.remove(first);
            body["NetworkingConfig"] = json!({"EndpointsConfig": {first.name: first.endpoint}});
        }
        networks.retain(|network| !(network.name == "bridge" && matches!(mode, "default" | "")));
        let call = DockerRequest::post(
            format!("/containers/create?name={}", url_encode(&self.args.name)),
            &body,
        );
        let created = host
            .docker_modify(&self.engine, &call)?
            .unwrap_or_default()
            .require_success("Error creating container")?
            .json();
        let id = created["Id"].as_str().unwrap_or_default().to_string();
        networks::NetworkChanges { connect: networks, ..networks::NetworkChanges::default() }
            .apply(&id, &self.engine, host)?;
        Ok(id)
    }
}
