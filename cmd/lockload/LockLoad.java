import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** The lock load for Curator's InterProcessMutex. main.go describes it. */
public class LockLoad {
    static final AtomicLong handoffs = new AtomicLong();

    public static void main(String[] args) throws Exception {
        String[] servers = args[2].split(",");
        List<InterProcessMutex> locks = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
            CuratorFramework client = CuratorFrameworkFactory.builder().connectString(servers[i % servers.length])
                .sessionTimeoutMs(30_000).ensembleTracker(false).retryPolicy(new RetryForever(100)).build();
            client.start();
            client.blockUntilConnected();
            locks.add(new InterProcessMutex(client, args[0]));
        }
        for (InterProcessMutex lock : locks) {
            new Thread(() -> contend(lock)).start();
        }
        while (System.in.read() >= 0) {
            System.out.println(handoffs.get());
        }
        Runtime.getRuntime().halt(0);
    }

    static void contend(InterProcessMutex lock) {
        try {
            while (true) {
                lock.acquire();
                handoffs.incrementAndGet();
                lock.release();
            }
        } catch (Exception e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }
}
