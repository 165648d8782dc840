//! Renders a task's sections as a unit file.

use super::Args;
use host::files::edit::lines::{require_single_field, require_single_line};
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};

/// Returns the unit file's content.
pub(super) fn render_unit(args: &Args) -> Result<String, ModuleError> {
    let service = with_command_line(args)?;
    let sections = [
        ("Unit", &args.unit),
        ("Service", &service),
        ("Socket", &args.socket),
        ("Timer", &args.timer),
        ("Install", &args.install),
    ];
    let has_sections = sections.iter().any(|(_, s)| s.is_some());
    match &args.content {
        Some(_) if has_sections => {
            Err(ModuleError::failed("`systemd_unit` takes either `content` or sections, not both"))
        }
        Some(content) if content.ends_with('\n') => Ok(content.clone()),
        Some(content) => Ok(format!("{content}\n")),
        None if !has_sections => Err(Failure::new(format!(
            "`systemd_unit` needs a definition of the unit {}",
            args.name
        ))
        .hint("set `content`, or sections such as `service: {ExecStart: …}`")
        .into()),
        None => {
            let rendered =
                sections.iter().filter_map(|(name, s)| s.as_ref().map(|s| render_section(name, s)));
            Ok(rendered.collect::<Result<Vec<_>, _>>()?.join("\n"))
        }
    }
}

/// Returns the `[Service]` section, with `argv` as its `ExecStart`.
fn with_command_line(args: &Args) -> Result<Option<Map>, ModuleError> {
    let Some(argv) = &args.argv else { return Ok(args.service.clone()) };
    let mut service = args.service.clone().unwrap_or_default();
    if service.contains_key("ExecStart") {
        return Err(ModuleError::failed("`argv` and `ExecStart` exclude each other"));
    }
    let word = |word: &Value| match word.reveal() {
        Value::List(_) | Value::Map(_) | Value::Null => Err(ModuleError::failed(format!(
            "an item of `argv` must be a string, not a {}",
            word.type_name()
        ))),
        Value::Bool(flag) => Ok(flag.to_string()),
        word => Ok(word.to_string()),
    };
    let words =
        argv.as_list().unwrap_or_default().iter().map(word).collect::<Result<Vec<_>, _>>()?;
    // systemd reads some characters before the program as options.
    let is_program =
        |word: &String| word.starts_with(|c: char| c == '/' || c == '_' || c.is_alphanumeric());
    let Some((program, arguments)) = words.split_first().filter(|(program, _)| is_program(program))
    else {
        return Err(ModuleError::failed("`argv` must be a list that starts with the program"));
    };
    let arguments = arguments.iter().map(|argument| argument.replace('$', "$$"));
    let is_plain = |word: &str| {
        !word.is_empty()
            && word.chars().all(|c| c.is_ascii_alphanumeric() || "/_-.,:=@+".contains(c))
    };
    let words = [program.clone()].into_iter().chain(arguments);
    let words: Vec<String> =
        words.map(|word| if is_plain(&word) { word } else { quoted(&word) }).collect();
    service.insert("ExecStart".into(), words.join(" ").into());
    Ok(Some(service))
}

/// Renders one section of a unit file. A list repeats its key.
fn render_section(name: &str, entries: &Map) -> Result<String, ModuleError> {
    let mut text = format!("[{name}]\n");
    for (key, value) in entries {
        let key = key.to_string();
        let key = require_single_field(&key, |c| c == '=' || c == '[')?;
        for item in value.as_list().unwrap_or(std::slice::from_ref(value)) {
            let values = match item.as_map() {
                Some(variables) if key == "Environment" => {
                    variables.iter().map(|(name, value)| render_variable(name, value)).collect()
                }
                _ => vec![render_value(key, item)],
            };
            for value in values {
                text.push_str(&format!("{key}={}\n", value?));
            }
        }
    }
    Ok(text)
}

/// Renders one value of the setting `key`. YAML reads some of systemd's words and numbers as other
/// types, which are converted back if that is unambiguous.
fn render_value(key: &str, value: &Value) -> Result<String, ModuleError> {
    let is_octal = key == "UMask" || key.ends_with("Mode");
    match value.reveal() {
        Value::List(_) | Value::Map(_) => Err(Failure::new(format!(
            "a value of `{key}` cannot be a {}",
            value.type_name()
        ))
        .hint("write it as a string, as in a unit file. Only `Environment` takes a dictionary")
        .into()),
        Value::Bool(false) if key == "Restart" => Ok("no".into()),
        Value::Bool(flag) => Ok(flag.to_string()),
        Value::Null if matches!(key, "StandardInput" | "StandardOutput" | "StandardError") => {
            Ok("null".into())
        }
        Value::Null => Ok(String::new()),
        // 63 may have been written as `63` or as `0077`. No usual mode turns into 600 to 777.
        Value::Int(number) if is_octal && !matches!(number, 0..=7 | 600..=777) => {
            Err(Failure::new(format!(
                "`{key}` is the number {number}, but systemd expects octal digits"
            ))
            .hint(format!("quote the value, as in `{key}: \"0027\"`"))
            .into())
        }
        value => render_text(key, &value.to_string()),
    }
}

