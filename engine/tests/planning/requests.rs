//! A plan lists the HTTP requests that may change something, and its apply sends no others.

use crate::support::project::Project;
use contract::test_support::Server;

/// Returns a project whose `task` may use `URL` and `VALUE`, which is read from a file.
fn project(task: &str) -> (Project, Server) {
    let server = Server::start(&[("/staging", "200 OK", "a"), ("/live", "200 OK", "b")]);
    let task = task.replace("URL", &server.url).replace("VALUE", "file.content | b64decode");
    let project = Project::with_tasks(&format!(
        "
    - {{slurp: {{src: value}}, register: file}}
    - {task}"
    ));
    project.write("value", "staging");
    (project, server)
}

#[test]
fn a_request_is_listed_and_held_to_its_arguments() {
    for (task, listed) in [
        ("uri: {url: 'URL/{{ VALUE }}', method: DELETE}", "uri DELETE URL/staging"),
        ("uri: {url: URL/staging, method: post, body: '{{ VALUE }}'}", "uri POST URL/staging"),
        ("uri: {url: 'URL/{{ VALUE }}', dest: out}", "uri GET out"),
        ("{uri: {url: 'URL/{{ VALUE }}', method: PUT}, changed_when: true}", "uri PUT URL/staging"),
        ("{uri: {url: 'URL/{{ VALUE }}', method: PUT}, check_mode: false}", "uri PUT URL/staging"),
        (
            "{uri: {url: 'URL/{{ item }}', method: PUT}, loop: ['{{ VALUE }}']}",
            "uri PUT URL/staging",
        ),
        (
            "{command: 'true', register: probe, changed_when: false}
    - {uri: {url: 'URL/{{ VALUE }}', method: PUT}, when: probe.rc == 0}",
            "uri PUT URL/staging",
        ),
        (
            "{command: 'true', register: probe, changed_when: false}
    - uri: {url: 'URL/{{ VALUE }}', method: PUT, body: '{{ probe.rc }} '}",
            "uri PUT URL/staging",
        ),
    ] {
        for (value, code) in [("staging", 0), ("live", 5)] {
            // The file changes after the check before the apply.
            let (project, server) = project(task);
            let site = project.lines("site.yaml").join("\n");
            let switch = "    - {command: sh switch, changed_when: false}\n    - {slurp";
            project.write("site.yaml", site.replace("    - {slurp", switch));
            project.write("switch", format!("printf {value} > value"));
            let plan = project.run(0, "plan --out plan.json");
            assert!(plan.contains(&listed.replace("URL", &server.url)), "{task}: {plan}");
            let sent_by_plan = server.requests().len();
            project.run(code, "apply plan.json");
            let requests = server.requests();
            assert!(code != 0 || requests.len() > sent_by_plan, "{task}");
            assert!(!requests.concat().contains("live"), "{task}: {requests:?}");
        }
    }
}

#[test]
fn a_request_that_the_plan_skipped_is_refused() {
    let (project, server) =
        project("{uri: {url: URL/live, method: DELETE}, when: VALUE == 'live'}");
    assert!(!project.run(0, "plan --out plan.json").contains("DELETE"));
    project.write("value", "live");
    let apply = project.run(5, "apply plan.json");
    assert!(apply.contains("uri DELETE"), "{apply}");
    assert_eq!(server.requests(), [""; 0]);
}

#[test]
fn a_request_that_a_plan_only_expects_to_skip_is_listed() {
    let (project, server) = project(
        "{command: sh switch}
    - {copy: {dest: value, content: staging}, register: copied}
    - {uri: {url: URL/live, method: DELETE}, when: copied.changed}",
    );
    project.write("switch", "printf live > value");
    let plan = project.run(0, "plan -v --out plan.json");
    assert!(plan.contains("uri DELETE"), "{plan}");
    project.run(0, "apply plan.json");
    assert_eq!(server.requests().len(), 1);
}

#[test]
fn a_request_that_only_reads_is_neither_listed_nor_restricted() {
    let (project, server) = project("uri: {url: 'URL/{{ VALUE }}'}");
    assert!(!project.run(0, "plan --out plan.json").contains("uri"));
    project.write("value", "live");
    project.run(0, "apply plan.json");
    assert!(server.requests().concat().contains("GET /live"));
}

#[test]
fn a_templated_module_name_is_held_to_the_plan_too() {
    let (project, server) =
        project("{action: \"{{ 'uri' }} url=URL/live method=DELETE\", when: VALUE == 'live'}");
    project.run(0, "plan --out plan.json");
    project.write("value", "live");
    project.run(5, "apply plan.json");
    assert_eq!(server.requests(), [""; 0]);
}

#[test]
fn a_token_in_the_url_is_sent_but_not_shown() {
    for task in [
        "uri: {url: 'URL/live?token=canary&v={{ VALUE }}', method: POST, status_code: [200, 404]}",
        "{uri: {url: URL/canary0123456789, method: PUT, dest: out, status_code: 404}, changed_when: true}",
        "{command: 'true', register: probe, changed_when: false}
    - uri: {url: 'URL/canary0123456789/{{ probe.rc }}', method: PUT, status_code: [200, 404]}
      register: response
    - copy: {dest: out, content: '{{ response.status }}'}",
    ] {
        let (project, server) = project(task);
        let plan = project.run(0, "plan --out plan.json") + &project.lines("plan.json").concat();
        assert!(plan.contains("(sensitive)") && !plan.contains("canary"), "{task}: {plan}");
        let sent_by_plan = server.requests().len();
        project.run(0, "apply plan.json");
        assert!(server.requests()[sent_by_plan].contains("canary"), "{task}");
    }
}

#[test]
fn an_undo_restores_a_saved_response_and_lists_a_write() {
    let (project, _server) = project(
        "uri: {url: URL/live, dest: '{{ playbook_dir }}/out', force: true}
    - {name: Announce, uri: {url: URL/live, method: POST}}",
    );
    project.write("out", "earlier");
    project.run(0, "apply --yes");
    assert_eq!(project.lines("out"), ["b"]);
    let (_, undo) = project.try_run("undo --yes", &[]);
    assert!(undo.contains("`Announce`"), "{undo}");
    assert_eq!(project.lines("out"), ["earlier"]);
}

#[test]
fn a_webhook_from_outside_the_repository_is_not_published() {
    let project = Project::with_tasks(" [uri: {url: '{{ hook }}', method: POST}]");
    let plan = "plan -e hook=http://127.0.0.1:9/deploy/bluehorse --format markdown --out plan.json";
    let published = project.run(0, plan) + &project.lines("plan.json").concat();
    assert!(published.contains("POST") && !published.contains("bluehorse"), "{published}");
}
