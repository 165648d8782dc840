//! A team's repository, with staff keys and one directory per release on three local hosts.

use super::project::Project;
use std::ops::Deref;

pub(crate) const HOSTS: [&str; 3] = ["db", "web1", "web2"];
pub(crate) const PRUNE: &str = "apply --yes --prune";

const SITE: &str = r#"
- name: Access
  hosts: all
  gather_facts: false
  tasks:
    - name: Install staff keys
      authorized_key:
        user: "{{ lookup('pipe', 'id -un') }}"
        path: "{{ root }}/keys"
        manage_dir: false
        key: "ssh-ed25519 AAAA{{ item }} {{ item }}@example.org"
        state: "{{ 'absent' if item in former else 'present' }}"
      loop: "{{ team + former }}"
- name: Deploy
  hosts: web*
  gather_facts: false
  serial: 1
  tasks:
    - name: Install the release
      copy: {src: release/, dest: "{{ root }}/releases/{{ version }}/"}
    - name: Select it
      copy: {dest: "{{ root }}/version", content: "{{ version }}"}
    - name: Check it
      command: test {{ version }} != broken
      changed_when: false
"#;

pub(crate) struct Team(Project);

impl Deref for Team {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.0
    }
}

impl Team {
    pub(crate) fn new() -> Team {
        let inventory = HOSTS.join("\n")
            + "\n[all:vars]\nansible_connection=local\nroot={{playbook_dir}}/hosts/{{inventory_hostname}}\n";
        let team = Team(Project::new(&[
            ("site.yaml", SITE),
            ("inventory", &inventory),
            ("ansible.cfg", "[defaults]\ninventory = inventory\n"),
            (".engine-project", "shop"),
            (".gitignore", "/.*/\n/hosts/\n"),
        ]));
        (1..=6).for_each(|number| team.write(&format!("release/file-{number}"), "x"));
        HOSTS.iter().for_each(|host| team.write(&format!("hosts/{host}/keys"), ""));
        team.git("init -q -b main");
        team
    }

    /// Runs git with space-separated arguments.
    pub(crate) fn git(&self, arguments: &str) {
        let mut git = std::process::Command::new("git");
        git.args(["-c", "user.name=ann", "-c", "user.email=ann@example.org"]);
        let output = git.args(arguments.split(' ')).current_dir(self.path("")).output().unwrap();
        assert!(output.status.success(), "git {arguments}: {output:?}");
    }

    pub(crate) fn commit(&self, version: &str, people: &[impl AsRef<str>]) {
        let people: Vec<&str> = people.iter().map(AsRef::as_ref).collect();
        let variables = format!("version: '{version}'\nteam: {people:?}\nformer: []\n");
        self.write("group_vars/all.yaml", variables);
        self.git("add -A");
        self.git("commit -q --allow-empty -m change");
    }

    /// Squashes the branch `topic` into `main`, and leaves no trace of it, as in a pipeline's clone.
    pub(crate) fn squash_topic(&self) {
        ["merge -q --squash topic", "commit -q --allow-empty -m squashed", "branch -q -D topic"]
            .iter()
            .for_each(|command| self.git(command));
        self.git("reflog expire --expire=now --all");
        self.git("gc -q --prune=now");
    }

    /// Returns who has a key on a host, in alphabetical order.
    pub(crate) fn people_on(&self, host: &str) -> Vec<String> {
        let name = |line: &String| Some(line.split([' ', '@']).nth(2)?.to_owned());
        let mut people: Vec<_> =
            self.lines(&format!("hosts/{host}/keys")).iter().filter_map(name).collect();
        people.sort();
        people
    }

    /// Installs a key as Ansible would with this playbook.
    pub(crate) fn add_key_by_hand(&self, person: &str) {
        for file in HOSTS.map(|host| format!("hosts/{host}/keys")) {
            let mut lines = self.lines(&file);
            lines.push(format!("ssh-ed25519 AAAA{person} {person}@example.org\n"));
            self.write(&file, lines.join("\n"));
        }
    }

    /// Rewrites all records so far as if their controller's clock had been centuries ahead.
    pub(crate) fn move_recorded_times_ahead(&self) {
        let mut pending = vec![self.path(".state/engine")];
        while let Some(path) = pending.pop() {
            if path.is_dir() {
                pending.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
            } else if path.ends_with("ledger.json") || path.ends_with("run.json") {
                let text = std::fs::read_to_string(&path).unwrap();
                let text = text.replace(r#""began":"20"#, r#""began":"29"#);
                std::fs::write(&path, text.replace(r#""started":1"#, r#""started":9"#)).unwrap();
            }
        }
    }
}
