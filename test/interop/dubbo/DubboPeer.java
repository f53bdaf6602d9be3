package interop;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Map;
import java.util.Scanner;
import org.apache.dubbo.common.utils.NetUtils;
import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/** A Dubbo provider and consumer of Greeter, driven by lines of JSON (see peer.mjs). */
public final class DubboPeer {
  private final ServiceConfig<Greeter> provider = new ServiceConfig<>();
  private final ReferenceConfig<Greeter> consumer = new ReferenceConfig<>();

  /** The two use separate registry roots, so the consumer finds only what Quoll registers. */
  private void start(String server, String providerRoot, String consumerRoot) throws Exception {
    if (!InetAddress.getByName(NetUtils.getLocalHost()).isLoopbackAddress()) {
      throw new IllegalStateException("Dubbo chose an address that is not loopback");
    }
    ApplicationConfig application = new ApplicationConfig("interop");
    application.setQosEnable(false);
    application.setRegisterMode("interface");
    application.setEnableFileCache(false);

    provider.setInterface(Greeter.class);
    provider.setRef(new Hello());
    provider.setWeight(7);
    provider.setRegistry(registry(server, providerRoot));

    consumer.setInterface(Greeter.class);
    consumer.setScope("remote");
    consumer.setCheck(false);
    consumer.setTimeout(20_000);
    consumer.setRegistry(registry(server, consumerRoot));

    DubboBootstrap.getInstance()
        .application(application)
        .protocol(protocol("dubbo"))
        .protocol(protocol("tri"))
        .service(provider)
        .reference(consumer)
        .start();
  }

  private static RegistryConfig registry(String server, String root) {
    RegistryConfig registry = new RegistryConfig("zookeeper://" + server);
    registry.setId(root.substring(1));
    registry.setGroup(root.substring(1));
    registry.setUseAsConfigCenter(false);
    registry.setUseAsMetadataCenter(false);
    return registry;
  }

  private static ProtocolConfig protocol(String name) throws Exception {
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return new ProtocolConfig(name, free.getLocalPort());
    }
  }

  private String run(String[] command) throws Exception {
    switch (command[0]) {
      case "start" -> start(command[1], command[2], command[3]);
      case "unexport" -> provider.unexport();
      case "greet" -> {
        return consumer.get().greet(command[1]);
      }
      default -> throw new IllegalArgumentException(command[0]);
    }
    return "done";
  }

  public static void main(String[] args) throws Exception {
    PrintStream replies = System.out;
    System.setOut(System.err);
    ObjectMapper json = new ObjectMapper();
    DubboPeer peer = new DubboPeer();
    Scanner lines = new Scanner(System.in);
    while (lines.hasNextLine()) {
      Map<String, String> reply;
      try {
        reply = Map.of("result", peer.run(json.readValue(lines.nextLine(), String[].class)));
      } catch (Exception | LinkageError error) {
        reply = Map.of("error", error.toString());
      }
      replies.println(json.writeValueAsString(reply));
    }
    // Skips Dubbo's graceful shutdown, which takes seconds.
    Runtime.getRuntime().halt(0);
  }

  public static final class Hello implements Greeter {
    @Override
    public String greet(String name) {
      return "hello " + name;
    }
  }
}
