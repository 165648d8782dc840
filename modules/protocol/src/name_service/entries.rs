//! Parses the user and group files, passwd(5) and group(5).

/// One line of `/etc/passwd`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields are described in passwd(5)")]
pub struct PasswdEntry {
    pub name: String,
    pub uid: u32,
    pub gid: u32,
    pub comment: String,
    pub home: String,
    pub shell: String,
}

/// One line of `/etc/group`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields are described in group(5)")]
pub struct GroupEntry {
    pub name: String,
    pub gid: u32,
    pub members: Vec<String>,
}

/// Parses the contents of `/etc/passwd`, skipping lines that are not valid entries.
pub fn parse_passwd(text: &str) -> Vec<PasswdEntry> {
    let entry = |line: &str| {
        let f: Vec<&str> = line.split(':').collect();
        let [name, _, uid, gid, comment, home, shell] = f.as_slice() else { return None };
        Some(PasswdEntry {
            name: name.to_string(),
            uid: uid.parse().ok()?,
            gid: gid.parse().ok()?,
            comment: comment.to_string(),
            home: home.to_string(),
            shell: shell.to_string(),
        })
    };
    text.lines().filter_map(entry).collect()
}

/// Parses the contents of `/etc/group`, skipping lines that are not valid entries.
pub fn parse_group(text: &str) -> Vec<GroupEntry> {
    let entry = |line: &str| {
        let f: Vec<&str> = line.split(':').collect();
        let [name, _, gid, members] = f.as_slice() else { return None };
        let members = members
            .split(',')
            .map(str::trim)
            .filter(|m| !m.is_empty())
            .map(str::to_string)
            .collect();
        Some(GroupEntry { name: name.to_string(), gid: gid.parse().ok()?, members })
    };
    text.lines().filter_map(entry).collect()
}
