//! The `synchronize` module: synchronizes directories with rsync, which runs on the source side.

use contract::{arguments, module};
use formats::digest::ContentHasher;
use host::{Command, Host};
use protocol::arguments::Arguments;
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

choices! { pub enum Mode { Push = "push", Pull = "pull" } }

/// The prefix of each line in rsync's output that reports a change.
const CHANGE_PREFIX: &str = "<<CHANGED>>";
/// The maximum number of changes that are reported individually.
const MAX_REPORTED_CHANGES: usize = 500;
const DIGEST_DIGITS: usize = 32;

arguments! {
    pub struct Args {
        @no_leading_dash ["src", "dest", "link_dest"];
        /// The source path.
        src: String,
        /// The destination path.
        dest: String,
        /// `push` copies from the controller to the host; `pull` copies from the host to the
        /// controller.
        mode: Mode = Mode::Push,
        /// If true, copy directories recursively and preserve symlinks, permissions, times, owner,
        /// group and devices.
        archive: bool = true,
        /// If true, delete files in `dest` that are not in `src`.
        delete: bool = false,
        /// If true, compare files by checksum instead of size and modification time.
        checksum: bool = false,
        /// If true, compress data in transit.
        compress: bool = true,
        /// If true, only update existing files and create no new ones.
        existing_only: bool = false,
        /// If true, move all updated files into place at the end of the transfer.
        delay_updates: bool = true,
        /// If true, copy directories without their contents.
        dirs: bool = false,
        /// If true, copy directories recursively. Defaults to the value of `archive`.
        recursive: Option<bool>,
        /// If true, copy symlinks as symlinks. Defaults to the value of `archive`.
        links: Option<bool>,
        /// If true, copy the targets of symlinks instead of the links.
        copy_links: bool = false,
        /// If true, preserve permissions. Defaults to the value of `archive`.
        perms: Option<bool>,
        /// If true, preserve modification times. Defaults to the value of `archive`.
        times: Option<bool>,
        /// If true, preserve the owner. Defaults to the value of `archive`.
        owner: Option<bool>,
        /// If true, preserve the group. Defaults to the value of `archive`.
        group: Option<bool>,
        /// If true, keep a partially transferred file if the transfer is interrupted.
        partial: bool = false,
        /// Directories to hard-link identical files from instead of copying them.
        link_dest: Option<Vec<String>>,
        /// Additional rsync options.
        rsync_opts: Vec<String> = Vec::new(),
        /// The rsync command on the remote side.
        rsync_path: Option<String>,
        /// How many seconds rsync waits for data before it aborts.
        rsync_timeout: u64 = 0,
        /// The SSH port.
        dest_port: Option<u16>,
        /// The SSH private key.
        private_key: Option<String>,
        /// If true, log in as the user from the inventory.
        set_remote_user: bool = true,
        /// Accepted but ignored: the connection's own SSH options are always used.
        use_ssh_args: bool = false => NoEffect,
        /// Accepted but ignored: the run's existing connection is always used.
        ssh_connection_multiplexing: bool = false => NoEffect,
        /// Accepted but ignored: the host key is checked as for any other connection.
        verify_host: bool = false => Ignored,
        /// The address of the remote side, or unset if both sides are local. Set by `engine`.
        remote as "_remote": Option<String>,
        /// The remote shell command that reaches the remote side. Set by `engine`.
        shell as "_shell": Option<String>,
        /// The rsync command on the remote side. Set by `engine`.
        far as "_far": Option<String>,
    }
}

