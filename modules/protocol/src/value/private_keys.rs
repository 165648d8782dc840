//! Recognises private keys by their content, so that output can omit them.

use crate::value::{Map, SECRET_PLACEHOLDER, Value};
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::ops::Range;

/// A shorter run of Base64 characters is more likely a word or a path than key data.
const MIN_DATA_BYTES: usize = 40;
const MAX_LABEL_BYTES: usize = 40;
/// The end of a PEM key's first line in Base64, at each of the three alignments. `slurp` and
/// kubeconfig files encode keys like this.
const ENCODED_MARKERS: [&str; 3] =
    ["UFJJVkFURSBLRVktLS0t", "UklWQVRFIEtFWS0tLS0t", "SVZBVEUgS0VZLS0t"];
/// The text before a one-line key of age, and of WireGuard or BIND.
const KEY_PREFIXES: [&str; 2] = ["AGE-SECRET-KEY-", "PrivateKey"];

/// Returns true if the text contains a private key.
pub fn is_in(text: &str) -> bool {
    !find(text).is_empty()
}

/// Replaces the data of each key with a short digest, so that texts with different keys still
/// differ. Unlike a password, a key cannot be guessed from its digest.
pub fn redact(text: &str) -> Cow<'_, str> {
    let spans = find(text);
    if spans.is_empty() {
        return text.into();
    }
    let (mut out, mut copied_until) = (String::new(), 0);
    for key in spans.chunk_by(|a, b| text[a.end..b.start].trim().is_empty()) {
        let (start, end) = (key[0].start, key[key.len() - 1].end);
        out.push_str(&text[copied_until..start]);
        out.push_str(&format!(
            "(private key {})",
            HEXLOWER.encode(&Sha256::digest(&text[start..end])[..8])
        ));
        copied_until = end;
    }
    (out + &text[copied_until..]).into()
}

/// Like [`redact`], in place.
pub fn redact_in_place(text: &mut String) {
    if let Cow::Owned(redacted) = redact(text) {
        *text = redacted;
    }
}

/// Replaces the key data in each line with `placeholder`, which preserves line numbers.
pub fn mask_lines(text: &str, placeholder: &str) -> String {
    let mut out = text.to_owned();
    find(text).into_iter().rev().for_each(|span| out.replace_range(span, placeholder));
    out
}

/// Redacts the keys at any depth of a value. Returns `None` if it has none.
pub fn redact_value(value: &Value) -> Option<Value> {
    match value {
        Value::Str(text) => match redact(text) {
            Cow::Owned(redacted) => Some(redacted.into()),
            Cow::Borrowed(_) => None,
        },
        Value::List(items) => redact_list(items),
        Value::Map(map) => {
            let mut copy: Option<Map> = None;
            for (name, item) in map.iter() {
                if let Some(redacted) = redact_value(item) {
                    copy.get_or_insert_with(|| Map::clone(map)).insert(name.clone(), redacted);
                }
            }
            copy.map(Value::from)
        }
        _ => None,
    }
}

/// A key may be spread over several items, as in `stdout_lines`.
fn redact_list(items: &[Value]) -> Option<Value> {
    let texts = || items.iter().map(|item| item.as_str().unwrap_or_default());
    let spans = find(&texts().collect::<Vec<_>>().join("\n"));
    let (mut copy, mut start): (Option<Vec<Value>>, usize) = (None, 0);
    for (index, text) in texts().enumerate() {
        let end = start + text.len();
        let is_part = spans.iter().any(|span| (start..end).contains(&span.start));
        let redacted =
            redact_value(&items[index]).or_else(|| is_part.then(|| SECRET_PLACEHOLDER.into()));
        if let Some(redacted) = redacted {
            copy.get_or_insert_with(|| items.to_vec())[index] = redacted;
        }
        start = end + 1;
    }
    copy.map(Value::list)
}

