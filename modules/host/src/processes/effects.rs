//! Estimates what a command may create on a host, since a plan does not run it. A read-only command
//! creates nothing, a known program creates only the paths in its arguments, and any other program
//! may create anything.

mod containers;
mod line;
pub(crate) mod read_only;
mod sed;

use formats::command_line::candidate_names;
use formats::program_path::program_name;
use protocol::model::format1::has_unknown_part;
use protocol::value::{Map, Value};
pub use read_only::is_read_only_line;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// What a command may create.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CommandEffects {
    /// True if it may create anything.
    pub anything: bool,
    /// True if it may start services, which create their own files.
    pub starts: bool,
    /// True if it may create objects other than files, such as containers, databases or cluster
    /// resources.
    pub others: bool,
    /// The paths at or below which it may create files.
    pub paths: BTreeSet<PathBuf>,
}

impl CommandEffects {
    fn anything() -> CommandEffects {
        CommandEffects { anything: true, ..CommandEffects::default() }
    }

    /// Returns true if the command creates nothing.
    pub fn creates_nothing(&self) -> bool {
        *self == CommandEffects::default()
    }

    fn merge(&mut self, other: CommandEffects) {
        self.anything |= other.anything;
        self.starts |= other.starts;
        self.others |= other.others;
        self.paths.extend(other.paths);
    }

    /// Records that the command writes to the path `name`, a shell word relative to `working_dir`.
    /// A name with a variable or `~` could be anything.
    fn add_written_path(&mut self, name: &str, working_dir: &Path) {
        match name {
            _ if name.contains('$') || name.starts_with('~') || has_unknown_part(name) => {
                self.anything = true
            }
            "/dev/stdout" | "/dev/stderr" | "/dev/null" | "-" => {}
            _ => {
                // Treat a glob as its parent directory.
                let literal_prefix = Path::new(name).components().take_while(|part| {
                    !part.as_os_str().to_string_lossy().contains(['*', '?', '[', '{'])
                });
                let path = working_dir.join(literal_prefix.collect::<PathBuf>());
                self.paths.insert(formats::paths::normalize(&path));
            }
        }
    }
}

