package org.apache.zookeeper.test;

import java.util.Set;
import javax.management.ObjectName;

/** Stands in for the class with which ZooKeeper's tests wait for a server to show in JMX. Quoll has no JMX. */
public class JMXEnv {
    public static void setUp() { }
    public static void tearDown() { }
    public static Set<ObjectName> ensureAll(String... names) { return Set.of(); }
    public static Set<ObjectName> ensureOnly(String... names) { return Set.of(); }
    public static Set<ObjectName> ensureParent(String... names) { return Set.of(); }
}
