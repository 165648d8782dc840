//! Package tasks give the same results with and without pipelining. A plan resolves their packages
//! together; an apply installs them task by task.

mod architectures;
mod constraints;
mod environment;
mod lists;
mod observe;
mod plans;

use serde_json::{Value, json};
use tests::{Hosts, Program};

/// Builds fourteen packages: some have dependencies, and one fails to configure. One more is left
/// unpacked but unconfigured.
const REPOSITORY: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
make() { mkdir -p $1/DEBIAN $1/usr/share/$1; echo $1 >$1/usr/share/$1/name
  printf 'Package: %s\nVersion: 1.0\nArchitecture: all\nMaintainer: a <a@example.org>\nDepends: %s\nDescription: for a test\n' $1 "$2" | sed '/^Depends: $/d' >$1/DEBIAN/control
  [ -z "$3" ] || { printf '#!/bin/sh\n%s\n' "$3" >$1/DEBIAN/postinst; chmod 755 $1/DEBIAN/postinst; }
  dpkg-deb -b $1 /srv/repository/${1}_1.0_all.deb >/dev/null; }
make fruit-melon; dpkg --unpack /srv/repository/fruit-melon_1.0_all.deb >/dev/null
make fruit-stone; make fruit-skin fruit-stone; make fruit-plum "fruit-skin, fruit-stone"; make fruit-sour "" "echo too sour >&2; exit 1"
for name in apple pear quince cherry peach lemon lime orange fig grape; do make fruit-$name "fruit-skin | fruit-none"; done
cd /srv/repository
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq -o Dir::Etc::sourcelist=sources.list.d/own.list -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 update"#;

/// The order matters: first a package with dependencies, then one of those dependencies, and the
/// failing package among the rest.
const PACKAGE_NAMES: [&str; 14] = [
    "plum", "skin", "apple", "pear", "quince", "sour", "cherry", "peach", "lemon", "lime",
    "orange", "stone", "fig", "grape",
];

/// Installs all packages, in a loop or with one task each. `sequential` disables pipelining, so that
/// apt is asked about one package at a time.
fn playbook(looped: bool, sequential: bool) -> String {
    let task = |name: &str, number: usize| {
        let mut task = json!({"apt": {"name": format!("fruit-{name}")}, "register": format!("result{number}"), "ignore_errors": true,
            "until": format!("result{number} is success"), "retries": 1, "delay": 0, "notify": format!("after {name}")});
        if sequential {
            task["throttle"] = json!(1);
        }
        task
    };
    let mut tasks: Vec<Value> =
        PACKAGE_NAMES.iter().enumerate().map(|(number, name)| task(name, number)).collect();
    let mut output = format!(
        "[{}]",
        (0..PACKAGE_NAMES.len())
            .map(|number| format!("result{number}"))
            .collect::<Vec<_>>()
            .join(", ")
    );
    if looped {
        let mut task = task("{{ item }}", 0);
        task["loop"] = json!(PACKAGE_NAMES);
        (tasks, output) = (vec![task], "result0.results".into());
    }
    // Omit `changed` for failed tasks. That lookup has a short timeout, so its result depends on
    // the host's load.
    let reported = format!(
        "{{% for one in {output} %}}{{{{ 'failed' if one.failed | default(false) else one.changed }}}}\n{{% endfor %}}"
    );
    tasks.push(json!({"copy": {"dest": "/srv/told", "content": reported}}));
    let handler = |name: &str| json!({"name": format!("after {name}"), "command": format!("touch /srv/handled-{name}")});
    let handlers: Vec<Value> = PACKAGE_NAMES.iter().map(|name| handler(name)).collect();
    format!(
        "{:#}",
        json!([{"hosts": "all", "gather_facts": false, "tasks": tasks, "handlers": handlers}])
    )
}

