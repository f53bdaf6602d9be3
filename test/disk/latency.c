/*
 * A network volume on a local disk. Preloaded into a server, it adds QUOLL_SYNC_LATENCY_US
 * microseconds to each call that makes data durable: fsync and fdatasync, which ZooKeeper uses, and
 * positioned writes to a file opened with O_DSYNC, which Quoll uses.
 *
 * If QUOLL_SYNC_LATENCY_FILE names a file, the microseconds are read from it at each call instead.
 * A space is appended to that file for each delayed call, so that a test can count them.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define REAL(name)                                                                                 \
  static __typeof__(name) *real;                                                                   \
  if (real == NULL) *(void **)&real = dlsym(RTLD_NEXT, #name)

static long fixed_us;
static const char *latency_path;

__attribute__((constructor)) static void start(void) {
  const char *text = getenv("QUOLL_SYNC_LATENCY_US");
  fixed_us = text == NULL ? 0 : atol(text);
  latency_path = getenv("QUOLL_SYNC_LATENCY_FILE");
}

static long current_us(void) {
  if (latency_path == NULL) return fixed_us;
  int fd = open(latency_path, O_RDWR | O_APPEND | O_CLOEXEC);
  if (fd == -1) return 0;
  char text[16] = {0};
  long us = read(fd, text, sizeof text - 1) > 0 ? atol(text) : 0;
  if (us > 0 && write(fd, " ", 1) != 1) abort();
  close(fd);
  return us;
}

static void wait_for_device(void) {
  long us = current_us();
  if (us == 0) return;
  struct timespec left = {.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
  while (clock_nanosleep(CLOCK_MONOTONIC, 0, &left, &left) == EINTR) continue;
}

static void wait_if_synchronous(int fd) {
  int flags = fcntl(fd, F_GETFL);
  if (flags != -1 && (flags & O_DSYNC) != 0) wait_for_device();
}

int fsync(int fd) {
  REAL(fsync);
  wait_for_device();
  return real(fd);
}

int fdatasync(int fd) {
  REAL(fdatasync);
  wait_for_device();
  return real(fd);
}

#define POSITIONED(name, Data, Count, Offset)                                                      \
  ssize_t name(int fd, const Data *data, Count count, Offset offset) {                             \
    REAL(name);                                                                                    \
    wait_if_synchronous(fd);                                                                       \
    return real(fd, data, count, offset);                                                          \
  }

POSITIONED(pwrite, void, size_t, off_t)
POSITIONED(pwrite64, void, size_t, off64_t)
POSITIONED(pwritev, struct iovec, int, off_t)
POSITIONED(pwritev64, struct iovec, int, off64_t)
