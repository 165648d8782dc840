//! `openstack.cloud.openstack`: OpenStack servers.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/openstack/cloud/openstack_inventory.html>
//! for the options, <https://docs.openstack.org/api-ref/compute/#list-servers-detailed> for the
//! API, <https://docs.openstack.org/openstacksdk/latest/user/resources/compute/v2/server.html> for
//! the variable names.

mod config;

use crate::formats::constructed::PluginQuirks;
use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, get_path};
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::openstack::Session;
use services::{Api, next_page_path, percent_encode};
use std::collections::HashMap;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "openstack.cloud.openstack",
    former_names: &["community.openstack.openstack"],
    file_suffixes: &["openstack", "clouds"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs { env_prefixes: &["OS_"], files: config::all_files },
    group: None,
    query_service,
    hosts,
};

/// The server fields to expose, as `variable=api_field`, or as a single name if both are the same.
const SERVER_FIELDS: &str = "access_ipv4=accessIPv4 access_ipv6=accessIPv6 addresses admin_password=adminPass \
    availability_zone=OS-EXT-AZ:availability_zone block_device_mapping=block_device_mapping_v2 compute_host=OS-EXT-SRV-ATTR:host config_drive \
    created_at=created description disk_config=OS-DCF:diskConfig fault flavor_id=flavorRef has_config_drive=config_drive host host_id=hostId \
    host_status hostname=OS-EXT-SRV-ATTR:hostname hypervisor_hostname=OS-EXT-SRV-ATTR:hypervisor_hostname id image_id=imageRef \
    instance_name=OS-EXT-SRV-ATTR:instance_name is_locked=locked kernel_id=OS-EXT-SRV-ATTR:kernel_id key_name \
    launch_index=OS-EXT-SRV-ATTR:launch_index launched_at=OS-SRV-USG:launched_at links locked_reason max_count metadata min_count name networks \
    personality pinned_availability_zone power_state=OS-EXT-STS:power_state progress project_id=tenant_id \
    ramdisk_id=OS-EXT-SRV-ATTR:ramdisk_id reservation_id=OS-EXT-SRV-ATTR:reservation_id root_device_name=OS-EXT-SRV-ATTR:root_device_name \
    scheduler_hints=os:scheduler_hints security_groups server_groups status tags task_state=OS-EXT-STS:task_state \
    terminated_at=OS-SRV-USG:terminated_at trusted_image_certificates updated_at=updated user_data=OS-EXT-SRV-ATTR:user_data user_id \
    vm_state=OS-EXT-STS:vm_state";
const FLAVOR_FIELDS: &str = "description disk ephemeral extra_specs id=original_name is_disabled location name=original_name original_name ram \
    rxtx_factor swap vcpus";
const IMAGE_FIELDS: &str = "id links location name properties";
const ATTACHED_VOLUME_FIELDS: &str =
    "attachment_id bdm_id delete_on_termination device id location name tag volume_id";
/// The volume fields that `expand_hostvars` exposes.
const VOLUME_FIELDS: &str = "attachments availability_zone backup_id cluster_name consistency_group_id=consistencygroup_id consumes_quota created_at \
    description encryption_key_id extended_replication_status=os-volume-replication:extended_status group_id host=os-vol-host-attr:host id \
    image_id=imageRef is_encrypted=encrypted is_multiattach=multiattach metadata migration_id=os-vol-mig-status-attr:name_id \
    migration_status=os-vol-mig-status-attr:migstat name project_id=os-vol-tenant-attr:tenant_id provider_id \
    replication_driver_data=os-volume-replication:driver_data replication_status scheduler_hints=OS-SCH-HNT:scheduler_hints service_uuid \
    shared_targets size snapshot_id source_volume_id=source_volid status updated_at user_id volume_image_metadata volume_type volume_type_id";

/// The `server_filters` that the API evaluates, as `option=parameter` or as a single name.
const API_FILTERS: &str = "access_ipv4=access_ip_v4 access_ipv6=access_ip_v6 any_tags=tags-any auto_disk_config availability_zone \
    changes_before=changes-before changes_since=changes-since compute_host=host created_at deleted_only=deleted description flavor \
    has_config_drive=config_drive hostname id=uuid image ipv4_address=ip ipv6_address=ip6 is_soft_deleted=soft_deleted kernel_id key_name \
    launch_index launched_at limit locked locked_by marker name node not_any_tags=not-tags-any not_tags=not-tags pinned_availability_zone \
    power_state progress project_id ramdisk_id reservation_id root_device_name sort_dir sort_key status tags task_state terminated_at \
    user_id vm_state";

