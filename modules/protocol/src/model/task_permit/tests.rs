//! Tests for `task_permit.rs` and for the decisions of `permit.rs`.

use super::*;
use crate::change::Action::{self, Create, Delete, Run, Update};
use crate::kind::DIRECTORY_CONTENTS_FIELD;
use crate::model::format1::{read_name_pattern, read_text};
use crate::model::partial::KnownPart;
use crate::model::planned::Fingerprint;
use crate::model::resource::ResourceId;

/// `?` is unknown, `>=V` a minimum version, and `V*` a text that ends in a gap.
fn value(text: &str) -> PlannedValue {
    let fingerprint = Some(Fingerprint { exact: text.to_owned(), portable: None });
    match (text, text.strip_prefix(">="), text.strip_suffix('*')) {
        ("?", ..) => PlannedValue::Unknown { cause: None },
        (_, Some(version), _) => PlannedValue::MinimumVersion(version.to_owned()),
        (_, _, Some(start)) => {
            let known = KnownPart::Line(read_text(&format!("{start}(known after apply)")));
            PlannedValue::Partial { known, fingerprint }
        }
        _ => PlannedValue::Known { value: text.into(), fingerprint },
    }
}

fn change(action: Action, label: &str, attributes: &[(&str, &str, &str)]) -> ResourceChange {
    let is_unknown = attributes.iter().any(|(_, before, _)| *before == "?");
    let certainty = if is_unknown { Certainty::UnknownBefore } else { Certainty::Observed };
    let attribute = |(name, before, after): &(&str, &str, &str)| Attribute {
        name: (*name).to_owned(),
        before: value(before),
        after: value(after),
        diff: None,
    };
    let resource = ResourceId::from_label(label);
    ResourceChange {
        name_pattern: read_name_pattern(&resource.name),
        attributes: attributes.iter().map(attribute).collect(),
        ..ResourceChange::new(action, resource, certainty)
    }
}

#[test]
fn only_what_the_plan_left_open_may_differ() {
    let file = |action, before, after| change(action, "file /a/b", &[("content", before, after)]);
    let unit = |before, after| change(Update, "unit u", &[("state", before, after)]);
    let package = |name: &str, version| {
        change(Create, &format!("package {name}"), &[("version", "none", version)])
    };
    let mark = |name, after| change(Update, name, &[("installed", "other", after)]);
    let command = |line: &str| change(Run, &format!("command {line}"), &[]);
    let tree = || change(Update, "directory /a", &[(DIRECTORY_CONTENTS_FIELD, "?", "owned by me")]);
    let removal = |label, before| change(Delete, label, &[("state", before, "absent")]);
    let rows = [
        (unit("activating", "restarted"), unit("failed", "started"), true),
        (unit("active", "restarted"), unit("failed", "started"), true),
        (unit("active", "restarted"), unit("inactive", "started"), false),
        (unit("failed", "started"), unit("active", "stopped"), false),
        (file(Update, "1", "2"), file(Update, "1", "2"), true),
        (file(Update, "1", "2"), file(Update, "0", "2"), false),
        (file(Update, "1", "2"), file(Update, "1", "3"), false),
        (file(Update, "1", "2"), file(Update, "1", "?"), false),
        (file(Update, "1", "2"), file(Update, "?", "2"), false),
        (file(Update, "1", "2"), file(Create, "1", "2"), false),
        (file(Update, "1", "?"), file(Update, "1", "3"), true),
        (file(Update, "?", "2"), file(Create, "none", "2"), true),
        (file(Update, "?", "?"), file(Delete, "1", "none"), false),
        (file(Update, "1", "a=*"), file(Update, "1", "a=1"), true),
        (file(Update, "1", "a=*"), file(Update, "1", "b=1"), false),
        (file(Update, "1", "a=*"), file(Update, "1", "b=*"), false),
        // A value that merely reads like a placeholder is an ordinary value.
        (file(Update, "1", "(known after apply)"), file(Update, "1", "3"), false),
        (file(Update, "1", "2"), change(Update, "file /a/b", &[("mode", "1", "2")]), false),
        (file(Update, "?", "2"), change(Create, "directory /a", &[]), true),
        (file(Update, "1", "2"), change(Create, "directory /a", &[]), false),
        (file(Update, "?", "2"), change(Create, "directory /c", &[]), false),
        (tree(), change(Update, "file /a/b/c", &[("owner", "you", "me")]), true),
        (tree(), change(Update, "file /ab", &[("owner", "you", "me")]), false),
        (tree(), file(Update, "1", "2"), false),
        (removal("file /a", "?"), removal("link /a", "link"), true),
        (removal("file /a", "file"), removal("directory /a", "file"), false),
        (unit("?", "restarted"), unit("inactive", "started"), true),
        (unit("active", "restarted"), unit("active", "started"), false),
        (package("a", ">=1"), package("a", "2"), true),
        (package("a", ">=1"), package("b", "1"), true),
        (package("a", ">=1"), change(Delete, "package b", &[]), false),
        (package("a", "1"), package("b", "1"), false),
        (package("a", "1"), package("a", ">=1"), true),
        (package("a", "1"), package("a", ">=2"), false),
        (package("a", "1"), mark("package a", "manually"), true),
        (package("a", "1"), mark("package a", "automatically"), false),
        (package("a", "1"), mark("package b", "manually"), false),
        (package("a", "1"), change(Update, "package a", &[("version", "0", "1")]), false),
        (command("rm (known after apply).tmp"), command("rm x.tmp"), true),
        (command("rm (known after apply).tmp"), command("rm x"), false),
    ];
    for (planned, actual, expected) in rows {
        let is_permitted = TaskPermit::new([planned.clone()]).permits(&actual);
        assert_eq!(is_permitted, expected, "{planned:?}\n{actual:?}");
    }
}

