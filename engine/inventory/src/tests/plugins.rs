//! Tests for inventory plugins, against local mock servers that return the services' documented
//! responses.

use super::*;
use services::test_support::serve;
use std::sync::Mutex;

/// Writes an `aws_ec2` inventory with explicit keys, so that only the mock server is contacted.
fn write_ec2_inventory(directory: &Path, url: &str, extra_options: &str) -> String {
    let path = directory.join("my.aws_ec2.yml");
    let text = format!(
        "plugin: amazon.aws.aws_ec2\nendpoint_url: {url}\naccess_key: A\nsecret_key: '{{{{ \"B\" }}}}'\nregions: [eu-west-1]\n{extra_options}"
    );
    std::fs::write(&path, text).unwrap();
    path.display().to_string()
}

/// One page of `DescribeInstances` with a web server.
fn instances_page(number: u32, next: &str) -> String {
    format!(
        "<DescribeInstancesResponse xmlns=\"http://ec2.amazonaws.com/doc/2016-11-15/\"><requestId>x</requestId><reservationSet><item>\
         <reservationId>r-{number}</reservationId><ownerId>123</ownerId><groupSet/><instancesSet><item><instanceId>i-{number}</instanceId>\
         <instanceState><code>16</code><name>running</name></instanceState><privateDnsName>ip-{number}.internal</privateDnsName><dnsName/>\
         <amiLaunchIndex>0</amiLaunchIndex><launchTime>2026-12-01T09:00:00.000Z</launchTime><ebsOptimized>false</ebsOptimized>\
         <placement><availabilityZone>eu-west-1a</availabilityZone></placement><privateIpAddress>10.0.0.{number}</privateIpAddress>\
         <tagSet><item><key>Name</key><value>web {number}</value></item><item><key>env</key><value>{{{{ x }}}}' ~ y</value></item></tagSet>\
         </item></instancesSet></item></reservationSet>{next}</DescribeInstancesResponse>"
    )
}

#[test]
fn instances_are_paginated() {
    let directory = tempfile::tempdir().unwrap();
    let (url, requests) =
        serve(|_, body| match (body.contains("NextToken=two"), body.contains("Value.1=i-9")) {
            (_, true) => (200, instances_page(9, "")),
            (false, _) => (200, instances_page(2, "<nextToken>two</nextToken>")),
            (true, _) => (200, instances_page(1, "")),
        });
    let more = "filters: {'tag:env': [a, b]}\nexclude_filters: [{instance-id: i-9}]\n\
                hostnames: ['tag:none', {name: 'tag:Name', prefix: instance-id, separator: '.'}]\ncompose: {ansible_host: private_ip_address}\n\
                keyed_groups: [{key: placement.region, prefix: region}, {key: 'tags.env', prefix: env}]\ngroups: {running: state.code == 16}\n";
    let inventory = Inventory::read(&[write_ec2_inventory(directory.path(), &url, more)]).unwrap();
    assert_eq!(inventory.hosts_of("aws_ec2"), ["i-1.web 1", "i-2.web 2"]);
    assert_eq!(
        inventory.groups_of("i-1.web 1"),
        ["aws_ec2", "env____x_______y", "region_eu_west_1", "running"]
    );
    let host_vars = vars(&inventory, "i-1.web 1");
    assert_eq!(host_vars["ansible_host"], "10.0.0.1");
    assert_eq!(
        host_vars["ec2_tags"]["env"], "{{ x }}' ~ y",
        "what others write is never a template"
    );
    assert_eq!(
        (&host_vars["launch_time"], &host_vars["ebs_optimized"]),
        (&serde_json::json!("2026-12-01T09:00:00+00:00"), &serde_json::json!(false))
    );
    let states = "Filter.2.Name=instance-state-name&Filter.2.Value.1=running&Filter.2.Value.2=pending&Filter.2.Value.3=stopping&Filter.2.Value.4=stopped";
    let first = format!(
        "/ Action=DescribeInstances&Version=2016-11-15&Filter.1.Name=tag%3Aenv&Filter.1.Value.1=a&Filter.1.Value.2=b&{states}"
    );
    let requests = requests.lock().unwrap();
    assert!(
        requests.contains(&first) && requests.contains(&format!("{first}&NextToken=two")),
        "{requests:?}"
    );
}

