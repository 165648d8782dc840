//! The `firewalld` module: manages the services, ports and rules of firewalld zones.

use contract::{arguments, module};
use host::firewall::published::PUBLISHED_PORT_HINT;
use host::firewall::zones::INVALID_ZONE;
use host::firewall::{OpenPorts, ZoneConfig, ZoneEdit};
use host::overlay::creators::HostObject;
use host::services::systemd::Scope;
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! { pub enum State { Enabled = "enabled", Disabled = "disabled", Present = "present", Absent = "absent" } }
choices! { pub enum Target { Default = "default", Accept = "ACCEPT", Drop = "DROP", Reject = "%%REJECT%%" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["zone", "service", "interface", "source"];
        /// `enabled` or `disabled` adds the setting to the zone or removes it. `present` and
        /// `absent` apply to zones themselves and their targets.
        state: State,
        /// Zone to configure. Defaults to firewalld's default zone.
        zone: Option<String>,
        /// Name of a firewalld service.
        service: Option<String>,
        /// Port or port range with its protocol, such as `80/tcp` or `161-162/udp`.
        port: Option<String>,
        /// Name of a protocol.
        protocol: Option<String>,
        /// Port to forward, with `port`, `proto`, `toport` and optionally `toaddr`.
        port_forward: Option<Vec<Map>> {
            /// Incoming port or port range.
            port: String,
            /// Protocol to forward.
            proto: String,
            /// Port to forward to.
            toport: String,
            /// Address to forward to. Defaults to this host.
            toaddr: Option<String>,
        },
        /// A firewalld rich rule.
        rich_rule: Option<String>,
        /// Source network to assign to the zone.
        source: Option<String>,
        /// Interface to assign to the zone. It leaves its previous zone.
        interface: Option<String>,
        /// ICMP type to block.
        icmp_block: Option<String>,
        /// Allow only the listed ICMP types instead of blocking them. `false` inverts `state`.
        icmp_block_inversion: Option<bool>,
        /// Enable masquerading. `false` inverts `state`.
        masquerade: Option<bool>,
        /// Enable forwarding within the zone. `false` inverts `state`.
        forward: Option<bool>,
        /// What to do with packets that match none of the zone's rules.
        target: Option<Target>,
        /// Change the permanent configuration instead of the runtime configuration.
        permanent: bool = false,
        /// With `permanent`, also change the runtime configuration.
        immediate: bool = false,
        /// If firewalld is not running, skip the runtime change instead of failing.
        offline: bool = false,
        /// Seconds after which a runtime setting expires.
        timeout: u64 = 0,
    }
}

module! {
    name: "firewalld", collection: "ansible.posix", aliases: [], effects: World,
    foresight: Declares,
    traits: [
        prune_argument = Some(("state", "disabled")),
        removal_argument = Some(("state", "disabled")),
    ],
    resources: |task| {
        let settings = task.parse::<Args>().and_then(|args| requested_settings(&args).ok());
        let is_enabled = task.is("state", &["enabled", "present"]);
        let named = settings.iter().flatten().fold(task.nothing(), |named, setting| {
            let id = ResourceId::new(Kind::Firewalld, setting.resource_name(task.text("zone")));
            named.and(task.computed([id]).removed_if(is_enabled == setting.inverted))
        });
        let zone = task.resources(Kind::FirewalldZone, "{zone}");
        if task.get("target").is_some() {
            named.and(zone.updated())
        } else {
            named.or(zone.only_if(settings.is_some() && task.is("state", &["present", "absent"])))
        }
    },
    doc: "Manages the services, ports, rules, sources and interfaces of firewalld zones, in the \
          runtime configuration, the permanent configuration or both.",
    examples: [
        r#"{"service": "https", "permanent": true, "immediate": true, "state": "enabled"}"#,
        r#"{"port": "8081/tcp", "permanent": true, "state": "disabled"}"#,
        r#"{"rich_rule": "rule service name=\"ftp\" audit limit value=\"1/m\" accept", "zone": "dmz", "permanent": true, "state": "enabled"}"#,
    ],
}

