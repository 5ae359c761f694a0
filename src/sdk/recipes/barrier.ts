import { concatBytes, utf8Encode } from '../../base/util/index.ts'
import { checkOptions, type Key } from '../api/index.ts'
import { linePrefix, pairsOf, untilChanged } from './contender.ts'
import { type CoordinationEnvironment, persist, Wait } from './environment.ts'
import { KeptLease } from './kept-lease.ts'
import { invalid, ttlSecondsDefault, type WaitOptions, waitMsOf } from './options.ts'

const openSeconds = 3_600

/**
 * Resolves when `count` programs wait at the barrier. Each has a key NAME/here/LEASE. The last to arrive puts NAME/open, the only
 * key that the others watch.
 */
export async function barrier(
  environment: CoordinationEnvironment,
  name: Key,
  count: number,
  options: WaitOptions = {},
): Promise<void> {
  checkOptions('barrier', options, ['waitMs', 'signal'])
  if (!Number.isInteger(count) || count < 1)
    throw invalid('barrier: the count must be a whole number from 1 on')
  const { store } = environment
  const prefix = linePrefix(name)
  const here = concatBytes([prefix, utf8Encode('here/')])
  const open = concatBytes([prefix, utf8Encode('open')])
  const wait = new Wait(environment.time, options.signal)
  const waitMs = waitMsOf('barrier', options.waitMs, Number.POSITIVE_INFINITY)
  const { signal } = wait
  const lease = await KeptLease.open(environment, ttlSecondsDefault, signal).catch((error: unknown) => {
    wait.done()
    throw error
  })
  wait.endWith(lease.signal)
  try {
    const key = lease.keyIn(here)
    const result = await persist(environment, signal, () =>
      store.transaction(
        {
          success: [
            { kind: 'put', key, value: '', lease: lease.id },
            { kind: 'range', key: open },
            { kind: 'range', key: here, prefix: true, keysOnly: true },
          ],
        },
        { signal },
      ),
    )
    if (pairsOf(result, 1).length > 0) return
    if (pairsOf(result, 2).length >= count) {
      await persist(environment, signal, async () => {
        await store.put(open, '', { lease: await store.grantLease(openSeconds, { signal }), signal })
      })
      return
    }
    wait.endAfter(waitMs, 'not all had come')
    for (let { revision } = result; ;) {
      await untilChanged(environment, { key: open, prefix: true, fromRevision: revision + 1, signal })
      const found = await persist(environment, signal, () =>
        store.transaction({ success: [{ kind: 'range', key: open }] }, { signal }),
      )
      if (pairsOf(found, 0).length > 0) return
      revision = found.revision
    }
  } finally {
    wait.done()
    await lease.release()
  }
}
