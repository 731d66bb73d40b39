//! A minimal keep-alive HTTP/1.1 client, so that the load generator leaves the CPU time to the server.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::Context as _;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpSocket, TcpStream};

const MAX_CHUNKED_BYTES: usize = 64 << 20;

pub async fn connect(address: &str) -> anyhow::Result<TcpStream> {
    let stream = TcpStream::connect(address).await;
    let stream = stream.with_context(|| format!("connect to {address}"))?;
    stream.set_nodelay(true).context("switch Nagle's algorithm off")?;
    Ok(stream)
}

/// A keep-alive HTTP/1.1 connection.
#[derive(Debug)]
pub struct Connection {
    stream: BufReader<TcpStream>,
    head: String,
    body: Vec<u8>,
}

impl Connection {
    pub async fn open(address: &str) -> anyhow::Result<Self> {
        connect(address).await.map(Self::from_stream)
    }

    /// Connects from the IP address `source`, to simulate a pod with its own address.
    pub(crate) async fn open_from(source: IpAddr, address: &str) -> anyhow::Result<Self> {
        let socket = TcpSocket::new_v4().context("open a socket")?;
        socket
            .bind((source, 0).into())
            .with_context(|| format!("bind {source}"))?;
        socket.set_nodelay(true).context("switch Nagle's algorithm off")?;
        let stream = socket.connect(address.parse()?).await;
        let stream = stream.with_context(|| format!("connect to {address}"))?;
        Ok(Self::from_stream(stream))
    }

    fn from_stream(stream: TcpStream) -> Self {
        Self {
            stream: BufReader::new(stream),
            head: String::new(),
            body: Vec::new(),
        }
    }

    pub async fn send(&mut self, request: &[u8]) -> anyhow::Result<(u16, &[u8])> {
        let status = self.send_for_status(request).await?;
        if self.header("transfer-encoding").is_some() {
            let length = self.read_chunks().await?;
            return Ok((status, &self.body[..length]));
        }
        let length = self.header("content-length").map_or(Ok(0), str::parse);
        self.body.resize(length.context("content-length is no number")?, 0);
        self.stream.read_exact(&mut self.body).await.context("read the body")?;
        Ok((status, &self.body))
    }

    /// Reads a chunked body without trailers into the start of `self.body`, and returns its length.
    async fn read_chunks(&mut self) -> anyhow::Result<usize> {
        let (mut length, mut line) = (0_usize, String::new());
        loop {
            line.clear();
            self.stream.read_line(&mut line).await.context("read a chunk's size")?;
            let size = usize::from_str_radix(line.trim_end(), 16).context("a chunk's size is no number")?;
            let end = length.saturating_add(size);
            anyhow::ensure!(end <= MAX_CHUNKED_BYTES, "a chunked answer is too long");
            if self.body.len() < end {
                self.body.resize(end, 0);
            }
            let chunk = &mut self.body[length..end];
            self.stream.read_exact(chunk).await.context("read a chunk")?;
            self.stream.read_line(&mut line).await.context("read a chunk's end")?;
            if size == 0 {
                return Ok(length);
            }
            length = end;
        }
    }

    /// Sends a raw request and returns the response's status, leaving the body unread.
    pub(crate) async fn send_for_status(&mut self, request: &[u8]) -> anyhow::Result<u16> {
        self.stream.get_mut().write_all(request).await.context("send")?;
        self.head.clear();
        loop {
            let begin = self.head.len();
            let read = self.stream.read_line(&mut self.head).await.context("read the head")?;
            anyhow::ensure!(read > 0, "the connection was closed");
            if self.head[begin..].trim_end().is_empty() {
                break;
            }
        }
        let status = self.head.split(' ').nth(1).and_then(|code| code.parse().ok());
        status.context("no status line")
    }

    /// Returns a header of the last response.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let fields = self.head.lines().filter_map(|line| line.split_once(':'));
        let mut named = fields.filter(|(field, _)| field.eq_ignore_ascii_case(name));
        named.next().map(|(_, value)| value.trim())
    }

    /// Reads the next line of a body that ends with the connection; `None` at its end.
    pub(crate) async fn body_line(&mut self) -> anyhow::Result<Option<String>> {
        let mut line = String::new();
        let read = self.stream.read_line(&mut line).await.context("read the body")?;
        Ok((read > 0).then_some(line))
    }
}

/// `credential` is a complete header line.
pub(crate) fn post(path: &str, credential: &str, body: &impl ToString) -> String {
    let body = body.to_string();
    let length = body.len();
    format!(
        "POST {path} HTTP/1.1\r\nhost: confman\r\n{credential}\r\ncontent-type: application/json\r\ncontent-length: \
         {length}\r\n\r\n{body}"
    )
}

/// Fails unless the status is 200.
pub async fn get(address: &str, api_key: &str, path: &str) -> anyhow::Result<Value> {
    let exchange = async {
        let mut connection = Connection::open(address).await?;
        let request = format!("GET {path} HTTP/1.1\r\nhost: confman\r\nx-api-key: {api_key}\r\n\r\n");
        let (status, body) = connection.send(request.as_bytes()).await?;
        anyhow::ensure!(status == 200, "{path}: {status} {}", String::from_utf8_lossy(body));
        serde_json::from_slice(body).with_context(|| format!("{path}: no JSON"))
    };
    let response = tokio::time::timeout(Duration::from_secs(20), exchange).await;
    response.with_context(|| format!("{path}: no answer in time"))?
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn chunked_bodies_are_joined_and_leave_the_connection_usable() -> anyhow::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut connection = Connection::open(&listener.local_addr()?.to_string()).await?;
        let (mut server, _) = listener.accept().await?;
        for (chunks, body) in [("2\r\nab\r\na\r\n0123456789\r\n", "ab0123456789"), ("1\r\nc\r\n", "c")] {
            let response = format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}0\r\n\r\n");
            server.write_all(response.as_bytes()).await?;
            let answer = connection.send(b"GET / HTTP/1.1\r\n\r\n").await?;
            assert_eq!(answer, (200, body.as_bytes()));
        }
        Ok(())
    }
}
