//! `-e name=value` makes every value a string, so the bundled playbooks must convert their booleans
//! and numbers.

use serde_json::{Map, Value, json};
use tests::checkout::Checkout;
use tests::program::{binary_path, repository_root};
use tests::{Hosts, Program};

const FIREWALL: &str = "nft 'add table inet filter; \
    add chain inet filter input { type filter hook input priority filter; }; \
    add rule inet filter input ct state established,related accept; \
    add rule inet filter input iif lo accept; add rule inet filter input tcp dport 22 accept; \
    chain inet filter input { policy drop; }'";

/// Returns another value for each boolean and number in the defaults of a playbook's roles.
fn changed_defaults(playbook: &str) -> Map<String, Value> {
    let mut changed = Map::new();
    for role in repository_root().join("playbooks").join(playbook).join("roles").read_dir().unwrap()
    {
        let path = role.unwrap().path().join("defaults/main.yaml");
        if !path.exists() {
            continue;
        }
        let defaults: Map<String, Value> =
            serde_yaml::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
        changed.extend(defaults.into_iter().filter_map(|(name, value)| match value {
            Value::Bool(_) => Some((name, json!(false))),
            // Another version would name a package that the hosts' distribution lacks.
            Value::Number(_) if name.ends_with("_version") => Some((name, value)),
            Value::Number(number) => Some((name, json!(number.as_u64()? + 1))),
            _ => None,
        }));
    }
    changed
}

#[test]
#[ignore = "needs test hosts"]
fn booleans_and_numbers_give_the_same_plan_as_strings() {
    let (hosts, checkout) = (Hosts::for_test(1, &[]), Checkout::new());
    hosts.sh(0, FIREWALL);
    hosts.reconnect_if_outbound(0);
    std::fs::write(checkout.path("hosts.yaml"), hosts.inventory("root")).unwrap();
    std::fs::write(checkout.path("client.tar.gz"), "").unwrap();
    let required = json!({
        "loom_binary": binary_path("loom"),
        "quorum_binary": binary_path("geth"), "quorum_bootnode_binary": binary_path("bootnode"),
        "jubatus_clients": [], "ethereum_client": checkout.path("client.tar.gz"),
        "cluster_secret": "a long random text", "stack_image": "app:1",
    });
    let group = json!({"hosts": {"node-0": {}}, "vars": required});
    let groups = ["loom", "quorum", "zookeeper", "jubatus", "ethereum", "swarm"];
    let groups: Map<String, Value> =
        groups.iter().map(|name| ((*name).to_owned(), group.clone())).collect();
    std::fs::write(checkout.path("groups.json"), json!(groups).to_string()).unwrap();

    for playbook in ["loom", "quorum", "jubatus", "ethereum", "swarm"] {
        let site = format!("playbooks/{playbook}/site.yaml");
        let plan = |variables: Map<String, Value>| {
            // A plan would hide values from the command line that go into private files.
            std::fs::write(checkout.path("vars.json"), json!(variables).to_string()).unwrap();
            let args = ["plan", "-i", "hosts.yaml", "-i", "groups.json", &site, "-e", "@vars.json"];
            let run = Program::engine(args, &checkout.home(), &checkout.root()).run();
            run.expect_exit(0).out
        };
        let changed = changed_defaults(playbook);
        assert!(changed.values().any(Value::is_boolean), "{playbook}: {changed:?}");
        let strings = changed.iter().map(|(name, value)| (name.clone(), value.to_string().into()));
        assert_eq!(plan(strings.collect()), plan(changed), "{playbook}");
    }
}
