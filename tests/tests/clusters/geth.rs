//! geth on Kubernetes: five environments from one playbook are planned with server-side dry runs,
//! applied, pruned and removed.
//!
//! Each test runs against a mock and against a real API server. To use an existing server, set
//! `ENGINE_KUBERNETES` to `URL TOKEN`. No pods run, so the test itself marks the nodes as ready.
//! One test runs the pods' arguments on real geth, in a test host.

use serde_json::{Value, json};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use tests::checkout::Checkout;
use tests::kubernetes::ControlPlane;
use tests::{Hosts, Program, Run, kubernetes, poll_until};

const JWT: &str = "5f0c1a2b3c4d5e6f708192a3b4c5d6e7f8091a2b3c4d5e6f708192a3b4c5d6e7";

/// Where `.ci/install` puts the geth release of the sample inventories.
const GETH: &str = "/usr/local/lib/engine-tests/geth";

/// Each environment's name, node count, disk size, JSON-RPC service type and object count.
const ENVIRONMENTS: [(&str, u64, &str, &str, usize); 5] = [
    ("nodetest", 1, "1Gi", "ClusterIP", 4),
    ("develop", 1, "100Gi", "NodePort", 5),
    ("qa", 2, "500Gi", "LoadBalancer", 5),
    ("staging", 1, "2Ti", "ClusterIP", 5),
    ("production", 3, "2Ti", "LoadBalancer", 6),
];

/// A client for the API server.
#[derive(Clone)]
struct Api {
    url: String,
    token: String,
}

impl Api {
    fn request(&self, method: &str, path: &str, body: &Value) -> Value {
        self.send(method, path, "application/merge-patch+json", body)
    }

