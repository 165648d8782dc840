//! The `alternatives` module: selects which of several programs a generic name points to.

use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host, read_note, write_note};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::cell::Cell;
use std::path::Path;

choices! { pub enum State { Present = "present", Absent = "absent", Selected = "selected", Auto = "auto" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["name", "link", "path"];
        @paths [path, link];
        /// Generic name of the link group, such as `editor`.
        name: String,
        /// Path of the program.
        path: Option<String>,
        /// Path of the symlink that points to the program. Required for a new link group.
        link: Option<String>,
        /// Priority of the alternative in automatic mode.
        priority: Option<i64>,
        /// `selected` installs the alternative and selects it, `present` only installs it, `auto`
        /// lets priority decide, and `absent` removes it.
        state: State = State::Selected,
        /// Slave links that follow the main link, each with `name`, `path` and `link`.
        subcommands ["slaves"]: Option<Vec<Map>> {
            /// Generic name of the slave link.
            name: String,
            /// Path of the file that it points to.
            path: String,
            /// Path of the slave symlink.
            link: String,
        },
        /// Family of the alternative, on Red Hat-based hosts.
        family: Option<String>,
    }
}

module! {
    name: "alternatives", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    resources: |task| {
        task.resources(Kind::Alternative, "{name} {path}")
            .or(task.resources(Kind::Alternative, "{name}").updated())
    },
    doc: "Selects which of several programs a generic name points to, with `update-alternatives`.",
    examples: [
        r#"{"name": "java", "path": "/usr/lib/jvm/java-17/bin/java"}"#,
        r#"{"name": "python", "path": "/usr/bin/python3", "link": "/usr/bin/python", "priority": 10, "state": "present"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let program = ["update-alternatives", "alternatives"].into_iter().find(|p| host.has_program(p));
    let Some(program) = program else {
        return Err(host
            .missing_program_error("update-alternatives", "install the package that provides it"));
    };
    let Some(path) = &args.path else {
        if args.state == State::Auto {
            let message = set_auto_mode(args, program, host)?;
            return Ok(Outcome::new().with("msg", message));
        }
        return Err(ModuleError::failed(
            "the argument `path` is missing; only `state: auto` works without it",
        ));
    };
    let state_setting =
        Setting { kind: "alternative", name: &format!("{} {path}", args.name), field: "state" };
    let observe = |host: &mut Host| {
        let group = LinkGroup::read(program, &args.name, host)?;
        Ok(if group.has_alternative(path) { Value::str("present") } else { Value::Null })
    };
    let wanted = if args.state == State::Absent { Value::Null } else { Value::str("present") };
    let group = LinkGroup::read(program, &args.name, host)?;
    let link = args.link.clone().or(group.link.clone());
    let is_new = args.state != State::Absent && !group.has_alternative(path);
    if is_new && !host.is_live() && host.overlay().installs_packages() {
        return Err(ModuleError::Unknown(format!(
            "a new package may register {path} as an alternative for {}",
            args.name
        )));
    }
    if is_new && link.is_none() {
        return Err(Failure::new(format!(
            "Needed to install the alternative, but unable to do so as we are missing the link for {}",
            args.name
        ))
        .hint("set `link`")
        .into());
    }
    if args.state != State::Absent && host.files().stat_followed(Path::new(path))?.is_none() {
        return Err(Failure::new(format!("Specified path {path} does not exist")).into());
    }
    let slaves = args.subcommands.as_ref().map_or_else(
        || group.slave_links(path),
        |items| items.iter().map(SlaveLink::from_map).collect(),
    );
    let priority =
        group.alternatives.iter().find(|(p, _)| p == path).map(|(_, priority)| *priority);
    let install = install_command(
        args,
        program,
        path,
        link.as_deref().unwrap_or_default(),
        priority,
        &slaves,
    );
    let build_commands = |_: &Value| match args.state {
        State::Absent => vec![Command::new([program, "--remove", &args.name, path])],
        _ => vec![install.clone()],
    };
    if is_new && args.state == State::Selected {
        let previous = group.selected_path.clone().unwrap_or_default();
        write_note(host, &pending_selection_subject(args, path), Some(previous));
    }
    let mut messages = Vec::new();
    if host.converge_setting(state_setting, &wanted, observe, build_commands)?.differed {
        messages.push(match args.state {
            State::Absent => format!("Remove alternative '{path}' from '{}'.", args.name),
            _ => format!("Install alternative '{path}' for '{}'.", args.name),
        });
    }
    if args.subcommands.is_some() && args.state != State::Absent && !is_new {
        let to_sorted_list = |all: &[SlaveLink]| {
            let mut all: Vec<String> =
                all.iter().map(|f| format!("{} {} {}", f.link, f.name, f.path)).collect();
            all.sort();
            Value::list(all.into_iter().map(Value::from))
        };
        let observe = |host: &mut Host| {
            Ok(to_sorted_list(&LinkGroup::read(program, &args.name, host)?.slave_links(path)))
        };
        let setting = Setting { field: "subcommands", ..state_setting };
        if host
            .converge_setting(setting, &to_sorted_list(&slaves), observe, |_| {
                vec![install.clone()]
            })?
            .differed
        {
            messages.push(format!("Install alternative '{path}' for '{}'.", args.name));
        }
    }
    if let (Some(current_priority), Some(wanted)) = (priority, args.priority)
        && current_priority != wanted
        && args.state != State::Absent
    {
        let observe = |host: &mut Host| {
            let group = LinkGroup::read(program, &args.name, host)?;
            Ok(group.alternatives.iter().find(|(p, _)| p == path).map(|(_, n)| *n).into())
        };
        let setting = Setting { field: "priority", ..state_setting };
        if host
            .converge_setting(setting, &wanted.into(), observe, |_| vec![install.clone()])?
            .differed
        {
            messages.push(format!("Install alternative '{path}' for '{}'.", args.name));
        }
    }
    match args.state {
        State::Selected => {
            if select(args, program, path, &group, host)? {
                messages.push(format!("Set alternative '{path}' for '{}'.", args.name));
            }
        }
        State::Auto => messages
            .extend(Some(set_auto_mode(args, program, host)?).filter(|text| !text.is_empty())),
        State::Present | State::Absent => {}
    }
    Ok(Outcome::new().with("msg", messages.join(" ")))
}

/// The subject of the note that an alternative is installed, but not yet selected. The note holds the
/// path that was active before.
fn pending_selection_subject(args: &Args, path: &str) -> String {
    format!("alternative to select {} {path}", args.name)
}

/// Selects `path`, given the group as the task found it. Returns true if that is a change.
///
/// A new alternative may already be active because of its priority. It must still be selected, also
/// by a retry, or the next package with a higher priority would replace it.
fn select(
    args: &Args,
    program: &str,
    path: &str,
    group: &LinkGroup,
    host: &mut Host,
) -> Result<bool, ModuleError> {
    let subject = pending_selection_subject(args, path);
    let is_new = !group.has_alternative(path);
    let is_active_by_priority =
        group.status.as_deref() == Some("auto") && group.selected_path.as_deref() == Some(path);
    let path_before_install = Cell::new(if is_new {
        Some(group.selected_path.clone())
    } else if is_active_by_priority {
        read_note(host, &subject).map(|note| Some(note).filter(|path| !path.is_empty()))
    } else {
        None
    });
    let observe = |host: &mut Host| match path_before_install.take() {
        Some(previous) => Ok(previous.into()),
        None => Ok(LinkGroup::read(program, &args.name, host)?.selected_path.into()),
    };
    let build_commands = |_: &Value| vec![Command::new([program, "--set", &args.name, path])];
    let setting = Setting { kind: "alternative", name: &args.name, field: "path" };
    let converged = host.converge_setting(setting, &path.into(), observe, build_commands)?;
    write_note(host, &subject, None);
    Ok(converged.differed)
}

/// Puts the link group into auto mode, where priority decides. Returns the message for the result,
/// empty if nothing changed.
fn set_auto_mode(args: &Args, program: &str, host: &mut Host) -> Result<String, ModuleError> {
    let observe = |host: &mut Host| Ok(LinkGroup::read(program, &args.name, host)?.status.into());
    let build_commands = |_: &Value| vec![Command::new([program, "--auto", &args.name])];
    let setting = Setting { kind: "alternative", name: &args.name, field: "mode" };
    let converged = host.converge_setting(setting, &Value::str("auto"), observe, build_commands)?;
    Ok(if converged.differed {
        format!("Set alternative to auto for '{}'.", args.name)
    } else {
        String::new()
    })
}

/// Builds the `--install` command for a path with its slave links. The priority is the task's, else
/// `current_priority`, else 50.
fn install_command(
    args: &Args,
    program: &str,
    path: &str,
    link: &str,
    current_priority: Option<i64>,
    slaves: &[SlaveLink],
) -> Command {
    let priority = args.priority.or(current_priority).unwrap_or(50).to_string();
    let mut argv: Vec<String> =
        [program, "--install", link, &args.name, path, &priority].map(String::from).to_vec();
    argv.extend(args.family.iter().flat_map(|f| ["--family".to_string(), f.clone()]));
    for SlaveLink { name, path, link } in slaves {
        argv.extend(["--slave".to_string(), link.clone(), name.clone(), path.clone()]);
    }
    Command::new(argv)
}

/// A slave link, which follows the group's main link.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct SlaveLink {
    name: String,
    path: String,
    link: String,
}

