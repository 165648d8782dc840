//! Plans for fresh hosts describe the finished host: typical playbooks show all the text that they
//! will write, and the plan for random tasks and packages matches their apply.

use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use tests::host_state::HostState;
use tests::{Hosts, Program, program};

/// Iterates over the tasks of a single-host saved plan, each with its result.
fn task_results(plan: &Value) -> impl Iterator<Item = (&Value, &Value)> {
    let tasks =
        plan["plays"].as_array().unwrap().iter().flat_map(|play| play["tasks"].as_array().unwrap());
    tasks.flat_map(|task| task["hosts"].as_object().unwrap().values().map(move |row| (task, row)))
}

fn changes(row: &Value) -> impl Iterator<Item = &Value> {
    row["changes"].as_array().into_iter().flatten()
}

/// Returns the literal lines that a playbook writes, excluding those with templates.
fn lines_to_write(playbook: &Value) -> Vec<String> {
    let tasks =
        playbook.as_array().unwrap().iter().flat_map(|play| play["tasks"].as_array().unwrap());
    let texts = tasks.flat_map(|task| {
        let args = task.as_object().unwrap().values().filter_map(Value::as_object);
        args.flat_map(|args| {
            ["content", "block", "line"].into_iter().filter_map(|name| args.get(name)?.as_str())
        })
        .collect::<Vec<_>>()
    });
    let lines = texts
        .flat_map(str::lines)
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.contains("{{"));
    lines.map(str::to_owned).collect()
}

#[test]
#[ignore = "needs test hosts"]
fn usual_playbooks_show_what_they_will_write() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = program::repository_root().join("tests/hosts/fresh");
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let inventory = home.path().join("hosts.yaml").display().to_string();
    let plan = |name: &str, more: &[&str]| {
        Program::engine(
            ["plan", "-i", &inventory, name].iter().chain(more),
            home.path(),
            &directory,
        )
        .run()
        .expect_exit(0)
        .out
    };
    let (mut changing_tasks, mut unknown, mut hidden) = (0, Vec::new(), Vec::new());
    let mut names: Vec<_> = std::fs::read_dir(&directory)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.retain(|name| name.ends_with(".yaml"));
    names.sort();
    for name in &names {
        let saved: Value = serde_json::from_str(&plan(name, &["--format", "json"])).unwrap();
        for (task, row) in task_results(&saved).filter(|(_, row)| row["changed"] != "no") {
            changing_tasks += 1;
            if row["status"] == "unknown" {
                unknown.push(format!("{name}: {}: {}", task["name"], row["reason"]));
            }
        }
        let shown = plan(name, &[]);
        let playbook: Value =
            serde_yaml::from_str(&std::fs::read_to_string(directory.join(name)).unwrap()).unwrap();
        hidden.extend(
            lines_to_write(&playbook)
                .into_iter()
                .filter(|line| !shown.contains(line))
                .map(|line| format!("{name}: {line}")),
        );
    }
    assert!(names.len() >= 20 && changing_tasks > 100);
    assert_eq!(hidden, Vec::<String>::new(), "lines that no plan shows");
    assert!(
        unknown.len() * 10 <= changing_tasks,
        "{} of {changing_tasks} are known after apply:\n{}",
        unknown.len(),
        unknown.join("\n")
    );
}

/// A seeded random number generator.
struct Rng(u64);

impl Rng {
    fn below(&mut self, limit: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    fn one_of<'a>(&mut self, all: &[&'a str]) -> &'a str {
        all[self.below(all.len())]
    }
}

/// Builds interdependent packages with files, directories, units, accounts and configuration, some
/// of them in each other's directories.
const PACKAGES: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
make() { # NAME NEEDS FILES…: a file that ends with / is a folder
  name=$1 needs=$2; shift 2; mkdir -p $name/DEBIAN
  for file in "$@"; do case $file in
    */) mkdir -p $name$file ;;
    *.service) mkdir -p $name$(dirname $file); printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' >$name$file ;;
    *) mkdir -p $name$(dirname $file); printf 'from = %s\nsize = 1\n' $name >$name$file ;; esac; done
  (cd $name; find etc -type f 2>/dev/null | sed 's,^,/,') >$name/DEBIAN/conffiles || true
  printf 'Package: %s\nVersion: 1.0\nArchitecture: all\nMaintainer: a <a@example.org>\nDepends: %s\nDescription: for a test\n' $name "$needs" | sed '/^Depends: $/d' >$name/DEBIAN/control
  printf '#!/bin/sh\nset -e\n%s\n' "$script" >$name/DEBIAN/postinst; chmod 755 $name/DEBIAN/postinst
  dpkg-deb -b $name /srv/repository/${name}_1.0_all.deb >/dev/null; }
