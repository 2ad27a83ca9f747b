/*
 * Exports the module's functions through Node-API (../binding.ts), and frees all resources when a thread ends.
 *
 * An argument of the wrong type or range throws a TypeError. A handle of a closed socket is ignored.
 */
#include "io.h"

#include <errno.h>
#include <fcntl.h>
#include <node_version.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

enum { MAX_ARGUMENTS = 8, MAX_CIPHERS_LENGTH = 4096, MAX_IP_LENGTH = 64 };
/* Results of `write` and `finish`. */
enum { ALL_SENT = -1, SOCKET_FAILED = -2 };

/* The arguments of a call. `is_valid` becomes false when one cannot be converted. */
typedef struct {
  napi_env env;
  Io *io;
  napi_value args[MAX_ARGUMENTS];
  bool is_valid;
} Call;

static void begin(Call *call, napi_env env, napi_callback_info info, size_t count) {
  void *io = NULL;
  call->env = env;
  call->is_valid = napi_get_cb_info(env, info, &count, call->args, NULL, &io) == napi_ok;
  call->io = io;
}

/* Throws and returns true if an argument was invalid. */
static bool rejects(const Call *call) {
  if (!call->is_valid) napi_throw_type_error(call->env, NULL, "invalid argument for the native I/O module");
  return !call->is_valid;
}

static int64_t integer_at(Call *call, size_t at, int64_t min, int64_t max) {
  int64_t value = 0;
  if (napi_get_value_int64(call->env, call->args[at], &value) == napi_ok && value >= min && value <= max) return value;
  call->is_valid = false;
  return min;
}

static int int_at(Call *call, size_t at) { return (int)integer_at(call, at, 0, INT32_MAX); }

static bool flag_at(Call *call, size_t at) {
  bool value = false;
  if (napi_get_value_bool(call->env, call->args[at], &value) != napi_ok) call->is_valid = false;
  return value;
}

static void text_at(Call *call, size_t at, char *into, size_t capacity) {
  size_t length = 0;
  into[0] = '\0';
  napi_status status = napi_get_value_string_utf8(call->env, call->args[at], into, capacity, &length);
  if (status != napi_ok || length + 1 >= capacity) call->is_valid = false;
}

static void *array_at(Call *call, size_t at, napi_typedarray_type wanted, size_t *length) {
  napi_typedarray_type type;
  void *data = NULL;
  napi_status status = napi_get_typedarray_info(call->env, call->args[at], &type, length, &data, NULL, NULL);
  if (status == napi_ok && type == wanted) return data;
  call->is_valid = false;
  *length = 0;
  return NULL;
}

static Bytes bytes_at(Call *call, size_t at) {
  Bytes bytes;
  bytes.bytes = array_at(call, at, napi_uint8_array, &bytes.length);
  return bytes;
}

/* Returns null for JavaScript's null. */
static SSL_CTX *context_at(Call *call, size_t at) {
  napi_valuetype type;
  void *context = NULL;
  if (napi_typeof(call->env, call->args[at], &type) == napi_ok && type == napi_null) return NULL;
  if (napi_get_value_external(call->env, call->args[at], &context) != napi_ok) call->is_valid = false;
  return context;
}

/* Begins a call whose first argument is a handle. Returns null if the socket is closed. */
static Socket *begin_on_socket(Call *call, napi_env env, napi_callback_info info, size_t count) {
  begin(call, env, info, count);
  int32_t handle = (int32_t)integer_at(call, 0, INT32_MIN, INT32_MAX);
  return call->is_valid ? socket_of(call->io, handle) : NULL;
}

static napi_value number(napi_env env, int64_t value) {
  napi_value result = NULL;
  if (value >= INT32_MIN && value <= INT32_MAX) napi_create_int32(env, (int32_t)value, &result);
  else napi_create_int64(env, value, &result);
  return result;
}

static napi_value string(napi_env env, const char *value) {
  napi_value result = NULL;
  napi_create_string_utf8(env, value == NULL ? "" : value, NAPI_AUTO_LENGTH, &result);
  return result;
}

static napi_value start(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 3);
  Io *io = call.io;
  size_t input_bytes, event_integers;
  uint8_t *input = array_at(&call, 0, napi_uint8_array, &input_bytes);
  int32_t *events = array_at(&call, 1, napi_int32_array, &event_integers);
  if (io->input != NULL || input_bytes < MAX_PLAINTEXT_BYTES || input_bytes > INT32_MAX || event_integers < 64) {
    call.is_valid = false;
  }
  if (rejects(&call)) return NULL;
  io->input = input;
  io->input_capacity = input_bytes;
  io->events = events;
  io->event_capacity = event_integers / 4;
  napi_create_reference(env, call.args[0], 1, &io->input_array);
  napi_create_reference(env, call.args[1], 1, &io->events_array);
  napi_create_reference(env, call.args[2], 1, &io->on_events);
  napi_async_init(env, call.args[2], string(env, "holdfast:io"), &io->async_context);
  return NULL;
}

