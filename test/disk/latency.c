/*
 * A network volume on a local disk. Preloaded into a server, it adds QUOLL_SYNC_LATENCY_US
 * microseconds to each call that makes data durable: fsync and fdatasync, which ZooKeeper uses, and
 * positioned writes to a file opened with O_DSYNC, which Quoll uses.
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

static struct timespec latency;

__attribute__((constructor)) static void start(void) {
  const char *text = getenv("QUOLL_SYNC_LATENCY_US");
  long us = text == NULL ? 0 : atol(text);
  latency = (struct timespec){.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
}

static void wait_for_device(void) {
  struct timespec left = latency;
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
