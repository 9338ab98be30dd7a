import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;

/** Each job must be queued exactly once: npx vivarium chaos -- java QueueExample naive */
public final class QueueExample {
  static final String QUEUE = "/jobs-" + Chaos.NAME;
  static final int JOBS = 7;

  /** Bug: Curator retries after a connection loss, but the first attempt may have been committed. */
  static void naive(CuratorFramework zk, String path) throws Exception {
    zk.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath(path);
  }

  /**
   * A fixed name makes the retry harmless, and the nodes' czxid gives their order. withProtection() is not enough: it
   * looks for the first attempt, which Apache's servers can still apply afterwards.
   */
  static void correct(CuratorFramework zk, String path) throws Exception {
    try {
      zk.create().forPath(path);
    } catch (KeeperException.NodeExistsException retried) {
      // The first attempt was committed.
    }
  }

  public static void main(String[] args) throws Exception {
    try (CuratorFramework zk = Chaos.connect()) {
      try {
        zk.create().forPath(QUEUE);
      } catch (KeeperException.NodeExistsException retried) {
        // The first attempt was committed.
      }
      for (int i = 0; i < JOBS; i++) {
        String path = QUEUE + "/job" + i + "_";
        if (args[0].equals("naive")) naive(zk, path);
        else correct(zk, path);
      }
      List<String> queued = zk.getChildren().forPath(QUEUE);
      if (queued.size() != JOBS) throw new AssertionError("a job is duplicated or missing: " + queued);
    }
  }
}
