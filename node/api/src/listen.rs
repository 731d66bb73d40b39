//! Opens the dual-stack listening sockets of the node, the operator and admission.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Socket, Type};
use tokio::net::TcpListener;

/// The listen backlog: large enough for all pods of a big Deployment to connect at once. The kernel caps it at
/// `net.core.somaxconn`.
const BACKLOG: i32 = 16_384;

/// Listens on `address`. As in Kubernetes' own components, `0.0.0.0` and `[::]` both mean every address of both families, or of
/// IPv4 alone on a host without IPv6.
#[expect(clippy::unused_async, reason = "the socket must be registered within a runtime")]
pub async fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    if address.ip().is_unspecified() {
        fall_back_to_ipv4(listen((Ipv6Addr::UNSPECIFIED, address.port()).into()), address.port())
    } else {
        listen(address)
    }
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    if address.is_ipv6() {
        // Accept IPv4 too. This must be explicit, because the default depends on the host (`net.ipv6.bindv6only`).
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

fn fall_back_to_ipv4(dual_stack: io::Result<TcpListener>, port: u16) -> io::Result<TcpListener> {
    match dual_stack {
        // Kernels and sandboxes report a lack of IPv6 with different errors, so fall back on any error except a port
        // conflict.
        Err(error) if error.kind() != ErrorKind::AddrInUse => listen((Ipv4Addr::UNSPECIFIED, port).into()),
        bound => bound,
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpStream;

    use super::*;

    #[tokio::test]
    async fn unspecified_address_accepts_ipv4_and_ipv6() {
        let has_ipv6 = TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).await.is_ok();
        for address in ["0.0.0.0:0", "[::]:0"] {
            let listener = bind(address.parse().expect("an address")).await.expect("a free port");
            let bound = listener.local_addr().expect("an address");
            assert!(TcpStream::connect((Ipv4Addr::LOCALHOST, bound.port())).await.is_ok());
            if has_ipv6 {
                assert!(TcpStream::connect((Ipv6Addr::LOCALHOST, bound.port())).await.is_ok());
            }
            let again = bind(bound).await.expect_err("the port is taken");
            assert_eq!(again.kind(), ErrorKind::AddrInUse);
        }
    }

    #[tokio::test]
    async fn host_without_ipv6_falls_back_to_ipv4() {
        let listener = fall_back_to_ipv4(Err(ErrorKind::Unsupported.into()), 0);
        let bound = listener.expect("a free port").local_addr().expect("an address");
        assert_eq!(bound.ip(), Ipv4Addr::UNSPECIFIED);
    }
}
