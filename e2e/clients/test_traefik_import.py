"""Checks that Traefik acts the same with a file and with its import."""

import json
import socket
import ssl
import unittest
from http.client import HTTPConnection
from pathlib import Path

from servers import Server, confman_node, own_host, running, wait_for

FILE = Path(__file__).with_name("routes.yml")
HOSTS = ["secure", "plain", "hollow", "strict", "packed", "named"]
PORT = 7581


def status_of(host: str, version: ssl.TLSVersion | None) -> int | str:
    """Requests a virtual host from the local Traefik, in plain text if there is no TLS version."""
    connection = HTTPConnection(f"{host}.example")
    connection.sock = socket.create_connection((str(own_host()), PORT), timeout=60)
    try:
        if version:
            # Traefik makes up its certificate when it starts.
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            context.maximum_version = version
            connection.sock = context.wrap_socket(connection.sock, server_hostname=connection.host)
        connection.request("GET", "/")
        return connection.getresponse().status
    except ssl.SSLError:
        return "refused"
    finally:
        connection.close()


def observe(provider: str, *options: str) -> dict:
    """Returns the routers, middlewares and services that Traefik reports, and how each host answers."""
    api = Server(f"{own_host()}:{PORT + 1}", {})
    command = ["traefik", "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"]
    command += [f"--entryPoints.web.address={own_host()}:{PORT}", f"--entryPoints.traefik.address={api.address}"]
    command += ["--api.insecure=true", "--ping.manualRouting=true", "--providers.providersThrottleDuration=10ms"]
    with running([*command, *(f"--providers.{provider}.{option}" for option in options)]) as output:

        def loaded() -> dict | None:
            assert "ERR" not in output(), "Traefik reports an error"
            text = api.request("GET", "/api/rawdata")[2].decode()
            return json.loads(text.replace(f"@{provider}", "")) if f"@{provider}" in text else None

        seen = wait_for("the configuration", loaded)
        wait_for("the routes", lambda: status_of("plain", None) == 200)
        versions = [None, ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]
        return seen | {host: [status_of(host, version) for version in versions] for host in HOSTS}


class TraefikImport(unittest.TestCase):
    maxDiff = None

    def test_import_acts_as_the_file(self) -> None:
        expected = observe("file", f"filename={FILE}")
        self.assertEqual(expected["secure"], [404, 200, 200])
        self.assertEqual(expected["plain"], [200, 404, 404])
        self.assertEqual(expected["strict"], [404, "refused", 200])
        with confman_node() as node:
            key = node.create_with_viewer("traefik")
            node.import_file("traefik", FILE.read_bytes(), "--format=yaml", "--arrays=index")
            self.assertEqual(observe("consul", f"endpoints={node.address}", f"token={key}"), expected)
