//! Creates, replaces and removes real QEMU machines whose guest is only a boot sector. The guest has
//! no SSH server, so tests that need a login use a mock `ssh`, and run their tasks locally.

use data_encoding::HEXLOWER;
use serde_json::json;
use sha2::{Digest, Sha256};
use std::io::{BufRead, BufReader, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tests::Program;
use tests::checkout::Checkout;
use tests::sandbox::Sandbox;

const GREETING: &str = "There is no operating system.\n";

/// The first and the last line of a report by Linux 6.1.
const PANIC: &str = "Kernel panic - not syncing: No working init found.\r\n\
    ---[ end Kernel panic - not syncing: No working init found. ]---\r\n";

/// Returns a disk that prints `text` on the first serial port and halts.
fn boot_disk(text: &str) -> Vec<u8> {
    boot_disk_starting_with(&[], text)
}

/// Like `boot_disk`, for a guest that first runs this machine code.
fn boot_disk_starting_with(code: &[u8], text: &str) -> Vec<u8> {
    // mov dx, 0x3f8
    let mut disk = [code, &[0xba, 0xf8, 0x03]].concat();
    // mov al, BYTE; out dx, al
    disk.extend(text.bytes().flat_map(|byte| [0xb0, byte, 0xee]));
    // cli; hlt
    disk.extend([0xfa, 0xf4]);
    disk.resize(510, 0);
    disk.extend([0x55, 0xaa]);
    disk.resize(1 << 20, 0);
    disk
}

struct Project {
    sandbox: Sandbox,
    checkout: Checkout,
}

impl Project {
    /// Declares the machines `vm-0` and `vm-1`.
    fn new(boot_timeout: u32) -> Project {
        let project = Project { sandbox: Sandbox::new(), checkout: Checkout::new() };
        let digest = HEXLOWER.encode(&Sha256::digest(boot_disk(GREETING)));
        let inventory = format!(
            "plugin: machines\nmachines:\n  - {{name: vm, count: 2, arch: x86_64, memory: 128M, boot_timeout: {boot_timeout},\n     \
             image: {{path: disk.img, checksum: 'sha256:{digest}'}}, vars: {{ansible_connection: local}}}}\n"
        );
        project.write("disk.img", boot_disk(GREETING));
        project.write("vms.yaml", inventory);
        project
    }

    /// Writes an executable file. Programs in the project's directory are found first.
    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.checkout.path(name);
        std::fs::write(&path, content).unwrap();
        std::fs::set_permissions(path, PermissionsExt::from_mode(0o755)).unwrap();
    }

    fn accept_logins(&self) {
        self.write("ssh", "#!/bin/sh\n");
    }

    fn engine(&self, command: &str) -> Program {
        let (home, root) = (self.checkout.home(), self.checkout.root());
        let program = Program::engine(command.split(' ').chain(["-i", "vms.yaml"]), &home, &root)
            .with_env("XDG_STATE_HOME", home.join("state"))
            .with_env("PATH", format!("{}:{}", root.display(), std::env::var("PATH").unwrap()));
        self.sandbox.unprivileged(program)
    }

    /// Returns a command for which `/dev/kvm` is the null device, whether or not this computer has KVM.
    fn engine_with_mock_kvm(&self, command: &str) -> Program {
        let script = r#"mount -t tmpfs none /dev && mknod -m 666 /dev/null c 1 3 &&
            mknod -m 666 /dev/urandom c 1 9 && ln -s null /dev/kvm && exec "$@""#;
        self.engine(command).wrapped_in(["unshare", "-m", "sh", "-c", script, "sh"])
    }

    /// Runs a command with emulation, and returns its output.
    #[track_caller]
    fn run(&self, code: i32, command: &str) -> String {
        let run =
            self.engine(command).with_env("ENGINE_ACCELERATOR", "tcg").run().expect_exit(code);
        run.out + &run.err
    }

    fn stores(&self) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(self.checkout.home().join("state/engine/machines"));
        entries.unwrap().map(|entry| entry.unwrap().path()).collect()
    }

    fn host_key(&self, machine: &str) -> String {
        std::fs::read_to_string(self.stores()[0].join(machine).join("host_key.pub")).unwrap()
    }

    /// Counts the QEMU processes of machines and of the network's hub.
    fn qemu_count(&self) -> usize {
        self.sandbox.sh("ss -Hlx").matches("qmp.sock").count()
    }
}

