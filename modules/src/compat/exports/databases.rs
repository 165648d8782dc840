//! Databases, queues and key-value stores.

#[doc(hidden)]
pub use crate::contract;
pub use ::databases::arguments;

pub mod keyvalue {
    pub mod consul {
        pub use ::databases::keyvalue::consul::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod etcd {
        pub use ::databases::keyvalue::etcd::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod znode {
        pub use ::databases::keyvalue::znode::{
            Args, MODULE, MODULE_TRAITS, Operation, Scheme, State,
        };
    }
}

pub mod mongodb_user {
    pub use ::databases::mongodb_user::{
        Args, Certificates, MODULE, MODULE_TRAITS, Mechanism, State, UpdatePassword,
    };
}

pub mod mysql {
    pub use ::databases::mysql::Login;
    pub mod account {
        pub use ::databases::mysql::account::{
            Account, Grants, parse_privileges, parse_requested_grants, quoted_object,
            unquoted_object,
        };
        #[doc(hidden)]
        pub use ::databases::mysql::account::{asked, plain_object, privileges_of};
    }
    pub mod db {
        pub use ::databases::mysql::db::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod query {
        pub use ::databases::mysql::query::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod replication {
        pub use ::databases::mysql::replication::{Args, Gtid, MODULE, MODULE_TRAITS, Mode};
    }
    pub mod user {
        pub use ::databases::mysql::user::{
            Args, Expire, MODULE, MODULE_TRAITS, State, UpdatePassword,
        };
    }
    pub mod variables {
        pub use ::databases::mysql::variables::{Args, MODULE, MODULE_TRAITS, Mode};
    }
}

pub mod postgresql {
    pub use ::databases::postgresql::{Login, SslMode};
    pub mod db {
        pub use ::databases::postgresql::db::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod ext {
        pub use ::databases::postgresql::ext::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod membership {
        pub use ::databases::postgresql::membership::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod ping {
        pub use ::databases::postgresql::ping::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod privs {
        pub use ::databases::postgresql::privs::{Args, Kind, MODULE, MODULE_TRAITS, State};
    }
    pub mod query {
        pub use ::databases::postgresql::query::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod schema {
        pub use ::databases::postgresql::schema::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod user {
        pub use ::databases::postgresql::user::{Args, MODULE, MODULE_TRAITS, State};
    }
}

pub mod rabbitmq {
    pub use ::databases::rabbitmq::{Protocol, State};
    pub mod plugin {
        pub use ::databases::rabbitmq::plugin::{Args, BrokerState, MODULE, MODULE_TRAITS, State};
    }
    pub mod policy {
        pub use ::databases::rabbitmq::policy::{Apply, Args, MODULE, MODULE_TRAITS};
    }
    pub mod user {
        pub use ::databases::rabbitmq::user::{Args, MODULE, MODULE_TRAITS, UpdatePassword};
    }
    pub mod vhost {
        pub use ::databases::rabbitmq::vhost::{Args, MODULE, MODULE_TRAITS};
    }
}
