import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/** The driver for the Java client. ../doc.go describes its input and output. */
public class Driver {
    static final byte[] PATTERN = new byte[1 << 20];

    static void reportEvent(WatchedEvent event) {
        if (event.getType() == EventType.NodeDataChanged) {
            System.out.println("changed " + event.getPath());
        }
    }

    static void reportGet(int rc, String path, Object context, byte[] data, Stat stat) {
        if (Code.get(rc) != Code.OK) {
            System.out.println("error get " + path + " " + Code.get(rc));
            return;
        }
        boolean intact = Arrays.equals(data, Arrays.copyOf(PATTERN, data.length));
        System.out.println("get " + path + " " + (intact ? data.length : "corrupt"));
    }

    static void reportSet(int rc, String path, Object context, Stat stat) {
        if (Code.get(rc) != Code.OK) {
            System.out.println("error set " + path + " " + Code.get(rc));
            return;
        }
        System.out.println("set " + path + " ok");
    }

    public static void main(String[] args) throws Exception {
        for (int i = 0; i < PATTERN.length; i++) {
            PATTERN[i] = (byte) (i % 251);
        }
        ZooKeeper zk = new ZooKeeper(args[0], Integer.parseInt(args[1]), Driver::reportEvent);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "get" -> zk.getData(words[1], false, Driver::reportGet, null);
                case "watch" -> zk.getData(words[1], true, Driver::reportGet, null);
                case "set" -> {
                    byte[] data = Arrays.copyOf(PATTERN, Integer.parseInt(words[2]));
                    zk.setData(words[1], data, -1, Driver::reportSet, null);
                }
                case "session" -> System.out.println("session " + zk.getSessionId());
                default -> throw new IllegalArgumentException("unknown call " + line);
            }
        }
        zk.close();
        System.out.println("closed");
        System.exit(0); // Netty's threads linger
    }
}
