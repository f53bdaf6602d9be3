import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Semaphore;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryOneTime;

/** Curator's side of bench/queue.mjs; libraries.mjs describes the commands. */
public class QueueConsumers {
  private static final List<CuratorFramework> sessions = new ArrayList<>();
  private static final Semaphore delivered = new Semaphore(0);
  private static DistributedQueue<byte[]> producer;

  public static void main(String[] args) throws Exception {
    Commands.serve(args[0], (name, given) -> {
      int count = Integer.parseInt(given.getProperty("count"));
      switch (name) {
        case "open" -> {
          producer = startQueue(connect(given, "near"), given, null);
          while (sessions.size() < count) sessions.add(connect(given, "far"));
        }
        case "put" -> {
          for (int i = 0; i < count; i++) producer.put(new byte[1]);
        }
        case "consume" -> sessions.forEach(session -> new Thread(() -> consume(session, given)).start());
        case "await" -> delivered.acquire(count);
        default -> throw new IllegalArgumentException(name);
      }
      return "";
    });
  }

  private static CuratorFramework connect(Properties given, String address) throws Exception {
    int timeoutMs = Integer.parseInt(given.getProperty("timeoutMs"));
    CuratorFramework session = CuratorFrameworkFactory.newClient(
        given.getProperty(address), timeoutMs, timeoutMs, new RetryOneTime(10));
    session.start();
    session.blockUntilConnected();
    return session;
  }

  private static void consume(CuratorFramework session, Properties given) {
    QueueConsumer<byte[]> consumer = new QueueConsumer<>() {
      public void consumeMessage(byte[] item) {
        delivered.release();
      }

      public void stateChanged(CuratorFramework session, ConnectionState state) {}
    };
    try {
      startQueue(session, given, consumer);
    } catch (Exception error) {
      throw new IllegalStateException(error);
    }
  }

  /** With a lock path, an item outlives a consumer that crashes, as it does in Quoll's queue. */
  private static DistributedQueue<byte[]> startQueue(
      CuratorFramework session, Properties given, QueueConsumer<byte[]> consumer) throws Exception {
    QueueSerializer<byte[]> asIs = new QueueSerializer<>() {
      public byte[] serialize(byte[] item) {
        return item;
      }

      public byte[] deserialize(byte[] bytes) {
        return bytes;
      }
    };
    String path = given.getProperty("path");
    DistributedQueue<byte[]> queue = QueueBuilder.builder(session, consumer, asIs, path)
        .lockPath(path + "-locks").putInBackground(false).buildQueue();
    queue.start();
    return queue;
  }
}
