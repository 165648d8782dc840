//! Settings that a recreated container inherits from the old one although the task does not set
//! them: volumes, networks and addresses.

use super::super::compare::{Shape, Strictness};
use super::super::{json_at, suboption, to_docker_string};
use super::Args;
use super::comparisons::Comparisons;
use super::networks::WantedNetwork;
use super::references::{self, ContainerLookup};
use host::Host;
use host::clients::docker::{Engine, url_encode};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use serde_json::{Value as Json, json};

/// The settings carried over from the old container.
#[derive(Debug, Default)]
pub(super) struct CarriedOver {
    /// Mounts, in the format of the Docker API.
    pub(super) mounts: Vec<Json>,
    /// Mounts that are not carried over, as `SOURCE:TARGET`. Their data is not deleted.
    pub(super) dropped_mounts: Vec<String>,
    /// All networks of the new container, with the old container's endpoint settings.
    pub(super) networks: Vec<WantedNetwork>,
    /// The network to create the container in, if the task names none.
    pub(super) network_mode: Option<String>,
}

impl CarriedOver {
    /// Works out which mounts and networks a recreated container takes over from `old`. If `old` is
    /// null, it has only the `wanted` networks.
    pub(super) fn of(
        args: &Args,
        old: &Json,
        wanted: &[WantedNetwork],
        mode: Option<&str>,
        comparisons: &Comparisons,
        engine: &Engine,
        host: &mut Host,
    ) -> Result<CarriedOver, ModuleError> {
        let mut carried_over = CarriedOver { networks: wanted.to_vec(), ..CarriedOver::default() };
        if old.is_null() {
            return Ok(carried_over);
        }
        let task_targets = task_mount_targets(args, engine, host)?;
        carried_over.carry_over_mounts(args, old, &task_targets, comparisons);
        carried_over.carry_over_networks(
            old,
            mode,
            comparisons.strictness_for("networks", Shape::Set) == Strictness::Strict,
        );
        for network in carried_over.networks.split_off(wanted.len()) {
            let name = network.name.as_str();
            let exists = match host.planned_state("network", name) {
                Some(planned_state) => !matches!(planned_state, Value::Null),
                None => {
                    host.docker_get(engine, &format!("/networks/{}", url_encode(name)))?.is_some()
                }
            };
            // Skip networks that no longer exist.
            if exists {
                carried_over.networks.push(network);
            } else {
                carried_over.network_mode.take_if(|mode| mode == name);
            }
        }
        Ok(carried_over)
    }

    /// Sorts the old container's mounts at paths not in `task_targets` into those carried over and
    /// those left behind. Anonymous volumes and mounts at the image's volume paths are carried over
    /// by default, as Compose does.
    fn carry_over_mounts(
        &mut self,
        args: &Args,
        old: &Json,
        task_targets: &[String],
        comparisons: &Comparisons,
    ) {
        let strict = |option: &str, given: bool| {
            given && comparisons.strictness_for(option, Shape::Set) == Strictness::Strict
        };
        let is_strict =
            strict("volumes", args.volumes.is_some()) || strict("mounts", args.mounts.is_some());
        for mount in json_at(old, "Mounts").as_array().into_iter().flatten() {
            let is_volume = mount["Type"] == "volume";
            let source =
                mount[if is_volume { "Name" } else { "Source" }].as_str().unwrap_or_default();
            let Some(destination) = mount["Destination"]
                .as_str()
                .filter(|destination| !task_targets.iter().any(|other| other == destination))
            else {
                continue;
            };
            if source.is_empty() || !is_volume && mount["Type"] != "bind" {
                continue;
            }
            let is_anonymous = is_volume && is_anonymous_volume(source);
            let is_image_volume = json_at(old, "Config.Volumes").get(destination).is_some();
            if if is_anonymous { args.keep_volumes } else { is_image_volume && !is_strict } {
                let read_only = mount["RW"] == false;
                self.mounts.push(json!({"Type": mount["Type"], "Source": source, "Target": destination, "ReadOnly": read_only}));
            } else {
                self.dropped_mounts.push(format!("{source}:{destination}"));
            }
        }
    }

