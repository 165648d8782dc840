//! Version comparison, for the `version` test and the `version_sort` filter.

use super::patterns::compile_pattern;
use crate::template::values::call_arguments::Call;
use crate::template::values::convert::to_plain_data;
use crate::template::values::errors::template_error;
use crate::template::values::{integers, unicode};
use minijinja::Error;
use num_bigint::BigUint;
use protocol::value::Value;
use std::cmp::Ordering;

/// A version component: a number or a word.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Component {
    Word(String),
    Number(BigUint),
}

fn parse_component(text: &str) -> Component {
    let number =
        text.bytes().all(|byte| byte.is_ascii_digit()).then(|| integers::parse(text, 10)).flatten();
    number.map_or_else(
        || Component::Word(text.to_owned()),
        |number| Component::Number(number.into_parts().1),
    )
}

/// Splits a version into runs of digits, of lower-case letters and of other characters, dropping
/// the dots.
fn split_components(text: &str) -> Vec<Component> {
    let class = |c: &char| (c.is_ascii_digit(), c.is_ascii_lowercase(), *c == '.');
    let characters: Vec<char> = unicode::ascii_digits(text).chars().collect();
    characters
        .chunk_by(|a, b| class(a) == class(b))
        .filter(|run| run[0] != '.')
        .map(|run| parse_component(&String::from_iter(run)))
        .collect()
}

/// Returns the sort key of a semantic version (semver.org, section 11): its release, whether it is
/// final, and its pre-release, in which numbers precede words. Build metadata is ignored.
fn semver_key(text: &str) -> (Vec<Component>, bool, Vec<(bool, Component)>) {
    let text = text.split('+').next().unwrap_or_default();
    let (release, pre) = text.split_once('-').map_or((text, None), |(r, p)| (r, Some(p)));
    let identifiers = pre.into_iter().flat_map(|pre| pre.split('.')).map(parse_component);
    (
        split_components(release),
        pre.is_none(),
        identifiers
            .map(|identifier| (matches!(identifier, Component::Word(_)), identifier))
            .collect(),
    )
}

/// Compares two versions piece by piece, like Python's `LooseVersion`.
pub(crate) fn compare_loose(a: &str, b: &str) -> Ordering {
    split_components(a).cmp(&split_components(b))
}

/// The sort key of a PEP 440 version.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Pep440 {
    epoch: BigUint,
    release: Vec<BigUint>,
    pre: (Phase, BigUint),
    post: Option<BigUint>,
    is_not_dev: bool,
    dev: BigUint,
    local: Vec<Component>,
}

#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Development,
    Alpha,
    Beta,
    Candidate,
    #[default]
    Final,
}

/// Parses a well-formed PEP 440 version.
fn pep440_key(text: &str) -> Pep440 {
    let text = text.trim().to_lowercase();
    let text = text.trim_start_matches('v');
    let (text, local) = text.split_once('+').unwrap_or((text, ""));
    let (epoch, text) = text.split_once('!').unwrap_or(("0", text));
    let (release, suffix) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    let number = |digits: &str| integers::parse(digits, 10).map(|number| number.into_parts().1);
    let mut key = Pep440 {
        epoch: number(epoch).unwrap_or_default(),
        release: release.split('.').filter_map(number).collect(),
        is_not_dev: true,
        local: local
            .split(['-', '_', '.'])
            .filter(|part| !part.is_empty())
            .map(parse_component)
            .collect(),
        ..Pep440::default()
    };
    while key.release.pop_if(|last| *last == BigUint::ZERO).is_some() {}
    let mut parts = split_components(&suffix.replace(['-', '_'], ".")).into_iter().peekable();
    while let Some(part) = parts.next() {
        let word = match part {
            Component::Word(word) => word,
            // `1.0-2` is a post-release.
            Component::Number(number) => {
                key.post = Some(number);
                continue;
            }
        };
        let number = match parts.next_if(|next| matches!(next, Component::Number(_))) {
            Some(Component::Number(number)) => number,
            _ => BigUint::ZERO,
        };
        match word.as_str() {
            "a" | "alpha" => key.pre = (Phase::Alpha, number),
            "b" | "beta" => key.pre = (Phase::Beta, number),
            "post" | "rev" | "r" => key.post = Some(number),
            "dev" => (key.is_not_dev, key.dev) = (false, number),
            _ => key.pre = (Phase::Candidate, number),
        }
    }
    if !key.is_not_dev && key.post.is_none() && key.pre.0 == Phase::Final {
        key.pre.0 = Phase::Development;
    }
    key
}

/// Returns the sort key of a strict version such as `1.2.3b1`: three numbers, whether it is final
/// (an alpha or beta sorts first), and its suffix.
fn strict_key(text: &str) -> ([u64; 3], bool, Vec<Component>) {
    let end = text.find(['a', 'b']).unwrap_or(text.len());
    let mut numbers = text[..end].split('.').map(|n| n.parse().unwrap_or_default());
    let mut next = || numbers.next().unwrap_or_default();
    ([next(), next(), next()], end == text.len(), split_components(&text[end..]))
}

