/*
 * Replication for nullserver: the least work that Zab's broadcast needs. The last server leads.
 *
 * A write is forwarded, proposed, logged, acknowledged and committed. One turn of the event loop makes one batch: one
 * send to each peer, then one synchronous write. Acknowledgements and commits are cumulative. There are no threads,
 * timers, elections, snapshots or recovery, and a server exits when it loses a peer.
 */
#include "nullserver.h"
#include <fcntl.h>
#include <sys/mman.h>

enum { MAX_SERVERS = 5, BLOCK = 4096, HUGE_PAGE = 2 << 20, STAGE_BYTES = 16 << 20, LOG_BYTES = 64 << 20 };
enum { FORWARD, PROPOSAL, ACK, COMMIT };

/*
 * Offsets in a packet, which starts with its length. ACK and COMMIT end after the index. A proposal is logged as it is.
 * It is padded to the size of ZooKeeper's record of a setData: 57 bytes and the request without its xid and opcode.
 */
enum { AT_TYPE = 4, AT_ORIGIN = 5, AT_INDEX = 6, AT_SESSION = 14, AT_CHECKSUM = 22, AT_REQUEST = 49 };

static int self, servers, n_peers;
static conn_t *peers[MAX_SERVERS];    /* the followers, or the leader */
static u64 acked[MAX_SERVERS];        /* by peer */
static u64 proposed, durable, committed;
static queue_t uncommitted;           /* proposals */
static queue_t waiting;               /* the connection of each uncommitted request that came from this server */

static int log_fd;
static u8 *stage;                     /* the log's last partial block, then the batch */
static size_t staged;
static off_t stage_offset;

static bool leads(void) { return self == servers; }

static void write_stage(size_t n, off_t offset)
{
    if (pwrite(log_fd, stage, n, offset) != (ssize_t)n) die("writing the log");
}

/* The log is a ring of blocks that are already written, so that no sync has to update the file's metadata. */
static void log_open(const char *path)
{
    log_fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_DSYNC, 0644);
    if (log_fd < 0) die(path);
    if (fcntl(log_fd, F_SETFL, O_DIRECT)) perror("nullserver: using the page cache: O_DIRECT");
    stage = need(aligned_alloc(HUGE_PAGE, STAGE_BYTES));
    madvise(stage, STAGE_BYTES, MADV_HUGEPAGE);    /* a direct write from contiguous memory takes fewer disk requests */
    memset(stage, 0, STAGE_BYTES);
    for (off_t at = 0; at < LOG_BYTES; at += STAGE_BYTES) write_stage(STAGE_BYTES, at);
}

static void log_sync(void)
{
    size_t tail = staged % BLOCK, whole = staged - tail, padded = whole + (tail ? BLOCK : 0);
    memset(stage + staged, 0, padded - staged);
    if (stage_offset + padded > LOG_BYTES) stage_offset = 0;
    write_stage(padded, stage_offset);
    memmove(stage, stage + whole, tail);
    stage_offset += (off_t)whole;
    staged = tail;
    durable = proposed;
}

static void log_append(const u8 *proposal, size_t n)
{
    if (staged + n > STAGE_BYTES) log_sync();
    memcpy(stage + staged, proposal, n);
    staged += n;
    proposed++;
}

/* Fletcher's sums over words: about the cost of a vectorized Adler-32. */
static u64 checksum(const u8 *p, size_t n)
{
    u64 a = 1, b = 0;
    for (; n >= 8; p += 8, n -= 8) b += a += get64(p);
    while (n--) b += a += *p++;
    return a ^ b;
}

static void send_to_peers(const u8 *packet, size_t n)
{
    for (int i = 0; i < n_peers; i++) {
        push(&peers[i]->out, packet, n);
        flush_soon(peers[i]);
    }
}