module! {
    name: "synchronize", collection: "ansible.posix", aliases: [], effects: World,
    traits: [
        fills_directory,
        not_pipelined,
        reads_controller_files,
        runs_partly_on_controller,
        writes_controller_files,
        writes_unnamed_files,
    ],
    resources: |task| task.resources(Kind::Directory, "{dest}").updated(),
    doc: "Synchronizes a directory from the controller to a host, or the reverse, with rsync over \
          SSH. A plan uses rsync's dry run to list every file that would change.",
    examples: [
        r#"{"src": "site/", "dest": "/srv/www", "delete": true, "rsync_opts": ["--exclude=.git"]}"#,
        r#"{"mode": "pull", "src": "/var/log/app/", "dest": "logs/"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if !host.has_program("rsync") {
        return Err(host.missing_program_error(
            "rsync",
            "install rsync on both the source and the destination",
        ));
    }
    if args.link_dest.iter().flatten().any(|link_dir| Path::new(&args.dest).starts_with(link_dir)) {
        let failure = Failure::new(
            "`link_dest` contains `dest`: the copied files would be linked to themselves",
        );
        return Err(failure.hint("choose a directory outside `dest`").into());
    }
    if args.mode == Mode::Push || args.remote.is_none() {
        host.require_unaffected_by_plan(Path::new(&args.src))?;
    }
    let argv = rsync_argv(args);
    let build_command = |argv: Vec<String>| Command {
        timeout: Some(Duration::from_secs(24 * 3600)),
        ..Command::new(argv)
    };
    let dry_run_command = build_command(
        argv.iter()
            .take(1)
            .cloned()
            .chain(["--dry-run".to_string()])
            .chain(argv.iter().skip(1).cloned())
            .collect(),
    );
    let dry_run_output = host.query(&dry_run_command)?;
    if !dry_run_output.success() {
        let failure = Failure::new(dry_run_output.stderr_text().trim().to_string())
            .with("rc", dry_run_output.code)
            .with("cmd", dry_run_command.command_line());
        // An earlier task may still provide the directory, rsync or the connection.
        return Err(host.defer_failure(failure.hint("rsync must be installed on both sides")));
    }
    let dry_run_text = dry_run_output.stdout_text();
    let lines: Vec<&str> = dry_run_text
        .lines()
        .filter_map(|line| line.strip_prefix(CHANGE_PREFIX))
        .filter(|line| reports_change(line))
        .collect();
    if args.delete && args.remote.is_none() {
        require_no_mounts(args, &lines, host)?;
    }
    let (mut unlisted, mut unlisted_lines) = (0, ContentHasher::default());
    for (index, line) in lines.iter().enumerate() {
        let change = parse_itemized_change(line, &args.dest);
        // Reviewers and the rules that protect resources must see every removal.
        if index < MAX_REPORTED_CHANGES || change.action == Action::Delete {
            host.record_change(change);
        } else {
            unlisted += 1;
            // Hashing cannot fail.
            let _ = writeln!(unlisted_lines, "{line}");
        }
    }
    if unlisted > 0 {
        let overflow_summary = format!("{unlisted} more beneath {}", args.dest);
        // The digest holds an apply to these very changes, and not only to their number.
        let digest = &unlisted_lines.hex_digest()[..DIGEST_DIGITS];
        host.record_change(Change::new(Action::Update, Kind::File, overflow_summary).field(
            "digest",
            Value::Null,
            digest,
        ));
    }
    let strip_markers = |text: &str| text.replace(CHANGE_PREFIX, "");
    let command = build_command(argv);
    let outcome = Outcome::new().with("cmd", command.command_line()).with("rc", 0);
    if lines.is_empty() {
        return Ok(outcome
            .with("msg", strip_markers(&dry_run_text))
            .with("stdout_lines", Value::list([])));
    }
    match host.run_mutating(&command)? {
        Some(output) => {
            let text = strip_markers(&output.require_success("rsync failed")?.stdout_text());
            let list = Value::list(text.lines().map(Value::str));
            Ok(outcome.with("msg", text).with("stdout_lines", list))
        }
        None => Ok(outcome
            .with("msg", strip_markers(&dry_run_text))
            .with("stdout_lines", Value::list(lines.iter().map(Value::str)))),
    }
}

/// Fails if the deletions among rsync's dry-run `lines` would hit a file system mounted beneath the
/// local `dest`.
fn require_no_mounts(args: &Args, lines: &[&str], host: &mut Host) -> Result<(), ModuleError> {
    let dest = host.files().resolve_symlinks(
        &std::path::absolute(&args.dest).unwrap_or_else(|_| args.dest.clone().into()),
    )?;
    let mounts: Vec<PathBuf> =
        host.mounts_within(&dest).into_iter().filter(|mount| *mount != dest).collect();
    for line in lines.iter().filter(|line| line.starts_with("*deleting") && !mounts.is_empty()) {
        let deleted_path =
            PathBuf::from(parse_itemized_change(line, &dest.display().to_string()).name);
        if let Some(mount) = mounts
            .iter()
            .find(|mount| deleted_path.starts_with(mount) || mount.starts_with(&deleted_path))
        {
            let message = format!(
                "`delete` would remove {}, and something is mounted at {}",
                deleted_path.display(),
                mount.display()
            );
            return Err(host.failure_or_unknown(
                Failure::new(message)
                    .hint("unmount it first, or leave it out with `rsync_opts: [--exclude=…]`"),
            ));
        }
    }
    Ok(())
}

/// Returns the rsync command line that lists what a task may read from its source, which must be local.
/// Returns `None` if the arguments are invalid.
pub fn listing_argv(args: &Map) -> Option<Vec<String>> {
    let args = Args {
        remote: None,
        rsync_path: None,
        far: None,
        link_dest: None,
        delete: false,
        checksum: false,
        ..Args::parse("synchronize", args).ok()?
    };
    let mut argv = rsync_argv(&args);
    // The destination.
    argv.pop();
    argv.insert(1, "--list-only".into());
    Some(argv)
}

