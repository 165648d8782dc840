//! A package plan builds on what its earlier tasks install, and resolves the packages of later
//! tasks in the same query.

use super::{MORE_RPMS, RPM_TOOLS, RPMS, log_runs, packages_by_task, take_run_count};
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Hosts, Program};

/// `report` and `alarm` need a mail server. A host can have only one, which is `exim` unless
/// `postfix` is installed. `viewer` needs either of two libraries, and `editor` the second. `suite`
/// is a metapackage for three others.
const MAIL_REPOSITORY: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
make() { mkdir -p $1/DEBIAN; printf "Package: x-$1\nVersion: $2\nArchitecture: all\nMaintainer: a <a@example.org>\n$3Description: for a test\n" >$1/DEBIAN/control
  dpkg-deb -b $1 $to/x-$1_$2_all.deb >/dev/null; }
to=.; make kept 1; make spare 1; dpkg -i *.deb >/dev/null; apt-mark auto x-spare >/dev/null
to=/srv; make local 1 'Depends: x-a\n'
to=/srv/repository; make kept 2; make user 1 'Depends: x-spare\n'; make spool 1
make exim 1 'Depends: x-spool\nProvides: x-mta, x-default-mta\nConflicts: x-mta\n'; make postfix 1 'Provides: x-mta\nConflicts: x-mta\n'
make report 1 'Depends: x-default-mta | x-mta\n'; make alarm 1 'Depends: x-default-mta | x-mta\n'
make viewer 1 'Depends: x-gtk | x-qt\n'; make editor 1 'Depends: x-qt\n'; make suite 1 'Section: metapackages\nDepends: x-part, x-piece, x-gone\n'
make gawk 1 'Provides: x-awk\n'; make player 1 'Recommends: x-codec\n'; make free 1 'Conflicts: x-codec\n'
for name in gtk qt part piece gone codec a b c d e f g h; do make $name 1; done
cd /srv/repository
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq update"#;

/// A host and the directory for its playbooks.
pub(super) struct Site {
    pub(super) hosts: Hosts,
    pub(super) directory: TempDir,
}

impl Site {
    /// Boots a host with the repository [`MAIL_REPOSITORY`].
    fn new() -> Site {
        let hosts = Hosts::for_test(1, &[]);
        hosts.remove_debian_sources(0);
        hosts.sh(0, MAIL_REPOSITORY);
        Site::on(hosts, "apt-get")
    }

    /// Uses this host, and counts the invocations of `manager` on it.
    pub(super) fn on(hosts: Hosts, manager: &str) -> Site {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
        log_runs(&hosts, 0, manager);
        Site { hosts, directory }
    }

    pub(super) fn engine(&self, args: &[&str]) -> String {
        self.engine_with_exit(0, args)
    }

    pub(super) fn engine_with_exit(&self, code: i32, args: &[&str]) -> String {
        Program::engine(args.iter().copied(), self.directory.path(), self.directory.path())
            .run()
            .expect_exit(code)
            .out
    }

    /// Plans these plays into `plan.json`. Returns the packages that each task of the first play
    /// changes, and the number of package manager queries.
    pub(super) fn plan(&self, plays: &Value) -> (Vec<String>, usize) {
        std::fs::write(self.directory.path().join("site.yaml"), plays.to_string()).unwrap();
        let plan =
            self.engine(&["plan", "-i", "hosts.yaml", "--format", "json", "--out", "plan.json"]);
        let by_task =
            packages_by_task(&plan, "node-0").into_iter().filter(|names| !names.is_empty());
        (by_task.collect(), take_run_count(&self.hosts, 0, "--simulate|--print-uris|--assumeno"))
    }
}

pub(super) fn play(tasks: &[Value]) -> Value {
    json!({"hosts": "all", "gather_facts": false, "tasks": tasks})
}

pub(super) fn install(name: &str) -> Value {
    json!({"apt": {"name": name}})
}

