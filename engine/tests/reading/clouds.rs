//! Cloud inventory plugins, against local mock APIs built from the documented responses. The
//! original plugins produce the same hosts from these responses.

use crate::support::launcher;
use serde_json::{Value, json};
use services::test_support::{serve, serve_with_headers};

/// Lists an inventory file with only `variables` in the environment. Returns the JSON inventory and
/// stderr.
pub(crate) fn list_inventory(
    name: &str,
    text: &str,
    variables: &[(&str, &str)],
) -> (Value, String) {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join(name), text).unwrap();
    let mut command = launcher::engine();
    command
        .args(["inventory", "--list", "-i", name])
        .current_dir(directory.path())
        .env_clear()
        .env("HOME", directory.path());
    let output = command.envs(variables.iter().copied()).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    (serde_json::from_slice(&output.stdout).unwrap_or_default(), stderr)
}

/// The variables of a host.
pub(crate) fn host_vars<'a>(inventory: &'a Value, name: &str) -> &'a Value {
    inventory
        .pointer(&format!("/_meta/hostvars/{name}"))
        .unwrap_or_else(|| panic!("no {name} in {inventory:#}"))
}

#[test]
fn google_instances() {
    let network = |of: &str| {
        format!("https://www.googleapis.com/compute/v1/projects/p/regions/eu/subnetworks/{of}")
    };
    let (url, requests) = serve(move |target, _| {
        let zone = "https://www.googleapis.com/compute/v1/projects/p/zones/eu-a";
        let instance = |name: &str, access_configs: Value| {
            let interfaces = json!([{"networkIP": "10.0.0.1", "subnetwork": network("inner"), "accessConfigs": access_configs}]);
            let metadata = json!({"items": [{"key": "role", "value": "web"}]});
            json!({"name": name, "zone": zone, "status": "RUNNING", "labels": {"env": "prod"}, "metadata": metadata, "networkInterfaces": interfaces,
                   "disks": [{"source": format!("{zone}/disks/{name}")}]})
        };
        let body = match target {
            "/v1/projects/p/aggregated/instances?filter=%28status%20%3D%20RUNNING%29" => {
                json!({"nextPageToken": "t+", "items": {"zones/eu-a": {"instances": [instance("a", json!([{"natIP": "34.0.0.1"}]))]},
                       "zones/eu-b": {"warning": {"code": "NO_RESULTS_ON_PAGE"}}}})
            }
            "/v1/projects/p/aggregated/instances?filter=%28status%20%3D%20RUNNING%29&pageToken=t%2B" =>
            {
                json!({"items": {"zones/eu-a": {"instances": [instance("b", json!([]))]}}})
            }
            "/v1/projects/p/aggregated/disks" => {
                let image = "https://www.googleapis.com/compute/v1/projects/debian-cloud/global/images/debian-12";
                json!({"items": {"zones/eu-a": {"disks": [{"selfLink": format!("{zone}/disks/a"), "name": "a", "sourceImage": image}]}}})
            }
            _ => {
                return (
                    403,
                    json!({"error": {"code": 403, "message": "Not for you."}}).to_string(),
                );
            }
        };
        (200, body.to_string())
    });
    let environment = [("CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE", format!("{url}/v1/"))];
    let environment: Vec<(&str, &str)> =
        environment.iter().map(|(name, value)| (*name, value.as_str())).collect();
    let text = "plugin: google.cloud.gcp_compute\nauth_kind: accesstoken\naccess_token: t\nprojects: [p]\nfilters: [status = RUNNING]\n\
                retrieve_image_info: true\nkeyed_groups: [{key: labels, prefix: gcp}]\n";
    let (found, stderr) = list_inventory("my.gcp.yml", text, &environment);
    assert_eq!(found["gcp_env_prod"]["hosts"], json!(["34.0.0.1", "10.0.0.1"]), "{stderr}");
    let first = host_vars(&found, "34.0.0.1");
    assert_eq!(
        (&first["zone"], &first["metadata"], &first["image"]),
        (&json!("eu-a"), &json!({"role": "web"}), &json!("debian-12"))
    );
    assert_eq!(first["networkInterfaces"][0]["subnetwork"]["region"], "eu");
    assert_eq!(requests.lock().unwrap().len(), 3);
    let (_, stderr) = list_inventory("my.gcp.yml", &text.replace("[p]", "[other]"), &environment);
    assert!(stderr.contains("403 Said") && stderr.contains("Not for you."), "{stderr}");
}

