//! Tests against ciphertext from ansible-vault, and of the errors for corrupt ciphertext.

use super::*;

/// `hello secret\n`, encrypted by ansible-vault 2.19.14 with the password `geheim`.
const DEFAULT_CIPHERTEXT: &str = "$ANSIBLE_VAULT;1.1;AES256
34366135356530366238643334613763396162313638616361376534363334636661616131393164
3032316462626238653164356338303437653531353937350a633566353766373936353563303161
61323736646438303333353431333638613635346663386465393763376139343437656466636636
6139666363383236390a653061306330343065396162613534383062313565393037306535626464
3738
";
/// The same plaintext, encrypted with the password `anders` for the vault ID `prod`.
const PROD_CIPHERTEXT: &str = "$ANSIBLE_VAULT;1.2;AES256;prod
31326139336332386639303834333234646432343432626461386435393531313831343735393163
3737363437323666663365663832316264633362343539310a373632333061623534326439343631
35336231333563643530333035333738313235326339643664313434376130303961306637646130
3734393965356334310a656136646136306366366366366365326533643862626132663061633766
6237
";
/// An empty plaintext, encrypted with the password `geheim`.
const EMPTY_CIPHERTEXT: &str = "$ANSIBLE_VAULT;1.1;AES256
30613363666463623433626630643537333862396135313664396632373034303435633830336231
3036633932346139616561616431393835353832366136310a353662323261636333323533646463
66383737616636633130393533646434333639643335393031663035333862376136343339333466
3930646465396435620a323264313666383061653561303465393361356438626364386134316666
3861
";

fn secret(id: &str, password: &str) -> VaultPassword {
    VaultPassword { id: id.into(), password: password.into(), source: None }
}

fn dummy_location() -> SourceLocation {
    SourceLocation::synthetic("case")
}

#[test]
fn decrypts_ansible_vault_output() {
    let vault = Vault::new(vec![secret("default", "geheim"), secret("prod", "anders")]);
    for (text, plain) in [
        (DEFAULT_CIPHERTEXT, "hello secret\n"),
        (PROD_CIPHERTEXT, "hello secret\n"),
        (EMPTY_CIPHERTEXT, ""),
    ] {
        assert_eq!(&*vault.decrypt_string(text, &dummy_location()).unwrap(), plain);
        // In YAML, the ciphertext may be indented or have other line endings.
        assert_eq!(
            &*vault.decrypt_string(&text.replace('\n', "\r\n  "), &dummy_location()).unwrap(),
            plain
        );
    }
    assert_eq!(vault.secrets_in("say hello secret\n!").len(), 1);
    assert_eq!(Vault::id_of(PROD_CIPHERTEXT).as_deref(), Some("prod"));
    // A password given for another vault ID also decrypts it.
    assert!(
        Vault::new(vec![secret("x", "anders")]).decrypt(PROD_CIPHERTEXT, &dummy_location()).is_ok()
    );
    assert!(
        Vault::new(vec![secret("x", "anders")])
            .with_vault_id_match(true)
            .decrypt(PROD_CIPHERTEXT, &dummy_location())
            .is_err(),
        "another id's"
    );
    assert!(
        Vault::new(vec![secret("prod", "anders")])
            .with_vault_id_match(true)
            .decrypt(PROD_CIPHERTEXT, &dummy_location())
            .is_ok()
    );
}

#[test]
fn writes_what_ansible_vault_writes() {
    for (text, secret) in [
        (DEFAULT_CIPHERTEXT, secret("default", "geheim")),
        (PROD_CIPHERTEXT, secret("prod", "anders")),
    ] {
        let envelope: Envelope = text.parse().unwrap();
        assert_eq!(encrypt_with_salt(b"hello secret\n", &secret, &envelope.salt), text);
    }
    let secret = secret("dev", "pw");
    let vault = Vault::new(vec![secret.clone()]);
    for length in [0, 1, 15, 16, 17, 1000] {
        let plain = vec![b'x'; length];
        let text = encrypt(&plain, &secret).unwrap();
        assert!(text.starts_with("$ANSIBLE_VAULT;1.2;AES256;dev\n"));
        assert_eq!(vault.decrypt(&text, &dummy_location()).unwrap()[..], plain[..]);
    }
    assert_ne!(
        encrypt(b"x", &secret).unwrap(),
        encrypt(b"x", &secret).unwrap(),
        "each has its own salt"
    );
}

