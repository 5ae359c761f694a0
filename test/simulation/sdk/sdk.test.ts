// Runs the SDK's publishers, consumers and job workers in the simulator, with stale, late and lost responses beside its usual
// faults. SIMULATION_SEED selects the runs: 1,2,3.
import assert from 'node:assert/strict'
import test from 'node:test'
import { present } from '../../../src/base/util/index.ts'
import { drawLongTopicOptions } from '../../../src/testing/simulator/cluster/options.ts'
import { startQuorate } from '../../../src/testing/simulator/quorate/quorate-server.ts'
import { describeRun } from '../../../src/testing/simulator/run-result.ts'
import { simulateWith } from '../../../src/testing/simulator/simulation.ts'
import { isLeftOut } from '../../support/slow.ts'
import { checkSdk } from './check-sdk.ts'
import { describeSdk } from './sdk-history.ts'
import { SdkLoad } from './sdk-load.ts'

/**
 * Seeds 26 and 80 catch a publisher that trusts stale metadata. Seeds 5 and 26 have jobs. In seed 100, a replica fetches
 * a damaged file from its leader while the third one is cut off.
 */
const seeds = (process.env.SIMULATION_SEED ?? '5,26,49,80,100').split(',').map(Number)

for (const seed of seeds) {
  test(`programs that use the SDK keep its promises under faults, seed ${seed}`, async (t) => {
    if (isLeftOut(t)) return
    let load: SdkLoad | undefined
    const result = await simulateWith(
      seed,
      startQuorate,
      drawLongTopicOptions(seed),
      (cluster, topics, random) => {
        load = new SdkLoad(cluster, topics, random)
        return load
      },
    )
    const { history } = present(load, 'the run has topics')
    t.diagnostic(`${describeSdk(history)}  ${describeRun(result)}`)
    assert.deepEqual([...result.violations, ...checkSdk(history)], [])
    // The faults of a fresh seed may leave the programs no time.
    if (process.env.SIMULATION_SEED === undefined) assert.ok(history.consumed.length > 0)
  })
}
