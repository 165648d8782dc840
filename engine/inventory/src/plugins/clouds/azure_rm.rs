//! `azure.azcollection.azure_rm`: Azure virtual machines, standalone and in scale sets.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/azure/azcollection/azure_rm_inventory.html>
//! for the options, <https://learn.microsoft.com/en-us/rest/api/compute/virtual-machines/list-all>
//! and related pages for the API.

use crate::formats::constructed::PluginQuirks;
use crate::options::Options;
use crate::plugins::{
    CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, Unsupported, get_path,
};
use language::diagnostic::Result;
use language::template::FixedScope;
use language::template::Scope;
use language::yaml::Node;
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use services::Api;
use services::azure::{AUTH_OPTIONS, Account, CredentialOptions};
use std::collections::HashMap;
use std::sync::Arc;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "azure.azcollection.azure_rm",
    former_names: &[],
    file_suffixes: &["azure_rm"],
    unsupported_options: &[
        Unsupported::Enabled("include_arc_resource_groups"),
        Unsupported::Enabled("include_hcivm_resource_groups"),
    ],
    cache_key_inputs: CacheKeyInputs {
        env_prefixes: &["AZURE_", "ANSIBLE_AZURE_", "IDENTITY_ENDPOINT"],
        files: |options| {
            let environment = &options.environment;
            let cli =
                environment.expand_path(environment.get("AZURE_CONFIG_DIR").unwrap_or("~/.azure"));
            Ok(vec![
                environment.expand_path("~/.azure/credentials"),
                cli.join("azureProfile.json"),
                cli.join("config"),
            ])
        },
    },
    group: None,
    query_service,
    hosts,
};

const COMPUTE_API_VERSION: &str = "api-version=2024-07-01";
const NETWORK_API_VERSION: &str = "api-version=2024-05-01";
/// Network interfaces of scale sets can only be queried with this API version.
const SCALE_SET_NETWORK_VERSION: &str = "api-version=2018-10-01";

/// Resources by lowercased ID, because Azure's IDs are case-insensitive.
type ResourcesById = HashMap<String, Json>;

/// Returns an Azure resource's lowercased ID, or an empty string if it has none.
fn lowercase_id(resource: &Json) -> String {
    resource.get("id").and_then(Json::as_str).unwrap_or_default().to_lowercase()
}

/// Fetches all items of an Azure list, following `nextLink`.
fn fetch_all_pages(api: &Api<'_>, path: &str) -> services::Result<Vec<Json>> {
    let next = |page: &Json| {
        page.get("nextLink")
            .and_then(Json::as_str)
            .filter(|link| !link.is_empty())
            .map(str::to_owned)
    };
    api.collect_pages(path, "value", next)
}

/// Fetches each resource in `resource_ids` that is missing from `resources`, at its ID followed by
/// `path_suffix`, and adds it to `resources`. A 403 or 404 is stored as null; a 403 also causes a
/// warning.
fn fetch_missing(
    api: &Api<'_>,
    resource_ids: &[String],
    path_suffix: &str,
    version: &str,
    resources: &mut ResourcesById,
    options: &Options<'_>,
) -> services::Result<()> {
    let missing: Vec<&String> = resource_ids
        .iter()
        .filter(|id| !id.is_empty() && !resources.contains_key(&id.to_lowercase()))
        .collect();
    let fetched = services::map_parallel(&missing, |id| {
        match api.get(&format!("{id}{path_suffix}?{version}")) {
            // The resource was just deleted.
            Err(failure) if failure.status == Some(404) => Ok(Json::Null),
            Err(failure) if failure.status == Some(403) => {
                options
                    .warn(format!("a machine's state or address is unknown: {}", failure.summary));
                Ok(Json::Null)
            }
            response => response,
        }
    })?;
    resources.extend(missing.iter().map(|id| id.to_lowercase()).zip(fetched));
    Ok(())
}

