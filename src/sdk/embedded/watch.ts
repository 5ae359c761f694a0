import { QuorateError } from '../../base/util/index.ts'
import type { ConsistentCoreReads, WatchCreate, WatchEvent, WatchOutput } from '../../etcd/mvcc/index.ts'
import type { Calls } from './calls.ts'
import { copyEvent } from './copies.ts'

/** Bytes of events to read from the state machine at once. Later events stay in its history until the caller reads on. */
const batchBytesMax = 1024 * 1024

export interface Watch extends AsyncIterableIterator<WatchEvent> {
  /** Ends the loop of the reader, with `error` if it is given. No further event is returned, not even an earlier one. */
  end(error?: QuorateError): void
}

/**
 * Starts a watch. A slow reader blocks nothing: the state machine remembers only its position in the history, and reports
 * `revision-compacted` if that part was compacted. `ended` is called once when the watch ends for any reason.
 */
export function openWatch(
  core: ConsistentCoreReads,
  request: WatchCreate,
  calls: Calls,
  ended: (watch: Watch) => void,
): Watch {
  let wake = (): void => undefined
  let isOver = false
  let failure: QuorateError | undefined
  const stream = core.openWatchStream(() => wake())

  const end = (error?: QuorateError): void => {
    if (isOver) return
    isOver = true
    failure = error
    stream.close()
    wake()
    ended(watch)
  }

  async function* read(): AsyncGenerator<WatchEvent, undefined> {
    try {
      while (!isOver) {
        const output = stream.next(batchBytesMax)
        if (output === undefined) {
          const ready = new Promise<void>((resolve) => {
            wake = resolve
          })
          await calls.track(ready)
          continue
        }
        for (const event of eventsOf(output)) {
          yield copyEvent(event)
          if (isOver) break
        }
      }
      if (failure !== undefined) throw failure
    } finally {
      end()
    }
  }

  const events = read()
  const watch: Watch = {
    end,
    next: () => events.next(),
    // End the watch first: a generator that waits for an event would return only after that event.
    return: () => {
      end()
      return events.return(undefined)
    },
    [Symbol.asyncIterator]: () => watch,
  }
  try {
    stream.create(request)
  } catch (error) {
    stream.close()
    throw error
  }
  return watch
}

/** Returns the watch that `open` starts. Never throws: if the watch cannot start, its first `next` rejects with the error. */
export function startWatch(
  calls: Calls,
  open: () => AsyncIterableIterator<WatchEvent>,
): AsyncIterableIterator<WatchEvent> {
  try {
    calls.assertOpen()
    return open()
  } catch (error) {
    return failedWatch(error)
  }
}

function failedWatch(error: unknown): AsyncIterableIterator<WatchEvent> {
  // biome-ignore lint/correctness/useYield: it only throws
  return (async function* (): AsyncGenerator<WatchEvent> {
    throw error
  })()
}

function eventsOf(output: WatchOutput): readonly WatchEvent[] {
  switch (output.kind) {
    case 'events':
      return output.events
    case 'created':
    case 'progress':
      return []
    case 'compacted': {
      const text = `the history before revision ${output.compactRevision} was compacted; list again and watch from there`
      throw new QuorateError('revision-compacted', text)
    }
    // An embedded watch is never cancelled, and only an empty range is refused.
    case 'createRefused':
    case 'canceled':
      throw new QuorateError(
        'invalid-argument',
        'watch: the range is empty, because rangeEnd is not after key',
      )
  }
}
