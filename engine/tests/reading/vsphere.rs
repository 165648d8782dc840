//! vSphere inventory plugins, against a local mock built from the documented responses. The
//! original plugins produce the same hosts from a simulated vCenter.

use super::clouds::{host_vars, list_inventory};
use serde_json::json;
use services::test_support::serve_with_headers;

/// Wraps a method's return value in a SOAP envelope with the type namespaces that the service uses.
fn soap_response(method: &str, value: &str) -> String {
    format!(
        "<?xml version=\"1.0\"?><s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\" \
         xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xmlns:xsd=\"http://www.w3.org/2001/XMLSchema\"><s:Body>\
         <{method}Response xmlns=\"urn:vim25\">{value}</{method}Response></s:Body></s:Envelope>"
    )
}

fn object(kind: &str, id: &str, properties: &[(&str, &str, &str)]) -> String {
    let property = |(name, kind, value): &(&str, &str, &str)| match kind.strip_prefix("ref:") {
        Some(of) => format!(
            "<propSet><name>{name}</name><val type=\"{of}\" xsi:type=\"ManagedObjectReference\">{value}</val></propSet>"
        ),
        None => {
            format!("<propSet><name>{name}</name><val xsi:type=\"{kind}\">{value}</val></propSet>")
        }
    };
    format!(
        "<objects><obj type=\"{kind}\">{id}</obj>{}</objects>",
        properties.iter().map(property).collect::<String>()
    )
}

/// Builds a virtual machine object located in a datacenter's folder.
fn machine(id: &str, name: &str, address: &str) -> String {
    let nic = format!(
        "<GuestNicInfo><ipAddress>{address}</ipAddress><connected>true</connected><deviceConfigId>4000</deviceConfigId></GuestNicInfo>"
    );
    object(
        "VirtualMachine",
        id,
        &[
            ("name", "xsd:string", name),
            ("config.guestId", "xsd:string", "debian12_64Guest"),
            ("config.hardware.numCPU", "xsd:int", "2"),
            ("guest.ipAddress", "xsd:string", address),
            ("guest.net", "ArrayOfGuestNicInfo", &nic),
            ("summary.runtime.powerState", "VirtualMachinePowerState", "poweredOn"),
            (
                "customValue",
                "ArrayOfCustomFieldValue",
                "<CustomFieldValue xsi:type=\"CustomFieldStringValue\"><key>7</key><value>a &amp; b</value></CustomFieldValue>",
            ),
            ("parent", "ref:Folder", "group-v3"),
        ],
    )
}

fn mock_vsphere(target: &str, body: &str) -> (u16, String, String) {
    let method = body
        .split_once("Body><")
        .and_then(|(_, rest)| rest.split([' ', '>']).next())
        .unwrap_or_default();
    let output = |value: &str| (200, String::new(), soap_response(method, value));
    let has = |text: &str| body.contains(text);
    match method {
        "RetrieveServiceContent" => output(
            "<returnval><rootFolder type=\"Folder\">group-d1</rootFolder><propertyCollector type=\"PropertyCollector\">pc</propertyCollector>\
             <viewManager type=\"ViewManager\">vm</viewManager><sessionManager type=\"SessionManager\">sm</sessionManager>\
             <customFieldsManager type=\"CustomFieldsManager\">cf</customFieldsManager><searchIndex type=\"SearchIndex\">si</searchIndex></returnval>",
        ),
        "Login" if has("<userName>me@vsphere.local</userName><password>p&lt;w</password>") => {
            (200, "Set-Cookie: vmware_soap_session=\"S\"; Path=/; HttpOnly\r\n".into(), soap_response(method, ""))
        }
        "Login" => (
            500,
            String::new(),
            "<e:Envelope xmlns:e=\"s\"><e:Body><e:Fault><faultstring>Cannot complete login.</faultstring></e:Fault></e:Body></e:Envelope>"
                .into(),
        ),
        "CreateContainerView" => {
            let kind = body.split_once("<type>").and_then(|(_, rest)| rest.split('<').next()).unwrap_or_default();
            output(&format!("<returnval type=\"ContainerView\">of-{kind}</returnval>"))
        }
        "FindByInventoryPath" => output(""),
        "RetrievePropertiesEx" if has("of-VirtualMachine") => {
            output(&format!("<returnval><token>2</token>{}</returnval>", machine("vm-1", "web", "10.0.0.1")))
        }
        "ContinueRetrievePropertiesEx" if has("<token>2</token>") => {
            output(&format!("<returnval>{}{}</returnval>", machine("vm-2", "db", "10.0.0.2"), machine("vm-3", "web", "10.0.0.3")))
        }
        "RetrievePropertiesEx" if has("of-Folder") => {
            let directory =
                |id: &str, name: &str, parent: &str| object("Folder", id, &[("name", "xsd:string", name), ("parent", "ref:Folder", parent)]);
            output(&format!("<returnval>{}{}</returnval>", directory("group-v3", "shop", "group-v2"), directory("group-v2", "vm", "dc-1")))
        }
        "RetrievePropertiesEx" if has("of-Datacenter") => {
            let datacenter = object("Datacenter", "dc-1", &[("name", "xsd:string", "DC-1"), ("parent", "ref:Folder", "group-d1")]);
            output(&format!("<returnval>{datacenter}</returnval>"))
        }
        "RetrievePropertiesEx" => {
            let field = "<CustomFieldDef><key>7</key><name>owner</name><type>string</type></CustomFieldDef>";
            output(&format!("<returnval>{}</returnval>", object("CustomFieldsManager", "cf", &[("field", "ArrayOfCustomFieldDef", field)])))
        }
        "DestroyView" | "Logout" => output(""),
        _ => {
            let json = match target.strip_prefix("/rest/com/vmware/cis").unwrap_or_default() {
                "/session" => json!("T"),
                "/tagging/tag-association?~action=list-attached-tags-on-objects" => {
                    json!([{"object_id": {"type": "VirtualMachine", "id": "vm-2"}, "tag_ids": ["t:1"]}])
                }
                "/tagging/tag/id:t%3A1" => json!({"id": "t:1", "name": "postgres", "category_id": "c:1"}),
                "/tagging/category/id:c%3A1" => json!({"id": "c:1", "name": "role"}),
                _ => return (404, String::new(), "{}".into()),
            };
            (200, String::new(), json!({"value": json}).to_string())
        }
    }
}

