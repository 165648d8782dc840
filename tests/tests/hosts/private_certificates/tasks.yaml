- name: Version 1, a common name and a P-521 authority are accepted
  uri: {url: 'https://web.corp.test:{{ item }}/?q={"a":1}', ca_path: /srv/tls/trusted.pem}
  loop: [9001, 9002, 9003, 9004]
- name: A client certificate may have version 1
  uri:
    url: https://web.corp.test:9006/
    ca_path: /srv/tls/trusted.pem
    client_cert: /srv/tls/9001.pem
    client_key: /srv/tls/server.key
- name: Version 1 works without verification
  uri: {url: "https://127.0.0.1:{{ item }}/", validate_certs: false}
  loop: [9001, 9002]
- name: The environment names trusted authorities
  uri: {url: "https://web.corp.test:9005/"}
  environment: "{{ item }}"
  loop: [{SSL_CERT_FILE: /srv/tls/corp.pem}, {SSL_CERT_DIR: /srv/tls/hashed}]
- name: An unknown authority is refused
  uri: {url: "https://web.corp.test:{{ item }}/"}
  register: result
  failed_when: "'unable to get local issuer certificate' not in result.msg"
  loop: [9001, 9003, 9004, 9005]
- name: Invalid certificates and old ciphers are refused
  uri: {url: "https://web.corp.test:{{ item[0] }}/", ca_path: /srv/tls/trusted.pem}
  register: result
  failed_when: item[1] not in result.msg
  loop:
    - [9011, Hostname mismatch]
    - [9012, Hostname mismatch]
    - [9013, Hostname mismatch]
    - [9014, certificate has expired]
    - [9015, certificate signature failure]
    - [9016, certificate verify failed]
    - [9017, permitted subtree violation]
    - [9018, certificate verify failed]
    - [9021, handshake failure]
- name: Add an authority to the system's directory
  shell: cp -L /srv/tls/hashed/*.0 /etc/ssl/certs
- name: The system's directory is trusted
  uri: {url: "https://web.corp.test:9005/"}
- name: The system's directory does not extend ca_path
  uri: {url: "https://web.corp.test:{{ item }}/", ca_path: /srv/tls/p521.pem}
  register: result
  failed_when: "'certificate verify failed' not in result.msg"
  loop: [9001, 9005]
