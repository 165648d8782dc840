//! Tests of the module's edits, based on the observed behaviour of Ansible's module.

use super::*;
use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
use serde_json::json;

const BEERS: &str = "<business type=\"bar\">\n  <beers>\n    <beer>Rochefort 10</beer>\n    <beer>Schlitz</beer>\n  </beers>\n  <rating subjective=\"true\">10</rating>\n</business>\n";
const XML_DECLARATION: &str = "<?xml version='1.0' encoding='UTF-8'?>\n";

/// Runs a task on the document `before` and returns the resulting document and the outcome.
fn run_on_document(before: &str, args: serde_json::Value) -> (String, Outcome) {
    let mut harness = ModuleHarness::new();
    harness.write("f", before);
    let given = merge_arguments(json!({"path": "/scratch/f"}), &args);
    let (outcome, _) = if args.get("add_children").is_some() {
        harness.apply(&MODULE, given)
    } else {
        harness.assert_converges(&MODULE, given)
    };
    (harness.read("f").unwrap(), outcome)
}

#[test]
fn typographic_quotes_in_the_declaration_are_tolerated() {
    let mut harness = ModuleHarness::new();
    harness.write("f", "<?xml version='1.0' encoding=“UTF-8”?><a/>");
    let message =
        harness.expect_failure(&MODULE, json!({"path": "/scratch/f", "xpath": "/a", "value": 1}));
    assert!(message.starts_with("Error while parsing document"), "{message}");
}

#[test]
fn changes_what_is_found() {
    for (args, old, new) in [
        (json!({"xpath": "/business/rating", "value": 11}), ">10</rating>", ">11</rating>"),
        (
            json!({"xpath": "//rating", "attribute": "subjective", "value": "false"}),
            "\"true\"",
            "\"false\"",
        ),
        (
            json!({"xpath": "//rating", "attribute": "stars", "value": "<5>"}),
            "\"true\"",
            "\"true\" stars=\"&lt;5&gt;\"",
        ),
        (json!({"xpath": "//rating/@subjective", "state": "absent"}), " subjective=\"true\"", ""),
        (json!({"xpath": "//rating/text()", "state": "absent"}), ">10</rating>", "/>"),
        (json!({"xpath": "//beer[2]", "state": "absent"}), "<beer>Schlitz</beer>\n  ", ""),
        (
            json!({"xpath": "/business/new/deep", "value": "x"}),
            "</business>",
            "<new><deep>x</deep></new></business>",
        ),
        (
            json!({"xpath": "/business/new[@a='1' and text()='v']/deep"}),
            "</business>",
            "<new a=\"1\">v<deep/></new></business>",
        ),
        (json!({"xpath": "/business/new/@at"}), "</business>", "<new at=\"\"/></business>"),
        (
            json!({"xpath": "/business/rating/text()='7'"}),
            "</business>",
            "<rating>7</rating></business>",
        ),
        (
            json!({"xpath": "//beers", "set_children": []}),
            "<beer>Rochefort 10</beer>\n    <beer>Schlitz</beer>\n  ",
            "",
        ),
        (
            json!({"xpath": "//beers", "add_children": [{"beer": "Old"}, "beer"]}),
            "  </beers>",
            "  <beer>Old</beer><beer/></beers>",
        ),
        (
            json!({"xpath": "//beers", "add_children": [{"b": {"a": 5, "_": [{"sub": "y"}, "z"]}}]}),
            "  </beers>",
            "  <b a=\"5\"><sub>y</sub><z/></b></beers>",
        ),
        (
            json!({"xpath": "//beers", "input_type": "xml", "add_children": ["<b a='1'>x<y/></b>"]}),
            "  </beers>",
            "  <b a=\"1\">x<y/></b></beers>",
        ),
        (
            json!({"xpath": "//beer[text()='Schlitz']", "insertbefore": true, "add_children": [{"beer": "B4"}]}),
            "<beer>Schlitz",
            "<beer>B4</beer><beer>Schlitz",
        ),
        (
            json!({"xpath": "//beer[.='Schlitz']", "insertafter": true, "add_children": [{"beer": "B4"}, {"beer": "B5"}]}),
            "  </beers>",
            "  <beer>B4</beer><beer>B5</beer></beers>",
        ),
    ] {
        let wanted = format!("{XML_DECLARATION}{}", BEERS.replacen(old, new, 1));
        assert_eq!(run_on_document(BEERS, args.clone()).0, wanted, "{args}");
    }
}

