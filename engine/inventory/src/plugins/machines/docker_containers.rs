//! `community.docker.docker_containers`: Docker containers.
//!
//! Sources:
//! <https://docs.ansible.com/ansible/latest/collections/community/docker/docker_containers_inventory.html>
//! for the options, <https://docs.docker.com/reference/api/engine/> for the API.

use crate::options::Options;
use crate::plugins::{
    CacheKeyInputs, DiscoveredInventory, FoundHost, Plugin, controller_module_host,
};
use host::clients::docker::Engine;
use language::diagnostic::{Diagnostic, Result};
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use services::Failure;
use std::time::Duration;

pub(in crate::plugins) const PLUGIN: Plugin = Plugin {
    name: "community.docker.docker_containers",
    former_names: &[],
    file_suffixes: &["docker"],
    unsupported_options: &[],
    cache_key_inputs: CacheKeyInputs::from_env_prefixes(&["DOCKER_"]),
    group: None,
    query_service,
    hosts,
};

/// The Docker connection options, from the file and the environment.
struct Connection {
    address: String,
    version: String,
    timeout: u64,
    tls: bool,
    validate_certs: bool,
    tls_hostname: Option<String>,
    ca_path: Option<String>,
    client_cert: Option<String>,
    client_key: Option<String>,
    use_ssh_client: bool,
}

impl Connection {
    fn new(options: &Options<'_>) -> Result<Connection> {
        let text = |names: &[&str], variable: &str| {
            Ok::<_, Box<Diagnostic>>(
                options
                    .string(names)?
                    .or_else(|| options.environment.get(variable).map(str::to_owned)),
            )
        };
        let in_cert_dir = |file: &str| {
            options
                .environment
                .get("DOCKER_CERT_PATH")
                .map(|directory| format!("{directory}/{file}"))
        };
        let default_timeout =
            options.environment.get("DOCKER_TIMEOUT").and_then(|text| text.parse().ok());
        Ok(Connection {
            address: text(&["docker_host", "docker_url"], "DOCKER_HOST")?.map_or_else(
                || "unix:///var/run/docker.sock".into(),
                |address| address.replace("http+unix://", "unix:///"),
            ),
            version: text(&["api_version", "docker_api_version"], "DOCKER_API_VERSION")?
                .unwrap_or_else(|| "auto".into()),
            timeout: options.number("timeout", default_timeout.unwrap_or(60))?,
            tls: options.flag_or_env(&["tls"], "DOCKER_TLS", false)?,
            validate_certs: options.flag_or_env(
                &["validate_certs", "tls_verify"],
                "DOCKER_TLS_VERIFY",
                false,
            )?,
            tls_hostname: text(&["tls_hostname"], "DOCKER_TLS_HOSTNAME")?,
            ca_path: options
                .string(&["ca_path", "ca_cert", "tls_ca_cert", "cacert_path"])?
                .or_else(|| in_cert_dir("ca.pem")),
            client_cert: options
                .string(&["client_cert", "tls_client_cert", "cert_path"])?
                .or_else(|| in_cert_dir("cert.pem")),
            client_key: options
                .string(&["client_key", "tls_client_key", "key_path"])?
                .or_else(|| in_cert_dir("key.pem")),
            use_ssh_client: options.flag("use_ssh_client", false)?,
        })
    }

    fn docker_engine(&self, options: &Options<'_>) -> Engine {
        let path =
            |text: &Option<String>| text.as_ref().map(|text| options.environment.expand_path(text));
        Engine {
            address: self.address.clone(),
            version: Some(self.version.clone()).filter(|version| version != "auto"),
            timeout: Duration::from_secs(self.timeout),
            tls: self.tls,
            validate_certs: self.validate_certs,
            tls_hostname: self.tls_hostname.clone(),
            ca_path: path(&self.ca_path),
            client_certificate: path(&self.client_cert)
                .map(|certificate| (certificate, path(&self.client_key))),
        }
    }

