"""Runs unmodified clients against a node. Each library prints `loaded CITY BURST LIMIT` whenever it loads."""

import re
import sys
import unittest
from pathlib import Path

from servers import Server, confman_node, own_host, running, wait_for


class Clients(unittest.TestCase):
    def check(self, *command: str) -> None:
        with confman_node() as node:
            key = node.create_with_viewer("shop")
            node.create("/shop/orders")
            node.create("/shop/orders/prod")
            node.publish("/shop", {"city": "Zürich", "burst": 0, "limit": 0, "pool": {"size": 5}})
            node.publish("/shop", {"password": "keyvault://shop/db"}, "secretRef")
            node.publish("/shop", {"db¦url": "nested", "db¦size": 10, "mq¦size": 10})
            # `mq:size` and `mq¦size` have the same dotenv name.
            node.allow_breaks("/shop/orders")
            node.publish("/shop/orders", {"db.size": 7, "mq:size": 7})
            # These put `burst` and `limit` on different Azure pages.
            for batch in range(11):
                node.publish("/shop/orders", {f"filler-{batch}-{number}": number for number in range(100)})
            node.publish("/shop/orders/prod", {"burst": 1, "limit": 1})
            host, port = node.address.split(":")
            with running(
                [argument.replace("ADDRESS", node.address) for argument in command],
                CONFMAN_CONNECTION=f"Endpoint=http://{node.address}/azure/shop-orders;Id={key};Secret=AA==",
                CONSUL_HTTP_ADDR=node.address,
                CONSUL_HTTP_TOKEN=key,
                SPRING_CLOUD_CONSUL_HOST=host,
                SPRING_CLOUD_CONSUL_PORT=port,
            ) as output:

                def expect(*states: str) -> None:
                    def seen() -> list[str]:
                        return list(dict.fromkeys(re.findall(r"^loaded (.*)\n", output(), re.MULTILINE)))

                    wait_for(states[-1], lambda: len(seen()) >= len(states))
                    self.assertEqual(seen(), list(states))

                expect("Zürich 1 1")
                node.publish("/shop/orders/prod", {"burst": 2, "limit": 2})
                expect("Zürich 1 1", "Zürich 2 2")
                node.publish("/shop", {"city": "Bern"})
                expect("Zürich 1 1", "Zürich 2 2", "Bern 2 2")

    def check_spring(self, *options: str) -> None:
        classpaths = sorted(Path().glob("*.classpath"))
        self.assertTrue(classpaths)
        options += ("cloud.consul.config.acl-token=${CONSUL_HTTP_TOKEN}",)
        for classpath in classpaths:
            with self.subTest(boot=classpath.stem):
                java = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{classpath.stem}:{classpath.read_text()}"]
                self.check(*java, "SpringConsul", *(f"--spring.{option}" for option in options))

    def test_go_consul_api(self) -> None:
        self.check("./go-consul")

    def test_consul_template(self) -> None:
        self.check("consul-template", "-dry", "-template=values.ctmpl:values", "-vault-renew-token=false")

    def test_py_consul(self) -> None:
        self.check(sys.executable, "py_consul.py")

    def test_traefik(self) -> None:
        proxy = Server(f"{own_host()}:7580", {})

        def routes(path: str) -> dict[str, str]:
            return {
                "http/": "",
                "http/routers/r/rule": f"Path(`{path}`)",
                "http/routers/r/entryPoints/0": "web",
                "http/routers/r/middlewares/0": "mark",
                "http/routers/r/service": "ping@internal",
                "http/middlewares/mark/headers/customResponseHeaders/X-Route": path,
            }

        with confman_node() as node:
            key = node.create_with_viewer("traefik")
            node.import_from_consul("traefik", routes("/first"))
            command = ["traefik", "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"]
            command += [f"--entryPoints.web.address={proxy.address}", "--ping.manualRouting=true"]
            command += ["--ping.entryPoint=web", "--providers.providersThrottleDuration=10ms"]
            command += [f"--providers.consul.endpoints={node.address}", f"--providers.consul.token={key}"]
            with running(command) as output:

                def is_routed(path: str) -> bool:
                    output()
                    status, headers, _ = proxy.request("GET", path)
                    return (status, headers["X-Route"]) == (200, path)

                wait_for("the imported route", lambda: is_routed("/first"))
                node.import_from_consul("traefik", routes("/second"))
                wait_for("the changed route", lambda: is_routed("/second"))
                self.assertEqual(proxy.request("GET", "/first")[0], 404)

    def test_spring_with_one_context(self) -> None:
        self.check_spring("config.import=consul:ADDRESS/shop/orders/prod")

    def test_spring_with_profile_contexts(self) -> None:
        self.check_spring(
            "config.import=consul:ADDRESS",
            "application.name=orders",
            "profiles.active=prod,missing",
            "cloud.consul.config.prefixes=shop",
            # Spring waits for one context after the other.
            "cloud.consul.config.watch.wait-time=1",
        )

    def test_azure_python(self) -> None:
        self.check(sys.executable, "azure_provider.py")

    def test_azure_python_with_sentinels(self) -> None:
        self.check(sys.executable, "azure_provider.py", "limit", "city")

    def test_azure_javascript(self) -> None:
        self.check("node", "azure-provider.mjs")

    def test_azure_javascript_with_sentinels(self) -> None:
        self.check("node", "azure-provider.mjs", "limit", "city")
