//! Tests for `object.rs`.
//!
//! A cluster adds fields to its objects, so a plan's result is not compared with the apply's.

use super::super::server::Server;
use super::*;
use contract::test_support::{ModuleHarness, merge_arguments, return_value_text as text_of};

const CONFIG_MAP_PATH: &str = "/api/v1/namespaces/shop/configmaps/web";

fn config_map_args(server: &Server, data: Json) -> Json {
    let definition = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web", "labels": {"app": "shop"}}, "data": data});
    json!({"host": server.url, "namespace": "shop", "definition": definition})
}

fn with_argument(mut args: Json, name: &str, value: Json) -> Json {
    args[name] = value;
    args
}

fn changed_fields(changes: &[Change]) -> Vec<&str> {
    changes.iter().flat_map(|c| &c.fields).map(|f| f.name.as_str()).collect()
}

#[test]
fn created_changed_and_removed() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let before = server.paths();
    harness.run(false, &MODULE, config_map_args(&server, json!({"a": "1"}))).result.unwrap();
    assert_eq!(server.paths(), before, "a plan changes nothing");
    let (outcome, changes) = harness.assert_converges_ignoring_result(
        &MODULE,
        config_map_args(&server, json!({"a": "1", "b": "2"})),
    );
    assert_eq!(
        (changes[0].action, changes[0].kind.name(), changes[0].name.as_str()),
        (Action::Create, "ConfigMap", "shop/web")
    );
    assert_eq!(changed_fields(&changes), ["metadata.labels", "data"]);
    assert!(
        text_of(&outcome, "result").contains("'a': '1'")
            && !text_of(&outcome, "result").contains("managedFields")
    );
    // Fields that are no longer declared are removed; fields set by others are kept.
    let mut stored = server.get(CONFIG_MAP_PATH).unwrap();
    stored["data"]["theirs"] = json!("x");
    server.put(CONFIG_MAP_PATH, stored);
    let (_, changes) = harness
        .assert_converges_ignoring_result(&MODULE, config_map_args(&server, json!({"a": "3"})));
    assert_eq!(changed_fields(&changes), ["data.a", "data.b"]);
    assert_eq!(server.get(CONFIG_MAP_PATH).unwrap()["data"], json!({"a": "3", "theirs": "x"}));
    let (_, changes) = harness.assert_converges_ignoring_result(
        &MODULE,
        with_argument(config_map_args(&server, json!({})), "state", json!("absent")),
    );
    assert_eq!((changes[0].action, server.get(CONFIG_MAP_PATH)), (Action::Delete, None));
}

#[test]
fn yaml_of_many_objects_in_a_namespace_that_is_new() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    harness.write(
        "shop.yaml",
        "apiVersion: v1\nkind: Namespace\nmetadata: {name: new}\n---\napiVersion: v1\nkind: List\nitems:\n\
            - {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: new}, data: {k: v}}\n\
            - {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: new}, spec: {replicas: 2}}\n",
    );
    let args = json!({"host": server.url, "src": "/scratch/shop.yaml", "wait": true, "wait_sleep": 1, "wait_timeout": 3});
    let (outcome, changes) = harness.assert_converges_ignoring_result(&MODULE, args.clone());
    assert_eq!(
        changes.iter().map(|c| c.name.as_str()).collect::<Vec<_>>(),
        ["new", "new/a", "new/web"]
    );
    assert!(
        text_of(&outcome, "result").starts_with("{'results': ["),
        "{}",
        text_of(&outcome, "result")
    );
    // A plan takes its own earlier changes into account.
    harness.host.clear_overlay();
    let once = json!({"host": server.url, "definition": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "b", "namespace": "new"}, "data": {"k": "v"}}});
    assert_eq!(harness.run(false, &MODULE, once.clone()).changes.len(), 1);
    assert_eq!(harness.run(false, &MODULE, once).changes, []);
}