#[test]
fn decryption_errors_state_the_cause() {
    let wrong = Vault::new(vec![secret("dev", "falsch")]);
    let error = wrong.decrypt(PROD_CIPHERTEXT, &dummy_location()).unwrap_err();
    assert_eq!(error.summary, "none of the vault passwords can decrypt this");
    assert_eq!(
        error.notes,
        [
            "tried `dev`",
            "it is encrypted for the vault id `prod`, but no password was given for that id"
        ]
    );
    let error = Vault::default().decrypt(DEFAULT_CIPHERTEXT, &dummy_location()).unwrap_err();
    assert_eq!(error.summary, "this is encrypted, and no vault password was given");
    let vault = Vault::new(vec![secret("default", "geheim")]);
    for (from, to, why) in [
        ("34366", "3436z", "it contains non-hexadecimal characters"),
        ("3738\n", "373\n", "it ends too early"),
        ("1.1", "1.0", "its format is neither 1.1 nor 1.2"),
        ("AES256", "AES", "its cipher is not AES256"),
    ] {
        let error =
            vault.decrypt(&DEFAULT_CIPHERTEXT.replace(from, to), &dummy_location()).unwrap_err();
        assert_eq!(
            (error.summary.as_str(), error.label.as_deref()),
            ("this encrypted text is damaged", Some(why))
        );
    }
    assert!(
        vault.decrypt(&DEFAULT_CIPHERTEXT.replace("3738\n", "3739\n"), &dummy_location()).is_err(),
        "a changed text does not open"
    );
    assert!(!format!("{vault:?}").contains("geheim"));
}

#[test]
fn passwords_come_from_files_scripts_and_prompts() {
    use std::os::unix::fs::PermissionsExt;
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str, mode: u32| {
        let path = directory.path().join(name);
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).unwrap();
        path.display().to_string()
    };
    let plain = file("pass", "  geheim\n", 0o600);
    let script = file("ask", "#!/bin/sh\necho \"script:$*\"\n", 0o700);
    let client = file("keys-client", "#!/bin/sh\necho \"$1 $2\"\n", 0o700);
    let encrypted =
        file("sealed", &encrypt(b"inner\n", &secret("default", "geheim")).unwrap(), 0o600);
    let sources = [
        plain.clone(),
        script,
        format!("prod@{client}"),
        "dev@prompt".into(),
        encrypted,
        "x@/no/such".into(),
    ];
    let sources: Vec<PasswordSource> = sources.iter().map(|w| PasswordSource::parse(w)).collect();
    let (secrets, missing) =
        read_passwords(&sources, &|prompt| Ok(format!("said to {prompt}"))).unwrap();
    let expected = [
        ("default", "geheim"),
        ("default", "script:"),
        ("prod", "--vault-id prod"),
        ("dev", "said to Vault password (dev): "),
        ("default", "inner"),
    ];
    let found: Vec<_> = secrets.iter().map(|it| (it.id.as_str(), &it.password[..])).collect();
    assert_eq!(found, expected.map(|(id, password)| (id, password.as_bytes())));
    assert_eq!(missing.len(), 1);
    assert!(read_passwords(&[PasswordSource::parse("/no/such")], &|_| Ok(String::new())).is_err());
    assert!(
        read_passwords(&[PasswordSource::parse(&file("empty", "\n", 0o600))], &|_| Ok(
            String::new()
        ))
        .unwrap_err()[0]
            .summary
            .contains("empty")
    );
}
