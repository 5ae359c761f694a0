import type { Time } from '../../base/io/index.ts'
import { StringMap } from '../../base/util/index.ts'
import type { LocalStore } from '../store/index.ts'

type Wake = (hasElement: boolean) => void

/** A wait is this short because nothing ends it when its slot moves or its client leaves. */
export const keyWaitMsMax = 1_000

/** Tells the nodes of blocked clients when a sorted set of this replica has an element. They pop it themselves. */
export class KeyWaits {
  readonly #store: Pick<LocalStore, 'data' | 'followers'>
  readonly #time: Time
  /** The waits for each key, oldest first. */
  readonly #waiting = new StringMap<Set<Wake>>()

  constructor(store: Pick<LocalStore, 'data' | 'followers'>, time: Time) {
    this.#store = store
    this.#time = time
  }

  /** Resolves with true when one of the keys has an element, or with false after `waitMs`. */
  wait(keys: readonly string[], waitMs: number): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const wake: Wake = (hasElement) => {
      timer.cancel()
      for (const key of keys) {
        const waits = this.#waiting.get(key)
        if (waits?.delete(wake) && waits.size === 0) this.#waiting.delete(key)
      }
      if (this.#waiting.size === 0) this.#store.followers.delete(this.#changed)
      resolve(hasElement)
    }
    const timer = this.#time.startTimer(Math.min(waitMs, keyWaitMsMax), () => wake(false))
    for (const key of keys) this.#waiting.set(key, (this.#waiting.get(key) ?? new Set<Wake>()).add(wake))
    this.#store.followers.add(this.#changed)
    if (keys.some((key) => this.#hasElement(key))) wake(true)
    return promise
  }

  /** One change wakes one client. Its pop is a change too, which wakes the next if an element is left. */
  readonly #changed = ({ key }: { readonly key: string }): void => {
    const [oldest] = this.#waiting.get(key) ?? []
    if (oldest !== undefined && this.#hasElement(key)) oldest(true)
  }

  #hasElement(key: string): boolean {
    const found = this.#store.data.key(key)
    return found?.type === 'sortedSet' && found.expiresAt > this.#time.wallMs()
  }
}
