/*
 * The transport of zkload (included by zkload.c): plain TCP, or TLS with a client certificate if it is built with
 * WITH_TLS and gets --tls. Every connection makes a full handshake. Results are as those of send and recv.
 */
#ifdef WITH_TLS
#include <openssl/err.h>
#include <openssl/ssl.h>

static SSL_CTX *tls_context;

static void tls_start(const char *directory)
{
    char own[4096], trusted[4096];
    snprintf(own, sizeof own, "%s/client.pem", directory);
    snprintf(trusted, sizeof trusted, "%s/ca.pem", directory);
    SSL_CTX *context = tls_context = SSL_CTX_new(TLS_client_method());
    if (!context || SSL_CTX_use_certificate_chain_file(context, own) != 1 ||
        SSL_CTX_use_PrivateKey_file(context, own, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_load_verify_locations(context, trusted, NULL) != 1)
        fatal(1, "--tls: cannot use %s and %s", own, trusted);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_NO_AUTO_CHAIN);
    /* The first choice of Java and OpenSSL. A setting of the machine would make handshakes incomparable. */
    SSL_CTX_set1_groups_list(context, "X25519");
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set_default_read_buffer_len(context, 64 << 10);
}

static ssize_t tls_result(conn_t *c, int result)
{
    if (result > 0) return result;
    int error = SSL_get_error(c->tls, result);
    ERR_clear_error();
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EPROTO;
    return -1;
}

/* Positive once the connection can carry requests. */
static ssize_t transport_open(conn_t *c)
{
    if (!tls_context) return 1;
    if (!c->tls) {
        if (!(c->tls = SSL_new(tls_context)) || !SSL_set_fd(c->tls, c->fd)) fatal(1, "out of memory");
        ep_ctl(c, EPOLL_CTL_MOD, EPOLLIN);
    }
    return tls_result(c, SSL_connect(c->tls));
}

static ssize_t transport_send(conn_t *c, const u8 *bytes, size_t n)
{
    return c->tls ? tls_result(c, SSL_write(c->tls, bytes, n > INT_MAX ? INT_MAX : (int)n)) : send(c->fd, bytes, n, MSG_NOSIGNAL);
}

/* Leaves no whole record in OpenSSL's buffer, of which epoll would not tell. `room` is at least READ_ROOM. */
static ssize_t transport_recv(conn_t *c, u8 *bytes, size_t room)
{
    if (!c->tls) return recv(c->fd, bytes, room, 0);
    size_t got = 0;
    ssize_t n;
    do {
        if (room - got < SSL3_RT_MAX_PLAIN_LENGTH) fatal(1, "internal: no room for a TLS record");
        SSL_set_read_ahead(c->tls, room - got >= READ_ROOM);
        n = tls_result(c, SSL_read(c->tls, bytes + got, SSL3_RT_MAX_PLAIN_LENGTH));
        if (n > 0) got += (size_t)n;
    } while (n > 0 && SSL_has_pending(c->tls));
    return got ? (ssize_t)got : n;
}

static void transport_close(conn_t *c)
{
    SSL_free(c->tls);
    c->tls = NULL;
}
#else
#define tls_start(directory) fatal(1, "--tls needs the program zkload-tls: make zkload-tls")
#define transport_open(c) 1
#define transport_send(c, bytes, n) send((c)->fd, bytes, n, MSG_NOSIGNAL)
#define transport_recv(c, bytes, room) recv((c)->fd, bytes, room, 0)
#define transport_close(c)
#endif
