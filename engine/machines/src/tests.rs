//! Tests that need neither QEMU nor a network.

use crate::accelerator::{Accelerator, explain_kvm};
use crate::console::find_fatal_panic;
use crate::declaration::Cluster;
use crate::images::{Cache, Checksum, Image, Location, listed_digest};
use crate::plan::{Action, Plan, Selection};
use crate::progress::Progress;
use crate::qemu::{Qemu, parse_version};
use crate::spec::{Arch, GIB, MIB, parse_size};
use crate::state::{Instance, RECORD_VERSION, Record, Store};
use crate::{error, fat, host_names, presets, process, resources, seed, ssh};
use formats::digest;
use language::diagnostic::Result;
use language::source::Source;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

struct Project(tempfile::TempDir);

impl Project {
    fn new() -> Project {
        Project(tempfile::tempdir().unwrap())
    }

    fn store(&self) -> Store {
        Store { directory: self.0.path().join("state") }
    }

    fn read(&self, machines: &str) -> Result<Cluster> {
        let path = self.0.path().join("vms.yaml");
        let source = Source::new(&path, format!("plugin: machines\nmachines: {machines}\n"));
        Cluster::read_with_store(&language::yaml::parse(&source)?.nodes[0], path, self.store())
    }

    /// Records the declared machines as existing and stopped.
    fn create(&self, machines: &str) -> Vec<Instance> {
        let cluster = self.read(machines).unwrap();
        let lock = self.store().lock().unwrap();
        let names = cluster.host_names();
        let records = cluster.machines.into_iter().map(|machine| Record {
            version: RECORD_VERSION,
            name: machine.name,
            inventory: String::new(),
            spec: machine.spec,
            port: None,
            ready: true,
            connected: true,
            host_names: Some(names.clone()),
        });
        records.map(|record| lock.create(record, |_| Ok(())).unwrap()).collect()
    }

    fn planned_actions(&self, machines: &str) -> Vec<Action> {
        let cluster = self.read(machines).unwrap();
        let plan = Plan::up(&cluster, &Selection::all()).unwrap();
        plan.changes.iter().map(|change| change.action).collect()
    }
}

/// Holds the lock that QEMU would hold in this directory.
fn pretend_to_run(directory: &Path) -> std::fs::File {
    std::fs::create_dir_all(directory).unwrap();
    let file = std::fs::File::create(directory.join("running.lock")).unwrap();
    file.lock().unwrap();
    file
}

#[test]
fn sizes_need_a_unit() {
    assert_eq!(parse_size("512M"), Some(512 * MIB));
    assert_eq!(parse_size("2 GiB"), Some(2 * GIB));
    for wrong in ["512", "0G", "1.5G", "G", "-1G", "99999999999T"] {
        assert_eq!(parse_size(wrong), None, "{wrong}");
    }
}

#[test]
fn invalid_declarations_are_refused() {
    for (machines, expected) in [
        ("[{count: 2}]", "needs a `name`"),
        ("[{name: ../etc}]", "cannot be a machine's name"),
        ("[{name: 'a,b'}]", "cannot be a machine's name"),
        ("[{name: localhost}]", "cannot be a machine's name"),
        ("[{name: a, count: 2}, {name: a-1}]", "declared twice"),
        ("[{name: a, cpu: 2}]", "unknown key `cpu`"),
        ("[{name: a, cpus: 0}]", "from 1 to 255"),
        ("[{name: a, memory: 512}]", "a unit"),
        ("[{name: a, memory: 1M}]", "at least 128M"),
        ("[{name: a, image: debian}]", "unknown image preset"),
        ("[{name: a, image: '{{ image }}'}]", "cannot be a template"),
        ("[{name: a, image: {path: x}}]", "valid `checksum`"),
        ("[{name: a, image: {path: x, checksum: 'sha256:ab'}}]", "valid `checksum`"),
        ("[{name: a, private_ip: 10.0.0.1}]", "not a host address"),
        ("[{name: a, count: 2, private_ip: 192.168.56.254}]", "not a host address"),
        ("[{name: a, count: 2, ssh_port: 2200}, {name: b, ssh_port: 2201}]", "same `ssh_port`"),
        ("[{name: a, count: 200}, {name: b, count: 50}]", "no address left"),
        ("[{name: a, ports: [2222:22]}]", "needs the form"),
        ("[{name: a, ports: [{guest: 0}]}]", "from 1 to 65535"),
        ("[{name: a, ports: [{guest: 80, address: 0.0.0.0}]}]", "unknown key `address`"),
        ("[{name: a, ssh_port: 2200, ports: [{guest: 2200}]}]", "port 2200 twice"),
        ("[{name: a, count: 2, ports: [{guest: 8000}, {guest: 8001}]}]", "both use port 8001"),
        ("[{name: a, count: 2, ports: [{guest: 65535}]}]", "too high"),
        ("[{name: a, qemu_options: -S}]", "must be a list"),
        ("[{name: a, cloud_init: text}]", "must be a dictionary"),
        ("[{name: a, cloud_init: {ssh_keys: {}}}]", "cannot set `ssh_keys`"),
        ("[{name: a, cloud_init: {users: ann}}]", "must be a list"),
        ("[{name: a, cloud_init: {runcmd: [!vault x]}}]", "encrypted"),
    ] {
        let error = Project::new().read(machines).unwrap_err();
        assert!(error.summary.contains(expected), "{machines}: {}", error.summary);
    }
}