#[test]
#[ignore = "needs root and QEMU"]
fn a_boot_timeout_shows_the_console_and_stops_the_machine() {
    let project = Project::new(15);
    let error = project.run(4, "machines up --limit vm-0");
    assert!(error.contains("did not accept a login within 15 seconds"), "{error}");
    assert!(error.contains(GREETING), "{error}");
    assert_eq!(project.qemu_count(), 0);
    // The machine is kept, so that its logs can be read.
    assert!(project.run(0, "machines list").contains("stopped"));
}

#[test]
#[ignore = "needs root and QEMU"]
fn a_kernel_panic_fails_the_command_without_waiting_for_other_machines() {
    let project = Project::new(120);
    let disk = boot_disk(PANIC);
    let digest = HEXLOWER.encode(&Sha256::digest(&disk));
    project.write("panic.img", disk);
    let inventory = std::fs::read_to_string(project.checkout.path("vms.yaml")).unwrap();
    project.write(
        "vms.yaml",
        format!(
            "{inventory}  - {{name: broken, arch: x86_64, memory: 128M, boot_timeout: 120,\n     \
             image: {{path: panic.img, checksum: 'sha256:{digest}'}}}}\n"
        ),
    );
    // A login to a halted guest does not end by itself.
    project.write("ssh", "#!/bin/sh\nexec sleep 600\n");
    let started_at = Instant::now();
    let error = project.run(4, "machines up --limit vm-0,broken");
    assert!(started_at.elapsed() < Duration::from_secs(100), "{error}");
    assert!(error.contains("machine `broken` had a kernel panic"), "{error}");
    assert!(error.contains("---[ end Kernel panic"), "{error}");
    assert!(error.contains("broken: stopped") && error.contains("vm-0: removed"), "{error}");
    assert_eq!(project.qemu_count(), 0);
}

#[test]
#[ignore = "needs root and QEMU"]
fn a_kernel_panic_after_the_boot_fails_the_command() {
    // xor ah, ah; int 0x16
    const WAIT_FOR_KEY: [u8; 4] = [0x30, 0xe4, 0xcd, 0x16];
    let without_halt = PANIC.split_inclusive('\n').next().unwrap();
    let site = "- {hosts: all, gather_facts: false, tasks: [wait_for_connection: {}, ping: {}]}";
    for (command, report) in
        [("apply --yes", PANIC), ("drift", PANIC), ("apply --yes", without_halt)]
    {
        let (project, disk) = (Project::new(60), boot_disk_starting_with(&WAIT_FOR_KEY, report));
        let digest = HEXLOWER.encode(&Sha256::digest(&disk));
        project.write("disk.img", disk);
        project.write(
            "vms.yaml",
            format!(
                "plugin: machines\nmachines:\n  - {{name: vm, arch: x86_64, memory: 128M,\n     \
                 image: {{path: disk.img, checksum: 'sha256:{digest}'}}}}\n"
            ),
        );
        project.write("site.yaml", site);
        project.accept_logins();
        project.run(0, "machines up");
        // Like a session with a halted guest, this one ends only with the port that QEMU forwards.
        let started = project.checkout.home().join("started");
        let wait =
            "for _ in $(seq 450); do ss -Hlt | grep -q . || break; sleep 0.2; done; exit 255";
        let query = "[ $1 != -G ] || exit 0";
        project.write("ssh", format!("#!/bin/sh\n{query}\ntouch {}\n{wait}\n", started.display()));
        let machine = project.stores()[0].join("vm");
        let started_at = Instant::now();
        let error = std::thread::scope(|scope| {
            let running = scope.spawn(|| project.run(4, command));
            tests::poll_until(|| (started.exists() || running.is_finished()).then_some(()));
            // The firmware discards the keys that are pressed before the guest starts.
            tests::poll_until(|| {
                let console = std::fs::read_to_string(machine.join("console.log")).unwrap();
                console.contains("panic").then_some(()).or_else(|| {
                    monitor(&machine, "sendkey ret");
                    None
                })
            });
            running.join().unwrap()
        });
        assert!(started_at.elapsed() < Duration::from_secs(60), "{error}");
        assert_eq!(error.matches("error: machine `vm` had a kernel panic").count(), 1, "{error}");
        assert!(error.contains(report.lines().last().unwrap()), "{error}");
        assert_eq!(project.qemu_count(), 0);
        project.accept_logins();
        assert!(project.run(0, "machines up").contains("1 to start"));
    }
}

