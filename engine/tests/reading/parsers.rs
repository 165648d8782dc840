//! Fuzzes every parser of user input: none may panic, hang or exhaust memory.
//!
//! By default, the inputs are the same on every run. Set `ENGINE_FUZZ_SECONDS=1800` to continue
//! with new inputs for that long. A failing input is printed.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use inventory::Inventory;
use language::source::{Source, SourceLocation};
use language::template::{Binding, Scope, Templates};
use plan::document;
use plan::document::PlanDocument;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A seeded random number generator (splitmix64).
struct Rng(u64);

impl Rng {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % limit.max(1) as u64) as usize
    }
}

/// Fragments with special meaning to at least one parser.
const SPECIAL_FRAGMENTS: [&str; 72] = [
    "\n",
    "\r",
    "\r\n",
    "\t",
    " ",
    "  ",
    "\0",
    "\u{1b}",
    "\u{feff}",
    "\u{a0}",
    "\u{2028}",
    "\u{202e}",
    "ä",
    "🦀",
    "\\",
    "\\\"",
    "\\ud83d",
    "\"",
    "'",
    "`",
    "#",
    " #",
    ":",
    ": ",
    "- ",
    "-",
    "---\n",
    "...\n",
    "|",
    "|-\n",
    ">+\n",
    "&a ",
    "*a",
    "<<: *a\n",
    "!vault |",
    "!unsafe ",
    "!!binary ",
    "{",
    "}",
    "[",
    "]",
    "{{",
    "}}",
    "{%",
    "%}",
    "{#",
    "#}",
    "{{ x }}",
    "{% for i in x %}",
    "{% endfor %}",
    "{% raw %}",
    "{% set x = 1 %}",
    "| ",
    "(",
    ")",
    ",",
    "=",
    "==",
    "~",
    "1",
    "0x",
    "1e999",
    "99999999999999999999",
    "-0",
    "[web]",
    "[web:children]",
    "[01:99]",
    "[a:z]",
    "web ansible_host=",
    "null",
    "yes",
    "$ANSIBLE_VAULT;1.1;AES256\n",
];

/// Randomly inserts, deletes and duplicates parts of `text`.
fn mutate(rng: &mut Rng, text: &str) -> String {
    let mut chars: Vec<char> = text.chars().collect();
    for _ in 0..=rng.below(6) {
        let (at, other) = (rng.below(chars.len() + 1), rng.below(chars.len() + 1));
        let (from, to) = (at.min(other), at.max(other).min(at.min(other) + 40));
        match rng.below(4) {
            0 => drop(chars.drain(from..to)),
            1 => drop(chars.splice(at..at, chars[from..to].to_vec())),
            _ => drop(
                chars.splice(at..at, SPECIAL_FRAGMENTS[rng.below(SPECIAL_FRAGMENTS.len())].chars()),
            ),
        }
    }
    chars.into_iter().collect()
}

/// A scope with a few variables.
struct SampleScope;

impl Scope for SampleScope {
    fn lookup(&self, name: &str) -> Option<Binding> {
        let value = match name {
            "x" => serde_json::json!([1, "two", null, {"a": {"b": 3}}]),
            "name" => serde_json::json!("web-1"),
            _ => return None,
        };
        Some(Binding::Value(protocol::value::Value::from_json(&value)))
    }
    fn names(&self) -> Vec<String> {
        vec!["x".into(), "name".into()]
    }
    fn search_path(&self, _: &str) -> Vec<PathBuf> {
        Vec::new()
    }
}

