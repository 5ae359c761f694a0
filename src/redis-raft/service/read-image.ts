import { sleep, type Time } from '../../base/io/index.ts'
import { present, QuorateError } from '../../base/util/index.ts'
import { imageOf, type LogPosition, type RedisMachine } from '../log/index.ts'
import { waitMsMax } from './call.ts'

const pollMs = 5

/** See `imageOf`. It has all writes that the machine has applied. Errors: its own, and `timeout`. */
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
      // A script has a limit of its own.
      if (!machine.hasOpenChanges) waitedMs += pollMs
      await sleep(time, pollMs)
    } else throw new QuorateError('timeout', 'the last writes of Redis clients are not committed')
  }
  return present<LogPosition>(end, 'the image is complete')
}
