//! The `cron` module: manages crontab entries and variables.

mod entry;
mod history;
mod percent;

use contract::{arguments, module};
use history::History;
use host::Host;
use host::files::edit::crontabs::{Crontab, is_job_line};
use host::files::edit::lines;
use host::files::edit::lines::Lines;
use host::files::encoding;
use host::ledger::{FilePart, FilePartKind};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! {
    pub enum Special {
        Annually = "annually", Daily = "daily", Hourly = "hourly", Monthly = "monthly", Reboot = "reboot", Weekly = "weekly",
        Yearly = "yearly",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["user"];
        /// The entry's name, which is stored in a comment above it. With `env`, the variable's
        /// name.
        name: String,
        /// The command to run. With `env`, the variable's value. A `%` that belongs to the
        /// command, as in `date +%F`, is escaped. Any other starts the command's input.
        job ["value"]: Option<String>,
        /// Whether the entry should exist.
        state: State = State::Present,
        /// The user whose crontab is edited. Defaults to the current user. With `cron_file`, the
        /// user that the job runs as.
        user: Option<String>,
        /// A file to edit instead of a user's crontab, relative to `/etc/cron.d`. It is deleted
        /// when its last entry is removed.
        cron_file: Option<PathBuf>,
        /// If true, back up the crontab before changing it.
        backup: bool = false,
        /// Minute: `0-59`, `*`, `*/2`, …
        minute: String = "*".to_string(),
        /// Hour: `0-23`, `*`, `*/2`, …
        hour: String = "*".to_string(),
        /// Day of the month: `1-31`, `*`, `*/2`, …
        day ["dom"]: String = "*".to_string(),
        /// Month: `1-12`, `JAN-DEC`, `*`, `*/2`, …
        month: String = "*".to_string(),
        /// Day of the week: `0-6`, `SUN-SAT`, `*`, …
        weekday ["dow"]: String = "*".to_string(),
        /// A named schedule to use instead of the time fields.
        special_time: Option<Special>,
        /// If true, comment out the entry.
        disabled: bool = false,
        /// If true, manage an environment variable instead of a job. New variables are added at the
        /// top.
        env: bool = false,
        /// With `env`, insert a new variable after this variable.
        insertafter: Option<String>,
        /// With `env`, insert a new variable before this variable.
        insertbefore: Option<String>,
    }
}

