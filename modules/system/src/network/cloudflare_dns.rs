//! The `cloudflare_dns` module: manages DNS records in a Cloudflare zone.
//!
//! See <https://developers.cloudflare.com/api/resources/dns/subresources/records/>.

use contract::{arguments, module};
use host::Host;
use host::clients::docker::url_encode;
use host::clients::http::{Request, Response};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use serde_json::{Value as Json, json};
use std::time::Duration;

const API_URL: &str = "https://api.cloudflare.com/client/v4";
const PAGE_SIZE: usize = 100;
const KIND: &str = Kind::DnsRecord.name();

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! {
    pub enum Type {
        A = "A", Aaaa = "AAAA", Cname = "CNAME", Ds = "DS", Mx = "MX", Ns = "NS", Srv = "SRV", Sshfp = "SSHFP", Tlsa = "TLSA", Caa = "CAA",
        Txt = "TXT", Ptr = "PTR",
    }
}

arguments! {
    pub struct Args {
        /// Name of the zone, which must already exist.
        zone ["domain"]: String,
        /// Name of the record within the zone. `@` is the zone apex.
        record ["name"]: String = "@".to_string(),
        /// Record type.
        kind as "type": Option<Type>,
        /// Content of the record.
        value ["content"]: Option<String>,
        /// Whether the record should exist.
        state: State = State::Present,
        /// Delete all other records with the same name and type.
        solo: Option<bool>,
        /// Time to live, in seconds. 1 lets Cloudflare choose.
        ttl: u64 = 1,
        /// Proxy traffic through Cloudflare.
        proxied: bool = false,
        /// Priority of an MX or SRV record.
        priority: u64 = 1,
        /// Weight of an SRV record.
        weight: u64 = 1,
        /// Port of an SRV or TLSA record.
        port: Option<u64>,
        /// Service of an SRV record.
        service: Option<String>,
        /// Protocol of an SRV or TLSA record: `tcp` or `udp`.
        proto: Option<String>,
        /// Algorithm number of a DS or SSHFP record.
        algorithm: Option<u64>,
        /// Hash type of a DS, SSHFP or TLSA record.
        hash_type: Option<u64>,
        /// Key tag of a DS record.
        key_tag: Option<u64>,
        /// Certificate usage of a TLSA record.
        cert_usage: Option<u64>,
        /// Selector of a TLSA record.
        selector: Option<u64>,
        /// Flag of a CAA record.
        flag: Option<u64>,
        /// Tag of a CAA record: `issue`, `issuewild` or `iodef`.
        tag: Option<String>,
        /// Comment on the record.
        comment: Option<String>,
        /// Tags for the record, if the account supports them.
        tags: Option<Vec<String>>,
        /// API token with permission to edit the zone. Defaults to the environment variable
        /// `CLOUDFLARE_TOKEN`.
        api_token: Option<String>,
        /// Account API key, instead of `api_token`.
        account_api_key ["account_api_token"]: Option<String>,
        /// Email address of the account, required with `account_api_key`.
        account_email: Option<String>,
        /// Timeout for API requests, in seconds.
        timeout: u64 = 30,
    }
}

module! {
    name: "cloudflare_dns", collection: "community.general", aliases: [], effects: World,
    resources: |task| {
        let name = task.parse::<Args>().and_then(|args| {
            let name = full_name(&args).ok()?;
            let words = [args.kind.map(Type::word), Some(name.as_str()), args.value.as_deref()];
            Some(words.into_iter().flatten().collect::<Vec<_>>().join(" "))
        });
        task.computed(name.map(|name| ResourceId::new(Kind::DnsRecord, name)))
            .or(task.resources(Kind::DnsRecord, "{record=@} in {zone}"))
    },
    doc: "Manages DNS records through the Cloudflare API. The module is tested against the \
          documented API responses, not against a real account.",
    examples: [
        r#"{"zone": "example.net", "record": "www", "type": "A", "value": "192.0.2.7", "api_token": "…"}"#,
        r#"{"zone": "example.net", "record": "www", "type": "A", "state": "absent", "api_token": "…"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    converge_record(args, API_URL, host)
}

/// A client for the Cloudflare API.
struct ApiClient<'a> {
    base_url: &'a str,
    headers: Vec<(String, String)>,
    timeout: Duration,
}