#[test]
fn hashed_and_generated_names() {
    for (definition, wanted) in [
        (json!({"data": {"b": "2", "a": "ü<\""}}), "k2b2d8chh2"),
        (json!({}), "m8g42c48g5"),
        (json!({"kind": "Secret", "data": {"a": "MQ=="}}), "kk4bd689fm"),
        (json!({"kind": "Secret", "type": "x/y"}), "57t58fb78d"),
    ] {
        assert_eq!(
            name_hash_suffix(
                definition["kind"].as_str().unwrap_or("ConfigMap"),
                "web",
                &definition
            ),
            wanted
        );
    }
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let (_, changes) = harness.assert_converges_ignoring_result(
        &MODULE,
        with_argument(config_map_args(&server, json!({"a": "1"})), "append_hash", json!(true)),
    );
    assert!(changes[0].name.starts_with("shop/web-"), "{changes:?}");
    let prefixed = json!({"host": server.url, "namespace": "shop", "kind": "ConfigMap", "generate_name": "job-"});
    let plan = harness.run(false, &MODULE, prefixed.clone());
    assert!(
        plan.changes.len() == 1
            && plan.result.unwrap().returns.get("result").unwrap().first_unknown().is_some()
    );
    let (outcome, _) = harness.apply(&MODULE, prefixed);
    assert!(
        text_of(&outcome, "result").contains("'name': 'job-"),
        "{}",
        text_of(&outcome, "result")
    );
    let all = json!({"host": server.url, "namespace": "shop", "kind": "ConfigMap", "state": "absent", "delete_all": true});
    let labelled = with_argument(all.clone(), "label_selectors", json!(["app=shop"]));
    assert_eq!(harness.assert_converges_ignoring_result(&MODULE, labelled).1.len(), 1);
    assert_eq!(harness.assert_converges_ignoring_result(&MODULE, all).1.len(), 1);
}

#[test]
fn conflicts_and_invalid_objects_show_in_the_plan() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let theirs = with_argument(
        config_map_args(&server, json!({"a": "1"})),
        "server_side_apply",
        json!({"field_manager": "theirs"}),
    );
    harness.apply(&MODULE, theirs);
    let ours = with_argument(
        config_map_args(&server, json!({"a": "2"})),
        "server_side_apply",
        json!({"field_manager": "ours"}),
    );
    let output = harness.expect_failure(&MODULE, ours);
    assert_eq!(output, "cannot write ConfigMap shop/web: 409 conflict with theirs: .data.a");
    harness.apply(&MODULE, config_map_args(&server, json!({"a": "2"})));
    assert_eq!(server.get(CONFIG_MAP_PATH).unwrap()["data"]["a"], "2");
    let wrong = json!({"host": server.url, "definition": {"apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": {"name": "web", "namespace": "shop"}, "spec": {"replicas": "two"}}});
    let planned = harness.run(false, &MODULE, wrong.clone()).result;
    assert!(
        matches!(&planned, Err(ModuleError::Failed(failure)) if failure.message.contains("500 failed to create typed")),
        "{planned:?}"
    );
    assert!(
        harness
            .expect_failure(&MODULE, wrong)
            .starts_with("cannot write Deployment shop/web: 500 failed to create typed")
    );
}

#[test]
fn pruning_removes_only_owned_objects() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let config_map = |name: &str| json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": {"app": "shop"}}, "data": {}});
    let args = |names: &[&str]| json!({"host": server.url, "namespace": "shop", "definition": names.iter().map(|n| config_map(n)).collect::<Vec<_>>(), "prune": true, "label_selectors": ["app=shop"]});
    harness.assert_converges_ignoring_result(&MODULE, args(&["a", "b"]));
    let mut theirs = config_map("theirs");
    theirs["metadata"]["managedFields"] = json!([{"manager": "kubectl", "operation": "Update"}]);
    server.put("/api/v1/namespaces/shop/configmaps/theirs", theirs);
    let (_, changes) = harness.assert_converges_ignoring_result(&MODULE, args(&["a"]));
    assert_eq!(
        changes.iter().map(|c| (c.action, c.name.as_str())).collect::<Vec<_>>(),
        [(Action::Delete, "shop/b")]
    );
    assert!(server.get("/api/v1/namespaces/shop/configmaps/theirs").is_some());
    let output = harness.expect_failure(
        &MODULE,
        json!({"host": server.url, "kind": "ConfigMap", "name": "a", "prune": true}),
    );
    assert!(output.contains("needs `label_selectors`"), "{output}");
}

