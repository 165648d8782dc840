//! The `helm` module, with real versions of Helm and a real API server.

use serde_json::json;
use tests::kubernetes::ControlPlane;
use tests::{Program, conda};

/// Renders only against a cluster, and creates an object of its own custom resource.
const TEMPLATE: &str = r#"{{ if not (lookup "v1" "Namespace" "" "default") }}{{ fail "no cluster" }}{{ end }}
apiVersion: example.org/v1
kind: Thing
metadata: {name: {{ .Release.Name }}}
spec: {{ toJson .Values }}
"#;

const DEFINITION: &str = "apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: things.example.org}
spec:
  group: example.org
  scope: Namespaced
  names: {kind: Thing, plural: things}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
";

#[test]
#[ignore = "needs Helm and Kubernetes from conda-forge"]
fn a_chart_that_needs_the_cluster_is_installed_and_upgraded() {
    let cluster = ControlPlane::for_test();
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    };
    write(
        "chart/Chart.yaml",
        "apiVersion: v2\nname: app\nversion: 1.0.0\nkubeVersion: '>=1.30.0-0'\n",
    );
    write("chart/templates/thing.yaml", TEMPLATE);
    write("chart/crds/thing.yaml", DEFINITION);
    write("values.yaml", "nested: {a: yes, b: 1.0, c: old}\n");
    for major in [3, 4] {
        let package = format!("kubernetes-helm={major}");
        let programs = conda::ensure_installed(&format!("helm-{major}"), &[&package]).unwrap();
        for replicas in [1, 2] {
            let task = json!({"helm": {
                "name": format!("app{major}"), "namespace": "default", "chart_ref": "{{ playbook_dir }}/chart",
                "binary_path": programs.join("helm"), "force": true,
                "host": cluster.url(), "api_key": cluster.token(), "ca_cert": cluster.certificate(),
                "values_files": ["{{ playbook_dir }}/values.yaml"],
                "values": {"replicas": replicas, "nested": {"c": "new"}, "unset": null},
                "set_values": [{"value": "list={a,2},nested.d=010"}, {"value": "text=1", "value_type": "string"}],
            }});
            write(
                "site.yaml",
                &json!([{"hosts": "localhost", "gather_facts": false, "tasks": [task]}])
                    .to_string(),
            );
            let engine =
                |args: &[&str]| Program::engine(args, directory.path(), directory.path()).run();
            engine(&["plan", "--detailed-exitcode"]).expect_exit(2);
            engine(&["apply", "--yes"]).expect_exit(0);
            engine(&["plan", "--detailed-exitcode"]).expect_exit(0);
        }
    }
}
