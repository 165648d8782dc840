//! A small team's first weeks: each day, a CI pipeline plans in one job and applies in the next, in
//! fresh clones with different paths and users. Every plan is either applied exactly or refused,
//! with a reason, before anything changes.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tests::{Hosts, Program, Run};

const SITE: &str = r#"
- name: Every host
  hosts: all
  gather_facts: false
  tasks:
    - name: Message of the day
      copy: {dest: /srv/motd, content: "{{ motd }}\n"}
    - name: Sites of each host
      include_tasks: one.yaml
      loop: "{{ sites }}"
      loop_control: {loop_var: site}
- name: Web
  hosts: all
  gather_facts: false
  serial: 1
  tasks:
    - name: Page
      copy: {dest: /srv/page, content: "{{ inventory_hostname }}: {{ motd }}\n"}
    - name: Settings
      copy: {dest: /srv/settings, content: "port: {{ port }}\nname: shop\n"}
      notify: Reload
  handlers:
    - name: Reload
      shell: "echo {{ port }} >>/srv/reloaded"
"#;

/// Marks the end of the first play. Tasks inserted here run on every host.
const WEB_PLAY_HEADER: &str = "- name: Web\n";

/// A repository, its hosts and its most recently saved plan.
struct Team<'h> {
    hosts: &'h Hosts,
    directory: tempfile::TempDir,
    /// The files of the latest commit.
    files: BTreeMap<&'static str, String>,
    names: [&'static str; 3],
    /// The sites of the third host.
    sites_of_db: &'static str,
    jobs: usize,
}

impl Team<'_> {
    fn new(hosts: &Hosts) -> Team<'_> {
        let names = ["web-1", "web-2", "db-1"];
        let mut team = Team {
            hosts,
            directory: tempfile::tempdir().unwrap(),
            files: BTreeMap::new(),
            names,
            sites_of_db: "[c, a]",
            jobs: 0,
        };
        team.commit("site.yaml", SITE);
        team.commit(
            "one.yaml",
            "- name: Site\n  copy: {dest: \"/srv/site-{{ site }}\", content: \"{{ site }}\\n\"}\n",
        );
        team.commit("group_vars/all.yaml", "motd: hello\nport: 80\n");
        team.name_hosts(names);
        team
    }

    fn commit(&mut self, file: &'static str, text: impl Into<String>) {
        self.files.insert(file, text.into());
    }

    /// Adds tasks for every host.
    fn add_tasks(&mut self, tasks: &str) {
        self.commit(
            "site.yaml",
            SITE.replacen(WEB_PLAY_HEADER, &format!("{}{WEB_PLAY_HEADER}", tasks), 1),
        );
    }

    fn name_hosts(&mut self, names: [&'static str; 3]) {
        let mut text = self.hosts.inventory("root");
        for (index, (name, sites)) in
            names.iter().zip(["[a, b, c]", "[b, c, d]", self.sites_of_db]).enumerate()
        {
            text = text.replace(
                &format!("    node-{index}:\n"),
                &format!("    {name}:\n      sites: {sites}\n"),
            );
        }
        self.names = names;
        self.commit("hosts.yaml", text);
    }

    /// Creates a fresh clone at a new path for the next job.
    fn fresh_clone(&mut self) -> PathBuf {
        self.jobs += 1;
        let directory = self.directory.path().join(format!(
            "builds/{}/{}",
            self.jobs,
            ["src", "shop", "checkout"][self.jobs % 3]
        ));
        for (file, text) in &self.files {
            let path = directory.join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, text).unwrap();
            if text.starts_with("#!") {
                std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
            }
        }
        let remote =
            ["https://ci:token@git.example.org/team/shop.git", "git@git.example.org:team/shop.git"]
                [self.jobs % 2];
        std::fs::create_dir_all(directory.join(".git")).unwrap();
        std::fs::write(
            directory.join(".git/config"),
            format!("[remote \"origin\"]\n\turl = {remote}\n"),
        )
        .unwrap();
        directory
    }

    fn engine(&self, clone: &Path, args: &[&str]) -> Run {
        let user = format!("user-{}", self.jobs);
        let home = self.directory.path().join(&user);
        std::fs::create_dir_all(&home).unwrap();
        Program::engine(args, &home, clone).with_env("USER", user).run()
    }

    /// Runs the pipeline's plan job, with absolute paths as CI scripts often use.
    fn plan(&mut self, args: &[&str]) -> Run {
        let clone = self.fresh_clone();
        let [inventory, playbook] =
            ["hosts.yaml", "site.yaml"].map(|name| clone.join(name).display().to_string());
        let all =
            [&["plan", "-i", &inventory, &playbook, "--out", "plan.json", "--timeout", "4"], args]
                .concat();
        let run = self.engine(&clone, &all);
        std::fs::copy(clone.join("plan.json"), self.directory.path().join("artifact"))
            .unwrap_or_default();
        run
    }

    /// Runs the apply job, which fetches the saved plan.
    fn apply(&mut self, args: &[&str]) -> Run {
        let clone = self.fresh_clone();
        std::fs::copy(self.directory.path().join("artifact"), clone.join("plan.json")).unwrap();
        self.engine(&clone, &[&["apply", "--yes", "plan.json", "--timeout", "4"], args].concat())
    }

    /// Plans, applies the plan, and asserts that nothing is left to do.
    #[track_caller]
    fn plan_and_apply(&mut self, reported: &[&str]) -> Run {
        let plan = self.plan(&[]).expect_exit(0);
        assert_output_contains(&plan, reported);
        self.apply(&[]).expect_exit(0);
        let again = self.plan(&["--detailed-exitcode"]).expect_exit(0);
        assert_output_contains(&again, &["no changes."]);
        plan
    }

    /// Runs any other command in its own clone.
    fn run_in_clone(&mut self, args: &[&str]) -> Run {
        let clone = self.fresh_clone();
        self.engine(&clone, &[args, &["-i", "hosts.yaml", "--timeout", "4"]].concat())
    }

    /// Runs a shell command on each host and returns the outputs.
    fn on_each(&self, line: &str) -> Vec<String> {
        (0..3).map(|index| self.hosts.sh(index, line)).collect()
    }
}

