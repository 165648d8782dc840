//! Checks that the tests listed in `tests/turns` exist, and that the tests that must always run are
//! not in that rotation.

use tests::program::repository_root;

#[test]
fn rotating_tests_exist_and_exclude_the_most_important() {
    let read = |name: &str| {
        std::fs::read_to_string(repository_root().join("tests").join(name))
            .unwrap_or_else(|e| panic!("{name}: {e}"))
    };
    for line in read("turns").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let [turn, cases, _files] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("not three words: {line}")
        };
        assert!(["1", "2", "3", "4"].contains(&turn), "{line}");
        let [directory, file, case] = cases.split("::").collect::<Vec<_>>()[..] else {
            panic!("expected DIRECTORY::FILE::PREFIX: {line}")
        };
        assert!(
            read(&format!("tests/{directory}/{file}.rs")).contains(&format!("\nfn {case}")),
            "there is no {cases}"
        );
        for always in [
            "runs::canary::",
            "runs::interrupted::",
            "runs::pipeline::",
            "runs::plans::",
            "clusters::cluster::four_hosts",
        ] {
            assert!(
                !always.starts_with(cases) && !cases.starts_with(always),
                "{always} runs each time"
            );
        }
    }
}

#[test]
fn tests_that_are_exempt_from_a_transport_exist() {
    let read = |name: &str| {
        std::fs::read_to_string(repository_root().join("tests").join(name))
            .unwrap_or_else(|e| panic!("{name}: {e}"))
    };
    let list = read("transports");
    for line in list.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let words: Vec<&str> = line.split_whitespace().collect();
        assert!(matches!(words[1..], ["worker"] | ["outbound"] | ["worker", "outbound"]), "{line}");
        let Some((module, test)) = words[0].rsplit_once("::") else { panic!("no module: {line}") };
        let source = read(&format!("tests/{}.rs", module.replace("::", "/")));
        assert!(source.contains(&format!("\nfn {test}")), "there is no {}", words[0]);
    }
}
