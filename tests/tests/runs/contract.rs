//! The module contract on real hosts: a saved plan lists every change and applies, and a second
//! apply changes nothing. A diff and the ledger name the same resources as the plan.
//!
//! Each test runs the playbook `tests/hosts/contract/GROUP.yaml`, after `tests/hosts/contract/setup/GROUP.yaml`
//! if that exists. Every task needs a unique name and must change something, unless its module is
//! read-only. A task that reports a change on every run needs the tag `not_idempotent`. Modules
//! that cannot run on a test host are listed in `tests/hosts/contract/not-covered.yaml`.
//!
//! Each distinct package list builds an image layer, so reuse the list of another test if possible.

mod controller_inputs;
mod cut_short;
mod pause;
mod resources;
mod side_paths;
mod ways;

use contract::module::{Foresight, Module};
use modules::registry::{MODULES, find};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use tests::hosts::SERVICE_PACKAGES;
use tests::{Hosts, Program, Run, program};

/// The name of the only host in each inventory.
const HOST: &str = "node-0";
const NOT_COVERED_FILE: &str = "not-covered.yaml";
const NOT_IDEMPOTENT_TAG: &str = "not_idempotent";

/// A task of a contract playbook.
struct Task {
    name: String,
    module: &'static Module,
    idempotent: bool,
}

fn contract_dir() -> PathBuf {
    program::repository_root().join("tests/hosts/contract")
}

fn read_yaml(path: &Path) -> Value {
    let text =
        std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    serde_yaml::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Iterates over the tasks of a list of plays, from a playbook or from a saved plan.
fn tasks_of(plays: &Value) -> impl Iterator<Item = &Value> {
    plays.as_array().unwrap().iter().flat_map(|play| play["tasks"].as_array().unwrap())
}

/// Returns the module that a task's key names. Modules in the `library` directory run through
/// `foreign`.
fn find_module(key: &str) -> Option<&'static Module> {
    if contract_dir().join("library").join(key).exists() { find("foreign") } else { find(key) }
}

fn read_tasks(group: &str) -> Vec<Task> {
    let playbook = read_yaml(&contract_dir().join(format!("{group}.yaml")));
    let mut tasks: Vec<Task> = Vec::new();
    for task in tasks_of(&playbook) {
        let name = task["name"]
            .as_str()
            .unwrap_or_else(|| panic!("{group}.yaml: a task has no name: {task}"));
        assert!(
            tasks.iter().all(|other| other.name != name),
            "{group}.yaml: two tasks are named `{name}`"
        );
        let module = task.as_object().unwrap().keys().find_map(|key| find_module(key));
        let module = module
            .unwrap_or_else(|| panic!("{group}.yaml: `{name}` uses no module of the registry"));
        let idempotent =
            !task["tags"].as_array().into_iter().flatten().any(|tag| tag == NOT_IDEMPOTENT_TAG);
        tasks.push(Task { name: name.to_owned(), module, idempotent });
    }
    tasks
}

/// Returns a task's final status from the output of `engine apply --verbose`, which has lines such
/// as `changed  node-0  NAME  0.1s`.
fn reported_status<'a>(run: &'a Run, task: &Task) -> Option<&'a str> {
    let host_and_name = format!("  {HOST}  {}  ", task.name);
    run.out
        .lines()
        .rev()
        .find_map(|line| line.split_once(&host_and_name))
        .map(|(status, _)| status.trim())
}

/// Checks the contract for one group's playbook.
fn check_contract(group: &str, inventory: &str) {
    let (dir, home) = (contract_dir(), tempfile::tempdir().unwrap());
    let inventory_path = home.path().join("hosts.yaml").display().to_string();
    let plan_path = home.path().join("plan.json").display().to_string();
    std::fs::write(&inventory_path, inventory).unwrap();
    let engine = |args: &[&str]| Program::engine(args, home.path(), &dir).run();

    let setup = format!("setup/{group}.yaml");
    if dir.join(&setup).exists() {
        engine(&["apply", "--yes", "-i", &inventory_path, &setup]).expect_exit(0);
    }
    let playbook = format!("{group}.yaml");
    let plan_run =
        engine(&["plan", "-i", &inventory_path, &playbook, "--out", &plan_path]).expect_exit(0);
    let plan: Value = serde_json::from_str(&std::fs::read_to_string(&plan_path).unwrap()).unwrap();
    // This fails if a task makes a change that the plan does not list.
    let first_apply = engine(&["apply", "--yes", "--verbose", &plan_path]).expect_exit(0);
    let second_apply =
        engine(&["apply", "--yes", "--verbose", "-i", &inventory_path, &playbook]).expect_exit(0);

    let mut violations = resources::violations(group, home.path(), &inventory_path, &plan);
    for task in read_tasks(group) {
        let mut report = |problem: String| {
            violations.push(format!("`{}` ({}): {problem}", task.name, task.module.name))
        };
        let read_only = task.module.foresight == Foresight::Reads;

        let entry = tasks_of(&plan["plays"]).find(|entry| entry["name"] == task.name.as_str());
        let planned = entry.and_then(|entry| entry["hosts"][HOST]["changed"].as_str());
        if !read_only && !matches!(planned, Some("yes" | "unknown")) {
            report("the plan lists no change".to_owned());
        }

        let expected =
            if !read_only || !task.idempotent || planned == Some("yes") { "changed" } else { "ok" };
        let status = reported_status(&first_apply, &task);
        if status != Some(expected) {
            report(format!("applying the saved plan reported {status:?}, expected {expected}"));
        }

        // `script` is skipped if the path in `creates` exists.
        let expected: &[&str] = if task.idempotent { &["ok", "skipped"] } else { &["changed"] };
        let status = reported_status(&second_apply, &task);
        if !status.is_some_and(|status| expected.contains(&status)) {
            report(format!(
                "the second apply reported {status:?}, expected {}",
                expected.join(" or ")
            ));
        }
    }
    assert!(
        violations.is_empty(),
        "{}\n--- plan\n{}\n--- first apply\n{}\n--- second apply\n{}",
        violations.join("\n"),
        plan_run.out,
        first_apply.printed(),
        second_apply.printed()
    );
}

