"""The certificates and Kerberos realm of a secure run, and the settings that use them."""
import os
import ssl
import subprocess
from pathlib import Path

from support import WORK, Process, wait_for, write_file

TLS = WORK / "tls"
KDC = WORK / "kdc"
REALM = "EXAMPLE.ORG"
NETTY_CLIENT = "org.apache.zookeeper.ClientCnxnSocketNetty"


class Security:
    """Mutual TLS for clients and between servers. With a user, clients also need Kerberos."""

    def __init__(self, quoll, user):
        Process("certs", quoll, "certs", TLS, "localhost", "127.0.0.1").await_success()
        self.ca, self.certificate = TLS / "ca.pem", TLS / "client.pem"
        self.keystore, self.truststore = TLS / "client.p12", TLS / "trust.p12"
        self.password = (TLS / "password").read_text().strip()

        self.user = user
        self.principal, self.keytab = f"{user}/localhost@{REALM}", KDC / f"{user}.keytab"
        if user:
            self.start_realm()

    def start_realm(self):
        """Starts a KDC, writes the JAAS file, and gets a ticket for Quoll's commands."""
        Process("realm", Path(__file__).parent / "../bin/kdc", KDC, REALM).await_success()
        os.environ.update(KRB5_CONFIG=f"{KDC}/krb5.conf", KRB5_KDC_PROFILE=f"{KDC}/kdc.conf", KRB5CCNAME=f"{KDC}/cache")
        Process("kadmin", "kadmin.local", "addprinc", "-randkey", self.principal).await_success()
        Process("kadmin", "kadmin.local", "ktadd", "-k", self.keytab, self.principal).await_success()
        write_file("jaas.conf", jaas_section("Server", f"zookeeper/localhost@{REALM}", KDC / "zookeeper.keytab")
                   + jaas_section("Client", self.principal, self.keytab))

        Process("kdc", "krb5kdc", "-n")
        kinit = ["kinit", "-k", "-t", self.keytab, self.principal]
        wait_for("the KDC issues a ticket", lambda: subprocess.run(kinit, check=True, capture_output=True))

    def server_settings(self, port):
        """Returns the lines of zoo.cfg, for Quoll or ZooKeeper. There is no plaintext port."""
        settings = {
            "secureClientPort": port,
            "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
            "sslQuorum": "true",
            **{f"{prefix}.keyStore.location": TLS / "server.pem" for prefix in ("ssl", "ssl.quorum")},
            **{f"{prefix}.trustStore.location": self.ca for prefix in ("ssl", "ssl.quorum")},
        }
        if self.user:
            settings |= {
                "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                "kerberos.removeHostFromPrincipal": "true",
                "kerberos.removeRealmFromPrincipal": "true",
                "enforce.auth.enabled": "true",
                "enforce.auth.schemes": "sasl",
            }
        return settings

    def client_settings(self, prefix):
        """Returns the TLS settings of ZooKeeper's Java client, each with the prefix."""
        return {f"{prefix}{key}": value for key, value in {
            "client.secure": "true",
            "clientCnxnSocket": NETTY_CLIENT,
            "ssl.keyStore.location": self.keystore,
            "ssl.keyStore.password": self.password,
            "ssl.trustStore.location": self.truststore,
            "ssl.trustStore.password": self.password,
        }.items()}

    def tls_properties(self):
        return [f"{key}={value}" for key, value in self.client_settings("-Dzookeeper.").items()]

    def kerberos_properties(self):
        """Returns the -D flags for servers and Java clients alike."""
        if not self.user:
            return []
        return [f"-Djava.security.krb5.conf={KDC}/krb5.conf", f"-Djava.security.auth.login.config={WORK}/jaas.conf"]

    def tls_flags(self):
        return ["--tls-ca", self.ca, "--tls-cert", self.certificate]

    def command_flags(self):
        """Returns the flags that give Quoll's commands the application's identities."""
        return self.tls_flags() + (["--auth", "kerberos"] if self.user else [])

    def wrap(self, conn, certificate):
        """Starts TLS on a socket, and presents the certificate unless that is None."""
        context = ssl.create_default_context(cafile=self.ca)
        if certificate:
            context.load_cert_chain(certificate)
        return context.wrap_socket(conn, server_hostname="localhost")


def jaas_section(name, principal, keytab):
    return f"""{name} {{
    com.sun.security.auth.module.Krb5LoginModule required
    useKeyTab=true storeKey=true keyTab="{keytab}" principal="{principal}";
}};
"""
