//! Undoes what a task declared, once its project declares it no longer: what the project made goes away, what was there before or was
//! changed since stays and is named.

use super::Find;
use crate::module::Module;
use crate::packages::package;
use crate::services::systemd_unit;
use host::Host;
use host::files::{Desired, Entry, FileKind};
use host::state::ledger_file;
use protocol::ledger::{Resource, Task};
#[doc(hidden)]
pub use protocol::messages::Kept;
pub use protocol::messages::RetainedResource;
use protocol::messages::Undo;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};
use std::path::Path;

/// Where the manager's own unit files are: with such a file goes the unit.
const UNITS: &str = "/etc/systemd/system";
/// How many names of what keeps a directory are told.
const NAMED: usize = 3;

/// How what a module declared is undone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Way {
    /// Each file, directory and link that the task made is removed.
    Paths,
    /// The same task says that it is not to be there.
    Says(&'static str, &'static str),
    /// Packages are removed only if asked.
    Packages,
    /// A unit goes with its file.
    Unit,
    /// It stays.
    Stays,
}

/// Returns how the tasks of a module are undone; `Stays` unless they can be undone exactly.
fn way(module: &str) -> Way {
    match module {
        "copy" | "file" | "get_url" | "assemble" => Way::Paths,
        "apt" | "dnf" | "apk" | "pacman" | "zypper" | "package" => Way::Packages,
        "systemd" | "service" | "sysvinit" => Way::Unit,
        "lineinfile" | "blockinfile" | "authorized_key" | "known_hosts" | "htpasswd" | "cron" | "user" | "group" | "systemd_unit"
        | "apt_repository" | "deb822_repository" | "yum_repository" | "docker_container" | "docker_network" | "firewall" | "iptables" => {
            Way::Says("state", "absent")
        }
        "firewalld" => Way::Says("state", "disabled"),
        "ufw" => Way::Says("delete", "true"),
        _ => Way::Stays,
    }
}

/// Returns true if a module adds an entry to a file that it does not own, as `lineinfile` does; then a change counts as having created that
/// entry.
pub(crate) fn adds_a_part(find: Find, module: &str) -> bool {
    matches!(
        name_of(find, module),
        "lineinfile" | "blockinfile" | "authorized_key" | "known_hosts" | "htpasswd" | "apt_repository" | "cron"
    )
}

/// Returns a module's canonical name for an alias; an unknown name as it is.
fn name_of(find: Find, module: &str) -> &str {
    find(module).map_or(module, |known| known.name)
}