#[test]
fn machines_are_paginated_with_folders_and_tags() {
    let (url, requests) = serve_with_headers(|_, target, body| mock_vsphere(target, body));
    let text = format!(
        "plugin: vmware.vmware.vms\nhostname: {url}\nusername: me@vsphere.local\npassword: p<w\n"
    );
    let more = "gather_tags: true\ngroup_by_paths: true\nproperties: [name, config.hardware.numCPU, guest.net, customValue]\n";
    let (found, stderr) = list_inventory("a.vms.yml", &format!("{text}{more}"), &[]);
    let web = host_vars(&found, "web");
    assert_eq!(
        (&web["ansible_host"], &web["path"]),
        (&json!("10.0.0.1"), &json!("/DC-1/vm/shop")),
        "{stderr}"
    );
    assert_eq!(
        (&web["config"]["hardware"]["numCPU"], &web["customValue"]),
        (&json!(2), &json!({"owner": "a & b"}))
    );
    assert_eq!(
        web["guest"]["net"][0]["ipAddress"],
        json!(["10.0.0.1"]),
        "a list, though it has one item"
    );
    assert_eq!(host_vars(&found, "db")["tags_by_category"], json!({"role": [{"t:1": "postgres"}]}));
    assert_eq!(
        (&found["DC_1"]["children"], &found["DC_1_vm_shop"]["hosts"]),
        (&json!(["DC_1_vm"]), &json!(["web", "db"]))
    );
    assert_eq!(found["poweredOn"]["hosts"], json!(["web", "db"]));
    assert!(stderr.contains("several vSphere objects are called `web`"), "{stderr}");
    assert!(
        requests.lock().unwrap().iter().any(|request| request.contains("Logout")),
        "the session is ended"
    );

    let naming_options = "sanitize_property_names: true\nflatten_nested_properties: true\nhostnames: [moid]\nfilter_expressions: [name == 'db']\n";
    let (found, stderr) = list_inventory("a.vms.yml", &format!("{text}{naming_options}"), &[]);
    assert_eq!(host_vars(&found, "vm-3")["config.hardware.num_cpu"], 2, "{stderr}");
    assert!(found.pointer("/_meta/hostvars/vm-2").is_none(), "it is filtered out");
}

#[test]
fn the_older_plugin_has_its_own_names() {
    let (url, _) = serve_with_headers(|_, target, body| mock_vsphere(target, body));
    let text = format!(
        "plugin: community.vmware.vmware_vm_inventory\nhostname: {url}\nusername: me@vsphere.local\npassword: p<w\nwith_tags: true\n\
         hostnames: [name ~ '.example.org']\nfilters: [name == 'db']\n"
    );
    let (found, stderr) = list_inventory("a.vmware.yml", &text, &[]);
    let variables = host_vars(&found, "db.example.org");
    assert_eq!(
        (&variables["tags"], &variables["tag_category"]),
        (&json!(["postgres"]), &json!({"role": ["postgres"]})),
        "{stderr}"
    );
    assert_eq!(
        (&variables["owner"], &variables["config.guestId"]),
        (&json!("a & b"), &json!("debian12_64Guest"))
    );
    assert!(variables.get("ansible_host").is_none());
}

#[test]
fn vsphere_errors_are_explained() {
    let (url, _) = serve_with_headers(|_, target, body| mock_vsphere(target, body));
    let text = format!("plugin: vmware.vmware.vms\nhostname: {url}\nusername: me@vsphere.local\n");
    let (_, stderr) = list_inventory("a.vms.yml", &format!("{text}password: x\n"), &[]);
    assert!(
        stderr.contains("vSphere rejected the login of `me@vsphere.local`")
            && stderr.contains("Cannot complete login."),
        "{stderr}"
    );
    let (_, stderr) =
        list_inventory("a.vms.yml", &format!("{text}password: p<w\nsearch_paths: [/DC-2]\n"), &[]);
    assert!(stderr.contains("vSphere has nothing at `/DC-2`"), "{stderr}");
    let (_, stderr) = list_inventory("a.yml", &format!("{text}password: p<w\n"), &[]);
    assert!(stderr.contains("the name must end with `vms.yml`"), "{stderr}");
}