#[test]
#[ignore = "needs test hosts"]
fn package_tasks_that_are_sent_ahead_run_one_after_another() {
    let hosts = Hosts::for_test(4, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let mut results = Vec::new();
    for (host, (looped, sequential)) in
        [(true, false), (true, true), (false, false), (false, true)].into_iter().enumerate()
    {
        hosts.remove_debian_sources(host);
        hosts.sh(host, REPOSITORY);
        std::fs::write(directory.path().join("site.yaml"), playbook(looped, sequential)).unwrap();
        let apply = || {
            let limit = format!("node-{host}");
            Program::engine(
                ["apply", "--yes", "-i", "hosts.yaml", "site.yaml", "--limit", &limit],
                directory.path(),
                directory.path(),
            )
            .run()
        };
        let first = apply().expect_exit(0);
        assert!(
            first.printed().contains("too sour"),
            "the package's own task reports the cause:\n{}",
            first.err
        );
        let runs: usize =
            hosts.sh(host, "grep -c Start-Date /var/log/apt/history.log").trim().parse().unwrap();
        let reported = hosts.sh(host, "cat /srv/told");
        let state = hosts.sh(host, "dpkg -l 'fruit-*'; apt-mark showmanual; ls /srv");
        apply().expect_exit(0);
        let again = hosts.sh(host, "cat /srv/told");
        assert!(!again.contains("True"), "nothing changes again:\n{again}");
        results.push(([reported, state, again], runs));
    }
    let [together, alone, tasks_together, tasks_alone] = &results[..] else { panic!("four hosts") };
    assert_eq!(together.0, alone.0, "with a loop");
    assert_eq!(tasks_together.0, tasks_alone.0, "with separate tasks");
    assert_eq!(
        together.0[0].lines().filter(|line| *line == "True").count(),
        PACKAGE_NAMES.len() - 1,
        "{results:?}"
    );
    assert_eq!((together.1, tasks_together.1), (alone.1, tasks_alone.1), "transactions");
}

/// A host with outdated packages: `new` needs an upgrade of `lib`, which upgrades three other
/// packages, `watch` replaces `clock`, and `sundial` replaces `watch`.
const OUTDATED_PACKAGES: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
make() { mkdir -p $1/DEBIAN; printf "Package: x-$1\nVersion: $2\nArchitecture: all\nMaintainer: a <a@example.org>\n$3Description: for a test\n" >$1/DEBIAN/control
  dpkg-deb -b $1 $to/x-$1_$2_all.deb >/dev/null; }
to=.; make lib 1; make lib-dev 1 'Depends: x-lib (= 1)\n'; make lib-doc 1 'Source: x-lib\n'; make plugin 1; make other 1
make clock 1 'Provides: x-time\n'; make clock-face 1 'Depends: x-clock\n'; dpkg -i *.deb >/dev/null
to=/srv/repository; make lib 2 'Breaks: x-plugin (<< 2)\n'; make lib-dev 2 'Depends: x-lib (= 2)\n'; make lib-doc 2 'Source: x-lib\n'; make plugin 2; make other 2
make old 1 'Depends: x-lib (>= 1), x-part\n'; make new 1 'Depends: x-lib (>= 2)\n'; make watch 1 'Conflicts: x-time\n'; make sundial 1 'Conflicts: x-watch\n'
for name in part a b c d e f; do make $name 1; done
cd /srv/repository
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq -o Dir::Etc::sourcelist=sources.list.d/own.list -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 update"#;

/// The packages that each task of a plan changes on a host.
fn packages_by_task(plan: &str, host: &str) -> Vec<String> {
    let plan: Value = serde_json::from_str(plan).unwrap();
    let packages = |task: &Value| {
        let changes = task["hosts"][host]["changes"].as_array().into_iter().flatten();
        let mut names: Vec<&str> = changes.map(|change| change["name"].as_str().unwrap()).collect();
        names.sort_unstable();
        names.join(" ")
    };
    plan["plays"][0]["tasks"].as_array().unwrap().iter().map(packages).collect()
}

#[test]
#[ignore = "needs test hosts"]
fn a_plan_resolves_upgrades_removals_and_unknown_packages_together() {
    let hosts = Hosts::for_test(2, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let names =
        ["x-old", "x-part", "x-new", "x-a", "x-watch", "x-b", "x-c", "x-sundial", "x-d", "x-none"];
    let [together, alone] = [false, true].map(|sequential| {
        let (host, limit) = (usize::from(sequential), format!("node-{}", usize::from(sequential)));
        hosts.remove_debian_sources(host);
        hosts.sh(host, OUTDATED_PACKAGES);
        log_runs(&hosts, host, "apt-get");
        let engine = |args: &[&str], names: &[&str]| {
            std::fs::write(
                directory.path().join("site.yaml"),
                package_playbook("apt", names, sequential),
            )
            .unwrap();
            let args = args.iter().copied().chain(["-i", "hosts.yaml", "--limit", &limit]);
            Program::engine(args, directory.path(), directory.path()).run().expect_exit(0).out
        };
        let plan = packages_by_task(
            &engine(&["plan", "--format", "json"], &[&names[..7], &names[8..]].concat()),
            &limit,
        );
        let simulations = take_run_count(&hosts, host, "--simulate|--print-uris");
        engine(&["apply", "--yes"], &names);
        let state = hosts.sh(host, "cat /srv/told; dpkg-query -W 'x-*'; apt-mark showmanual");
        let transactions = hosts
            .sh(host, "grep -c Start-Date /var/log/apt/history.log")
            .trim()
            .parse::<usize>()
            .unwrap();
        (
            (plan, state),
            [simulations, take_run_count(&hosts, host, "--simulate|--print-uris"), transactions],
        )
    });
    assert_eq!(together.0, alone.0);
    assert_eq!(
        together.0.0[2..5],
        ["x-lib x-lib-dev x-lib-doc x-new x-plugin", "x-a", "x-clock x-clock-face x-watch"]
    );
    // The apply simulates only `x-none`: to explain its failure, and to record for `drift` that it
    // was left missing.
    assert_eq!(
        (together.1, alone.1),
        ([2, 2, 8], [8, 2, 8]),
        "simulations of the plan, those of the apply, and transactions"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn a_saved_plan_installs_what_was_reviewed_and_nothing_else() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    hosts.remove_debian_sources(0);
    hosts.sh(0, OUTDATED_PACKAGES);
    let engine = |args: &[&str]| {
        Program::engine(args.iter().copied(), directory.path(), directory.path()).run()
    };
    let each = |names: &[&str]| json!({"apt": {"name": "{{ item }}"}, "loop": names});
    let save = |tasks: Value| {
        std::fs::write(
            directory.path().join("site.yaml"),
            json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string(),
        )
        .unwrap();
        engine(&["plan", "-i", "hosts.yaml", "--out", "plan.json"]).expect_exit(0);
    };
    // One item names a dependency of an earlier item, and one task removes what an earlier task
    // installs.
    let removes = json!({"apt": {"name": "x-b", "state": "absent"}});
    save(json!([each(&["x-a", "x-new", "x-b", "x-watch"]), each(&["x-old", "x-part"]), removes]));
    engine(&["apply", "plan.json"]).expect_exit(0);
    assert_eq!(
        hosts.sh(0, "grep -c Start-Date /var/log/apt/history.log").trim(),
        "6",
        "five installations and the removal"
    );

    // The first task changes the last item's dependencies, which no plan can predict.
    let add_dependency = json!({"lineinfile": {
        "path": "/srv/repository/Packages", "insertafter": "^Package: x-e$", "line": "Depends: x-f",
    }});
    save(json!([add_dependency, each(&["x-c", "x-d", "x-e"])]));
    hosts.sh(
        0,
        r#"echo 'DPkg::Pre-Install-Pkgs { "cat >>/run/offered"; };' >/etc/apt/apt.conf.d/99own"#,
    );
    let refused = engine(&["apply", "--strict", "plan.json"]).expect_exit(5);
    assert!(refused.err.contains("package x-f: expected no change"), "{}", refused.err);
    assert_eq!(
        hosts.sh(0, "xargs -n1 basename </run/offered").trim(),
        "x-c_1_all.deb\nx-d_1_all.deb",
        "no hook has seen more"
    );
}

/// `base` installs a pin that holds `tool` at version 1.
const PINNED: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
make() { mkdir -p $1/DEBIAN; printf "Package: x-$1\nVersion: $2\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: for a test\n" >$1/DEBIAN/control
  dpkg-deb -b $1 /srv/repository/x-$1_$2_all.deb >/dev/null; }
mkdir -p base/etc/apt/preferences.d; printf 'Package: x-tool\nPin: version 1\nPin-Priority: 1001\n' >base/etc/apt/preferences.d/x-tool
make base 1; make tool 1; make tool 2; cd /srv/repository
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq -o Dir::Etc::sourcelist=sources.list.d/own.list -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 update"#;

#[test]
#[ignore = "needs test hosts"]
fn a_pin_that_one_task_installs_applies_to_the_next() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    std::fs::write(
        directory.path().join("site.yaml"),
        package_playbook("apt", &["x-base", "x-tool"], false),
    )
    .unwrap();
    hosts.remove_debian_sources(0);
    hosts.sh(0, PINNED);
    Program::engine(["apply", "--yes", "-i", "hosts.yaml"], directory.path(), directory.path())
        .run()
        .expect_exit(0);
    assert_eq!(hosts.sh(0, "dpkg-query -W x-tool").trim(), "x-tool\t1");
}

#[test]
#[ignore = "needs test hosts"]
fn a_removal_that_an_earlier_task_enables_is_not_planned_as_an_installation() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let tasks = json!([
        {"shell": "apt-mark unhold x-tool"},
        {"apt": {"name": "x-tool", "state": "absent"}},
    ]);
    let playbook = json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]);
    std::fs::write(directory.path().join("site.yaml"), playbook.to_string()).unwrap();
    hosts.remove_debian_sources(0);
    hosts.sh(0, PINNED);
    hosts.sh(0, "apt-get -qy install x-tool && apt-mark hold x-tool");
    let engine = |args: &[&str]| Program::engine(args, directory.path(), directory.path()).run();
    let plan = engine(&["plan", "-i", "hosts.yaml", "--out", "plan.json"]).expect_exit(0);
    assert!(plan.out.contains("? apt x-tool"), "{}", plan.out);
    engine(&["plan", "-i", "hosts.yaml", "--fail-on", "remove"]).expect_exit(6);
    engine(&["apply", "plan.json"]).expect_exit(0);
    hosts.sh(0, "! dpkg -s x-tool");
}

