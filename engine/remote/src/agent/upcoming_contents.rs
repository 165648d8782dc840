//! The small files that an agent is likely to request soon. They are sent along with a file that it
//! does request, which saves a round trip for each.
//!
//! The agent only caches them by their digests, so a wrong guess costs nothing but bandwidth.

use crate::contents::ContentStore;
use protocol::wire::{Request, SmallBlob};
use std::collections::VecDeque;
use std::io::Read;

const MAX_CONTENT_BYTES: u64 = 32 << 10;
const MAX_TOTAL_BYTES: u64 = 256 << 10;
const MAX_HASHES: usize = 64;

/// The digests of the content of requests that are unanswered, or were refused and will be repeated.
#[derive(Default)]
pub(super) struct UpcomingContents {
    /// Oldest first.
    hashes: VecDeque<String>,
    has_agent_requested_content: bool,
}

/// Returns the digest of the file that a request copies. A secret is sent only if it is requested.
pub(super) fn content_of(request: &Request) -> Option<String> {
    let is_secret = request.secrecy.has_secrets || request.args.contains_key("_secret");
    let hash = request.args.get("_blob").filter(|_| request.module == "copy" && !is_secret)?;
    hash.as_str().map(str::to_owned)
}

impl UpcomingContents {
    pub(super) fn add(&mut self, hash: &str) {
        self.remove(hash);
        if self.hashes.len() == MAX_HASHES {
            self.hashes.pop_front();
        }
        self.hashes.push_back(hash.to_owned());
    }

    pub(super) fn remove(&mut self, hash: &str) {
        self.hashes.retain(|other| other != hash);
    }

    /// Returns the digests to send along with the content `requested`. The first time there are
    /// none, because a run often changes just one file.
    pub(super) fn take_along_with(&mut self, requested: &str) -> Vec<String> {
        self.remove(requested);
        if std::mem::replace(&mut self.has_agent_requested_content, true) {
            self.hashes.drain(..).collect()
        } else {
            Vec::new()
        }
    }
}

/// Reads the contents under these hashes that are small. The agent requests the others itself,
/// and reports any error then.
pub(super) fn read_small(contents: &ContentStore, hashes: Vec<String>) -> Vec<SmallBlob> {
    let mut bytes_left = MAX_TOTAL_BYTES;
    let read = |hash: String| {
        let (size, reader) = contents.reader(&hash).ok()?;
        bytes_left = bytes_left.checked_sub(size).filter(|_| size <= MAX_CONTENT_BYTES)?;
        let mut data = Vec::new();
        reader.take(size).read_to_end(&mut data).ok()?;
        Some(SmallBlob { hash, data })
    };
    hashes.into_iter().filter_map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::value::{Map, Value};
    use protocol::wire::{Mode, Permission};

    #[test]
    fn contents_are_sent_once_from_the_second_request_on() {
        let mut upcoming = UpcomingContents::default();
        ["a", "b", "c", "answered", "c", "d"].into_iter().for_each(|hash| upcoming.add(hash));
        upcoming.remove("answered");
        assert!(upcoming.take_along_with("a").is_empty());
        assert_eq!(upcoming.take_along_with("b"), ["c", "d"]);
        assert!(upcoming.take_along_with("e").is_empty());
    }

    #[test]
    fn secrets_are_not_sent_unrequested() {
        let request = |module: &str, extra: &str| {
            let args = [("_blob", Value::str("hash")), (extra, Value::Bool(true))];
            let args = Map::from_iter(args.map(|(name, value)| (Value::str(name), value)));
            Request::for_module(1, module, args, Mode::Apply, Permission::Any)
        };
        assert_eq!(content_of(&request("copy", "force")).as_deref(), Some("hash"));
        assert_eq!(content_of(&request("copy", "_secret")), None);
        let mut secret = request("copy", "force");
        secret.secrecy.has_secrets = true;
        assert_eq!(content_of(&secret), None);
        // A script may have been encrypted.
        assert_eq!(content_of(&request("script", "force")), None);
    }

    #[test]
    fn sizes_are_limited() {
        let contents = ContentStore::default();
        let large = contents.store(vec![0; MAX_CONTENT_BYTES as usize + 1]);
        let small = (1..=20).map(|byte| contents.store(vec![byte; MAX_CONTENT_BYTES as usize]));
        let hashes: Vec<String> = [large, "unknown".into()].into_iter().chain(small).collect();
        let sent: Vec<String> =
            read_small(&contents, hashes.clone()).into_iter().map(|blob| blob.hash).collect();
        assert_eq!(sent, hashes[2..10]);
    }
}
