//! Writes HTTP/1.1 responses to a connection that was [taken over](super::takeover) from hyper.

use std::io::{self, Write as _};

use axum::body::{Body, HttpBody as _};
use futures::{FutureExt as _, StreamExt as _};
use http::header::{CONNECTION, CONTENT_LENGTH, TRANSFER_ENCODING};
use http::response::Parts;
use http::{HeaderValue, Response, StatusCode};
use jiff::fmt::rfc2822::DateTimePrinter;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

use super::response_body::ResponseBody;

/// Frames that are ready together are sent in one write, until it has this size.
const BATCH_BYTES: usize = 16 << 10;
/// A client has nothing to send during the response, and is disconnected once it has sent this much.
const MAX_IGNORED_BYTES: usize = 64 << 10;

/// Sends the response to a GET, and returns whether the connection stays open for another request.
pub(super) async fn send_response(
    mut socket: impl AsyncRead + AsyncWrite + Unpin,
    response: Response<ResponseBody>,
    is_last: bool,
) -> io::Result<bool> {
    let (mut head, mut body) = response.into_parts();
    let (length, headers) = (body.size_hint().exact(), &mut head.headers);
    let is_last = is_last || length.is_none() || headers.get(CONNECTION).is_some_and(|it| it == "close");
    if is_last {
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
    }
    headers.remove(CONTENT_LENGTH);
    let Some(length) = length else {
        headers.insert(TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
        socket.write_all(&encode_head(&head)?).await?;
        socket.flush().await?;
        return Box::pin(send_body(socket, Body::new(body))).await.map(|()| false);
    };
    let has_body = !matches!(head.status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED);
    if has_body {
        headers.insert(CONTENT_LENGTH, length.into());
    }
    // By reference, because the request counts as in flight until its body is dropped.
    let mut data = http_body_util::BodyExt::collect(&mut body)
        .await
        .map_err(io::Error::other)?
        .to_bytes();
    if !has_body {
        data.clear();
    }
    socket
        .write_all_buf(&mut bytes::Buf::chain(&encode_head(&head)?[..], data))
        .await?;
    socket.flush().await?;
    if is_last {
        socket.shutdown().await?;
    }
    Ok(!is_last)
}

fn encode_head(head: &Parts) -> io::Result<Vec<u8>> {
    let date = DateTimePrinter::new().timestamp_to_rfc9110_string(&jiff::Timestamp::now());
    let (status, date) = (head.status, date.map_err(io::Error::other)?);
    let mut encoded = Vec::with_capacity(1024);
    let reason = status.canonical_reason().unwrap_or_default();
    write!(encoded, "HTTP/1.1 {} {reason}\r\n", status.as_str())?;
    for (name, value) in &head.headers {
        for part in [name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"] {
            encoded.extend_from_slice(part);
        }
    }
    write!(encoded, "date: {date}\r\n\r\n")?;
    Ok(encoded)
}

/// Sends `body` in chunked encoding until it ends or the client disconnects.
pub(super) async fn send_body(mut socket: impl AsyncRead + AsyncWrite + Unpin, body: Body) -> io::Result<()> {
    let mut frames = body.into_data_stream().fuse();
    let (mut ignored, mut ignored_bytes) = ([0; 32], 0);
    while !frames.is_done() {
        let mut next = tokio::select! {
            frame = frames.next() => frame,
            read = socket.read(&mut ignored) => match read? {
                count if count == 0 || ignored_bytes > MAX_IGNORED_BYTES => return Ok(()),
                count => {
                    ignored_bytes += count;
                    continue;
                }
            },
        };
        let mut batch = Vec::new();
        while let Some(frame) = next.take() {
            append_chunk(&mut batch, &frame.map_err(io::Error::other)?)?;
            if batch.len() < BATCH_BYTES {
                next = frames.next().now_or_never().flatten();
            }
        }
        if frames.is_done() {
            batch.extend_from_slice(b"0\r\n\r\n");
        }
        socket.write_all(&batch).await?;
        socket.flush().await?;
    }
    socket.shutdown().await
}

fn append_chunk(batch: &mut Vec<u8>, data: &[u8]) -> io::Result<()> {
    // An empty chunk would end the body.
    if !data.is_empty() {
        batch.reserve(data.len() + 16);
        write!(batch, "{:X}\r\n", data.len())?;
        batch.extend_from_slice(data);
        batch.extend_from_slice(b"\r\n");
    }
    Ok(())
}