#[test]
fn existing_machines_keep_their_addresses() {
    let project = Project::new();
    project.create("[{name: a}, {name: b}]");
    let cluster = project.read("[{name: new}, {name: b}]").unwrap();
    let hosts: Vec<u8> =
        cluster.machines.iter().map(|machine| machine.private_ip().octets()[3]).collect();
    assert_eq!(hosts, [12, 11]);
    let error = project.read("[{name: c, private_ip: 192.168.56.10}]").unwrap_err();
    assert!(error.summary.contains("existing machine `a`"), "{error:?}");
}

#[test]
fn only_changes_that_lose_data_replace_a_machine() {
    let project = Project::new();
    let declared = "[{name: a, extra_disks: [2G]}]";
    assert_eq!(project.planned_actions(declared), [Action::Create]);
    assert!(!project.store().directory.exists());
    let instances = project.create(declared);
    assert_eq!(project.planned_actions(declared), [Action::Start]);
    let _machine = pretend_to_run(&instances[0].directory);
    assert_eq!(project.planned_actions(declared), [Action::Reconnect]);
    let _hub = pretend_to_run(&project.store().network_directory());
    assert!(project.planned_actions(declared).is_empty());
    for (settings, expected) in [
        ("extra_disks: [2G], memory: 2G, cpus: 2", Action::Restart),
        ("extra_disks: [3G, 1G], disk: 30G", Action::Restart),
        ("extra_disks: [2G], ports: [{guest: 8000}]", Action::Restart),
        ("extra_disks: [2G], qemu_options: [-rtc, base=utc]", Action::Restart),
        ("extra_disks: [2G], cloud_init: {timezone: UTC}", Action::Replace),
        ("extra_disks: [1G]", Action::Replace),
        ("extra_disks: []", Action::Replace),
        ("extra_disks: [2G], image: almalinux-9", Action::Replace),
        ("extra_disks: [2G], private_ip: 192.168.56.2", Action::Replace),
    ] {
        assert_eq!(
            project.planned_actions(&format!("[{{name: a, {settings}}}]")),
            [expected],
            "{settings}"
        );
    }
    assert_eq!(project.planned_actions("[{name: b}]"), [Action::Create, Action::Remove]);
    let cluster = project.read("[{name: b}]").unwrap();
    assert!(!Plan::up(&cluster, &Selection::named(vec!["b".into()])).unwrap().is_destructive());
}

#[test]
fn a_plan_is_refused_if_the_machines_have_changed_or_are_locked() {
    let project = Project::new();
    let store = project.store();
    project.create("[{name: a}]");
    let stale = Plan::destroy(&store, &Selection::all()).unwrap();
    project.create("[{name: b}]");
    assert!(stale.apply().unwrap_err()[0].summary.contains("have changed"));
    let current = Plan::destroy(&store, &Selection::all()).unwrap();
    let lock = store.lock().unwrap();
    assert!(current.apply().unwrap_err()[0].summary.contains("another `engine` process"));
    assert_eq!(store.instances().unwrap().len(), 2);
    drop(lock);
    current.apply().unwrap();
    assert!(!store.directory.exists());
}

