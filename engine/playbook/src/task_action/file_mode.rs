//! Detects file modes that are mistakenly written as decimal numbers.

use crate::short_name;
use language::diagnostic::Diagnostic;
use language::yaml::{Data, Node};
use modules::registry;
use protocol::arguments::ArgumentType;

/// Returns a warning for a file mode such as `644`. YAML parses it as a decimal number, so the file
/// gets different permissions than intended.
pub(super) fn decimal_mode_warning(module: &str, name: &str, value: &Node) -> Option<Diagnostic> {
    let Data::Int(number) = value.data() else { return None };
    let location = value.place();
    let line = location.source.line(location.line)?;
    let written: String = line
        .chars()
        .skip((location.column as usize).saturating_sub(1))
        .take_while(char::is_ascii_digit)
        .collect();
    let intended_mode = u32::from_str_radix(&written, 8)
        .ok()
        .filter(|_| !written.starts_with('0') && (3..5).contains(&written.len()))?;
    // In an intended octal mode, the group has no more permissions than the owner, and others have
    // no more than the group.
    let (owner, group, others) =
        (intended_mode >> 6 & 7, intended_mode >> 3 & 7, intended_mode & 7);
    let is_plausible_octal = group & !owner == 0 && others & !group == 0;
    let is_mode = match registry::find(short_name(module)) {
        Some(module) => (module.arguments)()
            .iter()
            .any(|argument| argument.name == name && argument.kind == ArgumentType::of("mode")),
        None => name == "mode" && short_name(module) == "template",
    };
    (is_plausible_octal && is_mode).then(|| {
        let warning = Diagnostic::input(format!(
            "`{name}: {written}` is a decimal number, so the mode is {number:04o}"
        ))
        .at(location);
        warning.hint(format!("write `{name}: \"{written:0>4}\"`"))
    })
}

#[cfg(test)]
mod tests {
    use super::decimal_mode_warning;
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
                "`mode: {written}` is a decimal number, so the mode is {mode} write `mode: \"{written:0>4}\"`"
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
}
