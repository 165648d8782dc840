//! The apply of a saved plan makes no unreviewed change to packages and services, whenever the host
//! is altered. `engine/tests/properties/tampering.rs` does the same for files.
//!
//! The oracle is an undisturbed apply. A script before each task logs the host's state, may alter it,
//! and logs it again, which shows what each task did.

use serde_json::{Value, json};
use std::collections::BTreeSet;
use tests::{Hosts, Program};

const SEEDS: u64 = 8;
const TASKS: usize = 4;

/// Installing `toy-1` removes `toy-2`.
const SETUP: &str = r#"set -e; mkdir -p /srv/toys; cd /srv/toys
for n in 0 1 2; do
  mkdir -p toy-$n/DEBIAN
  printf 'Package: toy-%s\nVersion: 1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: x\n' $n >toy-$n/DEBIAN/control
  [ $n != 1 ] || echo 'Conflicts: toy-2' >>toy-$n/DEBIAN/control
  dpkg-deb -b toy-$n toy-$n.deb >/dev/null
  printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/toy-$n.service
done
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/*
echo 'deb [trusted=yes] file:/srv/toys ./' >/etc/apt/sources.list; apt-get -qq update; systemctl daemon-reload
cat >hook <<'END'
state() {
  for n in 0 1 2; do
    [ ! -e /var/lib/dpkg/info/toy-$n.list ] || printf 'package toy-%s,' $n
    ! systemctl -q is-active toy-$n || printf 'unit toy-%s.service,' $n
  done; echo
}
state >>/srv/toys/log; [ ! -e /srv/toys/tamper-$1 ] || sh /srv/toys/tamper-$1 >/dev/null 2>&1; state >>/srv/toys/log
END"#;

const RESET: &str = "cd /srv/toys; rm -f log tamper-*; dpkg -P toy-1 toy-2 >/dev/null 2>&1
dpkg -i toy-0.deb >/dev/null; systemctl stop toy-1 toy-2; systemctl start toy-0";

const TAMPERINGS: [&str; 6] = [
    "dpkg -P toy-0",
    "dpkg -i /srv/toys/toy-1.deb",
    "dpkg -i /srv/toys/toy-2.deb",
    "systemctl stop toy-0",
    "systemctl start toy-1",
    "systemctl start toy-2",
];

/// Returns a number below `bound`, and advances a linear congruential generator.
fn below(state: &mut u64, bound: usize) -> usize {
    *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
    (*state >> 33) as usize % bound
}

fn playbook(state: &mut u64) -> String {
    let hook =
        |n: usize| json!({"command": format!("sh /srv/toys/hook {n}"), "changed_when": false});
    let mut task = || {
        let name = format!("toy-{}", below(state, 3));
        match below(state, 4) {
            0 => json!({"apt": {"name": name}}),
            1 => json!({"apt": {"name": name, "state": "absent"}}),
            2 => json!({"systemd": {"name": name, "state": "started"}}),
            _ => json!({"systemd": {"name": name, "state": "stopped"}}),
        }
    };
    let tasks: Vec<Value> = (0..TASKS).flat_map(|number| [hook(number), task()]).collect();
    json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string()
}

/// Returns each task's number with a resource, and whether that came or went.
fn transitions(hosts: &Hosts) -> BTreeSet<(usize, String, bool)> {
    let log = hosts.sh(0, "sh /srv/toys/hook last; cat /srv/toys/log");
    let states: Vec<BTreeSet<&str>> =
        log.lines().map(|line| line.split_terminator(',').collect()).collect();
    let mut all = BTreeSet::new();
    for (task, pair) in states[1..].as_chunks::<2>().0.iter().enumerate() {
        let changed = pair[0].symmetric_difference(&pair[1]);
        all.extend(changed.map(|name| (task, (*name).to_owned(), pair[1].contains(name))));
    }
    all
}

#[test]
#[ignore = "needs test hosts"]
fn no_unreviewed_change_is_made_to_packages_or_services() {
    let hosts = Hosts::for_test(1, &[]);
    hosts.sh(0, SETUP);
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", &hosts.inventory("root"));
    let engine = |args: &[&str]| Program::engine(args, directory.path(), directory.path()).run();
    let plan = || {
        hosts.sh(0, RESET);
        engine(&["plan", "-v", "-i", "hosts.yaml", "--out", "plan.json"]).expect_exit(0).out
    };
    let (mut refused, mut allowed) = (0, 0);
    for seed in 0..SEEDS {
        let mut state = seed;
        write("site.yaml", &playbook(&mut state));
        plan();
        engine(&["apply", "--yes", "plan.json"]).expect_exit(0);
        let reviewed = transitions(&hosts);

        let shown = plan();
        let possible_removals = shown.lines().find(|line| line.starts_with("Removes, if"));
        for task in 0..TASKS {
            let [first, second] = [(); 2].map(|()| TAMPERINGS[below(&mut state, TAMPERINGS.len())]);
            hosts.sh(0, &format!("echo '{first}; {second}' >/srv/toys/tamper-{task}"));
        }
        let is_strict = seed % 2 == 0;
        let arguments = ["apply", "--yes", "plan.json", "--strict"];
        let run = engine(&arguments[..3 + usize::from(is_strict)]);
        let uses = run.err.split_once("Not in the plan, but").map_or("", |(_, uses)| uses);
        for (task, resource, came) in transitions(&hosts).difference(&reviewed) {
            let is_unlisted_removal = !came
                && resource.starts_with("package")
                && possible_removals.is_none_or(|line| !line.contains(resource));
            let is_allowed =
                !is_strict && !is_unlisted_removal && uses.contains(&format!("{resource}:"));
            assert!(is_allowed, "seed {seed}, task {task}: {resource}\n{}", run.err);
        }
        refused += usize::from(run.err.contains("was stopped before a change"));
        allowed += usize::from(!uses.is_empty());
    }
    assert!(refused > 0 && allowed > 0, "{refused}, {allowed}");
}