/// Renders text, whose lines are continued with backslashes.
fn render_text(key: &str, text: &str) -> Result<String, ModuleError> {
    let mut lines = Vec::new();
    for line in text.trim_end().split('\n') {
        let line = require_single_line(line)?.trim_end_matches(' ');
        // Two backslashes are a literal one, and a single one continues the line.
        let is_continued = line.chars().rev().take_while(|c| *c == '\\').count() % 2 == 1;
        lines.push(if is_continued { line[..line.len() - 1].trim_end_matches(' ') } else { line });
    }
    // systemd skips a comment, so after a final one it continues with the next setting.
    let continued = &lines[1..];
    if continued.iter().any(|line| line.trim_start().starts_with(';'))
        || continued.last().is_some_and(|line| line.trim_start().starts_with('#'))
    {
        return Err(Failure::new(format!("systemd would read a line of `{key}` as a comment"))
            .hint("do not start a line with `;`, or the last line with `#`")
            .into());
    }
    Ok(lines.join(" \\\n  "))
}

/// Renders an environment variable so that the service gets exactly its text.
fn render_variable(name: &Value, value: &Value) -> Result<String, ModuleError> {
    let name = name.to_string();
    let name = require_single_field(&name, |c| c == '=')?;
    let value = match value.reveal() {
        Value::List(_) | Value::Map(_) => {
            return Err(ModuleError::failed(format!(
                "the variable {name} in `Environment` must be a string, not a {}",
                value.type_name()
            )));
        }
        Value::Bool(flag) => flag.to_string(),
        Value::Null => String::new(),
        value => value.to_string(),
    };
    Ok(quoted(&format!("{name}={value}")))
}

/// Quotes a word so that systemd neither splits it nor expands a specifier in it.
fn quoted(word: &str) -> String {
    let mut quoted = String::from('"');
    for c in word.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            '%' => quoted.push_str("%%"),
            c if c.is_ascii_control() => quoted.push_str(&format!("\\x{:02x}", u32::from(c))),
            c => quoted.push(c),
        }
    }
    quoted + "\""
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;

    fn args(json: &str) -> Args {
        let json: serde_json::Value = serde_json::from_str(json).unwrap();
        Args::parse("systemd_unit", Value::from_json(&json).as_map().unwrap()).unwrap()
    }

    #[test]
    fn sections_become_a_file() {
        let given = args(
            r#"{"name": "x", "install": {"WantedBy": "multi-user.target"}, "unit": {"Description": "X"},
                "service": {"ExecStart": "/bin/x", "Environment": ["A=1", "B=2"], "RemainAfterExit": true, "LimitNOFILE": 10}}"#,
        );
        assert_eq!(
            render_unit(&given).unwrap(),
            "[Unit]\nDescription=X\n\n[Service]\nExecStart=/bin/x\nEnvironment=A=1\nEnvironment=B=2\nRemainAfterExit=true\nLimitNOFILE=10\n\n[Install]\nWantedBy=multi-user.target\n"
        );
    }

    #[test]
    fn values_add_no_lines() {
        let unit_text = render_unit(&args(
            r#"{"name": "x", "service": {"ExecStart": "/bin/x\n--port 80\n", "Nice": "5\\"}}"#,
        ))
        .unwrap();
        assert_eq!(unit_text, "[Service]\nExecStart=/bin/x \\\n  --port 80\nNice=5\n");
        for wrong in [
            r#"{"User": "a\rExecStart=/bin/y"}"#,
            r#"{"User=a\nNice": "1"}"#,
            r#"{"[Install]": "1"}"#,
        ] {
            assert!(
                render_unit(&args(&format!(r#"{{"name": "x", "service": {wrong}}}"#))).is_err(),
                "{wrong}"
            );
        }
    }

    #[test]
    fn values_of_other_yaml_types_keep_their_meaning() {
        let given = args(
            r#"{"name": "x", "service": {"Environment": [{"A": "50% \"b\"\\\n", "N": 1}, "C=%i"],
                "Restart": false, "StandardOutput": null, "ExecStop": null, "UMask": "0027",
                "StateDirectoryMode": 750, "ExecStart": "/bin/x a\\\\"}}"#,
        );
        insta::assert_snapshot!(render_unit(&given).unwrap(), @r#"
        [Service]
        Environment="A=50%% \"b\"\\\x0a"
        Environment="N=1"
        Environment=C=%i
        Restart=no
        StandardOutput=null
        ExecStop=
        UMask=0027
        StateDirectoryMode=750
        ExecStart=/bin/x a\\
        "#);
    }

    #[test]
    fn values_that_systemd_would_misread_are_refused() {
        for wrong in [
            r#"{"ExecStart": {"cmd": "/bin/x"}}"#,
            r#"{"ExecStart": [["/bin/x", "-v"]]}"#,
            r#"{"Environment": {"A": ["b"]}}"#,
            r#"{"Environment": {"A=b": "c"}}"#,
            r#"{"UMask": 63}"#,
            r#"{"ExecStart": "/bin/x\n# -v", "User": "app"}"#,
            r#"{"ExecStart": "/bin/x\n; /bin/y\n-v"}"#,
        ] {
            let given = args(&format!(r#"{{"name": "x", "service": {wrong}}}"#));
            assert!(render_unit(&given).is_err(), "{wrong}");
        }
    }

    #[test]
    fn content_and_sections_exclude_each_other() {
        assert!(render_unit(&args(r#"{"name": "x", "content": "a", "unit": {}}"#)).is_err());
        assert!(render_unit(&args(r#"{"name": "x"}"#)).is_err());
        assert_eq!(
            render_unit(&args(r#"{"name": "x", "content": "[Unit]"}"#)).unwrap(),
            "[Unit]\n"
        );
    }
}