    fn send(&self, method: &str, path: &str, media: &str, body: &Value) -> Value {
        let mut curl = Command::new("curl");
        curl.args([
            "-sSk",
            "--max-time",
            "10",
            "-X",
            method,
            "-H",
            &format!("Content-Type: {media}"),
            "-H",
        ]);
        curl.arg(format!("Authorization: Bearer {}", self.token))
            .arg(format!("{}{path}", self.url));
        if !body.is_null() {
            curl.arg("-d").arg(body.to_string());
        }
        let output = curl.output().unwrap();
        assert!(
            output.status.success(),
            "{method} {path}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Creates an object as another user, and returns whether the server accepted it.
    fn create(&self, collection: &str, object: &Value) -> bool {
        let name = object["metadata"]["name"].as_str().unwrap();
        let path = format!("{collection}/{name}?fieldManager=somebody");
        self.send("PATCH", &path, "application/apply-patch+yaml", object)["kind"] == object["kind"]
    }

    fn stateful_set(&self, environment: &str) -> Value {
        self.request(
            "GET",
            &format!("/apis/apps/v1/namespaces/geth-{environment}/statefulsets/geth"),
            &Value::Null,
        )
    }

    /// Acts as the controller manager by reporting the nodes as ready.
    fn simulate_controller(&self, finalize_namespaces: bool) {
        for (environment, ..) in ENVIRONMENTS {
            let nodes = self.stateful_set(environment);
            let (count, generation) =
                (&nodes["spec"]["replicas"], &nodes["metadata"]["generation"]);
            let status = json!({"replicas": count, "readyReplicas": count, "updatedReplicas": count, "observedGeneration": generation});
            if count.is_u64() && nodes["status"]["observedGeneration"] != *generation {
                let path =
                    format!("/apis/apps/v1/namespaces/geth-{environment}/statefulsets/geth/status");
                self.request("PATCH", &path, &json!({"status": status}));
            }
            if !finalize_namespaces {
                continue;
            }
            // An API server alone does not finalize a terminating namespace either.
            let path = format!("/api/v1/namespaces/geth-{environment}");
            let namespace = self.request("GET", &path, &Value::Null);
            if namespace["metadata"]["deletionTimestamp"].is_string()
                && namespace["spec"]["finalizers"].is_array()
            {
                let emptied = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": format!("geth-{environment}")}, "spec": {}});
                self.send("PUT", &format!("{path}/finalize"), "application/json", &emptied);
            }
        }
    }
}

struct Environments {
    api: Api,
    checkout: Checkout,
    stop_requested: Arc<AtomicBool>,
    controller: Option<JoinHandle<()>>,
    control_plane: Option<ControlPlane>,
}

impl Environments {
    fn on_mock() -> Environments {
        Environments::new(&kubernetes::start(), "t0ken", None)
    }

    fn on_real_server() -> Environments {
        if let Ok(given) = std::env::var("ENGINE_KUBERNETES") {
            let (url, token) = given.split_once(' ').expect("ENGINE_KUBERNETES is `URL TOKEN`");
            return Environments::new(url, token, None);
        }
        let real = ControlPlane::for_test();
        let (url, token) = (real.url().to_owned(), real.token().to_owned());
        Environments::new(&url, &token, Some(real))
    }

    fn new(url: &str, token: &str, control_plane: Option<ControlPlane>) -> Environments {
        let (api, checkout) =
            (Api { url: url.to_owned(), token: token.to_owned() }, Checkout::new());
        let contexts = ["test", "production"]
            .map(|name| json!({"name": name, "context": {"cluster": "c", "user": "u"}}));
        let config = json!({"apiVersion": "v1", "kind": "Config", "contexts": contexts, "users": [{"name": "u", "user": {"token": token}}],
            "clusters": [{"name": "c", "cluster": {"server": url, "insecure-skip-tls-verify": true}}]});
        std::fs::create_dir(checkout.home().join(".kube")).unwrap();
        std::fs::write(checkout.home().join(".kube/config"), config.to_string()).unwrap();
        let (stop_requested, controlled) = (Arc::new(AtomicBool::new(false)), api.clone());
        let ended = Arc::clone(&stop_requested);
        let finalize_namespaces = control_plane.is_none();
        let controller = std::thread::spawn(move || {
            while !ended.load(Ordering::Relaxed) {
                controlled.simulate_controller(finalize_namespaces);
                std::thread::sleep(Duration::from_secs(1));
            }
        });
        Environments { api, checkout, stop_requested, controller: Some(controller), control_plane }
    }

    fn engine(&self, command: &[&str], environment: &str, playbook: &str, more: &[&str]) -> Run {
        let (inventory, path) =
            (format!("inventory/geth/{environment}.yaml"), format!("playbooks/geth/{playbook}"));
        self.run(&[command, &["-i", &inventory, &path], more].concat())
    }

    fn run(&self, args: &[&str]) -> Run {
        let run =
            Program::engine(args.iter().copied(), &self.checkout.home(), &self.checkout.root())
                .with_env("GETH_JWT", JWT)
                // Otherwise the apply would hold root's lock on this machine, which other tests need.
                .with_env("XDG_STATE_HOME", self.checkout.home().join("state"))
                .run();
        assert!(
            !run.out.contains(&JWT[..12]) && !run.err.contains(&JWT[..12]),
            "the secret is shown:\n{}\n{}",
            run.out,
            run.err
        );
        run
    }

    #[track_caller]
    fn plan(&self, environment: &str, more: &[&str], code: i32) -> Run {
        self.engine(&["plan", "--detailed-exitcode"], environment, "site.yaml", more)
            .expect_exit(code)
    }

    /// Runs `check.yaml` with a mock of `kubectl`, whose pods have blocks of these ages in seconds.
    fn check(&self, environment: &str, block_ages: &[u64], more: &[&str]) -> Run {
        let pods: String = block_ages
            .iter()
            .enumerate()
            .map(|(index, age)| {
                let pod = format!("--namespace=geth-{environment}*' exec geth-{index} '*");
                let status = format!("Geth/v1.17.6, full node, peers {index}, height 7");
                format!("{pod}peerCount*) echo '\"{status}\"';; {pod}) echo {age};; ")
            })
            .collect();
        let path = self.checkout.path("kubectl");
        std::fs::write(&path, format!("case \"$*\" in {pods}*) exit 1;; esac\n")).unwrap();
        let kubectl = json!({"geth_kubectl": ["sh", path]}).to_string();
        let options = [&["-e", &kubectl], more].concat();
        self.engine(&["apply", "--yes"], environment, "check.yaml", &options)
    }

    /// Applies, then asserts that a plan has nothing left to do.
    #[track_caller]
    fn converge(&self, environment: &str, more: &[&str]) {
        self.engine(&["apply", "--yes"], environment, "site.yaml", more).expect_exit(0);
        self.plan(environment, more, 0);
    }
}

impl Drop for Environments {
    fn drop(&mut self) {
        self.stop_requested.store(true, Ordering::Relaxed);
        // The thread must end before the server does. If it panicked, it has printed the reason.
        drop(self.controller.take().map(JoinHandle::join));
    }
}

fn five_environments_from_one_playbook(environments: Environments) {
    for (environment, count, disk, service, objects) in ENVIRONMENTS {
        let plan = environments.plan(environment, &[], 2);
        assert_eq!(plan.resources(environment).len(), objects, "{}", plan.out);
        assert_eq!(
            environments.api.stateful_set(environment)["code"],
            404,
            "a plan created something"
        );
        environments.converge(environment, &[]);
        environments.check(environment, &[12; 3], &[]).expect_exit(0);
        let nodes = environments.api.stateful_set(environment);
        let claim =
            &nodes["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"];
        let rpc = environments.api.request(
            "GET",
            &format!("/api/v1/namespaces/geth-{environment}/services/geth-rpc"),
            &Value::Null,
        );
        assert_eq!(
            (&nodes["spec"]["replicas"], claim, &rpc["spec"]["type"]),
            (&json!(count), &json!(disk), &json!(service))
        );
    }

    // A ready node that does not sync fails the check, except on the dev network.
    let stalled = environments.check("qa", &[12, 600], &[]).expect_exit(3);
    assert!(
        stalled.printed().contains("geth-1 is not in sync")
            && !stalled.printed().contains("geth-0 is not"),
        "{}",
        stalled.err
    );
    let status = "geth-1: Geth/v1.17.6, full node, peers 1, height 7";
    assert!(stalled.printed().contains(status), "{}", stalled.printed());
    let tolerant = ["-e", "geth_max_block_age=900", "-e", "geth_replicas=2"];
    environments.check("qa", &[12, 600], &tolerant).expect_exit(0);
    environments.check("qa", &[12], &[]).expect_exit(3);
    environments.check("nodetest", &[600], &[]).expect_exit(0);

    // Changes are shown field by field, and other managers' fields are kept.
    let path = "/apis/apps/v1/namespaces/geth-qa/statefulsets/geth?fieldManager=somebody";
    environments.api.request(
        "PATCH",
        path,
        &json!({"metadata": {"annotations": {"theirs": "stays"}}, "spec": {"replicas": 5}}),
    );
    let plan = environments.plan("qa", &["-e", "geth_memory=12Gi"], 2);
    let changes = [
        "spec.replicas",
        "spec.template.spec.containers[geth].resources.limits.memory",
        "8Gi -> 12Gi",
    ];
    assert!(
        changes.iter().all(|change| plan.out.contains(change)) && !plan.out.contains("theirs"),
        "{}",
        plan.out
    );
    assert_eq!(plan.resources("qa").len(), 1, "{}", plan.out);
    environments.converge("qa", &["-e", "geth_memory=12Gi"]);
    let nodes = environments.api.stateful_set("qa");
    assert_eq!(
        (&nodes["spec"]["replicas"], &nodes["metadata"]["annotations"]["theirs"]),
        (&json!(2), &json!("stays"))
    );

    // A namespace that someone else relabelled is still recognized as existing.
    environments.api.request(
        "PATCH",
        "/api/v1/namespaces/geth-qa",
        &json!({"metadata": {"labels": {"app.kubernetes.io/name": "other"}}}),
    );
    let plan = environments.plan("qa", &["-e", "geth_memory=12Gi"], 2);
    assert_eq!(plan.resources("qa").len(), 1, "{}", plan.out);
    assert!(plan.out.contains("other -> geth"), "{}", plan.out);

    // The plan reports what the server would reject.
    let plan = environments.plan("qa", &["-e", "geth_storage=600Gi"], 3);
    assert!(plan.out.contains("updates to statefulset spec"), "{}", plan.out);

    // A service that is no longer wanted is removed. Later, each environment is removed on its own.
    let plan = environments.plan("production", &["-e", "geth_p2p_service="], 2);
    assert_eq!(plan.resources("production").len(), 2, "the pods change their port: {}", plan.out);
    assert!(
        plan.resources("production")
            .iter()
            .any(|line| line.starts_with("- Service geth-production/geth-p2p")),
        "{}",
        plan.out
    );
    environments.converge("production", &["-e", "geth_p2p_service="]);
    // An environment that is still terminating is recreated completely.
    environments
        .engine(&["apply", "--yes"], "develop", "site.yaml", &["-e", "geth_state=absent"])
        .expect_exit(0);
    environments.converge("develop", &[]);
    assert_eq!(
        environments.api.stateful_set("develop")["spec"]["template"]["spec"]["securityContext"]["seccompProfile"],
        json!({"type": "RuntimeDefault"})
    );
    for (environment, ..) in ENVIRONMENTS {
        environments.converge(environment, &["-e", "geth_state=absent"]);
        let namespace = environments.api.request(
            "GET",
            &format!("/api/v1/namespaces/geth-{environment}"),
            &Value::Null,
        );
        assert!(
            namespace["code"] == 404 || namespace["metadata"]["deletionTimestamp"].is_string(),
            "{namespace}"
        );
    }
}

fn a_consensus_client_and_a_snapshot_are_deployed_with_exec_credentials(
    environments: Environments,
) {
    let path = environments.checkout.home().join(".kube/config");
    let mut config: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let version = "client.authentication.k8s.io/v1beta1";
    let credential = json!({"apiVersion": version, "kind": "ExecCredential", "status": {"token": environments.api.token}});
    config["users"][0]["user"] = json!({"exec": {"apiVersion": version, "command": "echo", "args": [credential.to_string()]}});
    std::fs::write(path, config.to_string()).unwrap();

    let lighthouse = ["-e", "geth_consensus_image=sigp/lighthouse", "-e", "geth_snapshot=synced"];
    assert!(environments.plan("staging", &lighthouse, 3).out.contains("set geth_checkpoint_url"));
    let checkpoint = ["-e", "geth_checkpoint_url=https://beacon.example.org"];
    environments.converge("staging", &[&lighthouse[..], &checkpoint[..]].concat());
    let spec = &environments.api.stateful_set("staging")["spec"];
    let arguments = spec["template"]["spec"]["containers"][1]["args"].as_array().unwrap();
    assert!(arguments.contains(&json!("--network=mainnet")), "{spec}");
    assert_eq!(spec["volumeClaimTemplates"][0]["spec"]["dataSource"]["name"], "synced");

    // A namespace that enforces the `restricted` standard admits the pod. The mock has no admission.
    if environments.control_plane.is_some() {
        let namespace = "/api/v1/namespaces/geth-staging";
        let labels = json!({"pod-security.kubernetes.io/enforce": "restricted"});
        environments.api.request("PATCH", namespace, &json!({"metadata": {"labels": labels}}));
        let mut pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "geth-0"}, "spec": spec["template"]["spec"]});
        let volume = json!({"name": "data", "persistentVolumeClaim": {"claimName": "data-geth-0"}});
        pod["spec"]["volumes"].as_array_mut().unwrap().push(volume);
        let path = format!("{namespace}/pods?dryRun=All");
        let admitted = environments.api.send("POST", &path, "application/json", &pod);
        assert_eq!(admitted["kind"], "Pod", "{admitted}");
        pod["spec"]["securityContext"] = json!({});
        assert_eq!(environments.api.send("POST", &path, "application/json", &pod)["code"], 403);
    }
    environments.converge("staging", &["-e", "geth_state=absent"]);
}

