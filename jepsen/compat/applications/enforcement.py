"""Checks that an application can have reached a secure ensemble only with its credentials."""
import socket
import ssl
import subprocess

from security import TLS
from support import TIMEOUT, expect


def check_enforcement(ensemble, app):
    security = ensemble.security
    expect("the plaintext ports", ensemble.search("conf", r"(?m)^clientPort=([1-9]\d*)"), [])
    for port in ensemble.ports.values():
        check_mutual_tls(security, port)
        if security.user:
            check_sasl(ensemble, port)
    for port in ensemble.election_ports.values():
        check_quorum_tls(security, port)

    if app.protected:
        acl = ensemble.command("getAcl", app.protected)
        if f"sasl:{security.user}:cdrwa" not in acl:
            raise AssertionError(f"the ACL of {app.protected} does not name sasl:{security.user}: {acl}")


def check_mutual_tls(security, port):
    expect(f"port {port} responds to a certificate", responds(security.wrap(connect(port), security.certificate)), True)
    expect(f"port {port} responds without a certificate", responds(security.wrap(connect(port), None)), False)
    expect(f"port {port} responds to plaintext", responds(connect(port)), False)


def check_quorum_tls(security, port):
    try:
        security.wrap(connect(port), TLS / "server.pem").close()
    except OSError as error:
        raise AssertionError(f"election port {port} completed no TLS handshake; check sslQuorum: {error}") from None


def check_sasl(ensemble, port):
    command = [ensemble.quoll, "ls", "/", "--server", f"localhost:{port}", "--timeout", f"{TIMEOUT}s"]
    error = subprocess.run(command + ensemble.security.tls_flags(), capture_output=True, text=True).stderr
    if "requires authentication" not in error:
        raise AssertionError(f"port {port} did not demand SASL of a client with only a certificate: {error!r}")


def connect(port):
    return socket.create_connection(("127.0.0.1", port), TIMEOUT)


def responds(conn):
    with conn:
        try:
            conn.sendall(b"ruok\n")
            return conn.recv(4) == b"imok"
        except (ConnectionError, ssl.SSLError):
            return False