#[test]
fn service_errors_are_reported() {
    let directory = tempfile::tempdir().unwrap();
    let serve_error = |code: &str| {
        let body = format!(
            "<Response><Errors><Error><Code>{code}</Code><Message>Nothing for you.</Message></Error></Errors></Response>"
        );
        let status = if code == "UnauthorizedOperation" { 403 } else { 400 };
        serve(move |_, _| (status, body.clone())).0
    };
    let read = |url: &str, more: &str| {
        Inventory::read(&[write_ec2_inventory(directory.path(), url, more)])
    };
    let error = read(&serve_error("RequestExpired"), "").unwrap_err().remove(0);
    assert_eq!(error.summary, "EC2 rejected the request in eu-west-1: RequestExpired");
    assert!(
        error.notes.iter().any(|note| note == "Nothing for you.")
            && error.hints[0].contains("sign in again"),
        "{error:?}"
    );
    assert!(read(&serve_error("UnauthorizedOperation"), "").is_err());
    assert!(
        read(&serve_error("UnauthorizedOperation"), "strict_permissions: false\n")
            .unwrap()
            .hosts
            .is_empty()
    );
    let (url, _) = serve(|_, _| (200, instances_page(1, "").replace("</instancesSet>", "")));
    assert_eq!(
        read(&url, "").unwrap_err()[0].summary,
        "EC2 in eu-west-1 did not return XML for DescribeInstances",
        "half a page"
    );
}

#[test]
fn busy_service_is_retried() {
    let directory = tempfile::tempdir().unwrap();
    let tries = Mutex::new(0);
    let (url, requests) = serve(move |_, _| {
        *tries.lock().unwrap() += 1;
        let busy = "<Response><Errors><Error><Code>RequestLimitExceeded</Code><Message/></Error></Errors></Response>";
        if *tries.lock().unwrap() < 3 { (503, busy.into()) } else { (200, instances_page(1, "")) }
    });
    assert_eq!(
        Inventory::read(&[write_ec2_inventory(directory.path(), &url, "")])
            .unwrap()
            .hosts_of("aws_ec2"),
        ["ip-1.internal"]
    );
    assert_eq!(requests.lock().unwrap().len(), 3);
}

#[test]
fn responses_are_cached_if_configured() {
    let directory = tempfile::tempdir().unwrap();
    let cache_dir = directory.path().join("cache");
    let (url, requests) = serve(|_, _| (200, instances_page(1, "")));
    let more = format!(
        "cache: true\ncache_plugin: ansible.builtin.jsonfile\ncache_connection: {}\n",
        cache_dir.display()
    );
    let file = write_ec2_inventory(directory.path(), &url, &more);
    let first = Inventory::read(std::slice::from_ref(&file)).unwrap();
    let second = Inventory::read(std::slice::from_ref(&file)).unwrap();
    assert_eq!(first.to_json_list(), second.to_json_list());
    assert_eq!(requests.lock().unwrap().len(), 1);
    let cache_file = std::fs::read_dir(&cache_dir).unwrap().next().unwrap().unwrap();
    assert_eq!(
        std::os::unix::fs::PermissionsExt::mode(&cache_file.metadata().unwrap().permissions())
            & 0o077,
        0,
        "others cannot read it"
    );
    let fresh = ReadOptions { fresh: true, ..ReadOptions::default() };
    Inventory::read_with(&[file], &fresh).unwrap();
    assert_eq!(requests.lock().unwrap().len(), 2);
}

#[test]
fn a_cache_entry_of_9a7c455f_is_used() {
    let directory = tempfile::tempdir().unwrap();
    let cache_dir = directory.path().join("cache");
    let (url, _) = serve(|_, _| (200, instances_page(1, "")));
    let options =
        format!("cache: true\ncache_plugin: jsonfile\ncache_connection: {}\n", cache_dir.display());
    let sources = [write_ec2_inventory(directory.path(), &url, &options)];
    // The entry's name depends on the inventory's path and text.
    Inventory::read(&sources).unwrap();
    let entry = std::fs::read_dir(&cache_dir).unwrap().next().unwrap().unwrap().path();
    std::fs::write(entry, include_str!("../../../tests/released/0.1.0/inventory-cache.json"))
        .unwrap();

    let inventory = Inventory::read(&sources).unwrap();
    assert_eq!(inventory.hosts_of("aws_ec2"), ["ip-7.internal"]);
    assert_eq!(vars(&inventory, "ip-7.internal")["ec2_tags"]["Name"], "web 7");
}