/// A parser's name, its entry point and its seed inputs.
type Target = (&'static str, fn(&str, &Path), &'static [&'static str]);

const TARGETS: [Target; 7] = [
    (
        "YAML",
        |text, _| drop(language::yaml::parse(&Source::new("site.yaml", text))),
        &[
            "- hosts: web\n  vars: {a: &a [1, 0o7, 1:30], b: *a}\n  tasks:\n    - name: \"x\\u00e4\"\n      copy:\n        content: |2-\n            text\n        dest: /x\n",
            "a: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3132\nb: !unsafe '{{ x }}'\nc: !!binary aGk=\n<<: {d: 2001-01-01}\n",
            "{\"a\": [1.5e3, true, null, \"\\ud83d\\ude00\"], \"b\": {}}",
        ],
    ),
    (
        "an inventory",
        |text, directory| {
            // A file extension selects the format; without one, the format is detected from the
            // content.
            for name in ["hosts.ini", "hosts.yaml", "hosts"] {
                let file = directory.join(name);
                std::fs::write(&file, text).unwrap();
                if let Ok(inventory) = Inventory::read(&[file.display().to_string()]) {
                    for host in inventory.hosts_of("all") {
                        drop(inventory.variable_layers(&host, None));
                    }
                }
            }
        },
        &[
            "[web]\nweb-[01:03].example.org port=80 greeting=\"hello you\" # front\ndb ansible_host=::1\n\n[all:vars]\nlist=[1, 'two', {'a': None}]\n\n[up:children]\nweb\n",
            "all:\n  children:\n    web:\n      hosts:\n        web-[1:3]: {port: 80}\n      vars: {a: 1}\n",
        ],
    ),
    (
        "a pattern of hosts",
        |text, _| {
            let inventory = Inventory::read(&["web-1,web-2,db,".to_owned()]).unwrap();
            drop(inventory.select(text));
            drop(inventory.unmatched_pattern_warnings(text));
        },
        &["web-*:!web-1:&all", "~web-[0-9]+,db", "web[0:1]", "all[-1]"],
    ),
    (
        "extra variables",
        |text, _| {
            drop(run::vars::parse_extra_vars(
                text.trim_start_matches('@'),
                &language::vault::Vault::default(),
            ))
        },
        &["a=1 b='two words' c=\"x\\\"y\" d={{ x }}", "{\"a\": {\"b\": [1, 2]}}", "a=b=c d="],
    ),
    (
        "a free-form task",
        |text, _| {
            let source = Source::new("site.yaml", "");
            drop(playbook::parse_key_values(text, &source));
        },
        &["chdir=/x creates='a b' mv \"c d\" {{ x | join(' ') }}", "src=a dest=\"/x y\" mode=0644"],
    ),
    (
        "a template",
        |text, _| {
            let templates = Templates::new();
            let location = SourceLocation {
                source: Source::new("page.j2", text),
                line: 1,
                column: 1,
                length: 0,
            };
            drop(templates.variables_read(text, &location, false));
            drop(templates.render_text(
                text,
                &location,
                &(Arc::new(SampleScope) as Arc<dyn Scope>),
            ));
        },
        &[
            "{% for i in x if i %}{{ loop.index }}: {{ i | default('none', true) | string | upper }}\n{% else %}none{% endfor %}",
            "{{ x[3].a['b'] + 1 if name is match('web-.*') else 'a' ~ 'b' }} {#- note -#} {% raw %}{{ {% endraw %}",
            "{% macro m(a, b=2) -%}{{ a }}{{ b }}{%- endmacro %}{{ m(1) }}{% set ns = namespace(n=0) %}{% set ns.n = ns.n + 1 %}{{ '%02d' % ns.n }}",
        ],
    ),
    (
        "a saved plan",
        |text, directory| {
            let file = directory.join("plan.json");
            std::fs::write(&file, text).unwrap();
            let _ = document::is_saved_plan(&file);
            drop(PlanDocument::load(&file));
        },
        &[
            "{\"format\": 1, \"engine\": \"0.1.0\", \"created\": \"2026-01-01T00:00:00Z\", \"hosts\": [], \"tasks\": [], \"inputs\": {}}",
        ],
    ),
];

/// Returns this thread's CPU time, which other load on the machine does not affect.
fn thread_cpu_time() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32)
}

/// Tests one input, and fails if the parser panics or uses more than twenty seconds.
fn fuzz_once(target: &Target, seed: u64, directory: &Path) {
    let (name, parse, texts) = target;
    let mut rng = Rng(seed);
    let text = texts[rng.below(texts.len())];
    let text = mutate(&mut rng, text);
    let began = thread_cpu_time();
    let result = catch_unwind(AssertUnwindSafe(|| parse(&text, directory)));
    assert!(result.is_ok(), "{name}, seed {seed}: panicked at {text:?}");
    let took = thread_cpu_time() - began;
    assert!(took < Duration::from_secs(20), "{name}, seed {seed}: took {took:?} for {text:?}");
}

#[test]
fn parsers_survive_malformed_input() {
    let directory = tempfile::tempdir().unwrap();
    let seconds = std::env::var("ENGINE_FUZZ_SECONDS")
        .ok()
        .and_then(|s| s.parse().ok())
        .map(Duration::from_secs);
    let started = Instant::now();
    let mut seed = 0;
    while seed < 400 || seconds.is_some_and(|s| started.elapsed() < s) {
        TARGETS.iter().for_each(|target| fuzz_once(target, seed, directory.path()));
        seed += 1;
    }
    println!("{seed} inputs for each of {} parsers", TARGETS.len());
}
