//! Opens and closes ports in a user-managed nftables ruleset.

use super::changes::Edit;
use super::filter_entries::TABLE;
use super::nftables_json::parse_filters;
use super::rules::{Filter, Removal, Ruleset};
use super::{Firewall, OpenPorts, has_program};
use crate::files::{DesiredPath, Entry, encoding};
use crate::{Command, Output};
use protocol::outcome::ModuleError;
use serde_json::Value as Json;
use std::path::Path;

/// The file that keeps ports open across reboots. The main ruleset file includes it.
const PERSISTENT_RULES_FILE: &str = "/etc/nftables.d/engine.nft";
const INCLUDE_LINE: &str = "include \"/etc/nftables.d/engine.nft\"";
const RULESET_FILES: [&str; 2] = ["/etc/nftables.conf", "/etc/sysconfig/nftables.conf"];

/// Runs an nft query, and retries up to four times if it succeeds without output. That can happen
/// on busy hosts, although even an empty ruleset should print something.
fn retry_if_empty(
    mut query: impl FnMut() -> Result<Output, ModuleError>,
) -> Result<Output, ModuleError> {
    let mut output = query()?;
    for _ in 0..4 {
        if !output.success() || !output.stdout.is_empty() {
            break;
        }
        output = query()?;
    }
    Ok(output)
}

