"""Prints a namespace's values after each refresh of Azure's Python provider. Arguments are sentinel keys."""

import os
import sys
import time

from azure.appconfiguration.provider import SettingSelector, WatchKey, load


def report() -> None:
    assert config["password"] == "resolved https://shop.vault.azure.net/secrets/db"
    assert config["pool"] == {"size": 5}
    assert (config["db:url"], config["mq:size"]) == ("nested", 7)
    assert sum(key.startswith("filler-") for key in config) == 1100
    print("loaded", config["city"], config["burst"], config["limit"], flush=True)


config = load(
    connection_string=os.environ["CONFMAN_CONNECTION"],
    selects=[SettingSelector(key_filter="*"), SettingSelector(key_filter="*", label_filter="prod")],
    secret_resolver=lambda uri: f"resolved {uri}",
    replica_discovery_enabled=False,
    feature_flag_enabled=True,
    refresh_enabled=True,
    refresh_interval=1,
    refresh_on=[WatchKey(key, "prod") for key in sys.argv[1:]],
)
report()
while True:
    time.sleep(0.2)
    config.refresh()
    report()
