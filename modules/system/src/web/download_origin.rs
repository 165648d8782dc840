//! Notes which URL a downloaded file came from. A file's age says nothing about another URL: a new
//! release is usually older than the download of the previous one.

use formats::digest::content_hash;
use host::clients::http::without_credentials;
use host::{Host, read_note, write_note};
use protocol::outcome::ModuleError;
use std::path::Path;

/// How many replaced versions of a file are recognised if an undo restores them.
const MAX_REPLACED: usize = 8;
/// How much of a file is searched for a NUL byte, which no text has.
const SNIFFED_BYTES: u64 = 8192;

/// Where an existing file came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// The task's URL. The file may have been edited since.
    SameUrl,
    /// Another URL, or an unknown one.
    Other,
    /// Unknown, and the file is plain text, which somebody may have edited after its download.
    UnknownText,
}

/// Returns the origin of the existing file at `path`, relative to `url`.
pub(super) fn of_file(host: &mut Host, path: &Path, url: &str) -> Result<Origin, ModuleError> {
    let Some(note) = read_note(host, &subject(path)) else {
        let is_program =
            host.files().stat_followed(path)?.is_some_and(|stat| stat.mode & 0o111 != 0);
        let is_text = !is_program && !is_binary(host, path)?;
        return Ok(if is_text { Origin::UnknownText } else { Origin::Other });
    };
    let mut words = note.split(' ');
    if words.next() != Some(&url_hash(url)) {
        return Ok(Origin::Other);
    }
    let replaced: Vec<&str> = words.collect();
    let is_restored = !replaced.is_empty()
        && host.files().digest(path, "sha1")?.is_some_and(|digest| replaced.contains(&&*digest));
    Ok(if is_restored { Origin::Other } else { Origin::SameUrl })
}

/// The SHA-1 digests of a file before and after a download.
#[derive(Default)]
pub(super) struct Digests<'a> {
    pub(super) before: Option<&'a str>,
    pub(super) after: Option<&'a str>,
}

/// In an apply, notes that the file at `path` comes from `url`. `digests` is empty if the file was
/// not downloaded again.
pub(super) fn note(
    host: &mut Host,
    path: &Path,
    url: &str,
    digests: &Digests<'_>,
) -> Result<(), ModuleError> {
    if !host.is_live() {
        return Ok(());
    }
    let (previous, url) = (read_note(host, &subject(path)).unwrap_or_default(), url_hash(url));
    let mut previous = previous.split(' ');
    // A later task may repeat its edit of a text from this URL, which must not look like an undo.
    let may_be_edit =
        previous.next() == Some(&url) && digests.before.is_some() && !is_binary(host, path)?;
    let replaced = digests.before.filter(|_| !may_be_edit).into_iter();
    let replaced = replaced.chain(previous.filter(|digest| Some(*digest) != digests.before));
    let replaced = replaced.filter(|digest| Some(*digest) != digests.after).take(MAX_REPLACED);
    let words: Vec<&str> = std::iter::once(url.as_str()).chain(replaced).collect();
    write_note(host, &subject(path), Some(words.join(" ")));
    Ok(())
}

fn is_binary(host: &mut Host, path: &Path) -> Result<bool, ModuleError> {
    Ok(host.files().read_range(path, 0, SNIFFED_BYTES)?.contains(&0))
}

fn subject(path: &Path) -> String {
    format!("download {}", path.display())
}

/// A URL may contain a token, so only its hash is stored.
fn url_hash(url: &str) -> String {
    content_hash(without_credentials(url.trim()).as_bytes())
}
