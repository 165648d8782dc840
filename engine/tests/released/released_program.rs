//! A program written against release 0.1.0 must still compile and behave the same. It builds every
//! struct field by field, so adding a field breaks this test. Put new fields elsewhere, such as in
//! `RunOptions`.

use engine::apply::{Progress, Prompts, Run, Settings, Setup};
use engine::event::{Event, Observer};
use engine::graph::compile::Compiler;
use engine::graph::tags::Selection;
use engine::inventory::Inventory;
use engine::playbook::Loader;
use engine::remote::{Contents, Remotes};
use engine::template::Templates;
use engine::transport::{Become, Connection, ConnectionKind, Ssh};
use engine::vars::{Fleet, Gathering, Options};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const PLAYBOOK: &str = "- hosts: all
  gather_facts: false
  tasks:
    - ping:
    - debug: {msg: here}
- hosts: db
  gather_facts: false
  tasks: [{ping: }]
";

#[derive(Default)]
struct Heard(Mutex<usize>);

impl Observer for Heard {
    fn observe(&self, _event: &Event) {
        *self.0.lock().unwrap() += 1;
    }
}

fn settings() -> Settings {
    Settings {
        connection: Some("local".into()),
        user: None,
        key_file: None,
        ssh_args: Vec::new(),
        host_key_checking: true,
        timeout: 10,
        becomes: false,
        become_method: None,
        become_user: None,
        become_password: None,
        password: None,
        port: None,
        forks: 5,
        force_handlers: false,
        strategy: None,
        error_on_missing_handler: true,
        poll: None,
        start_at: None,
        no_log: false,
        any_errors_fatal: false,
        limit: None,
        lockstep: false,
        forgetful: false,
        remembers: false,
        project: None,
        aims: Vec::new(),
        prune: None,
        resumes: false,
        lock_timeout: Duration::from_secs(60),
        whole: true,
        prompts: Prompts::new(None),
        sealer: None,
    }
}

fn options() -> Options {
    Options {
        check: true,
        diff: false,
        forks: 5,
        connection: None,
        timeout: 10,
        verbosity: 0,
        tags: Vec::new(),
        skip_tags: Vec::new(),
        sensitive: Vec::new(),
        limit: None,
        merge: false,
        gathering: Gathering::default(),
        hides_facts: false,
        cache: None,
    }
}

#[test]
fn a_program_plans_steps_through_the_library() {
    let folder = tempfile::tempdir().unwrap();
    let [inventory, playbook] = ["hosts.yaml", "site.yaml"].map(|name| folder.path().join(name));
    std::fs::write(&inventory, "all: {hosts: {web: , db: }}").unwrap();
    std::fs::write(&playbook, PLAYBOOK).unwrap();
    let sources = vec![inventory.display().to_string()];
    let inventory = Inventory::read(&sources).unwrap();
    assert_eq!(inventory.select("all").unwrap(), ["web", "db"]);
    let loader = Arc::new(Loader::new(Vec::<PathBuf>::new()));
    let templates = Arc::new(Templates::new());
    let compiler =
        Compiler::new(loader.clone(), templates, Selection { only: Vec::new(), skip: Vec::new() });
    let heard = Arc::new(Heard::default());
    let run = Run::new(Setup {
        fleet: Arc::new(Fleet::new(
            inventory,
            modules::fast::IndexMap::default(),
            options(),
            loader,
        )),
        compiler,
        remotes: Remotes::new(Arc::new(Contents::default())),
        observer: heard,
        live: false,
        settings: settings(),
        inventory_sources: sources,
    });
    let graphs = run.graphs(&[playbook]).unwrap();
    assert_eq!(graphs.len(), 2);
    assert!(graphs[0].1.node_count() > graphs[1].1.node_count());
    let counts: &Progress = &run.progress;
    assert!(counts.is_untouched());
}

#[test]
fn connections_are_described_as_before() {
    let ssh = Ssh {
        address: "192.0.2.1".into(),
        port: Some(22),
        user: Some("deploy".into()),
        key_file: None,
        password: None,
        args: Vec::new(),
        host_key_checking: true,
        timeout: Duration::from_secs(10),
    };
    let connection = Connection { host: "web".into(), kind: ConnectionKind::Ssh(ssh) };
    assert_ne!(connection.anew(), connection);
    let user = Become {
        method: "sudo".into(),
        user: "root".into(),
        exe: None,
        flags: None,
        password: None,
    };
    assert_eq!(user.clone(), user);
}