/// The exit codes of a query for "no", and for a service, ICMP type or IP set that is not defined.
const NOT_ENABLED_CODES: [i32; 4] = [1, 101, 107, 135];

/// The exit code of `--get-zone-of-interface` for an interface without a zone.
const NO_ZONE: i32 = 2;
/// Edits the permanent configuration while firewalld is stopped.
const OFFLINE_PROGRAM: &str = "firewall-offline-cmd";

/// One setting of a zone. Its `kind` completes the options `--add-`, `--remove-` and `--query-`.
struct ZoneSetting {
    kind: &'static str,
    value: Option<String>,
    /// True if the meaning of `state` is inverted, so that `enabled` removes the setting.
    inverted: bool,
}

impl ZoneSetting {
    /// Returns the verb that adds the setting. `change` also takes an interface out of its zone.
    fn add_verb(&self) -> &'static str {
        if self.kind == "interface" { "change" } else { "add" }
    }

    /// Returns the setting's name in plans.
    fn resource_name(&self, zone: Option<&str>) -> String {
        let value = self.value.as_ref().map(|value| format!(" {value}")).unwrap_or_default();
        format!("{} {}{value}", zone.unwrap_or("default zone"), self.kind)
    }
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let settings = requested_settings(args)?;
    let running = host.has_program("firewall-cmd")
        && host.query(&Command::new(["firewall-cmd", "--state"]))?.success();
    let wants_runtime = args.immediate || !args.permanent;
    if !running {
        require_offline_use(args, wants_runtime, host)?;
    }
    if settings.is_empty()
        && args.target.is_none()
        && matches!(args.state, State::Enabled | State::Disabled)
    {
        return Ok(Outcome::new().warn("this task has no effect; to create or remove a zone, set `state` to `present` or `absent`"));
    }
    if settings.is_empty() && running && wants_runtime {
        host.warn(
            "a change to a zone or its target takes effect only when firewalld reloads".into(),
        );
    }
    let ports: Vec<OpenPorts> =
        args.port.iter().filter_map(|port| OpenPorts::parse(port, None).ok()).collect();
    let outcome = match host.first_published_port(&ports)? {
        Some(port) => Outcome::new().warn(format!(
            "firewalld does not control {port}: a container publishes it; {PUBLISHED_PORT_HINT}"
        )),
        None => Outcome::new(),
    };
    let program = if running { "firewall-cmd" } else { OFFLINE_PROGRAM };
    let permanent = args.permanent || !running;
    let immediate = running && wants_runtime;
    let scopes = [(permanent, true), (immediate, false)];
    for is_permanent in
        scopes.into_iter().filter(|(wanted, _)| *wanted).map(|(_, is_permanent)| is_permanent)
    {
        let cli = FirewallCli {
            program,
            use_permanent: is_permanent && running,
            zone: args.zone.as_deref(),
        };
        for item in &settings {
            converge_zone_setting(args, &cli, item, host)?;
            for part in parts_to_close(args, &cli, item, host)? {
                converge_zone_setting(args, &cli, &part, host)?;
            }
        }
        if is_permanent {
            converge_zone(args, &cli, &settings, host)?;
        }
    }
    Ok(outcome)
}

/// Checks that the task can run while firewalld is stopped.
fn require_offline_use(
    args: &Args,
    wants_runtime: bool,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if wants_runtime && !host.is_live() {
        // The host may have no systemd.
        let unit = host.units(Scope::System).observe("firewalld.service");
        if unit.is_ok_and(|unit| unit.is_running()) {
            return Err(ModuleError::Unknown("firewalld (an earlier task starts it)".into()));
        }
    }
    if wants_runtime && !args.offline {
        return Err(match host.pending_creator(HostObject::Program("firewall-cmd")) {
            Some(reason) => ModuleError::Unknown(format!("firewalld ({reason})")),
            None => Failure::new("firewalld is not running on this host")
                .hint("start firewalld first, or set `permanent: true` without `immediate`")
                .into(),
        });
    }
    if !host.has_program(OFFLINE_PROGRAM) {
        return Err(host.missing_program_error(OFFLINE_PROGRAM, "install the package `firewalld`"));
    }
    Ok(())
}

