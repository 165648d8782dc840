//! `amazon.aws.aws_ec2`: Amazon EC2 instances.
//!
//! Sources: <https://docs.ansible.com/ansible/latest/collections/amazon/aws/aws_ec2_inventory.html>
//! for the options,
//! <https://docs.aws.amazon.com/AWSEC2/latest/APIReference/API_DescribeInstances.html> for the API.

use crate::options::Options;
use crate::plugins::{CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, Unsupported};
use language::diagnostic::{Diagnostic, Result};
use protocol::value::{Map, Value};
use services::aws::{
    Client, CredentialChain, CredentialOptions, Credentials, Query, Shape, XmlResponse,
    resolve_endpoint,
};
use std::collections::{BTreeMap, HashSet};

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "amazon.aws.aws_ec2",
    former_names: &[],
    file_suffixes: &["aws_ec2"],
    unsupported_options: &[
        Unsupported::Enabled("route53_enabled"),
        Unsupported::Enabled("use_ssm_inventory"),
    ],
    cache_key_inputs: CACHE_KEY_INPUTS,
    group: Some("aws_ec2"),
    query_service,
    hosts,
};

/// The AWS tools' environment variables and configuration files.
pub(in crate::plugins) const CACHE_KEY_INPUTS: CacheKeyInputs = CacheKeyInputs {
    env_prefixes: &["AWS_"],
    files: |options| {
        Ok(["~/.aws/config", "~/.aws/credentials"]
            .map(|path| options.environment.expand_path(path))
            .to_vec())
    },
};

const API_VERSION: &str = "2016-11-15";
/// The default state filter. Without it, terminated instances appear in responses for an hour.
const DEFAULT_STATES: [&str; 4] = ["running", "pending", "stopping", "stopped"];

/// One filter with its values.
type Filter = (String, Vec<String>);

/// Reads the AWS connection options. Returns the credential options, the region for STS and for
/// listing regions, and the endpoint URL if it is set.
pub(in crate::plugins) fn connection_options(
    options: &Options<'_>,
) -> Result<(CredentialOptions, String, Option<String>)> {
    let environment = &options.environment;
    let conflict_error = |summary: String, hint: &str| {
        Box::new(Diagnostic::input(summary).at(options.file.place()).hint(hint))
    };
    let key_names = ["access_key", "aws_access_key_id", "aws_access_key"];
    let key = options.string_or_env(&key_names, &["AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"])?;
    let secret = options.string_or_env(
        &["secret_key", "aws_secret_access_key", "aws_secret_key"],
        &["AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY"],
    )?;
    let token = options.string_or_env(
        &["session_token", "aws_session_token"],
        &["AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN"],
    )?;
    let profile = options.string(&["profile", "aws_profile"])?;
    // The file takes precedence over the environment. A key and a profile from the same place may
    // belong to different accounts.
    let conflicting_profile = if options.string(&key_names)?.is_some() {
        profile.as_deref()
    } else {
        environment
            .first_set(&["AWS_PROFILE", "AWS_DEFAULT_PROFILE"])
            .filter(|_| key.is_some() && profile.is_none())
    };
    if let Some(profile) = conflicting_profile {
        let summary = format!("`access_key` and `profile` ({profile}) are mutually exclusive");
        return Err(conflict_error(
            summary,
            "remove one of them; AWS_ACCESS_KEY_ID and AWS_PROFILE also set them",
        ));
    }
    if profile.is_none() && key.is_some() != secret.is_some() {
        let summary = "`access_key` and `secret_key` must be set together".to_owned();
        return Err(conflict_error(
            summary,
            "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY also set them",
        ));
    }
    let credential_options = CredentialOptions {
        key: key
            .zip(secret)
            .filter(|_| profile.is_none())
            .map(|(key, secret)| (key, secret, token)),
        profile,
        role: options.string(&["assume_role_arn", "iam_role_arn"])?,
    };
    let chain = CredentialChain::new(environment, "");
    // The first of `regions` is at least in the right partition, such as China or GovCloud.
    let region = options
        .string_or_env(&["region", "aws_region"], &["AWS_REGION", "AWS_DEFAULT_REGION"])?
        .or_else(|| {
            chain.profiles.get(chain.profile(&credential_options), "region").map(str::to_owned)
        })
        .or(options.strings("regions")?.into_iter().next())
        .unwrap_or_else(|| "us-east-1".into());
    let url = options.string_or_env(&["endpoint_url", "aws_endpoint_url"], &["AWS_URL"])?;
    Ok((credential_options, region, url.map(|url| url.trim_end_matches('/').to_owned())))
}