#[test]
fn a_listed_package_does_not_pass_as_a_dependency() {
    let package = |name: &str, version| {
        change(Create, &format!("package {name}"), &[("version", "none", version)])
    };
    let others = (0..MAX_SENT_PER_NAME).map(|number| package(&format!("lib{number}"), "1"));
    let permit = TaskPermit::new(others.chain([package("open", ">=1"), package("pinned", "1")]));
    assert!(permit.permits(&package("unlisted", "2")));
    for permit in [permit.excerpt(Some("open")), permit.excerpt(None), permit] {
        assert!(permit.permits(&package("open", "2")) && !permit.permits(&package("pinned", "2")));
    }
}

/// A seeded linear congruential generator.
struct Random(u64);

impl Random {
    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        choices[(self.0 >> 33) as usize % choices.len()]
    }

    fn change(&mut self, values: &[&str]) -> ResourceChange {
        let labels = ["file /a/b", "link /a/b", "directory /a", "package a", "package b", "task t"];
        let names = ["mode", "version", "state", DIRECTORY_CONTENTS_FIELD];
        let attribute = (self.pick(&names), self.pick(&values[..3]), self.pick(values));
        let attribute_count = self.pick(&[0, 1, 1, 1]);
        let action = self.pick(&[Create, Update, Delete]);
        change(action, self.pick(&labels), &[attribute][..attribute_count])
    }
}

#[test]
fn the_agent_permits_nothing_that_the_controller_would_refuse() {
    let (mut random, mut permitted_count) = (Random(1), 0);
    for _ in 0..5000 {
        let count = random.pick(&[1, 2, 3, MAX_SENT_PER_NAME + 1]);
        let planned = (0..count).map(|_| random.change(&["1", "2", "?", ">=1", "1*"]));
        let whole = TaskPermit::new(planned);
        let excerpt = whole.excerpt(random.pick(&[None, Some("a"), Some("/a"), Some("/a/b")]));
        let actual = random.change(&["1", "2", "3", "12"]);
        if excerpt.permits(&actual) {
            permitted_count += 1;
            assert!(whole.permits(&actual), "{whole:?}\n{actual:?}");
        }
    }
    assert!(permitted_count > 250, "only {permitted_count} changes were permitted");
}

#[test]
fn an_excerpt_names_only_the_paths_that_the_plan_could_not_see() {
    let excerpt = TaskPermit::new([
        change(Update, "file /edited", &[("content", "?", "a*")]),
        change(Update, "file /seen", &[("content", "a", "b")]),
        change(Update, "unit shop", &[("state", "?", "started")]),
    ])
    .excerpt(None);
    let unseen = ["/edited", "/seen", "shop"].map(|name| excerpt.is_unseen_path(name));
    assert_eq!(unseen, [true, false, false]);
}

#[test]
fn an_open_version_permits_no_older_one_and_no_other_upgrade() {
    let upgrade = |label, version| change(Update, label, &[("version", "1", version)]);
    let whole = TaskPermit::new([upgrade("package a", ">=1.10")]);
    for permit in [whole.excerpt(None), whole] {
        assert!(permit.permits(&upgrade("package a", "1.10")));
        assert!(!permit.permits(&upgrade("package a", "1.9")));
        assert!(!permit.permits(&upgrade("package b", "2")));
    }
}