/// The newest supported microversion of the compute API.
const MAX_MICROVERSION: (u32, u32) = (2, 96);

/// Picks fields from an API object according to a list of `variable=field` or `field` words.
/// Missing fields are null.
fn pick_fields(item: &Value, names: &str) -> Map {
    let pair = |word: &str| {
        let (name, source) = word.split_once('=').unwrap_or((word, word));
        (Value::str(name), item.get(source).cloned().unwrap_or_default())
    };
    names.split_whitespace().map(pair).collect()
}

/// Returns the API's query parameter for an entry of `server_filters`, which may be either name.
fn api_parameter(filter: &str) -> Option<&'static str> {
    let mut names =
        API_FILTERS.split_whitespace().map(|word| word.split_once('=').unwrap_or((word, word)));
    names
        .find(|(option, parameter)| *option == filter || *parameter == filter)
        .map(|(_, parameter)| parameter)
}

/// Returns true if a value equals `expected`. A dictionary only needs to contain the wanted
/// entries.
fn matches_filter(value: &Value, expected: &Value) -> bool {
    match expected.as_map() {
        Some(entries) => entries.iter().all(|(name, expected)| {
            value.get(&name.to_string()).is_some_and(|value| matches_filter(value, expected))
        }),
        None => value == expected,
    }
}

/// Fetches the servers in every region of the configured OpenStack clouds. With several regions or
/// clouds, a failure is only a warning, unless `fail_on_errors` is set.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let regions = config::selected_regions(options)?;
    let mut query = String::new();
    if options.flag("all_projects", false)? {
        query += "&all_tenants=True";
    }
    for (name, value) in &options.dictionary("server_filters")? {
        let filter = name.to_string();
        if let Some(parameter) = api_parameter(&filter) {
            for value in value.as_list().unwrap_or(std::slice::from_ref(value)) {
                query += &format!("&{parameter}={}", percent_encode(&value.to_string()));
            }
        } else if !SERVER_FIELDS
            .split_whitespace()
            .any(|word| word.split('=').next() == Some(filter.as_str()))
        {
            return Err(options.invalid_option_error(
                "server_filters",
                "has an unknown filter",
                name,
            ));
        }
    }
    let path = format!("/servers/detail?{}", query.trim_start_matches('&'));
    let expand_hostvars = options.flag("expand_hostvars", false)?;
    let strict = options.flag("fail_on_errors", false)?;
    let found = services::map_parallel(&regions, |region| {
        match fetch_region(
            &region.cloud_name,
            &region.settings,
            region.name.as_deref(),
            &path,
            expand_hostvars,
            options,
        ) {
            Err(failure) if !strict && regions.len() > 1 => {
                options.warn(format!("a cloud is skipped: {failure}"));
                Ok(Value::Null)
            }
            found => found,
        }
    });
    Ok(Value::list(found.map_err(|failure| options.service_error(*failure))?))
}

/// Returns the newest microversion of the compute API that both sides support.
fn negotiate_microversion(nova: &Api<'_>) -> services::Result<Option<(u32, u32)>> {
    // The version document is at `…/v2.1/`, even if the catalogue appends a project ID.
    let is_version = |url: &str| {
        url.rsplit('/').next().is_some_and(|last| last == "v2" || last.starts_with("v2."))
    };
    let root = nova.root.trim_end_matches('/');
    let root = root
        .rsplit_once('/')
        .map(|(parent, _)| parent)
        .filter(|parent| is_version(parent))
        .unwrap_or(root);
    let api = Api {
        root: root.to_owned(),
        headers: nova.headers.clone(),
        ca_path: nova.ca_path.clone(),
        client_certificate: nova.client_certificate.clone(),
        ..*nova
    };
    let version =
        api.get("/")?.pointer("/version/version").and_then(Json::as_str).and_then(|text| {
            let (major, minor) = text.split_once('.')?;
            Some((major.parse::<u32>().ok()?, minor.parse::<u32>().ok()?))
        });
    Ok(version.map(|version| version.min(MAX_MICROVERSION)))
}

