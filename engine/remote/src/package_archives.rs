//! Passes the contents of package archives between the hosts of a plan, so that only one of them
//! downloads each.

use language::locks::lock;
use protocol::hash_map::HashMap;
use protocol::wire::Encoded;
use std::sync::Mutex;
use std::time::Duration;
use tokio::sync::watch;

/// How long after a claim other hosts wait for the archive, before they download it themselves.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(360);

/// The archives that agents have claimed, by key.
#[derive(Default)]
pub(crate) struct SharedArchives(Mutex<HashMap<String, Archive>>);

#[derive(Clone)]
struct Archive {
    contents: watch::Receiver<Option<Encoded>>,
    deadline: tokio::time::Instant,
}

/// The archives that one agent has yet to share. Dropping it releases those who wait for them.
#[derive(Default)]
pub(crate) struct ArchiveClaims(Mutex<HashMap<String, watch::Sender<Option<Encoded>>>>);

impl SharedArchives {
    /// Adds the keys that nobody has claimed to `claims`, and returns them.
    pub(crate) fn claim(&self, mut keys: Vec<String>, claims: &ArchiveClaims) -> Vec<String> {
        let mut archives = lock(&self.0);
        keys.retain(|key| !archives.contains_key(key));
        let deadline = tokio::time::Instant::now() + CLAIM_TIMEOUT;
        for key in &keys {
            let (sender, contents) = watch::channel(None);
            archives.insert(key.clone(), Archive { contents, deadline });
            lock(&claims.0).insert(key.clone(), sender);
        }
        keys
    }

    /// Waits for the contents of a claimed archive. Returns `None` if they do not arrive.
    pub(crate) async fn wait_for(&self, key: &str) -> Option<Encoded> {
        let Archive { mut contents, deadline } = lock(&self.0).get(key)?.clone();
        let shared = tokio::time::timeout_at(deadline, contents.wait_for(Option::is_some)).await;
        shared.ok()?.ok()?.clone()
    }
}

impl ArchiveClaims {
    /// Ends a claim. The contents of an archive that this agent has not claimed are ignored.
    pub(crate) fn share(&self, key: &str, contents: Option<Encoded>) {
        if let Some(sender) = lock(&self.0).remove(key) {
            sender.send_replace(contents);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_archive_has_one_reader_whose_failure_blocks_nobody() {
        let archives = SharedArchives::default();
        let (first, second) = (ArchiveClaims::default(), ArchiveClaims::default());
        let keys = |text: &str| text.split(' ').map(String::from).collect::<Vec<_>>();
        assert_eq!(archives.claim(keys("read failed lost"), &first), keys("read failed lost"));
        assert_eq!(archives.claim(keys("read own"), &second), keys("own"));
        second.share("read", Some(Encoded::new(&2)));
        first.share("read", Some(Encoded::new(&1)));
        first.share("failed", None);
        assert_eq!(archives.wait_for("read").await.unwrap().decode(), Ok(1));
        assert!(archives.wait_for("failed").await.is_none());
        drop(first);
        assert!(archives.wait_for("lost").await.is_none());
    }
}
