//! The `sefcontext` module: manages SELinux file context rules. It is tested against listings based
//! on the `semanage` manual.

use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! {
    pub enum Kind {
        All = "a", Block = "b", Character = "c", Directory = "d", Regular = "f", Link = "l", Pipe = "p", Socket = "s",
    }
}

arguments! {
    pub struct Args {
        @no_leading_dash ["target", "substitute"];
        /// Regular expression for the paths that the rule applies to.
        target ["path"]: String,
        /// SELinux type, such as `httpd_sys_content_t`.
        setype: Option<String>,
        /// Path whose contexts also apply to `target`.
        substitute ["equal"]: Option<String>,
        /// File type that the rule applies to, such as `a` (all), `f` (regular files) or `d`
        /// (directories).
        ftype: Kind = Kind::All,
        /// SELinux user. A new rule defaults to `system_u`.
        seuser: Option<String>,
        /// SELinux range. A new rule defaults to `s0`.
        selevel ["serange"]: Option<String>,
        /// Whether the rule should exist.
        state: State = State::Present,
        /// Reload the policy after a change.
        reload: bool = true,
        /// Manage the rule even if SELinux is disabled.
        ignore_selinux_state: bool = false,
    }
}

module! {
    name: "sefcontext", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    traits: [client_programs = &["semanage"]],
    resources: |task| task.resources(Kind::SelinuxFileContext, "{target} ({ftype=a})"),
    doc: "Manages SELinux file context rules with `semanage`. Existing files keep their context \
          until `restorecon` or another task relabels them.",
    examples: [
        r#"{"target": "/srv/web(/.*)?", "setype": "httpd_sys_content_t"}"#,
        r#"{"target": "/srv/web", "substitute": "/var/www"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.setype.is_some() && args.substitute.is_some() {
        return Err(ModuleError::failed("parameters are mutually exclusive: setype|substitute"));
    }
    if args.state == State::Present && args.setype.is_none() && args.substitute.is_none() {
        return Err(ModuleError::failed(
            "state is present but any of the following are missing: setype, substitute",
        ));
    }
    if !host.has_program("semanage") {
        return Err(
            host.missing_program_error("semanage", "install `policycoreutils-python-utils`")
        );
    }
    if !args.ignore_selinux_state && !host.query(&Command::new(["selinuxenabled"]))?.success() {
        return Err(Failure::new("SELinux is disabled on this host.")
            .hint("`ignore_selinux_state: true` sets it anyway")
            .into());
    }
    if args.substitute.is_some() || args.state == State::Absent && args.setype.is_none() {
        converge_equivalence(args, host)?;
    }
    if args.substitute.is_none() {
        converge_context(args, host)?;
    }
    let outcome =
        Outcome::new().with("target", args.target.as_str()).with("ftype", args.ftype.word());
    Ok(outcome
        .with("setype", args.setype.clone())
        .with("substitute", args.substitute.clone())
        .with("state", args.state.word()))
}

/// Returns the output of `semanage fcontext -l` for the locally customised rules.
fn list_local_rules(host: &mut Host) -> Result<String, ModuleError> {
    Ok(host
        .query(&Command::new(["semanage", "fcontext", "-l", "-n", "-C"]))?
        .require_success("semanage cannot list the contexts")?
        .stdout_text())
}

/// Builds one `semanage fcontext` command with these arguments, adding `-N` unless `reload` is set.
fn semanage<'w>(args: &Args, arguments: impl IntoIterator<Item = &'w str>) -> Vec<Command> {
    let no_reload_flag = (!args.reload).then_some("-N");
    vec![Command::new(["semanage", "fcontext"].into_iter().chain(no_reload_flag).chain(arguments))]
}

/// Adds, modifies or deletes the file context rule for `target` and `ftype`.
fn converge_context(args: &Args, host: &mut Host) -> Result<(), ModuleError> {
    let before = find_context(&list_local_rules(host)?, &args.target, args.ftype);
    let context_field = |at: usize| {
        before.as_ref().and_then(|context| context.splitn(4, ':').nth(at)).map(str::to_string)
    };
    let user = args.seuser.clone().or(context_field(0)).unwrap_or_else(|| "system_u".into());
    let range = args.selevel.clone().or(context_field(3)).unwrap_or_else(|| "s0".into());
    let wanted = match (&args.setype, args.state) {
        (Some(setype), State::Present) => Value::from(format!("{user}:object_r:{setype}:{range}")),
        _ => Value::Null,
    };
    let observe = |host: &mut Host| {
        Ok(find_context(&list_local_rules(host)?, &args.target, args.ftype)
            .map_or(Value::Null, Value::from))
    };
    let build_commands = |before: &Value| {
        let verb = match (args.state, before) {
            (State::Absent, _) => "-d",
            (_, Value::Null) => "-a",
            _ => "-m",
        };
        let type_args = args.setype.as_deref().filter(|_| args.state == State::Present);
        let type_args =
            type_args.into_iter().flat_map(|setype| ["-t", setype, "-s", &user, "-r", &range]);
        semanage(
            args,
            [verb, "-f", args.ftype.word()]
                .into_iter()
                .chain(type_args)
                .chain([args.target.as_str()]),
        )
    };
    let name = format!("{} ({})", args.target, args.ftype.word());
    host.converge_setting(
        Setting { kind: "SELinux file context", name: &name, field: "context" },
        &wanted,
        observe,
        build_commands,
    )
    .map(drop)
}