#[test]
fn leaves_every_byte_where_nothing_changes() {
    let odd = "<?xml version=\"1.0\"?>\n<!-- c -->\n<a  x='1' ><b ></b>\r\n</a>\n";
    for args in [
        json!({"xpath": "/a/b"}),
        json!({"xpath": "/a", "attribute": "x", "value": "1"}),
        json!({"xpath": "/a/none", "state": "absent"}),
        json!({"xpath": "/a/none", "add_children": ["x"]}),
        json!({"xpath": "/a", "set_children": ["b"]}),
        json!({"xpath": "/a/b", "count": true}),
    ] {
        assert_eq!(run_on_document(odd, args.clone()).0, odd, "{args}");
    }
    let head = "<?xml version=\"1.0\"?>\n<!-- c -->\n<a x=\"1\" y=\"2\"><b/>\n</a>\n";
    assert_eq!(
        run_on_document(odd, json!({"xpath": "/a", "attribute": "y", "value": "2"})).0,
        head
    );
    let windows = head.replace(" y=\"2\"", "").replace('\n', "\r\n");
    assert_eq!(
        run_on_document(&windows, json!({"xpath": "/a", "attribute": "y", "value": "2"})).0,
        head.replace('\n', "\r\n")
    );
}

#[test]
fn pretty_prints() {
    let (text, _) = run_on_document(
        "<a><b>x</b> <c><d/></c>\n<e>t<f/> </e></a>",
        json!({"pretty_print": true}),
    );
    assert_eq!(
        text,
        format!(
            "{XML_DECLARATION}<a>\n  <b>x</b>\n  <c>\n    <d/>\n  </c>\n  <e>t<f/> </e>\n</a>\n"
        )
    );
    assert_eq!(run_on_document(&text, json!({"pretty_print": true})).0, text);
    let kept = run_on_document(
        "<a><![CDATA[x<]]></a>",
        json!({"xpath": "/a", "attribute": "b", "value": "1"}),
    )
    .0;
    assert_eq!(kept, format!("{XML_DECLARATION}<a b=\"1\"><![CDATA[x<]]></a>"));
    let plain = run_on_document(
        "<a><![CDATA[x<]]></a>",
        json!({"xpath": "/a", "attribute": "b", "value": "1", "strip_cdata_tags": true}),
    )
    .0;
    assert_eq!(plain, format!("{XML_DECLARATION}<a b=\"1\">x&lt;</a>"));
}

#[test]
fn answers_queries() {
    let (_, outcome) = run_on_document(BEERS, json!({"xpath": "//beer", "content": "text"}));
    assert_eq!(
        return_value_text(&outcome, "matches"),
        "[{'beer': 'Rochefort 10'}, {'beer': 'Schlitz'}]"
    );
    let (_, outcome) = run_on_document(BEERS, json!({"xpath": "//rating", "content": "attribute"}));
    assert_eq!(return_value_text(&outcome, "matches"), "[{'rating': {'subjective': 'true'}}]");
    let (_, outcome) = run_on_document(BEERS, json!({"xpath": "//@*", "count": true}));
    assert_eq!(
        (return_value_text(&outcome, "count"), return_value_text(&outcome, "msg")),
        ("2".into(), "found 2 nodes".into())
    );
    let (_, outcome) = run_on_document(BEERS, json!({"xpath": "//beer", "print_match": true}));
    assert_eq!(
        return_value_text(&outcome, "msg"),
        r#"selector '//beer' match: ["/business/beers/beer[1]", "/business/beers/beer[2]"]"#
    );
    assert_eq!(
        return_value_text(&outcome, "matches"),
        "['/business/beers/beer[1]', '/business/beers/beer[2]']"
    );
    let mut harness = ModuleHarness::new();
    let (outcome, changes) =
        harness.apply(&MODULE, json!({"xmlstring": "<a><b/></a>", "xpath": "/a/b", "value": "1"}));
    assert_eq!(
        return_value_text(&outcome, "xmlstring"),
        format!("{XML_DECLARATION}<a><b>1</b></a>")
    );
    assert_eq!((changes.len(), changes[0].action), (1, Action::Run));
}

