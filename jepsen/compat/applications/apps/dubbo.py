"""Dubbo, with the ensemble as its registry, configuration center and metadata store."""
from support import SESSION_MS, Application, Driver, Java, wait_for


class App(Application):
    protected = "/dubbo/mapping"
    login = ""

    def secure(self, security):
        """With digest credentials, Dubbo restricts its znodes to their creator's identities."""
        super().secure(security)
        self.login = f"dubbo:{security.password}@"

    def start(self):
        hosts = self.ensemble.hosts.replace(",", "?backup=", 1)
        self.registry = f"zookeeper://{self.login}{hosts}&session={SESSION_MS}"
        self.providers = {}
        self.add_provider("20880")
        self.driver = Driver("DubboNode", self.registry)

    def add_provider(self, port):
        self.providers[port] = Java(f"provider{port}", "DubboNode", self.registry, port)
        self.providers[port].await_log("provider is up")

    def operate(self, number):
        self.driver.call("call")

    def coordinate(self, step):
        port = str(20880 + step)
        self.add_provider(port)
        wait_for("the consumer calls the new provider", lambda: self.driver.call("call") == port)

    def fail_over(self):
        self.providers.pop("20880").crash()
        wait_for("only the killed provider has left", lambda: self.providers.keys() == {
            address.split(":")[-1] for address in self.ensemble.children("/services/provider")})