/// Rejects a string that is not a valid version of this kind. Every string is a valid loose
/// version.
fn validate(kind: &str, text: &str) -> Result<(), Error> {
    let (pattern, message) = match kind {
        "strict" => (r"\A\d+\.\d+(?:\.\d+)?(?:[ab]\d+)?\z", "invalid version number"),
        // semver.org, section 2 and 9 to 11.
        "semver" | "semantic" => (
            concat!(
                r"\A(?:0|[1-9]\d*)(?:\.(?:0|[1-9]\d*)){2}",
                r"(?:-(?:0|[1-9]\d*|\d*[A-Za-z-][\dA-Za-z-]*)(?:\.(?:0|[1-9]\d*|\d*[A-Za-z-][\dA-Za-z-]*))*)?",
                r"(?:\+[\dA-Za-z-]+(?:\.[\dA-Za-z-]+)*)?\z"
            ),
            "invalid semantic version",
        ),
        // PEP 440, appendix B.
        "pep440" => (
            concat!(
                r"(?i)\A\s*v?(?:\d+!)?\d+(?:\.\d+)*(?:[-_.]?(?:alpha|a|beta|b|preview|pre|c|rc)[-_.]?\d*)?",
                r"(?:-\d+|[-_.]?(?:post|rev|r)[-_.]?\d*)?(?:[-_.]?dev[-_.]?\d*)?(?:\+[a-z0-9]+(?:[-_.][a-z0-9]+)*)?\s*\z"
            ),
            "Invalid version:",
        ),
        _ => return Ok(()),
    };
    let is_valid = compile_pattern(pattern, false, false)?.is_match(text).unwrap_or(false);
    if is_valid {
        Ok(())
    } else {
        Err(template_error(format!("Version comparison failed: {message} '{text}'")))
    }
}

/// Implements `version(other, operator, strict, version_type)`.
pub(crate) fn version_test(call: &Call) -> Result<bool, Error> {
    let (a, b) =
        (to_plain_data(&call.value)?.to_string(), call.required_data(0, "version")?.to_string());
    let operator = call.text(1, "operator")?.unwrap_or_else(|| "eq".into());
    let kind = match (call.data(2, "strict")?, call.text(3, "version_type")?) {
        (Some(strict), None) if strict.truthy() => Some("strict".to_owned()),
        (None | Some(Value::Null), kind) | (Some(_), kind @ None) => kind,
        (Some(_), Some(_)) => {
            return Err(template_error("Cannot specify both 'strict' and 'version_type'"));
        }
    };
    if a.is_empty() || b.is_empty() {
        let subject = if a.is_empty() {
            "Input version value"
        } else {
            "Version parameter to compare against"
        };
        return Err(template_error(format!("{subject} cannot be empty")));
    }
    if let Some(kind) = &kind {
        validate(kind, &a).and_then(|()| validate(kind, &b))?;
    }
    let order = match kind.as_deref() {
        Some("semver" | "semantic") => semver_key(&a).cmp(&semver_key(&b)),
        Some("pep440") => pep440_key(&a).cmp(&pep440_key(&b)),
        Some("strict") => strict_key(&a).cmp(&strict_key(&b)),
        Some("loose") | None => {
            let first_difference =
                split_components(&a).into_iter().zip(split_components(&b)).find(|(x, y)| x != y);
            if let Some((x, y)) = first_difference
                .filter(|(x, y)| std::mem::discriminant(x) != std::mem::discriminant(y))
            {
                let kind =
                    |p: &Component| if matches!(p, Component::Word(_)) { "str" } else { "int" };
                let message = format!(
                    "'<' not supported between instances of '{}' and '{}'",
                    kind(&x),
                    kind(&y)
                );
                return Err(template_error(format!(
                    "Version comparison failed: {message}: {a} and {b}"
                )));
            }
            compare_loose(&a, &b)
        }
        Some(other) => {
            let choices = "'loose', 'strict', 'semver', 'semantic', 'pep440'";
            return Err(template_error(format!(
                "Invalid version type ({other}). Must be one of {choices}"
            )));
        }
    };
    Ok(match operator.as_str() {
        "==" | "=" | "eq" => order.is_eq(),
        "!=" | "<>" | "ne" => order.is_ne(),
        "<" | "lt" => order.is_lt(),
        "<=" | "le" => order.is_le(),
        ">" | "gt" => order.is_gt(),
        ">=" | "ge" => order.is_ge(),
        other => {
            let choices =
                "'==', '=', 'eq', '<', 'lt', '<=', 'le', '>', 'gt', '>=', 'ge', '!=', '<>', 'ne'";
            return Err(template_error(format!(
                "Invalid operator type ({other}). Must be one of {choices}"
            )));
        }
    })
}
