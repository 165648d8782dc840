//! The contract for modules that edit part of a text file: they preserve the surrounding bytes,
//! whatever the encoding and line endings, and no value can inject a line. Add any new module of
//! this kind to [`edit_cases`].

use contract::module::Module;
use contract::test_support::{ModuleHarness, SeededRandom, merge_arguments};
use protocol::outcome::ModuleError;
use serde_json::{Value, json};

/// A module, and how it adds, changes and removes its part of `/scratch/f`.
struct EditCase {
    module: &'static Module,
    /// The arguments shared by all three steps.
    common: Value,
    /// Each step's additional arguments, in order.
    steps: Vec<Value>,
    /// Templates for unrelated records and comments. `%` is replaced with letters in any encoding.
    unrelated_lines: &'static [&'static str],
    /// Whether the last step restores the original file.
    restores_original: bool,
    /// Arguments that may legitimately contain several lines.
    multiline_arguments: &'static [&'static str],
}

const KEY: &str = "AAAAC3NzaC1lZDI1NTE5AAAAIKPbpMDtcJgmI8XRUSwXMxbVo5ep5CkGdNz1tQhMBM3c";

fn edit_cases() -> Vec<EditCase> {
    let row = |module, common, steps: [Value; 3], unrelated_lines| EditCase {
        module,
        common,
        steps: steps.to_vec(),
        unrelated_lines,
        restores_original: true,
        multiline_arguments: &[],
    };
    vec![
        EditCase {
            multiline_arguments: &["line"],
            ..row(
                &system::files::edit::lineinfile::MODULE,
                json!({"path": "/scratch/f", "regexp": "^x="}),
                [json!({"line": "x=1"}), json!({"line": "x=2\n"}), json!({"state": "absent"})],
                &["%=%", "% %"],
            )
        },
        EditCase {
            multiline_arguments: &["block"],
            ..row(
                &system::files::edit::blockinfile::MODULE,
                json!({"path": "/scratch/f"}),
                [
                    json!({"block": "x=1\n"}),
                    json!({"block": "x=2\ny=\u{e9}"}),
                    json!({"state": "absent"}),
                ],
                &["%=%", "# BEGIN %"],
            )
        },
        row(
            &system::files::edit::ini_file::MODULE,
            json!({"path": "/scratch/f", "section": "s", "option": "x"}),
            [
                json!({"value": "1"}),
                json!({"value": "2\n", "no_extra_spaces": true}),
                json!({"state": "absent"}),
            ],
            &["% = %", "w =\n  %\n  %", "%=% \\\n  %", ";%"],
        ),
        row(
            &system::services::cron::MODULE,
            json!({"cron_file": "/scratch/f", "name": "x y\n", "user": "root"}),
            [
                json!({"job": "true"}),
                json!({"job": "false\n", "hour": "3"}),
                json!({"state": "absent"}),
            ],
            &["5 4 * * * root /srv/%", "#Ansible: %\n* * * * * daemon %", "W=%"],
        ),
        row(
            &system::accounts::authorized_key::MODULE,
            json!({"path": "/scratch/f", "user": "root", "manage_dir": false, "key": format!("ssh-ed25519 {KEY} x")}),
            [
                json!({}),
                json!({"comment": "y", "key_options": "no-pty"}),
                json!({"state": "absent"}),
            ],
            &["ssh-rsa AAAA% %", "command=\"% %\" ssh-rsa AAAA%"],
        ),
        row(
            &system::network::known_hosts::MODULE,
            json!({"path": "/scratch/f", "name": "x"}),
            [
                json!({"key": "x ssh-rsa AAAA"}),
                json!({"key": "x ssh-rsa BBBB\n"}),
                json!({"state": "absent"}),
            ],
            &["% ssh-rsa AAAA% %", "w,% ssh-ed25519 AAAA"],
        ),
        EditCase {
            restores_original: false,
            ..row(
                &system::accounts::pam_limits::MODULE,
                json!({"dest": "/scratch/f", "domain": "x", "limit_type": "soft", "limit_item": "nofile"}),
                [
                    json!({"value": "1"}),
                    json!({"value": "2", "comment": "y\n"}),
                    json!({"value": "3"}),
                ],
                &["% soft nofile 10", "x - nofile 5 # %"],
            )
        },
        row(
            &system::accounts::pamd::MODULE,
            json!({"path": "/scratch", "name": "f", "type": "auth", "control": "required", "module_path": "pam_x.so"}),
            [
                json!({"module_path": "pam_w.so", "state": "after", "new_type": "auth", "new_control": "required", "new_module_path": "pam_x.so"}),
                json!({"module_arguments": "a b"}),
                json!({"state": "absent"}),
            ],
            &["auth required pam_%.so %", "@include %", "session optional pam_%.so \\\n  %"],
        ),
        row(
            &system::storage::mount::MODULE,
            json!({"fstab": "/scratch/f", "path": "/mnt/x y", "src": "/dev/x", "fstype": "ext4"}),
            [
                json!({"state": "present"}),
                json!({"state": "present", "opts": "ro"}),
                json!({"state": "absent_from_fstab"}),
            ],
            &["/srv/% /mnt/% none bind,noauto 0 0", "LABEL=% none swap sw"],
        ),
        row(
            &system::storage::crypttab::MODULE,
            json!({"path": "/scratch/f", "name": "x"}),
            [
                json!({"state": "present", "backing_device": "/dev/x"}),
                json!({"state": "opts_present", "opts": "luks"}),
                json!({"state": "absent"}),
            ],
            &["% UUID=% none luks", "%  /dev/%"],
        ),
        row(
            &system::settings::sysctl::MODULE,
            json!({"sysctl_file": "/scratch/f", "name": "x.y", "reload": false}),
            [json!({"value": "1"}), json!({"value": "2 3\n"}), json!({"state": "absent"})],
            &["%.% = %", "; %"],
        ),
        row(
            &system::accounts::htpasswd::MODULE,
            json!({"path": "/scratch/f", "name": "x", "hash_scheme": "ldap_sha1"}),
            [json!({"password": "a"}), json!({"password": "b\n"}), json!({"state": "absent"})],
            &["%:{SHA}%"],
        ),
        EditCase {
            restores_original: false,
            ..row(
                &system::selinux::MODULE,
                json!({"configfile": "/scratch/f"}),
                [
                    json!({"state": "disabled"}),
                    json!({"state": "disabled", "policy": "mls"}),
                    json!({"state": "disabled", "policy": "x"}),
                ],
                &["%=%"],
            )
        },
        EditCase {
            restores_original: false,
            // These values continue on lines that start with whitespace.
            multiline_arguments: &["baseurl", "description"],
            ..row(
                &system::packages::sources::yum_repository::MODULE,
                json!({"reposdir": "/scratch", "file": "f", "name": "x", "description": "X", "baseurl": "https://x.example"}),
                [json!({}), json!({"gpgcheck": false}), json!({"state": "absent"})],
                &["[%]\nname=%\n"],
            )
        },
    ]
}

