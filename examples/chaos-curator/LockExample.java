import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.zookeeper.KeeperException;

/** Only one client at a time may work on the report: npx vivarium chaos --clients 2 -- java LockExample naive */
public final class LockExample {
  static final String[] STEPS = {"started", "halfway", "finished"};
  static final int STEP_MILLIS = 400;

  static boolean naive(CuratorFramework zk) throws Exception {
    for (String step : STEPS) {
      // Bug: Curator's retry continues in a new session, which does not hold the lock.
      zk.setData().forPath("/report", step.getBytes());
      Thread.sleep(STEP_MILLIS);
    }
    return true;
  }

  static boolean correct(CuratorFramework zk, CountDownLatch disconnected) throws Exception {
    for (String step : STEPS) {
      if (!confirmedStep(zk, disconnected, step)) return false;
    }
    return true;
  }

  /**
   * On Apache's servers, a follower that has lost its leader keeps the connection open while the session expires. Only
   * a committed write shows that the leader still hears of this session. The holder stops within two steps of its last
   * such write. That needs a session timeout of five steps, or 2 s, and of two ticks of the servers. A process that
   * can be paused needs a fencing token too.
   */
  static boolean confirmedStep(CuratorFramework zk, CountDownLatch disconnected, String step) throws Exception {
    // A blocking call would wait for the reconnect, past the end of the session.
    CompletableFuture<Boolean> committed = new CompletableFuture<>();
    zk.setData()
        .inBackground((client, event) -> committed.complete(event.getResultCode() == 0))
        .forPath("/report", step.getBytes());
    return !disconnected.await(STEP_MILLIS, MILLISECONDS) && committed.getNow(false);
  }

  /** Returns whether the work was completed. Closing the session releases the lock. */
  static boolean withLock(boolean naive) throws Exception {
    try (CuratorFramework zk = Chaos.connect()) {
      CountDownLatch disconnected = new CountDownLatch(1);
      // SUSPENDED is the time to stop. By LOST, the lock may have a new holder.
      zk.getConnectionStateListenable().addListener((client, state) -> {
        if (!state.isConnected()) disconnected.countDown();
      });
      if (!new InterProcessMutex(zk, "/report").acquire(10, SECONDS)) return false;
      if (!confirmedStep(zk, disconnected, "acquired")) return false;
      try (AutoCloseable section = Chaos.criticalSection("report")) {
        return naive ? naive(zk) : correct(zk, disconnected);
      }
    } catch (KeeperException | IllegalArgumentException lost) {
      // Curator 5.4 throws the latter ("Path cannot be null") when acquire loses its connection twice.
      return false;
    }
  }

  public static void main(String[] args) throws Exception {
    Chaos.waitForAllClients();
    while (!withLock(args[0].equals("naive"))) System.out.println("lost the lock; trying again");
  }
}