/// Builds the rsync command line from the task's arguments. `args.far` is the remote rsync command
/// that the controller chose; `rsync_path` overrides it.
fn rsync_argv(args: &Args) -> Vec<String> {
    let mut argv = vec!["rsync".to_string()];
    let mut flag = |on: bool, flag: &str| argv.extend(on.then(|| flag.to_string()));
    flag(args.delay_updates, "--delay-updates");
    flag(true, "-F");
    flag(args.compress, "--compress");
    flag(args.rsync_timeout > 0, &format!("--timeout={}", args.rsync_timeout));
    flag(args.delete, "--delete-after");
    flag(args.existing_only, "--existing");
    flag(args.checksum, "--checksum");
    flag(args.copy_links, "--copy-links");
    flag(args.archive, "--archive");
    flag(args.dirs, "--dirs");
    flag(args.partial, "--partial");
    for (enabled, name) in [
        (args.recursive, "recursive"),
        (args.links, "links"),
        (args.perms, "perms"),
        (args.times, "times"),
        (args.owner, "owner"),
        (args.group, "group"),
    ] {
        match (enabled, args.archive) {
            (Some(true), false) => flag(true, &format!("--{name}")),
            (Some(false), true) => flag(true, &format!("--no-{name}")),
            _ => {}
        }
    }
    for link_dir in args.link_dest.iter().flatten() {
        flag(true, "-H");
        flag(true, &format!("--link-dest={link_dir}"));
    }
    // rsync reports hard-linked files only with `-ii`, which also lists unchanged files.
    flag(args.link_dest.is_some(), "-ii");
    let host_path = if args.mode == Mode::Push { &args.dest } else { &args.src };
    // Connect to an rsync daemon directly. Given a remote shell, rsync would start a new daemon
    // through it.
    let remote = args.remote.as_ref().filter(|_| !host_path.starts_with("rsync://"));
    if let Some(shell) = args.shell.as_ref().filter(|_| remote.is_some()) {
        flag(true, &format!("--rsh={shell}"));
    }
    if let Some(remote_rsync) = args
        .rsync_path
        .as_ref()
        .or(args.far.as_ref())
        .filter(|_| !host_path.starts_with("rsync://"))
    {
        flag(true, &format!("--rsync-path={remote_rsync}"));
    }
    if args.delete && remote.is_some() {
        // Never delete inside file systems mounted beneath the destination. Pass the option only to
        // the deleting side, so that the sender still crosses mount points. rsync garbles such
        // options if both sides are local.
        let [local_is_dest, remote_is_dest] =
            if args.mode == Mode::Pull { [true, false] } else { [false, true] };
        flag(local_is_dest, "--one-file-system");
        flag(local_is_dest, "--remote-option=--no-one-file-system");
        flag(remote_is_dest, "--remote-option=--one-file-system");
    }
    argv.extend(args.rsync_opts.iter().cloned());
    argv.push(format!("--out-format={CHANGE_PREFIX}%i %n%L"));
    argv.push("--".into());
    let remote_path = |path: &str| match remote {
        Some(remote) => format!("{remote}:{path}"),
        None => path.to_string(),
    };
    match args.mode {
        Mode::Push => argv.extend([args.src.clone(), remote_path(&args.dest)]),
        Mode::Pull => argv.extend([remote_path(&args.src), args.dest.clone()]),
    }
    argv
}

/// Returns true if the line reports a change. With `-ii`, rsync also lists unchanged files.
fn reports_change(line: &str) -> bool {
    let flags = line.split(' ').next().unwrap_or_default();
    !(flags.starts_with('.') && flags.chars().skip(2).all(|c| c == '.'))
}

