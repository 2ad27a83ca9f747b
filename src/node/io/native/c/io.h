/*
 * Declares the parts of the native I/O module, which moves bytes between JavaScript and sockets or log files and parses
 * none of them. docs/internals/native-io.md has the design, and ../binding.ts documents each exported function.
 *
 * All state belongs to an Io, of which each thread that loads the module has its own.
 */
#ifndef HOLDFAST_IO_H
#define HOLDFAST_IO_H

#include <node_api.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

/* The kinds of events, in the order of EVENT in ../binding.ts. */
typedef enum {
  EVENT_DATA,
  EVENT_CONNECTED,
  EVENT_WRITABLE,
  EVENT_ENDED,
  EVENT_FAILED,
  EVENT_ACCEPTABLE,
  EVENT_WRITTEN,
} EventKind;

enum {
  /* The most bytes that one system call reads from a socket. */
  READ_BYTES = 64 << 10,
  /* A read can also complete a TLS record of 16 KiB that earlier reads began. */
  MAX_PLAINTEXT_BYTES = READ_BYTES + (16 << 10),
  /* The most plaintext that is encrypted before the result is sent. */
  PIECE_BYTES = 128 << 10,
  /* A piece and the overhead of its records. */
  OUTPUT_BYTES = PIECE_BYTES + (4 << 10),
  /* A handle is a descriptor in its low bits and a generation in the others. */
  DESCRIPTOR_BITS = 20,
};

typedef struct Io Io;
typedef struct Socket Socket;

typedef enum { LISTENING, CONNECTING, HANDSHAKING, OPEN, FAILED, CLOSED } SocketState;

struct Socket {
  uv_poll_t poll;
  Io *io;
  int fd;
  int32_t handle;
  SocketState state;
  /* The events that libuv watches for. */
  int watched;
  /* The most reads in one event-loop iteration. */
  int read_budget;
  /* The limit on each of the kernel's two buffers; 0 if the kernel sizes them. */
  int buffer_bytes;
  bool is_paused;
  /* The peer has finished sending. */
  bool has_ended;
  /* The kernel did not take all output, and the socket has not been writable since. */
  bool is_blocked;
  /* The socket waits in Io.handshakes. */
  bool is_queued;
  TAILQ_ENTRY(Socket) queue;
  /* Null for plaintext. */
  SSL *tls;
  /* Encrypted bytes that the kernel has not taken are unsent[unsent_start, unsent_end). Null if there are none. */
  uint8_t *unsent;
  size_t unsent_start, unsent_end;
  /* Why the socket failed: a static text from OpenSSL, or else an errno value. */
  const char *tls_failure;
  int error;
};

typedef struct {
  Socket *socket;
  uint32_t generation;
} Slot;

/* The thread that writes log batches, and its only request. */
typedef struct {
  bool is_started, is_busy;
  uv_thread_t thread;
  /* The semaphores also order the accesses to the fields below. */
  uv_sem_t requested, answered;
  uv_async_t finished;
  /* -1 ends the thread. */
  int fd;
  const uint8_t *bytes;
  size_t length;
  int64_t position;
  /* The number of bytes written, or a negative errno value. */
  int32_t result;
} Writer;

struct Io {
  napi_env env;
  uv_loop_t *loop;
  napi_ref on_events, input_array, events_array;
  napi_async_context async_context;
  napi_async_cleanup_hook_handle cleanup;
  /* The libuv handles that are not closed yet. After cleanup has begun, the last one frees the Io. */
  size_t open_handles;
  bool is_closing;

  /* Arrays that JavaScript shares. An event is four integers: kind, handle, start and end. */
  uint8_t *input;
  size_t input_capacity, input_length;
  int32_t *events;
  size_t event_capacity, event_count;
  /* JavaScript has received events in this iteration, and awaits the last call. */
  bool has_delivered;
  uv_check_t check;

  /* Indexed by descriptor. */
  Slot *slots;
  size_t slot_count;
  /* Closing this descriptor lets a listener reject a connection if the process has no other. */
  int spare_fd;

  /* Sockets whose TLS handshake can continue, in order of arrival. */
  TAILQ_HEAD(, Socket) handshakes;
  size_t queued_handshakes;
  /* Keeps the event loop from sleeping while handshakes are queued. */
  uv_idle_t idle;
  BIO_METHOD *bio_method;
  /* Encrypted input and output of the one socket that is being served. Both are empty between calls. */
  uint8_t received[READ_BYTES];
  size_t received_start, received_end;
  uint8_t output[OUTPUT_BYTES];
  size_t output_length;

  Writer writer;
};

/* checksum.c */
uint32_t checksum(uint32_t seed, const uint8_t *bytes, size_t length);

/* events.c */
void events_start(Io *io);
void events_stop(Io *io);
void events_reserve(Io *io);
void events_add(Io *io, EventKind kind, int32_t handle, int32_t start, int32_t end);

/* module.c */
void io_handle_closed(Io *io);

/* address.c */
int address_listen(const char *ip, int port, int backlog, bool reuse_port, int segment_bytes);
int address_connect(const char *ip, int port);
int address_accept(Socket *listener);
int address_of(int fd, bool is_peer, char ip[INET6_ADDRSTRLEN]);
void address_tune(int fd, int keep_alive_seconds);
void address_limit_buffers(Socket *socket, int bytes);

/* socket.c */
int32_t socket_open(Io *io, int fd, SocketState state, SSL_CTX *context, int read_budget);
Socket *socket_of(const Io *io, int32_t handle);
void socket_close(Socket *socket);
void socket_watch(Socket *socket);
void socket_fail(Socket *socket, int error);
size_t socket_send(Socket *socket, const uint8_t *bytes, size_t length);
size_t socket_write(Socket *socket, const uint8_t *bytes, size_t length);
void socket_finish(Socket *socket);
bool descriptor_has_peer_closed(int fd);
bool socket_has_peer_closed(const Socket *socket);
void socket_run_handshakes(Io *io);

/* tls.c */
BIO_METHOD *tls_new_bio_method(void);
bool tls_attach(Socket *socket, SSL_CTX *context, bool is_client);
void tls_receive(Socket *socket);
size_t tls_write(Socket *socket, const uint8_t *bytes, size_t length);
void tls_finish(Socket *socket);
void tls_send_unsent(Socket *socket);

/* tls-context.c */
typedef struct {
  const uint8_t *bytes;
  size_t length;
} Bytes;

typedef struct {
  /* PEM. */
  Bytes chain, key, trusted;
  const char *ciphers, *suites;
  int min_version;
  /* SSL_VERIFY_* flags. */
  int verify;
  /* A certificate request lists the names of the trusted certificates. */
  bool lists_trusted;
} TlsSettings;

SSL_CTX *tls_new_context(const TlsSettings *settings, const char **failure);

/* writer.c */
int writer_start(Io *io);
int writer_submit(Io *io, int fd, Bytes bytes, int64_t position);
void writer_stop(Io *io);

#endif
