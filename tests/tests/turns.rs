//! Checks that the tests listed in `tests/turns` exist, and that the tests that must always run are
//! not in that rotation.

use tests::program::repository;

#[test]
fn cases_that_take_turns_exist_and_the_most_important_do_not() {
    let read = |name: &str| {
        std::fs::read_to_string(repository().join("tests").join(name))
            .unwrap_or_else(|e| panic!("{name}: {e}"))
    };
    let subjects = read("tests/main.rs");
    for line in read("turns").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let [turn, cases, _files] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("not three words: {line}")
        };
        assert!(["1", "2", "3", "4"].contains(&turn), "{line}");
        let (file, case) =
            cases.split_once("::").unwrap_or_else(|| panic!("no file and case: {line}"));
        let path = subjects.lines().find_map(|line| {
            line.strip_prefix("#[path = \"")?.strip_suffix(&format!("/{file}.rs\"]"))
        });
        let path = path.unwrap_or_else(|| panic!("there is no {file}"));
        assert!(
            read(&format!("tests/{path}/{file}.rs")).contains(&format!("\nfn {case}")),
            "there is no {cases}"
        );
        for always in ["canary::", "interrupted::", "pipeline::", "plans::", "cluster::four_hosts"]
        {
            assert!(
                !always.starts_with(cases) && !cases.starts_with(always),
                "{always} runs each time"
            );
        }
    }
}
