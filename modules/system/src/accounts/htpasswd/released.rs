//! The argument types of the public API, which cannot get further schemes.

use super::State;
use contract::arguments;
use protocol::choices;
use std::path::PathBuf;

choices! {
    pub enum Scheme {
        Apr = "apr_md5_crypt", Md5 = "md5_crypt", Sha256 = "sha256_crypt" | "host_apache24" | "portable_apache24", Sha512 = "sha512_crypt",
        Sha1 = "ldap_sha1" | "portable_apache22" | "host_apache22", Plaintext = "plaintext",
    }
}

arguments! {
    pub struct Args {
        /// The password file.
        path ["dest", "destfile"]: PathBuf,
        /// The user name.
        name ["username"]: String,
        /// The user's password. Required for a new user.
        password: Option<String>,
        /// The algorithm used to hash the password.
        hash_scheme ["crypt_scheme"]: Scheme = Scheme::Apr,
        /// Whether to add or remove the user.
        state: State = State::Present,
        /// If true, create the file if it does not exist.
        create: bool = true,
    } with file attributes
}
