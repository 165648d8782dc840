//! An undo reverts a rolling update in its waves.

use super::{APPLY, HOSTS, UNDO, conf_contents, conf_task, project, run_ids, write_playbook};

/// Returns the hosts of each wave that an undo has started.
fn started_waves(output: &str) -> Vec<&str> {
    let headings = output.lines().filter_map(|line| line.strip_prefix("undo on "));
    headings.filter_map(|heading| heading.split(", wave").next()).collect()
}

#[test]
fn waves_are_reverted_from_last_to_first() {
    for (keywords, expected) in [
        ("", &["a, b, c"][..]),
        ("serial: 100%", &["a, b, c"]),
        ("serial: 1", &["c", "b", "a"]),
        ("serial: [1, 2], order: reverse_sorted", &["a, b", "c"]),
        ("throttle: 2", &["b, c", "a"]),
    ] {
        let project = project();
        project.write("hosts", HOSTS.replace("b\n", "b\nc\n"));
        project.write("c/conf", "by hand");
        write_playbook(&project, keywords, &[&conf_task("new")]);
        project.run(0, APPLY);
        write_playbook(&project, "", &[]);
        assert_eq!(started_waves(&project.run(0, UNDO)), expected, "{keywords}");
        assert_eq!(conf_contents(&project), ["by hand"; 2]);

        project.run(0, &format!("undo -i hosts --out redo.json --to {}", run_ids(&project)[0]));
        assert_eq!(started_waves(&project.run(0, "apply redo.json")), expected, "{keywords}");
        assert_eq!(conf_contents(&project), ["new"; 2]);
    }
}

#[test]
fn a_large_wave_is_reverted_completely() {
    let project = project();
    let names: Vec<String> = (0..40).map(|number| format!("h{number}")).collect();
    project.write("hosts", HOSTS.replace("a\nb", &names.join("\n")));
    for name in &names {
        project.write(&format!("{name}/conf"), name);
    }
    let contents =
        || names.iter().flat_map(|name| project.lines(&format!("{name}/conf"))).collect::<Vec<_>>();
    write_playbook(&project, "serial: [1, 100%]", &[&conf_task("new")]);
    project.run(0, APPLY);
    assert_eq!(contents(), ["new"; 40]);
    assert_eq!(started_waves(&project.run(0, UNDO))[1..], ["h0"]);
    assert_eq!(contents(), names);
}
