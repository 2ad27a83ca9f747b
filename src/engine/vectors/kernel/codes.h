// Exact distances, 8-bit codes and the approximate distances between codes. All sums are integers or doubles, so no
// finite vector overflows. Vectors and codes are padded with zeros to a multiple of 16 bytes.

typedef double Doubles __attribute__((vector_size(16)));

INLINE Doubles two_at(const float *values) {
  return (Doubles)wasm_f64x2_promote_low_f32x4(wasm_v128_load64_zero(values));
}

INLINE double sum_of(Doubles pair) { return pair[0] + pair[1]; }
INLINE int sum_of_lanes(v128_t lanes) { return lanes[0] + lanes[1] + lanes[2] + lanes[3]; }
INLINE double non_negative(double value) { return value > 0 ? value : 0; }

static double dot(const float *a, const float *b) {
  Doubles low = {}, high = {};
  for (u32 i = 0; i < graph.dimensions; i += 4) {
    low += two_at(a + i) * two_at(b + i);
    high += two_at(a + i + 2) * two_at(b + i + 2);
  }
  return sum_of(low + high);
}

static double squared_distance(const float *a, const float *b) {
  Doubles low = {}, high = {};
  for (u32 i = 0; i < graph.dimensions; i += 4) {
    Doubles first = two_at(a + i) - two_at(b + i), second = two_at(a + i + 2) - two_at(b + i + 2);
    low += first * first;
    high += second * second;
  }
  return sum_of(low + high);
}

// A zero vector has distance 1 from every vector.
static double cosine_distance(const float *a, const float *b) {
  Doubles ab = {}, aa = {}, bb = {};
  for (u32 i = 0; i < graph.dimensions; i += 4) {
    Doubles a0 = two_at(a + i), a1 = two_at(a + i + 2), b0 = two_at(b + i), b1 = two_at(b + i + 2);
    ab += a0 * b0 + a1 * b1;
    aa += a0 * a0 + a1 * a1;
    bb += b0 * b0 + b1 * b1;
  }
  double lengths = __builtin_sqrt(sum_of(aa) * sum_of(bb));
  return lengths == 0 ? 1 : non_negative(1 - sum_of(ab) / lengths);
}

static double exact_distance(const float *a, const float *b) {
  if (graph.metric == L2) return squared_distance(a, b);
  return graph.metric == IP ? 1 - dot(a, b) : cosine_distance(a, b);
}

static double inverse_length(const float *vector) {
  double length = __builtin_sqrt(dot(vector, vector));
  return length == 0 ? 0 : 1 / length;
}

static double scale_for(const float *vector, double factor, double center_factor) {
  v128_t largest = (v128_t)(Doubles){1e-100, 1e-100};
  for (u32 i = 0; i < graph.dimensions; i += 2) {
    Doubles offset = two_at(vector + i) * factor - two_at(graph.center + i) * center_factor;
    largest = wasm_f64x2_pmax(largest, wasm_f64x2_abs((v128_t)offset));
  }
  return __builtin_wasm_max_f64(((Doubles)largest)[0], ((Doubles)largest)[1]) / INT8_MAX;
}

// Rounds only the part that is orthogonal to the center. It is never longer than the vector, however poor the center.
static void quantize(const float *vector, Code *code) {
  double factor = graph.metric == COSINE ? inverse_length(vector) : 1, to_unit = inverse_length(graph.center);
  double projection = dot(vector, graph.center) * factor * to_unit, center_factor = projection * to_unit;
  // The second term makes the code's error cover the floating-point error of the projection.
  double scale = scale_for(vector, factor, center_factor) + 1e-9 * __builtin_fabs(projection), inverse = 1 / scale;
  Doubles squares = {}, errors = {};
  for (u32 i = 0, end = graph.dimensions; i < end; i += 2) {
    Doubles exact = (two_at(vector + i) * factor - two_at(graph.center + i) * center_factor) * inverse;
    Doubles rounded = (Doubles)wasm_f64x2_nearest((v128_t)exact);
    v128_t integers = wasm_i32x4_trunc_sat_f64x2_zero((v128_t)rounded);
    code->values[i] = integers[0];
    code->values[i + 1] = integers[1];
    squares += rounded * rounded;
    errors += (exact - rounded) * (exact - rounded);
  }
  // The margin covers floating-point rounding.
  const double margin = 0.01;
  code->projection = projection;
  code->scale = scale;
  code->error = __builtin_sqrt(sum_of(errors)) + margin;
  code->length = __builtin_sqrt(sum_of(squares)) + margin;
  double squared_length = sum_of(squares) * scale * scale;
  if (graph.metric == L2) code->bias = squared_length;
  // The cosine distance of unit vectors is half their squared distance. A zero vector lacks a length of 1.
  else if (graph.metric == COSINE) code->bias = (squared_length + (factor == 0)) / 2;
  else code->bias = 0.5;
}

INLINE double from_products(const Code *a, const Code *b, v128_t products) {
  double product = sum_of_lanes(products) * a->scale * b->scale;
  double bias = a->bias + b->bias, gap = a->projection - b->projection;
  if (graph.metric == IP) return bias - product - a->projection * b->projection;
  return graph.metric == L2 ? bias - 2 * product + gap * gap : bias - product + gap * gap / 2;
}

INLINE v128_t eight_at(const Code *code, u32 i) { return wasm_i16x8_load8x8(code->values + i); }

INLINE v128_t products_at(const Code *code, u32 i, v128_t low, v128_t high) {
  return wasm_i32x4_dot_i16x8(low, eight_at(code, i)) + wasm_i32x4_dot_i16x8(high, eight_at(code, i + 8));
}

