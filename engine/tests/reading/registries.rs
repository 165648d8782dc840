//! Inventory plugins such as NetBox, Consul, OpenStack, SSH config and Terraform state. The
//! services are local mocks built from the documented responses.

use super::clouds::{host_vars, list_inventory};
use crate::support::launcher;
use serde_json::json;
use services::test_support::{serve, serve_with_headers};

#[test]
fn netbox_devices() {
    let (url, requests) = serve(|target, _| {
        let nested =
            |id: u32, slug: &str| json!({"id": id, "name": slug.to_uppercase(), "slug": slug});
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let device = |id: u32, name: Option<&str>| {
            json!({"id": id, "name": name, "role": nested(1, "web"), "site": nested(1, "ams"), "status": {"value": "active"}, "tags": [nested(1, "prod")],
                   "device_type": {"slug": "r640", "manufacturer": nested(1, "dell")}, "location": if id == 1 { nested(2, "room") } else { json!(null) },
                   "primary_ip": {"id": 5, "address": "10.0.0.1/24"}, "custom_fields": {"owner": "me", "empty": null}})
        };
        let results = match path {
            "/api/dcim/devices/" if query.contains("offset=1") => json!([device(2, None)]),
            "/api/dcim/devices/" => {
                let next = "http://inside.example/api/dcim/devices/?limit=1&offset=1&role=server";
                return (
                    200,
                    json!({"results": [device(1, Some("sw1"))], "next": next}).to_string(),
                );
            }
            "/api/schema/" => {
                let list = json!({"get": {"parameters": [{"name": "role"}]}});
                let paths = json!({"/api/dcim/devices/": list, "/api/virtualization/virtual-machines/": list});
                return (200, json!({"paths": paths}).to_string());
            }
            "/api/dcim/sites/" => {
                json!([{"id": 1, "slug": "ams", "region": nested(2, "nl"), "group": null}])
            }
            "/api/dcim/regions/" => {
                json!([{"id": 1, "slug": "europe", "parent": null}, {"id": 2, "slug": "nl", "parent": nested(1, "europe")}])
            }
            "/api/dcim/locations/" => {
                json!([{"id": 2, "slug": "room", "site": nested(1, "ams"), "parent": null}])
            }
            "/api/ipam/services/" => {
                json!([{"name": "ssh", "parent_object_type": "dcim.device", "parent_object_id": 1}])
            }
            "/api/dcim/site-groups/" => return (404, String::new()),
            _ => json!([]),
        };
        (200, json!({"results": results, "next": null}).to_string())
    });
    let text = format!(
        "plugin: netbox.netbox.nb_inventory\napi_endpoint: {url}\ntoken: t\nquery_filters: [{{role: server}}]\ngroup_by: [region, sites, location, tags, services]\n\
         keyed_groups: [{{key: status.value, prefix: st}}]\ncompose: {{kind: device_type.slug}}\n"
    );
    let (found, stderr) = list_inventory("nb.yml", &text, &[]);
    for (group, key, members) in [
        ("region_europe", "children", json!(["region_nl"])),
        ("region_nl", "children", json!(["sites_ams"])),
        ("sites_ams", "children", json!(["location_room"])),
        ("sites_ams", "hosts", json!(["device-2"])),
        ("location_room", "hosts", json!(["sw1"])),
        ("service_ssh", "hosts", json!(["sw1"])),
        ("st_active", "hosts", json!(["sw1", "device-2"])),
    ] {
        assert_eq!(found[group][key], members, "{group}: {stderr}");
    }
    let variables = host_vars(&found, "sw1");
    assert_eq!(
        (&variables["ansible_host"], &variables["device_roles"], &variables["kind"]),
        (&json!("10.0.0.1"), &json!(["web"]), &json!("r640"))
    );
    assert_eq!(
        (&variables["custom_fields"], &variables["regions"]),
        (&json!({"owner": "me"}), &json!(["nl", "europe"]))
    );
    let requests = requests.lock().unwrap();
    assert!(
        requests
            .iter()
            .any(|request| request.trim() == "/api/dcim/devices/?limit=1&offset=1&role=server"),
        "{requests:?}"
    );
}

