//! Generates random playbooks whose tasks work in one directory, with many modules, and use each
//! other's files and results.

use serde_json::{Value, json};

/// A seeded random number generator (splitmix64).
pub(crate) struct Rng(pub(crate) u64);

impl Rng {
    pub(crate) fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % limit.max(1) as u64) as usize
    }

    fn choose<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }
}

const WORDS: [&str; 8] = ["alpha", "beta", "gamma", "delta", "one", "two", "Grüße", "x = 1"];

/// A generated playbook, its supporting files and the hosts' initial files. Files are pairs of name
/// and content.
pub(crate) struct Generated {
    pub(crate) site: Value,
    pub(crate) support_files: Vec<(String, String)>,
    pub(crate) initial_files: Vec<(String, String)>,
}

struct Generator {
    rng: Rng,
    name_counter: usize,
    directories: Vec<String>,
    /// Files that no task modifies after they are created.
    fixed_files: Vec<String>,
    /// Files that tasks edit.
    edited_files: Vec<String>,
    /// Expressions that produce a string and are always defined.
    string_expressions: Vec<String>,
    /// Conditions that may be true or false.
    conditions: Vec<String>,
    support_files: Vec<(String, String)>,
    handlers: Vec<Value>,
}

/// Generates a playbook with about `tasks` tasks.
pub(crate) fn generate(seed: u64, tasks: usize) -> Generated {
    let string_expressions =
        ["'plain'", "inventory_hostname", "greeting"].map(str::to_owned).to_vec();
    let mut generator = Generator {
        rng: Rng(seed),
        name_counter: 0,
        directories: vec!["{{ root }}".into()],
        fixed_files: vec!["{{ root }}/fixed".into()],
        edited_files: vec!["{{ root }}/found".into()],
        string_expressions,
        conditions: vec!["greeting is defined".into(), "inventory_hostname == 'a'".into()],
        support_files: Vec::new(),
        handlers: Vec::new(),
    };
    let mut all = Vec::new();
    while all.len() < tasks {
        let task = generator.random_task(0);
        all.push(task);
    }
    let play = json!({
        "name": "Random", "hosts": "all", "gather_facts": false,
        "vars": {"greeting": "hello"}, "tasks": all, "handlers": generator.handlers,
    });
    let before = [
        ("found", "alpha\nsigma\n"),
        ("fixed", "alpha\n"),
        ("old", "gone soon\n"),
        ("full/deep", "x\n"),
    ];
    let initial_files = before.map(|(name, text)| (name.to_owned(), text.to_owned())).to_vec();
    Generated { site: json!([play]), support_files: generator.support_files, initial_files }
}

impl Generator {
    fn unique_name(&mut self, stem: &str) -> String {
        self.name_counter += 1;
        format!("{stem}{}", self.name_counter)
    }

    fn unique_path(&mut self, stem: &str) -> String {
        let directory = self.rng.choose(&self.directories);
        format!("{directory}/{}", self.unique_name(stem))
    }

    fn random_text(&mut self) -> String {
        let mut text = String::new();
        for _ in 0..self.rng.below(4) {
            let word = self.rng.choose(&WORDS);
            let more = if self.rng.chance(30) {
                format!(" {{{{ {} }}}}", self.rng.choose(&self.string_expressions))
            } else {
                String::new()
            };
            text.push_str(&format!("{word}{more}\n"));
        }
        text
    }

