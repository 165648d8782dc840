//! The `iptables` module: manages iptables rules, policies and chains.

use contract::{arguments, module};
use host::firewall::{IptablesEdit, IptablesTable, RulePresence};
use host::system::settings::Setting;
use host::{Command, Host, Output};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Family { V4 = "ipv4", V6 = "ipv6", Both = "both" } }
choices! { pub enum RulePosition { Append = "append", Insert = "insert" } }
choices! { pub enum Policy { Accept = "ACCEPT", Drop = "DROP", Queue = "QUEUE", Return = "RETURN" } }
choices! { pub enum Table { Filter = "filter", Nat = "nat", Mangle = "mangle", Raw = "raw", Security = "security" } }
choices! { pub enum Syn { Ignore = "ignore", Match = "match", Negate = "negate" } }

arguments! {
    pub struct Args {
        @no_leading_dash ["chain", "rule_num", "jump"];
        /// Table to operate on.
        table: Table = Table::Filter,
        /// Chain to operate on.
        chain: Option<String>,
        /// Whether the rule should exist.
        state: State = State::Present,
        /// Whether a new rule is appended to the chain or inserted.
        action: RulePosition = RulePosition::Append,
        /// Position of an inserted rule, starting at 1.
        rule_num: Option<String>,
        /// IP version that the rule applies to.
        ip_version: Family = Family::V4,
        /// Default policy of the chain, for packets that match no rule.
        policy: Option<Policy>,
        /// Delete every rule in the chain, or in the table if `chain` is omitted. This is
        /// dangerous: it can expose the host or lock you out.
        flush: bool = false,
        /// Create the chain if it is missing. With `state: absent` and no rule, delete the chain.
        chain_management: bool = false,
        /// Protocol to match.
        protocol: Option<String>,
        /// Source address or network to match.
        source: Option<String>,
        /// Destination address or network to match.
        destination: Option<String>,
        /// TCP flags to match: `flags` lists those to examine, and `flags_set` those that must be
        /// set.
        tcp_flags: Option<Map> {
            /// Flags to examine. `ALL` and `NONE` are also accepted.
            flags: Option<Vec<String>>,
            /// Flags that must be set. The other examined flags must be clear.
            flags_set: Option<Vec<String>>,
        },
        /// Match extensions to load.
        r#match as "match": Option<Vec<String>>,
        /// Target of the rule, such as `ACCEPT` or `DROP`.
        jump: Option<String>,
        /// Chain in which processing continues.
        goto: Option<String>,
        /// Address to send copies of packets to, with `jump: TEE`.
        gateway: Option<String>,
        /// Prefix for log messages, with `jump: LOG`.
        log_prefix: Option<String>,
        /// Level of log messages, with `jump: LOG`.
        log_level: Option<String>,
        /// Incoming interface to match.
        in_interface: Option<String>,
        /// Outgoing interface to match.
        out_interface: Option<String>,
        /// Match only the second and later fragments of a packet.
        fragment: Option<String>,
        /// Initial values of the packet and byte counters.
        set_counters: Option<String>,
        /// Source port or port range to match.
        source_port: Option<String>,
        /// Destination port or port range to match.
        destination_port: Option<String>,
        /// List of destination ports or port ranges to match.
        destination_ports: Option<Vec<String>>,
        /// Port or port range to translate to.
        to_ports: Option<String>,
        /// Destination address to translate to, with `jump: DNAT`.
        to_destination: Option<String>,
        /// Source address to translate to, with `jump: SNAT`.
        to_source: Option<String>,
        /// Whether to match packets that have only the SYN flag set.
        syn: Syn = Syn::Ignore,
        /// DSCP value to set.
        set_dscp_mark: Option<String>,
        /// DSCP class to set.
        set_dscp_mark_class: Option<String>,
        /// Comment for the rule.
        comment: Option<String>,
        /// Connection states to match.
        ctstate: Option<Vec<String>>,
        /// Range of source addresses to match.
        src_range: Option<String>,
        /// Range of destination addresses to match.
        dst_range: Option<String>,
        /// Name of the ipset to match.
        match_set: Option<String>,
        /// Packet fields to compare with the ipset. Defaults to `src`.
        match_set_flags: Option<String>,
        /// Maximum average rate of matches.
        limit: Option<String>,
        /// Maximum initial burst of matches.
        limit_burst: Option<String>,
        /// Match packets sent by this user.
        uid_owner: Option<String>,
        /// Match packets sent by this group.
        gid_owner: Option<String>,
        /// Error to respond with when rejecting a packet.
        reject_with: Option<String>,
        /// ICMP type to match.
        icmp_type: Option<String>,
        /// Seconds to wait for the xtables lock.
        wait: Option<String>,
        /// Ignored. The module never resolves names when listing rules.
        numeric: bool = false => NoEffect,
    }
}