impl ApiClient<'_> {
    fn request(&self, method: &str, path: &str, body: Option<&Json>) -> Request {
        let mut headers = self.headers.clone();
        headers.push(("Content-Type".into(), "application/json".into()));
        let body = body.map(|json| json.to_string().into_bytes());
        Request {
            method: method.into(),
            headers,
            body,
            timeout: self.timeout,
            ..Request::get(&format!("{}{path}", self.base_url))
        }
    }

    /// Sends a GET request to the API, in plans too, and returns the items of its `result` list.
    fn get_items(&self, path: &str, host: &mut Host) -> Result<Vec<Json>, ModuleError> {
        let response = parse_response(host.send_read_only(&self.request("GET", path, None))?)?;
        Ok(response.as_array().cloned().unwrap_or_default())
    }

    /// Returns the items of every page of `path`, whose query must set `per_page` to `PAGE_SIZE`.
    fn get_all_pages(&self, path: &str, host: &mut Host) -> Result<Vec<Json>, ModuleError> {
        let mut items = self.get_items(path, host)?;
        let mut page = 1;
        while items.len() == page * PAGE_SIZE {
            page += 1;
            items.extend(self.get_items(&format!("{path}&page={page}"), host)?);
        }
        Ok(items)
    }

    /// Sends a modifying request to the API and returns its `result`; in a plan sends nothing and
    /// returns null.
    fn send_change(
        &self,
        method: &str,
        path: &str,
        body: Option<&Json>,
        host: &mut Host,
    ) -> Result<Json, ModuleError> {
        host.http_modify(&self.request(method, path, body))?.map_or(Ok(Json::Null), parse_response)
    }
}

/// Returns `result` from a Cloudflare API response, or fails with its errors unless it reports
/// `success`.
fn parse_response(response: Response) -> Result<Json, ModuleError> {
    let json: Json = serde_json::from_slice(&response.body).unwrap_or_default();
    if json["success"] == true {
        return Ok(json["result"].clone());
    }
    let errors = json["errors"].as_array().into_iter().flatten();
    let errors: Vec<String> = errors
        .map(|error| {
            format!("{} ({})", error["message"].as_str().unwrap_or_default(), error["code"])
        })
        .collect();
    let failure = Failure::new(format!(
        "Cloudflare rejected the request: {} {}: {}",
        response.status.unwrap_or(0),
        response.reason,
        errors.join(", ")
    ));
    Err(failure.hint("check that the token has permission to edit the zone").into())
}

