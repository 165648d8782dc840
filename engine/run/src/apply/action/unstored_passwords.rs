//! Shows a generated password that `debug` prints, if no file keeps it. Otherwise nobody could ever
//! use the account that it was set for.

use crate::apply::context::TaskContext;
use crate::apply::module::subject::unrendered_argument;
use crate::apply::outcome::action_result::ActionResult;
use crate::vars::HostScope;
use language::vault::{REDACTED, Vault};
use plan::event::Notice;
use protocol::model::text::Text;
use protocol::value::Value;

/// Stands for a password, which may itself contain a literal of the message.
const MARKER: char = '\0';

/// Sends the passwords in the result of `debug` to the apply's output. Events and reports get the
/// result, in which they stay secret.
pub(super) async fn show(ctx: &TaskContext<'_>, scope: &HostScope, result: &ActionResult) {
    if !ctx.run.mode.is_apply() || scope.hidden {
        return;
    }
    let Some(value) = result.returns.values().find(|value| value.has_secret()) else { return };
    let template = unrendered_argument(ctx, "msg")
        .and_then(|node| ctx.run.templates.render_with_gaps(node, &scope.template_scope()));
    if let Some(text) = shown_text(value, template.as_ref(), ctx.run.templates.vault())
        && ctx.start().await
    {
        ctx.run.observer.notice(&Notice::UnstoredPassword { host: ctx.host.to_owned(), text });
    }
}

/// Returns a value's text with only the unstored passwords, the parts that are not secret and the
/// literals of its `template`. Returns `None` if it has no such password.
fn shown_text(value: &Value, template: Option<&Text>, vault: &Vault) -> Option<String> {
    fn shown(value: &Value, literals: &[&str], vault: &Vault) -> Value {
        match value {
            Value::List(items) => Value::list(items.iter().map(|item| shown(item, &[], vault))),
            Value::Map(map) => Value::map(
                map.iter().map(|(key, item)| (key.redacted().to_string(), shown(item, &[], vault))),
            ),
            Value::Secret(_) => {
                reveal_passwords(&value.reveal_deep().to_string(), literals, vault).into()
            }
            other => other.redacted(),
        }
    }
    let literals: Vec<&str> = template.iter().flat_map(|text| text.literals()).collect();
    let text = shown(value, &literals, vault).to_string();
    (!vault.unstored_passwords_in(&text).is_empty()).then_some(text)
}

fn reveal_passwords(text: &str, literals: &[&str], vault: &Vault) -> String {
    let mut passwords = vault.unstored_passwords_in(text);
    passwords.sort_by_key(|password| std::cmp::Reverse(password.len()));
    let (mut marked, mut found, mut rest) = (String::new(), Vec::new(), text);
    while let Some(character) = rest.chars().next() {
        let password = passwords.iter().find(|password| rest.starts_with(&***password));
        marked.push(if password.is_some() { MARKER } else { character });
        found.extend(password);
        rest = &rest[password.map_or(character.len_utf8(), |password| password.len())..];
    }
    let mut found = found.into_iter();
    let mut redact_gap = |gap: &str, shown: &mut String| {
        for (index, other) in gap.split(MARKER).enumerate() {
            shown.extend(found.by_ref().take(usize::from(index > 0)).map(|password| &**password));
            shown.push_str(if other.is_empty() { "" } else { REDACTED });
        }
    };
    let (mut shown, mut rest) = (String::new(), marked.as_str());
    for literal in literals.iter().filter(|literal| !literal.is_empty()) {
        let Some((gap, after)) = rest.split_once(literal) else { break };
        redact_gap(gap, &mut shown);
        shown.push_str(literal);
        rest = after;
    }
    redact_gap(rest, &mut shown);
    shown
}