module! {
    name: "iptables", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Declares,
    traits: [
        prune_argument = Some(("state", "absent")),
        removal_argument = Some(("state", "absent")),
    ],
    resources: |task| {
        let Some(args) = task.parse::<Args>() else { return task.nothing() };
        let rule = rule_arguments(&args);
        let is_setting = args.flush || args.policy.is_some();
        let is_chain = is_setting || rule.is_empty() && args.chain_management;
        let named = task.computed(programs(args.ip_version).iter().map(|program| {
            let chain = chain_name(&args, program, args.chain.as_deref().unwrap_or_default());
            if is_chain {
                ResourceId::new(Kind::IptablesChain, chain.trim())
            } else {
                ResourceId::new(Kind::IptablesRule, format!("{chain} {}", rule.join(" ")))
            }
        }));
        if is_setting { named.updated() } else { named }
    },
    doc: "Manages iptables rules, policies and chains in the running kernel. Changes do not \
          survive a reboot unless you save them separately.",
    examples: [
        r#"{"chain": "INPUT", "protocol": "tcp", "destination_port": "8080", "jump": "ACCEPT"}"#,
        r#"{"chain": "INPUT", "policy": "DROP"}"#,
    ],
}

/// Returns the programs that manage the rules of an IP version.
fn programs(family: Family) -> &'static [&'static str] {
    match family {
        Family::V4 => &["iptables"],
        Family::V6 => &["ip6tables"],
        Family::Both => &["iptables", "ip6tables"],
    }
}

/// Returns a chain's name in plans.
fn chain_name(args: &Args, program: &str, chain: &str) -> String {
    format!("{program} -t {} {chain}", args.table.word())
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    validate_args(args)?;
    let rule = rule_arguments(args);
    for program in programs(args.ip_version) {
        if !host.has_program(program) {
            return Err(host.missing_program_error(program, "install the package `iptables`"));
        }
        match (&args.chain, args.flush, args.policy) {
            (_, true, _) => flush(args, program, host)?,
            (Some(chain), _, Some(policy)) => set_policy(args, program, chain, policy, host)?,
            (Some(chain), _, None) if rule.is_empty() && args.chain_management => {
                converge_chain(args, program, chain, host)?
            }
            (Some(chain), _, None) => {
                if args.chain_management && args.state == State::Present {
                    converge_chain(args, program, chain, host)?;
                }
                converge_rule(args, program, chain, &rule, host)?;
            }
            (None, _, _) => {}
        }
    }
    let outcome = Outcome::new()
        .with("ip_version", args.ip_version.word())
        .with("table", args.table.word())
        .with("chain", args.chain.clone())
        .with("flush", args.flush)
        .with("rule", rule.join(" "))
        .with("state", args.state.word())
        .with("chain_management", args.chain_management);
    Ok(outcome)
}

