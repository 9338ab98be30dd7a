/*
 * zkload - a neutral load generator for servers that speak the ZooKeeper
 * client protocol.
 *
 * One thread, epoll, raw non-blocking sockets, its own wire encoding. It is
 * meant to cost much less CPU per operation than any server it drives, and it
 * reports its own CPU use so that a run limited by the generator can be seen.
 *
 * Modes: load (default), --watchers, --connect-storm, --lock, --preload, --rm-root.
 * See bench/README.md. Exit codes:
 *   0 good   1 usage   2 connection failed or closed by the server
 *   3 replies that were wrong (errors or protocol violations)
 *   4 time-out, or nothing was measured
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <math.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define ZKLOAD_VERSION "1.0"

typedef uint8_t u8;
typedef uint32_t u32;
typedef uint64_t u64;
typedef int32_t i32;
typedef int64_t i64;

#define NS 1000000000LL
#define MS 1000000LL
#define MAX_HOSTS 32
#define MAX_PIDS 64
#define MAX_FRAME (128u << 20)
#define READ_ROOM (128u << 10)
#define MAX_SECONDS_SERIES 4096

/* ------------------------------------------------------------ protocol -- */

enum {
    OP_CREATE = 1, OP_DELETE = 2, OP_EXISTS = 3, OP_GETDATA = 4,
    OP_SETDATA = 5, OP_GETCHILDREN = 8, OP_SYNC = 9, OP_PING = 11,
    OP_MULTI = 14, OP_ADDWATCH = 106, OP_CLOSE = -11
};
enum { XID_NOTIFY = -1, XID_PING = -2 };
enum { ZNONODE = -101, ZNODEEXISTS = -110, ZNOTEMPTY = -111 };
enum { EV_DELETED = 2, EV_DATA_CHANGED = 3, STATE_SYNC_CONNECTED = 3 };
#define STAT_LEN 68

static inline u8 *put32(u8 *p, u32 v) { v = __builtin_bswap32(v); memcpy(p, &v, 4); return p + 4; }
static inline u8 *put64(u8 *p, u64 v) { v = __builtin_bswap64(v); memcpy(p, &v, 8); return p + 8; }
static inline u8 *putbuf(u8 *p, const void *b, u32 n) { p = put32(p, n); memcpy(p, b, n); return p + n; }
static inline u32 get32(const u8 *p) { u32 v; memcpy(&v, p, 4); return __builtin_bswap32(v); }
static inline u64 get64(const u8 *p) { u64 v; memcpy(&v, p, 8); return __builtin_bswap64(v); }

/* one ACL: everything for world:anyone */
static u8 *put_open_acl(u8 *p)
{
    p = put32(p, 1);
    p = put32(p, 31);
    p = putbuf(p, "world", 5);
    return putbuf(p, "anyone", 6);
}
#define OPEN_ACL_LEN (4 + 4 + 4 + 5 + 4 + 6)

/* ---------------------------------------------------------------- time -- */

static i64 now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (i64)t.tv_sec * NS + t.tv_nsec;
}

/* ----------------------------------------------------------- histogram -- */
/* Log-linear: 128 steps per power of two, so at most 0.8 % error. */

#define H_SLOTS 5120
typedef struct { u64 n, ok, err; u64 sum, max, min; u64 slot[H_SLOTS]; } hist_t;

static inline unsigned h_index(u64 v)
{
    if (v < 256) return (unsigned)v;
    int e = 63 - __builtin_clzll(v) - 7;
    unsigned i = ((unsigned)e << 7) + (unsigned)(v >> e);
    return i < H_SLOTS ? i : H_SLOTS - 1;
}
static double h_value(unsigned i)
{
    if (i < 256) return i;
    int e = (int)(i >> 7) - 1;
    u64 lo = (u64)((i & 127) + 128) << e;
    return (double)lo + (double)(1ULL << e) / 2;
}
static inline void h_add(hist_t *h, u64 v)
{
    if (!h->n || v < h->min) h->min = v;
    if (v > h->max) h->max = v;
    h->n++;
    h->sum += v;
    h->slot[h_index(v)]++;
}
static double h_quantile(const hist_t *h, double q)
{
    if (!h->n) return 0;
    u64 want = (u64)ceil(q * (double)h->n), seen = 0;
    if (want < 1) want = 1;
    for (unsigned i = 0; i < H_SLOTS; i++) {
        seen += h->slot[i];
        if (seen >= want) {
            double v = h_value(i);
            return v > (double)h->max ? (double)h->max : v;
        }
    }
    return (double)h->max;
}

/* --------------------------------------------------------------- kinds -- */

enum {
    K_READ, K_EXISTS, K_CHILDREN, K_WRITE, K_CREATE, K_DELETE, K_SYNC, K_SYNCREAD, K_MULTI,
    K_NOTIFY, K_REARM, K_CONNECT, K_CLOSE, K_PRELOAD, K_ACQUIRE, K_COUNT,
    /* not measured */
    A_CALL = 64, A_BULK, A_RM, A_FINAL, A_FINALSYNC, A_POKE, A_LOCK, A_READSYNC
};
static const char *const kind_name[K_COUNT] = {
    "read", "exists", "children", "write", "create", "delete", "sync", "syncread", "multi",
    "notify", "rearm", "connect", "close", "preload", "acquire"
};
static hist_t kinds[K_COUNT];

/* ------------------------------------------------------------- options -- */

static struct {
    int sessions, depth, nodes, value, value_min, watchers, watch_nodes, storm, storm_conc;
    int open_conc, sync_every, multi_ops, multi, timeout_ms, fanout;
    long preload;
    double seconds, warmup, rate, connect_timeout, stall, poke;
    int w[K_COUNT];      /* weights of the mix */
    int wsum;
    bool json, kv, keep, persistent, ephemeral, no_final_check, quiet;
    const char *root, *rm_root, *mix;
} opt = {
    .sessions = 1, .depth = 1, .nodes = 1000, .value = 100, .watch_nodes = 1,
    .storm_conc = 32, .open_conc = 64, .multi_ops = 4, .timeout_ms = 30000,
    .fanout = 1000, .seconds = 5, .warmup = 2, .connect_timeout = 30,
    .stall = 20, .mix = "read=100"
};

enum { M_LOAD, M_WATCH, M_STORM, M_PRELOAD, M_RMROOT, M_LOCK };
static const char *const mode_name[] = { "load", "watch", "connect-storm", "preload", "rm-root", "lock" };
static int mode = M_LOAD;

/* --------------------------------------------------------- connections -- */

enum { ST_IDLE, ST_CONNECTING, ST_HANDSHAKE, ST_READY, ST_CLOSING, ST_CLOSED, ST_RETRY };

typedef struct { i64 t0; u64 aux; i32 xid; u32 node; u8 kind; } pend_t;

typedef struct conn {
    int fd, host, idx, attempts, timeout_ms;
    u8 state, want_out, armed, dirty, poker;
    void *tls;
    i32 next_xid;
    i64 t_begin, t_attempt, retry_at, last_tx, last_rx, last_zxid, last_wzxid, sid, t_close;
    u8 *part; size_t part_len, part_cap;
    u8 *out; size_t out_off, out_len, out_cap;
    pend_t *ring; u32 head, cnt, cap;
    u32 read_syncs;       /* of cnt, the syncs that share a slot of --depth with their read */
    u32 ops; u64 rng, ctr;
    i32 *vers;            /* last version this session saw, per node */
    i64 watch_round;      /* the round whose change this session last saw */
} conn_t;

static struct { char name[280]; struct sockaddr_storage sa; socklen_t len; } hosts[MAX_HOSTS];
static int nhosts;

static conn_t **all_conns; static int n_all;
static conn_t *admin;
static conn_t **cs; static int ncs;
static conn_t **pokers; static int n_pokers; static bool poking; static i64 poke_at;

static int ep = -1;
static u8 *scratch; static size_t scratch_cap;

static u64 outstanding;              /* requests without reply, all sessions */
static int g_ready, g_closed, g_retrying;
static u64 silences; static double longest_silence;
static u64 connect_retries, close_no_reply;
static i64 g_last_progress, g_tick_at, g_ping_at;
static volatile sig_atomic_t g_stop;
static bool issuing, measuring;
static bool count_connects;

/* verification counters */
static struct { u64 xid, zxid, version, data, path, watch, session, final, malformed; } viol;
static u64 err_by_code[1024]; static u64 err_total; static int first_err_code; static const char *first_err_kind;
static char first_viol[256];

/* window */
static i64 win_t0, win_t1, run_t0;
static double win_cpu0, win_cpu1;
static double win_busy0, win_busy1;              /* the whole machine */
static u64 per_second[MAX_SECONDS_SERIES]; static int per_second_n;

/* server processes to account */
static int pids[MAX_PIDS], npids;
static double srv_cpu0, srv_cpu1;
static long srv_rss0, srv_rss1, srv_rss_peak;    /* KiB, summed over pids */
static i64 rss_at;

static char root_path[256]; static u32 root_len;
static bool root_made;
static char *node_paths; static u32 node_plen, node_stride;
static u8 *value_tpl;
static u64 *acked_writes;            /* per node, for the final check */
static u64 write_seq;

static void fatal(int code, const char *fmt, ...) __attribute__((noreturn, format(printf, 2, 3)));
static void fatal(int code, const char *fmt, ...)
{
    va_list ap;
    fflush(stdout);
    fprintf(stderr, "zkload: error: ");
    va_start(ap, fmt);
    vfprintf(stderr, fmt, ap);
    va_end(ap);
    fputc('\n', stderr);
    if (root_made)
        fprintf(stderr, "zkload: nodes may be left under %s (remove: zkload --hosts ... --rm-root %s)\n",
                root_path, root_path);
    _exit(code);
}