    /// Generates a task or block, with random keywords such as `loop`, `when` and `notify`.
    fn random_task(&mut self, depth: usize) -> Value {
        let kinds = if depth < 2 { 25 } else { 22 };
        let kind = self.rng.below(kinds);
        if kind >= 22 {
            return self.block_or_include(kind, depth);
        }
        let (is_conditional, looped) = (self.rng.chance(20), kind < 2 && self.rng.chance(25));
        let expressions_before = self.string_expressions.len();
        let mut task = self.module_task(kind);
        let name = self.unique_name("Task ");
        task["name"] = name.into();
        if looped {
            task = serde_json::from_str(&task.to_string().replace("{{ each }}", "-{{ item }}"))
                .unwrap();
            task["loop"] = json!(["a", "b"]);
        } else {
            task = serde_json::from_str(&task.to_string().replace("{{ each }}", "")).unwrap();
        }
        // Do not make a task conditional if later tasks depend on it.
        if is_conditional
            && self.string_expressions.len() == expressions_before
            && kind < 12
            && kind != 2
        {
            task["when"] = self.rng.choose(&self.conditions).into();
        }
        if self.rng.chance(25) && !looped {
            let result = self.unique_name("result");
            if task.get("register").is_none() {
                task["register"] = result.as_str().into();
                self.conditions.push(format!("{result} is changed"));
            }
        }
        if self.rng.chance(15) {
            let handler = self.unique_name("Handler ");
            let log = self.unique_name("h");
            self.handlers.push(json!({"name": handler, "shell": format!("echo {log} >> {{{{ root }}}}.log/{log}")}));
            task["notify"] = handler.into();
        }
        task
    }

    fn module_task(&mut self, kind: usize) -> Value {
        let mode = self.rng.choose(&["0644", "0600", "0755", "u=rw,go=r"]);
        match kind {
            0 => {
                let (path, content) = (self.unique_path("copy"), self.random_text());
                json!({"copy": {"dest": format!("{path}{{{{ each }}}}"), "content": content, "mode": mode}})
            }
            1 => {
                let path = self.unique_path("folder");
                json!({"file": {"path": format!("{path}{{{{ each }}}}/deep"), "state": "directory", "mode": "0750"}})
            }
            2 => {
                let path = self.unique_path("dir");
                self.directories.push(path.clone());
                json!({"file": {"path": path, "state": "directory", "mode": "0755"}})
            }
            3 => {
                let (path, source, text) =
                    (self.unique_path("template"), self.unique_name("source"), self.random_text());
                self.support_files.push((format!("{source}.j2"), text));
                json!({"template": {"src": format!("{source}.j2"), "dest": path, "mode": mode}})
            }
            4 => {
                let (path, word) = (self.rng.choose(&self.edited_files), self.unique_name("line"));
                json!({"lineinfile": {"path": path, "line": word, "insertafter": self.rng.choose(&["EOF", "^first"])}})
            }
            5 => {
                let (path, name, text) = (
                    self.rng.choose(&self.edited_files),
                    self.unique_name("mark"),
                    self.random_text(),
                );
                json!({"blockinfile": {"path": path, "marker": format!("# {{mark}} {name}"), "block": text}})
            }
            6 => {
                let path = self.unique_path("ini");
                let (section, value) =
                    (self.rng.choose(&["main", "other"]), self.rng.below(100).to_string());
                json!({"ini_file": {"path": path, "section": section, "option": "port", "value": value, "mode": "0644"}})
            }
            7 => {
                let (path, target) = (self.unique_path("link"), self.rng.choose(&self.directories));
                json!({"file": {"src": target, "path": path, "state": "link"}})
            }
            8 => {
                json!({"file": {"path": self.rng.choose(&["{{ root }}/old", "{{ root }}/full", "{{ root }}/none"]), "state": "absent"}})
            }
            9 => {
                json!({"replace": {"path": "{{ root }}/found", "regexp": "^sigma$", "replace": "omega"}})
            }
            10 => {
                let path = self.unique_path("touched");
                json!({"file": {"path": path, "state": "touch", "modification_time": "preserve", "access_time": "preserve"}})
            }
            11 => json!({"file": {"path": self.rng.choose(&self.edited_files), "mode": "0640"}}),
            12 => {
                let (path, text) = (self.unique_path("whole"), self.random_text());
                self.fixed_files.push(path.clone());
                json!({"copy": {"dest": path, "content": text, "mode": "0644"}})
            }
            13 => {
                let path = self.unique_path("edited");
                self.edited_files.push(path.clone());
                json!({"lineinfile": {"path": path, "line": "first", "create": true}})
            }
            14 => {
                let path = self.unique_path("made");
                self.fixed_files.push(path.clone());
                // Create the file atomically, because a partial file would satisfy `creates`.
                json!({"shell": format!("echo made > {path}.new && mv {path}.new {path}"), "args": {"creates": path}})
            }
            15 => {
                let (log, result) = (self.unique_name("c"), self.unique_name("said"));
                self.string_expressions.push(format!("{result}.stdout"));
                json!({"shell": format!("echo {log} >> {{{{ root }}}}.log/{log}; echo {log} said"), "register": result})
            }
            16 => {
                let (path, result) = (self.rng.choose(&self.fixed_files), self.unique_name("read"));
                self.conditions.push(format!("'alpha' in {result}.stdout"));
                json!({"command": format!("cat {path}"), "register": result, "changed_when": false})
            }
            17 => {
                let (path, result) = (self.rng.choose(&self.directories), self.unique_name("stat"));
                self.conditions.push(format!("{result}.stat.exists and {result}.stat.isdir"));
                json!({"stat": {"path": path}, "register": result})
            }
            18 => {
                let (name, text) =
                    (self.unique_name("fact"), self.rng.choose(&self.string_expressions));
                self.string_expressions.push(name.clone());
                json!({"set_fact": {name: format!("{{{{ {text} | upper }}}}")}})
            }
            19 => {
                let (path, result) =
                    (self.rng.choose(&self.fixed_files), self.unique_name("slurp"));
                self.string_expressions.push(format!("({result}.content | b64decode | length)"));
                json!({"slurp": {"src": path}, "register": result})
            }
            20 if self.rng.chance(70) => {
                let (path, from) = (self.unique_path("again"), self.rng.choose(&self.fixed_files));
                json!({"copy": {"src": from, "remote_src": true, "dest": path, "mode": "0644"}})
            }
            20 => json!({"meta": "flush_handlers"}),
            _ => {
                let (log, result) = (self.unique_name("u"), self.unique_name("tries"));
                let line = format!(
                    "echo {log} >> {{{{ root }}}}.log/{log}; test $(wc -l < {{{{ root }}}}.log/{log}) -gt 1"
                );
                json!({"shell": line, "register": result, "until": format!("{result}.rc == 0"), "retries": 3, "delay": 0})
            }
        }
    }

