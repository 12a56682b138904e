package org.apache.zookeeper.server.quorum;

import java.io.IOException;
import java.util.stream.Collectors;

/** Stands in for the class with which ZooKeeper's tests start a server from a zoo.cfg. It starts $SERVER. */
public class QuorumPeerMain {
    protected QuorumPeer quorumPeer; // stays null

    protected void initializeAndRun(String[] args) throws IOException {
        launch(args[0]);
    }

    /** Starts a server with the properties that the test has set. It ends with that test, at the latest. */
    public static Process launch(String zooCfg) throws IOException {
        if (ProcessHandle.current().children().count() >= 3) {
            throw new IOException("three servers are running already: an earlier test has leaked some");
        }
        ProcessBuilder command = new ProcessBuilder(System.getenv("SERVER"), zooCfg).inheritIO();
        command.environment().put("ZK_JVM_PROPS", System.getProperties().stringPropertyNames().stream()
            .filter(name -> name.startsWith("zookeeper.") || name.startsWith("java.security."))
            .map(name -> name + "=" + System.getProperty(name)).collect(Collectors.joining("\n")));
        Process server = command.start();
        Runtime.getRuntime().addShutdownHook(new Thread(server::destroyForcibly));
        return server;
    }
}
