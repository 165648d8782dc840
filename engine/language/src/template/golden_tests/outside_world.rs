//! Templates that read the clock, files or other variables.

use super::{assert_renders_to, data_scope, render_template, scope};
use crate::source::Source;
use crate::template::Templates;
use crate::template::scope::{Binding, Scope};
use protocol::value::Value;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The scope of a task that is rendered while earlier tasks still run.
#[derive(Default)]
struct SpeculativeScope {
    must_wait: AtomicBool,
}

impl Scope for SpeculativeScope {
    fn lookup(&self, _: &str) -> Option<Binding> {
        None
    }
    fn names(&self) -> Vec<String> {
        Vec::new()
    }
    fn search_path(&self, _: &str) -> Vec<PathBuf> {
        self.must_wait.store(true, Ordering::Relaxed);
        Vec::new()
    }
    fn is_over(&self) -> bool {
        self.must_wait.store(true, Ordering::Relaxed);
        false
    }
}

#[test]
fn data_that_earlier_tasks_can_change_is_not_read_ahead() {
    for (expression, must_wait) in [
        ("'%s' | strftime", true),
        ("now()", true),
        ("('2024' | to_datetime('%Y')).today()", true),
        ("'~root' | expanduser", true),
        ("query('fileglob', '/no/such/*')", true),
        ("'a' | mask_secrets", true),
        ("'%s' | strftime(0)", false),
        ("'~/a' | expanduser", false),
    ] {
        let speculative = Arc::new(SpeculativeScope::default());
        let result = render_template(
            &format!("{{{{ {expression} }}}}"),
            &(speculative.clone() as Arc<dyn Scope>),
        );
        assert_eq!(
            speculative.must_wait.load(Ordering::Relaxed),
            must_wait,
            "{expression}: {result:?}"
        );
    }
}

#[test]
fn included_templates_get_the_line_endings_of_the_outer_one() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("part.j2"), "a\r\nb\rc\n").unwrap();
    let scope = data_scope([("folder", Value::from(directory.path().display().to_string()))]);
    let outer = Source::new("outer.j2", "{% include 'part.j2' %}.\n");
    for (newline, expected) in [("\n", "a\nb\nc.\n"), ("\r\n", "a\r\nb\r\nc.\r\n")] {
        assert_eq!(
            Templates::new()
                .render_file(&outer, &[("newline_sequence", newline.into())], &scope)
                .unwrap(),
            Value::str(expected)
        );
    }
    assert_renders_to("{{ lookup('template', 'part.j2') }}", &scope, "a\nb\nc\n");
}

#[test]
fn the_template_lookup_names_the_owner_of_the_file() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("header.j2"), "{{ 'by ' + template_uid }}").unwrap();
    let scope = data_scope([("folder", Value::from(directory.path().display().to_string()))]);
    let owner = crate::template::user_name(rustix::process::geteuid().as_raw());
    assert_renders_to("{{ lookup('template', 'header.j2') }}", &scope, &format!("by {owner}"));
}

#[test]
fn the_vars_lookup_reports_the_error_in_the_value() {
    let scope = scope("{url: 'https://{{ domian }}/', ratio: '{{ 1 / 0 }}'}");
    for (name, cause) in [
        ("url", "`domian` is undefined"),
        ("ratio", "division by zero"),
        ("missing", "`missing` is undefined"),
    ] {
        for call in [
            "lookup('vars', NAME)",
            "lookup('vars', NAME) | upper",
            "lookup('vars', NAME).a ~ 'x'",
            "query('vars', NAME)",
        ] {
            let template = format!("{{{{ {} }}}}", call.replace("NAME", &format!("'{name}'")));
            let summary = render_template(&template, &scope).unwrap_err().summary;
            assert!(summary.contains(cause), "{template}: {summary}");
        }
    }
}
