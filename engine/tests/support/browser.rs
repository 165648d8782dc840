//! A headless Chromium controlled over WebDriver.

use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

pub(crate) struct Browser {
    driver: Child,
    port: u16,
    session: String,
    _profile: tempfile::TempDir,
}

impl Drop for Browser {
    fn drop(&mut self) {
        // Deleting the session also closes the browser.
        let _ = webdriver_request(self.port, "DELETE", &self.session, &Value::Null);
        let _ = self.driver.kill();
        let _ = self.driver.wait();
    }
}

/// Starts chromedriver, and returns it with its port.
fn start_driver() -> (Child, u16) {
    // It takes a free port for IPv6, and exits if a connection has the same port for IPv4.
    const ATTEMPTS: usize = 20;
    let mut output = String::new();
    for _ in 0..ATTEMPTS {
        let mut driver = Command::new("chromedriver")
            .arg("--port=0")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("this test needs chromedriver");
        let port = BufReader::new(driver.stdout.take().unwrap())
            .lines()
            .map_while(Result::ok)
            .inspect(|line| output.extend([line, "\n"]))
            .filter_map(|line| line.split("on port ").nth(1)?.trim_end_matches('.').parse().ok())
            .find(|port| *port > 0);
        match port {
            Some(port) => return (driver, port),
            None => output += &format!("{}\n", driver.wait().unwrap()),
        }
    }
    panic!("chromedriver did not start:\n{output}");
}

impl Browser {
    pub(crate) fn start() -> Browser {
        let (driver, port) = start_driver();
        let profile = tempfile::tempdir().unwrap();
        let mut args: Vec<String> = "--headless --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking \
            --disable-component-update --disable-sync --window-size=1200,900"
            .split_whitespace()
            .map(String::from)
            .collect();
        args.push(format!("--user-data-dir={}", profile.path().display()));
        let capabilities =
            json!({"capabilities": {"alwaysMatch": {"goog:chromeOptions": {"args": args}}}});
        let session = webdriver_request(port, "POST", "/session", &capabilities)["sessionId"]
            .as_str()
            .unwrap()
            .to_string();
        Browser { driver, port, session: format!("/session/{session}"), _profile: profile }
    }

    fn post(&self, endpoint: &str, body: &Value) -> Value {
        webdriver_request(self.port, "POST", &format!("{}/{endpoint}", self.session), body)
    }

    /// Opens a file and waits until its page is ready.
    pub(crate) fn open(&self, path: &Path) {
        self.post("url", &json!({"url": format!("file://{}", path.display())}));
        self.wait_until("return document.documentElement.dataset.ready === 'yes'");
    }

    /// Runs a script and returns its result.
    pub(crate) fn run_script(&self, script: &str) -> Value {
        self.post("execute/sync", &json!({"script": script, "args": []}))
    }

    /// Waits until a script returns true.
    pub(crate) fn wait_until(&self, script: &str) {
        let start = Instant::now();
        while self.run_script(script) != true {
            assert!(start.elapsed() < Duration::from_secs(20), "timed out waiting for: {script}");
            std::thread::sleep(Duration::from_millis(40));
        }
    }

    fn element(&self, selector: &str) -> String {
        let found = self.post("element", &json!({"using": "css selector", "value": selector}));
        found.as_object().unwrap().values().next().unwrap().as_str().unwrap().to_string()
    }

    pub(crate) fn click(&self, selector: &str) {
        self.post(&format!("element/{}/click", self.element(selector)), &json!({}));
    }

    pub(crate) fn type_into(&self, selector: &str, text: &str) {
        self.post(&format!("element/{}/value", self.element(selector)), &json!({"text": text}));
    }

    /// Sends key presses to the focused element.
    pub(crate) fn press_keys(&self, keys: &str) {
        let actions: Vec<Value> = keys
            .chars()
            .flat_map(|key| {
                ["keyDown", "keyUp"].map(|kind| json!({"type": kind, "value": key.to_string()}))
            })
            .collect();
        self.post(
            "actions",
            &json!({"actions": [{"type": "key", "id": "keyboard", "actions": actions}]}),
        );
    }

    /// Emulates a phone screen with a light or dark colour scheme.
    pub(crate) fn emulate_phone(&self, colour_scheme: &str) {
        let devtools_command = |cmd: &str, params: Value| {
            self.post("goog/cdp/execute", &json!({"cmd": cmd, "params": params}))
        };
        devtools_command(
            "Emulation.setDeviceMetricsOverride",
            json!({"width": 390, "height": 844, "deviceScaleFactor": 2, "mobile": true}),
        );
        devtools_command(
            "Emulation.setEmulatedMedia",
            json!({"features": [{"name": "prefers-color-scheme", "value": colour_scheme}]}),
        );
    }
}

/// Sends a WebDriver command and returns its value. Panics with the driver's message on an error.
fn webdriver_request(port: u16, method: &str, path: &str, body: &Value) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let length = body.len();
    write!(stream, "{method} {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}")
        .unwrap();
    let mut reader = BufReader::new(stream);
    let (mut line, mut length) = (String::new(), 0);
    while reader.read_line(&mut line).unwrap() > 2 {
        length = line
            .to_lowercase()
            .strip_prefix("content-length:")
            .map_or(length, |n| n.trim().parse().unwrap());
        line.clear();
    }
    let mut answer = vec![0; length];
    reader.read_exact(&mut answer).unwrap();
    let answer: Value = serde_json::from_slice(&answer).unwrap();
    assert!(answer["value"]["error"].is_null(), "{path}: {}", answer["value"]["message"]);
    answer["value"].clone()
}
