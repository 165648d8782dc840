//! Tests that run realistic plugins with the local Python interpreter.

use super::*;
use std::path::PathBuf;

fn write_file(dir: &Path, name: &str, text: &str) -> PathBuf {
    let path = dir.join(name);
    std::fs::create_dir_all(path.parent().expect("beneath")).expect("made");
    std::fs::write(&path, text).expect("written");
    path
}

fn call(kind: Kind, name: &str, args: &[Value], answers: &mut RequestHandler<'_>) -> Result<Value> {
    find(kind, name, false)?.expect("a plugin").call(args, &[], answers)
}

#[test]
fn plugins_are_found_and_run() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let filters = "import os\nprint('noise')\nos.system('echo noise')\n\
        class FilterModule:\n  def filters(self):\n    return {'twice': lambda x: x * 2, 'win_splitdrive': lambda x: {1: (x, {2}), 'n': None}, 'boom': self.boom}\n\
        \n  def boom(self, x):\n    return 1 / x\n";
    let path = write_file(dir.path(), "filter_plugins/some.py", filters);
    write_file(
        dir.path(),
        "lookup_plugins/known.py",
        "from ansible.plugins.lookup import LookupBase\nclass LookupModule(LookupBase):\n  def run(self, terms, variables=None, **kwargs):\n    return [variables[t] for t in terms] + [variables.get('none')]\n",
    );
    write_file(
        dir.path(),
        "collections/ansible_collections/my/own/plugins/test/t.py",
        "class TestModule:\n  def tests(self):\n    return {'odd_one': lambda x: x % 2}\n",
    );
    add_base_dir(dir.path());
    let no_answers = &mut |_| Ok(None);
    assert_eq!(call(Kind::Filter, "twice", &[Value::Int(4)], no_answers).unwrap(), Value::Int(8));
    assert_eq!(
        call(Kind::Filter, "win_splitdrive", &["a".into()], no_answers).unwrap().to_string(),
        "{1: ['a', [2]], 'n': None}"
    );
    assert_eq!(
        call(Kind::Test, "my.own.odd_one", &[Value::Int(3)], no_answers).unwrap(),
        Value::Bool(true)
    );
    let error = call(Kind::Filter, "boom", &[Value::Int(0)], no_answers).unwrap_err();
    assert_eq!(
        (error.summary.as_str(), error.notes),
        (
            "the filter `boom` failed: division by zero",
            vec![format!("it is in {}:9", path.display())]
        )
    );
    let mut answers = |question| match question {
        PluginRequest::Variable(path) if path == [Value::str("a")] => {
            call(Kind::Filter, "twice", &[Value::Int(1)], &mut |_| Ok(None))
                .map(Some)
                .map_err(|e| e.summary)
        }
        _ => Ok(None),
    };
    assert_eq!(
        call(Kind::Lookup, "known", &["a".into()], &mut answers).unwrap().to_string(),
        "[2, None]",
        "a plugin while another one asks"
    );
    assert_eq!(find(Kind::Filter, "nowhere", false).unwrap(), None);
    assert_eq!(find(Kind::Filter, "lower", true).unwrap(), None, "no file names it");
    assert!(
        find(Kind::Filter, "win_splitdrive", true).unwrap().is_some()
            && find(Kind::Filter, "ansible.builtin.win_splitdrive", true).unwrap().is_none()
    );
}
