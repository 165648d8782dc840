//! Generates the projects that grow in other ways than by repeating one task.

use serde::Deserialize;
use serde_json::{Value, json};
use std::path::Path;
use std::{fs, io};

const LOCAL: &str = "ansible_connection=local ansible_python_interpreter=/usr/bin/python3";
const TASKS_PER_PLAY: usize = 10;

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Project {
    /// Hosts with variable files, a fifth as many plays, and as many shared variables.
    Site,
    /// Files on one host.
    Resources,
    /// Hosts with one play.
    LocalHosts,
    /// Plays for two hosts, which lack only the last file.
    AlternatingPlays,
}

impl Project {
    pub(super) fn usual_size(self) -> usize {
        match self {
            Project::Site => 100,
            Project::Resources => 30,
            Project::LocalHosts => 4,
            Project::AlternatingPlays => 10,
        }
    }

    /// Writes `hosts` and `site.yaml`. The plays change only the directory `out` next to them.
    pub(super) fn write(self, directory: &Path, size: usize) -> io::Result<()> {
        let out = directory.join("out");
        fs::create_dir(&out)?;
        let copy = |name: &str, content: &str| json!({"copy": {"dest": out.join(name), "content": content}});
        let copies = |prefix: &str, count: usize, content: &str| -> Vec<Value> {
            (0..count).map(|number| copy(&format!("{prefix}-{number}"), content)).collect()
        };
        let (host_count, plays): (usize, Vec<Value>) = match self {
            Project::Site => {
                write_variables(directory, size)?;
                let play_for = |number: usize| {
                    let tasks = copies(&number.to_string(), TASKS_PER_PLAY, "{{ setting0 }}");
                    play(&format!("group{}", number % (size / 10)), &tasks)
                };
                (size, (0..size / 5).map(play_for).collect())
            }
            Project::Resources => (1, vec![play("all", &copies("file", size, "x"))]),
            Project::LocalHosts => {
                (size, vec![play("all", &copies("{{ inventory_hostname }}", 3, "x"))])
            }
            Project::AlternatingPlays => {
                for number in 0..size * TASKS_PER_PLAY - 1 {
                    let name = format!("{}-{}", number / TASKS_PER_PLAY, number % TASKS_PER_PLAY);
                    fs::write(out.join(name), "x")?;
                }
                let play_for = |number: usize| {
                    play(
                        &format!("n{}", number % 2),
                        &copies(&number.to_string(), TASKS_PER_PLAY, "x"),
                    )
                };
                (2, (0..size).map(play_for).collect())
            }
        };
        let host = |number: usize| format!("[group{}]\nn{number} {LOCAL}\n", number / 10);
        fs::write(directory.join("hosts"), (0..host_count).map(host).collect::<String>())?;
        fs::write(directory.join("site.yaml"), Value::from(plays).to_string())
    }
}

pub(super) fn play(hosts: &str, tasks: &[Value]) -> Value {
    json!({"hosts": hosts, "gather_facts": false, "tasks": tasks})
}

fn write_variables(directory: &Path, size: usize) -> io::Result<()> {
    let variables = |name: &str, count: usize, first: usize| -> String {
        (0..count).map(|number| format!("{name}{number}: {}\n", first + number + 1)).collect()
    };
    for name in ["group_vars", "host_vars"] {
        fs::create_dir(directory.join(name))?;
    }
    fs::write(directory.join("group_vars/all.yaml"), variables("shared", size, 0))?;
    (0..size).try_for_each(|host| {
        fs::write(directory.join(format!("host_vars/n{host}.yaml")), variables("setting", 12, host))
    })
}
