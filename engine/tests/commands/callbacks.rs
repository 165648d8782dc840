//! Custom callback plugins, built-in callbacks and notifications.

use super::ansible_commands::Workspace;
use serde_json::{Value as Json, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;

const SITE: &str = "- name: First\n  hosts: all\n  gather_facts: false\n  tasks:\n    - name: Say\n      debug: {msg: hi}\n    - name: Each\n      command: echo {{ item }}\n\
\x20     loop: [1, 2]\n    - name: Break\n      command: \"false\"\n      when: inventory_hostname == 'b'\n    - name: After\n      debug: {msg: still}\n";

const NOTES_PLUGIN: &str = "
DOCUMENTATION = '''
name: notes
options:
  file: {type: path, default: notes, ini: [{section: notes, key: file}], env: [{name: NOTES_FILE}]}
'''
from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = 'notification'
    CALLBACK_NAME = 'notes'

    def note(self, *words):
        with open(self.get_option('file'), 'a') as file:
            print(*words, file=file)

    def v2_playbook_on_play_start(self, play):
        self.note('play', play.get_name())

    def v2_playbook_on_task_start(self, task, is_conditional):
        self.note('task', task.get_name(), task.action)

    def v2_runner_on_ok(self, result):
        self.note('ok', result._host.get_name(), result._task.name, result.is_changed())

    def v2_runner_on_failed(self, result, ignore_errors=False):
        self.note('failed', result._host, result._result['rc'], ignore_errors)

    def v2_runner_item_on_ok(self, result):
        self.note('item', self._get_item_label(result._result))

    def v2_runner_on_skipped(self, result):
        raise ValueError('broken')

    def v2_playbook_on_stats(self, stats):
        self.note('stats', sorted((host, stats.summarize(host)['failures']) for host in stats.processed))
        self._display.display('noted')
";

const STDOUT_PLUGIN: &str = "
from ansible.plugins.callback.default import CallbackModule as Default


class CallbackModule(Default):
    CALLBACK_TYPE = 'stdout'
    CALLBACK_NAME = 'short'

    def v2_playbook_on_task_start(self, task, is_conditional):
        self._display.display('~ ' + task.get_name())

    def v2_runner_on_skipped(self, result):
        print('nothing for', result._host)
";

fn run_playbook(workspace: &Workspace, settings: &[(&str, &str)]) -> (String, String, i32) {
    workspace.run("ansible-playbook", &["-i", "a,b", "-c", "local", "site.yml"], settings, "")
}

#[test]
fn playbook_adjacent_plugins_receive_events() {
    let workspace =
        Workspace::new(&[("site.yml", SITE), ("callback_plugins/notes.py", NOTES_PLUGIN)]);
    let (output, errors, code) = run_playbook(&workspace, &[("NOTES_FILE", "written")]);
    assert!(
        code == 2
            && output.ends_with("noted\n")
            && errors.contains("in callback plugin (notes): broken"),
        "{output}{errors}"
    );
    let notes = std::fs::read_to_string(workspace.path().join("written")).unwrap();
    let has = |line: &str| notes.lines().any(|other| other == line);
    for line in [
        "play First",
        "task Each command",
        "ok a Each True",
        "item 2",
        "failed b 1 False",
        "ok a After False",
        "stats [('a', 0), ('b', 1)]",
    ] {
        assert!(has(line), "{line}: {notes}");
    }
    std::fs::remove_file(workspace.path().join("written")).unwrap();
    let apply = ["apply", "--yes", "-i", "a,b", "-c", "local", "site.yml"];
    workspace.run("engine", &apply, &[("NOTES_FILE", "written")], "");
    assert!(
        std::fs::read_to_string(workspace.path().join("written"))
            .unwrap()
            .contains("\nok a After False\n"),
        "the same holds for an apply"
    );
}

#[test]
fn a_plugin_may_change_a_part_of_the_output() {
    let workspace =
        Workspace::new(&[("site.yml", SITE), ("callback_plugins/short.py", STDOUT_PLUGIN)]);
    let (output, errors, _) = run_playbook(&workspace, &[("ANSIBLE_STDOUT_CALLBACK", "short")]);
    assert!(
        output.contains("\n~ Say\nok: [a] => {\n    \"msg\": \"hi\"\n}\n")
            && output.contains("\nnothing for a\n"),
        "{output}{errors}"
    );
    assert!(
        output.contains("PLAY [First]")
            && output.contains("PLAY RECAP")
            && !output.contains("TASK [Say]"),
        "{output}"
    );
    let (output, _, _) = run_playbook(&workspace, &[]);
    assert!(output.contains("TASK [Say]"), "it was not requested: {output}");
}

#[test]
fn programs_read_a_whole_run() {
    let workspace = Workspace::new(&[("site.yml", SITE)]);
    let (output, errors, code) =
        run_playbook(&workspace, &[("ANSIBLE_STDOUT_CALLBACK", "ansible.posix.json")]);
    let run: Json =
        serde_json::from_str(&output).unwrap_or_else(|error| panic!("{error}: {output}{errors}"));
    let task = |at: usize| &run["plays"][0]["tasks"][at];
    assert_eq!(
        (code, &task(0)["task"]["name"], &task(0)["hosts"]["a"]["msg"]),
        (2, &json!("Say"), &json!("hi"))
    );
    assert_eq!(
        (&task(2)["hosts"]["b"]["failed"], &task(2)["hosts"]["a"]["skipped"]),
        (&json!(true), &json!(true))
    );
    assert_eq!((&run["stats"]["b"]["failures"], &run["stats"]["a"]["ok"]), (&json!(1), &json!(3)));
}

#[test]
fn common_callbacks_need_no_collection() {
    let workspace = Workspace::new(&[
        ("site.yml", SITE),
        (
            "ansible.cfg",
            "[defaults]\ncallbacks_enabled = timer, ansible.posix.profile_tasks, log_plays, missing\n",
        ),
    ]);
    let (output, errors, _) = run_playbook(&workspace, &[("ANSIBLE_LOG_FOLDER", "logs")]);
    assert!(
        output.contains("Playbook run took 0 days, 0 hours, ")
            && output.contains("TASKS RECAP ***")
            && output.contains("\nEach ---"),
        "{output}"
    );
    assert!(errors.contains("Skipping callback plugin 'missing', unable to load"), "{errors}");
    let log = std::fs::read_to_string(workspace.path().join("logs/b")).unwrap();
    assert!(log.contains(" - site.yml - Break - command - FAILED - {"), "{log}");
}

#[test]
fn end_of_a_run_is_notified() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let mut reader = BufReader::new(stream.try_clone().unwrap());
        let mut length = 0;
        loop {
            let mut line = String::new();
            reader.read_line(&mut line).unwrap();
            if let Some(value) = line.to_lowercase().strip_prefix("content-length:") {
                length = value.trim().parse().unwrap();
            }
            if line.trim().is_empty() {
                break;
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body).unwrap();
        stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").unwrap();
        serde_json::from_slice::<Json>(&body).unwrap()
    });
    let workspace = Workspace::new(&[
        ("site.yml", SITE),
        ("ansible.cfg", &format!("[notify]\nwebhook = {url}\non = failure\n")),
    ]);
    let successful_run =
        workspace.run("ansible-playbook", &["-i", "a,", "-c", "local", "site.yml"], &[], "");
    assert_eq!((successful_run.1.as_str(), successful_run.2), ("", 0), "no notification is sent");
    let (_, errors, _) = run_playbook(&workspace, &[]);
    assert_eq!(errors, "");
    let reported = server.join().unwrap();
    assert_eq!(
        (&reported["status"], &reported["playbook"], &reported["hosts"]["b"]["failed"]),
        (&json!("failed"), &json!("site.yml"), &json!(1))
    );
    assert_eq!(reported["failures"].as_array().unwrap().len(), 1);
    let (_, errors, code) =
        run_playbook(&workspace, &[("ENGINE_NOTIFY_WEBHOOK", "http://127.0.0.1:1/secret")]);
    assert!(
        code == 2
            && errors.contains("the webhook notification could not be sent")
            && !errors.contains("secret"),
        "{errors}"
    );
}

