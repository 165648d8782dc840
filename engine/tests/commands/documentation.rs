//! `ansible-doc` for built-in modules, collection modules, local modules and roles.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use super::ansible_commands::Workspace;
use serde_json::{Value as Json, json};

const MODULE: &str = "#!/usr/bin/python\nDOCUMENTATION = r'''\nmodule: gate\nshort_description: Opens C(it)\ndescription: [Opens or closes.]\n\
options:\n  state: {choices: [open, closed], default: open, description: Which.}\nextends_documentation_fragment: [my.own.login]\n'''\nEXAMPLES = '''\n- my.own.gate:\n'''\n";
const FRAGMENT: &str = "class ModuleDocFragment:\n    DOCUMENTATION = '''\noptions:\n  user: {required: true, type: str, description: Who.}\n'''\n";
const SPECS: &str = "argument_specs:\n  main:\n    short_description: A web server\n    options:\n      port: {type: int, default: 80, description: Where.}\n";

fn workspace() -> Workspace {
    let collection = "collections/ansible_collections/my/own";
    Workspace::new(&[
        (&format!("{collection}/plugins/modules/gate.py"), MODULE),
        (&format!("{collection}/plugins/doc_fragments/login.py"), FRAGMENT),
        (
            &format!("{collection}/plugins/filter/twice.yml"),
            "DOCUMENTATION:\n  name: twice\n  short_description: Doubles\n",
        ),
        (&format!("{collection}/plugins/filter/all.py"), "class FilterModule: pass\n"),
        ("library/own.py", "DOCUMENTATION = '''\nshort_description: Mine\n'''\n"),
        ("roles/web/meta/argument_specs.yml", SPECS),
    ])
}

fn doc_json(workspace: &Workspace, args: &[&str]) -> Json {
    let (output, errors, code) = workspace.run("ansible-doc", args, &[], "");
    assert_eq!((errors.as_str(), code), ("", 0), "{args:?}");
    serde_json::from_str(&output).unwrap()
}

#[test]
fn module_arguments_are_machine_readable() {
    let workspace = workspace();
    let gate = &doc_json(&workspace, &["-j", "my.own.gate"])["my.own.gate"];
    assert_eq!(
        gate["doc"]["options"]["user"],
        json!({"required": true, "type": "str", "description": "Who."}),
        "from a documentation fragment"
    );
    assert_eq!(gate["doc"]["options"]["state"]["default"], json!("open"));
    assert_eq!(
        (&gate["doc"]["collection"], &gate["doc"]["module"]),
        (&json!("my.own"), &json!("gate"))
    );
    assert_eq!(gate["examples"], json!("\n- my.own.gate:\n"));
    let copy = &doc_json(&workspace, &["--json", "copy", "ansible.builtin.debug"]);
    assert_eq!(copy["copy"]["doc"]["options"]["dest"]["required"], json!(true));
    assert_eq!(copy["ansible.builtin.debug"]["doc"]["plugin_name"], json!("ansible.builtin.debug"));
}

#[test]
fn lists_and_searches() {
    let workspace = workspace();
    let all = doc_json(&workspace, &["-l", "-j"]);
    assert_eq!(
        (&all["my.own.gate"], &all["ansible.legacy.own"]),
        (&json!("Opens C(it)"), &json!("Mine"))
    );
    assert!(
        all["ansible.builtin.copy"].is_string() && all["community.general.ini_file"].is_string()
    );
    assert_eq!(
        doc_json(&workspace, &["-l", "-j", "my.own"]),
        json!({"my.own.gate": "Opens C(it)"})
    );
    assert_eq!(
        doc_json(&workspace, &["-l", "-j", "opens", "gate"]),
        json!({"my.own.gate": "Opens C(it)"}),
        "words are looked for"
    );
    assert_eq!(
        doc_json(&workspace, &["-t", "filter", "-l", "-j", "my"]),
        json!({"my.own.twice": "Doubles"}),
        "a file of several names none"
    );
    let files = doc_json(&workspace, &["-F", "-j", "my"]);
    assert!(files["my.own.gate"].as_str().unwrap().ends_with("/plugins/modules/gate.py"));
}

#[test]
fn prints_pages_and_snippets() {
    let workspace = workspace();
    let (page, _, _) = workspace.run("ansible-doc", &["my.own.gate"], &[], "");
    assert!(
        page.starts_with("> MODULE my.own.gate (")
            && page.contains("\n= user\n      Who.\n")
            && page.contains("choices: [open, closed]"),
        "{page}"
    );
    let (snippet, _, _) = workspace.run("ansible-doc", &["-s", "my.own.gate"], &[], "");
    assert_eq!(
        snippet,
        "- name: Opens `it'\n  my.own.gate:\n      state:                   # Which.\n      user:                    # (required) Who.\n"
    );
    let (output, errors, code) = workspace.run("ansible-doc", &["nothing.like.this"], &[], "");
    assert_eq!(
        (output.as_str(), errors.as_str(), code),
        ("", "[WARNING]: nothing.like.this was not found\n", 0)
    );
    assert_eq!(workspace.run("ansible-doc", &[], &[], "").2, 5);
}

#[test]
fn roles_document_their_arguments() {
    let workspace = workspace();
    let web = &doc_json(&workspace, &["-t", "role", "-j", "web"])["web"];
    assert_eq!(
        web["entry_points"]["main"]["options"]["port"],
        json!({"type": "int", "default": 80, "description": "Where."})
    );
    let (list, _, _) = workspace.run("ansible-doc", &["-t", "role", "-l", "web"], &[], "");
    assert_eq!(list, "web:\n  specs:\n    main                : A web server\n");
}
