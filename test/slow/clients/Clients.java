import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.HostProvider;

/** The Java clients of a run. ../lib/clients.mjs describes the commands. */
public final class Clients {
  private static final int SMALL_VALUE_BYTES = 1000;
  private static final int RETRY_MS = 20;
  private static final List<Client> clients = new ArrayList<>();
  private static volatile int probe = 1;
  private static long pauseMs;

  public static void main(String[] arguments) throws Exception {
    Commands.serve(arguments[0], Clients::run);
  }

  private static String run(String name, Properties arguments) throws Exception {
    switch (name) {
      case "open" -> {
        pauseMs = Long.parseLong(arguments.getProperty("pauseMs"));
        for (Client client : List.of(new Latch(), new Writer(), new Reader())) {
          client.open(arguments);
          clients.add(client);
        }
      }
      case "mix" -> {
        Client client = new Mixer(arguments.getProperty("znodes").split(","));
        client.open(arguments);
        clients.add(client);
      }
      case "values" -> {
        for (Client client : clients) {
          if (client instanceof Writer writer && client.path.equals(arguments.get("path"))) {
            writer.valueBytes =
                Math.max(SMALL_VALUE_BYTES, Integer.parseInt(arguments.getProperty("bytes")));
          }
        }
      }
      case "probe" -> probe++;
      case "pending" -> {
        return String.valueOf(clients.stream().filter(client -> client.answered != probe).count());
      }
      case "collect" -> {
        return clients.stream().map(Client::collect).collect(Collectors.joining(",", "[", "]"));
      }
      default -> throw new IllegalArgumentException(name);
    }
    return "null";
  }

  private static long nowMs() {
    return System.nanoTime() / 1_000_000;
  }

  /** Like ZooKeeper's own provider, but without its shuffle, so that runs can be compared. */
  private static final class InOrder implements HostProvider {
    private final List<InetSocketAddress> servers = new ArrayList<>();
    private int current = -1;
    private int failures = 0;

    InOrder(String connectString) {
      for (InetSocketAddress server : new ConnectStringParser(connectString).getServerAddresses()) {
        servers.add(new InetSocketAddress(server.getHostString(), server.getPort()));
      }
    }

    public int size() {
      return servers.size();
    }

    public InetSocketAddress next(long spinDelayMs) {
      if (++failures % size() == 0) sleep(spinDelayMs);
      current = (current + 1) % size();
      return servers.get(current);
    }

    public void onConnected() {
      failures = 0;
    }

    public boolean updateServerList(Collection<InetSocketAddress> list, InetSocketAddress host) {
      return false;
    }
  }

