/* zkload: socket I/O. With -DZKLOAD_TLS it uses TLS, with the PEM key store in $ZKLOAD_PEM. */
#ifndef ZKLOAD_TLS_H
#define ZKLOAD_TLS_H

#include "zkload.h"

#ifndef ZKLOAD_TLS
#define socket_start(fd) (void)(fd)
#define socket_read read
#define socket_write write
/* On TCP, MSG_TRUNC drops the bytes without copying them: tcp(7). */
#define socket_discard(fd, bytes, length) recv(fd, bytes, length, MSG_TRUNC)
#else
#include <openssl/ssl.h>

enum { DESCRIPTORS_MAX = 65536 };
static SSL *tls_of[DESCRIPTORS_MAX];

static void socket_start(int fd) {
  static SSL_CTX *context;
  if (!context) {
    const char *pem = getenv("ZKLOAD_PEM");
    context = SSL_CTX_new(TLS_client_method());
    if (!pem || SSL_CTX_use_certificate_chain_file(context, pem) != 1 ||
        SSL_CTX_use_PrivateKey_file(context, pem, SSL_FILETYPE_PEM) != 1)
      fail(2, "ZKLOAD_PEM must name a PEM key store");
    /* One suite, so that all servers do the same work. */
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256");
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_read_ahead(context, 1);
  }
  if (fd >= DESCRIPTORS_MAX) fail(2, "too many connections");
  tls_of[fd] = SSL_new(context);
  SSL_set_fd(tls_of[fd], fd);
  if (SSL_connect(tls_of[fd]) != 1) fail(3, "TLS handshake failed");
}
static ssize_t tls_result(int fd, int n) {
  if (n > 0) return n;
  int error = SSL_get_error(tls_of[fd], n);
  errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EPROTO;
  return -1;
}
/* epoll does not report the records that OpenSSL has read ahead. */
static ssize_t socket_read(int fd, uint8_t *bytes, size_t length) {
  size_t total = 0;
  do {
    ssize_t n = tls_result(fd, SSL_read(tls_of[fd], bytes + total, length - total));
    if (n < 0) return total ? (ssize_t)total : n;
    total += n;
  } while (total < length && SSL_has_pending(tls_of[fd]));
  return total;
}
static ssize_t socket_write(int fd, const uint8_t *bytes, size_t length) {
  return tls_result(fd, SSL_write(tls_of[fd], bytes, length));
}
#endif

#endif