/// Undoes a task that its project does not declare any more. Returns the resources that are left in place, each with the reason.
///
/// # Errors
/// Those of what undoes it.
pub(crate) fn undo(find: Find, asked: &Undo, host: &mut Host) -> Result<Vec<RetainedResource>, ModuleError> {
    let task = &asked.task;
    let mut kept = Vec::new();
    let mut keep =
        |resource: &Resource, why: &str, given_up| kept.push(RetainedResource { resource: resource.clone(), why: why.into(), given_up });
    let way = way(name_of(find, &task.module));
    let mut made = Vec::new();
    let unclear = if way == Way::Packages { host.packages().of_unclear_architecture(&task.resources) } else { Vec::new() };
    // What is to be absent was made by nobody.
    for resource in task.resources.iter().filter(|resource| !resource.absent) {
        let also =
            asked.others.iter().find(|(other, _)| other.is(resource) && !matches!(way, Way::Says(..) if adds_a_part(find, &task.module)));
        match also {
            Some((_, by)) => keep(resource, &format!("{by} declares it too"), false),
            None if way == Way::Stays => keep(resource, &format!("what `{}` did cannot be undone", task.module), true),
            None if way == Way::Unit => {
                let own = asked.files.iter().any(|file| Path::new(file).file_name().is_some_and(|name| name == resource.name.as_str()));
                if !own {
                    keep(resource, "the unit itself is not this project's", true);
                }
            }
            None if !resource.made => keep(resource, "it was there before", true),
            None if unclear.contains(&resource) => keep(resource, "the ledger does not say for which architecture it was installed", true),
            None if way == Way::Packages && !asked.packages => keep(resource, "packages are removed with `--prune-packages`", false),
            None => made.push(resource),
        }
    }
    if made.is_empty() {
        return Ok(kept);
    }
    match way {
        Way::Paths => {
            for resource in made.iter().rev() {
                if let Some(why) = remove(resource, host)? {
                    kept.push(RetainedResource { resource: (*resource).clone(), why, given_up: false });
                }
            }
        }
        Way::Packages => {
            let names = made.iter().map(|resource| Value::str(&resource.name));
            let module = find(&task.module).unwrap_or(&package::MODULE);
            run_module(module, &Map::from_iter([("name".into(), Value::list(names)), ("state".into(), "absent".into())]), host)?;
        }
        Way::Says(argument, value) => match opposite(find, task, argument, value) {
            Ok((module, args)) => {
                run_module(module, &args, host)?;
                made.iter().filter(|resource| resource.whole).try_for_each(|resource| remove_if_empty(resource, host))?;
            }
            Err(why) => {
                kept.extend(made.iter().map(|resource| RetainedResource { resource: (*resource).clone(), why: why.into(), given_up: true }))
            }
        },
        Way::Unit | Way::Stays => {}
    }
    Ok(kept)
}

/// Runs a task again with its inverse argument, such as `state: absent`. Does nothing if it has no inverse or created nothing.
///
/// # Errors
/// Those of what undoes it.
pub(crate) fn say_opposite(find: Find, task: &Task, host: &mut Host) -> Result<(), ModuleError> {
    let Way::Says(argument, value) = way(name_of(find, &task.module)) else { return Ok(()) };
    let made = task.resources.iter().any(|resource| resource.made && !resource.absent);
    match opposite(find, task, argument, value).ok().filter(|_| made) {
        Some((module, args)) => run_module(module, &args, host),
        None => Ok(()),
    }
}

/// Runs a module with these arguments and discards its return values.
fn run_module(module: &Module, args: &Map, host: &mut Host) -> Result<(), ModuleError> {
    (module.converge)(args, host).map(|_| ())
}

