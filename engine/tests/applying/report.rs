//! Browser tests of the HTML report: content, filters, diffs, views, keyboard shortcuts and
//! incremental rendering of large plans.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::browser::Browser;
use crate::support::launcher;
use serde_json::{Value, json};
use std::path::Path;

fn engine(directory: &Path, args: &[&str]) -> String {
    let mut command = launcher::isolated(directory, "/dev/null", directory.join(".state"));
    let output = command.args(args).output().unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

const SITE: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - name: Make the folder
      file: {path: "{{ playbook_dir }}/out", state: directory}
    - name: Write the settings
      copy:
        dest: "{{ playbook_dir }}/settings"
        content: "one\nthree\n</script><script>document.title = 'ran'</script><img src=x onerror=\"document.title = 'ran'\">\n"
    - name: Look
      command: date
"#;

#[test]
#[ignore = "needs chromedriver"]
fn a_page_is_read_filtered_and_clicked() {
    let browser = Browser::start();
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(directory.path().join(name), text).unwrap();
    write("site.yaml", SITE);
    write("settings", "one\ntwo\n");
    write("hosts", "web[01:30] ansible_connection=local\n");
    engine(directory.path(), &["plan", "-i", "hosts", "--out", "plan.json"]);
    write("plan.html", &engine(directory.path(), &["show", "plan.json", "--format", "html"]));
    browser.open(&directory.path().join("plan.html"));

    let text = |of: &str| {
        browser.run_script(&format!("return document.querySelector({of:?}).textContent"))
    };
    let count = |of: &str| {
        browser.run_script(&format!("return [...document.querySelectorAll({of:?})].filter((e) => e.checkVisibility()).length"))
    };
    assert_eq!(text("#summary"), "Plan: 30 hosts, 30 to create, 30 to change, 30 to run.");
    assert_eq!(text(".group h2"), "web[01:30]", "identical hosts are grouped");
    assert_eq!(count(".row"), 3);
    assert_eq!(
        browser.run_script("return document.title"),
        text("#summary"),
        "file content is not executed"
    );
    assert_eq!(count("img"), 0);
    assert_eq!(
        browser.run_script("return performance.getEntriesByType('resource').length"),
        0,
        "no request leaves the page"
    );

    // Inline diff, then side by side.
    assert_eq!(text("tr.minus td:last-child"), "-two");
    browser.click("#sides");
    assert_eq!(count(".diff.sides td.minus"), 1);
    assert_eq!(text(".diff.sides td.minus"), "two");
    assert_eq!(text(".diff.sides td.plus"), "three");

    // Filters.
    browser.click("[data-action=update]");
    assert_eq!(count(".row"), 1);
    browser.click("[data-action=update]");
    browser.run_script("const s = document.querySelector('#module'); s.value = 'command'; s.dispatchEvent(new Event('change'))");
    assert_eq!(count(".row"), 1);
    assert_eq!(text(".task"), "Look site.yaml:11");
    browser.run_script("const s = document.querySelector('#module'); s.value = ''; s.dispatchEvent(new Event('change'))");
    browser.run_script("const s = document.querySelector('#kind'); s.value = 'directory'; s.dispatchEvent(new Event('change'))");
    assert_eq!(text(".row .what"), format!("create directory {}/out", directory.path().display()));
    browser.run_script("const s = document.querySelector('#kind'); s.value = ''; s.dispatchEvent(new Event('change'))");
    browser.type_into("#host", "web31");
    browser
        .wait_until("return document.querySelector('#count').textContent === 'Nothing to show.'");
    browser.run_script("document.querySelector('#host').value = ''; document.querySelector('#host').dispatchEvent(new Event('input'))");
    browser.type_into("#text", "three");
    browser.wait_until("return document.querySelectorAll('.row').length === 1");
    browser.run_script("document.querySelector('#text').value = ''; document.querySelector('#text').dispatchEvent(new Event('input'))");
    browser.wait_until("return document.querySelectorAll('.row').length === 3");

    // Keyboard shortcuts: move to a resource, collapse it, switch views and focus the search box.
    browser.press_keys("\u{e00c}jjj");
    assert_eq!(browser.run_script("return document.activeElement.parentElement.open"), true);
    browser.press_keys("\u{e007}");
    assert_eq!(browser.run_script("return document.activeElement.parentElement.open"), false);
    browser.press_keys("2");
    assert_eq!(count("#graph .step"), 3);
    browser.press_keys("1/");
    assert_eq!(browser.run_script("return document.activeElement.id"), "text");

    // Nothing overflows a phone screen in either colour scheme.
    for shade in ["light", "dark"] {
        browser.emulate_phone(shade);
        // The page is notified by an event, which may arrive after the command's response.
        browser.wait_until(&format!("return document.documentElement.dataset.shade === {shade:?}"));
        assert_eq!(
            browser.run_script(
                "return document.documentElement.scrollWidth <= innerWidth && innerWidth <= 400"
            ),
            true
        );
    }

    engine(
        directory.path(),
        &["apply", "--yes", "-i", "hosts", "--limit", "web01", "--report", "done.html"],
    );
    browser.open(&directory.path().join("done.html"));
    assert_eq!(text("#summary"), "Applied: 1 host, 1 created, 1 changed, 1 run.");
    browser.click("[data-view=timeline]");
    assert_eq!(count("#timeline .bar.yes"), 3);
    browser.click("[data-view=graph]");
    assert!(count("#graph .scroll rect").as_u64().unwrap() >= 3, "the graph is drawn");
}

/// Writes a plan and its report with `changes` changes on each of `hosts` hosts. Extends a minimal
/// real plan, because a hand-made one would be rejected.
fn write_large_report(directory: &Path, hosts: usize, changes: usize) {
    std::fs::write(
        directory.join("site.yaml"),
        "- hosts: all\n  gather_facts: false\n  tasks: []\n",
    )
    .unwrap();
    let mut plan: Value = serde_json::from_str(&engine(
        directory,
        &["plan", "-i", "a,", "--format", "json", "site.yaml"],
    ))
    .unwrap();
    let names: Vec<String> = (0..hosts).map(|n| format!("host-{n:03}.example.org")).collect();
    let row = |host: usize, task: usize| {
        let diff = format!("@@ -1,2 +1,2 @@\n name {host}\n-value {task}\n+value {}\n", task + 1);
        let fields = json!([{"name": "content", "before": null, "after": null, "diff": diff}, {"name": "mode", "before": "0644", "after": "0600"}]);
        // Half of the changes are specific to the host.
        let path = if task.is_multiple_of(2) {
            format!("/etc/app/{task}.conf")
        } else {
            format!("/etc/app/{host}/{task}.conf")
        };
        json!({"status": "ok", "changed": "yes", "changes": [{"action": "update", "kind": "file", "name": path, "fields": fields}]})
    };
    let task = |task: usize| {
        let rows: serde_json::Map<String, Value> =
            names.iter().enumerate().map(|(host, name)| (name.clone(), row(host, task))).collect();
        json!({"name": format!("Task {task}"), "module": "template", "place": format!("site.yaml:{task}"), "hosts": rows})
    };
    plan["plays"] = json!([{"name": "all", "hosts": names, "tasks": (0..changes).map(task).collect::<Vec<_>>()}]);
    std::fs::write(directory.join("plan.json"), plan.to_string()).unwrap();
    std::fs::write(
        directory.join("plan.html"),
        engine(directory, &["show", "plan.json", "--format", "html"]),
    )
    .unwrap();
}

#[test]
#[ignore = "needs chromedriver"]
fn large_page_is_rendered_incrementally() {
    let browser = Browser::start();
    let directory = tempfile::tempdir().unwrap();
    write_large_report(directory.path(), 500, 200);
    browser.open(&directory.path().join("plan.html"));
    let element_count =
        browser.run_script("return document.querySelectorAll('*').length").as_u64().unwrap();
    assert!(element_count < 20_000, "{element_count} elements at once");
    let rows = "document.querySelectorAll('.group').length";
    let before = browser.run_script(&format!("return {rows}"));
    browser.run_script("scrollTo(0, document.documentElement.scrollHeight)");
    browser.wait_until(&format!("return {rows} > {before}"));
}
