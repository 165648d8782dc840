//! The summary at the top of a pull request comment and of the HTML page.

use crate::support::browser::Browser;
use crate::support::project::Project;

const SITE: &str = "
- hosts: web:db
  gather_facts: false
  tasks:
    - name: Write the settings
      copy: {dest: '{{ playbook_dir }}/settings', content: x}
    - name: Drop the uploads
      file: {path: '{{ playbook_dir }}/{{ inventory_hostname }}', state: absent}
";

fn saved_plan() -> Project {
    let hosts =
        "[web]\nweb1\nweb2\n[db]\ndb1\n[idle]\nspare\n[all:vars]\nansible_connection=local\n";
    let project = Project::new(&[("site.yaml", SITE), ("hosts", hosts)]);
    ["web1/a", "web2/a", "web2/b/c", "web2/b/d"].iter().for_each(|name| project.write(name, ""));
    project.run(0, "plan -i hosts --out plan.json");
    project
}

#[test]
fn a_comment_shows_each_change_and_removals_first() {
    let project = saved_plan();
    let comment = project.run(0, "show plan.json --format markdown");
    let root = project.path("hosts").parent().unwrap().display().to_string();
    let (head, details) = comment.split_once("<details>").unwrap();
    assert_eq!(
        head.replace(&root, ""),
        "<!-- engine plan -->
### Plan: 3 to create, 2 to remove on 3 hosts.

#### Destructive changes

- **remove** directory `/‹host›` **with 1 to 3 files**\\
  on web1, web2 — Drop the uploads (`site.yaml:7`)

#### Other changes

- **create** file `/settings` on web1, web2, db1

"
    );
    assert!(details.contains("| web | 2/2 | 2 | 2 |\n| db | 1/1 |  | 1 |"), "{details}");
    assert_eq!(details.matches("**remove**").count(), 1, "{details}");
}

#[test]
#[ignore = "needs chromedriver"]
fn the_page_shows_destructive_changes_before_the_details() {
    let browser = Browser::start();
    let project = saved_plan();
    project.write("plan.html", project.run(0, "show plan.json --format html"));
    browser.open(&project.path("plan.html"));
    let text = browser.run_script("return document.querySelector('header').innerText");
    let text = text.as_str().unwrap();
    for shown in ["site.yaml", "2/2", "Destructive changes", "with 1 to 3 files"] {
        assert!(text.contains(shown), "{shown}: {text}");
    }
    browser.emulate_phone("light");
    assert_eq!(
        browser.run_script("return document.documentElement.scrollWidth <= innerWidth"),
        true
    );
}