static void violation(u64 *ctr, conn_t *c, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
static void violation(u64 *ctr, conn_t *c, const char *fmt, ...)
{
    (*ctr)++;
    if (first_viol[0]) return;
    int n = snprintf(first_viol, sizeof first_viol, "session 0x%llx: ", c ? (unsigned long long)c->sid : 0ULL);
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(first_viol + n, sizeof first_viol - (size_t)n, fmt, ap);
    va_end(ap);
    fprintf(stderr, "zkload: first violation: %s\n", first_viol);
}

static void *xalloc(size_t n)
{
    void *p = calloc(1, n ? n : 1);
    if (!p) fatal(1, "out of memory (%zu bytes)", n);
    return p;
}

static u64 rng_seed(u64 x)
{
    x += 0x9e3779b97f4a7c15ULL;
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9ULL;
    x = (x ^ (x >> 27)) * 0x94d049bb133111ebULL;
    return (x ^ (x >> 31)) | 1;
}
static inline u64 rng_next(u64 *s)
{
    u64 x = *s;
    x ^= x << 13; x ^= x >> 7; x ^= x << 17;
    return *s = x;
}
static inline u32 rng_below(u64 *s, u32 n)
{
    return (u32)(((rng_next(s) >> 32) * (u64)n) >> 32);
}

static void count_error(int err, const char *kind)
{
    unsigned i = (unsigned)-err;
    if (err >= 0 || i >= 1023) i = 1023;
    err_by_code[i]++;
    err_total++;
    if (!first_err_kind) {
        first_err_kind = kind;
        first_err_code = err;
        fprintf(stderr, "zkload: first error reply: code %d on %s\n", err, kind);
    }
}

static inline void record(int k, i64 now, i64 t0, u32 n_ops)
{
    if (!measuring) return;
    hist_t *h = &kinds[k];
    h_add(h, now > t0 ? (u64)(now - t0) : 0);
    h->ok += n_ops;
    i64 s = (now - win_t0) / NS;
    if (s >= 0 && s < MAX_SECONDS_SERIES) {
        bool primary = mode == M_LOAD || (mode == M_WATCH && k == K_NOTIFY) ||
                       (mode == M_STORM && k == K_CLOSE) || mode == M_PRELOAD || mode == M_LOCK;
        if (primary) {
            per_second[s] += n_ops;
            if (s >= per_second_n) per_second_n = (int)s + 1;
        }
    }
}

/* ---------------------------------------------- server CPU and memory -- */

static double pid_cpu(int pid)
{
    char fn[64], buf[2048];
    snprintf(fn, sizeof fn, "/proc/%d/stat", pid);
    int fd = open(fn, O_RDONLY);
    if (fd < 0) fatal(2, "server process %d is gone", pid);
    ssize_t n = read(fd, buf, sizeof buf - 1);
    close(fd);
    if (n <= 0) fatal(2, "server process %d is gone", pid);
    buf[n] = 0;
    char *p = strrchr(buf, ')');
    unsigned long ut = 0, st = 0;
    if (!p || sscanf(p + 2, "%*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu", &ut, &st) != 2)
        fatal(1, "cannot read %s", fn);
    return (double)(ut + st) / (double)sysconf(_SC_CLK_TCK);
}
static long pid_rss(int pid)
{
    char fn[64], buf[4096];
    snprintf(fn, sizeof fn, "/proc/%d/status", pid);
    int fd = open(fn, O_RDONLY);
    if (fd < 0) return 0;
    ssize_t n = read(fd, buf, sizeof buf - 1);
    close(fd);
    if (n <= 0) return 0;
    buf[n] = 0;
    char *p = strstr(buf, "VmRSS:");
    return p ? strtol(p + 6, NULL, 10) : 0;
}
static double srv_cpu(void) { double s = 0; for (int i = 0; i < npids; i++) s += pid_cpu(pids[i]); return s; }
static long srv_rss(void)
{
    long s = 0;
    for (int i = 0; i < npids; i++) s += pid_rss(pids[i]);
    if (s > srv_rss_peak) srv_rss_peak = s;
    return s;
}
static double own_cpu(void)
{
    struct rusage r;
    getrusage(RUSAGE_SELF, &r);
    return (double)r.ru_utime.tv_sec + (double)r.ru_stime.tv_sec +
           (double)(r.ru_utime.tv_usec + r.ru_stime.tv_usec) / 1e6;
}

/* CPU seconds that the machine has spent on anything, hypervisor steal included */
static double machine_busy(void)
{
    char buf[512];
    int fd = open("/proc/stat", O_RDONLY);
    if (fd < 0) return 0;
    ssize_t n = read(fd, buf, sizeof buf - 1);
    close(fd);
    if (n <= 0) return 0;
    buf[n] = 0;
    unsigned long long u, ni, sy, id, io, irq, sirq, st;
    if (sscanf(buf, "cpu %llu %llu %llu %llu %llu %llu %llu %llu", &u, &ni, &sy, &id, &io, &irq, &sirq, &st) != 8) return 0;
    return (double)(u + ni + sy + irq + sirq + st) / (double)sysconf(_SC_CLK_TCK);
}

static void window_begin(void)
{
    memset(kinds, 0, sizeof kinds);
    memset(per_second, 0, sizeof per_second);
    per_second_n = 0;
    srv_rss0 = srv_rss();
    srv_cpu0 = srv_cpu();
    win_busy0 = machine_busy();
    win_cpu0 = own_cpu();
    win_t0 = now_ns();
    measuring = true;
}
static void window_end(void)
{
    measuring = false;
    win_t1 = now_ns();
    win_cpu1 = own_cpu();
    win_busy1 = machine_busy();
    srv_cpu1 = srv_cpu();
    srv_rss1 = srv_rss();
}

/* -------------------------------------------------------------- output -- */

static void ep_ctl(conn_t *c, int op, u32 ev)
{
    struct epoll_event e = { .events = ev, .data = { .ptr = c } };
    if (epoll_ctl(ep, op, c->fd, &e) < 0) fatal(1, "epoll_ctl: %s", strerror(errno));
}

#include "zkload-tls.c"

static void conn_lost(conn_t *c, const char *why);

static void flush_out(conn_t *c)
{
    while (c->out_off < c->out_len) {
        ssize_t n = transport_send(c, c->out + c->out_off, c->out_len - c->out_off);
        if (n < 0) {
            if (errno == EINTR) continue;
            if (errno == EAGAIN) {
                if (!c->want_out) {
                    c->want_out = 1;
                    ep_ctl(c, EPOLL_CTL_MOD, EPOLLIN | EPOLLOUT);
                }
                return;
            }
            conn_lost(c, strerror(errno));
            return;
        }
        c->out_off += (size_t)n;
    }
    c->out_off = c->out_len = 0;
    if (c->want_out) {
        c->want_out = 0;
        ep_ctl(c, EPOLL_CTL_MOD, EPOLLIN);
    }
}

static u8 *out_room(conn_t *c, size_t n)
{
    if (c->out_off && c->out_len + n > c->out_cap) {
        memmove(c->out, c->out + c->out_off, c->out_len - c->out_off);
        c->out_len -= c->out_off;
        c->out_off = 0;
    }
    if (c->out_len + n > c->out_cap) {
        size_t cap = c->out_cap ? c->out_cap : 512;
        while (cap < c->out_len + n) cap *= 2;
        c->out = realloc(c->out, cap);
        if (!c->out) fatal(1, "out of memory");
        c->out_cap = cap;
    }
    return c->out + c->out_len;
}

/* begin a request: returns where its body goes; end it with req_end */
static u8 *req_begin(conn_t *c, i32 op, size_t body_max, u8 **start)
{
    u8 *p = out_room(c, 12 + body_max);
    *start = p;
    p = put32(p + 4, (u32)c->next_xid);
    return put32(p, (u32)op);
}
static void req_end(conn_t *c, u8 *start, u8 *end, u8 kind, u32 node, u64 aux, i64 t0)
{
    put32(start, (u32)(end - start - 4));
    c->out_len += (size_t)(end - start);
    if (c->cnt == c->cap) {
        u32 cap = c->cap ? c->cap * 2 : 8;
        pend_t *r = xalloc(sizeof *r * cap);
        for (u32 i = 0; i < c->cnt; i++) r[i] = c->ring[(c->head + i) & (c->cap - 1)];
        free(c->ring);
        c->ring = r; c->head = 0; c->cap = cap;
    }
    pend_t *q = &c->ring[(c->head + c->cnt) & (c->cap - 1)];
    q->t0 = t0; q->aux = aux; q->xid = c->next_xid; q->node = node; q->kind = kind;
    c->cnt++;
    outstanding++;
    c->next_xid = c->next_xid == INT32_MAX ? 1 : c->next_xid + 1;
    c->last_tx = t0;
}

/* requests */
static void q_path_flag(conn_t *c, i32 op, const char *path, u32 plen, bool flag, u8 kind, u32 node, u64 aux, i64 t0)
{
    u8 *s, *p = req_begin(c, op, 4 + plen + 1, &s);
    p = putbuf(p, path, plen);
    *p++ = flag;
    req_end(c, s, p, kind, node, aux, t0);
}
static void q_sync(conn_t *c, u8 kind, i64 t0)
{
    u8 *s, *p = req_begin(c, OP_SYNC, 4 + root_len, &s);
    p = putbuf(p, root_path, root_len);
    req_end(c, s, p, kind, 0, 0, t0);
}
static void q_create(conn_t *c, const char *path, u32 plen, const void *data, u32 dlen, i32 flags,
                     u8 kind, u32 node, u64 aux, i64 t0)
{
    u8 *s, *p = req_begin(c, OP_CREATE, 4 + plen + 4 + dlen + OPEN_ACL_LEN + 4, &s);
    p = putbuf(p, path, plen);
    p = putbuf(p, data, dlen);
    p = put_open_acl(p);
    p = put32(p, (u32)flags);
    req_end(c, s, p, kind, node, aux, t0);
}
static void q_delete(conn_t *c, const char *path, u32 plen, u8 kind, u32 node, u64 aux, i64 t0)
{
    u8 *s, *p = req_begin(c, OP_DELETE, 4 + plen + 4, &s);
    p = putbuf(p, path, plen);
    p = put32(p, (u32)-1);
    req_end(c, s, p, kind, node, aux, t0);
}
static void q_addwatch(conn_t *c, const char *path, u32 plen, i32 wmode, u8 kind, u32 node, i64 t0)
{
    u8 *s, *p = req_begin(c, OP_ADDWATCH, 4 + plen + 4, &s);
    p = putbuf(p, path, plen);
    p = put32(p, (u32)wmode);
    req_end(c, s, p, kind, node, 0, t0);
}
static void q_close(conn_t *c, i64 t0)
{
    u8 *s, *p = req_begin(c, OP_CLOSE, 0, &s);
    c->t_close = t0;
    c->state = ST_CLOSING;
    req_end(c, s, p, K_CLOSE, 0, 0, t0);
}
static void q_ping(conn_t *c, i64 now)
{
    u8 *p = out_room(c, 12);
    p = put32(p, 8);
    p = put32(p, (u32)XID_PING);
    put32(p, OP_PING);
    c->out_len += 12;
    c->last_tx = now;
}

/* values: 'ZKL1', node, sequence, then filler */
static inline void value_stamp(u8 *v, u32 node, u64 seq)
{
    if (opt.value >= 8) { memcpy(v, "ZKL1", 4); put32(v + 4, node); }
    if (opt.value >= 16) put64(v + 8, seq);
}
/* a node is created with sequence 0 */
static int value_size(u64 seq)
{
    if (!opt.value_min || !seq) return opt.value;
    return opt.value_min + (int)((seq * 0x9e3779b97f4a7c15ull >> 32) % (u32)(opt.value - opt.value_min + 1));
}
static u8 *put_value(u8 *p, u32 node, u64 seq)
{
    int size = value_size(seq);
    u8 *d = put32(p, (u32)size);
    memcpy(d, value_tpl, (size_t)size);
    value_stamp(d, node, seq);
    return d + size;
}
static inline const char *node_path(u32 i) { return node_paths + (size_t)i * node_stride; }

static void q_setdata(conn_t *c, u32 node, u64 seq, u8 kind, i64 t0)
{
    u8 *s, *p = req_begin(c, OP_SETDATA, 4 + node_plen + 4 + (size_t)opt.value + 4, &s);
    p = putbuf(p, node_path(node), node_plen);
    p = put_value(p, node, seq);
    p = put32(p, (u32)-1);
    req_end(c, s, p, kind, node, seq, t0);
}

static u32 fmt_hex(char *o, u64 v, int digits)
{
    for (int i = digits - 1; i >= 0; i--, v >>= 4) o[i] = "0123456789abcdef"[v & 15];
    return (u32)digits;
}
/* path of the node made by a create+delete pair */
static u32 pair_path(const conn_t *c, u64 ctr, char *o)
{
    memcpy(o, root_path, root_len);
    u32 n = root_len;
    o[n++] = '/'; o[n++] = 'c';
    n += fmt_hex(o + n, (u64)c->idx, 5);
    o[n++] = '-';
    n += fmt_hex(o + n, ctr, 10);
    return n;
}

/* multi of setData; the nodes used are drawn again from aux when verifying */
static void q_multi_set(conn_t *c, i64 t0)
{
    int m = opt.multi_ops;
    size_t each = 9 + 4 + node_plen + 4 + (size_t)opt.value + 4;
    u64 seed = rng_next(&c->rng), r = seed;
    u8 *s, *p = req_begin(c, OP_MULTI, each * (size_t)m + 9, &s);
    for (int i = 0; i < m; i++) {
        u32 node = rng_below(&r, (u32)opt.nodes);
        rng_next(&r);
        p = put32(p, OP_SETDATA); *p++ = 0; p = put32(p, (u32)-1);
        p = putbuf(p, node_path(node), node_plen);
        p = put_value(p, node, ++write_seq);
        p = put32(p, (u32)-1);
    }
    p = put32(p, (u32)-1); *p++ = 1; p = put32(p, (u32)-1);
    req_end(c, s, p, K_MULTI, 0, seed, t0);
}

/* one operation of the mix */
static void issue_one(conn_t *c, i64 t0)
{
    u32 k;
    c->ops++;
    if (opt.sync_every && c->ops % (u32)opt.sync_every == 0) { q_sync(c, K_SYNC, t0); return; }
    if (opt.w[K_READ] == opt.wsum) k = K_READ;
    else {
        i32 r = (i32)rng_below(&c->rng, (u32)opt.wsum);
        for (k = 0; k < K_COUNT - 1; k++) if ((r -= opt.w[k]) < 0) break;
    }
    u32 node = rng_below(&c->rng, (u32)opt.nodes);
    switch (k) {
    case K_READ: q_path_flag(c, OP_GETDATA, node_path(node), node_plen, false, K_READ, node, 0, t0); break;
    case K_EXISTS: q_path_flag(c, OP_EXISTS, node_path(node), node_plen, false, K_EXISTS, node, 0, t0); break;
    case K_CHILDREN: q_path_flag(c, OP_GETCHILDREN, root_path, root_len, false, K_CHILDREN, 0, 0, t0); break;
    case K_WRITE: q_setdata(c, node, ++write_seq, K_WRITE, t0); break;
    case K_CREATE: {
        char path[320];
        u64 ctr = ++c->ctr;
        u32 n = pair_path(c, ctr, path);
        q_create(c, path, n, value_tpl, (u32)opt.value, opt.ephemeral ? 1 : 0, K_CREATE, 0, ctr, t0);
        break;
    }
    case K_SYNC: q_sync(c, K_SYNC, t0); break;
    case K_SYNCREAD:
        q_sync(c, A_READSYNC, t0);
        c->read_syncs++;
        q_path_flag(c, OP_GETDATA, node_path(node), node_plen, false, K_SYNCREAD, node, acked_writes[node], t0);
        break;
    case K_MULTI: q_multi_set(c, t0); break;
    default: fatal(1, "bad mix");
    }
}

/* ----------------------------------------------------- replies checked -- */

static int call_err; static u8 *call_body; static u32 call_len; static bool call_done;
static u64 bulk_done; static int bulk_first_err;
static int *rm_result;

static bool get_stat(conn_t *c, const u8 *b, u32 len, const char *what)
{
    if (len != STAT_LEN) {
        violation(&viol.malformed, c, "%s: stat of %u bytes", what, len);
        return false;
    }
    (void)b;
    return true;
}
#define ST_MZXID(s) ((i64)get64((s) + 8))
#define ST_VERSION(s) ((i32)get32((s) + 32))
#define ST_DATALEN(s) ((i32)get32((s) + 52))

static void check_read_version(conn_t *c, u32 node, i32 v)
{
    if (!c->vers) return;
    if (v < c->vers[node])
        violation(&viol.version, c, "node %u read at version %d after version %d was seen", node, v, c->vers[node]);
    else
        c->vers[node] = v;
}
static void check_write_stat(conn_t *c, u32 node, const u8 *st, i64 zxid, bool first_of_txn, int size)
{
    i32 v = ST_VERSION(st);
    i64 mz = ST_MZXID(st);
    if (c->vers) {
        if (v <= c->vers[node])
            violation(&viol.version, c, "node %u written to version %d after version %d was seen", node, v, c->vers[node]);
        else
            c->vers[node] = v;
    }
    if (first_of_txn ? mz <= c->last_wzxid : mz != c->last_wzxid)
        violation(&viol.zxid, c, "write got mzxid 0x%llx after own write 0x%llx", (unsigned long long)mz,
                  (unsigned long long)c->last_wzxid);
    if (mz > zxid)
        violation(&viol.zxid, c, "write of mzxid 0x%llx answered with zxid 0x%llx", (unsigned long long)mz,
                  (unsigned long long)zxid);
    c->last_wzxid = mz;
    if (ST_DATALEN(st) != size)
        violation(&viol.data, c, "dataLength %d after a write of %d bytes", ST_DATALEN(st), size);
    if (acked_writes) acked_writes[node]++;
}

/* a getData reply of one of our nodes; returns the sequence in the value */
static u64 check_data(conn_t *c, u32 node, const u8 *b, u32 len)
{
    i32 n = len >= 4 ? (i32)get32(b) : -2;
    if (n < -1 || len != 4 + (u32)(n < 0 ? 0 : n) + STAT_LEN) {
        violation(&viol.malformed, c, "getData reply of %u bytes, data length %d", len, n);
        return 0;
    }
    const u8 *d = b + 4, *st = d + (n < 0 ? 0 : n);
    u64 seq = n >= 16 ? get64(d + 8) : 0;
    if (n != value_size(seq) || ST_DATALEN(st) != n)
        violation(&viol.data, c, "node %u has %d bytes (stat %d), want %d", node, n, ST_DATALEN(st), value_size(seq));
    else if (n >= 8 && (memcmp(d, "ZKL1", 4) || get32(d + 4) != node))
        violation(&viol.data, c, "node %u holds another node's data", node);
    check_read_version(c, node, ST_VERSION(st));
    return seq;
}

/* `acked`: the writes of the node that any session had seen acknowledged when the sync was sent */
static void check_synced_version(conn_t *c, u32 node, u64 acked, const u8 *b, u32 len)
{
    if (len < STAT_LEN) return;    /* check_data reports it */
    i32 v = ST_VERSION(b + len - STAT_LEN);
    if (v < (i64)acked)
        violation(&viol.version, c, "node %u read at version %d after a sync that followed %llu acknowledged writes",
                  node, v, (unsigned long long)acked);
}

static void check_path(conn_t *c, const u8 *b, u32 len, const char *path, u32 plen, const char *what)
{
    if (len != 4 + plen || get32(b) != plen || memcmp(b + 4, path, plen))
        violation(&viol.path, c, "%s: wrong path in the reply", what);
}

static void check_multi(conn_t *c, u64 seed, const u8 *b, u32 len, i64 zxid, i64 now, i64 t0)
{
    const u8 *e = b + len;
    u64 r = seed;
    int err = 0;
    for (int i = 0; i < opt.multi_ops; i++) {
        u32 node = rng_below(&r, (u32)opt.nodes);
        rng_next(&r);
        if (e - b < 9) { violation(&viol.malformed, c, "multi reply too short"); return; }
        i32 type = (i32)get32(b), herr = (i32)get32(b + 5);
        if (b[4]) { violation(&viol.malformed, c, "multi reply ends early"); return; }
        b += 9;
        if (type == -1) {
            if (e - b < 4) { violation(&viol.malformed, c, "multi reply too short"); return; }
            i32 sub = (i32)get32(b);
            if (!err) err = sub ? sub : herr;
            b += 4;
        } else if (type == OP_SETDATA) {
            if (e - b < STAT_LEN) { violation(&viol.malformed, c, "multi reply too short"); return; }
            check_write_stat(c, node, b, zxid, i == 0, opt.value);
            b += STAT_LEN;
        } else {
            violation(&viol.malformed, c, "multi reply has type %d", type);
            return;
        }
    }
    if (e - b != 9 || !b[4]) violation(&viol.malformed, c, "multi reply does not end with the end header");
    if (err) { count_error(err, "multi"); kinds[K_MULTI].err++; }
    else record(K_MULTI, now, t0, 1);
}

/* --------------------------------------------------------- watch state -- */

static i64 *round_t0; static i64 watch_round; static u64 need_notify, need_arm, need_ack;
static u64 watch_rounds_done;

static void on_watch_event(conn_t *c, const u8 *b, u32 len, i64 now)
{
    if (mode != M_WATCH || c == admin) {
        violation(&viol.watch, c, "a notification that nobody asked for");
        return;
    }
    u32 node = (u32)(c->idx % opt.watch_nodes);
    const char *path = node_path(node);
    if (len != 12 + node_plen || get32(b + 8) != node_plen || memcmp(b + 12, path, node_plen)) {
        violation(&viol.path, c, "notification with a wrong path");
        return;
    }
    i32 type = (i32)get32(b), state = (i32)get32(b + 4);
    if (type != EV_DATA_CHANGED || state != STATE_SYNC_CONNECTED) {
        violation(&viol.watch, c, "notification of type %d state %d", type, state);
        return;
    }
    if (!c->armed || c->watch_round >= watch_round) {
        violation(&viol.watch, c, "a second notification for one change");
        return;
    }
    c->watch_round = watch_round;
    record(K_NOTIFY, now, round_t0[node], 1);
    need_notify--;
    if (!opt.persistent) {
        c->armed = 0;
        q_path_flag(c, OP_GETDATA, path, node_plen, true, K_REARM, node, (u64)watch_round, now);
    }
}

/* -------------------------------------------------------------- frames -- */

static void on_frame(conn_t *c, const u8 *f, u32 len, i64 now);
static void lock_on_reply(conn_t *c, i32 op, i32 err, const u8 *b, u32 len, i64 now);
static void lock_on_event(conn_t *c, const u8 *b, u32 len, i64 now);

static void conn_close_fd(conn_t *c)
{
    transport_close(c);
    if (c->fd >= 0) close(c->fd);
    c->fd = -1;
    outstanding -= c->cnt;
    c->cnt = c->head = 0;
    c->part_len = c->out_len = c->out_off = 0;
    c->want_out = 0;
    c->dirty = 0;
}

/*
 * Each round of a storm on loopback comes from an address of its own, so that no connection meets an earlier one in
 * TIME_WAIT. Closing with a reset would do that too, but would send the server down its error path.
 */
static u32 storm_source;

static void next_storm_source(void) { storm_source = 0x7f400000 | (u32)(now_ns() / MS & 0x3fffff); }

static void bind_storm_source(const conn_t *c)
{
    const struct sockaddr_in *to = (const struct sockaddr_in *)&hosts[c->host].sa;
    if (to->sin_family != AF_INET || ntohl(to->sin_addr.s_addr) >> 24 != IN_LOOPBACKNET) return;
    struct sockaddr_in from = { .sin_family = AF_INET, .sin_addr = { htonl(storm_source) } };
    setsockopt(c->fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){ 1 }, sizeof(int));
    if (bind(c->fd, (struct sockaddr *)&from, sizeof from)) fatal(1, "bind: %s", strerror(errno));
}