/// Logs in to one region of a cloud and fetches its servers from `path` and, with
/// `expand_hostvars`, its volumes.
fn fetch_region(
    name: &str,
    cloud: &Json,
    region: Option<&str>,
    path: &str,
    expand_hostvars: bool,
    options: &Options<'_>,
) -> services::Result<Value> {
    let session = Session::open(name, cloud, region, &options.environment)?;
    let mut nova = session.service("OpenStack's compute service", &["compute"])?;
    // The server fields in the response depend on the requested microversion.
    match negotiate_microversion(&nova) {
        Ok(Some((major, minor))) => {
            nova.headers.push(("OpenStack-API-Version".into(), format!("compute {major}.{minor}")))
        }
        Ok(None) => {}
        Err(failure) => options
            .warn(format!("servers in `{name}` lack tags and flavour names: {}", failure.summary)),
    }
    let next = |links: &str, page: &Json| {
        let link = page.get(links)?.as_array()?.iter().find(|link| link["rel"] == "next")?;
        next_page_path(path, link.get("href"))
    };
    let servers = nova.collect_pages(path, "servers", |page| next("servers_links", page))?;
    let mut volumes = Vec::new();
    if expand_hostvars
        && let Ok(cinder) = session.service(
            "OpenStack's block storage",
            &["block-storage", "volumev3", "block-store", "volume"],
        )
    {
        let path = "/volumes/detail";
        volumes = cinder.collect_pages(path, "volumes", |page| {
            next_page_path(path, page.pointer("/volumes_links/0/href"))
        })?;
    }
    let list = |items: Vec<Json>| Value::from_json(&Json::Array(items));
    let region = region.map_or(Value::str(""), Value::str);
    Ok(Value::map([
        ("cloud", Value::str(name)),
        ("region", region),
        ("servers", list(servers)),
        ("volumes", list(volumes)),
    ]))
}

/// Builds a server's `openstack` variable.
fn openstack_variable(server: &Value, cloud: &Value, expand_hostvars: bool) -> Map {
    let mut server_vars = pick_fields(server, SERVER_FIELDS);
    let text = |name: &str| cloud.get(name).cloned().unwrap_or_default();
    let mut add = |name: &str, value: Value| server_vars.insert(Value::str(name), value);
    if let Some(flavor) = server.get("flavor") {
        let lacks_original_name = flavor.get("original_name").is_none();
        let mut parts = pick_fields(flavor, FLAVOR_FIELDS);
        parts.insert(Value::str("is_public"), true.into());
        parts.extend(
            flavor
                .get("id")
                .filter(|_| lacks_original_name)
                .map(|id| (Value::str("id"), id.clone())),
        );
        add("flavor", parts.into());
    }
    add(
        "image",
        server
            .get("image")
            .filter(|image| image.as_map().is_some())
            .map_or(Value::Null, |image| pick_fields(image, IMAGE_FIELDS).into()),
    );
    let attached = server
        .get("os-extended-volumes:volumes_attached")
        .and_then(Value::as_list)
        .unwrap_or_default();
    let attached =
        Value::list(attached.iter().map(|entry| pick_fields(entry, ATTACHED_VOLUME_FIELDS).into()));
    let id = server.get("id").cloned().unwrap_or_default();
    let volumes =
        cloud.get("volumes").and_then(Value::as_list).unwrap_or_default().iter().filter(|volume| {
            volume
                .get("attachments")
                .and_then(Value::as_list)
                .into_iter()
                .flatten()
                .any(|entry| entry.get("server_id") == Some(&id))
        });
    let volume = |entry: &Value| {
        let mut parts = pick_fields(entry, VOLUME_FIELDS);
        parts.insert(
            Value::str("is_bootable"),
            entry
                .get("bootable")
                .is_some_and(|flag| flag.to_string().eq_ignore_ascii_case("true"))
                .into(),
        );
        Value::from(parts)
    };
    add(
        "volumes",
        if expand_hostvars { Value::list(volumes.map(volume)) } else { attached.clone() },
    );
    add("attached_volumes", attached);
    add("cloud", Value::map([("name", text("cloud")), ("region", text("region"))]));
    server_vars
}

/// Returns a server's floating IP address, or else its fixed one. `private` excludes
/// floating addresses, and `only_ipv4` excludes IPv6.
fn address(server: &Value, private: bool, only_ipv4: bool) -> Option<Value> {
    let addresses = server
        .get("addresses")
        .and_then(Value::as_map)
        .into_iter()
        .flatten()
        .filter_map(|(_, list)| list.as_list())
        .flatten();
    let usable: Vec<&Value> = addresses
        .filter(|entry| !only_ipv4 || entry.get("version").and_then(Value::as_int) == Some(4))
        .collect();
    let find_by_type = |kind: &str| {
        usable
            .iter()
            .find(|entry| entry.get("OS-EXT-IPS:type").is_some_and(|it| it.as_str() == Some(kind)))
    };
    let found = find_by_type("floating").filter(|_| !private).or_else(|| find_by_type("fixed"));
    // Some clouds do not report the type.
    found
        .or_else(|| usable.iter().find(|entry| entry.get("OS-EXT-IPS:type").is_none()))
        .and_then(|entry| entry.get("addr"))
        .cloned()
}

