/*
 * Reads and writes non-blocking sockets, which libuv polls in level-triggered mode.
 *
 * Invariants: only JavaScript closes a socket, also after a failure; a failed or closed socket causes no further event;
 * a handle finds its socket only until that socket is closed, although the descriptor is reused.
 */
#include "io.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
  /* Keeps a handle a small positive integer for V8. */
  GENERATION_MASK = (1 << (30 - DESCRIPTOR_BITS)) - 1,
  DESCRIPTOR_MASK = (1 << DESCRIPTOR_BITS) - 1,
  /* The time for handshakes in one event-loop iteration. At least one handshake always advances. */
  HANDSHAKE_BUDGET_NS = 5000000,
  /* With this many handshakes queued, new connections wait in the kernel's backlog. */
  MAX_QUEUED_HANDSHAKES = 64,
};

static void on_ready(uv_poll_t *poll, int status, int events);

static bool reserve_slot(Io *io, size_t fd) {
  if (fd < io->slot_count) return true;
  size_t count = 2 * (fd + 32);
  Slot *slots = realloc(io->slots, count * sizeof(Slot));
  if (slots == NULL) return false;
  memset(slots + io->slot_count, 0, (count - io->slot_count) * sizeof(Slot));
  io->slots = slots;
  io->slot_count = count;
  return true;
}

/* Takes ownership of `fd`, even if it fails. Returns a handle or a negative errno value. */
int32_t socket_open(Io *io, int fd, SocketState state, SSL_CTX *context, int read_budget) {
  if (fd < 0) return fd;
  Socket *socket = fd <= DESCRIPTOR_MASK && reserve_slot(io, (size_t)fd) ? calloc(1, sizeof(Socket)) : NULL;
  int status = socket == NULL ? -ENOMEM : uv_poll_init(io->loop, &socket->poll, fd);
  if (status != 0) {
    free(socket);
    close(fd);
    return status;
  }
  Slot *slot = &io->slots[fd];
  slot->socket = socket;
  slot->generation = (slot->generation + 1) & GENERATION_MASK;
  io->open_handles++;
  socket->poll.data = socket;
  socket->io = io;
  socket->fd = fd;
  socket->handle = (int32_t)(slot->generation << DESCRIPTOR_BITS) | fd;
  socket->state = state == OPEN && context != NULL ? HANDSHAKING : state;
  socket->read_budget = read_budget;
  if (context != NULL && !tls_attach(socket, context, state == CONNECTING)) {
    socket_close(socket);
    return -ENOMEM;
  }
  socket_watch(socket);
  return socket->handle;
}

/* Returns null if the socket of this handle is closed. */
Socket *socket_of(const Io *io, int32_t handle) {
  size_t fd = (size_t)(handle & DESCRIPTOR_MASK);
  Socket *socket = fd < io->slot_count ? io->slots[fd].socket : NULL;
  return socket != NULL && socket->handle == handle ? socket : NULL;
}

static void dequeue(Socket *socket) {
  if (!socket->is_queued) return;
  TAILQ_REMOVE(&socket->io->handshakes, socket, queue);
  socket->io->queued_handshakes--;
  socket->is_queued = false;
}

static void on_closed(uv_handle_t *poll) {
  Socket *socket = poll->data;
  Io *io = socket->io;
  free(socket);
  io_handle_closed(io);
}

void socket_close(Socket *socket) {
  dequeue(socket);
  socket->state = CLOSED;
  socket->io->slots[socket->fd].socket = NULL;
  SSL_free(socket->tls);
  socket->tls = NULL;
  free(socket->unsent);
  socket->unsent = NULL;
  uv_close((uv_handle_t *)&socket->poll, on_closed);
  close(socket->fd);
}

static bool is_readable(const Socket *socket) {
  return socket->state == OPEN && !socket->is_paused && !socket->has_ended;
}

/* Watches for the events that the socket's state needs. Call it after each change of that state. */
void socket_watch(Socket *socket) {
  if (socket->state == CLOSED) return;
  int events = 0;
  if (socket->state == LISTENING || socket->state == HANDSHAKING || is_readable(socket)) events |= UV_READABLE;
  if (socket->state == CONNECTING || socket->is_blocked) events |= UV_WRITABLE;
  if (socket->state == FAILED || socket->is_queued) events = 0;
  if (events == socket->watched) return;
  socket->watched = events;
  if (events == 0) uv_poll_stop(&socket->poll);
  else uv_poll_start(&socket->poll, events, on_ready);
}

/* Keeps the first failure. The caller reports it. */
void socket_fail(Socket *socket, int error) {
  if (socket->state == FAILED) return;
  socket->state = FAILED;
  socket->error = error;
}

/*
 * Passes bytes to the kernel as they are, and returns how many it took. The kernel checks the send buffer's limit only
 * when it begins a packet of up to 64 KiB, so a limited socket sends pieces that each end their packet.
 */
size_t socket_send(Socket *socket, const uint8_t *bytes, size_t length) {
  size_t most = socket->buffer_bytes > 0 ? ((size_t)socket->buffer_bytes + 1) / 2 : length;
  int flags = MSG_NOSIGNAL | (socket->buffer_bytes > 0 ? MSG_EOR : 0);
  size_t sent = 0;
  while (sent < length) {
    size_t piece = length - sent < most ? length - sent : most;
    ssize_t count = send(socket->fd, bytes + sent, piece, flags);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno != EAGAIN && errno != ENOBUFS) socket_fail(socket, errno);
    sent += count < 0 ? 0 : (size_t)count;
    if (count != (ssize_t)piece) break;
  }
  if (sent < length) socket->is_blocked = true;
  return sent;
}

