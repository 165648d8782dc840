//! Applying, resuming and undoing a rolling update of the etcd cluster from the manual's guide.

use tests::program::repository_root;
use tests::{Hosts, Program, poll_until};

const MEMBERS: [usize; 3] = [0, 1, 2];

/// The guide's cluster with only Ansible's modules, which leaves the checks to the playbook.
const PLAIN_PLAYBOOK: &str = r#"
- hosts: etcd
  become: true
  serial: "{{ wave | default(1) }}"
  tasks:
    - name: Check the other members
      uri: {url: "http://{{ hostvars[item].private_ip }}:2379/health"}
      loop: "{{ groups.etcd | difference(ansible_play_batch) }}"
    - name: Configure the member
      template: {src: etcd.j2, dest: /etc/default/etcd, mode: "0644"}
      notify: Restart etcd
    - name: Install etcd
      apt: {name: etcd-server}
    - name: Start etcd
      service: {name: etcd, state: started, enabled: true}
    - meta: flush_handlers
    - name: Wait for a quorum
      uri: {url: "http://{{ private_ip }}:2379/health"}
      register: health
      until: health.status == 200
      retries: 30
      delay: 2
  handlers:
    - name: Restart etcd
      service: {name: etcd, state: restarted}
"#;

struct Cluster {
    hosts: Hosts,
    directory: tempfile::TempDir,
}

/// Returns the guide's code block that starts with a file's name.
fn guide_file(name: &str) -> String {
    let guide = std::fs::read_to_string(repository_root().join("engine/docs/cluster.md")).unwrap();
    let (_, rest) = guide.split_once(&format!("# {name}\n")).unwrap();
    rest.split_once("```").unwrap().0.replace("update_cache: true, cache_valid_time: 3600", "")
}

impl Cluster {
    fn start() -> Cluster {
        Cluster::start_with(PLAIN_PLAYBOOK, "apply -e wave=100%")
    }

    fn start_with(playbook: &str, command: &str) -> Cluster {
        let hosts = Hosts::for_test(MEMBERS.len(), &["etcd-server"]);
        for member in MEMBERS {
            hosts.sh(member, "systemctl stop etcd; rm -rf /var/lib/etcd/*");
        }
        let cluster = Cluster { hosts, directory: tempfile::tempdir().unwrap() };
        cluster.write("hosts.yaml", &cluster.hosts.inventory("ubuntu"));
        let lines = MEMBERS.map(|n| format!("node-{n} private_ip={}\n", cluster.hosts.address(n)));
        cluster.write("etcd.ini", &format!("[etcd]\n{}", lines.concat()));
        cluster.write("etcd.j2", &guide_file("templates/etcd.j2"));
        cluster.write("site.yaml", playbook);
        cluster.run(0, command);
        cluster
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.directory.path().join(name), text).unwrap();
    }

    #[track_caller]
    fn run(&self, code: i32, command: &str) -> String {
        let args = command.split(' ').chain(["--yes", "-i", "hosts.yaml", "-i", "etcd.ini"]);
        let path = self.directory.path();
        let run = Program::engine(args, path, path).run().expect_exit(code);
        run.out + &run.err
    }

    /// Returns the setting of each running process; empty for a member that is down.
    fn log_levels(&self) -> [String; 3] {
        let script = "grep -szoP '(?<=ETCD_LOG_LEVEL=).*' /proc/$(systemctl show -P MainPID etcd)/environ | tr -d '\\0'";
        MEMBERS.map(|member| self.hosts.sh(member, script))
    }

    fn start_member(&self, member: usize) {
        self.hosts.sh(member, "systemctl reset-failed etcd; systemctl start etcd");
        for member in MEMBERS {
            let check = format!("curl -fs http://{}:2379/health", self.hosts.address(member));
            poll_until(|| self.hosts.run(member, &check).ok().filter(|run| run.status.success()))
                .unwrap();
        }
    }
}

