//! Shell quoting and word splitting.

pub use formats::shell::quoted as quote;
pub use language::commands::split_args;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_as_a_shell() {
        let table: &[(&str, &[&str])] = &[
            ("", &[]),
            ("  -J jump  ", &["-J", "jump"]),
            (
                "-o ProxyCommand=\"ssh -W %h:%p -q bastion\"",
                &["-o", "ProxyCommand=ssh -W %h:%p -q bastion"],
            ),
            ("-o 'ProxyCommand ssh \"a b\"'", &["-o", "ProxyCommand ssh \"a b\""]),
            (r"a\ b '' c", &["a b", "", "c"]),
            (r#""a\"b\x""#, &[r#"a"b\x"#]),
        ];
        for (line, words) in table {
            assert_eq!(split_args(line).unwrap(), *words, "{line}");
        }
        for bad in ["'a", "\"a", "a\\"] {
            assert!(split_args(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn quoted_words_round_trip() {
        for word in ["", "plain", "a b", "it's", "$HOME", "a\"b", "back\\slash", "new\nline", "ünï"]
        {
            assert_eq!(split_args(&quote(word)).unwrap(), [word]);
            let out = std::process::Command::new("sh")
                .args(["-c", &format!("printf %s {}", quote(word))])
                .output()
                .unwrap();
            assert_eq!(String::from_utf8_lossy(&out.stdout), word);
        }
    }
}