/// Rejects missing, incomplete or conflicting options.
fn validate_args(args: &Args) -> Result<(), ModuleError> {
    if args.chain.is_none() && !args.flush {
        return Err(ModuleError::failed("Either chain or flush parameter must be specified."));
    }
    if args.flush && args.policy.is_some() {
        return Err(ModuleError::failed("parameters are mutually exclusive: flush|policy"));
    }
    let jumps_to_log = args.jump.as_deref().is_some_and(|j| j.eq_ignore_ascii_case("LOG"));
    if (args.log_prefix.is_some() || args.log_level.is_some())
        && args.jump.is_some()
        && !jumps_to_log
    {
        return Err(ModuleError::failed(
            "Logging options can only be used with the LOG jump target.",
        ));
    }
    if let Some(flags) = args.tcp_flags.as_ref().filter(|flags| !flags.is_empty()) {
        // Without both, the rule would match every TCP packet.
        if tcp_flag_list(flags, "flags").is_empty() || !flags.contains_key("flags_set") {
            let failure = Failure::new(
                "`tcp_flags` needs `flags` (the flags to examine) and `flags_set` (those that must be set)",
            );
            return Err(failure.hint("use `NONE` if no flag should be set").into());
        }
    }
    let has_ports = args.destination_ports.as_ref().is_some_and(|p| !p.is_empty());
    let protocol_has_ports =
        matches!(args.protocol.as_deref(), Some("tcp" | "udp" | "udplite" | "dccp" | "sctp"));
    if has_ports && !protocol_has_ports {
        return Err(ModuleError::failed(
            "destination_ports requires protocol to be one of: tcp, udp, udplite, dccp, sctp",
        ));
    }
    Ok(())
}

/// Builds an iptables command for the task's table: `operation`, such as `-A INPUT`, followed by
/// `rule`.
fn iptables_command(args: &Args, program: &str, operation: &[&str], rule: &[String]) -> Command {
    let mut argv = vec![program.to_string(), "-t".into(), args.table.word().into()];
    argv.extend(args.wait.iter().flat_map(|w| ["-w".to_string(), w.clone()]));
    argv.extend(operation.iter().map(|w| w.to_string()));
    argv.extend(rule.iter().cloned());
    Command::new(argv)
}

fn table<'a>(args: &Args, program: &'a str) -> IptablesTable<'a> {
    IptablesTable { program, name: args.table.word() }
}

/// Appends or inserts the rule unless `iptables -C` finds it; for `state: absent`, deletes every
/// copy of it.
fn converge_rule(
    args: &Args,
    program: &str,
    chain: &str,
    rule: &[String],
    host: &mut Host,
) -> Result<(), ModuleError> {
    let present_value = Value::str("present");
    let wanted = if args.state == State::Present { present_value.clone() } else { Value::Null };
    let name = format!("{} {}", chain_name(args, program, chain), rule.join(" "));
    let query_command = iptables_command(args, program, &["-C", chain], rule);
    let observe = |host: &mut Host| {
        let output = query_rules(host, &query_command)?;
        if is_invalid_rule(&output) {
            return output
                .require_success(&format!("cannot set the state of the rule {name}: `iptables`"))
                .map(|_| Value::Null);
        }
        let table = table(args, program);
        let presence = host.firewall().find_iptables_rule(table, chain, rule, output.success())?;
        check_empty_options(args, chain, rule, matches!(presence, RulePresence::Absent), host)?;
        Ok(match presence {
            RulePresence::Present => present_value.clone(),
            RulePresence::Absent => Value::Null,
            // An apply may skip a planned change, but cannot make one that the plan lacks.
            RulePresence::ProbablyAbsent if args.state == State::Present => Value::Null,
            RulePresence::ProbablyAbsent | RulePresence::Unknown => {
                Value::unknown(format!("the rules of the chain {chain}"))
            }
        })
    };
    let build_commands = |_: &Value| {
        if args.state == State::Absent {
            // The rule may exist several times, and each call deletes one copy.
            let delete = iptables_command(args, program, &["-D", chain], rule);
            let repeat_until_failure =
                ["sh", "-c", "\"$@\" || exit; while \"$@\" 2>/dev/null; do :; done", "sh"]
                    .map(str::to_owned);
            return vec![Command::new(repeat_until_failure.into_iter().chain(delete.argv))];
        }
        let operation: Vec<&str> = match args.action {
            RulePosition::Append => vec!["-A", chain],
            RulePosition::Insert => {
                std::iter::once("-I").chain([chain]).chain(args.rule_num.as_deref()).collect()
            }
        };
        vec![iptables_command(args, program, &operation, rule)]
    };
    let setting = Setting { kind: "rule", name: &name, field: "state" };
    if !host.converge_simulated_setting(setting, &wanted, observe, build_commands)?.differed {
        return Ok(());
    }
    let (chain, rule) = (chain.to_owned(), rule.to_vec());
    let edit = match (args.state, args.action) {
        (State::Absent, _) => IptablesEdit::Delete { chain, rule },
        (State::Present, RulePosition::Append) => IptablesEdit::Add { chain, rule, position: None },
        (State::Present, RulePosition::Insert) => {
            let position = args.rule_num.as_deref().map_or(Some(1), |number| number.parse().ok());
            IptablesEdit::Add { chain, rule, position }
        }
    };
    host.firewall().simulate_iptables(table(args, program), edit)
}

