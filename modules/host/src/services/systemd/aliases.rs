//! Looks up units by their files: the unit behind an alias, and the links to a unit.

use super::{Scope, Units};
use std::path::{Path, PathBuf};

impl Units<'_> {
    /// Returns the unit that lists this name in `Alias=`. systemd does not recognise the alias
    /// while that unit is disabled.
    pub(super) fn owner_of_alias(&mut self, name: &str) -> Option<String> {
        let kind = name.rsplit_once('.')?.1;
        for directory in self.unit_directories() {
            for file in self.host.files().list(&directory).ok().flatten().unwrap_or_default() {
                if file == name || file.rsplit_once('.').is_none_or(|(_, end)| end != kind) {
                    continue;
                }
                let Ok(Some(content)) = self.host.files().read(&directory.join(&file)) else {
                    continue;
                };
                if declares_alias(&String::from_utf8_lossy(&content), name) {
                    return Some(file);
                }
            }
        }
        None
    }

    /// Returns the links by which other units want or require this one. They may remain after its
    /// unit file is removed.
    pub(super) fn dependency_links(&mut self, name: &str) -> Vec<PathBuf> {
        let directory = match self.scope {
            Scope::System => PathBuf::from("/etc/systemd/system"),
            Scope::User => self.host.expand_home("~/.config/systemd/user"),
            Scope::Global => PathBuf::from("/etc/systemd/user"),
        };
        let mut files = self.host.files();
        let Ok(Some(entries)) = files.list(&directory) else { return Vec::new() };
        let dependency_directories = entries
            .iter()
            .filter(|entry| entry.ends_with(".wants") || entry.ends_with(".requires"));
        dependency_directories
            .map(|entry| directory.join(entry).join(name))
            .filter(|link| matches!(files.stat(link), Ok(Some(_))))
            .collect()
    }

    /// Returns the content of the unit's file, including one that only the plan has written.
    pub(super) fn read_unit_file(&mut self, name: &str) -> Option<String> {
        let template = name.split_once('@').map(|(stem, rest)| {
            format!("{stem}@.{}", rest.rsplit('.').next().unwrap_or("service"))
        });
        for directory in self.unit_directories() {
            for file in std::iter::once(name).chain(template.as_deref()) {
                let path = directory.join(file);
                if let Ok(Some(_)) = self.host.files().stat_unless_packaged(&path)
                    && let Ok(Some(content)) = self.host.files().read(&path)
                {
                    return Some(String::from_utf8_lossy(&content).into_owned());
                }
                // A plan may have written the file with gaps for unknown values.
                let resolved = self.host.files().resolve_symlinks(&path).ok();
                if let Some(text) = resolved.and_then(|path| self.host.planned_text(&path)) {
                    return Some(text);
                }
            }
        }
        None
    }

    /// Returns the unit file directories, in order of precedence.
    fn unit_directories(&self) -> Vec<PathBuf> {
        let directories: &[&str] = match self.scope {
            Scope::System => &[
                "/etc/systemd/system",
                "/run/systemd/system",
                "/usr/local/lib/systemd/system",
                "/usr/lib/systemd/system",
                "/lib/systemd/system",
            ],
            Scope::User | Scope::Global => &["/etc/systemd/user", "/usr/lib/systemd/user"],
        };
        let home =
            (self.scope != Scope::System).then(|| self.host.expand_home("~/.config/systemd/user"));
        home.into_iter()
            .chain(directories.iter().map(|directory| Path::new(directory).to_path_buf()))
            .collect()
    }
}

/// Returns true if a unit file declares this alias (systemd.unit(5), "[Install] section options").
fn declares_alias(text: &str, name: &str) -> bool {
    let names = text
        .lines()
        .filter_map(|line| line.trim().strip_prefix("Alias")?.trim_start().strip_prefix('='));
    names.flat_map(str::split_whitespace).any(|alias| alias == name)
}

#[cfg(test)]
mod tests {
    use super::declares_alias;

    #[test]
    fn aliases_are_read_from_files() {
        let text = "[Service]\nExecStart=/bin/true\n[Install]\nAlias=store.service shop.service\nAlias = other.service\n";
        assert!(declares_alias(text, "shop.service") && declares_alias(text, "other.service"));
        assert!(
            !declares_alias(text, "op.service")
                && !declares_alias("#Alias=shop.service", "shop.service")
        );
    }
}
