import java.util.Properties;
import java.util.stream.Collectors;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;

/** Creates a znode that only its creator may read, and returns the ids in its ACL. */
public final class JavaPeer {
  public static void main(String[] arguments) throws Exception {
    Commands.serve(arguments[0], JavaPeer::identify);
  }

  private static String identify(String server, Properties settings) throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    settings.forEach((key, value) -> config.setProperty("zookeeper." + key, (String) value));
    ZooKeeper client = new ZooKeeper(server, 30_000, event -> {}, config);
    try {
      String path =
          client.create("/java", null, Ids.CREATOR_ALL_ACL, CreateMode.EPHEMERAL_SEQUENTIAL);
      return client.getACL(path, null).stream()
          .map(entry -> entry.getId().getScheme() + ":" + entry.getId().getId())
          .sorted().collect(Collectors.joining(" "));
    } finally {
      // An interrupt makes close() return without waiting for another connection attempt.
      Thread.currentThread().interrupt();
      client.close();
      Thread.interrupted();
    }
  }
}
