//! What Python plugins receive: views of variables, and the objects and loaders of Ansible's library.

use crate::support::project::Project;

const FILTERS: &str = r#"
import copy
import json
import pickle
from collections.abc import Mapping

from jinja2 import pass_context


@pass_context
def fact_of(context, host, name):
    return context.get('hostvars')[host]['ansible_facts'][name]


def swallow(entries, name):
    try:
        return entries[name]
    except BaseException:
        return 'fallback'


def without(entries, name):
    entries = entries.copy()
    del entries[name]
    return entries


def behaves_like_a_dictionary(hostvars):
    host = hostvars['a']
    assert isinstance(host, dict) and isinstance(host, Mapping)
    assert list(hostvars) == ['a', 'b'] and len(hostvars) == 2
    assert 'b' in hostvars and 'c' not in hostvars and hostvars.get('c') is None
    assert 'port' in host and 'nothing' not in host and host.get('undefined', 3) == 3
    for plain in (json.loads(json.dumps(host)), json.loads(json.dumps(host, indent=1)), dict(host), {**host}, {} | host,
                  pickle.loads(pickle.dumps(host))):
        assert type(plain) is dict and plain['port'] == 1 and plain['url'] == 'a:1', plain
    assert host == dict(host.items()) and not host != dict(host.items()) and host != hostvars['b']
    assert "'port': 1" in str(host)
    host['list'].append(2)
    shallow, deep = copy.copy(host), copy.deepcopy(host)
    deep['list'].append(3)
    shallow.update(port=5, added=6)
    assert shallow.pop('url') == 'a:1' and 'url' not in shallow and 'url' not in list(shallow)
    assert (shallow['port'], list(shallow)[-1]) == (5, 'added')
    assert (host['port'], host['url'], host['list'], deep['list']) == (1, 'a:1', [1, 2], [1, 2, 3])
    return True


class FilterModule:
    def filters(self):
        return {
            'fact_of': fact_of, 'swallow': swallow, 'without': without, 'behaves_like_a_dictionary': behaves_like_a_dictionary,
            'entry': lambda entries, name: entries[name], 'dump': json.dumps,
            'ports': lambda hosts: [host['port'] for host in (hosts.values() if isinstance(hosts, dict) else hosts)],
        }
"#;

const HOSTS: &str = r#"
all:
  vars:
    ansible_connection: local
    url: "{{ inventory_hostname }}:{{ port }}"
    undefined: "{{ nowhere }}"
    list: [1]
  hosts:
    a: {port: 1, team: x}
    b: {port: 2, team: y}
"#;

const READ_VARIABLE_ACTION: &str = "
from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        value = task_vars
        for key in self._task.args['path']:
            value = value[key]
        return self._execute_module('copy', {'dest': self._task.args['dest'], 'content': value})
";

/// Returns a project whose only play runs `tasks` on the host `a`.
fn project(gathers_facts: bool, tasks: &str) -> Project {
    Project::new(&[
        ("site.yaml", &format!("- hosts: a\n  gather_facts: {gathers_facts}\n  tasks:{tasks}")),
        ("hosts.yaml", HOSTS),
        ("filter_plugins/own.py", FILTERS),
        ("action_plugins/write_variable.py", READ_VARIABLE_ACTION),
    ])
}

/// Returns a task that writes the result of an expression to the file `name`.
fn write_task(name: &str, expression: &str) -> String {
    format!(
        "\n    - copy: {{dest: \"{{{{ playbook_dir }}}}/{name}\", content: \"<{{{{ {expression} }}}}>\"}}"
    )
}

/// Returns a task in which an action plugin writes the variable at a key path to a file.
fn action_task(path: &str) -> String {
    format!("\n    - write_variable: {{dest: \"{{{{ playbook_dir }}}}/action\", path: [{path}]}}")
}

