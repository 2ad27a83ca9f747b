/*
 * Writes log batches on a thread of its own, one at a time, and reports each result as an event.
 *
 * The event loop never enters the file system for a write. Even io_submit with RWF_NOWAIT waits for a frozen file
 * system, and a member whose disk hangs must still serve reads and switch over.
 */
#include "io.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { STACK_BYTES = 256 << 10, SHORTEST_SLICE_NS = 100000 };

/*
 * Since Linux 6.12, a thread with a shorter time slice preempts others when it wakes. A write then starts at once on a
 * busy CPU, and overlaps the work that follows. Older kernels ignore the request.
 */
static void shorten_time_slice(void) {
  /* The kernel's struct sched_attr, which older C libraries do not declare. */
  struct {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime, deadline, period;
  } attributes = {0};
  if (syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return;
  attributes.runtime = SHORTEST_SLICE_NS;
  syscall(SYS_sched_setattr, 0, &attributes, 0);
}

static void run(void *argument) {
  Writer *writer = argument;
  shorten_time_slice();
  for (;;) {
    uv_sem_wait(&writer->requested);
    if (writer->fd < 0) return;
    ssize_t count;
    do {
      count = pwrite(writer->fd, writer->bytes, writer->length, writer->position);
    } while (count < 0 && errno == EINTR);
    writer->result = count < 0 ? -errno : (int32_t)count;
    uv_sem_post(&writer->answered);
    uv_async_send(&writer->finished);
  }
}

static void on_finished(uv_async_t *finished) {
  Io *io = finished->data;
  Writer *writer = &io->writer;
  if (uv_sem_trywait(&writer->answered) != 0) return;
  writer->is_busy = false;
  uv_unref((uv_handle_t *)finished);
  int32_t result = writer->result;
  events_reserve(io);
  events_add(io, EVENT_WRITTEN, 0, result, 0);
}

static void on_closed(uv_handle_t *finished) { io_handle_closed(finished->data); }

/* Returns 0 or a negative errno value. After a failure, it must not be called again. */
int writer_start(Io *io) {
  Writer *writer = &io->writer;
  if (writer->is_started) return 0;
  int status = uv_async_init(io->loop, &writer->finished, on_finished);
  if (status != 0) return status;
  writer->finished.data = io;
  io->open_handles++;
  uv_unref((uv_handle_t *)&writer->finished);
  uv_sem_init(&writer->requested, 0);
  uv_sem_init(&writer->answered, 0);
  const uv_thread_options_t options = {.flags = UV_THREAD_HAS_STACK_SIZE, .stack_size = STACK_BYTES};
  status = uv_thread_create_ex(&writer->thread, &options, run, writer);
  if (status == 0) writer->is_started = true;
  else uv_close((uv_handle_t *)&writer->finished, on_closed);
  return status;
}

/* `bytes` must stay allocated and unchanged until the event. Returns 0 or a negative errno value. */
int writer_submit(Io *io, int fd, Bytes bytes, int64_t position) {
  Writer *writer = &io->writer;
  if (!writer->is_started || fd < 0 || bytes.length > INT32_MAX) return -EINVAL;
  if (writer->is_busy) return -EBUSY;
  writer->is_busy = true;
  writer->fd = fd;
  writer->bytes = bytes.bytes;
  writer->length = bytes.length;
  writer->position = position;
  uv_ref((uv_handle_t *)&writer->finished);
  uv_sem_post(&writer->requested);
  return 0;
}

/* Waits for the write in progress, because its bytes are about to be freed. */
void writer_stop(Io *io) {
  Writer *writer = &io->writer;
  if (!writer->is_started) return;
  if (writer->is_busy) uv_sem_wait(&writer->answered);
  writer->fd = -1;
  uv_sem_post(&writer->requested);
  uv_thread_join(&writer->thread);
  uv_sem_destroy(&writer->requested);
  uv_sem_destroy(&writer->answered);
  uv_close((uv_handle_t *)&writer->finished, on_closed);
}
