//! Parses capabilities in the syntax of cap_from_text(3), so that all spellings compare equal.

use std::collections::{BTreeMap, BTreeSet};

pub(super) const OPERATORS: [char; 3] = ['=', '+', '-'];

/// The capabilities, in the order of their numbers.
const NAMES: &str = "chown dac_override dac_read_search fowner fsetid kill setgid setuid setpcap \
    linux_immutable net_bind_service net_broadcast net_admin net_raw ipc_lock ipc_owner sys_module \
    sys_rawio sys_chroot sys_ptrace sys_pacct sys_admin sys_boot sys_nice sys_resource sys_time \
    sys_tty_config mknod lease audit_write audit_control setfcap mac_override mac_admin syslog \
    wake_alarm block_suspend audit_read perfmon bpf checkpoint_restore";

/// Flags by capability.
#[derive(Default)]
pub(super) struct Capabilities(BTreeMap<String, BTreeSet<char>>);

/// Returns the capabilities that the clauses of `text` name.
pub(super) fn names_in(text: &str) -> BTreeSet<String> {
    let known = || NAMES.split(' ').map(|name| format!("cap_{name}"));
    let mut names = BTreeSet::new();
    for list in text.split_whitespace().filter_map(|clause| clause.split(OPERATORS).next()) {
        for name in list.split(',') {
            if list.is_empty() || name == "all" {
                names.extend(known());
            } else {
                let numbered = name.parse().ok().and_then(|number| known().nth(number));
                names.insert(numbered.unwrap_or_else(|| name.to_owned()));
            }
        }
    }
    names
}

impl Capabilities {
    pub(super) fn parse(text: &str) -> Result<Capabilities, String> {
        let mut all = BTreeMap::<String, BTreeSet<char>>::new();
        for clause in text.split_whitespace() {
            let actions = clause.find(OPERATORS).map_or("", |start| &clause[start..]);
            for name in names_in(clause) {
                // `setcap` would take a nameless entry for all capabilities.
                if name.is_empty() {
                    return Err(format!("a capability's name is missing in `{clause}`"));
                }
                let (flags, mut adds) = (all.entry(name).or_default(), true);
                for action in actions.chars() {
                    match action {
                        '=' => (*flags, adds) = (BTreeSet::new(), true),
                        '+' | '-' => adds = action == '+',
                        'e' | 'i' | 'p' if adds => _ = flags.insert(action),
                        'e' | 'i' | 'p' => _ = flags.remove(&action),
                        _ => return Err(format!("the flags in `{clause}` must be e, i or p")),
                    }
                }
            }
        }
        // A file cannot store the effective flag alone.
        all.retain(|_, flags| flags.iter().any(|flag| *flag != 'e'));
        Ok(Capabilities(all))
    }

    /// Replaces the capabilities `names` with `new`.
    pub(super) fn replace(mut self, names: &BTreeSet<String>, new: Capabilities) -> Capabilities {
        self.0.retain(|name, _| !names.contains(name));
        self.0.extend(new.0);
        self
    }

    /// Returns the flags that `names` share, or each one's if they differ. `None` if they have none.
    pub(super) fn describe(&self, names: &BTreeSet<String>) -> Option<String> {
        let first = self.0.get(names.first()?);
        if names.iter().all(|name| self.0.get(name) == first) {
            return first.map(String::from_iter);
        }
        let mut named = self.0.clone();
        named.retain(|name, _| names.contains(name));
        Some(Capabilities(named).to_text())
    }

    pub(super) fn to_text(&self) -> String {
        let clauses =
            self.0.iter().map(|(name, flags)| format!("{name}={}", String::from_iter(flags)));
        clauses.collect::<Vec<_>>().join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::Capabilities;

    #[test]
    fn spellings_are_equal() {
        for text in [
            " cap_chown,cap_net_raw=ep\n",
            "= cap_chown,cap_net_raw+ep",
            "cap_chown=pe cap_net_raw=+ep",
            "13,0=eip-i cap_kill+e",
        ] {
            assert_eq!(Capabilities::parse(text).unwrap().to_text(), "cap_chown=ep cap_net_raw=ep");
        }
        assert_eq!(Capabilities::parse("").unwrap().to_text(), "");
        assert_eq!(Capabilities::parse("=p cap_kill-p").unwrap().0.len(), 40);
        assert!(
            ["cap_kill,+ep", "cap_kill+x"].iter().all(|text| Capabilities::parse(text).is_err())
        );
    }
}
