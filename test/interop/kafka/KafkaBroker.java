package interop;

import java.io.IOException;
import java.net.BindException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** One broker of Kafka as a process of its own. */
final class KafkaBroker {
  final int id;
  final String address;
  final Path log;
  private final Path settings;
  private Process process;

  KafkaBroker(int id, Path parent) throws IOException {
    this.id = id;
    address = "127.0.0.1:" + freePort();
    Path directory = Files.createDirectories(parent.resolve("kafka-" + id));
    log = directory.resolve("server.log");
    settings = directory.resolve("server.properties");
    Files.write(settings, List.of(
        "broker.id=" + id,
        "listeners=PLAINTEXT://" + address,
        "log.dirs=" + directory.resolve("data"),
        // A path that is not there yet: the first broker makes it.
        "zookeeper.connect=" + Suite.PROXY + "/kafka",
        // On a busy machine, loading the client's classes can take the default of 18 s.
        "zookeeper.connection.timeout.ms=120000",
        // It keeps permissions at the server, too.
        "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
        "super.users=User:ANONYMOUS",
        "offsets.topic.num.partitions=2",
        "offsets.topic.replication.factor=2",
        "group.initial.rebalance.delay.ms=0",
        "log.cleaner.dedupe.buffer.size=2097152"));
  }

  void start() throws IOException {
    process = new ProcessBuilder("java", "-Xmx300m",
        "-cp", System.getProperty("java.class.path"), "kafka.Kafka", settings.toString())
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
        .start();
  }

  boolean isRunning() {
    return process.isAlive();
  }

  void kill() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }

  /** Asks it to end. The last one of all can hand its partitions to nobody, and says so. */
  void stop() throws InterruptedException {
    process.destroy();
    if (process.waitFor(120, TimeUnit.SECONDS)) return;
    kill();
    throw new AssertionError("broker " + id + " does not stop");
  }

  /** Below those of outgoing connections, which could take it while the broker is away. */
  private static int freePort() throws IOException {
    for (;;) {
      int port = ThreadLocalRandom.current().nextInt(10_000, 32_000);
      try (ServerSocket probe = new ServerSocket(port)) {
        return probe.getLocalPort();
      } catch (BindException taken) {
        continue;
      }
    }
  }
}