  private static void sleep(long ms) {
    try {
      Thread.sleep(ms);
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  private abstract static class Client {
    CuratorFramework curator;
    String path;
    volatile int answered = 0;
    private final Map<String, Long> records = new HashMap<>();

    /** One round of the client's work. Returns whether it shows that the client works. */
    abstract boolean work() throws Exception;

    void open(Properties arguments) throws Exception {
      path = arguments.getProperty("path");
      curator = CuratorFrameworkFactory.builder()
          .connectString(arguments.getProperty("servers"))
          .sessionTimeoutMs(Integer.parseInt(arguments.getProperty("timeoutMs")))
          .retryPolicy(new RetryForever(500))
          .ensembleTracker(false)
          .zookeeperFactory((servers, timeoutMs, watcher, readOnly) ->
              new ZooKeeper(servers, timeoutMs, watcher, readOnly, new InOrder(servers)))
          .build();
      curator.getConnectionStateListenable().addListener((source, state) -> {
        if (state == ConnectionState.SUSPENDED) count("disconnections");
        if (state == ConnectionState.LOST) count("expired");
      });
      curator.start();
      new Thread(this::loop).start();
    }

    private void loop() {
      while (true) {
        int asked = probe;
        try {
          if (work()) answered = asked;
          sleep(pauseMs);
        } catch (Exception error) {
          sleep(RETRY_MS);
        }
      }
    }

    /** Curator's own retries would add their pauses to the times. */
    ZooKeeper zk() throws Exception {
      return curator.getZookeeperClient().getZooKeeper();
    }

    synchronized void count(String name) {
      records.merge(name, 1L, Long::sum);
    }

    synchronized void time(String name, long sinceMs) {
      records.merge(name, nowMs() - sinceMs, Math::max);
    }

    synchronized String collect() {
      records.put("unrecovered", answered == probe ? 0L : 1L);
      String fields = records.entrySet().stream()
          .map(record -> "\"" + record.getKey() + "\":" + record.getValue())
          .collect(Collectors.joining(","));
      records.clear();
      String kind = getClass().getSimpleName();
      return "{\"kind\":\"" + kind + "\",\"path\":\"" + path + "\"," + fields + "}";
    }
  }

  /** The only candidate of its election. It sends nothing but pings until it is probed. */
  private static final class Latch extends Client implements LeaderLatchListener {
    private LeaderLatch latch;

    boolean work() throws Exception {
      if (latch == null) {
        latch = new LeaderLatch(curator, path + "-latch");
        latch.addListener(this);
        latch.start();
      }
      if (answered == probe || !latch.hasLeadership()) return false;
      zk().setData(path + "-latch", null, -1);
      return true;
    }

    public void isLeader() {}

    public void notLeader() {
      count("lostLeaderships");
    }
  }

  /** Repeats each write until it succeeds. */
  private static final class Writer extends Client {
    volatile int valueBytes = SMALL_VALUE_BYTES;
    private volatile long wroteMs = nowMs();
    private byte[] value;

    boolean work() throws Exception {
      if (value == null) {
        value = new byte[valueBytes];
        ThreadLocalRandom.current().nextBytes(value);
      }
      zk().setData(path + "/value", value, -1);
      value = null;
      time("writeGapMs", wroteMs);
      wroteMs = nowMs();
      count("writes");
      return true;
    }

    String collect() {
      time("writeGapMs", wroteMs);
      return super.collect();
    }
  }

  /**
   * Sends a multiRead and a write in each round, without waiting for earlier rounds, as the threads
   * of an application that share a connection do. Its backlog is the age of the oldest open round.
   * A round that fails stays open until a later one succeeds.
   */
  private static final class Mixer extends Client {
    private final List<Op> reads = new ArrayList<>();
    private final Deque<Long> openSinceMs = new ArrayDeque<>();
    private volatile boolean hasRead;
    private volatile int completed = 0;

    Mixer(String[] znodes) {
      for (String znode : znodes) reads.add(Op.getData(znode));
    }

    boolean work() throws Exception {
      int asked = probe;
      long sentMs = begin();
      ZooKeeper zk = zk();
      zk.multi(reads, (code, znode, context, results) -> hasRead = code == 0, null);
      zk.setData(reads.get(0).getPath(), new byte[10], -1, (code, znode, context, stat) -> {
        if (code == 0 && hasRead) complete(sentMs, asked);
      }, null);
      return completed == asked;
    }

    private synchronized long begin() {
      openSinceMs.add(nowMs());
      return openSinceMs.getLast();
    }

    private synchronized void complete(long sentMs, int asked) {
      while (!openSinceMs.isEmpty() && openSinceMs.getFirst() <= sentMs) {
        time("backlogMs", openSinceMs.removeFirst());
      }
      completed = asked;
    }

    synchronized String collect() {
      if (!openSinceMs.isEmpty()) time("backlogMs", openSinceMs.getFirst());
      return super.collect();
    }
  }

  /** A read lasts from its first attempt to its answer. The reader works if it gets events too. */
  private static final class Reader extends Client {
    private volatile Long askedMs;
    private volatile int notified = 0;
    private ZooKeeper watching;

    boolean work() throws Exception {
      if (askedMs == null) askedMs = nowMs();
      int asked = probe;
      ZooKeeper zk = zk();
      if (zk != watching) {
        Watcher watcher = event -> {
          if (event.getPath() != null) notified = probe;
        };
        zk.addWatch(path, watcher, AddWatchMode.PERSISTENT_RECURSIVE);
        zk.addWatch("/import", watcher, AddWatchMode.PERSISTENT_RECURSIVE);
        watching = zk;
      }
      zk.getData(path, false, null);
      time("readMs", askedMs);
      askedMs = null;
      return notified == asked;
    }

    String collect() {
      Long sinceMs = askedMs;
      if (sinceMs != null) time("readMs", sinceMs);
      return super.collect();
    }
  }
}