#[test]
fn the_command_line_forwards_on_loopback_and_escapes_commas() {
    let declared =
        "[{name: a, count: 2, arch: arm64, extra_disks: [1G], ports: [{guest: 80, host: 8080}]}]";
    let cluster = Project::new().read(declared).unwrap();
    let qemu = Qemu {
        program: "qemu".into(),
        firmware: Some("/a,b/code.fd".into()),
        accelerator: Accelerator::Hvf { has_sme: false },
        is_forced: false,
    };
    let line = qemu.arguments("a", &cluster.machines[1].spec, 2222).join(" ");
    for part in [
        "-accel hvf -cpu host",
        "firmware=/a,,b/code.fd",
        "hostfwd=tcp:127.0.0.1:2222-:22,hostfwd=tcp:127.0.0.1:8081-192.168.56.11:80 ",
        "file=disk1.qcow2",
    ] {
        assert!(line.contains(part), "{part}: {line}");
    }
    assert_eq!(parse_version("QEMU emulator version 10.0.2 (Debian 1:10.0.2)"), Some((10, 0)));
}

#[test]
fn a_pc_has_a_display_adapter_and_declared_options_come_last() {
    let declared = "[{name: a, arch: x86_64, qemu_options: [-smp, 2, -name, 'a b']}]";
    let cluster = Project::new().read(declared).unwrap();
    let accelerator = Accelerator::Kvm;
    let qemu = Qemu { program: "qemu".into(), firmware: None, accelerator, is_forced: false };
    let arguments = qemu.arguments("a", &cluster.machines[0].spec, 2222);
    assert_eq!(arguments[arguments.len() - 6..], ["-device", "VGA", "-smp", "2", "-name", "a b"]);
}

#[test]
fn only_images_that_need_it_get_the_slower_emulated_processor() {
    let accelerator = Accelerator::Tcg;
    let qemu = Qemu { program: "qemu".into(), firmware: None, accelerator, is_forced: false };
    for (image, cpu) in [("almalinux-9", "qemu64"), ("almalinux-10", "max"), ("rocky-10", "max")] {
        let declared = format!("[{{name: a, arch: x86_64, image: {image}}}]");
        let cluster = Project::new().read(&declared).unwrap();
        let line = qemu.arguments("a", &cluster.machines[0].spec, 2222).join(" ");
        assert!(line.contains(&format!("-cpu {cpu}")), "{line}");
    }
}

#[test]
fn macs_get_a_processor_that_their_hypervisor_supports() {
    let cpu = |has_sme: bool, arch: Arch| Accelerator::Hvf { has_sme }.cpu(arch, presets::DEFAULT);
    assert_eq!(cpu(false, Arch::Arm64), "host");
    assert_eq!(cpu(true, Arch::Arm64), "max");
    assert_eq!(cpu(false, Arch::Amd64), "host,-pdpe1gb,-avx512vl");
}

#[test]
fn the_emulation_warning_says_how_to_enable_kvm() {
    let hints = |kind| explain_kvm(error::system_error("emulated"), Some(kind)).hints.concat();
    assert!(hints(std::io::ErrorKind::PermissionDenied).contains("usermod -aG kvm"));
    assert!(hints(std::io::ErrorKind::NotFound).contains("firmware"));
}

#[test]
fn reordering_ports_and_cloud_init_changes_nothing() {
    let spec = |settings: &str| {
        Project::new().read(&format!("[{{name: a, {settings}}}]")).unwrap().machines.remove(0).spec
    };
    assert_eq!(
        spec("ports: [{guest: 1}, {guest: 2}], cloud_init: {a: 1, b: {c: 1, d: 2}}"),
        spec("ports: [{guest: 2}, {guest: 1}], cloud_init: {b: {d: 2, c: 1}, a: 1}")
    );
    assert_eq!(spec("ports: [], cloud_init: {}"), spec("cpus: 1"));
}

