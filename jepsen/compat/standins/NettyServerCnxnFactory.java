package org.apache.zookeeper.server;

/** The same stand-in, under the name that tests with TLS ask for. */
public class NettyServerCnxnFactory extends NIOServerCnxnFactory { }
