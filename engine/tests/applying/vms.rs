//! Virtual machines, as far as they can be tested without QEMU.

use crate::support::project::Project;
use sha2::{Digest, Sha256};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

const SITE: &str = "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n";

fn project_with_machines(machines: &str) -> Project {
    let inventory = format!(
        "plugin: machines\ndefaults: {{arch: x86_64, memory: 128M}}\nmachines: {machines}\n"
    );
    Project::new(&[("vms.yaml", &inventory), ("site.yaml", SITE)])
}

/// Runs `engine` with only the project's `bin` directory in `PATH`, and returns its output.
#[track_caller]
fn run_without_qemu(project: &Project, code: i32, arguments: &str) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_engine"))
        .args(arguments.split(' '))
        .current_dir(project.path(""))
        .stdin(Stdio::null())
        .env_clear()
        .env("HOME", project.path(""))
        .env("XDG_STATE_HOME", project.path(".state"))
        .env("PATH", project.path("bin"))
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "engine {arguments}\n{text}");
    text
}

/// Installs programs that report this QEMU version, and fail if they are asked to do anything else.
fn install_mock_programs(project: &Project, version: &str) {
    let script =
        format!("#!/bin/sh\n[ \"$1\" = --version ] && echo 'QEMU emulator version {version}'\n");
    for name in ["qemu-system-x86_64", "qemu-img", "ssh", "ssh-keygen"] {
        let path = format!("bin/{name}");
        project.write(&path, &script);
        std::fs::set_permissions(project.path(&path), PermissionsExt::from_mode(0o755)).unwrap();
    }
}

fn count_files(project: &Project, directory: &str) -> usize {
    std::fs::read_dir(project.path(directory)).map_or(0, Iterator::count)
}

/// Serves `image` on loopback, in the requested ranges. Returns its URL.
fn serve_in_ranges(image: Vec<u8>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/disk.img", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> =
                lines.take_while(|line| !line.is_empty()).map(|line| line.to_lowercase()).collect();
            let range = head.iter().find_map(|line| line.strip_prefix("range: bytes=")).unwrap();
            let (first, last) = range.split_once('-').unwrap();
            let (first, total) = (first.parse::<usize>().unwrap(), image.len());
            let last = last.parse::<usize>().unwrap().min(total - 1);
            let length = last + 1 - first;
            write!(
                stream,
                "HTTP/1.1 206 Partial Content\r\nContent-Range: bytes {first}-{last}/{total}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n"
            )
            .unwrap();
            stream.write_all(&image[first..=last]).unwrap();
        }
    });
    url
}

#[test]
fn a_plan_lists_machines_and_creates_nothing() {
    let project =
        project_with_machines("[{name: web, count: 2, groups: [front], vars: {colour: blue}}]");
    for (code, command) in [(2, "plan --detailed-exitcode"), (0, "apply --check")] {
        let plan = run_without_qemu(&project, code, &format!("{command} -i vms.yaml"));
        assert!(
            plan.contains("+ create machine web-1") && plan.contains("Machines: 2 to create."),
            "{plan}"
        );
    }
    let limited = run_without_qemu(&project, 0, "plan -i vms.yaml --limit web-1");
    assert!(limited.contains("192.168.56.11") && !limited.contains("web-0"), "{limited}");
    let refused = run_without_qemu(&project, 1, "plan -i vms.yaml --out plan.json");
    assert!(
        refused.contains("engine machines up") && !project.path("plan.json").exists(),
        "{refused}"
    );
    let hosts = run_without_qemu(&project, 0, "inventory -i vms.yaml --list");
    for part in ["\"front\"", "\"blue\"", "\"192.168.56.10\"", "web-0/ssh_config"] {
        assert!(hosts.contains(part), "{part}: {hosts}");
    }
    assert!(!project.path(".state/engine/machines").exists());
}

#[test]
#[ignore = "needs ssh"]
fn a_machine_that_was_never_started_is_reported_with_a_hint() {
    let project = project_with_machines("[{name: web}]");
    for command in ["drift -i vms.yaml", "run -i vms.yaml web true"] {
        let error = project.run(4, command);
        assert!(error.contains("machine `web` is not running"), "{error}");
        assert!(error.contains("`engine machines up`"), "{error}");
    }
    // Destroying the project needs neither a running machine nor a playbook.
    std::fs::remove_file(project.path("site.yaml")).unwrap();
    assert!(project.run(0, "destroy -i vms.yaml").contains("Nothing to destroy."));
}

