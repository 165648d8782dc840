//! The bundled inventories of virtual machines, and the Loom cluster on emulated ones.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::fd::AsFd;
use std::path::Path;
use tests::Program;
use tests::checkout::Checkout;
use tests::hosts::cloud_image;
use tests::program::binary_path;
use tests::sandbox::Sandbox;

const INVENTORY: &str = "inventory/vms.yaml";

/// Serves the image and its checksum file on the sandbox's loopback, and returns the server's URL.
fn serve(image: &Path, sandbox: &Sandbox) -> String {
    let mut hasher = digest_io::IoWrapper(Sha256::new());
    std::io::copy(&mut File::open(image).unwrap(), &mut hasher).unwrap();
    let checksums = format!("{}  cloud.qcow2\n", HEXLOWER.encode(&hasher.0.finalize()));
    let namespace = File::open(sandbox.network_namespace()).unwrap();
    // A socket stays in the namespace of the thread that created it.
    let bind = move || {
        rustix::thread::move_into_link_name_space(namespace.as_fd(), None).unwrap();
        TcpListener::bind("127.0.0.1:0").unwrap()
    };
    let listener = std::thread::spawn(bind).join().unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let image = image.to_owned();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let ok = |length: u64| {
                format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n")
            };
            if head[0].contains("/SHA256SUMS") {
                write!(stream, "{}{checksums}", ok(checksums.len() as u64)).unwrap();
            } else {
                write!(stream, "{}", ok(image.metadata().unwrap().len())).unwrap();
                std::io::copy(&mut File::open(&image).unwrap(), &mut stream).unwrap();
            }
        }
    });
    url
}

#[test]
fn each_playbook_has_machines_that_pass_the_checks_before_the_boot() {
    let checkout = Checkout::new();
    let build = format!("target/{}-unknown-linux-gnu/release", std::env::consts::ARCH);
    std::fs::remove_file(checkout.path(&build).join("loom")).unwrap();
    let built = |names: &[&str]| names.iter().map(|name| format!("{build}/{name}")).collect();
    let playbooks: [(&str, &str, Vec<String>); 5] = [
        ("loom", "vms", built(&["loom"])),
        ("quorum", "quorum-vms", built(&["geth", "bootnode"])),
        ("jubatus", "jubatus-vms", built(&["jubavisor", "jubaclassifier", "jubaclassifier_proxy"])),
        ("ethereum", "ethereum-vms", vec!["ethereumjs.tar.gz".to_owned()]),
        ("swarm", "swarm-vms", Vec::new()),
    ];
    for (name, inventory, files) in playbooks {
        let engine = |command: &str, code: i32| {
            let line =
                format!("{command} -i inventory/{inventory}.yaml playbooks/{name}/site.yaml");
            // Without QEMU in `PATH`, an apply ends at the checks of the controller.
            let run = Program::engine(line.split(' '), &checkout.home(), &checkout.root())
                .with_env("PATH", checkout.home())
                .with_env("XDG_STATE_HOME", checkout.home())
                .run()
                .expect_exit(code);
            run.out + &run.err
        };
        let plan = engine("plan", 0);
        assert!(plan.contains("ports: ") && plan.contains(" to create."), "{plan}");
        if !files.is_empty() {
            let error = engine("apply", 1);
            assert!(error.contains("does not exist"), "{name}: {error}");
        }
        for file in files {
            std::fs::copy(binary_path("loom"), checkout.path(file)).unwrap();
        }
        let output = engine("apply", 1);
        assert!(output.contains(" to create."), "{name}: {output}");
    }
    assert!(!checkout.path("inventory/.swarm-vms.secret").exists());
}