#[test]
fn invalid_input() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    for (args, output) in [
        (json!({"host": server.url}), "no object is defined"),
        (
            json!({"host": server.url, "kind": "Nonsense", "name": "a"}),
            "Failed to find exact match for v1.Nonsense",
        ),
        (
            json!({"host": server.url, "definition": {"kind": "ConfigMap"}}),
            "needs `kind` and `metadata.name`",
        ),
        (json!({"host": server.url, "definition": "a: ["}), "resource_definition: "),
        (json!({"host": server.url, "src": "/scratch/none.yaml"}), "does not exist on the host"),
        (json!({"host": server.url, "definition": {}, "src": "/a"}), "mutually exclusive"),
        (
            json!({"host": "http://127.0.0.1:1", "kind": "ConfigMap", "name": "a"}),
            "connection refused",
        ),
        (
            json!({"kubeconfig": "/scratch/none", "kind": "ConfigMap", "name": "a"}),
            "there is no kubeconfig at ",
        ),
        (
            json!({"host": server.url, "kind": "ConfigMap", "name": "a", "proxy": "socks5://p"}),
            "is not the URL of an HTTP proxy",
        ),
        (
            json!({"host": server.url, "kind": "ConfigMap", "name": "a", "proxy_headers": {"basic_auth": "a:b"}}),
            "`proxy_headers`",
        ),
        (
            json!({"host": server.url, "kind": "Nonsense", "name": "a", "state": "absent"}),
            "Failed to find exact match for v1.Nonsense",
        ),
    ] {
        let failure = harness.expect_failure(&MODULE, args);
        assert!(failure.to_lowercase().contains(&output.to_lowercase()), "{failure}");
    }
}

#[test]
fn patches_and_replacements() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let patch =
        with_argument(config_map_args(&server, json!({"a": "9"})), "state", json!("patched"));
    assert_eq!(
        harness.assert_converges_ignoring_result(&MODULE, patch.clone()).1,
        [],
        "what is not there is not patched"
    );
    harness.apply(&MODULE, config_map_args(&server, json!({"a": "1", "b": "2"})));
    assert_eq!(
        changed_fields(&harness.assert_converges_ignoring_result(&MODULE, patch).1),
        ["data.a"]
    );
    assert_eq!(server.get(CONFIG_MAP_PATH).unwrap()["data"], json!({"a": "9", "b": "2"}));
}

#[test]
fn patches_use_the_merge_type_of_the_kind() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let widget = "/apis/example.org/v1/namespaces/shop/widgets/web";
    server.put(widget, json!({"apiVersion": "example.org/v1", "kind": "Widget", "metadata": {"name": "web"}, "spec": {"a": 1}}));
    let definition = |more: Json| json!({"apiVersion": "example.org/v1", "kind": "Widget", "metadata": {"name": "web"}, "spec": more});
    let args = |more: Json| json!({"host": server.url, "namespace": "shop", "state": "patched", "definition": definition(more)});
    harness.apply(&MODULE, args(json!({"b": 2})));
    assert_eq!(server.get(widget).unwrap()["spec"], json!({"a": 1, "b": 2}));
    let output = harness.expect_failure(
        &MODULE,
        with_argument(args(json!({"b": 3})), "merge_type", json!(["strategic-merge"])),
    );
    assert!(output.contains("415"), "{output}");
    harness.apply(&MODULE, config_map_args(&server, json!({"a": "1"})));
    let last_content_type = |server: &Server| {
        server.requests().iter().rev().find_map(|seen| {
            seen.split("content-type: ").nth(1)?.lines().next().map(str::to_string)
        })
    };
    let patch =
        |data: Json| with_argument(config_map_args(&server, data), "state", json!("patched"));
    harness.apply(&MODULE, patch(json!({"a": "2"})));
    assert_eq!(
        last_content_type(&server).as_deref(),
        Some("application/strategic-merge-patch+json")
    );
    harness.apply(&MODULE, with_argument(patch(json!({"a": "3"})), "merge_type", json!("merge")));
    assert_eq!(last_content_type(&server).as_deref(), Some("application/merge-patch+json"));
}

