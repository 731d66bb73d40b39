"""A slow network between a command and the API server, which counts round trips without reading the bytes.

It holds back all that the API server sends until the command and the servers have nothing left to do, and then
delivers it at once. That is one round trip, however many connections and streams took part.
"""

import asyncio
import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass

from company_sweep.client import HOST

from .idle import wait_until_idle

DELAY_SECONDS = 0.1
# By then a command is far over any target, and more delay would only make the run longer.
MAX_DELAYED_TRIPS = 80
PATIENCE_SECONDS = 5
CHUNK_BYTES = 1 << 18


@dataclass
class Traffic:
    trips: int = 0
    # Trips that ended while something was still at work, so that one may have been counted as two.
    hurried_trips: int = 0
    received_bytes: int = 0
    # Grows whenever this process passes bytes on.
    chunks: int = 0


class Link:
    def __init__(self, api_port: int, server_pids: list[int]) -> None:
        self.traffic = Traffic()
        self._api_port = api_port
        self._server_pids = server_pids
        self._is_slow = False
        self._held: list[Callable[[], object]] = []
        # When the command first sent something since the last delivery.
        self._asked_at: float | None = None

    async def serve(self, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        traffic = self.traffic
        with contextlib.suppress(OSError), contextlib.closing(to_client):
            # TCP's handshake. That of TLS is in the bytes.
            accepted = asyncio.Event()
            self._note_question(traffic)
            self._answer(traffic, accepted.set)
            await accepted.wait()

            from_server, to_server = await asyncio.open_connection(HOST, self._api_port)
            answers = asyncio.create_task(self._pass_answers(traffic, from_server, to_client))
            try:
                while data := await from_client.read(CHUNK_BYTES):
                    self._note_question(traffic)
                    to_server.write(data)
            finally:
                answers.cancel()
                to_server.close()

    async def count(self, client_pid: int) -> None:
        """Delivers in round trips, until it is cancelled."""
        traffic = self.traffic
        self._is_slow = True
        try:
            while True:
                await asyncio.sleep(0.005)
                if not self._held:
                    continue
                if self._asked_at is not None and traffic.trips < MAX_DELAYED_TRIPS:
                    await asyncio.sleep(self._asked_at + DELAY_SECONDS - time.monotonic())
                is_idle = await wait_until_idle(
                    self._server_pids, PATIENCE_SECONDS, [client_pid], lambda: traffic.chunks
                )

                # What nobody asked for, such as the event of a watch, is no round trip.
                if self._asked_at is not None:
                    traffic.trips += 1
                    traffic.hurried_trips += not is_idle
                self._deliver()
        finally:
            self._is_slow = False
            self._deliver()

    async def _pass_answers(self, traffic: Traffic, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            while data := await source.read(CHUNK_BYTES):
                traffic.received_bytes += len(data)
                self._answer(traffic, lambda data=data: sink.is_closing() or sink.write(data))
        self._answer(traffic, sink.close)

    def _note_question(self, traffic: Traffic) -> None:
        traffic.chunks += 1
        if self._is_slow and traffic is self.traffic and self._asked_at is None:
            self._asked_at = time.monotonic()

    def _answer(self, traffic: Traffic, deliver: Callable[[], object]) -> None:
        traffic.chunks += 1
        if self._is_slow and traffic is self.traffic:
            self._held.append(deliver)
        else:
            deliver()

    def _deliver(self) -> None:
        held, self._held, self._asked_at = self._held, [], None
        for deliver in held:
            deliver()
