//! Plans and pruning distinguish a foreign-architecture package from the native package with the
//! same name.

use super::RPM_TOOLS;
use super::plans::{Site, install, play};
use serde_json::{Value, json};
use tests::Hosts;

/// Builds three libraries for both the native architecture and i386, and an i386-only game that
/// depends on the third.
const DEBS: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"; dpkg --add-architecture i386
make() { mkdir -p $1$2/DEBIAN; printf "Package: x-$1\nVersion: 1\nArchitecture: $2\nMaintainer: a <a@example.org>\n$3\nDescription: for a test\n" >$1$2/DEBIAN/control
  dpkg-deb -b $1$2 /srv/repository/x-$1_1_$2.deb >/dev/null; }
for arch in $(dpkg --print-architecture) i386; do for name in one two three; do make $name $arch 'Multi-Arch: same'; done; done
make game i386 'Depends: x-three'
cd /srv/repository
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq update; apt-get -qq install x-one x-two:i386 >/dev/null"#;

/// A library for x86-64 and for i686.
const RPMS: &str = r#"set -e; mkdir -p /srv/rpms /etc/yum.repos.d; cd "$(mktemp -d)"
printf 'Name: lib\nVersion: 1\nRelease: 1\nSummary: x\nLicense: x\n%%description\nx\n%%files\n' >lib.spec
for arch in x86_64 i686; do rpmbuild -bb --quiet --target $arch --define "_rpmdir /srv/rpms" lib.spec >/dev/null 2>&1; done
createrepo_c -q /srv/rpms
printf '[own]\nname=own\nbaseurl=file:///srv/rpms\ngpgcheck=0\n' >/etc/yum.repos.d/own.repo; dnf -q makecache"#;

fn with_debs() -> Site {
    let hosts = Hosts::for_test(1, &[]);
    hosts.remove_debian_sources(0);
    hosts.sh(0, DEBS);
    Site::on(hosts, "apt-get")
}

/// Lists the installed packages by their apt names.
fn installed_debs(site: &Site) -> String {
    let listed = "dpkg-query -W -f '${Package}:${Architecture}\\n' 'x-*' | sed \"s/:$(dpkg --print-architecture)//\" | sort | xargs";
    site.hosts.sh(0, listed).trim().to_owned()
}

/// Plans these tasks, and applies the saved plan. Returns the packages that each task changes.
fn plan_and_apply(site: &Site, tasks: &[Value]) -> Vec<String> {
    let (planned, _) = site.plan(&json!([play(tasks)]));
    site.engine(&["apply", "plan.json"]);
    planned
}

/// Removes all tasks from the playbook and prunes their packages.
fn prune(site: &Site, code: i32) {
    site.plan(&json!([play(&[json!({"ping": {}})])]));
    site.engine_with_exit(
        code,
        &["apply", "--yes", "-i", "hosts.yaml", "--prune", "--prune-packages", "--prune-max", "99"],
    );
}

#[test]
#[ignore = "needs test hosts"]
fn apt_distinguishes_architectures() {
    let site = with_debs();
    let tasks = ["x-one:i386", "x-two", "x-game", "x-game", "x-three:native"].map(install);
    assert_eq!(
        plan_and_apply(&site, &tasks),
        ["x-one:i386", "x-two", "x-game:i386 x-three:i386", "x-three"]
    );
    assert_eq!(
        installed_debs(&site),
        "x-game:i386 x-one x-one:i386 x-three x-three:i386 x-two x-two:i386"
    );
    assert_eq!(site.plan(&json!([play(&tasks)])).0, [""; 0]);
    prune(&site, 0);
    assert_eq!(installed_debs(&site), "x-one x-two:i386");

    let absent = |name: &str| json!({"apt": {"name": name, "state": "absent"}});
    let file = json!({"apt": {"deb": "/srv/repository/x-one_1_i386.deb"}});
    let tasks = [
        absent("x-two,x-*:all"),
        install("x-game"),
        absent("x-game"),
        json!({"apt": {"autoremove": true}}),
        file,
        absent("x-t*:i386"),
    ];
    assert_eq!(
        plan_and_apply(&site, &tasks),
        ["x-game:i386 x-three:i386", "x-game:i386", "x-three:i386", "x-one:i386", "x-two:i386"]
    );
    assert_eq!(installed_debs(&site), "x-one x-one:i386");
}

#[test]
#[ignore = "needs test hosts"]
fn ledger_without_architectures_keeps_existing_packages() {
    let site = with_debs();
    site.hosts.sh(0, "apt-get -qq install x-three >/dev/null");
    plan_and_apply(&site, &["x-one:i386", "x-game"].map(install));
    // Rewrite the ledger in the format of 0.1.0.
    let file = site.hosts.root(0).join("var/lib/engine/ledger.json");
    let current: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    let deployment = &current["deployments"][0];
    let package = |name: &str, made: bool| json!({"kind": "package", "name": name, "made": made});
    let task = |index: usize, resources: [Value; 2]| {
        let copy_field =
            |key: &'static str| (key.to_owned(), deployment["tasks"][index][key].clone());
        let mut task = Value::Object(
            ["name", "place", "module", "identity", "args", "since", "set"]
                .into_iter()
                .map(copy_field)
                .collect(),
        );
        (task["project"], task["host"], task["resources"]) =
            (deployment["project"].clone(), deployment["host"].clone(), json!(resources));
        task
    };
    let tasks = [
        task(0, [package("x-one:i386", false), package("x-one", true)]),
        task(1, [package("x-game", true), package("x-three", true)]),
    ];
    let ledger = json!({"version": 1, "runs": [], "tasks": tasks});
    site.hosts.sh(0, &format!("cat >/var/lib/engine/ledger.json <<'END'\n{ledger}\nEND"));
    prune(&site, 2);
    assert_eq!(installed_debs(&site), "x-one x-one:i386 x-three x-three:i386 x-two:i386");
}

#[cfg(target_arch = "x86_64")]
#[test]
#[ignore = "needs test hosts"]
fn dnf_distinguishes_architectures() {
    let hosts = Hosts::for_test(1, &RPM_TOOLS);
    hosts.sh(0, RPMS);
    let site = Site::on(hosts, "dnf");
    let dnf = |name: &str, state: &str| json!({"dnf": {"name": name, "state": state, "disable_gpg_check": true}});
    let rpms =
        || site.hosts.sh(0, "rpm -qa --qf '%{NAME}.%{ARCH}\\n' | sort | xargs").trim().to_owned();
    assert_eq!(
        plan_and_apply(&site, &[dnf("lib", "present"), dnf("lib.i686", "present")]),
        ["lib", "lib.i686"]
    );
    assert_eq!(rpms(), "lib.i686 lib.x86_64");
    assert_eq!(
        plan_and_apply(&site, &[dnf("lib.i686", "absent"), dnf("lib", "present")]),
        ["lib.i686"]
    );
    assert_eq!(rpms(), "lib.x86_64");
}