#[test]
#[ignore = "needs test hosts"]
fn apt_installs_even_if_its_hook_fails() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    hosts.remove_debian_sources(0);
    hosts.sh(0, OUTDATED_PACKAGES);
    let apply = |names: &[&str]| {
        std::fs::write(directory.path().join("site.yaml"), package_playbook("apt", names, false))
            .unwrap();
        let applied = Program::engine(
            ["apply", "--yes", "-i", "hosts.yaml"],
            directory.path(),
            directory.path(),
        )
        .run()
        .expect_exit(0);
        (hosts.sh(0, "cat /srv/told"), applied.printed())
    };
    // The host's own hook reads its standard input to the end.
    hosts.sh(0, r#"echo 'DPkg::Pre-Invoke { "cat"; };' >/etc/apt/apt.conf.d/99own; rm /srv/repository/x-b_*"#);
    let (reported, output) = apply(&["x-a", "x-b", "x-c"]);
    assert_eq!(reported.trim(), "x-a True\nx-b failed\nx-c True");
    assert!(output.contains("Failed to fetch") && !output.contains("engine_hook"), "{output}");

    let closes = r#"#!/bin/bash\nfor file in {100..120}; do exec {file}>&-; done\nexec /usr/bin/apt-get "$@"\n"#;
    hosts.sh(0, &format!("printf '{closes}' >/usr/local/sbin/apt-get; chmod 755 /usr/local/sbin/apt-get; : >/var/log/apt/history.log"));
    assert_eq!(apply(&["x-d", "x-e"]).0.trim(), "x-d True\nx-e True");
    assert_eq!(
        hosts.sh(0, "grep Commandline /var/log/apt/history.log | grep -vc engine_hook").trim(),
        "2"
    );
}

