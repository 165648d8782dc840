//! A project's name on hosts is independent of its clone location, and projects never take over
//! each other's files.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use protocol::wire;
use protocol::wire::ToAgent;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, UNIX_EPOCH};

const SITE: &str = r#"- hosts: all
  gather_facts: false
  tasks:
    - name: Settings
      copy: {dest: "{{ folder }}/settings", content: "x\n"}
    - name: Page
      copy: {dest: "{{ folder }}/page", content: "x\n"}
"#;

struct Site(tempfile::TempDir);

impl Site {
    fn new() -> Site {
        let site = Site(tempfile::tempdir().unwrap());
        std::fs::create_dir(site.path("made")).unwrap();
        std::fs::write(
            site.path("hosts"),
            format!("web ansible_connection=local folder={}\n", site.path("made").display()),
        )
        .unwrap();
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Creates a fake Git clone. An empty `remote_url` means that it has no remote.
    fn create_clone(&self, directory: &str, remote_url: &str, playbook: &str) {
        std::fs::create_dir_all(self.path(directory).join(".git")).unwrap();
        let remote = if remote_url.is_empty() {
            String::new()
        } else {
            format!("[remote \"origin\"]\n\turl = {remote_url}\n")
        };
        std::fs::write(self.path(directory).join(".git/config"), remote).unwrap();
        std::fs::write(self.path(directory).join("site.yaml"), playbook).unwrap();
    }

    fn engine(&self, code: i32, args: &[&str]) -> String {
        let home: &Path = self.0.path();
        let mut command = launcher::isolated(home, home, home.join("state"));
        command.args(args).args(["-i", "hosts"]).env("USER", "me");
        launcher::run(&mut command, code)
    }

    fn created_files(&self) -> Vec<String> {
        let entries = std::fs::read_dir(self.path("made"))
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut names: Vec<String> = entries.collect();
        names.sort();
        names
    }
}

/// Version 0.1.0 wrote `tests/released/0.1.0-fde092d/ledger.json` after creating three files from a clone in the
/// directory `shop`.
#[test]
fn released_ledgers_are_migrated() {
    let site = Site::new();
    let ledger = std::fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/0.1.0-fde092d/ledger.json"),
    )
    .unwrap();
    let ledger = ledger.replace("[site]", &site.0.path().display().to_string());
    let parsed: serde_json::Value = serde_json::from_str(&ledger).unwrap();
    for resource in parsed["tasks"].as_array().unwrap().iter().map(|task| &task["resources"][0]) {
        let name = resource["name"].as_str().unwrap();
        std::fs::write(name, "x\n").unwrap();
        let (seconds, nanos) =
            resource["mark"].as_str().unwrap().split_once(' ').unwrap().1.split_once('.').unwrap();
        let time = UNIX_EPOCH + Duration::new(seconds.parse().unwrap(), nanos.parse().unwrap());
        std::fs::File::options().append(true).open(name).unwrap().set_modified(time).unwrap();
    }
    std::fs::create_dir_all(site.path("state/engine")).unwrap();
    std::fs::write(site.path("state/engine/ledger.json"), ledger).unwrap();

    // A project with the same directory name but different resources takes over nothing.
    site.create_clone(
        "other/shop",
        "https://example.org/others/shop",
        &SITE.replace("/settings", "/theirs").replace("/page", "/theirs-too"),
    );
    assert!(site.engine(0, &["plan", "--prune", "other/shop/site.yaml"]).contains("2 to create."));

    site.create_clone("job-7", "git@example.org:team/shop.git", SITE);
    let output = site.engine(0, &["plan", "job-7/site.yaml"]);
    assert!(
        output.contains("1 resource is no longer declared but is kept: file ")
            && output.contains("/made/rights"),
        "{output}"
    );
    let output = site.engine(0, &["plan", "--prune", "job-7/site.yaml"]);
    assert!(output.contains("/made/rights") && output.contains("1 to remove."), "{output}");
    site.engine(0, &["apply", "--yes", "--prune", "job-7/site.yaml"]);
    assert_eq!(site.created_files(), ["page", "settings"]);
    let ledger = std::fs::read_to_string(site.path("state/engine/ledger.json")).unwrap();
    let ledger: serde_json::Value = serde_json::from_str(&ledger).unwrap();
    let projects: Vec<&str> = ledger["deployments"]
        .as_array()
        .unwrap()
        .iter()
        .map(|deployment| deployment["project"].as_str().unwrap())
        .collect();
    assert_eq!(projects, ["example.org/team/shop/site.yaml"]);
}

#[test]
fn repositories_with_the_same_directory_name_are_separate() {
    for remote_urls in
        [["https://example.org/team/shop", "https://example.org/team/mail"], ["", ""]]
    {
        let site = Site::new();
        let mail = SITE.replace("/settings", "/mail").replace("/page", "/more-mail");
        site.create_clone("shop/src", remote_urls[0], SITE);
        site.create_clone("mail/src", remote_urls[1], &mail);
        for clone in ["shop/src/site.yaml", "mail/src/site.yaml", "shop/src/site.yaml"] {
            site.engine(0, &["apply", "--yes", "--prune", "--prune-max", "9", clone]);
        }
        assert_eq!(
            site.created_files(),
            ["mail", "more-mail", "page", "settings"],
            "{remote_urls:?}"
        );
    }
}

