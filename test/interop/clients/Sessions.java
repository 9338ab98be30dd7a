import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.HostProvider;

/**
 * Opens args[1] sessions at each server of the connect string args[0], each with an ephemeral node. For each line of
 * standard input, it writes those nodes, and prints "= N" with the number of sessions that still own theirs.
 */
public class Sessions {
    /** Tries the servers in their order, so that the first one is known. */
    static class InOrder implements HostProvider {
        final String[] servers;
        int next;

        InOrder(String[] servers, int first) {
            this.servers = servers;
            next = first;
        }

        public int size() {
            return servers.length;
        }

        public InetSocketAddress next(long spinDelay) {
            String[] parts = servers[next++ % servers.length].split(":");
            return new InetSocketAddress(parts[0], Integer.parseInt(parts[1]));
        }

        public void onConnected() {}

        public boolean updateServerList(Collection<InetSocketAddress> addresses, InetSocketAddress current) {
            return false;
        }
    }

    static boolean owns(ZooKeeper zk, String path) throws Exception {
        while (true) {
            try {
                return zk.setData(path, null, -1).getEphemeralOwner() == zk.getSessionId();
            } catch (KeeperException.ConnectionLossException e) {
                Thread.sleep(20);
            } catch (KeeperException.SessionExpiredException | KeeperException.NoNodeException e) {
                return false;
            }
        }
    }

    /** args[2] is the session timeout in milliseconds. */
    public static void main(String[] args) throws Exception {
        String[] servers = args[0].split(",");
        List<ZooKeeper> sessions = new ArrayList<>();
        for (int i = 0; i < servers.length * Integer.parseInt(args[1]); i++) {
            ZooKeeper zk = new ZooKeeper(args[0], Integer.parseInt(args[2]), event -> {}, false, new InOrder(servers, i));
            zk.create("/java-" + i, null, Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL);
            sessions.add(zk);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            int owners = 0;
            for (int i = 0; i < sessions.size(); i++) {
                owners += owns(sessions.get(i), "/java-" + i) ? 1 : 0;
            }
            System.out.println("= " + owners);
        }
    }
}
