"""Stores the same keys in a node and in a real Consul, and compares their replies."""

import json
import unittest
from urllib.parse import quote

from servers import Server, confman_node, consul_agent

VALUES = {"db.host": "Zürich\n", "db.port": 5432, "db": True, "empty": "", "Log:Level": "warn", "hosts[0]": [1]}
QUERIES = """
    a/db a/db.host a/empty a/missing a/Log:Level a/log:level a/hosts%5B0%5D a%2Fdb a/ a/db/ a/no/db
    a/db.host?raw a/db.port?raw a/empty?raw a/missing?raw
    a?recurse a/?recurse a/?recurse=false a/db?recurse=1 a/db.?recurse&raw a/db/?recurse a/z?recurse
    a/no/?recurse a/app,prod/?recurse a/No_Such/?recurse a/?recurse&separator=.
    a?keys a/?keys=True a/db?keys&recurse a/no/?keys a/?keys&separator=/ a/?keys&separator=.
    a/?keys&separator= a/db.?keys&separator=.
    a/db?stale a/db?consistent a/db?dc=dc1&pretty
    a/db?index= a/db?index=0&wait=1m0.5s a/db?index=z a/db?wait=5 a/db?wait=
    a/db?index=999999&wait=50ms a/missing?index=999999&wait=0.05s
""".split()
NESTED_VALUES = {
    "http": "beside the folder",
    "http-2": "sorts before the folder",
    "http2": "sorts after the folder",
    "http/": "",
    "http/routers/r/rule": "Path(`/ping`)",
    "http/routers/r/tls": "",
    "http/routers/r2/rule": "Host(`Zürich`)",
    "http/services/a.example/loadBalancer/servers/0/url": "first",
    "http/services/a.example/loadBalancer/servers/10/url": "last",
    "orders,prod/db/url": "of a profile",
    "Two words/ü/x": "not a namespace's name",
    "tcp/": "",
    "udp/": "a folder's value",
    "/".join("abcdefghijklmnopqrst"): "deeper than namespaces",
}
NESTED_QUERIES = """
    n?recurse n/?recurse n/?keys n/?keys&separator=/ n/?keys&separator=. n/?keys&separator=s/
    n/http?keys n/http?keys&separator=/ n/http/?keys&separator=/ n/http/?recurse n/http/rou?keys&separator=/
    n/http/routers/r?keys n/http/routers/r/?recurse n/http/routers/r/rule?recurse n/http/routers/r/rule?raw
    n/http/services/a.example/loadBalancer/servers/?keys&separator=/ n/orders,prod/?recurse n/Two%20words/?keys
    n/tcp/?keys n/tcp n/http/routers n/http/routers/ n/HTTP/routers/r/rule n/http/none/?keys n/http/routers/r/rule/
    n/http/routers/?recurse&index=999999&wait=50ms n/http/routers/r/rule?consistent
""".split()
# Where the node differs from Consul, and the query for which Consul gives the node's reply.
DIFFERENCES = {
    "a?keys&separator=/": "a/?keys&separator=/",
    "a/db?stale&consistent": "a/db?consistent",
    "a/db?unknown=1": "a/db?index=z",
}


def comparable(server: Server, query: str) -> dict[str, object]:
    """Returns a reply without what may differ: index values, JSON layout and the wording of errors."""
    status, headers, body = server.request("GET", f"/v1/kv/{query}")
    if status not in (200, 404):
        return {"status": status}
    content_type = headers.get_content_type() if body else None
    if content_type == "application/json":
        body = json.loads(body, object_hook=lambda item: item | {n: item[n] > 0 for n in item if n.endswith("Index")})
    return {
        "status": status,
        "type": content_type,
        "body": body,
        "index": int(headers.get("X-Consul-Index", 0)) > 0,
        "leader": (headers["X-Consul-KnownLeader"], headers["X-Consul-LastContact"]),
    }


class Replies(unittest.TestCase):
    maxDiff = None

    def test_replies_match_consul(self) -> None:
        with confman_node() as node, consul_agent() as consul:
            confman = Server(node.address, {"X-Consul-Token": node.create_with_viewer("a")})
            node.publish("/a", VALUES)
            for key, value in VALUES.items():
                text = value if isinstance(value, str) else json.dumps(value)
                self.assertEqual(consul.request("PUT", f"/v1/kv/a/{quote(key)}", text.encode())[0], 200)
            for query in [*QUERIES, *DIFFERENCES]:
                with self.subTest(query):
                    self.assertEqual(comparable(confman, query), comparable(consul, DIFFERENCES.get(query, query)))
            for path in ("/v1/status/leader", "/v1/status/peers", "/v1/catalog/services"):
                with self.subTest(path):
                    status, _, body = Server(node.address, {}).request("GET", path)
                    self.assertEqual(status, 200)
                    self.assertIsInstance(json.loads(body), type(json.loads(consul.request("GET", path)[2])))

    def test_nested_replies_match_consul(self) -> None:
        with confman_node() as node, consul_agent() as consul:
            confman = Server(node.address, {"X-Consul-Token": node.create_with_viewer("n")})
            node.import_from_consul("n", NESTED_VALUES)
            paths = {f"n/{quote(key)}": value for key, value in NESTED_VALUES.items()}
            for path, value in paths.items():
                self.assertEqual(consul.request("PUT", f"/v1/kv/{path}", value.encode())[0], 200)
            for query in [*paths, *NESTED_QUERIES]:
                with self.subTest(query):
                    self.assertEqual(comparable(confman, query), comparable(consul, query))
