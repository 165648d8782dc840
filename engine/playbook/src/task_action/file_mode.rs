//! Detects file modes that are mistakenly written as decimal numbers.

use crate::short_name;
use host::files::Mode;
use language::diagnostic::Diagnostic;
use language::yaml::{Data, Node};
use modules::registry;
use protocol::arguments::ArgumentType;

/// Returns a number's digits as they are written.
fn written_digits(value: &Node) -> Option<String> {
    let location = value.place();
    let line = location.source.line(location.line)?;
    let rest = line.chars().skip((location.column as usize).saturating_sub(1));
    Some(rest.take_while(char::is_ascii_digit).collect())
}

fn is_mode_argument(module: &str, name: &str) -> bool {
    match registry::find(short_name(module)) {
        Some(module) => (module.arguments)()
            .iter()
            .any(|argument| argument.name == name && argument.kind == ArgumentType::of("mode")),
        None => name == "mode" && short_name(module) == "template",
    }
}

/// Returns an octal mode as a string if a module would take its number for a decimal mode: `0764`
/// is the number 500.
pub(super) fn unambiguous_mode(module: &str, name: &str, value: &Node) -> Option<Node> {
    let Data::Int(number) = value.data() else { return None };
    Mode::from_decimal(u32::try_from(*number).ok()?)?;
    let written = written_digits(value)?;
    (written.starts_with('0') && is_mode_argument(module, name))
        .then(|| Node::new(value.place().clone(), Data::Str(format!("{number:04o}").into())))
}

/// Returns a warning for a file mode such as `644`, which YAML parses as a decimal number.
pub(super) fn decimal_mode_warning(module: &str, name: &str, value: &Node) -> Option<Diagnostic> {
    let Data::Int(number) = value.data() else { return None };
    let (location, written) = (value.place(), written_digits(value)?);
    let intended_mode = u32::from_str_radix(&written, 8)
        .ok()
        .filter(|_| !written.starts_with('0') && (3..5).contains(&written.len()))?;
    // In an intended octal mode, the group has no more permissions than the owner, and others have
    // no more than the group.
    let (owner, group, others) =
        (intended_mode >> 6 & 7, intended_mode >> 3 & 7, intended_mode & 7);
    let is_plausible_octal = group & !owner == 0 && others & !group == 0;
    (is_plausible_octal && is_mode_argument(module, name)).then(|| {
        let warning = Diagnostic::input(format!(
            "`{name}: {written}` is a decimal number, which Ansible reads as the mode {number:04o}"
        ))
        .at(location);
        warning.hint(format!("write `{name}: \"{written:0>4}\"`"))
    })
}

#[cfg(test)]
mod tests {
    use super::{decimal_mode_warning, unambiguous_mode};
    use language::source::Source;
    use language::yaml;

    fn warning(module: &str, name: &str, written: &str) -> Option<String> {
        let source = Source::new("site.yaml", format!("{name}: {written}\n"));
        let node = yaml::parse(&source).unwrap().nodes.remove(0);
        decimal_mode_warning(module, name, node.get(name).unwrap())
            .map(|warning| format!("{} {}", warning.summary, warning.hints.join(" ")))
    }

    #[test]
    fn mode_without_leading_zero_warns() {
        let reported = |written, mode| {
            Some(format!(
                "`mode: {written}` is a decimal number, which Ansible reads as the mode {mode} write `mode: \"{written:0>4}\"`"
            ))
        };
        for (written, expected) in [
            ("644", reported("644", "1204")),
            ("755", reported("755", "1363")),
            ("1777", reported("1777", "3361")),
            ("0644", None),
            ("\"644\"", None),
            // The decimal values of 0644 and 0755.
            ("420", None),
            ("493", None),
        ] {
            assert_eq!(warning("ansible.builtin.copy", "mode", written), expected, "{written}");
        }
        assert_eq!(warning("debug", "mode", "644"), None);
        assert!(
            warning("template", "mode", "600").is_some()
                && warning("copy", "directory_mode", "755").is_some()
        );
    }

    #[test]
    fn an_octal_mode_that_looks_decimal_becomes_a_string() {
        for (written, expected) in [("0764", Some("0764")), ("500", None), ("0644", None)] {
            let source = Source::new("site.yaml", format!("mode: {written}\n"));
            let node = yaml::parse(&source).unwrap().nodes.remove(0);
            let mode = unambiguous_mode("copy", "mode", node.get("mode").unwrap());
            assert_eq!(mode.as_ref().and_then(|mode| mode.as_str()), expected);
        }
    }
}
