//! The Docker API calls that create, update, start, stop and remove a container.

use super::super::compare::{Shape, Strictness};
use super::super::{api_minor_version, is_image_id, json_at, json_to_value};
use super::inherited::CarriedOver;
use super::networks::NetworkChanges;
use super::options::Setting;
use super::run::{ContainerTask, with_default_tag};
use super::set_at_path;
use super::status::Status;
use host::Host;
use host::clients::docker::{DockerRequest, demultiplex_output, url_encode};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::time::{Duration, Instant};

/// From this API minor version, the MAC address belongs to each network endpoint and can be set
/// when the container is created.
const API_MINOR_ENDPOINT_MAC: u32 = 44;
/// From this API minor version, the MAC address can also be set when connecting a network later.
const API_MINOR_MAC_ON_CONNECT: u32 = 54;

/// The inputs for creating a container.
pub(super) struct CreationInputs<'a> {
    pub(super) desired: &'a [Setting],
    pub(super) carried_over: &'a CarriedOver,
    /// `network_mode`, resolved.
    pub(super) network_mode: Option<&'a str>,
    pub(super) image: Option<&'a Json>,
    /// The previous container, or null if there was none.
    pub(super) old: &'a Json,
}

impl ContainerTask<'_> {
    /// Creates a container named `container_name` and connects its networks, without starting it.
    /// Returns its ID.
    pub(super) fn create(
        &self,
        container_name: &str,
        creation: &CreationInputs<'_>,
        host: &mut Host,
    ) -> Result<String, ModuleError> {
        let args = self.args;
        let mut body = json!({"HostConfig": {}});
        for setting in creation.desired {
            set_at_path(&mut body, setting.path, setting.request_value.clone());
        }
        creation.carried_over.add_mounts_to(&mut body);
        let name = match &args.image {
            Some(name) if is_image_id(name) => {
                creation.image.and_then(|i| i["Id"].as_str()).unwrap_or(name).to_string()
            }
            Some(name) => with_default_tag(name),
            None => json_at(creation.old, "Config.Image")
                .as_str()
                .or(creation.old["Image"].as_str())
                .unwrap_or_default()
                .to_string(),
        };
        body["Image"] = json!(name);
        if args.detach == Some(false) {
            body["AttachStdout"] = json!(true);
            body["AttachStderr"] = json!(true);
            if args.interactive == Some(true) {
                body["AttachStdin"] = json!(true);
                body["StdinOnce"] = json!(true);
            }
        }
        if let Some(mode) = &creation.carried_over.network_mode {
            body["HostConfig"]["NetworkMode"] = json!(mode);
        }
        let mode = creation.network_mode.or(creation.carried_over.network_mode.as_deref());
        let networks = &creation.carried_over.networks;
        let minor_version = api_minor_version(&self.engine, host)?;
        // Older Docker versions accept only one network when creating a container.
        let mut endpoints = serde_json::Map::new();
        endpoints.extend(
            networks
                .iter()
                .find(|n| mode == Some(n.name.as_str()))
                .map(|n| (n.name.clone(), n.endpoint.clone())),
        );
        if (API_MINOR_ENDPOINT_MAC..API_MINOR_MAC_ON_CONNECT).contains(&minor_version)
            && !endpoints.is_empty()
        {
            endpoints.extend(
                networks
                    .iter()
                    .filter(|n| !n.endpoint["MacAddress"].is_null())
                    .map(|n| (n.name.clone(), n.endpoint.clone())),
            );
        }
        if let Some(address) = body
            .get_mut("MacAddress")
            .filter(|_| minor_version >= API_MINOR_ENDPOINT_MAC)
            .map(Json::take)
        {
            let first = mode.filter(|mode| *mode != "default").unwrap_or("bridge");
            let endpoint = endpoints.entry(first).or_insert_with(|| json!({}));
            if endpoint["MacAddress"].is_null() {
                endpoint["MacAddress"] = address;
            }
        }
        if !endpoints.is_empty() {
            body["NetworkingConfig"] = json!({"EndpointsConfig": endpoints});
        }
        let mut path = format!("/containers/create?name={}", url_encode(container_name));
        if let Some(platform) = &args.platform {
            path += &format!("&platform={}", url_encode(platform));
        }
        let response = host
            .docker_modify(&self.engine, &DockerRequest::post(path, &body))?
            .unwrap_or_default();
        let created = response.require_success("Error creating container")?.json();
        for warning in created["Warnings"].as_array().into_iter().flatten().filter_map(Json::as_str)
        {
            host.warn(format!("Docker warning: {warning}"));
        }
        let id = created["Id"].as_str().unwrap_or_default().to_string();
        let inspection =
            host.docker_get(&self.engine, &format!("/containers/{id}/json"))?.unwrap_or_default();
        let strict = args.networks.is_some()
            && self.comparisons.strictness_for("networks", Shape::Set) == Strictness::Strict;
        let mut network_changes = NetworkChanges::compute(networks, &inspection, strict);
        // Networks connected at creation already have their settings, although Docker reports them
        // only once the container runs.
        network_changes.disconnect.retain(|name| !endpoints.contains_key(name));
        network_changes.connect.retain(|network| !endpoints.contains_key(&network.name));
        network_changes.apply(&id, &self.engine, host)?;
        Ok(id)
    }

    /// Applies the differing options to an existing container in place, through Docker's update
    /// endpoint.
    pub(super) fn update(
        &self,
        id: &str,
        differing: &[&Setting],
        container: &Json,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        let mut body = json!({});
        for setting in differing {
            set_at_path(
                &mut body,
                setting.path.trim_start_matches("HostConfig."),
                setting.request_value.clone(),
            );
        }
        if differing.is_empty() {
            return Ok(());
        }
        let old =
            |key: &str| json_at(container, &format!("HostConfig.{key}")).as_i64().unwrap_or(0);
        // If no task set the swap limit, Docker set it to twice the memory limit, and does not
        // adjust it on update.
        let has_default_swap =
            self.args.memory_swap.is_none() && old("MemorySwap") == 2 * old("Memory");
        if let (Some(memory), true) = (body["Memory"].as_i64(), has_default_swap) {
            body["MemorySwap"] = json!(2 * memory);
        }
        let call = DockerRequest::post(format!("/containers/{id}/update"), &body);
        let response = host.docker_modify(&self.engine, &call)?.unwrap_or_default();
        for warning in response.require_success("Error updating container")?.json()["Warnings"]
            .as_array()
            .into_iter()
            .flatten()
        {
            host.warn(format!("Docker warning: {}", warning.as_str().unwrap_or_default()));
        }
        Ok(())
    }

    /// Starts, stops, pauses or unpauses a container to take it from `current_status` to
    /// `target_status`, or only restarts it if `restart`. Returns true if it was started; a restart
    /// does not count.
    pub(super) fn transition(
        &self,
        id: &str,
        current_status: Status,
        target_status: Status,
        restart: bool,
        host: &mut Host,
    ) -> Result<bool, ModuleError> {
        let post_action = |host: &mut Host, action: &str, error_context: &str| {
            let call = DockerRequest::new("POST", format!("/containers/{id}/{action}"));
            host.docker_modify(&self.engine, &call)?
                .map(|a| a.require_success(error_context))
                .transpose()
                .map(|_| ())
        };
        if restart {
            let stop_query =
                self.args.stop_timeout.map_or(String::new(), |seconds| format!("?t={seconds}"));
            let call = DockerRequest {
                read_timeout: self.stop_request_timeout(),
                ..DockerRequest::new("POST", format!("/containers/{id}/restart{stop_query}"))
            };
            host.docker_modify(&self.engine, &call)?
                .map(|a| a.require_success("Error restarting container"))
                .transpose()?;
            return Ok(false);
        }
        if target_status == Status::Stopped && current_status.is_running_or_paused() {
            self.stop(id, current_status, host)?;
        }
        let start = matches!(target_status, Status::Running | Status::Paused)
            && !current_status.is_running_or_paused();
        if start {
            post_action(host, "start", "Error starting container")?;
        }
        match (current_status == Status::Paused, target_status) {
            (false, Status::Paused) => post_action(host, "pause", "Error pausing container")?,
            (true, Status::Running) => post_action(host, "unpause", "Error unpausing container")?,
            _ => {}
        }
        Ok(start)
    }

    /// Waits for a container to exit, and removes it if `cleanup` is set. Returns its exit code and
    /// logs.
    pub(super) fn wait_for_exit(
        &self,
        id: &str,
        host: &mut Host,
    ) -> Result<(i64, String), ModuleError> {
        let call = DockerRequest {
            read_timeout: Some(Duration::ZERO),
            ..DockerRequest::new("POST", format!("/containers/{id}/wait"))
        };
        let wait_result = host
            .docker_modify(&self.engine, &call)?
            .unwrap_or_default()
            .require_success("Error waiting for container")?
            .json();
        let container =
            host.docker_get(&self.engine, &format!("/containers/{id}/json"))?.unwrap_or_default();
        let output = self.read_logs(&container, "", host)?;
        if self.args.cleanup {
            self.remove(&container, host)?;
        }
        Ok((wait_result["StatusCode"].as_i64().unwrap_or(0), output))
    }

    /// Returns a container's logs, stdout before stderr, or a note on why they cannot be read.
    /// `extra_query` is appended to the query string, e.g. `&tail=10`.
    pub(super) fn read_logs(
        &self,
        container: &Json,
        extra_query: &str,
        host: &mut Host,
    ) -> Result<String, ModuleError> {
        let driver = json_at(container, "HostConfig.LogConfig.Type").as_str().unwrap_or_default();
        if self.args.auto_remove == Some(true) {
            return Ok("Cannot retrieve result as auto_remove is enabled".to_string());
        }
        if !["json-file", "journald", "local"].contains(&driver) {
            return Ok(format!("Result logged using `{driver}` driver"));
        }
        let id = container["Id"].as_str().unwrap_or_default();
        let call = DockerRequest::new(
            "GET",
            format!("/containers/{id}/logs?stdout=1&stderr=1{extra_query}"),
        );
        let raw = host
            .docker_read(&self.engine, &call)?
            .require_success("Error reading the container's output")?
            .body;
        let has_tty = json_at(container, "Config.Tty") == &json!(true);
        let (out, err) = if has_tty { (raw, Vec::new()) } else { demultiplex_output(&raw) };
        Ok(String::from_utf8_lossy(&[out, err].concat()).into_owned())
    }

    /// Returns the API timeout for stopping or restarting: the normal timeout plus `stop_timeout`
    /// (10 seconds by default).
    fn stop_request_timeout(&self) -> Option<Duration> {
        // Docker responds only after the container has stopped.
        let stop = u64::try_from(self.args.stop_timeout.unwrap_or(10)).unwrap_or(0);
        Some(self.engine.timeout + Duration::from_secs(stop))
    }

    /// Stops a container, or kills it with `force_kill`; a paused one is unpaused first.
    pub(super) fn stop(
        &self,
        id: &str,
        status: Status,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        if status == Status::Paused {
            // A paused container cannot handle the stop signal.
            host.docker_modify(
                &self.engine,
                &DockerRequest::new("POST", format!("/containers/{id}/unpause")),
            )?;
        }
        let path = if self.args.force_kill {
            let signal = self
                .args
                .kill_signal
                .as_ref()
                .map_or(String::new(), |signal| format!("?signal={}", url_encode(signal)));
            format!("/containers/{id}/kill{signal}")
        } else {
            let time =
                self.args.stop_timeout.map_or(String::new(), |seconds| format!("?t={seconds}"));
            format!("/containers/{id}/stop{time}")
        };
        let call = DockerRequest {
            read_timeout: self.stop_request_timeout(),
            ..DockerRequest::new("POST", path)
        };
        let response = host.docker_modify(&self.engine, &call)?.unwrap_or_default();
        // 409 means that the container has already exited.
        if response.status == 409 {
            Ok(())
        } else {
            response.require_success("Error stopping container").map(|_| ())
        }
    }

    /// Carries out `state: absent`: records the deletion and removes the container and any
    /// leftovers of an interrupted replacement. Does nothing if `container` is null.
    pub(super) fn remove_with_leftovers(
        &self,
        container: &Json,
        host: &mut Host,
    ) -> Result<(), ModuleError> {
        if container.is_null() {
            return Ok(());
        }
        let before = Status::of(container).as_str();
        let change = Change::new(Action::Delete, Kind::Container, self.args.name.as_str()).field(
            "state",
            before,
            Value::Null,
        );
        host.perform_change(change, Value::Null, |host| {
            self.remove(container, host)?;
            self.remove_leftovers(host)
        })
    }

    /// Stops and removes a container, and waits until it is gone.
    pub(super) fn remove(&self, container: &Json, host: &mut Host) -> Result<(), ModuleError> {
        let id = container["Id"].as_str().unwrap_or_default();
        let status = Status::of(container);
        if status.is_running_or_paused() {
            self.stop(id, status, host)?;
        }
        let force = if self.args.force_kill { "&force=1" } else { "" };
        let path = format!("/containers/{id}?v={}{force}", u8::from(!self.args.keep_volumes));
        let mut response = host
            .docker_modify(&self.engine, &DockerRequest::new("DELETE", path.as_str()))?
            .unwrap_or_default();
        let deadline = self.args.removal_wait_timeout.and_then(deadline_after);
        // Docker returns 409 if removal is already in progress (`auto_remove`), and 404 if it has
        // finished.
        loop {
            match response.status {
                404 => return Ok(()),
                409 if response.message().contains("already in progress") => {}
                _ => response = response.require_success("Error removing container")?,
            }
            if host.docker_get(&self.engine, &format!("/containers/{id}/json"))?.is_none() {
                return Ok(());
            }
            if deadline.is_some_and(|deadline| Instant::now() > deadline) {
                return Err(ModuleError::failed(format!(
                    "Timeout while waiting for container '{}' to be removed",
                    self.args.name
                )));
            }
            host.sleep(Duration::from_millis(200))?;
        }
    }

    pub(super) fn wait_until_healthy(&self, host: &mut Host) -> Result<(), ModuleError> {
        let limit = self.args.healthy_wait_timeout;
        let deadline = if limit > 0.0 { deadline_after(limit) } else { None };
        loop {
            let container = self.inspect(host)?;
            let health = json_at(&container, "State.Health");
            match health["Status"].as_str() {
                Some("healthy") => return Ok(()),
                _ if json_at(&container, "State.Running") != &json!(true) => {
                    return Err(Failure::new(format!(
                        "Unexpected state: the container {} is not running",
                        self.args.name
                    ))
                    .into());
                }
                None | Some("none") => {
                    return Err(Failure::new(format!(
                        "the container {} has no health check",
                        self.args.name
                    ))
                    .into());
                }
                Some(status) if deadline.is_some_and(|deadline| Instant::now() > deadline) => {
                    let message = format!(
                        "Timeout of {limit:.0} seconds exceeded while waiting for container '{}': it is {status}",
                        self.args.name
                    );
                    let log = health["Log"]
                        .as_array()
                        .and_then(|log| log.last())
                        .map(|last| last["Output"].clone())
                        .unwrap_or_default();
                    return Err(Failure::new(message)
                        .with("last_check", json_to_value(&log))
                        .into());
                }
                Some(_) => host.sleep(Duration::from_millis(300))?,
            }
        }
    }
}

/// Returns the time `seconds` from now, or `None` if that is too distant to represent.
fn deadline_after(seconds: f64) -> Option<Instant> {
    Instant::now().checked_add(Duration::try_from_secs_f64(seconds.max(0.0)).ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn huge_timeouts_have_no_deadline() {
        assert_eq!([1e19, 1e30, f64::INFINITY].map(deadline_after), [None; 3]);
        assert!(deadline_after(-1.0).unwrap() <= Instant::now());
    }
}