static void conn_begin(conn_t *c)
{
    c->fd = socket(hosts[c->host].sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (c->fd < 0) fatal(1, "socket: %s (raise ulimit -n?)", strerror(errno));
    int one = 1;
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    if (storm_source) bind_storm_source(c);
    c->state = ST_CONNECTING;
    c->t_attempt = now_ns();
    c->part_len = c->out_len = c->out_off = 0;
    c->cnt = c->head = 0;
    c->want_out = 0;
    int r = connect(c->fd, (struct sockaddr *)&hosts[c->host].sa, hosts[c->host].len);
    if (r < 0 && errno != EINPROGRESS) {
        conn_lost(c, strerror(errno));
        return;
    }
    ep_ctl(c, EPOLL_CTL_ADD, EPOLLIN | EPOLLOUT);
}

static void conn_open(conn_t *c, int host)
{
    c->host = host;
    c->attempts = 0;
    c->next_xid = 1;
    c->last_zxid = 0;
    c->last_wzxid = 0;
    c->sid = 0;
    c->t_begin = now_ns();
    conn_begin(c);
}

static void conn_lost(conn_t *c, const char *why)
{
    i64 now = now_ns();
    switch (c->state) {
    case ST_CONNECTING:
    case ST_HANDSHAKE:
        /* refused, or a server that does not serve yet (no leader): try again */
        conn_close_fd(c);
        connect_retries++;
        if ((double)(now - c->t_begin) / 1e9 > opt.connect_timeout)
            fatal(2, "no session from %s within %g s (%d attempts, last: %s)", hosts[c->host].name,
                  opt.connect_timeout, c->attempts + 1, why);
        c->attempts++;
        if (nhosts > 1 && c->attempts % 4 == 0) c->host = (c->host + 1) % nhosts;
        c->state = ST_RETRY;
        c->retry_at = now + (c->attempts < 5 ? 50 * MS : 250 * MS);
        g_retrying++;
        return;
    case ST_CLOSING:
        close_no_reply++;
        conn_close_fd(c);
        c->state = ST_CLOSED;
        g_closed++;
        return;
    case ST_READY:
        fatal(2, "%s closed session 0x%llx (%s) with %u requests outstanding", hosts[c->host].name,
              (unsigned long long)c->sid, why, c->cnt);
    default:
        return;
    }
}

static void send_connect(conn_t *c)
{
    u8 *p = out_room(c, 64), *s = p;
    static const u8 nopw[16];
    p = put32(p + 4, 0);
    p = put64(p, 0);
    p = put32(p, (u32)opt.timeout_ms);
    p = put64(p, 0);
    p = putbuf(p, nopw, 16);
    *p++ = 0;
    put32(s, (u32)(p - s - 4));
    c->out_len += (size_t)(p - s);
    c->state = ST_HANDSHAKE;
    ep_ctl(c, EPOLL_CTL_MOD, EPOLLIN);
    flush_out(c);
}

static void on_handshake(conn_t *c, const u8 *f, u32 len, i64 now)
{
    u32 pw = len >= 20 ? get32(f + 16) : 0;
    if (len < 36 || pw != 16 || (len != 36 && len != 37))
        violation(&viol.malformed, c, "connect reply of %u bytes, password of %u", len, pw);
    if (len < 16) { conn_lost(c, "bad connect reply"); return; }
    c->timeout_ms = (i32)get32(f + 4);
    c->sid = (i64)get64(f + 8);
    if (c->timeout_ms <= 0 || c->sid == 0) { conn_lost(c, "session refused"); return; }
    c->state = ST_READY;
    c->last_rx = c->last_tx = now;
    g_ready++;
    if (count_connects) record(K_CONNECT, now, c->t_begin, 1);
}

static void on_reply(conn_t *c, i64 zxid, i32 err, const u8 *b, u32 len, i64 now)
{
    pend_t p = c->ring[c->head];
    c->head = (c->head + 1) & (c->cap - 1);
    c->cnt--;
    outstanding--;

    if (zxid > 0) {
        if (zxid < c->last_zxid)
            violation(&viol.zxid, c, "reply zxid 0x%llx after 0x%llx", (unsigned long long)zxid,
                      (unsigned long long)c->last_zxid);
        else
            c->last_zxid = zxid;
    }
    if (p.kind < K_COUNT && err) {
        count_error(err, kind_name[p.kind]);
        kinds[p.kind].err++;
        if (p.kind == K_REARM) fatal(3, "cannot set a watch again: error %d", err);
        if (p.kind == K_WRITE && mode == M_WATCH) fatal(3, "the watched node cannot be written: error %d", err);
        if (p.kind == K_CLOSE) goto closed;
        if (issuing && !opt.rate && mode == M_LOAD) issue_one(c, now);
        return;
    }
    switch (p.kind) {
    case K_READ:
        check_data(c, p.node, b, len);
        record(K_READ, now, p.t0, 1);
        break;
    case K_EXISTS:
        if (get_stat(c, b, len, "exists")) check_read_version(c, p.node, ST_VERSION(b));
        record(K_EXISTS, now, p.t0, 1);
        break;
    case K_CHILDREN:
        if (len < 4 || (i32)get32(b) < opt.nodes)
            violation(&viol.data, c, "getChildren of %d names, want at least %d", len < 4 ? -1 : (i32)get32(b), opt.nodes);
        record(K_CHILDREN, now, p.t0, 1);
        break;
    case K_WRITE:
        if (get_stat(c, b, len, "setData")) check_write_stat(c, p.node, b, zxid, true, value_size(p.aux));
        record(K_WRITE, now, p.t0, 1);
        if (mode == M_WATCH) { need_ack--; return; }
        break;
    case K_CREATE: {
        char path[320];
        u32 n = pair_path(c, p.aux, path);
        check_path(c, b, len, path, n, "create");
        record(K_CREATE, now, p.t0, 1);
        q_delete(c, path, n, K_DELETE, 0, p.aux, now);   /* the slot goes on with the delete */
        return;
    }
    case K_DELETE:
        if (len) violation(&viol.malformed, c, "delete reply with a body of %u bytes", len);
        record(K_DELETE, now, p.t0, 1);
        break;
    case K_SYNC:
        check_path(c, b, len, root_path, root_len, "sync");
        record(K_SYNC, now, p.t0, 1);
        break;
    case A_READSYNC:
        c->read_syncs--;
        if (err) count_error(err, "sync");
        else check_path(c, b, len, root_path, root_len, "sync");
        return;
    case K_SYNCREAD:
        check_synced_version(c, p.node, p.aux, b, len);
        check_data(c, p.node, b, len);
        record(K_SYNCREAD, now, p.t0, 1);
        break;
    case K_MULTI:
        check_multi(c, p.aux, b, len, zxid, now, p.t0);
        break;
    case K_REARM: {
        u64 seq = check_data(c, p.node, b, len);
        if (opt.value >= 16 && seq < p.aux)
            violation(&viol.watch, c, "data of round %llu read after the notification of round %llu",
                      (unsigned long long)seq, (unsigned long long)p.aux);
        record(K_REARM, now, p.t0, 1);
        c->armed = 1;
        need_arm--;
        return;
    }
    case K_PRELOAD: {
        const u8 *e = b + len;
        u32 n = opt.multi > 0 ? p.node : 1;
        for (u32 i = 0; i < n; i++) {
            if (opt.multi > 0) {
                if (e - b < 9) { violation(&viol.malformed, c, "multi reply too short"); break; }
                if ((i32)get32(b) != OP_CREATE) {
                    count_error(e - b >= 13 ? (i32)get32(b + 9) : (i32)get32(b + 5), "multi create");
                    break;
                }
                b += 9;
            }
            /* <root>/dddddd/nnnnnnnn */
            u32 want = root_len + 7 + 9;
            if (e - b < 4 + (i64)want || get32(b) != want || memcmp(b + 4, root_path, root_len)) {
                violation(&viol.path, c, "create: wrong path in the reply");
                break;
            }
            b += 4 + want;
        }
        record(K_PRELOAD, now, p.t0, p.node);
        bulk_done += p.node;
        return;
    }
    case K_CLOSE:
closed:
        if (c->state == ST_CLOSING) {
            if (count_connects && !err) record(K_CLOSE, now, c->t_close, 1);
            conn_close_fd(c);
            c->state = ST_CLOSED;
            g_closed++;
        }
        return;
    case A_CALL:
        call_err = err;
        call_len = len;
        free(call_body);
        call_body = xalloc(len + 1);
        memcpy(call_body, b, len);
        call_done = true;
        return;
    case A_BULK:
        bulk_done++;
        if (err && !bulk_first_err) bulk_first_err = err;
        return;
    case A_RM:
        bulk_done++;
        rm_result[p.node] = err;
        return;
    case A_LOCK:
        lock_on_reply(c, (i32)p.aux, err, b, len, now);
        return;
    case A_POKE:
        if (err) count_error(err, "poke");
        return;
    case A_FINALSYNC:
        bulk_done++;
        if (err) count_error(err, "final sync");
        return;
    case A_FINAL: {
        bulk_done++;
        if (err) { count_error(err, "final read"); return; }
        i32 n = len >= 4 ? (i32)get32(b) : -1;
        if (n < 0 || len != 4 + (u32)n + STAT_LEN) { violation(&viol.malformed, c, "bad getData reply"); return; }
        check_data(c, p.node, b, len);
        i32 v = ST_VERSION(b + 4 + n);
        if ((u64)v != acked_writes[p.node])
            violation(&viol.final, c, "%s: node %u ended at version %d after %llu acknowledged writes",
                      hosts[c->host].name, p.node, v, (unsigned long long)acked_writes[p.node]);
        return;
    }
    default:
        fatal(1, "internal: reply of kind %d", p.kind);
    }
    if (issuing && !opt.rate) issue_one(c, now);
}

static void on_frame(conn_t *c, const u8 *f, u32 len, i64 now)
{
    if (c->state == ST_HANDSHAKE) { on_handshake(c, f, len, now); return; }
    if (len < 16) fatal(3, "%s: reply of %u bytes on session 0x%llx", hosts[c->host].name, len, (unsigned long long)c->sid);
    i32 xid = (i32)get32(f), err = (i32)get32(f + 12);
    i64 zxid = (i64)get64(f + 4);
    if (xid == XID_PING) {
        if (zxid > 0 && zxid < c->last_zxid) violation(&viol.zxid, c, "ping reply goes back in zxid");
        return;
    }
    if (!c->poker) g_last_progress = now;
    if (xid == XID_NOTIFY) { (mode == M_LOCK ? lock_on_event : on_watch_event)(c, f + 16, len - 16, now); return; }
    if (!c->cnt || c->ring[c->head].xid != xid) {
        viol.xid++;
        fatal(3, "%s: session 0x%llx got a reply with xid %d, expected %d: replies out of order or invented",
              hosts[c->host].name, (unsigned long long)c->sid, xid, c->cnt ? c->ring[c->head].xid : 0);
    }
    on_reply(c, zxid, err, f + 16, len - 16, now);
}

static void conn_readable(conn_t *c)
{
    size_t have = c->part_len;
    if (have + READ_ROOM > scratch_cap) {
        scratch_cap = (have + READ_ROOM) * 2;
        scratch = realloc(scratch, scratch_cap);
        if (!scratch) fatal(1, "out of memory");
    }
    if (have) memcpy(scratch, c->part, have);
    ssize_t n = transport_recv(c, scratch + have, scratch_cap - have);
    if (n < 0) {
        if (errno == EAGAIN || errno == EINTR) return;
        conn_lost(c, strerror(errno));
        return;
    }
    if (n == 0) { conn_lost(c, "end of stream"); return; }
    i64 now = now_ns();
    c->last_rx = now;
    size_t off = 0, tot = have + (size_t)n;
    while (tot - off >= 4) {
        u32 len = get32(scratch + off);
        if (len > MAX_FRAME) fatal(3, "%s: frame of %u bytes", hosts[c->host].name, len);
        if (tot - off < 4 + (size_t)len) {
            if (4 + (size_t)len + 65536 > scratch_cap) {
                scratch_cap = 4 + (size_t)len + 131072;
                scratch = realloc(scratch, scratch_cap);
                if (!scratch) fatal(1, "out of memory");
            }
            break;
        }
        on_frame(c, scratch + off + 4, len, now);
        if (c->fd < 0) return;
        off += 4 + (size_t)len;
    }
    size_t rest = tot - off;
    if (rest > c->part_cap) {
        size_t cap = rest < 4096 ? 4096 : rest * 2;
        c->part = realloc(c->part, cap);
        if (!c->part) fatal(1, "out of memory");
        c->part_cap = cap;
    }
    if (rest) memcpy(c->part, scratch + off, rest);
    c->part_len = rest;
    if (c->out_len) flush_out(c);
}

static void tick(i64 now)
{
    if (g_retrying) {
        for (int i = 0; i < n_all; i++) {
            conn_t *c = all_conns[i];
            if (c->state == ST_RETRY && now >= c->retry_at) { g_retrying--; conn_begin(c); }
        }
    }
    if (now >= g_ping_at) {
        g_ping_at = now + 500 * MS;
        for (int i = 0; i < n_all; i++) {
            conn_t *c = all_conns[i];
            if (c->state == ST_READY && now - c->last_tx > (i64)c->timeout_ms * MS / 3) {
                q_ping(c, now);
                if (!c->want_out) flush_out(c);
            } else if ((c->state == ST_CONNECTING || c->state == ST_HANDSHAKE) && now - c->t_attempt > 10 * NS) {
                conn_lost(c, "no answer to the connect request in 10 s");
            }
        }
    }
    /* a read now and then on every server, on sessions of their own */
    if (poking && now >= poke_at) {
        poke_at = now + (i64)(opt.poke * 1e6);
        for (int i = 0; i < n_pokers; i++) {
            conn_t *c = pokers[i];
            if (c->cnt > 1000) continue;    /* go on even when the last one lies there too */
            q_path_flag(c, OP_EXISTS, "/", 1, false, A_POKE, 0, 0, now);
            flush_out(c);
        }
    }
    if (npids && now >= rss_at) {
        rss_at = now + 250 * MS;
        srv_rss();
    }
}

static int ep_wait(struct epoll_event *ev, int n, i64 wait)
{
    static bool have_pwait2 = true;
    if (have_pwait2) {
        struct timespec ts = { .tv_sec = wait / NS, .tv_nsec = wait % NS };
        int r = (int)syscall(SYS_epoll_pwait2, ep, ev, n, &ts, NULL, 0);
        if (r >= 0 || errno != ENOSYS) return r;
        have_pwait2 = false;
    }
    return epoll_wait(ep, ev, n, (int)((wait + MS - 1) / MS));
}

/* one round of events; returns at the latest at `until` */
static void pump(i64 until)
{
    static struct epoll_event ev[256];
    i64 now = now_ns();
    i64 wait = until - now;
    if (wait < 0) wait = 0;
    if (wait > 50 * MS) wait = 50 * MS;
    int n = ep_wait(ev, 256, wait);
    if (n < 0) {
        if (errno != EINTR) fatal(1, "epoll_wait: %s", strerror(errno));
        n = 0;
    }
    for (int i = 0; i < n; i++) {
        conn_t *c = ev[i].data.ptr;
        u32 e = ev[i].events;
        if (c->fd < 0) continue;
        if (c->state == ST_CONNECTING) {
            int so = 0;
            socklen_t sl = sizeof so;
            getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &so, &sl);
            if (so) conn_lost(c, strerror(so));
            else if (e & EPOLLOUT || c->tls) {
                if (transport_open(c) > 0) send_connect(c);
                else if (errno != EAGAIN) conn_lost(c, "the TLS handshake failed");
            } else if (e & (EPOLLHUP | EPOLLERR)) conn_lost(c, "connection reset");
            continue;
        }
        if (e & (EPOLLIN | EPOLLHUP | EPOLLERR)) conn_readable(c);
        if (c->fd >= 0 && (e & EPOLLOUT)) flush_out(c);
    }
    now = now_ns();
    if (now >= g_tick_at) {
        g_tick_at = now + 10 * MS;
        tick(now);
    }
}