#[test]
#[ignore = "needs test hosts"]
fn resume_and_undo_restart_no_member_while_another_is_down() {
    let cluster = Cluster::start();
    cluster.write("etcd.j2", "{{ mistake }}");
    cluster.run(3, "apply -e log_level=warn");
    cluster.write("etcd.j2", &guide_file("templates/etcd.j2"));
    cluster.hosts.sh(1, "systemctl stop etcd");
    let output = cluster.run(3, "apply -e log_level=warn --resume");
    assert!(output.contains("`Check the other members` no longer passes"), "{output}");
    assert_eq!(cluster.log_levels(), ["info", "", "info"]);
    cluster.start_member(1);
    cluster.run(0, "apply -e log_level=warn --resume");
    assert_eq!(cluster.log_levels(), ["warn"; 3]);

    cluster.hosts.sh(1, "systemctl stop etcd");
    let output = cluster.run(3, "undo");
    assert!(output.contains("etcd.service is not running on node-1"), "{output}");
    assert_eq!(cluster.log_levels(), ["warn", "", "warn"]);
    cluster.start_member(1);
    let (listening, _) =
        cluster.hosts.min_listening_during(3, 2379, || drop(cluster.run(0, "undo")));
    assert!(listening >= 2, "only {listening} members were listening");
    assert_eq!(cluster.log_levels(), ["info"; 3]);

    // A member that the apply has not changed counts too.
    cluster.run(0, "apply -e log_level=error --limit node-0");
    cluster.hosts.sh(2, "systemctl stop etcd");
    cluster.run(3, "undo");
    assert_eq!(cluster.log_levels(), ["error", "info", ""]);

    cluster.run(0, "apply --limit node-2");
    assert!(cluster.run(0, "undo --check").contains("the apply had only repaired it"));
}

#[test]
#[ignore = "needs test hosts"]
fn an_undo_repairs_the_broken_member_first() {
    let cluster = Cluster::start();
    let template = guide_file("templates/etcd.j2")
        + "{{ 'ETCD_HEARTBEAT_INTERVAL=soon' if inventory_hostname == 'node-1' }}";
    cluster.write("etcd.j2", &template);
    let apply = || drop(cluster.run(3, "apply -e log_level=warn --undo-on-failure=all"));
    let (listening, _) = cluster.hosts.min_listening_during(3, 2379, apply);
    assert!(listening >= 2, "only {listening} members were listening");
    assert_eq!(cluster.log_levels(), ["info"; 3]);
}

#[test]
#[ignore = "needs test hosts"]
fn resume_starts_a_member_that_the_failed_run_has_stopped() {
    let cluster = Cluster::start();
    cluster.write(
        "site.yaml",
        "- {hosts: node-0, become: true, serial: 1, tasks: [
              {name: Check, uri: {url: 'http://{{ private_ip }}:2379/health'}},
              {service: {name: etcd, state: stopped}},
              {command: '{{ upgrade }}'},
              {service: {name: etcd, state: started}}]}",
    );
    cluster.run(3, "apply -e upgrade=/bin/false");
    let output = cluster.run(0, "apply -e upgrade=/bin/true --resume");
    assert!(output.contains("`Check` is not repeated"), "{output}");
    assert_eq!(cluster.log_levels(), ["info"; 3]);
}

#[test]
#[ignore = "needs test hosts"]
fn resume_stops_a_member_again_that_was_started_by_hand() {
    let cluster = Cluster::start();
    cluster.write(
        "site.yaml",
        "- {hosts: node-0, become: true, vars: {log_level: warn}, tasks: [
              {service: {name: etcd, state: stopped}},
              {command: /bin/true},
              {command: test -e /run/ready},
              {template: {src: etcd.j2, dest: /etc/default/etcd}},
              {service: {name: etcd, state: started}}]}",
    );
    cluster.run(3, "apply");
    cluster.hosts.sh(0, "touch /run/ready; systemctl start etcd");
    cluster.run(0, "apply --resume");
    assert_eq!(cluster.log_levels(), ["warn", "info", "info"]);
}

#[test]
#[ignore = "needs test hosts"]
fn delegated_restarts_are_undone_one_at_a_time() {
    let cluster = Cluster::start();
    cluster.write(
        "site.yaml",
        "- {hosts: etcd, become: true, vars: {log_level: warn}, tasks: [
              {template: {src: etcd.j2, dest: /etc/default/etcd}},
              {service: {name: etcd, state: restarted}, run_once: true, delegate_to: '{{ item }}', loop: '{{ groups.etcd }}'}]}",
    );
    cluster.run(0, "apply");
    let (listening, _) =
        cluster.hosts.min_listening_during(3, 2379, || drop(cluster.run(0, "undo")));
    assert!(listening >= 2, "only {listening} members were listening");
    assert_eq!(cluster.log_levels(), ["info"; 3]);
}