module! {
    name: "cron", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Edits,
    values: Lines,
    traits: [writes_companion_files, removal_argument = Some(("state", "absent"))],
    resources: |task| {
        let noun = if task.flag("env") { "setting" } else { "cron job" };
        task.resources(Kind::File, "{cron_file}")
            .renamed(|file| Path::new(entry::CRON_DIR).join(file).display().to_string())
            .or(task.resources(Kind::Crontab, "{user=}"))
            .entry(noun, "{name}")
    },
    doc: "Manages the entries and variables of a user's crontab or of a file in `/etc/cron.d`. \
          Each entry is identified by the comment `#Ansible: NAME` above it. An identical job without that comment is adopted. \
          The task fails if cron would not run the entry that it writes.",
    examples: [
        r#"{"name": "backup", "minute": "5", "hour": "2,5", "job": "backup --all", "user": "root", "cron_file": "/scratch/backup"}"#,
        r#"{"name": "at start", "special_time": "reboot", "job": "/opt/app/start", "user": "daemon", "cron_file": "/scratch/app"}"#,
        r#"{"name": "PATH", "env": true, "job": "/opt/bin:/usr/bin", "user": "root", "cron_file": "/scratch/app"}"#,
        r#"{"name": "an old job", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    validate_args(args)?;
    let crontab = match &args.cron_file {
        Some(file) => Crontab::File(Path::new(entry::CRON_DIR).join(file)),
        None => Crontab::User(args.user.clone()),
    };
    if let Crontab::File(path) = &crontab
        && host.follow_symlink(path)? == Path::new("/etc/crontab")
    {
        return Err(ModuleError::failed(
            "Will not manage /etc/crontab via cron_file, see documentation.",
        ));
    }
    if let Some(job) =
        args.job.as_deref().filter(|_| args.state == State::Present && !args.env && !args.disabled)
    {
        entry::validate_job(args, job, host)?;
        if let (Crontab::File(path), Some(user)) = (&crontab, &args.user) {
            entry::check_user(path, user, host)?;
        }
    }
    if let Some(value) = args.job.as_deref().filter(|_| args.state == State::Present && args.env) {
        // The length limit includes the name, `=` and the quotes.
        entry::check_line_length(&entry::format_variable(&args.name, value)?, host)?;
    }
    let before = host.read_crontab(&crontab)?;
    let job = job_to_write(args, &before, host)?;
    let history = History::read(host, &crontab, &args.name);
    let after = edit_crontab(&before, args, job.as_deref(), &history)?;
    if args.state == State::Present && !args.disabled {
        // Adopting a job only adds its comment.
        let entries = |text| str::lines(text).filter(|line| job_name(line).is_none());
        let is_new = !entries(&before).eq(entries(&after));
        if !args.env {
            entry::check_ranges(args, is_new, host)?;
        }
        if let Crontab::File(path) = &crontab {
            entry::check_file_name(path, is_new, host)?;
            entry::check_other_lines(path, &before, &after, is_new, host)?;
        }
    }
    if args.state == State::Present {
        let part = if args.env {
            FilePart::setting(None, &args.name)
        } else {
            FilePart::new(FilePartKind::CronJob, &args.name, "cron job", &args.name)
        };
        host.declare_cron_part(&crontab, &before, &part)?;
    }
    let backup_path = host.converge_crontab(&crontab, &after, args.backup)?;
    if !args.env {
        // A line that is still there after the edit was not replaced, so it is no former version.
        let replaced =
            named_job(&before, &args.name).filter(|old| !after.lines().any(|line| line == *old));
        let versions: Vec<&str> = match named_job(&after, &args.name) {
            Some(current) => std::iter::once(current).chain(replaced).collect(),
            None => Vec::new(),
        };
        history.write(host, &versions);
    }
    let names = |parse_name: fn(&str) -> Option<&str>| {
        after.lines().filter_map(parse_name).map(encoding::escape_for_display).collect::<Vec<_>>()
    };
    let mut outcome =
        Outcome::new().with("jobs", names(job_name)).with("envs", names(variable_name));
    if let Some(file) = &args.cron_file {
        outcome = outcome.with("cron_file", file.to_string_lossy().into_owned());
    }
    Ok(host.with_backup_file(outcome, backup_path))
}

/// Returns the command or the variable's value to write; `None` for `state: absent`.
fn job_to_write(args: &Args, before: &str, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let Some(job) = args.job.clone().filter(|_| args.state == State::Present) else {
        return Ok(None);
    };
    if args.env || !percent::has_unescaped(&job) || entry::is_busybox(host) {
        return Ok(Some(job));
    }
    // Escaping a job that is installed already would start a command that has never run.
    let line = format_job(args, &job);
    let is_installed = before.lines().any(|existing| is_same_job(existing, &line));
    let job = if is_installed { job } else { percent::escape_literals(&job) };
    entry::check_line_length(&job, host)?;
    if percent::has_unescaped(&job) && !args.disabled {
        host.warn(
            "cron ends the command at the first `%` and gives it the rest as input; `\\%` is a literal percent sign".into(),
        );
    }
    Ok(Some(job))
}

/// Rejects missing or conflicting arguments.
fn validate_args(args: &Args) -> Result<(), ModuleError> {
    let refuse = |message: &str| Err(Failure::new(message).into());
    let has_schedule = [&args.minute, &args.hour, &args.day, &args.month, &args.weekday]
        .iter()
        .any(|field| *field != "*");
    let has_anchor = args.insertafter.is_some() || args.insertbefore.is_some();
    match args.state {
        _ if args.special_time.is_some() && has_schedule => {
            refuse("You cannot combine special_time with any of the time or day/date parameters.")
        }
        State::Present if args.cron_file.is_some() && args.user.is_none() => {
            refuse("To use cron_file=... parameter you must specify user=... as well")
        }
        State::Present if args.job.is_none() => {
            refuse("You must specify 'job' to install a new cron job or variable")
        }
        _ if has_anchor && !(args.env && args.state == State::Present) => {
            refuse("Insertafter and insertbefore parameters are valid only with env=yes")
        }
        _ => Ok(()),
    }
}

/// Returns the job name if the line is an `#Ansible:` comment.
fn job_name(line: &str) -> Option<&str> {
    line.strip_prefix("#Ansible: ")
}

/// Returns the job below the comment `#Ansible: NAME`.
fn named_job<'a>(crontab: &'a str, name: &str) -> Option<&'a str> {
    crontab
        .lines()
        .skip_while(|line| job_name(line) != Some(name))
        .nth(1)
        .filter(|line| is_job_line(line))
}

