package interop;

import static interop.Suite.equal;
import static interop.Suite.eventually;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/**
 * Apache Kafka itself: two brokers that keep at the server all that they agree on, driven by
 * Kafka's own clients. Their files go to DIRECTORY. Each check needs the ones before it.
 */
public final class KafkaSuite {
  private static final String TOPIC = "orders";
  private static final Set<Integer> BOTH = Set.of(1, 2);

  private final List<KafkaBroker> brokers;
  private final Admin admin;
  private final KafkaMessages messages;

  private KafkaSuite(Path directory) throws Exception {
    brokers = List.of(new KafkaBroker(1, directory), new KafkaBroker(2, directory));
    String addresses = brokers.stream().map(broker -> broker.address)
        .collect(Collectors.joining(","));
    admin = Admin.create(
        Map.of("bootstrap.servers", addresses, "default.api.timeout.ms", "240000"));
    messages = new KafkaMessages(TOPIC, addresses);
  }

  public static void main(String[] arguments) throws Exception {
    KafkaSuite checks = new KafkaSuite(Path.of(arguments[0]));
    Suite suite = new Suite();
    suite.add("two brokers register, and one of them becomes the controller", checks::start);
    suite.add("a topic is made, and messages go through it", checks::exchange);
    suite.add("partitions, settings and permissions are changed", checks::change);
    suite.add("the controller is killed: the other broker takes its place, and no message is lost",
        checks::killController);
    suite.add("the broker that was killed comes back and catches up", checks::restartBroker);
    if (Suite.CAN_RESTART) {
      suite.add("the server is killed three times under load, and the brokers keep their sessions",
          checks::killServer);
    }
    suite.add("a topic is deleted, the brokers stop, and their logs tell of no refusal",
        checks::stop);
    suite.run();
  }

  private void start(String root) throws Exception {
    for (KafkaBroker broker : brokers) broker.start();
    eventually("both are registered", 2120_000, () -> registered().equals(BOTH));
    eventually("one is the controller", () -> controller() > 0);
  }

  private Set<Integer> registered() throws Exception {
    return admin.describeCluster().nodes().get().stream().map(Node::id).collect(Collectors.toSet());
  }

  private int controller() throws Exception {
    Node node = admin.describeCluster().controller().get();
    return node == null ? -1 : node.id();
  }

  private void exchange(String root) throws Exception {
    createTopic(TOPIC);
    messages.send(500);
    messages.readAll();
  }

  private void createTopic(String name) throws Exception {
    admin.createTopics(List.of(new NewTopic(name, 4, (short) 2))).all().get();
  }

  private TopicDescription topic() throws Exception {
    return admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC);
  }

  private boolean isInSync() throws Exception {
    return topic().partitions().stream().allMatch(one -> one.isr().size() == brokers.size());
  }

  private void change(String root) throws Exception {
    admin.createPartitions(Map.of(TOPIC, NewPartitions.increaseTo(6))).all().get();
    eventually("six partitions", () -> topic().partitions().size() == 6 && isInSync());
    changeSetting(new ConfigResource(ConfigResource.Type.TOPIC, TOPIC), "retention.ms", "98765432");
    AclBinding permission = new AclBinding(
        new ResourcePattern(ResourceType.TOPIC, TOPIC, PatternType.LITERAL),
        new AccessControlEntry("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW));
    admin.createAcls(List.of(permission)).all().get();
    eventually("the permission is known", () -> {
      return List.copyOf(admin.describeAcls(AclBindingFilter.ANY).values().get())
          .equals(List.of(permission));
    });
  }

  private void changeSetting(ConfigResource owner, String name, String value) throws Exception {
    AlterConfigOp change = new AlterConfigOp(new ConfigEntry(name, value), OpType.SET);
    admin.incrementalAlterConfigs(Map.of(owner, List.of(change))).all().get();
    eventually("the setting is in force", () -> {
      return admin.describeConfigs(List.of(owner)).all().get().get(owner).get(name).value()
          .equals(value);
    });
  }

  private void killController(String root) throws Exception {
    int killed = controller();
    int other = 3 - killed;
    brokers.get(killed - 1).kill();
    eventually("the other one is the controller", 120_000, () -> controller() == other);
    eventually("only it is registered", () -> registered().equals(Set.of(other)));
    messages.send(500);
    messages.readAll();
  }

  private void restartBroker(String root) throws Exception {
    for (KafkaBroker broker : brokers) if (!broker.isRunning()) broker.start();
    eventually("both are registered", 2120_000, () -> registered().equals(BOTH));
    eventually("all partitions are in sync", 120_000, this::isInSync);
  }

  private void killServer(String root) throws Exception {
    int controller = controller();
    AtomicBoolean isOver = new AtomicBoolean();
    Suite.inThreads(2, index -> {
      if (index == 0) for (; !isOver.get(); Thread.sleep(100)) messages.send(50);
      else restartServer(isOver);
    });
    equal(controller(), controller, "the controller");
    equal(registered(), BOTH, "the registered brokers");
    messages.readAll();
  }

  private void restartServer(AtomicBoolean isOver) throws Exception {
    try {
      for (int round = 1; round <= 3; round += 1) {
        Suite.proxy("restart");
        createTopic("made-after-restart-" + round);
      }
    } finally {
      isOver.set(true);
    }
  }

  private void stop(String root) throws Exception {
    admin.deleteTopics(List.of(TOPIC)).all().get();
    eventually("it is gone", () -> !admin.listTopics().names().get().contains(TOPIC));
    for (KafkaBroker broker : brokers) broker.stop();
    for (KafkaBroker broker : brokers) {
      List<String> refusals = Files.readAllLines(broker.log).stream()
          .filter(line -> line.contains("KeeperException") || line.contains("has expired"))
          .toList();
      equal(refusals, List.of(), "what broker " + broker.id + " was refused");
    }
  }
}
