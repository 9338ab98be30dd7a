import static java.util.concurrent.TimeUnit.SECONDS;

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.leader.LeaderLatch;

/**
 * Two copies take turns as the leader: npx vivarium chaos --clients 2 -- java LatchExample
 *
 * The bug is Curator's (CURATOR-696). After an outage, a latch leads on the strength of its previous session's node.
 * When that session expires, the other latch leads too. To compile the examples with Debian's Curator 5.4:
 *
 *   export CLASSPATH=.$(printf ':/usr/share/java/%s.jar' zookeeper curator-client curator-framework curator-recipes guava slf4j-nop)
 *   javac *.java
 */
public final class LatchExample {
  static final int TERMS = 3;
  static final long TERM_NANOS = SECONDS.toNanos(1);

  public static void main(String[] args) throws Exception {
    Chaos.waitForAllClients();
    try (CuratorFramework zk = Chaos.connect()) {
      for (int term = 0; term < TERMS; term++) {
        try (LeaderLatch latch = new LeaderLatch(zk, "/leader")) {
          latch.start();
          if (!latch.await(20, SECONDS)) continue;
          try (AutoCloseable section = Chaos.criticalSection("leader")) {
            long began = System.nanoTime();
            while (latch.hasLeadership() && System.nanoTime() - began < TERM_NANOS) Thread.sleep(10);
          }
        }
      }
    }
  }
}
