//! Translates dnf 4's options for dnf 5, according to dnf5-changes-from-dnf4(7).

/// Returns the dnf 5 options for the subcommand `verb`.
pub(super) fn translate_options(verb: &str, options: Vec<String>) -> Vec<String> {
    let is_upgrade = verb.starts_with("upgrade");
    let set = |setting: &str| format!("--setopt={setting}");
    let mut translated = Vec::new();
    for option in options {
        match option.split_once('=').unwrap_or((&option, "")) {
            ("--disableexcludes", "all") => translated.push(set("disable_excludes=*")),
            ("--disableexcludes", id) => translated.push(set(&format!("disable_excludes={id}"))),
            ("--downloaddir", path) => translated.push(set(&format!("destdir={path}"))),
            ("--setopt", "strict=False") => {
                translated.extend(["skip_broken=True", "skip_unavailable=True"].map(set));
            }
            ("--best", _) => translated.push(set("best=True")),
            ("--nobest", _) => translated.push(set("best=False")),
            ("--allowerasing", _) if verb != "install" && !is_upgrade => {}
            _ => translated.push(option),
        }
    }
    // dnf 5 refuses the whole upgrade if one name matches no installed package.
    translated.extend(is_upgrade.then(|| set("skip_unavailable=True")));
    translated
}

#[cfg(test)]
mod tests {
    use super::translate_options;

    #[test]
    fn dropped_options_become_settings() {
        for (verb, given, expected) in [
            ("install", "-y --disableexcludes=all", "-y --setopt=disable_excludes=*"),
            ("install", "--disableexcludes=k8s", "--setopt=disable_excludes=k8s"),
            (
                "install",
                "--setopt=strict=False",
                "--setopt=skip_broken=True --setopt=skip_unavailable=True",
            ),
            ("remove", "--allowerasing --nobest", "--setopt=best=False"),
            ("upgrade", "--allowerasing", "--allowerasing --setopt=skip_unavailable=True"),
        ] {
            let given = given.split(' ').map(String::from).collect();
            assert_eq!(translate_options(verb, given).join(" "), expected);
        }
    }
}