#[test]
fn file_names_must_match_their_plugin() {
    let directory = tempfile::tempdir().unwrap();
    let (url, requests) = serve(|_, _| (200, instances_page(1, "")));
    let path = directory.path().join("aws.yml");
    std::fs::rename(write_ec2_inventory(directory.path(), &url, ""), &path).unwrap();
    let error = Inventory::read(&[path.display().to_string()]).unwrap_err().remove(0);
    assert!(requests.lock().unwrap().is_empty());
    assert_eq!(error.hints, ["the name must end with `aws_ec2.yml` or `aws_ec2.yaml`"]);
}

/// An abridged Terraform 1.11 state, with one attribute marked as sensitive.
const STATE: &str = r#"{"version": 4, "terraform_version": "1.11.4", "serial": 3, "lineage": "x", "outputs": {}, "resources": [
  {"mode": "managed", "type": "aws_instance", "name": "web", "provider": "provider[\"registry.terraform.io/hashicorp/aws\"]", "instances": [
    {"index_key": 0, "schema_version": 1, "attributes": {"private_ip": "10.0.0.1", "password_data": "hidden", "tags": {"Name": "a"}},
     "sensitive_attributes": [[{"type": "get_attr", "value": "password_data"}]]},
    {"index_key": 1, "schema_version": 1, "attributes": {"private_ip": "10.0.0.2", "tags": {"Name": "b"}}, "sensitive_attributes": []}]},
  {"module": "module.net", "mode": "managed", "type": "aws_instance", "name": "inner",
   "provider": "module.net.provider[\"registry.opentofu.org/hashicorp/aws\"]", "instances": [{"attributes": {"private_ip": "10.0.0.3"}}]},
  {"mode": "managed", "type": "hcloud_server", "name": "h", "provider": "provider[\"registry.terraform.io/hetznercloud/hcloud\"]",
   "instances": [{"attributes": {"private_ip": "10.0.0.4"}}]},
  {"mode": "managed", "type": "ansible_host", "name": "x", "provider": "provider[\"registry.terraform.io/ansible/ansible\"]",
   "instances": [{"attributes": {"name": "told", "groups": ["shop"], "variables": {"port": "80"}}}]},
  {"mode": "managed", "type": "ansible_group", "name": "y", "provider": "provider[\"registry.terraform.io/ansible/ansible\"]",
   "instances": [{"attributes": {"name": "all_shops", "children": ["shop"], "variables": {"tax": "7"}}}]}]}"#;

#[test]
fn hosts_from_terraform_state() {
    let directory = directory_with(&[("terraform.tfstate", STATE)]);
    let read = |name: &str, text: String| {
        fs::write(directory.path().join(name), text).unwrap();
        read_sources(&directory, &[name])
            .unwrap_or_else(|e| panic!("{}", language::diagnostic::render_all(&e, false)))
    };
    let path = directory.path().join("terraform.tfstate").display().to_string();
    let read_state = |more: &str| {
        let text = format!(
            "plugin: cloud.terraform.terraform_state\nbackend_type: local\nbackend_config: {{path: '{path}'}}\n{more}"
        );
        read("my.terraform_state.yml", text)
    };
    let with_defaults = read_state("");
    assert_eq!(with_defaults.hosts.keys().collect::<Vec<_>>(), ["aws_instance_web"]);
    assert!(
        with_defaults.warnings.iter().any(|w| w.summary.contains("several machines")),
        "{:?}",
        with_defaults.warnings
    );
    let more = "hostnames: [private_ip]\nsearch_child_modules: true\nprovider_mapping: [{provider_name: hetznercloud/hcloud, types: [hcloud_server]}]\n";
    let all = read_state(more);
    assert_eq!(
        all.hosts.keys().collect::<Vec<_>>(),
        ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"]
    );
    assert_eq!(vars(&all, "10.0.0.1")["password_data"], "(sensitive)");
    let declared = read(
        "told.yml",
        format!(
            "plugin: cloud.terraform.terraform_provider\nproject_path: {}\n",
            directory.path().display()
        ),
    );
    assert_eq!(declared.groups_of("told"), ["all_shops", "shop"]);
    assert_eq!(vars(&declared, "told"), json!({"port": "80", "tax": "7"}));
    fs::create_dir(directory.path().join(".terraform")).unwrap();
    fs::write(
        directory.path().join(".terraform/terraform.tfstate"),
        r#"{"backend": {"type": "local", "config": {"path": null}}}"#,
    )
    .unwrap();
    let initialised = read(
        "told.yml",
        format!("plugin: terraform_provider\nproject_path: {}\n", directory.path().display()),
    );
    assert_eq!(
        initialised.groups_of("told"),
        ["all_shops", "shop"],
        "the state lies in the project, wherever this runs"
    );
}

