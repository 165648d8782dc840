//! The choice between a built-in module and its original.

use crate::support::project::Project;

/// An original that appends `path` to the file `called`, unless the file `converged` exists.
const ORIGINAL: &str = r#"#!/usr/bin/python3
# WANT_JSON
import json, os, sys
args = json.load(open(sys.argv[1]))
changed = not os.path.exists("converged")
if changed and not args["_ansible_check_mode"]:
    print(args.get("path"), file=open("called", "a"))
print(json.dumps({"changed": changed, "diff": {"before": "token=hunter2\n", "after": "x\n"}}))
"#;
const SELECTED: &[(&str, &str)] = &[("ENGINE_ORIGINAL_MODULES", "community.general")];
const INI_TASK: &str = "\n    - ini_file: {path: a.ini, section: a, option: b, value: c}";
const APPLY: &str = "apply --yes -i hosts site.yaml";

fn project(tasks: &str) -> Project {
    let project = Project::with_tasks(tasks);
    project.write("hosts", "localhost ansible_connection=local\n");
    install(&project, "general", "ini_file");
    project
}

fn install(project: &Project, collection: &str, module: &str) {
    let directory = format!("collections/ansible_collections/community/{collection}");
    project.write(&format!("{directory}/plugins/modules/{module}.py"), ORIGINAL);
}

fn set_version(project: &Project, version: &str) {
    let manifest = serde_json::json!({"collection_info": {"version": version}}).to_string();
    project.write("collections/ansible_collections/community/general/MANIFEST.json", manifest);
}

#[test]
fn the_most_specific_setting_selects_the_implementation() {
    for (original, built_in, runs_original) in [
        ("ini_file", "", true),
        ("xml, community.general", "", true),
        ("community.general", "community.general.ini_file", false),
        ("ini_file", "community.general", true),
        ("community.docker", "", false),
    ] {
        let project = project(INI_TASK);
        let settings =
            format!("[engine]\noriginal_modules = {original}\nbuiltin_modules = {built_in}\n");
        project.write("ansible.cfg", &settings);
        project.run(0, APPLY);
        assert_eq!(project.path("called").exists(), runs_original, "{settings}");
        assert_eq!(project.path("a.ini").exists(), !runs_original, "{settings}");
    }
}

#[test]
fn plans_and_module_pages_show_the_choice() {
    let project = project(INI_TASK);
    project.run_with(0, "plan -i hosts site.yaml --out plan.json", SELECTED);
    assert!(!project.lines("plan.json").concat().contains("hunter2"));
    let plan = project.run_with(0, "plan -i hosts site.yaml", SELECTED);
    let page = project.run_with(0, "modules ini_file", SELECTED);
    insta::assert_snapshot!(plan + &page[page.find("Implementation:").unwrap()..]);
}

#[test]
fn a_selection_that_cannot_be_honoured_is_reported() {
    let project = project("\n    - gluster_peer: {nodes: [localhost]}");
    let settings = [("ENGINE_ORIGINAL_MODULES", "gluster_peer,ini_flie")];
    let (code, output) = project.try_run("plan -i hosts site.yaml", &settings);
    assert_ne!(code, Some(0));
    assert!(output.contains("`gluster.gluster.gluster_peer` is not installed"), "{output}");
    assert!(output.contains("did you mean `ini_file`?"), "{output}");
}

#[test]
fn another_major_version_runs_the_collection() {
    for (version, runs_original) in [("9.1.0", true), ("13.0.1", false), ("99.0.0", true)] {
        let project = project(INI_TASK);
        set_version(&project, version);
        let output = project.run(0, APPLY);
        assert_eq!(project.path("called").exists(), runs_original, "{version}");
        assert_eq!(output.contains(version), runs_original, "{output}");
    }
}

#[test]
fn a_pin_that_is_not_installed_is_reported() {
    let project = project(INI_TASK);
    set_version(&project, "13.2.0");
    for (range, is_reported) in [(">=8,<9", true), (">13.1,<13.3", false), (">=2", false)] {
        project.write(
            "requirements.yml",
            format!("collections: [{{name: community.general, version: '{range}'}}]"),
        );
        assert_eq!(
            project.run(0, APPLY).contains("which is not installed"),
            is_reported,
            "{range}"
        );
    }
}