/// Returns the strings at the JSON pointer `field_path` in each item of the array at the pointer
/// `list`, such as the IDs in a machine's `/properties/networkProfile/networkInterfaces`.
fn strings_at(resource: &Json, list: &str, field_path: &str) -> Vec<String> {
    let items = resource.pointer(list).and_then(Json::as_array).into_iter().flatten();
    items.filter_map(|item| item.pointer(field_path)?.as_str()).map(str::to_owned).collect()
}

const INTERFACES_POINTER: &str = "/properties/networkProfile/networkInterfaces";
const IP_CONFIGURATIONS_POINTER: &str = "/properties/ipConfigurations";

/// Fetches the virtual machines of the configured resource groups and scale sets.
fn query_service(options: &Options<'_>) -> Result<Value> {
    // Unlike other environment variables, those that start with `ANSIBLE_AZURE_` override the file.
    let env_override = |variable: &str| options.environment.get(variable).map(str::to_owned);
    let resource_groups = |name: &str, variable: &str, default: &[&str]| -> Result<Vec<String>> {
        match env_override(variable) {
            Some(names) => Ok(names.split(',').map(|name| name.trim().to_owned()).collect()),
            None => options.strings_or(name, default),
        }
    };
    options.choice("cert_validation_mode", &["validate", "ignore"])?;
    let mut credential_options = CredentialOptions {
        source: env_override("ANSIBLE_AZURE_AUTH_SOURCE").or(options.string(&["auth_source"])?),
        profile: options.string(&["profile"])?,
        ..CredentialOptions::default()
    };
    for (name, _) in AUTH_OPTIONS {
        credential_options.fields.extend(options.string(&[name])?.map(|value| (name, value)));
    }
    let groups =
        resource_groups("include_vm_resource_groups", "ANSIBLE_AZURE_VM_RESOURCE_GROUPS", &["*"])?;
    let scale_set_groups =
        resource_groups("include_vmss_resource_groups", "ANSIBLE_AZURE_VMSS_RESOURCE_GROUPS", &[])?;
    let found = fetch_machines(&credential_options, &groups, &scale_set_groups, options);
    found
        .map(|found| Value::list(found.iter().map(Value::from_json)))
        .map_err(|failure| options.service_error(*failure))
}

