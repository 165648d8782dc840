//! Real tools from PyPI that invoke Ansible's commands keep working with `engine` in their place.

use std::path::{Path, PathBuf};
use std::process::Command;
use tests::hosts::{Hosts, cache_dir};
use tests::{Program, program};

const TOOLS: [&str; 9] = [
    "ansible==15.0.0",
    "ansible-core==2.22.1",
    "ansible-lint==26.11.0",
    "ansible-runner==2.4.3",
    "ara[server]==1.8.0",
    "molecule==26.11.0",
    "molecule-plugins[docker]==26.11.0",
    "pytest==8.4.2",
    "pytest-testinfra==10.2.2",
];

const INVENTORY: &str =
    "here ansible_connection=local ansible_python_interpreter=python3 colour=red\n";

/// Returns the tools' directory, installing them on first use.
fn tools() -> PathBuf {
    tests::python::ensure_ansible_venv("tools-2", &TOOLS).unwrap().join("bin")
}

/// Creates a directory with these files, and with `engine` linked under Ansible's command names.
fn workspace(files: &[(&str, &str)]) -> tempfile::TempDir {
    let workspace = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = workspace.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text.replace("DESK", &workspace.path().display().to_string()))
            .unwrap();
    }
    Program::engine(["links", "bin"], workspace.path(), workspace.path()).run().expect_exit(0);
    workspace
}

/// Runs a tool with `engine` first on `PATH`.
fn run_tool(
    tools: &Path,
    workspace: &Path,
    directory: &str,
    tool: &str,
    args: &[&str],
) -> tests::Run {
    let path = format!(
        "{}:{}:{}",
        workspace.join("bin").display(),
        tools.display(),
        std::env::var("PATH").unwrap()
    );
    Program::new(tools.join(tool), args, workspace, &workspace.join(directory))
        .with_env("PATH", path)
        .with_env("PYTHONWARNINGS", "ignore")
        .run()
}

/// Runs a tool with Ansible and then with `engine`, and asserts that `record` is equal for both runs.
/// Returns that record.
fn compare_tool(
    workspace: &Path,
    tool: &str,
    args: &[&str],
    record: impl Fn(tests::Run) -> String,
) -> String {
    let [theirs, ours] = [&["links", "bin", "--remove"][..], &["links", "bin"]].map(|links| {
        Program::engine(links, workspace, workspace).run().expect_exit(0);
        record(run_tool(&tools(), workspace, ".", tool, args))
    });
    assert_eq!(ours, theirs);
    ours
}

#[test]
#[ignore = "needs programs from PyPI"]
fn molecule_tests_a_role() {
    let tools = tools();
    let workspace = workspace(&[
        (
            "roles/shop/tasks/main.yml",
            "- copy: {dest: DESK/made, content: \"hello\\n\", mode: \"0644\"}\n",
        ),
        (
            "roles/shop/molecule/default/molecule.yml",
            "driver:\n  name: default\n  options: {managed: false, ansible_connection_options: {ansible_connection: local}}\n\
             platforms: [{name: instance}]\nprovisioner: {name: ansible, env: {ANSIBLE_ROLES_PATH: DESK/roles}}\nverifier: {name: ansible}\n",
        ),
        (
            "roles/shop/molecule/default/converge.yml",
            "- hosts: all\n  gather_facts: false\n  tasks: [{include_role: {name: shop}}]\n",
        ),
        (
            "roles/shop/molecule/default/verify.yml",
            "- hosts: all\n  gather_facts: false\n  tasks: [{command: cat DESK/made, register: made}, {assert: {that: made.stdout == 'hello'}}]\n",
        ),
    ]);
    let tested =
        run_tool(&tools, workspace.path(), "roles/shop", "molecule", &["test"]).expect_exit(0);
    for step in ["converge", "idempotence", "verify"] {
        assert!(
            tested.err.contains(step) || tested.out.contains(step),
            "{step}: {} {}",
            tested.out,
            tested.err
        );
    }
    assert_eq!(std::fs::read_to_string(workspace.path().join("made")).unwrap(), "hello\n");
}

