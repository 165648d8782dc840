//! Tasks that use the files of a package which the same plan installs, with and without `--observe`.

use super::plans::{Site, install, play};
use super::{RPM_TOOLS, take_run_count};
use serde_json::{Value, json};
use tests::{Hosts, Program, Run};

/// Every package has `/etc/NAME/main.conf` and a link to it. `scripted` edits that file when it is
/// installed, and creates links. `forged` is replaced after it is indexed, and `huge` is listed as
/// too large.
const DEBS: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
make() { mkdir -p $1/DEBIAN $1/etc/$1/real $1/lib/systemd/system; printf "user a\nport ${3:-1}\n" >$1/etc/$1/main.conf
  ln -sf main.conf $1/etc/$1/link; echo 1 >$1/etc/$1/key; chmod 640 $1/etc/$1/key; chgrp adm $1/etc/$1/key; echo 1 >$1/etc/$1/real/file
  printf '[Service]\nExecStart=/bin/sleep 999\n[Install]\nWantedBy=multi-user.target\n' >$1/lib/systemd/system/$1.service
  printf 'Package: %s\nVersion: 1:1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: for a test\n' $1 >$1/DEBIAN/control
  [ -z "$2" ] || { printf '#!/bin/sh\n%s\n' "$2" >$1/DEBIAN/postinst; chmod 755 $1/DEBIAN/postinst; }
  dpkg-deb -Znone -b $1 /srv/repository/${1}_1_all.deb >/dev/null; }
