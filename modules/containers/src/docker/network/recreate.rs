//! Recreates a network. Names are unique, so the old network must be deleted first. If the new one
//! cannot be created, the old one is restored with all its containers.

use super::super::container::inherited::endpoint_settings;
use super::super::{json_at, to_string_map};
use super::Args;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::outcome::ModuleError;
use serde_json::{Value as Json, json};
use std::net::IpAddr;

/// A running or stopped container that is connected to a network.
pub(super) struct Member {
    pub(super) id: String,
    pub(super) name: String,
    /// The container's user-set endpoint settings, such as aliases and static addresses.
    endpoint: Json,
}

const ADDRESS_FIELDS: [&str; 2] = ["IPv4Address", "IPv6Address"];

impl Member {
    /// Returns the container's static addresses outside all subnets of the new network `body`, each
    /// as `NAME ADDRESS`.
    pub(super) fn addresses_outside_subnets(&self, body: &Json) -> Vec<String> {
        let static_addresses = ADDRESS_FIELDS
            .iter()
            .filter_map(|key| self.endpoint["IPAMConfig"][key].as_str())
            .filter(|ip| !ip.is_empty());
        static_addresses
            .filter(|ip| !has_subnet_for(body, ip))
            .map(|ip| format!("{} {ip}", self.name))
            .collect()
    }

    /// Returns the container's endpoint settings without static addresses outside the subnets of
    /// the new network `body`.
    pub(super) fn endpoint_for(&self, body: &Json) -> Json {
        let mut endpoint = self.endpoint.clone();
        if let Some(addresses) = endpoint["IPAMConfig"].as_object_mut() {
            addresses.retain(|_, ip| ip.as_str().is_none_or(|ip| has_subnet_for(body, ip)));
        }
        endpoint
    }
}

/// Returns true if the address lies in one of the network's configured subnets.
fn has_subnet_for(body: &Json, address: &str) -> bool {
    let blocks = json_at(body, "IPAM.Config").as_array().into_iter().flatten();
    blocks.filter_map(|block| block["Subnet"].as_str()).any(|subnet| is_within(address, subnet))
}

fn is_within(address: &str, subnet: &str) -> bool {
    let Some((base, bits)) = subnet.split_once('/') else { return false };
    let Ok(bits) = bits.parse::<u32>() else { return false };
    match (address.parse(), base.parse()) {
        (Ok(IpAddr::V4(ip)), Ok(IpAddr::V4(network))) => {
            (ip.to_bits() ^ network.to_bits()).leading_zeros() >= bits.min(32)
        }
        (Ok(IpAddr::V6(ip)), Ok(IpAddr::V6(network))) => {
            (ip.to_bits() ^ network.to_bits()).leading_zeros() >= bits.min(128)
        }
        _ => false,
    }
}

