//! The Loom cluster on emulated QEMU machines that `inventory/vms.yaml` declares.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::fd::AsFd;
use std::path::Path;
use tests::Program;
use tests::checkout::Checkout;
use tests::hosts::cloud_image;
use tests::sandbox::Sandbox;

const INVENTORY: &str = "inventory/vms.yaml";

/// Serves the image and its checksum file on the sandbox's loopback, and returns the server's URL.
fn serve(image: &Path, sandbox: &Sandbox) -> String {
    let mut hasher = Sha256::new();
    std::io::copy(&mut File::open(image).unwrap(), &mut hasher).unwrap();
    let checksums = format!("{:x}  cloud.qcow2\n", hasher.finalize());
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
#[ignore = "needs root and QEMU"]
fn virtual_machines_run_loom_and_leave_nothing_behind() {
    let image = cloud_image().unwrap();
    // The sandbox keeps the guests off the network, and kills QEMU if the test fails.
    let (checkout, sandbox) = (Checkout::new(), Sandbox::new());
    let url = serve(&image, &sandbox);
    let shipped = std::fs::read_to_string(checkout.path(INVENTORY)).unwrap();
    assert!(shipped.contains("count: 4") && shipped.contains("image: debian-13"));
    let image = format!("image: {{url: '{url}/cloud.qcow2', checksum: 'sha256:{url}/SHA256SUMS'}}");
    let declared = shipped.replace("count: 4", "count: 2").replace("image: debian-13", &image);
    std::fs::write(checkout.path(INVENTORY), declared).unwrap();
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
        assert_eq!(sandbox.sh("ss -Hlx | grep -e qmp.sock -e net.sock || true"), "");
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
    assert!(!first.err.contains("Downloading"), "{}", first.err);
    assert_eq!(ssh("loom-1", "hostname; systemctl is-active loom"), "loom-1\nactive\n");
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

    engine("machines destroy").expect_exit(1);
    assert_eq!(engine("machines list").expect_exit(0).out.matches("running").count(), 2);
    engine("machines destroy --yes").expect_exit(0);
    expect_nothing_left();
}