fn a_new_secret_replaces_the_pods(environments: Environments) {
    let pod = || environments.api.stateful_set("develop")["spec"]["template"].take();
    environments.converge("develop", &[]);
    let before = pod();
    let (home, root) = (environments.checkout.home(), environments.checkout.root());
    std::fs::write(root.join("password"), "a password").unwrap();
    std::fs::write(root.join("jwt.yaml"), format!("geth_jwt: {}0\n", &JWT[..63])).unwrap();
    let password = "--vault-password-file=password";
    Program::engine(["vault", "encrypt", password, "jwt.yaml"], &home, &root).run().expect_exit(0);
    environments.converge("develop", &[password, "-e", "@jwt.yaml"]);
    assert_ne!(pod(), before);
    assert!(!pod().to_string().contains(&JWT[..12]));

    // The secret's checksum does not hide the other changes.
    let plan =
        environments.plan("develop", &[password, "-e", "@jwt.yaml", "-e", "geth_memory=5Gi"], 2);
    assert!(plan.out.contains("4Gi -> 5Gi"), "{}", plan.out);
    environments.converge("develop", &["-e", "geth_state=absent"]);
}

fn nodes_listen_on_the_port_that_peers_reach(environments: Environments) {
    let exposed_port = |environment: &str, variables: &str, field: &str| {
        environments.converge(environment, &["-e", variables]);
        let path = format!("/api/v1/namespaces/geth-{environment}/services/geth-p2p");
        let service = environments.api.request("GET", &path, &Value::Null);
        let nodes = environments.api.stateful_set(environment);
        let geth = &nodes["spec"]["template"]["spec"]["containers"][0];
        for port in service["spec"]["ports"].as_array().unwrap() {
            let target = json!({"name": port["targetPort"], "containerPort": port[field], "protocol": port["protocol"]});
            assert!(geth["ports"].as_array().unwrap().contains(&target), "{port} {geth}");
            let option = json!(format!("--port={}", port[field]));
            assert!(geth["args"].as_array().unwrap().contains(&option), "{port} {geth}");
        }
        service["spec"]["ports"][0][field].clone()
    };
    let default = "geth_p2p_service=NodePort";
    assert_ne!(
        exposed_port("production", default, "nodePort"),
        exposed_port("staging", default, "nodePort")
    );
    assert_eq!(exposed_port("production", "geth_p2p_port=30010", "nodePort"), 30010);
    assert_eq!(exposed_port("production", default, "nodePort"), 30010, "a Service keeps its port");
    let balanced = "geth_p2p_service=LoadBalancer geth_p2p_port=4000";
    assert_eq!(exposed_port("staging", balanced, "port"), 4000);
    for environment in ["production", "staging"] {
        environments.converge(environment, &["-e", "geth_state=absent"]);
    }
}