    /// Carries over the old container's networks, aliases and static addresses, which other
    /// containers use to reach it, unless `strict`. The task's settings win.
    fn carry_over_networks(&mut self, old: &Json, mode: Option<&str>, strict: bool) {
        let Some(existing) =
            json_at(old, "NetworkSettings.Networks").as_object().filter(|_| !strict)
        else {
            return;
        };
        let id = old["Id"].as_str().unwrap_or_default();
        for network in &mut self.networks {
            if let Some(endpoint) = existing.get(&network.name) {
                let task_settings = network.endpoint.as_object().cloned().unwrap_or_default();
                let mut merged = endpoint_settings(endpoint, id);
                if let Some(merged) = merged.as_object_mut() {
                    merged.extend(task_settings);
                }
                network.endpoint = merged;
            }
        }
        let has_own_network_stack =
            |mode: &str| !matches!(mode, "host" | "none") && !mode.starts_with("container:");
        if mode.is_some_and(|mode| !has_own_network_stack(mode)) {
            return;
        }
        let primary = json_at(old, "HostConfig.NetworkMode")
            .as_str()
            .filter(|mode| has_own_network_stack(mode))
            .unwrap_or_default();
        let is_primary = |name: &str| {
            name == primary
                || existing[name]["NetworkID"] == primary
                || name == "bridge" && matches!(primary, "default" | "")
        };
        let unlisted_networks: Vec<_> = existing
            .iter()
            .filter(|(name, _)| !self.networks.iter().any(|known| known.name == **name))
            .collect();
        for (name, endpoint) in unlisted_networks {
            match (is_primary(name), mode) {
                // Skip the primary network if the task replaces it or it is the default bridge.
                (true, Some(_)) => continue,
                (true, None) if name == "bridge" => continue,
                (true, None) => self.network_mode = Some(name.clone()),
                (false, _) => {}
            }
            self.networks.push(WantedNetwork {
                name: name.clone(),
                endpoint: endpoint_settings(endpoint, id),
            });
        }
    }

    /// Adds the carried-over mounts to the body of a request to create a container.
    pub(super) fn add_mounts_to(&self, body: &mut Json) {
        let mounts = &mut body["HostConfig"]["Mounts"];
        let mut all = mounts.as_array().cloned().unwrap_or_default();
        for mount in &self.mounts {
            match all.iter_mut().find(|other| other["Target"] == mount["Target"]) {
                // The task asks for a volume at this path without naming one.
                Some(other) => other["Source"] = mount["Source"].clone(),
                None => all.push(mount.clone()),
            }
        }
        if !all.is_empty() {
            *mounts = Json::Array(all);
        }
    }
}

/// Returns true if the name is that of an anonymous volume: 64 hex digits.
pub(super) fn is_anonymous_volume(volume: &str) -> bool {
    volume.len() == 64 && volume.bytes().all(|b| b.is_ascii_hexdigit())
}

/// Returns the container paths at which the task mounts something through `volumes`, `tmpfs`,
/// `mounts` or `volumes_from`.
fn task_mount_targets(
    args: &Args,
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<String>, ModuleError> {
    let volumes = args.volumes.iter().flatten().filter_map(|volume| volume.split(':').nth(1));
    let tmpfs =
        args.tmpfs.iter().flatten().map(|tmpfs| tmpfs.split(':').next().unwrap_or_default());
    let mut targets: Vec<String> =
        volumes.chain(tmpfs).map(|target| without_trailing_slash(target).to_string()).collect();
    for mount in args.mounts.iter().flatten() {
        let has_explicit_source = suboption(mount, "source").is_some()
            || suboption(mount, "type").is_some_and(|kind| to_docker_string(kind) != "volume");
        targets.extend(
            suboption(mount, "target")
                .filter(|_| has_explicit_source)
                .map(|target| without_trailing_slash(&to_docker_string(target)).to_string()),
        );
    }
    for other in args.volumes_from.iter().flatten() {
        if let ContainerLookup::Exists(other) | ContainerLookup::Planned(other) =
            references::find_container(other.split(':').next().unwrap_or_default(), engine, host)?
        {
            let mounts = json_at(&other, "Mounts").as_array().cloned().unwrap_or_default();
            targets.extend(
                mounts.iter().filter_map(|mount| mount["Destination"].as_str().map(str::to_string)),
            );
        }
    }
    Ok(targets)
}

/// Strips trailing slashes from a path other than `/`.
fn without_trailing_slash(path: &str) -> &str {
    if path.len() > 1 { path.trim_end_matches('/') } else { path }
}

/// Returns the user-set part of a network endpoint (static addresses, links, driver options,
/// aliases), without what Docker assigned to the container `id`.
pub(crate) fn endpoint_settings(endpoint: &Json, id: &str) -> Json {
    let mut out = json!({});
    for key in ["IPAMConfig", "Links", "DriverOpts"] {
        if !endpoint[key].is_null() {
            out[key] = endpoint[key].clone();
        }
    }
    // Docker adds the container's short ID as an alias.
    let is_short_id_alias = |alias: &str| alias.len() == 12 && id.starts_with(alias);
    let aliases: Vec<&str> = endpoint["Aliases"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Json::as_str)
        .filter(|alias| !is_short_id_alias(alias))
        .collect();
    if !aliases.is_empty() {
        out["Aliases"] = json!(aliases);
    }
    out
}