static double code_distance(const Code *a, const Code *b) {
  if (!graph.is_quantized) return exact_distance((const float *)a->values, (const float *)b->values);
  v128_t products = {};
  for (u32 i = 0; i < graph.value_bytes; i += 16) products += products_at(b, i, eight_at(a, i), eight_at(a, i + 8));
  return from_products(a, b, products);
}

// WebAssembly has no prefetch instruction. Reading one byte of each cache line overlaps the cache misses as well.
INLINE void prefetch_codes(const u32 *nodes, u32 count) {
  const u32 line_bytes = 64, last = code_bytes() - 1;
  for (u32 i = 0; i < count; i++) {
    const volatile u8 *code = (const u8 *)code_of(nodes[i]);
    for (u32 at = 0; at < last; at += line_bytes) (void)code[at];
    (void)code[last];
  }
}

INLINE void measure_four(const Workspace *work, const u32 *nodes, double *distances) {
  const Code *codes[4];
  v128_t products[4] = {};
  for (u32 j = 0; j < 4; j++) codes[j] = code_of(nodes[j]);
  for (u32 i = 0; i < graph.value_bytes; i += 16) {
    v128_t low = wasm_v128_load(work->wide_values + i), high = wasm_v128_load(work->wide_values + i + 8);
    for (u32 j = 0; j < 4; j++) products[j] += products_at(codes[j], i, low, high);
  }
  for (u32 j = 0; j < 4; j++) distances[j] = from_products(work->code, codes[j], products[j]);
}

// Stores the approximate distances between the query and `nodes` in the workspace.
static void measure(Workspace *work, const u32 *nodes, u32 count) {
  u32 i = 0;
  if (graph.is_quantized) {
    for (; i + 4 <= count; i += 4) measure_four(work, nodes + i, work->distances + i);
  }
  for (; i < count; i++) work->distances[i] = code_distance(work->code, code_of(nodes[i]));
}

// Returns a lower bound of the exact distance, by the Cauchy-Schwarz or the triangle inequality.
static double lower_bound(const Code *a, const Code *b, double approximate) {
  if (!graph.is_quantized) return approximate;
  const double margin = 1e-11;
  if (graph.metric == IP) {
    double error = (double)a->error * b->length + (double)b->error * (a->length + a->error);
    return approximate - error * a->scale * b->scale - margin * (1 + __builtin_fabs(a->projection * b->projection));
  }
  double squared = graph.metric == L2 ? approximate : 2 * approximate;
  double gap = non_negative(__builtin_sqrt(non_negative(squared)) - a->error * a->scale - b->error * b->scale);
  return graph.metric == L2 ? gap * gap : non_negative(gap * gap / 2 - margin);
}

// Returns a tighter bound, which fails with a probability below 0.001 if rounding errors are independent. Along any
// direction, the standard deviation of a code's error is then 0.29 times its scale.
static double probable_bound(const Code *a, const Code *b, double approximate) {
  if (!graph.is_quantized) return approximate;
  double certain = lower_bound(a, b, approximate);
  if (graph.metric == IP) return certain;
  double to_squared = graph.metric == L2 ? 1 : 2, error = a->error * a->scale + b->error * b->scale;
  double gap = non_negative(__builtin_sqrt(non_negative(approximate * to_squared - error * error)) - a->scale - b->scale);
  return __builtin_wasm_max_f64(certain, gap * gap / to_squared);
}

// Whether the Euclidean distance between two codes is large compared with their rounding errors.
static bool are_resolved(const Code *a, const Code *b) {
  double required = 3 * (a->error * a->scale + b->error * b->scale);
  double gap = a->projection - b->projection, squared = gap * gap;
  for (u32 i = 0; i < graph.dimensions; i++) {
    double difference = a->values[i] * a->scale - b->values[i] * b->scale;
    squared += difference * difference;
    if (squared > required * required) return true;
  }
  return false;
}

static void widen_query(Workspace *work) {
  for (u32 i = 0; i < graph.value_bytes; i += 8) wasm_v128_store(work->wide_values + i, eight_at(work->code, i));
}

INLINE float *vector_of(u32 node) { return (float *)((u8 *)node_at(node) + graph.vector_offset); }

EXPORT(hashInput) u64 hash_input(u32 seed) {
  u64 hash = mix(seed + 1ull);
  for (u32 i = 0; i < graph.dimensions; i++) {
    u32 bits;
    __builtin_memcpy(&bits, graph.input + i, sizeof bits);
    hash = mix(hash ^ bits);
  }
  return mix(hash);
}

EXPORT(storeInput) void store_input(u32 node) {
  if (graph.is_quantized) quantize(graph.input, code_of(node));
  if (graph.stores_vectors) __builtin_memcpy(vector_of(node), graph.input, vector_bytes());
}

EXPORT(setQuery) void set_query(Workspace *work) { __builtin_memcpy(work->vector, graph.input, vector_bytes()); }

EXPORT(encodeQuery) void encode_query(Workspace *work) {
  if (graph.is_quantized) quantize(work->vector, work->code);
  else __builtin_memcpy(work->code->values, work->vector, vector_bytes());
  widen_query(work);
}

EXPORT(distanceToInput) double distance_to_input(Workspace *work) { return exact_distance(work->vector, graph.input); }

EXPORT(distanceToNode) double distance_to_node(Workspace *work, u32 node) {
  return exact_distance(work->vector, vector_of(node));
}

EXPORT(boundBatch) void bound_batch(Workspace *work, u32 count) {
  measure(work, work->batch, count);
  for (u32 i = 0; i < count; i++) {
    work->distances[i] = lower_bound(work->code, code_of(work->batch[i]), work->distances[i]);
  }
}