script='getent passwd plum >/dev/null || useradd --system --no-create-home plum' make plum-common "" /etc/plum/plum.conf /etc/plum/conf.d/ /var/lib/plum/
script='systemctl daemon-reload; systemctl enable --now plum.service' make plum plum-common /usr/bin/plum /lib/systemd/system/plum.service /etc/default/plum
script= make quince-extras "" /etc/plum/conf.d/quince.conf /etc/quince.conf /usr/share/quince/data
script='mkdir -p /var/lib/quince; echo 1 >/var/lib/quince/made' make quince quince-extras /lib/systemd/system/quince-worker.service /etc/logrotate.d/quince
cd /srv/repository
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq -o Dir::Etc::sourcelist=sources.list.d/own.list -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 update"#;

/// Paths created by packages, by tasks only, or by either.
const FILES: [&str; 9] = [
    "/etc/plum/plum.conf",
    "/etc/plum/conf.d/own.conf",
    "/etc/plum/conf.d/quince.conf",
    "/etc/quince.conf",
    "/etc/default/plum",
    "/etc/logrotate.d/quince",
    "/srv/own.conf",
    "/etc/own.conf",
    "/usr/local/bin/own",
];
const DIRECTORIES: [&str; 5] =
    ["/etc/plum", "/etc/plum/conf.d", "/var/lib/plum", "/var/lib/quince", "/srv/data"];

/// Generates a random task.
fn random_task(rng: &mut Rng, number: usize) -> Value {
    let file = rng.one_of(&FILES);
    let text = ["size = 1\n", "size = 2\n", "from = plum\nsize = 1\n"][rng.below(3)];
    let mut task = match rng.below(14) {
        0 | 1 => {
            json!({"apt": {"name": rng.one_of(&["plum", "plum-common", "quince", "quince-extras"])}})
        }
        2..=4 => json!({"copy": {"dest": file, "content": text}}),
        5 => {
            json!({"lineinfile": {"path": file, "regexp": "^size", "line": "size = 3", "create": true}})
        }
        6 => json!({"blockinfile": {"path": file, "block": "more = 1", "create": true}}),
        7 => json!({"file": {"path": file, "state": "absent"}}),
        8 => {
            json!({"file": {"path": rng.one_of(&DIRECTORIES), "state": "directory", "mode": rng.one_of(&["0755", "0750"])}})
        }
        9 => {
            json!({"user": {"name": rng.one_of(&["plum", "own"]), "system": true, "create_home": false, "shell": "/bin/sh"}})
        }
        10 => json!({"stat": {"path": file}, "register": "seen"}),
        11 => {
            json!({"copy": {"dest": "/srv/seen", "content": "seen\n"}, "when": "seen.stat.exists | default(false)"})
        }
        12 => {
            json!({"systemd": {"name": rng.one_of(&["plum", "quince-worker"]), "state": "started", "enabled": true}})
        }
        _ => {
            json!({"file": {"src": rng.one_of(&FILES), "dest": "/srv/link", "state": "link", "force": true}})
        }
    };
    // A task fails if a package that it needs is missing; the other tasks continue.
    task["name"] = json!(format!("task {number}"));
    task["ignore_errors"] = json!(true);
    task
}

/// Paths written only by package scripts and the system itself.
const IGNORED_PATHS: [&str; 12] = [
    "root/.cache",
    "var/lib/engine",
    "var/lib/dpkg",
    "var/lib/apt",
    "var/lib/plum",
    "var/lib/quince",
    "etc/passwd-",
    "etc/group-",
    "etc/shadow-",
    "etc/gshadow-",
    "etc/.pwd.lock",
    "etc/systemd/system/multi-user.target.wants",
];

