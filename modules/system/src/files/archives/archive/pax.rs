//! Reads the pax extended header of a tar member.

use std::io::{self, Read};

/// The values that replace those in the ordinary header. The `tar` crate applies only the paths,
/// the size and the numeric IDs.
#[derive(Default)]
pub(super) struct Overrides {
    /// The exact modification time. In the ordinary header, GNU tar truncates it and Python rounds it.
    pub(super) modified: Option<f64>,
    pub(super) user: Option<String>,
    pub(super) group: Option<String>,
}

impl Overrides {
    pub(super) fn read(entry: &mut tar::Entry<'_, impl Read>) -> io::Result<Self> {
        let mut overrides = Self::default();
        let Some(records) = entry.pax_extensions()? else { return Ok(overrides) };
        // Skip what the crate cannot parse, such as an extended attribute with a line break.
        for record in records.flatten() {
            match (record.key(), record.value()) {
                (Ok("mtime"), Ok(time)) => {
                    overrides.modified = time.parse().ok().filter(|time: &f64| time.is_finite());
                }
                (Ok("uname"), Ok(name)) => overrides.user = Some(name.to_owned()),
                (Ok("gname"), Ok(name)) => overrides.group = Some(name.to_owned()),
                _ => {}
            }
        }
        Ok(overrides)
    }
}

#[cfg(test)]
mod tests {
    use super::super::parse_tar;

    #[test]
    fn reads_the_times_and_owners_that_python_writes() {
        let script = r"
import sys, tarfile
with tarfile.open(fileobj=sys.stdout.buffer, mode='w|', format=tarfile.PAX_FORMAT) as archive:
    for time, user, group in [(100.75, 'zo\xeb', 'g' * 40), (2**34, 'a', 'b'), (7, 'c', 'd')]:
        member = tarfile.TarInfo(str(time))
        member.mtime, member.uname, member.gname = time, user, group
        member.pax_headers = {'SCHILY.xattr.user.note': 'two\nlines'}
        archive.addfile(member)
";
        let output = std::process::Command::new("python3").args(["-c", script]).output().unwrap();
        let members = parse_tar(&output.stdout.into(), "x", &mut Vec::new()).unwrap();
        let found: Vec<String> = members
            .into_iter()
            .map(|member| {
                let owner = member.owner.unwrap();
                format!("{} {} {}", member.modified.unwrap(), owner.user, owner.group)
            })
            .collect();
        let first = format!("100.75 zoë {}", "g".repeat(40));
        assert_eq!(found, [first.as_str(), "17179869184 a b", "7 c d"]);
    }
}
