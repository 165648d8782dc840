//! The libraries that Python modules and plugins import, and the ansible-core that `engine install`
//! fetches for them.

use crate::support::project::Project;
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::Command;

const SHOP: &str = "collections/ansible_collections/example/shop";
const WHEEL: &str = "ansible_core-2.21.5-py3-none-any.whl";

/// A module library with a part that the built-in replacements lack.
const CORE_FILES: [(&str, &str); 7] = [
    ("ansible/__init__.py", ""),
    ("ansible/release.py", "__version__ = '2.21.5'\n"),
    ("ansible/modules/ping.py", ""),
    ("ansible/plugins/__init__.py", ""),
    ("ansible/module_utils/__init__.py", ""),
    ("ansible/module_utils/basic.py", ""),
    ("ansible/module_utils/api.py", "import ansible\nLIMIT, PACKAGE = 7, ansible.__file__\n"),
];

/// Runs `engine` on a machine that has only the system's Python, and no Ansible.
#[track_caller]
fn run(project: &Project, code: i32, arguments: &str, index: &str) -> String {
    project.run_with(code, arguments, &[("PATH", "/usr/bin:/bin"), ("ENGINE_PYTHON_INDEX", index)])
}

/// Returns a project with a module that needs `ansible.module_utils.api`.
fn project_with_module() -> Project {
    let project = Project::with_tasks(
        "\n    - example.shop.order: {}\n      register: order\n    - assert: {that: order.limit == 7}\n",
    );
    project.write(
        &format!("{SHOP}/plugins/modules/order.py"),
        "#!/usr/bin/python\nfrom ansible.module_utils.api import LIMIT\nprint('{\"limit\": %d}' % LIMIT)\n",
    );
    project
}

/// Builds a wheel of `CORE_FILES` in the project's directory `wheels`, and locks it.
fn lock_wheel(project: &Project) -> Vec<u8> {
    CORE_FILES.iter().for_each(|(name, text)| project.write(&format!("wheels/{name}"), text));
    let zipped = Command::new("python3")
        .args(["-m", "zipfile", "-c", WHEEL, "ansible"])
        .current_dir(project.path("wheels"))
        .status();
    assert!(zipped.unwrap().success());
    let wheel = std::fs::read(project.path("wheels").join(WHEEL)).unwrap();
    let digest = HEXLOWER.encode(&Sha256::digest(&wheel));
    project.write(
        "requirements.lock",
        format!(
            "version: 1\npython:\n- name: ansible-core\n  version: 2.21.5\n  file: {WHEEL}\n  archive: sha256:{digest}\n"
        ),
    );
    wheel
}

/// Serves a wheel from a PEP 503 index on loopback, and returns the index's URL.
fn serve_index(wheel: Vec<u8>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/simple", listener.local_addr().unwrap());
    let page = format!("<!DOCTYPE html><a href=\"../../files/{WHEEL}#sha256=0\">{WHEEL}</a>");
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let (status, body): (&str, &[u8]) = match head[0].split(' ').nth(1).unwrap() {
                "/simple/ansible-core/" => ("200 OK", page.as_bytes()),
                path if path == format!("/files/{WHEEL}") => ("200 OK", wheel.as_slice()),
                _ => ("404 Not Found", &[][..]),
            };
            let length = body.len();
            let header = format!(
                "HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n"
            );
            stream.write_all(&[header.as_bytes(), body].concat()).unwrap();
        }
    });
    url
}

#[test]
fn install_fetches_the_library_that_modules_need() {
    let project = project_with_module();
    let text = run(&project, 3, "apply --yes site.yaml", "off");
    assert!(
        text.contains("ansible.module_utils.api") && text.contains("`engine install`"),
        "{text}"
    );

    let index = serve_index(lock_wheel(&project));
    let added = "+ Python package ansible-core 2.21.5";
    assert!(run(&project, 0, "install --check", &index).contains(added));
    assert!(!project.path(".ansible/collections/engine_python").exists());
    assert!(run(&project, 0, "install", &index).contains(added));
    assert!(!run(&project, 0, "install", &index).contains(added));
    assert!(project.lines("requirements.lock").contains(&format!("  file: {WHEEL}")));
    run(&project, 0, "apply --yes site.yaml", "off");
    run(&project, 0, "apply --yes --lockstep site.yaml", "off");

    // The second installation comes from the cache.
    std::fs::remove_dir_all(project.path(".ansible")).unwrap();
    assert!(run(&project, 0, "install --locked", "nowhere").contains(added));
}

#[test]
fn a_plugin_that_cannot_import_ansible_explains_what_it_needs() {
    let project = Project::with_tasks("\n    - debug: {msg: \"{{ lookup('setting') }}\"}\n");
    project.write("lookup_plugins/setting.py", "import no_such_library\n");
    let text = run(&project, 3, "apply --yes site.yaml", "off");
    assert!(text.contains("no_such_library") && !text.contains("engine install"), "{text}");

    project.write("lookup_plugins/setting.py", "import ansible.config.manager\n");
    let text = run(&project, 3, "apply --yes site.yaml", "off");
    assert!(text.contains("run `engine install`"), "{text}");

    lock_wheel(&project);
    run(&project, 0, "install", "wheels");
    let version_check = "import sys; sys.exit(sys.version_info >= (3, 12))";
    let is_old = Command::new("/usr/bin/python3").args(["-c", version_check]).status().unwrap();
    let text = run(&project, 3, "apply --yes site.yaml", "off");
    assert_eq!(text.contains("needs Python 3.12"), is_old.success(), "{text}");
    assert!(!text.contains("engine install"), "{text}");
}

