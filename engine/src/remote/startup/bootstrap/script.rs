//! The shell line that finds the agent on a host, or receives it, and becomes it.

use super::MARK;
use crate::remote::startup::agent_log;
use crate::remote::startup::executable::{Executable, Form, Identity};
use std::sync::Arc;

/// Where the agent is looked for first, and put.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    /// The user's cache folder.
    Home,
    /// A folder for temporary files.
    Elsewhere,
    /// The folder of root from which all users may start it.
    Shared,
}

/// Only root can make this folder, and a system's own cache is hardly ever on a file system that runs no programs.
const SHARED: &str = "/var/cache/engine";

/// The script, for any POSIX shell: one line without single quotes, backslashes or exclamation marks, so that it passes
/// through csh and fish as well. Folders and files count only if they are the user's own and no links. The host chooses among the agents.
/// `named` is a folder to put them in where the home folder is not possible.
///
/// A host that lacks the full agent gets its core agent, where there is one and the way is worth packing for, that is, there are `forms`.
pub(super) fn script(
    agents: &[(Arc<Executable>, Identity)],
    forms: &[Form],
    claim: Option<&str>,
    place: Place,
    named: Option<&str>,
) -> String {
    let choices = agents.iter().map(|(agent, Identity { hash, size, core })| {
        let names: Vec<String> = agent.machine.names().map(|name| format!("\"{name}\"")).collect();
        let xz = if agent.comes_as(Form::Xz) { "1" } else { "" };
        // Nobody but root could put the full agent beside a shared one.
        let core = core.as_ref().filter(|_| !forms.is_empty() && place != Place::Shared);
        let core = core.map_or_else(|| "C=; T=0".to_owned(), |core| format!("C={}; T={}", core.hash, core.size));
        format!("{}) k={}; H={hash}; S={size}; {core}; x={xz};;", names.join("|"), agent.machine.name)
    });
    let choices: String = choices.collect();
    let tools = forms.iter().flat_map(|form| {
        let tools: &[(&str, &str)] = match form {
            // apt uses these programs for packages, so they exist on hosts without zstd.
            Form::Zstd => &[("command -v zstd >/dev/null 2>&1", "zstd -dc"), ("[ -x /usr/lib/apt/apt-helper ]", "apt_dc")],
            // Other programs of this name may not know the format.
            Form::Xz => &[("[ -n \"$x\" ] && xz --version 2>/dev/null | grep -q Utils", "xz -dc")],
            Form::Gzip => &[("command -v gzip >/dev/null 2>&1", "gzip -dc")],
            Form::Raw => &[],
        };
        tools.iter().map(|(has, tool)| format!("if {has}; then f={}; z=\"{tool}\"; el", form.word()))
    });
    let tools: String = tools.collect();
    let unlinked = |path: &str| format!("if [ -L \"{path}\" ]; then false; fi");
    let elsewhere = match place {
        Place::Shared => format!("\"{SHARED}\""),
        _ => {
            let folders = named.into_iter().chain(["/var/tmp", "/tmp", "/dev/shm"]);
            folders.map(|folder| format!("\"{folder}/.engine-$i\"")).collect::<Vec<_>>().join(" ")
        }
    };
    let mode = if place == Place::Shared { 755 } else { 700 };
    // What the last version has sent stays, for those who still use that.
    let first_old = if agents.iter().any(|(_, identity)| identity.core.is_some()) { 4 } else { 3 };
    let lines = [
        "PATH=\"$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\"; export PATH".to_owned(),
        format!("say() {{ echo; echo \"{MARK}$*\"; }}"),
        format!("h={}", if place == Place::Home { "1" } else { "" }),
        "c=; if [ -z \"$h\" ]; then :; elif [ -n \"$XDG_CACHE_HOME\" ] && [ -O \"$XDG_CACHE_HOME\" ]; then c=\"$XDG_CACHE_HOME\"; \
         elif [ -n \"$HOME\" ] && [ -O \"$HOME\" ]; then c=\"$HOME/.cache\"; fi"
            .to_owned(),
        // An agent that was verified before and has not changed since is not read again.
        format!(
            "same() {{ [ -O \"$1\" ] && [ -O \"$1/seen-$2\" ] && [ -O \"$1/agent-$2\" ] && [ -x \"$1/agent-$2\" ] && {} && {} && {} && read -r o < \"$1/seen-$2\" && \
             s=$(stat -c \"%i %s %z/%a\" \"$1/agent-$2\" \"$1\" 2>/dev/null) && [ \"${{s%%/*}}\" = \"$o\" ] && [ \"${{s##*/}}\" = {mode} ]; }}",
            unlinked("$1"),
            unlinked("$1/agent-$2"),
            unlinked("$1/seen-$2")
        ),
        // Which agent it is: its name, hash and size, those of its core agent, and whether it is to be had packed by xz.
        format!("fits() {{ case \"$1\" in {choices} *) false;; esac; }}"),
        // The full agent, else the core agent, unless that has fetched a full one which is still to be verified.
        "ready() { same \"$1\" \"$H\" || { [ -n \"$C\" ] && if [ -e \"$1/agent-$H\" ]; then false; fi && same \"$1\" \"$C\" && H=$C; }; }"
            .to_owned(),
        // This is the usual case, in which a single program has to be started. A home folder may be shared with other machines.
        "if [ -n \"$c\" ] && { read -r m < /proc/sys/kernel/arch; } 2>/dev/null && fits \"Linux $m\" && ready \"$c/engine\"; \
         then d=\"$c/engine\"; else u=$(umask); umask 077"
            .to_owned(),
        "m=$(uname -sm); if fits \"$m\"; then :; else say machine \"$m\"; exit 0; fi".to_owned(),
        format!("own() {{ [ -d \"$1\" ] && [ -O \"$1\" ] && {} && chmod {mode} \"$1\" 2>/dev/null; }}", unlinked("$1")),
        "keep() { stat -c \"%i %s %z\" \"$1/agent-$2\" > \"$1/seen-$2\"; } 2>/dev/null".to_owned(),
        format!(
            "good() {{ [ -f \"$1\" ] && [ -O \"$1\" ] && [ -x \"$1\" ] && {} && \
             if command -v sha256sum >/dev/null 2>&1; then s=$(sha256sum < \"$1\") && [ \"${{s%% *}}\" = \"$H\" ]; \
             else [ \"$(wc -c < \"$1\")\" -eq \"$S\" ]; fi; }}",
            unlinked("$1")
        ),
        "apt_dc() { cat > \"$t.zst\"; /usr/lib/apt/apt-helper cat-file \"$t.zst\"; rm -f \"$t.zst\"; }".to_owned(),
        "has() { own \"$1\" && { same \"$1\" \"$H\" || { good \"$1/agent-$H\" && { keep \"$1\" \"$H\"; true; }; }; }; }".to_owned(),
        // An agent that is unpacked on the way needs some room more, and a core agent leaves room for the full one.
        "room() { r=$(df -Pk \"$1\" 2>/dev/null | tail -n 1 | { read -r a b c a o; echo \"$a\"; }); \
         if [ \"$r\" -lt \"$((R * 3 / 2048 + 64))\" ] 2>/dev/null; then false; fi; }"
            .to_owned(),
        format!(
            "seek() {{ for p in \"${{c:+$c/engine}}\" {elsewhere}; do if [ -n \"$p\" ] && has \"$p\"; then d=\"$p\"; break; fi; done; }}"
        ),
        "d=; i=$(id -u); R=$((S + T)); w=full; seek".to_owned(),
        // What root shares is root's alone to change, and was read when it came.
        format!(
            "if [ -z \"$d\" ] && [ \"$(stat -c \"%u %a\" {SHARED} 2>/dev/null)\" = \"0 755\" ] && \
             [ \"$(stat -c \"%u %a %s\" \"{SHARED}/agent-$H\" 2>/dev/null)\" = \"0 755 $S\" ]; then d={SHARED}; fi"
        ),
        "if [ -z \"$d\" ] && [ -n \"$C\" ]; then H=$C; S=$T; w=core; seek; fi".to_owned(),
        format!(
            "if [ -z \"$d\" ]; then \
             for p in \"${{c:+$c/engine}}\" {elsewhere}; do if [ -n \"$p\" ] && mkdir -p \"$p\" 2>/dev/null && own \"$p\" && room \"$p\"; then t=\"$p/.new-$$\"; rm -f \"$t\"; \
             if ( : > \"$t\" ) 2>/dev/null && chmod {mode} \"$t\" && [ -x \"$t\" ]; then d=\"$p\"; break; fi; rm -f \"$t\"; fi; done; \
             if [ -z \"$d\" ]; then say nowhere; exit 0; fi; \
             find \"$d\" -name \".new-*\" -mmin +60 -exec rm -f {{}} + 2>/dev/null; \
             {tools}if true; then f=raw; z=cat; fi; say need $f $k $w; \
             {{ while read -r n && [ \"$n\" -gt 0 ]; do head -c \"$n\" || break; say more >&3; done | $z > \"$t\"; }} 3>&1; \
             if [ $f = raw ]; then good \"$t\"; else [ \"$(wc -c < \"$t\")\" -eq \"$S\" ]; fi; \
             if [ $? -eq 0 ] && mv -f \"$t\" \"$d/agent-$H\"; then keep \"$d\" \"$H\"; else rm -f \"$t\"; say broken; exit 0; fi; \
             ls -t \"$d\"/agent-* | tail -n +{first_old} | while read -r o; do rm -f \"$o\" \"$d/seen-${{o##*/agent-}}\"; done; fi"
        ),
        "umask \"$u\"; fi".to_owned(),
        "say have $k".to_owned(),
        format!("exec \"$d/agent-$H\" {}", arguments(claim).join(" ")),
    ];
    lines.join("; ")
}

/// The command line of the agent, with the lock for a run that changes its host.
pub(super) fn arguments(claim: Option<&str>) -> Vec<&str> {
    let log = agent_log::is_enabled().then_some(modules::agent::log::FLAG);
    ["agent"].into_iter().chain(log).chain(claim.into_iter().flat_map(|claim| ["--claim", claim])).collect()
}
