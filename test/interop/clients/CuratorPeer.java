import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.AtomicValue;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.curator.retry.RetryNTimes;

/**
 * Runs Curator's recipes on command. Reads "ID VERB PATH [ARGUMENT]" per line, answers "ID ok VALUE" or "ID
 * failed WHY". Commands for one path run on one thread, since Curator's locks belong to threads.
 */
public class CuratorPeer {
    static CuratorFramework client;
    static final Map<String, Object> held = new HashMap<>();

    static Object run(String verb, String path, String argument) throws Exception {
        switch (verb) {
            case "lock":
                InterProcessMutex mutex = new InterProcessMutex(client, path);
                mutex.acquire();
                return keep(path, (AutoCloseable) mutex::release);
            case "write":
                InterProcessReadWriteLock locks = new InterProcessReadWriteLock(client, path);
                locks.writeLock().acquire();
                return keep(path, (AutoCloseable) () -> locks.writeLock().release());
            case "permit":
                Lease lease = new InterProcessSemaphoreV2(client, path, Integer.parseInt(argument)).acquire();
                return keep(path, lease);
            case "lead":
                LeaderLatch latch = new LeaderLatch(client, path, argument);
                latch.start();
                latch.await();
                return keep(path, latch);
            case "join":
                GroupMember member = new GroupMember(client, path, argument, "java".getBytes());
                member.start();
                return keep(path, member);
            case "members":
                Map<String, String> members = new TreeMap<>();
                ((GroupMember) held.get(path)).getCurrentMembers().forEach((id, data) -> members.put(id, new String(data)));
                return members;
            case "release":
                ((AutoCloseable) held.remove(path)).close();
                return "";
            case "offer":
                return new SimpleDistributedQueue(client, path).offer(argument.getBytes());
            case "take":
                return new String(new SimpleDistributedQueue(client, path).take());
            case "enter":
                DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, path, Integer.parseInt(argument));
                barrier.enter();
                held.put(path, barrier);
                return "";
            case "leave":
                ((DistributedDoubleBarrier) held.remove(path)).leave();
                return "";
            case "add":
                AtomicValue<Long> sum =
                        new DistributedAtomicLong(client, path, new RetryNTimes(1000, 1)).add(Long.parseLong(argument));
                if (!sum.succeeded()) throw new IllegalStateException("not added");
                return sum.postValue();
            case "count":
                SharedCount count = new SharedCount(client, path, 0);
                count.start();
                count.setCount(Integer.parseInt(argument));
                count.close();
                return "";
            default:
                throw new IllegalArgumentException(verb);
        }
    }

    static String keep(String path, Object what) {
        held.put(path, what);
        return "";
    }

    static synchronized void answer(String line) {
        System.out.println(line);
        System.out.flush();
    }

    public static void main(String[] args) throws Exception {
        client = CuratorFrameworkFactory.newClient(args[0], 10_000, 5_000, new ExponentialBackoffRetry(50, 12, 1000));
        client.start();
        client.blockUntilConnected();
        Map<String, ExecutorService> threads = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ", 4);
            threads.computeIfAbsent(words[2], path -> Executors.newSingleThreadExecutor()).execute(() -> {
                try {
                    answer(words[0] + " ok " + run(words[1], words[2], words.length > 3 ? words[3] : ""));
                } catch (Throwable e) {
                    answer(words[0] + " failed " + e);
                }
            });
        }
        Runtime.getRuntime().halt(0);
    }
}
