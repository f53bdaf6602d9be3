import java.util.Properties;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeSet;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.Connection;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Result;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;

/** An HBase client. Servers are named by their ports. */
public final class HBasePeer implements Commands {
  private static final byte[] COLUMN = {'c'};
  private Connection connection;

  @Override
  public String run(String name, Properties arguments) throws Exception {
    if (connection == null) connection = ConnectionFactory.createConnection();
    TableName tableName = TableName.valueOf(arguments.getProperty("table", "books"));
    try (var admin = connection.getAdmin(); var table = connection.getTable(tableName)) {
      switch (name) {
        case "master" -> {
          return String.valueOf(admin.getMaster().getPort());
        }
        case "create" -> {
          var family = ColumnFamilyDescriptorBuilder.of(COLUMN);
          var description = TableDescriptorBuilder.newBuilder(tableName).setColumnFamily(family);
          admin.createTable(description.build(), new byte[][] {{'1'}, {'2'}, {'3'}});
        }
        case "hosts" -> {
          Set<String> ports = new TreeSet<>();
          for (var region : connection.getRegionLocator(tableName).getAllRegionLocations()) {
            ports.add(String.valueOf(region.getPort()));
          }
          return String.join(",", ports);
        }
        case "put" -> {
          for (String row : arguments.getProperty("rows").split(",")) {
            byte[] value = ("value of " + row).getBytes();
            table.put(new Put(row.getBytes()).addColumn(COLUMN, COLUMN, value));
          }
        }
        case "scan" -> {
          StringJoiner rows = new StringJoiner(",");
          for (Result row : table.getScanner(COLUMN)) {
            rows.add(new String(row.getRow()) + ": " + new String(row.value()));
          }
          return rows.toString();
        }
        default -> throw new IllegalArgumentException(name);
      }
    }
    return "done";
  }

  public static void main(String[] args) throws Exception {
    Commands.serve(args[0], new HBasePeer());
  }
}
