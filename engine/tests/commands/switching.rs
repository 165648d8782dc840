//! The links, settings and events that the tools around Ansible rely on.

use super::ansible_commands::Workspace;
use std::fs;

const PLAY: &str = "- hosts: all\n  gather_facts: false\n  connection: local\n";

fn run_playbook(workspace: &Workspace, settings: &[(&str, &str)]) -> (String, String, i32) {
    workspace.run("ansible-playbook", &["-i", "a,", "site.yml"], settings, "")
}

#[test]
fn links_name_what_they_shadow_and_leave_other_files_alone() {
    let workspace = Workspace::new(&[("old/ansible-vault", "theirs")]);
    let links = |arguments: &[&str], path: &str| {
        workspace.run("engine", &[&["links"], arguments].concat(), &[("PATH", path)], "")
    };
    let count = |name: &str| fs::read_dir(workspace.path().join(name)).map_or(0, Iterator::count);
    assert!(links(&["new", "--dry-run"], "old").0.contains("will shadow old/ansible-vault"));
    assert_eq!(count("new"), 0);
    assert!(links(&["new"], "new:old").0.contains("which shadows old/ansible-vault"));
    assert!(links(&["new"], "old:new").0.contains("is shadowed by old/ansible-vault"));
    assert_eq!((links(&["old"], "old").2, count("old"), count("new")), (1, 1, 9));
    for directory in ["old", "new"] {
        assert_eq!(links(&[directory, "--remove"], "old").2, 0);
    }
    assert_eq!((count("old"), count("new")), (1, 0));
}

#[test]
fn the_version_is_the_installed_one_unless_the_project_selects_another() {
    let workspace = Workspace::new(&[
        ("lib/ansible/__init__.py", ""),
        ("lib/ansible/module_utils/basic.py", ""),
        ("lib/ansible/release.py", "__version__ = '2.20.4'\n"),
    ]);
    let library = workspace.path().join("lib").display().to_string();
    for (selected, expected) in [
        ("", "[core 2.20.4]"),
        ("2.20", "[core 2.20.4]"),
        ("2.20.3", "[core 2.20.3]"),
        ("2.22", "[core 2.22.1]"),
    ] {
        let settings = [("PYTHONPATH", &*library), ("ENGINE_ANSIBLE_CORE_VERSION", selected)];
        let (output, errors, _) = workspace.run("ansible", &["--version"], &settings, "");
        assert!(output.contains(expected), "{output}{errors}");
        assert!(output.contains("\n  ansible python module location = [here]/lib/ansible\n"));
        assert!(output.contains("\n  configured module search path = ['[here]/"), "{output}");
    }
}

#[test]
fn listings_need_no_vault_password() {
    let site = format!("{PLAY}  tasks: [{{ping: }}]\n");
    let encrypted = "$ANSIBLE_VAULT;1.1;AES256\n3030\n";
    let workspace =
        Workspace::new(&[("site.yml", &*site), ("group_vars/all/vault.yml", encrypted)]);
    for option in ["--syntax-check", "--list-tasks", "--list-hosts", "--list-tags"] {
        let (_, errors, code) =
            workspace.run("ansible-playbook", &["-i", "a,", option, "site.yml"], &[], "");
        assert_eq!(code, 0, "{option}: {errors}");
    }
    assert_eq!(run_playbook(&workspace, &[]).2, 4);
}

#[test]
fn only_settings_that_change_results_stop_a_run() {
    let site = format!("{PLAY}  tasks: [{{ping: , debugger: on_failed}}]\n").repeat(2);
    let workspace = Workspace::new(&[("site.yml", &*site)]);
    for name in ["mitogen_linear", "serverscom.mitogen.mitogen_free", "debug"] {
        let (_, errors, code) = run_playbook(&workspace, &[("ANSIBLE_STRATEGY", name)]);
        let notices =
            ["runs as the built-in", "no task debugger"].map(|text| errors.matches(text).count());
        assert_eq!((code, notices), (0, [1, 1]), "{errors}");
    }
    for setting in [("ANSIBLE_STRATEGY", "mitogen_own"), ("ANSIBLE_YAML_FILENAME_EXT", ".vault")] {
        let (output, _, code) = run_playbook(&workspace, &[setting]);
        assert!(code != 0 && !output.contains("TASK"), "{output}");
    }
}

