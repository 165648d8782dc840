//! A plan fails for the same reasons as its apply would.

use contract::test_support::ModuleHarness;
use protocol::outcome::ModuleError;
use serde_json::json;

#[test]
#[ignore = "needs root"]
fn a_plan_fails_for_an_immutable_file_as_its_apply_does() {
    let mut harness = ModuleHarness::new();
    harness.write("fixed", "old");
    let flags = |letters: &str| json!({"path": "/scratch/fixed", "attributes": letters});
    harness.apply(&system::files::file::MODULE, flags("+i"));
    for (module, given) in [
        (&system::files::copy::MODULE, json!({"dest": "/scratch/fixed", "content": "new"})),
        (&system::files::file::MODULE, json!({"path": "/scratch/fixed", "state": "absent"})),
        (&system::files::file::MODULE, json!({"path": "/scratch/fixed", "mode": "0600"})),
    ] {
        let planned = harness.run(false, module, given.clone()).result;
        let applied = harness.run(true, module, given.clone()).result;
        let (Err(planned), Err(applied)) = (planned, applied) else { panic!("{given} is done") };
        assert_eq!(format!("{planned:?}"), format!("{applied:?}"));
    }
    // One immutable file keeps the whole tree from being removed.
    harness.write("other/a/program", "x");
    let nested_flags =
        |letters: &str| json!({"path": "/scratch/other/a/program", "attributes": letters});
    harness.apply(&system::files::file::MODULE, nested_flags("+i"));
    harness.write("other/kept", "x");
    let gone = json!({"path": "/scratch/other", "state": "absent"});
    for live in [false, true] {
        let Err(ModuleError::Failed(failure)) =
            harness.run(live, &system::files::file::MODULE, gone.clone()).result
        else {
            panic!("it is gone")
        };
        assert!(failure.message.contains("other/a/program is immutable"), "{}", failure.message);
        assert_eq!(harness.read("other/kept").as_deref(), Some("x"));
    }
    harness.apply(&system::files::file::MODULE, nested_flags("-i"));
    harness.assert_converges(&system::files::file::MODULE, gone);
    // An earlier task in the plan can clear the flag.
    harness.host.clear_overlay();
    assert!(harness.run(false, &system::files::file::MODULE, flags("-i")).result.is_ok());
    assert!(
        harness
            .run(
                false,
                &system::files::copy::MODULE,
                json!({"dest": "/scratch/fixed", "content": "new"})
            )
            .result
            .is_ok()
    );
    harness.host.clear_overlay();
    harness.apply(&system::files::file::MODULE, flags("-i"));
}