/// Resolves the credentials. `url` replaces the STS endpoint for assuming the chosen role.
pub(in crate::plugins) fn credentials(
    credential_options: &CredentialOptions,
    region: &str,
    url: Option<&str>,
    options: &Options<'_>,
) -> Result<Credentials> {
    let mut environment = options.environment.clone();
    if let Some(url) = url.filter(|_| credential_options.role.is_some()) {
        environment.set("AWS_ENDPOINT_URL_STS", url);
    }
    CredentialChain::new(&environment, region)
        .resolve(credential_options)
        .map_err(|failure| options.service_error(*failure))
}

/// Returns a client for an AWS service in one region, at `url` or else at its default endpoint.
pub(in crate::plugins) fn client<'a>(
    service: &'static str,
    region: &str,
    url: Option<&str>,
    credential_options: &CredentialOptions,
    credentials: &Credentials,
    options: &'a Options<'_>,
) -> Client<'a> {
    let chain = CredentialChain::new(&options.environment, region);
    let default_endpoint = || {
        resolve_endpoint(
            service,
            region,
            chain.profile(credential_options),
            &chain.profiles,
            &options.environment,
        )
    };
    let endpoint = url.map_or_else(default_endpoint, |url| url.trim_end_matches('/').to_owned());
    Client {
        service,
        region: region.to_owned(),
        endpoint,
        credentials: credentials.clone(),
        around: &options.environment,
    }
}

/// Fetches the EC2 instances that pass the include and exclude filters, in the configured regions
/// or all regions, sorted by ID.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let (credential_options, default_region, url) = connection_options(options)?;
    let credentials = credentials(&credential_options, &default_region, url.as_deref(), options)?;
    let client = |region: &str| {
        client("ec2", region, url.as_deref(), &credential_options, &credentials, options)
    };
    let mut regions = options.strings("regions")?;
    if regions.is_empty() {
        regions = fetch_enabled_regions(&client(&default_region), options)?;
    }
    let strict = options.flag("strict_permissions", true)?;
    let (excluded, included) =
        (filters(options, "exclude_filters")?, include_filter_sets(options)?);
    // Query the exclude filters too, because only the service can evaluate a filter.
    let requests: Vec<(bool, &Vec<Filter>, &String)> = [(false, &excluded), (true, &included)]
        .into_iter()
        .flat_map(|(is_include, filters)| filters.iter().map(move |filters| (is_include, filters)))
        .flat_map(|(is_include, filters)| {
            regions.iter().map(move |region| (is_include, filters, region))
        })
        .collect();
    let responses =
        services::map_parallel(&requests, |(_, filters, region)| {
            match fetch_instances(&client(region), filters) {
                Err(failure) if !strict && failure.status == Some(403) => {
                    options.warn(format!("a region is skipped: {}", failure.summary));
                    Ok(Vec::new())
                }
                response => response,
            }
        })
        .map_err(|failure| options.service_error(*failure))?;
    let id =
        |instance: &Value| instance.get("instance_id").map(ToString::to_string).unwrap_or_default();
    let instances_matching = |include: bool| {
        requests
            .iter()
            .zip(&responses)
            .filter(move |((is_include, ..), _)| *is_include == include)
            .flat_map(|(_, found)| found)
    };
    let excluded_ids: HashSet<String> = instances_matching(false).map(id).collect();
    let found: BTreeMap<String, &Value> = instances_matching(true)
        .map(|instance| (id(instance), instance))
        .filter(|(id, _)| !excluded_ids.contains(id))
        .collect();
    Ok(Value::list(found.into_values().cloned()))
}

