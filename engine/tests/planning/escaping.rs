//! Text from names, files, facts and command output is inert in every output format, and the
//! original can be recovered from what is shown.
//!
//! Set `ENGINE_SEED=N` to rerun a single seed.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use plan::document::PlanDocument;
use plan::event::{Changed, Status};
use plan::{Plan, PlannedChange, PlannedField, PlannedPlay, PlannedResult, PlannedTask};
use protocol::change::Action;
use protocol::value::Value;
use pulldown_cmark::{Event, Options, Parser, Tag};
use report::plan::{html, junit, markdown, text};
use std::path::Path;
use std::process::{Command, Stdio};
use terminal::escape::unescape;
use terminal::paint::Paint;

/// Fragments with special meaning to some terminal, markup language or CI system. Control
/// characters are generated separately.
const SPECIAL_FRAGMENTS: [&str; 46] = [
    "a",
    "word",
    " ",
    "  ",
    "ü",
    "漢",
    "\t",
    "\n",
    "\n\n",
    "\r",
    "\r\n",
    "\\",
    "\\u{1b}",
    "\\n",
    "↵",
    "`",
    "```",
    "````diff",
    "**",
    "_",
    "~~",
    "# ",
    "- ",
    "1. ",
    "| ",
    "[x](https://example.org)",
    "![x](y)",
    "https://example.org",
    "www.example.org",
    "@team",
    "#12",
    "<script>alert(1)</script>",
    "</script>",
    "<!--",
    "-->",
    "</details>",
    "&lt;",
    "\"",
    "'",
    "]]>",
    "::error::x",
    "::add-mask::",
    "##[group]",
    "##vso[task]",
    "@@ -1 +1 @@",
    "\u{1b}[1A\u{1b}[2K\u{1b}[31m\u{1b}]8;;https://example.org\u{7}",
];
const INVISIBLE_CHARS: [char; 12] = [
    '\u{202e}',
    '\u{2066}',
    '\u{200b}',
    '\u{200e}',
    '\u{feff}',
    '\u{ad}',
    '\u{a0}',
    '\u{2028}',
    '\u{2060}',
    '\u{e0041}',
    '\u{fffe}',
    '\u{3164}',
];

struct Rng(u64);

