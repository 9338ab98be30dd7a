/* What nullserver.c and nullreplica.c share. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

typedef uint8_t u8;
typedef uint32_t u32;
typedef uint64_t u64;
typedef int32_t i32;
typedef int64_t i64;

static inline u32 get32(const u8 *p) { u32 v; memcpy(&v, p, 4); return __builtin_bswap32(v); }
static inline u8 *put32(u8 *p, u32 v) { v = __builtin_bswap32(v); memcpy(p, &v, 4); return p + 4; }
static inline u8 *put64(u8 *p, u64 v) { v = __builtin_bswap64(v); memcpy(p, &v, 8); return p + 8; }
static inline u64 get64(const u8 *p) { u64 v; memcpy(&v, p, 8); return __builtin_bswap64(v); }

static inline _Noreturn void die(const char *what) { fprintf(stderr, "nullserver: %s: %m\n", what); exit(1); }
static inline void *need(void *p) { if (!p) die("allocating"); return p; }

/* A queue of the bytes from `off` to `len`. Pointers into it are valid until the next reserve or push. */
typedef struct { u8 *bytes; size_t off, len, cap; } queue_t;

static inline size_t queued(const queue_t *q) { return q->len - q->off; }
static inline u8 *front(const queue_t *q) { return q->bytes + q->off; }
/* Room for n more bytes. What was written into room reserved earlier stays in it. */
static inline u8 *reserve(queue_t *q, size_t n)
{
    if (q->len + n <= q->cap) return q->bytes + q->len;
    if (q->off) memmove(q->bytes, front(q), q->cap - q->off);
    q->len -= q->off;
    q->off = 0;
    if ((q->len + n) * 2 > q->cap) q->bytes = need(realloc(q->bytes, q->cap = (q->len + n) * 2));
    return q->bytes + q->len;
}
static inline u8 *push(queue_t *q, const void *bytes, size_t n)
{
    u8 *p = memcpy(reserve(q, n), bytes, n);
    q->len += n;
    return p;
}
static inline u8 *pop(queue_t *q, size_t n)
{
    u8 *p = front(q);
    if ((q->off += n) == q->len) q->off = q->len = 0;
    return p;
}

typedef struct conn {
    int fd;              /* -1 once closed */
    int peer;            /* from 1 for another server, 0 for a client */
    bool want_out, flush_due;
    i64 sid;
    queue_t in, out;
    queue_t held;        /* an empty frame for each uncommitted write, and the reads behind it */
    u32 refs;            /* watches and uncommitted writes: the struct stays while > 0 */
} conn_t;

/* nullserver.c */
struct sockaddr_in loopback(int port);
int tcp_socket(void);
int listen_on(int port);
conn_t *adopt(int fd);
void flush_soon(conn_t *c);
void flush_all(void);
/* Executes a committed request. `c` is NULL if its client is on another server. */
void apply(conn_t *c, const u8 *request, u32 len);

/* nullreplica.c */
void replica_start(int id, int size, int leader_port, const char *log_path);
void replica_submit(conn_t *c, const u8 *request, u32 len);
void replica_receive(conn_t *from, const u8 *packet, u32 n);
void replica_end_turn(void);