/// Creates, updates or deletes the DNS record through the API at `base_url`.
fn converge_record(args: &Args, base_url: &str, host: &mut Host) -> Result<Outcome, ModuleError> {
    let token = args
        .api_token
        .clone()
        .or_else(|| host.env_var("CLOUDFLARE_TOKEN").filter(|_| args.account_api_key.is_none()));
    let headers = match (token, &args.account_api_key, &args.account_email) {
        (Some(token), ..) => vec![("Authorization".to_string(), format!("Bearer {token}"))],
        (None, Some(key), Some(email)) => {
            vec![("X-Auth-Email".into(), email.clone()), ("X-Auth-Key".into(), key.clone())]
        }
        _ => {
            return Err(ModuleError::failed(
                "Either api_token or account_api_key and account_email params are required.",
            ));
        }
    };
    let client = ApiClient { base_url, headers, timeout: Duration::from_secs(args.timeout) };
    let zones = client.get_items(&format!("/zones?name={}", url_encode(&args.zone)), host)?;
    let Some(id) = zones.first().and_then(|zone| zone["id"].as_str()) else {
        return Err(Failure::new(format!("No zone found with name {}", args.zone))
            .hint("check that the token has permission to read the zone")
            .into());
    };
    let (records_path, name) = (format!("/zones/{id}/dns_records"), full_name(args)?);
    let kind = args.kind.map(Type::word);
    let query = kind.map(|kind| format!("&type={kind}")).unwrap_or_default();
    let existing_records = client.get_all_pages(
        &format!("{records_path}?per_page={PAGE_SIZE}&name={}{query}", url_encode(&name)),
        host,
    )?;
    let record_label = |record: &Json| {
        format!(
            "{} {name} {}",
            record["type"].as_str().unwrap_or_default(),
            record["content"].as_str().unwrap_or_default()
        )
    };
    let remove = |record: &Json, host: &mut Host| {
        let label = record_label(record);
        if host.planned_state(KIND, &label) == Some(Value::Null) {
            return Ok(());
        }
        let change = Change::new(Action::Delete, Kind::DnsRecord, label).field(
            "content",
            Value::from_json(&record["content"]),
            Value::Null,
        );
        let path = format!("{records_path}/{}", record["id"].as_str().unwrap_or_default());
        host.perform_change(change, Value::Null, |host| {
            client.send_change("DELETE", &path, None, host).map(drop)
        })
    };
    if args.state == State::Absent {
        let has_requested_value = |record: &&Json| {
            args.value
                .as_ref()
                .is_none_or(|value| has_same_content(record, &desired_record(args, &name, value)))
        };
        existing_records
            .iter()
            .filter(has_requested_value)
            .try_for_each(|record| remove(record, host))?;
        return Ok(Outcome::new());
    }
    let (Some(kind), Some(value)) = (args.kind, &args.value) else {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: type, value",
        ));
    };
    let wanted = desired_record(args, &name, value);
    // A name can have only one CNAME, so update it instead of adding another.
    let existing = existing_records
        .iter()
        .find(|record| has_same_content(record, &wanted))
        .or_else(|| existing_records.first().filter(|_| kind == Type::Cname));
    if args.solo == Some(true) {
        let surplus_records = existing_records
            .iter()
            .filter(|record| existing.is_none_or(|existing| existing["id"] != record["id"]));
        surplus_records.into_iter().try_for_each(|record| remove(record, host))?;
    }
    let fields = ["content", "ttl", "proxied", "priority", "comment", "tags"];
    let differs = |existing: &Json, field: &str| match field {
        "content" => !has_same_content(existing, &wanted),
        _ => existing[field] != wanted[field],
    };
    let differing: Vec<&str> = fields
        .into_iter()
        .filter(|field| {
            !wanted[field].is_null() && existing.is_none_or(|existing| differs(existing, field))
        })
        .collect();
    let resource_name = format!("{} {name} {value}", kind.word());
    let mut record = existing.cloned().unwrap_or_default();
    if host.planned_state(KIND, &resource_name).is_none()
        && (existing.is_none() || !differing.is_empty())
    {
        let mut change = Change::new(
            if existing.is_some() { Action::Update } else { Action::Create },
            Kind::DnsRecord,
            resource_name,
        );
        for field in differing {
            let before =
                existing.map_or(Value::Null, |existing| Value::from_json(&existing[field]));
            change = change.field(field, before, Value::from_json(&wanted[field]));
        }
        if change.fields.is_empty() {
            change = change.field("content", Value::Null, value.as_str());
        }
        let (method, path) = match existing {
            Some(existing) => {
                ("PATCH", format!("{records_path}/{}", existing["id"].as_str().unwrap_or_default()))
            }
            None => ("POST", records_path.clone()),
        };
        record = wanted.clone();
        host.perform_change(change, Value::Bool(true), |host| {
            record = client.send_change(method, &path, Some(&wanted), host)?;
            Ok(())
        })?;
    }
    Ok(Outcome::new().with("record", Value::from_json(&record)))
}

/// Returns the record's fully qualified name, including the prefix labels of SRV and TLSA records.
fn full_name(args: &Args) -> Result<String, ModuleError> {
    let (record, zone) =
        (args.record.trim_end_matches('.').to_lowercase(), args.zone.to_lowercase());
    let name = match record.as_str() {
        "@" | "" => zone,
        record_name if record_name == zone || record_name.ends_with(&format!(".{zone}")) => {
            record_name.to_string()
        }
        short => format!("{short}.{zone}"),
    };
    let underscore_label = |text: &str| format!("_{}", text.trim_start_matches('_').to_lowercase());
    match (args.kind, &args.service, args.port, &args.proto) {
        (Some(Type::Srv), Some(service), _, Some(proto)) => {
            Ok(format!("{}.{}.{name}", underscore_label(service), underscore_label(proto)))
        }
        (Some(Type::Tlsa), _, Some(port), Some(proto)) => {
            Ok(format!("_{port}.{}.{name}", underscore_label(proto)))
        }
        (Some(Type::Srv), ..) => Err(ModuleError::failed(
            "type is SRV but all of the following are missing: service, proto",
        )),
        (Some(Type::Tlsa), ..) => Err(ModuleError::failed(
            "type is TLSA but all of the following are missing: port, proto",
        )),
        _ => Ok(name),
    }
}