#[test]
fn namespaces_have_the_prefixes_of_the_document() {
    let pom = "<project xmlns=\"urn:m\" xmlns:x=\"urn:x\"><modules><module>a</module></modules></project>";
    let namespaces = json!({"m": "urn:m", "y": "urn:x", "z": "urn:z"});
    for (args, old, new) in [
        (
            json!({"xpath": "/m:project/m:modules", "set_children": [{"m:module": "b"}]}),
            ">a<",
            ">b<",
        ),
        (json!({"xpath": "/m:project/m:new/y:new"}), "</project>", "<new><x:new/></new></project>"),
        (
            json!({"xpath": "/m:project/z:new"}),
            "</project>",
            "<ns0:new xmlns:ns0=\"urn:z\"/></project>",
        ),
        (
            json!({"xpath": "//m:module", "attribute": "y:at", "value": "1"}),
            "<module>",
            "<module x:at=\"1\">",
        ),
        (json!({"xpath": "//m:module/@y:at"}), "<module>", "<module x:at=\"\">"),
        (json!({"xpath": "//*[local-name()='module']", "value": "c"}), ">a<", ">c<"),
    ] {
        let mut given = args.clone();
        given["namespaces"] = namespaces.clone();
        assert_eq!(
            run_on_document(pom, given).0,
            format!("{XML_DECLARATION}{}", pom.replacen(old, new, 1)),
            "{args}"
        );
    }
    let (_, outcome) = run_on_document(
        pom,
        json!({"xpath": "//m:module", "namespaces": namespaces, "content": "text"}),
    );
    assert_eq!(return_value_text(&outcome, "matches"), "[{'{urn:m}module': 'a'}]");
}

#[test]
fn finds_by_xpath() {
    let text = "<a n='1'><!--c--><b k='x'>1</b><b k='y'>2<i/></b><c><b>3</b></c><?pi go?></a>";
    for (xpath, count) in [
        ("/a/b", 2),
        ("//b", 3),
        ("b", 2),
        ("*", 3),
        ("/a/b[last()]/i", 1),
        ("//b[position() > 1]", 1),
        ("(//b)[3]", 1),
        ("//b[@k='x' or . = 3]", 2),
        ("//b[not(@k)]", 1),
        ("//b[contains(@k, 'y')][i]", 1),
        ("//i/ancestor::*", 2),
        ("/a/c/preceding-sibling::b[1][@k='y']", 1),
        ("//i/following::b", 1),
        ("/a/b/@k | /a/@n", 3),
        ("//comment() | //processing-instruction('pi')", 2),
        ("//b/text()", 3),
        ("//b[starts-with(@k, 'x')]/../c", 1),
        ("//b[. + 1 = 3 and 4 div 2 = 2 and 5 mod 3 = 2]", 1),
        ("//*[count(*) = 1]", 2),
        ("//b[string-length(@k) = 1][translate(@k, 'xy', 'XY') = 'Y']", 1),
        ("/a/child::node()", 5),
        ("descendant-or-self::b[sum(//b) = 6]", 3),
        ("//b[substring('12345', 2, 3) = '234'][normalize-space(' a  b ') = 'a b'][-1 < 0]", 3),
        ("/", 1),
        ("//div", 0),
    ] {
        let (_, outcome) = run_on_document(text, json!({"xpath": xpath, "count": true}));
        assert_eq!(return_value_text(&outcome, "count"), count.to_string(), "{xpath}");
    }
}