/// Looks up a rule or chain. Fails if iptables cannot read the rules.
fn query_rules(host: &mut Host, command: &Command) -> Result<Output, ModuleError> {
    let output = host.query_cached(command)?;
    host.require_answer_or_none(output, "iptables cannot read the rules", is_not_found)
}

/// Returns true if a rule (exit code 1), its target (2) or its table (3) does not exist. Legacy
/// iptables also uses these codes for missing privileges.
fn is_not_found(output: &Output) -> bool {
    (1..=3).contains(&output.code) && !output.stderr_text().contains("Permission denied")
}

/// Returns true if iptables rejected the rule as invalid (exit code 2), rather than because of a
/// missing chain, set, kernel module or permission, which an earlier task may still provide.
fn is_invalid_rule(output: &Output) -> bool {
    let lookup_errors = ["exist", "load", "No chain", "ermission", "root", "initialize"];
    output.code == 2
        && !lookup_errors.iter().any(|fragment| output.stderr_text().contains(fragment))
}

/// Returns true for an option that selects packets by more than their protocol.
fn is_match_option(word: &str) -> bool {
    word.starts_with('-')
        && !matches!(word, "-p" | "-j" | "-g" | "-m" | "--comment" | "--reject-with" | "-c")
}

/// Refuses a `policy` or a `flush` that comes with the options of a rule, because it would apply to
/// the whole chain instead. `is_new` is false if there is nothing to change.
fn check_no_rule(args: &Args, is_new: bool, host: &mut Host) -> Result<(), ModuleError> {
    let rule = rule_arguments(args);
    let has_protocol = args.protocol.as_deref().is_some_and(|protocol| protocol != "all");
    if !has_protocol && !rule.iter().any(|word| is_match_option(word)) {
        return Ok(());
    }
    let (name, hint) = if args.flush {
        ("flush", "to delete one rule, use `state: absent` instead of `flush`")
    } else {
        (
            "policy",
            "to add a rule, use `jump` instead of `policy`; set the policy in a task of its own",
        )
    };
    let problem =
        format!("`{name}` applies to the whole chain, and ignores the rule `{}`", rule.join(" "));
    host.refuse_new_fault(is_new, problem, hint)
}

/// Reports a rule that matches every packet because an option is empty. Roles pass empty lists for
/// unused options, so only a new rule (`is_new`) that would open every port is refused.
fn check_empty_options(
    args: &Args,
    chain: &str,
    rule: &[String],
    is_new: bool,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let Some(name) = empty_match_options(args, rule).first().copied() else { return Ok(()) };
    let opens_all_ports = name == "destination_ports"
        && args.jump.as_deref() == Some("ACCEPT")
        && matches!(args.protocol.as_deref(), Some("tcp" | "udp"));
    let problem = format!(
        "`{name}` of `iptables` is empty: the rule of {chain} matches every packet{}",
        protocol_suffix(args)
    );
    let hint = "skip the task if the list is empty; to open every port, omit the argument";
    host.refuse_new_fault(is_new && opens_all_ports, problem, hint)
}

