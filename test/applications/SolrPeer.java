import java.util.Properties;
import org.apache.solr.embedded.JettyConfig;
import org.apache.solr.embedded.JettySolrRunner;

/** One Solr node. Maven Central has no Solr distribution, so its test framework starts Jetty. */
public final class SolrPeer {
  public static void main(String[] args) throws Exception {
    Commands.serve(args[0], (name, arguments) -> {
      int port = Integer.parseInt(arguments.getProperty("port"));
      JettyConfig jetty = JettyConfig.builder().setPort(port).setContext("/solr").build();
      new JettySolrRunner(arguments.getProperty("home"), new Properties(), jetty).start();
      return "done";
    });
  }
}