const APPLY: &str = "apply --yes -i hosts.yaml site.yaml";
const PLAN: &str = "plan -i hosts.yaml site.yaml --detailed-exitcode";

#[test]
fn facts_that_are_not_read_leave_the_result_known() {
    let expressions = [
        "'a' | fact_of('system')",
        "ansible_facts | entry('system')",
        "hostvars.a | entry('ansible_system')",
        "vars | entry('ansible_system')",
        "(ansible_facts | without('kernel')).system",
        "hostvars | json_query('a.ansible_facts.system')",
    ];
    let tasks = expressions.iter().enumerate().map(|(i, text)| write_task(&i.to_string(), text));
    let tasks = tasks.collect::<String>() + &action_task("ansible_facts, memory_mb, real, total");
    let project = project(true, &tasks);
    project.run(0, APPLY);
    for (i, expression) in expressions.iter().enumerate() {
        assert_eq!(project.lines(&i.to_string()), ["<Linux>"], "{expression}");
    }
    let text = project.run(0, PLAN);
    assert!(!text.contains("known after apply"), "{text}");
}

#[test]
fn reading_an_unknown_fact_makes_the_result_unknown() {
    let expressions = [
        "'a' | fact_of('uptime_seconds')",
        "ansible_facts | entry('uptime_seconds')",
        "ansible_facts | swallow('uptime_seconds')",
        "hostvars.a | swallow('ansible_uptime_seconds')",
        "ansible_facts.memory_mb.real | dump",
        "(ansible_facts | without('kernel')).uptime_seconds",
        "hostvars | json_query('*.ansible_facts.uptime_seconds')",
        "hostvars | json_query('*.ansible_facts | [?uptime_seconds].system')",
    ];
    let tasks = expressions.iter().map(|expression| write_task("out", expression));
    for task in tasks.chain([action_task("ansible_facts, memory_mb, real, free")]) {
        let text = project(true, &task).run(2, PLAN);
        assert!(text.contains("known after apply") && !text.contains("fallback"), "{task}\n{text}");
    }
}

#[test]
fn views_behave_like_dictionaries() {
    project(false, "\n    - assert: {that: hostvars | behaves_like_a_dictionary}").run(0, APPLY);
}

#[test]
fn variables_that_are_not_read_are_not_rendered() {
    let project = project(
        false,
        r#"
    - assert:
        that:
          - hostvars | ports == [1, 2]
          - groups.all | map('extract', hostvars) | ports == [1, 2]
          - hostvars | json_query('*.url') == ['a:1', 'b:2']
          - hostvars | json_query('*.undefined') == []
          - hostvars | json_query("values(@)[?team=='y' || !port].port") == [2]
          - hostvars | json_query("* | [?contains(url, 'a') && port < `2`].[team, port][]") == ['x', 1]
          - "hostvars | json_query('* | [-1].{t: team, n: length(list)}') == {'t': 'y', 'n': 1}"
          - hostvars | json_query('max_by(*.[team, port], &[1])[0]') == 'y'
"#,
    );
    project.write("group_vars/all.yaml", "broken: \"{{ 1 / 0 }}\"\n");
    project.run(0, APPLY);
}

#[test]
fn secrets_that_are_read_stay_secret() {
    let tasks = [
        write_task("filter", "hostvars.b | entry('word') | reverse"),
        write_task("query", "hostvars | json_query('b.word') | reverse"),
        write_task("lookup", "lookup('backwards', '{' ~ '{ word }' ~ '}')"),
        write_task("public", "hostvars.b | entry('url')"),
        "\n    - debug: {msg: '{{ item }}'}\n      with_backwards: ['{{ word }}']".to_owned(),
        action_task("hostvars, b, word"),
    ];
    let project = project(false, &tasks.concat());
    project.write(
        "lookup_plugins/backwards.py",
        "from ansible.plugins.lookup import LookupBase
class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        text = '{{ word }}!' if '{' in terms[0] else terms[0]
        return [self._templar.template(text, overrides={'trim_blocks': True})[::-1]]
",
    );
    project.write("group_vars/all.yaml", "word: swordfish99\n");
    project.write("password", "open sesame\n");
    project.run(0, "vault encrypt --vault-password-file password group_vars/all.yaml");
    let text = project.run(2, &format!("{PLAN} --vault-password-file password"))
        + &project.run(0, &format!("{APPLY} --vault-password-file password"));
    assert!(text.contains("<b:2>"), "{text}");
    assert!(!text.contains("swordfish99") && !text.contains("99hsifdrows"), "{text}");
    assert_eq!(project.lines("filter"), ["<99hsifdrows>"]);
    assert_eq!(project.lines("lookup"), ["<!99hsifdrows>"]);
}

