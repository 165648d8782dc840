//! Tests for splitting a transaction between tasks, with fixtures in apt's output format.

use super::*;

const SIMULATION: &str = "Reading package lists...\n0 upgraded, 6 newly installed, 0 to remove and 3 not upgraded.\n\
    Inst libx (1.0 Debian:12/stable [amd64])\nInst shop (2.0 Debian:12/stable [amd64])\nInst post (3 Debian:12/stable [amd64])\n\
    Inst shop-doc (2.0 Debian:12/stable [all])\nInst blog (1 Debian:12/stable [all])\nInst tool (1 Debian:12/stable [all])\n\
    Conf libx (1.0 Debian:12/stable [amd64])\nConf shop (2.0 Debian:12/stable [amd64])\n";
const PARAGRAPHS: &str = "Package: shop\nVersion: 2.0\nDepends: libx (>= 1), libc6 (>= 2.3)\nRecommends: shop-doc, none-such\n\n\
    Package: libx\nVersion: 1.0\n\nPackage: shop-doc\nVersion: 2.0\n\nPackage: post\nVersion: 3\nProvides: mail-transport-agent\n\n\
    Package: blog\nVersion: 1\nDepends: libx | liby, default-mta | mail-transport-agent\n\nPackage: tool\nVersion: 1\nDepends: libx:any\n\n";

/// Builds a transaction on a host with the installed packages `installed`, each given as
/// `name version`.
pub(in crate::packages) fn build_transaction(
    simulation: &str,
    paragraphs: &str,
    requested: &[&str],
    installed: &[&str],
) -> BatchTransaction {
    let versions = installed
        .iter()
        .filter_map(|one| one.split_once(' '))
        .map(|(name, version)| (name.into(), version.into()))
        .collect();
    let mut transaction = BatchTransaction {
        installs_recommends: true,
        ..BatchTransaction::parse(
            simulation,
            requested,
            &DpkgDatabase { versions, ..DpkgDatabase::default() },
        )
    };
    transaction.load_relationships(paragraphs.split("\n\n"));
    transaction.discard_if_unexplained();
    transaction
}

/// The transaction for `shop`, `post`, `blog` and `tool`, which are all new.
pub(in crate::packages) fn new_packages_transaction() -> BatchTransaction {
    build_transaction(SIMULATION, PARAGRAPHS, &["shop", "post", "blog", "tool"], &["libc6 2.36"])
}

/// Returns the names in the share of a task that requests `requested`, after earlier tasks have
/// processed `done`.
fn packages_for_task(
    transaction: &BatchTransaction,
    requested: &str,
    done: &[&str],
) -> Option<String> {
    let steps = parse_simulation(&transaction.simulation_output(
        &transaction.packages_for_task(&[requested], |name| done.contains(&name))?,
        &[],
        0,
    ));
    Some(steps.into_iter().map(|step| step.name).collect::<Vec<_>>().join(" "))
}

#[test]
fn each_task_gets_its_own_dependencies() {
    let transaction = new_packages_transaction();
    assert_eq!(packages_for_task(&transaction, "shop", &[]).as_deref(), Some("libx shop shop-doc"));
    assert_eq!(
        packages_for_task(&transaction, "tool", &["libx"]).as_deref(),
        Some("tool"),
        "after the task that brought it"
    );
    assert_eq!(packages_for_task(&transaction, "post", &[]).as_deref(), Some("post"));
    assert_eq!(
        packages_for_task(&transaction, "blog", &[]),
        None,
        "alone, apt would have taken another mail server"
    );
    assert_eq!(packages_for_task(&transaction, "blog", &["libx", "post"]).as_deref(), Some("blog"));
    assert_eq!(packages_for_task(&transaction, "none-such", &[]), None);
}