fn replicas_are_added_from_a_snapshot(environments: Environments) {
    let api = &environments.api;
    if environments.control_plane.is_some() {
        let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
        let definition = json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "volumesnapshots.snapshot.storage.k8s.io", "annotations": {"api-approved.kubernetes.io": "unapproved"}},
            "spec": {"group": "snapshot.storage.k8s.io", "scope": "Namespaced", "names": {"kind": "VolumeSnapshot", "plural": "volumesnapshots"},
                "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}]}});
        assert!(api.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", &definition));
    }
    environments.converge("staging", &[]);
    // In a complete cluster, the StatefulSet's controller creates this claim.
    let claims = "/api/v1/namespaces/geth-staging/persistentvolumeclaims";
    let spec = api.stateful_set("staging")["spec"]["volumeClaimTemplates"][0]["spec"].take();
    let first = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data-geth-0"}, "spec": spec});
    assert!(api.create(claims, &first));

    let snapshots = "/apis/snapshot.storage.k8s.io/v1/namespaces/geth-staging/volumesnapshots";
    for (replicas, name) in [(2, "monday"), (3, "friday")] {
        let variables = format!("geth_replicas={replicas} geth_snapshot={name}");
        let refused = environments.plan("staging", &["-e", &variables], 3);
        assert!(refused.out.contains("is not ready"), "{}", refused.out);
        let snapshot = json!({"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshot", "metadata": {"name": name}});
        assert!(api.create(snapshots, &snapshot));
        api.request(
            "PATCH",
            &format!("{snapshots}/{name}"),
            &json!({"status": {"readyToUse": true}}),
        );
        environments.plan("staging", &["-e", &variables, "--out", "plan.json"], 2);
        environments.run(&["apply", "plan.json", "-e", &variables]).expect_exit(0);
        environments.plan("staging", &["-e", &variables], 0);
    }
    // The volumes outlast the variable and their nodes.
    environments.converge("staging", &["--prune"]);
    for (index, source) in [Value::Null, json!("monday"), json!("friday")].iter().enumerate() {
        let claim = api.request("GET", &format!("{claims}/data-geth-{index}"), &Value::Null);
        assert_eq!(&claim["spec"]["dataSource"]["name"], source, "{claim}");
        assert!(claim["metadata"]["deletionTimestamp"].is_null(), "{claim}");
    }

    // Only a restored node discards the key on its volume, and only at its first start.
    let init = api.stateful_set("staging")["spec"]["template"]["spec"]["initContainers"][0].take();
    let command: Vec<String> = serde_json::from_value(init["command"].clone()).unwrap();
    let volume = environments.checkout.path("volume");
    std::fs::create_dir_all(volume.join("geth")).unwrap();
    for (pod, keeps_key) in
        [("geth-0", true), ("geth-1", false), ("geth-1", true), ("geth-2", false)]
    {
        std::fs::write(volume.join("geth/nodekey"), "key").unwrap();
        let variables =
            [("RESTORED_PODS", init["env"][0]["value"].as_str().unwrap()), ("POD", pod)];
        let status = Command::new(&command[0])
            .args(&command[1..])
            .envs(variables)
            .current_dir(&volume)
            .status();
        assert!(status.unwrap().success());
        assert_eq!(volume.join("geth/nodekey").exists(), keeps_key, "{pod}");
    }
    environments.converge("staging", &["-e", "geth_state=absent"]);
}

fn settings_that_geth_would_misread_fail_the_plan(environments: Environments) {
    environments.converge("develop", &["-e", "geth_rpc_api=eth,net"]);
    let nodes = environments.api.stateful_set("develop");
    let arguments = nodes["spec"]["template"]["spec"]["containers"][0]["args"].as_array().unwrap();
    assert!(arguments.contains(&json!("--http.api=eth,net")), "{nodes}");
    let expect_refused = |variables: &str, message: &str| {
        let plan = environments.plan("develop", &["-e", variables], 3);
        assert!(plan.out.contains(message), "{}", plan.out);
    };
    expect_refused(r#"{"geth_rpc_api": []}"#, "set geth_rpc_api");
    expect_refused("geth_rpc_api=eht", "set geth_rpc_api");
    expect_refused("geth_network=goerli", "must be one of");
    expect_refused("geth_network=sepolia", "belong to the network hoodi");
    // Earlier releases did not annotate the namespace.
    let unannotated = json!({"metadata": {"annotations": {"geth-playbook/network": null}}});
    environments.api.request("PATCH", "/api/v1/namespaces/geth-develop", &unannotated);
    expect_refused("geth_network=sepolia", "belong to the network hoodi");
    environments.converge("develop", &["-e", "geth_state=absent"]);
}

#[test]
#[ignore = "needs test hosts and geth"]
fn real_geth_runs_with_the_arguments_of_the_pods() {
    let (environments, hosts) = (Environments::on_mock(), Hosts::for_test(1, &[]));
    std::fs::copy(GETH, hosts.root(0).join("usr/local/bin/geth"))
        .unwrap_or_else(|error| panic!("{GETH}: {error}; run .ci/install"));
    hosts.sh(0, &format!("mkdir /data /jwt && echo {JWT} >/jwt/jwt.hex"));
    // The node must contact nothing outside its host.
    let isolated = json!({"geth_options":
        ["--nat=none", "--nodiscover", "--maxpeers=0", "--bootnodes=", "--discovery.dns="]});
    for (environment, chain_id) in [("nodetest", "0x539"), ("develop", "0x88bb0")] {
        environments.converge(environment, &["-e", &isolated.to_string()]);
        let spec = environments.api.stateful_set(environment)["spec"].take();
        let arguments = spec["template"]["spec"]["containers"][0]["args"].as_array().unwrap();
        assert!(arguments.contains(&json!("--nodiscover")), "{spec}");
        let arguments: Vec<String> = arguments.iter().map(Value::to_string).collect();
        let size = &spec["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"];
        let size = size.as_str().unwrap().trim_end_matches('i');
        hosts.sh(0, &format!("mount -t tmpfs -o size={size},uid=1000 volume /data"));
        let sandbox =
            "--uid=1000 -p ProtectSystem=strict -p ReadWritePaths=/data -p PrivateTmp=yes";
        hosts.sh(0, &format!("systemd-run --unit=geth {sandbox} geth {}", arguments.join(" ")));
        let log = || hosts.sh(0, "journalctl -u geth -n 30 -o cat");
        let call = |method: &str| {
            let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": []});
            let line = format!("curl -sS -m 5 --json '{body}' http://{}:8545", hosts.address(0));
            serde_json::from_slice::<Value>(&hosts.run(0, &line).unwrap().stdout).ok()
        };
        let answer = poll_until(|| call("eth_chainId")).unwrap_or_else(|| panic!("{}", log()));
        assert_eq!(answer["result"], chain_id);
        assert_eq!(call("admin_datadir").unwrap()["error"]["code"], -32601);
        // The readiness probe.
        hosts.sh(0, "curl -fsS http://127.0.0.1:8545/");
        assert!(!log().contains("Low disk space"), "{}", log());
        hosts.sh(0, "systemctl is-active geth && systemctl stop geth && umount /data");
    }
}

const PLAYBOOK_WITH_SECRET: &str = "- hosts: here
  gather_facts: false
  tasks:
    - k8s: {context: test, definition: {apiVersion: v1, kind: Namespace, metadata: {name: own}}}
    - k8s: {context: test, namespace: own, definition: {apiVersion: v1, kind: ConfigMap, metadata: {name: solo}, data: {a: '1'}}}
    - k8s: {context: test, namespace: own, definition: {apiVersion: v1, kind: Secret, metadata: {name: s1}, stringData: {password: hunter2}}}
    - name: another part
      k8s: {context: test, namespace: own, definition: {apiVersion: v1, kind: ConfigMap, metadata: {name: solo}, data: {b: '2'}}}
";

fn secrets_are_not_stored_and_drift_queries_the_server(environments: Environments) {
    let (home, root) = (environments.checkout.home(), environments.checkout.root());
    std::fs::create_dir_all(environments.checkout.path("own")).unwrap();
    std::fs::write(environments.checkout.path("own/site.yaml"), PLAYBOOK_WITH_SECRET).unwrap();
    std::fs::write(environments.checkout.path("own/hosts"), "here ansible_connection=local\n")
        .unwrap();
    let engine = |args: &[&str]| {
        let args = [args, &["-i", "own/hosts"]].concat();
        Program::engine(args, &home, &root).with_env("XDG_STATE_HOME", home.join("state")).run()
    };
    engine(&["apply", "--yes", "own/site.yaml"]).expect_exit(0);
    let solo =
        || environments.api.request("GET", "/api/v1/namespaces/own/configmaps/solo", &Value::Null);
    assert_eq!(solo()["data"], json!({"a": "1", "b": "2"}), "each task declares its own part");
    let run = engine(&["apply", "--yes", "-vvv", "own/site.yaml"]).expect_exit(0);
    assert!((run.out.clone() + &run.err).contains("no changes"), "{}\n{}", run.out, run.err);
    assert!(
        !run.out.contains("hunter2") && !run.err.contains("hunter2"),
        "{}\n{}",
        run.out,
        run.err
    );
    let found =
        Command::new("grep").args(["-r", "hunter2"]).arg(home.join("state")).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&found.stdout), "");
    assert!(
        engine(&["drift"])
            .expect_exit(0)
            .out
            .contains("Drift: no differences in what was checked on 1 host.\nNot checked: 1 task")
    );
    environments.api.request(
        "PATCH",
        "/api/v1/namespaces/own/configmaps/solo",
        &json!({"data": {"a": "drifted"}}),
    );
    assert!(engine(&["drift"]).expect_exit(2).out.contains("drifted -> 1"));
    // Make the API server unreachable.
    let config = home.join(".kube/config");
    let text = std::fs::read_to_string(&config)
        .unwrap()
        .replace(&environments.api.url, "http://127.0.0.1:1");
    std::fs::write(&config, text).unwrap();
    let run = engine(&["drift"]).expect_exit(3);
    assert!(
        !run.out.contains("none") && run.out.contains("3 tasks could not be checked"),
        "{}",
        run.out
    );
    engine(&["plan", "own/site.yaml"]).expect_exit(3);
}

