package org.apache.zookeeper.server;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/** Stands in for the class that opens the port of a single server in ZooKeeper's tests. It has $SERVER listen there. */
public class NIOServerCnxnFactory extends ServerCnxnFactory {
    private InetSocketAddress address;
    private Process server;

    public void configure(InetSocketAddress address, int maxConnections, int backlog, boolean secure) {
        this.address = address;
        this.secure = secure;
    }

    public void startup(ZooKeeperServer unused, boolean start) throws IOException {
        Path dir = Files.createDirectories(Path.of("servers", "port" + getLocalPort())).toAbsolutePath();
        String key = secure ? "secureClientPort" : "clientPort";
        List<String> lines = List.of("dataDir=" + dir, key + "=" + getLocalPort(), key + "Address=127.0.0.1");
        server = QuorumPeerMain.launch(Files.write(dir.resolve("zoo.cfg"), lines).toString());
    }

    public void shutdown() {
        if (server != null) {
            server.destroy();
            server.onExit().join();
        }
    }

    public int getLocalPort() { return address.getPort(); }
    public InetSocketAddress getLocalAddress() { return address; }

    // The rest looks into a server that runs in the same process.
    public Iterable<ServerCnxn> getConnections() { throw new UnsupportedOperationException(); }
    public Iterable<Map<String, Object>> getAllConnectionInfo(boolean brief) { throw new UnsupportedOperationException(); }
    public int getMaxClientCnxnsPerHost() { throw new UnsupportedOperationException(); }
    public int getSocketListenBacklog() { throw new UnsupportedOperationException(); }
    public void setMaxClientCnxnsPerHost(int most) { throw new UnsupportedOperationException(); }
    public void reconfigure(InetSocketAddress address) { throw new UnsupportedOperationException(); }
    public void closeAll(ServerCnxn.DisconnectReason reason) { throw new UnsupportedOperationException(); }
    public void resetAllConnectionStats() { throw new UnsupportedOperationException(); }
    public void start() { throw new UnsupportedOperationException(); }
    public void join() { throw new UnsupportedOperationException(); }
}