#[test]
fn state_is_read_over_http_and_from_buckets() {
    let directory = tempfile::tempdir().unwrap();
    let (url, requests) = serve(|target, _| match target {
        "/states/prod.tfstate" | "/state" => (200, STATE.into()),
        _ => (404, "<Error><Code>NoSuchKey</Code></Error>".into()),
    });
    let read = |kind: &str, config: &str| {
        let path = directory.path().join("x.terraform_state.yml");
        let text = format!(
            "plugin: terraform_state\nbackend_type: {kind}\nbackend_config: {{{config}}}\nhostnames: ['tag:Name']\n"
        );
        std::fs::write(&path, text).unwrap();
        Inventory::read(&[path.display().to_string()])
    };
    assert_eq!(
        read("http", &format!("address: '{url}/state', username: me, password: x"))
            .unwrap()
            .hosts
            .len(),
        2
    );
    let bucket = |key: &str| {
        let keys = "region: eu-west-1, access_key: A, secret_key: B";
        read("s3", &format!("bucket: states, key: {key}, {keys}, endpoints: {{s3: '{url}'}}"))
    };
    assert_eq!(bucket("prod.tfstate").unwrap().hosts.len(), 2);
    assert_eq!(bucket("other").unwrap_err()[0].summary, "there is no state at s3://states/other");
    assert_eq!(requests.lock().unwrap().len(), 3);
}

/// The responses follow the Docker Engine API 1.50 documentation.
#[test]
fn docker_containers() {
    let directory = tempfile::tempdir().unwrap();
    let (url, _) = serve(|target, _| {
        let container = |id: &str, name: &str, running: bool| {
            json!({"Id": id, "Name": format!("/{name}"), "State": {"Running": running}, "Config": {"Image": "nginx", "Labels": {"tier": name}},
                   "HostConfig": {"NetworkMode": "bridge"}, "NetworkSettings": {"Ports": {"22/tcp": [{"HostIp": "0.0.0.0", "HostPort": "2222"}]}}})
        };
        let text = match target {
            "/containers/json?all=1" => json!([{"Id": "a1"}, {"Id": "b2"}, {"Id": "gone"}]),
            "/containers/a1/json" => container("a1", "web", true),
            "/containers/b2/json" => container("b2", "old", false),
            _ => return (404, json!({"message": "No such container"}).to_string()),
        };
        (200, text.to_string())
    });
    let address = url.replace("http:", "tcp:");
    let read = |more: &str| {
        let path = directory.path().join("docker.yml");
        std::fs::write(
            &path,
            format!("plugin: community.docker.docker_containers\ndocker_host: {address}\n{more}"),
        )
        .unwrap();
        Inventory::read(&[path.display().to_string()]).unwrap()
    };
    let inventory = read(
        "keyed_groups: [{key: docker_config.Labels.tier, prefix: tier}]\ncompose: {state: docker_state.Running}\n",
    );
    assert_eq!(
        (inventory.groups_of("web"), inventory.groups_of("old")),
        (vec!["tier_web".to_owned()], vec!["tier_old".to_owned()])
    );
    let web = vars(&inventory, "web");
    assert_eq!(
        (&web["ansible_docker_docker_host"], &web["state"], web.get("docker_config")),
        (&json!(address), &json!(true), None)
    );
    let inventory =
        read("connection_type: ssh\nfilters: [{include: docker_state.Running}, {exclude: true}]\n");
    assert_eq!(inventory.hosts.keys().collect::<Vec<_>>(), ["web"]);
    assert_eq!(vars(&inventory, "web")["ansible_ssh_host"], "127.0.0.1");
}

