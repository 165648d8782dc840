//! Simulates ufw, whose whole configuration is in files. A plan writes them to the overlay as ufw
//! would, and runs ufw's dry run on a copy of them.

use super::iptables::{IptablesEdit, IptablesTable};
use crate::files::{FileKind, encoding};
use crate::firewall::{Firewall, none_if_unknown};
use crate::overlay::{Node, NodeKind};
use crate::state_files::private_directory::PrivateDirectory;
use crate::{Command, Output};
use protocol::kind::Kind;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

const DIRECTORY: &str = "/etc/ufw";
const DEFAULTS_FILE: &str = "/etc/default/ufw";
const SETTINGS_FILE: &str = "/etc/ufw/ufw.conf";
const PROFILES_DIRECTORY: &str = "/etc/ufw/applications.d";
/// The rules that `ufw` commands add, for IPv4 and IPv6.
const USER_FILES: [&str; 2] = ["/etc/ufw/user.rules", "/etc/ufw/user6.rules"];
const BEFORE_FILES: [&str; 2] = ["/etc/ufw/before.rules", "/etc/ufw/before6.rules"];
const AFTER_FILES: [&str; 2] = ["/etc/ufw/after.rules", "/etc/ufw/after6.rules"];
/// The rule files that a reset installs.
const ORIGINALS_DIRECTORY: &str = "/usr/share/ufw/iptables";
/// The overlay's key for whether ufw is running.
const STATE_KEY: &str = "ufw state";
const PROGRAMS: [&str; 2] = ["iptables", "ip6tables"];