/// Returns the match options that the task sets to an empty value, if nothing else narrows the
/// rule, so that it matches every packet.
fn empty_match_options(args: &Args, rule: &[String]) -> Vec<&'static str> {
    if args.state == State::Absent || rule.iter().any(|word| is_match_option(word)) {
        return Vec::new();
    }
    let is_empty = |list: &Option<Vec<String>>| list.as_ref().is_some_and(Vec::is_empty);
    let options = [
        ("destination_ports", is_empty(&args.destination_ports)),
        ("ctstate", is_empty(&args.ctstate)),
        ("match", is_empty(&args.r#match)),
        ("tcp_flags", args.tcp_flags.as_ref().is_some_and(Map::is_empty)),
    ];
    options.into_iter().filter(|(_, empty)| *empty).map(|(name, _)| name).collect()
}

/// Returns ` of PROTOCOL` for a warning's text, or nothing if the task names no protocol.
fn protocol_suffix(args: &Args) -> String {
    args.protocol.as_ref().map(|protocol| format!(" of {protocol}")).unwrap_or_default()
}

/// Creates or deletes the chain itself, according to `state`.
fn converge_chain(
    args: &Args,
    program: &str,
    chain: &str,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let present_value = Value::str("present");
    let wanted = if args.state == State::Present { present_value.clone() } else { Value::Null };
    let name = chain_name(args, program, chain);
    let query_command = iptables_command(args, program, &["-S", chain], &[]);
    let observe = |host: &mut Host| {
        let is_on_host = query_rules(host, &query_command)?.success();
        let simulated = host.firewall().simulated_table(table(args, program))?;
        let exists = simulated.map_or(is_on_host, |table| table.has_chain(chain));
        Ok(if exists { present_value.clone() } else { Value::Null })
    };
    let build_commands = |_: &Value| {
        vec![iptables_command(
            args,
            program,
            &[if args.state == State::Present { "-N" } else { "-X" }, chain],
            &[],
        )]
    };
    let setting = Setting { kind: "chain", name: &name, field: "state" };
    let converged = host.converge_simulated_setting(setting, &wanted, observe, build_commands)?;
    let chain = chain.to_owned();
    let edit = match args.state {
        _ if !converged.differed => return Ok(()),
        State::Present => IptablesEdit::CreateChain { chain },
        State::Absent => IptablesEdit::DeleteChain { chain },
    };
    host.firewall().simulate_iptables(table(args, program), edit)
}

fn set_policy(
    args: &Args,
    program: &str,
    chain: &str,
    policy: Policy,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let name = chain_name(args, program, chain);
    let query_command = iptables_command(args, program, &["-S", chain], &[]);
    let observe = |host: &mut Host| {
        let output =
            host.query(&query_command)?.require_success("cannot read the policy")?.stdout_text();
        let current = match host.firewall().simulated_table(table(args, program))? {
            Some(table) => table.policy(chain).map(Value::str),
            None => output.lines().find_map(|l| {
                l.strip_prefix(&format!("-P {chain} ")).map(|p| Value::str(p.trim()))
            }),
        };
        check_no_rule(args, current != Some(Value::str(policy.word())), host)?;
        Ok(current.unwrap_or(Value::Null))
    };
    let build_commands =
        |_: &Value| vec![iptables_command(args, program, &["-P", chain, policy.word()], &[])];
    let setting = Setting { kind: "chain", name: &name, field: "policy" };
    let wanted = Value::str(policy.word());
    if !host.converge_simulated_setting(setting, &wanted, observe, build_commands)?.differed {
        return Ok(());
    }
    let edit = IptablesEdit::SetPolicy { chain: chain.to_owned(), policy: policy.word().into() };
    host.firewall().simulate_iptables(table(args, program), edit)
}

/// Deletes all rules in the task's chain, or in the whole table if it names no chain.
fn flush(args: &Args, program: &str, host: &mut Host) -> Result<(), ModuleError> {
    let chain_args: Vec<&str> = args.chain.as_deref().into_iter().collect();
    let name = chain_name(args, program, &chain_args.join(""));
    let query_command =
        iptables_command(args, program, &[&["-S"], chain_args.as_slice()].concat(), &[]);
    let observe = |host: &mut Host| {
        let mut output = host.query(&query_command)?;
        // In a plan, an earlier task may still create the chain.
        if host.is_live() {
            output = output.require_success("cannot list the rules to flush")?;
        } else {
            output = host.require_answer_or_none(
                output,
                "cannot list the rules to flush",
                is_not_found,
            )?;
        }
        let rules = match host.firewall().simulated_table(table(args, program))? {
            Some(table) => table.listed_rules(args.chain.as_deref()),
            None => Some(
                output
                    .stdout_text()
                    .lines()
                    .filter(|l| l.starts_with("-A"))
                    .map(str::to_string)
                    .collect(),
            ),
        };
        check_no_rule(args, rules.as_ref().is_some_and(|rules| !rules.is_empty()), host)?;
        Ok(rules.map_or_else(|| Value::unknown("the rules that earlier tasks leave"), Value::from))
    };
    let build_commands = |_: &Value| {
        vec![iptables_command(args, program, &[&["-F"], chain_args.as_slice()].concat(), &[])]
    };
    let no_rules = Value::from(Vec::<String>::new());
    let setting = Setting { kind: "chain", name: name.trim(), field: "rules" };
    if !host.converge_simulated_setting(setting, &no_rules, observe, build_commands)?.differed {
        return Ok(());
    }
    let edit = IptablesEdit::Flush { chain: args.chain.clone() };
    host.firewall().simulate_iptables(table(args, program), edit)
}

/// Returns the list `name` of the `tcp_flags` argument as strings; empty if it is missing.
fn tcp_flag_list(flags: &Map, name: &str) -> Vec<String> {
    flags
        .get(name)
        .and_then(Value::as_list)
        .unwrap_or_default()
        .iter()
        .map(ToString::to_string)
        .collect()
}

/// Returns the rule's command-line arguments, in the order in which iptables lists them.
fn rule_arguments(args: &Args) -> Vec<String> {
    let mut rule = Rule::default();
    rule.push_option("-p", args.protocol.as_ref());
    rule.push_option("-s", args.source.as_ref());
    rule.push_option("-d", args.destination.as_ref());
    for name in args.r#match.iter().flatten() {
        rule.load_extension(name);
    }
    if let Some(flags) = args.tcp_flags.as_ref().filter(|flags| !flags.is_empty()) {
        let [mask, set] = ["flags", "flags_set"].map(|name| tcp_flag_list(flags, name).join(","));
        rule.argv.extend([
            "--tcp-flags".into(),
            mask,
            if set.is_empty() { "NONE".into() } else { set },
        ]);
    }
    if args.jump.is_none() && args.reject_with.is_some() {
        rule.push_option("-j", Some(&"REJECT".to_string()));
    }
    if args.jump.is_none() && (args.log_prefix.is_some() || args.log_level.is_some()) {
        rule.push_option("-j", Some(&"LOG".to_string()));
    }
    rule.push_option("-j", args.jump.as_ref());
    rule.push_option(
        "--gateway",
        args.gateway
            .as_ref()
            .filter(|_| args.jump.as_deref().is_some_and(|j| j.eq_ignore_ascii_case("TEE"))),
    );
    rule.push_option("--log-prefix", args.log_prefix.as_ref());
    rule.push_option("--log-level", args.log_level.as_ref());
    rule.push_option("--to-destination", args.to_destination.as_ref());
    rule.push_list("--dports", "multiport", args.destination_ports.as_ref());
    rule.push_option("--to-source", args.to_source.as_ref());
    rule.push_option("-g", args.goto.as_ref());
    rule.push_negatable("-i", args.in_interface.as_ref());
    rule.push_negatable("-o", args.out_interface.as_ref());
    rule.push_option("-f", args.fragment.as_ref());
    rule.push_option("-c", args.set_counters.as_ref());
    rule.push_negatable("--source-port", args.source_port.as_ref());
    rule.push_negatable("--destination-port", args.destination_port.as_ref());
    rule.push_option("--to-ports", args.to_ports.as_ref());
    rule.push_option("--set-dscp", args.set_dscp_mark.as_ref());
    rule.push_option("--set-dscp-class", args.set_dscp_mark_class.as_ref());
    match args.syn {
        Syn::Ignore => {}
        Syn::Match => rule.argv.push("--syn".into()),
        Syn::Negate => rule.argv.extend(["!".into(), "--syn".into()]),
    }
    rule.push_list("--ctstate", "conntrack", args.ctstate.as_ref());
    rule.push_ip_range("--src-range", args.src_range.as_ref());
    rule.push_ip_range("--dst-range", args.dst_range.as_ref());
    if let Some(set) = &args.match_set {
        rule.load_extension("set");
        rule.argv.extend([
            "--match-set".into(),
            set.clone(),
            args.match_set_flags.clone().unwrap_or_else(|| "src".into()),
        ]);
    }
    if args.limit.is_some() || args.limit_burst.is_some() {
        rule.load_extension("limit");
    }
    rule.push_option("--limit", args.limit.as_ref());
    rule.push_option("--limit-burst", args.limit_burst.as_ref());
    if args.uid_owner.is_some() || args.gid_owner.is_some() {
        rule.load_extension("owner");
    }
    rule.push_negatable("--uid-owner", args.uid_owner.as_ref());
    rule.push_negatable("--gid-owner", args.gid_owner.as_ref());
    rule.push_option("--reject-with", args.reject_with.as_ref());
    let is_ipv6 = args.ip_version == Family::V6;
    rule.push_option(
        if is_ipv6 { "--icmpv6-type" } else { "--icmp-type" },
        args.icmp_type.as_ref(),
    );
    if let Some(comment) = &args.comment {
        rule.load_extension("comment");
        rule.push_option("--comment", Some(comment));
    }
    rule.argv
}