/// Adds, modifies or deletes the rule that labels `target` like `substitute`.
fn converge_equivalence(args: &Args, host: &mut Host) -> Result<(), ModuleError> {
    let wanted = args
        .substitute
        .as_ref()
        .filter(|_| args.state == State::Present)
        .map_or(Value::Null, Value::str);
    let observe = |host: &mut Host| {
        Ok(find_equivalent_path(&list_local_rules(host)?, &args.target)
            .map_or(Value::Null, Value::from))
    };
    let build_commands = |before: &Value| match (&wanted, before) {
        (Value::Null, Value::Str(old)) => semanage(args, ["-d", "-e", old, &args.target]),
        (new, Value::Null) => semanage(args, ["-a", "-e", &new.to_string(), &args.target]),
        (new, _) => semanage(args, ["-m", "-e", &new.to_string(), &args.target]),
    };
    let setting = Setting { kind: "SELinux file context", name: &args.target, field: "equal to" };
    host.converge_setting(setting, &wanted, observe, build_commands).map(drop)
}

/// Returns `semanage`'s name for a file type.
fn file_type_name(kind: Kind) -> &'static str {
    match kind {
        Kind::All => "all files",
        Kind::Block => "block device",
        Kind::Character => "character device",
        Kind::Directory => "directory",
        Kind::Regular => "regular file",
        Kind::Link => "symbolic link",
        Kind::Pipe => "named pipe",
        Kind::Socket => "socket",
    }
}

/// Finds the context of `target` and `kind` in semanage's lines
/// `TARGET   KIND   USER:ROLE:TYPE:RANGE`.
fn find_context(text: &str, target: &str, kind: Kind) -> Option<String> {
    text.lines().find_map(|line| {
        let rest = line
            .strip_prefix(target)?
            .strip_prefix(' ')?
            .trim_start()
            .strip_prefix(file_type_name(kind))?;
        Some(rest.trim().to_string()).filter(|context| context.contains(':'))
    })
}

/// Finds the path that `target` is equivalent to in semanage's lines `TARGET = PATH`.
fn find_equivalent_path(text: &str, target: &str) -> Option<String> {
    text.lines().find_map(|line| {
        Some(line.strip_prefix(target)?.trim_start().strip_prefix("= ")?.trim().to_string())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments};
    use serde_json::json;

    const LIST: &str = "/srv/web(/.*)?                                     all files          system_u:object_r:httpd_sys_content_t:s0 \n\
                        /srv/web(/.*)?                                     directory          system_u:object_r:var_t:s0 \n\n\
                        SELinux Local fcontext Equivalence \n\n/srv/home = /home\n";

    #[test]
    fn contexts_of_listed_rules() {
        let of = |target: &str, kind| find_context(LIST, target, kind);
        assert_eq!(
            of("/srv/web(/.*)?", Kind::All).as_deref(),
            Some("system_u:object_r:httpd_sys_content_t:s0")
        );
        assert_eq!(
            of("/srv/web(/.*)?", Kind::Directory).as_deref(),
            Some("system_u:object_r:var_t:s0")
        );
        assert_eq!((of("/srv/web(/.*)?", Kind::Regular), of("/srv/web", Kind::All)), (None, None));
        assert_eq!(
            (
                find_equivalent_path(LIST, "/srv/home").as_deref(),
                find_equivalent_path(LIST, "/srv")
            ),
            (Some("/home"), None)
        );
    }

    /// A fake `semanage` that stores its rules in a file.
    const SEMANAGE: &str = r#"#!/bin/sh
cd "$(dirname "$0")"
case "$2" in
  -l) cat rules ;;
  -a | -m) [ "$4" = d ] && echo "${11}   directory   $8:object_r:$6:${10}" >rules ;;
  -d) : >rules ;;
esac
"#;

    #[test]
    fn rules_for_one_kind_of_files() {
        let mut harness = ModuleHarness::new();
        harness.install_program("semanage", SEMANAGE);
        harness.install_program("selinuxenabled", "#!/bin/sh\nexit 1\n");
        harness.write("rules", "");
        let args = |more: serde_json::Value| {
            merge_arguments(
                json!({"target": "/srv(/.*)?", "setype": "var_t", "ftype": "d", "ignore_selinux_state": true}),
                &more,
            )
        };
        assert_eq!(
            harness.expect_failure(&MODULE, args(json!({"ignore_selinux_state": false}))),
            "SELinux is disabled on this host."
        );
        let mut rule = |more: serde_json::Value| {
            assert_eq!(harness.assert_converges(&MODULE, args(more)).1.len(), 1);
            harness.read("rules").unwrap()
        };
        assert_eq!(rule(json!({})), "/srv(/.*)?   directory   system_u:object_r:var_t:s0\n");
        assert_eq!(
            rule(json!({"seuser": "staff_u", "selevel": "s0:c1"})),
            "/srv(/.*)?   directory   staff_u:object_r:var_t:s0:c1\n"
        );
        assert_eq!(rule(json!({"state": "absent"})), "");
    }
}
