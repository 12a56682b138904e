import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** The lock load for Curator's InterProcessMutex. main.go describes it. */
public class LockLoad {
    static final Semaphore running = new Semaphore(0, true); // guards handoffs
    static long handoffs;
    static volatile boolean closing;

    public static void main(String[] args) throws Exception {
        String[] servers = args[2].split(",");
        List<CuratorFramework> clients = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
            CuratorFramework client = CuratorFrameworkFactory.builder().connectString(servers[i % servers.length])
                .sessionTimeoutMs(30_000).ensembleTracker(false).retryPolicy(new RetryForever(100)).build();
            client.start();
            client.blockUntilConnected();
            clients.add(client);
        }
        for (CuratorFramework client : clients) {
            new Thread(() -> contend(new InterProcessMutex(client, args[0]))).start();
        }
        for (Scanner in = new Scanner(System.in); in.hasNextLine(); handoffs = 0) {
            long ms = Long.parseLong(in.nextLine());
            running.release();
            Thread.sleep(ms);
            running.acquire();
            System.out.println(handoffs);
        }
        closing = true;
        ExecutorService pool = Executors.newFixedThreadPool(200);
        clients.forEach(client -> pool.execute(client::close));
        pool.shutdown();
        pool.awaitTermination(1, TimeUnit.MINUTES);
        Runtime.getRuntime().halt(0);
    }

    static void contend(InterProcessMutex lock) {
        try {
            while (!closing) {
                lock.acquire();
                running.acquire();
                handoffs++;
                running.release();
                lock.release();
            }
        } catch (Exception e) {
            if (!closing) {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        }
    }
}
