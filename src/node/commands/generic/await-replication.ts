/**
 * WAIT and WAITAOF while they wait: that so many members have the connection's last write, and so all before it, on
 * disk. A replica is another data member; log members hold no keyspace, so they are not counted, although they
 * count for the majority that a reply to a write waits for with `durability: sync`.
 */
import type { BlockedCommand, DurabilityTarget } from '#node/commands/blocked-command.ts';
import type { CommandContext } from '#node/commands/spec.ts';

export class CopiesAwaited implements BlockedCommand {
  readonly awaits: DurabilityTarget;
  readonly #answer: (context: CommandContext, locals: number, replicas: number) => void;

  constructor(
    awaits: DurabilityTarget,
    answer: (context: CommandContext, locals: number, replicas: number) => void,
  ) {
    this.awaits = awaits;
    this.#answer = answer;
  }

  tryAnswer(context: CommandContext): boolean {
    const { awaits } = this;
    const locals = context.node.holds(awaits.write) ? 1 : 0;
    const replicas = context.node.replicasHolding(awaits.write);
    if (locals < awaits.locals || replicas < awaits.replicas) return false;
    this.#answer(context, locals, replicas);
    return true;
  }

  onTimeout(context: CommandContext): void {
    const { node } = context;
    const { write } = this.awaits;
    this.#answer(context, node.holds(write) ? 1 : 0, node.replicasHolding(write));
  }
}
