/* zkload: before and after the load, over blocking sockets: connecting, sessions, keys. */
#ifndef ZKLOAD_SETUP_H
#define ZKLOAD_SETUP_H

#include <fcntl.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "zkload-tls.h"
#include "zkload.h"

#ifndef IP_LOCAL_PORT_RANGE
#define IP_LOCAL_PORT_RANGE 51
#endif

static int connect_to(const char *host_port) {
  char host[128];
  snprintf(host, sizeof host, "%s", host_port);
  char *colon = strrchr(host, ':');
  if (!colon) fail(2, "%s: expected HOST:PORT", host_port);
  *colon = 0;
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(atoi(colon + 1))};
  const char *ip = strcmp(host, "localhost") ? host : "127.0.0.1";
  if (inet_pton(AF_INET, ip, &address.sin_addr) != 1) fail(2, "%s: not an IPv4 address", host);
  int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  /* Linux searches all even ports before any odd one, which is slow above 14,000 connections.
   * Since 6.8 it does not for a socket with its own port range; the system's range still applies. */
  uint32_t all_ports = 0xffff0001;
  setsockopt(fd, IPPROTO_IP, IP_LOCAL_PORT_RANGE, &all_ports, sizeof all_ports);
  if (options.source) {
    struct sockaddr_in source = {.sin_family = AF_INET};
    if (inet_pton(AF_INET, options.source, &source.sin_addr) != 1)
      fail(2, "%s: not an IPv4 address", options.source);
    if (bind(fd, (void *)&source, sizeof source)) fail_errno("bind");
  }
  if (fd < 0 || connect(fd, (void *)&address, sizeof address)) fail_errno("connect");
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  struct timeval timeout = {.tv_sec = 60};
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  socket_start(fd);
  return fd;
}
static void write_all(Connection *c) {
  while (c->out.start < c->out.end) {
    ssize_t n = socket_write(c->fd, c->out.bytes + c->out.start, c->out.end - c->out.start);
    if (n <= 0) fail_errno("write");
    c->out.start += n;
  }
}
static void read_all(int fd, uint8_t *bytes, size_t length) {
  while (length) {
    ssize_t n = socket_read(fd, bytes, length);
    if (n == 0) fail(3, "server closed a connection during setup");
    if (n < 0) fail_errno("read");
    bytes += n;
    length -= n;
  }
}
/* A reply that is a header and nothing else may be an error; one with a body is none. */
static int read_reply(int fd) {
  uint8_t head[4];
  read_all(fd, head, 4);
  uint32_t length = get_u32(head);
  if (length > FRAME_BYTES_MAX) fail(2, "a reply of %u bytes", length);
  uint8_t *body = malloc(length + 1);
  read_all(fd, body, length);
  int err = length == 16 ? (int)get_u32(body + 12) : 0;
  free(body);
  return err;
}
static void request_session(Connection *c) {
  static const uint8_t no_password[16];
  size_t body = begin_frame(&c->out, 0);
  put_i32(&c->out, 0);
  put_i64(&c->out, 0);
  put_i32(&c->out, options.session_timeout_ms);
  put_i64(&c->out, 0);
  put_bytes(&c->out, no_password, sizeof no_password);
  put_u8(&c->out, 0);
  end_frame(&c->out, body);
  write_all(c);
}
static int batch_end(int first, int end) {
  return end - first > SESSIONS_PER_BATCH ? first + SESSIONS_PER_BATCH : end;
}
static void allocate_connections(void) {
  struct rlimit files;
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  connections = calloc(options.connections, sizeof *connections);
  uint64_t *times = calloc(options.connections, options.depth * sizeof *times);
  if (!connections || !times) fail(2, "out of memory");
  for (int i = 0; i < options.connections; i++)
    connections[i] = (Connection){.id = i, .sent_at_ns = times + (size_t)i * options.depth};
}
/* The sessions of a batch can share one fsync. */
static void open_connections(int first, int end) {
  for (; first < end; first = batch_end(first, end)) {
    for (int i = first; i < batch_end(first, end); i++) {
      connections[i].fd = connect_to(options.hosts[i % options.host_count]);
      if (!options.echo) request_session(&connections[i]);
    }
    for (int i = first; i < batch_end(first, end) && !options.echo; i++)
      read_reply(connections[i].fd);
  }
}
static int key_exists(Connection *c, int key) {
  size_t body = begin_frame(&c->out, 0);
  put_i32(&c->out, 1);
  put_i32(&c->out, OP_EXISTS);
  put_key_path(&c->out, key);
  put_u8(&c->out, 0);
  end_frame(&c->out, body);
  write_all(c);
  return read_reply(c->fd) == 0;
}
static void create_parent(Connection *c, const char *suffix) {
  size_t body = begin_frame(&c->out, 0);
  put_i32(&c->out, 1);
  put_i32(&c->out, OP_CREATE);
  put_child_path(&c->out, suffix);
  put_create_tail(&c->out, 0, PERSISTENT);
  end_frame(&c->out, body);
  write_all(c);
  int err = read_reply(c->fd);
  if (err && err != ERR_NODE_EXISTS) fail(2, "creating %s%s: error %d", options.root, suffix, err);
}
static int send_creates(Connection *c, int key) {
  int count = SETUP_MULTI_BYTES / (options.value_bytes + REQUEST_OVERHEAD);
  if (count > SETUP_OPS_PER_MULTI) count = SETUP_OPS_PER_MULTI;
  if (count < 1) count = 1;
  size_t body = begin_frame(&c->out, count);
  put_i32(&c->out, 1);
  put_i32(&c->out, OP_MULTI);
  for (int i = 0; i < count && key < options.keys; i++, key++) {
    put_multi_header(&c->out, OP_CREATE, 0);
    put_key_path(&c->out, key);
    put_create_tail(&c->out, options.value_bytes, PERSISTENT);
  }
  put_multi_header(&c->out, -1, 1);
  end_frame(&c->out, body);
  write_all(c);
  return key;
}
/* A multi whose keys are there already fails as a whole, which does no harm; what counts is that
 * the last key exists at the end. */
