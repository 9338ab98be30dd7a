/*
 * zkload --lock: sessions take and release one lock, by the standard recipe. Included by zkload.c.
 *
 * A contender creates an ephemeral sequential node and lists the nodes. If its own is the lowest, it has the lock, and
 * deletes the node at once. Otherwise it watches its predecessor, and lists again when that is gone.
 * Latency runs from sending the create to having the lock.
 *
 * All contenders are in this process, so it knows which nodes have not been released, whatever the server says.
 */
#define LOCK_PREFIX "lock-"
enum { PREFIX_LEN = sizeof LOCK_PREFIX - 1, SEQUENCE_DIGITS = 10, LOCK_NAME_LEN = PREFIX_LEN + SEQUENCE_DIGITS };
enum { LOCK_PATH_MAX = 320, EPHEMERAL_SEQUENTIAL = 3, NO_SEQUENCE = -1 };

typedef struct {
    i64 began;
    i64 own;            /* from the reply to its create until it sends the delete */
    i64 predecessor;
    i64 must_follow;    /* the highest sequence number known when it sent its create */
} contender_t;

static contender_t *contenders;
static int contending;
static i64 highest_created = NO_SEQUENCE, last_acquired = NO_SEQUENCE;

/* The recipe cannot go on after a wrong reply. */
#define LOCK_BROKEN(c, fmt, ...) fatal(3, "%s: session 0x%" PRIx64 ": " fmt, hosts[(c)->host].name, (c)->sid, ##__VA_ARGS__)

static u32 lock_path(char *path, i64 sequence)
{
    return (u32)snprintf(path, LOCK_PATH_MAX, "%s/" LOCK_PREFIX "%0*" PRId64, root_path, SEQUENCE_DIGITS, sequence);
}

static i64 sequence_of_name(conn_t *c, const u8 *name)
{
    i64 sequence = 0;
    int i = PREFIX_LEN;
    for (; i < LOCK_NAME_LEN && name[i] >= '0' && name[i] <= '9'; i++) sequence = sequence * 10 + name[i] - '0';
    if (i < LOCK_NAME_LEN || memcmp(name, LOCK_PREFIX, PREFIX_LEN)) LOCK_BROKEN(c, "wrong name of a lock node");
    return sequence;
}

static i64 sequence_of_path(conn_t *c, const u8 *b, u32 len)
{
    if (len != 4 + root_len + 1 + LOCK_NAME_LEN || get32(b) != len - 4 || memcmp(b + 4, root_path, root_len))
        LOCK_BROKEN(c, "wrong path of a lock node");
    return sequence_of_name(c, b + len - LOCK_NAME_LEN);
}

/* No other contender may still have a node up to this one. */
static void require_released(conn_t *c, i64 sequence, const char *claim)
{
    for (int i = 0; i < ncs; i++)
        if (i != c->idx && contenders[i].own != NO_SEQUENCE && contenders[i].own <= sequence)
            LOCK_BROKEN(c, "%s node %" PRId64 " before node %" PRId64 " was released", claim, sequence, contenders[i].own);
}

static void lock_request(conn_t *c, i64 now)
{
    char path[LOCK_PATH_MAX];
    contenders[c->idx] = (contender_t){ .began = now, .own = NO_SEQUENCE, .must_follow = highest_created };
    q_create(c, path, lock_path(path, 0) - SEQUENCE_DIGITS, "", 0, EPHEMERAL_SEQUENTIAL, A_LOCK, 0, OP_CREATE, now);
}

static void lock_list(conn_t *c, i64 now) { q_path_flag(c, OP_GETCHILDREN, root_path, root_len, false, A_LOCK, 0, OP_GETCHILDREN, now); }

static void lock_created(conn_t *c, i64 sequence, i64 now)
{
    contender_t *me = &contenders[c->idx];
    if (sequence <= me->must_follow) LOCK_BROKEN(c, "lock order: node %" PRId64 " was created after node %" PRId64, sequence, me->must_follow);
    if (sequence > highest_created) highest_created = sequence;
    me->own = sequence;
    lock_list(c, now);
}