/* Returns the number of bytes that the caller need not offer again. */
size_t socket_write(Socket *socket, const uint8_t *bytes, size_t length) {
  if (socket->state != OPEN || socket->is_blocked) return 0;
  size_t taken = socket->tls == NULL ? socket_send(socket, bytes, length) : tls_write(socket, bytes, length);
  socket_watch(socket);
  return taken;
}

/* Ends the output, unless the socket is or becomes blocked. The caller then repeats the call when it is writable. */
void socket_finish(Socket *socket) {
  if (socket->state == OPEN && !socket->is_blocked && socket->tls != NULL) tls_finish(socket);
  if (socket->state == OPEN && !socket->is_blocked && shutdown(socket->fd, SHUT_WR) != 0) socket_fail(socket, errno);
  socket_watch(socket);
}

/* Asks the kernel, which knows of a close before the input that precedes it has been read. */
bool descriptor_has_peer_closed(int fd) {
  struct pollfd request = {.fd = fd, .events = POLLRDHUP};
  return poll(&request, 1, 0) > 0;
}

bool socket_has_peer_closed(const Socket *socket) {
  return socket->has_ended || socket->state != OPEN || descriptor_has_peer_closed(socket->fd);
}

/* Reads once and reports the result. Returns true if the kernel may have more. */
static bool receive(Socket *socket) {
  Io *io = socket->io;
  size_t start = io->input_length;
  bool was_open = socket->state == OPEN;
  ssize_t count = recv(socket->fd, socket->tls == NULL ? io->input + start : io->received, READ_BYTES, 0);
  if (count < 0 && errno != EAGAIN && errno != EINTR) socket_fail(socket, errno);
  else if (count == 0 && !was_open) socket_fail(socket, ECONNRESET);
  else if (count == 0) socket->has_ended = true;
  else if (socket->tls == NULL) io->input_length += count < 0 ? 0 : (size_t)count;
  else {
    io->received_start = 0;
    io->received_end = count < 0 ? 0 : (size_t)count;
    tls_receive(socket);
  }
  bool has_data = io->input_length > start;
  if (!was_open && (socket->state == OPEN || has_data)) events_add(io, EVENT_CONNECTED, socket->handle, 0, 0);
  if (has_data) events_add(io, EVENT_DATA, socket->handle, (int32_t)start, (int32_t)io->input_length);
  if (socket->has_ended && socket->state == OPEN) events_add(io, EVENT_ENDED, socket->handle, 0, 0);
  return count == READ_BYTES;
}

static void enqueue(Socket *socket) {
  socket->is_queued = true;
  socket->io->queued_handshakes++;
  TAILQ_INSERT_TAIL(&socket->io->handshakes, socket, queue);
}

static void finish_connecting(Socket *socket) {
  int error = 0;
  socklen_t length = sizeof error;
  if (getsockopt(socket->fd, SOL_SOCKET, SO_ERROR, &error, &length) != 0) error = errno;
  if (error != 0) {
    socket_fail(socket, error);
  } else if (socket->tls == NULL) {
    socket->state = OPEN;
    events_add(socket->io, EVENT_CONNECTED, socket->handle, 0, 0);
  } else {
    socket->state = HANDSHAKING;
    enqueue(socket);
  }
}

static void unblock(Socket *socket) {
  socket->is_blocked = false;
  if (socket->unsent != NULL) tls_send_unsent(socket);
  if (socket->state == OPEN && !socket->is_blocked) events_add(socket->io, EVENT_WRITABLE, socket->handle, 0, 0);
}

/* Returns false if JavaScript, which this may call, has closed the socket or has learned of its failure. */
static bool reserve_events(Socket *socket) {
  events_reserve(socket->io);
  return socket->state != FAILED && socket->state != CLOSED;
}

static void conclude(Socket *socket) {
  if (socket->state == FAILED) events_add(socket->io, EVENT_FAILED, socket->handle, 0, 0);
  socket_watch(socket);
}

static void on_ready(uv_poll_t *poll, int status, int events) {
  Socket *socket = poll->data;
  Io *io = socket->io;
  if (status < 0) {
    /* libuv has stopped watching. Input that preceded the error is still read, and then a system call reports it. */
    events = socket->watched;
    socket->watched = 0;
  }
  if (!reserve_events(socket)) return;
  if (socket->state == LISTENING) {
    if (io->queued_handshakes < MAX_QUEUED_HANDSHAKES) events_add(io, EVENT_ACCEPTABLE, socket->handle, 0, 0);
  } else if (socket->state == CONNECTING) {
    finish_connecting(socket);
  } else {
    int reads = events & UV_READABLE ? socket->read_budget : 0;
    while (reads-- > 0 && is_readable(socket) && receive(socket) && socket->state == OPEN) {
      if (!reserve_events(socket)) return;
    }
    if (socket->state != FAILED && socket->is_blocked && events & UV_WRITABLE) unblock(socket);
    if (socket->state == HANDSHAKING && events & UV_READABLE) enqueue(socket);
  }
  conclude(socket);
}

void socket_run_handshakes(Io *io) {
  uint64_t deadline_ns = uv_hrtime() + HANDSHAKE_BUDGET_NS;
  do {
    events_reserve(io);
    Socket *socket = TAILQ_FIRST(&io->handshakes);
    if (socket == NULL) return;
    dequeue(socket);
    receive(socket);
    conclude(socket);
  } while (uv_hrtime() < deadline_ns);
}
