// The memory layout of one index. Only the command thread allocates, and nothing is ever moved or freed.
//
// No thread takes a lock. The level of a node depends only on its number, so every number that was ever written to a
// list names an allocated node that has that level. A race can lose or repeat a link but cannot leave the graph.
#include <stdint.h>
#include <wasm_simd128.h>

#define EXPORT(name) __attribute__((export_name(#name)))
#define INLINE static inline __attribute__((always_inline))
#define LOAD(address) __atomic_load_n(address, __ATOMIC_SEQ_CST)
#define STORE(address, value) __atomic_store_n(address, value, __ATOMIC_SEQ_CST)

typedef uint8_t u8;
typedef uint32_t u32;
typedef uint64_t u64;

enum { L2, IP, COSINE };
enum { FREE, PENDING, LINKED, DELETED, RETIRED };
enum { MAX_LEVEL = 12, MAX_DEGREE = 1024, MAX_EF = 4096, QUEUE_LENGTH = 8192, BATCH_LENGTH = 4096 };
enum { PAGE_BYTES = 1 << 16, MIN_CHUNK_BYTES = 1 << 18, MAX_CHUNKS = 1 << 14, STACK_BYTES = 2048 };

// A quantized vector is `projection` times the center's unit vector, plus `scale` times `values`. Without quantization,
// `values` holds float32 numbers.
typedef struct {
  double projection;
  double scale;
  double bias;  // The part of a distance that does not depend on the other vector.
  float error;  // An upper bound of the length of the rounding error, in units of `scale`.
  float length; // An upper bound of the length of `values`.
  int8_t values[];
} Code;

typedef struct {
  u32 count;
  u32 nodes[];
} List;

// Followed by the code, the list of level 0 and, if the index stores it, the exact vector.
typedef struct {
  u32 state;
  u32 *upper_lists;
} Node;

typedef struct {
  double distance;
  u32 node;
} Candidate;

// The state of one search or link job. The stack of a link thread ends at the workspace's address.
typedef struct {
  // Arguments and results. workspace.ts accesses these two arrays by offset.
  u32 batch[BATCH_LENGTH];
  double distances[BATCH_LENGTH];

  float *vector;
  Code *code;
  int16_t *wide_values; // The values of `code`, widened for the dot product.
  u32 *visited;         // One bit for each node below `node_limit`.
  u32 node_limit;
  u32 level, ef, queued, found;
  u32 neighbors[MAX_DEGREE];
  Candidate best[MAX_EF + 1];    // A heap by negated distance, so the farthest is first.
  Candidate queue[QUEUE_LENGTH]; // A heap by distance.
} Workspace;

static struct {
  u32 dimensions, metric, m, ef_construction;
  bool is_quantized, stores_vectors;
  u32 value_bytes, list_offset, vector_offset, node_bytes, chunk_shift;
  u32 end;   // The first address that is not allocated.
  u32 entry; // The node at which traversals start. Nodes are numbered from 1, and 0 means none.
  float *center, *input;
  u8 *chunks[MAX_CHUNKS];
} graph;

extern u8 __heap_base;

INLINE u32 aligned(u32 bytes) { return (bytes + 15) & ~15u; }
INLINE u32 min(u32 a, u32 b) { return a < b ? a : b; }
INLINE u32 vector_bytes() { return aligned(graph.dimensions * sizeof(float)); }
INLINE u32 max_degree(u32 level) { return level == 0 ? 2 * graph.m : graph.m; }

INLINE Node *node_at(u32 node) {
  u32 position = node & ((1 << graph.chunk_shift) - 1);
  return (Node *)(graph.chunks[node >> graph.chunk_shift] + position * graph.node_bytes);
}

EXPORT(codeOf) Code *code_of(u32 node) { return (Code *)(node_at(node) + 1); }
EXPORT(stateOf) u32 state_of(u32 node) { return LOAD(&node_at(node)->state); }
EXPORT(setState) void set_state(u32 node, u32 state) { STORE(&node_at(node)->state, state); }
EXPORT(entry) u32 entry() { return LOAD(&graph.entry); }
EXPORT(setEntry) void set_entry(u32 node) { STORE(&graph.entry, node); }
EXPORT(center) float *center() { return graph.center; }
EXPORT(input) float *input() { return graph.input; }
EXPORT(codeBytes) u32 code_bytes() { return sizeof(Code) + graph.value_bytes; }
EXPORT(nodeBytes) u32 node_bytes() { return graph.node_bytes; }