static void lock_acquired(conn_t *c, i64 now)
{
    contender_t *me = &contenders[c->idx];
    char path[LOCK_PATH_MAX];
    require_released(c, me->own, "mutual exclusion: the lock went to");
    if (me->own <= last_acquired) LOCK_BROKEN(c, "lock order: node %" PRId64 " got the lock after node %" PRId64, me->own, last_acquired);
    last_acquired = me->own;
    record(K_ACQUIRE, now, me->began, 1);
    q_delete(c, path, lock_path(path, me->own), A_LOCK, 0, OP_DELETE, now);
    me->own = NO_SEQUENCE;
}

static void lock_listed(conn_t *c, const u8 *b, u32 len, i64 now)
{
    contender_t *me = &contenders[c->idx];
    char path[LOCK_PATH_MAX];
    bool listed = false;
    if (len < 4 || len - 4 != (u64)get32(b) * (4 + LOCK_NAME_LEN)) LOCK_BROKEN(c, "a list of lock nodes of %u bytes", len);
    me->predecessor = NO_SEQUENCE;
    for (u32 at = 4; at < len; at += 4 + LOCK_NAME_LEN) {
        i64 sequence = sequence_of_name(c, b + at + 4);
        listed |= sequence == me->own;
        if (sequence < me->own && sequence > me->predecessor) me->predecessor = sequence;
    }
    if (!listed) LOCK_BROKEN(c, "its node %" PRId64 " is not listed", me->own);
    if (me->predecessor == NO_SEQUENCE) lock_acquired(c, now);
    /* Unlike exists, getData leaves no watch on a node that is gone. */
    else q_path_flag(c, OP_GETDATA, path, lock_path(path, me->predecessor), true, A_LOCK, 0, OP_GETDATA, now);
}

static void predecessor_gone(conn_t *c, i64 now)
{
    require_released(c, contenders[c->idx].predecessor, "told of the end of");
    c->armed = 0;
    lock_list(c, now);
}

static void lock_on_reply(conn_t *c, i32 op, i32 err, const u8 *b, u32 len, i64 now)
{
    if (op == OP_GETDATA && err == ZNONODE) { predecessor_gone(c, now); return; }
    if (err) LOCK_BROKEN(c, "error %d for a request with opcode %d", err, op);
    switch (op) {
    case OP_CREATE: lock_created(c, sequence_of_path(c, b, len), now); break;
    case OP_GETCHILDREN: lock_listed(c, b, len, now); break;
    case OP_GETDATA: c->armed = 1; break;
    case OP_DELETE:
        if (issuing) lock_request(c, now);
        else contending--;
    }
}

static void lock_on_event(conn_t *c, const u8 *b, u32 len, i64 now)
{
    if (!c->armed || len < 8 || get32(b) != EV_DELETED || get32(b + 4) != STATE_SYNC_CONNECTED ||
        sequence_of_path(c, b + 8, len - 8) != contenders[c->idx].predecessor)
        LOCK_BROKEN(c, "a notification that matches no watch");
    predecessor_gone(c, now);
}

static void contend_until(i64 end)
{
    while (now_ns() < end && !g_stop) { pump(end); check_stall("waiting for the lock"); }
}

static void run_lock(void)
{
    contenders = xalloc(sizeof *contenders * (size_t)ncs);
    contending = ncs;
    issuing = true;
    g_last_progress = now_ns();
    for (int i = 0; i < ncs; i++) { lock_request(cs[i], now_ns()); flush_out(cs[i]); }
    contend_until(now_ns() + (i64)(opt.warmup * 1e9));
    window_begin();
    contend_until(target_end());
    window_end();
    issuing = false;
    while (contending) { pump(now_ns() + 50 * MS); check_stall("waiting for the lock"); }
}
