<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache ZooKeeper: its client for the compatibility tests, its server for the benchmarks. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>quoll</groupId>
  <artifactId>compat</artifactId>
  <version>1</version>
  <properties><zookeeper>3.10.0</zookeeper></properties> <!-- another one: mvn -Dzookeeper=3.4.14 -->
  <dependencies>
    <dependency><groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>${zookeeper}</version></dependency>
    <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId><version>1.11.0</version></dependency>
    <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-core</artifactId><version>4.2.40</version></dependency>
    <!-- Without these the server prints nothing of what it does. -->
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId><version>1.1.10.13</version></dependency>
  </dependencies>
  <profiles>
    <profile> <!-- TLS needs Netty, which only releases before 3.10 bring along. -->
      <activation><property><name>!zookeeper</name></property></activation>
      <dependencies>
        <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId><version>4.1.142.Final</version></dependency>
        <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><version>4.1.142.Final</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