#[test]
fn minimal_output_shows_only_results() {
    let workspace = Workspace::new(&[("site.yml", SITE)]);
    let (output, _, code) = run_playbook(&workspace, &[("ANSIBLE_STDOUT_CALLBACK", "minimal")]);
    assert!(
        code == 2
            && output.starts_with("a | SUCCESS => {\n    \"msg\": \"hi\"\n}\n")
            && !output.contains("PLAY"),
        "{output}"
    );
    assert!(
        output.contains("\nb | FAILED | rc=1 >>\n") && output.contains("\na | SKIPPED\n"),
        "{output}"
    );
    let (output, _, _) = run_playbook(&workspace, &[("ANSIBLE_STDOUT_CALLBACK", "oneline")]);
    assert!(output.starts_with("a | SUCCESS => {    \"msg\": \"hi\"}\n"), "{output}");
}

#[test]
fn results_go_into_files() {
    let workspace = Workspace::new(&[("site.yml", SITE)]);
    let settings = [
        ("ANSIBLE_CALLBACKS_ENABLED", "junit,tree"),
        ("JUNIT_OUTPUT_DIR", "out"),
        ("ANSIBLE_CALLBACK_TREE_DIR", "tree"),
    ];
    run_playbook(&workspace, &settings);
    let report = std::fs::read_dir(workspace.path().join("out")).unwrap().next().unwrap().unwrap();
    let text = std::fs::read_to_string(report.path()).unwrap();
    assert!(
        text.contains("name=\"[b] First: Break _raw_params=false\"")
            && text.contains("errors=\"1\""),
        "{text}"
    );
    let last: Json =
        serde_json::from_str(&std::fs::read_to_string(workspace.path().join("tree/a")).unwrap())
            .unwrap();
    assert_eq!(last["msg"], json!("still"));
}