fn check_on_test_host(group: &str, packages: &[&str]) {
    let hosts = Hosts::for_test(1, packages);
    check_contract(group, &hosts.inventory("root"));
}

fn full_name(module: &Module) -> String {
    format!("{}.{}", module.collection, module.name)
}

#[test]
fn every_module_is_covered_or_listed() {
    let test_names = crate::tiers::test_names();
    let mut covered = BTreeSet::new();
    for entry in std::fs::read_dir(contract_dir()).unwrap() {
        let file_name = entry.unwrap().file_name().into_string().unwrap();
        let Some(group) = file_name
            .strip_suffix(".yaml")
            .filter(|_| ![NOT_COVERED_FILE, side_paths::SETTINGS_FILE].contains(&&*file_name))
        else {
            continue;
        };
        assert!(
            test_names.contains(&format!("runs::contract::{group}")),
            "no test runs {file_name}"
        );
        covered.extend(read_tasks(group).iter().map(|task| full_name(task.module)));
    }

    let reasons: BTreeMap<String, String> =
        serde_json::from_value(read_yaml(&contract_dir().join(NOT_COVERED_FILE))).unwrap();
    let mut listed = BTreeSet::new();
    for (name, reason) in &reasons {
        assert!(!reason.is_empty(), "{NOT_COVERED_FILE} gives no reason for `{name}`");
        listed
            .insert(full_name(find(name).unwrap_or_else(|| {
                panic!("{NOT_COVERED_FILE} lists the unknown module `{name}`")
            })));
    }

    let both: Vec<&String> = covered.intersection(&listed).collect();
    assert!(both.is_empty(), "remove these covered modules from {NOT_COVERED_FILE}: {both:?}");
    let missing: Vec<String> = MODULES
        .iter()
        .map(full_name)
        .filter(|name| !covered.contains(name) && !listed.contains(name))
        .collect();
    assert!(
        missing.is_empty(),
        "add these modules to a playbook in tests/hosts/contract, or to {NOT_COVERED_FILE}: {missing:?}"
    );
}

#[test]
fn kubernetes() {
    let inventory = json!({"all": {"hosts": {HOST: {"ansible_connection": "local", "server": tests::kubernetes::start()}}}});
    check_contract("kubernetes", &inventory.to_string());
}

#[test]
#[ignore = "needs Kubernetes from conda-forge"]
fn kubernetes_with_a_real_api_server() {
    let real = tests::kubernetes::ControlPlane::for_test();
    let host = json!({"ansible_connection": "local", "server": real.url(), "token": real.token(), "certificate": real.certificate()});
    check_contract("kubernetes", &json!({"all": {"hosts": {HOST: host}}}).to_string());
}

/// Declares the three tests of each group, whose host needs these packages.
macro_rules! groups {
    ($($group:ident: $packages:expr,)*) => {
        $(
            #[test]
            #[ignore = "needs test hosts"]
            fn $group() {
                check_on_test_host(stringify!($group), $packages);
            }
        )*

        mod interrupted {
            use super::*;
            $(
                #[test]
                #[ignore = "needs test hosts"]
                fn $group() {
                    cut_short::check(stringify!($group), $packages);
                }
            )*
        }

        mod unreviewed {
            use super::*;
            $(
                #[test]
                #[ignore = "needs test hosts"]
                fn $group() {
                    side_paths::check(stringify!($group), $packages);
                }
            )*
        }
    };
}

groups! {
    apt: &["gpg", "gpg-agent"],
    certificates: &[],
    commands: &[],
    daemons: &["network-manager", "openvswitch-switch", "etcd-server", "zfs-fuse", "libvirt-daemon-system", "libvirt-daemon-driver-lxc", "libvirt-clients"],
    disks: &["lvm2", "parted", "e2fsprogs"],
    dnf: &["dnf", "rpm", "createrepo-c", "dnf-plugins-core"],
    docker: &SERVICE_PACKAGES,
    files: &[],
    firewalls: &["firewalld", "ufw"],
    gluster: &SERVICE_PACKAGES,
    languages: &["python3-venv", "ruby", "npm", "composer"],
    mariadb: &["mariadb-server"],
    pacman: &["pacman-package-manager", "makepkg", "libarchive-tools"],
    podman: &["podman", "busybox-static", "flatpak"],
    postgresql: &SERVICE_PACKAGES,
    rabbitmq: &["rabbitmq-server"],
    selinux: &["policycoreutils-python-utils", "selinux-policy-default"],
    system: &[],
    tools: &["acl", "libcap2-bin", "rsync", "git", "subversion", "make", "locales", "supervisor", "apache2", "haproxy"],
    zookeeper: &["zookeeper"],
    zypper: &["dnf", "rpm", "createrepo-c", "zypper"],
}
