import java.util.Properties;
import java.util.StringJoiner;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hdfs.DistributedFileSystem;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.protocol.HdfsConstants.DatanodeReportType;
import org.apache.hadoop.hdfs.tools.NNHAServiceTarget;

/** An HDFS client, which finds the active NameNode by itself. */
public final class HdfsPeer implements Commands {
  private static final int TIMEOUT_MS = 60_000;
  private final Configuration configuration = new HdfsConfiguration();

  @Override
  public String run(String name, Properties arguments) throws Exception {
    DistributedFileSystem files = (DistributedFileSystem) FileSystem.get(configuration);
    switch (name) {
      case "state" -> {
        var nameNode = target(arguments).getProxy(configuration, TIMEOUT_MS);
        return nameNode.getServiceStatus().getState().toString();
      }
      case "failover" ->
          target(arguments).getZKFCProxy(configuration, TIMEOUT_MS).gracefulFailover();
      case "dataNodes" -> {
        if (files.isInSafeMode()) return "0";
        return String.valueOf(files.getDataNodeStats(DatanodeReportType.LIVE).length);
      }
      case "write" -> {
        try (var file = files.create(new Path("/", arguments.getProperty("name")), false)) {
          file.writeBytes(arguments.getProperty("text"));
        }
      }
      case "read" -> {
        StringJoiner all = new StringJoiner(",");
        for (FileStatus status : files.listStatus(new Path("/"))) {
          try (var file = files.open(status.getPath())) {
            all.add(status.getPath().getName() + ": " + new String(file.readAllBytes()));
          }
        }
        return all.toString();
      }
      default -> throw new IllegalArgumentException(name);
    }
    return "done";
  }

  private NNHAServiceTarget target(Properties arguments) {
    return new NNHAServiceTarget(configuration, "test", arguments.getProperty("node"));
  }

  public static void main(String[] args) throws Exception {
    Commands.serve(args[0], new HdfsPeer());
  }
}
