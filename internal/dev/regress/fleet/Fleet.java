import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/** One session of ZooKeeper's own client. main.go describes the arguments and the output. */
public class Fleet {
    interface Step {
        void run(int n) throws Exception;
    }

    static String[] args;
    final String name;
    final int timeout, watches;
    final CountDownLatch started = new CountDownLatch(1);
    volatile ZooKeeper zk;

    Fleet(int i) {
        name = "java" + i;
        timeout = i % 2 == 0 ? Integer.parseInt(args[2]) : 30000;
        watches = i < 4 ? Integer.parseInt(args[3]) : 0;
        repeat(0, n -> session());
    }

    static void report(String words) {
        System.out.println(System.currentTimeMillis() + " " + words);
    }

    static void repeat(int pause, Step step) {
        new Thread(() -> {
            for (int n = 0; ; n++) {
                try {
                    Thread.sleep(pause);
                    step.run(n);
                } catch (KeeperException.SessionExpiredException e) {
                    // The expiry is reported once, not for each request until there is a new session.
                } catch (Exception e) {
                    report("failed " + e);
                }
            }
        }).start();
    }

    /** Opens a session, and returns when it has expired. */
    void session() throws Exception {
        CountDownLatch connected = new CountDownLatch(1), expired = new CountDownLatch(1);
        ZooKeeper next = new ZooKeeper(args[0], timeout, event -> {
            if (event.getState() == KeeperState.SyncConnected) {
                connected.countDown();
            } else if (event.getState() == KeeperState.Expired) {
                expired.countDown();
            }
        });
        if (!connected.await(10, TimeUnit.SECONDS)) {
            report("refused");
            next.close();
            return;
        }
        zk = next;
        CountDownLatch set = new CountDownLatch(watches);
        for (int w = 0; w < watches; w++) {
            String path = "/watched/" + name + "-" + w;
            if (args[4].equals("persistent")) {
                next.addWatch(path, AddWatchMode.PERSISTENT, (code, p, c) -> set.countDown(), null);
            } else {
                next.exists(path, true, (code, p, c, stat) -> set.countDown(), null);
            }
        }
        set.await();
        started.countDown();
        expired.await();
        report("expired " + name);
    }

    void writeAndRead() {
        repeat(100, n -> {
            zk.create("/acks/" + name + "-" + n, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
            report("wrote " + name + " " + n);
        });
        repeat(100, n -> {
            long began = System.currentTimeMillis();
            Stat stat = zk.exists("/clock", false);
            System.out.println(began + " read " + name + " " + stat.getVersion());
        });
    }

    public static void main(String[] arguments) throws Exception {
        args = arguments;
        Fleet[] all = new Fleet[Integer.parseInt(args[1])];
        for (int i = 0; i < all.length; i++) {
            all[i] = new Fleet(i);
        }
        for (Fleet f : all) {
            f.started.await();
        }
        all[0].writeAndRead();
        all[1].writeAndRead();
        byte[] value = new byte[Integer.parseInt(args[5])];
        repeat(1000, n -> {
            all[2].zk.setData("/large", value, -1);
            all[2].zk.getData("/large", false, null);
            report("large " + all[2].name);
        });
        report("ready");
        System.in.readAllBytes();
        Runtime.getRuntime().halt(0);
    }
}
