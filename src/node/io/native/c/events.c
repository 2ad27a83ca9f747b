/*
 * Collects the events of one event-loop iteration and delivers them to JavaScript in one call, after libuv has polled.
 * If the shared arrays fill up earlier, there are several calls, of which only the last is marked as such.
 *
 * JavaScript may close any socket during a delivery. A closed Socket stays allocated until the iteration ends.
 */
#include "io.h"

/* One read causes at most these events: connected, data, ended or failed, and writable. */
enum { EVENTS_PER_READ = 4 };

static void deliver(Io *io, bool is_last) {
  napi_env env = io->env;
  size_t count = io->event_count;
  io->event_count = 0;
  io->input_length = 0;
  io->has_delivered = !is_last;
  napi_handle_scope scope;
  if (napi_open_handle_scope(env, &scope) != napi_ok) return;
  napi_value callback, args[2], error;
  napi_get_reference_value(env, io->on_events, &callback);
  napi_create_uint32(env, (uint32_t)count, &args[0]);
  napi_get_boolean(env, is_last, &args[1]);
  napi_status status = napi_make_callback(env, io->async_context, callback, callback, 2, args, NULL);
  /* A thread that is being terminated cannot run JavaScript, and napi_fatal_exception then does nothing. */
  if (status == napi_pending_exception && napi_get_and_clear_last_exception(env, &error) == napi_ok) {
    napi_fatal_exception(env, error);
  }
  napi_close_handle_scope(env, scope);
}

/* Makes room for the result of one read. It may call JavaScript. */
void events_reserve(Io *io) {
  bool has_room = io->input_capacity - io->input_length >= MAX_PLAINTEXT_BYTES &&
                  io->event_capacity - io->event_count >= EVENTS_PER_READ;
  if (!has_room) deliver(io, false);
}

/* Call events_reserve first. */
void events_add(Io *io, EventKind kind, int32_t handle, int32_t start, int32_t end) {
  int32_t *event = io->events + 4 * io->event_count++;
  event[0] = (int32_t)kind;
  event[1] = handle;
  event[2] = start;
  event[3] = end;
}

static void on_idle(uv_idle_t *) {}

static void on_check(uv_check_t *check) {
  Io *io = check->data;
  if (io->event_count > 0 || io->has_delivered) deliver(io, true);
  /* Handshakes come second, so that they do not delay the replies of this iteration. */
  if (io->queued_handshakes > 0) socket_run_handshakes(io);
  if (io->event_count > 0 || io->has_delivered) deliver(io, true);
  if (io->queued_handshakes > 0) uv_idle_start(&io->idle, on_idle);
  else uv_idle_stop(&io->idle);
}

void events_start(Io *io) {
  uv_check_init(io->loop, &io->check);
  uv_idle_init(io->loop, &io->idle);
  io->check.data = io;
  io->idle.data = io;
  io->open_handles += 2;
  uv_check_start(&io->check, on_check);
  uv_unref((uv_handle_t *)&io->check);
}

static void on_closed(uv_handle_t *handle) { io_handle_closed(handle->data); }

void events_stop(Io *io) {
  uv_close((uv_handle_t *)&io->check, on_closed);
  uv_close((uv_handle_t *)&io->idle, on_closed);
}
