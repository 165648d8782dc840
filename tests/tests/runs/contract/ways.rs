//! The review holds for every way of applying. One small playbook is applied in each way, with each kind of
//! interference. A host is a directory on this machine.

use super::pause::Pause;
use serde_json::{Value, json};
use std::path::PathBuf;
use tests::bus::Bus;
use tests::{Program, Run, program};

#[derive(Debug, Clone, Copy, PartialEq)]
enum Way {
    Saved,
    Confirmed,
    Resumed,
    InWaves,
    Delegated,
    Async,
    Pruning,
    Served,
    OverTheBus,
}

/// What happens after the review, and before the host's first task.
#[derive(Debug, Clone, Copy)]
enum Interference {
    None,
    /// A colleague edits a managed file, and the one that is to be pruned.
    Hotfix,
    EditedSource,
    /// The reviewed installer will delete the path in a command's `creates`.
    LostMarker,
    /// The reviewed installer will overwrite a managed file.
    Breakage,
}

struct Site<'a> {
    way: Way,
    directory: tempfile::TempDir,
    bus: Option<&'a Bus>,
    pause: Pause,
}

impl<'a> Site<'a> {
    /// Returns a site that has been applied, and has a new version of `app.conf` to deploy.
    fn new(way: Way, bus: Option<&'a Bus>) -> Site<'a> {
        let site = Site {
            way,
            directory: tempfile::tempdir().unwrap(),
            bus,
            pause: Pause::new("127.0.0.1"),
        };
        let connection = if bus.is_some() { "bus" } else { "local" };
        site.write(
            "hosts",
            &format!("first ansible_connection=local\ndeployer ansible_connection=local\nweb ansible_connection={connection}\n"),
        );
        site.write("site.yaml", &site.playbook().to_string());
        for name in ["ready", "web/installer", "web/marker", "first/installer", "first/marker"] {
            site.write(name, "");
        }
        site.write("app.conf", "old");
        site.shell("engine apply --yes -i hosts -e keeps_obsolete=yes && rm web/restarted")
            .expect_exit(0);
        site.write("app.conf", "reviewed");
        site
    }

    fn playbook(&self) -> Value {
        let in_host = |name: &str| {
            let host = if self.way == Way::Delegated { "web" } else { "{{ inventory_hostname }}" };
            format!("{{{{ playbook_dir }}}}/{host}/{name}")
        };
        let database =
            json!({"path": in_host("db.conf"), "regexp": ".", "line": "managed", "create": true});
        let mut tasks = vec![
            json!({"command": format!("sh {}", in_host("installer"))}),
            json!({"lineinfile": database, "notify": "Restart"}),
            json!({"command": {"argv": ["touch", in_host("wiped")], "creates": in_host("marker")}}),
            json!({"copy": {"src": "app.conf", "dest": in_host("app.conf")}}),
            json!({"copy": {"content": "{{ item }}", "dest": in_host("{{ item }}")},
                   "loop": "{{ ['kept'] + (['obsolete'] if keeps_obsolete is defined else []) }}"}),
        ];
        let mut handler =
            json!({"name": "Restart", "command": {"argv": ["touch", in_host("restarted")]}});
        let mut waiting = vec![
            json!({"command": "test -e {{ playbook_dir }}/ready"}),
            json!({"command": self.pause.command()}),
        ];
        let play = |hosts: &str, tasks: &[Value], handler: &Value| json!({"hosts": hosts, "gather_facts": false, "any_errors_fatal": true, "tasks": tasks, "handlers": [handler]});
        let mut hosts = "web";
        match self.way {
            Way::InWaves => {
                waiting[1]["when"] = "inventory_hostname == 'first'".into();
                let mut play = play("first,web", &[tasks, waiting].concat(), &handler);
                play["serial"] = 1.into();
                return json!([play]);
            }
            Way::Delegated => {
                hosts = "deployer";
                tasks
                    .iter_mut()
                    .chain([&mut handler])
                    .for_each(|task| task["delegate_to"] = "web".into());
            }
            Way::Async => {
                for task in &mut tasks[..3] {
                    (task["async"], task["poll"]) = (60.into(), 1.into());
                }
            }
            _ => {}
        }
        json!([play("first", &waiting, &handler), play(hosts, &tasks, &handler)])
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        std::fs::write(self.path(name), text).unwrap();
    }

    fn read(&self, name: &str) -> Option<String> {
        std::fs::read_to_string(self.path(name)).ok().map(|text| text.trim().to_owned())
    }

    fn program(&self, line: &str) -> Program {
        let home = self.bus.map_or_else(|| self.path("home"), |bus| bus.path("desk"));
        let directory = program::binary_path("engine").parent().unwrap().display().to_string();
        let shell = Program::new("sh", ["-c", line], &home, self.directory.path())
            .with_env("PATH", format!("{directory}:{}", std::env::var("PATH").unwrap()))
            .with_env("XDG_STATE_HOME", self.path("state"));
        match self.bus {
            Some(bus) => shell.with_env("ENGINE_BUS", bus.url()),
            None => shell,
        }
    }

    fn shell(&self, line: &str) -> Run {
        self.pause.without_waiting(|| self.program(line).run())
    }

    /// Reviews a plan, and returns the command that applies it.
    fn review(&self) -> &'static str {
        let prune = if self.way == Way::Pruning { "--prune" } else { "" };
        self.shell(&format!("engine plan -i hosts --out plan.json {prune}")).expect_exit(0);
        match self.way {
            Way::Confirmed => r"printf 'yes\nno\n' | script -qec 'engine apply -i hosts' /dev/null",
            Way::Resumed => {
                self.shell("rm ready; engine apply plan.json").expect_exit(3);
                "touch ready; engine apply --resume plan.json"
            }
            Way::Served => {
                self.write("serve.yaml", "jobs: [{every: 1m, plans: approved}]");
                "mkdir approved; mv plan.json approved; engine serve --once --listen off"
            }
            _ => "engine apply plan.json",
        }
    }