#[test]
#[ignore = "needs test hosts"]
fn plan_builds_on_packages_of_earlier_tasks() {
    let site = Site::new();
    let state = || {
        site.hosts
            .sh(0, "cat /var/lib/dpkg/status /var/lib/apt/extended_states; apt-cache policy x-exim")
    };
    let before = state();
    let steps = [
        (json!({"dpkg_selections": {"name": "x-kept", "selection": "hold"}}), "x-kept"),
        (install("x-report"), "x-exim x-report x-spool"),
        (install("x-postfix"), "x-exim x-postfix"),
        (install("x-alarm"), "x-alarm"),
        (install("x-mta"), ""),
        (install("x-awk"), "x-gawk"),
        (install("x-user"), "x-user"),
        (install("x-suite"), "x-gone x-part x-piece x-suite"),
        (install("x-part"), "x-part"),
        (json!({"apt": {"name": "x-gone", "state": "absent"}}), "x-gone x-suite"),
        (install("x-editor"), "x-editor x-qt"),
        (json!({"apt": {"name": "x-qt", "state": "absent"}}), "x-editor x-qt"),
        (json!({"apt": {"upgrade": "safe"}}), ""),
        (json!({"apt": {"autoremove": true}}), "x-spool"),
    ];
    let expected: Vec<&str> =
        steps.iter().map(|(_, names)| *names).filter(|names| !names.is_empty()).collect();
    // If the lists are updated first, the plan leaves versions unknown.
    for fetches in [false, true] {
        let first = fetches.then(|| json!({"apt": {"update_cache": true}, "changed_when": false}));
        let tasks: Vec<Value> =
            first.into_iter().chain(steps.iter().map(|(task, _)| task.clone())).collect();
        let (planned, _) = site.plan(&json!([play(&tasks)]));
        assert_eq!(
            planned.iter().filter(|names| names.starts_with("x-")).collect::<Vec<_>>(),
            expected
        );
    }
    assert_eq!(state(), before);
    // The controller does not wait for the agent to exit.
    let left =
        site.hosts.sh(0, "for try in $(seq 100); do ls /tmp | grep -q ^engine- || break; sleep 0.1; done; find /tmp -name 'engine-*'");
    assert_eq!(left.trim(), "", "the plan's lists and status are gone");
    site.engine(&["apply", "plan.json"]);
    let installed = site.hosts.sh(0, "dpkg -l 'x-*' | awk '/^[ih]i/ { printf \"%s \", $2 }'");
    assert_eq!(
        installed.trim(),
        "x-alarm x-gawk x-kept x-part x-piece x-postfix x-report x-spare x-user"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn autoremove_leaves_what_a_planned_package_file_needs() {
    let site = Site::new();
    let tasks =
        [json!({"apt": {"deb": "/srv/x-local_1_all.deb"}}), json!({"apt": {"autoremove": true}})];
    assert_eq!(site.plan(&json!([play(&tasks)])).0, ["x-a x-local", "x-spare"]);
    site.engine(&["apply", "plan.json"]);
}

/// Tasks that block pipelining until all earlier tasks have finished.
fn pipeline_barrier() -> [Value; 2] {
    [
        json!({"stat": {"path": "/srv"}, "register": "seen"}),
        json!({"debug": {"msg": "{{ seen.stat.exists }}"}}),
    ]
}

/// Separates these tasks, so that none is sent before the previous one has finished.
fn without_pipelining(tasks: &[Value]) -> Vec<Value> {
    tasks.iter().flat_map(|task| [task.clone()].into_iter().chain(pipeline_barrier())).collect()
}

fn with_keyword(mut task: Value, keyword: &str, value: Value) -> Value {
    task[keyword] = value;
    task
}

#[test]
#[ignore = "needs test hosts"]
fn plan_queries_apt_once_for_all_plays() {
    let site = Site::new();
    let looped = with_keyword(install("x-{{ letter }}"), "with_items", json!("{{ letters }}"));
    let first = without_pipelining(&[
        install("x-a"),
        install("x-report"),
        with_keyword(looped, "loop_control", json!({"loop_var": "letter"})),
    ]);
    let second = without_pipelining(&[
        with_keyword(install("x-none"), "when", json!("letters is defined")),
        json!({"package": {"name": "x-d,x-e"}}),
    ]);
    let plays =
        json!([with_keyword(play(&first), "vars", json!({"letters": ["b", "c"]})), play(&second)]);
    let (planned, queries) = site.plan(&plays);
    assert_eq!(
        (planned, queries),
        (["x-a", "x-exim x-report x-spool", "x-b x-c"].map(String::from).into(), 1)
    );
    site.engine(&["apply", "plan.json"]);

    // An included file's packages are known only once it is included, but then for all loop items
    // at once.
    std::fs::write(
        site.directory.path().join("one.yaml"),
        json!(without_pipelining(&[install("x-{{ item }}")])).to_string(),
    )
    .unwrap();
    take_run_count(&site.hosts, 0, ".");
    let (planned, queries) =
        site.plan(&json!([play(&[json!({"include_tasks": "one.yaml", "loop": ["f", "g", "h"]})])]));
    assert_eq!((planned, queries), (["x-f", "x-g", "x-h"].map(String::from).into(), 1));
}

#[test]
#[ignore = "needs test hosts"]
fn plan_queries_dnf_once_for_all_tasks() {
    let hosts = Hosts::for_test(1, &RPM_TOOLS);
    hosts.sh(0, &format!("{RPMS}{MORE_RPMS}"));
    let site = Site::on(hosts, "dnf");
    let install = |name: &str| json!({"dnf": {"name": name}});
    let never = with_keyword(install("wiki"), "when", json!("late"));
    let tasks = [
        install("tool1"),
        json!({"set_fact": {"late": false}}),
        never,
        install("news"),
        install("tool2"),
        install("tool3"),
    ];
    let (planned, queries) = site.plan(&json!([play(&without_pipelining(&tasks))]));
    assert_eq!(planned, ["lib tool1", "news web", "tool2", "tool3"]);
    assert_eq!(queries, 1);
}

#[test]
#[ignore = "needs test hosts"]
fn packages_of_tasks_that_never_run_change_nothing_in_a_plan() {
    let site = Site::new();
    let never = |name: &str| with_keyword(install(name), "when", json!("late"));
    let late = json!({"set_fact": {"late": false}});
    let (requested, others) = (
        ["x-a", "x-viewer", "x-player", "x-report"],
        ["x-editor", "x-free", "x-postfix", "x-none"],
    );
    let expected = ["x-a", "x-gtk x-viewer", "x-codec x-player", "x-exim x-report x-spool"];
    for (number, other) in others.iter().enumerate() {
        // Each skipped package could change apt's choice for one task, which is the first to use
        // the combined transaction.
        let affected_index = (number + 1) % requested.len();
        let tasks = without_pipelining(&[
            install("x-b"),
            late.clone(),
            never(other),
            install(requested[affected_index]),
        ]);
        assert_eq!(
            site.plan(&json!([play(&tasks)])).0,
            ["x-b", expected[affected_index]],
            "with {other}"
        );
    }
    let tasks = [
        vec![install("x-b"), late],
        [&others[..], &["x-exim"]].concat().into_iter().map(never).collect(),
        requested.map(install).into(),
    ];
    assert_eq!(
        site.plan(&json!([play(&without_pipelining(&tasks.concat()))])).0[1..],
        expected,
        "with conflicting packages"
    );
    site.engine(&["apply", "plan.json"]);
}

#[test]
#[ignore = "needs test hosts"]
fn package_lookahead_runs_nothing_and_leaks_no_secret() {
    let site = Site::new();
    let trace = site.directory.path().join("trace");
    std::fs::write(site.directory.path().join("name"), "x-d").unwrap();
    std::fs::create_dir(site.directory.path().join("host_vars")).unwrap();
    let piped = format!("{{{{ lookup('pipe', 'touch {}; echo x-c') }}}}", trace.display());
    std::fs::write(
        site.directory.path().join("host_vars/node-0.json"),
        json!({"piped": piped}).to_string(),
    )
    .unwrap();
    let never = [
        install("{{ piped }}"),
        install("{{ hostvars['node-0'].piped }}"),
        install("{{ lookup('file', 'name') }}"),
        with_keyword(install("x-e"), "no_log", json!(true)),
        install("x-f"),
    ];
    let never = never.map(|task| with_keyword(task, "when", json!("late")));
    let tasks =
        [without_pipelining(&[install("x-a"), json!({"set_fact": {"late": false}})]), never.into()]
            .concat();
    std::fs::write(site.directory.path().join("site.yaml"), json!([play(&tasks)]).to_string())
        .unwrap();
    site.engine(&["plan", "-i", "hosts.yaml"]);
    assert_eq!(site.hosts.sh(0, "sed 's/.* -- //' /run/runs").trim(), "x-a x-f");
    assert!(!trace.exists());
}
