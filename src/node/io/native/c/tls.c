/*
 * Encrypts and decrypts the bytes of a socket with the OpenSSL inside Node. OpenSSL does no system calls: it reads from
 * Io.received and writes to Io.output.
 *
 * Invariants:
 * - All received bytes are decrypted at once, so OpenSSL never holds a complete record that a pause could strand.
 * - OpenSSL can always write. Output that the kernel does not take is kept in Socket.unsent.
 * - OpenSSL's error queue, which Node shares, is empty when a function returns.
 */
#include "io.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

/* A peer that provokes alerts and does not read them fails at this size. */
enum { MAX_UNSENT_BYTES = 2 * OUTPUT_BYTES };

static size_t smaller(size_t a, size_t b) { return a < b ? a : b; }

static void keep_unsent(Socket *socket, const uint8_t *bytes, size_t length) {
  size_t end = socket->unsent_end + length;
  uint8_t *unsent = end <= MAX_UNSENT_BYTES ? realloc(socket->unsent, end) : NULL;
  if (unsent == NULL) {
    socket_fail(socket, ENOBUFS);
    return;
  }
  memcpy(unsent + socket->unsent_end, bytes, length);
  socket->unsent = unsent;
  socket->unsent_end = end;
}

/* It also sends for a failed socket, so that the peer receives the alert. */
static void send_output(Socket *socket) {
  Io *io = socket->io;
  size_t length = io->output_length;
  if (length == 0) return;
  io->output_length = 0;
  size_t sent = socket->is_blocked ? 0 : socket_send(socket, io->output, length);
  if (sent < length && socket->state != FAILED) keep_unsent(socket, io->output + sent, length - sent);
}

void tls_send_unsent(Socket *socket) {
  size_t start = socket->unsent_start;
  socket->unsent_start += socket_send(socket, socket->unsent + start, socket->unsent_end - start);
  if (socket->unsent_start < socket->unsent_end) return;
  free(socket->unsent);
  socket->unsent = NULL;
  socket->unsent_start = 0;
  socket->unsent_end = 0;
}

static int bio_write(BIO *bio, const char *bytes, size_t length, size_t *written) {
  Socket *socket = BIO_get_data(bio);
  Io *io = socket->io;
  for (size_t at = 0; at < length;) {
    if (io->output_length == OUTPUT_BYTES) send_output(socket);
    size_t count = smaller(length - at, OUTPUT_BYTES - io->output_length);
    memcpy(io->output + io->output_length, bytes + at, count);
    io->output_length += count;
    at += count;
  }
  *written = length;
  return 1;
}

static int bio_read(BIO *bio, char *into, size_t length, size_t *count) {
  Io *io = ((Socket *)BIO_get_data(bio))->io;
  *count = smaller(length, io->received_end - io->received_start);
  BIO_clear_retry_flags(bio);
  if (*count == 0) {
    BIO_set_retry_read(bio);
    return 0;
  }
  memcpy(into, io->received + io->received_start, *count);
  io->received_start += *count;
  return 1;
}

static long bio_control(BIO *, int command, long, void *) {
  return command == BIO_CTRL_FLUSH;
}

BIO_METHOD *tls_new_bio_method(void) {
  BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "holdfast socket");
  if (method != NULL) {
    BIO_meth_set_write_ex(method, bio_write);
    BIO_meth_set_read_ex(method, bio_read);
    BIO_meth_set_ctrl(method, bio_control);
  }
  ERR_clear_error();
  return method;
}

bool tls_attach(Socket *socket, SSL_CTX *context, bool is_client) {
  socket->tls = SSL_new(context);
  BIO *bio = socket->tls == NULL ? NULL : BIO_new(socket->io->bio_method);
  ERR_clear_error();
  if (bio == NULL) return false;
  BIO_set_data(bio, socket);
  BIO_set_init(bio, 1);
  SSL_set_bio(socket->tls, bio, bio);
  if (is_client) SSL_set_connect_state(socket->tls);
  else SSL_set_accept_state(socket->tls);
  return true;
}

static void fail(Socket *socket) {
  long verified = SSL_get_verify_result(socket->tls);
  const char *reason =
      verified == X509_V_OK ? ERR_reason_error_string(ERR_peek_error()) : X509_verify_cert_error_string(verified);
  if (socket->state != FAILED) socket->tls_failure = reason == NULL ? "TLS protocol error" : reason;
  socket_fail(socket, EPROTO);
  ERR_clear_error();
}

/* Handles a call of OpenSSL that returned no result. */
static void stopped(Socket *socket, int status) {
  const Io *io = socket->io;
  if (SSL_want_read(socket->tls) && io->received_start == io->received_end) return;
  if (socket->state == OPEN && SSL_get_error(socket->tls, status) == SSL_ERROR_ZERO_RETURN) socket->has_ended = true;
  else fail(socket);
}

/* Consumes Io.received: continues the handshake, and appends the plaintext to Io.input. */
void tls_receive(Socket *socket) {
  Io *io = socket->io;
  if (socket->state == HANDSHAKING) {
    int status = SSL_do_handshake(socket->tls);
    if (status != 1) stopped(socket, status);
    else if (socket->state == HANDSHAKING) socket->state = OPEN;
    ERR_clear_error();
  }
  while (socket->state == OPEN && !socket->has_ended && io->received_start < io->received_end) {
    size_t count = 0;
    int status = SSL_read_ex(socket->tls, io->input + io->input_length, io->input_capacity - io->input_length, &count);
    if (status == 1) io->input_length += count;
    else stopped(socket, status);
  }
  io->received_start = 0;
  io->received_end = 0;
  send_output(socket);
}

size_t tls_write(Socket *socket, const uint8_t *bytes, size_t length) {
  size_t taken = 0;
  while (taken < length && socket->state == OPEN && !socket->is_blocked) {
    size_t count = 0;
    if (SSL_write_ex(socket->tls, bytes + taken, smaller(length - taken, PIECE_BYTES), &count) != 1) fail(socket);
    taken += count;
    send_output(socket);
  }
  return taken;
}

/* Sends close_notify once. Input can still be read afterwards. */
void tls_finish(Socket *socket) {
  if (SSL_get_shutdown(socket->tls) & SSL_SENT_SHUTDOWN) return;
  if (SSL_shutdown(socket->tls) < 0) fail(socket);
  send_output(socket);
}
