// Best-first traversal of the HNSW graph (Malkov and Yashunin, 2016). All its state is in a workspace, so a search can
// pause after any node. A node that may not be a result is still traversed.

__attribute__((import_module("env"), import_name("passesFilter"))) bool passes_filter(u32 node);

// Selects the nodes that may be results.
typedef enum { ANY, LIVE, FILTERED, LINKABLE } Eligibility;

INLINE void heap_push(Candidate *heap, u32 *size, Candidate added) {
  u32 at = (*size)++;
  while (at > 0 && added.distance < heap[(at - 1) / 2].distance) {
    heap[at] = heap[(at - 1) / 2];
    at = (at - 1) / 2;
  }
  heap[at] = added;
}

INLINE Candidate heap_pop(Candidate *heap, u32 *size) {
  u32 count = --*size, at = 0;
  Candidate first = heap[0], moved = heap[count];
  for (u32 child = 1; child < count; child = 2 * at + 1) {
    // heap[count] still holds `moved`, so the right child needs no bounds check.
    child += heap[child + 1].distance < heap[child].distance;
    if (!(heap[child].distance < moved.distance)) break;
    heap[at] = heap[child];
    at = child;
  }
  heap[at] = moved;
  return first;
}

INLINE double farthest(const Workspace *work) {
  return work->found < work->ef ? __builtin_inf() : -work->best[0].distance;
}

INLINE void add_result(Workspace *work, u32 node, double distance) {
  heap_push(work->best, &work->found, (Candidate){-distance, node});
  if (work->found > work->ef) heap_pop(work->best, &work->found);
}

// Turns the heap `best` into an array by ascending distance, and returns its length.
static u32 sort_results(Workspace *work) {
  u32 count = work->found;
  while (work->found > 0) {
    Candidate last = heap_pop(work->best, &work->found);
    work->best[work->found] = (Candidate){-last.distance, last.node};
  }
  return count;
}

INLINE bool is_linkable(u32 node) {
  u32 state = state_of(node);
  return state != FREE && state != RETIRED;
}

INLINE bool is_eligible(u32 node, Eligibility eligibility) {
  if (eligibility == ANY) return true;
  if (eligibility == LINKABLE) return is_linkable(node);
  u32 state = state_of(node);
  return (state == LINKED || state == PENDING) && (eligibility == LIVE || passes_filter(node));
}

// Marks a node as visited, and returns whether this is the first visit.
INLINE bool visit(Workspace *work, u32 node) {
  if (node >= work->node_limit) return false;
  u32 word = work->visited[node / 32], bit = 1u << node % 32;
  work->visited[node / 32] = word | bit;
  return !(word & bit);
}

// Stores the unvisited neighbors of a node and their distances in the workspace, and returns their number.
INLINE u32 visit_neighbors(Workspace *work, u32 node) {
  List *list = list_of(node, work->level);
  u32 count = 0;
  for (u32 i = 0, degree = LOAD(&list->count); i < degree; i++) {
    u32 neighbor = LOAD(&list->nodes[i]);
    work->neighbors[count] = neighbor;
    count += visit(work, neighbor);
  }
  prefetch_codes(work->neighbors, count);
  measure(work, work->neighbors, count);
  return count;
}

INLINE void consider(Workspace *work, u32 node, double distance, Eligibility eligibility) {
  if (!(distance < farthest(work))) return;
  // A full queue loses a leaf, which is one of its farther candidates.
  if (work->queued == QUEUE_LENGTH) work->queued--;
  heap_push(work->queue, &work->queued, (Candidate){distance, node});
  if (is_eligible(node, eligibility)) add_result(work, node, distance);
}

static void begin_level(Workspace *work, u32 level, u32 ef) {
  __builtin_memset(work->visited, 0, work->node_limit / 8);
  work->level = level;
  work->ef = ef;
  work->queued = work->found = 0;
}

static void start_at(Workspace *work, u32 node, Eligibility eligibility) {
  if (visit(work, node)) consider(work, node, code_distance(work->code, code_of(node)), eligibility);
}

// Computes about `budget` distances. Returns true once the level is complete.
static bool advance(Workspace *work, Eligibility eligibility, int budget) {
  while (work->queued > 0 && work->queue[0].distance <= farthest(work)) {
    if (budget <= 0) return false;
    u32 count = visit_neighbors(work, heap_pop(work->queue, &work->queued).node);
    for (u32 i = 0; i < count; i++) consider(work, work->neighbors[i], work->distances[i], eligibility);
    budget -= count + 1;
  }
  return true;
}

EXPORT(beginSearch) void begin_search(Workspace *work) {
  u32 start = entry();
  // The search starts with a completed level above the graph, whose result is the entry node.
  work->level = level_of(start) + 1;
  work->queued = 0;
  work->best[0].node = start;
}

EXPORT(continueSearch) bool continue_search(Workspace *work, u32 ef, bool is_filtered, int budget) {
  Eligibility wanted = is_filtered ? FILTERED : LIVE;
  while (work->level > 0) {
    if (!advance(work, ANY, budget)) return false;
    u32 nearest = work->best[0].node, level = work->level - 1;
    begin_level(work, level, level == 0 ? min(ef, MAX_EF) : 1);
    start_at(work, nearest, level == 0 ? wanted : ANY);
  }
  return advance(work, wanted, budget);
}

EXPORT(isPrecise) bool is_precise(Workspace *work) {
  if (!graph.is_quantized || work->found < 2) return true;
  // An inner product has no natural scale, so the error is compared with the distance between two results.
  if (graph.metric == IP) return are_resolved(code_of(work->best[0].node), code_of(work->best[1].node));
  double distance = -work->best[0].distance;
  return lower_bound(work->code, code_of(work->best[0].node), distance) > non_negative(distance / 2);
}

EXPORT(endSearch) u32 end_search(Workspace *work) {
  u32 count = sort_results(work);
  for (u32 i = 0; i < count; i++) {
    Candidate result = work->best[i];
    work->batch[i] = result.node;
    work->distances[i] = probable_bound(work->code, code_of(result.node), result.distance);
  }
  return count;
}
