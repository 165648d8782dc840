//! A node's side of the form with `founders`. The controller asks the nodes what they have, and passes
//! on either the agreed genesis or the founders' own files.

use super::agreement::{self, Genesis, Source, held_text};
use super::merge::{count_items, digest_of, has_several_validators};
use super::{Args, Survey, own, parse_part};
use formats::json_numbers;
use host::Host;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

/// Answers the controller's question. Changes nothing.
pub(super) fn answer(args: &Args, host: &mut Host, survey: Survey) -> Result<Outcome, ModuleError> {
    let text = match survey {
        Survey::Agreed if args.replace => agreement::started_text(args, host)?,
        Survey::Agreed => held_text(args, host)?,
        Survey::Own => {
            // The other founders must not found a chain with this node's part either.
            if !args.replace
                && host.recorded_chain(&args.path)?.is_some()
                && held_text(args, host)?.is_none()
            {
                return Err(agreement::lost_chain_failure(args).into());
            }
            Some(match &args.part {
                Some(part) => json_numbers::restore(&parse_part(part, "`part`")?.to_string()),
                None => String::from_utf8_lossy(&own::read_current(args, host)?.1).into_owned(),
            })
        }
    };
    // The node whose file is not JSON reports that itself.
    let genesis = text.clone().and_then(|text| Genesis::parse("this node", text).ok());
    Ok(Outcome::new()
        .with("text", text)
        .with("digest", genesis.map(|genesis| digest_of(&genesis.json))))
}

/// Decides between the agreed genesis, that of a chain which runs already, and a merge of the `parts`.
pub(super) fn find(args: &Args, host: &mut Host, parts: &[Value]) -> Result<Source, ModuleError> {
    if !args.replace {
        let texts = [("this node", held_text(args, host)?), ("another node", args.agreed.clone())];
        let holders = texts.into_iter().filter_map(|(node, text)| Some((node.to_owned(), text?)));
        let mut holders: Vec<_> = holders.collect();
        // Parts that come from the task say nothing about a running chain.
        if holders.is_empty() && args.part.is_none() {
            holders.extend(adopt(args, parts)?.map(|text| ("a founder".to_owned(), text)));
        }
        if !holders.is_empty() {
            return agreement::agree(args, holders).map(Source::Finished);
        }
    }
    if parts.is_empty() {
        return Err(ModuleError::failed(
            "no node holds the genesis, and no founder has a part of it",
        ));
    }
    Ok(Source::Parts(parts.to_vec()))
}

/// Returns the text of a founder's file that no single node can have generated.
fn adopt(args: &Args, parts: &[Value]) -> Result<Option<String>, ModuleError> {
    let group = args.founders.as_deref().unwrap_or_default();
    let parse = |(number, part): (usize, &Value)| {
        Genesis::parse(&format!("host {number} of `{group}`"), part.to_string())
    };
    let files = (1..).zip(parts).map(parse).collect::<Result<Vec<_>, _>>()?;
    let is_running = |file: &&Genesis| {
        let is_shared = files.iter().filter(|other| other.json == file.json).count() > 1;
        // Two clones of one machine also share a file, with their one validator. The merge refuses that.
        let has_items = count_items(args, &file.json).iter().any(|(_, count)| *count == 1);
        has_several_validators(args, &file.json) || is_shared && !has_items
    };
    let mut running = files.iter().filter(is_running);
    let Some(first) = running.next() else { return Ok(None) };
    if running.any(|other| other.json != first.json) {
        return Err(Failure::new(format!(
            "the hosts of `{group}` have the genesis files of different chains"
        ))
        .hint("remove the hosts of the other chain from the group, or delete their files and data")
        .into());
    }
    Ok(Some(first.text.clone()))
}