impl Firewall<'_> {
    /// Returns the user-managed input chains that drop or reject anything, or none if the host
    /// lacks nftables.
    pub(super) fn running_chains(&mut self) -> Result<Vec<Filter>, ModuleError> {
        if !has_program("nft") {
            return Ok(Vec::new());
        }
        let output = retry_if_empty(|| self.list_rules(&["nft", "-j", "list", "ruleset"]))?;
        if !output.success() {
            return Ok(Vec::new());
        }
        let json: Json = serde_json::from_slice(&output.stdout)
            .map_err(|e| ModuleError::failed(format!("cannot read nft's ruleset: {e}")))?;
        self.without_iptables_chains(parse_filters(&json, None))
    }

    /// Drops the port filter, and the chains that iptables manages. Their names alone do not prove that, because an
    /// administrator may use the same names.
    fn without_iptables_chains(&mut self, chains: Vec<Filter>) -> Result<Vec<Filter>, ModuleError> {
        let mut own = Vec::new();
        for chain in chains.into_iter().filter(|chain| chain.name[1] != TABLE) {
            let program = match chain.name.join(" ").as_str() {
                "ip filter INPUT" => Some("iptables"),
                "ip6 filter INPUT" => Some("ip6tables"),
                _ => None,
            };
            let is_listed = match program.filter(|program| has_program(program)) {
                Some(program) => self
                    .list_rules(&[program, "-w", "-S"])?
                    .stdout_text()
                    .lines()
                    .any(|line| line.starts_with("-A INPUT ") || line == "-P INPUT DROP"),
                None => false,
            };
            if !is_listed {
                own.push(chain);
            }
        }
        Ok(own)
    }

    /// In a plan, reports the rules as unknown if an earlier task rewrites the saved ruleset. Only
    /// nft can interpret that file, and it reads the real one.
    pub(super) fn require_known_ruleset(&mut self) -> Result<(), ModuleError> {
        let Some(file) = ruleset_file().filter(|_| !self.host.is_live()) else { return Ok(()) };
        let Ok(current) = std::fs::read(file) else { return Ok(()) };
        let current = encoding::decode_lossless(&current);
        let planned = self.host.files().read(Path::new(file))?.unwrap_or_default();
        let planned = encoding::decode_lossless(&planned);
        if planned == current || planned == with_include(&current) {
            return Ok(());
        }
        Err(ModuleError::Unknown(format!("the firewall's rules (an earlier task changes {file})")))
    }

    pub(super) fn read_nftables(&mut self) -> Result<Ruleset, ModuleError> {
        let running = self.running_chains()?;
        let saved = match ruleset_file() {
            Some(file) => self.saved_chains(file, &running)?,
            None => Vec::new(),
        };
        Ok(Ruleset { running, saved })
    }

    /// Returns the filtering chains that the host will have after a reboot. nft loads the saved
    /// ruleset into a temporary network namespace, which resolves its includes and variables.
    fn saved_chains(&mut self, file: &str, running: &[Filter]) -> Result<Vec<Filter>, ModuleError> {
        // Like nft, this reads the real file. `read_rules` adds the changes of a plan.
        let own_text = match std::fs::read_to_string(PERSISTENT_RULES_FILE) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
            result => result.map_err(|error| {
                ModuleError::failed(format!("cannot read {PERSISTENT_RULES_FILE}: {error}"))
            })?,
        };
        let own_rules: Vec<(Vec<String>, OpenPorts)> =
            own_text.lines().filter_map(parse_line).collect();
        let own_ports = |chain: &Filter| -> Vec<&OpenPorts> {
            own_rules
                .iter()
                .filter(|(name, _)| *name == chain.name)
                .map(|(_, ports)| ports)
                .collect()
        };
        let script = r#"PATH=$PATH:/usr/sbin:/sbin; nft -f "$0" >&2 && nft -j list ruleset"#;
        let command = Command::new(["unshare", "-n", "sh", "-c", script, file]);
        let output = retry_if_empty(|| self.host.query(&command));
        let Some(json) =
            output.ok().and_then(|output| serde_json::from_slice::<Json>(&output.stdout).ok())
        else {
            if running.is_empty() {
                return Ok(Vec::new());
            }
            self.host.warn(format!(
                "cannot check which ports are open after a reboot: `unshare -n nft -f {file}` fails"
            ));
            // Assume the running chains, with only the rules that are certain to be saved.
            let text = self.read_text(file)?;
            let is_included = with_include(&text) == text;
            let assume = |chain: &Filter| {
                let mut saved = Filter { rules: Vec::new(), ..chain.clone() };
                for ports in own_ports(chain).into_iter().filter(|_| is_included) {
                    saved.add(ports, true);
                }
                saved
            };
            return Ok(running.iter().map(assume).collect());
        };
        let mut chains = self.without_iptables_chains(parse_filters(&json, Some(file)))?;
        // The administrator's files are never edited to close a port.
        for chain in &mut chains {
            let own = own_ports(chain);
            let own_rule = |rule| {
                own.iter().copied().find(|ports| chain.is_removable_for(rule, &ports.traffic()))
            };
            let matches: Vec<Option<&OpenPorts>> = chain.rules.iter().map(own_rule).collect();
            for (rule, ports) in chain.rules.iter_mut().zip(matches) {
                match ports {
                    Some(ports) => {
                        rule.description = format!(
                            "the rule for {ports} that a `firewall` task saved in {PERSISTENT_RULES_FILE}"
                        );
                    }
                    None => rule.removal = Removal::Impossible,
                }
            }
        }
        Ok(chains)
    }

    pub(super) fn change_nftables(
        &mut self,
        before: &Ruleset,
        edits: &[Edit],
    ) -> Result<(), ModuleError> {
        self.save_nftables_rules(&before.saved, edits)?;
        for Edit { ports, running, .. } in edits {
            for chain in &before.running {
                if *running == Some(true) && chain.lacks_rule_for(&ports.traffic()) {
                    let argv = ["nft".to_owned()].into_iter().chain(insert_command(chain, ports));
                    self.run_change(argv, &format!("nft cannot open {ports}"))?;
                } else if *running == Some(false) {
                    for rule in chain.removable_rules(&ports.traffic()) {
                        let Removal::Whole(handle) = &rule.removal else { continue };
                        let handle = handle.iter().map(String::as_str);
                        let argv = ["nft", "delete", "rule"].into_iter().chain(handle);
                        self.run_change(argv, &format!("nft cannot close {ports}"))?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Edits `PERSISTENT_RULES_FILE`, and makes the host's ruleset include it. `chains` are the
    /// saved chains, because a rule for any other chain would fail the ruleset at boot.
    fn save_nftables_rules(
        &mut self,
        chains: &[Filter],
        edits: &[Edit],
    ) -> Result<(), ModuleError> {
        let Some(ruleset) = ruleset_file() else { return Ok(()) };
        let before = self.read_text(PERSISTENT_RULES_FILE)?;
        let mut lines: Vec<String> = before.lines().map(|line| format!("{line}\n")).collect();
        for Edit { ports, saved, .. } in edits {
            let traffic = ports.traffic();
            if *saved == Some(false) {
                lines.retain(|line| {
                    parse_line(line).is_none_or(|(_, own)| own.traffic() != traffic)
                });
            }
            for chain in
                chains.iter().filter(|c| *saved == Some(true) && c.lacks_rule_for(&traffic))
            {
                let line = format!("{}\n", insert_command(chain, ports).join(" "));
                if !lines.contains(&line) {
                    lines.push(line);
                }
            }
        }
        let adds_rules = edits.iter().any(|edit| edit.saved == Some(true));
        if adds_rules {
            let directory = DesiredPath {
                entry: Some(Entry::Directory),
                follow: true,
                ..DesiredPath::default()
            };
            self.host.untracked(|host| {
                host.files().converge(Path::new("/etc/nftables.d"), &directory)
            })?;
        }
        if lines.concat() != before {
            self.write_shared_file(PERSISTENT_RULES_FILE, &lines.concat())?;
        }
        if adds_rules {
            let text = self.read_text(ruleset)?;
            self.write_shared_file(ruleset, &with_include(&text))?;
        }
        Ok(())
    }
}

fn ruleset_file() -> Option<&'static str> {
    RULESET_FILES.into_iter().find(|file| Path::new(file).exists())
}

/// Returns the text of a ruleset file, changed if necessary to include `PERSISTENT_RULES_FILE`.
fn with_include(text: &str) -> String {
    let includes =
        |line: &str| [INCLUDE_LINE, "include \"/etc/nftables.d/*.nft\""].contains(&line.trim());
    if text.lines().any(includes) {
        text.to_owned()
    } else {
        format!("{}\n{INCLUDE_LINE}\n", text.trim_end_matches('\n'))
    }
}

/// Returns the words of the nft command that opens these ports in a chain.
fn insert_command(chain: &Filter, ports: &OpenPorts) -> Vec<String> {
    let words = ["insert", "rule"].map(String::from).into_iter().chain(chain.name.iter().cloned());
    words.chain(ports.nft_condition()).chain(["accept".to_owned()]).collect()
}

/// Parses a line of `PERSISTENT_RULES_FILE` into the name of its chain and its ports.
fn parse_line(line: &str) -> Option<(Vec<String>, OpenPorts)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let ["insert", "rule", family, table, chain, source @ .., protocol, "dport", range, "accept"] =
        words.as_slice()
    else {
        return None;
    };
    let source = match source {
        [] => None,
        [_, "saddr", source] => Some(*source),
        _ => return None,
    };
    let ports = OpenPorts::parse(&format!("{range}/{protocol}"), source).ok()?;
    Some(([*family, *table, *chain].map(String::from).to_vec(), ports))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::firewall::rules::tests::filter;

    #[test]
    fn empty_output_is_not_a_result() {
        let output =
            |code, text: &str| Output { code, stdout: text.into(), stderr: Vec::new(), cut: false };
        let mut answers = vec![output(0, "{}"), output(0, ""), output(0, "")];
        assert_eq!(retry_if_empty(|| Ok(answers.pop().unwrap())).unwrap().stdout_text(), "{}");
        assert_eq!(retry_if_empty(|| Ok(output(1, ""))).unwrap().code, 1);
    }

    #[test]
    fn saved_lines_round_trip() {
        let chain =
            Filter { name: ["inet", "site", "in"].map(String::from).to_vec(), ..filter(&[]) };
        let ports = OpenPorts::parse("80-81", Some("10.1.0.0/16")).unwrap();
        let line = insert_command(&chain, &ports).join(" ");
        assert_eq!(line, "insert rule inet site in ip saddr 10.1.0.0/16 tcp dport 80-81 accept");
        assert_eq!(parse_line(&line), Some((chain.name, ports)));
    }
}