#[test]
fn aws_databases_use_the_selected_profile() {
    let (url, requests) = serve(|_, _| (200, "<DescribeDBInstancesResponse/>".into()));
    let config = tempfile::NamedTempFile::new().unwrap();
    let keys = "aws_access_key_id = A\naws_secret_access_key = B";
    std::fs::write(&config, format!("[default]\nendpoint_url = {url}/usual\n[profile own]\nendpoint_url = {url}/own\n{keys}\n")).unwrap();
    let environment = [
        ("AWS_CONFIG_FILE", config.path().to_str().unwrap()),
        ("AWS_EC2_METADATA_DISABLED", "true"),
    ];
    let (_, stderr) = list_inventory(
        "aws_rds.yml",
        "plugin: aws_rds\nprofile: own\nregions: [eu-west-1]\n",
        &environment,
    );
    let requests = format!("{:?}", requests.lock().unwrap());
    assert!(requests.contains("/own") && !requests.contains("/usual"), "{requests} {stderr}");
}

#[test]
fn azure_machines() {
    let (url, requests) = serve_with_headers(|base_url, target, body| {
        let group = "/subscriptions/s/resourceGroups/RG/providers";
        let machine = |name: &str, system: &str| {
            let disk = json!({"osDisk": {"osType": system, "managedDisk": {"id": "/d"}}});
            let interfaces = json!({"networkInterfaces": [{"id": format!("{group}/Microsoft.Network/networkInterfaces/{name}")}]});
            json!({"id": format!("{group}/Microsoft.Compute/virtualMachines/{name}"), "name": name, "location": "eu", "tags": {"role": name},
                   "properties": {"provisioningState": "Succeeded", "storageProfile": disk, "networkProfile": interfaces}})
        };
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let output = match path {
            "/metadata/endpoints" => {
                json!({"authentication": {"loginEndpoint": base_url}, "resourceManager": base_url})
            }
            "/t/oauth2/v2.0/token"
                if body.contains("client_secret=s&") || body.ends_with("client_secret=s") =>
            {
                json!({"access_token": "x"})
            }
            "/t/oauth2/v2.0/token" => {
                return (
                    401,
                    String::new(),
                    json!({"error": "invalid_client", "error_description": "AADSTS7000215"})
                        .to_string(),
                );
            }
            "/subscriptions/s/providers/Microsoft.Compute/virtualMachines"
                if query.contains("statusOnly") =>
            {
                json!({"value": []})
            }
            "/subscriptions/s/providers/Microsoft.Compute/virtualMachines"
                if query.contains("page=2") =>
            {
                json!({"value": [machine("b", "Linux")]})
            }
            "/subscriptions/s/providers/Microsoft.Compute/virtualMachines" => {
                json!({"value": [machine("a", "Linux"), machine("off", "Linux")], "nextLink": format!("{base_url}{path}?page=2")})
            }
            path if path.ends_with("/off/instanceView") => {
                json!({"statuses": [{"code": "PowerState/deallocated"}]})
            }
            path if path.ends_with("/instanceView") => {
                json!({"statuses": [{"code": "PowerState/running"}], "computerName": "inner"})
            }
            path if path.ends_with("/networkInterfaces/a") => {
                let address =
                    json!({"id": format!("{group}/Microsoft.Network/publicIPAddresses/p")});
                json!({"id": path, "properties": {"ipConfigurations": [{"properties": {"privateIPAddress": "10.0.0.1", "publicIPAddress": address}}]}})
            }
            path if path.contains("/networkInterfaces/") => {
                json!({"id": path, "properties": {"ipConfigurations": [{"properties": {"privateIPAddress": "10.0.0.2"}}]}})
            }
            path if path.ends_with("/publicIPAddresses/p") => {
                json!({"id": path, "name": "p", "properties": {"ipAddress": "20.0.0.1"}})
            }
            _ => json!({"value": []}),
        };
        (200, String::new(), output.to_string())
    });
    let text = format!(
        "plugin: azure.azcollection.azure_rm\ncloud_environment: {url}\nclient_id: c\nsecret: s\ntenant: t\nsubscription_id: s\n\
         hostnames: [tags.none, \"tags.role ~ '.x'\", default]\nconditional_groups: {{linux: os_profile.system == 'linux'}}\n\
         hostvar_expressions: {{inner: computer_name}}\nkeyed_groups: [{{key: location, prefix: loc}}]\n"
    );
    let (found, stderr) = list_inventory("a.azure_rm.yml", &text, &[]);
    assert_eq!(
        (&found["linux"]["hosts"], &found["loc_eu"]["hosts"]),
        (&json!(["a.x", "b.x"]), &json!(["a.x", "b.x"])),
        "{stderr}"
    );
    let first = host_vars(&found, "a.x");
    assert_eq!(
        (&first["ansible_host"], &first["inner"], &first["resource_group"]),
        (&json!("20.0.0.1"), &json!("inner"), &json!("rg"))
    );
    assert_eq!(host_vars(&found, "b.x")["ansible_host"], "10.0.0.2");
    assert!(requests.lock().unwrap().len() < 20);
    let (_, stderr) =
        list_inventory("a.azure_rm.yml", &text.replace("secret: s", "secret: x"), &[]);
    assert!(
        stderr.contains("Azure returned no token: invalid_client")
            && stderr.contains("AADSTS7000215"),
        "{stderr}"
    );
    let (_, stderr) = list_inventory(
        "a.azure_rm.yml",
        &text.replace("tags.none", "default").replace("computer_name", "nothing"),
        &[],
    );
    assert!(stderr.contains("nothing"), "{stderr}");
}

