//! Names that programs would parse as options are refused.

use contract::module::option_names::NAMES;
use protocol::value::Value;
use serde_json::json;

fn refused(module: &str, args: serde_json::Value) -> Option<String> {
    let module = crate::registry::find(module).unwrap();
    (module.check)(Value::from_json(&args).as_map().unwrap()).err().and_then(|error| error.argument)
}

#[test]
fn names_are_no_options() {
    let git =
        |name: &str, value: &str| refused("git", json!({"repo": "r", "dest": "/d", name: value}));
    for name in ["refspec", "remote", "version", "reference"] {
        assert_eq!(git(name, "--upload-pack=x").as_deref(), Some(name));
    }
    assert_eq!(git("refspec", "+refs/pull/1-2/head"), None);
    assert_eq!(refused("apt", json!({"pkg": ["vim", "-oAPT::x=y"]})).as_deref(), Some("pkg"));
    assert_eq!(refused("apt", json!({"name": "vim,-oAPT::x=y"})).as_deref(), Some("name"));
    assert_eq!(refused("user", json!({"name": "-R"})).as_deref(), Some("name"));
    assert_eq!(refused("archive", json!({"path": "--to-command=x"})).as_deref(), Some("path"));
    assert_eq!(refused("archive", json!({"path": "/a,-b"})), None);
    assert_eq!(refused("cron", json!({"name": "-- mine --", "job": "true"})), None);
    assert_eq!(refused("lvol", json!({"vg": "a", "lv": "b", "size": "-10%"})), None);
}

/// Catches a module or argument that was renamed without updating `NAMES`.
#[test]
fn all_of_them_are_there() {
    for (module, names) in NAMES {
        let declared =
            (crate::registry::find(module).unwrap_or_else(|| panic!("no {module}")).arguments)();
        for name in *names {
            assert!(
                declared.iter().any(|argument| argument.name == *name),
                "{module} has no {name}"
            );
        }
    }
}
