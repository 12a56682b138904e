import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.ZooKeeperMain;

/** Runs each line of standard input through zkCli, and ends its output with its exit code. */
public class Transcript extends ZooKeeperMain {
    Transcript(String[] args) throws IOException, InterruptedException {
        super(args);
    }

    /** Waits until the events so far are printed: callbacks run on the same thread, in order. */
    void endOutput() throws InterruptedException {
        CountDownLatch printed = new CountDownLatch(1);
        zk.sync("/", (code, path, context) -> printed.countDown(), null);
        printed.await();
        System.out.print("\0" + exitCode + "\0");
        System.err.print("\0");
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        Transcript cli = new Transcript(args);
        cli.endOutput();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
        for (String line; (line = in.readLine()) != null; cli.endOutput()) {
            cli.executeLine(line);
        }
        cli.executeLine("quit");
    }
}
