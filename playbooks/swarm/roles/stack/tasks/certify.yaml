- name: Install OpenSSL
  package:
    name: openssl
    state: present

- name: Generate the private key
  openssl_privatekey:
    path: "{{ stack_key }}"
    mode: "0600"

- name: Create the certificate signing request
  openssl_csr:
    path: "{{ stack_shared_dir }}/ssl/server.csr"
    privatekey_path: "{{ stack_key }}"
    common_name: "{{ stack_server_name }}"
    subject_alt_name: DNS:{{ stack_server_name }}

- name: Self-sign the certificate
  x509_certificate:
    path: "{{ stack_certificate }}"
    provider: selfsigned
    csr_path: "{{ stack_shared_dir }}/ssl/server.csr"
    privatekey_path: "{{ stack_key }}"
    mode: "0644"