/// Fetches the virtual machines in the resource groups `groups` and those of the scale sets in the
/// resource groups `scale_set_groups`, each with its state, network interfaces and public
/// addresses, under the keys `state`, `cards` and `addresses`.
fn fetch_machines(
    credential_options: &CredentialOptions,
    groups: &[String],
    scale_set_groups: &[String],
    options: &Options<'_>,
) -> services::Result<Vec<Json>> {
    let account = Account::find(credential_options, &options.environment)?;
    let api = account.resource_manager_client()?;
    let root = format!("/subscriptions/{}", account.subscription(&api)?);
    let scope_paths = |groups: &[String]| -> Vec<String> {
        match groups.iter().any(|name| name == "*") {
            true => vec![root.clone()],
            false => groups
                .iter()
                .map(|name| format!("{root}/resourceGroups/{}", services::percent_encode(name)))
                .collect(),
        }
    };
    let list_resources =
        |groups: &[String], kind: &str, version: &str| -> services::Result<Vec<Json>> {
            let scope_paths = scope_paths(groups);
            let lists = services::map_parallel(&scope_paths, |scope_path| {
                match fetch_all_pages(&api, &format!("{scope_path}/providers/{kind}?{version}")) {
                    Err(failure)
                        if scope_paths.len() > 1 && matches!(failure.status, Some(403 | 404)) =>
                    {
                        options.warn(format!("a resource group is skipped: {}", failure.summary));
                        Ok(Vec::new())
                    }
                    list => list,
                }
            })?;
            Ok(lists.into_iter().flatten().collect())
        };
    let mut machines =
        list_resources(groups, "Microsoft.Compute/virtualMachines", COMPUTE_API_VERSION)?;
    let index_by_id = |items: Vec<Json>| -> ResourcesById {
        items.into_iter().map(|item| (lowercase_id(&item), item)).collect()
    };
    let (mut states, mut nics, mut addresses) =
        (ResourcesById::new(), ResourcesById::new(), ResourcesById::new());
    if groups.iter().any(|name| name == "*") && machines.len() > 1 {
        // Three list requests replace three requests per machine.
        let statuses = fetch_all_pages(
            &api,
            &format!(
                "{root}/providers/Microsoft.Compute/virtualMachines?{COMPUTE_API_VERSION}&statusOnly=true"
            ),
        )?;
        states = statuses
            .iter()
            .filter_map(|status| {
                Some((lowercase_id(status), status.pointer("/properties/instanceView")?.clone()))
            })
            .collect();
        // An account that may not list these can still be allowed to read some of them.
        let list_if_allowed = |kind: &str| match list_resources(groups, kind, NETWORK_API_VERSION) {
            Err(failure) if failure.status == Some(403) => Ok(Vec::new()),
            list => list,
        };
        nics = index_by_id(list_if_allowed("Microsoft.Network/networkInterfaces")?);
        addresses = index_by_id(list_if_allowed("Microsoft.Network/publicIPAddresses")?);
    }
    for set in list_resources(
        scale_set_groups,
        "Microsoft.Compute/virtualMachineScaleSets",
        COMPUTE_API_VERSION,
    )? {
        let id = set.get("id").and_then(Json::as_str).unwrap_or_default().to_owned();
        // Machines in flexible scale sets are already in the standalone list.
        if set.pointer("/properties/orchestrationMode").and_then(Json::as_str) == Some("Flexible") {
            continue;
        }
        nics.extend(index_by_id(fetch_all_pages(
            &api,
            &format!("{id}/networkInterfaces?{SCALE_SET_NETWORK_VERSION}"),
        )?));
        for mut machine in fetch_all_pages(
            &api,
            &format!("{id}/virtualMachines?{COMPUTE_API_VERSION}&$expand=instanceView"),
        )? {
            states.extend(
                machine
                    .pointer("/properties/instanceView")
                    .map(|state| (lowercase_id(&machine), state.clone())),
            );
            machine["vmss"] = serde_json::json!({"id": id, "name": set.get("name")});
            machines.push(machine);
        }
    }
    let machine_ids: Vec<String> =
        machines.iter().filter_map(|machine| machine["id"].as_str()).map(str::to_owned).collect();
    fetch_missing(&api, &machine_ids, "/instanceView", COMPUTE_API_VERSION, &mut states, options)?;
    let referenced_ids: Vec<String> = machines
        .iter()
        .flat_map(|machine| strings_at(machine, INTERFACES_POINTER, "/id"))
        .collect();
    fetch_missing(&api, &referenced_ids, "", NETWORK_API_VERSION, &mut nics, options)?;
    let referenced_ids: Vec<String> = nics
        .values()
        .flat_map(|nic| {
            strings_at(nic, IP_CONFIGURATIONS_POINTER, "/properties/publicIPAddress/id")
        })
        .collect();
    fetch_missing(&api, &referenced_ids, "", NETWORK_API_VERSION, &mut addresses, options)?;
    for machine in &mut machines {
        let look_up = |ids: Vec<String>, resources: &ResourcesById| -> Vec<Json> {
            ids.iter()
                .filter_map(|id| resources.get(&id.to_lowercase()))
                .filter(|it| !it.is_null())
                .cloned()
                .collect()
        };
        let machine_nics = look_up(strings_at(machine, INTERFACES_POINTER, "/id"), &nics);
        let public_addresses: Vec<Json> = machine_nics
            .iter()
            .flat_map(|nic| {
                look_up(
                    strings_at(nic, IP_CONFIGURATIONS_POINTER, "/properties/publicIPAddress/id"),
                    &addresses,
                )
            })
            .collect();
        let state = states.get(&lowercase_id(machine)).cloned().unwrap_or_default();
        (machine["state"], machine["cards"], machine["addresses"]) =
            (state, machine_nics.into(), public_addresses.into());
    }
    Ok(machines)
}

/// Returns a machine's default host name: its Azure name followed, unless `plain` is true, by four
/// hex digits of the SHA-1 of its ID to make it unique.
fn default_host_name(machine: &Value, plain: bool) -> String {
    let text = |name: &str| machine.get(name).map(ToString::to_string).unwrap_or_default();
    let digest = formats::digest::hex("sha1", text("id").as_bytes()).unwrap_or_default();
    if plain { text("name") } else { format!("{}_{}", text("name"), &digest[..4]) }
}

