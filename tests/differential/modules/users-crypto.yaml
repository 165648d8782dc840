# Keys and certificates, as another user and through symlinks.
packages: [python3-cryptography, python3-idna, openssl]
once: |
  cd /srv; openssl genrsa -out rsa.pem 2048; openssl req -new -key rsa.pem -subj /CN=www.example -out www.csr; openssl req -x509 -key rsa.pem -subj /CN=www.example -days 9 -out crt.pem
  openssl pkey -in rsa.pem -pubout -out pub.pem; openssl dhparam -out dh.pem 512; openssl ca -help 2>/dev/null; touch index; echo 01 >number
  printf '[ca]\ndefault_ca=x\n[x]\ndatabase=/srv/index\ncrlnumber=/srv/number\ndefault_md=sha256\ndefault_crl_days=9\n' >ca.conf; openssl ca -gencrl -config ca.conf -keyfile rsa.pem -cert crt.pem -out crl.pem
  chmod 644 *; cp rsa.pem closed.pem; chmod 600 closed.pem
before: |
  mkdir own d home; ln -s d ld; ln -s gone dangling; touch f; chown daemon f; ln -s f l; ln -s /srv/rsa.pem lkey; ln -s /srv/www.csr lcsr; ln -s /srv/crt.pem lcrt; ln -s /srv/pub.pem lpub; ln -s /srv/crl.pem lcrl; ln -s /srv/dh.pem ldh; chown carol own
look: |
  find . -printf '%P %y %m %u:%g %l\n' | sort; cat f