    /// Generates a block or an include.
    fn block_or_include(&mut self, kind: usize, depth: usize) -> Value {
        let inner: Vec<Value> =
            (0..=self.rng.below(3)).map(|_| self.random_task(depth + 1)).collect();
        match kind {
            22 => {
                let (log, kind) = (self.unique_name("f"), self.rng.choose(&[0, 15, 18]));
                // Tasks that run only after a failure are not planned, so they must not touch other
                // tasks' files.
                let rescue = self.module_task(kind).to_string().replace("{{ each }}", "");
                let fails = json!({"name": "Fail", "shell": format!("echo {log} >> {{{{ root }}}}.log/{log}; exit 3")});
                let (block, always) = ([inner, vec![fails]].concat(), self.random_task(3));
                let mut rescue: Value = serde_json::from_str(&rescue).unwrap();
                rescue["name"] = self.unique_name("Rescue ").into();
                json!({"block": block, "rescue": [rescue], "always": [always]})
            }
            23 => {
                let file = self.unique_name("tasks");
                self.support_files
                    .push((format!("{file}.yaml"), serde_json::to_string_pretty(&inner).unwrap()));
                json!({"include_tasks": format!("{file}.yaml")})
            }
            _ => json!({"block": inner, "vars": {"greeting": "bonjour"}}),
        }
    }
}
