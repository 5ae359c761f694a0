import { concatBytes, utf8Encode } from '../../base/util/index.ts'
import { checkOptions, type Key, type RangeInput } from '../api/index.ts'
import { becomeOwner, goneError, linePrefix, moveTo, type Turn, untilChanged } from './contender.ts'
import { type CoordinationEnvironment, persist } from './environment.ts'
import { type Lock, type LockOptions, Ownership } from './lock.ts'
import { invalid, lockWaitMsDefault, ttlSecondsDefault, waitMsOf } from './options.ts'

/**
 * A lock with several owners. Programs first stand in the line NAME/line/. Only the first of it may take a permit,
 * NAME/held/LEASE. So while it counts the permits, their number can only fall, and a release wakes only this program.
 */
export async function semaphore(
  environment: CoordinationEnvironment,
  name: Key,
  countMax: number,
  options: Omit<LockOptions, 'shared'> = {},
): Promise<Lock> {
  checkOptions('semaphore', options, ['ttlSeconds', 'waitMs', 'signal'])
  if (!Number.isInteger(countMax) || countMax < 1)
    throw invalid('semaphore: the count must be a whole number from 1 on')
  const { ttlSeconds = ttlSecondsDefault, signal } = options
  const waitMs = waitMsOf('semaphore', options.waitMs, lockWaitMsDefault)
  const prefix = linePrefix(name)
  const held = concatBytes([prefix, utf8Encode('held/')])
  const countHeld: RangeInput = { kind: 'range', key: held, prefix: true, countOnly: true }

  const takePermit = async (turn: Turn): ReturnType<typeof becomeOwner> => {
    const { own, signal } = turn
    for (;;) {
      const { results, revision } = await persist(environment, signal, () =>
        environment.store.transaction({ success: [countHeld] }, { signal }),
      )
      const [result] = results
      if (result?.kind === 'range' && result.count < countMax) break
      turn.waiting()
      await untilChanged(environment, { key: held, prefix: true, fromRevision: revision + 1, signal })
    }
    const moved = await moveTo(environment, turn, own.lease.keyIn(held))
    if (moved === undefined) throw goneError()
    return moved
  }
  const line = concatBytes([prefix, utf8Encode('line')])
  return new Ownership(
    environment,
    await becomeOwner(environment, line, '', { ttlSeconds, waitMs, signal, movesTo: held }, takePermit),
  )
}