trait Random {
    fn word(&mut self) -> Vec<u8>;
    /// Generates a file of unrelated lines.
    fn file(&mut self, others: &[&str], head: &str) -> Vec<u8>;
}

impl Random for SeededRandom {
    fn word(&mut self) -> Vec<u8> {
        const LETTERS: [&[u8]; 8] = [
            b"a",
            b"b7",
            b"\xe9",
            b"\xff",
            "\u{e9}".as_bytes(),
            b"\x85",
            "\u{4f60}".as_bytes(),
            b"\xa0",
        ];
        let length = 1 + self.below(4);
        (0..length)
            .fold(b"w".to_vec(), |word, _| [&word, LETTERS[self.below(LETTERS.len())]].concat())
    }

    fn file(&mut self, others: &[&str], head: &str) -> Vec<u8> {
        let end = ["\n", "\r\n"][self.below(2)];
        let mut text = head.replace('\n', end).into_bytes();
        for _ in 0..self.below(7) {
            let kinds = others.len() + 2;
            let line = [others, &["# %", ""]].concat()[self.below(kinds)].replace('\n', end);
            for (at, part) in line.split('%').enumerate() {
                text.extend(if at > 0 { self.word() } else { Vec::new() });
                text.extend(part.as_bytes());
            }
            text.extend(end.as_bytes());
        }
        let length = if self.below(3) == 0 && text.len() > head.len() + 1 {
            text.trim_ascii_end().len()
        } else {
            text.len()
        };
        text.truncate(length);
        text
    }
}

/// Whether `after` contains all lines of `before`, in order. The last line may have gained a line
/// ending.
fn preserves_lines(after: &[u8], before: &[u8]) -> bool {
    let mut remaining_lines = after.split_inclusive(|byte| *byte == b'\n');
    before.split_inclusive(|byte| *byte == b'\n').all(|line| {
        remaining_lines.any(|candidate| {
            candidate == line
                || candidate.strip_prefix(line).is_some_and(|end| end.trim_ascii().is_empty())
        })
    })
}

/// The content that a file must start with for the module's entry to have a place in it.
fn required_header(module: &Module) -> &'static str {
    match module.name {
        "ini_file" => "[s]\n",
        "pamd" => "auth required pam_w.so\n",
        _ => "# first\n",
    }
}

fn file_of(module: &Module) -> &'static str {
    if module.name == "yum_repository" { "f.repo" } else { "f" }
}