#[test]
fn a_new_machine_updates_the_host_names_of_running_ones() {
    let project = Project::new();
    let instances = project.create("[{name: a}]");
    let _locks = [&instances[0].directory, &project.store().network_directory()]
        .map(|directory| pretend_to_run(directory));
    let declared = "[{name: a}, {name: b}]";
    assert_eq!(project.planned_actions(declared), [Action::Update, Action::Create]);

    // The first version of the record had none of these fields.
    let path = instances[0].directory.join("machine.json");
    let mut record = serde_json::to_value(&instances[0].record).unwrap();
    record.as_object_mut().unwrap().remove("host_names").unwrap();
    for field in ["ports", "qemu_options", "cloud_init"] {
        record["spec"].as_object_mut().unwrap().remove(field).unwrap();
    }
    std::fs::write(path, record.to_string()).unwrap();
    assert!(project.planned_actions("[{name: a}]").is_empty());
}

#[test]
fn updating_host_names_keeps_other_lines() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("hosts");
    let names = |machines: &str| Project::new().read(machines).unwrap().host_names();
    let old = host_names::lines(&names("[{name: gone}]"));
    std::fs::write(&path, format!("127.0.0.1 localhost\n{old}10.0.0.1 own")).unwrap();
    let script = host_names::update_script(path.to_str().unwrap(), &names("[{name: a}]"));
    error::output_of(std::process::Command::new("sh").args(["-c", &script])).unwrap();
    assert_eq!(
        std::fs::read_to_string(path).unwrap(),
        "127.0.0.1 localhost\n10.0.0.1 own\n192.168.56.10 a # engine machine\n"
    );
}

#[test]
fn a_fat_image_links_the_clusters_of_each_file() {
    let files = [("first", vec![1; 2049]), ("second", vec![2])];
    let image = fat::image(b"LABEL      ", &files).unwrap();
    // After the two reserved links: 2 leads to 3, and both 3 and 4 end a file.
    assert_eq!(image[515..521], [0x03, 0xf0, 0xff, 0xff, 0x0f, 0x00]);
    let data = &image[29 * 512..];
    assert_eq!([data[2048], data[2049], data[4096]], [1, 0, 2]);
    assert!(fat::image(b"LABEL      ", &[("large", vec![0; 8 << 20])]).is_none());
}

