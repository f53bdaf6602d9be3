import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** The Curator side of peers.mjs: CuratorPeer LOG_FILE SERVERS. */
public final class CuratorPeer {
  private static String servers;
  private static CuratorFramework client;
  private static LeaderLatch leader;
  private static LeaderLatch standby;

  public static void main(String[] arguments) throws Exception {
    servers = arguments[1];
    Commands.serve(arguments[0], (name, settings) -> run(name, settings.getProperty("path")));
  }

  private static String run(String name, String path) throws Exception {
    if (client == null) client = open();
    if (name.equals("lock")) {
      InterProcessMutex mutex = new InterProcessMutex(client, path);
      mutex.acquire();
      mutex.release();
    } else if (name.equals("delete")) {
      client.delete().deletingChildrenIfNeeded().forPath(path);
    } else if (name.equals("join")) {
      leader = new LeaderLatch(client, path);
      leader.start();
      leader.await();
      standby = new LeaderLatch(open(), path);
      standby.start();
    } else {
      leader.close();
      return String.valueOf(standby.await(60, TimeUnit.SECONDS));
    }
    return "done";
  }

  private static CuratorFramework open() {
    CuratorFramework opened = CuratorFrameworkFactory.builder()
        .connectString(servers)
        .authorization("digest", "curator:secret".getBytes())
        .retryPolicy(new RetryForever(500))
        .build();
    opened.start();
    return opened;
  }
}
