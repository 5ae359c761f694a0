import { sleep, type Time } from '../../base/io/index.ts'
import { present, QuorateError } from '../../base/util/index.ts'
import { imageOf, type LogPosition, type RedisMachine } from '../log/index.ts'
import { waitMsMax } from './call.ts'

const pollMs = 5

/**
 * Yields the chunks of `imageOf`, and sleeps while that waits. The image has all writes that the machine has applied. Errors:
 * those of `imageOf`, and `timeout`.
 */
export async function* readImage(
  machine: RedisMachine,
  time: Time,
): AsyncGenerator<Uint8Array, LogPosition, void> {
  let waitedMs = 0
  let end: LogPosition | undefined
  const chunks = function* (): Iterable<Uint8Array | undefined> {
    end = yield* imageOf(machine)
  }
  for (const chunk of chunks()) {
    if (chunk !== undefined) {
      yield chunk
      await time.yieldBulkTurn()
    } else if (waitedMs < waitMsMax) {
      // Waiting for a script does not count towards the timeout, because scripts have a time limit of their own.
      if (!machine.hasOpenChanges) waitedMs += pollMs
      await sleep(time, pollMs)
    } else throw new QuorateError('timeout', 'the last writes of Redis clients are not committed')
  }
  return present<LogPosition>(end, 'the image is complete')
}