#[test]
fn a_wheel_with_another_digest_is_not_installed() {
    let project = project_with_module();
    project.write(&format!("wheels/{WHEEL}"), "something else");
    let text = run(&project, 1, "install", "wheels");
    assert!(text.contains("does not match its pinned digest"), "{text}");
    assert!(!project.path(".ansible/collections/engine_python").exists());
}

#[test]
fn missing_wheels_are_listed_and_fail_only_a_locked_install() {
    let project = project_with_module();
    project.write("requirements.lock", "version: 1\n");
    let text = run(&project, 0, "install", "nowhere");
    for part in
        ["warning", format!("missing: {WHEEL}").as_str(), "missing: jinja2-", "ENGINE_PYTHON_INDEX"]
    {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(!project.lines("requirements.lock").contains(&"python:".to_owned()));
    for (arguments, index) in [("install --locked", "nowhere"), ("install", "off")] {
        assert!(!run(&project, 0, arguments, index).contains("missing"));
    }
    lock_wheel(&project);
    assert!(run(&project, 1, "install --locked", "nowhere").contains(&format!("missing: {WHEEL}")));
}

#[test]
fn a_collections_module_utils_do_not_replace_ansibles() {
    let project = Project::with_tasks(
        "\n    - example.shop.greet: {}\n      register: greeting\n    - assert: {that: greeting.url == 'https://shop.example.org'}\n",
    );
    project.write(
        &format!("{SHOP}/plugins/modules/greet.py"),
        "#!/usr/bin/python
from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.urls import url_argument_spec
from ..module_utils.urls import URL
AnsibleModule(url_argument_spec()).exit_json(url=URL)
",
    );
    project.write(
        &format!("{SHOP}/plugins/module_utils/urls.py"),
        "from ansible_collections.example.base.plugins.module_utils.names import DOMAIN\nURL = 'https://shop.' + DOMAIN\n",
    );
    project.write(
        "collections/ansible_collections/example/base/plugins/module_utils/names.py",
        "DOMAIN = 'example.org'\n",
    );
    project.run(0, "apply --yes site.yaml");
    project.run(0, "apply --yes --lockstep site.yaml");
}

#[test]
fn lookups_can_ask_the_loader_for_paths() {
    let project = Project::new(&[
        ("site.yaml", "- {hosts: localhost, gather_facts: false, roles: [shop]}\n"),
        (
            "roles/shop/tasks/main.yaml",
            "- include_tasks: \"{{ lookup('hook', 'before.yaml') }}\"\n",
        ),
        ("roles/shop/tasks/before.yaml", "- copy: {dest: done, content: 'yes'}\n"),
        (
            "lookup_plugins/hook.py",
            "from ansible.plugins.lookup import LookupBase
class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        loader, role = self._loader, variables['role_path']
        assert loader.load('{\"a\": 1}') == {'a': 1}
        assert loader.find_vars_files(role + '/tasks', 'main') == [role + '/tasks/main.yaml']
        assert not loader.is_executable('site.yaml')
        return [loader.path_dwim_relative(role, 'tasks', term) for term in terms]
",
        ),
    ]);
    project.run(0, "apply --yes site.yaml");
    assert_eq!(project.lines("done"), ["yes"]);
}

#[test]
fn plugins_can_look_up_modules_and_collections() {
    let project = project_with_module();
    project.write(
        "site.yaml",
        r#"
- hosts: localhost
  gather_facts: false
  tasks:
    - assert:
        that:
          - "['ping', 'ansible.builtin.ping', 'example.shop.order', 'example.shop.buy'] | reject('known') == []"
          - "['nowhere', 'example.shop.nowhere', 'example.none.order'] | select('known') == []"
          - "'example.shop' is located_in(playbook_dir ~ '/collections/ansible_collections/example/shop')"
"#,
    );
    project.write(
        &format!("{SHOP}/meta/runtime.yml"),
        "plugin_routing: {modules: {buy: {redirect: example.shop.order}}}\n",
    );
    project.write(
        "test_plugins/loaders.py",
        "import importlib, os
from ansible.module_utils.api import PACKAGE
from ansible.plugins.loader import module_loader
assert os.path.isfile(PACKAGE)
def directory(name):
    return os.path.dirname(importlib.import_module('ansible_collections.' + name).__file__)
class TestModule:
    def tests(self):
        return {
            'known': lambda name: module_loader.find_plugin(name) is not None,
            'located_in': lambda name, path: os.path.samefile(directory(name), path),
        }
",
    );
    lock_wheel(&project);
    run(&project, 0, "install", "wheels");
    run(&project, 0, "apply --yes site.yaml", "off");
}

#[test]
fn an_action_that_raises_fails_or_is_skipped_whatever_its_result_has() {
    let project = Project::with_tasks(
        "
    - {stop: {error: AnsibleActionFail}, register: failure, ignore_errors: true}
    - {stop: {error: AnsibleActionSkip}, register: skip}
    - assert:
        that:
          - failure is failed and failure.msg == 'no way' and failure.extra == 1
          - skip is skipped and skip is not failed
",
    );
    project.write(
        "action_plugins/stop.py",
        "from ansible import errors
from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        error = getattr(errors, self._task.args['error'])('no way', result={'extra': 1})
        # As in ansible-core 2.19 and later.
        vars(error)['result'] = {'extra': 1}
        raise error
",
    );
    project.run(0, "apply --yes site.yaml");
}
