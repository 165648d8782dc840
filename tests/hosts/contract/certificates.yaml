# Keys, certificates and signatures. Most tasks read files that earlier tasks create.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create a directory
      file: {path: /srv/tls, state: directory}
    - name: Create an SSH key pair
      openssh_keypair: {path: /srv/tls/id, type: ed25519}
    - name: Create a private key
      openssl_privatekey: {path: /srv/tls/key.pem, type: ECC, curve: secp256r1}
    - name: Convert the private key
      openssl_privatekey_convert: {src_path: /srv/tls/key.pem, dest_path: /srv/tls/key.pk8, format: pkcs8}
    - name: Extract the public key
      openssl_publickey: {path: /srv/tls/key.pub, privatekey_path: /srv/tls/key.pem}
    - name: Create a CSR
      openssl_csr: {path: /srv/tls/www.csr, privatekey_path: /srv/tls/key.pem, common_name: www.example.org}
    - name: Create a certificate
      x509_certificate: {path: /srv/tls/www.crt, privatekey_path: /srv/tls/key.pem, csr_path: /srv/tls/www.csr, provider: selfsigned}
    - name: Convert the certificate
      x509_certificate_convert: {src_path: /srv/tls/www.crt, dest_path: /srv/tls/www.der, format: der}
    - name: Create a PKCS 12 bundle
      openssl_pkcs12: {path: /srv/tls/www.p12, friendly_name: www, privatekey_path: /srv/tls/key.pem, certificate_path: /srv/tls/www.crt}
    - name: Create a revocation list
      x509_crl:
        path: /srv/tls/ca.crl
        privatekey_path: /srv/tls/key.pem
        issuer: {CN: www.example.org}
        last_update: 20200101000000Z
        next_update: 20400101000000Z
        revoked_certificates: [{serial_number: 4, revocation_date: 20190101000000Z}]
    - name: Create Diffie-Hellman parameters
      openssl_dhparam: {path: /srv/tls/dh.pem, size: 512}
    - name: Return a new private key
      openssl_privatekey_pipe: {type: ECC, curve: secp256r1}
      tags: [not_idempotent]
    - name: Return a new CSR
      openssl_csr_pipe: {privatekey_path: /srv/tls/key.pem, common_name: www.example.org}
      tags: [not_idempotent]
    - name: Return a new certificate
      x509_certificate_pipe: {provider: selfsigned, privatekey_path: /srv/tls/key.pem, csr_path: /srv/tls/www.csr}
      tags: [not_idempotent]
    - name: Sign a file
      openssl_signature: {path: /etc/hosts, privatekey_path: /srv/tls/key.pem}
      register: signed
    - name: Verify the signature
      openssl_signature_info: {path: /etc/hosts, certificate_path: /srv/tls/www.crt, signature: '{{ signed.signature }}'}
    - name: Inspect the private key
      openssl_privatekey_info: {path: /srv/tls/key.pem}
    - name: Inspect the public key
      openssl_publickey_info: {path: /srv/tls/key.pub}
    - name: Inspect the CSR
      openssl_csr_info: {path: /srv/tls/www.csr}
    - name: Inspect the certificate
      x509_certificate_info: {path: /srv/tls/www.crt}
    - name: Inspect the revocation list
      x509_crl_info: {path: /srv/tls/ca.crl}