    fn interfere(&self, interference: Interference) {
        let web = self.path("web").display().to_string();
        match interference {
            Interference::None => {}
            Interference::Hotfix => {
                self.write("web/db.conf", "hotfix");
                self.write("web/obsolete", "hotfix");
            }
            Interference::EditedSource => self.write("app.conf", "unreviewed"),
            Interference::LostMarker => self.write("web/installer", &format!("rm {web}/marker")),
            Interference::Breakage => {
                self.write("web/installer", &format!("echo broken >{web}/db.conf"))
            }
        }
    }
}

fn check(way: Way, bus: Option<&Bus>) {
    let obsolete = (way != Way::Pruning).then_some("obsolete");
    // The exit code, `app.conf`, `db.conf`, `obsolete`, and whether the handler has run.
    for (interference, expected) in [
        (Interference::None, (0, "reviewed", "managed", obsolete, false)),
        (Interference::Breakage, (0, "reviewed", "managed", obsolete, true)),
        (Interference::Hotfix, (5, "old", "hotfix", Some("hotfix"), false)),
        (Interference::EditedSource, (5, "old", "managed", Some("obsolete"), false)),
        (Interference::LostMarker, (5, "old", "managed", Some("obsolete"), false)),
    ] {
        let site = Site::new(way, bus);
        let apply = site.program(site.review());
        let run = site.pause.during(|| apply.run(), || site.interfere(interference));
        let [app, database, obsolete, restarted, wiped] =
            ["app.conf", "db.conf", "obsolete", "restarted", "wiped"]
                .map(|name| site.read(&format!("web/{name}")));
        let (app, database) = (app.unwrap(), database.unwrap());
        let found = (run.code, &*app, &*database, obsolete.as_deref(), restarted.is_some());
        assert_eq!((found, wiped), (expected, None), "{interference:?}\n{}{}", run.out, run.err);
    }
}

#[test]
fn saved() {
    check(Way::Saved, None);
}

#[test]
#[ignore = "needs script, from util-linux"]
fn confirmed() {
    check(Way::Confirmed, None);
}

#[test]
fn resumed() {
    check(Way::Resumed, None);
}

#[test]
fn in_waves() {
    check(Way::InWaves, None);
}

#[test]
fn delegated() {
    check(Way::Delegated, None);
}

#[test]
fn with_async() {
    check(Way::Async, None);
}

#[test]
fn pruning() {
    check(Way::Pruning, None);
}

#[test]
fn served() {
    check(Way::Served, None);
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn over_the_bus() {
    let bus = Bus::new();
    bus.trust(&["web"]);
    let _web = bus.start_worker("web", &["agent"]);
    check(Way::OverTheBus, Some(&bus));
}

/// An undo runs no command task and reads no source, so only a hotfix can interfere.
#[test]
fn undoing() {
    for (hotfix, code, expected) in
        [(None, 2, "old"), (Some("app.conf"), 2, "hotfix"), (Some("db.conf"), 2, "old")]
    {
        let site = Site::new(Way::Saved, None);
        site.shell("engine apply --yes -i hosts && engine undo -i hosts --out plan.json; test -s plan.json").expect_exit(0);
        let apply =
            site.program(&format!("engine apply plan.json --policy \"{}\"", site.pause.command()));
        let edit =
            || hotfix.into_iter().for_each(|name| site.write(&format!("web/{name}"), "hotfix"));
        let run = site.pause.during(|| apply.run(), edit);
        assert_eq!(
            (run.code, site.read("web/app.conf").as_deref()),
            (code, Some(expected)),
            "{}",
            run.err
        );
        assert!(hotfix.is_none_or(|name| site.read(&format!("web/{name}")).unwrap() == "hotfix"));
    }
}
