//! Sends email: one per failed task for the `mail` callback, and one per run for notifications.

use super::smtp::{self, Login};
use super::{JobEvent, Listener, qualified_task_name, string_field, warn_failure};
use crate::ansible::to_indented_json;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde_json::Value as Json;
use std::io::Write;
use std::process::{Command, Stdio};

/// How email is delivered.
#[derive(Debug, Clone)]
pub enum MailDelivery {
    /// Through an SMTP server: its host name, port and optional login.
    Server(String, u16, Option<Login>),
    /// Through the local `sendmail` program.
    Sendmail,
}

/// An email's sender, recipients and delivery method.
#[derive(Debug, Clone)]
pub struct MailEnvelope {
    /// The delivery method.
    pub delivery: MailDelivery,
    /// The sender, as `address` or `Name <address>`.
    pub from: String,
    /// The recipients in the `To` header.
    pub to: Vec<String>,
    /// The recipients in the `Cc` header.
    pub cc: Vec<String>,
    /// The recipients that no header lists.
    pub bcc: Vec<String>,
    /// The domain in the `Message-ID` header, if it is not this machine's name.
    pub message_id_domain: Option<String>,
}

/// Extracts the address from `Name <address>`.
pub(super) fn extract_address(mailbox: &str) -> &str {
    mailbox
        .rsplit_once('<')
        .map_or(mailbox, |(_, rest)| rest.trim_end().trim_end_matches('>'))
        .trim()
}

/// Returns true if an address is empty or could inject an SMTP command or a `sendmail` option.
fn is_unsafe_address(address: &str) -> bool {
    address.is_empty()
        || address.starts_with('-')
        || address.contains(|character: char| {
            character.is_whitespace() || character.is_control() || character == '>'
        })
}

/// Formats a header value without control characters, encoding non-ASCII text (RFC 2047).
fn encode_header(text: &str) -> String {
    let line: String = text
        .chars()
        .map(|character| if character.is_control() { ' ' } else { character })
        .collect();
    if line.is_ascii() {
        return line;
    }
    // An encoded word is at most 75 characters, which holds 45 bytes of text, and must not split a
    // character.
    let mut words = vec![String::new()];
    for character in line.chars() {
        if words.last().is_some_and(|word| word.len() + character.len_utf8() > 45) {
            words.push(String::new());
        }
        if let Some(word) = words.last_mut() {
            word.push(character);
        }
    }
    words
        .iter()
        .map(|word| format!("=?UTF-8?B?{}?=", STANDARD.encode(word)))
        .collect::<Vec<_>>()
        .join("\r\n ")
}

/// Formats a time for an email's `Date` header.
fn format_date(time: Timestamp) -> String {
    time.strftime("%d %b %Y %H:%M:%S +0000").to_string()
}

/// Formats addresses for a `From`, `To` or `Cc` header, encoding display names (RFC 2047) apart
/// from the addresses.
fn format_addresses(mailboxes: &[String]) -> String {
    let format_mailbox = |mailbox: &String| match mailbox.rsplit_once('<') {
        Some((name, _)) => {
            format!("{} <{}>", encode_header(name.trim()), encode_header(extract_address(mailbox)))
        }
        None => encode_header(mailbox.trim()),
    };
    mailboxes.iter().map(format_mailbox).collect::<Vec<_>>().join(", ")
}

impl MailEnvelope {
    /// Builds the whole message (RFC 5322). The body is base64-encoded, so that no line of it has a
    /// special meaning.
    fn build_message(&self, subject: &str, body: &str) -> String {
        let mut headers = format!(
            "From: {}\r\nTo: {}\r\n",
            format_addresses(std::slice::from_ref(&self.from)),
            format_addresses(&self.to)
        );
        if !self.cc.is_empty() {
            headers.push_str(&format!("Cc: {}\r\n", format_addresses(&self.cc)));
        }
        let now = Timestamp::now();
        let hostname = || rustix::system::uname().nodename().to_string_lossy().into_owned();
        let domain = encode_header(&self.message_id_domain.clone().unwrap_or_else(hostname));
        headers.push_str(&format!(
            "Message-ID: <{}.{}@{domain}>\r\n",
            now.as_nanosecond(),
            std::process::id()
        ));
        let date = format_date(now);
        let encoded = STANDARD.encode(body);
        let lines: Vec<&str> = encoded
            .as_bytes()
            .chunks(76)
            .map(|line| std::str::from_utf8(line).unwrap_or_default())
            .collect();
        format!(
            "{headers}Subject: {}\r\nDate: {date}\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n\
             Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n{}\r\n",
            encode_header(subject),
            lines.join("\r\n")
        )
    }