#[test]
fn an_invalid_declaration_is_located() {
    let error =
        project_with_machines("[{name: web, memroy: 1G}]").run(1, "machines list -i vms.yaml");
    assert!(error.contains("vms.yaml:3") && error.contains("did you mean `memory`?"), "{error}");
}

#[test]
fn missing_prerequisites_are_reported_before_anything_is_created() {
    // Nothing is fetched, so the image does not have to exist.
    let image = format!("image: {{path: disk.img, checksum: 'sha256:{}'}}", "0".repeat(64));
    let project = project_with_machines(&format!("[{{name: web, {image}}}]"));
    for command in ["apply", "machines up", "test --yes"] {
        let error = run_without_qemu(&project, 1, &format!("{command} -i vms.yaml"));
        assert!(error.contains("`qemu-system-x86_64`, which is not installed"), "{error}");
    }
    install_mock_programs(&project, "6.1.0");
    let error = run_without_qemu(&project, 1, "machines up -i vms.yaml");
    assert!(error.contains("QEMU 6.1 is too old"), "{error}");
    assert_eq!(count_files(&project, ".state/engine/machines"), 0);

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    for (setting, expected) in [
        (format!("ssh_port: {port}"), format!("port {port} is not available")),
        (format!("ports: [{{guest: 80, host: {port}}}]"), format!("port {port} is not available")),
        ("memory: 900T".to_owned(), "not enough memory".to_owned()),
    ] {
        let project = project_with_machines(&format!("[{{name: web, {image}, {setting}}}]"));
        let error = run_without_qemu(&project, 1, "machines up -i vms.yaml");
        assert!(error.contains(&expected), "{error}");
    }
}

/// Returns a project whose playbook has these tasks. An apply that passes the checks before the boot
/// fails with `NO_QEMU`.
fn project_with_tasks(arch: &str, tasks: &str) -> Project {
    let project = project_with_machines(&format!("[{{name: web, count: 2, arch: {arch}}}]"));
    project.write("site.yaml", format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}]}}"));
    project
}

const NO_QEMU: &str = "which is not installed";
const COPY: &str = "copy: {src: absent.txt, dest: /a}";

#[test]
fn errors_in_the_playbook_are_reported_before_machines_boot() {
    for (tasks, expected) in [
        ("{pnig: {}}", "unknown module `pnig`"),
        ("{no_such_module: {}}", "unknown module `no_such_module`"),
        ("{file: {path: /a, stat: absent}}", "`stat`"),
        ("{include_tasks: typo.yaml}", "unknown module `pnig`"),
        ("{include_tasks: absent.yaml}", "absent.yaml"),
        ("{include_role: {name: absent}}", "absent"),
        (&format!("{{command: make}}, {{{COPY}}}"), "`absent.txt` does not exist"),
        (&format!("{{{COPY}, loop: [1, 2]}}"), "`absent.txt` does not exist"),
        ("{template: {src: absent.j2, dest: /a}}", "`absent.j2` does not exist"),
        ("{script: absent.sh}", "`absent.sh` does not exist"),
        ("{binary: {name: a, src: '/absent/{{ machine_arch }}'}}", "`/absent/"),
        ("{command: \"{{ lookup('file', 'absent.txt') }}\"}", "absent.txt"),
        ("{command: '{{ misspelt }}'}", "misspelt"),
        ("{assert: {that: secret is defined, fail_msg: set a secret}}", "set a secret"),
    ] {
        let project = project_with_tasks(std::env::consts::ARCH, tasks);
        project.write("typo.yaml", "- pnig:");
        for command in ["apply", "test --yes"] {
            let error = run_without_qemu(&project, 1, &format!("{command} -i vms.yaml"));
            assert!(error.contains(expected), "{tasks}: {error}");
            assert!(error.contains("no machine was changed"), "{tasks}: {error}");
        }
    }
}

