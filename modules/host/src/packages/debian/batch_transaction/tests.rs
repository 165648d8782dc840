//! Tests for splitting transactions into shares, with fixtures in apt's output format.

use super::*;

const SIMULATION: &str = "Reading package lists...\n0 upgraded, 6 newly installed, 0 to remove and 3 not upgraded.\n\
    Inst libx (1.0 Debian:12/stable [amd64])\nInst shop (2.0 Debian:12/stable [amd64])\nInst post (3 Debian:12/stable [amd64])\n\
    Inst shop-doc (2.0 Debian:12/stable [all])\nInst blog (1 Debian:12/stable [all])\nInst tool (1 Debian:12/stable [all])\n\
    Conf libx (1.0 Debian:12/stable [amd64])\nConf shop (2.0 Debian:12/stable [amd64])\n";
const PARAGRAPHS: &str = "Package: shop\nVersion: 2.0\nDepends: libx (>= 1), libc6 (>= 2.3)\nRecommends: shop-doc, none-such\n\n\
    Package: libx\nVersion: 1.0\n\nPackage: shop-doc\nVersion: 2.0\n\nPackage: post\nVersion: 3\nProvides: mail-transport-agent\n\n\
    Package: blog\nVersion: 1\nDepends: libx | liby, default-mta | mail-transport-agent\n\nPackage: tool\nVersion: 1\nDepends: libx:any\n\n";

/// Builds a transaction on a host with the installed packages `there`, each given as
/// `name version`.
pub(in crate::packages) fn joint(
    output: &str,
    shown: &str,
    requested: &[&str],
    there: &[&str],
) -> BatchTransaction {
    let versions = there
        .iter()
        .filter_map(|one| one.split_once(' '))
        .map(|(name, version)| (name.into(), version.into()))
        .collect();
    let mut joint = BatchTransaction {
        recommends: true,
        ..BatchTransaction::parse(
            output,
            requested,
            &Installed { versions, ..Installed::default() },
        )
    };
    joint.load_relationships(shown.split("\n\n"));
    joint.discard_if_unexplained();
    joint
}

/// The transaction for `shop`, `post`, `blog` and `tool`, which are all new.
pub(in crate::packages) fn of_new_packages() -> BatchTransaction {
    joint(SIMULATION, PARAGRAPHS, &["shop", "post", "blog", "tool"], &["libc6 2.36"])
}

/// Returns the names in the share of a task that requests `own`, after earlier tasks have processed
/// `done`.
fn share(joint: &BatchTransaction, own: &str, done: &[&str]) -> Option<String> {
    let steps = parse_simulation(&joint.simulation_output(
        &joint.share_of(&[own], |name| done.contains(&name))?,
        &[],
        0,
    ));
    Some(steps.into_iter().map(|step| step.name).collect::<Vec<_>>().join(" "))
}

#[test]
fn each_task_gets_its_own_dependencies() {
    let joint = of_new_packages();
    assert_eq!(share(&joint, "shop", &[]).as_deref(), Some("libx shop shop-doc"));
    assert_eq!(
        share(&joint, "tool", &["libx"]).as_deref(),
        Some("tool"),
        "after the task that brought it"
    );
    assert_eq!(share(&joint, "post", &[]).as_deref(), Some("post"));
    assert_eq!(share(&joint, "blog", &[]), None, "alone, apt would have taken another mail server");
    assert_eq!(share(&joint, "blog", &["libx", "post"]).as_deref(), Some("blog"));
    assert_eq!(share(&joint, "none-such", &[]), None);
}

#[test]
fn each_task_gets_its_own_apt_output() {
    let joint = of_new_packages();
    assert_eq!(
        joint.simulation_output(
            &joint.share_of(&["shop"], |_| false).expect("told"),
            &["shop"],
            not_upgraded(SIMULATION)
        ),
        "The following additional packages will be installed:\n  libx shop-doc\nThe following NEW packages will be installed:\n  \
         libx shop shop-doc\n0 upgraded, 3 newly installed, 0 to remove and 3 not upgraded.\n\
         Inst libx (1.0 Debian:12/stable [amd64])\nInst shop (2.0 Debian:12/stable [amd64])\nInst shop-doc (2.0 Debian:12/stable [all])\n\
         Conf libx (1.0 Debian:12/stable [amd64])\nConf shop (2.0 Debian:12/stable [amd64])\n"
    );
}

const CHANGING_SIMULATION: &str = "Remv clock [1]\nRemv clock-face [1]\nInst lib [1] (2 s [all])\nInst lib-dev [1] (2 s [all])\n\
    Inst lib-doc [1] (2 s [all])\nInst plugin [1] (2 s [all])\nInst old (1 s [all])\nInst new (1 s [all])\nInst watch (1 s [all])\n\
    Inst extra (1 s [all])\n";
