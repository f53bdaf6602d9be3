import java.util.Properties;
import java.util.StringJoiner;
import org.apache.bookkeeper.client.BookKeeper;
import org.apache.bookkeeper.client.BookKeeper.DigestType;
import org.apache.bookkeeper.client.BookKeeperAdmin;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.conf.ServerConfiguration;

/** A BookKeeper client. The first command must be "format". */
public final class BookKeeperPeer implements Commands {
  private static final byte[] PASSWORD = {};
  private BookKeeper client;
  private BookKeeperAdmin admin;

  private void format(String uri) throws Exception {
    BookKeeperAdmin.initNewCluster(new ServerConfiguration().setMetadataServiceUri(uri));
    ClientConfiguration configuration = new ClientConfiguration().setMetadataServiceUri(uri);
    client = new BookKeeper(configuration);
    admin = new BookKeeperAdmin(client, configuration);
  }

  @Override
  public String run(String name, Properties arguments) throws Exception {
    long id = Long.parseLong(arguments.getProperty("id", "-1"));
    StringJoiner result = new StringJoiner(",");
    switch (name) {
      case "format" -> format(arguments.getProperty("uri"));
      case "writable" -> result.add(String.valueOf(admin.getAvailableBookies().size()));
      case "auditor" -> result.add(admin.getCurrentAuditor().toString());
      case "write" -> {
        try (var ledger = client.createLedger(2, 2, DigestType.CRC32, PASSWORD)) {
          for (String entry : arguments.getProperty("entries").split(",")) {
            ledger.addEntry(entry.getBytes());
          }
          result.add(String.valueOf(ledger.getId()));
        }
      }
      case "read" -> {
        try (var ledger = client.openLedger(id, DigestType.CRC32, PASSWORD)) {
          var entries = ledger.readEntries(0, ledger.getLastAddConfirmed());
          while (entries.hasMoreElements()) {
            result.add(new String(entries.nextElement().getEntry()));
          }
        }
      }
      case "holders" -> {
        for (var ensemble : client.getLedgerMetadata(id).get().getAllEnsembles().values()) {
          for (var bookie : ensemble) result.add(bookie.toString());
        }
      }
      default -> throw new IllegalArgumentException(name);
    }
    return result.toString();
  }

  public static void main(String[] args) throws Exception {
    Commands.serve(args[0], new BookKeeperPeer());
  }
}
