//! The debug log that `ENGINE_LOG` enables.

use crate::support::project::Project;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

/// Answers every request with status 200, and returns the port.
fn start_web_server() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .for_each(drop);
            stream
                .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                .unwrap();
        }
    });
    port
}

fn log_of(project: &Project, filter: &str) -> String {
    let output = project.run_with(0, "apply --yes site.yaml", &[("ENGINE_LOG", filter)]);
    output
        .lines()
        .filter(|line| line.contains(" DEBUG ") || line.contains(" TRACE "))
        .map(|line| format!("{line}\n"))
        .collect()
}

#[test]
fn the_log_explains_a_run_without_its_data() {
    let (port, hidden_port) = (start_web_server(), start_web_server());
    let project = Project::with_tasks(&format!(
        r#"
    - name: tulip
      shell: sleep 0.3; echo tulip; echo tulip >&2; false
      environment: {{FLOWER: tulip}}
      ignore_errors: true
    - copy: {{dest: ./tulip, content: tulip}}
    - uri: {{url: "http://tulip:tulip@127.0.0.1:{port}/tulip?key=tulip", headers: {{Token: tulip}}}}
    - uri: {{url: "http://127.0.0.1:{hidden_port}/"}}
      no_log: true
    - debug: {{msg: "{{{{ lookup('url', 'http://127.0.0.1:{port}/tulip') }}}}"}}
"#
    ));
    let log = log_of(&project, "trace");
    let has_line =
        |parts: &[&str]| log.lines().any(|line| parts.iter().all(|part| line.contains(part)));
    let server = format!("server=\"http://127.0.0.1:{port}\"");
    assert!(has_line(&["the agent is ready", "host=\"localhost\""]), "{log}");
    assert!(has_line(&["sending a request", "module=\"copy\""]), "{log}");
    assert!(has_line(&["rolling back later speculative tasks", "site.yaml:4"]), "{log}");
    assert!(
        has_line(&[" agent: ", "running a module", "module=\"shell\"", "host=\"localhost\""]),
        "{log}"
    );
    assert!(has_line(&[" agent: ", "HTTP request", &server, "status=Some(200)"]), "{log}");
    assert!(has_line(&["DEBUG host::clients::http: HTTP request", &server]), "{log}");
    assert!(!log.contains("tulip") && !log.contains(&format!(":{hidden_port}")), "{log}");
}

#[test]
fn the_filter_selects_targets() {
    let project = Project::with_tasks("\n    - ping:\n");
    assert_eq!(log_of(&project, ""), "");
    let log = log_of(&project, "remote=debug");
    assert!(log.contains("sending a request") && !log.contains("running a module"), "{log}");
    let refusal = project.run_with(1, "apply --yes site.yaml", &[("ENGINE_LOG", "agent=loud")]);
    assert!(refusal.contains("`ENGINE_LOG` is not a valid log filter"), "{refusal}");
}
