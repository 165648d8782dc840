//! The `hostnames` option, which determines host names. For `aws_ec2`, its entries are
//! `DescribeInstances` filter names.

use super::aws_ec2::tags;
use crate::formats::constructed::sanitize_group_name;
use crate::options::Options;
use language::diagnostic::Result;
use protocol::value::{Map, Value};

/// Filters whose value is in the instance field of the same name.
const SAME_NAME_FILTERS: &str = "architecture client-token hypervisor iam-instance-profile.arn image-id instance-id instance-lifecycle instance-type \
                    kernel-id key-name launch-time owner-id platform private-dns-name private-ip-address ramdisk-id requester-id \
                    reservation-id root-device-name root-device-type source-dest-check spot-instance-request-id subnet-id \
                    virtualization-type vpc-id";

/// The other filters, and the paths to their values.
const FILTER_PATHS: &[(&str, &str)] = &[
    ("affinity", "placement.affinity"),
    ("availability-zone", "placement.availability_zone"),
    ("block-device-mapping.attach-time", "block_device_mappings.ebs.attach_time"),
    (
        "block-device-mapping.delete-on-termination",
        "block_device_mappings.ebs.delete_on_termination",
    ),
    ("block-device-mapping.device-name", "block_device_mappings.device_name"),
    ("block-device-mapping.status", "block_device_mappings.ebs.status"),
    ("block-device-mapping.volume-id", "block_device_mappings.ebs.volume_id"),
    ("dns-name", "public_dns_name"),
    ("host-id", "placement.host_id"),
    ("instance-state-code", "state.code"),
    ("instance-state-name", "state.name"),
    ("instance.group-id", "security_groups.group_id"),
    ("instance.group-name", "security_groups.group_name"),
    ("ip-address", "public_ip_address"),
    ("launch-index", "ami_launch_index"),
    ("monitoring-state", "monitoring.state"),
    (
        "network-interface.addresses.association.ip-owner-id",
        "network_interfaces.private_ip_addresses.association.ip_owner_id",
    ),
    (
        "network-interface.addresses.association.public-ip",
        "network_interfaces.private_ip_addresses.association.public_ip",
    ),
    ("network-interface.addresses.primary", "network_interfaces.private_ip_addresses.primary"),
    (
        "network-interface.addresses.private-ip-address",
        "network_interfaces.private_ip_addresses.private_ip_address",
    ),
    ("network-interface.association.ip-owner-id", "network_interfaces.association.ip_owner_id"),
    ("network-interface.association.public-ip", "network_interfaces.association.public_ip"),
    ("network-interface.attachment.attach-time", "network_interfaces.attachment.attach_time"),
    ("network-interface.attachment.attachment-id", "network_interfaces.attachment.attachment_id"),
    (
        "network-interface.attachment.delete-on-termination",
        "network_interfaces.attachment.delete_on_termination",
    ),
    ("network-interface.attachment.device-index", "network_interfaces.attachment.device_index"),
    ("network-interface.attachment.instance-id", "instance_id"),
    ("network-interface.attachment.instance-owner-id", "owner_id"),
    ("network-interface.attachment.status", "network_interfaces.attachment.status"),
    ("network-interface.availability-zone", "placement.availability_zone"),
    ("network-interface.description", "network_interfaces.description"),
    ("network-interface.group-id", "network_interfaces.groups.group_id"),
    ("network-interface.group-name", "network_interfaces.groups.group_name"),
    (
        "network-interface.ipv6-addresses.ipv6-address",
        "network_interfaces.ipv6_addresses.ipv6_address",
    ),
    ("network-interface.mac-address", "network_interfaces.mac_address"),
    ("network-interface.network-interface-id", "network_interfaces.network_interface_id"),
    ("network-interface.owner-id", "network_interfaces.owner_id"),
    ("network-interface.private-dns-name", "network_interfaces.private_dns_name"),
    ("network-interface.source-dest-check", "network_interfaces.source_dest_check"),
    ("network-interface.status", "network_interfaces.status"),
    ("network-interface.subnet-id", "network_interfaces.subnet_id"),
    ("network-interface.vpc-id", "network_interfaces.vpc_id"),
    ("placement-group-name", "placement.group_name"),
    ("product-code", "product_codes.product_code_id"),
    ("product-code.type", "product_codes.product_code_type"),
    ("reason", "state_transition_reason"),
    ("state-reason-code", "state_reason.code"),
    ("state-reason-message", "state_reason.message"),
    ("tenancy", "placement.tenancy"),
];