fn templates_of_the_controller_become_objects(environments: Environments) {
    let directory = environments.checkout.path("own");
    std::fs::create_dir_all(directory.join("templates")).unwrap();
    let template = "{% for name in names %}\n---\n{apiVersion: v1, kind: Namespace, metadata: {name: {{ name }}}}\n{% endfor %}\n";
    std::fs::write(directory.join("templates/spaces.yaml.j2"), template).unwrap();
    std::fs::write(
        directory.join("templates/other.yaml.j2"),
        "{apiVersion: v1, kind: Namespace, metadata: {name: << names[0] >>-x}}\n",
    )
    .unwrap();
    let playbook = format!(
        "- hosts: localhost\n  gather_facts: false\n  vars: {{names: [red, blue]}}\n  tasks:\n    - k8s:\n        host: {}\n        api_key: {}\n        \
         validate_certs: false\n        template: [spaces.yaml.j2, {{path: other.yaml.j2, variable_start_string: '<<', variable_end_string: '>>'}}]\n",
        environments.api.url, environments.api.token
    );
    std::fs::write(directory.join("site.yaml"), playbook).unwrap();
    let engine = |command: &str| {
        Program::engine(
            [command, "own/site.yaml", "--yes"],
            &environments.checkout.home(),
            &environments.checkout.root(),
        )
        .run()
    };
    let run = engine("apply").expect_exit(0);
    for name in ["red", "blue", "red-x"] {
        let namespace =
            environments.api.request("GET", &format!("/api/v1/namespaces/{name}"), &Value::Null);
        assert_eq!(namespace["metadata"]["name"], json!(name), "{}", run.out);
    }
}

macro_rules! test_on_both_servers {
    ($($name:ident,)*) => {$(
        mod $name {
            #[test]
            #[ignore = "needs curl"]
            fn on_a_mock() {
                super::$name(super::Environments::on_mock());
            }

            #[test]
            #[ignore = "needs Kubernetes from conda-forge"]
            fn on_a_real_server() {
                super::$name(super::Environments::on_real_server());
            }
        }
    )*};
}

test_on_both_servers! {
    five_environments_from_one_playbook,
    a_consensus_client_and_a_snapshot_are_deployed_with_exec_credentials,
    a_new_secret_replaces_the_pods,
    nodes_listen_on_the_port_that_peers_reach,
    replicas_are_added_from_a_snapshot,
    settings_that_geth_would_misread_fail_the_plan,
    secrets_are_not_stored_and_drift_queries_the_server,
    templates_of_the_controller_become_objects,
}