/// Returns a server's legacy groups: by cloud, region, zone, metadata, ID, flavour and image.
fn legacy_groups(server_vars: &Map) -> Vec<String> {
    let server_vars = Value::from(server_vars.clone());
    let text = |field_path: &str| {
        get_path(&server_vars, field_path)
            .map(|value| value.to_string())
            .filter(|text| !text.is_empty())
    };
    let (cloud, region, zone) =
        (text("cloud.name").unwrap_or_default(), text("cloud.region"), text("availability_zone"));
    let mut group_names = vec![cloud.clone()];
    group_names
        .extend(region.iter().flat_map(|region| [region.clone(), format!("{cloud}_{region}")]));
    group_names.extend(text("metadata.group"));
    group_names.extend(
        text("metadata.groups")
            .iter()
            .flat_map(|names| names.split(','))
            .map(|name| name.trim().to_owned())
            .filter(|name| !name.is_empty()),
    );
    for (name, value) in server_vars.get("metadata").and_then(Value::as_map).into_iter().flatten() {
        group_names.push(format!("meta-{name}_{value}"));
    }
    group_names.push(format!("instance-{}", text("id").unwrap_or_default()));
    group_names.extend(text("flavor.name").map(|name| format!("flavor-{name}")));
    group_names.push(format!("image-{}", text("image.name").unwrap_or_else(|| "None".into())));
    if let Some(zone) = zone {
        group_names.push(zone.clone());
        group_names.extend(
            region.iter().flat_map(|region| {
                [format!("{region}_{zone}"), format!("{cloud}_{region}_{zone}")]
            }),
        );
    }
    group_names
}

/// Turns the fetched servers into inventory hosts. A host is named by its UUID if that is
/// configured or its name is not unique.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let (private, only_ipv4) = (options.flag("private", false)?, options.flag("only_ipv4", false)?);
    let (use_names, show_all) =
        (options.flag("use_names", false)?, options.flag("show_all", false)?);
    let (legacy, expand_hostvars) =
        (options.flag("legacy_groups", true)?, options.flag("expand_hostvars", false)?);
    let use_uuid = match options.string(&["inventory_hostname"])?.as_deref() {
        None | Some("name") => false,
        Some("uuid") => true,
        Some(other) => {
            return Err(options.invalid_option_error(
                "inventory_hostname",
                "must be `name` or `uuid`",
                &Value::str(other),
            ));
        }
    };
    let quirks = PluginQuirks { strict_compose: true, ..PluginQuirks::default() };
    let mut discovered = DiscoveredInventory { quirks, ..DiscoveredInventory::default() };
    let mut filters = options.dictionary("server_filters")?;
    filters.retain(|name, _| api_parameter(&name.to_string()).is_none());
    let filters = Value::from(filters);
    let mut servers = Vec::new();
    for cloud in response.as_list().unwrap_or_default() {
        for server in cloud.get("servers").and_then(Value::as_list).unwrap_or_default() {
            if matches_filter(&Value::from(pick_fields(server, SERVER_FIELDS)), &filters) {
                servers.push((cloud, server, address(server, private, only_ipv4)));
            }
        }
    }
    let name = |server: &Value| server.get("name").map(ToString::to_string).unwrap_or_default();
    let mut count: HashMap<String, usize> = HashMap::new();
    servers.iter().for_each(|(_, server, _)| *count.entry(name(server)).or_default() += 1);
    for (cloud, server, address) in servers {
        if !show_all && !server.get("addresses").is_some_and(Value::truthy) {
            continue;
        }
        let server_vars = openstack_variable(server, cloud, expand_hostvars);
        let server_name = name(server);
        let id = server.get("id").map(ToString::to_string).unwrap_or_default();
        let address = if use_names { Some(Value::str(&server_name)) } else { address };
        let mut vars: Map = ["ansible_host", "ansible_ssh_host"]
            .into_iter()
            .filter_map(|name| Some((Value::str(name), address.clone()?)))
            .collect();
        let groups = if legacy { legacy_groups(&server_vars) } else { Vec::new() };
        vars.insert(Value::str("openstack"), server_vars.into());
        let host_name = if use_uuid || count.get(&server_name).is_some_and(|count| *count > 1) {
            id
        } else {
            server_name
        };
        discovered.hosts.push(FoundHost {
            names: vec![host_name],
            vars,
            groups,
            ..FoundHost::default()
        });
    }
    Ok(discovered)
}