#[test]
fn impersonation_headers_are_sent() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let args = config_map_args(&server, json!({"a": "1"}));
    let more = json!({
        "api_key": "token", "impersonate_user": "ann", "impersonate_groups": ["ops", "dev"],
        // These have no effect here.
        "apply": true, "validate": {"fail_on_error": true}, "no_proxy": "localhost", "persist_config": false, "proxy_headers": {},
    });
    harness.apply(&MODULE, merge_arguments(args, &more));
    for seen in server.requests() {
        for line in [
            "authorization: bearer token",
            "impersonate-user: ann",
            "impersonate-group: ops",
            "impersonate-group: dev",
        ] {
            assert!(seen.contains(line), "{seen}");
        }
    }
    let named = json!({"host": server.url, "username": "ann", "password": "pw", "kind": "ConfigMap", "name": "web", "namespace": "shop", "state": "absent",
            "delete_options": {"gracePeriodSeconds": 5, "propagationPolicy": "Foreground"}});
    harness.apply(&MODULE, named);
    let last = server.requests().pop().unwrap();
    assert!(last.contains("authorization: basic yw5uonb3"), "{last}");
    assert!(
        last.contains("\"graceperiodseconds\":5")
            && last.contains("\"propagationpolicy\":\"foreground\""),
        "{last}"
    );
}

#[test]
fn objects_are_replaced_and_failures_reported_at_the_end() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    harness.apply(&MODULE, config_map_args(&server, json!({"a": "1"})));
    let mut stored = server.get(CONFIG_MAP_PATH).unwrap();
    stored["data"]["theirs"] = json!("x");
    server.put(CONFIG_MAP_PATH, stored);
    let (outcome, _) = harness.assert_converges_ignoring_result(
        &MODULE,
        with_argument(
            with_argument(config_map_args(&server, json!({"a": "2"})), "force", json!(true)),
            "hidden_fields",
            json!(["data"]),
        ),
    );
    assert_eq!(server.get(CONFIG_MAP_PATH).unwrap()["data"], json!({"a": "2"}));
    assert!(
        !text_of(&outcome, "result").contains("'data'")
            && text_of(&outcome, "result").contains("managedFields")
    );
    let wrong = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "wrong"}, "spec": {"replicas": "two"}});
    let right =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "right"}, "data": {}});
    let both = json!({"host": server.url, "namespace": "shop", "definition": [wrong, right], "continue_on_error": true});
    assert!(harness.expect_failure(&MODULE, both).contains("expected numeric"));
    assert!(server.get("/api/v1/namespaces/shop/configmaps/right").is_some());
}

#[test]
fn a_condition_is_awaited_and_other_kinds_are_pruned() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let wait = |kind: &str| {
        let args = with_argument(
            config_map_args(&server, json!({"a": "1"})),
            "wait_condition",
            json!({"type": kind, "status": "True"}),
        );
        with_argument(
            with_argument(with_argument(args, "wait", json!(true)), "wait_timeout", json!(1)),
            "wait_sleep",
            json!(1),
        )
    };
    assert!(harness.expect_failure(&MODULE, wait("Ready")).contains("not ready after 1 seconds"));
    let mut stored = server.get(CONFIG_MAP_PATH).unwrap();
    stored["status"] = json!({"conditions": [{"type": "Ready", "status": "True"}]});
    server.put(CONFIG_MAP_PATH, stored);
    harness.apply(&MODULE, wait("Ready"));
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "old", "labels": {"app": "shop"}}, "data": {}});
    harness.apply(&MODULE, json!({"host": server.url, "namespace": "shop", "definition": secret}));
    let pruned = with_argument(
        with_argument(config_map_args(&server, json!({"a": "1"})), "prune", json!(true)),
        "label_selectors",
        json!(["app=shop"]),
    );
    assert_eq!(harness.apply(&MODULE, pruned.clone()).1, []);
    assert_eq!(
        harness.apply(&MODULE, with_argument(pruned, "prune_kinds", json!(["v1/Secret"]))).1[0]
            .name,
        "shop/old"
    );
}

/// Plans the tasks in order, and returns each task's changes.
fn plan_tasks(harness: &mut ModuleHarness, tasks: &[Json]) -> Vec<String> {
    harness.host.clear_overlay();
    let describe_change = |change: &Change| {
        let field = |field: &protocol::change::Field| {
            format!("{}: {} -> {}", field.name, field.before, field.after)
        };
        format!(
            "{:?} {} {}",
            change.action,
            change.name,
            change.fields.iter().map(field).collect::<Vec<_>>().join(", ")
        )
    };
    let mut plan_task = |task: &Json| {
        let ran = harness.run(false, &MODULE, task.clone());
        match ran.result {
            Ok(_) => ran.changes.iter().map(describe_change).collect::<Vec<_>>().join("; "),
            Err(error) => format!("{error:?}"),
        }
    };
    tasks.iter().map(&mut plan_task).collect()
}