/// Returns the regions that the account has enabled.
pub(in crate::plugins) fn fetch_enabled_regions(
    client: &Client<'_>,
    options: &Options<'_>,
) -> Result<Vec<String>> {
    let response =
        client.send_query(&Query::new("DescribeRegions", API_VERSION)).map_err(|failure| {
            options.service_error(failure.note("with `regions`, the list of regions is not needed"))
        })?;
    let regions =
        response.element_at(&["regionInfo"]).into_iter().flat_map(|id| response.children(id));
    Ok(regions
        .filter_map(|(_, region)| response.child(region, "regionName"))
        .map(|name| response.content(name))
        .collect())
}

/// Fetches the instances that match one filter set, each with its reservation, owner and requester
/// IDs.
fn fetch_instances(client: &Client<'_>, filters: &[Filter]) -> services::Result<Vec<Value>> {
    let mut query = Query::new("DescribeInstances", API_VERSION);
    for (number, (name, values)) in filters.iter().enumerate() {
        query = query.with(format!("Filter.{}.Name", number + 1), name);
        for (value_index, value) in values.iter().enumerate() {
            query = query.with(format!("Filter.{}.Value.{}", number + 1, value_index + 1), value);
        }
    }
    let mut instances = Vec::new();
    client.for_each_page(&query, "NextToken", |response| {
        for (_, reservation) in response
            .element_at(&["reservationSet"])
            .into_iter()
            .flat_map(|id| response.children(id))
        {
            append_reservation_instances(response, reservation, &mut instances);
        }
        response.text_at(&["nextToken"])
    })?;
    Ok(instances)
}

/// Appends the instances of one reservation in the XML response to `instances`, with the
/// reservation, owner and requester IDs.
fn append_reservation_instances(
    response: &XmlResponse,
    reservation: usize,
    instances: &mut Vec<Value>,
) {
    let text = |name: &str| {
        response
            .child(reservation, name)
            .map_or(Value::str(""), |id| Value::from(response.content(id)))
    };
    let reservation_fields = [
        ("owner_id", text("ownerId")),
        ("reservation_id", text("reservationId")),
        ("requester_id", text("requesterId")),
    ];
    for (_, id) in
        response.child(reservation, "instancesSet").into_iter().flat_map(|id| response.children(id))
    {
        let mut instance = Shape("Instance").read(response, id);
        instance.extend(
            reservation_fields.iter().map(|(name, value)| (Value::str(name), value.clone())),
        );
        instances.push(Value::from(instance));
    }
}

/// Returns the filter sets listed in an option.
fn filters(options: &Options<'_>, name: &str) -> Result<Vec<Vec<Filter>>> {
    options.list(name)?.iter().map(|set| parse_filter_set(set, options, name)).collect()
}

/// Returns the filter sets to query: `filters` and each entry of `include_filters`, or one default
/// set if neither is given.
fn include_filter_sets(options: &Options<'_>) -> Result<Vec<Vec<Filter>>> {
    let mut sets = filters(options, "include_filters")?;
    let filters_option = options.value(&["filters"])?.filter(Value::truthy);
    if filters_option.is_some() || sets.is_empty() {
        sets.insert(
            0,
            parse_filter_set(
                &filters_option.unwrap_or_else(|| Map::default().into()),
                options,
                "filters",
            )?,
        );
    }
    Ok(sets)
}

