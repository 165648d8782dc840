//! Samples of generated templates, with the output that ansible-core 2.21.5 and ansible.utils 6.1.1
//! gave.
//!
//! Each line of a fixture is a JSON array: variables in YAML, a template, and its output or `null`
//! for an error.

use super::{assert_renders_to, scope, template_node};
use crate::template::Templates;
use std::path::Path;
use std::process::Command;

#[track_caller]
fn assert_matches_fixture(fixture: &str) {
    let templates = Templates::new();
    let mut differences = Vec::new();
    for line in fixture.lines() {
        let (variables, template, expected): (String, String, Option<String>) =
            serde_json::from_str(line).unwrap();
        let actual = templates
            .render_value(&template_node(&template), &scope(&variables))
            .map(|value| value.reveal().to_string());
        if actual.as_ref().ok() != expected.as_ref() {
            differences.push(format!("{line}\n  got {:?}", actual.map_err(|error| error.summary)));
        }
    }
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
}

#[test]
fn regular_expressions() {
    assert_matches_fixture(include_str!("recorded/regex.jsonl"));
}

#[test]
fn yaml_and_json_output() {
    assert_matches_fixture(include_str!("recorded/yaml.jsonl"));
}

#[test]
fn ip_addresses() {
    assert_matches_fixture(include_str!("recorded/ipaddr.jsonl"));
}

#[test]
fn headers_colons_and_aliases() {
    assert_matches_fixture(include_str!("recorded/syntax.jsonl"));
}

/// Returns true if `TZ` has this value. Otherwise runs the current test in a child process that has
/// it, because threads share `TZ`.
fn is_in_zone(zone: &str) -> bool {
    const CHILD: &str = "ENGINE_TEST_ZONE";
    if let Ok(wanted) = std::env::var(CHILD) {
        return wanted == zone;
    }
    let mut child = Command::new(std::env::current_exe().unwrap());
    let output = child
        .args(["--exact", std::thread::current().name().unwrap()])
        .envs([("TZ", zone), (CHILD, zone)])
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains("1 passed"), "TZ={zone}: {report}");
    false
}

#[test]
fn dates_and_times() {
    if is_in_zone("CET-1CEST,M3.5.0,M10.5.0/3") {
        assert_matches_fixture(include_str!("recorded/dates.jsonl"));
    }
}

#[test]
fn tz_selects_the_local_zone() {
    let mut zones = vec![
        ("JST-9", "20:00"),
        ("<-03>3", "08:00"),
        ("AAA5BBB", "07:00"),
        ("", "11:00"),
        ("No/Where", "11:00"),
    ];
    if Path::new("/usr/share/zoneinfo/Asia/Kolkata").exists() {
        zones.extend([
            ("Asia/Kolkata", "16:30"),
            (":Asia/Kolkata", "16:30"),
            ("/usr/share/zoneinfo/Asia/Kolkata", "16:30"),
        ]);
    }
    for (zone, expected) in zones {
        if is_in_zone(zone) {
            assert_renders_to("{{ '%H:%M' | strftime(1719831600) }}", &scope("{}"), expected);
        }
    }
}
