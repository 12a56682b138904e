<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Apache Curator, for the recipe tests and the lock benchmark. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>quoll</groupId>
  <artifactId>compat-curator</artifactId>
  <version>1</version>
  <properties><curator>5.9.0</curator><zookeeper>3.9.7</zookeeper></properties>
  <dependencies>
    <dependency><groupId>org.apache.curator</groupId><artifactId>curator-recipes</artifactId><version>${curator}</version></dependency>
    <dependency>
      <groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>${zookeeper}</version>
      <exclusions><exclusion><groupId>ch.qos.logback</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- Turn logging off. -->
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>2.0.20</version></dependency>
  </dependencies>
</project>