#[test]
fn digitalocean_droplets() {
    let (url, _) = serve(|target, _| {
        let droplet = |id: u32, tag: &str| json!({"id": id, "name": format!("d{id}"), "tags": [tag], "region": {"slug": "fra1"}, "disk": 25});
        let body = match target {
            "/v2/droplets?per_page=2" => {
                let next = "https://elsewhere.example/v2/droplets?page=2&per_page=2";
                json!({"droplets": [droplet(1, "web"), droplet(2, "db")], "links": {"pages": {"next": next}}})
            }
            "/v2/droplets?page=2&per_page=2" => {
                json!({"droplets": [droplet(3, "web")], "links": {}})
            }
            _ => {
                return (
                    401,
                    json!({"id": "Unauthorized", "message": "Unable to authenticate you"})
                        .to_string(),
                );
            }
        };
        (200, body.to_string())
    });
    let text = format!(
        "plugin: community.digitalocean.digitalocean\nbaseurl: {url}/v2\npagination: 2\nattributes: [id, tags, region, none]\nvar_prefix: x_\n\
         filters: [\"'web' in x_tags\"]\nkeyed_groups: [{{key: x_region.slug, prefix: r}}]\n"
    );
    let (found, stderr) = list_inventory("a.digitalocean.yml", &text, &[("DO_API_TOKEN", "t")]);
    assert_eq!(found["r_fra1"]["hosts"], json!(["d1", "d3"]), "{stderr}");
    assert_eq!(
        host_vars(&found, "d3"),
        &json!({"x_id": 3, "x_tags": ["web"], "x_region": {"slug": "fra1"}})
    );
    let (_, stderr) = list_inventory("a.digitalocean.yml", &text, &[]);
    assert!(stderr.contains("DigitalOcean cannot be queried without `oauth_token`"), "{stderr}");
}

#[test]
fn proxmox_guests() {
    let (url, requests) = serve(|target, body| {
        let data = match target {
            "/api2/json/access/ticket" if body == "username=me%40pve&password=p%26w" => {
                json!({"ticket": "T"})
            }
            "/api2/json/access/ticket" => return (401, json!({"data": null}).to_string()),
            "/api2/json/nodes" => {
                json!([{"node": "n1", "status": "online"}, {"node": "n2", "status": "offline"}])
            }
            "/api2/json/nodes/n1/network" => {
                json!([{"iface": "eno1", "active": 1}, {"iface": "vmbr0", "active": 1, "address": "10.1.0.1"}])
            }
            "/api2/json/nodes/n1/lxc" => {
                json!([{"vmid": "200", "name": "ct", "status": "stopped"}])
            }
            "/api2/json/nodes/n1/qemu" => {
                json!([{"vmid": 100, "name": "vm", "status": "running"}, {"vmid": 900, "name": "tmpl", "status": "stopped", "template": 1}])
            }
            "/api2/json/nodes/n1/qemu/100/config" => {
                json!({"agent": "1", "tags": "web;prod", "scsi0": "local:disk,size=8G", "net0": "virtio=AA,bridge=b", "description": "a=b, c"})
            }
            "/api2/json/nodes/n1/qemu/100/status/current" => json!({"qmpstatus": "paused"}),
            "/api2/json/pools" => json!([{"poolid": "My Pool"}]),
            "/api2/json/pools/My%20Pool" => {
                json!({"members": [{"vmid": 100}, {"storage": "local"}]})
            }
            // This is the response for a guest whose agent is not running; retrying would not help.
            _ => return (500, json!({"data": null}).to_string()),
        };
        (200, json!({"data": data}).to_string())
    });
    let text = format!(
        "plugin: community.general.proxmox\nurl: {url}\nuser: me@pve\npassword: p&w\nwant_facts: true\nqemu_extended_statuses: true\n\
         want_proxmox_nodes_ansible_host: true\n"
    );
    let (found, stderr) = list_inventory("a.proxmox.yml", &text, &[]);
    for (group, hosts) in [
        ("proxmox_all_qemu", json!(["vm"])),
        ("proxmox_all_paused", json!(["vm"])),
        ("proxmox_all_templates", json!(["tmpl"])),
        ("proxmox_n1_lxc", json!(["ct"])),
        ("proxmox_pool_mypool", json!(["vm"])),
        ("proxmox_nodes", json!(["n1", "n2"])),
    ] {
        assert_eq!(found[group]["hosts"], hosts, "{group}: {stderr}");
    }
    let vm = host_vars(&found, "vm");
    assert_eq!(
        (&vm["proxmox_tags_parsed"], &vm["proxmox_description"]),
        (&json!(["web", "prod"]), &json!("a=b, c"))
    );
    assert_eq!(vm["proxmox_scsi0"], json!({"disk_image": "local:disk", "size": "8G"}));
    assert_eq!(host_vars(&found, "n1")["ansible_host"], "10.1.0.1");
    let agent_requests =
        requests.lock().unwrap().iter().filter(|request| request.contains("/agent/")).count();
    assert_eq!(agent_requests, 1, "the request is not retried");
    let (_, stderr) = list_inventory("a.proxmox.yml", &text.replace("p&w", "x"), &[]);
    assert!(stderr.contains("Proxmox rejected the login of `me@pve`"), "{stderr}");
}