/// Builds the JSON body of the wanted record for Cloudflare's API.
fn desired_record(args: &Args, name: &str, value: &str) -> Json {
    let kind = args.kind.map_or("", Type::word);
    let data = match args.kind {
        Some(Type::Srv) => {
            json!({"priority": args.priority, "weight": args.weight, "port": args.port, "target": value})
        }
        Some(Type::Ds) => {
            json!({"key_tag": args.key_tag, "algorithm": args.algorithm, "digest_type": args.hash_type, "digest": value})
        }
        Some(Type::Sshfp) => {
            json!({"algorithm": args.algorithm, "type": args.hash_type, "fingerprint": value.to_uppercase()})
        }
        Some(Type::Tlsa) => {
            json!({"usage": args.cert_usage, "selector": args.selector, "matching_type": args.hash_type, "certificate": value.to_lowercase()})
        }
        Some(Type::Caa) => json!({"flags": args.flag, "tag": args.tag, "value": value}),
        _ => Json::Null,
    };
    let mut record = json!({"type": kind, "name": name, "ttl": args.ttl});
    if data.is_null() {
        record["content"] = json!(value);
    } else {
        record["data"] = data;
    }
    if matches!(args.kind, Some(Type::A | Type::Aaaa | Type::Cname)) {
        record["proxied"] = json!(args.proxied);
        // Proxied records always have an automatic TTL.
        if args.proxied {
            record["ttl"] = json!(1);
        }
    }
    if args.kind == Some(Type::Mx) {
        record["priority"] = json!(args.priority);
    }
    if let Some(comment) = &args.comment {
        record["comment"] = json!(comment);
    }
    if let Some(tags) = &args.tags {
        record["tags"] = json!(tags);
    }
    record
}

/// Returns true if an existing record has the wanted `data` or, normalised, the wanted `content`;
/// TTL and the like are ignored.
fn has_same_content(record: &Json, wanted: &Json) -> bool {
    if let Some(data) = wanted["data"].as_object() {
        return data
            .iter()
            .filter(|(_, value)| !value.is_null())
            .all(|(key, value)| record["data"][key] == *value);
    }
    let content = |json: &Json| normalize_content(json["content"].as_str().unwrap_or_default());
    content(record) == content(wanted)
}

