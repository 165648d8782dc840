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
    install_mock_programs(&project, "6.2.0");
    let error = run_without_qemu(&project, 1, "machines up -i vms.yaml");
    assert!(error.contains("QEMU 6.2 is too old"), "{error}");
    assert_eq!(count_files(&project, ".state/engine/machines"), 0);

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    for (setting, expected) in [
        (format!("ssh_port: {port}"), format!("port {port} is not available")),
        ("memory: 900T".to_owned(), "not enough memory".to_owned()),
    ] {
        let project = project_with_machines(&format!("[{{name: web, {image}, {setting}}}]"));
        let error = run_without_qemu(&project, 1, "machines up -i vms.yaml");
        assert!(error.contains(&expected), "{error}");
    }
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
    install_mock_programs(&project, "9.0.0");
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
