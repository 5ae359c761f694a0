import type { Logger } from '../../base/io/index.ts'
import { factOf, type MergeClass } from '../../redis/commands/index.ts'
import type { Request } from '../../redis/server/index.ts'

/** Returns how concurrent runs of the request merge, or undefined for a request that writes nothing or that a cluster refuses. */
export function exactnessOf({ command, args }: Request): Exclude<MergeClass, 'none'> | undefined {
  const merge = factOf(command.facts.merge, args)
  return merge === 'none' ? undefined : merge
}

/** Tells the operator which inexact commands this node's clients have used in a cluster: those that can race between nodes. */
export class InexactUses {
  readonly #logger: Logger
  readonly #names = new Set<string>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Logs the first use of each command. */
  note(name: string): void {
    if (this.#names.has(name)) return
    this.#names.add(name)
    this.#logger.log('warn', 'redis-command-inexact', { cause: describe([name]) })
  }

  get warnings(): readonly string[] {
    return this.#names.size === 0 ? [] : [describe([...this.#names])]
  }
}

function describe(names: readonly string[]): string {
  const remedy = 'use a database from 1 to 15, or --redis-mode consistent'
  const risk = 'clients of different members can get the same result or undo each other'
  return `Redis clients use ${names.join(', ')} in the always-writable database 0, where ${risk}: ${remedy}`
}
