//! Two operators work on two inventories that share their machines, in a random order. No last copy
//! may be lost, a prune must revoke access, and exit code 0 must mean that the work is complete.
//!
//! `ENGINE_TEAM_SEEDS` selects other seeds: a list, or `all`.

use std::collections::BTreeSet;
use tests::{Hosts, Program};

const STAGES: [&str; 2] = ["production", "staging"];
const OPERATORS: [&str; 2] = ["root", "ubuntu"];
const SECRET: &str = "quince-marmalade";
/// The indexes of the test hosts.
const WEB: usize = 0;
const BALANCER: usize = 1;
const CLONE: usize = 2;

const USERS: &str = "
- hosts: web
  become: true
  gather_facts: false
  tasks:
    - name: Grant access
      authorized_key:
        user: root
        path: /srv/{{ stage }}/authorized_keys
        manage_dir: false
        key: \"{{ lookup('file', 'key' ~ item ~ '.pub') }}\"
      loop: '{{ team }}'
";

const SITE: &str = "
- import_playbook: users.yaml
- hosts: web
  become: true
  gather_facts: false
  vars_files: [secrets.yaml]
  handlers: [{name: Reload, debug: {msg: reloaded}}]
  tasks:
    - copy: {dest: '/srv/{{ stage }}/app.conf', content: \"{{ version }}\\n\"}
      notify: Reload
    - copy: {dest: '/srv/{{ stage }}/app/env', content: \"{{ password }}{{ version }}\\n\", mode: '0600'}
      become_user: carol
      notify: Reload
    - slurp: {src: '/srv/{{ stage }}/app/env'}
    - copy: {dest: '/srv/{{ stage }}/backend', content: \"{{ version }}\\n\"}
      delegate_to: balancer
    - when: event == 'Move'
      block:
        - copy: {src: '/var/{{ stage }}/old/', dest: '/var/{{ stage }}/new/', remote_src: true}
        - file: {path: '/var/{{ stage }}/old', state: absent}
    - {reboot: , when: event == 'Reboot'}
    - {fail: , when: event == 'Failure'}
    - copy: {dest: '/srv/{{ stage }}/release', content: \"{{ version }}\\n\"}
";

const SETUP: &str = "for stage in production staging; do
  install -d -o carol /srv/$stage/app; mkdir -p /var/$stage/old; truncate -s 65M /var/$stage/old/orders
done";

/// What happens in one round.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Event {
    Deployment,
    /// Only the imported playbook is applied.
    Access,
    /// An apply and its retry fail.
    Failure,
    /// A file that is too large to back up is moved.
    Move,
    Reboot,
    /// A second web server starts from the disk image of the first.
    Clone,
    Destroy,
}

struct Team {
    hosts: Hosts,
    directory: tempfile::TempDir,
    random_state: u64,
    web_servers: Vec<usize>,
    /// The inventory of the current round.
    stage: usize,
    version: usize,
    /// The people with access, by the version in which they joined.
    members: BTreeSet<usize>,
}

impl Team {
    fn new(seed: u64) -> Team {
        let (hosts, directory) = (Hosts::for_test(3, &[]), tempfile::tempdir().unwrap());
        let write =
            |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
        write("site.yaml", SITE);
        write("users.yaml", USERS);
        write("secrets.yaml", &format!("password: {SECRET}"));
        write("vault-password", "shared by the team");
        hosts.sh(WEB, SETUP);
        hosts.sh(BALANCER, SETUP);
        let team = Team {
            hosts,
            directory,
            random_state: seed,
            web_servers: vec![WEB],
            stage: 0,
            version: 0,
            members: BTreeSet::new(),
        };
        team.write_inventories();
        team.shell(
            "mkdir root ubuntu; git init -q; git remote add origin https://example.org/shop.git",
        );
        team.program("root", "vault encrypt secrets.yaml").run().expect_exit(0);
        team
    }

    fn write_inventories(&self) {
        let entry =
            |host: &usize| format!("web-{host}: {{ansible_host: {}}},", self.hosts.address(*host));
        let web_servers: String = self.web_servers.iter().map(entry).collect();
        for stage in STAGES {
            let inventory = format!(
                "all:\n  vars:\n    stage: {stage}\n{}  hosts: {{balancer: {{ansible_host: {}}}}}\nweb: {{hosts: {{{web_servers}}}}}",
                self.hosts.connection_variables(),
                self.hosts.address(BALANCER)
            );
            std::fs::write(self.directory.path().join(format!("{stage}.yaml")), inventory).unwrap();
        }
    }

    /// Copies the site and all its records, and in half of the histories also the machine ID.
    fn clone_web_server(&mut self) {
        let paths = "srv home/carol var/production var/staging var/lib/engine";
        let image = self.hosts.sh(WEB, &format!("tar cSzC / {paths} | base64 -w 60000"));
        for line in image.lines() {
            self.hosts.sh(CLONE, &format!("echo {line} >>/tmp/image"));
        }
        self.hosts.sh(CLONE, "base64 -d /tmp/image | tar xzC /");
        if self.random_below(2) == 0 {
            let id = self.hosts.sh(WEB, "cat /etc/machine-id");
            self.hosts
                .sh(CLONE, &format!("umount /etc/machine-id; echo {} >/etc/machine-id", id.trim()));
        }
        self.web_servers.push(CLONE);
        self.write_inventories();
    }

    fn random_below(&mut self, limit: usize) -> usize {
        self.random_state = self
            .random_state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.random_state >> 33) as usize % limit
    }

    fn shell(&self, script: &str) {
        Program::new("sh", ["-ec", script], self.directory.path(), self.directory.path())
            .run()
            .expect_exit(0);
    }

    fn program(&self, operator: &str, arguments: &str) -> Program {
        let home = self.directory.path().join(operator);
        Program::engine(arguments.split(' '), &home, self.directory.path())
            .with_env("XDG_STATE_HOME", &home)
            .with_env("ANSIBLE_VAULT_PASSWORD_FILE", "vault-password")
    }

    /// Returns each line of a stage's files as `NAME:LINE`, with its host. Of an SSH key, only the
    /// comment remains.
    fn files(&self, stage: usize) -> BTreeSet<(usize, String)> {
        let script = format!("cd /srv/{}; grep -r . | sed 's/ssh-.* //'", STAGES[stage]);
        let mut files = BTreeSet::new();
        for &host in self.web_servers.iter().chain(&[BALANCER]) {
            files.extend(self.hosts.sh(host, &script).lines().map(|line| (host, line.to_owned())));
        }
        files
    }

    /// Runs a command as a random operator, and checks what holds after any command.
    fn run(&mut self, command: &str, code: i32) {
        let (operator, stage) = (OPERATORS[self.random_below(2)], STAGES[self.stage]);
        let other_files = self.files(1 - self.stage);
        let command = format!("{command} --yes -i {stage}.yaml -u {operator}");
        let run = self.program(operator, &command).run();
        let output = format!("$ engine {command}\n{}{}", run.out, run.err);
        eprintln!("{output}");
        // The tasks of the move are switched off afterwards, so the team has to decide about its result.
        let is_move_left =
            output.contains(&format!("may still declare file /var/{stage}/new/orders"));
        if is_move_left && code == 0 {
            assert_eq!((run.code, output.matches("the prune is incomplete").count()), (2, 1));
            let settle =
                format!("project settle -y --keep --resource *\t/var/* -i {stage}.yaml -u root");
            self.program(operator, &settle).run().expect_exit(0);
        } else if command.starts_with("destroy") && output.contains("it may be the last copy") {
            assert_eq!(run.code, 2);
        } else {
            assert_eq!(run.code, code);
        }
        assert!(!output.contains(SECRET));
        assert_eq!(self.files(1 - self.stage), other_files, "the other inventory has changed");
        let search = format!(
            "grep -rls -e {SECRET} -e $(printf %.15s {SECRET} | base64) /var/lib/engine /home/*/.local/state; true"
        );
        for &host in &self.web_servers {
            let copies = self.hosts.sh(host, &format!("find /var/{stage} -name orders -size 65M"));
            assert_ne!(copies, "", "the last copy is lost");
            assert_eq!(self.hosts.sh(host, &search), "", "a secret is stored in plain text");
        }
    }

    /// Starts a new version, in which one person joins and one may leave.
    fn change_team(&mut self) {
        self.version += 1;
        let position = self.random_below(2);
        let leaver = self.members.iter().nth(position).copied();
        self.members.retain(|member| Some(*member) != leaver);
        self.members.insert(self.version);
        self.shell(&format!("ssh-keygen -q -t ed25519 -N '' -C {0} -f key{0}", self.version));
    }

    fn apply(&mut self, playbook: &str, event: Event, prunes: bool) {
        let (version, event_name) = (self.version, format!("{event:?}"));
        let variables =
            serde_json::json!({"team": self.members, "version": version, "event": event_name});
        let options = if prunes { " --prune --prune-max 99" } else { "" };
        let command = format!("apply {playbook} -e {variables}{options}");
        if event == Event::Failure {
            return self.run(&command, 3);
        }
        self.run(&command, 0);
        let mut expected = BTreeSet::new();
        let mut web_lines: Vec<String> =
            self.members.iter().map(|member| format!("authorized_keys:{member}")).collect();
        if event != Event::Access {
            web_lines.extend(["app.conf", "release"].map(|name| format!("{name}:{version}")));
            web_lines.push(format!("app/env:{SECRET}{version}"));
            expected.insert((BALANCER, format!("backend:{version}")));
        }
        for &host in &self.web_servers {
            expected.extend(web_lines.iter().map(|line| (host, line.clone())));
        }
        let found = self.files(self.stage);
        assert!(found.is_superset(&expected), "{found:?} lacks some of {expected:?}");
        let revoked_key =
            found.difference(&expected).find(|(_, line)| line.starts_with("authorized_keys"));
        assert!(!prunes || revoked_key.is_none(), "{revoked_key:?} was not pruned");
    }

    /// Returns the ID that an operator who did not make the apply must pass to the undo.
    fn last_changing_run(&self, playbook: &str) -> String {
        let (operator, stage) = (OPERATORS[0], STAGES[self.stage]);
        let plan = |option: &str| {
            let command = format!("undo {playbook} --check -i {stage}.yaml -u {operator}{option}");
            self.program(operator, &command).run().expect_exit(0).out
        };
        let whole = plan("");
        let heading = whole.split("\n\n").next().unwrap();
        let mut ids = heading.rsplit([' ', ',', '\n']).filter(|word| word.contains("Z-"));
        ids.find(|id| !plan(&format!(" --run {id}")).contains("has changed nothing"))
            .unwrap()
            .to_owned()
    }

    fn destroy(&mut self) {
        self.run("destroy site.yaml", 0);
        // A destroy states that it leaves the changes of delegated tasks.
        let files = self.files(self.stage);
        assert!(files.iter().all(|(_, line)| line.starts_with("backend:")), "{files:?}");
    }

    fn play_round(&mut self, event: Event, undoes: bool) {
        self.stage = self.random_below(2);
        if event == Event::Destroy {
            return self.destroy();
        }
        if event == Event::Clone {
            self.clone_web_server();
            // Everybody whose key came with the image leaves.
            self.members.clear();
            return self.deploy_everywhere();
        }
        let playbook = if event == Event::Access { "users.yaml" } else { "site.yaml" };
        let (before, prunes) = (self.files(self.stage), self.random_below(4) > 0);
        self.change_team();
        self.apply(playbook, event, prunes);
        if event == Event::Failure {
            self.apply(playbook, event, prunes);
            if !undoes || self.random_below(2) == 0 {
                self.apply(playbook, Event::Deployment, prunes);
            }
        }
        if undoes {
            let is_partial = matches!(event, Event::Move | Event::Reboot);
            let run = self.last_changing_run(playbook);
            self.run(
                &format!("undo {playbook} --restore-revoked --run {run}"),
                if is_partial { 2 } else { 0 },
            );
            assert_eq!(self.files(self.stage), before, "the undo is incomplete");
        }
    }

    fn deploy_everywhere(&mut self) {
        self.change_team();
        for stage in 0..STAGES.len() {
            self.stage = stage;
            self.apply("site.yaml", Event::Deployment, true);
        }
    }
}

#[test]
#[ignore = "needs test hosts"]
fn random_operations_of_a_team_do_no_harm() {
    for seed in super::fault_points("ENGINE_TEAM_SEEDS", 20, &[1]) {
        eprintln!("seed {seed}");
        let mut team = Team::new(seed as u64);
        team.deploy_everywhere();
        let mut rounds = vec![
            (Event::Move, true),
            (Event::Reboot, true),
            (Event::Clone, false),
            (Event::Destroy, false),
        ];
        for event in [Event::Deployment, Event::Access, Event::Failure] {
            rounds.extend([(event, false), (event, true)]);
        }
        while !rounds.is_empty() {
            let (event, undoes) = rounds.swap_remove(team.random_below(rounds.len()));
            team.play_round(event, undoes);
        }
        team.deploy_everywhere();
        for stage in 0..STAGES.len() {
            team.stage = stage;
            team.destroy();
        }
    }
}
