"""A pytest plugin that puts kazoo's tests on mutual TLS, with the files of quoll certs in KEYS.

Sessions are so long that a call which waits 200 s for the next ping exceeds the test's timeout.
"""
import os
import ssl

import pytest
from kazoo.client import KazooClient
from kazoo.testing.common import ZookeeperCluster
from kazoo.testing.harness import KazooTestHarness

KEYS = os.environ["KEYS"]
SESSION_SECONDS = 600


@pytest.fixture(autouse=True)
def servers_accept_tls(monkeypatch):
    """The tests know one port of each server, so that port takes TLS as well."""
    init = ZookeeperCluster.__init__
    settings = [
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
        "client.portUnification=true",
        "ssl.clientAuth=need",
        f"ssl.keyStore.location={KEYS}/server.pem",
        f"ssl.trustStore.location={KEYS}/ca.pem",
        f"maxSessionTimeout={SESSION_SECONDS * 1000}",
    ]

    def with_tls(self, configuration_entries, **options):
        init(self, configuration_entries=configuration_entries + settings, **options)

    monkeypatch.setattr(ZookeeperCluster, "__init__", with_tls)


@pytest.fixture(autouse=True)
def clients_use_tls(monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", f"{KEYS}/ca.pem")  # else each connection loads the system's CAs
    init = KazooClient.__init__

    def with_tls(self, *args, **options):
        options.update(use_ssl=True, ca=f"{KEYS}/ca.pem", certfile=f"{KEYS}/client.pem", keyfile=f"{KEYS}/client.pem")
        options.update(timeout=SESSION_SECONDS)
        init(self, *args, **options)

    monkeypatch.setattr(KazooClient, "__init__", with_tls)


@pytest.fixture(autouse=True)
def require_tls(monkeypatch):
    """The port takes plaintext too, so a test would pass if its client ignored the options."""
    setup = KazooTestHarness.setup_zookeeper

    def checked(self, **options):
        setup(self, **options)
        assert isinstance(self.client._connection._socket, ssl.SSLSocket), "the client is not on TLS"

    monkeypatch.setattr(KazooTestHarness, "setup_zookeeper", checked)