/// Returns the sorted, disjoint ranges of key data. No range includes a line break.
fn find(text: &str) -> Vec<Range<usize>> {
    let mut spans = Vec::new();
    if text.len() < MIN_DATA_BYTES {
        return spans;
    }
    // `contains` is much faster than `match_indices`, and most texts have no key.
    let ends_of = |marker: &'static str| {
        let matches = text.contains(marker).then(|| text.match_indices(marker));
        matches.into_iter().flatten().map(move |(at, _)| at + marker.len())
    };
    for at in ends_of("--BEGIN").chain(ends_of("-- BEGIN")) {
        let Some((label, body)) = text[at..].split_once("----") else { continue };
        if label.len() <= MAX_LABEL_BYTES
            && (label.contains("PRIVATE") || label.contains("OpenVPN"))
        {
            let body = body.trim_start_matches('-');
            find_in_body(text, text.len() - body.len(), body.find("----"), &mut spans);
        }
    }
    for at in ends_of("Private-Lines:") {
        find_in_body(text, at, text[at..].find("Private-MAC"), &mut spans);
    }
    for at in KEY_PREFIXES.into_iter().flat_map(ends_of) {
        let data = text[at..].trim_start_matches([' ', '\t', '=', ':', '"', '\'']);
        let start = text.len() - data.len();
        spans.extend(Some(start..run_end(text, start)).filter(|run| run.len() >= MIN_DATA_BYTES));
    }
    for at in ENCODED_MARKERS.into_iter().flat_map(ends_of) {
        let mut run = text[..at].trim_end_matches(is_data).len()..run_end(text, at);
        // `base64` wraps its output, so a line that holds only data continues the key.
        loop {
            let rest = &text[run.end..];
            let start = text.len() - rest.trim_start().len();
            spans.push(std::mem::replace(&mut run, start..run_end(text, start)));
            let ends_line = text[run.end..].chars().next().is_none_or(|c| "\r\n\"'".contains(c));
            if run.is_empty() || !rest.starts_with(['\r', '\n']) || !ends_line {
                break;
            }
        }
    }
    spans.sort_by_key(|span| span.start);
    spans.dedup_by(|next, kept| {
        let overlaps = next.start <= kept.end;
        if overlaps {
            kept.end = kept.end.max(next.end);
        }
        overlaps
    });
    spans
}

/// Finds the data after a key's header. `length` is `None` if there is no footer. Other text stays
/// visible, because a script that only mentions a header must still be reviewable.
fn find_in_body(text: &str, start: usize, length: Option<usize>, spans: &mut Vec<Range<usize>>) {
    let text = &text[..length.map_or(text.len(), |length| start + length)];
    let mut gap_start = start;
    let mut follows_data = true;
    while let Some(offset) = text[gap_start..].find(is_data) {
        let run = gap_start + offset..run_end(text, gap_start + offset);
        let gap = &text[gap_start..run.start];
        let is_separator = |c: char| c.is_whitespace() || length.is_some() && "\"',-_".contains(c);
        let closes_quote = gap_start == start && gap.contains(['"', '\'']);
        follows_data = run.len() >= MIN_DATA_BYTES
            || follows_data && !closes_quote && gap.chars().all(is_separator);
        gap_start = run.end;
        if follows_data {
            spans.push(run);
        }
    }
}

/// Includes the backslash, for line breaks that are escaped as in JSON.
fn is_data(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '=' | '\\')
}

fn run_end(text: &str, start: usize) -> usize {
    text.len() - text[start..].trim_start_matches(is_data).len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;

    const DATA: &str = "CanaryAQAwBQYDK2VwBCIEIOqFvVt0m1r9c3Zl+0kQ2mX7/dYb8uJ5nHs4aTeWpL";

    fn pem(label: &str) -> String {
        format!("-----BEGIN {label}-----\n{DATA}\nCanary==\n-----END {label}-----\n")
    }

    #[test]
    fn keys_are_redacted_in_any_layout() {
        let key = pem("RSA PRIVATE KEY");
        for text in [
            pem("PGP PRIVATE KEY BLOCK"),
            pem("OpenVPN Static key V1"),
            key.replace('\n', "\r\n  "),
            key.replace('\n', " "),
            key.replacen('\n', "\nProc-Type: 4,ENCRYPTED\n\n", 1),
            format!("é {key:?} é"),
            format!("{:?}", key.lines().collect::<Vec<_>>()),
            key[..50].to_owned(),
            format!("[Interface]\nPrivateKey = {DATA}\n"),
            format!("AGE-SECRET-KEY-1{DATA}"),
            format!("Private-Lines: 2\n{DATA}\nCanary\nPrivate-MAC: 00"),
        ] {
            let redacted = redact(&text);
            assert!(!redacted.contains("Canary"), "{redacted}");
            assert_eq!(redact(&redacted), redacted);
            assert_ne!(redact(&text.replace("Canary", "Others")), redacted);
        }
        for prefix in ["", "a", "ab"] {
            let encoded = STANDARD.encode(format!("{prefix}{key}"));
            let text = format!("data: {}\n{}\nname: x", &encoded[..76], &encoded[76..]);
            assert_eq!(mask_lines(&text, "_"), "data: _\n_\nname: x");
        }
    }

    #[test]
    fn other_text_stays_visible() {
        for text in [
            &pem("CERTIFICATE"),
            &pem("PUBLIC KEY"),
            "grep -e '-----BEGIN PRIVATE KEY-----' /etc/key\nreboot\necho ----",
            "PrivateKeyFile = /etc/wireguard/private.key",
        ] {
            assert_eq!(redact(text), text);
        }
    }
}