static void create_keys(Connection *c) {
  create_parent(c, "");
  if (key_exists(c, options.keys - 1)) return;
  int in_flight = 0;
  for (int key = 0; key < options.keys;) {
    key = send_creates(c, key);
    if (++in_flight == SETUP_MULTIS_IN_FLIGHT) read_reply(c->fd), in_flight--;
  }
  while (in_flight--) read_reply(c->fd);
  if (!key_exists(c, options.keys - 1)) fail(2, "could not create the keys");
}
/* The first connections stand for a table's replicas, which watch its log. */
static void prepare_inserts(void) {
  const char *const parents[] = {"/blocks", "/parts", "/log"};
  for (int i = 0; i < 3; i++) create_parent(&connections[0], parents[i]);
  for (int i = 0; i < INSERT_WATCHERS && i < options.connections; i++) {
    Connection *c = &connections[i];
    size_t body = begin_frame(&c->out, 0);
    put_i32(&c->out, 1);
    put_i32(&c->out, OP_ADD_WATCH);
    put_child_path(&c->out, "/log");
    put_i32(&c->out, 0); /* persistent, not recursive */
    end_frame(&c->out, body);
    write_all(c);
    if (read_reply(c->fd)) fail(2, "could not watch %s/log", options.root);
  }
}
static int is_idle(const Connection *c) { return !options.echo && c->sent == c->answered; }
static void request_close(Connection *c) {
  fcntl(c->fd, F_SETFL, fcntl(c->fd, F_GETFL) & ~O_NONBLOCK);
  size_t body = begin_frame(&c->out, 0);
  put_i32(&c->out, XID_CLOSE);
  put_i32(&c->out, OP_CLOSE_SESSION);
  end_frame(&c->out, body);
  write_all(c);
}
/* Waits for the server, so that its work does not fall into the next sample. The reset avoids
 * TIME_WAIT, which would exhaust the local ports after two runs with 15,000 connections. */
static void close_sessions(void) {
  for (int i = 0; i < options.connections; i++)
    if (is_idle(&connections[i])) request_close(&connections[i]);
  for (int i = 0; i < options.connections; i++) {
    Connection *c = &connections[i];
    uint8_t reply[REPLY_HEADER_BYTES];
    struct linger reset = {.l_onoff = 1};
    if (is_idle(c) && socket_read(c->fd, reply, sizeof reply) >= 0)
      setsockopt(c->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    close(c->fd);
  }
}

#endif