    /// Returns these settings as the `ansible_docker_*` variables that the collection's connection
    /// plugin reads.
    fn variables(&self) -> Map {
        let text = |text: &Option<String>| text.as_ref().map(Value::str);
        let settings = [
            ("docker_host", Some(Value::str(&self.address))),
            ("api_version", Some(Value::str(&self.version))),
            ("timeout", Some(Value::from(self.timeout))),
            ("tls", Some(Value::Bool(self.tls))),
            ("validate_certs", Some(Value::Bool(self.validate_certs))),
            ("use_ssh_client", Some(Value::Bool(self.use_ssh_client))),
            ("tls_hostname", text(&self.tls_hostname)),
            ("ca_path", text(&self.ca_path)),
            ("client_cert", text(&self.client_cert)),
            ("client_key", text(&self.client_key)),
        ];
        settings
            .into_iter()
            .filter_map(|(name, value)| {
                Some((Value::from(format!("ansible_docker_{name}")), value?))
            })
            .collect()
    }
}

/// Lists all containers of the Docker Engine, including stopped ones, and returns their inspect
/// data.
fn query_service(options: &Options<'_>) -> Result<Value> {
    let engine = Connection::new(options)?.docker_engine(options);
    let fetch = |path: &str| {
        let response = controller_module_host().docker_get(&engine, path);
        response.map(|json| json.map(|json| Value::from_json(&json))).map_err(|error| {
            Box::new(match error {
                ModuleError::Failed(failure) => {
                    let api_failure = Failure::new(failure.message.clone());
                    if engine.address.starts_with("unix:") {
                        api_failure.hint(
                            "check that it is running and that this user can access its socket",
                        )
                    } else {
                        api_failure
                    }
                }
                ModuleError::Unknown(reason) => Failure::new(reason),
            })
        })
    };
    let listing = fetch("/containers/json?all=1")
        .map_err(|failure| options.service_error(*failure))?
        .unwrap_or_default();
    let ids: Vec<String> = listing
        .as_list()
        .unwrap_or_default()
        .iter()
        .filter_map(|container| container.get("Id"))
        .map(ToString::to_string)
        .collect();
    // Skip containers that were removed after they were listed.
    let found = services::map_parallel(&ids, |id| fetch(&format!("/containers/{id}/json")));
    Ok(Value::list(found.map_err(|failure| options.service_error(*failure))?.into_iter().flatten()))
}

/// Turns the inspected containers that pass `filters` into inventory hosts.
fn hosts(response: &Value, options: &Options<'_>) -> Result<DiscoveredInventory> {
    let connection = Connection::new(options)?;
    let verbose = options.flag("verbose_output", false)?;
    let legacy = options.flag("add_legacy_groups", false)?;
    let mut found = Vec::new();
    for container in response.as_list().unwrap_or_default() {
        let text = |name: &str| container.get(name).map(ToString::to_string).unwrap_or_default();
        let (id, full_name) = (text("Id"), text("Name"));
        let name = full_name.trim_start_matches('/').to_owned();
        let short_id: String = id.chars().take(13).collect();
        let mut vars = Map::from_iter([
            (Value::str("docker_name"), Value::str(&name)),
            (Value::str("docker_short_id"), Value::str(&short_id)),
        ]);
        let mut groups = Vec::new();
        let config = container.get("Config");
        let label = |name: &str| config?.get("Labels")?.get(name).map(ToString::to_string);
        let is_running = container
            .get("State")
            .and_then(|state| state.get("Running"))
            .is_some_and(Value::truthy);
        if legacy {
            let image = config
                .and_then(|config| config.get("Image"))
                .map(ToString::to_string)
                .unwrap_or_default();
            let state = if is_running { "running" } else { "stopped" };
            groups.extend([
                id,
                name.clone(),
                short_id,
                format!("image_{image}"),
                connection.address.clone(),
                state.into(),
            ]);
        }
        // For example, `HostConfig` becomes `docker_hostconfig`.
        let attributes = container.as_map().into_iter().flatten();
        let mut expression_vars: Map = attributes
            .map(|(key, value)| {
                (Value::from(format!("docker_{}", key.to_string().to_lowercase())), value.clone())
            })
            .collect();
        for (variable, label) in [
            ("stack", label("com.docker.stack.namespace")),
            ("service", label("com.docker.swarm.service.name")),
        ] {
            if let Some(label) = label {
                groups.extend(legacy.then(|| format!("{variable}_{label}")));
                expression_vars
                    .insert(Value::from(format!("docker_{variable}")), Value::from(label));
            }
        }
        vars.extend(connection_variables(&name, container, &connection, options)?);
        if verbose {
            vars.extend(expression_vars.clone());
        }
        let names = [("inventory_hostname", Value::str(&name))]
            .map(|(key, value)| (Value::str(key), value));
        let filter_vars: Map = vars
            .iter()
            .chain(&expression_vars)
            .map(|(key, value)| (key.clone(), value.clone()))
            .chain(names)
            .collect();
        if passes_filters(&filter_vars, options)? {
            found.push(FoundHost { names: vec![name], vars, expression_vars, groups });
        }
    }
    Ok(DiscoveredInventory { hosts: found, ..DiscoveredInventory::default() })
}

