package interop;

import static interop.Suite.equal;
import static interop.Suite.eventually;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Numbered messages through one topic; it knows how many have been acknowledged. */
final class KafkaMessages {
  private final String topic;
  private final String brokers;
  private int sent = 0;

  KafkaMessages(String topic, String brokers) {
    this.topic = topic;
    this.brokers = brokers;
  }

  /** Each is on both brokers when this returns, or on the one that is left. */
  void send(int count) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "acks", "all",
        "request.timeout.ms", "10000", "delivery.timeout.ms", "180000");
    StringSerializer texts = new StringSerializer();
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings, texts, texts)) {
      List<Future<RecordMetadata>> ends = IntStream.range(sent, sent + count)
          .mapToObj(number -> new ProducerRecord<>(topic, "" + number, "" + number))
          .map(producer::send)
          .toList();
      for (Future<RecordMetadata> end : ends) end.get();
    }
    sent += count;
  }

  /** A new group of consumers gets all that were ever sent, each once. */
  void readAll() throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers,
        "group.id", "readers-" + sent, "auto.offset.reset", "earliest");
    StringDeserializer texts = new StringDeserializer();
    List<String> read = new ArrayList<>();
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, texts, texts)) {
      consumer.subscribe(List.of(topic));
      eventually("all " + sent + " are read", 120_000, () -> {
        consumer.poll(Duration.ofMillis(100)).forEach(record -> read.add(record.value()));
        return read.size() >= sent;
      });
    }
    equal(read.size(), sent, "messages");
    equal(Set.copyOf(read).size(), sent, "different messages");
  }
}