/* says once per silence of more than 2 s which sessions wait, and where the
 * bytes are: unsent here, or unread by the server (look at ss -tn then) */
static void note_silence(void)
{
    static i64 noted_for;
    double s = (double)(now_ns() - g_last_progress) / 1e9;
    if (s > longest_silence && s > 1) longest_silence = s;
    if (s < 2 || noted_for == g_last_progress) return;
    noted_for = g_last_progress;
    silences++;
    int waiting = 0, unsent = 0, port = 0;
    const conn_t *eg = NULL;
    for (int i = 0; i < n_all; i++) {
        const conn_t *c = all_conns[i];
        if (c->fd < 0 || c->poker || (!c->cnt && c->out_len == c->out_off)) continue;
        waiting++;
        if (c->out_len > c->out_off) unsent++;
        if (!eg) eg = c;
    }
    if (!eg) return;
    struct sockaddr_storage sa;
    socklen_t sl = sizeof sa;
    if (!getsockname(eg->fd, (struct sockaddr *)&sa, &sl) && sa.ss_family == AF_INET)
        port = ntohs(((struct sockaddr_in *)&sa)->sin_port);
    fprintf(stderr, "zkload: note: no reply for 2 s: %d sessions wait (%d with bytes not sent yet), e.g. 0x%llx from port %d "
            "to %s with %u requests outstanding, the first with xid %d\n", waiting, unsent, (unsigned long long)eg->sid, port,
            hosts[eg->host].name, eg->cnt, eg->cnt ? eg->ring[eg->head].xid : 0);
}

static void check_stall(const char *what)
{
    note_silence();
    if ((double)(now_ns() - g_last_progress) / 1e9 > opt.stall)
        fatal(4, "no progress for %g s while %s (%llu replies missing)", opt.stall, what,
              (unsigned long long)outstanding);
}

/* ------------------------------------------------------------ sessions -- */

