//! A plan fails for the same reasons as its apply would.

use contract::test_support::ModuleHarness;
use protocol::outcome::ModuleError;
use serde_json::json;

#[test]
fn a_plan_fails_for_an_immutable_file_as_its_apply_does() {
    let mut bench = ModuleHarness::new();
    bench.write("fixed", "old");
    let flags = |letters: &str| json!({"path": "/scratch/fixed", "attributes": letters});
    if bench.run(true, &system::files::file::MODULE, flags("+i")).result.is_err() {
        // Setting the immutable flag needs privileges and file system support.
        return;
    }
    for (module, given) in [
        (&system::files::copy::MODULE, json!({"dest": "/scratch/fixed", "content": "new"})),
        (&system::files::file::MODULE, json!({"path": "/scratch/fixed", "state": "absent"})),
        (&system::files::file::MODULE, json!({"path": "/scratch/fixed", "mode": "0600"})),
    ] {
        let planned = bench.run(false, module, given.clone()).result;
        let applied = bench.run(true, module, given.clone()).result;
        let (Err(planned), Err(applied)) = (planned, applied) else { panic!("{given} is done") };
        assert_eq!(format!("{planned:?}"), format!("{applied:?}"));
    }
    // One immutable file keeps the whole tree from being removed.
    bench.write("other/a/program", "x");
    let nested_flags =
        |letters: &str| json!({"path": "/scratch/other/a/program", "attributes": letters});
    bench.apply(&system::files::file::MODULE, nested_flags("+i"));
    bench.write("other/kept", "x");
    let gone = json!({"path": "/scratch/other", "state": "absent"});
    for live in [false, true] {
        let Err(ModuleError::Failed(failure)) =
            bench.run(live, &system::files::file::MODULE, gone.clone()).result
        else {
            panic!("it is gone")
        };
        assert!(failure.message.contains("other/a/program is immutable"), "{}", failure.message);
        assert_eq!(bench.read("other/kept").as_deref(), Some("x"));
    }
    bench.apply(&system::files::file::MODULE, nested_flags("-i"));
    bench.assert_converges(&system::files::file::MODULE, gone);
    // An earlier task in the plan can clear the flag.
    bench.host.clear_overlay();
    assert!(bench.run(false, &system::files::file::MODULE, flags("-i")).result.is_ok());
    assert!(
        bench
            .run(
                false,
                &system::files::copy::MODULE,
                json!({"dest": "/scratch/fixed", "content": "new"})
            )
            .result
            .is_ok()
    );
    bench.host.clear_overlay();
    bench.apply(&system::files::file::MODULE, flags("-i"));
}