/// Converts a dictionary into EC2 filters. Adds a filter that excludes terminated instances, unless
/// the dictionary filters by state.
fn parse_filter_set(set: &Value, options: &Options<'_>, name: &str) -> Result<Vec<Filter>> {
    let pairs = set.as_map().ok_or_else(|| {
        options.invalid_option_error(name, "must map filter names to values", set)
    })?;
    let texts = |value: &Value| {
        value.as_list().map_or_else(
            || vec![filter_text(value)],
            |items| items.iter().map(filter_text).collect(),
        )
    };
    let mut filters: Vec<Filter> =
        pairs.iter().map(|(name, value)| (name.to_string(), texts(value))).collect();
    if !filters.iter().any(|(name, _)| name == "instance-state-name") {
        filters.push(("instance-state-name".into(), DEFAULT_STATES.map(str::to_owned).to_vec()));
    }
    Ok(filters)
}

/// Returns a filter value as a string. Booleans are lowercase, because the API accepts `true` but
/// not `True`.
fn filter_text(value: &Value) -> String {
    value.as_bool().map_or_else(|| value.to_string(), |flag| flag.to_string())
}

/// Turns the fetched instances into inventory hosts, named by the option `hostnames`.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let hostname_entries = options.list("hostnames")?;
    let allow_duplicates = options.flag("allow_duplicated_hosts", false)?;
    let tag_keys = options.flag("use_contrib_script_compatible_ec2_tag_keys", false)?;
    let (prefix, suffix) = (
        options.string(&["hostvars_prefix"])?.unwrap_or_default(),
        options.string(&["hostvars_suffix"])?.unwrap_or_default(),
    );
    let mut found = Vec::new();
    for instance in response.as_list().unwrap_or_default() {
        let mut host_names =
            crate::plugins::hostnames::ec2_host_names(instance, &hostname_entries, options)?;
        if !allow_duplicates {
            host_names.truncate(1);
        }
        if !host_names.is_empty() {
            let vars = variables(instance, tag_keys);
            let with_affixes = |(name, value): (Value, Value)| {
                (Value::from(format!("{prefix}{name}{suffix}")), value)
            };
            let vars = if prefix.is_empty() && suffix.is_empty() {
                vars
            } else {
                vars.into_iter().map(with_affixes).collect()
            };
            found.push(FoundHost { names: host_names, vars, ..FoundHost::default() });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

/// Returns the host variables of an instance: its attributes, its tags by name and the region of
/// its zone. `tag_keys` adds `ec2_tag_<name>` for each tag.
fn variables(instance: &Value, tag_keys: bool) -> Map {
    let mut vars = instance.as_map().cloned().unwrap_or_default();
    let tags = tags(instance);
    if tag_keys {
        vars.extend(
            tags.iter()
                .map(|(name, value)| (Value::from(format!("ec2_tag_{name}")), value.clone())),
        );
    }
    vars.insert(Value::str("ec2_tags"), tags.clone().into());
    vars.insert(Value::str("tags"), tags.into());
    if let Some(mut placement) = instance.get("placement").and_then(Value::as_map).cloned() {
        let zone = placement.get("availability_zone").map(ToString::to_string).unwrap_or_default();
        let region: String = zone.chars().take(zone.chars().count().saturating_sub(1)).collect();
        placement.insert(Value::str("region"), region.into());
        vars.insert(Value::str("placement"), placement.into());
    }
    vars
}

/// Returns an instance's tags by name.
pub(in crate::plugins) fn tags(instance: &Value) -> Map {
    tags_in(instance, "tags")
}

/// Converts the list of key-value tags in the field `list` to a map.
pub(in crate::plugins) fn tags_in(resource: &Value, list: &str) -> Map {
    let text = |tag: &Value, name: &str| tag.get(name).cloned().unwrap_or(Value::str(""));
    resource
        .get(list)
        .and_then(Value::as_list)
        .unwrap_or_default()
        .iter()
        .map(|tag| (text(tag, "key"), text(tag, "value")))
        .collect()
}
