import type { LeaseId } from '../../base/util/index.ts'
import { parseExactJson } from '../../base/util/index.ts'
import { checkOptions, type Key } from '../api/index.ts'
import { jsonText } from '../arguments/index.ts'
import { goneError } from './contender.ts'
import type { CoordinationEnvironment } from './environment.ts'
import { type Lock, withLock } from './lock.ts'
import type { WaitOptions } from './options.ts'
import { jsonOf } from './values.ts'

export interface OnceOptions extends WaitOptions {
  /** TTL of the stored result, in seconds. Default: it never expires. */
  readonly keepSeconds?: number | undefined
}

/** Stores the result of `work` in `key`, unless that exists. A lock of the same name keeps others from working meanwhile. */
export async function once<T>(
  environment: CoordinationEnvironment,
  key: Key,
  work: (lock: Lock) => Promise<T>,
  options: OnceOptions = {},
): Promise<T> {
  checkOptions('once', options, ['waitMs', 'signal', 'keepSeconds'])
  const { keepSeconds, ...wait } = options
  const { store } = environment
  const earlier = await store.get(key)
  if (earlier !== undefined) return jsonOf<T>(earlier)
  return withLock(
    environment,
    key,
    async (lock) => {
      const existing = await store.get(key)
      if (existing !== undefined) return jsonOf<T>(existing)
      const value = jsonText((await work(lock)) ?? null, 'once: the result')
      const lease = keepSeconds === undefined ? undefined : await grantLease(environment, keepSeconds)
      const { succeeded } = await store.transaction({
        compare: [lock.condition],
        success: [{ kind: 'put', key, value, lease }],
      })
      if (!succeeded) throw goneError()
      // The result goes through JSON, so that the first caller gets the same value as all later ones.
      return parseExactJson(value) as T
    },
    wait,
  )
}

/**
 * Grants a lease with a deadline under a test clock, which only those follow. Otherwise it grants an ordinary lease, which no
 * wrong clock can shorten.
 */
function grantLease(
  { store, time, grantWithDeadline }: CoordinationEnvironment,
  seconds: number,
): Promise<LeaseId> {
  if (time.testClock !== undefined && grantWithDeadline !== undefined) return grantWithDeadline(seconds)
  return store.grantLease(seconds)
}