#[test]
fn step_mode_prompts_for_each_task() {
    let workspace = Workspace::new(&[("site.yml", SITE)]);
    let step = |answers: &str| {
        workspace
            .run(
                "ansible-playbook",
                &["-i", "a,", "-c", "local", "site.yml", "--step"],
                &[],
                answers,
            )
            .0
    };
    let output = step("n\ny\n");
    assert!(
        output.contains("Perform task: TASK: Say (N)o/(y)es/(c)ontinue: ")
            && !output.contains("\"msg\": \"hi\""),
        "{output}"
    );
    assert!(output.contains("changed: [a] => (item=1)") && output.contains("ok=1 "), "{output}");
    let output = step("c\n");
    assert!(output.matches("Perform task").count() == 1 && output.contains("ok=3 "), "{output}");
}

const ALL_EVENTS_PLUGIN: &str = "
import functools

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_TYPE = 'stdout'
    CALLBACK_NAME = 'all'

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        for name in [name for name in dir(self) if name.startswith('v2_') and name != 'v2_on_any']:
            setattr(self, name, functools.partial(self.tell, name))

    def tell(self, name, *args, **kwargs):
        self._display.display(name[3:])
";

#[test]
fn plugins_receive_all_ansible_events() {
    let site = "- hosts: all\n  gather_facts: false\n  vars_prompt: {name: colour, default: green}\n  handlers:\n    - {name: told, debug: {msg: now}}\n  tasks:\n\
        \x20   - {command: 'true', notify: told}\n    - include_tasks: more.yml\n    - {command: 'true', async: 5, poll: 1}\n\
        - hosts: nobody\n- hosts: all\n  gather_facts: false\n  max_fail_percentage: 0\n  tasks:\n    - include_role: {name: missing}\n";
    let workspace = Workspace::new(&[
        ("site.yml", site),
        ("more.yml", "- debug: msg=more\n"),
        ("callback_plugins/all.py", ALL_EVENTS_PLUGIN),
    ]);
    let settings =
        [("ANSIBLE_STDOUT_CALLBACK", "all"), ("ANSIBLE_HOST_PATTERN_MISMATCH", "ignore")];
    let (output, errors, _) =
        workspace.run("ansible-playbook", &["-i", "a,", "-c", "local", "site.yml"], &settings, "");
    let count = |name: &str| output.lines().filter(|line| *line == name).count();
    for (name, times) in [
        ("playbook_on_vars_prompt", 1),
        ("playbook_on_play_start", 3),
        ("playbook_on_notify", 1),
        ("playbook_on_handler_task_start", 1),
        ("playbook_on_include", 1),
        ("playbook_on_no_hosts_matched", 1),
        ("runner_on_async_ok", 1),
        // The include task itself succeeds; loading the role fails.
        ("runner_on_ok", 6),
        ("runner_on_failed", 1),
        ("playbook_on_no_hosts_remaining", 2),
        ("playbook_on_stats", 1),
    ] {
        assert_eq!(count(name), times, "{name}:\n{output}{errors}");
    }
}

const TWO_CHANGES: &str = "- name: Named
  hosts: all
  gather_facts: false
  tasks:
    - {name: First, copy: {dest: ./first, content: x}}
    - {name: Second, copy: {dest: ./second, content: x}}
";
const COMMANDS: [(&str, &[&str]); 2] = [("ansible-playbook", &[]), ("engine", &["apply", "--yes"])];

fn plugin_with(method: &str) -> String {
    format!(
        "import os, sys\nfrom ansible import context\nfrom ansible.plugins.callback import CallbackBase\n\
         class CallbackModule(CallbackBase):\n    def {method}\n"
    )
}

