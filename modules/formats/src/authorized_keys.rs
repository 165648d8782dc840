//! Parses and formats the lines of OpenSSH's `authorized_keys` file.

/// One public key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Key {
    /// The options before the key type, such as `no-pty`.
    pub options: String,
    /// The key type, such as `ssh-ed25519`.
    pub kind: String,
    /// The Base64 data, which includes the type and therefore identifies the key.
    pub content: String,
    /// The text after the data.
    pub comment: String,
}

impl Key {
    /// Parses a line. Returns `None` if it has no key.
    pub fn parse(line: &str) -> Option<Key> {
        let is_type =
            |w: &str| ["ssh-", "ecdsa-", "sk-ssh-", "sk-ecdsa-"].iter().any(|p| w.starts_with(p));
        // Options may contain quoted spaces, so check for the key type at each unquoted space.
        let mut quoted = false;
        let mut start = 0;
        for (at, c) in line.char_indices().chain([(line.len(), ' ')]) {
            quoted ^= c == '"' && !line[..at].ends_with('\\');
            if c.is_whitespace() && !quoted {
                if is_type(&line[start..at]) {
                    let rest = line[at..].trim_start();
                    let (content, comment) =
                        rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
                    return (!content.is_empty()).then(|| Key {
                        options: line[..start].trim().to_string(),
                        kind: line[start..at].to_string(),
                        content: content.to_string(),
                        comment: comment.trim().to_string(),
                    });
                }
                start = at + c.len_utf8();
            }
        }
        None
    }

    /// Returns the line, with single spaces between its fields.
    pub fn to_line(&self) -> String {
        [&self.options, &self.kind, &self.content, &self.comment]
            .into_iter()
            .filter(|p| !p.is_empty())
            .map(String::as_str)
            .collect::<Vec<_>>()
            .join(" ")
    }
}
