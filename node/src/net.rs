//! Listeners, connections and TLS, for HTTP and gRPC alike.

pub(crate) mod linger;
pub(crate) mod proxies;
pub(crate) mod serve;
pub mod tls;
