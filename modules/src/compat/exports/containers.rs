//! Modules for containers, clusters and virtual machines.

#[doc(hidden)]
pub use crate::contract;
pub use ::containers::arguments;

pub mod docker {
    #[doc(hidden)]
    pub use crate::containers::docker::image::{build, pull, remove, tag};
    pub use ::containers::docker::Connection;

    pub mod compare {
        #[doc(hidden)]
        pub use ::containers::docker::compare::same;
        pub use ::containers::docker::compare::{Shape, Strictness, is_equivalent, satisfies};
    }
    pub mod compose {
        pub use ::containers::docker::compose::{
            Args, Build, Images, MODULE, MODULE_TRAITS, Pull, Recreate, State,
        };
    }
    pub mod container {
        pub use ::containers::docker::container::{
            Args, CgroupnsMode, CommandHandling, DefaultBehavior, ImageComparison, LabelMismatch,
            MODULE, MODULE_TRAITS, NameMismatch, Pull, PullForesight, RestartPolicy, State,
        };
    }
    pub mod exec {
        pub use ::containers::docker::exec::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod image {
        pub use ::containers::docker::image::{
            Args, MODULE, MODULE_TRAITS, RemovedImage, Source, State,
        };

        // Internal modules have these names too. The modules below shadow them.
        mod shadowed {
            pub use ::containers::docker::image::{build, remove};
        }
        pub use shadowed::*;
        pub mod build {
            pub use ::containers::docker::image::build::{Args, MODULE, MODULE_TRAITS, Rebuild};
        }
        pub mod pull {
            pub use ::containers::docker::image::pull::{Args, MODULE, MODULE_TRAITS, When};
        }
        pub mod remove {
            pub use ::containers::docker::image::remove::{Args, MODULE, MODULE_TRAITS};
        }
        pub mod tag {
            pub use ::containers::docker::image::tag::{Args, Existing, MODULE, MODULE_TRAITS};
        }
    }
    pub mod info {
        pub use ::containers::docker::info::Host;
        pub mod container {
            pub use ::containers::docker::info::container::{Args, MODULE, MODULE_TRAITS};
        }
        pub mod host {
            pub use ::containers::docker::info::host::{Args, Host, MODULE, MODULE_TRAITS};
        }
        pub mod image {
            pub use ::containers::docker::info::image::{Args, MODULE, MODULE_TRAITS};
        }
        pub mod network {
            pub use ::containers::docker::info::network::{Args, MODULE, MODULE_TRAITS};
        }
        pub mod volume {
            pub use ::containers::docker::info::volume::{Args, MODULE, MODULE_TRAITS};
        }
    }
    pub mod login {
        pub use ::containers::docker::login::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod network {
        pub use ::containers::docker::network::{Args, MODULE, MODULE_TRAITS, Scope, State};
    }
    pub mod prune {
        pub use ::containers::docker::prune::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod swarm {
        #[doc(hidden)]
        pub use crate::containers::docker::swarm::secrets_and_configs as kept;
        pub mod cluster {
            pub use ::containers::docker::swarm::cluster::{Args, MODULE, MODULE_TRAITS, State};
        }
        pub mod config {
            pub use ::containers::docker::swarm::config::{
                Args, MODULE, MODULE_TRAITS, State, Template,
            };
        }
        pub mod info {
            pub use ::containers::docker::swarm::info::{Args, MODULE, MODULE_TRAITS};
            pub mod nodes {
                pub use ::containers::docker::swarm::info::nodes::{Args, MODULE, MODULE_TRAITS};
            }
        }
        pub mod node {
            pub use ::containers::docker::swarm::node::{
                Args, Availability, Labels, MODULE, MODULE_TRAITS, Role,
            };
        }
        pub mod secret {
            pub use ::containers::docker::swarm::secret::{Args, MODULE, MODULE_TRAITS, State};
        }
        pub mod secrets_and_configs {}
        pub mod service {
            pub use ::containers::docker::swarm::service::{
                Args, EndpointMode, MODULE, MODULE_TRAITS, Mode, State,
            };
        }
        pub mod spec {}
        pub mod stack {
            pub use ::containers::docker::swarm::stack::{
                Args, MODULE, MODULE_TRAITS, Resolve, State,
            };
        }
    }
    pub mod volume {
        pub use ::containers::docker::volume::{Args, MODULE, MODULE_TRAITS, Recreate, State};
    }
}

pub mod helm {
    pub mod release {
        pub use ::containers::helm::release::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod repository {
        pub use ::containers::helm::repository::{Args, MODULE, MODULE_TRAITS, State};
    }
}

pub mod kubernetes {
    pub mod cluster {
        pub use ::containers::kubernetes::cluster::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod info {
        pub use ::containers::kubernetes::info::{Args, MODULE, MODULE_TRAITS};
    }
    pub mod object {
        pub use ::containers::kubernetes::object::{Args, MODULE, MODULE_TRAITS, Merge, State};
    }
    pub mod secrets {
        pub use ::containers::kubernetes::secrets::mark_secrets;
        #[doc(hidden)]
        pub use ::containers::kubernetes::secrets::marked;
    }
}

pub mod libvirt {
    pub mod domain {
        pub use ::containers::libvirt::domain::{
            Args, Flag, MODULE, MODULE_TRAITS, Mutation, State, Verb,
        };
    }
    pub mod network {
        pub use ::containers::libvirt::network::{Args, MODULE, MODULE_TRAITS, State, Verb};
    }
    pub mod pool {
        pub use ::containers::libvirt::pool::{Args, MODULE, MODULE_TRAITS, Mode, State, Verb};
    }
}

pub mod podman {
    pub mod container {
        pub use ::containers::podman::container::{Args, MODULE, MODULE_TRAITS, Own, State};
    }
    pub mod image {
        pub use ::containers::podman::image::{Args, MODULE, MODULE_TRAITS, State};
    }
    pub mod info {
        pub mod container {
            pub use ::containers::podman::info::container::{Args, MODULE, MODULE_TRAITS};
        }
        pub mod image {
            pub use ::containers::podman::info::image::{Args, MODULE, MODULE_TRAITS};
        }
    }
    pub mod pod {
        pub use ::containers::podman::pod::{Args, MODULE, MODULE_TRAITS, Own, State};
    }
}