/// An unnamed repository, whose package could install files anywhere.
const UNNAMED_REPOSITORY: &str = r#"set -e; mkdir -p /srv/repository; cd "$(mktemp -d)"
mkdir -p tool/DEBIAN tool/etc/elsewhere; echo 1 >tool/etc/elsewhere/settings
printf 'Package: tool\nVersion: 1.0\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: for a test\n' >tool/DEBIAN/control
dpkg-deb -b tool /srv/repository/tool_1.0_all.deb >/dev/null; cd /srv/repository
(dpkg-deb -f tool_1.0_all.deb; echo "Filename: ./tool_1.0_all.deb"; echo "Size: $(stat -c %s tool_1.0_all.deb)"; echo "SHA256: $(sha256sum tool_1.0_all.deb | cut -d' ' -f1)") >Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq -o Dir::Etc::sourcelist=sources.list.d/own.list -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 update"#;

#[test]
#[ignore = "needs test hosts"]
fn an_unread_package_of_an_unnamed_repository_may_install_files_anywhere() {
    let hosts = Hosts::for_test(1, &[]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    hosts.sh(0, UNNAMED_REPOSITORY);
    let copy = |dest: &str| json!({"copy": {"dest": dest, "content": "2\n"}});
    let tasks =
        json!([{"apt": {"name": "tool"}}, copy("/etc/elsewhere/settings"), copy("/srv/own")]);
    std::fs::write(
        directory.path().join("site.yaml"),
        json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string(),
    )
    .unwrap();
    let possible_package_files = || {
        let plan = Program::engine(
            ["plan", "-i", "hosts.yaml", "site.yaml", "--format", "json"],
            directory.path(),
            directory.path(),
        )
        .run();
        let plan: Value = serde_json::from_str(&plan.expect_exit(0).out).unwrap();
        let tasks = plan["plays"][0]["tasks"].as_array().unwrap().clone();
        let new = tasks.iter().flat_map(|task| {
            task["hosts"]["node-0"]["changes"].as_array().cloned().unwrap_or_default()
        });
        new.filter(|change| change["brought_by"] == "the package tool")
            .map(|change| change["name"].clone())
            .collect::<Vec<_>>()
    };
    assert_eq!(possible_package_files(), ["/etc/elsewhere/settings", "/srv/own"]);
    hosts.sh(0, "apt-get -qq -y install tool >/dev/null");
    assert_eq!(possible_package_files(), [""; 0]);
}

/// The tools for building and installing RPM packages.
const RPM_TOOLS: [&str; 4] = ["dnf", "rpm", "createrepo-c", "zypper"];

/// Builds RPM packages in a dnf repository: `web` and `shop` require `lib`, and `mail` is resolved
/// through a virtual provide.
const RPMS: &str = r#"set -e; mkdir -p /srv/rpms /etc/yum.repos.d; cd "$(mktemp -d)"
make() { printf 'Name: %s\nVersion: 1\nRelease: 1\nSummary: x\nLicense: x\nBuildArch: noarch\n%s\n%%description\nx\n%%files\n' $1 "$2" >$1.spec
  rpmbuild -bb --quiet --define "_rpmdir /srv/rpms" $1.spec >/dev/null 2>&1; }
make lib; make web 'Requires: lib'; make shop 'Requires: lib'; make mail 'Provides: smtp-server'; make blog 'Requires: smtp-server'
createrepo_c -q /srv/rpms
printf '[own]\nname=own\nbaseurl=file:///srv/rpms\ngpgcheck=0\n' >/etc/yum.repos.d/own.repo"#;

#[test]
#[ignore = "needs test hosts"]
fn dnf_tasks_that_are_sent_ahead_run_one_after_another() {
    let hosts = Hosts::for_test(2, &RPM_TOOLS);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let playbook = |sequential: bool| {
        let task = |name: &str| {
            let mut task = json!({"dnf": {"name": name, "disable_gpg_check": true}, "register": name, "ignore_errors": true});
            if sequential {
                task["throttle"] = json!(1);
            }
            task
        };
        let names = ["web", "lib", "shop", "nowhere", "blog", "mail"];
        let mut tasks: Vec<Value> = names.iter().map(|name| task(name)).collect();
        let reported = names
            .map(|name| format!("{name}: {{{{ {name}.changed }}}} {{{{ {name}.results }}}}\n"))
            .concat();
        tasks.push(json!({"copy": {"dest": "/srv/told", "content": reported}}));
        json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string()
    };
    let seen = [false, true].map(|sequential| {
        let host = usize::from(sequential);
        hosts.sh(host, RPMS);
        std::fs::write(directory.path().join("site.yaml"), playbook(sequential)).unwrap();
        let limit = format!("node-{host}");
        let args = ["apply", "--yes", "-i", "hosts.yaml", "site.yaml", "--limit", &limit];
        Program::engine(args, directory.path(), directory.path()).run().expect_exit(0);
        let runs = hosts.sh(host, "dnf history list | grep -cE '^ *[0-9]+ '");
        (hosts.sh(host, "cat /srv/told; rpm -qa | sort"), runs.trim().parse::<usize>().unwrap())
    });
    assert_eq!(seen[0], seen[1]);
    let together = &seen[0].0;
    assert!(
        together.contains("web: True ['Installed: lib-1-1.noarch', 'Installed: web-1-1.noarch']")
            && together.contains("lib: False")
    );
}

/// More RPM packages: one has a weak dependency, one requires another package's file, and one is
/// pulled in by `Supplements`.
const MORE_RPMS: &str = r#"
make docs; make wiki 'Recommends: docs'; make chat 'Requires: lib, (docs if wiki)'; make news 'Requires: web'; make site 'Requires: /opt/runner'
printf 'Name: runner\nVersion: 1\nRelease: 1\nSummary: x\nLicense: x\nBuildArch: noarch\n%%description\nx\n%%install\nmkdir -p %%{buildroot}/opt; touch %%{buildroot}/opt/runner\n%%files\n/opt/runner\n' >runner.spec
rpmbuild -bb --quiet --define "_rpmdir /srv/rpms" runner.spec >/dev/null 2>&1
make game; make game-levels 'Supplements: game'
for number in 1 2 3 4 5 6; do make tool$number 'Requires: lib'; done
createrepo_c -q /srv/rpms; dnf -q makecache"#;

/// Wraps a program so that it logs each invocation; [`take_run_count`] counts them.
fn log_runs(hosts: &Hosts, host: usize, program: &str) {
    let wrapper =
        format!("#!/bin/sh\nprintf \"%s\\n\" \"$*\" >>/run/runs\nexec /usr/bin/{program} \"$@\"");
    hosts.sh(host, &format!("echo '{wrapper}' >/usr/local/sbin/{program}; chmod 755 /usr/local/sbin/{program}; : >/run/runs"));
}

/// Counts the invocations that match `pattern` since the last count.
fn take_run_count(hosts: &Hosts, host: usize, pattern: &str) -> usize {
    hosts
        .sh(host, &format!("grep -cE -- '{pattern}' /run/runs; : >/run/runs"))
        .trim()
        .parse()
        .unwrap()
}

/// Builds a playbook with one task per package and a final task that records their results.
/// `sequential` disables pipelining.
fn package_playbook(module: &str, names: &[&str], sequential: bool) -> String {
    let task = |(number, name): (usize, &&str)| {
        let mut task = json!({module: {"name": name}, "register": format!("result{number}"), "ignore_errors": true});
        if sequential {
            task["throttle"] = json!(1);
        }
        task
    };
    let mut tasks: Vec<Value> = names.iter().enumerate().map(task).collect();
    let reported = |(number, name)| {
        format!(
            "{name} {{{{ 'failed' if result{number} is failed else result{number}.changed }}}}\n"
        )
    };
    tasks.push(json!({"copy": {"dest": "/srv/told", "content": names.iter().enumerate().map(reported).collect::<String>()}}));
    json!([{"hosts": "all", "gather_facts": false, "tasks": tasks}]).to_string()
}

#[test]
#[ignore = "needs test hosts"]
fn plan_resolves_all_dnf_packages_once_and_attributes_them_to_tasks() {
    let hosts = Hosts::for_test(1, &RPM_TOOLS);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    hosts.sh(0, &format!("{RPMS}{MORE_RPMS}"));
    log_runs(&hosts, 0, "dnf");
    let plan = |names: &[&str], sequential: bool| {
        std::fs::write(
            directory.path().join("site.yaml"),
            package_playbook("dnf", names, sequential),
        )
        .unwrap();
        let plan = Program::engine(
            ["plan", "-i", "hosts.yaml", "--format", "json"],
            directory.path(),
            directory.path(),
        )
        .run()
        .expect_exit(0);
        (packages_by_task(&plan.out, "node-0"), take_run_count(&hosts, 0, "."))
    };
    let tools = ["tool1", "tool2", "tool3", "tool4", "tool5", "tool6"];
    let names = [
        &["news", "chat", "site", "wiki", "runner", "shop", "blog", "mail", "nowhere"][..],
        &tools,
    ]
    .concat();
    let ((together, few), (alone, many)) = (plan(&names, false), plan(&names, true));
    assert_eq!(together, alone);
    assert_eq!(together[..4], ["lib news web", "chat", "runner site", "docs wiki"]);
    assert!(few * 3 < many * 2, "{few} runs of dnf in place of {many}");
    assert_eq!(plan(&tools, false).1, 2, "one for the packages, one for their dependencies");
    assert_eq!(
        plan(&["tool1", "game", "tool2"], false).0[..3],
        ["lib tool1", "game game-levels", "tool2"]
    );
}

/// Adds the packages of [`RPMS`] as a zypper repository. zypper expects the RPM database at SUSE's
/// path.
const ZYPPER_SETUP: &str = "
mkdir -p /etc/rpm; echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros; rpm --initdb
zypper -q addrepo --no-gpgcheck file:///srv/rpms own; zypper -q refresh";

/// The same packages in a pacman repository.
const PACMAN_SETUP: &str = r#"set -e; mkdir -p /srv/packages /var/lib/pacman; cd "$(mktemp -d)"
make() { printf 'pkgname = %s\npkgver = 1-1\narch = any\nsize = 0\n%s\n' $1 "$2" >.PKGINFO; bsdtar -czf /srv/packages/$1-1-1-any.pkg.tar.gz .PKGINFO; }
make lib; make web 'depend = lib'; make shop 'depend = lib'; make mail 'provides = smtp-server'; make blog 'depend = smtp-server'
repo-add -q /srv/packages/own.db.tar.gz /srv/packages/*.pkg.tar.gz
printf '[options]\nArchitecture = auto\nSigLevel = Never\n[own]\nServer = file:///srv/packages\n' >/etc/pacman.conf; pacman -Sy >/dev/null"#;

/// Installs the same packages on two hosts, with and without pipelining, and asserts that task
/// results and host state match.
fn compare_pipelined_and_sequential(
    manager: &str,
    packages: &[&str],
    setup: &str,
    (installs, listing): (&str, &str),
) {
    let hosts = Hosts::for_test(2, packages);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("root")).unwrap();
    let [together, alone] = [false, true].map(|sequential| {
        let host = usize::from(sequential);
        hosts.sh(host, setup);
        log_runs(&hosts, host, manager);
        [&["web", "lib", "shop"][..], &["blog", "nowhere", "mail", "web"]].map(|names| {
            std::fs::write(
                directory.path().join("site.yaml"),
                package_playbook(manager, names, sequential),
            )
            .unwrap();
            let limit = format!("node-{host}");
            Program::engine(
                ["apply", "--yes", "-i", "hosts.yaml", "--limit", &limit],
                directory.path(),
                directory.path(),
            )
            .run()
            .expect_exit(0);
            (
                take_run_count(&hosts, host, installs),
                hosts.sh(host, &format!("cat /srv/told; {listing}")),
            )
        })
    });
    assert_eq!([&together[0].1, &together[1].1], [&alone[0].1, &alone[1].1]);
    assert!(alone[0].1.starts_with("web True\nlib False\nshop True\n"), "{}", alone[0].1);
    assert!(
        alone[1].1.starts_with("blog True\nnowhere failed\nmail False\nweb False\n"),
        "{}",
        alone[1].1
    );
    assert_eq!((together[0].0, alone[0].0), (2, 2), "transactions");
}

#[test]
#[ignore = "needs test hosts"]
fn zypper_tasks_that_are_sent_ahead_run_one_after_another() {
    compare_pipelined_and_sequential(
        "zypper",
        &RPM_TOOLS,
        &format!("{RPMS}{ZYPPER_SETUP}"),
        (" install ", "rpm -qa | sort"),
    );
}

#[test]
#[ignore = "needs test hosts"]
fn pacman_tasks_that_are_sent_ahead_run_one_after_another() {
    let listing = "pacman -Q; echo for their own sake; pacman -Qe";
    compare_pipelined_and_sequential(
        "pacman",
        &["pacman-package-manager", "makepkg", "libarchive-tools"],
        PACMAN_SETUP,
        (" -S --needed", listing),
    );
}
