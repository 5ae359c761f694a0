import { statfs } from 'node:fs/promises'
import type { Time } from '../../base/io/index.ts'
import { within } from '../../base/queues/index.ts'

export interface VolumeFacts {
  /** The magic number of statfs(2). */
  readonly type: number
  readonly freeBytes: number
  readonly totalBytes: number
}

/** The file system of the data directory, for reports that must also be made while its disk hangs. */
export class Volume {
  readonly #directory: string
  readonly #time: Pick<Time, 'startTimer'>
  #last: VolumeFacts | undefined
  #measuring: Promise<void> | undefined

  constructor(directory: string, time: Pick<Time, 'startTimer'>) {
    this.#directory = directory
    this.#time = time
  }

  /** Resolves with the last known facts after `waitMsMax`. Undefined: none are known, or the node is in memory. */
  async read(waitMsMax: number): Promise<VolumeFacts | undefined> {
    this.#measuring ??= this.#measure()
    await within(this.#time, waitMsMax, this.#measuring)
    return this.#last
  }

  async #measure(): Promise<void> {
    const facts = await statfs(this.#directory).catch(() => undefined)
    this.#last = facts && {
      type: facts.type,
      freeBytes: facts.bavail * facts.bsize,
      totalBytes: facts.blocks * facts.bsize,
    }
    this.#measuring = undefined
  }
}
