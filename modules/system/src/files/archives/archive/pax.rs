//! Reads the pax extended header of a tar member.

use host::files::content::large_content::LargeContent;
use std::ffi::OsStr;
use std::io::{self, BufRead, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

/// The values that replace those in the ordinary header. The `tar` crate applies only the paths,
/// the size and the numeric IDs.
#[derive(Default)]
pub(super) struct Overrides {
    /// The exact modification time. In the ordinary header, GNU tar truncates it and Python rounds it.
    pub(super) modified: Option<f64>,
    pub(super) user: Option<String>,
    pub(super) group: Option<String>,
    /// The real name and size of a sparse file.
    pub(super) sparse_name: Option<PathBuf>,
    pub(super) sparse_size: Option<u64>,
    /// The offset and length of each extent, in the sparse formats before 1.0.
    pub(super) sparse_map: Option<Vec<u64>>,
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
                (Ok("GNU.sparse.name"), _) => {
                    overrides.sparse_name = Some(OsStr::from_bytes(record.value_bytes()).into());
                }
                (Ok("GNU.sparse.realsize"), Ok(size)) => {
                    overrides.sparse_size = Some(size.parse().map_err(io::Error::other)?);
                }
                (Ok("GNU.sparse.size"), Ok(size)) => {
                    overrides.sparse_size = Some(size.parse().map_err(io::Error::other)?);
                    overrides.sparse_map.get_or_insert_default();
                }
                (Ok("GNU.sparse.map" | "GNU.sparse.offset" | "GNU.sparse.numbytes"), Ok(list)) => {
                    let numbers: Result<Vec<u64>, _> = list.split(',').map(str::parse).collect();
                    overrides
                        .sparse_map
                        .get_or_insert_default()
                        .extend(numbers.map_err(io::Error::other)?);
                }
                _ => {}
            }
        }
        Ok(overrides)
    }
}

/// Returns the content of a sparse member. Without a `map` it is in GNU's format 1.0: it starts with lines
/// for the number of extents and for the offset and length of each, and their data follows in the next block.
pub(super) fn expand_sparse(
    stored: &[u8],
    size: u64,
    map: Option<Vec<u64>>,
) -> io::Result<LargeContent> {
    super::check_size(size)?;
    let invalid = || io::Error::other("the map of a sparse file is invalid");
    let mut rest = stored;
    let mut number = || {
        let mut line = String::new();
        rest.read_line(&mut line)?;
        line.trim_end().parse::<u64>().map_err(|_| invalid())
    };
    let map = match map {
        Some(map) => map,
        None => (0..number()?.saturating_mul(2)).map(|_| number()).collect::<io::Result<_>>()?,
    };
    let start = (stored.len() - rest.len()).next_multiple_of(512);
    let mut data = stored.get(start..).unwrap_or_default();
    let (mut parts, mut position) = (Vec::new(), 0);
    for &[offset, length] in map.as_chunks().0.iter().chain([&[size, 0]]) {
        let hole = offset.checked_sub(position).filter(|_| offset <= size);
        let extent = data.split_off(..length as usize).ok_or_else(invalid)?;
        parts.push(io::repeat(0).take(hole.ok_or_else(invalid)?).chain(extent));
        position = offset + length;
    }
    parts.reverse();
    LargeContent::read_sparse(Concatenation(parts))
}

/// Reads a stack of readers, from the last to the first.
struct Concatenation<R>(Vec<R>);

impl<R: Read> Read for Concatenation<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(reader) = self.0.last_mut() {
            match reader.read(buffer)? {
                0 if !buffer.is_empty() => self.0.pop(),
                length => return Ok(length),
            };
        }
        Ok(0)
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