impl SlaveLink {
    fn from_map(item: &Map) -> SlaveLink {
        let get_field = |key: &str| item.get(key).map(Value::to_string).unwrap_or_default();
        SlaveLink { name: get_field("name"), path: get_field("path"), link: get_field("link") }
    }
}

/// The current state of a link group.
#[derive(Debug, Default, PartialEq, Eq)]
struct LinkGroup {
    link: Option<String>,
    status: Option<String>,
    /// The path of the selected alternative.
    selected_path: Option<String>,
    /// The path and priority of each alternative.
    alternatives: Vec<(String, i64)>,
    /// The name and link path of each slave link.
    links: Vec<(String, String)>,
    /// The slave targets of each alternative: its index in `alternatives`, the slave's name, and
    /// the target.
    slave_targets: Vec<(usize, String, String)>,
}

impl LinkGroup {
    fn has_alternative(&self, path: &str) -> bool {
        self.alternatives.iter().any(|(alternative, _)| alternative == path)
    }

    /// Returns the slave links of the alternative `path`.
    fn slave_links(&self, path: &str) -> Vec<SlaveLink> {
        let at = self.alternatives.iter().position(|(alternative, _)| alternative == path);
        let link = |name: &str| {
            self.links
                .iter()
                .find(|(slave_name, _)| slave_name == name)
                .map(|(_, link)| link.clone())
                .unwrap_or_default()
        };
        let targets = self.slave_targets.iter().filter(|(index, ..)| Some(*index) == at);
        targets
            .map(|(_, name, path)| SlaveLink {
                name: name.clone(),
                path: path.clone(),
                link: link(name),
            })
            .collect()
    }

