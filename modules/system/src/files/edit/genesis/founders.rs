//! A node's side of the form with `founders`. The controller asks the nodes what they have, and passes
//! on either the agreed genesis or the founders' own files.

use super::agreement::{self, Source};
use super::{Args, Survey, own};
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::Value;
use std::path::PathBuf;

/// A node may generate its genesis again, or somebody may edit it, so the agreed one has its own file.
pub(super) fn agreed_path(args: &Args) -> PathBuf {
    own::with_suffix(&args.path, ".agreed")
}

/// Returns the agreed genesis, if this node holds it. A merge by the other forms counts too.
pub(super) fn held_text(args: &Args, host: &mut Host) -> Result<Option<String>, ModuleError> {
    let text = match host.files().read(&agreed_path(args))? {
        Some(text) => Some(String::from_utf8_lossy(&text).into_owned()),
        None => agreement::started_text(args, host)?,
    };
    text.map_or_else(|| own::merged_text(args, host), |text| Ok(Some(text)))
}

/// Answers the controller's question. Changes nothing.
pub(super) fn answer(args: &Args, host: &mut Host, survey: Survey) -> Result<Outcome, ModuleError> {
    let text = match survey {
        Survey::Agreed => held_text(args, host)?,
        Survey::Own => {
            Some(String::from_utf8_lossy(&own::read_current(args, host)?.1).into_owned())
        }
    };
    Ok(Outcome::new().with("text", text))
}

/// Decides between the agreed genesis and a merge of the founders' `parts`.
pub(super) fn find(args: &Args, host: &mut Host, parts: &[Value]) -> Result<Source, ModuleError> {
    if !args.replace {
        let texts = [("this node", held_text(args, host)?), ("another node", args.agreed.clone())];
        let holders = texts.into_iter().filter_map(|(node, text)| Some((node.to_owned(), text?)));
        let holders: Vec<_> = holders.collect();
        if !holders.is_empty() {
            return agreement::agree(args, holders);
        }
    }
    if parts.is_empty() {
        return Err(ModuleError::failed(
            "no node holds the genesis, and no founder has a part of it",
        ));
    }
    Ok(Source::Parts(parts.to_vec()))
}
