//! The `seport` module: manages SELinux port types. It is tested against a listing based on the
//! `semanage` manual.

use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum Proto { Tcp = "tcp", Udp = "udp" } }
choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["ports"];
        /// Ports or port ranges, such as `10000-10100`.
        ports: Vec<String>,
        /// Protocol of the ports.
        proto: Proto,
        /// SELinux type, such as `http_port_t`.
        setype: String,
        /// Whether the ports should have the type.
        state: State = State::Present,
        /// Reload the policy after a change.
        reload: bool = true,
        /// Consider only local customisations, not the policy's own definitions.
        local: bool = false,
        /// Manage the ports even if SELinux is disabled.
        ignore_selinux_state: bool = false,
    }
}

module! {
    name: "seport", collection: "community.general", aliases: [], effects: Local,
    foresight: Declares,
    traits: [client_programs = &["semanage"]],
    resources: |task| task.resources(Kind::SelinuxPort, "{proto}/{ports}"),
    doc: "Manages the SELinux types of ports with `semanage`. Ports that the policy defines can \
          be changed but not removed.",
    examples: [
        r#"{"ports": [8888, "10000-10100"], "proto": "tcp", "setype": "http_port_t"}"#,
        r#"{"ports": 8888, "proto": "tcp", "setype": "http_port_t", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if let Some(invalid_port) = args.ports.iter().find(|port| parse_range(port).is_none()) {
        return Err(Failure::new(format!("{invalid_port:?} is not a valid port"))
            .hint("a port is a number from 1 to 65535, a range is `10000-10100`")
            .into());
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
    for port in &args.ports {
        let query_port_type = |host: &mut Host, local: bool| {
            let options = ["-l", "-n"].into_iter().chain(local.then_some("-C"));
            let output =
                host.query(&Command::new(["semanage", "port"].into_iter().chain(options)))?;
            Ok::<_, ModuleError>(find_port_type(
                &output.require_success("semanage cannot list the ports")?.stdout_text(),
                args.proto.word(),
                port,
            ))
        };
        let observe = |host: &mut Host| {
            Ok(query_port_type(host, args.local)?
                .filter(|t| args.state == State::Present || *t == args.setype)
                .into())
        };
        let wanted =
            if args.state == State::Present { Value::str(&args.setype) } else { Value::Null };
        let setting = Setting {
            kind: "SELinux port",
            name: &format!("{}/{port}", args.proto.word()),
            field: "type",
        };
        // A port that the policy defines must be modified rather than added, even with `local`.
        let exists = query_port_type(host, false)?.is_some();
        host.converge_setting(setting, &wanted, observe, |_| {
            vec![semanage_command(args, port, exists)]
        })?;
    }
    let ports: Vec<Value> = args.ports.iter().map(Value::str).collect();
    let outcome = Outcome::new().with("ports", Value::from(ports)).with("proto", args.proto.word());
    Ok(outcome.with("setype", args.setype.as_str()).with("state", args.state.word()))
}

/// Builds the `semanage port` command. `exists` is true if the port already has a type.
fn semanage_command(args: &Args, port: &str, exists: bool) -> Command {
    let action = match args.state {
        State::Absent => "-d",
        State::Present if exists => "-m",
        State::Present => "-a",
    };
    let base_argv = ["semanage", "port", action, "-t", &args.setype, "-p", args.proto.word()];
    Command::new(base_argv.into_iter().chain((!args.reload).then_some("-N")).chain([port]))
}

/// Parses a port or range into its first and last port.
fn parse_range(port: &str) -> Option<(u16, u16)> {
    let number = |text: &str| text.trim().parse().ok().filter(|n| *n > 0);
    let (first, last) = port.split_once('-').unwrap_or((port, port));
    let (first, last) = (number(first)?, number(last)?);
    (first <= last).then_some((first, last))
}

/// Returns the type of exactly this port or range from `semanage port -l`, whose lines look like
/// `http_port_t  tcp  80, 81, 8000-8010`.
fn find_port_type(list: &str, proto: &str, port: &str) -> Option<String> {
    let lists_port = |line: &&str| {
        let mut columns = line.split_whitespace().skip(1);
        columns.next() == Some(proto)
            && columns.any(|word| parse_range(word.trim_end_matches(',')) == parse_range(port))
    };
    list.lines().find(lists_port)?.split_whitespace().next().map(str::to_string)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use protocol::arguments::Arguments;
    use serde_json::json;

    const LIST: &str = "http_cache_port_t              tcp      8080, 8118, 10001-10010\nhttp_cache_port_t              udp      3130\n\
                        http_port_t                    tcp      80, 443\nunreserved_port_t              tcp      61001-65535, 1024-32767\n";

    #[test]
    fn types_of_listed_ports() {
        for (proto, port, found) in [
            ("tcp", "443", Some("http_port_t")),
            ("tcp", "10001-10010", Some("http_cache_port_t")),
            ("tcp", "10001", None),
            ("udp", "3130", Some("http_cache_port_t")),
            ("udp", "443", None),
            ("tcp", "44", None),
        ] {
            assert_eq!(find_port_type(LIST, proto, port).as_deref(), found, "{proto}/{port}");
        }
    }

    #[test]
    fn invalid_ports_are_refused() {
        let mut harness = ModuleHarness::new();
        for wrong in ["http", "0", "70000", "20-10", "10-l"] {
            let message = harness.expect_failure(
                &MODULE,
                json!({"ports": [wrong], "proto": "tcp", "setype": "http_port_t"}),
            );
            assert_eq!(message, format!("{wrong:?} is not a valid port"));
        }
    }

    #[test]
    fn commands_that_set_them() {
        let line = |json: serde_json::Value, exists| {
            semanage_command(
                &Args::parse("seport", Value::from_json(&json).as_map().unwrap()).unwrap(),
                "8888",
                exists,
            )
            .command_line()
        };
        let given = json!({"ports": 8888, "proto": "tcp", "setype": "http_port_t"});
        assert_eq!(line(given.clone(), false), "semanage port -a -t http_port_t -p tcp 8888");
        assert_eq!(line(given, true), "semanage port -m -t http_port_t -p tcp 8888");
        let given = json!({"ports": 8888, "proto": "tcp", "setype": "http_port_t", "state": "absent", "reload": false});
        assert_eq!(line(given, true), "semanage port -d -t http_port_t -p tcp -N 8888");
    }

    /// A fake `semanage` with policy-defined ports and local customisations.
    const SEMANAGE: &str = r#"#!/bin/sh
cd "$(dirname "$0")"
case "$2 $*" in
  "-l port -l -n -C") cat own ;;
  -l*) cat own; echo "http_port_t  tcp  80, 443" ;;
  -[am]*) echo "$4  $6  $7" >own ;;
  -d*) : >own ;;
esac
"#;

    #[test]
    fn policy_ports_count_only_without_local() {
        let mut harness = ModuleHarness::new();
        harness.install_program("semanage", SEMANAGE);
        harness.install_program("selinuxenabled", "#!/bin/sh\nexit 1\n");
        harness.write("own", "");
        let args = |port: &str, local: bool, ignore: bool| json!({"ports": port, "proto": "tcp", "setype": "http_port_t", "local": local, "ignore_selinux_state": ignore});
        assert_eq!(
            harness.expect_failure(&MODULE, args("80", false, false)),
            "SELinux is disabled on this host."
        );
        assert_eq!(harness.assert_converges(&MODULE, args("80", false, true)).1, []);
        assert_eq!(harness.assert_converges(&MODULE, args("80", true, true)).1.len(), 1);
        assert_eq!(harness.read("own").as_deref(), Some("http_port_t  tcp  80\n"));
    }
}