/// Parses a line of rsync's itemised output, such as `<f+++++++++ a/b`, into a change of a path
/// beneath `dest`.
fn parse_itemized_change(line: &str, dest: &str) -> Change {
    let (flags, name) = line.split_once(' ').unwrap_or((line, ""));
    let name = name.trim_start();
    let kind = match flags.chars().nth(1) {
        Some('d') => "directory",
        Some('L') => "link",
        Some('D' | 'S') => "device",
        _ => "file",
    };
    let relative_path = name.trim_start_matches("./").trim_end_matches('/');
    let is_single_file =
        dest.rsplit('/').next() == Some(relative_path) && !relative_path.is_empty();
    let path = if relative_path.is_empty() || is_single_file {
        dest.to_string()
    } else {
        format!("{}/{relative_path}", dest.trim_end_matches('/'))
    };
    if flags.starts_with("*deleting") {
        let kind = if name.ends_with('/') { "directory" } else { "file" };
        return Change::new(Action::Delete, kind, path).field("state", kind, Value::Null);
    }
    // A file that is hard-linked, or has the same attributes in `link_dest`, shows only its type.
    if flags.ends_with("+++") || flags.len() == 2 {
        return Change::new(Action::Create, kind, path).field("state", Value::Null, kind);
    }
    let names = [
        ('c', "content"),
        ('s', "content"),
        ('t', "time"),
        ('T', "time"),
        ('p', "mode"),
        ('o', "owner"),
        ('g', "group"),
        ('a', "acl"),
        ('x', "attributes"),
    ];
    let mut change = Change::new(Action::Update, kind, path);
    for (letter, name) in names {
        if flags.chars().skip(2).any(|c| c == letter)
            && !change.fields.iter().any(|f| f.name == name)
        {
            change = change.field(name, "(other)", "(as the source has it)");
        }
    }
    change
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn line(json: serde_json::Value) -> String {
        rsync_argv(&Args::parse("synchronize", Value::from_json(&json).as_map().unwrap()).unwrap())
            .join(" ")
    }

    #[test]
    fn options_of_rsync() {
        assert_eq!(
            line(
                json!({"src": "a/", "dest": "/b", "_remote": "h", "_shell": "ssh -p 2", "_far": "sudo rsync"})
            ),
            "rsync --delay-updates -F --compress --archive --rsh=ssh -p 2 --rsync-path=sudo rsync --out-format=<<CHANGED>>%i %n%L -- a/ h:/b"
        );
        assert_eq!(
            line(
                json!({"src": "/a", "dest": "b", "mode": "pull", "_remote": "h", "archive": false, "recursive": true, "delete": true,
                "compress": false, "delay_updates": false, "rsync_opts": ["--exclude=x y"]})
            ),
            "rsync -F --delete-after --recursive --one-file-system --remote-option=--no-one-file-system --exclude=x y --out-format=<<CHANGED>>%i %n%L -- h:/a b"
        );
        assert!(
            line(json!({"src": "a", "dest": "b", "perms": false, "times": true}))
                .contains("--archive --no-perms --out")
        );
        assert_eq!(
            line(
                json!({"src": "a/", "dest": "rsync://b/c", "_remote": "h", "_shell": "ssh", "_far": "sudo rsync"})
            ),
            "rsync --delay-updates -F --compress --archive --out-format=<<CHANGED>>%i %n%L -- a/ rsync://b/c"
        );
    }

    #[test]
    fn parses_itemized_output() {
        let of = |line: &str| {
            let change = parse_itemized_change(line, "/srv/www");
            let fields: Vec<String> = change.fields.iter().map(|f| f.name.clone()).collect();
            format!("{:?} {} {} {}", change.action, change.kind, change.name, fields.join(","))
        };
        assert_eq!(of("<f+++++++++ a b/c"), "Create file /srv/www/a b/c state");
        assert_eq!(of("cd+++++++++ d/"), "Create directory /srv/www/d state");
        assert_eq!(of("<f.stpo..... x"), "Update file /srv/www/x content,time,mode,owner");
        assert_eq!(of(".d..t...... ./"), "Update directory /srv/www time");
        assert_eq!(of("*deleting   old/"), "Delete directory /srv/www/old state");
        assert_eq!(of("hf          x"), "Create file /srv/www/x state");
        assert_eq!(
            [".f          x", ".d..t...... ./", "hf          x"].map(reports_change),
            [false, true, true]
        );
        assert_eq!(of(">f..t...... www"), "Update file /srv/www time");
    }

    #[test]
    #[ignore = "needs rsync"]
    fn directories_are_synchronised() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("from/a", "1");
        harness.write("from/sub/b", "2");
        harness.write("to/old", "3");
        let given = json!({"src": "/scratch/from/", "dest": "/scratch/to", "delete": true});
        // rsync produces some of its output only in a real run.
        let (_, changes) = harness.assert_converges_ignoring_result(&MODULE, given);
        assert!(
            changes.iter().any(|c| c.action == Action::Delete && c.name.ends_with("/to/old")),
            "{changes:?}"
        );
        assert_eq!(
            (harness.read("to/sub/b").as_deref(), harness.read("to/old")),
            (Some("2"), None)
        );
        let linked = json!({"src": "/scratch/from/", "dest": "/scratch/today", "link_dest": [harness.path("to")]});
        harness.assert_converges_ignoring_result(&MODULE, linked);
        let inode = |name: &str| {
            std::os::unix::fs::MetadataExt::ino(&std::fs::metadata(harness.path(name)).unwrap())
        };
        assert_eq!(inode("today/a"), inode("to/a"));
        let within =
            json!({"src": "/scratch/from/", "dest": "/scratch/to/x", "link_dest": ["/scratch/to"]});
        assert!(harness.expect_failure(&MODULE, within).contains("`link_dest` contains `dest`"));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"src": "/scratch/nothing", "dest": "/scratch/to"}))
                .contains("No such file")
        );
    }
}
