//! Ports for servers that cannot report the port that they chose, or that restart on the same one.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Context as _;
use tokio::net::TcpSocket;

/// A port on `127.0.0.1` that the kernel gives to nobody else until this is dropped.
///
/// Its socket is bound but does not listen, so connections are refused until a server does. Linux lets a server bind
/// the same port if it sets `SO_REUSEADDR`, as Rust, Go and Node.js do. Other systems do not, so there the port is
/// released at once, and is only likely to stay free.
#[derive(Debug)]
pub struct ReservedPort {
    address: SocketAddr,
    _socket: Option<TcpSocket>,
}

impl ReservedPort {
    pub fn new() -> anyhow::Result<Self> {
        let socket = TcpSocket::new_v4().context("open a socket")?;
        socket.set_reuseaddr(true).context("set SO_REUSEADDR")?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).context("reserve a port")?;
        Ok(Self {
            address: socket.local_addr().context("read the reserved port")?,
            _socket: cfg!(target_os = "linux").then_some(socket),
        })
    }

    pub fn several(count: usize) -> anyhow::Result<Vec<Self>> {
        (0..count).map(|_| Self::new()).collect()
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub fn number(&self) -> u16 {
        self.address.port()
    }
}