static conn_t *conn_new(int idx)
{
    conn_t *c = xalloc(sizeof *c);
    c->fd = -1;
    c->idx = idx;
    c->state = ST_IDLE;
    c->rng = rng_seed((u64)idx * 7919 + (u64)getpid());
    all_conns = realloc(all_conns, sizeof *all_conns * (size_t)(n_all + 1));
    if (!all_conns) fatal(1, "out of memory");
    all_conns[n_all++] = c;
    return c;
}

static int cmp_i64(const void *a, const void *b)
{
    i64 x = *(const i64 *)a, y = *(const i64 *)b;
    return x < y ? -1 : x > y;
}

static void open_many(conn_t **v, int n, int conc)
{
    int started = 0;
    g_ready = 0;
    g_last_progress = now_ns();
    while (g_ready < n) {
        while (started < n && started - g_ready < conc) {
            conn_open(v[started], v[started]->idx % nhosts);
            started++;
        }
        pump(now_ns() + 50 * MS);
        if (g_stop) break;
    }
    if (g_stop && g_ready < n) fatal(1, "interrupted while opening sessions");
    i64 *ids = xalloc(sizeof *ids * (size_t)(n + 1));
    for (int i = 0; i < n; i++) ids[i] = v[i]->sid;
    qsort(ids, (size_t)n, sizeof *ids, cmp_i64);
    for (int i = 1; i < n; i++)
        if (ids[i] == ids[i - 1]) violation(&viol.session, v[i], "two live sessions have one id");
    free(ids);
}

static void close_many(conn_t **v, int n, int conc)
{
    int started = 0;
    g_closed = 0;
    g_last_progress = now_ns();
    while (g_closed < n) {
        while (started < n && started - g_closed < conc) {
            conn_t *c = v[started++];
            if (c->state != ST_READY) { g_closed++; continue; }
            q_close(c, now_ns());
            flush_out(c);
        }
        pump(now_ns() + 50 * MS);
        check_stall("closing sessions");
    }
}

/* -------------------------------------------------- set-up and removal -- */

static int call_wait(const char *what)
{
    call_done = false;
    g_last_progress = now_ns();
    flush_out(admin);
    while (!call_done) { pump(now_ns() + 50 * MS); check_stall(what); }
    return call_err;
}

static void make_paths(int n)
{
    node_plen = root_len + 8;
    node_stride = node_plen + 1;
    node_paths = xalloc((size_t)n * node_stride + 1);
    for (int i = 0; i < n; i++) {
        char *p = node_paths + (size_t)i * node_stride;
        memcpy(p, root_path, root_len);
        p[root_len] = '/';
        p[root_len + 1] = 'n';
        fmt_hex(p + root_len + 2, (u64)i, 6);
        p[node_plen] = 0;
    }
}

static void make_root(void)
{
    if (opt.root) snprintf(root_path, sizeof root_path, "%s", opt.root);
    else {
        struct timespec t;
        clock_gettime(CLOCK_REALTIME, &t);
        u64 r = rng_seed((u64)t.tv_nsec ^ ((u64)t.tv_sec << 20) ^ (u64)getpid());
        snprintf(root_path, sizeof root_path, "/zkload-%08x", (u32)(r >> 16));
    }
    root_len = (u32)strlen(root_path);
    q_create(admin, root_path, root_len, "", 0, 0, A_CALL, 0, 0, now_ns());
    int e = call_wait("creating the root node");
    if (e) fatal(3, "cannot create %s: error %d", root_path, e);
    root_made = true;
}

static void make_nodes(int n)
{
    int next = 0;
    u8 *v = xalloc((size_t)opt.value);
    memcpy(v, value_tpl, (size_t)opt.value);
    bulk_done = 0;
    bulk_first_err = 0;
    g_last_progress = now_ns();
    while (bulk_done < (u64)n) {
        while (next < n && admin->cnt < 128) {
            value_stamp(v, (u32)next, 0);
            q_create(admin, node_path((u32)next), node_plen, v, (u32)opt.value, 0, A_BULK, 0, 0, now_ns());
            next++;
        }
        flush_out(admin);
        pump(now_ns() + 50 * MS);
        check_stall("creating nodes");
    }
    free(v);
    if (bulk_first_err) fatal(3, "cannot create nodes: error %d", bulk_first_err);
}

/* remove a tree, whatever is in it */
static void rm_tree(const char *top)
{
    char **st = NULL;
    int n = 0, cap = 0, tries = 0;
#define PUSH(s) do { if (n == cap) { cap = cap ? cap * 2 : 64; st = realloc(st, sizeof *st * (size_t)cap); \
        if (!st) fatal(1, "out of memory"); } st[n++] = (s); } while (0)
    PUSH(strdup(top));
    while (n) {
        char *p = st[n - 1];
        u32 plen = (u32)strlen(p);
        q_delete(admin, p, plen, A_CALL, 0, 0, now_ns());
        int e = call_wait("removing nodes");
        if (e == 0 || e == ZNONODE) { free(p); n--; tries = 0; continue; }
        if (e != ZNOTEMPTY) fatal(3, "cannot remove %s: error %d", p, e);
        if (++tries > 10000) fatal(3, "cannot empty %s", p);
        q_path_flag(admin, OP_GETCHILDREN, p, plen, false, A_CALL, 0, 0, now_ns());
        e = call_wait("listing nodes");
        if (e == ZNONODE) continue;
        if (e || call_len < 4) fatal(3, "cannot list %s: error %d", p, e);
        u8 *b = call_body;
        u32 blen = call_len;
        call_body = NULL;
        u32 kids = get32(b), off = 4;
        char **names = xalloc(sizeof *names * (kids + 1));
        u32 got = 0;
        for (; got < kids && off + 4 <= blen; got++) {
            u32 l = get32(b + off);
            off += 4;
            if (l > blen - off) break;
            names[got] = xalloc(plen + 1 + l + 1);
            memcpy(names[got], p, plen);
            names[got][plen] = '/';
            memcpy(names[got] + plen + 1, b + off, l);
            off += l;
        }
        free(b);
        rm_result = xalloc(sizeof *rm_result * (kids + 1));
        u32 next = 0;
        bulk_done = 0;
        g_last_progress = now_ns();
        while (bulk_done < got) {
            while (next < got && admin->cnt < 512) {
                q_delete(admin, names[next], (u32)strlen(names[next]), A_RM, next, 0, now_ns());
                next++;
            }
            flush_out(admin);
            pump(now_ns() + 50 * MS);
            check_stall("removing nodes");
        }
        for (u32 i = 0; i < got; i++) {
            if (rm_result[i] == ZNOTEMPTY) PUSH(names[i]);
            else if (rm_result[i] && rm_result[i] != ZNONODE) fatal(3, "cannot remove %s: error %d", names[i], rm_result[i]);
            else free(names[i]);
        }
        free(names);
        free(rm_result);
        rm_result = NULL;
    }
    free(st);
#undef PUSH
}

/* After everything was answered: each node's version must equal the number of
 * acknowledged writes to it, on every server (sync first). */
static void final_check(void)
{
    if (!acked_writes || opt.no_final_check || mode != M_LOAD) return;
    if (err_total) return;   /* a failed write may or may not have happened */
    for (int h = 0; h < nhosts; h++) {
        conn_t *c = NULL;
        for (int i = 0; i < ncs; i++) if (cs[i]->host == h) { c = cs[i]; break; }
        if (!c) continue;
        u64 want = (u64)opt.nodes + 1;
        int next = 0;
        bulk_done = 0;
        g_last_progress = now_ns();
        q_sync(c, A_FINALSYNC, now_ns());
        while (bulk_done < want) {
            while (next < opt.nodes && c->cnt < 256) {
                q_path_flag(c, OP_GETDATA, node_path((u32)next), node_plen, false, A_FINAL, (u32)next, 0, now_ns());
                next++;
            }
            flush_out(c);
            pump(now_ns() + 50 * MS);
            check_stall("the final check");
        }
    }
}

/* --------------------------------------------------------------- modes -- */

static u64 poke_outstanding(void)
{
    u64 n = 0;
    for (int i = 0; i < n_pokers; i++) n += pokers[i]->cnt;
    return n;
}

static i64 target_end(void) { return win_t0 + (i64)(opt.seconds * 1e9); }

#include "zkload-lock.c"

static void run_load(void)
{
    i64 t_start = now_ns(), next_due = t_start, gap = opt.rate ? (i64)(1e9 / opt.rate) : 0;
    i64 t_warm = t_start + (i64)(opt.warmup * 1e9);
    enum { WARM, MEASURE, DRAIN } ph = WARM;
    int rr = 0;
    if (opt.rate && gap < 1) gap = 1;
    issuing = true;
    g_last_progress = t_start;
    if (!opt.rate) {
        for (int i = 0; i < ncs; i++) {
            i64 t = now_ns();
            for (int d = 0; d < opt.depth; d++) issue_one(cs[i], t);
            flush_out(cs[i]);
        }
    }
    for (;;) {
        i64 now = now_ns();
        if (ph == WARM && (now >= t_warm || g_stop)) { window_begin(); ph = MEASURE; }
        if (ph == MEASURE && (now >= target_end() || g_stop)) { window_end(); ph = DRAIN; issuing = false; }
        if (ph == DRAIN && outstanding == poke_outstanding()) break;
        i64 until = now + 50 * MS;
        i64 edge = ph == WARM ? t_warm : ph == MEASURE ? target_end() : until;
        if (edge < until) until = edge;
        if (opt.rate && issuing) {
            bool full = false;
            while (next_due <= now && !full) {
                conn_t *c = NULL;
                for (int k = 0; k < ncs; k++) {
                    conn_t *x = cs[rr];
                    rr = rr + 1 == ncs ? 0 : rr + 1;
                    if (x->cnt - x->read_syncs < (u32)opt.depth) { c = x; break; }
                }
                if (!c) { full = true; break; }
                issue_one(c, next_due);     /* latency counts from the intended time */
                c->dirty = 1;
                next_due += gap;
            }
            for (int i = 0; i < ncs; i++)
                if (cs[i]->dirty) { cs[i]->dirty = 0; cs[i]->last_tx = now; if (!cs[i]->want_out) flush_out(cs[i]); }
            if (!full && next_due < until) until = next_due;
        }
        pump(until);
        if (outstanding > poke_outstanding()) check_stall("running the load");
        else g_last_progress = now_ns();
    }
}

static void run_watch(void)
{
    int n = opt.watchers, wn = opt.watch_nodes;
    round_t0 = xalloc(sizeof *round_t0 * (size_t)wn);
    g_last_progress = now_ns();
    need_arm = 0;
    bulk_done = 0;
    u64 want_bulk = 0;
    for (int i = 0; i < n; i++) {
        conn_t *c = cs[i];
        u32 node = (u32)(i % wn);
        i64 t = now_ns();
        c->watch_round = 0;
        if (opt.persistent) {
            q_addwatch(c, node_path(node), node_plen, 0, A_BULK, node, t);
            want_bulk++;
            c->armed = 1;
        } else {
            q_path_flag(c, OP_GETDATA, node_path(node), node_plen, true, K_REARM, node, 0, t);
            need_arm++;
        }
        flush_out(c);
    }
    while (need_arm || bulk_done < want_bulk) { pump(now_ns() + 50 * MS); check_stall("setting the watches"); }
    if (bulk_first_err) fatal(3, "addWatch: error %d", bulk_first_err);

    i64 t_warm = now_ns() + (i64)(opt.warmup * 1e9);
    bool started = false;
    for (;;) {
        i64 now = now_ns();
        if (!started && (now >= t_warm || g_stop)) { window_begin(); started = true; watch_rounds_done = 0; now = now_ns(); }
        if (started && (now >= target_end() || g_stop)) { window_end(); break; }
        watch_round++;
        need_notify = (u64)n;
        need_arm = opt.persistent ? 0 : (u64)n;
        need_ack = (u64)wn;
        for (int i = 0; i < wn; i++) {
            round_t0[i] = now_ns();
            q_setdata(admin, (u32)i, (u64)watch_round, K_WRITE, round_t0[i]);
        }
        flush_out(admin);
        while (need_notify || need_arm || need_ack) {
            pump(now_ns() + 50 * MS);
            note_silence();
            if ((double)(now_ns() - g_last_progress) / 1e9 > opt.stall)
                fatal(4, "round %lld: %llu notifications, %llu watch replies and %llu write replies missing after %g s",
                      (long long)watch_round, (unsigned long long)need_notify, (unsigned long long)need_arm,
                      (unsigned long long)need_ack, opt.stall);
        }
        watch_rounds_done++;
    }
    /* a late duplicate would show up now */
    i64 end = now_ns() + 100 * MS;
    while (now_ns() < end) pump(end);
}

static double storm_open_s, storm_close_s; static int storm_rounds;

static void run_storm(void)
{
    int n = opt.storm;
    i64 t_warm = now_ns() + (i64)(opt.warmup * 1e9);
    bool started = false;
    count_connects = true;
    for (;;) {
        i64 now = now_ns();
        /* at least one round is done before the window opens when warming up */
        if (!started && (now >= t_warm || g_stop)) {
            window_begin();
            started = true;
            storm_open_s = storm_close_s = 0;
            storm_rounds = 0;
        }
        if (started && ((storm_rounds && now >= target_end()) || g_stop)) { window_end(); break; }
        next_storm_source();
        i64 a = now_ns();
        open_many(cs, n, opt.storm_conc);
        i64 b = now_ns();
        close_many(cs, n, opt.storm_conc);
        i64 c = now_ns();
        storm_open_s += (double)(b - a) / 1e9;
        storm_close_s += (double)(c - b) / 1e9;
        storm_rounds++;
    }
    count_connects = false;
}

