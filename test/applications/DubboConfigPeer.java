import interop.Greeter;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import org.apache.dubbo.common.utils.NetUtils;
import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ConfigCenterConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;
import org.apache.dubbo.rpc.model.ApplicationModel;

/** A Dubbo provider or consumer that is given only the address of its configuration centre. */
public final class DubboConfigPeer implements Commands {
  private ReferenceConfig<Greeter> consumer;

  private static DubboBootstrap bootstrap(Properties arguments) throws Exception {
    if (!InetAddress.getByName(NetUtils.getLocalHost()).isLoopbackAddress()) {
      throw new IllegalStateException("Dubbo chose an address that is not loopback");
    }
    ApplicationConfig application = new ApplicationConfig(arguments.getProperty("name"));
    application.setQosEnable(false);
    application.setRegisterMode("interface");
    application.setEnableFileCache(false);
    ConfigCenterConfig centre = new ConfigCenterConfig();
    centre.setAddress(arguments.getProperty("address"));
    return DubboBootstrap.getInstance().application(application).configCenter(centre);
  }

  private static void provide(Properties arguments) throws Exception {
    ServiceConfig<Greeter> provider = new ServiceConfig<>();
    provider.setInterface(Greeter.class);
    provider.setRef(new Named(arguments.getProperty("name")));
    int port = Integer.parseInt(arguments.getProperty("port"));
    bootstrap(arguments).protocol(new ProtocolConfig("dubbo", port)).service(provider).start();
  }

  private void consume(Properties arguments) throws Exception {
    consumer = new ReferenceConfig<>();
    consumer.setInterface(Greeter.class);
    consumer.setCheck(false);
    consumer.setTimeout(20_000);
    bootstrap(arguments).reference(consumer).start();
  }

  @Override
  public String run(String name, Properties arguments) throws Exception {
    switch (name) {
      case "provide" -> provide(arguments);
      case "consume" -> consume(arguments);
      case "call" -> {
        Set<String> callees = new TreeSet<>();
        int count = Integer.parseInt(arguments.getProperty("count"));
        for (int call = 0; call < count; call++) callees.add(consumer.get().greet(""));
        return String.join(",", callees);
      }
      case "publish" -> {
        var centre = ApplicationModel.defaultModel().modelEnvironment().getDynamicConfiguration();
        String rule = Files.readString(Path.of(arguments.getProperty("file")));
        return "" + centre.get().publishConfig(arguments.getProperty("key"), "dubbo", rule);
      }
      default -> throw new IllegalArgumentException(name);
    }
    return "done";
  }

  public static void main(String[] args) throws Exception {
    Commands.serve(args[0], new DubboConfigPeer());
  }

  /** Answers with the provider's name. */
  public record Named(String provider) implements Greeter {
    @Override
    public String greet(String name) {
      return provider;
    }
  }
}