#[test]
fn each_task_gets_its_own_apt_output() {
    let transaction = new_packages_transaction();
    assert_eq!(
        transaction.simulation_output(
            &transaction.packages_for_task(&["shop"], |_| false).expect("told"),
            &["shop"],
            parse_not_upgraded_count(SIMULATION)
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
pub(in crate::packages) fn upgrading_transaction(apt_version: &str) -> BatchTransaction {
    let installed = [
        "lib 1",
        "lib-dev 1",
        "lib-doc 1",
        "plugin 1",
        "clock 1",
        "clock-face 1",
        &format!("apt {apt_version}"),
    ];
    build_transaction(
        CHANGING_SIMULATION,
        CHANGING_PARAGRAPHS,
        &["old", "new", "watch", "extra"],
        &installed,
    )
}

#[test]
fn upgrades_and_removals_belong_to_the_task_that_causes_them() {
    let transaction = upgrading_transaction("2.6.1");
    assert_eq!(
        packages_for_task(&transaction, "old", &[]).as_deref(),
        Some("old"),
        "the installed version will do"
    );
    assert_eq!(
        packages_for_task(&transaction, "new", &[]).as_deref(),
        Some("lib lib-dev lib-doc plugin new"),
        "the host did without `extra` before"
    );
    assert_eq!(
        packages_for_task(&transaction, "new", &["lib", "lib-dev", "lib-doc", "plugin"]).as_deref(),
        Some("new")
    );
    let share = transaction.packages_for_task(&["watch"], |_| false).expect("told");
    assert_eq!(
        transaction.simulation_output(&share, &["watch"], 1),
        "The following packages will be REMOVED:\n  clock clock-face\nThe following NEW packages will be installed:\n  watch\n\
         0 upgraded, 1 newly installed, 2 to remove and 5 not upgraded.\nRemv clock [1]\nRemv clock-face [1]\nInst watch (1 s [all])\n"
    );
}

#[test]
fn package_stays_if_its_dependency_is_replaced() {
    let output = "Remv a [1]\nRemv b [1]\nRemv tls [1]\nInst a64 (2 s [all])\nInst b64 (2 s [all])\nInst c (2 s [all])\nInst one (1 s [all])\n\
        Inst two (1 s [all])\n";
    let paragraphs = "Package: tls\nVersion: 1\nDepends: b\n\nPackage: one\nVersion: 1\nDepends: c, a64\n\nPackage: c\nVersion: 2\nDepends: b64\n\n\
        Package: a64\nVersion: 2\nBreaks: a, b (<< 2)\n\nPackage: b64\nVersion: 2\nProvides: b (= 2)\n\nPackage: two\nVersion: 1\nBreaks: tls\n";
    let transaction =
        build_transaction(output, paragraphs, &["one", "two"], &["a 1", "b 1", "tls 1"]);
    assert_eq!(packages_for_task(&transaction, "one", &[]).as_deref(), Some("a b a64 b64 c one"));
}

#[test]
fn transaction_is_not_split_if_a_step_is_unexplained() {
    assert_eq!(
        upgrading_transaction("2.4.5").len(),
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
            build_transaction(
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
    let downgrade = build_transaction(
        "Inst lib [2] (1 s [all])\nInst old (1 s [all])\n",
        "Package: old\nVersion: 1\nDepends: lib (= 1)",
        &["old"],
        &["lib 2"],
    );
    assert_eq!(downgrade.len(), 0);
}

#[test]
fn partially_applied_transaction_still_matches() {
    let transaction = build_transaction(
        "Remv clock [1]\nInst watch (1 s [all])\n",
        CHANGING_PARAGRAPHS,
        &["watch"],
        &["clock 1", "lib 1"],
    );
    let is_valid_for = |installed: &[(&str, &str)]| {
        transaction.is_valid_for(
            &installed
                .iter()
                .map(|(name, version)| (name.to_string(), version.to_string()))
                .collect(),
        )
    };
    assert!(
        is_valid_for(&[("clock", "1"), ("lib", "1")])
            && is_valid_for(&[("watch", "1"), ("watch:all", "1"), ("lib", "1")])
    );
    assert!(
        !is_valid_for(&[("clock", "1")])
            && !is_valid_for(&[("clock", "1"), ("lib", "2")])
            && !is_valid_for(&[("lib", "1"), ("other", "1")])
    );
}