#[test]
fn vultr_and_linode_instances() {
    let (url, _) = serve(|target, _| {
        let body = match target {
            "/vu/instances?per_page=100" => {
                json!({"instances": [{"id": "1", "label": "a", "main_ip": "1.1.1.1"}], "meta": {"links": {"next": "c="}}})
            }
            "/vu/instances?per_page=100&cursor=c%3D" => {
                json!({"instances": [{"id": "2", "label": "b"}], "meta": {"links": {"next": ""}}})
            }
            "/v4/linode/instances?page_size=500" => {
                json!({"data": [{"id": 7, "label": "l7", "region": "eu", "type": "t", "tags": ["x"], "group": "shop", "ipv4": ["2.2.2.2"]}], "page": 1, "pages": 2})
            }
            "/v4/linode/instances?page_size=500&page=2" => {
                json!({"data": [{"id": 8, "label": "l8", "region": "us", "tags": []}], "page": 2, "pages": 2})
            }
            _ => return (404, String::new()),
        };
        (200, body.to_string())
    });
    let (found, stderr) = list_inventory(
        "a.vultr.yml",
        &format!("plugin: vultr.cloud.vultr\napi_key: k\napi_endpoint: {url}/vu\n"),
        &[],
    );
    assert_eq!(
        (
            host_vars(&found, "a")["vultr_main_ip"].as_str(),
            host_vars(&found, "b")["vultr_id"].as_str()
        ),
        (Some("1.1.1.1"), Some("2")),
        "{stderr}"
    );
    let api_host = url.trim_start_matches("http://");
    let environment = [
        ("LINODE_CLI_API_HOST", api_host),
        ("LINODE_CLI_API_SCHEME", "http"),
        ("LINODE_ACCESS_TOKEN", "t"),
    ];
    let (found, stderr) = list_inventory(
        "linode.yml",
        "plugin: community.general.linode\nregions: [eu]\n",
        &environment,
    );
    assert_eq!(found["shop"]["hosts"], json!(["l7"]), "{stderr}");
    assert_eq!(
        found.pointer("/_meta/hostvars").and_then(Value::as_object).map(serde_json::Map::len),
        Some(1)
    );
}

/// The secret is used in a variable name, because it is not visible anywhere else.
#[test]
fn google_secrets() {
    let (url, requests) = serve(|target, _| match target {
        "/v1/projects/p/secrets/word/versions/latest:access" => {
            (200, json!({"payload": {"data": "c2VjcmV0Xw=="}}).to_string())
        }
        "/vu/instances?per_page=100" => {
            (200, json!({"instances": [{"id": "1", "label": "a"}], "meta": {}}).to_string())
        }
        _ => (404, json!({"error": {"message": "Secret not found."}}).to_string()),
    });
    let text = |key: &str| {
        let options = "project='p', auth_kind='accesstoken', access_token='x'";
        let secret =
            format!("{{{{ lookup('google.cloud.gcp_secret_manager', key='{key}', {options}) }}}}");
        format!(
            "plugin: vultr\napi_key: k\napi_endpoint: {url}/vu\nvariable_prefix: \"{secret}\"\n"
        )
    };
    let environment = [("CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER", format!("{url}/v1"))];
    let environment: Vec<(&str, &str)> =
        environment.iter().map(|(name, value)| (*name, value.as_str())).collect();
    let (found, stderr) = list_inventory("a.vultr.yml", &text("word"), &environment);
    assert_eq!(host_vars(&found, "a")["secret_id"], "1", "{stderr}");
    let (_, stderr) = list_inventory("a.vultr.yml", &text("none"), &environment);
    assert!(
        stderr.contains("Google Secret Manager rejected") && stderr.contains("Secret not found."),
        "{stderr}"
    );
    assert!(requests.lock().unwrap().len() >= 3);
}
