/*
 * Creates TCP sockets for numeric addresses, and reads and sets their properties. All descriptors are non-blocking.
 * A function that returns a descriptor or a port returns a negative errno value if it fails.
 */
#include "io.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

typedef union {
  struct sockaddr any;
  struct sockaddr_in v4;
  struct sockaddr_in6 v6;
} Address;

/* The same keepalive probes as Node's. */
enum { PROBE_INTERVAL_SECONDS = 1, PROBE_COUNT = 10 };

/*
 * The output that the kernel queues beyond what the peer has room for. By default it would take megabytes for each
 * client that never reads.
 */
enum { MAX_WAITING_BYTES = 128 << 10 };

static int set_option(int fd, int level, int name, int value) {
  return setsockopt(fd, level, name, &value, sizeof value);
}

static int close_with_error(int fd) {
  int error = errno;
  close(fd);
  return -error;
}

static socklen_t length_of(const Address *address) {
  return address->any.sa_family == AF_INET6 ? sizeof address->v6 : sizeof address->v4;
}

static int new_socket(const char *ip, int port, Address *address) {
  int status = strchr(ip, ':') ? uv_ip6_addr(ip, port, &address->v6) : uv_ip4_addr(ip, port, &address->v4);
  if (status != 0) return status;
  int fd = socket(address->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  return fd < 0 ? -errno : fd;
}

int address_listen(const char *ip, int port, int backlog, bool reuse_port, int segment_bytes) {
  Address address;
  int fd = new_socket(ip, port, &address);
  if (fd < 0) return fd;
  if (segment_bytes > 0) set_option(fd, IPPROTO_TCP, TCP_MAXSEG, segment_bytes);
  bool is_listening = set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) == 0 &&
                      (!reuse_port || set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1) == 0) &&
                      (address.any.sa_family != AF_INET6 || set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0) == 0) &&
                      bind(fd, &address.any, length_of(&address)) == 0 && listen(fd, backlog) == 0;
  return is_listening ? fd : close_with_error(fd);
}

int address_connect(const char *ip, int port) {
  Address address;
  int fd = new_socket(ip, port, &address);
  if (fd < 0) return fd;
  bool has_begun = connect(fd, &address.any, length_of(&address)) == 0 || errno == EINPROGRESS;
  return has_begun ? fd : close_with_error(fd);
}

/* Without a free descriptor, it rejects the connection, which would otherwise keep the event loop busy. */
int address_accept(Socket *listener) {
  Io *io = listener->io;
  if (io->spare_fd < 0) io->spare_fd = open("/", O_RDONLY | O_CLOEXEC);
  int fd = accept4(listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd >= 0) return fd;
  int error = errno;
  if ((error == EMFILE || error == ENFILE) && io->spare_fd >= 0) {
    close(io->spare_fd);
    fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC);
    if (fd >= 0) close(fd);
    io->spare_fd = open("/", O_RDONLY | O_CLOEXEC);
  }
  return -error;
}

/* Stores the IP address of one end, and returns its port. */
int address_of(int fd, bool is_peer, char ip[INET6_ADDRSTRLEN]) {
  Address address = {0};
  socklen_t length = sizeof address;
  if ((is_peer ? getpeername(fd, &address.any, &length) : getsockname(fd, &address.any, &length)) != 0) return -errno;
  int status = uv_ip_name(&address.any, ip, INET6_ADDRSTRLEN);
  if (status != 0) return status;
  return ntohs(address.any.sa_family == AF_INET6 ? address.v6.sin6_port : address.v4.sin_port);
}

/* Errors are ignored, because they mean that the connection has already failed, which the next read reports. */
void address_tune(int fd, int keep_alive_seconds) {
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, MAX_WAITING_BYTES);
  if (keep_alive_seconds <= 0) return;
  set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, keep_alive_seconds);
  set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, PROBE_INTERVAL_SECONDS);
  set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, PROBE_COUNT);
}

/* The kernel doubles each size for its own overhead. Before Linux 5.14, a socket keeps its last limit after 0. */
void address_limit_buffers(Socket *socket, int bytes) {
  socket->buffer_bytes = bytes;
  if (bytes > 0) {
    set_option(socket->fd, SOL_SOCKET, SO_RCVBUF, bytes / 2);
    set_option(socket->fd, SOL_SOCKET, SO_SNDBUF, bytes / 2);
    return;
  }
#ifdef SO_BUF_LOCK
  set_option(socket->fd, SOL_SOCKET, SO_BUF_LOCK, 0);
#endif
}
