/**
 * Checks whether a history of concurrent operations is linearizable. It uses the search of Wing and Gong (1993) with
 * Lowe's optimization ("Testing for linearizability", 2017). Operations are linearized in an order that real time
 * allows, and each is checked against a sequential model. A combination of linearized operations and state that was
 * reached before is not tried again.
 *
 * An operation whose outcome is unknown may take effect at any time after it was sent, or never. It has no end, and is
 * tried as late as possible. The search succeeds when all operations that have an end are linearized.
 *
 * The caller splits a history into independent parts (locality, Herlihy and Wing 1990), which keeps the search short. A
 * step limit bounds it.
 */
export interface Operation {
  /** The position of the request in the order of all observed events. */
  readonly start: number;
  /** The position of the reply, or Infinity if none arrived. No two starts or ends are equal. */
  readonly end: number;
}

/** A sequential object. States are immutable; equal states have equal texts. */
export interface Model<State extends { readonly text: string }, Op extends Operation> {
  readonly initial: State;
  /**
   * Returns all states that can follow `op` with its observed outcome. Empty if that outcome is impossible in `state`.
   */
  step(state: State, op: Op): readonly State[];
  /** Returns true if `op`, with its observed outcome, changes nothing in any state that allows that outcome. */
  isIdle(op: Op): boolean;
}

export type CheckResult =
  | { readonly kind: 'linearizable'; readonly steps: number }
  /** No valid order exists. `longest` is the longest sequence of operations that could be linearized. */
  | { readonly kind: 'violated'; readonly steps: number; readonly longest: readonly number[] }
  /** The step limit was reached. */
  | { readonly kind: 'undecided'; readonly steps: number };

/** The start or the end of an operation, in a doubly linked list. */
interface Node {
  /** The index of the operation. */
  readonly op: number;
  /** The operation's end node. Null in an end node, and for an operation without an end. */
  readonly end: Node | null;
  readonly isEnd: boolean;
  next: Node | null;
  previous: Node;
}

interface Choice<State> {
  readonly node: Node;
  readonly before: State;
  readonly states: readonly State[];
  /** The index of the chosen state in `states`. */
  readonly at: number;
  /** True if backtracking need not try any alternative to this choice. */
  readonly forced: boolean;
}

/**
 * Searches for an order of `operations` that the model allows.
 * @param maxSteps the maximum number of calls to the model.
 */
export function checkLinearizable<State extends { readonly text: string }, Op extends Operation>(
  model: Model<State, Op>,
  operations: readonly Op[],
  maxSteps: number,
): CheckResult {
  const head = list(operations);
  const taken = new Taken(operations.length);
  const tried = new Set<string>();
  const stack: Choice<State>[] = [];
  let longest: readonly number[] = [];
  let open = operations.filter((op) => op.end !== Infinity).length;
  let state = model.initial;
  let steps = 0;
  let node = head.next;
  let states: readonly State[] | null = null;
  let at = 0;
  while (open > 0) {
    if (node !== null && !node.isEnd) {
      let forced = false;
      if (states === null) {
        if (++steps > maxSteps) return { kind: 'undecided', steps };
        const op = operations[node.op];
        states = model.step(state, op);
        at = 0;
        taken.add(node.op);
        // An operation that never changes the state can be linearized now: any valid order that has it later can move
        // it here.
        const { text } = state;
        forced = model.isIdle(op) && states.some((next) => next.text === text);
        if (forced) states = [state];
        // An operation with an unknown outcome is useless where it changes nothing, so keep it for later.
        else if (op.end === Infinity) states = states.filter((next) => next.text !== text);
      }
      while (at < states.length && tried.has(taken.key + states[at].text)) at++;
      if (at < states.length) {
        tried.add(taken.key + states[at].text);
        stack.push({ node, before: state, states, at, forced });
        state = states[at];
        lift(node);
        if (node.end !== null) open--;
        node = head.next;
        states = null;
        continue;
      }
      taken.remove(node.op);
      states = null;
      if (!forced) {
        node = node.next;
        continue;
      }
    }
    // The search reached the end of the list, or the end of an operation that is not linearized. Backtrack.
    if (stack.length > longest.length) longest = stack.map((choice) => choice.node.op);
    for (;;) {
      const choice = stack.pop();
      if (choice === undefined) return { kind: 'violated', steps, longest };
      ({ node, states } = choice);
      state = choice.before;
      at = choice.at + 1;
      unlift(node);
      if (node.end !== null) open++;
      if (!choice.forced) break;
      taken.remove(node.op);
    }
  }
  return { kind: 'linearizable', steps };
}

/** The set of linearized operations, with a string key for memoization. */
class Taken {
  readonly #words: Uint16Array;

  constructor(count: number) {
    this.#words = new Uint16Array((count + 15) >> 4);
  }

  add(op: number): void {
    this.#words[op >> 4] |= 1 << (op & 15);
  }

  remove(op: number): void {
    this.#words[op >> 4] &= ~(1 << (op & 15));
  }

  get key(): string {
    return String.fromCharCode(...this.#words);
  }
}

/** Links all starts and ends in time order. A start without an end is placed just before the next end. */
function list(operations: readonly Operation[]): Node {
  const marks: { readonly at: number; readonly order: number; readonly node: Node }[] = [];
  const head = nodeOf(-1, null, false);
  operations.forEach(({ start, end }, op) => {
    const last = end === Infinity ? null : nodeOf(op, null, true);
    if (last !== null) marks.push({ at: end, order: 0, node: last });
    marks.push({ at: start, order: 0, node: nodeOf(op, last, false) });
  });
  marks.sort((a, b) => a.at - b.at);
  let tail = head;
  let late: Node[] = [];
  const append = (node: Node): void => {
    node.previous = tail;
    tail.next = node;
    tail = node;
  };
  for (const { node } of marks) {
    if (node.isEnd) {
      for (const waiting of late) append(waiting);
      late = [];
      append(node);
    } else if (node.end === null) {
      late.push(node);
    } else {
      append(node);
    }
  }
  for (const waiting of late) append(waiting);
  return head;
}

function nodeOf(op: number, end: Node | null, isEnd: boolean): Node {
  const node = { op, end, isEnd, next: null } as Omit<Node, 'previous'> as Node;
  node.previous = node;
  return node;
}

function lift(node: Node): void {
  remove(node);
  if (node.end !== null) remove(node.end);
}

function unlift(node: Node): void {
  if (node.end !== null) insert(node.end);
  insert(node);
}

function remove(node: Node): void {
  node.previous.next = node.next;
  if (node.next !== null) node.next.previous = node.previous;
}

function insert(node: Node): void {
  node.previous.next = node;
  if (node.next !== null) node.next.previous = node;
}
