//! SSH connections to a private sshd on loopback, with the real binary as the agent.

use crate::support::{SshServer, launcher};
use language::diagnostic::Kind;
use protocol::value::Value;
use protocol::wire::{Mode, Permission, Request, Status};
use remote::{ContentStore, Remotes};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use transport::{Become, Connection, ConnectionKind, Ssh};

/// Builds connections to the test server.
trait ServerExt {
    fn ssh(&self, key: &str, known_hosts: &str) -> Ssh;
    fn connection(&self, ssh: Ssh) -> Connection;
    fn valid_connection(&self) -> Connection;
}

impl ServerExt for SshServer {
    fn ssh(&self, key: &str, known_hosts: &str) -> Ssh {
        let known_hosts_option = format!("UserKnownHostsFile={}", self.path(known_hosts).display());
        Ssh {
            address: "127.0.0.1".into(),
            port: Some(self.port),
            user: None,
            key_file: Some(self.path(key).display().to_string()),
            password: None,
            args: ["-F", "none", "-o", "IdentitiesOnly=yes", "-o", &known_hosts_option]
                .map(str::to_owned)
                .to_vec(),
            host_key_checking: true,
            timeout: Duration::from_secs(10),
        }
    }

    fn connection(&self, ssh: Ssh) -> Connection {
        // The port in the host name keeps the control masters of parallel tests separate.
        Connection { host: format!("web{}", self.port), kind: ConnectionKind::Ssh(ssh) }
    }

    fn valid_connection(&self) -> Connection {
        self.connection(self.ssh("user", "known"))
    }
}

fn remotes() -> Remotes {
    Remotes::with_program(Arc::new(ContentStore::default()), Path::new(launcher::ENGINE))
}

fn become_user(name: &str) -> Become {
    Become { method: "sudo".into(), user: name.into(), exe: None, flags: None, password: None }
}

fn ping(live: bool) -> Request {
    let mode = if live { Mode::Apply } else { Mode::PLAN };
    Request::for_module(5, "ping", Default::default(), mode, Permission::Any)
}

