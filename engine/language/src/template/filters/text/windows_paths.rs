//! Filters on Windows paths.

const SEPARATORS: [char; 2] = ['\\', '/'];

/// Splits off a drive letter or a share, such as `\\server\share`.
pub(super) fn split_drive(path: &str) -> (&str, &str) {
    let normalised = path.replace('/', "\\");
    if normalised.starts_with(r"\\") {
        const LONG_SHARE_PREFIX: &str = r"\\?\UNC\";
        let is_long = normalised
            .get(..LONG_SHARE_PREFIX.len())
            .is_some_and(|start| start.eq_ignore_ascii_case(LONG_SHARE_PREFIX));
        let server_start = if is_long { LONG_SHARE_PREFIX.len() } else { 2 };
        return path.split_at(
            normalised[server_start..]
                .match_indices('\\')
                .nth(1)
                .map_or(path.len(), |(at, _)| server_start + at),
        );
    }
    let colon =
        path.char_indices().nth(1).filter(|(_, c)| *c == ':' && !normalised.starts_with('\\'));
    path.split_at(colon.map_or(0, |(at, _)| at + 1))
}

pub(super) fn basename(path: &str) -> &str {
    split_drive(path).1.rsplit(SEPARATORS).next().unwrap_or_default()
}

pub(super) fn dirname(path: &str) -> &str {
    let (drive, rest) = split_drive(path);
    let root_end = drive.len() + usize::from(rest.starts_with(SEPARATORS));
    let directory = path[root_end..path.len() - basename(path).len()].trim_end_matches(SEPARATORS);
    &path[..root_end + directory.len()]
}