without: [srv]
cases:
  - {_module: community.crypto.openssl_privatekey, path: /srv/m/own/key, size: 2048, _task: &carol {become: true, become_user: carol}}
  - {_module: community.crypto.openssl_privatekey, path: /srv/m/key, size: 2048, _task: *carol}
  - {_module: community.crypto.openssl_privatekey, path: /srv/closed.pem, size: 2048, _task: *carol}
  - {_module: community.crypto.openssl_privatekey, path: /srv/m/l, size: 2048, force: true, backup: true, _look: "head -qn1 f l; ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.openssl_privatekey, path: /srv/m/dangling, size: 2048}
  - {_module: community.crypto.openssl_privatekey, path: /srv/m/ld/key, size: 2048}
  - {_module: community.crypto.openssl_privatekey_info, path: /srv/rsa.pem, _task: *carol}
  - {_module: community.crypto.openssl_privatekey_info, path: /srv/closed.pem, _task: *carol}
  - {_module: community.crypto.openssl_privatekey_info, path: /srv/m/lkey}
  - {_module: community.crypto.openssl_publickey, path: /srv/m/own/pub, privatekey_path: /srv/rsa.pem, _task: *carol}
  - {_module: community.crypto.openssl_publickey, path: /srv/m/pub, privatekey_path: /srv/rsa.pem, _task: *carol}
  - {_module: community.crypto.openssl_publickey, path: /srv/m/own/pub, privatekey_path: /srv/closed.pem, _task: *carol}
  - {_module: community.crypto.openssl_publickey, path: /srv/m/l, privatekey_path: /srv/m/lkey, backup: true, _look: "head -qn1 f l; ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.openssl_publickey_info, path: /srv/pub.pem, _task: *carol}
  - {_module: community.crypto.openssl_publickey_info, path: /srv/m/lpub}
  - {_module: community.crypto.openssl_csr, path: /srv/m/own/csr, privatekey_path: /srv/rsa.pem, common_name: x, _task: *carol, _look: "openssl req -in own/csr -noout -subject; stat -c '%a %U' own/csr"}
  - {_module: community.crypto.openssl_csr, path: /srv/m/csr, privatekey_path: /srv/rsa.pem, common_name: x, _task: *carol}
  - {_module: community.crypto.openssl_csr, path: /srv/m/l, privatekey_path: /srv/m/lkey, common_name: x, backup: true, _look: "openssl req -in l -noout -subject; ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.openssl_csr_info, path: /srv/www.csr, _task: *carol}
  - {_module: community.crypto.openssl_csr_info, path: /srv/m/lcsr}
  - {_module: community.crypto.openssl_csr_pipe, privatekey_path: /srv/closed.pem, common_name: x, _task: *carol}
  - {_module: community.crypto.openssl_csr_pipe, privatekey_path: /srv/m/lkey, common_name: x}
  - {_module: community.crypto.openssl_dhparam, path: /srv/m/own/dh, size: 512, _task: *carol, _look: "stat -c '%a %U' own/dh"}
  - {_module: community.crypto.openssl_dhparam, path: /srv/m/dh, size: 512, _task: *carol}
  - {_module: community.crypto.openssl_dhparam, path: /srv/m/l, size: 512, backup: true, _look: "head -qn1 f l; ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.x509_certificate, path: /srv/m/own/crt, provider: selfsigned, privatekey_path: /srv/rsa.pem, csr_path: /srv/www.csr, _task: *carol, _look: "openssl x509 -in own/crt -noout -subject; stat -c '%a %U' own/crt"}
  - {_module: community.crypto.x509_certificate, path: /srv/m/crt, provider: selfsigned, privatekey_path: /srv/rsa.pem, csr_path: /srv/www.csr, _task: *carol}
  - {_module: community.crypto.x509_certificate, path: /srv/m/l, provider: selfsigned, privatekey_path: /srv/m/lkey, csr_path: /srv/m/lcsr, backup: true, _look: "openssl x509 -in l -noout -subject; ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.x509_certificate_info, path: /srv/crt.pem, _task: *carol}
  - {_module: community.crypto.x509_certificate_info, path: /srv/m/lcrt}
  - {_module: community.crypto.x509_crl_info, path: /srv/crl.pem, _task: *carol}
  - {_module: community.crypto.x509_crl_info, path: /srv/m/lcrl}
  - {_module: community.crypto.openssl_pkcs12, path: /srv/m/own/p12, friendly_name: x, privatekey_path: /srv/rsa.pem, certificate_path: /srv/crt.pem, _task: *carol, _look: "stat -c '%a %U' own/p12"}
  - {_module: community.crypto.openssl_pkcs12, path: /srv/m/p12, friendly_name: x, privatekey_path: /srv/rsa.pem, certificate_path: /srv/crt.pem, _task: *carol}
  - {_module: community.crypto.openssl_pkcs12, path: /srv/m/own/p12, friendly_name: x, privatekey_path: /srv/closed.pem, certificate_path: /srv/crt.pem, _task: *carol}
  - {_module: community.crypto.openssl_pkcs12, path: /srv/m/l, friendly_name: x, privatekey_path: /srv/m/lkey, certificate_path: /srv/m/lcrt, backup: true, _look: "ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.openssl_privatekey_convert, dest_path: /srv/m/own/key, src_path: /srv/rsa.pem, format: pkcs1, _task: *carol, _look: "head -qn1 own/key; stat -c '%a %U' own/key"}
  - {_module: community.crypto.openssl_privatekey_convert, dest_path: /srv/m/own/key, src_path: /srv/closed.pem, format: pkcs1, _task: *carol}
  - {_module: community.crypto.openssl_privatekey_convert, dest_path: /srv/m/l, src_path: /srv/m/lkey, format: pkcs1, backup: true, _look: "head -qn1 f l; ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.openssl_privatekey_pipe, type: ECC, curve: secp256r1, _task: *carol}
  - {_module: community.crypto.openssl_signature, path: /srv/crt.pem, privatekey_path: /srv/rsa.pem, _task: *carol}
  - {_module: community.crypto.openssl_signature, path: /srv/closed.pem, privatekey_path: /srv/rsa.pem, _task: *carol}
  - {_module: community.crypto.openssl_signature, path: /srv/m/lcrt, privatekey_path: /srv/m/lkey}
  - {_module: community.crypto.openssl_signature_info, path: /srv/crt.pem, certificate_path: /srv/crt.pem, signature: YWJj, _task: *carol}
  - {_module: community.crypto.openssl_signature_info, path: /srv/m/lcrt, certificate_path: /srv/m/lcrt, signature: YWJj}
  - {_module: community.crypto.x509_certificate_convert, dest_path: /srv/m/own/crt, src_path: /srv/crt.pem, format: der, _task: *carol, _look: "stat -c '%a %U' own/crt"}
  - {_module: community.crypto.x509_certificate_convert, dest_path: /srv/m/crt, src_path: /srv/crt.pem, format: der, _task: *carol}
  - {_module: community.crypto.x509_certificate_convert, dest_path: /srv/m/l, src_path: /srv/m/lcrt, format: der, backup: true, _look: "ls -l | awk '{print $1, $3}' | sort; readlink l"}
  - {_module: community.crypto.x509_certificate_pipe, provider: selfsigned, privatekey_path: /srv/rsa.pem, _task: *carol}
  - {_module: community.crypto.x509_certificate_pipe, provider: selfsigned, privatekey_path: /srv/m/lkey, csr_path: /srv/m/lcsr}
  - {_module: community.crypto.x509_crl, path: /srv/m/own/crl, privatekey_path: /srv/rsa.pem, issuer: {CN: x}, next_update: "+7d", revoked_certificates: [{serial_number: 5}], ignore_timestamps: true, _task: *carol, _look: "stat -c '%a %U' own/crl"}
  - {_module: community.crypto.x509_crl, path: /srv/m/crl, privatekey_path: /srv/rsa.pem, issuer: {CN: x}, next_update: "+7d", revoked_certificates: [], _task: *carol}
  - {_module: community.crypto.x509_crl, path: /srv/m/l, privatekey_path: /srv/m/lkey, issuer: {CN: x}, next_update: "+7d", revoked_certificates: [{serial_number: 5}], ignore_timestamps: true, backup: true, _look: "ls -l | awk '{print $1, $3}' | sort; readlink l"}
