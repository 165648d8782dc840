//! A plan of packages goes on from what its earlier tasks install, and asks the package manager for those of later tasks too.

use super::{count_runs, packages_by_task, runs};
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Hosts, Program};

/// `report` and `alarm` need a mail server, of which a host can have one: `exim` unless it has `postfix`. `viewer` needs one of two
/// libraries, and `editor` the second. `suite` only collects `part`.
const MAIL: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
make() { mkdir -p $1/DEBIAN; printf "Package: x-$1\nVersion: $2\nArchitecture: all\nMaintainer: a <a@example.org>\n$3Description: for a test\n" >$1/DEBIAN/control
  dpkg-deb -b $1 $to/x-$1_$2_all.deb >/dev/null; }
to=.; make kept 1; make spare 1; dpkg -i *.deb >/dev/null; apt-mark auto x-spare >/dev/null
to=/srv/repository; make kept 2; make user 1 'Depends: x-spare\n'; make spool 1
make exim 1 'Depends: x-spool\nProvides: x-mta, x-default-mta\nConflicts: x-mta\n'; make postfix 1 'Provides: x-mta\nConflicts: x-mta\n'
make report 1 'Depends: x-default-mta | x-mta\n'; make alarm 1 'Depends: x-default-mta | x-mta\n'
make viewer 1 'Depends: x-gtk | x-qt\n'; make editor 1 'Depends: x-qt\n'; make suite 1 'Section: metapackages\nDepends: x-part\n'
make gawk 1 'Provides: x-awk\n'; make player 1 'Recommends: x-codec\n'; make free 1 'Conflicts: x-codec\n'
for name in gtk qt part codec a b c d e f g h; do make $name 1; done
cd /srv/repository
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq update; apt-get -qq -y autoremove x-spare+ >/dev/null; apt-mark auto x-spare >/dev/null"#;

/// A host with the repository [`MAIL`], and the folder that playbooks for it are in.
struct Site {
    hosts: Hosts,
    folder: TempDir,
}

impl Site {
    fn new() -> Option<Site> {
        let (hosts, folder) = (Hosts::for_case(1, &[])?, tempfile::tempdir().unwrap());
        std::fs::write(folder.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
        hosts.forget_debian(0);
        hosts.sh(0, MAIL);
        count_runs(&hosts, 0, "apt-get");
        Some(Site { hosts, folder })
    }

    fn engine(&self, words: &[&str]) -> String {
        Program::engine(words.iter().copied(), self.folder.path(), self.folder.path()).run().expect(0).out
    }

    /// Plans these plays into `plan.json`. Returns the packages that each task of the first one changes, and how often apt was asked.
    fn plan(&self, plays: &Value) -> (Vec<String>, usize) {
        std::fs::write(self.folder.path().join("site.yaml"), plays.to_string()).unwrap();
        let plan = self.engine(&["plan", "-i", "hosts.yaml", "--format", "json", "--out", "plan.json"]);
        let by_task = packages_by_task(&plan, "node-0").into_iter().filter(|names| !names.is_empty());
        (by_task.collect(), runs(&self.hosts, 0, "--simulate|--print-uris"))
    }
}

fn play(tasks: &[Value]) -> Value {
    json!({"hosts": "all", "gather_facts": false, "tasks": tasks})
}

fn install(name: &str) -> Value {
    json!({"apt": {"name": name}})
}

#[test]
fn a_plan_goes_on_from_the_packages_of_its_earlier_tasks() {
    let Some(site) = Site::new() else { return };
    let before = site.hosts.sh(0, "cat /var/lib/dpkg/status /var/lib/apt/extended_states; apt-cache policy x-exim");
    let steps = [
        (json!({"dpkg_selections": {"name": "x-kept", "selection": "hold"}}), "x-kept"),
        (install("x-report"), "x-exim x-report x-spool"),
        (install("x-postfix"), "x-exim x-postfix"),
        (install("x-alarm"), "x-alarm"),
        (install("x-mta"), ""),
        (install("x-awk"), "x-gawk"),
        (install("x-user"), "x-user"),
        (install("x-suite"), "x-part x-suite"),
        (install("x-part"), ""),
        (install("x-editor"), "x-editor x-qt"),
        (json!({"apt": {"name": "x-qt", "state": "absent"}}), "x-editor x-qt"),
        (json!({"apt": {"upgrade": "safe"}}), ""),
        (json!({"apt": {"autoremove": true}}), "x-spool"),
    ];
    let expected: Vec<&str> = steps.iter().map(|(_, names)| *names).filter(|names| !names.is_empty()).collect();
    // With new lists first, the plan leaves versions open.
    for fetches in [false, true] {
        let first = fetches.then(|| json!({"apt": {"update_cache": true}, "changed_when": false}));
        let tasks: Vec<Value> = first.into_iter().chain(steps.iter().map(|(task, _)| task.clone())).collect();
        let (planned, _) = site.plan(&json!([play(&tasks)]));
        assert_eq!(planned.iter().filter(|names| names.starts_with("x-")).collect::<Vec<_>>(), expected);
    }
    assert_eq!(site.hosts.sh(0, "cat /var/lib/dpkg/status /var/lib/apt/extended_states; apt-cache policy x-exim"), before);
    site.engine(&["apply", "plan.json"]);
    let installed = site.hosts.sh(0, "dpkg -l 'x-*' | awk '/^[ih]i/ { printf \"%s \", $2 }'");
    assert_eq!(installed.trim(), "x-alarm x-gawk x-kept x-part x-postfix x-report x-spare x-suite x-user");
}