EXPORT(listOf) List *list_of(u32 node, u32 level) {
  if (level == 0) return (List *)((u8 *)node_at(node) + graph.list_offset);
  return (List *)(node_at(node)->upper_lists + (level - 1) * (graph.m + 1));
}

INLINE u64 mix(u64 value) {
  value *= 0x9e3779b97f4a7c15;
  return value ^ value >> 29;
}

// One in M nodes of each level also has the next level. Snapshots depend on this function.
EXPORT(levelOf) u32 level_of(u32 node) {
  if (graph.m == 0) return 0;
  u32 level = 0;
  for (u64 digits = mix(mix(node)); level < MAX_LEVEL && digits % graph.m == 0; digits /= graph.m) level++;
  return level;
}

// Returns zeroed memory, or null if the memory cannot grow.
static void *allocate(u32 bytes) {
  u64 end = (u64)graph.end + aligned(bytes);
  if (end > UINT32_MAX) return nullptr;
  int missing = (int)(end / PAGE_BYTES + 1) - (int)__builtin_wasm_memory_size(0);
  if (missing > 0 && (int)__builtin_wasm_memory_grow(0, missing) < 0) return nullptr;
  void *start = (void *)graph.end;
  graph.end = end;
  return start;
}

EXPORT(configure)
bool configure(u32 dimensions, u32 metric, u32 m, u32 ef_construction, bool is_quantized, bool stores_vectors) {
  graph.dimensions = dimensions;
  graph.metric = metric;
  graph.m = min(m, MAX_DEGREE / 2);
  graph.ef_construction = min(ef_construction < m ? m : ef_construction, MAX_EF);
  graph.is_quantized = is_quantized;
  graph.stores_vectors = stores_vectors || !is_quantized;
  graph.value_bytes = is_quantized ? aligned(dimensions) : vector_bytes();
  graph.list_offset = sizeof(Node) + code_bytes();
  graph.node_bytes = aligned(graph.list_offset + (max_degree(0) + 1) * sizeof(u32));
  graph.vector_offset = is_quantized ? graph.node_bytes : sizeof(Node) + sizeof(Code);
  if (is_quantized && stores_vectors) graph.node_bytes += vector_bytes();
  while (graph.node_bytes << graph.chunk_shift < MIN_CHUNK_BYTES) graph.chunk_shift++;
  graph.end = aligned((u32)&__heap_base);
  graph.center = allocate(vector_bytes());
  graph.input = allocate(vector_bytes());
  return graph.center && graph.input;
}

EXPORT(allocateNode) bool allocate_node(u32 node) {
  u8 **chunk = &graph.chunks[node >> graph.chunk_shift];
  if (!*chunk) *chunk = allocate(graph.node_bytes << graph.chunk_shift);
  if (!*chunk) return false;
  node_at(node)->upper_lists = allocate(level_of(node) * (graph.m + 1) * sizeof(u32));
  return node_at(node)->upper_lists;
}

EXPORT(workspaceBytes) u32 workspace_bytes() {
  return STACK_BYTES + aligned(sizeof(Workspace)) + vector_bytes() + 2 * graph.value_bytes + code_bytes();
}

EXPORT(allocateWorkspace) Workspace *allocate_workspace() {
  u8 *start = allocate(workspace_bytes());
  if (!start) return nullptr;
  Workspace *work = (Workspace *)(start + STACK_BYTES);
  work->vector = (float *)((u8 *)work + aligned(sizeof(Workspace)));
  work->wide_values = (int16_t *)((u8 *)work->vector + vector_bytes());
  work->code = (Code *)(work->wide_values + graph.value_bytes);
  return work;
}

EXPORT(reserveVisited) bool reserve_visited(Workspace *work, u32 last_node) {
  // The margin covers nodes that are added while the workspace is in use.
  u32 needed = last_node + BATCH_LENGTH;
  if (needed < work->node_limit) return true;
  u32 bytes = aligned((needed + needed / 4) / 8);
  u32 *visited = allocate(bytes);
  if (!visited) return false;
  work->visited = visited;
  work->node_limit = bytes * 8;
  return true;
}