static void free_context(napi_env, void *context, void *) {
  SSL_CTX_free(context);
}

static napi_value new_context(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 8);
  char ciphers[MAX_CIPHERS_LENGTH], suites[MAX_CIPHERS_LENGTH];
  text_at(&call, 4, ciphers, sizeof ciphers);
  text_at(&call, 5, suites, sizeof suites);
  TlsSettings settings = {.ciphers = ciphers, .suites = suites};
  settings.chain = bytes_at(&call, 0);
  settings.key = bytes_at(&call, 1);
  settings.trusted = bytes_at(&call, 2);
  settings.lists_trusted = flag_at(&call, 3);
  settings.min_version = int_at(&call, 6);
  settings.verify = int_at(&call, 7);
  if (rejects(&call)) return NULL;
  const char *failure = NULL;
  napi_value result = NULL;
  SSL_CTX *context = tls_new_context(&settings, &failure);
  if (context == NULL) napi_throw_error(env, "ERR_TLS_CONTEXT", failure);
  else if (napi_create_external(env, context, free_context, NULL, &result) != napi_ok) SSL_CTX_free(context);
  return result;
}

static napi_value listen_on(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 5);
  char ip[MAX_IP_LENGTH];
  text_at(&call, 0, ip, sizeof ip);
  int port = (int)integer_at(&call, 1, 0, UINT16_MAX);
  int backlog = int_at(&call, 2);
  bool reuse_port = flag_at(&call, 3);
  int segment_bytes = int_at(&call, 4);
  if (rejects(&call)) return NULL;
  int fd = address_listen(ip, port, backlog, reuse_port, segment_bytes);
  return number(env, socket_open(call.io, fd, LISTENING, NULL, 0));
}

static napi_value accept_one(napi_env env, napi_callback_info info) {
  Call call;
  Socket *listener = begin_on_socket(&call, env, info, 1);
  if (rejects(&call)) return NULL;
  return number(env, listener == NULL ? -EBADF : address_accept(listener));
}

static napi_value discard(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 1);
  int fd = int_at(&call, 0);
  if (!rejects(&call)) close(fd);
  return NULL;
}

static napi_value adopt(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 3);
  int fd = int_at(&call, 0);
  SSL_CTX *context = context_at(&call, 1);
  int read_budget = (int)integer_at(&call, 2, 1, INT32_MAX);
  if (rejects(&call)) return NULL;
  address_tune(fd, 0);
  return number(env, socket_open(call.io, fd, OPEN, context, read_budget));
}

static napi_value connect_to(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 4);
  char ip[MAX_IP_LENGTH];
  text_at(&call, 0, ip, sizeof ip);
  int port = (int)integer_at(&call, 1, 0, UINT16_MAX);
  SSL_CTX *context = context_at(&call, 2);
  int read_budget = (int)integer_at(&call, 3, 1, INT32_MAX);
  if (rejects(&call)) return NULL;
  int fd = address_connect(ip, port);
  if (fd >= 0) address_tune(fd, 0);
  return number(env, socket_open(call.io, fd, CONNECTING, context, read_budget));
}

static napi_value keep_alive(napi_env env, napi_callback_info info) {
  Call call;
  Socket *socket = begin_on_socket(&call, env, info, 2);
  int seconds = int_at(&call, 1);
  if (!rejects(&call) && socket != NULL) address_tune(socket->fd, seconds);
  return NULL;
}

static napi_value limit_buffers(napi_env env, napi_callback_info info) {
  Call call;
  Socket *socket = begin_on_socket(&call, env, info, 2);
  int bytes = int_at(&call, 1);
  if (!rejects(&call) && socket != NULL) address_limit_buffers(socket, bytes);
  return NULL;
}

static napi_value outcome(napi_env env, const Socket *socket, int64_t if_blocked) {
  if (socket == NULL || socket->state != OPEN) return number(env, SOCKET_FAILED);
  return number(env, socket->is_blocked ? if_blocked : ALL_SENT);
}

static napi_value write_bytes(napi_env env, napi_callback_info info) {
  Call call;
  Socket *socket = begin_on_socket(&call, env, info, 4);
  Bytes bytes = bytes_at(&call, 1);
  int64_t at = integer_at(&call, 2, 0, (int64_t)bytes.length);
  int64_t end = integer_at(&call, 3, at, (int64_t)bytes.length);
  if (rejects(&call)) return NULL;
  if (socket != NULL && at < end) at += (int64_t)socket_write(socket, bytes.bytes + at, (size_t)(end - at));
  return outcome(env, socket, at);
}