#[test]
fn a_failure_that_is_not_certain_does_not_prevent_the_boot() {
    let probe = "{stat: {path: /a}, register: a}";
    for tasks in [
        format!("{{{COPY}, when: false}}"),
        format!("{{{COPY}, tags: never}}"),
        format!("{{{COPY}, ignore_errors: true}}"),
        format!("{{block: [{{{COPY}}}], rescue: [{{ping: {{}}}}]}}"),
        format!("{probe}, {{{COPY}, when: a.stat.exists}}"),
        format!("{probe}, {{{COPY}, when: a.stat.exists, loop: [1]}}"),
        format!("{probe}, {{include_tasks: absent.yaml, when: a.stat.exists}}"),
        format!("{probe}, {{include_tasks: absent.yaml, when: a.stat.exists, loop: [1]}}"),
        format!("{probe}, {{meta: end_host, when: a.stat.exists}}, {{{COPY}}}"),
        format!("{probe}, {{template: {{src: '{{{{ a.stat.path }}}}', dest: /a}}}}"),
        format!("{probe}, {{script: '{{{{ a.stat.path }}}}'}}"),
        format!("{{command: make, delegate_to: localhost, run_once: true}}, {{{COPY}}}"),
        format!("{{fetch: {{src: /a, dest: b}}}}, {{{COPY}}}"),
        "{setup: {}}, {command: '{{ ansible_default_ipv4.address }}'}".to_owned(),
        "{copy: {src: /a, dest: /b, remote_src: true}}".to_owned(),
        "{command: \"{{ lookup('pipe', ': >ran; exit 1') }}\"}".to_owned(),
    ] {
        let project = project_with_tasks(std::env::consts::ARCH, &tasks);
        let error = run_without_qemu(&project, 1, "apply -i vms.yaml");
        assert!(error.contains(NO_QEMU), "{tasks}: {error}");
        assert!(!project.path("ran").exists());
    }
}

#[test]
fn a_missing_agent_is_reported_before_machines_boot() {
    let foreign = if cfg!(target_arch = "aarch64") { "x86_64" } else { "aarch64" };
    let project = project_with_tasks(foreign, "{ping: {}}");
    let error = run_without_qemu(&project, 4, "apply -i vms.yaml");
    assert_eq!(error.matches("has no agent for it").count(), 1, "{error}");
    assert!(run_without_qemu(&project, 1, "machines up -i vms.yaml").contains(NO_QEMU));
    let project = project_with_tasks(foreign, "{raw: uptime}");
    assert!(run_without_qemu(&project, 1, "apply -i vms.yaml").contains(NO_QEMU));
}

#[test]
fn a_download_with_the_wrong_checksum_is_discarded() {
    // The image is larger than one range.
    let image: Vec<u8> = (0..=250).cycle().take(9 << 20).collect();
    let actual: String = Sha256::digest(&image).iter().map(|byte| format!("{byte:02x}")).collect();
    let (url, wrong) = (serve_in_ranges(image), "0".repeat(64));
    let project = project_with_machines(&format!(
        "[{{name: web, image: {{url: '{url}', checksum: 'sha256:{wrong}'}}}}]"
    ));
    install_mock_programs(&project, "6.2.0");
    let error = run_without_qemu(&project, 1, "machines up -i vms.yaml");
    assert!(error.contains("wrong checksum") && error.contains(&actual), "{error}");
    assert_eq!(count_files(&project, ".cache/engine/images"), 0);
    assert_eq!(count_files(&project, ".state/engine/machines"), 0);
}

#[test]
fn removing_a_machine_needs_confirmation() {
    let project = project_with_machines("[{name: web}]");
    let hosts = project.run(0, "inventory -i vms.yaml --list");
    let id = hosts.split("engine/machines/").nth(1).unwrap().split('/').next().unwrap();
    let record = format!(".state/engine/machines/{id}/old/machine.json");
    let spec = serde_json::json!({
        "image": "debian-13", "arch": "x86_64", "cpus": 1, "memory_bytes": 1 << 30,
        "disk_bytes": [1 << 30], "private_ip": "192.168.56.20", "ssh_port": null,
    });
    let json = serde_json::json!({
        "version": 1, "name": "old", "inventory": project.path("vms.yaml"), "spec": spec,
        "port": 2222, "ready": true, "connected": true,
    });
    project.write(&record, json.to_string());
    assert!(project.run(0, "machines list -i vms.yaml").contains("stopped, not declared"));
    for (code, command) in [
        (0, "plan"),
        (1, "apply"),
        (1, "machines up"),
        (1, "machines destroy"),
        (1, "test --yes"),
        (1, "destroy"),
        (0, "destroy --check"),
    ] {
        let output = run_without_qemu(&project, code, &format!("{command} -i vms.yaml"));
        assert!(output.contains("- remove machine old (destructive"), "{command}: {output}");
        assert!(project.path(&record).exists(), "{command}");
    }
    project.run(0, "machines destroy --abandoned --yes");
    assert!(project.path(&record).exists());
    std::fs::remove_file(project.path("vms.yaml")).unwrap();
    project.run(0, "machines destroy --abandoned --yes");
    assert_eq!(count_files(&project, ".state/engine/machines"), 0);
}