#[test]
#[ignore = "needs programs from PyPI"]
fn ansible_runner_records_the_same_as_with_ansible() {
    const FIELDS: &str = "play host task task_action resolved_action task_args task_path ignore_errors \
        res/rc res/stdout res/item ok changed failures ignored skipped artifact_data";
    let site = "- hosts: all
  gather_facts: false
  tasks:
    - command: echo hi
    - {command: 'false', ignore_errors: true}
    - {debug: {}, loop: [1, 2], when: item == 1}
    - set_stats: {data: {release: 2}}
";
    let workspace =
        workspace(&[("job/inventory/hosts", INVENTORY), ("job/project/site.yml", site)]);
    let describe = |event: serde_json::Value| {
        let value = |field| event.pointer(&format!("/event_data/{field}"));
        let values: Vec<_> = FIELDS.split(' ').map(value).collect();
        serde_json::json!([event["event"], values]).to_string() + "\n"
    };
    let args = ["run", "job", "-p", "site.yml", "--json"];
    let events = compare_tool(workspace.path(), "ansible-runner", &args, |run| {
        let run = run.expect_exit(0);
        run.out.lines().map(|line| describe(serde_json::from_str(line).unwrap())).collect()
    });
    assert_eq!(events.lines().count(), 17, "{events}");
}

#[test]
#[ignore = "needs programs from PyPI"]
fn testinfra_sees_the_same_as_with_ansible() {
    let test = "import pytest
def test_host(host):
    assert host.file('/etc/passwd').exists
    assert host.ansible('setup')['ansible_facts']['ansible_system'] == 'Linux'
    with pytest.raises(host.ansible.AnsibleException) as skipped:
        host.ansible('command', 'true')
    result = host.ansible('shell', 'echo hi; exit 3', check=False)
    result.update(start=None, end=None, delta=None)
    print(host.ansible.get_variables(), skipped.value, result, file=open('seen', 'w'))
";
    let workspace = workspace(&[("hosts", INVENTORY), ("test_host.py", test)]);
    let args = ["-q", "--hosts=ansible://all", "--ansible-inventory=hosts", "test_host.py"];
    let seen = compare_tool(workspace.path(), "pytest", &args, |run| {
        run.expect_exit(0);
        std::fs::read_to_string(workspace.path().join("seen")).unwrap()
    });
    assert!(seen.contains("'colour': 'red'") && seen.contains("'stdout': 'hi'"), "{seen}");
}

