import { QuorateError } from '../../base/util/index.ts'
import type { Backend, Peers } from './requests/index.ts'

const nothing = (): void => undefined

/** Returns a backend for a server without an always-writable database. */
export function emptyBackend(broadcast: Peers['broadcast'] = nothing): Backend {
  return {
    database: {
      start: () => ({ error: 'ERR This port has no always-writable database' }),
      atOnce: (run) => run(),
    },
    storage: {
      isDurable: true,
      isDiskBehind: false,
      isStalled: false,
      followKeys: nothing,
      followStalls: nothing,
      prefetch: nothing,
      hold: () => nothing,
      whenDurable: (callback) => callback(),
      watch: () => {
        throw new QuorateError('unimplemented', 'this port has no always-writable database')
      },
    },
    peers: {
      isAlone: () => false,
      isSharded: () => true,
      isLoading: () => false,
      broadcast,
      waitForReplicas: () => 0,
    },
  }
}