/// Returns the variable name if the line is an assignment.
fn variable_name(line: &str) -> Option<&str> {
    let (name, _) = line.split_once('=')?;
    let name = name.trim_end();
    let is_valid_name = !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_');
    is_valid_name.then_some(name)
}

/// Returns the crontab with the task's job or variable set or removed. Other lines are preserved
/// byte for byte.
fn edit_crontab(
    before: &str,
    args: &Args,
    job: Option<&str>,
    history: &History,
) -> Result<String, ModuleError> {
    let mut lines = Lines::parse_with_lf_endings(before);
    match job {
        Some(value) if args.env => set_variable(&mut lines, args, value)?,
        None if args.env => lines.retain(|line| variable_name(line) != Some(&args.name)),
        job => set_job(&mut lines, &args.name, job.map(|job| format_job(args, job)), history)?,
    }
    Ok(lines.to_text())
}

/// Replaces the variable's line, or inserts it according to `insertafter` or `insertbefore`.
fn set_variable(lines: &mut Lines, args: &Args, value: &str) -> Result<(), ModuleError> {
    let line = entry::format_variable(&args.name, value)?;
    if variable_name(&line) != Some(&args.name) {
        return Err(lines::invalid_value_error(
            &args.name,
            "must be a variable name: letters, digits and underscores",
        ));
    }
    let find_variable =
        |name: &str| lines.texts().position(|line| variable_name(line) == Some(name));
    if let Some(at) = find_variable(&args.name) {
        return lines.set(at, &line);
    }
    let anchor = |name: &str| {
        find_variable(name)
            .ok_or_else(|| ModuleError::failed(format!("Variable named '{name}' not found.")))
    };
    let at = match (&args.insertafter, &args.insertbefore) {
        (Some(name), _) => anchor(name)? + 1,
        (None, Some(name)) => anchor(name)?,
        (None, None) => 0,
    };
    lines.insert(at, &line)
}

/// Sets the job below the comment `#Ansible: NAME`, or removes both if `entry` is `None`. Duplicates
/// are removed. If the comment has no job, an identical job without a comment is adopted.
fn set_job(
    lines: &mut Lines,
    name: &str,
    mut entry: Option<String>,
    history: &History,
) -> Result<(), ModuleError> {
    let (mut at, mut vacancy) = (0, None);
    while at < lines.len() {
        let is_own = |line: &str| is_job_line(line) && history.may_own(line, entry.as_deref());
        if lines.text(at).and_then(job_name) != Some(name) {
            at += 1;
        } else if !lines.text(at + 1).is_some_and(is_own) {
            // Somebody has deleted the job, or written something above it.
            lines.remove(at);
            vacancy.get_or_insert(at);
        } else if let Some(entry) = entry.take() {
            lines.set(at + 1, &entry)?;
            at += 2;
        } else {
            lines.remove(at + 1);
            lines.remove(at);
        }
    }
    let Some(entry) = entry else { return Ok(()) };
    let is_unnamed = |at: usize| at == 0 || lines.text(at - 1).and_then(job_name).is_none();
    let identical = (0..lines.len()).find(|at| {
        is_unnamed(*at) && lines.text(*at).is_some_and(|line| is_same_job(line, &entry))
    });
    let rescheduled = vacancy.and_then(|start| {
        let is_job = |at: &usize| lines.text(*at).is_some_and(is_job_line);
        let at = (start..lines.len()).find(is_job).filter(|at| is_unnamed(*at))?;
        (job_words(lines.text(at)?).1 == job_words(&entry).1).then_some(at)
    });
    let at = match identical.or(rescheduled) {
        Some(at) => lines.set(at, &entry).map(|()| at)?,
        None => {
            let at = vacancy.unwrap_or(lines.len());
            lines.insert(at, &entry).map(|()| at)?
        }
    };
    lines.insert(at, &format!("#Ansible: {name}"))
}