    /// Sends the mail to all recipients, by SMTP or `sendmail`.
    ///
    /// # Errors
    /// An address is invalid, or delivery fails; the message is the server's or that of `sendmail`.
    pub(super) fn send(&self, subject: &str, body: &str) -> Result<(), String> {
        let recipients: Vec<&str> = self
            .to
            .iter()
            .chain(&self.cc)
            .chain(&self.bcc)
            .map(|address| extract_address(address))
            .collect();
        if let Some(invalid) = recipients
            .iter()
            .copied()
            .chain([extract_address(&self.from)])
            .find(|address| is_unsafe_address(address))
        {
            return Err(format!("{invalid:?} is not a valid email address"));
        }
        let text = self.build_message(subject, body);
        match &self.delivery {
            MailDelivery::Server(server, port, login) => smtp::send(
                server,
                *port,
                login.as_ref(),
                extract_address(&self.from),
                &recipients,
                &text,
            ),
            MailDelivery::Sendmail => sendmail(extract_address(&self.from), &recipients, &text),
        }
    }
}

/// Passes an email to the system's `sendmail`, which every mail server provides.
fn sendmail(from: &str, to: &[&str], text: &str) -> Result<(), String> {
    let candidates = ["/usr/sbin/sendmail", "/usr/lib/sendmail"];
    let program = candidates
        .iter()
        .find(|path| std::path::Path::new(path).exists())
        .ok_or("`sendmail` was not found: configure an SMTP server")?;
    let mut command = Command::new(program);
    command
        .args(["-i", "-f", from, "--"])
        .args(to)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut process = command.spawn().map_err(|error| error.to_string())?;
    if let Some(mut input) = process.stdin.take() {
        input
            .write_all(text.replace("\r\n", "\n").as_bytes())
            .map_err(|error| error.to_string())?;
    }
    let output = process.wait_with_output().map_err(|error| error.to_string())?;
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
    }
}

/// Sends an email for each failed task.
pub struct Mail(pub MailEnvelope);

impl Listener for Mail {
    /// Handles a job event: sends an email if a task failed or a host was unreachable.
    fn hear(&self, event: &JobEvent, print_output: &mut dyn FnMut()) {
        print_output();
        let status_label = match event.name.as_str() {
            "runner_on_failed" if event.data.get("ignore_errors") != Some(&Json::Bool(true)) => {
                "Failed"
            }
            "runner_on_unreachable" => "Unreachable",
            _ => return,
        };
        let data = &event.data;
        let result = data.get("res").cloned().unwrap_or_default();
        let message = result["msg"].as_str().unwrap_or_default();
        let subject = format!("{status_label}: {}", message.lines().next().unwrap_or_default());
        let body = format!(
            "Playbook: {}\nTask: {}\nModule: {}\nHost: {}\n\n{message}\n\n{status_label}: {}\n",
            string_field(data, "playbook"),
            qualified_task_name(data),
            string_field(data, "task_action"),
            string_field(data, "host"),
            to_indented_json(&result)
        );
        if let Err(reason) = self.0.send(&subject, &body) {
            warn_failure("the email about a failed task could not be sent", &reason);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text() {
        let envelope = MailEnvelope {
            delivery: MailDelivery::Sendmail,
            from: "Jürgen <a@example.org>".into(),
            to: vec!["b@example.org".into()],
            cc: Vec::new(),
            bcc: Vec::new(),
            message_id_domain: Some("ids.example.org".into()),
        };
        let text = envelope.build_message("Failed: x\r\nBcc: c@example.org", ".\r\nQUIT\r\n");
        assert!(
            text.contains("\r\nSubject: Failed: x  Bcc: c@example.org\r\n")
                && !text.contains("\r\nBcc:"),
            "{text}"
        );
        assert!(
            text.starts_with(
                "From: =?UTF-8?B?SsO8cmdlbg==?= <a@example.org>\r\nTo: b@example.org\r\n"
            ),
            "{text}"
        );
        assert!(text.ends_with("\r\n\r\nLg0KUVVJVA0K\r\n"), "{text}");
        assert!(text.contains("@ids.example.org>\r\nSubject: "), "{text}");
        let invalid = MailEnvelope { to: vec!["b@example.org\r\nRCPT TO: c".into()], ..envelope };
        assert!(
            invalid.send("s", "b").is_err_and(|why| why.contains("is not a valid email address"))
        );
        assert_eq!(
            format_date("2026-12-22T13:41:57Z".parse().unwrap()),
            "22 Dec 2026 13:41:57 +0000"
        );
        assert!(encode_header(&"ä".repeat(40)).lines().all(|line| line.trim().len() <= 75));
    }
}