#[track_caller]
fn assert_output_contains(run: &Run, words: &[&str]) {
    let output = format!("{}{}", run.out, run.err);
    for words in words {
        assert!(output.contains(words), "the output lacks `{words}`:\n{output}");
    }
}

#[track_caller]
fn assert_output_lacks(run: &Run, words: &str) {
    assert!(
        !run.out.contains(words) && !run.err.contains(words),
        "the output contains `{words}`:\n{}{}",
        run.out,
        run.err
    );
}

#[test]
#[ignore = "needs test hosts"]
fn seventeen_days_of_a_small_team() {
    let hosts = Hosts::for_test(3, &[]);
    let mut team = Team::new(&hosts);

    // Day 1: everything is new.
    team.plan_and_apply(&[
        "+ file /srv/motd",
        "+ file /srv/site-d",
        "Plan: 3 hosts, 17 to create, 3 to run.",
    ]);
    assert_eq!(
        team.on_each("ls /srv | tr '\\n' ' '")[1],
        "motd page reloaded settings site-b site-c site-d "
    );

    // Day 2: someone clicks "Re-run job".
    team.add_tasks("    - {name: Pay the bills, shell: echo paid >>/srv/payments}\n");
    assert_output_contains(&team.plan(&[]).expect_exit(0), &["3 to run"]);
    team.apply(&[]).expect_exit(0);
    assert_output_contains(
        &team.apply(&[]).expect_exit(0),
        &["Nothing to do: the plan `plan.json` was fully applied on ", " by user-"],
    );
    assert_eq!(team.on_each("cat /srv/payments"), ["paid\n"; 3]);

    // Day 3: one host gets another site. The hosts' site lists differ.
    team.commit("site.yaml", SITE);
    team.sites_of_db = "[d, c, a]";
    team.name_hosts(team.names);
    team.plan_and_apply(&["+ file /srv/site-d", "1 to create"]);

    // Day 4: in a serial rollout, one server was edited by hand after the review.
    team.commit("group_vars/all.yaml", "motd: \"new\\nsecond line\"\nport: 80\n");
    team.plan(&[]).expect_exit(0);
    hosts.sh(0, "echo 'back up before Friday' >>/srv/motd");
    let refused = team.apply(&[]).expect_exit(5);
    assert_output_contains(
        &refused,
        &["web-1 no longer matches the plan", "+back up before Friday", "file /srv/motd"],
    );
    assert_eq!(
        team.on_each("tail -n 1 /srv/motd /srv/page | grep -c 'second line'; true"),
        ["0\n", "2\n", "2\n"]
    );
    team.plan_and_apply(&["-back up before Friday"]);

    // Day 5: a server is down during the plan.
    team.commit("group_vars/all.yaml", "motd: fifth\nport: 81\n");
    hosts.unplug(2).unwrap();
    assert_output_contains(&team.plan(&[]).expect_exit(4), &["1 unreachable"]);
    hosts.plug(2).unwrap();
    assert_output_contains(
        &team.apply(&[]).expect_exit(5),
        &["db-1 could not be reached when the plan was made; nothing is changed there"],
    );
    assert_eq!(team.on_each("tail -n 1 /srv/reloaded"), ["81\n", "81\n", "80\n"]);
    team.plan_and_apply(&["+port: 81"]);

    // Day 6: another server goes down between the two jobs.
    team.commit("group_vars/all.yaml", "motd: sixth\nport: 81\n");
    team.plan(&[]).expect_exit(0);
    hosts.unplug(1).unwrap();
    let began = Instant::now();
    let refused = team.apply(&[]).expect_exit(4);
    assert_output_contains(&refused, &["unreachable", "web-2", "--resume"]);
    assert_output_lacks(&refused, "no such change is needed");
    assert!(began.elapsed() < Duration::from_secs(30), "{:?}", began.elapsed());
    hosts.plug(1).unwrap();
    assert_eq!(team.on_each("cat /srv/motd"), ["sixth\n", "fifth\n", "sixth\n"]);
    team.plan_and_apply(&["no changes: web-1, db-1"]);

    // Day 7: a harmful commit is reverted.
    team.add_tasks("    - {name: Job that does harm, copy: {dest: /srv/job, content: \"x\\n\"}}\n");
    team.plan_and_apply(&["+ file /srv/job"]);
    team.commit("site.yaml", SITE);
    let reverted = team.plan(&[]).expect_exit(0);
    assert_output_contains(
        &reverted,
        &[
            "no changes.",
            "3 resources on 3 hosts are no longer declared but are kept: file /srv/job",
            "`engine plan --prune`",
        ],
    );
    assert_output_contains(
        &team.plan(&["--prune"]).expect_exit(0),
        &["no longer declared:", "- file /srv/job", "3 to remove"],
    );
    team.apply(&[]).expect_exit(0);
    assert_eq!(team.on_each("ls /srv/job 2>/dev/null; true"), [""; 3]);

    // Day 8: many resources are removed from the playbook at once.
    team.add_tasks("    - {name: Pages, copy: {dest: \"/srv/page-{{ item }}\", content: x}, loop: [1, 2, 3, 4, 5, 6]}\n");
    team.plan_and_apply(&["18 to create"]);
    team.commit("site.yaml", SITE);
    assert_output_contains(
        &team.plan(&["--prune"]).expect_exit(3),
        &["file /srv/page-1", "file /srv/page-6", "--prune-max 6"],
    );
    assert_output_contains(
        &team.plan(&["--prune", "--prune-max", "6"]).expect_exit(0),
        &["18 to remove"],
    );
    team.apply(&[]).expect_exit(0);

    // Day 9: another team's repository manages the same hosts and is cloned to a directory with the
    // same name.
    let other = team.directory.path().join("mail/src");
    std::fs::create_dir_all(other.join(".git")).unwrap();
    std::fs::write(
        other.join(".git/config"),
        "[remote \"origin\"]\n\turl = git@git.example.org:team/mail.git\n",
    )
    .unwrap();
    std::fs::write(other.join("hosts.yaml"), &team.files["hosts.yaml"]).unwrap();
    let mail =
        "- hosts: all\n  gather_facts: false\n  tasks: [{copy: {dest: /srv/mail, content: x}}]\n";
    std::fs::write(other.join("site.yaml"), mail).unwrap();
    team.engine(&other, &["apply", "--yes", "-i", "hosts.yaml", "--prune"]).expect_exit(0);
    assert_output_contains(&team.plan(&["--prune"]).expect_exit(0), &["no changes."]);
    team.apply(&[]).expect_exit(0);
    assert_eq!(team.on_each("ls /srv/mail /srv/page"), ["/srv/mail\n/srv/page\n"; 3]);

    // Day 10: someone merges a change between review and apply.
    team.commit("group_vars/all.yaml", "motd: tenth\nport: 81\n");
    team.plan(&[]).expect_exit(0);
    team.commit("group_vars/all.yaml", "motd: not reviewed\nport: 81\n");
    assert_output_contains(
        &team.apply(&[]).expect_exit(5),
        &["`group_vars/all.yaml` has changed since"],
    );
    assert_eq!(team.on_each("cat /srv/motd"), ["sixth\n"; 3]);
    team.plan_and_apply(&["+not reviewed"]);

    // Day 11: a server is renamed, and one of its resources is removed from the playbook at the
    // same time.
    team.add_tasks("    - {name: Rights, copy: {dest: /srv/rights, content: x}}\n");
    team.plan_and_apply(&["3 to create"]);
    team.commit("site.yaml", SITE);
    team.name_hosts(["web-1", "web-2", "data-1"]);
    hosts.sh(2, "echo by hand >>/srv/settings");
    let drift = team.run_in_clone(&["drift"]).expect_exit(2);
    assert_output_contains(&drift, &["data-1 was known as db-1 until", "\"by hand\""]);
    let plan = team.plan(&["--prune"]).expect_exit(0);
    assert_output_contains(&plan, &["data-1 was known as db-1 until", "3 to remove"]);
    team.apply(&[]).expect_exit(0);
    assert_eq!(team.on_each("ls /srv/rights 2>/dev/null; true"), [""; 3]);
    assert_output_contains(
        &team.run_in_clone(&["drift"]).expect_exit(0),
        &["Drift: none on 3 hosts."],
    );

    // Day 12: a server is reinstalled overnight.
    hosts.replace(1).unwrap();
    assert_output_contains(
        &team.run_in_clone(&["drift"]).expect_exit(2),
        &["web-2: has no record of an apply", "on 2 hosts. Not known for 1 host."],
    );
    team.plan_and_apply(&["+ file /srv/motd", "no changes: web-1, data-1"]);

    // Day 13: a secret was changed by hand. The change is reported, but not the value.
    team.add_tasks("    - {name: Key, copy: {dest: /srv/key, content: \"{{ key }}\\nend\\n\", mode: '0600'}, no_log: true}\n");
    team.commit("group_vars/all.yaml", "motd: not reviewed\nport: 81\nkey: canary-1\n");
    team.plan_and_apply(&["3 to create"]);
    team.commit("group_vars/all.yaml", "motd: not reviewed\nport: 81\nkey: canary-2\n");
    team.plan(&[]).expect_exit(0);
    hosts.sh(0, "echo canary-3 >/srv/key");
    let refused = team.apply(&[]).expect_exit(5);
    assert_output_contains(&refused, &["web-1 no longer matches the plan", "/srv/key"]);
    assert_output_lacks(&refused, "canary");
    assert_eq!(team.on_each("head -n 1 /srv/key"), ["canary-3\n", "canary-2\n", "canary-2\n"]);
    team.plan_and_apply(&["(sensitive)"]);

    // Day 14: a task fails halfway, and the job is rerun with `--resume`.
    team.commit("group_vars/all.yaml", "motd: not reviewed\nport: 81\n");
    let tasks = "    - {name: Count, shell: echo once >>/srv/once}\n    - {name: Needs a disk, command: test -e /srv/disk}\n    - {name: After, copy: {dest: /srv/after, content: x}}\n";
    team.add_tasks(tasks);
    team.plan(&[]).expect_exit(0);
    hosts.sh(0, "touch /srv/disk");
    hosts.sh(1, "touch /srv/disk");
    assert_output_contains(
        &team.apply(&[]).expect_exit(3),
        &["`--resume` retries the failed tasks"],
    );
    hosts.sh(2, "touch /srv/disk");
    team.apply(&["--resume"]).expect_exit(0);
    assert_eq!(team.on_each("cat /srv/once; ls /srv/after"), ["once\n/srv/after\n"; 3]);

    // Day 15: the dynamic inventory has an extra server when the plan is applied.
    team.commit("site.yaml", SITE);
    let list = team.directory.path().join("cloud");
    let script = format!("#!/bin/sh\nexec cat {}\n", list.display());
    let write_dynamic_inventory = |team: &Team<'_>, count: usize| {
        let args = format!("-o UserKnownHostsFile={}", hosts.known_hosts().display());
        let all = team.names.iter().enumerate().take(count).map(|(index, name)| {
            let host = serde_json::json!({
                "ansible_connection": if hosts.are_outbound() { "bus" } else { "ssh" },
                "ansible_host": hosts.address(index), "ansible_user": "root", "sites": ["c"],
                "ansible_ssh_private_key_file": hosts.key(), "ansible_ssh_common_args": args,
            });
            (name.to_string(), host)
        });
        let vars: serde_json::Map<String, serde_json::Value> = all.collect();
        let names: Vec<&String> = vars.keys().collect();
        std::fs::write(
            &list,
            serde_json::json!({"all": {"hosts": names}, "_meta": {"hostvars": vars}}).to_string(),
        )
        .unwrap();
    };
    let written = team.files["hosts.yaml"].clone();
    team.commit("hosts.yaml", script);
    team.commit("group_vars/all.yaml", "motd: fifteenth\nport: 81\n");
    write_dynamic_inventory(&team, 2);
    assert_output_contains(&team.plan(&[]).expect_exit(0), &["Plan: 2 hosts"]);
    write_dynamic_inventory(&team, 3);
    assert_output_contains(
        &team.apply(&[]).expect_exit(5),
        &["data-1 was not in the inventory when the plan was made"],
    );
    assert_eq!(team.on_each("cat /srv/motd"), ["fifteenth\n", "fifteenth\n", "not reviewed\n"]);
    team.plan(&[]).expect_exit(0);
    write_dynamic_inventory(&team, 2);
    assert_output_contains(
        &team.apply(&[]).expect_exit(5),
        &["data-1 is no longer in the inventory"],
    );
    team.commit("hosts.yaml", written);
    team.plan_and_apply(&["+fifteenth"]);

    // Day 16: the daily drift check finds a change.
    assert_output_contains(
        &team.run_in_clone(&["drift"]).expect_exit(0),
        &["Drift: none on 3 hosts."],
    );
    hosts.sh(1, "rm /srv/page");
    assert_output_contains(
        &team.run_in_clone(&["drift"]).expect_exit(2),
        &["+ file /srv/page", "Drift: 1 resource on 1 of 3 hosts."],
    );
    team.plan_and_apply(&["+ file /srv/page"]);

    // Day 17: the history shows a single project, whatever the clones were named.
    let history: serde_json::Value =
        serde_json::from_str(&team.run_in_clone(&["history", "--format=json"]).expect_exit(0).out)
            .unwrap();
    let projects_of = |host: &str| {
        history[host]
            .as_array()
            .unwrap()
            .iter()
            .map(|run| run["project"].as_str().unwrap())
            .collect::<Vec<_>>()
    };
    for host in team.names {
        let mut projects = projects_of(host);
        projects.sort_unstable();
        projects.dedup();
        let all = ["git.example.org/team/mail/site.yaml", "git.example.org/team/shop/site.yaml"];
        assert!(
            projects.iter().all(|project| all.contains(project)) && projects.contains(&all[1]),
            "{host}: {projects:?}"
        );
    }
}