#[test]
fn hosts_record_project_renames() {
    let site = Site::new();
    site.create_clone("job-1", "", SITE);
    site.engine(0, &["apply", "--yes", "job-1/site.yaml"]);
    let page = SITE.find("    - name: Page").unwrap();
    site.create_clone("job-2", "", &SITE[..page]);
    let output = site.engine(0, &["plan", "job-2/site.yaml"]);
    assert!(
        output.contains("engine project rename 'job-1/site.yaml' 'job-2/site.yaml'"),
        "{output}"
    );
    assert!(
        site.engine(0, &["project", "rename", "job-1/site.yaml", "job-2/site.yaml"])
            .contains("web: 2 tasks")
    );
    assert!(site.engine(0, &["plan", "job-2/site.yaml"]).contains("/made/page"));
    assert!(site.engine(0, &["project", "forget", "job-2/site.yaml"]).contains("forgotten"));
    let output = site.engine(1, &["project", "forget", "job-2/site.yaml"]);
    assert!(output.contains("no host has a record of the project job-2/site.yaml"), "{output}");
    assert_eq!(site.created_files(), ["page", "settings"]);
}

#[test]
fn applies_report_other_project_names_and_leftovers() {
    let site = Site::new();
    let shorter = &SITE[..SITE.find("    - name: Page").unwrap()];
    site.create_clone("job-1", "", SITE);
    site.engine(0, &["apply", "--yes", "job-1/site.yaml"]);

    let hosts = std::fs::read_to_string(site.path("hosts")).unwrap();
    std::fs::write(site.path("hosts"), hosts.replacen("web", "shop", 1)).unwrap();
    let output = site.engine(0, &["apply", "--yes", "job-1/site.yaml"]);
    assert!(
        output.contains("shop was known as web until") && output.contains("are taken over"),
        "{output}"
    );

    site.create_clone("job-1", "", shorter);
    let output = site.engine(0, &["apply", "--yes", "job-1/site.yaml"]);
    assert!(
        output.contains("1 resource is no longer declared but is kept: file ")
            && !output.contains("was known as"),
        "{output}"
    );

    site.create_clone("job-2", "", shorter);
    let output = site.engine(0, &["apply", "--yes", "job-2/site.yaml"]);
    assert!(
        output.contains("engine project rename 'job-1/site.yaml' 'job-2/site.yaml'"),
        "{output}"
    );
}

/// Relays one connection to an agent and holds back all ledger queries until another message
/// arrives. Returns that message, or `None` if the controller waits for a response first.
fn message_after_ledger_queries(listener: &UnixListener, home: &Path) -> Option<ToAgent> {
    let (mut controller, _) = listener.accept().unwrap();
    let mut agent = launcher::engine();
    agent.arg("agent").env("HOME", home).env("XDG_STATE_HOME", home.join("state"));
    let mut agent = agent
        .stdin(Stdio::piped())
        .stdout(OwnedFd::from(controller.try_clone().unwrap()))
        .spawn()
        .unwrap();
    let (mut input, mut next_message) = (agent.stdin.take().unwrap(), None);
    let mut held = Vec::new();
    while let Ok(Some(message)) = wire::frames::read_frame::<ToAgent>(&mut controller) {
        if matches!(&message, ToAgent::Run(request) if request.is_for_ledger()) {
            controller.set_read_timeout(Some(wire::LOCK_HEARTBEAT_INTERVAL)).unwrap();
            held.push(message);
            continue;
        }
        next_message = next_message.or_else(|| (!held.is_empty()).then(|| message.clone()));
        for message in held.drain(..).chain([message.clone()]) {
            wire::frames::write_frame(&mut input, &message).unwrap();
        }
        if matches!(message, ToAgent::Stop) {
            break;
        }
    }
    drop(input);
    agent.wait().unwrap();
    next_message
}

#[test]
fn an_apply_ends_in_one_round_trip_beside_other_projects() {
    let site = Site::new();
    site.create_clone("mail", "https://example.org/team/mail", &SITE.replace("/settings", "/mail"));
    site.engine(0, &["apply", "--yes", "mail/site.yaml"]);

    let listener = UnixListener::bind(site.path("agent")).unwrap();
    let hosts = std::fs::read_to_string(site.path("hosts")).unwrap();
    std::fs::write(
        site.path("hosts"),
        hosts.replace("=local", &format!("=socket ansible_host={}", site.path("agent").display())),
    )
    .unwrap();
    site.create_clone("shop", "https://example.org/team/shop", SITE);
    let home = site.0.path().to_owned();
    let relay = std::thread::spawn(move || message_after_ledger_queries(&listener, &home));
    site.engine(0, &["apply", "--yes", "shop/site.yaml"]);
    let next_message = relay.join().unwrap();
    assert!(matches!(next_message, Some(ToAgent::RecordRunEnd { .. })), "{next_message:?}");
}