fn can_sudo_to_nobody() -> bool {
    Command::new("sudo")
        .args(["-n", "-u", "nobody", "true"])
        .output()
        .is_ok_and(|out| out.status.success())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn raw_commands_run_and_the_master_is_reused() {
    let server = SshServer::start();
    let connection = server.valid_connection();
    let remotes_one = remotes();
    let line = "echo \"it's $((20 + 1))\"; echo odd >&2; exit 3";
    let out = remotes_one.run_raw(&connection, None, line).await.unwrap();
    assert_eq!(
        (out.code, out.stdout_text().as_str(), out.stderr_text().as_str()),
        (3, "it's 21\n", "odd\n")
    );
    assert_eq!(remotes_one.run_raw(&connection, None, "nonsense-command").await.unwrap().code, 127);
    let print_session_pids = "cat /proc/$PPID/stat | cut -d' ' -f1; cut -d' ' -f4 /proc/$PPID/stat";
    let first =
        remotes_one.run_raw(&connection, None, print_session_pids).await.unwrap().stdout_text();
    remotes_one.close().await;
    let remotes_two = remotes();
    let second =
        remotes_two.run_raw(&connection, None, print_session_pids).await.unwrap().stdout_text();
    assert_eq!(first, second, "the same session process of sshd serves both runs");
    remotes_two.reset(&connection).await;
    let third =
        remotes_two.run_raw(&connection, None, print_session_pids).await.unwrap().stdout_text();
    assert_ne!(second, third, "a reset reconnects");
    if can_sudo_to_nobody() {
        let out =
            remotes_two.run_raw(&connection, Some(&become_user("nobody")), "id -un").await.unwrap();
        assert_eq!(out.stdout_text(), "nobody\n", "{}", out.stderr_text());
    }
    remotes_two.reset(&connection).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn refusals_state_the_cause() {
    let server = SshServer::start();
    let remotes = remotes();
    let closed_port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let table = [
        (server.ssh("stranger", "known"), "refused the login", "ansible_ssh_private_key_file"),
        (server.ssh("user", "none"), "the host key of", "ssh-keyscan -p"),
        (server.ssh("user", "changed"), "has changed", "ssh-keygen -R"),
        (
            Ssh { port: Some(closed_port), ..server.ssh("user", "known") },
            "refused the connection",
            "ansible_port",
        ),
        (
            Ssh { address: "no-such-host.invalid".into(), ..server.ssh("user", "known") },
            "does not resolve",
            "ansible_host",
        ),
    ];
    for (ssh, summary, hint) in table {
        let error = remotes.run_raw(&server.connection(ssh), None, "true").await.unwrap_err();
        assert_eq!(error.kind, Kind::Unreachable);
        assert!(error.summary.contains(summary), "{error:?}");
        assert!(error.hints.iter().any(|h| h.contains(hint)), "{error:?}");
        assert!(!error.notes.is_empty(), "{error:?}");
    }
    let option_as_address =
        Ssh { address: "-oProxyCommand=touch /tmp/x".into(), ..server.ssh("user", "known") };
    assert_eq!(
        remotes
            .run_raw(&server.connection(option_as_address), None, "true")
            .await
            .unwrap_err()
            .kind,
        Kind::Input
    );
    let unchecked =
        server.connection(Ssh { host_key_checking: false, ..server.ssh("user", "none") });
    assert_eq!(remotes.run_raw(&unchecked, None, "echo in").await.unwrap().stdout_text(), "in\n");
    remotes.reset(&unchecked).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_jump_host_is_passed_through() {
    let server = SshServer::start();
    let mut ssh = server.ssh("user", "known");
    // `-J` ignores `-i` and `-o`, so reach the jump host through a `ProxyCommand` with the same
    // options. The first attempt fails, as if the jump host were overloaded.
    let proxy = format!(
        "ProxyCommand=sh -c 'test -e {0}/tried || {{ touch {0}/tried; exit 1; }}; exec ssh -F none -i {0}/user -o UserKnownHostsFile={0}/known -p {1} -W %h:%p 127.0.0.1'",
        server.dir.path().display(),
        server.port
    );
    ssh.args.extend(["-o".into(), proxy]);
    let (connection, remotes) = (server.connection(ssh), remotes());
    assert_eq!(
        remotes.run_raw(&connection, None, "echo through").await.unwrap().stdout_text(),
        "through\n"
    );
    assert!(server.path("tried").exists());
    remotes.reset(&connection).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn hosts_share_the_connection_to_their_jump_host() {
    let server = SshServer::start();
    let directory = server.dir.path().display();
    let (program, output) = (server.path("ssh"), server.path("said"));
    std::fs::write(
        &program,
        format!("#!/bin/sh\necho \"$*\" >>{}\nexec ssh \"$@\"\n", output.display()),
    )
    .unwrap();
    std::fs::set_permissions(&program, std::os::unix::fs::PermissionsExt::from_mode(0o755))
        .unwrap();
    let remotes = remotes();
    let sessions = (0..6).map(async |number| {
        let mut ssh = server.ssh("user", "known");
        let proxy = format!(
            "ProxyCommand={directory}/ssh -F none -i {directory}/user -o UserKnownHostsFile={directory}/known -p {} -W %h:%p 127.0.0.1",
            server.port
        );
        ssh.args.extend(["-o".into(), proxy]);
        let connection = Connection { host: format!("behind{number}"), ..server.connection(ssh) };
        assert_eq!(remotes.run_raw(&connection, None, "echo through").await.unwrap().stdout_text(), "through\n");
        remotes.reset(&connection).await;
    });
    futures::future::join_all(sessions).await;
    let output = std::fs::read_to_string(output).unwrap();
    let (logins, forwards): (Vec<&str>, Vec<&str>) =
        output.lines().partition(|line| line.contains("-M -N -f"));
    assert_eq!((logins.len(), forwards.len()), (1, 6), "{output}");
    assert!(
        forwards.iter().all(|line| line.contains("-S ") && line.contains("-W 127.0.0.1:")),
        "{output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn agents_are_sent_once_and_respond() {
    let server = SshServer::start();
    // Other tests leave the usual agent in the machine's /var/cache/engine, and then none is sent.
    let program = server.path("unique-engine");
    std::fs::copy(launcher::ENGINE, &program).unwrap();
    let mut file = std::fs::File::options().append(true).open(&program).unwrap();
    std::io::Write::write_all(&mut file, program.as_os_str().as_encoded_bytes()).unwrap();
    drop(file);
    let new_run = || Remotes::with_program(Arc::new(ContentStore::default()), &program);
    let (connection, remotes) = (server.valid_connection(), new_run());
    let pings = (0..20).map(|_| remotes.run_request(&connection, None, ping(true)));
    for response in futures::future::join_all(pings).await {
        let response = response.unwrap();
        assert_eq!(response.id, 5);
        assert!(matches!(response.status, Status::Done), "{response:?}");
    }
    remotes.close().await;
    let agents = || {
        let files =
            std::fs::read_dir(server.path("cache/engine")).unwrap().map(|e| e.unwrap().path());
        files.filter(|path| path.to_string_lossy().contains("/agent-")).collect::<Vec<_>>()
    };
    let sent = agents();
    assert_eq!(sent.len(), 1, "{sent:?}");
    let second_run = new_run();
    second_run.run_request(&connection, None, ping(false)).await.unwrap();
    second_run.reset(&connection).await;
    second_run.run_request(&connection, None, ping(true)).await.unwrap();
    assert_eq!(agents(), sent);
    second_run.reset(&connection).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd and passwordless sudo"]
async fn users_have_agents_of_their_own_and_share_the_plan() {
    let server = SshServer::start();
    assert!(can_sudo_to_nobody(), "this user may not become `nobody` with sudo");
    let (connection, remotes) = (server.valid_connection(), remotes());
    let group = || Request {
        module: "group".into(),
        args: [(Value::str("name"), Value::str("enginetest"))].into_iter().collect(),
        ..ping(false)
    };
    let count_changes = |response: protocol::wire::Response| response.changes.len();
    assert_eq!(count_changes(remotes.run_request(&connection, None, group()).await.unwrap()), 1);
    let seen =
        remotes.run_request(&connection, Some(&become_user("nobody")), group()).await.unwrap();
    assert_eq!(count_changes(seen), 0, "root's planned changes are visible in nobody's plan");
    assert_eq!(
        count_changes(remotes.run_request(&connection, None, group()).await.unwrap()),
        0,
        "the host is reachable again"
    );
    let error = remotes
        .run_request(&connection, Some(&become_user("no-such-user")), ping(true))
        .await
        .unwrap_err();
    assert!(error.summary.contains("`no-such-user` does not exist"), "{error:?}");
    remotes.reset(&connection).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn killed_connection_is_reported_and_reopened() {
    let server = SshServer::start();
    let (connection, remotes) = (server.valid_connection(), remotes());
    remotes.run_request(&connection, None, ping(true)).await.unwrap();
    let sleep = Request {
        module: "command".into(),
        args: [(Value::str("cmd"), Value::str("sleep 30"))].into_iter().collect(),
        ..ping(true)
    };
    let kill = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        // The parent is the sshd session process that holds the connection.
        remotes.run_raw(&connection, None, "kill $PPID").await
    };
    let (broken, _) = tokio::join!(remotes.run_request(&connection, None, sleep), kill);
    let error = broken.unwrap_err();
    assert_eq!(error.kind, Kind::Unreachable);
    assert!(error.summary.ends_with("lost"), "{error:?}");
    remotes.run_request(&connection, None, ping(true)).await.unwrap();
    remotes.reset(&connection).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn localhost_needs_no_ssh() {
    let (connection, remotes) =
        (Connection { host: "localhost".into(), kind: ConnectionKind::Local }, remotes());
    let response = remotes.run_request(&connection, None, ping(true)).await.unwrap();
    assert!(matches!(response.status, Status::Done), "{response:?}");
    assert_eq!(remotes.run_raw(&connection, None, "echo here; exit 2").await.unwrap().code, 2);
    remotes.close().await;
}