#[test]
#[ignore = "needs programs from PyPI"]
fn ansibles_loader_imports_collections_from_a_relative_path() {
    const PLUGINS: &str = "vendor/ansible_collections/acme/tools/plugins";
    let lookup = "from ansible.plugins.lookup import LookupBase
from ansible_collections.acme.tools.plugins.plugin_utils import words
class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        return [words.GREETING]
";
    let play = "- hosts: localhost
  gather_facts: false
  tasks: [assert: {that: \"lookup('acme.tools.greeting') == 'hello'\"}]
";
    let workspace = workspace(&[
        (&format!("{PLUGINS}/lookup/greeting.py"), lookup),
        (&format!("{PLUGINS}/plugin_utils/words.py"), "GREETING = 'hello'\n"),
        ("site.yaml", play),
    ]);
    let path = format!("{}:{}", tools().display(), std::env::var("PATH").unwrap());
    Program::engine(["apply", "--yes", "site.yaml"], workspace.path(), workspace.path())
        .with_env("PATH", path)
        .with_env("ANSIBLE_COLLECTIONS_PATH", "vendor")
        .run()
        .expect_exit(0);
}

#[test]
#[ignore = "needs programs from PyPI"]
fn ansible_lint_reports_the_same_as_with_ansible() {
    let site = "---\n- name: Site\n  hosts: all\n  tasks:\n    - name: Ping\n      ping:\n";
    let broken = "---\n- name: Broken\n  hosts: all\n  taskz: []\n";
    let workspace = workspace(&[("site.yml", site), ("broken.yml", broken)]);
    let args = ["--offline", "--nocolor", "--format=pep8", "site.yml", "broken.yml"];
    let found =
        compare_tool(workspace.path(), "ansible-lint", &args, |run| run.expect_exit(2).out.clone());
    assert!(found.contains("fqcn[action-core]") && found.contains("'taskz'"), "{found}");
}

#[test]
#[ignore = "needs programs from PyPI"]
fn ara_records_the_same_as_with_ansible() {
    let site = "- hosts: localhost
  gather_facts: false
  vars: {ara_playbook_name: nightly}
  tasks:
    - {name: Change, command: 'true', notify: Handle, tags: [web]}
    - {block: [{name: Fail, fail: {}, ignore_errors: true}], tags: [inherited]}
    - {name: Skip, debug: {}, when: false}
  handlers: [{name: Handle, debug: {}}]
";
    let query = "import sqlite3, sys
print(*sqlite3.connect('.ara/server/ansible.sqlite').execute('select p.name, p.status, t.name, t.action, t.lineno, t.handler, t.tags, r.status, r.changed, r.ignore_errors \
    from results r join tasks t on t.id = r.task_id join playbooks p on p.id = r.playbook_id \
    where p.id = ? order by r.id', sys.argv[1:]), sep='\\n')";
    let (tools, workspace) = (tools(), workspace(&[("site.yml", site)]));
    let run = |tool: &str, args: &[&str]| {
        run_tool(&tools, workspace.path(), ".", tool, args).expect_exit(0).out.clone()
    };
    let plugins = run("python", &["-m", "ara.setup.callback_plugins"]);
    let config = format!("[defaults]\ncallback_plugins = {plugins}");
    std::fs::write(workspace.path().join("ansible.cfg"), config).unwrap();
    run("ansible-playbook", &["site.yml"]);
    run(workspace.path().join("bin/ansible-playbook").to_str().unwrap(), &["site.yml"]);
    let [theirs, ours] = ["1", "2"].map(|id| run("python", &["-c", query, id]));
    assert_eq!((ours.lines().count(), &ours), (4, &theirs));
}

#[test]
#[ignore = "needs test hosts and programs from PyPI"]
fn molecule_tests_a_role_in_docker() {
    let tools = tools();
    // Hard links make the tools and their Python available on the host, without copying them.
    let files = tempfile::tempdir_in(cache_dir()).unwrap();
    let python = tools.join("python").canonicalize().unwrap();
    let mut link = Command::new("sh");
    // coreutils 9.1 looks up the parents relative to the working directory.
    link.current_dir("/");
    link.args(["-c", "chmod 755 \"$0\" && cp -al --parents \"$@\" \"$0\""]).arg(files.path());
    link.arg(tools.parent().unwrap()).arg(python.ancestors().nth(2).unwrap());
    assert!(link.status().unwrap().success());
    let hosts = Hosts::start_with_files(1, &[&["docker.io"]], Some(files.path())).unwrap();
    hosts.pipe_image_to(0, &[], "docker import - local").unwrap();
    let mut copy = Command::new("cp");
    copy.arg(program::binary_path("engine")).args(program::agents());
    assert!(copy.arg(hosts.root(0).join("usr/local/bin")).status().unwrap().success());
    let scenario = r"set -e
engine links /opt/links
mkdir -p roles/shop/tasks roles/shop/molecule/default && cd roles/shop
echo '- copy: {dest: /made, content: x}' >tasks/main.yml
cd molecule/default
echo '{driver: {name: docker}, platforms: [{name: instance, image: local, pre_build_image: true}]}' >molecule.yml
echo '- {hosts: all, roles: [/root/roles/shop]}' >converge.yml
echo '- {hosts: all, tasks: [fetch: {src: /made, dest: /root/fetched, flat: true}]}' >verify.yml
cd ../.. && molecule test >&2";
    hosts.sh(
        0,
        &format!("export LC_ALL=C.UTF-8 PATH=/opt/links:{}:$PATH\n{scenario}", tools.display()),
    );
    assert_eq!(hosts.sh(0, "cat /root/fetched; docker ps -aq"), "x");
}
