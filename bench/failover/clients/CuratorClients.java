import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import org.apache.curator.RetryPolicy;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher;

/** A writer, a leader latch and a persistent watcher for each group. ../programs.ts describes the arguments and the output. */
public class CuratorClients {
    static String hosts;
    static int sessionTimeout;
    static int interval;
    static volatile boolean stopped;

    public static void main(String[] args) throws Exception {
        hosts = args[0];
        sessionTimeout = Integer.parseInt(args[2]);
        interval = Integer.parseInt(args[3]);
        List<Thread> writers = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
            int group = i;
            CuratorFramework client = connect("curator", group, new RetryNTimes(0, 0));
            writers.add(new Thread(() -> write(client, group)));
            lead(group);
            watch(group);
        }
        System.out.println("ready");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        input.readLine();
        writers.forEach(Thread::start);
        input.readLine();
        stopped = true;
        for (Thread writer : writers) {
            writer.join();
        }
        System.out.println("stopped");
        input.readLine();
        System.exit(0);
    }

    static void report(String what, String kind, int group, Object detail) {
        System.out.println(what + " " + kind + " " + group + " " + System.currentTimeMillis() + " " + detail);
    }

    static CuratorFramework connect(String kind, int group, RetryPolicy retries) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(hosts, sessionTimeout, sessionTimeout, retries);
        client.getConnectionStateListenable().addListener((any, state) -> {
            if (!state.isConnected()) {
                report("disconnected", kind, group, state);
            }
        });
        client.start();
        client.blockUntilConnected();
        report("session", kind, group, Long.toHexString(client.getZookeeperClient().getZooKeeper().getSessionId()));
        return client;
    }

    static void write(CuratorFramework client, int group) {
        for (int number = 0; !stopped; number++) {
            try {
                String path = "/writes/" + group + "/curator-" + number + "-";
                client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath(path, new byte[0]);
                report("written", "curator", group, number);
            } catch (Exception e) {
                report("failed", "curator", group, number);
            }
            try {
                Thread.sleep(interval);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    static void lead(int group) throws Exception {
        LeaderLatch latch = new LeaderLatch(connect("latch", group, new RetryForever(100)), "/latches/" + group);
        latch.addListener(new LeaderLatchListener() {
            @Override
            public void isLeader() {}

            @Override
            public void notLeader() {
                report("revoked", "latch", group, "-");
            }
        });
        latch.start();
        latch.await();
    }

    static void watch(int group) throws Exception {
        Watcher watcher = event -> {
            if (event.getType() == Watcher.Event.EventType.NodeCreated) {
                report("event", "watcher", group, event.getPath().substring(event.getPath().lastIndexOf('/') + 1));
            }
        };
        CuratorFramework client = connect("watcher", group, new RetryForever(100));
        client.watchers().add().withMode(AddWatchMode.PERSISTENT_RECURSIVE).usingWatcher(watcher).forPath("/writes/" + group);
    }
}
