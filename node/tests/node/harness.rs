//! Clusters, clients and stand-ins that the tests share.

pub(crate) mod bodies;
pub(crate) mod certificates;
pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod grants;
pub(crate) mod http;
pub(crate) mod people;
pub(crate) mod proxy;
pub(crate) mod s3;
pub(crate) mod streams;
