import java.io.ByteArrayInputStream;
import java.util.Properties;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.imps.EnsembleTracker;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.server.quorum.flexible.QuorumMaj;

/**
 * Connects to a server, and prints the connection string that Curator derives from /zookeeper/config.
 * Curator ignores an empty one, and then does not update getCurrentConfig() either.
 */
public class Tracker {
    public static void main(String[] args) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryForever(100))) {
            client.start();
            Properties lines = new Properties();
            lines.load(new ByteArrayInputStream(client.getConfig().forEnsemble()));
            QuorumMaj config = new QuorumMaj(lines);
            System.out.printf("%d members at [%s], connects to %s%n", config.getAllMembers().size(),
                EnsembleTracker.configToConnectionString(config), client.getZookeeperClient().getCurrentConnectionString());
        }
        System.exit(0);
    }
}