static void run_preload(void)
{
    long n = opt.preload, next = 0;
    long dirs = (n + opt.fanout - 1) / opt.fanout;
    char path[320];
    u64 r = rng_seed(42);
    int m = opt.multi > 0 ? opt.multi : 1;
    u8 *v = xalloc((size_t)opt.value + 8);

    window_begin();     /* makes the RSS before the first node the start value */
    measuring = false;
    bulk_done = 0;
    bulk_first_err = 0;
    g_last_progress = now_ns();
    long d = 0;
    while (bulk_done < (u64)dirs) {
        while (d < dirs && admin->cnt < 128) {
            u32 l = (u32)snprintf(path, sizeof path, "%s/d%05lx", root_path, d);
            q_create(admin, path, l, "", 0, 0, A_BULK, 0, 0, now_ns());
            d++;
        }
        flush_out(admin);
        pump(now_ns() + 50 * MS);
        check_stall("creating directories");
    }
    if (bulk_first_err) fatal(3, "cannot create directories: error %d", bulk_first_err);

    long rss_first = srv_rss0;
    window_begin();
    srv_rss0 = rss_first;
    bulk_done = 0;
    g_last_progress = now_ns();
    while (bulk_done < (u64)n && !(g_stop && !outstanding)) {
        for (int i = 0; i < ncs && !g_stop; i++) {
            conn_t *c = cs[i];
            bool any = false;
            while (next < n && c->cnt < (u32)opt.depth) {
                i64 t = now_ns();
                long left = n - next;
                int k = left < m ? (int)left : m;
                size_t each = 9 + 4 + root_len + 24 + 4 + (size_t)opt.value + OPEN_ACL_LEN + 4;
                u8 *s, *p = req_begin(c, opt.multi > 0 ? OP_MULTI : OP_CREATE, each * (size_t)k + 9, &s);
                for (int j = 0; j < k; j++, next++) {
                    u32 l = root_len;
                    memcpy(path, root_path, root_len);
                    path[l++] = '/'; path[l++] = 'd';
                    l += fmt_hex(path + l, (u64)(next / opt.fanout), 5);
                    path[l++] = '/'; path[l++] = 'n';
                    l += fmt_hex(path + l, (u64)next, 7);
                    for (int x = 0; x < opt.value; x += 8) { u64 y = rng_next(&r); memcpy(v + x, &y, 8); }
                    value_stamp(v, (u32)next, 0);
                    if (opt.multi > 0) { p = put32(p, OP_CREATE); *p++ = 0; p = put32(p, (u32)-1); }
                    p = putbuf(p, path, l);
                    p = putbuf(p, v, (u32)opt.value);
                    p = put_open_acl(p);
                    p = put32(p, 0);
                }
                if (opt.multi > 0) { p = put32(p, (u32)-1); *p++ = 1; p = put32(p, (u32)-1); }
                req_end(c, s, p, K_PRELOAD, (u32)k, 0, t);
                any = true;
            }
            if (any && !c->want_out) flush_out(c);
        }
        pump(now_ns() + 50 * MS);
        check_stall("preloading");
        if (err_total) fatal(3, "preload: error %d", first_err_code);
    }
    window_end();
    free(v);
}

/* -------------------------------------------------------------- report -- */

static u64 viol_total(void)
{
    return viol.xid + viol.zxid + viol.version + viol.data + viol.path + viol.watch + viol.session + viol.final +
           viol.malformed;
}

static int primary_kind(void)
{
    return mode == M_WATCH ? K_NOTIFY : mode == M_STORM ? K_CLOSE : mode == M_PRELOAD ? K_PRELOAD : -1;
}
static const char *primary_unit(void)
{
    if (mode == M_LOCK) return "acquisitions";
    return mode == M_WATCH ? "notifications" : mode == M_STORM ? "sessions" : mode == M_PRELOAD ? "znodes" : "ops";
}

static void report(void)
{
    double win = (double)(win_t1 - win_t0) / 1e9;
    if (win <= 0) win = 1e-9;
    u64 ops = 0;
    static hist_t all;
    for (int k = 0; k < K_COUNT; k++) {
        ops += kinds[k].ok;
        if (kinds[k].n) {
            if (!all.n || kinds[k].min < all.min) all.min = kinds[k].min;
            if (kinds[k].max > all.max) all.max = kinds[k].max;
            all.n += kinds[k].n;
            all.sum += kinds[k].sum;
            for (int i = 0; i < H_SLOTS; i++) all.slot[i] += kinds[k].slot[i];
        }
    }
    int pk = primary_kind();
    /* latency: of the operations, of the delivery, of opening a session */
    const hist_t *ph = pk < 0 ? &all : mode == M_STORM ? &kinds[K_CONNECT] : &kinds[pk];
    u64 pn = pk < 0 ? ops : kinds[pk].ok;
    double per_s = (double)pn / win, div = pn ? (double)pn : 1;
    double gen_cpu = win_cpu1 - win_cpu0, cpu = srv_cpu1 - srv_cpu0;
    double busy = win_busy1 - win_busy0, other = busy - gen_cpu - cpu;
    double mean = 0, var = 0;
    int full = per_second_n;
    if (full > 1 && (double)full > win) full--;          /* the last second is cut short */
    for (int i = 0; i < full; i++) mean += (double)per_second[i];
    if (full) mean /= full;
    for (int i = 0; i < full; i++) var += ((double)per_second[i] - mean) * ((double)per_second[i] - mean);
    double cv = full > 1 && mean > 0 ? sqrt(var / (full - 1)) / mean : 0;

    if (opt.json) {
        printf("{\"tool\":\"zkload\",\"version\":\"%s\",\"mode\":\"%s\",\"hosts\":[", ZKLOAD_VERSION, mode_name[mode]);
        for (int i = 0; i < nhosts; i++) printf("%s\"%s\"", i ? "," : "", hosts[i].name);
        printf("],\"sessions\":%d,\"depth\":%d,\"value\":%d,\"nodes\":%d,\"mix\":\"%s\",\"rate\":%g,", ncs, opt.depth,
               opt.value, mode == M_WATCH ? opt.watch_nodes : mode == M_PRELOAD ? (int)opt.preload : opt.nodes,
               mode == M_LOAD ? opt.mix : "", opt.rate);
        printf("\"window_s\":%.3f,\"ops\":%llu,\"ops_per_s\":%.1f,\"primary\":\"%s\",\"primary_count\":%llu,\"primary_per_s\":%.1f,",
               win, (unsigned long long)ops, (double)ops / win, primary_unit(), (unsigned long long)pn, per_s);
        printf("\"latency_us\":{\"mean\":%.1f,\"p50\":%.1f,\"p90\":%.1f,\"p99\":%.1f,\"p999\":%.1f,\"max\":%.1f},\"kinds\":{",
               ph->n ? (double)ph->sum / (double)ph->n / 1e3 : 0, h_quantile(ph, .5) / 1e3, h_quantile(ph, .9) / 1e3,
               h_quantile(ph, .99) / 1e3, h_quantile(ph, .999) / 1e3, (double)ph->max / 1e3);
        bool first = true;
        for (int k = 0; k < K_COUNT; k++) {
            const hist_t *h = &kinds[k];
            if (!h->n && !h->err) continue;
            printf("%s\"%s\":{\"count\":%llu,\"per_s\":%.1f,\"errors\":%llu,\"mean_us\":%.1f,\"min_us\":%.1f,\"p50_us\":%.1f,"
                   "\"p90_us\":%.1f,\"p99_us\":%.1f,\"p999_us\":%.1f,\"max_us\":%.1f}",
                   first ? "" : ",", kind_name[k], (unsigned long long)h->ok, (double)h->ok / win,
                   (unsigned long long)h->err, h->n ? (double)h->sum / (double)h->n / 1e3 : 0, (double)h->min / 1e3,
                   h_quantile(h, .5) / 1e3, h_quantile(h, .9) / 1e3, h_quantile(h, .99) / 1e3,
                   h_quantile(h, .999) / 1e3, (double)h->max / 1e3);
            first = false;
        }
        printf("},\"errors\":{");
        first = true;
        for (int i = 0; i < 1024; i++)
            if (err_by_code[i]) {
                if (i == 1023) printf("%s\"other\":%llu", first ? "" : ",", (unsigned long long)err_by_code[i]);
                else printf("%s\"%d\":%llu", first ? "" : ",", -i, (unsigned long long)err_by_code[i]);
                first = false;
            }
        printf("},\"violations\":{\"total\":%llu,\"xid\":%llu,\"zxid\":%llu,\"version\":%llu,\"data\":%llu,\"path\":%llu,"
               "\"watch\":%llu,\"session\":%llu,\"final\":%llu,\"malformed\":%llu},",
               (unsigned long long)viol_total(), (unsigned long long)viol.xid, (unsigned long long)viol.zxid,
               (unsigned long long)viol.version, (unsigned long long)viol.data, (unsigned long long)viol.path,
               (unsigned long long)viol.watch, (unsigned long long)viol.session, (unsigned long long)viol.final,
               (unsigned long long)viol.malformed);
        printf("\"connect_retries\":%llu,\"close_without_reply\":%llu,\"loadgen\":{\"cpu_s\":%.3f,\"cpu_pct\":%.1f,\"us_per_op\":%.3f},",
               (unsigned long long)connect_retries, (unsigned long long)close_no_reply, gen_cpu, 100 * gen_cpu / win,
               gen_cpu * 1e6 / div);
        printf("\"silences\":%llu,\"longest_silence_s\":%.1f,\"machine_busy_pct\":%.1f,", (unsigned long long)silences,
               longest_silence, 100 * busy / win);
        if (npids) printf("\"other_cpu_pct\":%.1f,", 100 * other / win);
        if (npids)
            printf("\"server\":{\"pids\":%d,\"cpu_s\":%.3f,\"cpu_pct\":%.1f,\"cpu_us_per_op\":%.3f,\"rss_start_kib\":%ld,"
                   "\"rss_end_kib\":%ld,\"rss_peak_kib\":%ld},",
                   npids, cpu, 100 * cpu / win, cpu * 1e6 / div, srv_rss0, srv_rss1, srv_rss_peak);
        if (mode == M_WATCH)
            printf("\"watch\":{\"watchers\":%d,\"nodes\":%d,\"rounds\":%llu,\"rounds_per_s\":%.1f},", opt.watchers,
                   opt.watch_nodes, (unsigned long long)watch_rounds_done, (double)watch_rounds_done / win);
        if (mode == M_STORM)
            printf("\"storm\":{\"sessions\":%d,\"concurrency\":%d,\"rounds\":%d,\"open_per_s\":%.1f,\"close_per_s\":%.1f},", opt.storm,
                   opt.storm_conc, storm_rounds, (double)opt.storm * storm_rounds / (storm_open_s > 0 ? storm_open_s : 1e-9),
                   (double)opt.storm * storm_rounds / (storm_close_s > 0 ? storm_close_s : 1e-9));
        if (mode == M_PRELOAD)
            printf("\"preload\":{\"znodes\":%ld,\"multi\":%d,\"root\":\"%s\",\"kept\":%s,\"rss_bytes_per_znode\":%.1f},", opt.preload,
                   opt.multi, root_path, opt.keep ? "true" : "false",
                   npids ? (double)(srv_rss1 - srv_rss0) * 1024.0 / (double)opt.preload : 0);
        printf("\"per_second_cv\":%.3f,\"per_second\":[", cv);
        for (int i = 0; i < per_second_n; i++) printf("%s%llu", i ? "," : "", (unsigned long long)per_second[i]);
        printf("]}\n");
        return;
    }
    if (opt.kv) {
        printf("mode=%s\nprimary=%s\nprimary_count=%llu\nprimary_per_s=%.1f\nwindow_s=%.3f\nops_per_s=%.1f\n", mode_name[mode],
               primary_unit(), (unsigned long long)pn, per_s, win, (double)ops / win);
        printf("mean_us=%.1f\np50_us=%.1f\np90_us=%.1f\np99_us=%.1f\np999_us=%.1f\nmax_us=%.1f\n",
               ph->n ? (double)ph->sum / (double)ph->n / 1e3 : 0, h_quantile(ph, .5) / 1e3, h_quantile(ph, .9) / 1e3,
               h_quantile(ph, .99) / 1e3, h_quantile(ph, .999) / 1e3, (double)ph->max / 1e3);
        for (int k = 0; k < K_COUNT; k++)
            if (kinds[k].n)
                printf("%s_per_s=%.1f\n%s_p50_us=%.1f\n%s_p99_us=%.1f\n", kind_name[k], (double)kinds[k].ok / win,
                       kind_name[k], h_quantile(&kinds[k], .5) / 1e3, kind_name[k], h_quantile(&kinds[k], .99) / 1e3);
        printf("errors=%llu\nviolations=%llu\nloadgen_cpu_pct=%.1f\nloadgen_us_per_op=%.3f\nconnect_retries=%llu\nper_second_cv=%.3f\n",
               (unsigned long long)err_total, (unsigned long long)viol_total(), 100 * gen_cpu / win, gen_cpu * 1e6 / div,
               (unsigned long long)connect_retries, cv);
        printf("silences=%llu\nlongest_silence_s=%.1f\nmachine_busy_pct=%.1f\n", (unsigned long long)silences, longest_silence,
               100 * busy / win);
        if (npids) printf("other_cpu_pct=%.1f\n", 100 * other / win);
        if (npids)
            printf("server_cpu_pct=%.1f\nserver_cpu_us_per_op=%.3f\nrss_start_kib=%ld\nrss_end_kib=%ld\nrss_peak_kib=%ld\n",
                   100 * cpu / win, cpu * 1e6 / div, srv_rss0, srv_rss1, srv_rss_peak);
        if (mode == M_STORM)
            printf("storm_open_per_s=%.1f\nstorm_close_per_s=%.1f\n", (double)opt.storm * storm_rounds / (storm_open_s > 0 ? storm_open_s : 1e-9),
                   (double)opt.storm * storm_rounds / (storm_close_s > 0 ? storm_close_s : 1e-9));
        if (mode == M_PRELOAD) printf("root=%s\n", root_path);
        return;
    }
    printf("mode %s, %d host(s), %d session(s), depth %d, value %d bytes%s%s\n", mode_name[mode], nhosts, ncs, opt.depth,
           opt.value, mode == M_LOAD ? ", mix " : "", mode == M_LOAD ? opt.mix : "");
    printf("%.1f %s/s over %.2f s (%llu; all replies %.1f/s); per-second spread (cv) %.1f %%\n", per_s, primary_unit(), win,
           (unsigned long long)pn, (double)ops / win, 100 * cv);
    printf("%-9s %11s %11s %9s %9s %9s %9s %9s %9s %7s\n", "kind", "count", "per second", "mean us", "p50", "p90", "p99",
           "p99.9", "max", "errors");
    for (int k = 0; k < K_COUNT; k++) {
        const hist_t *h = &kinds[k];
        if (!h->n && !h->err) continue;
        printf("%-9s %11llu %11.1f %9.1f %9.1f %9.1f %9.1f %9.1f %9.1f %7llu\n", kind_name[k], (unsigned long long)h->ok,
               (double)h->ok / win, h->n ? (double)h->sum / (double)h->n / 1e3 : 0, h_quantile(h, .5) / 1e3,
               h_quantile(h, .9) / 1e3, h_quantile(h, .99) / 1e3, h_quantile(h, .999) / 1e3, (double)h->max / 1e3,
               (unsigned long long)h->err);
    }
    if (mode == M_WATCH)
        printf("rounds %llu (%.1f/s), %d watchers on %d node(s), %s watches\n", (unsigned long long)watch_rounds_done,
               (double)watch_rounds_done / win, opt.watchers, opt.watch_nodes, opt.persistent ? "persistent" : "one-shot");
    if (mode == M_STORM)
        printf("rounds %d of %d sessions, %d at a time: open %.1f/s, close %.1f/s\n", storm_rounds, opt.storm, opt.storm_conc,
               (double)opt.storm * storm_rounds / (storm_open_s > 0 ? storm_open_s : 1e-9),
               (double)opt.storm * storm_rounds / (storm_close_s > 0 ? storm_close_s : 1e-9));
    if (mode == M_PRELOAD)
        printf("%ld znodes under %s%s\n", opt.preload, root_path, opt.keep ? " (kept)" : "");
    printf("load generator: %.1f %% of a core, %.2f us/op%s\n", 100 * gen_cpu / win, gen_cpu * 1e6 / div,
           gen_cpu / win > 0.85 ? "  ** the load generator is the limit **" : "");
    printf("machine: %.1f %% of a core busy in all", 100 * busy / win);
    if (npids) printf(", of which %.1f %% neither server nor generator", 100 * other / win);
    printf("\n");
    if (npids) {
        printf("server: %.1f %% of a core, %.2f CPU us/op; RSS %.1f MiB before, %.1f after, %.1f peak\n", 100 * cpu / win,
               cpu * 1e6 / div, (double)srv_rss0 / 1024, (double)srv_rss1 / 1024, (double)srv_rss_peak / 1024);
        if (mode == M_PRELOAD)
            printf("server: %.1f bytes of RSS per znode\n", (double)(srv_rss1 - srv_rss0) * 1024.0 / (double)opt.preload);
    }
    if (silences) printf("silences of more than 2 s: %llu, the longest %.1f s\n", (unsigned long long)silences, longest_silence);
    if (connect_retries) printf("connect retries: %llu\n", (unsigned long long)connect_retries);
    if (close_no_reply) printf("sessions closed without a reply: %llu\n", (unsigned long long)close_no_reply);
    printf("errors: %llu", (unsigned long long)err_total);
    for (int i = 0; i < 1024; i++)
        if (err_by_code[i]) {
            if (i == 1023) printf("  other x%llu", (unsigned long long)err_by_code[i]);
            else printf("  %d x%llu", -i, (unsigned long long)err_by_code[i]);
        }
    printf("\nviolations: %llu", (unsigned long long)viol_total());
    if (viol_total())
        printf(" (xid %llu, zxid %llu, version %llu, data %llu, path %llu, watch %llu, session %llu, final %llu, malformed %llu)",
               (unsigned long long)viol.xid, (unsigned long long)viol.zxid, (unsigned long long)viol.version,
               (unsigned long long)viol.data, (unsigned long long)viol.path, (unsigned long long)viol.watch,
               (unsigned long long)viol.session, (unsigned long long)viol.final, (unsigned long long)viol.malformed);
    printf("\n");
}