#[test]
fn the_monitor_is_reached_in_a_directory_with_a_long_path() {
    let root = tempfile::tempdir_in("/tmp").unwrap();
    let (short, long) = (root.path().join("a"), root.path().join("a".repeat(120)));
    std::fs::create_dir(&short).unwrap();
    let listener = std::os::unix::net::UnixListener::bind(short.join("qmp.sock")).unwrap();
    std::fs::rename(&short, &long).unwrap();
    std::thread::spawn(move || {
        let (stream, _) = listener.accept().unwrap();
        writeln!(&stream, r#"{{"QMP": {{}}}}"#).unwrap();
        for line in BufReader::new(&stream).lines() {
            writeln!(&stream, "{{\"event\": \"STOP\"}}\n{{\"return\": {}}}", line.unwrap())
                .unwrap();
        }
    });
    let echoed = process::execute(&long, "query-status", &serde_json::json!({})).unwrap();
    assert_eq!(echoed["execute"], "query-status");
}

#[test]
fn the_seed_is_private_and_has_the_host_key_the_names_and_the_declared_settings() {
    let directory = tempfile::tempdir().unwrap();
    let keys = ssh::Keys {
        login_public: "login".into(),
        host_private: "secret\n".into(),
        host_public: "public".into(),
    };
    let declared = "[{name: a, cloud_init: {users: [ann], apt: {proxy: '{{ x }}'}}}, {name: b}]";
    let cluster = Project::new().read(declared).unwrap();
    seed::write(directory.path(), &cluster.machines[0], &cluster.host_names(), &keys).unwrap();
    seed::write_image(directory.path()).unwrap();
    let image = directory.path().join(seed::IMAGE);
    assert_eq!(image.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let path = directory.path().join("seed/user-data");
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let text = std::fs::read_to_string(path).unwrap();
    let data: serde_json::Value =
        serde_json::from_str(text.strip_prefix("#cloud-config\n").unwrap()).unwrap();
    assert_eq!(data["ssh_keys"]["ed25519_private"], "secret\n");
    assert_eq!([&data["users"][0]["name"], &data["users"][1]], ["engine", "ann"]);
    assert_eq!(data["apt"], serde_json::json!({"preserve_sources_list": true, "proxy": "{{ x }}"}));
    assert!(data["write_files"][0]["content"].as_str().unwrap().contains("\n192.168.56.11 b "));
}

#[test]
fn checksum_files_are_matched_by_whole_file_name() {
    let (right, wrong) = ("a".repeat(64), "b".repeat(64));
    for line in
        [format!("{right}  x.img"), format!("{right} *x.img"), format!("SHA256 (x.img) = {right}")]
    {
        let list = format!("# comment\n{wrong}  x.img.gz\n{wrong}  ax.img\n{line}\n");
        assert_eq!(listed_digest(&list, "sha256", "x.img").as_ref(), Some(&right), "{line}");
        assert_eq!(listed_digest(&list, "sha512", "x.img"), None);
    }
}

#[test]
fn every_preset_has_an_image_for_both_architectures() {
    for name in presets::NAMES {
        let [amd64, arm64] =
            [Arch::Amd64, Arch::Arm64].map(|arch| presets::image(name, arch).unwrap());
        assert_ne!(amd64.location, arm64.location);
        assert!(matches!(&amd64.checksum, Checksum::File(url) if url.starts_with("https://")));
    }
}

#[test]
fn the_cache_keeps_only_verified_self_contained_images() {
    let directory = tempfile::tempdir().unwrap();
    let cache = Cache { directory: directory.path().join("cache") };
    let source = directory.path().join("image");
    let get = |content: &[u8], expected: &[u8]| {
        std::fs::write(&source, content).unwrap();
        let checksum = Checksum::Digest(digest::hex("sha256", expected).unwrap());
        let image =
            Image { location: Location::Path(source.clone()), algorithm: "sha256", checksum };
        cache.get(&image, &Progress::start())
    };
    assert!(get(b"other", b"disk").unwrap_err().summary.contains("wrong checksum"));
    let overlay = b"QFI\xfb\0\0\0\x03\0\0\0\0\0\0\x02\x10";
    assert!(get(overlay, overlay).unwrap_err().summary.contains("refers to another file"));
    assert_eq!(std::fs::read_dir(&cache.directory).unwrap().count(), 0);
    let path = get(b"disk", b"disk").unwrap();
    assert_eq!(get(b"changed later", b"disk").unwrap(), path);
    assert_eq!(std::fs::read(path).unwrap(), b"disk");
}

#[test]
fn missing_resources_are_reported() {
    assert!(resources::check_memory(u64::MAX).unwrap_err().summary.contains("memory"));
    assert!(
        resources::check_disk(Path::new("/"), u64::MAX).unwrap_err().summary.contains("disk space")
    );
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = listener.local_addr().unwrap().port();
    assert!(resources::check_port("a", taken).is_err());
    assert_ne!(resources::choose_ssh_port("a", Some(taken), &[]).unwrap(), taken);
    drop(listener);
    assert_ne!(resources::choose_ssh_port("a", Some(taken), &[taken]).unwrap(), taken);
}

#[test]
fn a_console_log_is_shortened_and_has_no_escapes() {
    let log = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(log.path(), "first\r\n[\u{1b}[0;32mOK\u{1b}[0m] second\r\n\r\npanic\r\n")
        .unwrap();
    assert_eq!(error::log_tail(log.path(), 2), "[OK] second\npanic");
}

#[test]
fn a_panic_is_fatal_if_the_guest_halts_or_keeps_panicking() {
    let panic = "[    1.2] Kernel panic - not syncing: No working init found.\r\n";
    let end = "[    1.3] ---[ end Kernel panic - not syncing: No working init found. ]---\r\n";
    let reason = Some("No working init found.".to_owned());
    assert_eq!(find_fatal_panic(&format!("{panic}Call Trace:\r\n{end}")), reason);
    assert_eq!(find_fatal_panic(&panic.repeat(3)), reason);
    assert_eq!(find_fatal_panic(&panic.repeat(2)), None);
    assert_eq!(find_fatal_panic(&format!("{panic}{}", &end[..40])), None);
}
