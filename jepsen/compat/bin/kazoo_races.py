"""A pytest plugin that removes races from kazoo's tests. They can fail with any server."""
import time

import pytest


@pytest.fixture(autouse=True)
def prefer_one_server(monkeypatch):
    """Tests expect a client to see another's write without a sync, which holds only on one server."""
    from kazoo.testing.harness import KazooTestHarness

    get_client = KazooTestHarness._get_client

    def in_order(self, **options):
        return get_client(self, **{"randomize_hosts": False, **options})

    monkeypatch.setattr(KazooTestHarness, "_get_client", in_order)


@pytest.fixture(autouse=True)
def authenticate_after_first_request(request, monkeypatch):
    """start() raises AuthFailedError only if it has queued a request before the server rejects it."""
    if request.node.name not in ("test_invalid_sasl_auth", "test_invalid_gssapi_auth"):
        return
    from kazoo.protocol.connection import ConnectionHandler

    authenticate = ConnectionHandler._authenticate_with_sasl

    def once_queued(self, *args):
        while not self.client._queue:
            time.sleep(0.01)
        return authenticate(self, *args)

    monkeypatch.setattr(ConnectionHandler, "_authenticate_with_sasl", once_queued)