/// Returns the connection variables of a container for the configured `connection_type`.
fn connection_variables(
    name: &str,
    container: &Value,
    connection: &Connection,
    options: &Options<'_>,
) -> Result<Map> {
    let kind = options.string(&["connection_type"])?.unwrap_or_else(|| "docker-api".into());
    let plugin_vars = |plugin: &str| {
        [("ansible_host", Value::str(name)), ("ansible_connection", Value::str(plugin))]
            .map(|(key, value)| (Value::str(key), value))
    };
    match kind.as_str() {
        "docker-cli" => Ok(Map::from_iter(plugin_vars("community.docker.docker"))),
        "docker-api" => {
            let mut vars = Map::from_iter(plugin_vars("community.docker.docker_api"));
            if options.flag("configure_docker_daemon", true)? {
                vars.extend(connection.variables());
            }
            Ok(vars)
        }
        "ssh" => {
            let port = options.string(&["private_ssh_port"])?.unwrap_or_else(|| "22".into());
            let ports = container.get("NetworkSettings").and_then(|settings| settings.get("Ports"));
            let port_binding = ports
                .and_then(|ports| ports.get(&format!("{port}/tcp")))
                .and_then(Value::as_list)
                .and_then(<[Value]>::first);
            let part =
                |key: &str| port_binding.and_then(|port_binding| port_binding.get(key)).cloned();
            let address = match part("HostIp") {
                Some(address) if address.as_str() == Some("0.0.0.0") => Value::from(
                    options.string(&["default_ip"])?.unwrap_or_else(|| "127.0.0.1".into()),
                ),
                address => address.unwrap_or_else(|| Value::str("")),
            };
            let port = part("HostPort").unwrap_or(Value::Int(0));
            Ok(Map::from_iter([
                (Value::str("ansible_ssh_host"), address),
                (Value::str("ansible_ssh_port"), port),
            ]))
        }
        _ => Err(options.invalid_option_error(
            "connection_type",
            "must be `ssh`, `docker-cli` or `docker-api`",
            &Value::from(kind),
        )),
    }
}

/// Returns true if the first matching entry of `filters` includes the container, or if no entry
/// matches.
fn passes_filters(filter_vars: &Map, options: &Options<'_>) -> Result<bool> {
    for filter in options.items("filters")? {
        if filter.get("include").is_some() == filter.get("exclude").is_some() {
            let expected = "needs either `include` or `exclude` in each entry";
            return Err(options.invalid_option_error("filters", expected, &filter.raw_value()));
        }
        for (name, is_include) in [("include", true), ("exclude", false)] {
            if let Some(condition) = filter.get(name)
                && options.condition_holds(condition, filter_vars)?
            {
                return Ok(is_include);
            }
        }
    }
    Ok(true)
}
