// Inserts nodes into the graph, and replaces links to retired nodes. Several threads may run this code at once.

// Whether a candidate is nearer to the owner of a list than to each neighbor that is already selected.
static bool adds_direction(Candidate candidate, const u32 *selected, u32 count) {
  const Code *code = code_of(candidate.node);
  for (u32 i = 0; i < count; i++) {
    double distance = code_distance(code, code_of(selected[i]));
    // Nodes with equal codes would otherwise link only to each other.
    if (distance < candidate.distance || (graph.metric != IP && distance <= 0)) return false;
  }
  return true;
}

// Appends results to the first `count` entries of `neighbors`: diverse ones up to a length of `most`, then the nearest
// others up to `least`. Returns the new length.
static u32 select_neighbors(Workspace *work, u32 count, u32 least, u32 most) {
  u32 rejected = 0;
  for (u32 i = 0, results = sort_results(work); i < results && count < most; i++) {
    if (adds_direction(work->best[i], work->neighbors, count)) work->neighbors[count++] = work->best[i].node;
    else work->best[rejected++] = work->best[i];
  }
  for (u32 i = 0; i < rejected && count < least; i++) work->neighbors[count++] = work->best[i].node;
  return count;
}

// By inner product, one long vector can be the nearest to all others, so that diversity leaves a single link.
INLINE u32 min_degree() { return graph.metric == IP ? graph.m : graph.m / 4; }

static void write_list(List *list, const u32 *nodes, u32 count) {
  for (u32 i = 0; i < count; i++) STORE(&list->nodes[i], nodes[i]);
  STORE(&list->count, count);
}

static void add_link(Workspace *work, u32 from, u32 to, u32 level) {
  List *list = list_of(from, level);
  u32 count = LOAD(&list->count);
  for (u32 i = 0; i < count; i++) {
    if (LOAD(&list->nodes[i]) == to) return;
  }
  if (count < max_degree(level)) {
    STORE(&list->nodes[count], to);
    STORE(&list->count, count + 1);
    return;
  }
  work->found = 0;
  work->ef = count + 1;
  for (u32 i = 0; i <= count; i++) {
    u32 node = i < count ? LOAD(&list->nodes[i]) : to;
    if (is_linkable(node)) add_result(work, node, code_distance(code_of(from), code_of(node)));
  }
  write_list(list, work->neighbors, select_neighbors(work, 0, min_degree(), count));
}

// Links the neighbors of a node back to it, starting at position `first` of its list.
static void link_back(Workspace *work, u32 node, u32 level, u32 first) {
  List *list = list_of(node, level);
  for (u32 i = first; i < LOAD(&list->count); i++) add_link(work, LOAD(&list->nodes[i]), node, level);
}

static void use_as_query(Workspace *work, u32 node) {
  __builtin_memcpy(work->code, code_of(node), code_bytes());
  widen_query(work);
}

// Finds candidate neighbors for a node, starting at `start` and at the links that the node already has.
static void find_neighbors(Workspace *work, u32 node, u32 start, u32 level) {
  bool has_level = level <= level_of(node);
  begin_level(work, level, has_level ? graph.ef_construction : 1);
  visit(work, node);
  if (has_level) heap_push(work->queue, &work->queued, (Candidate){-__builtin_inf(), node});
  start_at(work, start, LINKABLE);
  advance(work, LINKABLE, INT32_MAX);
}

// The node's own lists are complete before other nodes link to it.
static void link_node(Workspace *work, u32 node) {
  u32 start = 0;
  if (__atomic_compare_exchange_n(&graph.entry, &start, node, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST)) return;
  u32 top = level_of(node);
  use_as_query(work, node);
  for (u32 level = level_of(start) + 1; level-- > 0;) {
    find_neighbors(work, node, start, level);
    u32 count = select_neighbors(work, 0, min_degree(), graph.m);
    if (count > 0) start = work->neighbors[0];
    if (level <= top) write_list(list_of(node, level), work->neighbors, count);
  }
  for (u32 level = 0; level <= top; level++) link_back(work, node, level, 0);
  if (top > level_of(entry())) set_entry(node);
}

// Copies the linkable nodes of a list to `neighbors`, and returns their number.
static u32 copy_linkable(Workspace *work, List *list, u32 degree) {
  u32 count = 0;
  for (u32 i = 0; i < degree; i++) {
    work->neighbors[count] = LOAD(&list->nodes[i]);
    count += is_linkable(work->neighbors[count]);
  }
  return count;
}

// Finds candidate neighbors for a node among the neighbors of its retired neighbors.
static void find_replacements(Workspace *work, u32 node, u32 level, u32 degree) {
  List *list = list_of(node, level);
  use_as_query(work, node);
  begin_level(work, level, graph.m);
  visit(work, node);
  for (u32 i = 0; i < degree; i++) visit(work, LOAD(&list->nodes[i]));
  for (u32 i = 0; i < degree; i++) {
    u32 neighbor = LOAD(&list->nodes[i]);
    if (is_linkable(neighbor)) continue;
    for (u32 j = 0, count = visit_neighbors(work, neighbor); j < count; j++) {
      if (is_linkable(work->neighbors[j])) add_result(work, work->neighbors[j], work->distances[j]);
    }
  }
}

// Returns false, and changes nothing, if the list has lost too many links for a local repair.
static bool repair_list(Workspace *work, u32 node, u32 level) {
  List *list = list_of(node, level);
  u32 degree = LOAD(&list->count), kept = copy_linkable(work, list, degree);
  if (kept == degree) return true;
  if (kept * 2 < degree) return false;
  find_replacements(work, node, level, degree);
  kept = copy_linkable(work, list, degree);
  write_list(list, work->neighbors, select_neighbors(work, kept, min(degree, graph.m), degree));
  link_back(work, node, level, kept);
  return true;
}

static void repair_node(Workspace *work, u32 node) {
  bool is_repaired = true;
  for (u32 level = 0; is_repaired && level <= level_of(node); level++) is_repaired = repair_list(work, node, level);
  if (!is_repaired) link_node(work, node);
}

EXPORT(clearLists) void clear_lists(u32 node) {
  for (u32 level = 0; level <= level_of(node); level++) STORE(&list_of(node, level)->count, 0);
}

EXPORT(linkBatch) void link_batch(Workspace *work, u32 count) {
  for (u32 i = 0; i < count; i++) {
    u32 node = work->batch[i];
    if (state_of(node) == PENDING) link_node(work, node);
    else if (is_linkable(node)) repair_node(work, node);
  }
}