#[test]
#[ignore = "needs root and QEMU"]
fn a_forced_stop_cuts_the_power_and_keeps_the_machine() {
    let project = Project::new(60);
    project.accept_logins();
    project.run(0, "machines up");
    let key = project.host_key("vm-0");
    // These guests ignore the power button.
    assert_eq!(project.run(0, "machines stop --force --limit vm-0"), "vm-0: power cut\n");
    assert_eq!(project.qemu_count(), 2);
    assert!(project.run(0, "machines up").contains("1 to start"));
    assert_eq!(project.host_key("vm-0"), key);
}

#[test]
#[ignore = "needs root and QEMU"]
fn reset_replaces_only_the_selected_machine() {
    let project = Project::new(60);
    project.accept_logins();
    project.run(0, "machines up");
    let keys = ["vm-0", "vm-1"].map(|machine| project.host_key(machine));
    assert!(project.run(1, "machines reset").contains("needs confirmation"));
    project.run(0, "machines reset --yes --limit vm-1");
    assert_eq!(project.host_key("vm-0"), keys[0]);
    assert_ne!(project.host_key("vm-1"), keys[1]);
    assert!(project.run(0, "machines up").contains("no changes"));
    assert_eq!(project.qemu_count(), 3);

    project.run(1, "destroy");
    project.run(0, "destroy --yes --limit vm-0");
    assert_eq!(project.qemu_count(), 2);
    project.run(0, "destroy --yes");
    assert_eq!((project.qemu_count(), project.stores().len()), (0, 0));
}

#[test]
#[ignore = "needs root and QEMU"]
fn a_test_removes_only_the_machines_that_it_created() {
    let project = Project::new(60);
    project.accept_logins();
    project.run(0, "machines up --limit vm-0");
    let key = project.host_key("vm-0");
    for (code, task) in [(0, "ping:"), (3, "fail:")] {
        project.write(
            "site.yaml",
            format!("- {{hosts: all, gather_facts: false, tasks: [{task} {{}}]}}"),
        );
        let output = project.run(code, "test --yes");
        assert!(output.contains("vm-1: ready") && output.contains("vm-1: removed"), "{output}");
        assert_eq!(project.host_key("vm-0"), key);
        assert_eq!(project.qemu_count(), 2);
    }
}

#[test]
#[ignore = "needs root and QEMU"]
fn a_hypervisor_that_does_not_work_falls_back_to_emulation() {
    let project = Project::new(60);
    project.accept_logins();
    // The device can be opened, but QEMU cannot use it.
    let up = || project.engine_with_mock_kvm("machines up");
    let forced = up().with_env("ENGINE_ACCELERATOR", "kvm").run().expect_exit(1);
    assert!(forced.err.contains("QEMU failed to start"), "{}", forced.err);
    let warned = up().run().expect_exit(0);
    assert_eq!(warned.err.matches("machines are emulated").count(), 1, "{}", warned.err);
    assert_eq!(project.qemu_count(), 3);
}