#[test]
fn entities_of_the_document_stay() {
    let text = "<?xml version=\"1.0\"?>\n<!DOCTYPE a [\n  <!-- ]> -->\n  <!ENTITY s \"shop]>\">\n  <!ENTITY t 'my &s; &#233;'>\n  <!ENTITY m '<i>x&s;</i>'>\n  \
                <!ENTITY f SYSTEM \"file:///etc/passwd\">\n]>\n<a port=\"80\" of=\"&s;\">\n  <b>&t; &amp; 1</b><c>&m;&f;</c>\n</a>";
    for (args, old, new) in [
        (json!({"xpath": "/a", "attribute": "port", "value": "81"}), "80", "81"),
        (json!({"xpath": "/a[@of='shop]>']/b", "value": "2"}), "&t; &amp; 1", "2"),
        (
            json!({"xpath": "/a[b='my shop]> \u{e9} & 1']/c[.='xshop]>']", "attribute": "k", "value": "1"}),
            "<c>",
            "<c k=\"1\">",
        ),
    ] {
        assert_eq!(run_on_document(text, args.clone()).0, text.replace(old, new), "{args}");
    }
}

#[test]
fn refuses_invalid_input() {
    let mut harness = ModuleHarness::new();
    harness.write("f", BEERS);
    harness.write("bad", "<a><b></a>");
    harness.write("entity", "<!DOCTYPE a [<!ENTITY e 'x'>]><a>&f;</a>");
    let more: String = (1..30)
        .map(|n| format!("<!ENTITY e{n} '{}'>", format!("&e{};", n - 1).repeat(9)))
        .collect();
    harness.write("growing", format!("<!DOCTYPE a [<!ENTITY e0 'x'>{more}]><a>&e29;</a>"));
    harness.write("rings", "<!DOCTYPE a [<!ENTITY e '<i>&e;</i>'>]><a>&e;</a>");
    harness.write("circle", "<!DOCTYPE a [<!ENTITY e '&f;'><!ENTITY f '&e;'>]><a>&e;</a>");
    for (args, message) in [
        (
            json!({"path": "/scratch/f", "xpath": "/business/rating["}),
            "Syntax error in xpath expression: /business/rating[ (Invalid expression)",
        ),
        (json!({"path": "/scratch/f", "xpath": "//x:y"}), "Undefined namespace prefix x"),
        (
            json!({"path": "/scratch/f", "xpath": "//none", "value": "x"}),
            "Can't process Xpath //none in order to spawn nodes!",
        ),
        (json!({"path": "/scratch/f", "xpath": "/other/none"}), "Can't process Xpath /other/none"),
        (
            json!({"path": "/scratch/f", "xpath": "/business", "state": "absent"}),
            "Couldn't delete xpath target: /business",
        ),
        (
            json!({"path": "/scratch/f", "xpath": "//none", "content": "text"}),
            "does not reference a node!",
        ),
        (
            json!({"path": "/scratch/f", "xpath": "//@type", "value": "x"}),
            "does not reference a node!",
        ),
        (json!({"path": "/scratch/f"}), "Don't know what to do"),
        (
            json!({"path": "/scratch/f", "xpath": "//beers", "add_children": [{"a": 1, "b": 2}]}),
            "hashes with one key",
        ),
        (
            json!({"path": "/scratch/f", "xpath": "//beers", "add_children": ["a b"]}),
            "Invalid name 'a b'",
        ),
        (
            json!({"path": "/scratch/f", "xpath": "//a", "value": "1", "count": true}),
            "mutually exclusive",
        ),
        (json!({"path": "/scratch/f", "xpath": "$x"}), "variable"),
        (json!({"path": "/scratch/f", "value": "1"}), "required by 'value': xpath"),
        (json!({"path": "/scratch/none", "xpath": "/a"}), "does not exist"),
        (json!({"path": "/scratch/bad", "xpath": "/a"}), "tag mismatch: b and a, line 1"),
        (json!({"path": "/scratch/entity", "xpath": "/a"}), "Entity 'f' not defined"),
        (json!({"path": "/scratch/growing", "xpath": "/a"}), "exceeds the expansion limit"),
        (json!({"path": "/scratch/circle", "xpath": "/a"}), "exceeds the expansion limit"),
        (json!({"path": "/scratch/rings", "xpath": "/a"}), "exceeds the expansion limit"),
    ] {
        let error_message = harness.expect_failure(&MODULE, args.clone());
        assert!(error_message.contains(message), "{args}: {error_message}");
    }
    let deep = format!("{}{}", "<a>".repeat(5000), "</a>".repeat(5000));
    harness.write("deep", deep);
    assert!(
        harness
            .expect_failure(&MODULE, json!({"path": "/scratch/deep", "xpath": "/a"}))
            .contains("Excessive depth")
    );
    let deep = format!("{}1{}", "(".repeat(5000), ")".repeat(5000));
    assert!(
        harness
            .expect_failure(&MODULE, json!({"path": "/scratch/f", "xpath": deep}))
            .contains("nested too deep")
    );
}

