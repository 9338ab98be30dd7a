import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.management.OperatingSystemMXBean;
import java.io.*;
import java.lang.management.ManagementFactory;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.function.Function;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.*;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.*;
import org.apache.curator.retry.BoundedExponentialBackoffRetry;
import org.apache.zookeeper.CreateMode;

/** The workloads of workloads.ts with Curator. side.ts describes the protocol. An instance is one trial. */
public class CuratorSide {
    interface Task { void run() throws Exception; }
    interface Call<T> { void run(T object, int i) throws Exception; }

    static final int WRITER = 1_000_000;
    static final ObjectMapper JSON = new ObjectMapper();
    static final BoundedExponentialBackoffRetry RETRY = new BoundedExponentialBackoffRetry(10, 1000, 29);
    static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in));
    static final ExecutorService THREADS = Executors.newCachedThreadPool();

    String path;
    int size;
    final List<CuratorFramework> clients = new ArrayList<>();
    final List<Closeable> opened = new ArrayList<>();
    final Set<Object> results = ConcurrentHashMap.newKeySet();
    final AtomicInteger held = new AtomicInteger();
    Task verify = () -> expect("distinct results", results.size(), size);

    /** Returns the part to measure. */
    Task prepare(String name) throws Exception {
        var done = new CountDownLatch(size);
        switch (name) {
            case "mutex":
                return threads(c -> new InterProcessMutex(c, path), (mutex, i) -> lock(mutex, i, 1, 1));
            case "read-write-lock":
                return threads(c -> new InterProcessReadWriteLock(c, path), (locks, i) -> {
                    if (i % 10 == 0) lock(locks.writeLock(), i, WRITER, WRITER);
                    else lock(locks.readLock(), i, 1, WRITER);
                });
            case "semaphore":
                return threads(c -> new InterProcessSemaphoreV2(c, path, 5), (semaphore, i) -> {
                    try (Lease lease = semaphore.acquire()) { hold(i, 1, 5); }
                });
            case "leader-election":
                return threads(c -> c, (c, i) -> {
                    // Runs the selector's task on this thread, until it has resigned.
                    var tasks = new LinkedBlockingQueue<Runnable>();
                    var executor = new ThreadPoolExecutor(0, 1, 0, TimeUnit.SECONDS, tasks, task -> null);
                    try (var selector = new LeaderSelector(c, path, executor, new LeaderSelectorListenerAdapter() {
                        public void takeLeadership(CuratorFramework client) { hold(i, 1, 1); }
                    })) {
                        selector.start();
                        tasks.take().run();
                    }
                });
            case "leader-latch":
                return threads(c -> c, (c, i) -> {
                    try (var latch = new LeaderLatch(c, path)) {
                        latch.start();
                        latch.await();
                        hold(i, 1, 1);
                    }
                });
            case "queue-offer":
                verify = () -> expectChildren(size);
                return threads(c -> new SimpleDistributedQueue(c, path), (queue, i) -> queue.offer(("" + i).getBytes()));
            case "queue-take", "queue-wait":
                return threads(c -> new SimpleDistributedQueue(c, path), (queue, i) -> results.add(new String(queue.take())));
            case "counter":
                return threads(c -> new DistributedAtomicLong(c, path, RETRY), (counter, i) -> {
                    AtomicValue<Long> value;
                    do value = counter.increment(); while (!value.succeeded());
                    if (value.postValue() <= size) results.add(value.postValue());
                });
            case "shared-value":
                return threads(c -> {
                    var count = new SharedCount(c, path, 0);
                    orExit(count::start);
                    opened.add(count);
                    return count;
                }, (count, i) -> {
                    VersionedValue<Integer> old;
                    do old = count.getVersionedValue(); while (!count.trySetCount(old, old.getValue() + 1));
                    if (old.getValue() < size) results.add(old.getValue());
                });
            case "double-barrier":
                verify = () -> expectChildren(0);
                return threads(c -> c, (c, i) -> {
                    var barrier = new DistributedDoubleBarrier(c, path, size);
                    barrier.enter();
                    if (held.getAndIncrement() == 0) expectChildren(size + 1);
                    done.countDown();
                    done.await();
                    barrier.leave();
                });
            case "persistent-node", "registered-service":
                verify = () -> expectChildren(size);
                return () -> {
                    var nodes = new ArrayList<PersistentNode>();
                    for (int i = 0; i < size; i++) {
                        byte[] data = name.equals("persistent-node") ? ("" + i).getBytes()
                            : JSON.writeValueAsBytes(Map.of("name", "items", "id", "" + i, "serviceType", "DYNAMIC"));
                        nodes.add(node(clients.get(i % clients.size()), "" + i, data));
                    }
                    for (var node : nodes) node.waitForInitialCreate(1, TimeUnit.DAYS);
                };
            case "tree-cache-load", "group-member-load", "services-load":
                return () -> load(name, 1, size);
            case "tree-cache-changes", "group-member-changes", "services-changes":
                return load(name, 2, size + 1)::await;
            default:
                throw new IllegalArgumentException(name);
        }
    }

    /** Loads a cache in each session. The result opens when all have seen the item that follows the updates. */
    CountDownLatch load(String name, int port, int items) throws Exception {
        var loaded = new CountDownLatch(clients.size());
        var changed = new CountDownLatch(clients.size());
        var caches = new ArrayList<CuratorCache>();
        String last = String.format("%s/qn-%010d", path, size);
        for (var client : clients) {
            if (name.startsWith("group")) node(client, "" + caches.size(), new byte[0]).waitForInitialCreate(1, TimeUnit.DAYS);
            var instances = new HashMap<String, Object>();
            var cache = CuratorCache.build(client, path);
            cache.listenable().addListener(CuratorCacheListener.builder().forCreatesAndChanges((old, node) -> {
                if (name.startsWith("services")) orExit(() -> instances.put(node.getPath(), JSON.readTree(node.getData())));
                if (node.getPath().equals(last)) changed.countDown();
            }).forInitialized(loaded::countDown).build());
            cache.start();
            caches.add(cache);
        }
        opened.addAll(caches);
        verify = () -> caches.forEach(cache ->
            expect("items", cache.stream().filter(n -> new String(n.getData()).contains("\"port\":" + port)).count(), items));
        loaded.await();
        return changed;
    }

    PersistentNode node(CuratorFramework client, String id, byte[] data) {
        var node = new PersistentNode(client, CreateMode.EPHEMERAL, false, path + "/" + id, data);
        opened.add(node);
        node.start();
        return node;
    }

    /** Makes an object in each session, and parks a thread for each call. */
    <T> Task threads(Function<CuratorFramework, T> make, Call<T> call) throws Exception {
        List<T> objects = clients.stream().map(make).toList();
        CountDownLatch parked = new CountDownLatch(size), start = new CountDownLatch(1), done = new CountDownLatch(size);
        for (int n = 0; n < size; n++) {
            int i = n;
            THREADS.execute(() -> orExit(() -> {
                parked.countDown();
                start.await();
                call.run(objects.get(i % objects.size()), i);
                done.countDown();
            }));
        }
        parked.await();
        return () -> {
            start.countDown();
            done.await();
        };
    }

    void lock(InterProcessLock lock, int i, int weight, int capacity) throws Exception {
        lock.acquire();
        hold(i, weight, capacity);
        lock.release();
    }

    void hold(int i, int weight, int capacity) {
        if (held.addAndGet(weight) > capacity) throw new AssertionError("too many holders");
        Thread.yield();
        held.addAndGet(-weight);
        results.add(i);
    }

    void expectChildren(int count) throws Exception {
        var stat = clients.get(0).checkExists().forPath(path);
        expect("children", stat == null ? 0 : stat.getNumChildren(), count);
    }

    static void expect(String what, long actual, long expected) {
        if (actual != expected) throw new AssertionError(actual + " " + what + ", expected " + expected);
    }

    static void orExit(Task task) {
        try {
            task.run();
        } catch (Throwable error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    static String step(String result) throws IOException {
        System.out.println("ok " + result);
        return Objects.requireNonNull(INPUT.readLine(), "the input has ended");
    }

    static String measure(Task task) throws Exception {
        var system = (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
        AtomicLong last = new AtomicLong(System.nanoTime()), stall = new AtomicLong();
        Runnable tick = () -> stall.accumulateAndGet(System.nanoTime() - last.getAndSet(System.nanoTime()), Math::max);
        var timer = Executors.newSingleThreadScheduledExecutor();
        timer.scheduleWithFixedDelay(tick, 5, 5, TimeUnit.MILLISECONDS);
        long before = system.getProcessCpuTime();
        System.out.println("ok ");
        task.run();
        long cpu = system.getProcessCpuTime() - before;
        tick.run();
        timer.shutdown();
        return cpu / 1e6 + " " + stall.get() / 1e6;
    }

    void trial(String address, String name, int sessions) throws Exception {
        String[] words = step("").split(" ");
        path = words[0];
        size = Integer.parseInt(words[1]);
        while (clients.size() < sessions) {
            var client = CuratorFrameworkFactory.builder().connectString(address).sessionTimeoutMs(60_000)
                .ensembleTracker(false).retryPolicy(RETRY).build();
            client.start();
            client.blockUntilConnected();
            clients.add(client);
        }
        Task task = prepare(name);
        step("");
        step(measure(task));
        verify.run();
        opened.addAll(clients);
        for (var object : opened) object.close();
    }

    public static void main(String[] args) {
        for (;;) orExit(() -> new CuratorSide().trial(args[0], args[1], Integer.parseInt(args[2])));
    }
}
