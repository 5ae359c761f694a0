import type { LocksReport, ReportedLock } from '../page-data.ts'
import { RequestError, readLocks } from './api.ts'

/** When this page first saw the owner of a lock. The cluster itself counts changes, and stores no times. */
interface Sight {
  readonly time: Date
  /** Whether the page saw the owner get the lock. False: the owner had it already when the page first looked. */
  readonly isStart: boolean
}

const timeForm = { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const

/** The locks and elections of the cluster. `refresh` reads them again. */
export class LockList {
  readonly #changed: () => void
  report: LocksReport | undefined
  error: RequestError | undefined
  /** The user looks for locks whose names begin with this. */
  searched = ''
  /** By the key of the owner and its revision. */
  #sights: ReadonlyMap<string, Sight> = new Map()
  #readFor: string | undefined

  constructor(changed: () => void) {
    this.#changed = changed
  }

  search(text: string): void {
    this.searched = text
    void this.refresh()
  }

  async refresh(): Promise<void> {
    const { searched } = this
    try {
      const report = await readLocks(new TextEncoder().encode(searched))
      // The user has typed on meanwhile.
      if (searched !== this.searched) return
      this.#note(report)
      this.report = report
      this.error = undefined
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      this.error = error
    }
    this.#changed()
  }

  /** Returns since when the owner has had the lock: a time, or "before" a time. */
  since(lock: ReportedLock): string {
    const { time, isStart } = this.#sights.get(ownerIdOf(lock)) ?? { time: new Date(), isStart: false }
    return `${isStart ? '' : 'before '}${time.toLocaleTimeString([], timeForm)}`
  }

  #note({ locks }: LocksReport): void {
    const time = new Date()
    // After another search, a new lock in the list may be an old one.
    const isStart = this.#readFor === this.searched
    this.#sights = new Map(
      locks.map((lock) => {
        const id = ownerIdOf(lock)
        return [id, this.#sights.get(id) ?? { time, isStart }]
      }),
    )
    this.#readFor = this.searched
  }
}

function ownerIdOf({ contenders: [owner] }: ReportedLock): string {
  return `${owner?.key} ${owner?.createRevision}`
}