#[test]
#[ignore = "needs root and QEMU"]
fn kvm_is_used_only_if_its_guests_make_progress() {
    for (option, hangs) in [("-S", true), ("", false)] {
        let project = Project::new(60);
        project.accept_logins();
        // This QEMU imitates KVM by emulation. With `-S`, it never starts the guest's processor.
        let mock = format!(
            r#"#!/bin/sh
            echo "$*" >arguments
            for argument; do
                shift
                case $argument in
                    kvm) set -- "$@" tcg {option} ;;
                    host) set -- "$@" qemu64 ;;
                    *) set -- "$@" "$argument" ;;
                esac
            done
            PATH=${{PATH#*:}} exec qemu-system-x86_64 "$@""#
        );
        project.write("qemu-system-x86_64", mock);
        let up = project.engine_with_mock_kvm("machines up --limit vm-0").run().expect_exit(0);
        assert_eq!(up.err.contains("a test guest did not finish"), hangs, "{}", up.err);
        let arguments = std::fs::read_to_string(project.stores()[0].join("vm-0/arguments"));
        assert_eq!(arguments.unwrap().contains("-accel tcg"), hangs);
    }
}

#[test]
#[ignore = "needs root and QEMU"]
fn the_debug_log_names_the_accelerator() {
    let project = Project::new(60);
    project.accept_logins();
    let up = project.engine("machines up").with_env("ENGINE_ACCELERATOR", "tcg");
    let log = up.with_env("ENGINE_LOG", "machines=debug").run().expect_exit(0).err;
    assert!(log.contains("found QEMU") && log.contains("accelerator="), "{log}");
}

#[test]
#[ignore = "needs root and QEMU"]
fn a_failed_cloud_config_fails_the_boot() {
    let project = Project::new(60);
    let inventory = std::fs::read_to_string(project.checkout.path("vms.yaml")).unwrap();
    project.write("vms.yaml", inventory + "defaults: {cloud_init: {packages: [absent]}}\n");
    project
        .write("ssh", "#!/bin/sh\ncase $* in *cloud-init*) echo 'status: error'; exit 1; esac\n");
    let error = project.run(4, "machines up --limit vm-0");
    assert!(error.contains("could not apply its `cloud_init`"), "{error}");
    assert!(error.contains("status: error"), "{error}");
    assert_eq!(project.qemu_count(), 0);
}

#[test]
#[ignore = "needs root and QEMU"]
fn running_machines_are_reconnected_to_a_new_hub() {
    let project = Project::new(60);
    project.accept_logins();
    project.run(0, "machines up");
    let store = project.stores().remove(0);
    monitor(&store.join(".network"), "quit");
    let reconnects = || project.run(0, "machines up").contains("2 to reconnect").then_some(());
    assert!(tests::poll_until(reconnects).is_some());
    assert!(project.run(0, "machines up").contains("no changes"));
    let network = monitor(&store.join("vm-0"), "info network");
    assert_eq!(network.matches("type=socket").count(), 1, "{network}");
    let network = monitor(&store.join(".network"), "info network");
    assert_eq!(network.matches("type=socket").count(), 2, "{network}");
}

/// Runs a command in the monitor of the QEMU in `directory`, and returns its response.
fn monitor(directory: &Path, command: &str) -> String {
    // The socket's own path may be too long.
    let directory = std::fs::File::open(directory).unwrap();
    let path = format!("/proc/self/fd/{}/qmp.sock", directory.as_raw_fd());
    let stream = UnixStream::connect(path).unwrap();
    let request =
        json!({"execute": "human-monitor-command", "arguments": {"command-line": command}});
    writeln!(&stream, "{}\n{request}", json!({"execute": "qmp_capabilities"})).unwrap();
    let lines = BufReader::new(&stream).lines().map_while(Result::ok);
    // QEMU may exit without a response to `quit`.
    lines.filter(|line| line.contains("\"return\"")).nth(1).unwrap_or_default()
}
