/* A writer of the C client (libzookeeper_mt) for each group. ../programs.ts describes the arguments and the output. */
#define THREADED
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

struct writer {
  int group;
  zhandle_t *zh;
  pthread_t thread;
  atomic_bool has_connected;
};

static int interval;
static atomic_bool stopped;

static long long now(void) {
  struct timespec time;
  clock_gettime(CLOCK_REALTIME, &time);
  return time.tv_sec * 1000LL + time.tv_nsec / 1000000;
}

static void on_event(zhandle_t *zh, int type, int state, const char *path, void *context) {
  struct writer *writer = context;
  (void)zh;
  (void)path;
  if (type != ZOO_SESSION_EVENT) return;
  if (state == ZOO_CONNECTED_STATE) writer->has_connected = 1;
  else if (writer->has_connected) printf("disconnected c %d %lld %d\n", writer->group, now(), state);
}

static void *write_nodes(void *context) {
  struct writer *writer = context;
  for (int number = 0; !stopped; number++) {
    char path[64];
    snprintf(path, sizeof path, "/writes/%d/c-%d-", writer->group, number);
    int code = zoo_create(writer->zh, path, "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_SEQUENCE, NULL, 0);
    printf("%s c %d %lld %d\n", code == ZOK ? "written" : "failed", writer->group, now(), number);
    usleep(interval * 1000);
  }
  return NULL;
}

static void await_line(void) {
  char line[16];
  if (fgets(line, sizeof line, stdin) == NULL) exit(0);
}

int main(int argc, char **argv) {
  if (argc != 5) return 2;
  int groups = atoi(argv[2]);
  interval = atoi(argv[4]);
  setvbuf(stdout, NULL, _IOLBF, 0);
  zoo_set_debug_level(0);
  struct writer *writers = calloc(groups, sizeof *writers);
  for (int group = 0; group < groups; group++) {
    struct writer *writer = &writers[group];
    writer->group = group;
    writer->zh = zookeeper_init(argv[1], on_event, atoi(argv[3]), NULL, writer, 0);
    if (writer->zh == NULL) {
      perror("zookeeper_init");
      return 1;
    }
    while (!writer->has_connected) usleep(1000);
    printf("session c %d %lld %llx\n", group, now(), (unsigned long long)zoo_client_id(writer->zh)->client_id);
  }
  puts("ready");
  await_line();
  for (int group = 0; group < groups; group++) {
    if (pthread_create(&writers[group].thread, NULL, write_nodes, &writers[group]) != 0) return 1;
  }
  await_line();
  stopped = 1;
  for (int group = 0; group < groups; group++) pthread_join(writers[group].thread, NULL);
  puts("stopped");
  await_line();
  return 0;
}
