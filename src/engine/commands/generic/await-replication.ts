/**
 * Blocks WAIT and WAITAOF until enough members have the connection's last write, and therefore all earlier writes, on
 * disk. Only other data members count as replicas. Log members have no keyspace and are not counted, although they do
 * count toward the majority that a write waits for with `durability: sync`.
 */
import type { BlockedCommand, DurabilityTarget } from '#engine/commands/blocked-command.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

export class ReplicationWait implements BlockedCommand {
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
