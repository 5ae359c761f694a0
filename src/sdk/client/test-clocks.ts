/** The global key of the clocks of test clusters, by port. Global, because client and cluster may be in different bundles. */
import type { TestClock, Time } from '../../base/io/index.ts'

const registry = Symbol.for('quorate.testClocks')
const loopback = /^(127\.0\.0\.1|localhost)$/i
const shared = globalThis as { [registry]?: Map<number, TestClock> }

/** From now on, new clients of these ports on 127.0.0.1 follow the clock. Returns the function that ends this. */
export function announceTestClock(ports: readonly number[], clock: TestClock): () => void {
  shared[registry] ??= new Map()
  const clocks = shared[registry]
  for (const port of ports) clocks.set(port, clock)
  return () => {
    for (const port of ports) if (clocks.get(port) === clock) clocks.delete(port)
  }
}

/** Returns the overrides of `Time` for a client of these addresses: the clock of a test cluster, or none. */
export function timeAt(
  addresses: readonly { readonly host: string; readonly port: number }[],
): Partial<Time> {
  const [testClock] = addresses.flatMap(
    ({ host, port }) => (loopback.test(host) && shared[registry]?.get(port)) || [],
  )
  return testClock === undefined ? {} : { testClock, wallMs: () => Date.now() + testClock.offsetMs }
}