const CHANGING_PARAGRAPHS: &str = "Package: old\nVersion: 1\nDepends: lib (>= 1)\n\nPackage: new\nVersion: 1\nDepends: lib (>= 2)\n\n\
    Package: lib\nVersion: 1\nRecommends: extra\n\nPackage: lib\nVersion: 2\nRecommends: extra\nBreaks: plugin (<< 2)\n\n\
    Package: lib-dev\nVersion: 1\nDepends: lib (= 1)\n\nPackage: lib-dev\nVersion: 2\nDepends: lib (= 2)\n\n\
    Package: lib-doc\nSource: lib\nVersion: 2\n\nPackage: watch\nVersion: 1\nConflicts: time-daemon\n\n\
    Package: clock\nVersion: 1\nProvides: time-daemon\n\nPackage: clock-face\nVersion: 1\nDepends: clock\n\n";

/// A transaction in which `new` needs an upgrade, and `watch` replaces an installed package.
pub(in crate::packages) fn changing(apt: &str) -> BatchTransaction {
    let there = [
        "lib 1",
        "lib-dev 1",
        "lib-doc 1",
        "plugin 1",
        "clock 1",
        "clock-face 1",
        &format!("apt {apt}"),
    ];
    joint(CHANGING_SIMULATION, CHANGING_PARAGRAPHS, &["old", "new", "watch", "extra"], &there)
}

#[test]
fn upgrades_and_removals_belong_to_the_task_that_causes_them() {
    let joint = changing("2.6.1");
    assert_eq!(share(&joint, "old", &[]).as_deref(), Some("old"), "the installed version will do");
    assert_eq!(
        share(&joint, "new", &[]).as_deref(),
        Some("lib lib-dev lib-doc plugin new"),
        "the host did without `extra` before"
    );
    assert_eq!(
        share(&joint, "new", &["lib", "lib-dev", "lib-doc", "plugin"]).as_deref(),
        Some("new")
    );
    let share = joint.share_of(&["watch"], |_| false).expect("told");
    assert_eq!(
        joint.simulation_output(&share, &["watch"], 1),
        "The following packages will be REMOVED:\n  clock clock-face\nThe following NEW packages will be installed:\n  watch\n\
         0 upgraded, 1 newly installed, 2 to remove and 5 not upgraded.\nRemv clock [1]\nRemv clock-face [1]\nInst watch (1 s [all])\n"
    );
}

#[test]
fn package_stays_if_its_dependency_is_replaced() {
    let output = "Remv a [1]\nRemv b [1]\nRemv tls [1]\nInst a64 (2 s [all])\nInst b64 (2 s [all])\nInst c (2 s [all])\nInst one (1 s [all])\n\
        Inst two (1 s [all])\n";
    let shown = "Package: tls\nVersion: 1\nDepends: b\n\nPackage: one\nVersion: 1\nDepends: c, a64\n\nPackage: c\nVersion: 2\nDepends: b64\n\n\
        Package: a64\nVersion: 2\nBreaks: a, b (<< 2)\n\nPackage: b64\nVersion: 2\nProvides: b (= 2)\n\nPackage: two\nVersion: 1\nBreaks: tls\n";
    let joint = joint(output, shown, &["one", "two"], &["a 1", "b 1", "tls 1"]);
    assert_eq!(share(&joint, "one", &[]).as_deref(), Some("a b a64 b64 c one"));
}

#[test]
fn transaction_is_not_split_if_a_step_is_unexplained() {
    assert_eq!(
        changing("2.4.5").len(),
        0,
        "that apt does not upgrade `lib-doc` for its source's sake"
    );
    for line in [
        "Remv nano [7.2-1]",
        "Inst curl [7.88-1] (7.88-2 s [amd64])",
        "Inst other (1 s [all])",
        "Inst libx:i386 (1.0 s [i386])",
    ] {
        assert_eq!(
            joint(
                &format!("{SIMULATION}{line}\n"),
                PARAGRAPHS,
                &["shop", "post", "blog", "tool"],
                &["libc6 2.36"]
            )
            .len(),
            0,
            "{line}"
        );
    }
    let downgrade = joint(
        "Inst lib [2] (1 s [all])\nInst old (1 s [all])\n",
        "Package: old\nVersion: 1\nDepends: lib (= 1)",
        &["old"],
        &["lib 2"],
    );
    assert_eq!(downgrade.len(), 0);
}

#[test]
fn partially_applied_transaction_still_matches() {
    let joint = joint(
        "Remv clock [1]\nInst watch (1 s [all])\n",
        CHANGING_PARAGRAPHS,
        &["watch"],
        &["clock 1", "lib 1"],
    );
    let fits = |there: &[(&str, &str)]| {
        joint.is_valid_for(
            &there.iter().map(|(name, version)| (name.to_string(), version.to_string())).collect(),
        )
    };
    assert!(
        fits(&[("clock", "1"), ("lib", "1")])
            && fits(&[("watch", "1"), ("watch:all", "1"), ("lib", "1")])
    );
    assert!(
        !fits(&[("clock", "1")])
            && !fits(&[("clock", "1"), ("lib", "2")])
            && !fits(&[("lib", "1"), ("other", "1")])
    );
}