/// Returns the host variables of a machine from `fetch_machines`, whose `cards` are its network
/// interfaces. `name` is its default host name.
fn variables(machine: &Value, name: &str) -> Map {
    let text = |field_path: &str| get_path(machine, field_path).map(|value| value.to_string());
    let list = |field_path: &str| {
        get_path(machine, field_path)
            .and_then(|list| list.as_list().map(<[Value]>::to_vec))
            .unwrap_or_default()
    };
    let mut nics = list("cards");
    // Put the primary interface first, because its address is used to connect.
    let is_primary = |resource: &Value| {
        get_path(resource, "properties.primary").is_some_and(|flag| flag.truthy())
    };
    let id_at = |resource: &Value, field_path: &str| {
        get_path(resource, field_path).map(|id| id.to_string().to_lowercase())
    };
    let primary = list("properties.networkProfile.networkInterfaces")
        .into_iter()
        .find(is_primary)
        .and_then(|nic| id_at(&nic, "id"));
    nics.sort_by_key(|nic| (id_at(nic, "id") != primary, !is_primary(nic)));
    let from_nics =
        |field_path: &str| Value::list(nics.iter().filter_map(|nic| get_path(nic, field_path)));
    let last_id_segment =
        |id: &Value| Value::str(id.to_string().rsplit('/').next().unwrap_or_default());
    let ip_configurations: Vec<Value> = nics
        .iter()
        .filter_map(|nic| get_path(nic, "properties.ipConfigurations"))
        .filter_map(|all| all.as_list().map(<[Value]>::to_vec))
        .flat_map(|mut configurations| {
            configurations.sort_by_key(|configuration| !is_primary(configuration));
            configurations
        })
        .collect();
    let from_ip_configurations = |field_path: &str| -> Vec<Value> {
        ip_configurations.iter().filter_map(|part| get_path(part, field_path)).collect()
    };
    let mut addresses = list("addresses");
    addresses.sort_by_key(|address| {
        ip_configurations
            .iter()
            .position(|part| id_at(part, "properties.publicIPAddress.id") == id_at(address, "id"))
    });
    let from_public_addresses = |field_path: &str| -> Vec<Value> {
        addresses.iter().filter_map(|public_address| get_path(public_address, field_path)).collect()
    };
    let (public, private) = (
        from_public_addresses("properties.ipAddress"),
        from_ip_configurations("properties.privateIPAddress"),
    );
    let status = |kind: &str| {
        let codes = list("state.statuses")
            .into_iter()
            .filter_map(|status| status.get("code").map(ToString::to_string));
        codes
            .filter_map(|code| {
                code.strip_prefix(kind).map(|state| Value::from(state.to_lowercase()))
            })
            .next()
    };
    let pick_fields = |field_path: &str, names: &[(&str, &str)]| {
        get_path(machine, field_path).map(|resource| {
            Value::map(names.iter().map(|(name, source_path)| {
                (*name, get_path(&resource, source_path).unwrap_or_default())
            }))
        })
    };
    let os_type = text("properties.storageProfile.osDisk.osType")
        .unwrap_or_else(|| "unknown".into())
        .to_lowercase();
    let disk = pick_fields(
        "properties.storageProfile.osDisk",
        &[("name", "name"), ("id", "managedDisk.id")],
    )
    .map(|disk| {
        let mut disk = disk.as_map().cloned().unwrap_or_default();
        disk.insert(Value::str("operating_system_type"), Value::str(&os_type));
        disk.into()
    });
    let data_disks = list("properties.storageProfile.dataDisks");
    let data_disks = data_disks.iter().map(|disk| {
        Value::map(
            [("name", "name"), ("lun", "lun"), ("id", "managedDisk.id")]
                .map(|(name, field_path)| (name, get_path(disk, field_path).unwrap_or_default())),
        )
    });
    let public_addresses = addresses.iter().map(|public_address| {
        Value::map([("id", "id"), ("name", "name"), ("ipv4_address", "properties.ipAddress")].map(
            |(name, field_path)| (name, get_path(public_address, field_path).unwrap_or_default()),
        ))
    });
    let group = text("id").unwrap_or_default().split('/').nth(4).unwrap_or_default().to_owned();
    let security_group_ids = from_nics("properties.networkSecurityGroup.id");
    let ids = from_nics("id");
    let image_fields: &[(&str, &str)] =
        match text("properties.storageProfile.imageReference.publisher") {
            Some(_) => &[
                ("offer", "offer"),
                ("publisher", "publisher"),
                ("sku", "sku"),
                ("version", "version"),
            ],
            None if text("properties.storageProfile.imageReference.id").is_some() => {
                &[("id", "id")]
            }
            None => &[],
        };
    let empty = || Value::from(Map::default());
    let mut vars: Map = [
        ("ansible_host", public.first().or_else(|| private.first()).cloned().unwrap_or_default()),
        ("availability_zone", get_path(machine, "zones").unwrap_or_default()),
        (
            "computer_name",
            get_path(machine, "state.computerName")
                .or_else(|| get_path(machine, "properties.osProfile.computerName"))
                .unwrap_or_default(),
        ),
        ("creation_time", get_path(machine, "properties.timeCreated").unwrap_or_default()),
        ("data_disks", Value::list(data_disks)),
        ("default_inventory_hostname", Value::str(name)),
        ("id", get_path(machine, "id").unwrap_or_default()),
        (
            "image",
            pick_fields("properties.storageProfile.imageReference", image_fields)
                .unwrap_or_else(empty),
        ),
        (
            "license_type",
            get_path(machine, "properties.licenseType").unwrap_or_else(|| Value::str("Unknown")),
        ),
        ("location", get_path(machine, "location").unwrap_or_default()),
        ("mac_address", from_nics("properties.macAddress")),
        ("name", get_path(machine, "name").unwrap_or_default()),
        (
            "network_interface",
            Value::list(ids.as_list().unwrap_or_default().iter().map(last_id_segment)),
        ),
        ("network_interface_id", ids),
        ("network_interface_properties", Value::list(nics.iter().cloned())),
        ("os_disk", disk.unwrap_or_else(empty)),
        ("os_profile", Value::map([("system", Value::str(&os_type))])),
        ("plan", get_path(machine, "plan.name").unwrap_or_default()),
        ("powerstate", status("PowerState/").unwrap_or_else(|| Value::str("unknown"))),
        ("private_ipv4_addresses", Value::list(private)),
        (
            "provisioning_state",
            text("properties.provisioningState")
                .map_or(Value::Null, |state| state.to_lowercase().into()),
        ),
        ("public_dns_hostnames", Value::list(from_public_addresses("properties.dnsSettings.fqdn"))),
        ("public_ip_address", Value::list(public_addresses)),
        ("public_ipv4_address", Value::list(public)),
        ("resource_group", group.to_lowercase().into()),
        ("resource_type", get_path(machine, "type").unwrap_or_default()),
        (
            "security_group",
            Value::list(
                security_group_ids.as_list().unwrap_or_default().iter().map(last_id_segment),
            ),
        ),
        ("security_group_id", security_group_ids),
        ("subnet", Value::list(from_ip_configurations("properties.subnet"))),
        ("tags", get_path(machine, "tags").unwrap_or_else(empty)),
        (
            "virtual_machine_size",
            get_path(machine, "properties.hardwareProfile.vmSize").unwrap_or_default(),
        ),
        ("vmid", get_path(machine, "properties.vmId").unwrap_or_default()),
        ("vmss", get_path(machine, "vmss").unwrap_or_else(empty)),
    ]
    .into_iter()
    .map(|(name, value)| (Value::str(name), value))
    .collect();
    for (name, field_path) in [
        ("os_name", "state.osName"),
        ("os_version", "state.osVersion"),
        ("hyper_v_generation", "state.hyperVGeneration"),
    ] {
        vars.extend(get_path(machine, field_path).map(|value| (Value::str(name), value)));
    }
    if vars.get("ansible_host").is_some_and(|address| !address.truthy()) {
        vars.shift_remove("ansible_host");
    }
    vars
}

