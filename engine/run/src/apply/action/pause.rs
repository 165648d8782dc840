//! `pause`: waits for a given time, or until the user presses Enter.

use crate::apply::context::TaskContext;
use crate::apply::context::duration::checked_duration;
use crate::apply::module::wave_checks;
use crate::apply::outcome::action_result::ActionResult;
use language::diagnostic::Result;
use plan::event::Event;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use std::io::IsTerminal;
use terminal::{escape, prompt};

/// Waits for `minutes` or `seconds`, or for Enter. A plan does not wait.
pub(crate) async fn pause(ctx: &TaskContext<'_>, args: &Map) -> Result<ActionResult> {
    let argument = |name: &str| {
        args.get(name).filter(|v| !matches!(v, Value::Null) && v.first_unknown().is_none())
    };
    let number = |name: &str| argument(name).and_then(|v| f64::from_value(v).ok());
    if let Some(name) = ["minutes", "seconds"]
        .into_iter()
        .find(|name| argument(name).is_some() && number(name).is_none())
    {
        return Ok(ActionResult::failed(format!("`{name}` of `pause` is not a number")));
    }
    let seconds = number("minutes").map(|m| m * 60.0).or_else(|| number("seconds"));
    let prompt = args.get("prompt").map(|p| p.redacted().to_string());
    let mut returns = Map::default();
    if !ctx.run.mode.is_apply() {
        return Ok(ActionResult::ok(returns));
    }
    wave_checks::note_pause(ctx, seconds);
    let started = std::time::Instant::now();
    let echo = args.get("echo").is_none_or(|echo| bool::from_value(echo).unwrap_or(true));
    let mut answer = String::new();
    match seconds {
        Some(seconds) => {
            if let Some(text) = &prompt {
                ctx.run
                    .observer
                    .observe(&Event::Message { host: ctx.host.to_string(), text: text.clone() });
            }
            tokio::time::sleep(checked_duration("pause", seconds)?).await;
        }
        None if std::io::stdin().is_terminal() => {
            let text = format!(
                "{}: ",
                escape::escape_multiline(prompt.as_deref().unwrap_or("Press Enter to continue"))
            );
            answer = tokio::task::spawn_blocking(move || {
                prompt::read_line(&text, !echo).unwrap_or_default()
            })
            .await
            .unwrap_or_default();
        }
        None => {
            let text =
                "`pause` does not wait, because standard input is not a terminal".to_string();
            ctx.run.observer.observe(&Event::Warning { text, problem: None });
        }
    }
    let elapsed_seconds = started.elapsed().as_secs_f64();
    let (count, unit) = if number("seconds").is_some() {
        (elapsed_seconds, "seconds")
    } else {
        (elapsed_seconds / 60.0, "minutes")
    };
    returns.insert("user_input".into(), answer.into());
    returns.insert("delta".into(), Value::Int(elapsed_seconds as i64));
    returns.insert("echo".into(), echo.into());
    returns.insert(
        "stdout".into(),
        format!("Paused for {:?} {unit}", (count * 100.0).round() / 100.0).into(),
    );
    returns.insert("stderr".into(), "".into());
    returns.insert("rc".into(), Value::Int(0));
    Ok(ActionResult::ok(returns))
}
