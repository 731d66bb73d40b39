"""Plays the kubelet's end of a port-forward: a WebSocket whose channel 0 leads to the node."""

import asyncio
import base64
import contextlib
import hashlib
import re
import struct

from company_sweep.client import HOST

from .link import Link, Traffic

POD_PORT = 8080
# RFC 6455.
WEBSOCKET_GUID = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
FINAL, BINARY, CLOSE, PING, PONG = 0x80, 2, 8, 9, 10
MAX_PAYLOAD_BYTES = 60_000


def _frame(opcode: int, payload: bytes) -> bytes:
    length = bytes([len(payload)]) if len(payload) < 126 else struct.pack(">BH", 126, len(payload))
    return bytes([FINAL | opcode]) + length + payload


async def _read_frame(source: asyncio.StreamReader) -> tuple[int, bytes]:
    first, second = await source.readexactly(2)
    length = second & 127
    if length >= 126:
        length = int.from_bytes(await source.readexactly(2 if length == 126 else 8))
    mask = (await source.readexactly(4) * (length // 4 + 1))[:length]
    masked = await source.readexactly(length)
    return first & 15, (int.from_bytes(masked) ^ int.from_bytes(mask)).to_bytes(length)


async def _accept(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    key = re.search(rb"(?i)sec-websocket-key: *(\S+)", await source.readuntil(b"\r\n\r\n"))
    if key is None:
        raise ConnectionError("not a WebSocket")
    proof = base64.b64encode(hashlib.sha1(key[1] + WEBSOCKET_GUID).digest())
    sink.write(
        b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
        b"Sec-WebSocket-Protocol: v4.channel.k8s.io\r\nSec-WebSocket-Accept: " + proof + b"\r\n\r\n"
    )
    # The channels for data and for errors each begin with their port.
    for channel in (0, 1):
        sink.write(_frame(BINARY, struct.pack("<BH", channel, POD_PORT)))


async def _pass_answers(traffic: Traffic, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError), contextlib.closing(sink):
        while data := await source.read(MAX_PAYLOAD_BYTES):
            traffic.chunks += 1
            sink.write(_frame(BINARY, b"\0" + data))


async def serve(link: Link, node_port: int, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    traffic = link.traffic
    with contextlib.suppress(OSError, asyncio.IncompleteReadError), contextlib.closing(sink):
        await _accept(source, sink)
        from_node, to_node = await asyncio.open_connection(HOST, node_port)
        answers = asyncio.create_task(_pass_answers(traffic, from_node, sink))
        try:
            while (frame := await _read_frame(source))[0] != CLOSE:
                opcode, payload = frame
                traffic.chunks += 1
                if opcode == PING:
                    sink.write(_frame(PONG, payload))
                elif opcode == BINARY:
                    to_node.write(payload[1:])
        finally:
            answers.cancel()
            to_node.close()
