//! Modules for keys, certificates and signing.

pub mod openssh_keypair {
    pub use ::certificates::openssh_keypair::{
        Args, Backend, Format, Kind, MODULE, MODULE_TRAITS, Regenerate, State,
    };
}

pub mod openssl {
    #[doc(hidden)]
    pub use crate::certificates::openssl::signature::info as signature_info;
    pub mod certificate {
        pub use ::certificates::openssl::certificate::{
            Args, KeyName, MODULE, MODULE_TRAITS, Provider, State,
        };
    }
    pub mod convert {
        pub use ::certificates::openssl::convert::{Args, Format, MODULE, MODULE_TRAITS};
    }
    pub mod crl {
        pub use ::certificates::openssl::crl::{
            Args, CrlMode, Format, MODULE, MODULE_TRAITS, Reason, Revoked, Serials, State,
        };
    }
    pub mod csr {
        pub use ::certificates::openssl::csr::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod dhparam {
        pub use ::certificates::openssl::dhparam::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod key {
        pub use ::certificates::openssl::key::{
            Args, Cipher, Curve, MODULE, MODULE_TRAITS, Mismatch, Regenerate, State,
        };
    }
    pub mod pipe {
        pub mod certificate {
            pub use ::certificates::openssl::pipe::certificate::{
                Args, MODULE, MODULE_TRAITS, Own, Provider,
            };
        }
        pub mod csr {
            pub use ::certificates::openssl::pipe::csr::{Args, MODULE, MODULE_TRAITS, Own};
        }
        pub mod key {
            pub use ::certificates::openssl::pipe::key::{Args, MODULE, MODULE_TRAITS, Own};
        }
    }
    pub mod pkcs12 {
        pub use ::certificates::openssl::pkcs12::{
            Action, Args, Level, MODULE, MODULE_TRAITS, State,
        };
    }
    pub mod publickey {
        pub use ::certificates::openssl::publickey::{Args, Format, MODULE, MODULE_TRAITS, State};
    }
    pub mod signature {
        pub use ::certificates::openssl::signature::{Args, MODULE, MODULE_TRAITS};
        pub mod info {
            pub use ::certificates::openssl::signature::info::{Args, MODULE, MODULE_TRAITS};
        }
    }
}

pub mod x509 {
    #[doc(hidden)]
    pub use crate::certificates::x509::asn1::serials;
    #[doc(hidden)]
    pub use ::certificates::x509::{Description, Said, Unreadable};
    pub use ::certificates::x509::{ParseError, ParsedFields};
    pub mod asn1 {
        pub mod decode {
            pub use ::certificates::x509::asn1::decode::extract_der;
        }
        pub mod serials {
            pub use ::certificates::x509::asn1::serials::{
                decimal_to_colon_hex, parse_colon_hex, split_pem_blocks,
            };
            #[doc(hidden)]
            pub use ::certificates::x509::asn1::serials::{parts, read, written};
        }
    }
    pub mod certificate {
        #[doc(hidden)]
        pub use ::certificates::x509::certificate::describe;
        pub use ::certificates::x509::certificate::{
            Args, MODULE, MODULE_TRAITS, parse_certificate,
        };
    }
    pub mod convert {
        pub use ::certificates::x509::convert::{Args, Format, MODULE, MODULE_TRAITS};
    }
    pub mod crl {
        #[doc(hidden)]
        pub use ::certificates::x509::crl::describe;
        pub use ::certificates::x509::crl::{Args, MODULE, MODULE_TRAITS, parse_crl};
    }
    pub mod csr {
        #[doc(hidden)]
        pub use ::certificates::x509::csr::describe;
        pub use ::certificates::x509::csr::{Args, MODULE, MODULE_TRAITS, parse_csr};
    }
    pub mod private_key {
        pub use ::certificates::x509::private_key::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod public_key {
        #[doc(hidden)]
        pub use ::certificates::x509::public_key::describe;
        pub use ::certificates::x509::public_key::{Args, MODULE, MODULE_TRAITS, parse_public_key};
    }
}