impl Rng {
    fn below(&mut self, limit: usize) -> usize {
        // Knuth's MMIX generator; its upper bits are the most random.
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    fn text(&mut self, parts: usize) -> String {
        let mut text = String::new();
        for _ in 0..=self.below(parts) {
            match self.below(4) {
                0 => text.push(INVISIBLE_CHARS[self.below(INVISIBLE_CHARS.len())]),
                1 => text.extend(char::from_u32([0, 0x7f][self.below(2)] + self.below(32) as u32)),
                _ => text.push_str(SPECIAL_FRAGMENTS[self.below(SPECIAL_FRAGMENTS.len())]),
            }
        }
        text
    }
}

/// Asserts that nothing in `text` controls a terminal, hides or reorders text, or issues a CI
/// command.
fn assert_inert(what: &str, text: &str) {
    let is_unsafe =
        |c: char| c.is_control() && !matches!(c, '\n' | '\t') || INVISIBLE_CHARS.contains(&c);
    if let Some(at) = text.find(is_unsafe) {
        let start = text[..at].rfind('\n').map_or(0, |at| at + 1);
        panic!("{what}: {:?}", text[start..].lines().next());
    }
    for line in text.lines() {
        let command = line
            .trim_start()
            .strip_prefix("::")
            .is_some_and(|rest| rest.starts_with(char::is_alphabetic) && rest.contains("::"));
        assert!(!command && !line.contains("##[") && !line.contains("##vso["), "{what}: {line:?}");
    }
}

fn plan(name: &str, content: &str) -> Plan {
    let field = |name: &str, diff: Option<String>, after: &str| {
        let after = if diff.is_some() { Value::Null } else { after.into() };
        PlannedField {
            name: name.into(),
            before: Value::Null,
            after,
            diff,
            partial: None,
            seal: None,
        }
    };
    let diff = content.split('\n').map(|line| format!("+{line}\n")).collect();
    let fields = vec![field("content", Some(diff), ""), field(name, None, name)];
    let change = PlannedChange {
        action: Action::Update,
        kind: name.into(),
        name: name.into(),
        fields,
        needed: false,
        brought_by: None,
        is_private: false,
    };
    let row = |failed| PlannedResult {
        status: if failed { Status::Failed } else { Status::Ok },
        changed: Changed::Yes,
        failed,
        reason: failed.then_some(name.to_owned()),
        guess: None,
        delegate: None,
        changes: vec![change.clone()],
    };
    let task = |failed| PlannedTask {
        name: name.into(),
        role: None,
        module: name.into(),
        place: name.into(),
        path: name.into(),
        handler: false,
        register: None,
        hosts: [(name.to_owned(), row(failed))].into_iter().collect(),
    };
    let play = PlannedPlay {
        name: name.into(),
        hosts: vec![name.into()],
        tasks: vec![task(false), task(true)],
        ..PlannedPlay::default()
    };
    Plan { plays: vec![play], warnings: vec![name.into()], ..Plan::default() }
}

fn seeds(count: u64) -> Vec<u64> {
    std::env::var("ENGINE_SEED")
        .map_or_else(|_| (0..count).collect(), |seed| vec![seed.parse().unwrap()])
}

/// Returns the visible text of Markdown, and asserts that it contains only text, code and the
/// program's own markup.
fn visible_text(text: &str) -> String {
    let options =
        Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_TASKLISTS;
    let allowed_html = ["<!-- engine plan -->", "<details><summary>", "</details>"];
    let mut visible = String::new();
    for event in Parser::new_ext(text, options) {
        match event {
            Event::Start(
                Tag::Link { .. }
                | Tag::Image { .. }
                | Tag::Emphasis
                | Tag::Strikethrough
                | Tag::Table(_)
                | Tag::FootnoteDefinition(_),
            ) => {
                panic!("active markup: {event:?} in\n{text}")
            }
            Event::Html(html) | Event::InlineHtml(html) => {
                assert!(
                    allowed_html.iter().any(|own| html.starts_with(own)) || html.trim().is_empty(),
                    "{html:?} in\n{text}"
                );
                assert!(
                    !html.contains("<script") && html.matches("<details").count() < 2,
                    "{html}"
                );
            }
            Event::Text(part) | Event::Code(part) => visible.push_str(&part),
            _ => {}
        }
    }
    visible
}

#[test]
fn plans_escape_control_characters() {
    for seed in seeds(500) {
        let mut rng = Rng(seed);
        // Short enough not to be truncated.
        let name: String = rng.text(8).chars().take(50).collect();
        let (name, content) =
            (if name.trim().is_empty() { "x".into() } else { name }, rng.text(40));
        let plan = plan(&name, &content);
        let style = text::Style { paint: Paint { colour: false }, width: usize::MAX, all: false };
        let text = text::render_with_style(&plan, style);
        assert_inert("text", &text);
        let lines = content.split('\n');
        // Short single-line content is shown next to the file name.
        let is_shown = |line: &str| {
            [format!("      +{line}\n"), format!("\"{line}\"")]
                .iter()
                .any(|shown| unescape(&text).contains(shown))
        };
        assert!(lines.clone().all(is_shown), "seed {seed}: {content:?} in\n{text}");
        assert!(
            unescape(&text).contains(&format!("  # {name} ({name})\n")),
            "seed {seed}: {name:?} in\n{text}"
        );

        let comment = markdown::render(&plan, 65_000);
        assert_inert("markdown", &comment);
        let visible = visible_text(&comment);
        assert!(
            lines.clone().all(|line| unescape(&visible).contains(&format!("+{line}\n"))),
            "seed {seed}: {content:?} in\n{comment}"
        );
        assert!(unescape(&visible).contains(&name), "seed {seed}: {name:?} in\n{comment}");

        let page =
            html::Page { plan: &plan, about: name.clone(), graph: None, timeline: None }.render();
        assert_inert("html", &page);
        assert_eq!(
            (page.matches("<script").count(), page.matches("</script").count()),
            (2, 2),
            "seed {seed}"
        );
        let data = page.split("id=\"data\">").nth(1).unwrap().split("</script>").next().unwrap();
        let data: serde_json::Value = serde_json::from_str(data).unwrap();
        assert_eq!(unescape(data["tasks"][0]["n"].as_str().unwrap()), name, "seed {seed}");
        let diff = unescape(data["texts"][0].as_str().unwrap());
        assert!(lines.clone().all(|line| diff.contains(&format!("+{line}\n"))), "seed {seed}");

        let report = junit::render(&plan);
        assert_inert("junit", &report);
        let entities = [
            ("&#10;", "\n"),
            ("&#9;", "\t"),
            ("&lt;", "<"),
            ("&gt;", ">"),
            ("&quot;", "\""),
            ("&amp;", "&"),
        ];
        let tags = report.matches('<').count();
        assert_eq!(tags, 12, "seed {seed}: {report}");
        let text = entities.iter().fold(report, |text, (escaped, c)| text.replace(escaped, c));
        assert!(
            unescape(&text).contains(&format!("testcase name=\"{name} ({name})\"")),
            "seed {seed}: {name:?} in {text}"
        );

        let mut saved = PlanDocument::new(plan);
        saved.key.clone_from(&name);
        let text = saved.to_json().unwrap();
        assert_inert("json", &text);
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let reparsed = PlanDocument::load(file.path()).unwrap();
        assert_eq!(
            (&reparsed.key, &reparsed.plan.plays[0].tasks[0].name),
            (&name, &name),
            "seed {seed}"
        );
        assert!(!reparsed.is_edited(), "seed {seed}");
    }
}

/// Runs a program and returns its stdout followed by its stderr.
fn run_program(directory: &Path, program: &Path, args: &[&str]) -> String {
    let mut command =
        launcher::isolate(Command::new(program), directory, directory, directory.join(".state"));
    let output = command.args(args).stdin(Stdio::null()).output().unwrap();
    String::from_utf8(output.stdout).unwrap() + &String::from_utf8(output.stderr).unwrap()
}

#[test]
fn no_command_prints_control_characters() {
    let engine = Path::new(launcher::ENGINE);
    for seed in seeds(3) {
        let mut rng = Rng(seed);
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        let (name, content) =
            (rng.text(8).replace('\0', ""), rng.text(60) + "\u{1b}[8m\u{9b}1A\rend\n");
        let site = serde_json::json!([{"name": name, "hosts": "all", "gather_facts": false, "tasks": [
            {"name": name, "copy": {"src": "said", "dest": "{{ playbook_dir }}/out"}},
            {"name": name, "command": "cat said", "args": {"chdir": "{{ playbook_dir }}"}, "register": "r"},
            {"name": name, "debug": {"var": "r"}},
            {"debug": {"msg": "{{ r.stdout }}"}},
            {"set_fact": {"fact": "{{ r.stdout }}"}},
            {"fail": {"msg": "{{ fact }}"}},
        ]}]);
        // YAML accepts some characters only in escaped form.
        let site = site.to_string();
        let units = site.encode_utf16().map(|unit| match u8::try_from(unit) {
            Ok(ascii) if ascii.is_ascii() => char::from(ascii).to_string(),
            _ => format!("\\u{unit:04x}"),
        });
        std::fs::write(at("site.yaml"), units.collect::<String>()).unwrap();
        std::fs::write(at("said"), &content).unwrap();
        std::fs::write(at("hosts"), "h ansible_connection=local note=\"\u{202e}x\"\n").unwrap();
        for name in ["ansible-playbook", "ansible"] {
            std::os::unix::fs::symlink(engine, at(name)).unwrap();
        }
        let run_and_assert_inert = |program: &Path, args: &[&str]| {
            let output = run_program(directory.path(), program, args);
            if std::env::var_os("ENGINE_SEED").is_some() {
                println!("{args:?}\n{output}");
            }
            assert_inert(&format!("seed {seed}: {args:?}"), &output);
            output
        };
        run_and_assert_inert(engine, &["plan", "-i", "hosts", "--out", "plan.json"]);
        for format in ["text", "markdown", "html", "junit", "json"] {
            run_and_assert_inert(engine, &["show", "plan.json", "--format", format]);
        }
        run_and_assert_inert(
            &at("ansible-playbook"),
            &["-i", "hosts", "site.yaml", "--diff", "-v"],
        );
        let _ = std::fs::remove_file(at("out"));
        run_and_assert_inert(engine, &["apply", "--yes", "-vv", "--diff", "-i", "hosts"]);
        run_and_assert_inert(engine, &["drift", "-i", "hosts"]);
        std::fs::write(at("out"), "another\u{202e}\n").unwrap();
        for args in [
            &["drift", "-i", "hosts", "--format", "json"][..],
            &["history", "-i", "hosts", "--format=json"],
            &["inventory", "-i", "hosts"],
        ] {
            let output = run_and_assert_inert(engine, args);
            assert!(
                serde_json::from_str::<serde_json::Value>(output.split("\n\n").next().unwrap())
                    .is_ok(),
                "{args:?}: {output}"
            );
        }
        run_and_assert_inert(engine, &["history", "-i", "hosts"]);
        run_and_assert_inert(engine, &["graph", "-i", "hosts"]);
        run_and_assert_inert(engine, &["check", "-i", "hosts"]);
        for args in [
            ["run", "-i", "hosts", "all", "cat said"],
            ["run", "-i", "hosts", "all", "cat said >&2; false"],
        ] {
            let output = run_and_assert_inert(engine, &args);
            assert!(
                unescape(&output).contains(content.trim_end_matches('\n')),
                "seed {seed}: {content:?} in\n{output}"
            );
        }
        run_and_assert_inert(&at("ansible"), &["-i", "hosts", "all", "-a", "cat said", "-o"]);
    }
}