/// Evaluates the file's expressions for a machine. A failing expression is an error unless
/// `fail_on_template_errors` is off.
struct ExpressionEvaluator<'a> {
    options: &'a Options<'a>,
    strict: bool,
}

impl ExpressionEvaluator<'_> {
    /// Returns a result unchanged in strict mode, and otherwise replaces an error with the default
    /// value.
    fn default_on_template_error<T: Default>(&self, result: Result<T>) -> Result<T> {
        if self.strict { result } else { Ok(result.unwrap_or_default()) }
    }

    /// Evaluates an expression with the variables `facts`. An error yields `None`, except in strict
    /// mode.
    fn evaluate(&self, expression: &Node, facts: &Map) -> Result<Option<Value>> {
        let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(facts.clone())));
        self.default_on_template_error(
            self.options.evaluate_expression(expression, &scope).map(Some),
        )
    }

    /// Returns whether any condition in a list option holds, or `None` if the option is not set.
    fn any_condition_holds(&self, name: &str, facts: &Map) -> Result<Option<bool>> {
        if self.options.node(name).is_none() {
            return Ok(None);
        }
        for condition in self.options.conditions(name) {
            if self.default_on_template_error(self.options.condition_holds(condition, facts))? {
                return Ok(Some(true));
            }
        }
        Ok(Some(false))
    }

    /// Returns a machine's host name: the first truthy expression in `hostnames`, or else
    /// `default`.
    fn host_name(&self, default: &str, facts: &Map) -> Result<String> {
        for expression in self.options.conditions("hostnames") {
            if expression.as_str() == Some("default") {
                return Ok(default.to_owned());
            }
            // If an entry fails or is falsy, try the next one.
            let scope: Arc<dyn Scope> = Arc::new(FixedScope(Arc::new(facts.clone())));
            if let Ok(name) = self.options.evaluate_expression(expression, &scope)
                && name.truthy()
            {
                return Ok(name.to_string());
            }
        }
        Ok(default.to_owned())
    }
}

