/**
 * Indexes commands for ACL rules: each has a name, categories and a dense ID. `catalogOf` in `redis-commands.ts` builds
 * a catalog from a node's command table plus all other Redis commands.
 */
import type { AclCategoryName } from './categories.ts';

/** A command or subcommand. Containers (CLIENT, CLUSTER…) have an id of their own. */
export interface AclCommand {
  /** 0 to `CommandCatalog.size` - 1. */
  readonly id: number;
  /** Lower case: `get`, `client|list`. */
  readonly name: string;
  readonly categories: readonly AclCategoryName[];
  readonly subcommands: readonly AclCommand[];
  readonly isSubcommand: boolean;
}

export class CommandCatalog {
  readonly size: number;
  readonly #byName = new Map<string, AclCommand>();
  readonly #byCategory = new Map<string, AclCommand[]>();

  /** @param commands top-level commands; ids over these and their subcommands are dense and unique. */
  constructor(commands: readonly AclCommand[]) {
    let size = 0;
    const visit = (command: AclCommand): void => {
      size++;
      this.#byName.set(command.name, command);
      for (const category of command.categories) {
        const of = this.#byCategory.get(category);
        if (of === undefined) this.#byCategory.set(category, [command]);
        else of.push(command);
      }
      for (const sub of command.subcommands) visit(sub);
    };
    for (const command of commands) visit(command);
    this.size = size;
  }

  /** Looks up a command by its full lower-case name, such as `client|list` for a subcommand. */
  find(name: string): AclCommand | undefined {
    return this.#byName.get(name);
  }

  /** Commands and subcommands of a category, in table order. */
  inCategory(category: AclCategoryName): readonly AclCommand[] {
    return this.#byCategory.get(category) ?? [];
  }
}