/// The condition under which a program is read-only. Lists are comma-separated strings.
enum ReadOnlyWhen {
    /// With any arguments.
    Always,
    /// If its arguments start with one of these subcommands, ignoring preceding options.
    WithSubcommand(&'static str),
    /// Unless it has one of these options. `--out` also matches `--out=x`, and `-o` also matches
    /// `-ox` and `-vo`.
    WithoutOptions(&'static str),
    /// If it has one of the subcommands and none of the options.
    SubcommandWithout(&'static str, &'static str),
    /// If it has none of the options, and its script contains none of these strings.
    ScriptWithout(&'static str, &'static [&'static str]),
    /// If this function of its arguments returns true.
    Checked(fn(&[&str]) -> bool),
}

use ReadOnlyWhen::{
    Always, Checked, ScriptWithout, SubcommandWithout, WithSubcommand, WithoutOptions,
};

/// Programs and the conditions under which they are read-only.
const READ_ONLY_PROGRAMS: &[(&str, ReadOnlyWhen)] = &[
    (
        "cat, cmp, cut, df, diff, dirname, basename, du, echo, egrep, false, fgrep, file, findmnt, free, getcap, getconf, getenforce",
        Always,
    ),
    (
        "getent, grep, groups, head, id, jq, locale, ls, lsattr, lsblk, lscpu, lsmod, lsof, lspci, lsb_release, md5sum, mountpoint",
        Always,
    ),
    (
        "netstat, nproc, pgrep, pidof, printenv, printf, ps, pwd, readlink, realpath, sestatus, sha1sum, sha256sum, sha512sum, ss",
        Always,
    ),
    (
        "stat, tac, tail, test, [, [[, tr, true, type, uname, uptime, wc, which, whoami, zcat, zgrep, dpkg-query, apt-cache",
        Always,
    ),
    ("command", WithSubcommand("-v, -V")),
    (
        "systemctl",
        WithSubcommand(
            "is-active, is-enabled, is-failed, is-system-running, status, show, cat, list-units, list-unit-files, list-sockets, \
            list-timers, list-dependencies, get-default",
        ),
    ),
    ("timedatectl", WithSubcommand("status, show, list-timezones")),
    ("hostnamectl, localectl", WithSubcommand("status")),
    (
        "journalctl",
        WithoutOptions(
            "--flush, --rotate, --sync, --vacuum-size, --vacuum-time, --vacuum-files, --setup-keys",
        ),
    ),
    (
        "dpkg",
        WithSubcommand(
            "-l, -s, -S, -L, -p, -I, -c, --list, --status, --search, --listfiles, --get-selections, --print-architecture, \
            --print-foreign-architectures, --compare-versions, --info, --contents",
        ),
    ),
    ("apt", WithSubcommand("list, show, search, policy")),
    ("apt-mark", WithSubcommand("showhold, showauto, showmanual")),
    ("rpm", SubcommandWithout("-q, -qa, -qi, -ql, -qf, --query", "--import")),
    ("dnf, yum", WithSubcommand("list, info, repolist, repoquery, search, provides")),
    (
        "docker, podman",
        WithSubcommand(
            "ps, images, info, version, inspect, logs, port, top, diff, history, container ls, container list, container ps, \
            container inspect, container logs, image ls, image list, image inspect, network ls, network list, network inspect, volume ls, \
            volume list, volume inspect, compose ps, compose ls, compose config, compose version, compose images, compose logs, node ls, \
            node inspect, node ps, service ls, service ps, service inspect, stack ls, stack ps, stack services, secret ls, secret inspect, \
            config ls, config inspect, context ls, context show, buildx version, buildx ls, plugin ls, system df",
        ),
    ),
    ("docker-compose", WithSubcommand("ps, config, version, images, logs")),
    (
        "kubectl",
        WithSubcommand(
            "get, describe, version, api-resources, api-versions, cluster-info, explain, logs, top, config view, config current-context, \
            config get-contexts, auth can-i",
        ),
    ),
    (
        "helm",
        SubcommandWithout(
            "list, ls, status, version, get, search, show, history, template",
            "--output-dir",
        ),
    ),
    (
        "openssl",
        SubcommandWithout(
            "x509, version, verify, dgst, req -noout, rsa -noout, ec -noout, pkey -noout, crl -noout, s_client",
            "-out, -CAcreateserial, -sess_out, -keylogfile",
        ),
    ),
    (
        "git",
        SubcommandWithout(
            "rev-parse, log, show, describe, diff, ls-files, ls-remote, ls-tree, cat-file, rev-list, config --get",
            "--output",
        ),
    ),
    (
        "ip",
        WithSubcommand(
            "addr show, address show, link show, route show, route get, rule show, neigh show, -V",
        ),
    ),
    ("sysctl", WithoutOptions("-w, -p, --write, --load, --system")),
    (
        "find",
        WithoutOptions("-delete, -exec, -execdir, -ok, -okdir, -fprint, -fprint0, -fprintf, -fls"),
    ),
    ("sort", WithoutOptions("-o, --output")),
    (
        "sed",
        Checked(|args| !has_any_option(args, "-i, --in-place") && !sed::has_side_effects(args)),
    ),
    ("hostname", Checked(|args| args.iter().all(|word| list_contains(HOSTNAME_QUERIES, word)))),
    ("date", Checked(|args| args.iter().all(|word| word.starts_with('+') || *word == "-u"))),
    (
        "awk, gawk, mawk",
        ScriptWithout("-i, -f, --include, --file", &[">", "|", "system", "getline"]),
    ),
    (
        "curl",
        WithoutOptions(
            "-o, -O, -d, -F, -T, -X, -c, -D, -K, -Q, --output, --remote-name, --remote-name-all, --data, --data-raw, --data-binary, \
             --data-urlencode, --json, --form, --form-string, --upload-file, --request, --cookie-jar, --dump-header, --config, --quote, \
             --create-dirs, --trace, --trace-ascii, --stderr, --hsts, --alt-svc, --etag-save, --libcurl",
        ),
    ),
];

const HOSTNAME_QUERIES: &str = "-d, -f, -i, -s, -I, --domain, --fqdn, --long, --short";

/// Returns true if `name` is an entry of the comma-separated `list`.
fn list_contains(list: &str, name: &str) -> bool {
    list.split(", ").any(|known| known == name)
}

/// The programs in [`WRITES_NAMED_PATHS`] that also write to their working directory.
const WRITES_WORKING_DIRECTORY: [&str; 5] = ["curl", "git", "tar", "unzip", "wget"];

/// Programs that write only to the paths in their arguments.
const WRITES_NAMED_PATHS: [&str; 21] = [
    "bunzip2", "bzip2", "cp", "curl", "dd", "git", "gunzip", "gzip", "ln", "mkdir", "mv",
    "openssl", "sed", "sort", "tar", "tee", "touch", "truncate", "unzip", "wget", "xz",
];

/// Programs that create no files, but only remove or modify existing things.
const CREATES_NOTHING: [&str; 16] = [
    "chattr",
    "chgrp",
    "chmod",
    "chown",
    "hostnamectl",
    "kill",
    "killall",
    "pkill",
    "rm",
    "rmdir",
    "setfacl",
    "sleep",
    "swapoff",
    "swapon",
    "timedatectl",
    "wait",
];

/// Predicts what a `command`, `shell` or `raw` task with these arguments may create. Any other
/// module may create anything.
pub fn predict_for_task(module: &str, args: &Map) -> CommandEffects {
    let text = |name: &str| {
        args.get(name)
            .map(|value| value.reveal().to_string())
            .filter(|text| !text.trim().is_empty())
    };
    let command_line = || text("_raw_params").or_else(|| text("cmd")).unwrap_or_default();
    let working_dir = PathBuf::from(text("chdir").unwrap_or_default());
    match module {
        "shell" | "raw" => line::predict_effects(&command_line(), &working_dir),
        "command" => {
            let argv = args
                .get("argv")
                .and_then(Value::as_list)
                .map(|words| words.iter().map(|word| word.reveal().to_string()).collect());
            argv.or_else(|| crate::processes::shell_words::split(&command_line()).ok())
                .map_or_else(CommandEffects::anything, |argv| {
                    predict_for_command(&argv, &working_dir)
                })
        }
        _ => CommandEffects::anything(),
    }
}

/// Predicts what the command `argv` may create when it runs in `working_dir`.
pub(crate) fn predict_for_command(argv: &[String], working_dir: &Path) -> CommandEffects {
    if let Some(line) = shell_script_of(argv) {
        return line::predict_effects(line, working_dir);
    }
    if is_read_only(argv) {
        return CommandEffects::default();
    }
    let argv: Vec<&str> =
        argv.iter().map(String::as_str).skip_while(|word| is_assignment(word)).collect();
    let Some((program, args)) = argv.split_first() else { return CommandEffects::default() };
    let name = program.rsplit('/').next().unwrap_or(program);
    match name {
        "sudo" | "nice" | "ionice" | "nohup" | "time" | "env" => {
            let options_with_value =
                if name == "sudo" { "-u, -g, --user, --group" } else { "-n, -c" };
            predict_for_command(&wrapped_command(args, options_with_value), working_dir)
        }
        "systemctl" | "service" => CommandEffects {
            starts: true,
            paths: BTreeSet::from([PathBuf::from("/etc/systemd/system")]),
            ..CommandEffects::default()
        },
        "apt-get" | "apt" if matches!(args, ["update" | "clean" | "autoclean", ..]) => {
            CommandEffects {
                paths: ["/var/lib/apt", "/var/cache/apt"].map(PathBuf::from).into(),
                ..CommandEffects::default()
            }
        }
        "docker" | "podman" | "nerdctl" => containers::predict_effects(args, working_dir),
        "kubectl" if !matches!(args, ["cp", ..]) => {
            CommandEffects { others: true, ..CommandEffects::default() }
        }
        _ if CREATES_NOTHING.contains(&name) => CommandEffects::default(),
        // A sed script can write or run anything, and other git subcommands may run hooks.
        "sed" if sed::has_side_effects(args) => CommandEffects::anything(),
        "git" if !matches!(args, ["clone" | "init" | "fetch", ..]) => CommandEffects::anything(),
        _ if WRITES_NAMED_PATHS.contains(&name) => {
            let mut effects = CommandEffects::default();
            if WRITES_WORKING_DIRECTORY.contains(&name)
                && (name != "curl" || has_any_option(args, "-O, --remote-name, --remote-name-all"))
            {
                effects.paths.insert(working_dir.to_path_buf());
            }
            // The last argument is the destination, unless an option specifies it.
            let writes_last_argument = matches!(name, "cp" | "ln" | "mv")
                && !has_any_option(args, "-t, --target-directory");
            let written_paths = if writes_last_argument {
                args.last().map_or(&[][..], std::slice::from_ref)
            } else {
                args
            };
            for word in written_paths.iter().filter(|word| !word.contains("://")) {
                // Handles `-o/x`, `--output=/x`, `of=/x` and `-C /x`.
                let value = word.split_once('=').map_or(*word, |(_, value)| value);
                let value = if value.starts_with('-') {
                    value.find('/').map_or("-", |at| &value[at..])
                } else {
                    value
                };
                effects.add_written_path(value, working_dir);
            }
            effects
        }
        _ => CommandEffects::anything(),
    }
}

/// Returns true unless the command `argv` is known to change nothing.
pub(crate) fn may_modify(argv: &[String], working_dir: &Path) -> bool {
    let only_waits = |name: &str| matches!(name, "sleep" | "wait");
    let modifies = |name: &str| CREATES_NOTHING.contains(&name) && !only_waits(name);
    !predict_for_command(argv, working_dir).creates_nothing()
        || argv.iter().flat_map(|word| candidate_names(word)).map(program_name).any(modifies)
}

/// Returns the only paths at or below which the command `argv` may change anything, if it uses
/// nothing but basic file tools with literal arguments.
pub(crate) fn modified_paths(argv: &[String], working_dir: &Path) -> Option<BTreeSet<PathBuf>> {
    const FILE_TOOLS: &str = "chgrp, chmod, chown, cp, mkdir, mv, rm, rmdir, tee, touch, truncate";
    let commands = match shell_script_of(argv) {
        Some(line) => line::literal_commands(line)?,
        None => vec![argv.to_vec()],
    };
    let mut effects = predict_for_command(argv, working_dir);
    for command in commands.iter().filter(|command| !is_read_only(command)) {
        let (program, words) = command.split_first()?;
        // The matches of a pattern may be links to anywhere.
        let is_indirect = |word: &String| {
            word.contains(['*', '?', '[', '{'])
                || word.contains("..")
                || word.starts_with('-') && word.contains(['=', '/', 'L', 'b'])
        };
        if !list_contains(FILE_TOOLS, program) || words.iter().any(is_indirect) {
            return None;
        }
        words.iter().for_each(|word| effects.add_written_path(word, working_dir));
    }
    // Writing there controls the kernel or a device.
    let is_special =
        |path: &PathBuf| ["/dev", "/proc", "/sys"].iter().any(|root| path.starts_with(root));
    (!effects.anything && !effects.paths.iter().any(is_special)).then_some(effects.paths)
}

/// Returns the simple commands that `argv` runs, if all are read-only and have literal arguments.
pub(crate) fn read_only_commands(argv: &[String]) -> Option<Vec<Vec<String>>> {
    let commands = match shell_script_of(argv) {
        Some(line) => line::literal_commands(line)?,
        None => vec![argv.to_vec()],
    };
    commands.iter().all(|command| is_read_only(command)).then_some(commands)
}

/// Returns the script of a shell invocation such as `bash -c LINE` or `bash -lc LINE`.
fn shell_script_of(argv: &[String]) -> Option<&str> {
    let [program, option, line, ..] = argv else { return None };
    let name = program.rsplit('/').next().unwrap_or(program);
    let is_shell = matches!(name, "sh" | "bash" | "dash" | "ash" | "ksh" | "zsh");
    (is_shell && option.starts_with('-') && !option.starts_with("--") && option.ends_with('c'))
        .then_some(line)
}

/// Returns true if the command `argv` is known to change nothing.
fn is_read_only(argv: &[String]) -> bool {
    let argv: Vec<&str> =
        argv.iter().map(String::as_str).skip_while(|word| is_assignment(word)).collect();
    let Some((program, args)) = argv.split_first() else { return true };
    let name = program.rsplit('/').next().unwrap_or(program);
    // Any program is assumed to be read-only with just `--version` or `--help`.
    if let ["--version" | "--help"] = args {
        return true;
    }
    let Some((_, condition)) =
        READ_ONLY_PROGRAMS.iter().find(|(names, _)| list_contains(names, name))
    else {
        return false;
    };
    match condition {
        Always => true,
        Checked(is_harmless) => is_harmless(args),
        WithSubcommand(subcommands) => starts_with_subcommand(args, subcommands),
        WithoutOptions(options) => !has_any_option(args, options),
        SubcommandWithout(subcommands, options) => {
            starts_with_subcommand(args, subcommands) && !has_any_option(args, options)
        }
        ScriptWithout(options, texts) => {
            !has_any_option(args, options)
                && !args.iter().any(|word| texts.iter().any(|text| word.contains(text)))
        }
    }
}

/// Returns the command that a wrapper such as `sudo` runs, by skipping the wrapper's options.
/// `options_with_value` lists those that take a value.
fn wrapped_command(args: &[&str], options_with_value: &str) -> Vec<String> {
    let mut remaining = args;
    while let Some((word, after)) =
        remaining.split_first().filter(|(word, _)| word.starts_with('-'))
    {
        remaining = if list_contains(options_with_value, word) {
            after.get(1..).unwrap_or_default()
        } else {
            after
        };
    }
    remaining.iter().map(ToString::to_string).collect()
}

fn is_assignment(word: &str) -> bool {
    word.split_once('=').is_some_and(|(name, _)| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    })
}

/// Returns true if `args` start with one of the comma-separated `subcommands`. Options among the
/// arguments are skipped unless that subcommand contains one.
fn starts_with_subcommand(args: &[&str], subcommands: &str) -> bool {
    subcommands.split(", ").any(|subcommand| {
        let wanted: Vec<&str> = subcommand.split(' ').collect();
        let actual: Vec<&str> = match wanted.iter().any(|word| word.starts_with('-')) {
            true => args.to_vec(),
            false => args.iter().filter(|word| !word.starts_with('-')).copied().collect(),
        };
        actual.starts_with(&wanted)
    })
}

/// Returns true if `args` contains one of the comma-separated `options`.
fn has_any_option(args: &[&str], options: &str) -> bool {
    let matches_option = |word: &str, option: &str| {
        let short = option.strip_prefix('-').filter(|letter| letter.len() == 1);
        let is_in_cluster = |letter: &str| {
            word.starts_with('-') && !word.starts_with("--") && word.contains(letter)
        };
        word == option
            || word.strip_prefix(option).is_some_and(|rest| rest.starts_with('='))
            || short.is_some_and(is_in_cluster)
    };
    args.iter().any(|word| options.split(", ").any(|option| matches_option(word, option)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn left(line: &str) -> CommandEffects {
        predict_for_task(
            "command",
            &Map::from_iter([("_raw_params".into(), line.into()), ("chdir".into(), "/srv".into())]),
        )
    }

    #[test]
    fn read_only_commands() {
        for line in [
            "systemctl is-active nginx",
            "systemctl --quiet is-active nginx",
            "/usr/local/bin/loom --version",
            "docker ps -a --format '{{.Names}}'",
            "docker container inspect x",
            "openssl x509 -noout -enddate -in /etc/ssl/x.pem",
            "dpkg-query -W -f '${Version}' nginx",
            "sudo -u postgres test -e /x",
            "env LC_ALL=C ls /",
            "find /etc -name x",
            "awk '{print $1}' /etc/passwd",
            "curl -fsS http://localhost:80/",
            "bash -c 'id -u app'",
            "rm -rf /x",
            "sed -n 1p /etc/hostname",
            "sed -n -e '/^export /p' -e 's/a new e/w /g' /etc/profile",
            "hostname -f",
            "date +%F",
        ] {
            assert!(left(line).creates_nothing(), "{line}: {:?}", left(line));
        }
    }

    #[test]
    fn commands_that_write_their_arguments() {
        for (line, paths) in [
            ("touch made", "/srv/made"),
            ("mkdir -p /opt/loom/{bin,etc}", "/opt/loom"),
            ("tar -xzf /tmp/x.tgz -C /opt/x", "/opt/x /srv /tmp/x.tgz"),
            ("curl -fsSLo /usr/local/bin/x https://x.example", "/usr/local/bin/x"),
            ("openssl x509 -in a -out ../b", "/b /srv/a /srv/x509"),
            ("sort -uo f f", "/srv/f"),
            ("sudo tee /etc/x", "/etc/x"),
            ("mv -f /srv/a b /opt/c", "/opt/c"),
            ("cp -t /opt a", "/opt /srv/a"),
        ] {
            let left = left(line);
            let found: Vec<String> =
                left.paths.iter().map(|path| path.display().to_string()).collect();
            assert!(!left.anything && !left.starts, "{line}");
            assert_eq!(found.join(" "), paths, "{line}");
        }
        assert!(
            left("systemctl start nginx").starts && left("systemctl --now enable nginx").starts
        );
    }

    #[test]
    fn other_commands_may_create_anything() {
        for line in [
            "loom init",
            "loom --version now",
            "docker run --privileged x ps",
            "find / -name x -delete",
            "sed 'w f' g",
            "sed -n 1wf g",
            "sed 's|a|b|ge' g",
            "sed -ne p --expression=e g",
            "sed -f script g",
            "hostname web",
            "date -s 12:00",
            "awk '{print > \"f\"}' g",
            "cp a $HOME/b",
            "sudo loom init",
            "bash x.sh",
            "git checkout v2",
        ] {
            assert!(left(line).anything, "{line}: {:?}", left(line));
        }
    }

    #[test]
    fn words_in_a_list() {
        let argv = |words: &[&str]| {
            Map::from_iter([("argv".into(), Value::list(words.iter().map(Value::str)))])
        };
        assert!(predict_for_task("command", &argv(&["cat", "/etc/os-release"])).creates_nothing());
        assert!(!predict_for_task("command", &argv(&["tee", "/etc/os-release"])).creates_nothing());
        assert!(predict_for_task("script", &argv(&["cat", "/etc/os-release"])).anything);
    }
}