#[test]
fn a_plan_changes_an_object_twice() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let namespace_args = |team: &str| json!({"host": server.url, "definition": {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "labels": {"team": team}}}});
    harness.apply(&MODULE, namespace_args("a"));
    let containers = json!([{"name": "web", "image": "a:1", "ports": [{"containerPort": 1}]}]);
    let deployment = |spec: Json| json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec});
    let patch = |spec: Json| json!({"host": server.url, "namespace": "shop", "state": "patched", "merge_type": "merge", "definition": deployment(spec)});
    harness.apply(
        &MODULE,
        json!({"host": server.url, "namespace": "shop", "definition": deployment(json!({"replicas": 1, "containers": containers}))}),
    );
    let wrong =
        json!({"host": server.url, "namespace": "shop", "kind": "ConfigMap", "name": "Bad_Name"});
    let reported = plan_tasks(
        &mut harness,
        &[
            namespace_args("b"),
            patch(json!({"replicas": 3})),
            patch(json!({"paused": true})),
            patch(json!({"replicas": 3})),
            wrong,
        ],
    );
    assert_eq!(reported[0], "Update shop metadata.labels.team: a -> b");
    assert_eq!(
        reported[1..4],
        [
            "Update shop/web spec.replicas: 1 -> 3",
            "Update shop/web spec.paused: (none) -> True",
            ""
        ]
        .map(|t| t.replace("(none)", &Value::Null.to_string()))
    );
    assert!(
        reported[4].contains("RFC 1123"),
        "a namespace that only changes is there: {}",
        reported[4]
    );
    // Objects that are deleted and declared again are planned as creations.
    harness.apply(&MODULE, config_map_args(&server, json!({"a": "1"})));
    let gone = json!({"host": server.url, "kind": "Namespace", "name": "shop", "state": "absent"});
    let reported = plan_tasks(
        &mut harness,
        &[gone, namespace_args("a"), config_map_args(&server, json!({"a": "1"}))],
    );
    assert!(
        reported[0].starts_with("Delete shop")
            && reported[1].starts_with("Create shop")
            && reported[2].starts_with("Create shop/web"),
        "{reported:?}"
    );
    let info_args =
        json!({"host": server.url, "namespace": "shop", "kind": "ConfigMap", "name": "web"});
    assert!(matches!(
        harness.run(false, &super::super::info::MODULE, info_args).result,
        Err(ModuleError::Unknown(_))
    ));
}

#[test]
fn objects_are_removed_with_their_namespace() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web", "namespace": "shop"}, "data": {"a": "1"}});
    let args = json!({"host": server.url, "definition": [namespace, map]});
    harness.apply(&MODULE, args.clone());
    harness.apply(&MODULE, with_argument(args, "state", json!("absent")));
    let declared = harness.host.take_declared_resources();
    let gone: Vec<_> = declared
        .iter()
        .filter(|it| it.absent)
        .map(|it| (it.kind.as_str(), it.name.as_str()))
        .collect();
    assert_eq!(gone, [("Namespace", "shop"), ("ConfigMap", "shop/web")]);
}

#[test]
fn custom_resource_and_its_definition_in_one_task() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let definition = json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "gadgets.example.net"},
            "spec": {"group": "example.net", "scope": "Namespaced", "names": {"plural": "gadgets", "singular": "gadget", "kind": "Gadget"}, "versions": [{"name": "v1", "served": true}]}});
    let gadget = json!({"apiVersion": "example.net/v1", "kind": "Gadget", "metadata": {"name": "one"}, "spec": {"a": 1}});
    let after =
        json!({"apiVersion": "v1", "kind": "cm", "metadata": {"name": "one"}, "data": {"a": "1"}});
    let args =
        json!({"host": server.url, "namespace": "shop", "definition": [definition, gadget, after]});
    let (_, changes) = harness.assert_converges_ignoring_result(&MODULE, args.clone());
    assert_eq!(
        changes.iter().map(|change| change.name.as_str()).collect::<Vec<_>>(),
        ["gadgets.example.net", "shop/one", "shop/one"]
    );
    let (_, changes) = harness
        .assert_converges_ignoring_result(&MODULE, with_argument(args, "state", json!("absent")));
    assert_eq!(changes.len(), 2, "objects go with their kind");
}