#[test]
#[ignore = "needs test hosts"]
fn what_a_plan_says_of_random_tasks_is_what_their_apply_does() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    let write =
        |name: &str, text: String| std::fs::write(directory.path().join(name), text).unwrap();
    write("hosts.yaml", hosts.inventory("root"));
    let engine = |args: &[&str]| Program::engine(args, directory.path(), directory.path()).run();
    let count: u64 = std::env::var("ENGINE_PLAYBOOKS").map_or(12, |count| count.parse().unwrap());
    let clean = "apt-get -qq -y purge plum plum-common quince quince-extras >/dev/null 2>&1; userdel plum; userdel own; \
        rm -rf /etc/plum /etc/quince.conf /etc/default/plum /etc/own.conf /srv/own.conf /srv/seen /srv/link /srv/data /usr/local/bin/own \
        /var/lib/plum /var/lib/quince /etc/logrotate.d/quince; systemctl daemon-reload; systemctl reset-failed; true";
    hosts.remove_debian_sources(0);
    hosts.sh(0, PACKAGES);
    let mut mismatches = Vec::new();
    for seed in 0..count {
        let mut rng = Rng(seed * 7919 + 1);
        let tasks: Vec<Value> = (0..12).map(|number| random_task(&mut rng, number)).collect();
        write(
            "site.yaml",
            format!("{:#}", json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}])),
        );
        hosts.run(0, clean).unwrap();
        let before = HostState::capture(&hosts, 0, &IGNORED_PATHS).without_timestamps();
        let planned = engine(&["plan", "-i", "hosts.yaml", "site.yaml", "--out", "plan.json"]);
        let plan: Value = serde_json::from_str(
            &std::fs::read_to_string(directory.path().join("plan.json")).unwrap(),
        )
        .unwrap();
        let applied = engine(&["apply", "--yes", "plan.json"]);
        let mut report = |what: String| {
            mismatches.push(format!(
                "ENGINE_PLAYBOOKS={} (seed {seed}): {what}\n{}\n{}",
                seed + 1,
                planned.out,
                applied.err
            ))
        };
        if applied.code != 0 {
            report(format!("the reviewed plan ended with {}", applied.code));
            continue;
        }
        let changed =
            before.changes(&HostState::capture(&hosts, 0, &IGNORED_PATHS).without_timestamps());
        for why in plan_mismatches(&plan, &changed, hosts.root(0)) {
            report(why);
        }
    }
    assert!(mismatches.is_empty(), "{} mismatches:\n{}", mismatches.len(), mismatches.join("\n\n"));
}

/// Lists the ways in which the host differs from what the plan predicted.
fn plan_mismatches(plan: &Value, changed: &[String], root: &Path) -> Vec<String> {
    let (mut texts, mut named, mut has_unknown_task) = (BTreeMap::new(), Vec::new(), false);
    for (_, row) in task_results(plan) {
        // A later task with unknown effects may change any of the files.
        if row["status"] == "unknown" {
            (texts, has_unknown_task) = (BTreeMap::new(), true);
        }
        for change in changes(row) {
            let name = change["name"].as_str().unwrap();
            named.push(name);
            let content = change["fields"]
                .as_array()
                .into_iter()
                .flatten()
                .find(|field| field["name"] == "content");
            // The last write wins.
            texts.insert(
                name,
                content
                    .and_then(|field| field["after"].as_str())
                    .filter(|_| change["action"] != "delete"),
            );
        }
    }
    let mut mismatches = Vec::new();
    for (name, text) in texts.iter().filter_map(|(name, text)| Some((name, (*text)?))) {
        let found =
            std::fs::read_to_string(root.join(name.trim_start_matches('/'))).unwrap_or_default();
        if found != text {
            mismatches.push(format!("{name} was to hold {text:?}, and holds {found:?}"));
        }
    }
    let lists = std::fs::read_dir(root.join("var/lib/dpkg/info"))
        .unwrap()
        .flatten()
        .map(|entry| entry.path());
    let lists = lists.filter(|list| list.extension().is_some_and(|end| end == "list"));
    let package_lists = lists
        .filter(|list| ["plum", "quince"].iter().any(|name| list.to_string_lossy().contains(name)));
    let package_paths: Vec<String> = package_lists
        .flat_map(|list| {
            std::fs::read_to_string(list).unwrap().lines().map(String::from).collect::<Vec<_>>()
        })
        .collect();
    let account_files =
        ["/etc/passwd", "/etc/group", "/etc/shadow", "/etc/gshadow", "/etc/subuid", "/etc/subgid"];
    for line in changed.iter().filter(|_| !has_unknown_task) {
        // dpkg writes its version of a configuration file next to one that a task created earlier.
        let path = line[2..].split_once(": ").map_or(&line[2..], |(path, _)| path);
        let path = path.strip_suffix(".dpkg-dist").unwrap_or(path);
        let is_predicted = account_files.contains(&path)
            || named.contains(&path)
            || package_paths.iter().any(|brought| brought == path);
        if path.starts_with('/') && !is_predicted {
            mismatches.push(format!("the plan omits {line}"));
        }
    }
    mismatches
}