/// A rule under construction.
#[derive(Default)]
struct Rule {
    argv: Vec<String>,
}

impl Rule {
    /// Appends `flag value` if there is a value. For a short flag, a leading `!` in the value
    /// negates it.
    fn push_option(&mut self, flag: &str, value: Option<&String>) {
        if let Some(value) = value {
            match value.strip_prefix('!') {
                Some(rest) if flag.len() == 2 => {
                    self.argv.extend(["!".into(), flag.into(), rest.trim().to_string()])
                }
                _ => self.argv.extend([flag.to_string(), value.clone()]),
            }
        }
    }
    /// Appends `flag value` if there is a value, as `! flag value` if the value begins with `!`.
    fn push_negatable(&mut self, flag: &str, value: Option<&String>) {
        match value.and_then(|v| v.strip_prefix('!')) {
            Some(rest) => self.argv.extend(["!".into(), flag.into(), rest.trim().to_string()]),
            None => self.push_option(flag, value),
        }
    }
    /// Appends `-m name` unless the rule already loads that match extension.
    fn load_extension(&mut self, name: &str) {
        let is_loaded = self.argv.windows(2).any(|w| w[0] == "-m" && w[1] == name);
        if !is_loaded {
            self.argv.extend(["-m".to_string(), name.to_string()]);
        }
    }
    /// Appends the match extension `name` and `flag` with the comma-joined values, if there are
    /// any. Uses `--state` instead of conntrack if the rule has `-m state`.
    fn push_list(&mut self, flag: &str, name: &str, values: Option<&Vec<String>>) {
        if let Some(values) = values.filter(|v| !v.is_empty()) {
            // The older `state` extension is equivalent to `conntrack`.
            if !(name == "conntrack"
                && self.argv.windows(2).any(|w| w[0] == "-m" && w[1] == "state"))
            {
                self.load_extension(name);
                self.argv.extend([flag.to_string(), values.join(",")]);
            } else {
                self.argv.extend(["--state".to_string(), values.join(",")]);
            }
        }
    }
    /// Appends `-m iprange` and `flag value` if there is a value.
    fn push_ip_range(&mut self, flag: &str, value: Option<&String>) {
        if value.is_some() {
            self.load_extension("iprange");
            self.push_option(flag, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn rule_descriptions() {
        for (given, expected) in [
            (
                json!({"chain": "INPUT", "protocol": "tcp", "destination_port": 80, "jump": "ACCEPT"}),
                "-p tcp -j ACCEPT --destination-port 80",
            ),
            (json!({"chain": "INPUT", "source": "8.8.8.8", "jump": "DROP"}), "-s 8.8.8.8 -j DROP"),
            (
                json!({"chain": "INPUT", "ctstate": "ESTABLISHED,RELATED", "jump": "ACCEPT"}),
                "-j ACCEPT -m conntrack --ctstate ESTABLISHED,RELATED",
            ),
            (
                json!({"chain": "INPUT", "protocol": "tcp", "destination_ports": ["80", "443", "8081:8083"], "jump": "ACCEPT", "comment": "web"}),
                "-p tcp -j ACCEPT -m multiport --dports 80,443,8081:8083 -m comment --comment web",
            ),
            (
                json!({"chain": "OUTPUT", "in_interface": "!lo", "uid_owner": "!root", "syn": "negate"}),
                "! -i lo ! --syn -m owner ! --uid-owner root",
            ),
            (
                json!({"chain": "INPUT", "reject_with": "tcp-reset", "protocol": "tcp"}),
                "-p tcp -j REJECT --reject-with tcp-reset",
            ),
            (json!({"chain": "INPUT", "source": "!10.0.0.0/8"}), "! -s 10.0.0.0/8"),
            (
                json!({"chain": "INPUT", "protocol": "tcp", "tcp_flags": {"flags": "ALL", "flags_set": ["ACK", "RST"]}, "jump": "DROP"}),
                "-p tcp --tcp-flags ALL ACK,RST -j DROP",
            ),
            (
                json!({"chain": "INPUT", "tcp_flags": {"flags": "SYN,ACK", "flags_set": []}}),
                "--tcp-flags SYN,ACK NONE",
            ),
            (json!({"chain": "INPUT", "tcp_flags": {}, "jump": "DROP"}), "-j DROP"),
        ] {
            let args = Args::parse("iptables", Value::from_json(&given).as_map().unwrap()).unwrap();
            assert_eq!(rule_arguments(&args).join(" "), expected, "{given}");
        }
    }

    #[test]
    fn detects_rules_that_match_every_packet() {
        for (given, expected) in [
            (
                json!({"chain": "INPUT", "protocol": "tcp", "destination_ports": [], "jump": "ACCEPT"}),
                "destination_ports",
            ),
            (json!({"chain": "INPUT", "ctstate": [], "jump": "DROP", "comment": "x"}), "ctstate"),
            (
                json!({"chain": "INPUT", "protocol": "tcp", "tcp_flags": {}, "jump": "DROP"}),
                "tcp_flags",
            ),
            (json!({"chain": "INPUT", "ctstate": [], "source": "192.0.2.1", "jump": "DROP"}), ""),
            (json!({"chain": "INPUT", "ctstate": [], "jump": "DROP", "state": "absent"}), ""),
            (json!({"chain": "INPUT", "jump": "DROP"}), ""),
        ] {
            let args = Args::parse("iptables", Value::from_json(&given).as_map().unwrap()).unwrap();
            assert_eq!(
                empty_match_options(&args, &rule_arguments(&args)).join(" "),
                expected,
                "{given}"
            );
        }
    }

    #[test]
    fn unparsable_rule_fails_immediately() {
        for (words, is) in [
            ("iptables v1.8.9 (nf_tables): host/network `' not found", true),
            ("iptables v1.8.9 (nf_tables): invalid port/service `x' specified", true),
            ("iptables v1.8.9 (nf_tables): Set shop doesn't exist.", false),
            (
                "iptables v1.8.9 (nf_tables): Couldn't load match `nosuch':No such file or directory",
                false,
            ),
            ("iptables v1.8.7 (nf_tables): Chain 'SHOP' does not exist", false),
        ] {
            assert_eq!(
                is_invalid_rule(&Output { code: 2, stderr: words.into(), ..Output::default() }),
                is,
                "{words}"
            );
        }
        assert!(!is_invalid_rule(&Output {
            code: 1,
            stderr: "iptables: Bad rule (does a matching rule exist in that chain?).".into(),
            ..Output::default()
        }));
    }

    #[test]
    fn refuses_invalid_rules() {
        let mut harness = contract::test_support::ModuleHarness::new();
        assert_eq!(
            harness.expect_failure(&MODULE, json!({"jump": "DROP"})),
            "Either chain or flush parameter must be specified."
        );
        for flags in [
            json!({"flags": "ALL"}),
            json!({"flags_set": "SYN"}),
            json!({"flags": [], "flags_set": "SYN"}),
        ] {
            let message = harness.expect_failure(
                &MODULE,
                json!({"chain": "INPUT", "tcp_flags": flags, "jump": "DROP"}),
            );
            assert!(message.starts_with("`tcp_flags` needs `flags`"), "{message}");
        }
    }

    #[test]
    fn flush_fails_if_the_rules_cannot_be_listed() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness
            .install_program("bin/iptables", "#!/bin/sh\necho 'Permission denied' >&2\nexit 4\n");
        let message = harness.expect_failure(&MODULE, json!({"chain": "SHOP", "flush": true}));
        assert!(message.contains("cannot list the rules to flush"), "{message}");
    }
}
