//! Modules for firewalls, network interfaces, DNS and SSH known hosts.

pub mod cloudflare_dns {
    pub use ::system::network::cloudflare_dns::{Args, MODULE, MODULE_TRAITS, State, Type};
}

pub mod firewall {
    #[doc(hidden)]
    pub use ::system::network::firewall::Use;
    pub use ::system::network::firewall::{Args, BackendChoice, MODULE, MODULE_TRAITS, State};
}

pub mod firewalld {
    pub use ::system::network::firewalld::{Args, MODULE, MODULE_TRAITS, State, Target};
}

pub mod iptables {
    #[doc(hidden)]
    pub use ::system::network::iptables::Where;
    pub use ::system::network::iptables::{
        Args, Family, MODULE, MODULE_TRAITS, Policy, RulePosition, State, Syn, Table,
    };
}

pub mod known_hosts {
    pub use ::system::network::known_hosts::{Args, MODULE, MODULE_TRAITS, State};
}

pub mod nmcli {
    #[doc(hidden)]
    pub use ::system::network::nmcli::Own;
    pub use ::system::network::nmcli::{
        Args, GeneralArgs, Kind, MODULE, MODULE_TRAITS, Slave, State,
    };
}

pub mod openvswitch {
    pub mod bridge {
        pub use ::system::network::openvswitch::bridge::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod db {
        pub use ::system::network::openvswitch::db::{Args, MODULE, MODULE_TRAITS, State};
    }
}

pub mod ufw {
    pub use ::system::network::ufw::{
        Args, Direction, Logging, MODULE, MODULE_TRAITS, Policy, Relative, Rule, State,
    };
}