static napi_value finish(napi_env env, napi_callback_info info) {
  Call call;
  Socket *socket = begin_on_socket(&call, env, info, 1);
  if (rejects(&call)) return NULL;
  if (socket != NULL) socket_finish(socket);
  return outcome(env, socket, 0);
}

static napi_value unsent_bytes(napi_env env, napi_callback_info info) {
  Call call;
  const Socket *socket = begin_on_socket(&call, env, info, 1);
  return rejects(&call) ? NULL : number(env, socket == NULL ? 0 : (int64_t)socket->unsent_end);
}

static napi_value has_peer_closed(napi_env env, napi_callback_info info) {
  Call call;
  const Socket *socket = begin_on_socket(&call, env, info, 1);
  return rejects(&call) ? NULL : number(env, socket == NULL || socket_has_peer_closed(socket));
}

static napi_value has_peer_closed_descriptor(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 1);
  int fd = int_at(&call, 0);
  return rejects(&call) ? NULL : number(env, descriptor_has_peer_closed(fd));
}

static napi_value set_paused(napi_env env, napi_callback_info info) {
  Call call;
  Socket *socket = begin_on_socket(&call, env, info, 2);
  bool is_paused = flag_at(&call, 1);
  if (rejects(&call) || socket == NULL) return NULL;
  socket->is_paused = is_paused;
  socket_watch(socket);
  return NULL;
}

static napi_value close_socket(napi_env env, napi_callback_info info) {
  Call call;
  Socket *socket = begin_on_socket(&call, env, info, 1);
  if (!rejects(&call) && socket != NULL) socket_close(socket);
  return NULL;
}

static napi_value failure(napi_env env, napi_callback_info info) {
  Call call;
  const Socket *socket = begin_on_socket(&call, env, info, 1);
  if (rejects(&call)) return NULL;
  if (socket == NULL || socket->state != FAILED) return number(env, -EBADF);
  return socket->tls_failure == NULL ? number(env, -socket->error) : string(env, socket->tls_failure);
}

static napi_value endpoint(napi_env env, napi_callback_info info) {
  Call call;
  const Socket *socket = begin_on_socket(&call, env, info, 2);
  bool is_peer = flag_at(&call, 1);
  char ip[INET6_ADDRSTRLEN];
  int port = rejects(&call) || socket == NULL ? -EBADF : address_of(socket->fd, is_peer, ip);
  napi_value result = NULL;
  if (port < 0 || napi_create_object(env, &result) != napi_ok) return NULL;
  napi_set_named_property(env, result, "host", string(env, ip));
  napi_set_named_property(env, result, "port", number(env, port));
  return result;
}

static napi_value server_name(napi_env env, napi_callback_info info) {
  Call call;
  const Socket *socket = begin_on_socket(&call, env, info, 1);
  if (rejects(&call)) return NULL;
  bool has_tls = socket != NULL && socket->tls != NULL;
  return string(env, has_tls ? SSL_get_servername(socket->tls, TLSEXT_NAMETYPE_host_name) : NULL);
}

static napi_value peer_certificate(napi_env env, napi_callback_info info) {
  Call call;
  const Socket *socket = begin_on_socket(&call, env, info, 1);
  if (rejects(&call) || socket == NULL || socket->tls == NULL) return NULL;
  const X509 *certificate = SSL_get0_peer_certificate(socket->tls);
  unsigned char *der = NULL;
  int length = certificate == NULL ? 0 : i2d_X509(certificate, &der);
  napi_value result = NULL;
  if (length > 0) napi_create_buffer_copy(env, (size_t)length, der, NULL, &result);
  OPENSSL_free(der);
  ERR_clear_error();
  return result;
}

static napi_value start_writer(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 0);
  return rejects(&call) ? NULL : number(env, writer_start(call.io));
}

static napi_value write_file(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 4);
  int fd = int_at(&call, 0);
  Bytes bytes = bytes_at(&call, 1);
  bytes.length = (size_t)integer_at(&call, 2, 0, (int64_t)bytes.length);
  int64_t position = integer_at(&call, 3, 0, INT64_MAX);
  return rejects(&call) ? NULL : number(env, writer_submit(call.io, fd, bytes, position));
}

static napi_value make_direct(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 1);
  int fd = int_at(&call, 0);
  if (rejects(&call)) return NULL;
  int flags = fcntl(fd, F_GETFL);
  return number(env, flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT) != 0 ? -errno : 0);
}

