import { type NodeBudget, sleep, type Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { execute } from '../../redis/commands/index.ts'
import type { Dataset } from '../../redis/dataset/index.ts'
import { libraryCodes } from '../../redis/scripting/index.ts'
import type { Frozen } from '../../redis/server/index.ts'
import type { RedisMachine } from '../log/index.ts'
import { waitMsMax } from './call.ts'
import type { Leadership } from './leadership.ts'
import { Replica } from './replica.ts'

interface FreezeOptions {
  readonly machine: RedisMachine
  readonly dataset: Dataset
  leadership(): Leadership | undefined
  readonly time: Time
}

const pollMs = 5

/**
 * Returns the data at one committed moment, with all writes that the machine has applied. Unlike an image, it can be read key by
 * key.
 * Error: `timeout`.
 */
export async function freeze({ machine, dataset, leadership, time }: FreezeOptions): Promise<Frozen> {
  const now = (): Frozen => frozenOf(dataset)
  for (const endMs = time.monotonicMs() + waitMsMax; time.monotonicMs() < endMs; await sleep(time, pollMs)) {
    if (machine.isExact) return now()
    // A leader's dataset has effects that must commit first.
    const leading = leadership()
    const frozen = await leading?.server.turns.run(() => (leading.isCurrent ? now() : undefined))
    if (frozen !== undefined && (await leading?.barrier()) === true) return frozen
    frozen?.keys.close()
  }
  throw new QuorateError('timeout', 'the last writes of Redis clients are not committed')
}

/**
 * Like `freeze`, for a node without a replica. The node loads the image into memory, and holds that copy of all data while the
 * result is in use. Errors: `overloaded`, those of the image.
 */
export async function freezeImage(
  image: AsyncIterable<Uint8Array>,
  options: { readonly budget?: NodeBudget | undefined; readonly time: Time; readonly random: () => number },
): Promise<Frozen> {
  const unseen = (): void => undefined
  const server = { tracking: { changed: unseen }, state: { firstConsistent: 0 } }
  const copy = new Replica({ ...options, server, changed: unseen, usedAsFollower: unseen })
  for await (const chunk of image) {
    if (options.budget?.shortage('redis')?.resource === 'memory')
      throw new QuorateError('overloaded', 'this node has no replica of the data, and no memory for a copy')
    copy.dataset.apply(chunk)
  }
  copy.begin(options.time.wallMs(), false)
  return frozenOf(copy.dataset)
}

function frozenOf(dataset: Dataset): Frozen {
  const { keys, system } = dataset.freeze()
  return { keys, libraries: libraryCodes((...args) => execute(system, args)) }
}