#[test]
fn edits_the_link_target_and_keeps_a_backup() {
    let mut harness = ModuleHarness::new();
    harness.write("f", "<?xml version='1.0' encoding='ISO-8859-1'?><a>1</a>");
    std::os::unix::fs::symlink("f", harness.path("l")).unwrap();
    let (outcome, _) = harness
        .apply(&MODULE, json!({"path": "/scratch/l", "xpath": "/a", "value": "é", "backup": true}));
    assert_eq!(harness.read("f").unwrap(), format!("{XML_DECLARATION}<a>é</a>"));
    assert!(harness.path("l").is_symlink());
    assert!(return_value_text(&outcome, "backup_file").contains("/f."));
}

#[test]
fn terminates_on_any_input() {
    let mut rng = contract::test_support::SeededRandom(5);
    let (markup, words) = (
        [
            "<a>",
            "</a>",
            "<a",
            " b='&e;'",
            ">",
            "/>",
            "<!DOCTYPE a [",
            "<!ENTITY e '",
            "&e;",
            "'>",
            "]>",
            "x",
            "&",
            ";",
            "<![CDATA[",
            "]]>",
            "<!--",
            "-->",
            "<?p",
            "?>",
            "\"",
            "\n",
            "\u{e9}",
            "%e;",
            "&#0;",
            "&#233;",
        ],
        [
            "a",
            "/",
            "//",
            "[",
            "]",
            "(",
            ")",
            "@",
            "*",
            "..",
            ".",
            "::",
            "last",
            "position()",
            "1",
            "=",
            "'x'",
            "|",
            " and ",
            "-",
            "ancestor",
            "not(",
            "count(",
            ",",
            "text()",
            "$",
            "<",
            "\u{e9}",
            "self",
            "string-length(",
        ],
    );
    let tree = Tree::parse("<a b='1'>x<a><a/></a><!--c--></a>", ParseOptions::default()).unwrap();
    for _ in 0..4000 {
        let text = format!("<!DOCTYPE a [<!ENTITY e 'x'>]><a>{}</a>", rng.text(&markup, 10));
        for text in [text, rng.text(&markup, 12)] {
            if let Ok(tree) = Tree::parse(&text, ParseOptions::default()) {
                let written = tree.to_xml(false);
                let again = Tree::parse(&written, ParseOptions::default())
                    .unwrap_or_else(|reason| panic!("{reason}: {text:?} {written:?}"));
                assert_eq!(again.to_xml(false), written, "{text:?}");
            }
        }
        if let Ok(expression) = formats::xml::xpath::parse(&rng.text(&words, 10)) {
            let _ = formats::xml::evaluate::evaluate(&tree, &[], &expression, tree.root());
        }
    }
}