#[test]
fn an_action_copies_a_file_of_its_role_through_the_temporary_directory() {
    let project = project(false, "\n    - include_role: {name: door}");
    project.write("roles/door/tasks/main.yaml", "- put_note: {dest: '{{ playbook_dir }}/out'}\n");
    project.write("roles/door/notes/sign", "welcome\n");
    project.write("out/.keep", "");
    project.write(
        "action_plugins/put_note.py",
        "from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        assert self._task._role.get_name() == 'door'
        with open(self._task._role._role_path + '/notes/sign') as note:
            source = self._transfer_data(self._make_tmp_path() + '/source', note.read())
        return self._execute_module('copy', dict(self._task.args, src=source, _original_basename='sign'))
",
    );
    let text = project.run(2, &format!("{PLAN} --out saved"));
    assert!(text.contains("welcome") && !text.contains("known after apply"), "{text}");
    project.run(0, "apply saved");
    assert_eq!(project.lines("out/sign"), ["welcome"]);
    project.run(0, PLAN);
}

#[test]
fn an_action_is_asked_for_a_diff_only_on_request() {
    let project = project(false, "\n    - note_diff: {}\n    - {note_diff: {}, diff: true}");
    project.write(
        "action_plugins/note_diff.py",
        "from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        with open('asked', 'a') as file:
            print(self._task.diff, self._play_context.diff, file=file)
        return {}
",
    );
    project.run(0, APPLY);
    assert_eq!(project.lines("asked"), ["False False", "True True"]);
}

#[test]
fn a_lookup_runs_other_lookups_through_the_loader() {
    let project = project(
        false,
        "\n    - assert: {that: \"query('loud', 'word.txt') == ['SHOP', 'A:1', 'MORE']\"}",
    );
    project.write("word.txt", "shop\n");
    project.write(
        "lookup_plugins/loud.py",
        "from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase
class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        get = lambda name: lookup_loader.get(name, loader=self._loader, templar=self._templar)
        found = get('ansible.builtin.file').run(terms, variables=variables, rstrip=True)
        found += get('vars').run(['url', 'added'], variables | {'added': 'more'})
        return [text.upper() for text in found]
",
    );
    project.run(0, APPLY);
}

