import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;

/** Connects to a server, and prints the connection string that Curator derives from /zookeeper/config. */
public class Tracker {
    public static void main(String[] args) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryForever(100));
        client.start();
        while (client.getCurrentConfig().getAllMembers().isEmpty()) {
            Thread.sleep(50);
        }
        // Callbacks run in order, so this one follows Curator's handling of the configuration.
        client.checkExists().inBackground((c, event) -> {
            System.out.println("connects to " + c.getZookeeperClient().getCurrentConnectionString());
            System.exit(0);
        }).forPath("/");
        Thread.currentThread().join();
    }
}