/* ------------------------------------------------------------- options -- */

static void usage(FILE *o)
{
    fprintf(o,
"usage: zkload --hosts h:p[,h:p...] [options]\n"
"  --sessions N        client sessions, spread over the hosts round robin (1)\n"
"  --depth D           requests outstanding per session (1)\n"
"  --seconds S         measured time (5)      --warmup S   unmeasured time before it (2)\n"
"  --value BYTES       size of a znode's data (100)\n"
"  --value-min BYTES   each write has a size between this and --value, evenly spread\n"
"  --nodes K           znodes used, made under a fresh root and removed at the end (1000)\n"
"  --mix SPEC          weights: read=90,write=10; kinds: read exists children write create\n"
"                      (create+delete pair) sync syncread (a sync and a read, sent together and\n"
"                      counted as one) multi; a bare kind weighs 100 (read=100)\n"
"  --sync-every M      every M-th request of a session is a sync\n"
"  --multi-ops M       setData operations in one multi of the mix (4)\n"
"  --ephemeral         the create+delete pairs make ephemeral nodes\n"
"  --rate R            open loop: R requests/s in all; latency counts from the intended time\n"
"  --watchers N        N sessions watch, one more writes; notifications/s and delivery latency\n"
"  --watch-nodes W     watched nodes, watchers spread over them (1)\n"
"  --watch-persistent  addWatch (persistent) instead of one-shot data watches\n"
"  --connect-storm N   open N sessions, close N sessions, repeat for --seconds\n"
"  --storm-concurrency C  sessions being opened or closed at a time (32)\n"
"  --lock N            N sessions take and release one lock; acquisitions/s and the wait for it\n"
"  --preload N         create N znodes of --value bytes as fast as depth allows, once\n"
"  --multi M           preload with multis of M creates (0: plain creates)\n"
"  --fanout F          preload: znodes per directory (1000)\n"
"  --keep              leave the znodes there at the end\n"
"  --root PATH         use this root node instead of a random one (it must not exist)\n"
"  --rm-root PATH      remove PATH and all below it, do nothing else\n"
"  --pids P,P...       server processes on this machine: CPU per op and RSS of exactly the window\n"
"  --tls DIR           TLS with DIR/client.pem and DIR/ca.pem (only the program zkload-tls)\n"
"  --timeout MS        session time-out asked for (30000)\n"
"  --connect-timeout S give up on a session after S seconds of tries (30)\n"
"  --poke MS           one more session per host reads a node every MS ms, unmeasured (0: none)\n"
"  --stall S           give up after S seconds without any reply (20)\n"
"  --no-final-check    skip: every node's version = acknowledged writes, on every host\n"
"  --json | --kv       one JSON object, or key=value lines, instead of text\n"
"exit: 0 good, 1 usage, 2 connection failed or closed, 3 wrong replies, 4 time-out or nothing measured\n");
}

static double num(const char *name, const char *s, double lo, double hi)
{
    char *e;
    errno = 0;
    double v = strtod(s, &e);
    if (e == s || *e || errno || !(v >= lo && v <= hi)) {
        fprintf(stderr, "zkload: --%s: want a number from %g to %g, got '%s'\n", name, lo, hi, s);
        exit(1);
    }
    return v;
}

static void parse_mix(const char *s)
{
    char buf[512], *save = NULL;
    snprintf(buf, sizeof buf, "%s", s);
    memset(opt.w, 0, sizeof opt.w);
    opt.wsum = 0;
    for (char *t = strtok_r(buf, ",", &save); t; t = strtok_r(NULL, ",", &save)) {
        int w = 100, k;
        char *eq = strchr(t, '=');
        if (eq) { *eq = 0; w = (int)num("mix", eq + 1, 0, 1000000); }
        for (k = 0; k <= K_MULTI; k++) if (!strcmp(t, kind_name[k]) && k != K_DELETE) break;
        if (k > K_MULTI) { fprintf(stderr, "zkload: --mix: unknown kind '%s'\n", t); exit(1); }
        opt.w[k] += w;
        opt.wsum += w;
    }
    if (opt.wsum <= 0) { fprintf(stderr, "zkload: --mix: no weight\n"); exit(1); }
}

static void parse_hosts(const char *s)
{
    char *buf = strdup(s), *save = NULL;
    for (char *t = strtok_r(buf, ",", &save); t; t = strtok_r(NULL, ",", &save)) {
        if (nhosts == MAX_HOSTS) { fprintf(stderr, "zkload: too many hosts\n"); exit(1); }
        char *sl = strchr(t, '/');
        if (sl) *sl = 0;
        char *colon = strrchr(t, ':');
        char host[256], port[16] = "2181";
        snprintf(host, sizeof host, "%.*s", colon ? (int)(colon - t) : (int)strlen(t), t);
        if (colon) snprintf(port, sizeof port, "%s", colon + 1);
        char *h = host;
        size_t hl = strlen(host);
        if (h[0] == '[' && hl > 2 && h[hl - 1] == ']') { h[hl - 1] = 0; h++; }
        struct addrinfo hint = { .ai_socktype = SOCK_STREAM }, *ai = NULL;
        int e = getaddrinfo(h, port, &hint, &ai);
        if (e) { fprintf(stderr, "zkload: %s: %s\n", t, gai_strerror(e)); exit(1); }
        memcpy(&hosts[nhosts].sa, ai->ai_addr, ai->ai_addrlen);
        hosts[nhosts].len = ai->ai_addrlen;
        snprintf(hosts[nhosts].name, sizeof hosts[nhosts].name, "%s:%s", host, port);
        nhosts++;
        freeaddrinfo(ai);
    }
    free(buf);
}

static void on_signal(int s)
{
    (void)s;
    if (g_stop) _exit(1);
    g_stop = 1;
}

