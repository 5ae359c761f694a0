import { type Entropy, type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { planAccessChange, rootUser } from '../../cluster/auth/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeAccess } from '../../etcd/server/index.ts'

const tokenKeyBytes = 32
const retryMs = 200
const timeoutMs = 5_000
const logEveryMs = 10_000

interface InitialRootOptions {
  readonly catalog: Catalog
  readonly access: NodeAccess
  /** A node that has joined leaves the change to the voters. */
  readonly isOutsideCore: boolean
  readonly entropy: Entropy
  readonly time: Time
  readonly logger: Logger
}

/**
 * Resolves when this node knows the user root. If the cluster has none, one change creates it and switches access control on. The
 * caller serves no client before, so a new cluster is never open. `readPassword` runs only then: its file may be gone later.
 * Errors: `stopped`, and those of `readPassword`.
 */
export async function awaitInitialRoot(
  readPassword: () => string,
  options: InitialRootOptions,
): Promise<void> {
  const { access, time, logger } = options
  let logMs = time.monotonicMs() + logEveryMs
  while (access.control.user(rootUser) === undefined) {
    let cause = 'the voters have no user root'
    try {
      await createRoot(readPassword, options)
    } catch (error) {
      if (!isQuorateError(error) || error.code === 'stopped' || error.code === 'flag-invalid') throw error
      cause = error.message
    }
    if (access.control.user(rootUser) !== undefined) break
    if (time.monotonicMs() >= logMs) {
      logger.log('warn', 'waiting-for-root-user', { cause })
      logMs = time.monotonicMs() + logEveryMs
    }
    await sleep(time, retryMs)
  }
  if (access.control.isEnabled) return
  const note = 'access control is off, and --initial-root-password-file has no effect: the user root exists'
  logger.log('warn', 'configuration-note', { note })
}

async function createRoot(readPassword: () => string, options: InitialRootOptions): Promise<void> {
  const { catalog, access, entropy, logger } = options
  await catalog.confirm(timeoutMs)
  if (options.isOutsideCore || access.control.user(rootUser) !== undefined) return
  const credentials = await access.authenticator.hashPassword(readPassword())
  const tokenKey = new Uint8Array(tokenKeyBytes)
  entropy.fill(tokenKey)
  const isCreated = await catalog.update(timeoutMs, () => {
    const { changes } = planAccessChange(catalog, { kind: 'createRoot', credentials }, tokenKey)
    return { changes, accessVersion: access.control.version, value: changes.length > 0 }
  })
  if (isCreated) logger.log('info', 'root-user-created')
}