/// Normalises a record's content for comparison: drops trailing dots, or unquotes and joins the
/// strings of a TXT record, of at most 255 bytes each (RFC 1035, 3.3.14 and 5.1).
fn normalize_content(content: &str) -> String {
    if !content.starts_with('"') {
        return content.trim_end_matches('.').to_string();
    }
    let (mut text, mut in_quotes, mut is_escaped) = (String::new(), false, false);
    for c in content.chars() {
        match c {
            '\\' if in_quotes && !is_escaped => is_escaped = true,
            '"' if !is_escaped => in_quotes = !in_quotes,
            c if in_quotes => {
                text.push(c);
                is_escaped = false;
            }
            _ => {}
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, merge_arguments};
    use host::ModuleRun;
    use protocol::arguments::Arguments;

    fn run(server: &Server, live: bool, more: Json) -> (Result<Outcome, ModuleError>, Vec<Change>) {
        let given = merge_arguments(
            json!({"zone": "example.net", "record": "www", "type": "A", "api_token": "t"}),
            &more,
        );
        let args = Args::parse("cloudflare_dns", Value::from_json(&given).as_map().unwrap())
            .expect("valid");
        let mut harness = ModuleHarness::new();
        harness.host.begin_module_run(ModuleRun::new(live, Vec::new()));
        (converge_record(&args, &server.url, &mut harness.host), harness.host.finish_module_run())
    }

    fn server(records: &str) -> Server {
        let (ok, list) = ("200 OK", format!(r#"{{"success": true, "result": [{records}]}}"#));
        Server::start(&[
            ("/zones?name=example.net", ok, r#"{"success": true, "result": [{"id": "z"}]}"#),
            ("/zones/z/dns_records?per_page=100&name=www.example.net&type=A", ok, &list),
            ("/zones/z/dns_records", ok, r#"{"success": true, "result": {"id": "new"}}"#),
            ("/zones/z/dns_records/r", ok, r#"{"success": true, "result": {"id": "r"}}"#),
        ])
    }

    #[test]
    fn records_are_added_changed_and_removed() {
        let existing = r#"{"id": "r", "type": "A", "name": "www.example.net", "content": "192.0.2.7", "ttl": 1, "proxied": false}"#;
        for (records, more, requests, actions) in [
            (
                "",
                json!({"value": "192.0.2.7"}),
                vec!["POST /zones/z/dns_records "],
                vec![Action::Create],
            ),
            (existing, json!({"value": "192.0.2.7"}), vec![], vec![]),
            (
                existing,
                json!({"value": "192.0.2.7", "proxied": true}),
                vec!["PATCH /zones/z/dns_records/r "],
                vec![Action::Update],
            ),
            (
                existing,
                json!({"value": "192.0.2.8"}),
                vec!["POST /zones/z/dns_records "],
                vec![Action::Create],
            ),
            (
                existing,
                json!({"value": "192.0.2.8", "solo": true}),
                vec!["DELETE /zones/z/dns_records/r ", "POST /zones/z/dns_records "],
                vec![Action::Delete, Action::Create],
            ),
            (
                existing,
                json!({"state": "absent"}),
                vec!["DELETE /zones/z/dns_records/r "],
                vec![Action::Delete],
            ),
            (existing, json!({"state": "absent", "value": "192.0.2.8"}), vec![], vec![]),
        ] {
            let server = server(records);
            let (planned, plan) = run(&server, false, more.clone());
            planned.expect("a plan");
            let asked = server.requests().len();
            let (applied, changes) = run(&server, true, more.clone());
            applied.expect("applied");
            let reported: Vec<String> = server.requests()[asked..]
                .iter()
                .filter(|head| !head.starts_with("GET"))
                .cloned()
                .collect();
            assert_eq!(
                (plan, changes.iter().map(|change| change.action).collect::<Vec<_>>()),
                (changes, actions),
                "{more}"
            );
            assert!(
                server.requests()[..asked].iter().all(|head| head.starts_with("GET")),
                "a plan only asks: {more}"
            );
            assert_eq!(reported.len(), requests.len(), "{more}: {reported:?}");
            assert!(
                reported.iter().zip(requests).all(|(head, start)| head.starts_with(start)),
                "{more}: {reported:?}"
            );
        }
    }

    #[test]
    fn long_txt_values_are_split() {
        let long = "v=DKIM1; p=".to_string() + &"A".repeat(400);
        let existing = json!({"id": "r", "type": "TXT", "content": format!("\"{}\" \"{}\"", &long[..255], &long[255..]), "ttl": 1});
        let list = format!(r#"{{"success": true, "result": [{existing}]}}"#);
        let server = Server::start(&[
            ("/zones?name=example.net", "200 OK", r#"{"success": true, "result": [{"id": "z"}]}"#),
            ("/zones/z/dns_records?per_page=100&name=www.example.net&type=TXT", "200 OK", &list),
        ]);
        for value in [long.clone(), format!("\"{long}\"")] {
            let (applied, changes) =
                run(&server, true, json!({"type": "TXT", "value": value, "solo": true}));
            assert_eq!((applied.is_ok(), changes), (true, vec![]));
        }
        assert_eq!(normalize_content(r#""say \"a\" " "b""#), r#"say "a" b"#);
        assert_eq!(normalize_content("mail.example.net."), "mail.example.net");
    }

    #[test]
    fn names_have_their_zone() {
        let name = |given: Json| {
            full_name(&Args::parse("x", Value::from_json(&given).as_map().unwrap()).unwrap())
                .unwrap()
        };
        assert_eq!(name(json!({"zone": "example.net"})), "example.net");
        assert_eq!(
            name(json!({"zone": "example.net", "record": "a.example.net"})),
            "a.example.net"
        );
        assert_eq!(
            name(
                json!({"zone": "example.net", "type": "SRV", "service": "foo", "proto": "TCP", "port": 1})
            ),
            "_foo._tcp.example.net"
        );
    }

    #[test]
    fn api_errors_are_reported() {
        let server = Server::start(&[(
            "/zones?name=example.net",
            "403 Forbidden",
            r#"{"success": false, "errors": [{"code": 9109, "message": "Invalid access token"}]}"#,
        )]);
        let Err(ModuleError::Failed(failure)) = run(&server, true, json!({"value": "1.2.3.4"})).0
        else {
            panic!("it is allowed")
        };
        assert!(failure.message.contains("Invalid access token (9109)"), "{}", failure.message);
    }

    #[test]
    fn records_of_every_type() {
        for (given, record) in [
            (
                json!({"type": "SRV", "priority": 5, "weight": 6, "port": 7, "service": "a", "proto": "tcp"}),
                json!({"data": {"priority": 5, "weight": 6, "port": 7, "target": "V"}}),
            ),
            (
                json!({"type": "DS", "key_tag": 1, "algorithm": 8, "hash_type": 2}),
                json!({"data": {"key_tag": 1, "algorithm": 8, "digest_type": 2, "digest": "V"}}),
            ),
            (
                json!({"type": "SSHFP", "algorithm": 4, "hash_type": 2}),
                json!({"data": {"algorithm": 4, "type": 2, "fingerprint": "V"}}),
            ),
            (
                json!({"type": "TLSA", "cert_usage": 3, "selector": 1, "hash_type": 1}),
                json!({"data": {"usage": 3, "selector": 1, "matching_type": 1, "certificate": "v"}}),
            ),
            (
                json!({"type": "CAA", "flag": 0, "tag": "issue"}),
                json!({"data": {"flags": 0, "tag": "issue", "value": "V"}}),
            ),
            (
                json!({"type": "MX", "priority": 9, "comment": "mail", "tags": ["a:b"]}),
                json!({"content": "V", "priority": 9, "comment": "mail", "tags": ["a:b"]}),
            ),
        ] {
            let mut args = given.clone();
            args["zone"] = json!("example.net");
            let args = Args::parse("x", Value::from_json(&args).as_map().unwrap()).unwrap();
            let expected =
                merge_arguments(json!({"type": given["type"], "name": "n", "ttl": 1}), &record);
            assert_eq!(desired_record(&args, "n", "V"), expected);
        }
    }

    #[test]
    fn an_account_has_a_key_of_its_own() {
        let server = server("");
        let given = json!({"api_token": null, "account_api_key": "k", "account_email": "me@example.net", "value": "192.0.2.7", "timeout": 5});
        run(&server, true, given).0.expect("applied");
        let seen = server.requests();
        assert!(
            seen.iter().all(|head| head.contains("x-auth-key: k\r\n")
                && head.contains("x-auth-email: me@example.net\r\n")),
            "{seen:?}"
        );
    }

    #[test]
    fn records_on_later_pages_are_found() {
        let page = |numbers: std::ops::RangeInclusive<u8>| {
            let record = |n| json!({"id": "r", "type": "A", "content": format!("192.0.2.{n}")});
            json!({"success": true, "result": numbers.map(record).collect::<Vec<_>>()}).to_string()
        };
        let path = "/zones/z/dns_records?per_page=100&name=www.example.net&type=A";
        let server = Server::start(&[
            ("/zones?name=example.net", "200 OK", r#"{"success": true, "result": [{"id": "z"}]}"#),
            (path, "200 OK", &page(1..=100)),
            (&format!("{path}&page=2"), "200 OK", &page(101..=101)),
        ]);
        let (result, changes) =
            run(&server, false, json!({"value": "192.0.2.101", "state": "absent"}));
        result.unwrap();
        assert_eq!(
            changes.iter().map(|change| change.action).collect::<Vec<_>>(),
            [Action::Delete]
        );
    }
}
