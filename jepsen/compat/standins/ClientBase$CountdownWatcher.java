package org.apache.zookeeper.test;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.Event.KeeperState;

/**
 * Stands in for the watcher with which ZooKeeper's tests wait for a connection. The original takes
 * SaslAuthenticated for a disconnection, so a test times out, with any server, if authentication
 * completes before the test's thread has seen SyncConnected.
 */
public class ClientBase$CountdownWatcher implements Watcher {
    volatile CountDownLatch clientConnected = new CountDownLatch(1); // tests wait on it directly
    private KeeperState state = KeeperState.Disconnected;

    public synchronized void process(WatchedEvent event) {
        if (event.getState() == KeeperState.SaslAuthenticated) {
            return;
        }
        state = event.getState();
        if (state == KeeperState.SyncConnected) {
            clientConnected.countDown();
        }
        notifyAll();
    }

    public synchronized void reset() {
        state = KeeperState.Disconnected;
        clientConnected = new CountDownLatch(1);
    }

    public void waitForConnected(long millis) throws InterruptedException, TimeoutException {
        await(true, millis);
    }

    public void waitForDisconnected(long millis) throws InterruptedException, TimeoutException {
        await(false, millis);
    }

    private synchronized void await(boolean connected, long millis) throws InterruptedException, TimeoutException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        while ((state == KeeperState.SyncConnected) != connected) {
            long remaining = deadline - System.nanoTime();
            if (remaining <= 0) {
                throw new TimeoutException("the client's state is " + state + " after " + millis + " ms");
            }
            TimeUnit.NANOSECONDS.timedWait(this, remaining);
        }
    }
}
