import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.Watcher;

/** Runs Curator's recipes on command. recipes_test.go describes the protocol. */
public class Contender {
    static CuratorFramework client;
    static AutoCloseable held;
    static final Map<String, CountDownLatch> watches = new HashMap<>();

    public static void main(String[] args) throws Exception {
        client = CuratorFrameworkFactory.newClient(args[0], new RetryForever(100));
        client.start();
        client.blockUntilConnected();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = in.readLine()) != null; ) {
            System.out.println(perform(line.split(" ")));
        }
        client.close();
    }

    static Object perform(String[] words) throws Exception {
        switch (words[0]) {
            case "acquire":
                held = acquire(words[1], words[2], Long.parseLong(words[3]));
                return held != null;
            case "release":
                held.close();
                return true;
            case "leader":
                return new LeaderLatch(client, words[1]).getLeader().getId();
            case "session":
                client.checkExists().forPath("/");
                return client.getZookeeperClient().getZooKeeper().getSessionId();
            case "watch":
                CountDownLatch fired = new CountDownLatch(1);
                watches.put(words[1], fired);
                Watcher watcher = event -> {
                    if (event.getType() != Watcher.Event.EventType.None) {
                        fired.countDown();
                    }
                };
                while (client.checkExists().forPath(words[1]) == null) { // this server may lag
                    Thread.sleep(10);
                }
                client.getData().usingWatcher(watcher).forPath(words[1]);
                return true;
            case "fired":
                return watches.get(words[1]).await(Long.parseLong(words[2]), TimeUnit.MILLISECONDS);
            default:
                throw new IllegalArgumentException(words[0]);
        }
    }

    /** Returns what releases the recipe, or null if it was not acquired in time. */
    static AutoCloseable acquire(String kind, String path, long ms) throws Exception {
        InterProcessLock lock;
        switch (kind) {
            case "mutex":
                lock = new InterProcessMutex(client, path);
                break;
            case "read":
                lock = new InterProcessReadWriteLock(client, path).readLock();
                break;
            case "write":
                lock = new InterProcessReadWriteLock(client, path).writeLock();
                break;
            case "semaphore":
                return new InterProcessSemaphoreV2(client, path, 2).acquire(ms, TimeUnit.MILLISECONDS);
            case "election":
                LeaderLatch latch = new LeaderLatch(client, path, "them");
                latch.start();
                if (latch.await(ms, TimeUnit.MILLISECONDS)) {
                    return latch;
                }
                latch.close();
                return null;
            case "group":
                GroupMember member = new GroupMember(client, path, "them", new byte[0]);
                member.start();
                while (!member.getCurrentMembers().containsKey("us")) {
                    Thread.sleep(10);
                }
                return member;
            default:
                throw new IllegalArgumentException(kind);
        }
        return lock.acquire(ms, TimeUnit.MILLISECONDS) ? lock::release : null;
    }
}
