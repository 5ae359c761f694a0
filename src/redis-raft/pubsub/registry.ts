import type { NodeId } from '../../base/util/index.ts'
import { Glob } from '../../redis/commands/index.ts'
import { Channels } from '../../redis/server/index.ts'
import type { Registration } from './registration.ts'

interface Registered {
  readonly channels: Channels
  readonly run: number
  number: number
  isComplete: boolean
}

/** What the leader of one term knows about the subscriptions of the other nodes. */
export class Registry {
  readonly term: number
  /** True once commands have stopped waiting for the registrations of this term. */
  isSettled = false
  settling: Promise<void> | undefined
  readonly #nodes = new Map<NodeId, Registered>()

  constructor(term: number) {
    this.term = term
  }

  /** Returns false if the node must begin again with a first registration. */
  accept({ node, run, term, number, isFirst, isComplete, counts }: Registration): boolean {
    if (term !== this.term) return false
    const known = this.#nodes.get(node)
    // The registration is a duplicate, or a later one has overtaken it.
    if (known?.run === run && number <= known.number) return true
    const isNext = known?.run === run && number === known.number + 1
    if (!isFirst && !isNext) return false
    const channels = isFirst || known === undefined ? new Channels() : known.channels
    this.#nodes.set(node, { channels, run, number, isComplete })
    for (const { kind, name, count } of counts) {
      const glob = kind === 'patterns' ? Glob.parse(name) : undefined
      if (glob === undefined || !('error' in glob)) channels.setCount(kind, name, count, glob)
    }
    return true
  }

  /** The subscriptions of a node, as far as it has sent them. */
  channelsOf(node: NodeId): Channels | undefined {
    return this.#nodes.get(node)?.channels
  }

  /** Whether `channelsOf` has every subscription that the node has acknowledged. */
  isComplete(node: NodeId): boolean {
    return this.#nodes.get(node)?.isComplete === true
  }
}