#[test]
#[ignore = "needs test hosts"]
fn a_repair_within_a_resumed_run_is_not_undone_alone() {
    let cluster = Cluster::start();
    let template = guide_file("templates/etcd.j2");
    cluster.write(
        "etcd.j2",
        &format!("{template}{{{{ mistake if inventory_hostname == 'node-1' else '' }}}}"),
    );
    cluster.run(3, "apply -e log_level=warn");
    cluster.write("etcd.j2", &template);
    for option in ["--limit node-1", "--resume"] {
        // Runs are ordered by their IDs, which have whole seconds.
        std::thread::sleep(std::time::Duration::from_secs(1));
        cluster.run(0, &format!("apply -e log_level=warn {option}"));
    }
    assert!(cluster.run(1, "undo").contains("neither can be undone alone"));
    assert_eq!(cluster.log_levels(), ["warn"; 3]);
}

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_does_not_continue_past_a_dead_member() {
    let cluster = Cluster::start();
    cluster.write(
        "site.yaml",
        "- {hosts: etcd, become: true, serial: 1, vars: {log_level: warn}, tasks: [
              {service: {name: etcd, state: started}},
              {template: {src: etcd.j2, dest: /etc/default/etcd}},
              {service: {name: etcd, state: restarted}}]}",
    );
    let path = cluster.directory.path();
    let engine = |command: &str| Program::engine(command.split(' '), path, path).run();
    engine("plan -i hosts.yaml -i etcd.ini --out plan.json").expect_exit(0);
    cluster.hosts.sh(0, "systemctl stop etcd");
    engine("apply --yes plan.json").expect_exit(5);
    assert_eq!(cluster.log_levels(), ["", "info", "info"]);
}

#[test]
#[ignore = "needs test hosts"]
fn resume_repeats_no_retried_change_that_a_later_task_has_reverted() {
    let cluster = Cluster::start();
    cluster.hosts.sh(0, "echo ETCD_ENABLE_V2=true >>/etc/default/etcd; systemctl restart etcd");
    let url = format!("http://{}:2379/v2/keys/state", cluster.hosts.address(0));
    let request = |state: &str| {
        format!("uri: {{url: '{url}?value={state}', method: PUT, status_code: [200, 201]}}")
    };
    let restart_and_command = format!(
        "service: {{name: etcd, state: restarted}}}}, {{command: 'curl -fX PUT {url}?value=drained'"
    );
    for drain in [request("drained"), restart_and_command] {
        let tasks = format!(
            "{{{drain}, changed_when: false, retries: 9, delay: 1}}, {{{}}}, {{command: rm /run/ready}}",
            request("serving")
        );
        cluster.write(
            "site.yaml",
            &format!("- {{hosts: node-0, become: true, serial: 1, tasks: [{tasks}]}}"),
        );
        cluster.run(3, "apply");
        cluster.hosts.sh(0, "touch /run/ready");
        cluster.run(0, "apply --resume");
        let state = cluster.hosts.sh(0, &format!("curl -fs {url}"));
        assert!(state.contains("serving"), "{drain}: {state}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_check_guards_a_resumed_reboot_but_not_the_tasks_after_it() {
    let cluster = Cluster::start();
    cluster.write(
        "site.yaml",
        "- {hosts: node-0, become: true, serial: 1, tasks: [
              {name: Check, uri: {url: 'http://{{ hostvars[groups.etcd[1]].private_ip }}:2379/health'}},
              {assert: {that: stage | int > 0}},
              {reboot: },
              {command: 'test {{ stage }} = 2'}]}",
    );
    let has_rebooted = || cluster.hosts.sh(0, "find /run -maxdepth 1 -name old-boot").is_empty();
    cluster.hosts.sh(0, "touch /run/old-boot");
    cluster.run(3, "apply -e stage=0");
    cluster.hosts.sh(1, "systemctl stop etcd");
    let output = cluster.run(3, "apply -e stage=1 --resume");
    assert!(output.contains("`Check` no longer passes") && !has_rebooted(), "{output}");

    cluster.start_member(1);
    cluster.run(3, "apply -e stage=1 --resume");
    assert!(has_rebooted());
    cluster.hosts.sh(0, "touch /run/old-boot");
    let output = cluster.run(0, "apply -e stage=2 --resume");
    assert!(output.contains("`Check` is not repeated") && !has_rebooted(), "{output}");
}

