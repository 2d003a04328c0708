<!-- The broker of the test. `npm run broker:install` downloads its jars into target/. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>broker</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <build>
    <!-- Maven downloads an extension by itself. A dependency would need a plugin, and all of that plugin's jars. -->
    <extensions>
      <extension>
        <groupId>org.apache.kafka</groupId>
        <artifactId>kafka_2.13</artifactId>
        <version>4.4.0</version>
      </extension>
    </extensions>
  </build>
</project>