static napi_value misalignment(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 2);
  Bytes bytes = bytes_at(&call, 0);
  uintptr_t alignment = (uintptr_t)integer_at(&call, 1, 1, INT32_MAX);
  return rejects(&call) ? NULL : number(env, (int64_t)((uintptr_t)bytes.bytes % alignment));
}

static napi_value crc_of(napi_env env, napi_callback_info info) {
  Call call;
  begin(&call, env, info, 4);
  Bytes bytes = bytes_at(&call, 0);
  int64_t at = integer_at(&call, 1, 0, (int64_t)bytes.length);
  int64_t end = integer_at(&call, 2, at, (int64_t)bytes.length);
  uint32_t seed = (uint32_t)integer_at(&call, 3, 0, UINT32_MAX);
  if (rejects(&call)) return NULL;
  /* An empty array may have no address, for which zlib would ignore the seed. */
  return number(env, at == end ? seed : checksum(seed, bytes.bytes + at, (size_t)(end - at)));
}

static napi_value trim_heap(napi_env, napi_callback_info) {
#ifdef __GLIBC__
  malloc_trim(0);
#endif
  return NULL;
}

void io_handle_closed(Io *io) {
  if (--io->open_handles > 0 || !io->is_closing) return;
  napi_remove_async_cleanup_hook(io->cleanup);
  BIO_meth_free(io->bio_method);
  free(io->slots);
  free(io);
}

static void clean_up(napi_async_cleanup_hook_handle, void *argument) {
  Io *io = argument;
  io->is_closing = true;
  for (size_t fd = 0; fd < io->slot_count; fd++) {
    if (io->slots[fd].socket != NULL) socket_close(io->slots[fd].socket);
  }
  if (io->spare_fd >= 0) close(io->spare_fd);
  writer_stop(io);
  events_stop(io);
  if (io->input == NULL) return;
  napi_async_destroy(io->env, io->async_context);
  napi_delete_reference(io->env, io->on_events);
  napi_delete_reference(io->env, io->input_array);
  napi_delete_reference(io->env, io->events_array);
}

/* The module calls libuv and OpenSSL directly, and Node-API does not keep their interfaces stable. */
static bool fits_node(napi_env env) {
  const napi_node_version *node = NULL;
  return napi_get_node_version(env, &node) == napi_ok && node->major == NODE_MAJOR_VERSION &&
         OPENSSL_version_major() == OPENSSL_VERSION_MAJOR && OPENSSL_version_minor() == OPENSSL_VERSION_MINOR;
}

static const struct {
  const char *name;
  napi_callback function;
} EXPORTS[] = {
    {"start", start},
    {"newContext", new_context},
    {"listen", listen_on},
    {"accept", accept_one},
    {"discard", discard},
    {"adopt", adopt},
    {"connect", connect_to},
    {"keepAlive", keep_alive},
    {"limitBuffers", limit_buffers},
    {"write", write_bytes},
    {"finish", finish},
    {"unsentBytes", unsent_bytes},
    {"hasPeerClosed", has_peer_closed},
    {"hasPeerClosedDescriptor", has_peer_closed_descriptor},
    {"setPaused", set_paused},
    {"close", close_socket},
    {"failure", failure},
    {"endpoint", endpoint},
    {"serverName", server_name},
    {"peerCertificate", peer_certificate},
    {"startWriter", start_writer},
    {"writeFile", write_file},
    {"makeDirect", make_direct},
    {"misalignment", misalignment},
    {"crc32", crc_of},
    {"trimHeap", trim_heap},
};

NAPI_MODULE_INIT() {
  if (!fits_node(env)) {
    napi_throw_error(env, NULL, "the module was built for Node " NODE_VERSION " with OpenSSL " OPENSSL_VERSION_STR);
    return NULL;
  }
  Io *io = calloc(1, sizeof(Io));
  if (io != NULL) io->bio_method = tls_new_bio_method();
  if (io == NULL || io->bio_method == NULL) {
    free(io);
    napi_throw_error(env, "ENOMEM", "out of memory");
    return NULL;
  }
  io->env = env;
  io->spare_fd = -1;
  TAILQ_INIT(&io->handshakes);
  napi_get_uv_event_loop(env, &io->loop);
  events_start(io);
  napi_add_async_cleanup_hook(env, clean_up, io, &io->cleanup);
  for (size_t at = 0; at < sizeof EXPORTS / sizeof EXPORTS[0]; at++) {
    napi_value function;
    napi_create_function(env, EXPORTS[at].name, NAPI_AUTO_LENGTH, EXPORTS[at].function, io, &function);
    napi_set_named_property(env, exports, EXPORTS[at].name, function);
  }
  return exports;
}