/// The firewalld program and the options that all its calls share.
#[derive(Clone, Copy)]
struct FirewallCli<'a> {
    program: &'a str,
    use_permanent: bool,
    zone: Option<&'a str>,
}

impl FirewallCli<'_> {
    /// Builds the firewalld command with these arguments, adding `--permanent` and `--zone` as
    /// needed.
    fn command(&self, arguments: &[String]) -> Command {
        let permanent_flag = self.use_permanent.then(|| "--permanent".to_string());
        let zone = self.zone.map(|z| format!("--zone={z}"));
        let argv = std::iter::once(self.program.to_string())
            .chain(permanent_flag)
            .chain(zone)
            .chain(arguments.iter().cloned());
        Command::new(argv)
    }

    /// Builds the command that applies `verb`, such as `add`, to a setting.
    fn setting_command(&self, verb: &str, setting: &ZoneSetting) -> Command {
        // The offline program's `--remove-service` is a legacy option that takes no zone.
        let is_legacy =
            (self.program, verb, setting.kind) == (OFFLINE_PROGRAM, "remove", "service");
        let suffix = if is_legacy { "-from-zone" } else { "" };
        let value = setting.value.as_ref().map(|value| format!("={value}")).unwrap_or_default();
        self.command(&[format!("--{verb}-{}{suffix}{value}", setting.kind)])
    }

    /// Returns the commands with which an undo queries, adds and removes a setting.
    fn undo_commands(&self, setting: &ZoneSetting) -> [Command; 3] {
        ["query", setting.add_verb(), "remove"].map(|verb| self.setting_command(verb, setting))
    }

    /// Returns the configuration that the commands act on.
    fn config(&self) -> ZoneConfig<'_> {
        let is_permanent = self.use_permanent || self.program == OFFLINE_PROGRAM;
        ZoneConfig { program: self.program, zone: self.zone, is_permanent }
    }

    /// Returns the name of that configuration: `permanent` or `runtime`.
    fn config_name(&self) -> &'static str {
        if self.config().is_permanent { "permanent" } else { "runtime" }
    }
}

