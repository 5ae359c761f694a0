// The real clock and network for the simulator's clients, so that they can also use real servers.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Address, type Network, silentLogger } from '../../src/base/io/index.ts'
import { createNodeNetwork } from '../../src/base/platform/index.ts'
import type { ClientTime } from '../../src/testing/simulator/environment/scheduler.ts'

export const realTime: ClientTime = {
  get now() {
    return performance.now()
  },
  after(delayMs, callback) {
    // These are deadlines of calls, whose connections keep the process alive.
    const timer = setTimeout(callback, delayMs).unref()
    return { time: this.now + delayMs, sequence: 0, callback, cancelled: false, timer }
  },
  cancel(event) {
    event.cancelled = true
    if ('timer' in event) clearTimeout(event.timer as NodeJS.Timeout)
  },
  wait: (delayMs) => sleep(delayMs),
  note: () => undefined,
}

export const realNetwork: Network = createNodeNetwork({ logger: silentLogger })

/** The simulator's clients know fixed ports. `resolve` returns where such an address really is. */
export function networkTo(resolve: (address: Address) => Address): Network {
  return {
    listen: (...args) => realNetwork.listen(...args),
    connect: (address, ...rest) => realNetwork.connect(resolve(address), ...rest),
  }
}