#[test]
fn consul_nodes() {
    let (url, _) = serve(|target, _| {
        let node = json!({"Node": "n1", "Address": "10.0.0.1", "Datacenter": "dc1", "Meta": {"rack": "a"}});
        let body = match target {
            "/v1/catalog/nodes?dc=dc1&filter=Meta.rack%20%3D%3D%20a" => json!([node]),
            "/v1/catalog/node-services/n1?dc=dc1" => {
                json!({"Node": node, "Services": [{"Service": "web-app", "Port": 80, "Tags": ["x"]}]})
            }
            _ => return (403, "Permission denied".into()),
        };
        (200, body.to_string())
    });
    let (found, stderr) = list_inventory(
        "c.yml",
        "plugin: consul\ndatacenter: dc1\nfilter: Meta.rack == a\n",
        &[("CONSUL_HTTP_ADDR", &url)],
    );
    assert_eq!(
        (&found["web_app"]["hosts"], &found["consul"]["hosts"]),
        (&json!(["n1"]), &json!(["n1"])),
        "{stderr}"
    );
    assert_eq!(host_vars(&found, "n1")["consul_services"]["web-app"]["port"], 80);
    let (_, stderr) = list_inventory("c.yml", "plugin: consul\n", &[("CONSUL_HTTP_ADDR", &url)]);
    assert!(
        stderr.contains("Consul rejected the request for /catalog/nodes: 403")
            && stderr.contains("Permission denied"),
        "{stderr}"
    );
}

#[test]
fn openstack_servers() {
    let (url, requests) = serve_with_headers(|base_url, target, body| {
        let server = |id: &str, name: &str, kind: &str| {
            let addresses = json!({"net": [{"version": 4, "addr": format!("10.0.0.{id}"), "OS-EXT-IPS:type": kind}]});
            json!({"id": id, "name": name, "status": "ACTIVE", "addresses": addresses, "metadata": {"group": "shop"}, "OS-EXT-AZ:availability_zone": "z",
                   "flavor": {"original_name": "tiny", "vcpus": 1}, "image": ""})
        };
        let output = match target {
            "/v3/auth/tokens" if !body.contains(r#""password":"p""#) => {
                return (401, String::new(), json!({"error": {"message": "No."}}).to_string());
            }
            "/v3/auth/tokens" => {
                let endpoints = json!([{"interface": "admin", "url": "x"}, {"interface": "public", "region_id": "r", "url": format!("{base_url}/nova")}]);
                let token =
                    json!({"token": {"catalog": [{"type": "compute", "endpoints": endpoints}]}});
                return (201, "X-Subject-Token: t\r\n".into(), token.to_string());
            }
            "/nova/" => json!({"version": {"version": "2.90"}}),
            "/nova/servers/detail?status=ACTIVE" => {
                let next = json!([{"rel": "next", "href": "http://inside.example/nova/servers/detail?status=ACTIVE&marker=1"}]);
                json!({"servers": [server("1", "a", "floating")], "servers_links": next})
            }
            "/nova/servers/detail?status=ACTIVE&marker=1" => {
                json!({"servers": [server("2", "b", "fixed"), server("3", "b", "fixed")]})
            }
            _ => return (404, String::new(), String::new()),
        };
        (200, String::new(), output.to_string())
    });
    let directory = tempfile::tempdir().unwrap();
    let write_clouds_yaml = |password: &str| {
        let auth =
            format!("{{auth_url: '{url}', username: u, password: {password}, project_name: q}}");
        std::fs::write(
            directory.path().join("clouds.yaml"),
            format!("clouds: {{dev: {{region_name: r, auth: {auth}}}}}\n"),
        )
        .unwrap();
    };
    let text = format!(
        "plugin: openstack.cloud.openstack\nclouds_yaml_path: ['{}/clouds.yaml']\nserver_filters: {{status: ACTIVE}}\n",
        directory.path().display()
    );
    write_clouds_yaml("p");
    let (found, stderr) = list_inventory("openstack.yml", &text, &[]);
    assert_eq!(
        found["dev_r_z"]["hosts"],
        json!(["a", "2", "3"]),
        "hosts with the same name are identified by number: {stderr}"
    );
    let variables = host_vars(&found, "a");
    assert_eq!(
        (&variables["ansible_host"], &variables["openstack"]["flavor"]["name"]),
        (&json!("10.0.0.1"), &json!("tiny"))
    );
    assert_eq!(requests.lock().unwrap().len(), 4);
    write_clouds_yaml("x");
    let (_, stderr) = list_inventory("openstack.yml", &text, &[]);
    assert!(
        stderr.contains("OpenStack rejected the request for /auth/tokens: 401")
            && stderr.contains("the cloud is `dev`"),
        "{stderr}"
    );
}