/// Splits a job's line into the words of its schedule and the remaining words.
fn job_words(line: &str) -> (Vec<&str>, Vec<&str>) {
    let mut words = line.split_ascii_whitespace();
    let count = if line.trim_start().starts_with('@') { 1 } else { 5 };
    (words.by_ref().take(count).collect(), words.collect())
}

/// Returns true if two lines differ at most in their spacing and in leading zeros of the schedule.
fn is_same_job(first: &str, second: &str) -> bool {
    let ((first_times, first), (second_times, second)) = (job_words(first), job_words(second));
    let plain = |time| str::trim_start_matches(time, '0');
    first == second && first_times.into_iter().map(plain).eq(second_times.into_iter().map(plain))
}

/// Formats a job's crontab line.
fn format_job(args: &Args, job: &str) -> String {
    let disabled = if args.disabled { "#" } else { "" };
    let user = args
        .user
        .as_deref()
        .filter(|_| args.cron_file.is_some())
        .map(|u| format!("{u} "))
        .unwrap_or_default();
    match args.special_time {
        Some(special) => format!("{disabled}@{} {user}{job}", special.word()),
        None => {
            let Args { minute, hour, day, month, weekday, .. } = args;
            format!("{disabled}{minute} {hour} {day} {month} {weekday} {user}{job}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn jobs_are_appended_and_changed_in_place() {
        let mut harness = ModuleHarness::new();
        let file = "/scratch/x";
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"name": "a", "job": "run a", "minute": 5, "user": "root", "cron_file": file}),
        );
        assert_eq!(
            (return_value_text(&outcome, "jobs"), return_value_text(&outcome, "envs")),
            ("['a']".into(), "[]".into())
        );
        harness.assert_converges(&MODULE, json!({"name": "b", "job": "run b", "special_time": "daily", "user": "me", "cron_file": file}));
        harness.assert_converges(&MODULE, json!({"name": "a", "job": "run a", "disabled": true, "user": "root", "cron_file": file}));
        assert_eq!(
            harness.read("x").unwrap(),
            "#Ansible: a\n#* * * * * root run a\n#Ansible: b\n@daily me run b\n"
        );
        harness
            .assert_converges(&MODULE, json!({"name": "a", "state": "absent", "cron_file": file}));
        assert_eq!(harness.read("x").unwrap(), "#Ansible: b\n@daily me run b\n");
        harness.write("x", "#Ansible: b\n@daily me run b\n\n  \n\t\n");
        harness
            .assert_converges(&MODULE, json!({"name": "b", "state": "absent", "cron_file": file}));
        assert_eq!(harness.read("x"), None, "a file without entries goes");
        let (_, changes) = harness
            .assert_converges(&MODULE, json!({"name": "b", "state": "absent", "cron_file": file}));
        assert!(changes.is_empty());
    }

    #[test]
    fn variables_are_prepended_or_inserted() {
        let mut harness = ModuleHarness::new();
        let file = "/scratch/x";
        harness.write("x", "#Ansible: j\n* * * * * root l\n");
        let variable = |name: &str, location: &str, anchor: &str| {
            let mut args =
                json!({"name": name, "env": true, "job": "v w", "user": "root", "cron_file": file});
            if !location.is_empty() {
                args[location] = anchor.into();
            }
            args
        };
        for args in [
            variable("A", "", ""),
            variable("B", "insertafter", "A"),
            variable("C", "insertbefore", "A"),
            variable("A", "", ""),
        ] {
            harness.assert_converges(&MODULE, args);
        }
        assert_eq!(
            harness.read("x").unwrap(),
            "C=\"v w\"\nA=\"v w\"\nB=\"v w\"\n#Ansible: j\n* * * * * root l\n"
        );
        assert_eq!(
            harness.expect_failure(&MODULE, variable("D", "insertafter", "NO")),
            "Variable named 'NO' not found."
        );
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"name": "A", "env": true, "state": "absent", "cron_file": file}),
        );
        assert_eq!(
            (return_value_text(&outcome, "envs"), return_value_text(&outcome, "jobs")),
            ("['C', 'B']".into(), "['j']".into())
        );
    }

    #[test]
    fn invalid_entries_leave_the_file_unchanged() {
        let mut harness = ModuleHarness::new();
        let existing = "* * * * * root /usr/bin/backup\n";
        harness.write("x", existing);
        for more in [
            json!({"hour": "24"}),
            json!({"minute": "*/0"}),
            json!({"user": "root x"}),
            json!({"job": "x".repeat(999)}),
            json!({"env": true, "job": "a\"b'c"}),
            json!({"env": true, "name": "A B"}),
            json!({"weekday": "fri-mon"}),
        ] {
            let args =
                json!({"name": "x", "job": "true", "user": "root", "cron_file": "/scratch/x"});
            harness.expect_failure(&MODULE, contract::test_support::merge_arguments(args, &more));
            assert_eq!(harness.read("x").as_deref(), Some(existing), "{more}");
        }
    }

    #[test]
    fn a_faulty_job_that_is_installed_stays_with_warnings() {
        let mut harness = ModuleHarness::new();
        let mut args =
            json!({"name": "x", "job": "date +%F", "user": "root", "cron_file": "/scratch/x"});
        harness.assert_converges(&MODULE, args.clone());
        assert_eq!(harness.read("x").unwrap(), "#Ansible: x\n* * * * * root date +\\%F\n");
        assert_eq!(harness.host.take_warnings(), Vec::<String>::new());

        harness.write("x", "#Ansible: x\n* * * * fri-mon root date +%F\n");
        args["weekday"] = "fri-mon".into();
        assert_eq!(harness.apply(&MODULE, args).1, []);
        let warnings = harness.host.take_warnings();
        assert!(
            warnings.len() == 2 && warnings[0].contains('%') && warnings[1].contains("fri-mon"),
            "{warnings:?}"
        );
    }

    #[test]
    fn only_the_named_job_is_adopted_or_replaced() {
        let own = "#Ansible: x\n0 4 * * * root bill\n";
        let other = "#Ansible: y\n0 4 * * * root bill\n";
        for (before, after) in [
            ("A=1\n0 4 * * * root bill\nB=1\n".to_owned(), format!("A=1\n{own}B=1\n")),
            ("00 04\t* * *\troot\tbill".to_owned(), own.to_owned()),
            (other.to_owned(), format!("{other}{own}")),
            ("0 5 * * * root bill\n".to_owned(), format!("0 5 * * * root bill\n{own}")),
            ("#Ansible: x\nMAILTO=ann\n".to_owned(), format!("{own}MAILTO=ann\n")),
            (
                "#Ansible: x\n# 2 notes\n0 5 * * * root bill\n".to_owned(),
                format!("# 2 notes\n{own}"),
            ),
            ("#Ansible: x\n\n@daily root y\n".to_owned(), format!("{own}\n@daily root y\n")),
            ("#Ansible: x\n# 0 5 * * * root old\n".to_owned(), own.to_owned()),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("x", &before);
            let args = json!({"name": "x", "job": "bill", "minute": 0, "hour": 4, "user": "root", "cron_file": "/scratch/x"});
            harness.assert_converges(&MODULE, args);
            assert_eq!(harness.read("x"), Some(after), "{before:?}");
        }
        let mut harness = ModuleHarness::new();
        harness.write("x", "#Ansible: x\nMAILTO=ann\n");
        harness.assert_converges(
            &MODULE,
            json!({"name": "x", "state": "absent", "cron_file": "/scratch/x"}),
        );
        assert_eq!(harness.read("x").unwrap(), "MAILTO=ann\n");
    }

    #[test]
    fn refuses_as_documented() {
        let mut harness = ModuleHarness::new();
        for (args, message) in [
            (
                json!({"name": "x", "job": "y", "cron_file": "z"}),
                "To use cron_file=... parameter you must specify user=... as well",
            ),
            (json!({"name": "x"}), "You must specify 'job' to install a new cron job or variable"),
            (
                json!({"name": "x", "job": "y", "user": "root", "cron_file": "/etc/crontab"}),
                "Will not manage /etc/crontab via cron_file, see documentation.",
            ),
            (
                json!({"name": "x", "job": "y", "special_time": "daily", "hour": 1}),
                "You cannot combine special_time with any of the time or day/date parameters.",
            ),
        ] {
            assert_eq!(harness.expect_failure(&MODULE, args), message);
        }
    }
}