/// Adds the setting to the zone or removes it, according to `state`, unless a query shows that
/// nothing needs to change.
fn converge_zone_setting(
    args: &Args,
    cli: &FirewallCli<'_>,
    zone_setting: &ZoneSetting,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let present_value = Value::str("enabled");
    let should_enable =
        matches!(args.state, State::Enabled | State::Present) != zone_setting.inverted;
    let wanted = if should_enable { present_value.clone() } else { Value::Null };
    let name = zone_setting.resource_name(cli.zone);
    let setting = Setting { kind: "firewalld", name: &name, field: cli.config_name() };
    let query_command = cli.setting_command("query", zone_setting);
    let (kind, value) = (zone_setting.kind, zone_setting.value.clone().unwrap_or_default());
    let query = |host: &mut Host| -> Result<Value, ModuleError> {
        let mut output = host.query(&query_command)?;
        if let Some(zone) =
            cli.zone.filter(|_| output.code == INVALID_ZONE && cli.program == "firewall-cmd")
        {
            host.activate_zone(zone)?;
            output = host.query(&query_command)?;
        }
        // An earlier task of the plan may create the zone.
        if host.is_live() || output.code != INVALID_ZONE {
            output = host.require_answer_or_none(
                output,
                &format!("cannot query firewalld for {name}"),
                |output| NOT_ENABLED_CODES.contains(&output.code),
            )?;
        }
        let mut is_enabled = output.success();
        if host.firewall().is_zone_edited(cli.config(), kind)? {
            let present = match kind {
                "port" => list_ports(cli, host)?,
                _ => is_enabled.then(|| value.clone()).into_iter().collect(),
            };
            is_enabled =
                host.firewall().has_simulated_setting(cli.config(), kind, &value, present)?;
        }
        Ok(if is_enabled { present_value.clone() } else { Value::Null })
    };
    if let Some(interface) = args.interface.as_deref().filter(|_| should_enable)
        && host.read_simulated_setting(setting, query)? == Value::Null
        && let Some(zone) = zone_of_interface(cli, interface, host)?
    {
        // The command below moves the interface in one step, so this only records that it leaves.
        let name = zone_setting.resource_name(Some(&zone));
        let commands = FirewallCli { zone: Some(&zone), ..*cli }.undo_commands(zone_setting);
        host.before_flag_change(Setting { name: &name, ..setting }, true, commands);
        host.record_batch(
            (setting.kind, setting.field),
            &[(name, present_value.clone(), Value::Null)],
        );
    }
    let observe = |host: &mut Host| {
        let current = query(host)?;
        if current != wanted {
            host.before_flag_change(setting, !should_enable, cli.undo_commands(zone_setting));
        }
        Ok(current)
    };
    let verb = if should_enable { zone_setting.add_verb() } else { "remove" };
    let mut command = cli.setting_command(verb, zone_setting);
    // firewall-cmd rejects a timeout for anything else.
    let can_expire = verb == "add"
        && cli.config_name() == "runtime"
        && !matches!(zone_setting.kind, "source" | "icmp-block-inversion");
    if can_expire && args.timeout > 0 {
        command.argv.push(format!("--timeout={}", args.timeout));
    }
    if host.converge_simulated_setting(setting, &wanted, observe, |_| vec![command])?.differed {
        let edit = ZoneEdit::Set { kind: kind.into(), value, is_enabled: should_enable };
        host.firewall().simulate_zone(cli.config(), edit)?;
    }
    Ok(())
}

/// Returns the open parts of a port range that the task closes. firewalld reports a range as not
/// enabled unless all its ports are open.
fn parts_to_close(
    args: &Args,
    cli: &FirewallCli<'_>,
    setting: &ZoneSetting,
    host: &mut Host,
) -> Result<Vec<ZoneSetting>, ModuleError> {
    let range = setting.value.as_deref().and_then(|value| OpenPorts::parse(value, None).ok());
    let closes_ports = setting.kind == "port" && args.state == State::Disabled;
    let Some(range) = range.filter(|range| closes_ports && range.first < range.last) else {
        return Ok(Vec::new());
    };
    let present = list_ports(cli, host)?;
    let open = host.firewall().simulated_settings(cli.config(), "port", present)?;
    let parts = overlaps(&range, &open.join(" ")).into_iter();
    Ok(parts.map(|part| ZoneSetting { kind: "port", value: Some(part), inverted: false }).collect())
}

/// Returns the ports and port ranges that are open in the zone now.
fn list_ports(cli: &FirewallCli<'_>, host: &mut Host) -> Result<Vec<String>, ModuleError> {
    let output = host.query(&cli.command(&["--list-ports".to_owned()]))?;
    // An earlier task of the plan may create the zone.
    let output =
        host.require_answer_or_none(output, "cannot list firewalld's ports", |output| {
            output.code == INVALID_ZONE
        })?;
    Ok(output.stdout_text().split_whitespace().map(str::to_owned).collect())
}

/// Returns the ports of `listing` that are in `range`, unless they make up the whole range.
fn overlaps(range: &OpenPorts, listing: &str) -> Vec<String> {
    let open = listing.split_whitespace().filter_map(|ports| OpenPorts::parse(ports, None).ok());
    open.filter(|open| open.protocol == range.protocol)
        .map(|open| (open.first.max(range.first), open.last.min(range.last)))
        .filter(|&(first, last)| first <= last && (first, last) != (range.first, range.last))
        .map(|(first, last)| {
            let end = if first == last { String::new() } else { format!("-{last}") };
            format!("{first}{end}/{}", range.protocol)
        })
        .collect()
}