    /// Reads a link group from `update-alternatives --query`, or on Red Hat-based hosts from
    /// `alternatives --display`. An unknown name gives an empty group.
    fn read(program: &str, name: &str, host: &mut Host) -> Result<LinkGroup, ModuleError> {
        if program == "alternatives" {
            let display_output = host.query(&Command {
                environment: vec![("LC_ALL".into(), "C".into())],
                ..Command::new([program, "--display", name])
            })?;
            let state_file = host.files().read(&Path::new("/var/lib/alternatives").join(name))?;
            return Ok(LinkGroup::parse_display(
                &display_output.stdout_text(),
                &String::from_utf8_lossy(&state_file.unwrap_or_default()),
            ));
        }
        let output = host.query(&Command {
            environment: vec![("LC_ALL".into(), "C".into())],
            ..Command::new([program, "--query", name])
        })?;
        let output =
            host.require_answer_or_none(output, "cannot read the alternatives", |output| {
                output.stderr_text().contains("no alternatives for")
            })?;
        Ok(if output.success() {
            LinkGroup::parse(&output.stdout_text())
        } else {
            LinkGroup::default()
        })
    }

    /// Parses the output of `update-alternatives --query`.
    fn parse(text: &str) -> LinkGroup {
        let mut group = LinkGroup::default();
        for line in text.lines() {
            match line.split_once(": ") {
                Some(("Link", link)) => group.link = Some(link.to_string()),
                Some(("Status", status)) => group.status = Some(status.to_string()),
                Some(("Value", value)) => {
                    group.selected_path = Some(value.to_string()).filter(|v| v != "none")
                }
                Some(("Alternative", path)) => group.alternatives.push((path.to_string(), 0)),
                Some(("Priority", priority)) => {
                    if let Some((_, last_priority)) = group.alternatives.last_mut() {
                        *last_priority = priority.parse().unwrap_or(0);
                    }
                }
                _ => {
                    // The first `Slaves:` section lists the link paths. Later ones list each
                    // alternative's targets.
                    let Some((name, path)) =
                        line.strip_prefix(' ').and_then(|line| line.split_once(' '))
                    else {
                        continue;
                    };
                    match group.alternatives.len().checked_sub(1) {
                        None => group.links.push((name.into(), path.into())),
                        Some(index) => group.slave_targets.push((index, name.into(), path.into())),
                    }
                }
            }
        }
        group
    }

