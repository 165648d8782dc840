//! What each key in a controller's `workers` file may do. Nothing that a peer says adds to it.

use super::keys::{BusDirectory, NamedKey, parse_lines, read_text};
use language::diagnostic::{Diagnostic, Kind, Result};

const FILE: &str = "workers";
const FORMAT: &str = "`NAME KEY host` or `NAME KEY worker [SITE…]`";

/// What a controller trusts a key with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Role {
    /// The line has no role. The key is trusted like a host's, but may have been meant for a worker.
    Unstated,
    /// It is sent only its own tasks.
    Host,
    /// It is sent the tasks and passwords of these sites' hosts. Without sites, of the hosts that have none.
    Worker(Vec<String>),
}

#[derive(Debug, Clone)]
pub(super) struct Peer {
    pub(super) key: NamedKey,
    pub(super) role: Role,
}

impl Peer {
    pub(super) fn serves(&self, site: Option<&str>) -> bool {
        let Role::Worker(sites) = &self.role else { return false };
        site.map_or(sites.is_empty(), |site| sites.iter().any(|own| own == site))
    }
}

/// Reads the workers and hosts that a controller trusts. Fails if there are none.
pub(super) fn read(directory: &BusDirectory) -> Result<Vec<Peer>> {
    let path = directory.file(FILE);
    let to_peer = |key: NamedKey, words: &[&str]| {
        let role = match words {
            [] => Role::Unstated,
            ["host"] => Role::Host,
            ["worker", sites @ ..] => {
                Role::Worker(sites.iter().map(|it| (*it).to_owned()).collect())
            }
            _ => return Err("the role must be `host` or `worker`"),
        };
        Ok(Peer { key, role })
    };
    let peers =
        if path.exists() { parse_lines(&read_text(&path)?, FORMAT, to_peer)? } else { Vec::new() };
    if peers.is_empty() {
        let summary = format!("no workers are trusted: {} has no line {FORMAT}", path.display());
        return Err(Box::new(
            Diagnostic::input(summary).hint("`engine bus key` on a worker prints its name and key"),
        ));
    }
    Ok(peers)
}

/// Trusts the key that is listed under `name` as a worker for `sites`.
///
/// # Errors
/// No such key is listed, a site is not one word, or the file cannot be written.
pub fn trust_as_worker(directory: &BusDirectory, name: &str, sites: &[String]) -> Result<()> {
    let path = directory.file(FILE);
    let is_special = |c: char| c.is_whitespace() || c.is_control() || c == '#';
    if let Some(site) = sites.iter().find(|site| site.is_empty() || site.contains(is_special)) {
        let summary = format!("the site `{}` must be one word, without `#`", site.escape_debug());
        return Err(Box::new(Diagnostic::input(summary)));
    }
    if read(directory)?.iter().all(|peer| peer.key.name != name) {
        let error = Diagnostic::input(format!("{} has no key for `{name}`", path.display()));
        return Err(Box::new(
            error.hint("add the line that `engine bus key` prints on the worker"),
        ));
    }
    let mut text = String::new();
    for line in read_text(&path)?.text().replace("\r\n", "\n").split_terminator(['\n', '\r']) {
        let (entry, comment) = line.split_at(line.find('#').unwrap_or(line.len()));
        let mut words: Vec<&str> = entry.split_whitespace().take(2).collect();
        if words.first() == Some(&name) {
            words.push("worker");
            words.extend(
                sites.iter().map(String::as_str).chain((!comment.is_empty()).then_some(comment)),
            );
            text += &words.join(" ");
        } else {
            text += line;
        }
        text.push('\n');
    }
    language::files::write::write_private(&path, text.as_bytes()).map_err(|error| {
        let summary = format!("cannot write {}", path.display());
        Box::new(Diagnostic::new(Kind::System, summary).note(error.to_string()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_controllers_file_makes_a_worker() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = BusDirectory::new(Some(temporary.path().to_owned()));
        let key = format!("{}=", "A".repeat(43));
        let write = |text: String| std::fs::write(directory.file(FILE), text).unwrap();
        write(format!(
            "old {key} # rack 1\r\nedge {key} host\nany {key} worker\nboth {key} worker east west\n"
        ));
        let serving = |site| {
            let peers = read(&directory).unwrap().into_iter().filter(|peer| peer.serves(site));
            peers.map(|peer| peer.key.name).collect::<Vec<_>>().join(" ")
        };
        assert_eq!([None, Some("west"), Some("north")].map(serving), ["any", "both", ""]);
        trust_as_worker(&directory, "old", &["north".to_owned()]).unwrap();
        assert_eq!([None, Some("west"), Some("north")].map(serving), ["any", "both", "old"]);
        assert!(
            std::fs::read_to_string(directory.file(FILE)).unwrap().contains("north # rack 1\n")
        );
        assert!(trust_as_worker(&directory, "other", &[]).is_err());
        write(format!("edge {key} host east\n"));
        assert!(read(&directory).is_err());
    }
}