/// Returns the zone that an interface is in, or would be in after the earlier tasks of a plan.
fn zone_of_interface(
    cli: &FirewallCli<'_>,
    interface: &str,
    host: &mut Host,
) -> Result<Option<String>, ModuleError> {
    let option = format!("--get-zone-of-interface={interface}");
    let output = host.query(&FirewallCli { zone: None, ..*cli }.command(&[option]))?;
    let context = format!("cannot query firewalld for the zone of {interface}");
    let output = host.require_answer_or_none(output, &context, |output| output.code == NO_ZONE)?;
    let present = output.success().then(|| output.stdout_text().trim().to_owned());
    host.firewall().simulated_zone_of_interface(cli.config().is_permanent, interface, present)
}

/// Sets the zone's `target` or, if the task names neither a target nor a setting, creates or
/// deletes the zone.
fn converge_zone(
    args: &Args,
    cli: &FirewallCli<'_>,
    settings: &[ZoneSetting],
    host: &mut Host,
) -> Result<(), ModuleError> {
    let Some(zone) = cli
        .zone
        .filter(|_| args.target.is_some() || matches!(args.state, State::Present | State::Absent))
    else {
        return Ok(());
    };
    let global_cli = FirewallCli { zone: None, ..*cli };
    if settings.is_empty() && args.target.is_none() {
        let present_value = Value::str("present");
        let wanted = if args.state == State::Present { present_value.clone() } else { Value::Null };
        let list = global_cli.command(&["--get-zones".into()]);
        let observe = |host: &mut Host| {
            let output = host.query(&list)?;
            let output =
                host.require_answer(output, "cannot list firewalld's zones")?.stdout_text();
            Ok(if output.split_whitespace().any(|z| z == zone) {
                present_value.clone()
            } else {
                Value::Null
            })
        };
        let verb = if args.state == State::Present { "new" } else { "delete" };
        let build_commands =
            |_: &Value| vec![global_cli.command(&[format!("--{verb}-zone={zone}")])];
        let setting = Setting { kind: "firewalld zone", name: zone, field: "state" };
        let converged = host.converge_setting(setting, &wanted, observe, build_commands)?;
        if converged.differed && args.state != State::Present {
            host.firewall().simulate_zone(cli.config(), ZoneEdit::Delete)?;
            let target = Value::str(Target::Default.word());
            host.set_planned_state(setting.kind, &format!("{zone} target"), target);
        }
    }
    if let Some(target) = args.target {
        let wanted = Value::str(if matches!(args.state, State::Present | State::Enabled) {
            target.word()
        } else {
            "default"
        });
        let query_command = cli.command(&["--get-target".into()]);
        let observe = |host: &mut Host| {
            let output = host.query(&query_command)?;
            if output.code == INVALID_ZONE {
                let planned = host.planned_state("firewalld zone", &format!("{zone} state"));
                if planned.is_some_and(|state| state != Value::Null) {
                    return Ok(Value::str(Target::Default.word()));
                }
            }
            let context = format!("cannot read the target of the zone {zone}");
            Ok(Value::str(match host.require_answer(output, &context)?.stdout_text().trim() {
                "REJECT" => Target::Reject.word(),
                target => target,
            }))
        };
        let build_commands = |_: &Value| vec![cli.command(&[format!("--set-target={wanted}")])];
        host.converge_setting(
            Setting { kind: "firewalld zone", name: zone, field: "target" },
            &wanted,
            observe,
            build_commands,
        )?;
    }
    Ok(())
}

