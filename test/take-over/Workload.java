import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import kafka.server.KafkaConfig;
import kafka.server.KafkaServer;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;
import org.apache.kafka.common.utils.Time;

/** A Kafka broker with a continuous producer, and a Curator lock. */
public final class Workload {
  private static final int TIMEOUT_MS = 40_000;
  private final Set<ConnectionState> states = ConcurrentHashMap.newKeySet();
  private final FutureTask<Integer> producing = new FutureTask<>(this::produce);
  private volatile boolean isStopped;
  private Map<String, Object> clientSettings;
  private KafkaProducer<Integer, Integer> producer;
  private InterProcessMutex lock;
  private CuratorFramework curator;
  private KafkaServer broker;
  /** The number of messages that an earlier run has left in the topic. */
  private int firstMessage;

  public static void main(String[] arguments) throws Exception {
    Workload workload = new Workload();
    Commands.serve(arguments[0], (name, settings) -> {
      if (name.equals("verify")) return String.valueOf(workload.verify());
      if (name.equals("start")) workload.start(settings);
      else if (name.equals("stop")) workload.stop();
      else workload.lock.release();
      return "done";
    });
  }

  private void start(Properties settings) throws Exception {
    String servers = (String) settings.remove("servers");
    String first = (String) settings.remove("firstMessage");
    firstMessage = first == null ? 0 : Integer.parseInt(first);
    curator = CuratorFrameworkFactory.newClient(
        servers, TIMEOUT_MS, TIMEOUT_MS, new RetryForever(100));
    curator.getConnectionStateListenable().addListener((client, state) -> states.add(state));
    curator.start();
    lock = new InterProcessMutex(curator, "/locks/curator");
    lock.acquire();
    settings.putAll(Map.of("broker.id", "1", "log.cleaner.enable", "false",
        "zookeeper.connect", servers + "/kafka", "zookeeper.session.timeout.ms", "" + TIMEOUT_MS));
    KafkaConfig config = KafkaConfig.fromProps(settings, false);
    broker = new KafkaServer(config, Time.SYSTEM, scala.Option.empty(), false);
    broker.startup();
    clientSettings = Map.of("bootstrap.servers", settings.get("listeners"));
    IntegerSerializer out = new IntegerSerializer();
    producer = new KafkaProducer<>(clientSettings, out, out);
    producer.send(new ProducerRecord<>("numbers", firstMessage)).get();
    new Thread(producing).start();
  }

  /** Closes both sessions, so that the next run need not wait for their expiry. */
  private void stop() {
    producer.close();
    broker.shutdown();
    curator.close();
  }

  private int produce() throws Exception {
    int sent = firstMessage + 1;
    for (; !isStopped; Thread.sleep(20)) producer.send(new ProducerRecord<>("numbers", sent++)).get();
    return sent;
  }

  /** Returns the number of messages, all of which a consumer has read in order. */
  private int verify() throws Exception {
    // A new topic needs the controller's session, credentials and watches.
    producer.send(new ProducerRecord<>("created-after-" + firstMessage, 0)).get();
    isStopped = true;
    int sent = producing.get();
    IntegerDeserializer in = new IntegerDeserializer();
    try (var consumer = new KafkaConsumer<>(clientSettings, in, in)) {
      TopicPartition partition = new TopicPartition("numbers", 0);
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      for (int read = 0; read < sent; ) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
          require(record.value() == read++, "a message is missing before " + record.value());
        }
      }
    }
    require(lock.getParticipantNodes().size() == 1, "the lock's znode is gone");
    require(states.contains(ConnectionState.SUSPENDED) && !states.contains(ConnectionState.LOST),
        "Curator saw " + states);
    return sent;
  }

  private static void require(boolean condition, String problem) {
    if (!condition) throw new IllegalStateException(problem);
  }
}
