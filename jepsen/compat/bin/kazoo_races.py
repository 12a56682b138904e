"""A pytest plugin that removes a race from kazoo's tests of rejected SASL credentials.

They expect start() to raise AuthFailedError, which it does only if it has queued its check of the
chroot before the server rejects the client. Otherwise it reports a timeout, whatever the server.
"""
import time

import pytest


@pytest.fixture(autouse=True)
def authenticate_after_first_request(request, monkeypatch):
    if request.node.name not in ("test_invalid_sasl_auth", "test_invalid_gssapi_auth"):
        return
    from kazoo.protocol.connection import ConnectionHandler

    authenticate = ConnectionHandler._authenticate_with_sasl

    def once_queued(self, *args):
        while not self.client._queue:
            time.sleep(0.01)
        return authenticate(self, *args)

    monkeypatch.setattr(ConnectionHandler, "_authenticate_with_sasl", once_queued)
