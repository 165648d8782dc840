//! The `comparisons` option of `docker_container`.

use super::super::compare::{Shape, Strictness};
use super::Args;
use protocol::arguments::{ArgumentType, Arguments, FromValue};
use protocol::outcome::ModuleError;

/// The comparison strictness for each option.
#[derive(Debug, Default)]
pub(super) struct Comparisons {
    wildcard: Option<Strictness>,
    per_option: Vec<(&'static str, Strictness)>,
}

impl Comparisons {
    /// Parses and validates `comparisons`, together with the older `ignore_image` and
    /// `purge_networks`.
    pub(super) fn from_args(args: &Args) -> Result<Comparisons, ModuleError> {
        let mut comparisons = Comparisons::default();
        let declared = Args::declared();
        for (key, mode) in args.comparisons.iter().flatten() {
            let (key, mode) = (key.to_string(), mode.to_string());
            let strictness = match mode.as_str() {
                "strict" => Strictness::Strict,
                "ignore" => Strictness::Ignore,
                "allow_more_present" if key != "*" => Strictness::AllowMorePresent,
                _ => {
                    return Err(ModuleError::failed(format!(
                        "Unknown comparison mode '{mode}' of '{key}'!"
                    )));
                }
            };
            if key == "*" {
                comparisons.wildcard = Some(strictness);
                continue;
            }
            let name = declared
                .iter()
                .find(|a| a.name == key || a.aliases.contains(&key.as_str()))
                .map(|a| a.name);
            let name = name.ok_or_else(|| {
                ModuleError::failed(format!("Unknown module option '{key}' in comparisons!"))
            })?;
            if strictness == Strictness::AllowMorePresent
                && declared.iter().any(|a| a.name == name && is_scalar(a.kind) && name != "command")
            {
                let message = format!(
                    "Option '{key}' is a value and not a set/list/dict, so its comparison cannot be {mode}"
                );
                return Err(ModuleError::failed(message));
            }
            comparisons.per_option.push((name, strictness));
        }
        if args.ignore_image {
            comparisons.per_option.push(("image", Strictness::Ignore));
        }
        if args.purge_networks {
            comparisons.per_option.push(("networks", Strictness::Strict));
        }
        Ok(comparisons)
    }

    /// Returns how strictly an option is compared: by its own entry, else by `*`, else by its
    /// default.
    pub(super) fn strictness_for(&self, option: &str, shape: Shape) -> Strictness {
        let option_strictness = self
            .per_option
            .iter()
            .find(|(name, _)| *name == option)
            .map(|(_, strictness)| *strictness);
        // A different stop timeout alone does not justify recreating the container.
        let default_strictness =
            if option == "stop_timeout" { Strictness::Ignore } else { shape.default_strictness() };
        option_strictness.or(self.wildcard).unwrap_or(default_strictness)
    }
}

/// Returns true if an argument of this kind is a string, number or boolean.
fn is_scalar(kind: ArgumentType) -> bool {
    [String::KIND, i64::KIND, bool::KIND, f64::KIND].contains(&kind)
}
