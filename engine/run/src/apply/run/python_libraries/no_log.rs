//! Finds the options that a Python module declares with `no_log`, without running it.

use std::collections::BTreeSet;

/// Returns the names and aliases of the options that a source declares with `no_log`, among other
/// words. Returns `None` if it sets `no_log` in a way that does not show the option.
pub(super) fn declared_names(source: &str) -> Option<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for (at, keyword) in source.match_indices("no_log") {
        let (before, after) = (&source[..at], &source[at + keyword.len()..]);
        let unquoted = after.trim_start_matches(['\'', '"', ']', ' ']);
        let value = match unquoted.strip_prefix(':') {
            // Without quotes, it is the YAML of the module's examples.
            Some(value) => after.starts_with(['\'', '"']).then_some(value),
            None => unquoted.strip_prefix('='),
        };
        if value.is_none_or(|value| value.trim_start().starts_with("False")) {
            continue;
        }
        let start = enclosing_bracket(before)?;
        names.insert(option_name(&before[..start])?.to_owned());
        let declaration = &source[start..at + closing_bracket(&source[at..])?];
        for aliases in declaration.split("aliases").skip(1) {
            let list = aliases.split([']', ')']).next().unwrap_or_default();
            names.extend(list.split(|c| !is_name(c)).map(str::to_owned));
        }
    }
    names.remove("");
    Some(names)
}

fn is_name(c: char) -> bool {
    c.is_alphanumeric() || "_-".contains(c)
}

/// Returns the name in `name=dict`, `'name': ` or `spec['name'] = `, at the end of a text.
fn option_name(text: &str) -> Option<&str> {
    let text = text.trim_end();
    let target = text.strip_suffix("dict").unwrap_or(text).trim_end().strip_suffix([':', '='])?;
    let unquoted = target.trim_end().trim_end_matches(['\'', '"', ']']);
    let name = unquoted.rsplit(|c| !is_name(c)).next()?;
    let before = &unquoted[..unquoted.len() - name.len()];
    // A declaration in a variable of its own may serve any option.
    let is_quoted = before.ends_with(['\'', '"']);
    let is_keyword = unquoted == target.trim_end()
        && text[target.len()..].starts_with('=')
        && enclosing_bracket(before).is_some();
    (is_quoted || is_keyword).then_some(name)
}

/// Returns the position of the last bracket that is still open, within the last statement.
fn enclosing_bracket(text: &str) -> Option<usize> {
    // Brackets in the documentation above need not be balanced.
    let start = ["\ndef ", "\nclass ", "\nimport ", "\nfrom "].map(|it| text.rfind(it));
    let start = start.into_iter().flatten().max().unwrap_or_default();
    let reversed = text[start..].char_indices().rev();
    first_unmatched(reversed, "([{", ")]}").map(|at| start + at)
}

fn closing_bracket(text: &str) -> Option<usize> {
    first_unmatched(text.char_indices(), ")]}", "([{")
}

fn first_unmatched(
    characters: impl Iterator<Item = (usize, char)>,
    wanted: &str,
    opposite: &str,
) -> Option<usize> {
    let mut depth = 0;
    for (at, c) in characters {
        depth += i32::from(opposite.contains(c)) - i32::from(wanted.contains(c));
        if depth < 0 {
            return Some(at);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    #[test]
    fn finds_the_options_or_admits_that_it_cannot() {
        for (source, expected) in [
            ("spec = dict(a=dict(type='str'), pin=dict(choices=[1], no_log=True))", Some("pin")),
            ("spec = {'pin': {'no_log': True, 'aliases': ['code', 'p']}}", Some("code p pin")),
            ("spec['pin'] = dict(no_log=hide)", Some("pin")),
            ("spec = dict(key=dict(no_log=False))\n# no_log: true", Some("")),
            ("hidden = dict(no_log=True)\nspec = dict(pin=hidden)", None),
            ("spec[name] = dict(no_log=True)", None),
            ("spec = {name: dict(no_log=True) for name in names}", None),
            ("spec['pin']['no_log'] = True", None),
            ("spec = dict(pin=option(no_log=True))", None),
        ] {
            let names = super::declared_names(source).map(|it| Vec::from_iter(it).join(" "));
            assert_eq!(names.as_deref(), expected, "{source}");
        }
    }
}