/// Returns the zone setting that the task names (service, port, rich rule …), one at most. Fails on
/// invalid combinations of options.
fn requested_settings(args: &Args) -> Result<Vec<ZoneSetting>, ModuleError> {
    let mut settings = Vec::new();
    for (kind, value) in [
        ("service", &args.service),
        ("port", &args.port),
        ("protocol", &args.protocol),
        ("rich-rule", &args.rich_rule),
        ("source", &args.source),
        ("interface", &args.interface),
        ("icmp-block", &args.icmp_block),
    ] {
        settings.extend(value.iter().map(|v| ZoneSetting {
            kind,
            value: Some(v.clone()),
            inverted: false,
        }));
    }
    for (kind, enabled) in [
        ("masquerade", args.masquerade),
        ("icmp-block-inversion", args.icmp_block_inversion),
        ("forward", args.forward),
    ] {
        settings.extend(enabled.map(|on| ZoneSetting { kind, value: None, inverted: !on }));
    }
    for forward in args.port_forward.iter().flatten() {
        let get_field =
            |key: &str| forward.get(key).map(Value::to_string).filter(|v| !v.is_empty());
        let (Some(port), Some(proto), Some(toport)) =
            (get_field("port"), get_field("proto"), get_field("toport"))
        else {
            return Err(ModuleError::failed("port_forward needs `port`, `proto` and `toport`"));
        };
        let toaddr_suffix = get_field("toaddr").map(|a| format!(":toaddr={a}")).unwrap_or_default();
        settings.push(ZoneSetting {
            kind: "forward-port",
            value: Some(format!("port={port}:proto={proto}:toport={toport}{toaddr_suffix}")),
            inverted: false,
        });
    }
    if settings.len() > 1 {
        return Err(Failure::new("can only operate on port, service, rich_rule, masquerade, icmp_block, icmp_block_inversion, interface, source or forward at once").into());
    }
    if let Some(port) = args.port.as_ref().filter(|p| !p.contains('/')) {
        return Err(Failure::new("improper port format (missing protocol?)")
            .hint(format!("write `{port}/tcp`"))
            .into());
    }
    if settings.is_empty() && args.zone.is_none() {
        return Err(ModuleError::failed(
            "`firewalld` needs `zone` or a setting such as `service` or `port`",
        ));
    }
    if matches!(args.state, State::Present | State::Absent) && !settings.is_empty() {
        return Err(ModuleError::failed(
            "absent and present state can only be used in zone level operations",
        ));
    }
    let changes_zone =
        args.target.is_some() || matches!(args.state, State::Present | State::Absent);
    if changes_zone && !args.permanent && !args.offline {
        return Err(Failure::new(
            "zones and their targets can only be changed in firewalld's permanent configuration",
        )
        .hint("set `permanent: true`")
        .into());
    }
    if args.target.is_some() && args.zone.is_none() {
        return Err(ModuleError::failed("`target` needs `zone`"));
    }
    Ok(settings)
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use protocol::arguments::Arguments;
    use serde_json::json;

    fn args(json: serde_json::Value) -> Args {
        Args::parse("firewalld", Value::from_json(&json).as_map().unwrap()).unwrap()
    }

    #[test]
    fn the_open_parts_of_a_range_are_found() {
        let range = OpenPorts::parse("100-200/tcp", None).unwrap();
        let listing = "22/tcp 90-110/tcp 150/tcp 160/udp 200-300/tcp\n";
        assert_eq!(overlaps(&range, listing), ["100-110/tcp", "150/tcp", "200/tcp"]);
        assert_eq!(overlaps(&range, "1-999/tcp"), [""; 0]);
    }

    #[test]
    fn item_syntax() {
        for (given, expected) in [
            (json!({"service": "https", "state": "enabled"}), "service https"),
            (json!({"masquerade": true, "state": "enabled"}), "masquerade "),
            (
                json!({"port_forward": [{"port": 443, "proto": "tcp", "toport": 8443}], "state": "enabled"}),
                "forward-port port=443:proto=tcp:toport=8443",
            ),
        ] {
            let found = requested_settings(&args(given)).unwrap();
            assert_eq!(
                format!("{} {}", found[0].kind, found[0].value.clone().unwrap_or_default()),
                expected
            );
        }
        let words = FirewallCli { program: "firewall-cmd", use_permanent: true, zone: Some("dmz") };
        assert_eq!(
            words.command(&["--query-port=1/tcp".into()]).command_line(),
            "firewall-cmd --permanent --zone=dmz --query-port=1/tcp"
        );
    }

    #[test]
    fn refuses_as_documented() {
        for (given, message) in [
            (json!({"port": "80", "state": "enabled"}), "improper port format (missing protocol?)"),
            (
                json!({"port": "80/tcp", "state": "present"}),
                "absent and present state can only be used in zone level operations",
            ),
        ] {
            let Err(ModuleError::Failed(failure)) = requested_settings(&args(given)) else {
                panic!("accepted")
            };
            assert_eq!(failure.message, message);
        }
        assert!(
            requested_settings(&args(
                json!({"zone": "x", "target": "DROP", "state": "enabled", "permanent": true})
            ))
            .is_ok()
        );
    }

    /// A fake firewalld CLI. Files record whether firewalld is running and whether a port is open.
    const FIREWALL: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$*" in
  --state) [ -e "$here/runs" ] ;;
  *--query-*) [ -e "$here/open" ] ;;
  *) case "$*" in *--remove-*) rm "$here/open" ;; *) touch "$here/open" ;; esac; echo "$(basename "$0") $*" >>"$here/said" ;;