/// Returns an EC2 instance's candidate host names for the entries of `hostnames`, in order.
/// Defaults to its public and private DNS names.
pub(super) fn ec2_host_names(
    instance: &Value,
    entries: &[Value],
    options: &Options<'_>,
) -> Result<Vec<String>> {
    match entries {
        [] => Ok(["dns-name", "private-dns-name"]
            .into_iter()
            .flat_map(|name| attribute_values(instance, name))
            .collect()),
        entries => resolve_host_names(entries, options, &|name| attribute_values(instance, name)),
    }
}

/// Resolves the entries of `hostnames` into host names. An entry is a string or a dictionary with
/// `name`, `prefix` and `separator`. `resolve_attribute` looks up the values of one attribute.
pub(super) fn resolve_host_names(
    entries: &[Value],
    options: &Options<'_>,
    resolve_attribute: &dyn Fn(&str) -> Vec<String>,
) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in entries {
        let Some(parts) = entry.as_map() else {
            names.extend(resolve_entry(&entry.to_string(), options, resolve_attribute)?);
            continue;
        };
        let text = |name: &str| {
            parts.get(name).filter(|value| !matches!(value, Value::Null)).map(ToString::to_string)
        };
        let Some(name) = text("name") else {
            return Err(options.invalid_option_error(
                "hostnames",
                "needs a `name` in each dictionary",
                entry,
            ));
        };
        let prefix = match text("prefix") {
            Some(prefix) => resolve_entry(&prefix, options, resolve_attribute)?.into_iter().next(),
            None => None,
        };
        let Some(name) = resolve_entry(&name, options, resolve_attribute)?.into_iter().next()
        else {
            continue;
        };
        names.push(match prefix {
            Some(prefix) => {
                format!("{prefix}{}{name}", text("separator").unwrap_or_else(|| "_".into()))
            }
            None => name,
        });
    }
    // A colon would separate host patterns.
    let allow_dashes = options.flag("use_contrib_script_compatible_sanitization", false)?;
    let sanitised = |name: String| {
        if name.contains(':') { sanitize_group_name(&name, allow_dashes) } else { name }
    };
    Ok(names.into_iter().map(sanitised).collect())
}

/// Resolves one entry such as `tag:Name | lower`: looks up its values with `resolve_attribute` and
/// applies its Jinja filters.
fn resolve_entry(
    entry: &str,
    options: &Options<'_>,
    resolve_attribute: &dyn Fn(&str) -> Vec<String>,
) -> Result<Vec<String>> {
    let Some((name, filters)) = entry.split_once('|') else { return Ok(resolve_attribute(entry)) };
    let mut names = Vec::new();
    for value in resolve_attribute(name.trim()) {
        // Anyone who can set tags controls this value, so it must never become part of the
        // expression.
        let name = options.apply_filters(&value, filters)?.to_string();
        names.extend(Some(name).filter(|name| !name.is_empty()));
    }
    Ok(names)
}

/// Returns an instance's values for an EC2 filter name or `tag:…`. An unknown name is returned
/// unchanged.
fn attribute_values(instance: &Value, name: &str) -> Vec<String> {
    if let Some(tag_spec) = name.strip_prefix("tag:") {
        return names_from_tags(&tags(instance), tag_spec);
    }
    let same_name_path = || {
        SAME_NAME_FILTERS
            .split_whitespace()
            .any(|filter| filter == name)
            .then(|| name.replace('-', "_"))
    };
    let mapped_path =
        FILTER_PATHS.iter().find(|(filter, _)| *filter == name).map(|(_, path)| (*path).to_owned());
    let Some(path) = mapped_path.or_else(same_name_path) else { return vec![name.to_owned()] };
    let step = |current: &Value, name: &str| {
        current.as_list().map_or(Some(current), <[Value]>::first)?.get(name).cloned()
    };
    let found = path.split('.').try_fold(instance.clone(), |current, name| step(&current, name));
    found.map(|value| value.to_string()).filter(|text| !text.is_empty()).into_iter().collect()
}

/// Returns the host names for a comma-separated list of tags: `Name` yields that tag's value, and
/// `Name=web` yields `Name_web` if the tag has that value.
pub(super) fn names_from_tags(tags: &Map, tag_spec: &str) -> Vec<String> {
    let name_for = |part: &str| match part.split_once('=') {
        Some((name, value)) => tags
            .get(name)
            .filter(|actual| actual.to_string() == value)
            .map(|_| format!("{name}_{value}")),
        None => tags.get(part).map(ToString::to_string),
    };
    tag_spec.split(',').filter_map(name_for).filter(|name| !name.is_empty()).collect()
}