/// Returns the module and arguments that undo a task, by setting `argument` to `value`; or the reason why it cannot be undone.
fn opposite(find: Find, task: &Task, argument: &str, value: &str) -> Result<(&'static Module, Map), &'static str> {
    let module = find(&task.module).ok_or("this program does not know its module")?;
    let args = task.args.as_ref().map(Value::from_json).and_then(|args| args.as_map().cloned());
    let mut args = args.ok_or("its arguments are not in the ledger")?;
    if module.name == "lineinfile" && ["regexp", "search_string", "regex"].iter().any(|name| args.contains_key(*name)) {
        return Err("the line may have taken the place of another");
    }
    if module.name == "user" {
        // What has come into the home since is nobody's to remove unasked.
        ["remove", "force"].iter().for_each(|name| drop(args.shift_remove(*name)));
    }
    args.insert(Value::str(argument), Value::str(value));
    Ok((module, args))
}

/// Removes a file resource if it is empty.
fn remove_if_empty(resource: &Resource, host: &mut Host) -> Result<(), ModuleError> {
    let path = Path::new(&resource.name);
    if resource.kind == "file" && host.files().read(path)?.is_some_and(|left| left.is_empty()) {
        host.files().converge(path, &Desired { entry: Some(Entry::Absent), ..Desired::default() })?;
    }
    Ok(())
}

/// Removes a file, link or directory that the project created; a systemd unit file goes with its unit. Returns the reason if it is kept
/// instead: its type or content has changed, or the directory is not empty.
fn remove(resource: &Resource, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let path = Path::new(&resource.name);
    let Some(found) = host.files().stat(path)? else { return Ok(None) };
    if found.kind.word() != resource.kind {
        return Ok(Some(format!("it is a {} now", found.kind.word())));
    }
    match found.kind {
        FileKind::File if resource.mark.is_none() || ledger_file::mark(resource) != resource.mark => {
            return Ok(Some("it was changed since".into()));
        }
        FileKind::Directory => {
            let mut names = host.files().list(path)?.unwrap_or_default();
            if !names.is_empty() {
                let more = names.len() > NAMED;
                names.truncate(NAMED);
                return Ok(Some(format!("it holds {}{}", names.join(", "), if more { ", …" } else { "" })));
            }
        }
        _ => {}
    }
    if path.parent() == Some(Path::new(UNITS)) && host.runs_systemd() {
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        let args = Map::from_iter([("name".into(), Value::str(name)), ("state".into(), "absent".into())]);
        return run_module(&systemd_unit::MODULE, &args, host).map(|()| None);
    }
    host.files().converge(path, &Desired { entry: Some(Entry::Absent), ..Desired::default() })?;
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry;
    use crate::tests::bench::Bench;
    use protocol::ledger::{Ledger, Record, Run, Seen};
    use serde_json::json;

    /// Applies a task and writes it down, as an agent does.
    fn declare(bench: &mut Bench, ledger: &mut Ledger, module: &str, args: serde_json::Value) {
        let args: serde_json::Value =
            serde_json::from_str(&args.to_string().replace("/scratch", &bench.path("").display().to_string())).expect("json");
        let (_, changes) = bench.apply(registry::find(module).expect("a module"), args.clone());
        let mut resources = bench.host.take_declared();
        for resource in &mut resources {
            if !changes.is_empty() && adds_a_part(registry::find, module) {
                resource.gets_a_part();
            }
            resource.mark = ledger_file::mark(resource);
        }
        let text = String::new;
        let record =
            Record { project: "shop".into(), host: "web".into(), name: text(), place: text(), identity: args.to_string(), secret: false };
        let seen =
            Seen { record, module: module.into(), args: Some(args), environment: Vec::new(), changed: !changes.is_empty(), resources };
        let run = Run { id: "1".into(), project: "shop".into(), by: text(), ..Run::default() };
        let mut own = Ledger::default();
        own.close(run, vec![seen]);
        ledger.tasks.extend(own.tasks);
    }

    /// Undoes all of it, the last first, planned and then done: what was kept, as `name: why`, and that the plan was right.
    fn undo_all(bench: &mut Bench, ledger: &Ledger, others: &[(Resource, String)]) -> Vec<String> {
        let before = bench.tree();
        let mut said = Vec::new();
        for live in [false, true] {
            let (mut changes, mut kept) = (Vec::new(), Vec::new());
            bench.host.forget();
            for task in ledger.tasks.iter().rev() {
                bench.host.begin(live, Vec::new());
                let asked = Undo { task: task.clone(), files: Vec::new(), packages: false, others: others.to_vec(), disturbs: false };
                kept.extend(undo(registry::find, &asked, &mut bench.host).expect("undone"));
                changes.extend(bench.host.finish());
            }
            if !live {
                assert_eq!(bench.tree(), before, "a plan removes nothing");
            }
            let name =
                |kept: &RetainedResource| Path::new(&kept.resource.name).file_name().unwrap_or_default().to_string_lossy().into_owned();
            let kept: Vec<String> = kept.iter().map(|kept| format!("{}: {}", name(kept), kept.why)).collect();
            said.push((kept, format!("{changes:?}")));
        }
        assert_eq!(said[0], said[1], "the plan is what happens");
        said.remove(1).0
    }

    #[test]
    fn what_a_project_made_goes_and_nothing_else() {
        let (mut bench, mut ledger) = (Bench::new(), Ledger::default());
        bench.write("there", "before");
        bench.write("hosts", "1 one\n");
        let mut task = |bench: &mut Bench, module: &str, args| declare(bench, &mut ledger, module, args);
        task(&mut bench, "file", json!({"path": "/scratch/a/b", "state": "directory"}));
        task(&mut bench, "copy", json!({"dest": "/scratch/a/b/made", "content": "x"}));
        task(&mut bench, "copy", json!({"dest": "/scratch/there", "content": "after"}));
        task(&mut bench, "file", json!({"path": "/scratch/link", "src": "/scratch/there", "state": "link"}));
        task(&mut bench, "lineinfile", json!({"path": "/scratch/hosts", "line": "2 two"}));
        task(&mut bench, "blockinfile", json!({"path": "/scratch/hosts", "block": "3 three"}));
        task(&mut bench, "lineinfile", json!({"path": "/scratch/hosts", "line": "1 uno", "regexp": "^1 "}));
        task(&mut bench, "lineinfile", json!({"path": "/scratch/own", "line": "4 four", "create": true}));
        task(&mut bench, "blockinfile", json!({"path": "/scratch/own", "block": "5 five"}));
        bench.write("empty", "");
        task(&mut bench, "lineinfile", json!({"path": "/scratch/empty", "line": "6 six", "create": true}));
        task(&mut bench, "file", json!({"path": "/scratch/none", "state": "absent"}));
        task(&mut bench, "command", json!({"argv": ["touch", "/scratch/ran"], "creates": "/scratch/ran"}));
        task(&mut bench, "copy", json!({"dest": "/scratch/shared", "content": "x"}));
        let shared = ledger.tasks.iter().flat_map(|task| &task.resources).find(|r| r.name.ends_with("shared")).expect("there").clone();
        let kept = undo_all(&mut bench, &ledger, &[(shared, "the project other".into())]);
        let expected = [
            "shared: the project other declares it too",
            "hosts: the line may have taken the place of another",
            "there: it was there before",
        ];
        let kept: Vec<&String> = kept.iter().filter(|said| !said.contains("cannot be undone")).collect();
        assert_eq!(kept, expected);
        assert_eq!(bench.read("hosts").as_deref(), Some("1 uno\n"));
        assert_eq!(bench.read("there").as_deref(), Some("after"));
        assert_eq!((bench.read("own"), bench.read("empty").as_deref()), (None, Some("")));
        assert!(!bench.path("a").exists() && !bench.path("link").exists() && bench.path("ran").exists() && bench.path("shared").exists());
    }

    #[test]
    fn an_account_goes_without_its_home() {
        let task = json!({"project": "", "host": "", "name": "", "place": "", "module": "ansible.builtin.user", "identity": "",
            "args": {"name": "ann", "remove": true, "force": true}, "since": "", "set": "", "resources": []});
        let task: Task = serde_json::from_value(task).expect("a task");
        let (module, args) = opposite(registry::find, &task, "state", "absent").expect("can be undone");
        assert_eq!((module.name, Value::from(args).to_string().as_str()), ("user", "{'name': 'ann', 'state': 'absent'}"));
    }

    #[test]
    fn what_was_changed_since_stays() {
        let (mut bench, mut ledger) = (Bench::new(), Ledger::default());
        declare(&mut bench, &mut ledger, "file", json!({"path": "/scratch/d", "state": "directory"}));
        declare(&mut bench, &mut ledger, "copy", json!({"dest": "/scratch/d/f", "content": "x"}));
        declare(&mut bench, &mut ledger, "copy", json!({"dest": "/scratch/g", "content": "x"}));
        bench.write("d/f", "somebody's");
        std::fs::remove_file(bench.path("g")).expect("removed");
        std::fs::create_dir(bench.path("g")).expect("made");
        let kept = undo_all(&mut bench, &ledger, &[]);
        assert_eq!(kept, ["g: it is a directory now", "f: it was changed since", "d: it holds f"]);
        assert_eq!(bench.read("d/f").as_deref(), Some("somebody's"));
    }
}
