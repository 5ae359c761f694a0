import { copyBytes, QuorateError } from '../../../base/util/index.ts'
import { type Frame, framesIn } from './frames.ts'

/** Named lists of chunks, which need not fit into memory. */
export interface Spool {
  append(name: string, chunk: Uint8Array): void
  clear(name: string): void
  read(name: string): Iterable<Uint8Array>
}

/** The frames of an increment wait there for its commit. */
export const pendingSeries = 'pending'

/** Collects increments: their series in a spool, and their rows in memory. */
export class Replay {
  readonly spool: Spool
  /** Called after each increment at which a restore can end, with the time for that. */
  readonly reached: (endedMs: number) => void
  readonly #rows = new Map<string, Uint8Array>()
  readonly #restarted = new Set<string>()

  constructor(spool: Spool, reached: Replay['reached'] = () => undefined) {
    this.spool = spool
    this.reached = reached
  }

  /** `bytes` has whole frames. Errors: those of `framesIn` and the spool. */
  add(bytes: Uint8Array): void {
    for (const frame of framesIn(bytes)) this.#apply(frame)
  }

  /** Whether the series no longer continues the base. */
  isRestarted(series: string): boolean {
    return this.#restarted.has(series)
  }

  find(name: string): Uint8Array | undefined {
    return this.#rows.get(name)
  }

  /** Error: `data-damaged`. */
  row(name: string): Uint8Array {
    const bytes = this.#rows.get(name)
    if (bytes !== undefined) return bytes
    throw new QuorateError('data-damaged', `the increments lack the row ${name}`)
  }

  /** With their names after the prefix. */
  rows(prefix: string): (readonly [name: string, bytes: Uint8Array])[] {
    return [...this.#rows]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, bytes]) => [name.slice(prefix.length), bytes])
  }

  #apply({ kind, name, bytes }: Frame): void {
    switch (kind) {
      case 'append':
        this.spool.append(name, bytes)
        return
      case 'restart':
        this.spool.clear(name)
        this.#restarted.add(name)
        return
      case 'put':
      case 'note':
        this.#rows.set(name, copyBytes(bytes))
        return
      case 'delete':
        this.#rows.delete(name)
        return
      case 'reset':
        this.#rows.clear()
    }
  }
}