/// Returns all containers connected to a network.
pub(super) fn list_members(
    network: &Json,
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<Member>, ModuleError> {
    let Some(network_id) = network["Id"].as_str() else { return Ok(Vec::new()) };
    // A container that was connected while stopped records only the network's name, not its ID.
    let filter = url_encode(&json!({"network": [network_id, network["Name"]]}).to_string());
    let list = host
        .docker_get(engine, &format!("/containers/json?all=1&filters={filter}"))?
        .unwrap_or_default();
    let mut members = Vec::new();
    for id in list.as_array().into_iter().flatten().filter_map(|entry| entry["Id"].as_str()) {
        let Some(container) = host.docker_get(engine, &format!("/containers/{id}/json"))? else {
            continue;
        };
        let networks = json_at(&container, "NetworkSettings.Networks")
            .as_object()
            .cloned()
            .unwrap_or_default();
        let network_name = network["Name"].as_str().unwrap_or_default();
        let endpoint = networks
            .iter()
            .find(|(name, endpoint)| *name == network_name || endpoint["NetworkID"] == network_id);
        let name =
            container["Name"].as_str().unwrap_or_default().trim_start_matches('/').to_string();
        members.push(Member {
            id: id.to_string(),
            name,
            endpoint: endpoint.map_or_else(|| json!({}), |(_, e)| endpoint_settings(e, id)),
        });
    }
    Ok(members)
}

/// Copies the old network's settings that the task omits into `body`, in particular its subnets.
/// Does nothing if the driver changes, or with `config_from` or `config_only`.
pub(super) fn copy_omitted_settings(args: &Args, body: &mut Json, old: &Json) {
    if args.config_from.is_some()
        || args.config_only == Some(true)
        || old["Driver"] != body["Driver"]
    {
        return;
    }
    for key in ["EnableIPv4", "EnableIPv6", "Internal", "Attachable"] {
        if body[key].is_null() && old[key].is_boolean() && old[key] != (key == "EnableIPv4") {
            body[key] = old[key].clone();
        }
    }
    if args.ipam_config.is_none()
        && args.ipam_driver.is_none()
        && json_at(old, "ConfigFrom.Network").as_str().is_none_or(str::is_empty)
    {
        let is_wanted = |block: &&Json| {
            body["EnableIPv6"] != false
                || !block["Subnet"].as_str().unwrap_or_default().contains(':')
        };
        let blocks: Vec<Json> = json_at(old, "IPAM.Config")
            .as_array()
            .into_iter()
            .flatten()
            .filter(is_wanted)
            .cloned()
            .collect();
        if !blocks.is_empty() {
            super::super::container::set_at_path(body, "IPAM.Config", json!(blocks));
        }
    }
    for (key, given) in [("Options", &args.driver_options), ("Labels", &args.labels)] {
        let mut all = old[key].as_object().cloned().unwrap_or_default();
        all.extend(to_string_map(given).as_object().cloned().unwrap_or_default());
        body[key] = Json::Object(all);
    }
}

/// Creates a network.
pub(super) fn create_network(
    body: &Json,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let response = host.docker_modify(engine, &DockerRequest::post("/networks/create", body))?;
    let name = body["Name"].as_str().unwrap_or_default();
    let created = response
        .map(|a| a.require_success(&format!("cannot create the network {name}")))
        .transpose()?;
    if let Some(warning) = created
        .and_then(|a| a.json()["Warning"].as_str().map(str::to_string))
        .filter(|w| !w.is_empty())
    {
        host.warn(format!("Docker warning: {warning}"));
    }
    Ok(())
}

/// Connects a container to a network.
pub(super) fn connect(
    network: &str,
    container_ref: &str,
    endpoint: &Json,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let call = DockerRequest::post(
        format!("/networks/{}/connect", url_encode(network)),
        &json!({"Container": container_ref, "EndpointConfig": endpoint}),
    );
    host.docker_modify(engine, &call)?
        .map(|a| a.require_success(&format!("{container_ref} cannot join the network")))
        .transpose()
        .map(|_| ())
}

/// Disconnects a container from a network.
pub(super) fn disconnect(
    network: &str,
    container_ref: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let call = DockerRequest::post(
        format!("/networks/{}/disconnect", url_encode(network)),
        &json!({"Container": container_ref, "Force": true}),
    );
    host.docker_modify(engine, &call)?
        .map(|a| a.require_success(&format!("{container_ref} cannot leave the network")))
        .transpose()
        .map(|_| ())
}

/// Disconnects the members from a network and deletes it.
fn remove(
    network: &str,
    members: &[Member],
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    members.iter().try_for_each(|member| disconnect(network, &member.id, engine, host))?;
    let response = host.docker_modify(
        engine,
        &DockerRequest::new("DELETE", format!("/networks/{}", url_encode(network))),
    )?;
    response
        .map(|a| a.require_success(&format!("cannot remove the network {network}")))
        .transpose()
        .map(|_| ())
}

/// Recreates a network from `body` and connects the `joining` containers. On failure, restores the
/// old network with its `members`.
pub(super) fn replace(
    old: &Json,
    members: &[Member],
    body: &Json,
    joining: &[(&str, Json)],
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let name = body["Name"].as_str().unwrap_or_default();
    let result = remove(name, members, engine, host)
        .and_then(|()| create_network(body, engine, host))
        .and_then(|()| {
            joining.iter().try_for_each(|(container_ref, endpoint)| {
                connect(name, container_ref, endpoint, engine, host)
            })
        });
    let Err(ModuleError::Failed(mut failure)) = result else { return result };
    match restore(old, members, engine, host) {
        Ok(()) => {
            host.discard_last_change();
            failure.message += &format!("; the network {name} was restored");
        }
        Err(ModuleError::Failed(restore_error)) => {
            failure.message +=
                &format!("; the old network could not be restored: {}", restore_error.message)
        }
        Err(restore_error) => return Err(restore_error),
    }
    Err(ModuleError::Failed(failure))
}

/// Recreates the old network if it was deleted, and reconnects its former members.
fn restore(
    old: &Json,
    members: &[Member],
    engine: &Engine,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let name = old["Name"].as_str().unwrap_or_default();
    let current_network =
        host.docker_get(engine, &format!("/networks/{}", url_encode(name)))?.unwrap_or_default();
    if current_network["Id"] != old["Id"] {
        if !current_network.is_null() {
            remove(name, &self::list_members(&current_network, engine, host)?, engine, host)?;
        }
        let mut body = json!({"CheckDuplicate": true});
        let has_config_from =
            json_at(old, "ConfigFrom.Network").as_str().is_some_and(|from| !from.is_empty());
        let keys = [
            "Name",
            "Driver",
            "Scope",
            "EnableIPv4",
            "EnableIPv6",
            "Internal",
            "Attachable",
            "Ingress",
            "ConfigOnly",
            "Labels",
        ];
        let extra_keys: &[&str] =
            if has_config_from { &["ConfigFrom"] } else { &["IPAM", "Options"] };
        for key in keys.iter().chain(extra_keys).filter(|key| !old[**key].is_null()) {
            body[*key] = old[*key].clone();
        }
        create_network(&body, engine, host)?;
    }
    let current_members = self::list_members(
        &host.docker_get(engine, &format!("/networks/{}", url_encode(name)))?.unwrap_or_default(),
        engine,
        host,
    )?;
    let missing =
        members.iter().filter(|member| !current_members.iter().any(|other| other.id == member.id));
    missing
        .into_iter()
        .try_for_each(|member| connect(name, &member.id, &member.endpoint, engine, host))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_in_ranges() {
        for (address, subnet, within) in [
            ("10.0.0.9", "10.0.0.0/24", true),
            ("10.0.1.9", "10.0.0.0/24", false),
            ("10.0.1.9", "0.0.0.0/0", true),
            ("fd00::9", "fd00::/64", true),
            ("fd00::9", "10.0.0.0/24", false),
        ] {
            assert_eq!(is_within(address, subnet), within, "{address} {subnet}");
        }
    }

    #[test]
    fn member_settings_are_preserved() {
        let body = |subnet: &str| json!({"IPAM": {"Config": [{"Subnet": subnet}]}});
        let endpoint = json!({"IPAMConfig": {"IPv4Address": "10.0.0.9"}, "Aliases": ["db"]});
        let member = Member { id: "1".into(), name: "store".into(), endpoint: endpoint.clone() };
        assert_eq!(
            (
                member.endpoint_for(&body("10.0.0.0/8")),
                member.addresses_outside_subnets(&body("10.0.0.0/8"))
            ),
            (endpoint, vec![])
        );
        assert_eq!(
            member.endpoint_for(&body("10.1.0.0/16")),
            json!({"IPAMConfig": {}, "Aliases": ["db"]})
        );
        assert_eq!(member.addresses_outside_subnets(&body("10.1.0.0/16")), ["store 10.0.0.9"]);
    }
}