#[test]
fn the_debug_callback_prints_output_as_text() {
    let site = format!("{PLAY}  tasks: [debug: {{msg: hi}}, shell: 'seq 2; false']");
    let workspace = Workspace::new(&[("site.yml", &*site)]);
    let (output, ..) = run_playbook(&workspace, &[("ANSIBLE_STDOUT_CALLBACK", "debug")]);
    assert!(output.contains("ok: [a] => {}\n\nMSG:\n\nhi\n"), "{output}");
    assert!(output.contains("\n}\n\nSTDOUT:\n\n1\n2\n\n\nMSG:\n"), "{output}");
}

#[test]
fn a_callback_reads_each_plays_variables_and_files() {
    let plugin = "from ansible.plugins.callback import CallbackBase
class CallbackModule(CallbackBase):
    def v2_playbook_on_play_start(self, play):
        print('=', play._variable_manager.get_vars(play=play)['vars']['label'], *play._loader._FILE_CACHE)
";
    let site = format!("{PLAY}  vars: {{label: one}}\n{PLAY}  vars_files: [two.yml]\n");
    let files =
        [("site.yml", &*site), ("two.yml", "label: two"), ("callback_plugins/record.py", plugin)];
    let (output, errors, _) = run_playbook(&Workspace::new(&files), &[]);
    assert!(
        output.contains("= one [here]/site.yml") && output.contains("= two "),
        "{output}{errors}"
    );
}

#[test]
fn an_ad_hoc_job_has_events() {
    let workspace = Workspace::new(&[]);
    let settings = [
        ("AWX_ISOLATED_DATA_DIR", "job"),
        ("ANSIBLE_STDOUT_CALLBACK", "awx_display"),
        ("ANSIBLE_LOAD_CALLBACK_PLUGINS", "1"),
    ];
    let arguments =
        ["localhost", "-D", "-m", "copy", "-a", "dest=./out content=x", "-e", "word=unused"];
    assert_eq!(workspace.run("ansible", &arguments, &settings, "").2, 0);
    let files = fs::read_dir(workspace.path().join("job/job_events")).unwrap();
    let events: String =
        files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    for name in ["runner_on_file_diff", "runner_on_ok", "playbook_on_stats"] {
        assert!(events.contains(name), "{name}: {events}");
    }
    assert!(!events.contains("unused"), "{events}");
}

#[test]
fn a_skipped_host_has_no_file_in_the_tree() {
    let workspace = Workspace::new(&[]);
    assert_eq!(
        workspace.run("ansible", &["localhost", "-C", "-t", "tree", "-a", "id"], &[], "").2,
        0
    );
    assert!(!workspace.path().join("tree/localhost").exists());
}

#[test]
fn a_collections_name_cannot_leave_the_installation_directory() {
    let workspace = Workspace::new(&[
        (
            "source/galaxy.yml",
            "{namespace: ../../out, name: x, version: 1.0.0, readme: r, authors: [a]}",
        ),
        ("requirements.yml", "collections: [{name: ./source, type: dir}]"),
    ]);
    let (_, errors, code) = workspace.run("engine", &["install"], &[], "");
    assert!(code == 1 && errors.contains("invalid collection name"), "{errors}");
}

#[test]
fn a_role_path_is_relative_to_a_roles_directory_that_does_not_exist() {
    let playbook = "shop/molecule/default/converge.yml";
    let workspace = Workspace::new(&[
        (playbook, &*format!("{PLAY}  roles: [../../../]\n")),
        ("shop/tasks/main.yml", "- debug: {msg: the role ran}\n"),
    ]);
    let (output, errors, _) = workspace.run("ansible-playbook", &["-i", "a,", playbook], &[], "");
    assert!(output.contains("the role ran"), "{output}{errors}");
}