esac
"#;

    #[test]
    fn ports_are_opened_temporarily_or_offline() {
        let mut harness = ModuleHarness::new();
        harness.install_program("firewall-cmd", FIREWALL);
        harness.install_program("firewall-offline-cmd", FIREWALL);
        harness.write("runs", "");
        harness.apply(&MODULE, json!({"port": "80/tcp", "state": "enabled", "timeout": 60}));
        for file in ["runs", "open"] {
            std::fs::remove_file(harness.path(file)).unwrap();
        }
        let mut args =
            json!({"port": "80/tcp", "state": "enabled", "permanent": true, "immediate": true});
        assert_eq!(
            harness.expect_failure(&MODULE, args.clone()),
            "firewalld is not running on this host"
        );
        args["offline"] = json!(true);
        harness.apply(&MODULE, args);
        harness.apply(
            &MODULE,
            json!({"masquerade": false, "state": "enabled", "permanent": true, "offline": true}),
        );
        let expected = "firewall-cmd --add-port=80/tcp --timeout=60\nfirewall-offline-cmd --add-port=80/tcp\nfirewall-offline-cmd --remove-masquerade\n";
        assert_eq!(harness.read("said").as_deref(), Some(expected));
    }

    /// A fake `firewall-cmd` that has the zone `office` only after a reload, and a runtime-only
    /// open port before it.
    const RELOADS: &str = r#"#!/bin/sh
here=$(dirname "$0")
echo "$*" >>"$here/said"
case "$*" in
  "--permanent --get-zones") echo "public office" ;;
  "--permanent --list-all-zones") printf 'public\n  ports: \n' ;;
  --list-all-zones) printf 'public\n  ports: 1/tcp\n' ;;
  --reload) touch "$here/loaded" ;;
  --zone=office*) [ -e "$here/loaded" ] || exit 112; case "$*" in *--add-*) touch "$here/http" ;; *) [ -e "$here/http" ] ;; esac ;;
  --zone=nowhere*) exit 112 ;;
esac
"#;

    #[test]
    fn zones_are_activated() {
        let mut harness = ModuleHarness::new();
        harness.install_program("firewall-cmd", RELOADS);
        harness.apply(&MODULE, json!({"zone": "office", "service": "http", "state": "enabled"}));
        let call_log = harness.read("said").unwrap();
        let again = call_log.lines().skip_while(|line| *line != "--reload").nth(1);
        assert_eq!(again, Some("--zone=public --add-port=1/tcp"), "{call_log}");
        let nowhere = json!({"zone": "nowhere", "service": "http", "state": "enabled"});
        assert_eq!(harness.expect_failure(&MODULE, nowhere), "firewalld has no zone `nowhere`");
    }
}
