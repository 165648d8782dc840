//! Parses the `podman create` or `podman run` command line of a container, whichever tool wrote it.

use super::options::{OPTIONS, OptionShape, OptionSpec};
use protocol::value::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

/// Options that affect only how the container is created, not the result.
const IGNORED_OPTIONS: [&str; 12] = [
    "authfile",
    "cidfile",
    "detach",
    "log-level",
    "name",
    "pull",
    "quiet",
    "replace",
    "retry",
    "retry-delay",
    "sig-proxy",
    "tls-verify",
];
/// Options that take no value, in addition to the flags in `OPTIONS`.
const FLAGS: [&str; 5] = ["detach", "infra", "quiet", "replace", "share-parent"];
const SHORT_OPTIONS: [(char, &str); 15] = [
    ('a', "attach"),
    ('c', "cpu-shares"),
    ('d', "detach"),
    ('e', "env"),
    ('h', "hostname"),
    ('i', "interactive"),
    ('l', "label"),
    ('m', "memory"),
    ('P', "publish-all"),
    ('p', "publish"),
    ('q', "quiet"),
    ('t', "tty"),
    ('u', "user"),
    ('v', "volume"),
    ('w', "workdir"),
];

fn is_flag(name: &str) -> bool {
    FLAGS.contains(&name)
        || OPTIONS.iter().any(|OptionSpec(_, _, shape, option, _)| {
            *option == name && *shape == OptionShape::Flag
        })
}

/// Returns true if the name is that of an anonymous volume: 64 hex digits.
pub(super) fn is_anonymous_volume(volume: &str) -> bool {
    volume.len() == 64 && volume.bytes().all(|b| b.is_ascii_hexdigit())
}

/// Parses a `podman create` or `podman run` command line into a map of long option names, `image`
/// and `command`. Keeps only the names of `env`, and drops options that do not describe the result.
pub(super) fn parse(argv: &[String]) -> Map {
    let mut options: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let verb = argv
        .iter()
        .position(|word| word == "create" || word == "run")
        .map_or(argv.len(), |at| at + 1);
    let mut rest = argv[verb..].iter();
    let mut image = String::new();
    while let Some(word) = rest.next() {
        let mut add = |name: &str, value: Option<&str>| {
            let value = value
                .map(str::to_string)
                .or_else(|| if is_flag(name) { Some("true".into()) } else { rest.next().cloned() });
            let mut value = value.unwrap_or_default();
            if name == "env" {
                value.truncate(value.find('=').unwrap_or(value.len()));
            }
            options.entry(name.to_string()).or_default().push(if is_flag(name) {
                value.to_lowercase()
            } else {
                value
            });
        };
        if let Some(long) = word.strip_prefix("--") {
            match long.split_once('=') {
                Some((name, value)) => add(name, Some(value)),
                None => add(long, None),
            }
            continue;
        }
        let Some(letters) = word.strip_prefix('-').filter(|letters| !letters.is_empty()) else {
            image.clone_from(word);
            break;
        };
        for (at, letter) in letters.char_indices() {
            let Some((_, name)) = SHORT_OPTIONS.iter().find(|(short, _)| *short == letter) else {
                break;
            };
            let after = &letters[at + letter.len_utf8()..];
            if is_flag(name) {
                add(name, None);
                continue;
            }
            add(name, Some(after.trim_start_matches('=')).filter(|value| !value.is_empty()));
            break;
        }
    }
    let compared =
        options.into_iter().filter(|(name, _)| !IGNORED_OPTIONS.contains(&name.as_str()));
    let mut found: Map = compared
        .filter_map(|(name, mut values)| {
            // Ignore anonymous volumes: they were carried over from a previous container, not set
            // by a task.
            values.retain(|value| {
                name != "volume"
                    || !is_anonymous_volume(value.split(':').next().unwrap_or_default())
            });
            values.sort();
            (!values.is_empty()).then(|| (Value::from(name), Value::from(values.join(" "))))
        })
        .collect();
    found.insert(Value::str("image"), Value::from(image));
    found.insert(Value::str("command"), Value::from(rest.cloned().collect::<Vec<_>>()));
    found
}

/// Returns the keys whose values differ between two maps, except those in `ignored_keys`, as tuples of name,
/// before and after.
pub(super) fn differing_keys(
    current: &Map,
    desired: &Map,
    ignored_keys: &[&str],
) -> Vec<(String, Value, Value)> {
    let names: BTreeSet<String> =
        current.keys().chain(desired.keys()).map(ToString::to_string).collect();
    let values = |name: String| {
        let [before, after] =
            [current, desired].map(|map| map.get(name.as_str()).cloned().unwrap_or_default());
        (name, before, after)
    };
    names
        .into_iter()
        .filter(|name| !ignored_keys.contains(&name.as_str()))
        .map(values)
        .filter(|(_, before, after)| before != after)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_string).collect()
    }

    #[test]
    fn equivalent_values_compare_equal() {
        let long = "podman container create --name=web --tty=true --publish=80:80 --publish=81:81 --volume=/a:/b --env=A box:1 sleep 5";
        for other in [
            "podman run -d --name web -t -p 81:81 -p80:80 -v /a:/b -e A=1 box:1 sleep 5",
            "/usr/bin/podman create --name web -tv /a:/b -eA --publish 80:80 --publish=81:81 --replace box:1 sleep 5",
        ] {
            assert_eq!(parse(&words(other)), parse(&words(long)), "{other}");
        }
        assert_ne!(
            parse(&words("podman run --privileged box:1 sleep 5")),
            parse(&words("podman run box:1 sleep 5"))
        );
    }
}
