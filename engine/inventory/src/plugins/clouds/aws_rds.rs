//! `amazon.aws.aws_rds`: Amazon RDS databases.
//!
//! Sources: <https://docs.ansible.com/ansible/latest/collections/amazon/aws/aws_rds_inventory.html>
//! for the options,
//! <https://docs.aws.amazon.com/AmazonRDS/latest/APIReference/API_DescribeDBInstances.html> for the
//! API.

use super::aws_ec2::{
    CACHE_KEY_INPUTS, client, connection_options, credentials, fetch_enabled_regions, tags_in,
};
use crate::options::Options;
use crate::plugins::{DiscoveredInventory, FoundHost, Plugin};
use language::diagnostic::Result;
use protocol::value::{Map, Value};
use services::aws::{Client, Query, Shape};

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "amazon.aws.aws_rds",
    former_names: &[],
    file_suffixes: &["aws_rds"],
    unsupported_options: &[],
    cache_key_inputs: CACHE_KEY_INPUTS,
    group: Some("aws_rds"),
    query_service,
    hosts,
};

/// The resource kinds to list: the API action, the list element and the item type.
const KINDS: [(&str, &str, &str); 2] = [
    ("DescribeDBInstances", "DBInstances", "DBInstance"),
    ("DescribeDBClusters", "DBClusters", "DBCluster"),
];

/// Fetches the RDS instances, and with `include_clusters` the clusters, in the configured regions
/// or all regions.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let (credential_options, region, url) = connection_options(options)?;
    let credentials = credentials(&credential_options, &region, url.as_deref(), options)?;
    let client = |service: &'static str, region: &str| {
        client(service, region, url.as_deref(), &credential_options, &credentials, options)
    };
    let mut regions = options.strings("regions")?;
    if regions.is_empty() {
        regions = fetch_enabled_regions(&client("ec2", &region), options)?;
    }
    let kinds = if options.flag("include_clusters", false)? { &KINDS[..] } else { &KINDS[..1] };
    let filters = Value::from(options.dictionary("filters")?);
    let strict = options.flag("strict_permissions", true)?;
    let mut requests = Vec::new();
    for (action, list, structure) in kinds {
        for region in &regions {
            requests.push((client("rds", region), *action, *list, *structure));
        }
    }
    let found =
        services::map_parallel(
            &requests,
            |(client, action, list, structure)| match fetch_databases(
                client, action, list, structure, &filters,
            ) {
                Err(failure) if !strict && failure.status == Some(403) => {
                    options.warn(format!("a region is skipped: {}", failure.summary));
                    Ok(Vec::new())
                }
                response => response,
            },
        );
    Ok(Value::list(found.map_err(|failure| options.service_error(*failure))?.into_iter().flatten()))
}

/// Fetches all pages of the RDS call `action` with these filters. `list` is the XML element that
/// contains the results, and `structure` is the item type.
fn fetch_databases(
    client: &Client<'_>,
    action: &'static str,
    list: &str,
    structure: &'static str,
    filters: &Value,
) -> services::Result<Vec<Value>> {
    let mut query = Query::new(action, "2014-10-31");
    // Of the instance filters, only `db-cluster-id` applies to clusters.
    let is_applicable = |name: &str| structure == "DBInstance" || name == "db-cluster-id";
    let applicable =
        filters.as_map().into_iter().flatten().filter(|(name, _)| is_applicable(&name.to_string()));
    for (number, (name, values)) in applicable.enumerate() {
        let start = format!("Filters.Filter.{}", number + 1);
        query = query.with(format!("{start}.Name"), name.to_string());
        let values = values.as_list().map_or_else(|| vec![values.clone()], <[Value]>::to_vec);
        for (value_index, value) in values.iter().enumerate() {
            query =
                query.with(format!("{start}.Values.Value.{}", value_index + 1), value.to_string());
        }
    }
    let result = format!("{action}Result");
    let mut databases = Vec::new();
    client.for_each_page(&query, "Marker", |response| {
        for (_, id) in
            response.element_at(&[&result, list]).into_iter().flat_map(|id| response.children(id))
        {
            databases.push(Value::from(Shape(structure).read(response, id)));
        }
        response.text_at(&[&result, "Marker"])
    })?;
    Ok(databases)
}

/// Converts the fetched databases that have one of the requested statuses to inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let statuses = options.strings_or("statuses", &["creating", "available"])?;
    let (prefix, suffix) = (
        options.string(&["hostvars_prefix"])?.unwrap_or_default(),
        options.string(&["hostvars_suffix"])?.unwrap_or_default(),
    );
    let mut found = Vec::new();
    for database in response.as_list().unwrap_or_default() {
        let text = |names: [&str; 2]| {
            names
                .iter()
                .find_map(|name| database.get(name))
                .map(ToString::to_string)
                .unwrap_or_default()
        };
        if !statuses
            .iter()
            .any(|wanted| wanted == "all" || *wanted == text(["db_instance_status", "status"]))
        {
            continue;
        }
        let mut vars = database.as_map().cloned().unwrap_or_default();
        let tags = tags_in(database, "tag_list");
        let zone = database
            .get("availability_zone")
            .or_else(|| database.get("availability_zones")?.as_list()?.first());
        let zone = zone.map(ToString::to_string).unwrap_or_default();
        let region: String = zone.chars().take(zone.chars().count().saturating_sub(1)).collect();
        let extra_vars = [
            ("rds_tags", Value::from(tags.clone())),
            ("tags", tags.into()),
            ("region", region.into()),
        ];
        vars.extend(extra_vars.map(|(name, value)| (Value::str(name), value)));
        // Expressions can use the names both with and without the prefix and suffix.
        let expression_vars = vars.clone();
        let vars: Map = vars
            .into_iter()
            .map(|(name, value)| (Value::from(format!("{prefix}{name}{suffix}")), value))
            .collect();
        found.push(FoundHost {
            names: vec![text(["db_instance_identifier", "db_cluster_identifier"])],
            vars,
            expression_vars,
            ..FoundHost::default()
        });
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}