/// A `ufw` command that changes the firewall.
#[derive(Debug, Clone, Copy)]
pub enum UfwEdit<'a> {
    /// Adds, replaces or deletes a rule. These are the arguments of `ufw`.
    Rule(&'a [String]),
    /// Sets a default policy.
    Default {
        /// The setting in `/etc/default/ufw`, such as `DEFAULT_INPUT_POLICY`.
        key: &'a str,
        /// `ACCEPT`, `DROP` or `REJECT`.
        target: &'a str,
    },
    /// Sets the logging level.
    Logging(&'a str),
    /// Enables or disables the firewall.
    Enable(bool),
    /// Restarts the firewall if it is enabled.
    Reload,
    /// Disables the firewall, and restores the original rule files.
    Reset,
}

impl Firewall<'_> {
    /// Runs `ufw --dry-run` on ufw's files, as this plan's earlier tasks leave them.
    ///
    /// # Errors
    /// ufw cannot be started, or the plan cannot know the files.
    pub fn ufw_dry_run(&mut self, arguments: &[String]) -> Result<Output, ModuleError> {
        let is_ufw_file = |path: &Path| path.starts_with(DIRECTORY) || path == DEFAULTS_FILE;
        let is_edited = !self.host.is_live() && self.host.overlay.changed_paths().any(is_ufw_file);
        let copy = if is_edited { Some(self.copy_ufw_files()?) } else { None };
        let mut argv = vec!["ufw".to_owned(), "--dry-run".to_owned()];
        argv.extend(copy.iter().map(|copy| format!("--datadir={}", copy.path().display())));
        argv.extend(arguments.iter().cloned());
        let environment = vec![("LC_ALL".into(), "C".into())];
        self.host.query(&Command { environment, ..Command::new(argv) })
    }

    /// Returns true if a `ufw delete` command with these arguments would remove a rule.
    ///
    /// # Errors
    /// See [`Firewall::ufw_dry_run`].
    pub fn ufw_would_delete(&mut self, arguments: &[String]) -> Result<bool, ModuleError> {
        let count = |text: &str| text.matches("\n### tuple ### ").count();
        for (file, after) in printed_files(&self.ufw_dry_run(arguments)?.stdout_text()) {
            if count(after) < count(&self.read_text(file)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Simulates a `ufw` command for the plan's later tasks. Does nothing in an apply.
    ///
    /// # Errors
    /// One of ufw's files cannot be read.
    pub fn simulate_ufw(&mut self, edit: UfwEdit<'_>) -> Result<(), ModuleError> {
        if self.host.is_live() {
            return Ok(());
        }
        // ufw's files do not show its state if it is not installed yet.
        let planned = self.host.planned_state(Kind::Ufw.name(), STATE_KEY);
        let was_enabled = self.ufw_enabled()? || planned == Some(Value::str("enabled"));
        match edit {
            UfwEdit::Rule(arguments) => self.simulate_ufw_rule(arguments)?,
            UfwEdit::Default { key, target } => {
                self.set_ufw_option(DEFAULTS_FILE, key, &format!("\"{target}\""))?;
                let (old, new) = if target == "ACCEPT" {
                    ("UFW BLOCK", "UFW ALLOW")
                } else {
                    ("UFW ALLOW", "UFW BLOCK")
                };
                for file in AFTER_FILES {
                    self.edit_ufw_file(file, |text| text.replace(old, new))?;
                }
            }
            UfwEdit::Logging(level) => self.set_ufw_option(SETTINGS_FILE, "LOGLEVEL", level)?,
            UfwEdit::Enable(is_on) => {
                self.set_ufw_option(SETTINGS_FILE, "ENABLED", if is_on { "yes" } else { "no" })?;
                return self.simulate_ufw_restart(is_on);
            }
            UfwEdit::Reload => {}
            UfwEdit::Reset => self.restore_original_ufw_files()?,
        }
        if !was_enabled {
            return Ok(());
        }
        match edit {
            UfwEdit::Reset => {
                self.host.set_planned_state(Kind::Ufw.name(), STATE_KEY, Value::str("disabled"));
                self.simulate_ufw(UfwEdit::Enable(false))
            }
            UfwEdit::Default { .. } | UfwEdit::Reload => self.simulate_ufw_restart(true),
            _ => PROGRAMS.into_iter().try_for_each(|program| {
                let table = IptablesTable { program, name: "filter" };
                self.simulate_iptables(table, IptablesEdit::UfwUpdate)
            }),
        }
    }

    /// Returns true if the plan cannot know which rules ufw will have.
    pub(in crate::firewall) fn are_ufw_rules_unknown(&self) -> bool {
        USER_FILES.into_iter().any(|file| self.is_content_unknown(file))
    }

    fn is_content_unknown(&self, file: &str) -> bool {
        !self.host.is_live() && self.host.overlay.unknown_content.contains_key(Path::new(file))
    }

    fn simulate_ufw_rule(&mut self, arguments: &[String]) -> Result<(), ModuleError> {
        let output = match self.ufw_dry_run(arguments) {
            Ok(output) if output.success() && !self.read_text(USER_FILES[0])?.is_empty() => output,
            // ufw or the rule's profile is not installed yet, or ufw keeps its rules elsewhere.
            Ok(_) | Err(ModuleError::Unknown(_)) => {
                USER_FILES.into_iter().for_each(|file| self.mark_ufw_file_unknown(file));
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        for (file, text) in printed_files(&output.stdout_text()) {
            self.write_ufw_file(file, text)?;
        }
        Ok(())
    }

    fn restore_original_ufw_files(&mut self) -> Result<(), ModuleError> {
        for file in [USER_FILES, BEFORE_FILES, AFTER_FILES].into_iter().flatten() {
            match self.known_text(&file.replace(DIRECTORY, ORIGINALS_DIRECTORY))? {
                Some(original) => self.write_ufw_file(file, &original)?,
                None => self.mark_ufw_file_unknown(file),
            }
        }
        Ok(())
    }

    /// Simulates what ufw does to iptables when it stops and, with `starts`, starts again.
    fn simulate_ufw_restart(&mut self, starts: bool) -> Result<(), ModuleError> {
        let defaults = self.read_text(DEFAULTS_FILE)?.replace(['"', '\''], "").to_uppercase();
        let is_set = |setting: &str| defaults.lines().any(|line| line.trim() == setting);
        let flushes = is_set("MANAGE_BUILTINS=YES");
        for program in PROGRAMS {
            let blocks_all = starts && program == "ip6tables" && !is_set("IPV6=YES");
            let mut edits = Vec::new();
            edits.extend((flushes || blocks_all).then_some(("filter", IptablesEdit::Clear)));
            for chain in ["INPUT", "FORWARD", "OUTPUT"] {
                let accepts = !starts || is_set(&format!("DEFAULT_{chain}_POLICY=ACCEPT"));
                let policy = if accepts && !blocks_all { "ACCEPT" } else { "DROP" }.to_owned();
                edits.push(("filter", IptablesEdit::SetPolicy { chain: chain.into(), policy }));
            }
            let flush =
                |table, chain: &str| (table, IptablesEdit::Flush { chain: Some(chain.into()) });
            if flushes {
                let chains = ["PREROUTING", "OUTPUT", "POSTROUTING", "INPUT", "FORWARD"];
                edits.extend(chains.map(|chain| flush("mangle", chain)));
                let nat_chains = chains[..3].iter().filter(|_| program == "iptables");
                edits.extend(nat_chains.map(|chain| flush("nat", chain)));
            }
            // `before.rules` may add rules to any table.
            edits.extend(["filter", "nat", "mangle", "raw"].map(|t| (t, IptablesEdit::UfwRestart)));
            for (name, edit) in edits {
                self.simulate_iptables(IptablesTable { program, name }, edit)?;
            }
        }
        Ok(())
    }

    fn set_ufw_option(&mut self, file: &str, key: &str, value: &str) -> Result<(), ModuleError> {
        self.edit_ufw_file(file, |text| with_option(text, key, value))
    }

    /// Edits a file in the overlay. A file that is unknown, or not installed yet, stays so.
    fn edit_ufw_file(
        &mut self,
        file: &str,
        edit: impl FnOnce(&str) -> String,
    ) -> Result<(), ModuleError> {
        let Some(before) = self.known_text(file)? else { return Ok(()) };
        let after = edit(&before);
        if after == before { Ok(()) } else { self.write_ufw_file(file, &after) }
    }

    /// Replaces a file's content in the overlay. The plan shows ufw's change instead of the file's.
    fn write_ufw_file(&mut self, file: &str, text: &str) -> Result<(), ModuleError> {
        let stat = match self.host.files().stat_followed(Path::new(file)) {
            Ok(Some(stat)) => stat,
            Ok(None) | Err(ModuleError::Unknown(_)) => {
                self.mark_ufw_file_unknown(file);
                return Ok(());
            }
            Err(error) => return Err(error),
        };
        let node = Node {
            kind: NodeKind::File(encoding::to_raw_bytes(text).into()),
            mode: stat.mode,
            uid: stat.uid,
            gid: stat.gid,
            times: (stat.times.0, stat.times.1),
            flags: None,
            assumed: None,
        };
        let resolved = self.host.files().resolve_symlinks(Path::new(file))?;
        self.host.overlay().insert(resolved, node);
        Ok(())
    }

    fn mark_ufw_file_unknown(&mut self, file: &str) {
        tracing::debug!(file, "cannot simulate ufw's change to a file");
        self.host.mark_content_unknown(Some(file), "an earlier change to ufw");
    }

    /// Returns a file's text, or `None` if it is missing or unknown.
    fn known_text(&mut self, file: &str) -> Result<Option<String>, ModuleError> {
        if self.is_content_unknown(file) {
            return Ok(None);
        }
        let content = self.host.files().read_if_exists(Path::new(file));
        Ok(content.or_else(none_if_unknown)?.map(|b| encoding::decode_lossless(&b)))
    }

    /// Copies the planned files to a temporary directory, for ufw's option `--datadir`.
    fn copy_ufw_files(&mut self) -> Result<PrivateDirectory, ModuleError> {
        let copy = PrivateDirectory::new()?;
        let in_copy = |path: &str| copy.path().join(path.trim_start_matches('/'));
        let failure = |error| ModuleError::failed(format!("cannot copy ufw's files: {error}"));
        for directory in ["/etc/default", PROFILES_DIRECTORY] {
            std::fs::create_dir_all(in_copy(directory)).map_err(failure)?;
        }
        // ufw requires these files, but a dry run does not read them.
        for file in [BEFORE_FILES, AFTER_FILES].into_iter().flatten() {
            std::fs::write(in_copy(file), "").map_err(failure)?;
        }
        let mut files =
            [DEFAULTS_FILE, SETTINGS_FILE, USER_FILES[0], USER_FILES[1]].map(String::from).to_vec();
        for name in self.host.files().list(Path::new(PROFILES_DIRECTORY))?.unwrap_or_default() {
            let profile = format!("{PROFILES_DIRECTORY}/{name}");
            let stat = self.host.files().stat_followed(Path::new(&profile))?;
            files.extend(stat.filter(|stat| stat.kind == FileKind::File).map(|_| profile));
        }
        for file in files {
            let unknown = || ModuleError::Unknown(format!("ufw's rules ({file} is not known)"));
            let text = self.known_text(&file)?.ok_or_else(unknown)?;
            std::fs::write(in_copy(&file), encoding::to_raw_bytes(&text)).map_err(failure)?;
        }
        Ok(copy)
    }
}

/// Returns the rule files that a dry run prints, each with its last version.
fn printed_files(output: &str) -> Vec<(&'static str, &str)> {
    const END: &str = "\nCOMMIT\n";
    let mut texts = [None, None];
    for (start, _) in output.match_indices("*filter\n") {
        let Some(length) = output[start..].find(END) else { continue };
        let text = &output[start..start + length + END.len()];
        texts[usize::from(text.contains(":ufw6-user-input "))] = Some(text);
    }
    USER_FILES.into_iter().zip(texts).filter_map(|(file, text)| Some((file, text?))).collect()
}

/// Returns the text of a settings file in which every line for `key` has this value.
fn with_option(text: &str, key: &str, value: &str) -> String {
    let (prefix, new_line) = (format!("{key}="), format!("{key}={value}\n"));
    let lines = text.split_inclusive('\n');
    if !lines.clone().any(|line| line.starts_with(&prefix)) {
        return format!("{text}{new_line}");
    }
    lines.map(|line| if line.starts_with(&prefix) { &new_line } else { line }).collect()
}