/// The responses follow <https://docs.hetzner.cloud>.
#[test]
fn hetzner_servers() {
    let directory = tempfile::tempdir().unwrap();
    let (url, requests) = serve(|target, _| {
        let server = |id: u32, status: &str| {
            json!({"id": id, "name": format!("s{id}"), "status": status, "labels": {"env": "prod"}, "location": {"name": "nbg1"},
                   "server_type": {"name": "cpx22", "architecture": "x86"}, "image": {"id": 1, "name": "debian-12", "os_flavor": "debian"},
                   "public_net": {"ipv4": {"ip": format!("1.2.3.{id}")}, "ipv6": {"ip": "2001:db8::/64"}},
                   "private_net": [{"network": 7, "ip": format!("10.0.0.{id}")}]})
        };
        let pages = |next: Option<u32>| json!({"pagination": {"next_page": next}});
        let text = match target {
            "/v1/servers?page=1&per_page=50" => {
                json!({"servers": [server(1, "running")], "meta": pages(Some(2))})
            }
            "/v1/servers?page=2&per_page=50" => {
                json!({"servers": [server(2, "off")], "meta": pages(None)})
            }
            "/v1/networks?page=1&per_page=50" => {
                json!({"networks": [{"id": 7, "name": "inner"}], "meta": pages(None)})
            }
            _ => return (403, json!({"error": {"code": "forbidden"}}).to_string()),
        };
        (200, text.to_string())
    });
    let read = |more: &str| {
        let path = directory.path().join("my.hcloud.yml");
        std::fs::write(
            &path,
            format!("plugin: hetzner.hcloud.hcloud\napi_endpoint: {url}/v1\napi_token: t\n{more}"),
        )
        .unwrap();
        Inventory::read(&[path.display().to_string()])
    };
    let all = read("keyed_groups: [{key: hcloud_labels, prefix: l}]\n").unwrap();
    assert_eq!(
        (all.hosts_of("hcloud"), all.groups_of("s1")),
        (vec!["s1".into(), "s2".into()], vec!["hcloud".to_owned(), "l_env_prod".into()])
    );
    let host_vars = vars(&all, "s1");
    assert_eq!(
        (&host_vars["ansible_host"], &host_vars["hcloud_ipv6"]),
        (&json!("1.2.3.1"), &json!("2001:db8::1"))
    );
    assert_eq!(
        host_vars["hcloud_private_networks"],
        json!([{"id": 7, "name": "inner", "ip": "10.0.0.1"}])
    );
    assert_eq!(requests.lock().unwrap().len(), 3);
    let inner =
        read("network: inner\nconnect_with: private_ipv4\nhostname: 'x-{{ hcloud_name }}'\n")
            .unwrap();
    assert_eq!(vars(&inner, "x-s2")["ansible_host"], "10.0.0.2");
    assert!(read("network: other\n").unwrap().hosts.is_empty());
    assert_eq!(
        read("label_selector: a=b\n").unwrap_err()[0].summary,
        "Hetzner Cloud rejected the request for /servers: 403 Said"
    );
}

#[test]
fn aws_databases() {
    let directory = tempfile::tempdir().unwrap();
    let (url, _) = serve(|_, body| {
        let db_instance = |name: &str, status: &str| {
            format!(
                "<DBInstance><DBInstanceIdentifier>{name}</DBInstanceIdentifier><DBInstanceStatus>{status}</DBInstanceStatus>\
                 <AvailabilityZone>eu-west-1a</AvailabilityZone><Endpoint><Address>{name}.example.com</Address><Port>5432</Port></Endpoint>\
                 <TagList><Tag><Key>env</Key><Value>prod</Value></Tag></TagList></DBInstance>"
            )
        };
        let (first, marker) = if body.contains("Marker=m") {
            (db_instance("b", "stopped"), "")
        } else {
            (db_instance("a", "available"), "<Marker>m</Marker>")
        };
        let result = format!(
            "<DescribeDBInstancesResult><DBInstances>{first}</DBInstances>{marker}</DescribeDBInstancesResult>"
        );
        (200, format!("<DescribeDBInstancesResponse>{result}</DescribeDBInstancesResponse>"))
    });
    let path = directory.path().join("aws_rds.yaml");
    let keys = "regions: [eu-west-1]\naccess_key: A\nsecret_key: B\n";
    std::fs::write(
        &path,
        format!(
            "plugin: aws_rds\nendpoint_url: {url}\n{keys}keyed_groups: [{{key: rds_tags.env}}]\n"
        ),
    )
    .unwrap();
    let inventory = Inventory::read(&[path.display().to_string()]).unwrap();
    assert_eq!(
        (inventory.hosts_of("aws_rds"), inventory.hosts_of("_prod")),
        (vec!["a".to_owned()], vec!["a".to_owned()])
    );
    let host_vars = vars(&inventory, "a");
    assert_eq!(
        (&host_vars["region"], &host_vars["endpoint"]["port"]),
        (&json!("eu-west-1"), &json!(5432))
    );
}
