import java.util.Collections;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooKeeper;

/** Makes the named calls to the server in the first argument, and prints the result of each. */
public class LargeCalls {
  public static void main(String[] args) throws Exception {
    for (int i = 1; i < args.length; i++) {
      ZooKeeper zk = new ZooKeeper(args[0], 30000, event -> {});
      try {
        System.out.println(call(zk, args[i]));
      } catch (KeeperException error) {
        System.out.println(error.code());
      }
    }
    System.exit(0);
  }

  private static int call(ZooKeeper zk, String name) throws Exception {
    switch (name) {
      case "list":
        return zk.getChildren("/parent", false).size();
      case "write":
        return zk.setData("/value", new byte[2_000_000], -1).getDataLength();
      default:
        return zk.multi(Collections.nCopies(30, Op.getData("/value"))).size();
    }
  }
}