#[test]
fn the_rest_of_a_file_stays_byte_by_byte() {
    let mut rng = SeededRandom(7);
    for row in edit_cases() {
        let (name, file) = (row.module.name, file_of(row.module));
        for _ in 0..12 {
            let mut harness = ModuleHarness::new();
            let before = rng.file(row.unrelated_lines, required_header(row.module));
            harness.write(file, &before);
            for step in &row.steps {
                harness.assert_converges(row.module, merge_arguments(row.common.clone(), step));
                let after = std::fs::read(harness.path(file)).unwrap_or_default();
                let shown = || {
                    format!("{name} {step}:\n{}\n{}", before.escape_ascii(), after.escape_ascii())
                };
                assert!(preserves_lines(&after, &before), "{}", shown());
            }
            let after = std::fs::read(harness.path(file)).unwrap_or_default();
            let is_restored = after
                .strip_prefix(before.as_slice())
                .is_some_and(|end| end.trim_ascii().is_empty() && end.len() <= 2);
            assert!(
                !row.restores_original || is_restored,
                "{name}:\n{}\n{}",
                before.escape_ascii(),
                after.escape_ascii()
            );
        }
    }
}

#[test]
fn only_matches_are_replaced() {
    let mut rng = SeededRandom(3);
    for _ in 0..20 {
        let mut harness = ModuleHarness::new();
        let (above, below) = (rng.file(&["%=%"], "# first\n"), rng.file(&["%=%"], "\n"));
        let with = |own: &str| [above.as_slice(), own.as_bytes(), below.as_slice()].concat();
        harness.write("f", with("x=1"));
        harness.assert_converges(
            &system::files::edit::replace::MODULE,
            json!({"path": "/scratch/f", "regexp": "x=1", "replace": "x=\u{e9}"}),
        );
        assert_eq!(
            std::fs::read(harness.path("f")).unwrap().escape_ascii().to_string(),
            with("x=\u{e9}").escape_ascii().to_string()
        );
    }
}

#[test]
fn no_value_adds_a_line() {
    let mut refused = 0;
    for row in edit_cases() {
        let file = file_of(row.module);
        for step in &row.steps {
            let args = merge_arguments(row.common.clone(), step);
            for (argument, value) in args.as_object().unwrap() {
                let Some(text) = value.as_str().filter(|text| {
                    !text.contains("/scratch")
                        && !row.multiline_arguments.contains(&argument.as_str())
                }) else {
                    continue;
                };
                for line_break in ["\n", "\r"] {
                    let mut harness = ModuleHarness::new();
                    harness.write(file, required_header(row.module));
                    let mut args = args.clone();
                    args[argument] = format!("{}{line_break}evil", text.trim_end()).into();
                    let result = harness.run(true, row.module, args).result;
                    let after = harness.read(file).unwrap_or_default();
                    let added =
                        after.split(['\n', '\r']).any(|line| line.trim_start().starts_with("evil"));
                    assert!(!added, "`{}`: `{argument}` adds a line: {after:?}", row.module.name);
                    refused += usize::from(
                        matches!(result, Err(ModuleError::Failed(failure)) if failure.message.contains(&format!("`{argument}`"))),
                    );
                }
            }
        }
    }
    assert!(refused > 40, "only {refused} values were refused by the name of their argument");
}

#[test]
fn utf_16_files_get_no_utf_8_lines() {
    let utf16 = |text: &str| {
        [0xfeff]
            .into_iter()
            .chain(text.encode_utf16())
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<u8>>()
    };
    let mut harness = ModuleHarness::new();
    let before = utf16("[s]\r\nx=1\r\n");
    for (module, more) in [
        (&system::files::edit::lineinfile::MODULE, json!({"line": "y=2"})),
        (&system::files::edit::blockinfile::MODULE, json!({"block": "y=2"})),
        (&system::files::edit::replace::MODULE, json!({"regexp": "x", "replace": "y"})),
        (
            &system::files::edit::ini_file::MODULE,
            json!({"section": "s", "option": "x", "value": "2"}),
        ),
        (&system::accounts::htpasswd::MODULE, json!({"name": "ann", "password": "x"})),
    ] {
        harness.write("f", &before);
        let output =
            harness.expect_failure(module, merge_arguments(json!({"path": "/scratch/f"}), &more));
        assert!(output.contains("is in UTF-16"), "{}: {output}", module.name);
        assert_eq!(std::fs::read(harness.path("f")).unwrap(), before, "{}", module.name);
    }
    harness.apply(
        &system::files::edit::lineinfile::MODULE,
        json!({"path": "/scratch/f", "line": "y=2", "encoding": "utf-16"}),
    );
    let text = std::fs::read(harness.path("f")).unwrap();
    let units: Vec<u16> =
        text.chunks(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]])).collect();
    assert!(
        String::from_utf16(&units).unwrap().contains("x=1\r\ny=2"),
        "it can be edited as what it is"
    );
}
