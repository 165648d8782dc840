//! A diff is safe on an untrusted branch: it connects to nothing, runs nothing and reveals nothing.

use super::{DIFF, changes, commit, git, playbook, repository, stage, write_script};
use crate::support::project::Project;
use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::fs::symlink;

#[test]
fn no_connection_is_opened() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    let project = repository(&[("site.yaml", &playbook(" []"))]);
    let port = address.port();
    let hosts =
        format!("db:\n  hosts:\n    db-1: {{ansible_host: 127.0.0.1, ansible_port: {port}}}\n");
    let tasks = format!(
        "
    - raw: uptime
      check_mode: false
    - wait_for_connection: {{timeout: 1}}
    - uri: {{url: 'http://{address}/'}}
      delegate_to: localhost
      check_mode: false
    - wait_for: {{host: 127.0.0.1, port: {port}, timeout: 1}}
      connection: local
    - copy: {{dest: /srv/url, content: \"{{{{ lookup('url', 'http://{address}/') }}}}\"}}
    - copy:
        dest: /srv/store
        content: \"{{{{ lookup('community.hashi_vault.hashi_vault', 'secret/a:b', url='http://{address}', token='t') }}}}\""
    );
    let plugin =
        format!("plugin: community.docker.docker_containers\ndocker_host: tcp://{address}\n");
    stage(
        &project,
        &[("hosts.yaml", &hosts), ("site.yaml", &playbook(&tasks)), ("docker.yaml", &plugin)],
    );
    let output = project.run(0, &format!("{DIFF} -i docker.yaml"));
    assert!(output.contains("/srv/url") && output.contains("/srv/store"), "{output}");
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn nothing_that_the_project_names_is_run_or_written() {
    let project = repository(&[("site.yaml", &playbook(" []"))]);
    let marker = project.path(".ran").display().to_string();
    let (touch, python) = (format!("touch {marker}"), format!("open('{marker}', 'w')\n"));
    let tasks = format!(
        "
    - command: {touch}
      check_mode: false
    - shell: {touch}
      delegate_to: localhost
      check_mode: false
    - copy: {{dest: {marker}, content: a}}
      check_mode: false
    - own_module: {{}}
    - copy: {{dest: /srv/pipe, content: \"{{{{ lookup('pipe', '{touch}') }}}}\"}}
    - copy: {{dest: /srv/lines, content: \"{{{{ item }}}}\"}}
      with_lines: {touch}
    - copy: {{dest: /srv/password, content: \"{{{{ lookup('password', '{marker}') }}}}\"}}
    - copy: {{dest: /srv/plugins, content: \"{{{{ lookup('own') | own }}}}\"}}"
    );
    let config = format!(
        "[defaults]\nvault_password_file = run.sh\nlog_path = {marker}\ncallbacks_enabled = own\n\
         fact_caching = jsonfile\nfact_caching_connection = {marker}\n"
    );
    write_script(&project, "run.sh", &touch);
    for kind in ["filter", "lookup", "callback", "vars"] {
        project.write(&format!("{kind}_plugins/own.py"), &python);
    }
    project.write("library/own_module.py", &python);
    stage(&project, &[("site.yaml", &playbook(&tasks)), ("ansible.cfg", &config)]);
    let output = project.run(0, &format!("{DIFF} -i run.sh"));
    assert!(output.contains("/srv/pipe") && output.contains("/srv/plugins"), "{output}");
    let output = project.run(1, &format!("{DIFF} --vault-password-file run.sh"));
    assert!(output.contains("does not run `run.sh`"), "{output}");
    assert!(!project.path(".ran").exists());
}

#[test]
fn git_runs_no_hook_and_no_filter() {
    let project = repository(&[("site.yaml", &playbook(" []"))]);
    project.write(".git/info/attributes", "* filter=own diff=own\n");
    project.write("site.yaml", playbook(" [group: {name: shop}]"));
    let touch = format!("touch {}", project.path(".ran").display());
    for hook in ["post-checkout", "post-index-change", "reference-transaction"] {
        write_script(&project, &format!(".git/hooks/{hook}"), &touch);
    }
    for key in ["filter.own.clean", "filter.own.smudge", "diff.own.textconv", "core.fsmonitor"] {
        git(&project, &["config", key, &touch]);
    }
    assert_eq!(changes(&project), ["db-1 create group shop"]);
    assert!(!project.path(".ran").exists());
}

#[test]
fn the_environment_and_files_outside_the_revision_are_not_revealed() {
    const SECRET: &str = "job-token-4711";
    let content = format!("leaked: {SECRET}\n");
    let outside = Project::new(&[("secret.yaml", &content)]);
    let project = repository(&[("site.yaml", &playbook(" []")), ("files/public", "welcome")]);
    project.write(".git/secret.yaml", &content);
    project.write(".ignored.yaml", &content);
    symlink(outside.path("secret.yaml"), project.path("files/link.yaml")).unwrap();
    commit(&project);
    let diff = |task: &str| {
        project.write("site.yaml", playbook(&format!("\n    - {task}")));
        let (_, output) = project.try_run(&format!("{DIFF} --diff"), &[("JOB_TOKEN", SECRET)]);
        assert!(!output.contains(SECRET), "{task}\n{output}");
        output
    };
    let copy_task =
        |expression: &str| format!("copy: {{dest: /srv/a, content: \"{{{{ {expression} }}}}\"}}");
    assert!(diff(&copy_task("lookup('file', 'public')")).contains("welcome"));
    for expression in ["lookup('env', 'JOB_TOKEN')", "'$JOB_TOKEN' | expandvars"] {
        assert!(diff(&copy_task(expression)).contains("/srv/a"));
    }
    let files = [
        outside.path("secret.yaml"),
        project.path(".git/secret.yaml"),
        project.path(".ignored.yaml"),
    ];
    let files = files.iter().map(|path| path.to_str().unwrap());
    for file in files.chain(["link.yaml", ".git/secret.yaml", ".ignored.yaml"]) {
        diff(&copy_task(&format!("lookup('file', '{file}')")));
        diff(&copy_task(&format!("lookup('template', '{file}')")));
        diff(&format!("copy: {{dest: /srv/a, src: {file}}}"));
        diff(&format!("include_vars: {file}\n    - {}", copy_task("leaked")));
        diff(&format!("import_tasks: {file}"));
    }
}