#[test]
fn terminating_objects_count_as_removed() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let mut args =
        with_argument(config_map_args(&server, json!({"a": "1"})), "wait_timeout", json!(1));
    args["wait_sleep"] = json!(1);
    harness.apply(&MODULE, args.clone());
    let mut stored = server.get(CONFIG_MAP_PATH).unwrap();
    stored["metadata"]["finalizers"] = json!(["x.example/y"]);
    server.put(CONFIG_MAP_PATH, stored);
    harness.apply(&MODULE, with_argument(args.clone(), "state", json!("absent")));
    let plan = harness.run(false, &MODULE, args.clone());
    assert_eq!((plan.result.is_ok(), plan.changes[0].action), (true, Action::Create));
    assert!(harness.host.take_warnings()[0].contains("is being removed"));
    assert!(harness.expect_failure(&MODULE, args).contains("deletion timed out"));
}

#[test]
fn undeclared_secret_keys_are_removed() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let secret = |data: Json| {
        let definition = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "sd"}, "stringData": data});
        json!({"host": server.url, "namespace": "shop", "definition": definition})
    };
    harness.assert_converges_ignoring_result(&MODULE, secret(json!({"a": "1", "b": "2"})));
    assert_eq!(
        harness.assert_converges_ignoring_result(&MODULE, secret(json!({"a": "1"}))).1.len(),
        1
    );
    assert_eq!(
        server.get("/api/v1/namespaces/shop/secrets/sd").unwrap()["data"],
        json!({"a": "MQ=="})
    );
    let output = harness.expect_failure(&MODULE, secret(json!({"a": 98_765_432_101_u64})));
    assert!(
        output.contains("`stringData.a` must be a string") && !output.contains("987"),
        "{output}"
    );
    let number = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "sd"}, "data": {"a": 98_765_432_101_u64}});
    let output = harness.expect_failure(
        &MODULE,
        json!({"host": server.url, "namespace": "shop", "definition": number}),
    );
    assert!(output.contains("expected string") && !output.contains("987"), "{output}");
    let named = |data: Json| {
        name_hash_suffix("Secret", "hs", &json!({"kind": "Secret", "stringData": data}))
    };
    assert_ne!(named(json!({"a": "one"})), named(json!({"a": "two"})));
    let named =
        |data: &str| name_hash_suffix("ConfigMap", "hb", &json!({"binaryData": {"a": data}}));
    assert_ne!(named("AA=="), named("AQ=="));
}

#[test]
fn the_servers_warnings_and_lists_of_one_kind() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    let labels = json!({"pod-security.kubernetes.io/enforce": "restricted"});
    server.put("/api/v1/namespaces/shop", json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "labels": labels}}));
    let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {"replicas": 1}});
    harness.run(
        false,
        &MODULE,
        json!({"host": server.url, "namespace": "shop", "definition": deployment}),
    );
    assert_eq!(
        harness.host.take_warnings(),
        ["the API server warns: would violate PodSecurity \"restricted:latest\": seccompProfile"]
    );
    let list = json!({"apiVersion": "v1", "kind": "ConfigMapList", "items": [{"metadata": {"name": "a"}}, {"metadata": {"name": "b"}}]});
    assert_eq!(
        harness
            .apply(&MODULE, json!({"host": server.url, "namespace": "shop", "definition": list}))
            .1
            .len(),
        2
    );
}

#[test]
fn lists_existing_objects() {
    let (server, mut harness) = (Server::start(), ModuleHarness::new());
    harness.apply(&MODULE, config_map_args(&server, json!({"a": "1"})));
    let info_args = |more: Json| {
        super::super::compare::deep_merge(
            &json!({"host": server.url, "kind": "ConfigMap", "namespace": "shop"}),
            &more,
        )
    };
    let info = &super::super::info::MODULE;
    for (more, count) in [
        (json!({"name": "web"}), 1),
        (json!({"name": "no"}), 0),
        (json!({"label_selectors": ["app=shop"]}), 1),
        (json!({"label_selectors": ["app=x"]}), 0),
    ] {
        let (outcome, changes) = harness.assert_converges(info, info_args(more.clone()));
        let found = outcome.returns["resources"].as_list().unwrap().len();
        assert_eq!((found, changes.len()), (count, 0), "{more}");
    }
    let (outcome, _) = harness.apply(info, info_args(json!({"kind": "Nonsense"})));
    assert_eq!(outcome.returns["api_found"], Value::Bool(false));
}
