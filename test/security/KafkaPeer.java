import java.time.Duration;
import java.util.List;
import java.util.Properties;
import kafka.server.KafkaConfig;
import kafka.server.KafkaServer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Time;

/** The Java side of test/lib/secured-kafka.mjs and test/tenants/peers.mjs. */
public final class KafkaPeer {
  private static KafkaServer broker;

  public static void main(String[] arguments) throws Exception {
    Commands.serve(arguments[0], (name, settings) -> {
      if (name.equals("exchange")) return String.valueOf(exchange(settings));
      if (name.equals("start")) start(settings);
      else if (name.equals("create") || name.equals("delete")) administer(name, settings);
      else broker.shutdown();
      return "done";
    });
  }

  private static void start(Properties settings) {
    System.setProperty("zookeeper.sasl.clientconfig", (String) settings.remove("section"));
    KafkaConfig config = KafkaConfig.fromProps(settings, false);
    broker = new KafkaServer(config, Time.SYSTEM, scala.Option.empty(), false);
    broker.startup();
  }

  private static void administer(String command, Properties settings) throws Exception {
    String topic = (String) settings.remove("topic");
    var options = new CreateTopicsOptions();
    if (settings.containsKey("timeoutMs")) {
      options.timeoutMs(Integer.parseInt((String) settings.remove("timeoutMs")));
    }
    try (Admin admin = Admin.create(settings)) {
      if (command.equals("delete")) admin.deleteTopics(List.of(topic)).all().get();
      else admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1)), options).all().get();
    }
  }

  private static int exchange(Properties settings) {
    String topic = (String) settings.remove("topic");
    int count = Integer.parseInt((String) settings.remove("count"));
    StringSerializer out = new StringSerializer();
    try (var producer = new KafkaProducer<>(settings, out, out)) {
      for (int i = 0; i < count; i++) producer.send(new ProducerRecord<>(topic, "message " + i));
    }
    StringDeserializer in = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(settings, in, in)) {
      TopicPartition partition = new TopicPartition(topic, 0);
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      int read = 0;
      while (consumer.position(partition) < end) {
        read += consumer.poll(Duration.ofMillis(100)).count();
      }
      return read;
    }
  }
}
