//! Estimates what Docker and compatible CLIs may create on a host. Containers can reach only the
//! host paths that are mounted into them.

use super::CommandEffects;
use std::path::Path;

/// Predicts what a `docker`, `podman` or `nerdctl` command with these arguments may create on the
/// host. Each may create objects that are not files (`others`), such as containers.
pub(super) fn predict_effects(args: &[&str], working_dir: &Path) -> CommandEffects {
    let mut effects = CommandEffects { others: true, ..CommandEffects::default() };
    let mut verbs = args.iter().copied().filter(|word| !word.starts_with('-'));
    let verb = match verbs.next() {
        Some("container" | "image" | "volume" | "network" | "compose") => {
            verbs.next().unwrap_or_default()
        }
        verb => verb.unwrap_or_default(),
    };
    match verb {
        "run" | "create" if args.contains(&"compose") => effects.starts = true,
        "run" | "create" => {
            let grants_host_access = |word: &&str| {
                let option = word.split_once('=').map_or(*word, |(option, _)| option);
                ["--privileged", "--device", "--volumes-from", "--cap-add"].contains(&option)
                    || ["--pid=host", "/var/run/docker.sock"].iter().any(|text| word.contains(text))
            };
            if args.iter().any(grants_host_access) {
                return CommandEffects::anything();
            }
            for (at, word) in args.iter().enumerate() {
                let next = || args.get(at + 1).copied().unwrap_or_default();
                match *word {
                    "-v" | "--volume" => add_volume(next(), working_dir, &mut effects),
                    "--mount" => add_mount(next(), working_dir, &mut effects),
                    _ => {
                        word.strip_prefix("--volume=")
                            .into_iter()
                            .for_each(|spec| add_volume(spec, working_dir, &mut effects));
                        word.strip_prefix("--mount=")
                            .into_iter()
                            .for_each(|spec| add_mount(spec, working_dir, &mut effects));
                    }
                }
            }
        }
        // The container's mounts were set when it was created, and are not visible in this command.
        "exec" | "start" | "restart" | "up" | "deploy" => effects.starts = true,
        "build" | "pull" | "push" | "tag" | "stop" | "kill" | "rm" | "rmi" | "rename" | "wait"
        | "pause" | "unpause" | "connect" | "disconnect" | "prune" | "down" => {}
        _ => return CommandEffects::anything(),
    }
    effects
}

/// Adds the host path of a writable `-v SOURCE:TARGET[:OPTIONS]` to `effects`. A source
/// without a `/` is a named volume and is ignored.
fn add_volume(spec: &str, working_dir: &Path, effects: &mut CommandEffects) {
    let mut parts = spec.split(':');
    let (source, _, options) =
        (parts.next().unwrap_or_default(), parts.next(), parts.next().unwrap_or_default());
    if source.contains(['/', '$']) && !options.split(',').any(|option| option == "ro") {
        effects.add_written_path(source, working_dir);
    }
}

/// Adds the host path of a writable `--mount type=bind,source=/x,target=/y[,readonly]` to
/// `effects`.
fn add_mount(spec: &str, working_dir: &Path, effects: &mut CommandEffects) {
    let options: Vec<&str> = spec.split(',').collect();
    let source = options
        .iter()
        .find_map(|option| option.strip_prefix("src=").or_else(|| option.strip_prefix("source=")));
    let is_read_only = options
        .iter()
        .any(|option| matches!(*option, "ro" | "readonly" | "ro=true" | "readonly=true"));
    if let Some(source) = source.filter(|source| source.contains(['/', '$']) && !is_read_only) {
        effects.add_written_path(source, working_dir);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn left(line: &str) -> CommandEffects {
        predict_effects(&line.split(' ').collect::<Vec<_>>(), Path::new("/srv"))
    }

    #[test]
    fn containers_write_to_their_mounts() {
        for (line, paths) in [
            ("run --rm -v /data:/data:ro -v logs:/log x init", ""),
            ("run -v ./data:/data --mount type=bind,src=/etc/x,dst=/x x", "/etc/x /srv/data"),
            (
                "container run --mount=type=bind,source=/etc/x,target=/x,readonly --volume=/b:/b x",
                "/b",
            ),
            ("network create web", ""),
        ] {
            let found = left(line);
            let shown: Vec<String> =
                found.paths.iter().map(|path| path.display().to_string()).collect();
            assert_eq!(
                (shown.join(" ").as_str(), found.anything, found.others),
                (paths, false, true),
                "{line}"
            );
        }
        assert!(left("exec web init").starts && left("compose up -d").starts);
        for line in [
            "run --privileged x",
            "run -v /var/run/docker.sock:/s x",
            "run -v $HOME:/h x",
            "cp web:/x /y",
        ] {
            assert!(left(line).anything, "{line}");
        }
    }
}