/// Turns the fetched machines that pass the host filters into inventory hosts, with
/// `hostvar_expressions` applied.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let plain = options.flag("plain_host_names", false)?;
    let expressions =
        ExpressionEvaluator { options, strict: options.flag("fail_on_template_errors", true)? };
    let mut found = Vec::new();
    for machine in response.as_list().unwrap_or_default() {
        let default = default_host_name(machine, plain);
        let mut vars = variables(machine, &default);
        let var_equals =
            |name: &str, expected: &str| vars.get(name).and_then(Value::as_str) == Some(expected);
        let is_ready =
            || var_equals("powerstate", "running") && var_equals("provisioning_state", "succeeded");
        let is_excluded = expressions
            .any_condition_holds("default_host_filters", &vars)?
            .unwrap_or_else(|| !is_ready());
        if is_excluded
            || expressions.any_condition_holds("exclude_host_filters", &vars)? == Some(true)
            || expressions.any_condition_holds("include_host_filters", &vars)? == Some(false)
        {
            continue;
        }
        let name = expressions.host_name(&default, &vars)?;
        for (variable, expression) in options.entries("hostvar_expressions")? {
            let value = expressions.evaluate(expression, &vars)?;
            vars.extend(value.map(|value| (variable.raw_value(), value)));
        }
        found.push(FoundHost { names: vec![name], vars, ..FoundHost::default() });
    }
    let quirks = PluginQuirks {
        skip_compose: options.node("hostvar_expressions").is_some(),
        extra_groups_option: Some("conditional_groups"),
        strict_extra_groups: expressions.strict,
        ..PluginQuirks::default()
    };
    if quirks.skip_compose && !options.entries("compose")?.is_empty() {
        options.warn("`compose` is ignored because `hostvar_expressions` is set".to_owned());
    }
    Ok(DiscoveredInventory { hosts: found, quirks, ..DiscoveredInventory::default() })
}