#[test]
fn each_item_is_decided_after_templating_and_defaults() {
    let project = project(
        "
    - ini_file: {path: '{{ item.path }}', option: b, value: c, tint: '{{ item.tint | default(omit) }}'}
      loop: [{path: one}, {path: two, tint: red}, {path: three}, {path: four, tint: red}]
    - ini_file: {path: five}
      module_defaults: {community.general.ini_file: {tint: red}}
    - lineinfile: {path: order, line: end, create: true}",
    );
    assert!(!project.run(0, "check -i hosts site.yaml").contains("tint"));
    project.run(0, "plan -i hosts site.yaml --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("called"), ["two", "four", "five"]);
    assert!(["one", "three", "order"].iter().all(|name| project.path(name).exists()));
}

#[test]
fn an_ignored_argument_goes_to_the_original_or_is_reported() {
    let project = project("\n    - openssl_pkcs12: {path: a.p12, state: absent, maciter_size: 9}");
    install(&project, "crypto", "openssl_pkcs12");
    for command in ["check -i hosts site.yaml", APPLY] {
        let (_, output) =
            project.try_run(command, &[("ENGINE_BUILTIN_MODULES", "community.crypto")]);
        assert!(output.contains("ignores the argument `maciter_size`"), "{output}");
    }
    project.run(0, APPLY);
    assert_eq!(project.lines("called"), ["a.p12"]);
}

#[test]
fn a_saved_plan_runs_the_implementation_that_it_showed() {
    for (planned, applied) in [(SELECTED, &[][..]), (&[][..], SELECTED)] {
        let project = project(INI_TASK);
        project.run_with(0, "plan -i hosts site.yaml --out plan.json", planned);
        let (code, output) = project.try_run("apply plan.json", applied);
        assert_ne!(code, Some(0), "{output}");
        assert!(!project.path("called").exists() && !project.path("a.ini").exists());
    }
    let project = project(
        "
    - {command: 'true', register: probe}
    - ini_file: {path: a.ini, option: b, value: c, tint: '{{ probe.stdout or omit }}'}",
    );
    project.run(0, "plan -i hosts site.yaml --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("called"), ["a.ini"]);
}

#[test]
fn a_switch_prunes_nothing_even_if_the_task_moves() {
    let task = |name: &str| {
        format!(
            "\n    - name: {name}\n      ini_file: {{dest: '{{{{ item }}}}', option: b, value: c}}\n      loop: ['{{{{ playbook_dir }}}}/a.ini']"
        )
    };
    let project = project(&task("Old"));
    let apply = format!("{APPLY} --project shop --prune --prune-max 10");
    project.run(0, &apply);
    project.run_with(0, &apply, SELECTED);
    project.write("moved.yaml", task("New"));
    project.write(
        "site.yaml",
        "- {hosts: localhost, gather_facts: false, tasks: [import_tasks: moved.yaml]}",
    );
    assert!(project.run_with(2, &apply, SELECTED).contains("may still declare"));
    assert!(project.lines("a.ini").contains(&"b = c".to_owned()));
}

#[test]
fn an_original_destroys_nothing_that_is_protected() {
    let project = project("\n    - deploy_helper: {path: '{{ playbook_dir }}/app', state: absent}");
    install(&project, "general", "deploy_helper");
    project.write("app/data/orders", "1");
    let protect = |path: &str| {
        let text = format!("engine_protect: [directory {}]", project.path(path).display());
        project.write("host_vars/localhost.yaml", text);
    };
    project.run_with(6, "plan -i hosts site.yaml --fail-on remove", SELECTED);
    protect("app/data");
    project.run_with(6, "plan -i hosts site.yaml", SELECTED);
    project.run_with(6, APPLY, SELECTED);
    project.write("converged", "");
    project.run_with(0, APPLY, SELECTED);
    assert!(!project.path("called").exists());
    std::fs::remove_file(project.path("converged")).unwrap();
    protect("other");
    project.run_with(0, APPLY, SELECTED);
    assert!(project.path("called").exists());
}

#[test]
fn every_module_records_its_upstream_version() {
    let reference = Project::new(&[]).run(0, "modules --format json");
    for module in serde_json::from_str::<Vec<serde_json::Value>>(&reference).unwrap() {
        // Controller actions have no implementation to choose.
        if let Some(follows) = module["implementation"]["follows"].as_array() {
            assert_eq!(follows.is_empty(), module["collection"] == "engine", "{}", module["name"]);
        }
    }
}

#[test]
fn an_argument_is_declared_as_unimplemented_exactly_if_its_description_gives_a_reason() {
    const PHRASES: [&str; 5] =
        ["Ignored", "but ignored", "otherwise ignored", "ot supported", "Not applied"];
    let reference = Project::new(&[]).run(0, "modules --format json");
    let modules: Vec<serde_json::Value> = serde_json::from_str(&reference).unwrap();
    let mut mistakes = Vec::new();
    for module in modules.iter().filter(|module| module["implementation"].is_object()) {
        let mut arguments: Vec<_> = module["arguments"].as_array().unwrap().iter().collect();
        while let Some(argument) = arguments.pop() {
            arguments.extend(argument["options"].as_array().into_iter().flatten());
            let words: Vec<_> =
                argument["description"].as_str().unwrap().split_whitespace().collect();
            // Such an argument is implemented for other values.
            let description = words.join(" ").replace("Ignored for", "");
            let is_described = PHRASES.iter().any(|phrase| description.contains(phrase));
            if is_described == (argument["support"] == "implemented")
                || is_described && words.len() < 5
            {
                mistakes.push(format!("{} {}", module["name"], argument["name"]));
            }
        }
    }
    assert!(mistakes.is_empty(), "{mistakes:#?}");
}