#[test]
fn ssh_config_hosts() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("my config");
    std::fs::write(
        &path,
        "User ann\nHost web-1 web-2 !x\n  HostName 10.0.0.1\n  Port=2222\n  Port 23\nHost *.example\n  User bob\nMatch all\n  Port 9\n",
    )
    .unwrap();
    let text = format!(
        "plugin: ssh_config\npath: '{}'\nkeyed_groups: [{{key: ssh_config.port, prefix: port}}]\n",
        path.display()
    );
    let (found, stderr) = list_inventory("s.yml", &text, &[]);
    assert_eq!(found["port_2222"]["hosts"], json!(["web-1", "web-2"]), "{stderr}");
    let variables = host_vars(&found, "web-1");
    assert_eq!(variables["ssh_config"], json!({"hostname": "10.0.0.1", "port": "2222"}));
    assert_eq!(variables["ansible_ssh_common_args"], format!("-F '{}'", path.display()));
}

#[test]
fn terraform_outputs() {
    let directory = tempfile::tempdir().unwrap();
    let state = json!({"version": 4, "outputs": {"vpc": {"value": "vpc-1", "type": "string"}, "key": {"value": "hidden", "sensitive": true}}, "resources": [
        {"mode": "managed", "type": "aws_instance", "name": "web", "provider": "provider[\"registry.terraform.io/hashicorp/aws\"]", "instances": [{"attributes": {}}]}]});
    std::fs::write(directory.path().join("s.tfstate"), state.to_string()).unwrap();
    let config = format!(
        "backend_type: local\nbackend_config: {{path: '{}/s.tfstate'}}\n",
        directory.path().display()
    );
    let (found, stderr) = list_inventory(
        "a.terraform_state.yml",
        &format!("plugin: terraform_state\n{config}outputs: terraform\n"),
        &[],
    );
    assert_eq!(
        host_vars(&found, "aws_instance_web")["terraform"],
        json!({"vpc": "vpc-1", "key": "(sensitive)"}),
        "{stderr}"
    );
}

#[test]
fn parents_of_groups_may_be_templates() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(
        directory.path().join("a.yml"),
        "web: {hosts: {w1: {region: eu, role: a}, w2: {role: b}}}\n",
    )
    .unwrap();
    let text = "plugin: constructed\nkeyed_groups: [{key: role, prefix: \"{{ x }}\", parent_group: \"in_{{ region }}\"}]\n";
    std::fs::write(directory.path().join("b.yml"), text).unwrap();
    let command = launcher::engine()
        .args(["inventory", "--list", "-i"])
        .arg(directory.path())
        .output()
        .unwrap();
    let found: serde_json::Value = serde_json::from_slice(&command.stdout).unwrap();
    assert_eq!(found["in_eu"]["children"], json!(["___x____a"]), "{found:#}");
    assert_eq!(found["in_"], json!(null));
}