#[test]
fn a_lookup_evaluates_bare_expressions_unless_they_come_from_a_host() {
    let project = project(
        false,
        "
    - {command: \"printf '%s|last' list\", register: printed}
    - lineinfile: {path: '{{ playbook_dir }}/out', create: true, line: '{{ item }}'}
      with_bare: ['list[0]', 'added.size', '[2, 3] | last', two words, missing | last, '{{ printed.stdout }}']",
    );
    project.write(
        "lookup_plugins/bare.py",
        "from ansible.plugins.lookup import LookupBase
class LookupModule(LookupBase):
    def run(self, terms, variables=None, **options):
        self._templar.available_variables = variables | {'added': {'size': 2}}
        return [self._templar.template(term, convert_bare=True, fail_on_undefined=False) for term in terms]
",
    );
    project.run(0, APPLY);
    assert_eq!(
        project.lines("out"),
        ["1", "2", "3", "two words", "{{ missing | last }}", "list|last"]
    );
}

#[test]
fn action_processes_share_one_import_of_the_plugin() {
    let project = project(false, "");
    project.write("site.yaml", "- hosts: all\n  gather_facts: false\n  tasks: [meet: {}]\n");
    project.write(
        "action_plugins/meet.py",
        "import os, subprocess, time
from ansible.plugins.action import ActionBase
def note(name):
    with open(name, 'a') as file:
        print(os.getpid(), file=file)
note('imports')
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        note('runs')
        deadline = time.monotonic() + 60
        while len(open('runs').readlines()) < 2 and time.monotonic() < deadline:
            time.sleep(0.01)
        assert subprocess.call(['false']) == 1
        return {}
",
    );
    project.run(0, APPLY);
    let runs = project.lines("runs");
    assert!(runs.len() == 2 && runs[0] != runs[1], "{runs:?}");
    assert_eq!(project.lines("imports").len(), 1);
}

#[test]
fn a_callback_that_fails_for_every_task_is_reported_once() {
    let project = project(false, "\n    - debug: {msg: one}\n    - debug: {msg: two}");
    project.write(
        "callback_plugins/broken.py",
        "from ansible.plugins.callback import CallbackBase
class CallbackModule(CallbackBase):
    def v2_playbook_on_task_start(self, task, is_conditional):
        raise ValueError('no iterator')
",
    );
    let text = project.run(0, APPLY);
    assert_eq!(text.matches("no iterator").count(), 1, "{text}");
}

#[test]
fn a_callback_reads_its_settings_from_variables() {
    let project = project(false, "\n    - debug: {msg: hi}");
    project.write(
        "callback_plugins/settings.py",
        "from ansible import context
from ansible.plugins.callback import CallbackBase
class CallbackModule(CallbackBase):
    def v2_playbook_on_play_start(self, play):
        manager = play.get_variable_manager()
        print(manager._inventory.groups['all'].get_vars()['list'], manager.extra_vars, context.CLIARGS['extra_vars'])
",
    );
    project.write("secrets.yaml", "word: swordfish99\n");
    project.write("password", "open sesame\n");
    project.run(0, "vault encrypt --vault-password-file password secrets.yaml");
    let options = "--vault-password-file password -e bundle=no -e @secrets.yaml";
    let text = project.run(0, &format!("{APPLY} {options}"));
    let expected = "[1] {'bundle': 'no', 'word': '(sensitive)'} ('bundle=no', '@secrets.yaml')";
    assert!(text.contains(expected), "{text}");
}

#[test]
fn a_templar_finds_includes_in_the_search_path_of_its_plugin() {
    for render in [
        "text = self._templar.copy_with_new_env(searchpath=[path]).template(source)",
        "with self._templar.set_temporary_context(searchpath=[path]): text = self._templar.template(source)",
        "self._templar.environment.loader.searchpath = [path]; text = self._templar.template(source)",
    ] {
        let project = project(false, "\n    - render: {directory: '{{ playbook_dir }}'}");
        let plugin = format!(
            "
from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        path, source = self._task.args['directory'] + '/parts', '{{% include \"part\" %}}'
        {render}
        return self._execute_module('copy', {{'dest': path + '/out', 'content': text}})
"
        );
        project.write("action_plugins/render.py", plugin);
        project.write("parts/part", "port {{ port }}");
        project.write("templates/part", "the playbook's");
        project.run(0, APPLY);
        assert_eq!(project.lines("parts/out"), ["port 1"], "{render}");
    }
}

#[test]
fn a_saved_plan_lets_an_action_write_what_was_unknown() {
    let tasks = "\n    - {command: echo later, register: echoed}".to_owned()
        + &action_task("echoed, stdout");
    let project = project(false, &tasks);
    project.run(0, "plan -i hosts.yaml site.yaml --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("action"), ["later"]);
}