/// Applies `TWO_CHANGES` with each command. Returns whether each succeeded and made the two changes.
fn outcomes(files: &[(&str, &str)], settings: &[(&str, &str)]) -> [(bool, bool, bool); 2] {
    COMMANDS.map(|(program, command)| {
        let workspace = Workspace::new(&[&[("site.yml", TWO_CHANGES)], files].concat());
        let arguments = [command, &["-i", "a,", "-c", "local", "site.yml"]].concat();
        let (_, errors, code) = workspace.run(program, &arguments, settings, "");
        assert_eq!(errors.contains("ENGINE_IGNORE_PLUGIN_ERRORS"), code != 0, "{errors}");
        let exists = |name| workspace.path().join(name).exists();
        (code == 0, exists("first"), exists("second"))
    })
}

#[test]
fn a_callback_that_would_change_the_run_stops_it() {
    for method in [
        "__init__(self): sys.exit('wrong branch')",
        "v2_playbook_on_start(self, playbook): sys.exit(1)",
        "v2_playbook_on_start(self, playbook): os._exit(1)",
        "v2_playbook_on_start(self, playbook): raise ValueError('no')",
        "v2_playbook_on_start(self, playbook): playbook.get_plays()[0].tags.append('db')",
        "v2_playbook_on_start(self, playbook): context.CLIARGS['check'] = True",
        "v2_playbook_on_start(self, playbook): os.environ['STAGE'] = 'test'",
        "v2_playbook_on_play_start(self, play): play.hosts == ['all'] and sys.exit(1)",
        "v2_playbook_on_play_start(self, play): play.serial = 1",
        "v2_playbook_on_play_start(self, play): [role.tags.append('db') for role in play.roles]",
        "v2_playbook_on_play_start(self, play): play.get_variable_manager().extra_vars['a'] = 1",
        "v2_playbook_on_task_start(self, task, is_conditional): sys.exit(1)",
        "v2_playbook_on_task_start(self, task, is_conditional): task.when.append('false')",
    ] {
        let files = [("callback_plugins/guard.py", &*plugin_with(method))];
        assert_eq!(outcomes(&files, &[]), [(false, false, false); 2], "{method}");
        let ignored = outcomes(&files, &[("ENGINE_IGNORE_PLUGIN_ERRORS", "true")]);
        assert_eq!(ignored, [(true, true, true); 2], "{method}");
    }
}

#[test]
fn a_stdout_callback_in_the_enabled_list_is_skipped() {
    let plugin = plugin_with("v2_playbook_on_play_start(self, play): sys.exit(1)");
    let declared = format!("{plugin}    CALLBACK_TYPE = 'stdout'\n");
    let inherited = plugin.replace(
        "callback import CallbackBase",
        "callback.default import CallbackModule as CallbackBase",
    );
    for text in [declared, inherited] {
        let files = [("callback_plugins/progress.py", &*text)];
        let enabled = [("ANSIBLE_CALLBACKS_ENABLED", "progress")];
        assert_eq!(outcomes(&files, &enabled), [(true, true, true); 2], "{text}");
    }
}

#[test]
fn a_callback_can_stop_the_run_later_or_let_it_finish() {
    for (method, expected) in [
        ("v2_runner_on_ok(self, result): sys.exit(1)", (false, true, false)),
        ("v2_playbook_on_stats(self, stats): sys.exit(1)", (false, true, true)),
        ("v2_playbook_on_stats(self, stats): sys.exit(0)", (true, true, true)),
        ("v2_playbook_on_play_start(self, play): play._note = play.get_name()", (true, true, true)),
    ] {
        let files = [("callback_plugins/guard.py", &*plugin_with(method))];
        assert_eq!(outcomes(&files, &[]), [expected; 2], "{method}");
    }
}

#[test]
fn a_plugin_that_is_not_loaded_stops_the_run() {
    let with_role = TWO_CHANGES.replace("  tasks:", "  roles: [web]\n  tasks:");
    let callback = plugin_with("v2_playbook_on_start(self, playbook): pass");
    for (path, text, runs) in [
        ("vars_plugins/store.py", "class VarsModule: pass", false),
        ("roles/web/vars_plugins/store.py", "class VarsModule: pass", false),
        ("roles/web/callback_plugins/guard.py", &callback, false),
        ("vars_plugins/store.py", "class VarsModule:\n    REQUIRES_ENABLED = True", true),
    ] {
        let files = [("site.yml", &*with_role), ("roles/web/tasks/main.yml", "[]"), (path, text)];
        assert_eq!(outcomes(&files, &[]), [(runs, runs, runs); 2], "{path}");
        let ignored = outcomes(&files, &[("ENGINE_IGNORE_PLUGIN_ERRORS", "true")]);
        assert_eq!(ignored, [(true, true, true); 2], "{path}");
    }
}