    /// Parses a link group on a Red Hat-based host, from the output of `alternatives --display` and
    /// its state file in `/var/lib/alternatives`.
    fn parse_display(text: &str, file: &str) -> LinkGroup {
        let mut group = LinkGroup::default();
        for line in text.lines() {
            if let Some((_, status)) = line.split_once(" - status is ") {
                group.status = Some(status.trim_end_matches('.').to_string());
            } else if let Some(path) = line.strip_prefix(" link currently points to ") {
                group.selected_path = Some(path.to_string());
            } else if let Some((path, rest)) =
                line.split_once(" - ").filter(|(path, _)| path.starts_with('/'))
            {
                let priority = rest
                    .rsplit_once("priority ")
                    .and_then(|(_, priority)| priority.trim().parse().ok());
                group.alternatives.push((path.to_string(), priority.unwrap_or(0)));
            } else if let Some((name, path)) =
                line.strip_prefix(" slave ").and_then(|rest| rest.split_once(": "))
            {
                group.slave_targets.push((
                    group.alternatives.len().saturating_sub(1),
                    name.into(),
                    path.into(),
                ));
            }
        }
        // The file lists the mode, the link, and each slave's name and link, up to a blank line.
        let mut lines = file.lines().skip(1).take_while(|line| !line.is_empty());
        group.link = lines.next().map(str::to_owned);
        while let (Some(name), Some(link)) = (lines.next(), lines.next()) {
            group.links.push((name.into(), link.into()));
        }
        group
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn parses_red_hat_display_output() {
        let text = "java - status is manual.\n link currently points to /jvm/17/java\n/jvm/11/java - family java-11 priority 1110\n slave jre: /jvm/11\n/jvm/17/java - priority 1\n slave jre: /jvm/17\nCurrent `best' version is /jvm/11/java.\n";
        let group = LinkGroup::parse_display(
            text,
            "manual\n/usr/bin/java\njre\n/usr/lib/jvm/jre\n\n/jvm/11/java\n1110\n",
        );
        assert_eq!(
            (group.link.as_deref(), group.status.as_deref(), group.selected_path.as_deref()),
            (Some("/usr/bin/java"), Some("manual"), Some("/jvm/17/java"))
        );
        assert_eq!(
            group.alternatives,
            [("/jvm/11/java".to_string(), 1110), ("/jvm/17/java".to_string(), 1)]
        );
        assert_eq!(
            group.slave_links("/jvm/17/java"),
            [SlaveLink {
                name: "jre".into(),
                path: "/jvm/17".into(),
                link: "/usr/lib/jvm/jre".into()
            }]
        );
    }

    #[test]
    fn a_path_keeps_its_priority() {
        let args = json!({"name": "editor", "path": "/bin/nano"});
        let args = Args::parse("alternatives", Value::from_json(&args).as_map().unwrap()).unwrap();
        let line = |current_priority| {
            install_command(
                &args,
                "update-alternatives",
                "/bin/nano",
                "/usr/bin/editor",
                current_priority,
                &[],
            )
            .command_line()
        };
        assert_eq!(
            line(Some(10)),
            "update-alternatives --install /usr/bin/editor editor /bin/nano 10"
        );
        assert_eq!(line(None), "update-alternatives --install /usr/bin/editor editor /bin/nano 50");
    }

    #[test]
    fn parses_query_output() {
        let text = "Name: editor\nLink: /usr/bin/editor\nSlaves:\n editor.1.gz /usr/share/man/man1/editor.1.gz\nStatus: auto\nBest: /bin/nano\nValue: /bin/nano\n\nAlternative: /bin/nano\nPriority: 40\nSlaves:\n editor.1.gz /x\n\nAlternative: /usr/bin/vim\nPriority: 30\n";
        let group = LinkGroup::parse(text);
        assert_eq!(
            (group.link.as_deref(), group.status.as_deref(), group.selected_path.as_deref()),
            (Some("/usr/bin/editor"), Some("auto"), Some("/bin/nano"))
        );
        assert_eq!(
            group.alternatives,
            [("/bin/nano".to_string(), 40), ("/usr/bin/vim".to_string(), 30)]
        );
        let manual = SlaveLink {
            name: "editor.1.gz".into(),
            path: "/x".into(),
            link: "/usr/share/man/man1/editor.1.gz".into(),
        };
        assert_eq!(
            (group.slave_links("/bin/nano"), group.slave_links("/usr/bin/vim")),
            (vec![manual], vec![])
        );
    }

    #[test]
    fn subcommands_and_families() {
        let args = json!({"name": "java", "path": "/jvm/java", "priority": 5, "family": "java-17",
            "subcommands": [{"name": "jre", "path": "/jvm", "link": "/usr/lib/jre"}]});
        let args = Args::parse("alternatives", Value::from_json(&args).as_map().unwrap()).unwrap();
        let slaves: Vec<SlaveLink> =
            args.subcommands.iter().flatten().map(SlaveLink::from_map).collect();
        assert_eq!(
            install_command(&args, "alternatives", "/jvm/java", "/usr/bin/java", None, &slaves)
                .command_line(),
            "alternatives --install /usr/bin/java java /jvm/java 5 --family java-17 --slave /usr/lib/jre jre /jvm"
        );
    }
}