make plain; make forged; make huge
make scripted 'cd /etc/scripted; echo extra >>main.conf; chmod 644 key; ln -s key to-key; ln -s main.conf to-main; ln -s real to-real; ln -s real/file to-file; systemctl enable scripted'
(cd /srv/repository; for deb in *.deb; do size=$(stat -c %s $deb); [ $deb != huge_1_all.deb ] || size=200000000
  dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $size"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages)
make forged '' 7
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq update"#;

/// Lists what reading packages must neither change nor leave behind.
const FOOTPRINT: &str = "find /etc /tmp /var/cache/apt/archives /var/cache/dnf -type f -printf '%p %s %T@\\n' 2>/dev/null | sort; rpm -qa 2>/dev/null; true";

fn apt_site() -> Site {
    let hosts = Hosts::for_test(1, &[]);
    hosts.remove_debian_sources(0);
    hosts.sh(0, DEBS);
    Site::on(hosts, "apt-get")
}

/// Plans tasks into `plan.json`, and checks that the host is unchanged.
fn plan(site: &Site, tasks: &[Value], flags: &[&str]) -> Run {
    let directory = site.directory.path();
    std::fs::write(directory.join("site.yaml"), json!([play(tasks)]).to_string()).unwrap();
    let before = site.hosts.sh(0, FOOTPRINT);
    let args = [&["plan", "-i", "hosts.yaml", "--out", "plan.json"], flags].concat();
    let run = Program::engine(args, directory, directory).run().expect_exit(0);
    tests::poll_until(|| (site.hosts.sh(0, FOOTPRINT) == before).then_some(()))
        .expect("the plan leaves the host as it was");
    run
}

fn set_port(path: &str) -> Value {
    json!({"lineinfile": {"path": path, "regexp": "^port", "line": "port 2"}})
}

#[track_caller]
fn assert_shows(run: &Run, shown: &[&str], not_shown: &[&str]) {
    // The indentation of a diff is not the subject here.
    let all = format!("{}{}", run.out, run.err).replace("- ", "-").replace("+ ", "+");
    for text in shown {
        assert!(all.contains(text), "`{text}` is missing from:\n{all}");
    }
    for text in not_shown {
        assert!(!all.contains(text), "`{text}` is in:\n{all}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn an_observing_plan_reads_the_debs_that_it_installs() {
    let site = apt_site();
    let downloads = || take_run_count(&site.hosts, 0, " download ");
    let unrelated = json!({"copy": {"dest": "/root/note", "content": "x"}});
    plan(&site, &[install("plain"), unrelated], &["--observe"]);
    assert_eq!(downloads(), 0, "no task looks at the package's files");

    let facts = "key.stat.mode == '0640' and key.stat.gr_name == 'adm' and not other.stat.exists";
    let tasks = [
        install("plain"),
        install("scripted"),
        json!({"stat": {"path": "/etc/plain/key"}, "register": "key"}),
        json!({"stat": {"path": "/etc/plain/other"}, "register": "other"}),
        json!({"copy": {"dest": "/root/facts", "content": format!("facts are {{{{ {facts} }}}}\n")}}),
        set_port("/etc/plain/link"),
        json!({"file": {"path": "/etc/plain/never", "state": "absent"}}),
        json!({"replace": {"path": "/lib/systemd/system/plain.service", "regexp": "999", "replace": "5"}}),
        set_port("/etc/scripted/main.conf"),
        json!({"copy": {"dest": "/etc/scripted/key", "content": "2\n", "mode": "0600"}}),
        json!({"lineinfile": {"path": "/etc/scripted/to-file", "line": "more"}}),
        json!({"systemd": {"name": "scripted", "enabled": false}}),
    ];
    assert_shows(&plan(&site, &tasks, &[]), &[], &["-port 1", "facts are True"]);
    assert_eq!(downloads(), 0);
    let without_scripts = [&tasks[..1], &tasks[2..7]].concat();
    assert_shows(
        &plan(&site, &without_scripts, &["--observe"]),
        &["facts are True", "-port 1", "1 possible removal"],
        &["to remove", "cannot read"],
    );
    assert_eq!(downloads(), 1);
    assert_shows(
        &plan(&site, &tasks, &["--observe"]),
        &[
            // A script may create files in the directory of another package.
            "facts are (known after apply)",
            "-port 1",
            "-ExecStart=/bin/sleep 999",
        ],
        &["cannot read"],
    );
    assert_eq!(downloads(), 1);
    site.engine(&["apply", "plan.json"]);
    let state =
        "cat /etc/plain/main.conf /etc/scripted/main.conf; systemctl is-enabled scripted; true";
    assert_eq!(site.hosts.sh(0, state).trim(), "user a\nport 2\nuser a\nport 2\nextra\ndisabled");
}

#[test]
#[ignore = "needs test hosts"]
fn a_deb_that_cannot_be_verified_or_is_too_large_is_not_read() {
    let site = apt_site();
    let tasks = [
        json!({"apt": {"name": ["forged", "huge", "plain"]}}),
        set_port("/etc/forged/main.conf"),
        set_port("/etc/huge/main.conf"),
        set_port("/etc/plain/main.conf"),
    ];
    let causes = ["files of forged,", "Hash Sum mismatch", "files of huge,", "larger than 128 MiB"];
    let run = plan(&site, &tasks, &["--observe"]);
    assert_shows(&run, &causes, &["port 7", "files of plain"]);
    assert_shows(&run, &["-port 1"], &[]);

    site.hosts
        .sh(0, "cp /srv/repository/plain_1_all.deb /var/cache/apt/archives/plain_1%3a1_all.deb");
    take_run_count(&site.hosts, 0, " download ");
    let cached = [install("plain"), set_port("/etc/plain/main.conf")];
    assert_shows(&plan(&site, &cached, &["--observe"]), &["-port 1"], &[]);
    assert_eq!(take_run_count(&site.hosts, 0, " download "), 0, "apt's cache has the archive");
    site.hosts.sh(0, "apt-get clean");

    let distrust = "sed -i s/trusted/allow-insecure/ /etc/apt/sources.list.d/own.list; apt-get -qq update 2>/dev/null";
    site.hosts.sh(0, distrust);
    let edit = |task: Value| [task, set_port("/etc/plain/main.conf")];
    assert_shows(&plan(&site, &edit(install("plain")), &["--observe"]), &[], &["-port 1"]);
    for task in [
        json!({"apt": {"name": "plain", "allow_unauthenticated": true}}),
        json!({"apt": {"deb": "/srv/repository/plain_1_all.deb"}}),
    ] {
        assert_shows(&plan(&site, &edit(task), &["--observe"]), &["-port 1"], &[]);
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_applies_to_paths_that_a_new_package_makes_links() {
    let site = apt_site();
    let tasks = [
        install("scripted"),
        json!({"copy": {"dest": "/etc/scripted/to-key", "content": "2\n", "follow": true}}),
        set_port("/etc/scripted/to-main"),
        json!({"file": {"path": "/etc/scripted/to-file", "mode": "0600"}}),
        json!({"file": {"path": "/etc/scripted/to-real/new/deep", "state": "directory"}}),
        json!({"file": {"path": "/etc/scripted/to-real", "state": "directory", "group": "adm", "recurse": true}}),
    ];
    plan(&site, &tasks, &[]);
    site.engine(&["apply", "plan.json"]);
    let state =
        "cd /etc/scripted; cat key; grep port main.conf; stat -c '%a %G' real/file real/new/deep";
    assert_eq!(site.hosts.sh(0, state).trim(), "2\nport 2\n600 adm\n755 adm");

    // A path that the plan saw to be missing is not approved wherever it may lead later.
    let edit = json!({"lineinfile": {"path": "/root/seen", "line": "x", "create": true}});
    plan(&site, &[edit], &[]);
    site.hosts.sh(0, "ln -s /root/other /root/seen");
    let directory = site.directory.path();
    Program::engine(["apply", "plan.json"], directory, directory).run().expect_exit(5);
}

#[test]
#[ignore = "needs test hosts"]
fn a_declared_directory_may_have_the_files_of_a_new_package() {
    let site = apt_site();
    let tasks = [
        install("plain"),
        json!({"file": {"path": "/etc/plain", "state": "directory"}}),
        json!({"stat": {"path": "/etc/plain/main.conf"}, "register": "file"}),
        json!({"copy": {"dest": "/root/found", "content": "yes"}, "when": "file.stat.exists"}),
        json!({"file": {"path": "/etc/plain/key", "state": "absent"}}),
    ];
    plan(&site, &tasks, &[]);
    site.engine(&["apply", "plan.json"]);
    assert_eq!(site.hosts.sh(0, "cat /root/found; test ! -e /etc/plain/key"), "yes");
}

#[test]
#[ignore = "needs test hosts"]
fn a_fresh_host_can_be_queried_for_a_unit() {
    let site = Site::on(Hosts::for_test(1, &[]), "apt-get");
    let header = "{{ 'by ' + template_uid }}, {{ unit.status.ActiveState }}\n";
    std::fs::write(site.directory.path().join("header.j2"), header).unwrap();
    let tasks = [
        json!({"systemd": {"name": "not-installed"}, "register": "unit"}),
        json!({"template": {"src": "header.j2", "dest": "/root/header"}}),
    ];
    assert_shows(&plan(&site, &tasks, &[]), &["by root, inactive"], &[]);
    site.engine(&["apply", "plan.json"]);
    assert_eq!(site.hosts.sh(0, "cat /root/header").trim(), "by root, inactive");
}

/// `web` needs `codec`, and its script edits its file. The repository is served over HTTP, so that dnf
/// really downloads.
const RPMS: &str = r#"set -e; mkdir -p /srv/rpms /etc/yum.repos.d; cd "$(mktemp -d)"
make() { printf "Name: $1\nEpoch: 2\nVersion: 1\nRelease: 1\nSummary: x\nLicense: x\nBuildArch: noarch\n$2\n%%description\nx\n%%install\nmkdir -p %%{buildroot}/etc/$1\n(echo user a; echo port 1) >%%{buildroot}/etc/$1/main.conf\n$3\n%%files\n%%attr(644,root,adm) /etc/$1/main.conf\n" >$1.spec
  rpmbuild -bb --quiet --define "_rpmdir /srv/rpms" $1.spec >/dev/null 2>&1; }
make codec; make forged; make web 'Requires: codec' '%%post -p <lua>\nlocal f = io.open("/etc/web/main.conf", "a"); f:write("extra"); f:close()'
createrepo_c -q /srv/rpms
printf 7 | dd of=/srv/rpms/noarch/forged-1-1.noarch.rpm bs=1 seek=20 conv=notrunc status=none
systemd-run -q -p StandardError=append:/run/requests python3 -m http.server -b 127.0.0.1 -d /srv/rpms 8000
printf '[own]\nname=own\nbaseurl=http://127.0.0.1:8000\ngpgcheck=0\n' >/etc/yum.repos.d/own.repo"#;

/// Requires signatures by a key that the repository offers, but that rpm has not imported.
const REQUIRE_SIGNATURES: &str = r#"set -e; export GNUPGHOME=/run/keys; mkdir -m 700 $GNUPGHOME
gpg -q --batch --passphrase '' --quick-generate-key packager rsa2048 2>/dev/null; gpg -a --export >/srv/key
sed -i 's/gpgcheck=0/gpgcheck=1/; $a gpgkey=file:///srv/key' /etc/yum.repos.d/own.repo"#;

const SIGN_RPMS: &str = r#"set -e; export GNUPGHOME=/run/keys
rpmsign --define '_gpg_name packager' --define '__gpg /usr/bin/gpg' --addsign /srv/rpms/noarch/[cw]*.rpm >/dev/null 2>&1; createrepo_c -q /srv/rpms
dnf -q --refresh makecache"#;

#[test]
#[ignore = "needs test hosts"]
fn an_observing_plan_reads_the_rpms_that_it_installs() {
    let hosts = Hosts::for_test(1, &RPM_TOOLS);
    hosts.sh(0, RPMS);
    tests::poll_until(|| hosts.run(0, "dnf -q makecache").unwrap().status.success().then_some(()))
        .expect("the repository is served");
    let site = Site::on(hosts, "dnf");
    let dnf = |name: &str| json!({"dnf": {"name": name}});
    let tasks = [
        dnf("codec"),
        json!({"stat": {"path": "/etc/codec/main.conf"}, "register": "file"}),
        json!({"copy": {"dest": "/root/facts", "content": "group {{ file.stat.gr_name }}\n"}}),
        dnf("web"),
        set_port("/etc/web/main.conf"),
    ];
    let forged = [dnf("forged"), set_port("/etc/forged/main.conf")];
    assert_shows(&plan(&site, &forged, &["--observe"]), &["files of forged,"], &["-port 1"]);

    site.hosts.sh(0, REQUIRE_SIGNATURES);
    let unsigned = plan(&site, &tasks, &["--observe"]);
    assert_shows(&unsigned, &["files of web,", "GPG check FAILED"], &["-port 1"]);

    site.hosts.sh(0, SIGN_RPMS);
    assert_shows(&plan(&site, &tasks, &["--observe"]), &["import keys"], &["-port 1"]);

    site.hosts.sh(0, "rpm --import /srv/key; : >/run/requests");
    assert_shows(&plan(&site, &tasks, &["--observe"]), &["group adm", "-port 1"], &["cannot read"]);
    assert_eq!(site.hosts.sh(0, "grep -c 'GET.*rpm ' /run/requests").trim(), "2");
    site.engine(&["apply", "plan.json"]);
    assert_eq!(site.hosts.sh(0, "cat /etc/web/main.conf").trim(), "user a\nport 2\nextra");
}

#[test]
#[ignore = "needs test hosts"]
fn only_one_host_downloads_each_archive() {
    let hosts = Hosts::for_test(3, &[]);
    for (index, port) in [1, 1, 5].into_iter().enumerate() {
        hosts.remove_debian_sources(index);
        // The last host's repository has other content under the same name and version.
        let script = DEBS.replace("make plain;", &format!("make plain '' {port};"));
        hosts.sh(index, &format!("export SOURCE_DATE_EPOCH=1; {script}"));
    }
    (1..3).for_each(|index| super::log_runs(&hosts, index, "apt-get"));
    let site = Site::on(hosts, "apt-get");
    let run = plan(&site, &[install("plain"), set_port("/etc/plain/main.conf")], &["--observe"]);
    assert_shows(&run, &["-port 1", "-port 5"], &["cannot read"]);
    let [first, second, third] =
        [0, 1, 2].map(|index| take_run_count(&site.hosts, index, " download "));
    assert_eq!((first + second, third), (1, 1));
    site.engine(&["apply", "plan.json"]);
}

#[test]
#[ignore = "needs test hosts"]
fn new_package_lists_allow_no_older_version_and_no_silent_upgrade() {
    let site = apt_site();
    let publish = |first: u8, second: u8| {
        let script = format!(
            r#"set -e; cd /srv/repository; rm -rf ./* ; for entry in first:{first} second:{second}; do name=${{entry%:*}}; mkdir -p $name/DEBIAN
  printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: d\n' $name ${{entry#*:}} >$name/DEBIAN/control
  dpkg-deb -b $name >/dev/null; dpkg-deb -f $name.deb; echo "Filename: ./$name.deb"; echo "Size: $(stat -c %s $name.deb)"
  echo "SHA256: $(sha256sum $name.deb | cut -d' ' -f1)"; echo; done | gzip >Packages.gz; touch -d @{first}{second}000 Packages.gz"#
        );
        site.hosts.sh(0, &script);
    };
    let upgrade = [json!({"apt": {"upgrade": "dist", "update_cache": true}})];
    publish(1, 1);
    site.hosts.sh(0, "dpkg -i /srv/repository/*.deb");
    for (first, second, flags, code, versions) in
        [(2, 1, &[][..], 5, "11"), (4, 2, &["--strict"], 5, "11"), (4, 2, &[], 0, "42")]
    {
        publish(3, 1);
        site.hosts.sh(0, "apt-get -qq update");
        assert_shows(&plan(&site, &upgrade, flags), &["3 or newer"], &["second"]);
        publish(first, second);
        let directory = site.directory.path();
        let run =
            Program::engine(["apply", "plan.json"], directory, directory).run().expect_exit(code);
        assert_eq!(run.err.contains("Not in the plan, but needed"), code == 0, "{}", run.err);
        assert_eq!(site.hosts.sh(0, "dpkg-query -Wf '${Version}' first second"), versions);
    }
}
