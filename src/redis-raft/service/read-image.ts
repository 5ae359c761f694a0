import { sleep, type Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { imageOf, type RedisMachine } from '../log/index.ts'
import { waitMsMax } from './call.ts'

const pollMs = 5

/**
 * See `imageOf`. It has all writes that were acknowledged before the call. Errors: its own, `timeout`, those of a read barrier.
 */
export async function* readImage(
  { group, machine }: { readonly group: Group<void>; readonly machine: RedisMachine },
  time: Time,
): AsyncGenerator<Uint8Array, void, void> {
  await group.readBarrier({ timeoutMs: waitMsMax })
  let waitedMs = 0
  for (const chunk of imageOf(machine)) {
    if (chunk !== undefined) {
      yield chunk
      await time.yieldBulkTurn()
    } else if (waitedMs < waitMsMax) {
      // A script has a limit of its own.
      if (!machine.hasOpenChanges) waitedMs += pollMs
      await sleep(time, pollMs)
    } else throw new QuorateError('timeout', 'the last writes of Redis clients are not committed')
  }
}