static void send_index(u8 type, u64 index)
{
    u8 packet[AT_INDEX + 8] = { [AT_TYPE] = type };
    put32(packet, sizeof packet - 4);
    put64(packet + AT_INDEX, index);
    send_to_peers(packet, sizeof packet);
}

/* `packet` is the last one in `uncommitted`. */
static void propose(u8 *packet, size_t n)
{
    packet[AT_TYPE] = PROPOSAL;
    put64(packet + AT_INDEX, proposed + 1);
    put64(packet + AT_CHECKSUM, checksum(packet, n));
    send_to_peers(packet, n);
    log_append(packet, n);
}

static void apply_through(u64 index)
{
    for (; committed < index; committed++) {
        u32 n = 4 + get32(front(&uncommitted));
        const u8 *packet = pop(&uncommitted, n);
        conn_t *c = NULL;
        if (packet[AT_ORIGIN] == self) memcpy(&c, pop(&waiting, sizeof c), sizeof c);
        apply(c, packet + AT_REQUEST, n - AT_REQUEST);
    }
}

static bool on_quorum(u64 index)
{
    int copies = durable >= index;
    for (int i = 0; i < n_peers; i++) copies += acked[i] >= index;
    return copies > servers / 2;
}

static void commit(void)
{
    u64 index = committed;
    while (on_quorum(index + 1)) index++;
    if (index == committed) return;
    send_index(COMMIT, index);
    apply_through(index);
}

void replica_submit(conn_t *c, const u8 *request, u32 len)
{
    u32 n = AT_REQUEST + len;
    queue_t *q = leads() ? &uncommitted : &peers[0]->out;
    u8 *packet = memset(reserve(q, n), 0, AT_REQUEST);
    q->len += n;
    put32(packet, n - 4);
    packet[AT_TYPE] = FORWARD;
    packet[AT_ORIGIN] = (u8)self;
    put64(packet + AT_SESSION, (u64)c->sid);
    memcpy(packet + AT_REQUEST, request, len);
    push(&waiting, &c, sizeof c);
    if (leads()) propose(packet, n);
    else flush_soon(peers[0]);
}

void replica_receive(conn_t *from, const u8 *packet, u32 n)
{
    switch (packet[AT_TYPE]) {
    case FORWARD: propose(push(&uncommitted, packet, n), n); break;
    case PROPOSAL: log_append(push(&uncommitted, packet, n), n); break;
    case ACK: acked[from->peer - 1] = get64(packet + AT_INDEX); break;
    case COMMIT: apply_through(get64(packet + AT_INDEX)); break;
    }
}

void replica_end_turn(void)
{
    if (leads()) commit();
    if (durable == proposed) return;
    flush_all();    /* first, so that the servers write at the same time */
    log_sync();
    if (leads()) commit();
    else send_index(ACK, durable);
}

static int connect_to_leader(int port)
{
    struct sockaddr_in a = loopback(port);
    for (int tries = 0; tries < 3000; tries++, usleep(10000)) {
        int fd = tcp_socket();
        if (!connect(fd, (struct sockaddr *)&a, sizeof a)) return fd;
        close(fd);
    }
    die("connecting to the leader");
}

void replica_start(int id, int size, int leader_port, const char *log_path)
{
    self = id;
    servers = size;
    errno = EINVAL;
    if (id < 1 || id > size || size > MAX_SERVERS || (size > 1 && !leader_port)) die("--id, --servers or --leader-port");
    log_open(log_path);
    if (servers == 1) return;
    int listener = leads() ? listen_on(leader_port) : -1;
    n_peers = leads() ? servers - 1 : 1;
    for (int i = 0; i < n_peers; i++) {
        int fd = leads() ? accept(listener, NULL, NULL) : connect_to_leader(leader_port);
        if (fd < 0 || fcntl(fd, F_SETFL, O_NONBLOCK)) die("connecting to a peer");
        peers[i] = adopt(fd);
        peers[i]->peer = i + 1;
    }
    if (leads()) close(listener);
}