#[test]
#[ignore = "needs test hosts"]
fn the_guides_cluster_takes_writes_throughout_an_update_with_a_stopped_member() {
    let cluster = Cluster::start_with(&guide_file("site.yaml"), "apply");
    cluster.hosts.sh(2, "systemctl stop etcd");
    cluster.run(0, "apply --limit node-0");
    let output = cluster.run(3, "apply -e log_level=warn --limit node-0");
    assert!(output.contains("while node-2 is unavailable"), "{output}");
    assert_eq!(cluster.hosts.sh(0, "grep -c warn /etc/default/etcd; true").trim(), "0");

    // A client repeats a write on any member, as it must during an election.
    let urls = MEMBERS
        .map(|member| format!("http://{}:2379/v3/kv/put", cluster.hosts.address(member)))
        .join(" ");
    let write = format!(
        r#"for url in {urls} {urls}; do curl -fsm 3 $url -d '{{"key":"aw==","value":"dg=="}}' && exit; done; exit 1"#
    );
    let cluster = &cluster;
    std::thread::scope(|scope| {
        let apply = || drop(cluster.run(0, "apply -e log_level=warn"));
        let update = scope.spawn(move || cluster.hosts.min_listening_during(3, 2379, apply).0);
        while !update.is_finished() {
            cluster.hosts.sh(0, &write);
        }
        assert!(update.join().unwrap() >= 2);
    });
    assert_eq!(cluster.log_levels(), ["warn"; 3]);
}

#[test]
#[ignore = "needs test hosts"]
fn an_undo_and_an_exempt_member_follow_the_rule_for_waves() {
    // The command keeps the members from starting together, so they are awaited together.
    let playbook = guide_file("site.yaml") + "    - command: touch /srv/seen creates=/srv/seen\n";
    let cluster = Cluster::start_with(&playbook, "apply");
    cluster.run(0, "apply -e log_level=warn --limit node-0,node-1");
    cluster.hosts.sh(2, "systemctl stop etcd");
    let output = cluster.run(3, "undo --limit node-0,node-1");
    assert!(output.contains("while node-2 is unavailable"), "{output}");
    cluster.start_member(2);
    let (listening, _) =
        cluster.hosts.min_listening_during(3, 2379, || drop(cluster.run(0, "undo")));
    assert!(listening >= 2, "only {listening} members were listening");
    assert_eq!(cluster.log_levels(), ["info"; 3]);

    cluster.hosts.sh(2, "systemctl stop etcd");
    cluster.run(1, "apply -e log_level=warn --limit node-0 -e engine_out_of_service=node-3");
    cluster.run(0, "apply -e log_level=warn --limit node-0 -e engine_out_of_service=node-2");
    assert_eq!(cluster.log_levels(), ["warn", "info", ""]);
}

#[test]
#[ignore = "needs test hosts"]
fn no_path_changes_the_last_healthy_member() {
    let playbook = "
- hosts: etcd
  become: true
  tasks:
    - copy: {dest: /srv/app.conf, content: '{{ level | default(1) }}'}
- hosts: etcd
  become: true
  serial: 1
  tasks:
    - copy: {dest: /srv/extra, content: x}
    - systemd_unit: {name: app, argv: [tail, -f, /srv/app.conf], ready_command: 'test ! -e /run/sick', ready_timeout: 1}
      no_log: true
";
    let cluster = Cluster::start_with(playbook, "apply");
    let state = || cluster.hosts.sh(0, "systemctl show -P MainPID app; ls /srv");
    let before = state();
    // The check is secret, so no host has recorded it.
    cluster.hosts.sh(2, "touch /run/sick");
    cluster.run(3, "apply -e level=2 --limit node-0");
    assert_eq!(state(), before);

    cluster.hosts.sh(2, "rm /run/sick");
    cluster.run(0, "apply");
    let before = state();
    cluster.hosts.unplug(2).unwrap();
    cluster
        .write("site.yaml", &playbook.replace("    - copy: {dest: /srv/extra, content: x}\n", ""));
    let (args, path) =
        ("apply --yes --prune -T 3 -i hosts.yaml -i etcd.ini", cluster.directory.path());
    let output = Program::engine(args.split(' '), path, path).run().printed();
    assert!(output.contains("while node-2 is unavailable"), "{output}");
    assert_eq!(state(), before);
}