int main(int argc, char **argv)
{
    enum { OPT_HOSTS = 256, OPT_SESSIONS, OPT_DEPTH, OPT_SECONDS, OPT_WARMUP, OPT_VALUE, OPT_VALUEMIN, OPT_NODES, OPT_MIX, OPT_SYNC, OPT_MULTIOPS, OPT_EPH,
           OPT_RATE, OPT_WATCHERS, OPT_WNODES, OPT_WPERS, OPT_STORM, OPT_SCONC, OPT_PRELOAD, OPT_MULTI, OPT_FANOUT, OPT_KEEP, OPT_ROOT, OPT_RMROOT,
           OPT_LOCK, OPT_PIDS, OPT_TIMEOUT, OPT_CTIMEOUT, OPT_POKE, OPT_STALL, OPT_NOFINAL, OPT_JSON, OPT_KV, OPT_TLS, OPT_HELP };
    static const struct option lo[] = {
        { "hosts", 1, 0, OPT_HOSTS }, { "sessions", 1, 0, OPT_SESSIONS }, { "depth", 1, 0, OPT_DEPTH },
        { "seconds", 1, 0, OPT_SECONDS }, { "warmup", 1, 0, OPT_WARMUP }, { "value", 1, 0, OPT_VALUE },
        { "nodes", 1, 0, OPT_NODES }, { "mix", 1, 0, OPT_MIX }, { "sync-every", 1, 0, OPT_SYNC },
        { "multi-ops", 1, 0, OPT_MULTIOPS }, { "ephemeral", 0, 0, OPT_EPH }, { "rate", 1, 0, OPT_RATE },
        { "watchers", 1, 0, OPT_WATCHERS }, { "watch-nodes", 1, 0, OPT_WNODES }, { "watch-persistent", 0, 0, OPT_WPERS },
        { "connect-storm", 1, 0, OPT_STORM }, { "storm-concurrency", 1, 0, OPT_SCONC }, { "preload", 1, 0, OPT_PRELOAD },
        { "multi", 1, 0, OPT_MULTI }, { "fanout", 1, 0, OPT_FANOUT }, { "keep", 0, 0, OPT_KEEP }, { "root", 1, 0, OPT_ROOT },
        { "rm-root", 1, 0, OPT_RMROOT }, { "pids", 1, 0, OPT_PIDS }, { "timeout", 1, 0, OPT_TIMEOUT },
        { "poke", 1, 0, OPT_POKE }, { "connect-timeout", 1, 0, OPT_CTIMEOUT }, { "stall", 1, 0, OPT_STALL }, { "no-final-check", 0, 0, OPT_NOFINAL },
        { "tls", 1, 0, OPT_TLS }, { "value-min", 1, 0, OPT_VALUEMIN },
        { "lock", 1, 0, OPT_LOCK }, { "json", 0, 0, OPT_JSON }, { "kv", 0, 0, OPT_KV }, { "help", 0, 0, OPT_HELP }, { 0, 0, 0, 0 }
    };
    /* The modes that read an option. An option without an entry is for all of them. */
    enum { LOAD = 1 << M_LOAD, WATCH = 1 << M_WATCH, STORM = 1 << M_STORM, PRELOAD = 1 << M_PRELOAD, RMROOT = 1 << M_RMROOT, LOCK = 1 << M_LOCK };
    static const unsigned char modes_of[OPT_HELP + 1] = {
        [OPT_SESSIONS] = LOAD | PRELOAD, [OPT_DEPTH] = LOAD | PRELOAD,
        [OPT_SECONDS] = LOAD | WATCH | STORM | LOCK, [OPT_WARMUP] = LOAD | WATCH | STORM | LOCK,
        [OPT_VALUE] = LOAD | WATCH | PRELOAD, [OPT_KEEP] = LOAD | WATCH | PRELOAD | LOCK, [OPT_ROOT] = LOAD | WATCH | PRELOAD | LOCK,
        [OPT_NODES] = LOAD, [OPT_MIX] = LOAD, [OPT_SYNC] = LOAD, [OPT_MULTIOPS] = LOAD, [OPT_EPH] = LOAD, [OPT_RATE] = LOAD,
        [OPT_NOFINAL] = LOAD, [OPT_WATCHERS] = WATCH, [OPT_WNODES] = WATCH, [OPT_WPERS] = WATCH,
        [OPT_STORM] = STORM, [OPT_SCONC] = STORM, [OPT_PRELOAD] = PRELOAD, [OPT_MULTI] = PRELOAD, [OPT_FANOUT] = PRELOAD,
        [OPT_RMROOT] = RMROOT, [OPT_LOCK] = LOCK,
    };
    bool given[OPT_HELP + 1] = { false };
    int o;
    while ((o = getopt_long(argc, argv, "h", lo, NULL)) != -1) {
        given[o] = true;
        switch (o) {
        case OPT_HOSTS: parse_hosts(optarg); break;
        case OPT_SESSIONS: opt.sessions = (int)num("sessions", optarg, 1, 1000000); break;
        case OPT_DEPTH: opt.depth = (int)num("depth", optarg, 1, 1000000); break;
        case OPT_SECONDS: opt.seconds = num("seconds", optarg, 0.01, 86400); break;
        case OPT_WARMUP: opt.warmup = num("warmup", optarg, 0, 86400); break;
        case OPT_VALUEMIN: opt.value_min = (int)num("value-min", optarg, 16, 64 << 20); break;
        case OPT_VALUE: opt.value = (int)num("value", optarg, 0, 64 << 20); break;
        case OPT_NODES: opt.nodes = (int)num("nodes", optarg, 1, 16000000); break;
        case OPT_MIX: opt.mix = optarg; break;
        case OPT_SYNC: opt.sync_every = (int)num("sync-every", optarg, 0, 1e9); break;
        case OPT_MULTIOPS: opt.multi_ops = (int)num("multi-ops", optarg, 1, 10000); break;
        case OPT_EPH: opt.ephemeral = true; break;
        case OPT_RATE: opt.rate = num("rate", optarg, 0.01, 1e8); break;
        case OPT_WATCHERS: opt.watchers = (int)num("watchers", optarg, 1, 1000000); mode = M_WATCH; break;
        case OPT_WNODES: opt.watch_nodes = (int)num("watch-nodes", optarg, 1, 1000000); break;
        case OPT_WPERS: opt.persistent = true; break;
        case OPT_STORM: opt.storm = (int)num("connect-storm", optarg, 1, 1000000); mode = M_STORM; break;
        case OPT_SCONC: opt.storm_conc = (int)num("storm-concurrency", optarg, 1, 1000000); break;
        case OPT_LOCK: opt.sessions = (int)num("lock", optarg, 1, 10000); opt.value = 0; mode = M_LOCK; break;
        case OPT_PRELOAD: opt.preload = (long)num("preload", optarg, 1, 200e6); mode = M_PRELOAD; break;
        case OPT_MULTI: opt.multi = (int)num("multi", optarg, 0, 100000); break;
        case OPT_FANOUT: opt.fanout = (int)num("fanout", optarg, 1, 100e6); break;
        case OPT_KEEP: opt.keep = true; break;
        case OPT_ROOT: opt.root = optarg; break;
        case OPT_RMROOT: opt.rm_root = optarg; mode = M_RMROOT; break;
        case OPT_PIDS: {
            char *save = NULL;
            for (char *t = strtok_r(optarg, ", ", &save); t; t = strtok_r(NULL, ", ", &save)) {
                if (npids == MAX_PIDS) { fprintf(stderr, "zkload: too many pids\n"); return 1; }
                pids[npids++] = (int)num("pids", t, 1, 1e9);
            }
            break;
        }
        case OPT_TIMEOUT: opt.timeout_ms = (int)num("timeout", optarg, 1, 1e9); break;
        case OPT_POKE: opt.poke = num("poke", optarg, 0, 1e6); break;
        case OPT_CTIMEOUT: opt.connect_timeout = num("connect-timeout", optarg, 0.1, 86400); break;
        case OPT_STALL: opt.stall = num("stall", optarg, 0.5, 86400); break;
        case OPT_NOFINAL: opt.no_final_check = true; break;
        case OPT_JSON: opt.json = true; break;
        case OPT_TLS: tls_start(optarg); break;
        case OPT_KV: opt.kv = true; break;
        case OPT_HELP: case 'h': usage(stdout); return 0;
        default: usage(stderr); return 1;
        }
    }
    if (optind != argc || !nhosts) { usage(stderr); return 1; }
    for (const struct option *p = lo; p->name; p++) {
        if (!given[p->val] || !modes_of[p->val] || modes_of[p->val] & (1 << mode)) continue;
        fprintf(stderr, "zkload: --%s does not apply to the mode %s\n", p->name, mode_name[mode]);
        return 1;
    }
    parse_mix(opt.mix);
    if (given[OPT_MULTIOPS] && !opt.w[K_MULTI]) { fprintf(stderr, "zkload: --multi-ops needs multi in --mix\n"); return 1; }
    if (opt.value_min > opt.value) { fprintf(stderr, "zkload: --value-min exceeds --value\n"); return 1; }
    if (opt.value_min && (mode != M_LOAD || !opt.w[K_WRITE] || opt.w[K_MULTI])) {
        fprintf(stderr, "zkload: --value-min needs write, and no multi, in --mix\n");
        return 1;
    }
    if (opt.ephemeral && !opt.w[K_CREATE]) { fprintf(stderr, "zkload: --ephemeral needs create in --mix\n"); return 1; }
    if (opt.root && (opt.root[0] != '/' || strlen(opt.root) < 2 || strlen(opt.root) > 200 ||
                     opt.root[strlen(opt.root) - 1] == '/')) {
        fprintf(stderr, "zkload: --root: want an absolute path of at most 200 bytes\n");
        return 1;
    }
    if (opt.rm_root && (opt.rm_root[0] != '/' || strlen(opt.rm_root) < 2)) {
        fprintf(stderr, "zkload: --rm-root: want an absolute path, not the root of the tree\n");
        return 1;
    }
    if (opt.preload && opt.multi && (double)opt.multi * (opt.value + 100) > 900e3)
        fprintf(stderr, "zkload: warning: a multi of %d creates may exceed the server's request limit\n", opt.multi);
    if (opt.multi_ops > opt.nodes) opt.multi_ops = opt.nodes;

    signal(SIGPIPE, SIG_IGN);
    struct sigaction sa = { .sa_handler = on_signal };
    sigaction(SIGINT, &sa, NULL);
    sigaction(SIGTERM, &sa, NULL);
    struct rlimit rl;
    if (!getrlimit(RLIMIT_NOFILE, &rl) && rl.rlim_cur < rl.rlim_max) { rl.rlim_cur = rl.rlim_max; setrlimit(RLIMIT_NOFILE, &rl); }

    ep = epoll_create1(EPOLL_CLOEXEC);
    if (ep < 0) fatal(1, "epoll: %s", strerror(errno));
    scratch_cap = 1 << 20;
    scratch = xalloc(scratch_cap);
    value_tpl = xalloc((size_t)opt.value + 8);
    u64 r = rng_seed(7);
    for (int i = 0; i < opt.value; i += 8) { u64 x = rng_next(&r); memcpy(value_tpl + i, &x, 8); }
    value_stamp(value_tpl, 0xffffffffu, 0);
    run_t0 = now_ns();

    admin = conn_new(0);
    admin->idx = 0;
    open_many(&admin, 1, 1);
    if (mode == M_RMROOT) {
        rm_tree(opt.rm_root);
        close_many(&admin, 1, 1);
        return 0;
    }
    if (mode != M_STORM) make_root();
    if (mode == M_LOAD || mode == M_WATCH) {
        int n = mode == M_WATCH ? opt.watch_nodes : opt.nodes;
        make_paths(n);
        make_nodes(n);
    }
    ncs = mode == M_WATCH ? opt.watchers : mode == M_STORM ? opt.storm : opt.sessions;
    cs = xalloc(sizeof *cs * (size_t)ncs);
    for (int i = 0; i < ncs; i++) cs[i] = conn_new(i);
    if (mode == M_LOAD) {
        acked_writes = xalloc(sizeof *acked_writes * (size_t)opt.nodes);
        if ((double)ncs * opt.nodes <= 64e6)
            for (int i = 0; i < ncs; i++) cs[i]->vers = xalloc(sizeof(i32) * (size_t)opt.nodes);
        else fprintf(stderr, "zkload: note: versions per session are not checked (too many sessions x nodes)\n");
    }
    if (mode != M_STORM) {
        open_many(cs, ncs, opt.open_conc);
        /* on an ensemble a server may lag behind the one that made the nodes */
        if (mode != M_PRELOAD || nhosts > 1) {
            bulk_done = 0;
            g_last_progress = now_ns();
            for (int i = 0; i < ncs; i++) { q_sync(cs[i], A_FINALSYNC, now_ns()); flush_out(cs[i]); }
            while (bulk_done < (u64)ncs) { pump(now_ns() + 50 * MS); check_stall("syncing"); }
        }
    }
    if (opt.poke > 0) {
        n_pokers = nhosts;
        pokers = xalloc(sizeof *pokers * (size_t)n_pokers);
        for (int i = 0; i < n_pokers; i++) { pokers[i] = conn_new(i); pokers[i]->poker = 1; }
        open_many(pokers, n_pokers, n_pokers);
        poking = true;
    }
    switch (mode) {
    case M_LOAD: run_load(); break;
    case M_WATCH: run_watch(); break;
    case M_STORM: run_storm(); break;
    case M_LOCK: run_lock(); break;
    case M_PRELOAD: run_preload(); break;
    }
    if (!g_stop) final_check();
    if (mode != M_STORM) {
        close_many(cs, ncs, 256);
        if (!opt.keep) { rm_tree(root_path); root_made = false; }
    }
    poking = false;
    if (n_pokers) close_many(pokers, n_pokers, n_pokers);
    close_many(&admin, 1, 1);
    report();
    if (viol_total() || err_total) {
        fprintf(stderr, "zkload: error: %llu violations, %llu error replies%s%s\n", (unsigned long long)viol_total(),
                (unsigned long long)err_total, first_viol[0] ? "; first violation: " : "", first_viol);
        return 3;
    }
    if (!per_second_n) {
        fprintf(stderr, "zkload: error: no %s were measured\n", primary_unit());
        return 4;
    }
    if (close_no_reply) fprintf(stderr, "zkload: note: %llu sessions were closed without a reply\n", (unsigned long long)close_no_reply);
    return 0;
}