#[test]
#[ignore = "needs root and QEMU"]
fn virtual_machines_run_loom_and_leave_nothing_behind() {
    let image = cloud_image().unwrap();
    // The sandbox keeps the guests off the network, and kills QEMU if the test fails.
    let (checkout, sandbox) = (Checkout::new(), Sandbox::new());
    let url = serve(&image, &sandbox);
    let shipped = std::fs::read_to_string(checkout.path(INVENTORY)).unwrap();
    assert!(shipped.contains("count: 4") && shipped.contains("image: debian-13"));
    let image = format!("image: {{url: '{url}/cloud.qcow2', checksum: 'sha256:{url}/SHA256SUMS'}}");
    let extras = "cloud_init: {runcmd: ['echo done >/srv/first-boot']}\n    \
        qemu_options: [-smbios, 'type=1,serial=from the inventory']";
    let declared = shipped
        .replace("count: 4", "count: 2")
        .replace("image: debian-13", &format!("{image}\n    {extras}"));
    std::fs::write(checkout.path(INVENTORY), &declared).unwrap();
    // This makes the socket paths too long to use directly, and needs quoting.
    let state = checkout.home().join(format!("state, with {} name", "a long ".repeat(8)));
    let program = |command: &str, remote: &[&str]| {
        let arguments = command.split(' ').chain(["-i", INVENTORY]).chain(remote.iter().copied());
        Program::engine(arguments, &checkout.home(), &checkout.root())
            .with_env("XDG_STATE_HOME", &state)
            .with_env("ENGINE_ACCELERATOR", "tcg")
    };
    let engine = |command: &str| sandbox.unprivileged(program(command, &[])).run();
    let ssh = |name: &str, line: &str| {
        sandbox.unprivileged(program("machines ssh", &[name, "--", line])).run().expect_exit(0).out
    };
    let expect_nothing_left = || {
        assert_eq!(std::fs::read_dir(state.join("engine/machines")).unwrap().count(), 0);
        assert_eq!(sandbox.sh("ss -Hlx | grep qmp.sock || true"), "");
    };

    // SIGTERM arrives once the second machine has begun to boot.
    let interrupt = r#"(
            until [ -e "$(echo "$XDG_STATE_HOME"/engine/machines/*/loom-1/console.log)" ]; do
                kill -0 $$ || exit; sleep 1
            done
            kill -TERM $$
        ) & exec "$@""#;
    let interrupted = program("machines up", &[]).wrapped_in(["sh", "-c", interrupt, "sh"]);
    sandbox.unprivileged(interrupted).run().expect_exit(130);
    expect_nothing_left();

    let first = engine("apply").expect_exit(0);
    assert!(first.out.contains("Machines: 2 to create."), "{}", first.out);
    assert!(!first.printed().contains("Downloading"), "{}", first.printed());
    assert_eq!(ssh("loom-1", "hostname; systemctl is-active loom"), "loom-1\nactive\n");
    let expect_rpc_on_controller = || {
        for port in [16657, 16658] {
            let answer = sandbox.sh(&format!("curl -sS -m 120 http://127.0.0.1:{port}/net_info"));
            let answer: serde_json::Value = serde_json::from_str(&answer).unwrap();
            assert_eq!(answer["result"]["n_peers"], "1");
        }
    };
    expect_rpc_on_controller();
    assert_eq!(sandbox.sh("ss -Hltn | grep -v ' 127.0.0.1:' || true"), "");
    let list = engine("machines list").expect_exit(0).out;
    assert!(list.contains("loom-1  46657 at 127.0.0.1:16658"), "{list}");
    assert_eq!(
        ssh("loom-0", "cat /srv/first-boot; sudo cat /sys/class/dmi/id/product_serial"),
        "done\nfrom the inventory\n"
    );
    let addresses = "getent hosts loom-0 loom-1 | cut -d ' ' -f 1";
    assert_eq!(ssh("loom-0", addresses), "192.168.56.10\n192.168.56.11\n");
    let process = || ssh("loom-0", "systemctl show loom --property=InvocationID");
    let before = process();
    engine("plan --detailed-exitcode").expect_exit(0);
    let second = engine("apply").expect_exit(0);
    assert!(!second.out.contains("Machines:"), "{}", second.out);
    assert_eq!(process(), before);

    engine("machines stop").expect_exit(0);
    assert_eq!(engine("machines list").expect_exit(0).out.matches("stopped").count(), 2);
    assert!(engine("plan --detailed-exitcode").expect_exit(2).out.contains("2 to start"));
    engine("machines up").expect_exit(0);
    assert_ne!(process(), before);
    engine("apply playbooks/loom/check.yaml").expect_exit(0);
    engine("plan --detailed-exitcode").expect_exit(0);
    expect_rpc_on_controller();

    // A running machine receives the name of a newly declared one.
    std::fs::write(checkout.path(INVENTORY), declared + "  - name: later\n").unwrap();
    let update = engine("machines up --limit loom-0").expect_exit(0).out;
    assert!(update.contains("/etc/hosts: +later (192.168.56.12)"), "{update}");
    assert!(ssh("loom-0", "getent hosts later").starts_with("192.168.56.12 "));
    assert_eq!(ssh("loom-0", addresses), "192.168.56.10\n192.168.56.11\n");

    engine("machines destroy").expect_exit(1);
    assert_eq!(engine("machines list").expect_exit(0).out.matches("running").count(), 2);
    engine("machines destroy --yes").expect_exit(0);
    expect_nothing_left();
}
